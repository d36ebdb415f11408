package sequences

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multisim"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

var harmRange = flag.String("harm-sites", "", "the `FIRST-LAST` numbers of the sites that TestHarmOfRandomSites plays")

// harmCase describes a queue manager whose applications media images could harm.
type harmCase struct {
	extentMiB, extents int           // of the active log
	deepMiB            int           // the messages that stay on one queue
	dailyMiB           int           // the messages that applications put in a day
	unitLength         time.Duration // the mean length of the long units of work
	unitsOpen          float64       // how many of them are open, on average
	shortUnit          time.Duration // of an application that always has a unit open; 0 if there is none
	rollsBackEarly     bool          // see [variant.EarlyRollback]
	hasAgent           bool          // otherwise cron runs mqhk at 02:00
	stopHours          int           // how long the queue manager is stopped from 01:00 on the second night
	holdHours          int           // how long a hold lasts that begins at 09:00 after the first night
	freeDays           float64       // the free space then, in days of log, beside the images; 0 means no limit
	seed               int
}

const (
	harmNights = 3
	// twoLooks is the age from which a unit of work was open at both looks before the images.
	twoLooks = 11 * time.Second
)

func drawHarmCase(n int) harmCase {
	random := testrun.Rand(n)
	pick := func(choices ...int) int { return choices[random.IntN(len(choices))] }
	c := harmCase{
		extentMiB:      1,
		extents:        pick(8, 12, 20),
		dailyMiB:       pick(4, 6, 10),
		unitLength:     time.Duration(pick(1, 5, 30, 120, 600, 2400)) * time.Second, // up to half as long again
		unitsOpen:      []float64{0, 0.3, 1, 3}[random.IntN(4)],
		shortUnit:      time.Duration(pick(0, 0, 0, 0, 20, 120)) * time.Second,
		rollsBackEarly: random.IntN(2) == 0,
		hasAgent:       random.IntN(2) == 0,
		stopHours:      pick(0, 0, 2, 5),
		holdHours:      pick(0, 0, 30, 60),
		seed:           n,
	}
	if random.IntN(8) == 0 { // MQ's defaults
		c.extentMiB = 16
		c.extents = 5
		c.dailyMiB = 40
	}
	c.deepMiB = c.extentMiB * c.extents * pick(5, 30, 55, 70, 85) / 100
	if c.holdHours > 0 {
		c.freeDays = []float64{0.3, 1, 2, 4}[random.IntN(4)]
	}
	return c
}

func (c harmCase) profile() workload.Profile {
	// Large messages make much log in little processor time, and the units of work are limited too.
	size := 8 << 10 * c.extentMiB
	const maxUnitsPerDay = 3000
	units := min(c.unitsOpen*24*time.Hour.Seconds()/c.unitLength.Seconds(), maxUnitsPerDay)
	if c.shortUnit > 0 {
		units += 24 * time.Hour.Seconds() / c.shortUnit.Seconds()
	}
	if units > 0 { // each puts two messages, and together they may write half of the day's log
		size = min(size, int(float64(c.dailyMiB<<20)/units/4))
	}
	sizes := workload.Distribution{Min: max(size, 60), Typical: max(size, 60), Max: max(size, 60)}
	return workload.Profile{
		Name:     "harm",
		Messages: workload.Messages{Persistent: min(float64(c.dailyMiB<<20)/2/float64(sizes.Typical), 2000)},
		Hours:    slices.Repeat([]float64{1}, 24),
		Weekend:  1,
		Sizes:    sizes,
		UnitSize: workload.Distribution{Min: 1, Typical: 1, Max: 1},
		Queues:   []workload.Queue{{Name: "WORK", Share: 1, MeanWait: workload.Duration(time.Minute)}},
		Long: workload.LongUnits{
			PerDay:       min(c.unitsOpen*24*time.Hour.Seconds()/c.unitLength.Seconds(), maxUnitsPerDay),
			MeanDuration: workload.Duration(c.unitLength),
		},
		OpenUnit: workload.Duration(c.shortUnit),
		CatchUp:  true, // the work does not depend on mqhk's commands
	}
}

// harmTally counts what the sites have shown.
type harmTally struct {
	images, postponed     int // commands
	duringImages          int // rollbacks, all of which were reported
	otherWith, without    int // all other rollbacks, with mqhk and without it
	fullWith, fullWithout int // sites whose disk has filled
	fullEarlier           int // of those with mqhk, all after a warning
}

