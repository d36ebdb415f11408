// Package editor turns the edits that mqhk advises into instructions for an operator: the target
// blocks to add or replace, with their policies and files. All advice to change a task's setting
// goes through the [Editor], so that it covers each instance of a queue manager, changes the settings of no
// other target, and leaves the configuration valid.
// The package changes no file.
package editor

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/internal/storekind"
	"github.com/mqhk/mqhk/policies"
)

// Editor writes the instructions for edits to the policies of a site. With the zero value, every
// request fails with [ErrUnknownTask].
type Editor struct {
	Config *policies.Configuration
	// External are the policies of the files that --policy names.
	External []policies.Policy
	// HasOtherHosts is set if other hosts are known to run mqhk with these policies.
	HasOtherHosts bool
}

// Request asks for the instructions to change one task on one target.
type Request struct {
	Target mq.Target
	// SameLog names the other targets that have the log of Target, and are not retired. They get the
	// same change, or a failover would undo it.
	SameLog []string
	Task    string // POLICY/TASK
	Edits   []finding.Edit
	// LacksWindow is set if a run has found that the log of Target needs a recovery window, and has none.
	// An edit that lets its task make changes then states one too.
	LacksWindow bool
	// OnlyRelax is set for the options of "mqhk plan --need". Only such a request can stop a task from
	// saving segments, or relax the tasks in use for the sake of one in mode plan.
	OnlyRelax bool
	// MovesWindow is set if the edits let the log of the recovery window move to a store. They then also
	// apply to each other task whose window would keep that log on the system.
	MovesWindow bool
}

// Plan is the answer to a [Request].
type Plan struct {
	// Instructions are empty if the configuration already has the values.
	Instructions finding.Instructions
	// Undo has the sentences that say when and how to undo the temporary edits, if any.
	Undo    []string
	Changes []Change
	// NewPolicy is the name of the policy to write, if the task is in a bundled one and must be replaced.
	NewPolicy string
}

// Change is the change of one setting of one task on one target.
type Change struct {
	finding.Edit
	Target  mq.Target
	Policy  policies.Policy // its variant for Target
	Task    policies.Task
	Earlier string // the value before; see [policies.Configuration.Setting]

	isFirstWindow bool // the editor has added it, because the target has no recovery window
}

// ErrUnknownTask means that no policy has the task of a request on its target.
var ErrUnknownTask = errors.New("the task is no longer configured for this target")

// policyTask is a task as it runs on one target.
type policyTask struct {
	policy policies.Policy
	policies.Task
}

func (t policyTask) fullName() string { return t.policy.Name + "/" + t.Name }

func (t policyTask) isInModeApply() bool { return t.policy.ModeOf(t.Task) == policies.Apply }

// isLive reports whether the task is in mode apply, and in the configuration.
func (t policyTask) isLive() bool { return t.isInModeApply() && !t.policy.External }

// inheritsWindow reports whether the task takes the window of the target's other tasks; see [policies.Task.On].
func (t policyTask) inheritsWindow(target mq.Target) bool {
	return !t.HasWindow && target.Platform != mq.ZOS
}

// Plan returns the instructions for a request. Any error but [ErrUnknownTask] says what the operator
// must do before the edit is possible. The plan may then still list the changes.
func (e Editor) Plan(r Request) (Plan, error) {
	tasks := e.tasksOn(r.Target)
	i := slices.IndexFunc(tasks, func(t policyTask) bool { return t.fullName() == r.Task })
	if i < 0 {
		return Plan{}, ErrUnknownTask
	}
	own := tasks[i]
	edits, err := e.withStoreNamed(r.Edits, tasks)
	if err != nil {
		return Plan{}, err
	}
	r.Edits = edits

	var changes []Change
	for _, instance := range e.instances(r) {
		changes = append(changes, e.changesOn(instance, own, r)...)
	}
	return e.planChanges(r, changes)
}

