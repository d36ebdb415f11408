package zos

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// ReadCondition reads which members are down or without Db2, whose active logs are filling up, and
// which structures have failed. That takes DISPLAY GROUP, DISPLAY LOG and DISPLAY CFSTATUS, and no
// job. On request, it also reads whether the structures and their data sets have room. The error means
// that no member is known to be active.
func ReadCondition(ctx context.Context, querier mq.Querier, target mq.Target, request observe.ConditionRequest) (observe.Condition, error) {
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
	c := observe.Condition{Observed: group.Observed, Findings: append(group.memberFindings(), group.fullLogFindings()...)}
	for _, name := range []string{groupSource.name, logSource.name} {
		unrecognised := []finding.Subject{{Code: finding.NotChecked, Object: name}, {Code: finding.ResponseInvalid, Object: name}}
		c.Checked = append(c.Checked, unrecognised...)
		c.Findings = append(c.Findings, finding.Select(group.Findings, unrecognised)...)
	}
	for _, m := range group.Members {
		if m.Status == MemberActive && target.Group && !m.Unconfigured {
			c.RunningMembers = append(c.RunningMembers, m.Name)
		}
		if m.Status != MemberUnknown {
			c.Checked = append(c.Checked, finding.Subject{Code: finding.QueueManagerNotRunning, Object: m.Name})
		}
		if m.isIdleSpare() || m.hasDB2Status() {
			c.Checked = append(c.Checked, finding.Subject{Code: finding.StructureError, Object: m.db2Object()})
		}
		if m.Log.Total.Known {
			c.Checked = append(c.Checked, finding.Subject{Code: finding.LogFull, Object: m.Name})
		}
	}

	states := readStructureStates(ctx, querier, target)
	c.Findings = append(c.Findings, states.failedStructureFindings()...)
	if target.Group && request.Depth != observe.SkipStorage {
		c.Storage = new(readSharedStorage(ctx, querier, target, &group, &states, request))
		c.Findings = append(c.Findings, storageFindings(group.Name, *c.Storage)...)
	}
	c.HasEnded = func(s finding.Subject) bool {
		if isAboutStorage(s) { // not in Checked, because a run also reads the catalog and the console
			return c.Storage != nil || !target.Group
		}
		if s.Code == finding.StructureFailed { // not in Checked, because a run reports a failed data set under the same name
			return states.isSoundOrDeleted(s.Object)
		}
		name, _, _ := strings.Cut(s.Object, "/")
		return group.isOutOfUse(name)
	}
	return c, nil
}

// isOutOfUse reports whether a member has left the group, or is an idle spare.
func (g *Group) isOutOfUse(member string) bool {
	m, isListed := g.Member(member)
	if !isListed {
		return !g.Unrecognised.Has(Members)
	}
	return m.isIdleSpare()
}

// isIdleSpare reports whether m is stopped and need not run. It may never start again, so its
// alarms cannot wait for that.
func (m Member) isIdleSpare() bool {
	return m.Status.Down() && m.Status != MemberFailed && !m.ShouldRun
}

// readStructureStates returns a group that has only the states of its structures. A watch does not
// pass on its findings, such as a lack of authority, because each run reports them.
func readStructureStates(ctx context.Context, querier mq.Querier, target mq.Target) Group {
	r := newReader(ctx, querier, target)
	if target.Group {
		r.readSummary()
	}
	return r.finish()
}

func (g *Group) failedStructureFindings() []finding.Finding {
	var findings []finding.Finding
	if g.Admin.Status == Failed {
		f := finding.ForTarget(g.Name, finding.StructureFailed, "%s: it has failed", AdminStructure).About(AdminStructure)
		findings = append(findings, f.WithRemedy("The members rebuild it by themselves. If this lasts, check the coupling facility, and the CSQE messages in their job logs."))
	}
	for _, s := range g.Structures {
		if s.Status == Failed {
			f := finding.ForTarget(g.Name, finding.StructureFailed, "%s: it has failed", s.Name).About(s.Name)
			findings = append(findings, f.WithRemedy("Run `mqhk run --target {target}`, which changes nothing, to see whether it can be recovered. %s", f.Remedy))
		}
	}
	return findings
}

func (g *Group) isSoundOrDeleted(structure string) bool {
	if structure == AdminStructure {
		return slices.Contains(structureStatus.healthy, g.Admin.Status)
	}
	if s, isListed := g.Structure(structure); isListed {
		return slices.Contains(structureStatus.healthy, s.Status)
	}
	return g.isDeleted(structure)
}

// isDeleted reports whether a complete list of the states lacks a structure.
func (g *Group) isDeleted(structure string) bool {
	_, isListed := g.Structure(structure)
	hasReply := g.Admin.Status != "" || len(g.Structures) > 0
	return structure != AdminStructure && !isListed && hasReply && len(g.Findings) == 0
}

// memberFindings reports the members that are down or not connected to Db2.
func (g *Group) memberFindings() []finding.Finding {
	var findings []finding.Finding
	for _, m := range g.Members {
		if f, ok := m.notRunningFinding(); ok {
			f.BlocksDeletion = false // its BSDS shows which logs it needs
			findings = append(findings, f.For(g.Name).About(m.Name))
		}
		if m.hasDB2Status() && m.DB2Connection != string(Active) {
			f := finding.ForTarget(g.Name, finding.StructureError,
				"%s: its connection to Db2 is %s, so it cannot open a shared queue for the first time or recover a structure", m.Name, m.DB2Connection)
			findings = append(findings, f.About(m.db2Object()).WithRemedy("Start Db2, or issue RESUME QMGR FACILITY(DB2)."))
		}
	}
	return findings
}

func (m Member) hasDB2Status() bool { return m.Status == MemberActive && m.DB2Connection != "" }

// db2Object differs from the object of the member's console messages, which a watch does not read.
func (m Member) db2Object() string { return m.Name + "/Db2" }

func (m Member) notRunningFinding() (finding.Finding, bool) {
	start := "START QMGR with its command prefix"
	if m.Prefix != "" {
		start = "`" + m.Prefix + " START QMGR`"
	}
	switch {
	case m.Status == MemberFailed: // also a spare, because it may have left units of work in doubt
		return finding.New(finding.QueueManagerNotRunning, "%s: it has ended abnormally", m.Name).
			WithRemedy("Find the cause in its job log, and issue %s at the console.", start), true
	case m.Status.Down() && m.ShouldRun:
		return finding.New(finding.QueueManagerNotRunning, "%s: it has been stopped", m.Name).
			WithRemedy("Issue %s at the console. If it need not run, add it to spare_members in the sharing_group block.", start), true
	case m.UnknownStatus != "":
		return finding.New(finding.QueueManagerNotRunning, "%s: it may not be running; DISPLAY GROUP shows the status %s", m.Name, m.UnknownStatus).
			WithSeverity(finding.Warning).WithRemedy("Check its job log. If it has ended, issue %s at the console.", start), true
	}
	return finding.Finding{}, false
}
