package policies

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
)

// DescribeStores says for each store whether the site's policies copy log to it and prune it, and
// gives the lines to add if they do not. The result is empty if there is no store.
func (c *Configuration) DescribeStores() string {
	d := describer{config: c}
	return d.describe(c.mqTargets())
}

// DescribeStoresFor is like [Configuration.DescribeStores] for the log of one target.
func (c *Configuration) DescribeStoresFor(target mq.Target) string {
	d := describer{config: c, isForOneTarget: true}
	return d.describe([]mq.Target{target})
}

func (c *Configuration) mqTargets() []mq.Target {
	return mapSlice(c.Targets, func(t Target) mq.Target { return t.Target })
}

// describer collects sentences about the whole configuration, with the edits that they advise.
type describer struct {
	config         *Configuration
	isForOneTarget bool

	lines []string
	edits []string // those in lines, because one edit may serve two stores
}

// logTask is a task that manages the log of one target.
type logTask struct {
	Task
	policy Policy // its variant for the target
	// target has no platform if the configuration has no targets. Its name is then that of the
	// variant's target block, if any.
	target mq.Target
}

func (t logTask) fullName() string { return t.policy.Name + "/" + t.Name }

func (t logTask) isOnIBMi() bool { return t.Plugin == "journal" || t.target.Platform == mq.IBMi }

// general returns the policy without its target blocks.
func (t logTask) general() Policy { return *cmp.Or(t.policy.general, &t.policy) }

func (d *describer) say(format string, args ...any) {
	d.lines = append(d.lines, fmt.Sprintf(format, args...))
}

// sayEdit adds a block with the sentence that says where it belongs.
func (d *describer) sayEdit(place, block string) {
	if slices.Contains(d.edits, place+block) {
		d.say("The edit above does that for this store too.")
		return
	}
	d.edits = append(d.edits, place+block)
	d.say("%s", place)
	for line := range strings.SplitSeq(string(hclwrite.Format([]byte(block))), "\n") {
		d.say("    %s", line)
	}
}

func insidePolicy(p Policy) string {
	return fmt.Sprintf("Add this block inside policy %q (%s):", p.Name, p.At.File)
}

func (d *describer) describe(targets []mq.Target) string {
	isOnlyZOS := len(targets) > 0 && !slices.ContainsFunc(targets, func(t mq.Target) bool { return t.Platform != mq.ZOS })
	all := d.logTasks(targets)
	withStore := func(name string) []logTask {
		return slices.DeleteFunc(slices.Clone(all), func(t logTask) bool { return t.Store != name })
	}
	withoutStore := slices.DeleteFunc(withStore(""), func(t logTask) bool { return !t.Allow.Has(Capability{Kind: AllowArchive}) })
	for _, store := range d.config.Stores {
		d.say("")
		switch tasks := withStore(store.Name); {
		case isOnlyZOS:
			d.say("Store %q gets no log and is not pruned for z/OS, which uses no stores.", store.Name)
		case store.Kind == "external":
			d.say("Store %q stands for your own backups, so mqhk copies no log to it and does not prune it.", store.Name)
		case len(tasks) > 0:
			d.describeCopying(store, tasks)
			d.describePruning(store, tasks)
		default:
			d.describeUnused(store, targets, withoutStore)
			withoutStore = nil // a task has only one store
		}
	}
	if len(d.lines) == 0 {
		return ""
	}
	return strings.Join(d.lines, "\n") + "\n"
}

func (d *describer) sitePolicies() []Policy {
	return slices.DeleteFunc(slices.Clone(d.config.Policies), func(p Policy) bool { return p.Bundled })
}

// logTasks leaves out z/OS, which uses no stores.
func (d *describer) logTasks(targets []mq.Target) []logTask {
	var tasks []logTask
	for _, p := range d.sitePolicies() {
		for _, t := range p.Tasks {
			if !t.UsesStrategy() || t.isZOSOnly() {
				continue
			}
			if len(targets) == 0 {
				tasks = append(tasks, logTask{t, p, mq.Target{Name: p.Target}})
			}
			for _, target := range targets {
				if target.Platform != mq.ZOS && t.Selects(target) {
					tasks = append(tasks, logTask{t, p, target})
				}
			}
		}
	}
	return tasks
}

// onTargets names the targets of a group of tasks, unless the group has all.
func (d *describer) onTargets(group, all []logTask) string {
	if len(group) == len(all) && !d.isForOneTarget {
		return ""
	}
	names := repeat.Distinct(group, func(t logTask) string { return cmp.Or(t.target.Name, "the targets without a block") })
	const maxNames = 4
	if len(names) > maxNames {
		names = append(names[:maxNames-1], fmt.Sprintf("%d other targets", len(names)-maxNames+1))
	}
	return " for " + humanize.List(names)
}

