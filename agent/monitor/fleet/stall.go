package fleet

import (
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
)

// stallFindings reports the runs in progress that are stuck. They are warnings, because such a run
// may still succeed.
func stallFindings(watch record.Watch, now time.Time) []Finding {
	var findings []Finding
	for _, stall := range watch.Stalls {
		if now.After(stall.Until) {
			continue
		}
		f := finding.New(finding.TaskFailed, "a run (%s) is stuck: %s", stall.By, stall.Reason).About("run in progress").
			WithRemedy("Check that host or store, and its network and mounts; see docs/guides/monitoring.md#stuck-runs.")
		f.Severity = finding.Warning
		findings = append(findings, Finding{Target: watch.Target, Finding: f})
	}
	return findings
}
