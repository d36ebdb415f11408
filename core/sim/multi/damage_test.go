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
)

// These tests damage real files and recover with the control commands alone,
// as an administrator would.

// After a power failure, restart keeps committed work and backs out the rest.
func TestPowerFailure(t *testing.T) {
	forEachLogKind(t, func(m *testHost, _ extents.Kind) {
		m.begin("Q", "uncommitted", false)
		inDoubt := m.begin("Q", "in doubt", true)
		m.crash()
		m.wantState("Ended unexpectedly")
		out := m.mustRun("strmqm", "QM1")
		for _, want := range []string{
			"IBM MQ queue manager 'QM1' starting.", "during the log replay phase.", "Log replay for queue manager 'QM1' complete.",
			"Transaction manager state recovered for queue manager 'QM1'.", "1 out of 2 in-flight transactions resolved",
			"IBM MQ queue manager 'QM1' started using V9.4.0.0.",
		} {
			if !strings.Contains(out, want) {
				t.Errorf("%q is not in\n%s", want, out)
			}
		}
		m.wantMessages("Q", "kept")
		m.mustRun("rsvmqtrn", "-m", "QM1", "-c", formatTransactionNumber(inDoubt))
		m.wantMessages("Q", "kept", "in doubt")
	})
}

// Damage to the queue manager object causes a preemptive shutdown. With a linear log,
// deleting the file shown by dspmqfls lets the next start re-create it. A circular log
// needs a backup.
func TestManagerObjectDamagedRunning(t *testing.T) {
	forEachLogKind(t, func(m *testHost, kind extents.Kind) {
		m.mustRun("endmqm", "-i", "QM1")
		data, log := m.backup()
		m.mustRun("strmqm", "QM1")
		m.put("Q", "newer")
		file := m.dataPath("qmanager/QMANAGER")
		m.corrupt(file)
		if r := m.run("ALTER QMGR DESCR('x')\n", "runmqsc", "QM1"); r.Code == 0 {
			t.Errorf("%s", r.Out)
		}
		m.wantState("Ended preemptively")
		m.wantLogged(0, "AMQ7472")
		if out := m.mustRun("dspmqfls", "-m", "QM1", "-t", "qmgr", "*"); !strings.Contains(out, filepath.ToSlash(file)) {
			t.Error(out)
		}
		m.must(os.Remove(file))
		if kind == extents.Linear {
			m.mustRun("strmqm", "QM1")
			m.wantMessages("Q", "kept", "newer")
			return
		}
		m.mustFail(exitObjectDamaged, "QM1, type qmgr", "strmqm", "QM1")
		m.restoreData(data)
		m.restoreLog(log)
		m.mustRun("strmqm", "QM1")
		m.wantMessages("Q", "kept")
	})
}

// A damaged queue manager object is re-created at startup from a linear log. With a
// circular log the start fails.
func TestManagerObjectDamagedAtStart(t *testing.T) {
	for _, damage := range []string{"deleted", "rubbish", "flipped"} {
		forEachLogKind(t, func(m *testHost, kind extents.Kind) {
			m.mqsc("ALTER QMGR DESCR('ours')")
			m.mustRun("endmqm", "-i", "QM1")
			file := m.dataPath("qmanager/QMANAGER")
			switch damage {
			case "deleted":
				m.must(os.Remove(file))
			case "rubbish":
				m.corrupt(file)
			default:
				m.flipBit(file, 100)
			}
			if kind == extents.Circular {
				m.mustFail(exitObjectDamaged, "AMQ7084E: Object QM1, type qmgr damaged.", "strmqm", "QM1")
				m.mustRun("dltmqm", "QM1") // deleting it still works
				return
			}
			m.mustRun("strmqm", "QM1")
			m.wantLogged(0, "AMQ7081")
			if out := m.mqsc("DISPLAY QMGR DESCR"); !strings.Contains(out, "DESCR(ours)") {
				t.Error(out)
			}
			m.wantMessages("Q", "kept")
		})
	}
}

