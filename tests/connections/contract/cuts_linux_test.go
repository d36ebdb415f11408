package contract

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/netproxy"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// cut says when a connection is cut.
type cut struct {
	action   string // a method of connect.Writer
	call     int    // which call of the method, from 0
	when     string // before, during or after
	staysOff bool   // the server cannot be reached for the rest of the run
	// During an action, the cut comes after this many bytes in this direction.
	direction netproxy.Direction
	bytes     int64
}

// traffic is the number of bytes in each netproxy.Direction.
type traffic [2]int64

// trafficSince returns no traffic if proxy is nil.
func trafficSince(proxy *netproxy.Proxy, start traffic) traffic {
	if proxy == nil {
		return traffic{}
	}
	now := proxy.Stats().Bytes
	return traffic{now[0] - start[0], now[1] - start[1]}
}

func randomCut(random *rand.Rand, total traffic) cut {
	direction := netproxy.Direction(random.IntN(2))
	return cut{when: "during", staysOff: random.IntN(2) == 0, direction: direction, bytes: random.Int64N(max(total[direction], 1))}
}

// cutter performs a cut, and measures the traffic of every action.
type cutter struct {
	cut
	proxy *netproxy.Proxy

	mu    sync.Mutex
	calls map[string][]traffic // by action
}

// begin is called at the start of an action, and its result at the end.
func (c *cutter) begin(action string) (end func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	call, start := len(c.calls[action]), c.proxy.Stats()
	c.calls[action] = append(c.calls[action], traffic{})
	isChosen := action == c.action && call == c.call
	if isChosen {
		c.proxy.RefuseAfterCut(c.staysOff)
		switch c.when {
		case "before":
			c.proxy.Cut()
		case "during":
			c.proxy.CutAfter(c.direction, c.bytes)
		}
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.calls[action][call] = trafficSince(c.proxy, start.Bytes)
		if isChosen && c.proxy.Stats().Cuts == start.Cuts {
			c.proxy.Cut()
		}
	}
}

func (c *client) applyWithCut(t *testing.T, planned cut) (record.Record, map[string][]traffic) {
	t.Helper()
	cutter := &cutter{cut: planned, proxy: c.proxy, calls: map[string][]traffic{}}
	rec := c.apply(t, func(d connect.Dialer) connect.Dialer { return cuttingDialer{d, cutter} })
	if planned != (cut{}) { // without a cut, the server must have finished already
		c.disconnect(t)
	}
	return rec, cutter.calls
}

type cuttingDialer struct {
	connect.Dialer
	*cutter
}

func (d cuttingDialer) Writer(ctx context.Context) (connect.Writer, error) {
	w, err := d.Dialer.Writer(ctx)
	if remover, ok := w.(connect.BatchRemover); ok {
		return cuttingRemover{cuttingWriter{w, d.cutter}, remover}, err
	}
	return cuttingWriter{w, d.cutter}, err
}

type cuttingWriter struct {
	connect.Writer
	*cutter
}

func (w cuttingWriter) Do(ctx context.Context, c sdk.Command) (mq.Response, sdk.State, error) {
	defer w.begin("Do")()
	return w.Writer.Do(ctx, c)
}

func (w cuttingWriter) Remove(ctx context.Context, r connect.Removal) (mq.Response, sdk.State, error) {
	defer w.begin("Remove")()
	return w.Writer.Remove(ctx, r)
}

func (w cuttingWriter) Migrate(ctx context.Context, ids []recovery.SegmentID) []connect.Reply {
	defer w.begin("Migrate")()
	return w.Writer.Migrate(ctx, ids)
}

func (w cuttingWriter) MarkArchived(ctx context.Context, id recovery.SegmentID) (mq.Response, sdk.State, error) {
	defer w.begin("MarkArchived")()
	return w.Writer.MarkArchived(ctx, id)
}

// Save counts the transfer of the content as part of the action.
func (w cuttingWriter) Save(ctx context.Context, id recovery.SegmentID, store connect.Store) (connect.Content, error) {
	end := sync.OnceFunc(w.begin("Save"))
	content, err := w.Writer.Save(ctx, id, store)
	if err != nil {
		end()
		return content, err
	}
	content.ReadCloser = hookedContent{content, end}
	return content, nil
}

