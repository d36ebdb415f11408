package policies

import (
	"os"
	"path/filepath"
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
		`"C:\\x.exe \"arg\""`:                valid,
		`"C:\temp \"arg\""`:                  failure,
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
	}
}

// A restore needs the other blocks of the file, but must not use a store with a wrong path.
func TestLoadPartialDropsOnlyBlockWithBackslash(t *testing.T) {
	file := filepath.Join(t.TempDir(), "site.hcl")
	text := `policy "nightly" {
  extends     = "conservative"
  description = "C:\temp"
}
store "wrong" {
  kind = "directory"
  path = "C:\temp"
}
store "vault" {
  kind = "directory"
  path = "vault"
}
queue_manager "QM1" {
  platform = "multiplatforms"
  connection "local" {}
}
`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	config := LoadPartial(Checks{}, file)
	if len(config.Targets) != 1 || len(config.Stores) != 1 || config.Stores[0].Name != "vault" {
		t.Errorf("got targets %v and stores %v, want QM1 and vault", config.Targets, config.Stores)
	}
}
