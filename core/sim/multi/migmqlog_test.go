package multi

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// migmqlog changes the type or location of a log. See helpers_test.go for testHost. Each
// test starts with a running queue manager QM1 whose queue Q holds the message "kept".

// otherKind returns Linear for Circular, and Circular for Linear.
func otherKind(kind extents.Kind) extents.Kind {
	return map[extents.Kind]extents.Kind{extents.Circular: extents.Linear, extents.Linear: extents.Circular}[kind]
}

// startAndVerify starts QM1 and checks its messages. On a linear log it also recovers the
// queue from records written before the migration.
func (host *testHost) startAndVerify(kind extents.Kind, messages ...string) {
	host.Helper()
	host.mustRun("strmqm", "QM1")
	host.wantMessages("Q", messages...)
	if kind == extents.Circular {
		host.mustFail(exitNoMediaRecovery, "AMQ7044", "rcdmqimg", "-m", "QM1", "-t", "all", "*")
		return
	}
	if _, media := host.oldestRequired(); !strings.HasPrefix(media, "S0") {
		host.Errorf("MEDIALOG is %q, want the name of an extent", media)
	}
	host.checkpoint()
	host.corrupt(host.dataPath("queues/Q/q"))
	host.run("DISPLAY QLOCAL(Q)\n", "runmqsc", "QM1")
	host.mustRun("rcrmqobj", "-m", "QM1", "-t", "qlocal", "Q")
	host.wantMessages("Q", messages...)
	host.mustRun("rcdmqimg", "-m", "QM1", "-t", "all", "*")
}

// Migration in both directions, in place and to a new directory, after a clean end and
// after a crash, keeps all messages, in-doubt units of work and log records.
func TestMigrateLog(t *testing.T) {
	forEachLogKind(t, func(host *testHost, kind extents.Kind) {
		host.mustFail(exitRunning, "AMQ7005", "migmqlog", "-m", "QM1", logTypeFlag(otherKind(kind)))
		host.put("Q", numberedMessages(0, 40)...)
		inDoubt := host.beginInDoubt("Q", "in doubt")
		host.beginActive("Q", "never committed")
		host.crash()
		want := append([]string{"kept"}, numberedMessages(0, 40)...)
		before := host.mustRun("dmpmqlog", "-m", "QM1")
		host.mustRun("migmqlog", "-m", "QM1", logTypeFlag(otherKind(kind)))
		if after := host.mustRun("dmpmqlog", "-m", "QM1"); stripDumpHeader(after) != stripDumpHeader(before) {
			t.Error("migration changed the log records")
		}
		if files, err := os.ReadDir(filepath.Join(host.root, "var/mqm/log/QM1")); err != nil || len(files) != 2 {
			t.Errorf("log directory has %v, %v; want only active and the control file", files, err)
		}
		host.startAndVerify(otherKind(kind), want...)
		host.mustRun("rsvmqtrn", "-m", "QM1", "-c", formatTransactionNumber(inDoubt))
		want = append(want, "in doubt")
		host.mustRun("endmqm", "-i", "QM1")

		// Migrate back, to a new directory. The old one is kept.
		host.must(os.MkdirAll(filepath.Join(host.root, "newlog"), 0o770))
		old := host.extents()
		host.mustRun("migmqlog", "-m", "QM1", "-ld", host.root+"/newlog", logTypeFlag(kind))
		if current := host.extents(); strings.Join(current, " ") != strings.Join(old, " ") {
			t.Errorf("old directory has %v, had %v", current, old)
		}
		host.startAndVerify(kind, want...)
		if out := host.mqsc("DISPLAY QMSTATUS LOGPATH LOGTYPE"); !strings.Contains(out, "LOGPATH("+host.root+"/newlog/QM1/active/)") || !strings.Contains(out, "LOGTYPE("+string(kind)+")") {
			t.Errorf("want the new log path and the original log type, got:\n%s", out)
		}
		host.put("Q", "later")
		host.crash()
		host.startAndVerify(kind, append(want, "later")...)
	})
}

func stripDumpHeader(dump string) string {
	_, records, _ := strings.Cut(dump, "LOG RECORD")
	return records
}

