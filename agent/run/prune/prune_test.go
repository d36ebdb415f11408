package prune

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/store"
)

type prunerWithGrace struct {
	store.Pruner
	grace time.Duration
}

func (p prunerWithGrace) GracePeriod() time.Duration { return p.grace }

func TestDecideCopy(t *testing.T) {
	now := time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)
	marks := [...]struct {
		name   string
		grace  time.Duration
		marked time.Time
	}{
		{"no mark", time.Hour, time.Time{}},
		{"recent mark", time.Hour, now.Add(-time.Hour + time.Second)},
		{"old mark", time.Hour, now.Add(-time.Hour)},
		{"no grace period", 0, time.Time{}},
	}
	type steps [len(marks)]Step
	obsolete := snapshot.Need{Obsolete: true}
	required := snapshot.Need{Required: true}
	genuine := store.Entry{IsTrusted: true}
	damaged := store.Entry{IsTrusted: true, Problem: store.ErrDamaged}
	altered := store.Entry{Problem: store.ErrAltered}
	for _, test := range []struct {
		name  string
		entry store.Entry
		need  snapshot.Need
		want  steps
	}{
		{"obsolete", genuine, obsolete, steps{Mark, Wait, Delete, Delete}},
		{"required", genuine, required, steps{Keep, Unmark, Unmark, Keep}},
		{"of another log", genuine, snapshot.Need{}, steps{Keep, Keep, Keep, Keep}},
		{"damaged and obsolete", damaged, obsolete, steps{Keep, Keep, Keep, Keep}},
		{"damaged and required", damaged, required, steps{Keep, Unmark, Unmark, Keep}},
		{"altered and obsolete", altered, obsolete, steps{Keep, Keep, Keep, Keep}},
		{"altered and required", altered, required, steps{Keep, Keep, Keep, Keep}},
		{"unauthenticated", store.Entry{IsTrusted: true, Unauthenticated: true}, obsolete, steps{Keep, Keep, Keep, Keep}},
	} {
		for i, mark := range marks {
			entry := test.entry
			if !mark.marked.IsZero() {
				entry.Manifest.Marked = mark.marked
				entry.DeleteAfter = mark.marked.Add(mark.grace)
			}
			wantAfter := entry.DeleteAfter
			if test.want[i] == Mark {
				wantAfter = now.Add(mark.grace)
			}
			d := decideCopy(prunerWithGrace{grace: mark.grace}, entry, test.need, now)
			if d.Step != test.want[i] || !d.DeleteAfter.Equal(wantAfter) {
				t.Errorf("%s, %s: got %s, %v; want %s, %v", test.name, mark.name, d.Step, d.DeleteAfter, test.want[i], wantAfter)
			}
		}
	}
}
