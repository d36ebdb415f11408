package policies

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Policy defines which tasks run on which targets, and when.
//
// A policy with target blocks is loaded as several values of the same name, its variants. The first
// is for the targets without a block, and one follows for each block. The tasks of a variant have
// the resolved settings, and match only the targets of that variant. So code that selects tasks with
// [Task.Matches] always gets the settings of its target, and need not know of blocks.
type Policy struct {
	Name        string
	Target      string      // the label of the target block that this variant includes, or ""
	Description string      // optional
	Schedule    *Schedule   // nil for manual runs only
	Tasks       []Task      // in file order; there is at least one
	StoreTasks  []StoreTask // scheduled verification and pruning of the stores
	Bundled     bool        // built into mqhk
	External    bool        // from a file that was named, and is not part of the configuration
	// Warnings are about the target names of an external policy. The others are in [Configuration].
	Warnings Diagnostics
	// Extends names the bundled policy from which the tasks were copied, if any. The
	// other fields hold the effective settings.
	Extends string
	// where the policy is defined, for diagnostics
	At Position

	mode      Mode     // of the tasks that set none
	targets   []string // the targets argument, which restricts all tasks
	exclude   []string // the exclude argument, which each task includes in its own
	extendsAt Position // position of the extends argument

	names     []targetName // see [Configuration.UnknownNames]
	elsewhere []mq.Target

	scope       scope
	written     *block  // the policy block, in which extends has been resolved
	targetBlock *block  // nil if Target is empty
	general     *Policy // the first variant; nil if Target is empty
}

// Task runs one plugin on the targets that match its patterns.
type Task struct {
	Plugin     string
	Name       string            // unique within its policy
	Targets    []string          `hcl:"targets"`     // patterns of the form platform/name
	Exclude    []string          `hcl:"exclude"`     // patterns of the same form, its own and the policy's; they override Targets
	Strategy   recovery.Strategy `hcl:"strategy"`    // which recoveries must be possible without a restore; NoStrategy if it has no effect
	Store      string            `hcl:"store"`       // store name; empty for none
	Margin     int               `hcl:"margin"`      // segments to keep before the oldest one that a recovery needs
	KeepNewest int               `hcl:"keep_newest"` // newest segments that are always kept
	Unsaved    recovery.Unsaved  `hcl:"unsaved"`     // what to do with an unneeded segment that has no saved copy
	// RecoveryWindow is its own or else the policy's; see [recovery.RetentionRule].
	RecoveryWindow time.Duration `hcl:"recovery_window"`
	// HasWindow is set if the task or its policy states a RecoveryWindow, which may be "0s".
	HasWindow bool
	// TrustErrorLog allows deletion when the recovery points are known only from the
	// queue manager's error log.
	TrustErrorLog bool `hcl:"trust_error_log"`
	// Directories lists further directories in which the plugin may delete and save files.
	Directories []string `hcl:"directories"`
	// UsesTranscripts lets a task for files match a transcript; see [Task.Matches].
	UsesTranscripts bool
	Limits          Limits
	Schedule        *Schedule // if not nil, replaces the policy's schedule; it includes the policy's blackouts
	Config          Settings  // plugin settings; decode with DecodeConfig
	// Allow lists the only actions that the plugin may plan. It comes from the task's
	// allow argument or, if there is none, from the plugin's default.
	Allow Capabilities
	// where the task is defined, for diagnostics
	At Position

	scope         scope              // of its variant of the policy
	mode          Mode               // its own or else the policy's; see [Policy.ModeOf]
	traits        PluginTraits       // of its plugin
	defaultAllow  Capabilities       // value of Allow when there is no allow argument
	args          map[string]setting // for the positions in diagnostics
	sources       []Task             // of a store task: the tasks on whose targets it runs
	inheritedFrom string             // the bundled policy from which extends copied the task, if any

	hasExternalStore  bool // mqhk cannot copy to its store
	windowIsForTarget bool // a target block sets RecoveryWindow
}

// Limits restricts how much one run may delete.
type Limits struct {
	MaxDeletes int `hcl:"max_deletes"` // number of segments; 0 means no limit
	MaxPercent int `hcl:"max_percent"` // percentage of the segments on the system; 0 means no limit
}

