package cl

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// Each command parses as expected, and its formatted form parses to the same result. In
// CL, a line that ends in + or - continues on the next line.
func TestParse(t *testing.T) {
	word := func(text string) Value { return Value{Text: text} }
	param := func(keyword, text string) Param { return Param{keyword, []Value{word(text)}} }
	tests := map[string]struct {
		text string
		want Command
	}{
		"lower case becomes upper case":          {"dltjrnrcv jrnrcv(qmtest/amqa000007)", Command{Name: "DLTJRNRCV", Params: []Param{param("JRNRCV", "QMTEST/AMQA000007")}}},
		"command name with a library":            {"QSYS/DSPOBJD OBJ(A)", Command{Library: "QSYS", Name: "DSPOBJD", Params: []Param{param("OBJ", "A")}}},
		"special value as the command's library": {"*LIBL/DSPOBJD A", Command{Library: "*LIBL", Name: "DSPOBJD", Params: []Param{param("", "A")}}},
		"label":                                  {"AGAIN: CHGJRN A/B *GEN", Command{Label: "AGAIN", Name: "CHGJRN", Params: []Param{param("", "A/B"), param("", "*GEN")}}},
		"label without blank":                    {"AGAIN:CHGJRN", Command{Label: "AGAIN", Name: "CHGJRN"}},
		"period in a library name":               {"DSPLIB LIB(QMSATURN.Q)", Command{Name: "DSPLIB", Params: []Param{param("LIB", "QMSATURN.Q")}}},
		"generic (wildcard) name":                {"SAVOBJ OBJ(AMQA0000*)", Command{Name: "SAVOBJ", Params: []Param{param("OBJ", "AMQA0000*")}}},
		"/* in a qualified name is not a comment": {"DSPOBJD OBJ(QMTEST/*ALL) OBJTYPE(*JRNRCV)", Command{
			Name:   "DSPOBJD",
			Params: []Param{param("OBJ", "QMTEST/*ALL"), param("OBJTYPE", "*JRNRCV")},
		}},
		"comments":                           {"/* first */ DSPLIB /* it's */ LIB(A/* b*/) /**/", Command{Name: "DSPLIB", Params: []Param{param("LIB", "A")}}},
		"continued with plus":                {"DSPLIB LIB(QM+\n     TEST)", Command{Name: "DSPLIB", Params: []Param{param("LIB", "QMTEST")}}},
		"continued with minus":               {"DSPLIB LIB(A -\r\n B)", Command{Name: "DSPLIB", Params: []Param{{"LIB", []Value{word("A"), word("B")}}}}},
		"continued in quotes":                {"SNDMSG MSG('a+\n  b -\n  c''s')", Command{Name: "SNDMSG", Params: []Param{{"MSG", []Value{{Kind: Text, Text: "ab   c's"}}}}}},
		"comment after plus":                 {"DSPLIB + /* the */ /* library */\n  LIB(A)", Command{Name: "DSPLIB", Params: []Param{param("LIB", "A")}}},
		"comment continued on the next line": {"DSPLIB /* the +\n  library */ LIB(A)", Command{Name: "DSPLIB", Params: []Param{param("LIB", "A")}}},
		"empty value":                        {"CHGJRN MNGRCV()", Command{Name: "CHGJRN", Params: []Param{{Keyword: "MNGRCV"}}}},
		"hexadecimal literal":                {"CALL PARM(x'c1C2')", Command{Name: "CALL", Params: []Param{{"PARM", []Value{{Kind: Hex, Text: "C1C2"}}}}}},
		"quoted name":                        {`DSPLIB LIB("a/b")`, Command{Name: "DSPLIB", Params: []Param{param("LIB", `"a/b"`)}}},
		"unnecessary quotes":                 {`"DSPLIB" LIB("A"/B)`, Command{Name: "DSPLIB", Params: []Param{param("LIB", "A/B")}}},
		"nested lists": {"X1 A((B C)(D) 'e')", Command{Name: "X1", Params: []Param{{"A", []Value{
			{Kind: List, Values: []Value{word("B"), word("C")}}, {Kind: List, Values: []Value{word("D")}}, {Kind: Text, Text: "e"}}}}}},
		"nested command": {"SBMJOB CMD(DLTJRNRCV JRNRCV(A/B))", Command{Name: "SBMJOB", Params: []Param{{"CMD", []Value{
			word("DLTJRNRCV"), {Kind: Keyed, Text: "JRNRCV", Values: []Value{word("A/B")}}}}}}},
		"expression with a built-in function": {"IF COND(%SST(&A 1 2) *EQ ' ') THEN(RETURN)", Command{Name: "IF", Params: []Param{
			{"COND", []Value{{Kind: Keyed, Text: "%SST", Values: []Value{word("&A"), word("1"), word("2")}}, word("*EQ"), {Kind: Text, Text: " "}}},
			param("THEN", "RETURN")}}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got, err := Parse(test.text)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Error(diff)
			}
			again, err := Parse(got.String())
			if err != nil || !cmp.Equal(got, again) {
				t.Errorf("%q reads back as %v, %v", got, again, err)
			}
		})
	}
}

