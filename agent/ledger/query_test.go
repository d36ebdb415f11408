package ledger

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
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

// unneededSegments returns the segments that the ledger's history lists as unneeded, in
// the form NAME@DAY: "A@02" means that segment A has been unneeded since day 2 of the
// month.
func unneededSegments(t *testing.T, l *Ledger) string {
	t.Helper()
	table, err := mq.ReadTable([]byte(queryLedger(t, l, mq.History, agentstate.SegmentsQuery)))
	must(t, err)
	var all []string
	for _, row := range table.Rows() {
		if row.Text("KIND") == "unneeded" {
			all = append(all, row.Text("SEGMENT")+"@"+dayOfMonth(row.Text("AT")))
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// The ledger remembers when a segment was first observed to be unneeded. It forgets that
// time when the segment is needed again, disappears, or is replaced by another of the
// same name (one with a different open time).
func TestUnneededSince(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	observeDay := func(day int, segments ...recovery.Segment) {
		t.Helper()
		must(t, l.RecordObservation(context.Background(), Observation{Target: "ORDERS", At: firstNight.AddDate(0, 0, day-1), Segments: segments, NeededFrom: 2}))
	}
	const unneeded, needed = 1, 2 // positions
	segmentA := func(opened string, end recovery.Position) recovery.Segment {
		return recovery.Segment{ID: segmentID("A"), Opened: opened, To: end}
	}
	segmentB := recovery.Segment{ID: segmentID("B"), Opened: "1", To: unneeded}
	for _, step := range []struct {
		day      int
		segments []recovery.Segment
		want     string
	}{
		{1, []recovery.Segment{segmentA("1", needed)}, ""},
		{2, []recovery.Segment{segmentA("1", unneeded), segmentB}, "A@02 B@02"},
		{3, []recovery.Segment{segmentA("1", unneeded), segmentB}, "A@02 B@02"},
		{4, nil, "A@02 B@02"}, // nil: the segments could not be observed
		{5, []recovery.Segment{segmentA("1", needed), segmentB}, "B@02"},
		{6, []recovery.Segment{segmentA("1", unneeded), segmentB}, "A@06 B@02"},
		{7, []recovery.Segment{segmentA("7", unneeded), segmentB}, "A@07 B@02"}, // another segment named A
		{8, []recovery.Segment{segmentA("7", unneeded)}, "A@07"},
		{9, []recovery.Segment{}, ""},
	} {
		observeDay(step.day, step.segments...)
		if step.segments == nil {
			must(t, l.RecordObservation(context.Background(), Observation{Target: "ORDERS", At: firstNight.AddDate(0, 0, step.day-1)}))
		}
		if got := unneededSegments(t, l); got != step.want {
			t.Errorf("day %d: got unneeded segments %q, want %q", step.day, got, step.want)
		}
	}
	if err := l.RecordObservation(context.Background(), Observation{Target: "ORDERS"}); err == nil {
		t.Error("an observation without a time was accepted")
	}
}

// Each move of a recovery point is recorded, including a move backwards.
func TestRecoveryPointHistory(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	for i, segment := range []string{"A", "A", "B", "B", "A"} {
		must(t, l.RecordObservation(context.Background(), Observation{
			Target: "ORDERS", At: firstNight.AddDate(0, 0, i), Points: []ObservedPoint{{Kind: recovery.Media, Segment: segment}},
		}))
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

// NewObservation omits absent segments and does not treat a hold as a recovery point. It
// lists no segments if the inventory cannot show which are needed.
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
	if obs.isUnneeded(obs.Segments[0]) || !obs.isUnneeded(obs.Segments[1]) || obs.isUnneeded(obs.Segments[2]) ||
		len(obs.Points) != 1 || obs.Points[0] != (ObservedPoint{recovery.Restart, "", "B", "e"}) {
		t.Errorf("observation: %+v", obs)
	}
	inv.Segments[1].From = 1
	inv.Required[1].From = 2
	if obs := NewObservation(inv); obs.isUnneeded(obs.Segments[1]) {
		t.Errorf("with a hold on the end of A: %+v", obs)
	}
	inv.Findings = []finding.Finding{{Severity: finding.Critical, BlocksDeletion: true}}
	if obs := NewObservation(inv); obs.Segments != nil || len(obs.Points) != 1 {
		t.Errorf("with a blocking finding: %+v", obs)
	}
	inv.Findings, inv.Required = nil, nil
	if obs := NewObservation(inv); obs.Segments != nil {
		t.Errorf("without required ranges: %+v", obs)
	}
}
