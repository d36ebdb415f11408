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
	aix := filepath.Join(t.TempDir(), "mqhk-plugin-fdc")
	fx.writeScript(aix, "fdc", "1.0", "# for aix")
	onAIX := LockOptions{Plugin: aix, Platform: "aix/ppc64"}

	// A file for another platform cannot be run, so its version is unknown until the plugin
	// has been locked on this platform.
	fx.assertRefused(fx.lockError(onAIX), NotLocked)
	fx.installScript("fdc", "1.0")
	first := fx.mustLock(LockOptions{Plugin: "fdc"})
	aixChange := fx.mustLock(onAIX)
	if !aixChange.Changed || aixChange.Version != "1.0" || aixChange.OutsidePluginDir {
		t.Errorf("locking for AIX = %+v, want a change with version 1.0", aixChange)
	}
	before := fx.lockText()
	if second := fx.mustLock(LockOptions{Plugin: "fdc"}); second.Changed || fx.lockText() != before {
		t.Errorf("locking the same file again = %+v, want no change", second)
	}

	// A rebuilt file has the same version but another hash.
	fx.installScript("fdc", "1.0", "# built anew")
	conflict := fx.lockConflict(LockOptions{Plugin: "fdc"})
	if want := "mqhk plugin lock --replace fdc"; conflict.ReplaceCommand != want {
		t.Errorf("ReplaceCommand = %q, want %q", conflict.ReplaceCommand, want)
	}
	if fx.lockText() != before {
		t.Error("the entry was replaced without Replace")
	}
	rebuilt := fx.mustLock(LockOptions{Plugin: "fdc", Replace: true})
	if !rebuilt.Changed || rebuilt.SHA256 == first.SHA256 || len(rebuilt.Dropped) > 0 {
		t.Errorf("locking the rebuilt file = %+v, want a new hash and no dropped platforms", rebuilt)
	}

	// A new version invalidates the hash for AIX.
	fx.installScript("fdc", "1.1")
	fx.lockConflict(LockOptions{Plugin: "fdc"})
	next := fx.mustLock(LockOptions{Plugin: "fdc", Replace: true})
	if !next.Changed || len(next.Dropped) != 1 || next.Dropped[0] != "aix/ppc64" {
		t.Errorf("locking the next version = %+v, want the AIX hash dropped", next)
	}
	fx.must(fx.startAndStop("fdc"))
	// The file for another platform also needs Replace once it has changed.
	fx.writeScript(aix, "fdc", "1.1", "# for aix")
	fx.mustLock(onAIX)
	fx.writeScript(aix, "fdc", "1.1", "# for aix, built anew")
	fx.lockConflict(onAIX)
	onAIX.Replace = true
	fx.mustLock(onAIX)
	lock, err := ReadLock(fx.Config)
	fx.must(err)
	if p, _ := lock.Find("fdc"); len(p.SHA256) != 2 || p.Version != "1.1" {
		t.Errorf("final entry = %+v, want version 1.1 with hashes for two platforms", p)
	}
}

// lockError returns the error of Lock, and fails the test if Lock succeeds.
func (fx *fixture) lockError(opts LockOptions) error {
	fx.Helper()
	c, err := fx.Lock(fx.Context(), opts)
	if err == nil {
		fx.Fatalf("Lock succeeded with %+v, want an error", c)
	}
	return err
}

// lockConflict checks that locking fails with a conflict that shows both entries.
func (fx *fixture) lockConflict(opts LockOptions) *ConflictError {
	fx.Helper()
	err := fx.lockError(opts)
	var conflict *ConflictError
	if !errors.As(err, &conflict) {
		fx.Fatalf("got %v, want a ConflictError", err)
	}
	for _, p := range []policies.LockedPlugin{conflict.Old, conflict.New} {
		if !strings.Contains(err.Error(), p.SHA256[conflict.Platform]) || !strings.Contains(err.Error(), p.Version) {
			fx.Errorf("%v does not show %+v", err, p)
		}
	}
	return conflict
}

