package policies

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/storekind"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// removedArguments has, by type of block, the arguments that policies written for mqhk 0.6.0 may have.
// They are errors like any unknown argument. Their values are read only to say what to write instead.
var removedArguments = map[string]schema.Field{
	"schedule": {Name: "mode", Kind: schema.String, OneOf: modeNames},
	"task":     {Name: "min_age", Kind: schema.Duration, Max: int64(3650 * day)},
}

// explainRemovedArguments rewords the errors for these arguments.
func (r *reader) explainRemovedArguments() {
	for _, b := range r.config.blocks {
		r.explainScheduleModes(b)
	}
	for _, variants := range Variants(r.config.Policies) {
		r.explainMinAges(variants[0])
	}
}

// explainScheduleModes explains a mode in the schedule of parent, or of any block in it. Such a mode
// was that of the block that contains the schedule, and it was an error to set both.
func (r *reader) explainScheduleModes(parent *block) {
	for _, inner := range parent.blocks {
		r.explainScheduleModes(inner)
	}
	schedule := parent.single("schedule")
	if schedule == nil || !schedule.has("mode") {
		return
	}
	mode := schedule.args["mode"]
	outer := parent.args["mode"]
	header := headerOf(parent.Name, parent.labels...)
	var advice string
	switch {
	case !parent.has("mode"):
		advice = fmt.Sprintf("move %s out of the schedule block, into %s (line %d)", mode.source(), header, parent.at.Line)
	case Mode(parent.text("mode")) == Apply && Mode(schedule.text("mode")) != Apply: // if in doubt, change no target
		advice = fmt.Sprintf(`remove %s from the schedule block; in line %d, replace %s with mode = "plan"`, mode.source(), outer.namePos.Line, outer.source())
	default:
		advice = fmt.Sprintf("remove %s from the schedule block; %s has %s in line %d", mode.source(), header, outer.source(), outer.namePos.Line)
	}
	r.diags.reword(mode.namePos, "a schedule no longer has a mode", advice)
}

// oldTask is a task in one variant of its policy, with the two arguments that gave it a recovery
// window. The longer one applied. Only recovery_window could come from the policy or the top of a
// target block, and only the log of recovery_window could move to a store.
type oldTask struct {
	Task
	minAge, window setting // zero if absent
}

// readOldTask reads a task of a policy block, even if the task is disabled.
func (r *reader) readOldTask(p Policy, policy *block, labels []string) oldTask {
	b := policy.find("task", labels...)
	quiet := reader{source: r.source, checks: r.checks, diags: new(Diagnostics)}
	t := oldTask{Task: quiet.readTask(b, p), minAge: b.args["min_age"], window: policy.args["recovery_window"]}
	if b.has("recovery_window") {
		t.window = b.args["recovery_window"]
	}
	return t
}

func durationOf(s setting) time.Duration {
	duration, _ := s.converted.(time.Duration)
	return duration
}

// longest returns the argument that decided how much log the task kept.
func (t oldTask) longest() setting {
	if t.minAge.converted == nil || durationOf(t.window) > durationOf(t.minAge) {
		return t.window
	}
	return t.minAge
}

// windowLine returns the recovery_window that keeps the same log as a setting.
func windowLine(s setting) string { return "recovery_window = " + s.value.at.text() }

// explainMinAges explains each min_age in a policy, which is given as its first variant.
func (r *reader) explainMinAges(p Policy) {
	for _, b := range p.written.all("task") {
		if p.written.find("task", b.labels...) != b { // a duplicate, which is another error
			continue
		}
		setsMinAge := func(target *block) bool { return hasMinAge(target.find("task", b.labels...)) }
		if hasMinAge(b) || slices.ContainsFunc(p.written.all("target"), setsMinAge) {
			r.explainMinAgesOfTask(p, b)
		}
	}
}

func hasMinAge(task *block) bool { return task != nil && task.has("min_age") }

// explainMinAgesOfTask explains the min_age of b, which is a task of p, and those that the target
// blocks give that task.
func (r *reader) explainMinAgesOfTask(p Policy, b *block) {
	general := r.readOldTask(p, p.written, b.labels)
	generalEffect := r.describeEffect(general)
	effects := []string{generalEffect}
	var steps []string

	for _, target := range p.written.all("target") {
		t := r.readOldTaskOn(p, target, b.labels)
		own := target.find("task", b.labels...)
		// A window in the target block overrides the one that replaces the general min_age.
		overrides := target.has("recovery_window") || own != nil && own.has("recovery_window")
		inherited := durationOf(t.window)
		if !overrides && general.UsesStrategy() {
			inherited = durationOf(general.longest())
		}
		if hasMinAge(own) {
			r.rewordMinAge(t.minAge, t.replacement(own, inherited), r.describeEffect(t))
			continue
		}
		if !r.mayKeepLogOf(t, target.labels[0]) {
			continue
		}
		// This step is part of the general error, which would not be shown again once min_age is gone.
		if durationOf(t.minAge) > inherited {
			steps = append(steps, r.lengthenWindow(p, target, own, t))
		}
		if effect := r.describeEffect(t); effect != "" && effect != generalEffect {
			effects = append(effects, "on "+target.labels[0]+", "+effect)
		}
	}
	if hasMinAge(b) {
		steps = slices.Insert(steps, 0, general.replacement(b, durationOf(general.window)))
		r.rewordMinAge(general.minAge, strings.Join(steps, "; "), effects...)
	}
}

