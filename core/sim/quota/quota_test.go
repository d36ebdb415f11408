package quota_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/core/sim/quota"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// write writes n zero bytes at the start of a file, creating it if necessary.
func write(d fsys.FS, name string, n int) error {
	f, err := d.OpenWrite(name)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = d.Create(name)
	}
	if err != nil {
		return err
	}
	_, err = f.WriteAt(make([]byte, n), 0)
	return errors.Join(err, f.Close())
}

// checkUsed checks the used and free space that d reports.
func checkUsed(t *testing.T, d *quota.Disk, want int64) {
	t.Helper()
	if d.Used() != want || d.Free() != max(0, d.Size()-want) {
		t.Errorf("used %d, free %d of %d; want %d used", d.Used(), d.Free(), d.Size(), want)
	}
}

// disks returns the real file system and an in-memory one that does not list directories.
func disks(t *testing.T) map[string]fsys.FS {
	return map[string]fsys.FS{"real": fsys.Dir(t.TempDir()), "memory": crashtest.New()}
}

// Writes, truncation, renames, removals and Resize update the usage, and an operation
// that would exceed the limit of 1000 bytes fails with ENOSPC.
func TestLimit(t *testing.T) {
	for name, base := range disks(t) {
		t.Run(name, func(t *testing.T) {
			must(t, errors.Join(base.MkdirAll("var/log/old"), base.MkdirAll("var/data")))
			must(t, write(base, "var/log/there", 100))
			d := quota.New(base, "var/log", 1000)
			checkUsed(t, d, 100)
			must(t, d.MkdirAll("var/log/QM1/active"))
			must(t, write(d, "var/log/QM1/active/a", 600))
			must(t, write(d, "var/data/big", 5000)) // outside the limited directory
			checkUsed(t, d, 700)
			err := write(d, "var/log/QM1/b", 301)
			if !errors.Is(err, syscall.ENOSPC) {
				t.Fatalf("write beyond the limit: got %v, want ENOSPC", err)
			}
			checkUsed(t, d, 700) // nothing was written
			must(t, write(d, "var/log/QM1/b", 300))
			must(t, write(d, "var/log/QM1/active/a", 600)) // overwriting needs no new space
			if err := write(d, "var/log/c", 1); !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("write to a completely full disk: got %v, want ENOSPC", err)
			}
			must(t, d.Rename("var/log/QM1/b", "var/log/QM1/active/a")) // frees the 600 bytes of the replaced file
			checkUsed(t, d, 400)
			must(t, d.Remove("var/log/there"))
			checkUsed(t, d, 300)
			must(t, write(d, "var/log/c", 700))
			checkUsed(t, d, 1000)
			f, err := d.OpenWrite("var/log/c")
			must(t, err)
			if err := f.Truncate(701); !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("Truncate beyond the limit: got %v, want ENOSPC", err)
			}
			must(t, errors.Join(f.Truncate(10), f.Close()))
			checkUsed(t, d, 310)
			d.Resize(0) // unlimited
			must(t, write(d, "var/log/c", 5000))
			d.Resize(1000)
			checkUsed(t, d, 5300)
			if err := write(d, "var/log/e", 1); !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("write after lowering the limit below the usage: got %v, want ENOSPC", err)
			}
		})
	}
}

// Files that are removed directly from the underlying disk free their space.
func TestExternalRemovalFreesSpace(t *testing.T) {
	root := t.TempDir()
	d := quota.New(fsys.Dir(root), ".", 100)
	must(t, errors.Join(d.MkdirAll("x"), write(d, "x/a", 100)))
	must(t, os.Remove(filepath.Join(root, "x", "a")))
	must(t, write(d, "x/b", 100))
	checkUsed(t, d, 100)
}

// When one Disk wraps another, each path is reported and limited by the Disk that covers
// it.
func TestSpaceOfTwoFileSystems(t *testing.T) {
	d := crashtest.New()
	logs := quota.New(d, "var/log", 500)
	all := quota.New(logs, "var/data", 300)
	must(t, errors.Join(write(all, "var/log/a", 50), write(all, "var/data/b", 20)))
	// Each value is the expected size and usage; a size of 0 means no limit.
	for name, want := range map[string][2]int64{"var/log/QM1": {500, 50}, "var/data": {300, 20}, "etc": {0, 0}} {
		size, used, limited := all.Space(name)
		if size != want[0] || used != want[1] || limited != (want[0] != 0) {
			t.Errorf("Space(%s): %d of %d bytes used, limited %v; want [size used] = %v", name, used, size, limited, want)
		}
		if free, limited := all.CachedFree(name); free != want[0]-want[1] || limited != (want[0] != 0) {
			t.Errorf("CachedFree(%s) = %d, %v; want [size used] = %v", name, free, limited, want)
		}
	}
	if err := write(all, "var/log/c", 451); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("write beyond the limit of the wrapped Disk: got %v, want ENOSPC", err)
	}
}

// Excluded files are neither counted nor rejected.
func TestExclude(t *testing.T) {
	d := quota.New(fsys.Dir(t.TempDir()), "var", 100)
	d.Exclude(func(name string) bool { return filepath.Ext(name) == ".sim" })
	must(t, errors.Join(d.MkdirAll("var/x"), write(d, "var/x/a", 60), write(d, "var/x/b.sim", 5000)))
	checkUsed(t, d, 60)
	// Resize forces a recount, which must also skip the excluded file.
	d.Resize(0)
	d.Resize(100)
	must(t, write(d, "var/x/c", 40))
	checkUsed(t, d, 100)
	must(t, errors.Join(d.Rename("var/x/b.sim", "var/x/d.sim"), write(d, "var/x/e.sim", 1), d.Remove("var/x/d.sim")))
	checkUsed(t, d, 100)
}

// Writes through Privileged or inside WithoutLimit may exceed the limit and are counted.
func TestWritesBeyondLimit(t *testing.T) {
	d := quota.New(crashtest.New(), ".", 100)
	must(t, write(d.Privileged(), "a", 150))
	must(t, d.WithoutLimit(func() error { return write(d, "b", 50) }))
	if err := d.CheckFree("c", 1); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("CheckFree after WithoutLimit returned: got %v, want ENOSPC", err)
	}
	checkUsed(t, d, 200)
}
