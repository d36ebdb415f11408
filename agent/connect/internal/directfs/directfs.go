// Package directfs implements [connect.Directories] where each file operation is a call,
// as on this machine and with SFTP.
package directfs

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/fdc"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Dir is an open directory. It is safe for concurrent use.
type Dir interface {
	// Identify resolves the directory's path again. It fails if it can tell that the path
	// now leads elsewhere.
	Identify() (observe.DirectoryID, error)
	Entries(context.Context) ([]connect.DirEntry, error)
	// Lstat also returns the number of hard links, or 0 if that is unknown.
	Lstat(name string) (info fs.FileInfo, links uint64, err error)
	// Open opens the file that Lstat described.
	Open(fs.FileInfo) (io.ReadCloser, error)
	Remove(name string) error
	io.Closer
}

// Opener opens a directory. It implements [connect.Directories].
type Opener func(ctx context.Context, path string) (Dir, error)

const (
	batchSize = 64        // files that are handled concurrently, and so share round trips
	readAhead = 128 << 10 // bytes of each file
)

// List implements [connect.Directories].
func (open Opener) List(ctx context.Context, path string) ([]byte, error) {
	dir, err := open(ctx, path)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	entries, err := dir.Entries(ctx)
	out := make([]byte, 0, 64*len(entries))
	for _, entry := range entries {
		out = entry.AppendLine(out)
		if err := connect.CheckListing(ctx, len(entries), len(out)); err != nil { // quoting makes names longer
			return nil, err
		}
	}
	return out, err
}

// Identify implements [connect.Directories].
func (open Opener) Identify(ctx context.Context, path string) (observe.DirectoryID, error) {
	dir, err := open(ctx, path)
	if err != nil {
		return observe.DirectoryID{}, err
	}
	defer dir.Close()
	return dir.Identify()
}

// Heads implements [connect.Directories].
func (open Opener) Heads(ctx context.Context, path, after string, yield func(string, []byte) bool) error {
	dir, err := open(ctx, path)
	if err != nil {
		return err
	}
	defer dir.Close()
	id, err := identify(dir, path)
	if err != nil {
		return err
	}
	entries, err := dir.Entries(ctx)
	if err != nil {
		return err
	}
	var names []string
	for _, entry := range entries {
		if entry.Name > after && connect.IsFDCName(entry.Name) {
			names = append(names, entry.Name)
		}
	}
	slices.Sort(names)
	for batch := range slices.Chunk(names, batchSize) {
		heads := make([][]byte, len(batch))
		errs := concurrently(batch, func(i int, name string) (err error) {
			heads[i], err = readHead(dir, name)
			return err
		})
		if err := verify(ctx, dir, id); err != nil {
			return err
		}
		for i, name := range batch {
			if errs[i] == nil && !yield(name, heads[i]) {
				return nil
			}
		}
	}
	return nil
}

func readHead(dir Dir, name string) ([]byte, error) {
	info, err := statRegular(dir, name)
	if err != nil {
		return nil, err
	}
	f, err := dir.Open(info)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	head := make([]byte, min(max(info.Size(), 0), observe.HeadBytes))
	_, err = io.ReadFull(f, head)
	return head, err
}

// Probes implements [connect.Directories].
func (open Opener) Probes(ctx context.Context, path string, names []string, yield func(string, []fdc.Probe) error) error {
	dir, err := open(ctx, path)
	if err != nil {
		return err
	}
	defer dir.Close()
	id, err := identify(dir, path)
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(names, batchSize) {
		counters := make([]fdc.Counter, len(batch))
		errs := concurrently(batch, func(i int, name string) error { return countProbes(ctx, dir, name, &counters[i]) })
		if err := verify(ctx, dir, id); err != nil {
			return err
		}
		for i, name := range batch {
			if errs[i] != nil {
				continue
			}
			if err := yield(name, counters[i].End()); err != nil {
				return err
			}
		}
	}
	return nil
}

func countProbes(ctx context.Context, dir Dir, name string, counter *fdc.Counter) error {
	info, err := statRegular(dir, name)
	if err != nil {
		return err
	}
	f, err := dir.Open(info)
	if err != nil {
		return err
	}
	defer f.Close()
	file := sdk.File{Name: name, Bytes: info.Size()}
	return connect.ReadExactly(file, connect.ContextReader(ctx, f), func(_ sdk.File, content io.Reader) error {
		const maxRead = 512 << 10 // with SFTP, each read takes a round trip
		buffered := bufio.NewReaderSize(content, int(min(file.Bytes, maxRead)))
		return fdc.ReadLines(connect.DecodeFDC(buffered), counter.Add)
	})
}

