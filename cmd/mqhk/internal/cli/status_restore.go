package cli

import (
	"fmt"

	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/repeat"
)

// writeRestores says which recovery of each target needs a restore. Without verbose, many targets
// with the same answer share a line, unless they would not restart.
func writeRestores(out *cliutil.Text, targets []*fleet.Target, verbose bool) {
	const maxLines = 5
	hasLines := false
	for _, similar := range repeat.Group(targets, (*fleet.Target).RestoreSummary) {
		first := similar[0]
		if first.RestoreSummary() == "" {
			continue
		}
		hasLines = true
		if len(similar) > maxLines && !first.Restore.AffectsRestart() && !verbose {
			out.Wrapped(continuation, fmt.Sprintf("%d targets: %s; --verbose lists them", len(similar), first.RestoreSummary()))
			continue
		}
		for _, target := range similar {
			out.Wrapped(continuation, target.Name+": "+target.RestoreText())
		}
	}
	if hasLines {
		out.Printf("\n")
	}
}
