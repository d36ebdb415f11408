package ledger

import (
	"testing"

	"github.com/mqhk/mqhk/agent/record"
)

func TestOldDryRunDoesNotKeepAbsentSegments(t *testing.T) {
	target := record.Target{
		Segments: []record.Segment{{Verdict: "keep", State: "absent"}, {Verdict: "lost", State: "absent"}, {Verdict: "keep", State: "current"}},
		Totals:   record.Totals{Segments: 1, Keep: 2, Lost: 1},
	}
	stored := storedRecord{Record: record.Record{DryRun: true, Targets: []record.Target{target}}, LedgerVersion: 12}
	rec, err := new(Ledger).convertRecord(t.Context(), stored)
	if err != nil {
		t.Fatal(err)
	}
	segments := rec.Targets[0].Segments
	if segments[0].Verdict != "absent" || segments[1].Verdict != "lost" || segments[2].Verdict != "keep" || rec.Totals.Keep != 1 {
		t.Errorf("got the segments %+v and the totals %+v", segments, rec.Totals)
	}
}
