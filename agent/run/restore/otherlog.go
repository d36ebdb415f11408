package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// ErrOtherLog means that a copy has the name of the requested extent but may
// belong to an earlier log of the queue manager.
var ErrOtherLog = errors.New("the copy may belong to a different log")

// ErrReverted means that the log may be in an older state than the copies, so that they do
// not continue it.
var ErrReverted = errors.New("a queue manager whose data and log were restored from one backup needs no restore, so start it")

// excludeDiverged compares the extents on disk with their copies. If the log has
// diverged from the copies, only those from before the oldest extent on disk
// belong to it. excludeDiverged removes the others from wanted, unless they were selected
// by checksum. It returns [ErrOtherLog] if that leaves a gap in the log, and otherwise the error
// of [restorer.checkContinues].
func (r *restorer) excludeDiverged(ctx context.Context, writer connect.Writer, snap snapshot.Snapshot, wanted []storedSegment) (_ []storedSegment, diverged bool, err error) {
	difference := r.CompareLog(ctx, writer, r.Target, snap)
	if !difference.Diverged {
		return wanted, false, r.checkContinues(snap, wanted, difference.Extents)
	}
	var kept []storedSegment
	for _, seg := range wanted {
		_, exists := snap.Segment(seg.id())
		// The timelines decide this, even if a QMID is unknown.
		precedesFork := snap.Incarnations.SameLog(snap.Forked, seg.copies[0].Incarnation, seg.id().Name) != recovery.Different
		switch {
		case precedesFork || exists || seg.byChecksum:
			kept = append(kept, seg)
		case !r.Needed || hasNewerExtent(snap, seg.id().Name):
			return nil, true, fmt.Errorf("restoring %s on %s: %w: the content of %s in %s differs from the archived content, as it does after a cold start or on a clone; "+
				"if you are sure that the files are only damaged, select the copies by checksum (FIRST@CHECKSUM..LAST; see mqhk archive list --format json)",
				seg.id(), r.Target, ErrOtherLog, strings.Join(difference.Extents, " and "), snap.Directory)
		}
	}
	return kept, true, nil
}

// checkContinues refuses to append extents to a log whose end differs from the copies. A log
// from a backup ends within an extent, and MQ does not start if later ones follow.
func (r *restorer) checkContinues(snap snapshot.Snapshot, wanted []storedSegment, differing []string) error {
	if len(differing) == 0 {
		return nil
	}
	for _, seg := range wanted {
		if _, exists := snap.Segment(seg.id()); !exists && !hasNewerExtent(snap, seg.id().Name) {
			return fmt.Errorf("restoring on %s: the content of %s differs from the archived copy, so %s would not continue the log; %w; "+
				"if the extent is only damaged, move it out of %s, keep it, and restore it too; "+
				"before you try to roll a restored log forward, read docs/will-not-start.md#restore-both-data-and-log",
				r.Target, strings.Join(differing, " and "), seg.id().Name, ErrReverted, snap.Directory)
		}
	}
	return nil
}

// hasNewerExtent reports whether an extent after the named one is on disk.
func hasNewerExtent(snap snapshot.Snapshot, name string) bool {
	_, number, _ := mq.ParseExtent(name)
	for s := range snap.Present() {
		if _, other, err := mq.ParseExtent(s.ID.Name); err == nil && mq.ExtentDistance(number, other) > 0 {
			return true
		}
	}
	return false
}

// unknownLogError returns an error that lists the logs in the stores, if it is not known
// which log the target has. stored holds the extents of all logs, oldest first.
func (r *restorer) unknownLogError(stored []storedSegment, snap snapshot.Snapshot) error {
	if !snap.SegmentsAreFiles() || snap.Lineage != "" || len(stored) == 0 {
		return nil
	}
	var logs [][]recovery.Copy
	for _, seg := range stored {
		c := seg.copies[0]
		i := slices.IndexFunc(logs, func(log []recovery.Copy) bool {
			// As in selectedByChecksum, so that each choice selects what it lists.
			return snap.Incarnations.SameLog(log[0].Incarnation, c.Incarnation, c.Segment.Name) != recovery.Different
		})
		if i < 0 {
			i = len(logs)
			logs = append(logs, nil)
		}
		logs[i] = append(logs[i], c)
	}
	var choices []string
	for _, log := range logs {
		first, last := log[0], log[len(log)-1]
		choices = append(choices, fmt.Sprintf("%s@%.*s..%s (%s)", first.Segment.Name, minChecksumDigits, first.SHA256, last.Segment.Name, first.Incarnation))
	}
	return fmt.Errorf("restoring on %s: %w: the queue manager does not report its QMID, and neither this ledger nor %s beside the log has it; "+
		"check --state, or name the range of the right log instead: %s", r.Target, ErrOtherLog, connect.SidecarName, strings.Join(choices, " or "))
}

// minChecksumDigits is the minimum number of SHA-256 digits in NAME@CHECKSUM.
const minChecksumDigits = 12

// isNamedWithChecksum reports whether argument has the form NAME@CHECKSUM and names the
// first copy of seg.
func (seg storedSegment) isNamedWithChecksum(argument string) bool {
	name, checksum, _ := strings.Cut(argument, "@")
	return name == seg.id().Name && len(checksum) >= minChecksumDigits && strings.HasPrefix(seg.copies[0].SHA256, strings.ToLower(checksum))
}

