package extents

import (
	"errors"
	"io/fs"
	"slices"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/core/sim/legacy/quota"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// See fixture_test.go for the helpers. linearSettings(Manual, 3, 2) is a log with 3
// primary and 2 secondary files. fillExtents(t, n) starts n new extents with one record
// each. fx.checkpoint moves the restart and media recovery points: recordsBack{restart:
// 1, media: 3} places them 1 and 3 records before the last one, and wholeLog leaves a
// point where it is. wantFiles checks the files on disk, and wantExtentList the list of
// extents in the log's control file.

// With Manual management the log deletes no files. It drops an extent from its extent list
// only after the administrator has deleted that extent and all older ones, and only if no
// recovery needs it.
func TestManualManagement(t *testing.T) {
	fx := newFixture(t, linearSettings(Manual, 3, 2))
	fx.wantFiles(t, "S0000000", "S0000001", "S0000002") // preallocated primary files
	for range 6 {
		fx.fillExtents(t, 1)
		stats, err := fx.checkpoint(atLastRecord)
		must(t, err)
		if stats.Deleted != 0 || stats.Reused != 0 {
			t.Errorf("the log deleted or reused extents: %+v", stats)
		}
	}
	fx.wantExtentList(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005", "S0000006")
	fx.removeExtent(t, "S0000001") // stays listed while an older extent exists
	fx.removeExtent(t, "S0000005")
	_, err := fx.checkpoint(atLastRecord)
	must(t, err)
	fx.wantExtentList(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005", "S0000006")
	fx.removeExtent(t, "S0000000")
	_, err = fx.checkpoint(atLastRecord)
	must(t, err)
	fx.wantExtentList(t, "S0000002", "S0000003", "S0000004", "S0000005", "S0000006")
	must(t, fx.reopen())
}

// A deleted extent that media recovery needs stays in the log's extent list, so it can be
// read again as soon as its file is restored.
func TestDeletedExtentRestored(t *testing.T) {
	fx := newFixture(t, linearSettings(Manual, 3, 2))
	for range 5 {
		fx.fillExtents(t, 1)
		_, err := fx.checkpoint(recordsBack{media: wholeLog})
		must(t, err)
	}
	saved, err := fx.disk.(*crashtest.Disk).Contents(logDir + "/active/S0000001.LOG")
	must(t, err)
	fx.removeExtent(t, "S0000001")
	_, err = fx.checkpoint(recordsBack{media: wholeLog})
	must(t, err)
	must(t, fx.reopen())    // restart does not need it
	from := fx.acked[1].lsn // the position of the record in S0000001
	if _, err := fx.read(from); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("reading the missing extent returned %v, want fs.ErrNotExist", err)
	}
	fx.disk.(*crashtest.Disk).Put(logDir+"/active/S0000001.LOG", saved)
	if _, err := fx.read(from); err != nil {
		t.Errorf("reading the restored extent: %v", err)
	}
}

// Deleting a required extent goes unnoticed until the next start, which fails until the
// extent is restored.
func TestRequiredExtentRemovedWhileRunning(t *testing.T) {
	for name, settings := range map[string]Settings{
		"circular": circularSettings(3, 3), "manual": linearSettings(Manual, 3, 3), "automatic": linearSettings(Automatic, 3, 3), "archive": linearSettings(Archive, 3, 3),
	} {
		t.Run(name, func(t *testing.T) {
			fx := newFixture(t, settings)
			fx.fillExtents(t, 3)
			d := fx.disk.(*crashtest.Disk)
			const file = logDir + "/active/S0000001.LOG"
			saved, err := d.Contents(file)
			must(t, err)
			fx.removeExtent(t, "S0000001")
			fx.fillExtents(t, 1)
			_, err = fx.checkpoint(recordsBack{restart: 3, media: 3}) // both points are now in S0000001
			must(t, err)
			must(t, fx.writer.Close())
			var damage *wal.DamageError
			if err := fx.reopen(); !errors.As(err, &damage) || !errors.Is(err, fs.ErrNotExist) {
				t.Fatalf("start without the extent returned %v, want a DamageError for a missing file", err)
			}
			if _, err := d.Contents(file); !errors.Is(err, fs.ErrNotExist) {
				t.Fatal("the log re-created the missing file")
			}
			// A dummy file of the right name and size is rejected.
			for _, dummy := range [][]byte{make([]byte, len(saved)), slices.Repeat([]byte("junk"), len(saved)/4)} {
				d.Put(file, dummy)
				if err := fx.reopen(); !errors.As(err, &damage) {
					t.Fatalf("start with a dummy file returned %v, want a DamageError", err)
				}
			}
			d.Put(file, saved)
			must(t, fx.reopen())
		})
	}
}

// With Automatic management, extents that no recovery needs are renamed to Rnnnnnnn.LOG
// and kept for reuse, up to one less than the number of primary files. The rest are
// deleted.
func TestAutomaticManagementReusesExtents(t *testing.T) {
	fx := newFixture(t, linearSettings(Automatic, 3, 2))
	fx.wantFiles(t, "R0000001", "R0000002", "S0000000") // the R files are the unused primary files
	fx.fillExtents(t, 4)
	fx.wantFiles(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004")
	fx.media = fx.restart // still the start of the log
	// Move only the restart point to the last record. Media recovery still needs all
	// extents.
	stats, err := fx.log.RecordCheckpoint(fx.lsnFromEnd(0), fx.restart)
	must(t, err)
	if want := (FileStats{Created: 2, Reused: 2}); stats != want {
		t.Errorf("file operations = %+v, want %+v", stats, want)
	}
	fx.wantFiles(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004")
	stats, err = fx.checkpoint(atLastRecord)
	must(t, err)
	if want := (FileStats{Deleted: 2}); stats != want {
		t.Errorf("file operations = %+v, want %+v", stats, want)
	}
	fx.wantFiles(t, "R0000000", "R0000001", "S0000004")
	fx.wantExtentList(t, "S0000004")
	fx.fillExtents(t, 1)
	fx.wantFiles(t, "R0000001", "S0000004", "S0000005")
	must(t, fx.reopen())
	_, err = fx.checkpoint(atLastRecord)
	must(t, err)
	fx.wantFiles(t, "R0000001", "R0000004", "S0000005")
}

// Extent numbers wrap from 9999999 to 0000000 without affecting the order.
func TestNumbersWrap(t *testing.T) {
	for _, management := range []Management{Manual, Automatic, Archive} {
		t.Run(string(management), func(t *testing.T) {
			settings := linearSettings(management, 3, 4)
			settings.First = 9_999_998
			fx := newFixture(t, settings)
			fx.fillExtents(t, 4)
			want := []string{"S9999998", "S9999999", "S0000000", "S0000001", "S0000002"}
			fx.wantExtentList(t, slices.Clone(want)...)
			must(t, fx.reopen())
			fx.wantExtentList(t, slices.Clone(want)...)
			if s := fx.log.Status(fx.writer.End()); s.Current != "S0000002.LOG" || s.Restart != "S9999998.LOG" {
				t.Errorf("got CURRLOG %s, RECLOG %s; want S0000002.LOG, S9999998.LOG", s.Current, s.Restart)
			}
			if management == Archive {
				must(t, fx.log.MarkArchivedUpTo("S0000000.LOG"))
				if s := fx.log.Status(fx.writer.End()); s.Archived != "S0000001.LOG" {
					t.Errorf("ARCHLOG = %s, want S0000001.LOG", s.Archived)
				}
			}
			if management == Manual {
				fx.removeExtent(t, "S9999998")
			}
			_, err := fx.checkpoint(recordsBack{restart: 1, media: 1})
			must(t, err)
			switch management {
			case Manual:
				fx.wantExtentList(t, "S9999999", "S0000000", "S0000001", "S0000002")
			default:
				fx.wantExtentList(t, "S0000001", "S0000002")
			}
			must(t, fx.reopen())
			for range 4 {
				fx.fillExtents(t, 2)
				if management == Archive {
					must(t, fx.log.MarkArchivedUpTo(fx.extentList()[len(fx.extentList())-2]))
				}
				_, err := fx.checkpoint(recordsBack{restart: 1, media: 1})
				must(t, err)
				must(t, fx.reopen())
			}
			if got := fx.log.Current(); got != "S0000010.LOG" {
				t.Errorf("current extent = %s, want S0000010.LOG", got)
			}
		})
	}
}

// The numbers of primary and secondary files limit how many extents restart recovery may
// need. Media recovery may need any number.
func TestFileCountsLimitOnlyRestartExtents(t *testing.T) {
	fx := newFixture(t, linearSettings(Manual, 2, 1))
	fx.fillExtents(t, 2)
	if err := fx.writeRecord(largeRecordSize); !errors.Is(err, ErrFull) {
		t.Fatalf("restart needs all three extents, want ErrFull: %v", err)
	}
	for range 5 {
		_, err := fx.checkpoint(recordsBack{media: wholeLog})
		must(t, err)
		fx.fillExtents(t, 1)
	}
	if n := len(fx.extentList()); n != 8 {
		t.Errorf("the log has %d extents, want 8", n)
	}
}

// On a full file system no extent can be created (AMQ6708), but extents that are no longer
// needed can still be reused.
func TestFileSystemFull(t *testing.T) {
	fileSize := linearSettings(Automatic, 3, 4).fileSize()
	base := crashtest.New()
	// There is space for the control file (two slots) and four extents, but not for a
	// fifth.
	d := quota.New(base, logDir, 2*minSlotSize+4*fileSize+100)
	fx, err := createFixture(d, linearSettings(Automatic, 3, 4))
	must(t, err)
	fx.fillExtents(t, 3)
	// An extent has 4096 bytes, and Segments()[3] is the current one.
	if free := fx.log.FreeSpace(fx.restart, fx.writer.End()); free != 4096-int64(fx.writer.End()-fx.log.Segments()[3].Start) {
		t.Errorf("FreeSpace = %d, want only the rest of the current extent", free)
	}
	err = fx.writeRecord(largeRecordSize)
	if !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrFull) {
		t.Fatalf("fifth extent, want ENOSPC: %v", err)
	}
	must(t, fx.writeRecord(500)) // a small record still fits in the current extent
	if s := fx.log.Status(fx.writer.End()); s.SystemSize != d.Size() || s.SystemUsed != d.Used() {
		t.Errorf("status shows %d of %d bytes used, want the figures of the file system", s.SystemUsed, s.SystemSize)
	}
	if _, err := fx.read(fx.restart); err != nil {
		t.Error(err)
	}
	_, err = fx.checkpoint(atLastRecord)
	must(t, err)
	fx.fillExtents(t, 2)
	must(t, fx.reopen())
}

// If a file that contains records already has the name of the next extent, the log does
// not overwrite it.
func TestNextNameOccupied(t *testing.T) {
	fx := newFixture(t, linearSettings(Automatic, 3, 2))
	content, err := fx.disk.(*crashtest.Disk).Contents(logDir + "/active/S0000000.LOG")
	must(t, err)
	fx.disk.(*crashtest.Disk).Put(logDir+"/active/S0000001.LOG", content)
	if err := fx.writeRecord(largeRecordSize); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v, want fs.ErrExist", err)
	}
}
