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

// A recovery set is what a disaster recovery site needs to restore a group: page set
// backups, archive logs that include a backup of every structure, and a copy of the Db2
// table in which MQ records those backups. The operator sends (ships) the set to that
// site and records this with "mqhk note shipped".
//
// This file checks whether a run can create a set, and whether the last shipped set is
// still valid. The BSDS is a member's list of its log data sets. An RBA is a byte
// position in one member's log, and an LRSN is a time-based position that is valid in the
// logs of all members.

// backsUpAll reports whether the run backs up every recoverable structure. A recovery set
// requires this (IBM's "Alternative site recovery", step 3).
func (pl planner) backsUpAll(sched schedule) bool {
	hasBackup := false
	for _, plan := range sched.structures {
		switch plan.disposition {
		case backUp:
			hasBackup = true
		case notRecoverable: // needs no backup
		default:
			return false
		}
	}
	return hasBackup
}

// archivableMembers returns the members whose logs can be archived now. ARCHIVE LOG is
// refused on the last free active log (CSQJ319I) and is of no use while logging is
// suspended.
func (pl planner) archivableMembers() []zos.Member {
	return slices.DeleteFunc(slices.Clone(pl.group.Members), func(m zos.Member) bool { return whyNotArchivable(m) != "" })
}

// whyNotArchivable returns why a member's log cannot be archived now, or "".
func whyNotArchivable(m zos.Member) string {
	switch log := m.Log; {
	case m.Status != zos.MemberActive:
		return fmt.Sprintf("%s is %s", m.Name, m.Status)
	case m.CommandServer != zos.Yes:
		return "its command server is not responding"
	case !log.Known || !log.ToOffload.Known || !log.Total.Known:
		return "the state of its log is unknown"
	case log.Suspended == zos.Yes:
		return "its log is suspended"
	case onLastLog(&m):
		return fmt.Sprintf("it is on its last free active log: %d of %d are not archived yet (CSQJ319I)", log.ToOffload.Value, log.Total.Value)
	}
	return ""
}

// recoverySet describes the page sets, archive logs and Db2 backup table that were
// shipped to another site, according to the notes.
type recoverySet struct {
	logsAvailable answer // whether the logs that the shipped backups need are still available
	reason        string // why logsAvailable is not yes

	shippedNotes  map[string]zos.Note // the newest "shipped" note of each member
	tableCopiedAt time.Time           // when the backup table was copied: the time of the oldest of those notes
	fromLRSN      bsds.LRSN           // the position from which the shipped backups need the members' logs
}

// shippedSet checks the last shipped recovery set. It returns false if no note records a
// shipment. A set becomes invalid when newer backups allow logs to be deleted that the
// shipped backups still need. The operator must then ship a new set.
func (pl planner) shippedSet() (recoverySet, bool) {
	set := recoverySet{shippedNotes: map[string]zos.Note{}}
	pageSetNotes := map[string][]zos.Note{}
	// n.On is the name of the member or group that a note is about.
	for _, n := range pl.group.Notes {
		switch {
		case n.Kind == zos.NotePageSets:
			pageSetNotes[n.On] = append(pageSetNotes[n.On], n)
		case n.Kind == zos.NoteShipped && n.Position != "" && n.At.After(set.shippedNotes[n.On].At):
			set.shippedNotes[n.On] = n
		}
	}
	var problems problemList
	// Find the oldest time and the oldest LRSN among the shipped notes.
	for _, member := range slices.Sorted(maps.Keys(set.shippedNotes)) {
		n := set.shippedNotes[member]
		if set.tableCopiedAt.IsZero() || n.At.Before(set.tableCopiedAt) {
			set.tableCopiedAt = n.At
		}
		switch lrsn, err := n.LRSN(); {
		case err != nil && !errors.Is(err, zos.ErrNoLRSN):
			problems.add(notKnown, "%s of %s: %v", n, n.On, err)
		case err == nil && (!set.fromLRSN.Known() || lrsn.Before(set.fromLRSN)):
			set.fromLRSN = lrsn
		}
	}
	if len(set.shippedNotes) == 0 {
		return set, false
	}
	if !set.fromLRSN.Known() {
		problems.add(notKnown, "the notes do not give the LRSN from which logs are needed (lrsn=)")
	}
	for i := range pl.group.Members {
		set.checkMember(&pl.group.Members[i], pageSetNotes, &problems)
	}
	set.logsAvailable, set.reason = problems.answer(), strings.Join(append(problems.failures, problems.unknowns...), "; ")
	return set, true
}

// checkMember checks that a member's part of the set is available: a page set backup from
// before the shipment, and the log from both the RBA in the member's note and the set's
// LRSN onwards. pageSetNotes holds, by member, the notes that record page set backups.
func (s *recoverySet) checkMember(m *zos.Member, pageSetNotes map[string][]zos.Note, problems *problemList) {
	note, ok := s.shippedNotes[m.Name]
	if !ok {
		problems.add(notKnown, "there is no shipped note for %s", m.Name)
		return
	}
	if !slices.ContainsFunc(pageSetNotes[m.Name], func(n zos.Note) bool { return !n.At.After(note.At) }) {
		problems.add(notKnown, "no earlier page set backup of %s is noted", m.Name)
	}
	if m.BSDS == nil {
		problems.add(notKnown, "the BSDS of %s was not read", m.Name)
		return
	}
	log := logmap.New(m)
	if from, err := bsds.ParseRBA(note.Position); err != nil {
		problems.add(notKnown, "the note of %s gives no RBA: %q", m.Name, note.Position)
	} else {
		availability := log.CheckFromRBA(from)
		problems.add(answerOf(availability.State), "the log of %s from %s: %s", m.Name, from, availability.Reason)
	}
	if s.fromLRSN.Known() {
		availability := log.CheckFromLRSN(s.fromLRSN)
		problems.add(answerOf(availability.State), "the log of %s: %s", m.Name, availability.Reason)
	}
}
