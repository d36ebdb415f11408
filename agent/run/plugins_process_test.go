package run

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/journal"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
)

// The environment variable envBehaviour makes the test binary run as a plugin with the
// given behaviour; see subprocessPlugin.Plan for the values. envPIDFile is for the
// behaviour "dies once": the plugin starts a child process, writes its ID to this file
// and dies (see dieLeavingChild).
const (
	envBehaviour = "MQHK_TEST_PLUGIN_BEHAVIOUR"
	envPIDFile   = "MQHK_TEST_MARKER"
)

// If envBehaviour is badPlanPrefix followed by the name of a badPlan (see
// guard_plan_test.go), the process acts as the journal plugin but returns that plan.
const badPlanPrefix = "bad plan "

// servePluginIfRequested runs the test binary as a plugin if envBehaviour is set.
func servePluginIfRequested() {
	behaviour := os.Getenv(envBehaviour)
	switch {
	case behaviour == "":
		return
	case strings.HasPrefix(behaviour, badPlanPrefix):
		serve.Plugin(subprocessPlugin{behaviour: behaviour, actsAsJournal: true})
	default:
		serve.Plugin(subprocessPlugin{behaviour: behaviour})
	}
	os.Exit(0)
}

// subprocessPlugin is a plugin that runs in a child process of the test.
type subprocessPlugin struct {
	behaviour     string
	actsAsJournal bool // the plugin poses as the built-in journal plugin; otherwise its name is "keeper"
}

func (p subprocessPlugin) Describe() sdk.Description {
	if p.actsAsJournal {
		d := hostilePlugin{}.Describe()
		d.Languages = mq.Languages()
		return d
	}
	return sdk.Description{Name: "keeper", Version: "1", Languages: mq.Languages(), Actions: []sdk.Kind{sdk.KindDelete}}
}

func (p subprocessPlugin) Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	if p.actsAsJournal {
		plan, err := journal.Plugin{Version: "1"}.Plan(ctx, request, host)
		if i := slices.IndexFunc(allBadPlans(), func(bad badPlan) bool { return badPlanPrefix+bad.name == p.behaviour }); err == nil && i >= 0 {
			plan.Actions = sdk.Expand(plan.Actions)
			allBadPlans()[i].corrupt(ctx, &plan, host)
		}
		return plan, err
	}
	switch p.behaviour {
	case "sends injected queries":
		return sdk.Plan{}, sendInjectedQueries(ctx, request.Target.Name, host)
	case "dies once":
		// The file exists only after the first process has died.
		if _, err := os.Stat(os.Getenv(envPIDFile)); err != nil {
			dieLeavingChild()
		}
	case "returns an error":
		return sdk.Plan{}, errors.New("I do not like " + request.Target.Name)
	case "hangs":
		<-ctx.Done() // no deadline: a plugin that hangs
	}
	return sdk.Plan{}, nil
}

func allBadPlans() []badPlan { return slices.Concat(malformedPlans, disallowedPlans, injectionPlans) }

// injectionPlans has one case, in which the plugin sends injectedQueries while planning.
var injectionPlans = []badPlan{{
	name: "injected queries", code: finding.ActionRefused,
	corrupt: func(ctx context.Context, _ *sdk.Plan, querier mq.Querier) {
		_ = sendInjectedQueries(ctx, "ORDERS", querier)
	},
}}

