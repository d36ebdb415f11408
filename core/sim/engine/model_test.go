package engine

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/internal/wal"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// platform has small, numbered segments, and a clock that ticks when it is read.
type platform struct{ now time.Time }

func (*platform) SegmentFile(n uint64) string { return fmt.Sprint("S", n) }
func (p *platform) NextSegment(n uint64) (string, int64, error) {
	return p.SegmentFile(n), 512, nil
}
func (p *platform) Now() time.Time                          { p.now = p.now.Add(time.Second); return p.now }
func (*platform) Admit(RecordKind, *Object, *Message) error { return nil }
func (*platform) Checkpointed(RecoveryPoints)               {}

type fataler interface {
	Helper()
	Fatalf(format string, args ...any)
}

func must(t fataler, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

var queues = []string{"A", "B"}

func create(t fataler) (*Engine, *crashtest.Disk) {
	d := crashtest.New()
	e, err := Create(Options{
		Platform: &platform{time.Unix(1e9, 0)}, Disk: d, CheckpointFile: "checkpoint", MemoryFile: "memory",
		ObjectFile:  func(r Ref) string { return "objects/" + r.Name },
		Recoverable: func(_ *Engine, o *Object) bool { return o.Attributes["recoverable"] != "no" },
	}, wal.ID{1})
	must(t, err)
	for _, q := range queues {
		must(t, e.Define(Ref{Queue, q}, nil))
	}
	must(t, e.Force())
	return e, d
}

// committed returns the bodies of all committed persistent messages, sorted.
func committed(t fataler, e *Engine) (all []string) {
	for _, q := range queues {
		messages, err := e.Committed(q)
		must(t, err)
		for _, m := range messages {
			all = append(all, string(m.Body))
		}
	}
	return all
}

// machine runs random operations on an engine and on a model that knows nothing of logs.
// Bodies begin with the queue's name and are numbered, so that they sort in delivery order.
type machine struct {
	e        *Engine
	disk     *crashtest.Disk
	bodies   map[string]bool            // committed
	units    map[uint64]map[string]bool // for each unit of work, its puts (true) and gets (false)
	prepared map[uint64]bool
	puts     int
}

func (m *machine) pickUnit(t *rapid.T, prepared bool) *Unit {
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(m.units)), func(id uint64) bool { return m.prepared[id] && !prepared })
	id := rapid.SampledFrom(append(ids, 0)).Draw(t, "unit")
	if id == 0 {
		return nil
	}
	u, err := m.e.Unit(id)
	must(t, err)
	return u
}

func pickQueue(t *rapid.T) Ref { return Ref{Queue, rapid.SampledFrom(queues).Draw(t, "queue")} }

func (m *machine) change(u *Unit, body string, put bool) {
	if u != nil {
		m.units[u.ID][body] = put
	} else if m.bodies[body] = true; !put {
		delete(m.bodies, body)
	}
}

func (m *machine) Begin(*rapid.T) { m.units[m.e.Begin("APP").ID] = map[string]bool{} }

func (m *machine) Put(t *rapid.T) {
	u, q := m.pickUnit(t, false), pickQueue(t).Name
	m.puts++
	body := fmt.Sprintf("%s%05d%s", q, m.puts, strings.Repeat("x", m.puts%7*100))
	persistent := m.puts%5 != 0
	must(t, m.e.Put(u, q, Message{Persistent: persistent, Body: []byte(body)}))
	if persistent {
		m.change(u, body, true)
	}
}

func (m *machine) Get(t *rapid.T) {
	u := m.pickUnit(t, false)
	got, err := m.e.Get(u, pickQueue(t).Name)
	if !errors.Is(err, ErrNoMessage) {
		must(t, err)
	}
	if got.Persistent {
		m.change(u, string(got.Body), false)
	}
}

func (m *machine) Prepare(t *rapid.T) {
	if u := m.pickUnit(t, false); u != nil {
		must(t, u.Prepare("xid"))
		m.prepared[u.ID] = true
	}
}

func (m *machine) EndUnit(t *rapid.T) {
	u := m.pickUnit(t, true)
	if u == nil {
		return
	}
	if rapid.Bool().Draw(t, "commit") {
		must(t, u.Commit())
		for body, put := range m.units[u.ID] {
			m.change(nil, body, put)
		}
	} else {
		must(t, u.Backout())
	}
	must(t, m.e.Force())
	delete(m.units, u.ID)
	delete(m.prepared, u.ID)
}

func (m *machine) Redefine(t *rapid.T) {
	q := pickQueue(t)
	if err := m.e.Delete(q, true); !errors.Is(err, ErrInUse) {
		must(t, errors.Join(err, m.e.Define(q, nil), m.e.Force()))
		maps.DeleteFunc(m.bodies, func(body string, _ bool) bool { return strings.HasPrefix(body, q.Name) })
	}
}

func (m *machine) Image(t *rapid.T) { must(t, m.e.RecordImage(pickQueue(t))) }

// Checkpoint also deletes the segments before the recovery points.
func (m *machine) Checkpoint(t *rapid.T) {
	must(t, m.e.Checkpoint())
	s := m.e.Status()
	for n := range min(s.Restart.Segment, s.Media.Segment) {
		must(t, m.e.removeFile(fmt.Sprint("S", n)))
	}
}

