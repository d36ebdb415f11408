// Package cli implements the mqhk command line: flags, output and exit codes. The
// operations themselves are in package service.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/capacity"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/demo"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/plugincmd"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/recovercmd"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/rehearse"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/selftest"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/setup"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/simcmd"
)

// Execute runs one command line and returns the exit code.
func Execute(build cliutil.Build, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	if code, isService := executeAsService(build, args); isService {
		return code
	}
	closeInheritedOnExec()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	// If a reader such as "head" closes the pipe, SIGPIPE would kill the process during a
	// run and leave its plugins behind. With a handler installed, the write fails
	// instead.
	sigpipe := make(chan os.Signal, 1)
	signal.Notify(sigpipe, syscall.SIGPIPE)
	defer signal.Stop(sigpipe)
	done := make(chan struct{})
	defer close(done)
	a := newApp(build, stdout, stderr)
	go a.exitAfterGrace(ctx, stop, done)
	return a.executeUntilSignal(ctx, args, stdin)
}

// ExecuteContext is like [Execute] for a test. The cancellation of ctx takes the place of a signal.
func ExecuteContext(ctx context.Context, build cliutil.Build, args []string, stdout, stderr io.Writer) int {
	return newApp(build, stdout, stderr).executeUntilSignal(ctx, args, nil)
}

func (a *app) executeUntilSignal(ctx context.Context, args []string, stdin io.Reader) int {
	err := a.execute(ctx, args, stdin)
	if errors.Is(ctx.Err(), context.Canceled) && !a.StopsBySignal() {
		err = cliutil.Exit(cliutil.ExitInterrupted, errors.New("interrupted"))
	}
	return a.finish(err)
}

// Commands returns the command tree, for generating man pages and completions.
func Commands() *cobra.Command {
	return newApp(cliutil.Build{}, io.Discard, io.Discard).rootCommand()
}

// app is the state of one command line.
type app struct {
	*cliutil.App
	logLevel  string // --log-level
	logFormat string // --log-format

	reloads      chan os.Signal // makes the agent reload its configuration
	onAgentReady func()

	isNagiosCheck       bool // the exit code must be one of Nagios', also after an error
	printedEligibleHelp bool // set when "mqhk eligible" prints its help; the exit code must then not be 0, which means "eligible"
}

func newApp(build cliutil.Build, stdout, stderr io.Writer) *app {
	return &app{App: cliutil.NewApp(build, stdout, stderr), reloads: make(chan os.Signal, 1), onAgentReady: func() {}}
}

func (a *app) execute(ctx context.Context, args []string, stdin io.Reader) error {
	root := a.rootCommand() //nolint:contextcheck // commands get their context from ExecuteContext
	root.SetArgs(args)
	root.SetIn(stdin)
	root.SetOut(a.Stdout)
	root.SetErr(a.Stderr)
	cmd, err := root.ExecuteContextC(ctx)
	_, supportsNagios := cmd.Annotations[annotationNagios]
	a.isNagiosCheck = supportsNagios && asksForNagios(args)
	return explainUnknownTarget(cmd, err)
}

// executeNested runs another command line in this process and returns its exit code.
func (a *app) executeNested(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	nested := newApp(a.Build, stdout, stderr)
	return nested.finish(nested.execute(ctx, args, os.Stdin))
}

// finish reports the error of a command, if any, and returns the exit code.
func (a *app) finish(err error) int {
	switch {
	case err != nil && a.isNagiosCheck:
		return a.finishNagios(err)
	case err != nil:
		return a.ReportError(err)
	case a.printedEligibleHelp:
		return cliutil.ExitUsage
	}
	return 0
}

// exitAfterGrace ends the process if the command does not return within the grace period
// after a signal, for example because it is blocked reading a pipe. ctx is cancelled by
// the signal, and done is closed when the command returns. Calling restoreSignals lets a
// second signal end the process at once.
func (a *app) exitAfterGrace(ctx context.Context, restoreSignals func(), done <-chan struct{}) {
	select {
	case <-done:
		return
	case <-ctx.Done():
	}
	restoreSignals()
	select {
	case <-done:
	case <-time.After(a.Grace()):
		os.Exit(cliutil.ExitInterrupted)
	}
}

