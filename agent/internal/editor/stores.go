package editor

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/internal/storekind"
	"github.com/mqhk/mqhk/policies"
)

var allowArchive = policies.Capability{Kind: policies.AllowArchive}

// describeStores says for each store whether the site's policies copy log to it and prune it, and
// gives the edits if they do not.
func (d *describer) describeStores(targets []mq.Target) {
	isOnlyZOS := len(targets) > 0 && !slices.ContainsFunc(targets, func(t mq.Target) bool { return t.Platform != mq.ZOS })
	all := d.logTasks(targets)
	withStore := func(name string) []logTask {
		return slices.DeleteFunc(slices.Clone(all), func(t logTask) bool { return t.Store != name })
	}
	withoutStore := slices.DeleteFunc(withStore(""), func(t logTask) bool { return !t.Allow.Has(allowArchive) })
	for _, store := range d.Config.Stores {
		d.say("")
		switch tasks := withStore(store.Name); {
		case isOnlyZOS:
			d.say("Store %q gets no log and is not pruned for z/OS, which uses no stores.", store.Name)
		case storekind.Of(store.Kind).IsExternal:
			d.say("Store %q stands for your own backups, so mqhk copies no log to it and does not prune it.", store.Name)
		case len(tasks) > 0:
			d.describeCopying(store, tasks)
			d.describePruning(store, tasks)
		default:
			d.describeUnused(store, targets, withoutStore)
			withoutStore = nil // a task has only one store
		}
	}
}

// describeUnused describes a store that no task names for its log. Its prune is not advised,
// because it may have the copies of a former policy. candidates are the tasks that could use it.
func (d *describer) describeUnused(store policies.Store, targets []mq.Target, candidates []logTask) {
	onTarget := ""
	if d.isForOneTarget {
		onTarget = " for " + targets[0].Name
	}
	pruned := "It is not pruned."
	for _, p := range d.sitePolicies() {
		for _, s := range p.StoreTasks {
			if s.Prunes(store.Name) && storekind.Of(store.Kind).IsPrunable && (len(targets) == 0 || slices.ContainsFunc(targets, p.AsTask(s).Selects)) {
				pruned = fmt.Sprintf("Policy %s prunes the log that it may still have.", p.Name)
			}
		}
	}
	d.say("Store %q gets no log%s, because no task that manages a log names it. %s", store.Name, onTarget, pruned)
	for _, group := range repeat.Group(candidates, logTask.fullName) {
		d.adviseCopying(store, group)
	}
	for _, group := range repeat.Group(candidates, func(t logTask) string { return t.policy.Name }) {
		if storekind.Of(store.Kind).IsPrunable && !group[0].policy.HasPruneBlock() {
			d.say("The store then grows until it is pruned.")
			d.advisePruning(store, group)
		}
	}
}

// copyState says which log a task copies to its store. needsEdit is set if unsaved = "save" is
// all that keeps it from copying.
type copyState struct {
	amount, explanation string
	needsEdit           bool
}

func (t logTask) copyState(store policies.Store) copyState {
	state := copyState{amount: "log"}
	switch {
	case !t.Allow.Has(allowArchive):
		return copyState{amount: "no log", explanation: `, because the task's "allow" lacks "archive"`}
	case !t.NeedsStore() && t.isOnIBMi():
		return copyState{"no log", ", except for a note", true}
	case !t.NeedsStore():
		return copyState{"no log", ", except for a note, or if LogManagement in qm.ini is not Manual", true}
	case lacksEncryption(store):
		return copyState{amount: "no log", explanation: `, because the store has neither "encryption_identity" nor encryption = "none"; see docs/guides/stores.md#encrypt-copies`}
	case t.lacksLibrary(store):
		return copyState{amount: "no log", explanation: `, because the store has no "library"; see docs/platforms/ssh.md#ibm-i`}
	case t.Unsaved != recovery.SaveUnsaved:
		state.explanation = ", but only what a recovery, the recovery window or a note needs"
	}
	if t.policy.ModeOf(t.Task) == policies.Plan {
		state.explanation = " once the task is in mode apply" + state.explanation
	}
	return state
}

func lacksEncryption(store policies.Store) bool {
	return storekind.Of(store.Kind).RequiresKey && store.Settings.Get("encryption_identity") == nil && store.Settings.Get("encryption") == nil
}

func (t logTask) lacksLibrary(store policies.Store) bool {
	library, _ := store.Settings.Get("library").(string)
	return library == "" && t.isOnIBMi()
}

func (d *describer) describeCopying(store policies.Store, tasks []logTask) {
	for _, ofTask := range repeat.Group(tasks, logTask.fullName) {
		for _, group := range repeat.Group(ofTask, func(t logTask) copyState { return t.copyState(store) }) {
			state := group[0].copyState(store)
			d.say("Store %q gets %s from task %s%s%s.", store.Name, state.amount, group[0].fullName(), d.onTargets(group, ofTask), state.explanation)
			if state.needsEdit {
				d.adviseCopying(store, group)
			}
		}
	}
}

