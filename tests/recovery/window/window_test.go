package window

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

var (
	sitesFlag = flag.String("sites", "", "the `FIRST-LAST` sites of each kind, instead of the sample")
	keepFlag  = flag.String("keep", "", "leave the files of the sites in this new `directory`")
)

func TestMain(m *testing.M) { harness.Main(m) }

// siteRange returns the numbers of the sites to test: those of the flag, or else 1 to count.
func siteRange(t *testing.T, count int) (first, last int) {
	first, last = 1, count
	if *sitesFlag != "" {
		if _, err := fmt.Sscanf(*sitesFlag, "%d-%d", &first, &last); err != nil {
			t.Fatalf("-sites %s: %v; use FIRST-LAST", *sitesFlag, err)
		}
	}
	return first, last
}

func TestRandomSites(t *testing.T) {
	testrun.Integration(t)
	first, last := siteRange(t, testrun.Pick(1, 40))
	var sites, backups, recoveries atomic.Int64
	t.Cleanup(func() {
		t.Logf("%d sites rolled %d backups forward, in %d recoveries", sites.Load(), backups.Load(), recoveries.Load())
	})
	for number := first; number <= last; number++ {
		for i, k := range kinds {
			t.Run(fmt.Sprint(k.name, "/", number), func(t *testing.T) {
				t.Parallel()
				r := testrun.Rand(number*len(kinds) + i)
				s := newSite(t, k, r, oneOf(r, 6*time.Hour, 12*time.Hour, day))
				s.play()
				sites.Add(1)
				backups.Add(int64(len(s.recovered)))
				recoveries.Add(int64(s.recoveries))
			})
		}
	}
}

// The check of TestRandomSites is exact enough to notice a window that is one run too short.
func TestWindowOneRunTooShort(t *testing.T) {
	testrun.Integration(t)
	const period = 6 * time.Hour
	const window = 3 * period
	for _, k := range kinds {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, k, testrun.Rand(0), period)
			p := policy{window: window, strategy: "conservative", unsaved: "delete", hasStore: k.needsStore()}
			s.setPolicy(p)
			s.startWorkload(150, 0)
			var usableSince time.Time
			for range 5 {
				s.advance(time.Hour)
				s.backUp()
				s.advance(period - time.Hour)
				s.recordImages()
				usableSince = s.apply()
			}
			cleanUp := func() {
				for range 2 { // z/OS deletes one copy in a run, and a prune first marks a copy
					s.apply()
					s.prune()
					s.advance(gracePeriod)
				}
			}
			cleanUp()
			promised := s.promisedBackups(usableSince)
			s.check(s.rollForward(promised...))

			p.window -= period
			s.setPolicy(p)
			cleanUp()
			if err := s.rollForward(promised...); err == nil || !strings.Contains(err.Error(), k.missingLog) {
				t.Errorf("with a window of %s, the check returns %v, want %s", p.window, err, k.missingLog)
			}
		})
	}
}

func (s *site) play() {
	s.policy.window = s.drawWindow()
	s.changeStrategy()
	s.startWorkload(oneOf[float64](s.rand, 20, 60, 100), oneOf(s.rand, 0, 0.5, 2))
	const eventfulRuns = 12
	for range eventfulRuns {
		s.passPeriod(s.drawEvent(), s.drawEvent())
		usableSince := s.apply()
		if oneOf(s.rand, true, false) {
			s.prune()
		}
		s.checkSomeBackups(usableSince)
	}

	var usableSince time.Time
	calmRuns := int(s.policy.window/s.period) + 4
	for range calmRuns {
		s.passPeriod()
		if !s.policy.recordsImages {
			s.recordImages()
		}
		usableSince = s.apply()
		s.prune()
		s.checkSomeBackups(usableSince)
	}
	s.check(s.rollForward(s.promisedBackups(usableSince)...))
	s.checkBounded(s.runs[len(s.runs)-calmRuns:])
	if s.recoveries == 0 {
		s.t.Error("no backup was rolled forward")
	}
}

func (s *site) checkSomeBackups(usableSince time.Time) {
	if promised := s.promisedBackups(usableSince); len(promised) > 0 {
		// The oldest is last, so that the other does not profit from the log restored for it.
		some := slices.Compact([]backup{oneOf(s.rand, promised...), promised[0]})
		s.check(s.rollForward(some...))
	}
}

// passPeriod lets a period pass, with the events and up to two backups at random times in it.
func (s *site) passPeriod(events ...func()) {
	for range oneOf(s.rand, 0, 1, 1, 2) {
		events = slices.Insert(events, s.rand.IntN(len(events)+1), s.backUp)
	}
	left := s.period
	for _, event := range events {
		wait := time.Duration(s.rand.Float64() * float64(left))
		s.advance(wait)
		left -= wait
		event()
	}
	s.advance(left)
}

