package fleet

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

func TestDamagedCopyOfLabelledTarget(t *testing.T) {
	f := New(nil, Config{Targets: []mq.Target{{Name: "east", Manager: "QM1"}}})
	f.alarms = []ledger.Alarm{{Command: "archive verify", Target: "QM1", Store: "vault"}, {Command: "archive restore", Target: "QM1"}}
	if got := f.Status(t.Context()).Targets[0]; got.State != monitor.Critical || len(got.Findings) != 1 {
		t.Errorf("got %+v, want only the failed verification", got)
	}
}

func TestDryRunKeepsFindingAboutOtherObject(t *testing.T) {
	about := func(object string) []Finding {
		return []Finding{{Finding: finding.Finding{Code: finding.StoreUnusable, Severity: finding.Critical, Object: object}}}
	}
	var h history
	h.add(&Run{Findings: about("vault")})
	h.add(&Run{Findings: about("offsite"), dryRun: true})
	if got := h.findings(policies.Apply, time.Now()); len(got) != 2 {
		t.Errorf("got %+v, want both findings", got)
	}
}
