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

// With missing data or log directories the queue manager does not start until a backup is
// restored.
func TestDirectoryStructureBroken(t *testing.T) {
	forEachLogKind(t, func(m *testHost, _ extents.Kind) {
		m.mustRun("endmqm", "-w", "QM1")
		data, log := m.backup()
		m.must(os.RemoveAll(m.dataPath("startprm"))) // even an empty directory is required
		m.mustFail(exitUnexpected, "AMQ7018", "strmqm", "QM1")
		m.restoreData(data)
		m.mustRun("strmqm", "QM1")
		m.put("Q", "newer")
		m.mustRun("endmqm", "-w", "QM1")
		for _, broken := range []string{"var/mqm/log/QM1", "var/mqm/log/QM1/active", "var/mqm/log/QM1/amqhlctl.lfh"} {
			m.must(os.RemoveAll(filepath.Join(m.root, broken)))
			m.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
			m.restoreData(data)
			m.restoreLog(log)
			m.mustRun("strmqm", "QM1")
			m.wantMessages("Q", "kept")
			m.mustRun("endmqm", "-w", "QM1")
		}
	})
}

// The object files are lost but the log is intact. With a linear log the queue manager
// starts, DISPLAY QUEUE detects the damage, and rcrmqobj recovers everything except
// channels. A circular log needs the last backup.
func TestDataLost(t *testing.T) {
	forEachLogKind(t, func(m *testHost, kind extents.Kind) {
		m.mqsc("DEFINE CHANNEL(TO.B) CHLTYPE(SVRCONN)", "DEFINE PROCESS(P) APPLICID('a')", "DEFINE NAMELIST(N) NAMES(Q)")
		m.mustRun("endmqm", "-w", "QM1")
		data, log := m.backup()
		m.mustRun("strmqm", "QM1")
		m.put("Q", "newer")
		m.checkpoint()
		m.crash()
		for _, dir := range []string{"queues", "procdef", "channel", "namelist", "qmanager", "topic"} {
			m.must(os.RemoveAll(m.dataPath(dir)))
			m.must(os.Mkdir(m.dataPath(dir), 0o700))
		}
		if kind == extents.Circular {
			m.mustFail(exitObjectDamaged, "AMQ7084", "strmqm", "QM1")
			m.restoreData(data)
			m.restoreLog(log)
			m.mustRun("strmqm", "QM1")
			m.wantMessages("Q", "kept")
			m.mqsc("DISPLAY QUEUE(*) CURDEPTH")
			return
		}
		m.mustRun("strmqm", "QM1")
		if r := m.run("DISPLAY QUEUE(*)\n", "runmqsc", "QM1"); !bytes.Contains(r.Out, []byte("AMQ8149")) {
			t.Errorf("%s", r.Out)
		}
		out := m.mustRun("rcrmqobj", "-m", "QM1", "-t", "all", "*")
		for _, want := range []string{"Object Q, type qlocal recreated.", "Object P, type process recreated.", "Object N, type namelist recreated."} {
			if !strings.Contains(out, want) {
				t.Errorf("%s: %s", want, out)
			}
		}
		if strings.Contains(out, "TO.B") {
			t.Error(out)
		}
		m.wantMessages("Q", "kept", "newer")
		m.mustFail(exitNotRecoverable, "", "rcrmqobj", "-m", "QM1", "-t", "channel", "TO.B")
		// The default channels are lost too; strmqm -c re-creates them.
		m.mqsc("DELETE CHANNEL(TO.B)")
		m.mustRun("endmqm", "-i", "QM1")
		m.mustRun("strmqm", "-c", "QM1")
		m.wantState("Ended immediately")
		m.mustRun("strmqm", "QM1")
		m.mqsc("DEFINE CHANNEL(TO.B) CHLTYPE(SVRCONN)", "DISPLAY QUEUE(*) CURDEPTH")
	})
}

