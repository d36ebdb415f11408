// Package platform defines the driver through which the agent handles the
// differences between IBM i, Multiplatforms and z/OS. Each driver is a
// subpackage, and package drivers lists them.
//
// The methods of a [Driver] never change a target. Changes are made through a
// [connect.Writer], which each driver package also implements. A run can obtain that
// writer only from a [connect.Gate] in apply mode.
package platform

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/secondopinion"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Driver implements one platform.
type Driver interface {
	connect.Scope
	InputParser
	IncarnationComparer

	// Traits returns the properties of the platform.
	Traits() Traits

	// Observe reads the target's log. The inventories list the log ranges that must be
	// kept under the task's retention. Missing data is a finding in an inventory, not an
	// error.
	Observe(ctx context.Context, querier mq.Querier, target mq.Target, task Retention) (Snapshot, error)

	// Condition reads whether the target is running and has room for its log, with as few
	// queries as possible.
	Condition(ctx context.Context, querier mq.Querier, target mq.Target, request observe.ConditionRequest) (observe.Condition, error)

	// Commands returns the commands that perform a delete, archive or mark-archived
	// action, for reports and scripts. It returns none for an action
	// that only mqhk can perform. unsaved is set if the segment was never saved.
	Commands(action sdk.Action, unsaved bool, store connect.Store) ([]sdk.Command, error)

	// RestoreCommands returns the commands that restore a segment from a store.
	RestoreCommands(id recovery.SegmentID, store connect.Store) ([]sdk.Command, error)

	// Preflight tests, with read-only queries, whether the target provides the data and
	// permissions that mqhk requires. needs selects the checks. Call it through [Check].
	Preflight(ctx context.Context, querier mq.Querier, target mq.Target, needs Needs) []CheckResult
}

// Tracker is implemented by a driver whose platform runs some commands
// asynchronously.
type Tracker interface {
	// InProgress reports whether the target is still executing a command that it
	// accepted earlier. known is false if the driver cannot tell.
	InProgress(ctx context.Context, querier mq.Querier, target mq.Target, c sdk.Command) (running, known bool)
}

// UnitReader is implemented by a driver whose platform rolls back units of work when its active
// log fills.
type UnitReader interface {
	// OpenUnits returns the open units of work, oldest first, and which of them a command puts at risk.
	OpenUnits(ctx context.Context, querier mq.Querier, target mq.Target, write space.LogWrite) ([]observe.OpenUnit, error)
	// ErrorLogEnd returns the present end of the error log.
	ErrorLogEnd(ctx context.Context, querier mq.Querier, target mq.Target) (observe.ErrorLogPosition, error)
	// RollbacksAfter returns the messages about rollbacks that follow a position in the error log.
	RollbacksAfter(ctx context.Context, querier mq.Querier, target mq.Target, from observe.ErrorLogPosition) ([]string, error)
}

// SpaceReader is implemented by a driver whose platform keeps the log on one file system or
// auxiliary storage pool.
type SpaceReader interface {
	// LogSpace returns its size and free space. It needs fewer queries than Observe.
	LogSpace(ctx context.Context, querier mq.Querier, target mq.Target) (disk.Space, error)
	// DiskNoun returns the platform's term for it, such as "ASP".
	DiskNoun() string
	// Disks returns those of an [observe.Condition], even if the state of the target is unknown.
	Disks(ctx context.Context, querier mq.Querier, target mq.Target) disk.List
}

// NeighborReader is implemented by a driver whose platform lists the queue managers of a host in a file.
type NeighborReader interface {
	// Neighbors returns the queue managers of the target's host, other than the named ones.
	Neighbors(ctx context.Context, querier mq.Querier, target mq.Target, except map[string]bool) (observe.Neighborhood, error)
}

