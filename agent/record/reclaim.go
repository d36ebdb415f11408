package record

// Reclaim is the answer to "mqhk plan --need", which asks how to free a given amount of
// space on a target. The answer is a list of steps. Each step gives up one more policy
// setting or recovery guarantee, and so allows more segments to be deleted. It is
// advice only and adds no actions to the plan.
type Reclaim struct {
	Bytes    int64           `json:"bytes"`             // requested amount
	Met      bool            `json:"met"`               // all steps together free at least Bytes
	Blocked  string          `json:"blocked,omitempty"` // why all deletion is blocked; empty if it is not
	Steps    []ReclaimStep   `json:"steps"`             // in order of increasing cost
	Retained []RetainedGroup `json:"retained"`          // segments that no step frees
	// NoImages says why recording media images is not among the steps.
	NoImages string `json:"no_images,omitempty"`
	// Releases are the last resort: the notes and holds that may keep log.
	Releases []Release `json:"releases,omitempty"`
	// PolicyFile is where the settings of the steps are changed; empty for a bundled policy.
	PolicyFile string `json:"policy_file,omitempty"`
}

// Release is a note or hold that an operator can end.
type Release struct {
	GivesUp string   `json:"gives_up"` // what it protects
	Args    []string `json:"args"`     // the arguments of the mqhk command that ends it
}

// ReclaimStep describes the segments that one step frees in addition to those of the
// earlier steps.
type ReclaimStep struct {
	// Cost names the policy setting or guarantee that the step gives up:
	//   - nothing: the policy already allows the deletion
	//   - images: media images are recorded; no recovery is affected
	//   - limits: the limits on how many segments one run deletes
	//   - min-age, recovery-window, keep-newest, margin: the retention setting of that name
	//   - store: the policy allows the deletion once the segments can be archived
	//   - unsaved: unneeded segments that were never saved are archived first
	//   - media-recovery: media recovery then needs a restore first
	Cost              string `json:"cost"`
	Explanation       string `json:"explanation"`         // Cost as a sentence
	First             string `json:"first"`               // oldest segment
	Last              string `json:"last"`                // newest segment
	Segments          int    `json:"segments"`            // number of segments
	SegmentsToArchive int    `json:"segments_to_archive"` // how many of Segments must be archived first
	Bytes             int64  `json:"bytes"`               // space that the step frees, less what images write; an unknown size counts as 0
	TotalBytes        int64  `json:"total_bytes"`         // space freed, including earlier steps
	// SegmentsToDelete is how many of the step's segments, oldest first, must be deleted
	// to reach Reclaim.Bytes. It is 0 if even all of them free too little, or if the
	// earlier steps suffice.
	SegmentsToDelete int          `json:"segments_to_delete"`
	Store            string       `json:"store,omitempty"`         // the task's store, if segments must be archived
	Prerequisites    []string     `json:"prerequisites,omitempty"` // those that are not met
	Settings         []string     `json:"settings,omitempty"`      // the changes to the task that this step needs
	OtherTasks       []TaskChange `json:"other_tasks,omitempty"`   // the changes to other tasks that would still keep the segments
	// Edit has the target blocks that make these changes, and says when to undo them. It is empty if no
	// setting changes, or if a prerequisite is not met.
	Edit string `json:"edit,omitempty"`
	// NewPolicy is the policy that Edit adds, if the task is in a bundled policy.
	NewPolicy string    `json:"new_policy,omitempty"`
	Commands  []string  `json:"commands,omitempty"` // to run on the target before the policy is applied
	Readiness Readiness `json:"readiness"`          // which recoveries can start at once after this and all earlier steps
}

// TaskChange is a change to the settings of a task.
type TaskChange struct {
	Policy   string   `json:"policy"`   // name of the policy
	Task     string   `json:"task"`     // name of the task
	File     string   `json:"file"`     // where the policy is defined
	Settings []string `json:"settings"` // the new settings, in policy syntax
}

// RetainedGroup describes segments that no step frees and that are all kept for the same
// reason.
type RetainedGroup struct {
	Reason      string `json:"reason"`      // stable code, such as "min-age"; see Segment.Reason
	Explanation string `json:"explanation"` // Reason as a sentence
	First       string `json:"first"`       // oldest segment
	Last        string `json:"last"`        // newest segment; other segments may lie between the two
	Segments    int    `json:"segments"`    // number of segments
	Bytes       int64  `json:"bytes"`       // their total size
}
