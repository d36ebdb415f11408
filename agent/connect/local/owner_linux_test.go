package local

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// otherUID is neither root nor the user who runs the tests.
const otherUID = 64007

// fakeOwner overrides the owner of a file.
type fakeOwner struct {
	fs.FileInfo
	stat syscall.Stat_t
}

func (o fakeOwner) Sys() any { return &o.stat }

// withoutChown calls do without the privilege to change file owners. If the tests run as
// root, it calls do on a thread whose file system user is otherUID.
func withoutChown(t *testing.T, do func()) {
	t.Helper()
	if os.Getuid() != 0 {
		do()
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked, so the thread exits with the goroutine
		if err := syscall.Setfsuid(otherUID); err != nil {
			t.Error(err)
			return
		}
		do()
	}()
	testrun.Receive(t, done)
}

// A restore must fail if it cannot give the extent the right owner, because the queue
// manager could not open the file. The error names the user to run as, and no file is
// left behind. The fixture is in fs_test.go.
func TestRestoreCannotSetOwner(t *testing.T) {
	fx := newFixture(t, defaultManager())
	must(t, os.Remove(fx.path(105)))
	must(t, os.Chmod(fx.logDir, 0o777)) //nolint:gosec // otherUID must be able to create files
	before := fx.listExtents()
	dir := fx.openDir()
	content := bytes.Repeat([]byte("x"), 65536)

	// A restored extent gets the owner of a neighbouring extent, its sibling. Pretend
	// that the sibling belongs to a third user.
	info, err := os.Lstat(fx.path(104))
	must(t, err)
	sibling := fakeOwner{info, *info.Sys().(*syscall.Stat_t)}
	sibling.stat.Uid = otherUID + 1
	withoutChown(t, func() {
		err = dir.(*logDir).writeFile(t.Context(), connect.TempName("S0000105.LOG"), sibling, bytes.NewReader(content))
	})
	if !errors.Is(err, fs.ErrPermission) || !errorContains(err, "changing the owner to 64008:", "like the other extents", "run mqhk as that user") {
		t.Errorf("writing the temporary file: got %v, want a permission error that names the owner", err)
	}
	must(t, dir.Discard(t.Context(), "S0000105.LOG"))
	if os.Getuid() != 0 {
		return // the rest needs root
	}

	// Restore itself fails in the same way when root owns the other extents.
	withoutChown(t, func() {
		err = dir.Restore(t.Context(), "S0000105.LOG", "S0000104.LOG", 65536, bytes.NewReader(content))
	})
	if !errors.Is(err, fs.ErrPermission) || !errorContains(err, "changing the owner to root:") {
		t.Errorf("restore: got %v, want a permission error that names root", err)
	}
	if after := fx.listExtents(); !slices.Equal(before, after) {
		t.Errorf("files after the failed restore: %q, want %q", after, before)
	}
	// Root can change the owner.
	must(t, os.Chown(fx.path(104), otherUID, otherUID))
	must(t, dir.Restore(t.Context(), "S0000105.LOG", "S0000104.LOG", 65536, bytes.NewReader(content)))
	info, err = os.Lstat(fx.path(105))
	must(t, err)
	if stat := info.Sys().(*syscall.Stat_t); stat.Uid != otherUID || stat.Gid != otherUID || info.Mode() != 0o640 && info.Mode() != 0o660 {
		t.Errorf("restored extent has owner %d:%d and mode %s", stat.Uid, stat.Gid, info.Mode())
	}
}

// A restore through shell commands also fails, and leaves no file, if chown fails. Fake
// chown and ls commands come first in PATH.
func TestRestoreCannotSetOwnerInContainer(t *testing.T) {
	bin := t.TempDir()
	must(t, os.WriteFile(bin+"/chown", []byte("#!/bin/sh\necho 'chown: changing ownership: Operation not permitted' >&2\nexit 1\n"), 0o700))
	// The fake ls reports a different owner for the temporary file, so that chown is
	// needed.
	must(t, os.WriteFile(bin+"/ls", []byte("#!/bin/sh\ncase $3 in .mqhk*) echo -rw------- 1 64007 64007 65536 ;; *) exec /bin/ls \"$@\" ;; esac\n"), 0o700))
	fx := newFixture(t, defaultManager(), "env", "PATH="+bin+":"+os.Getenv("PATH"))
	must(t, os.Remove(fx.path(105)))
	before := fx.listExtents()
	dir := fx.openDir()
	err := dir.Restore(t.Context(), "S0000105.LOG", "S0000104.LOG", 65536, bytes.NewReader(make([]byte, 65536)))
	if !errorContains(err, "Operation not permitted") {
		t.Errorf("restore: got %v, want the error of chown", err)
	}
	if after := fx.listExtents(); !slices.Equal(before, after) {
		t.Errorf("files after the failed restore: %q, want %q", after, before)
	}
}

func TestRestoreCopiesOwnerAndMode(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, fx *fixture) {
		must(t, os.Remove(fx.path(105)))
		must(t, os.Chmod(fx.path(104), 0o640))
		if os.Getuid() == 0 {
			must(t, os.Chown(fx.path(104), otherUID, otherUID+1))
		}
		must(t, fx.openDir().Restore(t.Context(), "S0000105.LOG", "S0000104.LOG", 65536, bytes.NewReader(make([]byte, 65536))))
		var got, want syscall.Stat_t
		must(t, errors.Join(syscall.Stat(fx.path(105), &got), syscall.Stat(fx.path(104), &want)))
		if got.Uid != want.Uid || got.Gid != want.Gid || got.Mode != want.Mode || got.Nlink != 1 {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestRestoreReplacesFileOfInterruptedRestore(t *testing.T) {
	fx := newFixture(t, defaultManager())
	must(t, os.Rename(fx.path(105), filepath.Join(fx.logDir, connect.TempName("S0000105.LOG"))))
	content := bytes.Repeat([]byte("x"), 65536)
	must(t, fx.openDir().Restore(t.Context(), "S0000105.LOG", "S0000104.LOG", 65536, bytes.NewReader(content)))
	if got, err := os.ReadFile(fx.path(105)); !bytes.Equal(got, content) {
		t.Errorf("the extent has other content: %v", err)
	}
}
