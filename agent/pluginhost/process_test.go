package pluginhost

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// startPlugin starts the fake plugin with the given behaviour (see fakePlugin in
// main_test.go; "nothing" is a plugin that works normally). At the end of the test it
// stops the plugin and checks that its process and socket directory are gone.
func startPlugin(tb testing.TB, behaviour string, settings Settings) *Process {
	tb.Helper()
	base := tb.TempDir()
	if settings.SocketBase == "" && fitsSocketPath(base) {
		settings.SocketBase = base
	}
	p, err := Start(context.Background(), fakeSource(behaviour), settings)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := p.Stop(); err != nil {
			tb.Error(err)
		}
		assertCleanedUp(tb, p)
	})
	return p
}

func assertCleanedUp(tb testing.TB, p *Process) {
	tb.Helper()
	select {
	case <-p.Exited():
	default:
		tb.Errorf("process %d is still running", p.PID())
	}
	if _, err := os.Stat(p.socketDir); !errors.Is(err, os.ErrNotExist) {
		tb.Errorf("the socket directory still exists: %v", err)
	}
}

// querierFunc adapts a function to mq.Querier.
type querierFunc func(context.Context, mq.Query) (mq.Response, error)

func (f querierFunc) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	return f(ctx, q)
}

// echoQuerier responds with the text of the query.
var echoQuerier = querierFunc(func(_ context.Context, q mq.Query) (mq.Response, error) {
	return mq.Response{Body: []byte(q.Text)}, nil
})

var testRequest = sdk.Request{Run: "r1", Task: "receivers", Round: 1, Target: mq.Target{Name: "ORDERS", Platform: mq.IBMi}}

// A normal plugin starts, describes itself, and responds to Check, Plan, Confirm and
// Perform.
func TestLifecycle(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "nothing", Settings{})
	if got := p.Protocol(); got != Protocol {
		t.Errorf("Protocol() = %d, want %d", got, Protocol)
	}
	want := fakePlugin{}.Describe()
	if diff := cmp.Diff(want, p.Describe(), cmpopts.IgnoreUnexported(schema.Value{})); diff != "" {
		t.Error(diff)
	}
	if !p.Confirms() || !p.Performs() || len(p.SHA256()) != 64 || p.PID() <= 0 {
		t.Errorf("Confirms = %t, Performs = %t, SHA256 = %s, PID = %d; want true, true, 64 digits and a positive PID", p.Confirms(), p.Performs(), p.SHA256(), p.PID())
	}
	diagnostics, err := p.Check(t.Context(), testRequest)
	if diff := cmp.Diff([]sdk.Diagnostic{{Path: "config.images", Text: "is true on ibmi/ORDERS"}}, diagnostics); err != nil || diff != "" {
		t.Errorf("Check: error %v, diagnostics (-want +got):\n%s", err, diff)
	}
	plan, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{})
	if err != nil || !plan.Replan || plan.Objects[0].Name != "ORDERS" {
		t.Errorf("Plan = %v, %v; want Replan set and the object ORDERS", plan, err)
	}
	action := sdk.Action{ID: "7", Kind: sdk.KindCustom, Command: sdk.Command{Language: mq.MQSC, QueueManager: "QM1", Text: "BACKUP CFSTRUCT(APP1)"}}
	result, err := p.Confirm(t.Context(), action, echoQuerier, Events{})
	if want := (sdk.Result{Action: "7", State: sdk.Pending, PollAfter: time.Minute, Evidence: "DISPLAY CFSTATUS(*)"}); err != nil || result != want {
		t.Errorf("Confirm = %v, %v; want %v", result, err, want)
	}
	echoCommand := func(_ context.Context, c sdk.Command) (mq.Response, error) {
		return mq.Response{Body: []byte(c.Text)}, nil
	}
	result, err = p.Perform(t.Context(), action, echoQuerier, echoCommand, Events{})
	if want := (sdk.Result{Action: "7", State: sdk.Done, Evidence: "BACKUP CFSTRUCT(APP1)"}); err != nil || result != want {
		t.Errorf("Perform = %v, %v; want %v", result, err, want)
	}
}

