package plugincmd

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/conformance"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// checkOptions holds the flags of mqhk plugin check.
type checkOptions struct{ transcript, settings string }

func (a *app) pluginCheckCommand() *cobra.Command {
	var opts checkOptions
	cmd := &cobra.Command{
		Use:   "check BINARY",
		Short: "Run the conformance checks on a plugin",
		Long: `Start a plugin and run these checks. The exit status is 5 if one fails.

  description        Name, version, platforms and settings are valid.
  plan               Planning succeeds and sends only read-only queries.
  determinism        The same responses always produce the same plan.
  failed-queries     No failed query crashes the plugin. If all queries fail,
                     it reports that and plans no change.
  unplanned-actions  Confirm rejects an action that was not planned.

BINARY is the path of a plugin or the name of a built-in one. It is executed even
if it is not locked, so check only plugins that you trust. Queries are answered
from the transcript, never by a real system; without one, some checks are skipped.
To see whether mqhk accepts the planned actions, use mqhk plan. To see the
plugin's log, add --log-level debug.`,
		Example: `  mqhk plugin check bin/mqhk-plugin-depths --transcript testdata/queues.mqt
  mqhk plugin check journal --transcript examples/orders.mqt`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.pluginCheck(cmd.Context(), args[0], opts) },
	}
	flags := cmd.Flags()
	flags.StringVar(&opts.transcript, "transcript", "", "transcript `FILE` that answers the plugin's queries")
	flags.StringVar(&opts.settings, "settings", "", "`FILE` with config block settings, one per line (default the plugin's defaults)")
	return cmd
}

// checkResult is the output of mqhk plugin check.
type checkResult struct {
	Plugin  string               `json:"plugin"`
	Version string               `json:"version"`
	SHA256  string               `json:"sha256"`
	Passed  bool                 `json:"passed"`
	Checks  []conformance.Result `json:"checks"`
}

func (a *app) pluginCheck(ctx context.Context, binary string, opts checkOptions) error {
	var options conformance.Options
	if opts.transcript != "" {
		recorded, err := transcript.Open(opts.transcript)
		if err != nil {
			return cliutil.Usage(err)
		}
		options.Transcript = recorded
	}
	source := pluginhost.Source{Path: binary}
	if _, ok := a.Builtins[binary]; ok {
		source = pluginhost.SelfExec(binary)
	}
	// The checks plan dozens of times, and make queries fail on purpose. The plugin's log would
	// repeat itself and describe those failures, so it is shown only on request.
	settings := pluginhost.Settings{CallTimeout: time.Minute}
	if a.Log.Enabled(ctx, slog.LevelDebug) {
		settings.Log = a.Log.Handler()
	}
	process, err := pluginhost.Start(ctx, source, settings)
	if err != nil {
		return cliutil.Exit(cliutil.ExitPlugin, err)
	}
	defer func() { _ = process.Stop() }()
	description := process.Describe()
	options.Settings, err = loadSettings(opts.settings, description)
	if err != nil {
		return cliutil.Usage(err)
	}
	checks := conformance.Run(ctx, process, options)
	if err := ctx.Err(); err != nil {
		return cliutil.Exit(cliutil.ExitInterrupted, err)
	}
	passed := !slices.ContainsFunc(checks, func(c conformance.Result) bool { return c.State == conformance.Failed })
	err = a.PrintText(checkResult{description.Name, description.Version, process.SHA256(), passed, checks}, func(out *cliutil.Text) {
		for _, c := range checks {
			out.Printf("%-18s %s\n", c.Name, c.State)
			if c.Reason != "" {
				out.Printf("    %s\n", c.Reason)
			}
		}
	})
	if err == nil && !passed {
		return cliutil.Exit(cliutil.ExitPlugin, nil)
	}
	return err
}

// loadSettings reads a settings file and decodes it with the plugin's schema.
func loadSettings(file string, description sdk.Description) (map[string]any, error) {
	if file == "" {
		return nil, nil
	}
	raw, err := policies.ReadSettings(file)
	if err != nil {
		return nil, err
	}
	config, err := policies.DecodeConfig(raw, description.Schema)
	return config.Settings(), err
}
