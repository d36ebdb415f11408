package record

// Prune is the result of a prune that followed the tasks of mqhk run --apply, for one target and
// store. A prune that marks or deletes copies is a run of its own in the ledger, which lists them.
type Prune struct {
	Target  string `json:"target"`             // name of the target, which may be retired
	Store   string `json:"store,omitempty"`    // absent if a prune of all the target's stores has failed or was left out
	Deleted int    `json:"deleted"`            // copies that it has deleted
	Bytes   int64  `json:"bytes"`              // their size before compression
	Marked  int    `json:"marked"`             // copies that it has marked, so that a prune deletes them after the grace period
	Kept    int    `json:"kept"`               // the other copies, including those that an earlier prune has marked
	LeftOut string `json:"left_out,omitempty"` // why the prune was not started
	Error   string `json:"error,omitempty"`    // why it has failed

	CutShortBy Cause `json:"cut_short_by,omitempty"` // as for a task
}
