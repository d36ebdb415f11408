package workload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var monday = time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)

const day = 24 * time.Hour

// fake is an in-memory queue manager. A message is only its persistence.
type fake struct {
	t        *testing.T
	clock    time.Time
	queues   map[string][]bool
	open     map[uint64]*fakeUnit
	lastUnit uint64
	unforced bool
	calls    hash.Hash32             // of the calls that succeeded, with their times and data
	inject   func(call string) error // returns the error of a call
}

func newFake(t *testing.T, start time.Time) *fake {
	return &fake{t: t, clock: start, queues: map[string][]bool{}, open: map[uint64]*fakeUnit{}, calls: crc32.NewIEEE(), inject: func(string) error { return nil }}
}

func (f *fake) setClock(now time.Time) error {
	if now.Before(f.clock) || f.unforced && now.Unix()/60 != f.clock.Unix()/60 {
		f.t.Fatalf("the clock moves from %s to %s; unforced commits: %t", f.clock, now, f.unforced)
	}
	f.clock = now
	return nil
}

// call runs effect, unless an error is injected.
func (f *fake) call(name, data string, effect func()) error {
	err := f.inject(name)
	if err == nil {
		fmt.Fprintln(f.calls, f.clock.UnixMicro(), name, data)
		effect()
	}
	return err
}

func (f *fake) Now() time.Time                  { return f.clock }
func (f *fake) Depth(queue string) (int, error) { return len(f.queues[queue]), nil }

func (f *fake) Define(_ context.Context, queue string) error {
	return f.call("define", queue, func() {})
}

func (f *fake) Put(_ context.Context, queue string, m engine.Message) error {
	return f.call("put", queue+string(m.Body), func() { f.queues[queue] = append(f.queues[queue], m.Persistent) })
}

func (f *fake) Get(_ context.Context, queue string) (m engine.Message, err error) {
	if len(f.queues[queue]) == 0 {
		return m, engine.ErrNoMessage
	}
	err = f.call("get", queue, func() { m.Persistent, f.queues[queue] = f.queues[queue][0], f.queues[queue][1:] })
	return m, err
}

func (f *fake) Begin(application string) (u Unit, err error) {
	err = f.call("begin", application, func() {
		f.lastUnit++
		f.open[f.lastUnit] = &fakeUnit{f: f, number: f.lastUnit}
		u = f.open[f.lastUnit]
	})
	return u, err
}

func (f *fake) Unit(number uint64) (Unit, error) {
	if f.open[number] == nil {
		return nil, engine.ErrUnitEnded
	}
	return f.open[number], f.inject("reconnect")
}

// Force is not hashed, because each run ends with one.
func (f *fake) Force(context.Context) error {
	f.unforced = false
	return f.inject("force")
}

// restart backs out the units of work that are not prepared.
func (f *fake) restart() {
	f.unforced = false
	for _, u := range f.open {
		if !u.prepared {
			u.end(u.got)
		}
	}
}

type fakeUnit struct {
	f        *fake
	number   uint64
	queue    string
	put, got []bool
	prepared bool
}

func (u *fakeUnit) Number() uint64               { return u.number }
func (u *fakeUnit) Commit(context.Context) error { return errors.ErrUnsupported }

func (u *fakeUnit) Put(_ context.Context, queue string, m engine.Message) error {
	return u.f.call("put", queue+string(m.Body), func() { u.queue, u.put = queue, append(u.put, m.Persistent) })
}

func (u *fakeUnit) Get(ctx context.Context, queue string) (engine.Message, error) {
	m, err := u.f.Get(ctx, queue)
	if err == nil {
		u.queue, u.got = queue, append(u.got, m.Persistent)
	}
	return m, err
}

func (u *fakeUnit) Prepare(_ context.Context, xid []byte) error {
	return u.f.call("prepare", string(xid), func() { u.prepared = true })
}

func (u *fakeUnit) CommitAsync(context.Context) error {
	return u.f.call("commit", "", func() { u.end(u.put); u.f.unforced = true })
}

func (u *fakeUnit) Backout(context.Context) error {
	return u.f.call("backout", "", func() { u.end(u.got) })
}

func (u *fakeUnit) end(messages []bool) {
	u.f.queues[u.queue] = append(u.f.queues[u.queue], messages...)
	delete(u.f.open, u.number)
}

func (f *fake) run(s *State, until time.Time) Report {
	f.t.Helper()
	report, err := s.Run(f.t.Context(), f, until, f.setClock)
	if err != nil {
		f.t.Fatal(err)
	}
	return report
}

