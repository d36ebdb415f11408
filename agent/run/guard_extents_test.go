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
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

// A change to the queue manager between planning and the first delete, or during the
// deletes, stops the run as soon as the agent observes the queue manager again.
func TestExtentDeletesStopOnChange(t *testing.T) {
	skipProcessesIfShort(t)
	change := func(f func(*fakemq.Manager)) func(*extentFixture) {
		return func(s *extentFixture) { s.changeManager(f) }
	}
	tests := []struct {
		name    string
		trigger func(s *extentFixture)
		want    string
	}{
		{"standby", change(func(m *fakemq.Manager) { m.Status = "Running as standby" }), "Running as standby"},
		{"running elsewhere", change(func(m *fakemq.Manager) { m.Status, m.Ended = "Running elsewhere", true }), "is not running"},
		{"queue manager ended", change(func(m *fakemq.Manager) { m.Ended = true }), "is not running"},
		{"queue manager re-created", change(func(m *fakemq.Manager) { m.ID = "QM1_2026-05-28_03.00.00" }), "identity of QM1 has changed"},
		{"RECLOG went back", change(func(m *fakemq.Manager) { m.Restart = 105 }), "S0000105.LOG"},
		{"MEDIALOG went back", change(func(m *fakemq.Manager) { m.Media = 115 }), "S0000115.LOG"},
		{"CURRLOG is gone", func(s *extentFixture) { s.must(os.Remove(s.extentPath(130))) }, "S0000130.LOG"},
		{"the control file is gone", func(s *extentFixture) { s.must(os.Remove(filepath.Join(s.manager().Log, "amqhlctl.lfh"))) }, "amqhlctl.lfh"},
		{"Db2 log", func(s *extentFixture) { s.must(os.WriteFile(filepath.Join(s.logDir, "SQLOGCTL.LFH.1"), nil, 0o600)) }, "Db2"},
		{"automatic log management", func(s *extentFixture) { s.editQMIni("LogManagement=Manual", "LogManagement=Automatic") }, "queue manager removes"},
		{"conflicting log type", func(s *extentFixture) { s.editQMIni("LogType=LINEAR", "LogType=CIRCULAR") }, "LogType"},
		{"the log was moved", func(s *extentFixture) { s.editQMIni("LogPath="+s.manager().Log, "LogPath=/elsewhere/QM1") }, "/elsewhere/QM1"},
		{"qm.ini can't be read", func(s *extentFixture) { s.must(os.Remove(filepath.Join(s.manager().Data, "qm.ini"))) }, "qm.ini"},
		{"runmqsc fails", func(s *extentFixture) { s.must(s.host.SetBehaviour("runmqsc", fakemq.Failing)) }, "is not running"},
		{"truncated response", func(s *extentFixture) { s.must(s.host.SetBehaviour("runmqsc", fakemq.Truncated)) }, ""},
		{"wrong queue manager", func(s *extentFixture) { s.must(s.host.SetBehaviour("runmqsc", fakemq.WrongManager)) }, ""},
		{"a data backup is noted", func(s *extentFixture) {
			_, err := s.ledger.AddNote(s.t.Context(), ledger.Note{Target: "QM1", Kind: ledger.DataBackup, Segment: mq.ExtentName(101)})
			s.must(err)
		}, "cannot delete"},
		{"a hold", func(s *extentFixture) {
			_, err := s.ledger.AddHold(s.t.Context(), ledger.Hold{Target: "QM1", Reason: "a migration", By: "ann"})
			s.must(err)
		}, "held"},
	}
	for _, test := range tests {
		for _, when := range []string{"before", "in the middle"} {
			t.Run(test.name+" "+when, func(t *testing.T) {
				t.Parallel()
				m := managerWithOlderRestartPoint()
				m.Media = 118
				s := newExtentFixture(t, m)
				s.run(connect.Plan, "conservative")
				var unlinked []string
				s.hook.before = func(op string, id recovery.SegmentID) {
					switch {
					case op == opOpen && when == "before":
						test.trigger(s)
					case op == opRemove && id.Name == mq.ExtentName(102) && when != "before":
						test.trigger(s)
						s.clockOffset.Store(int64(maxSnapshotAge))
					}
				}
				s.hook.after = func(op string, id recovery.SegmentID, done bool) {
					if op == opRemove && done {
						unlinked = append(unlinked, id.Name)
					}
				}
				target := s.run(connect.Apply, "conservative").Targets[0]
				want := 0
				if when != "before" {
					// The delete in progress was checked against a recent snapshot, so it
					// proceeds unless the writer's own checks reject it.
					want = 3
				}
				if len(unlinked) > want || len(unlinked) < want-1 {
					t.Errorf("unlinked %v", unlinked)
				}
				if applyOutcome(target) == Applied || test.want != "" && !strings.Contains(allMessages(target), test.want) {
					t.Errorf("messages %s do not contain %q", allMessages(target), test.want)
				}
				for _, a := range target.Actions[len(unlinked):] {
					if a.Outcome == "done" || a.Outcome == "planned" {
						t.Errorf("%s %s is %s: %s", a.Kind, a.Object, a.Outcome, a.Evidence)
					}
				}
				if got := s.extentChecksums(112, 129); len(got) != 18 {
					t.Errorf("%d extents are left", len(got))
				}
				// Without the control file the directory cannot be identified, so the
				// intents stay open for a later run.
				if open := s.countOpenIntents(); open != 0 && test.name != "the control file is gone" {
					t.Errorf("%d open intents", open)
				}
			})
		}
	}
}

