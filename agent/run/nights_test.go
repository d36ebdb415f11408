package run

import (
	"slices"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// skipSequentialIfShort skips a test of many consecutive runs under -short, which
// the race step uses. Other tests cover concurrent targets and lease renewal.
func skipSequentialIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("many consecutive runs")
	}
}

// disasterOdds gives a night a one in nine chance of a disaster test.
var disasterOdds = []bool{false, false, false, false, true, false, false, false, false}

// traffic returns the choices for the number of persistent messages per working day.
func traffic() []int {
	return testrun.Pick([]int{100, 200, 400}, []int{100, 500, 1500, 3000})
}

// tally counts the actions over all histories of a policy, to check that the test
// exercised them.
type tally struct {
	mu    sync.Mutex
	night int
	sums  map[string]int
}

func (t *tally) add(name string, n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sums[name] += n
}

// TestJournalSoak applies a policy every night to a site with random events. It checks
// that there are no false alarms, that guaranteed receivers are never deleted, and that
// all other required receivers have copies.
//
// On some nights, and on the last, it injects disasters into a copy of the site. A
// guaranteed recovery must succeed at once. Any other may fail with AMQ7432, but must
// succeed after restoring the range that the run predicted. No committed persistent
// message may be lost.
func TestJournalSoak(t *testing.T) {
	testrun.Checks(t, 1, 30)
	nightCount := testrun.Pick(8, 30)
	for _, policy := range []string{"conservative", "fast-startup", "aggressive"} {
		t.Run(policy, func(t *testing.T) {
			if policy != "fast-startup" { // fast-startup covers deleting, archiving and restoring
				skipSequentialIfShort(t)
			}
			t.Parallel()
			sum := &tally{sums: map[string]int{}}
			rapid.Check(t, func(rt *rapid.T) {
				n := newSoakSite(&testSite{t: t}, rt, policy, sum)
				if _, err := Run(t.Context(), n.options(connect.Plan, policy)); err != nil {
					rt.Fatal(err)
				}
				for night := range nightCount {
					sum.night = night
					if last := night == nightCount-1; last {
						n.simulateLastDay()
					} else {
						n.simulateDay(night)
					}
					outlook := n.apply()
					if night == nightCount-1 || rapid.SampledFrom(disasterOdds).Draw(rt, "disaster") {
						n.testDisasters(outlook)
					}
				}
				t.Logf("%s: %v", policy, n.count)
			})
			t.Logf("%s: %v", policy, sum.sums)
			wanted := []string{"deleted", "archived"}
			if policy != "aggressive" {
				wanted = append(wanted, "recoveries at once")
			}
			if policy != "conservative" {
				wanted = append(wanted, "recoveries after a restore", "restored")
			}
			for _, name := range wanted {
				if sum.sums[name] == 0 {
					t.Errorf("%s: never happened, so the test is incomplete", name)
				}
			}
		})
	}
}

// isJustified reports whether a finding is explained by the simulator's state or the
// events so far. No event justifies a critical finding.
func (n *soakSite) isJustified(f finding.Finding, actual groundTruth) bool {
	switch f.Code {
	case finding.MediaNotMoving:
		return n.isLagging(actual.shown.Media, n.now())
	case finding.StartupNotMoving:
		return n.isLagging(actual.shown.Startup, n.now())
	case finding.SaveDoubtful: // a receiver was saved while it was attached
		return n.count["save by the site"] > 0
	case finding.RemoteBehind:
		return n.remote && n.count["remote journal"] > 0
	case finding.MarkTie, finding.ClockWentBack: // times can repeat
		return true
	}
	return f.Severity == finding.Info
}

// apply performs one night's run and returns its prediction of the recoveries.
func (n *soakSite) apply() record.Outlook {
	n.rt.Helper()
	before := n.inspect()
	rec, err := Run(n.t.Context(), n.options(connect.Apply, n.policy))
	n.must(err)
	target := rec.Targets[0]
	actual := n.inspect()
	for _, f := range target.Findings {
		n.count["finding "+string(f.Code)]++
		if !n.isJustified(f, before) && !n.isJustified(f, actual) {
			n.rt.Errorf("night %d: a false alarm: %v", n.tally.night, f)
		}
	}
	if rec.Run.Outcome != Applied {
		n.rt.Fatalf("night %d: %s: %s\n%s", n.tally.night, rec.Run.Outcome, target.Error, outcomes(target))
	}
	n.countActions(target)
	outlook := target.Recovery.Outlook
	if target.ReadBack != nil {
		outlook = target.ReadBack.Outlook
	}
	n.check(target, outlook, actual)
	return outlook
}

func (n *soakSite) countActions(t record.Target) {
	for _, a := range t.Actions {
		if a.Outcome == "done" {
			n.tally.add(map[string]string{"delete": "deleted", "archive": "archived", "command": "commands"}[a.Kind], 1)
		}
	}
}

// inspect rescans the receivers and returns the simulator's internal state.
func (n *soakSite) inspect() (actual groundTruth) {
	n.rt.Helper()
	n.withEstate(func(e *sim.Estate) error {
		if problems := e.Problems(); len(problems) > 0 {
			n.rt.Fatal(problems)
		}
		actual = groundTruthOf(e)
		return nil
	})
	n.must(n.scan(n.t.Context(), n.dir))
	return actual
}

// check compares the system and the run's predictions with the simulator's internal
// state.
func (n *soakSite) check(t record.Target, predicted record.Outlook, actual groundTruth) {
	n.rt.Helper()
	restart, media := n.missing(actual.restart), n.missing(min(actual.restart, actual.media))
	switch {
	case n.policy != "aggressive" && len(restart) > 0:
		n.rt.Fatalf("night %d: a restart reads %s, which are gone:\n%s", n.tally.night, receiverNames(restart), outcomes(t))
	case n.policy == "conservative" && len(media) > 0:
		n.rt.Fatalf("night %d: media recovery reads %s, which are gone:\n%s", n.tally.night, receiverNames(media), outcomes(t))
	}
	if lost := n.withoutCopy(media); len(lost) > 0 {
		n.rt.Fatalf("night %d: %s are required and have no copy:\n%s", n.tally.night, receiverNames(lost), outcomes(t))
	}
	exact := actual.published && !slices.ContainsFunc(t.Findings, func(f finding.Finding) bool { return f.Severity == finding.Warning })
	n.checkPrediction("restart", predicted.Restart, restart, exact)
	n.checkPrediction("media recovery", predicted.Rebuild, n.missing(actual.media), exact)
	n.checkPrediction("start-up damage", predicted.StartUpDamage, media, exact)
}

// checkPrediction compares the predicted readiness of a recovery with the receivers that
// are missing. If the published points are out of date, the prediction may be too
// pessimistic.
func (n *soakSite) checkPrediction(kind string, predicted record.Readiness, missing []receiver, exact bool) {
	n.rt.Helper()
	switch {
	case predicted.Ready == "at once" && len(missing) == 0:
	case predicted.Ready == "restore first" && len(missing) > 0:
		n.tally.add("nights to restore first", 1)
	case predicted.Ready == "restore first" && !exact:
		n.tally.add("pessimistic predictions", 1)
	default:
		n.rt.Fatalf("night %d: the prediction for %s is %+v; missing are %q, exact %v", n.tally.night, kind, predicted, receiverNames(missing), exact)
	}
}
