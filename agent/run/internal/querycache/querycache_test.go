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

// Each case sends a second query ten seconds after DISPLAY GROUP, which takes a minute.
// text is the second query, limit is its timeout, and want is how long it takes.
func TestConcurrentQueries(t *testing.T) {
	for name, test := range map[string]struct {
		sameView    bool
		text        string
		limit, want time.Duration
		err         error
	}{
		"different query from another view": {false, "DISPLAY LOG", time.Hour, time.Minute, nil},
		"same query is sent once":           {false, "display group", time.Hour, 50 * time.Second, nil},
		"context expires while waiting":     {false, "DISPLAY GROUP", time.Second, time.Second, context.DeadlineExceeded},
		"one query at a time per view":      {true, "DISPLAY LOG", time.Hour, 110 * time.Second, nil},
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
			ctx, cancel := context.WithTimeout(t.Context(), test.limit)
			defer cancel()
			began := time.Now()
			if _, err := second.Query(ctx, mq.Query{Language: mq.MQSC, Text: test.text}); !errors.Is(err, test.err) || time.Since(began) != test.want {
				t.Errorf("%s: %v after %s, want %v after %s", name, err, time.Since(began), test.err, test.want)
			}
		})
	}
}
