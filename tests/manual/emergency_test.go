package manual

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/testutil/printededit"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// section returns a section of the page, with its subsections.
func (r *pageRunner) section(heading string) string {
	r.t.Helper()
	_, text, ok := strings.Cut(r.page, "\n"+heading+"\n")
	if !ok {
		r.t.Fatalf("the page has no heading %q", heading)
	}
	level, _, _ := strings.Cut(heading, " ")
	for ; level != "#"; level = level[1:] {
		text, _, _ = strings.Cut(text, "\n"+level+" ")
	}
	return text
}

// runSection runs the steps of a section up to its first subsection. before is as in
// pageRunner.beforeCommand.
func (r *pageRunner) runSection(heading string, before map[string]func()) {
	r.t.Helper()
	part := *r
	part.page, _, _ = strings.Cut(r.section(heading), "\n### ")
	if part.beforeCommand = before; !stepBlock.MatchString(part.page) {
		r.t.Fatalf("section %q has no commands", heading)
	}
	part.runSteps()
}

// findOption runs a command with --need, and returns the text of the option with that name.
func (r *pageRunner) findOption(command, name string) string {
	r.t.Helper()
	plan := r.run(command + " --fail-on never")
	option := regexp.MustCompile(`(?ms)^Option \d+\. ` + name + `\n.*?\n\n`).FindString(plan)
	if option == "" || strings.Contains(option, "Prerequisite not met") {
		r.t.Fatalf("option %s cannot be taken:\n%s", name, plan)
	}
	return option
}

// followEdit makes the edit that an option prints, if it has one.
func (r *pageRunner) followEdit(option string) printededit.Edit {
	r.t.Helper()
	if !strings.Contains(option, `target "`) {
		return printededit.Edit{}
	}
	edit, err := harness.FollowEdit(option, filepath.Join(r.dir, "mqhk.d"))
	if err != nil {
		r.t.Fatal(err)
	}
	return edit
}

func (r *pageRunner) undoEdit(edit printededit.Edit) {
	r.t.Helper()
	if err := edit.Undo(filepath.Join(r.dir, "mqhk.d")); err != nil {
		r.t.Fatal(err)
	}
}

var optionCommand = lazyregexp.New(`(?m)^ +(mqhk (?:run --|plan --|note give-up )[^#\n]*)`)

// takeOption follows the option with that name for ORDERS.
func (r *pageRunner) takeOption(name, need string) printededit.Edit {
	r.t.Helper()
	option := r.findOption("mqhk plan --target ORDERS --need "+need, name)
	return r.followOption(option)
}

// followOption makes the edit of an option, and runs its commands.
func (r *pageRunner) followOption(option string) printededit.Edit {
	r.t.Helper()
	edit := r.followEdit(option)
	for _, command := range optionCommand.FindAllStringSubmatch(option, -1) {
		if strings.HasPrefix(command[1], "mqhk note") {
			r.run(command[1])
			continue
		}
		r.run(command[1] + " --fail-on never") // the ASP counts as full until journaling resumes
	}
	return edit
}

// takeOptionByTranscript follows "Without a connection" with an option for ORDERS.
func (r *pageRunner) takeOptionByTranscript(name, need string) {
	r.t.Helper()
	r.run("mqhk target record -o orders.mqt")
	r.runSection("### Without a connection", map[string]func(){
		"mqhk plan --transcript orders.mqt --format script > delete.cl   # exit 3": func() {
			r.followOption(r.findOption("mqhk plan --transcript orders.mqt --need "+need, name))
		},
	})
	r.run("! grep ^RCDMQMIMG delete.cl") // images would need space
	r.run("mqhk sim cl ORDERS --file delete.cl")
}

// runCL runs a CL command on the system of ORDERS. The simulator has no tapes, so a save
// file stands in for TAP01. Writing it leaves the free space of the ASP at zero.
func (r *pageRunner) runCL(command string) {
	r.t.Helper()
	if strings.HasPrefix(command, "SAVOBJ") {
		r.run("mqhk sim fault ORDERS asp none && mqhk sim cl ORDERS 'CRTSAVF FILE(QGPL/TAPE)'")
		defer r.run("mqhk sim fault ORDERS asp 0")
	}
	r.run("mqhk sim cl ORDERS '" + strings.Replace(command, "DEV(TAP01)", "DEV(*SAVF) SAVF(QGPL/TAPE)", 1) + "'")
}

