package ledger

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// These tests cover the CSV responses of [Ledger.Query] and the observations that they report
// (see observation.go). A segment is unneeded if no recovery requires it. A recovery point is
// the place in the log at which a restart or a media recovery would start.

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

// The responses have the format documented in docs/transcript.md.
func TestQueryResponses(t *testing.T) {
	ctx := context.Background()
	l := mustOpen(t, stateDir(t), Options{Clock: newClock().Now})
	_, err := l.AddHold(ctx, Hold{Target: "ORDERS", Since: firstNight, Reason: `case 4711, "urgent"`})
	must(t, err)
	_, err = l.AddHold(ctx, Hold{Target: "ORDERS", Segment: "QMORDERS/AMQA000006", Since: firstNight, Until: firstNight.Add(time.Hour), Reason: "restored"})
	must(t, err)
	_, err = l.AddNote(ctx, Note{Target: "ORDERS", At: firstNight, Kind: Saved, Library: "QMORDERS", Segment: "AMQA000008", Text: "BRMS nightly"})
	must(t, err)
	_, err = l.AddNote(ctx, Note{Target: "PAYROLL", At: firstNight, Kind: DataBackup, Position: "4711"})
	must(t, err)
	must(t, l.RecordObservation(ctx, Observation{
		Target: "ORDERS", At: firstNight,
		Segments: []ObservedSegment{{ID: segmentID("AMQA000006"), Opened: "1"}, {ID: segmentID("AMQA000007"), Opened: "2", Needed: true}},
		Points:   []ObservedPoint{{recovery.Restart, "QMORDERS", "AMQA000010", "2026-05-27 17.20.11"}, {Kind: recovery.UnitOfWork, Segment: "AMQA000009"}},
	}))
	for _, test := range []struct {
		language   mq.Language
		text, want string
	}{
		{mq.Note, "notes", "ID,AT,KIND,LIBRARY,SEGMENT,POSITION,TEXT\n4,2026-05-01T02:00:00Z,saved,QMORDERS,AMQA000008,,BRMS nightly\n"},
		{mq.History, "segments", "AT,KIND,LIBRARY,SEGMENT,POSITION,LINEAGE\n" +
			"2026-05-01T02:00:00Z,unneeded,QMORDERS,AMQA000006,,\n2026-05-01T02:00:00Z,restart,QMORDERS,AMQA000010,2026-05-27 17.20.11,\n"},
	} {
		if got := queryLedger(t, l, test.language, test.text); got != test.want {
			t.Errorf("%s:\n%s, want\n%s", test.language, got, test.want)
		}
	}
	for _, q := range []mq.Query{
		{Language: mq.Store, QueueManager: "ORDERS", Text: "manifests"},
		{Language: mq.Hold, QueueManager: "ORDERS", Text: "hold"},
		{Language: mq.MQSC, QueueManager: "ORDERS", Text: "DISPLAY QMSTATUS"},
	} {
		if _, err := l.Query(ctx, q); !errors.As(err, new(*mq.NoResponseError)) {
			t.Errorf("unsupported query %s: got %v, want a NoResponseError", q, err)
		}
	}
}

