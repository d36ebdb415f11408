// Package editor turns the edits that mqhk advises into instructions for an operator: the target
// blocks to add or replace, with their policies and files. All advice to change a task's setting
// goes through [Editor.Plan], so that it changes no other target, and leaves the configuration valid.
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
	// OnlyRelax is set for the options of "mqhk plan --need". It keeps an edit from making the recovery
	// window of Task longer; the other retention settings are never changed so that they keep more.
	// Only such a request can stop a task from saving segments.
	OnlyRelax bool
	// MovesWindow is set if the edits let the log of the recovery window move to a store. They then also
	// apply to each other task whose window would keep that log on the system.
	MovesWindow bool
}

// Plan is the answer to a [Request].
type Plan struct {
	// Instructions are the lines for the operator; see [finding.Paragraphs]. They are empty if the
	// configuration already has the values.
	Instructions string
	// Undo has the sentences that say when to set earlier values back, if any. They end the Instructions.
	Undo    string
	Changes []Change
	// NewPolicy is the name of the policy to write, if the task is in a bundled one.
	NewPolicy string
}

// Change is the change of one setting of one task on one target.
type Change struct {
	finding.Edit
	Target  mq.Target
	Policy  policies.Policy // its variant for Target
	Task    policies.Task
	Earlier string // the value before; see [policies.Configuration.Setting]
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

func (t policyTask) window() time.Duration { return t.RecoveryWindow }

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

	var plan Plan
	instances := e.instances(r)
	for _, instance := range instances {
		plan.Changes = append(plan.Changes, e.changesOn(instance, own, r)...)
	}
	if len(plan.Changes) == 0 {
		return plan, nil
	}
	var lines []string
	policyOf := func(c Change) policies.Position { return c.Policy.At }
	for _, ofPolicy := range repeat.Group(plan.Changes, policyOf) {
		more, err := e.describePolicy(&plan, ofPolicy)
		if err != nil {
			return Plan{Changes: plan.Changes}, err
		}
		lines = append(lines, more...)
	}
	if losesBackups(plan.Changes) {
		lines = append(lines, fmt.Sprintf("%s has no recovery window, so mqhk will then delete the log of each backup that has no note. "+
			"If you rely on backups, or a script cleans this log, first read docs/guides/going-live.md.", r.Target.Name))
	}
	if len(instances) > 1 {
		lines = append(lines, fmt.Sprintf("%s are instances of one queue manager, so they need the same settings.", humanize.List(names(instances))))
	}
	if e.hasNamesake(r.Target, instances) || e.Config.Ledger.IsShared() && len(instances) <= len(r.SameLog) {
		lines = append(lines, fmt.Sprintf("If another target is a standby of %s, give it the same block.", r.Target.Name))
	}
	if e.HasOtherHosts || len(r.SameLog) > 0 || r.Target.HACluster {
		lines = append(lines, fmt.Sprintf("If mqhk runs on several hosts for %s, edit the files on all of them.", r.Target.ManagerName()))
	}
	undo := undoSentences(plan.Changes)
	plan.Undo = strings.Join(undo, "\n")
	plan.Instructions = strings.Join(append(lines, undo...), "\n")
	return plan, nil
}

// losesBackups reports whether the changes turn deletion on for a log that no recovery window
// protects. On z/OS, mqhk keeps the whole log in that case.
func losesBackups(changes []Change) bool {
	hasWindow := slices.ContainsFunc(changes, func(c Change) bool { return c.Setting == recovery.SettingWindow })
	return !hasWindow && slices.ContainsFunc(changes, func(c Change) bool {
		return c.Setting == "mode" && c.Task.UsesStrategy() && c.Task.RecoveryWindow == 0 && c.Target.Platform != mq.ZOS
	})
}

func names(targets []mq.Target) []string {
	return repeat.Distinct(targets, func(t mq.Target) string { return t.Name })
}