// newOrdersRunner returns a runner with the IBM i queue manager ORDERS, which has run a
// workload for two hours.
func newOrdersRunner(t *testing.T, page string) *pageRunner {
	t.Helper()
	r := newPageRunner(t, page)
	r.rewrite = strings.NewReplacer("hold lift 40", "hold lift "+firstID("mqhk hold list ORDERS")).Replace
	r.run("mqhk sim init ORDERS --threshold 128KiB --no-sync --configure")
	r.setIBMiPolicy("conservative", "plan")
	r.run("mqhk sim workload ORDERS office --seed 7 && mqhk sim advance 2h && mqhk run")
	return r
}

func (r *pageRunner) setIBMiPolicy(extends, mode string) {
	r.t.Helper()
	r.writeStepFile("mqhk.d/policy.hcl", strings.NewReplacer(
		`"directory"`, "\"directory\"\n  library = \"QGPL\"", `"conservative"`, `"`+extends+`"`, `"apply"`, `"`+mode+`"`,
	).Replace(emergencyConfig))
}

var reportsDepth = lazyregexp.New(`(?m)^REPORTS +([1-9][0-9]*) `)

// committedDepth restarts ORDERS, which discards nonpersistent and uncommitted messages,
// and returns the depth of REPORTS.
func (r *pageRunner) committedDepth() string {
	r.t.Helper()
	r.run("mqhk sim fault ORDERS crash && mqhk sim cl ORDERS 'STRMQM MQMNAME(ORDERS)'")
	return r.depth()
}

func (r *pageRunner) depth() string {
	r.t.Helper()
	queues := r.run("mqhk sim messages ORDERS")
	match := reportsDepth.FindStringSubmatch(queues)
	if match == nil {
		r.t.Fatalf("REPORTS has no messages:\n%s", queues)
	}
	return match[1]
}

func (r *pageRunner) checkDepth(want string) {
	r.t.Helper()
	if got := r.depth(); got != want {
		r.t.Errorf("REPORTS has %s messages after the recovery, want %s", got, want)
	}
}

// Each way out of a full ASP frees space and keeps what a restart and a media recovery need.
func TestDiskFullPageIBMi(t *testing.T) {
	testrun.Integration(t)
	const images = "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)"
	for name, follow := range map[string]func(*pageRunner){
		"first option": func(r *pageRunner) {
			r.takeOption("delete", "100KiB")
		},
		"tape": func(r *pageRunner) {
			r.addToPolicy("task \"journal\" \"receivers\" { unsaved = \"defer\" }\n")
			r.runSection("### Save to tape", nil)
			r.takeOption("delete", "100KiB")
		},
		"no save": func(r *pageRunner) {
			r.setIBMiPolicy("fast-startup", "apply")
			r.run("mqhk run --apply # exit 3: store-unusable")
			r.takeOption("delete-unsaved", "100KiB")
			r.run("mqhk archive restore ORDERS --for media") // with room for a save file, the policy archives again
		},
		"another ASP": func(r *pageRunner) {
			r.run("mqhk sim fault ORDERS asp 250") // the simulator has one ASP; this is room for one save file
			edit := r.takeOption("media-recovery", "20GiB")
			r.undoEdit(edit)
			r.run("mqhk plan # exit 3: restore-required")
			r.runSection("### Resume journaling", nil)
		},
		"transcript": func(r *pageRunner) {
			r.takeOptionByTranscript("delete", "100KiB")
		},
		"ended": func(r *pageRunner) {
			r.run("mqhk sim fault ORDERS crash && mqhk sim fault ORDERS asp 0")
			r.run("mqhk sim cl ORDERS 'STRMQM MQMNAME(ORDERS)' # exit 1: CPA7090")
			r.runSection("### If the queue manager has ended", nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newOrdersRunner(t, "disk-full.md")
			r.runCL(images)
			r.run("mqhk sim advance 20m")
			want := r.committedDepth()
			r.run("mqhk sim fault ORDERS asp 0")
			r.run("mqhk sim cl ORDERS '" + images + "' # exit 1: CPA7090")
			r.runSection("## IBM i", nil)

			follow(r)
			r.run("mqhk sim fault ORDERS damage REPORTS")
			r.runCL("RCRMQMOBJ OBJ(REPORTS) OBJTYPE(*Q) MQMNAME(ORDERS)")
			r.committedDepth()
			r.checkDepth(want)
		})
	}
}

