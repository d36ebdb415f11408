package store

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/mqhk/mqhk/internal/fsys"
)

// writeAtomic replaces a small file, such as a manifest: it writes a temporary file,
// syncs it, reads it back, renames it and syncs the directory. Unlike fsys.Replace it
// verifies the written data, because mqhk deletes a log segment once the manifest of its
// copy exists.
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

// verifyWritten reads the named file and returns ErrDamaged if its content is not want.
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

// cleanUpAfterCrash removes the temporary files that a crash left in dir, because they
// may contain message data. It also completes any [Repository.Remove] that the crash
// interrupted. The caller must have exclusive access to dir.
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
	return resumeInterruptedRemovals(files, dir, names)
}
