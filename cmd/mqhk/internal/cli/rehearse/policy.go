package rehearse

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// tasksFor returns the variant of a policy to rehearse, with only the tasks to rehearse, and the
// target or platform for which they were chosen. A policy may have different tasks and settings
// for different targets, which must not be mixed.
func (s *scenario) tasksFor(variants []policies.Policy, config *policies.Configuration) (_ policies.Policy, subject string) {
	on := func(target mq.Target) policies.Policy {
		p := withoutFileTasks(policies.For(variants, target.Name)[0])
		p.Tasks = slices.DeleteFunc(p.Tasks, func(t policies.Task) bool { return !t.Selects(target) })
		if !p.Bundled { // the trial has no other policy from which to inherit
			target.RecoveryWindow, _ = config.RecoveryWindowOf(target)
			for i, task := range p.Tasks {
				p.Tasks[i] = task.On(target)
			}
		}
		return p
	}
	if s.Like != nil {
		return on(mq.Target{Name: s.Like.Target, Platform: s.Platform}), s.Like.Target
	}
	var exception policies.Policy // it counts only if every target has a block
	for _, target := range config.Targets {
		switch p := on(target.Target); {
		case target.Platform != s.Platform || len(p.Tasks) == 0:
		case p.Target == "":
			return p, target.Name
		case exception.Target == "":
			exception = p
		}
	}
	if exception.Target != "" {
		return exception, exception.Target
	}
	p := withoutFileTasks(variants[0])
	p.Tasks = tasksOnPlatform(p, s.Platform)
	return p, "platform " + string(s.Platform)
}

// withoutFileTasks returns a copy of p without the tasks that do not affect the log.
func withoutFileTasks(p policies.Policy) policies.Policy {
	p.Tasks = slices.DeleteFunc(slices.Clone(p.Tasks), policies.Task.IsForFiles)
	return p
}

// useImageSettings gives the tasks of a bundled policy the image settings that the site wrote
// for the target of --like. They would remain if the site's policy extended this one.
func (r *result) useImageSettings(tasks []policies.Task) {
	for _, own := range r.Like.tasks {
		i := slices.IndexFunc(tasks, func(t policies.Task) bool { return t.Plugin == own.Plugin })
		if i < 0 {
			continue
		}
		for _, name := range []string{"record_images", "images_when_behind", "lag_warning_age"} {
			var found bool
			tasks[i].Config, found = tasks[i].Config.Override(own.Config, name)
			note := fmt.Sprintf("The bundled policies ran with %s = %v, as in your task %s.", name, own.Config.Get(name), own.Name)
			if found && !slices.Contains(r.Notes, note) {
				r.Notes = append(r.Notes, note)
			}
		}
	}
}

// tasksOnPlatform returns the tasks of p that can match a target on the platform.
func tasksOnPlatform(p policies.Policy, platform mq.Platform) []policies.Task {
	return slices.DeleteFunc(slices.Clone(p.Tasks), func(t policies.Task) bool {
		return !slices.ContainsFunc(t.Targets, func(pattern string) bool {
			platformPattern, _, _ := strings.Cut(pattern, "/")
			matches, _ := path.Match(platformPattern, string(platform)) // patterns were validated
			return matches
		})
	})
}

// adaptPolicy returns a copy of p that applies its tasks to the simulated target.
func adaptPolicy(p policies.Policy) policies.Policy {
	p = p.WithTargets("*/" + targetName)
	tasks := p.Tasks
	// A task without a schedule runs when the bundled policies do.
	nightly := policies.Bundled(policies.Checks{})[0].Schedule
	for i := range tasks {
		schedule := *nightly
		if own := p.ScheduleOf(tasks[i]); own != nil {
			schedule = *own
		}
		// The simulated disk is unlimited, so a trigger would never fire.
		schedule.Mode = policies.Apply
		schedule.Trigger = nil
		tasks[i].Schedule = &schedule
		// Without a stated window, the trial would delete nothing, and there would be nothing to compare.
		tasks[i].HasWindow = tasks[i].UsesStrategy()
	}
	p.StoreTasks = slices.Clone(p.StoreTasks)
	for i, t := range p.StoreTasks {
		if t.Operation == policies.PruneStore {
			p.StoreTasks[i].Schedule.Mode = policies.Apply
		}
	}
	return p
}

// storeNames returns the names of the stores that p uses.
func storeNames(p policies.Policy) []string {
	var names []string
	for _, t := range p.AllTasks() {
		if t.Store != "" && !slices.Contains(names, t.Store) {
			names = append(names, t.Store)
		}
	}
	return names
}
