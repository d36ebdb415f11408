package multi

import (
	"slices"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// reviewChangedExtents forgets the changed extents that are of another log, or that have left both the
// disk and the stores. It ends those of which only a good copy is left.
//
// An entry that has ended stays, or the file beside the log would bring it back.
func (r *logReader) reviewChangedExtents() {
	inv := r.Inventory
	if inv.MayHideSegments() || r.incarnation.lineage() == "" {
		return
	}
	inv.Known = slices.DeleteFunc(inv.Known, func(k recovery.KnownSegment) bool {
		_, number, _ := mq.ParseExtent(k.Segment)
		isGone := !r.isListed(number) && !r.hasCopy(r.offsetOf(number))
		return k.SHA256 != "" && (isGone || SameLog(k.Position, r.incarnation.lineage(), k.Segment) == recovery.Different)
	})
	for i, k := range inv.Known {
		_, number, _ := mq.ParseExtent(k.Segment)
		isGoodCopy := func(s storedExtent) bool { return isCopyBeforeChange(s.Copy, k) }
		if k.IsChanged() && !r.isListed(number) && slices.ContainsFunc(r.stored, isGoodCopy) {
			inv.Known[i].IsOver = true
		}
	}
}

// isCopyBeforeChange reports whether c has the content that a changed extent had before.
func isCopyBeforeChange(c recovery.Copy, k recovery.KnownSegment) bool {
	return k.IsChanged() && c.Segment.Name == k.Segment && c.SHA256 == k.SHA256
}

// IncarnationOfCopy returns the incarnation under which an extent is archived.
func (f ExtentFacts) IncarnationOfCopy(name string) string {
	for _, k := range f.Inventory.Known {
		if k.IsChanged() && k.Segment == name {
			return k.MarkChanged(f.Inventory.Incarnation)
		}
	}
	return f.Inventory.Incarnation
}

// isBadCopy reports whether c was made of a changed extent, and must be ignored. It counts only while that
// change is known, which makes it a gap anyway, so that the extent can leave the disk.
func (r *logReader) isBadCopy(c recovery.Copy) bool {
	isKnown := func(k recovery.KnownSegment) bool { return k.IsChanged() && k.Segment == c.Segment.Name }
	return c.HasChangedContent() && !slices.ContainsFunc(r.Inventory.Known, isKnown)
}
