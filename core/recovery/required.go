package recovery

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
)

// checkNeededReadable verifies the segments that any recovery reads. Each must be readable
// on the system or have a copy in a store. A copy is not enough if the strategy guarantees
// that the recovery works without a restore.
func (d *decider) checkNeededReadable() {
	// Each needed segment that cannot be read on the system goes into one of four groups.
	var (
		mustRestore segmentSummary                  // has a copy, but is guaranteed to be on the system
		archived    segmentSummary                  // has a copy, which is sufficient
		lost        = segmentSummary{atLeast: true} // has no copy and is not on the system
		unreadable  segmentSummary                  // has no copy and is on the system
	)
	for i := max(d.firstNeeded, 0); i < len(d.Segments); i++ {
		s := d.Segments[i]
		// The observer reports a damaged segment. Keeping older ones would not repair it.
		if !s.hasEntries() || s.State.Readable() || s.State.IsDamaged() || d.isUnchecked(&s) {
			continue
		}
		if _, hasDuplicate := d.findDuplicate(i); hasDuplicate {
			continue
		}
		_, hasCopy := d.copies[s.ID]
		group := &unreadable
		switch {
		case hasCopy && i >= d.firstGuaranteed:
			group = &mustRestore
		case hasCopy:
			group = &archived
		case s.State == Absent:
			group = &lost
		}
		group.add(d.forMessage(i))
		group.lastIndex = i
	}
	anyRecovery := func(kind RangeKind) bool { return kind != Hold }
	guaranteed := func(kind RangeKind) bool { return kind != Hold && d.rule.Strategy.keepsOnSystem(kind) }
	d.lacksNeededLog = lost.count > 0
	if d.lacksNeededLog && !d.copiesUnknown {
		ranges, impact := d.describeImpact(lost.lastIndex, anyRecovery)
		d.blockAndReport(finding.SegmentMissing, "%s: %s needed by %s, but neither on the system nor in a store: %s", d.QueueManager, lost, ranges, impact)
		d.adviseOnNotes(lost.lastIndex)
	}
	if unreadable.count > 0 {
		ranges, impact := d.describeImpact(unreadable.lastIndex, anyRecovery)
		d.blockAndReport(finding.SegmentUnreadable, "%s: %s needed by %s, but %s on the system and not in a store: %s",
			d.QueueManager, unreadable, ranges, unreadable.state, impact)
		d.adviseOnNotes(unreadable.lastIndex)
	}
	if mustRestore.count > 0 {
		ranges, impact := d.describeImpact(mustRestore.lastIndex, guaranteed)
		d.blockAndReport(finding.RestoreRequired, "%s: %s needed by %s, but only in a store, although %s guarantees recovery without a restore: %s",
			d.QueueManager, mustRestore, ranges, d.rule.Strategy, impact)
		if d.imagesReplaceRestore(mustRestore.lastIndex, guaranteed) {
			d.findings[len(d.findings)-1].Remedy = imagesRemedy
		}
	}
	if archived.count > 0 {
		ranges, _ := d.describeImpact(archived.lastIndex, anyRecovery)
		d.findings = append(d.findings, finding.New(finding.SegmentArchived,
			"%s: %s in a store and must be restored before a recovery from %s", d.QueueManager, archived, ranges))
	}
}

// adviseOnNotes replaces the remedy of the last finding if only notes need segment i. Media images
// would not help then.
func (d *decider) adviseOnNotes(i int) {
	isNoted := false
	for _, r := range d.Required {
		switch {
		case r.Kind == Hold || d.segmentIndex(r.From) > i:
		case r.Kind.isExternal() || r.Origin == OriginNote:
			isNoted = true
		default:
			return
		}
	}
	if isNoted {
		d.findings[len(d.findings)-1].Remedy = finding.GiveUpNotedLog
	}
}

