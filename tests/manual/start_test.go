package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Besides running the tutorial, the test checks what its text says about the output.
func TestTutorialPage(t *testing.T) {
	testrun.Integration(t)
	const messages = "mqhk sim messages PAYMENTS"
	runner := newPageRunner(t, "tutorial.md")
	var beforeDamage, newestMarked string
	runner.beforeCommand = map[string]func(){
		"mqhk run": func() {
			plan := runner.run("mqhk plan --target PAYMENTS --fail-on warning")
			beginning, _, _ := strings.Cut(plan, "\nPROBE ")
			checkExample(t, "tutorial.md", 0, beginning)
			runner.match("mqhk plan --target PAYMENTS", `restart +S0000008.LOG.*\nmedia +S0000007.LOG`)
		},
		"mqhk run --target PAYMENTS --apply": func() {
			runner.editFile("mqhk.d/policy.hcl", "  mode = \"plan\"\n", runner.hclBlocks()[0])
		},
		"mqhk sim fault PAYMENTS damage ARCHIVE": func() {
			runner.match("mqhk history --limit 1", `7 of 7 deleted, 28 other files deleted`)
			beforeDamage = runner.run(messages)
		},
		"mqhk sim advance 24h": func() {
			recovered := runner.run(messages)
			if recovered != beforeDamage || !strings.Contains(recovered, "ARCHIVE") {
				t.Errorf("messages before the damage:\n%safter the recovery:\n%s", beforeDamage, recovered)
			}
			runner.match("mqhk status", `^TARGET .*\nORDERS +ok .*\nPAYMENTS +ok .*\nQSG1 +ok .*\n\nQSG1: the oldest structure backup .*\n\nno agent is running\n$`)
			// A new observation of every target agrees with that status.
			runner.run("mqhk plan --fail-on warning")

			runner.beforeCommand["mqhk run --target PAYMENTS --apply"] = func() {
				plan := runner.run("mqhk plan --target PAYMENTS --fail-on warning")
				beginning, _, _ := strings.Cut(plan, "\nPROBE ")
				checkExample(t, "tutorial.md", 1, beginning)
				checkExample(t, "guides/report.md", 1, beginning)
				newestMarked = regexp.MustCompile(`(\S+) .* may delete +currently being written`).FindStringSubmatch(plan)[1]
			}
		},
	}
	runner.runSteps()

	runner.match("ls estate/systems/*/var/mqm/log/PAYMENTS/active", "^"+newestMarked+"\n")
	runner.match("ls -A", `^estate\nmqhk.d\n$`)
}

// match runs a command and fails the test unless its output matches pattern.
func (r *pageRunner) match(command, pattern string) {
	r.t.Helper()
	if out := r.run(command); !regexp.MustCompile(pattern).MatchString(out) {
		r.t.Errorf("the output of %s does not match %s:\n%s", command, pattern, out)
	}
}

// hclBlocks returns the contents of the page's HCL code blocks.
func (r *pageRunner) hclBlocks() []string {
	var blocks []string
	for _, match := range hclBlock.FindAllStringSubmatch(r.page, -1) {
		blocks = append(blocks, match[1])
	}
	return blocks
}

// editFile replaces a text that a file must contain exactly once.
func (r *pageRunner) editFile(name, old, replacement string) {
	r.t.Helper()
	text := r.run("cat " + name)
	if strings.Count(text, old) != 1 {
		r.t.Fatalf("%s does not have %q exactly once:\n%s", name, old, text)
	}
	r.writeStepFile(name, strings.Replace(text, old, replacement, 1))
}

