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
	var s service.Selection
	cmd := &cobra.Command{
		Use:   "agent",
		Short: "Stay and run on schedule",
		Long: `Agent stays and runs each task of the policies on its schedule, in the mode
that the schedule says: a plan where it does not say "apply". At its start it
says in the log what it will run and when; mqhk next shows more.
After a configuration file changes it takes no actions until it is restarted.

SIGTERM, SIGINT or SIGHUP stops it: what goes on finishes the action it is at
and is recorded, and the exit status is 0. After a minute, or at a second
signal, it ends at once. See docs/agent.md.`,
		Example: `  mqhk agent --config /etc/mqhk --state /var/lib/mqhk --log-format json`,
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.runAgent(cmd.Context(), s) },
	}
	a.addPolicyFlag(cmd, &s.Policies)
	addTargetFlag(cmd, &s.Targets)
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

// mostRuns bounds --count.
const mostRuns = 1000

// upcoming is what the flags of next ask for.
type upcoming struct {
	policies []string
	count    int
	from     string
}

func (a *app) nextCommand() *cobra.Command {
	var u upcoming
	cmd := &cobra.Command{
		Use:   "next",
		Short: "Show when each task of the policies runs next",
		Long: `Next shows the coming runs of each scheduled task, in the time zone of its
schedule and in local time, and the moment at which it starts after its jitter.
It shows what the clocks change: a time that a day does not have, and one that
it has twice. Nothing is run.`,
		Example: `  mqhk next
  mqhk next --policy nightly --count 7 --from 2026-03-28T00:00:00+01:00`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return a.next(u) },
	}
	a.addPolicyFlag(cmd, &u.policies)
	cmd.Flags().IntVar(&u.count, "count", 3, "`NUMBER` of runs of each task")
	cmd.Flags().StringVar(&u.from, "from", "", "runs from this `TIME` on: 2026-03-28T00:00:00+01:00, or without the offset for local time (default now)")
	return cmd
}

func (a *app) next(u upcoming) error {
	if u.count < 1 || u.count > mostRuns {
		return cliutil.Usagef("--count %d is not between 1 and %d", u.count, mostRuns)
	}
	from, err := fromTime(u.from)
	if err != nil {
		return err
	}
	result, err := a.Service().UpcomingRuns(u.policies, from, u.count)
	if err != nil {
		return err
	}
	return a.PrintResult(result, func() string { return nextText(result) })
}

// fromTime reads --from.
func fromTime(text string) (time.Time, error) {
	if text == "" {
		return time.Now().Truncate(time.Second), nil
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t, nil
	}
	t, err := time.ParseInLocation("2006-01-02T15:04:05", text, time.Local)
	if err != nil {
		return t, cliutil.Usagef("--from %q: write it as 2026-03-28T00:00:00+01:00, or without the offset for local time", text)
	}
	return t, nil
}

// nextText writes a paragraph for each task.
func nextText(result service.UpcomingRuns) string {
	var b strings.Builder
	for i, t := range result.Tasks {
		if i > 0 {
			b.WriteByte('\n')
		}
		fmt.Fprintf(&b, "policy %s, task %s %s: ", t.Policy, t.Plugin, t.Task)
		if t.Cron == "" {
			b.WriteString("no schedule, it runs by hand only\n")
			continue
		}
		fmt.Fprintf(&b, "%s %s, mode %s", t.Cron, t.Timezone, t.Mode)
		if t.Jitter != "" {
			fmt.Fprintf(&b, ", jitter up to %s", t.Jitter)
		}
		b.WriteByte('\n')
		if t.Warning != "" {
			fmt.Fprintf(&b, "  warning: %s\n", t.Warning)
		}
		for _, r := range t.Runs {
			fmt.Fprintf(&b, "  %s  local %s%s\n", nextMoment(r, t.Jitter != ""), r.Local.Format("2006-01-02 15:04:05 MST"), outOfTime(r))
		}
	}
	return b.String()
}

// nextMoment gives the moment of a run in its zone, and its start where a
// jitter sets it apart.
func nextMoment(r service.UpcomingRun, jitter bool) string {
	text := r.At.Format("Mon 2006-01-02 15:04:05 MST")
	if jitter {
		text += "  starts " + r.Starts.Format(time.TimeOnly)
		if r.Starts.Format(time.DateOnly) != r.At.Format(time.DateOnly) {
			text += " on " + r.Starts.Format(time.DateOnly)
		}
	}
	return text
}

// outOfTime says where a run is not at the time that it is written for.
func outOfTime(r service.UpcomingRun) string {
	if strings.HasPrefix(r.At.Format("2006-01-02T15:04"), r.Key[:16]) {
		return ""
	}
	return fmt.Sprintf("  (for %s, which the clocks leave out)", strings.Replace(r.Key, "T", " ", 1))
}
