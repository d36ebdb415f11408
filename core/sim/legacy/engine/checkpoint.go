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

// A checkpoint writes all committed changes to the object files ("hardens" them) and logs
// a list of the objects and the unfinished units of work, so that a restart need not read
// older log records. The list is split into tables, one per log record. The control file
// then records where the checkpoint is.
//
// An LSN is a position in the log, and to "force" the log is to sync it to disk.

// defaultPartSize limits the size of one checkpoint or media image record, so that the
// record also fits in small segments. A record with a single message may be longer.
const defaultPartSize = 8 << 10

// Checkpoint writes all committed changes to the object files and advances the restart
// point, from which the next restart reads the log. It blocks other calls. After an error
// the previous checkpoint remains valid and the call can be retried.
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

// checkpoint implements Checkpoint. The caller holds e.mu. The steps are made durable in
// an order that is safe if a crash interrupts any of them: first the log up to the
// checkpoint's begin record, then the object files, then the end record, and last the
// control file (see controlfile.go).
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
	newControl := control{id: e.logID, begin: begin, restart: begin, values: e.values, deleted: e.deleted}
	if e.opts.Costs != nil || e.opts.Recoverable != nil {
		// List the objects in the control file instead of the log. With Costs, the
		// checkpoint's log records must have the sizes of a real platform. With
		// Recoverable, the entries need the flag noImage, which only the control file
		// stores.
		newControl.objects = e.objectEntries()
	}
	for _, t := range e.checkpointTables(&newControl) {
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
	newControl.durable = e.log.Durable()
	if err := e.store.saveControl(&newControl); err != nil {
		return err
	}
	e.control, e.recordsAtCheckpoint, e.recordsBeforeResume = newControl.positionsOnly(), e.log.Counts().Records, 0
	if err := e.removeStaleFiles(); err != nil {
		return err
	}
	e.platform.CheckpointCompleted(e.recoveryPoints())
	return nil
}

// hardenAll updates the files of all undamaged objects up to a log position. An object
// whose file is missing or was modified externally is marked as damaged.
func (e *Engine) hardenAll(ctx context.Context, upTo LogPoint) error {
	for _, o := range e.orderedObjects() {
		if o.damaged || !o.dirty {
			continue
		}
		err := e.store.harden(o, upTo.LSN)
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
	// With the default layout all files are directly in one directory, so every unknown
	// file there is stale. With a custom layout, only files known to be stale are
	// removed.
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
			continue // a new object of the same name now uses the file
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
	return errors.Join(e.store.remove(e.store.layout.Control()+fsys.TempSuffix), e.store.remove(suspensionFileName+fsys.TempSuffix))
}

func (e *Engine) objectEntries() []objectEntry {
	all := make([]objectEntry, 0, len(e.objects))
	for _, o := range e.orderedObjects() {
		all = append(all, objectEntry{id: o.id, ref: o.ref, mediaPoint: o.mediaPoint, hardened: o.file.hardened, noImage: !e.retainsLog(o)})
	}
	return all
}

// checkpointTables splits the list of active units of work into tables that each fit in
// one log record. The tables also list the objects, unless c.objects already does.
//
// It also modifies c: it moves c.restart back to the first record of the oldest unit of
// work, since a restart must read all records of unfinished work.
func (e *Engine) checkpointTables(c *control) []checkpointTable {
	var all []checkpointTable
	var current checkpointTable
	size, limit := 0, min(defaultPartSize, e.imagePartSize())
	// reserve makes room for an entry, starting a new table if the current one is full.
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
			continue // the unit of work has logged nothing
		}
		c.restart = c.restart.older(u.first)
		// 30 bytes cover the unit of work's numeric fields.
		reserve(30 + max(len(u.xid), e.opts.Costs.checkpointUnitSize()))
		current.units = append(current.units, checkpointUnit{id: u.id, first: u.first, last: u.last.LSN, prepared: u.state == unitPrepared, xid: u.xid})
	}
	return append(all, current)
}

// MinIntervalOperations is the minimum number of operations since the last checkpoint for
// elapsed time to trigger a new one.
const MinIntervalOperations = 100

// CheckpointTrigger is the reason why an automatic checkpoint is due.
type CheckpointTrigger string

// Checkpoint triggers.
const (
	TriggerNone       CheckpointTrigger = ""
	TriggerOperations CheckpointTrigger = "operations"
	TriggerInterval   CheckpointTrigger = "interval"
)

// CheckpointDue returns the trigger for an automatic checkpoint, given the time of the
// last checkpoint and the number of operations since then. If the clock was set back, the
// difference counts as elapsed time.
//
// IBM i and Multiplatforms use the same thresholds but count operations differently, so
// each simulated platform calls this function itself.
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
	units   []checkpointUnit
}

// objectEntry is the state of an object at a checkpoint.
type objectEntry struct {
	id         uint64
	ref        Ref
	mediaPoint LogPoint // where media recovery of the object starts reading the log
	hardened   wal.LSN  // the object's file must be current at least up to this LSN; 0 if the object was damaged
	// noImage means that the object has no usable media image, so no log is retained for
	// it. The flag is stored only in the control file.
	noImage bool
}

// checkpointUnit is a unit of work that was open or prepared at a checkpoint.
type checkpointUnit struct {
	id    uint64
	first LogPoint // its first log record
	// The remaining fields are logged only with Options.Detail.
	last     wal.LSN
	prepared bool
	xid      []byte // ID of its global transaction, if any
}

func (t *checkpointTable) encode(b []byte, detail bool) []byte {
	b = appendNumbers(b, uint64(len(t.objects)))
	for i := range t.objects {
		b = t.objects[i].encode(b)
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

func (e *objectEntry) encode(b []byte) []byte {
	b = appendLogPoint(appendRef(appendNumbers(b, e.id), e.ref), e.mediaPoint)
	return appendNumbers(b, uint64(e.hardened))
}

func (d *decoder) objectEntry() objectEntry {
	e := objectEntry{id: d.number(), ref: d.ref(), mediaPoint: d.logPoint()}
	e.hardened = wal.LSN(d.number())
	return e
}

func (d *decoder) checkpointTable(detail bool) checkpointTable {
	var t checkpointTable
	for range d.count() {
		e := d.objectEntry()
		if d.err != nil {
			return t
		}
		t.objects = append(t.objects, e)
	}
	for range d.count() {
		u := checkpointUnit{id: d.number(), first: d.logPoint()}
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

// Harden writes the committed changes of one object to its file, as the next checkpoint
// would. Call it before reading the file while the queue manager runs. If the file is
// missing or was modified externally, the object is marked as damaged and Harden returns
// [ErrDamaged].
func (e *Engine) Harden(ctx context.Context, ref Ref) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkRunning(); err != nil {
		return err
	}
	o, err := e.lookupUndamaged(ref)
	if err != nil {
		return fmt.Errorf("hardening: %w", err)
	}
	if !o.dirty {
		return nil
	}
	// Sync the log first: after a crash, no object file may be newer than the log.
	if err := e.force(ctx, e.lastLSN); err != nil {
		return err
	}
	err = e.store.harden(o, e.log.Durable())
	if errors.Is(err, errFileChanged) {
		logErr := e.logDamage(ctx, o)
		if logErr == nil {
			logErr = e.force(ctx, e.lastLSN)
		}
		return errors.Join(fmt.Errorf("%s: %w: %w", ref, ErrDamaged, err), logErr)
	}
	if err != nil {
		return err
	}
	return e.store.syncDirs()
}
