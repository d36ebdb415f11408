package space

import (
	"fmt"
	"math"

	"github.com/mqhk/mqhk/internal/humanize"
)

// rollbackPercent is the part of the active log that a unit of work may span. MQ rolls a unit
// back before the log is full, but the figure is unconfirmed; see docs/development/evidence.md.
const rollbackPercent = 80

// LogWrite describes a command that writes much to the active log of a Multiplatforms queue
// manager, as rcdmqimg does. An open unit of work keeps that log active too.
type LogWrite struct {
	Bytes int64 `json:"bytes"` // the upper estimate
	// EstimatedIn is the extent that was current at the time of the estimate.
	EstimatedIn string `json:"estimated_in"`
	Extents     int    `json:"extents"`      // the number of primary and secondary extents
	ExtentBytes int64  `json:"extent_bytes"` // the size of each
	// CountsShortUnits makes the command wait even for a unit of work that only one look has shown.
	// It is for a site at which such units have been rolled back.
	CountsShortUnits bool `json:"counts_short_units,omitzero"`
}

// RollbackRisk says why the command could make MQ roll back a unit of work, or returns "". The
// unit is described as in "unit of work of connection 01". held counts the extents from the unit's
// first to the current one, which may be nearly full.
func (w LogWrite) RollbackRisk(unit string, held int) string {
	if w.ExtentBytes <= 0 {
		return fmt.Sprintf("the %s is open, and the size of the active log is unknown", unit)
	}
	span := float64(held) + float64(w.Bytes)/float64(w.ExtentBytes)
	needed := math.Ceil(span * 100 / rollbackPercent)
	if needed <= float64(w.Extents) {
		return ""
	}
	return fmt.Sprintf("MQ could roll back the %s: it spans up to %s of the active log, and the images would write up to %s more; "+
		"together they need %.0f primary and secondary files, and there are %d",
		unit, humanize.BytesUp(int64(held)*w.ExtentBytes), humanize.BytesUp(w.Bytes), needed, w.Extents)
}
