package archivelogs

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// need is a range of the log on which the site relies, with an estimate of when that ends. For
// a backup, that is when newer backups replace it.
type need struct {
	recovery.RequiredRange
	remaining time.Duration // from now
	event     string        // what ends it, such as "the next structure backup"; empty if unknown
	isWindow  bool          // it is that of the recovery window, and has no kind
}

// remedy returns advice on keeping the log longer, preceded by the way to end a note's need instead.
func (n need) remedy(advice string) string {
	if n.isWindow {
		return "To protect the oldest backups in the recovery window, " + advice
	}
	return "If that backup no longer exists, end its note. Otherwise " + advice
}

// needs holds the needs of one log, oldest first.
type needs []need

// defaultLookahead is how long a need is assumed to last if its end cannot be predicted, as for
// a unit of work or a recovery set. It gives one warning before a loss is imminent.
const defaultLookahead = 2 * day

// estimateNeeds estimates when each need of a log ends. That of a structure ends at its next
// backup. That of a page set backup ends once the site has taken as many newer ones as it keeps.
func (p *planner) estimateNeeds(log *archives.Log) needs {
	var list needs
	var backups []recovery.Position // notes at the same position belong to one backup
	for _, required := range log.Needs {
		list = append(list, need{RequiredRange: required, remaining: defaultLookahead})
		if required.Origin == recovery.OriginNote {
			backups = append(backups, required.From)
		}
	}
	backups = slices.Compact(backups)
	// Without page_set_generations, the site keeps as many backups as it has notes.
	kept := cmp.Or(backupRules(p.request).Generations, len(backups))
	untilNext, interval := p.nextPageSetBackup(log.Member)

	for i := range list {
		n := &list[i]
		switch {
		case n.Kind == recovery.Structure:
			n.remaining = p.request.Config.Duration(structureIntervalSetting)
			n.event = "the next structure backup"
		case n.Origin == recovery.OriginNote && p.request.Retention.RecoveryWindow == 0:
			newer := len(backups) - 1 - slices.Index(backups, n.From)
			missing := max(kept-newer, 1)
			n.remaining = untilNext + time.Duration(missing-1)*interval
			n.event = "the next page set backup"
			if missing > 1 {
				n.event = fmt.Sprintf("%d more page set backups are noted", missing)
			}
		}
	}
	list = append(list, p.windowNeeds(log)...)
	slices.SortStableFunc(list, func(a, b need) int { return cmp.Compare(a.From, b.From) })
	return list
}

// longestFor returns the need that lasts longest among those that include a part of a log data
// set. It returns false if there is none.
func (list needs) longestFor(log *bsds.Log) (need, bool) {
	count := sort.Search(len(list), func(i int) bool { return list[i].From > recovery.Position(log.End.Value()) })
	if count == 0 {
		return need{}, false
	}
	return slices.MaxFunc(list[:count], func(a, b need) int { return cmp.Compare(a.remaining, b.remaining) }), true
}

// earlyExpiration is an archive log that reaches its expiration date while it is still
// needed.
type earlyExpiration struct {
	name       string
	date       time.Time // in local time
	neededBy   need
	isImminent bool // expires within a day, which is the usual time between two runs
}

// earlyExpirations returns the archive logs that expire while the site relies on them. If MQ
// writes two copies of each archive log (dual logging), the later of their expiration dates
// counts. What the active logs still hold does not depend on its archive.
func (p *planner) earlyExpirations(log *archives.Log, needs needs) []earlyExpiration {
	now := p.group.Now.Time
	if now.IsZero() {
		return nil
	}
	var list []earlyExpiration
	for i := range log.DataSets {
		dataSet := &log.DataSets[i]
		// Copy is 1 or 2 for an archive log. OtherCopy is the index of its other copy, or -1.
		if dataSet.Copy < 1 || dataSet.OtherCopy > i {
			continue // not an archive log, or handled with its other copy later
		}
		date, expires := log.Map.ArchiveExpires(dataSet.Log)
		if dataSet.OtherCopy >= 0 {
			other, otherExpires := log.Map.ArchiveExpires(log.DataSets[dataSet.OtherCopy].Log)
			expires = expires && otherExpires
			if other.After(date) {
				date = other
			}
		}
		n, isNeeded := needs.longestFor(dataSet.Log)
		if expires && isNeeded && !date.After(now.Add(n.remaining)) && !log.Map.IsInActiveLogs(dataSet.Log) {
			list = append(list, earlyExpiration{name: dataSet.DataSet, date: date, neededBy: n, isImminent: !date.After(now.Add(day))})
		}
	}
	return list
}

// expirationFindings reports data sets that expire while they are still needed. z/OS may delete
// a data set by itself once its expiration date is reached.
func (p *planner) expirationFindings(log *archives.Log, needs needs) []finding.Finding {
	list := p.earlyExpirations(log, needs)
	if len(list) == 0 {
		return nil
	}
	first := slices.MinFunc(list, func(a, b earlyExpiration) int { return a.date.Compare(b.date) })
	f := p.newFinding(finding.SegmentAtRisk, "%s: %s needed for recovery may expire too early: %s expires on %s; %s",
		log.Member, humanize.Count(len(list), "log range"), first.name, first.date.Format(time.DateOnly), p.describeNeed(first.neededBy)).
		About(log.Member).WithRemedy("%s", first.neededBy.remedy("keep archive logs longer: "+
		"ARCRETN for new ones, IDCAMS ALTER or your tape management system for existing ones. Check the management class too."))
	if first.isImminent {
		f.Severity = finding.Critical
	}
	return []finding.Finding{f}
}

func (p *planner) describeNeed(n need) string {
	text := "it is needed by the " + describeRange(n.RequiredRange)
	if n.isWindow {
		text = "it is needed by the " + n.Source
	}
	if n.event == "" {
		return text + " for an unknown time"
	}
	return fmt.Sprintf("%s until %s, about %s", text, n.event, recoverypoint.FormatTimeAfter(p.group.Observed, n.remaining))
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
