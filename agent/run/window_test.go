package run

import (
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
)

// The date of a window allows for damage that was known, but not for what the run finds later.
func TestWindowAfterDamagedCopy(t *testing.T) {
	known := finding.New(finding.CopyDamaged, "S0000001.LOG")
	for f, wantDate := range map[finding.Finding]bool{known: true, known.Blocking(): false} {
		rec := record.Target{Findings: []finding.Finding{f}}
		rec.Recovery.Window = &record.Window{Seconds: 3600, UsableSince: "2026-03-02T08:00:00Z"}
		if w := confirmedWindow(rec); (w.UsableSince != "") != wantDate {
			t.Errorf("with %+v, got %+v", f, w)
		}
	}
}
