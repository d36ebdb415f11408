package fleet

import (
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// backup is the last backup of an object, as far as a run knew.
type backup struct {
	kind      string // of the object
	object    string
	at        time.Time     // by the clock of [record.Watch]
	lateAfter time.Duration // 0 unless the task takes these backups itself
}

// backupsOf returns the backups that a task has seen or taken at the given time.
func backupsOf(t record.Target, at time.Time) []backup {
	var backups []backup
	for _, g := range t.Gauges {
		if g.Attribute != sdk.AttributeBackupAge || g.Metric.Name == "" {
			continue
		}
		limits := valuesByName(t, sdk.Gauge{Kind: g.Kind, Attribute: sdk.AttributeBackupLateAfter})
		times := eventTimes(t, g, at)
		for _, name := range slices.Sorted(maps.Keys(times)) {
			backups = append(backups, backup{g.Kind, name, times[name], time.Duration(limits[name]) * time.Second})
		}
	}
	return backups
}

// lateBackups returns what a run of the task would find now, if no other backup has been taken.
// last is the task's last run, and newest that of any task with its plugin.
func lateBackups(last, newest *Run, now time.Time) []finding.Finding {
	var findings []finding.Finding
	for _, b := range last.backups {
		i := slices.IndexFunc(newest.backups, func(other backup) bool { return other.object == b.object })
		if i >= 0 {
			b.at = newest.backups[i].at
		}
		age := now.Sub(b.at)
		if b.lateAfter == 0 || age < b.lateAfter {
			continue
		}
		f := finding.New(finding.BackupLate, "%s: its last known backup ended at %s, and is late after %s",
			b.object, monitor.FormatTime(b.at), humanize.Duration(b.lateAfter))
		findings = append(findings, f.About(b.object).WithBackupAge(age))
	}
	return findings
}
