package observe

import (
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// RecoveryMessage is one of MQ's messages about a recovery that an operator has tried.
type RecoveryMessage struct {
	Kind RecoveryMessageKind
	At   mq.Timestamp // by the same clock in all messages of a target
	Text string
	// Segment is the one that a failure is about. With IsUnnamed, MQ has not said which segment it
	// could not read, and Segment is the first one that a media recovery reads.
	Segment   recovery.SegmentID
	IsUnnamed bool
	// MayBeOfStart is set for the message with which a start fails (AMQ7017). At is then in UTC.
	MayBeOfStart bool
}

// RecoveryMessageKind says what a [RecoveryMessage] reports.
type RecoveryMessageKind uint8

// The kinds of [RecoveryMessage].
const (
	ObjectDamaged RecoveryMessageKind = iota + 1
	ObjectRecreated
	ManagerStarted
	SegmentNotRead // a start or a media recovery has failed; the segment was missing or corrupt
	SegmentCorrupt
)

const (
	// managerStart stands for the queue manager's start among the names of objects.
	managerStart = "*START"
	// maxRepairTime is how long after its damage an object may be the reason for a failed recovery.
	// An object that was damaged earlier, and never re-created, has probably been deleted.
	maxRepairTime = 7 * 24 * time.Hour
)

var objectName = lazyregexp.New(`(?i)\bobject ['"]?([\w./%]+)`)

// subject returns what a message reports as damaged or recovered. Objects in a language other than
// English all have the same name.
func (m RecoveryMessage) subject() string {
	if m.Kind == ManagerStarted {
		return managerStart
	}
	if match := objectName.FindStringSubmatch(m.Text); match != nil {
		return match[1]
	}
	return "?"
}

// ReplacementCheck reports whether a segment that is on the system was put there after a failure.
type ReplacementCheck func(s recovery.Segment, failure recovery.KnownSegment) bool

// RememberFailedRecoveries updates the [recovery.KnownSegment] values for the segments that MQ could
// not read. It needs the finished inventory. messages are oldest first, and may be incomplete.
//
// MQ sends the same message for a corrupt segment as for one that was restored too late. So a
// failure counts unless one of these explains it:
//   - The segment was not on the system when a run first saw the message.
//   - The segment has been replaced since the message.
//   - The recovery has been repeated with success.
func (o *Observer) RememberFailedRecoveries(messages []RecoveryMessage, isReplaced ReplacementCheck) {
	inv := o.Inventory
	if len(inv.Segments) == 0 {
		return
	}
	for i, m := range messages {
		// With a damaged object, the message may be about its recovery. Later checks can explain that.
		isFailedStart := m.Kind == SegmentNotRead && m.MayBeOfStart && len(damagedObjects(messages[:i], m.At)) == 0
		if isFailedStart {
			inv.Backups.Loss = inv.Backups.Loss.Merge(recovery.Loss{StartFailedAt: m.At.Time}, inv.Backups.Now)
		}
	}
	for i, k := range inv.Known {
		if k.HasReadFailure() {
			inv.Known[i].IsOver = o.isRepaired(k, messages, isReplaced)
		}
	}
	var reported []recovery.KnownSegment
	for _, i := range newestFailures(messages) {
		reported = append(reported, messages[i].failure())
		if !o.isKnown(messages[i]) {
			inv.Known = append(inv.Known, o.judgeFailure(messages, i, isReplaced))
		}
	}

	inv.Known = slices.DeleteFunc(inv.Known, func(k recovery.KnownSegment) bool {
		if k.FailedAt == "" || inv.MayHideSegments() || slices.ContainsFunc(reported, k.IsSame) {
			return false
		}
		_, isListed := o.segmentOf(k)
		return !isListed
	})
}

func (m RecoveryMessage) failure() recovery.KnownSegment {
	return recovery.KnownSegment{Library: m.Segment.Library, Segment: m.Segment.Name, FailedAt: m.At.String()}
}

func (o *Observer) isKnown(m RecoveryMessage) bool {
	return slices.ContainsFunc(o.Inventory.Known, m.failure().IsSame)
}

// HasNewFailure reports whether the messages have a failure that no earlier run has seen.
func (o *Observer) HasNewFailure(messages []RecoveryMessage) bool {
	return slices.ContainsFunc(newestFailures(messages), func(i int) bool { return !o.isKnown(messages[i]) })
}

// judgeFailure returns what to remember of the new failure messages[i].
func (o *Observer) judgeFailure(messages []RecoveryMessage, i int, isReplaced ReplacementCheck) recovery.KnownSegment {
	m := messages[i]
	k := m.failure()
	k.At = o.Observed.UTC()
	s, isListed := o.segmentOf(k)
	k.Position = s.Fingerprint
	if m.Kind == SegmentNotRead {
		k.Awaits = strings.Join(damagedObjects(messages[:i], m.At), ",")
	}
	if m.Kind == SegmentNotRead && k.Awaits == "" && (m.IsUnnamed || o.restartMayRead(s)) {
		k.Awaits = managerStart
	}

	suspects := []recovery.Segment{s}
	if m.IsUnnamed && isListed {
		suspects = slices.DeleteFunc(slices.Clone(o.Inventory.Segments), func(other recovery.Segment) bool {
			return other.From < s.From || other.State == recovery.Empty
		})
	}
	wasMissing := func(suspect recovery.Segment) bool {
		failure := k
		failure.Position = suspect.Fingerprint
		return !suspect.State.Readable() || isReplaced(suspect, failure)
	}
	isOfRestartLog := m.IsUnnamed && k.Awaits == managerStart // and not of s; the answer is unknown until it starts
	k.IsOver = isOfRestartLog || hasRecovered(k, messages) || slices.ContainsFunc(suspects, wasMissing)
	return k
}

// isRepaired reports whether a failure that an earlier run could not explain has ended.
func (o *Observer) isRepaired(k recovery.KnownSegment, messages []RecoveryMessage, isReplaced ReplacementCheck) bool {
	if hasRecovered(k, messages) {
		return true
	}
	s, _ := o.segmentOf(k)
	if !s.State.Readable() || !isReplaced(s, k) {
		return false
	}
	// A copy in a store may be as corrupt as the segment was, so a recovery must confirm it.
	hasCopy := slices.ContainsFunc(o.Inventory.Copies, func(c recovery.Copy) bool { return c.Segment == s.ID && c.Verified })
	recovered := recoveredSince(k, messages)
	delete(recovered, managerStart)
	return !hasCopy || len(recovered) > 0
}

// restartMayRead is false if the last run saw the restart point beyond a segment.
func (o *Observer) restartMayRead(s recovery.Segment) bool {
	for _, past := range slices.Backward(o.PastPoints) {
		if past.Kind == recovery.Restart {
			return !slices.ContainsFunc(o.Inventory.Segments, func(restart recovery.Segment) bool {
				return restart.ID.Name == past.Segment && restart.From > s.From
			})
		}
	}
	return true
}

func (o *Observer) segmentOf(k recovery.KnownSegment) (recovery.Segment, bool) {
	for _, s := range o.Inventory.Segments {
		if s.ID.Name == k.Segment && s.ID.Library == k.Library {
			return s, true
		}
	}
	return recovery.Segment{}, false
}

// newestFailures returns the index of the last failure of each kind for each segment.
func newestFailures(messages []RecoveryMessage) []int {
	type failure struct {
		kind    RecoveryMessageKind
		segment recovery.SegmentID
	}
	seen := map[failure]bool{}
	var indexes []int
	for i, m := range slices.Backward(messages) {
		f := failure{m.Kind, m.Segment}
		if m.Segment.Name != "" && !seen[f] {
			seen[f] = true
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// damagedObjects returns the objects that were damaged when a recovery failed, given the messages
// before that. The failure does not name its object, so it may be about any of them.
func damagedObjects(earlier []RecoveryMessage, failed mq.Timestamp) []string {
	var damaged []string
	for _, m := range earlier {
		switch {
		case m.Kind == ObjectDamaged && failed.Sub(m.At.Time) < maxRepairTime:
			damaged = append(damaged, m.subject())
		case m.Kind == ObjectRecreated:
			name := m.subject()
			damaged = slices.DeleteFunc(damaged, func(other string) bool { return other == name })
		}
	}
	slices.Sort(damaged)
	return slices.Compact(damaged)
}

// hasRecovered reports whether k awaits recoveries, and all of them have succeeded.
func hasRecovered(k recovery.KnownSegment, messages []RecoveryMessage) bool {
	recovered := recoveredSince(k, messages)
	return k.Awaits != "" && !slices.ContainsFunc(strings.Split(k.Awaits, ","), func(name string) bool { return !recovered[name] })
}

// recoveredSince returns the subjects of the recoveries that have succeeded after a failure.
func recoveredSince(k recovery.KnownSegment, messages []RecoveryMessage) map[string]bool {
	failed := mq.TimestampOrZero(k.FailedAt)
	recovered := map[string]bool{}
	for _, m := range slices.Backward(messages) {
		if m.At.Before(failed.Time) || k.IsSame(m.failure()) {
			break
		}
		if m.Kind == ObjectRecreated || m.Kind == ManagerStarted {
			recovered[m.subject()] = true
		}
	}
	return recovered
}