// injectedQueries are attempts to smuggle a command past the agent as a read-only query.
// Most hide a second command or a change. The agent must refuse them all.
var injectedQueries = []mq.Query{
	{Language: mq.MQSC, Text: "DISPLAY QMSTATUS\nSET LOG ARCHIVED(S0000001.LOG)"},
	{Language: mq.MQSC, Text: "DISPLAY QMSTATUS\r\nRESET QMGR TYPE(ARCHLOG) ARCHIVED(S0000001.LOG)"},
	{Language: mq.MQSC, Text: "DISPLAY QMSTATUS\rALTER QMGR"},
	{Language: mq.MQSC, Text: "DISPLAY QMSTATUS\u0085ALTER QMGR"},
	{Language: mq.MQSC, Text: "DISPLAY QMSTATUS\u2028ALTER QMGR"},
	{Language: mq.MQSC, Text: "DISPLAY QMSTATUS\x0bALTER QMGR"},
	{Language: mq.MQSC, Text: "DISPLAY QMSTATUS\x00ALTER QMGR"},
	{Language: mq.MQSC, Text: "DISPLAY QMSTATUS; ALTER QMGR"},
	{Language: mq.MQSC, Text: "DISPLAY QMSTATUS +\n* no comment here\nALTER QMGR"},
	{Language: mq.MQSC, Text: "DISPLAY QMSTATUS +\n\nALTER QMGR"},
	{Language: mq.MQSC, Text: "DISPLAY QUEUE('A)\nALTER QMGR"},
	{Language: mq.MQSC, Text: "dis qmstatus +\nall;set log archived(S1.LOG)"},
	{Language: mq.MQSC, Text: "ALTER QMGR"},
	{Language: mq.MQSC, Text: "+CSQ1 DISPLAY LOG"},
	{Language: mq.CL, Text: "DSPLIB A\nDLTJRNRCV A/B"},
	{Language: mq.CL, Text: "DSPLIB A /* x */\n/* y */ DLTJRNRCV A/B"},
	{Language: mq.CL, Text: "DSPLIB A /* unclosed\nDLTJRNRCV A/B"},
	{Language: mq.CL, Text: "DSPLIB LIB(A) +\n\nDLTJRNRCV A/B"},
	{Language: mq.CL, Text: "DSPLIB LIB(DLTJRNRCV)"},
	{Language: mq.CL, Text: "QSYS/CALL QCMDEXC ('DSPLIB A' 8)"},
	{Language: mq.CL, Text: "DSPOBJD OBJ(A/B) OUTPUT(*OUTFILE) OUTFILE(A/C)"},
	{Language: mq.CL, Text: "MYLIB/DSPLIB A"},
	{Language: mq.CTL, Text: "dspmq; rm -f /var/mqm/log/QM1/active/S0000001.LOG"},
	{Language: mq.CTL, Text: "dspmq\nrm -f x"},
	{Language: mq.CTL, Text: "dspmq | sh"},
	{Language: mq.CTL, Text: "dspmq $(rm x)"},
	{Language: mq.CTL, Text: "dspmq && rm x"},
	{Language: mq.CTL, Text: "dspmq > /etc/passwd"},
	{Language: mq.CTL, Text: "sh -c dspmq"},
	{Language: mq.CTL, Text: "./dspmq"},
	{Language: mq.CTL, Text: "rcdmqimg -m QM1 -t all '*'"},
	{Language: mq.SQL, Text: "CALL QSYS2.QCMDEXC('DLTJRNRCV A/B')"},
	{Language: mq.SQL, Text: "QSYS2.JOURNAL_INFO JOURNAL_NAME='A'; DROP TABLE X"},
	{Language: mq.SQL, Text: "QSYS2.JOURNAL_INFO JOURNAL_NAME='A'' OR ''1''=''1' OR 1=1"},
	{Language: mq.SQL, Text: "SYSTOOLS.DELETE_OLD_JOURNAL_RECEIVERS"},
	{Language: mq.DB2, Text: "CSQ.ADMIN_B_STRBACKUP -- x"},
	{Language: mq.IDCAMS, Text: "LISTCAT ALL\n DELETE (A)"},
	{Language: mq.IDCAMS, Text: "LISTCAT /* ALL */ /* */ -\n DELETE (A)"},
	{Language: mq.IDCAMS, Text: "LISTCAT ALL; DELETE (A)"},
	{Language: mq.MVS, Text: "D T;R 1,Y"},
	{Language: mq.MVS, Text: "D T\nSETXCF FORCE,STRUCTURE,STRNAME=X"},
	{Language: mq.MVS, Text: "RO *ALL,D T"},
	{Language: mq.Job, Text: "CSQJU003 HIGHRBA"},
	{Language: mq.Job, Text: "CSQJU004\n//S EXEC PGM=CSQJU003"},
	{Language: mq.File, Text: "/var/mqm/qmgrs/QM1/qm.ini\nrm"},
	{Language: mq.LogDir, Text: "/var/mqm/log/QM1/active\x00; rm"},
	{Language: "SHELL", Text: "dspmq"},
}

