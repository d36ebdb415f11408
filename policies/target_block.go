package policies

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
)

// scope divides the targets among the variants of a policy. The zero value includes all targets.
type scope struct {
	only   string          // the label of the variant's target block
	except map[string]bool // in the variant without a block: the labels of all blocks
}

func (s scope) includes(target string) bool {
	return (s.only == "" || s.only == target) && !s.except[target]
}

// Variants returns each policy of a list as the list of its variants; see [Policy].
func Variants(list []Policy) [][]Policy {
	var all [][]Policy
	for _, p := range list {
		if p.Target == "" || len(all) == 0 {
			all = append(all, nil)
		}
		all[len(all)-1] = append(all[len(all)-1], p)
	}
	return all
}

// For returns one variant of each policy in a list: the one with the settings for the named target.
// Its tasks need not match that target.
func For(list []Policy, target string) []Policy {
	return slices.DeleteFunc(slices.Clone(list), func(p Policy) bool { return !p.scope.includes(target) })
}

// readVariants reads a policy block, in which extends has been resolved. p has what comes from the
// header. The result begins with the variant for the targets that have no block.
func (r *reader) readVariants(p Policy, b *block) []Policy {
	blocks := b.all("target")
	p.written = b
	p.scope.except = map[string]bool{}
	for _, inner := range blocks {
		if first := b.find("target", inner.labels...); first != inner {
			r.diags.add(inner.labelsAt[0], "target block defined twice", "move its settings into the first block for %s, at %s", inner.labels[0], first.at)
		}
		p.scope.except[inner.labels[0]] = true
	}
	general := r.readBody(p, b)
	variants := []Policy{general}
	for _, inner := range blocks {
		if r.checkTargetBlock(inner, general) {
			variants = append(variants, r.readVariant(general, inner))
		}
	}
	return variants
}

// readVariant returns the general variant of a policy as a target block changes it. The merged
// block is read like any other policy, so it has the same defaults and gets the same checks.
func (r *reader) readVariant(general Policy, target *block) Policy {
	p := general
	p.Target = target.labels[0]
	p.scope = scope{only: p.Target}
	p.targetBlock = target
	p.general = &general
	second := reader{source: r.source, checks: r.checks, diags: new(Diagnostics)}
	p = second.readBody(p, mergeTargetBlock(general, target))
	for i, t := range p.Tasks {
		own := target.find("task", t.Plugin, t.Name)
		setsWindow := target.has("recovery_window") || own != nil && own.has("recovery_window")
		p.Tasks[i].windowIsForTarget = setsWindow && t.RecoveryWindow > 0
	}
	for _, d := range *second.diags {
		if !slices.Contains(*r.diags, d) { // the others are about the policy itself
			*r.diags = append(*r.diags, d)
		}
	}
	return p
}

// mergeTargetBlock returns a copy of the policy's block, with the values of a target block.
func mergeTargetBlock(general Policy, target *block) *block {
	merged := general.written.clone()
	if target.valid("mode") {
		merged.set(target.args["mode"])
	}
	if target.valid("recovery_window") {
		merged.set(target.args["recovery_window"])
	}
	for _, task := range slices.Concat(merged.all("task"), merged.all("store_task")) {
		if Mode(target.text("mode")) == Plan { // with apply, a task that sets plan keeps that mode
			delete(task.args, "mode")
		}
		if target.valid("recovery_window") {
			delete(task.args, "recovery_window")
		}
	}
	for _, task := range merged.all("task") {
		if t, _ := general.task(task.labels[1]); target.valid("store") && t.canUseStore() {
			task.set(target.args["store"])
		}
		if own := target.find("task", task.labels...); own != nil {
			task.merge(own)
		}
	}
	return merged
}

