package run

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/store/dirstore"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins"
)

// soakSite is the state of one random history in TestJournalSoak.
type soakSite struct {
	*testSite
	chain
	rt         *rapid.T
	policy     string
	root       string // contains all other directories
	storeDir   string
	tally      *tally
	queue      string           // a queue that the workload uses
	units      map[int]int      // open units of work: the night on which each ends, by number
	saves      int              // number of save files created by the site
	remote     bool             // there is a remote journal
	verified   map[wal.LSN]bool // verified copies, by the receiver's start
	count      map[string]int   // events of this history
	base       time.Time        // the estate's time when it was last read
	baseReadAt time.Time        // the real time at that moment
}

// startTimes are mostly a few days before a daylight saving time change.
var startTimes = []struct{ zone, start string }{
	{"Europe/Berlin", "2026-03-26 06:00:00"},
	{"Europe/Berlin", "2026-10-22 06:00:00"},
	{"Europe/Berlin", "2026-10-22 03:40:00"}, // one run falls in the repeated hour
	{"America/New_York", "2026-10-30 21:00:00"},
	{"Australia/Lord_Howe", "2026-04-01 10:00:00"},
	{"Asia/Kolkata", "2026-06-01 18:30:00"},
}

// newSoakSite creates a site with a random start time, workload, first receiver name and
// record_images setting.
func newSoakSite(base *testSite, rt *rapid.T, policy string, totals *tally) *soakSite {
	site := &soakSite{
		testSite: base, rt: rt, policy: policy, tally: totals, root: base.t.TempDir(),
		units: map[int]int{}, verified: map[wal.LSN]bool{}, count: map[string]int{},
	}
	rt.Cleanup(func() { _ = os.RemoveAll(site.root) })
	site.dir, site.storeDir, site.policyText = filepath.Join(site.root, "estate"), filepath.Join(site.root, "vault"), sitePolicies
	if rapid.Bool().Draw(rt, "records images") {
		site.policyText = strings.ReplaceAll(site.policyText, `unsaved  = "save"`, "unsaved  = \"save\"\n    config {\n      record_images = true\n    }")
	}
	site.useEstateClock()
	site.createEstate()
	var err error
	site.store, err = dirstore.New(dirstore.Config{Name: "vault", Path: site.storeDir, SameFilesystem: true, Form: store.SaveFile})
	site.must(err)
	site.ledger, err = ledger.Open(site.t.Context(), filepath.Join(site.root, "state"), ledger.Options{Clock: site.now})
	site.must(err)
	rt.Cleanup(func() { _ = site.ledger.Close() })
	return site
}

// useEstateClock makes the agent's clock follow the estate's, and its waits return
// immediately.
func (n *soakSite) useEstateClock() {
	n.now = func() time.Time { return n.base.Add(time.Since(n.baseReadAt)) }
	n.after = func(time.Duration) <-chan time.Time {
		expired := make(chan time.Time, 1)
		expired <- n.now()
		return expired
	}
}

// syncClock advances the agent's clock to the estate's time.
func (n *soakSite) syncClock(estate time.Time) {
	if estate.After(n.now()) {
		n.base, n.baseReadAt = estate, time.Now()
	}
}

func (n *soakSite) createEstate() {
	profile, err := workload.Named(rapid.SampledFrom(workload.Profiles()).Draw(n.rt, "profile"))
	n.must(err)
	messages := float64(rapid.SampledFrom(messageRates()).Draw(n.rt, "messages a day"))
	profile.Messages.Persistent, profile.Messages.NonPersistent = messages, messages/10
	profile.Weekend = max(profile.Weekend, 0.3)
	if !testrun.Nightly() {
		profile.Sizes.Max = min(profile.Sizes.Max, 5_000)
	}
	for i := range profile.Queues {
		profile.Queues[i].Keep = min(profile.Queues[i].Keep, messageRates()[0])
	}
	n.queue = profile.Queues[0].Name
	origin := rapid.SampledFrom(startTimes).Draw(n.rt, "start")
	zone, err := time.LoadLocation(origin.zone)
	n.must(err)
	start, err := time.ParseInLocation(time.DateTime, origin.start, zone)
	n.must(err)
	first := rapid.SampledFrom([]string{"", "AMQA099995", "AMQA999990"}).Draw(n.rt, "first receiver")
	e, err := sim.Create(n.t.Context(), n.dir, sim.Settings{Zone: origin.zone, Start: start, NoSync: true})
	n.must(err)
	n.must(e.Add(n.t.Context(), sim.IBMi{Spec: qmgr.Spec{Name: "ORDERS", Threshold: 256, FirstReceiver: first}}))
	n.must(e.SetWorkload("ORDERS", profile, rapid.Uint64().Draw(n.rt, "seed")))
	n.target = e.Targets()[0]
	n.base, n.baseReadAt = e.Now(), time.Now()
	n.must(e.Close(n.t.Context()))
	n.runCL("CRTLIB LIB(MQVAULT)", "CRTLIB LIB(SITE)")
	if n.remote = rapid.IntRange(0, 3).Draw(n.rt, "remote journal") == 0; n.remote {
		n.runCL("ADDMQMJRN MQMNAME(ORDERS) RMTJRNRDB(OTHERSYS)")
	}
}