// Restored data rolls forward over the current linear log, but only if the oldest extent
// that the backup needs is present.
func TestDataRestoredLogsKept(t *testing.T) {
	m := newRunningHost(t, extents.Linear)
	m.mqsc("DEFINE QLOCAL(GONE)")
	m.mustRun("endmqm", "-w", "QM1")
	data, _ := m.backup()
	m.mustRun("strmqm", "QM1")
	needed, _ := m.oldestRequired() // at or after the shutdown checkpoint, where the restart began
	m.mustRun("endmqm", "-w", "QM1")
	want := []string{"kept"}
	for round := range 3 {
		m.mustRun("strmqm", "QM1")
		more := numberedMessages(round*30, round*30+30)
		m.put("Q", more...)
		want = append(want, more...)
		name := "NEW" + string(rune('A'+round))
		m.mqsc("DEFINE QLOCAL(" + name + ")")
		m.put(name, "new")
		m.checkpoint()
		m.mustRun("endmqm", "-w", "QM1")
	}
	m.mustRun("strmqm", "QM1")
	m.mqsc("DELETE QLOCAL(GONE)")
	m.crash()
	m.restoreData(data)
	m.mustRun("strmqm", "QM1")
	m.wantMessages("Q", want...)
	for _, name := range []string{"NEWA", "NEWB", "NEWC"} {
		m.wantMessages(name, "new")
	}
	if r := m.run("DISPLAY QLOCAL(GONE)\n", "runmqsc", "QM1"); !bytes.Contains(r.Out, []byte("AMQ8147")) {
		t.Errorf("%s", r.Out)
	}
	m.mustRun("endmqm", "-w", "QM1")

	m.restoreData(data)
	restore := m.hideFile(m.extentPath(needed))
	m.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
	restore()
	m.mustRun("strmqm", "QM1")
	m.wantMessages("Q", want...)
}

// Newer data with an older log is rejected, as is older data with a circular log that has
// wrapped since. Data and log from the same backup start.
func TestMismatchedDataAndLog(t *testing.T) {
	forEachLogKind(t, func(m *testHost, kind extents.Kind) {
		m.mustRun("endmqm", "-w", "QM1")
		data, log := m.backup()
		m.mustRun("strmqm", "QM1")
		m.put("Q", numberedMessages(0, 300)...) // wraps a circular log
		m.mustRun("endmqm", "-w", "QM1")
		newData, newLog := m.backup()
		m.restoreLog(log)
		m.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
		if kind == extents.Circular {
			m.restoreLog(newLog)
			m.restoreData(data)
			m.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
		}
		m.restoreData(data)
		m.restoreLog(log)
		m.mustRun("strmqm", "QM1")
		m.wantMessages("Q", "kept")
		m.mustRun("endmqm", "-w", "QM1")
		m.restoreData(newData)
		m.restoreLog(newLog)
		m.mustRun("strmqm", "QM1")
		m.wantMessages("Q", slices.Concat([]string{"kept"}, numberedMessages(0, 300))...)
	})
}

// If a required extent is deleted, the queue manager keeps running and ends cleanly, but
// does not restart until the extent is restored.
func TestRequiredExtentDeletedWhileRunning(t *testing.T) {
	forEachLogKind(t, func(m *testHost, _ extents.Kind) {
		m.begin("Q", "in doubt", true) // needs the first extent
		m.put("Q", numberedMessages(0, 40)...)
		m.checkpoint()
		restore := m.hideFile(m.extentPath("S0000000.LOG"))
		seen := len(m.loggedIDs(0))
		m.put("Q", "after the deletion")
		m.wantState("Running")
		m.mustRun("endmqm", "-i", "QM1")
		m.wantState("Ended immediately")
		for _, id := range m.loggedIDs(seen) {
			if id == "AMQ6767" || id == "AMQ7017" || id == "AMQ7472" {
				t.Errorf("unexpected %s in the error log", id)
			}
		}
		m.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
		restore()
		m.mustRun("strmqm", "QM1")
		m.wantMessages("Q", slices.Concat([]string{"kept"}, numberedMessages(0, 40), []string{"after the deletion"})...)
		if out := m.mustRun("dspmqtrn", "-m", "QM1"); !strings.Contains(out, "PREPARED") {
			t.Error(out)
		}
	})
}