// RemoveFiles implements [connect.Directories].
func (open Opener) RemoveFiles(ctx context.Context, id observe.DirectoryID, files []sdk.File) (connect.FileErrors, error) {
	return open.inBatches(ctx, id, files, func(dir Dir, batch []sdk.File) ([]error, error) {
		return concurrently(batch, func(_ int, file sdk.File) error {
			if _, err := statUnchanged(dir, file); err != nil {
				return err
			}
			return dir.Remove(file.Name)
		}), nil
	})
}

// ReadFiles implements [connect.Directories].
func (open Opener) ReadFiles(ctx context.Context, id observe.DirectoryID, files []sdk.File, read func(sdk.File, io.Reader) error) (connect.FileErrors, error) {
	return open.inBatches(ctx, id, files, func(dir Dir, batch []sdk.File) (skipped []error, err error) {
		opened := make([]io.ReadCloser, len(batch))
		contents := make([]*bufio.Reader, len(batch))
		skipped = concurrently(batch, func(i int, file sdk.File) error {
			info, err := statUnchanged(dir, file)
			if err != nil {
				return err
			}
			content, err := dir.Open(info)
			if err != nil {
				return err
			}
			opened[i] = content
			contents[i] = bufio.NewReaderSize(connect.ContextReader(ctx, opened[i]), int(min(file.Bytes, readAhead)))
			_, _ = contents[i].Peek(1) // fills the buffer; an error recurs below
			return nil
		})
		for i, file := range batch {
			if skipped[i] == nil && err == nil {
				err = connect.ReadExactly(file, contents[i], read)
			}
		}
		changed := concurrently(batch, func(i int, file sdk.File) error {
			if contents[i] == nil {
				return nil
			}
			_, err := statUnchanged(dir, file)
			return errors.Join(err, opened[i].Close())
		})
		if err != nil {
			return skipped, err
		}
		for _, err := range changed {
			if err != nil {
				return skipped, err
			}
		}
		return skipped, nil
	})
}

// inBatches verifies the directory before and after each call of do, which returns an error
// or nil for each file.
func (open Opener) inBatches(ctx context.Context, id observe.DirectoryID, files []sdk.File, do func(Dir, []sdk.File) ([]error, error)) (connect.FileErrors, error) {
	if err := connect.CheckFileNames(files); err != nil {
		return nil, err
	}
	dir, err := open(ctx, id.Path)
	if err != nil {
		return nil, connect.NotSent(err)
	}
	defer dir.Close()
	if err := verify(ctx, dir, id); err != nil {
		return nil, connect.NotSent(err)
	}
	skipped := connect.FileErrors{}
	for batch := range slices.Chunk(files, batchSize) {
		errs, err := do(dir, batch)
		// verify also fails after a lost connection, when errs does not show what was done.
		if err := verify(ctx, dir, id); err != nil {
			return skipped, err
		}
		if err != nil {
			return skipped, err
		}
		for i, file := range batch {
			if errs[i] != nil {
				skipped[file.Name] = errs[i]
			}
		}
	}
	return skipped, nil
}

func verify(ctx context.Context, dir Dir, want observe.DirectoryID) error {
	id, err := dir.Identify()
	switch {
	case err == nil && id == want:
		return ctx.Err()
	case ctx.Err() != nil:
		err = ctx.Err()
	case err == nil:
		err = connect.ErrDirChanged
	}
	return fmt.Errorf("%s: %w", want.Path, err)
}

// identify returns the identity of dir, which must be at path.
func identify(dir Dir, path string) (observe.DirectoryID, error) {
	id, err := dir.Identify()
	if err != nil {
		return observe.DirectoryID{}, fmt.Errorf("%s: %w", path, err)
	}
	if id.Path != path {
		return observe.DirectoryID{}, fmt.Errorf("%s: %w", path, connect.ErrDirChanged)
	}
	return id, nil
}

func statRegular(dir Dir, name string) (fs.FileInfo, error) {
	info, links, err := dir.Lstat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w: %s no longer exists", connect.ErrFileChanged, name)
	case err == nil && (!info.Mode().IsRegular() || links > 1):
		return nil, fmt.Errorf("%w: %s is not a regular file with one link", connect.ErrFileChanged, name)
	}
	return info, err
}

func statUnchanged(dir Dir, file sdk.File) (fs.FileInfo, error) {
	info, err := statRegular(dir, file.Name)
	if err == nil && (info.Size() != file.Bytes || !info.ModTime().Equal(file.Modified)) {
		return nil, fmt.Errorf("%w: %s has another size or modification time", connect.ErrFileChanged, file.Name)
	}
	return info, err
}

func concurrently[T any](items []T, do func(int, T) error) []error {
	errs := make([]error, len(items))
	var group sync.WaitGroup
	for i, item := range items {
		group.Go(func() { errs[i] = do(i, item) })
	}
	group.Wait()
	return errs
}