func (n *soakSite) must(err error) {
	n.rt.Helper()
	if err != nil {
		n.rt.Fatal(err)
	}
}

// withEstate opens the estate for the duration of do.
func (n *soakSite) withEstate(do func(*sim.Estate) error) {
	n.rt.Helper()
	e, err := sim.Open(n.t.Context(), n.dir)
	n.must(err)
	err = do(e)
	n.syncClock(e.Now())
	n.must(errors.Join(err, e.Close(n.t.Context())))
}

// runCL runs CL commands as an operator would.
func (n *soakSite) runCL(commands ...string) {
	n.rt.Helper()
	n.withEstate(func(e *sim.Estate) error {
		for _, text := range commands {
			if _, err := e.CL(n.t.Context(), "ORDERS", e.Job(), text); err != nil {
				return fmt.Errorf("%s: %w", text, err)
			}
		}
		return nil
	})
}

// injectFault injects a fault and returns its description.
func (n *soakSite) injectFault(name string, args ...string) (description string) {
	n.rt.Helper()
	n.withEstate(func(e *sim.Estate) (err error) {
		description, err = e.Fault(n.t.Context(), "ORDERS", name, args...)
		return err
	})
	return description
}

// events are the things that may happen during a day.
var events = []struct {
	name  string
	oneIn int // a drawn event happens with probability 1/oneIn
	do    func(*soakSite)
}{
	{"nothing", 1, func(*soakSite) {}},
	{"images", 3, func(site *soakSite) { site.runCL(changeReceiver, recordImages) }},
	{"images without a new receiver", 4, func(site *soakSite) { site.runCL(recordImages) }},
	{"new receiver", 1, func(site *soakSite) { site.runCL(changeReceiver) }},
	{"end and start", 2, func(site *soakSite) { site.runCL("ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)"); site.start() }},
	{"IPL", 3, func(site *soakSite) { site.runCL("PWRDWNSYS OPTION(*IMMED) RESTART(*YES)"); site.start() }},
	{"crash", 2, func(site *soakSite) { site.injectFault("crash"); site.start() }},
	{"long unit of work", 1, (*soakSite).openUnit},
	{"save by the site", 2, (*soakSite).saveAll},
	{"save of one by the site", 2, (*soakSite).saveOne},
	{"remote journal", 2, (*soakSite).changeRemoteLag},
}

// simulateLastDay leaves the site in a state where each policy keeps exactly what it
// guarantees: the media recovery point is a few receivers back, the startup point is in
// the newest detached one, and nothing else retains a receiver.
func (n *soakSite) simulateLastDay() {
	n.policyText = sitePolicies // images in the night would move both points
	if n.remote {
		n.injectFault("remote", "active", "0")
	}
	n.endUnits(math.MaxInt)
	n.passHours(2)
	n.runCL(changeReceiver, recordImages)
	n.passHours(1)
	n.runCL(changeReceiver)
	n.passHours(13) // outlasts any ambiguous period
	n.injectFault("crash")
	n.start()
	n.passHours(1)
	n.runCL(changeReceiver)
}

// simulateDay advances 24 hours with up to three random events.
func (n *soakSite) simulateDay(night int) {
	left := 24
	for range rapid.IntRange(1, 3).Draw(n.rt, "events") {
		hours := rapid.IntRange(1, left-1).Draw(n.rt, "hours")
		left -= hours
		n.passHours(hours)
		event := rapid.SampledFrom(events).Draw(n.rt, "event")
		if rapid.IntRange(1, event.oneIn).Draw(n.rt, "does it happen") == 1 {
			n.count[event.name]++
			event.do(n)
		}
		if left == 1 {
			break
		}
	}
	n.passHours(left)
	n.endUnits(night)
}

