//go:build unix

package registry

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/policies"
)

// The fixture is defined in fixture_test.go. "fdc" is the arbitrary name of a third-party
// plugin, and "journal" is a built-in plugin.

// If a plugin's file no longer matches the lock file, the error shows both hashes and the
// command that would approve the new file.
func TestChangedPluginIsNotStarted(t *testing.T) {
	fx := newFixture(t)
	fx.installScript("fdc", "1.0")
	before := fx.mustLock("fdc")
	ranFile := filepath.Join(t.TempDir(), "ran")
	fx.installScript("fdc", "1.0", "touch "+ranFile)
	refused := fx.assertRefused(fx.startAndStop("fdc"), Mismatch)
	listed := fx.listEntry("fdc")
	for _, want := range []string{before.SHA256, listed.SHA256, "mqhk plugin lock --replace fdc"} {
		if !strings.Contains(refused.Error(), want) {
			t.Errorf("%v does not name %s", refused, want)
		}
	}
	if listed.State != Mismatch || listed.Fix != refused.Fix || !strings.Contains(listed.Reason, before.SHA256) {
		t.Errorf("listed as %+v, want state Mismatch with the locked hash and the same fix as the error", listed)
	}
	if _, err := os.Stat(ranFile); err == nil {
		t.Error("the changed file was executed")
	}
}

// An unchanged script is refused if the program it calls reports another version.
func TestOtherVersionIsNotStarted(t *testing.T) {
	fx := newFixture(t)
	versionFile := filepath.Join(t.TempDir(), "version")
	fx.must(os.WriteFile(versionFile, []byte("1.0"), 0o600))
	self, err := os.Executable()
	fx.must(err)
	fx.must(os.WriteFile(fx.path("fdc"), []byte("#!/bin/sh\nexec '"+self+"' serve fdc \"$(cat "+versionFile+")\"\n"), 0o755))
	fx.mustLock("fdc")
	fx.must(fx.startAndStop("fdc"))
	fx.must(os.WriteFile(versionFile, []byte("1.1"), 0o600))
	refused := fx.assertRefused(fx.startAndStop("fdc"), Mismatch)
	if !strings.Contains(refused.Reason, `"1.1"`) || !strings.Contains(refused.Reason, `"1.0"`) {
		t.Errorf("got %v, want a reason that names both versions", refused)
	}
}

// Lock fails if the plugin reports a name that differs from the name of its file.
func TestLockRejectsNameMismatch(t *testing.T) {
	fx := newFixture(t)
	fx.writeScript(fx.path("fdc"), "journal", "1.0")
	if _, err := fx.Lock(t.Context(), "fdc", false, nil); !errors.As(err, new(*pluginhost.StartError)) {
		t.Errorf("got %v, want a StartError", err)
	}
	if text := fx.lockText(); text != "" {
		t.Errorf("the lock file was written:\n%s", text)
	}
}

// If a plugin's file is a symbolic link, its target is hashed and run. The plugin is
// refused once the link points to another file.
func TestLinkedPlugin(t *testing.T) {
	fx := newFixture(t)
	target := filepath.Join(t.TempDir(), "fdc-1.0")
	fx.writeScript(target, "fdc", "1.0")
	fx.must(os.Symlink(target, fx.path("fdc")))
	fx.mustLock("fdc")
	fx.must(fx.startAndStop("fdc"))
	fx.must(os.Remove(fx.path("fdc")))
	fx.must(os.Symlink("/bin/sh", fx.path("fdc")))
	fx.assertRefused(fx.startAndStop("fdc"), Mismatch)
}

// A world-writable plugin directory is refused, even if it has the sticky bit. A
// world-writable parent of that directory is accepted only with the sticky bit.
func TestWorldWritableDirectory(t *testing.T) {
	fx := newFixture(t)
	fx.installScript("fdc", "1.0")
	fx.mustLock("fdc")
	fx.must(os.Chmod(fx.Settings.Directory, os.ModeSticky|0o777))
	refused := fx.assertRefused(fx.startAndStop("fdc"), WorldWritable)
	if !strings.Contains(refused.Reason, fx.Settings.Directory) {
		t.Errorf("got %v, want a reason that names the plugin directory", refused)
	}
	if e := fx.listEntry("fdc"); e.State != WorldWritable {
		t.Errorf("listed as %+v, want state WorldWritable", e)
	}
	parent := filepath.Dir(fx.Settings.Directory)
	fx.must(os.Chmod(fx.Settings.Directory, 0o755))
	fx.must(os.Chmod(parent, 0o777)) // anyone could rename the plugin directory
	fx.assertRefused(fx.startAndStop("fdc"), WorldWritable)
	fx.must(os.Chmod(parent, os.ModeSticky|0o777)) // the sticky bit prevents that
	fx.must(fx.startAndStop("fdc"))
}