func (m *testHost) flipBit(name string, at int) {
	m.Helper()
	content, err := os.ReadFile(name)
	m.must(err)
	content[at] ^= 0x40
	m.must(os.WriteFile(name, content, 0o600))
}

// A damaged queue with uncommitted work is re-created at startup from a linear log. With
// a circular log it is reported (AMQ7472), its work is ignored, and the start continues.
func TestQueueWithWorkDamagedAtStart(t *testing.T) {
	forEachLogKind(t, func(m *testHost, kind extents.Kind) {
		m.mqsc("DEFINE QLOCAL(OTHER)")
		m.put("OTHER", "elsewhere")
		inDoubt := m.begin("Q", "in doubt", true)
		m.begin("Q", "uncommitted", false)
		m.checkpoint()
		m.crash()
		m.corrupt(m.dataPath("queues/Q/q"))
		seen := len(m.loggedIDs(0))
		m.mustRun("strmqm", "QM1")
		m.wantLogged(seen, "AMQ7472")
		m.wantMessages("OTHER", "elsewhere")
		if kind == extents.Linear {
			m.wantLogged(seen, "AMQ7081")
			m.wantMessages("Q", "kept")
			m.mustRun("rsvmqtrn", "-m", "QM1", "-c", formatTransactionNumber(inDoubt))
			m.wantMessages("Q", "kept", "in doubt")
			return
		}
		r := m.run("DISPLAY QLOCAL(Q) CURDEPTH\n", "runmqsc", "QM1")
		if r.Code != 10 || !bytes.Contains(r.Out, []byte("AMQ8149")) {
			t.Errorf("%d\n%s", r.Code, r.Out)
		}
		m.redefine("Q")
	})
}

// redefine deletes and defines a queue, the only repair on a circular log.
func (m *testHost) redefine(queue string) {
	m.Helper()
	m.mqsc("DELETE QLOCAL("+queue+") PURGE", "DEFINE QLOCAL("+queue+")")
	m.put(queue, "new")
	m.wantMessages(queue, "new")
	m.mustRun("endmqm", "-i", "QM1")
	m.mustRun("strmqm", "QM1")
	m.wantMessages(queue, "new")
}

// If a queue's file is corrupted or deleted, the queue manager keeps running but
// operations on the queue fail. With a linear log rcrmqobj recovers all messages; with a
// circular log the queue must be redefined.
func TestSingleObjectDamagedRunning(t *testing.T) {
	for _, damage := range []string{"deleted", "rubbish"} {
		forEachLogKind(t, func(m *testHost, kind extents.Kind) {
			m.mqsc("DEFINE QLOCAL(OTHER)")
			m.put("Q", numberedMessages(0, 20)...)
			m.checkpoint() // flushes the queue to its file
			m.put("Q", "after the checkpoint")
			if damage == "deleted" {
				m.must(os.Remove(m.dataPath("queues/Q/q")))
			} else {
				m.corrupt(m.dataPath("queues/Q/q"))
			}
			r := m.run("DISPLAY QLOCAL(Q) CURDEPTH\n", "runmqsc", "QM1")
			if r.Code != 10 || !bytes.Contains(r.Out, []byte("AMQ8149")) {
				t.Fatalf("%d\n%s", r.Code, r.Out)
			}
			m.wantLogged(0, "AMQ7472")
			m.wantState("Running")
			m.put("OTHER", "goes on")
			m.withManager(func(q *qmgr.Manager) error {
				if _, err := q.Get(t.Context(), "Q"); qmgr.Reason(err) != qmgr.ObjectDamaged {
					t.Errorf("%v", err)
				}
				return nil
			})
			if kind == extents.Circular {
				m.mustFail(exitNoMediaRecovery, "AMQ7044", "rcrmqobj", "-m", "QM1", "-t", "qlocal", "Q")
				m.redefine("Q")
				return
			}
			m.mustFail(exitObjectDamaged, "AMQ7084E: Object Q, type qlocal damaged.", "rcdmqimg", "-m", "QM1", "-t", "qlocal", "Q")
			if out := m.mustRun("rcrmqobj", "-m", "QM1", "-t", "qlocal", "Q"); out != "Object Q, type qlocal recreated.\n" {
				t.Error(out)
			}
			m.wantMessages("Q", slices.Concat([]string{"kept"}, numberedMessages(0, 20), []string{"after the checkpoint"})...)
			m.wantMessages("OTHER", "goes on")
			m.mustFail(exitNothingProcessed, "AMQ7082", "rcrmqobj", "-m", "QM1", "-t", "qlocal", "Q")
		})
	}
}