// With a recovery window of 14 days, no way out of a full ASP gives up a backup until the operator
// runs the command for that. The backups that it leaves still roll forward.
func TestDiskFullPageIBMiWindow(t *testing.T) {
	testrun.Integration(t)
	const (
		images = "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)"
		stop   = "ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)"
		start  = "STRMQM MQMNAME(ORDERS)"
	)
	setPolicy := func(r *pageRunner, mode, window string) {
		r.setIBMiPolicy("conservative", mode)
		r.editFile("mqhk.d/policy.hcl", `"0s"`, `"`+window+`"`)
	}
	hasFirstReceiver := func(r *pageRunner) bool { return r.run("find estate -name 'AMQA000000*'") != "" }
	// Each function returns the oldest backup that must survive.
	for name, follow := range map[string]func(*pageRunner) string{
		"tape": func(r *pageRunner) string {
			r.runSection("### Save to tape", nil)
			r.run("mqhk run --target ORDERS --apply # exit 3: log-full")
			if !hasFirstReceiver(r) {
				r.t.Fatal("a receiver inside the window was deleted")
			}
			r.takeOption("recovery-window", "100KiB")
			return "day3"
		},
		"mode plan": func(r *pageRunner) string {
			setPolicy(r, "plan", "14d")
			r.takeOption("recovery-window", "100KiB")
			return "day3"
		},
		"transcript": func(r *pageRunner) string {
			setPolicy(r, "plan", "14d")
			r.takeOptionByTranscript("recovery-window", "100KiB")
			return "day3"
		},
		"another ASP": func(r *pageRunner) string {
			setPolicy(r, "plan", "14d")
			r.runCL("SAVOBJ OBJ(AMQA*) LIB(QMORDERS) DEV(TAP01) OBJTYPE(*JRNRCV)") // a tape is no copy for the window
			r.run("mqhk sim fault ORDERS asp 500")
			r.takeOption("store", "100KiB")
			return "day1"
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newPageRunner(t, "disk-full.md")
			r.run("mqhk sim init ORDERS --threshold 128KiB --no-sync --configure")
			setPolicy(r, "apply", "14d")
			r.run("mqhk sim workload ORDERS quiet && mqhk run")
			for _, day := range []string{"day1", "day2", "day3"} {
				r.run("mqhk sim advance 1h")
				r.runCL(stop)
				r.run("mqhk sim fault ORDERS backup $PWD/" + day)
				r.runCL(start)
				r.run("mqhk sim advance 23h")
				r.runCL(images)
				r.run("mqhk run --apply")
			}
			r.run("mqhk sim workload ORDERS stop")
			r.runCL(stop)
			r.runCL(start)
			want := r.run("mqhk sim messages ORDERS")
			r.run("mqhk sim fault ORDERS asp 0")
			r.run("mqhk sim cl ORDERS '" + images + "' # exit 1: CPA7090")
			r.runSection("## IBM i", nil)

			backup := follow(r)
			if hasFirstReceiver(r) {
				t.Fatal("no space was freed")
			}
			setPolicy(r, "apply", "14d")
			r.run("mqhk sim fault ORDERS asp none")
			r.runSection("### Resume journaling", nil)

			r.runCL(stop)
			r.run("mqhk sim fault ORDERS restore $PWD/" + backup + " data && mqhk archive restore ORDERS --needed")
			r.runCL(start)
			if got := r.run("mqhk sim messages ORDERS"); got != want {
				t.Errorf("the backup of %s rolls forward to\n%s\nwant\n%s", backup, got, want)
			}
		})
	}
}

// The aggressive policy has deleted the receivers that a restart and a media recovery need.
func TestWillNotStartPageIBMi(t *testing.T) {
	testrun.Integration(t)
	r := newOrdersRunner(t, "will-not-start.md")
	want := r.committedDepth()
	r.run("mqhk sim fault ORDERS open-unit ORDERS.OUT") // holds the restart point in a detached receiver
	r.runCL("CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)")
	r.setIBMiPolicy("aggressive", "apply")
	r.turnImagesOff()
	r.run("mqhk run --apply")
	r.run("mqhk sim fault ORDERS damage REPORTS && mqhk sim fault ORDERS crash")
	r.run("mqhk sim cl ORDERS 'STRMQM MQMNAME(ORDERS)' # exit 1: AMQ7432")
	r.runSection("## IBM i", map[string]func(){
		"mqhk archive restore ORDERS --for media": func() {
			r.run("mqhk sim cl ORDERS 'RCRMQMOBJ OBJ(REPORTS) OBJTYPE(*Q) MQMNAME(ORDERS)' # exit 1: AMQ7432")
		},
	})
	r.checkDepth(want)
	r.run("mqhk hold list ORDERS > holds.txt && ! grep recovery holds.txt")
}

