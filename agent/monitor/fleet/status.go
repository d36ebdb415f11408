package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/policies"
)

// Status is the health of mqhk and its targets.
type Status struct {
	Schema   string         `json:"schema"`
	Time     time.Time      `json:"time,omitzero"`
	State    monitor.State  `json:"state"`    // of mqhk and all targets; unknown if no task or agent has run
	Findings []Finding      `json:"findings"` // those that are not about one target
	Agents   []ledger.Agent `json:"agents"`
	Targets  []*Target      `json:"targets"` // worst first; empty if the ledger could never be read
	Err      error          `json:"-"`       // why the ledger could not be read

	watches map[string]record.Watch
}

// IsRetired reports whether no host that uses the ledger manages a target any longer.
func (s Status) IsRetired(target string) bool {
	watch, isWatched := s.watches[target]
	return (!isWatched || watch.Retired != nil) && s.Err == nil && !slices.ContainsFunc(s.Targets, func(t *Target) bool { return t.Name == target })
}

// Target is the health of a target.
type Target struct {
	Name           string                 `json:"name"`
	Platform       mq.Platform            `json:"platform"`
	OtherHost      bool                   `json:"other_host,omitempty"` // an agent on another host runs its tasks
	Simulated      bool                   `json:"simulated,omitempty"`
	State          monitor.State          `json:"state"`
	Findings       []Finding              `json:"findings"` // one for each cause: critical ones, then warnings
	Promises       []monitor.Verdict      `json:"promises"`
	Recoverability monitor.Recoverability `json:"recoverable"`
	Window         *monitor.Window        `json:"window,omitempty"` // nil without a recovery window
	// Observed is the time of the last watch, and Now the present time by the same clock.
	Observed time.Time        `json:"observed,omitzero"`
	Now      time.Time        `json:"-"`
	LogSpace *record.LogSpace `json:"log_space,omitempty"` // at that watch
	Tasks    []Task           `json:"tasks"`
}

// Task is the health of a task on a target.
type Task struct {
	Name        string        `json:"name"`           // POLICY/TASK
	Mode        policies.Mode `json:"mode,omitempty"` // empty if the task has no schedule
	State       monitor.State `json:"state"`
	LastRun     *Run          `json:"last_run,omitempty"`    // scheduled or manual
	LastSuccess time.Time     `json:"last_success,omitzero"` // in mode apply, dry runs do not count
	// SimulatedSuccess is LastSuccess by the clock of a simulated target; see [Run.SimulatedAt].
	SimulatedSuccess time.Time `json:"-"`
	// Measurements are from the last run that could observe the target, so that an outage
	// does not resolve the alerts on them.
	Measurements Measurements `json:"measurements,omitzero"`
	Counters     Counters     `json:"-"`
}

func stateOf(findings []Finding, hasRun bool) monitor.State {
	worst := finding.Info
	for _, f := range findings {
		worst = max(worst, f.Severity)
	}
	return monitor.StateOf(worst, hasRun)
}

// Add adds findings that are not about one target, and updates the state.
func (s *Status) Add(findings ...finding.Finding) {
	for _, f := range findings {
		s.Findings = append(s.Findings, Finding{Finding: f.CompleteRemedy(mq.Target{})})
	}
	deciding := s.Findings
	if len(s.Targets) > 0 {
		deciding = slices.Concat(deciding, s.Targets[0].Findings)
	}
	hasRun := slices.ContainsFunc(s.Targets, func(t *Target) bool { return t.State != monitor.Unknown })
	s.State = stateOf(deciding, hasRun || len(s.Agents) > 0)
}

