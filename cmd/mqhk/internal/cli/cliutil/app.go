// Package cliutil provides the code shared by the mqhk commands: global flags, output,
// exit codes and signal handling.
package cliutil

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// App is the state of one command line.
type App struct {
	Build
	Stdout, Stderr io.Writer
	Log            *slog.Logger

	ConfigPath string // --config
	StateDir   string // --state
	Format     string // --format

	Override *service.Override // see [service.Service]; usually nil

	bars          *progressBars // nil unless progress bars are enabled
	extraGrace    atomic.Int64  // set by ExtendGrace, in nanoseconds
	stopsBySignal atomic.Bool
}

// NewApp returns an App that discards log records.
func NewApp(build Build, stdout, stderr io.Writer) *App {
	return &App{Build: build, Stdout: stdout, Stderr: stderr, Log: slog.New(slog.DiscardHandler)}
}

// The environment variables with the defaults of --config and --state.
const (
	EnvConfig = "MQHK_CONFIG"
	EnvState  = "MQHK_STATE"
)

// ConfigDir returns the directory to which new configuration files are written.
func (a *App) ConfigDir() string {
	return cmp.Or(a.ConfigPath, os.Getenv(EnvConfig), service.DefaultConfigDir)
}

// Service returns the service for the current values of the global flags.
func (a *App) Service() *service.Service {
	return &service.Service{
		ConfigPath: a.ConfigPath, StateDir: a.StateDir, Version: Version(a.Release), Builtins: a.Builtins, Log: a.Log, Override: a.Override,
		DefaultConfig: os.Getenv(EnvConfig), DefaultStateDir: os.Getenv(EnvState), Package: a.Package,
		Hooks: service.Hooks{
			InvalidConfig:    func(err error) { a.ReportError(err) },
			TranscriptLoaded: tuneGCForTranscript,
			BeforeApply:      func() { a.ExtendGrace(daemon.DefaultStopTimeout) },
		},
	}
}

// Group returns a command that only groups subcommands. Run without a subcommand, it
// prints its help.
func Group(use, short string) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() }}
}

// ExtendGrace adds extra to the minimum grace period; see [App.Grace].
func (a *App) ExtendGrace(extra time.Duration) { a.extraGrace.Store(int64(extra)) }

// Grace returns the grace period: how long the process may keep running after a signal
// before it is ended. The minimum leaves time to stop the plugins, which are killed
// within two seconds.
func (a *App) Grace() time.Duration { return 4*time.Second + time.Duration(a.extraGrace.Load()) }

// SetStopsBySignal declares that a signal does not interrupt the command's work, so that the
// command keeps its own exit code instead of [ExitInterrupted]. Either a signal is the normal way
// to stop it, or its work is done.
func (a *App) SetStopsBySignal() { a.stopsBySignal.Store(true) }

// StopsBySignal reports whether SetStopsBySignal was called.
func (a *App) StopsBySignal() bool { return a.stopsBySignal.Load() }

// UseColor reports whether w is a terminal and neither NO_COLOR nor TERM=dumb is set.
func UseColor(w io.Writer) bool { return os.Getenv("NO_COLOR") == "" && isTerminal(w) }

// isTerminal reports whether w is a terminal that interprets escape sequences.
func isTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	return ok && os.Getenv("TERM") != "dumb" && term.IsTerminal(int(file.Fd()))
}

// terminalWidth returns the width of w, or 0 if it is not a terminal or reports no width,
// like a serial console.
func terminalWidth(w io.Writer) int {
	if file, ok := w.(*os.File); ok {
		if columns, _, err := term.GetSize(int(file.Fd())); err == nil && columns > 1 {
			return columns
		}
	}
	return 0
}

// ReportFormat parses --format.
func (a *App) ReportFormat() (report.Format, error) {
	format, err := report.ParseFormat(a.Format)
	if err != nil {
		return format, Usage(err)
	}
	return format, nil
}

// Print writes text to standard output. It escapes control characters, because the
// text may contain names from files and targets.
func (a *App) Print(text string) error { return a.write(plaintext.EscapeLines(text)) }

// PrintScript writes input for another program, which must have no control characters. Except
// on a terminal, it keeps tabs and text that is not UTF-8.
func (a *App) PrintScript(text string) error {
	if isTerminal(a.Stdout) {
		return a.Print(text)
	}
	return a.write(text)
}

// write writes escaped text to standard output.
func (a *App) write(escaped string) error {
	if _, err := io.WriteString(a.Stdout, escaped); err != nil {
		return Failed(fmt.Errorf("writing the result: %w", err))
	}
	return nil
}

// PrintResult writes value as JSON or prints text(), depending on --format.
func (a *App) PrintResult(value any, text func() string) error {
	return a.PrintText(value, func(out *Text) { out.Printf("%s", text()) })
}

// PrintText is like [App.PrintResult] for text with tables or colour.
func (a *App) PrintText(value any, writeText func(*Text)) error {
	format, err := a.ReportFormat()
	if err != nil {
		return err
	}
	switch format {
	case report.Text:
		out := Text{colour: UseColor(a.Stdout)}
		writeText(&out)
		return a.write(out.String())
	case report.JSON:
		return a.PrintJSON(value)
	default:
		return Usagef("--format %s is supported only for reports of plans and runs; use text or json", format)
	}
}

// PrintJSON writes value to standard output as JSON. It holds only a part of the text in memory.
func (a *App) PrintJSON(value any) error {
	out := &jsonEscaper{out: a.Stdout}
	err := jsonv2.MarshalWrite(out, value, json.DefaultOptionsV1(), jsontext.WithIndent("  "), jsontext.EscapeForHTML(false))
	if err == nil {
		_, err = io.WriteString(out, "\n")
	}
	if err != nil {
		return Failed(fmt.Errorf("writing the result: %w", err))
	}
	return nil
}

// jsonEscaper applies [plaintext.EscapeJSON] to whole lines, because a write may end within a character.
type jsonEscaper struct {
	out     io.Writer
	pending []byte
}

func (e *jsonEscaper) Write(p []byte) (int, error) {
	e.pending = append(e.pending, p...)
	end := bytes.LastIndexByte(e.pending, '\n') + 1
	_, err := io.WriteString(e.out, plaintext.EscapeJSON(string(e.pending[:end])))
	e.pending = slices.Delete(e.pending, 0, end)
	return len(p), err
}

// WriteReport writes the report of a plan or run to standard output. It adds the
// properties of the terminal and the global flags to options.
func (a *App) WriteReport(result record.Record, options report.Options) error {
	setGCPercent(defaultGCPercent) // undo the tuning in gc.go: the plugins have exited, so memory is no longer scarce
	options.Colour = UseColor(a.Stdout)
	options.Width = min(terminalWidth(a.Stdout), 160)
	if a.ConfigPath != "" {
		options.Invocation.Global = append(options.Invocation.Global, "--config", a.ConfigPath)
	}
	if a.StateDir != "" {
		options.Invocation.Global = append(options.Invocation.Global, "--state", a.StateDir)
	}
	err := report.Write(a.Stdout, result, options)
	if errors.Is(err, report.ErrNoScript) {
		return Usage(err)
	}
	if err != nil {
		return Failed(fmt.Errorf("writing the report: %w", err))
	}
	return nil
}
