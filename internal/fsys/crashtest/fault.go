package crashtest

import "errors"

// Kind is the type of a disk operation.
type Kind string

// These kinds of operation are passed to the fault function; see [Disk.Fault].
const (
	Create   Kind = "create"
	Open     Kind = "open"
	Rename   Kind = "rename"
	Remove   Kind = "remove"
	SyncDir  Kind = "sync-dir"
	Read     Kind = "read"
	Write    Kind = "write"
	Truncate Kind = "truncate"
	Sync     Kind = "sync"
)

// Op describes a disk operation.
type Op struct {
	Kind   Kind
	Name   string
	Offset int64 // offset of a read or write, or the new length for a truncation
	Bytes  int   // length of a read or write
}

// ErrSkipSync is returned by a fault function to make a file or directory sync report
// success without doing anything.
var ErrSkipSync = errors.New("skip this sync")

// ErrPower is returned by a fault function to simulate a power failure.
// Unlike other sync errors it does not discard unsynced data, so the following crash may
// preserve some of it.
var ErrPower = errors.New("power failure")

// FailAfter returns a fault function that allows the given number of modifying or syncing
// operations and fails all later ones with err.
func FailAfter(operations int, err error) func(Op) error {
	return func(op Op) error {
		if op.Kind == Open || op.Kind == Read {
			return nil
		}
		operations--
		if operations < 0 {
			return err
		}
		return nil
	}
}

// ShortWrite is returned by a fault function to make a write stop after Bytes bytes and fail
// with Err.
type ShortWrite struct {
	Bytes int
	Err   error
}

func (s *ShortWrite) Error() string { return s.Err.Error() }

// Unwrap returns Err.
func (s *ShortWrite) Unwrap() error { return s.Err }

// Fault sets a function that is called before each operation; nil removes it. If it
// returns an error, the operation fails. It runs with the disk locked and must not use
// the disk.
//
// As on Linux, after a failed sync the unsynced data stays visible but never becomes
// durable, even if a later sync succeeds.
func (d *Disk) Fault(fault func(Op) error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fault = fault
}
