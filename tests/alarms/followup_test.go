package alarms

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// followUpOutage fails a scheduled apply on a target that cannot be reached. When that is back,
// all agents follow up at once. With isBusy, the first make-up run meets the lease of another task.
// It returns the kinds of their runs.
func (s *storeTaskSite) followUpOutage(at time.Time, isBusy bool, agents ...*daemon.Daemon) []daemon.RunKind {
	check := func(err error) {
		if err != nil {
			s.Fatal(err)
		}
	}
	first := agents[0]
	tasks := first.Tasks()
	task := tasks[slices.IndexFunc(tasks, func(task daemon.Task) bool { return task.Name == "nightly/extents" })]
	estate := filepath.Join(s.dir, "estate")
	check(os.Rename(estate, estate+".away"))
	first.Clock.Now = func() time.Time { return at }
	scheduled, _ := task.Schedule.Next(at) // only a run at a time of the schedule is made up
	_, err := first.Run(s.Context(), daemon.ScheduledRun{Task: &task, Target: task.Targets[0], Key: at.Format(time.RFC3339), At: scheduled.At, Start: at})
	check(err)
	check(os.Rename(estate+".away", estate))
	_, err = first.Watch(s.Context(), task.Targets[0], time.Minute)
	check(err)

	later := at.Add(time.Hour)
	var kinds []daemon.RunKind
	var mu sync.Mutex
	var rounds sync.WaitGroup
	for _, d := range agents {
		rounds.Go(func() {
			realRun := d.Run
			defer func() { d.Run = realRun }()
			d.Clock.Now = func() time.Time { return later }
			d.Clock.After = func(time.Duration) <-chan time.Time { return time.After(0) }
			d.Run = func(ctx context.Context, r daemon.ScheduledRun) (record.Record, error) {
				mu.Lock()
				if r.Task.Name == task.Name {
					kinds = append(kinds, r.Kind)
				}
				isFirstMakeUp := r.Task.Name == task.Name && len(kinds) == 2
				mu.Unlock()
				if isFirstMakeUp && isBusy {
					lease, err := d.Ledger().Claim(ctx, ledger.ScheduledRun{Target: "QM1", Task: operation.ApplyTask, Holder: "another task", TTL: time.Hour})
					check(err)
					defer func() { check(lease.Release(ctx, record.Done)) }()
				}
				return realRun(ctx, r)
			}
			d.FollowUp(s.Context(), daemon.ScheduledRun{At: later, Batch: new(run.Batch)})
		})
	}
	testrun.Wait(s.T, &rounds)
	return kinds
}

func TestTwoAgentsFollowUpOnce(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	s := &storeTaskSite{T: t, dir: t.TempDir()}
	s.mqhk("sim init QM1 --platform multiplatforms --pages 64 --no-sync --configure")
	harness.WriteFile(t, filepath.Join(s.dir, "config", "policy.hcl"), "policy \"nightly\" {\nrecovery_window = \"0s\"\n extends = \"conservative\"\n mode = \"apply\"\n}\n")
	withAgent := func(do func(*daemon.Daemon) error) error {
		a := mqhktest.NewApp()
		a.ConfigPath = filepath.Join(s.dir, "config")
		a.StateDir = filepath.Join(s.dir, "state")
		return daemon.With(t.Context(), a.Service(), service.Selection{}, do)
	}
	err := withAgent(func(a *daemon.Daemon) error {
		return withAgent(func(b *daemon.Daemon) error {
			kinds := s.followUpOutage(time.Now(), false, a, b)
			runs, err := a.Ledger().Runs(t.Context(), ledger.Filter{Task: "extents", Limit: 1})
			if err != nil {
				return err
			}
			last, err := a.Ledger().Run(t.Context(), runs[0].ID)
			if err != nil {
				return err
			}
			want := []daemon.RunKind{daemon.Recheck, daemon.MakeUp}
			if !finding.Has(last.Targets[0].Findings, finding.FirstRun) || !slices.Equal(kinds, want) {
				t.Errorf("runs on a new target: %v, with the findings %v; want a make-up run that is only the first dry run", kinds, last.Targets[0].Findings)
			}
			s.checkFailure("connection", "extents", false)

			s.mqhk("run")
			kinds = s.followUpOutage(time.Now().Add(24*time.Hour), false, a, b)
			if !slices.Equal(kinds, want) {
				t.Errorf("runs: %v, want %v", kinds, want)
			}
			kinds = s.followUpOutage(time.Now().Add(48*time.Hour), true, a, b)
			if want := append(want, daemon.MakeUp); !slices.Equal(kinds, want) {
				t.Errorf("runs on a busy target: %v, want %v", kinds, want)
			}
			return nil
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	s.mqhk("history verify")
}
