package alarms

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var failingTargets = flag.Int("targets", 8, "the number of targets in TestManyTargetsFailTogether")

const logsOnlyPolicy = `policy "site" {
  recovery_window = "0s"
  schedule { cron = "0 2 * * *" }
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
    unsaved  = "delete"
  }
}`

// recheckLoad measures the runs of an agent.
type recheckLoad struct {
	mu                  sync.Mutex
	total, active, peak int
}

func (l *recheckLoad) measure(runner daemon.Runner) daemon.Runner {
	return func(ctx context.Context, r daemon.ScheduledRun) (record.Record, error) {
		l.mu.Lock()
		l.total++
		l.active++
		l.peak = max(l.peak, l.active)
		l.mu.Unlock()
		defer func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.active--
		}()
		return runner(ctx, r)
	}
}

// The test starts the rounds itself, because under mqhk sim advance --agent the targets take turns.
func TestManyTargetsFailTogether(t *testing.T) {
	testrun.Integration(t)
	const (
		maxParallel     = 4
		rechecksPerHour = 5 // after 5, 10, 20, 40 and 60 minutes
	)
	s := newSite(t)
	s.write("config/policy.hcl", logsOnlyPolicy)
	start := time.Now().UTC().Truncate(time.Second)
	for i := range *failingTargets {
		s.vars["name"] = fmt.Sprint("QM", i)
		s.vars["start"] = start.Format("2006-01-02T15:04:05")
		// Targets in one estate would wait for each other.
		s.do(`sim --estate $dir/$name init $name --platform multiplatforms --pages 64 --no-sync --start $start --configure
			sim --estate $dir/$name fault $name damage SYSTEM.DEFAULT.LOCAL.QUEUE`)
	}
	if out := s.do("? run"); !strings.Contains(out, "object-damaged") {
		t.Fatalf("the run has not found the damage:\n%s", out)
	}

	s.withDaemon(func(d *daemon.Daemon) {
		var load recheckLoad
		d.Run = load.measure(d.Run)
		before, err := d.Ledger().LastSeq(t.Context())
		s.check(err)
		began := time.Now()
		for minute := 1; minute <= 61; minute += 5 {
			now := start.Add(time.Duration(minute) * time.Minute)
			d.Clock.Now = func() time.Time { return now }
			d.FollowUp(t.Context(), daemon.ScheduledRun{At: now, Batch: new(run.Batch)})
		}
		after, err := d.Ledger().LastSeq(t.Context())
		s.check(err)

		t.Logf("%d rechecks in %s, up to %d at a time; %d new rows in the audit log", load.total, time.Since(began), load.peak, after-before)
		want := *failingTargets * rechecksPerHour
		if load.total != want || load.peak > maxParallel || after != before {
			t.Errorf("want %d rechecks, up to %d at a time, and no new rows", want, maxParallel)
		}
	})
}