func (m *machine) Suspend(t *rapid.T) {
	must(t, m.e.Suspend())
	var err error
	m.e, err = Load(m.e.opts)
	must(t, err)
	must(t, m.e.Resume())
}

func (m *machine) Damage(t *rapid.T) {
	q := pickQueue(t)
	must(t, m.e.Damage(q))
	if rapid.Bool().Draw(t, "restart") {
		m.Kill(t)
	}
	must(t, m.e.Recover(q))
}

// Kill ends the process at a random point of a checkpoint, and restarts.
func (m *machine) Kill(t *rapid.T) {
	m.disk.Fault(crashtest.FailAfter(rapid.IntRange(0, 40).Draw(t, "operations"), crashtest.ErrPower))
	_ = m.e.Checkpoint()
	m.disk.Fault(nil)
	m.disk.Kill()
	var report Restart
	var err error
	m.e, report, err = Start(m.e.opts)
	must(t, err)
	maps.DeleteFunc(m.units, func(id uint64, _ map[string]bool) bool { return !m.prepared[id] })
	if len(report.InDoubt) != len(m.units) {
		t.Fatalf("in doubt: %v, want %v", report.InDoubt, m.prepared)
	}
}

func (m *machine) Check(t *rapid.T) {
	if got, want := committed(t, m.e), slices.Sorted(maps.Keys(m.bodies)); !slices.Equal(got, want) {
		t.Fatalf("committed messages: %.6q, want %.6q", got, want)
	}
}

func TestRecoveryMatchesModel(t *testing.T) {
	testrun.Checks(t, 60, 5000)
	rapid.Check(t, func(t *rapid.T) {
		m := &machine{bodies: map[string]bool{}, units: map[uint64]map[string]bool{}, prepared: map[uint64]bool{}}
		m.e, m.disk = create(t)
		actions := rapid.StateMachineActions(m)
		actions["Put again"] = m.Put // more puts than gets, so that the queues are not empty
		for range 4 {
			t.Repeat(actions)
		}
	})
}

func TestOlderObjectFileIsDamage(t *testing.T) {
	e, d := create(t)
	must(t, e.Checkpoint())
	older, err := fsys.ReadAll(d, "objects/A")
	must(t, err)
	must(t, errors.Join(e.Put(nil, "A", Message{Persistent: true, Body: []byte("kept")}), e.End(), fsys.Replace(d, "objects/A", older)))

	e, _, err = Start(e.opts)
	must(t, err)
	if _, err := e.Browse("A"); !errors.Is(err, ErrDamaged) {
		t.Fatalf("browsing the queue: got %v", err)
	}
	must(t, e.Recover(Ref{Queue, "A"}))
	if got := committed(t, e); !slices.Equal(got, []string{"kept"}) {
		t.Fatalf("recovered %q", got)
	}
}

func TestOlderLogIsRefused(t *testing.T) {
	e, d := create(t)
	name := fmt.Sprint("S", e.Status().End.Segment)
	older, err := fsys.ReadAll(d, name)
	must(t, errors.Join(err, e.Checkpoint(), e.Suspend(), fsys.Replace(d, name, older)))
	if err := e.Resume(); !errors.Is(err, ErrNotSuspended) {
		t.Errorf("resume: got %v", err)
	}
	if _, _, err := Start(e.opts); !errors.Is(err, wal.ErrDamaged) {
		t.Errorf("start: got %v", err)
	}
}

func TestIncompleteCopyOfSegmentIsRefused(t *testing.T) {
	e, d := create(t)
	a := Ref{Queue, "A"}
	must(t, e.Checkpoint())
	name := fmt.Sprint("S", e.Status().End.Segment)
	incomplete, err := fsys.ReadAll(d, name)
	must(t, errors.Join(err, e.Put(nil, "A", Message{Persistent: true, Body: make([]byte, 2000)}), e.Damage(a), fsys.Replace(d, name, incomplete)))
	if err := e.Recover(a); !errors.Is(err, wal.ErrDamaged) {
		t.Errorf("media recovery: got %v", err)
	}
	e.Crash()
	if _, _, err := Start(e.opts); !errors.Is(err, wal.ErrDamaged) {
		t.Errorf("start: got %v", err)
	}
}

func TestUnrecoverableObjectKeepsNoLog(t *testing.T) {
	e, _ := create(t)
	a, b := Ref{Queue, "A"}, Ref{Queue, "B"}
	no := map[string]string{"recoverable": "no"}
	must(t, errors.Join(e.Alter(a, no), e.Alter(b, no), e.Checkpoint()))
	if s := e.Status(); s.Media != s.Checkpoint {
		t.Errorf("media recovery point %v, want the checkpoint %v", s.Media, s.Checkpoint)
	}
	must(t, errors.Join(e.Alter(b, nil), e.Damage(a), e.Damage(b), e.Recover(b)))
	if err := e.Recover(a); !errors.Is(err, ErrNotRecoverable) {
		t.Errorf("recovering A: got %v", err)
	}
}
