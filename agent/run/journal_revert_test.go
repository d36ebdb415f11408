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
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// backUpEstate copies the estate, like a full system backup, and returns the copy's
// directory.
func (s *journalFixture) backUpEstate() string {
	s.t.Helper()
	backup := filepath.Join(s.t.TempDir(), "kept")
	s.must(os.CopyFS(backup, os.DirFS(s.dir)))
	return backup
}

// restoreEstate reverts the simulated system to a copy that backUpEstate made. The store
// and the ledger are not reverted.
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

// queueContents returns the committed persistent messages of each queue.
func (s *journalFixture) queueContents() map[string][]string {
	s.t.Helper()
	all := map[string][]string{}
	s.withOpenEstate(func(e *sim.Estate) {
		for _, q := range ibmiManager(e, "ORDERS").Queues() {
			messages, err := e.Engine("ORDERS").Browse(q.Name)
			s.must(err)
			for _, m := range messages {
				if m.Persistent {
					all[q.Name] = append(all[q.Name], string(m.Body))
				}
			}
		}
	})
	return all
}

// checkRecovery crashes the queue manager, restores the required receivers, restarts it,
// and damages and recovers every queue. No message may be lost.
func (s *journalFixture) checkRecovery() {
	s.t.Helper()
	before := s.queueContents()
	s.withOpenEstate(func(e *sim.Estate) {
		_, err := e.InjectFault(s.t.Context(), "ORDERS", "crash")
		s.must(err)
	})
	results, err := s.restoreRequired(connect.Apply)
	s.must(err)
	for _, result := range results {
		if result.State != sdk.Done {
			s.t.Fatalf("not restored: %+v", result)
		}
	}
	s.runCommands("STRMQM MQMNAME(ORDERS)")
	s.withOpenEstate(func(e *sim.Estate) {
		for _, q := range ibmiManager(e, "ORDERS").Queues() {
			_, err := e.InjectFault(s.t.Context(), "ORDERS", "damage", q.Name)
			s.must(err)
		}
	})
	s.runCommands("RCRMQMOBJ OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS)")
	if diff := gocmp.Diff(before, s.queueContents()); diff != "" {
		s.t.Fatalf("messages before (-) and after (+):\n%s", diff)
	}
}

// A queue manager that is reverted to a backup or re-created reuses receiver names that
// the store already has, in one case even with the same attach time. mqhk detects this
// only if the recovery points are older than those it last saw. Detected or not, the new
// receivers must be archived before deletion and be restorable.
func TestRevertedJournal(t *testing.T) {
	testrun.Integration(t)
	tests := []struct {
		name      string
		recreated bool     // the queue manager is created anew instead of being restored from its backup
		before    []string // commands to run before the revert
		after     []string // commands to run after the revert
		detected  bool     // mqhk is expected to report the revert
	}{
		{
			name:     "recovery points are older than before",
			before:   []string{changeReceiver, recordImages, changeReceiver, changeReceiver, recordImages},
			after:    []string{changeReceiver},
			detected: true,
		},
		{
			name:   "recovery points are newer than before",
			before: []string{changeReceiver},
			after:  []string{changeReceiver, recordImages},
		},
		{
			name:      "queue manager is re-created",
			recreated: true,
			before:    []string{changeReceiver, recordImages, changeReceiver},
			after:     []string{changeReceiver},
			detected:  true,
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			fixture := newJournalFixture(t, 12) // has run for 12 hours
			backup := fixture.backUpEstate()
			fixture.advanceHours(14)
			fixture.runCommands(test.before...)
			fixture.run(connect.Plan, "aggressive") // the first run on a target must be a dry run
			if rec := fixture.run(connect.Apply, "aggressive"); rec.Run.Outcome != record.Done || len(fixture.receivers()) != 1 {
				t.Fatalf("outcome %s, findings %v", rec.Run.Outcome, rec.Targets[0].Findings)
			}
			storedBefore := fixture.storedNames()
			if test.recreated {
				backup = newJournalFixture(t, 11).backUpEstate() // another queue manager with the same name
			}
			fixture.restoreEstate(backup)
			fixture.advanceMinutes(25)
			fixture.runCommands(test.after...)
			if test.detected {
				fixture.checkRevertDetected()
			}
			fixture.checkRecoveryAfterRevert(storedBefore)
		})
	}
}

