// Package rehearse implements "mqhk rehearse", which compares policies by running each on a
// temporary simulated system with the same workload and failures. See docs/guides/rehearse.md.
package rehearse

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/policies"
)

// Limits of --nights. The first run is a dry run and the second deletes, so the two kinds of
// failure need four nights.
const (
	minNights = 4
	maxNights = 730
)

// cleanupGrace is the time allowed after a signal for stopping and removing the files.
const cleanupGrace = time.Minute

type options struct {
	nights     int
	seed       uint64
	platform   string
	policies   []string
	windows    []string
	like       string
	transcript string
}

// NewCommand returns the command mqhk rehearse.
func NewCommand(a *cliutil.App) *cobra.Command {
	var opts options
	cmd := &cobra.Command{
		Use:   "rehearse",
		Short: "Compare policies on simulated systems, with failures and recoveries",
		Long: `Run each policy in mode apply on a temporary simulated system of its own, with the
same workload and the same failures. Recover from each failure, and compare disk
use, archive volume, the work of the recoveries and the messages lost. Then
recommend one.

With --recovery-window, each policy runs once for each length, which shows how
much disk a recovery window costs. mqhk never recommends a shorter recovery window
merely because it uses less disk. A policy without a recovery window runs as with
"0s", although on a real system it would delete no log.

Your targets, stores, ledger and notification channels are not used, except that
--like reads from a target. --format html adds charts. The exit status is 3 if a
run or a recovery failed or a message was lost. See docs/guides/rehearse.md.`,
		Example: `  mqhk rehearse --nights 90
  mqhk rehearse --platform ibmi --policy conservative --policy nightly
  mqhk rehearse --policy nightly --recovery-window 0d,7d,14d
  mqhk rehearse --like QM1 --config /etc/mqhk --format html > rehearsal.html`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return run(cmd.Context(), a, opts) },
	}
	flags := cmd.Flags()
	flags.IntVar(&opts.nights, "nights", 30, fmt.Sprintf("`NUMBER` of simulated nights, %d to %d", minNights, maxNights))
	flags.Uint64Var(&opts.seed, "seed", 1, "random seed `NUMBER` of the workload and the failures")
	flags.StringVar(&opts.platform, "platform", string(mq.Multiplatforms), "`PLATFORM` to simulate: ibmi, multiplatforms or zos")
	flags.StringArrayVar(&opts.policies, "policy", nil, "policy `NAME|FILE`; repeatable (default the bundled policies and your own)")
	flags.StringSliceVar(&opts.windows, "recovery-window", nil, "recovery `WINDOWS` to compare, such as 7d,14d; 0d keeps no backup (default that of each policy)")
	flags.StringVar(&opts.like, "like", "", "take the platform, segment size, log rate and image settings from `TARGET`, scaled down")
	flags.StringVar(&opts.transcript, "transcript", "", "like --like, for the target in the transcript `FILE`")
	cmd.MarkFlagsMutuallyExclusive("platform", "like")
	cmd.MarkFlagsMutuallyExclusive("platform", "transcript")
	return cmd
}

func run(ctx context.Context, a *cliutil.App, opts options) error {
	format, err := a.ReportFormat()
	switch {
	case err != nil:
		return err
	case format != report.Text && format != report.JSON && format != report.HTML:
		return cliutil.Usagef("--format %s is not supported for a rehearsal; use text, json or html", format)
	case opts.nights < minNights || opts.nights > maxNights:
		return cliutil.Usagef("--nights %d is out of range: use %d to %d", opts.nights, minNights, maxNights)
	}
	result, err := rehearse(ctx, a, opts)
	if err != nil {
		return err
	}
	if format == report.HTML {
		err = result.writeHTML(a)
	} else {
		err = a.PrintText(result, result.writeText)
	}
	if err == nil && slices.ContainsFunc(result.Policies, func(p policyResult) bool { return !p.succeeded() }) {
		return cliutil.Exit(cliutil.ExitCritical, nil)
	}
	return err
}

