package store

import (
	"os"
	"path/filepath"
)

// stateIn returns the state of a regular file in an open directory.
func stateIn(dir *os.File, name string) fileState {
	info, err := os.Lstat(filepath.Join(dir.Name(), name))
	if err != nil || !info.Mode().IsRegular() {
		return fileState{}
	}
	return fileState{size: info.Size(), modified: info.ModTime().UnixNano()}
}
