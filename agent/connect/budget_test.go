package connect_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// fakeTarget is a dialer and its reader.
type fakeTarget func(context.Context) ([]byte, error)

func (f fakeTarget) Reader(context.Context) (connect.Reader, error) { return f, nil }
func (fakeTarget) Writer(context.Context) (connect.Writer, error)   { return nil, connect.ErrReadOnly }
func (fakeTarget) Close() error                                     { return nil }

func (f fakeTarget) Query(ctx context.Context, _ mq.Query) (mq.Response, error) {
	body, err := f(ctx)
	return mq.Response{Body: body}, err
}

func openLimited(t *testing.T, budget *connect.Budget, target fakeTarget) connect.Reader {
	reader, _ := budget.Limit(target, mq.Target{}).Reader(t.Context())
	return reader
}

type endless string

func (e endless) Read(p []byte) (int, error) { return copy(p, e), nil }

// printing returns a target that prints size bytes of a repeated pattern.
func printing(pattern string, size int) fakeTarget {
	return func(ctx context.Context) ([]byte, error) {
		return connect.ReadAll(ctx, io.LimitReader(endless(strings.Repeat(pattern, 4096)), int64(size)))
	}
}

// linesPerMiB is the number of empty lines that count as one MiB.
const linesPerMiB = 1 << 20 / 49

var display = mq.Query{Language: mq.MQSC, Text: "DISPLAY QSTATUS(*)"}

func TestOutputThatParsersAmplifyIsRefused(t *testing.T) {
	for _, q := range []mq.Query{display, {Language: mq.SQL}, {Language: mq.File, Text: "/qm.ini"}} {
		for _, pattern := range []string{"\x00", "\n", "A()A()\n", ",,,\n", "a b\n"} {
			testrun.LimitAllocation(t, 8<<20, func() {
				_, err := openLimited(t, new(connect.Budget), printing(pattern, 20<<20)).Query(t.Context(), q)
				if !errors.Is(err, connect.ErrOutputTooLong) {
					t.Errorf("%s, %q: %v", q, pattern, err)
				}
			})
		}
	}
}

// The manual promises room for 50,000 queues. A plan reads all these responses through one reader.
func TestFiftyThousandQueuesFit(t *testing.T) {
	testrun.Integration(t)
	const queues = 50_000
	columns := func(attributes string) (text string) {
		for pair := range slices.Chunk(strings.Split(attributes, "|"), 2) {
			text += fmt.Sprintf("   %-40s%s\n", pair[0], strings.Join(pair[1:], ""))
		}
		return text
	}
	const status = "AMQ8450I: Display queue status details.\n"
	const name = "QUEUE(APP.ORDERS.000001)|"
	responses := []struct {
		query mq.Query
		piece string
		count int
	}{
		{mq.Query{Language: mq.MQSC, Text: queries.QueueStatus}, status + columns(name+"TYPE(QUEUE)|CURDEPTH(0)|CURFSIZE(1)|CURMAXFS(2088960)|IPPROCS(0)|"+
			"LGETDATE( )|LGETTIME( )|LPUTDATE( )|LPUTTIME( )|MEDIALOG(S0000000.LOG)|MONQ(OFF)|MSGAGE( )|OPPROCS(0)|QTIME( , )|UNCOM(NO)"), queues},
		{mq.Query{Language: mq.MQSC, Text: queries.MediaLogs}, status + columns(name+"TYPE(QUEUE)|CURDEPTH(0)|MEDIALOG(S0000000.LOG)"), queues},
		{mq.Query{Language: mq.MQSC, Text: queries.QueueImages}, "AMQ8409I: Display Queue details.\n" +
			columns(name+"TYPE(QLOCAL)|IMGRCOVQ(QMGR)|MAXMSGL(4194304)|USAGE(NORMAL)"), queues},
		{mq.Query{Language: mq.CTL, Text: "dmpmqcfg -m QM1 -a"}, strings.Repeat("   ATTRIBUTE(DEFAULT) +\n", 52), queues},
		{mq.Query{Language: mq.CTL, Text: "dmpmqcfg -m QM1 -o setmqaut"}, "setmqaut -m QM1 -n \"APP.ORDERS.000001\" -t queue -g \"mqm\" +get +put\n", queues},
		{mq.Query{Language: mq.File, Text: "/errors/AMQERR01.LOG"}, "\n", connect.ErrorLogEnd},
	}
	var output string
	reader := openLimited(t, new(connect.Budget), func(ctx context.Context) ([]byte, error) {
		return connect.ReadAll(ctx, strings.NewReader(output))
	})
	for _, r := range responses {
		output = strings.Repeat(r.piece, r.count)
		if _, err := reader.Query(t.Context(), r.query); err != nil {
			t.Errorf("%s: %v", r.query, err)
		}
	}
}

// All readers get their responses, within the budget, and the small ones without waiting.
func TestBudgetIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var budget connect.Budget
		var held atomic.Int64
		var readers sync.WaitGroup
		random := rand.New(rand.NewPCG(1, 2))
		for range 30 {
			mebibytes := []int{0, 1, 3, 20}[random.IntN(4)]
			size := mebibytes*linesPerMiB + 100
			readers.Go(func() {
				reader := openLimited(t, &budget, printing("\n", size))
				defer reader.Close()
				for n := range 2 {
					start := time.Now()
					response, err := reader.Query(t.Context(), mq.Query{Text: fmt.Sprint(n)})
					if err != nil || len(response.Body) != size || mebibytes == 0 && time.Since(start) > 0 {
						t.Errorf("got %d of %d bytes after %s: %v", len(response.Body), size, time.Since(start), err)
					}
					if total := held.Add(int64(mebibytes)); total > 8*4+2*16+40 {
						t.Errorf("the readers hold %d MiB", total)
					}
					time.Sleep(time.Minute)
				}
				held.Add(int64(-2 * mebibytes))
			})
		}
		readers.Wait()
	})
}

func TestOnlyRetainedResponsesUseTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // waiting would be a deadlock
		var budget connect.Budget
		if _, err := openLimited(t, &budget, printing("\n", 1<<30)).Query(t.Context(), display); err == nil {
			t.Fatal("a flood was accepted")
		}
		reader := openLimited(t, &budget, printing("\n", 90*linesPerMiB))
		for _, page := range []string{"1", "1", "1", "2", "3", "4"} {
			if _, err := reader.Query(t.Context(), mq.Query{Text: page}); (err != nil) != (page == "4") {
				t.Errorf("page %s: %v", page, err)
			}
		}
	})
}

func TestSilentQueueManagerIsNotAskedAgain(t *testing.T) {
	sent := 0
	reader := openLimited(t, new(connect.Budget), func(context.Context) ([]byte, error) {
		sent++
		return nil, &mq.TimeoutError{}
	})
	for _, name := range []string{"A", "A", "A", "A", "B"} {
		if _, err := reader.Query(t.Context(), mq.Query{QueueManager: name}); !errors.As(err, new(*mq.TimeoutError)) {
			t.Errorf("got %v, want a timeout", err)
		}
	}
	if sent != 3 {
		t.Errorf("sent %d queries, want two to A and one to B", sent)
	}
}

func TestQueryTimesOutOnceInRun(t *testing.T) {
	ctx, _ := stall.Track(t.Context())
	sent := 0
	for _, text := range []string{"A", "A", "B"} {
		reader := openLimited(t, new(connect.Budget), func(context.Context) ([]byte, error) {
			sent++
			return nil, &mq.TimeoutError{}
		})
		if _, err := reader.Query(ctx, mq.Query{Text: text}); !errors.As(err, new(*mq.TimeoutError)) {
			t.Errorf("got %v, want a timeout", err)
		}
	}
	if sent != 2 {
		t.Errorf("sent %d queries, want each once", sent)
	}
}

// Each task opens its own reader, and sends other queries.
func TestHungQueueManagerIsGivenUpInRun(t *testing.T) {
	timeout := &mq.TimeoutError{}
	for name, test := range map[string]struct {
		results []error
		pause   time.Duration // after each query
		want    int
	}{
		"it hangs":                 {results: []error{timeout}, want: 2},
		"a watch has waited":       {results: []error{context.DeadlineExceeded, timeout}, want: 2},
		"callers had no time left": {results: []error{context.DeadlineExceeded}, want: 5},
		"it has answered":          {results: []error{nil, timeout}, want: 5},
		"it answers again":         {results: []error{timeout, nil, timeout}, want: 5},
		"it may have recovered":    {results: []error{timeout}, pause: stall.Limit + time.Second, want: 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx := new(connect.Silence).Attach(t.Context())
			sent := 0
			for i := range 5 {
				reader := openLimited(t, new(connect.Budget), func(context.Context) ([]byte, error) {
					sent++
					return nil, test.results[min(sent, len(test.results))-1]
				})
				_, _ = reader.Query(ctx, mq.Query{Language: mq.MQSC, Text: fmt.Sprint(i)})
				time.Sleep(test.pause)
			}
			if sent != test.want {
				t.Errorf("%s: sent %d queries, want %d", name, sent, test.want)
			}
		})
	}
}

func TestErrorsAreShort(t *testing.T) {
	text := "AMQ9999E: " + strings.Repeat("x", 2<<20)
	for _, cause := range []error{errors.New(text), &mq.QueryError{Body: []byte(text)}, &connect.MessageError{Text: text}} {
		_, err := openLimited(t, new(connect.Budget), func(context.Context) ([]byte, error) { return nil, cause }).Query(t.Context(), display)
		if !errors.Is(err, cause) || len(err.Error()) > mq.MaxMessage || !strings.Contains(err.Error(), "AMQ9999E") {
			t.Errorf("%T has %d bytes: %.100v", cause, len(err.Error()), err)
		}
	}
}

func TestClaimOutlivesItsReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var budget connect.Budget
		large := budget.Limit(printing("\n", 20*linesPerMiB), mq.Target{})
		read := func(ctx context.Context) {
			reader, _ := large.Reader(ctx)
			defer reader.Close()
			if _, err := reader.Query(ctx, display); err != nil {
				t.Error(err)
			}
		}
		var claim connect.Claim
		read(claim.Attach(t.Context()))
		start := time.Now()
		time.AfterFunc(time.Minute, claim.Release)
		read(t.Context())
		if waited := time.Since(start); waited != time.Minute {
			t.Errorf("the second reader waited for %s", waited)
		}
	})
}

func TestRetainedBatchesUseTheBudget(t *testing.T) {
	const batchBytes = 60 << 20
	reader := openLimited(t, new(connect.Budget), func(ctx context.Context) ([]byte, error) {
		_, err := connect.NewOutput(ctx, func(error) {}).Write(make([]byte, batchBytes))
		connect.Retain(ctx, batchBytes)
		return nil, err
	})
	for n := 1; n <= 5; n++ {
		if _, err := reader.Query(t.Context(), mq.Query{Language: mq.File}); (err != nil) != (n == 5) {
			t.Errorf("batch %d: %v", n, err)
		}
	}
}