func (n *soakSite) passHours(hours int) {
	n.withEstate(func(e *sim.Estate) error {
		_, err := e.Advance(n.t.Context(), time.Duration(hours)*time.Hour, nil)
		return err
	})
}

// start starts the queue manager. With the aggressive policy the start may fail for lack
// of receivers, which are then restored as an operator would.
func (n *soakSite) start() {
	n.rt.Helper()
	err := n.tryStart()
	if err == nil {
		return
	}
	if n.policy != "aggressive" || !isMissingEntry(err) {
		n.rt.Fatalf("%s: the start: %v", n.policy, err)
	}
	n.count["start that failed"]++
	list, err := restore.Run(n.t.Context(), restore.Options{Env: n.options(connect.Apply, n.policy).Env(), Target: n.target, Needed: true})
	n.must(err)
	n.tally.add("restored", countRestored(n.rt, list))
	if err := n.tryStart(); err != nil {
		n.rt.Fatalf("the start after a restore of %d: %v", len(list), err)
	}
}

// countRestored counts the restored segments and fails the test if any failed.
func countRestored(rt *rapid.T, list []restore.Result) int {
	rt.Helper()
	done := 0
	for _, result := range list {
		switch result.State {
		case plugins.Done:
			done++
		case plugins.Skipped:
		default:
			rt.Fatalf("%s was not restored: %s: %s", result.Segment, result.State, result.Evidence)
		}
	}
	return done
}

func (n *soakSite) tryStart() (err error) {
	n.withEstate(func(e *sim.Estate) error {
		_, err = e.CL(n.t.Context(), "ORDERS", e.Job(), "STRMQM MQMNAME(ORDERS)")
		return nil
	})
	return err
}

// isMissingEntry reports whether a command failed because a journal entry is unavailable
// (AMQ7432).
func isMissingEntry(err error) bool {
	var e *os400.Error
	return errors.As(err, &e) && e.ID == "AMQ7432"
}

// openUnit leaves a unit of work open for some nights, or in doubt.
func (n *soakSite) openUnit() {
	args := []string{n.queue}
	if rapid.Bool().Draw(n.rt, "prepared") {
		args = append(args, "prepared")
	}
	var number int
	if _, err := fmt.Sscanf(n.injectFault("open-unit", args...), "unit of work %d", &number); err != nil {
		n.rt.Fatal(err)
	}
	n.units[number] = n.tally.night + rapid.IntRange(0, 5).Draw(n.rt, "nights")
}

// endUnits ends the units of work that are due. A restart may already have backed them
// out.
func (n *soakSite) endUnits(night int) {
	for number, end := range n.units {
		if end > night {
			continue
		}
		delete(n.units, number)
		n.withEstate(func(e *sim.Estate) error {
			resolution := []string{"commit", "backout"}[number%2]
			_, _ = e.Fault(n.t.Context(), "ORDERS", "end-unit", fmt.Sprint(number), resolution)
			return nil
		})
	}
}

// saveAll saves all receivers, including the attached one, as a site's backup would.
func (n *soakSite) saveAll() { n.save("*ALL") }

// saveOne saves the newest detached receiver.
func (n *soakSite) saveOne() {
	if receivers := n.receivers(); len(receivers) > 1 {
		n.save(receivers[len(receivers)-2])
	}
}

func (n *soakSite) save(object string) {
	n.saves++
	n.runCL(fmt.Sprintf("CRTSAVF FILE(SITE/S%d)", n.saves),
		fmt.Sprintf("SAVOBJ OBJ(%s) LIB(QMORDERS) DEV(*SAVF) SAVF(SITE/S%d) OBJTYPE(*JRNRCV)", object, n.saves),
		fmt.Sprintf("DLTF FILE(SITE/S%d)", n.saves))
}

// changeRemoteLag makes the remote journal fall behind or catch up.
func (n *soakSite) changeRemoteLag() {
	if !n.remote {
		return
	}
	if rapid.Bool().Draw(n.rt, "catches up") {
		n.injectFault("remote", "active", "0")
		return
	}
	n.injectFault("remote", "inactive", fmt.Sprint(rapid.IntRange(1, 500).Draw(n.rt, "entries behind")))
}
