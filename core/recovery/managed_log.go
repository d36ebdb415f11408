package recovery

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
)

// adjustForManagedLog adjusts the verdicts if the queue manager removes segments itself:
//   - No segment is deleted, whatever the strategy.
//   - With LogManagement=Archive, every complete segment without a notification is copied
//     and then reported as archived, even if a recovery still needs it. The queue manager
//     can then remove it as soon as it is no longer needed. See notificationDelayCheck
//     for the segments that are copied but not yet reported.
//   - A segment in an external range is copied even if it was already reported, because
//     the queue manager may remove it at any time.
func (d *decider) adjustForManagedLog() {
	if d.Remover == ByHousekeeper { // mqhk deletes the segments
		return
	}
	// Each span gives the verdict of the segments from index span.from on.
	externalSpans := d.verdictSpans(d.externalCopyVerdict)
	var externalVerdict *Verdict // set if an external range includes segment i
	firstIncomplete := d.firstIncomplete()
	delayVerdict := d.notificationDelayCheck()
	for i := range d.Segments {
		for len(externalSpans) > 0 && externalSpans[0].from <= i {
			externalVerdict = &externalSpans[0].verdict
			externalSpans = externalSpans[1:]
		}
		s := &d.Segments[i]
		v := &d.verdicts[i]
		// Replace the verdicts that assume that mqhk deletes: deletions, and deletions
		// held back because the segment is not saved or is behind an older segment that
		// is kept.
		if v.Kind.Deletes() || v.Kind == Defer && (v.Reason == Reason(finding.NotSaved) || v.Reason == ReasonBehind) {
			*v = Verdict{Keep, ReasonManagerRemoves, "not needed for recovery; the queue manager removes or reuses it"}
			if i >= d.firstNeeded {
				v.Explanation = "needed for media recovery; the queue manager removes or reuses it when it is no longer needed"
			}
		}
		_, hasCopy := d.copies[s.ID]
		switch {
		// Nothing is copied if deletion is blocked, if the segment is the current one or
		// newer, or if it is absent or unreadable.
		case d.blocked != nil || i >= d.current || s.State != Online && s.State != Saved:
		case d.Remover == ByManagerOnceArchived && s.State == Online:
			*v = Verdict{Archive, reasonNotArchived, "the queue manager keeps it until it is reported as archived"}
			if delayed, ok := delayVerdict(i); ok {
				*v = withoutNotification(delayed, hasCopy)
			}
		case externalVerdict != nil && !hasCopy && i < firstIncomplete:
			*v = *externalVerdict
		case d.recoveryWindow.includes(s) && d.rule.HasStore && !hasCopy && i < firstIncomplete:
			*v = Verdict{Archive, ReasonWindow, "inside the recovery window and not in a store; the queue manager may remove or reuse it at any time"}
		}
	}
	d.limitNotifications()
}

// firstIncomplete returns the index of the first segment that may still be written to. If
// the restart point comes from the error log, the current segment may have been
// inferred, so only the segments before that point are known to be complete.
func (d *decider) firstIncomplete() int {
	index := d.current
	for _, required := range d.Required {
		if required.Kind == Restart && required.FromErrorLog {
			index = min(index, d.segmentIndex(required.From))
		}
	}
	return index
}

// externalCopyVerdict returns an Archive verdict and true if an external range includes
// segment i. The verdict names the sources of all such ranges.
func (d *decider) externalCopyVerdict(i int) (Verdict, bool) {
	covering := d.rangesCovering(i, RangeKind.isExternal)
	var sources []string
	for kind := Restart; kind <= Hold; kind++ { // all kinds, in a fixed order
		if required, ok := covering[kind]; ok {
			sources = append(sources, cmp.Or(required.Source, "the "+required.describe()))
		}
	}
	// The reason "not-kept" appears in JSON reports. It means "not in a store".
	return Verdict{Archive, "not-kept", "needed by " + strings.Join(sources, " and ") + " and not in a store; the queue manager may remove or reuse it at any time"}, len(sources) > 0
}

// isExternal reports whether ranges of this kind are unknown to the queue manager, which
// protects only the log that restart and media recovery need. External ranges are the log
// needed to roll a backup forward, the log that a backup queue manager has yet to replay,
// and operators' holds.
func (k RangeKind) isExternal() bool {
	return k == DataBackup || k == RecoverySet || k == Replay || k == Hold
}

