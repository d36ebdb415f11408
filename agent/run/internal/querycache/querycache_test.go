package querycache

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// slowTarget takes a minute for each response.
type slowTarget struct{}

func (slowTarget) Query(context.Context, mq.Query) (mq.Response, error) {
	time.Sleep(time.Minute)
	return mq.Response{}, nil
}

// Each case sends DISPLAY GROUP, which takes a minute, and ten seconds later a second
// query. It checks how long the second query takes: 50 seconds if it shares the first
// query's response, a minute if it is sent at once, and 110 seconds if it has to wait its
// turn. A View is one reader's handle on the cache. The time is simulated.
func TestConcurrentQueries(t *testing.T) {
	for name, test := range map[string]struct {
		sameView bool          // both queries use the same View
		text     string        // the second query
		timeout  time.Duration // of the second query
		want     time.Duration // how long the second query takes
		err      error
	}{
		"different query from another view": {text: "DISPLAY LOG", timeout: time.Hour, want: time.Minute},
		"same query is sent once":           {text: "display group", timeout: time.Hour, want: 50 * time.Second},
		"context expires while waiting":     {text: "DISPLAY GROUP", timeout: time.Second, want: time.Second, err: context.DeadlineExceeded},
		"one query at a time per view":      {sameView: true, text: "DISPLAY LOG", timeout: time.Hour, want: 110 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			cache := New(slowTarget{})
			first, second := cache.View(), cache.View()
			if test.sameView {
				second = first
			}
			var wait sync.WaitGroup
			defer wait.Wait()
			wait.Go(func() { _, _ = first.Query(t.Context(), mq.Query{Language: mq.MQSC, Text: "DISPLAY GROUP"}) })
			time.Sleep(10 * time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), test.timeout)
			defer cancel()
			began := time.Now()
			if _, err := second.Query(ctx, mq.Query{Language: mq.MQSC, Text: test.text}); !errors.Is(err, test.err) || time.Since(began) != test.want {
				t.Errorf("%s: %v after %s, want %v after %s", name, err, time.Since(began), test.err, test.want)
			}
		})
	}
}

// mqscOnly has no response to MQSC, and needs z/OSMF for other languages.
type mqscOnly struct{}

func (mqscOnly) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	if q.Language == mq.MQSC {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	return mq.Response{}, &mq.NoResponseError{Query: q, Needs: mq.NeedsZOSMF}
}

func TestUnansweredOmitsQueriesThatNeedAnotherConnection(t *testing.T) {
	view := New(mqscOnly{}).View()
	group := mq.Query{Language: mq.MQSC, QueueManager: "QSG1", Text: "DISPLAY GROUP"}
	for _, q := range []mq.Query{group, {Language: mq.Job, QueueManager: "QMA1", Text: "CSQJU004"}} {
		if _, err := view.Query(t.Context(), q); !errors.As(err, new(*mq.NoResponseError)) {
			t.Fatal(err)
		}
	}
	if got := view.Unanswered(); len(got) != 1 || got[0] != group.String() {
		t.Errorf("unanswered: %q", got)
	}
}

type echoTarget struct{}

func (echoTarget) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	return mq.Response{Body: []byte(q.Text)}, nil
}

func TestQuotedNamesKeepTheirCase(t *testing.T) {
	cache := New(echoTarget{})
	for _, text := range []string{"DISPLAY QLOCAL('PAY')", "DISPLAY QLOCAL('pay')"} {
		response, err := cache.View().Query(t.Context(), mq.Query{Language: mq.MQSC, Text: text})
		if err != nil || string(response.Body) != text {
			t.Errorf("%s got the response to %s, and the error %v", text, response.Body, err)
		}
	}
}