// evaluate returns the health of all targets, worst first.
func (f *Fleet) evaluate(now time.Time) []*Target {
	tasks := f.config.tasks()
	targets := []*Target{}
	for i, target := range slices.Concat(f.config.Targets, f.config.OtherHostTargets) {
		matching := slices.DeleteFunc(slices.Clone(tasks), func(task expectedTask) bool { return !task.Matches(target) })
		if len(matching) == 0 && f.config.Selected { // another policy may manage it
			continue
		}
		t := f.evaluateTarget(target, matching, now)
		t.OtherHost = i >= len(f.config.Targets)
		targets = append(targets, t)
	}
	for _, watch := range f.missingTargets() {
		t := &Target{Name: watch.Target, Platform: watch.Platform, Simulated: watch.Estate != "", Tasks: []Task{}}
		t.assess(mq.Target{Name: t.Name, Platform: t.Platform}, monitor.Evidence{Now: now, Watch: watch})
		targets = append(targets, t)
	}
	if len(f.histories)+len(f.watches) == 0 { // probably the wrong ledger, which is one problem and not one for each target
		for _, t := range targets {
			t.Findings = slices.DeleteFunc(t.Findings, func(f Finding) bool { return f.Code == finding.NoEvidence })
			t.State = stateOf(t.Findings, false)
		}
	}
	slices.SortFunc(targets, func(a, b *Target) int { return cmp.Or(a.State.Compare(b.State), cmp.Compare(a.Name, b.Name)) })
	return targets
}

// missingTargets returns the watches of the targets that this host has managed, and that have
// left its configuration.
func (f *Fleet) missingTargets() []record.Watch {
	if f.config.IsMissing == nil {
		return nil
	}
	host, _ := os.Hostname() // as in the watches, even if that is empty
	var missing []record.Watch
	for _, watch := range f.watches {
		isOwn := watch.Host == host || !f.ledger.IsShared() // a container may get a new name at each start
		if watch.Managed && watch.Retired == nil && isOwn && f.config.IsMissing(mq.Target{Name: watch.Target, Platform: watch.Platform}) {
			missing = append(missing, watch)
		}
	}
	return missing
}

// evaluateTarget derives the health of a configured target from its watch, runs, leases and
// alarms. tasks are those that match it.
func (f *Fleet) evaluateTarget(target mq.Target, tasks []expectedTask, now time.Time) *Target {
	t := &Target{Name: target.Name, Platform: target.Platform, Tasks: []Task{}}
	_, t.Simulated = f.clocks[target.Name]
	add := func(name string, mode policies.Mode, h *history, findings []Finding) {
		success := h.lastSuccess(mode)
		t.Tasks = append(t.Tasks, Task{
			Name: name, Mode: mode, State: stateOf(findings, h.last != nil),
			LastRun: h.last, LastSuccess: success.Finished, SimulatedSuccess: success.SimulatedAt,
			Measurements: h.measurements, Counters: h.counters,
		})
		t.Findings = append(t.Findings, findings...)
	}
	evidence := f.evidence(target, tasks, now)
	others := maps.Clone(f.histories[t.Name])
	isManaged := f.config.Selected
	isFrozen := map[string]bool{} // by plugin
	for _, task := range tasks {
		isFrozen[task.Plugin] = isFrozen[task.Plugin] || task.inBlackout(evidence.Now)
	}
	for _, task := range tasks {
		name := task.entry.Name
		h := others[name]
		if h == nil {
			h = &history{}
		}
		delete(others, name)
		isManaged = isManaged || task.isChosen
		findings := h.findings(task.mode, now)
		findings = slices.DeleteFunc(findings, func(old Finding) bool { return h.isRecovered(old, f.histories[t.Name]) })
		if isFrozen[task.Plugin] { // its dry runs are all that can be expected
			task.mode = policies.Plan
		}
		for _, missing := range h.missingRuns(task, f.leases[[2]string{t.Name, name}], now, evidence.Now) {
			findings = append(findings, Finding{Target: t.Name, Task: name, Finding: missing})
		}
		add(name, task.entry.Settings.Mode, h, findings)
		if space := evidence.Watch.Space; space != nil && task.UsesStrategy() {
			t.Tasks[len(t.Tasks)-1].Measurements.LogSpace = space
		}
	}
	newer := newerUnconfiguredRuns(f.histories[t.Name], tasks)
	for _, name := range slices.Sorted(maps.Keys(others)) { // applied with --policy, or since removed
		if lost, ok := others[name].lostPolicy(name); ok && !isManaged {
			t.Findings = append(t.Findings, Finding{Target: t.Name, Finding: lost})
		}
		findings := others[name].applyFindings("", now)
		if run := newer[name]; run != nil {
			findings = mergeFindings(run.targetFindings(), findings)
			addRecoverability(evidence.Tasks, run)
		}
		if len(findings) > 0 {
			add(name, "", others[name], findings)
		}
	}
	alarms := f.alarmFindings(target)
	for _, alarm := range alarms {
		t.Findings = append(t.Findings, Finding{Target: t.Name, Finding: alarm})
	}
	t.assess(target, evidence)
	t.Window = f.window(target, tasks, evidence)
	if len(alarms) > 0 && t.Recoverability == monitor.RecoverableAfterRestore { // a store has failed
		t.Recoverability = monitor.RecoverabilityUnknown
		for i, v := range t.Promises {
			if v.Promise == monitor.IsRecoverable && v.State == monitor.Kept {
				t.Promises[i].State = monitor.Unproved
				t.Promises[i].Reason = alarms[0].Object + " has failed"
			}
		}
	}
	return t
}

