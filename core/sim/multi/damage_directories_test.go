package multi

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// These tests lose or mix up whole directories and log files, and then recover. See
// helpers_test.go for testHost. Each test starts with a running queue manager QM1 whose
// queue Q holds the message "kept". host.backup returns the paths of copies of
// QM1's data directory and log directory. The tests expect these error messages:
//
//	AMQ7017  log not available
//	AMQ7018  queue manager directory not available
//	AMQ7084  object damaged (from a control command)
//	AMQ8147  object not found
//	AMQ8149  object damaged (from runmqsc)

// With missing data or log directories the queue manager does not start until a backup is
// restored.
func TestDirectoryStructureBroken(t *testing.T) {
	forEachLogKind(t, func(host *testHost, _ extents.Kind) {
		host.mustRun("endmqm", "-w", "QM1")
		data, log := host.backup()
		host.must(os.RemoveAll(host.dataPath("startprm"))) // even an empty directory is required
		host.mustFail(exitUnexpected, "AMQ7018", "strmqm", "QM1")
		host.restoreData(data)
		host.mustRun("strmqm", "QM1")
		host.put("Q", "newer")
		host.mustRun("endmqm", "-w", "QM1")
		for _, broken := range []string{"var/mqm/log/QM1", "var/mqm/log/QM1/active", "var/mqm/log/QM1/amqhlctl.lfh"} {
			host.must(os.RemoveAll(filepath.Join(host.root, broken)))
			host.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
			host.restoreData(data)
			host.restoreLog(log)
			host.mustRun("strmqm", "QM1")
			host.wantMessages("Q", "kept")
			host.mustRun("endmqm", "-w", "QM1")
		}
	})
}

// The object files are lost but the log is intact. With a linear log the queue manager
// starts, DISPLAY QUEUE detects the damage, and rcrmqobj recovers everything except
// channels. A circular log needs the last backup.
func TestDataLost(t *testing.T) {
	forEachLogKind(t, func(host *testHost, kind extents.Kind) {
		host.mqsc("DEFINE CHANNEL(TO.B) CHLTYPE(SVRCONN)", "DEFINE PROCESS(P) APPLICID('a')", "DEFINE NAMELIST(N) NAMES(Q)")
		host.mustRun("endmqm", "-w", "QM1")
		data, log := host.backup()
		host.mustRun("strmqm", "QM1")
		host.put("Q", "newer")
		host.checkpoint()
		host.crash()
		for _, dir := range []string{"queues", "procdef", "channel", "namelist", "qmanager", "topic"} {
			host.must(os.RemoveAll(host.dataPath(dir)))
			host.must(os.Mkdir(host.dataPath(dir), 0o700))
		}
		if kind == extents.Circular {
			host.mustFail(exitObjectDamaged, "AMQ7084", "strmqm", "QM1")
			host.restoreData(data)
			host.restoreLog(log)
			host.mustRun("strmqm", "QM1")
			host.wantMessages("Q", "kept")
			host.mqsc("DISPLAY QUEUE(*) CURDEPTH")
			return
		}
		host.mustRun("strmqm", "QM1")
		if result := host.run("DISPLAY QUEUE(*)\n", "runmqsc", "QM1"); !bytes.Contains(result.Out, []byte("AMQ8149")) {
			t.Errorf("want the queues to be reported as damaged, got:\n%s", result.Out)
		}
		out := host.mustRun("rcrmqobj", "-m", "QM1", "-t", "all", "*")
		for _, want := range []string{"Object Q, type qlocal recreated.", "Object P, type process recreated.", "Object N, type namelist recreated."} {
			if !strings.Contains(out, want) {
				t.Errorf("%q is not in the output of rcrmqobj:\n%s", want, out)
			}
		}
		if strings.Contains(out, "TO.B") {
			t.Errorf("rcrmqobj processed channel TO.B, which has no media image:\n%s", out)
		}
		host.wantMessages("Q", "kept", "newer")
		host.mustFail(exitNotRecoverable, "", "rcrmqobj", "-m", "QM1", "-t", "channel", "TO.B")
		// The default channels are lost too; strmqm -c re-creates them.
		host.mqsc("DELETE CHANNEL(TO.B)")
		host.mustRun("endmqm", "-i", "QM1")
		host.mustRun("strmqm", "-c", "QM1")
		host.wantState("Ended immediately")
		host.mustRun("strmqm", "QM1")
		host.mqsc("DEFINE CHANNEL(TO.B) CHLTYPE(SVRCONN)", "DISPLAY QUEUE(*) CURDEPTH")
	})
}