// newSiteRunner returns a runner on a fake host with the queue manager QM1, whose extents
// 100 to 107 are eligible for deletion. The pages' absolute paths are moved into the test's
// directory, and commands get the flags that name those directories.
func newSiteRunner(t *testing.T, page string) (runner *pageRunner, host *fakemq.Host) {
	t.Helper()
	runner = newPageRunner(t, page)
	host = runner.useFakeHost()
	if _, err := host.Create(fakemq.Manager{Name: "QM1", First: 100, Current: 120, Restart: 112, Media: 108, Bytes: 16384}); err != nil {
		t.Fatal(err)
	}
	runner.run("mkdir -p -m 700 etc/mqhk var/lib/mqhk backup")
	const alias = "mqhk --config etc/mqhk --state var/lib/mqhk "
	paths := strings.NewReplacer("/usr/bin/", "", " /etc/", " etc/", " /var/", " var/", " /backup/", " backup/",
		"hold lift 40", "hold lift "+firstID(alias+"hold list"))
	forHost := runner.rewrite
	runner.rewrite = func(text string) string {
		text = forHost(text)
		if args, ok := strings.CutPrefix(text, "mqhk "); ok {
			text = alias + args
		}
		return paths.Replace(text)
	}
	return runner, host
}

// unitCommand matches the command of a systemd unit.
var unitCommand = lazyregexp.New(`(?m)^ExecStart=(.*)$`)

// The page's cron lines run on a simulated site with a group and a queue manager that has a store.
func TestCronPage(t *testing.T) {
	testrun.Integration(t)
	r := newPageRunner(t, "guides/cron.md")
	var commands []string
	for _, line := range regexp.MustCompile(`(?m)^(?:\S+ ){5}/usr/bin/(.*)$`).FindAllStringSubmatch(r.page, -1) {
		commands = append(commands, line[1])
	}
	blocks := r.hclBlocks()
	if len(commands) != 4 || len(blocks) != 2 {
		t.Fatalf("the page has %d cron lines and %d policies, want 4 and 2", len(commands), len(blocks))
	}
	dryRun, nightly, hourly, weekly := commands[0], commands[1], commands[2], commands[3]

	r.run("mqhk sim init QSG1 --platform zos --members QM01 --backup-member QMBK --log-size 256KiB --active-logs 3 --start 2026-01-05T00:00:00 --no-sync --configure")
	r.run("mqhk sim init QM1 --platform multiplatforms --pages 64 --configure && mkdir -m 700 vault")
	r.writeStepFile("mqhk.d/structures.hcl", blocks[0])
	r.writeStepFile("mqhk.d/policy.hcl", strings.Replace(strings.Replace(blocks[1], `"16d"`, `"0s"`, 1), "\n\n", `
  store = "vault"
  store_task "prune" {}
  task "archive" "extents" { unsaved = "save" }
  task "archive" "archives" { allow = ["delete-archive-logs"] }
`, 1))
	r.writeStepFile("mqhk.d/store.hcl", "store \"vault\" {\nkind = \"directory\"\npath = \"../vault\"\nsame_filesystem = true\n}\n")
	r.run("mqhk sim mqsc QM01 'DEFINE QLOCAL(PRIVATE)' && mqhk sim put QM01 PRIVATE --count 1000 && mqhk sim get QM01 PRIVATE --count 1000")
	r.run("mqhk sim mqsc QM1 'RESET QMGR TYPE(ADVANCELOG)' && mqhk sim control -- rcdmqimg -m QM1 -t all '*'")
	r.run("mqhk sim advance 10m")
	r.run(dryRun + " # exit 3: never-backed-up")
	r.run("mqhk note pageset-backup QSG1")

	const listArchiveLogs = "ls estate/systems/SYS1/dasd | grep QM01.ARC"
	runHourly := func(at string) {
		r.run("mqhk sim advance --until 2026-01-05T" + at + ":00")
		before := r.run(listArchiveLogs)
		r.match(hourly+" 2> log", `^APPLY \(simulated\): backed up \d+ structures?\. QSG1 is ok`)
		r.run("! grep WRN log")
		if after := r.run(listArchiveLogs); after != before {
			t.Errorf("the hourly line has changed the archive logs from\n%s\nto\n%s", before, after)
		}
	}
	runHourly("02:30")
	runHourly("03:30")
	r.run("mqhk sim advance --until 2026-01-05T04:00:00")
	r.match(nightly+" --fail-on warning", `(?s)\nQSG1 +ok +[1-9].*QM1: the prune of store vault marked 1 copy`)
	runHourly("04:30")
	runHourly("05:30")
	r.match("mqhk plan --policy nightly --target QSG1", "would delete") // the second copies are still there
	r.run(weekly)
	r.run("mqhk status --max-age 26h --fail-on warning")
}

