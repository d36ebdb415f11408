package engine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Resume continues a queue manager that [Engine.Suspend] has paused, with the same units
// of work, non-persistent messages and recovery points. The simulator does this between
// two commands, which run in different processes.
//
// Like a running queue manager, Resume needs only the end of the log. Lost or damaged
// older segments are noticed by the next [Start] or [Engine.RecoverObject] that needs
// them. Resume performs no recovery and writes no log record. An object whose file was
// lost or modified in the meantime is marked as damaged.
//
// The suspension, which is the state that Suspend saved, is durably removed before
// anything is written, so a later crash requires [Start]. The error wraps
// [ErrNotSuspended] if there is no complete suspension. A *[LogError] or *[FileError]
// identifies a missing segment or file; the call can be retried once that is restored.
func Resume(ctx context.Context, platform Platform, opts Options) (*Engine, error) {
	e := newEngine(platform, opts, wal.ID{})
	if err := e.resume(ctx); err != nil {
		return nil, fmt.Errorf("resuming the queue manager: %w", err)
	}
	return e, nil
}

func (e *Engine) resume(ctx context.Context) error {
	state, err := e.store.loadSuspension()
	if err != nil {
		return err
	}
	tail, err := e.restoreSuspension(ctx, state)
	if err != nil {
		return err
	}
	if err := e.store.removeSuspension(); err != nil {
		return fmt.Errorf("ending the suspension: %w", err)
	}
	e.store.removeMemoryFiles(state)
	e.log, err = wal.Resume(e.opts.Disk, tail, wal.Options{NoSync: e.opts.NoSync})
	if err != nil {
		return err
	}
	if err := e.repairSegmentList(); err != nil {
		return errors.Join(err, e.log.Abandon())
	}
	return nil
}

// restoreSuspension reconstructs the in-memory state from a suspension, and returns the
// end of the log. It writes nothing.
func (e *Engine) restoreSuspension(ctx context.Context, state *suspension) (wal.Tail, error) {
	onDisk, err := e.store.loadControl()
	if err != nil {
		return wal.Tail{}, err
	}
	if onDisk.id != state.control.id {
		return wal.Tail{}, fmt.Errorf("%w: the suspension belongs to a different queue manager", ErrNotSuspended)
	}
	tail, err := e.checkLogEnd(state)
	if err != nil {
		return tail, err
	}
	e.logID, e.control, e.recordsBeforeResume = state.control.id, state.control, state.records
	e.nextUnitID, e.lastLSN = state.nextUnitID, state.lastLSN
	e.rotationPending = tail.Unstarted != "" // the switch to a new segment was begun but not completed
	e.values, e.deleted = state.values, state.deleted
	for _, u := range state.units {
		u.engine = e
		if u.state == unitBackedOut {
			e.backedOut[u.id] = u
		} else {
			e.units[u.id] = u
		}
	}
	for _, saved := range state.objects {
		if err := context.Cause(ctx); err != nil {
			return tail, err
		}
		if err := e.restoreObject(saved, state.end); err != nil {
			return tail, err
		}
		e.addObject(saved.object)
	}
	return tail, nil
}

// checkLogEnd checks that the log still ends where it did at suspension, and returns that
// end. It reads the last record, because a truncated segment otherwise looks intact. An
// LSN (log sequence number) is a position in the log.
func (e *Engine) checkLogEnd(state *suspension) (wal.Tail, error) {
	allSegments := e.platform.Segments()
	i := slices.IndexFunc(allSegments, func(seg wal.Segment) bool { return seg.Name == state.segment.Name })
	if i < 0 {
		missing := &wal.DamageError{Segment: state.segment.Name, LSN: state.end, Reason: "it is not listed", Err: fs.ErrNotExist}
		return wal.Tail{}, newLogError(ForRestart, Ref{}, state.control.restart, missing)
	}
	segments := append([]wal.Segment{state.segment}, allSegments[i+1:]...)
	r, err := wal.NewReader(e.platform.Open, segments, wal.ReadOptions{ID: state.control.id, Durable: state.end})
	if err != nil {
		return wal.Tail{}, newLogError(ForRestart, Ref{}, state.control.restart, err)
	}
	// Start at the last record if it is in the current segment, and read to the end.
	lsn := state.end
	if state.lastLSN >= state.segment.Start {
		lsn = state.lastLSN
	}
	err = r.Seek(lsn)
	for err == nil && lsn <= state.end {
		var rec wal.Record
		rec, err = r.Next()
		lsn = rec.Next
	}
	if err == nil {
		return wal.Tail{}, errors.Join(fmt.Errorf("%w: the log continues past the suspension at %s", ErrNotSuspended, state.end), r.Close())
	}
	tail, reachedEnd := r.Tail()
	switch {
	case !reachedEnd:
		return tail, newLogError(ForRestart, Ref{}, state.control.restart, err)
	case tail.LSN != state.end || tail.Torn: // Torn: incomplete records follow
		return tail, fmt.Errorf("%w: the log ended at %s when suspended but now ends at %s", ErrNotSuspended, state.end, tail.LSN)
	}
	return tail, nil
}