// A queue manager without a data directory is shown as unavailable, does not affect
// others, and works again after a restore.
func TestDataDirectoryMissing(t *testing.T) {
	forEachLogKind(t, func(m *testHost, _ extents.Kind) {
		m.mustRun("crtmqm", "-lf", "64", "QM2")
		m.mustRun("endmqm", "-i", "QM1")
		data, log := m.backup()
		m.must(os.RemoveAll(m.dataPath(".")))
		m.wantState("Status not available")
		m.mustFail(exitUnexpected, "AMQ7018S: The queue manager directory "+m.root+"/var/mqm/qmgrs/QM1 ", "strmqm", "QM1")
		m.mustFail(exitUnexpected, "AMQ7018", "rcdmqimg", "-m", "QM1", "-t", "all", "*")
		m.mustFail(exitExists, "AMQ8110", "crtmqm", "QM1")
		m.mustRun("strmqm", "QM2")
		m.restoreData(data)
		m.restoreLog(log)
		m.mustRun("strmqm", "QM1")
		m.wantMessages("Q", "kept")
		m.crash()
		m.must(os.RemoveAll(m.dataPath(".")))
		m.mustRun("dltmqm", "QM1")
		if out := m.mustRun("dspmq"); strings.Contains(out, "QM1") || !strings.Contains(out, "QM2") {
			t.Error(out)
		}
	})
}

// Old data with the current checkpoint file must not lose messages silently: either the
// start fails, or the stale objects are reported as damaged and recovered from the log.
func TestRestoreWithNewerCheckpointFile(t *testing.T) {
	forEachLogKind(t, func(m *testHost, kind extents.Kind) {
		m.mustRun("endmqm", "-w", "QM1")
		data, _ := m.backup()
		m.mustRun("strmqm", "QM1")
		m.put("Q", numberedMessages(0, 60)...)
		m.checkpoint()
		m.mustRun("endmqm", "-w", "QM1")
		checkpoint, err := os.ReadFile(m.dataPath("amqalchk.fil"))
		m.must(err)
		m.restoreData(data)
		m.must(os.WriteFile(m.dataPath("amqalchk.fil"), checkpoint, 0o600))
		if r := m.run("", "strmqm", "QM1"); r.Code != 0 {
			t.Logf("start failed: %s", r.Err)
			return
		}
		if kind == extents.Linear {
			m.run("DISPLAY QLOCAL(Q)\n", "runmqsc", "QM1")
			m.mustRun("rcrmqobj", "-m", "QM1", "-t", "all", "*")
			m.wantMessages("Q", slices.Concat([]string{"kept"}, numberedMessages(0, 60))...)
			return
		}
		r := m.run("DISPLAY QLOCAL(Q) CURDEPTH\n", "runmqsc", "QM1")
		if !bytes.Contains(r.Out, []byte("AMQ8149")) {
			t.Errorf("messages were lost silently:\n%s", r.Out)
		}
	})
}

// The log of another queue manager is rejected, even if it has the same size.
func TestForeignLogRejected(t *testing.T) {
	forEachLogKind(t, func(m *testHost, kind extents.Kind) {
		flag := map[extents.Kind]string{extents.Circular: "-lc", extents.Linear: "-ll"}[kind]
		m.mustRun("crtmqm", flag, "-lf", "64", "-lp", "3", "-ls", "2", "QM2")
		m.crash()
		_, log := m.backup()
		m.restoreLog(filepath.Join(m.root, "var/mqm/log/QM2"))
		m.mustFail(exitLogNotAvailable, "AMQ7017", "strmqm", "QM1")
		m.restoreLog(log)
		m.mustRun("strmqm", "QM1")
		m.wantMessages("Q", "kept")
	})
}
