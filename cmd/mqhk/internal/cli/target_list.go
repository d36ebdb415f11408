package cli

import (
	"cmp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
)

func (a *app) targetListCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "list [PATTERN]...",
		Short: "List the targets with their hosts, policies, modes and recovery windows",
		Long: `Show what the configuration says about each target. mqhk connects to no target,
and does not read the ledger.

MODE is "apply" if a policy cleans the log, "mixed" if only other tasks make changes,
and "excluded" if you leave the target alone. WINDOW is the recovery window that the
policies state now. An earlier, longer window may still bind; "mqhk status" shows that.`,
		Example: `  mqhk target list
  mqhk target list 'ibmi/*' --format json`,
		RunE: func(_ *cobra.Command, patterns []string) error {
			targets, err := a.Service().ListTargets(patterns)
			if err != nil {
				return err
			}
			return a.PrintText(map[string][]service.ListedTarget{"targets": targets}, func(out *cliutil.Text) { writeTargetList(out, targets) })
		},
	}
}

func writeTargetList(out *cliutil.Text, targets []service.ListedTarget) {
	if len(targets) == 0 {
		out.Printf("There are no targets. To add some, run mqhk init.\n")
		return
	}
	var table cliutil.Table
	table.Row("TARGET", "PLATFORM", "HOST", "POLICIES", "MODE", "WINDOW")
	for _, t := range targets {
		mode := cmp.Or(string(t.Mode), "-")
		if t.IsExcluded {
			mode = "excluded"
		}
		window := "-"
		if t.WindowSeconds != nil {
			window = humanize.Duration(time.Duration(*t.WindowSeconds) * time.Second)
		}
		table.Row(t.Name, t.Platform, cmp.Or(t.Host, "("+t.Connection+")"), cmp.Or(strings.Join(t.Policies, ", "), "-"), mode, window)
	}
	out.Table(&table)
}