func TestHarmOfKnownSites(t *testing.T) {
	testrun.Integration(t)
	for name, test := range map[string]struct {
		harmCase
		shows func(harmTally) bool
	}{
		"long units": {
			harmCase{extentMiB: 1, extents: 8, deepMiB: 6, dailyMiB: 4, unitLength: 40 * time.Minute, unitsOpen: 3, rollsBackEarly: true, seed: 1},
			func(n harmTally) bool { return n.postponed > 0 },
		},
		"a unit is always open": {
			harmCase{extentMiB: 1, extents: 8, deepMiB: 6, dailyMiB: 40, unitLength: time.Second, shortUnit: 2 * time.Minute, rollsBackEarly: true, seed: 2},
			func(n harmTally) bool { return n.duringImages > 0 && n.postponed > 0 },
		},
		"brief units": {
			harmCase{extentMiB: 1, extents: 8, deepMiB: 6, dailyMiB: 4, unitLength: time.Second, unitsOpen: 0.01, seed: 3},
			func(n harmTally) bool { return n.images == harmNights },
		},
		"a hold that the disk just outlasts": {
			harmCase{extentMiB: 1, extents: 20, deepMiB: 6, dailyMiB: 6, unitLength: time.Second, holdHours: 40, freeDays: 0.8, seed: 4},
			func(n harmTally) bool { return n.fullWith == 0 },
		},
		"a hold that ends between two runs from cron": {
			harmCase{extentMiB: 1, extents: 20, deepMiB: 1, dailyMiB: 6, unitLength: 40 * time.Minute, holdHours: 30, freeDays: 1, seed: 117},
			func(n harmTally) bool { return n.fullWithout == 0 },
		},
		"the agent, a stop and a hold": {
			harmCase{extentMiB: 1, extents: 12, deepMiB: 8, dailyMiB: 10, unitLength: 10 * time.Minute, unitsOpen: 1, hasAgent: true,
				stopHours: 2, holdHours: 60, freeDays: 0.3, seed: 5},
			func(n harmTally) bool { return n.fullWith > 0 },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var tally harmTally
			compareHarm(test.play(t, true), test.play(t, false), &tally)
			if !test.shows(tally) {
				t.Errorf("the site does not show what it is for: %+v", tally)
			}
		})
	}
}

// Site number n depends only on n and the seed.
func TestHarmOfRandomSites(t *testing.T) {
	testrun.Integration(t)
	first, last := 1, testrun.Pick(0, 200)
	if *harmRange != "" {
		if _, err := fmt.Sscanf(*harmRange, "%d-%d", &first, &last); err != nil {
			t.Fatalf("-harm-sites %s: %v", *harmRange, err)
		}
	}
	if last < first {
		t.Skip("each site takes about ten seconds; set MQHK_NIGHTLY=1 or -harm-sites")
	}
	var mu sync.Mutex
	var tally harmTally
	t.Cleanup(func() { t.Logf("%+v", tally) })
	for n := first; n <= last; n++ {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			t.Parallel()
			c := drawHarmCase(n)
			t.Logf("%+v", c)
			without := c.play(t, false)
			with := c.play(t, true)
			mu.Lock()
			defer mu.Unlock()
			compareHarm(with, without, &tally)
		})
	}
}

// compareHarm checks the properties that the package comment lists.
func compareHarm(with, without *harmSite, tally *harmTally) {
	with.checkRollbacks(tally)
	with.checkDisk(without, tally)
	with.checkImages(tally)
	tally.without += len(without.rollbacks)
}

// harmSite is one play of a case.
type harmSite struct {
	terminal
	harmCase
	t        *testing.T
	hasMqhk  bool
	now      time.Time
	filledAt time.Time // the end of the hour in which the disk filled
	warnedAt time.Time // when status first warned of the disk

	hasAppliedSinceLimit bool // cron has run since limitDisk

	rollbacks []multisim.Rollback
	applies   []record.Target
}

