package monitor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
)

// promises is the whole rule: a target is ok only if it has no finding, and each promise has
// fresh evidence or does not apply.
var promises = []struct {
	name  finding.Promise
	prove func(Evidence) proof
}{
	{finding.PromiseWatched, Evidence.watched},
	{finding.PromiseRunning, Evidence.running},
	{finding.PromiseRoom, Evidence.room},
	{finding.PromiseRecoverable, Evidence.recoverable},
	{finding.PromiseBackedUp, Evidence.backedUp},
}

// PromiseState says what the evidence for a promise shows.
type PromiseState string

// The values of PromiseState.
const (
	Kept          PromiseState = "kept"
	Broken        PromiseState = "broken"     // a finding says how
	Unproved      PromiseState = "unproved"   // the evidence is missing or too old
	Unverified    PromiseState = "unverified" // mqhk has no means to get all the evidence, which is no alarm
	NotApplicable PromiseState = "not-applicable"
)

// Verdict is the state of one promise on a target.
type Verdict struct {
	Promise    finding.Promise `json:"name"`
	State      PromiseState    `json:"state"`
	Observed   time.Time       `json:"observed,omitzero"`    // time of the evidence
	Reason     string          `json:"reason,omitempty"`     // why it is unproved or unverified
	Limitation string          `json:"limitation,omitempty"` // what State does not cover
}

// ReplicationNotChecked is the limitation of a standby whose replication mqhk cannot see. It is no alarm.
const ReplicationNotChecked = "replication not checked"

// Evidence is what is known about a target. All its times are by the clock of [record.Watch].
type Evidence struct {
	Now        time.Time
	Configured bool
	// WhyDropped is set instead of Configured if the configuration gives the target to another host.
	WhyDropped string
	Watch      record.Watch
	Tasks      []TaskEvidence // of the tasks that match the target
	Backup     NotedBackup    // the zero value if none is reported
	// RecoveryFindings are the open findings that count for recoverability; see [Found].
	RecoveryFindings []finding.Finding
	// Stores are those of the configuration. They are compared only if CompareStores is set,
	// because another host has its own files.
	Stores        []Store
	CompareStores bool

	MaxAge         time.Duration // of a watch that no agent repeats
	NextRun        time.Time     // when an agent can next free space; zero if nothing is scheduled
	WarningPercent int           // disk usage; 0 for the default
	StoppedUntil   time.Time     // see [Evidence.WithPlannedStops]
}

// Store is a store of the present configuration.
type Store struct {
	record.Store
	Missing error // set if it is a directory without any copy, such as an empty mount point
}

// TaskEvidence is the last result of a task on the target.
type TaskEvidence struct {
	Name            string // POLICY/TASK
	Plugin          string
	ManagesLog      bool
	BacksUp         bool
	ReportsRecovery bool
	InModeApply     bool
	StatedWindow    time.Duration // the recovery window in the present configuration
	Window          time.Duration // StatedWindow, or the longer one of a promise or of the last good backup

	At       time.Time // of its last run; zero if there is none
	Expires  time.Time // when that run no longer counts
	Failed   bool
	Standby  bool // the run found a standby instance
	Circular bool // the run found a circular log
	// HasOtherRuns is set if the task has no run, but its plugin has run under another name, as after a policy is renamed.
	HasOtherRuns bool

	Recoverability Recoverability    // see [CheckedRecoverability]
	SkippedChecks  []finding.Finding // see [SkippedChecks]
	Stores         []record.Store    // on which the result depends
	ReportedWindow *Window           // by that run; nil if it had none
	// KeptSince is the time after which backups keep their log, despite any give-up and the later applies of other tasks.
	KeptSince time.Time
	// UnsavedSince is set if the run found changes that the task is expected to back up, but
	// did not. It is the time of its last backup.
	UnsavedSince time.Time
}

const (
	// DefaultMaxAge is how long a run counts as evidence, unless its schedule is slower. It
	// allows for a nightly run that starts late.
	DefaultMaxAge = 26 * time.Hour
	// minWatchAge is how long a watch by the agent counts, unless it watches rarely.
	minWatchAge = time.Hour
	// alarmAfterFailures is the number of failed watches in a row that are critical. At the
	// default interval, a host can restart without an alarm.
	alarmAfterFailures = 6
)

// proof is the result of looking for the evidence of a promise. The zero value means that
// the promise does not apply.
type proof struct {
	at          time.Time // of the evidence
	gap         string    // why there is no fresh evidence
	remedy      string    // for the gap; empty for the catalog's
	needsTarget bool      // the gap is only the lack of a recent observation
}

