package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"

	"github.com/mqhk/mqhk/internal/fsys"
)

// writeAtomic replaces a small file: it writes a temporary file, syncs it, reads it back,
// renames it and syncs the directory. Unlike fsys.Replace it verifies the data, because
// deletions rely on manifests.
func writeAtomic(files fsys.FS, name string, content []byte) error {
	tmp := name + tempSuffix
	f, err := createTemp(files, tmp)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = verifyWritten(files, tmp, content)
	}
	if err != nil {
		return errors.Join(err, removeIfExists(files, tmp))
	}
	return commitTemp(files, tmp, name)
}

func verifyWritten(files fsys.FS, name string, want []byte) error {
	got, err := fsys.ReadAll(files, name)
	if err == nil && !bytes.Equal(got, want) {
		err = fmt.Errorf("reading %s back: %w", name, ErrDamaged)
	}
	return err
}

// commitTemp durably renames tmp to name.
func commitTemp(files fsys.FS, tmp, name string) error {
	if err := files.Rename(tmp, name); err != nil {
		return errors.Join(err, removeIfExists(files, tmp))
	}
	return files.SyncDir(path.Dir(name))
}

// createTemp creates tmp, replacing any leftover file.
func createTemp(files fsys.FS, tmp string) (fsys.File, error) {
	if err := removeIfExists(files, tmp); err != nil {
		return nil, err
	}
	return files.Create(tmp)
}

func removeIfExists(files fsys.FS, name string) error {
	if err := files.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// cleanUpAfterCrash removes temporary files, which contain message data, and completes
// interrupted removals. The caller must have exclusive access to dir.
func cleanUpAfterCrash(files fsys.FS, dir string) error {
	names, err := files.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if strings.HasSuffix(name, tempSuffix) {
			if err := removeIfExists(files, dir+"/"+name); err != nil {
				return err
			}
		}
	}
	return finishRemovals(files, dir, names)
}

// readManifestFile reads a file of at most maxManifestBytes.
func readManifestFile(files fsys.FS, name string) ([]byte, error) {
	f, err := files.Open(name)
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	if err == nil && size > maxManifestBytes {
		err = fmt.Errorf("%w: it has %d bytes, more than %d", ErrBadManifest, size, maxManifestBytes)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	content := make([]byte, size)
	n, err := f.ReadAt(content, 0)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return content[:n], errors.Join(err, f.Close())
}
