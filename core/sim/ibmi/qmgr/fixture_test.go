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

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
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

// fakeClock advances by a millisecond each time it is read with tick.
type fakeClock struct {
	mu  sync.Mutex
	now time.Time
}

func (c *fakeClock) tick() time.Time {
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

func (f *tracingFS) Open(name string) (fsys.File, error) {
	f.mu.Lock()
	if base, ok := strings.CutSuffix(path.Base(name), ".JRNRCV"); ok && !slices.Contains(f.opened, base) {
		f.opened = append(f.opened, base)
	}
	f.mu.Unlock()
	return f.FS.Open(name)
}

func (f *tracingFS) reset() { f.mu.Lock(); f.opened = nil; f.mu.Unlock() }

// fixture is a system with one queue manager on a disk that can crash.
type fixture struct {
	// t reports failures. It is a *rapid.T in property tests.
	t tester
	// outerT is the enclosing test, which provides the context.
	outerT  *testing.T
	disk    *crashtest.Disk
	tracer  *tracingFS
	clock   *fakeClock
	sys     *os400.System
	manager *Manager
}

// newFixture returns a fixture with a running queue manager and queues A and B. By
// default the queue manager is named TEST and has 64 KB receivers. A property test passes
// its *rapid.T as t; an ordinary test passes its *testing.T as both t and outerT.
func newFixture(t tester, outerT *testing.T, spec Spec) *fixture {
	t.Helper()
	d := crashtest.New()
	fx := &fixture{t: t, outerT: outerT, disk: d, tracer: &tracingFS{FS: d}}
	fx.clock = &fakeClock{now: time.Date(2026, 5, 28, 2, 0, 0, 0, time.FixedZone("CEST", 7200))}
	var err error
	fx.sys, err = os400.Create(fx.options(), os400.Settings{Name: "PAY1"})
	fx.must(err)
	if spec.Name == "" {
		spec.Name = "TEST"
	}
	if spec.Threshold == 0 {
		spec.Threshold = 64
	}
	fx.manager, err = Create(outerT.Context(), fx.sys, spec)
	fx.must(err)
	fx.start()
	for _, queue := range []string{"A", "B"} {
		fx.must(fx.manager.DefineQueue(outerT.Context(), queue, map[string]string{"DESCR": queue}))
	}
	return fx
}

func newDefaultFixture(t *testing.T) *fixture { t.Helper(); return newFixture(t, t, Spec{}) }

func (fx *fixture) options() os400.Options {
	return os400.Options{Disk: fx.tracer, Now: fx.clock.tick}
}

func (fx *fixture) must(err error) {
	fx.t.Helper()
	if err != nil {
		fx.t.Fatal(err)
	}
}

func (fx *fixture) start() engine.RestartReport {
	fx.t.Helper()
	restart, err := fx.manager.Start(fx.outerT.Context())
	fx.must(err)
	return restart
}

// powerFail crashes the disk and the queue manager, then reopens them.
func (fx *fixture) powerFail() {
	fx.t.Helper()
	fx.disk.Crash()
	_ = fx.manager.Crash(fx.outerT.Context()) // fails because the disk has crashed
	fx.reopen()
}

// reopen opens the system and the queue manager as another process would.
func (fx *fixture) reopen() {
	fx.t.Helper()
	var err error
	fx.sys, err = os400.Open(fx.options())
	fx.must(err)
	fx.manager, err = Open(fx.sys, fx.manager.Name())
	fx.must(err)
}

// crash crashes only the queue manager.
func (fx *fixture) crash() { fx.t.Helper(); fx.must(fx.manager.Crash(fx.outerT.Context())) }

// sizedMessage returns a persistent message with a body of n bytes.
func sizedMessage(n int) engine.Message {
	return engine.Message{Persistent: true, Body: []byte(strings.Repeat("secret-", n/len("secret-")+1)[:n])}
}

func (fx *fixture) put(queue string, m engine.Message) {
	fx.t.Helper()
	_, err := fx.manager.Put(fx.outerT.Context(), queue, m)
	fx.must(err)
}

// fillReceivers puts messages on a queue until the given number of receivers has been
// added.
func (fx *fixture) fillReceivers(queue string, receivers int) {
	fx.t.Helper()
	for want := len(fx.receivers()) + receivers; len(fx.receivers()) < want; {
		fx.put(queue, sizedMessage(6000))
	}
}

func (fx *fixture) begin(application string) *Unit {
	fx.t.Helper()
	u, err := fx.manager.Begin(application)
	fx.must(err)
	return u
}

func (fx *fixture) putInUnitOfWork(u *Unit, queue, text string) {
	fx.t.Helper()
	_, err := u.Put(fx.outerT.Context(), queue, engine.Message{Persistent: true, Body: []byte(text)})
	fx.must(err)
}

// recordAllImages records media images of all objects, takes a checkpoint and publishes
// the recovery points (makes them visible to operators), like RCDMQMIMG OBJ(*ALL)
// OBJTYPE(*ALL) DSPJRNDTA(*YES).
func (fx *fixture) recordAllImages() {
	fx.t.Helper()
	_, err := fx.manager.RecordImages(fx.outerT.Context(), Selection{Name: "*ALL", Type: "*ALL", Checkpoint: true})
	fx.must(err)
}

// receivers returns the names of the journal's receivers, oldest first.
func (fx *fixture) receivers() []string {
	var names []string
	for _, r := range fx.sys.Receivers(fx.manager.Journal()) {
		names = append(names, r.Name)
	}
	return names
}

func (fx *fixture) receiverID(receiver string) os400.ID {
	return os400.ID{Library: fx.manager.Library(), Name: receiver}
}

// receiversBefore returns the names of the receivers that are older than receiver.
func (fx *fixture) receiversBefore(receiver string) []string {
	fx.t.Helper()
	all := fx.receivers()
	i := slices.Index(all, receiver)
	if i < 0 {
		fx.t.Fatalf("%s is not among %q", receiver, all)
	}
	return all[:i]
}

// saveAndRemove removes a receiver and returns a function that restores it.
func (fx *fixture) saveAndRemove(receiver string) (restore func()) {
	fx.t.Helper()
	// save file SMQA000001 for receiver AMQA000001
	file := os400.ID{Library: "QGPL", Name: "S" + receiver[1:]}
	fx.must(fx.sys.CreateSaveFile(file))
	n, err := fx.sys.SaveReceivers(fx.manager.Library(), []string{receiver}, file, os400.SaveOptions{})
	if err != nil || n != 1 {
		fx.t.Fatalf("saved %d receivers, error %v", n, err)
	}
	fx.must(fx.sys.Remove(fx.receiverID(receiver)))
	return func() {
		fx.t.Helper()
		n, err := fx.sys.RestoreReceivers([]string{receiver}, fx.manager.Library(), file, fx.manager.Library())
		if err != nil || n != 1 {
			fx.t.Fatalf("restored %d receivers, error %v", n, err)
		}
		_, err = fx.sys.Associate(fx.manager.Journal())
		fx.must(err)
	}
}

// wantUnavailable checks that err is AMQ7432 (journal entry not available) for the
// receiver, and that the same message was sent to the queue manager's message queue
// QMQMMSG. Unless entryTime is anyEntryTime, the message must contain that time. It
// returns the engine error that err wraps.
func (fx *fixture) wantUnavailable(err error, receiver string, entryTime time.Time) *engine.LogError {
	fx.t.Helper()
	var systemErr *os400.Error
	if !errors.As(err, &systemErr) || systemErr.ID != "AMQ7432" {
		fx.t.Fatalf("want AMQ7432, got %v", err)
	}
	wantTime := entryTime.In(fx.clock.tick().Location()).Truncate(time.Millisecond).Format("2006-01-02 15.04.05.000")
	if !strings.Contains(systemErr.Text, receiver) || !entryTime.IsZero() && !strings.Contains(systemErr.Text, wantTime) {
		fx.t.Errorf("%q does not name receiver %s and entry %s", systemErr.Text, receiver, wantTime)
	}
	// The error must read like IBM's and not reveal the simulator's internals.
	for _, internal := range []string{"LSN", "log position", "segment", ".JRNRCV", "record"} {
		if strings.Contains(err.Error(), internal) {
			fx.t.Errorf("%q mentions the internal term %s", err, internal)
		}
	}
	sent := fx.sentMessages("AMQ7432")
	if len(sent) == 0 || sent[len(sent)-1].Text != systemErr.Text {
		fx.t.Errorf("AMQ7432 on QMQMMSG does not match the error: %+v", sent)
	}
	var logErr *engine.LogError
	if !errors.As(err, &logErr) {
		fx.t.Fatalf("%v has no *engine.LogError in it", err)
	}
	return logErr
}

// sentMessages returns the messages with the given ID, such as AMQ7460, that the queue
// manager has sent to its IBM i message queue QMQMMSG.
func (fx *fixture) sentMessages(id string) []os400.Message {
	fx.t.Helper()
	return fx.messagesOn(fx.manager.MessageQueue(), id)
}

func (fx *fixture) messagesOn(queue os400.ID, id string) []os400.Message {
	fx.t.Helper()
	all, err := fx.sys.Messages(queue)
	fx.must(err)
	return slices.DeleteFunc(all, func(m os400.Message) bool { return m.ID != id })
}

// bodies returns the bodies of the available MQ messages on a queue.
func (fx *fixture) bodies(queue string) []string {
	fx.t.Helper()
	var all []string
	fx.must(fx.manager.Browse(queue, func(m engine.Message) bool {
		all = append(all, string(m.Body))
		return true
	}))
	return all
}

// contents returns the message bodies of all non-empty queues.
func (fx *fixture) contents() map[string][]string {
	fx.t.Helper()
	all := map[string][]string{}
	for _, q := range fx.manager.Queues() {
		if q.Depth > 0 {
			all[q.Name] = fx.bodies(q.Name)
		}
	}
	return all
}

// recoverAllQueues damages every queue, re-creates it and checks its messages.
func (fx *fixture) recoverAllQueues() {
	fx.t.Helper()
	ctx := fx.outerT.Context()
	before := fx.contents()
	for _, q := range fx.manager.Queues() {
		fx.must(fx.manager.Damage(ctx, q.Name))
	}
	n, err := fx.manager.Recreate(ctx, Selection{Name: "*ALL", Type: "*ALL"})
	if err != nil || n != len(fx.manager.Queues()) {
		fx.t.Fatalf("re-created %d of %d: %v", n, len(fx.manager.Queues()), err)
	}
	if after := fx.contents(); fmt.Sprint(after) != fmt.Sprint(before) {
		fx.t.Fatalf("contents of %d queues changed during media recovery", len(after))
	}
}

// receiverHolding returns the name of the receiver that contains the journal entry at
// position.
func (fx *fixture) receiverHolding(position engine.LogPoint) string {
	fx.t.Helper()
	r, ok := fx.sys.ReceiverAt(fx.manager.Journal(), position.LSN)
	if !ok {
		fx.t.Fatalf("no receiver holds %s", position.LSN)
	}
	return r.Name
}

// enginePoints returns the engine's current recovery points, which may be newer than
// those that the queue manager has published. The engine calls the startup recovery point
// Restart.
func (fx *fixture) enginePoints() engine.RecoveryPoints {
	return fx.manager.Engine().Status().RecoveryPoints
}

// newMultiReceiverFixture returns a fixture with several receivers before the media
// recovery point, and more between that point and the startup recovery point.
func newMultiReceiverFixture(t *testing.T) *fixture {
	t.Helper()
	fx := newDefaultFixture(t)
	fx.fillReceivers("A", 3)
	fx.recordAllImages()
	fx.fillReceivers("B", 4)
	fx.must(fx.manager.Tick(t.Context()))
	media, restart := fx.receiverHolding(fx.enginePoints().Media), fx.receiverHolding(fx.enginePoints().Restart)
	all := fx.receivers()
	if i, j := slices.Index(all, media), slices.Index(all, restart); i < 2 || j <= i+1 {
		t.Fatalf("media recovery point in %s, startup recovery point in %s of %q", media, restart, all)
	}
	return fx
}

// anyEntryTime makes wantUnavailable skip the check of the entry time.
var anyEntryTime time.Time

var numberPattern = regexp.MustCompile(`\d+`)

// numbersIn returns the decimal numbers that occur in text.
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

// checkEntryCounts checks that each detached receiver contains as many entries as the
// journal's receiver directory says, and that sequence numbers continue from one receiver
// to the next or restart at 1.
func (fx *fixture) checkEntryCounts() {
	fx.t.Helper()
	next := uint64(0)
	for _, r := range fx.sys.Receivers(fx.manager.Journal()) {
		if r.Start == 0 || r.Status == os400.Freed || r.Status == os400.Partial {
			// Skip receivers that were never written to or lack some of their data.
			continue
		}
		n, err := fx.sys.CountEntries(r.ID)
		fx.must(err)
		if r.Status != os400.Attached && n != r.Entries() {
			fx.t.Errorf("%s: the directory says %d to %d, %d entries are in it", r.Name, r.First, r.Last, n)
		}
		if r.First == 0 {
			continue // empty receiver
		}
		if next != 0 && r.First != next && r.First != 1 {
			fx.t.Errorf("%s begins with %d, want %d", r.Name, r.First, next)
		}
		next = r.Last + 1
	}
}
