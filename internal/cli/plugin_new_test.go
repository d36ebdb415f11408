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

// Every step of docs/plugins.md does what the page says when the page is
// followed word by word, from nothing to a plugin that plans on the simulator.
// No step needs a network: what the plugin is built with is there, and the
// proxy is off.
func TestPluginsPage(t *testing.T) {
	endToEnd(t)
	w := newWalk(t, "plugins.md")
	t.Setenv("GOFLAGS", "-ldflags=-w") // linking without debug information is faster
	t.Setenv("GOPROXY", "off")
	checkout, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	w.here = func(text string) string {
		text = strings.ReplaceAll(text, "~/src/mqhk", checkout)
		if dir, ok := strings.CutPrefix(text, "cd "); ok { // each line has a shell of its own
			w.dir = filepath.Join(w.dir, strings.TrimSpace(dir))
			return "true"
		}
		return text
	}
	w.follow(15)
	for name, args := range map[string][]string{"gofmt": {"gofmt", "-l", "."}, "vet": {"go", "vet", "./..."}} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = w.dir
		if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

const (
	checksBegin = "<!-- checks: written by go test ./internal/cli -run PluginsPageLists -update -->\n"
	checksEnd   = "<!-- end of checks -->"
)

// The page lists the checks as the program makes them.
func TestPluginsPageListsTheChecks(t *testing.T) {
	var want strings.Builder
	want.WriteString("| check | what a plugin that passes it does | what it means where it fails |\n| --- | --- | --- |\n")
	for _, check := range conformance.Checks() {
		fmt.Fprintf(&want, "| `%s` | %s | %s |\n", check.Name, check.Requirement, check.Impact)
	}
	page := filepath.Join("..", "..", "docs", "plugins.md")
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, begins := strings.Cut(string(text), checksBegin)
	shown, after, ends := strings.Cut(rest, checksEnd)
	switch {
	case !begins || !ends:
		t.Fatal("the page has no place for the checks")
	case shown == want.String():
	case *update:
		if err := os.WriteFile(page, []byte(before+checksBegin+want.String()+checksEnd+after), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Error("the checks on the page are not those that are made; run with -update")
	}
}
