package harness

import (
	"regexp"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mqhk/mqhk/internal/testutil/printededit"
)

// FollowEdit makes the first edit that a text advises, and returns it so that the caller can undo it.
func FollowEdit(text, configDir string) (printededit.Edit, error) {
	edit, err := printededit.Parse(text)
	if err != nil {
		return edit, err
	}
	return edit, edit.Follow(configDir)
}

// followedVariable has the text of the last script command "followedit".
const followedVariable = "FOLLOWED_EDIT"

// cmdFollowEdit implements the script command "followedit [PATTERN]", which makes the first edit in the
// latest output, or the first after a match of PATTERN. The configuration must be in mqhk.d.
func cmdFollowEdit(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) > 1 {
		ts.Fatalf("usage: followedit [PATTERN]")
	}
	text := ts.ReadFile("stdout")
	if len(args) == 1 {
		pattern, err := regexp.Compile("(?m)" + args[0])
		ts.Check(err)
		at := pattern.FindStringIndex(text)
		if at == nil {
			ts.Fatalf("stdout has no match for %s", args[0])
			return
		}
		text = text[at[0]:]
	}
	_, err := FollowEdit(text, ts.MkAbs("mqhk.d"))
	ts.Check(err)
	ts.Setenv(followedVariable, text)
}

var (
	optionCommand = regexp.MustCompile(`(?m)^ +(mqhk|rcdmqimg|RCDMQMIMG|CHGJRN) ([^#\n]*)`)
	optionTarget  = regexp.MustCompile(`Options to free .* on (\S+) `)
)

// cmdFollowOption implements the script command "followoption NAME", which takes the first option with that
// name in the latest output of mqhk plan --need. It makes the edit, if there is one, and enters the commands
// in their order. Each must succeed, whatever its alarms.
func cmdFollowOption(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: followoption NAME")
	}
	report := ts.ReadFile("stdout")
	option := regexp.MustCompile(`(?ms)^Option \d+\. ` + args[0] + `\n.*?\n\n`).FindString(report)
	if !optionCommand.MatchString(option) {
		ts.Fatalf("stdout has no option %s with commands", args[0])
	}
	if strings.Contains(option, `target "`) {
		_, err := FollowEdit(option, ts.MkAbs("mqhk.d"))
		ts.Check(err)
		ts.Setenv(followedVariable, option)
	}
	for _, match := range optionCommand.FindAllStringSubmatch(option, -1) {
		words := strings.Fields(strings.ReplaceAll(match[2], "'", ""))
		switch {
		case match[1] == "rcdmqimg":
			words = append([]string{"sim", "control", "--", match[1]}, words...)
		case match[1] != "mqhk":
			words = []string{"sim", "cl", optionTarget.FindStringSubmatch(report)[1], match[1] + " " + match[2]}
		case words[0] == "run" || words[0] == "plan":
			words = append(words, "--fail-on", "never")
		}
		ts.Logf("mqhk %s", strings.Join(words, " "))
		cmdMqhk(ts, false, words)
	}
}

// cmdUndoEdit implements the script command "undoedit", which undoes the last "followedit" or "followoption" as its text says.
func cmdUndoEdit(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) > 0 {
		ts.Fatalf("usage: undoedit")
	}
	edit, err := printededit.Parse(ts.Getenv(followedVariable))
	ts.Check(err)
	ts.Check(edit.Undo(ts.MkAbs("mqhk.d")))
}

// cmdFollow implements the script command "follow PATTERN", which runs the first mqhk command that
// the latest output has between backquotes and that matches PATTERN. The command must succeed.
func cmdFollow(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: follow PATTERN")
	}
	pattern, err := regexp.Compile(args[0])
	ts.Check(err)
	for _, match := range regexp.MustCompile("`mqhk\\s([^`]+)`").FindAllStringSubmatch(ts.ReadFile("stdout"), -1) {
		if words := strings.Fields(match[1]); pattern.MatchString(strings.Join(words, " ")) {
			ts.Logf("mqhk %s", strings.Join(words, " "))
			cmdMqhk(ts, false, words)
			return
		}
	}
	ts.Fatalf("stdout has no command that matches %s", args[0])
}
