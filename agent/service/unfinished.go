package service

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run"
)

// A process that is killed records no result. Once its lease has expired, the task counts
// as failed until another run takes the lease over or finishes.

// TargetTask identifies a task on a target.
type TargetTask struct{ Target, Task string }

// ExpiredLeases returns the latest expired lease of each task that has one.
func ExpiredLeases(ctx context.Context, l *ledger.Ledger) (map[TargetTask]ledger.ExpiredLease, error) {
	list, err := l.ExpiredLeases(ctx)
	leases := make(map[TargetTask]ledger.ExpiredLease, len(list))
	for _, lease := range list {
		leases[TargetTask{lease.Target, strings.TrimSuffix(lease.Task, run.TriggeredName(""))}] = lease
	}
	return leases, err
}

// UnfinishedError describes the run that held lease. It returns "" if lease is the zero
// value, or if it expired before the end of the task's last finished run.
func UnfinishedError(lease ledger.ExpiredLease, lastFinished time.Time) string {
	if !lease.Until.Truncate(time.Second).After(lastFinished) { // runs are recorded in whole seconds
		return ""
	}
	return fmt.Sprintf("a run (%s) did not finish: the process was killed, hangs or cannot write to the ledger; check its log", lease.Holder)
}

// unfinishedRuns returns a failure for each scheduled task whose last run did not finish.
func (s TargetStatus) unfinishedRuns(leases map[TargetTask]ledger.ExpiredLease) (failures []Failure) {
	for _, task := range s.Tasks {
		lease, ok := leases[TargetTask{s.Name, task.Task}]
		if !ok || task.Mode == "" {
			continue
		}
		isTask := func(t ledger.TargetSummary) bool {
			return t.Target == s.Name && schedule.Name(t.Policy, t.Task) == task.Task
		}
		var finished time.Time
		if i := slices.IndexFunc(s.runs, func(r ledger.Summary) bool { return !r.Finished.IsZero() && slices.ContainsFunc(r.Targets, isTask) }); i >= 0 {
			finished = s.runs[i].Finished
		}
		if text := UnfinishedError(lease, finished); text != "" {
			failures = append(failures, Failure{Target: s.Name, Operation: task.Task, At: lease.Until, Error: text})
		}
	}
	return failures
}
