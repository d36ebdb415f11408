package run

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/internal/editor"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/agent/run/internal/advice"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/restoreroom"
	"github.com/mqhk/mqhk/agent/run/internal/storecheck"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// newRound returns what a checked plan has seen and decided. It adds the agent's own checks to those of
// the plugin: of the store, and of the room to restore copies.
func (r *runner) newRound(ctx context.Context, j job, p proposal, checked guard.Result) account.Round {
	plan := checked.Plan
	round := account.NewRound(j.guarded(), checked, p.inventories)
	round.Observed = cmp.Or(round.Observed, p.observed)
	round.IsWindows = p.isWindows
	round.Unanswered = p.unanswered
	round.Recovery.Window = r.windowRecord(ctx, j, p)
	round.Recovery.KeptSince = keptSince(j, p.Snapshot)
	round.Copying = j.copying
	if r.isRecorded {
		round.Stores = r.storesOf(j, p.Snapshot, checked)
	}

	deferred := j.withWindowRemedy(checked.Deferred, round)
	round.Findings = slices.Concat(checked.Refusals, p.snapshotFindings, j.completeFindings(plan.Findings, plan.Decision.Findings), deferred, r.promiseFindings(ctx, j, p))
	round.Findings = r.withMissingWindow(ctx, j, round.Findings, p.inventories)
	round.Findings = r.withWayToGiveUp(ctx, j, round.Findings, p.Snapshot.Inventories)

	var ofStore []finding.Finding
	if slices.ContainsFunc(plan.Actions, isArchive) {
		ofStore = r.storeChecker(j).PlanFindings(ctx, plan)
	} else if name := r.storeForCopies(j, round); r.storeChecker(j).LacksEncryption(name) { // report it before a disk depends on it
		ofStore = []finding.Finding{r.storeChecker(j).EncryptionFinding(name)}
	}
	if finding.Has(ofStore, finding.StoreUnusable) && !checked.IsBlocked() {
		round.Waiting, round.BytesWaiting = storecheck.DeletesAwaitingArchive(plan)
	}
	round.ActionFindings = slices.Concat(j.completeFindings(p.storeRoomFindings, ofStore), r.optInFindings(j, checked))

	managesLog := round.HasSegments() || j.task.Allow.Has(policies.Capability{Kind: policies.AllowDelete})
	if r.BytesToFree > 0 && managesLog && !j.guarded().IsOnlyForFiles() {
		reclaim, notMet := advice.FreeSpace(ctx, r.adviceRequest(ctx, j, p, checked, round.Findings))
		round.Reclaim = reclaim
		round.Findings = append(round.Findings, notMet...)
	}
	if !round.NoLog {
		actions := checked.Approved.Actions()
		if round.Waiting > 0 {
			actions = nil
		}
		readSpace := func() (disk.Space, error) { return p.space, p.spaceErr }
		noRoom, readiness := restoreroom.Check(j.target.Name, round.Recovery.Readiness, p.Snapshot, actions, readSpace)
		round.Recovery.Readiness = readiness
		round.Findings = append(round.Findings, noRoom...)
	}
	return round
}

func (o Options) storeChecker(j job) storecheck.Checker {
	return storecheck.Checker{Env: o.Env, Task: j.guarded(), Copying: j.copying}
}

// storeForCopies returns the store to which the job may copy segments or documents, or "".
func (r *runner) storeForCopies(j job, round account.Round) string {
	switch {
	case j.task.UsesStrategy() && !round.NoLog && !j.traits().Migrates:
		return j.task.Store
	case slices.Contains(j.kinds, sdk.KindSaveDocument):
		return r.documentStore(j)
	}
	return ""
}

