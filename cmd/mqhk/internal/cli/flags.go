package cli

import (
	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
)

// addEstateFlag adds only --estate, which selects a directory of simulated systems. It is
// for commands that cannot work on a transcript.
func addEstateFlag(cmd *cobra.Command, source *service.Source) {
	cmd.Flags().StringVar(&source.Estate, "estate", "", "use the simulated queue managers in the estate `DIR`")
}

// addSourceFlags adds --transcript and --estate. Each replaces the configured connections
// as the source of data: with a file of recorded responses, or with simulated systems.
func addSourceFlags(cmd *cobra.Command, source *service.Source, transcriptUsage string) {
	cmd.Flags().StringVar(&source.Transcript, "transcript", "", transcriptUsage)
	addEstateFlag(cmd, source)
	cmd.MarkFlagsMutuallyExclusive("transcript", "estate")
}

func addPolicyFlag(cmd *cobra.Command, names *[]string) {
	cmd.Flags().StringArrayVar(names, "policy", nil, "policy `NAME|FILE`; repeatable (default the configuration's policies, else for a dry run the bundled ones)")
}

func addTargetFlag(cmd *cobra.Command, patterns *[]string) {
	cmd.Flags().StringArrayVar(patterns, "target", nil, "select targets by `PATTERN`, as name or platform/name; repeatable (default all)")
}

// addSelectionFlags adds --policy, --target, --transcript and --estate.
func (a *app) addSelectionFlags(cmd *cobra.Command, selection *service.Selection) {
	addPolicyFlag(cmd, &selection.Policies)
	addTargetFlag(cmd, &selection.Targets)
	addSourceFlags(cmd, &selection.Source, "read the transcript `FILE` instead of connecting to any system")
}

// addVerboseFlag adds --verbose to a command that prints a report.
func addVerboseFlag(cmd *cobra.Command, verbose *bool) {
	cmd.Flags().BoolVarP(verbose, "verbose", "v", false, "show all findings and the details of each target")
}

// invocation describes a plan or run command to the report, which suggests the next one.
func invocation(command string, selection service.Selection, savedPlan string) report.Invocation {
	return report.Invocation{Command: command, Policies: selection.Policies, Targets: selection.Targets,
		Transcript: selection.Transcript, Estate: selection.Estate, SavedPlan: savedPlan}
}

// addPerSegmentFlag adds --verbose to a command that prints ranges of segments.
func addPerSegmentFlag(cmd *cobra.Command, verbose *bool) {
	cmd.Flags().BoolVarP(verbose, "verbose", "v", false, "print one line per segment instead of one per range")
}
