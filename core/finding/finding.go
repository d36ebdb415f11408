// Package finding defines the problems and observations that mqhk reports in addition to
// its verdicts. [Catalog] lists every code with its severity, meaning and remedy, and
// docs/reference/findings.md is generated from it.
package finding

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// Severity is the urgency of a finding. Higher values are more urgent.
type Severity uint8

// A severity says how urgently a person is needed, and nothing else.
const (
	Info     Severity = iota // no action is needed
	Warning                  // act within days
	Critical                 // MQ has stopped working or soon will, a recovery would fail, or housekeeping cannot proceed
)

// String returns "info", "warning" or "critical".
func (s Severity) String() string {
	switch s {
	case Info:
		return "info"
	case Warning:
		return "warning"
	default:
		return "critical"
	}
}

// MarshalText implements encoding.TextMarshaler.
func (s Severity) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Severity) UnmarshalText(text []byte) error {
	parsed, err := ParseSeverity(string(text))
	if err == nil {
		*s = parsed
	}
	return err
}

// ParseSeverity parses "info", "warning" or "critical".
func ParseSeverity(word string) (Severity, error) {
	for _, s := range []Severity{Info, Warning, Critical} {
		if s.String() == word {
			return s, nil
		}
	}
	return Critical, fmt.Errorf("unknown severity %q; use info, warning or critical", word)
}

// Code identifies a kind of finding, such as "media-point-not-moving".
type Code string

// Finding is a problem or remark to report to the operator. Programs read its fields;
// only people read Message and Remedy.
type Finding struct {
	Code           Code        `json:"code"`                      // see docs/reference/findings.md
	Severity       Severity    `json:"severity"`                  // info, warning or critical
	BlocksDeletion bool        `json:"blocks_deletion,omitempty"` // the task deletes nothing on the target, or on the member of a group that it is about; store-unreadable blocks only what depends on a copy
	Object         string      `json:"object,omitempty"`          // what it is about, such as a structure or a store; empty for the whole target
	Measurement    Measurement `json:"measurement,omitzero"`      // the value that caused it, if any
	Message        string      `json:"message"`                   // what was observed
	Remedy         string      `json:"remedy,omitempty"`          // what the operator should do
	Edit           Edit        `json:"edit,omitzero"`             // the setting that the remedy advises to change, if any
}

// Subject identifies a problem on a target, whoever reports it.
type Subject struct {
	Code   Code   `json:"code"`
	Object string `json:"object,omitempty"`
}

// Subject returns the code and object of f.
func (f Finding) Subject() Subject { return Subject{f.Code, f.Object} }

// Select returns the findings that have one of the subjects.
func Select(findings []Finding, subjects []Subject) []Finding {
	var selected []Finding
	for _, f := range findings {
		if slices.Contains(subjects, f.Subject()) {
			selected = append(selected, f)
		}
	}
	return selected
}

// GroupMembers is the object of a finding that a z/OS target did not say who its members are.
// That is the first query, so most other data is then missing too.
const GroupMembers = "members and their states"

// Replication is the subject of the finding that a Native HA replica is itself out of sync.
var Replication = Subject{Code: QuorumReduced, Object: "this replica"}

// Watch is the object of a [TaskFailed] finding that the watch of a target keeps failing.
const Watch = "watch"

// UnneededLog is the object of a [SegmentDamaged] finding about segments that no recovery reads.
const UnneededLog = "unneeded log"

// OtherDiskSuffix follows the role in the object of a [DiskFilling] finding about any disk but that of the log.
const OtherDiskSuffix = " disk"

// Authority is the object of a finding that a queue manager refuses mqhk's commands.
const Authority = "authority"

// RecoveryWindow is the object of a finding that concerns only the backups in a recovery window.
const RecoveryWindow = "recovery window"

// LastBackup is the object of a [BackupLate] finding about the last good backup that a site has reported.
const LastBackup = "last good backup"

// Recovery is the object of a [CheckSkipped] finding that mqhk has no means to look at something
// that a recovery needs.
const Recovery = "recovery"

// CheckpointFile tells a restart on Multiplatforms where to begin. It is also the object of the
// [LogError] finding that this file is gone.
const CheckpointFile = "amqalchk.fil"

// DiskSpace is the object of an [ImagesNotRecorded] finding that the images lack room, or would free none.
const DiskSpace = "disk space"

// Rollback is the object of a [LogFull] finding that MQ has rolled back a unit of work while one
// of mqhk's commands was writing to the log.
const Rollback = "rollback"

// PageSets is the object of a finding about the page set backups of a z/OS target.
const PageSets = "page sets"

