package multi_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
)

// staticQuerier returns a fixed response to each query.
type staticQuerier map[string][]byte

func (s staticQuerier) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	body, ok := s[q.String()]
	if !ok && !q.Language.ServedByAgent() {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	return mq.Response{Body: body, At: modelNow}, nil
}

// BenchmarkExtents observes and plans a log of 100,000 extents. Half of them have
// archived copies, and earlier runs have recorded all of them as unneeded. The helpers
// and query constants are in fakehost_test.go.
func BenchmarkExtents(b *testing.B) {
	const n = 100_000
	const current, restartPoint, mediaPoint = n, n - 5, n - 10 // extent numbers
	host := linearLog(extentLines(0, n), mq.ExtentName(current), mq.ExtentName(restartPoint), mq.ExtentName(mediaPoint))
	querier := staticQuerier{}
	for _, block := range host.blocks {
		query, response := block[0], block[1]
		querier[query] = []byte(response)
	}
	rows := []byte(manifestColumns)
	for i := range n / 2 {
		rows = append(rows, manifestOf(i)...)
	}
	querier[manifests] = rows
	history := []byte("AT,KIND,LIBRARY,SEGMENT,POSITION\n")
	for i := range n {
		history = fmt.Appendf(history, "2026-05-27T02:00:00Z,unneeded,,%s,\n", mq.ExtentName(i))
	}
	querier[historyQuery] = history
	for b.Loop() {
		facts, err := multi.ReadExtents(b.Context(), querier, mq.Target{Name: "QM1", Platform: mq.Multiplatforms})
		if err != nil {
			b.Fatal(err)
		}
		decision := recovery.Decide([]recovery.Inventory{facts.Inventory}, conservative)
		// FirstKept is the index of the oldest extent that is kept.
		if decision.Managers[0].FirstKept != mediaPoint {
			b.Fatal(decision.Managers[0].FirstKept, facts.Inventory.Findings)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/n, "ns/extent")
}
