package extents

import (
	"errors"
	"testing"
)

// With Archive management, an extent is released only when it is archived and
// superfluous, and oldest first.
func TestReleaseWaitsForArchive(t *testing.T) {
	r := newFixture(t, linear(Archive, 2, 6))
	r.fill(t, 5) // S0..S5
	_, err := r.checkpoint(1, 1)
	must(t, err)
	r.wantListed(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005")
	s := r.log.Status(r.w.End())
	if s.Archived != "S0000000.LOG" || s.ArchiveSize != 1 || s.Restart != "S0000004.LOG" {
		t.Errorf("ARCHLOG %s, ARCHSZ %d, RECLOG %s", s.Archived, s.ArchiveSize, s.Restart)
	}
	archived := func(name string) {
		t.Helper()
		if err := r.log.Archived(name); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	archived("S0000001.LOG") // in any order
	archived("S0000001.LOG") // repeated
	archived("s0000004.log") // still needed
	r.wantListed(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005")
	must(t, r.reopen()) // archived flags persist
	archived("S0000001.LOG")
	archived("S0000000.LOG") // nothing is released before the first checkpoint
	r.wantListed(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005")
	_, err = r.checkpoint(1, 1)
	must(t, err)
	r.wantFiles(t, "R0000000", "S0000002", "S0000003", "S0000004", "S0000005")
	archived("S0000002.LOG") // released immediately
	archived("S0000003.LOG")
	r.wantListed(t, "S0000004", "S0000005")
	_, err = r.checkpoint(0, 0)
	must(t, err)
	r.wantListed(t, "S0000005") // S0000004 was marked while still needed
	if s := r.log.Status(r.w.End()); s.Archived != "" || s.ArchiveSize != 0 {
		t.Errorf("ARCHLOG %q, ARCHSZ %d", s.Archived, s.ArchiveSize)
	}
}

func TestArchivedUpTo(t *testing.T) {
	r := newFixture(t, linear(Archive, 2, 6))
	r.fill(t, 5)
	_, err := r.checkpoint(0, 0)
	must(t, err)
	must(t, r.log.ArchivedUpTo("S0000002.LOG")) // up to and including
	r.wantListed(t, "S0000003", "S0000004", "S0000005")
	if s := r.log.Status(r.w.End()); s.Archived != "S0000003.LOG" {
		t.Errorf("ARCHLOG %s", s.Archived)
	}
	must(t, r.log.ArchivedUpTo("S0000004.LOG"))
	r.wantListed(t, "S0000005")
}

func TestMarkArchivedErrors(t *testing.T) {
	for _, c := range []struct {
		set  Settings
		name string
		want error
	}{
		{circular(3, 2), "S0000000.LOG", ErrLogType},
		{linear(Manual, 3, 2), "S0000000.LOG", ErrLogType},
		{linear(Automatic, 3, 2), "S0000000.LOG", ErrLogType},
		{linear(Archive, 3, 2), "S0000002.LOG", ErrCurrent},
		{linear(Archive, 3, 2), "R0000001.LOG", ErrReuse},
		{linear(Archive, 3, 2), "S0000003.LOG", ErrNotFound},
		{linear(Archive, 3, 2), "S9999999.LOG", ErrNotFound},
		{linear(Archive, 3, 2), "S000000.LOG", ErrName},
		{linear(Archive, 3, 2), "", ErrName},
	} {
		r := newFixture(t, c.set)
		r.fill(t, 2)
		if err := r.log.Archived(c.name); !errors.Is(err, c.want) {
			t.Errorf("%s %s: archived %q: %v, want %v", c.set.Kind, c.set.Management, c.name, err, c.want)
		}
		if err := r.log.ArchivedUpTo(c.name); !errors.Is(err, c.want) {
			t.Errorf("%s %s: archived up to %q: %v, want %v", c.set.Kind, c.set.Management, c.name, err, c.want)
		}
	}
}

// An extent that is listed but not started counts as current.
func TestNextExtentCannotBeArchived(t *testing.T) {
	r := newFixture(t, linear(Archive, 3, 2))
	r.fill(t, 1)
	_, err := r.log.Next(t.Context())
	must(t, err)
	for _, name := range []string{"S0000001.LOG", "S0000002.LOG"} {
		if err := r.log.Archived(name); !errors.Is(err, ErrCurrent) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// After a crash between unlisting an archived extent and removing its file, the extent is
// listed again and still counts as archived.
func TestCrashDuringRelease(t *testing.T) {
	r := newFixture(t, linear(Archive, 2, 6))
	r.fill(t, 3)
	must(t, r.log.ArchivedUpTo("S0000001.LOG"))
	r.restart, r.media = r.lsnFromEnd(0), r.lsnFromEnd(0)
	l := r.log
	l.state.restart, l.state.media, l.hasCheckpoint = r.restart, r.media, true
	l.state.list, l.state.released = l.state.list[2:], l.state.list[:2]
	must(t, l.save()) // the power fails here
	must(t, r.reopen())
	r.wantListed(t, "S0000000", "S0000001", "S0000002", "S0000003")
	_, err := r.checkpoint(0, 0)
	must(t, err)
	r.wantListed(t, "S0000002", "S0000003")
}
