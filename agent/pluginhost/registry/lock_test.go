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

// A conflicting entry is replaced only on request. Hashes for other platforms are kept
// for the same version and dropped for a new one.
func TestLockReplaces(t *testing.T) {
	s := newSite(t)
	aix := filepath.Join(t.TempDir(), "mqhk-plugin-fdc")
	s.writeScript(aix, "fdc", "1.0", "# for aix")
	onAIX := LockOptions{Plugin: aix, Platform: "aix/ppc64"}

	refused := s.lockError(onAIX)
	s.assertRefused(refused, NotLocked) // its version is not known yet
	s.installScript("fdc", "1.0")
	first := s.mustLock(LockOptions{Plugin: "fdc"})
	other := s.mustLock(onAIX)
	if !other.Changed || other.Version != "1.0" || other.Elsewhere {
		t.Errorf("got %+v", other)
	}
	before := s.lockText()
	if second := s.mustLock(LockOptions{Plugin: "fdc"}); second.Changed || s.lockText() != before {
		t.Errorf("locked twice: %+v", second)
	}

	s.installScript("fdc", "1.0", "# built anew")
	conflict := s.lockConflict(LockOptions{Plugin: "fdc"})
	if want := "mqhk plugin lock --replace fdc"; conflict.ReplaceCommand != want {
		t.Errorf("got %q, want %q", conflict.ReplaceCommand, want)
	}
	if s.lockText() != before {
		t.Error("the entry was replaced without Replace")
	}
	rebuilt := s.mustLock(LockOptions{Plugin: "fdc", Replace: true})
	if !rebuilt.Changed || rebuilt.SHA256 == first.SHA256 || len(rebuilt.Dropped) > 0 {
		t.Errorf("got %+v", rebuilt)
	}

	s.installScript("fdc", "1.1")
	s.lockConflict(LockOptions{Plugin: "fdc"})
	next := s.mustLock(LockOptions{Plugin: "fdc", Replace: true})
	if !next.Changed || len(next.Dropped) != 1 || next.Dropped[0] != "aix/ppc64" {
		t.Errorf("got %+v", next)
	}
	s.must(s.startAndStop("fdc"))
	s.writeScript(aix, "fdc", "1.1", "# for aix")
	s.mustLock(onAIX)
	s.writeScript(aix, "fdc", "1.1", "# for aix, built anew")
	s.lockConflict(onAIX)
	onAIX.Replace = true
	s.mustLock(onAIX)
	lock, err := ReadLock(s.Config)
	s.must(err)
	if p, _ := lock.Find("fdc"); len(p.SHA256) != 2 || p.Version != "1.1" {
		t.Errorf("final entry: %+v", p)
	}
}

func (s *site) lockError(opts LockOptions) error {
	s.Helper()
	c, err := s.Lock(s.Context(), opts)
	if err == nil {
		s.Fatalf("locked: %+v", c)
	}
	return err
}

// lockConflict checks that locking fails with a conflict that shows both entries.
func (s *site) lockConflict(opts LockOptions) *ConflictError {
	s.Helper()
	err := s.lockError(opts)
	var conflict *ConflictError
	if !errors.As(err, &conflict) {
		s.Fatalf("got %v", err)
	}
	for _, p := range []policies.LockedPlugin{conflict.Old, conflict.New} {
		if !strings.Contains(err.Error(), p.SHA256[conflict.Platform]) || !strings.Contains(err.Error(), p.Version) {
			s.Errorf("%v does not show %+v", err, p)
		}
	}
	return conflict
}

func TestLockRejectsInvalidOptions(t *testing.T) {
	s := newSite(t)
	s.installScript("fdc", "1.0")
	for name, opts := range map[string]LockOptions{
		"a name with a path in it":    {Plugin: "../plugins/mqhk-plugin-fdc/../../x"},
		"a file without the prefix":   {Plugin: filepath.Join(s.Settings.Directory, "fdc")},
		"an upper case name":          {Plugin: "FDC"},
		"an empty name":               {Plugin: ""},
		"the current platform":        {Plugin: s.path("fdc"), Platform: Platform()},
		"a name for another platform": {Plugin: "fdc", Platform: "aix/ppc64"},
		"a malformed platform":        {Plugin: s.path("fdc"), Platform: "aix"},
		"a platform with a newline":   {Plugin: s.path("fdc"), Platform: "aix/ppc64\n"},
	} {
		var refused *RefusedError
		if err := s.lockError(opts); !errors.As(err, &refused) {
			t.Errorf("%s: %v", name, err)
		}
	}
	s.assertRefused(s.lockError(LockOptions{Plugin: "absent"}), Missing)
	s.assertRefused(s.lockError(LockOptions{Plugin: "journal"}), Shadows)
	s.assertRefused(s.lockError(LockOptions{Plugin: "./mqhk-plugin-Journal"}), Shadows)
	if s.lockText() != "" {
		t.Errorf("something was locked:\n%s", s.lockText())
	}
	// A file outside the plugin directory can be locked, but is not started.
	elsewhere := filepath.Join(t.TempDir(), "mqhk-plugin-dlq")
	s.writeScript(elsewhere, "dlq", "1.0")
	if c := s.mustLock(LockOptions{Plugin: elsewhere}); !c.Elsewhere {
		t.Errorf("got %+v", c)
	}
	s.assertRefused(s.startAndStop("dlq"), Missing)
}

