// Package cachefile writes the files in the folder "cache" of the state directory. They save time, and
// may be deleted or damaged at any moment, so each reader checks what it finds.
package cachefile

import (
	"errors"

	"github.com/mqhk/mqhk/internal/fsys"
)

// Dir is the folder, relative to the state directory.
const Dir = "cache"

// spareFactor keeps the cache from taking the last space of the ledger's disk. A file is written only if
// the disk has room for so many of its size.
const spareFactor = 100

// Write replaces a file, whose name begins with Dir. If the disk is nearly full, it does nothing.
func Write(stateDir, name string, content []byte) error {
	if _, free, err := fsys.DiskSpace(stateDir); err == nil && free < spareFactor*uint64(len(content)) {
		return nil
	}
	dir := fsys.Dir(stateDir)
	if err := dir.MkdirAll(Dir); err != nil {
		return err
	}
	if err := fsys.ReplaceNoSync(dir, name, content); err != nil {
		return errors.Join(err, dir.Remove(name+fsys.TempSuffix))
	}
	return nil
}