// Snapshot is the agent's own observation of a target's log, against which the deletion
// guard checks a plugin's plan.
type Snapshot struct {
	Inventories []recovery.Inventory // one per queue manager
	// Info describes a segment on the system, and returns the zero value for any other.
	Info func(recovery.SegmentID) SegmentInfo
	// SecondOpinion is a separate reading of MQ's reply in this observation; see [Recorder].
	SecondOpinion secondopinion.Log

	// Reverted is set if the log was reverted to an older state, for example by a restore
	// of the disk, and no run in apply mode has recorded that yet. The first such run
	// refuses to delete anything, so that the operator notices.
	Reverted bool

	// A restore warns unless it leaves a tenth of the disk free for further logging, but at
	// least MinReserve and at most MaxReserve segments.
	MinReserve, MaxReserve int

	// These fields are set on platforms whose segments are files in a directory
	// (Multiplatforms).
	Lineage   string // identifies the log for the ledger and the sidecar file; empty if unknown
	Forked    string // the lineage to adopt if the content of the extents shows a revert
	FirstCopy string // the extent before which no copy is needed; empty if any may be
	Directory string
	Foreign   map[string]bool // names in Directory that are not segments
	NotLocal  string          // why this host must not write to Directory; empty if it may
	// RealDirectory is where Directory leads, and ResolveErr why that is unknown. Both are zero
	// if there are no extents, or if a transcript does not say.
	RealDirectory observe.DirectoryID
	ResolveErr    error

	// Locate returns the place of a stored copy in the log, or false if the copy belongs to
	// another log or cannot be placed. It is nil on a platform without stores.
	Locate func(recovery.Copy) (recovery.Place, bool)

	// Decider replaces [recovery.Decide] on a platform with additional rules. It is
	// not safe for concurrent use.
	Decider func(Retention) recovery.Decision
	// AfterBackups is set on a platform with structures, and is only for the preview of a dry run.
	// It returns what one run of a task would remove if all structures had just been backed up, with
	// the verdict Delete, or Archive for a migration. The task's own retention comes first, and then those that
	// constrain it. deleteCopy is the only log copy from which the task removes, or 0.
	AfterBackups func(retentions []Retention, deleteCopy int) recovery.Decision
}

