package simcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/progress"
)

func (a *app) advanceCommand() *cobra.Command {
	var until string
	var withAgent bool
	cmd := &cobra.Command{
		Use:   "advance [DURATION]",
		Short: "Advance the simulated clock, running workloads, checkpoints and due events",
		Long: `Advance the simulated clock. Workloads, checkpoints and due events run meanwhile.

With --agent, the scheduled tasks of the configuration also run, as they would
under "mqhk agent", and are recorded in the ledger. Every configured target must
be in the estate, and --state is required unless the configuration is from
"mqhk init --simulator". If a run fails, the exit status is 1.`,
		Example: `  mqhk sim advance 24h
  mqhk sim advance 48h --agent
  mqhk sim advance --until 2026-03-29T06:00:00`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if (len(args) == 1) == (until != "") {
				return cliutil.Usagef("specify either DURATION or --until")
			}
			if withAgent {
				return a.advanceWithAgent(cmd.Context(), args, until)
			}
			return a.updateEstate(cmd.Context(), func(e *sim.Estate) error {
				duration, err := parseAdvance(e, args, until)
				if err != nil {
					return err
				}
				return a.advance(cmd.Context(), e, duration)
			})
		},
	}
	cmd.Flags().StringVar(&until, "until", "", "advance to this `TIME`, in the estate's time zone")
	cmd.Flags().BoolVar(&withAgent, "agent", false, "also run the configuration's scheduled tasks, on the simulated clock")
	return cmd
}

// parseAdvance returns the duration given by the argument or by --until.
func parseAdvance(e *sim.Estate, args []string, until string) (time.Duration, error) {
	if until != "" {
		to, err := ParseLocalTime(until, e.Now().Location())
		if err != nil {
			return 0, cliutil.Usagef("--until: %v", err)
		}
		if to.Before(e.Now()) {
			return 0, cliutil.Usagef("--until %s is in the past: the estate's time is %s", until, e.Now().Format("2006-01-02T15:04:05"))
		}
		return to.Sub(e.Now()), nil
	}
	duration, err := time.ParseDuration(args[0])
	if err != nil || duration <= 0 {
		return 0, cliutil.Usagef("invalid DURATION %q: use a positive value such as 90m or 24h", args[0])
	}
	return duration, nil
}

// ParseLocalTime parses a local time in zone. A time that is skipped when daylight saving
// time starts is an error. For a time that occurs twice when it ends, the first
// occurrence is returned.
func ParseLocalTime(text string, zone *time.Location) (time.Time, error) {
	const layout = "2006-01-02T15:04:05"
	t, err := time.ParseInLocation(layout, text, zone)
	if err != nil {
		return t, fmt.Errorf("invalid time %q: use the format 2026-03-29T06:00:00", text)
	}
	if t.Format(layout) != text {
		return t, fmt.Errorf("%s does not exist in time zone %s", text, zone)
	}
	if first := t.Add(-time.Hour); first.Format(layout) == text {
		return first, nil
	}
	return t, nil
}

// advanceResult is the output of sim advance.
type advanceResult struct {
	Time      time.Time            `json:"time"`
	Workloads []sim.WorkloadResult `json:"workloads"`
}

func (a *app) advance(ctx context.Context, e *sim.Estate, duration time.Duration) error {
	update, stop := a.showProgress(e.Now(), duration)
	workloads, err := e.Advance(ctx, duration, update)
	stop()
	if err != nil {
		return err
	}
	return a.PrintText(advanceResult{e.Now(), workloads}, func(out *cliutil.Text) {
		out.Printf("Simulated time: %s\n", e.Now().Format("2006-01-02 15:04:05 MST"))
		for _, w := range workloads {
			r := w.Report
			out.Printf("%s: %d messages put (%d persistent, %.1f MiB), %d retrieved, in %d units of work\n",
				w.QueueManager, r.Puts, r.Persistent, float64(r.Bytes)/(1<<20), r.Gets, r.Units)
			if r.Failures > 0 {
				out.Printf("  calls failed %d times, first with %s\n", r.Failures, r.FirstFailure)
			}
			if w.Stopped != "" {
				out.Printf("%s: workload paused: %s\n", w.QueueManager, w.Stopped)
			}
		}
	})
}

// showProgress shows a progress bar for a period of simulated time, until stop is called.
func (a *app) showProgress(from time.Time, duration time.Duration) (update func(now time.Time), stop func()) {
	show, stopBars := a.StartProgress()
	meter := show.Start("simulating", int64(duration), progress.Nanoseconds)
	update = func(now time.Time) {
		a.Log.Debug("clock advanced", "estate", a.dir, "now", now.Format(time.DateTime))
		meter.Add(int64(now.Sub(from)))
		from = now
	}
	return update, func() { meter.Finish(); stopBars() }
}
