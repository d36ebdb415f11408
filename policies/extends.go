package policies

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
)

// extend returns the bundled policy that b extends, overridden by b. The result is read
// like any other policy block, so everything else sees only effective settings. It returns
// nil if there is no such policy.
func (r *reader) extend(b *block) *block {
	name := b.text("extends")
	bundled, found := bundledBlocks()[name]
	if !found {
		r.check(b, "extends", fmt.Sprintf("cannot extend %q", name), func(string) string {
			return "only a bundled policy can be extended; " + suggest(name, bundledNames)
		})
		return nil
	}
	merged := bundled.inherit(b.pos("extends"))
	if own := b.single("schedule"); own != nil && own.has("cron") && !own.has("timezone") {
		r.diags.warn(own.at, "no timezone", noTimezoneHint)
	}
	r.checkTaskHeaders(b, merged)
	r.check(b, "targets", "invalid target pattern", checkOverridePattern)
	for _, task := range merged.all("task") {
		if b.valid("store") && !selectOnlyZOS(task.list("targets")) {
			task.args["store"] = b.args["store"]
		}
		if targets := b.args["targets"]; b.valid("targets") {
			targets.converted = narrowTargets(task.list("targets"), b.list("targets"))
			targets.inherited = true
			task.args["targets"] = targets
		}
	}
	merged.override(b)
	merged.blocks = slices.DeleteFunc(merged.blocks, func(inner *block) bool {
		return inner.args["targets"].inherited && len(inner.list("targets")) == 0
	})
	return merged
}

// checkTaskHeaders reports a task of b that seems meant to override one of base, but has
// another header. The inherited task would run unchanged.
func (r *reader) checkTaskHeaders(b, base *block) {
	header := func(task *block) string { return fmt.Sprintf("%q %q", task.labels[0], task.labels[1]) }
	inherited := mapSlice(base.all("task"), header)
	for _, task := range b.all("task") {
		if !task.has("targets") && !slices.Contains(inherited, header(task)) {
			r.reportMissing(task.at, "no such task to override", "a new task needs targets; the inherited ones are "+strings.Join(inherited, ", "))
			b.blocks = slices.DeleteFunc(b.blocks, func(inner *block) bool { return inner == task }) // report it only once
		}
	}
}

// inherit returns a deep copy of b in which everything has the position at, because a
// user cannot open or edit a bundled file.
func (b *block) inherit(at Position) *block {
	c := &block{BlockType: b.BlockType, labels: b.labels, at: at, args: map[string]setting{}, inherited: true}
	c.labelsAt = slices.Repeat([]Position{at}, len(b.labels))
	for name, s := range b.args {
		s.namePos = at
		s.value.at = at
		s.inherited = true
		c.args[name] = s
	}
	for _, inner := range b.blocks {
		c.blocks = append(c.blocks, inner.inherit(at))
	}
	return c
}

// override replaces arguments of b with those of other. A nested block of other overrides
// the inherited one with the same header, or else is added.
func (b *block) override(other *block) {
	b.labels = other.labels
	b.labelsAt = other.labelsAt
	b.at = other.at
	b.inherited = false
	maps.Copy(b.args, other.args)
	for _, inner := range other.blocks {
		same, found := findFirst(b.blocks, func(c *block) bool {
			return c.inherited && c.Name == inner.Name && slices.Equal(c.labels, inner.labels)
		})
		if found {
			same.override(inner)
		} else {
			b.blocks = append(b.blocks, inner)
		}
	}
}

// checkBase reports p if it extends a name that another policy of c has redefined. The
// author may expect the rules of that policy, which may keep more than the bundled one.
// It also reports a task that matches a target which the policy's targets exclude.
func (c *Configuration) checkBase(p Policy) (diags Diagnostics) {
	if other, ok := c.Policy(p.Extends); ok && p.Extends != "" && !other.Bundled && other.Name != p.Name {
		diags.add(p.extendsAt, fmt.Sprintf("cannot extend %q", p.Extends),
			"the policy at %s replaces the bundled one, and only a bundled policy can be extended; rename that policy, or copy its block", other.At)
	}
	if len(p.targets) == 0 {
		return diags
	}
	for _, t := range p.Tasks {
		excluded, found := findFirst(c.Targets, func(target Target) bool { return t.Selects(target.Target) && !target.Matches(p.targets) })
		if found {
			diags.add(t.args["targets"].value.at, "target outside the policy",
				"this matches %s, which the policy's targets exclude; narrow or remove one of the two lists", excluded.Name)
		}
	}
	return diags
}

// narrowTargets returns patterns for the targets that match both lists. Each inherited
// pattern has the form platform/*, as in all bundled policies.
func narrowTargets(inherited, patterns []string) []string {
	var narrowed []string
	for _, all := range inherited {
		platform := strings.TrimSuffix(all, "/*")
		for _, pattern := range patterns {
			platformPattern, name, _ := strings.Cut(withPlatform(pattern), "/")
			matches := mq.Target{Platform: mq.Platform(platform)}.Matches([]string{platformPattern + "/"})
			if both := platform + "/" + name; matches && !slices.Contains(narrowed, both) {
				narrowed = append(narrowed, both)
			}
		}
	}
	return narrowed
}
