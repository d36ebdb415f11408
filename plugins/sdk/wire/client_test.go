package wire_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/plugintest"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

var description = sdk.Description{Name: "sample", Languages: []mq.Language{mq.MQSC}, Schema: schema.Schema{Fields: []schema.Field{
	{Name: "text", Kind: schema.String, Default: "a\nb"},
	{Name: "flag", Kind: schema.Bool, Default: false},
	{Name: "size", Kind: schema.Size, Default: int64(1<<62 + 1)},
	{Name: "age", Kind: schema.Duration, Default: time.Hour},
	{Name: "list", Kind: schema.Strings, Default: []string{"a"}},
	{Name: "unset", Kind: schema.Int},
}}}

type plugin func(sdk.Request, sdk.Host) sdk.Plan

func (plugin) Describe() sdk.Description { return description }

func (p plugin) Plan(_ context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	return p(request, host), nil
}

func (plugin) Confirm(context.Context, sdk.Action, sdk.Host) (sdk.Result, error) {
	return sdk.Result{Action: "other", State: sdk.Done}, nil
}

type querier func(mq.Query) (mq.Response, error)

func (f querier) Query(_ context.Context, q mq.Query) (mq.Response, error) { return f(q) }

func TestValuesArriveUnchanged(t *testing.T) {
	config, _ := schema.New(description.Schema, nil)
	request := sdk.Request{
		Round: 2, Target: mq.Target{Name: "QM1"}, Config: config, PreviousResults: []sdk.Result{{Action: "a", State: sdk.Done}},
		Retention: recovery.RetentionRule{Strategy: recovery.FastStartup, RecoveryWindow: time.Hour, Unsaved: recovery.SaveUnsaved},
	}
	at := time.Date(2026, 5, 28, 2, 0, 0, 1, time.FixedZone("", 7200))
	body := bytes.Repeat([]byte("\n\xff\x00{ "), 1<<20) // more than gRPC's default limit
	p := plugintest.Start(t, plugin(func(got sdk.Request, host sdk.Host) sdk.Plan {
		if !reflect.DeepEqual(got, request) {
			t.Errorf("request %+v, want %+v", got, request)
		}
		var group sync.WaitGroup
		for _, name := range []string{"QM1", "QM2"} {
			group.Go(func() {
				r, err := host.Query(t.Context(), mq.Query{Language: mq.MQSC, QueueManager: name, Text: "DISPLAY QMGR"})
				if err != nil || string(r.Body) != name+string(body) || r.At.String() != at.String() {
					t.Errorf("%s: response %.20q at %v, %v", name, r.Body, r.At, err)
				}
			})
		}
		testrun.Wait(t, &group)
		return sdk.Plan{}
	}))
	outcome := p.Plan(t.Context(), request, querier(func(q mq.Query) (mq.Response, error) {
		return mq.Response{Body: append([]byte(q.QueueManager), body...), At: at}, nil
	}))
	if outcome.Err != nil || !reflect.DeepEqual(p.Describe(), description) {
		t.Errorf("error %v, description %+v", outcome.Err, p.Describe())
	}
}

func TestForbiddenQueriesAreRefused(t *testing.T) {
	for _, query := range []mq.Query{{Language: mq.MQSC, Text: "ALTER QMGR"}, {Language: mq.CTL, Text: "dspmq"}} {
		var err error
		plugintest.Start(t, plugin(func(_ sdk.Request, host sdk.Host) sdk.Plan {
			_, err = host.Query(t.Context(), query)
			return sdk.Plan{}
		})).Plan(t.Context(), sdk.Request{}, nil)
		if !errors.As(err, new(*mq.RefusedError)) {
			t.Errorf("%s: got %v, want a refusal", query, err)
		}
	}
}

func TestInvalidRepliesAreRejected(t *testing.T) {
	var noVerdict sdk.Plan
	if err := json.Unmarshal([]byte(`{"decision":{"managers":[{"inventory":{"segments":[{}]}}]}}`), &noVerdict); err != nil {
		t.Fatal(err)
	}
	for want, plan := range map[string]sdk.Plan{
		"does not declare":          {Actions: []sdk.Action{{Kind: sdk.KindDelete}}},
		"0 verdicts for 1 segments": noVerdict,
		"more than 4194304 objects": {Objects: []sdk.Object{{Name: strings.Repeat("{", 4<<20)}}},
	} {
		p := plugintest.Start(t, plugin(func(sdk.Request, sdk.Host) sdk.Plan { return plan }))
		if err := p.Plan(t.Context(), sdk.Request{}, nil).Err; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if plugintest.Start(t, plugin(nil)).Confirm(t.Context(), sdk.Action{ID: "a"}, nil).Err == nil {
		t.Error("the result for another action was accepted")
	}
}
