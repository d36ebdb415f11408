package extents

import (
	"errors"
	"testing"

	"github.com/mqhk/mqhk/core/sim/legacy/quota"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// See fixture_test.go for the helpers, and [Status] for the meaning of IBM's attribute
// names. The two numbers passed to linearSettings and circularSettings are the counts of
// primary and secondary log files. fx.rotate starts a new extent.

// The status of a linear log names the required extents and gives their sizes. The
// extents have 256 pages, or 1 MB, so each size in MB equals a number of extents.
func TestLinearStatus(t *testing.T) {
	settings := linearSettings(Automatic, 4, 4)
	settings.FilePages = 256
	fx := newFixture(t, settings)
	for range 5 {
		must(t, fx.writeRecord(1<<19)) // half an extent
		must(t, fx.rotate())
	}
	must(t, fx.writeRecord(100))
	// Each record is in its own extent, so restart needs the two extents before the current
	// one, and media recovery needs three.
	_, err := fx.checkpoint(recordsBack{restart: 2, media: 3})
	must(t, err)
	s := fx.log.Status(fx.writer.End())
	if s.Current != "S0000005.LOG" || s.Restart != "S0000003.LOG" || s.Media != "S0000002.LOG" {
		t.Errorf("got CURRLOG %s, RECLOG %s, MEDIALOG %s; want extents 5, 3 and 2", s.Current, s.Restart, s.Media)
	}
	if s.RestartSize != 3 || s.MediaSize != 4 || s.ReuseSize != 2 || s.ArchiveSize != 0 || s.Archived != "" {
		t.Errorf("got RECSZ %d, MEDIASZ %d, REUSESZ %d, ARCHSZ %d, ARCHLOG %q; want 3, 4, 2, 0 and no name", s.RestartSize, s.MediaSize, s.ReuseSize, s.ArchiveSize, s.Archived)
	}
	// LOGINUSE is 25%: restart needs two half extents and a few bytes, out of four
	// primary extents. LOGUTIL is 150%: before the checkpoint, restart needed six
	// extents.
	if s.InUse != 25 || s.Utilised != 150 {
		t.Errorf("got LOGINUSE %d, LOGUTIL %d; want 25, 150", s.InUse, s.Utilised)
	}
	if s.Path != logDir+"/active" || s.Primary != 4 || s.Secondary != 4 || s.FilePages != 256 {
		t.Errorf("unexpected log status: %+v", s)
	}
}

// LOGINUSE exceeds 100% when secondary files are in use. A circular log shows no extent
// names.
func TestCircularStatus(t *testing.T) {
	fx := newFixture(t, circularSettings(2, 4))
	fx.fillExtents(t, 3)
	s := fx.log.Status(fx.writer.End())
	if s.Current != "" || s.Restart != "" || s.Media != "" || s.MediaSize != 0 {
		t.Errorf("unexpected log status: %+v", s)
	}
	// The log holds the fixture's first record of 1500 bytes and three records of 3000
	// bytes, plus record headers. The primary files have space for 2*4096 bytes.
	if s.InUse != 129 {
		t.Errorf("LOGINUSE = %d, want 129", s.InUse)
	}
}

// FreeSpace is exact: the writer can start as many more extents as FreeSpace counts, and
// the one after that fails.
func TestFreeSpace(t *testing.T) {
	fileSize := int64(3 * 4096) // one page of records and two pages of overhead
	for name, tc := range map[string]struct {
		settings Settings
		size     int64 // file system size excluding the control file; 0 for no limit
		want     int64 // extents available after the current one
	}{
		"circular":                                {circularSettings(3, 2), 0, 4},
		"linear":                                  {linearSettings(Manual, 3, 2), 0, 4},
		"circular, disk full":                     {circularSettings(3, 2), 3 * fileSize, 2},
		"circular, space for one more file":       {circularSettings(3, 2), 4*fileSize + 50, 3},
		"linear, disk full, files preallocated":   {linearSettings(Manual, 3, 2), 3 * fileSize, 2},
		"linear, disk full, files kept for reuse": {linearSettings(Archive, 3, 2), 3 * fileSize, 2},
		"linear, enough disk space":               {linearSettings(Automatic, 3, 2), 9 * fileSize, 4},
	} {
		t.Run(name, func(t *testing.T) {
			size := tc.size
			if size != 0 {
				size += 2 * minSlotSize // the size of the control file
			}
			fx, err := createFixture(quota.New(crashtest.New(), logDir, size), tc.settings)
			must(t, err)
			freeInCurrent := 4096 - int64(fx.writer.End()-wal.First)
			if got := fx.log.FreeSpace(fx.restart, fx.writer.End()); got != tc.want*4096+freeInCurrent {
				t.Errorf("%d bytes free, want %d plus %d in the current extent", got, tc.want*4096, freeInCurrent)
			}
			for range tc.want {
				must(t, fx.rotate())
			}
			if got := fx.log.FreeSpace(fx.restart, fx.writer.End()); got != 4096 {
				t.Errorf("%d bytes free in the last extent, want 4096", got)
			}
			if err := fx.rotate(); err == nil || errors.Is(err, crashtest.ErrPower) {
				t.Error("rotation succeeded on a full log")
			}
		})
	}
}
