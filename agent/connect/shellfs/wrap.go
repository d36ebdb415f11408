package shellfs

import (
	"context"
	"slices"
	"strconv"
	"time"
)

// CLocale returns the variables that select the C locale, so that commands print English.
func CLocale() []string { return []string{"LC_ALL=C", "LANG=C", "LANGUAGE=C"} }

// Wrap returns a command that runs argv on a host that signals from this process do not
// reach. It runs under timeout(1), which expires shortly before ctx does, or before
// timeout if ctx has no deadline. It runs in the C locale, and without the variables that
// could redirect it to another queue manager or change the sizes that ls prints.
func Wrap(ctx context.Context, timeout time.Duration, argv []string) []string {
	if deadline, ok := ctx.Deadline(); ok {
		timeout = time.Until(deadline)
	}
	// Expire a tenth of the time early, but at most one second.
	timeout -= min(time.Second, timeout/10)
	// Never pass 0, which timeout(1) takes to mean no limit.
	seconds := strconv.FormatFloat(max(timeout.Seconds(), 0.001), 'f', 3, 64)
	wrapper := []string{"timeout", "-k", "2", seconds, "env"}
	for _, name := range []string{"MQSERVER", "MQCHLLIB", "MQCCDTURL", "MQ_CONNECT_TYPE", "BLOCK_SIZE", "LS_BLOCK_SIZE"} {
		wrapper = append(wrapper, "-u", name)
	}
	return slices.Concat(wrapper, CLocale(), argv)
}

// IsTimeout reports whether the exit code of a command from [Wrap] means that timeout(1)
// terminated or killed it.
func IsTimeout(exitCode int) bool { return exitCode == 124 || exitCode == 137 }
