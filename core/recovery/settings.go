package recovery

import (
	"cmp"
	"slices"
	"time"
)

// The names of the retention settings in a task of a policy.
const (
	SettingMaxDeletes = "limits.max_deletes"
	SettingMaxPercent = "limits.max_percent"
	SettingWindow     = "recovery_window"
	SettingUnsaved    = "unsaved"
	SettingKeepNewest = "keep_newest"
	SettingMargin     = "margin"
	SettingStrategy   = "strategy"
)

// The values of the limits that limit nothing. A policy cannot have a limit of 0, and a target block
// cannot remove a limit of its policy.
const (
	NoMaxDeletes = 1_000_000
	NoMaxPercent = 100
)

// AdvisedWindow is the recovery window that advice gives a target without one. It suits a weekly backup,
// even if one of them fails.
const AdvisedWindow = 16 * 24 * time.Hour

// settings is the only list of the retention settings that advice may relax, in the order of its edits.
// The recovery window is not among them, because a shorter one frees no log that has been promised.
var settings = []Setting{
	newLimit(SettingMaxDeletes, func(r *RetentionRule) *int { return &r.MaxDeletes }, NoMaxDeletes),
	newLimit(SettingMaxPercent, func(r *RetentionRule) *int { return &r.MaxPercent }, NoMaxPercent),
	newSetting(SettingUnsaved, func(r *RetentionRule) *Unsaved { return &r.Unsaved }, isLower),
	newSetting(SettingKeepNewest, func(r *RetentionRule) *int { return &r.KeepNewest }, isHigher),
	newSetting(SettingMargin, func(r *RetentionRule) *int { return &r.Margin }, isHigher),
	newSetting(SettingStrategy, func(r *RetentionRule) *Strategy { return &r.Strategy }, isLower),
}

// Setting is a field of [RetentionRule] whose values keep more or less log on the system.
type Setting struct {
	Name string
	// NoLimit is the value with which a policy lifts a limit on the deletions of one run. A rule has 0
	// for that. NoLimit is 0 if the setting is not such a limit.
	NoLimit int

	// Value returns the setting's value in r: an int, an [Unsaved] or a [Strategy].
	Value func(r RetentionRule) any
	// With returns r with another value, which must have the type that Value returns.
	With func(r RetentionRule, value any) RetentionRule
	// KeepsMore reports whether the setting's value in a keeps more log on the system than that in b.
	KeepsMore func(a, b RetentionRule) bool
}

// Settings returns all retention settings.
func Settings() []Setting { return slices.Clone(settings) }

// FindSetting returns the retention setting with a name, or false.
func FindSetting(name string) (Setting, bool) {
	i := slices.IndexFunc(settings, func(s Setting) bool { return s.Name == name })
	if i < 0 {
		return Setting{}, false
	}
	return settings[i], true
}

// IsLimit reports whether s limits the deletions of one run. It then only postpones a delete.
func (s Setting) IsLimit() bool { return s.NoLimit > 0 }

func newSetting[T any](name string, field func(*RetentionRule) *T, keepsMore func(a, b T) bool) Setting {
	return Setting{
		Name:  name,
		Value: func(r RetentionRule) any { return *field(&r) },
		With: func(r RetentionRule, value any) RetentionRule {
			*field(&r) = value.(T)
			return r
		},
		KeepsMore: func(a, b RetentionRule) bool { return keepsMore(*field(&a), *field(&b)) },
	}
}

func newLimit(name string, field func(*RetentionRule) *int, noLimit int) Setting {
	s := newSetting(name, field, func(a, b int) bool { return a > 0 && (b == 0 || a < b) })
	s.NoLimit = noLimit
	return s
}

func isHigher[T cmp.Ordered](a, b T) bool { return a > b }
func isLower[T cmp.Ordered](a, b T) bool  { return a < b }

// ExceedsMaxPercent reports whether MaxPercent forbids one run to delete so many of the segments that are present.
func (r RetentionRule) ExceedsMaxPercent(deletes, present int) bool {
	return r.MaxPercent > 0 && deletes*100 > r.MaxPercent*present
}

// TightenedTo returns r with each setting of other that keeps more log on the system.
func (r RetentionRule) TightenedTo(other RetentionRule) RetentionRule {
	if r.keepsWindowOnSystem() || other.keepsWindowOnSystem() {
		r.HasStore = false
	}
	r.RecoveryWindow = max(r.RecoveryWindow, other.RecoveryWindow)
	for _, s := range settings {
		if s.KeepsMore(other, r) {
			r = s.With(r, s.Value(other))
		}
	}
	return r
}

// RelaxedTo returns r with each setting that a [Step] with the rule relaxed has changed.
func (r RetentionRule) RelaxedTo(relaxed RetentionRule) RetentionRule {
	if relaxed.ArchivesWindow() {
		r = r.withStore()
	}
	for _, s := range settings {
		isUnchanged := s.IsLimit() && s.Value(relaxed) != 0 // a step can only lift a limit
		if !isUnchanged && s.KeepsMore(r, relaxed) {
			r = s.With(r, s.Value(relaxed))
		}
	}
	return r
}
