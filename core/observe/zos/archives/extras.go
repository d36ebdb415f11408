package archives

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
)

// Extra is a catalogued data set that a member's offloads have written, and that no recovery of the
// log reads. It is a copy of the BSDS, or an unlisted log: an archive log that is older than all
// those in the BSDS.
type Extra struct {
	DataSet // without a Log
	// Parent is, for a BSDS copy, the index of its archive log among the segments. It is -1 if that
	// log is gone.
	Parent int
	// IsUnlisted is set if only the permission to delete unlisted logs covers the data set.
	IsUnlisted bool

	name     bsds.ArchiveName
	listed   *bsds.Log // the BSDS entry of the archive log of a BSDS copy; nil if there is none
	isNewest bool      // see keptBSDSCopies
	doubt    string    // why an unlisted data set may not be the member's; empty if nothing suggests that
}

// keptBSDSCopies is the number of BSDS copies that stay under each prefix. The recovery of a BSDS
// starts from the newest, or from the one before it if the last offload has failed.
const keptBSDSCopies = 2

// addExtras adds the extras and the strays to logs, which correspond to b.members. Members may share
// a prefix, so it does nothing unless the BSDS of every member was read.
func (b *builder) addExtras(logs []Log) {
	if slices.ContainsFunc(b.members, func(l *memberLog) bool { return l.logMap == nil }) {
		return
	}
	listed := b.listedOffloads()
	isTaken := map[string]bool{} // by one of the members that share a prefix
	for i, l := range b.members {
		log := &logs[i]
		var unlisted []Extra
		for k := range l.member.Archives.NonVSAM {
			extra, ok := newExtra(&l.member.Archives.NonVSAM[k])
			if !ok {
				continue
			}
			name := extra.Entry.Name
			offload, isListed := listed.find(extra)
			deletion, wasDeleted := b.group.DeletedLogs[bsds.LogName(name)]
			wasDeleted = wasDeleted && extra.name.IsBSDSCopy && !extra.Entry.Creation.After(deletion.At.Add(maxClockDifference))
			switch {
			case isListed && offload.owner == l && extra.name.IsBSDSCopy:
				extra.listed = offload.log
				extra.Copy = offload.copy
				log.Extras = append(log.Extras, extra)
			case isListed, isTaken[name], wasDeleted && deletion.Member != l.member.Name:
			case l.isUnderSearchedPrefix(name):
				isTaken[name] = true
				extra.IsUnlisted = !wasDeleted || l.logMap.Entry(bsds.LogName(name)) != nil
				unlisted = append(unlisted, extra)
			}
		}
		b.addUnlisted(log, l, unlisted, listed)
		if len(log.Inventory.Segments) == 0 {
			log.Extras = nil
		}
		log.addExtraSegments()
	}
}

func newExtra(entry *idcams.NonVSAM) (Extra, bool) {
	name, ok := bsds.ParseArchiveName(entry.Name)
	dataSet := DataSet{OtherCopy: noOtherCopy, Entry: entry, Tape: entry.OnTape(), Migrated: entry.Migrated(), Expires: entry.Expiration}
	return Extra{DataSet: dataSet, Parent: -1, name: name}, ok
}

// offloads has the archive logs in all BSDSs of a group.
type offloads map[offloadKey][]offload

type offloadKey struct {
	prefix string
	number int
}

type offload struct {
	owner *memberLog
	log   *bsds.Log
	name  bsds.ArchiveName
	copy  int
}

func (b *builder) listedOffloads() offloads {
	listed := offloads{}
	for _, l := range b.members {
		for copyIndex, logs := range l.logMap.BSDS.Archive {
			for i := range logs {
				if name, ok := bsds.ParseArchiveName(strings.ToUpper(logs[i].DataSet)); ok {
					key := offloadKey{name.Prefix, name.Number}
					listed[key] = append(listed[key], offload{l, &logs[i], name, copyIndex + 1})
				}
			}
		}
	}
	return listed
}

