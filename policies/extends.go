package policies

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
)

// This file reads a policy that extends a bundled one. The result is an ordinary [Policy]
// with a copy of the bundled tasks, so digests, schedules and retention constraints all
// see the effective settings. Inherited settings have the position of the extends
// argument, because a user cannot open or edit a bundled file.

// readExtension reads the rest of a policy block that has an extends argument.
func (r *reader) readExtension(b *block, p *Policy) {
	p.Extends, p.extendsAt = b.text("extends"), b.pos("extends")
	base, found := findFirst(r.bundled, func(q Policy) bool { return q.Name == p.Extends })
	if !found {
		if b.hasKind("extends", stringValue) {
			r.reportUnknownBase(*p)
		}
		base = r.bundled[0] // so that the other arguments are still checked
	}
	b.unknownHint = fmt.Sprintf("a policy with extends can set only description, mode, targets, store, store_task and "+
		"schedule { cron, timezone, mode, timeout, retries, blackout, trigger }; to change anything else, copy the bundled policy "+
		"with: mqhk policy show %s --source", base.Name)
	if !b.has("description") {
		p.Description = base.Description
	}
	for _, t := range base.Tasks {
		t.At, t.inheritedFrom, t.argPositions = p.extendsAt, base.Name, map[string]Position{}
		p.Tasks = append(p.Tasks, t)
	}
	r.overrideTargets(b, p)
	r.overrideStore(b, p)
	r.overrideSchedules(b, p, *base.Schedule)
	if !found {
		p.Extends, p.Tasks = "", nil // avoid errors about tasks that the user did not ask for
	}
}

func (r *reader) reportUnknownBase(p Policy) {
	names := make([]string, len(r.bundled))
	for i, q := range r.bundled {
		names[i] = q.Name
	}
	hint := suggest(p.Extends, names)
	if _, isTypo := closestWord(p.Extends, names); !isTypo {
		hint += "; to reuse a policy of your own, copy its block"
	}
	r.diags.add(p.extendsAt, fmt.Sprintf("cannot extend %q", p.Extends), "only a bundled policy can be extended; %s", hint)
}

// checkBase reports p if it extends a name that another policy of c has redefined. The
// author may expect the rules of that policy, which may keep more than the bundled one.
func (c *Configuration) checkBase(p Policy) (diags Diagnostics) {
	if other, ok := c.Policy(p.Extends); ok && p.Extends != "" && !other.Bundled && other.Name != p.Name {
		diags.add(p.extendsAt, fmt.Sprintf("cannot extend %q", p.Extends),
			"the policy at %s replaces the bundled one, and only a bundled policy can be extended; rename that policy, or copy its block", other.At)
	}
	return diags
}

// overrideTargets restricts each task to the listed targets on its own platform, and
// drops the tasks that have none.
func (r *reader) overrideTargets(b *block, p *Policy) {
	first := len(r.patterns)
	patterns := r.readPatterns(b, checkOverridePattern)
	r.overridePatterns = append(r.overridePatterns, r.patterns[first:]...)
	if !b.has("targets") {
		return
	}
	for i := range p.Tasks {
		t := &p.Tasks[i]
		t.Targets, t.argPositions["targets"] = narrowTargets(t.Targets, patterns), b.pos("targets")
	}
	p.Tasks = slices.DeleteFunc(p.Tasks, func(t Task) bool { return len(t.Targets) == 0 })
}

// checkOverridePattern is like checkPattern, but the platform is optional.
func checkOverridePattern(pattern string) string {
	switch {
	case slices.Contains(platformNames, pattern):
		return fmt.Sprintf("%q is a platform: write %q for all of its targets", pattern, pattern+"/*")
	case pattern == "":
		return checkPattern(pattern)
	}
	return checkPattern(withPlatform(pattern))
}

// withPlatform returns a pattern of the form platform/name: "QM1" gives "*/QM1".
func withPlatform(pattern string) string {
	if strings.Contains(pattern, "/") {
		return pattern
	}
	return "*/" + pattern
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

// overrideStore sets the store of the tasks that can use one.
func (r *reader) overrideStore(b *block, p *Policy) {
	store := r.readStoreName(b)
	if store == "" {
		return
	}
	used := false
	for i := range p.Tasks {
		t := &p.Tasks[i]
		if _, noLog := nonLogPluginDescriptions[t.Plugin]; !noLog && !t.isZOSArchiveTask() {
			t.Store, t.argPositions["store"], used = store, b.pos("store"), true
		}
	}
	if !used && len(p.Tasks) > 0 {
		r.diags.warn(b.pos("store"), "argument has no effect", "this policy has only z/OS targets, whose tasks use no store; remove store")
	}
}

// overrideSchedules applies the mode argument and the schedule block. The cron expression
// replaces only the policy's default schedule: a task with its own, such as the hourly
// backup of CF structures, would not meet its purpose at another frequency. Time zone,
// mode, timeout and retries apply to every task.
func (r *reader) overrideSchedules(b *block, p *Policy, s Schedule) {
	s.At = p.extendsAt
	if mode := b.enum("mode"); b.has("mode") {
		s.Mode, s.At = Mode(mode), b.pos("mode")
	}
	if raw := b.single("schedule"); raw != nil {
		if inner := openBlock(r.source, raw, r.diags); inner != nil {
			r.readScheduleOverride(b, inner, &s)
		}
	}
	p.Schedule = &s
	for i, t := range p.Tasks {
		if t.Schedule != nil {
			own := *t.Schedule // the original is shared with the bundled policy
			own.Timezone, own.Mode, own.Timeout, own.Retries, own.At = s.Timezone, s.Mode, s.Timeout, s.Retries, s.At
			p.Tasks[i].Schedule = &own
		}
	}
}

// readScheduleOverride reads into s the schedule block b of an extending policy.
func (r *reader) readScheduleOverride(policy, b *block, s *Schedule) {
	s.At, b.unknownHint = b.at, policy.unknownHint
	if cron := b.text("cron"); b.has("cron") {
		s.Cron = cron
	}
	if zone := b.text("timezone"); b.has("timezone") {
		s.Timezone = zone
	}
	if mode := b.enum("mode"); b.has("mode") {
		s.Mode = Mode(mode)
		if policy.has("mode") {
			r.diags.add(b.pos("mode"), "mode set twice", "it is also set at %s; remove one of them", policy.pos("mode"))
		}
	}
	if timeout := b.duration("timeout"); b.has("timeout") {
		s.Timeout = timeout
	}
	if retries := b.count("retries"); b.has("retries") {
		s.Retries = retries
	}
	if b.has("cron") || b.has("timezone") {
		r.checkCronAndZone(b, s)
	}
	// The inherited time may not exist on one day of the year in the new zone.
	if !b.has("cron") && r.checks.Cron != nil && checkZone(s.Timezone) == nil {
		if warning, _ := r.checks.Cron(s.Cron, s.Timezone); warning != "" {
			r.diags.warn(b.pos("timezone"), "suspicious schedule", "%s (cron = %q is inherited; set cron in this block to change it)", warning, s.Cron)
		}
	}
	r.readBlackouts(b, s)
	s.Trigger = r.readTrigger(b)
	b.finish()
}
