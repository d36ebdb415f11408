package wire_test

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// addLog adds a log of count extents to plan. change may alter each extent and its verdict
// before the actions are planned.
func addLog(plan *sdk.Plan, name string, count int, change func(*recovery.Segment, *recovery.Verdict)) {
	var m recovery.ManagerDecision
	for i := range count {
		segment := recovery.Segment{
			ID:   recovery.SegmentID{QueueManager: name, Name: mq.ExtentName(i)},
			From: recovery.Position(2 * i), To: recovery.Position(2*i + 1), Bytes: int64(i), State: recovery.Online, Fingerprint: fmt.Sprint("f", i),
		}
		verdict := recovery.Verdict{Kind: recovery.Delete, Reason: "not-needed", Explanation: "not needed"}
		change(&segment, &verdict)
		m.Inventory.Segments = append(m.Inventory.Segments, segment)
		m.Verdicts = append(m.Verdicts, verdict)
	}
	builder := recoverypoint.ActionBuilder{Actions: plan.Actions, Object: func(id recovery.SegmentID) string { return "/log/" + id.Name }}
	plan.Actions = builder.DeleteActions(m)
	plan.Decision.Managers = append(plan.Decision.Managers, m)
}

func drawPlan(t *rapid.T) sdk.Plan {
	var plan sdk.Plan
	for _, name := range rapid.SliceOfN(rapid.SampledFrom([]string{"QM1", "QM2"}), 0, 3).Draw(t, "logs") {
		addLog(&plan, name, rapid.IntRange(0, 12).Draw(t, "count"), func(s *recovery.Segment, v *recovery.Verdict) {
			switch rapid.IntRange(0, 20).Draw(t, "change of a segment") {
			case 11:
				s.ID.Library, s.Opened = "LIB", "2026-05-01"
			case 12:
				s.ID.Name = "twice"
			case 13:
				s.State, s.Pin = recovery.Saved, "pinned"
			case 15:
				v.Kind = recovery.Keep
			case 16:
				v.Kind = recovery.ArchiveDelete
			case 17:
				v.Explanation = "another reason"
			}
		})
	}
	for i := range plan.Actions {
		switch a := &plan.Actions[i]; rapid.IntRange(0, 30).Draw(t, "change of an action") {
		case 11:
			a.ID = "other"
		case 12:
			a.Object = "other"
		case 13:
			a.Fingerprint = "other"
		case 14:
			a.Segment.Name = "other"
		case 15:
			a.DependsOn = nil
		case 16:
			a.DependsOn = []string{"delete-1"}
		case 17:
			a.Items = []string{sdk.ItemMigrated}
		case 19:
			a.Range = append(a.Range, sdk.RangeMember{Name: "other"})
		case 18:
			*a, plan.Actions[0] = plan.Actions[0], *a
		}
	}
	return plan
}

func encode(plan sdk.Plan) ([]byte, error) {
	rest, ranges := wire.ToRanges(plan)
	return json.Marshal(wire.Message{Plan: rest, Ranges: ranges})
}

func TestRangesKeepThePlan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		plan := drawPlan(t)
		line, err := encode(plan)
		if err != nil {
			t.Fatal(err)
		}
		var got wire.Message
		if err := json.Unmarshal(line, &got); err != nil {
			t.Fatal(err)
		}
		if err := got.Ranges.AddTo(got.Plan); err != nil {
			t.Fatal(err)
		}
		got.Plan.Actions = sdk.Expand(got.Plan.Actions)
		plan.Actions = sdk.Expand(plan.Actions)
		if diff := cmp.Diff(plan, *got.Plan, cmpopts.EquateEmpty()); diff != "" {
			t.Fatal(diff)
		}
	})
}

func regularPlan(count int) sdk.Plan {
	var plan sdk.Plan
	addLog(&plan, "QM1", count, func(s *recovery.Segment, v *recovery.Verdict) {
		if s.Bytes < 3 { // a range of its own, after the first delete
			v.Explanation = "another reason"
		}
	})
	return plan
}

func TestRangesAreShort(t *testing.T) {
	const count = 1000
	if line, err := encode(regularPlan(count)); err != nil || len(line) > 50*count {
		t.Errorf("%d bytes for %d segments, error %v", len(line), count, err)
	}
}

func TestHostileRangesAreRefused(t *testing.T) {
	long := strings.Repeat("x", 1<<20)
	tests := map[string]func(*wire.Ranges){
		"log without a manager": func(r *wire.Ranges) { r.Logs = append(r.Logs, wire.Log{}) },
		"short list":            func(r *wire.Ranges) { r.Logs[0].Segments[0].To = nil },
		"huge verdict":          func(r *wire.Ranges) { r.Logs[0].Verdicts[0].Count = math.MaxInt },
		"negative verdict":      func(r *wire.Ranges) { r.Logs[0].Verdicts[0].Count = -1 },
		"huge delete":           func(r *wire.Ranges) { r.Deletes[1].Count = math.MaxInt },
		"negative delete":       func(r *wire.Ranges) { r.Deletes[1].Count = -1 },
		"negative segment":      func(r *wire.Ranges) { r.Deletes[0].Segment = -1 },
		"segment twice":         func(r *wire.Ranges) { r.Deletes[1].Segment = 2 },
		"negative log":          func(r *wire.Ranges) { r.Deletes[0].Log = -1 },
		"unknown log":           func(r *wire.Ranges) { r.Deletes[1].Log = 1 },
		"action twice":          func(r *wire.Ranges) { r.Deletes[1].Action = 2 },
		"action after a gap":    func(r *wire.Ranges) { r.Deletes[1].Action++ },
		"long prefix":           func(r *wire.Ranges) { r.Deletes[1].Prefix = long },
		"long explanation":      func(r *wire.Ranges) { r.Logs[0].Verdicts[1].Explanation = long },
		"long library":          func(r *wire.Ranges) { r.Logs[0].Segments[0].Common.ID.Library = long },
		"two libraries": func(r *wire.Ranges) {
			other := r.Logs[0].Segments[0]
			other.Common.ID.Library = "OTHER"
			r.Logs[0].Segments = append(r.Logs[0].Segments, other)
			r.Deletes[1].Count++
		},
		"too many segments": func(r *wire.Ranges) {
			for range 2000 {
				r.Logs[0].Segments = append(r.Logs[0].Segments, r.Logs[0].Segments[0])
			}
		},
	}
	for name, spoil := range tests {
		plan, ranges := wire.ToRanges(regularPlan(1000))
		spoil(ranges)
		if ranges.AddTo(plan) == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}