func (p proof) state() PromiseState {
	switch {
	case p.gap != "":
		return Unproved
	case p.at.IsZero():
		return NotApplicable
	}
	return Kept
}

func gapf(at time.Time, format string, args ...any) proof {
	return proof{at: at, gap: fmt.Sprintf(format, args...)}
}

// unobservedf returns a gap that a planned stop explains.
func unobservedf(at time.Time, format string, args ...any) proof {
	p := gapf(at, format, args...)
	p.needsTarget = true
	return p
}

func (p proof) withRemedy(remedy string) proof {
	p.remedy = remedy
	return p
}

// Assessment is the result of [Assess].
type Assessment struct {
	Verdicts       []Verdict
	Findings       []finding.Finding // about missing evidence
	Recoverability Recoverability
}

// Assess judges each promise. known are the open findings of the target.
func Assess(e Evidence, known []finding.Finding) Assessment {
	a := Assessment{Recoverability: e.Recoverability()}
	gaps := map[finding.Promise]proof{}
	for _, promise := range promises {
		p := promise.prove(e)
		verdict := Verdict{Promise: promise.name, State: p.state(), Observed: p.at}
		if promise.name == finding.PromiseRecoverable {
			verdict.State = a.Recoverability.promiseState()
		}
		isBroken := slices.ContainsFunc(known, func(f finding.Finding) bool { return f.Code.Breaks(promise.name) })
		switch {
		case isBroken || verdict.State == Broken:
			verdict.State = Broken
		case e.IsStoppedAsPlanned() && (p.needsTarget || promise.name == finding.PromiseRunning || verdict.State == Unproved && p.gap == ""):
			verdict.State = Unproved
			verdict.Reason = "it is in a planned stop until " + FormatTime(e.StoppedUntil)
		case p.gap != "":
			verdict.Reason = p.gap
			gaps[promise.name] = p
		case verdict.State == Unproved:
			verdict.Reason = "see the findings"
		case verdict.State == Unverified:
			verdict.Reason = e.whyUnverified()
		}
		if promise.name == finding.PromiseBackedUp && e.Backup.Started.IsZero() && e.keepsLogForBackups() {
			verdict.Limitation = "for structures and configuration only; data or page set backups are not reported"
		}
		if promise.name == finding.PromiseRunning && e.Watch.IsReplicationUnchecked() {
			verdict.Limitation = ReplicationNotChecked
		}
		a.Verdicts = append(a.Verdicts, verdict)
	}
	if !e.Configured || !slices.ContainsFunc(known, explainsGaps) {
		a.Findings = gapFindings(gaps)
	}
	return a
}

// IsStoreFailure reports whether f says that copies may be impossible to restore.
func IsStoreFailure(f finding.Finding) bool {
	if f.Code == finding.TaskFailed {
		return f.Object == ledger.VerifyCommand || f.Object == ledger.RestoreCommand || f.Object == ledger.PruneCommand
	}
	return f.Severity == finding.Critical && (f.Code == finding.StoreUnreadable || f.Code == finding.CopyDamaged || f.Code == finding.CopyOffline)
}

// explainsGaps reports whether f is a cause of missing evidence. One cause is one problem, so
// the gaps are then not reported as well.
func explainsGaps(f finding.Finding) bool {
	return f.IsBlockingFault() || f.Severity == finding.Critical && (f.Code == finding.TaskFailed || f.Code == finding.RunOverdue || f.Code == finding.AgentLost || IsStoreFailure(f))
}

// gapFindings returns one warning for each reason. If the target is not watched, that is the
// reason for all gaps.
func gapFindings(gaps map[finding.Promise]proof) []finding.Finding {
	var reasons []proof
	names := map[string][]string{} // by reason
	for _, promise := range promises {
		p, ok := gaps[promise.name]
		if !ok {
			continue
		}
		if names[p.gap] == nil {
			reasons = append(reasons, p)
		}
		names[p.gap] = append(names[p.gap], string(promise.name))
		if promise.name == finding.PromiseWatched {
			break
		}
	}
	var findings []finding.Finding
	for _, p := range reasons {
		f := finding.New(finding.NoEvidence, `no evidence for "%s": %s`, strings.Join(names[p.gap], `", "`), p.gap).About(names[p.gap][0])
		if p.remedy != "" {
			f.Remedy = p.remedy
		}
		findings = append(findings, f)
	}
	return findings
}