// Eight concurrent Plan calls on one process each send many concurrent queries, and every
// query gets its own response.
func TestConcurrentPlansOnOneProcess(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "concurrent queries", Settings{MaxConcurrentQueries: 4})
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			plan, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{})
			if err != nil {
				t.Error(err)
				return
			}
			for i, object := range plan.Objects {
				if object.Name != fmt.Sprintf("DISPLAY QLOCAL(Q%d)", i) {
					t.Errorf("query %d got response %q", i, object.Name)
				}
			}
		})
	}
	group.Wait()
}

// A request carries the results of the actions of earlier rounds. All of them reach the
// plugin, even if they need several messages. The fake plugin returns their number as the
// name of an object.
func TestPreviousResultsReachPlugin(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "many previous results", Settings{})
	r := testRequest
	for i := range 20_000 {
		r.PreviousResults = append(r.PreviousResults, sdk.Result{Action: fmt.Sprint(i), State: sdk.Done, Evidence: strings.Repeat("CSQE121I ", 30)})
	}
	plan, err := p.Plan(t.Context(), r, echoQuerier, Events{})
	if err != nil || plan.Objects[0].Name != "20000" {
		t.Errorf("Plan = %v, %v; want an object named 20000", plan, err)
	}
}

// A plugin's progress and log records arrive in order, with control characters escaped.
func TestProgressAndLog(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "log", Settings{})
	var got []string
	events := Events{
		Progress: func(done, total int64, label string) { got = append(got, fmt.Sprintf("%d/%d %s", done, total, label)) },
		Log:      newLineHandler(func(line string) { got = append(got, line) }),
	}
	if _, err := p.Plan(t.Context(), testRequest, echoQuerier, events); err != nil {
		t.Fatal(err)
	}
	want := []string{
		"1/2 half",
		"level=WARN msg=late plugin=fake target=ORDERS object=AMQAJRN receiver.name=AMQA000008 receiver.bytes=42",
		`level=DEBUG msg="not wanted" plugin=fake target=ORDERS`,
		`2/2 all \x1b[2J`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// The error of a query reaches the plugin. When the plugin returns that error, it arrives
// back at the host with its type and fields intact.
func TestQueryErrorsReachPlugin(t *testing.T) {
	t.Parallel()
	query := mq.Query{Language: mq.MQSC, QueueManager: "QM1", Text: "DISPLAY LOG"}
	p := startPlugin(t, "fail in plan", Settings{})
	for _, want := range []error{
		&mq.NoResponseError{Query: query},
		&mq.QueryError{Query: query, Body: []byte("AMQ8118E: Queue manager does not exist.\nmore")},
		&mq.TimeoutError{Query: query, After: time.Minute},
	} {
		failing := querierFunc(func(context.Context, mq.Query) (mq.Response, error) { return mq.Response{}, want })
		_, err := p.Plan(t.Context(), testRequest, failing, Events{})
		var pluginErr *PluginError
		if !errors.As(err, &pluginErr) || pluginErr.Call != "Plan" || !strings.HasSuffix(err.Error(), "no plan for ibmi/ORDERS: "+want.Error()) {
			t.Errorf("got %v, want a PluginError from Plan that ends in %q", err, want)
		}
		if inner := errors.Unwrap(pluginErr.Err); !cmp.Equal(inner, want) {
			t.Errorf("the wrapped error is %#v, want %#v", inner, want)
		}
	}
	_, err := p.Plan(t.Context(), testRequest, nil, Events{})
	if noResponse := new(mq.NoResponseError); !errors.As(err, &noResponse) {
		t.Errorf("without a querier: got %v, want a NoResponseError", err)
	}
}

func TestInvalidQueriesAreRefused(t *testing.T) {
	unusedQuerier := querierFunc(func(_ context.Context, q mq.Query) (mq.Response, error) {
		t.Errorf("unexpected query: %s", q)
		return mq.Response{}, nil
	})
	for behaviour, reason := range map[string]string{
		"query in CL":         "does not declare the query language CL",
		"change as a query":   "a change command is not allowed as a query",
		"nonsense as a query": "please",
	} {
		t.Run(behaviour, func(t *testing.T) {
			t.Parallel()
			p := startPlugin(t, behaviour, Settings{})
			_, err := p.Plan(t.Context(), testRequest, unusedQuerier, Events{})
			if refused := new(mq.RefusedError); !errors.As(err, &refused) || !strings.Contains(err.Error(), reason) {
				t.Errorf("got %v, want a RefusedError containing %q", err, reason)
			}
		})
	}
}

func TestUndeclaredActionIsRejected(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "unlisted action", Settings{})
	if _, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{}); err == nil || !strings.Contains(err.Error(), `has kind "delete"`) {
		t.Errorf("got %v, want an error about the undeclared kind of action", err)
	}
}

