package recovery

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
)

// KnownSegment is a fact that the ledger keeps, because the system may not show it again. There are
// six kinds:
//   - With DamagedAt, it is a damaged receiver. Position is its attach time, because names are reused.
//   - With FailedAt, MQ has reported that it could not read the segment in a recovery. Position is the
//     fingerprint that the segment had when a run first saw that message.
//   - With SHA256, it is an extent whose content no longer has that checksum. Position is the lineage of its log.
//   - With HoldID, it is a range of held log that was complete when a run first saw the hold. It
//     begins with Segment, and ends with the segment Position or, if that is empty, with the log.
//   - With HoldID and Prefixes, it is a series of held archive logs on z/OS. Segment and Position are
//     the numbers of the first and the last, such as 7 for A0000007.
//   - With MessageID, it is a message on IBM i whose problem had not ended when a run last read it.
//     Segment is the receiver that was attached then, and Position is its attach time.
//   - With IsFile, Segment is no segment, but another file that a recovery needs and that a run has seen.
//
// On z/OS, Library is the member. A log gets another name when it is offloaded, so in a range the
// first RBA of a segment takes the place of its name.
type KnownSegment struct {
	At       time.Time `json:"at"` // when mqhk learned it, by the target's clock
	Library  string    `json:"library,omitzero"`
	Segment  string    `json:"segment"`
	Position string    `json:"position,omitzero"`

	DamagedAt string `json:"damaged_at,omitzero"` // the local time of the system's message
	HoldID    string `json:"hold_id,omitzero"`
	Prefixes  string `json:"prefixes,omitzero"` // of the copies of a series, with commas
	WasLost   bool   `json:"was_lost,omitzero"` // the last run found the series or the file lost
	IsFile    bool   `json:"is_file,omitzero"`

	FailedAt string `json:"failed_at,omitzero"` // the time of MQ's message
	// Awaits lists, with commas, what must be recovered to show that MQ can read the segment after
	// all: the objects that were damaged, or the start of the queue manager. It is empty if no
	// recovery can show that, for example because MQ has called the segment corrupt.
	Awaits string `json:"awaits,omitzero"`
	// IsOver means that the failure is explained. It is kept so that its message does not count again.
	IsOver bool `json:"is_over,omitzero"`

	SHA256    string `json:"sha256,omitzero"`
	ReadError string `json:"read_error,omitzero"` // set if the content is unknown, because the disk could not read it

	MessageID string `json:"message_id,omitzero"`
	SentAt    string `json:"sent_at,omitzero"`    // the local time of the message
	Object    string `json:"object,omitzero"`     // the MQ object that it names, if any
	LastEntry uint64 `json:"last_entry,omitzero"` // the sequence number that Segment had reached; 0 if unknown
}

// IsMessage reports whether k is a message on IBM i.
func (k KnownSegment) IsMessage() bool { return k.MessageID != "" }

// IsSeries reports whether k is a series of held archive logs.
func (k KnownSegment) IsSeries() bool { return k.Prefixes != "" }

// HasReadFailure reports whether MQ could not read the segment, and nothing shows that it now can.
//
// That is enough for an alarm, but is no proof of damage. The segment is therefore kept, archived
// and restored as if it were intact.
func (k KnownSegment) HasReadFailure() bool { return k.FailedAt != "" && !k.IsOver }

// IsUnreadable reports whether a recovery cannot read the segment, although its file looks complete.
func (k KnownSegment) IsUnreadable() bool { return k.HasReadFailure() || k.IsChanged() }

// IsSame reports whether both are about the same damage, failure, range or message.
func (k KnownSegment) IsSame(other KnownSegment) bool {
	if k.IsMessage() || other.IsMessage() {
		return k.MessageID == other.MessageID && k.SentAt == other.SentAt && k.Object == other.Object
	}
	isSameSegment := k.Library == other.Library && k.Segment == other.Segment
	if k.SHA256 != "" || other.SHA256 != "" {
		return isSameSegment && k.SHA256 == other.SHA256 && k.At.Equal(other.At)
	}
	if k.FailedAt != "" || other.FailedAt != "" {
		return isSameSegment && k.FailedAt == other.FailedAt
	}
	return isSameSegment && k.HoldID == other.HoldID && k.Position == other.Position
}

