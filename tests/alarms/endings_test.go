package alarms

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/metrics"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

var allEndings = flag.Bool("all-endings", false, "let TestEndings inject each fault at each step, as in the nightly run")

// A fault is injected once, at one step of a night.
type fault string

const (
	signal  fault = "signal"
	timeout fault = "timeout"    // that of the schedule
	failure fault = "failure"    // the command is not run
	slow    fault = "slow query" // the query times out
	// hang is a signal during a command that lasts longer than mqhk waits, and then has no effect.
	hang fault = "hang"
)

// endingPlatform is a site whose later nights have work for each of its tasks.
type endingPlatform struct {
	name   string
	create string
	policy string // added to the policy
	day    string // what happens before each night
	// steps matches the steps at which faults are injected.
	steps *regexp.Regexp
	// sample matches those of them that CI takes. It takes every fault at the first match of each pattern.
	sample []string
	// work has a pattern for each task. The task has done its work if the files that match are as after an
	// undisturbed night.
	work map[string]*regexp.Regexp
}

// The start is in the future, so that the agent finds its earlier runs, which the ledger dates by the real clock.
const endingStart = " --start 2040-01-09T02:30:00 --no-sync --configure"

// workingDay ends before the night, so that the files do not depend on when the work is done.
const workingDay = `sim workload QM1 quiet; sim advance 16h; sim workload QM1 stop`

const endingPolicy = `
store "vault" {
  kind            = "directory"
  path            = "../vault"
  library         = "QGPL"
  grace_period    = "1h"
  same_filesystem = true
}
policy "nightly" {
  extends = "fast-startup"
  mode    = "apply"

  recovery_window = "0s"
  %s
}`

// The names of some work that is no task of a plugin, or leaves no file.
const (
	pruneTask    = "store-prune-vault"
	backupTask   = "structures"
	backupFile   = "structure backup "
	imagesFile   = "media images in "
	copyFile     = "copy of "
	archivesTask = "archives"
	versionFile  = "configuration version "
)

var endingPlatforms = []endingPlatform{{
	name:   "linux",
	create: "sim init QM1 --platform multiplatforms --pages 64 --primaries 10 --secondaries 40" + endingStart,
	policy: `
  task "archive" "extents" {
    config { images_when_behind = 1 }
  }`,
	day:    workingDay + `; sim mqsc QM1 "DEFINE QLOCAL(NEW$night)"; sim fault QM1 old-diagnostics`,
	steps:  regexp.MustCompile(``),
	sample: []string{`^rcdmqimg`, `^dmpmqcfg`, `^after save-configuration`},
	work: map[string]*regexp.Regexp{
		"extents":       regexp.MustCompile(`/active/S\d+\.LOG$|^` + imagesFile),
		"diagnostics":   regexp.MustCompile(`\.(FDC|TRC)$`),
		"configuration": regexp.MustCompile(`^` + versionFile),
		pruneTask:       regexp.MustCompile(`^` + copyFile),
	},
}, {
	name:   "ibmi",
	create: "sim init QM1 --threshold 128KiB" + endingStart,
	policy: `task "diagnostics" "diagnostics" { enabled = false }`,
	day:    workingDay,
	steps:  regexp.MustCompile(`^(CHGJRN|RCDMQMIMG|SAVOBJ|DLTJRNRCV|DISPLAY QMSTATUS)`),
	sample: []string{`^RCDMQMIMG`},
	work: map[string]*regexp.Regexp{
		"receivers": regexp.MustCompile(`\.JRNRCV$|^` + imagesFile),
		pruneTask:   regexp.MustCompile(`^` + copyFile),
	},
}, {
	name: "zos",
	create: "sim init QM1 --platform zos --members QM01 --backup-member QMBK --log-size 256KiB --active-logs 20" + endingStart +
		`; sim mqsc QM01 "DEFINE QLOCAL(ORDERS)"`,
	policy: `
  task "cfbackup" "structures" {
    config { interval = "12h" }
    schedule { cron = "0 2 * * *" }
  }
  task "smdsexpand" "data-sets" { enabled = false }
  task "archive" "archives" {
    strategy = "conservative"
    allow    = ["delete-archive-logs"]
    config { page_set_generations = 1 }
  }`,
	day: `sim put QM01 ORDERS --count 8 --size 100KiB; sim advance 8h
		note pageset-backup QM1; sim mqsc QMBK "BACKUP CFSTRUCT(*)"`,
	steps:  regexp.MustCompile(`^\s*(BACKUP|DELETE|DISPLAY CFSTATUS)`),
	sample: []string{`^BACKUP`},
	work: map[string]*regexp.Regexp{
		archivesTask: regexp.MustCompile(`\.ARC\d\.`),
		backupTask:   regexp.MustCompile(`^` + backupFile),
	},
}}

