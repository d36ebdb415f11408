package pluginhost

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/gofrs/flock"
)

// A host (an mqhk process that runs a plugin) holds a file lock in the plugin's socket
// directory. sweep removes the directories of dead hosts, including hosts killed before
// they took the lock. It keeps the directories of running hosts, those just created and
// those that no host created.
func TestSweep(t *testing.T) {
	base := t.TempDir()
	const hasLockFile, noLockFile = true, false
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
	dead := makeDir("mqhk-1", hasLockFile)
	alive := makeDir("mqhk-2", noLockFile) // lockSocketDir creates the lock file
	withoutLockFile := makeDir("mqhk-3", noLockFile)
	otherName := makeDir("mqhk-state", hasLockFile)
	lock, err := lockSocketDir(alive)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = lock.Unlock() })
	// the directory of the host that sweeps
	ownDir := makeDir("mqhk-4", hasLockFile)

	// A host first creates an empty directory, and then locks a temporary lock file in it.
	empty := filepath.Join(base, "mqhk-5")
	tempUnlocked := filepath.Join(base, "mqhk-6")
	tempLocked := filepath.Join(base, "mqhk-7")
	withUnrelatedFile := filepath.Join(base, "mqhk-8")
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
	// A new directory that is not locked yet may belong to a host that is just starting.
	sweep(ownDir, time.Now())
	for _, dir := range []string{empty, tempUnlocked} {
		if _, err := os.Stat(dir); err != nil {
			t.Errorf("a new directory was swept: %v", err)
		}
	}
	// Where open files cannot be renamed (Windows), even a directory with an unlocked
	// lock file is kept while it is new.
	if !canRenameOpenFiles {
		if _, err := os.Stat(dead); err != nil {
			t.Errorf("a new directory was swept: %v", err)
		}
	}
	// Later, such a directory counts as abandoned.
	sweep(ownDir, time.Now().Add(2*sweepAfter))
	for _, dir := range []string{dead, empty, tempUnlocked} {
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("directory %s of a dead host was not swept", dir)
		}
	}
	for _, dir := range []string{alive, withoutLockFile, otherName, ownDir, tempLocked, withUnrelatedFile} {
		if _, err := os.Stat(dir); err != nil {
			t.Errorf("a directory that must be kept was swept: %v", err)
		}
	}
}
