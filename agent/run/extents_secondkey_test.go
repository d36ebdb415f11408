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

// rewrite changes a text in qm.ini.
func (s *extentSite) rewrite(old, now string) {
	s.t.Helper()
	file := filepath.Join(s.manager().Data, "qm.ini")
	body, err := os.ReadFile(file)
	s.must(err)
	if !strings.Contains(string(body), old) {
		s.t.Fatalf("qm.ini has no %q", old)
	}
	s.must(os.WriteFile(file, []byte(strings.Replace(string(body), old, now, 1)), 0o660))
}

// Whatever becomes so between the plan and the first delete, or in the middle of
// the deletes, stops the run at the next look: nothing more is deleted, and the
// run says why.
func TestExtentsStopWhen(t *testing.T) {
	manyProcesses(t)
	change := func(f func(*fakemq.Manager)) func(*extentSite) { return func(s *extentSite) { s.change(f) } }
	tests := []struct {
		name   string
		happen func(s *extentSite)
		says   string
	}{
		{"it becomes a standby", change(func(m *fakemq.Manager) { m.Status = "Running as standby" }), "Running as standby"},
		{"it runs elsewhere", change(func(m *fakemq.Manager) { m.Status, m.Ended = "Running elsewhere", true }), "does not plainly run"},
		{"it ends", change(func(m *fakemq.Manager) { m.Ended = true }), "does not plainly run"},
		{"another of its name", change(func(m *fakemq.Manager) { m.ID = "QM1_2026-05-28_03.00.00" }), "is not what it was"},
		{"RECLOG went back", change(func(m *fakemq.Manager) { m.Restart = 105 }), "S0000105.LOG"},
		{"MEDIALOG went back", change(func(m *fakemq.Manager) { m.Media = 115 }), "S0000115.LOG"},
		{"CURRLOG is gone", func(s *extentSite) { s.must(os.Remove(s.path(130))) }, "S0000130.LOG"},
		{"the control file is gone", func(s *extentSite) { s.must(os.Remove(filepath.Join(s.manager().Log, "amqhlctl.lfh"))) }, "amqhlctl.lfh"},
		{"a log of Db2", func(s *extentSite) { s.must(os.WriteFile(filepath.Join(s.log, "SQLOGCTL.LFH.1"), nil, 0o600)) }, "Db2"},
		{"the queue manager removes them itself", func(s *extentSite) { s.rewrite("LogManagement=Manual", "LogManagement=Automatic") }, "queue manager removes"},
		{"the type is not clear", func(s *extentSite) { s.rewrite("LogType=LINEAR", "LogType=CIRCULAR") }, "LogType"},
		{"the log was moved", func(s *extentSite) { s.rewrite("LogPath="+s.manager().Log, "LogPath=/elsewhere/QM1") }, "/elsewhere/QM1"},
		{"qm.ini can't be read", func(s *extentSite) { s.must(os.Remove(filepath.Join(s.manager().Data, "qm.ini"))) }, "qm.ini"},
		{"runmqsc fails", func(s *extentSite) { s.must(s.host.Behave("runmqsc", fakemq.Failing)) }, "does not plainly run"},
		{"half an answer", func(s *extentSite) { s.must(s.host.Behave("runmqsc", fakemq.Half)) }, ""},
		{"another answers", func(s *extentSite) { s.must(s.host.Behave("runmqsc", fakemq.Another)) }, ""},
		{"a data backup is noted", func(s *extentSite) {
			_, err := s.ledger.AddNote(s.t.Context(), ledger.Note{Target: "QM1", Kind: ledger.DataBackup, Segment: mq.ExtentName(101)})
			s.must(err)
		}, "may not go"},
		{"a hold", func(s *extentSite) {
			_, err := s.ledger.AddHold(s.t.Context(), ledger.Hold{Target: "QM1", Reason: "a migration", By: "ann"})
			s.must(err)
		}, "held"},
	}
	for _, test := range tests {
		for _, when := range []string{"before", "in the middle"} {
			t.Run(test.name+" "+when, func(t *testing.T) {
				t.Parallel()
				m := case18()
				m.Media = 118
				s := newExtents(t, m)
				s.run(connect.Plan, "conservative")
				var unlinked []string
				s.hook.before = func(what string, id recovery.SegmentID) {
					switch {
					case what == opens && when == "before":
						test.happen(s)
					case what == removes && id.Name == mq.ExtentName(102) && when != "before":
						test.happen(s)
						s.shift.Store(int64(maxSnapshotAge))
					}
				}
				s.hook.after = func(what string, id recovery.SegmentID, done bool) {
					if what == removes && done {
						unlinked = append(unlinked, id.Name)
					}
				}
				target := s.run(connect.Apply, "conservative").Targets[0]
				want := 0
				if when != "before" {
					// What is being deleted when it happens was judged by a look that is
					// not a minute old; but not all of it gets past the writer.
					want = 3
				}
				if len(unlinked) > want || len(unlinked) < want-1 {
					t.Errorf("unlinked %v", unlinked)
				}
				if taskOutcome(target, false) == Applied || test.says != "" && !strings.Contains(sayings(target), test.says) {
					t.Errorf("%s does not say %q", sayings(target), test.says)
				}
				for _, a := range target.Actions[len(unlinked):] {
					if a.Outcome == "done" || a.Outcome == "planned" {
						t.Errorf("%s %s is %s: %s", a.Kind, a.Object, a.Outcome, a.Evidence)
					}
				}
				if got := s.contents(112, 129); len(got) != 18 {
					t.Errorf("%d are left", len(got))
				}
				// Where nothing proves any more whose folder it is, the next run that
				// sees it says what became of the batch.
				if open := s.openExtents(); open != 0 && test.name != "the control file is gone" {
					t.Errorf("%d open", open)
				}
			})
		}
	}
}

