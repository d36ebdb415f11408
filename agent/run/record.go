package run

import (
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

func (r *runner) newRunRecord(mode connect.Mode) record.Record {
	modeName := "plan"
	if mode == connect.Apply {
		modeName = "apply"
	}
	return record.Record{Schema: record.Schema, DryRun: mode != connect.Apply, Targets: []record.Target{}, Run: record.Run{
		ID: r.ID, Mode: modeName, Host: r.Host, User: r.User, Started: r.Now().Format(time.RFC3339), Outcome: record.Unfinished,
		Simulated: r.Simulated, Transcripts: r.Transcripts, Key: r.Key, Late: r.Late, Trigger: r.Trigger, Plugins: []record.Plugin{},
	}}
}

// finishRunRecord completes a record with the results, the plugins, the end time, the totals and the
// outcome.
func (r *runner) finishRunRecord(ctx context.Context, rec *record.Record, results []result) {
	rec.Targets = make([]record.Target, len(results))
	r.warnOfLogins(results)
	r.completeRemedies(ctx, results)
	for i, res := range results {
		res.record.UnknownStores = r.unknownStores(ctx, res.record.Name)
		rec.Targets[i] = res.record
	}
	rec.SumTotals()
	rec.Run.Plugins = r.pluginRecords(results)
	rec.Run.Finished = r.Now().Format(time.RFC3339)
	rec.Conclude()
}

// warnOfLogins adds the findings about the login to the first task of each target.
func (r *runner) warnOfLogins(results []result) {
	for i, res := range results {
		if i == 0 || res.job.target.Name != results[i-1].job.target.Name {
			results[i].record.Findings = append(results[i].record.Findings, r.CheckLogin(res.job.target)...)
		}
	}
}

// unknownStores returns the value of record.Target.UnknownStores.
func (r *runner) unknownStores(ctx context.Context, target string) []string {
	if !r.isRecorded || !r.Ledger.IsShared() {
		return nil
	}
	used, _ := r.Ledger.UsedStores(context.WithoutCancel(ctx), target) // without them, the run counts on all hosts
	return slices.DeleteFunc(used, func(name string) bool {
		_, isConfigured := r.Stores[name]
		return isConfigured
	})
}

// newTargetRecord returns the record of a job that has not been planned yet.
func (r *runner) newTargetRecord(ctx context.Context, j job) record.Target {
	rec := record.Target{
		Name: j.target.Name, Platform: string(j.target.Platform),
		Policy: j.policy.Name, PolicyDigest: policies.Digest(j.policy), Task: j.task.Name, Mode: j.recordedMode(),
		Plugin: j.task.Plugin, Strategy: j.task.Strategy.String(), Allow: j.task.AllowOverride().Strings(),
		NoLog: !j.task.UsesStrategy(), ReportsRecovery: j.task.ReportsRecovery(),
		Recovery: record.Recovery{Points: []record.Point{}, Guarantee: guaranteeRecord(effectiveStrategy(j)), Readiness: account.WorstReadiness(nil)},
		Segments: []record.Segment{}, Objects: []record.Object{}, Actions: []record.Action{},
		Findings: []finding.Finding{}, Unanswered: []string{},
	}
	rec.Script, _ = j.task.Script()
	rec.Prunes = (!r.isApply() || j.saved != nil) && r.Prunes != nil && r.Prunes(ctx, j.policy, j.task, j.target)
	rec.ScriptSHA256 = j.request.Program.SHA256
	if r.isRecorded {
		rec.SettingsDigest = policies.SettingsDigest(j.task)
	}
	if r.isRecorded && j.policy.External {
		rec.PolicyFile = j.policy.At.File
	}
	return rec
}

// effectiveStrategy returns the strategy whose guarantee applies to a job. Without stores, every
// strategy keeps the required segments on the system, as the conservative one does.
func effectiveStrategy(j job) recovery.Strategy {
	if j.traits().Migrates && j.task.Strategy != recovery.NoStrategy { // NoStrategy is the zero value, which keeps everything
		return recovery.Conservative
	}
	return j.task.Strategy
}

func guaranteeRecord(s recovery.Strategy) record.Guarantee {
	guarantee := s.Guarantee()
	return record.Guarantee{
		Restart:       guarantee.Restart.Readiness.String(),
		MediaRecovery: guarantee.Media.Readiness.String(),
		StartupDamage: guarantee.StartupDamage.Readiness.String(),
	}
}

// ObjectName returns the short name of an action's object: the segment if it has one.
func ObjectName(action sdk.Action) string {
	if action.Segment.Name != "" {
		return action.Segment.String()
	}
	return action.Object
}