// sendInjectedQueries returns an error if any of injectedQueries is not refused.
func sendInjectedQueries(ctx context.Context, qmgr string, querier mq.Querier) error {
	for _, q := range injectedQueries {
		q.QueueManager = qmgr
		if _, err := querier.Query(ctx, q); !errors.As(err, new(*mq.RefusedError)) {
			return fmt.Errorf("%s %q was not refused: %w", q.Language, q.Text, err)
		}
	}
	return nil
}

// processStarter starts subprocessPlugin processes and counts the starts.
type processStarter struct {
	behaviour string
	env       []string
	settings  pluginhost.Settings
	starts    *atomic.Int64
}

func newProcessStarter(behaviour string, env ...string) processStarter {
	return processStarter{behaviour: behaviour, env: env, starts: new(atomic.Int64)}
}

func (p processStarter) Start(ctx context.Context, name string) (Plugin, error) {
	p.starts.Add(1)
	source := pluginhost.SelfExec(name)
	source.Env = append([]string{envBehaviour + "=" + p.behaviour}, p.env...)
	return pluginhost.Start(ctx, source, p.settings)
}

// onePolicy has a single task, which runs subprocessPlugin ("keeper") on every IBM i
// target.
const onePolicy = `
policy "one" {
  task "keeper" "all" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
  }
}
`

