//go:build unix

package registry

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/policies"
)

// These tests check that a plugin is trusted only if no other user could have replaced
// it. A foreign file or directory is one that belongs to neither root nor the current
// user. The lock file lists the approved plugins, and to lock a plugin is to add it to
// that list. "fdc" is the arbitrary name of a third-party plugin. The fixture is defined
// in fixture_test.go.

// otherUID is a user ID that does not exist.
const otherUID = 1234567

// The plugin file, the lock file, their parents and any links on the way must belong to
// root or the current user.
func TestForeignOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("chown needs root; TestPathChecker covers the rule")
	}
	fx := newFixture(t)
	target := filepath.Join(t.TempDir(), "fdc-1.0")
	fx.writeScript(target, "fdc", "1.0")
	fx.must(os.Symlink(target, fx.path("fdc")))
	fx.mustLock("fdc")
	fx.must(fx.startAndStop("fdc"))
	lockFile := filepath.Join(fx.Config, policies.LockName)
	for path, affectsLockFile := range map[string]bool{
		target: false, fx.path("fdc"): false, filepath.Dir(target): false, fx.Settings.Directory: false, filepath.Dir(fx.Settings.Directory): false,
		lockFile: true, fx.Config: true, filepath.Dir(fx.Config): true,
	} {
		fx.must(os.Lchown(path, otherUID, -1))
		if affectsLockFile {
			fx.assertLockFileRejected(path + " belongs to user 1234567")
		} else {
			refused := fx.assertRefused(fx.startAndStop("fdc"), ForeignOwner)
			if !strings.HasPrefix(refused.Reason, path+" belongs to user 1234567") || refused.Fix != "" {
				t.Errorf("with foreign %s: got %v, want a reason that names the path and its owner, and no fix", path, refused)
			}
			if e := fx.listEntry("fdc"); e.State != ForeignOwner || e.Reason != refused.Reason {
				t.Errorf("listed as %+v, want state ForeignOwner with the same reason as the error", e)
			}
			fx.assertRefused(fx.lockError("fdc"), ForeignOwner)
		}
		fx.must(os.Lchown(path, 0, -1))
	}
	fx.must(fx.startAndStop("fdc"))
}

// If the configuration directory belongs to another user, Lock refuses before it starts
// the plugin to read its version.
func TestLockInForeignDirectory(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("chown needs root")
	}
	fx := newFixture(t)
	ran := filepath.Join(t.TempDir(), "ran")
	fx.installScript("fdc", "1.0", "touch "+ran)
	fx.must(os.Chown(fx.Config, otherUID, -1))
	fx.assertRefused(fx.lockError("fdc"), ForeignOwner)
	if _, err := os.Stat(ran); err == nil || fx.lockText() != "" {
		t.Error("the plugin was executed or locked")
	}
}

