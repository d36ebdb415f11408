package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/core/disk"
)

// storage holds the files of a [Repository]: a [directory] or a [bucketStorage]. File
// names are slash-separated and relative to the root of the store; see layout.go. An error
// for a missing file wraps fs.ErrNotExist.
//
// Readers need no lock, because files are created and replaced atomically.
type storage interface {
	index
	// open opens a file for reading.
	open(ctx context.Context, name string) (storedFile, error)
	// list returns the sorted base names of the entries of dir, which is "." for the root,
	// and a listing for reading many of them. It omits the names that sort before from.
	list(ctx context.Context, dir, from string) ([]string, listing, error)
	// checkExists returns an error that describes the absence of a queue manager's
	// directory or, if dir is empty, of all such directories. The error wraps ErrMissing
	// or ErrEmpty. Any other error means that it cannot tell.
	checkExists(ctx context.Context, dir string) error
	// space measures the file system. A bucket has none, and returns the zero value.
	space(ctx context.Context) (disk.Disk, error)
	// writeContent durably stores the data that write produces, and calls verify with the
	// name of the file. write completes m; size is the expected size, or 0. If writeContent
	// succeeds, the file is at m.contentPath(). The caller must have locked the segment.
	writeContent(ctx context.Context, m *Manifest, size int64, write func(io.Writer) error, verify func(name string) error) error
	// lock locks a segment for writing.
	lock(ctx context.Context, id copyID) (lockedSegment, error)
}

// index provides what is needed to list copies.
type index interface {
	// readManifest returns the text of a manifest.
	readManifest(ctx context.Context, name string) ([]byte, error)
	// size returns the size of a file.
	size(ctx context.Context, name string) (int64, error)
}

// listing is the index of one directory. It is safe for concurrent use, except for end.
type listing interface {
	index
	// states returns the state of each named file, without reading it.
	states(ctx context.Context, names []string) ([]fileState, error)
	// prefetch returns the texts of those named manifests that are quicker to read together.
	prefetch(ctx context.Context, names []string) (map[string][]byte, error)
	// findOffline reports for which of the named files a read would fail with ErrOffline.
	findOffline(ctx context.Context, names []string) (map[string]bool, error)
	// end is called after the last read.
	end()
}

// fileState changes when a file is written. It is zero if there is no such file, or if that is unknown.
type fileState struct {
	size     int64
	modified int64 // in nanoseconds
	version  string
}

// lockedSegment changes the files of one segment.
type lockedSegment interface {
	// writeManifest writes the manifest durably and reads it back.
	writeManifest(ctx context.Context, text []byte) error
	// removeStale removes content that m, which has just been written, does not describe.
	removeStale(ctx context.Context, m Manifest) error
	// remove removes m and then its content. If it is interrupted, the next writer
	// completes the removal.
	remove(ctx context.Context, m Manifest) error
	// unlock releases the lock and returns err, the result of the changes, joined with its
	// own error.
	unlock(err error) error
}

// storedFile is a file that is open for reading.
type storedFile struct {
	io.ReadCloser
	size int64
	at   io.ReaderAt // nil if the file can be read only sequentially
}

// readManifestFile reads and closes a file of at most maxManifestBytes.
func readManifestFile(f storedFile) ([]byte, error) {
	if f.size > maxManifestBytes {
		return nil, errors.Join(fmt.Errorf("%w: it has %d bytes, more than %d", ErrBadManifest, f.size, maxManifestBytes), f.Close())
	}
	text := bytes.NewBuffer(make([]byte, 0, max(f.size, 0)+bytes.MinRead))
	_, err := text.ReadFrom(io.LimitReader(f, maxManifestBytes))
	return text.Bytes(), errors.Join(err, f.Close())
}

// loadManifest reads a manifest and checks that the file name matches the segment that
// the manifest describes. Otherwise a manifest that was copied to another name would make
// a different segment appear to be archived.
//
// It also returns the text that it has read, even with an error.
func loadManifest(ctx context.Context, files index, name string, keys *Keys) (checkedManifest, []byte, error) {
	text, err := files.readManifest(ctx, name)
	stall.Progress(ctx)
	if err != nil {
		return checkedManifest{}, text, fmt.Errorf("reading %s: %w", shorten(name), err)
	}
	m, err := parseManifest(text, keys)
	if err != nil {
		return checkedManifest{}, text, fmt.Errorf("%s: %w", shorten(name), err)
	}
	if wantName := m.copyID().manifestPath(); wantName != name {
		return checkedManifest{}, text, fmt.Errorf("%s: %w: its file name should be %s", shorten(name), ErrBadManifest, wantName)
	}
	return m, text, nil
}