// check verifies that the state knows the persistent messages and the open units of work.
func (f *fake) check(s *State) {
	f.t.Helper()
	count := func(messages []bool) int {
		return len(slices.DeleteFunc(slices.Clone(messages), func(persistent bool) bool { return !persistent }))
	}
	persistent := 0
	for _, messages := range f.queues {
		persistent += count(messages)
	}
	for number, u := range f.open {
		persistent += count(u.got)
		if !slices.ContainsFunc(s.saved.Steps, func(st step) bool { return st.Unit == number }) {
			f.t.Errorf("unit of work %d is open and has no next step", number)
		}
	}
	if _, queued := s.Counts(); queued != persistent || f.unforced {
		f.t.Errorf("the workload counts %d messages, the queues hold %d; unforced commits: %t", queued, persistent, f.unforced)
	}
}

func mustProfile(t *testing.T, name string) Profile {
	p, err := BundledProfile(name)
	if err := errors.Join(err, p.Validate()); err != nil {
		t.Fatal(err)
	}
	return p
}

// eventful returns a small profile in which every kind of work is frequent.
func eventful(t *testing.T) Profile {
	p := mustProfile(t, "quiet")
	p.NoSyncpoint, p.Backouts, p.Long.PerDay, p.Long.InDoubt, p.Bursts.PerDay, p.Queues[2].MinDepth = 0.2, 0.2, 40, 0.5, 5, 600
	p.OpenUnit = Duration(30 * time.Minute)
	return p
}

func reload(t *testing.T, s *State) (loaded *State) {
	content, err := json.Marshal(s)
	if err := errors.Join(err, json.Unmarshal(content, &loaded)); err != nil {
		t.Fatal(err)
	}
	return loaded
}

// The tutorial, the demo and the README show results of these sequences of calls. The
// period runs from Sunday evening to Monday morning in local time.
func TestBundledProfilesAreReproducible(t *testing.T) {
	testrun.Integration(t)
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	start := time.Date(2026, 3, 29, 21, 0, 0, 0, berlin)
	want := map[string]uint32{
		"busy":        0xdb7c8467,
		"deep":        0x764ac0cc,
		"documents":   0x1312ebbc,
		"night-batch": 0xe28c41b9,
		"office":      0xdbe89b4a,
		"quiet":       0xfd534a24,
	}
	for _, name := range Profiles() {
		f := newFake(t, start)
		f.run(New(mustProfile(t, name), 7, start), start.Add(13*time.Hour))
		if got := f.calls.Sum32(); got != want[name] {
			t.Errorf("%q: %#x, want %#x", name, got, want[name])
		}
	}
}

func TestSplitRunsMatchSingleRun(t *testing.T) {
	start, end := monday.Add(250*time.Millisecond), monday.Add(day)
	var hashes []uint32
	for seed := range uint64(3) {
		single, split := newFake(t, start), newFake(t, start)
		want := single.run(New(eventful(t), seed, start), end)
		var got Report
		s := New(eventful(t), seed, start)
		for at := start; at.Before(end); at = at.Add(433_700 * time.Millisecond) {
			got.Add(split.run(s, at))
			s = reload(t, s)
		}
		if got.Add(split.run(s, end)); got != want || split.calls.Sum32() != single.calls.Sum32() {
			t.Errorf("seed %d: many runs do other work than one: %+v, want %+v", seed, got, want)
		}
		if slices.Contains(hashes, single.calls.Sum32()) {
			t.Errorf("seed %d repeats the work of another seed", seed)
		}
		hashes = append(hashes, single.calls.Sum32())
	}
}

func TestVolumeAndDepth(t *testing.T) {
	p := mustProfile(t, "deep")
	p.Bursts.PerDay, p.Backouts, p.Queues[0].MinDepth = 0, 0.2, 700
	f, s := newFake(t, monday), New(p, 1, monday)
	f.run(s, monday.Add(time.Second))
	for i, want := range []int{5000, 5000, 5000, 5000, 5000, 1500, 1500} {
		r := f.run(s, monday.AddDate(0, 0, i+1))
		if r.Persistent < want*85/100 || r.Persistent > want*115/100 {
			t.Errorf("day %d has %d persistent messages, want about %d", i, r.Persistent, want)
		}
		// The backlog of gets that were backed out is worked off.
		if archive, orders := len(f.queues["ARCHIVE"]), len(f.queues["ORDERS.IN"]); archive < 700 || archive > 750 || orders > 50 {
			t.Errorf("day %d ends with depths %d and %d, want about 700 and 0", i, archive, orders)
		}
	}
	f.check(s)
}

