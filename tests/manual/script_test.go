package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// docs/plugins.md starts with a script of under ten lines, which the commands after it run.
func TestScriptTutorial(t *testing.T) {
	runner := newPageRunner(t, "plugins.md")
	script := regexp.MustCompile("(?s)```sh\n(.*?)```").FindStringSubmatch(runner.page)[1]
	if lines := strings.Count(script, "\n"); !strings.HasPrefix(script, "#!") || lines >= 10 {
		t.Fatalf("the first example is not a short script:\n%s", script)
	}
	if err := os.Mkdir(filepath.Join(runner.dir, "plugins"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(runner.dir, "plugins", "check_depth"), []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	runner.run(regexp.MustCompile("(?m)^chmod .*").FindString(runner.page))
	_, tutorial, _ := strings.Cut(runner.page, "\n## Run the script\n")
	runner.page, _, _ = strings.Cut(tutorial, "\n## ")
	const minCommands = 8
	runner.runAll(minCommands)
}
