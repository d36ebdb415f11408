package crashtest

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"syscall"
)

// node is the content of a file.
type node struct {
	current []byte   // visible content
	durable []byte   // content that survives a crash
	changes []change // unsynced changes, oldest first
}

// change is a write of data at offset off or, if data is nil, a truncation to length off.
type change struct {
	seq  int // position among all changes on the disk
	off  int64
	data []byte
}

func (c change) apply(b []byte) []byte {
	if c.data == nil {
		return resize(b, c.off)
	}
	if end := c.off + int64(len(c.data)); end > int64(len(b)) {
		b = resize(b, end)
	}
	copy(b[c.off:], c.data)
	return b
}

// resize returns b with length n. Added bytes are zero.
func resize(b []byte, n int64) []byte {
	if n <= int64(cap(b)) {
		oldLen := int64(len(b))
		b = b[:n]
		if n > oldLen {
			clear(b[oldLen:])
		}
		return b
	}
	larger := make([]byte, n, n+n/4)
	copy(larger, b)
	return larger
}

// record applies c to the visible content and remembers c as unsynced.
func (n *node) record(c change) {
	n.current = c.apply(n.current)
	n.changes = append(n.changes, c)
}

// sync makes all changes durable.
func (n *node) sync() {
	for _, c := range n.changes {
		n.durable = c.apply(n.durable)
	}
	n.changes = nil
}

// file is an open file of a [Disk].
type file struct {
	disk       *Disk
	generation int // Disk.generation when the file was opened; a crash or Disk.Kill changes that and invalidates the file
	name       string
	node       *node
	writable   bool
	closed     bool
}

// lockAndCheck locks the disk and checks that op may proceed. The caller must unlock,
// also after an error.
func (f *file) lockAndCheck(op Op) error {
	f.disk.mu.Lock()
	op.Name = f.name
	switch {
	case f.generation != f.disk.generation:
		return f.pathError(op, ErrCrashed)
	case f.closed:
		return f.pathError(op, fs.ErrClosed)
	case !f.writable && (op.Kind == Write || op.Kind == Truncate):
		return f.pathError(op, fs.ErrPermission)
	}
	if err := f.disk.injectFault(op); err != nil {
		return f.pathError(op, err)
	}
	return nil
}

func (f *file) pathError(op Op, err error) error {
	return &fs.PathError{Op: string(op.Kind), Path: f.name, Err: err}
}

func (f *file) ReadAt(b []byte, off int64) (int, error) {
	err := f.lockAndCheck(Op{Kind: Read, Offset: off, Bytes: len(b)})
	defer f.disk.mu.Unlock()
	if err != nil {
		return 0, err
	}
	n := 0
	if off < int64(len(f.node.current)) {
		n = copy(b, f.node.current[off:])
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (f *file) WriteAt(b []byte, off int64) (int, error) {
	op := Op{Kind: Write, Offset: off, Bytes: len(b)}
	err := f.lockAndCheck(op)
	defer f.disk.mu.Unlock()
	n := len(b)
	var short *ShortWrite
	switch {
	case errors.As(err, &short):
		n = min(n, short.Bytes)
	case err != nil:
		return 0, err
	}
	if avail := f.available(off); int64(n) > avail {
		n = int(avail)
		err = f.pathError(op, syscall.ENOSPC)
	}
	if n > 0 {
		f.node.record(change{seq: f.disk.nextSeq(), off: off, data: bytes.Clone(b[:n])})
	}
	return n, err
}

// available returns the number of bytes that can be written at off before the disk is
// full. Overwriting existing bytes needs no free space.
func (f *file) available(off int64) int64 {
	if f.disk.limit == 0 { // unlimited
		return 1<<63 - 1
	}
	existing := int64(len(f.node.current)) - off // negative if off is beyond the end of the file
	return max(0, existing, existing+f.disk.limit-f.disk.used())
}

func (f *file) Truncate(size int64) error {
	err := f.lockAndCheck(Op{Kind: Truncate, Offset: size})
	defer f.disk.mu.Unlock()
	if err != nil {
		return err
	}
	f.node.record(change{seq: f.disk.nextSeq(), off: size})
	return nil
}

func (f *file) Sync() error {
	err := f.lockAndCheck(Op{Kind: Sync})
	defer f.disk.mu.Unlock()
	switch {
	case errors.Is(err, ErrSkipSync):
		return nil
	case errors.Is(err, ErrCrashed), errors.Is(err, fs.ErrClosed), errors.Is(err, ErrPower):
		return err
	case err != nil:
		// as on Linux, a failed sync means that the data never becomes durable
		f.node.changes = nil
		return err
	}
	f.node.sync()
	return nil
}

func (f *file) Size() (int64, error) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if f.generation != f.disk.generation {
		return 0, f.pathError(Op{Kind: "size"}, ErrCrashed)
	}
	return int64(len(f.node.current)), nil
}

func (f *file) Close() error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if f.closed {
		return f.pathError(Op{Kind: "close"}, fs.ErrClosed)
	}
	f.closed = true
	return nil
}
