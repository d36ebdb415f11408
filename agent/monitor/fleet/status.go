package fleet

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/internal/editor"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// Status is the health of mqhk and its targets.
type Status struct {
	Schema   string         `json:"schema"`
	Time     time.Time      `json:"time,omitzero"`
	State    monitor.State  `json:"state"`    // of mqhk and all targets; never better than that of the worst target
	Findings Findings       `json:"findings"` // those that are not about one target
	Agents   []ledger.Agent `json:"agents"`
	Targets  []*Target      `json:"targets"`            // worst first; empty if the ledger could never be read
	Excluded []string       `json:"excluded,omitempty"` // the targets that an operator leaves alone; they are not in Targets
	Err      error          `json:"-"`                  // why the ledger could not be read
	// IsPartial is as in [Config]. A finding that such a status lacks may still be open.
	IsPartial bool `json:"-"`

	hasWatches bool            // they were read for this status
	isManaged  map[string]bool // by target: some host has watched it, and it is neither retired nor excluded
	selected   []string        // the policies, if they were named
}

// Covers reports whether this host answers for the findings of a task (POLICY/TASK) on a target.
// Others that share the ledger know more about the rest. Both names may be empty, as in a [Finding].
func (s Status) Covers(target, task string) bool {
	if target == "" {
		return true
	}
	if s.IsPartial && task != "" { // the task may no longer be configured
		return false
	}
	i := slices.IndexFunc(s.Targets, func(t *Target) bool { return t.Name == target })
	if i < 0 {
		return !s.isManaged[target] && s.Err == nil
	}
	t := s.Targets[i]
	policy, _, _ := strings.Cut(task, "/")
	isOfOtherPolicy := task != "" && s.selected != nil && !slices.Contains(s.selected, policy)
	isOfOtherAgent := slices.ContainsFunc(s.Agents, func(a ledger.Agent) bool {
		host, isScheduled := t.otherSchedules[task]
		return isScheduled && a.Host == host && a.IsRunning()
	})
	return !t.OtherHost && !isOfOtherPolicy && !isOfOtherAgent
}

// Target is the health of a target.
type Target struct {
	Name           string                 `json:"name"`
	Platform       mq.Platform            `json:"platform"`
	OtherHost      bool                   `json:"other_host,omitempty"` // an agent on another host runs its tasks
	Simulated      bool                   `json:"simulated,omitempty"`
	State          monitor.State          `json:"state"`
	Mode           policies.Mode          `json:"mode,omitempty"` // apply, plan or [Mixed]; absent if no task matches
	Findings       Findings               `json:"findings"`       // one for each cause: critical ones, then warnings
	Promises       []monitor.Verdict      `json:"promises"`
	Recoverability monitor.Recoverability `json:"recoverable"`
	Restore        *Restore               `json:"restore,omitempty"`       // nil if no recovery needs a store
	Window         *monitor.Window        `json:"window,omitempty"`        // nil without a recovery window
	LastBackup     *monitor.LastBackup    `json:"last_backup,omitempty"`   // nil if mqhk keeps no log for backups
	SharingGroup   *SharingGroup          `json:"sharing_group,omitempty"` // nil for a queue manager
	IsCircular     bool                   `json:"-"`                       // see [monitor.Evidence.IsCircular]
	// ReplicationNotChecked is set for a standby whose replication mqhk cannot see. That is no alarm.
	ReplicationNotChecked bool `json:"replication_not_checked,omitempty"`
	// LogBytesFreed24h is the size of the segments that the applies of the last 24 hours have deleted.
	LogBytesFreed24h int64 `json:"log_bytes_freed_24h"`
	// Observed is the time of the last watch, and Now the present time by the same clock.
	Observed time.Time   `json:"observed,omitzero"`
	Now      time.Time   `json:"-"`
	LogSpace *disk.Space `json:"log_space,omitempty"` // at that watch
	Disks    disk.List   `json:"disks,omitempty"`     // likewise
	Tasks    []Task      `json:"tasks"`
	// LastRun is the newest run of any task, and LastLog has the newest size of the log. They may come from
	// a task that is no longer configured, for example because its policy has been renamed.
	LastRun *Run         `json:"-"`
	LastLog Measurements `json:"-"`
	// OtherTasks are not in Tasks, but have run in the days before LastRun.
	OtherTasks []string `json:"-"`
	// Managers are the names of the queue manager, or of the group and its members.
	Managers []string `json:"-"`
	// Successor names the target that has taken over the log, and with it the findings about that log.
	Successor string `json:"-"`

	isStandby      bool
	otherSchedules map[string]string // the other hosts that have scheduled tasks which this configuration lacks, by task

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

	lacksEvidence bool // see [monitor.Evidence.NeedsRun]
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
	hasRun := len(s.Agents) > 0 && len(s.Excluded) == 0
	if len(s.Targets) > 0 { // a running agent is no evidence for them
		hasRun = s.Targets[0].State != monitor.Unknown
	}
	s.State = stateOf(deciding, hasRun)
}

