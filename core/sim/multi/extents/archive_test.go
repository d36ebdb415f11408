package extents

import (
	"errors"
	"testing"
)

// With Archive management, the log releases an extent (deletes it, or renames it to
// Rnnnnnnn.LOG for reuse) only when it is marked as archived and neither restart nor
// media recovery needs it. Extents are released oldest first.
//
// wantExtentList checks the extents in the log's control file, and wantFiles the files on
// disk. In the status, ARCHLOG is the oldest extent that waits to be archived, and RECLOG
// the oldest that a restart needs.
func TestReleaseWaitsForArchive(t *testing.T) {
	fx := newFixture(t, linearSettings(Archive, 2, 6)) // two primary and six secondary files
	fx.fillExtents(t, 5)                               // S0000000 to S0000005
	// puts both recovery points in S0000004
	_, err := fx.checkpoint(recordsBack{restart: 1, media: 1})
	must(t, err)
	fx.wantExtentList(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005")
	s := fx.log.Status(fx.writer.End())
	if s.Archived != "S0000000.LOG" || s.ArchiveSize != 1 || s.Restart != "S0000004.LOG" {
		t.Errorf("got ARCHLOG %s, ARCHSZ %d, RECLOG %s; want S0000000.LOG, 1, S0000004.LOG", s.Archived, s.ArchiveSize, s.Restart)
	}
	markArchived := func(name string) {
		t.Helper()
		if err := fx.log.MarkArchived(name); err != nil {
			t.Errorf("%s: unexpected error: %v", name, err)
		}
	}
	markArchived("S0000001.LOG") // extents can be marked in any order
	markArchived("S0000001.LOG") // marking twice is not an error
	markArchived("s0000004.log") // a required extent can be marked; case is ignored
	fx.wantExtentList(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005")
	must(t, fx.reopen()) // archived flags persist
	markArchived("S0000001.LOG")
	markArchived("S0000000.LOG") // nothing is released until the first checkpoint after a restart
	fx.wantExtentList(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005")
	_, err = fx.checkpoint(recordsBack{restart: 1, media: 1})
	must(t, err)
	fx.wantFiles(t, "R0000000", "S0000002", "S0000003", "S0000004", "S0000005")
	markArchived("S0000002.LOG") // released immediately
	markArchived("S0000003.LOG")
	fx.wantExtentList(t, "S0000004", "S0000005")
	_, err = fx.checkpoint(atLastRecord)
	must(t, err)
	fx.wantExtentList(t, "S0000005") // S0000004 was marked while still needed
	if s := fx.log.Status(fx.writer.End()); s.Archived != "" || s.ArchiveSize != 0 {
		t.Errorf("got ARCHLOG %q, ARCHSZ %d; want no extent waiting to be archived", s.Archived, s.ArchiveSize)
	}
}

func TestMarkArchivedUpToReleasesOlderExtents(t *testing.T) {
	fx := newFixture(t, linearSettings(Archive, 2, 6))
	fx.fillExtents(t, 5)
	_, err := fx.checkpoint(atLastRecord)
	must(t, err)
	must(t, fx.log.MarkArchivedUpTo("S0000002.LOG")) // up to and including
	fx.wantExtentList(t, "S0000003", "S0000004", "S0000005")
	if s := fx.log.Status(fx.writer.End()); s.Archived != "S0000003.LOG" {
		t.Errorf("ARCHLOG = %s, want S0000003.LOG", s.Archived)
	}
	must(t, fx.log.MarkArchivedUpTo("S0000004.LOG"))
	fx.wantExtentList(t, "S0000005")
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
		fx.fillExtents(t, 2) // S0000002 is now the current extent
		if err := fx.log.MarkArchived(tc.name); !errors.Is(err, tc.want) {
			t.Errorf("%s %s: MarkArchived(%q) = %v, want %v", tc.settings.Kind, tc.settings.Management, tc.name, err, tc.want)
		}
		if err := fx.log.MarkArchivedUpTo(tc.name); !errors.Is(err, tc.want) {
			t.Errorf("%s %s: MarkArchivedUpTo(%q) = %v, want %v", tc.settings.Kind, tc.settings.Management, tc.name, err, tc.want)
		}
	}
}

// The next extent, which the log has allocated but not yet written to, counts as current
// and so cannot be marked as archived.
func TestNextExtentCannotBeArchived(t *testing.T) {
	fx := newFixture(t, linearSettings(Archive, 3, 2))
	fx.fillExtents(t, 1)
	_, err := fx.log.NextSegment(t.Context())
	must(t, err)
	for _, name := range []string{"S0000001.LOG", "S0000002.LOG"} {
		if err := fx.log.MarkArchived(name); !errors.Is(err, ErrCurrent) {
			t.Errorf("MarkArchived(%s) = %v, want ErrCurrent", name, err)
		}
	}
}

// The log releases an archived extent in two steps: it removes the extent from the list in
// its control file, then removes the file. After a crash between the steps, the extent is
// back in the list and still counts as archived.
func TestCrashDuringRelease(t *testing.T) {
	fx := newFixture(t, linearSettings(Archive, 2, 6))
	fx.fillExtents(t, 3)
	must(t, fx.log.MarkArchivedUpTo("S0000001.LOG"))
	fx.restart, fx.media = fx.lsnFromEnd(0), fx.lsnFromEnd(0)
	// Perform only the first step, for the two oldest extents, as a checkpoint at the last
	// record would.
	l := fx.log
	l.state.restart, l.state.media, l.hasCheckpoint = fx.restart, fx.media, true
	l.state.extents, l.state.released = l.state.extents[2:], l.state.extents[:2]
	must(t, l.save()) // the power fails here
	must(t, fx.reopen())
	fx.wantExtentList(t, "S0000000", "S0000001", "S0000002", "S0000003")
	_, err := fx.checkpoint(atLastRecord)
	must(t, err)
	fx.wantExtentList(t, "S0000002", "S0000003")
}
