package wire

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// journalPlan returns a plan that deletes the given number of IBM i journal receivers.
func journalPlan(segments int) sdk.Plan {
	m := recovery.ManagerDecision{Inventory: recovery.Inventory{QueueManager: "ORDERS"}}
	at := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	for i := range segments {
		id := recovery.SegmentID{QueueManager: "ORDERS", Library: "QMORDERS", Name: fmt.Sprintf("AMQA%06d", i)}
		m.Inventory.Segments = append(m.Inventory.Segments, recovery.Segment{
			ID: id, From: recovery.Position(i * 1000), To: recovery.Position(i*1000 + 999), Bytes: 100412,
			State: recovery.Saved, Opened: at.Add(time.Duration(i) * time.Minute).Format("2006-01-02-15.04.05.000000"),
			Fingerprint: fmt.Sprintf("attached %d size 100412", i), UnneededSince: at,
		})
		m.Verdicts = append(m.Verdicts, recovery.Verdict{
			Kind: recovery.Delete, Reason: "behind", Why: "older than AMQA000008, where recovery starts",
		})
	}
	return sdk.Plan{Decision: recovery.Decision{Managers: []recovery.ManagerDecision{m}}}
}

// A plan is sent as a sequence of parts (see plan_encode.go). Each queue manager starts
// with a header, followed by rows such as its segments. The decoder must reject a
// sequence that is incomplete or out of order.
func TestDecoderRejectsInvalidParts(t *testing.T) {
	header := &ManagerHeader{}
	rows := []*Segment{{}}
	tests := []struct {
		name  string
		parts []*PlanPart
	}{
		{"no parts", nil},
		{"no last part", []*PlanPart{{Header: header}}},
		{"rows without a header", []*PlanPart{{Segments: rows, Last: true}}},
		{"the second queue manager first", []*PlanPart{{Manager: 1, Header: header, Last: true}}},
		{"one queue manager twice", []*PlanPart{{Header: header}, {Header: header, Last: true}}},
		{"rows of an earlier queue manager", []*PlanPart{{Header: header}, {Manager: 1, Header: header}, {Segments: rows, Last: true}}},
		{"rows before their header", []*PlanPart{{Header: header}, {Manager: 1, Segments: rows, Last: true}}},
		{"string reference out of range", []*PlanPart{{Strings: []string{"a"}, Findings: []*Finding{{Code: 2}}, Last: true}}}, // Code refers to an entry of Strings
		{"part after the last", []*PlanPart{{Last: true}, {Last: true}}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if plan, err := decodeParts(test.parts); err == nil {
				t.Errorf("got the plan %v, want an error", plan)
			}
		})
	}
}

// Enum numbers outside the range of the Go types must decode to values that delete
// nothing: state unknown, verdict keep and severity critical.
func TestUnknownEnumsDecodeToSafeValues(t *testing.T) {
	plan, err := decodeParts([]*PlanPart{{
		Header: &ManagerHeader{}, Segments: []*Segment{{State: 300}}, Verdicts: []*Verdict{{Kind: 1000}, {Kind: -1}},
		Findings: []*Finding{{Severity: 256}}, Last: true,
	}})
	if err != nil {
		t.Fatal(err)
	}
	m := plan.Decision.Managers[0]
	if m.Inventory.Segments[0].State != recovery.StateUnknown || m.Verdicts[0].Kind != recovery.Keep || m.Verdicts[1].Kind != recovery.Keep {
		t.Errorf("got %v, want state unknown and verdicts keep", m)
	}
	if plan.Findings[0].Severity != finding.Critical {
		t.Errorf("got severity %s, want critical", plan.Findings[0].Severity)
	}
}

func TestEncodePlanStopsOnSendError(t *testing.T) {
	errSend := errors.New("stream is gone")
	calls := 0
	err := EncodePlan(journalPlan(20000), func(*PlanPart) error {
		calls++
		if calls == 2 {
			return errSend
		}
		return nil
	})
	if !errors.Is(err, errSend) || calls != 2 {
		t.Errorf("got %v after %d parts, want the send error after 2", err, calls)
	}
}

// The decoder must not panic on arbitrary parts, and any plan that it accepts must
// survive a round trip.
func FuzzPlanDecoder(f *testing.F) {
	for _, plan := range []sdk.Plan{{}, journalPlan(3), {Actions: []sdk.Action{{ID: "1", Items: []string{"a"}}}}} {
		for _, part := range encodeParts(f, plan) {
			bytes, err := proto.Marshal(part)
			if err != nil {
				f.Fatal(err)
			}
			f.Add(bytes, bytes)
		}
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var decoder PlanDecoder
		for _, bytes := range [][]byte{first, second} {
			var part PlanPart
			if proto.Unmarshal(bytes, &part) != nil || decoder.Add(&part) != nil {
				return
			}
		}
		plan, err := decoder.Plan()
		if err != nil {
			return
		}
		if decoded, err := decodeParts(encodeParts(t, plan)); err != nil || len(decoded.Actions) != len(plan.Actions) {
			t.Fatalf("decoded plan does not round-trip: %v", err)
		}
	})
}

// Any description that decodes must encode again.
func FuzzDescription(f *testing.F) {
	f.Add([]byte{})
	f.Add([]byte("\x0a\x07journal\x3a\x06\x12\x04\x0a\x02ab"))
	f.Fuzz(func(t *testing.T, bytes []byte) {
		var reply DescribeReply
		if proto.Unmarshal(bytes, &reply) != nil {
			return
		}
		description, err := DecodeDescription(&reply)
		if err != nil {
			return
		}
		if _, err := EncodeDescription(description); err != nil {
			t.Fatal(err)
		}
	})
}

func BenchmarkPlan(b *testing.B) {
	plan := journalPlan(100_000)
	for b.Loop() {
		bytes := 0
		var decoder PlanDecoder
		err := EncodePlan(plan, func(part *PlanPart) error {
			data, err := proto.Marshal(part)
			if err != nil {
				return err
			}
			bytes += len(data)
			var out PlanPart
			if err := proto.Unmarshal(data, &out); err != nil {
				return err
			}
			return decoder.Add(&out)
		})
		if err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(float64(bytes), "wire-bytes")
	}
}
