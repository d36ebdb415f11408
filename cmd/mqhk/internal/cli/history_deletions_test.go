package cli

import (
	"encoding/csv"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/ledger"
)

// Spreadsheets split at commas or at semicolons, depending on the locale.
func TestCSVHasNoFormula(t *testing.T) {
	for _, before := range []string{"", " ", "\t", "\r", "\n", `"`, "a;", `a";"`, "a; ", "a\n", ";;"} {
		for _, sign := range "=+-@\uFF1D" {
			text := before + string(sign) + "cmd|calc"
			var out strings.Builder
			cause := &ledger.DeletionCause{User: text, Host: text, Policy: text, Task: text, Reason: text}
			d := ledger.Deletion{Target: text, Object: text, Store: text, DeletionCause: cause, CopyName: text}
			if err := writeDeletionsCSV(&out, []*ledger.Deletion{&d}); err != nil {
				t.Fatal(err)
			}
			if rows, err := csv.NewReader(strings.NewReader(out.String())).ReadAll(); err != nil || len(rows) != 2 {
				t.Fatalf("%q: %d rows, %v", text, len(rows), err)
			}
			for cell := range strings.FieldsFuncSeq(out.String(), func(r rune) bool { return strings.ContainsRune(",;\t\r\n", r) }) {
				if strings.HasPrefix(strings.TrimLeft(cell, `" `), string(sign)) {
					t.Fatalf("%q gives the cell %q", text, cell)
				}
			}
		}
	}
}