const imagesRemedy = "Do not restore the segments if the disk is short of space: only media recovery needs them, and after new images it no longer does. " +
	"Keep the queue manager running and, when the queued messages fit in the log, run `{images}`. " +
	"If an object is damaged before then, see docs/will-not-start.md."

// imagesReplaceRestore reports whether media images can be recorded, and would make the segments
// up to index i unnecessary. A restore could refill a disk that was freed by archiving them.
func (d *decider) imagesReplaceRestore(i int, guaranteed func(RangeKind) bool) bool {
	if d.inventoryBlocks || finding.Has(d.Findings, finding.ObjectDamaged) || d.recoveryStart(Restart) <= i {
		return false
	}
	for kind := range d.rangesCovering(i, guaranteed) {
		if kind != Media && kind != Published {
			return false
		}
	}
	return true
}

// describeImpact returns two phrases for a finding about segment i: the ranges that
// include it, one per wanted kind, and the consequence of losing it, such as "media
// recovery would fail". A range of kind [Published] starts at the older of the restart
// and media recovery points, so it is omitted if a range of either of those kinds is
// named.
func (d *decider) describeImpact(i int, wanted func(RangeKind) bool) (ranges, impact string) {
	covering := d.rangesCovering(i, wanted)
	_, restart := covering[Restart]
	_, media := covering[Media]
	if restart || media {
		delete(covering, Published)
	}
	var names, impacts []string
	for kind := RangeUnknown; kind <= Hold; kind++ {
		required, ok := covering[kind]
		if !ok {
			continue
		}
		name := "the " + required.describe()
		if required.Source != "" {
			name += " (" + required.Source + ")"
		}
		names = append(names, name)
		if text := kind.impact(); !slices.Contains(impacts, text) {
			impacts = append(impacts, text)
		}
	}
	if len(names) == 0 {
		return "an unknown recovery point", RangeUnknown.impact()
	}
	return strings.Join(names, " and "), strings.Join(impacts, ", and ")
}

// impact describes the failure caused by a gap in a range of this kind.
func (k RangeKind) impact() string {
	switch k {
	case Restart, UnitOfWork:
		return "the next start of the queue manager would fail"
	case Media:
		return "media recovery would fail"
	case Published:
		return "the next start of the queue manager or media recovery would fail"
	case DataBackup, RecoverySet:
		return "the backup could not be rolled forward"
	case Replay:
		return "the backup queue manager could not be brought up to date"
	default:
		return "a recovery would fail"
	}
}

// forMessage returns segment i. If its name is unknown, it gets one that says where to look for it.
func (d *decider) forMessage(i int) Segment {
	s := d.Segments[i]
	next := slices.IndexFunc(d.Segments[i:], func(later Segment) bool { return later.ID.Name != UnknownName })
	if next > 0 {
		s.ID = SegmentID{Name: "a receiver before " + d.Segments[i+next].ID.String()}
	}
	return s
}

// segmentSummary summarizes a set of segments for a message.
type segmentSummary struct {
	count       int
	first, last SegmentID
	lastIndex   int   // index of the last segment; set only by checkNeededReadable
	state       State // state of the first segment
	atLeast     bool  // count is a lower bound, because one absent Segment can stand for several missing ones
}

func (s *segmentSummary) add(segment Segment) {
	if s.count == 0 {
		s.first = segment.ID
		s.state = segment.State
	}
	s.last = segment.ID
	s.count++
}

// String returns the subject and verb of a sentence: "QMORDERS/AMQA000004 is".
func (s segmentSummary) String() string {
	if s.count == 1 {
		return s.first.String() + " is"
	}
	count := strconv.Itoa(s.count)
	if s.atLeast {
		count = "at least " + count
	}
	if s.first == s.last {
		return fmt.Sprintf("%s segments %s are", count, s.first) // several absent Segments can have the same name
	}
	return fmt.Sprintf("%s segments from %s to %s are", count, s.first, s.last)
}

