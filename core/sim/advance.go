package sim

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/workload"
)

const (
	// stepLength is the length of a step: the simulated time between two saves of the
	// estate's state. Advance moves time forward step by step.
	stepLength = time.Hour
	// tickLength is the time between two ticks. At each tick, a system runs its
	// background work, such as checkpoints.
	tickLength = time.Minute
	// commandDuration is the simulated time that an operator command takes.
	commandDuration = 2 * time.Second
)

// WorkloadResult summarizes the work of one queue manager's applications.
type WorkloadResult struct {
	QueueManager string
	Report       workload.Report
	// Stopped is the most recent reason why the workload was paused, or empty if it never
	// was.
	Stopped string
}

// Advance moves simulated time forward, running workloads, checkpoints and other
// background work as they become due. If progress is not nil, it is called with the
// estate's time after each step.
func (e *Estate) Advance(ctx context.Context, by time.Duration, progress func(time.Time)) ([]WorkloadResult, error) {
	if by < 0 {
		return nil, fmt.Errorf("cannot move time back by %s; use the clock-back fault to set a system's clock back", -by)
	}
	if err := checkTime(e.state.Now.Add(by)); err != nil {
		return nil, err
	}
	results := &workloadResults{}
	for end := e.state.Now.Add(by); e.state.Now.Before(end); {
		next := e.state.Now.Add(stepLength)
		if next.After(end) {
			next = end
		}
		if err := e.step(ctx, next, results); err != nil {
			return results.all, err
		}
		if progress != nil {
			progress(e.Now())
		}
	}
	return results.all, nil
}

// step advances all systems to the given time. Before they run, it saves that time as
// state.Until. After a crash the clock restarts at state.Until, so it is never earlier
// than a timestamp that a system has already written.
func (e *Estate) step(ctx context.Context, to time.Time, results *workloadResults) error {
	e.state.Until = to
	if err := e.saveState(); err != nil {
		return err
	}
	for _, s := range e.systems {
		if err := e.advanceSystem(ctx, s, to, results); err != nil {
			return fmt.Errorf("system %s at %s: %w", s.name, s.clock.Now().Format(time.DateTime), err)
		}
	}
	e.state.Now = to
	if err := errors.Join(e.continueTraces(), e.saveWorkloads()); err != nil {
		return err
	}
	return e.saveState()
}

// advanceSystem runs one system and its workloads until the given time.
func (e *Estate) advanceSystem(ctx context.Context, s *system, to time.Time, results *workloadResults) error {
	var withWorkload []string
	for _, m := range s.managers() {
		if e.workloads[m.Name()] != nil {
			withWorkload = append(withWorkload, m.Name())
		}
	}
	e.pauseUnreadable(s, to, results)
	ticker := &ticker{system: s, last: s.clock.estateTime()}
	// A single workload runs to the end of the step in one go, and drives the ticker itself.
	interval := to.Sub(s.clock.estateTime())
	if len(withWorkload) != 1 {
		interval = tickLength // alternate between the workloads, so that none gets ahead of the others
	}
	for now := s.clock.estateTime(); now.Before(to); {
		now = now.Add(interval)
		if now.After(to) {
			now = to
		}
		for _, name := range withWorkload {
			if err := e.runWorkload(ctx, s, name, now, ticker, results.get(name)); err != nil {
				return err
			}
		}
		if err := ticker.advanceTo(ctx, now); err != nil {
			return err
		}
	}
	return nil
}

// runWorkload runs a queue manager's workload, or pauses it if the queue manager is not
// running.
func (e *Estate) runWorkload(ctx context.Context, s *system, name string, until time.Time, ticker *ticker, result *WorkloadResult) error {
	_, m, err := e.find(name)
	if err != nil {
		return err
	}
	if state, running := m.state(); !running {
		e.workloads[name].Pause(until)
		result.Stopped = fmt.Sprintf("%s is %s", name, state)
		return nil
	}
	report, err := e.workloads[name].Run(ctx, m.connect(s.clock.Now), until, func(at time.Time) error { return ticker.advanceTo(ctx, at) })
	result.Report.Add(report)
	if errors.Is(err, engine.ErrStopped) {
		e.workloads[name].Pause(until)
		result.Stopped = err.Error()
		return nil
	}
	return err
}

// finishCommand advances time by the duration of one command, without running workloads.
func (e *Estate) finishCommand(ctx context.Context) error {
	e.state.Until = e.state.Now.Add(commandDuration)
	if err := e.saveState(); err != nil {
		return err
	}
	if err := e.tick(ctx, e.state.Until); err != nil {
		return err
	}
	return e.saveState()
}

// tick moves the clocks of all systems to the given time in one jump, and runs the
// background work that is due. It does not run workloads.
func (e *Estate) tick(ctx context.Context, to time.Time) error {
	for _, s := range e.systems {
		t := &ticker{system: s, last: s.clock.estateTime()}
		if err := t.tickAt(ctx, to); err != nil {
			return err
		}
	}
	e.state.Now = to
	return e.continueTraces()
}

// ticker advances a system's clock and runs its background work.
type ticker struct {
	system *system
	last   time.Time // time of the last tick
}

// advanceTo moves the clock to the given time, with a tick every minute.
func (t *ticker) advanceTo(ctx context.Context, to time.Time) error {
	for next := t.last.Add(tickLength); !next.After(to); next = t.last.Add(tickLength) {
		if err := t.tickAt(ctx, next); err != nil {
			return err
		}
	}
	t.system.clock.set(to)
	return nil
}

func (t *ticker) tickAt(ctx context.Context, now time.Time) error {
	t.system.clock.set(now)
	t.last = now
	return t.system.tick(ctx)
}

// workloadResults collects one result per queue manager, in order of first use.
type workloadResults struct{ all []WorkloadResult }

// get returns the result of a queue manager, adding an empty one if necessary.
func (w *workloadResults) get(name string) *WorkloadResult {
	for i := range w.all {
		if w.all[i].QueueManager == name {
			return &w.all[i]
		}
	}
	w.all = append(w.all, WorkloadResult{QueueManager: name})
	return &w.all[len(w.all)-1]
}
