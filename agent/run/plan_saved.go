package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// ErrNothingToSave means that a plan has no action that may be performed.
var ErrNothingToSave = errors.New("the plan has no actions to perform")

// ErrAlternatives means that several policies would do the same work on a target. An apply of a saved
// plan would run them all, so that the policy that keeps least would decide.
var ErrAlternatives = errors.New("a comparison of policies cannot be saved")

var errExpiresAtOnce = errors.New("it would expire at once, because a recovery window keeps more log 26 hours after the last run; " +
	"run `mqhk run`, which changes nothing, and then save the plan again")

// PlanToSave is like [Plan], and also returns the plan in a form that can be saved and
// applied later. Tasks that are blocked or have nothing to do are omitted; if none remain,
// the error is [ErrNothingToSave]. It may also wrap [ErrAlternatives].
func PlanToSave(ctx context.Context, opts Options) (record.Record, planfile.Plan, error) {
	r := newRunner(opts).dryRunner()
	r.isSaving = true
	defer r.stopPlugins()
	started := opts.Now()
	rec, results, err := r.plan(ctx)
	if err != nil {
		return rec, planfile.Plan{}, err
	}
	if err := checkNoAlternatives(rec); err != nil {
		return rec, planfile.Plan{}, err
	}
	var tasks []planfile.Task
	validFor := planfile.MaxAge
	for _, res := range results {
		if res.saved != nil && res.record.HasWork() {
			tasks = append(tasks, withMarks(*res.saved, res))
			validFor = min(validFor, res.savedFor)
		}
	}
	if len(tasks) == 0 {
		return rec, planfile.Plan{}, ErrNothingToSave
	}
	slices.SortFunc(tasks, func(a, b planfile.Task) int { return strings.Compare(a.String(), b.String()) })
	if validFor <= opts.Now().Sub(started) {
		return rec, planfile.Plan{}, errExpiresAtOnce
	}
	saved, err := planfile.New(started, validFor, opts.Host, tasks)
	return rec, saved, err
}

// savedPlanValidity returns how long the guard will accept a job's actions. It refuses deletions
// once a recovery window has grown for lack of runs.
func savedPlanValidity(j job, inventories []recovery.Inventory) time.Duration {
	const timeToPlan = 10 * time.Minute // an apply checks the expiry before it plans again
	validFor := planfile.MaxAge
	for _, inv := range inventories {
		if remaining, grows := inv.Backups.TimeUntilWindowGrows(j.keptWindow()); grows {
			validFor = min(validFor, remaining-timeToPlan)
		}
	}
	return validFor
}

func checkNoAlternatives(rec record.Record) error {
	work := func(t record.Target) [3]string { return [3]string{t.Platform, t.Name, t.Checker()} }
	for _, plans := range repeat.Group(rec.Targets, work) {
		names := repeat.Distinct(plans, func(t record.Target) string { return t.Policy })
		if len(names) > 1 {
			return fmt.Errorf("%w: the policies %s each have a task of plugin %s for %s; choose one with --policy",
				ErrAlternatives, humanize.List(names), plans[0].Plugin, plans[0].Name)
		}
	}
	return nil
}

// savedTask returns a job's part of a saved plan without its marks, or nil if the plan is blocked.
func savedTask(j job, plugin record.Plugin, checked guard.Result, rec record.Target) *planfile.Task {
	if checked.IsBlocked() {
		return nil
	}
	task := &planfile.Task{
		Target: rec.Name, Platform: j.target.Platform, Policy: rec.Policy, PolicyDigest: rec.PolicyDigest, Task: rec.Task,
		Plugin: plugin, ScriptSHA256: rec.ScriptSHA256, Actions: sdk.Expand(checked.Plan.Actions),
	}
	for _, manager := range checked.Plan.Decision.Managers {
		task.Logs = append(task.Logs, planfile.NewLog(manager.Inventory))
	}
	return task
}

// withMarks completes a saved task with what is known when all jobs are planned.
func withMarks(task planfile.Task, res result) planfile.Task {
	task.Totals = res.record.Totals
	task.Findings = res.record.Findings
	task.Afterwards = res.record.Afterwards
	for _, m := range res.preview.Marks {
		task.Marks = append(task.Marks, planfile.NewMark(m.Segment, m.Removal))
	}
	return task
}

