package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/plugins/conformance"
)

// The commands of docs/plugins.md lead from an empty directory to a plugin that plans on
// the simulator, and the generated code passes gofmt and go vet. GOPROXY=off checks that
// no step needs the network. See pageRunner in docs_commands_test.go.
func TestPluginsPage(t *testing.T) {
	skipIfShort(t)
	runner := newPageRunner(t, "plugins.md")
	t.Setenv("GOFLAGS", "-ldflags=-w") // linking without debug information is faster
	t.Setenv("GOPROXY", "off")
	checkout, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	// Adapt the commands of the page to the test. Each command runs in a new shell, where
	// "cd" would have no lasting effect, so it changes runner.dir and is replaced by a
	// no-op.
	runner.rewrite = func(text string) string {
		text = strings.ReplaceAll(text, "~/src/mqhk", checkout)
		if dir, ok := strings.CutPrefix(text, "cd "); ok {
			runner.dir = filepath.Join(runner.dir, strings.TrimSpace(dir))
			return "true"
		}
		return text
	}
	const minCommands = 15 // finding fewer would mean that the page was not parsed correctly
	runner.runAll(minCommands)
	for name, args := range map[string][]string{"gofmt": {"gofmt", "-l", "."}, "vet": {"go", "vet", "./..."}} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = runner.dir
		if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

// These markers enclose the generated table of conformance checks in docs/plugins.md.
const (
	checksBegin = "<!-- checks: written by go test ./internal/cli -run PluginsPageLists -update -->\n"
	checksEnd   = "<!-- end of checks -->"
)

// The table in docs/plugins.md lists the conformance checks that "mqhk plugin check"
// runs. With -update, the test rewrites the table.
func TestPluginsPageListsChecks(t *testing.T) {
	var want strings.Builder
	want.WriteString("| check | requirement | impact of a failure |\n| --- | --- | --- |\n")
	for _, check := range conformance.Checks() {
		fmt.Fprintf(&want, "| `%s` | %s | %s |\n", check.Name, check.Requirement, check.Impact)
	}
	page := filepath.Join("..", "..", "docs", "plugins.md")
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, hasBegin := strings.Cut(string(text), checksBegin)
	documented, after, hasEnd := strings.Cut(rest, checksEnd)
	switch {
	case !hasBegin || !hasEnd:
		t.Fatal("the page has no markers for the table of checks")
	case documented == want.String():
	case *update:
		if err := os.WriteFile(page, []byte(before+checksBegin+want.String()+checksEnd+after), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Error("the table of checks is out of date; run with -update")
	}
}
