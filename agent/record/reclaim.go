package record

import "github.com/mqhk/mqhk/core/finding"

// Reclaim is the answer to "mqhk plan --need", which asks how to free a given amount of
// space on a target. The answer is a list of steps, which the report calls options. The
// operator takes one of them. It is advice only and adds no actions to the plan.
type Reclaim struct {
	Bytes    int64           `json:"bytes"`             // requested amount
	Met      bool            `json:"met"`               // some step frees at least Bytes
	Blocked  string          `json:"blocked,omitempty"` // why all deletion is blocked; empty if it is not
	Steps    []ReclaimStep   `json:"steps"`             // those that give up least come first
	Retained []RetainedGroup `json:"retained"`          // segments that no step frees
	// NoImages says why recording media images is not among the steps.
	NoImages string `json:"no_images,omitempty"`
	// Releases are the last resort: the notes and holds without which a step would free more.
	Releases []Release `json:"releases,omitempty"`
	// PolicyFile is where the settings of the steps are changed; empty for a bundled policy.
	PolicyFile string `json:"policy_file,omitempty"`
}

// Release is a note or hold that an operator can end.
type Release struct {
	GivesUp string   `json:"gives_up"` // what it protects
	Args    []string `json:"args"`     // the arguments of the mqhk command that ends it
	// NoteArgs are those of the command that adds a note for the log of a hold, so that this log can move to a store.
	NoteArgs []string `json:"note_args,omitempty"`
	// NeedsNext is set if the next release keeps the same log, so that this one frees nothing without it.
	NeedsNext bool `json:"needs_next,omitempty"`
}

// ReclaimStep is one way to free space. It builds on some of the earlier steps, and its edit and
// commands include what it needs from them.
type ReclaimStep struct {
	// Cost names what the step takes or gives up:
	//   - nothing: the policy already allows the deletion
	//   - images: media images are recorded
	//   - limits: the limits on how many segments one run deletes
	//   - store: the log of the recovery window, and other log that waits for a copy, moves to a store
	//   - media-recovery: the log for media recovery moves to a store too
	//   - keep-newest, margin: the retention setting of that name
	//   - delete-unsaved: unneeded segments are deleted without a copy
	//   - recovery-window: backups of the recovery window are given up with "mqhk note give-up"
	Cost        string `json:"cost"`
	Explanation string `json:"explanation"`        // what the step does, in sentences
	GivesUp     string `json:"gives_up,omitempty"` // what is lost by it, in sentences
	// UsableSince is the time after which a backup must have been started to be rolled forward after
	// the step. It is empty if no recovery window then protects any existing backup, or if that is unknown.
	UsableSince string `json:"usable_since,omitempty"`
	// KeepsBackups is set if the step gives up no backup of a recovery window.
	KeepsBackups      bool   `json:"keeps_backups,omitempty"`
	First             string `json:"first"`               // oldest segment
	Last              string `json:"last"`                // newest segment
	Segments          int    `json:"segments"`            // how many it frees beyond the steps on which it builds
	SegmentsToArchive int    `json:"segments_to_archive"` // how many of Segments must be archived first
	Bytes             int64  `json:"bytes"`               // what it frees beyond those steps
	TotalBytes        int64  `json:"total_bytes"`         // all space that it frees, less what media images write; an unknown size counts as 0
	// SegmentsToDelete is how many of the step's segments, oldest first, must be deleted
	// to reach Reclaim.Bytes. It is 0 if even all of them free too little, or if the
	// steps on which it builds suffice.
	SegmentsToDelete int          `json:"segments_to_delete"`
	Store            string       `json:"store,omitempty"`         // to which segments must be archived
	Prerequisites    []string     `json:"prerequisites,omitempty"` // those that are not met
	Settings         []string     `json:"settings,omitempty"`      // the changes to the task that this step needs
	OtherTasks       []TaskChange `json:"other_tasks,omitempty"`   // the changes to other tasks that would still keep the segments
	// Instructions have the target blocks that make these changes. They are empty if no setting changes, or if a
	// prerequisite is not met.
	Instructions finding.Instructions `json:"instructions,omitempty"`
	// Edit is the plain text of Instructions.
	Edit string `json:"edit,omitempty"`
	// NewPolicy is the policy that Edit adds, if the task is in a bundled policy.
	NewPolicy string   `json:"new_policy,omitempty"`
	Commands  []string `json:"commands,omitempty"` // to run on the target before the policy is applied
	// GiveUpArgs are the arguments of the mqhk command that gives up backups. It comes before each apply.
	GiveUpArgs []string `json:"give_up_args,omitempty"`
	// GivesUpAll is set if that command has the time "now". It must then be run after Commands.
	GivesUpAll bool `json:"gives_up_all,omitempty"`
	// AppliesFirst is set if the policy must also be applied before Commands, to make room for them.
	AppliesFirst bool      `json:"applies_first,omitempty"`
	Afterwards   string    `json:"afterwards,omitempty"` // what to keep and what to set back, in sentences
	Readiness    Readiness `json:"readiness"`            // which recoveries can start at once after the step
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
	Reason      string `json:"reason"`      // stable code, such as "recovery-window"; see Segment.Reason
	Explanation string `json:"explanation"` // Reason as a sentence
	First       string `json:"first"`       // oldest segment
	Last        string `json:"last"`        // newest segment; other segments may lie between the two
	Segments    int    `json:"segments"`    // number of segments
	Bytes       int64  `json:"bytes"`       // their total size
}
