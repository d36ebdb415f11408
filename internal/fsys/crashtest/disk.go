// Package crashtest provides an in-memory disk that gives only the durability guarantees
// of package fsys, for testing recovery from a crash at any point.
//
// Three events invalidate all open files:
//
//   - [Disk.Kill]: the process dies. No data is lost, and none becomes durable.
//   - [Disk.Crash]: the power fails, and all unsynced changes are lost.
//   - [Disk.CrashAfter] and [Disk.CrashScattered]: the power fails, and some unsynced
//     changes survive, with torn or reordered writes.
//
// [Disk.Fault] makes single operations fail, and [Disk.Limit] simulates a full disk.
package crashtest

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/internal/fsys"
)

// ErrCrashed is returned by a file that was opened before a kill or crash.
var ErrCrashed = errors.New("the file was open when the process died")

// Disk is an in-memory [fsys.FS]. Create it with [New].
type Disk struct {
	mu         sync.Mutex
	names      map[string]*node // visible directory entries
	durable    map[string]*node // directory entries that survive a crash
	ops        []dirOp          // unsynced directory changes, in order
	seq        int              // sequence number of the last change
	generation int              // incremented by a kill or crash, which invalidates open files
	limit      int64
	fault      func(Op) error
}

// dirOp is a directory change: a create (from is empty), a remove (to is empty) or a
// rename.
type dirOp struct {
	seq      int
	from, to string
	node     *node
}

// affects reports whether op changes an entry of dir.
func (op dirOp) affects(dir string) bool {
	return op.from != "" && path.Dir(op.from) == dir || op.to != "" && path.Dir(op.to) == dir
}

func (op dirOp) apply(names map[string]*node) {
	if op.from != "" {
		delete(names, op.from)
	}
	if op.to != "" {
		names[op.to] = op.node
	}
}

// New returns an empty disk.
func New() *Disk {
	return &Disk{names: map[string]*node{}, durable: map[string]*node{}}
}

// Limit sets the disk's capacity in bytes; zero means unlimited. A write that exceeds it
// is cut short with syscall.ENOSPC.
func (d *Disk) Limit(bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.limit = bytes
}

// Create creates an empty file.
func (d *Disk) Create(name string) (fsys.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.injectFault(Op{Kind: Create, Name: name}); err != nil {
		return nil, &fs.PathError{Op: "create", Path: name, Err: err}
	}
	if d.names[name] != nil {
		return nil, &fs.PathError{Op: "create", Path: name, Err: fs.ErrExist}
	}
	n := &node{}
	d.applyDirOp(dirOp{to: name, node: n})
	return &file{disk: d, generation: d.generation, name: name, node: n, writable: true}, nil
}

// Open opens a file for reading.
func (d *Disk) Open(name string) (fsys.File, error) { return d.open(name, false) }

// OpenWrite opens a file for reading and writing.
func (d *Disk) OpenWrite(name string) (fsys.File, error) { return d.open(name, true) }

func (d *Disk) open(name string, write bool) (fsys.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.injectFault(Op{Kind: Open, Name: name}); err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	n := d.names[name]
	if n == nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return &file{disk: d, generation: d.generation, name: name, node: n, writable: write}, nil
}

// Rename renames a file.
func (d *Disk) Rename(from, to string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.injectFault(Op{Kind: Rename, Name: from}); err != nil {
		return &fs.PathError{Op: "rename", Path: from, Err: err}
	}
	n := d.names[from]
	if n == nil {
		return &fs.PathError{Op: "rename", Path: from, Err: fs.ErrNotExist}
	}
	d.applyDirOp(dirOp{from: from, to: to, node: n})
	return nil
}

// Remove removes a file.
func (d *Disk) Remove(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.injectFault(Op{Kind: Remove, Name: name}); err != nil {
		return &fs.PathError{Op: "remove", Path: name, Err: err}
	}
	if d.names[name] == nil {
		return &fs.PathError{Op: "remove", Path: name, Err: fs.ErrNotExist}
	}
	d.applyDirOp(dirOp{from: name})
	return nil
}

// List returns the sorted names in a directory.
func (d *Disk) List(dir string) ([]string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var names []string
	for name := range d.names {
		if path.Dir(name) == path.Clean(dir) {
			names = append(names, path.Base(name))
		}
	}
	slices.SortFunc(names, strings.Compare)
	return names, nil
}

// MkdirAll does nothing: all directories exist implicitly.
func (d *Disk) MkdirAll(string) error { return nil }

// SyncDir makes a directory's entries durable.
func (d *Disk) SyncDir(dir string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch err := d.injectFault(Op{Kind: SyncDir, Name: dir}); {
	case errors.Is(err, ErrSkipSync):
		return nil
	case err != nil:
		return &fs.PathError{Op: "sync", Path: dir, Err: err}
	}
	d.ops = slices.DeleteFunc(d.ops, func(op dirOp) bool {
		if op.affects(path.Clean(dir)) {
			op.apply(d.durable)
			return true
		}
		return false
	})
	return nil
}

// applyDirOp applies op and records it as unsynced.
func (d *Disk) applyDirOp(op dirOp) {
	op.seq = d.nextSeq()
	op.apply(d.names)
	d.ops = append(d.ops, op)
}

func (d *Disk) nextSeq() int {
	d.seq++
	return d.seq
}

// used returns the total size of all files.
func (d *Disk) used() int64 {
	var sum int64
	for n := range maps.Values(d.names) {
		sum += int64(len(n.current))
	}
	return sum
}

// injectFault returns the error that the function set by [Disk.Fault] gives for op.
func (d *Disk) injectFault(op Op) error {
	if d.fault == nil {
		return nil
	}
	return d.fault(op)
}
