package record

import (
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Result says what became of a segment in an apply; see [Segment].
type Result string

// The values of Result.
const (
	Kept               Result = "kept"
	Deleted            Result = "deleted"
	ArchivedAndDeleted Result = "archived+deleted"
	Archived           Result = "archived"
	Migrated           Result = "migrated"
	RemovedByMQ        Result = "removed-by-mq"
	ArchivedAndRemoved Result = "archived+removed-by-mq"
	NotDeleted         Result = "not-deleted"
	ArchivedNotDeleted Result = "archived+not-deleted"
	ResultUnknown      Result = "unknown"
	ArchivedAndUnknown Result = "archived+unknown"
	Absent             Result = "absent"
)

// IsDeleted reports whether mqhk has deleted the segment.
func (r Result) IsDeleted() bool { return r == Deleted || r == ArchivedAndDeleted }

// IsRemovedByMQ reports whether the queue manager has removed the segment.
func (r Result) IsRemovedByMQ() bool { return r == RemovedByMQ || r == ArchivedAndRemoved }

// IsRemoval reports whether the segment has left the system during the apply.
func (r Result) IsRemoval() bool { return r.IsDeleted() || r.IsRemovedByMQ() }

// IsReasonToNeedCopy reports whether a verdict with this reason leaves a needed segment only in a store.
func IsReasonToNeedCopy(reason string) bool {
	return reason == "in-store" || reason == "needed-save-first"
}

// Totals counts segments. In a dry run, they say what the plan would do.
//
// In an apply, they say what was done, however often it has planned. Each segment on the system is then
// in exactly one of delete, removed_by_mq, keep and defer, so that these add up to segments.
type Totals struct {
	Segments   int   `json:"segments"`    // on the system; in an apply, at any time during it
	Delete     int   `json:"delete"`      // eligible for deletion or, in an apply, deleted; including those archived first
	Archive    int   `json:"archive"`     // to be archived or migrated, whether or not then deleted; in an apply, those that were
	Keep       int   `json:"keep"`        // on the system, and needed for recovery or retained by a setting such as keep-newest
	Defer      int   `json:"defer"`       // not needed, but its deletion is deferred
	Archived   int   `json:"archived"`    // needed and only in a store
	Lost       int   `json:"lost"`        // needed but neither on the system nor in a store
	BytesFreed int64 `json:"bytes_freed"` // size of the Delete segments, without migrated ones
	BytesKept  int64 `json:"bytes_kept"`  // size of the segments that stay on the system's disks

	NotDeleted  int `json:"not_deleted,omitempty"`   // in an apply, the part of Defer that was eligible for deletion
	RemovedByMQ int `json:"removed_by_mq,omitempty"` // in an apply, those that the queue manager has removed meanwhile

	// Migrated counts the z/OS archive logs that have been migrated and not deleted, by whichever run.
	// They take no space on the system's disks.
	Migrated      int   `json:"migrated,omitempty"`
	BytesMigrated int64 `json:"bytes_migrated,omitempty"` // their size

	// Waiting counts the eligible segments that cannot be deleted yet: those that must be archived
	// although no store can take them, and all newer ones. It is part of Delete or, in an apply, of NotDeleted.
	Waiting      int   `json:"waiting,omitempty"`
	BytesWaiting int64 `json:"bytes_waiting,omitempty"` // their size

	Afterwards MarkedTotals `json:"afterwards,omitzero"` // absent if no segment has a mark; the other totals count these segments by their verdicts
}

// Add adds other to t.
func (t *Totals) Add(other Totals) {
	t.Segments += other.Segments
	t.Delete += other.Delete
	t.Archive += other.Archive
	t.Keep += other.Keep
	t.Defer += other.Defer
	t.Archived += other.Archived
	t.Lost += other.Lost
	t.BytesFreed += other.BytesFreed
	t.BytesKept += other.BytesKept
	t.NotDeleted += other.NotDeleted
	t.RemovedByMQ += other.RemovedByMQ
	t.Migrated += other.Migrated
	t.BytesMigrated += other.BytesMigrated
	t.Waiting += other.Waiting
	t.BytesWaiting += other.BytesWaiting
	t.Afterwards.Add(other.Afterwards)
}

// Eligible returns the number of segments that are or were eligible for deletion.
func (t Totals) Eligible() int { return t.Delete + t.NotDeleted }

// hasResults reports whether t is the record of an apply that has seen a log.
func (t Target) hasResults() bool { return len(t.Segments) > 0 && t.Segments[0].Result != "" }

// BytesFreed returns the size of the segments and other files that the task has deleted.
func (t Target) BytesFreed() int64 {
	_, bytes := t.CountFiles(sdk.KindDeleteFile, sdk.Done)
	return bytes + t.LogBytesFreed()
}

// LogBytesFreed returns the size of the segments that the task has deleted.
func (t Target) LogBytesFreed() int64 {
	if t.hasResults() || t.ReadBack != nil {
		return t.Totals.BytesFreed
	}
	return 0
}

// LogSize returns the size of the log that is on the system's disks after the run. Migrated logs and
// copies of the BSDS do not count.
func (t Target) LogSize() (bytes int64, segments int) {
	if t.ReadBack != nil && t.ReadBack.Segments > 0 {
		return t.ReadBack.Bytes, t.ReadBack.Segments
	}
	for _, s := range t.Segments {
		if s.State != recovery.Absent.String() && s.State != recovery.BSDSCopy.String() && !s.Result.IsRemoval() {
			segments++
		}
	}
	bytes = t.Totals.BytesKept
	if !t.hasResults() { // a dry run has freed nothing
		bytes += t.Totals.BytesFreed
	}
	return bytes, segments - t.Totals.Migrated
}
