package main

import (
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// cobra/doc reads help texts as Markdown, which would drop asterisks and angle brackets
// and join the lines of a table.
func TestManPageKeepsHelpText(t *testing.T) {
	testrun.Integration(t)
	const prose, table = "Use */5 or *x* with <name>, a_b_c and [x](y).", "  0  done\n  1  failed *\n"
	cmd := &cobra.Command{Use: "tool", Long: prose + "\n" + table + "End."}
	cmd.Flags().Bool("all", false, "match *a* in <dir>")
	dir := t.TempDir()
	if err := writeManPages(cmd, "1.2.3", dir); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(filepath.Join(dir, "tool.1.gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	reader, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	page, err := io.ReadAll(reader)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{prose, ".EX\n" + table, "match *a* in <dir>", "mqhk 1.2.3"} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
}
