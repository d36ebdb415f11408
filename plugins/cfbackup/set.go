package cfbackup

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
)

// complete tells whether the run backs up every structure that can be: a recovery
// set is made when all backups are done, and not before ("Alternative site
// recovery", step 3).
func (v view) complete(c choice) bool {
	some := false
	for _, p := range c.structures {
		switch p.course {
		case backUp:
			some = true
		case cannot:
		default:
			return false
		}
	}
	return some
}

// archivable gives the members whose logs can be archived now: ARCHIVE LOG is
// refused on the last active log that is free, and does nothing good to a log that
// is suspended (CSQJ319I, trap 34).
func (v view) archivable() []zos.Member {
	return slices.DeleteFunc(slices.Clone(v.group.Members), func(m zos.Member) bool { return unarchivable(m) != "" })
}

// unarchivable tells why the log of a member can't be archived now.
func unarchivable(m zos.Member) string {
	switch log := m.Log; {
	case m.Status != zos.MemberActive:
		return fmt.Sprintf("%s is %s", m.Name, m.Status)
	case m.CommandServer != zos.Yes:
		return "its command server did not answer"
	case !log.Known || !log.ToOffload.Known || !log.Total.Known:
		return "the state of its log is not known"
	case log.Suspended == zos.Yes:
		return "its log is suspended"
	case onLastLog(&m):
		return fmt.Sprintf("its active log is the last one that is free: %d of %d are not archived yet (CSQJ319I)", log.ToOffload.Value, log.Total.Value)
	}
	return ""
}

// recoverySet is what was shipped to another site, as far as notes tell: page sets,
// archive logs, and the table of backups with its rows of that time.
type recoverySet struct {
	valid answer
	why   string

	shipped map[string]zos.Note // the newest of each member
	copied  time.Time           // when the oldest of them was made, and the table with it
	needs   bsds.LRSN           // from which the backups in that table need logs
}

// shippedSet judges the set that was shipped last. The backups in it are of no use
// once logs are gone that they need, since newer backups let them go: then table and
// archives have to be copied again (case 59, trap 14). False when none was noted.
func (v view) shippedSet() (recoverySet, bool) {
	set := recoverySet{shipped: map[string]zos.Note{}}
	pageSets := map[string][]zos.Note{}
	for _, n := range v.group.Notes {
		switch {
		case n.Kind == zos.NotePageSets:
			pageSets[n.On] = append(pageSets[n.On], n)
		case n.Kind == zos.NoteShipped && n.Position != "" && n.At.After(set.shipped[n.On].At):
			set.shipped[n.On] = n
		}
	}
	var d doubts
	for _, member := range slices.Sorted(maps.Keys(set.shipped)) {
		n := set.shipped[member]
		if set.copied.IsZero() || n.At.Before(set.copied) {
			set.copied = n.At
		}
		switch lrsn, err := n.LRSN(); {
		case err != nil && !errors.Is(err, zos.ErrNoLRSN):
			d.say(notKnown, "%s of %s: %v", n, n.On, err)
		case err == nil && (!set.needs.Known() || lrsn.Before(set.needs)):
			set.needs = lrsn
		}
	}
	if len(set.shipped) == 0 {
		return set, false
	}
	if !set.needs.Known() {
		d.say(notKnown, "the notes give no LRSN from which the backups need logs (lrsn=)")
	}
	for i := range v.group.Members {
		set.member(&v.group.Members[i], pageSets, &d)
	}
	set.valid, set.why = d.answer(), strings.Join(append(d.against, d.open...), "; ")
	return set, true
}

// member looks whether what the set needs of a member is there.
func (s *recoverySet) member(m *zos.Member, pageSets map[string][]zos.Note, d *doubts) {
	note, ok := s.shipped[m.Name]
	if !ok {
		d.say(notKnown, "nothing of %s is noted as shipped", m.Name)
		return
	}
	if !slices.ContainsFunc(pageSets[m.Name], func(n zos.Note) bool { return !n.At.After(note.At) }) {
		d.say(notKnown, "no page set backup of %s from before is noted", m.Name)
	}
	if m.BSDS == nil {
		d.say(notKnown, "the BSDS of %s was not read", m.Name)
		return
	}
	log := logmap.New(m)
	if from, err := bsds.ParseRBA(note.Position); err != nil {
		d.say(notKnown, "the note of %s gives no RBA: %q", m.Name, note.Position)
	} else {
		a := log.FromRBA(from)
		d.say(answerOf(a.State), "the log of %s from %s on: %s", m.Name, from, a.Reason)
	}
	if s.needs.Known() {
		a := log.FromLRSN(s.needs)
		d.say(answerOf(a.State), "the log of %s: %s", m.Name, a.Reason)
	}
}
