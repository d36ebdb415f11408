package manual

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// These markers enclose the generated example output on a documentation page.
const (
	exampleBegin = "<!-- example: written by MQHK_INTEGRATION=1 go test ./tests/manual -update -->\n```text\n"
	exampleEnd   = "```\n<!-- end of example -->"
)

// docs/guides/report.md shows the plan for an example transcript.
func TestDocsExample(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	var out, stderr bytes.Buffer
	const transcript = "../../examples/qm1.mqt"
	if code := harness.Execute([]string{"plan", "--policy", "conservative", "--transcript", transcript}, &out, &stderr); code != 0 {
		t.Fatalf("exit status %d: %s", code, &stderr)
	}
	report := strings.ReplaceAll(out.String(), transcript, "examples/qm1.mqt")
	checkExample(t, "guides/report.md", 0, report)
}

// The README shows the demo's first night with deletions, and its recoveries.
func TestReadmeDemo(t *testing.T) {
	testrun.Integration(t)
	output := newPageRunner(t, "../README.md").run("mqhk demo")
	var parts []string
	for _, pattern := range []string{
		`(?m)^1\. .*\n=+\n.*\n`,
		`(?m)(^  Wed 02:00 .*\n)+`,
		`(?ms)\n2\. .*^All recoveries were verified\.`,
	} {
		part := regexp.MustCompile(pattern).FindString(output)
		if part == "" {
			t.Fatalf("the output of the demo does not match %s:\n%s", pattern, output)
		}
		parts = append(parts, part)
	}
	checkExample(t, "../README.md", 0, strings.Join(parts, "  ...\n")+"\n")
}

