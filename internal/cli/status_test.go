package cli

import (
	"testing"

	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

// "mqhk status" rejects a --max-age that is not a positive duration, and an unsupported
// --fail-on.
func TestStatusRejectsInvalidLimits(t *testing.T) {
	for _, flags := range []statusOptions{{maxAge: "soon", failOn: "never"}, {maxAge: "0s", failOn: "never"}, {failOn: "info"}} {
		if _, err := flags.limits(); cliutil.ExitCode(err) != cliutil.ExitUsage {
			t.Errorf("flags %+v: got %v, want a usage error", flags, err)
		}
	}
}
