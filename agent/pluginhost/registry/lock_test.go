//go:build unix

package registry

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gofrs/flock"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/policies"
)

// The fixture is defined in fixture_test.go. "fdc" and "dlq" are arbitrary names of
// third-party plugins, and "journal" is a built-in plugin. Extra arguments of installScript
// and writeScript are script lines; a comment line only changes the script's hash.

// Locking a plugin records its version and hash in the lock file. An entry that conflicts
// with the file is replaced only if Replace is set. The hashes for other platforms are
// kept if the version is the same, and dropped if it is new.
func TestLockReplaces(t *testing.T) {
	fx := newFixture(t)
	fx.installScript("fdc", "1.0")
	fx.mustLock("fdc")
	const other = "plan9/386"
	fx.must(os.WriteFile(filepath.Join(fx.Config, policies.LockName), []byte(strings.ReplaceAll(fx.lockText(), Platform(), other)), 0o644))
	fx.assertRefused(fx.startAndStop("fdc"), NotLocked)
	fx.installScript("fdc", "1.1")
	fx.assertRefused(fx.lockError("fdc"), Mismatch)
	for _, version := range []string{"1.0", "1.1"} {
		fx.installScript("fdc", version)
		_, err := fx.Lock(t.Context(), "fdc", true, nil)
		fx.must(err)
		if strings.Contains(fx.lockText(), other) != (version == "1.0") || fx.listEntry("fdc").Version != version {
			t.Errorf("after locking version %s:\n%s", version, fx.lockText())
		}
	}
}

// lockError returns the error of Lock, and fails the test if Lock succeeds.
func (fx *fixture) lockError(name string) error {
	fx.Helper()
	c, err := fx.Lock(fx.Context(), name, false, nil)
	if err == nil {
		fx.Fatalf("Lock succeeded with %+v, want an error", c)
	}
	return err
}

func TestLockRejectsPaths(t *testing.T) {
	fx := newFixture(t)
	fx.installScript("fdc", "1.0")
	fx.assertRefused(fx.lockError("x/../mqhk-plugin-fdc"), Broken)
}

// A file that is replaced after hashing is neither run nor added to the lock file.
func TestReplacedBetweenHashAndStart(t *testing.T) {
	fx := newFixture(t)
	path := fx.installScript("fdc", "1.0")
	hash, err := pluginhost.Hash(path)
	fx.must(err)
	ranFile := filepath.Join(t.TempDir(), "ran")
	fx.installScript("fdc", "1.0", "touch "+ranFile)
	_, err = fx.start(t.Context(), Entry{Name: "fdc", SHA256: hash, Path: path}, nil)
	fx.assertRefused(err, Mismatch)
	if _, err := os.Stat(ranFile); err == nil {
		t.Error("the replacement was executed")
	}
}

// A plugin that fails to start or reports an invalid version is not added to the lock
// file.
func TestFailingPluginIsNotLocked(t *testing.T) {
	fx := newFixture(t)
	fx.installScript("fdc", "1.0", "echo no such library >&2", "exit 3")
	var startErr *pluginhost.StartError
	if err := fx.lockError("fdc"); !errors.As(err, &startErr) || !strings.Contains(err.Error(), "no such library") {
		t.Errorf("got %v, want a StartError with the script's output", err)
	}
	fx.installScript("dlq", "1.0 beta")
	fx.assertRefused(fx.lockError("dlq"), Broken)
	if fx.lockText() != "" {
		t.Errorf("something was locked:\n%s", fx.lockText())
	}
}

// No entry is lost when several processes add plugins to the lock file concurrently.
func TestConcurrentLock(t *testing.T) {
	fx := newFixture(t)
	fx.Settings.Directory = fx.Config // the helper processes use one directory for both
	self, err := os.Executable()
	fx.must(err)
	var commands []*exec.Cmd
	var names []string
	for i := range 3 {
		name := fmt.Sprintf("plugin%d", i)
		fx.installScript(name, "1.0")
		// With the argument "lock", the test binary locks one plugin and exits.
		cmd := exec.Command(self, "lock", fx.Config, name)
		cmd.Stderr = os.Stderr
		commands, names = append(commands, cmd), append(names, name)
	}
	for _, cmd := range commands {
		testrun.Start(t, cmd)
	}
	for _, cmd := range commands {
		if err := cmd.Wait(); err != nil {
			t.Error(err)
		}
	}
	lock, err := ReadLock(fx.Config)
	fx.must(err)
	for _, name := range names {
		if _, ok := lock.Find(name); !ok {
			t.Errorf("%s is not in\n%s", name, fx.lockText())
		}
	}
	fx.assertNoTempFiles()
}

func (fx *fixture) assertNoTempFiles() {
	fx.Helper()
	files, err := filepath.Glob(filepath.Join(fx.Config, "."+policies.LockName+".*"))
	fx.must(err)
	for _, file := range files {
		if !strings.HasSuffix(file, ".busy") {
			fx.Errorf("temporary file %s remains", file)
		}
	}
}

// While another process holds the edit lock (the ".busy" file), which serializes changes
// to the lock file, acquireEditLock gives up when its context expires.
func TestEditLockTimeout(t *testing.T) {
	fx := newFixture(t)
	fx.installScript("fdc", "1.0")
	other := flock.New(filepath.Join(fx.Config, "."+policies.LockName+".busy"))
	if ok, err := other.TryLock(); !ok || err != nil {
		t.Fatal(ok, err)
	}
	defer other.Close()
	ctx, cancel := context.WithTimeoutCause(t.Context(), 50*time.Millisecond, errors.New("waited enough"))
	defer cancel()
	release, err := acquireEditLock(ctx, filepath.Join(fx.Config, policies.LockName))
	if err == nil {
		release()
		t.Fatal("the edit lock was acquired twice")
	}
	if fx.lockText() != "" {
		t.Error("the lock file was changed")
	}
}

// Editing preserves a symbolic link to the lock file, and the file's mode.
func TestLockFileIsALink(t *testing.T) {
	fx := newFixture(t)
	fx.installScript("fdc", "1.0")
	target := filepath.Join(t.TempDir(), "ours.hcl")
	fx.must(os.WriteFile(target, []byte("# kept elsewhere\n"), 0o640))
	link := filepath.Join(fx.Config, policies.LockName)
	fx.must(os.Symlink(target, link))
	fx.mustLock("fdc")
	if info, err := os.Lstat(link); err != nil || info.Mode()&os.ModeSymlink == 0 {
		t.Errorf("the symbolic link was replaced: %v, %v", info, err)
	}
	info, err := os.Stat(target)
	fx.must(err)
	if info.Mode().Perm() != 0o640 || !strings.HasPrefix(fx.lockText(), "# kept elsewhere\n\nplugin \"fdc\"") {
		t.Errorf("want mode 0640 and the original comment followed by the new entry, got mode %v and\n%s", info.Mode(), fx.lockText())
	}
	fx.must(fx.startAndStop("fdc"))
}
