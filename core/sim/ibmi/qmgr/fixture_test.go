package qmgr

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// tester is implemented by *testing.T and *rapid.T.
type tester interface {
	Helper()
	Fatal(...any)
	Fatalf(string, ...any)
	Errorf(string, ...any)
}

// fakeClock advances by a millisecond on every read.
type fakeClock struct {
	mu  sync.Mutex
	now time.Time
}

func (c *fakeClock) read() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(time.Millisecond)
	return c.now
}

func (c *fakeClock) advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

// tracingFS records which receivers are opened for reading.
type tracingFS struct {
	fsys.FS
	mu     sync.Mutex
	opened []string
}

func (d *tracingFS) Open(name string) (fsys.File, error) {
	d.mu.Lock()
	if base, ok := strings.CutSuffix(path.Base(name), ".JRNRCV"); ok && !slices.Contains(d.opened, base) {
		d.opened = append(d.opened, base)
	}
	d.mu.Unlock()
	return d.FS.Open(name)
}

func (d *tracingFS) reset() { d.mu.Lock(); d.opened = nil; d.mu.Unlock() }

// fixture is a system with one queue manager on a disk that can crash.
type fixture struct {
	t      tester
	testT  *testing.T
	disk   *crashtest.Disk
	tracer *tracingFS
	clock  *fakeClock
	sys    *os400.System
	m      *Manager
}

// newFixture returns a fixture with a running queue manager and queues A and B.
func newFixture(t tester, testT *testing.T, spec Spec) *fixture {
	t.Helper()
	d := crashtest.New()
	s := &fixture{t: t, testT: testT, disk: d, tracer: &tracingFS{FS: d}}
	s.clock = &fakeClock{now: time.Date(2026, 5, 28, 2, 0, 0, 0, time.FixedZone("CEST", 7200))}
	var err error
	s.sys, err = os400.Create(s.options(), os400.Settings{Name: "PAY1"})
	s.must(err)
	if spec.Name == "" {
		spec.Name = "TEST"
	}
	if spec.Threshold == 0 {
		spec.Threshold = 64
	}
	s.m, err = Create(testT.Context(), s.sys, spec)
	s.must(err)
	s.start()
	for _, queue := range []string{"A", "B"} {
		s.must(s.m.DefineQueue(testT.Context(), queue, map[string]string{"DESCR": queue}))
	}
	return s
}

func defaultFixture(t *testing.T) *fixture { t.Helper(); return newFixture(t, t, Spec{}) }

func (s *fixture) options() os400.Options {
	return os400.Options{Disk: s.tracer, Now: s.clock.read}
}

func (s *fixture) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *fixture) start() engine.Restarted {
	s.t.Helper()
	restart, err := s.m.Start(s.testT.Context())
	s.must(err)
	return restart
}

// powerFail crashes the disk and the queue manager, then reopens them.
func (s *fixture) powerFail() {
	s.t.Helper()
	s.disk.Crash()
	_ = s.m.Crash(s.testT.Context()) // fails because the disk has crashed
	s.reopen()
}

// reopen opens the system and the queue manager as another process would.
func (s *fixture) reopen() {
	s.t.Helper()
	var err error
	s.sys, err = os400.Open(s.options())
	s.must(err)
	s.m, err = Open(s.sys, s.m.Name())
	s.must(err)
}

// crash crashes only the queue manager.
func (s *fixture) crash() { s.t.Helper(); s.must(s.m.Crash(s.testT.Context())) }

func sizedMessage(n int) engine.Message {
	return engine.Message{Persistent: true, Body: []byte(strings.Repeat("secret-", n/7+1)[:n])}
}

func (s *fixture) put(queue string, m engine.Message) {
	s.t.Helper()
	_, err := s.m.Put(s.testT.Context(), queue, m)
	s.must(err)
}

// fill puts messages on a queue until the given number of receivers has been added.
func (s *fixture) fill(queue string, receivers int) {
	s.t.Helper()
	for want := len(s.receivers()) + receivers; len(s.receivers()) < want; {
		s.put(queue, sizedMessage(6000))
	}
}

func (s *fixture) begin(application string) *Unit {
	s.t.Helper()
	u, err := s.m.Begin(application)
	s.must(err)
	return u
}

func (s *fixture) unitPut(u *Unit, queue, text string) {
	s.t.Helper()
	_, err := u.Put(s.testT.Context(), queue, engine.Message{Persistent: true, Body: []byte(text)})
	s.must(err)
}

// recordAllImages runs RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) DSPJRNDTA(*YES).
func (s *fixture) recordAllImages() {
	s.t.Helper()
	_, err := s.m.RecordImages(s.testT.Context(), Selection{Name: "*ALL", Type: "*ALL", Checkpoint: true})
	s.must(err)
}

// receivers returns the names of the journal's receivers, oldest first.
func (s *fixture) receivers() []string {
	var names []string
	for _, r := range s.sys.Receivers(s.m.Journal()) {
		names = append(names, r.Name)
	}
	return names
}

func (s *fixture) id(receiver string) os400.ID {
	return os400.ID{Library: s.m.Library(), Name: receiver}
}

func (s *fixture) receiversBefore(receiver string) []string {
	s.t.Helper()
	all := s.receivers()
	i := slices.Index(all, receiver)
	if i < 0 {
		s.t.Fatalf("%s is not among %q", receiver, all)
	}
	return all[:i]
}

