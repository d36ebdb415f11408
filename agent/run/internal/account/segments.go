package account

import (
	"cmp"
	"iter"
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/preview"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// segmentRange holds consecutive segments of a plan that have the same class.
type segmentRange struct {
	class   *segmentClass
	members []rangeMember
}

// segmentClass is what many segments have in common.
type segmentClass struct {
	queueManager, library string
	state                 recovery.State
	isMigrated            bool
	verdict               recovery.Verdict
}

type rangeMember struct {
	name, opened string
	bytes        int64
}

// segment is one segment as a round has seen it.
type segment struct {
	*segmentClass
	*rangeMember
}

func newSegment(s recovery.Segment, verdict recovery.Verdict) (segmentClass, rangeMember) {
	class := segmentClass{queueManager: s.ID.QueueManager, library: s.ID.Library, state: s.State, isMigrated: s.Migrated, verdict: verdict}
	return class, rangeMember{name: s.ID.Name, opened: s.Opened, bytes: s.Bytes}
}

func (s segment) id() recovery.SegmentID {
	return recovery.SegmentID{QueueManager: s.queueManager, Library: s.library, Name: s.name}
}

func (s segment) record() record.Segment {
	return record.Segment{
		Name: s.name, Library: s.library, QueueManager: s.queueManager,
		Verdict: record.VerdictOf(s.verdict.Kind, s.state), Reason: string(s.verdict.Reason), Explanation: s.verdict.Explanation,
		Bytes: s.bytes, State: s.state.String(), Opened: s.opened,
	}
}

// addSegments adds the segments of one queue manager. If the plan is blocked, their verdicts say so.
func (r *Round) addSegments(manager recovery.ManagerDecision) {
	members := make([]rangeMember, 0, len(manager.Inventory.Segments))
	first := 0 // of the last range
	for i, s := range manager.Inventory.Segments {
		verdict := manager.Verdicts[i]
		if verdict.Reason == recovery.ReasonKeptWithLog && verdict.Kind == recovery.Keep {
			continue
		}
		if r.refusal != nil && (verdict.Kind.Deletes() || verdict.Kind == recovery.Archive) {
			verdict = recovery.Verdict{Kind: recovery.Defer, Reason: recovery.Reason(r.refusal.Code), Explanation: recovery.BlockedPrefix + r.refusal.Message}
		}
		class, member := newSegment(s, verdict)
		if len(members) == 0 || *r.segments[len(r.segments)-1].class != class {
			r.segments = append(r.segments, segmentRange{class: new(class)})
			first = len(members)
		}
		members = append(members, member)
		r.segments[len(r.segments)-1].members = members[first:]
	}
}

// allSegments yields the segments of the round in the order of its plan.
func (r Round) allSegments() iter.Seq[segment] {
	return func(yield func(segment) bool) {
		for _, alike := range r.segments {
			for i := range alike.members {
				if !yield(segment{alike.class, &alike.members[i]}) {
					return
				}
			}
		}
	}
}

// HasSegments reports whether the plan lists any segment.
func (r Round) HasSegments() bool { return len(r.segments) > 0 }

// BytesWithReason returns the size of the segments whose verdicts have a reason.
func (r Round) BytesWithReason(reason recovery.Reason) (bytes int64) {
	for s := range r.allSegments() {
		if s.verdict.Reason == reason {
			bytes += s.bytes
		}
	}
	return bytes
}

func (r Round) bytesOnSystem() (bytes int64) {
	for s := range r.allSegments() {
		if !s.isMigrated {
			bytes += s.bytes
		}
	}
	return bytes
}

// segments returns every segment of any round once, and their totals.
func (t Task) segments() ([]record.Segment, record.Totals) {
	last := t.lastRound()
	merged := slices.Collect(t.Rounds[0].allSegments())
	for _, round := range t.Rounds[1:] {
		merged = mergeSegments(merged, slices.Collect(round.allSegments()))
	}
	results := t.newResults()

	list := make([]record.Segment, len(merged))
	totals := record.Totals{Waiting: last.Waiting, BytesWaiting: last.BytesWaiting}
	for i, s := range merged {
		s = t.verified(s)
		list[i] = s.record()
		if t.IsApply {
			fate := results.fateOf(s)
			isArchived := results.isArchived[s.id()]
			list[i].Result = fate
			if isArchived {
				list[i].Result = cmp.Or(resultsWithCopy[fate], fate)
			}
			list[i].CopyIsNeeded = fate.IsRemoval() && results.needed[s.id()]
			countResult(&totals, s, fate, isArchived)
		} else {
			countVerdict(&totals, s)
		}
	}
	return list, totals
}

// mergeSegments returns the segments of a later round, and in their places the earlier ones that have
// left the system since. Such a segment keeps the verdict and the size that it had while it was there.
func mergeSegments(earlier, later []segment) []segment {
	positions := make(map[recovery.SegmentID]int, len(later))
	for i, s := range later {
		positions[s.id()] = i
	}
	before := map[int][]segment{} // the segments that are gone, by the position of the next one in later
	next := 0
	for _, s := range earlier {
		i, isListed := positions[s.id()]
		switch {
		case isListed:
			next = i + 1
			if later[i].state == recovery.Absent && later[i].verdict.Kind != recovery.Lost && s.state != recovery.Absent {
				later[i] = s
			}
		case s.state != recovery.Absent: // an absent one was listed only because it was needed then
			before[next] = append(before[next], s)
		}
	}

	var merged []segment
	for i, s := range later {
		merged = append(append(merged, before[i]...), s)
	}
	merged = append(merged, before[len(later)]...)

	// The oldest logs of one member of a group must not stand among the newest logs of another.
	var managers []string
	for _, s := range slices.Concat(earlier, later) {
		if !slices.Contains(managers, s.queueManager) {
			managers = append(managers, s.queueManager)
		}
	}
	slices.SortStableFunc(merged, func(a, b segment) int {
		return slices.Index(managers, a.queueManager) - slices.Index(managers, b.queueManager)
	})
	return merged
}

// verified returns s as lost, if it is only in a store and its copy has failed verification.
func (t Task) verified(s segment) segment {
	v := t.Verification
	if v == nil || v.HasCopy == nil || s.verdict.Kind != recovery.Archived || v.HasCopy(s.id()) {
		return s
	}
	class := *s.segmentClass
	class.verdict = recovery.Verdict{Kind: recovery.Lost, Reason: recovery.Reason(finding.CopyDamaged), Explanation: "needed, but its copy failed verification"}
	return segment{&class, s.rangeMember}
}

// results knows what became of each segment in an apply.
type results struct {
	deletes    map[recovery.SegmentID]record.Result // of the deletes that are done or may be
	isArchived map[recovery.SegmentID]bool
	migrates   bool
	// remaining has the segments that were last seen on the system. It is nil unless the queue
	// manager removes segments itself.
	remaining map[recovery.SegmentID]bool
	// needed has the segments that the last round needs although they are not on the system, or
	// would not be after its deletes.
	needed map[recovery.SegmentID]bool
}

func (t Task) newResults() results {
	if !t.IsApply {
		return results{}
	}
	r := results{
		deletes: map[recovery.SegmentID]record.Result{}, isArchived: map[recovery.SegmentID]bool{},
		migrates: t.Migrates, remaining: t.remainingSegments(), needed: map[recovery.SegmentID]bool{},
	}
	for s := range t.steps(t.lastRound().Copying) {
		switch kind, state := s.action.Kind, s.result.State; {
		case kind == sdk.KindArchive && state == sdk.Done:
			r.isArchived[s.action.Segment] = true
		case kind == sdk.KindDelete && state == sdk.Done:
			r.deletes[s.action.Segment] = record.Deleted
		case kind == sdk.KindDelete && (state == sdk.Unknown || state == sdk.Pending):
			r.deletes[s.action.Segment] = record.ResultUnknown
		}
	}
	for _, id := range t.StillListed {
		r.deletes[id] = record.NotDeleted
	}
	for s := range t.lastRound().allSegments() {
		if s.state == recovery.Absent || record.IsReasonToNeedCopy(string(s.verdict.Reason)) {
			r.needed[s.id()] = true
		}
	}
	return r
}

func (t Task) remainingSegments() map[recovery.SegmentID]bool {
	if t.ReadBack != nil && t.ReadBack.remaining != nil {
		return t.ReadBack.remaining
	}
	if !t.lastRound().mqRemoves {
		return nil
	}
	remaining := map[recovery.SegmentID]bool{}
	for s := range t.lastRound().allSegments() {
		remaining[s.id()] = s.state != recovery.Absent
	}
	return remaining
}

// fateOf returns what became of a segment on the system, whether or not it was copied to a store.
func (r results) fateOf(s segment) record.Result {
	id := s.id()
	isGone := r.remaining != nil && !r.remaining[id]
	switch deletion := r.deletes[id]; {
	case deletion != "":
		return deletion
	case s.state == recovery.Absent:
		return record.Absent
	case isGone:
		return record.RemovedByMQ
	case r.isArchived[id] && r.migrates:
		return record.Migrated
	case s.verdict.Kind.Deletes():
		return record.NotDeleted
	}
	return record.Kept
}

// resultsWithCopy has the results of a segment that the apply has also copied to a store.
var resultsWithCopy = map[record.Result]record.Result{
	record.Kept:          record.Archived,
	record.Deleted:       record.ArchivedAndDeleted,
	record.RemovedByMQ:   record.ArchivedAndRemoved,
	record.NotDeleted:    record.ArchivedNotDeleted,
	record.ResultUnknown: record.ArchivedAndUnknown,
}

// countVerdict adds one segment to the totals of a dry run.
func countVerdict(totals *record.Totals, s segment) {
	if s.state != recovery.Absent {
		totals.Segments++
	}
	switch s.verdict.Kind {
	case recovery.Delete:
		totals.Delete++
	case recovery.ArchiveDelete:
		totals.Delete++
		totals.Archive++
	case recovery.Archive:
		totals.Archive++
	case recovery.Defer:
		totals.Defer++
	case recovery.Archived:
		totals.Archived++
	case recovery.Lost:
		totals.Lost++
	case recovery.Keep:
		if s.state != recovery.Absent {
			totals.Keep++
		}
	}
	switch {
	case s.isMigrated:
		countMigrated(totals, s)
	case s.verdict.Kind.Deletes():
		totals.BytesFreed += s.bytes
	default:
		totals.BytesKept += s.bytes
	}
}

// countResult adds one segment to the totals of an apply.
func countResult(totals *record.Totals, s segment, result record.Result, isArchived bool) {
	if isArchived {
		totals.Archive++
	}
	if s.state != recovery.Absent || result.IsDeleted() {
		totals.Segments++
	}
	switch {
	case result.IsDeleted():
		totals.Delete++
	case result.IsRemovedByMQ():
		totals.RemovedByMQ++
	case result == record.NotDeleted || result == record.ResultUnknown:
		totals.Defer++
		totals.NotDeleted++
	case result == record.Absent:
	case s.verdict.Kind == recovery.Defer:
		totals.Defer++
	default:
		totals.Keep++
	}
	if s.verdict.Kind == recovery.Archived {
		totals.Archived++
	}
	if s.verdict.Kind == recovery.Lost {
		totals.Lost++
	}

	switch {
	case result.IsDeleted() && !s.isMigrated:
		totals.BytesFreed += s.bytes
	case result.IsRemoval():
	case s.isMigrated || result == record.Migrated:
		countMigrated(totals, s)
	default:
		totals.BytesKept += s.bytes
	}
}

func countMigrated(totals *record.Totals, s segment) {
	if s.state != recovery.BSDSCopy { // it is no log
		totals.Migrated++
		totals.BytesMigrated += s.bytes
	}
}

// WithPreview returns the record of a dry run with the marks and findings of its preview. That is
// known only when all tasks of the run are planned.
func WithPreview(rec record.Target, p preview.Preview) record.Target {
	rec.Afterwards = p.Afterwards
	rec.Findings = append(rec.Findings, p.Findings...)
	if len(p.Marks) == 0 {
		return rec
	}
	removals := make(map[recovery.SegmentID]record.Removal, len(p.Marks))
	for _, m := range p.Marks {
		removals[m.ID] = m.Removal
		rec.Totals.Afterwards.Count(m.Removal, m.BytesOnDisk())
	}
	for i, s := range rec.Segments {
		id := recovery.SegmentID{QueueManager: s.QueueManager, Library: s.Library, Name: s.Name}
		if s.State != recovery.Absent.String() {
			rec.Segments[i].Afterwards = removals[id]
			delete(removals, id)
		}
	}
	// The record has left out the BSDS copies of the logs that the plan keeps.
	for _, m := range p.Marks {
		if removals[m.ID] == "" {
			continue
		}
		class, member := newSegment(m.Segment, recovery.KeptWithLog)
		s := segment{&class, &member}
		marked := s.record()
		marked.Afterwards = m.Removal
		end := len(rec.Segments)
		for end > 0 && rec.Segments[end-1].QueueManager != marked.QueueManager {
			end--
		}
		rec.Segments = slices.Insert(rec.Segments, end, marked)
		countVerdict(&rec.Totals, s)
	}
	return rec
}