// If only the data directory is restored from a backup, restart replays the current linear
// log to bring it up to date. This works only if the oldest extent that the backup needs
// still exists.
func TestDataRestoredLogsKept(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	host.mqsc("DEFINE QLOCAL(GONE)")
	host.mustRun("endmqm", "-w", "QM1")
	data, _ := host.backup()
	host.mustRun("strmqm", "QM1")
	required, _ := host.oldestRequired() // the oldest extent that a restart from the backup needs
	host.mustRun("endmqm", "-w", "QM1")
	want := []string{"kept"}
	for round := range 3 {
		host.mustRun("strmqm", "QM1")
		more := numberedMessages(round*30, round*30+30)
		host.put("Q", more...)
		want = append(want, more...)
		name := "NEW" + string(rune('A'+round))
		host.mqsc("DEFINE QLOCAL(" + name + ")")
		host.put(name, "new")
		host.checkpoint()
		host.mustRun("endmqm", "-w", "QM1")
	}
	host.mustRun("strmqm", "QM1")
	host.mqsc("DELETE QLOCAL(GONE)")
	host.crash()
	host.restoreData(data)
	host.mustRun("strmqm", "QM1")
	host.wantMessages("Q", want...)
	for _, name := range []string{"NEWA", "NEWB", "NEWC"} {
		host.wantMessages(name, "new")
	}
	if result := host.run("DISPLAY QLOCAL(GONE)\n", "runmqsc", "QM1"); !bytes.Contains(result.Out, []byte("AMQ8147")) {
		t.Errorf("want the deleted queue GONE not to be found, got:\n%s", result.Out)
	}
	host.mustRun("endmqm", "-w", "QM1")

	host.restoreData(data)
	restore := host.deleteTemporarily(host.extentPath(required))
	host.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
	restore()
	host.mustRun("strmqm", "QM1")
	host.wantMessages("Q", want...)
}

// The queue manager does not start if its data directory is newer than its log, or if the
// data is older and the circular log has wrapped since. It starts if data and log come
// from the same backup.
func TestMismatchedDataAndLog(t *testing.T) {
	forEachLogKind(t, func(host *testHost, kind extents.Kind) {
		host.mustRun("endmqm", "-w", "QM1")
		data, log := host.backup()
		host.mustRun("strmqm", "QM1")
		host.put("Q", numberedMessages(0, 300)...) // wraps a circular log
		host.mustRun("endmqm", "-w", "QM1")
		newData, newLog := host.backup()
		host.restoreLog(log)
		host.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
		if kind == extents.Circular {
			host.restoreLog(newLog)
			host.restoreData(data)
			host.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
		}
		host.restoreData(data)
		host.restoreLog(log)
		host.mustRun("strmqm", "QM1")
		host.wantMessages("Q", "kept")
		host.mustRun("endmqm", "-w", "QM1")
		host.restoreData(newData)
		host.restoreLog(newLog)
		host.mustRun("strmqm", "QM1")
		host.wantMessages("Q", slices.Concat([]string{"kept"}, numberedMessages(0, 300))...)
	})
}

// If a required extent is deleted, the queue manager keeps running and ends cleanly, but
// does not restart until the extent is restored.
func TestRequiredExtentDeletedWhileRunning(t *testing.T) {
	forEachLogKind(t, func(host *testHost, _ extents.Kind) {
		host.beginInDoubt("Q", "in doubt") // while this transaction is in doubt, restart needs the first extent
		host.put("Q", numberedMessages(0, 40)...)
		host.checkpoint()
		restore := host.deleteTemporarily(host.extentPath("S0000000.LOG"))
		loggedBefore := len(host.loggedIDs(0))
		host.put("Q", "after the deletion")
		host.wantState("Running")
		host.mustRun("endmqm", "-i", "QM1")
		host.wantState("Ended immediately")
		// The running queue manager must not have noticed a missing log file or a damaged
		// object.
		for _, id := range host.loggedIDs(loggedBefore) {
			if id == "AMQ6767" || id == "AMQ7017" || id == "AMQ7472" {
				t.Errorf("unexpected %s in the error log", id)
			}
		}
		host.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
		restore()
		host.mustRun("strmqm", "QM1")
		host.wantMessages("Q", slices.Concat([]string{"kept"}, numberedMessages(0, 40), []string{"after the deletion"})...)
		if out := host.mustRun("dspmqtrn", "-m", "QM1"); !strings.Contains(out, "PREPARED") {
			t.Errorf("want the transaction to be still in doubt, got:\n%s", out)
		}
	})
}