// planChanges returns the instructions for the changes that a request has led to.
func (e Editor) planChanges(r Request, changes []Change) (Plan, error) {
	if len(changes) == 0 {
		return Plan{}, nil
	}
	plan := Plan{Changes: changes, Undo: undoSentences(changes)}
	policyOf := func(c Change) policies.Position { return c.Policy.At }
	for _, ofPolicy := range repeat.Group(changes, policyOf) {
		if err := e.describePolicy(&plan, r, ofPolicy); err != nil {
			return Plan{Changes: changes}, err
		}
	}
	out := &plan.Instructions
	if slices.ContainsFunc(changes, func(c Change) bool { return c.isFirstWindow }) {
		out.Sayf(`Without a recovery_window, no log of %s is deleted. "16d" keeps the log of all backups of the last 16 days, `+
			`and needs room for 18 days of log. If you never roll a backup forward, write "0s" instead: every backup without a note then loses its log. `+
			"If a script cleans this log, first read docs/guides/going-live.md.", r.Target.Name)
	}
	if slices.ContainsFunc(changes, Change.startsDeletingFiles) {
		out.Sayf("If other queue managers are on the host of %s, mqhk then deletes their old FDC and trace files too, "+
			"because they share those directories.", r.Target.Name)
	}
	instances := e.instances(r)
	if len(instances) > 1 {
		out.Sayf("%s are instances of one queue manager, so they need the same settings.", humanize.List(names(instances)))
	}
	if slices.ContainsFunc(instances[1:], e.isOnOtherHost) {
		out.Sayf("Also list the instances in the policy, because a host that does not know a name deletes no log: elsewhere = %s", policies.FormatValue(0, names(instances)))
	}
	if e.hasNamesake(r.Target, instances) || e.Config.Ledger.IsShared() && len(instances) <= len(r.SameLog) {
		out.Sayf("If another target is a standby of %s, give it the same block.", r.Target.Name)
	}
	if e.HasOtherHosts || len(r.SameLog) > 0 || r.Target.HACluster {
		out.Sayf("If mqhk runs on several hosts for %s, edit the files on all of them.", r.Target.ManagerName())
	}
	return plan, nil
}

func (e Editor) isOnOtherHost(target mq.Target) bool {
	_, isConfigured := e.Config.Target(target.Name)
	return !isConfigured
}

func names(targets []mq.Target) []string {
	return repeat.Distinct(targets, func(t mq.Target) string { return t.Name })
}

// instances returns the target of a request, and those with its log. One that has left the
// configuration needs no block, unless another host may still have it.
func (e Editor) instances(r Request) []mq.Target {
	instances := []mq.Target{r.Target}
	for _, name := range r.SameLog {
		if _, isConfigured := e.Config.Target(name); isConfigured || e.Config.Ledger.IsShared() {
			other := r.Target
			other.Name = name
			instances = append(instances, other)
		}
	}
	return instances
}

// hasNamesake reports whether a further target has a queue manager of the same name. Until the first
// failover, mqhk cannot tell whether that is another instance.
func (e Editor) hasNamesake(target mq.Target, instances []mq.Target) bool {
	known := names(instances)
	return slices.ContainsFunc(e.Config.Targets, func(other policies.Target) bool {
		return other.Platform == target.Platform && other.ManagerName() == target.ManagerName() && !slices.Contains(known, other.Name)
	})
}

// tasksOn returns the tasks on a target. Those of a named file come first, because the file may
// repeat the name of a configured policy.
func (e Editor) tasksOn(target mq.Target) []policyTask {
	if e.Config == nil {
		return nil
	}
	var tasks []policyTask
	for _, policy := range slices.Concat(e.External, e.Config.Policies) {
		for _, task := range policy.Tasks {
			if task.Selects(target) {
				tasks = append(tasks, policyTask{policy, task})
			}
		}
	}
	return tasks
}

// withStoreNamed replaces [finding.AnyStore]. It prefers a store that the target already uses.
func (e Editor) withStoreNamed(edits []finding.Edit, tasks []policyTask) ([]finding.Edit, error) {
	i := slices.Index(edits, finding.AnyStore)
	if i < 0 {
		return edits, nil
	}
	var candidates []string
	for _, t := range tasks {
		if !t.policy.Bundled {
			candidates = append(candidates, t.Store)
		}
	}
	for _, store := range e.Config.Stores {
		candidates = append(candidates, store.Name)
	}
	for _, name := range candidates {
		if store, ok := e.Config.Store(name); ok && !storekind.Of(store.Kind).IsExternal {
			return slices.Replace(slices.Clone(edits), i, i+1, finding.Set("store", name)), nil
		}
	}
	return nil, errors.New("the configuration has no store to which mqhk can copy; declare one as in docs/guides/policies.md#stores")
}

