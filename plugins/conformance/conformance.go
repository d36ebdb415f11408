// Package conformance checks that a plugin follows the rules of the plugin protocol.
//
// "mqhk plugin check" runs the checks on a plugin file, and plugintest.Conform runs them
// in a plugin's own tests. This package is linked into mqhk, so it must not import
// "testing".
package conformance

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Check is one requirement that every plugin must meet.
type Check struct {
	Name        string
	Requirement string // the required behaviour
	Impact      string // the consequence of a failure

	run func(*checkRun)
}

// Checks returns all checks in the order in which they run. Their names are part of the
// output of "mqhk plugin check"; "questions" and "answers" in them mean queries and
// responses.
//
// In the texts, the host is mqhk in its role of running the plugin. Perform and Confirm
// are optional methods of a plugin: Perform carries out one of its actions, and Confirm
// checks whether an action has taken effect.
func Checks() []Check {
	return []Check{
		{"start", "The plugin starts, completes the handshake and returns its description.",
			"No task can use the plugin. It must print nothing before the handshake, use protocol version 1, and have the same name as its file.", checkStart},
		{"description", "Name, version and summary are set; platforms, languages and action kinds are known; custom actions and Perform come together.",
			"Operators cannot tell what the plugin does, and the host refuses its queries or plans.", checkDescription},
		{"schema", "Each setting has a valid name and a one-sentence description; its default has the right type and is within its bounds.",
			"Operators cannot tell what to configure, or a task that omits the setting runs with an invalid value.", checkSchema},
		{"configuration", "Invalid settings are rejected by name and valid ones are accepted; each diagnostic refers to a setting.",
			"A typing error goes into a plan, or the operator is not shown its line.", checkConfiguration},
		{"plan", "With the transcript's responses, planning finishes in time and without an error.",
			"The task fails on a healthy system.", checkPlan},
		{"determinism", "The same responses produce an identical plan in 20 rounds, concurrently and in several processes. The order of queries may vary.",
			"An approved plan changes when it is computed again. The usual causes are map iteration order, the time of day, and state kept between plans.", checkDeterminism},
		{"questions", "All queries are display commands in a declared language.",
			"The host refuses the query, reports it, and runs none of the plan.", checkQueries},
		{"no-answers", "If every query is unanswered, refused, failed or timed out, the plugin reports that in time and plans only alerts.",
			"The plugin crashes or hangs when a system does not respond, or acts without data.", checkAllQueriesFail},
		{"one-answer-missing", "If any single query fails, planning finishes in time with a plan or an error.",
			"The plugin crashes or hangs when the user lacks the authority for one query.", checkOneQueryFails},
		{"findings", "Findings have a code, a severity and a sentence; objects have a kind and a name.",
			"Reports have empty lines, and alerts have no key.", checkFindings},
		{"actions", "Each action has a unique ID and a reason, depends only on earlier actions and applies to the target; no command is only a query.",
			"The host refuses the action and runs none of the plan. An action without a reason runs unexplained.", checkActions},
		{"confirm", "An action that the plugin never planned is not confirmed as done.",
			"After a crash, an action that never ran is recorded as done.", checkConfirm},
		{"perform", "An action that the plugin never planned is not performed, and no command is sent for it.",
			"The plugin makes changes that no plan showed.", checkPerform},
		{"deadline", "A cancelled plan returns within 2 seconds, whether it is cancelled before, between or after its queries.",
			"A cancelled run must kill the plugin, which also loses the plans of other targets.", checkDeadline},
		{"stop", "The plugin exits within 2 seconds of a stop request, even while planning.",
			"Every run waits for the plugin and then kills it before it can clean up.", checkStop},
		{"standard-output", "The plugin writes nothing to standard output.",
			"Output before the handshake makes the host refuse the plugin, so a debug print can break it. Use log records instead.", checkStdout},
		{"tree", "Planning leaves the given directory unchanged.",
			"The plugin has side effects in a dry run.", checkTree},
	}
}

// Options configures a conformance run. The zero value selects the defaults.
type Options struct {
	Transcript    *transcript.Transcript // recorded responses to the plugin's queries; if nil, no query gets one
	Settings      map[string]any         // the task's config block, with the Go types of schema.Kind
	Store         string                 // the task's store; default "vault"
	ReservedNames []string               // names that the plugin must not use
	Tree          string                 // a directory that planning must not change; optional
	Timeout       time.Duration          // per call; default 30 seconds
	Only          []string               // checks to run in addition to "start"; default all
	// Rounds is how often the determinism check repeats its plans in each process.
	// The default is 5; fewer are faster, but may miss a dependence on map order.
	Rounds int
	// OnVerdict, if not nil, is called with the result of each check before the next check
	// starts. It is not called for a check that was interrupted.
	OnVerdict func(Verdict)
}

// State is the outcome of a check.
type State string

// Check outcomes. A check that had nothing to examine is skipped, not passed.
const (
	Passed  State = "passed"
	Failed  State = "failed"
	Skipped State = "skipped"
)

// Verdict is the result of one check.
type Verdict struct {
	Check      string   `json:"check"`
	State      State    `json:"state"`
	Problems   []string `json:"problems,omitempty"` // set if it failed
	SkipReason string   `json:"why,omitempty"`      // set if it was skipped
}

