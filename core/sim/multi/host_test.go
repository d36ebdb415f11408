package multi

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/internal/fsys"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// mqs.ini lists the queue managers in order of creation and keeps manual edits.
func TestMqsIni(t *testing.T) {
	m := newTestHost(t, Settings{})
	ini := filepath.Join(m.root, "var/mqm/mqs.ini")
	m.edit("var/mqm/mqs.ini", "LogPrimaryFiles=3", "LogPrimaryFiles=7")
	m.edit("var/mqm/mqs.ini", "LogFilePages=4096", "LogFilePages=64")
	m.edit("var/mqm/mqs.ini", "LogType=CIRCULAR", "LogType=linear\n# ours")
	m.mustRun("crtmqm", "QM1")
	m.mustRun("crtmqm", "-q", "-ls", "3", "-ld", m.root+"/logs", "-md", m.root+"/data", "A.B")
	m.mustRun("crtmqm", "-lc", "-ld", m.root+"/logs", "A/B")
	var names, dirs []string
	file := mqini.Parse([]byte(readFile(t, ini)))
	for _, manager := range mqini.Managers(file) {
		dir, _ := manager.DataDir()
		names, dirs = append(names, manager.Name), append(dirs, strings.TrimPrefix(dir, m.root))
	}
	if !slices.Equal(names, []string{"QM1", "A.B", "A/B"}) || !slices.Equal(dirs, []string{"/var/mqm/qmgrs/QM1", "/data/A!B", "/var/mqm/qmgrs/A&B"}) {
		t.Errorf("%q %q", names, dirs)
	}
	if len(file.Problems) > 0 || !strings.Contains(readFile(t, ini), "# ours") {
		t.Errorf("%v\n%s", file.Problems, readFile(t, ini))
	}
	log := mqini.Log(mqini.Parse([]byte(readFile(t, filepath.Join(m.root, "data/A!B/qm.ini")))))
	if log.Type.Value != mqini.Linear || log.PrimaryFiles.Value != 7 || log.SecondaryFiles.Value != 3 || log.FilePages.Value != 64 || log.Path.Value != m.root+"/logs/A!B/" {
		t.Errorf("%+v", log)
	}
	m.mustRun("strmqm") // A.B
	if out := m.mustRun("dspmq", "-m", "A.B", "-o", "all"); !strings.Contains(out, "Running") || !strings.Contains(out, "DEFAULT(yes)") {
		t.Error(out)
	}
	if out := m.mustRun("dspmqinf", "A.B"); !strings.Contains(out, "   DataPath="+m.root+"/data/A!B\n") {
		t.Error(out)
	}
	m.mustRun("endmqm", "A.B")
	m.mustRun("dltmqm", "A.B")
	if text := readFile(t, ini); strings.Contains(text, "A.B") || strings.Contains(text, "DefaultQueueManager") || !strings.Contains(text, "Name=A/B") || !strings.Contains(text, "# ours") {
		t.Error(text)
	}
}

// A directory name that is already in use gets a suffix (".000").
func TestDirectoryNameCollision(t *testing.T) {
	m := newTestHost(t, Settings{})
	m.must(os.MkdirAll(filepath.Join(m.root, "var/mqm/log/QM1"), 0o700))
	m.mustRun("crtmqm", "-lf", "64", "QM1")
	if out := m.mustRun("dspmqinf", "QM1"); !strings.Contains(out, "Directory=QM1.000\n") {
		t.Error(out)
	}
	m.mustRun("strmqm", "QM1")
}