// unneededSegments returns the segments that the ledger's history lists as unneeded, in
// the form NAME@DAY: "A@02" means that segment A has been unneeded since day 2 of the
// month.
func unneededSegments(t *testing.T, l *Ledger) string {
	t.Helper()
	table, err := mq.ReadTable([]byte(queryLedger(t, l, mq.History, observe.SegmentsQuery)))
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
	observeDay := func(day int, segments ...ObservedSegment) {
		t.Helper()
		must(t, l.RecordObservation(context.Background(), Observation{Target: "ORDERS", At: firstNight.AddDate(0, 0, day-1), Segments: segments}))
	}
	const needed, unneeded = true, false
	segmentA := func(opened string, isNeeded bool) ObservedSegment {
		return ObservedSegment{ID: segmentID("A"), Opened: opened, Needed: isNeeded}
	}
	segmentB := ObservedSegment{ID: segmentID("B"), Opened: "1", Needed: unneeded}
	for _, step := range []struct {
		day      int
		segments []ObservedSegment
		want     string
	}{
		{1, []ObservedSegment{segmentA("1", needed)}, ""},
		{2, []ObservedSegment{segmentA("1", unneeded), segmentB}, "A@02 B@02"},
		{3, []ObservedSegment{segmentA("1", unneeded), segmentB}, "A@02 B@02"},
		{4, nil, "A@02 B@02"}, // nil: the segments could not be observed
		{5, []ObservedSegment{segmentA("1", needed), segmentB}, "B@02"},
		{6, []ObservedSegment{segmentA("1", unneeded), segmentB}, "A@06 B@02"},
		{7, []ObservedSegment{segmentA("7", unneeded), segmentB}, "A@07 B@02"}, // another segment named A
		{8, []ObservedSegment{segmentA("7", unneeded)}, "A@07"},
		{9, []ObservedSegment{}, ""},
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
	table, err := mq.ReadTable([]byte(queryLedger(t, l, mq.History, observe.SegmentsQuery)))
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
	if len(obs.Segments) != 2 || obs.Segments[0].Needed || obs.Segments[0].Opened != "x" || !obs.Segments[1].Needed ||
		len(obs.Points) != 1 || obs.Points[0] != (ObservedPoint{recovery.Restart, "", "B", "e"}) {
		t.Errorf("observation: %+v", obs)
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

// ledgerQuerier queries the ledger first and then a fallback.
type ledgerQuerier struct {
	ledger   *Ledger
	fallback mq.Querier
}

func (l ledgerQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language == mq.Hold {
		holds, err := l.ledger.Holds(ctx, q.QueueManager)
		if err != nil {
			return mq.Response{}, err
		}
		return HoldsResponse(holds[:1]) // the agent leaves out the expired one
	}
	response, err := l.ledger.Query(ctx, q)
	if errors.As(err, new(*mq.NoResponseError)) {
		return l.fallback.Query(ctx, q)
	}
	return response, err
}

// ibmi.ReadJournal can parse the ledger's responses: the holds, the times since which
// segments have been unneeded, and past recovery points.
func TestObserverReadsResponses(t *testing.T) {
	ctx := context.Background()
	recorded, err := transcript.Open("../../core/transcript/testdata/orders.mqt")
	must(t, err)
	target := mq.Target{Name: "ORDERS", Platform: mq.IBMi}
	read := func(q mq.Querier) ibmi.JournalState {
		t.Helper()
		state, err := ibmi.ReadJournal(ctx, q, target)
		must(t, err)
		return state
	}
	before := read(recorded.Player())
	oldest := before.Inventory.Segments[0]
	l := mustOpen(t, stateDir(t), Options{})
	at := before.Inventory.Observed.Add(-time.Minute)
	must(t, l.RecordObservation(ctx, Observation{
		Target: "ORDERS", At: at,
		Segments: []ObservedSegment{{ID: oldest.ID, Opened: oldest.Opened}},
		Points:   []ObservedPoint{{recovery.Restart, oldest.ID.Library, oldest.ID.Name, "2026-05-27 17.20.11"}},
	}))
	for _, h := range []Hold{
		{Target: "ORDERS", Since: at, Library: oldest.ID.Library, Segment: oldest.ID.Name, Reason: "case 1"},
		{Target: "ORDERS", Since: at.Add(-time.Hour), Until: at, Reason: "over"},
	} {
		_, err := l.AddHold(ctx, h)
		must(t, err)
	}
	state := read(ledgerQuerier{l, recorded.Player()})
	if got := state.Inventory.Segments[0].UnneededSince; !got.Equal(at) {
		t.Errorf("unneeded since %s, want %s", got, at)
	}
	if len(state.PastPoints) != 1 || state.PastPoints[0].Kind != recovery.Restart || state.PastPoints[0].Segment != oldest.ID.Name || !state.PastPoints[0].At.Equal(at) {
		t.Errorf("past recovery points: %+v", state.PastPoints)
	}
	var holds []recovery.RequiredRange
	for _, required := range state.Inventory.Required {
		if required.Kind == recovery.Hold {
			holds = append(holds, required)
		}
	}
	if len(holds) != 1 || holds[0].Name != oldest.ID.Name || !strings.Contains(holds[0].Source, "case 1") {
		t.Errorf("got holds %+v, want only the unexpired hold \"case 1\"", holds)
	}
}

// Any reason that AddHold accepts is parsed back unchanged from the CSV response.
func TestHoldReasonRoundTrip(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	testrun.Checks(t, 20, 300)
	rapid.Check(t, func(t *rapid.T) {
		reason := rapid.String().Draw(t, "reason")
		h, err := l.AddHold(context.Background(), Hold{Target: "ORDERS", Since: firstNight, Reason: reason})
		if err != nil {
			return
		}
		response, err := HoldsResponse([]Hold{h})
		must(t, err)
		table, err := mq.ReadTable(response.Body)
		must(t, err)
		rows := table.Rows()
		last := rows[len(rows)-1]
		want := h.Reason
		if want == "-" || strings.EqualFold(want, "NULL") {
			want = "" // read as an empty cell
		}
		if got := last.Text("REASON"); got != want {
			t.Fatalf("%q was returned as %q", want, got)
		}
	})
}
