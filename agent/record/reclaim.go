package record

// Reclaim is the answer to "mqhk plan --need", which asks how to free a given amount of
// space on a target. The answer is a list of steps. Each step gives up one more policy
// setting or recovery guarantee, and so allows more segments to be deleted. Reclaim is
// advice only and adds no actions to the plan.
type Reclaim struct {
	Bytes    int64           `json:"bytes"`             // requested amount
	Met      bool            `json:"met"`               // all steps together free at least Bytes
	Blocked  string          `json:"blocked,omitempty"` // why no step can delete anything
	Steps    []ReclaimStep   `json:"steps"`             // in order of increasing cost
	Retained []RetainedGroup `json:"rest"`              // segments that no step frees
	Hints    []string        `json:"hints"`             // what keeps the recovery points from advancing
}

// ReclaimStep describes the segments that one step frees in addition to those of the
// earlier steps.
type ReclaimStep struct {
	// Cost names the policy setting or guarantee that the step gives up: nothing,
	// strategy, limits, min-age, keep-newest, margin, unsaved, rebuild (media recovery
	// without a restore) or restart (restart without a restore).
	Cost        string `json:"cost"`
	Explanation string `json:"why"`   // Cost as a sentence
	First       string `json:"first"` // oldest segment
	Last        string `json:"last"`  // newest segment
	Segments    int    `json:"segments"`
	Save        int    `json:"save"` // how many of Segments must be archived ("saved") first
	Bytes       int64  `json:"bytes"`
	TotalBytes  int64  `json:"total_bytes"` // including earlier steps
	// Enough is how many of the step's segments, oldest first, must be deleted to reach
	// Reclaim.Bytes. It is 0 if all of them are too few, or if the earlier steps suffice.
	Enough       int      `json:"enough"`
	Store        string   `json:"store,omitempty"`   // the task's store, if segments must be archived
	Missing      []string `json:"missing,omitempty"` // unmet prerequisites
	Instructions string   `json:"do"`                // policy change and command for this step
	Outlook      Outlook  `json:"outlook"`           // recovery readiness after this and all earlier steps
}

// RetainedGroup describes segments that no step frees and that are all kept for the same
// reason.
type RetainedGroup struct {
	Reason      string `json:"reason"` // stable code, as in Segment
	Explanation string `json:"why"`    // Reason as a sentence
	First       string `json:"first"`
	Last        string `json:"last"`
	Segments    int    `json:"segments"`
	Bytes       int64  `json:"bytes"`
	Hint        string `json:"hint,omitempty"` // suggested remedy
}
