package recovery

import (
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
)

const changedExtentPage = "docs/guides/backups.md#if-an-extent-has-changed"

// IsChanged reports whether k is an extent that no longer has the content which mqhk has recorded.
//
// Such an extent gives no reason to delete anything. If a recovery needs it, it stays on the system.
// Otherwise it is archived as it is, because most of it may still be of use, and its copy counts as a gap.
func (k KnownSegment) IsChanged() bool { return k.SHA256 != "" && !k.IsOver }

// changedMark is followed by the checksum of the good content. It ends the incarnation of a copy.
const changedMark = "; changed="

// MarkChanged returns the incarnation under which the changed extent k is archived. Every host then knows
// that the copy is bad, and a later copy of the good extent does not collide with it.
func (k KnownSegment) MarkChanged(incarnation string) string {
	return incarnation + changedMark + k.SHA256
}

// HasChangedContent reports whether c was made of a changed extent; see [KnownSegment.MarkChanged].
func (c Copy) HasChangedContent() bool {
	_, good, isMarked := strings.Cut(c.Incarnation, changedMark)
	return isMarked && good != c.SHA256
}

func (k KnownSegment) describeChange() string {
	if k.ReadError != "" {
		return "its file can no longer be read (" + k.ReadError + ")"
	}
	return "its content has changed since mqhk recorded its checksum"
}

// hasGoodCopy reports whether a store has a changed extent as it was before.
func (d *decider) hasGoodCopy(k KnownSegment) bool {
	return d.copies[SegmentID{QueueManager: d.QueueManager, Name: k.Segment}].SHA256 == k.SHA256
}

func (d *decider) replaceWithCopy(k KnownSegment) string {
	store := d.copies[SegmentID{QueueManager: d.QueueManager, Name: k.Segment}].Store
	return fmt.Sprintf("Store %s has a good copy. Move %s out of the log directory, and run `mqhk archive restore {target} %[2]s`. "+
		"Then run `mqhk run --target {target}`, and check the disk.", store, k.Segment)
}

// checkChanged reports the newest changed extent that a recovery needs. That blocks no deletion.
func (d *decider) checkChanged() {
	for i := len(d.Segments) - 1; i >= max(d.firstNeeded, 0); i-- {
		k := d.unreadable[d.Segments[i].ID]
		if !k.IsChanged() {
			continue
		}
		ranges, impact := d.describeImpact(i, func(kind RangeKind) bool { return kind != Hold })
		f := finding.ForTarget(d.QueueManager, finding.SegmentDamaged, "%s is needed by %s, but %s: %s", k.Segment, ranges, k.describeChange(), impact)
		if d.hasGoodCopy(k) {
			d.findings = append(d.findings, f.WithRemedy("%s", d.replaceWithCopy(k)))
			return
		}
		d.findings = append(d.findings, f.WithRemedy("If your own backups have a good copy of the file, put that in its place, and run `mqhk run --target {target}`. "+
			"Otherwise keep the queue manager running, run `{images}`, and take a new backup. Check the disk in either case. See %s.", changedExtentPage))
		d.adviseOnNotes(i)
		return
	}
}
