package service

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

// RetentionSettings returns the settings that decide which log of a target is kept, and where, in a
// form that agents can compare. The names of policies and their schedules do not count.
func (s *Session) RetentionSettings(target mq.Target) []string {
	var settings []string
	add := func(isSet bool, name string, value any) {
		if isSet {
			settings = append(settings, fmt.Sprintf("%s = %v", name, value))
		}
	}
	window := s.statedWindow(target)
	for _, policy := range s.knownPolicies() {
		for _, task := range tasksOn(target, policy) {
			if policy.ModeOf(task) != policies.Apply || !task.UsesStrategy() {
				continue
			}
			c := run.ConstraintOf(policy, task)
			add(true, "mode", policies.Apply)
			for _, setting := range recovery.Settings() {
				add(!setting.IsLimit(), setting.Name, setting.Value(c.Rule)) // a limit only postpones a delete
			}
			add(c.Rule.TrustErrorLog, "trust_error_log", true)
			add(c.Rule.DeletesUnlisted, "allow", policies.AllowDeleteUnlistedArchiveLogs)
			add(c.Generations > 0, "page_set_generations", c.Generations)
			add(task.Store != "", "store", s.describeStore(task.Store))
		}
	}
	add(window > 0, recovery.SettingWindow, humanize.Duration(window))
	slices.Sort(settings)
	return slices.Compact(settings)
}

// describeStore returns the name of a store and its location, by which hosts tell that they have the same.
func (s *Session) describeStore(name string) string {
	for _, access := range s.storeAccess {
		if access.Name == name {
			return fmt.Sprintf("%s (%s)", name, access.Location)
		}
	}
	return name
}