// On returns the task as it runs on a target. Outside z/OS, a task that states no recovery window takes
// the longest window of the target's other tasks.
func (t Task) On(target mq.Target) Task {
	if t.UsesStrategy() && !t.HasWindow && target.Platform != mq.ZOS {
		t.RecoveryWindow = max(t.RecoveryWindow, target.RecoveryWindow)
	}
	return t
}

// RetentionRule returns the task's retention settings for package recovery.
func (t Task) RetentionRule() recovery.RetentionRule {
	rule := recovery.RetentionRule{
		Strategy:   t.Strategy,
		Margin:     t.Margin,
		KeepNewest: t.KeepNewest,
		Unsaved:    t.Unsaved,
		MaxDeletes: t.Limits.MaxDeletes,
		MaxPercent: t.Limits.MaxPercent,

		Store:             t.Store,
		TrustErrorLog:     t.TrustErrorLog,
		RecoveryWindow:    t.RecoveryWindow,
		WindowIsForTarget: t.windowIsForTarget,

		DeletesUnlisted: t.Allow.Has(Capability{Kind: AllowDeleteUnlistedArchiveLogs}),
	}
	rule.HasStore = rule.RecoveryWindow > 0 && t.Store != "" && !t.hasExternalStore && t.Allow.Has(Capability{Kind: AllowArchive})
	return rule
}

// AllowOverride returns the task's capabilities if they differ from the plugin's default,
// and nil otherwise.
func (t Task) AllowOverride() Capabilities {
	if t.Allow.equivalent(t.defaultAllow) {
		return nil
	}
	return t.Allow
}

// ScheduleOf returns the task's own schedule, or else the policy's, which may be nil.
func (p Policy) ScheduleOf(t Task) *Schedule {
	if t.Schedule != nil {
		return t.Schedule
	}
	return p.Schedule
}

// IsInModePlan reports whether the tasks of p are in mode plan unless they set another.
func (p Policy) IsInModePlan() bool { return p.mode == Plan }

// ModeOf returns the mode of a task or store task of p, whether or not it has a schedule.
func (p Policy) ModeOf(t Task) Mode {
	if s := p.ScheduleOf(t); s != nil {
		return s.Mode
	}
	return cmp.Or(t.mode, Plan)
}

// Mode selects whether a task may change its targets.
type Mode string

// The modes. Plan is the default.
const (
	Plan  Mode = "plan"
	Apply Mode = "apply"
)

// Schedule defines when a policy or task runs.
type Schedule struct {
	Cron          string        `hcl:"cron"`     // cron expression; validated by the function in Checks.Cron
	Timezone      string        `hcl:"timezone"` // Area/City or UTC
	Mode          Mode          // of the policy, task or store task that has the schedule
	CatchUpWithin time.Duration `hcl:"catch_up_within"` // how late a missed run may still start
	Jitter        time.Duration `hcl:"jitter"`          // maximum start delay
	Timeout       time.Duration `hcl:"timeout"`         // maximum duration of one run
	Retries       int           `hcl:"retries"`         // repetitions of a run that could not reach its target or start its plugin
	Blackouts     []Blackout    // periods in which no apply starts
	Trigger       *Trigger      // optional; see [Policy.TriggerOf]
	// where the schedule is defined, for diagnostics
	At Position
}

const defaultRetries = 3

// DefaultTimeout limits scheduled and manual runs if the policy sets no timeout.
const DefaultTimeout = 2 * time.Hour

// UnmatchedTasks returns the names of the tasks that deserve a warning because they match
// none of the targets. A bundled policy has a task for each platform, and few installations
// use all platforms. The tasks of a bundled policy, or of one that extends it, are
// therefore listed only if none of them matches.
func (p Policy) UnmatchedTasks(targets []mq.Target) []string {
	if p.Target != "" { // the first variant answers for all
		return nil
	}
	var names []string
	for _, task := range p.Tasks {
		task.scope = scope{}
		if !slices.ContainsFunc(targets, task.Matches) {
			names = append(names, task.Name)
		}
	}
	if (p.Bundled || p.Extends != "") && len(names) < len(p.Tasks) {
		return nil
	}
	return names
}

// Trigger starts a task ahead of its schedule on a target whose log file system or
// auxiliary storage pool (ASP) is filling up.
type Trigger struct {
	UsedPercent int           `hcl:"used_percent"` // usage at or above which the task runs
	CheckEvery  time.Duration `hcl:"check_every"`  // how often the usage is read
	MinInterval time.Duration `hcl:"min_interval"` // minimum time since the task's previous run on the target
	// where the trigger is defined, for diagnostics
	At Position
}