// selectSavedJobs returns only the jobs in the saved plan, if there is one, each with its
// saved task. They keep their order, in which the jobs of a target are adjacent.
func (r *runner) selectSavedJobs(jobs []job) ([]job, error) {
	if r.SavedPlan == nil {
		return jobs, nil
	}
	for _, t := range r.SavedPlan.Tasks {
		i := slices.IndexFunc(jobs, func(j job) bool {
			return j.policy.Name == t.Policy && j.task.Name == t.Task && j.target.Name == t.Target && j.target.Platform == t.Platform
		})
		if i < 0 {
			return nil, t.Reject(planfile.TargetUnknown, "the task or the target is no longer configured")
		}
		jobs[i].saved = &t
	}
	return slices.DeleteFunc(jobs, func(j job) bool { return j.saved == nil }), nil
}

// registerSavedPlan stores the saved plan in the ledger. It fails if the plan was already
// applied, or if the lease of any of its tasks could not be acquired. A custom task may hang in
// another run, so the other jobs go ahead without it.
func (r *runner) registerSavedPlan(ctx context.Context, rec *record.Record, jobs []job) error {
	if r.SavedPlan == nil {
		return nil
	}
	for _, s := range rec.Run.Skipped {
		isCustom := func(j job) bool { return j.name() == s.Task && j.task.IsCustom() }
		if len(jobs) > 0 && slices.ContainsFunc(r.jobs(), isCustom) {
			continue
		}
		return fmt.Errorf("the plan was not applied: %s on %s: %s", s.Task, s.Target, s.Reason)
	}
	text, err := r.SavedPlan.Text()
	if err != nil {
		return err
	}
	if err := r.Ledger.SavePlan(ctx, r.SavedPlan.ID, text); err != nil && !errors.Is(err, ledger.ErrPlanExists) {
		return err
	}
	consumed, err := r.Ledger.PlanConsumed(ctx, r.SavedPlan.ID)
	if err == nil && consumed {
		err = ledger.ErrPlanConsumed
	}
	return err
}

// consumption is the result of consumeSavedPlan, which the jobs of a run share.
type consumption struct {
	once sync.Once
	err  error
}

// consumeSavedPlan marks the saved plan as applied so that it cannot run again. It is
// called just before the first change, so a rejected plan is not used up.
func (r *runner) consumeSavedPlan(ctx context.Context) error {
	if r.SavedPlan == nil {
		return nil
	}
	r.savedPlan.once.Do(func() { _, r.savedPlan.err = r.Ledger.ConsumePlan(ctx, r.SavedPlan.ID, r.Owner()) })
	return r.savedPlan.err
}

// planFromSaved returns a new plan of the plugin with the saved actions in place of its own, if
// they are still valid. The findings are thus those of the present, as in any other run. If the saved
// task has only marks, the plugin's actions stay; see limitToMarks.
func (r *runner) planFromSaved(ctx context.Context, j job, files fileScope, cache *querycache.Cache) (proposal, error) {
	plugin, err := r.plugin(j)
	if err != nil {
		return proposal{}, err
	}
	task := j.guarded()
	var snap snapshot.Snapshot
	if !task.IsOnlyForFiles() {
		snap, err = snapshot.Take(ctx, cache.View(), j.target, j.retention())
		if err != nil {
			return proposal{}, err
		}
	}
	current := planfile.State{
		PolicyDigest:    policies.Digest(j.policy),
		Plugin:          pluginRecord(j.task.Plugin, plugin),
		ScriptSHA256:    j.request.Program.SHA256,
		Inventories:     snap.Inventories,
		Incarnations:    snap.Incarnations,
		StablePositions: snap.StablePositions,
	}
	if err := r.SavedPlan.Check(r.Now(), *j.saved, current); err != nil {
		return proposal{}, err
	}

	p, err := r.planWithPlugin(ctx, j, files, cache)
	if err != nil || !j.repeatsSavedActions() {
		return p, err
	}
	fresh := p.Plan.Actions
	p.IsSaved = true
	p.Plan.Replan = j.saved.GoesOn()
	p.Plan.Actions = slices.Clone(j.saved.Actions)
	if imagesAwaitDeletes(p.Plan) && j.announcesImages() && slices.ContainsFunc(p.Plan.Actions, isSegmentDelete) {
		p.Plan.Actions = slices.DeleteFunc(p.Plan.Actions, isCommand) // the disk has filled, so the next round records them
	}
	p.Plan.Decision = recovery.Decision{}
	if task.NeedsSnapshot(p.Plan.Actions...) && !j.task.IsCustom() { // a custom task has no strategy to decide by
		p.Plan.Decision = snap.Decide(j.retention())
	}
	if err := compareWithFreshPlan(j, files, &p.Plan, fresh); err != nil {
		return proposal{}, err
	}
	if j.traits().Migrates {
		alignVerdictsWithActions(p.Plan)
	}
	return p, nil
}