// sayings is all that a record says of why.
func sayings(t record.Target) string {
	words := []string{t.Error}
	for _, f := range t.Findings {
		words = append(words, string(f.Code)+": "+f.Text)
	}
	for _, a := range t.Actions {
		words = append(words, a.Evidence)
	}
	return strings.Join(words, "\n")
}

// What a batch did whose end nothing proved is found out by the next run that
// sees the log again.
func TestExtentsProvenAgain(t *testing.T) {
	s := newExtents(t, case18())
	s.run(connect.Plan, "conservative")
	control := filepath.Join(s.manager().Log, "amqhlctl.lfh")
	s.hook.before = func(what string, id recovery.SegmentID) {
		if what == removes && id.Name == mq.ExtentName(102) {
			s.must(os.Remove(control))
			s.shift.Store(int64(maxSnapshotAge))
		}
	}
	s.run(connect.Apply, "conservative")
	s.hook.before = nil
	if target := s.run(connect.Apply, "conservative").Targets[0]; !hasCriticalFinding(target) || s.openExtents() == 0 {
		t.Errorf("%d open: %s", s.openExtents(), sayings(target))
	}
	s.holdsFrom(103, 130)
	s.must(os.WriteFile(control, []byte("LFH"), 0o660))
	s.wants(s.run(connect.Apply, "conservative").Targets[0], each(103, 111, "delete N done"))
	if s.openExtents() != 0 {
		t.Errorf("%d open", s.openExtents())
	}
}

// What has another fingerprint than what was judged is not deleted, though it
// has the same name, and nothing is deleted past it: it is there afterwards.
func TestChangedExtentStays(t *testing.T) {
	manyProcesses(t)
	tests := map[string]func(s *extentSite, file string){
		"touched": func(s *extentSite, file string) { s.must(os.Chtimes(file, time.Now(), time.Now().Add(-time.Hour))) },
		"replaced": func(s *extentSite, file string) {
			s.must(os.WriteFile(file+".new", make([]byte, 8192), 0o600))
			s.must(os.Rename(file+".new", file))
		},
		"shorter": func(s *extentSite, file string) { s.must(os.Truncate(file, 100)) },
		"a link in its place": func(s *extentSite, file string) {
			s.must(os.Rename(file, filepath.Join(s.vaultless(), "moved")))
			s.must(os.Symlink(s.path(125), file))
		},
		"a folder in its place": func(s *extentSite, file string) { s.must(os.Remove(file)); s.must(os.Mkdir(file, 0o700)) },
		"a second name":         func(s *extentSite, file string) { s.must(os.Link(file, filepath.Join(s.vaultless(), "second"))) },
	}
	for name, happen := range tests {
		for _, when := range []string{opens, removes} {
			t.Run(name+" before "+when, func(t *testing.T) {
				t.Parallel()
				s := newExtents(t, case18())
				s.run(connect.Plan, "conservative")
				s.hook.before = func(what string, id recovery.SegmentID) {
					if what == when && (when == opens || id.Name == mq.ExtentName(104)) {
						happen(s, s.path(104))
					}
				}
				target := s.run(connect.Apply, "conservative").Targets[0]
				for _, a := range target.Actions {
					number := strings.TrimLeft(a.Object[len(a.Object)-11:len(a.Object)-4], "0")
					if done := a.Outcome == "done"; done && number >= "104" || done && when == opens && name != "a second name" {
						t.Errorf("%s %s is %s: %s", a.Kind, number, a.Outcome, a.Evidence)
					}
				}
				if _, err := os.Lstat(s.path(104)); err != nil {
					t.Error(err)
				}
				if got := s.contents(105, 130); len(got) != 26 {
					t.Errorf("%d are left", len(got))
				}
				if taskOutcome(target, false) == Applied {
					t.Errorf("%s", sayings(target))
				}
			})
		}
	}
}

// vaultless is a folder beside the log, on its file system.
func (s *extentSite) vaultless() string { return filepath.Dir(s.host.Root) }

// An extent that somebody else removed meanwhile is gone, as it was to be: the
// others follow.
func TestExtentRemovedByOthers(t *testing.T) {
	s := newExtents(t, case18())
	s.run(connect.Plan, "conservative")
	s.hook.before = func(what string, id recovery.SegmentID) {
		if what == removes && id.Name == mq.ExtentName(104) {
			s.must(os.Remove(s.path(104)))
		}
	}
	target := s.run(connect.Apply, "conservative").Targets[0]
	s.wants(target, each(100, 111, "delete N done"))
	if !slices.ContainsFunc(target.Actions, func(a record.Action) bool { return strings.Contains(a.Evidence, "looked again: it is gone") }) {
		t.Error("it does not say that it was looked at")
	}
}