// pathChecker refuses a path if any file, directory or link on the way is foreign or
// world-writable. Owners and modes are faked, so this test does not need root. The
// directory "tmp" in the test directory plays the role of /tmp.
func TestPathChecker(t *testing.T) {
	const selfUID = 4711
	base, err := filepath.EvalSymlinks(t.TempDir())
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(err)
	join := func(names ...string) string { return filepath.Join(append([]string{base}, names...)...) }
	must(os.MkdirAll(join("tmp", "ours"), 0o755))
	must(writeScriptWithMode(join("tmp", "ours", "file"), 0o755))
	must(os.Symlink("ours", join("tmp", "link")))
	must(os.Symlink("../link/file", join("tmp", "ours", "relative")))
	must(os.Symlink("loop", join("tmp", "loop")))
	for _, test := range []struct {
		name   string
		path   string                 // relative to "tmp"
		owners map[string]int         // by path relative to the test directory; the default is selfUID
		modes  map[string]fs.FileMode // by path relative to the test directory
		want   State                  // empty if the path is accepted
		reason string
	}{
		{name: "own file", path: "ours/file"},
		{name: "owned by root", path: "ours/file", owners: map[string]int{"tmp/ours": 0, "tmp/ours/file": 0}},
		{name: "group-writable", path: "ours/file", modes: map[string]fs.FileMode{"tmp/ours": 0o775, "tmp/ours/file": 0o775}},
		{name: "missing file", path: "ours/new"},
		{name: "missing file in a foreign directory", path: "ours/new", owners: map[string]int{"tmp/ours": otherUID}, want: ForeignOwner, reason: "tmp/ours belongs"},
		{name: "foreign file", path: "ours/file", owners: map[string]int{"tmp/ours/file": otherUID}, want: ForeignOwner, reason: "tmp/ours/file belongs to user 1234567"},
		{name: "foreign directory", path: "ours/file", owners: map[string]int{"tmp/ours": otherUID}, want: ForeignOwner, reason: "tmp/ours belongs"},
		{name: "foreign ancestor", path: "ours/file", owners: map[string]int{"tmp": otherUID}, want: ForeignOwner, reason: "tmp belongs"},
		{name: "own directory under a sticky /tmp", path: "ours/file", owners: map[string]int{"tmp": 0}, modes: map[string]fs.FileMode{"tmp": fs.ModeSticky | 0o777}},
		{name: "foreign directory under /tmp", path: "ours/file", owners: map[string]int{"tmp": 0, "tmp/ours": otherUID}, modes: map[string]fs.FileMode{"tmp": fs.ModeSticky | 0o777}, want: ForeignOwner, reason: "tmp/ours belongs"},
		{name: "own directory under a foreign /tmp", path: "ours/file", owners: map[string]int{"tmp": otherUID}, modes: map[string]fs.FileMode{"tmp": fs.ModeSticky | 0o777}, want: ForeignOwner, reason: "tmp belongs"},
		{name: "world-writable ancestor without sticky bit", path: "ours/file", modes: map[string]fs.FileMode{"tmp": 0o777}, want: WorldWritable, reason: join("tmp") + " is world-writable"},
		{name: "link directly in a sticky /tmp", path: "link", modes: map[string]fs.FileMode{"tmp": fs.ModeSticky | 0o777}, want: WorldWritable, reason: "tmp is world-writable; run chmod"},
		{name: "path through a link", path: "link/file"},
		{name: "path through a foreign link", path: "link/file", owners: map[string]int{"tmp/link": otherUID}, want: ForeignOwner, reason: "tmp/link belongs"},
		{name: "path through a link to a foreign directory", path: "link/file", owners: map[string]int{"tmp/ours": otherUID}, want: ForeignOwner, reason: "tmp/ours belongs"},
		{name: "path through links with ..", path: "ours/relative"},
		{name: "path through a foreign link behind a link", path: "ours/relative", owners: map[string]int{"tmp/link": otherUID}, want: ForeignOwner, reason: "tmp/link belongs"},
		{name: "link loop", path: "loop", want: Broken, reason: "too many symbolic links"},
	} {
		t.Run(test.name, func(t *testing.T) {
			owners := make(map[fs.FileInfo]int)
			c := pathChecker{self: selfUID, linksLeft: maxLinks, lstat: func(path string) (fs.FileInfo, error) {
				info, err := os.Lstat(path)
				if err != nil {
					return nil, err
				}
				name, _ := filepath.Rel(base, path)
				fake := &fakeFileInfo{FileInfo: info, mode: info.Mode()}
				if mode, ok := test.modes[name]; ok {
					fake.mode = info.Mode().Type() | mode
				}
				if strings.HasPrefix(name, "..") || name == "." { // ignore the parents of the test directory
					fake.mode = fs.ModeDir | 0o755
				} else {
					owners[fake] = selfUID
				}
				if owner, ok := test.owners[name]; ok {
					owners[fake] = owner
				}
				return fake, nil
			}, owner: func(info fs.FileInfo) (int, bool) { return owners[info], true }}
			state, reason := c.check(join("tmp", test.path), 0 /* depth */)
			if state != test.want || !strings.Contains(reason, test.reason) || (state == "") != (reason == "") {
				t.Errorf("got state %q and reason %q, want %q and a reason containing %q", state, reason, test.want, test.reason)
			}
		})
	}
}

// fakeFileInfo overrides the mode of a file.
type fakeFileInfo struct {
	fs.FileInfo
	mode fs.FileMode
}

func (i *fakeFileInfo) Mode() fs.FileMode { return i.mode }
