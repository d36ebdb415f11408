package sequences

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// target is what the test knows of a target without asking mqhk.
type target struct {
	name, file string
	systemState
	alarmHistory

	retired       bool
	limited       bool // the operator has filled its disk
	refusesWork   bool // z/OS: its active logs are full
	archivesLost  bool
	objectDamaged bool   // a queue or, on z/OS, a page set
	lostFor       string // its recoveryPoints when copies or archive logs were last lost
	generations   int    // z/OS: the number of page set backups that still have all their log

	// These are step numbers. The first two are 0 unless the problem has lasted since then.
	stoppedSince, fullSince int
	stateSeenAt, diskSeenAt int // mqhk must have seen whether it runs, and its disk
	wrongAt                 int // something was wrong
	faultAt                 int // likewise, apart from what only a bundled policy objects to

	imaged       time.Time // the operator's media images last moved the media recovery point
	watched      time.Time // the end of step diskSeenAt
	contacted    time.Time // mqhk cannot have any later evidence
	ranByHand    time.Time // a bundled policy covers the target while this run counts
	damageUnseen bool      // copies were damaged after the last run
	unreadUntil  time.Time // mqhk need not have read a damaged copy before this time

	runs        map[string]run  // the last run that each policy must have had
	failedApply map[string]bool // by policy: its last apply may have met a problem
	drilled     string          // the situation of the last successful drill
}

type run struct {
	step int
	at   time.Time
}

// visit describes how mqhk is started.
type visit struct{ applies, agent, bundled bool }

// readSystems brings the targets up to date with the simulator.
func (o *operator) readSystems() {
	since := func(step int, isTrue bool) int {
		if !isTrue {
			return 0
		}
		if step == 0 {
			return o.step
		}
		return step
	}
	o.readEstate()
	for _, t := range o.targets {
		t.stoppedSince = since(t.stoppedSince, !t.running)
		t.fullSince = since(t.fullSince, t.usedPercent >= 95)
		o.noteFault(t)
	}
}

func (o *operator) noteFault(t *target) {
	if o.fault(t) != "" {
		t.faultAt = o.step
		t.wrongAt = o.step
	}
}

// fault returns something about a target that deserves a warning, or "".
func (o *operator) fault(t *target) string {
	switch {
	case o.excludesLostTarget():
		return "the policy excludes a name that no target has"
	case len(o.policiesOf(t)) == 0:
		return "no policy covers it"
	case !o.canRun() || o.damage["policy"] != intact || o.damage["strict"] != intact:
		return "a file of the configuration is damaged"
	case o.storeDamaged || t.archivesLost:
		return "copies or archive logs are lost"
	case !t.running:
		return "it is stopped"
	case t.limited:
		return "its disk is filling"
	case t.objectDamaged:
		return "it has a damaged object"
	case o.needsBackup(t):
		return "it needs media images or backups"
	}
	return ""
}

func (o *operator) needsBackup(t *target) bool {
	if !t.backedUp.IsZero() && o.now.Sub(t.backedUp) > 23*time.Hour {
		return true
	}
	if o.kind.hasStore() && o.now.Sub(t.imaged) > 6*day {
		return true // mqhk warns of recovery points that stay behind for a week
	}
	for _, p := range o.policiesOf(t) {
		if !o.kind.hasStore() && p.keptGenerations() > t.generations {
			return true
		}
		for _, log := range t.logs {
			from := log.keptFrom(p)
			// IBM i reports a recovery point as a time. If that is close to the start of a
			// receiver, mqhk also asks for the one before, which aggressive may have removed.
			if o.wasAggressive && p.strategy != "aggressive" && o.kind.platform() == "ibmi" {
				from--
			}
			if o.kind.hasStore() && log.segments[0] > from {
				return true // the policy promises a recovery without a restore
			}
		}
	}
	return false
}

// housekeep lets mqhk run, makes check 2, and notes what mqhk must know afterwards.
func (o *operator) housekeep(v visit, command func()) {
	start := o.now
	couldRun := o.canRun()
	var before []systemState
	for _, t := range o.targets {
		before = append(before, t.systemState)
		o.noteFault(t)
		if v.agent && (t.agentSince.IsZero() || !start.Equal(o.agentEnd)) {
			t.agentSince = start
		}
	}
	command()
	o.readSystems()
	for i, t := range o.targets {
		o.checkDeletions(t, before[i], v, start)
		if o.isConfigured(t) && (!v.bundled || i == 0) {
			o.noteVisit(t, v, start, couldRun)
		}
	}
	if v.agent {
		o.agentStep = o.step
		o.agentEnd = o.now
	}
}

