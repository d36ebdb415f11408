package record

// Removal says how a segment may leave the system after the actions of a dry run.
type Removal string

// The values of Removal.
const (
	Delete        Removal = "delete"
	ArchiveDelete Removal = "archive+delete"
	Migrate       Removal = "migrate"      // z/OS
	RemoveByMQ    Removal = "remove-by-mq" // from a log that the queue manager manages
)

// Afterwards is what an apply may do that is not among the actions of a dry run, because it is
// known only when those actions are done. The segments that it may then remove have a mark; see
// Segment.afterwards.
type Afterwards struct {
	MediaImages    bool `json:"media_images,omitempty"`     // it may record media images; they are among the actions only if they can be recorded at once
	ArchivesNewLog bool `json:"archives_new_log,omitempty"` // it may also archive the log that the images write, which has no names yet
	IsUnknown      bool `json:"is_unknown,omitempty"`       // a third-party plugin plans again, and may then propose any action that the task allows
}

// MarkedTotals counts the segments that have a mark. Each figure is an upper bound.
type MarkedTotals struct {
	Delete     int   `json:"delete"`       // mqhk may delete them, including those that it archives first
	Archive    int   `json:"archive"`      // mqhk may archive or migrate them
	RemoveByMQ int   `json:"remove_by_mq"` // the queue manager itself may remove or reuse them
	BytesFreed int64 `json:"bytes_freed"`  // size of the Delete and RemoveByMQ segments
}

// Count adds one marked segment to t.
func (t *MarkedTotals) Count(removal Removal, bytes int64) {
	switch removal {
	case Delete:
		t.Add(MarkedTotals{Delete: 1, BytesFreed: bytes})
	case ArchiveDelete:
		t.Add(MarkedTotals{Delete: 1, Archive: 1, BytesFreed: bytes})
	case Migrate:
		t.Add(MarkedTotals{Archive: 1})
	case RemoveByMQ:
		t.Add(MarkedTotals{RemoveByMQ: 1, BytesFreed: bytes})
	}
}

// Add adds other to t.
func (t *MarkedTotals) Add(other MarkedTotals) {
	t.Delete += other.Delete
	t.Archive += other.Archive
	t.RemoveByMQ += other.RemoveByMQ
	t.BytesFreed += other.BytesFreed
}

// Removed returns the number of segments that mqhk may delete or the queue manager may remove.
func (t MarkedTotals) Removed() int { return t.Delete + t.RemoveByMQ }

// GoesOn reports whether an apply may do more than the actions of this dry run.
func (t Target) GoesOn() bool {
	return t.Afterwards != Afterwards{} || t.Totals.Afterwards != MarkedTotals{}
}

// HasWork reports whether an apply of this dry run may change anything.
func (t Target) HasWork() bool { return len(t.Actions) > 0 || t.GoesOn() }
