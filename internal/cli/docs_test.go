package cli

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/plugins/schema"
	"github.com/mqhk/mqhk/policies"
)

// These tests check that the documentation agrees with the code: its example output,
// commands, flags, configurations, transcripts and tables of settings.

var update = flag.Bool("update", false, "update the generated sections in docs")

// These markers enclose the generated example output on a documentation page.
const (
	exampleBegin = "<!-- example: written by go test ./internal/cli -update -->\n```text\n"
	exampleEnd   = "```\n<!-- end of example -->"
)

// The example report in docs/report.md matches the output for the README example.
func TestDocsExample(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	orders := filepath.Join("..", "..", "examples", "orders.mqt")
	var out, stderr bytes.Buffer
	if code := execute([]string{"plan", "--policy", "conservative", "--transcript", orders}, &out, &stderr); code != 0 {
		t.Fatalf("exit status %d: %s", code, &stderr)
	}
	want, _, found := strings.Cut(out.String(), "About this run\n")
	if !found {
		t.Fatal("the report does not end with a section about the run")
	}
	checkExample(t, "report.md", want)
}

// checkExample compares the generated example on a documentation page with want. With
// -update it rewrites the example.
func checkExample(t *testing.T, name, want string) {
	t.Helper()
	page := filepath.Join("..", "..", "docs", name)
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, hasBegin := strings.Cut(string(text), exampleBegin)
	example, after, hasEnd := strings.Cut(rest, exampleEnd)
	switch {
	case !hasBegin || !hasEnd:
		t.Fatalf("%s has no example markers", page)
	case example == want:
	case *update:
		if err := os.WriteFile(page, []byte(before+exampleBegin+want+exampleEnd+after), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("the example in %s is out of date; run with -update", page)
	}
}

// readDocs returns the text of the documentation pages and READMEs, keyed by parent
// directory and file name, such as "docs/apply.md" or "../README.md".
func readDocs(t *testing.T) map[string]string {
	t.Helper()
	root := filepath.Join("..", "..")
	names, err := filepath.Glob(filepath.Join(root, "docs", "*.md"))
	if err != nil || len(names) == 0 {
		t.Fatal(names, err)
	}
	pages := map[string]string{}
	for _, name := range append(names, filepath.Join(root, "README.md"), filepath.Join(root, "examples", "README.md")) {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		pages[filepath.Base(filepath.Dir(name))+"/"+filepath.Base(name)] = string(text)
	}
	return pages
}

var (
	// commandInCode matches an mqhk command in inline code or at the start of a line. For
	// "mqhk hold add --reason x", group 1 is "hold add" (one or two words) and group 2 is
	// " --reason x".
	commandInCode = regexp.MustCompile("(?:^|`|\\$ |\\./)mqhk ((?:[a-z][a-z-]*)(?: [a-z][a-z-]*)?)((?: +(?:[^`|]+))?)")
	// commandInProse matches an mqhk command that is mentioned in a sentence, as in "use
	// mqhk hold add to". Group 1 is "hold add". The first word must be a known command,
	// so that ordinary sentences such as "mqhk deletes logs" do not match.
	commandInProse = regexp.MustCompile(`\bmqhk ((?:hold|note|archive|history|status|apply|run|agent|next|demo|recover|rehearse|size|sim)\b(?: [a-z][a-z-]*)?)`)
	// flagPattern matches a long flag. For "--policy", group 1 is "policy".
	flagPattern = regexp.MustCompile(`(?:^| )--([a-z][a-z-]*)`)
)

// Every command and flag in the documentation exists. Lines that say "not there yet"
// describe planned features and are skipped.
func TestDocumentedCommandsExist(t *testing.T) {
	root := newTestApp().rootCommand()
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	root.InitDefaultVersionFlag()
	count := 0
	for page, text := range readDocs(t) {
		for i, line := range strings.Split(text, "\n") {
			if strings.Contains(line, "not there yet") {
				continue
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

// hclBlock matches a Markdown code block of configuration.
var hclBlock = regexp.MustCompile("(?ms)^```hcl\n(.*?)^```$")

// The configuration examples in the documentation are valid for the built-in plugins,
// connections and stores.
func TestDocumentedConfigurationsAreValid(t *testing.T) {
	for page, minExamples := range map[string]int{"docs/policies.md": 4, "docs/multiplatforms.md": 3, "docs/apply.md": 1, "docs/zos.md": 2, "../README.md": 1} {
		examples := hclBlock.FindAllStringSubmatch(readDocs(t)[page], -1)
		complete := slices.DeleteFunc(examples, func(e []string) bool {
			// Leave out deliberately invalid examples, and fragments that have no quoted text.
			return strings.Contains(e[1], "# ERROR") || !strings.Contains(e[1], " \"")
		})
		if len(complete) < minExamples {
			t.Errorf("%s has %d complete examples, want at least %d", page, len(complete), minExamples)
		}
		for _, example := range complete {
			path := filepath.Join(t.TempDir(), "example.hcl")
			if err := os.WriteFile(path, []byte(example[1]), 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := policies.Load(newTestApp().Service().Checks(), path); err != nil {
				t.Errorf("%s: %v in\n%s", page, err, example[1])
			}
		}
	}
}

// transcriptBlock matches a code block that contains a transcript, which is recognized by
// its ">>> QMGR" line.
var transcriptBlock = regexp.MustCompile("(?ms)^```\n([^`]*^>>> QMGR .*?)^```$")

// A plan on each example in docs/transcript.md has no critical finding, and deletes the
// segments that the page says it does.
func TestDocumentedTranscriptsAreValid(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	wantDeleted := [][]string{{"AMQA000007"}, {"S0000100.LOG", "S0000101.LOG"}}
	examples := transcriptBlock.FindAllStringSubmatch(readDocs(t)["docs/transcript.md"], -1)
	if len(examples) != len(wantDeleted) {
		t.Fatalf("the page has %d transcripts, want %d", len(examples), len(wantDeleted))
	}
	for i, want := range wantDeleted {
		path := filepath.Join(t.TempDir(), "shown.mqt")
		if err := os.WriteFile(path, []byte(examples[i][1]), 0o600); err != nil {
			t.Fatal(err)
		}
		var out, stderr bytes.Buffer
		if code := execute([]string{"plan", "--policy", "conservative", "--transcript", path, "--format", "json"}, &out, &stderr); code != 0 {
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

// settingRow matches a row of a Markdown table of settings, such as:
//
//	| `kind1` `kind2` | `setting_name` | remaining | cells |
//
// Group 1 is the kinds of connection or store that have the setting, and may be empty.
// Group 2 is the setting's name and group 3 the remaining cells.
var settingRow = regexp.MustCompile("(?m)^\\| ((?:`[a-z]+`(?: `[a-z]+`)*)?)(?: \\| |\\| )?`([a-z_]+)` \\|(.*)\\|$")

// The documentation lists exactly the settings of every connection, store and plugin,
// with their defaults and limits.
func TestDocumentedSettingsMatchSchemas(t *testing.T) {
	page := readDocs(t)["docs/policies.md"]
	between := func(from, to string) string {
		t.Helper()
		_, rest, found := strings.Cut(page, from)
		text, _, hasEnd := strings.Cut(rest, to)
		if !found || !hasEnd {
			t.Fatalf("the page has nothing between %q and %q", from, to)
		}
		return text
	}
	checks := newTestApp().Service().Checks()
	plugins := checks.Plugins
	checkSettingsTable(t, "connection", checks.Connections, between("\n## connection\n", "\n## "))
	checkSettingsTable(t, "store", checks.Stores, between("The other settings are those of the kind:", "\n## "))
	for name, endMarker := range map[string]string{"journal": "\nThe settings of ", "archive": "\n## "} {
		// The tables of plugins have no column for the kind, so insert the plugin's name
		// as the first cell.
		text := strings.ReplaceAll(between("The settings of `"+name+"`", endMarker), "\n| `", "\n| `"+name+"` | `")
		checkSettingsTable(t, "plugin", map[string]schema.Schema{name: plugins[name]}, text)
	}
}

// checkSettingsTable compares the tables in text with the schemas, which are keyed by
// kind. A row without a kind belongs to the kind above it.
func checkSettingsTable(t *testing.T, category string, kinds map[string]schema.Schema, text string) {
	t.Helper()
	// documented maps "kind.setting" to the remaining cells of the setting's row.
	documented := map[string]string{}
	kind := ""
	for _, row := range settingRow.FindAllStringSubmatch(text, -1) {
		if row[1] != "" {
			kind = row[1]
		}
		for _, name := range strings.Fields(strings.ReplaceAll(kind, "`", "")) {
			documented[name+"."+row[2]] = row[3]
		}
	}
	for name, s := range kinds {
		for _, field := range s.Fields {
			key := name + "." + field.Name
			row, ok := documented[key]
			delete(documented, key)
			if !ok {
				t.Errorf("%s %s: setting %s is not documented", category, name, field.Name)
			}
			for _, word := range expectedWords(field) {
				if ok && !strings.Contains(row, word) {
					t.Errorf("%s %s: the row of %s does not contain %s:%s", category, name, field.Name, word, row)
				}
			}
		}
	}
	if len(documented) > 0 {
		t.Errorf("%s: documented settings do not exist: %v", category, slices.Sorted(maps.Keys(documented)))
	}
}

// expectedWords returns the default and the limits of field as its table row must show
// them.
func expectedWords(field schema.Field) []string {
	var words []string
	formatDuration := func(d time.Duration) string {
		for _, unit := range []struct {
			size time.Duration
			name string
		}{{24 * time.Hour, "d"}, {time.Hour, "h"}, {time.Minute, "m"}} {
			if d >= unit.size && d%unit.size == 0 {
				return fmt.Sprintf("%d%s", d/unit.size, unit.name)
			}
		}
		return fmt.Sprintf("%ds", d/time.Second)
	}
	switch value := field.Default.(type) {
	case nil:
	case time.Duration:
		words = append(words, "`\""+formatDuration(value)+"\"`")
	default:
		words = append(words, fmt.Sprintf("`%v`", value))
	}
	if field.Required {
		words = append(words, "required")
	}
	if field.Min == 0 && field.Max == 0 {
		return words
	}
	for _, bound := range []int64{field.Min, field.Max} {
		if field.Kind == schema.Duration {
			words = append(words, "`"+formatDuration(time.Duration(bound))+"`")
		} else {
			words = append(words, fmt.Sprint(bound))
		}
	}
	return words
}
