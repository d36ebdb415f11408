package run

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// An open delete is reconciled from the list of segments, if that is complete. A receiver
// whose name was reused counts as deleted.
func TestOutcomeOfOpenDelete(t *testing.T) {
	log := Journal{From: 3, To: 9, Restart: 8, Media: 7}
	incomplete := log.Inventory()
	incomplete.Open = []finding.Finding{finding.New(finding.RunStopped, "the list is incomplete")}
	withWarning := log.Inventory()
	withWarning.Open = []finding.Finding{{Severity: finding.Warning, Text: "a clock went back"}}
	existing := log.Inventory().Segments[1]
	tests := []struct {
		name        string
		snapshot    Snapshot
		id          recovery.SegmentID
		fingerprint string
		want        plugins.State
	}{
		{"gone", snapshotOf(log.Inventory()), ReceiverID(2), "attached 2 detached 3", plugins.Done},
		{"exists", snapshotOf(log.Inventory()), existing.ID, existing.Fingerprint, plugins.Failed},
		{"name reused", snapshotOf(log.Inventory()), existing.ID, "attached 1 detached 2", plugins.Done},
		{"gone, incomplete list", snapshotOf(incomplete), ReceiverID(2), "attached 2 detached 3", plugins.Unknown},
		{"name reused, incomplete list", snapshotOf(incomplete), existing.ID, "attached 1 detached 2", plugins.Unknown},
		{"exists, incomplete list", snapshotOf(incomplete), existing.ID, existing.Fingerprint, plugins.Unknown},
		{"gone, with a warning", snapshotOf(withWarning), ReceiverID(2), "attached 2 detached 3", plugins.Done},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			intent := ledger.OpenIntent{Action: plugins.Action{Kind: plugins.KindDelete, Segment: test.id, Fingerprint: test.fingerprint}}
			if got, evidence := new(applier).intentOutcome(t.Context(), intent, test.snapshot); got != test.want || evidence == "" {
				t.Errorf("%s, want %s: %s", got, test.want, evidence)
			}
		})
	}
}

func (s *testSite) deleteAction(id string) plugins.Action {
	segment := recovery.SegmentID{QueueManager: "ORDERS", Library: "QMORDERS", Name: id}
	return plugins.Action{ID: "delete-" + id, Kind: plugins.KindDelete, QueueManager: "ORDERS", Object: segment.String(), Segment: segment, Fingerprint: "of another"}
}

// The open intent of a running process is not reconciled and does not block other tasks.
func TestLiveIntentIsNotReconciled(t *testing.T) {
	s := newReadySite(t)
	receivers := s.receivers()
	lease, err := s.ledger.Claim(t.Context(), ledger.Firing{Target: "ORDERS", Task: "another", Policy: "another", Run: "alive", By: "another", For: time.Hour})
	s.must(err)
	s.must(s.ledger.Intend(t.Context(), lease, []plugins.Action{s.deleteAction(receivers[0])}))
	rec := s.run(connect.Apply, "unsaved")
	if rec.Run.Outcome != Applied || rec.Targets[0].ReadBack.Deleted == 0 {
		t.Errorf("%s, %v %s", rec.Run.Outcome, rec.Targets[0].Findings, rec.Targets[0].Error)
	}
	open, err := s.ledger.OpenIntents(t.Context(), "ORDERS")
	if err != nil || len(open) != 1 || open[0].Run != "alive" || open[0].State != "" {
		t.Errorf("%+v, %v", open, err)
	}
	s.must(s.ledger.Seen(t.Context(), lease, []plugins.Result{{Action: open[0].Action.ID, State: plugins.Skipped, Evidence: "it thought better of it"}}))
}

// An open intent stays open until a run can list the segments.
func TestIntentStaysOpenWithoutSegmentList(t *testing.T) {
	s := newReadySite(t)
	s.leaveCrashedRun(s.deleteAction(s.receivers()[0]))
	s.now = func() time.Time { return time.Now().Add(time.Hour) }
	listFails := true
	s.wrap = func(d connect.Dialer) connect.Dialer {
		w := newFaultyDialer(d)
		w.beforeQuery = func(_ int, q mq.Question) error {
			if listFails && q.Language == mq.SQL && strings.Contains(q.Text, "RECEIVER") {
				return &mq.TimedOut{Question: q, After: time.Minute}
			}
			return nil
		}
		return w
	}
	before := s.receivers()
	rec := s.run(connect.Apply, "unsaved")
	open, err := s.ledger.OpenIntents(t.Context(), "ORDERS")
	if err != nil || len(open) != 1 || open[0].State != plugins.Unknown || !hasFinding(rec.Targets[0], finding.OutcomeUnknown) || !slices.Equal(s.receivers(), before) {
		t.Errorf("%+v, %v, %v", open, err, rec.Targets[0].Findings)
	}
	listFails = false
	if rec := s.run(connect.Apply, "unsaved"); rec.Run.Outcome != Applied || s.countOpenActions() != 0 {
		t.Errorf("%s, %d open", rec.Run.Outcome, s.countOpenActions())
	}
}
