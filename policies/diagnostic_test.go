package policies

import (
	"fmt"
	"strings"
	"testing"
)

// Diagnostics are printed as in the golden files, with and without colour. The policy has
// several errors, and contains tabs, a non-ASCII letter and a terminal escape sequence.
func TestDiagnosticsWrite(t *testing.T) {
	t.Setenv("MQHK_TEST_PASSWORD", testSecret)
	text := "policy \"a\" {\n\ttask \"journal\" \"caf\u00e9\" {\n\t\ttargets = [\"ibmi/*\"]\n\t\tstrategy = \"conservative\"\n\t\trecovery_window = 30\n\t\tstore = \"\u001b[31m\n\t}\n}\n"
	s, _ := newSource("a.hcl", []byte(text))
	var diags Diagnostics
	r := &reader{checks: testChecks(), diags: &diags, config: &Configuration{}}
	r.readFile(s)
	diags.warn(Position{File: "b.hcl"}, "a warning", "about the whole file")
	for name, colour := range map[string]bool{"plain.txt": false, "colour.txt": true} {
		var b strings.Builder
		if err := diags.Write(&b, colour); err != nil {
			t.Fatal(err)
		}
		checkGolden(t, "diagnostics-"+name, b.String())
	}
	// Error shows the first error and counts the rest, excluding the warning.
	const firstErrorAndWarning = 2
	if got, want := diags.sorted().Error(), fmt.Sprintf("(and %d more)", len(diags)-firstErrorAndWarning); !strings.Contains(got, want) {
		t.Errorf("as an error: %s, want %s", got, want)
	}
}
