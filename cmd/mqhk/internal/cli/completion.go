package cli

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// completionTimeout keeps a shared ledger that does not respond from blocking the shell.
const completionTimeout = 2 * time.Second

// lister returns the values of an argument or a flag. args are the arguments before it.
type lister func(ctx context.Context, c service.Completer, args []string) []cobra.Completion

// addCompletions sets the shell completion of a command and its subcommands. Flags are
// recognized by their names, and arguments by their names in the usage line.
func (a *app) addCompletions(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		a.addCompletions(sub)
	}
	register := func(flag *pflag.Flag) {
		if complete := a.flagCompletion(cmd, flag.Name); complete != nil {
			_ = cmd.RegisterFlagCompletionFunc(flag.Name, complete) // fails only if the flag has its own
		}
	}
	cmd.Flags().VisitAll(register)
	cmd.PersistentFlags().VisitAll(register)
	if cmd.ValidArgsFunction == nil && !isUnder(cmd, "sim") {
		cmd.ValidArgsFunction = a.completeArgument
	}
}

// flagCompletion returns nil if the shell should offer files, or the flag has no value.
func (a *app) flagCompletion(cmd *cobra.Command, name string) cobra.CompletionFunc {
	oneOf := func(values ...string) cobra.CompletionFunc {
		return cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)
	}
	if isUnder(cmd, "sim") { // its names are not those of the configuration
		return nil
	}
	switch name {
	case "target", "like":
		return a.completeWith(listTargets, cobra.ShellCompDirectiveNoFileComp)
	case "policy":
		return a.completeWith(listPolicies, cobra.ShellCompDirectiveDefault)
	case "store":
		return a.completeWith(listStores, cobra.ShellCompDirectiveNoFileComp)
	case "for":
		return oneOf("restart", "media")
	case "fail-on":
		return oneOf("warning", "critical", "never")
	case "log-level":
		return oneOf("debug", "info", "warn", "error")
	case "log-format":
		return oneOf("tint", "json")
	case "format":
		return completeFormats
	}
	return nil
}

// completeArgument completes the argument that follows args.
func (a *app) completeArgument(cmd *cobra.Command, args []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var list lister
	directive := cobra.ShellCompDirectiveNoFileComp
	switch name := argumentName(cmd, len(args)); {
	case name == "":
		return nil, directive
	case name == "TARGET", name == "PATTERN", isUnder(cmd, "history", "selftest", "target accept", "target retire"):
		list = listTargets
	case isUnder(cmd, "hold lift"):
		list = listHolds
	case isUnder(cmd, "note end") && name == "ID":
		list = listNotes
	case isUnder(cmd, "policy show", "policy diff"):
		list = listPolicies
		directive = cobra.ShellCompDirectiveDefault
	default:
		return nil, cobra.ShellCompDirectiveDefault
	}
	return a.completeWith(list, directive)(cmd, args, prefix)
}

// argumentName returns the name that the usage line has for the argument with an index, such as
// TARGET for "give-up TARGET... --before TIME". It returns "" if there is no such argument.
func argumentName(cmd *cobra.Command, index int) string {
	arguments, _, _ := strings.Cut(cmd.Use, " --")
	for i, word := range strings.Fields(arguments)[1:] {
		if i == index || strings.HasSuffix(word, "...") {
			return strings.Trim(word, "[].")
		}
	}
	return ""
}

// completeWith returns a function that offers the values that begin with the typed text.
func (a *app) completeWith(list lister, directive cobra.ShellCompDirective) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
		a.Log = slog.New(slog.DiscardHandler) // a message would land in the middle of the command line
		a.limitFallback(cmd, args)
		var source service.Source
		source.Transcript, _ = cmd.Flags().GetString("transcript") // empty if the command has no such flag
		source.Estate, _ = cmd.Flags().GetString("estate")
		ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
		defer cancel()
		values := list(ctx, a.Service().Completer(source), args)
		return slices.DeleteFunc(values, func(value string) bool { return !strings.HasPrefix(value, prefix) }), directive
	}
}

// described returns a value with a description. Both may come from a file or a target.
func described(value, format string, args ...any) cobra.Completion {
	return cobra.CompletionWithDesc(plaintext.Escape(value), plaintext.Escape(fmt.Sprintf(format, args...)))
}

func listTargets(ctx context.Context, c service.Completer, args []string) []cobra.Completion {
	var values []cobra.Completion
	for _, t := range c.Targets(ctx) {
		if !slices.Contains(args, t.Name) {
			values = append(values, described(t.Name, "%s", t.Platform))
		}
	}
	return values
}

func listHolds(ctx context.Context, c service.Completer, _ []string) []cobra.Completion {
	var values []cobra.Completion
	for _, h := range c.Holds(ctx) {
		values = append(values, described(strconv.FormatInt(h.ID, 10), "%s: %s", h.Target, h.Reason))
	}
	return values
}

// listNotes returns the IDs of the notes on the target in the first argument.
func listNotes(ctx context.Context, c service.Completer, args []string) []cobra.Completion {
	var values []cobra.Completion
	for _, n := range c.Notes(ctx, args[0]) {
		values = append(values, described(strconv.FormatInt(n.ID, 10), "%s of %s%s", n.Kind, formatTime(n.At, time.UTC), colonPrefixed(n.Text)))
	}
	return values
}

func listPolicies(_ context.Context, c service.Completer, _ []string) []cobra.Completion {
	return c.Policies()
}

func listStores(_ context.Context, c service.Completer, _ []string) []cobra.Completion {
	return c.Stores()
}

// completeFormats is the shell completion function for --format.
func completeFormats(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	formats := []string{"text", "json"}
	if _, ok := cmd.Annotations[annotationReport]; ok {
		formats = append(formats, "markdown", "html", "script")
	}
	if _, ok := cmd.Annotations[annotationCSV]; ok {
		formats = append(formats, "csv")
	}
	if _, ok := cmd.Annotations[annotationNagios]; ok {
		formats = append(formats, formatNagios)
	}
	return formats, cobra.ShellCompDirectiveNoFileComp
}
