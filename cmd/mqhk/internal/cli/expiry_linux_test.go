package cli

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
)

func TestRunExpiresOldRecords(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "least", 1)
	f.mqhk("hold", "ORDERS", "--reason", "case 4711")
	f.mqhk("run", "--policy", f.policy)
	f.mqhk("run", "--policy", f.policy)
	// Let six weeks pass in the ledger, under the default retention.
	now := time.Now()
	l, err := ledger.Open(t.Context(), f.path("state", service.LedgerDirName), ledger.Options{Clock: func() time.Time { return now }})
	f.must(err)
	for range 6 {
		now = now.AddDate(0, 0, 7)
		f.must(l.Expire(t.Context()))
	}
	runs, err := l.Runs(t.Context(), ledger.Filter{Limit: 2})
	f.must(errors.Join(err, l.Close()))
	f.expect(0, runs[1].ID, "history")

	writeFile(t, f.path("mqhk.d", "ledger.hcl"), `ledger { retention = "30d" }`)
	f.mqhk("run", "--policy", f.policy)
	if out := f.mqhk("history"); strings.Contains(out, runs[1].ID) {
		t.Errorf("run %s did not expire:\n%s", runs[1].ID, out)
	}
	f.mqhk("history", "verify")
	f.expect(0, "case 4711", f.applyArgs()...)
}
