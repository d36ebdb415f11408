package guard

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// maxListedFaults limits how many refused queries and actions are reported individually.
const maxListedFaults = 3

// Validate is the part of [Check] that needs no snapshot. It returns findings for forbidden
// queries, and for actions that are malformed or that the task does not allow.
func Validate(task Task, proposal Proposal) []finding.Finding {
	var faults []string
	for _, q := range proposal.RefusedQueries {
		faults = append(faults, fmt.Sprintf("plugin %s: %s", task.Plugin, q))
	}
	count := sdk.CountSingles(proposal.Plan.Actions)
	v := validator{
		task:        task,
		directories: proposal.Directories,
		earlier:     make(map[string]bool, count),
		deleted:     make(map[recovery.SegmentID]bool, count),
	}
	for a := range sdk.Singles(proposal.Plan.Actions) {
		if why := v.validate(a); why != "" {
			faults = append(faults, fmt.Sprintf("%s %s: %s", a.Kind, a.ID, why))
		}
		v.earlier[a.ID] = true
		if a.Kind == sdk.KindDelete {
			v.deleted[a.Segment] = true
		}
	}
	if more := len(faults) - maxListedFaults; more > 0 {
		faults = append(faults[:maxListedFaults], fmt.Sprintf("%d more queries or actions were refused", more))
	}
	var findings []finding.Finding
	for _, text := range faults {
		findings = append(findings, task.fault("%s", text))
	}
	return append(findings, checkAllowList(task, proposal.Plan.Actions)...)
}

// validator checks the actions of a plan in their order. Its methods return why an action is
// invalid, or "".
type validator struct {
	task        Task
	directories map[string]string
	earlier     map[string]bool             // the IDs of the preceding actions
	deleted     map[recovery.SegmentID]bool // by the preceding actions
}

func (v validator) validate(a sdk.Action) string {
	switch {
	case a.ID == "":
		return "it has no ID"
	case v.earlier[a.ID]:
		return "another action has the same ID"
	case !slices.Contains(v.task.Declared, a.Kind):
		return "the plugin did not declare this kind of action"
	case a.Timeout < 0:
		return "its timeout is negative"
	case a.Timeout > sdk.MaxTimeout:
		return fmt.Sprintf("its timeout of %s exceeds the maximum of %s", a.Timeout, sdk.MaxTimeout)
	case a.QueueManager != "" && !v.task.Target.Owns(a.QueueManager):
		return fmt.Sprintf("it is labelled %q, which is not the target", a.QueueManager)
	case slices.ContainsFunc(a.DependsOn, func(id string) bool { return !v.earlier[id] }):
		return "it depends on an action that does not precede it"
	case IsSegmentAction(a.Kind):
		return v.validateSegmentAction(a)
	case IsFileAction(a.Kind):
		return v.validateFileAction(a)
	case a.Kind == sdk.KindCommand:
		return v.validateCommand(a.Command)
	case a.Kind != sdk.KindAlert:
		return "unknown kind of action"
	case a.Command != (sdk.Command{}):
		return "an alert must not have a command"
	}
	return ""
}

func (v validator) validateSegmentAction(a sdk.Action) string {
	target := v.task.Target
	switch {
	case a.Kind == sdk.KindArchive && a.Store != v.task.Store:
		return fmt.Sprintf("it archives to store %q, but the task's store is %q", a.Store, v.task.Store)
	case a.Kind != sdk.KindArchive && v.deleted[a.Segment]:
		return "the segment is deleted by an earlier action"
	case a.Kind == sdk.KindMarkArchived && !v.task.Driver.Traits().MarksArchived:
		return target.Platform.SegmentNoun() + "s cannot be marked as archived"
	case !target.Owns(a.Segment.QueueManager):
		return fmt.Sprintf("its segment belongs to %q, which is not the target", a.Segment.QueueManager)
	case a.Command != (sdk.Command{}):
		return "an action on a segment must not have a command"
	}
	return ""
}

// validateCommand accepts only commands that change the target without deleting log data. One
// that deletes log data, or lets the queue manager do that, is invalid even inside another.
func (v validator) validateCommand(c sdk.Command) string {
	target := v.task.Target
	class, verb, err := classify.Classify(c.Language, c.Text)
	switch {
	case !target.Owns(c.QueueManager):
		return fmt.Sprintf("its command is for %q, which is not the target", c.QueueManager)
	case err != nil:
		return err.Error()
	case class != classify.Change:
		return fmt.Sprintf("%s is a %s, but a command action must be a change", verb, class)
	}
	if v.task.Driver.Traits().ReadsLogOnDemand { // there may be no snapshot for checkScope
		if err := v.task.Driver.CheckScope(target, "", c); err != nil {
			return err.Error()
		}
	}
	return ""
}