// A queue manager without a data directory is shown as unavailable, does not affect
// others, and works again after a restore.
func TestDataDirectoryMissing(t *testing.T) {
	forEachLogKind(t, func(host *testHost, _ extents.Kind) {
		host.mustRun("crtmqm", "-lf", "64", "QM2")
		host.mustRun("endmqm", "-i", "QM1")
		data, log := host.backup()
		host.must(os.RemoveAll(host.dataPath(".")))
		host.wantState("Status not available")
		host.mustFail(exitUnexpected, "AMQ7018S: The queue manager directory "+host.root+"/var/mqm/qmgrs/QM1 ", "strmqm", "QM1")
		host.mustFail(exitUnexpected, "AMQ7018", "rcdmqimg", "-m", "QM1", "-t", "all", "*")
		host.mustFail(exitExists, "AMQ8110", "crtmqm", "QM1")
		host.mustRun("strmqm", "QM2")
		host.restoreData(data)
		host.restoreLog(log)
		host.mustRun("strmqm", "QM1")
		host.wantMessages("Q", "kept")
		host.crash()
		host.must(os.RemoveAll(host.dataPath(".")))
		host.mustRun("dltmqm", "QM1")
		if out := host.mustRun("dspmq"); strings.Contains(out, "QM1") || !strings.Contains(out, "QM2") {
			t.Errorf("want only QM2 after deleting QM1, got:\n%s", out)
		}
	})
}

// Restoring an old data directory but keeping the current checkpoint file (amqalchk.fil)
// must not lose messages silently: either the start fails, or the stale objects are
// reported as damaged and, with a linear log, are recovered.
func TestRestoreWithNewerCheckpointFile(t *testing.T) {
	forEachLogKind(t, func(host *testHost, kind extents.Kind) {
		host.mustRun("endmqm", "-w", "QM1")
		data, _ := host.backup()
		host.mustRun("strmqm", "QM1")
		host.put("Q", numberedMessages(0, 60)...)
		host.checkpoint()
		host.mustRun("endmqm", "-w", "QM1")
		checkpoint, err := os.ReadFile(host.dataPath("amqalchk.fil"))
		host.must(err)
		host.restoreData(data)
		host.must(os.WriteFile(host.dataPath("amqalchk.fil"), checkpoint, 0o600))
		if result := host.run("", "strmqm", "QM1"); result.Code != 0 {
			t.Logf("start failed: %s", result.Err)
			return
		}
		if kind == extents.Linear {
			host.run("DISPLAY QLOCAL(Q)\n", "runmqsc", "QM1")
			host.mustRun("rcrmqobj", "-m", "QM1", "-t", "all", "*")
			host.wantMessages("Q", slices.Concat([]string{"kept"}, numberedMessages(0, 60))...)
			return
		}
		result := host.run("DISPLAY QLOCAL(Q) CURDEPTH\n", "runmqsc", "QM1")
		if !bytes.Contains(result.Out, []byte("AMQ8149")) {
			t.Errorf("messages were lost silently:\n%s", result.Out)
		}
	})
}

// The log of another queue manager is rejected, even if it has the same size.
func TestLogOfAnotherQueueManagerRejected(t *testing.T) {
	forEachLogKind(t, func(host *testHost, kind extents.Kind) {
		host.mustRun("crtmqm", logTypeFlag(kind), "-lf", "64", "-lp", "3", "-ls", "2", "QM2")
		host.crash()
		_, log := host.backup()
		host.restoreLog(filepath.Join(host.root, "var/mqm/log/QM2"))
		host.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
		host.restoreLog(log)
		host.mustRun("strmqm", "QM1")
		host.wantMessages("Q", "kept")
	})
}
