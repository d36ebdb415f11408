package archivelogs

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// rangeEnd is an estimate of when a required range, the part of the log that one recovery
// needs, stops being needed. For a backup, that is when newer backups replace it.
type rangeEnd struct {
	required  recovery.RequiredRange
	remaining time.Duration // time from now until the event; valid only if event is set
	event     string        // what ends the range, such as "the next structure backup"; empty if unknown
}

// rangeEnds holds the estimates for all required ranges of a log, ordered by the ranges'
// start positions.
type rangeEnds []rangeEnd

// estimateRangeEnds estimates when each required range of a log stops being needed. The
// range of a coupling facility structure ends at its next backup. The range of a page set
// backup ends once operators have recorded so many newer backups that it is no longer
// among those retained. The ranges of units of work, holds and recovery sets (backups
// sent to a disaster recovery site) have no predictable end.
func (p *planner) estimateRangeEnds(log *archives.Log) rangeEnds {
	var ends rangeEnds
	for _, required := range log.Inventory.Required {
		end := rangeEnd{required: required}
		if required.Kind == recovery.Structure {
			end.remaining = p.request.Config.Duration(structureIntervalSetting)
			end.event = "the next structure backup"
		}
		ends = append(ends, end)
	}
	slices.SortStableFunc(ends, func(a, b rangeEnd) int { return cmp.Compare(a.required.From, b.required.From) })
	maxBackups := backupRules(p.request).MaxBackups()
	// the log is retained for all page set backups, so their ranges never end
	if maxBackups == 0 {
		return ends
	}
	// Visit the page set backups from newest to oldest, counting the newer ones.
	newerBackups := 0
	var previousFrom recovery.Position
	for i := range slices.Backward(ends) {
		end := &ends[i]
		if end.required.Kind != recovery.PageSet || end.required.Origin != recovery.OriginNote {
			continue
		}
		if previousFrom != 0 && end.required.From != previousFrom { // notes at the same position belong to one backup
			newerBackups++
		}
		previousFrom = end.required.From
		backupsRemaining := max(maxBackups-newerBackups, 1)
		end.remaining = time.Duration(backupsRemaining) * p.pageSetInterval()
		end.event = fmt.Sprintf("%d more page set backups are noted", backupsRemaining)
	}
	return ends
}

// longestNeededAt returns the estimate for the range that is needed longest among the
// ranges that include a log position. An unknown end counts as the latest. It returns
// false if no range includes the position.
func (r rangeEnds) longestNeededAt(position recovery.Position) (rangeEnd, bool) {
	var longest rangeEnd
	found := false
	for _, end := range r {
		switch {
		case end.required.From > position:
			return longest, found
		case !found, longest.event != "" && (end.event == "" || end.remaining > longest.remaining):
			longest = end
			found = true
		}
	}
	return longest, found
}

// defaultLookahead is how far ahead expirations are reported if it is unknown how long
// the archive log will be needed.
const defaultLookahead = 7 * day

// earlyExpiration is an archive log that reaches its expiration date while it is still
// needed.
type earlyExpiration struct {
	name        string
	date        time.Time // in local time
	neededUntil rangeEnd
	isImminent  bool // expires before the next backup
}

// earlyExpirations returns the archive logs that expire while they are still needed. If
// MQ writes two copies of each archive log (dual logging), the later of their expiration
// dates counts.
func (p *planner) earlyExpirations(log *archives.Log, ends rangeEnds) []earlyExpiration {
	now := p.group.Now.Time
	if now.IsZero() {
		return nil
	}
	var list []earlyExpiration
	for i := range log.DataSets {
		dataSet := &log.DataSets[i]
		// Copy is 1 or 2 for an archive log. OtherCopy is the index of its other copy, or -1.
		if !dataSet.Needed || dataSet.Copy < 1 || dataSet.OtherCopy > i {
			continue // not needed, not an archive log, or handled with its other copy later
		}
		date, expires := logmap.Expires(dataSet.Entry)
		if dataSet.OtherCopy >= 0 {
			other, otherExpires := logmap.Expires(log.DataSets[dataSet.OtherCopy].Entry)
			expires = expires && otherExpires
			if other.After(date) {
				date = other
			}
		}
		if !expires {
			continue
		}
		end, ok := ends.longestNeededAt(log.Inventory.Segments[i].To)
		neededFor := defaultLookahead
		untilNextBackup := p.pageSetInterval()
		if ok && end.event != "" {
			neededFor = end.remaining
		}
		if ok && end.required.Kind == recovery.Structure {
			untilNextBackup = p.request.Config.Duration(structureIntervalSetting)
		}
		if !date.After(now.Add(neededFor)) {
			list = append(list, earlyExpiration{name: dataSet.DataSet, date: date, neededUntil: end, isImminent: !date.After(now.Add(untilNextBackup))})
		}
	}
	return list
}

// expirationFindings reports data sets that expire while they are still needed. The
// finding is critical if they expire before the next backup, since they are needed at
// least until then. z/OS may delete a data set by itself once its expiration date is reached.
func (p *planner) expirationFindings(log *archives.Log, ends rangeEnds) []finding.Finding {
	var found []finding.Finding
	all := p.earlyExpirations(log, ends)
	for _, isImminent := range []bool{true, false} {
		list := slices.DeleteFunc(slices.Clone(all), func(l earlyExpiration) bool { return l.isImminent != isImminent })
		if len(list) == 0 {
			continue
		}
		first := slices.MinFunc(list, func(a, b earlyExpiration) int { return a.date.Compare(b.date) })
		severity := finding.Warning
		if isImminent {
			severity = finding.Critical
		}
		found = append(found, p.findingWithSeverity(severity, finding.SegmentAtRisk, "%s: %s needed for recovery may expire too early: %s expires on %s; %s",
			log.Member, humanize.Count(len(list), "log range"), first.name, first.date.Format(time.DateOnly), p.describeRangeEnd(first.neededUntil)).
			About(log.Member).WithRemedy("Take and note the next backups sooner, or keep archive logs longer: ARCRETN for new ones, IDCAMS ALTER for existing ones. Check the management class too."))
	}
	return found
}

func (p *planner) describeRangeEnd(end rangeEnd) string {
	text := "it is needed by the " + describeRange(end.required)
	if end.event == "" {
		return text + " for an unknown time"
	}
	return fmt.Sprintf("%s until %s, about %s", text, end.event, p.group.Now.Add(end.remaining).Format("2006-01-02 15:04"))
}

var rangeKindNames = map[recovery.RangeKind]string{
	recovery.Restart: "restart", recovery.UnitOfWork: "oldest unit of work", recovery.PageSet: "page set backup",
	recovery.Structure: "structure backups", recovery.RecoverySet: "recovery set", recovery.Hold: "hold",
}

// describeRange returns the purpose of a required range and its source.
func describeRange(required recovery.RequiredRange) string {
	name := rangeKindNames[required.Kind]
	if name == "" {
		name = required.Kind.String() + " recovery point"
	}
	if required.Source == "" {
		return name
	}
	return name + " (" + required.Source + ")"
}
