package zossim

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// SetConnectivity cuts or restores the link from a member, or from all members, to the
// named structure, which may be CSQ_ADMIN.
func (g *Group) SetConnectivity(name, structure string, connected bool) error {
	return g.updateMembers(name, func(m *member) error {
		if !slices.Contains(g.structureNames(), structure) {
			return fmt.Errorf("%w: %s has no structure %s; DISPLAY CFSTATUS(*) lists them", ErrInvalid, g.Spec.Name, structure)
		}
		if connected == m.reaches(structure) {
			return nil
		}
		g.updateAllocation(structure, func(a *allocation) {
			if connected {
				delete(a.Unreachable, m.Name)
			} else {
				a.Unreachable = addToSet(a.Unreachable, m.Name)
			}
		})
		switch {
		case !m.active():
		case connected:
			m.issue("CSQE005I", "Structure %s connected as %s", structure, m.connectionName())
			m.connectStructures()
			g.retryAutoRecovery()
		default:
			return m.loseConnectivity(structure)
		}
		return nil
	})
}

// reaches reports whether the member has connectivity to the named structure.
func (m *member) reaches(structure string) bool {
	return !m.group.Allocations[structure].Unreachable[m.Name]
}

// canUse reports whether the member has the connectivity that work on s needs.
func (m *member) canUse(s *structure) bool {
	return m.reaches(s.Name) && m.reaches(zos.AdminStructure)
}

// tolerates reports whether the member stays active without the named structure. The
// queue manager's CFCONLOS applies to the administration structure and to structures with
// CFCONLOS(ASQMGR). Below CFLEVEL(5), a structure has no CFCONLOS and is never tolerated.
func (m *member) tolerates(structure string) bool {
	action := "ASQMGR"
	if s := m.group.Structures[structure]; s != nil {
		action = s.ConLoss
	}
	return action == "TOLERATE" || action == "ASQMGR" && m.ConLoss == "TOLERATE"
}

// loseConnectivity ends the member, or stops its work on the structures that it can no
// longer use. In both cases its units of work on them are backed out, unless in doubt.
//
// The attribute CFCONLOS decides whether the member ends or tolerates the loss. The
// structure keeps its content.
func (m *member) loseConnectivity(structure string) error {
	m.issue("CSQE007I", "EEPLLOSSCONN event received for structure %s connection name %s", structure, m.connectionName())
	if !m.tolerates(structure) {
		m.abend(reasonConnectivity)
		return nil
	}
	m.issue("CSQE006I", "Structure %s connection name %s disconnected", structure, m.connectionName())
	err := m.force()
	for _, s := range m.group.sortedStructures() {
		if m.canUse(s) {
			continue
		}
		for _, u := range m.group.unitsUsing(s) {
			if u.Member == m.Name && !u.InDoubt {
				backoutErr := m.backOut(u)
				if err == nil {
					err = backoutErr
				}
			}
		}
		if s.Task != nil && s.Task.Member == m.Name {
			s.abortBackup(reasonFailed)
		}
	}
	return err
}
