package multi

import (
	"testing"
)

// explainExitCode finds a known exit code of rcdmqimg anywhere in the output, and returns
// "" for an unknown code or none.
func TestExplainExitCode(t *testing.T) {
	for output, want := range map[string]string{
		"rcdmqimg: exit code 68":                  "media recovery is not supported: the log is not linear",
		"AMQ7084E: damaged\nexit code 132\n":      "an object is damaged",
		"exit code 119 (QM1)":                     "the user is not authorised",
		"exit code 7":                             "",
		"exit code 1280":                          "",
		"exit code 99999999999999999999999999999": "",
		"exit codes":                              "",
		"":                                        "",
	} {
		if got := explainExitCode(output); got != want {
			t.Errorf("%q: %q, want %q", output, got, want)
		}
	}
}
