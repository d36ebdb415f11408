package zos

import (
	"context"
	"errors"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// ReadCondition reads which members have failed, and whose active logs are filling up. That
// takes two commands, DISPLAY GROUP and DISPLAY LOG, and no job. The error means that no
// member is known to be active.
func ReadCondition(ctx context.Context, querier mq.Querier, target mq.Target) (observe.Condition, error) {
	group, err := Read(ctx, querier, target, Logs)
	if err != nil {
		return observe.Condition{}, err
	}
	if !slices.ContainsFunc(group.Members, func(m Member) bool { return m.Status == MemberActive }) {
		reason := "no member is active"
		if len(group.Findings) > 0 {
			reason = group.Findings[0].Text(target.Name)
		}
		return observe.Condition{}, errors.New(reason)
	}
	c := observe.Condition{Observed: group.Observed, Findings: append(group.FailedMembers(), group.fullLogFindings()...)}
	for _, m := range group.Members {
		if m.Status != MemberUnknown {
			c.Checked = append(c.Checked, finding.Subject{Code: finding.QueueManagerNotRunning, Object: m.Name})
		}
		if m.Log.Known {
			c.Checked = append(c.Checked, finding.Subject{Code: finding.LogFull, Object: m.Name})
		}
	}
	return c, nil
}

// FailedMembers returns a finding for each member that has ended abnormally.
func (g *Group) FailedMembers() []finding.Finding {
	var findings []finding.Finding
	for _, m := range g.Members {
		if m.Status != MemberFailed {
			continue
		}
		start := "START QMGR with its command prefix"
		if m.Prefix != "" {
			start = "`" + m.Prefix + " START QMGR`"
		}
		f := finding.ForTarget(g.Name, finding.QueueManagerNotRunning, "%s: it has ended abnormally", m.Name).
			About(m.Name).WithRemedy("Find the cause in its job log, and issue %s at the console.", start)
		f.BlocksDeletion = false // its BSDS shows which logs it needs
		findings = append(findings, f)
	}
	return findings
}
