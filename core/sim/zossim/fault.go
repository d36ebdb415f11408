package zossim

import (
	"fmt"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// updateMembers calls fn for the named member, or for all members if name is the name of
// the group.
func (g *Group) updateMembers(name string, fn func(*member) error) error {
	return g.update(func() error {
		if g.member(name) == nil && name != g.Spec.Name {
			return fmt.Errorf("%w: %s has no member %s", ErrInvalid, g.Spec.Name, name)
		}
		for _, m := range g.Members {
			if name != m.Name && name != g.Spec.Name {
				continue
			}
			if err := fn(m); err != nil {
				return err
			}
		}
		return nil
	})
}

// Crash ends a member, or all members, abnormally. The coupling facility, whose
// structures hold the group's shared queues, survives.
func (g *Group) Crash(name string) error {
	return g.updateMembers(name, func(m *member) error {
		if m.active() {
			m.crash()
		}
		return nil
	})
}

// SetDB2 connects a member, or all members, to Db2 or disconnects them.
func (g *Group) SetDB2(name string, available bool) error {
	if !g.Spec.IsGroup() {
		return fmt.Errorf("%w: %s is not in a queue-sharing group and does not use Db2", ErrInvalid, name)
	}
	return g.updateMembers(name, func(m *member) error {
		m.DB2Down = !available
		if available {
			m.issue("CSQ5001I", "CSQ5CONN Connected to DB2 DB2P")
		} else {
			m.issue("CSQ5019I", "CSQ5DISC Disconnected from DB2 DB2P")
		}
		return nil
	})
}

// SetOffload stops or resumes log offload (the archiving of full active logs) on a member
// or on all members. Without offload the active logs fill up.
func (g *Group) SetOffload(name string, running bool) error {
	return g.updateMembers(name, func(m *member) error {
		m.OffloadStopped = !running
		if !m.active() {
			return nil
		}
		return m.log.offload()
	})
}

// SetPageSetOnline takes a page set without queues offline, or brings it back.
func (g *Group) SetPageSetOnline(name string, online bool) error {
	return g.updateMembers(name, func(m *member) error {
		if !m.active() {
			return fmt.Errorf("%w: %s is not active", ErrInvalid, m.Name)
		}
		if online {
			return m.recoverOfflinePageSet()
		}
		if m.OfflineRBA == 0 {
			m.OfflineRBA = max(m.RestartRBA, 1) // 0 means that the page set is online
		}
		m.issue("CSQI005I", "CSQIECUR PAGE SET 9 OFFLINE. RECOVERY RBA = %s", rbaOf(m.OfflineRBA))
		return m.checkpoint()
	})
}

// recoverOfflinePageSet reads the log that was written while the page set was offline. If
// some of it is missing, the page set stays offline.
func (m *member) recoverOfflinePageSet() error {
	if m.OfflineRBA == 0 {
		return nil
	}
	if err := m.force(); err != nil {
		return err
	}
	ranges, err := m.log.rangesFromRBA(m.OfflineRBA)
	if err == nil {
		reader := &logReader{log: m.log, ranges: ranges, rba: m.OfflineRBA}
		err = mergeLogs([]*logReader{reader}, func(*member, *record) {}) // it has no queues to update
	}
	if err != nil {
		return fmt.Errorf("page set 9 of %s stays offline until its log is restored: %w", m.Name, err)
	}
	m.OfflineRBA = 0
	return nil
}

// HangBackups keeps the structure backups (BACKUP CFSTRUCT) that a member, or any member,
// takes from finishing until the member is restarted.
func (g *Group) HangBackups(name string) error {
	return g.updateMembers(name, func(m *member) error {
		m.BackupsHang = true
		return nil
	})
}

func (g *Group) updateStructure(name string, fn func(*structure) error) error {
	return g.update(func() error {
		if g.Structures[name] == nil {
			return fmt.Errorf("%w: %s has no structure %s; DISPLAY CFSTRUCT(*) lists them", ErrInvalid, g.Spec.Name, name)
		}
		return fn(g.Structures[name])
	})
}

// FailStructure discards the content of a structure, as a coupling facility failure does.
// The name may be CSQ_ADMIN, the administration structure.
func (g *Group) FailStructure(name string) error {
	if name == zos.AdminStructure && g.Spec.IsGroup() {
		return g.update(g.failAdminStructure)
	}
	return g.updateStructure(name, func(s *structure) error {
		if s.failed() {
			return fmt.Errorf("%w: structure %s has already failed", ErrInvalid, name)
		}
		return s.fail()
	})
}

// updateDataSets calls fn for each shared message data set (SMDS) of a structure. These
// data sets hold message data that is not stored in the structure itself.
func (g *Group) updateDataSets(structureName string, fn func(*smds)) error {
	return g.updateStructure(structureName, func(s *structure) error {
		if len(s.DataSets) == 0 {
			return fmt.Errorf("%w: structure %s has no shared message data sets", ErrInvalid, s.Name)
		}
		for _, d := range s.DataSets {
			fn(d)
		}
		return nil
	})
}

// FillVolumes simulates full disk volumes, so that the next expansion of each shared
// message data set of the structure fails.
func (g *Group) FillVolumes(structureName string) error {
	return g.updateDataSets(structureName, func(d *smds) { d.VolumesFull = true })
}

// AddVolume undoes [Group.FillVolumes] and adds an empty volume to each shared message
// data set of the structure, up to the z/OS limit of 59 volumes.
func (g *Group) AddVolume(structureName string) error {
	return g.updateDataSets(structureName, func(d *smds) {
		d.VolumesFull = false
		if len(d.Extents) < maxVolumes { // Extents has one count per volume
			d.Extents = append(d.Extents, 0)
		}
	})
}
