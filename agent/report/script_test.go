package report

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const testBanner = "DRY RUN"

// hostileRecord generates a record whose strings try to end a comment or inject a command.
func hostileRecord(t *rapid.T) record.Record {
	fragment := rapid.SampledFrom([]string{"\x1b[2J", "\r\n", "\n", "\u202e", "*/", "/*", "|", "`", "';", "\xff", "\u2028", "é", "+", "-", "AMQA000001", " ", "0", "\x00"})
	text := func() string { return strings.Join(rapid.SliceOfN(fragment, 0, 5).Draw(t, "text"), "") }
	oneOf := func(values ...string) string { return rapid.SampledFrom(values).Draw(t, "value") }
	return record.Record{DryRun: true, Targets: []record.Target{{
		Name: text(), Platform: oneOf("ibmi", "multiplatforms", "zos", "other"), Policy: text(), Task: text(), Plugin: text(),
		Strategy: text(), Observed: text(), Error: oneOf("", "", "", "\x1b"), Unanswered: []string{text()},
		Recovery: record.Recovery{Media: &record.Point{Kind: text(), Segment: text(), Position: text(), Source: text()}},
		Segments: []record.Segment{{Name: text()}},
		Objects:  []record.Object{{Name: text(), Attributes: map[string]string{"recover_command": text()}}},
		Findings: []finding.Finding{{Severity: finding.Critical, BlocksDeletion: rapid.Bool().Draw(t, "blocks"), Code: finding.Code(text()), Message: text()}},
		Actions: []record.Action{{
			ID: text(), Kind: sdk.Kind(oneOf("delete", "archive", "alert")), Object: text(), Language: oneOf("CL", "MQSC", "CTL", ""),
			Command: "DLTJRNRCV " + text(), Reason: text(), Outcome: sdk.State(oneOf("planned", "done")), Evidence: text(),
		}},
	}}}
}

// commandLines returns the lines of a CL script that are not comments.
func commandLines(text string) []string {
	var result []string
	for l := range strings.SplitSeq(text, "\n") {
		if l != "" && !strings.HasPrefix(l, "/*") {
			result = append(result, l)
		}
	}
	return result
}

// The script for an IBM i plan consists of the CL commands that delete the two eligible
// receivers.
func TestCLScript(t *testing.T) {
	got := commandLines(renderScript(load(t, "script-receivers"), testBanner))
	want := []string{
		"DLTJRNRCV JRNRCV(QMORDERS/AMQA000001) DLTOPT(*NONE)",
		"DLTJRNRCV JRNRCV(QMORDERS/AMQA000002) DLTOPT(*NONE)",
	}
	if !slices.Equal(got, want) {
		t.Errorf("commands are %q, want %q", got, want)
	}
}

// An action that mqhk would refuse to run is commented out, and so is everything that
// depends on it. No case may leave a command in the script.
func TestCLScriptBlocksUnsafeActions(t *testing.T) {
	modified := func(modify func(*record.Target)) record.Record {
		r := load(t, "script-receivers")
		modify(&r.Targets[0])
		return r
	}
	alternatives := load(t, "script-receivers")
	alternatives.Targets = append(alternatives.Targets, alternatives.Targets[0])
	alternatives.Targets[1].Policy = "other"
	for name, r := range map[string]record.Record{
		"several policies": alternatives,
		"a critical finding": modified(func(t *record.Target) {
			t.Findings = []finding.Finding{finding.New(finding.RecoveryPointMissing, "AMQ7462 is not known.")}
		}),
		"planning failed":          modified(func(t *record.Target) { t.Error = "killed" }),
		"actions are already done": modified(func(t *record.Target) { t.Actions[0].Outcome, t.Actions[1].Outcome = "done", "done" }),
		"unknown outcome":          modified(func(t *record.Target) { t.Actions[0].Outcome = "unknown" }),
		"empty command":            modified(func(t *record.Target) { t.Actions[0].Command = "" }),
		"no language":              modified(func(t *record.Target) { t.Actions[0].Language = "" }),
		"command has two lines":    modified(func(t *record.Target) { t.Actions[0].Command += "\nDLTLIB QMORDERS" }),
		"unknown dependency":       modified(func(t *record.Target) { t.Actions[0].DependsOn = []string{"nothing"} }),
		"dependency cycle":         modified(func(t *record.Target) { t.Actions[0].DependsOn = []string{t.Actions[1].ID} }),
		"no actions":               modified(func(t *record.Target) { t.Actions = nil }),
		"a comment left open":      modified(func(t *record.Target) { t.Actions[0].Command += " /* and" }),
		"archive without command": modified(func(t *record.Target) {
			save := record.Action{ID: "save", Kind: "archive", Object: t.Actions[0].Object, QueueManager: t.Name}
			t.Actions = append([]record.Action{save}, t.Actions...)
		}),
	} {
		if got := commandLines(renderScript(r, testBanner)); len(got) > 0 {
			t.Errorf("%s: the script contains commands %q", name, got)
		}
	}
}

