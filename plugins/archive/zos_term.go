package archive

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
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// ending is when a need is expected to end.
type ending struct {
	need  recovery.Need
	after time.Duration // from now on; with until empty nobody can say
	until string        // what ends it: "the next backup of the structures"
}

// term is until when the pieces of a log are needed: what is needed by several
// needs is so until the last of them ends. By where they begin.
type term []ending

// notedBy begins the source of a need that somebody noted.
const notedBy = "note "

// termOf works out when the needs of a log end. Those of structures end with their
// next backups; that of a page set backup when so many newer ones are noted as the
// site keeps. Units of work, holds and recovery sets end when somebody ends them.
func (v *groupView) termOf(log *archives.Log) term {
	var t term
	for _, n := range log.Inventory.Needs {
		e := ending{need: n}
		if n.Kind == recovery.Structure {
			e.after, e.until = v.request.Config.Duration(structuresSetting), "the next backup of the structures"
		}
		t = append(t, e)
	}
	slices.SortStableFunc(t, func(a, b ending) int { return cmp.Compare(a.need.From, b.need.From) })
	kept := rulesOf(v.request).Most()
	if kept == 0 {
		return t
	}
	newer, last := 0, recovery.Position(0)
	for i := range slices.Backward(t) {
		e := &t[i]
		if e.need.Kind != recovery.PageSet || !strings.HasPrefix(e.need.Source, notedBy) {
			continue
		}
		if last != 0 && e.need.From != last { // notes of one place are of one backup
			newer++
		}
		last = e.need.From
		more := max(kept-newer, 1)
		e.after = time.Duration(more) * v.request.Config.Duration(pageSetsSetting)
		e.until = fmt.Sprintf("%d more page set backups are noted", more)
	}
	return t
}

// covering gives the need of those that cover a place which ends last; one whose
// end nobody can say ends after all others. False: nothing needs it.
func (t term) covering(to recovery.Position) (ending, bool) {
	var last ending
	found := false
	for _, e := range t {
		switch {
		case e.need.From > to:
			return last, found
		case !found, last.until != "" && (e.until == "" || e.after > last.after):
			last, found = e, true
		}
	}
	return last, found
}

// notice is for how long ahead an expiration is told where nobody can say when the
// need ends.
const notice = 7 * day

// lapse is a piece of log that may be deleted before its need ends.
type lapse struct {
	name string
	on   time.Time // the day, by the local clock
	ends ending
	soon bool // at the next backup it may be gone
}

// lapses gives the pieces of a log that are needed and expire early. A piece lasts
// as long as that copy of it that lasts longest.
func (v *groupView) lapses(log *archives.Log, t term) []lapse {
	now := v.group.Now.Time
	if now.IsZero() {
		return nil
	}
	var list []lapse
	for i := range log.DataSets {
		d := &log.DataSets[i]
		if !d.Needed || d.Copy < 1 || d.Other > i {
			continue // the other copy, which comes later in the line, speaks for both
		}
		on, expires := logmap.Expires(d.Entry)
		if d.Other >= 0 {
			other, too := logmap.Expires(log.DataSets[d.Other].Entry)
			expires = expires && too
			if other.After(on) {
				on = other
			}
		}
		if !expires {
			continue
		}
		ends, ok := t.covering(log.Inventory.Segments[i].To)
		within, next := notice, v.request.Config.Duration(pageSetsSetting)
		if ok && ends.until != "" {
			within = ends.after
		}
		if ok && ends.need.Kind == recovery.Structure {
			next = v.request.Config.Duration(structuresSetting)
		}
		if !on.After(now.Add(within)) {
			list = append(list, lapse{name: d.DataSet, on: on, ends: ends, soon: !on.After(now.Add(next))})
		}
	}
	return list
}

// expiryFindings tells of needed data sets that may be deleted too early: critical
// where that is before the next backup, when at the least they are still needed.
func (v *groupView) expiryFindings(log *archives.Log, t term) []finding.Finding {
	var found []finding.Finding
	all := v.lapses(log, t)
	for _, soon := range []bool{true, false} {
		list := slices.DeleteFunc(slices.Clone(all), func(l lapse) bool { return l.soon != soon })
		if len(list) == 0 {
			continue
		}
		first := slices.MinFunc(list, func(a, b lapse) int { return a.on.Compare(b.on) })
		severity := finding.Warning
		if soon {
			severity = finding.Critical
		}
		found = append(found, v.weighed(severity, finding.ArchiveExpiresEarly, "%s: %s that a recovery needs may be deleted early: %s from %s on; %s",
			log.Member, recoverypoint.Pieces(len(list), "range")+" of log", first.name, first.on.Format(time.DateOnly), v.neededUntil(first.ends)))
	}
	return found
}

// neededUntil says by what something is needed, and until when.
func (v *groupView) neededUntil(e ending) string {
	text := "it is needed by the " + wordOf(e.need)
	if e.until == "" {
		return text + ", of which nobody can say when it ends"
	}
	return fmt.Sprintf("%s until %s, about %s", text, e.until, v.group.Now.Add(e.after).Format("2006-01-02 15:04"))
}

// needWords name in a sentence what a range of log is needed for.
var needWords = map[recovery.NeedKind]string{
	recovery.Restart: "restart", recovery.UnitOfWork: "oldest unit of work", recovery.PageSet: "page set backup",
	recovery.Structure: "structures' backups", recovery.RecoverySet: "recovery set", recovery.Hold: "hold",
}

// wordOf names a need with where it can be checked.
func wordOf(n recovery.Need) string {
	word := cmp.Or(needWords[n.Kind], n.Kind.String()+" point")
	if n.Source == "" {
		return word
	}
	return word + " (" + n.Source + ")"
}
