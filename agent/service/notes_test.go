package service

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
)

// The notes of two hosts, imported one after the other, are not in the order of their times.
func TestOlderNotesExcludesLaterTimes(t *testing.T) {
	l, err := ledger.Open(t.Context(), filepath.Join(t.TempDir(), LedgerDirName), ledger.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var ids []int64
	for _, day := range []int{1, 3, 2} {
		at := time.Date(2026, time.May, day, 0, 0, 0, 0, time.UTC)
		note, err := l.AddNote(t.Context(), ledger.Note{Target: "QM1", Kind: ledger.DataBackup, Segment: "S0000001.LOG", At: at})
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, note.ID)
	}
	if got, err := olderNotes(t.Context(), l, "QM1", ids[2]); err != nil || !slices.Equal(got, ids[:1]) {
		t.Errorf("got %v, %v; want %v", got, err, ids[:1])
	}
}