// keepNeeded sets the verdicts of all segments from d.firstKept on. It also sets those of
// absent segments and of segments without entries, wherever they are.
func (d *decider) keepNeeded() {
	spans := d.keptVerdictSpans()
	next := 0                                                                // index of the first span that starts after the segment
	verdict := Verdict{Keep, "newest", "not older than the current segment"} // applies until the first span
	for i := range d.Segments {
		for next < len(spans) && spans[next].from <= i {
			verdict = spans[next].verdict
			next++
		}
		switch s := &d.Segments[i]; {
		case s.State == Absent:
			d.verdicts[i] = d.absentVerdict(i)
		case !s.hasEntries():
			d.verdicts[i] = Verdict{Keep, Reason(s.State.String()), "contains no log data"}
		case i == d.current:
			d.verdicts[i] = Verdict{Keep, "current", "currently being written"}
		case i >= d.firstKept:
			d.verdicts[i] = verdict
		}
	}
}

// absentVerdict returns the verdict of segment i, which is not on the system.
func (d *decider) absentVerdict(i int) Verdict {
	if s := &d.Segments[i]; i < d.firstNeeded && d.recoveryWindow.includes(s) {
		if c, ok := d.copies[s.ID]; ok {
			return Verdict{Archived, ReasonWindow, c.howToRestore() + " before you roll a backup forward"}
		}
		return Verdict{Keep, "absent", "not on the system"} // checkWindow knows whether that is a loss
	}
	if i < d.firstNeeded && i >= d.firstKept {
		return Verdict{Keep, "absent", "under a hold, but not on the system"}
	}
	if i < d.firstNeeded {
		return Verdict{Keep, "absent", "not on the system and not needed"}
	}
	if other, ok := d.findDuplicate(i); ok {
		return Verdict{Keep, "absent", "not on the system; the same entries are in " + other.String()}
	}
	if c, ok := d.copies[d.Segments[i].ID]; ok {
		return Verdict{Archived, "in-store", c.howToRestore() + " before a recovery that needs it"}
	}
	if d.copiesUnknown {
		return Verdict{Keep, Reason(finding.StoreUnreadable), "needed and not on the system; a store is missing or unreadable"}
	}
	return Verdict{Lost, Reason(finding.SegmentMissing), "needed, but neither on the system nor in a store"}
}

func (c Copy) howToRestore() string {
	if c.Offline {
		return "offline in store " + c.Store + "; retrieve and restore it"
	}
	return "in store " + c.Store + "; restore it"
}

// verdictSpan is a verdict that applies to consecutive segments. It ends where the next
// span starts.
type verdictSpan struct {
	from    int // index of the first segment
	verdict Verdict
}

// keptVerdictSpans returns the verdicts of the kept segments, by increasing index.
func (d *decider) keptVerdictSpans() []verdictSpan {
	return d.verdictSpans(d.keepVerdict, max(d.firstKept, 0))
}

// verdictSpans returns the verdicts that verdictAt gives, by increasing index. It calls
// verdictAt only at the indexes in starts and at the start of each required range,
// because the verdict cannot change anywhere else. An index for which verdictAt returns
// false starts no span.
func (d *decider) verdictSpans(verdictAt func(i int) (Verdict, bool), starts ...int) []verdictSpan {
	for _, required := range d.Required {
		starts = append(starts, d.segmentIndex(required.From))
	}
	slices.Sort(starts)
	var list []verdictSpan
	for _, i := range slices.Compact(starts) {
		if verdict, ok := verdictAt(i); ok {
			list = append(list, verdictSpan{i, verdict})
		}
	}
	return list
}

// rangesCovering returns, for each wanted kind, the oldest range that includes segment i.
func (d *decider) rangesCovering(i int, wanted func(RangeKind) bool) map[RangeKind]RequiredRange {
	covering := make(map[RangeKind]RequiredRange)
	for _, required := range d.Required {
		if !wanted(required.Kind) || d.segmentIndex(required.From) > i {
			continue
		}
		if other, ok := covering[required.Kind]; !ok || required.From < other.From {
			covering[required.Kind] = required
		}
	}
	return covering
}