// Someone has deleted two saved receivers, which the recovery of a damaged queue needs.
func TestWillNotStartPageIBMiOwnSave(t *testing.T) {
	testrun.Integration(t)
	r := newOrdersRunner(t, "will-not-start.md")
	want := r.committedDepth()
	r.runCL("SAVOBJ OBJ(AMQA*) LIB(QMORDERS) DEV(TAP01) OBJTYPE(*JRNRCV)")
	for _, fault := range []string{"asp none", "lose-receiver AMQA000000", "lose-receiver AMQA000001", "damage REPORTS"} {
		r.run("mqhk sim fault ORDERS " + fault)
	}
	r.run("mqhk sim cl ORDERS 'RCRMQMOBJ OBJ(REPORTS) OBJTYPE(*Q) MQMNAME(ORDERS)' # exit 1: AMQ7432")
	r.runSection("### Restore from your own save", nil)
	r.checkDepth(want)
}

// newGroupRunner returns a runner with the backed-up group QSG1, whose shared queue
// ORDERS.IN has 10 messages.
func newGroupRunner(t *testing.T, page string) *pageRunner {
	t.Helper()
	r := newPageRunner(t, page)
	r.rewrite = strings.NewReplacer("hold lift 40", "hold lift "+firstID("mqhk hold list QSG1")).Replace
	r.run("mqhk sim init QSG1 --platform zos --members QM01 --backup-member QMBK --log-size 256KiB --active-logs 3 --smds-primary 2MiB --no-sync --configure")
	r.writeStepFile("mqhk.d/policy.hcl", emergencyConfig)
	r.run("mqhk sim mqsc QM01 'DEFINE QLOCAL(ORDERS.IN) QSGDISP(SHARED) CFSTRUCT(APP1)' 'DEFINE QLOCAL(PRIVATE)'")
	r.run("mqhk run # exit 3: never-backed-up")
	r.run("mqhk note pageset-backup QSG1")
	r.run("mqhk run --apply && mqhk sim put QM01 ORDERS.IN --count 10")
	return r
}

func TestDiskFullPageZOS(t *testing.T) {
	testrun.Integration(t)
	r := newGroupRunner(t, "disk-full.md")
	r.run("mqhk sim fault QM01 stop-offload")
	r.run("mqhk sim put QM01 PRIVATE --count 1000 # exit 1: CSQJ111A")
	r.runSection("### The active logs are full", nil)
	r.run("mqhk sim fault QM01 start-offload") // step 2
	r.run("mqhk sim put QM01 PRIVATE")

	r.run("mqhk sim fault QSG1 fill-volumes APP1")
	r.run("mqhk sim put QM01 ORDERS.IN --count 100 --size 100KiB # exit 1: 2192")
	r.run("mqhk sim advance 1m && mqhk sim fault QSG1 add-volume APP1")
	const retry = "mqhk sim put QM01 ORDERS.IN --size 100KiB; mqhk sim advance 1m; mqhk sim put QM01 ORDERS.IN --size 100KiB" // an expansion takes time
	r.run(retry + " # exit 1: 2192")
	r.runSection("### A shared message data set is full", nil)
	r.run(retry)
	r.run("mqhk sim get QSG1 ORDERS.IN --count 100 | grep 'Got 26 '")
}

// The archive logs that a restart and a structure recovery need have been deleted.
func TestWillNotStartPageZOS(t *testing.T) {
	testrun.Integration(t)
	const dasd = "estate/systems/SYS1/dasd"
	r := newGroupRunner(t, "will-not-start.md")
	r.run("mqhk sim fault QM01 open-unit PRIVATE && mqhk sim put QM01 PRIVATE --count 1000")
	r.run("mqhk sim fault QM01 crash && mqhk sim fault QSG1 fail-structure APP1")
	r.run("mkdir backup && mv " + dasd + "/MQ.QM01.ARC* backup")
	r.run("mqhk sim console '+QM01 START QMGR' # exit 1: CSQJ077E")
	r.runSection("## z/OS", map[string]func(){
		"+QM01 START QMGR": func() { r.run("mv backup/MQ.QM01.ARC2.* " + dasd) }, // step 2
	})
	r.run("mqhk sim get QSG1 ORDERS.IN --count 11 | grep 'Got 10 '")
	r.run("mqhk sim get QM01 PRIVATE --count 1001 | grep 'Got 1000 '")
	r.run("mqhk hold list QSG1 > holds.txt && ! grep recovery holds.txt")
}