func (o *operator) noteVisit(t *target, v visit, start time.Time, couldRun bool) {
	t.contacted = o.now
	t.retired = false
	isWrong := t.wrongAt == o.step
	if v.bundled {
		t.ranByHand = o.now
		t.failedApply[bundledPolicy.name] = isWrong
		for _, log := range t.logs {
			if t.generations < len(log.pageSets) { // that policy needs the log of every noted backup
				t.wrongAt = o.step
			}
		}
		return
	}
	for _, p := range o.policiesOf(t) {
		mayApply := v.applies && p.mode == "apply"
		if mayApply && isWrong {
			t.failedApply[p.name] = true
		}
		if !couldRun || v.agent && o.now.Equal(start) {
			continue
		}
		t.diskSeenAt = o.step
		t.watched = o.now
		// Nothing answers for a stopped stand-alone queue manager on z/OS, and the agent
		// allows an unreachable target six watches.
		if t.name != standAlone || !v.agent || o.now.Sub(start) > 30*time.Minute {
			t.stateSeenAt = o.step
		}
		if v.agent && !p.isDue(start, o.now.Add(-time.Minute)) {
			continue
		}
		t.runs[p.name] = run{o.step, start}
		if v.agent {
			t.runs[p.name] = run{o.step, o.now}
		}
		if start.After(t.unreadUntil) {
			t.damageUnseen = false
		}
		isFrozen := v.agent && p.isFrozen(start)
		if v.agent && mayApply && !isFrozen {
			t.makeUpUntil[p.name] = start.Add(catchUpWithin)
		}
		if mayApply && !isFrozen && !isWrong {
			t.failedApply[p.name] = false
		}
	}
}

// checkDeletions is check 2. Recovery points only move forward, so it is enough to compare
// with those after the step.
func (o *operator) checkDeletions(t *target, before systemState, v visit, start time.Time) {
	var keepers []policy
	mayChange := v.bundled && t == o.targets[0] && o.isConfigured(t)
	if mayChange {
		keepers = append(keepers, bundledPolicy)
	}
	for _, p := range o.policiesOf(t) {
		if p.mode != "apply" {
			continue
		}
		keepers = append(keepers, p)
		isIdle := v.agent && (p.period == 0 || p.isFrozen(o.now))
		mayChange = mayChange || v.applies && !v.bundled && !isIdle
	}
	if !mayChange {
		o.counts["check 2: no task was allowed to change the target"]++
		if !t.structureBackup.Equal(before.structureBackup) {
			o.fail("check 2: a structure of %s was backed up after %s, but no task was allowed to", t.name, start)
		}
	} else if len(keepers) > 1 {
		o.counts["check 2: an apply under several policies"]++
	}
	for name, log := range t.logs {
		removed := slices.DeleteFunc(slices.Clone(before.logs[name].segments), func(n int) bool { return slices.Contains(log.segments, n) })
		if len(removed) == 0 {
			continue
		}
		o.trace = append(o.trace, fmt.Sprintf("# %s: removed %v; now %+v", name, removed, log))
		o.counts["check 2: segments were deleted"]++
		if !mayChange {
			o.fail("check 2: the segments %v of %s are gone, but no task was allowed to delete", removed, name)
		}
		generations := 0
		for _, p := range keepers {
			generations = max(generations, p.keptGenerations())
			if from := log.keptFrom(p); slices.Max(removed) >= from {
				o.fail("check 2: the segments %v of %s are gone, but policy %s keeps some of them", removed, name, p.name)
			}
		}
		t.generations = min(t.generations, generations)
	}
}

// health is the output of mqhk status.
type health struct {
	Excluded []string
	State    string
	Findings []alarm
	Targets  []targetHealth
}

type targetHealth struct {
	Name, State string
	Findings    []alarm
}

func (t targetHealth) String() string {
	text := t.Name + ":" + t.State
	for _, f := range t.Findings {
		text += "," + f.Code
	}
	return text
}

// isOK reports whether an operator who reads the status has no reason to look at a target.
func (h health) isOK(name string) bool {
	for _, f := range h.Findings {
		if f.Severity != "info" {
			return false
		}
	}
	for _, t := range h.Targets {
		if t.Name == name {
			return t.State == "ok"
		}
	}
	return h.State == "ok"
}

// checkStatus makes all checks but 2. They are made for each target, so that a problem of one
// does not hide a wrong state of the other.
func (o *operator) checkStatus() {
	r := o.mqhk(local, "status", "--format", "json", "--fail-on", "warning")
	var status health
	if r.stdout != "" {
		o.check(json.Unmarshal([]byte(r.stdout), &status))
	}
	o.trace[len(o.trace)-1] = fmt.Sprintf("# status at %s: exit %d, %v", o.now.Format(simTime), r.status, status.Targets)
	allSound := true
	for _, t := range o.targets {
		if slices.Contains(status.Excluded, t.name) {
			if o.nightly.exclude != t.name || len(o.policiesOf(t)) > 0 || o.damage["policy"] != intact {
				o.failStatus("check 1: %s is left alone, but the operator has not asked for that", t.name)
			}
			o.counts["check 1: left alone, because it is excluded"]++
			allSound = false // if no other target is left, the state is unknown
			continue
		}
		o.checkAlarmsEnd(t, status)
		o.checkAlarmsStay(t, status)
		if t.retired && o.damage[t.file] != intact {
			continue
		}
		isOK := status.isOK(t.name)
		danger := o.danger(t)
		isSound := o.isSound(t)
		allSound = allSound && isSound
		switch {
		case isOK && danger != "":
			o.failStatus("check 1: %s is ok, but %s", t.name, danger)
		case isSound && !isOK:
			o.failStatus("check 3: nothing is wrong with %s, but it is not ok", t.name)
		case isSound:
			o.counts["check 3: nothing is wrong, and ok"]++
		case danger != "":
			o.counts["check 1: not ok, because "+danger]++
		case isOK:
			o.counts["ok, and not ok would be accepted"]++
		default:
			o.counts["not ok, and check 3 does not apply"]++
		}
		if isOK {
			o.checkRecovery(t)
		}
	}
	hasTargets := o.isConfigured(o.targets[0]) || o.isConfigured(o.targets[1])
	if allSound && hasTargets && !r.ok() {
		o.failStatus("check 3: nothing is wrong, but status exits with %d", r.status)
	}
}

