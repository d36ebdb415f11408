package zossim

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
)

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

// noDB2 reports whether the member is without a connection to Db2.
func (m *member) noDB2() bool { return m.DB2Down || m.DB2Suspended }

// suspendDB2 runs SUSPEND QMGR FACILITY(DB2) and RESUME QMGR FACILITY(DB2).
func (m *member) suspendDB2(c *mqscsim.Call) error {
	c.RequireNoName()
	c.Choice("FACILITY", "", "DB2")
	if c.Err != nil {
		return c.Err
	}
	m.DB2Suspended = c.Verb == "SUSPEND"
	id, text := m.db2Suspension()
	m.addReply(c, id, "%s", text)
	m.writeSyslog(id, text)
	if m.DB2Suspended {
		m.issue("CSQ5019I", "CSQ5DISC Disconnected from DB2 %s", DB2Subsystem)
	}
	return nil
}

// db2Suspension returns the message that says whether the connection is suspended. Real
// output has the two names in this order, although the text suggests the opposite.
func (m *member) db2Suspension() (id, text string) {
	text = DB2DataSharingGroup + " Connection to DB2 in data-sharing group " + DB2Subsystem
	if m.DB2Suspended {
		return "CSQ5032I", text + " is suspended"
	}
	return "CSQ5033I", text + " is resumed"
}

// db2Report returns the lines about Db2 that end the reply to a valid DISPLAY command: a
// suspended connection, or the orphaned messages, which IBM calls obsolete.
func (m *member) db2Report(cmd *mqscsim.Call) ([]string, error) {
	if cmd.Object() == "SYSTEM" && m.DB2Suspended {
		id, text := m.db2Suspension()
		return []string{id + " " + m.prefix() + " " + text}, nil
	}
	if wanted, _ := cmd.Get("OBSMSGS"); !slices.Contains(wanted, "YES") {
		return nil, nil
	}
	rows, err := m.group.db2Rows()
	var lines []string
	for _, row := range rows {
		if row.Queue == "" {
			lines = append(lines, "LEID "+row.LEID)
		}
	}
	if len(lines) == 0 {
		return nil, err
	}
	title := fmt.Sprintf("CSQ5103I %s Obsolete messages in DB2 for group %s", m.prefix(), m.group.Spec.Name)
	return slices.Concat([]string{title}, slices.Compact(lines), []string{"End of messages report"}), err
}
