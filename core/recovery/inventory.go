package recovery

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
)

// SegmentID identifies a journal receiver, log extent or log data set. Library is set
// only on IBM i.
type SegmentID struct {
	QueueManager string `json:"queue_manager,omitzero"`
	Library      string `json:"library,omitzero"`
	Name         string `json:"name,omitzero"`
}

// UnknownName is the name of a receiver that is gone, if no source gives its real name. MQ writes the same.
const UnknownName = "**********"

// String returns LIBRARY/NAME, or NAME if there is no library.
func (id SegmentID) String() string {
	if id.Library == "" {
		return id.Name
	}
	return id.Library + "/" + id.Name
}

// Position is a location in a queue manager's log. Positions are comparable only within
// one inventory.
type Position uint64

// AfterLog is after every entry. A range that starts there keeps nothing.
const AfterLog = Position(math.MaxUint64)

// State is the state of a segment on the system.
type State uint8

// Segment states. A segment in the zero state, StateUnknown, is never deleted.
const (
	StateUnknown State = iota
	Current            // being written: the attached receiver or the current extent
	Online             // complete, and not saved since it was completed
	Saved              // complete, and saved since then outside mqhk or reported as archived
	Freed              // saved with its storage freed (IBM i); the entries are not on the system
	Partial            // incomplete, for example restored from a save taken while it was attached
	Empty              // never written
	Reuse              // kept by the queue manager for reuse, without log data
	Absent             // not on the system: a gap, or older than all listed segments
	Zeroed             // a complete extent that begins with only zeros, so that no recovery can read it
	Damaged            // a detached receiver that the system has reported as damaged
	BSDSCopy           // z/OS: the copy of the BSDS that MQ writes with an archive log
	Unlisted           // z/OS: an archive log that is older than all those in the BSDS
)

var stateNames = [...]string{"unknown", "current", "online", "saved", "freed", "partial", "empty", "reuse", "absent", "zeroed", "damaged", "bsds-copy", "unlisted"}

// String returns the state's lower-case name.
func (s State) String() string {
	if int(s) < len(stateNames) {
		return stateNames[s]
	}
	return stateNames[StateUnknown]
}

// ParseState is the inverse of [State.String]. It returns StateUnknown for an unknown
// name.
func ParseState(name string) State {
	for i, candidate := range stateNames {
		if candidate == name {
			return State(i)
		}
	}
	return StateUnknown
}

// Readable reports whether a recovery can read all of the segment's entries on the
// system.
func (s State) Readable() bool { return s == Current || s == Online || s == Saved }

// IsDamaged reports whether the segment is on the system, but can be neither read nor archived.
func (s State) IsDamaged() bool { return s == Zeroed || s == Damaged }

// IsExtra reports whether the segment is a data set beside the log, which no recovery of the log
// reads. Such segments come last in an inventory, at the position [AfterLog]. [Decide] keeps them;
// package archives has their rules.
func (s State) IsExtra() bool { return s == BSDSCopy || s == Unlisted }

// Segment is one receiver, extent or log data set. On z/OS, MQ can write each log twice;
// the two data sets are then adjacent in an inventory and have the same From and To.
type Segment struct {
	ID          SegmentID `json:"id,omitzero"`
	From        Position  `json:"from,omitzero"`  // first log entry
	To          Position  `json:"to,omitzero"`    // last log entry
	Bytes       int64     `json:"bytes,omitzero"` // size on the system; 0 when unknown or absent
	State       State     `json:"state"`
	Migrated    bool      `json:"migrated,omitzero"`    // z/OS: DFSMShsm has moved it off the disks; Bytes is its size after a recall
	Opened      string    `json:"opened,omitzero"`      // time of the first entry on the system's clock; for display only
	Fingerprint string    `json:"fingerprint,omitzero"` // attributes such as size and inode, which must be unchanged at deletion
	Pin         string    `json:"pin,omitzero"`         // why the platform still needs it, such as a lagging remote journal; usually empty
}

