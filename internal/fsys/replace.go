package fsys

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
)

// TempSuffix ends the name of a file that is still being written. A crash may leave such
// a file behind; the code that manages the directory should remove it.
const TempSuffix = ".new"

// Replace atomically and durably replaces a file's content. After a crash the file has
// either the old or the new content.
func Replace(d FS, name string, content []byte) error {
	err := replace(d, name, content, File.Sync)
	if err == nil {
		err = d.SyncDir(path.Dir(name))
	}
	return wrapReplaceError(name, err)
}

// ReplaceNoSync is like [Replace] but never syncs. It is atomic if the process dies, but
// not if the system crashes.
func ReplaceNoSync(d FS, name string, content []byte) error {
	return wrapReplaceError(name, replace(d, name, content, func(File) error { return nil }))
}

func wrapReplaceError(name string, err error) error {
	if err != nil {
		return fmt.Errorf("replacing %s: %w", name, err)
	}
	return nil
}

// replace writes content to a temporary file, calls sync on that file, and renames it to
// name.
func replace(d FS, name string, content []byte, sync func(File) error) error {
	if err := d.Remove(name + TempSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := d.Create(name + TempSuffix)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	if err == nil {
		err = sync(f)
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return d.Rename(name+TempSuffix, name)
}

// ReadAll returns the content of a file.
func ReadAll(d FS, name string) ([]byte, error) {
	f, err := d.Open(name)
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	content := make([]byte, size)
	if _, err := f.ReadAt(content, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, errors.Join(err, f.Close())
	}
	return content, f.Close()
}