// play runs the site for three nights. Without mqhk, nothing cleans up.
func (c harmCase) play(t *testing.T, hasMqhk bool) *harmSite {
	s := &harmSite{harmCase: c, t: t, hasMqhk: hasMqhk}
	s.terminal = terminal{t: t, root: t.TempDir(), replay: fmt.Sprintf("the site was %+v", c)}
	s.create()
	if hasMqhk {
		s.write("mqhk.d/QM1.hcl", queueManagerBlock("QM1", "multiplatforms"))
		s.write("mqhk.d/policy.hcl", "policy \"site\" {\nrecovery_window = \"0s\"\nextends = \"conservative\"\nmode = \"apply\"\n}")
		s.mqhk(local, "run")
	}
	for hour := 1; hour <= harmNights*24 && s.filledAt.IsZero(); hour++ { // it starts at 03:00
		s.passHour()
		switch {
		case hour == 30 && c.holdHours > 0:
			s.limitDisk()
		case hour == 46 && c.stopHours > 0:
			s.must(s.sim(local, "control", "--", "endmqm", "-i", "QM1"))
		case hour == 46+c.stopHours && c.stopHours > 0:
			s.must(s.sim(local, "control", "--", "strmqm", "QM1"))
		}
		if hasMqhk && !c.hasAgent && hour%24 == 23 {
			s.mqhk(local, "run", "--apply")
			s.hasAppliedSinceLimit = hour > 30
		}
		if hasMqhk && c.holdHours > 0 && hour >= 30 && s.warnedAt.IsZero() {
			s.lookForWarning()
		}
	}
	s.withEstate(func(e *sim.Estate) { s.rollbacks = e.MultiManager("QM1").Rollbacks() })
	if hasMqhk {
		s.readApplies()
	}
	s.check(os.RemoveAll(s.root))
	return s
}

func (s *harmSite) create() {
	s.now = time.Date(2026, 1, 5, 3, 0, 0, 0, time.UTC)
	settings := sim.Settings{Start: s.now, Zone: "UTC", NoSync: true}
	if s.rollsBackEarly {
		settings.Variants = variant.Set{variant.EarlyRollback}
	}
	estate, err := sim.Create(s.t.Context(), s.path("estate"), settings)
	s.check(err)
	s.check(estate.Close(s.t.Context()))
	s.must(s.sim(local, "init", "QM1", "--platform", "multiplatforms", "--system", "SYS1",
		"--pages", fmt.Sprint(s.extentMiB*256), "--primaries", "3", "--secondaries", fmt.Sprint(s.extents-3)))
	s.must(s.sim(local, "mqsc", "QM1", "DEFINE QLOCAL(ARCHIVE)"))
	s.withEstate(func(e *sim.Estate) {
		message := engine.Message{Persistent: true, Body: make([]byte, 128<<10)}
		for range s.deepMiB * 8 {
			s.check(e.MultiManager("QM1").Engine().Put(nil, "ARCHIVE", message))
		}
		s.check(e.SetWorkload("QM1", s.profile(), uint64(s.seed)))
	})
}

func (s *harmSite) withEstate(do func(*sim.Estate)) {
	estate, err := sim.Open(s.t.Context(), s.path("estate"))
	s.check(err)
	do(estate)
	s.check(estate.Close(s.t.Context()))
}

// passHour advances to the next full hour, however long mqhk's commands have taken.
func (s *harmSite) passHour() {
	s.now = s.now.Add(time.Hour)
	args := []string{"sim", "--estate", s.path("estate"), "advance", "--until", s.now.Format("2006-01-02T15:04:05")}
	if s.hasMqhk && s.hasAgent {
		s.mqhk(local, append(args, "--agent")...) // a run fails while the queue manager is stopped
	} else {
		s.must(s.run(args...))
	}
	if s.freeDays == 0 {
		return
	}
	errorLog, err := os.ReadFile(s.path("estate/systems/SYS1/var/mqm/qmgrs/QM1/errors/AMQERR01.LOG"))
	s.check(err)
	if strings.Contains(string(errorLog), "AMQ6708") {
		s.filledAt = s.now
	}
}

// limitDisk places the hold, and gives both plays the same free space.
func (s *harmSite) limitDisk() {
	freeMiB := float64(s.deepMiB+2*s.extentMiB) + s.freeDays*float64(s.dailyMiB)
	s.must(s.sim(local, "fault", "QM1", "file-system", fmt.Sprint(int(freeMiB*1024))))
	if s.hasMqhk {
		s.must(s.mqhk(local, "hold", "QM1", "--reason", "audit", "--until", fmt.Sprint(s.holdHours, "h")))
	}
}

func (s *harmSite) lookForWarning() {
	status := s.mqhk(local, "status", "--format", "json")
	if strings.Contains(status.stdout, string(finding.DiskFilling)) {
		s.warnedAt = s.now
	}
}

