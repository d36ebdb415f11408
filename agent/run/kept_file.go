package run

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/mqhk/mqhk/internal/fsys"
)

// ErrExists means that writing a plan would overwrite a file.
var ErrExists = errors.New("the file already exists")

// Read reads a plan from a file. The error wraps [ErrNotAPlan], [ErrVersion],
// [ErrModified] or a file system error.
func ReadKept(path string) (Kept, error) {
	f, err := os.Open(path)
	if err != nil {
		return Kept{}, fmt.Errorf("reading the plan: %w", err)
	}
	text, err := io.ReadAll(io.LimitReader(f, maxFileSize+1))
	if err = cmp.Or(err, f.Close()); err != nil {
		return Kept{}, fmt.Errorf("reading the plan in %s: %w", path, err)
	}
	if len(text) > maxFileSize {
		return Kept{}, fmt.Errorf("reading the plan in %s: %w: it is larger than %d bytes", path, ErrNotAPlan, maxFileSize)
	}
	k, err := parse(text)
	if err != nil {
		return Kept{}, fmt.Errorf("reading the plan in %s: %w", path, err)
	}
	return k, nil
}

// Write writes a plan to a new file that only its owner can access, and returns when the
// file is durable. After a crash the file is complete or absent; a temporary file
// NAME.*.new may remain and can be removed. An existing file is left unchanged, and the
// error wraps [ErrExists].
func WriteKept(path string, k Kept) error {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return fmt.Errorf("writing the plan to %s: %w", path, err)
	}
	dir := filepath.Dir(absolute)
	if err := writeFile(osDir{fsys.At(dir), dir}, filepath.Base(absolute), k); err != nil {
		return fmt.Errorf("writing the plan to %s: %w", path, err)
	}
	return nil
}

// linkFS is a file system with hard links. Link fails with fs.ErrExist if the new name is
// taken.
type linkFS interface {
	fsys.FS
	Link(from, to string) error
}

type osDir struct {
	fsys.FS
	path string
}

// Link creates a hard link. Unlike a rename, it cannot replace a file that was written at
// the same time.
func (f osDir) Link(from, to string) error {
	return os.Link(filepath.Join(f.path, from), filepath.Join(f.path, to))
}

func writeFile(files linkFS, name string, k Kept) error {
	text, err := k.Text()
	if err != nil {
		return err
	}
	tmp := name + "." + rand.Text() + fsys.NewSuffix
	f, err := files.Create(tmp)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(text, 0)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = files.Link(tmp, name)
	}
	if errors.Is(err, fs.ErrExist) {
		err = ErrExists
	}
	if err := errors.Join(err, files.Remove(tmp)); err != nil {
		return err
	}
	return files.SyncDir(".")
}
