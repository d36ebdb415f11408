package crashtest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
)

var _ fsys.FS = (*Disk)(nil)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func create(t *testing.T, d *Disk, name, text string) fsys.File {
	t.Helper()
	f, err := d.Create(name)
	must(t, err)
	_, err = f.WriteAt([]byte(text), 0)
	must(t, err)
	return f
}

// checkContent checks a file's content; "-" means that the file must not exist.
func checkContent(t *testing.T, d *Disk, name, want string) {
	t.Helper()
	got, err := d.Contents(name)
	if errors.Is(err, fs.ErrNotExist) {
		got = []byte("-")
	}
	if string(got) != want {
		t.Errorf("%s holds %q, want %q", name, got, want)
	}
}

func TestCrashLosesUnsyncedData(t *testing.T) {
	d := New()
	f := create(t, d, "log/a", "durable")
	must(t, f.Sync())
	must(t, d.SyncDir("log"))
	_, err := f.WriteAt([]byte("lost"), 3)
	must(t, err)
	g := create(t, d, "log/b", "synced, but without a name")
	must(t, g.Sync())
	create(t, d, "log/c", "")
	checkContent(t, d, "log/a", "durlost")
	d.Crash()
	checkContent(t, d, "log/a", "durable")
	checkContent(t, d, "log/b", "-")
	checkContent(t, d, "log/c", "-")
	if _, err := f.WriteAt(nil, 0); !errors.Is(err, ErrCrashed) {
		t.Errorf("write to a file opened before the crash: got %v, want ErrCrashed", err)
	}
}

func TestCrashLosesUnsyncedDirChanges(t *testing.T) {
	d := New()
	d.Put("log/a", []byte("a"))
	d.Put("log/b", []byte("b"))
	must(t, d.Rename("log/a", "log/b"))
	must(t, d.Remove("log/b"))
	d.Crash()
	checkContent(t, d, "log/a", "a")
	checkContent(t, d, "log/b", "b")
	must(t, d.Rename("log/a", "log/b"))
	must(t, d.SyncDir("log"))
	d.Crash()
	checkContent(t, d, "log/a", "-")
	checkContent(t, d, "log/b", "a")
	names, err := d.List("log")
	if err != nil || !slices.Equal(names, []string{"b"}) {
		t.Errorf("List = %q, %v; want only b", names, err)
	}
}

func TestKillLosesNothing(t *testing.T) {
	d := New()
	f := create(t, d, "a", "text")
	d.Kill()
	checkContent(t, d, "a", "text")
	if _, err := f.ReadAt(make([]byte, 1), 0); !errors.Is(err, ErrCrashed) {
		t.Errorf("read of a file opened before the kill: got %v, want ErrCrashed", err)
	}
	d.Crash()
	checkContent(t, d, "a", "-")
}

// Two unsynced writes, "12" and "ab", overwrite "....". CrashAfter(keep) preserves
// exactly the first keep bytes of them.
func TestCrashAfterTearsAtAnyByte(t *testing.T) {
	for keep, want := range []string{"....", "1...", "12..", "12a.", "12ab"} {
		d := New()
		d.Put("x", []byte("...."))
		f, err := d.OpenWrite("x")
		must(t, err)
		_, err = f.WriteAt([]byte("12"), 0)
		must(t, err)
		_, err = f.WriteAt([]byte("ab"), 2)
		must(t, err)
		if d.Unsynced() != 4 {
			t.Fatalf("Unsynced = %d, want 4", d.Unsynced())
		}
		d.CrashAfter(int64(keep))
		checkContent(t, d, "x", want)
	}
}

// After CrashScattered, each sector holds a prefix of the bytes written to it. A later
// sector can survive although an earlier sector is lost.
func TestCrashScatteredKeepsSectorPrefixes(t *testing.T) {
	reorderedCrashes := 0
	for seed := range uint64(200) {
		d := New()
		d.Put("x", make([]byte, 4*sectorSize))
		f, err := d.OpenWrite("x")
		must(t, err)
		for off := 0; off < 4*sectorSize; off += 256 {
			_, err = f.WriteAt(bytes.Repeat([]byte{1}, 256), int64(off))
			must(t, err)
		}
		d.CrashScattered(rand.New(rand.NewPCG(seed, 0)))
		got, err := d.Contents("x")
		must(t, err)
		for i := 0; i < len(got); i += sectorSize {
			part := got[i : i+sectorSize]
			if n := bytes.IndexByte(part, 0); n >= 0 && bytes.Contains(part[n:], []byte{1}) {
				t.Fatalf("seed %d: the end of a sector survived without its start", seed)
			}
		}
		if got[0] == 0 && bytes.Contains(got, []byte{1}) {
			reorderedCrashes++
		}
	}
	if reorderedCrashes == 0 {
		t.Error("no crash lost the first sector and kept a later one")
	}
}

// A write beyond the disk's capacity is cut short with ENOSPC. Overwriting existing bytes
// needs no space.
func TestLimit(t *testing.T) {
	d := New()
	d.Limit(10)
	f := create(t, d, "a", "123456")
	n, err := f.WriteAt([]byte("7890ab"), 6)
	if n != 4 || !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("WriteAt beyond the limit = %d, %v; want 4, ENOSPC", n, err)
	}
	_, err = f.WriteAt([]byte("within"), 0)
	must(t, err)
	d.Limit(0)
	_, err = f.WriteAt([]byte("more"), 10)
	must(t, err)
	checkContent(t, d, "a", "within7890more")
}