func TestSavedPlansPage(t *testing.T) {
	testrun.Integration(t)
	runner, host := newSiteRunner(t, "guides/saved-plans.md")
	checkOldest := func(want string) { runner.match("ls '"+host.Root+"/log/QM1/active'", "^"+want) }
	runner.run("mqhk init")
	runner.run("mqhk run")
	runner.editFile("etc/mqhk/policy.hcl", `# recovery_window = "16d"`, `recovery_window = "0s"`)
	runner.beforeCommand = map[string]func(){"mqhk run --plan tonight.plan --apply": func() { checkOldest("S0000100") }}
	runner.runSteps()
	checkOldest("S0000108")
	runner.run("mqhk run --plan tonight.plan --apply # exit 1: already")
}

func TestHoldsPage(t *testing.T) {
	testrun.Integration(t)
	runner, host := newSiteRunner(t, "guides/holds-and-notes.md")
	checkOldest := func(want string) { runner.match("ls '"+host.Root+"/log/QM1/active'", "^"+want) }
	runner.run("mqhk init")
	runner.run("mqhk run")
	runner.editFile("etc/mqhk/policy.hcl", `mode = "plan"`, `mode = "apply"`)
	runner.editFile("etc/mqhk/policy.hcl", `# recovery_window = "16d"`, `recovery_window = "0s"`)
	runner.beforeCommand = map[string]func(){
		"mqhk hold lift 40": func() {
			runner.run("mqhk run --apply")
			checkOldest("S0000100")
		},
	}
	runner.runSteps()
	runner.run("mqhk run --apply")
	checkOldest("S0000108")
}

func TestUnitStartsAgent(t *testing.T) {
	testrun.Integration(t)
	runner, _ := newSiteRunner(t, "installing.md")
	runner.run("mqhk init")
	runner.editFile("etc/mqhk/policy.hcl", `mode = "plan"`, `mode = "apply"`)

	// The unit's command starts an agent in mode apply, without warnings. SIGTERM stops it.
	unit, err := os.ReadFile("../../deploy/systemd/mqhk.service")
	if err != nil {
		t.Fatal(err)
	}
	agent := unitCommand.FindStringSubmatch(string(unit))[1]
	self, err := os.Executable() // a signal needs a real process
	if err != nil {
		t.Fatal(err)
	}
	runner.run("'" + self + "'" + strings.TrimPrefix(agent, "/usr/bin/mqhk") + " 2> agent.log & until grep -qs 'agent started' agent.log || ! kill -0 $!; do sleep 0.1; done; " +
		"kill $! && wait $! && grep 'task=extents.*mode=apply' agent.log")
	runner.run("! grep WRN agent.log")
}

// The page's commands run on a site that has moved extents to a store. Its ledger is
// damaged before the steps that recover it.
func TestOperatingPage(t *testing.T) {
	testrun.Integration(t)
	runner, host := newSiteRunner(t, "guides/operating.md")
	runner.run("mqhk init")
	runner.writeStepFile("etc/mqhk/policy.hcl", strings.Replace(emergencyConfig, "conservative", "fast-startup", 1))
	runner.run("mqhk run")
	runner.run("mqhk run --apply")
	needed := filepath.Join(host.Root, "log", "QM1", "active", "S0000108.LOG")
	runner.beforeCommand = map[string]func(){
		"mv /var/lib/mqhk/ledger /var/lib/mqhk/ledger.damaged": func() {
			// This run archives more extents, so the backup of the ledger is out of date.
			if err := host.Change("QM1", func(m *fakemq.Manager) { m.Restart = 115 }); err != nil {
				t.Fatal(err)
			}
			runner.run("mqhk run --apply")
			runner.writeStepFile("var/lib/mqhk/ledger/ledger.db", "not a database")
			runner.run("mqhk history verify # exit 1: ledger")
		},
		"mqhk archive restore QM1 --needed": func() { runner.run("test ! -e '" + needed + "'") },
	}
	runner.runSteps()
	runner.match("mqhk plan --policy conservative", `(?m)^QM1 .* yes$`)
}
