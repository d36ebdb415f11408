//go:build unix

package registry

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/policies"
)

// Binaries and scripts start only after they have been locked.
func TestLockedPluginStarts(t *testing.T) {
	s := newSite(t)
	for name, version := range map[string]string{"tool": "2.0.0", "script": "1.0"} {
		path := s.path(name)
		if name == "tool" {
			s.installBinary(name)
		} else {
			s.installScript(name, version)
		}
		refused := s.assertRefused(s.startAndStop(name), NotLocked)
		if want := "mqhk plugin lock " + name; refused.Fix != want || !strings.Contains(refused.Error(), want) {
			t.Errorf("%v does not name %s", refused, want)
		}
		if e := s.listEntry(name); e.State != NotLocked || e.Version != "" || e.Fix != refused.Fix {
			t.Errorf("before: %+v", e)
		}
		hash, err := pluginhost.Hash(path)
		s.must(err)
		want := Change{Name: name, Version: version, Protocol: 1, Platform: Platform(), SHA256: hash,
			File: path, LockFile: filepath.Join(s.Config, policies.LockName), Changed: true}
		if diff := cmp.Diff(want, s.mustLock(LockOptions{Plugin: name})); diff != "" {
			t.Error(diff)
		}
		process, err := s.Start(t.Context(), name, nil)
		s.must(err)
		if process.SHA256() != hash || process.Describe().Version != version {
			t.Errorf("runs %s, version %s", process.SHA256(), process.Describe().Version)
		}
		s.must(process.Stop())
		wantEntry := Entry{Name: name, Version: version, Origin: path, SHA256: hash, State: Locked}
		if diff := cmp.Diff(wantEntry, s.listEntry(name)); diff != "" {
			t.Error(diff)
		}
	}
}

func TestBuiltInNeedsNoLock(t *testing.T) {
	s := newSite(t)
	source, err := s.Source("journal")
	if diff := cmp.Diff(pluginhost.SelfExec("journal"), source); diff != "" || err != nil {
		t.Error(diff, err)
	}
}

// The error shows both hashes and the command that would allow the new file.
func TestChangedPluginIsNotStarted(t *testing.T) {
	s := newSite(t)
	s.installScript("fdc", "1.0")
	before := s.mustLock(LockOptions{Plugin: "fdc"})
	ranFile := filepath.Join(t.TempDir(), "ran")
	s.installScript("fdc", "1.0", "touch "+ranFile)
	refused := s.assertRefused(s.startAndStop("fdc"), Differs)
	now := s.listEntry("fdc")
	for _, want := range []string{before.SHA256, now.SHA256, "mqhk plugin lock --replace fdc"} {
		if !strings.Contains(refused.Error(), want) {
			t.Errorf("%v does not name %s", refused, want)
		}
	}
	if now.State != Differs || now.Fix != refused.Fix || !strings.Contains(now.Reason, before.SHA256) {
		t.Errorf("listed as %+v", now)
	}
	if _, err := os.Stat(ranFile); err == nil {
		t.Error("the changed file was executed")
	}
}

// An unchanged script is refused if the program it calls reports another version.
func TestOtherVersionIsNotStarted(t *testing.T) {
	s := newSite(t)
	versionFile := filepath.Join(t.TempDir(), "version")
	s.must(os.WriteFile(versionFile, []byte("1.0"), 0o600))
	self, err := os.Executable()
	s.must(err)
	s.must(os.WriteFile(s.path("fdc"), []byte("#!/bin/sh\nexec '"+self+"' serve fdc \"$(cat "+versionFile+")\"\n"), 0o755))
	s.mustLock(LockOptions{Plugin: "fdc"})
	s.must(s.startAndStop("fdc"))
	s.must(os.WriteFile(versionFile, []byte("1.1"), 0o600))
	refused := s.assertRefused(s.startAndStop("fdc"), Differs)
	if !strings.Contains(refused.Reason, `"1.1"`) || !strings.Contains(refused.Reason, `"1.0"`) {
		t.Errorf("got %v", refused)
	}
}

func TestLockRejectsNameMismatch(t *testing.T) {
	s := newSite(t)
	s.writeScript(s.path("fdc"), "journal", "1.0")
	if _, err := s.Lock(t.Context(), LockOptions{Plugin: "fdc"}); !errors.As(err, new(*pluginhost.StartError)) {
		t.Errorf("got %v", err)
	}
	if text := s.lockText(); text != "" {
		t.Errorf("locked:\n%s", text)
	}
}

// The target of a symbolic link is hashed and run.
func TestLinkedPlugin(t *testing.T) {
	s := newSite(t)
	target := filepath.Join(t.TempDir(), "fdc-1.0")
	s.writeScript(target, "fdc", "1.0")
	s.must(os.Symlink(target, s.path("fdc")))
	s.mustLock(LockOptions{Plugin: "fdc"})
	s.must(s.startAndStop("fdc"))
	s.must(os.Remove(s.path("fdc")))
	s.must(os.Symlink("/bin/sh", s.path("fdc")))
	s.assertRefused(s.startAndStop("fdc"), Differs)
}