// String describes the trigger.
func (t *Trigger) String() string {
	return fmt.Sprintf("when the log file system or ASP is at least %d%% full (checked every %s, at least %s after the previous run)",
		t.UsedPercent, humanize.Duration(t.CheckEvery), humanize.Duration(t.MinInterval))
}

// DefaultWatchInterval is how often the agent watches a target, unless a trigger sets check_every.
const DefaultWatchInterval = 5 * time.Minute

var defaultTrigger = Trigger{UsedPercent: 80, CheckEvery: DefaultWatchInterval, MinInterval: DefaultWatchInterval}

// TriggerOf returns the trigger of the task's schedule, or the default for a scheduled task
// that manages a log. It returns nil for a task that runs only on z/OS, where mqhk reads no
// disk usage. A task for files frees no log, so it leaves the trigger of its policy to those that do.
func (p Policy) TriggerOf(t Task) *Trigger {
	s := p.ScheduleOf(t)
	switch {
	case s == nil || t.IsZOSOnly() || t.IsForFiles() && t.Schedule == nil && slices.ContainsFunc(p.Tasks, Task.UsesStrategy):
		return nil
	case s.Trigger == nil && t.UsesStrategy():
		return new(defaultTrigger)
	}
	return s.Trigger
}

// StoreOperation is an operation on the copies in the stores. It is named after its
// subcommand of mqhk archive.
type StoreOperation string

// The operations that can be scheduled.
const (
	VerifyStore StoreOperation = "verify"
	PruneStore  StoreOperation = "prune"
)

// StoreTask schedules an operation on the archived copies of a policy's targets.
type StoreTask struct {
	Operation StoreOperation
	Store     string // empty for all stores
	Schedule  Schedule
	// where the task is defined, for diagnostics
	At Position
}

// Name returns the name of the task in logs and in the ledger, such as "store-verify" or
// "store-prune-vault".
func (t StoreTask) Name() string {
	if t.Store == "" {
		return "store-" + string(t.Operation)
	}
	return "store-" + string(t.Operation) + "-" + t.Store
}

// AsTask returns the name, targets and schedule of a store task of p as a Task, which has
// no plugin. Its targets are those of p's tasks, except those for z/OS, which uses no stores.
// A prune also leaves out the tasks that override the mode with plan, and those for files.
func (p Policy) AsTask(s StoreTask) Task {
	task := Task{Name: s.Name(), Store: s.Store, Schedule: &s.Schedule, At: s.At, scope: p.scope}
	for _, t := range p.Tasks {
		isPaused := p.mode == Apply && p.ModeOf(t) == Plan
		if !t.IsZOSOnly() && (!isPaused && !t.IsForFiles() || s.Operation != PruneStore) {
			task.Targets = append(task.Targets, narrowTargets([]string{"ibmi/*", "multiplatforms/*"}, t.Targets)...)
			task.sources = append(task.sources, t)
		}
	}
	for i, source := range task.sources {
		if i == 0 {
			task.Exclude = slices.Clone(source.Exclude)
		}
		task.Exclude = slices.DeleteFunc(task.Exclude, func(pattern string) bool { return !slices.Contains(source.Exclude, pattern) })
	}
	slices.Sort(task.Targets)
	task.Targets = slices.Compact(task.Targets)
	return task
}

// AllTasks returns the tasks of p, followed by its store tasks; see [Policy.AsTask].
func (p Policy) AllTasks() []Task {
	all := slices.Clone(p.Tasks)
	for _, t := range p.StoreTasks {
		all = append(all, p.AsTask(t))
	}
	return all
}

// Objection returns why p keeps an agent from applying a task of another policy on a target now,
// or "". A change freeze is meant for the target, so it must not depend on which policy runs.
// prune is nil for a task of a plugin.
func (p Policy) Objection(applied Task, prune *StoreTask, target mq.Target, now time.Time) string {
	for _, task := range p.Tasks {
		settings := p.ScheduleOf(task)
		isSameWork := task.Program() == applied.Program() || prune != nil && task.UsesStrategy()
		if !task.Matches(target) || !isSameWork || settings == nil || settings.Mode != Apply {
			continue
		}
		if window, inBlackout := settings.BlackoutAt(now); inBlackout {
			return fmt.Sprintf("policy %s has the blackout %s", p.Name, window)
		}
	}
	return ""
}

