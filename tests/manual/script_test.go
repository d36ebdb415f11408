package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/tests/internal/harness"
)

// docs/plugins.md starts with a script of under ten lines, which the commands after it run.
func TestScriptTutorial(t *testing.T) {
	harness.NeedSandbox(t)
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

// The wrapper in docs/plugins.md turns the state that an existing script prints into an exit code.
func TestScriptWrapper(t *testing.T) {
	harness.NeedSandbox(t)
	runner := newPageRunner(t, "plugins.md")
	wrapper := regexp.MustCompile("(?s)```sh\n(#!/bin/sh\n# plugins/check_channel .*?)```").FindStringSubmatch(runner.page)
	if wrapper == nil {
		t.Fatal("the page has no wrapper")
	}
	runner.run("mkdir -m 755 plugins mqhk.d")
	runner.writeStepFile("plugins/check_channel", wrapper[1])
	runner.writeStepFile("plugins/channel_state", `#!/bin/sh
echo "DISPLAY CHSTATUS($2)" | runmqsc "$1" | sed -n 's/.* STATUS(\([A-Z]*\)).*/\1/p'
`)
	runner.writeStepFile("mqhk.d/own.hcl", `
plugins { directory = "../plugins" }
policy "own" {
  task "script" "channel" {
    targets = ["*/*"]
    config { command = ["check_channel", "TO.QM2"] }
  }
}`)
	runner.run("chmod 755 plugins/*")
	const details = "AMQ8417I: Display Channel Status details.\n   CHANNEL(TO.QM2)   "
	for reply, comment := range map[string]string{
		details + "STATUS(RUNNING)":           "",
		details + "STATUS(RETRYING)":          " # exit 3: RETRYING",
		"AMQ8420I: Channel Status not found.": " # exit 3: missing",
	} {
		runner.writeStepFile("qm1.mqt", `>>> CLOCK 2026-05-28T02:00:00+02:00
>>> QMGR QM1 multiplatforms
>>> MQSC QM1: DISPLAY QMSTATUS ALL
QMNAME(QM1) STATUS(RUNNING)
>>> MQSC QM1: DISPLAY CHSTATUS(TO.QM2)
`+reply+"\n")
		output := runner.run("mqhk plan --policy own --transcript qm1.mqt --fail-on warning" + comment)
		if strings.Contains(output, "script-unknown") {
			t.Errorf("the result is unknown:\n%s", output)
		}
	}
}
