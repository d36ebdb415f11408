package extents

import (
	"errors"
	"testing"

	"github.com/mqhk/mqhk/core/sim/quota"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// An extent of 256 pages is 1 MB, which makes the sizes easy to check.
func TestLinearStatus(t *testing.T) {
	set := linear(Automatic, 4, 4)
	set.FilePages = 256
	r := newFixture(t, set)
	for range 5 {
		must(t, r.put(1<<19)) // half an extent
		must(t, r.rotate())
	}
	must(t, r.put(100))
	_, err := r.checkpoint(2, 3) // the restart needs the two extents before the current
	must(t, err)
	s := r.log.Status(r.w.End())
	if s.Current != "S0000005.LOG" || s.Restart != "S0000003.LOG" || s.Media != "S0000002.LOG" {
		t.Errorf("CURRLOG %s, RECLOG %s, MEDIALOG %s", s.Current, s.Restart, s.Media)
	}
	if s.RestartSize != 3 || s.MediaSize != 4 || s.ReuseSize != 2 || s.ArchiveSize != 0 || s.Archived != "" {
		t.Errorf("RECSZ %d, MEDIASZ %d, REUSESZ %d, ARCHSZ %d, ARCHLOG %q", s.RestartSize, s.MediaSize, s.ReuseSize, s.ArchiveSize, s.Archived)
	}
	// Two half extents and a few bytes, out of four primary extents.
	if s.InUse != 25 || s.Utilised != 150 {
		t.Errorf("LOGINUSE %d, LOGUTIL %d", s.InUse, s.Utilised)
	}
	if s.Path != dir+"/active" || s.Primary != 4 || s.Secondary != 4 || s.FilePages != 256 {
		t.Errorf("%+v", s)
	}
}

// LOGINUSE exceeds 100% when secondary files are in use. A circular log shows no extent
// names.
func TestCircularStatus(t *testing.T) {
	r := newFixture(t, circular(2, 4))
	r.fill(t, 3)
	s := r.log.Status(r.w.End())
	if s.Current != "" || s.Restart != "" || s.Media != "" || s.MediaSize != 0 {
		t.Errorf("%+v", s)
	}
	// 1500 + 3*3000 bytes plus record headers, out of 2*4096.
	if s.InUse != 129 {
		t.Errorf("LOGINUSE %d", s.InUse)
	}
}

// The extents counted by FreeSpace can be started, and no more.
func TestFreeSpace(t *testing.T) {
	extent := int64(3 * 4096)
	for name, c := range map[string]struct {
		set  Settings
		size int64 // file system size excluding the control file; 0 for no limit
		want int64 // extents available after the current one
	}{
		"circular":                    {circular(3, 2), 0, 4},
		"linear":                      {linear(Manual, 3, 2), 0, 4},
		"circular, disk full":         {circular(3, 2), 3 * extent, 2},
		"circular, space for one":     {circular(3, 2), 4*extent + 50, 3},
		"linear, preallocated":        {linear(Manual, 3, 2), 3 * extent, 2},
		"linear, with some for reuse": {linear(Archive, 3, 2), 3 * extent, 2},
		"linear, enough disk space":   {linear(Automatic, 3, 2), 9 * extent, 4},
	} {
		t.Run(name, func(t *testing.T) {
			size := c.size
			if size != 0 {
				size += 2 * minSlotSize
			}
			r, err := createFixture(quota.New(crashtest.New(), dir, size), c.set)
			must(t, err)
			rest := 4096 - int64(r.w.End()-wal.First)
			if got := r.log.Room(r.restart, r.w.End()); got != c.want*4096+rest {
				t.Errorf("%d bytes free, want %d plus %d in the current extent", got, c.want*4096, rest)
			}
			for range c.want {
				must(t, r.rotate())
			}
			if got := r.log.Room(r.restart, r.w.End()); got != 4096 {
				t.Errorf("%d bytes free in the last extent", got)
			}
			if err := r.rotate(); err == nil || errors.Is(err, crashtest.ErrPower) {
				t.Error("rotation succeeded on a full log")
			}
		})
	}
}
