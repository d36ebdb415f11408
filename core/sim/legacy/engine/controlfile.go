package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// control is the content of the control file: the state a restart needs before it can
// read the log. It is replaced after each checkpoint. A wal.LSN (log sequence number) is
// a position in the log.
type control struct {
	id      wal.ID   // identifies the log
	begin   LogPoint // start of the last complete checkpoint
	restart LogPoint // where a restart starts reading
	durable wal.LSN  // the log was synced to disk at least up to this position

	// objects lists the objects at the checkpoint. It is set only if the checkpoint's log
	// records do not list them, for example because the simulated platform gives those
	// records a fixed size.
	objects []objectEntry
	values  map[string][]byte // see Engine.SetValue
	deleted []Ref             // objects deleted since the previous checkpoint; their files may still exist
}

const (
	controlFileName = "control"
	controlMagic    = "mqhkctl\x02" // file type, then one byte of format version
)

func (c *control) encode() []byte {
	b := appendNumbers(c.appendPositions([]byte(controlMagic)), uint64(len(c.objects)))
	for i := range c.objects {
		b = append(c.objects[i].encode(b), boolByte(c.objects[i].noImage))
	}
	return appendChecksum(appendRefs(appendValues(b, c.values), c.deleted))
}

func (c *control) appendPositions(b []byte) []byte {
	b = appendLogPoint(appendLogPoint(append(b, c.id[:]...), c.begin), c.restart)
	return appendNumbers(b, uint64(c.durable))
}

// positionsOnly returns a copy of c with only the log ID and the log positions.
func (c *control) positionsOnly() control {
	return control{id: c.id, begin: c.begin, restart: c.restart, durable: c.durable}
}

// controlPositions decodes the output of appendPositions.
func (d *decoder) controlPositions() control {
	return control{id: d.logID(), begin: d.logPoint(), restart: d.logPoint(), durable: wal.LSN(d.number())}
}

func decodeControl(b []byte) (control, error) {
	d := newFileDecoder(b, controlMagic)
	c := d.controlPositions()
	for range d.count() {
		e := d.objectEntry()
		e.noImage = d.flag()
		if d.err != nil {
			break
		}
		c.objects = append(c.objects, e)
	}
	c.values, c.deleted = d.values(), d.refs()
	if err := d.finish(); err != nil {
		return c, err
	}
	if c.restart.LSN > c.begin.LSN || c.begin.LSN >= c.durable {
		return c, fmt.Errorf("%w: inconsistent log positions", ErrFormat)
	}
	return c, nil
}

// appendValues encodes values sorted by key, so that the encoding is deterministic.
func appendValues(b []byte, values map[string][]byte) []byte {
	b = appendNumbers(b, uint64(len(values)))
	for _, key := range slices.Sorted(maps.Keys(values)) {
		b = appendText(appendText(b, key), values[key])
	}
	return b
}

func (d *decoder) values() map[string][]byte {
	values := map[string][]byte{}
	for range d.count() {
		key := d.text()
		value := d.ownedBytes()
		if d.err != nil {
			break
		}
		values[key] = value
	}
	return values
}

func appendRefs(b []byte, refs []Ref) []byte {
	b = appendNumbers(b, uint64(len(refs)))
	for _, ref := range refs {
		b = appendRef(b, ref)
	}
	return b
}

func (d *decoder) refs() []Ref {
	var refs []Ref
	for range d.count() {
		ref := d.ref()
		if d.err != nil {
			break
		}
		refs = append(refs, ref)
	}
	return refs
}

func (s *store) loadControl() (control, error) {
	name := s.path(s.layout.Control())
	b, err := fsys.ReadAll(s.disk, name)
	var c control
	if err == nil {
		c, err = decodeControl(b)
	}
	if err != nil {
		return c, &FileError{Name: name, Err: err}
	}
	return c, nil
}

// saveControl durably replaces the control file.
func (s *store) saveControl(c *control) error {
	if err := s.writeFile(s.layout.Control(), c.encode()); err != nil {
		return fmt.Errorf("writing the control file: %w", err)
	}
	return s.syncDirs()
}

// checkNoControlFile returns an error if the directory already has a control file, which
// means that it holds a queue manager.
func (s *store) checkNoControlFile() error {
	_, err := s.loadControl()
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = fs.ErrExist
	}
	return fmt.Errorf("creating queue manager in directory %q: %w", s.dir, err)
}
