package ibmi

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// agentQuerier queries a Machine, which is a simulated IBM i system. For queries about
// the agent's own data, such as holds, which a Machine cannot answer, it returns an empty
// response.
type agentQuerier struct{ *Machine }

func (a agentQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language.ServedByAgent() {
		return mq.Response{}, nil
	}
	return a.Machine.Query(ctx, q)
}

func targetFor(m *qmgr.Manager) mq.Target {
	return mq.Target{Name: m.Name(), Platform: mq.IBMi, Library: m.Library()}
}

// The recovery points and receivers that ReadJournal observes match those of the
// simulated machine, and a healthy system has no findings. This holds while the queue
// manager runs, while it is suspended, and after it is resumed in another process.
func TestReadJournal(t *testing.T) {
	fx := newFixture(t)
	fx.clock.step = 1500 * time.Millisecond
	m := fx.startManager("TEST")
	other := fx.startManager("OTHER")
	for _, manager := range []*qmgr.Manager{m, other} {
		fx.must(manager.DefineQueue(fx.ctx, "DEEP", nil))
	}
	fx.fillReceivers(m, "DEEP", 4)
	fx.fillReceivers(other, "DEEP", 1)
	fx.mustRun("CHGJRN JRN(QMTEST/AMQAJRN) JRNRCV(*GEN)")
	fx.mustRun("RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(TEST) DSPJRNDTA(*YES)")
	fx.fillReceivers(m, "DEEP", 2)
	fx.checkObserved(m)
	fx.must(fx.machine.Suspend(fx.ctx))
	fx.checkObserved(m)
	fx.reopen()
	suspended, err := fx.machine.Manager("TEST")
	fx.must(err)
	fx.checkObserved(suspended)
	fx.must(fx.machine.Resume(fx.ctx))
	fx.fillReceivers(suspended, "DEEP", 1)
	fx.checkObserved(suspended)
}

// checkObserved reads the journal of m through queries and compares the result with the
// simulator's actual state.
func (fx *fixture) checkObserved(m *qmgr.Manager) {
	fx.t.Helper()
	state, err := ibmi.ReadJournal(fx.ctx, agentQuerier{fx.machine}, targetFor(m))
	fx.must(err)
	for _, f := range state.Inventory.Findings {
		fx.t.Errorf("%s: finding %s: %s", m.Name(), f.Code, f.Text)
	}
	var listed []string
	for _, r := range state.Receivers {
		listed = append(listed, r.ID.Name+" "+r.Status)
	}
	var actual []string
	for _, r := range fx.machine.System().Receivers(m.Journal()) {
		actual = append(actual, r.Name+" "+string(r.Status))
	}
	if !slices.Equal(listed, actual) || len(state.Breaks) > 0 {
		fx.t.Errorf("%s: got receivers %v, breaks %v, want %v", m.Name(), listed, state.Breaks, actual)
	}
	points := m.Points()
	want := map[recovery.RangeKind]string{recovery.Restart: points.Startup.Receiver, recovery.Media: points.Media.Receiver}
	for kind, receiver := range want {
		if !slices.ContainsFunc(state.Inventory.Required, func(required recovery.RequiredRange) bool { return required.Kind == kind && required.Name == receiver }) {
			fx.t.Errorf("%s: no required range of kind %s starts at %s: %+v", m.Name(), kind, receiver, state.Inventory.Required)
		}
	}
}

// ReadJournal reports three problems, which the test introduces one after the other: an
// inactive remote journal, which blocks the deletion of every receiver (Segment.Pin); a
// name clash, where a receiver already has the name that the system would generate next;
// and a crashed queue manager.
func TestReadJournalProblems(t *testing.T) {
	fx := newFixture(t)
	fx.clock.step = 1500 * time.Millisecond
	m := fx.startManager("TEST")
	fx.must(m.DefineQueue(fx.ctx, "DEEP", nil))
	fx.mustRun("ADDMQMJRN TEST RMTJRNRDB(PAY2) RMTJRNSTS(*INACTIVE)")
	fx.fillReceivers(m, "DEEP", 1)
	state, err := ibmi.ReadJournal(fx.ctx, agentQuerier{fx.machine}, targetFor(m))
	fx.must(err)
	for _, segment := range state.Inventory.Segments {
		if !strings.Contains(segment.Pin, "PAY2 is inactive") {
			t.Errorf("%s is pinned by %q, want a pin for the inactive remote journal", segment.ID, segment.Pin)
		}
	}
	sys := fx.machine.System()
	fx.must(sys.CreateReceiver(sys.NextName(fx.receivers(m)[1].ID), 64))
	// Fill the attached receiver, so that the system tries to create the next one.
	for range 40 {
		_, err := m.Put(fx.ctx, "DEEP", engine.Message{Persistent: true, Body: make([]byte, 6000)})
		fx.must(err)
	}
	state, err = ibmi.ReadJournal(fx.ctx, agentQuerier{fx.machine}, targetFor(m))
	fx.must(err)
	if len(state.Inventory.Findings) != 1 || state.Inventory.Findings[0].Code != finding.NameClash {
		t.Errorf("findings after a name clash = %+v, want only NameClash", state.Inventory.Findings)
	}
	fx.must(m.Crash(fx.ctx))
	state, err = ibmi.ReadJournal(fx.ctx, agentQuerier{fx.machine}, targetFor(m))
	fx.must(err)
	if !slices.ContainsFunc(state.Inventory.Findings, func(f finding.Finding) bool { return f.Code == finding.QueueManagerNotRunning }) {
		t.Errorf("findings after a crash = %+v, want QueueManagerNotRunning", state.Inventory.Findings)
	}
}

