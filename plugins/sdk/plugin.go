// Package sdk defines the interfaces and values that an mqhk plugin uses. A plugin
// implements [Plugin] and passes it to package serve.
//
// The host is the mqhk process that starts the plugin. A plugin queries a target (a queue
// manager or a queue-sharing group) through [Host] and returns a [Plan] of findings and
// ordered actions. Planning is read-only: the host runs the actions, and runs none in a
// dry run. A plugin can ask to plan again after the actions have run; each such cycle of
// planning and acting is a round.
//
// [Display] sends an MQSC DISPLAY command and returns objects. Most plugins need no other query.
//
// The host refuses a whole plan if the plugin sent a forbidden query, or if an action
//   - is of a kind that the [Description] does not list or the task does not allow,
//   - is for a queue manager outside the target,
//   - is an alert with a command, or has a timeout above [MaxTimeout],
//   - has a command that is unknown, is only a query, removes log segments, or must be
//     issued by an operator,
//   - names a file outside Request.Directories, or one that [CheckFileName] rejects, or
//   - deletes a segment that the host's own check (the deletion guard) retains.
package sdk

import (
	"context"
	"log/slog"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Plugin is the interface that every plugin implements. A plugin may also implement
// [Checker] and [Confirmer].
type Plugin interface {
	// Describe returns the same description on every call.
	Describe() Description
	// Plan queries request.Target through host and returns findings and actions. It must
	// not change anything, must return the same plan for the same responses, and must
	// return promptly when ctx is done. It is called concurrently for different targets.
	// An error fails the task on this target only. To stay deterministic, take the time
	// from [mq.Response.At] instead of the clock.
	Plan(ctx context.Context, request Request, host Host) (Plan, error)
}

// Checker is implemented by plugins that validate a task's configuration beyond its
// schema. Check must not query any system. It returns nil if the configuration is valid.
type Checker interface {
	Check(ctx context.Context, request Request) []Diagnostic
}

// Confirmer is implemented by plugins that can verify that an accepted action has taken
// effect. Confirm returns [Pending] to be called again after Result.PollAfter. It must
// work from the action alone, because after a crash it is called in a new process.
type Confirmer interface {
	Confirm(ctx context.Context, action Action, host Host) (Result, error)
}

// Description holds a plugin's name, capabilities and configuration schema.
type Description struct {
	Name      string        `json:"name,omitzero"`      // the name that tasks use; see [CheckName]
	Version   string        `json:"version,omitzero"`   // see [CheckVersion]
	Doc       string        `json:"doc,omitzero"`       // one sentence
	Platforms []mq.Platform `json:"platforms,omitzero"` // for people and for tests; a task's "targets" decide where it runs
	Languages []mq.Language `json:"languages,omitzero"` // the host refuses queries in other languages
	Actions   []Kind        `json:"actions,omitzero"`   // the kinds of action that the plugin plans; the host rejects others
	Schema    schema.Schema `json:"schema,omitzero"`    // settings of a task's config block
	// BacksUp makes a recent successful run of the plugin part of the promise "backed-up" of a target.
	BacksUp bool `json:"backs_up,omitzero"`
	// ReportsRecovery declares that the plugin sets [Object.Recoverable]. A target's recoverability is
	// then unknown until the plugin has run, and while it fails.
	ReportsRecovery bool `json:"reports_recovery,omitzero"`
}

// Host is a plugin's read-only access to the target and the agent. It is safe for
// concurrent use and valid only during the call that received it. The host refuses any
// query that is not a display command. Queries run one at a time, and one that has been
// sent is interrupted only by the end of the call.
//
// The host also refuses a query that names a queue manager outside the target, or a path
// outside the target's directories. Those are the queue manager's data and log directories,
// MQ's errors and trace directories, the task's "directories", and all below them.
type Host interface {
	mq.Querier
	// Progress tells the user what the plugin is doing.
	Progress(step string)
	// Log returns a logger whose records are forwarded to the agent's log.
	Log() *slog.Logger
}

// Request is the input of Plan and Check.
type Request struct {
	// the ID of the run and the name of the task
	Run             string                 `json:"run"`
	Task            string                 `json:"task"`
	Round           int                    `json:"round"` // 1 for the first plan of a run
	Target          mq.Target              `json:"target"`
	Config          schema.Value           `json:"config"` // validated against Description.Schema, with defaults applied
	Retention       recovery.RetentionRule `json:"retention"`
	Store           string                 `json:"store"`            // name of the task's store, or empty
	PreviousResults []Result               `json:"previous_results"` // results of the actions of earlier rounds
	Storage         Storage                `json:"storage,omitzero"` // set for Plan, except on z/OS and for tasks that manage no log
	// OptedIn lists the kinds of action that the platform only reports by default, and that the
	// task's allow list lets the agent perform, such as [KindDelete] on z/OS.
	OptedIn []Kind `json:"opted_in,omitzero"`
	// Program is set for Plan if the plugin is built in and has [SettingCommand].
	Program Program `json:"program,omitzero"`

	// The remaining fields are set only for a plugin that declares KindDeleteFile or
	// KindSaveDocument.

	// Directories lists where the task may delete and save files. Queue managers on one host
	// share these directories, so only one of them gets them. It is empty unless the plugin
	// declares KindDeleteFile or the task lists directories.
	Directories []Directory `json:"directories,omitzero"`
	// PreviousRun is when the plugin last observed the target; zero if it never has.
	PreviousRun time.Time `json:"previous_run,omitzero"`
}

// Diagnostic is a configuration error found by a [Checker]. Path names a setting
// ("depth", "queues[2]") or a task argument ("store"). The host adds the file, line and
// column of that setting in the policy.
type Diagnostic struct {
	Path string `json:"path"`
	Text string `json:"text"`
}

// Plan is the outcome of planning for one target.
//
// A finding may have a code that package finding does not define. Reports have no
// explanation for such a code, so the text should say what to do. Keep codes stable,
// because alerts refer to them.
type Plan struct {
	// the retention verdict for each log segment; zero if the plugin does not prune logs
	Decision recovery.Decision `json:"decision,omitzero"`
	Objects  []Object          `json:"objects,omitzero"`
	Actions  []Action          `json:"actions,omitzero"`
	Findings []finding.Finding `json:"findings,omitzero"` // in addition to Decision.Findings
	Charts   []Chart           `json:"charts,omitzero"`   // in addition to the timelines drawn from Decision
	Gauges   []Gauge           `json:"gauges,omitzero"`   // the attributes of Objects that are measurements
	Replan   bool              `json:"replan,omitzero"`   // plan another round after the actions have run; a dry run says so
	Space    *SpacePlan        `json:"space,omitzero"`    // optional
}

// Kind is the type of an action.
type Kind string

// Action kinds. Only KindDelete and KindMarkArchived may cause a log segment to be
// removed; the host refuses a KindCommand whose command would do so.
const (
	KindCommand      Kind = "command"       // send a command that changes a queue manager
	KindArchive      Kind = "archive"       // copy a segment to the store
	KindMarkArchived Kind = "mark-archived" // tell the queue manager that a segment is archived
	KindDelete       Kind = "delete"        // delete a segment
	KindDeleteFile   Kind = "delete-file"   // delete Files in Directory
	KindSaveDocument Kind = "save-document" // save Files in the task's store, as a new version of the document Object
	KindAlert        Kind = "alert"         // notify the operator
)

// Command is a command for a queue manager.
type Command struct {
	Language     mq.Language `json:"language"`
	QueueManager string      `json:"queue_manager"`
	Text         string      `json:"text"`
}

// MaxTimeout is the largest Action.Timeout, including the wait for confirmation. A longer
// action would keep the target locked past the next daily run.
const MaxTimeout = 24 * time.Hour

// Action is one step of a plan. It starts when all actions in DependsOn are done, and is
// skipped if any of them failed, was skipped or has an unknown outcome.
type Action struct {
	ID           string  `json:"id,omitzero"` // unique within the plan; a later round may reuse it
	QueueManager string  `json:"queue_manager,omitzero"`
	Kind         Kind    `json:"kind,omitzero"`
	Command      Command `json:"command,omitzero"`
	Object       string  `json:"object,omitzero"` // display name of the affected object
	// Items holds data for Confirm in a KindCommand, and options such as [ItemMigrated] in
	// a KindDelete.
	Items       []string           `json:"items,omitzero"`
	Segment     recovery.SegmentID `json:"segment,omitzero"`     // for KindArchive, KindMarkArchived and KindDelete
	Fingerprint string             `json:"fingerprint,omitzero"` // the segment's state at planning time, to detect later changes
	Store       string             `json:"store,omitzero"`       // for KindArchive: the name of the destination store
	DependsOn   []string           `json:"depends_on,omitzero"`  // IDs of earlier actions
	Timeout     time.Duration      `json:"timeout,omitzero"`     // at most [MaxTimeout]; 0 means the host's default
	Reason      string             `json:"reason,omitzero"`      // shown to the operator

	// ConfirmWait is for a command whose effect may show long after it has ended. If it is positive
	// and the target has reported success, the host waits only this long for Confirm. If that is
	// still pending, the action is done, with Result.Unconfirmed. A later plan must check the effect.
	ConfirmWait time.Duration `json:"confirm_wait,omitzero"`

	// LogWrite is for a command that writes much to the log on Multiplatforms. Just before it, the
	// host waits a few minutes for the units of work that MQ could roll back to make room. If one
	// stays open, the command is not sent, and its state is [Retry]. See also Result.Rollback.
	LogWrite space.LogWrite `json:"log_write,omitzero"`

	// Range is optional. It lets one KindDelete stand for the deletes of consecutive segments, of
	// which Segment is the first; see [RangeOf] and [Action.At]. That is faster for a long log.
	Range []RangeMember `json:"-"`

	// These fields are for KindDeleteFile and KindSaveDocument.
	Directory string `json:"directory,omitzero"` // the Path of one of Request.Directories; empty if all Files are queries
	Files     []File `json:"files,omitzero"`
	Keep      Keep   `json:"keep,omitzero"` // which versions of the document remain after it is saved
	// Owner is the user who owns all Files; it is optional. After a failed delete, the host
	// saves no more files of that directory and owner. A save is done, with a warning, even
	// if the owner lets none of the files be read.
	Owner string `json:"owner,omitzero"`
}

// ItemMigrated in the Items of a z/OS delete action means that DFSMShsm, the z/OS storage
// manager, has moved the data set to secondary storage. The host then deletes the data
// set without first recalling it to disk.
const ItemMigrated = "migrated"

// State is the state of an action.
type State string

// Action states.
const (
	Planned State = "planned"
	Done    State = "done"
	Failed  State = "failed"
	Pending State = "pending" // confirm again after Result.PollAfter
	Retry   State = "retry"   // not done; may be sent again
	Unknown State = "unknown" // may or may not have taken effect; never resent automatically
	Skipped State = "skipped"
)

// Result is the outcome of one action.
type Result struct {
	Action    string        `json:"action,omitzero"` // the action's ID
	State     State         `json:"state"`
	PollAfter time.Duration `json:"poll_after,omitzero"` // Pending only: delay before the next Confirm
	Evidence  string        `json:"evidence,omitzero"`   // how the state was determined; only people read it
	ExitCode  int           `json:"exit_code,omitzero"`  // set by the host: that of a command that failed
	Store     string        `json:"-"`                   // set by the host: the store to which it archived the segment
	SHA256    string        `json:"-"`                   // set by the host: the checksum of that copy

	Unconfirmed bool `json:"unconfirmed,omitzero"` // set by the host; see Action.ConfirmWait
	// Rollback is set by the host if MQ rolled back a unit of work during a command with
	// Action.LogWrite. It has the messages from the error log.
	Rollback string `json:"rollback,omitzero"`
}
