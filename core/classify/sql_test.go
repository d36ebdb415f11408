package classify

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// An SQL query names an IBM i service or a table, followed by conditions of the form
// COLUMN='value'. In the cases, X stands for the service.
func TestParseService(t *testing.T) {
	tests := map[string]struct {
		text    string
		service string
		want    []Condition
	}{
		"no conditions":    {" QSYS2.JOURNAL_INFO ", "QSYS2.JOURNAL_INFO", nil},
		"lower case":       {"qsys2.journal_info", "QSYS2.JOURNAL_INFO", nil},
		"no schema":        {"ASP_INFO", "ASP_INFO", nil},
		"one condition":    {"X A='b'", "X", []Condition{{"A", "b"}}},
		"extra blanks":     {"X  A = 'b c'   D='e'", "X", []Condition{{"A", "b c"}, {"D", "e"}}},
		"joined by AND":    {"X a='b' and d='AND E=''f'''", "X", []Condition{{"A", "b"}, {"D", "AND E='f'"}}},
		"empty value":      {"X A=''", "X", []Condition{{"A", ""}}},
		"column named AND": {"X AND='b'", "X", []Condition{{"AND", "b"}}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			service, conditions, err := ParseService(test.text)
			if err != nil || service != test.service {
				t.Fatalf("ParseService = %q, %v; want %q", service, err, test.service)
			}
			if diff := cmp.Diff(test.want, conditions); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestParseServiceErrors(t *testing.T) {
	tests := map[string]string{
		"":                       "no service or table name",
		"1X":                     "no service or table name",
		"\"X\"":                  "no service or table name",
		"A.":                     "a schema without a service",
		"A.B.C":                  "where a blank was expected",
		"select 1":               "begins a statement",
		"WITH":                   "begins a statement",
		"X WHERE A='b'":          "missing = after column WHERE",
		"X A=b":                  "not in quotes",
		"X A='b":                 "not closed",
		"X A='b'C='d'":           "where a blank was expected",
		"X AND A='b'":            "missing = after column AND",
		"X A='b' OR C='d'":       "missing = after column OR",
		"X A='b' --":             "where a column was expected",
		"X A='b'; DROP":          "where a blank was expected",
		"X(1)":                   "where a blank was expected",
		"X A='b' AND":            "missing = after column AND",
		"X A='b\nc'":             "line end",
		"X\tA='b'":               "control character",
		"X A='b' UNION SELECT 1": "missing = after column UNION",
	}
	for text, want := range tests {
		if service, _, err := ParseService(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseService(%q) = %q, %v; want an error containing %q", text, service, err, want)
		}
	}
}

// Random conditions are unchanged by being formatted and parsed.
func TestParseServiceRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		condition := rapid.Custom(func(t *rapid.T) Condition {
			return Condition{rapid.StringMatching(`[A-Z][A-Z0-9_]{0,9}`).Draw(t, "column"), rapid.StringMatching(`[ -~äß]{0,12}`).Draw(t, "value")}
		})
		want := rapid.SliceOfN(condition, 1, 4).Draw(t, "conditions")
		text := "QSYS2.X"
		for i, c := range want {
			if i > 0 && (c.Column == "AND" || rapid.Bool().Draw(t, "and")) {
				text += " AND"
			}
			text += fmt.Sprintf(" %s='%s'", c.Column, strings.ReplaceAll(c.Value, "'", "''"))
		}
		_, got, err := ParseService(text)
		if err != nil || !cmp.Equal(want, got) {
			t.Fatalf("%q: %v\n%s", text, err, cmp.Diff(want, got))
		}
	})
}
