package capacity

import (
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/qesd"
)

func TestCompareDays(t *testing.T) {
	good := qesd.Record{
		Date: "2026-01-05", QueueManager: "QM01", Structure: "APP1", Buffers: 100, BufferSize: 256 << 10, BufferRequests: 2000,
		Writes: qesd.IO{Requests: 1000, Pages: 20000, Time: time.Second}, OtherReads: qesd.IO{Requests: 1000, Pages: 20000, Time: time.Second / 10},
	}
	for name, test := range map[string]struct {
		change        func(*qesd.Record)
		worse, advice string
	}{
		"more of the same work": {change: func(r *qesd.Record) { r.Writes = qesd.IO{Requests: 9000, Pages: 180000, Time: 9 * time.Second} }},
		"larger requests":       {change: func(r *qesd.Record) { r.Writes.Pages, r.Writes.Time = 80000, 3*time.Second }},
		"few slow requests":     {change: func(r *qesd.Record) { r.Writes = qesd.IO{Requests: 3, Pages: 60, Time: time.Second} }},
		"less than double":      {change: func(r *qesd.Record) { r.Writes.Time = 1900 * time.Millisecond }},
		"double but still fast": {change: func(r *qesd.Record) { r.OtherReads.Time *= 3 }},
		"rare waits":            {change: func(r *qesd.Record) { r.FreeWaits, r.MaxFreeWaiters = 5, 1 }},
		"slow writes":           {func(r *qesd.Record) { r.Writes.Time *= 2 }, "writes: average I/O time", "this member's data set"},
		"slow other reads":      {func(r *qesd.Record) { r.OtherReads.Time *= 10 }, "other reads: average I/O time", "other members"},
		"delayed I/O":           {func(r *qesd.Record) { r.Writes.Wait = time.Second }, "writes: average wait", "before it starts"},
		"busy buffers":          {func(r *qesd.Record) { r.BusyWaits = 100 }, "busy buffer: requests that waited", "More buffers do not help"},
		"too few buffers":       {func(r *qesd.Record) { r.FreeWaits, r.MaxFreeWaiters = 100, 12 }, "free buffer: requests that waited", "ALTER SMDS(QM01) CFSTRUCT(APP1) DSBUFS(112)"},
		"beyond the limit":      {func(r *qesd.Record) { r.FreeWaits, r.MaxFreeWaiters = 100, 9900 }, "free buffer: requests that waited", "would not be enough"},
	} {
		t.Run(name, func(t *testing.T) {
			day := good
			day.Date = "2026-01-06"
			test.change(&day)
			result, err := compareDays([]qesd.Record{good, good, day, day}, good.Date, "")
			if err != nil {
				t.Fatal(err)
			}
			var worse string
			for _, f := range result.Comparisons[0].Figures {
				if f.Worse {
					worse += f.Name
				}
			}
			advice := strings.Join(result.Comparisons[0].Advice, "\n")
			if worse != test.worse || !strings.Contains(advice, test.advice) || (advice == "") != (test.advice == "") {
				t.Errorf("worse: %q with advice %q; want %q with advice %q", worse, advice, test.worse, test.advice)
			}
		})
	}
}