func TestParseErrors(t *testing.T) {
	// want is "line:column: message".
	tests := map[string]struct{ text, want string }{
		"no command":                   {" /* only */ \n", "1:1: no command found"},
		"second command":               {"DSPLIB LIB(A)\n\n  DLTLIB LIB(A)", "3:3: unexpected second command"},
		"semicolon":                    {"DSPLIB A;DLTLIB A", "1:9: missing blank between parameters"},
		"unterminated string":          {"SNDMSG MSG('a)\nDLTLIB LIB('A')", "1:12: unterminated string"},
		"unterminated comment":         {"DSPLIB A /* b\nDLTLIB A */", "1:10: unterminated comment"},
		"/*/ does not end a comment":   {"DSPLIB A /*/", "1:10: unterminated comment"},
		"unclosed parenthesis":         {"DSPLIB LIB((A)", "1:11: missing closing parenthesis"},
		"extra closing parenthesis":    {"DSPLIB LIB(A))", "1:14: missing blank between parameters"},
		"positional after a keyword":   {"DSPLIB LIB(A) B", "1:16: positional parameter after a keyword parameter"},
		"duplicate keyword":            {"DSPLIB LIB(A) LIB(B)", "1:21: duplicate keyword LIB"},
		"no continuation line":         {"DSPLIB +", "1:9: missing continuation line"},
		"request for prompting":        {"?DSPLIB", "1:1: prompting requires an interactive session"},
		"error on a continuation line": {"DSPLIB +\n  LIB(A +\n  'b'c)", "3:6: missing blank between values"},
		"name starts with a digit":     {"1DSP", "1:5: invalid command name"},
		"two qualifiers":               {"A/B/C", "1:6: invalid command name"},
		"not ASCII":                    {"DSPLIB LIB(Ä)", "1:12: expected a value or name"},
		"control character":            {"DSPLIB\x00", "1:7: unexpected control character"},
		"carriage return alone":        {"DSPLIB A\rDLTLIB A", "1:9: unexpected control character"},
		"Unicode next-line character":  {"DSPLIB A\u0085DLTLIB A", "1:9: unexpected control character"},
		"odd number of hex digits":     {"CALL A X'C'", "1:12: expected pairs of hexadecimal digits"},
		"nested too deeply":            {"A " + strings.Repeat("(", 100), "1:68: parentheses are nested too deeply"},
		"command too long":             {"DSPLIB '" + strings.Repeat("A", 33000) + "'", "1:1: command is longer than 32702 characters"},
		"not UTF-8":                    {"DSPLIB \xff", "1:1: invalid UTF-8"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got, err := Parse(test.text)
			var syntaxErr *Error
			if !errors.As(err, &syntaxErr) || err.Error() != test.want {
				t.Errorf("got %v, error %v; want error %s", got, err, test.want)
			}
		})
	}
}

func TestParseScript(t *testing.T) {
	got, err := ParseScript("/* nightly */\nCHGJRN QMA/AMQAJRN *GEN\n\nRCDMQMIMG OBJ(*ALL) +\n  OBJTYPE(*ALL)\n")
	if err != nil || len(got) != 2 || got[1].String() != "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL)" {
		t.Fatalf("ParseScript = %v, %v", got, err)
	}
	if _, err := ParseScript("DSPLIB A\nDSPLIB (A"); err == nil || err.Error() != "2:8: missing closing parenthesis" {
		t.Fatal(err)
	}
}

