package zossim

import (
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/internal/fsys"
)

// BackUpPageSets copies the page set of the named member, or of all members, to another disk.
// The backup of an active member is fuzzy; see [PageSetCopy].
func (g *Group) BackUpPageSets(name string, backup fsys.FS) error {
	if err := backup.MkdirAll(dasdDir); err != nil {
		return err
	}
	return g.updateMembers(name, func(m *member) error {
		return copyDataSet(g.disk, m.pageSetName(), backup, m.pageSetName())
	})
}

// RestorePageSets replaces the page set of the named member, or of all members, with the copy
// that [Group.BackUpPageSets] made. The next restart reads the log from the RBA in that copy.
func (g *Group) RestorePageSets(name string, backup fsys.FS) error {
	if g.Active(name) {
		return fmt.Errorf("%s is active: stop it first (STOP QMGR)", name)
	}
	return g.updateMembers(name, func(m *member) error {
		return errors.Join(copyDataSet(backup, m.pageSetName(), g.disk, m.pageSetName()), g.disk.SyncDir(dasdDir))
	})
}

// PrivateMessages returns the committed persistent messages on each private queue of a member.
func (g *Group) PrivateMessages(name string) (map[string][]engine.Message, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	m := g.member(name)
	if m == nil || !m.active() {
		return nil, fmt.Errorf("%s is not an active queue manager", name)
	}
	queues := map[string][]engine.Message{}
	for _, q := range m.Queues {
		for _, msg := range q.Messages {
			if msg.PutBy != 0 || !msg.Persistent {
				continue
			}
			content, err := msg.toEngineMessage(m)
			if err != nil {
				return nil, err
			}
			queues[q.Name] = append(queues[q.Name], content)
		}
	}
	return queues, nil
}
