package policies

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// Policy defines which tasks run on which targets, and when.
type Policy struct {
	Name        string
	Description string      // optional
	Schedule    *Schedule   // nil for manual runs only
	Tasks       []Task      // in file order; there is at least one
	StoreTasks  []StoreTask // scheduled verification and pruning of the stores
	Bundled     bool        // built into mqhk
	// Extends names the bundled policy from which the tasks were copied, if any. The
	// other fields hold the effective settings.
	Extends string
	// where the policy is defined, for diagnostics
	At Position

	extendsAt Position // position of the extends argument
}

// Task runs one plugin on the targets that match its patterns.
type Task struct {
	Plugin     string
	Name       string            // unique within its policy
	Targets    []string          // patterns of the form platform/name
	Strategy   recovery.Strategy // which recoveries must be possible without a restore; never NoStrategy
	Store      string            // store name; empty for none
	Margin     int               // segments to keep before the oldest one that a recovery needs
	KeepNewest int               // newest segments that are always kept
	MinAge     time.Duration     // how long a segment must have been unneeded before deletion
	Unsaved    recovery.Unsaved  // what to do with an unneeded segment that has no saved copy
	// TrustErrorLog allows deletion when the recovery points are known only from the
	// queue manager's error log.
	TrustErrorLog bool
	Limits        Limits
	Schedule      *Schedule // if not nil, replaces the policy's schedule; it includes the policy's blackout windows
	Config        Settings  // plugin settings; decode with DecodeConfig
	// Allow lists the only actions that the plugin may plan. It comes from the task's
	// allow argument or, if there is none, from the plugin's default.
	Allow Capabilities
	// where the task is defined, for diagnostics
	At Position

	defaultAllow  Capabilities        // value of Allow when there is no allow argument
	argPositions  map[string]Position // position of each argument, by name, for diagnostics
	inheritedFrom string              // the bundled policy from which extends copied the task, if any
}

// Limits restricts how much one run may delete.
type Limits struct {
	MaxDeletes int // number of segments; 0 means no limit
	MaxPercent int // percentage of the segments on the system; 0 means no limit
}

// RetentionRule returns the task's retention settings for package recovery.
func (t Task) RetentionRule() recovery.RetentionRule {
	return recovery.RetentionRule{
		Strategy:   t.Strategy,
		Margin:     t.Margin,
		KeepNewest: t.KeepNewest,
		MinAge:     t.MinAge,
		Unsaved:    t.Unsaved,
		MaxDeletes: t.Limits.MaxDeletes,
		MaxPercent: t.Limits.MaxPercent,

		TrustErrorLog: t.TrustErrorLog,
	}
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

// Mode selects whether a scheduled run applies its plan.
type Mode string

// Schedule modes. Plan is the default.
const (
	Plan  Mode = "plan"
	Apply Mode = "apply"
)

// CatchUp selects how missed runs are handled.
type CatchUp string

// Once replaces all missed runs with a single run; Skip drops them.
const (
	Once CatchUp = "once"
	Skip CatchUp = "skip"
)

// Overlap selects what happens when a run is due while the previous one is still running.
type Overlap string

// SkipRun drops the new run; QueueRun starts it when the previous one ends.
const (
	SkipRun  Overlap = "skip"
	QueueRun Overlap = "queue"
)

// Schedule defines when a policy or task runs.
type Schedule struct {
	Cron          string // cron expression; validated by the function in Checks.Cron
	Timezone      string // Area/City or UTC
	Mode          Mode
	CatchUp       CatchUp
	CatchUpWithin time.Duration // how late a missed run may still start; 0 if CatchUp is Skip
	Overlap       Overlap
	Jitter        time.Duration // maximum start delay
	Timeout       time.Duration // maximum duration of one run
	Retries       int           // repetitions of a run that could not reach its target or start its plugin
	Blackouts     []Blackout    // periods in which no run starts
	Trigger       *Trigger      // optional; see [Policy.TriggerOf]
	// where the schedule is defined, for diagnostics
	At Position
}

const defaultRetries = 3

// DefaultTimeout limits scheduled and manual runs if the policy sets no timeout.
const DefaultTimeout = 2 * time.Hour

// defaultCatchUpWithin is how late a missed run may still start.
const defaultCatchUpWithin = 6 * time.Hour

// UnmatchedTasks returns the names of the tasks that deserve a warning because they match
// none of the targets. A bundled policy has a task for each platform, and few installations
// use all platforms. The tasks of a bundled policy, or of one that extends it, are
// therefore listed only if none of them matches.
func (p Policy) UnmatchedTasks(targets []mq.Target) []string {
	var names []string
	for _, task := range p.Tasks {
		if !slices.ContainsFunc(targets, func(t mq.Target) bool { return t.Matches(task.Targets) }) {
			names = append(names, task.Name)
		}
	}
	if (p.Bundled || p.Extends != "") && len(names) < len(p.Tasks) {
		return nil
	}
	return names
}
