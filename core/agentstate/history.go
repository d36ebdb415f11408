package agentstate

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// LineageKind is the kind of the [Observation] that has only the lineage stored beside the log.
// A lineage identifies a Multiplatforms log by its QMID and its timelines.
const LineageKind = "lineage"

// RevertedKind is the kind of an [Observation] that says when an apply found that the log had gone back to
// an older state. Position, if known, is the highest ID that a note could have had then.
const RevertedKind = "reverted"

// The kinds of [Observation] for a recovery window. A new one has no hyphen, so that it cannot be the name of a
// plugin's sample.
const (
	BackupPointKind       = "backup-point"       // a [recovery.BackupPoint]; on z/OS, Segment is the member
	PromisedPointKind     = "promised-point"     // one that is promised
	ClockKind             = "clock"              // At is the agent's present time
	ReleasedKind          = "released"           // At is [recovery.BackupHistory.ReleasedBefore]
	GiveUpPointKind       = "giveup_point"       // the point of a [recovery.GiveUp]
	ReleasedElsewhereKind = "released_elsewhere" // At is [recovery.BackupHistory.ReleasedElsewhere]
	PromiseKind           = "promise"            // a [recovery.Promise]; Position has its seconds, and Segment its state
	LastBackupKind        = "last_backup"        // At is the start of a [recovery.LastBackup], and Position its interval in seconds
	// UnneededKind says that no recovery needed the segment. Only a transcript of 0.1.0 or 0.2.0 has such rows.
	UnneededKind = "unneeded"
)

// The kinds of [Observation] for a [recovery.KnownSegment].
const (
	HeldKind            = "held"              // Lineage is the ID of the hold; for a series, a comma and its prefixes follow
	HeldLostKind        = "held-lost"         // likewise, for a series that was found lost
	DamagedKind         = "damaged"           // Lineage is the time of the system's message
	ReadFailureKind     = "read-failure"      // Lineage is the time of MQ's message, a comma, and what the failure awaits
	ReadFailureOverKind = "read-failure-over" // likewise, for a failure that is explained
	ChangedKind         = "changed"           // Lineage is the checksum, a comma, and the read error
	ChangedOverKind     = "changed_over"      // likewise, for an extent that is good again
	MessageKind         = "message"           // Lineage is the message's ID, its time, the last entry and the object, with commas
)

// The kinds of [Observation] for a [recovery.KnownSegment] that is another file.
const (
	fileKind     = "file"
	fileLostKind = "file_lost"
)

// FromKnownSegment returns the row of a known segment.
func FromKnownSegment(k recovery.KnownSegment) Observation {
	o := Observation{At: k.At, Kind: HeldKind, Library: k.Library, Segment: k.Segment, Position: k.Position, Lineage: k.HoldID}
	if k.IsSeries() {
		o.Lineage += "," + k.Prefixes
	}
	if k.WasLost {
		o.Kind = HeldLostKind
	}
	if k.IsFile {
		o.Kind = fileKind
	}
	if k.IsFile && k.WasLost {
		o.Kind = fileLostKind
	}
	if k.DamagedAt != "" {
		o.Kind = DamagedKind
		o.Lineage = k.DamagedAt
	}
	if k.FailedAt != "" {
		o.Kind = ReadFailureKind
		o.Lineage = k.FailedAt + "," + k.Awaits
	}
	if k.IsOver {
		o.Kind = ReadFailureOverKind
	}
	if k.SHA256 != "" {
		o.Kind = ChangedKind
		o.Lineage = k.SHA256 + "," + k.ReadError
	}
	if k.SHA256 != "" && k.IsOver {
		o.Kind = ChangedOverKind
	}
	if k.IsMessage() {
		o.Kind = MessageKind
		o.Lineage = fmt.Sprintf("%s,%s,%d,%s", k.MessageID, k.SentAt, k.LastEntry, k.Object)
	}
	return o
}

// KnownSegment reverses [FromKnownSegment]. It returns false for a row of another kind.
func (o Observation) KnownSegment() (recovery.KnownSegment, bool) {
	k := recovery.KnownSegment{At: o.At, Library: o.Library, Segment: o.Segment, Position: o.Position}
	switch o.Kind {
	case HeldKind, HeldLostKind:
		k.WasLost = o.Kind == HeldLostKind
		k.HoldID, k.Prefixes, _ = strings.Cut(o.Lineage, ",")
	case fileKind, fileLostKind:
		k.IsFile = true
		k.WasLost = o.Kind == fileLostKind
	case DamagedKind:
		k.DamagedAt = o.Lineage
	case ReadFailureKind, ReadFailureOverKind:
		k.FailedAt, k.Awaits, _ = strings.Cut(o.Lineage, ",")
		k.IsOver = o.Kind == ReadFailureOverKind
	case ChangedKind, ChangedOverKind:
		k.SHA256, k.ReadError, _ = strings.Cut(o.Lineage, ",")
		k.IsOver = o.Kind == ChangedOverKind
	case MessageKind:
		fields := strings.SplitN(o.Lineage, ",", 4)
		if len(fields) < 4 {
			return recovery.KnownSegment{}, false
		}
		k.MessageID = fields[0]
		k.SentAt = fields[1]
		k.LastEntry, _ = strconv.ParseUint(fields[2], 10, 64) // 0 means unknown
		k.Object = fields[3]
	default:
		return recovery.KnownSegment{}, false
	}
	return k, true
}

