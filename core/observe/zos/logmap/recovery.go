package logmap

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// MaxExclint is the largest value of EXCLINT, a parameter of BACKUP CFSTRUCT. A backup
// leaves out the activity of the last EXCLINT seconds before it starts, so a recovery
// reads those seconds from the log. MQ does not display the value that a backup used, so
// a recovery is assumed to start MaxExclint before the backup.
const MaxExclint = 600 * time.Second

// clockSkew is the difference allowed between a time that MQ prints and the clock behind
// LRSNs, which may include leap seconds.
const clockSkew = 2 * time.Minute

// Start is the interval that contains the LRSN from which RECOVER CFSTRUCT reads the log
// of every member; the exact LRSN is not known. The log from Earliest on may be read, and
// the log from Latest on is certainly read. Latest can be unknown.
type Start struct{ Earliest, Latest bsds.LRSN }

// Group holds the [Map] of each member of a queue-sharing group, that is, its log data sets
// and whether they still exist, and the facts that date the structure backups.
type Group struct {
	Members map[string]*Map // only members whose BSDS was read

	group        *zos.Group
	oldestLRSN   bsds.LRSN   // LRSN of the oldest current backup, from DISPLAY USAGE (CSQI070I)
	oldestEnded  time.Time   // when the oldest current backup ended, at the latest
	backupStarts []zos.Event // the messages that report the start of a backup (CSQE120I)
}

// NewGroup returns the log maps of g.
func NewGroup(g *zos.Group) *Group {
	maps := &Group{Members: map[string]*Map{}, group: g, backupStarts: g.EventsOf("CSQE120")}
	for i := range g.Members {
		m := &g.Members[i]
		if m.BSDS != nil {
			maps.Members[m.Name] = New(m)
		}
		if lrsn := m.Usage.Structures.From; isValidLRSN(lrsn) && (!maps.oldestLRSN.Known() || lrsn.Before(maps.oldestLRSN)) {
			maps.oldestLRSN = lrsn
		}
	}
	for _, s := range g.Structures {
		if _, ended := g.Bounds(s.Backup.EndedAt); s.Backup.Taken() && !ended.IsZero() && (maps.oldestEnded.IsZero() || ended.Before(maps.oldestEnded)) {
			maps.oldestEnded = ended
		}
	}
	return maps
}

// RecoveryStart returns where the recovery of a structure from its current backup starts.
// It returns false if neither the BSDS nor DISPLAY USAGE has an LRSN for the backup.
//
// The backup started within the LRSN range of the log data set that holds it. That range
// can span days if the member is used only for backups and its log is mostly idle, so
// RecoveryStart narrows it with other facts. A fact that contradicts the range is
// ignored.
func (g *Group) RecoveryStart(s *zos.Structure) (Start, bool) {
	m := g.Members[s.Backup.QueueManager]
	if m == nil {
		return Start{}, false
	}
	low, high := m.lrsnRange(s.Backup.Start)
	if !low.Known() && len(m.BSDS.Containing(s.Backup.Start)) > 0 {
		low = cmp.Or(m.lrsnBefore(s.Backup.Start), g.oldestLRSN)
	}
	if !low.Known() {
		return Start{}, false
	}
	// Lower the upper bound: the backup started before it ended.
	earliestEnd, latestEnd := g.group.Bounds(s.Backup.EndedAt)
	if lrsn, ok := bsds.LRSNAt(latestEnd.Add(clockSkew)); ok && lrsn.Width() == low.Width() && !high.Before(lrsn) {
		high = lrsn
	}
	// Raise the lower bound: the backup is no older than the oldest current backup in the
	// group. If its start message shows that it began, say, 10 minutes after the oldest
	// one ended, its LRSN is also at least 10 minutes later.
	for _, lrsn := range []bsds.LRSN{g.oldestLRSN, AddDuration(g.oldestLRSN, g.delayAfterOldest(s))} {
		if low.Before(lrsn) && !high.Before(lrsn) {
			low = lrsn
		}
	}
	if high.Before(low) {
		high = low
	}
	start := Start{Earliest: AddDuration(low, -MaxExclint), Latest: high}
	// If this may be the oldest backup, the LRSN that MQ reports may be about it. Use that if
	// it is even earlier than the estimate.
	if g.oldestLRSN.Before(start.Earliest) && !earliestEnd.After(g.oldestEnded) {
		start.Earliest = g.oldestLRSN
	}
	return start, true
}

