package multi

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// logTypeFlag returns the migmqlog flag for a log type.
func logTypeFlag(kind extents.Kind) string {
	return map[extents.Kind]string{extents.Circular: "-lc", extents.Linear: "-ll"}[kind]
}

func otherKind(kind extents.Kind) extents.Kind {
	return map[extents.Kind]extents.Kind{extents.Circular: extents.Linear, extents.Linear: extents.Circular}[kind]
}

// startAndVerify starts QM1 and checks its messages. On a linear log it also recovers the
// queue from records written before the migration.
func (m *testHost) startAndVerify(kind extents.Kind, messages ...string) {
	m.Helper()
	m.mustRun("strmqm", "QM1")
	m.wantMessages("Q", messages...)
	if kind == extents.Circular {
		m.mustFail(exitNoMediaRecovery, "AMQ7044", "rcdmqimg", "-m", "QM1", "-t", "all", "*")
		return
	}
	if _, media := m.oldestRequired(); !strings.HasPrefix(media, "S0") {
		m.Errorf("MEDIALOG %q", media)
	}
	m.checkpoint()
	m.corrupt(m.dataPath("queues/Q/q"))
	m.run("DISPLAY QLOCAL(Q)\n", "runmqsc", "QM1")
	m.mustRun("rcrmqobj", "-m", "QM1", "-t", "qlocal", "Q")
	m.wantMessages("Q", messages...)
	m.mustRun("rcdmqimg", "-m", "QM1", "-t", "all", "*")
}

// Migration in both directions, in place and to a new directory, after a clean end and
// after a crash, keeps all messages, in-doubt units of work and log records.
func TestMigrateLog(t *testing.T) {
	forEachLogKind(t, func(m *testHost, kind extents.Kind) {
		m.mustFail(exitRunning, "AMQ7005", "migmqlog", "-m", "QM1", logTypeFlag(otherKind(kind)))
		m.put("Q", numberedMessages(0, 40)...)
		inDoubt := m.begin("Q", "in doubt", true)
		m.begin("Q", "never committed", false)
		m.crash()
		want := append([]string{"kept"}, numberedMessages(0, 40)...)
		before := m.mustRun("dmpmqlog", "-m", "QM1")
		m.mustRun("migmqlog", "-m", "QM1", logTypeFlag(otherKind(kind)))
		if after := m.mustRun("dmpmqlog", "-m", "QM1"); stripDumpHeader(after) != stripDumpHeader(before) {
			t.Error("migration changed the log records")
		}
		if rest, err := os.ReadDir(filepath.Join(m.root, "var/mqm/log/QM1")); err != nil || len(rest) != 2 {
			t.Errorf("log directory has %v, %v; want only active and the control file", rest, err)
		}
		m.startAndVerify(otherKind(kind), want...)
		m.mustRun("rsvmqtrn", "-m", "QM1", "-c", formatTransactionNumber(inDoubt))
		want = append(want, "in doubt")
		m.mustRun("endmqm", "-i", "QM1")

		// Migrate back, to a new directory. The old one is kept.
		m.must(os.MkdirAll(filepath.Join(m.root, "newlog"), 0o770))
		old := m.extents()
		m.mustRun("migmqlog", "-m", "QM1", "-ld", m.root+"/newlog", logTypeFlag(kind))
		if now := m.extents(); strings.Join(now, " ") != strings.Join(old, " ") {
			t.Errorf("old directory has %v, had %v", now, old)
		}
		m.startAndVerify(kind, want...)
		if out := m.mqsc("DISPLAY QMSTATUS LOGPATH LOGTYPE"); !strings.Contains(out, "LOGPATH("+m.root+"/newlog/QM1/active/)") || !strings.Contains(out, "LOGTYPE("+string(kind)+")") {
			t.Error(out)
		}
		m.put("Q", "later")
		m.crash()
		m.startAndVerify(kind, append(want, "later")...)
	})
}

