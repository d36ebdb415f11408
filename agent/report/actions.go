package report

import (
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/summary"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// actionGroup is one row of the actions table: a set of actions that differ only in their
// object.
type actionGroup struct{ actions []record.Action }

// groupActions combines the actions on segments that have the same command and result, in
// order of first appearance. If separate is set, every action has its own group.
func groupActions(actions []record.Action, separate bool) []actionGroup {
	type key struct {
		index                                      int
		manager, language, result, reason, command string
	}
	var groups []actionGroup
	count := 0
	for _, alike := range repeat.Group(actions, func(a record.Action) key {
		if count++; separate || !isSegmentAction(a) {
			return key{index: count}
		}
		return key{0, a.QueueManager, a.Language, actionResult(a), a.Reason, commandPattern(a)}
	}) {
		groups = append(groups, actionGroup{alike})
	}
	return groups
}

// commandPattern returns the action's command with the object's name and the save file's
// name replaced by "*". Two commands have the same pattern if they differ only in those
// names, and only such commands are grouped. For example, "DLTJRNRCV
// JRNRCV(QMA/AMQA000007)" becomes "DLTJRNRCV JRNRCV(QMA/*)".
func commandPattern(action record.Action) string {
	_, name := mq.SplitPath(action.Object)
	if name == "" {
		return action.Command
	}
	text := strings.ReplaceAll(action.Command, name, "*")
	return saveFileName.ReplaceAllString(text, "$1*")
}

// saveFileName matches the SAVF(library/name) parameter of an IBM i command. Each segment
// is archived to a save file with a different name.
var saveFileName = lazyregexp.New(`(SAVF\([^/)]*/)[^)]*`)

// describe returns the text of the "command" column: the command of the group's first
// action, with its reason and evidence where these matter.
func (g actionGroup) describe(platform string) string {
	first := g.actions[0]
	var parts []string
	switch note := fileOperationNote(first, platform); {
	case note != "":
		parts = append(parts, note)
	case first.Command != "" && len(g.actions) > 1:
		parts = append(parts, "first: "+first.Command)
	case first.Command != "":
		parts = append(parts, first.Command)
	}
	if len(g.actions) == 1 && first.Reason != "" {
		parts = append(parts, "reason: "+first.Reason)
	}
	if first.Evidence != "" && (len(g.actions) == 1 || summary.Outcome(first) != sdk.Done) {
		parts = append(parts, "evidence: "+first.Evidence)
	}
	return strings.Join(parts, "; ")
}

// fileOperationNote returns the text to show in place of a command when mqhk copies or
// deletes a log file itself. For other actions it returns "". A planned delete is an
// exception: the report shows the rm command with which an operator could do the same by
// hand, although mqhk never runs that command.
func fileOperationNote(action record.Action, platform string) string {
	if mq.Platform(platform) != mq.Multiplatforms {
		return ""
	}
	switch kind := action.Kind; {
	case kind == sdk.KindArchive && action.Command == "":
		return "no command: mqhk copies the file to the store and verifies the copy"
	case kind == sdk.KindDelete && summary.Outcome(action) != sdk.Planned:
		return "no command: mqhk deletes the file directly"
	default:
		return ""
	}
}

// commonDir returns the directory shared by all actions whose object is an absolute path.
// It returns "" if there are no such actions or their directories differ.
func commonDir(target record.Target) string {
	directory := ""
	for _, action := range target.Actions {
		dir, _ := path.Split(action.Object)
		switch {
		case !path.IsAbs(action.Object) || dir == "/": // no directory to omit
		case directory == "":
			directory = dir
		case directory != dir:
			return ""
		}
	}
	return directory
}

// addActions adds the table of the target's actions.
func addActions(d *document, heading string, target record.Target, options Options) {
	d.addHeading(2, heading)
	if len(target.Actions) == 0 {
		d.addParagraph(plain("None."))
		return
	}
	shorten := func(text string) string { return text }
	if directory := commonDir(target); directory != "" {
		d.addParagraph(plain("All files are in " + directory + " (omitted below)."))
		pathPattern := regexp.MustCompile(regexp.QuoteMeta(directory) + `([^/\s]+)`)
		shorten = func(text string) string { return pathPattern.ReplaceAllString(text, "$1") }
	}
	t := table{header: []string{"action", "object", "count", "outcome", "command"}, rightAligned: []int{2}}
	for _, group := range groupActions(target.Actions, options.Detail >= EverySegment) {
		first, last := group.actions[0], group.actions[len(group.actions)-1]
		state := summary.Outcome(first)
		t.rows = append(t.rows, []cell{
			plain(string(first.Kind)), plain(formatRange(shorten(first.Object), shorten(last.Object))), plain(strconv.Itoa(len(group.actions))),
			styled(outcomeTone(state), string(state)), plain(shorten(group.describe(target.Platform))),
		})
	}
	d.addTable(t)
}

func outcomeTone(state sdk.State) tone {
	switch state {
	case sdk.Done:
		return toneGood
	case sdk.Failed, sdk.Unknown:
		return toneError
	case sdk.Planned:
		return toneNormal
	default:
		return toneWarning
	}
}
