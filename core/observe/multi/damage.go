package multi

import (
	"errors"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

const restoreAdvice = "a store has a copy, so move each file out of the log directory and restore it with mqhk archive restore"

// findZeroed returns the offsets of the completed extents that begin with only zeros, and
// reports those from oldestNeeded on. Extents that MQ has not yet written may hold zeros.
func (r *logReader) findZeroed(extents []extentAtOffset, states extentStates, oldestNeeded int) map[int]bool {
	if len(extents) == 0 {
		return nil
	}
	response, err := r.Querier.Query(r.Context, mq.Query{Language: mq.Zeroed, QueueManager: r.Target.Name, Text: r.facts.Log.Directory})
	if err != nil {
		if !errors.As(err, new(*mq.NoResponseError)) {
			r.Report(finding.New(finding.NotChecked, "not checked: whether extents were overwritten with zeros (%v)", err).About(finding.ExtentHeaders))
		}
		return nil
	}
	isNamed := make(map[string]bool)
	for name := range strings.FieldsSeq(strings.ToUpper(string(response.Body))) {
		isNamed[name] = true
	}
	zeroed := make(map[int]bool)
	var restorable, lost, unarchivable []Extent
	for _, extent := range extents {
		if !isNamed[extent.Name] || states.stateOf(extent) == recovery.Partial || !r.isCompleted(extent.offset) {
			continue
		}
		zeroed[extent.offset] = true
		isAwaited := states.isArchiveManaged && extent.offset >= states.oldestUnarchived
		switch {
		case extent.offset < oldestNeeded && !isAwaited:
		case r.hasCopy(extent.offset):
			restorable = append(restorable, *extent.Extent)
		case extent.offset < oldestNeeded:
			unarchivable = append(unarchivable, *extent.Extent)
		default:
			lost = append(lost, *extent.Extent)
		}
	}
	r.reportZeroed(restorable, "", restoreAdvice)
	r.reportZeroed(lost, "", "a recovery would fail and no store has a copy, so record media images (rcdmqimg) now")
	r.reportZeroed(unarchivable, finding.UnneededLog, "the queue manager waits for a copy that cannot be made, so release each with SET LOG ARCHIVED")
	return zeroed
}

func (r *logReader) reportZeroed(extents []Extent, object, advice string) {
	if len(extents) > 0 {
		r.Report(finding.New(finding.SegmentDamaged, "found only zeros at the start of %s; %s", joinNames(extents), advice).About(object))
	}
}

// reportWrongSizes reports the needed extents that have the wrong size and a copy. They would
// count as archived, but a restore cannot replace a file. Without a copy, they count as missing.
func (r *logReader) reportWrongSizes(extents []extentAtOffset, states extentStates, oldestNeeded int) {
	var damaged []Extent
	for _, extent := range extents {
		isNeeded := extent.offset >= oldestNeeded && r.isCompleted(extent.offset)
		if isNeeded && states.stateOf(extent) == recovery.Partial && r.hasCopy(extent.offset) {
			damaged = append(damaged, *extent.Extent)
		}
	}
	if len(damaged) > 0 {
		r.AddFinding(finding.SegmentDamaged, "the size of %s is not that of an extent; %s", joinNames(damaged), restoreAdvice)
	}
}

// isCompleted reports whether MQ has certainly filled the extent. Without CURRLOG, offset 0
// may be a preformatted extent, and so may those before it.
func (r *logReader) isCompleted(offset int) bool {
	if r.current.known {
		return offset < 0
	}
	for _, required := range r.required {
		if offset < required.offset {
			return true
		}
	}
	return false
}