func TestLockRejectsInvalidOptions(t *testing.T) {
	fx := newFixture(t)
	fx.installScript("fdc", "1.0")
	for name, opts := range map[string]LockOptions{
		"a name with a path in it":    {Plugin: "../plugins/mqhk-plugin-fdc/../../x"},
		"a file without the prefix":   {Plugin: filepath.Join(fx.Settings.Directory, "fdc")},
		"an upper case name":          {Plugin: "FDC"},
		"an empty name":               {Plugin: ""},
		"the current platform":        {Plugin: fx.path("fdc"), Platform: Platform()},
		"a name for another platform": {Plugin: "fdc", Platform: "aix/ppc64"},
		"a malformed platform":        {Plugin: fx.path("fdc"), Platform: "aix"},
		"a platform with a newline":   {Plugin: fx.path("fdc"), Platform: "aix/ppc64\n"},
	} {
		var refused *RefusedError
		if err := fx.lockError(opts); !errors.As(err, &refused) {
			t.Errorf("%s: got %v, want a RefusedError", name, err)
		}
	}
	fx.assertRefused(fx.lockError(LockOptions{Plugin: "absent"}), Missing)
	fx.assertRefused(fx.lockError(LockOptions{Plugin: "journal"}), ShadowsBuiltIn)
	fx.assertRefused(fx.lockError(LockOptions{Plugin: "./mqhk-plugin-Journal"}), ShadowsBuiltIn)
	if fx.lockText() != "" {
		t.Errorf("something was locked:\n%s", fx.lockText())
	}
	// A file outside the plugin directory can be locked, but is not started.
	outside := filepath.Join(t.TempDir(), "mqhk-plugin-dlq")
	fx.writeScript(outside, "dlq", "1.0")
	if c := fx.mustLock(LockOptions{Plugin: outside}); !c.OutsidePluginDir {
		t.Errorf("locking a file outside the plugin directory = %+v, want OutsidePluginDir set", c)
	}
	fx.assertRefused(fx.startAndStop("dlq"), Missing)
}

// A file that is replaced after hashing is neither run nor added to the lock file.
func TestReplacedBetweenHashAndStart(t *testing.T) {
	fx := newFixture(t)
	path := fx.installScript("fdc", "1.0")
	hash, err := pluginhost.Hash(path)
	fx.must(err)
	ranFile := filepath.Join(t.TempDir(), "ran")
	fx.installScript("fdc", "1.0", "touch "+ranFile)
	// readVersion is the step of Lock that runs the plugin. c holds the hash of the old
	// file.
	c := Change{Name: "fdc", SHA256: hash, File: path}
	fx.assertRefused(fx.readVersion(t.Context(), &c, nil), Mismatch)
	if _, err := os.Stat(ranFile); err == nil {
		t.Error("the replacement was executed")
	}
}

// While the plugin's file is swapped continuously, only the content recorded in the lock
// file ever runs.
func TestConcurrentFileSwap(t *testing.T) {
	fx := newFixture(t)
	fx.installScript("fdc", "1.0")
	fx.mustLock(LockOptions{Plugin: "fdc"})
	ranFile := filepath.Join(t.TempDir(), "ran")
	approved, tampered := filepath.Join(t.TempDir(), "good"), filepath.Join(t.TempDir(), "evil")
	fx.must(os.Link(fx.path("fdc"), approved))
	fx.writeScript(tampered, "fdc", "1.0", "touch "+ranFile)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() {
		var err error
		for i := 0; ctx.Err() == nil && err == nil; i++ {
			next := fx.path("fdc") + ".swap"
			if err = os.Link([]string{approved, tampered}[i%2], next); err == nil {
				err = os.Rename(next, fx.path("fdc"))
			}
			_ = os.Remove(next) // rename is a no-op for two links to the same file
			time.Sleep(time.Millisecond)
		}
		done <- err
	}()
	started, refused := 0, 0
	// Try at least 20 times, and up to 200 times until both outcomes have been seen.
	for i := 0; i < 200 && (i < 20 || started == 0 || refused == 0); i++ {
		if err := fx.startAndStop("fdc"); err == nil {
			started++
		} else {
			fx.assertRefused(err, Mismatch)
			refused++
		}
	}
	cancel()
	fx.must(<-done)
	if _, err := os.Stat(ranFile); err == nil {
		t.Error("the tampered file was executed")
	}
	t.Logf("started %d times, refused %d times", started, refused)
}

// A plugin that fails to start or reports an invalid version is not added to the lock
// file.
func TestFailingPluginIsNotLocked(t *testing.T) {
	fx := newFixture(t)
	fx.installScript("fdc", "1.0", "echo no such library >&2", "exit 3")
	var startErr *pluginhost.StartError
	if err := fx.lockError(LockOptions{Plugin: "fdc"}); !errors.As(err, &startErr) || !strings.Contains(err.Error(), "no such library") {
		t.Errorf("got %v, want a StartError with the script's output", err)
	}
	fx.installScript("dlq", "1.0 beta")
	fx.assertRefused(fx.lockError(LockOptions{Plugin: "dlq"}), Broken)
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
	for i := range 6 {
		name := fmt.Sprintf("plugin%d", i)
		fx.installScript(name, "1.0")
		// With the argument "lock", the test binary locks one plugin and exits.
		cmd := exec.Command(self, "lock", fx.Config, name)
		cmd.Stderr = os.Stderr
		commands, names = append(commands, cmd), append(names, name)
	}
	for _, cmd := range commands {
		fx.must(cmd.Start())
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
	fx.mustLock(LockOptions{Plugin: "fdc"})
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