// repeatsSavedActions reports whether the job's next plan has the actions of a saved plan.
func (j job) repeatsSavedActions() bool {
	return j.saved != nil && j.request.Round == 1 && len(j.saved.Actions) > 0
}

// endsWithSavedActions reports whether the job has a saved plan that announces nothing for afterwards.
func (j job) endsWithSavedActions() bool { return j.saved != nil && !j.saved.GoesOn() }

// limitToMarks returns a new plan of the plugin with only the actions that the saved plan has announced
// for afterwards: the media images, and the removal of the marked segments. An unmarked segment is
// copied only if the images could let the queue manager remove it.
func limitToMarks(j job, p proposal) proposal {
	isMarked := j.saved.Marked()
	actions := sdk.Expand(p.Plan.Actions)
	obstacle := imagesNeedNewerLog(j, p.Plan)
	isDropped := map[string]bool{}
	wasDropped := func(id string) bool { return isDropped[id] }
	p.Plan.Actions = nil
	for _, a := range actions {
		var isAnnounced bool
		switch s, _ := p.Snapshot.Segment(a.Segment); a.Kind {
		case sdk.KindDelete, sdk.KindMarkArchived:
			isAnnounced = isMarked(s)
		case sdk.KindArchive:
			isAnnounced = isMarked(s) || mayBeRemovedByMQ(p.Snapshot, s)
		case sdk.KindCommand: // the images fit without the deletes before them, which only prove the store
			isAnnounced = j.announcesImages() && obstacle == ""
			a.DependsOn = slices.DeleteFunc(slices.Clone(a.DependsOn), wasDropped)
		}
		if !isAnnounced || slices.ContainsFunc(a.DependsOn, wasDropped) {
			isDropped[a.ID] = true
			continue
		}
		p.Plan.Actions = append(p.Plan.Actions, a)
	}
	if len(p.Plan.Actions) == 0 && imagesAwaitDeletes(p.Plan) {
		obstacle = "they fit only after deletes that the saved plan does not include"
	}
	if obstacle != "" && j.announcesImages() {
		f := finding.ForTarget(j.target.Name, finding.ImagesNotRecorded, "media images skipped: %s", obstacle)
		p.Plan.Findings = append(p.Plan.Findings, f.WithRemedy("Make a new plan, and apply it."))
	}
	p.IsSaved = true
	return p
}

// announcesImages reports whether the later rounds of a saved plan may record media images. The
// commands of another plugin could be anything that its task allows.
func (j job) announcesImages() bool { return j.isBuiltin && j.saved.Afterwards.MediaImages }

func imagesAwaitDeletes(plan sdk.Plan) bool {
	return plan.Space != nil && plan.Space.Decision.Images.Verdict == space.Later
}

// mayBeRemovedByMQ reports whether the queue manager removes a segment as soon as it no longer needs it.
func mayBeRemovedByMQ(snap snapshot.Snapshot, s recovery.Segment) bool {
	return slices.ContainsFunc(snap.Inventories, func(inv recovery.Inventory) bool {
		return inv.Remover == recovery.ByManager || inv.Remover == recovery.ByManagerOnceArchived && s.State == recovery.Saved
	})
}