// addRecoverability lets a newer run make the evidence of the tasks with its plugin worse. After a
// dry run, "after restore" is only what its policy would lead to.
func addRecoverability(tasks []monitor.TaskEvidence, newer *Run) {
	if newer.dryRun && newer.recoverable == monitor.RecoverableAfterRestore {
		return
	}
	for i, task := range tasks {
		if task.Plugin == newer.plugin {
			tasks[i].Recoverability = max(task.Recoverability, newer.recoverable)
		}
	}
}

// assess completes t, which has the findings of its tasks, from the evidence.
func (t *Target) assess(target mq.Target, evidence monitor.Evidence) {
	findings := []Finding{}
	var reported []finding.Finding
	for _, f := range t.Findings {
		if !evidence.Supersedes(f.Finding) {
			findings = append(findings, f)
			reported = append(reported, f.Finding)
		}
	}
	assessment := monitor.Assess(evidence, reported)
	for _, f := range assessment.Findings {
		findings = append(findings, Finding{Target: t.Name, Finding: f})
	}
	for i, f := range findings {
		findings[i].Finding = f.CompleteRemedy(target)
	}
	t.Findings = Group(findings)
	t.State = stateOf(findings, true)
	t.Promises = assessment.Verdicts
	t.Recoverability = assessment.Recoverability
	t.Observed = evidence.Watch.At
	t.Now = evidence.Now
	if evidence.Configured {
		t.LogSpace = evidence.Watch.Space
	}
}

// alarmFindings returns the failed archive commands and notifications. Their object is the command.
func (f *Fleet) alarmFindings(target mq.Target) (findings []finding.Finding) {
	for _, a := range f.alarms {
		// A verification of all copies knows their queue manager, but not the label of its target.
		if a.Task == "" && (a.Target == target.Name || a.Store != "" && a.Target == target.ManagerName()) {
			findings = append(findings, finding.New(finding.TaskFailed, "%s failed at %s: %s", a.Command, monitor.FormatTime(a.At), a.Error).
				About(a.Command).WithRemedy("Correct the cause. The finding remains until this operation succeeds."))
		}
	}
	return findings
}

// agentFindings returns the problems of the agents. Having none is not a problem, because
// cron may start the runs.
func agentFindings(agents []ledger.Agent) (findings []finding.Finding) {
	anyRunning := slices.ContainsFunc(agents, func(a ledger.Agent) bool { return a.State == ledger.AgentRunning })
	for _, a := range agents {
		switch {
		case a.State == ledger.AgentRunning && a.ConfigError != "":
			findings = append(findings, finding.New(finding.ConfigInvalid, "deletions are suspended on %s: %s", a.Host, a.ConfigError).About(a.Host))
		case a.State == ledger.AgentLost && !anyRunning:
			findings = append(findings, finding.New(finding.AgentLost, "agent %d on %s has had no heartbeat since %s", a.PID, a.Host, monitor.FormatTime(a.LastSeen)).About(a.Host))
		}
	}
	return findings
}

// minLedgerSpace is the free space, in bytes, that the ledger may need during an apply.
// SQLite's write-ahead log grows to about 4 MiB, and is then copied into the database.
const minLedgerSpace = 8 << 20

// checkSpace returns an error if runs may be unable to record their failures.
func checkSpace(l *ledger.Ledger) error {
	size, free, err := fsys.DiskSpace(l.Location())
	if err == nil && size > 0 && free < minLedgerSpace { // some file systems report no size
		return fmt.Errorf("%s: the file system is full or nearly full (%d KiB free), so runs may fail without a record; free at least %d MiB",
			l.Location(), free>>10, minLedgerSpace>>20)
	}
	if l.DiskFull() { // for example, a quota
		return ledger.ErrFull
	}
	return nil
}