// rehearse runs one trial for each policy and window, in parallel.
func rehearse(ctx context.Context, a *cliutil.App, opts options) (_ *result, err error) {
	windows, err := parseWindows(opts.windows)
	if err != nil {
		return nil, err
	}
	scenario, err := newScenario(ctx, a.Service(), opts)
	if err != nil {
		return nil, err
	}
	res := &result{Schema: resultSchema, scenario: scenario, Notes: []string{}}
	overrides, err := res.selectPolicies(a.Service(), opts.policies)
	if err != nil {
		return nil, err
	}
	overrides = withWindows(overrides, windows)
	a.ExtendGrace(cleanupGrace)
	dir, err := os.MkdirTemp("", "mqhk-rehearse-")
	if err != nil {
		return nil, cliutil.Failed(fmt.Errorf("creating a temporary directory: %w; set TMPDIR", err))
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	show, stop := a.StartProgress()
	defer stop()
	res.Policies = make([]policyResult, len(overrides))
	group, ctx := errgroup.WithContext(ctx)
	// A trial often waits for a plugin or the disk, so more trials than cores are useful.
	group.SetLimit(2 * runtime.GOMAXPROCS(0))
	for i, override := range overrides {
		group.Go(func() error {
			t := &trial{scenario: res.scenario, dir: filepath.Join(dir, strconv.Itoa(i)), result: &res.Policies[i]}
			t.app = cliutil.NewApp(a.Build, a.Stdout, a.Stderr)
			t.app.Override = &override
			t.result.candidate = candidate{override.Policy.Name, windowSeconds(override.Policy)}
			t.meter = show.Start(t.result.Label(), int64(opts.nights)*int64(day), progress.Nanoseconds)
			defer t.meter.Finish()
			if err := t.run(ctx); err != nil {
				return cliutil.Failed(fmt.Errorf("rehearsing policy %s: %w", t.result.Label(), err))
			}
			return os.RemoveAll(t.dir)
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	res.Recommendation = res.recommend()
	return res, nil
}

// selectPolicies returns the named policies or, without names, all that have a task for the
// platform. They are adapted to the simulated target.
func (r *result) selectPolicies(user *service.Service, names []string) ([]service.Override, error) {
	config, err := user.LoadConfig()
	if err != nil {
		return nil, err
	}
	plugins, err := user.Registry()
	if err != nil {
		return nil, err
	}
	bundled := slices.DeleteFunc(slices.Clone(config.Policies), func(p policies.Policy) bool { return !p.Bundled })
	selected := slices.Concat(bundled, service.SitePolicies(config))
	if len(names) > 0 {
		selected, err = service.SelectPolicies(config, names)
		if err != nil {
			return nil, err
		}
	}
	var overrides []service.Override
	for _, variants := range policies.Variants(selected) {
		p, subject := r.tasksFor(variants, config)
		tasks := p.Tasks
		switch {
		case len(tasks) == 0 && len(names) > 0:
			return nil, cliutil.Usagef("policy %s has no task for %s; choose another --policy, --platform or --like", p.Name, subject)
		case len(tasks) == 0:
			r.Notes = append(r.Notes, fmt.Sprintf("Policy %s was skipped: it has no task for %s.", p.Name, subject))
			continue
		case p.Target != "":
			r.Notes = append(r.Notes, fmt.Sprintf("Policy %s ran with its settings for %s.", p.Name, subject))
		case len(tasks) < len(tasksOnPlatform(withoutFileTasks(variants[0]), r.Platform)):
			r.Notes = append(r.Notes, fmt.Sprintf("Policy %s ran only its tasks for %s.", p.Name, subject))
		}
		if p.Bundled && r.Like != nil {
			r.useImageSettings(tasks)
		}
		overrides = append(overrides, service.Override{Policy: adaptPolicy(p), Plugins: plugins})
	}
	if len(overrides) == 0 {
		return nil, cliutil.Usagef("no policy has a task for platform %s; choose another --platform", r.Platform)
	}
	return overrides, nil
}