// Prunes reports whether p schedules a prune of a target's copies in a store, in mode apply.
func (p Policy) Prunes(target mq.Target, store string) bool {
	return slices.ContainsFunc(p.StoreTasks, func(s StoreTask) bool { return s.Prunes(store) && p.AsTask(s).Matches(target) })
}

// LooksAfter reports whether p names a store for a target only in a store task, as it would a
// mirror or a former store. The default prune of another target's store does not count.
func (p Policy) LooksAfter(target mq.Target, store string) bool {
	if slices.ContainsFunc(p.Tasks, func(t Task) bool { return t.Store == store && t.Matches(target) }) {
		return false
	}
	return slices.ContainsFunc(p.StoreTasks, func(s StoreTask) bool {
		mayBeDefault := s.Operation == PruneStore && slices.Contains(p.usedStores(), store)
		return s.Store == store && !mayBeDefault && p.AsTask(s).Matches(target)
	})
}

// Prunes reports whether t deletes copies from the named store.
func (t StoreTask) Prunes(store string) bool {
	return t.Operation == PruneStore && t.Schedule.Mode == Apply && (t.Store == "" || t.Store == store)
}

// Keeper is a policy that keeps all copies of a target, because it archives that target's segments
// in mode apply and never prunes them.
type Keeper struct{ Policy, Target string }

// FindKeeper returns a policy that forbids to prune a store. The targets are the instances of one
// queue manager. An empty store stands for any.
//
// A segment is deleted once it has a copy in any store. So if a task archives to this store, it
// may have the only copies of segments that a policy with another store wants to keep.
func FindKeeper(list []Policy, store string, targets ...mq.Target) (Keeper, bool) {
	isFilled := slices.ContainsFunc(targets, func(target mq.Target) bool {
		return slices.ContainsFunc(list, func(p Policy) bool { return slices.Contains(p.archivesTo(target), store) })
	})
	for _, target := range targets {
		for _, p := range list {
			for _, used := range p.archivesTo(target) {
				isPruned := slices.ContainsFunc(p.StoreTasks, func(s StoreTask) bool { return s.Prunes(used) })
				if !isPruned && (store == "" || store == used || isFilled) {
					return Keeper{Policy: p.Name, Target: target.Name}, true
				}
			}
		}
	}
	return Keeper{}, false
}

// archivesTo returns the stores to which p archives a target's segments in mode apply.
func (p Policy) archivesTo(target mq.Target) (stores []string) {
	for _, t := range p.Tasks {
		if p.ModeOf(t) == Apply && t.NeedsStore() && t.Matches(target) {
			stores = append(stores, t.Store)
		}
	}
	return stores
}

// Names reports whether p selects a target by its exact name, in "targets" or with a target block.
func (p Policy) Names(target string) bool {
	isExact := func(pattern string) bool { return withoutPlatform(pattern) == target }
	return p.Target == target || slices.ContainsFunc(p.Tasks, func(t Task) bool { return slices.ContainsFunc(t.Targets, isExact) })
}

// usedStores returns the sorted names of the stores that the tasks of p archive segments to.
func (p Policy) usedStores() []string {
	names := mapSlice(slices.DeleteFunc(slices.Clone(p.Tasks), Task.IsForFiles), func(t Task) string { return t.Store })
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
}

// NeedsStore reports whether the task deletes segments only after it has archived them.
func (t Task) NeedsStore() bool {
	return t.UsesStrategy() && !t.IsZOSOnly() && (t.Unsaved == recovery.SaveUnsaved || t.Strategy > recovery.Conservative)
}

// UsesStrategy reports whether the task decides which segments to keep. A task that withholds
// these actions from a plugin that has them by default still decides, and constrains the others.
func (t Task) UsesStrategy() bool {
	kinds := Actions(AllowDelete, AllowArchive, AllowMarkArchived, AllowDeleteArchiveLogs, AllowMigrateArchiveLogs)
	return !t.traits.RunsScript && slices.ContainsFunc(kinds, t.hasOrWithholds)
}

// hasOrWithholds reports whether the task has c, or would have it without an allow argument.
func (t Task) hasOrWithholds(c Capability) bool {
	return t.Allow.Has(c) || t.defaultAllow.Has(c)
}

