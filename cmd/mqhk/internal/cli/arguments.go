package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
)

// explainArguments replaces cobra's errors about the arguments of a command and its subcommands,
// which only count them.
func explainArguments(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		explainArguments(sub)
	}
	validate := cmd.Args
	if validate == nil {
		return
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if validate(cmd, args) == nil {
			return checkRequiredFlags(cmd)
		}
		return cliutil.Usagef("%s; see %s --help", argumentProblem(cmd, args, validate), cmd.CommandPath())
	}
}

func checkRequiredFlags(cmd *cobra.Command) error {
	var missing []string
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		if _, isRequired := flag.Annotations[cobra.BashCompOneRequiredFlag]; isRequired && !flag.Changed {
			missing = append(missing, "--"+flag.Name)
		}
	})
	if len(missing) > 0 {
		return cliutil.Usagef("this command needs %s; see %s --help", humanize.List(missing), cmd.CommandPath())
	}
	return nil
}

func argumentProblem(cmd *cobra.Command, args []string, validate cobra.PositionalArgs) string {
	usage := strings.TrimSuffix(cmd.UseLine(), " [flags]")
	accepted := len(args) - 1
	for accepted >= 0 && validate(cmd, args[:accepted]) != nil {
		accepted--
	}
	switch {
	case accepted < 0:
		return "an argument is missing: write " + usage
	case accepted > 0:
		return fmt.Sprintf("unexpected argument %q: write %s", args[accepted], usage)
	case cmd.HasSubCommands():
		return fmt.Sprintf("unknown command %q", args[0])
	case cmd.Flags().Lookup("target") != nil:
		return fmt.Sprintf("unexpected argument %q: to select a target, write --target %[1]s", args[0])
	}
	return fmt.Sprintf("unexpected argument %q", args[0])
}
