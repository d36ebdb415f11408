//go:build !linux

package local

import (
	"errors"
	"io"
	"os"
	"path/filepath"
)

// readStart reads the start of a file in dir into buffer.
func readStart(dir *os.File, name string, buffer []byte) (int, error) {
	f, err := openRead(filepath.Join(dir.Name(), name))
	if err != nil {
		return 0, err
	}
	n, err := f.ReadAt(buffer, 0)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return n, errors.Join(err, f.Close())
}

func openIfFreeingIsSlow(*os.Root) *os.File { return nil }

func (d *logDir) unlink(name string) error { return removeFile(d.root, name) }
