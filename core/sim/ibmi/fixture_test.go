package ibmi

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // seeds rapid
)

// fakeClock advances by step on every read. With a step above one second, no event shares
// a second with a receiver's attach time, which package observe would warn about.
type fakeClock struct {
	mu   sync.Mutex
	now  time.Time
	step time.Duration
}

func (c *fakeClock) read() time.Time {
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
	t     testing.TB
	ctx   context.Context
	disk  fsys.FS
	clock *fakeClock
	m     *Machine
	job   *os400.Job
}

func newFixture(tb testing.TB) *fixture {
	tb.Helper()
	s := &fixture{
		t: tb, ctx: context.Background(), disk: crashtest.New(),
		clock: &fakeClock{now: time.Date(2026, 5, 28, 2, 0, 0, 0, time.FixedZone("CEST", 7200))},
		job:   &os400.Job{Name: "000001/QMQM/NIGHTLY", User: "QMQM"},
	}
	sys, err := os400.Create(s.options(), os400.Settings{Name: "PAY1"})
	s.must(err)
	s.m, err = Open(sys)
	s.must(err)
	return s
}

func (s *fixture) options() os400.Options {
	return os400.Options{Disk: s.disk, Now: s.clock.read, Exits: ExitPrograms()}
}

// reopen opens the machine as another process would.
func (s *fixture) reopen() {
	s.t.Helper()
	sys, err := os400.Open(s.options())
	s.must(err)
	s.m, err = Open(sys)
	s.must(err)
}

func (s *fixture) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// startManager creates and starts a default queue manager with 64 KB receivers.
func (s *fixture) startManager(name string) *qmgr.Manager {
	s.t.Helper()
	m, err := s.m.Create(s.ctx, qmgr.Spec{Name: name, Threshold: 64, Default: true})
	s.must(err)
	_, err = m.Start(s.ctx)
	s.must(err)
	return m
}

// mustRun runs a CL command that must succeed.
func (s *fixture) mustRun(text string) Result {
	s.t.Helper()
	result, err := s.m.Run(s.ctx, s.job, text)
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", text, err, result)
	}
	s.clock.advance(2 * time.Second)
	return result
}

// fill puts messages on a queue until the given number of receivers has been added.
func (s *fixture) fill(m *qmgr.Manager, queue string, receivers int) {
	s.t.Helper()
	for want := len(s.receivers(m)) + receivers; len(s.receivers(m)) < want; {
		_, err := m.Put(s.ctx, queue, engine.Message{Persistent: true, Body: []byte(strings.Repeat("order ", 1000))})
		s.must(err)
		s.clock.advance(time.Minute)
	}
}

func (s *fixture) receivers(m *qmgr.Manager) []os400.Receiver {
	return s.m.System().Receivers(m.Journal())
}

// tick advances the clock by d, calling Tick every minute.
func (s *fixture) tick(d time.Duration) {
	s.t.Helper()
	for end := s.clock.read().Add(d); s.clock.read().Before(end); {
		s.clock.advance(time.Minute)
		s.must(s.m.Tick(s.ctx))
	}
}

// mustQuery runs a query that must succeed.
func (s *fixture) mustQuery(language mq.Language, queueManager, text string) string {
	s.t.Helper()
	resp, err := s.m.Query(s.ctx, mq.Query{Language: language, QueueManager: queueManager, Text: text})
	if err != nil {
		s.t.Fatalf("%s %s: %v", language, text, err)
	}
	return string(resp.Body)
}
