// Package demo implements mqhk demo.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

// How many nights a demo may have. Images are recorded every second night, so
// it takes two for the recovery points to differ; many make it long.
const (
	leastNights = 2
	mostNights  = 30
)

// demoGrace is what a demo may take to end after a signal, beside the usual:
// a queue manager with deep queues is put away whole.
const demoGrace = 15 * time.Second

// demoSize holds the walkthrough's workload profile, the queue of that profile to
// damage, the receiver threshold and the extent size. Tests reduce it.
var demoSize = struct{ profile, queue, threshold, pages string }{"deep", "ARCHIVE", "1MiB", "256"}

// demonstration is what the flags of demo ask for.
type demonstration struct {
	dir     string
	seed    uint64
	nights  int
	noSync  bool
	verbose bool
	version string // of mqhk
}

// ExecuteFunc runs an mqhk command line in this process and returns its exit code.
type ExecuteFunc func(ctx context.Context, args []string, stdout, stderr io.Writer) int

type app struct {
	*cliutil.App
	execute ExecuteFunc
}

// UseSmallWorkload makes later demos small and fast. It is for tests.
func UseSmallWorkload() {
	demoSize.profile, demoSize.queue, demoSize.threshold, demoSize.pages = "quiet", "REPORTS", "64KiB", "64"
}

// NewCommand returns the command mqhk demo.
func NewCommand(shared *cliutil.App, execute ExecuteFunc) *cobra.Command {
	a := &app{shared, execute}
	var d demonstration
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Show all plugins and a recovery on simulated IBM i, Linux and z/OS systems",
		Long: `Demo creates three simulated systems: a queue manager on IBM i, one on Linux and
a queue-sharing group on z/OS. The agent runs all four plugins on schedule for
a few nights of simulated time. Then each system fails and is recovered, and
every persistent message is compared.

With --verbose it is a step-by-step walkthrough instead. It compares the three
bundled policies and shows each command as you could type it.

All files stay in one directory. The next demo replaces them; a directory that
no demo created is refused.`,
		Example: `  mqhk demo
  mqhk demo --verbose
  mqhk demo --dir elsewhere --seed 7 --nights 10`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.demo(cmd.Context(), d) },
	}
	cmd.Flags().StringVar(&d.dir, "dir", "mqhk-demo", "`DIR` that the demo makes, or replaces when a demo made it")
	cmd.Flags().Uint64Var(&d.seed, "seed", 1, "`NUMBER` from which everything that is left to chance follows")
	cmd.Flags().IntVar(&d.nights, "nights", 3, fmt.Sprintf("`NUMBER` of simulated nights, %d to %d", leastNights, mostNights))
	cmd.Flags().BoolVar(&d.noSync, "no-sync", false, "with --verbose, do not sync the simulated logs (faster on a slow disk)")
	cmd.Flags().BoolVar(&d.verbose, "verbose", false, "show a step-by-step walkthrough with every command")
	return cmd
}

func (a *app) demo(ctx context.Context, d demonstration) error {
	if err := a.demoUsage(d); err != nil {
		return err
	}
	a.ExtendGrace(demoGrace)
	d.version = cliutil.Version(a.Release)
	folder, replaced, err := takeFolder(d)
	if err != nil {
		return err
	}
	defer folder.release()
	s := &stage{app: a, folder: folder, demonstration: d, began: time.Now()}
	if replaced != "" {
		if err := s.Print(fmt.Sprintf("%s is replaced: %s.\n", d.dir, replaced)); err != nil {
			return err
		}
	}
	play, farewell := s.overview, s.overviewFarewell
	if d.verbose {
		play, farewell = s.walkthrough, s.farewell
	}
	err = folder.clear()
	if err == nil {
		err = play(ctx)
	}
	if err := s.end(ctx, err); err != nil {
		return err
	}
	return farewell()
}

// demoUsage refuses what a demo can't do.
func (a *app) demoUsage(d demonstration) error {
	format, err := a.ReportFormat()
	switch {
	case err != nil:
		return err
	case format != report.Text:
		return cliutil.Usagef("--format %s: the demo prints only text; use mqhk history on its state directory for other formats", a.Format)
	case a.ConfigPath != "" || a.StateDir != "":
		return cliutil.Usagef("the demo has a configuration and a state of its own: --config and --state are of no use")
	case d.dir == "":
		return cliutil.Usagef("--dir is empty")
	case d.nights < leastNights || d.nights > mostNights:
		return cliutil.Usagef("--nights %d is not from %d to %d", d.nights, leastNights, mostNights)
	}
	return nil
}

// end notes how the demo ended, and gives its error the
// exit status: 1 where something was not as promised.
func (s *stage) end(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		s.Log.Info("the demo was stopped; what is there can be looked at", "dir", s.dir)
		return errors.Join(ctx.Err(), s.folder.mark(demoStopped))
	case err != nil:
		if marked := s.folder.mark(demoFailed); marked != nil {
			s.Log.Warn("the demo", "err", marked)
		}
		return cliutil.Failed(err)
	}
	if err := s.folder.mark(demoFinished); err != nil {
		return cliutil.Failed(err)
	}
	return nil
}
