package run

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// disasterOdds gives a night a one in nine chance of a disaster test.
var disasterOdds = []bool{false, false, false, false, true, false, false, false, false}

// messageRates returns the choices for the number of persistent messages per working day.
// The second list is for the nightly CI run.
func messageRates() []int {
	return testrun.Pick([]int{100, 200, 400}, []int{100, 500, 1500, 3000})
}

// tally holds the state that all random sequences of one policy share. (The counts of a
// single sequence are in soakFixture.occurrences.)
type tally struct {
	mu    sync.Mutex
	night int            // number of the night being simulated, from 0
	sums  map[string]int // actions and recoveries by kind, to check that each kind occurred
}

func (t *tally) add(name string, n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sums[name] += n
}

// TestJournalSoak applies a policy every night to a simulated queue manager that
// experiences random events (see soak_journal_fixture_test.go). It checks that every
// finding is justified, that the receivers which the policy guarantees to keep are never
// deleted, and that all other required receivers have copies.
//
// On some nights, and on the last, it injects disasters into a copy of the system (see
// soak_journal_disaster_test.go). A recovery that the policy guarantees must succeed
// without a restore. Any other recovery may fail with AMQ7432 (journal entry not
// available), but must succeed after restoring the range that the run predicted. No
// committed persistent message may be lost.
func TestJournalSoak(t *testing.T) {
	testrun.Integration(t)
	testrun.Checks(t, 1, 30) // 1 random sequence normally, 30 in the nightly CI run
	nightCount := testrun.Pick(4, 30)
	for _, policy := range []string{"conservative", "fast-startup", "aggressive"} {
		t.Run(policy, func(t *testing.T) {
			if policy != "fast-startup" { // fast-startup covers deleting, archiving and restoring
				testrun.Integration(t)
			}
			t.Parallel()
			totals := &tally{sums: map[string]int{}}
			rapid.Check(t, func(rt *rapid.T) {
				soak := newSoakFixture(&journalFixture{t: t}, rt, policy, totals)
				if _, err := Run(t.Context(), soak.options(connect.Plan, policy)); err != nil {
					rt.Fatal(err)
				}
				for night := range nightCount {
					totals.night = night
					if last := night == nightCount-1; last {
						soak.simulateLastDay()
					} else {
						soak.simulateDay(night)
					}
					outlook := soak.apply()
					if night == nightCount-1 || rapid.SampledFrom(disasterOdds).Draw(rt, "disaster") {
						soak.checkDisasters(outlook)
					}
				}
				t.Logf("%s: %v", policy, soak.occurrences)
			})
			t.Logf("%s: %v", policy, totals.sums)
			wanted := []string{"deleted", "archived"}
			if policy != "aggressive" {
				wanted = append(wanted, "recoveries without a restore")
			}
			if policy != "conservative" {
				wanted = append(wanted, "recoveries after a restore", "restored")
			}
			for _, name := range wanted {
				if totals.sums[name] == 0 {
					t.Errorf("the count of %q is 0, so the test did not cover it", name)
				}
			}
		})
	}
}

// isJustified reports whether a finding is explained by the simulator's state or the
// events so far. No event justifies a critical finding. unscanned is the number of receivers
// that the run both filled (with media images) and deleted, so that no scan has seen them.
func (s *soakFixture) isJustified(f finding.Finding, actual groundTruth, unscanned int) bool {
	// The agent knows a recovery point (where a recovery starts reading) only as the queue
	// manager last published it in a message.
	switch f.Code {
	case finding.MediaPointNotMoving:
		return s.isLagging(actual.publishedMedia, s.now(), unscanned)
	case finding.RestartPointNotMoving:
		return s.isLagging(actual.publishedStartup, s.now(), unscanned)
	case finding.NotSaved: // a receiver was saved while it was attached
		return s.occurrences["save by the operator"] > 0
	case finding.RemoteJournalBehind:
		return s.hasRemoteJournal && s.occurrences["remote journal"] > 0
	case finding.ChainLong:
		// The default limit is 200. The plugin also counts an empty attached receiver.
		return actual.receivers+unscanned >= 200
	case finding.RecoveryPointUncertain: // times can repeat
		return true
	}
	return f.Severity == finding.Info
}

// apply performs one night's run and returns its prediction of the recoveries.
func (s *soakFixture) apply() record.Readiness {
	s.rt.Helper()
	before := s.readGroundTruth()
	rec, err := Run(s.t.Context(), s.options(connect.Apply, s.policy))
	s.must(err)
	target := rec.Targets[0]
	actual := s.readGroundTruth()
	unscanned := 0
	for _, a := range target.Actions {
		isScanned := func(r receiver) bool { return strings.HasSuffix(a.Object, r.name) }
		if a.Kind == "delete" && a.Outcome == "done" && !slices.ContainsFunc(s.all, isScanned) {
			unscanned++
		}
	}
	for _, f := range target.Findings {
		s.occurrences["finding "+string(f.Code)]++
		if !s.isJustified(f, before, unscanned) && !s.isJustified(f, actual, unscanned) {
			s.rt.Errorf("night %d: unjustified finding: %v", s.tally.night, f)
		}
	}
	if rec.Run.Outcome != Done {
		s.rt.Fatalf("night %d: %s: %s\n%s", s.tally.night, rec.Run.Outcome, target.Error, formatActions(target))
	}
	s.countActions(target)
	outlook := target.Recovery.Readiness
	if target.ReadBack != nil {
		outlook = target.ReadBack.Readiness
	}
	s.checkAgainstGroundTruth(target, outlook, actual)
	return outlook
}