func stripDumpHeader(dump string) string {
	_, all, _ := strings.Cut(dump, "LOG RECORD")
	return all
}

// A rejected migration leaves the log unchanged.
func TestMigrateLogRefused(t *testing.T) {
	m := newRunningHost(t, extents.Linear)
	m.mustRun("endmqm", "-i", "QM1")
	m.edit("var/mqm/qmgrs/QM1/qm.ini", "LogSecondaryFiles=2", "LogSecondaryFiles=40")
	m.mustRun("strmqm", "QM1")
	m.begin("Q", "held", true)
	m.put("Q", numberedMessages(0, 200)...) // restart needs 2 MB, which does not fit in five extents
	m.mustRun("endmqm", "-i", "QM1")
	m.edit("var/mqm/qmgrs/QM1/qm.ini", "LogSecondaryFiles=40", "LogSecondaryFiles=2")
	for _, r := range []failureCase{
		{"migmqlog -m QM1", exitBadArguments, "Usage: migmqlog"},
		{"migmqlog -m QM2 -lc", exitNoManager, "AMQ8118E"},
		{"migmqlog -m QM1 -lc -ll", exitBadArguments, "Usage"},
		{"migmqlog -m QM1 -lr here", exitBadArguments, "not simulated"},
		{"migmqlog -m QM1 -lc -ld /elsewhere", exitBadLogLocation, "/elsewhere"},
		{"migmqlog -m QM1 -lc", exitBadLogSize, "restart needs"},
	} {
		m.mustFail(r.code, r.stderr, strings.Fields(r.argv)...)
	}
	m.edit("var/mqm/qmgrs/QM1/qm.ini", "LogSecondaryFiles=2", "LogSecondaryFiles=40")
	m.mustRun("strmqm", "QM1")
	if n := len(m.bodies("Q")); n != 201 {
		t.Errorf("%d messages", n)
	}
	m.mustRun("endmqm", "-i", "QM1")
	m.must(os.Remove(filepath.Join(m.root, "var/mqm/log/QM1/amqhlctl.lfh")))
	m.mustFail(exitLogNotAvailable, "AMQ7017", "migmqlog", "-m", "QM1", "-lc")
}

// After migmqlog is killed, the queue manager either starts with all messages or does not
// start. Running the command again completes the migration.
func TestKilledWhileMigrating(t *testing.T) {
	for _, dirArgs := range [][]string{nil, {"-ld", "newlog"}} {
		forEachLogKind(t, func(m *testHost, kind extents.Kind) {
			m.begin("Q", "in doubt", true)
			m.put("Q", numberedMessages(0, 25)...)
			m.crash()
			data, log := m.backup()
			for n := 0; ; n += 1 + n/testrun.Pick(2, 8) {
				argv := []string{"migmqlog", "-m", "QM1", logTypeFlag(otherKind(kind))}
				if dirArgs != nil {
					argv = append(argv, dirArgs[0], m.root+"/"+dirArgs[1])
					m.must(os.RemoveAll(filepath.Join(m.root, dirArgs[1])))
					m.must(os.MkdirAll(filepath.Join(m.root, dirArgs[1]), 0o770))
				}
				m.restoreData(data)
				m.restoreLog(log)
				if !m.runKilled(n, argv...) {
					return
				}
				want := append([]string{"kept"}, numberedMessages(0, 25)...)
				if r := m.run("", "strmqm", "QM1"); r.Code == exitOK {
					m.wantMessages("Q", want...)
					m.mustRun("endmqm", "-i", "QM1")
				} else if r.Code != exitLogNotAvailable || !strings.Contains(string(r.Err), "AMQ7017") {
					t.Fatalf("after %d changes: %d %s", n, r.Code, r.Err)
				}
				m.mustRun(argv...)
				m.mustRun("strmqm", "QM1")
				m.wantMessages("Q", want...)
				m.mustRun("endmqm", "-i", "QM1")
			}
		})
	}
}
