package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
)

// ErrOtherLog means that a copy has the name of the requested extent but may
// belong to an earlier log of the queue manager.
var ErrOtherLog = errors.New("the copy may belong to a different log")

// minDifferingExtents is the number of extents that must differ from their copies to
// show a log reset. A single difference may be a damaged extent.
const minDifferingExtents = 2

// rewrittenExtents compares the newest extents that are both on disk and in a
// store with their copies. It returns the names of up to minDifferingExtents extents
// that differ, or nil as soon as one matches.
//
// Only the content reveals a cold start once the new log has passed the old
// extent numbers and the queue manager has been restarted again.
func (r *runner) rewrittenExtents(ctx context.Context, writer connect.Writer, seen Snapshot) []string {
	if seen.Directory == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, archiveTimeout)
	defer cancel()
	var names []string
	for _, c := range slices.Backward(seen.Inventories[0].Copies) {
		s, exists := seen.Segment(c.Segment)
		if !exists || s.State != recovery.Online && s.State != recovery.Saved || slices.Contains(names, s.ID.Name) {
			continue
		}
		switch err := r.CompareWithCopy(ctx, writer, c); {
		case err == nil:
			return nil
		case errors.Is(err, ErrContentDiffers):
			names = append(names, s.ID.Name)
		default: // the queue manager may have removed the extent meanwhile
			r.Log.Debug("cannot compare extent with its copy", "segment", s.ID.Name, "err", err)
		}
		if len(names) == minDifferingExtents || ctx.Err() != nil {
			break
		}
	}
	return names
}

// checkLogContent stops the run and records a log reset if the extents on disk
// are not the ones that were archived. The next run archives them again.
func (a *applier) checkLogContent(ctx context.Context) error {
	seen := a.guard.snapshot
	names := a.rewrittenExtents(ctx, a.writer, seen)
	if len(names) < minDifferingExtents {
		return nil
	}
	newest, _ := seen.VerifiedCopy(recovery.SegmentID{QueueManager: a.job.target.Name, Name: names[0]})
	if multi.SameStart(newest.Incarnation, seen.Inventories[0].Incarnation) {
		return stopErrorf(finding.RunStopped, "%s: %s differ from their archived copies, and the queue manager has not restarted since; if they are damaged, move them out of the log directory and run mqhk archive restore",
			a.job.target.Name, strings.Join(names, " and "))
	}
	seen.Reverted = true
	a.noteReverted(a.job.target.Name, true)
	if err := a.recordSnapshot(ctx, a.job, seen); err != nil {
		return err
	}
	return stopErrorf(finding.MarkWentBack, "%s: %s differ from their archived copies: the queue manager was cold-started or restored from a backup; the next run ignores the old copies",
		a.job.target.Name, strings.Join(names, " and "))
}

// checkLogContent refuses to restore copies into a log whose extents are not the
// ones that were archived. Copies selected by checksum are exempt.
func (r *restorer) checkLogContent(ctx context.Context, writer connect.Writer, seen Snapshot, wanted []storedSegment) error {
	unchecked := func(seg storedSegment) bool {
		_, exists := seen.Segment(seg.id())
		return !exists && !seg.explicit
	}
	if !slices.ContainsFunc(wanted, unchecked) {
		return nil
	}
	names := r.rewrittenExtents(ctx, writer, seen)
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("restoring on %s: %w: the content of %s in %s differs from the archived content, as it does after a cold start or crtmqm; if you are sure that the files are only damaged, select the copies by checksum (FIRST@CHECKSUM..LAST; see mqhk archive list --format json)",
		r.opts.Target, ErrOtherLog, strings.Join(names, " and "), seen.Directory)
}

// minChecksumDigits is the minimum number of SHA-256 digits in NAME@CHECKSUM.
const minChecksumDigits = 12

// selectedBy reports whether an argument NAME@CHECKSUM names this copy.
func (k storedSegment) selectedBy(argument string) bool {
	name, checksum, _ := strings.Cut(argument, "@")
	return name == k.id().Name && len(checksum) >= minChecksumDigits && strings.HasPrefix(k.copies[0].SHA256, strings.ToLower(checksum))
}

// selectedByChecksum reports whether an argument names this copy by checksum, or
// is a range that covers it and starts at an anchor copy of the same log.
func (k storedSegment) selectedByChecksum(arguments []string, anchors map[string]recovery.Copy) bool {
	for argument, anchor := range anchors {
		if same, _ := multi.SameLog(anchor.Incarnation, k.copies[0].Incarnation); same && coversExtent(argument, k.id().Name) {
			return true
		}
	}
	return slices.ContainsFunc(arguments, k.selectedBy)
}

// restorableExtents reduces the stored extents to one entry per name: the copies of the
// current log, or the copy that an argument selects by checksum. It fails if an argument
// names an extent that only has copies of other logs.
func restorableExtents(all []storedSegment, seen Snapshot, arguments []string) ([]storedSegment, error) {
	if seen.Directory == "" {
		return all, nil
	}
	anchors := make(map[string]recovery.Copy) // by argument FIRST@CHECKSUM..LAST
	for _, argument := range arguments {
		first, _, _ := strings.Cut(argument, "..")
		if i := slices.IndexFunc(all, func(k storedSegment) bool { return k.selectedBy(first) }); i >= 0 {
			anchors[argument] = all[i].copies[0]
		}
	}
	byName := make(map[string][]storedSegment)
	for _, k := range all {
		for _, c := range k.copies { // two stores may hold different content
			k.copies = []recovery.Copy{c}
			k.explicit = k.selectedByChecksum(arguments, anchors)
			byName[c.Segment.Name] = append(byName[c.Segment.Name], k)
		}
	}
	var list []storedSegment
	for _, k := range all {
		name := k.id().Name
		candidates, pending := byName[name]
		if !pending {
			continue
		}
		delete(byName, name)
		if merged, ok := mergeCopies(candidates, seen.Inventories[0].Incarnation); ok {
			list = append(list, merged)
		} else if slices.ContainsFunc(arguments, func(a string) bool { return coversExtent(a, name) }) {
			return nil, otherLogError(candidates, seen)
		}
	}
	return sortStored(list, seen), nil
}

// mergeCopies combines the usable copies of one extent. Their incarnations differ
// if the extent was archived again after a restart. It returns false if there
// are none or if their contents conflict.
func mergeCopies(candidates []storedSegment, incarnation string) (storedSegment, bool) {
	explicit := slices.ContainsFunc(candidates, func(k storedSegment) bool { return k.explicit })
	var merged storedSegment
	for _, k := range candidates {
		same, _ := multi.SameLog(incarnation, k.copies[0].Incarnation)
		switch {
		case !k.explicit && (explicit || !same):
		case merged.copies == nil:
			merged = k
		case merged.copies[0].SHA256 != k.copies[0].SHA256:
			return storedSegment{}, false
		default:
			merged.copies = append(merged.copies, k.copies...)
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

func otherLogError(candidates []storedSegment, seen Snapshot) error {
	var choices []string
	for _, k := range candidates {
		c := k.copies[0]
		choices = append(choices, fmt.Sprintf("%s@%.*s (%s)", c.Segment.Name, minChecksumDigits, c.SHA256, c.Incarnation))
	}
	slices.Sort(choices)
	return fmt.Errorf("%s: %w (current log: %s); if you are recovering that log, for example from a backup, select the copy by checksum and append ..LAST for a range: %s",
		candidates[0].id(), ErrOtherLog, seen.Inventories[0].Incarnation, strings.Join(slices.Compact(choices), " or "))
}
