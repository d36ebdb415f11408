package policies

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/spelling"
)

func (r *reader) readPolicy(b *block) {
	p := Policy{Extends: b.text("extends"), extendsAt: b.pos("extends"), targets: mapSlice(b.list("targets"), withPlatform)}
	p.Name, p.At = r.label(b, 0)
	p.exclude = r.readExclude(b)
	p.elsewhere = r.readElsewhere(b)
	p.names = readTargetNames(b)
	r.check(b, "store", "invalid name", checkName)
	if b.has("extends") {
		b = r.extend(b)
		if b == nil {
			return
		}
	} else {
		for _, name := range []string{"targets", "store"} {
			if b.has(name) {
				r.diags.add(b.pos(name), "misplaced argument", "a policy can set %s only together with extends; set it in each task", name)
			}
		}
		if b.single("task") == nil {
			r.reportMissing(p.At, "missing task block", `write task "plugin" "name" { ... }, or extends = "conservative"`)
		}
	}
	r.config.Policies = append(r.config.Policies, r.readVariants(p, b)...)
}

// readBody returns p with the settings and tasks in b.
func (r *reader) readBody(p Policy, b *block) Policy {
	p.Schedule = nil
	p.Tasks = nil
	p.StoreTasks = nil
	p.Description = strings.Join(strings.Fields(b.text("description")), " ")
	p.mode = modeOf(b, Plan)
	p.Schedule = r.readSchedule(b, p)
	var defaults struct {
		RecoveryWindow time.Duration `hcl:"recovery_window"`
	}
	b.decode(&defaults)
	r.warnShortWindow(b, defaults.RecoveryWindow)
	for _, inner := range b.all("task") {
		t := r.readTask(inner, p)
		if !inner.has("recovery_window") && t.UsesStrategy() {
			t.RecoveryWindow = defaults.RecoveryWindow
		}
		t.HasWindow = t.UsesStrategy() && (inner.has("recovery_window") || b.has("recovery_window"))
		if inner.inherited {
			t.inheritedFrom = p.Extends
		}
		if inner.isEnabled() {
			p.Tasks = append(p.Tasks, t)
		}
	}
	if len(p.Tasks) == 0 && b.single("task") != nil {
		r.diags.add(p.At, "all tasks disabled", `enable a task; to stop changing the targets, set mode = "plan"`)
	}
	for _, inner := range b.all("store_task") {
		r.readStoreTask(inner, &p)
	}
	reportDuplicates(r.diags, "task", p.AllTasks(), func(t Task) (string, Position) { return t.Name, t.At })
	for _, t := range p.Tasks {
		s := p.ScheduleOf(t)
		if s != nil && s.Trigger != nil && !slices.ContainsFunc(p.Tasks, func(other Task) bool { return p.TriggerOf(other) == s.Trigger }) {
			r.diags.add(s.Trigger.At, "trigger not supported on z/OS", "z/OS has no log file system or ASP to check; remove the trigger and run the task more often")
		}
	}
	return p
}

func (r *reader) readTask(b *block, p Policy) Task {
	t := Task{Plugin: b.labels[0], Schedule: r.readSchedule(b, p), mode: modeOf(b, p.mode), args: b.args, scope: p.scope}
	t.Name, t.At = r.label(b, 1)
	b.decode(&t)
	r.warnShortWindow(b, t.RecoveryWindow)
	t.Exclude = slices.Concat(p.exclude, r.readExclude(b))
	t.traits = r.checks.Traits[t.Plugin]
	r.readAllow(b, &t)
	if t.UsesStrategy() {
		r.require(b, "strategy")
	} else if t.RecoveryWindow > 0 {
		r.diags.add(b.pos("recovery_window"), "misplaced argument", "this task keeps no log; set recovery_window in the policy")
	}
	if t.UsesStrategy() || !t.traits.OnlyZOS && !t.IsForFiles() {
		t.Strategy, _ = recovery.ParseStrategy(b.text("strategy"))
	}
	t.Unsaved, _ = recovery.ParseUnsaved(b.text("unsaved"))
	if t.Unsaved == recovery.SaveUnsaved && !b.has("store") {
		r.reportMissing(b.pos("unsaved"), "missing store", `unsaved = "save" needs a store: store = "NAME"`)
	}
	if limits := b.single("limits"); limits != nil {
		limits.decode(&t.Limits)
	}
	config := b.single("config")
	if config == nil {
		config = &block{BlockType: declaredBlock("config"), at: b.at}
	}
	t.Config = config.settings()
	if b.inherited {
		return t
	}
	r.require(b)
	if len(b.list("directories")) > 0 { // with an empty list, a target block removes those of the policy
		r.check(b, "directories", "invalid directory", checkDirectory)
	}
	r.check(b, "store", "invalid name", checkName)
	if !b.args["targets"].inherited {
		r.check(b, "targets", "invalid target pattern", checkPattern)
	}
	r.checkPlugin(r.label(b, 0))
	if fields, ok := r.checks.Plugins[t.Plugin]; ok {
		decodeSettings(t.Config, fields, r.diags)
	}
	return t
}

func (r *reader) warnShortWindow(b *block, window time.Duration) {
	if window >= minPlainMinutes && window < time.Hour && minutesAlone.MatchString(b.args["recovery_window"].value.text) {
		r.diags.warn(b.pos("recovery_window"), "recovery window of less than an hour", `"m" means minutes; write a month as "31d"`)
	}
}