// BackupPointsQuery is the HISTORY query for only the backup points, the known segments and the clock.
const BackupPointsQuery = "samples " + BackupPointKind + ":all " + PromisedPointKind + ":all " + ClockKind + ":all"

// IsAboutLog reports whether the response to a HISTORY query has the backup points and the promises.
func IsAboutLog(q mq.Query) bool { return len(q.Selections()) == 0 || q.Text == BackupPointsQuery }

// The kinds of [Observation] that say whose data sets a z/OS catalog lists, and their HISTORY queries.
const (
	DeletedLogKind   = "deleted-log" // mqhk has deleted the archive log Segment of the member Library
	DeletedLogsQuery = "samples " + DeletedLogKind + ":all"

	OtherPrefixKind    = "other-prefix" // another target, Library, has archive logs with the prefix Segment
	OtherPrefixesQuery = "samples " + OtherPrefixKind + ":all"
)

// FromBackupPoint returns the row of a backup point.
func FromBackupPoint(p recovery.BackupPoint) Observation {
	o := Observation{At: p.At, Kind: BackupPointKind, Library: p.Library, Segment: p.Segment, Position: p.Position, Lineage: p.Lineage}
	switch {
	case p.IsGiveUp:
		o.Kind = GiveUpPointKind
	case p.Promised:
		o.Kind = PromisedPointKind
	}
	return o
}

// The states of a promise. A promise in any other state is open, because that keeps most log.
const (
	promiseOpen    = "open"
	promiseEnded   = "ended"
	promiseGivenUp = "given-up" // in the column LINEAGE, beside either of them
)

// FromPromise returns the row of a promise.
func FromPromise(p recovery.Promise) Observation {
	o := Observation{At: p.At.UTC(), Kind: PromiseKind, Segment: promiseOpen, Position: strconv.FormatInt(p.Seconds, 10)}
	if p.IsEnded {
		o.Segment = promiseEnded
	}
	if p.IsGivenUp {
		o.Lineage = promiseGivenUp
	}
	return o
}

// FromLastBackup returns the row of the last good backup.
func FromLastBackup(b recovery.LastBackup) Observation {
	return Observation{At: b.Started.UTC(), Kind: LastBackupKind, Position: strconv.FormatInt(int64(b.Interval/time.Second), 10)}
}

// AddTo adds the row to a history, if it is about the recovery window. The point is not yet located.
func (o Observation) AddTo(h *recovery.BackupHistory) {
	point := recovery.BackupPoint{
		At: o.At, Promised: o.Kind == PromisedPointKind,
		Library: o.Library, Segment: o.Segment, Position: o.Position, Lineage: o.Lineage,
	}
	switch o.Kind {
	case ReleasedKind:
		h.ReleasedBefore = o.At
	case restoredKind, startFailedKind, gapKind, gapUsableKind, gapUntilKind:
		o.addToLoss(&h.Loss, point)
	case ClockKind:
		h.Now = o.At
	case BackupPointKind, PromisedPointKind:
		h.Past = append(h.Past, point)
	case GiveUpPointKind: // it follows the point before it
		point.IsGiveUp = true
		point.Promised = len(h.Past) > 0 && h.Past[len(h.Past)-1].Promised
		h.Past = append(h.Past, point)
	case ReleasedElsewhereKind:
		if o.At.After(h.ReleasedElsewhere) {
			h.ReleasedElsewhere = o.At
		}
	case PromiseKind:
		seconds, _ := strconv.ParseInt(o.Position, 10, 64) // a window of 0 binds nothing
		h.Promises = append(h.Promises, recovery.Promise{Seconds: seconds, At: o.At, IsEnded: o.Segment == promiseEnded, IsGivenUp: o.Lineage == promiseGivenUp})
	case LastBackupKind: // a transcript may have an older one than the ledger
		seconds, _ := strconv.ParseInt(o.Position, 10, 32) // 0 means unknown
		if o.At.After(h.LastBackup.Started) {
			h.LastBackup = recovery.LastBackup{Started: o.At, Interval: time.Duration(seconds) * time.Second}
		}
	case UnneededKind: // the recovery points were after the segment, so to keep it is safe
		h.Past = slices.DeleteFunc(h.Past, func(p recovery.BackupPoint) bool { return p.At.Equal(o.At) })
		h.Past = append(h.Past, point)
		slices.SortFunc(h.Past, func(a, b recovery.BackupPoint) int { return a.At.Compare(b.At) }) // they came by name
	}
}

