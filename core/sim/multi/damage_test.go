package multi

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/core/sim/multi/runmqsc"
)

// These tests damage real files and recover with the control commands alone, as an
// administrator would. See helpers_test.go for testHost. Each test starts with a running
// queue manager QM1 whose queue Q holds the message "kept". The first argument of
// wantLogged and loggedIDs is the number of error log entries to skip. The tests expect
// these messages:
//
//	AMQ6767  log file not available
//	AMQ7017  log not available
//	AMQ7081  object re-created
//	AMQ7472  object damaged (in the error log)
//	AMQ8149  object damaged (from runmqsc)

// After a power failure, restart keeps committed work and backs out uncommitted work. A
// unit of work that is in doubt (prepared) stays open until rsvmqtrn commits it.
func TestPowerFailure(t *testing.T) {
	forEachLogKind(t, func(host *testHost, _ extents.Kind) {
		host.beginActive("Q", "uncommitted")
		inDoubt := host.beginInDoubt("Q", "in doubt")
		host.crash()
		host.wantState("Ended unexpectedly")
		out := host.mustRun("strmqm", "QM1")
		for _, want := range []string{
			"IBM MQ queue manager 'QM1' starting.", "during the log replay phase.", "Log replay for queue manager 'QM1' complete.",
			"Transaction manager state recovered for queue manager 'QM1'.", "1 out of 2 in-flight transactions resolved",
			"IBM MQ queue manager 'QM1' started using V9.4.0.0.",
		} {
			if !strings.Contains(out, want) {
				t.Errorf("%q is not in\n%s", want, out)
			}
		}
		host.wantMessages("Q", "kept")
		host.mustRun("rsvmqtrn", "-m", "QM1", "-c", formatTransactionNumber(inDoubt))
		host.wantMessages("Q", "kept", "in doubt")
	})
}

// Damage to the queue manager object causes a preemptive shutdown. With a linear log,
// deleting the file shown by dspmqfls lets the next start re-create it. A circular log
// needs a backup.
func TestManagerObjectDamagedRunning(t *testing.T) {
	forEachLogKind(t, func(host *testHost, kind extents.Kind) {
		host.mustRun("endmqm", "-i", "QM1")
		data, log := host.backup()
		host.mustRun("strmqm", "QM1")
		host.put("Q", "newer")
		file := host.dataPath("qmanager/QMANAGER")
		host.corrupt(file)
		if result := host.run("ALTER QMGR DESCR('x')\n", "runmqsc", "QM1"); result.Code == 0 {
			t.Errorf("ALTER QMGR succeeded on a damaged queue manager object:\n%s", result.Out)
		}
		host.wantState("Ended preemptively")
		host.wantLogged(0, "AMQ7472")
		if out := host.mustRun("dspmqfls", "-m", "QM1", "-t", "qmgr", "*"); !strings.Contains(out, filepath.ToSlash(file)) {
			t.Errorf("want the file of the queue manager object, got:\n%s", out)
		}
		host.must(os.Remove(file))
		if kind == extents.Linear {
			host.mustRun("strmqm", "QM1")
			host.wantMessages("Q", "kept", "newer")
			return
		}
		host.mustFail(exitObjectDamaged, "QM1, type qmgr", "strmqm", "QM1")
		host.restoreData(data)
		host.restoreLog(log)
		host.mustRun("strmqm", "QM1")
		host.wantMessages("Q", "kept")
	})
}

// A damaged queue manager object is re-created at startup from a linear log. With a
// circular log the start fails.
func TestManagerObjectDamagedAtStart(t *testing.T) {
	for _, damage := range []string{"deleted", "overwritten", "bit flipped"} {
		forEachLogKind(t, func(host *testHost, kind extents.Kind) {
			host.mqsc("ALTER QMGR DESCR('ours')")
			host.mustRun("endmqm", "-i", "QM1")
			file := host.dataPath("qmanager/QMANAGER")
			switch damage {
			case "deleted":
				host.must(os.Remove(file))
			case "overwritten":
				host.corrupt(file)
			default:
				host.flipBit(file, 100)
			}
			if kind == extents.Circular {
				host.mustFail(exitObjectDamaged, "AMQ7084E: Object QM1, type qmgr damaged.", "strmqm", "QM1")
				host.mustRun("dltmqm", "QM1") // deleting the queue manager still works
				return
			}
			host.mustRun("strmqm", "QM1")
			host.wantLogged(0, "AMQ7081")
			if out := host.mqsc("DISPLAY QMGR DESCR"); !strings.Contains(out, "DESCR(ours)") {
				t.Errorf("want the altered DESCR to be recovered, got:\n%s", out)
			}
			host.wantMessages("Q", "kept")
		})
	}
}

