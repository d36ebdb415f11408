package fleet_test

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
)

// Without the policies, the open findings remain, and nothing seems to have been removed.
func TestPartialConfiguration(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(record.Target{Task: "removed", Findings: []finding.Finding{critical(finding.StructureFailed, "APP1")}})
		time.Sleep(30 * day)
		s.scheduled("apply")
		s.config = fleet.Config{IsPartial: true, Targets: s.config.Targets, IsMissing: func(mq.Target) bool { return false }}
		s.fleet = fleet.New(s.ledger, s.config)
		equal(s, s.expect().State, monitor.Unknown)

		s.apply(found(critical(finding.SegmentMissing, "S0000001.LOG")))
		equal(s, s.expect("SEGMENT-MISSING").Recoverability, monitor.NotRecoverable)

		s.config.Targets = nil
		s.config.IsMissing = func(mq.Target) bool { return true }
		s.expect("SEGMENT-MISSING")
	})
}