// The save (SAVOBJ) of a receiver precedes its delete (DLTJRNRCV), even if the plan lists
// them in reverse order.
func TestScriptSavesFirst(t *testing.T) {
	r := load(t, "script-archived")
	actions := r.Targets[0].Actions
	slices.Reverse(actions)
	got := commandLines(renderScript(r, testBanner))
	var verbs []string
	for _, l := range got {
		if !strings.HasPrefix(l, " ") {
			verbs = append(verbs, strings.Fields(l)[0])
		}
	}
	if !slices.Equal(verbs, []string{"SAVOBJ", "DLTJRNRCV", "SAVOBJ", "DLTJRNRCV"}) {
		t.Errorf("commands are %q, want each save before its delete", got)
	}
}

func TestCLScriptDeletesFiles(t *testing.T) {
	r := load(t, "script-receivers")
	r.Targets[0].Actions = []record.Action{{Kind: sdk.KindDeleteFile, Directory: "/trace", Files: []record.File{{Name: "AMQ1.TRC"}, {Name: "it's.TRC"}}}}
	got := commandLines(renderScript(r, testBanner))
	want := []string{"RMVLNK OBJLNK('/trace/AMQ1.TRC')", "RMVLNK OBJLNK('/trace/it''s.TRC')"}
	if !slices.Equal(got, want) {
		t.Errorf("commands are %q, want %q", got, want)
	}
}

