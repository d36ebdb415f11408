package mqsc

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func TestParseCommand(t *testing.T) {
	tests := map[string]struct {
		text string
		want Command
	}{
		"parameters without values": {"DISPLAY QMSTATUS ALL", Command{"DISPLAY", []Param{{"QMSTATUS", nil}, {"ALL", nil}}}},
		"lower case":                {"dis cfstatus(appl1) type(backup)", Command{"DIS", []Param{{"CFSTATUS", []string{"APPL1"}}, {"TYPE", []string{"BACKUP"}}}}},
		"quoted values":             {"ALTER QLOCAL('Orders.In') DESCR('don''t (purge)')", Command{"ALTER", []Param{{"QLOCAL", []string{"Orders.In"}}, {"DESCR", []string{"don't (purge)"}}}}},
		"list of values":            {"RECOVER CFSTRUCT(A, B C)", Command{"RECOVER", []Param{{"CFSTRUCT", []string{"A", "B", "C"}}}}},
		"WHERE filter":              {"DIS CFSTRUCT(*) WHERE(RECOVER EQ YES)", Command{"DIS", []Param{{"CFSTRUCT", []string{"*"}}, {"WHERE", []string{"RECOVER", "EQ", "YES"}}}}},
		"blank value":               {"DIS USAGE CMDSCOPE(' ') PSID( )", Command{"DIS", []Param{{"USAGE", nil}, {"CMDSCOPE", []string{" "}}, {"PSID", []string{}}}}},
		"extra and missing blanks":  {"DIS  QUEUE (X)ALL", Command{"DIS", []Param{{"QUEUE", []string{"X"}}, {"ALL", nil}}}},
		"nested parentheses":        {"DEF CHL(A) CONNAME(10.0.0.42(1414))", Command{"DEF", []Param{{"CHL", []string{"A"}}, {"CONNAME", []string{"10.0.0.42(1414)"}}}}},
		"continued with plus":       {"SET LOG ARCH+\n   IVED(S0000001.LOG)", Command{"SET", []Param{{"LOG", nil}, {"ARCHIVED", []string{"S0000001.LOG"}}}}},
		"continued with minus":      {"DIS QMGR -\r\nDESCR", Command{"DIS", []Param{{"QMGR", nil}, {"DESCR", nil}}}},
		"continued in a string":     {"ALTER QMGR DESCR('a +\n   b-\n * c')", Command{"ALTER", []Param{{"QMGR", nil}, {"DESCR", []string{"a b * c"}}}}},
		"comment lines":             {"* first\n\n  DIS QMGR +\n* between\n  DESCR;\n*last", Command{"DIS", []Param{{"QMGR", nil}, {"DESCR", nil}}}},
		"extra semicolons":          {";; END ;", Command{Verb: "END"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got, err := ParseCommand(test.text)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Error(diff)
			}
			if again, err := ParseCommand(got.String()); err != nil || !cmp.Equal(got, again) {
				t.Errorf("parsing the formatted command %q = %v, %v; want the same command", got, again, err)
			}
		})
	}
}

func TestParseCommandErrors(t *testing.T) {
	// want is "line:column: message".
	tests := map[string]struct{ text, want string }{
		"no command":                      {"* only a comment\n", "1:1: no command found"},
		"second command on the next line": {"DIS QMGR\n  ALTER QMGR", "2:3: unexpected second command"},
		"second command on the same line": {"DIS QMGR; ALTER QMGR", "1:11: unexpected second command"},
		"empty line ends a continuation":  {"DIS QMGR +\n\nALTER QMGR", "3:1: unexpected second command"},
		"unterminated string":             {"ALTER QMGR +\n  DESCR('a)\nDIS QMGR", "2:9: unterminated string"},
		"unclosed parenthesis":            {"DIS QUEUE(X", "1:10: missing closing parenthesis"},
		"only inner parenthesis closed":   {"DIS QUEUE(X(1)", "1:10: missing closing parenthesis"},
		"extra closing parenthesis":       {"DIS QUEUE(X))", "1:13: expected a keyword"},
		"two commas in a row":             {"REC CFSTRUCT(A,,B)", "1:16: expected a value"},
		"comma at end":                    {"REC CFSTRUCT(A,)", "1:16: expected a value"},
		"text after a string":             {"DIS QUEUE('a'b)", "1:14: missing comma or blank between values"},
		"double quotes":                   {`DIS QUEUE("a")`, "1:11: expected a value"},
		"no blank after the verb":         {"DISPLAY(X)", "1:8: missing blank after the verb"},
		"shell pipe":                      {"DIS QMGR | rm x", "1:10: expected a keyword"},
		"no continuation line":            {"DIS QMGR +", "1:11: missing continuation line"},
		"control character":               {"DIS QMGR\x00", "1:9: unexpected control character"},
		"control character in a comment":  {"* a\rALTER QMGR\nDIS QMGR", "1:4: unexpected control character"},
		"nested too deeply":               {"DIS Q(A" + strings.Repeat("(", 20), "1:24: parentheses are nested too deeply"},
		"not UTF-8":                       {"DIS \xff", "1:1: invalid UTF-8"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got, err := ParseCommand(test.text)
			var syntaxErr *Error
			if !errors.As(err, &syntaxErr) || err.Error() != test.want {
				t.Errorf("ParseCommand = %v, %v; want error %s", got, err, test.want)
			}
		})
	}
}

