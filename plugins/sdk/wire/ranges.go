package wire

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Ranges holds the parts of a plan that grow with the length of the log. What consecutive
// segments, verdicts or deletes have in common is sent once.
type Ranges struct {
	Logs    []Log         `json:"logs,omitzero"` // one for each manager of the plan's decision
	Deletes []DeleteRange `json:"deletes,omitzero"`
}

// Log holds the segments and verdicts of one queue manager, oldest first.
type Log struct {
	Segments []SegmentRange `json:"segments,omitzero"`
	Verdicts []VerdictRange `json:"verdicts,omitzero"`
}

// SegmentRange holds consecutive segments. Each list has an element for each segment, and
// Common has their other fields.
type SegmentRange struct {
	Common       recovery.Segment    `json:"common"`
	Names        []string            `json:"names"`
	From         []recovery.Position `json:"from"`
	To           []recovery.Position `json:"to"`
	Bytes        []int64             `json:"bytes"`
	Opened       []string            `json:"opened"`
	Fingerprints []string            `json:"fingerprints"`
}

// VerdictRange is the verdict on Count consecutive segments.
type VerdictRange struct {
	recovery.Verdict
	Count int `json:"count"`
}

// DeleteRange stands for Count consecutive actions that delete consecutive segments of one library.
// The ID of each is "delete-N", where N is its position in the expanded plan, counted from 1.
type DeleteRange struct {
	Action  int    `json:"action"`  // index of the first action in the expanded plan
	Log     int    `json:"log"`     // index in Ranges.Logs
	Segment int    `json:"segment"` // index of the first segment in that log
	Count   int    `json:"count"`
	Prefix  string `json:"prefix,omitzero"` // an action's object is Prefix and the name of its segment
	Reason  string `json:"reason,omitzero"`
	Ordered bool   `json:"ordered,omitzero"` // each action depends on the plan's previous action; the range must not be the first
}

// action returns the range as one action. previous is the ID of the action before it, or "".
func (r DeleteRange) action(previous string, log []recovery.Segment) (sdk.Action, error) {
	segments := log[r.Segment:][:r.Count]
	first := segments[0]
	isElsewhere := func(s recovery.Segment) bool {
		return s.ID.QueueManager != first.ID.QueueManager || s.ID.Library != first.ID.Library
	}
	if slices.ContainsFunc(segments, isElsewhere) {
		return sdk.Action{}, fmt.Errorf("the deletes from action %d on are not of one library", r.Action)
	}
	action := sdk.Action{
		ID:           "delete-" + strconv.Itoa(r.Action+1),
		QueueManager: first.ID.QueueManager,
		Kind:         sdk.KindDelete,
		Object:       r.Prefix + first.ID.Name,
		Segment:      first.ID,
		Fingerprint:  first.Fingerprint,
		Reason:       r.Reason,
		Range:        sdk.RangeOf(segments),
	}
	if r.Ordered {
		action.DependsOn = []string{previous}
	}
	return action, nil
}

// lastID returns the ID of the last single action of a list, or "".
func lastID(actions []sdk.Action) string {
	if len(actions) == 0 {
		return ""
	}
	last := actions[len(actions)-1]
	return last.At(last.Count() - 1).ID
}

// ToRanges splits a plan into ranges and the rest. It does not change plan.
func ToRanges(plan sdk.Plan) (*sdk.Plan, *Ranges) {
	ranges := &Ranges{}
	plan.Actions, ranges.Deletes = deleteRanges(plan.Actions, plan.Decision.Managers)
	plan.Decision.Managers = slices.Clone(plan.Decision.Managers)
	for i := range plan.Decision.Managers {
		manager := &plan.Decision.Managers[i]
		ranges.Logs = append(ranges.Logs, Log{segmentRanges(manager.Inventory.Segments), verdictRanges(manager.Verdicts)})
		manager.Inventory.Segments = nil
		manager.Verdicts = nil
	}
	return &plan, ranges
}