// changesOn returns the changes on one instance.
func (e Editor) changesOn(instance mq.Target, reporter policyTask, r Request) []Change {
	tasks := e.tasksOn(instance)
	i := indexOfOwnTask(tasks, reporter, r.Edits)
	if i < 0 {
		return nil
	}
	own := tasks[i]
	others := slices.DeleteFunc(slices.Delete(tasks, i, i+1), func(t policyTask) bool { return !t.UsesStrategy() || !own.UsesStrategy() })

	hasWindow := own.HasWindow || slices.ContainsFunc(others, func(t policyTask) bool { return t.HasWindow })
	if r.LacksWindow && hasWindow { // the operator has chosen one since that run
		r.Edits = slices.DeleteFunc(slices.Clone(r.Edits), isWindow)
	}

	var changes []Change
	for _, edit := range r.Edits {
		keepsMore, isRetention := r.compareRetention(own.RetentionRule(), edit)
		if keepsMore || !isRetention || r.MovesWindow && holdsWindowBack(own, edit) {
			changes = append(changes, e.change(instance, own, edit)...)
		}
	}

	// The recovery windows of the tasks in mode plan bind until a configured task is in mode apply.
	windowsBind := !own.isLive() && !slices.ContainsFunc(others, policyTask.isLive)
	setsMode := slices.ContainsFunc(changes, func(c Change) bool { return c.Setting == "mode" })
	if windowsBind && setsMode && !own.policy.External {
		windowsBind = false
		changes = append(changes, keepLongestWindow(instance, own, others)...)
	}
	if r.LacksWindow && setsMode && own.UsesStrategy() && !hasWindow {
		edit := finding.Set(recovery.SettingWindow, recovery.AdvisedWindow)
		changes = append(changes, Change{Edit: edit, Target: instance, Policy: own.policy, Task: own.Task, isFirstWindow: true})
	}

	// A segment stays while any task keeps it. So an edit that lets more log go also changes each task
	// that would still keep that log. But a mere trial of a policy must not weaken those in use.
	if !r.OnlyRelax && !own.isInModeApply() && !windowsBind {
		return changes
	}
	for _, edit := range r.Edits {
		for _, other := range others {
			binds := other.isInModeApply() || isWindow(edit) && windowsBind
			keepsMore, _ := r.compareRetention(other.RetentionRule(), edit)
			if isWindow(edit) { // only a shorter one lets log go
				keepsMore = min(own.RecoveryWindow, other.RecoveryWindow) > durationOf(edit)
			}
			mayKeepWindow := other.RecoveryWindow > 0 || other.inheritsWindow(instance)
			if binds && (keepsMore || r.MovesWindow && mayKeepWindow && holdsWindowBack(other, edit)) {
				changes = append(changes, e.change(instance, other, edit)...)
			}
		}
	}
	return changes
}

// holdsWindowBack reports whether a task needs an edit before the log of a window can move to a store.
func holdsWindowBack(t policyTask, edit finding.Edit) bool {
	switch edit.Setting {
	case "store":
		return t.Store == ""
	case recovery.SettingUnsaved:
		return t.Strategy == recovery.Conservative
	}
	return false
}

// change returns the change that an edit makes to a task, or none if the task has that value.
func (e Editor) change(instance mq.Target, t policyTask, edit finding.Edit) []Change {
	if edit.Setting == "allow" {
		edit = withAllowed(edit, t.Task)
	}
	edit.AllTasks = edit.AllTasks && edit.Setting == "mode"
	earlier := e.Config.Setting(t.policy, t.Task, edit.Setting)
	if earlier == edit.Value && !(isWindow(edit) && t.inheritsWindow(instance)) { // to state "0s" is a change
		return nil
	}
	return []Change{{Edit: edit, Target: instance, Policy: t.policy, Task: t.Task, Earlier: earlier}}
}