// Opening a moved host rewrites the absolute paths in its files. A read-only open sees
// the new paths but writes nothing.
func TestMovedHost(t *testing.T) {
	for _, to := range []string{"elsewhere", "elsewhere/below"} {
		m := newRunningHost(t, extents.Linear)
		m.mustRun("crtmqm", "-lf", "64", "-ld", m.root+"/logs", "-md", m.root+"/data", "QM2")
		oldRoot := m.root
		m.root = filepath.ToSlash(filepath.Join(t.TempDir(), to))
		m.must(os.MkdirAll(filepath.Dir(m.root), 0o700))
		m.must(os.Rename(oldRoot, m.root))
		ini := filepath.Join(m.root, "var/mqm/mqs.ini")
		before := readFile(t, ini)
		readOnly := m.options()
		readOnly.Disk = fsys.ReadOnly(readOnly.Disk)
		h, err := Open(readOnly)
		m.must(err)
		if len(h.Managers()) != 2 || h.Manager("QM2").LogPath() != m.root+"/logs/QM2/active/" || readFile(t, ini) != before {
			t.Errorf("%v, %s", h.Managers(), readFile(t, ini))
		}
		if r := h.Run(t.Context(), []string{"dspmqinf", "QM1"}, nil); !bytes.Contains(r.Out, []byte("Prefix="+m.root+"/var/mqm\n")) {
			t.Errorf("%s", r.Out)
		}
		m.wantState("Running")
		m.wantMessages("Q", "kept")
		m.mustRun("endmqm", "-i", "QM1")
		m.mustRun("strmqm", "QM1")
		m.mustRun("strmqm", "QM2")
		m.wantMessages("Q", "kept")
		for _, name := range []string{"var/mqm/mqs.ini", "var/mqm/qmgrs/QM1/qm.ini", "data/QM2/qm.ini"} {
			if text := readFile(t, filepath.Join(m.root, name)); strings.Contains(text, oldRoot) || !strings.Contains(text, m.root) {
				t.Errorf("%s: %s", name, text)
			}
		}
	}
}

// An unreadable qm.ini does not block the other queue managers of a moved host. When it
// is restored two moves later, with its old paths, its queue manager works again.
func TestMovedHostWithUnreadableManager(t *testing.T) {
	for label, damage := range map[string]func(name string) error{
		"gone":  os.Remove,
		"empty": func(name string) error { return os.Truncate(name, 0) },
		"torn":  func(name string) error { return os.Truncate(name, 20) },
	} {
		m := newRunningHost(t, extents.Linear)
		m.mustRun("crtmqm", "-lf", "64", "QM2")
		ini := func() string { return filepath.Join(m.root, "var/mqm/qmgrs/QM2/qm.ini") }
		content := readFile(t, ini())
		m.must(damage(ini()))
		for range 2 {
			oldRoot := m.root
			m.root = filepath.ToSlash(filepath.Join(t.TempDir(), "elsewhere"))
			m.must(os.Rename(oldRoot, m.root))
			h, err := Open(m.options())
			m.must(err)
			if len(h.Managers()) != 1 || h.Manager("QM1") == nil || h.Lost()["QM2"] == nil {
				t.Errorf("%s: managers %v, unreadable %v", label, h.Managers(), h.Lost())
			}
		}
		m.must(os.WriteFile(ini(), []byte(content), 0o600))
		h, err := Open(m.options())
		m.must(err)
		if reopened := h.Manager("QM2"); reopened == nil || reopened.LogPath() != m.root+"/var/mqm/log/QM2/active/" {
			t.Errorf("%s: still unreadable after restore: %v", label, h.Lost())
		}
		m.mustRun("strmqm", "QM2")
		m.wantMessages("Q", "kept")
	}
}

// A restart applies the log file counts in qm.ini but ignores a changed log type.
func TestLogSettingsAppliedAtRestart(t *testing.T) {
	forEachLogKind(t, func(m *testHost, kind extents.Kind) {
		other := extents.Linear
		if kind == extents.Linear {
			other = extents.Circular
		}
		m.edit("var/mqm/qmgrs/QM1/qm.ini", "LogPrimaryFiles=3", "LogPrimaryFiles=6")
		m.edit("var/mqm/qmgrs/QM1/qm.ini", "LogType="+string(kind), "LogType="+string(other))
		m.put("Q", "before the restart")
		m.mustRun("endmqm", "-i", "QM1")
		m.mustRun("strmqm", "QM1")
		if out := m.mqsc("DISPLAY QMSTATUS LOGPRIM LOGTYPE"); !strings.Contains(out, "LOGPRIM(6)") || !strings.Contains(out, "LOGTYPE("+string(kind)+")") {
			t.Error(out)
		}
		m.wantMessages("Q", "kept", "before the restart")
	})
}