// checkExample compares a generated example on a documentation page with want. The first example
// has the index 0. With -update it rewrites the example.
func checkExample(t *testing.T, name string, index int, want string) {
	t.Helper()
	page := filepath.Join("..", "..", "docs", name)
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	parts := strings.Split(string(text), exampleBegin)
	if len(parts) <= index+1 {
		t.Fatalf("%s has no example %d", page, index)
	}
	example, after, hasEnd := strings.Cut(parts[index+1], exampleEnd)
	switch {
	case !hasEnd:
		t.Fatalf("an example in %s has no end", page)
	case example == want:
	case *harness.Update:
		parts[index+1] = want + exampleEnd + after
		if err := os.WriteFile(page, []byte(strings.Join(parts, exampleBegin)), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("the example in %s is out of date; run with -update", page)
	}
}

// readDocs returns the text of the manual and of the READMEs, keyed by the path from the
// root of the repository, such as "docs/limits.md" or "README.md".
func readDocs(t *testing.T) map[string]string {
	t.Helper()
	pages := map[string]string{}
	for _, pattern := range []string{"docs/*.md", "docs/guides/*.md", "docs/platforms/*.md", "docs/reference/*.md", "docs/development/*.md", "README.md", "examples/README.md"} {
		names, err := fs.Glob(repository, pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			pages[name] = readRepositoryFile(t, name)
		}
	}
	return pages
}

var (
	// commandInCode matches an mqhk command in inline code or at the start of a line. For
	// "mqhk hold add --reason x", group 1 is "hold add" (one or two words) and group 2 is
	// " --reason x".
	commandInCode = lazyregexp.New("(?:^|`|\\$ |\\./)mqhk ((?:[a-z][a-z-]*)(?: [a-z][a-z0-9-]*)?)((?: +(?:[^`|]+))?)")
	// commandInProse matches an mqhk command that is mentioned in a sentence, as in "use
	// mqhk hold add to". Group 1 is "hold add". The first word must be a known command,
	// so that ordinary sentences such as "mqhk deletes logs" do not match.
	commandInProse = lazyregexp.New(`\bmqhk ((?:hold|note|archive|history|status|apply|run|agent|next|demo|recover|rehearse|size|sim)\b(?: [a-z][a-z0-9-]*)?)`)
	// flagPattern matches a long flag. For "--policy", group 1 is "policy".
	flagPattern = lazyregexp.New(`(?:^| )--([a-z][a-z0-9-]*)`)
)

// Every command and flag in the documentation exists.
func TestDocumentedCommandsExist(t *testing.T) {
	root := mqhktest.Commands()
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	root.InitDefaultVersionFlag()
	count := 0
	for page, text := range readDocs(t) {
		inCodeBlock := false
		for i, line := range strings.Split(text, "\n") {
			if strings.HasPrefix(strings.TrimSpace(line), "```") {
				inCodeBlock = !inCodeBlock
			}
			if !inCodeBlock {
				line = " " + line // a sentence that starts with "mqhk" is not a command
			}
			for _, found := range commandInProse.FindAllStringSubmatch(line, -1) {
				if _, problem := findCommand(root, found[1]); problem != "" {
					t.Errorf("%s:%d: mqhk %s: %s", page, i+1, found[1], problem)
				}
			}
			for _, found := range commandInCode.FindAllStringSubmatch(line, -1) {
				count++
				cmd, problem := findCommand(root, found[1])
				if problem != "" {
					t.Errorf("%s:%d: mqhk %s: %s", page, i+1, found[1], problem)
					continue
				}
				for _, flag := range flagPattern.FindAllStringSubmatch(found[2], -1) {
					if cmd.Flag(flag[1]) == nil && cmd.InheritedFlags().Lookup(flag[1]) == nil {
						t.Errorf("%s:%d: mqhk %s has no flag --%s", page, i+1, found[1], flag[1])
					}
				}
			}
		}
	}
	if count < 10 {
		t.Errorf("found only %d commands in the documentation; check the patterns", count)
	}
}

// findCommand returns the command named by one or two words, or a description of the
// problem. A second word that is not a subcommand is accepted if the command takes
// arguments.
func findCommand(root *cobra.Command, words string) (*cobra.Command, string) {
	cmd, rest, err := root.Find(strings.Fields(words))
	switch {
	case err != nil:
		return nil, err.Error()
	case cmd == root:
		return nil, "no such command"
	case cmd.HasSubCommands() && len(rest) > 0 && cmd.ValidateArgs(rest) != nil:
		return nil, "no such subcommand"
	}
	return cmd, ""
}

// transcriptBlock matches a code block that contains a transcript, which is recognized by
// its ">>> QMGR" line.
var transcriptBlock = lazyregexp.New("(?ms)^```\n([^`]*^>>> QMGR .*?)^```$")

// A plan on each example in docs/reference/transcript.md has no critical finding, and deletes the
// segments that the page says it does.
func TestDocumentedTranscriptsAreValid(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	wantDeleted := [][]string{{"AMQA000007"}, {"S0000100.LOG", "S0000101.LOG"}}
	examples := transcriptBlock.FindAllStringSubmatch(readDocs(t)["docs/reference/transcript.md"], -1)
	if len(examples) != len(wantDeleted) {
		t.Fatalf("the page has %d transcripts, want %d", len(examples), len(wantDeleted))
	}
	for i, want := range wantDeleted {
		path := filepath.Join(t.TempDir(), "shown.mqt")
		if err := os.WriteFile(path, []byte(examples[i][1]), 0o600); err != nil {
			t.Fatal(err)
		}
		var out, stderr bytes.Buffer
		if code := harness.Execute([]string{"plan", "--policy", "conservative", "--transcript", path, "--format", "json"}, &out, &stderr); code != 0 {
			t.Fatalf("example %d: exit status %d: %s%s", i+1, code, &stderr, &out)
		}
		var report struct {
			Targets []struct {
				Segments []struct{ Name, Verdict string }
			}
		}
		if err := json.Unmarshal(out.Bytes(), &report); err != nil || len(report.Targets) != 1 {
			t.Fatalf("example %d: want a report with one target: %v\n%s", i+1, err, &out)
		}
		var deleted []string
		for _, segment := range report.Targets[0].Segments {
			if segment.Verdict == "delete" {
				deleted = append(deleted, segment.Name)
			}
		}
		if !slices.Equal(deleted, want) {
			t.Errorf("example %d deletes %v, want %v", i+1, deleted, want)
		}
	}
}