// The agent indexes verdicts by segment, so such a plan would make it panic.
func TestMissingVerdictIsRejected(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "missing verdict", Settings{})
	if _, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{}); err == nil || !strings.Contains(err.Error(), "has 0 verdicts for") {
		t.Errorf("got %v, want an error about the number of verdicts", err)
	}
}

func TestAbandonedQueryIsCancelled(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "cancel", Settings{MaxConcurrentQueries: 1})
	slow := querierFunc(func(ctx context.Context, q mq.Query) (mq.Response, error) {
		if q.Text == "DISPLAY QLOCAL(SLOW)" {
			<-ctx.Done()
			return mq.Response{}, ctx.Err()
		}
		return echoQuerier(ctx, q)
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	// Only one query may run at a time, so the second query runs only if the first was
	// cancelled.
	plan, err := p.Plan(ctx, testRequest, slow, Events{})
	if err != nil || plan.Objects[0].Name != "DISPLAY QLOCAL(FAST)" {
		t.Errorf("Plan = %v, %v; want the response to the second query", plan, err)
	}
}

// While it performs an action, a plugin may send only that action's command. The fake
// plugin tries to send DELETE QLOCAL instead.
func TestPerformRefusesOtherCommand(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "another command", Settings{})
	action := sdk.Action{ID: "7", Command: sdk.Command{Language: mq.MQSC, QueueManager: "QM1", Text: "PING CHANNEL(A)"}}
	runCommand := func(context.Context, sdk.Command) (mq.Response, error) {
		t.Error("a command was sent")
		return mq.Response{}, nil
	}
	_, err := p.Perform(t.Context(), action, echoQuerier, runCommand, Events{})
	if refused := new(mq.RefusedError); !errors.As(err, &refused) || refused.Query.Text != "DELETE QLOCAL(PAYROLL)" {
		t.Errorf("got %v, want a RefusedError for the DELETE command", err)
	}
}

func TestPanicFailsOnlyTheCall(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "panic in plan", Settings{})
	pattern := regexp.MustCompile(`panic in Plan: runtime error: index out of range \[0\] with length 0 \(main_test\.go:\d+\)$`)
	for range 2 { // the process survives
		_, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{})
		wireErr := new(wire.Error)
		if !errors.As(err, &wireErr) || !wireErr.Panic || !pattern.MatchString(err.Error()) {
			t.Errorf("got %v, want a panic error matching %s", err, pattern)
		}
	}
}

func TestHostInsidePluginIsRefused(t *testing.T) {
	t.Setenv(serve.Handshake().MagicCookieKey, "anything")
	if _, err := Start(t.Context(), fakeSource("nothing"), Settings{}); !errors.Is(err, ErrInsidePlugin) {
		t.Errorf("got %v, want ErrInsidePlugin", err)
	}
}
