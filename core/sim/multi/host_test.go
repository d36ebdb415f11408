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
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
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

// mqs.ini lists the queue managers in order of creation and keeps manual edits, and
// crtmqm uses its log defaults. In directory names, "." becomes "!" and "/" becomes "&".
func TestMqsIni(t *testing.T) {
	host := newTestHost(t, Settings{})
	ini := filepath.Join(host.root, "var/mqm/mqs.ini")
	host.editFile("var/mqm/mqs.ini", "LogPrimaryFiles=3", "LogPrimaryFiles=7")
	host.editFile("var/mqm/mqs.ini", "LogFilePages=4096", "LogFilePages=64")
	host.editFile("var/mqm/mqs.ini", "LogType=CIRCULAR", "LogType=linear\n# ours")
	host.mustRun("crtmqm", "QM1")
	host.mustRun("crtmqm", "-q", "-ls", "3", "-ld", host.root+"/logs", "-md", host.root+"/data", "A.B")
	host.mustRun("crtmqm", "-lc", "-ld", host.root+"/logs", "A/B")
	var names, dirs []string
	file := mqini.Parse([]byte(readFile(t, ini)))
	for _, manager := range mqini.Managers(file) {
		dir, _ := manager.DataDir()
		names, dirs = append(names, manager.Name), append(dirs, strings.TrimPrefix(dir, host.root))
	}
	if !slices.Equal(names, []string{"QM1", "A.B", "A/B"}) || !slices.Equal(dirs, []string{"/var/mqm/qmgrs/QM1", "/data/A!B", "/var/mqm/qmgrs/A&B"}) {
		t.Errorf("mqs.ini lists %q in %q, want the three queue managers in order of creation", names, dirs)
	}
	if len(file.Problems) > 0 || !strings.Contains(readFile(t, ini), "# ours") {
		t.Errorf("%v: parse problems or lost comment in mqs.ini: %s", file.Problems, readFile(t, ini))
	}
	log := mqini.Log(mqini.Parse([]byte(readFile(t, filepath.Join(host.root, "data/A!B/qm.ini")))))
	if log.Type.Value != mqini.Linear || log.PrimaryFiles.Value != 7 || log.SecondaryFiles.Value != 3 || log.FilePages.Value != 64 || log.Path.Value != host.root+"/logs/A!B/" {
		t.Errorf("A.B has log settings %+v, want the edited defaults combined with the crtmqm flags", log)
	}
	host.mustRun("strmqm") // starts A.B, which -q made the default queue manager
	if out := host.mustRun("dspmq", "-m", "A.B", "-o", "all"); !strings.Contains(out, "Running") || !strings.Contains(out, "DEFAULT(yes)") {
		t.Errorf("want A.B to be running and the default, got:\n%s", out)
	}
	if out := host.mustRun("dspmqinf", "A.B"); !strings.Contains(out, "   DataPath="+host.root+"/data/A!B\n") {
		t.Errorf("want the DataPath chosen with -md, got:\n%s", out)
	}
	host.mustRun("endmqm", "A.B")
	host.mustRun("dltmqm", "A.B")
	if text := readFile(t, ini); strings.Contains(text, "A.B") || strings.Contains(text, "DefaultQueueManager") || !strings.Contains(text, "Name=A/B") || !strings.Contains(text, "# ours") {
		t.Errorf("want only the stanzas of A.B to be removed from mqs.ini, got:\n%s", text)
	}
}

// A directory name that is already in use gets a suffix (".000").
func TestDirectoryNameCollision(t *testing.T) {
	host := newTestHost(t, Settings{})
	host.must(os.MkdirAll(filepath.Join(host.root, "var/mqm/log/QM1"), 0o700))
	host.mustRun("crtmqm", "-lf", "64", "QM1")
	if out := host.mustRun("dspmqinf", "QM1"); !strings.Contains(out, "Directory=QM1.000\n") {
		t.Errorf("want directory QM1.000, got:\n%s", out)
	}
	host.mustRun("strmqm", "QM1")
}

// A restart applies the log file counts in qm.ini but ignores a changed log type.
func TestLogSettingsAppliedAtRestart(t *testing.T) {
	forEachLogKind(t, func(host *testHost, kind extents.Kind) {
		other := extents.Linear
		if kind == extents.Linear {
			other = extents.Circular
		}
		host.editFile("var/mqm/qmgrs/QM1/qm.ini", "LogPrimaryFiles=3", "LogPrimaryFiles=6")
		host.editFile("var/mqm/qmgrs/QM1/qm.ini", "LogType="+string(kind), "LogType="+string(other))
		host.put("Q", "before the restart")
		host.mustRun("endmqm", "-i", "QM1")
		host.mustRun("strmqm", "QM1")
		if out := host.mqsc("DISPLAY QMSTATUS LOGPRIM LOGTYPE"); !strings.Contains(out, "LOGPRIM(6)") || !strings.Contains(out, "LOGTYPE("+string(kind)+")") {
			t.Errorf("want 6 primary files and the original log type, got:\n%s", out)
		}
		host.wantMessages("Q", "kept", "before the restart")
	})
}

