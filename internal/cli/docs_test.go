package cli

import (
	"bytes"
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

	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/plugins/schema"
	"github.com/mqhk/mqhk/policies"
)

var update = flag.Bool("update", false, "write the example in docs/report.md")

const (
	exampleBegin = "<!-- example: written by go test ./internal/cli -update -->\n```text\n"
	exampleEnd   = "```\n<!-- end of example -->"
)

// The report that docs/report.md explains is what the program prints for the
// example of the README.
func TestDocsExample(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	orders := filepath.Join("..", "..", "examples", "orders.mqt")
	var out, problems bytes.Buffer
	if code := execute([]string{"plan", "--policy", "conservative", "--transcript", orders}, &out, &problems); code != 0 {
		t.Fatalf("exit status %d: %s", code, &problems)
	}
	want, _, found := strings.Cut(out.String(), "About this run\n")
	if !found {
		t.Fatal("the report does not end with a section about the run")
	}
	checkExample(t, "report.md", want)
}

// checkExample compares what a page of docs shows with what is printed.
func checkExample(t *testing.T, name, want string) {
	t.Helper()
	page := filepath.Join("..", "..", "docs", name)
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, begins := strings.Cut(string(text), exampleBegin)
	example, after, ends := strings.Cut(rest, exampleEnd)
	switch {
	case !begins || !ends:
		t.Fatalf("%s has no example between its marks", page)
	case example == want:
	case *update:
		if err := os.WriteFile(page, []byte(before+exampleBegin+want+exampleEnd+after), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("the example in %s is not what is printed; run with -update", page)
	}
}

// manual gives the pages that tell people what to type, by name. The page of
// findings is the catalogue.
func manual(t *testing.T) map[string]string {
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
	// typed is a command as it is typed: in code, or at the start of a line.
	typed = regexp.MustCompile("(?:^|`|\\$ |\\./)mqhk ((?:[a-z][a-z-]*)(?: [a-z][a-z-]*)?)((?: +(?:[^`|]+))?)")
	// spoken is a command of the plan for this program that prose may name.
	spoken = regexp.MustCompile(`\bmqhk ((?:hold|note|archive|history|status|apply|run|agent|next|demo|recover|rehearse|size|sim)\b(?: [a-z][a-z-]*)?)`)
	// flagged is a flag of a command line.
	flagged = regexp.MustCompile(`(?:^| )--([a-z][a-z-]*)`)
)

// There is every command and every flag that the manual tells people to type,
// or the line says that it is not there yet.
func TestManualNamesCommandsThatThereAre(t *testing.T) {
	root := newTestApp().root()
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	root.InitDefaultVersionFlag()
	count := 0
	for page, text := range manual(t) {
		for i, line := range strings.Split(text, "\n") {
			if strings.Contains(line, "not there yet") {
				continue
			}
			for _, found := range spoken.FindAllStringSubmatch(line, -1) {
				if _, problem := command(root, found[1]); problem != "" {
					t.Errorf("%s:%d: mqhk %s: %s", page, i+1, found[1], problem)
				}
			}
			for _, found := range typed.FindAllStringSubmatch(line, -1) {
				count++
				cmd, problem := command(root, found[1])
				if problem != "" {
					t.Errorf("%s:%d: mqhk %s: %s", page, i+1, found[1], problem)
					continue
				}
				for _, flag := range flagged.FindAllStringSubmatch(found[2], -1) {
					if cmd.Flag(flag[1]) == nil && cmd.InheritedFlags().Lookup(flag[1]) == nil {
						t.Errorf("%s:%d: mqhk %s has no flag --%s", page, i+1, found[1], flag[1])
					}
				}
			}
		}
	}
	if count < 10 {
		t.Errorf("the manual has %d commands: are they found?", count)
	}
}

// command finds the command of one or two words, and says what is wrong with
// them. A second word that is no subcommand is an argument, where the command
// takes any.
func command(root *cobra.Command, words string) (*cobra.Command, string) {
	cmd, rest, err := root.Find(strings.Fields(words))
	switch {
	case err != nil:
		return nil, err.Error()
	case cmd == root:
		return nil, "there is no such command"
	case cmd.HasSubCommands() && len(rest) > 0 && cmd.ValidateArgs(rest) != nil:
		return nil, "there is no such subcommand"
	}
	return cmd, ""
}

var hclBlock = regexp.MustCompile("(?ms)^```hcl\n(.*?)^```$")

// What the pages show as a configuration is one to this program, with the
// plugins, connections and stores that there are.
func TestManualConfigurationsAreValid(t *testing.T) {
	for page, least := range map[string]int{"docs/policies.md": 4, "docs/multiplatforms.md": 3, "docs/apply.md": 1, "docs/smds.md": 1, "docs/zos.md": 2, "../README.md": 1} {
		examples := hclBlock.FindAllStringSubmatch(manual(t)[page], -1)
		whole := slices.DeleteFunc(examples, func(e []string) bool {
			return strings.Contains(e[1], "# ERROR") || !strings.Contains(e[1], " \"") // a mistake, a part
		})
		if len(whole) < least {
			t.Errorf("%s has %d examples", page, len(whole))
		}
		for _, example := range whole {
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

// shownTranscript is a block of a page that declares a queue manager.
var shownTranscript = regexp.MustCompile("(?ms)^```\n([^`]*^>>> QMGR .*?)^```$")

// What docs/transcript.md shows as a transcript is one as it stands there: a plan
// can be made on it, and on Multiplatforms a good one.
func TestManualTranscriptsAreWhole(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	shown := shownTranscript.FindAllStringSubmatch(manual(t)["docs/transcript.md"], -1)
	if len(shown) != 2 {
		t.Fatalf("the page has %d transcripts", len(shown))
	}
	for i, want := range []struct {
		code int
		says string
	}{
		{cliutil.ExitCritical, "CRITICAL"}, // the format: a few blocks of IBM i
		{0, "S0000100.LOG .. S0000101.LOG       2  32.0 MiB  online   delete"},
	} {
		path := filepath.Join(t.TempDir(), "shown.mqt")
		if err := os.WriteFile(path, []byte(shown[i][1]), 0o600); err != nil {
			t.Fatal(err)
		}
		var out, problems strings.Builder
		if code := execute([]string{"plan", "--policy", "conservative", "--transcript", path}, &out, &problems); code != want.code || !strings.Contains(out.String(), want.says) {
			t.Errorf("exit status %d, want %d with %q: %s%s", code, want.code, want.says, &problems, &out)
		}
	}
}

// settingRow is a row of a table of settings in docs/policies.md: the kinds or
// nothing, the setting, and what stands behind it.
var settingRow = regexp.MustCompile("(?m)^\\| ((?:`[a-z]+`(?: `[a-z]+`)*)?)(?: \\| |\\| )?`([a-z_]+)` \\|(.*)\\|$")

// docs/policies.md names every setting of every connection, store and plugin,
// with its default and its bounds, and none that there is not.
func TestManualNamesSettings(t *testing.T) {
	page := manual(t)["docs/policies.md"]
	part := func(from, to string) string {
		t.Helper()
		_, rest, found := strings.Cut(page, from)
		text, _, ends := strings.Cut(rest, to)
		if !found || !ends {
			t.Fatalf("the page has nothing between %q and %q", from, to)
		}
		return text
	}
	checks := newTestApp().Service().Checks()
	plugins := checks.Plugins
	holdSettings(t, "connection", checks.Connections, part("\n## connection\n", "\n## "))
	holdSettings(t, "store", checks.Stores, part("The other settings are those of the kind:", "\n## "))
	for name, ends := range map[string]string{"journal": "\nThe settings of ", "archive": "\n## "} {
		text := strings.ReplaceAll(part("The settings of `"+name+"`", ends), "\n| `", "\n| `"+name+"` | `")
		holdSettings(t, "plugin", map[string]schema.Schema{name: plugins[name]}, text)
	}
	_, table, _ := strings.Cut(manual(t)["docs/smds.md"], "\n## Settings\n")
	holdSettings(t, "plugin", map[string]schema.Schema{"smdsexpand": plugins["smdsexpand"]}, strings.ReplaceAll(table, "\n| `", "\n| `smdsexpand` | `"))
}

// holdSettings holds the tables of a part of the page against schemas by kind. A
// row without a kind is of the kind above it.
func holdSettings(t *testing.T, what string, kinds map[string]schema.Schema, text string) {
	t.Helper()
	said := map[string]string{}
	kind := ""
	for _, row := range settingRow.FindAllStringSubmatch(text, -1) {
		if row[1] != "" {
			kind = row[1]
		}
		for _, name := range strings.Fields(strings.ReplaceAll(kind, "`", "")) {
			said[name+"."+row[2]] = row[3]
		}
	}
	for name, s := range kinds {
		for _, field := range s.Fields {
			key := name + "." + field.Name
			row, ok := said[key]
			delete(said, key)
			if !ok {
				t.Errorf("%s %s: the page does not name %s", what, name, field.Name)
			}
			for _, word := range wordsOf(field) {
				if ok && !strings.Contains(row, word) {
					t.Errorf("%s %s: of %s the page does not say %s:%s", what, name, field.Name, word, row)
				}
			}
		}
	}
	if len(said) > 0 {
		t.Errorf("%s: there is none of %v", what, slices.Sorted(maps.Keys(said)))
	}
}

// wordsOf are what a row says of a setting: its default and its bounds.
func wordsOf(field schema.Field) []string {
	var words []string
	span := func(d time.Duration) string {
		for _, unit := range []struct {
			of   time.Duration
			name string
		}{{24 * time.Hour, "d"}, {time.Hour, "h"}, {time.Minute, "m"}} {
			if d >= unit.of && d%unit.of == 0 {
				return fmt.Sprintf("%d%s", d/unit.of, unit.name)
			}
		}
		return fmt.Sprintf("%ds", d/time.Second)
	}
	switch value := field.Default.(type) {
	case nil:
	case time.Duration:
		words = append(words, "`\""+span(value)+"\"`")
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
			words = append(words, "`"+span(time.Duration(bound))+"`")
		} else {
			words = append(words, fmt.Sprint(bound))
		}
	}
	return words
}
