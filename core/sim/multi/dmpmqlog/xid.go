package dmpmqlog

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/wal"
)

// collectXIDs makes a first pass over the records to find the XIDs (XA transaction IDs)
// of global units of work. Every record of such a unit is printed with the XID, but if an
// external transaction manager coordinates the unit, the XID is not logged until the unit
// is prepared. Read errors are ignored here; the second pass, which prints the records,
// reports them.
func (p *printer) collectXIDs(ctx context.Context, log *Source, from wal.LSN) {
	searched := map[uint64]bool{} // units that began before the start of the dump and were already searched
	for e, err := range engine.Entries(ctx, log.Open, log.Segments, from, 0) {
		if err != nil {
			break
		}
		// Some records list several open units of work.
		for i := range e.Units {
			if u := &e.Units[i]; len(u.XID) > 0 {
				p.rememberXID(u.ID, u.XID)
			}
		}
		switch {
		case e.Unit == 0: // the record belongs to no unit of work
		case len(e.XID) > 0:
			p.rememberXID(e.Unit, e.XID)
		case e.Prev != 0 && e.Prev < from && !searched[e.Unit]: // the unit's previous record precedes the dump
			searched[e.Unit] = true
			p.findEarlierXID(ctx, log, &e)
		}
	}
}

func (p *printer) rememberXID(unit uint64, xid []byte) {
	if p.xids[unit] == nil {
		p.xids[unit] = slices.Clone(xid)
	}
}

// findEarlierXID follows the records of e's unit of work backward until it finds a record
// with the XID, and remembers that XID. If an extent is missing, the XID stays unknown.
func (p *printer) findEarlierXID(ctx context.Context, log *Source, e *engine.Entry) {
	for lsn := e.Prev; lsn != 0; {
		prev := wal.LSN(0)
		for earlier, err := range engine.Entries(ctx, log.Open, log.Segments, lsn, 0) {
			if err != nil {
				return
			}
			if len(earlier.XID) > 0 {
				p.rememberXID(earlier.Unit, earlier.XID)
				return
			}
			prev = earlier.Prev
			break // read only the record at lsn
		}
		lsn = prev
	}
}