// keepVerdict explains why segment i is kept. It names one range of each kind, in the
// order of the [RangeKind] constants, and the first of them gives the reason code, such
// as "needed-restart". It returns false if no range that the strategy keeps includes the
// segment.
func (d *decider) keepVerdict(i int) (Verdict, bool) {
	covering := d.rangesCovering(i, d.rule.Strategy.keepsOnSystem)
	var reason Reason
	var points []string
	for kind := Restart; kind <= Hold; kind++ {
		required, ok := covering[kind]
		if !ok {
			continue
		}
		if reason == "" {
			reason = kind.Reason()
		}
		points = append(points, d.pointLabel(required))
	}
	switch {
	case len(points) == 0:
		return Verdict{}, false
	case reason == Hold.Reason(): // Hold is the last kind, so no recovery keeps the segment
		return Verdict{Defer, Reason(finding.OnHold), "held: " + points[0]}, true
	}
	return Verdict{Keep, reason, "needed by the " + strings.Join(points, " and the ")}, true
}

// pointLabel briefly describes where a range starts, such as "media point in AMQA000005".
// If the recovery point's time fits two segments, or its sources disagree, the range may
// start in an older segment than MQ reported. The label then names both segments: "media
// point in AMQA000005 (its entry may be in AMQA000004)".
func (d *decider) pointLabel(required RequiredRange) string {
	point := required.Kind.String() + " point"
	start := d.segmentIndex(required.From)
	switch {
	case required.Kind == Hold:
		return required.Source
	case required.Name == "" || required.Name == UnknownName:
		return point
	case start >= 0 && d.Segments[start].ID.Name != required.Name && d.hasSegment(required.Name):
		return fmt.Sprintf("%s in %s (its entry may be in %s)", point, required.Name, d.Segments[start].ID.Name)
	}
	return point + " in " + required.Name
}

func (d *decider) hasSegment(name string) bool {
	return slices.ContainsFunc(d.Segments, func(s Segment) bool { return s.ID.Name == name })
}

// sameRange reports whether two segments hold the same entries, that is, are duplicates.
// With dual archiving (TWOARCH), z/OS writes each log range to two archive logs, which
// are adjacent segments with the same From and To. A recovery can read either, so it is
// harmless if one is unreadable.

func (s *Segment) sameRange(other *Segment) bool { return s.From == other.From && s.To == other.To }

// findDuplicate returns another segment on the system that has the same entries as
// segment i. Normally the duplicate must be readable. If segment i is absent, an
// unreadable duplicate is accepted too, because it is checked and reported separately.
func (d *decider) findDuplicate(i int) (SegmentID, bool) {
	s := &d.Segments[i]
	for _, direction := range [...]int{-1, 1} {
		for j := i + direction; j >= 0 && j < len(d.Segments) && d.Segments[j].sameRange(s); j += direction {
			other := &d.Segments[j]
			if other.State.Readable() || s.State == Absent && other.State != Absent && other.hasEntries() {
				return other.ID, true
			}
		}
	}
	return SegmentID{}, false
}

// firstDuplicateIndex returns the index of the first segment that starts at the same
// position as segment i.
func (d *decider) firstDuplicateIndex(i int) int {
	for i > 0 && d.Segments[i-1].From == d.Segments[i].From {
		i--
	}
	return i
}

// MediaLogStart returns the start of the first segment that a media recovery reads, or 0 if that is
// unknown. A damaged object changes the verdict of no earlier segment.
func (inv Inventory) MediaLogStart() Position {
	d := decider{Inventory: inv}
	first := d.recoveryStart(Media)
	if first < 0 {
		return 0
	}
	return inv.Segments[first].From
}