// readOldTaskOn is like readOldTask for the variant of a target block.
func (r *reader) readOldTaskOn(p Policy, target *block, labels []string) oldTask {
	p.scope = scope{only: target.labels[0]}
	return r.readOldTask(p, mergeTargetBlock(p, target), labels)
}

// mayKeepLogOf reports whether t manages the log of the named target, or may do so on another host.
func (r *reader) mayKeepLogOf(t oldTask, name string) bool {
	target, isConfigured := r.config.Target(name)
	return t.UsesStrategy() && (!isConfigured || t.hasPatternFor(target.Target))
}

// replacement says what to write in b, the block of t that has min_age. inherited is the recovery
// window that t would have without min_age.
func (t oldTask) replacement(b *block, inherited time.Duration) string {
	minAge := t.minAge.source()
	switch longest := t.longest(); {
	case !t.UsesStrategy():
		return fmt.Sprintf("remove %s, because this task keeps no log", minAge)
	case inherited == durationOf(longest) && inherited == 0:
		return "remove " + minAge
	case inherited == durationOf(longest):
		return fmt.Sprintf("remove %s, because the task's recovery window of %s keeps that log", minAge, humanize.Duration(inherited))
	case b.has("recovery_window"):
		return fmt.Sprintf("remove %s; in line %d, replace %s with %s", minAge, t.window.namePos.Line, t.window.source(), windowLine(longest))
	default:
		return fmt.Sprintf("replace %s with %s", minAge, windowLine(longest))
	}
}

// lengthenWindow says how a target block goes on keeping the log of the min_age that t inherits. own
// is the block of t in the target block, or nil.
func (r *reader) lengthenWindow(p Policy, target, own *block, t oldTask) string {
	longest := t.minAge
	switch {
	case own != nil && own.has("recovery_window"):
	case own != nil && !target.has("recovery_window"):
		return fmt.Sprintf("add %s to the task in line %d", windowLine(longest), own.at.Line)
	default: // the line is for all tasks on the target, so their errors must agree on its value
		for _, b := range p.written.all("task") {
			other := r.readOldTaskOn(p, target, b.labels)
			if r.mayKeepLogOf(other, target.labels[0]) && durationOf(other.minAge) > durationOf(longest) {
				longest = other.minAge
			}
		}
	}
	return fmt.Sprintf("in line %d, replace %s with %s, or %s would keep less log",
		t.window.namePos.Line, t.window.source(), windowLine(longest), target.labels[0])
}

// describeEffect says how the recovery window may treat the log differently from min_age, or returns "".
func (r *reader) describeEffect(t oldTask) string {
	effects := []string{r.describeMove(t)}
	// Up to 0.2.0, any min_age kept every archive log.
	if durationOf(t.minAge) > 0 && t.Allow.Has(Capability{Kind: AllowDeleteArchiveLogs}) {
		effects = append(effects, "on z/OS, older archive logs are deleted, so make the window longer than the age of your oldest page set backup")
	}
	return strings.Join(slices.DeleteFunc(effects, func(effect string) bool { return effect == "" }), "; ")
}

// describeMove says that the log of min_age will leave the system, or returns "" if it stays.
func (r *reader) describeMove(t oldTask) string {
	if durationOf(t.minAge) == 0 || !t.UsesStrategy() || t.IsZOSOnly() {
		return ""
	}
	const move = "the log that min_age kept on the system will move to store"
	store, _ := r.config.Store(t.Store)
	t.hasExternalStore = storekind.Of(store.Kind).IsExternal
	t.RecoveryWindow = durationOf(t.longest())
	if t.RetentionRule().ArchivesWindow() {
		return fmt.Sprintf("the task archives, so %s %q", move, t.Store)
	}
	// A copy is enough for a recovery window, whichever task has made it.
	for _, p := range r.config.Policies {
		for _, other := range p.Tasks {
			isShared := func(target Target) bool {
				return target.Platform != mq.ZOS && t.Selects(target.Target) && other.Selects(target.Target)
			}
			if other.At != t.At && other.NeedsStore() && other.Store != "" && slices.ContainsFunc(r.config.Targets, isShared) {
				return fmt.Sprintf("task %s/%s archives the same log, so in mode apply, %s %q", p.Name, other.Name, move, other.Store)
			}
		}
	}
	if t.Store != "" && t.Allow.Has(Capability{Kind: AllowMarkArchived}) {
		return fmt.Sprintf("if qm.ini has LogManagement=Archive, %s %q", move, t.Store)
	}
	return ""
}

// rewordMinAge gives the error for min_age its advice, followed by the remarks that are not empty.
func (r *reader) rewordMinAge(minAge setting, advice string, remarks ...string) {
	const summary = "min_age has been replaced by recovery_window"
	if minAge.converted == nil {
		r.diags.reword(minAge.namePos, summary, "correct its value, and mqhk shows the line to write instead")
		return
	}
	remarks = slices.DeleteFunc(remarks, func(remark string) bool { return remark == "" })
	if len(remarks) > 0 {
		advice += ". Note: " + strings.Join(remarks, "; ")
	}
	r.diags.reword(minAge.namePos, summary, advice)
}

func headerOf(kind string, labels ...string) string {
	for _, label := range labels {
		kind += fmt.Sprintf(" %q", label)
	}
	return kind
}