// unreadableSegments returns the segments for which [KnownSegment.IsUnreadable] is true. Of two faults of
// one segment, it returns the change, because that is proved.
func (inv Inventory) unreadableSegments() map[SegmentID]KnownSegment {
	unreadable := map[SegmentID]KnownSegment{}
	for _, k := range inv.Known {
		id := SegmentID{QueueManager: inv.QueueManager, Library: k.Library, Name: k.Segment}
		if k.IsUnreadable() && !unreadable[id].IsChanged() {
			unreadable[id] = k
		}
	}
	return unreadable
}

func (d *decider) isUnreadable(id SegmentID) bool { return d.unreadable[id].IsUnreadable() }

// checkReadFailures reports the needed segments that MQ could not read. Like any damage, that does not block
// deletion: to keep older segments would not repair it.
func (d *decider) checkReadFailures() {
	var failed segmentSummary
	for i := max(d.firstNeeded, 0); i < len(d.Segments); i++ {
		if s := d.Segments[i]; d.unreadable[s.ID].HasReadFailure() {
			failed.add(s)
			failed.lastIndex = i
		}
	}
	if failed.count == 0 {
		return
	}
	ranges, impact := d.describeImpact(failed.lastIndex, func(kind RangeKind) bool { return kind != Hold })
	f := finding.ForTarget(d.QueueManager, finding.SegmentDamaged, "%s needed by %s, but MQ has reported that it could not read the log from there on: %s", failed, ranges, impact)
	d.findings = append(d.findings, f.WithRemedy("Do not stop the queue manager. If you have a good copy, replace the segment with it, and re-create the damaged object again. "+
		"Otherwise delete and define the object. If MQ is still writing to that segment, start a new one: with `RESET QMGR TYPE(ADVANCELOG)` on Multiplatforms, or CHGJRN on IBM i. "+
		"Then run `{images}`, and take a new backup. See docs/will-not-start.md#if-mq-cannot-read-a-segment."))
	d.adviseOnNotes(failed.lastIndex)
}

// KnownToRecord returns what the next observation must know: the damaged segments, and the log of each hold.
func (inv Inventory) KnownToRecord() []KnownSegment {
	if inv.MayHideSegments() {
		return inv.Known
	}
	d := newDecider(inv, RetentionRule{})
	known := slices.DeleteFunc(slices.Clone(inv.Known), func(k KnownSegment) bool { return k.HoldID != "" && !k.IsSeries() })
	for _, hold := range inv.Required {
		ranges := inv.HeldRanges(hold.HoldID)
		if len(ranges) == 0 && hold.HoldID != "" {
			ranges = d.completeRanges(hold)
		}
		known = append(known, ranges...)
	}
	return known
}

// completeRanges returns the log that a new hold finds. What is already gone was never held.
func (d *decider) completeRanges(hold RequiredRange) []KnownSegment {
	var ranges []KnownSegment
	isOpen := false
	for i := max(d.segmentIndex(hold.From), 0); i < len(d.Segments); i++ {
		switch isGap := d.isGap(i); {
		case isGap && isOpen:
			ranges[len(ranges)-1].Position = d.lastingID(i - 1).Name
			isOpen = false
		case !isGap && !isOpen && d.Segments[i].hasEntries():
			id := d.lastingID(i)
			ranges = append(ranges, KnownSegment{At: d.Observed.UTC(), Library: id.Library, Segment: id.Name, HoldID: hold.HoldID})
			isOpen = true
		}
	}
	return ranges
}