// saveAndRemove removes a receiver and returns a function that restores it.
func (s *fixture) saveAndRemove(receiver string) (restore func()) {
	s.t.Helper()
	file := os400.ID{Library: "QGPL", Name: "S" + receiver[1:]}
	s.must(s.sys.CreateSaveFile(file))
	n, err := s.sys.SaveReceivers(s.m.Library(), []string{receiver}, file, os400.SaveOptions{})
	if err != nil || n != 1 {
		s.t.Fatalf("saved %d: %v", n, err)
	}
	s.must(s.sys.Remove(s.id(receiver)))
	return func() {
		s.t.Helper()
		n, err := s.sys.RestoreReceivers([]string{receiver}, s.m.Library(), file, s.m.Library())
		if err != nil || n != 1 {
			s.t.Fatalf("restored %d: %v", n, err)
		}
		_, err = s.sys.Associate(s.m.Journal())
		s.must(err)
	}
}

// wantUnavailable checks that err is AMQ7432 for the receiver, and that it was sent to
// QMQMMSG.
func (s *fixture) wantUnavailable(err error, receiver string, entry time.Time) *engine.LogError {
	s.t.Helper()
	var escape *os400.Error
	if !errors.As(err, &escape) || escape.ID != "AMQ7432" {
		s.t.Fatalf("want AMQ7432, got %v", err)
	}
	stamp := entry.In(s.clock.read().Location()).Truncate(time.Millisecond).Format("2006-01-02 15.04.05.000")
	if !strings.Contains(escape.Text, receiver) || !entry.IsZero() && !strings.Contains(escape.Text, stamp) {
		s.t.Errorf("%q does not name receiver %s and entry %s", escape.Text, receiver, stamp)
	}
	for _, internal := range []string{"LSN", "log position", "segment", ".JRNRCV", "record"} {
		if strings.Contains(err.Error(), internal) {
			s.t.Errorf("%q mentions the internal term %s", err, internal)
		}
	}
	sent := s.messages("AMQ7432")
	if len(sent) == 0 || sent[len(sent)-1].Text != escape.Text {
		s.t.Errorf("on QMQMMSG: %+v", sent)
	}
	var logErr *engine.LogError
	if !errors.As(err, &logErr) {
		s.t.Fatalf("%v has no *engine.LogError in it", err)
	}
	return logErr
}

// messages returns the messages on QMQMMSG with the given ID.
func (s *fixture) messages(id string) []os400.Message {
	s.t.Helper()
	return s.messagesOn(s.m.MessageQueue(), id)
}

func (s *fixture) messagesOn(queue os400.ID, id string) []os400.Message {
	s.t.Helper()
	all, err := s.sys.Messages(queue)
	s.must(err)
	return slices.DeleteFunc(all, func(m os400.Message) bool { return m.ID != id })
}

// bodies returns the bodies of the available messages on a queue.
func (s *fixture) bodies(queue string) []string {
	s.t.Helper()
	var all []string
	s.must(s.m.Browse(queue, func(m engine.Message) bool {
		all = append(all, string(m.Body))
		return true
	}))
	return all
}

// contents returns the message bodies of all non-empty queues.
func (s *fixture) contents() map[string][]string {
	s.t.Helper()
	all := map[string][]string{}
	for _, q := range s.m.Queues() {
		if q.Depth > 0 {
			all[q.Name] = s.bodies(q.Name)
		}
	}
	return all
}

// recoverAllQueues damages every queue, re-creates it and checks its messages.
func (s *fixture) recoverAllQueues() {
	s.t.Helper()
	ctx := s.testT.Context()
	before := s.contents()
	for _, q := range s.m.Queues() {
		s.must(s.m.Damage(ctx, q.Name))
	}
	n, err := s.m.Recreate(ctx, Selection{Name: "*ALL", Type: "*ALL"})
	if err != nil || n != len(s.m.Queues()) {
		s.t.Fatalf("re-created %d of %d: %v", n, len(s.m.Queues()), err)
	}
	if after := s.contents(); fmt.Sprint(after) != fmt.Sprint(before) {
		s.t.Fatalf("contents of %d queues changed during media recovery", len(after))
	}
}

// receiverHolding returns the name of the receiver that contains mark.
func (s *fixture) receiverHolding(mark engine.Mark) string {
	s.t.Helper()
	r, ok := s.sys.Holding(s.m.Journal(), mark.LSN)
	if !ok {
		s.t.Fatalf("no receiver holds %s", mark.LSN)
	}
	return r.Name
}

func (s *fixture) marks() engine.Marks { return s.m.Engine().Status().Marks }

// newAgedFixture returns a fixture with several receivers before the media recovery
// point, and more between it and the startup recovery point.
func newAgedFixture(t *testing.T) *fixture {
	t.Helper()
	s := defaultFixture(t)
	s.fill("A", 3)
	s.recordAllImages()
	s.fill("B", 4)
	s.must(s.m.Tick(t.Context()))
	media, restart := s.receiverHolding(s.marks().Media), s.receiverHolding(s.marks().Restart)
	all := s.receivers()
	if i, j := slices.Index(all, media), slices.Index(all, restart); i < 2 || j <= i+1 {
		t.Fatalf("media mark in %s, startup mark in %s of %q", media, restart, all)
	}
	return s
}

var zeroTime time.Time

var numberPattern = regexp.MustCompile(`\d+`)

func numbersIn(text string) []int64 {
	var all []int64
	for _, digits := range numberPattern.FindAllString(text, -1) {
		if n, err := strconv.ParseInt(digits, 10, 64); err == nil {
			all = append(all, n)
		}
	}
	return all
}

// textMessage returns a persistent message.
func textMessage(body string) engine.Message {
	return engine.Message{Persistent: true, Body: []byte(body)}
}
