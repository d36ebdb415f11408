package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

func (a *app) archiveAdoptCommand() *cobra.Command {
	var filter service.CopyFilter
	var apply, verbose bool
	cmd := &cobra.Command{
		Use:   "adopt [TARGET]",
		Short: "Show copies that the store's key does not authenticate; adopt them with --apply",
		Long: `If a store has encryption_identity, mqhk uses that key to authenticate the
manifest of each copy, so that it can detect a forged copy. Copies and documents
are not authenticated if mqhk 0.1.0 wrote them, or if the store did not have the
key yet. With --apply, this command reads and verifies each such copy, and
authenticates its manifest. The content is not changed.

If a copy does not match its checksum in the ledger, the copy is refused, and the
exit status is 3. If the ledger has no checksum for a copy, the copy is adopted as
it is. Therefore adopt only after an upgrade or a change of keys. At any other
time, a copy that is not authenticated may be a forgery.`,
		Example: `  mqhk archive adopt
  mqhk archive adopt --store vault --apply`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			filter.Targets = args
			result, err := cliutil.WithProgress(a.App, func(s *service.Service) (storeadmin.Adoption, error) {
				return s.AdoptCopies(cmd.Context(), filter, apply)
			})
			if err != nil {
				return err
			}
			if err := a.PrintText(result, func(out *cliutil.Text) { writeAdoption(out, result, apply, verbose) }); err != nil {
				return err
			}
			hasFailed := func(c storeadmin.AdoptedCopy) bool { return c.Outcome == sdk.Failed }
			if len(result.Problems) > 0 || slices.ContainsFunc(result.Copies, hasFailed) {
				return cliutil.Exit(cliutil.ExitCritical, nil)
			}
			return nil
		},
	}
	addPerSegmentFlag(cmd, &verbose)
	addCopyFilterFlags(cmd, &filter)
	cmd.Flags().BoolVar(&apply, "apply", false, "authenticate the manifests (default is a dry run)")
	return cmd
}

func writeAdoption(out *cliutil.Text, result storeadmin.Adoption, applied, verbose bool) {
	if !applied {
		out.Printf("dry run: nothing was changed\n")
	}
	for _, problem := range result.Problems {
		out.Statusf(cliutil.Bad("PROBLEM"), ": %s\n", plaintext.Escape(problem))
	}
	if len(result.Copies) == 0 {
		out.Printf("found no copy to adopt\n")
		return
	}
	labels := map[sdk.State]cliutil.Status{sdk.Planned: cliutil.Warning("would adopt"), sdk.Done: cliutil.Good("adopted"), sdk.Failed: cliutil.Bad("REFUSED")}
	var table cliutil.Table
	for _, group := range repeat.Split(result.Copies, func(previous, c storeadmin.AdoptedCopy) bool {
		return !verbose && describeAdoption(previous) == describeAdoption(c) && repeat.Follows(adoptedName(previous), adoptedName(c))
	}) {
		table.Row(labels[group[0].Outcome], repeat.Range(group, adoptedName)+" "+describeAdoption(group[0]))
	}
	out.Table(&table)
}

func adoptedName(c storeadmin.AdoptedCopy) string {
	if c.Document != nil {
		return c.Document.String()
	}
	return copyName(c.Copy)
}

func describeAdoption(c storeadmin.AdoptedCopy) string {
	evidence := "the ledger has no checksum to compare"
	if c.Outcome == sdk.Failed {
		evidence = c.Problem
	} else if c.Confirmed {
		evidence = "the ledger confirms the checksum"
	}
	return fmt.Sprintf("of %s in store %s: %s", c.QueueManager, c.Store, evidence)
}
