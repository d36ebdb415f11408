package engine

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/mqhk/mqhk/core/wal"
)

// replay is the state of a restart while it reads the log. It reads from the restart
// point, which is before the last complete checkpoint if a unit of work was open then.
// That checkpoint is named in the control file, which a restart reads first.
//
// Replay has two phases. Up to the end of the checkpoint, it only tracks units of work,
// because earlier commits are already in the object files. It then loads the objects from
// their files and redoes the changes in the later records.
//
// A position in the log is a log sequence number (LSN). An object's file is "hardened" up
// to an LSN if it has all changes that were committed before that LSN.
type replay struct {
	store       *store
	control     control            // content of the control file; control.begin is the start of the checkpoint
	objects     map[uint64]*object // by object ID; empty in the first phase
	tracker     unitTracker
	recordCount uint64
	decoder     decoder
	values      map[string][]byte // see Engine.SetValue
	deleted     []Ref             // objects whose files may have to be removed

	inCheckpoint  bool            // the records being read belong to the checkpoint named in the control file
	table         checkpointTable // the objects and units of work listed in that checkpoint
	objectsLoaded bool            // the second phase has begun

	imageObjectID uint64   // the object whose media image is being read, or 0
	imageStart    LogPoint // the first record of that image
}

func newReplay(s *store, c control) *replay {
	re := &replay{store: s, control: c, objects: map[uint64]*object{}, values: c.values, deleted: c.deleted}
	re.decoder.internedStrings, re.table.objects = map[string]string{}, c.objects
	re.tracker = unitTracker{units: map[uint64]*trackedUnit{}, nextUnitID: 1, tracksObject: func(uint64) bool { return true }, redo: re.redo}
	return re
}

// process handles the log record at a position.
func (re *replay) process(at wal.LSN, payload []byte) error {
	re.decoder.rest, re.decoder.err = payload, nil
	r, err := re.decoder.record()
	if err != nil {
		return err
	}
	re.recordCount++
	point := LogPoint{LSN: at, Time: r.time}
	if r.kind.isUnitRecord() {
		return re.tracker.process(point, &r)
	}
	switch r.kind {
	case recCheckpoint, recCheckpointPart, recCheckpointEnd:
		return re.collectCheckpoint(at, &r)
	case recImage:
		re.imageObjectID, re.imageStart = r.object, point
	case recImageEnd:
		// A complete media image becomes the object's media recovery point.
		if o := re.objects[re.imageObjectID]; o != nil && re.imageStart.LSN == r.begin {
			o.mediaPoint, o.noImage = re.imageStart, false
		}
		re.imageObjectID = 0
	case recDefine:
		if re.objectsLoaded {
			return re.define(point, &r)
		}
	case recDelete:
		if o := re.objects[r.object]; o != nil {
			re.deleted = append(re.deleted, o.ref)
			delete(re.objects, r.object)
		}
	case recAlter, recClear, recDamage:
		re.applyObjectChange(at, &r)
	case recSetValue, recDeleteValue:
		re.applyValue(at, &r)
	}
	return nil
}

// applyValue redoes the setting or deletion of a stored value. Changes from before the
// checkpoint are skipped, because the control file already has them.
func (re *replay) applyValue(at wal.LSN, r *record) {
	switch {
	case at < re.control.begin.LSN:
	case r.kind == recSetValue:
		re.values[r.key] = r.value
	default:
		delete(re.values, r.key)
	}
}

// collectCheckpoint collects the records of the checkpoint named in the control file, and
// loads the objects at its end.
func (re *replay) collectCheckpoint(at wal.LSN, r *record) error {
	switch r.kind {
	case recCheckpoint:
		re.inCheckpoint = at == re.control.begin.LSN
		re.tracker.nextUnitID = max(re.tracker.nextUnitID, r.next)
	case recCheckpointPart:
		if re.inCheckpoint {
			re.table.objects = append(re.table.objects, r.table.objects...)
			re.table.units = append(re.table.units, r.table.units...)
		}
	case recCheckpointEnd:
		if r.begin == re.control.begin.LSN {
			re.inCheckpoint = false
			return re.loadObjects()
		}
	}
	return nil
}

