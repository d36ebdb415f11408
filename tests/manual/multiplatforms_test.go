package manual

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/printededit"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// stepBlock matches an HCL code block whose first line names its file, or a code block of
// shell, CL or z/OS console commands, which may be indented as part of a numbered step.
var stepBlock = regexp.MustCompile(fileBlock.String() + "|^ *```(sh|cl|mqsc)\n(.*?)^ *```$")

// runSteps is like runAll, but writes each file only when the page reaches it, and also
// runs MQ commands and the commands in numbered steps. It fails if a command in
// beforeCommand is not on the page, because its checks would then be skipped.
func (r *pageRunner) runSteps() {
	r.t.Helper()
	ran := map[string]bool{}
	for _, block := range stepBlock.FindAllStringSubmatch(r.page, -1) {
		name, content, language, commands := block[1], block[2], block[3], block[4]
		if name != "" {
			r.writeStepFile(name, r.rewrite(content))
		}
		for line := range strings.Lines(commands) {
			line = strings.TrimSpace(line)
			ran[line] = true
			if hook := r.beforeCommand[line]; hook != nil && language != "sh" { // run calls it for a shell command
				hook()
			}
			switch language {
			case "cl":
				r.runCL(line)
			case "mqsc":
				r.run("mqhk sim console '" + line + "'")
			default:
				r.run(line)
			}
		}
	}
	for line := range r.beforeCommand {
		if !ran[line] {
			r.t.Errorf("the page does not have the command %q", line)
		}
	}
}

func (r *pageRunner) writeStepFile(name, content string) {
	r.t.Helper()
	if err := os.WriteFile(filepath.Join(r.dir, filepath.FromSlash(name)), []byte(content), 0o600); err != nil {
		r.t.Fatal(err)
	}
}

// The page's commands run on a host with fake IBM MQ commands. Between them, the test
// checks which extents exist.
func TestMultiplatformsPage(t *testing.T) {
	testrun.Integration(t)
	runner := newPageRunner(t, "platforms/multiplatforms.md")
	host := runner.useFakeHost()
	// First to Current are the numbers of the existing extents. Restart and Media are the
	// oldest extents that a restart and media recovery need.
	for _, m := range []fakemq.Manager{
		{Name: "QM1", First: 100, Current: 120, Restart: 112, Media: 108, Bytes: 16384},
		{Name: "QM2", Management: "Archive", First: 100, Current: 105, Restart: 104, Media: 103, Bytes: 16384},
	} {
		if _, err := host.Create(m); err != nil {
			t.Fatal(err)
		}
	}
	checkOldest := func(name, want string) {
		t.Helper()
		extents, err := filepath.Glob(filepath.Join(host.Root, "log", name, "active", "S*.LOG"))
		if err != nil || len(extents) == 0 || filepath.Base(extents[0]) != want {
			t.Errorf("%s has the extents %v (%v), want %s as the oldest", name, extents, err, want)
		}
	}
	runner.beforeCommand = map[string]func(){
		"mqhk run --target QM2 --apply": func() { checkOldest("QM2", "S0000100.LOG") },
		"mqhk archive list QM2":         func() { checkOldest("QM2", "S0000105.LOG") }, // after images
	}
	runner.runSteps()
	checkOldest("QM1", "S0000100.LOG") // the page only plans for it
}

// The page's commands roll a backup forward, and then accept a log that was restored from it.
func TestBackupsPage(t *testing.T) {
	testrun.Integration(t)
	runner := newEmergencyRunner(t, "guides/backups.md", "")
	runner.rewrite = strings.NewReplacer(
		"note end QM1 17", "note end QM1 "+firstID("mqhk note list QM1"),
		"hold lift 40", "hold lift "+firstID("mqhk hold list QM1"),
	).Replace
	var messages string
	runner.beforeCommand = map[string]func(){
		"mqhk hold QM1 --reason 'recovery'": func() {
			runner.run("endmqm -i QM1 && mqhk sim fault QM1 backup $PWD/monday && strmqm QM1")
			runner.run("mqhk sim advance 1h && mqhk run --apply")
			runner.run("endmqm -i QM1 && strmqm QM1") // discards the nonpersistent messages
			messages = runner.run("mqhk sim messages QM1")
		},
		"mqhk archive restore QM1 --needed": func() {
			runner.run("endmqm -i QM1 && mqhk sim fault QM1 restore $PWD/monday data")
		},
		"mqhk hold list QM1": func() {
			if got := runner.run("mqhk sim messages QM1"); got != messages {
				t.Errorf("the backup rolls forward to\n%s\nwant\n%s", got, messages)
			}
		},
		"mqhk run --target QM1 --apply   # exit 3: recovery-point-went-back": func() {
			runner.run("endmqm -i QM1 && mqhk sim fault QM1 restore $PWD/monday && strmqm QM1")
		},
		"mqhk note pageset-backup QSG1 'tape 12'": func() {
			runner.run("mqhk sim init QSG1 --platform zos --members QM01 --log-size 256KiB --smds-primary 2MiB --configure")
			runner.run("mqhk run --target QSG1 --fail-on never")
		},
	}
	runner.runSteps()
}