// IsWindowAtRisk reports whether f says that the system will not keep the log for a whole recovery window.
func (f Finding) IsWindowAtRisk() bool { return f.Code == SegmentAtRisk && f.Object == RecoveryWindow }

// CoveredWindow returns the longest recovery window that the system keeps, if [Finding.IsWindowAtRisk].
func (f Finding) CoveredWindow() time.Duration {
	return time.Duration(f.Measurement.Value) * time.Second
}

// IsBSDSForecast reports whether f warns that future structure backups will push needed archive
// logs out of the BSDS. The forecast is computed from the size of the last backups. That size
// varies, so one smaller backup does not show that the problem has ended.
func (f Finding) IsBSDSForecast() bool { return f.Code == SegmentAtRisk && f.Measurement.Unit == Count }

// IsLossWithin reports whether f says that a backup inside a recovery window of this length has lost log.
func (f Finding) IsLossWithin(window time.Duration) bool {
	return f.Code == SegmentMissing && f.Measurement.Unit == Seconds && f.Measurement.Value < window.Seconds()
}

// Copies is the object of a [NotChecked] finding that an apply could not verify copies.
const Copies = "copies"

// ConsoleGap is the object of a [NotChecked] finding that past console messages cannot be read.
const ConsoleGap = "gap in the console log"

// ExtentHeaders is the object of a [NotChecked] finding that extents were not checked for zeros.
const ExtentHeaders = "extent headers"

// ExtentChecksums is the object of a [NotChecked] finding that extents could not be compared with their checksums.
const ExtentChecksums = "extent checksums"

// BlocksAllLog reports whether f blocks deletion, and is not just about copies. An unreadable store
// casts no doubt on the segments on the system, so it blocks only what depends on a copy.
func (f Finding) BlocksAllLog() bool { return f.BlocksDeletion && f.Code != StoreUnreadable }

// Blocked returns what f blocks, as the object of that verb, or "".
func (f Finding) Blocked() string {
	switch {
	case f.BlocksAllLog():
		return "deletion of log"
	case f.BlocksDeletion:
		return "the deletion of log that needs a copy"
	}
	return ""
}

// IsBlockingFault reports whether f blocks deletion because something is wrong or unknown, unlike
// a hold or a limit. A reply that is not understood is only a warning, but hides as much.
func (f Finding) IsBlockingFault() bool {
	return f.BlocksDeletion && (f.Severity == Critical || f.Code == ResponseInvalid)
}

// isFailedRead reports whether f says that a run could not read needed copies. It then counts them.
func (f Finding) isFailedRead() bool {
	return (f.Code == CopyDamaged || f.Code == StoreUnreadable) && f.Measurement.Value > 0
}

// NeedsApply reports whether a dry run would miss f, if an apply has found it. Only an apply
// performs actions, and reads the content of segments and copies.
func (f Finding) NeedsApply() bool {
	switch f.Code {
	case SegmentDamaged, StoreUnreadable: // what a listing shows is about the whole target
		return f.Object != "" && f.Object != UnneededLog
	case CopyDamaged:
		return f.BlocksDeletion || f.isFailedRead()
	case NotChecked:
		return f.Object == Copies
	case LogFull:
		return f.Object == Rollback
	case GuardRefused:
		return f.Object == SecondOpinion
	case LimitReached: // it compares what the applies have left
		return f.Severity > Info
	}
	return f.Code.Has(OnlyInApply)
}

// IsEvent reports whether f is about something that has happened, and that later runs accept.
func (f Finding) IsEvent() bool { return f.Code.Has(IsEvent) }

// ActiveLog is the object of a [LogFull] finding that more disk space cannot resolve, and of a
// finding that media images could cause the rollback of a unit of work.
const ActiveLog = "active log"

// SecondOpinion is the object of a [GuardRefused] finding about a delete that the retention rule
// permits, and that the separate check of MQ's reply has refused.
const SecondOpinion = "second opinion"

// LogManagement is the object of an [OthersMayDelete] finding about a queue manager that may remove
// extents itself, although qm.ini says that it does not.
const LogManagement = "LogManagement"

// WaitsForUnit reports whether f says that media images wait for a unit of work to end.
func (f Finding) WaitsForUnit() bool { return f.Code == ImagesNotRecorded && f.Object == ActiveLog }

// WaitsForCommand reports whether f says that a command of an earlier run may still be running, and
// that an agent finds out its result in a make-up run.
func (f Finding) WaitsForCommand() bool { return f.Code == OutcomeUnknown && f.Severity == Info }

