package run

import (
	"cmp"
	"context"
	"path/filepath"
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
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// disasterOdds gives a night a one in nine chance of a disaster test.
var disasterOdds = []bool{false, false, false, false, true, false, false, false, false}

// messageRates returns the choices for the number of persistent messages per working day.
// The second list is for the nightly CI run.
func messageRates() []int {
	return testrun.Pick([]int{100, 200, 400}, []int{100, 500, 1500, 3000})
}

// tally counts actions and recoveries over all random sequences of one policy, so that
// the test can check that each kind occurred.
type tally struct {
	mu    sync.Mutex
	night int // the current night of the current sequence
	sums  map[string]int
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
// soak_journal_disaster_test.go). A recovery that the policy guarantees must succeed at
// once. Any other recovery may fail with AMQ7432 (journal entry not available), but must
// succeed after restoring the range that the run predicted. No committed persistent
// message may be lost.
func TestJournalSoak(t *testing.T) {
	testrun.Checks(t, 1, 30)          // 1 random sequence normally, 30 in the nightly CI run
	nightCount := testrun.Pick(8, 30) // 8 nights normally, 30 in the nightly CI run
	for _, policy := range []string{"conservative", "fast-startup", "aggressive"} {
		t.Run(policy, func(t *testing.T) {
			if policy != "fast-startup" { // fast-startup covers deleting, archiving and restoring
				skipSequentialIfShort(t)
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
				wanted = append(wanted, "recoveries at once")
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
// events so far. No event justifies a critical finding.
func (s *soakFixture) isJustified(f finding.Finding, actual groundTruth) bool {
	switch f.Code {
	case finding.MediaPointNotMoving:
		return s.isLagging(actual.lastPublished.Media, s.now())
	case finding.StartupPointNotMoving:
		return s.isLagging(actual.lastPublished.Startup, s.now())
	case finding.SaveDoubtful: // a receiver was saved while it was attached
		return s.occurrences["save by the operator"] > 0
	case finding.RemoteJournalBehind:
		return s.hasRemoteJournal && s.occurrences["remote journal"] > 0
	case finding.RecoveryPointTie, finding.ClockWentBack: // times can repeat
		return true
	}
	return f.Severity == finding.Info
}

// apply performs one night's run and returns its prediction of the recoveries.
func (s *soakFixture) apply() record.Outlook {
	s.rt.Helper()
	before := s.readGroundTruth()
	rec, err := Run(s.t.Context(), s.options(connect.Apply, s.policy))
	s.must(err)
	target := rec.Targets[0]
	actual := s.readGroundTruth()
	for _, f := range target.Findings {
		s.occurrences["finding "+string(f.Code)]++
		if !s.isJustified(f, before) && !s.isJustified(f, actual) {
			s.rt.Errorf("night %d: unjustified finding: %v", s.tally.night, f)
		}
	}
	if rec.Run.Outcome != Applied {
		s.rt.Fatalf("night %d: %s: %s\n%s", s.tally.night, rec.Run.Outcome, target.Error, formatActions(target))
	}
	s.countActions(target)
	outlook := target.Recovery.Outlook
	if target.ReadBack != nil {
		outlook = target.ReadBack.Outlook
	}
	s.checkAgainstGroundTruth(target, outlook, actual)
	return outlook
}

func (s *soakFixture) countActions(t record.Target) {
	for _, a := range t.Actions {
		if a.Outcome == "done" {
			s.tally.add(map[string]string{"delete": "deleted", "archive": "archived", "command": "commands"}[a.Kind], 1)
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
	return actual
}

// checkAgainstGroundTruth compares the system and the run's predictions with the
// simulator's internal state.
func (s *soakFixture) checkAgainstGroundTruth(t record.Target, predicted record.Outlook, actual groundTruth) {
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
	exact := actual.isPublishedCurrent && !slices.ContainsFunc(t.Findings, func(f finding.Finding) bool { return f.Severity == finding.Warning })
	s.checkPrediction("restart", predicted.Restart, missingForRestart, exact)
	s.checkPrediction("media recovery", predicted.MediaRecovery, s.missingFrom(actual.media), exact)
	s.checkPrediction("start-up damage", predicted.StartUpDamage, missingForMedia, exact)
}

// checkPrediction compares the predicted readiness of a recovery with the receivers that
// are missing. Unless exact is set, the prediction may be too pessimistic, because the
// recovery points that the queue manager last published may be out of date.
func (s *soakFixture) checkPrediction(kind string, predicted record.Readiness, missing []receiver, exact bool) {
	s.rt.Helper()
	switch {
	case predicted.Ready == "at once" && len(missing) == 0:
	case predicted.Ready == "restore first" && len(missing) > 0:
		s.tally.add("nights to restore first", 1)
	case predicted.Ready == "restore first" && !exact:
		s.tally.add("pessimistic predictions", 1)
	default:
		s.rt.Fatalf("night %d: the prediction for %s is %+v; missing are %q, exact %v", s.tally.night, kind, predicted, receiverNames(missing), exact)
	}
}

// receiver is a current or deleted receiver of the journal.
type receiver struct {
	name   string
	attach time.Time // in the system's zone, to the second
	start  wal.LSN   // the log position (log sequence number) of its first entry
}

// groundTruth holds the simulator's internal recovery positions. It is independent of
// what the agent observes.
type groundTruth struct {
	restart wal.LSN // where a restart starts reading
	media   wal.LSN // where media recovery of all objects starts
	queues  wal.LSN // where media recovery of all queues starts
	manager wal.LSN // where media recovery of the queue manager object starts
	// lastPublished holds the recovery points that the queue manager last announced in
	// its messages, which may be out of date. isPublishedCurrent is set if they are up to
	// date.
	lastPublished      qmgr.Points
	isPublishedCurrent bool
}

// groundTruthOf reads the internal state of a running queue manager.
func groundTruthOf(e *sim.Estate) groundTruth {
	m := e.IBMiManager("ORDERS")
	marks := m.Engine().Status().RecoveryPoints
	truth := groundTruth{restart: marks.Restart.LSN, media: marks.Media.LSN, queues: marks.Checkpoint.LSN, manager: marks.Checkpoint.LSN}
	for _, o := range m.Engine().Objects() {
		if o.Ref.Kind == engine.Queue {
			truth.queues = min(truth.queues, o.Media.LSN)
		} else {
			truth.manager = min(truth.manager, o.Media.LSN)
		}
	}
	truth.lastPublished = m.Points()
	same := func(p qmgr.Point, mark engine.LogPoint) bool {
		return p.Time.Equal(mark.Time.Truncate(time.Millisecond))
	}
	truth.isPublishedCurrent = same(truth.lastPublished.Startup, marks.Restart) && same(truth.lastPublished.Media, marks.Media)
	return truth
}

// receiverChain holds every receiver that the journal has ever had, oldest first, and
// which of them are readable on the system.
type receiverChain struct {
	all      []receiver
	readable map[wal.LSN]bool // by the receiver's start position
}

// scan reads the receivers from the simulated disk. The estate must not be open for
// writing.
func (c *receiverChain) scan(ctx context.Context, dir string) error {
	e, err := sim.OpenReadOnly(ctx, dir)
	if err != nil {
		return err
	}
	system, journal, zone := e.Status().Managers[0].System, e.IBMiManager("ORDERS").Journal(), e.Now().Location()
	if err := e.Close(ctx); err != nil {
		return err
	}
	opened, err := os400.Open(os400.Options{Disk: fsys.ReadOnly(fsys.Dir(filepath.Join(dir, "systems", system))), Now: time.Now})
	if err != nil {
		return err
	}
	c.readable = map[wal.LSN]bool{}
	for _, r := range opened.Receivers(journal) {
		if r.Start == 0 {
			continue // nothing was written to it yet
		}
		isComplete := r.Status == os400.Attached || r.Status == os400.Online || r.Status == os400.Saved
		c.readable[r.Start] = isComplete && r.Associated && !r.Damaged
		if !slices.ContainsFunc(c.all, func(l receiver) bool { return l.start == r.Start }) {
			c.all = append(c.all, receiver{r.Name, r.Attach.In(zone), r.Start})
		}
	}
	slices.SortFunc(c.all, func(a, b receiver) int { return cmp.Compare(a.start, b.start) })
	return nil
}

// receiversFrom returns the receivers that a recovery starting at a position reads.
func (c *receiverChain) receiversFrom(position wal.LSN) []receiver {
	i := len(c.all) - 1
	for i > 0 && c.all[i].start > position {
		i--
	}
	return c.all[max(i, 0):]
}

// missingFrom returns the receivers from a position onwards that are not readable.
func (c *receiverChain) missingFrom(position wal.LSN) []receiver {
	var list []receiver
	for _, r := range c.receiversFrom(position) {
		if !c.readable[r.start] {
			list = append(list, r)
		}
	}
	return list
}

// isLagging reports whether a recovery point is old enough for the journal plugin to warn
// about it: at least 20 receivers or 7 days behind.
func (c *receiverChain) isLagging(p qmgr.Point, now time.Time) bool {
	later := 0
	for _, r := range c.all {
		if !r.attach.Before(p.Time.Truncate(time.Second)) {
			later++
		}
	}
	return later >= 20 || now.Sub(p.Time) >= 7*24*time.Hour
}

func receiverNames(list []receiver) string {
	var names []string
	for _, r := range list {
		names = append(names, r.name)
	}
	return strings.Join(names, " ")
}

// withoutCopy returns the receivers in list that have no intact copy. Each copy is
// verified only once.
func (s *soakFixture) withoutCopy(list []receiver) []receiver {
	lost := slices.DeleteFunc(slices.Clone(list), func(r receiver) bool { return s.verified[r.start] })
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
		s.verified[lost[i].start] = true
		lost = slices.Delete(lost, i, i+1)
	}
	return lost
}
