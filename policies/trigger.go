package policies

import (
	"fmt"
	"slices"
	"time"
)

// Trigger starts a task ahead of its schedule on a target whose log file system or
// auxiliary storage pool (ASP) is filling up.
type Trigger struct {
	UsedPercent int           // usage at or above which the task runs
	CheckEvery  time.Duration // how often the usage is read
	MinInterval time.Duration // minimum time since the task's previous run on the target
	// where the trigger is defined, for diagnostics
	At Position
}

// String describes the trigger.
func (t *Trigger) String() string {
	return fmt.Sprintf("when the log file system or ASP is at least %d%% full (checked every %s, at least %s after the previous run)",
		t.UsedPercent, formatDuration(t.CheckEvery), formatDuration(t.MinInterval))
}

// TriggerOf returns the trigger of the task's schedule. It returns nil if there is none,
// or if the task runs only on z/OS, where mqhk reads no disk usage.
func (p Policy) TriggerOf(t Task) *Trigger {
	if s := p.ScheduleOf(t); s != nil && !t.isZOSOnly() {
		return s.Trigger
	}
	return nil
}

// readTrigger reads the trigger block of the schedule block b. It returns nil if there is
// none.
func (r *reader) readTrigger(schedule *block) *Trigger {
	raw := schedule.single("trigger")
	if raw == nil {
		return nil
	}
	b := openBlock(r.source, raw, r.diags)
	if b == nil {
		return nil
	}
	b.require("used_percent", "write used_percent = 85")
	t := &Trigger{UsedPercent: b.count("used_percent"), CheckEvery: b.duration("check_every"), MinInterval: b.duration("min_interval"), At: b.at}
	if t.CheckEvery%time.Second != 0 {
		r.diags.add(b.pos("check_every"), "invalid interval", "fractions of a second are not supported")
	}
	b.finish()
	return t
}

// checkTriggers reports the triggers of p that only tasks for z/OS would use.
func (r *reader) checkTriggers(p Policy) {
	var reported []*Trigger
	for _, t := range p.Tasks {
		s := p.ScheduleOf(t)
		if s == nil || s.Trigger == nil || slices.Contains(reported, s.Trigger) ||
			slices.ContainsFunc(p.Tasks, func(other Task) bool { return p.TriggerOf(other) == s.Trigger }) {
			continue
		}
		reported = append(reported, s.Trigger)
		r.diags.add(s.Trigger.At, "trigger not supported on z/OS",
			"task %q runs only on z/OS, which has no log file system or ASP to check; remove the trigger and run the task more often", t.Name)
	}
}