// find returns the offload that has written a data set. Numbers repeat, for example after a cold
// start, so the date must fit too. The time in the name of a BSDS copy may differ from its log's.
func (o offloads) find(extra Extra) (offload, bool) {
	var exact, sameDay []offload
	logName := bsds.LogName(extra.Entry.Name)
	for _, candidate := range o[offloadKey{extra.name.Prefix, extra.name.Number}] {
		switch {
		case extra.name.IsBSDSCopy && logmap.IsRecreated(extra.Entry, candidate.log):
		case strings.EqualFold(candidate.log.DataSet, logName):
			exact = append(exact, candidate)
		case extra.name.IsBSDSCopy && candidate.name.Day().Sub(extra.name.Day()).Abs() <= day:
			isOthersCopy := candidate.owner.logMap.Entry(logName) != nil || candidate.owner.logMap.Entry(bsds.CopyName(candidate.log.DataSet)) != nil
			if !isOthersCopy {
				sameDay = append(sameDay, candidate)
			}
		}
	}
	if len(exact) > 0 { // a log on several volumes has an entry for each
		return slices.MaxFunc(exact, func(a, b offload) int { return cmp.Compare(a.log.End.Value(), b.log.End.Value()) }), true
	}
	if len(sameDay) == 1 {
		return sameDay[0], true
	}
	return offload{}, false
}

const day = 24 * time.Hour

// offloadDay returns the date on which an archive log was written, or the zero time.
func offloadDay(log *bsds.Log) time.Time {
	if log.Created.IsZero() {
		return log.EndTime.Truncate(day)
	}
	return log.Created.Truncate(day)
}

// isUnderSearchedPrefix reports whether the catalog was completely listed for a prefix of name.
func (l *memberLog) isUnderSearchedPrefix(name string) bool {
	return slices.ContainsFunc(l.member.Searched, func(prefix string) bool { return isUnderPrefix(prefix, name) })
}

func isUnderPrefix(prefix, name string) bool {
	rest, ok := strings.CutPrefix(name, prefix)
	return ok && strings.HasPrefix(rest, ".")
}

// addUnlisted divides the data sets that belong to no BSDS entry into the extras, which may be the
// member's own old ones, and the strays.
func (b *builder) addUnlisted(log *Log, l *memberLog, unlisted []Extra, listed offloads) {
	if len(unlisted) == 0 {
		return
	}
	extent := l.listedExtent()
	var older []Extra
	var newer []string
	for _, extra := range unlisted {
		extra.Copy = extent.copyOf[extra.name.Prefix]
		if !extra.IsUnlisted && extra.Copy > 0 {
			log.Extras = append(log.Extras, extra)
			continue
		}
		if extent.isBeingWritten(extra, b.group.Observed) {
			continue
		}
		hasOlderDate := extent.hasOlderDate(extra)
		isOlder := hasOlderDate && extra.name.Number < extent.lowest
		if !isOlder && !extra.name.IsBSDSCopy {
			newer = append(newer, extra.Entry.Name)
		}
		if hasOlderDate && extra.Copy > 0 {
			older = append(older, extra)
		} else {
			log.Strays = append(log.Strays, *extra.Entry)
		}
	}
	doubts := map[string]string{} // by prefix
	for _, extra := range older {
		prefix := extra.name.Prefix
		if _, ok := doubts[prefix]; !ok {
			doubts[prefix] = b.doubtAboutPrefix(l, prefix, extra.Copy, listed, newer)
		}
		extra.doubt = doubts[prefix]
		switch stamp := l.member.Archive["TSTAMP"]; {
		case extra.doubt != "":
		case extra.name.Number >= extent.lowest:
			extra.doubt = "its number is not lower than those in the BSDS"
		case extra.name.Timestamp() != stamp:
			extra.doubt = fmt.Sprintf("TSTAMP(%s) does not produce such a name", stamp)
		}
		log.Extras = append(log.Extras, extra)
	}
}

