package zossim

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// ErrAdminIncomplete is returned for work on a shared queue while a partition of the
// administration structure is missing. IBM MQ suspends such a call instead.
var ErrAdminIncomplete = errors.New("the call would wait: the administration structure is not rebuilt (CSQE031I); start the members whose data is missing")

// adminComplete reports whether the administration structure has all its partitions.
func (g *Group) adminComplete() bool {
	return !slices.ContainsFunc(g.Members, func(m *member) bool { return m.UnitsUnknown })
}

// failAdminStructure discards all partitions. The active members stay up and rebuild
// them. Units of work that are not in doubt survive, because they belong to an active
// member, which has them in memory.
//
// The administration structure has one partition per member, which holds the member's
// units of work. It has no backup: a lost partition ([member.UnitsUnknown]) is rebuilt
// from its member's log. See the IBM topic "Shared queue recovery".
func (g *Group) failAdminStructure() error {
	if err := g.forceAll(); err != nil {
		return err
	}
	maps.DeleteFunc(g.Units, func(_ uint64, u *unit) bool { return u.InDoubt })
	for _, m := range g.Members {
		m.UnitsUnknown = true
	}
	for _, m := range g.Members {
		if !m.active() {
			continue
		}
		m.issue("CSQE007I", "EEPLSTRFAILURE event received for structure %s connection name %s", zos.AdminStructure, m.connectionName())
		m.issue("CSQE018I", "Admin structure data building started")
		if err := m.rebuildPartition(m); err != nil {
			m.reportLogError(m, err)
			m.crash() // its next checkpoint would lose the units of work that are in doubt
			continue
		}
		m.issue("CSQE019I", "Admin structure data building completed")
	}
	if m := g.anyMember(); m != nil {
		m.rebuildPeers()
	}
	return nil
}

// rebuildPeers rebuilds the missing partitions of the stopped members, as IBM MQ does
// since version 7.0.1. A partition that cannot be rebuilt stays missing until the next
// start of a member.
func (m *member) rebuildPeers() {
	for _, peer := range m.group.Members {
		if !peer.UnitsUnknown {
			continue
		}
		m.issue("CSQE036I", "Admin structure data building started for %s", peer.Name)
		if err := m.rebuildPartition(peer); err != nil {
			m.reportLogError(peer, err)
			m.issue("CSQE031I", "Admin structure data from %s incomplete", peer.Name)
			continue
		}
		m.issue("CSQE037I", "Admin structure data building completed for %s", peer.Name)
	}
}

// rebuildPartition has m read the BSDS and the log of owner, from the restart RBA of the
// last checkpoint, to find the owner's in-doubt units of work.
func (m *member) rebuildPartition(owner *member) error {
	if owner.NoXCFEntry { // APAR PH64232
		return errNoXCFEntry
	}
	log, err := owner.log.forRecovery()
	if err != nil {
		return err
	}
	var from uint64
	if all := log.bsds.Checkpoints; len(all) > 0 {
		last := all[len(all)-1]
		from = cmp.Or(last.Restart, last.Start)
	}
	ranges, err := log.rangesFromRBA(from)
	if err != nil {
		return err
	}
	r := newReplay()
	if err := mergeLogs([]*logReader{{log: log, ranges: ranges, rba: from}}, func(_ *member, rec *record) { r.apply(rec) }); err != nil {
		return err
	}
	maps.Copy(m.group.Units, r.inDoubt)
	owner.UnitsUnknown = false
	return nil
}
