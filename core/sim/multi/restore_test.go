package multi

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// A backup of data and log taken together while the queue manager is stopped restores
// exactly that state. Later changes are lost.
func TestBackupAndRestore(t *testing.T) {
	forEachLogKind(t, func(m *testHost, _ extents.Kind) {
		m.mqsc("DEFINE QLOCAL(OTHER)", "DEFINE PROCESS(P) APPLICID('a')", "ALTER QMGR DESCR('as backed up')")
		m.put("Q", numberedMessages(0, 20)...)
		m.begin("Q", "in doubt", true)
		m.mustRun("endmqm", "-i", "QM1")
		data, log := m.backup()
		m.mustRun("strmqm", "QM1")
		m.put("OTHER", "newer")
		m.mqsc("DEFINE QLOCAL(NEWER)", "ALTER QMGR DESCR('newer')", "DELETE PROCESS(P)")
		m.mustRun("endmqm", "-w", "QM1")
		m.restoreData(data)
		m.restoreLog(log)
		m.mustRun("strmqm", "QM1")
		m.wantMessages("Q", append([]string{"kept"}, numberedMessages(0, 20)...)...)
		m.wantMessages("OTHER")
		m.mqsc("DISPLAY PROCESS(P)")
		if out := m.mqsc("DISPLAY QMGR DESCR"); !strings.Contains(out, "as backed up") {
			t.Error(out)
		}
		if out := m.mustRun("dspmqtrn", "-m", "QM1"); !strings.Contains(out, "PREPARED") {
			t.Error(out)
		}
		if r := m.run("DISPLAY QLOCAL(NEWER)\n", "runmqsc", "QM1"); r.Code != 10 {
			t.Errorf("%s", r.Out)
		}
	})
}

// If a restore loses permissions or ownership, strmqm fails and names the file.
func TestRestoredWithoutPermissions(t *testing.T) {
	m := newRunningHost(t, extents.Linear)
	m.checkpoint()
	m.mustRun("endmqm", "-w", "QM1")
	data, log := m.backup()
	for _, name := range []string{
		m.dataPath("qm.ini"), m.dataPath("amqalchk.fil"), m.dataPath("queues"), m.dataPath("queues/Q/q"), m.dataPath("startprm"),
		m.extentPath("S0000000.LOG"), filepath.Dir(m.extentPath("")), filepath.Join(m.root, "var/mqm/log/QM1/amqhlctl.lfh"),
	} {
		info, err := os.Stat(name)
		m.must(err)
		m.must(os.Chmod(name, info.Mode().Perm()&^0o200))
		m.mustFail(exitNotAuthorised, filepath.ToSlash(name), "strmqm", "QM1")
		if os.Geteuid() == 0 {
			m.must(os.Chmod(name, info.Mode().Perm()))
			m.must(os.Chown(name, 4711, 4711))
			m.mustFail(exitNotAuthorised, "4711", "strmqm", "QM1")
		}
		m.must(os.RemoveAll(m.dataPath(".")))
		m.restoreData(data)
		m.restoreLog(log)
	}
	m.mustRun("strmqm", "QM1")
	m.wantMessages("Q", "kept")
}

// A log restored to another directory works once LogPath points to it.
func TestRestoreToAnotherDirectory(t *testing.T) {
	m := newRunningHost(t, extents.Linear)
	m.mustRun("endmqm", "-w", "QM1")
	_, log := m.backup()
	m.must(os.RemoveAll(filepath.Join(m.root, "var/mqm/log/QM1")))
	copyTree(t, log, filepath.Join(m.root, "newlog"))
	m.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
	m.edit("var/mqm/qmgrs/QM1/qm.ini", m.root+"/var/mqm/log/QM1/", m.root+"/newlog/")
	m.mustRun("strmqm", "QM1")
	m.wantMessages("Q", "kept")
	if out := m.mqsc("DISPLAY QMSTATUS LOGPATH"); !strings.Contains(out, m.root+"/newlog/active/") {
		t.Error(out)
	}
}

// edit replaces text in a configuration file.
func (m *testHost) edit(name, from, to string) {
	m.Helper()
	file := filepath.Join(m.root, name)
	content, err := os.ReadFile(file)
	m.must(err)
	if !strings.Contains(string(content), from) {
		m.Fatalf("%s is not in %s\n%s", from, name, content)
	}
	m.must(os.WriteFile(file, []byte(strings.ReplaceAll(string(content), from, to)), 0o600))
}

// Data copied from a running queue manager and restored with the current log looks like a
// crash. Restart recovers every logged message.
func TestRestoreCopyOfRunningManager(t *testing.T) {
	forEachLogKind(t, func(m *testHost, _ extents.Kind) {
		data, _ := m.backup()
		m.put("Q", numberedMessages(0, 20)...)
		m.mustRun("endmqm", "-i", "QM1")
		m.mustRun("strmqm", "QM1")
		m.put("Q", "last")
		m.mustRun("endmqm", "-i", "QM1")
		m.restoreData(data)
		m.withHost(func(*Host) {}) // resuming fails, which counts as a crash
		m.wantState("Ended unexpectedly")
		m.mustRun("strmqm", "QM1")
		m.wantMessages("Q", append(append([]string{"kept"}, numberedMessages(0, 20)...), "last")...)
	})
}
