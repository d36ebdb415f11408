package cfbackup

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
)

// backsUpAll reports whether the run backs up every recoverable structure. A recovery set
// requires this (IBM's "Alternative site recovery", step 3).
func (pl *planner) backsUpAll() bool {
	return len(pl.readiness) > 0 && !slices.ContainsFunc(pl.structures, func(plan structurePlan) bool {
		return plan.decision != backUp && plan.decision.needsBackups()
	})
}

// recoverySetFindings reports what is missing from the recovery set that was last shipped
// to another site, and from the one that this run creates.
func (pl *planner) recoverySetFindings() []finding.Finding {
	var found []finding.Finding
	if set, ok := pl.checkShippedSet(); ok && set.answer == no {
		found = append(found, pl.newFinding(finding.RecoverySetIncomplete, "shipped set", "%s", strings.Join(set.reasons, "; ")).
			WithSeverity(finding.Critical).WithRemedy("Create and ship a new recovery set; recovery from this one would fail."))
	}
	if !pl.config.Bool("recovery_set") {
		return found
	}
	if !pl.backsUpAll() {
		found = append(found, pl.newFinding(finding.RecoverySetIncomplete, "new set", "not every structure is backed up, so no logs are archived"))
	}
	for _, m := range pl.group.Members {
		if reason := whyNoArchiveLog(&m); reason != "" {
			found = append(found, pl.newFinding(finding.RecoverySetIncomplete, m.Name, "its log cannot be archived: %s", reason))
		}
	}
	return found
}

// checkShippedSet checks that the logs which the last shipped set needs still exist. Newer
// backups may have allowed them to be deleted. It returns false if no shipment is noted.
func (pl *planner) checkShippedSet() (readiness, bool) {
	shipped := map[string]agentstate.Note{} // the newest note of each member
	for _, n := range pl.group.Notes {
		if n.Kind == agentstate.Shipped && n.Position != "" && n.At.After(shipped[n.On].At) {
			shipped[n.On] = n
		}
	}
	r := readiness{answer: yes}
	if len(shipped) == 0 {
		return r, false
	}
	var oldest bsds.LRSN // the shipped structure backups need all logs from here
	for _, member := range slices.Sorted(maps.Keys(shipped)) {
		switch lrsn, err := shipped[member].LRSN(); {
		case err != nil && !errors.Is(err, agentstate.ErrNoLRSN):
			r.add(unknown, "%s of %s: %v", shipped[member], member, err)
		case err == nil && (!oldest.Known() || lrsn.Before(oldest)):
			oldest = lrsn
		}
	}
	if !oldest.Known() {
		r.add(unknown, "the notes do not give the LRSN from which logs are needed (lrsn=)")
	}
	for _, m := range pl.group.Members {
		note := shipped[m.Name]
		log := pl.logs.Members[m.Name]
		if !slices.ContainsFunc(pl.group.Notes, func(n agentstate.Note) bool {
			return n.Kind == agentstate.PageSetBackup && n.On == m.Name && !n.At.After(note.At)
		}) {
			r.add(unknown, "no earlier page set backup of %s is noted", m.Name)
		}
		if log == nil {
			r.add(unknown, "the BSDS of %s was not read", m.Name)
			continue
		}
		if from, err := bsds.ParseRBA(note.Position); err != nil {
			r.add(unknown, "no shipped note gives an RBA for %s", m.Name)
		} else {
			needed := log.CheckFromRBA(from)
			r.add(answerOf(needed.State), "the log of %s from %s: %s", m.Name, from, needed.Reason)
		}
		if oldest.Known() {
			needed := log.CheckFromLRSN(oldest)
			r.add(answerOf(needed.State), "the log of %s: %s", m.Name, needed.Reason)
		}
	}
	return r, true
}