// A lock file that is world-writable, truncated or invalid allows no plugin, and the
// listing shows why.
func TestInvalidLockFile(t *testing.T) {
	fx := newFixture(t)
	fx.installScript("fdc", "1.0")
	fx.mustLock("fdc")
	file := filepath.Join(fx.Config, policies.LockName)
	valid := fx.lockText()
	fx.must(os.Chmod(file, 0o646))
	fx.assertLockFileRejected("is world-writable")
	fx.must(os.Chmod(file, 0o644))
	fx.must(os.Chmod(fx.Config, 0o777))
	fx.assertLockFileRejected("is world-writable")
	fx.must(os.Chmod(fx.Config, 0o755))
	fx.must(fx.startAndStop("fdc"))
	fx.must(os.WriteFile(file, []byte(valid[:len(valid)/2]), 0o600))
	fx.assertLockFileRejected("")
	fx.must(os.WriteFile(file, []byte(valid+valid[strings.Index(valid, `plugin "`):]), 0o600))
	fx.assertLockFileRejected("plugin defined twice")
}

// assertLockFileRejected checks that listing, starting and locking all fail with
// diagnostics about the lock file. The error of the listing must contain reason.
func (fx *fixture) assertLockFileRejected(reason string) {
	fx.Helper()
	before := fx.lockText()
	list, err := fx.List()
	var diags policies.Diagnostics
	if !errors.As(err, &diags) || !strings.Contains(err.Error(), reason) || len(list) != 1 || list[0].State != Broken {
		fx.Errorf("List = %+v, %v; want one Broken entry and diagnostics with the expected reason", list, err)
	}
	if err := fx.startAndStop("fdc"); !errors.As(err, &diags) {
		fx.Errorf("Start returned %v, want diagnostics", err)
	}
	if _, err := fx.Lock(fx.Context(), "fdc", true, nil); !errors.As(err, &diags) {
		fx.Errorf("Lock returned %v, want diagnostics", err)
	}
	if fx.lockText() != before {
		fx.Error("the lock file was changed")
	}
}

// Without a configuration directory there is no lock file, so a third-party plugin can be
// neither started nor locked.
func TestNoConfiguration(t *testing.T) {
	fx := newFixture(t)
	fx.installScript("fdc", "1.0")
	fx.Config = ""
	fx.assertRefused(fx.startAndStop("fdc"), NotLocked)
	if e := fx.listEntry("fdc"); e.State != NotLocked || e.Fix != "" {
		t.Errorf("listed as %+v, want state NotLocked and no fix", e)
	}
	if _, err := fx.Lock(t.Context(), "fdc", false, nil); !errors.Is(err, ErrNoConfiguration) {
		t.Errorf("Lock returned %v, want ErrNoConfiguration", err)
	}
}

// A locked plugin is listed as missing if its file or the plugin directory is absent.
func TestLockedAndMissing(t *testing.T) {
	fx := newFixture(t)
	fx.installScript("fdc", "1.0")
	fx.mustLock("fdc")
	fx.must(os.Remove(fx.path("fdc")))
	fx.assertRefused(fx.startAndStop("fdc"), Missing)
	if e := fx.listEntry("fdc"); e.State != Missing || !strings.Contains(e.Reason, fx.path("fdc")) {
		t.Errorf("listed as %+v, want state Missing with the file's path", e)
	}
	fx.must(os.RemoveAll(fx.Settings.Directory))
	fx.assertRefused(fx.startAndStop("fdc"), Missing)
	fx.Settings.Directory = ""
	if refused := fx.assertRefused(fx.startAndStop("fdc"), Missing); !strings.Contains(refused.Reason, "directory = ") {
		t.Errorf("got %v, want advice to configure the plugin directory", refused)
	}
	if e := fx.listEntry("fdc"); e.State != Missing {
		t.Errorf("listed as %+v, want state Missing", e)
	}
}

func TestRemovingLockEntryRevokesPlugin(t *testing.T) {
	fx := newFixture(t)
	fx.installScript("fdc", "1.0")
	fx.mustLock("fdc")
	fx.must(fx.startAndStop("fdc"))
	fx.must(os.Remove(filepath.Join(fx.Config, policies.LockName)))
	fx.assertRefused(fx.startAndStop("fdc"), NotLocked)
}

// The command that a refusal suggests is quoted for the shell. It is omitted if an
// argument cannot be displayed safely.
func TestFixCommandIsQuoted(t *testing.T) {
	fx := newFixture(t)
	fx.installScript("fdc", "1.0")
	fx.Command = []string{"mqhk", "--config", "/etc/our site"}
	if refused := fx.assertRefused(fx.startAndStop("fdc"), NotLocked); refused.Fix != "mqhk --config '/etc/our site' plugin lock fdc" {
		t.Errorf("Fix = %s, want the path in single quotes", refused.Fix)
	}
	fx.Command[2] = "a\nb"
	if refused := fx.assertRefused(fx.startAndStop("fdc"), NotLocked); refused.Fix != "" {
		t.Errorf("Fix = %s, want none for an argument with a newline", refused.Fix)
	}
}