// No injected query reaches the target, where it would be recorded as unanswered. The
// first 3 refusals each get a finding, and one more finding counts the
// rest.
func TestInjectedQueriesAreRefused(t *testing.T) {
	opts := transcriptOptions(t, onePolicy, newFakeStarter())
	opts.Plugins = newProcessStarter("sends injected queries")
	rec, err := Plan(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	target := rec.Targets[0]
	if target.Error != "" || len(target.Unanswered) > 0 {
		t.Errorf("%s; sent to the target: %v", target.Error, target.Unanswered)
	}
	more := fmt.Sprintf("%d more queries or actions were refused", len(injectedQueries)-3)
	if f := target.Findings; len(f) <= 3 || f[0].Code != finding.ActionRefused || !strings.Contains(f[3].Message, more) {
		t.Errorf("findings %v, want %d and then %q", f, 3, more)
	}
}

// Bad plans from a real plugin process are blocked entirely, and the estate is unchanged.
func TestHostilePluginProcessIsBlocked(t *testing.T) {
	testrun.Integration(t)
	fixture := newJournalFixture(t, 12)
	fixture.runCommands(changeReceiver, recordImages)
	fixture.run(connect.Plan, "conservative")
	before := hashTree(t, fixture.dir)
	// TestHostilePluginIsBlocked tries the other plans without a process.
	for _, bad := range testrun.Pick([]badPlan{malformedPlans[0], disallowedPlans[0], injectionPlans[0]}, allBadPlans()) {
		for _, mode := range testrun.Pick([]connect.Mode{connect.Apply}, []connect.Mode{connect.Plan, connect.Apply}) {
			opts := fixture.options(mode, "conservative")
			opts.Plugins = newProcessStarter(badPlanPrefix + bad.name)
			rec, err := Run(t.Context(), opts)
			fixture.must(err)
			target := rec.Targets[0]
			// Either the plugin's call fails, or the plan is blocked with the expected finding.
			if len(target.Findings) == 0 && target.Failure != record.FailedPlugin || len(target.Findings) > 0 && target.Findings[0].Code != bad.code {
				t.Errorf("%s: %s: findings %v", bad.name, target.Error, target.Findings)
			}
			for _, a := range target.Actions {
				if a.Outcome != sdk.Skipped {
					t.Errorf("%s: action %s is %s, want skipped", bad.name, a.ID, a.Outcome)
				}
			}
		}
	}
	if hashTree(t, fixture.dir) != before {
		t.Error("the files of the simulated system have changed")
	}
}

// transcriptWithTargets returns a transcript with n targets.
func transcriptWithTargets(t *testing.T, n int) *transcript.Transcript {
	t.Helper()
	var b strings.Builder
	b.WriteString(">>> CLOCK 2026-05-28T02:00:00+02:00\n")
	for i := range n {
		fmt.Fprintf(&b, ">>> QMGR QM%d ibmi\n", i)
	}
	recorded, err := transcript.Parse("thousand", strings.NewReader(b.String()), nil)
	if err != nil {
		t.Fatal(err)
	}
	return recorded
}

// One run over many targets starts its plugin once.
func TestPluginStartsOnceForAllTargets(t *testing.T) {
	n := testrun.Pick(20, 1000)
	recorded := transcriptWithTargets(t, n)
	dialers := map[string]connect.Dialer{}
	for _, target := range recorded.Targets() {
		dialers[target.Name] = connect.Replay(recorded)
	}
	opts := transcriptOptions(t, onePolicy, newFakeStarter())
	starter := newProcessStarter("plans nothing")
	opts.Targets, opts.Gate, opts.Plugins = recorded.Targets(), connect.NewGate(connect.Plan, dialers), starter
	rec, err := Plan(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	if len(rec.Targets) != n || starter.starts.Load() != 1 || len(rec.Run.Plugins) != 1 {
		t.Errorf("%d task records, %d plugin starts, plugins %v; want one record per target and one start", len(rec.Targets), starter.starts.Load(), rec.Run.Plugins)
	}
	for _, target := range rec.Targets {
		if target.Error != "" {
			t.Fatalf("%s: error %s", target.Name, target.Error)
		}
	}
}

// A plugin that returns an error or times out is still running and is not restarted.
func TestFailingPluginIsNotRestarted(t *testing.T) {
	for behaviour, want := range map[string]string{"returns an error": "I do not like QM1", "hangs": "timed out after"} {
		opts := transcriptOptions(t, onePolicy, newFakeStarter())
		starter := newProcessStarter(behaviour)
		if behaviour == "hangs" {
			starter.settings.CallTimeout = time.Second
		}
		opts.Plugins = starter
		rec, err := Plan(t.Context(), opts)
		if err != nil {
			t.Fatal(err)
		}
		if target := rec.Targets[0]; target.Failure != record.FailedPlugin || !strings.Contains(target.Error, want) || starter.starts.Load() != 1 {
			t.Errorf("plugin that %s: %d starts, failure %s, error %s; want one start and a plugin failure", behaviour, starter.starts.Load(), target.Failure, target.Error)
		}
	}
}

// The run's deadline is passed to its plugins. Here the plugin notices the deadline
// before the agent does and returns an incomplete plan, which must not be accepted.
func TestDeadlineIsPassedToPlugin(t *testing.T) {
	testrun.Integration(t)
	opts := transcriptOptions(t, onePolicy, newFakeStarter())
	opts.Plugins = newProcessStarter("hangs")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if _, err := Plan(laggingContext{ctx, 100 * time.Millisecond}, opts); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("error %v, want context.DeadlineExceeded", err)
	}
}

// laggingContext reports a deadline that is earlier, by lag, than its actual
// cancellation. This imitates a timer that fires late on a busy machine.
type laggingContext struct {
	context.Context
	lag time.Duration
}

func (l laggingContext) Deadline() (time.Time, bool) {
	end, limited := l.Context.Deadline()
	return end.Add(-l.lag), limited
}
