package policies

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// properties holds the effective settings of a task in policy syntax, by paths such as
// "limits max_deletes". Zero values are omitted. Properties do not depend on formatting,
// comments, order, explicit defaults, or on where a schedule is written.
type properties map[string]string

// properties returns those of a task of p and of its schedule.
func (p Policy) properties(t Task) properties {
	all := properties{}
	t.Targets = slices.Compact(slices.Sorted(slices.Values(t.Targets)))
	t.Exclude = slices.Compact(slices.Sorted(slices.Values(t.Exclude)))
	all.addFields("", t)
	all.addFields("limits ", t.Limits)
	if t.Plugin != "" {
		all["plugin"] = strconv.Quote(t.Plugin)
		all["allow"] = quoteAll(t.Allow.With().Strings())
	}
	if !t.UsesStrategy() {
		delete(all, "unsaved")
	}
	for _, argument := range t.Config.arguments {
		all["config "+argument.name] = argument.value.canonical()
	}
	if s := p.ScheduleOf(t); s != nil {
		all.addFields("schedule ", *s)
		if windows := mapSlice(s.Blackouts, Blackout.String); len(windows) > 0 {
			slices.Sort(windows)
			all["schedule blackout"] = quoteAll(windows)
		}
	}
	all["mode"] = strconv.Quote(string(p.ModeOf(t)))
	if trigger := p.TriggerOf(t); trigger != nil && *trigger != defaultTrigger {
		all.addFields("schedule trigger ", *trigger)
	}
	return all
}

// shownProperties also has a recovery window of "0s", which lets a task delete. The digests lack it,
// because those in ledgers and saved plans were made without it.
func (p Policy) shownProperties(t Task) properties {
	all := p.properties(t)
	if t.HasWindow && t.RecoveryWindow == 0 && !t.IsZOSOnly() {
		all["recovery_window"] = `"0s"`
	}
	return all
}

// addFields adds the fields of a struct that have an hcl tag.
func (all properties) addFields(prefix string, fields any) {
	s := reflect.ValueOf(fields)
	for _, f := range reflect.VisibleFields(s.Type()) {
		if name := f.Tag.Get("hcl"); name != "" {
			switch text := FormatValue(0, s.FieldByIndex(f.Index).Interface()); text {
			case `""`, `"0s"`, "0", "false", "[]":
			default:
				all[prefix+name] = text
			}
		}
	}
}

// byTask returns the properties of all tasks of p, by task name.
func (p Policy) byTask() map[string]properties {
	tasks := map[string]properties{}
	for _, t := range p.AllTasks() {
		tasks[t.Name] = p.properties(t)
	}
	return tasks
}

// Digest returns the hexadecimal SHA-256 of the meaning of one variant of a policy. Name and
// description do not matter, and nor do the blocks of other targets. Config settings are hashed
// as written, since only the plugin knows their defaults.
func Digest(p Policy) string {
	tasks := p.byTask()
	for _, t := range p.AllTasks() {
		// Ledgers and saved plans have digests that were made with this path. With another, an
		// unchanged policy would seem to have changed.
		if all := tasks[t.Name]; p.ScheduleOf(t) != nil {
			all["schedule mode"] = all["mode"]
			delete(all, "mode")
		}
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", tasks))) // fmt sorts maps
}

// SettingsDigest is equal for two tasks that plan the same on a target, whatever their names,
// policies, modes and schedules.
func SettingsDigest(t Task) string {
	t.Targets = nil
	t.Exclude = nil
	t.Schedule = nil
	t.mode = ""
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%s %q", t.Plugin, Policy{}.properties(t))))
}

// Diff returns the differences in meaning between two policies, which are given with all their
// variants. There is one line for each setting and recovery guarantee, for example:
//
//	task "receivers" unsaved: "defer" -> "save"
//	target "BUSY" task "extents" recovery_window: "16d" -> "4d"
//
// The lines without a target are about all targets that have a block in neither policy. targets are
// the configured ones. They are used to leave out the tasks that do not run on the target of a block.
func Diff(a, b []Policy, targets ...mq.Target) []string {
	lines := diffVariants(a[0], b[0])
	labels := mapSlice(slices.Concat(a[1:], b[1:]), func(p Policy) string { return p.Target })
	slices.Sort(labels)
	for _, label := range slices.Compact(labels) {
		before, after := For(a, label)[0], For(b, label)[0]
		for _, line := range diffVariants(before.withTasksOn(label, targets), after.withTasksOn(label, targets)) {
			lines = append(lines, fmt.Sprintf("target %q %s", label, line))
		}
	}
	return lines
}

// withTasksOn returns p with only the tasks that select the named target, if that is among targets.
func (p Policy) withTasksOn(name string, targets []mq.Target) Policy {
	target, isKnown := findFirst(targets, func(t mq.Target) bool { return t.Name == name })
	if !isKnown {
		return p
	}
	p.StoreTasks = slices.DeleteFunc(slices.Clone(p.StoreTasks), func(s StoreTask) bool { return !p.AsTask(s).hasPatternFor(target) })
	p.Tasks = slices.DeleteFunc(slices.Clone(p.Tasks), func(t Task) bool { return !t.hasPatternFor(target) })
	return p
}

func diffVariants(a, b Policy) []string {
	before, after := a.withGuarantees(), b.withGuarantees()
	var lines []string
	for _, name := range sortedKeys(before, after) {
		switch {
		case before[name] == nil:
			lines = append(lines, fmt.Sprintf("task %q: added", name))
		case after[name] == nil:
			lines = append(lines, fmt.Sprintf("task %q: removed", name))
		default:
			for _, path := range sortedKeys(before[name], after[name]) {
				from, to := before[name][path], after[name][path]
				if from != to {
					lines = append(lines, fmt.Sprintf("task %q %s: %s -> %s", name, path, cmp.Or(from, "none"), cmp.Or(to, "none")))
				}
			}
		}
	}
	return lines
}

// withGuarantees is like byTask, but adds how ready each strategy keeps each recovery.
func (p Policy) withGuarantees() map[string]properties {
	tasks := p.byTask()
	for _, t := range p.Tasks {
		tasks[t.Name] = p.shownProperties(t)
		if t.Strategy != recovery.NoStrategy && !t.IsZOSOnly() { // on z/OS, every strategy keeps what a recovery needs
			guarantee := t.Strategy.Guarantee()
			tasks[t.Name]["recovery guarantee for a restart"] = guarantee.Restart.Readiness.String()
			tasks[t.Name]["recovery guarantee for media recovery"] = guarantee.Media.Readiness.String()
			tasks[t.Name]["recovery guarantee for a restart with start-up damage"] = guarantee.StartupDamage.Readiness.String()
		}
	}
	return tasks
}

func sortedKeys[V any](a, b map[string]V) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}
