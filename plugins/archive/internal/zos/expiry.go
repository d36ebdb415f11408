package zos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// rangeExpiry estimates when a required range stops being needed.
type rangeExpiry struct {
	required recovery.RequiredRange
	after    time.Duration // time from now; valid only if until is set
	until    string        // the event that ends the range, such as "the next structure backup"; empty if unknown
}

// rangeExpiries lists the required ranges of a log, ordered by start position.
type rangeExpiries []rangeExpiry

// noteSourcePrefix starts the Source of a required range that comes from a note.
const noteSourcePrefix = "note "

// estimateExpiries estimates when each required range of a log ends. A structure's range
// ends at its next backup; a page set backup's range ends once enough newer backups are
// noted. Units of work, holds and recovery sets have no predictable end.
func (p *planner) estimateExpiries(log *archives.Log) rangeExpiries {
	var expiries rangeExpiries
	for _, required := range log.Inventory.Required {
		e := rangeExpiry{required: required}
		if required.Kind == recovery.Structure {
			e.after, e.until = p.request.Config.Duration(structuresSetting), "the next structure backup"
		}
		expiries = append(expiries, e)
	}
	slices.SortStableFunc(expiries, func(a, b rangeExpiry) int { return cmp.Compare(a.required.From, b.required.From) })
	maxBackups := backupRules(p.request).MaxBackups()
	if maxBackups == 0 {
		return expiries
	}
	newerBackups, previousFrom := 0, recovery.Position(0)
	for i := range slices.Backward(expiries) {
		e := &expiries[i]
		if e.required.Kind != recovery.PageSet || !strings.HasPrefix(e.required.Source, noteSourcePrefix) {
			continue
		}
		if previousFrom != 0 && e.required.From != previousFrom { // notes at the same position belong to one backup
			newerBackups++
		}
		previousFrom = e.required.From
		backupsToGo := max(maxBackups-newerBackups, 1)
		e.after = time.Duration(backupsToGo) * p.request.Config.Duration(pageSetsSetting)
		e.until = fmt.Sprintf("%d more page set backups are noted", backupsToGo)
	}
	return expiries
}

// lastCovering returns the range that ends last among those covering a position. An
// unknown end counts as latest. It returns false if no range covers the position.
func (r rangeExpiries) lastCovering(to recovery.Position) (rangeExpiry, bool) {
	var last rangeExpiry
	found := false
	for _, e := range r {
		switch {
		case e.required.From > to:
			return last, found
		case !found, last.until != "" && (e.until == "" || e.after > last.after):
			last, found = e, true
		}
	}
	return last, found
}

// defaultLookahead is how far ahead expirations are reported if a range's end is unknown.
const defaultLookahead = 7 * day

// earlyExpiration is an archive log whose retention expires while it is still needed.
type earlyExpiration struct {
	name       string
	date       time.Time // in local time
	expiry     rangeExpiry
	isImminent bool // expires before the next backup
}

// earlyExpirations returns the needed archive logs that expire early. With dual logging,
// the later of the two expiration dates counts.
func (p *planner) earlyExpirations(log *archives.Log, expiries rangeExpiries) []earlyExpiration {
	now := p.group.Now.Time
	if now.IsZero() {
		return nil
	}
	var list []earlyExpiration
	for i := range log.DataSets {
		d := &log.DataSets[i]
		if !d.Needed || d.Copy < 1 || d.Other > i {
			continue // handled together with the other copy, which comes later
		}
		date, expires := logmap.Expires(d.Entry)
		if d.Other >= 0 {
			other, otherExpires := logmap.Expires(log.DataSets[d.Other].Entry)
			expires = expires && otherExpires
			if other.After(date) {
				date = other
			}
		}
		if !expires {
			continue
		}
		expiry, ok := expiries.lastCovering(log.Inventory.Segments[i].To)
		within, untilNextBackup := defaultLookahead, p.request.Config.Duration(pageSetsSetting)
		if ok && expiry.until != "" {
			within = expiry.after
		}
		if ok && expiry.required.Kind == recovery.Structure {
			untilNextBackup = p.request.Config.Duration(structuresSetting)
		}
		if !date.After(now.Add(within)) {
			list = append(list, earlyExpiration{name: d.DataSet, date: date, expiry: expiry, isImminent: !date.After(now.Add(untilNextBackup))})
		}
	}
	return list
}

// expiryFindings reports needed data sets whose retention expires too early. The finding
// is critical if they expire before the next backup, since they are needed at least until
// then.
func (p *planner) expiryFindings(log *archives.Log, expiries rangeExpiries) []finding.Finding {
	var found []finding.Finding
	all := p.earlyExpirations(log, expiries)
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
		found = append(found, p.findingWithSeverity(severity, finding.ArchiveExpiresEarly, "%s: %s needed for recovery may expire too early: %s expires on %s; %s",
			log.Member, humanize.Count(len(list), "log range"), first.name, first.date.Format(time.DateOnly), p.describeExpiry(first.expiry)))
	}
	return found
}

func (p *planner) describeExpiry(e rangeExpiry) string {
	text := "it is needed by the " + describeRange(e.required)
	if e.until == "" {
		return text + " for an unknown time"
	}
	return fmt.Sprintf("%s until %s, about %s", text, e.until, p.group.Now.Add(e.after).Format("2006-01-02 15:04"))
}

var rangeKindNames = map[recovery.RangeKind]string{
	recovery.Restart: "restart", recovery.UnitOfWork: "oldest unit of work", recovery.PageSet: "page set backup",
	recovery.Structure: "structure backups", recovery.RecoverySet: "recovery set", recovery.Hold: "hold",
}

// describeRange returns the purpose of a required range and its source.
func describeRange(required recovery.RequiredRange) string {
	name := cmp.Or(rangeKindNames[required.Kind], required.Kind.String()+" recovery point")
	if required.Source == "" {
		return name
	}
	return name + " (" + required.Source + ")"
}
