package ledger

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Whatever the file contains, it is read in bounded memory, permits no deletion by what it
// adds, and takes no entry from the ledger without that being reported.
func FuzzSidecar(f *testing.F) {
	l := mustOpen(f, stateDir(f), Options{})
	hold, err := l.AddHold(f.Context(), Hold{Target: "QM1", Reason: "audit"})
	must(f, err)
	at := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	note, err := l.AddNote(f.Context(), Note{Target: "QM1", At: at, Kind: Replayed, Segment: "S0000001.LOG", Text: "site b"})
	must(f, err)

	f.Add(`{"ended":["HOLD","NOTE"],"endings":{"HOLD":{"by":"ann@mq2","at":"2026-05-28T02:00:00Z"}}}`)
	f.Add(`{"holds":[{"key":"HOLD","reason":"expired","until":"2001-01-01T00:00:00Z"}]}`)
	f.Add(`{"notes":[{"key":"A","at":"2027-01-01T00:00:00Z","kind":"replayed","segment":"S0000009.LOG","text":"site  b"}]}`)
	f.Add(`{"notes":[{"key":"A","kind":"saved","segment":"S0000009.LOG"}]}`)
	f.Add(`{"lineage":"qmid=QM1","points":{"unneeded":"S0000009.LOG"}}`)
	f.Add(`{"holds":[` + strings.Repeat("{},", 30_000) + `{}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		content := []byte(strings.NewReplacer("HOLD", hold.Key, "NOTE", note.Key).Replace(text))
		var s Sidecar
		var err error
		testrun.LimitAllocation(t, 8<<20+100*len(content), func() { s, err = ParseSidecar(content) })
		if err != nil {
			return
		}
		merged, err := l.Merge(t.Context(), "QM1", s)
		must(t, err)
		ended, err := l.UnreportedEndings(t.Context(), "QM1", s)
		must(t, err)
		isReported := func(id int64) bool { return slices.ContainsFunc(ended, func(e EndedEntry) bool { return e.ID == id }) }
		if slices.Contains(merged.Holds, hold) == isReported(hold.ID) {
			t.Errorf("holds %v, reported %v", merged.Holds, ended)
		}
		isReplaced := slices.ContainsFunc(merged.Notes, func(n Note) bool {
			return n.Kind == Replayed && n.At.After(at) && slices.Equal(strings.Fields(n.Text), strings.Fields(note.Text))
		})
		if (isReplaced || !slices.Contains(merged.Notes, note)) && !isReported(note.ID) {
			t.Errorf("notes %v, reported %v", merged.Notes, ended)
		}
		if slices.ContainsFunc(merged.Notes, func(n Note) bool { return n.Kind == Saved }) || merged.Points["unneeded"] != "" {
			t.Errorf("%+v permits a deletion", merged)
		}
	})
}

func TestPartnersReplaysAreReportedOnce(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	note, err := l.AddNote(t.Context(), Note{Target: "QM1", Kind: Replayed, Segment: "S0000001.LOG"})
	must(t, err)
	for i, want := range []int{1, 0, 0} {
		note.Key = strconv.Itoa(i)
		note.At = note.At.Add(time.Hour)
		must(t, l.Adopt(t.Context(), "QM1", Sidecar{Notes: []Note{note}}))
		ended, err := l.UnreportedEndings(t.Context(), "QM1", Sidecar{})
		must(t, err)
		if len(ended) != want {
			t.Errorf("replay %d: reported %v", i, ended)
		}
		must(t, l.MarkReported(t.Context(), ended))
	}
}

func TestSidecarCannotFillLedger(t *testing.T) {
	clock := newClock()
	l := mustOpen(t, stateDir(t), Options{Clock: clock.Now})
	var s Sidecar
	for i := range maxAdoptedPerDay + 5 {
		s.Holds = append(s.Holds, Hold{Key: strconv.Itoa(i), Reason: "flood"})
	}
	must(t, l.Adopt(t.Context(), "QM1", s))
	must(t, l.Adopt(t.Context(), "QM1", s))
	adopted, err := l.Holds(t.Context(), "QM1")
	must(t, err)
	merged, err := l.Merge(t.Context(), "QM1", s)
	must(t, err)
	if len(adopted) != maxAdoptedPerDay || len(merged.Holds) != len(s.Holds) {
		t.Errorf("%d holds were adopted, and %d are honoured", len(adopted), len(merged.Holds))
	}
	// The limit is for one target and one day.
	for _, target := range []string{"QM2", "QM1"} {
		must(t, l.Adopt(t.Context(), target, Sidecar{Holds: []Hold{{Key: "real"}}}))
		if holds, err := l.Holds(t.Context(), target); len(holds)%maxAdoptedPerDay != 1 {
			t.Errorf("%s has %d holds, %v", target, len(holds), err)
		}
		clock.Advance(oneDay)
	}
}