// TestEndings injects one fault into the third night of a site. The files show which tasks have done their
// work. Every view must agree with the files, and the rest of the work must get done without a person.
func TestEndings(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	for _, p := range endingPlatforms {
		for _, starter := range []string{"cron", "agent"} {
			t.Run(p.name+"/"+starter, func(t *testing.T) {
				t.Parallel()
				steps, work := playUndisturbed(t, p, starter == "agent")
				for _, step := range p.chooseSteps(t, steps) {
					for _, f := range faultsAt(step) {
						t.Run(fmt.Sprintf("%s at %.60s", f, step), func(t *testing.T) {
							t.Parallel()
							n := newNight(t, p, starter == "agent")
							n.fault = f
							n.faultyStep = step
							n.play()
							n.checkViews(work)
							n.checkSequel(work)
						})
					}
				}
			})
		}
	}
}

// playUndisturbed returns the steps of a night without a fault, and what each task does in it.
func playUndisturbed(t *testing.T, p endingPlatform, hasAgent bool) (steps []string, work map[string]fileChanges) {
	n := newNight(t, p, hasAgent)
	before := n.listFiles()
	n.play()
	work = workOf(t, p, before, n.listFiles())
	n.checkViews(work)
	return n.steps, work
}

// findStep returns the first step that matches a pattern.
func findStep(t *testing.T, steps []string, pattern string) string {
	matches := regexp.MustCompile(pattern).MatchString
	i := slices.IndexFunc(steps, func(step string) bool { return matches(withoutNumber(step)) })
	if i < 0 {
		t.Fatalf("no step matches %s: %q", pattern, steps)
	}
	return steps[i]
}

func (p endingPlatform) chooseSteps(t *testing.T, steps []string) []string {
	steps = slices.DeleteFunc(slices.Clone(steps), func(step string) bool { return !p.steps.MatchString(withoutNumber(step)) })
	if *allEndings || testrun.Nightly() {
		return steps
	}
	var chosen []string
	for _, pattern := range p.sample {
		chosen = append(chosen, findStep(t, steps, pattern))
	}
	// The query that confirms the images, and the last one of the night.
	if i := slices.IndexFunc(steps, func(step string) bool { return strings.Contains(step, "rcdmqimg") }); i >= 0 {
		chosen = append(chosen, steps[i+1], steps[len(steps)-1])
	}
	return chosen
}

func withoutNumber(step string) string { return strings.TrimLeft(step, "0123456789. ") }

var changeCommand = regexp.MustCompile(`^(rcdmqimg|CHGJRN|RCDMQMIMG|SAVOBJ|DLTJRNRCV|BACKUP|DELETE)`)

func faultsAt(step string) []fault {
	switch step = withoutNumber(step); {
	case strings.HasPrefix(step, "after "):
		return []fault{signal, timeout}
	case changeCommand.MatchString(step):
		return []fault{signal, timeout, failure}
	}
	return []fault{signal, timeout, failure, slow}
}

// fileChanges are the files that a task removes in an undisturbed night, or else those that it adds.
type fileChanges struct {
	removed, added []string
	left           int // the number of the task's files afterwards
}

func matching(files map[string]bool, pattern *regexp.Regexp) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(files)), func(name string) bool { return !pattern.MatchString(name) })
}

func workOf(t *testing.T, p endingPlatform, before, after map[string]bool) map[string]fileChanges {
	work := map[string]fileChanges{}
	for task, pattern := range p.work {
		only := func(these, others map[string]bool) []string {
			return slices.DeleteFunc(matching(these, pattern), func(name string) bool { return others[name] })
		}
		changes := fileChanges{removed: only(before, after), left: len(matching(after, pattern))}
		if len(changes.removed) == 0 && task != pruneTask {
			changes.added = only(after, before)
		}
		if len(changes.removed)+len(changes.added) == 0 {
			t.Fatalf("task %s has no work in an undisturbed night", task)
		}
		work[task] = changes
	}
	return work
}