func isWindow(edit finding.Edit) bool { return edit.Setting == recovery.SettingWindow }

// durationOf returns 0 for an invalid value, which the check of the block then rejects.
func durationOf(edit finding.Edit) time.Duration {
	duration, _ := policies.ParseDuration(strings.Trim(edit.Value, `"`))
	return duration
}

// indexOfOwnTask returns the task of an instance that the edits are meant for, or -1.
func indexOfOwnTask(tasks []policyTask, reporter policyTask, edits []finding.Edit) int {
	i := slices.IndexFunc(tasks, func(t policyTask) bool { return t.fullName() == reporter.fullName() })
	if i < 0 { // this instance has another policy
		i = slices.IndexFunc(tasks, func(t policyTask) bool { return !t.policy.Bundled && t.Program() == reporter.Program() })
	}
	if mode, _ := find(edits, "mode"); i < 0 || !mode.AllTasks || tasks[i].policy.SetsModePlan(tasks[i].Task) {
		return i
	}
	// All tasks of the policy change their mode, and that of the log decides what is given up.
	ofLog := slices.IndexFunc(tasks, func(t policyTask) bool {
		return t.policy.At == tasks[i].policy.At && t.UsesStrategy() && !t.isInModeApply() && !t.policy.SetsModePlan(t.Task)
	})
	if ofLog < 0 {
		return i
	}
	return ofLog
}

func find(edits []finding.Edit, setting string) (finding.Edit, bool) {
	i := slices.IndexFunc(edits, func(edit finding.Edit) bool { return edit.Setting == setting })
	if i < 0 {
		return finding.Edit{}, false
	}
	return edits[i], true
}

// withAllowed returns an edit of allow with the actions that the task needs to keep.
func withAllowed(edit finding.Edit, task policies.Task) finding.Edit {
	var names []string
	if err := json.Unmarshal([]byte(edit.Value), &names); err != nil {
		return edit // the check of the block rejects it
	}
	var added policies.Capabilities
	for _, name := range names {
		c, err := policies.ParseCapability(name)
		if err != nil {
			return edit
		}
		added = append(added, c)
	}
	allowed := task.Allow
	forArchiveLogs := policies.Actions(policies.AllowDeleteArchiveLogs, policies.AllowMigrateArchiveLogs, policies.AllowDeleteUnlistedArchiveLogs)
	if slices.ContainsFunc(added, forArchiveLogs.Has) { // the plugin's default is for other platforms
		allowed = task.AllowOverride()
	}
	edit.Value = finding.Set("allow", allowed.With(added...).Strings()).Value
	return edit
}

// keepLongestWindow returns the change that gives own, which changes to mode apply, the longest recovery
// window of the others, if it needs one. Their windows then no longer bind, and no apply may have promised
// them, so their backups would be given up by accident.
func keepLongestWindow(instance mq.Target, own policyTask, others []policyTask) []Change {
	var longest time.Duration
	for _, other := range others {
		longest = max(longest, other.RecoveryWindow)
	}
	if longest <= own.RecoveryWindow || own.inheritsWindow(instance) {
		return nil
	}
	return []Change{{Edit: finding.Set(recovery.SettingWindow, longest), Target: instance, Policy: own.policy, Task: own.Task}}
}

// compareRetention reports whether a rule keeps more log than it would with an edit. isRetention is
// false for a setting that is not one of [recovery.Settings].
func (r Request) compareRetention(rule recovery.RetentionRule, edit finding.Edit) (keepsMore, isRetention bool) {
	setting, isRetention := recovery.FindSetting(edit.Setting)
	if !isRetention {
		return false, false
	}
	// A task that saves the segments keeps them only while its store is full or unusable.
	if setting.Name == recovery.SettingUnsaved && !r.OnlyRelax {
		return rule.Unsaved == recovery.DeferUnsaved, true
	}
	edited := setting.With(rule, parseLike(setting.Value(rule), edit))
	return setting.KeepsMore(rule, edited), true
}

