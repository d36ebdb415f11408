package policies

import (
	"strings"
	"testing"
)

// A string with a mistaken backslash gets exactly one diagnostic, which has the hint.
func TestBackslashHint(t *testing.T) {
	const valid, warning, failure = "valid", "warning", "error"
	for literal, want := range map[string]string{
		`"C:\mq\logs"`:                       failure,
		`"C:\temp\new"`:                      failure, // valid HCL for a tab and a newline
		`"C:\\mq\temp"`:                      failure,
		`"C:/mq\temp"`:                       failure,
		`"C:\users\$mq\100%"`:                failure,
		`"C:\mq\"`:                           failure,
		`"logs\" # comment`:                  failure,
		`"\\nas\temp"`:                       failure,
		`".\temp"`:                           failure,
		`"^\d+$"`:                            failure,
		`["a", "D:\tools"]`:                  failure,
		`file("C:\temp\pw")`:                 failure,
		`"logs\new"`:                         warning,
		`"C:\\temp\\new\\"`:                  valid,
		`"\\\\nas\\temp"`:                    valid,
		`"C:/temp/new"`:                      valid,
		`"logs\\new"`:                        valid,
		`"one line\nand \"another\" \u00e9"`: valid,
		`"" # C:\mq`:                         valid,
		"<<EOT\nC:\\mq\\temp\nEOT":           valid,
	} {
		s, _ := newSource("site.hcl", []byte("store \"vault\" {\n  path = "+literal+"\n  kind = \"directory\"\n}\n"))
		_, diags := parse(s)
		got := valid
		if diags.err() != nil {
			got = failure
		} else if len(diags) > 0 {
			got = warning
		}
		if got != want || got != valid && (len(diags) != 1 || diags[0].Line != 2 || !strings.Contains(diags[0].Detail, "use forward slashes")) {
			t.Errorf("%s: %s %q, want %s", literal, got, []Diagnostic(diags), want)
		}
		// LoadPartial relies on this to leave out a store with a wrong path.
		if s.hasSyntaxError != (want == failure) {
			t.Errorf("%s: hasSyntaxError is %v", literal, s.hasSyntaxError)
		}
	}
}