func TestWriteCommentNeutralizesSpecialCharacters(t *testing.T) {
	for _, test := range []struct {
		language mq.Language
		text     string
		want     string
	}{
		{mq.CL, "x */ DLTLIB */ /* y\nz", "/* x * / DLTLIB * / / * y z */\n"},
		{mq.CL, "**//*/", "/* ** // * / */\n"},
		{mq.MQSC, "ends in +", "* ends in + .\n"},
		{mq.CTL, `ends in \`, "# ends in \\ .\n"},
		{mq.CTL, "a\r\nrm x", "# a  rm x\n"},
	} {
		s := scriptWriter{syntax: commentSyntaxFor(test.language)}
		s.writeComment(test.text)
		if got := s.out.String(); strings.Join(strings.Fields(got), " ") != strings.Join(strings.Fields(test.want), " ") || strings.Count(got, "\n") != 1 {
			t.Errorf("comment for %q is %q, want %q", test.text, got, test.want)
		}
	}
}

func TestStatementBlocker(t *testing.T) {
	for _, test := range []struct {
		language mq.Language
		text     string
		safe     bool
	}{
		{mq.CL, "DLTJRNRCV JRNRCV(QMSATURN.Q/AMQA000001) DLTOPT(*NONE)", true},
		{mq.CL, "SAVOBJ OBJ(A) LIB(QMA) TEXT('a /* b')", true},
		{mq.CL, "DSPOBJD OBJ(QMA/*ALL)", true},
		{mq.CL, "DLTJRNRCV JRNRCV(A) /*", false},
		{mq.CL, "DLTJRNRCV JRNRCV(A", false},
		{mq.CL, "DLTJRNRCV JRNRCV('A)", false},
		{mq.CL, "DLTJRNRCV JRNRCV(A) +", false},
		{mq.CL, "DLTJRNRCV JRNRCV(A)\x1b", false},
		{mq.MQSC, "SET LOG ARCHIVED(S0000001.LOG)", true},
		{mq.MQSC, "SET LOG ARCHIVED(S0000001.LOG); DELETE QLOCAL(X)", false},
		{mq.MQSC, "* comment", false},
		{mq.CTL, "rcdmqimg -m QM1 -t all '*'", false},
		{mq.MVS, "D GRS", false},
		{"", "X", false},
	} {
		if reason := statementBlocker(test.language, test.text); (reason == "") != test.safe {
			t.Errorf("statementBlocker(%s, %q) = %q, want safe = %v", test.language, test.text, reason, test.safe)
		}
	}
}

// foldCL breaks a long statement into lines. Joining them again as CL does must yield the
// original statement.
func TestFoldCL(t *testing.T) {
	text := "SAVOBJ OBJ(AMQA000001 AMQA000002) LIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(MQHK/AMQA000001) TEXT('it''s  (one') CLEAR(*ALL)"
	folded := foldCL(text)
	joined := ""
	for l := range strings.SplitSeq(folded, "\n") {
		if len(l) > clWidth+1 {
			t.Errorf("line is too long (%d columns): %q", len(l), l)
		}
		joined += strings.TrimSuffix(strings.TrimLeft(l, " "), "+")
	}
	if joined != text || !strings.Contains(folded, "\n") {
		t.Errorf("folded into %q, want several lines that join to the original", folded)
	}
}

// No text can escape from a comment, and folding (breaking a statement into lines) does
// not change the statement.
func FuzzCommentAndFold(f *testing.F) {
	for _, seed := range []string{"", "AMQA000001", "\x1b]0;x\a", "*/ DLTLIB QM */", "**//", "a\u202eb", "\xc2", "x -", "|`<&"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		s := scriptWriter{syntax: blockComment}
		s.writeComment(text)
		for l := range strings.SplitSeq(strings.TrimSuffix(s.out.String(), "\n"), "\n") {
			if !strings.HasPrefix(l, "/* ") || strings.Index(l, "*/") != len(l)-2 || strings.Count(l, "/*") != 1 {
				t.Fatalf("malformed comment %q", l)
			}
		}
		if statementBlocker("CL", text) == "" {
			if joined := strings.Join(strings.Fields(strings.ReplaceAll(foldCL(text), " +\n", " ")), " "); joined != strings.Join(strings.Fields(text), " ") {
				t.Fatalf("folded %q into %q", text, joined)
			}
		}
	})
}

// Untrusted text cannot escape from a comment or add a line to a script.
func TestUntrustedTextCannotInject(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := hostileRecord(t)
		checkScript(t, renderScript(r, testBanner), r.Targets[0])
	})
}

// checkScript checks that every line is a comment or the command of the
// target's only action, and that a blocked plan has no commands.
func checkScript(t *rapid.T, text string, target record.Target) {
	commandCount := 0
	for l := range strings.SplitSeq(text, "\n") {
		switch {
		case l == "", strings.HasPrefix(l, "# "), strings.HasPrefix(l, "* "):
		case strings.HasPrefix(l, "/* ") && strings.HasSuffix(l, " */") && strings.Count(l, "*/") == 1 && strings.Count(l, "/*") == 1:
		case target.Platform == "zos" && (l == "//*" || strings.HasPrefix(l, "//* ")):
		case l == target.Actions[0].Command:
			commandCount++
		default:
			t.Fatalf("neither comment nor statement: %q", l)
		}
	}
	if commandCount > 0 && (commandCount > 1 || target.IsBlocked() || target.Error != "") {
		t.Fatalf("the script has %d statements, want at most one, and none in a blocked plan", commandCount)
	}
}