// evaluate returns the health of all targets, worst first, and the names of those that are left alone.
func (f *Fleet) evaluate(now time.Time) (targets []*Target, excluded []string) {
	targets = []*Target{}
	missing := f.missingTargets()
	neighbors := f.newNeighborReport()
	for i, target := range slices.Concat(f.config.Targets, f.config.OtherHostTargets) {
		if _, isDropped := missing[target.Name]; isDropped {
			continue
		}
		matching := matchingTasks(f.tasks, target)
		if len(matching) == 0 && f.config.Selected { // another policy may manage it
			continue
		}
		if len(matching) == 0 && f.isLeftAlone(target, now) {
			excluded = append(excluded, target.Name)
			continue
		}
		t := f.evaluateTarget(target, matching, neighbors.take(target), now)
		t.OtherHost = i >= len(f.config.Targets)
		targets = append(targets, t)
	}
	for name, whyDropped := range missing {
		watch := f.watches[name]
		t := &Target{Name: watch.Target, Platform: watch.Platform, Simulated: watch.Estate != "", Tasks: []Task{}}
		target := mq.Target{Name: t.Name, Platform: t.Platform}
		matching := matchingTasks(f.tasks, target)
		t.Findings = f.openFindings(target, matching, f.evidence(target, matching, now), now) // a lost file repairs nothing
		t.assess(target, monitor.Evidence{Now: now, WhyDropped: whyDropped, Watch: watch, RecoveryFindings: recoveryFindings(t.Findings)})
		targets = append(targets, t)
	}
	for _, t := range targets {
		t.addLastRuns(f.runsByTask[t.Name])
		if f.config.IsPartial {
			t.dropGaps()
			t.explainUnproved("the configuration is invalid")
		} else if len(f.runsByTask)+len(f.watches) == 0 { // probably the wrong ledger
			t.dropGaps()
		}
	}
	slices.SortFunc(targets, func(a, b *Target) int { return cmp.Or(a.State.Compare(b.State), cmp.Compare(a.Name, b.Name)) })
	return targets, excluded
}

// addLastRuns sets the fields that come from the runs of all tasks, by their names.
func (t *Target) addLastRuns(all map[string]*taskRuns) {
	measuredBy := &Run{}
	names := slices.Sorted(maps.Keys(all))
	for _, name := range names {
		runs := all[name]
		if last := runs.newest(); last != nil && last.Compare(t.LastRun.orZero()) > 0 {
			t.LastRun = last
		}
		if runs.measurements.LogBytes != 0 && runs.measuredBy.Compare(measuredBy) > 0 {
			t.LastLog = runs.measurements
			measuredBy = runs.measuredBy
		}
	}
	for _, name := range names {
		last := all[name].newest()
		isListed := slices.ContainsFunc(t.Tasks, func(task Task) bool { return task.Name == name })
		if last != nil && !isListed && t.LastRun.Finished.Sub(last.Finished) <= maxScheduledAge {
			t.OtherTasks = append(t.OtherTasks, name)
		}
	}
}

