package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

// maxUpcomingRuns is the upper limit of --count.
const maxUpcomingRuns = 1000

// nextOptions holds the flags of mqhk next.
type nextOptions struct {
	policies []string
	count    int
	from     string
}

func (a *app) nextCommand() *cobra.Command {
	var opts nextOptions
	cmd := &cobra.Command{
		Use:   "next",
		Short: "Show the next scheduled runs of each task",
		Long: `Show when each scheduled task will run next. No task is run. If the configuration
has targets, only the tasks that match a target are listed.

The times are in this machine's time zone; set TZ to see them in another zone.
They include the delay from jitter, and allow for the start and end of daylight
saving time. Runs that fall in a blackout are shown as one run, at the end of the
blackout.`,
		Example: `  mqhk next
  mqhk next --policy nightly --count 7 --from 2026-03-28T00:00:00+01:00`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return a.printUpcomingRuns(opts) },
	}
	addPolicyFlag(cmd, &opts.policies)
	cmd.Flags().IntVar(&opts.count, "count", 3, "`NUMBER` of runs to show for each task")
	cmd.Flags().StringVar(&opts.from, "from", "", "show runs from `TIME` onwards, such as 2026-03-28T00:00:00+01:00; omit the offset for local time (default now)")
	return cmd
}

func (a *app) printUpcomingRuns(opts nextOptions) error {
	if opts.count < 1 || opts.count > maxUpcomingRuns {
		return cliutil.Usagef("--count %d is not between 1 and %d", opts.count, maxUpcomingRuns)
	}
	from, err := parseFrom(opts.from)
	if err != nil {
		return err
	}
	result, err := daemon.ListUpcomingRuns(a.Service(), opts.policies, from, opts.count)
	if err != nil {
		return err
	}
	return a.PrintText(result, func(out *cliutil.Text) { writeUpcomingRuns(out, result) })
}

// parseFrom parses --from. An empty value means now.
func parseFrom(text string) (time.Time, error) {
	if text == "" {
		return time.Now().Truncate(time.Second), nil
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t, nil
	}
	t, err := time.ParseInLocation("2006-01-02T15:04:05", text, time.Local)
	if err != nil {
		return t, cliutil.Usagef("invalid --from %q: use the form 2026-03-28T00:00:00+01:00, or omit the offset for local time", text)
	}
	return t, nil
}

// writeUpcomingRuns writes one paragraph per task, with times in the local time zone.
func writeUpcomingRuns(out *cliutil.Text, result daemon.UpcomingRuns) {
	if len(result.Tasks) == 0 {
		out.Printf("no task matches a configured target\n")
	}
	for i, task := range result.Tasks {
		if i > 0 {
			out.Printf("\n")
		}
		out.Printf("policy %s, task %s", task.Policy, strings.TrimSpace(task.Plugin+" "+task.Task))
		if task.Target != "" {
			out.Printf(", only on %s", task.Target)
		}
		out.Printf(": ")
		if task.Cron == "" {
			out.Printf("no schedule, manual runs only\n")
			continue
		}
		out.Printf("%s %s, mode %s", task.Cron, task.Timezone, task.Mode)
		if task.Jitter != "" {
			out.Printf(", jitter up to %s", task.Jitter)
		}
		out.Printf("\n")
		if task.Warning != "" {
			out.Printf("  ")
			out.Statusf(cliutil.Warning("warning"), ": %s\n", task.Warning)
		}
		for _, window := range task.Blackouts {
			out.Printf("  blackout: %s\n", window)
		}
		if task.Trigger != "" {
			out.Printf("  trigger: %s\n", task.Trigger)
		}
		table := cliutil.Table{Indent: "  "}
		for _, upcoming := range task.Runs {
			table.Row(formatRunTime(upcoming), daylightSavingRemark(upcoming, task.Timezone))
		}
		out.Table(&table)
	}
}

// formatRunTime formats the scheduled time of r in the local time zone. If jitter or a
// blackout delays r, it adds the time at which r starts.
func formatRunTime(r daemon.UpcomingRun) string {
	at := r.At.Local()
	starts := r.Starts.Local()
	text := at.Format("Mon 2006-01-02 15:04:05 MST")
	if !starts.Equal(at) {
		text += "  starts " + starts.Format(time.TimeOnly)
		if starts.Format(time.DateOnly) != at.Format(time.DateOnly) {
			text += " on " + starts.Format(time.DateOnly)
		}
	}
	return text
}

// daylightSavingRemark returns a remark if r was moved because its scheduled time does
// not exist on that day, and "" otherwise.
func daylightSavingRemark(r daemon.UpcomingRun, zone string) string {
	// r.Key starts with the local time that the schedule specifies, in the form
	// 2006-01-02T15:04 (16 characters). r.At differs from it if the run was moved.
	if strings.HasPrefix(r.At.Format("2006-01-02T15:04"), r.Key[:16]) {
		return ""
	}
	return fmt.Sprintf("(instead of %s in %s, which is skipped by daylight saving time)", strings.Replace(r.Key, "T", " ", 1), zone)
}
