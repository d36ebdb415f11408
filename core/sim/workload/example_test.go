package workload_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// platform is a minimal [engine.Platform], the environment that the simulated queue
// manager engine needs: a clock and numbered log segments of one size.
type platform struct {
	disk     *crashtest.Disk
	now      time.Time
	segments []wal.Segment
}

func (p *platform) Now() time.Time { return p.now }

func (p *platform) Segments() []wal.Segment { return p.segments }

func (p *platform) Open(name string) (wal.Source, error) { return p.disk.Open(name) }

func (p *platform) NextSegment(context.Context) (wal.Layout, error) {
	// Add a segment, unless the last one was requested but never started.
	if n := len(p.segments); n == 0 || p.segments[n-1].Start != 0 {
		p.segments = append(p.segments, wal.Segment{Name: fmt.Sprintf("log/S%07d.LOG", n)})
	}
	return wal.Layout{Name: p.segments[len(p.segments)-1].Name, Size: 256 << 10}, nil
}

func (p *platform) SegmentStarted(s wal.Segment, _ uint64) error {
	p.segments[len(p.segments)-1] = s
	return nil
}

func (p *platform) CheckpointCompleted(engine.RecoveryPoints) {}

func (p *platform) ImageRecorded(engine.Ref, engine.RecoveryPoints) {}

func (p *platform) setClock(now time.Time) error {
	p.now = now
	return nil
}

// manager adapts an engine to workload.QueueManager.
type manager struct {
	engine   *engine.Engine
	platform *platform
}

func (m manager) Now() time.Time { return m.platform.now }

func (m manager) Define(ctx context.Context, queue string) error {
	err := m.engine.Define(ctx, engine.Ref{Kind: engine.Queue, Name: queue}, nil)
	if errors.Is(err, engine.ErrExists) {
		return nil
	}
	return err
}

func (m manager) Depth(queue string) (int, error) {
	o, err := m.engine.Object(engine.Ref{Kind: engine.Queue, Name: queue})
	return o.Depth, err
}

func (m manager) Put(ctx context.Context, queue string, msg engine.Message) error {
	_, err := m.engine.Put(ctx, queue, msg)
	return err
}

func (m manager) Get(ctx context.Context, queue string) (engine.Message, error) {
	return m.engine.Get(ctx, queue)
}

func (m manager) Begin(string) (workload.Unit, error) {
	u, err := m.engine.Begin()
	return unit{u}, err
}

func (m manager) Unit(number uint64) (workload.Unit, error) {
	u, err := m.engine.Unit(number)
	return unit{u}, err
}

func (m manager) Force(ctx context.Context) error { return m.engine.Force(ctx, 0) }

// unit adapts an engine's unit of work to workload.Unit.
type unit struct{ *engine.Unit }

func (u unit) Number() uint64 { return u.ID() }

func (u unit) Put(ctx context.Context, queue string, msg engine.Message) error {
	_, err := u.Unit.Put(ctx, queue, msg)
	return err
}

func (u unit) CommitAsync(ctx context.Context) error {
	_, err := u.Unit.CommitAsync(ctx)
	return err
}

// This example runs two days of work on an engine that crashes partway. Committed work
// survives, and open units of work are reported as lost.
func Example() {
	ctx := context.Background()
	check := func(err error) {
		if err != nil {
			panic(err)
		}
	}
	monday := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	p := &platform{disk: crashtest.New(), now: monday}
	opts := engine.Options{Disk: p.disk, Dir: "qmgr"}
	// wal.ID is an arbitrary identifier of the log.
	e, err := engine.Create(ctx, p, opts, wal.ID{1, 2, 3})
	check(err)

	profile, err := workload.BundledProfile("quiet")
	check(err)
	profile.Long = workload.LongUnits{PerDay: 40, MeanDuration: workload.Duration(5 * time.Hour)}
	// 42 is the random seed.
	state := workload.New(profile, 42, monday)
	first, err := state.Run(ctx, manager{e, p}, monday.Add(15*time.Hour), p.setClock)
	check(err)
	openUnits := len(e.Units())
	saved, err := json.Marshal(state) // the simulator saves the state between commands
	check(err)

	p.disk.Crash()
	_ = e.Crash() // the disk has already crashed
	e, _, err = engine.Start(ctx, p, opts)
	check(err)

	check(json.Unmarshal(saved, state))
	second, err := state.Run(ctx, manager{e, p}, monday.AddDate(0, 0, 2), p.setClock)
	check(err)
	fmt.Println("persistent messages:", first.Persistent > 100, second.Persistent > 100)
	fmt.Println("failures:", len(first.Failures)+len(second.Failures))
	// LongLost counts the long units of work that a crash rolled back.
	fmt.Println("open units of work were lost:", openUnits > 0 && second.LongLost == openUnits)
	fmt.Println("segments:", len(p.segments) > 2)
	check(e.End(ctx))

	// Output:
	// persistent messages: true true
	// failures: 0
	// open units of work were lost: true
	// segments: true
}
