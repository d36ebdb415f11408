package ibmi

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // fixes the random seed of property tests
)

// fakeClock advances by step each time it is read. A step above one second keeps events
// from having the same timestamp as a receiver's attach time; package observe warns about
// such ambiguous times.
type fakeClock struct {
	mu   sync.Mutex
	now  time.Time
	step time.Duration
}

func (c *fakeClock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(c.step)
	return c.now
}

func (c *fakeClock) advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

// fixture is a Machine on an in-memory disk, with a job to run commands in.
type fixture struct {
	t       testing.TB
	ctx     context.Context
	disk    fsys.FS
	clock   *fakeClock
	machine *Machine
	job     *os400.Job
}

func newFixture(tb testing.TB) *fixture {
	tb.Helper()
	fx := &fixture{
		t: tb, ctx: context.Background(), disk: crashtest.New(),
		clock: &fakeClock{now: time.Date(2026, 5, 28, 2, 0, 0, 0, time.FixedZone("CEST", 7200))},
		job:   &os400.Job{Name: "000001/QMQM/NIGHTLY", User: "QMQM"},
	}
	sys, err := os400.Create(fx.options(), os400.Settings{Name: "PAY1"})
	fx.must(err)
	fx.machine, err = Open(sys)
	fx.must(err)
	return fx
}

func (fx *fixture) options() os400.Options {
	return os400.Options{Disk: fx.disk, Now: fx.clock.Now, Exits: ExitPrograms()}
}

// reopen opens the machine as another process would.
func (fx *fixture) reopen() {
	fx.t.Helper()
	sys, err := os400.Open(fx.options())
	fx.must(err)
	fx.machine, err = Open(sys)
	fx.must(err)
}

func (fx *fixture) must(err error) {
	fx.t.Helper()
	if err != nil {
		fx.t.Fatal(err)
	}
}

// startManager creates and starts a queue manager with 64 KB receivers and makes it the
// system's default.
func (fx *fixture) startManager(name string) *qmgr.Manager {
	fx.t.Helper()
	manager, err := fx.machine.Create(fx.ctx, qmgr.Spec{Name: name, Threshold: 64, Default: true})
	fx.must(err)
	_, err = manager.Start(fx.ctx)
	fx.must(err)
	return manager
}

// mustRun runs a command of the IBM i control language (CL) that must succeed, then
// advances the clock so that the next event has a later timestamp.
func (fx *fixture) mustRun(text string) Result {
	fx.t.Helper()
	result, err := fx.machine.Run(fx.ctx, fx.job, text)
	if err != nil {
		fx.t.Fatalf("%s: %v\n%s", text, err, result)
	}
	fx.clock.advance(2 * time.Second)
	return result
}

// fillReceivers puts messages on a queue until the given number of receivers has been
// added.
func (fx *fixture) fillReceivers(manager *qmgr.Manager, queue string, receivers int) {
	fx.t.Helper()
	for want := len(fx.receivers(manager)) + receivers; len(fx.receivers(manager)) < want; {
		_, err := manager.Put(fx.ctx, queue, engine.Message{Persistent: true, Body: []byte(strings.Repeat("order ", 1000))})
		fx.must(err)
		fx.clock.advance(time.Minute)
	}
}

// receivers returns the receivers of the queue manager's journal, oldest first.
func (fx *fixture) receivers(manager *qmgr.Manager) []os400.Receiver {
	return fx.machine.System().Receivers(manager.Journal())
}

// runFor advances the clock by d, calling Machine.Tick every minute.
func (fx *fixture) runFor(d time.Duration) {
	fx.t.Helper()
	for end := fx.clock.Now().Add(d); fx.clock.Now().Before(end); {
		fx.clock.advance(time.Minute)
		fx.must(fx.machine.Tick(fx.ctx))
	}
}

// mustQuery runs a query that must succeed.
func (fx *fixture) mustQuery(language mq.Language, queueManager, text string) string {
	fx.t.Helper()
	resp, err := fx.machine.Query(fx.ctx, mq.Query{Language: language, QueueManager: queueManager, Text: text})
	if err != nil {
		fx.t.Fatalf("%s %s: %v", language, text, err)
	}
	return string(resp.Body)
}