// deferNewerLog returns a checked plan whose verdicts defer the eligible segments that this round of a
// saved plan leaves. A finding counts those that no later round removes either. Other plans stay as they are.
func deferNewerLog(j job, checked guard.Result) guard.Result {
	if j.saved == nil {
		return checked
	}
	isMarked := j.saved.Marked()
	isListed := map[recovery.SegmentID]bool{}
	for _, a := range j.saved.Actions {
		isListed[a.Segment] = true
	}
	var count int
	var bytes int64
	managers := slices.Clone(checked.Plan.Decision.Managers)
	for m, manager := range managers {
		verdicts := slices.Clone(manager.Verdicts)
		for i, s := range manager.Inventory.Segments {
			isEligible := verdicts[i].Kind.Deletes() || manager.ShouldNotify(i) && j.task.Store != ""
			switch {
			case !isEligible || isListed[s.ID]:
			case isMarked(s) && j.repeatsSavedActions():
				verdicts[i] = recovery.Verdict{Kind: recovery.Defer, Reason: reasonSavedPlan, Explanation: "it follows the actions of the saved plan"}
			case !isMarked(s):
				verdicts[i] = recovery.Verdict{Kind: recovery.Defer, Reason: reasonSavedPlan, Explanation: "it is not in the saved plan"}
				count++
				bytes += s.Bytes
			}
		}
		managers[m] = manager.WithVerdicts(verdicts)
	}
	checked.Plan.Decision.Managers = managers
	if count == 0 {
		return checked
	}
	f := finding.ForTarget(j.target.Name, finding.DeletionSkipped, "keeping %s (%s) that the saved plan does not include",
		j.target.Platform.CountSegments(count), humanize.Bytes(bytes))
	checked.Deferred = append(checked.Deferred, f.WithRemedy("To remove them, make a new plan and apply it."))
	return checked
}

// reasonSavedPlan is the reason of a verdict that follows from a saved plan.
const reasonSavedPlan recovery.Reason = "saved-plan"

// compareWithFreshPlan replaces the Items and LogWrite of each saved command with those from a fresh
// plan. Items describes the target's state before the command, and the plugin confirms
// the command by comparing the later state with it. Take a command that backs up a
// structure: with the saved Items, any backup made since planning would be mistaken for
// its result. The saved plan is refused if the plugin no longer plans one of its
// commands, or a document made of responses, which may be incomplete by now. Likewise if its
// copies no longer fit.
func compareWithFreshPlan(j job, files fileScope, saved *sdk.Plan, fresh []sdk.Action) error {
	if why := noLongerFits(*saved); why != "" {
		return j.saved.Reject(planfile.CommandOutdated, "%s; make a new plan", why)
	}
	if why := imagesNeedNewerLog(j, *saved); why != "" && slices.ContainsFunc(saved.Actions, isCommand) {
		return j.saved.Reject(planfile.CommandOutdated, "the media images cannot be recorded as planned: %s; make a new plan", why)
	}
	for i, a := range saved.Actions {
		isSameDocument := func(f sdk.Action) bool { return f.Kind == a.Kind && f.Object == a.Object }
		if slices.ContainsFunc(a.Files, guard.IsResponse) && !slices.ContainsFunc(fresh, isSameDocument) {
			return j.saved.Reject(planfile.CommandOutdated, "the plugin no longer plans to save %s; make a new plan", a.Object)
		}
		if a.Directory != "" && a.Fingerprint != files.inodes[a.Directory] {
			return j.saved.Reject(planfile.DirectoryChanged, "%s was replaced or may no longer be used; make a new plan", a.Directory)
		}
		if a.Kind != sdk.KindCommand {
			continue
		}
		freshIndex := slices.IndexFunc(fresh, func(f sdk.Action) bool { return f.Command == a.Command })
		if freshIndex < 0 {
			return j.saved.Reject(planfile.CommandOutdated, "the plugin no longer plans %s; make a new plan", a.Command.Text)
		}
		saved.Actions[i].Items = fresh[freshIndex].Items
		saved.Actions[i].LogWrite = fresh[freshIndex].LogWrite
	}
	return nil
}

// alignVerdictsWithActions makes the freshly computed verdicts agree with the actions of
// a saved plan. On z/OS they can differ: both copies of an archive log may be eligible
// for deletion, but one run removes only one copy.
func alignVerdictsWithActions(plan sdk.Plan) {
	kinds := make(map[recovery.SegmentID]sdk.Kind, len(plan.Actions))
	for _, a := range plan.Actions {
		kinds[a.Segment] = a.Kind
	}
	for _, m := range plan.Decision.Managers {
		for i, v := range m.Verdicts {
			switch kind := kinds[m.Inventory.Segments[i].ID]; {
			case kind == sdk.KindArchive:
				m.Verdicts[i] = recovery.Verdict{Kind: recovery.Archive, Reason: reasonSavedPlan, Explanation: "the saved plan migrates it"}
			case kind != sdk.KindDelete && v.Kind.Deletes():
				m.Verdicts[i] = recovery.Verdict{Kind: recovery.Keep, Reason: reasonSavedPlan, Explanation: "it is not in the saved plan"}
			}
		}
	}
}