// Without its control file the log directory cannot be identified, so the outcome of the
// interrupted deletes stays unknown. Once the file is back, the next run resolves them
// and continues.
func TestOpenDeletesReconciledWhenLogIsIdentified(t *testing.T) {
	s := newExtentFixture(t, managerWithOlderRestartPoint())
	s.run(connect.Plan, "conservative")
	control := filepath.Join(s.manager().Log, "amqhlctl.lfh")
	s.hook.before = func(op string, id recovery.SegmentID) {
		if op == opRemove && id.Name == mq.ExtentName(102) {
			s.must(os.Remove(control))
			s.clockOffset.Store(int64(maxSnapshotAge))
		}
	}
	s.run(connect.Apply, "conservative")
	s.hook.before = nil
	if target := s.run(connect.Apply, "conservative").Targets[0]; !hasCriticalFinding(target) || s.countOpenIntents() == 0 {
		t.Errorf("%d open: %s", s.countOpenIntents(), allMessages(target))
	}
	s.checkExtents(103, 130)
	s.must(os.WriteFile(control, []byte("LFH"), 0o660))
	s.checkActions(s.run(connect.Apply, "conservative").Targets[0], forExtents(103, 111, "delete N done"))
	if s.countOpenIntents() != 0 {
		t.Errorf("%d open intents", s.countOpenIntents())
	}
}

// An extent whose file changed after the deletion guard checked it is not deleted, and
// neither are newer ones.
func TestChangedExtentIsRetained(t *testing.T) {
	skipProcessesIfShort(t)
	tests := map[string]func(s *extentFixture, file string){
		"touched": func(s *extentFixture, file string) { s.must(os.Chtimes(file, time.Now(), time.Now().Add(-time.Hour))) },
		"replaced": func(s *extentFixture, file string) {
			s.must(os.WriteFile(file+".new", make([]byte, 8192), 0o600))
			s.must(os.Rename(file+".new", file))
		},
		"shorter": func(s *extentFixture, file string) { s.must(os.Truncate(file, 100)) },
		"replaced by a symbolic link": func(s *extentFixture, file string) {
			s.must(os.Rename(file, filepath.Join(s.scratchDir(), "moved")))
			s.must(os.Symlink(s.extentPath(125), file))
		},
		"replaced by a directory": func(s *extentFixture, file string) { s.must(os.Remove(file)); s.must(os.Mkdir(file, 0o700)) },
		"hard link added":         func(s *extentFixture, file string) { s.must(os.Link(file, filepath.Join(s.scratchDir(), "second"))) },
	}
	for name, trigger := range tests {
		for _, when := range []string{opOpen, opRemove} {
			t.Run(name+" before "+when, func(t *testing.T) {
				t.Parallel()
				s := newExtentFixture(t, managerWithOlderRestartPoint())
				s.run(connect.Plan, "conservative")
				s.hook.before = func(op string, id recovery.SegmentID) {
					if op == when && (when == opOpen || id.Name == mq.ExtentName(104)) {
						trigger(s, s.extentPath(104))
					}
				}
				target := s.run(connect.Apply, "conservative").Targets[0]
				for _, a := range target.Actions {
					// The extent number, taken from the path .../Snnnnnnn.LOG.
					extent := strings.TrimLeft(a.Object[len(a.Object)-11:len(a.Object)-4], "0")
					if done := a.Outcome == "done"; done && extent >= "104" || done && when == opOpen && name != "hard link added" {
						t.Errorf("%s %s is %s: %s", a.Kind, extent, a.Outcome, a.Evidence)
					}
				}
				if _, err := os.Lstat(s.extentPath(104)); err != nil {
					t.Error(err)
				}
				if got := s.extentChecksums(105, 130); len(got) != 26 {
					t.Errorf("%d extents are left", len(got))
				}
				if applyOutcome(target) == Applied {
					t.Errorf("messages %s", allMessages(target))
				}
			})
		}
	}
}

// An extent that another process deleted counts as deleted, and the run continues.
func TestExtentRemovedByAnotherProcess(t *testing.T) {
	s := newExtentFixture(t, managerWithOlderRestartPoint())
	s.run(connect.Plan, "conservative")
	s.hook.before = func(op string, id recovery.SegmentID) {
		if op == opRemove && id.Name == mq.ExtentName(104) {
			s.must(os.Remove(s.extentPath(104)))
		}
	}
	target := s.run(connect.Apply, "conservative").Targets[0]
	s.checkActions(target, forExtents(100, 111, "delete N done"))
	if !slices.ContainsFunc(target.Actions, func(a record.Action) bool { return strings.Contains(a.Evidence, "checked again: it is gone") }) {
		t.Error("no evidence says that the extent was checked again")
	}
}