// night is a site at 01:59, before its third night.
type night struct {
	*site
	platform   endingPlatform
	hasAgent   bool
	fault      fault
	faultyStep string

	// These are the results of play.
	earlierRuns int    // in the history
	exitStatus  int    // under cron
	report      string // likewise
	metrics     string

	stepMu   sync.Mutex
	steps    []string // as "N. COMMAND" for the Nth time that the night sends a command, or "N. after ACTION"
	counts   map[string]int
	logged   map[string]record.Outcome // the first outcome of each task in the agent's log
	cancel   func()                    // sends the signal
	expire   func()                    // lets the timeout or the grace period of the current run expire
	hasFired bool
	runEnded chan struct{} // closed when the run that hangs has returned
}

func newNight(t *testing.T, p endingPlatform, hasAgent bool) *night {
	n := &night{site: newSite(t), platform: p, hasAgent: hasAgent, counts: map[string]int{}, logged: map[string]record.Outcome{}}
	n.runEnded = make(chan struct{})
	n.period = 24 * time.Hour
	n.write("config/policy.hcl", fmt.Sprintf(endingPolicy, p.policy))
	n.check(os.Mkdir(n.path("vault"), 0o700))
	n.do(p.create + "; ? run")
	for number := 1; number <= 3; number++ {
		n.vars["night"] = fmt.Sprint(number)
		n.do(p.day)
		n.awaitNight()
		if number < 3 {
			n.runNight()
		}
	}
	return n
}

func (n *night) awaitNight() {
	now := n.now()
	const start = time.Hour + 59*time.Minute
	n.do(fmt.Sprint("sim advance ", now.Add(-start).Truncate(n.period).Add(n.period+start).Sub(now)))
}

func (n *night) runNight() {
	if n.hasAgent {
		n.do("sim advance --agent 90s")
	} else {
		n.do("sim advance 1m; run --apply")
	}
}

var (
	documentManifest = regexp.MustCompile(`^vault/QM1\.docs/.*CONFIGURATION.*\.json$`)
	copyManifest     = regexp.MustCompile(`^vault/QM1\.qm/.*(S\d{7}|AMQA\d{6}).*\.json$`)
	mediaPoint       = regexp.MustCompile(`"media": (?:\{\s*"receiver": )?"(\w+)`)
	backupStart      = regexp.MustCompile(`BKUPSRBA\(.*?\)`)
)

// listFiles returns the files of the site. It adds names that are the same at each site with the same
// history: for the copies, the versions of the configuration, and the media images and structure backups,
// which are in the log.
func (n *night) listFiles() map[string]bool {
	files := map[string]bool{}
	versions := 0
	n.check(fs.WalkDir(os.DirFS(n.dir), ".", func(path string, _ fs.DirEntry, err error) error {
		files[path] = true
		if match := copyManifest.FindStringSubmatch(path); match != nil {
			files[copyFile+match[1]] = true
		}
		if documentManifest.MatchString(path) {
			versions++
			files[fmt.Sprint(versionFile, versions)] = true
		}
		return err
	}))
	if match := mediaPoint.FindStringSubmatch(n.do("sim status --format json")); match != nil {
		files[imagesFile+match[1]] = true
	}
	if n.platform.work[backupTask] != nil {
		backups := n.do(`sim mqsc QM01 "DISPLAY CFSTATUS(*) TYPE(BACKUP)"`)
		for _, start := range backupStart.FindAllString(backups, -1) {
			files[backupFile+start] = true
		}
	}
	return files
}

// undone returns the tasks whose work the files do not show.
func (n *night) undone(work map[string]fileChanges) []string {
	files := n.listFiles()
	exists := func(name string) bool { return files[name] }
	isMissing := func(name string) bool { return !files[name] }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(work)), func(task string) bool {
		if task == archivesTask { // a run deletes from only one of the two log copies, and the next may take the other
			return len(matching(files, n.platform.work[task])) <= work[task].left
		}
		return !slices.ContainsFunc(work[task].removed, exists) && !slices.ContainsFunc(work[task].added, isMissing)
	})
}

// expiringContext is a context whose deadline expires when the test says so.
type expiringContext struct {
	context.Context
	values context.Context
}

func (c expiringContext) Value(key any) any { return c.values.Value(key) }

