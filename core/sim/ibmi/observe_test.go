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
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
)

// agentQuerier queries a Machine, and returns empty responses for the queries that the
// agent serves itself.
type agentQuerier struct{ *Machine }

func (h agentQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language.ServedByAgent() {
		return mq.Response{}, nil
	}
	return h.Machine.Query(ctx, q)
}

func targetFor(m *qmgr.Manager) mq.Target {
	return mq.Target{Name: m.Name(), Platform: mq.IBMi, Library: m.Library()}
}

// The observed recovery points and receivers match the machine's, and a healthy system
// has no findings.
func TestReadJournal(t *testing.T) {
	s := newFixture(t)
	s.clock.step = 1500 * time.Millisecond
	m := s.startManager("TEST")
	other := s.startManager("OTHER")
	for _, manager := range []*qmgr.Manager{m, other} {
		s.must(manager.DefineQueue(s.ctx, "DEEP", nil))
	}
	s.fill(m, "DEEP", 4)
	s.fill(other, "DEEP", 1)
	s.mustRun("CHGJRN JRN(QMTEST/AMQAJRN) JRNRCV(*GEN)")
	s.mustRun("RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(TEST) DSPJRNDTA(*YES)")
	s.fill(m, "DEEP", 2)
	s.checkObserved(m)
	s.must(s.m.Suspend(s.ctx))
	s.checkObserved(m)
	s.reopen()
	suspended, err := s.m.Manager("TEST")
	s.must(err)
	s.checkObserved(suspended)
	s.must(s.m.Resume(s.ctx))
	s.fill(suspended, "DEEP", 1)
	s.checkObserved(suspended)
}

// checkObserved reads the journal of m through queries and compares it with the actual
// state.
func (s *fixture) checkObserved(m *qmgr.Manager) {
	s.t.Helper()
	state, err := ibmi.ReadJournal(s.ctx, agentQuerier{s.m}, targetFor(m))
	s.must(err)
	for _, f := range state.Inventory.Findings {
		s.t.Errorf("%s: finding %s: %s", m.Name(), f.Code, f.Text)
	}
	var listed []string
	for _, r := range state.Receivers {
		listed = append(listed, r.ID.Name+" "+r.Status)
	}
	var actual []string
	for _, r := range s.m.System().Receivers(m.Journal()) {
		actual = append(actual, r.Name+" "+string(r.Status))
	}
	if !slices.Equal(listed, actual) || len(state.Breaks) > 0 {
		s.t.Errorf("%s: got receivers %v, breaks %v, want %v", m.Name(), listed, state.Breaks, actual)
	}
	points := m.Points()
	want := map[recovery.RangeKind]string{recovery.Restart: points.Startup.Receiver, recovery.Media: points.Media.Receiver}
	for kind, receiver := range want {
		if !slices.ContainsFunc(state.Inventory.Required, func(n recovery.RequiredRange) bool { return n.Kind == kind && n.Name == receiver }) {
			s.t.Errorf("%s: no required range of kind %s starts at %s: %+v", m.Name(), kind, receiver, state.Inventory.Required)
		}
	}
}

func TestReadJournalProblems(t *testing.T) {
	s := newFixture(t)
	s.clock.step = 1500 * time.Millisecond
	m := s.startManager("TEST")
	s.must(m.DefineQueue(s.ctx, "DEEP", nil))
	s.mustRun("ADDMQMJRN TEST RMTJRNRDB(PAY2) RMTJRNSTS(*INACTIVE)")
	s.fill(m, "DEEP", 1)
	state, err := ibmi.ReadJournal(s.ctx, agentQuerier{s.m}, targetFor(m))
	s.must(err)
	for _, segment := range state.Inventory.Segments {
		if !strings.Contains(segment.Pin, "PAY2 is inactive") {
			t.Errorf("%s is pinned by %q", segment.ID, segment.Pin)
		}
	}
	sys := s.m.System()
	s.must(sys.CreateReceiver(sys.NextName(s.receivers(m)[1].ID), 64))
	for range 40 {
		_, err := m.Put(s.ctx, "DEEP", engine.Message{Persistent: true, Body: make([]byte, 6000)})
		s.must(err)
	}
	state, err = ibmi.ReadJournal(s.ctx, agentQuerier{s.m}, targetFor(m))
	s.must(err)
	if len(state.Inventory.Findings) != 1 || state.Inventory.Findings[0].Code != finding.NameClash {
		t.Errorf("findings after a name clash: %+v", state.Inventory.Findings)
	}
	s.must(m.Crash(s.ctx))
	state, err = ibmi.ReadJournal(s.ctx, agentQuerier{s.m}, targetFor(m))
	s.must(err)
	if !slices.ContainsFunc(state.Inventory.Findings, func(f finding.Finding) bool { return f.Code == finding.QueueManagerNotRunning }) {
		t.Errorf("findings after a crash: %+v", state.Inventory.Findings)
	}
}

// Open units of work and old media images are reported as pins.
func TestReadPins(t *testing.T) {
	s := newFixture(t)
	m := s.startManager("TEST")
	s.must(m.DefineQueue(s.ctx, "DEEP", nil))
	unit, err := m.Begin("order.exe")
	s.must(err)
	_, err = unit.Put(s.ctx, "DEEP", engine.Message{Persistent: true, Body: []byte("order")})
	s.must(err)
	first := s.receivers(m)[0].Name
	s.fill(m, "DEEP", 3)
	var restart, media []string
	for _, pin := range observe.ReadPins(s.ctx, s.m, targetFor(m)) {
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
	s.must(unit.Commit(s.ctx))
	if pins := observe.ReadPins(s.ctx, s.m, targetFor(m)); slices.ContainsFunc(pins, func(p observe.Pin) bool { return p.Kind == recovery.Restart }) {
		t.Errorf("pins after the commit: %+v", pins)
	}
}

// With jrnmaint as the exit program, receivers needed for restart or media recovery
// cannot be deleted, which makes DLTRCV(*YES) safe.
func TestMaintenanceExit(t *testing.T) {
	s := newFixture(t)
	m := s.startManager("TEST")
	s.must(m.DefineQueue(s.ctx, "DEEP", nil))
	s.fill(m, "DEEP", 5)
	s.mustRun("CHGJRN JRN(QMTEST/AMQAJRN) JRNRCV(*GEN)")
	s.mustRun("RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(TEST) DSPJRNDTA(*YES)")
	s.fill(m, "DEEP", 1)
	needed := m.Points().Media.Receiver
	before := s.receivers(m)
	cut := slices.IndexFunc(before, func(r os400.Receiver) bool { return r.Name == needed })
	if cut < 2 {
		t.Fatalf("%s is receiver %d: nothing to delete", needed, cut)
	}
	s.mustRun("ADDEXITPGM QIBM_QJO_DLT_JRNRCV DRCV0100 *LOW MQJRNMNT/JRNMAINT")
	for i, r := range before[:len(before)-1] {
		_, err := s.m.Run(s.ctx, s.job, "DLTJRNRCV "+r.ID.String()+" DLTOPT(*IGNINQMSG)")
		if (err == nil) != (i < cut) {
			t.Errorf("deleting receiver %s, while %s is needed: %v", r.Name, needed, err)
		}
		if err != nil {
			break
		}
	}
	s.must(m.Crash(s.ctx))
	_, err := m.Start(s.ctx)
	s.must(err)
	s.tick(time.Minute)
	s.checkObserved(m)
}