// dropGaps removes the findings about missing evidence, where one problem is their cause on all
// targets. A target without other findings is then unknown, and not ok.
func (t *Target) dropGaps() {
	t.Findings = slices.DeleteFunc(t.Findings, func(f Finding) bool { return f.Code == finding.NoEvidence })
	t.State = stateOf(t.Findings, false)
}

func (t *Target) explainUnproved(reason string) {
	for i, verdict := range t.Promises {
		if verdict.State == monitor.Unproved {
			t.Promises[i].Reason = reason
		}
	}
}

func matchingTasks(tasks []expectedTask, target mq.Target) []expectedTask {
	var matching []expectedTask
	for i := range tasks { // there are as many for each target block
		if tasks[i].Matches(target) {
			matching = append(matching, tasks[i])
		}
	}
	return matching
}

// missingTargets returns the targets that this host has managed, and no longer does. The value is from
// [Config.WhyDropped], and is empty for a target that has left the configuration.
func (f *Fleet) missingTargets() map[string]string {
	if f.config.IsMissing == nil {
		return nil
	}
	missing := map[string]string{}
	for name, watch := range f.watches {
		if !watch.Managed || watch.Retired != nil {
			continue
		}
		isOwn := watch.Host == f.host || !f.ledger.IsShared() // a container may get a new name at each start
		if isOwn && f.config.IsMissing(mq.Target{Name: name, Platform: watch.Platform}) {
			missing[name] = ""
		} else if f.config.IsLocalElsewhere[name] && f.config.WhyDropped != nil {
			if why := f.config.WhyDropped(watch); why != "" {
				missing[name] = why
			}
		}
	}
	return missing
}

// evaluateTarget derives the health of a configured target. tasks are those that match it, and
// aboutHost are the findings about its host.
func (f *Fleet) evaluateTarget(target mq.Target, tasks []expectedTask, aboutHost []Finding, now time.Time) *Target {
	t := &Target{Name: target.Name, Platform: target.Platform, Tasks: []Task{}, otherSchedules: map[string]string{}}
	_, t.Simulated = f.clocks[target.Name]
	t.Successor = f.successor(t.Name)
	evidence := f.evidence(target, tasks, now)
	t.Findings = f.openFindings(target, tasks, evidence, now)
	t.Findings = append(t.Findings, differingRules(t.Name, f.agentRules[t.Name])...)

	others := maps.Clone(f.runsByTask[t.Name])
	isManaged := f.config.Selected || f.config.IsPartial
	for _, task := range tasks {
		name := task.entry.Name
		runs := cmp.Or(others[name], &taskRuns{})
		delete(others, name)
		isManaged = isManaged || task.isChosen
		f.addOverdue(t, task, tasks, now, evidence)
		health := t.taskHealth(name, task.entry.Settings.Mode, runs)
		health.lacksEvidence = evidence.NeedsRun(task.Plugin)
		if space := evidence.Watch.Disks.LogSpace(); space != nil && task.UsesStrategy() {
			health.Measurements.LogSpace = space
		}
		t.Tasks = append(t.Tasks, health)
	}
	for _, name := range slices.Sorted(maps.Keys(others)) { // run with --policy, or since removed
		runs := others[name]
		if lost, ok := runs.lostPolicy(name); ok && !isManaged {
			t.Findings = append(t.Findings, Finding{Target: t.Name, Finding: lost})
		}
		if slices.ContainsFunc(t.Findings, func(f Finding) bool { return f.Task == name }) {
			t.Tasks = append(t.Tasks, t.taskHealth(name, "", runs))
		}
		if last := runs.last.orZero(); !runs.scheduled.IsZero() && last.host != f.host {
			t.otherSchedules[name] = last.host
		}
	}

	t.Findings = append(t.Findings, aboutHost...)
	t.Findings = append(t.Findings, stallFindings(f.watches[t.Name], now)...)
	t.Findings = append(t.Findings, f.unattendedFindings(t.Name, now)...)
	evidence.RecoveryFindings = recoveryFindings(t.Findings)
	if late, ok := evidence.LateBackup(); ok && t.Successor == "" {
		t.Findings = append(t.Findings, Finding{Target: t.Name, Finding: late})
	}
	t.assess(target, evidence)
	t.Restore = f.neededRestore(t, target.ManagerName())
	t.LastBackup = evidence.LastBackup()
	t.Window = evidence.PresentWindow(f.storeFailures(t, tasks))
	if target.Group {
		t.SharingGroup = newSharingGroup(evidence.Watch.Storage, f.runsByTask[t.Name], evidence.Now)
	}
	t.IsCircular = evidence.IsCircular()
	t.isStandby = evidence.Watch.Standby
	t.ReplicationNotChecked = evidence.Watch.IsReplicationUnchecked()
	t.Mode = modeOf(tasks)
	t.LogBytesFreed24h = f.freed[t.Name].total(now, evidence.Now)
	return t
}

