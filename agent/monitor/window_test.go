package monitor_test

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
)

// The other cases are in tests/alarms/testdata/status_window.txtar.
func TestWindowWithoutDate(t *testing.T) {
	now := time.Date(2026, time.March, 2, 9, 0, 0, 0, time.UTC)
	for name, change := range map[string]func(*record.Target, *monitor.Evidence){
		"healthy":                func(*record.Target, *monitor.Evidence) {},
		"standby":                func(_ *record.Target, e *monitor.Evidence) { e.Watch.Standby = true },
		"cannot hold":            func(r *record.Target, _ *monitor.Evidence) { r.Recovery.Window.UsableSince = "" },
		"failed apply":           func(r *record.Target, _ *monitor.Evidence) { r.Error = "connection lost" },
		"known damage to a copy": func(r *record.Target, _ *monitor.Evidence) { r.Findings = list(finding.New(finding.CopyDamaged, "")) },
		"new damage to a copy": func(r *record.Target, _ *monitor.Evidence) {
			r.Findings = list(finding.New(finding.CopyDamaged, "").Blocking())
		},
		"logs expire": func(r *record.Target, _ *monitor.Evidence) {
			r.Findings = []finding.Finding{{Code: finding.SegmentAtRisk, Object: finding.RecoveryWindow}}
		},
	} {
		var plan record.Target
		plan.Recovery.Window = &record.Window{Seconds: 3600, UsableSince: "2026-03-02T08:00:00Z"}
		e := monitor.Evidence{Now: now, Tasks: []monitor.TaskEvidence{{Window: time.Hour, At: now, Expires: now}}}
		change(&plan, &e)
		e.Tasks[0].ReportedWindow = monitor.TaskWindow(plan)
		w := e.PresentWindow(nil)
		if w.UsableSince.IsZero() == (name == "healthy" || name == "known damage to a copy") {
			t.Errorf("%s: %s", name, w)
		}
	}
}
