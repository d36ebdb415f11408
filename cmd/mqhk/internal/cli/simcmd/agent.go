package simcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
)

// AgentSimulation runs the agent on the clock of an estate (a directory of simulated
// systems). The clock jumps from one scheduled run to the next, so days of schedule pass
// in seconds.
type AgentSimulation struct {
	App    *cliutil.App  // provides the configuration and the state directory
	Estate string        // directory of the estate
	Until  time.Time     // simulated time at which the simulation ends
	Jobs   []ExternalJob // sorted by time
	// OnRun is called after each run. An error ends the simulation. The estate is locked
	// during the call; use [AgentSimulation.Update] to reach it.
	OnRun func(daemon.ScheduledRun, record.Record) error
	// OnStart, if not nil, is called before the first run. A test uses it to wrap the daemon's Run.
	OnStart func(*daemon.Daemon)
	// SkipWatches leaves out the watches between the runs, and so the triggers, rechecks and make-up runs.
	SkipWatches bool
	// SkipRechecks leaves out only the rechecks and make-up runs.
	SkipRechecks bool

	now time.Time // the agent's simulated time; syncClocks advances the estate to it before a run or job

	// The estate stays open between runs, because loading and saving it costs more than a run.
	estates *simconn.Estates
	estate  *sim.Estate // nil while closed
	release func() error
}

// ExternalJob is work that happens outside mqhk at a given time, such as a backup job.
// The estate is closed before Run is called, so the job can open it.
type ExternalJob struct {
	At  time.Time
	Run func(context.Context) error
	// KeepOpen leaves the estate open instead, for a job that does not open it.
	KeepOpen bool
}

// errSimulationEnded stops the agent at the end of the simulated period.
var errSimulationEnded = errors.New("the simulated period has ended")

// Run runs the configured policies until s.Until, and
// leaves the estate at that time. It returns the first error of a run or job.
func (s *AgentSimulation) Run(ctx context.Context) (err error) {
	svc := s.App.Service()
	s.estates = simconn.NewEstates()
	svc.Estates = s.estates
	batch := new(run.Batch) // starts each plugin once, not once for each run
	defer func() { err = errors.Join(err, batch.Close(), s.closeEstate()) }()
	if err := s.syncClocks(ctx); err != nil {
		return err
	}
	serveCtx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	err = daemon.WithSimulatedClock(ctx, svc, s.Estate, func(d *daemon.Daemon) error {
		if s.OnStart != nil {
			s.OnStart(d)
		}
		realRun := d.Run
		d.Run = func(ctx context.Context, scheduled daemon.ScheduledRun) (record.Record, error) {
			scheduled.Batch = batch
			record, err := s.runOnce(ctx, scheduled, realRun)
			if err != nil && scheduled.Kind != daemon.Recheck {
				stop(fmt.Errorf("task %s at %s: %w", scheduled.Task.Name, scheduled.Key, err))
			}
			return record, err
		}
		if s.SkipWatches || s.SkipRechecks {
			d.FollowUp = nil
		}
		realWatch := d.Watch
		d.Watch = func(ctx context.Context, target mq.Target, interval time.Duration) (record.Watch, error) {
			if s.SkipWatches {
				return record.Watch{}, nil
			}
			if err := s.syncClocks(ctx); err != nil {
				stop(err)
				return record.Watch{}, err
			}
			return realWatch(ctx, target, interval)
		}
		d.Clock = schedule.Clock{
			Simulated: true,
			Now:       func() time.Time { return s.now },
			After: func(d time.Duration) <-chan time.Time {
				if serveCtx.Err() != nil {
					return nil // the agent is stopping; a nil channel disables its stop timeout, so the current run can finish
				}
				if err := s.sleep(serveCtx, d); err != nil {
					stop(err)
				}
				elapsed := make(chan time.Time, 1)
				elapsed <- s.now
				return elapsed
			},
		}
		return d.Serve(serveCtx)
	})
	if err != nil {
		return err
	}
	if err := context.Cause(serveCtx); !errors.Is(err, errSimulationEnded) {
		return err
	}
	return s.syncClocks(ctx)
}

// runOnce performs one scheduled run at the current time.
func (s *AgentSimulation) runOnce(ctx context.Context, scheduled daemon.ScheduledRun, runner daemon.Runner) (record.Record, error) {
	if err := s.syncClocks(ctx); err != nil {
		return record.Record{}, err
	}
	record, err := runner(ctx, scheduled)
	if err != nil {
		return record, err
	}
	return record, s.OnRun(scheduled, record)
}

// sleep advances the agent's clock by d and runs the external jobs that become due. It
// returns errSimulationEnded when the clock reaches s.Until.
func (s *AgentSimulation) sleep(ctx context.Context, d time.Duration) error {
	wake := s.now.Add(d)
	for len(s.Jobs) > 0 && !s.Jobs[0].At.After(wake) {
		job := s.Jobs[0]
		s.Jobs = s.Jobs[1:]
		s.now = job.At
		err := s.syncClocks(ctx)
		if !job.KeepOpen {
			err = errors.Join(err, s.closeEstate())
		}
		if err != nil {
			return err
		}
		if err := job.Run(ctx); err != nil {
			return err
		}
	}
	if wake.After(s.Until) {
		s.now = s.Until
		return errSimulationEnded
	}
	if wake.After(s.now) {
		s.now = wake
	}
	return nil
}

// syncClocks sets the agent's clock and the estate's clock to the later of the two. After
// a run the estate's clock is ahead, because commands and backups take simulated time.
func (s *AgentSimulation) syncClocks(ctx context.Context) error {
	return s.Update(ctx, func(e *sim.Estate) error {
		_, err := e.Advance(ctx, max(s.now.Sub(e.Now()), 0), nil)
		s.now = e.Now()
		return err
	})
}

// Update calls update with the open estate. Call it only from OnRun.
func (s *AgentSimulation) Update(ctx context.Context, update func(*sim.Estate) error) error {
	if s.estate == nil {
		estate, release, err := s.estates.Open(ctx, s.Estate)
		if err != nil {
			return withExitCode(err)
		}
		s.estate = estate
		s.release = release
		logProblems(s.App, s.Estate, s.estate)
	}
	return withExitCode(update(s.estate))
}

func (s *AgentSimulation) closeEstate() error {
	if s.estate == nil {
		return nil
	}
	s.estate = nil
	return s.release()
}