// useFakeHost creates a fake host, and rewrites the page's commands and files for it. The
// store gets same_filesystem, because the test has only one file system.
func (r *pageRunner) useFakeHost() *fakemq.Host {
	r.t.Helper()
	host, err := fakemq.New(filepath.Join(r.dir, "machine"))
	if err != nil {
		r.t.Fatal(err)
	}
	err = errors.Join(
		os.Symlink(filepath.Join(r.binDir, "mqhk"), filepath.Join(host.Bin, "mqhk")),
		os.WriteFile(filepath.Join(host.Bin, "id"), []byte("#!/bin/sh\necho \"$(command -p id),999(mqm)\"\n"), 0o700), // rcdmqimg needs this group
	)
	if err != nil {
		r.t.Fatal(err)
	}
	r.binDir = host.Bin
	r.rewrite = strings.NewReplacer(
		"mqhk init", "mqhk init --data '"+host.Root+"'",
		`"/backup/mqhk"`, "\"../vault\"\n  same_filesystem = true",
	).Replace
	return host
}

// firstID returns a shell expression for the ID in the first row of a list.
func firstID(listCommand string) string {
	return "$(" + listCommand + " | awk '$1 ~ /^[0-9]+$/ { print $1; exit }')"
}

// emergencyConfig is the configuration of a site that has gone live.
const emergencyConfig = `
store "vault" {
  kind            = "directory"
  path            = "../vault"
  same_filesystem = true
}

policy "nightly" {
  extends = "conservative"
  mode    = "apply"
  store   = "vault"

  recovery_window = "0s"
}
`

// turnImagesOff edits the policy of emergencyConfig.
func (r *pageRunner) turnImagesOff() {
	r.t.Helper()
	r.addToPolicy(harness.NoImages)
}

// addToPolicy adds lines at the end of the policy of emergencyConfig.
func (r *pageRunner) addToPolicy(lines string) {
	r.t.Helper()
	r.writeStepFile("mqhk.d/policy.hcl", strings.TrimSuffix(r.run("cat mqhk.d/policy.hcl"), "}\n")+lines+"}\n")
}

// newEmergencyRunner returns a runner with the simulated queue manager QM1, which has a
// workload. MQ commands such as strmqm operate on it. initFlags are for "mqhk sim init".
func newEmergencyRunner(t *testing.T, page, initFlags string) *pageRunner {
	t.Helper()
	r := newPageRunner(t, page)
	if strings.Contains(r.page, "\n## IBM i\n") {
		r.page = strings.NewReplacer(r.section("## IBM i"), "", r.section("## z/OS"), "").Replace(r.page) // see emergency_test.go
	}
	r.run("mqhk sim init QM1 --platform multiplatforms --pages 64 --primaries 10 --no-sync --configure " + initFlags)
	r.run("mqhk sim workload QM1 office --seed 7")
	r.run("mqhk sim commands '" + r.binDir + "' --program '" + filepath.Join(r.binDir, "mqhk") + "'")
	r.writeStepFile("mqhk.d/policy.hcl", emergencyConfig)
	return r
}

