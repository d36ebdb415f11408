package qmgr

import (
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// newDamagedFixture returns a fixture with a damaged queue A whose image is in receiver
// first. Save file early holds receiver second as it was while attached; late holds both
// after they were detached.
func newDamagedFixture(t *testing.T) (s *fixture, late, early os400.ID, first, second string) {
	t.Helper()
	s = defaultFixture(t)
	s.put("A", sizedMessage(100))
	_, err := s.m.RecordImages(t.Context(), Selection{Name: "A", Type: "*Q"})
	s.must(err)
	first = s.m.Status().CurrLog
	s.fill("B", 1)
	second = s.m.Status().CurrLog
	late, early = os400.ID{Library: "QGPL", Name: "LATE"}, os400.ID{Library: "QGPL", Name: "EARLY"}
	save := func(file os400.ID) {
		s.must(s.sys.CreateSaveFile(file))
		_, err = s.sys.SaveReceivers(s.m.Library(), []string{"*ALL"}, file, os400.SaveOptions{})
		s.must(err)
	}
	save(early)
	s.fill("B", 2)
	save(late)
	s.must(s.m.Damage(t.Context(), "A"))
	return s, late, early, first, second
}

// AMQ7432 names the first unreadable receiver and the reason.
func TestChainBreak(t *testing.T) {
	type savedFixture struct {
		*fixture
		late, early os400.ID
	}
	restore := func(b savedFixture, file os400.ID, receiver string) {
		_, err := b.sys.RestoreReceivers([]string{receiver}, b.m.Library(), file, b.m.Library())
		b.must(err)
	}
	for _, c := range []struct {
		name       string
		corrupt    func(b savedFixture, first, second string)
		wantSecond bool // the error names the second receiver instead of the first
		detail     string
	}{
		{"both deleted", func(b savedFixture, first, second string) {
			b.must(b.sys.Remove(b.id(second)))
			b.must(b.sys.Remove(b.id(first)))
		}, false, "is not on the system"},
		{"second deleted", func(b savedFixture, _, second string) {
			b.must(b.sys.Remove(b.id(second)))
		}, true, "is not on the system"},
		{"first restored, second deleted", func(b savedFixture, first, second string) {
			b.must(b.sys.Remove(b.id(second)))
			b.must(b.sys.Remove(b.id(first)))
			restore(b, b.late, first)
		}, true, "is not on the system"},
		{"second partial", func(b savedFixture, first, second string) {
			b.must(b.sys.Remove(b.id(second)))
			b.must(b.sys.Remove(b.id(first)))
			restore(b, b.early, second)
			restore(b, b.late, first)
		}, true, "is PARTIAL"},
		{"restored oldest first", func(b savedFixture, first, second string) {
			b.must(b.sys.Remove(b.id(second)))
			b.must(b.sys.Remove(b.id(first)))
			restore(b, b.late, first)
			restore(b, b.late, second)
		}, false, "is not associated with its journal"},
		{"second damaged", func(b savedFixture, _, second string) {
			b.must(b.sys.MarkDamaged(b.id(second)))
		}, true, "is marked as damaged (CPF8136)"},
		{"file of second deleted", func(b savedFixture, _, second string) {
			b.must(b.disk.Remove(b.sys.FileOf(b.id(second))))
		}, true, "has no data on the disk"},
		{"bit flip in second", func(b savedFixture, _, second string) {
			name := b.sys.FileOf(b.id(second))
			content, err := b.disk.Contents(name)
			b.must(err)
			content[8192+3000] ^= 4
			b.disk.Put(name, content)
		}, true, "is damaged at byte 8192 of its file"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, late, early, first, second := newDamagedFixture(t)
			c.corrupt(savedFixture{s, late, early}, first, second)
			reported, other := first, second
			if c.wantSecond {
				reported, other = second, first
			}
			_, err := s.m.Recreate(t.Context(), Selection{Name: "A", Type: "*Q"})
			s.wantUnavailable(err, reported, zeroTime)
			var escape *os400.Error
			errors.As(err, &escape)
			if escape.Object.Name != reported || !strings.Contains(escape.Text, "receiver "+reported+" in library QMTEST "+c.detail) ||
				strings.Contains(escape.Text, other) {
				t.Errorf("%q", escape.Text)
			}
		})
	}
}

// An empty receiver has the same start position as the next one and must not be reported.
func TestChainBreakAfterEmptyReceiver(t *testing.T) {
	s := defaultFixture(t)
	s.put("A", sizedMessage(100))
	_, err := s.m.RecordImages(t.Context(), Selection{Name: "A", Type: "*Q"})
	s.must(err)
	for range 3 {
		s.must(s.sys.ChangeJournal(t.Context(), s.m.Journal(), os400.Change{Receiver: "*GEN"}))
	}
	next := s.m.Status().CurrLog
	s.fill("B", 1)
	s.must(s.m.Damage(t.Context(), "A"))
	if all := s.sys.Receivers(s.m.Journal()); all[len(all)-3].Entries() != 0 || all[len(all)-2].Name != next {
		t.Fatalf("%+v", all)
	}
	s.must(s.sys.MarkDamaged(s.id(next)))
	_, err = s.m.Recreate(t.Context(), Selection{Name: "A", Type: "*Q"})
	s.wantUnavailable(err, next, zeroTime)
	if !strings.Contains(err.Error(), "marked as damaged") {
		t.Error(err)
	}
	s.must(s.sys.Remove(s.id(next)))
	_, err = s.m.Recreate(t.Context(), Selection{Name: "A", Type: "*Q"})
	s.wantUnavailable(err, next, zeroTime)
	if !strings.Contains(err.Error(), "not on the system") {
		t.Error(err)
	}
}

// Associating receivers that were restored oldest first repairs the chain.
func TestChainBreakRepaired(t *testing.T) {
	s, late, _, first, second := newDamagedFixture(t)
	for _, receiver := range []string{second, first} {
		s.must(s.sys.Remove(s.id(receiver)))
	}
	for _, receiver := range []string{first, second} {
		_, err := s.sys.RestoreReceivers([]string{receiver}, s.m.Library(), late, s.m.Library())
		s.must(err)
	}
	if n, err := s.sys.Associate(s.m.Journal()); n != 1 || err != nil {
		t.Fatalf("%d associated, %v", n, err)
	}
	if n, err := s.m.Recreate(t.Context(), Selection{Name: "A", Type: "*Q"}); n != 1 || err != nil {
		t.Errorf("re-created %d, %v", n, err)
	}
}