// parseCommands returns all commands of a script, or its first error.
func parseCommands(text string) ([]Command, error) {
	var commands []Command
	for statement, err := range Script([]byte(text)) {
		if err != nil {
			return nil, err
		}
		commands = append(commands, statement.Command)
	}
	return commands, nil
}

func TestScriptCommands(t *testing.T) {
	got, err := parseCommands("* script\nDIS QMGR; dis qmstatus +\n  log\n\nEND\n")
	if err != nil || len(got) != 2 || got[1].String() != "DIS QMSTATUS LOG" {
		t.Fatalf("valid script: got %v, %v; want two commands", got, err)
	}
	if got, err := parseCommands("DIS QMGR\nDIS Q("); err == nil || got != nil {
		t.Fatalf("invalid script: %v, %v; want only an error", got, err)
	}
}

func TestCommandAccessors(t *testing.T) {
	command, err := ParseCommand("DIS CFSTATUS(APPL1) TYPE(BACKUP)")
	if err != nil || command.Object() != "CFSTATUS" || command.Name() != "APPL1" {
		t.Fatalf("ParseCommand = %v, %v; want object CFSTATUS and name APPL1", command, err)
	}
	if values, ok := command.Get("type"); !ok || !cmp.Equal(values, []string{"BACKUP"}) {
		t.Errorf("Get(type) = %v, %v; want [BACKUP], true", values, ok)
	}
	if _, ok := command.Get("LOGS"); ok || (Command{}).Object() != "" || (Command{}).Name() != "" {
		t.Error("got a value for an absent parameter, object or name")
	}
}

// Formatting a random command and parsing the result returns the same command.
func TestCommandRoundTrip(t *testing.T) {
	keyword := rapid.StringMatching(`[A-Z][A-Z0-9]{0,11}`)
	value := rapid.OneOf(rapid.StringMatching(`[A-Z0-9._/%*+-]{1,20}`), rapid.StringMatching(`[ -~]{0,20}`), rapid.StringMatching(`[äöü '()*+-]{1,8}`))
	param := rapid.Custom(func(t *rapid.T) Param {
		param := Param{Keyword: keyword.Draw(t, "keyword")}
		if rapid.Bool().Draw(t, "brackets") {
			param.Values = rapid.SliceOfN(value, 0, 3).Draw(t, "values")
		}
		return param
	})
	rapid.Check(t, func(t *rapid.T) {
		command := Command{keyword.Draw(t, "verb"), nil}
		command.Params = append(command.Params, rapid.SliceOfN(param, 0, 5).Draw(t, "params")...)
		got, err := ParseCommand(command.String())
		if err != nil || !cmp.Equal(command, got) {
			t.Fatalf("%q: %v\n%s", command, err, cmp.Diff(command, got))
		}
	})
}

// Syntax errors have a position, and a valid command is unchanged by formatting and
// parsing it again.
func FuzzParseCommand(f *testing.F) {
	for _, seed := range []string{
		"DISPLAY QMSTATUS ALL", "* c\nDIS CFSTATUS(X) +\n TYPE(BACKUP);", "ALTER QMGR DESCR('don''t -\n x')", "DIS Q(*) WHERE(CURDEPTH GT 0) CONNAME(a(1))",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := parseCommands(text); err != nil {
			var syntaxErr *Error
			if !errors.As(err, &syntaxErr) || syntaxErr.Line < 1 || syntaxErr.Column < 1 {
				t.Fatalf("error has no position: %v", err)
			}
		}
		command, err := ParseCommand(text)
		if err != nil {
			return
		}
		again, err := ParseCommand(command.String())
		if err != nil || !cmp.Equal(command, again) {
			t.Fatalf("%q reads back differently: %v\n%s", command, err, cmp.Diff(command, again))
		}
	})
}