func (host *testHost) flipBit(name string, offset int) {
	host.Helper()
	content, err := os.ReadFile(name)
	host.must(err)
	content[offset] ^= 0x40
	host.must(os.WriteFile(name, content, 0o600))
}

// A damaged queue with uncommitted work is re-created at startup from a linear log. With
// a circular log it is reported (AMQ7472), its work is ignored, and the start continues.
func TestQueueWithWorkDamagedAtStart(t *testing.T) {
	forEachLogKind(t, func(host *testHost, kind extents.Kind) {
		host.mqsc("DEFINE QLOCAL(OTHER)")
		host.put("OTHER", "elsewhere")
		inDoubt := host.beginInDoubt("Q", "in doubt")
		host.beginActive("Q", "uncommitted")
		host.checkpoint()
		host.crash()
		host.corrupt(host.dataPath("queues/Q/q"))
		loggedBefore := len(host.loggedIDs(0))
		host.mustRun("strmqm", "QM1")
		host.wantLogged(loggedBefore, "AMQ7472")
		host.wantMessages("OTHER", "elsewhere")
		if kind == extents.Linear {
			host.wantLogged(loggedBefore, "AMQ7081")
			host.wantMessages("Q", "kept")
			host.mustRun("rsvmqtrn", "-m", "QM1", "-c", formatTransactionNumber(inDoubt))
			host.wantMessages("Q", "kept", "in doubt")
			return
		}
		result := host.run("DISPLAY QLOCAL(Q) CURDEPTH\n", "runmqsc", "QM1")
		if result.Code != runmqsc.ExitSomeFailed || !bytes.Contains(result.Out, []byte("AMQ8149")) {
			t.Errorf("want Q to be reported as damaged, got exit code %d, stdout:\n%s", result.Code, result.Out)
		}
		host.redefine("Q")
	})
}

// redefine deletes a damaged queue and defines it again, which is the only repair on a
// circular log. It checks that the new queue works, also after a restart.
func (host *testHost) redefine(queue string) {
	host.Helper()
	host.mqsc("DELETE QLOCAL("+queue+") PURGE", "DEFINE QLOCAL("+queue+")")
	host.put(queue, "new")
	host.wantMessages(queue, "new")
	host.mustRun("endmqm", "-i", "QM1")
	host.mustRun("strmqm", "QM1")
	host.wantMessages(queue, "new")
}

// If a queue's file is corrupted or deleted, the queue manager keeps running but
// operations on the queue fail. With a linear log rcrmqobj recovers all messages; with a
// circular log the queue must be redefined.
func TestSingleObjectDamagedRunning(t *testing.T) {
	for _, damage := range []string{"deleted", "overwritten"} {
		forEachLogKind(t, func(host *testHost, kind extents.Kind) {
			host.mqsc("DEFINE QLOCAL(OTHER)")
			host.put("Q", numberedMessages(0, 20)...)
			host.checkpoint() // flushes the queue to its file
			host.put("Q", "after the checkpoint")
			if damage == "deleted" {
				host.must(os.Remove(host.dataPath("queues/Q/q")))
			} else {
				host.corrupt(host.dataPath("queues/Q/q"))
			}
			result := host.run("DISPLAY QLOCAL(Q) CURDEPTH\n", "runmqsc", "QM1")
			if result.Code != runmqsc.ExitSomeFailed || !bytes.Contains(result.Out, []byte("AMQ8149")) {
				t.Fatalf("want Q to be reported as damaged, got exit code %d, stdout:\n%s", result.Code, result.Out)
			}
			host.wantLogged(0, "AMQ7472")
			host.wantState("Running")
			host.put("OTHER", "goes on")
			host.withManager(func(manager *qmgr.Manager) error {
				if _, err := manager.Get(t.Context(), "Q"); qmgr.Reason(err) != qmgr.ObjectDamaged {
					t.Errorf("get from the damaged queue: got error %v, want ObjectDamaged", err)
				}
				return nil
			})
			if kind == extents.Circular {
				host.mustFail(exitNoMediaRecovery, "AMQ7044", "rcrmqobj", "-m", "QM1", "-t", "qlocal", "Q")
				host.redefine("Q")
				return
			}
			host.mustFail(exitObjectDamaged, "AMQ7084E: Object Q, type qlocal damaged.", "rcdmqimg", "-m", "QM1", "-t", "qlocal", "Q")
			if out := host.mustRun("rcrmqobj", "-m", "QM1", "-t", "qlocal", "Q"); out != "Object Q, type qlocal recreated.\n" {
				t.Errorf("want Q to be recreated, got:\n%s", out)
			}
			host.wantMessages("Q", slices.Concat([]string{"kept"}, numberedMessages(0, 20), []string{"after the checkpoint"})...)
			host.wantMessages("OTHER", "goes on")
			host.mustFail(exitNothingProcessed, "AMQ7082", "rcrmqobj", "-m", "QM1", "-t", "qlocal", "Q")
		})
	}
}

