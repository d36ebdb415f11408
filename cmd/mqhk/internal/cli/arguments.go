package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/spelling"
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
		return usageError(cmd, argumentProblem(cmd, args, validate), suggestCommand(cmd))
	}
}

// usageError ends a problem with a suggestion or, if that is empty, with a reference to the help.
func usageError(cmd *cobra.Command, problem, suggestion string) error {
	return cliutil.Usagef("%s; %s", problem, cmp.Or(suggestion, "see "+cmd.CommandPath()+" --help"))
}

// explainFlagError suggests a correction for an unknown flag. cobra reads the flags before the
// arguments, so the cause can also be the mistyped name of the command that has the flag.
func explainFlagError(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	args := cmd.Flags().Args() // those before the flag
	suggestion := suggestCommand(cmd)
	if suggestion != "" || cmd.HasSubCommands() && len(args) > 0 && argumentName(cmd, 0) == "" {
		return usageError(cmd, fmt.Sprintf("unknown command %q", args[0]), suggestion)
	}
	var names []string
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden {
			names = append(names, flag.Name)
		}
	})
	word := cmp.Or(unknown.GetSpecifiedShortnames(), unknown.GetSpecifiedName()) // as in -apply
	found := spelling.Candidates(word, names)
	for i, name := range found {
		found[i] = "--" + name
	}
	return usageError(cmd, err.Error(), spelling.Ask(found))
}

// suggestCommand suggests the subcommands that the first argument of cmd may have meant, or returns "".
func suggestCommand(cmd *cobra.Command) string {
	word := cmd.Flags().Arg(0)
	var names, nested []string
	for _, sub := range cmd.Commands() {
		if sub.Hidden {
			continue
		}
		names = append(names, sub.Name())
		if slices.ContainsFunc(sub.Commands(), func(c *cobra.Command) bool { return c.Name() == word && !isUnder(c, "sim") }) {
			nested = append(nested, sub.Name()+" "+word) // as in "mqhk restore"
		}
	}
	return cmp.Or(spelling.Suggest(word, names), spelling.Ask(nested))
}

// explainUnknownTarget adds a suggestion to the error of a command that has both targets and
// subcommands, such as "mqhk history verfy".
func explainUnknownTarget(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*service.UnknownTargetError](err)
	if !ok || unknown.Pattern != cmd.Flags().Arg(0) {
		return err
	}
	if suggestion := suggestCommand(cmd); suggestion != "" {
		return usageError(cmd, fmt.Sprintf("unknown command or target %q", unknown.Pattern), suggestion)
	}
	return err
}

func checkRequiredFlags(cmd *cobra.Command) error {
	var missing []string
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		if _, isRequired := flag.Annotations[cobra.BashCompOneRequiredFlag]; isRequired && !flag.Changed {
			missing = append(missing, "--"+flag.Name)
		}
	})
	if len(missing) > 0 {
		return usageError(cmd, "this command needs "+humanize.List(missing), suggestCommand(cmd))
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
	case suggestCommand(cmd) != "":
		return fmt.Sprintf("unknown command %q", args[0])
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