// The log fills its file system until puts fail. After the page's commands, puts succeed
// again and the conservative policy has no critical finding.
func TestDiskFullPage(t *testing.T) {
	testrun.Integration(t)
	const (
		apply  = "mqhk run --policy nightly --target QM1 --apply"
		images = "rcdmqimg -m QM1 -l -t all '*'"
	)
	runner := newEmergencyRunner(t, "disk-full.md", "--file-system 5MiB")
	runner.run("mqhk sim advance 2h")
	runner.run(images)
	runner.run("mqhk run")
	runner.run("mqhk sim advance 1h30m # exit 0: AMQ6708")
	runner.run(images + " # exit 69: AMQ7083")
	runner.run("mqhk run # exit 3: disk-filling")
	runner.run("mqhk status --fail-on warning # exit 3: disk-filling")
	runner.run("mqhk plan --policy fast-startup # exit 3: other-policy-keeps")

	runner.rewrite = strings.NewReplacer("20GiB", "3MiB").Replace
	var edit printededit.Edit
	runner.runSection("## Free space", map[string]func(){
		apply: func() {
			option := runner.findOption("mqhk plan --target QM1 --need 20GiB", "media-recovery")
			if !strings.Contains(option, apply) {
				t.Errorf("the option does not have the command of the page:\n%s", option)
			}
			edit = runner.followEdit(option)
		},
	})
	runner.undoEdit(edit)
	runner.run(apply)
	runner.run("mqhk sim advance 10m > workload.txt && grep 'messages put' workload.txt && ! grep failed workload.txt")
	runner.run("mqhk plan")
}

// newBrokenRunner returns a runner whose queue manager does not start, and has a damaged
// queue. The extents that both recoveries need are only in the store.
func newBrokenRunner(t *testing.T) *pageRunner {
	t.Helper()
	r := newEmergencyRunner(t, "will-not-start.md", "--management archive")
	r.turnImagesOff()
	r.run("mqhk sim advance 2h")
	// An open unit of work holds the restart point in a completed extent, which is archived.
	r.run("mqhk sim fault QM1 open-unit ORDERS.OUT")
	r.run("mqhk sim mqsc QM1 'RESET QMGR TYPE(ADVANCELOG)'")
	r.run("mqhk run && mqhk run --apply")
	r.run(`mqhk sim fault QM1 lose-extent $(mqhk sim status | awk '/^restart point/ { print $3 }')`)
	r.run("mqhk sim fault QM1 lose-extent S0000000.LOG")
	r.run("mqhk sim fault QM1 damage ORDERS.IN")
	r.run("mqhk sim fault QM1 crash")
	r.run("strmqm QM1 # exit 23: AMQ7017")
	return r
}

// The page's commands start the queue manager and re-create its damaged queue.
func TestWillNotStartPage(t *testing.T) {
	testrun.Integration(t)
	runner := newBrokenRunner(t)
	runner.rewrite = strings.NewReplacer("hold lift 40", "hold lift "+firstID("mqhk hold list QM1")).Replace
	runner.beforeCommand = map[string]func(){
		"mqhk archive restore QM1 --for restart": func() { runner.run("mqhk plan --target QM1 # exit 3: archived") },
		"mqhk archive restore QM1 --for media": func() {
			runner.run("rcrmqobj -m QM1 -t qlocal ORDERS.IN # exit 66: AMQ6767")
			// A second restore for a restart must not claim that nothing is missing.
			runner.run("mqhk archive restore QM1 --for restart # exit 0: media")
		},
	}
	runner.runSteps()
	runner.run("mqhk sim mqsc QM1 'DISPLAY QLOCAL(ORDERS.IN) CURDEPTH' # exit 0: CURDEPTH(")
	runner.run("mqhk hold list QM1 > holds.txt && ! grep recovery holds.txt")
}

// With a damaged ledger no hold can be placed, but the page's steps 3 and 4 still work.
func TestWillNotStartPageWithDamagedLedger(t *testing.T) {
	testrun.Integration(t)
	runner := newBrokenRunner(t)
	runner.writeStepFile("mqhk/ledger/ledger.db", "not a database")
	runner.run("mqhk hold QM1 --reason recovery # exit 1: ledger")
	_, steps, _ := strings.Cut(runner.page, "\n3. ")
	runner.page, _, _ = strings.Cut(steps, "\n5. ")
	runner.runSteps()
	runner.run("mqhk sim mqsc QM1 'DISPLAY QLOCAL(ORDERS.IN) CURDEPTH' # exit 0: CURDEPTH(")
}