// doubtAboutPrefix returns why the unlisted logs under a prefix may not be a member's, or "". newer
// has the names of the logs that are not older than its BSDS.
func (b *builder) doubtAboutPrefix(l *memberLog, prefix string, logCopy int, listed offloads, newer []string) string {
	parameter := fmt.Sprintf("ARCPFX%d", logCopy)
	isWritten := logCopy == 1 || l.member.Log.Parameters.Flag("TWOARCH") != zos.No
	if !isWritten || !strings.EqualFold(l.member.Archive[parameter], prefix) {
		return fmt.Sprintf("the parameters of %s do not show that it writes archive logs under %s", l.member.Name, prefix)
	}
	if isDefaultPrefix(prefix) {
		return prefix + " is IBM's default prefix, which any queue manager may use"
	}
	users := otherPrefixUsers(b.group, l.member.Name, prefix)
	for key, all := range listed {
		for _, o := range all {
			if key.prefix == prefix && o.owner != l {
				users = append(users, o.owner.member.Name)
			}
		}
	}
	if len(users) > 0 {
		return fmt.Sprintf("%s also uses the prefix %s", slices.Min(users), prefix)
	}
	if i := slices.IndexFunc(newer, func(name string) bool { return isUnderPrefix(prefix, name) }); i >= 0 {
		return fmt.Sprintf("%s is not older than all logs in the BSDS by both number and date, as after a cold start or with a second writer", newer[i])
	}
	return ""
}

// SharesPrefix reports whether another queue manager than member may write archive logs under the
// prefix of a data set. Such logs are not deleted once they have left the BSDS.
func SharesPrefix(g *zos.Group, member, dataSet string) bool {
	name, _ := bsds.ParseArchiveName(dataSet)
	return isDefaultPrefix(name.Prefix) || len(otherPrefixUsers(g, member, name.Prefix)) > 0
}

func isDefaultPrefix(prefix string) bool { return prefix == "CSQARC1" || prefix == "CSQARC2" }

// otherPrefixUsers returns the other targets and members that are known to write under a prefix.
func otherPrefixUsers(g *zos.Group, member, prefix string) []string {
	users := slices.Clone(g.OtherPrefixUsers[prefix])
	for _, other := range g.Members {
		if other.Name != member && slices.Contains(other.ArchivePrefixes(), prefix) {
			users = append(users, other.Name)
		}
	}
	return users
}

// listedExtent says which offloads a BSDS lists.
type listedExtent struct {
	lowest, highest int            // their numbers
	firstDay        time.Time      // zero if one has no date
	waiting         int            // the active logs that it does not show as archived
	copyOf          map[string]int // the log copy, by prefix
}

func (l *memberLog) listedExtent() listedExtent {
	extent := listedExtent{lowest: math.MaxInt, copyOf: map[string]int{}}
	var days []time.Time
	var archived bsds.RBA
	for copyIndex, logs := range l.logMap.BSDS.Archive {
		for i := range logs {
			days = append(days, offloadDay(&logs[i]))
			if !logs[i].End.Before(archived) {
				archived = logs[i].End
			}
			if name, ok := bsds.ParseArchiveName(strings.ToUpper(logs[i].DataSet)); ok {
				extent.lowest = min(extent.lowest, name.Number)
				extent.highest = max(extent.highest, name.Number)
				extent.copyOf[name.Prefix] = copyIndex + 1
			}
		}
	}
	if len(days) > 0 {
		extent.firstDay = slices.MinFunc(days, time.Time.Compare)
	}
	for _, active := range l.logMap.BSDS.Active[0] {
		if archived.Before(active.End) {
			extent.waiting++
		}
	}
	return extent
}

// hasOlderDate reports whether a data set was written no later than the day of the first listed
// offload. One that someone has restored has a new date in the catalog, and so does not count.
func (e listedExtent) hasOlderDate(extra Extra) bool {
	created := extra.Entry.Creation
	return !created.IsZero() && !created.After(e.firstDay) && !extra.name.Day().After(e.firstDay)
}

