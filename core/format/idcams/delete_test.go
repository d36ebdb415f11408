package idcams_test

import (
	"errors"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/idcams"
)

// The DELETE statement has the NONVSAM option unless the data set is migrated (moved to
// cheaper storage); see [idcams.Delete].
func TestDelete(t *testing.T) {
	for migrated, want := range map[bool]string{false: "DELETE 'QMA1.ARC1.A0000006' NONVSAM NOPURGE", true: "DELETE 'QMA1.ARC1.A0000006' NOPURGE"} {
		if got, err := idcams.Delete("QMA1.ARC1.A0000006", migrated); err != nil || got != want {
			t.Errorf("Delete with migrated=%t = %q, %v; want %q", migrated, got, err, want)
		}
	}
}

func TestDeleteRejectsInvalidNames(t *testing.T) {
	for label, name := range map[string]string{
		"empty":                         "",
		"wildcard qualifier":            "A.*",
		"wildcard in a qualifier":       "A.A%",
		"an apostrophe":                 "A.A' PURGE",
		"two names":                     "A.A B.B",
		"a second line":                 "A.A\nDELETE B",
		"a library member":              "A.A(B)",
		"lower case":                    "a.a1",
		"45 characters":                 strings.Repeat("AAAAAAAA.", 4) + "AAAAAAA.A",
		"an empty qualifier":            "A..B",
		"qualifier starts with a digit": "A.1B",
	} {
		if got, err := idcams.Delete(name, false /* migrated */); got != "" || !errors.As(err, new(*idcams.NameError)) {
			t.Errorf("%s: got %q, %v; want a NameError", label, got, err)
		}
	}
}

// Every statement fits on one input line (71 characters), deletes one non-VSAM data set
// and respects its retention period (NOPURGE). A data set name has at most 44 characters.
func TestDeleteStatementIsSafe(t *testing.T) {
	qualifier := rapid.StringMatching(`[A-Z@#$][A-Z0-9@#$-]{0,7}`)
	rapid.Check(t, func(t *rapid.T) {
		name := strings.Join(rapid.SliceOfN(qualifier, 1, 5).Draw(t, "name"), ".")
		got, err := idcams.Delete(name, false /* migrated */)
		if len(name) > 44 {
			if err == nil {
				t.Fatal("accepted a name that is too long")
			}
			return
		}
		if err != nil || len(got) > 71 || got != "DELETE '"+name+"' NONVSAM NOPURGE" {
			t.Fatalf("got %q, %v", got, err)
		}
	})
}

// Quote never accepts a name with a character that has a special meaning in a statement.
func FuzzQuote(f *testing.F) {
	for _, name := range []string{"", "A.B", "A'B", "QMA1.ARC1.A0000006", "A.*"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		quoted, err := idcams.Quote(name)
		if err == nil && (quoted != "'"+name+"'" || strings.ContainsAny(name, "'*%() \n\r\t;/&")) {
			t.Fatalf("%q was quoted as %s", name, quoted)
		}
	})
}
