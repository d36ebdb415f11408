package plugincmd

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/pluginhost/registry"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/sandbox"
	"github.com/mqhk/mqhk/plugins/conformance"
	"github.com/mqhk/mqhk/plugins/script"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// checkOptions holds the flags of mqhk plugin check.
type checkOptions struct{ transcript, settings string }

func (a *app) pluginCheckCommand() *cobra.Command {
	var opts checkOptions
	cmd := &cobra.Command{
		Use:   "check PROGRAM [-- ARGUMENT...]",
		Short: "Run the conformance checks on a plugin or script",
		Long: `Start a plugin and run these checks. The exit status is 5 if one fails.

  description        Name, version, platforms and settings are valid.
  plan               Planning succeeds and sends only read-only queries.
  determinism        The same responses always produce the same plan.
  failed-queries     No failed query crashes the plugin. If all queries fail,
                     it reports that and plans no change.
  unplanned-actions  Confirm rejects an action that was not planned.

PROGRAM is the path of a plugin or the name of a built-in one. It is executed even
if it is not locked, so with sandbox = "off", check only plugins that you
trust. Queries are answered from the transcript, never by a real system; without
one, some checks are skipped.
To see whether mqhk accepts the planned actions, use mqhk plan. To see the
plugin's log, add --log-level debug.

PROGRAM may also be a script, with its arguments: the name of a file in the plugins
directory, or the path of a file that begins with "#!". Its name must not
begin with "mqhk-plugin-".`,
		Example: `  mqhk plugin check bin/mqhk-plugin-depths --transcript testdata/queues.mqt
  mqhk plugin check journal --transcript examples/orders.mqt
  mqhk plugin check plugins/check_depth --transcript qm1.mqt -- REPORTS 10`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.pluginCheck(cmd.Context(), args, opts) },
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

func (a *app) pluginCheck(ctx context.Context, args []string, opts checkOptions) error {
	binary := args[0]
	isScript := a.isScript(binary)
	if isScript {
		binary = script.Name
	}
	if len(args) > 1 && !isScript || opts.settings != "" && isScript {
		return cliutil.Usagef("a script takes arguments, and a plugin takes --settings")
	}
	var options conformance.Options
	if opts.transcript != "" {
		recorded, err := transcript.Open(opts.transcript)
		if err != nil {
			return cliutil.Usage(err)
		}
		options.Transcript = recorded
	}
	source, err := a.sourceOf(binary)
	if err != nil {
		return err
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
	if binary == script.Name {
		if isScript {
			options.Settings = map[string]any{sdk.SettingCommand: args}
		}
		options.Program, err = a.findScript(options.Settings)
		if err != nil {
			return err
		}
		options.Rounds = 1 // a script may be slow
	}
	checks := conformance.Run(ctx, process, options)
	if err := ctx.Err(); err != nil {
		return cliutil.Exit(cliutil.ExitInterrupted, err)
	}
	passed := !slices.ContainsFunc(checks, func(c conformance.Result) bool { return c.State == conformance.Failed })
	hash := cmp.Or(options.Program.SHA256, process.SHA256())
	err = a.PrintText(checkResult{description.Name, description.Version, hash, passed, checks}, func(out *cliutil.Text) {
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

// sourceOf returns a built-in plugin, or the plugin at a path with its sandbox.
func (a *app) sourceOf(binary string) (pluginhost.Source, error) {
	if _, ok := a.Builtins[binary]; ok {
		return pluginhost.SelfExec(binary), nil
	}
	reg, err := a.Service().Registry()
	if err != nil {
		return pluginhost.Source{}, err
	}
	reg.Settings.Directory = filepath.Dir(binary)
	policy, err := a.sandboxFor(*reg, strings.TrimPrefix(filepath.Base(binary), "mqhk-plugin-"))
	return pluginhost.Source{Path: binary, Sandbox: policy}, err
}

// sandboxFor returns the sandbox of a program that need not be installed. If its directory has
// something private, as a working directory may, the program can read only its own file there.
func (a *app) sandboxFor(reg registry.Registry, name string) (*sandbox.Policy, error) {
	policy, err := reg.SandboxFor(name)
	if err != nil {
		reg.Settings.Directory = ""
		policy, err = reg.SandboxFor(name)
	}
	if err != nil {
		return nil, cliutil.Exit(cliutil.ExitPlugin, err)
	}
	if status := reg.SandboxStatus(name); !status.InForce {
		a.Log.Warn("the program is not fully confined", "name", name, "sandbox", status.String())
	}
	return policy, nil
}

// isScript reports whether the argument of mqhk plugin check is a script and not a plugin.
func (a *app) isScript(program string) bool {
	_, isBuiltin := a.Builtins[program]
	if isBuiltin || strings.HasPrefix(filepath.Base(program), "mqhk-plugin-") {
		return false
	}
	file, err := os.OpenFile(program, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a FIFO must not block
	if err != nil {
		return filepath.Base(program) == program
	}
	defer file.Close()
	var start [2]byte
	_, err = file.ReadAt(start[:], 0)
	return err == nil && string(start[:]) == "#!"
}

// findScript checks the script that the settings name, as a run would. Unlike a task, they may have a path.
func (a *app) findScript(settings map[string]any) (sdk.Program, error) {
	command, _ := settings[sdk.SettingCommand].([]string)
	if len(command) == 0 {
		return sdk.Program{}, cliutil.Usagef("name the script to check, as in: mqhk plugin check plugins/check_depth")
	}
	reg, err := a.Service().Registry()
	if err != nil {
		return sdk.Program{}, err
	}
	name := command[0]
	if _, err := os.Stat(name); err == nil || filepath.Base(name) != name {
		path, err := filepath.Abs(name)
		if err != nil {
			return sdk.Program{}, cliutil.Usage(err)
		}
		reg.Settings.Directory = filepath.Dir(path)
	}
	entry := reg.InspectScript(filepath.Base(name))
	if entry.State != registry.Ready {
		return sdk.Program{}, cliutil.Exit(cliutil.ExitPlugin, fmt.Errorf("script %s: %s", name, entry.Reason))
	}
	policy, err := a.sandboxFor(*reg, entry.Name)
	if err != nil {
		return sdk.Program{}, err
	}
	path, err := filepath.Abs(entry.Path)
	return sdk.Program{Path: path, SHA256: entry.SHA256, Sandbox: (*sdk.Sandbox)(policy)}, err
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