func (s *site) drawEvent() func() {
	if oneOf(s.rand, true, false) {
		return oneOf(s.rand, s.recordImages, s.prune)
	}
	return oneOf(s.rand, s.changeStrategy, s.changeStrategy, s.changeWindow, s.changeWindow,
		s.failOver, s.failOver, s.loseLedger, s.missRuns, s.shiftClock)
}

func (s *site) recordImages() {
	if !s.isZOS() {
		s.must(s.sim(s.images...))
	}
}

func (s *site) prune() {
	if len(s.storedSegments()) > 0 {
		s.must(s.mqhk("archive", "prune", target, "--apply"))
		s.keptSince = later(s.keptSince, s.now().Add(-s.policy.window))
	}
}

func (s *site) changeStrategy() {
	p := policy{
		window:        s.policy.window,
		strategy:      oneOf(s.rand, s.strategies...),
		unsaved:       "delete",
		recordsImages: oneOf(s.rand, true, true, false),
	}
	if !s.isZOS() {
		saves := p.strategy != "conservative" || oneOf(s.rand, true, false, false)
		if saves {
			p.unsaved = "save"
		}
		p.hasStore = saves || s.needsStore() || oneOf(s.rand, true, false)
	}
	s.setPolicy(p)
}

// drawWindow returns half a period to four periods.
func (s *site) drawWindow() time.Duration { return s.period / 2 * time.Duration(1+s.rand.IntN(8)) }

func (s *site) changeWindow() {
	p := s.policy
	p.window = s.drawWindow()
	s.setPolicy(p)
	s.runs = nil
}

func (s *site) failOver() {
	// Hosts of a z/OS target must share a ledger. Without that, they take each other's deletions
	// for a loss, unless the absence was longer than a day.
	if !s.isZOS() || s.period == day {
		s.host, s.otherHost = s.otherHost, s.host
		s.forgetStore()
	}
	s.runs = nil
	s.must(s.sim("fault", target, "crash"))
	s.restart()
}

func (s *site) loseLedger() {
	s.note("rm -rf %s", s.host)
	s.check(os.RemoveAll(s.path(s.host)))
	s.runs = nil
	s.forgetStore()
}

// forgetStore is called when the ledger is replaced by one that may not know the stored copies.
// mqhk then reads the store only if a task names it (docs/reference/unreadable-stores.md), so
// the operator names it from now on.
func (s *site) forgetStore() {
	s.hasOtherLedger = true
	if len(s.storedSegments()) > 0 {
		s.alwaysNameStore = true
		s.setPolicy(s.policy)
	}
}

// missRuns is an outage of the agent, which may be longer than the window.
func (s *site) missRuns() {
	for range 1 + s.rand.IntN(5) {
		s.passPeriod(s.recordImages)
	}
}

func (s *site) shiftClock() {
	if len(s.clockFaults) > 0 {
		s.must(s.sim("fault", target, oneOf(s.rand, s.clockFaults...), oneOf(s.rand, "1h", "30h", "720h")))
	}
}

// Hourly runs through the nights on which daylight saving time begins and ends raise no alarm,
// and the backups of the window roll forward.
func TestClockChanges(t *testing.T) {
	testrun.Integration(t)
	zones := []string{"America/Chicago", "Australia/Sydney", "Europe/Berlin"}
	for i, k := range kinds {
		for j, night := range []string{"ends", "begins"} {
			isInSample := night == "ends" && (k.name == "multi-manual" || k.name == "ibmi")
			if !isInSample && !testrun.Nightly() {
				continue
			}
			t.Run(k.name+"/"+night, func(t *testing.T) {
				t.Parallel()
				r := testrun.Rand(2*i + j)
				zone, err := time.LoadLocation(oneOf(r, zones...))
				if err != nil {
					t.Fatal(err)
				}
				begins, change := harness.ClockChanges(zone)
				if night == "begins" {
					change = begins
				}
				start := change.Add(-3*time.Hour + time.Duration(r.IntN(60))*time.Minute)
				s := newSiteAt(t, k, r, time.Hour, start)
				s.playHours(6)
			})
		}
	}
}

func (s *site) playHours(count int) {
	s.setPolicy(policy{window: 2 * time.Hour, strategy: "conservative", unsaved: "delete", hasStore: s.needsStore(), recordsImages: true})
	s.startWorkload(60, 0)
	for hour := range count {
		s.passPeriod(s.backUp)
		usableSince := s.apply()
		if hour > 0 { // the first run is a dry run
			s.must(s.mqhk("plan", "--fail-on", "warning"))
		}
		if promised := s.promisedBackups(usableSince); len(promised) > 0 {
			s.check(s.rollForward(promised[0]))
		}
	}
}