func (v validator) validateFileAction(a sdk.Action) string {
	_, isPermitted := v.directories[a.Directory]
	switch {
	case a.Command != (sdk.Command{}) || len(a.Files) == 0:
		return "it needs files, and must not have a command"
	case a.Directory != "" && !isPermitted:
		return fmt.Sprintf(`%q is not MQ's errors or trace directory, or in "directories" of the task`, a.Directory)
	case a.Kind == sdk.KindDeleteFile:
	case sdk.CheckName(a.Object) != "":
		return fmt.Sprintf("%q cannot name a document: use lower-case letters, digits and hyphens", a.Object)
	case len(a.Files) > sdk.MaxDocumentFiles || a.Keep.Versions < 0 || a.Keep.For < 0:
		return fmt.Sprintf("it has more than %d files, or a negative limit", sdk.MaxDocumentFiles)
	}
	seen := make(map[string]bool, len(a.Files))
	for _, f := range a.Files {
		if err := checkFile(v.task.Target, a, f); err != nil {
			return err.Error()
		}
		if seen[f.Name] {
			return "it names " + f.Name + " twice"
		}
		seen[f.Name] = true
	}
	return ""
}

// protectedFile matches the files that no action may name, in whatever directory.
var protectedFile = lazyregexp.New(`(?i)^(` +
	`[SR][0-9]{7}\.LOG|amqhlctl\.lfh|amqalchk\.fil|` + // the log
	`q|QMQMOBJCAT|QMANAGER|` + // queues and other objects
	`AMQERR[0-9]+\.(LOG|json)|` +
	`.*\.(ini|env|mqsc|tab|kdb|sth|rdb|p12|jks|pem|key|crt)|` + // configuration
	`mqhk\.json|ledger\..*|.*\.hcl` + // mqhk's own
	`)\.*$`) // Windows ignores trailing dots

// IsProtected reports whether a file is on the target and has a name that no action may have.
func IsProtected(f sdk.File) bool { return !IsResponse(f) && protectedFile.MatchString(f.Name) }

// IsResponse reports whether a file of a document is the response to a query, and not a file on
// the target.
func IsResponse(f sdk.File) bool { return f.Query != mq.Query{} }

func checkFile(target mq.Target, a sdk.Action, f sdk.File) error {
	if err := sdk.CheckFileName(f.Name); err != nil {
		return err
	}
	switch {
	case IsResponse(f) && (a.Kind == sdk.KindDeleteFile || !target.Owns(f.Query.QueueManager)):
		return fmt.Errorf("%s: only a document can have a query, and only one for the target", f.Name)
	case IsResponse(f):
		return classify.CheckPluginQuery(f.Query)
	case IsProtected(f):
		return fmt.Errorf("%s is a log, queue, error log or configuration file", f.Name)
	case a.Directory == "" || f.Modified.IsZero():
		return fmt.Errorf("%s needs a directory and a modification time", f.Name)
	}
	return nil
}

// checkScope objects to commands that affect objects outside the target, whichever queue manager
// the action names. The writer checks this again before it sends a command.
func checkScope(task Task, proposal Proposal) []finding.Finding {
	findings := checkObjectPaths(task, proposal)
	for _, inv := range proposal.Snapshot.Inventories {
		// Where objects are in libraries, the incarnation begins with LIBRARY/JOURNAL.
		library, _, _ := strings.Cut(inv.Incarnation, "/")
		for _, a := range proposal.Plan.Actions {
			if a.Command == (sdk.Command{}) || a.QueueManager != inv.QueueManager && a.Command.QueueManager != inv.QueueManager {
				continue
			}
			if err := task.Driver.CheckScope(task.Target, library, a.Command); err != nil {
				findings = append(findings, task.fault("%s %s: %v", a.Kind, a.ID, err))
			}
		}
	}
	return findings
}

// checkObjectPaths objects to an action whose Object, which reports and scripts show, is not the
// file of its Segment, which the guard checks.
func checkObjectPaths(task Task, proposal Proposal) []finding.Finding {
	directory := proposal.Snapshot.Directory
	if directory == "" {
		return nil
	}
	for _, a := range proposal.Plan.Actions { // the objects of a range have the directory of the first
		if IsSegmentAction(a.Kind) && a.Object != mq.JoinPath(directory, a.Segment.Name) {
			return []finding.Finding{task.fault("%s %s: its object is %s, but its segment is %s in %s", a.Kind, a.ID, a.Object, a.Segment, directory)}
		}
	}
	return nil
}

// checkVerdicts objects to a plan that deletes a segment which its own verdict retains. The
// report would otherwise contradict the actions.
func checkVerdicts(task Task, plan sdk.Plan) []finding.Finding {
	index := plan.Decision.Index()
	deletes := func(l recovery.Location) bool {
		return plan.Decision.Managers[l.Inventory].Verdicts[l.Segment].Kind.Deletes()
	}
	for _, a := range plan.Actions {
		if a.Kind != sdk.KindDelete {
			continue
		}
		offset := 0
		for id := range a.Segments() {
			if !slices.ContainsFunc(index.Find(id), deletes) {
				return []finding.Finding{task.fault("delete %s: the plan itself keeps %s", a.At(offset).ID, id)}
			}
			offset++
		}
	}
	return nil
}