func (s *soakFixture) countActions(t record.Target) {
	for _, a := range t.Actions {
		if a.Outcome == "done" {
			s.tally.add(map[string]string{"delete": "deleted", "archive": "archived", "command": "commands"}[string(a.Kind)], 1)
		}
	}
}

// readGroundTruth rescans the receivers and returns the simulator's internal state.
func (s *soakFixture) readGroundTruth() (actual groundTruth) {
	s.rt.Helper()
	s.withEstate(func(e *sim.Estate) error {
		if problems := e.Problems(); len(problems) > 0 {
			s.rt.Fatal(problems)
		}
		actual = groundTruthOf(e)
		return nil
	})
	s.must(s.scan(s.t.Context(), s.dir))
	actual.receivers = len(s.readable)
	return actual
}

// checkAgainstGroundTruth compares the system and the run's predictions with the
// simulator's internal state.
func (s *soakFixture) checkAgainstGroundTruth(t record.Target, predicted record.Readiness, actual groundTruth) {
	s.rt.Helper()
	missingForRestart, missingForMedia := s.missingFrom(actual.restart), s.missingFrom(min(actual.restart, actual.media))
	switch {
	case s.policy != "aggressive" && len(missingForRestart) > 0:
		s.rt.Fatalf("night %d: a restart reads %s, which are gone:\n%s", s.tally.night, receiverNames(missingForRestart), formatActions(t))
	case s.policy == "conservative" && len(missingForMedia) > 0:
		s.rt.Fatalf("night %d: media recovery reads %s, which are gone:\n%s", s.tally.night, receiverNames(missingForMedia), formatActions(t))
	}
	if lost := s.withoutCopy(missingForMedia); len(lost) > 0 {
		s.rt.Fatalf("night %d: %s are required and have no copy:\n%s", s.tally.night, receiverNames(lost), formatActions(t))
	}
	// The agent can predict exactly only if the recovery points that it read are up to
	// date, and it did not have to assume an older point to be safe.
	isUncertain := slices.ContainsFunc(t.Findings, func(f finding.Finding) bool {
		return f.Severity == finding.Warning || f.Code == finding.RecoveryPointUncertain
	})
	exact := actual.publishedPointsUpToDate && !isUncertain
	s.checkPrediction("restart", predicted.Restart, missingForRestart, exact)
	s.checkPrediction("media recovery", predicted.MediaRecovery, s.missingFrom(actual.media), exact)
	// A restart that finds a damaged object must recover it too, so it reads both ranges.
	s.checkPrediction("restart with a damaged object", predicted.StartupDamage, missingForMedia, exact)
}

// checkPrediction compares the predicted readiness of a recovery with the receivers
// that are really missing. "immediate" predicts that none is missing, and "restore-first"
// that some must be restored. Unless exact is set, the prediction may be too
// pessimistic.
func (s *soakFixture) checkPrediction(kind string, predicted record.Scenario, missing []receiver, exact bool) {
	s.rt.Helper()
	switch {
	case predicted.State == "immediate" && len(missing) == 0:
	case predicted.State == "restore-first" && len(missing) > 0:
		s.tally.add("correct predictions that a restore is needed", 1)
	case predicted.State == "restore-first" && !exact:
		s.tally.add("pessimistic predictions", 1)
	default:
		s.rt.Fatalf("night %d: the prediction for %s is %+v; missing are %q, exact %v", s.tally.night, kind, predicted, receiverNames(missing), exact)
	}
}

// withoutCopy returns the receivers in list that have no intact copy. Each copy is
// verified only once.
func (s *soakFixture) withoutCopy(list []receiver) []receiver {
	lost := slices.DeleteFunc(slices.Clone(list), func(r receiver) bool { return s.verified[r.segment] })
	if len(lost) == 0 {
		return nil
	}
	for c, err := range s.store.List(s.t.Context(), "ORDERS") {
		s.must(err)
		i := slices.IndexFunc(lost, func(r receiver) bool {
			return c.Verified && c.Segment.Name == r.name && strings.HasPrefix(c.Opened, r.attach.Format(time.DateTime))
		})
		if i < 0 {
			continue
		}
		s.must(s.store.Verify(s.t.Context(), c))
		s.verified[lost[i].segment] = true
		lost = slices.Delete(lost, i, i+1)
	}
	return lost
}