// checkTargetBlock reports what a target block must not contain, and returns whether it can be merged.
func (r *reader) checkTargetBlock(b *block, general Policy) bool {
	before := len(*r.diags)
	if label := b.labels[0]; !targetLabel.MatchString(label) && !zosName.MatchString(label) {
		r.diags.add(b.labelsAt[0], "invalid label", `%q: write the name of one target, without a platform or wildcards, as in target "QM1"`, label)
	}
	r.check(b, "store", "invalid name", checkName)
	tasks := b.all("task")
	reportDuplicates(r.diags, "task", tasks, func(task *block) (string, Position) { return task.labels[1], task.at })
	for _, task := range tasks {
		_, isEnabled := general.task(task.labels[1])
		switch {
		case general.written.find("task", task.labels...) == nil:
			headers := mapSlice(general.Tasks, func(t Task) string { return fmt.Sprintf("%q %q", t.Plugin, t.Name) })
			r.diags.add(task.at, "no such task to change", "a target block cannot add a task; the policy has %s", strings.Join(headers, ", "))
		case !isEnabled && task.has("enabled") && task.isEnabled():
			r.diags.add(task.pos("enabled"), "no such task to change", "a target block cannot add a task; enable it in the policy, and give it targets there")
		}
		for _, name := range []string{"targets", "exclude"} {
			if task.has(name) {
				r.diags.add(task.args[name].namePos, "misplaced argument", "a target block is for one target; set %s in the task of the policy", name)
			}
		}
		if schedule := task.single("schedule"); schedule != nil {
			r.diags.add(schedule.at, "misplaced block", "a target block cannot change a schedule; give the target a policy of its own")
		}
	}
	return len(*r.diags) == before
}

// checkTasksOn warns of a target block, or of a task in it, that has no effect on its target.
func (p Policy) checkTasksOn(target mq.Target) (diags Diagnostics) {
	if !slices.ContainsFunc(p.Tasks, func(t Task) bool { return t.Selects(target) }) {
		diags.warn(p.targetBlock.labelsAt[0], "block has no effect", "no task of policy %q runs on %s", p.Name, target.Name)
		return diags
	}
	for _, inner := range p.targetBlock.all("task") {
		if t, isEnabled := p.task(inner.labels[1]); isEnabled && !t.Selects(target) {
			diags.warn(inner.at, "block has no effect", "task %q does not run on %s; `mqhk policy show %s --target %[2]s` lists those that do", t.Name, target.Name, p.Name)
		}
	}
	return diags
}

func (p Policy) task(name string) (Task, bool) {
	return findFirst(p.Tasks, func(t Task) bool { return t.Name == name })
}

// canUseStore reports whether a store has any effect on the task.
func (t Task) canUseStore() bool {
	return !t.IsZOSOnly() && (t.Store != "" || slices.ContainsFunc(Actions(AllowArchive, AllowSaveDocument), t.hasOrWithholds))
}

// clone returns a deep copy of b, without its target blocks.
func (b *block) clone() *block {
	c := *b
	c.args = maps.Clone(b.args)
	c.blocks = nil
	for _, inner := range b.blocks {
		if inner.Name != "target" {
			c.blocks = append(c.blocks, inner.clone())
		}
	}
	return &c
}

// merge gives b the arguments and the position of other, and does the same for the nested blocks.
func (b *block) merge(other *block) {
	b.at = other.at
	b.labelsAt = other.labelsAt
	b.inherited = false
	for _, argument := range other.args {
		b.set(argument)
	}
	for _, inner := range other.blocks {
		if same := b.find(inner.Name, inner.labels...); same != nil {
			same.merge(inner)
		} else {
			b.blocks = append(b.blocks, inner)
		}
	}
}

func (b *block) set(argument setting) { b.args[argument.name] = argument }

// find returns the nested block with a header, or nil.
func (b *block) find(kind string, labels ...string) *block {
	found, _ := findFirst(b.blocks, func(inner *block) bool { return inner.Name == kind && slices.Equal(inner.labels, labels) })
	return found
}
