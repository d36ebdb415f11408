package cliutil

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/mqhk/mqhk/internal/acl"
)

// CreateFile writes content to a new file. If the file exists, the error wraps
// [fs.ErrExist]. If writing fails, the partial file is removed.
func CreateFile(path string, perm fs.FileMode, content io.WriterTo) error {
	file, err := acl.Create(path, perm)
	if err != nil {
		return err
	}
	_, err = content.WriteTo(file)
	if err == nil {
		err = file.Sync()
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