// MayDelete reports whether the task allows its plugin to remove segments, directly or
// by telling the queue manager that it may remove them.
func (t Task) MayDelete() bool {
	return slices.ContainsFunc(Actions(
		AllowDelete, AllowMarkArchived, AllowDeleteArchiveLogs, AllowMigrateArchiveLogs), t.Allow.Has)
}

// BacksUp reports whether the task has a plugin that takes backups, or on
// z/OS checks the noted backups of page sets.
func (t Task) BacksUp() bool {
	return t.traits.BacksUp || t.UsesStrategy() && t.IsZOSOnly()
}

// ReportsRecovery reports whether the task's plugin declares that it says if its objects can be recovered.
func (t Task) ReportsRecovery() bool { return t.traits.ReportsRecovery }

// Script returns the file name of the script that the task runs, and whether it runs one.
func (t Task) Script() (string, bool) {
	command, _ := t.Config.Get(sdk.SettingCommand).([]string)
	if !t.traits.RunsScript || len(command) == 0 {
		return "", t.traits.RunsScript
	}
	return command[0], true
}

// Program names the code that the task runs, as "plugin NAME" or "script FILE". Tasks that run
// the same code do the same kind of work, and may fail in the same way.
func (t Task) Program() string {
	if name, ok := t.Script(); ok {
		return "script " + name
	}
	return "plugin " + t.Plugin
}

// IsProgram reports whether name is a result of [Task.Program].
func IsProgram(name string) bool {
	return strings.HasPrefix(name, "script ") || strings.HasPrefix(name, "plugin ")
}

// IsCustom reports whether the task runs a script, or a third-party plugin that does not manage
// the log. Such code may fail or hang at any step, so no other task ever waits for it.
func (t Task) IsCustom() bool {
	return (t.traits.RunsScript || t.traits.IsThirdParty) && !t.UsesStrategy()
}

// AllowsCommands reports whether the task allows any command.
func (t Task) AllowsCommands() bool {
	return slices.ContainsFunc(t.Allow, func(c Capability) bool { return c.Kind == AllowCommand })
}

// IsForFiles reports whether the task only deletes or saves other files than those of the log.
func (t Task) IsForFiles() bool {
	return !t.UsesStrategy() && !t.AllowsCommands() && slices.ContainsFunc(Actions(AllowDeleteFile, AllowSaveDocument), t.hasOrWithholds)
}

// IsExtra reports whether t is a task for files that came with a bundled policy. A target
// that only such tasks match counts as unmanaged.
func (p Policy) IsExtra(t Task) bool { return t.IsForFiles() && p.Extends != "" }

// Matches reports whether the task runs on a target. Transcripts are passed around, so they
// have neither FDC files nor the configuration, which contain secrets, unless the user asks.
func (t Task) Matches(target mq.Target) bool {
	return t.Selects(target) && (!target.IsTranscript || !t.IsForFiles() || t.UsesTranscripts)
}

// Selects reports whether the task's targets include a target, and nothing excludes it.
func (t Task) Selects(target mq.Target) bool {
	return t.scope.includes(target.Name) && t.hasPatternFor(target)
}

// hasPatternFor is like Selects, but ignores which variant of the policy is for the target.
func (t Task) hasPatternFor(target mq.Target) bool {
	if !target.Matches(t.Targets) || target.Matches(t.Exclude) {
		return false
	}
	return len(t.sources) == 0 || slices.ContainsFunc(t.sources, func(source Task) bool { return source.hasPatternFor(target) })
}

// WithTargets returns a copy of p whose tasks keep their settings, but run on the targets that match the patterns.
func (p Policy) WithTargets(patterns ...string) Policy {
	p.Target = ""
	p.scope = scope{}
	p.names = nil
	p.Tasks = slices.Clone(p.Tasks)
	for i := range p.Tasks {
		p.Tasks[i].Targets = patterns
		p.Tasks[i].Exclude = nil
		p.Tasks[i].scope = scope{}
	}
	return p
}

// IsIBMiOnly reports whether the task manages journal receivers.
func (t Task) IsIBMiOnly() bool { return t.Plugin == "journal" }

// IsZOSOnly reports whether the task can run only on z/OS.
func (t Task) IsZOSOnly() bool { return t.traits.OnlyZOS || selectOnlyZOS(t.Targets) }

func selectOnlyZOS(patterns []string) bool {
	return len(patterns) > 0 && !slices.ContainsFunc(patterns, func(pattern string) bool { return !strings.HasPrefix(pattern, "zos/") })
}