type hookedContent struct {
	connect.Content
	closed func()
}

func (c hookedContent) Close() error {
	defer c.closed()
	return c.Content.Close()
}

type cuttingRemover struct {
	cuttingWriter
	remover connect.BatchRemover
}

func (w cuttingRemover) RemoveBatch(ctx context.Context, r []connect.Removal) ([]mq.Response, sdk.State, error) {
	defer w.begin("Remove")()
	return w.remover.RemoveBatch(ctx, r)
}

// checkCuts repeats parts of a run, and cuts the connection before, during and after each kind
// of action, and during plans and restores. The nightly run makes hundreds of cuts. An ordinary
// run makes a few, and cuts only the last kind of action of the scenarios in alwaysCut.
// stream selects the random numbers.
func (s *system) checkCuts(t *testing.T, uncut uncutRun, stream int) {
	t.Helper()
	if len(s.actions) > 0 {
		t.Run("cuts around actions", func(t *testing.T) { s.checkCutsAroundActions(t, uncut, testrun.Rand(stream)) })
	}
	if s.restores || s.name == "deleted archive logs" {
		t.Run("cuts during plans", func(t *testing.T) { s.checkCutsDuringPlans(t, uncut, testrun.Rand(stream)) })
	}
	if s.restores {
		t.Run("cuts during restores", func(t *testing.T) { s.checkCutsDuringRestores(t, uncut, testrun.Rand(stream)) })
	}
}

func (s *system) checkCutsAroundActions(t *testing.T, uncut uncutRun, random *rand.Rand) {
	t.Helper()
	moments := testrun.Pick([]string{"during"}, slices.Repeat([]string{"before", "during", "during", "during", "after"}, 4))
	for _, action := range testrun.Pick(s.actions[len(s.actions)-1:], s.actions) {
		calls := uncut.calls[action]
		if len(calls) == 0 {
			t.Fatalf("the task did not call %s", action)
		}
		for _, when := range moments {
			call := random.IntN(len(calls))
			c := randomCut(random, calls[call])
			c.action, c.call, c.when = action, call, when
			t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
				s.reset(t)
				s.checkCutRun(t, s.connect(t, uncut.connection), c, uncut.before, uncut.State)
			})
		}
	}
}

// Each attempt to reach a host that does not respond takes a whole timeout.
func TestUnreachableTargetEndsRun(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	for _, s := range scenarios() {
		method := "Save"
		switch s.name { // the plan needs more actions than are attempted
		case "restored extents", "restored receivers":
			s.setup = slices.Insert(s.setup, 2, "sim|advance|3h")
		case "migrated archive logs":
			method, s.setup = "Migrate", slices.Insert(s.setup, 1, slices.Repeat(s.setup[1:13], 8)...) // for more than four jobs
		default:
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			c := newSystem(t, s).connect(t, s.connections[len(s.connections)-1])
			rec, calls := c.applyWithCut(t, cut{action: method, when: "before", staysOff: true})
			// The calls that find the connection broken may not count, and copies run in pairs.
			if n, run := len(calls[method]), describeRun(rec); n > 6 || !strings.Contains(run, "not attempted: stopped after 3 consecutive connection failures") {
				t.Errorf("%d calls:\n%s", n, run)
			}
		})
	}
}