// restoreObject reloads the messages of a suspended object from its object file. It then
// applies the object's memory file, in which Suspend saved the changes that existed only
// in memory. It marks the object as damaged if the object file has changed. The units of
// work must be restored first.
func (e *Engine) restoreObject(saved savedObject, end wal.LSN) error {
	o := saved.object
	hasFile := o.file.hardened != 0
	if !o.damaged && hasFile {
		err := e.store.reload(o)
		switch {
		case err != nil && !isFileDamage(err):
			return err
		case err != nil:
			o.markDamaged()
		}
	}
	if !saved.hasMemoryFile {
		return nil
	}
	diff, err := e.store.loadMemoryFile(o, end)
	if err == nil && !o.damaged {
		err = o.applyMemoryFile(diff, e.units)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNotSuspended, &FileError{Name: e.store.path(e.store.memoryFileName(o.ref)), Err: err})
	}
	return nil
}

// reload reads the messages of o from its file. It keeps o's next message sequence
// number, which may be higher than the file's.
func (s *store) reload(o *object) error {
	loaded, err := s.readVerified(o)
	if err != nil {
		return err
	}
	next := o.nextSequence
	o.queue = loaded.queue
	o.nextSequence = next
	return nil
}

// readVerified reads the file of o and checks it against o.file, the size and checksum
// that the engine expects. Trailing bytes are ignored: a failed sync may have left a
// batch of changes there (see objectfile.go), which the next write replaces. Use
// isFileDamage to tell a bad file from an I/O error.
func (s *store) readVerified(o *object) (*object, error) {
	name := s.path(s.objectFileName(o.ref))
	content, err := fsys.ReadAll(s.disk, name)
	if err != nil {
		return nil, err
	}
	if o.file.size < 0 || o.file.size > int64(len(content)) {
		return nil, fmt.Errorf("file %s: %w: file is truncated", name, errFileChanged)
	}
	loaded, err := decodeObjectFile(content[:o.file.size])
	if err == nil && (loaded.file != o.file || loaded.id != o.id || loaded.ref != o.ref) {
		err = errFileChanged
	}
	if err != nil {
		return nil, fmt.Errorf("file %s: %w", name, err)
	}
	return loaded, nil
}

// applyMemoryFile applies to o the differences between a queue and its file that Suspend
// saved. After an error, which wraps ErrFormat, o is unusable.
func (o *object) applyMemoryFile(diff *memoryFile, units map[uint64]*Unit) error {
	for _, sequence := range diff.removed {
		msg := o.find(sequence)
		if msg == nil {
			return fmt.Errorf("%w: removed message %d is not in the queue file", ErrFormat, sequence)
		}
		o.remove(msg)
	}
	// A message is hidden while the unit of work that got it (gotBy) is uncommitted.
	for _, hidden := range diff.hidden {
		msg, gotBy := o.find(hidden.sequence), units[hidden.gotBy]
		if msg == nil || gotBy == nil || msg.gotBy != nil {
			return fmt.Errorf("%w: invalid get of message %d by unit of work %d", ErrFormat, hidden.sequence, hidden.gotBy)
		}
		o.hide(msg, gotBy)
	}
	// These messages are not in the queue file. putBy and gotBy are the IDs of the units
	// of work with an uncommitted put or get, or 0 if there is none.
	messages := make([]*message, 0, len(diff.messages))
	for i := range diff.messages {
		saved := &diff.messages[i]
		putBy, gotBy := units[saved.putBy], units[saved.gotBy]
		if putBy == nil && saved.putBy != 0 || gotBy == nil && saved.gotBy != 0 {
			return fmt.Errorf("%w: message %d belongs to an unknown unit of work", ErrFormat, saved.Sequence)
		}
		msg := &message{Message: saved.Message, putBy: putBy}
		if gotBy != nil {
			o.hide(msg, gotBy)
		}
		messages = append(messages, msg)
	}
	return o.merge(messages)
}
