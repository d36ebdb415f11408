package policies

import (
	"fmt"
	"strings"
	"testing"
)

func TestDiagnosticsWrite(t *testing.T) {
	t.Setenv("MQHK_TEST_PASSWORD", testSecret)
	text := "policy \"a\" {\n\ttask \"journal\" \"caf\u00e9\" {\n\t\ttargets = [\"ibmi/*\"]\n\t\tstrategy = \"conservative\"\n\t\tmin_age = 30\n\t\tstore = \"\u001b[31m\n\t}\n}\n"
	s, _ := newSource("a.hcl", []byte(text))
	var ds Diagnostics
	r := &reader{checks: testChecks(), ds: &ds, config: &Configuration{}}
	r.readFile(s)
	ds.warn(Position{File: "b.hcl"}, "a warning", "about the whole file")
	for name, colour := range map[string]bool{"plain.txt": false, "colour.txt": true} {
		var b strings.Builder
		if err := ds.Write(&b, colour); err != nil {
			t.Fatal(err)
		}
		checkGolden(t, "diagnostics-"+name, b.String())
	}
	if got, want := ds.sorted().Error(), fmt.Sprintf("(and %d more)", len(ds)-2); !strings.Contains(got, want) {
		t.Errorf("as an error: %s, want %s", got, want)
	}
}