// A rejected migration leaves the log unchanged.
func TestMigrateLogRefused(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	host.mustRun("endmqm", "-i", "QM1")
	host.editFile("var/mqm/qmgrs/QM1/qm.ini", "LogSecondaryFiles=2", "LogSecondaryFiles=40")
	host.mustRun("strmqm", "QM1")
	// The in-doubt unit of work makes restart need all the log that is written after it.
	host.beginInDoubt("Q", "held")
	host.put("Q", numberedMessages(0, 200)...) // restart needs 2 MB, which does not fit in five extents
	host.mustRun("endmqm", "-i", "QM1")
	host.editFile("var/mqm/qmgrs/QM1/qm.ini", "LogSecondaryFiles=40", "LogSecondaryFiles=2")
	for _, tc := range []failureCase{
		{"migmqlog -m QM1", exitBadArguments, "Usage: migmqlog"},
		{"migmqlog -m QM2 -lc", exitNoManager, "AMQ8118E"},
		{"migmqlog -m QM1 -lc -ll", exitBadArguments, "Usage"},
		{"migmqlog -m QM1 -lr here", exitBadArguments, "not simulated"},
		{"migmqlog -m QM1 -lc -ld /elsewhere", exitBadLogLocation, "/elsewhere"},
		{"migmqlog -m QM1 -lc", exitBadLogSize, "restart needs"},
	} {
		host.mustFail(tc.code, tc.stderr, strings.Fields(tc.argv)...)
	}
	host.editFile("var/mqm/qmgrs/QM1/qm.ini", "LogSecondaryFiles=2", "LogSecondaryFiles=40")
	host.mustRun("strmqm", "QM1")
	if n := len(host.bodies("Q")); n != 201 {
		t.Errorf("Q holds %d messages, want 201", n)
	}
	host.mustRun("endmqm", "-i", "QM1")
	host.must(os.Remove(filepath.Join(host.root, "var/mqm/log/QM1/amqhlctl.lfh")))
	host.mustFail(exitLogNotAvailable, "AMQ7017", "migmqlog", "-m", "QM1", "-lc")
}

// After migmqlog is killed, the queue manager either starts with all messages or does not
// start. Running the command again completes the migration.
func TestKilledWhileMigrating(t *testing.T) {
	for _, dirArgs := range [][]string{nil, {"-ld", "newlog"}} {
		forEachLogKind(t, func(host *testHost, kind extents.Kind) {
			host.beginInDoubt("Q", "in doubt")
			host.put("Q", numberedMessages(0, 25)...)
			host.crash()
			data, log := host.backup()
			// n is the number of changes to the disk before the kill. It grows in ever
			// larger steps, until the command finishes before it is killed.
			for n := 0; ; n += 1 + n/testrun.Pick(2, 8) {
				argv := []string{"migmqlog", "-m", "QM1", logTypeFlag(otherKind(kind))}
				if dirArgs != nil {
					argv = append(argv, dirArgs[0], host.root+"/"+dirArgs[1])
					host.must(os.RemoveAll(filepath.Join(host.root, dirArgs[1])))
					host.must(os.MkdirAll(filepath.Join(host.root, dirArgs[1]), 0o770))
				}
				host.restoreData(data)
				host.restoreLog(log)
				if !host.runKilled(n, argv...) {
					return
				}
				want := append([]string{"kept"}, numberedMessages(0, 25)...)
				if result := host.run("", "strmqm", "QM1"); result.Code == exitOK {
					host.wantMessages("Q", want...)
					host.mustRun("endmqm", "-i", "QM1")
				} else if result.Code != exitLogNotAvailable || !strings.Contains(string(result.Err), "AMQ7017") {
					t.Fatalf("strmqm after a kill at change %d: exit code %d, stderr %s; want success or AMQ7017", n, result.Code, result.Err)
				}
				host.mustRun(argv...)
				host.mustRun("strmqm", "QM1")
				host.wantMessages("Q", want...)
				host.mustRun("endmqm", "-i", "QM1")
			}
		})
	}
}
