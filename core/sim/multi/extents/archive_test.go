package extents

import (
	"errors"
	"testing"
)

// With Archive management, an extent is released only when it is archived and
// superfluous, and oldest first.
func TestReleaseWaitsForArchive(t *testing.T) {
	fx := newFixture(t, linearSettings(Archive, 2, 6))
	fx.fillExtents(t, 5) // S0000000 to S0000005
	_, err := fx.checkpoint(1, 1)
	must(t, err)
	fx.wantListed(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005")
	s := fx.log.Status(fx.writer.End())
	if s.Archived != "S0000000.LOG" || s.ArchiveSize != 1 || s.Restart != "S0000004.LOG" {
		t.Errorf("ARCHLOG %s, ARCHSZ %d, RECLOG %s", s.Archived, s.ArchiveSize, s.Restart)
	}
	markArchived := func(name string) {
		t.Helper()
		if err := fx.log.MarkArchived(name); err != nil {
			t.Errorf("%s: unexpected error: %v", name, err)
		}
	}
	markArchived("S0000001.LOG") // in any order
	markArchived("S0000001.LOG") // repeated
	markArchived("s0000004.log") // still needed
	fx.wantListed(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005")
	must(t, fx.reopen()) // archived flags persist
	markArchived("S0000001.LOG")
	markArchived("S0000000.LOG") // nothing is released before the first checkpoint
	fx.wantListed(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005")
	_, err = fx.checkpoint(1, 1)
	must(t, err)
	fx.wantFiles(t, "R0000000", "S0000002", "S0000003", "S0000004", "S0000005")
	markArchived("S0000002.LOG") // released immediately
	markArchived("S0000003.LOG")
	fx.wantListed(t, "S0000004", "S0000005")
	_, err = fx.checkpoint(0, 0)
	must(t, err)
	fx.wantListed(t, "S0000005") // S0000004 was marked while still needed
	if s := fx.log.Status(fx.writer.End()); s.Archived != "" || s.ArchiveSize != 0 {
		t.Errorf("ARCHLOG %q, ARCHSZ %d", s.Archived, s.ArchiveSize)
	}
}

func TestArchivedUpTo(t *testing.T) {
	fx := newFixture(t, linearSettings(Archive, 2, 6))
	fx.fillExtents(t, 5)
	_, err := fx.checkpoint(0, 0)
	must(t, err)
	must(t, fx.log.MarkArchivedUpTo("S0000002.LOG")) // up to and including
	fx.wantListed(t, "S0000003", "S0000004", "S0000005")
	if s := fx.log.Status(fx.writer.End()); s.Archived != "S0000003.LOG" {
		t.Errorf("ARCHLOG %s", s.Archived)
	}
	must(t, fx.log.MarkArchivedUpTo("S0000004.LOG"))
	fx.wantListed(t, "S0000005")
}

func TestMarkArchivedErrors(t *testing.T) {
	for _, tc := range []struct {
		settings Settings
		name     string
		want     error
	}{
		{circularSettings(3, 2), "S0000000.LOG", ErrLogType},
		{linearSettings(Manual, 3, 2), "S0000000.LOG", ErrLogType},
		{linearSettings(Automatic, 3, 2), "S0000000.LOG", ErrLogType},
		{linearSettings(Archive, 3, 2), "S0000002.LOG", ErrCurrent},
		{linearSettings(Archive, 3, 2), "R0000001.LOG", ErrReuse},
		{linearSettings(Archive, 3, 2), "S0000003.LOG", ErrNotFound},
		{linearSettings(Archive, 3, 2), "S9999999.LOG", ErrNotFound},
		{linearSettings(Archive, 3, 2), "S000000.LOG", ErrName},
		{linearSettings(Archive, 3, 2), "", ErrName},
	} {
		fx := newFixture(t, tc.settings)
		fx.fillExtents(t, 2)
		if err := fx.log.MarkArchived(tc.name); !errors.Is(err, tc.want) {
			t.Errorf("%s %s: archived %q: %v, want %v", tc.settings.Kind, tc.settings.Management, tc.name, err, tc.want)
		}
		if err := fx.log.MarkArchivedUpTo(tc.name); !errors.Is(err, tc.want) {
			t.Errorf("%s %s: archived up to %q: %v, want %v", tc.settings.Kind, tc.settings.Management, tc.name, err, tc.want)
		}
	}
}

// An extent that is listed but not started counts as current.
func TestNextExtentCannotBeArchived(t *testing.T) {
	fx := newFixture(t, linearSettings(Archive, 3, 2))
	fx.fillExtents(t, 1)
	_, err := fx.log.NextSegment(t.Context())
	must(t, err)
	for _, name := range []string{"S0000001.LOG", "S0000002.LOG"} {
		if err := fx.log.MarkArchived(name); !errors.Is(err, ErrCurrent) {
			t.Errorf("%s: unexpected error: %v", name, err)
		}
	}
}

// After a crash between unlisting an archived extent and removing its file, the extent is
// listed again and still counts as archived.
func TestCrashDuringRelease(t *testing.T) {
	fx := newFixture(t, linearSettings(Archive, 2, 6))
	fx.fillExtents(t, 3)
	must(t, fx.log.MarkArchivedUpTo("S0000001.LOG"))
	fx.restart, fx.media = fx.lsnFromEnd(0), fx.lsnFromEnd(0)
	l := fx.log
	l.state.restart, l.state.media, l.hasCheckpoint = fx.restart, fx.media, true
	l.state.extents, l.state.released = l.state.extents[2:], l.state.extents[:2]
	must(t, l.save()) // the power fails here
	must(t, fx.reopen())
	fx.wantListed(t, "S0000000", "S0000001", "S0000002", "S0000003")
	_, err := fx.checkpoint(0, 0)
	must(t, err)
	fx.wantListed(t, "S0000002", "S0000003")
}