// Run runs the checks on subject. If ctx ends, it returns the verdicts so far.
func Run(ctx context.Context, subject Subject, options Options) []Verdict {
	options.Store = cmp.Or(options.Store, "vault")
	options.Timeout = cmp.Or(options.Timeout, 30*time.Second)
	s := &suite{subject: subject, options: options}
	var verdicts []Verdict
	for _, check := range Checks() {
		if ctx.Err() != nil {
			break
		}
		if len(options.Only) > 0 && check.Name != "start" && !slices.Contains(options.Only, check.Name) {
			continue
		}
		verdict := s.runCheck(ctx, check)
		verdicts = append(verdicts, verdict)
		if options.OnVerdict != nil && ctx.Err() == nil {
			options.OnVerdict(verdict)
		}
	}
	return verdicts
}

// suite holds the state shared by all checks of one subject.
type suite struct {
	subject Subject
	options Options

	// started is set if the "start" check succeeded. That check also sets the other
	// fields of this group.
	started          bool
	description      sdk.Description
	confirms         bool          // the plugin implements Confirm
	performs         bool          // the plugin implements Perform
	requests         []sdk.Request // the requests that the checks plan with
	noRequestsReason string        // why requests is empty

	queriesCounted bool // sendsQueries has been determined
	sendsQueries   bool // the plugin sends at least one query while planning
}

func (s *suite) runCheck(ctx context.Context, check Check) Verdict {
	run := &checkRun{suite: s, ctx: ctx}
	if check.Name != "start" && !s.started {
		run.skipf("the plugin did not start")
	} else {
		check.run(run)
	}
	verdict := Verdict{Check: check.Name, State: Passed, Problems: run.problems, SkipReason: run.skipReason}
	switch {
	case len(run.problems) > 0:
		verdict.State, verdict.SkipReason = Failed, ""
	case run.skipReason != "":
		verdict.State = Skipped
	}
	return verdict
}

// checkRun is the state of one running check. Like a testing.T, it collects failures
// (failf) or a reason to skip (skipf).
type checkRun struct {
	*suite
	ctx        context.Context // scoped to the check, like testing.T.Context
	problems   []string
	skipReason string
}

// maxProblems limits the problems reported for one check.
const maxProblems = 20

func (run *checkRun) failf(format string, args ...any) {
	switch n := len(run.problems); {
	case n < maxProblems:
		run.problems = append(run.problems, fmt.Sprintf(format, args...))
	case n == maxProblems:
		run.problems = append(run.problems, "and more")
	}
}

func (run *checkRun) skipf(format string, args ...any) { run.skipReason = fmt.Sprintf(format, args...) }

// withPlugin starts the plugin, calls use and stops it. It reports whether the plugin
// started.
func (run *checkRun) withPlugin(options StartOptions, use func(Instance)) bool {
	ctx, cancel := context.WithTimeout(run.ctx, run.options.Timeout)
	instance, err := run.subject.Start(ctx, options)
	cancel()
	if err != nil {
		run.failf("%v", err)
		return false
	}
	use(instance)
	if err := instance.Stop(); err != nil {
		run.failf("stopping the plugin: %v", err)
	}
	return true
}

// Subject is the plugin under test, which the checks start many times. It runs either in
// memory ([InMemory]) or as a process.
type Subject interface {
	Start(ctx context.Context, options StartOptions) (Instance, error)
}

// StartOptions configures one start of a [Subject].
type StartOptions struct {
	// Stdout, if not nil, receives each line that the plugin writes to standard output
	// after the handshake.
	Stdout func(line string)
}

// Instance is a started plugin.
type Instance interface {
	Describe() sdk.Description
	// Confirms and Performs report whether the plugin implements Confirm and Perform.
	Confirms() bool
	Performs() bool
	Check(ctx context.Context, request sdk.Request) ([]sdk.Diagnostic, error)
	Plan(ctx context.Context, request sdk.Request, querier mq.Querier, events Events) (sdk.Plan, error)
	Confirm(ctx context.Context, action sdk.Action, querier mq.Querier, events Events) (sdk.Result, error)
	Perform(ctx context.Context, action sdk.Action, querier mq.Querier, do CommandFunc, events Events) (sdk.Result, error)
	// HasExited reports whether the plugin exited without being asked to.
	HasExited() bool
	// Stop asks the plugin to exit and waits. It returns an error if the plugin did not
	// exit or had to be killed.
	Stop() error
}

// Events receives progress and log records during a call. Either field may be nil.
type Events struct {
	Progress func(done, total int64, label string)
	Log      slog.Handler
}

// CommandFunc sends the command of the action being performed to the queue manager.
type CommandFunc func(context.Context, sdk.Command) (mq.Response, error)

// RefusalObserver is an optional interface of the querier that is passed to an
// [Instance]. The host does not pass a forbidden query to the querier; it calls
// RecordRefusal instead.
type RefusalObserver interface{ RecordRefusal(*mq.RefusedError) }

// StopTimeout is how long a plugin may take to exit, or a cancelled call to return,
// before the host kills the process.
const StopTimeout = 2 * time.Second
