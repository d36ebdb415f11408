package recovery

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
)

// leaveToManager adjusts the verdicts if the queue manager removes segments itself. mqhk
// then deletes nothing, whatever the strategy.
//
// With LogManagement=Archive, the queue manager keeps a segment until it is notified that
// the segment is archived (SET LOG ARCHIVED). Every complete segment that has not been
// reported in this way is archived, needed or not, so that it can be removed as soon as
// it is superfluous. Segments that the rule, a hold or a replay still keeps are copied
// but not reported.
//
// The queue manager considers only restart and media recovery, so it may remove a segment
// that the site needs for another reason, such as rolling a backup forward (see
// isSiteDefined). Such a segment is copied, even if it was already reported as archived.
func (d *decider) leaveToManager() {
	if d.Remover == ByHousekeeper {
		return
	}
	siteRuns := d.verdictRuns(d.siteCopyVerdict)
	var siteVerdict *Verdict // set if the site needs segment i
	firstIncomplete := d.firstIncomplete()
	delayReason := d.notifyDelay()
	for i := range d.Segments {
		for len(siteRuns) > 0 && siteRuns[0].from <= i {
			siteVerdict, siteRuns = &siteRuns[0].verdict, siteRuns[1:]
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
		case d.blocked != nil || i >= d.current || s.State != Online && s.State != Saved:
		case d.Remover == ByManagerOnceArchived && s.State == Online:
			*v = Verdict{Archive, notArchived, "the queue manager keeps it until it is reported as archived"}
			if held, ok := delayReason(i); ok {
				*v = copyOnly(held, copied)
			}
		case siteVerdict != nil && !copied && i < firstIncomplete:
			*v = *siteVerdict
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

// siteCopyVerdict returns an Archive verdict if the site needs segment i for a reason
// that the queue manager is unaware of.
func (d *decider) siteCopyVerdict(i int) (Verdict, bool) {
	covering := d.covering(i, RangeKind.isSiteDefined)
	var sources []string
	for kind := Restart; kind <= Hold; kind++ {
		if required, ok := covering[kind]; ok {
			sources = append(sources, cmp.Or(required.Source, "the "+required.describe()))
		}
	}
	return Verdict{Archive, "not-kept", "needed by " + strings.Join(sources, " and ") + " and not in a store; the queue manager may remove or reuse it at any time"}, len(sources) > 0
}

// isSiteDefined reports whether ranges of this kind are unknown to the queue manager.
func (k RangeKind) isSiteDefined() bool {
	return k == DataBackup || k == RecoverySet || k == Replay || k == Hold
}

// ShouldNotify reports whether segment i is to be reported to the queue manager as
// archived. Other segments with an Archive verdict are only copied.
func (m ManagerDecision) ShouldNotify(i int) bool {
	return m.Verdicts[i].Kind == Archive && m.Verdicts[i].Reason == notArchived && m.Inventory.Remover == ByManagerOnceArchived && m.Inventory.Segments[i].State == Online
}

// applyReportOnly cancels all deletions if the strategy is weaker than the platform
// supports.
func (d *decider) applyReportOnly() {
	if d.WeakestStrategy == NoStrategy || d.rule.Strategy <= d.WeakestStrategy {
		return
	}
	count := 0
	for i := range d.verdicts {
		if d.verdicts[i].Kind.Deletes() {
			d.verdicts[i] = Verdict{HoldBack, string(finding.ReportOnly), "would be deleted under " + d.rule.Strategy.String() + ", which is report-only here"}
			count++
		}
	}
	if d.Remover == ByHousekeeper {
		d.findings = append(d.findings, finding.New(finding.ReportOnly,
			"%s: %s would delete %d segments, but is report-only: a running queue manager "+
				"needs its whole restart range on the system, or its next start fails",
			d.QueueManager, d.rule.Strategy, count))
	}
}

// checkTrust blocks deletion if a recovery point comes only from the error log and the
// rule does not trust the error log.
func (d *decider) checkTrust() {
	if d.rule.TrustErrorLog {
		return
	}
	for _, required := range d.Required {
		if required.FromErrorLog {
			d.blockAndReport(finding.ErrorLogNotTrusted, "%s: the %s (%s) is known only from the error log, and the task does not set trust_error_log = true", d.QueueManager, required.describe(), required.Source)
			return
		}
	}
}

// notArchived is the verdict reason of segments to report to the queue manager.
const notArchived = "not-archived"

// notifyDelay returns a function that explains why segment i must not be reported as
// archived yet. With LogManagement=Archive the queue manager may remove a segment as soon
// as SET LOG reports it, so a notification is equivalent to a delete. Holds, replays and
// the rule's counts and ages therefore apply to it. A data backup does not, because a
// copy is enough.
func (d *decider) notifyDelay() func(i int) (Verdict, bool) {
	marginStart, newestStart := len(d.Segments), d.stepBack(len(d.Segments), d.rule.KeepNewest)
	if d.rule.Margin > 0 {
		marginStart = d.stepBack(max(d.cut, 0), d.rule.Margin)
	}
	hold, holdFrom := d.earliest(Hold)
	replay, replayFrom := d.earliest(Replay)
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
		case d.tooYoung(&d.Segments[i]):
			return Verdict{Keep, "min-age", fmt.Sprintf("not known to have been unneeded for %s", d.rule.MinAge)}, true
		}
		return Verdict{}, false
	}
}

// earliest returns the oldest range of a kind and the index of its first segment, or
// len(d.Segments) if there is none.
func (d *decider) earliest(kind RangeKind) (RequiredRange, int) {
	var earliest RequiredRange
	from := len(d.Segments)
	for _, required := range d.Required {
		if start := max(d.segmentIndex(required.From), 0); required.Kind == kind && start < from {
			earliest, from = required, start
		}
	}
	return earliest, from
}

// copyOnly returns the verdict of a segment whose notification is delayed. It is archived
// unless a copy already exists.
func copyOnly(verdict Verdict, copied bool) Verdict {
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
		if v.Kind != Archive || v.Reason != notArchived {
			continue
		}
		if count++; count > limit {
			_, copied := d.copies[d.Segments[i].ID]
			d.verdicts[i] = copyOnly(Verdict{HoldBack, string(finding.LimitReached), fmt.Sprintf("not among the oldest %d", limit)}, copied)
		}
	}
	if count > limit {
		d.findings = append(d.findings, finding.New(finding.LimitReached,
			"%s: the queue manager is waiting for %d segments to be archived; this run reports the oldest %d", d.QueueManager, count, limit))
	}
}