func TestCommandAccessors(t *testing.T) {
	command, err := Parse("DLTJRNRCV QMTEST/AMQA000007 DLTOPT(*IGNINQMSG *IGNTGTRCV)")
	if err != nil {
		t.Fatal(err)
	}
	receiver, ok := command.Params[0].Value().Qualified()
	if !ok || receiver != (Qualified{"QMTEST", "AMQA000007"}) || receiver.String() != "QMTEST/AMQA000007" {
		t.Errorf("Qualified() = %v, %v; want QMTEST/AMQA000007", receiver, ok)
	}
	options, ok := command.Get("dltopt")
	if !ok || options.Kind != List || len(options.Values) != 2 || !options.Values[1].Is("*igntgtrcv") {
		t.Errorf("Get(dltopt) = %v, %v; want a list of the two options", options, ok)
	}
	if _, ok := command.Get("JRNRCV"); ok {
		t.Error("Get(JRNRCV) matched a positional parameter")
	}
	for text, want := range map[string]Qualified{"A": {"", "A"}, `"a/b"/*ALL`: {`"a/b"`, "*ALL"}} {
		if got, ok := (Value{Text: text}).Qualified(); !ok || got != want {
			t.Errorf("Qualified of %s = %v, %v", text, got, ok)
		}
	}
	for _, text := range []string{"", "A/", "/A", "1/QMQM/JOB"} {
		if got, ok := (Value{Text: text}).Qualified(); ok {
			t.Errorf("Qualified accepted %s as %v", text, got)
		}
	}
}

// A random command parses back unchanged after it has been formatted.
func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		command := Command{Name: genName().Draw(t, "name")}
		command.Params = append(command.Params, rapid.SliceOfN(genPositional(), 0, 3).Draw(t, "positional")...)
		for _, keyword := range rapid.SliceOfNDistinct(rapid.StringMatching(`[A-Z][A-Z0-9]{0,9}`), 0, 4, rapid.ID).Draw(t, "keywords") {
			command.Params = append(command.Params, Param{keyword, genValues().Draw(t, "values")})
		}
		got, err := Parse(command.String())
		if err != nil || !cmp.Equal(command, got) {
			t.Fatalf("%q\n%v\n%s", command, err, cmp.Diff(command, got))
		}
	})
}

func genName() *rapid.Generator[string] { return rapid.StringMatching(`[A-Z$#@][A-Z0-9$#@_.]{0,9}`) }

func genScalar() *rapid.Generator[Value] {
	return rapid.OneOf(
		rapid.Map(genName(), func(text string) Value { return Value{Text: text} }),
		rapid.Map(rapid.StringMatching(`[A-Z]{1,5}/\*[A-Z]{1,5}|[A-Z]{2}\*|&[A-Z]{1,5}`), func(text string) Value { return Value{Text: text} }),
		rapid.Map(rapid.StringMatching(`[ -~]{0,20}`), func(text string) Value { return Value{Kind: Text, Text: text} }),
		rapid.Map(rapid.StringMatching(`([0-9A-F]{2}){0,4}`), func(text string) Value { return Value{Kind: Hex, Text: text} }),
	)
}

func genPositional() *rapid.Generator[Param] {
	return rapid.Map(genScalar(), func(value Value) Param { return Param{Values: []Value{value}} })
}

func genValues() *rapid.Generator[[]Value] {
	list := func(element *rapid.Generator[Value]) *rapid.Generator[[]Value] {
		return rapid.Map(rapid.SliceOfN(element, 0, 3), func(values []Value) []Value {
			if len(values) == 0 {
				return nil
			}
			return values
		})
	}
	return list(rapid.OneOf(genScalar(),
		rapid.Map(list(genScalar()), func(values []Value) Value { return Value{Kind: List, Values: values} }),
		rapid.Map(list(genScalar()), func(values []Value) Value { return Value{Kind: Keyed, Text: "CMD", Values: values} })))
}

// For any input, an error has a position, and a command that parses survives a round
// trip.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{
		"DLTJRNRCV JRNRCV(QMTEST/AMQA000007) DLTOPT(*NONE)", "LBL: QSYS/CHGJRN +\n JRN(A/B) - \n JRNRCV(*GEN)",
		"SAVOBJ OBJ(A B) LIB(\"x y\") /* c */", "SNDMSG 'it''s' ((A)(B X'40'))", "DSPOBJD L/*ALL *JRNRCV/* c */ + /* d */\n A",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := ParseScript(text); err != nil {
			var syntaxErr *Error
			if !errors.As(err, &syntaxErr) || syntaxErr.Line < 1 || syntaxErr.Column < 1 {
				t.Fatalf("error has no position: %v", err)
			}
		}
		command, err := Parse(text)
		if err != nil {
			return
		}
		again, err := Parse(command.String())
		if err != nil || !cmp.Equal(command, again) {
			t.Fatalf("%q reads back differently: %v\n%s", command, err, cmp.Diff(command, again))
		}
	})
}
