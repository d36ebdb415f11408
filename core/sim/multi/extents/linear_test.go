package extents

import (
	"errors"
	"io/fs"
	"slices"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/core/sim/quota"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// With Manual management the log deletes nothing, and unlists only missing extents that
// no recovery needs.
func TestManualManagement(t *testing.T) {
	r := newFixture(t, linear(Manual, 3, 2))
	r.wantFiles(t, "S0000000", "S0000001", "S0000002") // preallocated primary files
	for range 6 {
		r.fill(t, 1)
		stats, err := r.checkpoint(0, 0)
		must(t, err)
		if stats.Deleted != 0 || stats.Reused != 0 {
			t.Errorf("the log released extents: %+v", stats)
		}
	}
	r.wantListed(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005", "S0000006")
	r.remove(t, "S0000001") // stays listed while an older extent exists
	r.remove(t, "S0000005")
	_, err := r.checkpoint(0, 0)
	must(t, err)
	r.wantListed(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005", "S0000006")
	r.remove(t, "S0000000")
	_, err = r.checkpoint(0, 0)
	must(t, err)
	r.wantListed(t, "S0000002", "S0000003", "S0000004", "S0000005", "S0000006")
	must(t, r.reopen())
}

// A missing extent that media recovery needs stays listed, so it works as soon as it is
// restored.
func TestDeletedExtentRestored(t *testing.T) {
	r := newFixture(t, linear(Manual, 3, 2))
	for range 5 {
		r.fill(t, 1)
		_, err := r.checkpoint(0, 1000)
		must(t, err)
	}
	saved, err := r.disk.(*crashtest.Disk).Contents(dir + "/active/S0000001.LOG")
	must(t, err)
	r.remove(t, "S0000001")
	_, err = r.checkpoint(0, 1000)
	must(t, err)
	must(t, r.reopen()) // restart does not need it
	from := r.acked[1].at
	if _, err := r.read(from); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("reading the missing extent: %v", err)
	}
	r.disk.(*crashtest.Disk).Put(dir+"/active/S0000001.LOG", saved)
	if _, err := r.read(from); err != nil {
		t.Errorf("reading the restored extent: %v", err)
	}
}

// Deleting a required extent goes unnoticed until the next start, which fails until the
// extent is restored.
func TestNeededExtentRemovedWhileRunning(t *testing.T) {
	for name, set := range map[string]Settings{
		"circular": circular(3, 3), "manual": linear(Manual, 3, 3), "automatic": linear(Automatic, 3, 3), "archive": linear(Archive, 3, 3),
	} {
		t.Run(name, func(t *testing.T) {
			r := newFixture(t, set)
			r.fill(t, 3)
			d := r.disk.(*crashtest.Disk)
			const file = dir + "/active/S0000001.LOG"
			saved, err := d.Contents(file)
			must(t, err)
			r.remove(t, "S0000001")
			r.fill(t, 1)
			_, err = r.checkpoint(3, 3) // to S0000001
			must(t, err)
			must(t, r.w.Close())
			var damage *wal.Damage
			if err := r.reopen(); !errors.As(err, &damage) || !errors.Is(err, fs.ErrNotExist) {
				t.Fatalf("start without the extent: %v", err)
			}
			if _, err := d.Contents(file); !errors.Is(err, fs.ErrNotExist) {
				t.Fatal("the log re-created the missing file")
			}
			// A dummy file of the right name and size is rejected.
			for _, other := range [][]byte{make([]byte, len(saved)), slices.Repeat([]byte("junk"), len(saved)/4)} {
				d.Put(file, other)
				if err := r.reopen(); !errors.As(err, &damage) {
					t.Fatalf("start with a dummy file: %v", err)
				}
			}
			d.Put(file, saved)
			must(t, r.reopen())
		})
	}
}

// Superfluous extents are kept for reuse, up to the number of primary files. The rest are
// deleted.
func TestAutomaticReuses(t *testing.T) {
	r := newFixture(t, linear(Automatic, 3, 2))
	r.wantFiles(t, "R0000001", "R0000002", "S0000000")
	r.fill(t, 4)
	r.wantFiles(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004")
	r.media = r.restart // media recovery still needs all extents
	stats, err := r.log.Passed(r.lsnFromEnd(0), r.restart)
	must(t, err)
	if want := (Pass{Created: 2, Reused: 2}); stats != want {
		t.Errorf("%+v, want %+v", stats, want)
	}
	r.wantFiles(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004")
	stats, err = r.checkpoint(0, 0)
	must(t, err)
	if want := (Pass{Deleted: 2}); stats != want {
		t.Errorf("%+v, want %+v", stats, want)
	}
	r.wantFiles(t, "R0000000", "R0000001", "S0000004")
	r.wantListed(t, "S0000004")
	r.fill(t, 1)
	r.wantFiles(t, "R0000001", "S0000004", "S0000005")
	must(t, r.reopen())
	_, err = r.checkpoint(0, 0)
	must(t, err)
	r.wantFiles(t, "R0000001", "R0000004", "S0000005")
}

// Extent numbers wrap from 9999999 to 0000000 without affecting the order.
func TestNumbersWrap(t *testing.T) {
	for _, m := range []Management{Manual, Automatic, Archive} {
		t.Run(string(m), func(t *testing.T) {
			set := linear(m, 3, 4)
			set.First = 9_999_998
			r := newFixture(t, set)
			r.fill(t, 4)
			want := []string{"S9999998", "S9999999", "S0000000", "S0000001", "S0000002"}
			r.wantListed(t, slices.Clone(want)...)
			must(t, r.reopen())
			r.wantListed(t, slices.Clone(want)...)
			if s := r.log.Status(r.w.End()); s.Current != "S0000002.LOG" || s.Restart != "S9999998.LOG" {
				t.Errorf("CURRLOG %s, RECLOG %s", s.Current, s.Restart)
			}
			if m == Archive {
				must(t, r.log.ArchivedUpTo("S0000000.LOG"))
				if s := r.log.Status(r.w.End()); s.Archived != "S0000001.LOG" {
					t.Errorf("ARCHLOG %s", s.Archived)
				}
			}
			if m == Manual {
				r.remove(t, "S9999998")
			}
			_, err := r.checkpoint(1, 1)
			must(t, err)
			switch m {
			case Manual:
				r.wantListed(t, "S9999999", "S0000000", "S0000001", "S0000002")
			default:
				r.wantListed(t, "S0000001", "S0000002")
			}
			must(t, r.reopen())
			for range 4 {
				r.fill(t, 2)
				if m == Archive {
					must(t, r.log.ArchivedUpTo(r.listed()[len(r.listed())-2]))
				}
				_, err := r.checkpoint(1, 1)
				must(t, err)
				must(t, r.reopen())
			}
			if got := r.log.Current(); got != "S0000010.LOG" {
				t.Errorf("current %s", got)
			}
		})
	}
}

// The file counts limit the extents needed for restart, but not those needed for media
// recovery.
func TestLinearSpanIsBounded(t *testing.T) {
	r := newFixture(t, linear(Manual, 2, 1))
	r.fill(t, 2)
	if err := r.put(3000); !errors.Is(err, ErrFull) {
		t.Fatalf("restart needs all three extents, want ErrFull: %v", err)
	}
	for range 5 {
		_, err := r.checkpoint(0, 1000)
		must(t, err)
		r.fill(t, 1)
	}
	if n := len(r.listed()); n != 8 {
		t.Errorf("%d extents for media recovery", n)
	}
}

// On a full file system no extent can be created (AMQ6708), but extents can be released
// and reused.
func TestFileSystemFull(t *testing.T) {
	extent := linear(Automatic, 3, 4).fileSize()
	base := crashtest.New()
	d := quota.New(base, dir, 2*minSlotSize+4*extent+100)
	r, err := createFixture(d, linear(Automatic, 3, 4))
	must(t, err)
	r.fill(t, 3)
	if free := r.log.Room(r.restart, r.w.End()); free != 4096-int64(r.w.End()-r.log.Segments()[3].Start) {
		t.Errorf("%d bytes free", free)
	}
	err = r.put(3000)
	if !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrFull) {
		t.Fatalf("fifth extent, want ENOSPC: %v", err)
	}
	must(t, r.put(500))
	if s := r.log.Status(r.w.End()); s.SystemSize != d.Size() || s.SystemUsed != d.Used() {
		t.Errorf("%d of %d bytes", s.SystemUsed, s.SystemSize)
	}
	if _, err := r.read(r.restart); err != nil {
		t.Error(err)
	}
	_, err = r.checkpoint(0, 0)
	must(t, err)
	r.fill(t, 2)
	must(t, r.reopen())
}

// A file with records and the name of the next extent is not overwritten.
func TestNextNameOccupied(t *testing.T) {
	r := newFixture(t, linear(Automatic, 3, 2))
	content, err := r.disk.(*crashtest.Disk).Contents(dir + "/active/S0000000.LOG")
	must(t, err)
	r.disk.(*crashtest.Disk).Put(dir+"/active/S0000001.LOG", content)
	if err := r.put(3000); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v, want fs.ErrExist", err)
	}
}
