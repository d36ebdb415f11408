package restore

import (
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

// This file keeps a restore from mixing up the extents of different logs. Extent names
// repeat when a queue manager gets a new log, so each copy records its incarnation, a
// text that identifies the log that it came from. By default only copies of the current
// log are restored. The operator overrides that by selecting copies by their SHA-256
// checksum, with an argument NAME@CHECKSUM or FIRST@CHECKSUM..LAST.

// ErrOtherLog means that a copy has the name of the requested extent but may
// belong to an earlier log of the queue manager.
var ErrOtherLog = errors.New("the copy may belong to a different log")

// checkLogContent returns [ErrOtherLog] if the extents on disk differ from their archived
// copies, because the log has then been replaced. The check is skipped if every extent to
// be written was selected by checksum.
func (r *restorer) checkLogContent(ctx context.Context, writer connect.Writer, snap snapshot.Snapshot, wanted []storedSegment) error {
	needsCheck := func(seg storedSegment) bool {
		_, exists := snap.Segment(seg.id())
		return !exists && !seg.byChecksum
	}
	if !slices.ContainsFunc(wanted, needsCheck) {
		return nil
	}
	names := r.RewrittenExtents(ctx, writer, snap)
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("restoring on %s: %w: the content of %s in %s differs from the archived content, as it does after a cold start or crtmqm; if you are sure that the files are only damaged, select the copies by checksum (FIRST@CHECKSUM..LAST; see mqhk archive list --format json)",
		r.Target, ErrOtherLog, strings.Join(names, " and "), snap.Directory)
}

// minChecksumDigits is the minimum number of SHA-256 digits in NAME@CHECKSUM.
const minChecksumDigits = 12

// selectedBy reports whether an argument NAME@CHECKSUM names this copy.
func (seg storedSegment) selectedBy(argument string) bool {
	name, checksum, _ := strings.Cut(argument, "@")
	return name == seg.id().Name && len(checksum) >= minChecksumDigits && strings.HasPrefix(seg.copies[0].SHA256, strings.ToLower(checksum))
}

// selectedByChecksum reports whether the operator selected this copy by checksum: either
// an argument NAME@CHECKSUM names it, or a range FIRST@CHECKSUM..LAST includes it and
// FIRST belongs to the same log. rangeStarts maps each such argument to its copy of
// FIRST.
func (seg storedSegment) selectedByChecksum(arguments []string, rangeStarts map[string]recovery.Copy, identity platform.LogIdentity) bool {
	for argument, start := range rangeStarts {
		if same, _ := identity.SameLog(start.Incarnation, seg.copies[0].Incarnation); same && coversExtent(argument, seg.id().Name) {
			return true
		}
	}
	return slices.ContainsFunc(arguments, seg.selectedBy)
}

// restorableExtents reduces the stored extents to one entry per name: the copies of the
// current log, or the copy that an argument selects by checksum. It fails if an argument
// names an extent that only has copies of other logs.
func restorableExtents(all []storedSegment, snap snapshot.Snapshot, arguments []string) ([]storedSegment, error) {
	if snap.Directory == "" { // segments are not files
		return all, nil
	}
	rangeStarts := make(map[string]recovery.Copy) // by argument FIRST@CHECKSUM..LAST
	for _, argument := range arguments {
		first, _, _ := strings.Cut(argument, "..")
		if i := slices.IndexFunc(all, func(seg storedSegment) bool { return seg.selectedBy(first) }); i >= 0 {
			rangeStarts[argument] = all[i].copies[0]
		}
	}
	byName := make(map[string][]storedSegment)
	for _, seg := range all {
		for _, c := range seg.copies { // two stores may hold different content
			seg.copies = []recovery.Copy{c}
			seg.byChecksum = seg.selectedByChecksum(arguments, rangeStarts, snap.Identity)
			byName[c.Segment.Name] = append(byName[c.Segment.Name], seg)
		}
	}
	var list []storedSegment
	for _, seg := range all {
		name := seg.id().Name
		candidates, pending := byName[name] // each name is handled once
		if !pending {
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

// mergeCopies combines the usable copies of one extent into one entry. If any copies were
// selected by checksum, those are usable; otherwise the copies of the current log are. It
// returns false if there are no usable copies or if their contents differ.
//
// Copies of the same log can have different incarnations, if the extent was archived
// again after a restart.
func mergeCopies(candidates []storedSegment, snap snapshot.Snapshot) (storedSegment, bool) {
	anyByChecksum := slices.ContainsFunc(candidates, func(seg storedSegment) bool { return seg.byChecksum })
	var merged storedSegment
	for _, seg := range candidates {
		sameLog, _ := snap.Identity.SameLog(snap.Inventories[0].Incarnation, seg.copies[0].Incarnation)
		switch {
		case !seg.byChecksum && (anyByChecksum || !sameLog): // not usable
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

// coversExtent reports whether an argument NAME or FIRST..LAST includes an extent.
func coversExtent(argument, name string) bool {
	first, last, _ := strings.Cut(argument, "..")
	first, _, _ = strings.Cut(first, "@")
	last, _, _ = strings.Cut(last, "@")
	_, from, errFrom := mq.ParseExtent(first)
	_, to, errTo := mq.ParseExtent(last)
	_, number, err := mq.ParseExtent(name)
	return argument == name || errors.Join(errFrom, errTo, err) == nil && mq.ExtentDistance(from, number) >= 0 && mq.ExtentDistance(number, to) >= 0
}

// otherLogError returns an [ErrOtherLog] that tells the operator how to select one of the
// candidates by checksum.
func otherLogError(candidates []storedSegment, snap snapshot.Snapshot) error {
	var choices []string
	for _, seg := range candidates {
		c := seg.copies[0]
		choices = append(choices, fmt.Sprintf("%s@%.*s (%s)", c.Segment.Name, minChecksumDigits, c.SHA256, c.Incarnation))
	}
	slices.Sort(choices)
	return fmt.Errorf("%s: %w (current log: %s); if you are recovering that log, for example from a backup, select the copy by checksum and append ..LAST for a range: %s",
		candidates[0].id(), ErrOtherLog, snap.Inventories[0].Incarnation, strings.Join(slices.Compact(choices), " or "))
}