// describeUnused describes a store that no task names for its log. Its prune is not advised,
// because it may have the copies of a former policy. candidates are the tasks that could use it.
func (d *describer) describeUnused(store Store, targets []mq.Target, candidates []logTask) {
	onTarget := ""
	if d.isForOneTarget {
		onTarget = " for " + targets[0].Name
	}
	pruned := "It is not pruned."
	for _, p := range d.sitePolicies() {
		for _, s := range p.StoreTasks {
			if s.prunes(store.Name) && isPrunable(store) && (len(targets) == 0 || slices.ContainsFunc(targets, p.AsTask(s).Selects)) {
				pruned = fmt.Sprintf("Policy %s prunes the log that it may still have.", p.Name)
			}
		}
	}
	d.say("Store %q gets no log%s, because no task that manages a log names it. %s", store.Name, onTarget, pruned)
	for _, group := range repeat.Group(candidates, logTask.fullName) {
		d.adviseCopying(store, group)
	}
	for _, group := range repeat.Group(candidates, func(t logTask) string { return t.policy.Name }) {
		if isPrunable(store) && group[0].policy.written.find("store_task", string(PruneStore)) == nil {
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

func (t logTask) copyState(store Store) copyState {
	state := copyState{amount: "log"}
	switch {
	case !t.Allow.Has(Capability{Kind: AllowArchive}):
		return copyState{amount: "no log", explanation: `, because the task's "allow" lacks "archive"`}
	case !t.needsStore() && t.isOnIBMi():
		return copyState{"no log", ", except for a note", true}
	case !t.needsStore():
		return copyState{"no log", ", except for a note, or if LogManagement in qm.ini is not Manual", true}
	case lacksEncryption(store):
		return copyState{amount: "no log", explanation: `, because the store has neither "encryption_identity" nor encryption = "none"; see docs/guides/stores.md#encrypt-copies`}
	case t.lacksLibrary(store):
		return copyState{amount: "no log", explanation: `, because the store has no "library"; see docs/platforms/ssh.md#ibm-i`}
	case t.Unsaved != recovery.SaveUnsaved:
		state.explanation = ", but only what a recovery, the recovery window or a note needs"
	}
	if t.policy.ModeOf(t.Task) == Plan {
		state.explanation = " once the task is in mode apply" + state.explanation
	}
	return state
}

func lacksEncryption(store Store) bool {
	_, hasKey := store.Settings.find("encryption_identity")
	_, optsOut := store.Settings.find("encryption")
	return store.Kind == "s3" && !hasKey && !optsOut
}

func (t logTask) lacksLibrary(store Store) bool {
	library, _ := store.Settings.Get("library").(string)
	return library == "" && t.isOnIBMi()
}

func (d *describer) describeCopying(store Store, tasks []logTask) {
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
func (d *describer) adviseCopying(store Store, group []logTask) {
	first := group[0]
	if slices.ContainsFunc(group, func(t logTask) bool { return t.lacksLibrary(store) }) { // the edit would stop the cleaning
		d.say(`Before task %s can copy receivers, the store needs a "library"; see docs/platforms/ssh.md#ibm-i.`, first.fullName())
		return
	}
	changes := []Change{{Task: first.Name, Setting: "unsaved", Value: `"save"`}}
	if first.Store == "" {
		changes = slices.Insert(changes, 0, Change{Task: first.Name, Setting: "store", Value: fmt.Sprintf("%q", store.Name)})
	}
	d.say("With the edit below, an apply copies each segment before it deletes it. While the store is full or unusable, the log stays on its disk.")

	general := first.general()
	if d.canChangePolicy(group) {
		var lines []string
		for _, change := range changes {
			lines = append(lines, change.Setting+" = "+change.Value)
		}
		arguments := strings.Join(lines, "\n")
		header := headerOf("task", first.Plugin, first.Name)
		if task, _ := general.task(first.Name); task.inheritedFrom != "" {
			d.sayEdit(insidePolicy(general), header+" {\n"+arguments+"\n}")
		} else {
			d.sayEdit(fmt.Sprintf("In policy %q (%s), set this in the block %s, in place of any other value:", general.Name, general.At.File, header), arguments)
		}
		group = slices.DeleteFunc(slices.Clone(group), func(t logTask) bool { return !t.policy.BlockSets(t.Task, "unsaved") })
	}
	for _, t := range group {
		d.adviseTargetBlock(t, changes)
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
		t, hasTask := p.task(first.Name)
		if p.Name != first.policy.Name || !hasTask || p.BlockSets(t, "unsaved") {
			continue
		}
		isOnZOS := slices.ContainsFunc(d.config.Targets, func(target Target) bool { return target.Platform == mq.ZOS && t.Selects(target.Target) })
		if t.Store != first.Store || !t.Allow.Has(Capability{Kind: AllowArchive}) || isOnZOS {
			return false
		}
	}
	return slices.ContainsFunc(group, func(t logTask) bool { return !t.policy.BlockSets(t.Task, "unsaved") })
}

func (d *describer) adviseTargetBlock(t logTask, changes []Change) {
	if t.target.Name == "" {
		d.say("The edit depends on the targets. Validate the whole configuration to see it.")
		return
	}
	block, err := d.config.TargetBlock(t.policy, t.target.Name, changes)
	switch {
	case err != nil:
		d.say("That edit is not possible yet for %s: %v.", t.target.Name, err)
	case t.policy.Target == "":
		d.sayEdit(insidePolicy(t.policy), block)
	default:
		d.sayEdit(fmt.Sprintf("In policy %q (%s), replace the block for %s with this one:", t.policy.Name, t.policy.At.File, t.target.Name), block)
		if t.policy.BlockHasComments() {
			d.say("Keep the comments of the old block.")
		}
	}
}

// isPrunable reports whether mqhk can delete the copies in a store.
func isPrunable(store Store) bool { return store.Kind != "external" && store.Kind != "command" }

// pruneState says whether the copies of a task are pruned. needsEdit is set if its policy lacks a prune.
type pruneState struct {
	verb, explanation string
	needsEdit         bool
}

func (d *describer) pruneState(store Store, t logTask) pruneState {
	isForStore := func(s StoreTask) bool { return s.Operation == PruneStore && (s.Store == "" || s.Store == store.Name) }
	own, hasOwn := findFirst(t.policy.StoreTasks, isForStore)
	pruner, isPruned := findFirst(d.sitePolicies(), func(p Policy) bool { return p.Prunes(t.target, store.Name) })
	if t.target.Platform == "" {
		pruner = t.policy
		isPruned = own.prunes(store.Name)
	}
	keeper, isKept := FindKeeper(d.sitePolicies(), store.Name, t.target)
	switch {
	case isPruned && !isKept:
		return pruneState{verb: "is pruned", explanation: " by policy " + pruner.Name}
	case !hasOwn:
		return pruneState{"is not pruned", " by policy " + t.policy.Name + ", so its copies stay for ever", true}
	case isKept && (keeper.Policy != t.policy.Name || own.prunes(store.Name)):
		return pruneState{verb: "is not pruned", explanation: ", because policy " + keeper.Policy + " keeps all copies"}
	case own.Schedule.Mode == Plan:
		return pruneState{verb: "is not pruned", explanation: " while the prune of policy " + t.policy.Name + " is in mode plan"}
	}
	return pruneState{verb: "is not pruned", explanation: " while task " + t.fullName() + " is in mode plan"}
}

func (d *describer) describePruning(store Store, tasks []logTask) {
	if !isPrunable(store) {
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
func (d *describer) advisePruning(store Store, group []logTask) {
	general := group[0].general()
	text := "With the edit below, a prune deletes the copies that no recovery, recovery window, note or hold needs, after the grace_period of the store. " +
		"It does so for all targets of the policy."
	hasZeroWindow := func(t logTask) bool {
		window, isStated := d.config.RecoveryWindowOf(t.target)
		return t.policy.Name == general.Name && isStated && window == 0
	}
	if slices.ContainsFunc(d.logTasks(d.config.mqTargets()), hasZeroWindow) {
		text += ` On a target with the recovery window "0s", that includes the log of each backup that has no note.`
	}
	if slices.ContainsFunc(group, func(t logTask) bool { return t.policy.mode == Plan }) {
		text += " While the policy is in mode plan, the prune deletes nothing."
	}
	d.say("%s", text)

	var lines []string
	for _, b := range general.written.all("store_task") {
		if StoreOperation(b.labels[0]) != PruneStore {
			continue
		}
		if !b.isEnabled() && slices.Contains([]string{"", store.Name}, b.text("store")) {
			d.sayEdit(fmt.Sprintf(`In policy %q (%s), remove this line from the block store_task "prune":`, general.Name, general.At.File), "enabled = false")
			return
		}
		lines = []string{fmt.Sprintf("store = %q", store.Name)} // that block is for another store
	}
	if general.Schedule == nil {
		lines = append(lines, "schedule {", `cron = "0 4 * * *"`, `timezone = "UTC"`, "}")
	}
	block := `store_task "prune" {}`
	if len(lines) > 0 {
		block = "store_task \"prune\" {\n" + strings.Join(lines, "\n") + "\n}"
	}
	d.sayEdit(insidePolicy(general), block)
}
