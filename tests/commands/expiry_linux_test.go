package commands

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

func TestRunExpiresOldRecords(t *testing.T) {
	t.Parallel()
	f := harness.NewSite(t, "least", 1)
	f.Run("hold", "ORDERS", "--reason", "case 4711")
	f.Run("run", "--policy", f.Policy)
	f.Run("run", "--policy", f.Policy)
	// Let six weeks pass in the ledger, under the default retention.
	now := time.Now()
	l, err := ledger.Open(t.Context(), f.Path("state", service.LedgerDirName), ledger.Options{Clock: func() time.Time { return now }})
	f.Must(err)
	for range 6 {
		now = now.AddDate(0, 0, 7)
		f.Must(l.Expire(t.Context()))
	}
	runs, err := l.Runs(t.Context(), ledger.Filter{Limit: 2})
	f.Must(errors.Join(err, l.Close()))
	f.Expect(0, runs[1].ID, "history", "--all")

	harness.WriteFile(t, f.Path("mqhk.d", "ledger.hcl"), `ledger { retention = "30d" }`)
	f.Run("run", "--policy", f.Policy)
	if out := f.Run("history", "--all"); strings.Contains(out, runs[1].ID) {
		t.Errorf("run %s did not expire:\n%s", runs[1].ID, out)
	}
	f.Run("history", "verify")
	f.Expect(0, "case 4711", f.ApplyArgs()...)
}
