package pluginhost

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// ErrInsidePlugin is returned when a plugin process tries to start a plugin. This stops a
// program from starting itself recursively.
var ErrInsidePlugin = errors.New("a plugin process cannot start plugins")

// ErrStopped is returned by a call that is interrupted by [Process.Stop].
var ErrStopped = errors.New("the plugin was stopped")

// StartError reports that a plugin could not be started.
type StartError struct {
	Plugin string
	Exit   string   // exit status, if the process exited by itself
	Stderr []string // last lines of standard error
	Err    error
}

func (e *StartError) Error() string {
	return fmt.Sprintf("starting %s: %v%s", strings.TrimSpace("plugin "+e.Plugin), e.Err, formatExit(e.Exit, e.Stderr))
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
	Err    error // a *wire.Error, the error of a query, or a protocol violation
}

func (e *PluginError) Error() string {
	return fmt.Sprintf("plugin %s: %s: %v", e.Plugin, e.Call, e.Err)
}

func (e *PluginError) Unwrap() error { return e.Err }

// LimitError reports that a plugin exceeded a resource limit. It is wrapped in a
// *PluginError if the process is still running. Call is empty if no call was running.
type LimitError struct {
	Plugin, Call string
	Resource     string // "bytes of a plan" or "queries"
	Limit, Got   int64
}

func (e *LimitError) Error() string {
	call := ""
	if e.Call != "" {
		call = e.Call + ": "
	}
	return fmt.Sprintf("plugin %s: %s%d %s exceed the limit of %d", e.Plugin, call, e.Got, e.Resource, e.Limit)
}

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
