package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/testing/protocmp"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// envServe, if set in the environment, makes the test binary act as a plugin instead of
// running the tests.
const envServe = "MQHK_TEST_SERVE"

func TestMain(m *testing.M) {
	if os.Getenv(envServe) != "" {
		Plugin(planFunc(nil))
		return
	}
	goleak.VerifyTestMain(m)
}

// planFunc adapts a function to sdk.Plugin.
type planFunc func(context.Context, sdk.Request, sdk.Host) (sdk.Plan, error)

func (planFunc) Describe() sdk.Description { return sdk.Description{Name: "planner"} }

func (p planFunc) Plan(ctx context.Context, r sdk.Request, h sdk.Host) (sdk.Plan, error) {
	return p(ctx, r, h)
}

// fakeStream is a callStream backed by channels.
type fakeStream struct {
	grpc.ServerStream
	ctx        context.Context
	toPlugin   chan *wire.FromHost
	fromPlugin chan *wire.FromPlugin
}

func newFakeStream(ctx context.Context, messages ...*wire.FromHost) *fakeStream {
	stream := &fakeStream{ctx: ctx, toPlugin: make(chan *wire.FromHost, 100), fromPlugin: make(chan *wire.FromPlugin, 100)}
	for _, m := range messages {
		stream.toPlugin <- m
	}
	return stream
}

func (s *fakeStream) Context() context.Context { return s.ctx }

func (s *fakeStream) Send(m *wire.FromPlugin) error {
	s.fromPlugin <- m
	return nil
}

func (s *fakeStream) Recv() (*wire.FromHost, error) {
	select {
	case m := <-s.toPlugin:
		return m, nil
	case <-s.ctx.Done():
		return nil, io.EOF
	}
}

func startMessage(s *wire.Start) *wire.FromHost {
	return &wire.FromHost{Message: &wire.FromHost_Start{Start: s}}
}

// runPlan runs one Plan call in which the host sends the given messages. It returns the
// messages that the plugin sent. fallback receives the records that are logged after the
// call.
func runPlan(t *testing.T, fallback io.Writer, p planFunc, messages ...*wire.FromHost) ([]*wire.FromPlugin, error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stream := newFakeStream(ctx, messages...)
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	defer func(stderr *os.File) { os.Stderr = stderr }(os.Stderr)
	s := &server{plugin: p, stderr: null, fallback: slog.NewTextHandler(fallback, nil)}
	err = s.Plan(stream)
	close(stream.fromPlugin)
	var sent []*wire.FromPlugin
	for m := range stream.fromPlugin {
		sent = append(sent, m)
	}
	return sent, err
}

// A plugin that is started without the host's handshake cookie must exit with status 1
// and a message.
func TestRefusesToRunDirectly(t *testing.T) {
	command := exec.Command(os.Args[0])
	command.Env = append(os.Environ(), envServe+"=1")
	out, err := command.CombinedOutput()
	if exit := new(exec.ExitError); !errors.As(err, &exit) || exit.ExitCode() != 1 || !strings.Contains(string(out), "cannot be run directly") {
		t.Errorf("got %v and output %s; want exit status 1 and an explanation", err, out)
	}
}

// The plugin must exit when its lifeline, the pipe from the host, is closed. An invalid
// value of EnvLifeline is an error; an empty value is not.
func TestLifeline(t *testing.T) {
	command := exec.Command(os.Args[0])
	handshake := Handshake()
	command.Env = append(os.Environ(), envServe+"=1", EnvLifeline+"=stdin", handshake.MagicCookieKey+"="+handshake.MagicCookieValue)
	pipe, err := command.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	_ = pipe.Close()
	if err := command.Wait(); err == nil || err.Error() != "exit status 1" {
		t.Errorf("plugin exited with %v after the lifeline closed", err)
	}
	for _, spec := range []string{"x", "-1", "99999999999"} {
		if err := watchLifeline(spec, nil); err == nil {
			t.Errorf("invalid lifeline %q was accepted", spec)
		}
	}
	if err := watchLifeline("", nil); err != nil {
		t.Error(err)
	}
}

