package record

import (
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins"
)

// Schema is the version of the record format.
const Schema = "mqhk.report/v1"

// Record is the result of one run.
type Record struct {
	Schema  string   `json:"schema"`
	DryRun  bool     `json:"dry_run"` // no action was started
	Run     Run      `json:"run"`
	Targets []Target `json:"targets"`
	Totals  Totals   `json:"totals"` // sum over Targets
}

// Only returns the part of the record that is about one target.
func (r Record) Only(target string) Record {
	r.Targets = slices.DeleteFunc(slices.Clone(r.Targets), func(t Target) bool { return t.Name != target })
	r.Run.Skipped = slices.DeleteFunc(slices.Clone(r.Run.Skipped), func(s Skipped) bool { return s.Target != target })
	r.Run.Simulated = slices.DeleteFunc(slices.Clone(r.Run.Simulated), func(name string) bool { return name != target })
	r.Totals = Totals{}
	for _, t := range r.Targets {
		r.Totals.Add(t.Totals)
	}
	return r
}

// Run holds the fields that differ between two runs over identical observations.
type Run struct {
	ID       string   `json:"id"`
	Mode     string   `json:"mode"`     // plan, apply, or a command such as prune
	Started  string   `json:"started"`  // RFC 3339
	Finished string   `json:"finished"` // RFC 3339
	Outcome  string   `json:"outcome"`
	Host     string   `json:"host"` // where the agent ran
	Plugins  []Plugin `json:"plugins"`
	// Simulated lists the targets that are simulated.
	Simulated []string `json:"simulated,omitempty"`
	// Key identifies the scheduled run by its due time, and is empty for a manual run.
	// Late is set if this run catches up on a missed one.
	Key  string `json:"key,omitempty"`
	Late bool   `json:"late,omitempty"`
	// Skipped lists the tasks that another agent had locked or already run.
	Skipped []Skipped `json:"skipped,omitempty"`
	// Plan is the ID of the saved plan that was applied, if any.
	Plan string `json:"plan,omitempty"`
}

// Skipped is a task that this run did not perform because of another agent.
type Skipped struct {
	Target string `json:"target"`
	Task   string `json:"task"` // policy/task
	Reason string `json:"why"`
	Until  string `json:"until,omitempty"` // expiry of the other agent's lease, RFC 3339
	// AlreadyRun is set if another agent completed the same scheduled run.
	AlreadyRun bool `json:"fired,omitempty"`
}

// Plugin is a plugin that the run started.
type Plugin struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	SHA256  string `json:"sha256"` // of the executable
}

// Target is the result of one task of one policy on one target. If several policies apply
// to a target, the record has one Target for each policy, all based on the same
// observation.
type Target struct {
	Name         string            `json:"name"`
	Platform     string            `json:"platform"`          // ibmi, multiplatforms or zos
	Windows      bool              `json:"windows,omitempty"` // commands are for PowerShell
	Policy       string            `json:"policy"`
	PolicyDigest string            `json:"policy_digest"` // digest of the policy text
	Task         string            `json:"task"`
	Plugin       string            `json:"plugin"`
	Strategy     string            `json:"strategy"`
	Allow        []string          `json:"allow,omitempty"`   // the task's allow list, if it is not the default
	Observed     string            `json:"observed"`          // observation time, by the target's clock
	Error        string            `json:"error,omitempty"`   // why planning or applying stopped
	Failure      string            `json:"failure,omitempty"` // kind of Error: plugin, connection, claimed, plan-refused or other
	NoLog        bool              `json:"no_log,omitempty"`  // the plan does not cover log segments
	Recovery     Recovery          `json:"recovery"`
	Segments     []Segment         `json:"segments"` // oldest first
	Objects      []Object          `json:"objects"`
	Actions      []Action          `json:"actions"` // in plan order
	Findings     []finding.Finding `json:"findings"`
	Unanswered   []string          `json:"unanswered"` // queries that got no response
	// Charts are the diagrams for the report. "pictures" is their key in the published
	// JSON format.
	Charts   []Chart   `json:"pictures"`
	ReadBack *ReadBack `json:"read_back,omitempty"` // set after an apply
	Reclaim  *Reclaim  `json:"need,omitempty"`      // ways to free space; set by plan --need
	Totals   Totals    `json:"totals"`
}

// ReadBack is the state of the target as observed again after an apply.
type ReadBack struct {
	Observed   string  `json:"observed"`    // by the target's clock
	Segments   int     `json:"segments"`    // number of segments on the system
	Bytes      int64   `json:"bytes"`       // their total size
	Deleted    int     `json:"deleted"`     // segments whose deletion by this run was confirmed
	BytesFreed int64   `json:"bytes_freed"` // their total size
	Outlook    Outlook `json:"outlook"`     // based on the remaining segments
}

// Recovery describes the recovery points, what the policy guarantees about recovery, and
// whether each recovery could start.
type Recovery struct {
	Restart   *Point    `json:"restart"` // nil if unknown
	Media     *Point    `json:"media"`   // nil if unknown
	Needs     []Point   `json:"needs"`   // the start of every range of the log that must be kept
	Guarantee Guarantee `json:"promise"`
	Outlook   Outlook   `json:"outlook"`
}

// Point is a recovery point: the oldest log position that one kind of recovery reads.
type Point struct {
	Kind         string `json:"kind"` // a recovery.RangeKind, such as restart, media or hold
	QueueManager string `json:"queue_manager"`
	Segment      string `json:"segment"`  // contains the oldest required entry; empty if unknown
	Position     string `json:"position"` // a time or, on z/OS, a log address (RBA or LRSN), as MQ reported it
	Source       string `json:"source"`   // where an administrator can verify it
}