// Observation is what an earlier run saw. Kind is one of the constants, or says that the segment
// held the "restart" or "media" recovery point. Any other kind is a sample: Library and
// Segment then name the measured object, and Position is the value.
type Observation struct {
	At       time.Time // zero for [LineageKind]
	Kind     string
	Library  string
	Segment  string
	Position string
	Lineage  string // empty if unknown
}

var historyColumns = []string{"AT", "KIND", "LIBRARY", "SEGMENT", "POSITION", "LINEAGE"}

// EncodeHistory returns the response to a HISTORY query.
func EncodeHistory(history iter.Seq[Observation]) []byte {
	var times timeCache
	var cells []string
	return encodeTable(historyColumns, history, func(o Observation) []string {
		cells = append(cells[:0], times.encode(o.At), o.Kind, o.Library, o.Segment, o.Position, o.Lineage)
		return cells
	})
}

// DecodeHistory reads the response to a HISTORY query, which can have millions of rows. It
// yields either an observation or a problem.
func DecodeHistory(body []byte) iter.Seq2[Observation, error] {
	return func(yield func(Observation, error) bool) {
		table, err := decodeTable(body, "AT", "KIND", "SEGMENT")
		if err != nil {
			yield(Observation{}, err)
			return
		}
		var times timeCache
		for line, cells := range table.Cells(historyColumns...) {
			o := Observation{Kind: strings.ToLower(cells[1]), Library: cells[2], Segment: cells[3], Position: cells[4], Lineage: cells[5]}
			var problem error
			if o.Kind != LineageKind {
				o.At, problem = times.decode(cells[0])
			}
			if problem != nil {
				problem = fmt.Errorf("history in line %d: %w", line, problem)
			}
			if !yield(o, problem) {
				return
			}
		}
	}
}

// WithBackupPoints returns the HISTORY response of a transcript with the rows of the ledger's response to
// [BackupPointsQuery]. If history has backup points of its own, only the promises, the give-ups and the last
// good backup are added. If either is invalid, nothing is.
//
// Only the give-ups of the ledger release log, because one in a transcript may have been taken back since.
// That one merely explains why log is gone.
func WithBackupPoints(history, points []byte) []byte {
	var added, rows []Observation
	for row, problem := range DecodeHistory(points) {
		if problem != nil {
			return history
		}
		added = append(added, row)
	}
	hasPoints := false
	hasGiveUps := false
	for row, problem := range DecodeHistory(history) {
		switch {
		case problem != nil:
			return history
		case row.Kind == GiveUpPointKind:
			row = Observation{At: row.At, Kind: ReleasedElsewhereKind}
			hasGiveUps = true
		case row.Kind == PromiseKind:
			row.Lineage = ""
		}
		hasPoints = hasPoints || row.isBackupPoint()
		rows = append(rows, row)
	}
	if len(added) == 0 && !hasGiveUps {
		return history
	}
	if hasPoints {
		for _, o := range added {
			rows = withGiveUp(rows, o)
		}
		added = slices.DeleteFunc(added, func(o Observation) bool { return o.Kind != PromiseKind && o.Kind != LastBackupKind })
	}
	return EncodeHistory(slices.Values(append(added, rows...)))
}

func (o Observation) isBackupPoint() bool {
	return o.Kind == BackupPointKind || o.Kind == PromisedPointKind || o.Kind == UnneededKind
}

// withGiveUp returns the rows of a transcript with a row of the ledger, if that is about a give-up. An
// operator can give backups up after the transcript was recorded.
func withGiveUp(rows []Observation, o Observation) []Observation {
	if o.Kind == PromiseKind && o.Lineage == promiseGivenUp {
		return slices.DeleteFunc(rows, func(row Observation) bool {
			return row.Kind == PromiseKind && row.Position == o.Position && !row.At.After(o.At)
		})
	}
	if o.Kind != GiveUpPointKind {
		return rows
	}
	// The rows of a group are ordered by member, which is in Segment.
	isOwnPoint := func(row Observation) bool {
		return row.isBackupPoint() && row.At.Equal(o.At) && row.Segment == o.Segment
	}
	if i := slices.IndexFunc(rows, isOwnPoint); i >= 0 {
		return slices.Insert(rows, i+1, o)
	}
	// It must precede all later points, or it would give up their backups too.
	i := slices.IndexFunc(rows, func(row Observation) bool {
		return (row.isBackupPoint() || row.Kind == GiveUpPointKind) && row.At.After(o.At)
	})
	if i < 0 {
		i = len(rows)
	}
	return slices.Insert(rows, i, o)
}

// timeCache remembers the last time, which consecutive rows often share.
type timeCache struct {
	text string
	time time.Time
}

func (c *timeCache) encode(t time.Time) string {
	if t != c.time { // unlike Equal, this also compares the zones
		*c = timeCache{encodeTime(t), t}
	}
	return c.text
}

func (c *timeCache) decode(text string) (time.Time, error) {
	if text != "" && text == c.text {
		return c.time, nil
	}
	t, err := decodeTime(text)
	if err == nil {
		*c = timeCache{text, t}
	}
	return t, err
}