func segmentRanges(segments []recovery.Segment) []SegmentRange {
	var ranges []SegmentRange
	for len(segments) > 0 {
		common := commonFields(segments[0])
		count := 1
		for count < len(segments) && commonFields(segments[count]) == common {
			count++
		}
		r := SegmentRange{
			Common:       common,
			Names:        make([]string, count),
			From:         make([]recovery.Position, count),
			To:           make([]recovery.Position, count),
			Bytes:        make([]int64, count),
			Opened:       make([]string, count),
			Fingerprints: make([]string, count),
		}
		for i, s := range segments[:count] {
			r.Names[i] = s.ID.Name
			r.From[i] = s.From
			r.To[i] = s.To
			r.Bytes[i] = s.Bytes
			r.Opened[i] = s.Opened
			r.Fingerprints[i] = s.Fingerprint
		}
		ranges = append(ranges, r)
		segments = segments[count:]
	}
	return ranges
}

// commonFields returns s without the fields for which a [SegmentRange] has a list.
func commonFields(s recovery.Segment) recovery.Segment {
	s.ID.Name = ""
	s.From = 0
	s.To = 0
	s.Bytes = 0
	s.Opened = ""
	s.Fingerprint = ""
	return s
}

func verdictRanges(verdicts []recovery.Verdict) []VerdictRange {
	var ranges []VerdictRange
	for i, verdict := range verdicts {
		if i == 0 || verdict != verdicts[i-1] {
			ranges = append(ranges, VerdictRange{Verdict: verdict})
		}
		ranges[len(ranges)-1].Count++
	}
	return ranges
}

// deleteRanges returns the ranges that stand for exactly the given deletes, and all other actions.
// A range that has no such form is expanded.
func deleteRanges(actions []sdk.Action, managers []recovery.ManagerDecision) (others []sdk.Action, ranges []DeleteRange) {
	// The ranges must be in the order of the logs, so the search for a segment goes on from the last.
	var log, segment int
	find := func(id recovery.SegmentID) bool {
		for ; log < len(managers); log++ {
			segments := managers[log].Inventory.Segments
			if i := slices.IndexFunc(segments[segment:], func(s recovery.Segment) bool { return s.ID == id }); i >= 0 {
				segment += i
				return true
			}
			segment = 0
		}
		return false
	}
	position := 0 // among the single actions
	for i, a := range actions {
		r := DeleteRange{Action: position, Count: len(a.Range), Prefix: strings.TrimSuffix(a.Object, a.Segment.Name), Reason: a.Reason, Ordered: len(a.DependsOn) > 0}
		position += a.Count()
		if r.Count > 0 && find(a.Segment) {
			r.Log = log
			r.Segment = segment
			if r.standsFor(a, lastID(actions[:i]), managers[log].Inventory.Segments) {
				ranges = append(ranges, r)
				segment += r.Count
				continue
			}
		}
		others = slices.AppendSeq(others, sdk.Singles(actions[i:i+1]))
	}
	return others, ranges
}

// standsFor reports whether the host will turn r into the action a.
func (r DeleteRange) standsFor(a sdk.Action, previous string, log []recovery.Segment) bool {
	if r.Count > len(log)-r.Segment {
		return false
	}
	decoded, err := r.action(previous, log)
	return err == nil && reflect.DeepEqual(decoded, a)
}

// AddTo is the inverse of [ToRanges], except that each range of deletes stays one action; see
// [sdk.Expand]. It refuses ranges that stand for more than a message could hold without them,
// before it expands them.
func (r *Ranges) AddTo(plan *sdk.Plan) error {
	managers := plan.Decision.Managers
	if len(r.Logs) != len(managers) {
		return fmt.Errorf("there are %d logs for %d queue managers", len(r.Logs), len(managers))
	}
	if err := r.check(len(plan.Actions)); err != nil {
		return err
	}
	for i, log := range r.Logs {
		managers[i].Inventory.Segments = log.expandSegments()
		managers[i].Verdicts = log.expandVerdicts()
	}
	if len(r.Deletes) == 0 {
		return nil
	}
	others := plan.Actions
	var actions []sdk.Action
	position := 0 // among the single actions
	for _, deletes := range r.Deletes {
		before := deletes.Action - position
		actions = append(actions, others[:before]...)
		others = others[before:]
		action, err := deletes.action(lastID(actions), managers[deletes.Log].Inventory.Segments)
		if err != nil {
			return err
		}
		actions = append(actions, action)
		position = deletes.Action + deletes.Count
	}
	actions = append(actions, others...)
	plan.Actions = actions
	return nil
}

