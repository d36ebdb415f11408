package policies

import (
	"fmt"
	"maps"
	"slices"
	"time"
	_ "time/tzdata" // do not depend on the host having zone data

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/mqhk/mqhk/core/recovery"
)

// This file reads a policy block and the blocks nested in it (task, limits, config and
// schedule) into the types of policy.go. Errors are collected as diagnostics, and reading
// continues. See [reader] and [block].

// readPolicy reads a policy block.
func (r *reader) readPolicy(raw *hclsyntax.Block) {
	b := openBlock(r.source, raw, r.diags, "name")
	if b == nil {
		return
	}
	p := Policy{Name: b.labels[0], Description: oneLine(b.text("description")), At: b.labelPos(raw, 0)}
	if problem := checkName(p.Name); problem != "" {
		r.diags.add(p.At, "invalid name", "%s", problem)
	}
	if b.has("extends") {
		r.readExtension(b, &p)
	} else {
		r.readTasks(b, &p)
	}
	r.checkTriggers(p)
	r.readStoreTasks(b, &p)
	r.shareBlackouts(&p)
	b.finish()
	r.config.Policies = append(r.config.Policies, p)
}

// readTasks reads the schedule and the tasks of a policy that does not extend another.
func (r *reader) readTasks(b *block, p *Policy) {
	b.knownArgs = append(b.knownArgs, "extends") // suggested for a misspelling
	for name, place := range map[string]string{"mode": "the schedule block", "targets": "each task", "store": "each task"} {
		if b.has(name) && !r.source.hasSyntaxError {
			b.knownArgs = append(b.knownArgs, name)
			r.diags.add(b.pos(name), "misplaced argument", "a policy can set %s only together with extends; set it in %s", name, place)
		}
	}
	if schedule := b.single("schedule"); schedule != nil {
		p.Schedule = r.readSchedule(schedule)
	}
	seen := map[string]Position{}
	for _, raw := range b.blocks("task") {
		task, ok := r.readTask(raw)
		if !ok {
			continue
		}
		if first, duplicate := seen[task.Name]; duplicate {
			r.diags.add(task.At, "task defined twice", "the first task %q of this policy is at %s", task.Name, first)
			continue
		}
		seen[task.Name] = task.At
		p.Tasks = append(p.Tasks, task)
	}
	if len(b.blocks("task")) == 0 {
		b.reportMissing(p.At, "missing task block", `write task "plugin" "name" { ... }, or extends = "conservative"`)
	}
}

// readTask reads a task block. It returns false if the labels cannot be read.
func (r *reader) readTask(raw *hclsyntax.Block) (Task, bool) {
	b := openBlock(r.source, raw, r.diags, "plugin", "name")
	if b == nil {
		return Task{}, false
	}
	t := Task{Plugin: b.labels[0], Name: b.labels[1], At: b.labelPos(raw, 1)}
	if problem := checkName(t.Name); problem != "" {
		r.diags.add(t.At, "invalid name", "%s", problem)
	}
	r.checkPlugin(t.Plugin, b.labelPos(raw, 0))
	b.require("targets", `specify where the task runs: targets = ["ibmi/*"], or ["multiplatforms/*"]`)
	t.Targets = r.readPatterns(b, checkPattern)
	t.Strategy = readStrategy(b)
	r.readAllow(b, &t)
	t.Store = r.readStoreName(b)
	t.Margin = b.count("margin")
	t.KeepNewest = b.count("keep_newest")
	t.MinAge = b.duration("min_age")
	t.Unsaved, _ = recovery.ParseUnsaved(b.enum("unsaved"))
	if t.Unsaved == recovery.SaveUnsaved && !b.has("store") {
		b.reportMissing(b.pos("unsaved"), "missing store", `unsaved = "save" needs a store: store = "NAME"`)
	}
	t.TrustErrorLog = b.flag("trust_error_log")
	r.readTaskBlocks(b, &t)
	b.finish()
	t.argPositions = b.argPositions()
	return t, true
}

// readTaskBlocks reads a task's limits, schedule and config blocks.
func (r *reader) readTaskBlocks(b *block, t *Task) {
	if raw := b.single("limits"); raw != nil {
		t.Limits = r.readLimits(raw)
	}
	if raw := b.single("schedule"); raw != nil {
		t.Schedule = r.readSchedule(raw)
	}
	t.Config = Settings{at: b.at, blockType: "config"}
	if raw := b.single("config"); raw != nil {
		if c := openBlock(r.source, raw, r.diags); c != nil {
			t.Config = c.remainingSettings("config")
			c.finish()
		}
	}
	// Check the config block against the plugin's settings schema, if that is known.
	if schema, ok := r.checks.Plugins[t.Plugin]; ok {
		_, problems := decodeSettings(t.Config, schema)
		*r.diags = append(*r.diags, problems...)
	}
}

// readLimits reads a limits block. Zero is rejected: the author might mean "delete
// nothing", but it would mean "no limit".
func (r *reader) readLimits(raw *hclsyntax.Block) Limits {
	b := openBlock(r.source, raw, r.diags)
	if b == nil {
		return Limits{}
	}
	limits := Limits{
		MaxDeletes: b.count("max_deletes"),
		MaxPercent: b.count("max_percent"),
	}
	b.finish()
	return limits
}

