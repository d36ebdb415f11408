package record

import (
	"testing"

	"github.com/mqhk/mqhk/core/finding"
)

// An alarm can end despite an old gap in the console log, but not while the log is unreadable.
func TestConsoleGapHidesNothing(t *testing.T) {
	for object, want := range map[string]bool{finding.ConsoleGap: false, "console messages": true} {
		task := Target{Findings: []finding.Finding{finding.New(finding.NotChecked, "missing").About(object)}}
		if got := task.Gaps().Hide(finding.New(finding.LogError, "offload failed"), nil); got != want {
			t.Errorf("%s hides an error: %t, want %t", object, got, want)
		}
	}
}
