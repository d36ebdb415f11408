package zossim

import (
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// Status summarizes the state of a group.
type Status struct {
	Members    []MemberStatus    `json:"members"`
	Structures []StructureStatus `json:"structures,omitempty"`
	// RecoveryBytes is the number of log bytes that restarts and RECOVER CFSTRUCT have read
	// since the group was opened.
	RecoveryBytes int64 `json:"-"`
}

// MemberStatus describes a queue manager, its log and its private queues.
type MemberStatus struct {
	Name       string           `json:"name"`
	State      zos.MemberStatus `json:"state"`
	LogBytes   uint64           `json:"log_bytes"`   // bytes logged since the member was created
	RestartRBA uint64           `json:"restart_rba"` // log position from which a restart would read
	Archives   int              `json:"archives"`    // number of archive logs that the bootstrap data set lists
	QueueStatus
	UnitsOfWork      int       `json:"units_of_work"`
	OldestUnitOfWork time.Time `json:"oldest_unit_of_work,omitzero"`
}

// StructureStatus describes a coupling facility structure and its shared queues.
type StructureStatus struct {
	Name        string     `json:"name"`
	State       zos.Status `json:"state"`
	PercentUsed int64      `json:"percent_used"`
	QueueStatus
	BackupMember string       `json:"backup_member,omitempty"` // the member that ran the last backup
	BackupTime   time.Time    `json:"backup_time,omitzero"`
	SCM          SCMStatus    `json:"scm,omitzero"`
	DataSets     []SMDSStatus `json:"data_sets,omitempty"`
}

// QueueStatus counts queues and their committed messages.
type QueueStatus struct {
	Queues        int `json:"queues"`
	Messages      int `json:"messages"`
	NonPersistent int `json:"non_persistent"`
}

// SMDSStatus describes a shared message data set.
type SMDSStatus struct {
	Name        string `json:"name"`
	Bytes       int64  `json:"bytes"`
	Extents     int    `json:"extents"`
	PercentUsed int    `json:"percent_used"`
	Failed      bool   `json:"failed,omitempty"`
}

// Status returns the current state.
func (g *Group) Status() Status {
	g.mu.Lock()
	defer g.mu.Unlock()
	zone := g.now().Location()
	status := Status{RecoveryBytes: g.recoveryBytes}
	for _, m := range g.Members {
		units := m.units()
		ms := MemberStatus{
			Name: m.Name, State: m.Status, LogBytes: m.EndRBA, RestartRBA: m.RestartRBA, Archives: len(m.log.bsds.Archives),
			QueueStatus: countMessages(m.Queues), UnitsOfWork: len(units),
		}
		if len(units) > 0 {
			ms.OldestUnitOfWork = lrsnTime(units[0].ID).In(zone)
		}
		status.Members = append(status.Members, ms)
	}
	for _, s := range g.sortedStructures() {
		ss := StructureStatus{Name: s.Name, State: s.status(), PercentUsed: s.percentUsed(), QueueStatus: countMessages(s.Queues), SCM: s.scmStatus()}
		if s.Backup != nil {
			ss.BackupMember = s.Backup.Member
			ss.BackupTime = s.Backup.Ended.In(zone)
		}
		for _, d := range s.DataSets {
			ss.DataSets = append(ss.DataSets, SMDSStatus{
				Name:        d.name(),
				Bytes:       d.Tracks * trackSize,
				Extents:     d.extentCount(),
				PercentUsed: d.percentUsed(),
				Failed:      d.failed(),
			})
		}
		status.Structures = append(status.Structures, ss)
	}
	return status
}

func countMessages(queues map[string]*queue) QueueStatus {
	status := QueueStatus{Queues: len(queues)}
	for _, q := range queues {
		for _, msg := range q.Messages {
			if msg.PutBy != 0 { // the put is not committed yet
				continue
			}
			status.Messages++
			if !msg.Persistent {
				status.NonPersistent++
			}
		}
	}
	return status
}

// Active reports whether the named member is active. If name is the name of the group, it
// reports whether any member is active.
func (g *Group) Active(name string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if m := g.member(name); m != nil {
		return m.active()
	}
	return g.anyMember() != nil
}