const unreachableRemedy = "Check that the system is up. `mqhk target check {target}` tests the connection."

// watchFindings returns the problems that the watch shows. They remain while it fails or is
// old, because nothing shows that they have ended.
func (e Evidence) watchFindings() []finding.Finding {
	w := e.Watch
	findings := w.Alarms()
	for _, d := range w.Disks.Merge() {
		if f, ok := e.diskFinding(d); ok {
			findings = append(findings, f)
		}
	}
	if w.Failures >= alarmAfterFailures && !e.IsStoppedAsPlanned() {
		findings = append(findings, finding.New(finding.TaskFailed, "the watch has failed %d times in a row: %s", w.Failures, w.Error).
			About(finding.Watch).WithRemedy(unreachableRemedy))
	}
	return findings
}

// diskFinding returns the one finding about a disk that is too full, or is expected to be.
func (e Evidence) diskFinding(d disk.Disk) (finding.Finding, bool) {
	w := e.Watch
	if !d.Has(disk.Log) {
		if f, ok := d.Judge(w.Target, e.WarningPercent); ok {
			return f, true
		}
		return e.storeForecast(d)
	}
	if alarm, _, ok := e.LogDiskAlarm(); ok {
		return alarm.WithNextStep(), true
	}
	if d.Replica || d.Size == 0 {
		return finding.Finding{}, false
	}
	excess := e.growthUntilNextRun() + d.Excess(finding.CriticalPercent)
	if excess < 0 {
		return finding.Finding{}, false
	}
	reason := fmt.Sprintf("at about %s a day, it may be %d%% full before the next run", humanize.Bytes(w.Growth.BytesPerDay), finding.CriticalPercent)
	for _, t := range e.Tasks {
		if kept := w.KeptLog[t.Name]; kept.Duration > 0 { // an earlier apply could not remove that log either
			return disk.WithWaysToFree(d.Forecast(w.Target, reason+"; "+kept.Reason), max(excess, 1)), true
		}
	}
	return d.Forecast(w.Target, reason).WithRemedy("Enlarge the disk, or let an apply run sooner: schedule it more often, or shorten the blackout."), true
}

// LogDiskAlarm returns the most urgent alarm about the disk of the log under any task. If the forecast of a
// task has made a difference, it also returns that task, whose next run may change the forecast.
func (e Evidence) LogDiskAlarm() (worst disk.Alarm, task string, isAlarm bool) {
	w := e.Watch
	worst, isAlarm = w.LogDisk("").Alarm(w.Target, e.WarningPercent, e.Now)
	for _, t := range e.Tasks {
		alarm, _ := w.LogDisk(t.Name).Alarm(w.Target, e.WarningPercent, e.Now)
		if alarm.IsForecast() && (task == "" || alarm.Severity > worst.Severity) {
			worst = alarm
			task = t.Name
			isAlarm = true
		}
	}
	return worst, task, isAlarm
}

// maxStoreGrowthAge lets the growth of a store count until the next weekly apply.
const maxStoreGrowthAge = 8 * 24 * time.Hour

// storeForecast reports a store's disk that has no room for a little more than a recent run has added.
func (e Evidence) storeForecast(d disk.Disk) (finding.Finding, bool) {
	w := e.Watch
	var rise int64
	for _, role := range d.Roles {
		if g := w.StoreGrowth[w.Disks.Of(role).Name]; w.At.Sub(g.Last) < maxStoreGrowthAge {
			rise = max(rise, g.Rise, g.LargestRise)
		}
	}
	reserve := store.SharedReserve(d.Space)
	if d.HasOnlyStores() {
		reserve = store.Reserve(d.Space)
	}
	if rise == 0 || rise+rise/4 <= d.Free-reserve {
		return finding.Finding{}, false
	}
	return d.Forecast(w.Target, fmt.Sprintf("it grew by %s between two runs, so the copies of the next run may not fit", humanize.Bytes(rise))), true
}

// growthUntilNextRun forecasts the bytes that are added to the log disk. Without an agent, the runs
// are expected as often as they have come so far.
func (e Evidence) growthUntilNextRun() int64 {
	w := e.Watch
	if w.Interval > 0 {
		return w.Growth.Within(max(e.NextRun.Sub(w.At), minWatchAge))
	}
	// Nothing would notice a busier day in time. With a margin of a sixth, a disk that stays below
	// 80% still has no alarm.
	growth := w.Growth.Within(min(w.Growth.LongestGap, e.MaxAge))
	return growth + growth/6
}