// SegmentInfo is the metadata of a segment that its inventory does not hold.
type SegmentInfo struct {
	Metadata store.Metadata           // written to the manifest of a copy
	CopiedBy func(recovery.Copy) bool // reports whether a copy in a store is a copy of this segment
	Modified time.Time                // Multiplatforms: when the extent was last written; zero if unknown
	LogCopy  int                      // z/OS: 1 or 2 with dual logging, otherwise 0
	Migrated bool                     // z/OS: the segment has been migrated, that is, moved to cheaper storage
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

// IncarnationComparer tells whether two observations are of the same log. A queue manager that is
// deleted and created again has a new log, whose segments reuse the old names. An
// incarnation is the text that tells such logs apart in inventories, manifests and saved
// plans. Each platform defines its format; on Multiplatforms it is like
// "qmid=QM1_2024-01-01_12.00.00; log=/var/mqm/log/QM1".
type IncarnationComparer interface {
	// SameLog reports whether the logs of two incarnations share the named segment.
	SameLog(a, b, segment string) recovery.Match
	// SameManager is like SameLog for the queue manager, whose log may have diverged.
	SameManager(a, b string) recovery.Match
	// ContinuesLog reports whether a later incarnation is known to describe the same log
	// as an earlier one.
	ContinuesLog(earlier, later string) bool
	// SameStart reports whether the queue manager is known not to have restarted between
	// the observations of two incarnations.
	SameStart(a, b string) bool
}

// OpaqueComparer is the [IncarnationComparer] of a platform whose incarnations can only be
// compared as whole strings. To tell whether a stored copy belongs to a segment, such a
// platform uses the segment's own metadata instead.
type OpaqueComparer struct{}

// SameLog reports that there is no evidence either way.
func (OpaqueComparer) SameLog(_, _, _ string) recovery.Match { return recovery.Unknown }

// ContinuesLog reports whether the incarnations are equal.
func (OpaqueComparer) ContinuesLog(earlier, later string) bool { return earlier == later }

// SameStart returns false, because the incarnations do not record restarts.
func (OpaqueComparer) SameStart(_, _ string) bool { return false }

// SameManager implements [IncarnationComparer].
func (OpaqueComparer) SameManager(a, b string) recovery.Match {
	if a == b {
		return recovery.Same
	}
	return recovery.Unknown
}

// RecoverySet describes the logs and backups from which a target is recovered at another
// site.
type RecoverySet struct {
	runbook.Input
	Contents  []string // sentences that say which logs and backups were chosen
	Unchecked []string // assumptions, and data that could not be read
}

// RecoverySetReader is implemented by a driver whose platform has a runbook for recovery at
// another site.
type RecoverySetReader interface {
	// RecoverySet reads the set that ends with the target's newest archive logs.
	RecoverySet(ctx context.Context, querier mq.Querier, target mq.Target, method runbook.Method, history RecoveryHistory) (RecoverySet, error)
}

// RecoveryHistory provides the entries of the ledger that no query returns. Its methods
// return nothing if the ledger is missing or damaged.
type RecoveryHistory interface {
	// EndedNotes returns the ended notes on a queue manager.
	EndedNotes(ctx context.Context, queueManager string) []Note
	// Deletions returns the segments that runs have deleted since a time, and when.
	Deletions(ctx context.Context, since time.Time) map[string]time.Time
}

// ErrNotInstalled means that a host has no IBM MQ installation in the places searched.
var ErrNotInstalled = errors.New("IBM MQ was not found on this host")

// QueueManager describes a queue manager or queue-sharing group that was found behind a
// connection. Properties that could not be determined are empty.
type QueueManager struct {
	Name          string `json:"name"`
	Status        string `json:"status,omitempty"`         // as dspmq prints it
	Version       string `json:"version,omitempty"`        // of its installation
	Bin           string `json:"bin,omitempty"`            // directory of its installation's commands
	Data          string `json:"data,omitempty"`           // MQ's data directory, if it is relocated
	MQSIni        string `json:"mqs_ini,omitempty"`        // likewise
	LogType       string `json:"log_type,omitempty"`       // linear, circular or replicated
	LogManagement string `json:"log_management,omitempty"` // of a linear log: manual, automatic or archive
	Problem       string `json:"problem,omitempty"`        // why a plan for it would fail now

	Platform           mq.Platform `json:"platform"`
	Library            string      `json:"library,omitempty"` // on IBM i
	Members            []string    `json:"members,omitempty"` // of a queue-sharing group
	BackupQueueManager string      `json:"backup_queue_manager,omitempty"`
	Zone               string      `json:"zone,omitempty"` // as Area/City
}

// ZoneName returns the first time zone that one of the candidates names, or "". A candidate
// is a name or a path in the time zone database.
func ZoneName(candidates ...string) string {
	for _, name := range candidates {
		if _, after, ok := strings.Cut(name, "zoneinfo/"); ok {
			name = strings.TrimPrefix(after, "posix/")
		}
		if _, err := time.LoadLocation(name); err == nil && name != "" && name != "Local" {
			return name
		}
	}
	return ""
}

// Unsupported implements the methods of [connect.Writer] that only some platforms have. A
// driver's writer embeds it, and overrides those of its platform.
type Unsupported struct{}

// Migrate fails: only z/OS migrates segments.
func (Unsupported) Migrate(_ context.Context, ids []recovery.SegmentID) []connect.Reply {
	return connect.FailAll(len(ids), connect.NotSent(fmt.Errorf("migrating: %w", errors.ErrUnsupported)))
}

// MarkArchived fails: only Multiplatforms has SET LOG ARCHIVED.
func (Unsupported) MarkArchived(_ context.Context, id recovery.SegmentID) (mq.Response, sdk.State, error) {
	return mq.Response{}, sdk.Failed, fmt.Errorf("marking %s as archived: %w", id, errors.ErrUnsupported)
}

// RemoveFiles fails: z/OS has no diagnostic files.
func (Unsupported) RemoveFiles(context.Context, string, observe.DirectoryID, []sdk.File) (connect.FileErrors, error) {
	return nil, errors.ErrUnsupported
}

// ReadFiles fails like RemoveFiles.
func (Unsupported) ReadFiles(context.Context, string, observe.DirectoryID, []sdk.File, func(sdk.File, io.Reader) error) (connect.FileErrors, error) {
	return nil, errors.ErrUnsupported
}
