package chart

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/runbook"
)

func TestRecoveryWindow(t *testing.T) {
	at := func(d time.Duration) time.Time { return time.Date(2026, 5, 28, 0, 0, 0, 0, time.UTC).Add(d) }
	// B's page sets were copied last, and its log ends one millisecond before that of A.
	window := runbook.Window{To: at(9 * time.Hour), Timelines: []runbook.Timeline{
		{
			Member: "A", End: at(9*time.Hour + time.Millisecond), PageSetBackups: []runbook.Event{{At: at(0)}},
			StructureBackups: []runbook.Event{{At: at(2 * time.Hour)}, {At: at(time.Hour)}},
		},
		{Member: "B", End: at(9 * time.Hour), PageSetBackups: []runbook.Event{{At: at(3 * time.Hour)}}},
	}}
	want := []string{
		"A       ----------P---------S-------------------xxxxxxxxxxE",
		"B       ------------------------------P---------E",
		"window                                ==========R",
	}
	if diff := cmp.Diff(want, Recovery(RecoveryLanes(window), 60)[:3]); diff != "" {
		t.Error(diff)
	}

	window.Timelines[0].End = time.Time{}
	if lanes := RecoveryLanes(window); len(lanes.Lanes) > 0 {
		t.Errorf("a log without times was drawn:\n%s", strings.Join(Recovery(lanes, 60), "\n"))
	}
}