// BytesOnDisk returns the space that deleting the segment would free.
func (s Segment) BytesOnDisk() int64 {
	if s.Migrated {
		return 0
	}
	return s.Bytes
}

// RangeKind is the purpose of a [RequiredRange].
type RangeKind uint8

// Range kinds.
const (
	RangeUnknown RangeKind = iota
	Restart                // restart of the queue manager after a failure
	Media                  // media recovery of damaged objects
	Published              // the older of the Restart and Media points; MQ's AMQJRNINF object on IBM i reports only this
	UnitOfWork             // the oldest unfinished transaction
	PageSet                // recovery of a z/OS page set
	Structure              // recovery of a z/OS coupling facility structure
	DataBackup             // rolling a backup of the queue manager's data forward
	RecoverySet            // recovery from backups that were sent to a disaster recovery site
	Replay                 // log that a backup queue manager has not replayed yet
	Hold                   // an operator's request to keep the log
)

var rangeKindNames = [...]string{"unknown", "restart", "media", "published", "unit-of-work", "page-set", "structure", "data-backup", "recovery-set", "replay", "hold"}

// String returns the kind's name.
func (k RangeKind) String() string {
	if int(k) < len(rangeKindNames) {
		return rangeKindNames[k]
	}
	return rangeKindNames[RangeUnknown]
}

// ParseRangeKind is the inverse of [RangeKind.String]. It returns RangeUnknown for an
// unknown name.
func ParseRangeKind(name string) RangeKind {
	for i, candidate := range rangeKindNames {
		if candidate == name {
			return RangeKind(i)
		}
	}
	return RangeUnknown
}

// RequiredRange is a part of the log that a recovery or a hold needs. It extends from
// From to the newest entry.
type RequiredRange struct {
	Kind         RangeKind `json:"kind"`
	From         Position  `json:"from,omitzero"`           // 0 if older than all known segments
	Name         string    `json:"name,omitzero"`           // name of the first segment, if MQ reported it
	Entry        string    `json:"entry,omitzero"`          // time of the oldest entry, as MQ reported it
	Source       string    `json:"source,omitzero"`         // where an operator can verify the range: "AMQ7462 2026-05-27 14.05.35", "RECLOG", "note 17"
	Origin       string    `json:"origin,omitzero"`         // what reported it, for programs: "AMQ7462", "AMQJRNINF", OriginStatus; may be empty
	FromErrorLog bool      `json:"from_error_log,omitzero"` // known only from the error log; requires RetentionRule.TrustErrorLog
	HoldID       string    `json:"-"`                       // set if the range is that of an operator's hold
	NoteID       string    `json:"-"`                       // set if it is that of a note, outside z/OS
	// LostUnlisted names, for a hold on z/OS, the lost logs that are older than all segments.
	LostUnlisted string `json:"-"`
}

// Values of [RequiredRange.Origin] other than the names of messages and objects.
const (
	OriginStatus  = "QMSTATUS" // DISPLAY QMSTATUS
	OriginHistory = "history"  // an earlier run
	OriginNote    = "note"     // an operator's note
)

// Copy describes a copy of a segment in a store, as the store's manifest records it.
type Copy struct {
	Segment     SegmentID `json:"segment,omitzero"`
	Store       string    `json:"store,omitzero"`
	Opened      string    `json:"opened,omitzero"` // when writing to the segment began, on the system's clock
	Closed      string    `json:"closed,omitzero"` // when it ended
	From        string    `json:"from,omitzero"`   // first entry in the platform's numbering; empty if unknown
	To          string    `json:"to,omitzero"`     // last entry, likewise
	Bytes       int64     `json:"bytes,omitzero"`
	SHA256      string    `json:"sha256,omitzero"`
	Incarnation string    `json:"incarnation,omitzero"` // Inventory.Incarnation when the segment was copied; empty if unknown
	Verified    bool      `json:"verified,omitzero"`    // read back and compared; unverified copies are ignored
	Offline     bool      `json:"offline,omitzero"`     // it must be retrieved, as from Glacier, before it can be read
}

