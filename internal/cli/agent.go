package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

func (a *app) agentCommand() *cobra.Command {
	var selection service.Selection
	cmd := &cobra.Command{
		Use:   "agent",
		Short: "Run the scheduler in the foreground",
		Long: `Run each scheduled task at the times set in its policy. A task is a dry run
unless its schedule has mode = "apply". At startup the agent logs each task and
its next run; use "mqhk next" to see later runs.

If a configuration file changes, the agent performs no actions until it is
restarted.

SIGTERM, SIGINT or SIGHUP stops the agent: running tasks finish their current
action and are recorded, and the exit status is 0. After one minute, or on a
second signal, the agent exits immediately. See docs/agent.md.`,
		Example: `  mqhk agent --config /etc/mqhk --state /var/lib/mqhk --log-format json`,
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.runAgent(cmd.Context(), selection) },
	}
	a.addPolicyFlag(cmd, &selection.Policies)
	addTargetFlag(cmd, &selection.Targets)
	return cmd
}

// runAgent runs the scheduler until a signal stops it.
func (a *app) runAgent(ctx context.Context, selection service.Selection) error {
	err := a.Service().WithAgent(ctx, selection, func(daemon *agent.Agent) error {
		a.SetStopsBySignal()
		a.ExtendGrace(agent.DefaultStopTimeout)
		return daemon.Serve(ctx)
	})
	if errors.As(err, new(*agent.StopTimeoutError)) {
		return cliutil.Exit(cliutil.ExitInterrupted, err)
	}
	return err
}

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
		Long: `Show the next runs of each scheduled task, in the schedule's time zone and in
local time, with the start time after jitter. The list takes daylight saving
time into account, when a time of day is skipped or occurs twice. No task is run.`,
		Example: `  mqhk next
  mqhk next --policy nightly --count 7 --from 2026-03-28T00:00:00+01:00`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return a.next(opts) },
	}
	a.addPolicyFlag(cmd, &opts.policies)
	cmd.Flags().IntVar(&opts.count, "count", 3, "`NUMBER` of runs to show for each task")
	cmd.Flags().StringVar(&opts.from, "from", "", "show runs from `TIME` onwards, such as 2026-03-28T00:00:00+01:00; omit the offset for local time (default now)")
	return cmd
}

func (a *app) next(opts nextOptions) error {
	if opts.count < 1 || opts.count > maxUpcomingRuns {
		return cliutil.Usagef("--count %d is not between 1 and %d", opts.count, maxUpcomingRuns)
	}
	from, err := parseFrom(opts.from)
	if err != nil {
		return err
	}
	result, err := a.Service().UpcomingRuns(opts.policies, from, opts.count)
	if err != nil {
		return err
	}
	return a.PrintResult(result, func() string { return formatUpcomingRuns(result) })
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

// formatUpcomingRuns formats one paragraph per task.
func formatUpcomingRuns(result service.UpcomingRuns) string {
	var b strings.Builder
	for i, task := range result.Tasks {
		if i > 0 {
			b.WriteByte('\n')
		}
		fmt.Fprintf(&b, "policy %s, task %s %s: ", task.Policy, task.Plugin, task.Task)
		if task.Cron == "" {
			b.WriteString("no schedule, manual runs only\n")
			continue
		}
		fmt.Fprintf(&b, "%s %s, mode %s", task.Cron, task.Timezone, task.Mode)
		if task.Jitter != "" {
			fmt.Fprintf(&b, ", jitter up to %s", task.Jitter)
		}
		b.WriteByte('\n')
		if task.Warning != "" {
			fmt.Fprintf(&b, "  warning: %s\n", task.Warning)
		}
		for _, upcoming := range task.Runs {
			fmt.Fprintf(&b, "  %s  local %s%s\n", formatRunTime(upcoming, task.Jitter != ""), upcoming.Local.Format("2006-01-02 15:04:05 MST"), daylightSavingNote(upcoming))
		}
	}
	return b.String()
}

// formatRunTime formats the scheduled time of r in its time zone and, if the schedule has
// jitter, its start time.
func formatRunTime(r service.UpcomingRun, hasJitter bool) string {
	text := r.At.Format("Mon 2006-01-02 15:04:05 MST")
	if hasJitter {
		text += "  starts " + r.Starts.Format(time.TimeOnly)
		if r.Starts.Format(time.DateOnly) != r.At.Format(time.DateOnly) {
			text += " on " + r.Starts.Format(time.DateOnly)
		}
	}
	return text
}

// daylightSavingNote returns a remark if r was moved because its scheduled time does not
// exist on that day, and "" otherwise.
func daylightSavingNote(r service.UpcomingRun) string {
	// Key starts with the nominal local time; its first 16 characters end at the minute.
	if strings.HasPrefix(r.At.Format("2006-01-02T15:04"), r.Key[:16]) {
		return ""
	}
	return fmt.Sprintf("  (instead of %s, which is skipped by daylight saving time)", strings.Replace(r.Key, "T", " ", 1))
}
