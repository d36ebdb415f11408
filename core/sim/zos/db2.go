package zos

import (
	"fmt"
	"slices"
)

// This file simulates the members' connections to Db2, and the definitions of shared
// queues that Db2 holds.

// The names of the simulated Db2 subsystem and of its data-sharing group.
const (
	DB2Subsystem        = "DB2P"
	DB2DataSharingGroup = "DSGP"
)

// db2Running reports whether a job or a query can connect to Db2.
func (g *Group) db2Running() bool {
	return g.Spec.IsGroup() && (len(g.Members) == 0 || slices.ContainsFunc(g.Members, func(m *member) bool { return !m.DB2Down }))
}

// insertQueueRow records a shared queue in CSQ.OBJ_B_QUEUE. It assigns a list header to a
// queue that has none.
func (s *structure) insertQueueRow(q *queue) {
	if q.ListHeader == 0 {
		for _, other := range s.Queues {
			q.ListHeader = max(q.ListHeader, other.ListHeader)
		}
		q.ListHeader++
	}
	if s.QueueRows == nil {
		s.QueueRows = map[int]string{}
	}
	s.QueueRows[q.ListHeader] = q.Name
}

func (q *queue) definedInDB2() bool { return q.structure.QueueRows[q.ListHeader] == q.Name }

// DeleteQueueRow deletes the definition of a shared queue from Db2, as restoring an older
// copy of Db2 would. The queue and its messages stay in the structure, and can be used
// again after DEFINE QLOCAL.
func (g *Group) DeleteQueueRow(name string) error {
	return g.update(func() error {
		for _, s := range g.Structures {
			if q := s.Queues[name]; q != nil && q.definedInDB2() {
				delete(s.QueueRows, q.ListHeader)
				return nil
			}
		}
		return fmt.Errorf("%w: %s has no shared queue %s; DISPLAY QLOCAL(*) lists the queues", ErrInvalid, g.Spec.Name, name)
	})
}
