package nights

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/sim"
)

// report is the part of a JSON report that an approver relies on, under the names in the manual.
type report struct {
	DryRun bool `json:"dry_run"`
	Run    struct {
		ID          string
		Started     time.Time
		PlanExpires time.Time `json:"plan_expires"`
	}
	Totals  totals
	Targets []task
	Prunes  []struct{ Deleted int64 }
}

// UnmarshalJSON leaves out the tasks of the policy in mode plan. They change nothing, so the totals of
// the run must not count them either.
func (r *report) UnmarshalJSON(text []byte) error {
	type plain report
	err := json.Unmarshal(text, (*plain)(r))
	r.Targets = slices.DeleteFunc(r.Targets, func(t task) bool { return t.Policy == "trial" })
	return err
}

// task is the result of one task on one target.
type task struct {
	Name, Policy, Task, Error string
	Observed                  string
	Segments                  []struct {
		Name, Verdict, Afterwards, State, Result string
		Bytes                                    int64
	}
	Actions []struct {
		Kind  string
		Files []struct{ Name string }
	}
	Findings   []finding
	Afterwards struct {
		ArchivesNewLog bool `json:"archives_new_log"`
	}
	Prunes   bool
	Totals   totals
	ReadBack *struct {
		Observed                 string
		Segments, Bytes, Deleted int64
		BytesFreed               int64 `json:"bytes_freed"`
	} `json:"read_back"`
}

func (t task) fullName() string { return t.Policy + "/" + t.Task }

func (t task) managesLog() bool {
	return t.Task == "extents" || t.Task == "receivers" || t.Task == "archives"
}

type totals struct {
	Delete, Archive, Migrated int64
	RemovedByMQ               int64 `json:"removed_by_mq"`
	BytesFreed                int64 `json:"bytes_freed"`
	BytesKept                 int64 `json:"bytes_kept"`
	BytesMigrated             int64 `json:"bytes_migrated"`
}

type finding struct{ Code, Severity, Object, Message string }

func (r report) hasFinding(codes ...string) bool {
	for _, t := range r.Targets {
		for _, f := range t.Findings {
			if slices.Contains(codes, f.Code) && f.Severity != "info" {
				return true
			}
		}
	}
	return false
}

// night is a plan, and what the site looked like before and after its apply.
type night struct {
	design
	isSaved   bool
	hasWaited bool // time has passed between the saved plan and its apply

	plan, apply      report
	text             string // of the plan
	before, after    files
	planned, applied sim.Status

	// These are the results of check.
	promise      promise
	gone         []string
	isRejected   bool
	mustBeUseful bool
	faults       []string
}

// promise is what a plan says about segments and other files.
type promise struct {
	removes, marks set
	archives       set // with the marked ones that may be archived
	hasData        set // all that the plan lists with log data
	deletesFiles   set
	archivesNewLog set // by target
	prunes         set // by target
}

func (n *night) readPlan() promise {
	p := promise{removes: set{}, marks: set{}, archives: set{}, hasData: set{}, deletesFiles: set{}, archivesNewLog: set{}, prunes: set{}}
	for _, t := range n.plan.Targets {
		p.archivesNewLog[t.Name] = p.archivesNewLog[t.Name] || t.Afterwards.ArchivesNewLog
		p.prunes[t.Name] = p.prunes[t.Name] || t.Prunes && !n.isSaved
		lacksOptIn := slices.ContainsFunc(t.Findings, func(f finding) bool { return f.Code == "opt-in-required" })
		for _, s := range t.Segments {
			name := t.Name + "/" + s.Name
			if n.kind == "zos" {
				name = s.Name
			}
			p.hasData[name] = s.State != "empty"
			isEligible := strings.Contains(s.Verdict, "delete") || s.Verdict == "archive" && n.kind == "zos"
			if isEligible && !lacksOptIn {
				p.removes[name] = true
			}
			if s.Afterwards != "" {
				p.marks[name] = true
			}
			if strings.Contains(s.Verdict+s.Afterwards, "archive") || s.Afterwards == "migrate" {
				p.archives[name] = true
			}
		}
		for _, a := range t.Actions {
			for _, f := range a.Files {
				p.deletesFiles[f.Name] = p.deletesFiles[f.Name] || a.Kind == "delete-file"
			}
		}
	}
	return p
}

func (n *night) hasMarks() bool { return len(n.promise.marks) > 0 }

func (n *night) removesMarked() bool {
	return slices.ContainsFunc(n.gone, func(name string) bool { return n.promise.marks[name] })
}

func (n *night) fault(format string, args ...any) {
	n.faults = append(n.faults, fmt.Sprintf(format, args...))
}

// check checks the properties that the package comment lists.
func (n *night) check() {
	n.promise = n.readPlan()
	n.gone = n.before.segments.without(n.after.segments)
	n.checkFailures()
	n.checkRemovals()
	n.checkStore()
	for i, before := range n.planned.QueueManagers {
		n.checkCommands(before, n.applied.QueueManagers[i])
		n.checkUsefulness(before.Name, pointsOf(before), pointsOf(n.applied.QueueManagers[i]))
	}
	if n.apply.hasFinding("percent-limit-exceeded") && !n.plan.hasFinding("percent-limit-exceeded") && !n.hasWaited {
		n.fault("the apply exceeds max_percent, and the plan has no warning")
	}
}