// Measurement is a measured value. Its zero value means that nothing was measured.
type Measurement struct {
	Value float64 `json:"value"` // in Unit
	Unit  Unit    `json:"unit"`  // percent, bytes, seconds or count
}

// Unit is the unit of a [Measurement].
type Unit string

// The units of measurements.
const (
	Percent Unit = "percent" // of a capacity that is in use
	Bytes   Unit = "bytes"
	Seconds Unit = "seconds"
	Count   Unit = "count"
)

// New returns a finding whose severity, remedy and effect on deletion are those of code in
// the [Catalog]. An unknown code is critical and blocks deletion, to be safe.
func New(code Code, format string, args ...any) Finding {
	entry, ok := Lookup(code)
	if !ok {
		entry = Entry{Severity: Critical, BlocksDeletion: true}
	}
	return Finding{
		Code: code, Severity: entry.Severity, BlocksDeletion: entry.BlocksDeletion,
		Message: fmt.Sprintf(format, args...), Remedy: entry.Remedy, Edit: entry.Edit,
	}
}

// About returns f with the given object.
func (f Finding) About(object string) Finding {
	f.Object = object
	return f
}

// WithMeasurement returns f with the given measured value.
func (f Finding) WithMeasurement(value float64, unit Unit) Finding {
	f.Measurement = Measurement{value, unit}
	return f
}

// CriticalPercent is the usage from which a disk or a log counts as full.
const CriticalPercent = 95

// WithUsage returns f with the percentage of a disk or log that is in use. It is critical if
// little space is left.
func (f Finding) WithUsage(percent float64) Finding {
	if percent >= CriticalPercent {
		f.Severity = Critical
	}
	return f.WithMeasurement(percent, Percent)
}

// WithBackupAge returns f with the age of a late backup. It is critical after a day, when MQ
// itself issues CSQE041E.
func (f Finding) WithBackupAge(age time.Duration) Finding {
	if age >= 24*time.Hour {
		f.Severity = Critical
	}
	return f.WithMeasurement(age.Seconds(), Seconds)
}

// WithSeverity returns f with the given severity. It does not change BlocksDeletion.
func (f Finding) WithSeverity(severity Severity) Finding {
	f.Severity = severity
	return f
}

// NonBlocking returns f as a warning that does not block deletion.
func (f Finding) NonBlocking() Finding {
	f.Severity = Warning
	f.BlocksDeletion = false
	return f
}

// Has reports whether one of the findings has the code.
func Has(findings []Finding, code Code) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool { return f.Code == code })
}

// Blocking returns f as a critical finding that blocks deletion.
func (f Finding) Blocking() Finding {
	f.Severity = Critical
	f.BlocksDeletion = true
	return f
}

// WithRemedy returns f with a remedy for this case instead of the catalog's. See
// [Finding.CompleteRemedy] for how to write a command. An edit belongs to the old remedy, and is removed.
func (f Finding) WithRemedy(format string, args ...any) Finding {
	f.Edit = Edit{}
	f.Remedy = fmt.Sprintf(format, args...)
	return f
}

// AddToRemedy returns f with one more sentence in its remedy.
func (f Finding) AddToRemedy(sentence string) Finding {
	f.Remedy = strings.TrimSpace(f.Remedy + " " + sentence)
	return f
}

// ForTarget is like [New] followed by [Finding.For].
func ForTarget(target string, code Code, format string, args ...any) Finding {
	return New(code, format, args...).For(target)
}

// For returns f with a message that names the target first, as in "QM1: the log is full".
// Ledgers, JSON reports and the plugin protocol carry messages in this form.
func (f Finding) For(target string) Finding {
	f.Message = target + ": " + f.Message
	return f
}

// Text reverses [Finding.For], for output that already names the target. No other code
// knows the form of a message, and no decision may depend on it.
func (f Finding) Text(target string) string {
	return strings.TrimPrefix(f.Message, target+": ")
}

// Relabel returns f with the label of a target in place of its queue manager's name.
// Observers and plugins know only the name.
func (f Finding) Relabel(target mq.Target) Finding {
	text := f.Text(target.ManagerName())
	if text == f.Message {
		return f
	}
	f.Message = text
	return f.For(target.Name)
}

// MaxSeverity returns the highest severity among the findings, or false if there are
// none.
func MaxSeverity(findings []Finding) (Severity, bool) {
	if len(findings) == 0 {
		return Info, false
	}
	worst := slices.MaxFunc(findings, func(a, b Finding) int { return int(a.Severity) - int(b.Severity) })
	return worst.Severity, true
}