func readStrategy(b *block) recovery.Strategy {
	const hint = `specify which recoveries must work without a restore: strategy = "conservative", "fast-startup" or "aggressive"`
	b.require("strategy", hint)
	strategy, _ := recovery.ParseStrategy(b.enum("strategy"))
	return strategy
}

// readStoreName reads the store argument.
func (r *reader) readStoreName(b *block) string {
	name := b.text("store")
	if b.hasKind("store", stringValue) && name == "" {
		r.diags.add(b.pos("store"), "invalid name", "omit store if the %s has none", b.kind)
	}
	return name
}

// readPatterns reads the targets argument. check returns why a pattern is invalid, or "".
func (r *reader) readPatterns(b *block, check func(string) string) []string {
	var patterns []string
	for _, v := range b.list("targets") {
		if v.kind != stringValue {
			continue // already reported
		}
		if problem := check(v.text); problem != "" {
			r.diags.add(v.at, "invalid target pattern", "%s", problem)
		} else if slices.Contains(patterns, v.text) {
			r.diags.add(v.at, "duplicate target pattern", "%q is already listed", v.text)
		}
		patterns = append(patterns, v.text)
		r.patterns = append(r.patterns, v)
	}
	if b.hasKind("targets", listValue) && len(patterns) == 0 {
		r.diags.add(b.pos("targets"), "no targets", `name at least one pattern: "ibmi/*" or "multiplatforms/*"`)
	}
	return patterns
}

// checkPlugin reports an invalid or unknown plugin name.
func (r *reader) checkPlugin(name string, at Position) {
	if problem := checkName(name); problem != "" {
		r.diags.add(at, "invalid name", "%s", problem)
		return
	}
	if r.checks.Plugins == nil {
		return
	}
	if _, ok := r.checks.Plugins[name]; ok || slices.Contains(r.checks.Locked, name) {
		return
	}
	names := slices.AppendSeq(slices.Clone(r.checks.Locked), maps.Keys(r.checks.Plugins))
	hint := suggest(name, names)
	if _, isTypo := closestWord(name, names); !isTypo {
		hint += "; a third-party plugin must be listed in " + LockName + ": mqhk plugin lock " + name
	}
	r.diags.add(at, fmt.Sprintf("unknown plugin %q", name), "%s", hint)
}

const day = 24 * time.Hour

// readSchedule reads a schedule block.
func (r *reader) readSchedule(raw *hclsyntax.Block) *Schedule {
	b := openBlock(r.source, raw, r.diags)
	if b == nil {
		return nil
	}
	b.require("cron", `write cron = "0 2 * * *"`)
	s := &Schedule{
		Cron:     b.text("cron"),
		Timezone: b.text("timezone"),
		Mode:     Mode(b.enum("mode")),
		CatchUp:  CatchUp(b.enum("catch_up")),
		Overlap:  Overlap(b.enum("overlap")),
		Jitter:   b.duration("jitter"),
		Timeout:  b.duration("timeout"),
		At:       b.at,
	}
	if s.Retries = defaultRetries; b.has("retries") {
		s.Retries = b.count("retries")
	}
	s.CatchUpWithin = b.duration("catch_up_within")
	if s.CatchUp == Skip {
		if b.has("catch_up_within") {
			r.diags.add(b.pos("catch_up_within"), "argument has no effect", `with catch_up = "skip" missed runs are never started`)
		}
		s.CatchUpWithin = 0
	}
	r.checkCronAndZone(b, s)
	r.readBlackouts(b, s)
	s.Trigger = r.readTrigger(b)
	b.finish()
	return s
}

// checkCronAndZone validates the time zone and cron expression. If the zone is invalid,
// the expression is checked in UTC, so that both errors are reported at once.
func (r *reader) checkCronAndZone(b *block, s *Schedule) {
	zone := s.Timezone
	switch {
	case !b.has("timezone"):
		s.Timezone, zone = "UTC", "UTC"
		r.diags.warn(b.at, "no timezone", `using UTC; set timezone = "Area/City" or "UTC"`)
	case !b.hasKind("timezone", stringValue):
		zone = "UTC" // wrong type, already reported
	default:
		if err := checkZone(zone); err != nil {
			r.diags.add(b.pos("timezone"), "unknown time zone", "%v", err)
			zone = "UTC"
		}
	}
	if r.checks.Cron == nil || !b.hasKind("cron", stringValue) {
		return
	}
	warning, err := r.checks.Cron(s.Cron, zone)
	if err != nil {
		r.diags.add(b.pos("cron"), "invalid schedule", "%v", err)
	} else if warning != "" {
		r.diags.warn(b.pos("cron"), "suspicious schedule", "%s", warning)
	}
}

// checkZone accepts only names from the time zone database. Go would treat "" as UTC and
// "Local" as the zone of whichever machine reads the file.
func checkZone(name string) error {
	if name == "" || name == "Local" {
		return fmt.Errorf("%q is not a zone: write Area/City, such as Europe/Berlin, or UTC", name)
	}
	if _, err := time.LoadLocation(name); err != nil {
		return fmt.Errorf("%q is not in the time zone database: write Area/City, such as Europe/Berlin, or UTC", name)
	}
	return nil
}
