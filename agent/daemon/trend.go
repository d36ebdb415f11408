package daemon

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
)

// Trend is the recent history of a scheduled task on one target.
type Trend struct {
	Task string     `json:"task"` // policy/task
	Runs []TrendRun `json:"runs"` // finished plans, applies and scheduled store tasks, newest first
}

// TrendRun is one run in a [Trend].
type TrendRun struct {
	*FleetRun
	LogBytes *int64 `json:"log_bytes,omitempty"` // after the run; nil if it did not observe the log
}

// Trends returns at most limit runs for each task that is scheduled on a target.
func (d *Daemon) Trends(ctx context.Context, target *FleetTarget, limit int) ([]Trend, error) {
	trends := []Trend{}
	for _, task := range d.loaded.Load().fleetTasks {
		if !slices.ContainsFunc(target.Tasks, func(t FleetTask) bool { return t.Task == task.Name() }) {
			continue
		}
		policy, name := task.Policy.Name, task.Policy.Tasks[0].Name
		ids, err := d.ledger.TaskRunIDs(ctx, target.Name, policy, name, limit)
		if err != nil {
			return nil, err
		}
		trend := Trend{Task: task.Name(), Runs: []TrendRun{}}
		for _, id := range ids {
			rec, err := d.ledger.Run(ctx, id)
			if err != nil {
				return nil, err
			}
			i := slices.IndexFunc(rec.Targets, func(t record.Target) bool { return t.Name == target.Name && t.Policy == policy && t.Task == name })
			if i >= 0 && rec.Run.Finished != "" && service.IsTaskRun(rec) {
				trend.Runs = append(trend.Runs, newTrendRun(rec, rec.Targets[i]))
			}
		}
		trends = append(trends, trend)
	}
	return trends, nil
}

func newTrendRun(rec record.Record, t record.Target) TrendRun {
	r := TrendRun{FleetRun: newFleetRun(rec, t)}
	if m := newMeasurements(t, r.Finished); t.Error == "" && m.LogSegments > 0 {
		r.LogBytes = &m.LogBytes
	}
	return r
}
