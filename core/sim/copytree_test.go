package sim

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// A copy preserves empty directories and permissions, and is never mixed with existing
// files.
func TestCopyAndReplaceTree(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("requires Unix permissions")
	}
	dir := t.TempDir()
	from, to := filepath.Join(dir, "QM1"), filepath.Join(dir, "backup", "data")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.MkdirAll(filepath.Join(from, "queues", "A"), 0o700))
	must(os.Mkdir(filepath.Join(from, "empty"), 0o500))
	must(os.WriteFile(filepath.Join(from, "qm.ini"), []byte("Log:\n"), 0o640))
	must(os.WriteFile(filepath.Join(from, "queues", "A", "q"), []byte("messages"), 0o600))
	must(copyTree(from, to))
	if err := copyTree(from, to); !errors.Is(err, fs.ErrExist) {
		t.Errorf("copy to an existing directory: %v, want ErrExist", err)
	}
	must(os.WriteFile(filepath.Join(from, "queues", "A", "q"), []byte("newer"), 0o600))
	must(os.WriteFile(filepath.Join(from, "queues", "late"), nil, 0o600))
	must(replaceTree(to, from))
	for name, want := range map[string]string{"qm.ini": "-rw-r----- Log:\n", "queues/A/q": "-rw------- messages"} {
		content, err := os.ReadFile(filepath.Join(from, name))
		must(err)
		info, err := os.Stat(filepath.Join(from, name))
		must(err)
		if got := info.Mode().String() + " " + string(content); got != want {
			t.Errorf("mode and content of %s = %q, want %q", name, got, want)
		}
	}
	if info, err := os.Stat(filepath.Join(from, "empty")); err != nil || info.Mode().Perm() != 0o500 {
		t.Errorf("empty directory: %v, error %v; want mode 0500", info, err)
	}
	if _, err := os.Stat(filepath.Join(from, "queues", "late")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("file created after the copy: %v, want ErrNotExist", err)
	}
	if err := replaceTree(filepath.Join(dir, "nowhere"), from); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing source: %v, want ErrNotExist", err)
	}
	if _, err := os.Stat(filepath.Join(from, "qm.ini")); err != nil {
		t.Errorf("a failed replaceTree removed the destination: %v", err)
	}
	must(os.Symlink("qm.ini", filepath.Join(from, "link")))
	if err := copyTree(from, filepath.Join(dir, "second")); err == nil {
		t.Error("copying a tree with a symbolic link succeeded, want an error")
	}
}
