package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/policies"
)

// ErrNothingToKeep says that a plan has no action, or none that may be done.
var ErrNothingToKeep = errors.New("the plan holds nothing that would be done")

// PlanToKeep plans as [Plan] does, and gives the plan as it can be put away and
// carried out later. Tasks that plan nothing, or of which nothing may be done,
// are not in it; without any it is ErrNothingToKeep.
func PlanToKeep(ctx context.Context, order Order) (record.Record, Kept, error) {
	r := newPlanner(order)
	r.keeps = true
	defer r.stop()
	record, err := r.plan(ctx)
	if err != nil {
		return record, Kept{}, err
	}
	if len(r.toKeep) == 0 {
		return record, Kept{}, ErrNothingToKeep
	}
	slices.SortFunc(r.toKeep, func(a, b KeptTask) int { return strings.Compare(a.String(), b.String()) })
	kept, err := KeepPlan(order.Now(), order.Host, r.toKeep)
	return record, kept, err
}

// keep notes a plan that is to be put away.
func (r *planner) keep(j job, by record.Plugin, p jobPlan) {
	if !r.keeps || p.blocked || len(p.plan.Actions) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.toKeep = append(r.toKeep, keepTask(j, by, p.plan))
}

// useKept gives each job what the order's kept plan holds of it, and leaves
// out the jobs of which it holds nothing: it does its own actions and no
// others.
func (r *planner) useKept(jobs []job) ([]job, error) {
	if r.Kept == nil {
		return jobs, nil
	}
	var mine []job
	for _, t := range r.Kept.Tasks {
		i := slices.IndexFunc(jobs, func(j job) bool {
			return j.policy.Name == t.Policy && j.task.Name == t.Task && j.target.Name == t.Target && string(j.target.Platform) == t.Platform
		})
		if i < 0 {
			return nil, &PlanRefused{TargetUnknown, t.String(), "there is no such task on such a target now"}
		}
		j := jobs[i]
		j.kept = &t
		mine = append(mine, j)
	}
	return mine, nil
}

// keepKept keeps the plan in the ledger, if nobody ran it before and all of
// it was claimed.
func (r *planner) keepKept(ctx context.Context, record *record.Record) error {
	if r.Kept == nil {
		return nil
	}
	if len(record.Run.Skipped) > 0 {
		s := record.Run.Skipped[0]
		return fmt.Errorf("the plan was not taken: %s on %s: %s", s.Task, s.Target, s.Why)
	}
	record.Run.Plan = r.Kept.ID
	text, err := r.Kept.Text()
	if err != nil {
		return err
	}
	if err := r.Ledger.Keep(ctx, r.Kept.ID, text); err != nil && !errors.Is(err, ledger.ErrKept) {
		return err
	}
	taken, err := r.Ledger.Taken(ctx, r.Kept.ID)
	if err == nil && taken {
		err = ledger.ErrTaken
	}
	return err
}

// takeKept takes the plan so that nobody runs it again: when the first target
// is about to be changed, and not for one that is refused.
func (r *planner) takeKept(ctx context.Context) error {
	if r.Kept == nil {
		return nil
	}
	r.taking.Do(func() { _, r.takenErr = r.Ledger.Take(ctx, r.Kept.ID, r.By) })
	return r.takenErr
}

// planKept puts what was kept in the place of a plan of the plugin's, if it
// still fits what is there.
func (r *planner) planKept(ctx context.Context, j job, seen *observation) (jobPlan, error) {
	plugin, err := r.plugin(j.task.Plugin)
	if err != nil {
		return jobPlan{}, err
	}
	now, err := lookAt(ctx, seen.view(), j.target, j.binding().retention())
	if err != nil {
		return jobPlan{}, err
	}
	present := Present{policies.Digest(j.policy), pluginOf(j.task.Plugin, plugin), now.Inventories}
	if err := r.Kept.Refuse(r.Now(), *j.kept, present); err != nil {
		return jobPlan{}, err
	}
	plan := plugins.Plan{Actions: make([]plugins.Action, len(j.kept.Actions))}
	for i, a := range j.kept.Actions {
		plan.Actions[i] = a.Action()
	}
	if j.needsSnapshot(plan.Actions...) {
		plan.Decision = now.Decide(j.binding().retention())
	} else if err := r.rebaseCommands(ctx, j, plan.Actions, seen); err != nil {
		return jobPlan{}, err
	}
	if j.info().Migrates {
		restrictVerdicts(plan)
	}
	p := jobPlan{plan: plan, record: r.record(j, plan, nil)}
	if err := r.judge(ctx, j, &p, seen, refusals(j, plugin.Describe(), plan, nil)); err != nil {
		return jobPlan{}, err
	}
	return p, nil
}

func pluginOf(name string, p Plugin) record.Plugin {
	return record.Plugin{Name: name, Version: p.Describe().Version, SHA256: p.SHA256()}
}

// rebaseCommands gives saved commands the items of a fresh plan. The items hold the
// state that a confirmation compares with; with saved ones, any backup taken since
// planning would confirm this one. The saved plan is refused if the plugin no longer
// plans one of its commands.
func (r *planner) rebaseCommands(ctx context.Context, j job, saved []plugins.Action, seen *observation) error {
	var fresh plugins.Plan
	_, err := r.call(ctx, j, func(p *running) (err error) {
		fresh, err = p.Plan(ctx, j.request, seen.view(), r.progress(j.target))
		return err
	})
	if err != nil {
		return err
	}
	for i, a := range saved {
		if a.Kind != plugins.KindCommand {
			continue
		}
		at := slices.IndexFunc(fresh.Actions, func(f plugins.Action) bool { return f.Command == a.Command })
		if at < 0 {
			return &PlanRefused{CommandOutdated, j.kept.String(), fmt.Sprintf("the plugin no longer plans %s; make a new plan", a.Command.Text)}
		}
		saved[i].Items = fresh.Actions[at].Items
	}
	return nil
}

// restrictVerdicts makes the verdicts agree with the actions of a saved plan. With
// dual logs, more is eligible than one run may remove.
func restrictVerdicts(plan plugins.Plan) {
	kinds := make(map[recovery.SegmentID]plugins.Kind, len(plan.Actions))
	for _, a := range plan.Actions {
		kinds[a.Segment] = a.Kind
	}
	for _, m := range plan.Decision.Managers {
		for i, v := range m.Verdicts {
			switch kind := kinds[m.Inventory.Segments[i].ID]; {
			case kind == plugins.KindArchive:
				m.Verdicts[i] = recovery.Verdict{Kind: recovery.Archive, Reason: "saved-plan", Why: "the saved plan migrates it"}
			case kind != plugins.KindDelete && v.Kind.Goes():
				m.Verdicts[i] = recovery.Verdict{Kind: recovery.Keep, Reason: "saved-plan", Why: "it is not in the saved plan"}
			}
		}
	}
}