// A call fails without reaching the plugin unless it begins with a Start message and the
// number of PreviousResults messages that Start announces.
func TestCallBeginsWithStart(t *testing.T) {
	unusedPlan := planFunc(func(context.Context, sdk.Request, sdk.Host) (sdk.Plan, error) {
		t.Error("Plan was called")
		return sdk.Plan{}, nil
	})
	response := &wire.FromHost{Message: &wire.FromHost_Response{Response: &wire.Response{}}}
	for _, messages := range [][]*wire.FromHost{
		{response},
		{{}},
		{startMessage(&wire.Start{PreviousResultParts: 1}), response},
	} {
		if sent, err := runPlan(t, io.Discard, unusedPlan, messages...); err == nil {
			t.Errorf("no error; sent %v", sent)
		}
	}
}

func TestInvalidConfigFailsCall(t *testing.T) {
	request := &wire.Request{Config: []*wire.Setting{{Name: "depth", Value: &wire.Value{Value: &wire.Value_IntValue{IntValue: 1}}}}}
	sent, err := runPlan(t, io.Discard, nil, startMessage(&wire.Start{Request: request}))
	if err != nil || len(sent) != 1 || !strings.Contains(sent[0].GetFailure().GetText(), "unknown setting") {
		t.Errorf("sent %v, %v; want an unknown setting failure", sent, err)
	}
}

func TestPanicBecomesAFailure(t *testing.T) {
	sent, err := runPlan(t, io.Discard, nil, startMessage(&wire.Start{})) // calling a nil planFunc panics
	if err != nil || len(sent) != 1 || sent[0].GetFailure().GetKind() != wire.Failure_KIND_PANIC {
		t.Errorf("sent %v, %v; want a panic failure", sent, err)
	}
}

// The parts of concurrent responses are matched to their queries by ID. Parts with an
// unknown ID or for a completed query are ignored.
func TestInterleavedResponseParts(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stream := newFakeStream(ctx)
	s := newSession(stream, 0, slog.DiscardHandler)
	go s.receive()
	got := make(chan string)
	for range 2 {
		go func() {
			response, err := s.Query(ctx, mq.Query{Text: "DISPLAY LOG"})
			got <- fmt.Sprint(string(response.Body), err)
		}()
	}
	first, second := (<-stream.fromPlugin).GetQuery().GetId(), (<-stream.fromPlugin).GetQuery().GetId()
	for _, part := range []*wire.Response{
		{Id: 99, Body: []byte("unknown ID"), Last: true},
		{Id: second, Body: []byte("a")},
		{Id: first, Body: []byte("c"), Last: true},
		{Id: second, Body: []byte("b"), Last: true},
		{Id: second, Body: []byte("again"), Last: true},
	} {
		stream.toPlugin <- &wire.FromHost{Message: &wire.FromHost_Response{Response: part}}
	}
	responses := map[string]bool{<-got: true, <-got: true}
	if !responses["ab<nil>"] || !responses["c<nil>"] {
		t.Errorf("got responses %v, want ab and c without errors", responses)
	}
}

// When the context of a query ends, the query returns and a Cancel message is sent to the
// host.
func TestAbandonedQueryIsCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stream := newFakeStream(ctx)
	s := newSession(stream, 0, slog.DiscardHandler)
	queryCtx, cancelQuery := context.WithCancel(ctx)
	errs := make(chan error)
	go func() {
		_, err := s.Query(queryCtx, mq.Query{})
		errs <- err
	}()
	id := (<-stream.fromPlugin).GetQuery().GetId()
	cancelQuery()
	if err := <-errs; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	if cancelled := (<-stream.fromPlugin).GetCancel(); cancelled.GetId() != id {
		t.Errorf("cancelled %v, want ID %d", cancelled, id)
	}
}

// If a plugin keeps its Host after the call has returned, queries fail, progress is
// dropped and log records go to the fallback handler.
func TestHostAfterCallReturns(t *testing.T) {
	var saved sdk.Host
	var fallback strings.Builder
	_, err := runPlan(t, &fallback, func(_ context.Context, _ sdk.Request, h sdk.Host) (sdk.Plan, error) {
		saved = h
		return sdk.Plan{}, nil
	}, startMessage(&wire.Start{}))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := saved.Query(context.Background(), mq.Query{}); !errors.Is(err, errSessionClosed) {
		t.Errorf("query after the call: %v", err)
	}
	saved.Progress(1, 2, "nothing happens")
	saved.Log().With("object", "A").Warn("too late")
	if !strings.HasSuffix(fallback.String(), "level=WARN msg=\"too late\" object=A\n") {
		t.Errorf("the fallback has %q", fallback.String())
	}
}

