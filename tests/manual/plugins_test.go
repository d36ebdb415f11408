package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// goBlock matches a Markdown code block of Go declarations.
var goBlock = lazyregexp.New("(?ms)^```go\n(.*?)^```$")

// goHeading divides docs/plugins.md into two tutorials.
const goHeading = "\n## Write a plugin in Go\n"

// The commands of docs/plugins.md lead from an empty directory to a plugin that plans on
// the simulator. The generated code and the page's Go example
// pass gofmt and go vet. GOPROXY=off checks that the plugin needs no module that mqhk does
// not need. See pageRunner.
func TestPluginsPage(t *testing.T) {
	harness.NeedSandbox(t)
	runner := newPageRunner(t, "plugins.md")
	_, runner.page, _ = strings.Cut(runner.page, goHeading)
	// Linking without debug information is faster.
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -ldflags=-w")
	t.Setenv("GOPROXY", "off")
	checkout, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("CHECKOUT", checkout)
	// Adapt the commands of the page to the test. Each command runs in a new shell, where
	// "cd" would have no lasting effect, so it changes runner.dir and is replaced by a
	// no-op.
	runner.rewrite = func(text string) string {
		if dir, ok := strings.CutPrefix(text, "cd "); ok {
			runner.dir = filepath.Join(runner.dir, strings.TrimSpace(dir))
			return "true"
		}
		if harness.BuiltWithTrimpath() {
			return strings.Replace(text, "mqhk plugin new", `mqhk plugin new --replace "$CHECKOUT"`, 1)
		}
		return text
	}
	const minCommands = 15 // finding fewer would mean that the page was not parsed correctly
	runner.runAll(minCommands)

	checkOnlyUsedModules(t, runner.dir)
	checkGeneratedPluginOnEachPlatform(runner)
	checkGoDoc(t, runner.dir)
	if output := runner.run("mqhk plugin check bin/mqhk-plugin-depths --transcript testdata/queues.mqt"); strings.Contains(output, "queues checked") {
		t.Errorf("plugin check shows the plugin's log:\n%s", output)
	}

	var examples []string
	for _, block := range goBlock.FindAllStringSubmatch(runner.page, -1) {
		examples = append(examples, block[1])
	}
	const header = "package main\n\nimport (\n\t\"context\"\n\n\t\"github.com/mqhk/mqhk/core/mq\"\n\t\"github.com/mqhk/mqhk/plugins/sdk\"\n)\n\n"
	if err := os.WriteFile(filepath.Join(runner.dir, "example.go"), []byte(header+strings.Join(examples, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, args := range map[string][]string{"gofmt": {"gofmt", "-l", "."}, "vet": {"go", "vet", "./..."}} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = runner.dir
		if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

// checkOnlyUsedModules fails if the go.mod or go.sum in dir names a module that the plugin does not import.
func checkOnlyUsedModules(t *testing.T, dir string) {
	t.Helper()
	cmd := exec.Command("go", "list", "-deps", "-test", "-f", "{{with .Module}}{{.Path}}{{end}}", ".")
	cmd.Dir = dir
	output, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	used := strings.Fields(string(output))
	requirement := regexp.MustCompile(`(?m)^\s*(\S+) v\d[^/\s]*\s`) // not the checksum of a go.mod
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range requirement.FindAllStringSubmatch(string(text), -1) {
			if !slices.Contains(used, match[1]) {
				t.Errorf("the new plugin's %s has the module %s, which it does not use", name, match[1])
			}
		}
	}
}
