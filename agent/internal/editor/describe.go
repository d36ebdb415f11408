package editor

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/policies"
)

// DescribeSite says whether each store gets log and is pruned, warns of missing recovery windows, and
// gives the edits for both. If only is not nil, it describes and changes just the log of that target.
// sameLog returns the value of [Request.SameLog] for a target.
func (e Editor) DescribeSite(only *mq.Target, sameLog func(target string) []string) finding.Instructions {
	d := describer{Editor: e, sameLog: sameLog, isForOneTarget: only != nil, advised: map[advice]bool{}}
	targets := d.allTargets()
	if only != nil {
		targets = []mq.Target{*only}
	}
	d.describeStores(targets)
	d.describeMissingWindows(targets)
	return d.out
}

// describer collects sentences about the whole configuration, with the edits that they advise.
type describer struct {
	Editor
	sameLog        func(target string) []string
	isForOneTarget bool

	out     finding.Instructions
	edits   []string        // those in out, because one edit may serve two stores
	advised map[advice]bool // an instance may have got its block together with another
}

// advice is an edit of a task on one target.
type advice struct {
	target string
	TaskEdit
}

// logTask is a task that manages the log of one target.
type logTask struct {
	policyTask
	// target has no platform if the configuration has no targets. Its name is then that of the
	// variant's target block, if any.
	target mq.Target
}

func (t logTask) isOnIBMi() bool { return t.IsIBMiOnly() || t.target.Platform == mq.IBMi }

func (d *describer) allTargets() (targets []mq.Target) {
	for _, t := range d.Config.Targets {
		targets = append(targets, t.Target)
	}
	return targets
}

func (d *describer) sitePolicies() []policies.Policy {
	return slices.DeleteFunc(slices.Clone(d.Config.Policies), func(p policies.Policy) bool { return p.Bundled })
}

// logTasks leaves out z/OS, which uses no stores and needs no recovery window.
func (d *describer) logTasks(targets []mq.Target) []logTask {
	var tasks []logTask
	for _, p := range d.sitePolicies() {
		for _, t := range p.Tasks {
			if !t.UsesStrategy() || t.IsZOSOnly() {
				continue
			}
			if len(targets) == 0 {
				tasks = append(tasks, logTask{policyTask{p, t}, mq.Target{Name: p.Target}})
			}
			for _, target := range targets {
				if target.Platform != mq.ZOS && t.Selects(target) {
					tasks = append(tasks, logTask{policyTask{p, t}, target})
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

func (d *describer) say(format string, args ...any) { d.out.Sayf(format, args...) }

// sayPolicyEdit adds an edit for all targets of a policy. place is the sentence that says where the text belongs.
func (d *describer) sayPolicyEdit(place, text string) {
	if slices.Contains(d.edits, place+text) {
		d.say("The edit above does that for this store too.")
		return
	}
	d.edits = append(d.edits, place+text)
	d.say("%s", place)
	d.out.AddCode(text)
}

// adviseTargetBlocks adds the target blocks that make edits to a task, and to the same task on each
// other instance of its queue manager, if the edits suit that task.
func (d *describer) adviseTargetBlocks(t logTask, suits func(logTask) bool, edits ...finding.Edit) {
	if t.target.Name == "" {
		d.say("The edit depends on the targets. Validate the whole configuration to see it.")
		return
	}
	r := Request{Target: t.target, SameLog: d.sameLog(t.target.Name)}
	var changes []Change
	for _, own := range d.onInstances(t, r) {
		for _, edit := range edits {
			key := advice{own.target.Name, TaskEdit{own.fullName(), edit}}
			if suits(own) && !d.advised[key] {
				d.advised[key] = true
				changes = append(changes, d.change(own.target, own.policyTask, edit)...)
			}
		}
	}
	plan, err := d.planChanges(r, changes)
	if err != nil {
		d.say("That edit is not possible yet for %s: %v.", t.target.Name, err)
	}
	d.out = append(d.out, plan.Instructions...)
}

// onInstances returns t, and the task that takes its place on each other instance of its queue manager.
func (d *describer) onInstances(t logTask, r Request) []logTask {
	all := []logTask{t}
	for _, instance := range d.instances(r)[1:] {
		tasks := d.tasksOn(instance)
		if i := indexOfOwnTask(tasks, t.policyTask, nil); i >= 0 {
			all = append(all, logTask{tasks[i], instance})
		}
	}
	return all
}