// Match says whether two incarnations are of the same log, or of the same queue manager.
type Match uint8

// The results of comparing two incarnations.
const (
	Unknown Match = iota // there is no evidence either way
	Same
	Different
)

// Place is where a stored copy lies in a log.
type Place struct {
	End     Position // of its last entry; 0 if it is older than all segments of the inventory
	Certain bool     // it is known not to come from another log whose segments have the same names
}

// Remover says who removes the segments of a log.
type Remover uint8

// Removers. With the zero value, ByHousekeeper, segments remain until mqhk (the
// housekeeper) or an operator deletes them. "Manager" means the queue manager.
const (
	ByHousekeeper         Remover = iota
	ByManager                     // only the queue manager removes or reuses them (LogManagement=Automatic, REPLICATED)
	ByManagerOnceArchived         // like ByManager, but only after they are reported as archived (LogManagement=Archive)
)

// Inventory is a snapshot of one queue manager's log, built by the packages under
// core/observe. Segments are in write order, oldest first, with gaps as Absent segments.
type Inventory struct {
	QueueManager    string            `json:"queue_manager,omitzero"`
	SegmentKind     SegmentKind       `json:"segment_kind,omitzero"` // receivers, extents or log data sets
	Incarnation     string            `json:"incarnation,omitzero"`  // identifies the log and changes when it is recreated; until then, recovery points never move back
	Observed        time.Time         `json:"observed,omitzero"`     // time of the snapshot; ages are relative to it
	Ordered         bool              `json:"ordered,omitzero"`      // segments must be deleted oldest first (receivers and extents)
	Remover         Remover           `json:"remover,omitzero"`
	WeakestStrategy Strategy          `json:"weakest_strategy,omitzero"` // replaces a strategy that keeps less. NoStrategy means no restriction
	Segments        []Segment         `json:"segments,omitzero"`
	Required        []RequiredRange   `json:"required,omitzero"`
	Copies          []Copy            `json:"copies,omitzero"`
	Findings        []finding.Finding `json:"findings,omitzero"` // problems found while observing; a critical one blocks deletion
	Backups         BackupHistory     `json:"-"`                 // the agent relies only on its own
	Known           []KnownSegment    `json:"-"`                 // likewise
	// PublishedIsUnnamed is set on IBM i while MQ says that the receiver of its [Published] point is not on
	// the system. AMQJRNINF then has [UnknownName] instead of that receiver's name.
	PublishedIsUnnamed bool `json:"-"`
	// IsReplicated is set for the log of Native HA. Its Remover is ByManager, and no setting changes that.
	IsReplicated bool `json:"is_replicated,omitzero"`
}

// SegmentKind is the platform's term for its segments.
type SegmentKind uint8

// The kinds of segment.
const (
	Receivers   SegmentKind = iota // IBM i
	Extents                        // Multiplatforms
	LogDataSets                    // z/OS: active and archive logs
)

