// Package demo implements "mqhk demo", which runs mqhk on simulated IBM i, Linux and z/OS
// systems. It has two forms: a short overview (overview.go) and, with --verbose, a
// step-by-step walkthrough (walkthrough.go).
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

// Limits of --nights. The walkthrough records media images every second night, so it
// takes two nights until a restart and a media recovery need different parts of the log.
const (
	minNights = 2
	maxNights = 30
)

// extraShutdownGrace extends the time allowed for stopping after a signal, because a
// simulated queue manager with many messages is slow to write its state to disk.
const extraShutdownGrace = 15 * time.Second

// demoSize holds the settings that determine how much work the walkthrough does.
// [UseSmallWorkload] reduces them for tests.
var demoSize = struct {
	profile   string // name of the workload profile
	queue     string // the queue of that profile that the demo damages
	threshold string // size at which IBM i starts a new journal receiver
	pages     string // size of a Linux log extent, in pages
}{profile: "deep", queue: "ARCHIVE", threshold: "1MiB", pages: "256"}

// options holds the flags of mqhk demo, and the version of mqhk.
type options struct {
	dir     string
	seed    uint64
	nights  int
	noSync  bool
	verbose bool
	version string // of mqhk
}

// ExecuteFunc runs an mqhk command line in this process and returns its exit code.
type ExecuteFunc func(ctx context.Context, args []string, stdout, stderr io.Writer) int

// app is the state shared by all commands, plus the function that runs the demo's command
// lines.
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
	var opts options
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Show all plugins and a recovery on simulated IBM i, Linux and z/OS systems",
		Long: `The demo creates three simulated systems: a queue manager on IBM i, one on Linux and
a queue-sharing group on z/OS. The agent runs all four plugins on schedule for
a few nights of simulated time. Then each system fails and is recovered, and
every persistent message is compared.

With --verbose it is a step-by-step walkthrough instead. It compares the three
bundled policies and shows each command as you could type it.

All files stay in one directory. The next demo replaces them; a directory that
was not created by a demo is refused.`,
		Example: `  mqhk demo
  mqhk demo --verbose
  mqhk demo --dir elsewhere --seed 7 --nights 10`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.runDemo(cmd.Context(), opts) },
	}
	cmd.Flags().StringVar(&opts.dir, "dir", "mqhk-demo", "`DIR` to create, or to replace if an earlier demo created it")
	cmd.Flags().Uint64Var(&opts.seed, "seed", 1, "random seed `NUMBER`")
	cmd.Flags().IntVar(&opts.nights, "nights", 3, fmt.Sprintf("`NUMBER` of simulated nights, %d to %d", minNights, maxNights))
	cmd.Flags().BoolVar(&opts.noSync, "no-sync", false, "with --verbose, do not sync the simulated logs (faster on a slow disk)")
	cmd.Flags().BoolVar(&opts.verbose, "verbose", false, "show a step-by-step walkthrough with every command")
	return cmd
}

func (a *app) runDemo(ctx context.Context, opts options) error {
	if err := a.validate(opts); err != nil {
		return err
	}
	a.ExtendGrace(extraShutdownGrace)
	opts.version = cliutil.Version(a.Release)
	workDir, earlierDemo, err := acquireDirectory(opts)
	if err != nil {
		return err
	}
	defer workDir.release()
	s := &session{app: a, workDir: workDir, estate: workDir.path(estateDir), options: opts, started: time.Now()}
	if earlierDemo != "" {
		if err := s.Print(fmt.Sprintf("Replacing %s: %s.\n", opts.dir, earlierDemo)); err != nil {
			return err
		}
	}
	run, printSummary := s.runOverview, s.printOverviewSummary
	if opts.verbose {
		run, printSummary = s.runWalkthrough, s.printWalkthroughSummary
	}
	err = workDir.clear()
	if err == nil {
		err = run(ctx)
	}
	if err := s.finish(ctx, err); err != nil {
		return err
	}
	return printSummary()
}

func (a *app) validate(opts options) error {
	format, err := a.ReportFormat()
	switch {
	case err != nil:
		return err
	case format != report.Text:
		return cliutil.Usagef("--format %s: the demo prints only text; use mqhk history on its state directory for other formats", a.Format)
	case a.ConfigPath != "" || a.StateDir != "":
		return cliutil.Usagef("--config and --state cannot be used: the demo has its own configuration and state")
	case opts.dir == "":
		return cliutil.Usagef("--dir is empty")
	case opts.nights < minNights || opts.nights > maxNights:
		return cliutil.Usagef("--nights %d is out of range: use %d to %d", opts.nights, minNights, maxNights)
	}
	return nil
}

// finish records the outcome of the demo in its marker file (see directory.go). If err is
// not nil, it returns err with exit status 1.
func (s *session) finish(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		s.Log.Info("demo interrupted; its files were kept", "dir", s.dir)
		return errors.Join(ctx.Err(), s.workDir.setState(stateStopped))
	case err != nil:
		if markErr := s.workDir.setState(stateFailed); markErr != nil {
			s.Log.Warn("cannot record that the demo failed", "err", markErr)
		}
		return cliutil.Failed(err)
	}
	if err := s.workDir.setState(stateFinished); err != nil {
		return cliutil.Failed(err)
	}
	return nil
}
