package sim_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// This tests the project's first rule: never delete what a recovery needs. Each night,
// after a random day of work, the receivers that the conservative strategy allows are
// deleted. Then the queue manager crashes and restarts, and every queue is damaged and
// recovered. No committed persistent message may be missing.
func TestHousekeepingPreservesRecovery(t *testing.T) {
	testrun.Integration(t)
	// A normal test run simulates 3 nights in each of 2 random cases. The nightly CI run
	// simulates 30 nights in each of 100.
	nights := testrun.Pick(3, 30)
	testrun.Checks(t, 2, 100)
	deleted := 0
	rapid.Check(t, func(rt *rapid.T) {
		profile := rapid.SampledFrom(workload.Profiles()).Draw(rt, "profile")
		settings, err := workload.BundledProfile(profile)
		if err != nil {
			rt.Fatal(err)
		}
		settings.Messages.Persistent, settings.Messages.NonPersistent = min(settings.Messages.Persistent, 3000), min(settings.Messages.NonPersistent, 300)
		for i := range settings.Queues {
			settings.Queues[i].MinDepth = min(settings.Queues[i].MinDepth, 500)
		}
		// The first two start times are shortly before a daylight saving time change.
		// After AMQA099995, receiver names soon wrap around.
		start := rapid.SampledFrom([]string{"2026-03-27 06:00:00", "2026-10-23 06:00:00", "2026-06-01 21:00:00"}).Draw(rt, "start")
		firstReceiver := rapid.SampledFrom([]string{"", "AMQA099995"}).Draw(rt, "first receiver")
		dir := newIBMiEstate(t, ibmisim.Spec{Threshold: 256, FirstReceiver: firstReceiver}, start)
		e, err := sim.Open(t.Context(), dir)
		if err != nil {
			rt.Fatal(err)
		}
		run := &nightlyRun{rt: rt, t: t, estate: e}
		run.must(e.SetWorkload("ORDERS", settings, rapid.Uint64().Draw(rt, "seed")))
		for range nights {
			run.simulateDay()
			deleted += run.deleteEligible()
			run.crashAndRecover()
		}
		run.must(e.Close(t.Context()))
	})
	if deleted == 0 {
		t.Error("no receiver was deleted, so the test proves nothing")
	}
}

// nightlyRun is the state of one generated test case.
type nightlyRun struct {
	rt     *rapid.T
	t      *testing.T
	estate *sim.Estate
}

func (n *nightlyRun) must(err error) {
	n.rt.Helper()
	if err != nil {
		n.rt.Fatal(err)
	}
}

// runCL runs CL commands in one job.
func (n *nightlyRun) runCL(commands ...string) {
	n.rt.Helper()
	job := n.estate.NewJob()
	for _, text := range commands {
		if _, err := n.estate.CL(n.t.Context(), "ORDERS", job, text); err != nil {
			n.rt.Fatalf("%s: %v", text, err)
		}
	}
}

// simulateDay advances time. In between, it randomly attaches receivers, records media
// images, restarts the queue manager or the system, or crashes the queue manager.
func (n *nightlyRun) simulateDay() {
	const recordImages = "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)"
	const attachNewReceiver = "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)"
	for range rapid.IntRange(1, 4).Draw(n.rt, "number of events") {
		hours := rapid.IntRange(1, 14).Draw(n.rt, "hours")
		if _, err := n.estate.Advance(n.t.Context(), time.Duration(hours)*time.Hour, nil); err != nil {
			n.rt.Fatal(err)
		}
		switch rapid.IntRange(0, 6).Draw(n.rt, "event") {
		case 0:
			n.runCL(attachNewReceiver, recordImages)
		case 1:
			n.runCL(recordImages)
		case 2:
			n.runCL(attachNewReceiver)
		case 3:
			n.runCL("ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)", "STRMQM MQMNAME(ORDERS)")
		case 4:
			_, err := n.estate.InjectFault(n.t.Context(), "ORDERS", "ipl")
			n.must(err)
			n.runCL("STRMQM MQMNAME(ORDERS)")
		case 5:
			n.crash()
			n.runCL("STRMQM MQMNAME(ORDERS)")
		}
	}
}

func (n *nightlyRun) crash() {
	_, err := n.estate.InjectFault(n.t.Context(), "ORDERS", "crash")
	n.must(err)
}

// deleteEligible deletes the receivers that the conservative strategy allows, oldest
// first, and returns how many it deleted.
func (n *nightlyRun) deleteEligible() int {
	journal, err := ibmi.ReadJournal(n.t.Context(), estateQuerier{n.estate}, n.estate.Targets()[0])
	n.must(err)
	decision := recovery.Decide([]recovery.Inventory{journal.Inventory}, recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved})
	deleted := 0
	for i, verdict := range decision.Managers[0].Verdicts {
		if verdict.Kind != recovery.Delete {
			continue
		}
		id := decision.Managers[0].Inventory.Segments[i].ID
		n.runCL(fmt.Sprintf("DLTJRNRCV JRNRCV(%s/%s) DLTOPT(*IGNINQMSG)", id.Library, id.Name))
		deleted++
	}
	return deleted
}

// crashAndRecover checks that restart and media recovery restore all persistent messages
// from the receivers.
func (n *nightlyRun) crashAndRecover() {
	before := n.persistentMessages()
	n.crash()
	n.runCL("STRMQM MQMNAME(ORDERS)")
	if diff := cmp.Diff(before, n.persistentMessages()); diff != "" {
		n.rt.Fatalf("before (-) and after the restart (+):\n%s", diff)
	}
	for queue := range before {
		if _, err := n.estate.InjectFault(n.t.Context(), "ORDERS", "damage", queue); err != nil {
			n.rt.Fatal(err)
		}
	}
	n.runCL("RCRMQMOBJ OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS)")
	if diff := cmp.Diff(before, n.persistentMessages()); diff != "" {
		n.rt.Fatalf("before (-) and after media recovery (+):\n%s", diff)
	}
}

// persistentMessages backs out open units of work, as a restart would, and returns the
// persistent messages of each queue.
func (n *nightlyRun) persistentMessages() map[string][]string {
	m := ibmiManager(n.estate, "ORDERS")
	all := map[string][]string{}
	for _, unit := range m.Engine().Units() {
		if !unit.Prepared {
			n.must(unit.Backout())
		}
	}
	for _, q := range m.Queues() {
		all[q.Name] = []string{}
		messages, err := m.Engine().Browse(q.Name)
		n.must(err)
		for _, msg := range messages {
			if msg.Persistent {
				all[q.Name] = append(all[q.Name], string(msg.Body))
			}
		}
	}
	return all
}

// estateQuerier queries an estate. For data that only the agent has, such as holds, it
// returns empty responses.
type estateQuerier struct{ *sim.Estate }

func (e estateQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language.ServedByAgent() {
		return mq.Response{At: e.Now()}, nil
	}
	return e.Estate.Query(ctx, q)
}