// parseLike returns the value of an edit in the type of sample. An invalid value gives the zero
// value, and is found when the block is checked.
func parseLike(sample any, edit finding.Edit) any {
	text := strings.Trim(edit.Value, `"`)
	var value any
	switch sample.(type) {
	case recovery.Strategy:
		value, _ = recovery.ParseStrategy(text)
	case recovery.Unsaved:
		value, _ = recovery.ParseUnsaved(text)
	default:
		value, _ = strconv.Atoi(text)
	}
	return value
}

// describePolicy adds the instructions for the changes to one policy.
func (e Editor) describePolicy(plan *Plan, r Request, changes []Change) error {
	out := &plan.Instructions
	byTarget := repeat.Group(changes, func(c Change) string { return c.Target.Name })
	if bundled := changes[0].Policy; bundled.Bundled {
		targets := repeat.Distinct(changes, func(c Change) string { return c.Target.Name })
		name, text, err := e.Config.ExtendingPolicy(bundled, targets, blockChanges(byTarget[0]))
		lead := fmt.Sprintf("Policy %s is bundled with mqhk and cannot be changed. Add this policy to the configuration", bundled.Name)
		if r.LacksWindow && !slices.ContainsFunc(changes, func(c Change) bool { return !isWindow(c.Edit) }) {
			// The new policy is in mode plan, so an apply could not use it. But the bundled one inherits its window.
			lead += fmt.Sprintf(", and %s keeps its recovery window too:", bundled.Name)
		} else {
			lead += ", and use it instead:"
			plan.NewPolicy = name
		}
		out.Sayf("%s", lead)
		out.AddCode(text)
		return err
	}
	for _, onTarget := range byTarget {
		policy, target := onTarget[0].Policy, onTarget[0].Target.Name
		text, err := e.Config.TargetBlock(policy, target, blockChanges(onTarget))
		if err != nil {
			return err
		}
		if policy.Target == "" {
			out.Sayf("%s", insidePolicy(policy))
		} else {
			out.Sayf("In policy %q (%s), replace the block for %s with this one:", policy.Name, policy.At.File, target)
		}
		out.AddCode(text)
		if policy.BlockHasComments() {
			out.Sayf("Keep the comments of the old block.")
		}
	}
	return nil
}

func insidePolicy(p policies.Policy) string {
	return fmt.Sprintf("Add this block inside policy %q (%s):", p.Name, p.At.File)
}

func blockChanges(changes []Change) []policies.Change {
	var written []policies.Change
	for _, c := range changes {
		written = append(written, c.inBlock())
	}
	return written
}

// inBlock says where in the target block the change is written.
func (c Change) inBlock() policies.Change {
	if c.AllTasks && !c.Policy.SetsModePlan(c.Task) || isWindow(c.Edit) && isOnlyWindow(c) {
		return policies.Change{Setting: c.Setting, Value: c.Value}
	}
	return policies.Change{Task: c.Task.Name, Setting: c.Setting, Value: c.Value}
}

// startsDeletingFiles reports whether the change puts a task that may delete files in mode apply.
// Such a task cleans directories that belong to the host, and not to the target.
func (c Change) startsDeletingFiles() bool {
	if c.Setting != "mode" || c.Value != finding.Set("mode", string(policies.Apply)).Value {
		return false
	}
	isForAllTasks := c.inBlock().Task == ""
	return slices.ContainsFunc(c.Policy.Tasks, func(t policies.Task) bool {
		followsBlock := isForAllTasks && c.Policy.ModeOf(t) == policies.Plan && !c.Policy.SetsModePlan(t)
		goesLive := t.Name == c.Task.Name || followsBlock
		return goesLive && t.Matches(c.Target) && t.Allow.Has(policies.Capability{Kind: policies.AllowDeleteFile})
	})
}

// isOnlyWindow reports whether the recovery_window of a target block has the effect of a change.
func isOnlyWindow(c Change) bool {
	isOther := func(t policies.Task) bool {
		return t.Name != c.Task.Name && t.UsesStrategy() && t.Selects(c.Target)
	}
	return !slices.ContainsFunc(c.Policy.Tasks, isOther) && !c.Policy.BlockSets(c.Task, c.Setting)
}