func (s *harmSite) readApplies() {
	var history struct{ Runs []struct{ ID string } }
	s.decode(s.must(s.mqhk(local, "history", "--limit", "0", "--format", "json")), &history)
	for _, run := range history.Runs {
		var rec record.Record
		s.decode(s.mqhk(local, "history", run.ID, "--format", "json"), &rec)
		if !rec.DryRun {
			s.applies = append(s.applies, rec.Targets...)
		}
	}
}

// checkRollbacks compares the simulator's list of rollbacks with mqhk's reports.
func (s *harmSite) checkRollbacks(tally *harmTally) {
	harmfulImages := map[time.Time]bool{}
	for _, r := range s.rollbacks {
		if r.ImagesSince.IsZero() {
			tally.otherWith++
			continue
		}
		tally.duringImages++
		harmfulImages[r.ImagesSince] = true
		if r.ImagesSince.Sub(r.Began) >= twoLooks {
			s.fail("the images have rolled back a unit of work that was open before them: %+v", r)
		}
	}
	isAlwaysAtRisk := s.shortUnit > 0 && (s.deepMiB+s.extentMiB)*10 > s.extents*s.extentMiB*8
	if isAlwaysAtRisk && s.freeDays == 0 && len(harmfulImages) > 1 {
		s.fail("the images have rolled back the same application again: %+v", s.rollbacks)
	}
	reports := 0
	for _, apply := range s.applies {
		isReport := func(f finding.Finding) bool {
			return f.Code == finding.LogFull && f.Severity > finding.Info && strings.Contains(f.Message, "AMQ7469")
		}
		wasSent := func(a record.Action) bool { return a.Kind == sdk.KindCommand && a.Outcome != sdk.Retry }
		if slices.ContainsFunc(apply.Findings, isReport) && slices.ContainsFunc(apply.Actions, wasSent) {
			reports++
		}
	}
	if reports != len(harmfulImages) {
		s.fail("%d runs have rolled back units of work, and %d have reported that: %+v", len(harmfulImages), reports, s.rollbacks)
	}
}

func (s *harmSite) checkDisk(without *harmSite, tally *harmTally) {
	if !without.filledAt.IsZero() {
		tally.fullWithout++
	}
	if s.filledAt.IsZero() {
		return
	}
	tally.fullWith++
	if !without.filledAt.IsZero() && !s.filledAt.Before(without.filledAt) {
		return
	}
	if !s.hasAgent && !s.hasAppliedSinceLimit {
		return // the plays differ only in how full their current extent was
	}
	tally.fullEarlier++
	if s.warnedAt.IsZero() || !s.warnedAt.Before(s.filledAt) {
		s.fail("the disk filled by %s without a warning first; without mqhk: %s", s.filledAt, without.filledAt)
	}
	s.t.Logf("filled by %s, after a warning at %s; without mqhk: %s", s.filledAt, s.warnedAt, without.filledAt)
}

// checkImages requires images on the first night, before any hold or stop, if no unit of work is
// at risk. That is so if none lasts until the next look, or if the images are small.
func (s *harmSite) checkImages(tally *harmTally) {
	var firstImages string
	// It is unknown whether real MQ can record a queue that exceeds the active log, so mqhk tries once.
	mayFail := s.deepMiB > (s.extents-1)*s.extentMiB
	hasFailed := false
	for _, apply := range s.applies {
		for _, a := range apply.Actions {
			switch {
			case a.Kind != sdk.KindCommand:
			case a.Outcome == sdk.Retry:
				tally.postponed++
			case a.Outcome == sdk.Done:
				tally.images++
				if firstImages == "" || apply.Observed < firstImages {
					firstImages = apply.Observed
				}
			case mayFail && !hasFailed && finding.Has(apply.Findings, finding.ImagesNotRecorded):
				hasFailed = true
			default:
				s.fail("rcdmqimg is %s: %s", a.Outcome, a.Evidence)
			}
		}
	}
	unitsAreBrief := s.unitsOpen == 0 || s.unitLength <= 5*time.Second
	imagesAreSmall := s.deepMiB*10 <= s.extents*s.extentMiB*3 && s.extents > 8
	areDue := s.deepMiB+s.dailyMiB/3 >= 2*s.extentMiB // applications write at least that much of dailyMiB
	if areDue && !hasFailed && (unitsAreBrief || imagesAreSmall) && !strings.HasPrefix(firstImages, "2026-01-06T02:0") {
		s.fail("nothing was at risk, but the first images were recorded at %q", firstImages)
	}
}