func (e Evidence) watchMaxAge() time.Duration {
	if e.Watch.Interval > 0 {
		return max(minWatchAge, 2*e.Watch.Interval)
	}
	return e.MaxAge
}

// isFresh reports whether evidence from the time at still counts. A time far in the future
// comes from a clock that was wrong.
func (e Evidence) isFresh(at, expires time.Time) bool {
	return !e.Now.After(expires) && at.Sub(e.Now) < DefaultMaxAge
}

func (e Evidence) watched() proof {
	w := e.Watch
	isFresh := !w.At.IsZero() && e.isFresh(w.At, w.At.Add(e.watchMaxAge()))
	switch {
	case e.WhyDropped != "":
		return gapf(w.At, "%s", e.WhyDropped).
			withRemedy(`If this host was renamed, correct "host" in the target's connection block. ` +
				"If the target has moved, run mqhk for it on its new host. Unless the hosts share a ledger, also run `mqhk target retire {target} --keep-copies --apply` here.")
	case !e.Configured:
		return gapf(w.At, "the target is no longer in the configuration").
			withRemedy("Restore the file that defined it. If it is gone for good, run `mqhk target retire {target}`.")
	case w.Failures > 1 || w.Failures == 1 && (w.Interval == 0 || !isFresh): // an agent gets a second try
		return unobservedf(w.At, "the last watch failed: %s", w.Error).withRemedy(unreachableRemedy)
	case len(e.Tasks) == 0:
		return gapf(w.At, "no task matches the target").withRemedy(noTaskRemedy)
	case w.At.IsZero():
		return gapf(w.At, "no run or watch has checked the target yet")
	case w.Retired != nil:
		return gapf(w.At, "the target has not been found running since it was retired").
			withRemedy("If a queue manager has this name again, run `mqhk run --target {target}`, which changes nothing. Otherwise remove the target from the configuration.")
	case !isFresh:
		return unobservedf(w.At, "the target was last checked at %s", FormatTime(w.At))
	}
	return proof{at: w.At}
}

const noTaskRemedy = `Correct the targets of the policy, add a policy for this target (mode "plan" changes nothing), or remove it from the configuration.`

func (e Evidence) running() proof { return e.watched() }

func (e Evidence) room() proof {
	w := e.Watch
	failed := slices.IndexFunc(w.Disks, disk.Disk.HasFailed)
	switch p := e.watched(); {
	case p.gap != "":
		return p
	case failed >= 0:
		d := w.Disks[failed]
		return unobservedf(w.At, "the free space cannot be read (%s): %s", d.RoleNames(), d.Error).
			withRemedy("Check that the disk is mounted and responds. `mqhk target check {target}` tests the access to the log and the stores.")
	case w.Disks.Of(disk.Log).Has(disk.Log):
		return p
	case w.Standby:
		return proof{}
	}
	// Without a log disk, the limit is the list of archive logs, which only a task reads.
	if !slices.ContainsFunc(e.Tasks, managesLog) {
		return e.watched()
	}
	return e.eachPlugin(managesLog, func(t TaskEvidence) proof { return proof{at: t.At} })
}

func managesLog(t TaskEvidence) bool { return t.ManagesLog }

func reportsOnRecovery(t TaskEvidence) bool {
	return t.ManagesLog || t.ReportsRecovery || t.Recoverability != NotAssessed
}

// NeedsRun reports whether a promise lacks evidence that a run of the plugin can give.
func (e Evidence) NeedsRun(plugin string) bool {
	e.Tasks = slices.DeleteFunc(slices.Clone(e.Tasks), func(t TaskEvidence) bool { return t.Plugin != plugin })
	return slices.ContainsFunc(e.Tasks, reportsOnRecovery) && e.recoverable().gap != "" || e.backedUp().gap != ""
}

func (e Evidence) recoverable() proof {
	switch {
	case !e.Configured:
		return e.watched()
	case e.Watch.Standby:
		return proof{}
	case !slices.ContainsFunc(e.Tasks, reportsOnRecovery):
		return gapf(time.Time{}, "no task manages the log of this target").withRemedy(noTaskRemedy)
	}
	return e.eachPlugin(reportsOnRecovery, func(t TaskEvidence) proof {
		switch t.Recoverability {
		case NotAssessed: // a circular log
			return proof{}
		case RecoverabilityUnknown, NotRecoverable:
			return gapf(t.At, "the last run of %s could not confirm it", t.Name).
				withRemedy("Run `mqhk run --target {target} --verbose`, which changes nothing. Its report shows what is missing.")
		}
		return proof{at: t.At}
	})
}