// ReadPins reports the units of work and queues that keep a recovery point from advancing
// ("pins"): an open unit of work needs its first receiver for restart, and each queue
// needs the receiver with its media image.
func TestReadPins(t *testing.T) {
	fx := newFixture(t)
	m := fx.startManager("TEST")
	fx.must(m.DefineQueue(fx.ctx, "DEEP", nil))
	unit, err := m.Begin("order.exe")
	fx.must(err)
	_, err = unit.Put(fx.ctx, "DEEP", engine.Message{Persistent: true, Body: []byte("order")})
	fx.must(err)
	first := fx.receivers(m)[0].Name
	fx.fillReceivers(m, "DEEP", 3)
	var restart, media []string
	for _, pin := range observe.ReadPins(fx.ctx, fx.machine, targetFor(m)) {
		switch pin.Kind {
		case recovery.Restart:
			restart = append(restart, pin.Segment+" "+pin.Description)
		case recovery.Media:
			media = append(media, pin.Segment+" "+pin.Description)
		}
	}
	if len(restart) != 1 || !strings.HasPrefix(restart[0], first+" ") || !strings.Contains(restart[0], "order.exe") {
		t.Errorf("restart pins = %q, want %s", restart, first)
	}
	for _, q := range m.Queues() {
		if !slices.ContainsFunc(media, func(pin string) bool {
			return strings.HasPrefix(pin, q.MediaReceiver+" ") && strings.Contains(pin, "queue "+q.Name+" ")
		}) {
			t.Errorf("no pin of queue %s, whose image is in %s: %q", q.Name, q.MediaReceiver, media)
		}
	}
	fx.must(unit.Commit(fx.ctx))
	if pins := observe.ReadPins(fx.ctx, fx.machine, targetFor(m)); slices.ContainsFunc(pins, func(p observe.Pin) bool { return p.Kind == recovery.Restart }) {
		t.Errorf("pins after the commit = %+v, want no restart pin", pins)
	}
}

// When the exit program jrnmaint (simulated by journalMaintenance) is registered, it
// vetoes the deletion of receivers that restart or media recovery requires.
func TestMaintenanceExit(t *testing.T) {
	fx := newFixture(t)
	m := fx.startManager("TEST")
	fx.must(m.DefineQueue(fx.ctx, "DEEP", nil))
	fx.fillReceivers(m, "DEEP", 5)
	fx.mustRun("CHGJRN JRN(QMTEST/AMQAJRN) JRNRCV(*GEN)")
	fx.mustRun("RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(TEST) DSPJRNDTA(*YES)")
	fx.fillReceivers(m, "DEEP", 1)
	required := m.Points().Media.Receiver
	before := fx.receivers(m)
	firstRequired := slices.IndexFunc(before, func(r os400.Receiver) bool { return r.Name == required })
	if firstRequired < 2 {
		t.Fatalf("%s is receiver %d: nothing to delete", required, firstRequired)
	}
	fx.mustRun("ADDEXITPGM QIBM_QJO_DLT_JRNRCV DRCV0100 *LOW MQJRNMNT/JRNMAINT")
	for i, r := range before[:len(before)-1] {
		_, err := fx.machine.Run(fx.ctx, fx.job, "DLTJRNRCV "+r.ID.String()+" DLTOPT(*IGNINQMSG)")
		if (err == nil) != (i < firstRequired) {
			t.Errorf("deleting receiver %s, while %s is needed: %v", r.Name, required, err)
		}
		if err != nil {
			break
		}
	}
	fx.must(m.Crash(fx.ctx))
	_, err := m.Start(fx.ctx)
	fx.must(err)
	fx.runFor(time.Minute)
	fx.checkObserved(m)
}
