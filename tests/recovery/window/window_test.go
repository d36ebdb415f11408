package window

import (
	"cmp"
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
			var reported reportedWindow
			for range 5 {
				s.advance(time.Hour)
				s.backUp()
				s.advance(period - time.Hour)
				s.recordImages()
				reported = s.apply()
			}
			cleanUp := func() {
				for range 2 { // z/OS deletes one copy in a run, and a prune first marks a copy
					s.apply()
					s.prune()
					s.advance(gracePeriod)
				}
			}
			cleanUp()
			promised := s.promisedBackups(reported.usableSince)
			s.check(s.rollForward(promised...))

			s.giveUpBefore(s.now().Add(period - window))
			cleanUp()
			if err := s.rollForward(promised...); err == nil || !strings.Contains(err.Error(), k.missingLog) {
				t.Errorf("after a give-up of one run, the check returns %v, want %s", err, k.missingLog)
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
		reported := s.apply()
		if oneOf(s.rand, true, false) {
			s.prune()
		}
		s.checkSomeBackups(reported.usableSince)
	}

	if s.policy.window == 0 {
		s.setWindow(s.drawWindow())
	}
	calmRuns := int(s.policy.stated()/s.period) + 4
	var reported reportedWindow
	for run, lastRun := 1, calmRuns; run <= lastRun; run++ {
		reported = s.passCalmPeriod()
		if reported.isPromised && run > maxWindowPeriods {
			s.t.Fatalf("an earlier window still binds after %d runs", run)
		}
		if reported.isPromised { // z/OS then needs two runs, and a prune another
			lastRun = max(lastRun, run+3)
		}
	}
	s.check(s.rollForward(s.promisedBackups(reported.usableSince)...))
	s.checkBounded(s.runs[len(s.runs)-calmRuns:])
	if s.recoveries == 0 {
		s.t.Error("no backup was rolled forward")
	}
}

func (s *site) passCalmPeriod() reportedWindow {
	s.passPeriod()
	if !s.policy.recordsImages {
		s.recordImages()
	}
	reported := s.apply()
	s.prune()
	s.checkSomeBackups(reported.usableSince)
	return reported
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
	if oneOf(s.rand, true, false, false) {
		return oneOf(s.rand, s.recordImages, s.prune)
	}
	return oneOf(s.rand, s.changeStrategy, s.changeStrategy, s.changeWindow, s.changeWindow, s.changeWindow, s.loseOrReturnFile, s.loseOrReturnFile,
		s.giveUp, s.failOver, s.failOver, s.loseLedger, s.missRuns, s.shiftClock)
}

func (s *site) recordImages() {
	if !s.isZOS() {
		s.must(s.sim(s.images...))
	}
}

func (s *site) prune() {
	if len(s.storedSegments()) > 0 {
		s.must(s.mqhk("archive", "prune", target, "--apply"))
		if s.policy.isStated() {
			s.expire(s.now(), s.policy.stated())
		}
	}
}

func (s *site) changeStrategy() {
	p := policy{
		window:        s.policy.window,
		lacksWindow:   s.policy.lacksWindow,
		secondWindow:  s.policy.secondWindow,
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

const maxWindowPeriods = 4

// drawWindow returns half a period or more.
func (s *site) drawWindow() time.Duration {
	return s.period / 2 * time.Duration(1+s.rand.IntN(2*maxWindowPeriods))
}

// changeWindow is an edit. It may also write "0s", or lose the line.
func (s *site) changeWindow() {
	s.setWindow(oneOf(s.rand, s.drawWindow(), s.drawWindow(), s.drawWindow(), 0))
	if s.policy.window == 0 && oneOf(s.rand, true, false) {
		s.policy.lacksWindow = true
		s.setPolicy(s.policy)
	}
}

func (s *site) setWindow(window time.Duration) {
	p := s.policy
	p.window = window
	p.lacksWindow = false
	s.setPolicy(p)
	s.runs = nil
}

// loseOrReturnFile removes the file of the second policy, or brings it back. The status must not then
// show what that policy has reported before.
func (s *site) loseOrReturnFile() {
	p := s.policy
	if p.secondWindow > 0 {
		s.lostWindow = p.secondWindow
		p.secondWindow = 0
	} else {
		p.secondWindow = cmp.Or(s.lostWindow, s.drawWindow())
	}
	s.setPolicy(p)
	s.runs = nil
	if p.secondWindow > 0 && s.lostWindow > 0 && !s.hasOtherLedger { // only a run sees what the other host has done
		s.checkSomeBackups(s.status().Window.UsableSince)
	}
}

// giveUp gives up the backups from before now or an earlier time, or takes that back at once.
func (s *site) giveUp() {
	before := s.now().Add(-oneOf(s.rand, 0, s.period/2, s.period, 2*s.period))
	if oneOf(s.rand, true, true, false) {
		s.giveUpBefore(before)
		return
	}
	if id, ok := s.noteGiveUp(before); ok {
		s.must(s.mqhk("run", "--fail-on", "never"))
		s.must(s.mqhk("note", "end", target, id))
	}
}

func (s *site) giveUpBefore(before time.Time) {
	if _, ok := s.noteGiveUp(before); !ok {
		return
	}
	s.model.giveUp(before)
	if before.Equal(s.now()) {
		s.promised = min(s.promised, s.policy.stated())
	}
}

// noteGiveUp returns the ID of the note, or false if mqhk rightly refuses it.
func (s *site) noteGiveUp(before time.Time) (string, bool) {
	text := before.Format(time.RFC3339Nano)
	if before.Equal(s.now()) {
		text = "now"
	}
	output, err := s.mqhk("note", "give-up", target, "--before", text)
	if err != nil && (strings.Contains(err.Error(), "no run has recorded") || strings.Contains(err.Error(), "no recovery window keeps")) {
		return "", false
	}
	return strings.Fields(s.must(output, err))[1], true
}

// failOver goes to a host with the same ledger or its own, and perhaps with another window.
func (s *site) failOver() {
	// Hosts of a z/OS target must share a ledger, because it has no mqhk.json.
	if !s.isZOS() && oneOf(s.rand, true, true, false) {
		s.host, s.otherHost = s.otherHost, s.host
		s.forgetStore()
	}
	if oneOf(s.rand, true, false) {
		s.changeWindow()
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
	if s.isZOS() {
		s.forgetPromises()
	}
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
		usableSince := s.apply().usableSince
		if hour > 0 { // the first run is a dry run
			s.must(s.mqhk("plan", "--fail-on", "warning"))
		}
		if promised := s.promisedBackups(usableSince); len(promised) > 0 {
			s.check(s.rollForward(promised[0]))
		}
	}
}