// The size limit of the file system persists between commands.
func TestFileSystemFull(t *testing.T) {
	m := newRunningHost(t, extents.Linear)
	m.withHost(func(h *Host) { m.must(h.Limit(300 << 10)) })
	full := false
	m.withHost(func(h *Host) {
		for n := 0; n < 100 && !full; n++ {
			_, err := h.Manager("QM1").Put(t.Context(), "Q", engine.Message{Persistent: true, Body: make([]byte, 10_000)})
			full = err != nil
		}
		if size, free, limited := h.Room(); !limited || size == 0 || free > 300<<10 {
			t.Errorf("%d, %d, %v", size, free, limited)
		}
	})
	if !full {
		t.Error("file system never filled up")
	}
	m.wantLogged(0, "AMQ6708")
	m.mustFail(exitNoStorage, "AMQ7083", "crtmqm", "-lf", "64", "QM2")
	if _, err := os.Stat(filepath.Join(m.root, "var/mqm/qmgrs/QM2")); !os.IsNotExist(err) {
		t.Errorf("QM2 was partly created: %v", err)
	}
	m.withHost(func(h *Host) { m.must(h.Limit(-1)) })
	m.put("Q", "goes on")
	m.mustRun("crtmqm", "-lf", "64", "QM2")
}

// crtmqm rejects a name that is used on another host of the estate.
func TestNameInUse(t *testing.T) {
	m := newTestHost(t, Settings{})
	m.withHost(func(h *Host) {
		h.Taken = func(name string) bool { return name == "ORDERS" }
		if r := h.Run(t.Context(), []string{"crtmqm", "ORDERS"}, nil); r.Code != exitExists || !bytes.Contains(r.Err, []byte("AMQ8110")) {
			t.Errorf("%d %s", r.Code, r.Err)
		}
		if _, err := h.Create(t.Context(), qmgr.Spec{Name: "ORDERS"}); !errors.Is(err, ErrNameInUse) {
			t.Error(err)
		}
	})
}

// On a read-only host, every modifying command fails and no file changes.
func TestReadOnlyHost(t *testing.T) {
	m := newRunningHost(t, extents.Linear)
	m.mustRun("crtmqm", "-lf", "64", "QM2")
	before := snapshotTree(t, m.root)
	readOnly := m.options()
	readOnly.Disk = fsys.ReadOnly(readOnly.Disk)
	h, err := Open(readOnly)
	m.must(err)
	for argv, stdin := range map[string]string{
		"crtmqm -lf 64 QM3": "", "strmqm QM2": "", "dltmqm QM2": "", "endmqm -i QM1": "", "strmqm QM1": "", "runmqsc QM1": "DEFINE QLOCAL(A)\n",
		"rcdmqimg -m QM1 -t all *": "", "rcrmqobj -m QM1 -t all *": "", "rsvmqtrn -m QM1 -c 1": "", "dltmqm QM1": "",
	} {
		if r := h.Run(t.Context(), strings.Fields(argv), []byte(stdin)); r.Code == 0 {
			t.Errorf("%s: %s", argv, r.Out)
		}
	}
	for _, argv := range []string{"dspmq", "dspmqinf QM1", "dmpmqlog -m QM2", "dspmqfls -m QM1 -t all *", "dspmqtrn -m QM1 -a", "dmpmqcfg -m QM1"} {
		if r := h.Run(t.Context(), strings.Fields(argv), nil); r.Code != 0 {
			t.Errorf("%s: %d %s", argv, r.Code, r.Err)
		}
	}
	if !slices.Equal(before, snapshotTree(t, m.root)) {
		t.Error("files changed on a read-only host")
	}
}

// snapshotTree returns the name, modification time and content of every file.
func snapshotTree(t *testing.T, root string) []string {
	t.Helper()
	var all []string
	err := filepath.WalkDir(root, func(name string, entry os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err == nil && !entry.IsDir() {
			all = append(all, name+" "+info.ModTime().String()+readFile(t, name))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}