// Log records at or above the level in the Start message are sent to the host, with typed
// attributes and flattened groups.
func TestLogRecordsAreForwarded(t *testing.T) {
	timestamp := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	sent, err := runPlan(t, io.Discard, func(_ context.Context, _ sdk.Request, h sdk.Host) (sdk.Plan, error) {
		log := h.Log().With("a", 1).WithGroup("g").With("b", true)
		log.Info("not wanted")
		log.LogAttrs(context.Background(), slog.LevelError+1, "all kinds",
			slog.Uint64("u", 2), slog.Float64("f", 0.5), slog.Duration("d", time.Second), slog.Time("t", timestamp), slog.Time("z", time.Time{}),
			slog.Group("in", slog.String("s", "x")), slog.Any("e", errors.New("broken")), slog.Attr{})
		return sdk.Plan{}, nil
	}, startMessage(&wire.Start{LogLevel: int32(slog.LevelWarn)}))
	if err != nil || len(sent) != 2 {
		t.Fatalf("sent %v, %v; want a log record and the plan", sent, err)
	}
	got := sent[0].GetLogRecord()
	got.Time = nil
	want := &wire.LogRecord{Level: 9, Message: "all kinds", Attributes: []*wire.LogAttribute{
		{Key: "a", Value: &wire.LogAttribute_IntValue{IntValue: 1}},
		{Key: "g.b", Value: &wire.LogAttribute_BoolValue{BoolValue: true}},
		{Key: "g.u", Value: &wire.LogAttribute_UintValue{UintValue: 2}},
		{Key: "g.f", Value: &wire.LogAttribute_FloatValue{FloatValue: 0.5}},
		{Key: "g.d", Value: &wire.LogAttribute_DurationNanos{DurationNanos: 1e9}},
		{Key: "g.t", Value: &wire.LogAttribute_Time{Time: wire.EncodeTime(timestamp)}},
		{Key: "g.z", Value: &wire.LogAttribute_StringValue{StringValue: time.Time{}.String()}},
		{Key: "g.in.s", Value: &wire.LogAttribute_StringValue{StringValue: "x"}},
		{Key: "g.e", Value: &wire.LogAttribute_StringValue{StringValue: "broken"}},
	}}
	if diff := cmp.Diff(want, got, protocmp.Transform()); diff != "" {
		t.Error(diff)
	}
}

// Of 10,001 rapid progress reports only a few are sent, and the final report is among
// them. The last message of the call is the plan.
func TestProgressIsThrottled(t *testing.T) {
	sent, err := runPlan(t, io.Discard, func(_ context.Context, _ sdk.Request, h sdk.Host) (sdk.Plan, error) {
		for i := range int64(10_001) {
			h.Progress(i, 10_000, "segments")
		}
		return sdk.Plan{}, nil
	}, startMessage(&wire.Start{}))
	if err != nil || len(sent) < 3 || len(sent) > 90 {
		t.Fatalf("got %d messages and error %v, want 3 to 90 messages", len(sent), err)
	}
	if end := sent[len(sent)-2].GetProgress(); end.GetDone() != 10_000 {
		t.Errorf("the last progress is %v", end)
	}
}

// A Start message with an invalid request must give a Failure message and must not crash
// the server.
func FuzzStart(f *testing.F) {
	f.Add("receivers", int64(1), int32(0))
	f.Fuzz(func(t *testing.T, name string, number int64, kind int32) {
		start := &wire.Start{
			Request: &wire.Request{Task: name, Round: number, Config: []*wire.Setting{{Name: name}, {}}},
			Action:  []byte(name), LogLevel: kind,
		}
		sent, err := runPlan(t, io.Discard, nil, startMessage(start))
		if err != nil || len(sent) != 1 || sent[0].GetFailure() == nil {
			t.Fatalf("sent %v, %v; want a failure", sent, err)
		}
	})
}