func (o *operator) failStatus(format string, args ...any) {
	r := o.mqhk(local, "status")
	o.fail("step %d: %s\n%s%s", o.step, fmt.Sprintf(format, args...), r.stdout, r.stderr)
}

// danger returns a reason why a target must not be ok, or "".
func (o *operator) danger(t *target) string {
	switch {
	case !o.isConfigured(t):
		return "it is not in a valid configuration"
	case len(o.policiesOf(t)) == 0 && o.now.Sub(t.ranByHand) > 26*time.Hour:
		return "no policy covers it"
	case o.now.Sub(t.contacted) > 26*time.Hour:
		return "mqhk has not run for 26 hours"
	case t.stoppedSince > 0 && t.stoppedSince <= t.stateSeenAt:
		return "it is stopped"
	case t.fullSince > 0 && t.fullSince <= t.diskSeenAt:
		return "its disk is full"
	}
	return ""
}

// isSound reports whether nothing is wrong with a target, and mqhk has had the runs to know it.
func (o *operator) isSound(t *target) bool {
	if t.wrongAt == o.step || t.failedApply[bundledPolicy.name] {
		return false
	}
	if o.agentStep > 0 && o.now.Sub(t.watched) > 50*time.Minute {
		return false
	}
	for _, p := range o.policiesOf(t) {
		last, hasRun := t.runs[p.name]
		if !hasRun || last.step <= t.wrongAt || t.failedApply[p.name] || o.now.Sub(last.at) > 25*time.Hour {
			return false
		}
		if o.agentStep > 0 && p.isDue(last.at, o.now) {
			return false
		}
	}
	return true
}

// checkRecovery is the rest of check 1, for a target that is ok.
func (o *operator) checkRecovery(t *target) {
	if t.damageUnseen && (o.storeDamaged || t.archivesLost) || !t.running || t.objectDamaged {
		o.counts["check 1: ok, and mqhk cannot know of the damage yet"]++
		return
	}
	situation := o.situation(t)
	if situation == t.drilled {
		o.counts["check 1: ok, and unchanged since the last recovery"]++
		return
	}
	recovered := false
	o.inCopy(func() { recovered = o.kind.drill(o, t) })
	if !recovered {
		o.failStatus("check 1: %s is ok, but its recovery failed", t.name)
	}
	t.drilled = situation
	if t.needsStore() {
		o.counts["check 1: ok, and recovered from the store"]++
	} else {
		o.counts["check 1: ok, and recovered"]++
	}
}

// situation describes what a recovery depends on. New log and new images never endanger one.
func (o *operator) situation(t *target) string {
	oldest := map[string]int{}
	for name, log := range t.logs {
		oldest[name] = log.segments[0]
	}
	if !t.needsStore() {
		return fmt.Sprint(oldest)
	}
	return fmt.Sprint(oldest, o.damage["store"], o.damage["key"], o.storePath, len(o.keys), o.storeDamaged, len(o.copies(t)))
}

// inCopy calls do while a copy stands in for the site. The copy has the same path, so that
// mqhk does not take it for a clone.
func (o *operator) inCopy(do func()) {
	original := o.root + ".original"
	o.check(os.RemoveAll(original))
	o.check(os.Rename(o.root, original))
	o.check(filepath.WalkDir(original, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return copyEntry(path, o.root+strings.TrimPrefix(path, original), entry)
	}))
	first := len(o.trace)
	do()
	for i := first; i < len(o.trace); i++ {
		o.trace[i] = "#   in a copy: " + o.trace[i]
	}
	o.check(os.RemoveAll(o.root))
	o.check(os.Rename(original, o.root))
}

// copyEntry keeps permissions and times, unlike [os.CopyFS]: mqhk refuses a key that others can
// read, and recognises a log by the times of its extents.
func copyEntry(from, to string, entry fs.DirEntry) error {
	info, err := entry.Info()
	if err != nil {
		return err
	}
	if entry.IsDir() {
		return os.Mkdir(to, info.Mode())
	}
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.WriteFile(to, data, info.Mode()); err != nil {
		return err
	}
	return os.Chtimes(to, info.ModTime(), info.ModTime())
}
