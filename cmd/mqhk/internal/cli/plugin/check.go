package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mitchellh/go-wordwrap"
	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/pluginhost/registry"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/conformance"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// checkOptions holds the flags of mqhk plugin check.
type checkOptions struct{ transcript, settings, tree string }

func (a *app) pluginCheckCommand() *cobra.Command {
	var opts checkOptions
	cmd := &cobra.Command{
		Use:   "check BINARY",
		Short: "Run the conformance checks on a plugin",
		Long: `Start a plugin several times and verify that it describes itself, plans
deterministically, handles failed queries and stops on request. The exit status
is 5 if a check fails.

BINARY is the path of a plugin or the name of a built-in one. It is executed even
if it is not locked, so check only plugins that you trust. Queries are answered
from the transcript, never by a real system. Without a transcript all queries
fail and some checks are skipped.

` + describeChecks(),
		Example: `  mqhk plugin check bin/mqhk-plugin-depths --transcript testdata/queues.mqt
  mqhk plugin check journal --transcript examples/orders.mqt`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.pluginCheck(cmd.Context(), args[0], opts) },
	}
	flags := cmd.Flags()
	flags.StringVar(&opts.transcript, "transcript", "", "transcript `FILE` that answers the plugin's queries")
	flags.StringVar(&opts.settings, "settings", "", "`FILE` with config block settings, one per line (default the plugin's defaults)")
	flags.StringVar(&opts.tree, "tree", "", "`DIR` that must be unchanged after planning")
	return cmd
}

// describeChecks lists the checks and their requirements for the help text.
func describeChecks() string {
	const nameWidth, textWidth = 20, 58
	var b strings.Builder
	b.WriteString("The checks:\n")
	for _, check := range conformance.Checks() {
		name := check.Name
		for line := range strings.SplitSeq(wordwrap.WrapString(check.Requirement, textWidth), "\n") {
			fmt.Fprintf(&b, "\n  %-*s%s", nameWidth, name, line)
			name = ""
		}
	}
	return b.String()
}

// checkResult is the output of mqhk plugin check.
type checkResult struct {
	Plugin  string                `json:"plugin"`
	Version string                `json:"version"`
	SHA256  string                `json:"sha256"`
	Passed  bool                  `json:"passed"`
	Checks  []conformance.Verdict `json:"checks"`
}

func (a *app) pluginCheck(ctx context.Context, binary string, opts checkOptions) error {
	format, err := a.ReportFormat()
	if err != nil {
		return err
	}
	if format != report.Text && format != report.JSON {
		return cliutil.Usagef("--format %s is not supported by plugin check; use text or json", format)
	}
	pluginUnderTest, suiteOptions := a.newProcessSubject(binary), conformance.Options{Tree: opts.tree}
	if pluginUnderTest.source.Path != "" { // a third-party plugin must not use the name of a built-in one
		suiteOptions.ReservedNames = a.Builtins.Names()
	}
	if opts.transcript != "" {
		recorded, err := transcript.Open(opts.transcript)
		if err != nil {
			return cliutil.Usage(err)
		}
		suiteOptions.Transcript = recorded
	}
	var result checkResult
	// Start the plugin once to read its description, whose schema is needed to decode
	// --settings. If it does not start, the first conformance check reports that.
	if process, err := pluginhost.Start(ctx, pluginUnderTest.source, pluginUnderTest.settings); err == nil {
		result.Plugin, result.Version, result.SHA256 = process.Describe().Name, process.Describe().Version, process.SHA256()
		suiteOptions.Settings, err = loadSettings(opts.settings, process.Describe())
		stopErr := process.Stop() //nolint:contextcheck // stop the plugin even if ctx is cancelled
		if err != nil {
			return errors.Join(cliutil.Usage(err), stopErr)
		}
	}
	var printErr error
	if format == report.Text { // the checks can take minutes, so print each result at once
		if result.Plugin != "" {
			printErr = a.Print(fmt.Sprintf("%s %s, SHA-256 %s\n\n", result.Plugin, result.Version, result.SHA256))
		}
		suiteOptions.OnVerdict = func(v conformance.Verdict) { printErr = cmp.Or(printErr, a.Print(formatVerdict(v))) }
	}
	result.Checks = conformance.Run(ctx, pluginUnderTest, suiteOptions)
	if err := ctx.Err(); err != nil {
		return cliutil.Exit(cliutil.ExitInterrupted, err)
	}
	result.Passed = !slices.ContainsFunc(result.Checks, func(v conformance.Verdict) bool { return v.State == conformance.Failed })
	if format == report.JSON {
		printErr = a.PrintJSON(result)
	}
	if printErr != nil {
		return printErr
	}
	if !result.Passed {
		return cliutil.Exit(cliutil.ExitPlugin, nil)
	}
	return nil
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

// formatVerdict returns a line with the result of a check, followed by the problems and
// impact if it failed.
func formatVerdict(v conformance.Verdict) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%-20s %s", v.Check, v.State)
	if v.SkipReason != "" {
		fmt.Fprintf(&b, ": %s", v.SkipReason)
	}
	b.WriteString("\n")
	for _, problem := range v.Problems {
		fmt.Fprintf(&b, "    %s\n", strings.ReplaceAll(problem, "\n", "\n    "))
	}
	for _, check := range conformance.Checks() {
		if check.Name == v.Check && v.State == conformance.Failed {
			fmt.Fprintf(&b, "  Impact: %s\n", check.Impact)
		}
	}
	return b.String()
}

