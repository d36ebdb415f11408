package agentstate

import (
	"slices"

	"github.com/mqhk/mqhk/core/recovery"
)

// The kinds of [Observation] for a [recovery.Loss].
const (
	restoredKind    = "loss_restored"
	startFailedKind = "loss_start_failed"
	gapKind         = "loss_gap"        // the point of the gap
	gapUsableKind   = "loss_gap_usable" // the point after it
	gapUntilKind    = "loss_gap_until"  // At is the end of the lost backups, and Segment is the lost segment
)

// OlderFileKind is the kind of an [Observation] that says that the file beside the log is older than
// the one which this ledger wrote there at the time At.
const OlderFileKind = "older_file"

// FromLoss returns the rows of a loss, except for its unreadable segments; see [FromKnownSegment].
func FromLoss(loss recovery.Loss) []Observation {
	point := FromBackupPoint(loss.Gap.Point)
	point.Kind = gapKind
	usable := FromBackupPoint(loss.Gap.Usable)
	usable.Kind = gapUsableKind
	rows := []Observation{
		{At: loss.RestoredAt, Kind: restoredKind},
		{At: loss.StartFailedAt, Kind: startFailedKind},
		point,
		usable,
		{At: loss.Gap.Until, Kind: gapUntilKind, Segment: loss.Gap.Segment},
	}
	return slices.DeleteFunc(rows, func(o Observation) bool { return o.At.IsZero() })
}

func (o Observation) addToLoss(loss *recovery.Loss, point recovery.BackupPoint) {
	switch o.Kind {
	case restoredKind:
		loss.RestoredAt = o.At
	case startFailedKind:
		loss.StartFailedAt = o.At
	case gapKind:
		loss.Gap.Point = point
	case gapUsableKind:
		loss.Gap.Usable = point
	case gapUntilKind:
		loss.Gap.Until = o.At
		loss.Gap.Segment = o.Segment
	}
}