// A file that is replaced after hashing is neither run nor locked.
func TestReplacedBetweenHashAndStart(t *testing.T) {
	s := newSite(t)
	path := s.installScript("fdc", "1.0")
	hash, err := pluginhost.Hash(path)
	s.must(err)
	ranFile := filepath.Join(t.TempDir(), "ran")
	s.installScript("fdc", "1.0", "touch "+ranFile)
	c := Change{Name: "fdc", SHA256: hash, File: path}
	s.assertRefused(s.readVersion(t.Context(), &c, nil), Differs)
	if _, err := os.Stat(ranFile); err == nil {
		t.Error("the replacement was executed")
	}
}

// While the file is swapped continuously, only the locked version ever runs.
func TestConcurrentFileSwap(t *testing.T) {
	s := newSite(t)
	s.installScript("fdc", "1.0")
	s.mustLock(LockOptions{Plugin: "fdc"})
	ranFile := filepath.Join(t.TempDir(), "ran")
	good, evil := filepath.Join(t.TempDir(), "good"), filepath.Join(t.TempDir(), "evil")
	s.must(os.Link(s.path("fdc"), good))
	s.writeScript(evil, "fdc", "1.0", "touch "+ranFile)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() {
		var err error
		for i := 0; ctx.Err() == nil && err == nil; i++ {
			next := s.path("fdc") + ".swap"
			if err = os.Link([]string{good, evil}[i%2], next); err == nil {
				err = os.Rename(next, s.path("fdc"))
			}
			_ = os.Remove(next) // rename is a no-op for two links to the same file
			time.Sleep(time.Millisecond)
		}
		done <- err
	}()
	started, refused := 0, 0
	for i := 0; i < 200 && (i < 20 || started == 0 || refused == 0); i++ {
		if err := s.startAndStop("fdc"); err == nil {
			started++
		} else {
			s.assertRefused(err, Differs)
			refused++
		}
	}
	cancel()
	s.must(<-done)
	if _, err := os.Stat(ranFile); err == nil {
		t.Error("the unlocked file was executed")
	}
	t.Logf("started %d times, refused %d times", started, refused)
}

func TestFailingPluginIsNotLocked(t *testing.T) {
	s := newSite(t)
	s.installScript("fdc", "1.0", "echo no such library >&2", "exit 3")
	var failed *pluginhost.StartError
	if err := s.lockError(LockOptions{Plugin: "fdc"}); !errors.As(err, &failed) || !strings.Contains(err.Error(), "no such library") {
		t.Errorf("got %v", err)
	}
	s.installScript("dlq", "1.0 beta")
	s.assertRefused(s.lockError(LockOptions{Plugin: "dlq"}), Broken)
	if s.lockText() != "" {
		t.Errorf("something was locked:\n%s", s.lockText())
	}
}

// No entry is lost when several processes lock concurrently.
func TestConcurrentLock(t *testing.T) {
	s := newSite(t)
	s.Settings.Directory = s.Config // the helper processes use one directory for both
	self, err := os.Executable()
	s.must(err)
	var all []*exec.Cmd
	var names []string
	for i := range 6 {
		name := fmt.Sprintf("plugin%d", i)
		s.installScript(name, "1.0")
		cmd := exec.Command(self, "lock", s.Config, name)
		cmd.Stderr = os.Stderr
		all, names = append(all, cmd), append(names, name)
	}
	for _, cmd := range all {
		s.must(cmd.Start())
	}
	for _, cmd := range all {
		if err := cmd.Wait(); err != nil {
			t.Error(err)
		}
	}
	lock, err := ReadLock(s.Config)
	s.must(err)
	for _, name := range names {
		if _, ok := lock.Find(name); !ok {
			t.Errorf("%s is not in\n%s", name, s.lockText())
		}
	}
	s.assertNoTempFiles()
}

func (s *site) assertNoTempFiles() {
	s.Helper()
	files, err := filepath.Glob(filepath.Join(s.Config, "."+policies.LockName+".*"))
	s.must(err)
	for _, file := range files {
		if !strings.HasSuffix(file, ".busy") {
			s.Errorf("temporary file %s remains", file)
		}
	}
}

func TestEditLockTimeout(t *testing.T) {
	s := newSite(t)
	s.installScript("fdc", "1.0")
	other := flock.New(filepath.Join(s.Config, "."+policies.LockName+".busy"))
	if ok, err := other.TryLock(); !ok || err != nil {
		t.Fatal(ok, err)
	}
	defer other.Close()
	ctx, cancel := context.WithTimeoutCause(t.Context(), 50*time.Millisecond, errors.New("waited enough"))
	defer cancel()
	release, err := acquireEditLock(ctx, filepath.Join(s.Config, policies.LockName))
	if err == nil {
		release()
		t.Fatal("the edit lock was acquired twice")
	}
	if s.lockText() != "" {
		t.Error("the lock file was changed")
	}
}

// Editing preserves a symbolic link to the lock file, and the file's mode.
func TestLockFileIsALink(t *testing.T) {
	s := newSite(t)
	s.installScript("fdc", "1.0")
	target := filepath.Join(t.TempDir(), "ours.hcl")
	s.must(os.WriteFile(target, []byte("# kept elsewhere\n"), 0o640))
	link := filepath.Join(s.Config, policies.LockName)
	s.must(os.Symlink(target, link))
	s.mustLock(LockOptions{Plugin: "fdc"})
	if info, err := os.Lstat(link); err != nil || info.Mode()&os.ModeSymlink == 0 {
		t.Errorf("the link is %v, %v", info, err)
	}
	info, err := os.Stat(target)
	s.must(err)
	if info.Mode().Perm() != 0o640 || !strings.HasPrefix(s.lockText(), "# kept elsewhere\n\nplugin \"fdc\"") {
		t.Errorf("mode %v:\n%s", info.Mode(), s.lockText())
	}
	s.must(s.startAndStop("fdc"))
}
