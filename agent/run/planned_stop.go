package run

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// stoppedAsPlanned returns the end of the planned stop of each member that is now stopped in one.
// For the names, see [record.Watch.Stopped]. It reaches the target only during a planned stop.
func (o Options) stoppedAsPlanned(ctx context.Context, target mq.Target) map[string]time.Time {
	stops := o.PlannedStops[target.Name]
	if len(stops) == 0 {
		return nil
	}
	now, err := o.AgentTime(ctx, target)
	if err != nil || !stops.Contains(now) {
		return nil
	}
	watch, _ := o.WatchTarget(ctx, watcher{o}.watchRequest(target)) // valid even if the ledger fails
	ends := map[string]time.Time{}
	for _, name := range watch.Stopped() {
		if end, ok := stops.End(name, watch.StoppedSince[name]); ok && now.Before(end) {
			ends[name] = end
		}
	}
	return ends
}

// PlannedStop returns the only finding of a task whose whole target is stopped as planned.
func (o Options) PlannedStop(ctx context.Context, target mq.Target) (finding.Finding, bool) {
	end, ok := o.stoppedAsPlanned(ctx, target)[""]
	return plannedStopFinding(target, end), ok
}

const plannedStopRemedy = "No action needed, if it is started before the planned stop ends."

func plannedStopFinding(target mq.Target, end time.Time) finding.Finding {
	f := finding.ForTarget(target.Name, finding.QueueManagerNotRunning, "nothing was checked or changed, because of a planned stop until %s",
		end.UTC().Format(time.RFC3339))
	return f.WithSeverity(finding.Info).WithRemedy(plannedStopRemedy)
}

// runUnlessStopped is runTarget without the alarms that a planned stop causes. A plan that is not
// recorded shows the target as it is, and a saved plan must not seem to have been applied.
func (r *runner) runUnlessStopped(ctx context.Context, jobs []job) []result {
	if !r.isRecorded || r.SavedPlan != nil {
		return r.runTarget(ctx, jobs)
	}
	target := jobs[0].target
	var results []result
	ends := r.stoppedAsPlanned(ctx, target)
	if end, isStopped := ends[""]; isStopped {
		for _, j := range jobs {
			results = append(results, r.stoppedResult(ctx, j, end))
		}
		return results
	}
	results = r.runTarget(ctx, jobs)
	if later := r.stoppedAsPlanned(ctx, target); len(later) > 0 { // a stop often begins in the same minute as a run
		ends = later
	}
	end, isStopped := ends[""]
	for i, res := range results {
		if isStopped && !Attempted(record.Record{Targets: []record.Target{res.record}}) {
			results[i] = r.stoppedResult(ctx, res.job, end)
			continue
		}
		for n, f := range res.record.Findings {
			if _, ok := ends[res.missedMember(f)]; ok && !isStopped {
				res.record.Findings[n] = f.WithSeverity(finding.Info).WithRemedy(plannedStopRemedy)
			}
		}
	}
	return results
}

func (r *runner) stoppedResult(ctx context.Context, j job, end time.Time) result {
	if j.pluginErr != nil {
		return r.failedResult(ctx, j, j.pluginErr)
	}
	res := result{job: j, record: r.newTargetRecord(ctx, j)}
	res.record.ReportsRecovery = res.record.ReportsOnRecovery() // before NoLog hides that
	res.record.NoLog = true
	res.record.Findings = []finding.Finding{plannedStopFinding(j.target, end)}
	return res
}

// missedMember returns the member whose stop would be the whole cause of f, or "".
func (res result) missedMember(f finding.Finding) string {
	lacksMember := f.Code == finding.NoBackupMember || f.Code == finding.BackupBlocked && finding.Has(res.record.Findings, finding.NoBackupMember)
	switch {
	case f.Code == finding.QueueManagerNotRunning, f.Code == finding.NotChecked:
		return f.Object[strings.LastIndex(f.Object, "/")+1:] // a data set is STRUCTURE/OWNER
	case lacksMember, f.Code == finding.FallbackMemberUsed: // backup-late says when that matters
		name, _ := res.job.task.Config.Get(sdk.SettingBackupQueueManager).(string)
		return cmp.Or(strings.ToUpper(name), res.job.target.Backup)
	}
	return ""
}
