package pluginhost

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// sweep removes the socket directories of dead hosts, that is, of mqhk processes that
// started a plugin and died. Such a directory is named mqhk-N and holds the lock file
// "owner" (at first "owner.new"). The temporary directory is shared, so sweep must not
// open or remove files that a host did not create, whatever their names. Opening a FIFO
// would hang.
func TestSweepIgnoresUnrelatedFiles(t *testing.T) {
	t.Parallel()
	outside := filepath.Join(t.TempDir(), "target")
	pipe := filepath.Join(t.TempDir(), "pipe")
	write := func(path string) {
		t.Helper()
		if err := os.WriteFile(path, []byte("precious"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	link := func(to, path string) {
		t.Helper()
		if err := os.Symlink(to, path); err != nil {
			t.Fatal(err)
		}
	}
	write(outside)
	if err := unix.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	tests := []struct {
		name, dir string
		mode      os.FileMode
		populate  func(t *testing.T, dir string)
	}{
		{"unrelated name with the same prefix", "mqhk-9.4-fixpack", 0o700, func(_ *testing.T, dir string) { write(dir + "/owner") }},
		{"suffix after the number", "mqhk-1.old", 0o700, func(_ *testing.T, dir string) { write(dir + "/owner") }},
		{"readable by others", "mqhk-1", 0o755, func(_ *testing.T, dir string) { write(dir + "/owner") }},
		{"directory of another user", "mqhk-2", 0o700, func(t *testing.T, dir string) {
			write(dir + "/owner")
			if err := os.Chown(dir, 12345, -1); err != nil {
				t.Skip(err)
			}
		}},
		{"lock file of another user", "mqhk-3", 0o700, func(t *testing.T, dir string) {
			write(dir + "/owner")
			if err := os.Chown(dir+"/owner", 12345, -1); err != nil {
				t.Skip(err)
			}
		}},
		{"lock file is a symlink", "mqhk-4", 0o700, func(_ *testing.T, dir string) { link(outside, dir+"/owner") }},
		{"lock file is a symlink to a FIFO", "mqhk-5", 0o700, func(_ *testing.T, dir string) { link(pipe, dir+"/owner") }},
		{"lock file is a FIFO", "mqhk-6", 0o700, func(t *testing.T, dir string) {
			if err := unix.Mkfifo(dir+"/owner", 0o600); err != nil {
				t.Fatal(err)
			}
		}},
		{"temporary lock file is a symlink", "mqhk-7", 0o700, func(_ *testing.T, dir string) { link(outside, dir+"/owner.new") }},
		{"empty directory of another user", "mqhk-8", 0o700, func(t *testing.T, dir string) {
			if err := os.Chown(dir, 12345, -1); err != nil {
				t.Skip(err)
			}
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			base := t.TempDir()
			dir := filepath.Join(base, test.dir)
			if err := os.Mkdir(dir, test.mode); err != nil {
				t.Fatal(err)
			}
			test.populate(t, dir)
			// mqhk-99 stands for the sweeping host's own directory. The later time makes
			// dir old enough to be removed.
			sweep(filepath.Join(base, "mqhk-99"), time.Now().Add(2*sweepAfter))
			if _, err := os.Lstat(dir); err != nil {
				t.Errorf("the directory was removed: %v", err)
			}
		})
	}
	t.Run("a link to a directory", func(t *testing.T) {
		base, target := t.TempDir(), filepath.Join(t.TempDir(), "mqhk-1")
		if err := os.Mkdir(target, 0o700); err != nil {
			t.Fatal(err)
		}
		write(target + "/owner")
		link(target, base+"/mqhk-1")
		sweep(filepath.Join(base, "mqhk-99"), time.Now().Add(2*sweepAfter))
		if _, err := os.Stat(target + "/owner"); err != nil {
			t.Errorf("a file behind the link was removed: %v", err)
		}
	})
	// Removing a directory must not follow the links inside it.
	t.Run("a link in a swept directory", func(t *testing.T) {
		base := t.TempDir()
		dir := filepath.Join(base, "mqhk-1")
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		write(dir + "/owner")
		link(filepath.Dir(outside), dir+"/out")
		sweep(filepath.Join(base, "mqhk-99"), time.Now().Add(2*sweepAfter))
		if _, err := os.Lstat(dir); err == nil {
			t.Error("the directory still exists")
		}
		if _, err := os.Stat(outside); err != nil {
			t.Errorf("a file behind the link was removed: %v", err)
		}
	})
}
