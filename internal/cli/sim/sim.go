// Package sim implements mqhk sim, and runs the agent on a simulated clock.
package sim

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

// simulated holds what the commands of the simulator share.
type simulated struct {
	*cliutil.App
	dir string // --estate
}

// NewCommand returns the command mqhk sim.
func NewCommand(a *cliutil.App) *cobra.Command {
	s := &simulated{App: a}
	cmd := cliutil.Group("sim", "The simulated estate by hand")
	cmd.Long = `Sim works on a simulated estate: queue managers with real journals and logs on
disk that really lose and really recover messages, in one folder with a clock of
its own. Time passes there only as these commands say. See docs/simulator.md.`
	cmd.PersistentFlags().StringVar(&s.dir, "estate", "estate", "`DIR` of the estate")
	cmd.AddCommand(s.initCommand(), s.statusCommand(), s.advanceCommand(), s.workloadCommand(), s.faultCommand(), s.clCommand(),
		s.mqscCommand(), s.controlCommand(), s.commandsCommand())
	return cmd
}

// work opens the estate, does something with it and closes it, whatever came
// of it.
func (s *simulated) work(ctx context.Context, do func(*sim.Estate) error) error {
	waiting := func() bool { return false }
	if sim.InUse(s.dir) {
		waiting = time.AfterFunc(time.Second, func() { s.Log.Info("another command has the estate, waiting", "estate", s.dir) }).Stop
	}
	estate, err := sim.Open(ctx, s.dir)
	waiting()
	if err != nil {
		return simError(err)
	}
	for _, problem := range estate.Problems() {
		s.Log.Warn("estate", "estate", s.dir, "err", problem)
	}
	return simError(errors.Join(do(estate), estate.Close(ctx)))
}

// Update opens the estate in dir, calls update and closes the estate.
func Update(ctx context.Context, a *cliutil.App, dir string, update func(*sim.Estate) error) error {
	return (&simulated{App: a, dir: dir}).work(ctx, update)
}

// look does something with the estate that changes nothing.
func (s *simulated) look(ctx context.Context, do func(*sim.Estate) error) error {
	estate, err := sim.Look(ctx, s.dir)
	if err != nil {
		return simError(err)
	}
	return simError(errors.Join(do(estate), estate.Close(ctx)))
}

// simError classes an error of the estate.
func simError(err error) error {
	switch {
	case err == nil || cliutil.ExitCode(err) != 0:
		return err
	case errors.Is(err, sim.ErrUsage), errors.Is(err, sim.ErrNoManager), errors.Is(err, sim.ErrNoEstate):
		return cliutil.Usage(err)
	default:
		return cliutil.Failed(err)
	}
}

// openOrMake opens the estate, or makes it where there is none.
func (s *simulated) openOrMake(ctx context.Context, m made) (*sim.Estate, error) {
	estate, err := sim.Open(ctx, s.dir)
	if err == nil && m.ofEstate {
		return nil, errors.Join(cliutil.Usagef("the estate in %s is there already: --zone, --start and --no-sync are of a new one", s.dir), estate.Close(ctx))
	}
	if !errors.Is(err, sim.ErrNoEstate) {
		return estate, err
	}
	zone, err := time.LoadLocation(m.zone)
	if err != nil {
		return nil, cliutil.Usagef("--zone: %v", err)
	}
	start, err := ParseLocalTime(m.start, zone)
	if err != nil {
		return nil, cliutil.Usagef("--start: %v", err)
	}
	estate, err = sim.Create(ctx, s.dir, sim.Settings{Zone: m.zone, Start: start, NoSync: m.noSync})
	if errors.Is(err, fs.ErrExist) {
		return nil, cliutil.Usage(err)
	}
	return estate, err
}

func absolute(name string) string {
	if path, err := filepath.Abs(name); err == nil {
		return path
	}
	return name
}

// passed notes how far time is.
func (s *simulated) passed(now time.Time) {
	s.Log.Debug("time passes", "estate", s.dir, "now", now.Format(time.DateTime))
}