// newProcessSubject returns the plugin to check. binary is the name of a built-in plugin
// or the path of an executable.
func (a *app) newProcessSubject(binary string) processSubject {
	s := processSubject{settings: pluginhost.Settings{
		StopTimeout: 2 * conformance.StopTimeout, // longer than the checks allow, so that they detect a late stop
		Log:         a.Log.Handler(),
	}}
	if slices.Contains(a.Builtins.Names(), binary) {
		s.source = pluginhost.SelfExec(binary)
		return s
	}
	s.source = pluginhost.Source{Path: binary}
	name := strings.TrimPrefix(strings.TrimSuffix(filepath.Base(binary), ".exe"), "mqhk-plugin-")
	if registry.FileName(name) == filepath.Base(binary) && sdk.CheckName(name) == "" {
		s.source.Name = name // like the agent, expect the plugin to have the name in its file name
	}
	return s
}

// processSubject is a [conformance.Subject] (a plugin under test) that runs as a child
// process.
type processSubject struct {
	source   pluginhost.Source
	settings pluginhost.Settings
}

// Start implements [conformance.Subject].
func (s processSubject) Start(ctx context.Context, options conformance.StartOptions) (conformance.Instance, error) {
	s.settings.Stdout = options.Stdout
	process, err := pluginhost.Start(ctx, s.source, s.settings)
	if err != nil {
		return nil, err
	}
	return processInstance{process}, nil
}

// processInstance adapts a plugin process to [conformance.Instance].
type processInstance struct{ *pluginhost.Process }

// HasExited reports whether the process has exited.
func (p processInstance) HasExited() bool {
	select {
	case <-p.Exited():
		return true
	default:
		return false
	}
}

// Plan calls the plugin's Plan method.
func (p processInstance) Plan(ctx context.Context, request sdk.Request, querier mq.Querier, events conformance.Events) (sdk.Plan, error) {
	return p.Process.Plan(ctx, request, querier, hostEvents(events))
}

// Confirm calls the plugin's Confirm method.
func (p processInstance) Confirm(ctx context.Context, action sdk.Action, querier mq.Querier, events conformance.Events) (sdk.Result, error) {
	return p.Process.Confirm(ctx, action, querier, hostEvents(events))
}

// Perform calls the plugin's Perform method.
func (p processInstance) Perform(ctx context.Context, action sdk.Action, querier mq.Querier, run conformance.CommandFunc, events conformance.Events) (sdk.Result, error) {
	return p.Process.Perform(ctx, action, querier, pluginhost.CommandFunc(run), hostEvents(events))
}

// hostEvents converts the event callbacks of the conformance checks to those of package
// pluginhost.
func hostEvents(events conformance.Events) pluginhost.Events {
	handler := events.Log
	if handler == nil {
		handler = slog.DiscardHandler
	}
	return pluginhost.Events{Progress: events.Progress, Log: handler}
}
