package cli

import (
	"github.com/mqhk/mqhk/agent/platform"
)

// writable is not told without writing here: access lists of Windows are more
// than a mode.
func writable(string) platform.Verdict { return platform.Unknown }
