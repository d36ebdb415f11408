package run

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/store/dirstore"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/agent/platform/multi"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
)

// runWithStrictStore runs a policy with a store that does not set same_filesystem. prefix
// is the connection's command prefix.
func (s *extentSite) runWithStrictStore(mode connect.Mode, prefix []string) record.Record {
	s.t.Helper()
	strict, err := dirstore.New(dirstore.Config{Name: "vault", Path: s.storeDir})
	s.must(err)
	o := s.options(mode, "saved")
	o.Keepers = map[string]store.Store{"vault": strict}
	dial := multi.Dial(local.New(local.Settings{Bin: s.host.Bin, DataRoot: s.host.Root, Timeout: time.Minute, Prefix: prefix}))
	o.Gate = connect.New(mode, map[string]connect.Dialer{s.target.Name: connect.Hosted(dial, Knowledge{s.ledger, o.Keepers})})
	rec, err := Run(s.t.Context(), o)
	s.must(err)
	return rec
}

// A plan reports a store that would reject its copies and counts the deletes that depend
// on them as waiting. An apply skips them, with a single finding.
func TestUnusableStoreIsReported(t *testing.T) {
	checkReported := func(target record.Target) {
		t.Helper()
		var messages []string
		for _, f := range target.Findings {
			if f.Code == finding.StoreUnfit {
				messages = append(messages, f.Text)
			}
		}
		if len(messages) != 1 || !strings.Contains(messages[0], "file system of the log") {
			t.Errorf("findings %v, want one about the unusable store", target.Findings)
		}
		if target.Totals.Waiting != target.Totals.Delete || target.Totals.BytesWaiting != target.Totals.BytesFreed || target.Totals.Delete == 0 {
			t.Errorf("totals %+v", target.Totals)
		}
	}
	s := newExtentSite(t, restartOldest())
	checkReported(s.runWithStrictStore(connect.Plan, nil).Targets[0])
	applied := s.runWithStrictStore(connect.Apply, nil).Targets[0]
	checkReported(applied)
	if got, want := extentOutcomes(applied), forExtents(100, 111, "archive N skipped", "delete N skipped"); got != want {
		t.Errorf("actions\n%s\nwant\n%s", got, want)
	}
	s.checkExtents(100, 130)
	if entries, err := os.ReadDir(s.storeDir); err == nil {
		t.Errorf("the store was made: %v", entries)
	}

	// The file system of a log in a container is unknown.
	for _, f := range s.runWithStrictStore(connect.Plan, []string{"env"}).Targets[0].Findings {
		if f.Code == finding.StoreUnfit {
			t.Errorf("in a container: %s", f.Text)
		}
	}
}