// completeFindings returns the distinct findings of some lists with the target's name and their
// remedies, most severe first.
func (j job) completeFindings(lists ...[]finding.Finding) []finding.Finding {
	findings := slices.Concat(lists...)
	slices.SortStableFunc(findings, func(a, b finding.Finding) int { return int(b.Severity) - int(a.Severity) })
	var unique []finding.Finding
	for _, f := range findings {
		f = f.Relabel(j.target).CompleteRemedy(j.target)
		f.Edit.AllTasks = false // a plugin advises only on its own task
		if !slices.Contains(unique, f) {
			unique = append(unique, f)
		}
	}
	return unique
}

// optInFindings reports the actions for which the task lacks an opt-in. They stay planned.
func (r *runner) optInFindings(j job, checked guard.Result) []finding.Finding {
	if len(checked.Withheld) == 0 {
		return nil
	}
	count := j.target.Platform.CountSegments(sdk.CountSingles(checked.Withheld))
	format := "an apply skips the statements for %s, because task %s does not allow %s; see docs/reference/zos.md#delete-archive-logs"
	if r.isApply() {
		format = "the statements for %s were not run, because task %s does not allow %s; see docs/reference/zos.md#delete-archive-logs"
	}
	missing := checked.Missing.Strings()
	f := finding.ForTarget(j.target.Name, finding.OptInRequired, format, count, j.name(), humanize.List(missing))
	return []finding.Finding{f.WithEdit(finding.Set("allow", missing))}
}

// adviceRequest returns the question of "mqhk plan --need" about a plan and its findings.
func (r *runner) adviceRequest(ctx context.Context, j job, p proposal, checked guard.Result, findings []finding.Finding) advice.Request {
	var advised time.Duration
	if finding.Has(findings, finding.WindowMissing) {
		advised = recovery.AdvisedWindow
	}
	request := advice.Request{
		Env:          r.Env,
		Bytes:        r.BytesToFree,
		Task:         j.guarded(),
		Rule:         j.ruleOfAllTasks(advised),
		StatedWindow: max(j.statedWindow, advised),
		LacksWindow:  advised > 0,
		GiveUpArgs:   func(before string) []string { return r.giveUpArgs(ctx, j, before) },
		ModeEdit:     j.modeEdit().Temporary("If mqhk should not go on cleaning this target every night"),
		IsInModePlan: !j.mayApply(),
		Plan:         checked.Plan,
		Snapshot:     p.Snapshot,
		Findings:     findings,
		IsBlocked:    checked.IsBlocked(),
		CanArchive:   p.canArchive && !finding.Has(slices.Concat(checked.Plan.Findings, p.storeRoomFindings), finding.StoreUnusable),
		IsTranscript: slices.Contains(r.Transcripts, j.target.Name),
	}
	if j.mayApply() { // otherwise no apply could show that the store has been repaired
		request.CopyFailure = r.earlier.CopyFailure(ctx, r.newTargetRecord(ctx, j))
	}
	if len(r.Constraints(j.target)) > 0 { // the site relies on another policy
		request.ModeEdit = finding.Set("mode", string(policies.Apply)).Temporary("When the disk has room again")
	}
	request.Edit = func(edits []finding.Edit, movesWindow bool) (editor.Plan, error) {
		return r.Editor.Plan(editor.Request{
			Target: j.target, SameLog: r.instancesOf(ctx, j.target), Task: j.name(), Edits: edits, OnlyRelax: true, MovesWindow: movesWindow,
		})
	}
	if !j.policy.Bundled {
		request.PolicyFile = j.policy.At.File
	}
	return request
}

// referToOptions replaces the remedies of a full log that would recommend "mqhk plan --need" in its own output.
func referToOptions(results []result) {
	for _, res := range results {
		t := res.record
		for i, f := range t.Findings {
			isAboutLogDisk := f.Code == finding.LogFull && f.Object != finding.ActiveLog
			if t.Reclaim != nil && !res.job.traits().Migrates && isAboutLogDisk {
				t.Findings[i] = f.WithRemedy("Enlarge the disk, or use the options in this report. See docs/disk-full.md.")
			}
		}
	}
}
