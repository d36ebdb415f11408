package manual

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// exitCodes explains the exit codes, in order of precedence.
var exitCodes = []struct {
	code    int
	meaning string
}{
	{harness.ExitInterrupted, "The command was interrupted by a signal."},
	{harness.ExitUsage, "The command line or the configuration is invalid."},
	{harness.ExitPlugin, "A plugin failed or could not be started. The other tasks still ran."},
	{harness.ExitFailed, "The command failed."},
	{harness.ExitCritical, "There is a critical finding (see `--fail-on`), a plan was applied only in part, or `mqhk status` found a problem."},
	{harness.ExitActions, "The plan has actions. Only with `mqhk plan --detailed-exitcode`."},
	{0, "Success."},
}

const globalFlagNotes = `
| Directory | Linux and AIX | Windows |
| --- | --- | --- |
| user configuration | '$XDG_CONFIG_HOME/mqhk', else '~/.config/mqhk' | '%AppData%\mqhk' |
| user state | '$XDG_STATE_HOME/mqhk', else '~/.local/state/mqhk' | '%LocalAppData%\mqhk' |

The defaults depend on the user and the working directory, so specify '--config' and '--state' in scripts.
Results go to standard output, the log to standard error.
`

// commonFlags returns the flags that the page describes before the first command.
func commonFlags() *pflag.FlagSet {
	plan, _ := findCommand(mqhktest.Commands(), "plan")
	common := new(pflag.FlagSet)
	for _, name := range []string{"estate", "policy", "target", "transcript"} {
		common.AddFlag(plan.Flags().Lookup(name))
	}
	return common
}

func TestReferenceCLI(t *testing.T) {
	root := mqhktest.Commands()
	root.InitDefaultCompletionCmd()
	var page strings.Builder
	page.WriteString("`mqhk help COMMAND` prints the same text. " +
		"[Global flags](#global-flags) and [exit codes](#exit-codes) apply to all commands.\n")
	writeContents(&page, root)
	page.WriteString("\n## Global flags\n")
	described := descriptions{}
	writeFlags(&page, root.PersistentFlags(), described, "[Global flags](#global-flags)")
	page.WriteString(backquoted(globalFlagNotes))
	page.WriteString("\n## Common flags\n\nSeveral commands have these flags.\n")
	writeFlags(&page, commonFlags(), described, "[Common flags](#common-flags)")
	page.WriteString("\n## Exit codes\n\nIf several codes apply, the first one in the table is used. " +
		"[mqhk eligible](#mqhk-eligible) has its own codes.\n")
	writeTableHeader(&page, "Code", "Meaning")
	for _, exit := range exitCodes {
		writeTableRow(&page, fmt.Sprint(exit.code), exit.meaning)
	}
	for _, cmd := range documentedSubcommands(root) {
		writeCommand(&page, cmd, described)
	}
	checkReferencePage(t, "cli.md", "Command reference", "the help texts in cmd/mqhk/internal/cli", page.String())
}

// documentedSubcommands returns the subcommands of cmd that are visible or marked as documented.
// It omits those of "mqhk completion", whose long texts come from cobra.
func documentedSubcommands(cmd *cobra.Command) []*cobra.Command {
	var commands []*cobra.Command
	for _, sub := range cmd.Commands() {
		_, isDocumented := sub.Annotations["documented"]
		if (sub.IsAvailableCommand() || isDocumented) && cmd.Name() != "completion" {
			commands = append(commands, sub)
		}
	}
	return commands
}

func commandLink(text string, cmd *cobra.Command) string {
	return fmt.Sprintf("[%s](#%s)", text, headingAnchor(cmd.CommandPath()))
}

func writeContents(w io.Writer, root *cobra.Command) {
	writeTableHeader(w, "Command", "Purpose", "Subcommands")
	for _, cmd := range documentedSubcommands(root) {
		var links []string
		for _, sub := range documentedSubcommands(cmd) {
			links = append(links, commandLink(sub.Name(), sub))
		}
		writeTableRow(w, commandLink(cmd.Name(), cmd), markdownText(cmd.Short), strings.Join(links, ", "))
	}
}

