package platform

import (
	"time"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/recovery"
)

// Snapshot is the agent's own observation of a target's log, against which the deletion
// guard checks a plugin's plan.
type Snapshot struct {
	Inventories []recovery.Inventory // one per queue manager
	Segments    map[recovery.SegmentID]SegmentInfo

	// Reverted is set if the log was reverted to an older state, for example by a restore
	// of the disk, and no run in apply mode has recorded that yet. The first such run
	// refuses to delete anything, so that the operator notices.
	Reverted bool

	// A restore leaves a tenth of the disk free for further logging, but at least MinReserve
	// and at most MaxReserve segments.
	MinReserve, MaxReserve int

	// These fields are set on platforms whose segments are files in a directory
	// (Multiplatforms).
	Lineage   string // identifies the log for the ledger and the sidecar file; empty if unknown
	Forked    string // the lineage to adopt if the content of the extents shows a revert
	Directory string
	Foreign   map[string]bool // names in Directory that are not segments
	Reusable  []File          // empty extents that the queue manager keeps for reuse
	NotLocal  string          // why this host must not write to Directory; empty if it may

	// Locate returns the place of a stored copy in the log, or false if the copy belongs to
	// another log or cannot be placed. It is nil on a platform without stores.
	Locate func(recovery.Copy) (recovery.Place, bool)

	// Decider replaces [recovery.Decide] on a platform with additional rules. It is
	// not safe for concurrent use.
	Decider func(Retention) recovery.Decision
}

// SegmentInfo is the metadata of a segment that its inventory does not hold.
type SegmentInfo struct {
	Metadata store.Metadata           // written to the manifest of a copy
	CopiedBy func(recovery.Copy) bool // reports whether a copy in a store is a copy of this segment
	Modified time.Time                // Multiplatforms: when the extent was last written; zero if unknown
	LogCopy  int                      // z/OS: 1 or 2 with dual logging, otherwise 0
	Migrated bool                     // z/OS: the segment has been migrated, that is, moved to cheaper storage
}

// File is a file in the log directory.
type File struct {
	Name  string
	Bytes int64
}

// Retention is what one task requires to be kept.
type Retention struct {
	Rule        recovery.RetentionRule
	Generations int  // z/OS: number of backups of the page sets (queue storage) whose logs are kept; 0 means all
	Migrate     bool // z/OS: decide which segments to migrate instead of which to delete
}

// Decide returns a verdict for each segment under one task's retention.
func (s Snapshot) Decide(r Retention) recovery.Decision {
	if s.Decider != nil {
		return s.Decider(r)
	}
	return recovery.Decide(s.Inventories, r.Rule)
}