// Media recovery fails with AMQ6767 for each missing extent in turn, and succeeds once
// all are restored.
func TestExtentMissingForMediaRecovery(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	host.put("Q", numberedMessages(0, 100)...)
	host.checkpoint()
	restart, media := host.oldestRequired()
	names := host.extents()
	from, to := slices.Index(names, media), slices.Index(names, restart)
	if to-from < 2 {
		t.Fatalf("restart needs %v, media recovery %v; want them at least two extents apart in %v", restart, media, names)
	}
	restoreFirst, restoreSecond := host.deleteTemporarily(host.extentPath(names[from])), host.deleteTemporarily(host.extentPath(names[from+1]))
	host.corrupt(host.dataPath("queues/Q/q"))
	recreate := []string{"rcrmqobj", "-m", "QM1", "-t", "qlocal", "Q"}
	host.run("DISPLAY QLOCAL(Q)\n", "runmqsc", "QM1") // finds the damage
	host.mustFail(exitNoMediaImage, "AMQ6767E: Log file "+names[from]+" ", recreate...)
	host.wantLogged(0, "AMQ6767")
	restoreFirst()
	host.mustFail(exitNoMediaImage, "AMQ6767E: Log file "+names[from+1]+" ", recreate...)
	restoreSecond()
	host.mustRun(recreate...)
	host.wantMessages("Q", slices.Concat([]string{"kept"}, numberedMessages(0, 100))...)
}

// A missing or damaged extent that restart needs causes AMQ7017. Once it is restored, no
// message is lost.
func TestExtentMissingForRestart(t *testing.T) {
	forEachLogKind(t, func(host *testHost, _ extents.Kind) {
		host.put("Q", numberedMessages(0, 30)...)
		host.crash()
		name := host.extentPath("S0000000.LOG")
		restore := host.deleteTemporarily(name)
		for range 2 { // the first attempt must not create a replacement
			host.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
		}
		if _, err := os.Stat(name); err == nil {
			t.Error("strmqm created the missing extent")
		}
		host.wantState("Ended unexpectedly")
		restore()
		content, err := os.ReadFile(name)
		host.must(err)
		// Corrupt the log record of message 3, in the middle of its 10,000-byte body.
		host.flipBit(name, bytes.Index(content, []byte("000003 x"))+5000)
		host.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
		host.wantLogged(0, "AMQ7017")
		host.must(os.WriteFile(name, content, 0o600))
		host.mustRun("strmqm", "QM1")
		host.wantMessages("Q", slices.Concat([]string{"kept"}, numberedMessages(0, 30))...)
	})
}

// If automatic media recovery fails at startup, the queue manager does not start until a
// backup is restored.
func TestAutomaticMediaRecoveryFails(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	host.mustRun("endmqm", "-w", "QM1")
	data, log := host.backup()
	host.mustRun("strmqm", "QM1")
	host.put("Q", numberedMessages(0, 100)...)
	host.beginActive("Q", "uncommitted")
	host.checkpoint()
	_, media := host.oldestRequired()
	host.crash()
	host.must(os.Remove(host.extentPath(media)))
	host.must(os.Remove(host.dataPath("queues/Q/q")))
	host.mustFail(exitLogNotAvailable, "AMQ6767", "strmqm", "QM1")
	host.restoreData(data)
	host.restoreLog(log)
	host.mustRun("strmqm", "QM1")
	host.wantMessages("Q", "kept")
}