// RetentionRule holds the settings of a task that determine which segments are kept.
type RetentionRule struct {
	Strategy   Strategy `json:"strategy"`
	Margin     int      `json:"margin"`      // extra segments kept before the oldest needed one
	KeepNewest int      `json:"keep_newest"` // newest segments that are always kept, including the current one
	Unsaved    Unsaved  `json:"unsaved"`     // handling of unneeded segments that were never saved
	MaxDeletes int      `json:"max_deletes"` // maximum deletions per run; 0 means no limit
	MaxPercent int      `json:"max_percent"` // delete nothing if a higher percentage of the segments on the system is eligible; 0 means no limit
	// TrustErrorLog accepts recovery points that are known only from the error log.
	TrustErrorLog bool `json:"trust_error_log"`
	// RecoveryWindow keeps the log of any backup that was started within this time, on the
	// system or in a store.
	RecoveryWindow time.Duration `json:"recovery_window,omitzero"`
	// WindowIsForTarget is set if RecoveryWindow was written for this target alone, and not for all
	// the targets of a policy.
	WindowIsForTarget bool `json:"window_is_for_target,omitzero"`
	// LacksWindow is set if no policy says which backups must stay usable, so that all log is kept.
	LacksWindow bool `json:"lacks_window,omitzero"`
	// HasStore is set if the task has a window, and a store to which it can copy that log.
	HasStore bool `json:"has_store,omitzero"`
	// Store names the store to which the task copies segments. If it is empty, that may be any store.
	Store string `json:"store,omitzero"`
	// DeletesUnlisted is set if the task may delete segments in the state [Unlisted].
	DeletesUnlisted bool `json:"deletes_unlisted,omitzero"`
}

// Strategy says which recoveries must work without first restoring segments from a store.
// A strategy with a higher value is weaker: it keeps less on the system.
type Strategy uint8

// Strategies. The zero value keeps everything.
const (
	NoStrategy   Strategy = iota
	Conservative          // restart and media recovery: keep from the oldest recovery point
	FastStartup           // restart only: keep from the restart point, archive the rest
	Aggressive            // neither: keep only the current segment, archive the rest
)

var strategyNames = [...]string{"", "conservative", "fast-startup", "aggressive"}

// String returns the name used in policies.
func (s Strategy) String() string {
	if int(s) < len(strategyNames) {
		return strategyNames[s]
	}
	return ""
}

// ParseStrategy parses a strategy name from a policy.
func ParseStrategy(name string) (Strategy, error) {
	for i, candidate := range strategyNames {
		if i > 0 && candidate == name {
			return Strategy(i), nil
		}
	}
	return NoStrategy, fmt.Errorf("unknown strategy %q; use conservative, fast-startup or aggressive", name)
}

// Unsaved says how to handle an unneeded segment that was never saved.
type Unsaved uint8

// DeferUnsaved keeps the segment until it is saved outside mqhk, SaveUnsaved archives it
// before deletion, and DeleteUnsaved deletes it without a copy.
const (
	DeferUnsaved Unsaved = iota
	SaveUnsaved
	DeleteUnsaved
)

var unsavedNames = [...]string{"defer", "save", "delete"}

// String returns the name used in policies.
func (u Unsaved) String() string {
	if int(u) < len(unsavedNames) {
		return unsavedNames[u]
	}
	return unsavedNames[DeferUnsaved]
}

// ParseUnsaved parses the unsaved setting of a policy.
func ParseUnsaved(name string) (Unsaved, error) {
	for i, candidate := range unsavedNames {
		if candidate == name {
			return Unsaved(i), nil
		}
	}
	return DeferUnsaved, fmt.Errorf("invalid value %q for unsaved; use defer, save or delete", name)
}

// HasRecoveryPoints reports whether the restart and media recovery points are known. On
// IBM i, MQ may report only the older of the two, which covers both.
func (inv Inventory) HasRecoveryPoints() bool {
	return inv.Requires(Published) || inv.Requires(Restart) && inv.Requires(Media)
}

// Requires reports whether the inventory has a required range of the kind.
func (inv Inventory) Requires(kind RangeKind) bool {
	return slices.ContainsFunc(inv.Required, func(r RequiredRange) bool { return r.Kind == kind })
}

// IsCircular reports whether the log is circular, in which case it has no segments to
// delete and no recovery points.
func (inv Inventory) IsCircular() bool {
	return len(inv.Segments) == 0 && len(inv.Required) == 0 &&
		finding.Has(inv.Findings, finding.CircularLog)
}

// IsStandby reports whether the log was not read because another host has the active instance.
func (inv Inventory) IsStandby() bool {
	return finding.Has(inv.Findings, finding.Standby)
}
