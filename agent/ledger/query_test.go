package ledger

import (
	"context"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// queryLedger sends a query about ORDERS to the ledger and returns the response.
func queryLedger(tb interface {
	Helper()
	Fatal(args ...any)
}, l *Ledger, language mq.Language, text string) string {
	tb.Helper()
	response, err := l.Query(context.Background(), mq.Query{Language: language, QueueManager: "ORDERS", Text: text})
	must(tb, err)
	return string(response.Body)
}

func segmentID(name string) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: "ORDERS", Library: "QMORDERS", Name: name}
}

// dayOfMonth returns the "02" of a time such as "2026-05-02T03:00:00Z".
func dayOfMonth(rfc3339 string) string { return rfc3339[8:10] }

// Each move of a recovery point is recorded, including a move backwards.
func TestRecoveryPointHistory(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	for i, segment := range []string{"A", "A", "B", "B", "A"} {
		must(t, l.RecordObservation(context.Background(), Observation{
			Target: "ORDERS", At: firstNight.AddDate(0, 0, i), Points: []ObservedPoint{{Kind: recovery.Media, Segment: segment}},
		}))
	}
	if err := l.RecordObservation(t.Context(), Observation{Target: "ORDERS"}); err == nil {
		t.Error("an observation without a time was accepted")
	}
	var got []string
	table, err := mq.ReadTable([]byte(queryLedger(t, l, mq.History, agentstate.SegmentsQuery)))
	must(t, err)
	for _, row := range table.Rows() {
		// Each element is the segment followed by the day of the month, such as "A01".
		got = append(got, row.Text("SEGMENT")+dayOfMonth(row.Text("AT")))
	}
	if want := "A01 B03 A05"; strings.Join(got, " ") != want {
		t.Errorf("got recovery points %v, want %s", got, want)
	}
}

// NewObservation does not treat a hold as a recovery point.
func TestNewObservation(t *testing.T) {
	inv := recovery.Inventory{
		QueueManager: "ORDERS", Observed: firstNight,
		Segments: []recovery.Segment{
			{ID: segmentID("GONE"), From: 1, To: 1, State: recovery.Absent},
			{ID: segmentID("A"), From: 2, To: 2, State: recovery.Saved, Opened: "x"},
			{ID: segmentID("B"), From: 3, To: 3, State: recovery.Current},
		},
		Required: []recovery.RequiredRange{{Kind: recovery.Restart, From: 3, Name: "B", Entry: "e"}, {Kind: recovery.Hold, From: 3, Name: "B"}},
	}
	obs := NewObservation(inv)
	if len(obs.Points) != 1 || obs.Points[0] != (ObservedPoint{recovery.Restart, "", "B", "e"}) {
		t.Errorf("observation: %+v", obs)
	}
}
