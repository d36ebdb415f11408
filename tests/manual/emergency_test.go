package manual

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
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
		"tape": func(r *pageRunner) {
			r.setIBMiPolicy("conservative", "apply")
			r.runSection("### Save to tape", nil)
		},
		"no save": func(r *pageRunner) {
			r.setIBMiPolicy("fast-startup", "apply")
			r.run("mqhk run --apply # exit 3: store-unusable")
			r.addTargetBlock("### Delete without a save")
			r.runSection("### Delete without a save", nil)
		},
		"another ASP": func(r *pageRunner) {
			r.run("mqhk sim fault ORDERS asp 250") // the simulator has one ASP; this is room for one save file
			r.addTargetBlock("### Archive through another ASP")
			r.runSection("### Archive through another ASP", nil)
			r.replaceInPolicy(`"fast-startup"`, `"conservative"`)
			r.run("mqhk plan # exit 3: restore-required")
			r.runSection("### Resume journaling", nil)
		},
		"transcript": func(r *pageRunner) {
			r.addTargetBlock("### Delete without a save")
			r.run("mqhk target record -o orders.mqt")
			r.runSection("### Without a connection", nil)
			r.run("! grep ^RCDMQMIMG delete.cl") // images would need space
			r.run("mqhk sim cl ORDERS --file delete.cl")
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
// shortens the window. The backup that the shorter window covers still rolls forward.
func TestDiskFullPageIBMiWindow(t *testing.T) {
	testrun.Integration(t)
	const (
		images = "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)"
		stop   = "ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)"
		start  = "STRMQM MQMNAME(ORDERS)"
	)
	setPolicy := func(r *pageRunner, mode, window string) {
		r.setIBMiPolicy("conservative", mode)
		r.addToPolicy("recovery_window = \"" + window + "\"\n")
	}
	hasFirstReceiver := func(r *pageRunner) bool { return r.run("find estate -name 'AMQA000000*'") != "" }
	// shortening returns steps that free nothing until they are repeated with a shorter window.
	shortening := func(mode string, follow func(*pageRunner)) func(*pageRunner) string {
		return func(r *pageRunner) string {
			setPolicy(r, mode, "14d")
			if mode == "apply" {
				r.addToPolicy("target \"ORDERS\" {\n}\n")
			} else {
				r.addTargetBlock("### Delete without a save")
			}
			follow(r)
			if !hasFirstReceiver(r) {
				r.t.Fatal("a receiver inside the window was deleted")
			}
			r.run(`mqhk plan --need 100KiB | grep 'recovery_window = "2d"'`)
			r.replaceInPolicy(`target "ORDERS" {`, "target \"ORDERS\" {\nrecovery_window = \"2d\"\n")
			r.run("mqhk run # exit 3: log-full")
			follow(r)
			return "day3"
		}
	}
	// Each function returns the oldest backup that must survive.
	for name, follow := range map[string]func(*pageRunner) string{
		"tape":    shortening("apply", func(r *pageRunner) { r.run("mqhk run --target ORDERS --apply # exit 3: log-full") }),
		"no save": shortening("plan", func(r *pageRunner) { r.runSection("### Delete without a save", nil) }),
		"transcript": shortening("plan", func(r *pageRunner) {
			r.run("mqhk target record > orders.mqt")
			r.runSection("### Without a connection", nil)
			r.run("! grep -q ^DLTJRNRCV delete.cl || mqhk sim cl ORDERS --file delete.cl")
		}),
		"another ASP": func(r *pageRunner) string {
			setPolicy(r, "plan", "14d")
			r.runCL("SAVOBJ OBJ(AMQA*) LIB(QMORDERS) DEV(TAP01) OBJTYPE(*JRNRCV)") // a tape is no copy for the window
			r.run("mqhk sim fault ORDERS asp 500")
			r.addTargetBlock("### Archive through another ASP")
			r.runSection("### Archive through another ASP", nil)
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
	r.run("mqhk note pageset-backup QSG1")
	r.run("mqhk run # exit 3: never-backed-up")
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
