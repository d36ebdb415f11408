package local

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/internal/directfs"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/fsys"
	"golang.org/x/sync/errgroup"
)

// Directories implements [connect.FileSystem].
func (FS) Directories() connect.Directories { return directfs.Opener(OpenDirectory) }

// directory holds a directory open, so that renaming it cannot redirect an operation.
type directory struct{ *os.Root }

// OpenDirectory is the [directfs.Opener] for this machine.
func OpenDirectory(_ context.Context, path string) (directfs.Dir, error) {
	root, err := openDirectory(path)
	return directory{root}, err
}

func openDirectory(path string) (*os.Root, error) {
	if info, err := os.Stat(path); err == nil && !info.IsDir() { // OpenRoot would wait for a named pipe
		return nil, errors.New(path + " is not a directory")
	}
	return openRoot(path)
}

func (d directory) Identify() (observe.DirectoryID, error) {
	path, err := filepath.Abs(d.Name())
	if err != nil {
		return observe.DirectoryID{}, err
	}
	path, err = fsys.RealPath(path)
	if err != nil {
		return observe.DirectoryID{}, err
	}
	current, err := os.Lstat(path)
	if err == nil && current.Mode()&fs.ModeIrregular != 0 { // on Windows, a volume that is mounted here
		current, err = os.Stat(path)
	}
	if err != nil {
		return observe.DirectoryID{}, err
	}
	opened, err := d.Stat(".")
	if err != nil {
		return observe.DirectoryID{}, err
	}
	if !os.SameFile(opened, current) {
		return observe.DirectoryID{}, connect.ErrDirChanged
	}
	return observe.DirectoryID{Inode: inode(opened), Path: path}, nil
}

// Entries skips entries that disappear meanwhile.
func (d directory) Entries(ctx context.Context) ([]connect.DirEntry, error) {
	names, err := readDirNames(ctx, d.Root)
	if err != nil {
		return nil, err
	}
	slices.Sort(names) // extents are then read in the order in which they were created
	return mapInParallel(names, func(names []string) ([]connect.DirEntry, error) {
		owners := ownerCache{}
		entries := make([]connect.DirEntry, 0, len(names))
		for _, name := range names {
			info, err := lstat(d.Root, name)
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return nil, err
			}
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			entries = append(entries, connect.NewDirEntry(info, owners.lookup(info)))
		}
		return entries, nil
	})
}

// mapInParallel calls read with each part of a list of files, and joins the results in order. A
// long list has several parts, which are read at the same time.
func mapInParallel[T any](names []string, read func([]string) ([]T, error)) ([]T, error) {
	const maxParts, minPart = 4, 1000
	parts := slices.Collect(slices.Chunk(names, max(minPart, len(names)/maxParts+1)))
	results := make([][]T, len(parts))
	var group errgroup.Group
	for i, part := range parts {
		group.Go(func() (err error) {
			results[i], err = read(part)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return slices.Concat(results...), nil
}

func (d directory) Lstat(name string) (fs.FileInfo, uint64, error) {
	info, err := lstat(d.Root, name)
	if err != nil {
		return nil, 0, err
	}
	links, err := linkCount(d.Root, info)
	return info, links, err
}

func (d directory) Open(info fs.FileInfo) (io.ReadCloser, error) {
	f, err := d.OpenFile(info.Name(), os.O_RDONLY|openNonblock, 0)
	if err != nil {
		return nil, explainInUse(err)
	}
	opened, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if !os.SameFile(info, opened) {
		return nil, errors.Join(connect.ErrFileChanged, f.Close())
	}
	return f, nil
}

func (d directory) Remove(name string) error { return removeFile(d.Root, name) }