// A world-writable plugin directory is refused, even if it is sticky.
func TestWorldWritableDirectory(t *testing.T) {
	s := newSite(t)
	s.installScript("fdc", "1.0")
	s.mustLock(LockOptions{Plugin: "fdc"})
	s.must(os.Chmod(s.Settings.Directory, os.ModeSticky|0o777))
	refused := s.assertRefused(s.startAndStop("fdc"), Writable)
	if !strings.Contains(refused.Reason, s.Settings.Directory) {
		t.Errorf("got %v", refused)
	}
	if e := s.listEntry("fdc"); e.State != Writable {
		t.Errorf("listed as %+v", e)
	}
	parent := filepath.Dir(s.Settings.Directory)
	s.must(os.Chmod(s.Settings.Directory, 0o755))
	s.must(os.Chmod(parent, 0o777)) // anyone could rename the plugin directory
	s.assertRefused(s.startAndStop("fdc"), Writable)
	s.must(os.Chmod(parent, os.ModeSticky|0o777)) // the sticky bit prevents that
	s.must(s.startAndStop("fdc"))
}

// A lock file that is world-writable, truncated or invalid allows no plugin, and the
// listing shows why.
func TestInvalidLockFile(t *testing.T) {
	s := newSite(t)
	s.installScript("fdc", "1.0")
	s.mustLock(LockOptions{Plugin: "fdc"})
	file := filepath.Join(s.Config, policies.LockName)
	valid := s.lockText()
	s.must(os.Chmod(file, 0o646))
	s.assertLockFileRejected("is world-writable")
	s.must(os.Chmod(file, 0o644))
	s.must(os.Chmod(s.Config, 0o777))
	s.assertLockFileRejected("is world-writable")
	s.must(os.Chmod(s.Config, 0o755))
	s.must(s.startAndStop("fdc"))
	s.must(os.WriteFile(file, []byte(valid[:len(valid)/2]), 0o600))
	s.assertLockFileRejected("")
	s.must(os.WriteFile(file, []byte(valid+valid[strings.Index(valid, `plugin "`):]), 0o600))
	s.assertLockFileRejected("plugin locked twice")
}

// assertLockFileRejected checks that listing, starting and locking all fail.
func (s *site) assertLockFileRejected(reason string) {
	s.Helper()
	before := s.lockText()
	list, err := s.List()
	var diags policies.Diagnostics
	if !errors.As(err, &diags) || !strings.Contains(err.Error(), reason) || len(list) != 1 || list[0].State != Broken {
		s.Errorf("listed as %+v with %v", list, err)
	}
	if err := s.startAndStop("fdc"); !errors.As(err, &diags) {
		s.Errorf("starting: %v", err)
	}
	if _, err := s.Lock(s.Context(), LockOptions{Plugin: "fdc", Replace: true}); !errors.As(err, &diags) {
		s.Errorf("locking: %v", err)
	}
	if s.lockText() != before {
		s.Error("the lock file was changed")
	}
}

func TestNoConfiguration(t *testing.T) {
	s := newSite(t)
	s.installScript("fdc", "1.0")
	s.Config = ""
	s.assertRefused(s.startAndStop("fdc"), NotLocked)
	if e := s.listEntry("fdc"); e.State != NotLocked || e.Fix != "" {
		t.Errorf("listed as %+v", e)
	}
	if _, err := s.Lock(t.Context(), LockOptions{Plugin: "fdc"}); !errors.Is(err, ErrNoConfiguration) {
		t.Errorf("locking: %v", err)
	}
}

// A locked plugin is listed as missing if its file or the plugin directory is absent.
func TestLockedAndMissing(t *testing.T) {
	s := newSite(t)
	s.installScript("fdc", "1.0")
	s.mustLock(LockOptions{Plugin: "fdc"})
	s.must(os.Remove(s.path("fdc")))
	s.assertRefused(s.startAndStop("fdc"), Missing)
	if e := s.listEntry("fdc"); e.State != Missing || e.Version != "1.0" || !strings.Contains(e.Reason, s.path("fdc")) {
		t.Errorf("listed as %+v", e)
	}
	s.must(os.RemoveAll(s.Settings.Directory))
	s.assertRefused(s.startAndStop("fdc"), Missing)
	s.Settings.Directory = ""
	if refused := s.assertRefused(s.startAndStop("fdc"), Missing); !strings.Contains(refused.Reason, "directory = ") {
		t.Errorf("got %v", refused)
	}
	if e := s.listEntry("fdc"); e.State != Missing {
		t.Errorf("listed as %+v", e)
	}
}

func TestRemovingLockEntryRevokesPlugin(t *testing.T) {
	s := newSite(t)
	s.installScript("fdc", "1.0")
	s.mustLock(LockOptions{Plugin: "fdc"})
	s.must(s.startAndStop("fdc"))
	s.must(os.Remove(filepath.Join(s.Config, policies.LockName)))
	s.assertRefused(s.startAndStop("fdc"), NotLocked)
}

func TestFixCommandIsQuoted(t *testing.T) {
	s := newSite(t)
	s.installScript("fdc", "1.0")
	s.Command = []string{"mqhk", "--config", "/etc/our site"}
	if refused := s.assertRefused(s.startAndStop("fdc"), NotLocked); refused.Fix != "mqhk --config '/etc/our site' plugin lock fdc" {
		t.Errorf("got %s", refused.Fix)
	}
	s.Command[2] = "a\nb"
	if refused := s.assertRefused(s.startAndStop("fdc"), NotLocked); refused.Fix != "" {
		t.Errorf("got %s", refused.Fix)
	}
}