// A fault function can shorten a write, fail any operation, or make a sync report success
// without doing anything. Data whose sync failed or was skipped is lost in a crash.
func TestFaults(t *testing.T) {
	errInjected := errors.New("broken")
	injectError := func(d *Disk, kind Kind, err error) {
		d.Fault(func(op Op) error {
			if op.Kind == kind {
				return err
			}
			return nil
		})
	}
	d := New()
	f := create(t, d, "a", "old")
	must(t, f.Sync())
	must(t, d.SyncDir("."))

	injectError(d, Write, &ShortWrite{2, errInjected}) // write two bytes, then fail
	if n, err := f.WriteAt([]byte("new"), 0); n != 2 || !errors.Is(err, errInjected) {
		t.Errorf("short write: got %d, %v; want 2 and the injected error", n, err)
	}
	injectError(d, Sync, errInjected)
	if err := f.Sync(); !errors.Is(err, errInjected) {
		t.Errorf("Sync: got %v, want the injected error", err)
	}
	d.Fault(nil)
	// the short write replaced two bytes of "old"
	checkContent(t, d, "a", "ned")
	must(t, f.Sync()) // succeeds, but the failed sync has dropped the write, so it never becomes durable
	d.Crash()
	checkContent(t, d, "a", "old")

	f, err := d.OpenWrite("a")
	must(t, err)
	_, err = f.WriteAt([]byte("new"), 0)
	must(t, err)
	injectError(d, Sync, ErrSkipSync)
	must(t, f.Sync())
	d.Crash()
	checkContent(t, d, "a", "old")

	for kind, do := range map[Kind]func() error{
		Create:  func() error { _, err := d.Create("n"); return err },
		Open:    func() error { _, err := d.Open("a"); return err },
		Rename:  func() error { return d.Rename("a", "b") },
		Remove:  func() error { return d.Remove("a") },
		SyncDir: func() error { return d.SyncDir(".") },
	} {
		injectError(d, kind, errInjected)
		if err := do(); !errors.Is(err, errInjected) {
			t.Errorf("%s: got %v, want the injected error", kind, err)
		}
	}
	checkContent(t, d, "a", "old")
	injectError(d, SyncDir, ErrSkipSync)
	create(t, d, "lied", "")
	must(t, d.SyncDir("."))
	d.Crash()
	checkContent(t, d, "lied", "-")
}

// Files of the in-memory disk behave like real files, and return the standard errors.
func TestFileOperations(t *testing.T) {
	d := New()
	f := create(t, d, "a", "0123456789")
	if _, err := d.Create("a"); !errors.Is(err, fs.ErrExist) {
		t.Errorf("second Create: got %v, want fs.ErrExist", err)
	}
	must(t, f.Truncate(4))
	must(t, f.Truncate(6))
	checkContent(t, d, "a", "0123\x00\x00")
	b := make([]byte, 8)
	if n, err := f.ReadAt(b, 2); n != 4 || !errors.Is(err, io.EOF) {
		t.Errorf("read across the end: got %d, %v; want 4, io.EOF", n, err)
	}
	if n, err := f.ReadAt(b, 20); n != 0 || !errors.Is(err, io.EOF) {
		t.Errorf("read beyond the end: got %d, %v; want 0, io.EOF", n, err)
	}
	if size, err := f.Size(); size != 6 || err != nil {
		t.Errorf("Size = %d, %v; want 6", size, err)
	}
	r, err := d.Open("a")
	must(t, err)
	if _, err := r.WriteAt(b, 0); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("write to a file that is open for reading: got %v, want fs.ErrPermission", err)
	}
	must(t, f.Close())
	if err := f.Sync(); !errors.Is(err, fs.ErrClosed) {
		t.Errorf("Sync of a closed file: got %v, want fs.ErrClosed", err)
	}
	for _, err := range []error{d.Remove("none"), d.Rename("none", "b")} {
		if !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("Remove or Rename of a missing file: got %v, want fs.ErrNotExist", err)
		}
	}
	if _, err := d.OpenWrite("none"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("OpenWrite of a missing file: got %v, want fs.ErrNotExist", err)
	}
}

// An I/O error during a sync discards the data; a power failure may preserve it.
func TestPowerFailureDuringSync(t *testing.T) {
	for cause, want := range map[error]string{ErrPower: "new", syscall.EIO: "old"} {
		d := New()
		d.Put("a", []byte("old"))
		f, err := d.OpenWrite("a")
		must(t, err)
		d.Fault(FailAfter(1, cause)) // the write succeeds and the sync fails
		_, err = f.WriteAt([]byte("new"), 0)
		must(t, err)
		if err := f.Sync(); !errors.Is(err, cause) {
			t.Errorf("sync: %v, want %v", err, cause)
		}
		d.Fault(nil)
		d.CrashAfter(d.Unsynced()) // keep all writes that are still pending
		checkContent(t, d, "a", want)
	}
}

func TestCrashScatteredKeepsAnySubsetOfNames(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(50) {
		d := New()
		create(t, d, "a", "")
		create(t, d, "b", "")
		d.CrashScattered(rand.New(rand.NewPCG(seed, 0)))
		names, err := d.List(".")
		must(t, err)
		seen[fmt.Sprint(names)] = true
	}
	if len(seen) != 4 {
		t.Errorf("the crashes kept these sets of files: %v; want all four subsets of a and b", seen)
	}
}