func (f *Fleet) openFindings(target mq.Target, tasks []expectedTask, e monitor.Evidence, now time.Time) []Finding {
	all := monitor.Open(f.observations(target, tasks, e, now))
	if f.mayShareLog(target.Name) {
		all = slices.DeleteFunc(all, monitor.OpenFinding.SurvivesFailover)
		all = append(f.openLogFindings(target, tasks, e, now), all...)
	}
	var findings []Finding
	for _, open := range all {
		described := f.describe(target, open, tasks)
		if described.Subject() == e.Watch.Disks.Of(disk.Log).Subject() && open.Source.Task == "" {
			_, described.checkedBy, _ = e.LogDiskAlarm() // only a run sees that a hold or a window has ended
		}
		findings = append(findings, described)
	}
	f.renewInstructions(target, findings)
	return findings
}

// renewInstructions replaces the instructions that the runs have recorded. The operator may have changed
// the target's block since then, and an outdated block would undo that change.
func (f *Fleet) renewInstructions(target mq.Target, findings []Finding) {
	var reported []editor.Reported
	for _, found := range findings {
		reported = append(reported, editor.Reported{Finding: found.Finding, Task: found.Task})
	}
	sameLog := slices.DeleteFunc(f.sameLog(target.Name), func(name string) bool { return f.watches[name].Retired != nil })
	renewed := f.config.Editor.Instruct(target, sameLog, reported)
	for i, found := range findings {
		if instructions, ok := renewed[editor.TaskEdit{Task: found.Task, Edit: found.Edit}]; ok {
			findings[i].Instructions = instructions
		}
	}
}

func recoveryFindings(open []Finding) []finding.Finding {
	var findings []finding.Finding
	for _, f := range open {
		if f.countsForRecovery {
			findings = append(findings, f.Finding)
		}
	}
	return findings
}

// describe returns an open finding with a remedy that says why it has not ended yet.
func (f *Fleet) describe(target mq.Target, open monitor.OpenFinding, tasks []expectedTask) Finding {
	source := open.Source
	described := Finding{Target: target.Name, Task: source.Task, Run: source.Run, Finding: open.Finding, Instructions: open.Instructions, NeedsApply: open.NeedsApply}
	described.countsForRecovery = !open.IgnoredForRecovery
	described.isOfOtherTask = open.IsOfOtherTask
	if source.Task == "" {
		return described
	}
	described.Observed = source.At
	scheduled := slices.DeleteFunc(slices.Clone(tasks), func(t expectedTask) bool { return !t.isScheduled() })
	if task, ok := checkingTask(open.Found, source.Task, scheduled); ok {
		described.checkedBy = task.entry.Name
	}
	runs := cmp.Or(f.runsByTask[target.Name][source.Task], &taskRuns{}) // another instance may have found it
	// A policy whose prune is in mode plan keeps its copies, so no apply is advised for it.
	prune := slices.IndexFunc(tasks, func(t expectedTask) bool {
		return t.isPrune() && t.mode == policies.Apply && slices.Contains(open.CheckedBy, monitor.PrunedFor(t.entry.Name))
	})
	switch {
	case prune >= 0:
		described.Finding = described.WithRemedy("%s", monitor.PruneRemedy("{target}", tasks[prune].Store))
		described.Instructions = nil
	case f.watches[target.Name].Standby && open.SurvivesFailover():
		described.Finding = described.AddToRemedy("This instance is now a standby. The finding moves to the target of the active instance once a run has checked that target.")
	case open.NeedsApply:
		described.Finding = described.AddToRemedy("Only an apply can check this again.")
	case source.Run != runs.last.orZero().ID:
		described.Finding = described.AddToRemedy("This was found at " + monitor.FormatTime(source.At) + ", and no run has ruled it out since.")
	}
	return described
}