// checkCutRun applies the task with a cut, and then again without one. before is the initial
// state, and complete is the state after a run without a cut.
func (s *system) checkCutRun(t *testing.T, c *client, planned cut, before, complete state) {
	t.Helper()
	rec, _ := c.applyWithCut(t, planned)
	t.Log(describeRun(rec))
	after := s.observe(t)
	for name := range before.Segments {
		_, isNeeded := complete.Segments[name]
		switch _, exists := after.Segments[name]; {
		case exists:
		case isNeeded:
			t.Errorf("%s was deleted, but is needed", name)
		case slices.Contains(complete.Copies, name) && !slices.Contains(after.Copies, name):
			t.Errorf("%s was deleted without a copy", name)
		}
	}
	for _, a := range rec.Targets[0].Actions {
		name := a.Object[strings.LastIndex(a.Object, "/")+1:]
		_, exists := after.Segments[name]
		if a.Kind == "delete" && a.Outcome != "unknown" && exists == (a.Outcome == "done") {
			t.Errorf("the delete of %s is reported as %s, but exists = %v", name, a.Outcome, exists)
		}
		if c.https != nil && a.Kind == "command" && a.Outcome == "failed" && c.timesReceived(a.Command) > 0 {
			t.Errorf("%s is reported as failed, but the server ran it", a.Command)
		}
		if a.Outcome != "done" && rec.Run.Outcome == record.Done {
			t.Errorf("the run is reported as done, but %s %s is %s", a.Kind, name, a.Outcome)
		}
	}

	first := rec.Targets[0].Actions
	rec = c.apply(t, nil)
	c.disconnect(t)
	isWithheld := func(a record.Action) bool { return strings.HasPrefix(a.Evidence, "not sent again") }
	switch final := s.observe(t); {
	case planned.action == "Do" && slices.ContainsFunc(rec.Targets[0].Actions, isWithheld):
		// A command whose outcome is unknown is not repeated until its timeout has passed.
	case rec.Run.Outcome != record.Done:
		t.Errorf("the next run did not succeed:\n%s", describeRun(rec))
	case len(final.Remaining) > len(complete.Remaining) || final.Readiness.MediaRecovery.State != complete.Readiness.MediaRecovery.State:
		t.Errorf("after the next run (-without a cut +with):\n%s", cmp.Diff(complete, final))
	}
	for _, a := range first {
		if c.https != nil && a.Kind == "command" && c.timesReceived(a.Command) > 1 {
			t.Errorf("%s was repeated", a.Command)
		}
	}
}

// timesReceived returns how often the mqweb server received an MQSC command. CMDSCOPE is
// ignored, because the connection may add or remove it.
func (c *client) timesReceived(command string) (n int) {
	prefix, _, _ := strings.Cut(command, "CMDSCOPE")
	for _, request := range c.https.Requests() {
		if strings.HasPrefix(request.Command, prefix) {
			n++
		}
	}
	return n
}

// A plan whose connection is cut either equals the complete plan or says that data is
// missing. It deletes nothing that is needed.
func (s *system) checkCutsDuringPlans(t *testing.T, uncut uncutRun, random *rand.Rand) {
	t.Helper()
	s.reset(t)
	c, complete, total := s.connect(t, uncut.connection), uncut.Plan, uncut.plan
	for range testrun.Pick(3, 30) {
		c.disconnect(t)
		planned := randomCut(random, total)
		c.proxy.RefuseAfterCut(planned.staysOff)
		c.proxy.CutAfter(netproxy.ToClient, random.Int64N(total[netproxy.ToClient]))
		plan := c.plan(t)
		got := decisionsOf(plan)
		saysSo := plan.Error != "" || len(plan.Unanswered) > 0 || slices.ContainsFunc(plan.Findings, func(f finding.Finding) bool { return f.Severity != finding.Info })
		if diff := cmp.Diff(complete, got); diff != "" && !saysSo {
			t.Errorf("the plan differs without saying why:\n%s", diff)
		}
		for _, segment := range got.Segments {
			isNeeded := slices.ContainsFunc(complete.Segments, func(s record.Segment) bool { return s.Name == segment.Name && s.Verdict == "keep" })
			if isNeeded && strings.HasSuffix(segment.Verdict, "delete") {
				t.Errorf("the incomplete plan deletes %s, which is needed", segment.Name)
			}
		}
		if recoverability := plan.Recovery.Readiness; plan.Totals.Lost > 0 || recoverability.Restart.State == "impossible" || recoverability.MediaRecovery.State == "impossible" {
			t.Errorf("segments are reported as lost: %+v", plan.Findings)
		}
	}
	c.disconnect(t)
}

