package run

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/plugins"
)

// backUpEstate copies the estate, like a full system backup, and returns the copy's
// directory.
func (s *testSite) backUpEstate() string {
	s.t.Helper()
	backup := filepath.Join(s.t.TempDir(), "kept")
	s.must(os.CopyFS(backup, os.DirFS(s.dir)))
	return backup
}

func (s *testSite) restoreEstate(backup string) {
	s.t.Helper()
	s.must(os.RemoveAll(s.dir))
	s.must(os.CopyFS(s.dir, os.DirFS(backup)))
}

func (s *testSite) advanceMinutes(n int) {
	s.t.Helper()
	s.withOpenEstate(func(e *sim.Estate) {
		_, err := e.Advance(s.t.Context(), time.Duration(n)*time.Minute, nil)
		s.must(err)
	})
}

// messages returns the committed persistent messages of each queue.
func (s *testSite) messages() map[string][]string {
	s.t.Helper()
	all := map[string][]string{}
	s.withOpenEstate(func(e *sim.Estate) {
		for _, q := range e.IBMiManager("ORDERS").Queues() {
			s.must(e.IBMiManager("ORDERS").Browse(q.Name, func(m engine.Message) bool {
				if m.Persistent {
					all[q.Name] = append(all[q.Name], string(m.Body))
				}
				return true
			}))
		}
	})
	return all
}

// checkRecovery crashes the queue manager, restores the required receivers, restarts it,
// and damages and recovers every queue. No message may be lost.
func (s *testSite) checkRecovery() {
	s.t.Helper()
	before := s.messages()
	s.withOpenEstate(func(e *sim.Estate) {
		_, err := e.InjectFault(s.t.Context(), "ORDERS", "crash")
		s.must(err)
	})
	results, err := s.restoreRequired(connect.Apply)
	s.must(err)
	for _, result := range results {
		if result.State != plugins.Done {
			s.t.Fatalf("not restored: %+v", result)
		}
	}
	s.runCommands("STRMQM MQMNAME(ORDERS)")
	s.withOpenEstate(func(e *sim.Estate) {
		for _, q := range e.IBMiManager("ORDERS").Queues() {
			_, err := e.InjectFault(s.t.Context(), "ORDERS", "damage", q.Name)
			s.must(err)
		}
	})
	s.runCommands("RCRMQMOBJ OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS)")
	if diff := gocmp.Diff(before, s.messages()); diff != "" {
		s.t.Fatalf("messages before (-) and after (+):\n%s", diff)
	}
}

// A queue manager that is reverted or re-created reuses receiver names, and one attach
// time, that the store already has. The revert is detected if its recovery points are
// older than those last seen. In any case, its new receivers are archived before deletion
// and can be restored.
func TestRevertedJournal(t *testing.T) {
	skipSequentialIfShort(t)
	tests := []struct {
		name      string
		recreated bool
		before    []string // commands before the points are observed
		after     []string // commands after the revert
		detected  bool
	}{
		{"recovery points are older than before", false, []string{changeReceiver, recordImages, changeReceiver, changeReceiver, recordImages}, []string{changeReceiver}, true},
		{"recovery points are newer than before", false, []string{changeReceiver}, []string{changeReceiver, recordImages}, false},
		{"re-created", true, []string{changeReceiver, recordImages, changeReceiver}, []string{changeReceiver}, true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := newJournalSite(t, 12)
			backup := s.backUpEstate()
			s.advanceHours(14)
			s.runCommands(test.before...)
			s.run(connect.Plan, "aggressive")
			if r := s.run(connect.Apply, "aggressive"); r.Run.Outcome != Applied || len(s.receivers()) != 1 {
				t.Fatalf("outcome %s, findings %v", r.Run.Outcome, r.Targets[0].Findings)
			}
			storedBefore := s.storedNames()
			if test.recreated {
				backup = newJournalSite(t, 11).backUpEstate()
			}
			s.restoreEstate(backup)
			s.advanceMinutes(25)
			s.runCommands(test.after...)
			if test.detected {
				s.checkRevertDetected()
			}
			s.checkRecoveryAfterRevert(storedBefore)
		})
	}
}

