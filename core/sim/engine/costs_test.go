package engine

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/wal"
)

// aligned rounds a size up to the alignment of log records.
func aligned(bytes int) int64 { return (int64(bytes) + wal.Align - 1) &^ (wal.Align - 1) }

// logBytes returns the log space that do uses.
func (f *fixture) logBytes(do func() error) int64 {
	f.t.Helper()
	before := f.engine.Status().End
	f.must(do())
	return int64(f.engine.Status().End - before)
}

// unitWithPuts returns a function that puts empty messages on queue A in a new unit of
// work and then calls end to commit it or back it out.
func (f *fixture) unitWithPuts(puts int, end func(*Unit) error) func() error {
	return func() error {
		u := f.begin()
		for range puts {
			f.putInUnit(u, "A", "")
		}
		return end(u)
	}
}

// Each operation uses the log space given in Options.Costs. The expected sizes follow
// IBM's table of log overhead (see multiplatformsCosts in fixture_test.go): 750 bytes for a put or
// commit, 300 for each part of a message that is split at 15,700 bytes, and so on. Each
// record is rounded up to the log's alignment.
func TestCosts(t *testing.T) {
	ctx := t.Context()
	f := newMultiplatformsFixture(t, 4<<20)
	f.define("A", "DEEP", "OPEN")
	queueA := Ref{Queue, "A"}
	put := func(bytes int) func() error {
		return func() error {
			_, err := f.engine.Put(ctx, "A", Message{Persistent: true, Priority: 4, Body: []byte(strings.Repeat("a", bytes))})
			return err
		}
	}
	commit := func(u *Unit) error { return u.Commit(ctx) }
	backout := func(u *Unit) error { return u.Backout(ctx) }
	checkpoint := func() error { _, err := f.engine.Checkpoint(ctx); return err }
	for _, c := range []struct {
		name string
		do   func() error
		want int64
	}{
		{"empty put", put(0), aligned(750)},
		{"put of 1000 bytes", put(1000), aligned(1750)},
		{"put of one full part", put(15_700), aligned(750 + 15_700)},
		{"put of three parts", put(40_000), aligned(750+300+15_700) + aligned(300+15_700) + aligned(300+8_600)},
		{"get", func() error { _, err := f.engine.Get(ctx, "A"); return err }, aligned(260)},
		{"two puts and a commit", f.unitWithPuts(2, commit), 2*aligned(750) + aligned(750)},
		{"two puts and a backout", f.unitWithPuts(2, backout), 2*aligned(750) + aligned(1000+2*12)},
		{"empty commit", f.unitWithPuts(0, commit), 0},
		{"define", func() error { return f.engine.Define(ctx, Ref{Queue, "B"}, map[string]string{"DESCR": "b"}) }, aligned(1500)},
		{"alter", func() error { return f.engine.Alter(ctx, Ref{Queue, "B"}, map[string]string{"DESCR": "c"}) }, aligned(1024)},
		{"delete", func() error { return f.engine.Delete(ctx, Ref{Queue, "B"}, false /* purge */) }, aligned(300)},
		{"image of an empty queue", func() error { return f.engine.RecordImages(ctx, Ref{Queue, "DEEP"}) }, aligned(800)},
		{"checkpoint", checkpoint, aligned(750)},
	} {
		if got := f.logBytes(c.do); got != c.want {
			t.Errorf("%s: %d bytes, want %d", c.name, got, c.want)
		}
	}
	for range 3 {
		f.putInUnit(f.begin(), "OPEN", "open")
	}
	// A checkpoint costs 750 bytes plus 200 for each open unit of work. It has three
	// records, each of which is rounded up.
	if got := f.logBytes(checkpoint); got < aligned(750+3*200) || got > aligned(750+3*200)+3*wal.Align {
		t.Errorf("checkpoint with three units of work used %d bytes, want about 1350", got)
	}
	const bodySize, messages = 10_000, 60
	for range messages {
		_, err := f.engine.Put(ctx, "DEEP", Message{Persistent: true, Body: make([]byte, bodySize)})
		f.must(err)
	}
	minBytes := int64(800 + messages*bodySize + 300*3) // an image of 600,000 bytes has three parts of at most 260,000
	if got := f.logBytes(func() error { return f.engine.RecordImages(ctx, Ref{Queue, "DEEP"}) }); got < minBytes || got > minBytes+messages*opOverheadBytes {
		t.Errorf("image of %d message bytes used %d bytes of log, want slightly more than %d", messages*bodySize, got, minBytes)
	}
	if report := f.restart(); len(report.BackedOut) != 3 || len(report.Damaged)+len(report.Recovered) != 0 {
		t.Errorf("restart report = %+v, want 3 units of work backed out and no damage", report)
	}
	if o, err := f.engine.Object(queueA); err != nil || o.Depth != 5 {
		t.Errorf("queue A after the restart = %+v, %v; want 5 messages", o, err)
	}
}

// Records are padded to the size given in Options.Costs. A record that is already larger
// must not lose data.
func TestRecordLargerThanItsCost(t *testing.T) {
	f := newMultiplatformsFixture(t, 1<<20)
	attrs := map[string]string{"DESCR": strings.Repeat("d", 4000)}
	f.must(f.engine.Define(t.Context(), Ref{Queue, "A"}, attrs))
	f.restart()
	if o, err := f.engine.Object(Ref{Queue, "A"}); err != nil || o.Attributes["DESCR"] != attrs["DESCR"] {
		t.Errorf("queue A after the restart = %+v, %v; want the complete DESCR attribute", o, err)
	}
}
