package multi

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/internal/fsys"
)

// A host is a simulated machine whose files are under one root directory. When that
// directory is moved, rebase rewrites the absolute paths in its configuration files.
// Applying it twice changes nothing more, and rebasing back restores the original text.
func TestRebase(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		dir := rapid.StringMatching(`(/[a-c]{1,3}){1,4}`)
		from, to := dir.Draw(t, "from"), dir.Draw(t, "to")
		content := []byte("Log:\n   LogPath=" + from + "/var/mqm/log/QM1/\n   LogType=LINEAR\n# LogPath=/somewhere\n   Other=" + from + "x/y\n")
		moved := rebase(content, from, to)
		if !bytes.Contains(moved, []byte("LogPath="+to+"/var/mqm/log/QM1/\n")) || !bytes.Contains(moved, []byte("Other="+from+"x/y")) {
			t.Errorf("want only LogPath to be rebased from %s to %s, got:\n%s", from, to, moved)
		}
		if again := rebase(moved, from, to); !bytes.Equal(again, moved) {
			t.Errorf("a second rebase from %s to %s changed the text:\n%s", from, to, again)
		}
		// If the path of "Other" happens to be under the new root, rebasing back rewrites
		// it too.
		if reverted := rebase(moved, to, from); !bytes.Equal(reverted, content) && !strings.HasPrefix(from+"x", to+"/") {
			t.Errorf("rebasing back from %s to %s did not restore the text:\n%s", to, from, reverted)
		}
	})
}

// Opening a moved host rewrites the absolute paths in its files. A read-only open sees
// the new paths but writes nothing. newRunningHost starts QM1 with the message "kept" on
// queue Q.
func TestMovedHost(t *testing.T) {
	for _, newDir := range []string{"elsewhere", "elsewhere/below"} {
		host := newRunningHost(t, extents.Linear)
		host.mustRun("crtmqm", "-lf", "64", "-ld", host.root+"/logs", "-md", host.root+"/data", "QM2")
		oldRoot := host.root
		host.root = filepath.ToSlash(filepath.Join(t.TempDir(), newDir))
		host.must(os.MkdirAll(filepath.Dir(host.root), 0o700))
		host.must(os.Rename(oldRoot, host.root))
		ini := filepath.Join(host.root, "var/mqm/mqs.ini")
		before := readFile(t, ini)
		readOnly := host.options()
		readOnly.Disk = fsys.ReadOnly(readOnly.Disk)
		h, err := Open(readOnly)
		host.must(err)
		if len(h.Managers()) != 2 || h.Manager("QM2").LogPath() != host.root+"/logs/QM2/active/" || readFile(t, ini) != before {
			t.Errorf("read-only open: want two queue managers with new paths and an unchanged mqs.ini, got %v and %s", h.Managers(), readFile(t, ini))
		}
		if result := h.Run(t.Context(), []string{"dspmqinf", "QM1"}, nil); !bytes.Contains(result.Out, []byte("Prefix="+host.root+"/var/mqm\n")) {
			t.Errorf("dspmqinf: want the new root, got:\n%s", result.Out)
		}
		host.wantState("Running")
		host.wantMessages("Q", "kept")
		host.mustRun("endmqm", "-i", "QM1")
		host.mustRun("strmqm", "QM1")
		host.mustRun("strmqm", "QM2")
		host.wantMessages("Q", "kept")
		for _, name := range []string{"var/mqm/mqs.ini", "var/mqm/qmgrs/QM1/qm.ini", "data/QM2/qm.ini"} {
			if text := readFile(t, filepath.Join(host.root, name)); strings.Contains(text, oldRoot) || !strings.Contains(text, host.root) {
				t.Errorf("%s: want only paths under the new root, got: %s", name, text)
			}
		}
	}
}

// An unreadable qm.ini does not block the other queue managers of a moved host. When it
// is restored two moves later, with its old paths, its queue manager works again.
func TestMovedHostWithUnreadableManager(t *testing.T) {
	for label, damage := range map[string]func(name string) error{
		"qm.ini is deleted":   os.Remove,
		"qm.ini is empty":     func(name string) error { return os.Truncate(name, 0) },
		"qm.ini is truncated": func(name string) error { return os.Truncate(name, 20) },
	} {
		host := newRunningHost(t, extents.Linear)
		host.mustRun("crtmqm", "-lf", "64", "QM2")
		iniPath := func() string { return filepath.Join(host.root, "var/mqm/qmgrs/QM2/qm.ini") }
		content := readFile(t, iniPath())
		host.must(damage(iniPath()))
		for range 2 {
			oldRoot := host.root
			host.root = filepath.ToSlash(filepath.Join(t.TempDir(), "elsewhere"))
			host.must(os.Rename(oldRoot, host.root))
			h, err := Open(host.options())
			host.must(err)
			if len(h.Managers()) != 1 || h.Manager("QM1") == nil || h.Unreadable()["QM2"] == nil {
				t.Errorf("%s: managers %v, unreadable %v; want QM1 readable and QM2 unreadable", label, h.Managers(), h.Unreadable())
			}
		}
		host.must(os.WriteFile(iniPath(), []byte(content), 0o600))
		h, err := Open(host.options())
		host.must(err)
		if reopened := h.Manager("QM2"); reopened == nil || reopened.LogPath() != host.root+"/var/mqm/log/QM2/active/" {
			t.Errorf("%s: still unreadable after restore: %v", label, h.Unreadable())
		}
		host.mustRun("strmqm", "QM2")
		host.wantMessages("Q", "kept")
	}
}
