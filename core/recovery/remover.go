package recovery

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
)

// This file handles queue managers that remove their own segments (see [Remover]).
//
// With LogManagement=Archive, the queue manager keeps a segment until it is notified that
// the segment is archived (SET LOG ARCHIVED). In this file, "notify" and "report" refer to
// that command.
//
// The queue manager considers only restart and media recovery. An "external" range is one
// that it does not know about, such as the log needed to roll a backup forward.

// applyRemover adjusts the verdicts if the queue manager removes segments itself. mqhk
// then deletes nothing, whatever the strategy.
//
// With LogManagement=Archive, every complete segment that has not been reported yet is
// archived, needed or not, so that the queue manager can remove it as soon as it is
// superfluous. Segments that the rule, a hold or a replay still keeps are copied but not
// reported.
//
// A segment in an external range is copied even if it was already reported, because the
// queue manager may remove it at any time.
func (d *decider) applyRemover() {
	if d.Remover == ByHousekeeper {
		return
	}
	externalRuns := d.verdictRuns(d.externalCopyVerdict)
	var externalVerdict *Verdict // set if an external range includes segment i
	firstIncomplete := d.firstIncomplete()
	delayReason := d.notifyDelay()
	for i := range d.Segments {
		for len(externalRuns) > 0 && externalRuns[0].from <= i {
			externalVerdict, externalRuns = &externalRuns[0].verdict, externalRuns[1:]
		}
		s, v := &d.Segments[i], &d.verdicts[i]
		if v.Kind.Deletes() || v.Kind == HoldBack && (v.Reason == string(finding.NotSaved) || v.Reason == "behind") {
			*v = Verdict{Keep, "queue-manager-removes", "not needed for recovery; the queue manager removes or reuses it"}
			if i >= d.firstNeeded {
				v.Why = "needed for media recovery; the queue manager removes or reuses it when it is no longer needed"
			}
		}
		_, copied := d.copies[s.ID]
		switch {
		// Nothing is copied if deletion is blocked or the segment is incomplete.
		case d.blocked != nil || i >= d.current || s.State != Online && s.State != Saved:
		case d.Remover == ByManagerOnceArchived && s.State == Online:
			*v = Verdict{Archive, reasonNotArchived, "the queue manager keeps it until it is reported as archived"}
			if delayed, ok := delayReason(i); ok {
				*v = withoutNotification(delayed, copied)
			}
		case externalVerdict != nil && !copied && i < firstIncomplete:
			*v = *externalVerdict
		}
	}
	d.limitNotifications()
}

// firstIncomplete returns the index of the first segment that may still be written to. If
// the restart point comes from the error log, only the segments before it are known to be
// complete.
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
// segment i.
func (d *decider) externalCopyVerdict(i int) (Verdict, bool) {
	covering := d.rangesCovering(i, RangeKind.isExternal)
	var sources []string
	for kind := Restart; kind <= Hold; kind++ {
		if required, ok := covering[kind]; ok {
			sources = append(sources, cmp.Or(required.Source, "the "+required.describe()))
		}
	}
	return Verdict{Archive, "not-kept", "needed by " + strings.Join(sources, " and ") + " and not in a store; the queue manager may remove or reuse it at any time"}, len(sources) > 0
}

// isExternal reports whether ranges of this kind are unknown to the queue manager.
func (k RangeKind) isExternal() bool {
	return k == DataBackup || k == RecoverySet || k == Replay || k == Hold
}

// ShouldNotify reports whether segment i is to be reported to the queue manager as
// archived. Other segments with an Archive verdict are only copied.
func (m ManagerDecision) ShouldNotify(i int) bool {
	return m.Verdicts[i].Kind == Archive && m.Verdicts[i].Reason == reasonNotArchived && m.Inventory.Remover == ByManagerOnceArchived && m.Inventory.Segments[i].State == Online
}

// reasonNotArchived is the verdict reason of the segments that are to be reported to the
// queue manager as archived.
const reasonNotArchived = "not-archived"

// notifyDelay returns a function that reports whether segment i must not be reported as
// archived yet, with a verdict that says why. The queue manager may remove a segment as
// soon as it is reported, so a notification is equivalent to a delete. Holds, replays and
// the rule's Margin, KeepNewest and MinAge therefore delay it. A data backup does not
// delay it, because a copy in a store is enough for the backup.
func (d *decider) notifyDelay() func(i int) (Verdict, bool) {
	marginStart, newestStart := len(d.Segments), d.indexBefore(len(d.Segments), d.rule.KeepNewest)
	if d.rule.Margin > 0 {
		marginStart = d.indexBefore(max(d.firstKept, 0), d.rule.Margin)
	}
	hold, holdFrom := d.oldestRange(Hold)
	replay, replayFrom := d.oldestRange(Replay)
	return func(i int) (Verdict, bool) {
		switch {
		case i >= holdFrom:
			return Verdict{HoldBack, string(finding.OnHold), "held: " + hold.Source}, true
		case i >= replayFrom:
			return Verdict{Keep, "needed-" + Replay.String(), "needed by " + cmp.Or(replay.Source, "the "+replay.describe())}, true
		case i >= marginStart:
			return Verdict{Keep, "margin", fmt.Sprintf("within the margin of %d kept beyond the needed range, or newer", d.rule.Margin)}, true
		case i >= newestStart:
			return Verdict{Keep, "keep-newest", fmt.Sprintf("one of the %d newest", d.rule.KeepNewest)}, true
		case d.isTooYoung(&d.Segments[i]):
			return Verdict{Keep, "min-age", fmt.Sprintf("not known to have been unneeded for %s", d.rule.MinAge)}, true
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
			oldest, from = required, start
		}
	}
	return oldest, from
}

// withoutNotification turns the reason for delaying a notification into the segment's
// verdict. The segment is archived unless a copy already exists.
func withoutNotification(verdict Verdict, copied bool) Verdict {
	if copied {
		verdict.Why += "; not yet reported to the queue manager as archived"
		return verdict
	}
	verdict.Why += "; copied, but not yet reported to the queue manager as archived"
	verdict.Kind = Archive
	return verdict
}

// limitNotifications limits the notifications in one run to the oldest MaxDeletes.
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
		if count++; count > limit {
			_, copied := d.copies[d.Segments[i].ID]
			d.verdicts[i] = withoutNotification(Verdict{HoldBack, string(finding.LimitReached), fmt.Sprintf("not among the oldest %d", limit)}, copied)
		}
	}
	if count > limit {
		d.findings = append(d.findings, finding.New(finding.LimitReached,
			"%s: the queue manager is waiting for %d segments to be archived; this run reports the oldest %d", d.QueueManager, count, limit))
	}
}