// readExclude returns the exclude argument as platform/name patterns.
func (r *reader) readExclude(b *block) []string {
	if len(b.list("exclude")) == 0 {
		return nil
	}
	r.check(b, "exclude", "invalid target pattern", checkOverridePattern)
	return mapSlice(b.list("exclude"), withPlatform)
}

// checkPlugin reports an unknown plugin.
func (r *reader) checkPlugin(name string, at Position) {
	names := slices.AppendSeq(slices.Clone(r.checks.Locked), maps.Keys(r.checks.Plugins))
	if r.checks.Plugins == nil || checkName(name) != "" || slices.Contains(names, name) {
		return
	}
	hint := suggest(name, names)
	if len(spelling.Nearest(name, names)) == 0 {
		hint += "; a third-party plugin must be listed in " + LockName + ": mqhk plugin lock " + name
	}
	r.diags.add(at, fmt.Sprintf("unknown plugin %q", name), "%s", hint)
}

// readStoreTask adds a store task to p, whose tasks have been read.
func (r *reader) readStoreTask(b *block, p *Policy) {
	t := StoreTask{Operation: StoreOperation(b.labels[0]), Store: b.text("store"), At: b.labelsAt[0]}
	r.check(b, "store", "invalid name", checkName)
	if known := []string{string(VerifyStore), string(PruneStore)}; !slices.Contains(known, b.labels[0]) {
		r.diags.add(t.At, fmt.Sprintf("unknown operation %q", t.Operation), "%s", suggest(b.labels[0], known))
	}
	s := r.readSchedule(b, *p)
	if s == nil {
		s = p.Schedule
	}
	own := b.single("schedule")
	hasTargets := slices.ContainsFunc(p.Tasks, func(other Task) bool {
		return !other.IsZOSOnly() && (!b.inherited || !other.IsForFiles())
	})
	switch {
	case !b.isEnabled(), b.inherited && !hasTargets:
		return
	case s == nil:
		r.reportMissing(b.at, "missing schedule block", `write schedule { cron = "0 4 * * 0" } here or in the policy`)
		return
	case own != nil && own.single("trigger") != nil:
		r.diags.add(s.Trigger.At, "misplaced trigger", "a store_task frees no space for the log; move the trigger to the schedule of the policy or of a task")
	case len(p.Tasks) > 0 && !hasTargets:
		r.diags.add(t.At, "store_task not supported on z/OS", "this policy has only z/OS targets, whose tasks use no store; remove store_task")
	}
	t.Schedule = *s
	t.Schedule.Trigger = nil
	stores := []string{t.Store}
	if t.Operation == VerifyStore {
		t.Schedule.Mode = Plan // it changes nothing
	} else if used := p.usedStores(); t.Store == "" && len(used) > 0 {
		stores = used // another policy may keep its copies for longer
	}
	for _, t.Store = range stores {
		p.StoreTasks = append(p.StoreTasks, t)
	}
}

// modeOf returns the mode that is set in b, or else inherited.
func modeOf(b *block, inherited Mode) Mode {
	if b.has("mode") {
		return Mode(b.text("mode"))
	}
	return inherited
}

const noTimezoneHint = `using UTC; set timezone = "Area/City" or "UTC"`

// readSchedule returns the schedule of parent, which is p or one of its tasks. It returns
// nil if there is none, or if a task uses that of p unchanged. The result includes the
// blackouts of p, so that a change freeze covers every task.
func (r *reader) readSchedule(parent *block, p Policy) *Schedule {
	b := parent.single("schedule")
	mode := modeOf(parent, p.mode)
	if b == nil && (p.Schedule == nil || mode == p.mode) {
		return nil
	}
	if b == nil {
		b = &block{BlockType: declaredBlock("schedule"), at: parent.at}
	}
	s := &Schedule{At: b.at}
	if p.Schedule == nil {
		r.require(b)
		b.decode(s)
	} else {
		*s = *p.Schedule
		s.At = b.at
		s.Blackouts = slices.Clone(s.Blackouts)
		if b.has("cron") { // these suit only the policy's frequency
			s.Jitter = 0
			s.Trigger = nil
		}
		b.decodePresent(s)
	}
	s.Mode = mode
	s.Cron = strings.Join(strings.Fields(s.Cron), " ")
	if p.Schedule == nil && !b.has("timezone") {
		r.diags.warn(b.at, "no timezone", noTimezoneHint)
	}
	r.check(b, "timezone", "unknown time zone", checkZone)
	zone, err := time.LoadLocation(s.Timezone)
	if err != nil {
		zone = time.UTC // so that the other errors are reported too
	}
	if r.checks.Cron != nil && b.valid("cron") {
		if warning, err := r.checks.Cron(s.Cron, zone.String()); err != nil {
			r.diags.add(b.pos("cron"), "invalid schedule", "%v", err)
		} else if warning != "" {
			r.diags.warn(b.pos("cron"), "suspicious schedule", "%s (cron = %q)", warning, s.Cron)
		}
	}
	for _, inner := range b.all("blackout") {
		if window, ok := r.readWindow(inner, "blackout"); ok {
			window.zone = zone
			s.Blackouts = append(s.Blackouts, window)
		}
	}
	if len(s.Blackouts) > 0 && r.checks.Blackouts != nil {
		if err := r.checks.Blackouts(*s); err != nil {
			r.diags.add(s.At, "schedule never runs", "%v", err)
		}
	}
	if trigger := b.single("trigger"); trigger != nil {
		s.Trigger = &Trigger{At: trigger.at}
		trigger.decode(s.Trigger)
		s.Trigger.CheckEvery = s.Trigger.CheckEvery.Truncate(time.Second)
	}
	return s
}