// Media recovery fails with AMQ6767 for each missing extent in turn, and succeeds once
// all are restored.
func TestExtentMissingForMediaRecovery(t *testing.T) {
	m := newRunningHost(t, extents.Linear)
	m.put("Q", numberedMessages(0, 100)...)
	m.checkpoint()
	restart, media := m.oldestRequired()
	names := m.extents()
	from, to := slices.Index(names, media), slices.Index(names, restart)
	if to-from < 2 {
		t.Fatal(restart, media, names)
	}
	restoreFirst, restoreSecond := m.hideFile(m.extentPath(names[from])), m.hideFile(m.extentPath(names[from+1]))
	m.corrupt(m.dataPath("queues/Q/q"))
	recreate := []string{"rcrmqobj", "-m", "QM1", "-t", "qlocal", "Q"}
	m.run("DISPLAY QLOCAL(Q)\n", "runmqsc", "QM1") // finds the damage
	m.mustFail(exitNoMediaImage, "AMQ6767E: Log file "+names[from]+" ", recreate...)
	m.wantLogged(0, "AMQ6767")
	restoreFirst()
	m.mustFail(exitNoMediaImage, "AMQ6767E: Log file "+names[from+1]+" ", recreate...)
	restoreSecond()
	m.mustRun(recreate...)
	m.wantMessages("Q", slices.Concat([]string{"kept"}, numberedMessages(0, 100))...)
}

// A missing or damaged extent that restart needs causes AMQ7017. Once it is restored, no
// message is lost.
func TestExtentMissingForRestart(t *testing.T) {
	forEachLogKind(t, func(m *testHost, _ extents.Kind) {
		m.put("Q", numberedMessages(0, 30)...)
		m.crash()
		name := m.extentPath("S0000000.LOG")
		restore := m.hideFile(name)
		for range 2 { // the first attempt must not create a replacement
			m.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
		}
		if _, err := os.Stat(name); err == nil {
			t.Error("strmqm created the missing extent")
		}
		m.wantState("Ended unexpectedly")
		restore()
		content, err := os.ReadFile(name)
		m.must(err)
		m.flipBit(name, bytes.Index(content, []byte("000003 x"))+5000)
		m.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
		m.wantLogged(0, "AMQ7017")
		m.must(os.WriteFile(name, content, 0o600))
		m.mustRun("strmqm", "QM1")
		m.wantMessages("Q", slices.Concat([]string{"kept"}, numberedMessages(0, 30))...)
	})
}

// If automatic media recovery fails at startup, the queue manager does not start until a
// backup is restored.
func TestAutomaticMediaRecoveryFails(t *testing.T) {
	m := newRunningHost(t, extents.Linear)
	m.mustRun("endmqm", "-w", "QM1")
	data, log := m.backup()
	m.mustRun("strmqm", "QM1")
	m.put("Q", numberedMessages(0, 100)...)
	m.begin("Q", "uncommitted", false)
	m.checkpoint()
	_, media := m.oldestRequired()
	m.crash()
	m.must(os.Remove(m.extentPath(media)))
	m.must(os.Remove(m.dataPath("queues/Q/q")))
	m.mustFail(exitLogNotAvailable, "AMQ6767", "strmqm", "QM1")
	m.restoreData(data)
	m.restoreLog(log)
	m.mustRun("strmqm", "QM1")
	m.wantMessages("Q", "kept")
}