// delayAfterOldest returns the time from the end of the oldest backup to the start of the
// backup of s, or zero if that is unknown. A wrong time zone in the configuration affects
// the result only if the UTC offset changed between the two times.
func (g *Group) delayAfterOldest(s *zos.Structure) time.Duration {
	for i := range g.backupStarts {
		e := &g.backupStarts[i]
		if e.Structure != s.Name || e.Member != s.Backup.QueueManager || e.At.IsZero() || e.At.IsAfter(s.Backup.EndedAt, g.group.Zone()) {
			continue
		}
		if rba, err := bsds.ParseRBA(e.Values["RBA"]); err == nil && rba.Wide() == s.Backup.Start.Wide() && !g.oldestEnded.IsZero() {
			started, _ := g.group.Bounds(e.At)
			return max(0, started.Sub(g.oldestEnded)-time.Second) // printed times are truncated to seconds
		}
	}
	return 0
}

// EarliestStart returns the lowest LRSN that a recovery from a backup at the given RBA
// may read, judging by the BSDS alone. Use it for backups other than the current one.
// The result is unknown if the BSDS has no LRSN for the backup.
func (m *Map) EarliestStart(backup bsds.RBA) bsds.LRSN {
	low, _ := m.lrsnRange(backup)
	return AddDuration(low, -MaxExclint)
}

// lrsnBefore returns the highest LRSN of the data sets that end before an RBA.
func (m *Map) lrsnBefore(rba bsds.RBA) bsds.LRSN {
	var highest bsds.LRSN
	for log := range m.BSDS.Logs {
		if log.End.Before(rba) && isValidLRSN(log.EndLRSN) && !log.EndLRSN.Before(highest) {
			highest = log.EndLRSN
		}
	}
	return highest
}

// lrsnRange returns the lowest start LRSN and the highest end LRSN of the data sets that
// contain an RBA. There can be several, because active and archive logs overlap and may
// have two copies. high is unknown for the active log that is being written.
func (m *Map) lrsnRange(rba bsds.RBA) (low, high bsds.LRSN) {
	for _, place := range m.BSDS.Containing(rba) {
		log := place.Log
		if !isValidLRSN(log.StartLRSN) {
			continue
		}
		if !low.Known() || log.StartLRSN.Before(low) {
			low = log.StartLRSN
		}
		if isValidLRSN(log.EndLRSN) && !log.EndLRSN.Before(high) {
			high = log.EndLRSN
		}
	}
	return low, high
}

// AddDuration returns the LRSN l moved by d, or l itself on overflow. A 6-byte LRSN
// counts units of 16 microseconds. An 8-byte LRSN is either a 6-byte LRSN with leading
// zeros or a full z/OS clock value, which counts 4096 units per microsecond and whose
// first two bytes are not zero in this century.
func AddDuration(l bsds.LRSN, d time.Duration) bsds.LRSN {
	micros := uint64(d.Abs().Microseconds()) //nolint:gosec // not negative
	units := micros / 16
	// A value that needs more than 6 bytes is a full clock value.
	if l.Width() == bsds.Width8 && l.Value() > math.MaxUint64>>16 {
		units = micros * 4096
	}
	move := l.Add
	if d < 0 {
		move = l.Sub
	}
	if moved, err := move(units); err == nil {
		return moved
	}
	return l
}

