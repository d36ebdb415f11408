// Command gendist writes the man pages and shell completions of a release to DIR/man1
// and DIR/completions. It is a separate program so that mqhk does not contain cobra/doc.
//
// Usage:
//
//	go run ./cmd/mqhk/internal/cli/gendist VERSION DIR
package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: gendist VERSION DIR")
		os.Exit(2)
	}
	if err := generate(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "gendist:", err)
		os.Exit(1)
	}
}

func generate(version, dir string) error {
	man := filepath.Join(dir, "man1")
	completions := filepath.Join(dir, "completions")
	// Remove the pages of an earlier run, which may include commands that no longer exist.
	if err := errors.Join(os.RemoveAll(man), os.MkdirAll(man, 0o755), os.MkdirAll(completions, 0o755)); err != nil {
		return err
	}
	root := cli.Commands()
	root.InitDefaultCompletionCmd()
	root.DisableAutoGenTag = true
	return errors.Join(
		root.GenBashCompletionFileV2(filepath.Join(completions, "mqhk.bash"), true),
		root.GenZshCompletionFile(filepath.Join(completions, "_mqhk")),
		root.GenFishCompletionFile(filepath.Join(completions, "mqhk.fish"), true),
		writeManPages(root, version, man),
	)
}

// writeManPages writes a compressed page for cmd and for each of its visible subcommands.
func writeManPages(cmd *cobra.Command, version, dir string) error {
	cmd.Long = toMarkdown(cmd.Long)
	cmd.NonInheritedFlags().VisitAll(func(flag *pflag.Flag) { flag.Usage = markup.ReplaceAllString(flag.Usage, `\$0`) })
	var page bytes.Buffer
	compressor := gzip.NewWriter(&page)
	header := &doc.GenManHeader{Section: "1", Source: "mqhk " + version, Manual: "mqhk manual"}
	if err := errors.Join(doc.GenMan(cmd, header, compressor), compressor.Close()); err != nil {
		return err
	}
	name := strings.ReplaceAll(cmd.CommandPath(), " ", "-") + ".1.gz"
	if err := os.WriteFile(filepath.Join(dir, name), page.Bytes(), 0o644); err != nil {
		return err
	}
	for _, sub := range cmd.Commands() {
		if !sub.IsAvailableCommand() {
			continue
		}
		if err := writeManPages(sub, version, dir); err != nil {
			return err
		}
	}
	return nil
}

// markup matches the characters that Markdown would interpret.
var markup = regexp.MustCompile(`[\\*_<>\[\]]`)

// toMarkdown converts a plain help text to the Markdown that cobra/doc expects. Indented
// lines are tables or commands, and keep their layout.
func toMarkdown(text string) string {
	var out strings.Builder
	inBlock := false
	for line := range strings.SplitSeq(text+"\n", "\n") { // the added empty line ends a final block
		if indented := strings.HasPrefix(line, " ") || strings.HasPrefix(line, "\t"); indented != inBlock {
			inBlock = indented
			out.WriteString("\n```\n")
		}
		if !inBlock {
			line = markup.ReplaceAllString(line, `\$0`)
		}
		out.WriteString(line + "\n")
	}
	return strings.TrimSpace(out.String())
}