// ShouldNotify reports whether segment i is to be reported to the queue manager as
// archived. Other segments with an Archive verdict are only copied.
func (m ManagerDecision) ShouldNotify(i int) bool {
	return m.Verdicts[i].Kind == Archive && m.Verdicts[i].Reason == reasonNotArchived &&
		m.Inventory.Remover == ByManagerOnceArchived && m.Inventory.Segments[i].State == Online
}

// ReasonManagerRemoves is the verdict reason of the segments that are kept only because it is up to the
// queue manager to remove them.
const ReasonManagerRemoves Reason = "queue-manager-removes"

// reasonNotArchived is the verdict reason of the segments that are to be reported to the
// queue manager as archived.
const reasonNotArchived Reason = "not-archived"

// notificationDelayCheck returns a function that reports whether segment i must not be
// reported as archived yet, with a verdict that says why. The queue manager may remove a
// segment as soon as it is reported, so a notification is equivalent to a delete. Holds,
// replays and the rule's LacksWindow, Margin and KeepNewest therefore delay it. A data backup
// and RecoveryWindow do not, because a copy in a store is enough for them.
func (d *decider) notificationDelayCheck() func(i int) (Verdict, bool) {
	marginStart := len(d.Segments)
	newestStart := d.indexBefore(len(d.Segments), d.rule.KeepNewest)
	if d.rule.Margin > 0 {
		marginStart = d.indexBefore(max(d.firstKept, 0), d.rule.Margin)
	}
	hold, holdFrom := d.oldestRange(Hold)
	replay, replayFrom := d.oldestRange(Replay)
	return func(i int) (Verdict, bool) {
		switch {
		case d.rule.LacksWindow:
			return KeptWithoutWindow, true
		case i >= holdFrom:
			return Verdict{Defer, Reason(finding.OnHold), "held: " + hold.Source}, true
		case i >= replayFrom:
			return Verdict{Keep, Replay.Reason(), "needed by " + cmp.Or(replay.Source, "the "+replay.describe())}, true
		case i >= marginStart:
			return Verdict{Keep, ReasonMargin, fmt.Sprintf("within the margin of %d kept beyond the needed range, or newer", d.rule.Margin)}, true
		case i >= newestStart:
			return Verdict{Keep, ReasonKeepNewest, fmt.Sprintf("one of the %d newest", d.rule.KeepNewest)}, true
		}
		return Verdict{}, false
	}
}

// oldestRange returns the oldest range of a kind and the index of its first segment. The
// index is len(d.Segments) if there is no such range.
func (d *decider) oldestRange(kind RangeKind) (RequiredRange, int) {
	var oldest RequiredRange
	from := len(d.Segments)
	for _, required := range d.Required {
		if start := max(d.segmentIndex(required.From), 0); required.Kind == kind && start < from {
			oldest = required
			from = start
		}
	}
	return oldest, from
}

// withoutNotification returns the verdict of a segment whose notification is delayed. The
// argument verdict says why it is delayed. If the segment has no copy yet, the result is
// an Archive verdict, so that it is still copied.
func withoutNotification(verdict Verdict, hasCopy bool) Verdict {
	if hasCopy {
		verdict.Explanation += "; not yet reported to the queue manager as archived"
		return verdict
	}
	// The text describes the state after this run, which makes the copy.
	verdict.Explanation += "; copied, but not yet reported to the queue manager as archived"
	verdict.Kind = Archive
	return verdict
}

// limitNotifications allows at most MaxDeletes notifications in one run, for the oldest
// segments. The other segments are only copied.
func (d *decider) limitNotifications() {
	limit := d.rule.MaxDeletes
	if d.Remover != ByManagerOnceArchived || limit <= 0 {
		return
	}
	count := 0
	for i, v := range d.verdicts {
		if v.Kind != Archive || v.Reason != reasonNotArchived {
			continue
		}
		count++
		if count > limit {
			_, hasCopy := d.copies[d.Segments[i].ID]
			d.verdicts[i] = withoutNotification(Verdict{Defer, Reason(finding.LimitReached), fmt.Sprintf("not among the oldest %d", limit)}, hasCopy)
		}
	}
	if count > limit {
		d.findings = append(d.findings, finding.New(finding.LimitReached,
			"%s: the queue manager is waiting for %d segments to be archived; this run reports the oldest %d", d.QueueManager, count, limit).
			WithMeasurement(float64(count), finding.Count))
	}
}
