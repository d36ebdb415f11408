package cliutil

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/policies"
)

// The exit codes of mqhk. If several apply, the one listed first is used. See
// docs/reference/cli.md.
const (
	ExitInterrupted = 130 // stopped by a signal
	ExitUsage       = 4   // invalid command line or configuration
	ExitPlugin      = 5   // a plugin failed
	ExitFailed      = 1   // the command failed
	ExitCritical    = 3   // there is a critical finding, or a run is incomplete
	ExitActions     = 2   // the plan has actions, and --detailed-exitcode was given
)

// exitError is an error that carries an exit code.
type exitError struct {
	code int
	err  error // nil if there is nothing more to print
}

func (e *exitError) Error() string {
	if e.err == nil {
		return fmt.Sprintf("exit status %d", e.code)
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

// Exit returns an error that ends the program with the given code. err is nil if the
// command has already printed the reason.
func Exit(code int, err error) error { return &exitError{code, err} }

// Failed returns an error that ends the program with [ExitFailed].
func Failed(err error) error { return Exit(ExitFailed, err) }

// Usage returns an error that ends the program with [ExitUsage].
func Usage(err error) error { return Exit(ExitUsage, err) }

// Usagef is like Usage with a formatted message.
func Usagef(format string, args ...any) error { return Usage(fmt.Errorf(format, args...)) }

var serviceExitCodes = map[service.ErrorKind]int{
	service.Failed:       ExitFailed,
	service.Invalid:      ExitUsage,
	service.PluginFailed: ExitPlugin,
	service.Critical:     ExitCritical,
}

// asExitError returns the exitError in err's chain, or converts an error of package
// service. It returns nil if err is nil or has no exit code.
func asExitError(err error) *exitError {
	var exit *exitError
	var serviceErr *service.Error
	switch {
	case errors.As(err, &exit):
		return exit
	case errors.As(err, &serviceErr):
		return &exitError{serviceExitCodes[serviceErr.Kind], serviceErr.Err}
	}
	return nil
}

// ExitCode returns the exit code of an error from [Exit] or package service, and 0 for
// any other error.
func ExitCode(err error) int {
	if exit := asExitError(err); exit != nil {
		return exit.code
	}
	return 0
}

// ReportError prints a non-nil error to standard error and returns the exit code. An
// error without an exit code comes from cobra, the command-line parser, and is a usage
// error.
func (a *App) ReportError(err error) int {
	exit := asExitError(err)
	if exit == nil {
		exit = &exitError{ExitUsage, err}
	}
	var diagnostics policies.Diagnostics
	switch {
	case exit.err == nil:
	case errors.Is(exit.err, syscall.EPIPE): // the reader of the output, such as "head", has exited; print nothing
	case errors.As(exit.err, &diagnostics):
		if err := diagnostics.Write(a.Stderr, UseColor(a.Stderr)); err != nil {
			fmt.Fprintln(a.Stderr, exit.err)
		}
	default:
		fmt.Fprintf(a.Stderr, "mqhk: %s\n", plaintext.EscapeLines(exit.err.Error()))
	}
	return exit.code
}