// A restore whose connection is cut leaves no partial segment, and can be repeated.
func (s *system) checkCutsDuringRestores(t *testing.T, uncut uncutRun, random *rand.Rand) {
	t.Helper()
	for range testrun.Pick(1, 15) {
		planned := randomCut(random, uncut.restore)
		t.Run(fmt.Sprintf("%+v", planned), func(t *testing.T) {
			s.reset(t)
			s.connect(t, "sim").apply(t, nil)
			c := s.connect(t, uncut.connection)
			c.proxy.RefuseAfterCut(planned.staysOff)
			c.proxy.CutAfter(planned.direction, planned.bytes)
			results, err := c.Restore(t.Context(), restoreAll)
			t.Log(results, err)
			c.disconnect(t)
			hasFailed := slices.ContainsFunc(results, func(r restore.Result) bool { return r.State != sdk.Done })
			if err != nil || hasFailed {
				_, err = c.Restore(t.Context(), restoreAll)
				must(t, err)
			}
			c.disconnect(t)
			if diff := cmp.Diff(uncut.AfterRestore, s.observe(t)); diff != "" {
				t.Errorf("-without a cut +with:\n%s", diff)
			}
		})
	}
}

// A restore that gets no response to one of its queries selects the same segments, or fails. It
// never reports that nothing is missing from a log that it could not see.
func TestRestoreWithLostResponses(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	for _, s := range scenarios() {
		if !s.restores {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			sys := newSystem(t, s)
			sys.reset(t)
			c := sys.connect(t, "sim")
			c.apply(t, nil)
			t.Run("running", c.checkLostResponses)
			stop := []string{"sim", "control", "--estate", sys.path("estate"), "--", "endmqm", "-i", "QM1"}
			if s.target != multiplatformsTarget {
				stop = []string{"sim", "cl", "--estate", sys.path("estate"), "QM1", "ENDMQM MQMNAME(QM1) OPTION(*IMMED)"}
			}
			mqhk(t, stop...)
			t.Run("stopped", c.checkLostResponses)
		})
	}
}

func (c *client) checkLostResponses(t *testing.T) {
	selectSegments := func(t *testing.T, isLost func(mq.Query) bool) (selected []string, hasFailed bool) {
		s := *c.Service
		s.WrapDialer = func(d connect.Dialer) connect.Dialer { return lossyDialer{d, isLost} }
		results, err := s.Restore(t.Context(), service.RestoreRequest{Target: "QM1", Needed: true, DryRun: true})
		t.Log(results, err)
		for _, r := range results {
			if r.State == sdk.Planned {
				selected = append(selected, r.Name())
			}
		}
		return selected, err != nil || slices.ContainsFunc(results, func(r restore.Result) bool { return r.State == sdk.Failed })
	}
	var queries []mq.Query
	needed, hasFailed := selectSegments(t, func(q mq.Query) bool {
		queries = append(queries, q)
		return false
	})
	if hasFailed || len(needed) == 0 {
		t.Fatal("the restore fails or has nothing to do, although every query is answered")
	}
	for i, query := range queries {
		for name, lost := range map[string][]mq.Query{"only": {query}, "from": queries[i:]} {
			t.Run(fmt.Sprint(name, " ", i), func(t *testing.T) {
				selected, hasFailed := selectSegments(t, func(q mq.Query) bool { return slices.Contains(lost, q) })
				if isLeftOut := func(name string) bool { return !slices.Contains(selected, name) }; !hasFailed && slices.ContainsFunc(needed, isLeftOut) {
					t.Errorf("without a response to %s, the restore succeeds with %v instead of %v", query, selected, needed)
				}
			})
		}
	}
}

// lossyDialer lets the queries that isLost selects time out.
type lossyDialer struct {
	connect.Dialer
	isLost func(mq.Query) bool
}

func (d lossyDialer) Reader(ctx context.Context) (connect.Reader, error) {
	r, err := d.Dialer.Reader(ctx)
	return lossyReader{r, d.isLost}, err
}

type lossyReader struct {
	connect.Reader
	isLost func(mq.Query) bool
}

func (r lossyReader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if r.isLost(q) {
		return mq.Response{}, &mq.TimeoutError{Query: q, After: time.Minute}
	}
	return r.Reader.Query(ctx, q)
}
