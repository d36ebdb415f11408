package pluginhost

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/gofrs/flock"
)

// A host holds a file lock in its socket directory while it runs. sweep removes the
// directories of dead hosts, including hosts killed before they took the lock. It keeps
// the directories of running hosts, those just created and those that no host created.
func TestSweep(t *testing.T) {
	base := t.TempDir()
	makeDir := func(name string, withLockFile bool) string {
		dir := filepath.Join(base, name)
		if err := os.MkdirAll(filepath.Join(dir, "plugin-dir1"), 0o700); err != nil {
			t.Fatal(err)
		}
		if withLockFile {
			if err := os.WriteFile(filepath.Join(dir, lockName), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		return dir
	}
	dead, alive, withoutLockFile, otherName := makeDir("mqhk-1", true), makeDir("mqhk-2", false), makeDir("mqhk-3", false), makeDir("mqhk-state", true)
	lock, err := lockSocketDir(alive)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = lock.Unlock() })
	ownDir := makeDir("mqhk-4", true)
	empty, tempUnlocked, tempLocked, withUnrelatedFile := filepath.Join(base, "mqhk-5"), filepath.Join(base, "mqhk-6"), filepath.Join(base, "mqhk-7"), filepath.Join(base, "mqhk-8")
	for dir, file := range map[string]string{empty: "", tempUnlocked: tempLockName, tempLocked: tempLockName, withUnrelatedFile: "notes"} {
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if file == "" {
			continue
		}
		if err := os.WriteFile(filepath.Join(dir, file), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	locked := flock.New(filepath.Join(tempLocked, tempLockName))
	if ok, err := locked.TryLock(); !ok || err != nil {
		t.Fatal(ok, err)
	}
	t.Cleanup(func() { _ = locked.Unlock() })
	sweep(ownDir, time.Now())
	for _, dir := range []string{empty, tempUnlocked} {
		if _, err := os.Stat(dir); err != nil {
			t.Errorf("a new directory was swept: %v", err)
		}
	}
	if !canRenameOpenFiles {
		if _, err := os.Stat(dead); err != nil {
			t.Errorf("a new directory was swept: %v", err)
		}
	}
	sweep(ownDir, time.Now().Add(2*sweepAfter))
	for _, dir := range []string{dead, empty, tempUnlocked} {
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("directory %s of a dead host was not swept", dir)
		}
	}
	for _, dir := range []string{alive, withoutLockFile, otherName, ownDir, tempLocked, withUnrelatedFile} {
		if _, err := os.Stat(dir); err != nil {
			t.Error(err)
		}
	}
}
