package fleet

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/core/finding"
)

// setAgents takes the agents from the ledger. If this process is an agent that has not been able to
// record its own heartbeat, the silence of the others proves nothing, so they stay as last known.
func (f *Fleet) setAgents(agents []ledger.Agent) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if slices.ContainsFunc(agents, func(a ledger.Agent) bool { return a.ID == f.config.AgentID && !a.IsRunning() }) {
		return
	}
	f.agents = agents
	f.isAttended = map[string]bool{}
	f.leftBy = map[string]ledger.Agent{}
	for _, a := range agents {
		for _, target := range a.Config.Targets {
			f.isAttended[target] = f.isAttended[target] || a.IsRunning()
		}
		for _, target := range a.Unattended {
			f.leftBy[target] = a
		}
	}
}

// isLeft reports whether a target that no running agent has is an alarm. a was its last agent.
func (f *Fleet) isLeft(target string, a ledger.Agent, now time.Time) bool {
	if a.State == ledger.AgentStopped {
		isRestart := time.Duration(a.AgeSeconds)*time.Second <= ledger.HeartbeatTimeout()
		if isRestart || !f.ledger.IsShared() { // without other hosts, the operator knows that nothing runs
			return false
		}
	}
	end, isPlanned := f.config.PlannedStops[target].End("", a.LastSeen) // of its host, for example
	return f.watches[target].Retired == nil && (!isPlanned || !now.Before(end))
}

// agentFindings returns the problems of the agents. Having none is not a problem, because
// cron may start the runs.
func (f *Fleet) agentFindings(now time.Time) (findings []finding.Finding) {
	anyRunning := slices.ContainsFunc(f.agents, ledger.Agent.IsRunning)
	for _, a := range f.agents {
		left := slices.DeleteFunc(slices.Clone(a.Unattended), func(target string) bool { return !f.isLeft(target, a, now) })
		switch {
		case a.IsRunning() && a.ConfigError != "":
			findings = append(findings, ConfigFinding(a))
		case len(left) > 0:
			findings = append(findings, agentLost(a, ", and no other agent looks after "+listTargets(left)))
		case a.State == ledger.AgentLost && a.Config.Targets == nil && !anyRunning: // it had no targets, or their record is damaged
			findings = append(findings, agentLost(a, ""))
		case a.State == ledger.AgentLost:
			findings = append(findings, agentLost(a, "").WithSeverity(finding.Warning))
		}
	}
	return findings
}

// ConfigFinding returns the finding for an agent whose configuration is invalid.
func ConfigFinding(a ledger.Agent) finding.Finding {
	return finding.New(finding.ConfigInvalid, "deletions are suspended on %s: %s", a.Host, a.ConfigError).About(a.Host)
}

// unattendedFindings returns a finding if a target has lost its last agent.
func (f *Fleet) unattendedFindings(target string, now time.Time) []Finding {
	a, ok := f.leftBy[target]
	if !ok || !f.isLeft(target, a, now) {
		return nil
	}
	return []Finding{{Target: target, Finding: agentLost(a, ", and no other agent looks after this target")}}
}

func agentLost(a ledger.Agent, consequence string) finding.Finding {
	if a.IsOutdated {
		return finding.New(finding.AgentLost, "agent %d on %s (mqhk %s) makes no runs, because a newer mqhk has migrated the ledger%s", a.PID, a.Host, a.Version, consequence).
			About(a.Host).WithRemedy("Upgrade mqhk on %s, and restart the agent. See docs/guides/operating.md#upgrade.", a.Host)
	}
	event := "has had no heartbeat since"
	if a.State == ledger.AgentStopped {
		event = "was stopped at"
	}
	return finding.New(finding.AgentLost, "agent %d on %s %s %s%s", a.PID, a.Host, event, monitor.FormatTime(a.LastSeen), consequence).About(a.Host).
		WithRemedy("Read the log of that agent, and restart it. If it is gone for good, run `mqhk agent retire %s`.", a.Host)
}

func listTargets(names []string) string {
	const maxNames = 5
	if more := len(names) - maxNames; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames], ", "), more)
	}
	return strings.Join(names, ", ")
}

// takeoverTime is how long an agent gets to claim a run whose lease has expired. It tries each minute.
const takeoverTime = 5 * time.Minute

// killedRunFindings returns a finding if the last run of a task has left its lease to expire. No
// operator needs to act while an agent is about to repeat the run.
func (f *Fleet) killedRunFindings(target, task string, last *Run, now time.Time) []finding.Finding {
	lease := f.leases[[2]string{target, task}]
	if !lease.Until.Truncate(time.Second).After(last.Finished) { // runs are recorded in whole seconds
		return nil
	}
	killed := finding.New(finding.TaskFailed, "a run (%s) did not finish: the process was killed, hangs or cannot write to the ledger", lease.Holder).About(task)
	if lease.IsScheduled && f.isAttended[target] {
		if now.Sub(lease.Until) < takeoverTime {
			return nil
		}
		killed.Severity = finding.Warning
	}
	return []finding.Finding{killed}
}