// isBeingWritten reports whether a data set is that of one of the next offloads. It is in the
// catalog from the start of the offload, and in the BSDS only after its end.
func (e listedExtent) isBeingWritten(extra Extra, now time.Time) bool {
	ahead := extra.name.Number - e.highest
	return ahead > 0 && ahead <= e.waiting && now.Sub(extra.Entry.Creation) < day+maxClockDifference
}

// addExtraSegments sorts the extras, oldest first, and adds a segment for each. These follow the
// segments of the log, and have no position in it.
func (log *Log) addExtraSegments() {
	if len(log.Extras) == 0 {
		return
	}
	slices.SortStableFunc(log.Extras, func(a, b Extra) int {
		return cmp.Or(cmp.Compare(a.logEnd(), b.logEnd()), a.Entry.Creation.Compare(b.Entry.Creation), a.name.Number-b.name.Number)
	})
	newerCopies := map[string]int{} // by prefix
	for i := len(log.Extras) - 1; i >= 0; i-- {
		if extra := &log.Extras[i]; extra.name.IsBSDSCopy {
			extra.isNewest = newerCopies[extra.name.Prefix] < keptBSDSCopies
			newerCopies[extra.name.Prefix]++
		}
	}

	segments := slices.Grow(log.Inventory.Segments, len(log.Extras))
	size := log.UsualSize()
	for _, extra := range log.Extras {
		s := recovery.Segment{
			ID:          recovery.SegmentID{QueueManager: log.Member, Name: extra.Entry.Name},
			From:        recovery.AfterLog,
			To:          recovery.AfterLog,
			State:       recovery.BSDSCopy,
			Migrated:    extra.Migrated,
			Fingerprint: string(appendCatalogFingerprint([]byte("no RBA"), extra.Entry)),
		}
		if !extra.name.IsBSDSCopy {
			s.State = recovery.Unlisted
			s.Bytes = size
		}
		segments = append(segments, s)
	}
	log.Inventory.Segments = segments

	existing := make(map[string]int, len(segments)/2)
	for i, s := range segments {
		if s.State != recovery.Absent && s.State != recovery.BSDSCopy {
			existing[s.ID.Name] = i
		}
	}
	for i := range log.Extras {
		extra := &log.Extras[i]
		name := bsds.LogName(extra.Entry.Name)
		if extra.listed != nil {
			name = strings.ToUpper(extra.listed.DataSet)
		}
		if parent, ok := existing[name]; ok && extra.name.IsBSDSCopy {
			extra.Parent = parent
		}
	}
}

// logEnd returns the last RBA of the extra's log, or 0 if that is not in the BSDS.
func (e *Extra) logEnd() recovery.Position {
	if e.listed == nil {
		return 0
	}
	return position(e.listed.End)
}

// UsualSize returns the mean size in bytes of the archive logs in the BSDS. It stands for the size
// of one that is not listed there, which the catalog does not show.
func (log *Log) UsualSize() int64 {
	var total, count float64
	for _, dataSet := range log.DataSets {
		if dataSet.Copy > 0 {
			total += float64(rangeSize(position(dataSet.Start), position(dataSet.End)))
			count++
		}
	}
	return int64(total / max(count, 1))
}

// Verdict reasons for extras that must be kept; see also [recovery.ReasonKeptWithLog].
const (
	ReasonNewestBSDSCopy recovery.Reason = "newest-bsds-copy"
	ReasonOldestLogKept  recovery.Reason = "oldest-log-kept"
	ReasonOwnerUnknown   recovery.Reason = "owner-unknown"
	ReasonNotPermitted   recovery.Reason = "not-permitted"
)

