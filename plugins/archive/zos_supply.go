package archive

import (
	"cmp"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// supply is for how long the inventory of a member remembers an archive log,
// beside the age of the oldest backup that needs it to. What the BSDS has forgotten
// no recovery reads (manual topic q006070_, trap 10).
type supply struct {
	logmap.ArchiveRate               // PerHour includes own
	own                float64       // log switches per hour by ARCHIVE LOG
	lasts              time.Duration // lifetime of a BSDS entry, if capacity and rate are known
	endless            bool
	oldest             string // the oldest backup that a recovery needs
	age                time.Duration
	aged               bool
}

// known tells whether lasts can be said.
func (s supply) known() bool { return s.Capacity.Known && s.RateKnown }

// supplyOf works it out for a member.
func (v *groupView) supplyOf(member string) supply {
	var s supply
	s.oldest, s.age, s.aged = v.oldestBackup(member)
	m, ok := v.group.Member(member)
	if !ok {
		return s
	}
	s.ArchiveRate = logmap.ArchiveRateOf(m, v.group.Observed)
	s.own = float64(v.request.Config.Int(switchesSetting)) / 24
	s.PerHour += s.own
	s.lasts, ok = s.Lifetime()
	s.endless = !ok
	return s
}

// oldestBackup gives the oldest backup that counts for a member: of its page sets,
// or of a structure, which needs the logs of all members.
func (v *groupView) oldestBackup(member string) (name string, age time.Duration, known bool) {
	older := func(text string, since time.Duration) {
		if since = max(since, 0); !known || since > age {
			name, age, known = text, since, true
		}
	}
	notes, _ := v.group.PageSetNotes(member, rulesOf(v.request).Most())
	for _, n := range notes {
		if !v.group.Observed.IsZero() {
			older(fmt.Sprintf("page set backup (note %s of %s)", n.ID, n.At.Format(time.RFC3339)), v.group.Observed.Sub(n.At))
		}
	}
	for _, s := range v.group.Structures {
		if can, _ := s.Recoverable(); can && s.Backup.Taken() && !s.Backup.EndedAt.IsZero() && !v.group.Now.IsZero() {
			older(fmt.Sprintf("backup of %s (%s)", s.Name, s.Backup.EndedAt), v.group.Now.Sub(s.Backup.EndedAt.Time))
		}
	}
	return name, age, known
}

// supplyFindings warns where an inventory lasts for less than twice the age of the
// oldest backup, and is critical where that is already longer than it lasts.
func (v *groupView) supplyFindings(member string, s supply) []finding.Finding {
	switch m, ok := v.group.Member(member); {
	case ok && m.Status.Down(): // it writes no archive logs
		return nil
	case !s.known():
		return []finding.Finding{v.say(finding.NotChecked, "%s: how long its inventory of archive logs lasts is not known: %s", member, s.lacks())}
	case s.endless || !s.aged || s.lasts >= 2*s.age:
		return nil
	}
	severity := finding.Warning
	if s.lasts < s.age {
		severity = finding.Critical
	}
	return []finding.Finding{v.weighed(severity, finding.InventoryShort,
		"%s: its BSDS has room for %d archives of a copy; at %s, it forgets each after %s, and the oldest backup that needs it is %s old: %s",
		member, s.Capacity.Value, s.rateText(), recoverypoint.Age(s.lasts), recoverypoint.Age(s.age), s.oldest)}
}

// lacks says what is missing for an estimate.
func (s supply) lacks() string {
	if !s.Capacity.Known {
		return "DISPLAY LOG of it does not tell MAXARCH"
	}
	return "its BSDS was not read, or tells no times"
}

// rateText says how many archives come, and how many of these are ours.
func (s supply) rateText() string {
	return fmt.Sprintf("%s archives a day, %s of them by ARCHIVE LOG of the site", perDay(s.PerHour), perDay(s.own))
}

// perDay writes a rate by the day, which of a quiet member is still a number.
func perDay(perHour float64) string { return fmt.Sprintf("%.4g", perHour*24) }

// lastsText says for how long an archive is remembered.
func (s supply) lastsText() string {
	switch {
	case !s.known():
		return "not known: " + s.lacks()
	case s.endless:
		return "no archive is made"
	}
	return cmp.Or(recoverypoint.Age(s.lasts), "0s")
}