// writeCommand writes the section of cmd and those of its subcommands.
func writeCommand(w io.Writer, cmd *cobra.Command, described descriptions) {
	path := cmd.CommandPath()
	fmt.Fprintf(w, "\n%s %s\n\n", strings.Repeat("#", len(strings.Fields(path))), path)
	usage := strings.TrimSuffix(cmd.UseLine(), " [flags]")
	if cmd.Name() == "completion" {
		fmt.Fprintf(w, "`%s bash|zsh|fish|powershell`\n\n%s Add `--help` for installation instructions.\n", path, sentence(cmd.Short))
		return
	}
	if usage != path {
		fmt.Fprintf(w, "`%s`\n\n", usage)
	}
	if cmd.Long == "" {
		fmt.Fprintln(w, helpText(sentence(cmd.Short)))
	} else {
		writeLongHelp(w, cmd.Long)
	}
	writeFlags(w, cmd.LocalFlags(), described, "As for "+commandLink(strings.TrimPrefix(path, "mqhk "), cmd))
	if cmd.Example != "" {
		fmt.Fprintf(w, "\n```sh\n%s\n```\n", helpIndent.ReplaceAllString(strings.Trim(cmd.Example, "\n"), ""))
	}
	for _, sub := range documentedSubcommands(cmd) {
		writeCommand(w, sub, described)
	}
}

var (
	helpIndent = lazyregexp.New(`(?m)^  `)
	// indentedLines matches a table or a list in a help text.
	indentedLines = lazyregexp.New(`(?m)(?:^  .*\n?)+`)
	quotedCommand = lazyregexp.New(`"(mqhk\s[^"]*)"`)
	flagInText    = lazyregexp.New(`(^|[\s(])(--[a-z][a-z-]*)`)
)

// helpText converts help text to Markdown, with commands and flags as inline code.
func helpText(text string) string {
	text = quotedCommand.ReplaceAllStringFunc(text, func(command string) string {
		return "`" + strings.Join(strings.Fields(strings.Trim(command, `"`)), " ") + "`"
	})
	return markdownText(codeOrText.ReplaceAllStringFunc(text, func(part string) string {
		if strings.HasPrefix(part, "`") {
			return part
		}
		return flagInText.ReplaceAllString(part, "$1`$2`")
	}))
}

// writeLongHelp writes a help text. Its indented lines become code blocks.
func writeLongHelp(w io.Writer, text string) {
	var parts []string
	indented := indentedLines.FindAllString(text, -1)
	for i, prose := range indentedLines.Split(text, -1) {
		if prose = strings.TrimSpace(prose); prose != "" {
			parts = append(parts, helpText(prose))
		}
		if i < len(indented) {
			parts = append(parts, "```text\n"+helpIndent.ReplaceAllString(strings.TrimRight(indented[i], "\n"), "")+"\n```")
		}
	}
	fmt.Fprintln(w, strings.Join(parts, "\n\n"))
}

// writeFlags writes a table of flags. link is how later sections refer to this one.
func writeFlags(w io.Writer, flags *pflag.FlagSet, described descriptions, link string) {
	var rows []namedRow
	flags.VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden {
			rows = append(rows, namedRow{name: "`--" + flag.Name + "`", cells: flagCells(flag)})
		}
	})
	described.writeTable(w, link, []string{"Flag", "Description"}, rows)
}

func flagCells(flag *pflag.Flag) []string {
	value, usage := pflag.UnquoteUsage(flag)
	name := "--" + flag.Name
	if flag.Shorthand != "" {
		name = "-" + flag.Shorthand + ", " + name
	}
	if value != "" && flag.Value.Type() != "count" {
		name += " " + value
	}
	usage = helpText(usage)
	switch flag.DefValue {
	case "", "0", "0s", "false", "[]":
	default:
		usage += " (default `" + flag.DefValue + "`)"
	}
	return []string{markdownText("`" + name + "`"), usage}
}