// decideExtras sets the verdicts of the extras from those of the log. now is the group's local time.
func (log *Log) decideExtras(manager recovery.ManagerDecision, rule recovery.RetentionRule, op Operation, now time.Time) {
	// The rule releases the logs that end before this position, whether or not they still exist.
	released := manager.RetainedFrom
	if len(log.Needs) > 0 { // it may begin in a log that is not among the segments
		released = min(released, log.Needs[0].From)
	}
	if log.unconfigured {
		released = 0
	}
	isOldestReleased := log.isOldestReleased(released)

	// A BSDS copy follows its log, so the logs come first.
	for _, isBSDSCopy := range []bool{false, true} {
		for i := range log.Extras {
			extra := &log.Extras[i]
			if extra.name.IsBSDSCopy != isBSDSCopy {
				continue
			}
			var verdict recovery.Verdict
			switch {
			case log.keepsLogOf(extra, manager.Verdicts, released):
				verdict = recovery.KeptWithLog
			case extra.listed == nil && !isOldestReleased:
				verdict = keep(ReasonOldestLogKept, "not in the BSDS; kept for as long as the oldest log in the BSDS is kept")
			case extra.isNewest:
				verdict = keep(ReasonNewestBSDSCopy, "one of the two newest copies of the BSDS")
			default:
				verdict = extra.releasedVerdict(rule, op, now)
			}
			manager.Verdicts[len(log.DataSets)+i] = verdict
		}
	}
}

func keep(reason recovery.Reason, explanation string) recovery.Verdict {
	return recovery.Verdict{Kind: recovery.Keep, Reason: reason, Explanation: explanation}
}

// isOldestReleased reports whether the oldest archive log in the BSDS ends before a position.
// Whatever needs an older log also keeps that one.
func (log *Log) isOldestReleased(released recovery.Position) bool {
	var oldest *bsds.Log
	for _, logs := range log.Map.BSDS.Archive {
		for i := range logs {
			if oldest == nil || logs[i].Start.Before(oldest.Start) {
				oldest = &logs[i]
			}
		}
	}
	return oldest != nil && position(oldest.End) < released && log.Map.ArchiveLogState(oldest) != logmap.Unknown
}

// keepsLogOf reports whether the archive log of a BSDS copy stays, or would stay if it existed.
func (log *Log) keepsLogOf(extra *Extra, verdicts []recovery.Verdict, released recovery.Position) bool {
	if extra.listed != nil && (extra.logEnd() >= released || log.Map.ArchiveLogState(extra.listed) == logmap.Unknown) {
		return true
	}
	if extra.Parent < 0 {
		return false
	}
	verdict := verdicts[extra.Parent]
	return !verdict.Kind.Deletes() && verdict.Reason != ReasonMigrated
}

// Waits reports whether the data set is left to the tape management system, or has not expired yet.
func (e *Extra) Waits(now time.Time) bool {
	reason := e.restrict(recovery.Verdict{Kind: recovery.Delete}, Delete, now).Reason
	return reason == ReasonTape || reason == ReasonRetained && !e.Expires.Never
}

// releasedVerdict returns the verdict of an extra that the rule does not keep.
func (e *Extra) releasedVerdict(rule recovery.RetentionRule, op Operation, now time.Time) recovery.Verdict {
	verdict := recovery.Verdict{Kind: recovery.Delete, Reason: "not-needed", Explanation: "not needed for recovery"}
	if e.IsUnlisted { // one that expires later is no reason to act yet, whatever the operation
		verdict = e.restrict(verdict, Delete, now)
	} else {
		verdict = e.restrict(verdict, op, now)
	}
	switch {
	case !verdict.Kind.Deletes() || !e.IsUnlisted:
		return verdict
	case op == Migrate && e.Migrated:
		return e.restrict(verdict, op, now)
	case e.doubt != "":
		return keep(ReasonOwnerUnknown, "not in the BSDS, and may be another queue manager's: "+e.doubt)
	case op == Migrate:
		return keep(ReasonNotPermitted, "not in the BSDS; the strategy fast-startup deletes nothing")
	case !rule.DeletesUnlisted:
		return keep(ReasonNotPermitted, `not in the BSDS; the task does not allow "delete-unlisted-archive-logs"`)
	}
	return verdict
}
