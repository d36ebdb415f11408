package multi

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/runmqsc"
)

// See helpers_test.go for testHost. Each test starts with a running queue manager QM1 whose
// queue Q holds the message "kept".

// A backup of data and log taken together while the queue manager is stopped restores
// exactly that state. Later changes are lost.
func TestBackupAndRestore(t *testing.T) {
	forEachLogKind(t, func(host *testHost, _ extents.Kind) {
		host.mqsc("DEFINE QLOCAL(OTHER)", "DEFINE PROCESS(P) APPLICID('a')", "ALTER QMGR DESCR('as backed up')")
		host.put("Q", numberedMessages(0, 20)...)
		host.beginInDoubt("Q", "in doubt")
		host.mustRun("endmqm", "-i", "QM1")
		data, log := host.backup()
		host.mustRun("strmqm", "QM1")
		host.put("OTHER", "newer")
		host.mqsc("DEFINE QLOCAL(NEWER)", "ALTER QMGR DESCR('newer')", "DELETE PROCESS(P)")
		host.mustRun("endmqm", "-w", "QM1")
		host.restoreData(data)
		host.restoreLog(log)
		host.mustRun("strmqm", "QM1")
		host.wantMessages("Q", append([]string{"kept"}, numberedMessages(0, 20)...)...)
		host.wantMessages("OTHER")
		host.mqsc("DISPLAY PROCESS(P)")
		if out := host.mqsc("DISPLAY QMGR DESCR"); !strings.Contains(out, "as backed up") {
			t.Errorf("want the DESCR from the backup, got:\n%s", out)
		}
		if out := host.mustRun("dspmqtrn", "-m", "QM1"); !strings.Contains(out, "PREPARED") {
			t.Errorf("want the in-doubt transaction from the backup, got:\n%s", out)
		}
		if result := host.run("DISPLAY QLOCAL(NEWER)\n", "runmqsc", "QM1"); result.Code != runmqsc.ExitSomeFailed {
			t.Errorf("queue NEWER, defined after the backup, still exists:\n%s", result.Out)
		}
	})
}

// If a restore loses permissions or ownership, strmqm fails and names the file.
func TestRestoredWithoutPermissions(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	host.checkpoint()
	host.mustRun("endmqm", "-w", "QM1")
	data, log := host.backup()
	for _, name := range []string{
		host.dataPath("qm.ini"), host.dataPath("amqalchk.fil"), host.dataPath("queues"), host.dataPath("queues/Q/q"), host.dataPath("startprm"),
		host.extentPath("S0000000.LOG"), filepath.Dir(host.extentPath("")), filepath.Join(host.root, "var/mqm/log/QM1/amqhlctl.lfh"),
	} {
		info, err := os.Stat(name)
		host.must(err)
		host.must(os.Chmod(name, info.Mode().Perm()&^0o200)) // remove the owner's write permission
		host.mustFail(exitNotAuthorized, filepath.ToSlash(name), "strmqm", "QM1")
		if os.Geteuid() == 0 {
			host.must(os.Chmod(name, info.Mode().Perm()))
			host.must(os.Chown(name, 4711, 4711)) // an arbitrary other user and group
			host.mustFail(exitNotAuthorized, "4711", "strmqm", "QM1")
		}
		host.must(os.RemoveAll(host.dataPath(".")))
		host.restoreData(data)
		host.restoreLog(log)
	}
	host.mustRun("strmqm", "QM1")
	host.wantMessages("Q", "kept")
}

// A log restored to another directory works once LogPath points to it.
func TestRestoreToAnotherDirectory(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	host.mustRun("endmqm", "-w", "QM1")
	_, log := host.backup()
	host.must(os.RemoveAll(filepath.Join(host.root, "var/mqm/log/QM1")))
	copyTree(t, log, filepath.Join(host.root, "newlog"))
	host.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
	host.editFile("var/mqm/qmgrs/QM1/qm.ini", host.root+"/var/mqm/log/QM1/", host.root+"/newlog/")
	host.mustRun("strmqm", "QM1")
	host.wantMessages("Q", "kept")
	if out := host.mqsc("DISPLAY QMSTATUS LOGPATH"); !strings.Contains(out, host.root+"/newlog/active/") {
		t.Errorf("unexpected output:\n%s", out)
	}
}

// Data copied from a running queue manager and restored with the current log looks like a
// crash. Restart recovers every logged message.
func TestRestoreCopyOfRunningManager(t *testing.T) {
	forEachLogKind(t, func(host *testHost, _ extents.Kind) {
		data, _ := host.backup()
		host.put("Q", numberedMessages(0, 20)...)
		host.mustRun("endmqm", "-i", "QM1")
		host.mustRun("strmqm", "QM1")
		host.put("Q", "last")
		host.mustRun("endmqm", "-i", "QM1")
		host.restoreData(data)
		// withHost resumes the simulated queue manager. The restored data does not match
		// the log, so resuming fails, which counts as a crash.
		host.withHost(func(*Host) {})
		host.wantState("Ended unexpectedly")
		host.mustRun("strmqm", "QM1")
		host.wantMessages("Q", append(append([]string{"kept"}, numberedMessages(0, 20)...), "last")...)
	})
}