// When the file system is full, puts fail, the error log reports it (AMQ6708) and crtmqm
// creates nothing. The size limit persists between commands until it is removed.
func TestFileSystemFull(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	host.withHost(func(h *Host) { host.must(h.SetFreeSpace(300 << 10)) })
	full := false
	host.withHost(func(h *Host) {
		for n := 0; n < 100 && !full; n++ {
			_, err := h.Manager("QM1").Put(t.Context(), "Q", engine.Message{Persistent: true, Body: make([]byte, 10_000)})
			full = err != nil
		}
		if size, free, limited := h.DiskSpace(); !limited || size == 0 || free > 300<<10 {
			t.Errorf("DiskSpace() = %d, %d, %v; want a limit and at most 300 KiB free", size, free, limited)
		}
	})
	if !full {
		t.Error("file system never filled up")
	}
	host.wantLogged(0, "AMQ6708")
	host.mustFail(exitNoStorage, "AMQ7083", "crtmqm", "-lf", "64", "QM2")
	if _, err := os.Stat(filepath.Join(host.root, "var/mqm/qmgrs/QM2")); !os.IsNotExist(err) {
		t.Errorf("QM2 was partly created: %v", err)
	}
	host.withHost(func(h *Host) { host.must(h.SetFreeSpace(-1)) }) // -1 removes the limit
	host.put("Q", "goes on")
	host.mustRun("crtmqm", "-lf", "64", "QM2")
}

// crtmqm rejects a queue manager name that another simulated host already uses.
func TestNameInUse(t *testing.T) {
	host := newTestHost(t, Settings{})
	host.withHost(func(h *Host) {
		h.NameInUse = func(name string) bool { return name == "ORDERS" }
		if result := h.Run(t.Context(), []string{"crtmqm", "ORDERS"}, nil); result.Code != exitExists || !bytes.Contains(result.Err, []byte("AMQ8110")) {
			t.Errorf("crtmqm: exit code %d, stderr %s; want it to report that the queue manager exists", result.Code, result.Err)
		}
		if _, err := h.Create(t.Context(), qmgr.Spec{Name: "ORDERS"}); !errors.Is(err, ErrNameInUse) {
			t.Errorf("got error %v, want ErrNameInUse", err)
		}
	})
}

// On a read-only host, every modifying command fails and no file changes.
func TestReadOnlyHost(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	host.mustRun("crtmqm", "-lf", "64", "QM2")
	before := snapshotTree(t, host.root)
	readOnly := host.options()
	readOnly.Disk = fsys.ReadOnly(readOnly.Disk)
	h, err := Open(readOnly)
	host.must(err)
	for argv, stdin := range map[string]string{
		"crtmqm -lf 64 QM3": "", "strmqm QM2": "", "dltmqm QM2": "", "endmqm -i QM1": "", "strmqm QM1": "", "runmqsc QM1": "DEFINE QLOCAL(A)\n",
		"rcdmqimg -m QM1 -t all *": "", "rcrmqobj -m QM1 -t all *": "", "rsvmqtrn -m QM1 -c 1": "", "dltmqm QM1": "",
	} {
		if result := h.Run(t.Context(), strings.Fields(argv), []byte(stdin)); result.Code == 0 {
			t.Errorf("%s succeeded on a read-only host:\n%s", argv, result.Out)
		}
	}
	for _, argv := range []string{"dspmq", "dspmqinf QM1", "dmpmqlog -m QM2", "dspmqfls -m QM1 -t all *", "dspmqtrn -m QM1 -a", "dmpmqcfg -m QM1"} {
		if result := h.Run(t.Context(), strings.Fields(argv), nil); result.Code != 0 {
			t.Errorf("%s: exit code %d, stderr %s; want success", argv, result.Code, result.Err)
		}
	}
	if !slices.Equal(before, snapshotTree(t, host.root)) {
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

// An older release (7.5) has the product name WebSphere MQ, no severity letters in its
// message IDs and no log management settings.
func TestOlderRelease(t *testing.T) {
	host := newTestHost(t, Settings{Release: "7.5.0.9"})
	host.mustFail(exitBadParameter, "unknown flag -lla", "crtmqm", "-lla", "QM1")
	if out := host.mustRun("crtmqm", "-ll", "-lf", "64", "QM1"); !strings.Contains(out, "WebSphere MQ queue manager 'QM1' created.") {
		t.Errorf("crtmqm: want the old product name, got:\n%s", out)
	}
	if out := host.mustRun("strmqm", "QM1"); !strings.Contains(out, "WebSphere MQ queue manager 'QM1' started using V7.5.0.9.") {
		t.Errorf("strmqm: want the old product name and release, got:\n%s", out)
	}
	host.mqsc("DEFINE QLOCAL(Q)", "DISPLAY QMSTATUS LOG")
	host.put("Q", "kept")
	host.mustFail(exitRunning, "AMQ7005: The queue manager is running.", "strmqm", "QM1")
	host.mustFail(exitNothingProcessed, "AMQ7085: Object NONE, type qlocal not found.", "rcdmqimg", "-m", "QM1", "-t", "qlocal", "NONE")
	host.mustRun("rcdmqimg", "-m", "QM1", "-t", "all", "*")
	host.crash()
	host.mustRun("strmqm", "QM1")
	host.wantMessages("Q", "kept")
	if ini := readFile(t, host.dataPath("qm.ini")); strings.Contains(ini, "LogManagement") {
		t.Errorf("unexpected LogManagement in qm.ini: %+v", ini)
	}
	if out := host.mustRun("dmpmqcfg", "-m", "QM1", "-a"); strings.Contains(out, "IMGSCHED") || !strings.Contains(out, "command level: (750/750)") {
		t.Error("dump has attributes of later releases")
	}
}