// Guarantee says what the task's strategy guarantees for each scenario of [Outlook]: "at
// once" (recovery needs no restore), "restore first" (segments must first be restored
// from a store), or "" (no guarantee).
type Guarantee struct {
	Restart       string `json:"restart"`
	MediaRecovery string `json:"rebuild"`
	StartUpDamage string `json:"start_up_damage"`
}

// Outlook is the readiness for each recovery scenario once the plan is applied.
type Outlook struct {
	Restart       Readiness `json:"restart"`         // restart after a failure
	MediaRecovery Readiness `json:"rebuild"`         // re-creation of any damaged object
	StartUpDamage Readiness `json:"start_up_damage"` // restart with a damaged object that startup needs
}

// Readiness says whether a recovery can start, and counts the segments that it reads by
// their location.
type Readiness struct {
	Ready    string `json:"ready"` // at once, restore first, impossible or unknown
	Needs    int    `json:"needs"` // segments required in total; a lower bound if Missing > 0
	OnSystem int    `json:"on_system"`
	InStore  int    `json:"in_store"`        // must be restored first
	Missing  int    `json:"missing"`         // neither on the system nor in a store
	First    string `json:"first,omitempty"` // oldest segment to restore
	Last     string `json:"last,omitempty"`  // newest segment to restore
}

// Segment is a receiver, extent or archive log, and the verdict on it. The values of
// Verdict and State are explained at recovery.VerdictKind and recovery.State.
type Segment struct {
	Name         string `json:"name"`
	Library      string `json:"library,omitempty"` // IBM i only
	QueueManager string `json:"queue_manager"`
	Verdict      string `json:"verdict"`          // keep, archive, delete, archive+delete, hold, archived, lost
	Reason       string `json:"reason"`           // stable code
	Explanation  string `json:"why"`              // Reason as a sentence
	Bytes        int64  `json:"bytes"`            // 0 if unknown or not on the system
	State        string `json:"state"`            // current, online, saved, freed, partial, empty, reuse, absent or unknown
	Opened       string `json:"opened,omitempty"` // time of its first entry, by the target's clock
}

// Object is an item in the plan other than a log segment.
type Object struct {
	Kind       string            `json:"kind"` // structure, data-set, queue or member
	Name       string            `json:"name"`
	Owner      string            `json:"owner"`   // queue manager or group
	Attributes map[string]string `json:"facts"`   // observed values
	Verdict    string            `json:"verdict"` // defined by the plugin
	Reason     string            `json:"reason"`
}

// Action is one step of a plan.
type Action struct {
	ID           string   `json:"id"`   // unique within the plan
	Kind         string   `json:"kind"` // command, archive, mark-archived, delete, alert or custom
	Object       string   `json:"object"`
	QueueManager string   `json:"queue_manager"`
	Language     string   `json:"language,omitempty"` // of Command: CL (IBM i), MQSC, CTL (a control command), IDCAMS or TSO (z/OS)
	Command      string   `json:"command"`            // what the agent sends, or its manual equivalent; may be empty
	Prepare      []string `json:"prepare,omitempty"`  // commands to run first, such as CRTSAVF
	After        []string `json:"after"`              // IDs of prerequisite actions
	Reason       string   `json:"reason"`
	Outcome      string   `json:"outcome"`  // planned, done, failed, unknown, skipped
	Evidence     string   `json:"evidence"` // how the outcome was determined
}

// Totals counts segments by verdict.
type Totals struct {
	Segments   int   `json:"segments"`    // on the system
	Delete     int   `json:"delete"`      // eligible for deletion, including those archived first
	Archive    int   `json:"archive"`     // to be archived, whether or not then deleted
	Keep       int   `json:"keep"`        // needed for recovery, or retained by a setting such as keep-newest
	Hold       int   `json:"hold"`        // not needed, but held for another reason
	Archived   int   `json:"archived"`    // needed, and only in a store
	Lost       int   `json:"lost"`        // needed, but neither on the system nor in a store
	BytesFreed int64 `json:"bytes_freed"` // size of the Delete segments
	BytesKept  int64 `json:"bytes_kept"`  // size of the others on the system
	// Waiting and BytesWaiting are the part of Delete and BytesFreed that cannot be
	// deleted yet: segments that must be archived although no store can take them, and
	// all newer segments.
	Waiting      int   `json:"waiting,omitempty"`
	BytesWaiting int64 `json:"bytes_waiting,omitempty"`
}

// Add adds other to t.
func (t *Totals) Add(other Totals) {
	t.Segments += other.Segments
	t.Delete += other.Delete
	t.Archive += other.Archive
	t.Keep += other.Keep
	t.Hold += other.Hold
	t.Archived += other.Archived
	t.Lost += other.Lost
	t.BytesFreed += other.BytesFreed
	t.BytesKept += other.BytesKept
	t.Waiting += other.Waiting
	t.BytesWaiting += other.BytesWaiting
}

// Withheld reports whether the action was not performed because the task's allow list
// does not include it. A withheld action does not fail the run.
func (t Target) Withheld(a Action) bool {
	return a.Outcome == string(plugins.Planned) &&
		slices.ContainsFunc(t.Findings, func(f finding.Finding) bool { return f.Code == finding.OptInRequired })
}
