package run

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// The tests use the IBM i fixture; see journal_fixture_test.go for it and for the
// policies that they run by name, such as "unsaved".

// history returns the ledger's observation history for ORDERS as comma-separated rows,
// without the header.
func (s *journalFixture) history() string {
	s.t.Helper()
	response, err := s.ledger.Query(s.t.Context(), mq.Query{Language: mq.History, QueueManager: "ORDERS", Text: observe.SegmentsQuery})
	s.must(err)
	_, lines, _ := strings.Cut(string(response.Body), "\n")
	return lines
}

// A dry run through Run stores in the ledger the recovery points and the time since which
// each segment has been unneeded. A dry run through Plan stores nothing.
func TestSnapshotsAreRecorded(t *testing.T) {
	fixture := newJournalFixture(t, 30)
	fixture.runCommands(changeReceiver, recordImages)
	if _, err := Plan(t.Context(), fixture.options(connect.Plan, "unsaved")); err != nil {
		t.Fatal(err)
	}
	if known, err := fixture.ledger.HasObserved(t.Context(), "ORDERS"); err != nil || known || fixture.history() != "" {
		t.Fatalf("Plan wrote to the ledger: %v\n%s", err, fixture.history())
	}
	fixture.run(connect.Plan, "unsaved")
	planned := fixture.history()
	for _, kind := range []string{"restart", "media", "unneeded"} {
		if !strings.Contains(planned, ","+kind+",") {
			t.Errorf("the recorded dry run has no %s row:\n%s", kind, planned)
		}
	}
	unneeded := strings.Count(planned, ",unneeded,")
	rec := fixture.run(connect.Apply, "unsaved")
	if left := strings.Count(fixture.history(), ",unneeded,"); rec.Targets[0].ReadBack.Deleted == 0 || left != unneeded-rec.Targets[0].ReadBack.Deleted {
		t.Errorf("%d of %d were deleted, and %d are still recorded", rec.Targets[0].ReadBack.Deleted, unneeded, left)
	}
}