// adviseCopying gives the edit with which one task copies the log of the group's targets to a store.
func (d *describer) adviseCopying(store policies.Store, group []logTask) {
	first := group[0]
	if slices.ContainsFunc(group, func(t logTask) bool { return t.lacksLibrary(store) }) { // the edit would stop the cleaning
		d.say(`Before task %s can copy receivers, the store needs a "library"; see docs/platforms/ssh.md#ibm-i.`, first.fullName())
		return
	}
	d.say("With the edit below, an apply copies each segment before it deletes it. While the store is full or unusable, the log stays on its disk.")
	save := finding.Set(recovery.SettingUnsaved, "save")
	useStore := finding.Set("store", store.Name)

	if d.canChangePolicy(group) {
		changes := []policies.Change{{Setting: save.Setting, Value: save.Value}}
		if first.Store == "" {
			changes = slices.Insert(changes, 0, policies.Change{Setting: useStore.Setting, Value: useStore.Value})
		}
		text, isBlock := first.policy.TaskText(first.Task, changes)
		place := fmt.Sprintf("In policy %q (%s), set this in the block task %q %q, in place of any other value:", first.policy.Name, first.policy.At.File, first.Plugin, first.Name)
		if isBlock {
			place = insidePolicy(first.policy)
		}
		d.sayPolicyEdit(place, text)
		group = slices.DeleteFunc(slices.Clone(group), func(t logTask) bool { return !t.policy.BlockSets(t.Task, save.Setting) })
	}
	canCopy := func(t logTask) bool { return (t.Store == "" || t.Store == store.Name) && t.Allow.Has(allowArchive) }
	for _, t := range group {
		d.adviseTargetBlocks(t, canCopy, useStore, save)
	}
}

// canChangePolicy reports whether a change to the policy's own task block is right for all the
// targets that it reaches. It is not if one of them has another store, or cannot copy.
func (d *describer) canChangePolicy(group []logTask) bool {
	first := group[0]
	if d.isForOneTarget {
		return false
	}
	for _, p := range d.sitePolicies() {
		i := slices.IndexFunc(p.Tasks, func(t policies.Task) bool { return t.Name == first.Name })
		if p.Name != first.policy.Name || i < 0 || p.BlockSets(p.Tasks[i], "unsaved") {
			continue
		}
		t := p.Tasks[i]
		isOnZOS := slices.ContainsFunc(d.Config.Targets, func(target policies.Target) bool { return target.Platform == mq.ZOS && t.Selects(target.Target) })
		if t.Store != first.Store || !t.Allow.Has(allowArchive) || isOnZOS {
			return false
		}
	}
	return slices.ContainsFunc(group, func(t logTask) bool { return !t.policy.BlockSets(t.Task, "unsaved") })
}

// pruneState says whether the copies of a task are pruned. needsEdit is set if its policy lacks a prune.
type pruneState struct {
	verb, explanation string
	needsEdit         bool
}

func (d *describer) pruneState(store policies.Store, t logTask) pruneState {
	isForStore := func(s policies.StoreTask) bool {
		return s.Operation == policies.PruneStore && (s.Store == "" || s.Store == store.Name)
	}
	own := slices.IndexFunc(t.policy.StoreTasks, isForStore)
	prunesItself := own >= 0 && t.policy.StoreTasks[own].Prunes(store.Name)
	all := d.sitePolicies()
	pruner := ""
	if i := slices.IndexFunc(all, func(p policies.Policy) bool { return p.Prunes(t.target, store.Name) }); i >= 0 && t.target.Platform != "" {
		pruner = all[i].Name
	} else if prunesItself && t.target.Platform == "" {
		pruner = t.policy.Name
	}
	keeper, isKept := policies.FindKeeper(all, store.Name, t.target)
	switch {
	case pruner != "" && !isKept:
		return pruneState{verb: "is pruned", explanation: " by policy " + pruner}
	case own < 0:
		return pruneState{"is not pruned", " by policy " + t.policy.Name + ", so its copies stay for ever", true}
	case isKept && (keeper.Policy != t.policy.Name || prunesItself):
		return pruneState{verb: "is not pruned", explanation: ", because policy " + keeper.Policy + " keeps all copies"}
	case t.policy.StoreTasks[own].Schedule.Mode == policies.Plan:
		return pruneState{verb: "is not pruned", explanation: " while the prune of policy " + t.policy.Name + " is in mode plan"}
	}
	return pruneState{verb: "is not pruned", explanation: " while task " + t.fullName() + " is in mode plan"}
}

func (d *describer) describePruning(store policies.Store, tasks []logTask) {
	if !storekind.Of(store.Kind).IsPrunable {
		d.say("Store %q is not pruned, because mqhk cannot delete from a store of kind %s.", store.Name, store.Kind)
		return
	}
	for _, group := range repeat.Group(tasks, func(t logTask) pruneState { return d.pruneState(store, t) }) {
		state := d.pruneState(store, group[0])
		d.say("Store %q %s%s%s.", store.Name, state.verb, d.onTargets(group, tasks), state.explanation)
		if state.needsEdit {
			d.advisePruning(store, group)
		}
	}
}

// advisePruning gives the edit with which the policy of the tasks prunes a store. A target block
// cannot have a store task, so the edit is for the whole policy.
func (d *describer) advisePruning(store policies.Store, group []logTask) {
	policy := group[0].policy
	text := "With the edit below, a prune deletes the copies that no recovery, recovery window, note or hold needs, after the grace_period of the store. " +
		"It does so for all targets of the policy."
	hasZeroWindow := func(t logTask) bool {
		window, isStated := d.Config.RecoveryWindowOf(t.target)
		return t.policy.Name == policy.Name && isStated && window == 0
	}
	if slices.ContainsFunc(d.logTasks(d.allTargets()), hasZeroWindow) {
		text += ` On a target with the recovery window "0s", that includes the log of each backup that has no note.`
	}
	if slices.ContainsFunc(group, func(t logTask) bool { return t.policy.IsInModePlan() }) {
		text += " While the policy is in mode plan, the prune deletes nothing."
	}
	d.say("%s", text)

	block, isDisabled := policy.PruneBlock(store.Name)
	if isDisabled {
		d.sayPolicyEdit(fmt.Sprintf(`In policy %q (%s), remove this line from the block store_task "prune":`, policy.Name, policy.At.File), "enabled = false")
		return
	}
	d.sayPolicyEdit(insidePolicy(policy), block)
}
