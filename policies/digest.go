package policies

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/recovery"
)

// This file compares policies by their meaning. [Digest] hashes a policy and [Diff] lists
// the differences between two. Both work on a policy's properties.

// property is an effective setting of a policy: its path, such as "limits max_deletes", and
// its value in policy syntax with defaults applied. Properties do not depend on
// formatting, comments or order, or on the policy's name and description.
type property struct{ path, value string }

const unsetValue = "none" // it has no quotes, unlike the string "none"

// properties returns the policy's properties, sorted by path. A schedule is attributed to
// each task that uses it, wherever it is written.
func (p Policy) properties() []property {
	var all []property
	for _, t := range p.AllTasks() {
		prefix := fmt.Sprintf("task %q ", t.Name)
		for _, prop := range p.taskProperties(t) {
			all = append(all, property{prefix + prop.path, prop.value})
		}
	}
	slices.SortStableFunc(all, func(a, b property) int { return strings.Compare(a.path, b.path) })
	return all
}

// taskProperties returns the properties of a task of p and of its schedule. Blackout
// windows and the trigger are omitted if unset, so that existing digests do not change.
func (p Policy) taskProperties(t Task) []property {
	s := p.ScheduleOf(t)
	all := append(t.properties(), s.properties()...)
	if s != nil && len(s.Blackouts) > 0 {
		var windows []string
		for _, window := range s.Blackouts {
			windows = append(windows, window.String())
		}
		slices.Sort(windows)
		all = append(all, property{"schedule blackout", quoteAll(windows)})
	}
	if trigger := p.TriggerOf(t); trigger != nil {
		all = append(all,
			property{"schedule trigger used_percent", strconv.Itoa(trigger.UsedPercent)},
			property{"schedule trigger check_every", strconv.Quote(formatDuration(trigger.CheckEvery))},
			property{"schedule trigger min_interval", strconv.Quote(formatDuration(trigger.MinInterval))})
	}
	return all
}

func (t Task) properties() []property {
	targets := slices.Clone(t.Targets)
	slices.Sort(targets)
	all := []property{
		{"plugin", strconv.Quote(t.Plugin)},
		{"targets", quoteAll(slices.Compact(targets))},
		{"strategy", strconv.Quote(t.Strategy.String())},
		{"store", quoteOrNone(t.Store)},
		{"margin", strconv.Itoa(t.Margin)},
		{"keep_newest", strconv.Itoa(t.KeepNewest)},
		{"min_age", strconv.Quote(formatDuration(t.MinAge))},
		{"unsaved", strconv.Quote(t.Unsaved.String())},
		{"limits max_deletes", countOrNone(t.Limits.MaxDeletes)},
		{"limits max_percent", countOrNone(t.Limits.MaxPercent)},
	}
	if t.TrustErrorLog { // omitted by default, so that existing digests do not change
		all = append(all, property{"trust_error_log", "true"})
	}
	if !t.Allow.equivalent(t.defaultAllow) { // also omitted by default
		all = append(all, property{"allow", t.Allow.canonical()})
	}
	for _, argument := range t.Config.arguments {
		all = append(all, property{"config " + argument.name, argument.value.canonical()})
	}
	return all
}

func (s *Schedule) properties() []property {
	if s == nil {
		return []property{{"schedule", unsetValue}}
	}
	within := unsetValue
	if s.CatchUp == Once {
		within = strconv.Quote(formatDuration(s.CatchUpWithin))
	}
	all := []property{
		{"schedule", strconv.Quote(strings.Join(strings.Fields(s.Cron), " "))},
		{"schedule timezone", strconv.Quote(s.Timezone)},
		{"schedule mode", strconv.Quote(string(s.Mode))},
		{"schedule catch_up", strconv.Quote(string(s.CatchUp))},
		{"schedule catch_up_within", within},
		{"schedule overlap", strconv.Quote(string(s.Overlap))},
		{"schedule jitter", strconv.Quote(formatDuration(s.Jitter))},
		{"schedule timeout", strconv.Quote(formatDuration(s.Timeout))},
	}
	if s.Retries != defaultRetries { // omitted by default, so that existing digests do not change
		all = append(all, property{"schedule retries", strconv.Itoa(s.Retries)})
	}
	return all
}

