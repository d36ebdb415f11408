package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/logsize"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// partBytes limits the size of one checkpoint or image record, so that it also fits in
// small segments. A record with a single message may be longer.
const partBytes = 8 << 10

// Checkpoint writes all committed changes to the object files ("hardens" them) and
// advances the restart point. It blocks other calls. After an error the previous
// checkpoint remains valid and the call can be retried.
func (e *Engine) Checkpoint(ctx context.Context) (RecoveryPoints, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkRunning(); err != nil {
		return RecoveryPoints{}, err
	}
	if err := e.checkpoint(ctx); err != nil {
		return RecoveryPoints{}, fmt.Errorf("taking a checkpoint: %w", err)
	}
	return e.recoveryPoints(), nil
}

// checkpoint implements Checkpoint. The caller holds e.mu. It makes things durable in an
// order that is safe if a crash interrupts any step: first the log up to the checkpoint's
// begin record, then the object files, then the end record, and last the control file.
func (e *Engine) checkpoint(ctx context.Context) error {
	begin, err := e.write(ctx, &record{kind: recCheckpoint, next: e.nextUnitID})
	if err != nil {
		return err
	}
	if err := e.force(ctx, begin.LSN); err != nil {
		return err
	}
	if err := e.hardenAll(ctx, begin); err != nil {
		return err
	}
	c := control{id: e.id, begin: begin, restart: begin, values: e.values, deleted: e.deleted}
	if e.opts.Costs != nil || e.opts.Recoverable != nil {
		c.objects = e.objectEntries()
	}
	for _, t := range e.checkpointTables(&c) {
		if _, err := e.write(ctx, &record{kind: recCheckpointPart, table: t}); err != nil {
			return err
		}
	}
	end, err := e.write(ctx, &record{kind: recCheckpointEnd, begin: begin.LSN})
	if err != nil {
		return err
	}
	if err := e.force(ctx, end.LSN); err != nil {
		return err
	}
	c.durable = e.log.Durable()
	if err := e.store.saveControl(&c); err != nil {
		return err
	}
	e.control, e.recordsAtCheckpoint, e.recordsBeforeResume = c.positions(), e.log.Counts().Records, 0
	if err := e.removeStaleFiles(); err != nil {
		return err
	}
	e.platform.CheckpointCompleted(e.recoveryPoints())
	return nil
}

// hardenAll updates the files of all undamaged objects up to a log position. An object
// whose file is missing or modified is marked as damaged.
func (e *Engine) hardenAll(ctx context.Context, upTo LogPoint) error {
	for _, o := range e.orderedObjects() {
		if o.damaged || !o.dirty {
			continue
		}
		err := e.store.write(o, upTo.LSN)
		if errors.Is(err, errFileChanged) {
			err = e.logDamage(ctx, o)
		}
		if err != nil {
			return err
		}
	}
	return e.store.syncDirs()
}

// removeStaleFiles removes the files of deleted objects and temporary files left by a
// crash.
func (e *Engine) removeStaleFiles() error {
	if e.opts.Files == nil {
		e.deleted = nil
		wanted := make(map[string]bool, len(e.objects))
		for ref := range e.objects {
			wanted[e.store.objectFileName(ref)] = true
		}
		return e.store.removeUnknownFiles(wanted)
	}
	for _, ref := range e.deleted {
		if e.objects[ref] != nil {
			continue // the name has been redefined
		}
		if err := e.store.removeObjectFiles(ref); err != nil {
			return err
		}
	}
	e.deleted = nil
	if !e.needsCleanup {
		return nil
	}
	for ref := range e.objects {
		if err := e.store.removeTempFiles(e.store.objectFileName(ref)); err != nil {
			return err
		}
	}
	e.needsCleanup = false
	return errors.Join(e.store.remove(e.store.files.Control()+fsys.TempSuffix), e.store.remove(suspendedName+fsys.TempSuffix))
}

func (e *Engine) objectEntries() []objectEntry {
	all := make([]objectEntry, 0, len(e.objects))
	for _, o := range e.orderedObjects() {
		all = append(all, objectEntry{id: o.id, ref: o.ref, media: o.media, hardened: o.file.hardened, noImage: !e.retainsLog(o)})
	}
	return all
}