// rootCommand builds the command tree.
func (a *app) rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:     "mqhk",
		Version: cliutil.Version(a.Release),
		Short:   "Housekeeping for IBM MQ that never deletes a log needed for recovery",
		Long: `Housekeeping for IBM MQ that never deletes a log needed for recovery.

To start, run "mqhk init" on a host with queue managers, or "mqhk init --simulator"
on any machine. Then run "mqhk plan", which changes nothing.

` + report.ManualLocation,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          cobra.NoArgs,
		PersistentPreRunE: func(cmd *cobra.Command, args []string) error {
			if err := a.setUpLog(cmd); err != nil {
				return err
			}
			a.limitFallback(cmd, args)
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	flags := root.PersistentFlags()
	flags.StringVar(&a.ConfigPath, "config", "", "configuration `DIR` with policies, targets and stores "+
		"(default $MQHK_CONFIG, else ./mqhk.d, else the user's configuration directory, else /etc/mqhk)")
	flags.StringVar(&a.StateDir, "state", "", "state `DIR` with the ledger of earlier runs "+
		"(default that of a configuration from init --simulator, else $MQHK_STATE, else /var/lib/mqhk for /etc/mqhk, else the user's state directory)")
	flags.StringVar(&a.Format, "format", "text",
		"output `FORMAT`: text or json; for plans and runs also markdown, html or script (IBM i and z/OS); for deletions also csv; for the status also nagios")
	flags.StringVar(&a.logLevel, "log-level", "", "minimum log `LEVEL`: debug, info, warn or error (default warn for plan, run and history, else info)")
	flags.StringVar(&a.logFormat, "log-format", "tint", "log `FORMAT`: tint (human-readable) or json")
	a.addCommands(root)
	explainArguments(root)
	root.SetFlagErrorFunc(explainFlagError)
	a.addCompletions(root)
	return root
}

// The help lists commands in the order in which they are added, not alphabetically.
func init() { cobra.EnableCommandSorting = false }

// addCommands adds the commands in groups, in the order in which a new user needs them.
func (a *app) addCommands(root *cobra.Command) {
	addGroup := func(id, title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: id, Title: title})
		for _, cmd := range commands {
			cmd.GroupID = id
		}
		root.AddCommand(commands...)
	}
	addGroup("main", "Main commands:", demo.NewCommand(a.App, a.executeNested), setup.NewCommand(a.App, a.executeNested),
		a.planCommand(), a.runCommand(), a.statusCommand(), a.agentCommand())
	addGroup("protect", "Protect and restore logs:", a.holdCommand(), a.noteCommand(), a.archiveCommand(), a.eligibleCommand(), recovercmd.NewCommand(a.App))
	addGroup("monitor", "Monitor:", a.historyCommand(), a.configurationCommand(), capacity.NewStatsCommand(a.App), a.nextCommand(), a.notifyCommand())
	addGroup("configure", "Configure:", a.targetCommand(), a.policyCommand(), a.collectorCommand(), a.sizeCommand(), plugincmd.NewCommand(a.App))
	addGroup("test", "Test before you rely on it:", selftest.NewCommand(a.App), rehearse.NewCommand(a.App), simcmd.NewCommand(a.App))
	addGroup("other", "Other commands:", a.versionCommand(), plugincmd.NewServeCommand(a.App))
	root.SetHelpCommandGroupID("other")
	root.SetCompletionCommandGroupID("other")
}

// annotationReport marks the commands that print a report of a plan or run. Only these
// support the formats markdown, html and script.
const annotationReport = "reported"

// annotationCSV marks the commands that support the format csv.
const annotationCSV = "csv"

// setUpLog creates the logger from --log-level and --log-format. The log goes to standard
// error, results to standard output.
func (a *app) setUpLog(cmd *cobra.Command) error {
	level := slog.LevelInfo
	if _, ok := cmd.Annotations[annotationReport]; ok {
		level = slog.LevelWarn // the report says what was done
	}
	if strings.EqualFold(a.Format, formatNagios) {
		level = slog.LevelError // a monitor that merges both streams would show a log line as the summary
	}
	if a.logLevel != "" {
		if err := level.UnmarshalText([]byte(a.logLevel)); err != nil {
			return cliutil.Usagef("invalid --log-level %q: use debug, info, warn or error", a.logLevel)
		}
	}
	switch a.logFormat {
	case "tint":
		a.Log = slog.New(newTextHandler(a.EnableProgress(), level, cliutil.UseColor(a.Stderr)))
	case "json":
		a.Log = slog.New(slog.NewJSONHandler(a.Stderr, &slog.HandlerOptions{Level: level}))
	default:
		return cliutil.Usagef("invalid --log-format %q: use tint or json", a.logFormat)
	}
	return nil
}

func (a *app) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			v := map[string]string{"version": cliutil.Version(a.Release), "go": runtime.Version(), "platform": runtime.GOOS + "/" + runtime.GOARCH}
			text := fmt.Sprintf("mqhk %s %s %s", v["version"], v["go"], v["platform"])
			if commit := cliutil.Commit(); commit != "" {
				v["commit"] = commit
				text += " commit " + commit
			}
			return a.PrintResult(v, func() string { return text + "\n" })
		},
	}
}