// canonical returns v in policy syntax. A secret is shown as its env or file call,
// because an attacker could test guesses of the secret against a digest of its value.
func (v value) canonical() string {
	switch v.kind {
	case stringValue:
		return strconv.Quote(v.text)
	case numberValue:
		return strconv.FormatInt(v.number, 10)
	case boolValue:
		return strconv.FormatBool(v.flag)
	case listValue:
		return quoteAll(v.strings())
	case secretValue:
		return v.secret.From()
	default:
		return unsetValue
	}
}

func quoteAll(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = strconv.Quote(word)
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}

func quoteOrNone(word string) string {
	if word == "" {
		return unsetValue
	}
	return strconv.Quote(word)
}

func countOrNone(n int) string {
	if n == 0 {
		return unsetValue
	}
	return strconv.Itoa(n)
}

// Digest returns the hexadecimal SHA-256 of the policy's meaning. Two policies have the
// same digest exactly when [Diff] is empty: formatting, comments, order, explicit
// defaults, name and description do not matter. Config settings are hashed as written,
// since only the plugin knows their defaults; a secret is hashed by its variable or file
// name.
func Digest(p Policy) string {
	h := sha256.New()
	io.WriteString(h, "mqhk.policy/v1\n")
	for _, prop := range p.properties() {
		fmt.Fprintf(h, "%s = %s\n", prop.path, prop.value)
	}
	return hex.EncodeToString(h.Sum(nil))
}

// Diff returns the differences in meaning between two policies, one line per setting, for
// example:
//
//	task "receivers" unsaved: "hold" -> "save"
//
// If a change of strategy affects which recoveries are possible without a restore (the
// recovery guarantees), that gets its own lines. Names and descriptions are ignored. The
// result is empty for equivalent policies.
func Diff(a, b Policy) []string {
	before, after := tasksByName(a), tasksByName(b)
	names := slices.Collect(maps.Keys(before))
	for name := range after {
		if _, both := before[name]; !both {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	var lines []string
	for _, name := range names {
		taskA, inA := before[name]
		taskB, inB := after[name]
		if inA && inB {
			lines = append(lines, diffTask(name, propertiesByPath(a, taskA), propertiesByPath(b, taskB))...)
			lines = append(lines, diffTask(name, guarantees(taskA), guarantees(taskB))...)
		} else {
			lines = append(lines, fmt.Sprintf("task %q: %s -> %s", name, describeTask(taskA, inA), describeTask(taskB, inB)))
		}
	}
	return lines
}

// diffTask compares the properties of two tasks with the same name.
func diffTask(name string, before, after map[string]string) []string {
	all := maps.Clone(before)
	maps.Copy(all, after)
	var lines []string
	for _, path := range slices.Sorted(maps.Keys(all)) {
		from, to := orNone(before, path), orNone(after, path)
		if from != to {
			lines = append(lines, fmt.Sprintf("task %q %s: %s -> %s", name, path, from, to))
		}
	}
	return lines
}

// propertiesByPath returns the properties of a task and its schedule.
func propertiesByPath(p Policy, t Task) map[string]string {
	all := map[string]string{}
	for _, prop := range p.taskProperties(t) {
		all[prop.path] = prop.value
	}
	all["allow"] = t.Allow.canonical() // include the default, which is more informative than "none"
	return all
}

// guarantees returns, for each kind of recovery, how ready the task's strategy keeps it:
// for example, "at once" or "restore first".
func guarantees(t Task) map[string]string {
	guarantee := t.Strategy.Guarantee()
	if t.isZOSArchiveTask() { // on z/OS, every strategy keeps the archive logs that a recovery needs
		guarantee = recovery.Conservative.Guarantee()
	}
	return map[string]string{
		"recovery guarantee for a restart":                      guarantee.Restart.Readiness.String(),
		"recovery guarantee for media recovery":                 guarantee.Media.Readiness.String(),
		"recovery guarantee for a restart with start-up damage": guarantee.StartupDamage.Readiness.String(),
	}
}

func tasksByName(p Policy) map[string]Task {
	tasks := make(map[string]Task, len(p.Tasks))
	for _, t := range p.AllTasks() {
		tasks[t.Name] = t
	}
	return tasks
}

// describeTask returns the text with which Diff shows a task that was added or removed.
func describeTask(t Task, exists bool) string {
	if !exists {
		return unsetValue
	}
	if t.Plugin == "" {
		return "store_task"
	}
	return "plugin " + strconv.Quote(t.Plugin)
}

func orNone(values map[string]string, path string) string {
	if value, ok := values[path]; ok {
		return value
	}
	return unsetValue
}
