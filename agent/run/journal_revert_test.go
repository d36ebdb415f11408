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
func (s *journalFixture) backUpEstate() string {
	s.t.Helper()
	backup := filepath.Join(s.t.TempDir(), "kept")
	s.must(os.CopyFS(backup, os.DirFS(s.dir)))
	return backup
}

func (s *journalFixture) restoreEstate(backup string) {
	s.t.Helper()
	s.must(os.RemoveAll(s.dir))
	s.must(os.CopyFS(s.dir, os.DirFS(backup)))
}

func (s *journalFixture) advanceMinutes(n int) {
	s.t.Helper()
	s.withOpenEstate(func(e *sim.Estate) {
		_, err := e.Advance(s.t.Context(), time.Duration(n)*time.Minute, nil)
		s.must(err)
	})
}

// messages returns the committed persistent messages of each queue.
func (s *journalFixture) messages() map[string][]string {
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
func (s *journalFixture) checkRecovery() {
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

// A queue manager that is reverted to a backup or re-created reuses receiver names that
// the store already has, in one case even with the same attach time. mqhk detects this
// only if the recovery points are older than those it last saw. Detected or not, the new
// receivers must be archived before deletion and be restorable.
func TestRevertedJournal(t *testing.T) {
	skipSequentialIfShort(t)
	tests := []struct {
		name      string
		recreated bool
		before    []string // commands to run before the revert
		after     []string // commands to run after the revert
		detected  bool
	}{
		{"recovery points are older than before", false, []string{changeReceiver, recordImages, changeReceiver, changeReceiver, recordImages}, []string{changeReceiver}, true},
		{"recovery points are newer than before", false, []string{changeReceiver}, []string{changeReceiver, recordImages}, false},
		{"re-created", true, []string{changeReceiver, recordImages, changeReceiver}, []string{changeReceiver}, true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := newJournalFixture(t, 12)
			backup := s.backUpEstate()
			s.advanceHours(14)
			s.runCommands(test.before...)
			s.run(connect.Plan, "aggressive")
			if r := s.run(connect.Apply, "aggressive"); r.Run.Outcome != Applied || len(s.receivers()) != 1 {
				t.Fatalf("outcome %s, findings %v", r.Run.Outcome, r.Targets[0].Findings)
			}
			storedBefore := s.storedNames()
			if test.recreated {
				backup = newJournalFixture(t, 11).backUpEstate()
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

func (s *journalFixture) checkRevertDetected() {
	s.t.Helper()
	before := s.receivers()
	r := s.run(connect.Apply, "aggressive")
	if !hasFinding(r.Targets[0], finding.RecoveryPointWentBack) || !slices.Equal(s.receivers(), before) {
		s.t.Fatalf("the revert was not detected: %v, on the system %v of %v", r.Targets[0].Findings, s.receivers(), before)
	}
}

// checkRecoveryAfterRevert runs the queue manager past the receivers that were stored
// before the revert, and checks that it can be recovered.
func (s *journalFixture) checkRecoveryAfterRevert(storedBefore []string) {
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
func (s *journalFixture) storedNames() []string {
	s.t.Helper()
	var names []string
	for c, err := range s.store.List(s.t.Context(), "ORDERS") {
		s.must(err)
		names = append(names, c.Segment.Name)
	}
	return names
}

// Setting the system clock back between two runs loses no receiver, because copies are
// ordered by journal sequence number, not by time.
func TestClockBackAfterSaving(t *testing.T) {
	skipSequentialIfShort(t)
	s := newJournalFixture(t, 30)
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
		s.advanceHours(13) // after the first iteration, the clock is past the time from which it was set back
		s.runCommands(changeReceiver)
		r := s.run(connect.Apply, "aggressive")
		if hasFinding(r.Targets[0], finding.ReceiverLost) || hasFinding(r.Targets[0], finding.RecoveryPointWentBack) || len(s.receivers()) != 1 {
			t.Fatalf("%s, on the system %v: %v", r.Run.Outcome, s.receivers(), r.Targets[0].Findings)
		}
	}
	s.checkRecovery()
}

// The system clock is set back to before the oldest known receiver, so a time no longer
// identifies a receiver. When MQ stops naming the receiver of a recovery point, mqhk must
// find it from what an earlier run recorded.
func TestClockBackBeforeOldestReceiver(t *testing.T) {
	s := newJournalFixture(t, 6)
	s.withOpenEstate(func(e *sim.Estate) {
		_, err := e.InjectFault(t.Context(), "ORDERS", "clock-back", "12h")
		s.must(err)
	})
	s.advanceHours(2)
	s.runCommands(changeReceiver, recordImages)
	s.advanceHours(12) // the clock is now past the time from which it was set back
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