func (c expiringContext) Err() error {
	if c.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

// withFault returns the context of a run that the fault can reach.
func (n *night) withFault(ctx context.Context) context.Context {
	n.stepMu.Lock()
	defer n.stepMu.Unlock()
	ctx = simconn.WithInterceptor(ctx, n.step)
	if n.fault == hang {
		ctx, n.expire = operation.WithGrace(ctx)
	}
	if n.fault != timeout {
		return ctx
	}
	expiring, expire := context.WithCancel(ctx)
	n.Cleanup(expire)
	n.expire = expire
	return expiringContext{expiring, context.WithoutCancel(ctx)}
}

// step counts a step, and injects the fault if it is due. The error is that of a command.
func (n *night) step(text string) error {
	n.stepMu.Lock()
	defer n.stepMu.Unlock()
	text = strings.Join(strings.Fields(strings.ReplaceAll(text, n.dir, "")), " ")
	n.counts[text]++
	step := fmt.Sprintf("%d. %s", n.counts[text], text)
	n.steps = append(n.steps, step)
	if step != n.faultyStep {
		return nil
	}
	n.hasFired = true
	switch n.fault {
	case signal:
		n.cancel()
	case timeout:
		n.expire()
		time.Sleep(20 * time.Millisecond) // the contexts that derive from an expiringContext end in other goroutines
	case hang:
		n.cancel()
		n.expire()
		n.stepMu.Unlock()
		testrun.Receive(n.T, n.runEnded)
		n.stepMu.Lock()
		return errors.New("the command was killed")
	case failure:
		return connect.NotSent(errors.New("the test has failed this command"))
	case slow:
		return fmt.Errorf("the test has delayed this query: %w", context.DeadlineExceeded)
	}
	return nil
}

// Write takes a line of the debug log, in JSON. Deletes and copies on Linux are no commands, so only the
// log shows those steps.
func (n *night) Write(line []byte) (int, error) {
	var entry struct {
		Msg, Task, Action, Object, Mode string
		Outcome                         record.Outcome
	}
	if json.Unmarshal(line, &entry) != nil { // the error of the command
		return len(line), nil
	}
	if entry.Msg == "action" {
		return len(line), n.step("after " + entry.Action)
	}
	n.stepMu.Lock()
	defer n.stepMu.Unlock()
	if strings.HasPrefix(entry.Msg, "run ") && entry.Mode == "apply" && n.logged[entry.Task] == "" {
		n.logged[entry.Task] = entry.Outcome
	}
	return len(line), nil
}

// play runs the night, while another agent only provides the metrics.
func (n *night) play() {
	n.earlierRuns = len(n.history())
	n.withDaemon(func(observer *daemon.Daemon) {
		observer.Status(n.Context()) // the counters begin here
		ctx, cancel := context.WithCancel(n.Context())
		defer cancel()
		n.cancel = cancel
		if n.hasAgent {
			n.playAgent(ctx)
		} else {
			n.playCron(ctx)
		}
		response := httptest.NewRecorder()
		metrics.Handler(observer).ServeHTTP(response, httptest.NewRequestWithContext(n.Context(), http.MethodGet, "/metrics", nil))
		n.metrics = response.Body.String()
	})
	if n.fault != "" && !n.hasFired {
		n.Fatalf("the night has not reached the step; it had %q", n.steps)
	}
}

func (n *night) playCron(ctx context.Context) {
	n.do("sim advance 1m")
	var stdout bytes.Buffer
	args := []string{"--config", n.path("config"), "--state", n.path("state"), "--log-level=debug", "--log-format=json", "run", "--apply"}
	n.exitStatus = mqhktest.ExecuteContext(n.withFault(ctx), args, &stdout, n)
	n.report = stdout.String()
}

func (n *night) app() *mqhktest.App {
	app := mqhktest.NewApp()
	app.ConfigPath = n.path("config")
	app.StateDir = n.path("state")
	app.Log = slog.New(slog.NewJSONHandler(n, &slog.HandlerOptions{Level: slog.LevelDebug}))
	return app
}

func (n *night) playAgent(ctx context.Context) {
	simulation := mqhktest.AgentSimulation{
		App: n.app(), Estate: n.path("estate"), Until: n.now().Add(90 * time.Second), SkipRechecks: true,
		OnRun: func(daemon.ScheduledRun, record.Record) error { return nil },
		OnStart: func(d *daemon.Daemon) {
			run := d.Run
			d.Run = func(ctx context.Context, scheduled daemon.ScheduledRun) (record.Record, error) {
				rec, err := run(n.withFault(ctx), scheduled)
				if n.fault == hang && ctx.Err() != nil {
					close(n.runEnded)
				}
				if errors.Is(err, context.DeadlineExceeded) { // an error would end the simulation
					err = nil
				}
				return rec, err
			}
		},
	}
	if err := simulation.Run(ctx); err != nil && ctx.Err() == nil {
		n.Fatal(err)
	}
}

type historyRow struct {
	Outcome record.Outcome
	Tasks   []string
}

// history returns the runs, newest first.
func (n *night) history() []historyRow {
	var history struct{ Runs []historyRow }
	n.check(json.Unmarshal([]byte(n.do("history --limit 100 --format json")), &history))
	return history.Runs
}

// checkViews compares all views with the files.
func (n *night) checkViews(work map[string]fileChanges) {
	undone := n.undone(work)
	status := n.do("? status")
	// A structure backup goes on after mqhk has stopped waiting for it, so mqhk cannot know that it has succeeded.
	mayBeUnconfirmed := n.platform.work[backupTask] != nil && !n.hasFailedCommand() && n.fault != ""
	if mayBeUnconfirmed && !slices.Contains(undone, backupTask) && strings.Contains(status, "unresolved: command") {
		undone = append(undone, backupTask)
	}
	n.notify()
	defer func() {
		if n.Failed() {
			n.Logf("undone: %v\nexit status %d\n%s\n%s\n%s", undone, n.exitStatus, n.report, n.do("? status --verbose"), n.do("history --limit 6"))
		}
	}()
	if n.hasAgent {
		n.checkAgentTasks(work, undone)
	} else {
		n.checkCronTasks(work, undone)
		n.checkReport(undone)
	}

	// An agent repeats what a signal has cut short. All other work that is left is an alarm.
	state := string(n.status().State)
	switch {
	case len(undone) == 0 && n.hasFailedCommand(): // a warning may say that a check was not made
		if state == "critical" {
			n.Errorf("the state is critical, with the alarms %q", n.alarms(chat))
		}
	case len(undone) == 0 || n.fault == signal && n.hasAgent:
		if state != "ok" || len(n.told) > 0 {
			n.Errorf("the state is %s, with the alarms %q; want none", state, n.alarms(chat))
		}
	case n.fault == signal:
		if state != "warning" || len(n.alarms(chat)) == 0 || len(n.alarms(pager)) > 0 {
			n.Errorf("the state is %s, with the alarms %q; want a warning", state, n.alarms(chat))
		}
	case state == "ok" || len(n.alarms(chat)) == 0, n.fault == timeout && len(n.alarms(pager)) == 0:
		n.Errorf("the state is %s, with the alarms %q; want an alarm", state, n.alarms(chat))
	}
}

func (n *night) hasFailedCommand() bool { return n.fault == failure || n.fault == slow }

// agrees reports whether an outcome is right for work that is done, or not.
func (n *night) agrees(outcome record.Outcome, isDone bool) bool {
	switch {
	case isDone:
		return outcome == record.Done
	case n.fault == signal:
		return outcome == record.Interrupted
	case n.fault == timeout:
		return outcome == record.Failed
	}
	return outcome == record.Failed || outcome == record.Partial
}

// checkStatusAndMetrics checks the outcome of a task in both.
func (n *night) checkStatusAndMetrics(task string, isDone bool) {
	tasks := n.status().Tasks
	outcome := tasks[slices.IndexFunc(tasks, func(t fleet.Task) bool { return t.Name == "nightly/"+task })].LastRun.Outcome
	if !n.agrees(outcome, isDone) {
		n.Errorf("the status says that %s is %s", task, outcome)
	}
	counted := regexp.MustCompile(`mqhk_runs_total\{outcome="(\w+)",task="nightly/`+task+`"\} [1-9]`).FindAllStringSubmatch(n.metrics, -1)
	if len(counted) != 1 || counted[0][1] != string(outcome) {
		n.Errorf("the metrics count %q for %s, which is %s", counted, task, outcome)
	}
}

// historyOf returns the outcome of the night's run that had a task, or "".
func (n *night) historyOf(task string) record.Outcome {
	rows := n.history()
	for _, row := range rows[:len(rows)-n.earlierRuns] {
		if slices.Contains(row.Tasks, "nightly/"+task) {
			return row.Outcome
		}
	}
	return ""
}

func (n *night) checkAgentTasks(work map[string]fileChanges, undone []string) {
	for task := range work {
		isDone := !slices.Contains(undone, task)
		outcome := n.historyOf(task)
		if outcome == "" && !isDone && n.fault == signal { // the agent has not started the task
			continue
		}
		if !n.agrees(outcome, isDone) || n.logged[task] != outcome {
			n.Errorf("the history says that %s is %q, and the log says %q", task, outcome, n.logged[task])
		}
		n.checkStatusAndMetrics(task, isDone)
	}
}

func (n *night) checkCronTasks(work map[string]fileChanges, undone []string) {
	isApplyDone := !slices.ContainsFunc(undone, func(task string) bool { return task != pruneTask })
	for task := range work {
		isDone := !slices.Contains(undone, task)
		outcome := n.historyOf(task)
		switch {
		case task != pruneTask: // all these share one run
			n.checkStatusAndMetrics(task, isDone)
			isDone = isApplyDone
		case outcome == "" && !isApplyDone && strings.Contains(n.report, "was left out"):
			continue
		}
		if !n.agrees(outcome, isDone) {
			n.Errorf("the history says that the run with %s is %q", task, outcome)
		}
	}
}

func (n *night) checkReport(undone []string) {
	headline, _, _ := strings.Cut(n.report, "\n")
	isOK := strings.HasSuffix(headline, "QM1 is ok.")
	isInterrupted := strings.Contains(headline, "INTERRUPTED")
	var agrees bool
	switch {
	case len(undone) == 0:
		agrees = n.exitStatus == 0 && !isInterrupted && (isOK || n.hasFailedCommand() && strings.HasSuffix(headline, "has warnings."))
	case n.fault == signal:
		agrees = n.exitStatus == harness.ExitInterrupted && isInterrupted && !isOK && !strings.Contains(n.report, "CRITICAL")
	default:
		agrees = (n.exitStatus == harness.ExitFailed || n.exitStatus == harness.ExitCritical) && !isOK && !isInterrupted
	}
	if !agrees {
		n.Errorf("the exit status is %d, and the report begins with %q", n.exitStatus, headline)
	}
	for _, task := range undone {
		isNamed := regexp.MustCompile(`Not (started|finished): .*nightly/` + task).MatchString(strings.Join(strings.Fields(n.report), " "))
		if task != pruneTask && (n.fault == signal || n.fault == timeout) && !isNamed {
			n.Errorf("the report does not name %s", task)
		}
	}
}

// checkSequel checks that the work gets done without a person, and that all alarms then end. An agent does
// it the same night, except after a timeout.
func (n *night) checkSequel(work map[string]fileChanges) {
	undone := n.undone(work)
	if n.hasAgent {
		n.do("? sim advance --agent 25m")
	}
	if n.hasAgent && n.fault == timeout && !slices.Equal(undone, n.undone(work)) {
		n.Errorf("the agent has made up %v after a timeout", undone)
	}
	if !n.hasAgent || n.fault == timeout {
		n.awaitNight()
		n.runNight()
	}
	n.notify()
	if undone := n.undone(work); len(undone) > 0 || len(n.alarms(chat)) > 0 || n.fault == signal && n.hasAgent && len(n.told) > 0 {
		n.Errorf("afterwards, %v is left, and the alarms are %q\n%s\n%s", undone, n.alarms(chat), n.do("? status"), n.do("history --limit 8"))
	}
}

// The printed command finishes the work at once, and ends the alarm.
func TestRemedyFinishesNight(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	p := endingPlatforms[0]
	for name, test := range map[string]struct {
		hasAgent bool
		fault    fault
		step     string
	}{
		"signal":           {false, signal, `^rcdmqimg`},
		"signal, in prune": {false, signal, `^after save-configuration`},
		"timeout":          {true, timeout, `^rcdmqimg`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			steps, work := playUndisturbed(t, p, test.hasAgent)
			n := newNight(t, p, test.hasAgent)
			n.fault = test.fault
			n.faultyStep = findStep(t, steps, test.step)
			n.play()
			n.do("follow; status --fail-on warning")
			if undone := n.undone(work); len(undone) > 0 {
				t.Errorf("%v is left", undone)
			}
		})
	}
}
