package plugintest

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// samplePlugin lists the queues of QM1. If set, onQueryError sees the error of a failed query.
type samplePlugin struct {
	onQueryError func(error)
}

func (samplePlugin) Describe() sdk.Description {
	return sdk.Description{
		Name: "sample", Version: "1.0.0", Doc: "Lists queue depths.",
		Platforms: []mq.Platform{mq.Multiplatforms},
		Languages: []mq.Language{mq.MQSC},
		Actions:   []sdk.Kind{sdk.KindCommand},
		Schema: schema.Schema{Doc: "Test settings.", Fields: []schema.Field{
			{Name: "percent", Kind: schema.Int, Default: int64(80), Min: 1, Max: 100, Doc: "A threshold."},
		}},
	}
}

func (s samplePlugin) Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	var plan sdk.Plan
	for _, text := range []string{"DISPLAY QMSTATUS ALL", "DISPLAY QSTATUS(*) TYPE(QUEUE) ALL"} {
		response, err := host.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: request.Target.Name, Text: text})
		if err != nil {
			if s.onQueryError != nil {
				s.onQueryError(err)
			}
			return plan, err
		}
		for _, match := range queuePattern.FindAllStringSubmatch(string(response.Body), -1) {
			plan.Objects = append(plan.Objects, sdk.Object{Kind: "queue", Name: match[1], Attributes: map[string]string{"depth": match[2]}})
		}
	}
	return plan, nil
}

var queuePattern = regexp.MustCompile(`QUEUE\((\w+)\) +TYPE\(QUEUE\) +CURDEPTH\((\d+)\)`)

func (samplePlugin) Confirm(_ context.Context, action sdk.Action, _ sdk.Host) (sdk.Result, error) {
	return sdk.Result{}, fmt.Errorf("unknown action %s", action.ID)
}

func openSampleTranscript(t *testing.T) *transcript.Transcript {
	t.Helper()
	return Open(t, "testdata/sample.mqt")
}

type querierFunc func(context.Context, mq.Query) (mq.Response, error)

func (f querierFunc) Query(ctx context.Context, q mq.Query) (mq.Response, error) { return f(ctx, q) }

func TestConform(t *testing.T) {
	Conform(t, samplePlugin{}, Options{Transcript: openSampleTranscript(t)})
}

// A query's error keeps its type on the way to the plugin and back.
func TestQueryErrorsRoundTrip(t *testing.T) {
	request := Request(t, samplePlugin{}, openSampleTranscript(t), nil)
	for name, failure := range map[string]func(mq.Query) error{
		"unanswered": func(q mq.Query) error { return &mq.NoResponseError{Query: q} },
		"refused":    func(q mq.Query) error { return &mq.RefusedError{Query: q, Reason: "not allowed"} },
		"failed": func(q mq.Query) error {
			return &mq.QueryError{Query: q, Body: []byte("AMQ8146E: IBM MQ queue manager not available.\n")}
		},
		"timed out": func(q mq.Query) error { return &mq.TimeoutError{Query: q, After: time.Minute} },
	} {
		want := failure(mq.Query{Language: mq.MQSC, QueueManager: "QM1", Text: "DISPLAY QMSTATUS ALL"})
		outcome := Start(t, samplePlugin{}).Plan(t.Context(), request, querierFunc(func(_ context.Context, q mq.Query) (mq.Response, error) {
			return mq.Response{}, failure(q)
		}))
		if !reflect.DeepEqual(errors.Unwrap(outcome.Err), want) { //nolint:govet // the fields must survive the encoding
			t.Errorf("%s: %v, want %v", name, outcome.Err, want)
		}
	}
	if outcome := Start(t, samplePlugin{}).Plan(t.Context(), request, nil); !errors.As(outcome.Err, new(*mq.NoResponseError)) {
		t.Errorf("without a querier: %v", outcome.Err)
	}
}

// Cancellation reaches both the caller and the plugin.
func TestCancelPlan(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	plugin := samplePlugin{onQueryError: func(err error) { ended <- err }}
	outcome := Start(t, plugin).Plan(ctx, Request(t, plugin, openSampleTranscript(t), nil), querierFunc(func(ctx context.Context, _ mq.Query) (mq.Response, error) {
		cancel()
		testrun.Receive(t, ctx.Done())
		return mq.Response{}, ctx.Err()
	}))
	if !errors.Is(outcome.Err, context.Canceled) {
		t.Errorf("the plan ended with %v", outcome.Err)
	}
	if err := testrun.Receive(t, ended); !errors.Is(err, context.Canceled) {
		t.Errorf("the plugin's query ended with %v", err)
	}
}

func TestConfirmErrorReachesCaller(t *testing.T) {
	outcome := Start(t, samplePlugin{}).Confirm(t.Context(), sdk.Action{ID: "8"}, nil)
	if outcome.Err == nil || !strings.Contains(outcome.Err.Error(), "unknown action 8") {
		t.Errorf("Confirm: %v, %v", outcome.Result, outcome.Err)
	}
}
