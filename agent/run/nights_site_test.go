package run

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/store/dirstore"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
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

// starts are start times, most of them a few days before a daylight saving time change.
var starts = []struct{ zone, start string }{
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
	n := &soakSite{
		testSite: base, rt: rt, policy: policy, tally: totals, root: base.t.TempDir(),
		units: map[int]int{}, verified: map[wal.LSN]bool{}, count: map[string]int{},
	}
	rt.Cleanup(func() { _ = os.RemoveAll(n.root) })
	n.dir, n.storeDir, n.policyText = filepath.Join(n.root, "estate"), filepath.Join(n.root, "vault"), sitePolicies
	if rapid.Bool().Draw(rt, "records images") {
		n.policyText = strings.ReplaceAll(n.policyText, `unsaved  = "save"`, "unsaved  = \"save\"\n    config {\n      record_images = true\n    }")
	}
	n.useEstateClock()
	n.createEstate()
	var err error
	n.store, err = dirstore.New(dirstore.Config{Name: "vault", Path: n.storeDir, SameFilesystem: true, Form: store.SaveFile})
	n.must(err)
	n.ledger, err = ledger.Open(n.t.Context(), filepath.Join(n.root, "state"), ledger.Options{Clock: n.now})
	n.must(err)
	rt.Cleanup(func() { _ = n.ledger.Close() })
	return n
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
	p, err := workload.Named(rapid.SampledFrom(workload.Profiles()).Draw(n.rt, "profile"))
	n.must(err)
	messages := float64(rapid.SampledFrom(traffic()).Draw(n.rt, "messages a day"))
	p.Messages.Persistent, p.Messages.NonPersistent = messages, messages/10
	p.Weekend = max(p.Weekend, 0.3)
	if !testrun.Nightly() {
		p.Sizes.Max = min(p.Sizes.Max, 5_000)
	}
	for i := range p.Queues {
		p.Queues[i].Keep = min(p.Queues[i].Keep, traffic()[0])
	}
	n.queue = p.Queues[0].Name
	origin := rapid.SampledFrom(starts).Draw(n.rt, "start")
	zone, err := time.LoadLocation(origin.zone)
	n.must(err)
	start, err := time.ParseInLocation(time.DateTime, origin.start, zone)
	n.must(err)
	first := rapid.SampledFrom([]string{"", "AMQA099995", "AMQA999990"}).Draw(n.rt, "first receiver")
	e, err := sim.Create(n.t.Context(), n.dir, sim.Settings{Zone: origin.zone, Start: start, NoSync: true})
	n.must(err)
	n.must(e.Add(n.t.Context(), sim.IBMi{Spec: qmgr.Spec{Name: "ORDERS", Threshold: 256, FirstReceiver: first}}))
	n.must(e.SetWorkload("ORDERS", p, rapid.Uint64().Draw(n.rt, "seed")))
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

// fault injects a fault and returns its description.
func (n *soakSite) fault(name string, args ...string) (done string) {
	n.rt.Helper()
	n.withEstate(func(e *sim.Estate) (err error) {
		done, err = e.Fault(n.t.Context(), "ORDERS", name, args...)
		return err
	})
	return done
}