// loadObjects reads the files of the objects listed in the checkpoint. An object whose
// file is missing, invalid or older than the checkpoint requires is marked as damaged.
func (re *replay) loadObjects() error {
	re.objectsLoaded = true
	for _, entry := range re.table.objects {
		o, err := re.store.load(entry.ref)
		if err != nil && !isFileDamage(err) {
			return err
		}
		// entry.hardened is the LSN up to which the file must be current. It is 0 for an
		// object that was damaged at the checkpoint. Such an object is valid only if
		// media recovery has since written a file that is newer than the checkpoint.
		minHardened := entry.hardened
		if minHardened == 0 {
			minHardened = re.control.begin.LSN + 1
		}
		if err != nil || o.id != entry.id || o.file.hardened < minHardened {
			o = newObject(entry.id, entry.ref, nil, entry.mediaPoint)
			o.markDamaged()
		} else if o.file.hardened != entry.hardened {
			o.markForRewrite() // the file is newer than the checkpoint, so it may not be durable
		}
		o.mediaPoint, o.noImage = entry.mediaPoint, entry.noImage
		re.objects[o.id] = o
	}
	return re.checkUnits()
}

// checkUnits verifies that the log and the checkpoint list the same units of work.
func (re *replay) checkUnits() error {
	for _, u := range re.table.units {
		if got := re.tracker.units[u.id]; got == nil || got.first.LSN != u.first.LSN {
			return fmt.Errorf("%w: unit of work %d of the checkpoint does not begin at %s", ErrFormat, u.id, u.first.LSN)
		}
	}
	if len(re.table.units) != len(re.tracker.units) {
		return fmt.Errorf("%w: the checkpoint lists %d units of work, the log has %d", ErrFormat, len(re.table.units), len(re.tracker.units))
	}
	return nil
}

// define adds an object that was defined after the checkpoint. The object has a file only
// if a later checkpoint or media recovery wrote one.
func (re *replay) define(at LogPoint, r *record) error {
	id := uint64(at.LSN) // an object's ID is the LSN of its definition
	o, err := re.store.load(r.ref)
	switch {
	case err != nil && !isFileDamage(err):
		return err
	case err != nil || o.id != id:
		// There is no file, or it belongs to an earlier object of this name. The log has
		// the complete history.
		o = newObject(id, r.ref, r.attrs, at)
	default:
		o.markForRewrite() // the file is newer than the checkpoint, so it may not be durable
	}
	o.mediaPoint = at
	re.objects[id] = o
	return nil
}

// applyObjectChange redoes an alter, clear or damage record.
func (re *replay) applyObjectChange(at wal.LSN, r *record) {
	o := re.objects[r.object]
	// A damaged object is not altered, but its last known attributes are kept up to date.
	if o != nil && o.damaged && r.kind == recAlter {
		o.lastAttrs = r.attrs
	}
	// Skip the change if the object is unknown or damaged, or its file already has it.
	if o == nil || o.damaged || at < o.file.hardened {
		return
	}
	switch r.kind {
	case recAlter:
		o.alter(r.attrs)
	case recClear:
		o.clear()
		o.dirty = true
	case recDamage:
		o.markDamaged()
	}
}

// redo applies a committed change. If the file and the log disagree, the object is
// damaged: the log is trusted because every record is checksummed.
func (re *replay) redo(at wal.LSN, change *op) error {
	o := re.objects[change.object]
	if o == nil {
		return nil // the object was deleted, or the objects are not loaded yet
	}
	if err := o.redo(at, change); err != nil {
		o.markDamaged()
	}
	return nil
}

// readLog calls process for each record from the position errInfo.From on. The payload is
// valid only during the call. A failure to read is returned as a *LogError with the
// Purpose, Object and From of errInfo.
func (e *Engine) readLog(ctx context.Context, errInfo LogError, opts wal.ReadOptions, process func(wal.LSN, []byte) error) (wal.Tail, error) {
	opts.ID = e.logID
	r, err := wal.NewReader(e.platform.Open, e.platform.Segments(), opts)
	if err == nil {
		err = r.Seek(errInfo.From.LSN)
	}
	if err != nil {
		return wal.Tail{}, newLogError(errInfo.Purpose, errInfo.Object, errInfo.From, err)
	}
	for i := 1; ; i++ {
		rec, err := r.Next()
		if errors.Is(err, io.EOF) {
			tail, _ := r.Tail()
			return tail, nil
		}
		if err != nil {
			return wal.Tail{}, newLogError(errInfo.Purpose, errInfo.Object, errInfo.From, err)
		}
		e.recoveryBytes += int64(rec.Next - rec.LSN)
		err = process(rec.LSN, rec.Payload)
		// Check for cancellation every 1024 records.
		if err == nil && i%1024 == 0 {
			err = context.Cause(ctx)
		}
		if err != nil {
			return wal.Tail{}, errors.Join(fmt.Errorf("log record at %s: %w", rec.LSN, err), r.Close())
		}
	}
}