// failEveryThird makes every third call of one kind fail.
func (f *fake) failEveryThird(failing string, err error) {
	n := 0
	f.inject = func(call string) error {
		if call == failing {
			if n++; n%3 == 0 {
				return err
			}
		}
		return nil
	}
}

var calls = []string{"define", "begin", "reconnect", "put", "get", "commit", "backout", "prepare", "force"}

func TestFailedCallsAreCounted(t *testing.T) {
	for _, call := range calls {
		t.Run(call, func(t *testing.T) {
			f, s := newFake(t, monday), New(eventful(t), 1, monday)
			f.failEveryThird(call, errors.New("log full"))
			r := f.run(s, monday.Add(day))
			if r.Failures == 0 || !strings.HasPrefix(r.FirstFailure, call+" on ") || !strings.HasSuffix(r.FirstFailure, "log full") {
				t.Errorf("report lacks the failure: %+v", r)
			}
			f.check(s)
			f.failEveryThird("", nil)
			if r := f.run(s, monday.Add(2*day)); r.Failures > 0 || r.Units < 300 {
				t.Errorf("report after the failures: %+v", r)
			}
			f.check(s)
		})
	}
}

func TestResumeAfterQueueManagerStops(t *testing.T) {
	for _, call := range calls {
		t.Run(call, func(t *testing.T) {
			f, s := newFake(t, monday), New(eventful(t), 1, monday)
			f.failEveryThird(call, engine.ErrStopped)
			if _, err := s.Run(t.Context(), f, monday.Add(day), f.setClock); !errors.Is(err, engine.ErrStopped) {
				t.Fatalf("error %v, want ErrStopped", err)
			}
			f.restart()
			f.failEveryThird("", nil)
			s, f.clock = reload(t, s), monday.Add(day) // no work may take place before this time
			s.Pause(f.clock)
			if r := f.run(s, monday.Add(2*day)); r.Failures > 0 || r.Units < 300 {
				t.Errorf("report after the restart: %+v", r)
			}
			f.check(s)
		})
	}
}

// A canceled run ends between two events, and the next run continues exactly there.
func TestCancel(t *testing.T) {
	whole := newFake(t, monday)
	whole.run(New(eventful(t), 1, monday), monday.Add(day))
	for after := 1; after < 3000; after += 271 {
		ctx, cancel := context.WithCancel(t.Context())
		f, s, n := newFake(t, monday), New(eventful(t), 1, monday), 0
		f.inject = func(string) error {
			if n++; n == after {
				cancel()
			}
			return nil
		}
		if _, err := s.Run(ctx, f, monday.Add(day), f.setClock); !errors.Is(err, context.Canceled) {
			t.Fatalf("error %v, want Canceled", err)
		}
		cancel()
		f.check(s)
		if f.run(reload(t, s), monday.Add(day)); f.calls.Sum32() != whole.calls.Sum32() {
			t.Errorf("a cancellation after %d calls changes the work", after)
		}
	}
}

func TestClockErrorEndsRun(t *testing.T) {
	errClock := errors.New("checkpoint failed")
	_, err := New(eventful(t), 1, monday).Run(t.Context(), newFake(t, monday), monday.Add(day), func(time.Time) error { return errClock })
	if !errors.Is(err, errClock) {
		t.Errorf("error %v, want %v", err, errClock)
	}
}

func TestDamagedStateIsRejected(t *testing.T) {
	for name, damage := range map[string]func(*savedState){
		"hours":   func(s *savedState) { s.Profile.Hours = nil },
		"sizes":   func(s *savedState) { s.Profile.Sizes.Max = 1 },
		"backlog": func(s *savedState) { s.Backlog = nil },
		"step":    func(s *savedState) { s.schedule(step{Queue: 3}) },
	} {
		s := New(eventful(t), 1, monday)
		damage(&s.saved)
		if content, _ := json.Marshal(s); json.Unmarshal(content, s) == nil {
			t.Errorf("damaged %s: no error", name)
		}
	}
}

func TestBusyAlwaysHasOpenUnit(t *testing.T) {
	p := mustProfile(t, "busy")
	p.Long.PerDay = 0
	f := newFake(t, monday)
	s := New(p, 1, monday)
	for minute := 1; minute <= 30; minute++ {
		f.run(s, monday.Add(time.Duration(minute)*time.Minute))
		if len(f.open) != 1 {
			t.Fatalf("%d units of work are open after %d minutes", len(f.open), minute)
		}
	}
}
