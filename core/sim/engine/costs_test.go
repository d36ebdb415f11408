package engine

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/wal"
)

// newMultiFixture returns a queue manager with the log costs, part sizes and file layout
// of Multiplatforms.
func newMultiFixture(t *testing.T, size int64) *fixture {
	t.Helper()
	return newFixtureWith(t, size, func(o *Options) {
		o.Costs, o.Part, o.ImagePart, o.Detail, o.Files = &multiCosts, 15_700, 260_000, true, multiLayout{}
	})
}

func aligned(bytes int) int64 { return (int64(bytes) + wal.Align - 1) &^ (wal.Align - 1) }

// logBytes returns the log space that do uses.
func (s *fixture) logBytes(do func() error) int64 {
	s.t.Helper()
	before := s.e.Status().End
	s.must(do())
	return int64(s.e.Status().End - before)
}

// unitWithPuts returns a function that puts empty messages in a unit of work and ends it.
func (s *fixture) unitWithPuts(puts int, end func(*Unit) error) func() error {
	return func() error {
		u := s.begin()
		for range puts {
			s.unitPut(u, "A", "")
		}
		return end(u)
	}
}

// The expected sizes follow IBM's table of log overhead, with each record aligned.
func TestCosts(t *testing.T) {
	ctx := t.Context()
	s := newMultiFixture(t, 4<<20)
	s.define("A", "DEEP", "OPEN")
	a := Ref{Queue, "A"}
	put := func(bytes int) func() error {
		return func() error {
			_, err := s.e.Put(ctx, "A", Message{Persistent: true, Priority: 4, Body: []byte(strings.Repeat("a", bytes))})
			return err
		}
	}
	commit := func(u *Unit) error { return u.Commit(ctx) }
	backout := func(u *Unit) error { return u.Backout(ctx) }
	checkpoint := func() error { _, err := s.e.Checkpoint(ctx); return err }
	for _, c := range []struct {
		name string
		do   func() error
		want int64
	}{
		{"empty put", put(0), aligned(750)},
		{"put of 1000 bytes", put(1000), aligned(1750)},
		{"put of one full part", put(15_700), aligned(750 + 15_700)},
		{"put of three parts", put(40_000), aligned(750+300+15_700) + aligned(300+15_700) + aligned(300+8_600)},
		{"get", func() error { _, err := s.e.Get(ctx, "A"); return err }, aligned(260)},
		{"two puts and a commit", s.unitWithPuts(2, commit), 2*aligned(750) + aligned(750)},
		{"two puts and a backout", s.unitWithPuts(2, backout), 2*aligned(750) + aligned(1000+2*12)},
		{"empty commit", s.unitWithPuts(0, commit), 0},
		{"define", func() error { return s.e.Define(ctx, Ref{Queue, "B"}, map[string]string{"DESCR": "b"}) }, aligned(1500)},
		{"alter", func() error { return s.e.Alter(ctx, Ref{Queue, "B"}, map[string]string{"DESCR": "c"}) }, aligned(1024)},
		{"delete", func() error { return s.e.Delete(ctx, Ref{Queue, "B"}, false) }, aligned(300)},
		{"image of an empty queue", func() error { return s.e.Image(ctx, Ref{Queue, "DEEP"}) }, aligned(800)},
		{"checkpoint", checkpoint, aligned(750)},
	} {
		if got := s.logBytes(c.do); got != c.want {
			t.Errorf("%s: %d bytes, want %d", c.name, got, c.want)
		}
	}
	for range 3 {
		s.unitPut(s.begin(), "OPEN", "open")
	}
	// Each of the records is rounded up.
	if got := s.logBytes(checkpoint); got < aligned(750+3*200) || got > aligned(750+3*200)+3*wal.Align {
		t.Errorf("checkpoint with three units of work: %d bytes", got)
	}
	const each, n = 10_000, 60
	for range n {
		_, err := s.e.Put(ctx, "DEEP", Message{Persistent: true, Body: make([]byte, each)})
		s.must(err)
	}
	least := int64(800 + n*each + 300*3) // 600,000 bytes are three parts
	if got := s.logBytes(func() error { return s.e.Image(ctx, Ref{Queue, "DEEP"}) }); got < least || got > least+n*opBytes {
		t.Errorf("image of %d bytes: %d, want slightly more than %d", n*each, got, least)
	}
	if report := s.restart(); len(report.BackedOut) != 3 || len(report.Damaged)+len(report.Rebuilt) != 0 {
		t.Errorf("%+v", report)
	}
	if o, err := s.e.Object(a); err != nil || o.Depth != 5 {
		t.Errorf("%+v, %v", o, err)
	}
}

func TestRecordLargerThanItsCost(t *testing.T) {
	s := newMultiFixture(t, 1<<20)
	attrs := map[string]string{"DESCR": strings.Repeat("d", 4000)}
	s.must(s.e.Define(t.Context(), Ref{Queue, "A"}, attrs))
	s.restart()
	if o, err := s.e.Object(Ref{Queue, "A"}); err != nil || o.Attributes["DESCR"] != attrs["DESCR"] {
		t.Errorf("%+v, %v", o, err)
	}
}
