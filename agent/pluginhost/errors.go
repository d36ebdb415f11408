package pluginhost

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// ErrStopped is returned by a call that is interrupted by [Process.Stop].
var ErrStopped = errors.New("the plugin was stopped")

// StartError reports that a plugin could not be started.
type StartError struct {
	Plugin string
	Exit   string   // exit status, if the process was started
	Stderr []string // last lines of standard error
	Err    error
}

func (e *StartError) Error() string {
	return fmt.Sprintf("starting %s: %s%s", strings.TrimSpace("plugin "+e.Plugin), sanitize(e.Err.Error()), formatExit(e.Exit, e.Stderr))
}

func (e *StartError) Unwrap() error { return e.Err }

// CrashError reports that a plugin's process or connection ended during a call.
type CrashError struct {
	Plugin string
	Call   string
	Exit   string   // "exit status 2", "signal: killed"; empty if still running
	Stderr []string // last lines of standard error, preceded by any panic message
	Err    error    // the connection's error
}

func (e *CrashError) Error() string {
	return fmt.Sprintf("plugin %s crashed in %s%s", e.Plugin, e.Call, formatExit(e.Exit, e.Stderr))
}

func (e *CrashError) Unwrap() error { return e.Err }

// DeadlineError reports that a call timed out.
type DeadlineError struct {
	Plugin  string
	Call    string
	Elapsed time.Duration
}

func (e *DeadlineError) Error() string {
	return fmt.Sprintf("plugin %s: %s timed out after %s", e.Plugin, e.Call, e.Elapsed.Round(time.Millisecond))
}

// Unwrap returns context.DeadlineExceeded.
func (e *DeadlineError) Unwrap() error { return context.DeadlineExceeded }

// PluginError reports that a plugin returned an error or an invalid result. The process
// is still running.
type PluginError struct {
	Plugin string
	Call   string
	Err    error // a *wire.Error or a protocol violation
}

func (e *PluginError) Error() string {
	return fmt.Sprintf("plugin %s: %s: %s", e.Plugin, e.Call, sanitize(e.Err.Error()))
}

func (e *PluginError) Unwrap() error { return e.Err }

// formatExit formats an exit status and the last lines of standard error.
func formatExit(exit string, stderr []string) string {
	var b strings.Builder
	if exit != "" {
		b.WriteString(" (" + exit + ")")
	}
	for _, line := range stderr {
		b.WriteString("\n    | " + line)
	}
	return b.String()
}
