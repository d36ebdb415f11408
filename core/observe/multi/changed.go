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
