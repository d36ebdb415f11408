package journal

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// fixture is a simulated IBM i system with the queue manager ORDERS.
type fixture struct {
	*testing.T
	ctx     context.Context
	sim     *sim.Estate
	rule    recovery.RetentionRule
	history string // media recovery points seen by earlier runs, as CSV rows; see rememberMediaPoint
}

// newFixture creates a fixture. A capacity of 0 means unlimited storage.
func newFixture(t *testing.T, capacity int64) *fixture {
	t.Helper()
	fx := &fixture{T: t, ctx: t.Context(), rule: recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved}}
	estate, err := sim.Create(t.Context(), filepath.Join(t.TempDir(), "estate"), sim.Settings{
		Zone: "Europe/Berlin", Start: time.Date(2026, 6, 1, 5, 0, 0, 0, time.UTC), NoSync: true,
	})
	fx.must(err)
	t.Cleanup(func() {
		if err := estate.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	fx.sim = estate
	fx.must(estate.Add(t.Context(), sim.IBMi{Name: "ORDERS", Threshold: 256, Capacity: capacity}))
	return fx
}

func (fx *fixture) must(err error) {
	fx.Helper()
	if err != nil {
		fx.Fatal(err)
	}
}

// Query passes queries for IBM i to the simulator. It answers queries about earlier runs
// from fx.history, and other queries for the agent's ledger with an empty response.
func (fx *fixture) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language == mq.History && fx.history != "" {
		return mq.Response{Body: []byte("AT,KIND,LIBRARY,SEGMENT,POSITION\n" + fx.history), At: fx.sim.Now()}, nil
	}
	if q.Language.ServedByAgent() {
		return mq.Response{At: fx.sim.Now()}, nil
	}
	return fx.sim.Query(ctx, q)
}

// runWorkload runs simulated traffic that keeps a queue deep, for the given number of
// days.
func (fx *fixture) runWorkload(days int, seed uint64) {
	fx.Helper()
	p, err := workload.BundledProfile("deep")
	fx.must(err)
	p.Messages.Persistent, p.Messages.NonPersistent = 2000, 100
	p.Queues[0].MinDepth = 1000
	fx.must(fx.sim.SetWorkload("ORDERS", p, seed))
	_, err = fx.sim.Advance(fx.ctx, time.Duration(days)*24*time.Hour, nil)
	fx.must(err)
	fx.must(fx.sim.StopWorkload("ORDERS"))
}

// plan plans the given round of a run that records media images.
func (fx *fixture) plan(round int) sdk.Plan {
	fx.Helper()
	config, err := schema.New(configSchema(), map[string]any{"record_images": true})
	fx.must(err)
	plan, err := Plugin{}.Plan(fx.ctx, sdk.Request{Round: round, PreviousResults: resultsBefore(round), Target: fx.sim.Targets()[0], Retention: fx.rule, Config: config}, plantest.NewHost(fx))
	fx.must(err)
	return plantest.Expand(plan)
}

func (fx *fixture) runCL(text string) {
	fx.Helper()
	if _, err := fx.sim.CL(fx.ctx, "ORDERS", fx.sim.NewJob(), text); err != nil {
		fx.Fatalf("%s: %v", text, err)
	}
}

// confirm fails the test unless Confirm reports the wanted state for the action.
func (fx *fixture) confirm(action sdk.Action, want sdk.State) {
	fx.Helper()
	result, err := Plugin{}.Confirm(fx.ctx, action, plantest.NewHost(fx))
	fx.must(err)
	if result.State != want {
		fx.Fatalf("%s is %+v, want %s", action.Command.Text, result, want)
	}
}

func (fx *fixture) runDeletes(plan sdk.Plan) {
	for _, a := range plan.Actions {
		if a.Kind == sdk.KindDelete {
			fx.runCL(fmt.Sprintf("DLTJRNRCV JRNRCV(%s) DLTOPT(*IGNINQMSG)", a.Segment))
		}
	}
}

func (fx *fixture) journalBytes() int64 { return fx.sim.Status().QueueManagers[0].Bytes }

// rememberMediaPoint adds the current media recovery point to fx.history, as the agent
// would record it in its ledger.
func (fx *fixture) rememberMediaPoint() {
	fx.history += fmt.Sprintf("%s,media,QMORDERS,%s,\n", fx.sim.Now().UTC().Format(time.RFC3339), fx.sim.Status().QueueManagers[0].Media.Receiver)
}

// Recording media images must advance the media recovery point. They must write no more, and
// free no less, than the plugin expects. The remaining journal must
// suffice for a restart.
func TestImagesOnSimulator(t *testing.T) {
	for seed := range testrun.Pick[uint64](2, 60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			// Even seeds have unlimited storage, and odd seeds have 4 GiB.
			fx := newFixture(t, int64(seed%2)*4<<30)
			fx.runWorkload(1+int(seed%2), seed)
			fx.rule.KeepNewest = int(seed % 4)
			fx.runBothRounds()
			fx.runWorkload(1, seed+1)
			fx.runBothRounds()
		})
	}
}

// runBothRounds plans, executes and checks a run that records media images. Round 1
// records the images; round 2 deletes the receivers that are no longer needed as a
// result. It then crashes and restarts the queue manager.
func (fx *fixture) runBothRounds() {
	first := fx.plan(1)
	// A plan that records images asks for a second round.
	if !first.Replan {
		fx.Fatalf("no images: %v", imageFindings(first))
	}
	fx.rememberMediaPoint()
	fx.runDeletes(first)
	fx.recordImages(first)
	second := fx.plan(2)
	expected, freed := first.Space.Decision.Images.Segments, second.Space.Decision.Delete.Segments
	if expected == 0 || freed < expected || second.Replan {
		fx.Errorf("the images freed %d receivers, expected %d, replan %v: %v", freed, expected, second.Replan, second.Findings)
	}
	fx.runDeletes(second)
	fx.rememberMediaPoint()
	_, err := fx.sim.InjectFault(fx.ctx, "ORDERS", "crash")
	fx.must(err)
	fx.runCL("STRMQM MQMNAME(ORDERS)")
	// Both commands of round 1 must still be confirmed as done, although the receiver
	// that was attached at planning time may be deleted by now.
	for _, a := range first.Actions[len(first.Actions)-2:] {
		fx.confirm(a, sdk.Done)
	}
	if third := fx.plan(1); third.Replan {
		fx.Errorf("images were planned again immediately: %v", third.Actions[1].Reason)
	}
}

// recordImages runs the plan's two commands, which attach a new receiver and record the
// images. It checks Confirm before and after each.
func (fx *fixture) recordImages(plan sdk.Plan) {
	estimate := plan.Space.Decision.Images.Writes
	commands := plan.Actions[len(plan.Actions)-2:]
	attach, record := commands[0], commands[1]
	fx.confirm(attach, sdk.Pending)
	fx.runCL(attach.Command.Text)
	fx.confirm(attach, sdk.Done)
	fx.confirm(record, sdk.Pending)
	before := fx.journalBytes()
	fx.runCL(record.Command.Text)
	if written := fx.journalBytes() - before; written > estimate {
		fx.Fatalf("the images wrote %d bytes, estimate was %d", written, estimate)
	}
	fx.confirm(record, sdk.Done)
}
