// Package recovercmd implements "mqhk recover", the commands for recovering z/OS queue
// managers at an alternative site.
package recovercmd

import (
	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

// NewCommand returns the command "mqhk recover".
func NewCommand(a *cliutil.App) *cobra.Command {
	cmd := cliutil.Group("recover", "Prepare a recovery of z/OS queue managers at an alternative site")
	cmd.AddCommand(newRunbookCommand(a), newDrillCommand(a))
	return cmd
}
