package engine

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path"

	"github.com/mqhk/mqhk/core/internal/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// snapshot is the content of the checkpoint file, and the first part of the memory file.
type snapshot struct {
	Status  Status
	Objects []*Object
	Units   []UnitInfo `json:",omitempty"`
	Deleted []Ref      `json:",omitempty"`
}

// encode appends the attributes and the messages of an object. Non-persistent messages
// belong only in the memory file.
func (o *Object) encode(b []byte, nonPersistent bool) []byte {
	b = appendBytes(b, encodeJSON(o.Attributes))
	for m := range o.all() {
		if m.Persistent || nonPersistent {
			b = appendNumbers(b, m.Sequence, boolNumber(m.Persistent), uint64(m.PutTime.UnixNano()), m.putBy, m.gotBy)
			b = appendBytes(b, m.Body)
		}
	}
	return appendNumbers(b, 0) // no message has this sequence number
}

func boolNumber(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}

// decode replaces the content of an object with what encode wrote, and links the
// uncommitted messages to their units of work. The bodies are parts of the input.
func (e *Engine) decode(o *Object, d *decoder) error {
	o.Attributes = nil
	o.queue = &queue{}
	err := json.Unmarshal(d.bytes(), &o.Attributes)
	unit := func() *Unit {
		if id := d.number(); id != 0 {
			return e.unit(id)
		}
		return nil
	}
	for sequence := d.number(); sequence != 0; sequence = d.number() {
		content := Message{Sequence: sequence, Persistent: d.number() == 1, PutTime: d.time()}
		putBy := unit()
		gotBy := unit()
		content.Body = d.bytes()
		if m := o.put(content, putBy); gotBy != nil {
			o.get(m, gotBy)
		}
	}
	return errors.Join(err, d.err)
}

// writeFile replaces a file with content followed by its checksum, which it returns.
func (e *Engine) writeFile(name string, content []byte) (uint32, error) {
	sum := crc32.ChecksumIEEE(content)
	content = binary.LittleEndian.AppendUint32(content, sum)
	err := fsys.Replace(e.opts.Disk, name, content)
	if errors.Is(err, fs.ErrNotExist) && e.opts.Disk.MkdirAll(path.Dir(name)) == nil {
		err = fsys.Replace(e.opts.Disk, name, content)
	}
	return sum, err
}

// readFile returns a decoder for what writeFile wrote, and the checksum.
func (e *Engine) readFile(name string) (*decoder, uint32, error) {
	content, err := fsys.ReadAll(e.opts.Disk, name)
	if err != nil {
		return nil, 0, err
	}
	n := len(content) - crc32.Size
	if n < 0 || crc32.ChecksumIEEE(content[:n]) != binary.LittleEndian.Uint32(content[n:]) {
		return nil, 0, fmt.Errorf("%s: %w", name, errMalformed)
	}
	return &decoder{rest: content[:n]}, binary.LittleEndian.Uint32(content[n:]), nil
}

func (e *Engine) removeFile(name string) error {
	if err := e.opts.Disk.Remove(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// readSnapshot takes the status, objects and units of work from a file, and returns a
// decoder for the rest of it.
func (e *Engine) readSnapshot(name string) (*decoder, error) {
	d, _, err := e.readFile(name)
	if err != nil {
		return nil, err
	}
	var s snapshot
	if err := json.Unmarshal(d.bytes(), &s); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	e.status = s.Status
	e.deleted = s.Deleted
	for _, o := range s.Objects {
		o.queue = &queue{}
		e.objects[o.Ref] = o
	}
	for _, info := range s.Units {
		e.unit(info.ID).UnitInfo = info
	}
	return d, nil
}

// saveObject writes the file of an object. The log must be forced up to at.
func (e *Engine) saveObject(o *Object, at wal.LSN) error {
	content := appendBytes(appendNumbers(e.encoded[:0], uint64(at)), e.fileOwner(o))
	content = o.encode(content, false)
	e.encoded = content
	sum, err := e.writeFile(e.opts.ObjectFile(o.Ref), content)
	if err != nil {
		return fmt.Errorf("saving %s: %w", o.Ref, err)
	}
	o.Saved = at
	o.FileBytes = int64(len(content) + crc32.Size)
	o.Checksum = sum
	o.changed = false
	return nil
}

// fileOwner identifies the object to which a file belongs.
func (e *Engine) fileOwner(o *Object) string { return fmt.Sprintf("%x %s", e.status.LogID, o.Ref) }

// loadObject reads the file of an object that the checkpoint file lists. The file may be
// newer than the checkpoint, but not older.
func (e *Engine) loadObject(o *Object) error {
	d, sum, err := e.readFile(e.opts.ObjectFile(o.Ref))
	if err != nil {
		return err
	}
	size := int64(len(d.rest) + crc32.Size)
	saved := wal.LSN(d.number())
	if string(d.bytes()) != e.fileOwner(o) || saved < o.Saved {
		return ErrDamaged
	}
	o.Damaged = false
	o.Saved = saved
	o.FileBytes = size
	o.Checksum = sum
	return e.decode(o, d)
}

// Suspend saves the state of a running queue manager in the memory file and closes the
// log. After an error the state is that of a crash.
func (e *Engine) Suspend() error {
	defer e.Crash()
	if err := e.Force(); err != nil {
		return err
	}
	s := snapshot{Status: e.Status(), Objects: e.Objects(), Deleted: e.deleted}
	for _, u := range e.Units() {
		s.Units = append(s.Units, u.UnitInfo)
	}
	b := appendBytes(e.encoded[:0], encodeJSON(s))
	for _, o := range s.Objects {
		b = o.encode(appendNumbers(b, boolNumber(o.changed)), true)
	}
	_, err := e.writeFile(e.opts.MemoryFile, b)
	return err
}

// Load reads the memory file and writes nothing. The engine can be inspected, and changed
// after [Engine.Resume]. The error wraps [ErrNotSuspended] if the file is missing or damaged.
func Load(opts Options) (*Engine, error) {
	e := newEngine(opts)
	d, err := e.readSnapshot(opts.MemoryFile)
	for _, o := range e.Objects() {
		changed := d.number() == 1
		err = errors.Join(err, e.decode(o, d))
		o.changed = changed
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotSuspended, err)
	}
	return e, nil
}

// Resume continues a queue manager that was loaded or suspended, and removes the memory
// file. Objects whose files were removed or modified in the meantime become damaged. If the
// current segment is lost (*[wal.SegmentError]) or was replaced ([ErrNotSuspended]), the
// queue manager has crashed.
func (e *Engine) Resume() error {
	if err := errors.Join(e.removeFile(e.opts.MemoryFile), e.opts.Disk.SyncDir(path.Dir(e.opts.MemoryFile))); err != nil {
		return err
	}
	log, err := wal.OpenLog(e.opts.Disk, e.opts.Platform, e.status.LogID, e.status.End.Segment)
	if err != nil {
		return err
	}
	if log.Current().End != e.status.End.LSN {
		log.Abandon()
		return fmt.Errorf("%w: its log has been replaced", ErrNotSuspended)
	}
	e.log = log
	for _, o := range e.objects {
		if o.Saved == 0 || o.Damaged {
			continue
		}
		if _, sum, err := e.readFile(e.opts.ObjectFile(o.Ref)); err != nil || sum != o.Checksum {
			o.markDamaged()
		}
	}
	return nil
}
