package cli

import (
	"context"
	"errors"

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
		a.ExtendGrace(agent.DefaultStop)
		return daemon.Serve(ctx)
	})
	if errors.As(err, new(*agent.Stuck)) {
		return cliutil.Exit(cliutil.ExitInterrupted, err)
	}
	return err
}
