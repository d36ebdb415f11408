package run

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// A change to the queue manager between planning and the first delete, or during the
// deletes, stops the run as soon as the agent observes the queue manager again.
func TestExtentDeletesStopOnChange(t *testing.T) {
	testrun.Integration(t)
	change := func(f func(*fakemq.Manager)) func(*extentFixture) {
		return func(fixture *extentFixture) { fixture.changeManager(f) }
	}
	tests := []struct {
		name    string
		trigger func(fixture *extentFixture)
		want    string // text expected in the run's messages; empty for any
	}{
		{"queue manager became a standby", change(func(m *fakemq.Manager) { m.Status = "Running as standby" }), "Running as standby"},
		{"queue manager moved to another host", change(func(m *fakemq.Manager) { m.Status, m.Ended = "Running elsewhere", true }), "Running elsewhere"},
		{"queue manager ended", change(func(m *fakemq.Manager) { m.Ended = true }), "is not running"},
		{"queue manager re-created", change(func(m *fakemq.Manager) { m.ID = "QM1_2026-05-28_03.00.00" }), "identity of QM1 has changed"},
		{"restart point moved back", change(func(m *fakemq.Manager) { m.Restart = 105 }), "S0000105.LOG"},
		{"media recovery point moved back", change(func(m *fakemq.Manager) { m.Media = 115 }), "S0000115.LOG"},
		{"current extent is gone", func(fixture *extentFixture) { fixture.must(os.Remove(fixture.extentPath(130))) }, "S0000130.LOG"},
		{"the control file is gone", func(fixture *extentFixture) {
			fixture.must(os.Remove(filepath.Join(fixture.manager().Log, "amqhlctl.lfh")))
		}, "amqhlctl.lfh"},
		{"directory looks like a Db2 log", func(fixture *extentFixture) {
			fixture.must(os.WriteFile(filepath.Join(fixture.logDir, "SQLOGCTL.LFH.1"), nil, 0o600))
		}, "Db2"},
		{"log management became automatic", func(fixture *extentFixture) { fixture.editQMIni("LogManagement=Manual", "LogManagement=Automatic") }, "queue manager removes"},
		{"qm.ini has a conflicting log type", func(fixture *extentFixture) { fixture.editQMIni("LogType=LINEAR", "LogType=CIRCULAR") }, "LogType"},
		{"the log was moved", func(fixture *extentFixture) {
			fixture.editQMIni("LogPath="+fixture.manager().Log, "LogPath=/elsewhere/QM1")
		}, "/elsewhere/QM1"},
		{"qm.ini can't be read", func(fixture *extentFixture) { fixture.must(os.Remove(filepath.Join(fixture.manager().Data, "qm.ini"))) }, "qm.ini"},
		{"runmqsc fails", func(fixture *extentFixture) { fixture.must(fixture.host.SetBehaviour("runmqsc", fakemq.Failing)) }, "is not running"},
		{"runmqsc output is truncated", func(fixture *extentFixture) { fixture.must(fixture.host.SetBehaviour("runmqsc", fakemq.Truncated)) }, ""},
		{"another queue manager responds", func(fixture *extentFixture) { fixture.must(fixture.host.SetBehaviour("runmqsc", fakemq.WrongManager)) }, ""},
		{"a data backup is noted", func(fixture *extentFixture) {
			_, err := fixture.ledger.AddNote(fixture.t.Context(), ledger.Note{Target: "QM1", Kind: ledger.DataBackup, Segment: mq.ExtentName(101)})
			fixture.must(err)
		}, "was added (data-backup)"},
		{"a hold is added", func(fixture *extentFixture) {
			_, err := fixture.ledger.AddHold(fixture.t.Context(), ledger.Hold{Target: "QM1", Reason: "a migration", By: "ann"})
			fixture.must(err)
		}, "was added (a migration)"},
	}
	for _, test := range tests {
		for _, when := range []string{"before the deletes", "during the deletes"} {
			t.Run(test.name+" "+when, func(t *testing.T) {
				t.Parallel()
				m := managerWithOlderRestartPoint()
				m.Media = 118 // the extent with the media recovery point
				fixture := newExtentFixture(t, m)
				fixture.run(connect.Plan, "conservative")
				var deleted []string
				fixture.hook.before = func(op string, id recovery.SegmentID) {
					switch {
					case op == opOpen && when == "before the deletes":
						test.trigger(fixture)
					case op == opRemove && id.Name == mq.ExtentName(102) && when == "during the deletes":
						test.trigger(fixture)
						fixture.clockOffset.Store(int64(perform.MaxSnapshotAge)) // makes the guard take a new snapshot
					}
				}
				fixture.hook.after = func(op string, id recovery.SegmentID, done bool) {
					if op == opRemove && done {
						deleted = append(deleted, id.Name)
					}
				}
				target := fixture.run(connect.Apply, "conservative").Targets[0]
				maxDeleted := 0
				if when == "during the deletes" {
					// Extents 100 and 101 are already deleted. The delete of 102 was
					// checked against a recent snapshot, so it proceeds unless the
					// writer's own checks reject it.
					maxDeleted = 3
				}
				if len(deleted) > maxDeleted || len(deleted) < maxDeleted-1 {
					t.Errorf("deleted %v, want no delete after the change was observed", deleted)
				}
				isRequest := strings.HasPrefix(test.want, "was added") // stopping for it is no failure
				if (applyOutcome(target) == record.Done) != isRequest || test.want != "" && !strings.Contains(allMessages(target), test.want) {
					t.Errorf("messages %s do not contain %q", allMessages(target), test.want)
				}
				for _, a := range target.Actions[len(deleted):] {
					if a.Outcome == "done" || a.Outcome == "planned" {
						t.Errorf("%s %s is %s: %s", a.Kind, a.Object, a.Outcome, a.Evidence)
					}
				}
				if got := fixture.extentChecksums(112, 129); len(got) != 18 {
					t.Errorf("%d of the required extents 112 to 129 remain, want all 18", len(got))
				}
				// Without the control file the directory cannot be identified, so the
				// intents stay open for a later run.
				if open := fixture.countOpenIntents(); open != 0 && test.name != "the control file is gone" {
					t.Errorf("%d open intents", open)
				}
			})
		}
	}
}

