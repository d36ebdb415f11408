package cli

import (
	"context"
	"errors"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/metrics"
	"github.com/mqhk/mqhk/agent/notify"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/agent/web"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

func (a *app) agentCommand() *cobra.Command {
	var selection service.Selection
	var metricsFile string
	var webOptions web.Options
	cmd := &cobra.Command{
		Use:   "agent",
		Short: "Run the scheduler in the foreground",
		Long: `Run each scheduled task at the times set in its policy. A task makes only dry runs
unless it is in mode "apply". At startup the agent logs each task and its next
run; use "mqhk next" to see later runs.

Runs that were missed while no agent was running are logged, and one late run
replaces them (see catch_up_within in the schedule). Several agents may share a
ledger; each scheduled run then takes place only once. See docs/guides/postgresql.md.

Every five minutes, the agent also checks that each target is running and has room
for its log. This check is called the watch. It changes nothing, and continues
during blackouts.

The agent reloads the configuration on SIGHUP, and whenever a configuration file
changes. A change to a file that the configuration names, such as a key or a
password file, also causes a reload. Running tasks finish with the old
configuration. If the new configuration is invalid, the old schedules continue,
but nothing is deleted until the errors are corrected.

The agent also starts if the configuration is invalid, no task has a schedule, or
no task matches a target. It then runs no task, watches the targets that it can
read, and reports config-invalid. It begins its work when the files are corrected.
Only a mistake in its flags, its user or its state directory makes it exit with
status 4. See docs/guides/operating.md.

If the port of --listen is in use, the agent works without the dashboard, has a
warning in the status, and opens the port when it becomes free.

SIGTERM or SIGINT stops the agent. It waits up to a minute for the current
actions, records the runs, and exits with 0. When it starts again, it finishes
their work. A second signal ends it at once. See docs/guides/scheduling.md.

On Windows, the agent can run as a service. See docs/installing.md.`,
		Example: `  mqhk agent --log-format json`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if webOptions.ConfigFile != "" && webOptions.Address == "" {
				return cliutil.Usagef("--web-config needs --listen")
			}
			return a.runAgent(cmd.Context(), selection, metricsFile, webOptions)
		},
	}
	cmd.AddCommand(a.agentRetireCommand())
	addPolicyFlag(cmd, &selection.Policies)
	addTargetFlag(cmd, &selection.Targets)
	cmd.Flags().StringVar(&metricsFile, "metrics-file", "", "write Prometheus metrics every minute to `FILE`, whose name ends in .prom, for node_exporter")
	cmd.Flags().StringVar(&webOptions.Address, "listen", "", "serve the dashboard, metrics and health checks on `HOST:PORT`, such as 127.0.0.1:9464")
	cmd.Flags().StringVar(&webOptions.ConfigFile, "web-config", "", "`FILE` with TLS and authentication for --listen; required unless the address is loopback")
	return cmd
}

// runAgent runs the scheduler until a signal stops it.
func (a *app) runAgent(ctx context.Context, selection service.Selection, metricsFile string, webOptions web.Options) error {
	// SIGHUP interrupts every other command. Ignore cancels that registration.
	signal.Ignore(syscall.SIGHUP)
	signal.Notify(a.reloads, syscall.SIGHUP)
	err := daemon.With(ctx, a.Service(), selection, func(d *daemon.Daemon) error {
		reserveMemory := func() { cliutil.ReserveMemory(len(d.Config().Targets)) }
		reserveMemory()
		d.OnReload(reserveMemory)
		d.ReloadOn(a.reloads)
		// A signal is the normal way to stop the agent, so it must not cause a failure
		// exit status, and running tasks get extra time to finish before the process
		// ends.
		a.SetStopsBySignal()
		a.ExtendGrace(daemon.DefaultStopTimeout + notify.StopTimeout)
		if webOptions.Address != "" {
			stop, err := serveWeb(ctx, d, webOptions)
			if err != nil {
				return cliutil.Usage(err)
			}
			defer stop()
		}
		if metricsFile != "" {
			stop, err := metrics.StartFile(d, metricsFile, a.Log)
			if err != nil {
				return cliutil.Usagef("--metrics-file %s: %w", metricsFile, err)
			}
			defer stop()
		}
		stopNotifications := notify.Start(ctx, d, d.Log)
		defer stopNotifications()
		stopWatchdog := notifySystemd(ctx, d)
		defer stopWatchdog()
		a.onAgentReady()
		return d.Serve(ctx)
	})
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil // stopped while it was starting
	}
	if errors.Is(err, daemon.ErrStopTimeout) {
		return cliutil.Exit(cliutil.ExitInterrupted, err)
	}
	return err
}
