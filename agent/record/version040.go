package record

import (
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Upgrade gives an apply of version 0.4.0 the results and totals that later records have.
// Such a record has the segments and totals of the apply's last plan, and only its actions show what
// was done. The segments that earlier rounds have deleted are counted, but cannot be listed. Migrated
// logs still count as kept, because the record does not say which logs earlier runs had migrated.
func (r *Record) Upgrade() {
	for i, t := range r.Targets {
		if !r.IsDryRun(t) && (len(t.Segments) > 0 || t.ReadBack != nil) && !t.hasResults() {
			r.Targets[i].addResults()
		}
	}
	r.SumTotals()
}

func (t *Target) addResults() {
	type key struct {
		kind          sdk.Kind
		manager, name string
	}
	outcomes := map[key]sdk.State{}
	done := map[sdk.Kind]int{}
	for _, a := range t.Actions {
		_, name := mq.SplitPath(a.Object)
		outcomes[key{a.Kind, a.QueueManager, name}] = a.Outcome
		if a.Outcome == sdk.Done {
			done[a.Kind]++
		}
	}

	old := t.Totals
	t.LogBefore = max(t.LogBefore, old.BytesKept+old.BytesFreed)
	t.Totals = Totals{
		Delete: done[sdk.KindDelete], Archive: done[sdk.KindArchive], Archived: old.Archived, Lost: old.Lost,
		Waiting: old.Waiting, BytesWaiting: old.BytesWaiting,
	}
	for i := range t.Segments {
		s := &t.Segments[i]
		isArchived := outcomes[key{sdk.KindArchive, s.QueueManager, s.Name}] == sdk.Done
		s.Result = oldResult(*s, outcomes[key{sdk.KindDelete, s.QueueManager, s.Name}], isArchived)
		if s.Result == Archived && t.Platform == string(mq.ZOS) {
			s.Result = Migrated
		}
		s.CopyIsNeeded = s.Result.IsDeleted() && IsReasonToNeedCopy(s.Reason)
		t.Totals.countOld(*s)
	}
	if t.ReadBack != nil {
		t.Totals.Delete = t.ReadBack.Deleted
		t.Totals.BytesFreed = t.ReadBack.BytesFreed
	}
	t.Totals.Segments = t.Totals.Delete + t.Totals.Keep + t.Totals.Defer
}

func oldResult(s Segment, deletion sdk.State, isArchived bool) Result {
	switch {
	case s.State == recovery.Absent.String():
		return Absent
	case deletion == sdk.Unknown || deletion == sdk.Pending:
		return ResultUnknown
	case deletion == sdk.Done && isArchived:
		return ArchivedAndDeleted
	case deletion == sdk.Done:
		return Deleted
	case recovery.ParseVerdictKind(s.Verdict).Deletes():
		return NotDeleted
	case isArchived:
		return Archived
	}
	return Kept
}

func (t *Totals) countOld(s Segment) {
	switch {
	case s.Result == Absent:
		return
	case s.Result.IsDeleted():
		t.BytesFreed += s.Bytes
		return
	case s.Result == NotDeleted || s.Result == ResultUnknown:
		t.NotDeleted++
		t.Defer++
	case s.Verdict == recovery.Defer.String():
		t.Defer++
	default:
		t.Keep++
	}
	t.BytesKept += s.Bytes
}
