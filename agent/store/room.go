package store

import (
	"context"
	"errors"
	"io"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/internal/fsys"
)

// ErrFull reports that a copy was abandoned, because it would have left too little free space.
var ErrFull = errors.New("the store is full")

const (
	reservePercent  = 2
	minReserveBytes = 64 << 10
	maxReserveBytes = 256 << 20
	sharedFactor    = 5
	// maxWriters is how many copies can use one measurement of the free space without exceeding it.
	maxWriters = 32
)

// Reserve returns the space that copies of segments should leave free. Documents may use half of
// it. The rest is for the marks of a prune.
func Reserve(s disk.Space) int64 {
	return min(max(s.Size/100*reservePercent, minReserveBytes), maxReserveBytes)
}

// SharedReserve replaces [Reserve] on a disk that a queue manager or the state directory needs too.
func SharedReserve(s disk.Space) int64 {
	return max(sharedFactor*Reserve(s), space.Disk{Size: s.Size, Free: s.Free}.StandingReserve())
}

// EstimateSize implements [Local].
func (r *Repository) EstimateSize(ctx context.Context, queueManager string, bytes int64) (int64, bool) {
	if backend, ok := r.backend.(fileBackend); !ok || !backend.compress {
		return bytes, true
	}
	var original, stored float64
	for entry, err := range r.Entries(ctx, queueManager) {
		if err == nil && entry.Problem == nil && entry.Manifest.Encoding == Zstd {
			original += float64(entry.Manifest.Bytes)
			stored += float64(entry.Manifest.StoredBytes)
		}
	}
	if original == 0 {
		return bytes, false
	}
	return int64(float64(bytes) * min(stored/original, 1)), true
}

// roomWriter returns [ErrFull] instead of writing into a reserve. It measures as it writes, because
// no plan knows how well a segment compresses, or what other hosts write to the store meanwhile.
type roomWriter struct {
	dst       io.Writer
	measure   func() (disk.Disk, error)
	reserve   int64
	room      int64 // it never rises, because a file server does not count what is still cached here
	unchecked int64 // what may be written before the next measurement
}

// limitToRoom returns dst itself if the space is unknown, so that the copy is still attempted.
func limitToRoom(ctx context.Context, s storage, dst io.Writer, reserve int64, isDocument bool) io.Writer {
	measure := func() (disk.Disk, error) { return s.space(ctx) }
	measured, err := measure()
	if err != nil || measured.Size == 0 {
		return dst
	}
	if isDocument {
		reserve = Reserve(measured.Space) / 2
	}
	room := measured.Free - reserve
	return &roomWriter{dst: dst, measure: measure, reserve: reserve, room: room, unchecked: room / maxWriters}
}

func (w *roomWriter) Write(b []byte) (int, error) {
	size := int64(len(b))
	if size > w.room {
		return 0, ErrFull
	}
	n, err := w.dst.Write(b)
	w.room -= size
	w.unchecked -= size
	if w.unchecked >= 0 {
		return n, err
	}
	if measured, err := w.measure(); err == nil {
		w.room = min(w.room, measured.Free-w.reserve)
	}
	w.unchecked = w.room / maxWriters
	if w.room < 0 || errors.Is(err, fsys.ErrDiskFull) { // another copy has taken the room
		return n, ErrFull
	}
	return n, err
}
