package recovery

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
)

// isNeeded reports whether a recovery, or a backup in the recovery window, reads segment i.
func (d *decider) isNeeded(i int) bool {
	return i >= d.firstNeeded || d.recoveryWindow.includes(&d.Segments[i])
}

// checkOffline reports each store in which a needed copy is offline, and keeps on the system the
// needed log that would move there: whatever has moved that copy will move the next ones too.
//
// A segment that the queue manager may remove at any time is still copied, because an offline
// copy is better than none.
func (d *decider) checkOffline() {
	offline := d.neededOfflineCopies()
	if len(offline) == 0 {
		return
	}
	for _, store := range slices.Sorted(maps.Keys(offline)) {
		f := finding.New(finding.CopyOffline, "%s: %s needed, but offline in store %s, probably because of a lifecycle rule of the bucket; "+
			"a restore from that store would fail, and no more needed log moves there", d.QueueManager, offline[store], store)
		d.findings = append(d.findings, f.About(store).WithMeasurement(float64(offline[store].count), finding.Count))
	}
	isBehind := false
	for i, verdict := range d.verdicts {
		if !verdict.Kind.Deletes() && verdict.Reason != reasonNotArchived {
			continue
		}
		store := cmp.Or(d.copies[d.Segments[i].ID].Store, d.rule.Store)
		_, movesOffline := offline[store]
		if isBehind || d.isNeeded(i) && (movesOffline || store == "") {
			d.verdicts[i] = Verdict{Defer, Reason(finding.CopyOffline), "kept on the system while needed copies are offline"}
			isBehind = d.Ordered
		}
	}
}

// neededOfflineCopies returns, by store, the needed or held segments whose copy is offline.
func (d *decider) neededOfflineCopies() map[string]segmentSummary {
	stores := map[SegmentID][]string{}
	for _, c := range d.Copies {
		if c.Verified && c.Offline {
			stores[c.Segment] = append(stores[c.Segment], c.Store)
		}
	}
	if len(stores) == 0 {
		return nil
	}
	isHold := func(kind RangeKind) bool { return kind == Hold }
	offline := map[string]segmentSummary{}
	for i, s := range d.Segments {
		if len(stores[s.ID]) == 0 || !d.isNeeded(i) && len(d.rangesCovering(i, isHold)) == 0 {
			continue
		}
		for _, store := range stores[s.ID] {
			summary := offline[store]
			summary.add(s)
			offline[store] = summary
		}
	}
	return offline
}