// selectedByChecksum reports whether the operator selected the first copy of seg by
// checksum. That is so if an argument NAME@CHECKSUM names it, or if it lies in a range
// FIRST@CHECKSUM..LAST and may belong to the same log as the copy FIRST@CHECKSUM.
// rangeStarts maps each such argument to that copy.
func (seg storedSegment) selectedByChecksum(arguments []string, rangeStarts map[string]recovery.Copy, comparer platform.IncarnationComparer) bool {
	for argument, start := range rangeStarts {
		match := comparer.SameLog(start.Incarnation, seg.copies[0].Incarnation, seg.id().Name)
		if match != recovery.Different && coversExtent(argument, seg.id().Name) {
			return true
		}
	}
	return slices.ContainsFunc(arguments, seg.isNamedWithChecksum)
}

// restorableExtents reduces the stored extents to one storedSegment per name. It holds
// the copies that an argument selects by checksum or, if there are none, the copies of
// the current log. restorableExtents fails if an argument includes an extent for which no
// such copies exist, or for which they differ in content.
//
// Extent names repeat when a queue manager gets a new log, because it was recreated (crtmqm)
// or started with an empty log (a cold start). Each archived copy therefore records its
// incarnation, a text that identifies the log that it came from. To select a copy of any log,
// the operator names it together with the first digits of its SHA-256 checksum:
//
//	S0000100.LOG@6f1e0c2a9b37                 this copy
//	S0000100.LOG@6f1e0c2a9b37..S0000110.LOG   this copy and those up to 110 of the same log
func restorableExtents(all []storedSegment, snap snapshot.Snapshot, arguments []string) ([]storedSegment, error) {
	if !snap.SegmentsAreFiles() {
		return slices.DeleteFunc(slices.Clone(all), func(seg storedSegment) bool { return !snap.MayBeOfLog(seg.copies[0]) }), nil
	}
	rangeStarts := make(map[string]recovery.Copy) // by argument FIRST@CHECKSUM..LAST
	for _, argument := range arguments {
		first, _, _ := strings.Cut(argument, "..")
		if i := slices.IndexFunc(all, func(seg storedSegment) bool { return seg.isNamedWithChecksum(first) }); i >= 0 {
			rangeStarts[argument] = all[i].copies[0]
		}
	}
	// Make one candidate of each copy, because two stores may hold different content
	// under one name.
	byName := make(map[string][]storedSegment)
	for _, seg := range all {
		for _, c := range seg.copies {
			seg.copies = []recovery.Copy{c}
			seg.byChecksum = seg.selectedByChecksum(arguments, rangeStarts, snap.Incarnations)
			byName[c.Segment.Name] = append(byName[c.Segment.Name], seg)
		}
	}
	var list []storedSegment
	for _, seg := range all {
		name := seg.id().Name
		candidates, ok := byName[name]
		if !ok { // this name was already handled
			continue
		}
		delete(byName, name)
		if merged, ok := mergeCopies(candidates, snap); ok {
			list = append(list, merged)
		} else if slices.ContainsFunc(arguments, func(a string) bool { return coversExtent(a, name) }) {
			return nil, otherLogError(candidates, snap)
		}
	}
	return sortStored(list, snap), nil
}

// mergeCopies combines candidates, which all have the same name and one copy each, into
// one storedSegment. If any candidates were selected by checksum, it takes those;
// otherwise it takes the good ones from the current log. It returns false if that leaves none, or
// if their contents differ.
//
// It compares incarnations with SameLog and not as strings, because an incarnation also
// changes when the queue manager is restarted.
func mergeCopies(candidates []storedSegment, snap snapshot.Snapshot) (storedSegment, bool) {
	anyByChecksum := slices.ContainsFunc(candidates, func(seg storedSegment) bool { return seg.byChecksum })
	var merged storedSegment
	for _, seg := range candidates {
		isChosen := seg.byChecksum || !anyByChecksum && snap.MayBeOfLog(seg.copies[0]) && !seg.copies[0].HasChangedContent()
		switch {
		case !isChosen:
		case merged.copies == nil:
			merged = seg
		case merged.copies[0].SHA256 != seg.copies[0].SHA256:
			return storedSegment{}, false
		default:
			merged.copies = append(merged.copies, seg.copies...)
		}
	}
	return merged, merged.copies != nil
}

// coversExtent reports whether an argument NAME or FIRST..LAST includes the named extent.
// Checksums in a range are ignored.
func coversExtent(argument, name string) bool {
	first, last, _ := strings.Cut(argument, "..")
	first, _, _ = strings.Cut(first, "@")
	last, _, _ = strings.Cut(last, "@")
	_, from, errFrom := mq.ParseExtent(first)
	_, to, errTo := mq.ParseExtent(last)
	_, number, err := mq.ParseExtent(name)
	isRange := errFrom == nil && errTo == nil && err == nil
	return argument == name || isRange && mq.ExtentDistance(from, number) >= 0 && mq.ExtentDistance(number, to) >= 0
}

// otherLogError returns an [ErrOtherLog] that tells the operator how to select one of the
// candidates by checksum.
func otherLogError(candidates []storedSegment, snap snapshot.Snapshot) error {
	var choices []string
	for _, seg := range candidates {
		c := seg.copies[0]
		choices = append(choices, fmt.Sprintf("%s@%.*s in store %s (%s)", c.Segment.Name, minChecksumDigits, c.SHA256, c.Store, c.Incarnation))
	}
	slices.Sort(choices)
	return fmt.Errorf("%s: %w (current log: %s); if you are recovering that log, for example from a backup, select the copy by checksum and append ..LAST for a range: %s",
		candidates[0].id(), ErrOtherLog, cmp.Or(snap.Inventories[0].Incarnation, "unknown"), strings.Join(slices.Compact(choices), " or "))
}