// undoSentences say when and how to undo each temporary change.
func undoSentences(changes []Change) []string {
	policyOf := func(c Change) string { return c.Policy.Name }
	namesPolicy := len(repeat.Distinct(changes, policyOf)) > 1
	var sentences []string
	temporary := slices.DeleteFunc(slices.Clone(changes), func(c Change) bool { return c.Until == "" })
	for _, group := range repeat.Group(temporary, func(c Change) string { return c.Until }) {
		var steps []string
		for _, ofPolicy := range repeat.Group(group, policyOf) {
			name := policyOf(ofPolicy[0])
			where := ""
			if namesPolicy {
				where = " in policy " + name
			}
			hasOthers := slices.ContainsFunc(changes, func(c Change) bool { return policyOf(c) == name && c.Until != group[0].Until })
			steps = append(steps, undoSteps(ofPolicy, where, hasOthers)...)
		}
		until := strings.Join(strings.Fields(group[0].Until), " ")
		sentences = append(sentences, fmt.Sprintf("%s, %s.", until, humanize.List(steps)))
	}
	return sentences
}

// undoSteps says how to undo changes to one policy. A line that mqhk has added is removed. With its earlier
// value, it would keep the target from following later edits of the policy. hasOthers is set if the blocks
// have further changes, which stay.
func undoSteps(changes []Change, where string, hasOthers bool) []string {
	hadBlock := slices.ContainsFunc(changes, func(c Change) bool { return c.Policy.Target != "" })
	if !hadBlock && !hasOthers && !changes[0].Policy.Bundled {
		targets := repeat.Distinct(changes, func(c Change) string { return c.Target.Name })
		return []string{"remove the block for " + humanize.List(targets) + where}
	}
	var steps, added []string
	for _, c := range changes {
		name := c.Setting[strings.Index(c.Setting, ".")+1:]
		if c.Policy.BlockHasLine(c.inBlock()) {
			steps = append(steps, "set "+name+where+" back to "+c.Earlier)
		} else if !slices.Contains(added, name) {
			added = append(added, name)
		}
	}
	if len(added) > 0 {
		lines := "line"
		if len(added) > 1 {
			lines = "lines"
		}
		steps = append(steps, fmt.Sprintf("remove the %s with %s from the target block%s", lines, humanize.List(added), where))
	}
	return repeat.Distinct(steps, func(step string) string { return step })
}

// Reported is a finding with the task that has reported it.
type Reported struct {
	finding.Finding
	Task string // POLICY/TASK
}

// TaskEdit is an edit that is meant for one task.
type TaskEdit struct {
	Task string // POLICY/TASK
	Edit finding.Edit
}

// Instruct returns the instructions for the edits in the findings of one target. It leaves out
// those of an unknown task. sameLog is as in [Request].
func (e Editor) Instruct(target mq.Target, sameLog []string, findings []Reported) map[TaskEdit]finding.Instructions {
	lacksWindow := slices.ContainsFunc(findings, func(f Reported) bool { return f.Code == finding.WindowMissing })
	findings = slices.DeleteFunc(slices.Clone(findings), func(f Reported) bool { return f.Edit == finding.Edit{} })
	all := map[TaskEdit]finding.Instructions{}
	var withBlock []TaskEdit
	for _, advised := range repeat.Distinct(findings, func(f Reported) TaskEdit { return TaskEdit{f.Task, f.Edit} }) {
		plan, err := e.Plan(Request{Target: target, SameLog: sameLog, Task: advised.Task, Edits: []finding.Edit{advised.Edit}, LacksWindow: lacksWindow})
		out := plan.Instructions
		switch {
		case errors.Is(err, ErrUnknownTask):
			continue
		case err != nil:
			out.Sayf("That edit is not possible yet: %v.", err)
		case len(out) == 0:
			out.Sayf("The present configuration of %s needs no such edit.", target.Name)
		default:
			withBlock = append(withBlock, advised)
		}
		for _, sentence := range plan.Undo {
			out.Sayf("%s", sentence)
		}
		all[advised] = out
	}
	if len(repeat.Distinct(withBlock, func(advised TaskEdit) string { return all[advised].String() })) > 1 {
		for _, advised := range withBlock {
			out := all[advised]
			out.Sayf("A policy can have only one block for %s. If you follow another remedy too, merge the blocks.", target.Name)
			all[advised] = out
		}
	}
	return all
}