// If the file of an extent (104) changes after planning, that extent is not deleted, and
// neither are newer ones. The change happens either before the writer is opened or just
// before the delete.
func TestChangedExtentIsRetained(t *testing.T) {
	tests := map[string]func(fixture *extentFixture, file string){
		"modification time changed": func(fixture *extentFixture, file string) {
			fixture.must(os.Chtimes(file, time.Now(), time.Now().Add(-time.Hour)))
		},
		"replaced": func(fixture *extentFixture, file string) {
			fixture.must(os.WriteFile(file+".new", make([]byte, 8192), 0o600))
			fixture.must(os.Rename(file+".new", file))
		},
		"truncated": func(fixture *extentFixture, file string) { fixture.must(os.Truncate(file, 100)) },
		"replaced by a symbolic link": func(fixture *extentFixture, file string) {
			fixture.must(os.Rename(file, filepath.Join(fixture.scratchDir(), "moved")))
			fixture.must(os.Symlink(fixture.extentPath(125), file))
		},
		"replaced by a directory": func(fixture *extentFixture, file string) {
			fixture.must(os.Remove(file))
			fixture.must(os.Mkdir(file, 0o700))
		},
		"hard link added": func(fixture *extentFixture, file string) {
			fixture.must(os.Link(file, filepath.Join(fixture.scratchDir(), "second")))
		},
	}
	for name, trigger := range tests {
		for _, when := range []string{opOpen, opRemove} {
			t.Run(name+" before "+when, func(t *testing.T) {
				if name == "replaced by a symbolic link" {
					testrun.Unix(t)
				}
				t.Parallel()
				fixture := newExtentFixture(t, managerWithOlderRestartPoint())
				fixture.run(connect.Plan, "conservative")
				fixture.hook.before = func(op string, id recovery.SegmentID) {
					if op == when && (when == opOpen || id.Name == mq.ExtentName(104)) {
						trigger(fixture, fixture.extentPath(104))
					}
				}
				target := fixture.run(connect.Apply, "conservative").Targets[0]
				for _, a := range target.Actions {
					// The extent number, taken from the path .../Snnnnnnn.LOG.
					extent := strings.TrimLeft(a.Object[len(a.Object)-11:len(a.Object)-4], "0")
					// After a change before opOpen, the guard refuses the whole plan. A
					// new hard link is the exception, because only the writer detects it.
					if done := a.Outcome == "done"; done && extent >= "104" || done && when == opOpen && name != "hard link added" {
						t.Errorf("%s %s is %s: %s", a.Kind, extent, a.Outcome, a.Evidence)
					}
				}
				if _, err := os.Lstat(fixture.extentPath(104)); err != nil {
					t.Error(err)
				}
				if got := fixture.extentChecksums(105, 130); len(got) != 26 {
					t.Errorf("%d of the extents 105 to 130 remain, want all 26", len(got))
				}
				if applyOutcome(target) == record.Done {
					t.Errorf("the run succeeded, want it stopped; messages %s", allMessages(target))
				}
			})
		}
	}
}

// An extent that another process deleted counts as deleted, and the run continues.
func TestExtentRemovedByAnotherProcess(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderRestartPoint())
	fixture.run(connect.Plan, "conservative")
	fixture.hook.before = func(op string, id recovery.SegmentID) {
		if op == opRemove && id.Name == mq.ExtentName(104) {
			fixture.must(os.Remove(fixture.extentPath(104)))
		}
	}
	target := fixture.run(connect.Apply, "conservative").Targets[0]
	fixture.checkActions(target, forExtents(100, 111, "delete N done"))
	if !slices.ContainsFunc(target.Actions, func(a record.Action) bool { return strings.Contains(a.Evidence, "checked again: it is gone") }) {
		t.Error("no evidence says that the extent was checked again")
	}
}
