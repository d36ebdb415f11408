package cli

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// backToCopies takes the marks of a recovery set back to the newest backup of page sets.
// The set holds those copies, and structures that were backed up after them; by the time
// it is shipped DISPLAY USAGE has moved on from both (traps 12 and 14).
func (a *app) backToCopies(ctx context.Context, l *ledger.Ledger, group string, marks []memberMark) error {
	for i := range marks {
		m := &marks[i]
		kept, err := l.Notes(ctx, m.member)
		if err != nil {
			return ledgerFailed(err)
		}
		known := zos.Group{Observed: m.at, Notes: slices.Clone(m.notes)}
		for _, n := range kept {
			note := zos.Note{On: m.member, ID: strconv.FormatInt(n.ID, 10), Kind: string(n.Kind), At: n.At, Position: n.Position, Text: n.Text}
			if note.Of(group) {
				known.Notes = append(known.Notes, note)
			}
		}
		copies, _ := known.PageSetNotes(m.member, 1)
		if len(copies) == 0 {
			a.log.Warn("no page set backup is noted: the set gets the marks of today, which keep too little for older copies", "target", m.member)
		}
		for _, copied := range copies {
			if err := m.backTo(copied); err != nil {
				return &exitError{exitFailed, fmt.Errorf("nothing was noted of %s: %w", group, err)}
			}
		}
	}
	return nil
}

// backTo takes over the values of a note that are older.
func (m *memberMark) backTo(copied zos.Note) error {
	then, err := bsds.ParseRBA(copied.Position)
	if err != nil {
		return fmt.Errorf("%s of %s gives no RBA, from which on the copies in the set need the log", copied, m.member)
	}
	if today, _ := bsds.ParseRBA(m.position); then.Wide().Before(today.Wide()) { // it was printed from one
		m.position, m.from = then.String(), m.from+" copied="+then.String()
	}
	if lrsn, err := copied.LRSN(); err == nil && lrsn.Before(m.lrsn) {
		m.lrsn = lrsn
	}
	return nil
}