func (s *testSite) checkRevertDetected() {
	s.t.Helper()
	before := s.receivers()
	r := s.run(connect.Apply, "aggressive")
	if !hasFinding(r.Targets[0], finding.RecoveryPointWentBack) || !slices.Equal(s.receivers(), before) {
		s.t.Fatalf("the revert was not detected: %v, on the system %v of %v", r.Targets[0].Findings, s.receivers(), before)
	}
}

// checkRecoveryAfterRevert runs the queue manager past the receivers that were stored
// before the revert, and checks that it can be recovered.
func (s *testSite) checkRecoveryAfterRevert(storedBefore []string) {
	s.t.Helper()
	for range 3 {
		s.advanceHours(11)
		s.runCommands(changeReceiver, recordImages)
	}
	s.runCommands(changeReceiver)
	before := s.receivers()
	r := s.run(connect.Apply, "aggressive")
	if r.Run.Outcome != Applied || len(s.receivers()) != 1 {
		s.t.Fatalf("outcome %s, findings %v\n%s", r.Run.Outcome, r.Targets[0].Findings, formatActions(r.Targets[0]))
	}
	stored, duplicates := s.storedNames(), 0
	for _, name := range before {
		if slices.Contains(storedBefore, name) && strings.Count(strings.Join(stored, " "), name) > 1 {
			duplicates++
		}
	}
	if duplicates == 0 {
		s.t.Error("no receiver was archived under a name that the store already had")
	}
	s.checkRecovery()
	s.advanceHours(11)
	s.runCommands("ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)", "STRMQM MQMNAME(ORDERS)", changeReceiver, changeReceiver)
	if r := s.run(connect.Apply, "aggressive"); r.Run.Outcome != Applied || len(s.receivers()) != 1 {
		s.t.Fatalf("the night after: %s: %v\n%s", r.Run.Outcome, r.Targets[0].Findings, formatActions(r.Targets[0]))
	}
	s.checkRecovery()
}

// storedNames returns the names of all copies, including duplicates.
func (s *testSite) storedNames() []string {
	s.t.Helper()
	var names []string
	for c, err := range s.store.List(s.t.Context(), "ORDERS") {
		s.must(err)
		names = append(names, c.Segment.Name)
	}
	return names
}

// Setting the clock back between archives loses no receiver, because copies are chained
// by sequence number.
func TestClockBackAfterSaving(t *testing.T) {
	skipSequentialIfShort(t)
	s := newJournalSite(t, 30)
	s.runCommands(changeReceiver)
	s.run(connect.Plan, "aggressive")
	if r := s.run(connect.Apply, "aggressive"); r.Run.Outcome != Applied {
		t.Fatalf("findings %v", r.Targets[0].Findings)
	}
	s.withOpenEstate(func(e *sim.Estate) {
		_, err := e.InjectFault(t.Context(), "ORDERS", "clock-back", "12h")
		s.must(err)
	})
	for range 3 {
		s.advanceHours(13) // the first iteration passes the time before the clock change
		s.runCommands(changeReceiver)
		r := s.run(connect.Apply, "aggressive")
		if hasFinding(r.Targets[0], finding.ReceiverLost) || hasFinding(r.Targets[0], finding.RecoveryPointWentBack) || len(s.receivers()) != 1 {
			t.Fatalf("%s, on the system %v: %v", r.Run.Outcome, s.receivers(), r.Targets[0].Findings)
		}
	}
	s.checkRecovery()
}

// If the clock is set back to before the oldest known receiver, a recovery point that MQ
// no longer names is found from an earlier run's observation.
func TestClockBackBeforeOldestReceiver(t *testing.T) {
	s := newJournalSite(t, 6)
	s.withOpenEstate(func(e *sim.Estate) {
		_, err := e.InjectFault(t.Context(), "ORDERS", "clock-back", "12h")
		s.must(err)
	})
	s.advanceHours(2)
	s.runCommands(changeReceiver, recordImages)
	s.advanceHours(12) // passes the time before the clock change
	s.run(connect.Plan, "aggressive")
	for range 4 {
		s.advanceHours(4)
		s.runCommands(changeReceiver)
		r := s.run(connect.Apply, "aggressive")
		if hasFinding(r.Targets[0], finding.ReceiverLost) || hasFinding(r.Targets[0], finding.RecoveryPointWentBack) {
			t.Fatalf("%s, on the system %v: %v", r.Run.Outcome, s.receivers(), r.Targets[0].Findings)
		}
	}
	s.checkRecovery()
}