// checkpointTables splits the open units of work, and the objects unless the control file
// holds them, into record-sized tables. It moves c.restart back to the start of the
// oldest unit of work.
func (e *Engine) checkpointTables(c *control) []checkpointTable {
	var all []checkpointTable
	var current checkpointTable
	size, limit := 0, min(partBytes, e.imagePartSize())
	reserve := func(bytes int) {
		if size+bytes > limit && size > 0 {
			all, current, size = append(all, current), checkpointTable{}, 0
		}
		size += bytes
	}
	if c.objects == nil {
		for _, o := range e.objectEntries() {
			// 40 bytes cover the entry's numeric fields.
			reserve(len(o.ref.Name) + len(o.ref.Kind) + 40)
			current.objects = append(current.objects, o)
		}
	}
	for _, u := range e.orderedUnits() {
		if u.first.LSN == 0 {
			continue
		}
		c.restart = c.restart.older(u.first)
		// 30 bytes cover the unit of work's numeric fields.
		reserve(30 + max(len(u.xid), e.opts.Costs.checkpointUnitSize()))
		current.units = append(current.units, openUnit{id: u.id, first: u.first, last: u.last.LSN, prepared: u.state == unitPrepared, xid: u.xid})
	}
	return append(all, current)
}

// MinIntervalOperations is the number of operations below which elapsed time
// does not trigger a checkpoint.
const MinIntervalOperations = 100

// CheckpointTrigger is the reason why an automatic checkpoint is due.
type CheckpointTrigger string

// Checkpoint triggers.
const (
	TriggerNone       CheckpointTrigger = ""
	TriggerOperations CheckpointTrigger = "operations"
	TriggerInterval   CheckpointTrigger = "interval"
)

// CheckpointDue returns the trigger for an automatic checkpoint, given the time
// of the last checkpoint and the number of operations since then. A clock that
// was set back counts as elapsed time.
//
// IBM i and Multiplatforms use the same thresholds but count operations
// differently, so the queue manager calls this function, not the engine.
func CheckpointDue(operations uint64, last, now time.Time) CheckpointTrigger {
	switch {
	case operations >= logsize.CheckpointOperations:
		return TriggerOperations
	case operations >= MinIntervalOperations && now.Sub(last).Abs() >= logsize.CheckpointTime:
		return TriggerInterval
	}
	return TriggerNone
}

// checkpointTable lists some of the objects and units of work of a checkpoint.
type checkpointTable struct {
	objects []objectEntry
	units   []openUnit
}

// objectEntry is an object in a checkpoint.
type objectEntry struct {
	id       uint64
	ref      Ref
	media    LogPoint
	hardened wal.LSN // its file must be current at least up to this LSN; 0 if it was damaged
	// noImage means that no log is retained for the object. It is stored only in the
	// control file.
	noImage bool
}

// openUnit is a unit of work that was open or prepared at a checkpoint.
type openUnit struct {
	id    uint64
	first LogPoint
	// Logged only with Options.Detail.
	last     wal.LSN
	prepared bool
	xid      []byte
}

func (t *checkpointTable) encode(b []byte, detail bool) []byte {
	b = appendNumbers(b, uint64(len(t.objects)))
	for i := range t.objects {
		b = t.objects[i].append(b)
	}
	b = appendNumbers(b, uint64(len(t.units)))
	for _, u := range t.units {
		b = appendLogPoint(appendNumbers(b, u.id), u.first)
		if detail {
			b = appendText(append(appendNumbers(b, uint64(u.last)), boolByte(u.prepared)), u.xid)
		}
	}
	return b
}

func (e *objectEntry) append(b []byte) []byte {
	b = appendLogPoint(appendRef(appendNumbers(b, e.id), e.ref), e.media)
	return appendNumbers(b, uint64(e.hardened))
}

func (d *decoder) entry() objectEntry {
	e := objectEntry{id: d.number(), ref: d.ref(), media: d.logPoint()}
	e.hardened = wal.LSN(d.number())
	return e
}

func (d *decoder) table(detail bool) checkpointTable {
	var t checkpointTable
	for range d.count() {
		e := d.entry()
		if d.err != nil {
			return t
		}
		t.objects = append(t.objects, e)
	}
	for range d.count() {
		u := openUnit{id: d.number(), first: d.logPoint()}
		if detail {
			u.last, u.prepared = wal.LSN(d.number()), d.flag()
			u.xid = append([]byte(nil), d.bytes()...)
		}
		if d.err != nil {
			return t
		}
		t.units = append(t.units, u)
	}
	return t
}
