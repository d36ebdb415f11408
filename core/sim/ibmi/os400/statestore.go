package os400

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"

	"github.com/mqhk/mqhk/internal/fsys"
)

// The state of the simulated system is stored in two files: a snapshot, and a change log
// with one checksummed line per later change. Each checksum continues from the previous
// one, starting from that of the snapshot. This invalidates lines that belong to an older
// snapshot or that follow a change lost in a crash.
//
// A change is made in two steps: stage buffers it in memory, and flush makes all buffered
// changes durable.
const (
	snapshotFileName = "system.json"
	changesFileName  = "system.changes"
	// maxChangesSize limits the change log, in bytes. When the log would exceed both this
	// size and the size of the snapshot, a new snapshot replaces it.
	maxChangesSize = 64 << 10
)

// stateStore persists the state. It is not safe for concurrent use.
type stateStore struct {
	disk fsys.FS

	snapshotSize int64
	changesSize  int64  // valid bytes in system.changes
	sum          uint32 // checksum of the last change written
	staged       *state // the state including buffered changes
	buffer       []byte // staged changes not yet written
	bufferSum    uint32 // checksum of the last buffered change
	// synced is set once both files and their directory entries are known to be durable.
	// They may not be if the previous process died.
	synced bool
	// stale is set if the content of the files is unknown, for example after a failed
	// write. The next write is then a full snapshot.
	stale bool
}

// createState durably creates an empty change log; the first flush writes the snapshot. A
// snapshot therefore never exists without a change log, and a missing change log means
// that changes were lost.
func createState(d fsys.FS, initial *state) (*stateStore, error) {
	f, err := d.Create(changesFileName)
	if err == nil {
		err = f.Close()
	}
	if errors.Is(err, fs.ErrExist) {
		err = nil // left by an interrupted Create
	}
	if err == nil {
		err = d.SyncDir(".")
	}
	if err != nil {
		return nil, err
	}
	return &stateStore{disk: d, staged: initial, stale: true}, nil
}

// readState loads and validates the state without writing anything.
func readState(d fsys.FS) (*state, *stateStore, error) {
	content, err := fsys.ReadAll(d, snapshotFileName)
	if err != nil {
		return nil, nil, err
	}
	st, err := decodeState(content)
	if err != nil {
		return nil, nil, fmt.Errorf("reading %s: %w", snapshotFileName, err)
	}
	store := &stateStore{disk: d, snapshotSize: int64(len(content))}
	sum := crc32.Checksum(content, castagnoli)
	changes, err := fsys.ReadAll(d, changesFileName)
	if err != nil {
		return nil, nil, err
	}
	if store.changesSize, store.sum, err = replay(st, changes, sum); err != nil {
		return nil, nil, fmt.Errorf("reading %s: %w", changesFileName, err)
	}
	if err := st.check(); err != nil {
		return nil, nil, fmt.Errorf("reading %s and %s: %w", snapshotFileName, changesFileName, err)
	}
	store.staged = st
	return st, store, nil
}

// replay applies a change log to st, stopping at the first line that is incomplete or
// fails the checksum. sum is the checksum of the snapshot. replay returns the number of
// valid bytes and the last checksum.
func replay(st *state, content []byte, sum uint32) (size int64, last uint32, err error) {
	for {
		line, rest, hasNewline := bytes.Cut(content, []byte("\n"))
		text, next, ok := verifyChecksum(sum, line)
		if !hasNewline || !ok {
			st.receivers.touched = nil // the replayed changes need not be written again
			return size, sum, nil
		}
		delta, err := decodeDelta(text)
		if err == nil {
			err = delta.apply(st)
		}
		if err != nil {
			return 0, 0, fmt.Errorf("change at offset %d: %w", size, err)
		}
		size += int64(len(line)) + 1
		content, sum = rest, next
	}
}

// stage buffers the difference between the staged state and next. It becomes durable with
// flush.
func (store *stateStore) stage(next *state) error {
	if store.stale {
		store.staged = next
		return nil
	}
	delta := diffStates(store.staged, next)
	if delta.isEmpty() {
		store.staged = next
		return nil
	}
	text, err := json.Marshal(delta)
	if err != nil {
		return err
	}
	if len(store.buffer) == 0 {
		store.bufferSum = store.sum
	}
	line, sum := addChecksum(store.bufferSum, text)
	store.buffer, store.bufferSum, store.staged = append(store.buffer, line...), sum, next
	return nil
}

// rollback discards the staged changes after a failed flush, and returns to the state
// previous.
func (store *stateStore) rollback(previous *state) {
	store.staged, store.buffer, store.stale = previous, nil, true
}

// flush makes the staged changes durable.
func (store *stateStore) flush() error {
	if len(store.buffer) == 0 && store.synced && !store.stale {
		return nil
	}
	needSnapshot := store.stale || store.changesSize+int64(len(store.buffer)) > max(store.snapshotSize, maxChangesSize)
	store.stale = true // cleared on success
	var err error
	if needSnapshot {
		err = store.writeSnapshot()
	} else {
		err = store.appendChanges()
	}
	if err != nil {
		return err
	}
	store.buffer, store.stale, store.synced = nil, false, true
	return nil
}

// writeSnapshot replaces system.json. That invalidates the change log, even if truncating
// it fails.
func (store *stateStore) writeSnapshot() error {
	content, err := store.staged.encode()
	if err != nil {
		return err
	}
	if err := fsys.Replace(store.disk, snapshotFileName, content); err != nil {
		return err
	}
	store.snapshotSize, store.changesSize, store.sum = int64(len(content)), 0, crc32.Checksum(content, castagnoli)
	f, err := store.disk.OpenWrite(changesFileName)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(0), f.Close())
}

// appendChanges writes the buffer to system.changes.
func (store *stateStore) appendChanges() error {
	f, err := store.disk.OpenWrite(changesFileName)
	if err != nil {
		return err
	}
	if len(store.buffer) > 0 {
		_, err = f.WriteAt(store.buffer, store.changesSize)
	}
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if !store.synced {
		if err := store.disk.SyncDir("."); err != nil {
			return err
		}
	}
	if len(store.buffer) > 0 {
		store.changesSize, store.sum = store.changesSize+int64(len(store.buffer)), store.bufferSum
	}
	return nil
}
