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
func messageRates() []int {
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
			totals := &tally{sums: map[string]int{}}
			rapid.Check(t, func(rt *rapid.T) {
				site := newSoakSite(&testSite{t: t}, rt, policy, totals)
				if _, err := Run(t.Context(), site.options(connect.Plan, policy)); err != nil {
					rt.Fatal(err)
				}
				for night := range nightCount {
					totals.night = night
					if last := night == nightCount-1; last {
						site.simulateLastDay()
					} else {
						site.simulateDay(night)
					}
					outlook := site.apply()
					if night == nightCount-1 || rapid.SampledFrom(disasterOdds).Draw(rt, "disaster") {
						site.testDisasters(outlook)
					}
				}
				t.Logf("%s: %v", policy, site.count)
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
	case finding.MediaPointNotMoving:
		return n.isLagging(actual.lastPublished.Media, n.now())
	case finding.StartupPointNotMoving:
		return n.isLagging(actual.lastPublished.Startup, n.now())
	case finding.SaveDoubtful: // a receiver was saved while it was attached
		return n.count["save by the site"] > 0
	case finding.RemoteJournalBehind:
		return n.remote && n.count["remote journal"] > 0
	case finding.RecoveryPointTie, finding.ClockWentBack: // times can repeat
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
		n.rt.Fatalf("night %d: %s: %s\n%s", n.tally.night, rec.Run.Outcome, target.Error, formatActions(target))
	}
	n.countActions(target)
	outlook := target.Recovery.Outlook
	if target.ReadBack != nil {
		outlook = target.ReadBack.Outlook
	}
	n.checkAgainstGroundTruth(target, outlook, actual)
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

// checkAgainstGroundTruth compares the system and the run's predictions with the
// simulator's internal state.
func (n *soakSite) checkAgainstGroundTruth(t record.Target, predicted record.Outlook, actual groundTruth) {
	n.rt.Helper()
	restart, media := n.missingFrom(actual.restart), n.missingFrom(min(actual.restart, actual.media))
	switch {
	case n.policy != "aggressive" && len(restart) > 0:
		n.rt.Fatalf("night %d: a restart reads %s, which are gone:\n%s", n.tally.night, receiverNames(restart), formatActions(t))
	case n.policy == "conservative" && len(media) > 0:
		n.rt.Fatalf("night %d: media recovery reads %s, which are gone:\n%s", n.tally.night, receiverNames(media), formatActions(t))
	}
	if lost := n.withoutCopy(media); len(lost) > 0 {
		n.rt.Fatalf("night %d: %s are required and have no copy:\n%s", n.tally.night, receiverNames(lost), formatActions(t))
	}
	exact := actual.isPublishedCurrent && !slices.ContainsFunc(t.Findings, func(f finding.Finding) bool { return f.Severity == finding.Warning })
	n.checkPrediction("restart", predicted.Restart, restart, exact)
	n.checkPrediction("media recovery", predicted.MediaRecovery, n.missingFrom(actual.media), exact)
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

// receiver is a current or deleted receiver of the journal.
type receiver struct {
	name   string
	attach time.Time // in the system's zone, to the second
	start  wal.LSN
}

// groundTruth holds the simulator's internal recovery positions. It is independent of
// what the agent observes.
type groundTruth struct {
	restart wal.LSN // where a restart starts reading
	media   wal.LSN // where media recovery of all objects starts
	queues  wal.LSN // likewise for all queues
	manager wal.LSN // likewise for the queue manager object
	// lastPublished holds the points that the queue manager last published, which may be
	// out of date. isPublishedCurrent is set if they are not.
	lastPublished      qmgr.Points
	isPublishedCurrent bool
}

// groundTruthOf reads the internal state of a running queue manager.
func groundTruthOf(e *sim.Estate) groundTruth {
	m := e.Manager("ORDERS")
	marks := m.Engine().Status().Marks
	truth := groundTruth{restart: marks.Restart.LSN, media: marks.Media.LSN, queues: marks.Checkpoint.LSN, manager: marks.Checkpoint.LSN}
	for _, o := range m.Engine().Objects() {
		if o.Ref.Kind == engine.Queue {
			truth.queues = min(truth.queues, o.Media.LSN)
		} else {
			truth.manager = min(truth.manager, o.Media.LSN)
		}
	}
	truth.lastPublished = m.Points()
	same := func(p qmgr.Point, mark engine.Mark) bool { return p.Time.Equal(mark.Time.Truncate(time.Millisecond)) }
	truth.isPublishedCurrent = same(truth.lastPublished.Startup, marks.Restart) && same(truth.lastPublished.Media, marks.Media)
	return truth
}

// chain holds every receiver that the journal has ever had, oldest first, and which of
// them are readable on the system.
type chain struct {
	all      []receiver
	readable map[wal.LSN]bool
}

// scan reads the receivers from the simulated disk. The estate must not be open for
// writing.
func (c *chain) scan(ctx context.Context, dir string) error {
	e, err := sim.Look(ctx, dir)
	if err != nil {
		return err
	}
	system, journal, zone := e.Status().Managers[0].System, e.Manager("ORDERS").Journal(), e.Now().Location()
	if err := e.Close(ctx); err != nil {
		return err
	}
	opened, err := os400.Open(os400.Options{Disk: fsys.ReadOnly(fsys.At(filepath.Join(dir, "systems", system))), Now: time.Now})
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
func (c *chain) receiversFrom(position wal.LSN) []receiver {
	i := len(c.all) - 1
	for i > 0 && c.all[i].start > position {
		i--
	}
	return c.all[max(i, 0):]
}

// missingFrom returns the receivers from a position onwards that are not readable.
func (c *chain) missingFrom(position wal.LSN) []receiver {
	var list []receiver
	for _, r := range c.receiversFrom(position) {
		if !c.readable[r.start] {
			list = append(list, r)
		}
	}
	return list
}

// isLagging reports whether a point is old enough for the journal plugin to warn about
// it: 20 receivers or 7 days.
func (c *chain) isLagging(p qmgr.Point, now time.Time) bool {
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
func (n *soakSite) withoutCopy(list []receiver) []receiver {
	lost := slices.DeleteFunc(slices.Clone(list), func(r receiver) bool { return n.verified[r.start] })
	if len(lost) == 0 {
		return nil
	}
	for c, err := range n.store.List(n.t.Context(), "ORDERS") {
		n.must(err)
		i := slices.IndexFunc(lost, func(r receiver) bool {
			return c.Verified && c.Segment.Name == r.name && strings.HasPrefix(c.Opened, r.attach.Format(time.DateTime))
		})
		if i < 0 {
			continue
		}
		n.must(n.store.Verify(n.t.Context(), c))
		n.verified[lost[i].start] = true
		lost = slices.Delete(lost, i, i+1)
	}
	return lost
}