// instances returns the target of a request, and those with its log. One that has left the
// configuration needs no block, unless another host may still have it. Even then, its label may be an
// error here, if a configured queue manager has that name.
func (e Editor) instances(r Request) []mq.Target {
	instances := []mq.Target{r.Target}
	for _, name := range r.SameLog {
		if _, isConfigured := e.Config.Target(name); isConfigured || e.Config.Ledger.IsShared() && e.Config.CanLabelBlock(name) {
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
		if store, ok := e.Config.Store(name); ok && store.Kind != "external" {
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

	var changes []Change
	for _, edit := range r.Edits {
		keepsMore, isRetention := r.compareRetention(own.RetentionRule(), edit)
		// If the window is already shorter than a temporary one, the operator may be halfway through older
		// advice. New instructions would give that short window as the value to set back.
		mayLengthen := isWindow(edit) && !r.OnlyRelax && edit.Until == ""
		if keepsMore || !isRetention || mayLengthen || r.MovesWindow && holdsWindowBack(own, edit) {
			changes = append(changes, e.change(instance, own, edit)...)
		}
	}

	// The recovery windows of the tasks in mode plan bind until a configured task is in mode apply.
	windowsBind := !own.isLive() && !slices.ContainsFunc(others, policyTask.isLive)
	goesLive := !own.policy.External && slices.ContainsFunc(changes, func(c Change) bool { return c.Setting == "mode" })
	if windowsBind && goesLive {
		windowsBind = false
		changes = withInheritedWindow(changes, own, others, r.Edits)
	}

	// A segment stays while any task keeps it. So an edit that lets more log go also changes each task
	// that would still keep that log. But a mere trial of a policy must not weaken those in use.
	if !r.OnlyRelax && !own.isInModeApply() && !windowsBind {
		return changes
	}
	for _, edit := range r.Edits {
		if isWindow(edit) && !r.OnlyRelax && own.window() <= durationOf(edit) { // it lets no log go
			continue
		}
		for _, other := range others {
			binds := other.isInModeApply() || isWindow(edit) && windowsBind
			keepsMore, _ := r.compareRetention(other.RetentionRule(), edit)
			if binds && (keepsMore || r.MovesWindow && other.window() > 0 && holdsWindowBack(other, edit)) {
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
	if earlier == edit.Value {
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

// withInheritedWindow gives own, which changes to mode apply, the longest recovery window of the
// others. Their windows then no longer bind, and their backups must not be given up by accident.
func withInheritedWindow(changes []Change, own policyTask, others []policyTask, edits []finding.Edit) []Change {
	var longest time.Duration
	for _, other := range others {
		longest = max(longest, other.window())
	}
	if longest <= own.window() {
		return changes
	}
	inherited := finding.Set(recovery.SettingWindow, longest)
	window := Change{Edit: inherited, Target: changes[0].Target, Policy: own.policy, Task: own.Task, Earlier: inherited.Value}
	if shorter, ok := find(edits, recovery.SettingWindow); ok {
		window.Edit = shorter
	}
	return append(slices.DeleteFunc(changes, func(c Change) bool { return c.Setting == recovery.SettingWindow }), window)
}

// compareRetention reports whether a rule keeps more log than it would with an edit. isRetention is
// false for a setting that does not decide which log is kept.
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
	case time.Duration:
		value = durationOf(edit)
	case recovery.Strategy:
		value, _ = recovery.ParseStrategy(text)
	case recovery.Unsaved:
		value, _ = recovery.ParseUnsaved(text)
	default:
		value, _ = strconv.Atoi(text)
	}
	return value
}

// describePolicy returns the instructions for the changes to one policy.
func (e Editor) describePolicy(plan *Plan, changes []Change) ([]string, error) {
	byTarget := repeat.Group(changes, func(c Change) string { return c.Target.Name })
	if bundled := changes[0].Policy; bundled.Bundled {
		targets := repeat.Distinct(changes, func(c Change) string { return c.Target.Name })
		name, text, err := e.Config.ExtendingPolicy(bundled, targets, blockChanges(byTarget[0]))
		plan.NewPolicy = name
		lead := fmt.Sprintf("Policy %s is bundled with mqhk and cannot be changed. Add this policy to the configuration, and use it instead:", bundled.Name)
		return append([]string{lead}, indent(text)...), err
	}
	var lines []string
	for _, onTarget := range byTarget {
		policy, target := onTarget[0].Policy, onTarget[0].Target.Name
		text, err := e.Config.TargetBlock(policy, target, blockChanges(onTarget))
		if err != nil {
			return nil, err
		}
		lead := fmt.Sprintf("Add this block inside policy %q (%s):", policy.Name, policy.At.File)
		if policy.Target != "" {
			lead = fmt.Sprintf("In policy %q (%s), replace the block for %s with this one:", policy.Name, policy.At.File, target)
		}
		lines = append(append(lines, lead), indent(text)...)
		if policy.BlockHasComments() {
			lines = append(lines, "Keep the comments of the old block.")
		}
	}
	return lines, nil
}

func indent(text string) []string {
	return strings.Split(finding.CodeIndent+strings.ReplaceAll(text, "\n", "\n"+finding.CodeIndent), "\n")
}

// blockChanges says where in the block of one target and policy each change is written.
func blockChanges(changes []Change) []policies.Change {
	var written []policies.Change
	for _, c := range changes {
		inTask := policies.Change{Task: c.Task.Name, Setting: c.Setting, Value: c.Value}
		inBlock := policies.Change{Setting: c.Setting, Value: c.Value}
		switch {
		case c.AllTasks && c.Policy.SetsModePlan(c.Task):
			written = append(written, inTask)
		case c.AllTasks, c.Setting == recovery.SettingWindow && isOnlyWindow(c):
			written = append(written, inBlock)
		default:
			written = append(written, inTask)
		}
	}
	return written
}

// isOnlyWindow reports whether the recovery_window of a target block has the effect of a change.
func isOnlyWindow(c Change) bool {
	isOther := func(t policies.Task) bool {
		return t.Name != c.Task.Name && t.UsesStrategy() && t.Selects(c.Target)
	}
	return !slices.ContainsFunc(c.Policy.Tasks, isOther) && !c.Policy.BlockSets(c.Task, c.Setting)
}

// undoSentences say when to set each earlier value back.
func undoSentences(changes []Change) []string {
	var sentences []string
	policyCount := len(repeat.Distinct(changes, func(c Change) string { return c.Policy.Name }))
	temporary := slices.DeleteFunc(slices.Clone(changes), func(c Change) bool { return c.Until == "" || c.Earlier == "" })
	for _, group := range repeat.Group(temporary, func(c Change) string { return c.Until }) {
		steps := repeat.Distinct(group, func(c Change) string {
			_, name, isNested := strings.Cut(c.Setting, ".")
			if !isNested {
				name = c.Setting
			}
			if policyCount > 1 {
				name += " in policy " + c.Policy.Name
			}
			return name + " back to " + c.Earlier
		})
		until := strings.Join(strings.Fields(group[0].Until), " ")
		sentences = append(sentences, fmt.Sprintf("%s, set %s.", until, humanize.List(steps)))
	}
	return sentences
}

// Reported is a finding with the task that has reported it.
type Reported struct {
	*finding.Finding
	Task string // POLICY/TASK
}

// Complete adds the instructions for their edits to the remedies of the findings of one target, or
// replaces older instructions. A finding whose task is unknown stays as it is. sameLog is as in [Request].
func (e Editor) Complete(target mq.Target, sameLog []string, findings []Reported) {
	type key struct {
		task string
		edit finding.Edit
	}
	findings = slices.DeleteFunc(slices.Clone(findings), func(f Reported) bool { return f.Edit == finding.Edit{} })
	var withBlock []Reported
	for _, alike := range repeat.Group(findings, func(f Reported) key { return key{f.Task, f.Edit} }) {
		edit := alike[0].Edit
		plan, err := e.Plan(Request{Target: target, SameLog: sameLog, Task: alike[0].Task, Edits: []finding.Edit{edit}})
		instructions := plan.Instructions
		switch {
		case errors.Is(err, ErrUnknownTask):
			continue
		case err != nil:
			instructions = fmt.Sprintf("That edit is not possible yet: %v.", err)
		case instructions == "":
			instructions = fmt.Sprintf("The present configuration of %s needs no such edit.", target.Name)
		default:
			withBlock = append(withBlock, alike...)
		}
		for _, f := range alike {
			*f.Finding = f.WithInstructions(instructions)
		}
	}
	if len(repeat.Distinct(withBlock, func(f Reported) string { return f.Remedy })) > 1 {
		for _, f := range withBlock {
			f.Remedy += fmt.Sprintf("\nA policy can have only one block for %s. If you follow another remedy too, merge the blocks.", target.Name)
		}
	}
}
