package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/localdisk"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/fsys"
)

// FS implements [connect.FileSystem] for the files of this machine.
type FS struct{}

// ReadFile implements [connect.FileSystem].
func (FS) ReadFile(ctx context.Context, path string) ([]byte, error) {
	return connect.RunCancelable(ctx, func() ([]byte, error) { return readRegular(ctx, path) })
}

// readRegular reads a file through one handle, so that an error log that is rotated
// meanwhile is still read to its end.
func readRegular(ctx context.Context, path string) (_ []byte, err error) {
	if info, err := os.Lstat(path); err == nil && info.Mode()&os.ModeSymlink != 0 {
		resolved, err := filepath.EvalSymlinks(path)
		if err != nil {
			return nil, err
		}
		if !strings.HasPrefix(filepath.Base(resolved), filepath.Base(path)) {
			return nil, fmt.Errorf("%s is a symbolic link to a file of another name", path)
		}
	}
	f, err := openRead(path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file", path)
	case info.Size() > connect.MaxOutput && mq.IsErrorLog(path):
		omitted := info.Size() - connect.ErrorLogEnd
		label := strings.NewReader(fmt.Sprintf("%s%d\n", mq.OmittedLabel, omitted))
		return connect.ReadAll(ctx, io.MultiReader(label, io.NewSectionReader(f, omitted, connect.ErrorLogEnd)))
	case info.Size() > connect.MaxOutput:
		return nil, fmt.Errorf("%s has %d bytes, more than %d MiB", path, info.Size(), connect.MaxOutput>>20)
	}
	return connect.ReadAll(ctx, f)
}

// WriteFile implements [connect.FileSystem].
func (FS) WriteFile(ctx context.Context, path string, content []byte) error {
	_, err := connect.RunCancelable(ctx, func() ([]byte, error) {
		return nil, fsys.Replace(fsys.DirWithModes(filepath.Dir(path), fsys.Modes{File: 0o664, Dir: 0o775}), filepath.Base(path), content)
	})
	return err
}

func readDirNames(ctx context.Context, root *os.Root) (_ []string, err error) {
	dir, err := root.Open(".")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	return readBatches(ctx, dir.Readdirnames, func(name string) string { return name })
}

// readBatches reads a directory within the limits of [connect.CheckListing].
func readBatches[T any](ctx context.Context, read func(int) ([]T, error), name func(T) string) ([]T, error) {
	var entries []T
	size := 0
	for ctx.Err() == nil {
		batch, err := read(1000)
		if errors.Is(err, io.EOF) {
			return entries, nil
		} else if err != nil {
			return nil, err
		}
		entries = append(entries, batch...)
		for _, entry := range batch {
			size += len(name(entry))
		}
		if err := connect.CheckListing(ctx, len(entries), size); err != nil {
			return nil, err
		}
	}
	return nil, ctx.Err()
}

// Zeroed implements [connect.FileSystem].
func (FS) Zeroed(ctx context.Context, path string, isBusy func(string) bool) ([]byte, error) {
	return connect.RunCancelable(ctx, func() ([]byte, error) { return listZeroed(ctx, path, isBusy) })
}

func listZeroed(ctx context.Context, path string, isBusy func(string) bool) ([]byte, error) {
	dir, err := os.OpenFile(path, os.O_RDONLY|openNonblock, 0)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	entries, err := readBatches(ctx, dir.ReadDir, fs.DirEntry.Name)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, entry := range entries {
		kind, _, err := mq.ParseExtent(entry.Name())
		isLocked := runtime.GOOS == "windows" && isBusy(entry.Name())
		if err == nil && kind == mq.LogExtent && entry.Type().IsRegular() && !isLocked {
			names = append(names, entry.Name())
		}
	}
	slices.Sort(names)
	return connect.ListZeroed(func(length int) ([]byte, int, error) {
		zeroed, err := selectZeroed(ctx, dir, names, length)
		return zeroed, len(names), err
	})
}

func selectZeroed(ctx context.Context, dir *os.File, names []string, length int) ([]byte, error) {
	return mapInParallel(names, func(names []string) ([]byte, error) {
		var out []byte
		start := make([]byte, length)
		for _, name := range names {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			if n, err := readStart(dir, name, start); err == nil && connect.IsZeroed(start[:n]) {
				out = append(out, name+"\n"...)
			}
		}
		return out, nil
	})
}

// Disks implements [connect.FileSystem].
func (FS) Disks(ctx context.Context, paths ...string) (disk.List, error) {
	return connect.RunCancelable(ctx, func() (disk.List, error) {
		var disks disk.List
		for _, path := range paths {
			d, err := localdisk.Measure(path)
			if errors.Is(err, fs.ErrNotExist) {
				d.Error = mq.NoDirectory
			}
			if err == nil {
				d.Inodes = disk.NewInodes(fsys.Inodes(path))
				d.Access = disk.ParseAccess(fsys.Options(path))
			}
			disks = append(disks, d)
		}
		return disks, nil
	})
}

func fingerprintOf(info fs.FileInfo) string {
	return connect.FileFingerprint(info.Size(), info.ModTime())
}