// checkFailures makes sure that the apply has tried its work. After some hours, the plugin may no longer
// plan a command of a saved plan, and MQ may have removed an extent that it names.
func (n *night) checkFailures() {
	if n.apply.hasFinding("guard-refused") {
		n.fault("the guard has refused the plan")
	}
	for _, t := range n.apply.Targets {
		isOutdated := strings.Contains(t.Error, "(command-outdated)") || strings.Contains(t.Error, "(segment-missing)") && !n.isDeletedByMQHK()
		switch {
		case t.Error == "":
		case isOutdated && (n.hasWaited || n.sharesTightDisk()):
			n.isRejected = true
		default:
			n.fault("the apply has failed: %s", t.Error)
		}
	}
}

func (d design) isDeletedByMQHK() bool { return d.kind != "automatic" && d.kind != "archive" }

// sharesTightDisk reports whether one target can take the room that the plan of the other has counted on.
func (d design) sharesTightDisk() bool { return d.isTight && len(d.targets) > 1 }

// isAnnouncedNewLog reports whether the images may have written to a segment, and the plan says that
// such log may be archived.
func (n *night) isAnnouncedNewLog(name string) bool {
	target, segment, _ := strings.Cut(name, "/")
	i := slices.IndexFunc(n.planned.QueueManagers, func(m sim.ManagerStatus) bool { return m.Name == target })
	return n.promise.archivesNewLog[target] && segment >= pointsOf(n.planned.QueueManagers[i]).current
}

func (n *night) checkRemovals() {
	p := n.promise
	// No saved plan can keep MQ from removing newer log.
	isUpToMQ := n.hasWaited && !n.isDeletedByMQHK()
	for _, name := range n.gone {
		isEmpty := !p.hasData[name] && n.isAnnouncedNewLog(name) && !n.isSaved
		if !p.removes[name] && !p.marks[name] && !isEmpty && !isUpToMQ {
			n.fault("%s is gone, but the plan neither removes nor marks it", name)
		}
	}
	for _, name := range n.before.diagnostics.without(n.after.diagnostics) {
		if !p.deletesFiles[name] {
			n.fault("%s is gone, but the plan does not name it", name)
		}
	}
	mayDoLess := n.isRejected || n.sharesTightDisk() || n.plan.hasFinding("store-unusable", "percent-limit-exceeded")
	for name := range p.removes {
		if n.after.segments[name] && !mayDoLess {
			n.fault("the plan removes %s, which is still there", name)
		}
	}
}

func (n *night) checkStore() {
	for _, name := range slices.Concat(n.after.copies.without(n.before.copies), n.after.migrated.without(n.before.migrated)) {
		if !n.promise.archives[name] && !n.isAnnouncedNewLog(name) {
			n.fault("%s was archived, but the plan does not say so", name)
		}
	}
	for _, path := range n.before.stored.without(n.after.stored) {
		target, _, isCopy := strings.Cut(strings.TrimPrefix(path, "/vault/"), ".qm/")
		if !isCopy || !n.promise.prunes[target] {
			n.fault("the store has lost %s, but the plan announces no prune", path)
		}
	}
	if n.promise.archivesNewLog["QM1"] && !strings.Contains(n.text, "the log that the media images write") {
		n.fault("the text of the plan does not announce the new log")
	}
}

func (n *night) checkCommands(before, after sim.ManagerStatus) {
	headline, _, _ := strings.Cut(n.text, "\n")
	_, others, _ := strings.Cut(n.text, "\nBesides the deletions,") // with several targets
	others, _, _ = strings.Cut(others, ".\n")
	headline += strings.ReplaceAll(others, "\n", " ")
	if strings.Contains(headline, "comparison of policies") {
		headline = strings.ReplaceAll(n.text, "BACKUP CFSTRUCT", "back up")
	}
	if pointsOf(before).media != pointsOf(after).media && !strings.Contains(headline, "media images") && !n.hasWaited {
		n.fault("the media recovery point of %s has moved, but the plan mentions no images", before.Name)
	}
	if !slices.Equal(backupTimes(before), backupTimes(after)) && !strings.Contains(headline, "back up") {
		n.fault("structures were backed up, but the plan does not say so")
	}
}

func (n *night) checkUsefulness(target string, before, after points) {
	haveMoved := after.media != before.media && after.media >= before.current && after.restart >= before.current
	if !haveMoved || !n.isDeletedByMQHK() || n.maxPercent+n.keepNewest+n.margin > 0 {
		return
	}
	// A marked segment needs a copy first. If there is no room to make one, mqhk rightly keeps it, and warns.
	if n.apply.hasFinding("store-unusable") {
		return
	}
	n.mustBeUseful = true
	var stay []string
	for name := range n.promise.marks {
		if strings.HasPrefix(name, target+"/") && n.after.segments[name] {
			stay = append(stay, name)
		}
	}
	if len(stay) > 2 {
		n.fault("the marked segments %v stay", slices.Sorted(slices.Values(stay)))
	}
}
