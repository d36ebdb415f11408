package ledger

import (
	"slices"
	"testing"
)

// Version 0.5.0 could end one entry of a hold or note and leave the other active. That entry is
// listed, so both targets must obey it, and neither may tell the sidecar that it has ended.
func TestActiveEntryOutweighsEndedOne(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	ctx := t.Context()
	hold, err := l.AddHold(ctx, Hold{Target: "QM1-0", Reason: "audit"})
	must(t, err)
	note, err := l.AddNote(ctx, Note{Target: "QM1-0", Kind: DataBackup, Segment: "S0000001.LOG"})
	must(t, err)
	file := Sidecar{Holds: []Hold{hold}, Notes: []Note{note}}
	must(t, l.Adopt(ctx, "QM1-1", file))
	must(t, l.LiftHold(ctx, hold.ID, "ann"))
	must(t, l.EndNote(ctx, "QM1-0", note.ID, "ann", ""))

	for target, other := range map[string]string{"QM1-0": "QM1-1", "QM1-1": "QM1-0"} {
		must(t, l.Adopt(ctx, target, file, other))
		holds, err := l.Holds(ctx, target, other)
		must(t, err)
		notes, err := l.Notes(ctx, target, other)
		must(t, err)
		merged, err := l.Merge(ctx, target, file, other)
		must(t, err)
		if len(holds) != 1 || len(notes) != 1 || !slices.Equal(merged.Holds, holds) || !slices.Equal(merged.Notes, notes) || len(merged.Ended) > 0 {
			t.Errorf("%s lists %v and %v, but obeys %+v", target, holds, notes, merged)
		}
	}
}

// The host of the other instance may be lost, so that it never reads the file itself.
func TestEndsReachAllTargetsWithTheLog(t *testing.T) {
	ends := map[string]func(l *Ledger, h Hold) error{
		"sidecar": func(l *Ledger, h Hold) error {
			return l.Adopt(t.Context(), "QM1-1", Sidecar{Ended: []string{h.Key}}, "QM1-0")
		},
		"start": func(l *Ledger, h Hold) error {
			return errorOf(l.LiftHoldsAfterStart(t.Context(), "QM1-1", h.Since.Add(oneDay), "", "", "QM1-0"))
		},
	}
	for name, end := range ends {
		l := mustOpen(t, stateDir(t), Options{})
		hold, err := l.AddHold(t.Context(), Hold{Target: "QM1-0", Reason: "restored", UntilStart: true})
		must(t, err)
		must(t, l.Adopt(t.Context(), "QM1-1", Sidecar{Holds: []Hold{hold}}, "QM1-0"))
		must(t, l.Adopt(t.Context(), "clone", Sidecar{Holds: []Hold{hold}}))
		must(t, end(l, hold))
		for target, want := range map[string]int{"QM1-0": 0, "QM1-1": 0, "clone": 1} {
			if holds, err := l.Holds(t.Context(), target); err != nil || len(holds) != want {
				t.Errorf("%s: %s has the holds %v, %v; want %d", name, target, holds, err, want)
			}
		}
	}
}