// lastingID returns the library and name of segment i as a [KnownSegment] has them.
func (d *decider) lastingID(i int) SegmentID {
	if d.SegmentKind == LogDataSets {
		return SegmentID{Library: d.QueueManager, Name: fmt.Sprintf("%X", d.Segments[i].From)}
	}
	return d.Segments[i].ID
}

// lastingIndex returns the index of a segment that a [KnownSegment] names, or -1.
func (d *decider) lastingIndex(name string) int {
	if d.SegmentKind == LogDataSets {
		rba, _ := strconv.ParseUint(name, 16, 64) // an invalid one stands for the start of the log
		return d.segmentIndex(Position(rba))
	}
	return slices.IndexFunc(d.Segments, func(s Segment) bool { return s.ID.Name == name })
}

// HeldRanges returns the log of a hold, oldest first, if a run has seen it.
func (inv Inventory) HeldRanges(holdID string) []KnownSegment {
	var ranges []KnownSegment
	for _, k := range inv.Known {
		if holdID != "" && k.HoldID == holdID && !k.IsSeries() {
			ranges = append(ranges, k)
		}
	}
	return ranges
}

// NewestDamaged returns the newest segment that is damaged or incomplete, or that MQ could not read.
func (inv Inventory) NewestDamaged() (Segment, bool) {
	unreadable := inv.unreadableSegments()
	for _, s := range slices.Backward(inv.Segments) {
		// The attached receiver keeps the state Current.
		isReported := slices.ContainsFunc(inv.Known, func(k KnownSegment) bool { return k.DamagedAt != "" && k.Segment == s.ID.Name })
		if isReported || unreadable[s.ID].IsUnreadable() || s.State.IsDamaged() || s.State == Partial {
			return s, true
		}
	}
	return Segment{}, false
}

// checkHolds reports the held log that is lost, unless a recovery needs it and so reports it too.
func (d *decider) checkHolds() {
	if d.MayHideSegments() {
		return
	}
	for _, hold := range d.Required {
		var losses []string
		if hold.LostUnlisted != "" {
			losses = append(losses, hold.LostUnlisted)
		}
		for _, held := range d.HeldRanges(hold.HoldID) {
			if loss := d.describeLoss(held, min(d.firstNeeded, d.current)); loss != "" {
				losses = append(losses, loss)
			}
		}
		if len(losses) == 0 {
			continue
		}
		f := finding.ForTarget(d.QueueManager, finding.HeldLogLost, "%s has lost %s, and no store has a usable copy", hold.Source, strings.Join(losses, ", "))
		if d.SegmentKind == LogDataSets {
			f.Object = d.QueueManager
		}
		d.findings = append(d.findings, f.WithRemedy("Find out what removed or damaged the log, and restore it from your own backups. To give it up, "+
			"first hold the log that is left with `mqhk hold {target} --reason remainder`, and then end the old hold with `mqhk hold lift %s`.", hold.HoldID))
	}
}

// describeLoss names the lost segments of a held range that are before the index end, or returns "".
func (d *decider) describeLoss(held KnownSegment, end int) string {
	first := d.lastingIndex(held.Segment)
	last := len(d.Segments) - 1
	if held.Position != "" {
		last = d.lastingIndex(held.Position)
	}
	switch {
	case d.SegmentKind == LogDataSets: // see RequiredRange.LostUnlisted for the logs that have left the BSDS
	case first < 0:
		return "the log that began with " + held.Segment
	case last < 0:
		return "the log that ended with " + held.Position
	}
	var lost segmentSummary
	for i := max(first, 0); i <= last && i < end; i++ {
		// A freed receiver is in the site's own saves.
		if s := d.Segments[i]; d.isGap(i) && s.State != Freed && s.State != StateUnknown {
			lost.add(d.forMessage(i))
		}
	}
	switch {
	case lost.count > 1:
		return fmt.Sprintf("segments from %s to %s", lost.first, lost.last)
	case lost.count == 1:
		return lost.first.String()
	}
	return ""
}