// addOverdue adds the findings of a task that come from the passing of time, and not from an
// observation.
func (f *Fleet) addOverdue(t *Target, task expectedTask, tasks []expectedTask, now time.Time, e monitor.Evidence) {
	name := task.entry.Name
	runs := cmp.Or(f.runsByTask[t.Name][name], &taskRuns{})
	targetNow := e.Now
	if e.IsStoppedAsPlanned() { // nothing ages meanwhile, but what was late stays so
		targetNow = e.Watch.StoppedSince[""]
		now = now.Add(targetNow.Sub(e.Now))
	}
	var overdue []finding.Finding
	if runs.last != nil && (task.mode == policies.Apply || !runs.last.dryRun) {
		overdue = lateBackups(runs.last, f.newestRun(t.Name, task.Plugin), targetNow)
	}
	isFrozen := slices.ContainsFunc(tasks, func(other expectedTask) bool { return other.Program() == task.Program() && other.inBlackout(targetNow) })
	if isFrozen { // its dry runs are all that can be expected
		task.mode = policies.Plan
	}
	overdue = append(overdue, f.killedRunFindings(t.Name, name, runs.last.orZero(), now)...)
	overdue = append(overdue, runs.missingRuns(task, now, targetNow)...)
	for _, late := range overdue {
		isReported := func(f Finding) bool {
			return f.Task == name && f.Subject() == late.Subject() && f.Severity >= late.Severity
		}
		if late.Code == finding.BackupLate && slices.ContainsFunc(t.Findings, isReported) {
			continue
		}
		needsApply := late.Code == finding.RunOverdue && task.mode == policies.Apply
		t.Findings = append(t.Findings, Finding{Target: t.Name, Task: name, Finding: late, NeedsApply: needsApply, checkedBy: name})
	}
}

func (t *Target) taskHealth(name string, mode policies.Mode, runs *taskRuns) Task {
	findings := slices.DeleteFunc(slices.Clone(t.Findings), func(f Finding) bool { return f.Task != name })
	success := runs.lastSuccess(mode)
	return Task{
		Name: name, Mode: mode, State: stateOf(findings, runs.last != nil),
		LastRun: runs.newest(), LastSuccess: success.Finished, SimulatedSuccess: success.SimulatedAt,
		Measurements: runs.measurements, Counters: runs.counters,
	}
}

// assess completes t, which has its open findings, from the evidence.
func (t *Target) assess(target mq.Target, evidence monitor.Evidence) {
	var known []finding.Finding
	for _, f := range t.Findings {
		known = append(known, f.Finding)
	}
	assessment := monitor.Assess(evidence, known)
	findings := t.Findings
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
	t.Managers = slices.Concat([]string{target.ManagerName()}, target.Members, evidence.Watch.SeenRunning)
	t.Observed = evidence.Watch.At
	t.Now = evidence.Now
	if evidence.Configured {
		t.Disks = evidence.Watch.Disks.Merge().Capacities()
		t.LogSpace = evidence.Watch.Disks.LogSpace()
	}
}

// addStateDisk reports a state directory that is critically full now, unless a target does. The
// watches may be unable to record that.
func (s *Status) addStateDisk(state disk.Disk, watches map[string]record.Watch) {
	f, isFull := state.Judge("", finding.CriticalPercent)
	isReported := func(t *Target) bool {
		_, wasFull := watches[t.Name].Disks.Merge().Of(disk.State).Judge(t.Name, finding.CriticalPercent)
		return wasFull
	}
	if isFull && !slices.ContainsFunc(s.Targets, isReported) {
		s.Add(f)
	}
}
