package record

// Reclaim lists ways to free space on a target, starting with those that weaken the
// recovery guarantee least. It is advice only and adds no actions to the plan.
type Reclaim struct {
	Bytes    int64           `json:"bytes"`             // requested amount
	Met      bool            `json:"met"`               // all steps together free at least Bytes
	Blocked  string          `json:"blocked,omitempty"` // why no step can delete anything
	Steps    []ReclaimStep   `json:"steps"`             // in order of increasing cost
	Retained []RetainedGroup `json:"rest"`              // segments that no step frees
	Hints    []string        `json:"hints"`             // what keeps the recovery points from advancing
}

// ReclaimStep describes the segments that one step frees in addition to the earlier
// steps.
type ReclaimStep struct {
	Cost         string   `json:"cost"`  // the policy setting or guarantee that is given up: nothing, strategy, limits, min-age, keep-newest, margin, unsaved, rebuild (media recovery) or restart
	Explanation  string   `json:"why"`   // Cost as a sentence
	First        string   `json:"first"` // oldest segment
	Last         string   `json:"last"`  // newest segment
	Segments     int      `json:"segments"`
	Save         int      `json:"save"` // how many of Segments must be archived ("saved") first
	Bytes        int64    `json:"bytes"`
	TotalBytes   int64    `json:"total_bytes"`       // including earlier steps
	Enough       int      `json:"enough"`            // how many of the oldest Segments suffice for the request; 0 if even all of them do not, or earlier steps already do
	Store        string   `json:"store,omitempty"`   // the task's store, if segments must be archived
	Missing      []string `json:"missing,omitempty"` // unmet prerequisites
	Instructions string   `json:"do"`                // policy change and command for this step
	Outlook      Outlook  `json:"outlook"`           // after this and all earlier steps
}

// RetainedGroup describes the segments that no step frees, for one reason.
type RetainedGroup struct {
	Reason      string `json:"reason"` // stable code, as in Segment
	Explanation string `json:"why"`    // Reason as a sentence
	First       string `json:"first"`
	Last        string `json:"last"`
	Segments    int    `json:"segments"`
	Bytes       int64  `json:"bytes"`
	Hint        string `json:"hint,omitempty"` // suggested remedy
}