func (e Evidence) backedUp() proof {
	switch {
	case !e.Configured:
		return e.watched()
	case e.Watch.Standby:
		return proof{}
	}
	// With a recovery window, the backups have no notes that a task could check.
	checksBackups := func(t TaskEvidence) bool { return t.BacksUp && t.Window == 0 }
	p := e.eachPlugin(checksBackups, func(t TaskEvidence) proof {
		if !t.UnsavedSince.IsZero() && t.At.Sub(t.UnsavedSince) > e.MaxAge {
			return gapf(t.At, "%s has found changes, but has saved nothing since %s", t.Name, FormatTime(t.UnsavedSince)).
				withRemedy("The next apply saves the changes. `mqhk policy show --target {target}` shows whether the task applies, and whether a blackout postpones that.")
		}
		return proof{at: t.At}
	})
	if p.state() == NotApplicable && e.keepsLogForBackups() {
		return proof{at: e.Backup.Started}
	}
	return p
}

// eachPlugin needs evidence from each plugin whose tasks can give it, because each covers
// something else. It returns the first gap, or else the oldest evidence.
func (e Evidence) eachPlugin(canProve func(TaskEvidence) bool, judge func(TaskEvidence) proof) proof {
	var oldest proof
	for _, task := range e.Tasks {
		if !canProve(task) {
			continue
		}
		p := e.newestOf(func(t TaskEvidence) bool { return t.Plugin == task.Plugin && canProve(t) }, judge)
		if p.gap != "" {
			return p
		}
		if oldest.at.IsZero() || !p.at.IsZero() && p.at.Before(oldest.at) {
			oldest = p
		}
	}
	return oldest
}

// newestOf finds the latest run among the tasks that can give evidence, of which there must be
// one. If that run still counts, it returns what judge makes of it.
func (e Evidence) newestOf(canProve func(TaskEvidence) bool, judge func(TaskEvidence) proof) proof {
	tasks := slices.DeleteFunc(slices.Clone(e.Tasks), func(t TaskEvidence) bool { return !canProve(t) })
	t := slices.MaxFunc(tasks, func(a, b TaskEvidence) int { return a.At.Compare(b.At) })
	switch {
	case t.At.IsZero():
		return unobservedf(t.At, "%s", t.whyUnchecked())
	case !e.isFresh(t.At, t.Expires):
		return unobservedf(t.At, "the last run was at %s", FormatTime(t.At))
	case t.Failed:
		return gapf(t.At, "the last run of %s failed", t.Name)
	case t.Standby:
		return gapf(t.At, "this instance was a standby at the last run")
	}
	for _, used := range t.Stores {
		if change := e.storeChange(used, t.ManagesLog); change != "" {
			return gapf(t.At, "since the last run, %s", change).
				withRemedy("Undo the change, or run `mqhk run --target {target}`, which changes nothing, to check that the copies can still be read.")
		}
	}
	return judge(t)
}

// whyUnchecked says why a task without a run gives no evidence.
func (t TaskEvidence) whyUnchecked() string {
	if t.HasOtherRuns {
		return "it has been checked only under another name of the policy or task"
	}
	return "no run has checked it yet"
}

// storeChange describes why the present configuration may be unable to read what a run read
// from a store, or returns "".
func (e Evidence) storeChange(used record.Store, hasCopies bool) string {
	if !e.CompareStores {
		return ""
	}
	i := slices.IndexFunc(e.Stores, func(s Store) bool { return s.Location == used.Location })
	if i < 0 {
		return fmt.Sprintf("store %s (%s) has been moved or removed from the configuration", used.Name, used.Location)
	}
	if err := e.Stores[i].Missing; err != nil && hasCopies {
		return err.Error()
	}
	if e.Stores[i].Access != used.Access {
		return fmt.Sprintf("the credentials or the restore command of store %s have changed", used.Name)
	}
	for _, key := range used.Keys {
		if !slices.Contains(e.Stores[i].Keys, key) {
			return fmt.Sprintf(`the secret key of %s has been removed from "encryption_identity" of store %s`, key, e.Stores[i].Name)
		}
	}
	return ""
}

// FormatTime formats a time for a finding.
func FormatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }
