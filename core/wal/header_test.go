package wal_test

import (
	"errors"
	"io/fs"
	"testing"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// The test writes a log with the segments a, b and c, a file d that is allocated by
// Prepare but not yet part of any log, and a segment of another log. ReadSegmentInfo must
// return each header, and Follows must be true only for b after a and c after b.
func TestReadSegmentInfo(t *testing.T) {
	disk := crashtest.New()
	layout := func(name string) wal.Layout { return wal.Layout{Name: name, Size: 4096} }
	w, err := wal.Create(disk, layout("a"), wal.ID{1}, 0, wal.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Commit(t.Context(), []byte("record")); err != nil {
		t.Fatal(err)
	}
	secondStart := w.End()
	for _, name := range []string{"b", "c"} {
		if err := w.Rotate(t.Context(), layout(name)); err != nil {
			t.Fatal(err)
		}
	}
	if err := wal.Prepare(disk, layout("d")); err != nil {
		t.Fatal(err)
	}
	if _, err := wal.Create(disk, layout("other"), wal.ID{2}, 0, wal.Options{}); err != nil {
		t.Fatal(err)
	}
	infos := map[string]wal.SegmentInfo{}
	for _, name := range []string{"a", "b", "c", "d", "other"} {
		if infos[name], err = wal.ReadSegmentInfo(wal.FileOpener(disk), name); err != nil {
			t.Fatal(err)
		}
	}
	if b := infos["b"]; b.Name != "b" || b.ID != (wal.ID{1}) || b.Start != secondStart || b.Sequence != 1 {
		t.Errorf("segment b: got %+v, want the second segment of log 1", b)
	}
	if d := infos["d"]; d.Start != 0 {
		t.Errorf("prepared file d: got %+v, want Start 0", d)
	}
	for name, predecessor := range map[string]string{"b": "a", "c": "b"} {
		for other, otherInfo := range infos {
			if got := infos[name].Follows(otherInfo); got != (other == predecessor) {
				t.Errorf("%s.Follows(%s) = %v, want the opposite", name, other, got)
			}
		}
	}
	if infos["d"].Follows(infos["c"]) || infos["a"].Follows(infos["d"]) {
		t.Error("an unstarted segment has a predecessor or successor")
	}
	if _, err := wal.ReadSegmentInfo(wal.FileOpener(disk), "none"); !errors.Is(err, fs.ErrNotExist) || !errors.As(err, new(*wal.DamageError)) {
		t.Errorf("missing file: got %v, want a DamageError that wraps fs.ErrNotExist", err)
	}
}