// checkRevertDetected checks that an apply reports the revert and deletes nothing.
func (s *journalFixture) checkRevertDetected() {
	s.t.Helper()
	before := s.receivers()
	rec := s.run(connect.Apply, "aggressive")
	if !hasFinding(rec.Targets[0], finding.RecoveryPointWentBack) || !slices.Equal(s.receivers(), before) {
		s.t.Fatalf("the revert was not detected: %v, on the system %v of %v", rec.Targets[0].Findings, s.receivers(), before)
	}
}

// checkRecoveryAfterRevert lets the queue manager run until it has reused receiver names
// that are in storedBefore, the names archived before the revert. It checks that the new
// receivers are archived too, and that the queue manager can be recovered.
func (s *journalFixture) checkRecoveryAfterRevert(storedBefore []string) {
	s.t.Helper()
	for range 3 {
		s.advanceHours(11)
		s.runCommands(changeReceiver, recordImages)
	}
	s.runCommands(changeReceiver)
	before := s.receivers()
	rec := s.run(connect.Apply, "aggressive")
	if rec.Run.Outcome != record.Done || len(s.receivers()) != 1 {
		s.t.Fatalf("outcome %s, findings %v\n%s", rec.Run.Outcome, rec.Targets[0].Findings, formatActions(rec.Targets[0]))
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
	if rec := s.run(connect.Apply, "aggressive"); rec.Run.Outcome != record.Done || len(s.receivers()) != 1 {
		s.t.Fatalf("run after the recovery: outcome %s, findings %v\n%s", rec.Run.Outcome, rec.Targets[0].Findings, formatActions(rec.Targets[0]))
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
func TestClockSetBackAfterArchiving(t *testing.T) {
	testrun.Integration(t)
	fixture := newJournalFixture(t, 12)
	fixture.runCommands(changeReceiver)
	fixture.run(connect.Plan, "aggressive")
	if rec := fixture.run(connect.Apply, "aggressive"); rec.Run.Outcome != record.Done {
		t.Fatalf("the first apply did not succeed: findings %v", rec.Targets[0].Findings)
	}
	fixture.withOpenEstate(func(e *sim.Estate) {
		_, err := e.InjectFault(t.Context(), "ORDERS", "clock-back", "12h")
		fixture.must(err)
	})
	for range 3 {
		fixture.advanceHours(13) // after the first iteration, the clock is past the time from which it was set back
		fixture.runCommands(changeReceiver)
		rec := fixture.run(connect.Apply, "aggressive")
		if hasFinding(rec.Targets[0], finding.SegmentMissing) || hasFinding(rec.Targets[0], finding.RecoveryPointWentBack) || len(fixture.receivers()) != 1 {
			t.Fatalf("%s, on the system %v: %v", rec.Run.Outcome, fixture.receivers(), rec.Targets[0].Findings)
		}
	}
	fixture.checkRecovery()
}

// The system clock is set back to before the oldest known receiver, so a time no longer
// identifies a receiver. When MQ's messages stop naming the receiver of a recovery point,
// mqhk must find that receiver from what an earlier run recorded.
func TestClockSetBackBeforeOldestReceiver(t *testing.T) {
	testrun.Integration(t)
	fixture := newJournalFixture(t, 6)
	fixture.withOpenEstate(func(e *sim.Estate) {
		_, err := e.InjectFault(t.Context(), "ORDERS", "clock-back", "12h")
		fixture.must(err)
	})
	fixture.advanceHours(2)
	fixture.runCommands(changeReceiver, recordImages)
	fixture.advanceHours(12) // the clock is now past the time from which it was set back
	fixture.run(connect.Plan, "aggressive")
	for range 4 {
		fixture.advanceHours(4)
		fixture.runCommands(changeReceiver)
		rec := fixture.run(connect.Apply, "aggressive")
		if hasFinding(rec.Targets[0], finding.SegmentMissing) || hasFinding(rec.Targets[0], finding.RecoveryPointWentBack) {
			t.Fatalf("%s, on the system %v: %v", rec.Run.Outcome, fixture.receivers(), rec.Targets[0].Findings)
		}
	}
	fixture.checkRecovery()
}
