package benchmarks

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const deletesPerNight = 19

// BenchmarkHistoryDeletions compares the CPU time of "history deletions" for a year and for a month of
// 30 targets. The goals are a ratio of at most 13 for each format, and 150 MB.
func BenchmarkHistoryDeletions(b *testing.B) {
	s := newBenchSite(b)
	s.create(fakemq.Manager{}, "")
	targets := testrun.Size(2, 30)
	s.recordNights("month", testrun.Size(1, 30), targets)
	s.recordNights("year", testrun.Size(2, 365), targets)
	s.measure(func() map[string]float64 {
		metrics := map[string]float64{}
		for _, format := range []string{"text", "csv", "json"} {
			list := func(state string) measurement {
				return s.run(s.binary, "history", "deletions", "--format", format, "--config", "site.hcl", "--state", state)
			}
			month, year := list("month"), list("year")
			metrics[format+"-ratio"] = year.cpu / month.cpu
			metrics[format+"-cpu-s"] = year.cpu
		}
		return metrics
	})
}

// recordNights creates a state directory, whose ledger has an apply for each night.
func (s *benchSite) recordNights(state string, nights, targets int) {
	now := time.Now().AddDate(0, 0, -nights)
	l, err := ledger.Open(s.b.Context(), filepath.Join(s.dir, state, "ledger"), ledger.Options{Clock: func() time.Time { return now }})
	s.must(err)
	for night := range nights {
		at := now.UTC().Format(time.RFC3339)
		run := record.Run{ID: fmt.Sprint("night-", night), Mode: "apply", Started: at, Finished: at, Outcome: "done", User: "mqm", Host: "host1"}
		rec := record.Record{Schema: record.Schema, Run: run}
		s.must(l.BeginRun(s.b.Context(), rec))
		for n := range targets {
			rec.Targets = append(rec.Targets, s.recordDeletes(l, run.ID, fmt.Sprint("QM", n), night*deletesPerNight))
		}
		s.must(l.FinishRun(s.b.Context(), rec))
		now = now.AddDate(0, 0, 1)
	}
	s.must(l.Close())
}

// recordDeletes records the deletes of one night on a target, and returns its part of the run's record.
func (s *benchSite) recordDeletes(l *ledger.Ledger, run, name string, firstExtent int) record.Target {
	const reason = "not needed for recovery; never saved, but the policy allows deletion"
	target := record.Target{Name: name, Platform: "multiplatforms", Policy: "nightly", Task: "extents", Plugin: "archive"}
	var actions []sdk.Action
	var details []ledger.SegmentDetails
	var results []sdk.Result
	for n := range deletesPerNight {
		id := recovery.SegmentID{QueueManager: name, Name: mq.ExtentName(firstExtent + n)}
		action := sdk.Action{ID: fmt.Sprint(n), QueueManager: name, Kind: sdk.KindDelete, Segment: id, Reason: reason}
		actions = append(actions, action)
		details = append(details, ledger.SegmentDetails{Bytes: extentBytes})
		results = append(results, sdk.Result{Action: action.ID, State: sdk.Done})
		target.Segments = append(target.Segments, record.Segment{Name: id.Name, QueueManager: name, Explanation: reason, Bytes: extentBytes, Result: record.Deleted})
		target.Actions = append(target.Actions, record.Action{ID: action.ID, Kind: action.Kind, Object: id.Name, Reason: reason, Outcome: sdk.Done})
	}
	ctx := s.b.Context()
	lease, err := l.Claim(ctx, ledger.ScheduledRun{Target: name, Task: "apply", Policy: "nightly/extents", Run: run, Holder: "mqm@host1", TTL: time.Hour})
	s.must(err)
	s.must(l.RecordIntent(ctx, lease, actions, details...))
	s.must(l.RecordOutcomes(ctx, lease, results))
	s.must(lease.Release(ctx, "done"))
	return target
}
