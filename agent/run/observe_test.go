package run

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/mq"
)

// history returns what the ledger has recorded about earlier snapshots of ORDERS, as
// comma-separated rows without the header. The second column is the kind of row:
// "restart" or "media" for a recovery point (the log position from which a restart or a
// media recovery reads), and "backup-point".
func (s *journalFixture) history() string {
	s.t.Helper()
	response, err := s.ledger.Query(s.t.Context(), mq.Query{Language: mq.History, QueueManager: "ORDERS", Text: agentstate.SegmentsQuery})
	s.must(err)
	_, lines, _ := strings.Cut(string(response.Body), "\n")
	return lines
}

// A dry run through the function Run stores in the ledger the recovery points and the
// backup point. The function Plan stores nothing.
func TestSnapshotsAreRecorded(t *testing.T) {
	fixture := newJournalFixture(t, 12)
	fixture.runCommands(changeReceiver, recordImages)
	if _, err := Plan(t.Context(), fixture.options(connect.Plan, "unsaved")); err != nil {
		t.Fatal(err)
	}
	if known, err := fixture.ledger.HasObserved(t.Context(), "ORDERS"); err != nil || known || fixture.history() != "" {
		t.Fatalf("Plan wrote to the ledger: %v\n%s", err, fixture.history())
	}
	fixture.run(connect.Plan, "unsaved")
	afterDryRun := fixture.history()
	for _, kind := range []string{"restart", "media", "backup-point"} {
		if !strings.Contains(afterDryRun, ","+kind+",") {
			t.Errorf("the recorded dry run has no %s row:\n%s", kind, afterDryRun)
		}
	}
}