// maxSegments limits the segments of a plan. Without ranges, each takes three objects.
const maxSegments = maxObjects / 3

var errTooLarge = fmt.Errorf("they stand for more than %d segments or %d MiB", maxSegments, MaxMessageSize>>20)

// check checks the ranges of a plan that has otherActions beside them.
func (r *Ranges) check(otherActions int) error {
	var total int
	var text int64 // bytes of the strings that are repeated; reports and the ledger spell them out
	counts := make([]int, len(r.Logs))
	for i, log := range r.Logs {
		count, repeated, err := log.check()
		if err != nil {
			return err
		}
		counts[i] = count
		total += count
		text += repeated
	}
	// The deletes must be in order, so no segment has more than one.
	var previous DeleteRange
	actions := otherActions
	for _, d := range r.Deletes {
		firstSegment := 0
		if d.Log == previous.Log {
			firstSegment = previous.Segment + previous.Count
		}
		switch {
		case d.Log < previous.Log || d.Log >= len(counts):
			return fmt.Errorf("log %d is out of order or does not exist", d.Log)
		case d.Segment < firstSegment || d.Count < 1 || d.Count > counts[d.Log]-d.Segment:
			return fmt.Errorf("the %d segments from %d on are out of order or do not exist", d.Count, d.Segment)
		case d.Action == 0 && d.Ordered:
			return errors.New("the first action cannot depend on an earlier one")
		case d.Action < previous.Action+previous.Count || d.Action > actions:
			return fmt.Errorf("action %d is out of order or does not exist", d.Action)
		}
		actions += d.Count
		text += int64(d.Count) * int64(len(d.Prefix)+len(d.Reason))
		previous = d
	}
	if total > maxSegments || text > MaxMessageSize {
		return errTooLarge
	}
	return nil
}

// check returns the number of segments, and the bytes of text that they repeat.
func (l Log) check() (count int, text int64, err error) {
	for _, r := range l.Segments {
		n := len(r.Names)
		if len(r.From) != n || len(r.To) != n || len(r.Bytes) != n || len(r.Opened) != n || len(r.Fingerprints) != n {
			return 0, 0, errors.New("the lists of a range of segments differ in length")
		}
		count += n
		text += int64(n) * int64(len(r.Common.ID.QueueManager)+len(r.Common.ID.Library)+len(r.Common.Pin))
	}
	undecided := count
	for _, r := range l.Verdicts {
		if r.Count < 1 || r.Count > undecided {
			return 0, 0, fmt.Errorf("a verdict is on %d segments, but %d are left; each segment needs exactly one", r.Count, undecided)
		}
		undecided -= r.Count
		text += int64(r.Count) * int64(len(r.Reason)+len(r.Explanation))
	}
	return count, text, nil
}

func (l Log) expandSegments() []recovery.Segment {
	count := 0
	for _, r := range l.Segments {
		count += len(r.Names)
	}
	segments := slices.Grow([]recovery.Segment(nil), count)
	for _, r := range l.Segments {
		for i, name := range r.Names {
			s := r.Common
			s.ID.Name = name
			s.From = r.From[i]
			s.To = r.To[i]
			s.Bytes = r.Bytes[i]
			s.Opened = r.Opened[i]
			s.Fingerprint = r.Fingerprints[i]
			segments = append(segments, s)
		}
	}
	return segments
}

func (l Log) expandVerdicts() []recovery.Verdict {
	count := 0
	for _, r := range l.Verdicts {
		count += r.Count
	}
	verdicts := slices.Grow([]recovery.Verdict(nil), count)
	// With dual logging on z/OS, two verdicts alternate. They still share their strings.
	shared := map[recovery.Verdict]recovery.Verdict{}
	for _, r := range l.Verdicts {
		verdict, ok := shared[r.Verdict]
		if !ok {
			verdict = r.Verdict
			shared[verdict] = verdict
		}
		for range r.Count {
			verdicts = append(verdicts, verdict)
		}
	}
	return verdicts
}
