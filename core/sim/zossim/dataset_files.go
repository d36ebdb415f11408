package zossim

import (
	"errors"
	"io/fs"

	"github.com/mqhk/mqhk/internal/fsys"
)

// Each z/OS data set is simulated by one file. The file is in dasdDir (DASD is IBM's term
// for disk storage), or in migratedDir once the data set has been migrated to cheaper
// storage.

const (
	dasdDir     = "dasd"
	migratedDir = "migrated"
)

// dataSetPath returns the path of the file that holds a data set that is not migrated.
func dataSetPath(dataSet string) string { return dasdDir + "/" + dataSet }

// openDataSet opens a data set for reading, even if it has been migrated.
func openDataSet(d fsys.FS, dataSet string) (fsys.File, error) {
	f, err := d.Open(dataSetPath(dataSet))
	if errors.Is(err, fs.ErrNotExist) {
		return d.Open(migratedDir + "/" + dataSet)
	}
	return f, err
}

// allocateDataSet replaces a data set with a sparse file of size bytes that starts with
// content. The caller syncs the directory.
func allocateDataSet(d fsys.FS, dataSet string, content []byte, size int64) error {
	if err := removeIfExists(d, dataSetPath(dataSet)); err != nil {
		return err
	}
	f, err := d.Create(dataSetPath(dataSet))
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	return errors.Join(err, f.Truncate(size), f.Sync(), f.Close())
}

// dualDisk implements dual logging, in which every active log exists in two copies. It
// repeats each write to a data set of copy 1 on the matching data set of copy 2.
type dualDisk struct {
	fsys.FS
	second string // the name of copy 2
}

func (d dualDisk) Create(name string) (fsys.File, error)    { return d.openBoth(d.FS.Create, name) }
func (d dualDisk) OpenWrite(name string) (fsys.File, error) { return d.openBoth(d.FS.OpenWrite, name) }

func (d dualDisk) Remove(name string) error {
	return errors.Join(removeIfExists(d.FS, name), removeIfExists(d.FS, dataSetPath(d.second)))
}

func (d dualDisk) openBoth(open func(string) (fsys.File, error), name string) (fsys.File, error) {
	first, err := open(name)
	if err != nil {
		return nil, err
	}
	second, err := open(dataSetPath(d.second))
	if err != nil {
		return nil, errors.Join(err, first.Close())
	}
	return dualFile{first, second}, nil
}

// dualFile reads copy 1 and writes both copies.
type dualFile struct {
	fsys.File
	second fsys.File
}

func (f dualFile) WriteAt(p []byte, offset int64) (int, error) {
	if n, err := f.File.WriteAt(p, offset); err != nil {
		return n, err
	}
	return f.second.WriteAt(p, offset)
}

func (f dualFile) Truncate(size int64) error {
	return errors.Join(f.File.Truncate(size), f.second.Truncate(size))
}

func (f dualFile) Sync() error  { return errors.Join(f.File.Sync(), f.second.Sync()) }
func (f dualFile) Close() error { return errors.Join(f.File.Close(), f.second.Close()) }