// isValidLRSN reports whether l is a real position, and not one of the placeholders that
// the BSDS uses: zero, or all ones for a data set that is still being written.
func isValidLRSN(l bsds.LRSN) bool { return l.Known() && !l.Zero() && !l.IsOpenEnd() }

// Errors returned by [Map.FirstRBA].
var (
	ErrNoLRSN = errors.New("the BSDS has no comparable LRSN")
	ErrTooOld = errors.New("the BSDS does not reach back far enough")
)

// FirstRBA returns the RBA from which the log is needed to read all records from an LRSN
// on. That is the start of the first data set that is not known to end before the LRSN
// (IBM topic csq849a). If a gap before that data set may contain the LRSN, the result is
// the start of the gap.
func (m *Map) FirstRBA(lrsn bsds.LRSN) (bsds.RBA, error) {
	// oldest is the first data set whose LRSNs are comparable with lrsn. firstNeeded is
	// the first data set that is not known to end before lrsn. newest is the last of all.
	var oldest, firstNeeded, newest *bsds.Log
	for log := range m.BSDS.Logs {
		if isValidLRSN(log.StartLRSN) && log.StartLRSN.Width() == lrsn.Width() && (oldest == nil || log.Start.Before(oldest.Start)) {
			oldest = log
		}
		if ended := isValidLRSN(log.EndLRSN) && log.EndLRSN.Before(lrsn); !ended && (firstNeeded == nil || log.Start.Before(firstNeeded.Start)) {
			firstNeeded = log
		}
		if newest == nil || newest.Start.Before(log.Start) {
			newest = log
		}
	}
	switch {
	case oldest == nil && newest != nil && newest.Start.Zero(): // the member is still writing its first log
		return newest.Start, nil
	case oldest == nil:
		return bsds.RBA{}, ErrNoLRSN
	case lrsn.Before(oldest.StartLRSN) && !oldest.Start.Zero(): // a log that starts at RBA 0 is complete
		return bsds.RBA{}, fmt.Errorf("%w: it begins at LRSN %s with %s, but the log is needed from %s", ErrTooOld, oldest.StartLRSN, oldest.DataSet, lrsn)
	case firstNeeded == nil: // the member has written nothing since
		return newest.Start, nil
	case isValidLRSN(firstNeeded.StartLRSN) && firstNeeded.StartLRSN.Width() == lrsn.Width() && !lrsn.Before(firstNeeded.StartLRSN): // lrsn lies within firstNeeded
		return firstNeeded.Start, nil
	}
	// The LRSN may lie in a gap, so start right after the preceding data set.
	var previousEnd bsds.RBA
	for log := range m.BSDS.Logs {
		if log.End.Before(firstNeeded.Start) && !log.End.Before(previousEnd) {
			previousEnd = log.End
		}
	}
	if next, err := previousEnd.Add(1); err == nil {
		return next, nil
	}
	return firstNeeded.Start, nil
}

// CheckFromLRSN returns the availability of the log from an LRSN to its end.
func (m *Map) CheckFromLRSN(lrsn bsds.LRSN) Availability {
	a, ok := m.fromLRSN[lrsn]
	if !ok {
		a = m.checkFromLRSN(lrsn)
		m.fromLRSN[lrsn] = a
	}
	a.Archives = slices.Clone(a.Archives) // callers filter it
	return a
}

func (m *Map) checkFromLRSN(lrsn bsds.LRSN) Availability {
	rba, err := m.FirstRBA(lrsn)
	switch {
	case errors.Is(err, ErrTooOld):
		return unavailable(Missing, "%v", err)
	case err != nil:
		return unavailable(Unknown, "%v", err)
	}
	a := m.CheckFromRBA(rba)
	if low, _ := m.lrsnRange(rba); a.State == Missing && !low.Known() && len(m.BSDS.Containing(rba)) > 0 {
		a.State = Unknown // the first data set has no LRSNs, so the missing part may not be needed
	}
	return a
}
