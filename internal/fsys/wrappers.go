package fsys

import (
	"errors"
	"io/fs"
	"path"
)

// NoSync wraps d so that syncs do nothing. Data survives the end of the process but not a
// power failure, so it suits only simulations and tests.
func NoSync(d FS) FS { return noSync{d} }

type noSync struct{ FS }

func (noSync) SyncDir(string) error { return nil }

func (n noSync) MkdirAll(dir string) error {
	if osDir, ok := n.FS.(dirFS); ok {
		_, err := osDir.mkdirAllNoSync(dir)
		return err
	}
	return n.FS.MkdirAll(dir)
}

func (n noSync) Create(name string) (File, error)    { return wrapNoSync(n.FS.Create(name)) }
func (n noSync) Open(name string) (File, error)      { return wrapNoSync(n.FS.Open(name)) }
func (n noSync) OpenWrite(name string) (File, error) { return wrapNoSync(n.FS.OpenWrite(name)) }

func wrapNoSync(f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return noSyncFile{f}, nil
}

type noSyncFile struct{ File }

func (noSyncFile) Sync() error { return nil }

// ErrReadOnly is returned by every modifying operation of a [ReadOnly] file system.
var ErrReadOnly = errors.New("file system is read-only")

// ReadOnly returns a read-only view of d.
func ReadOnly(d FS) FS { return readOnly{d} }

type readOnly struct{ FS }

func errReadOnly(op, name string) error { return &fs.PathError{Op: op, Path: name, Err: ErrReadOnly} }

func (readOnly) Create(name string) (File, error) { return nil, errReadOnly("create", name) }
func (readOnly) OpenWrite(name string) (File, error) {
	return nil, errReadOnly("open for writing", name)
}
func (readOnly) Rename(from, _ string) error { return errReadOnly("rename", from) }
func (readOnly) Remove(name string) error    { return errReadOnly("remove", name) }
func (readOnly) MkdirAll(dir string) error   { return errReadOnly("mkdir", dir) }
func (readOnly) SyncDir(dir string) error    { return errReadOnly("sync", dir) }

func (r readOnly) Open(name string) (File, error) {
	f, err := r.FS.Open(name)
	if err != nil {
		return nil, err
	}
	return readOnlyFile{f, name}, nil
}

type readOnlyFile struct {
	File
	name string
}

func (f readOnlyFile) WriteAt([]byte, int64) (int, error) { return 0, errReadOnly("write", f.name) }
func (f readOnlyFile) Truncate(int64) error               { return errReadOnly("truncate", f.name) }
func (f readOnlyFile) Sync() error                        { return errReadOnly("sync", f.name) }

// Sub returns the subtree of d rooted at dir. The directory need not exist yet.
func Sub(d FS, dir string) FS { return subFS{d, dir} }

type subFS struct {
	fs  FS
	dir string
}

// resolve joins name to the subtree's root. A name that contains ".." cannot escape the
// subtree.
func (f subFS) resolve(name string) string { return path.Join(f.dir, path.Join("/", name)) }

func (f subFS) Create(name string) (File, error)    { return f.fs.Create(f.resolve(name)) }
func (f subFS) Open(name string) (File, error)      { return f.fs.Open(f.resolve(name)) }
func (f subFS) OpenWrite(name string) (File, error) { return f.fs.OpenWrite(f.resolve(name)) }
func (f subFS) Rename(from, to string) error        { return f.fs.Rename(f.resolve(from), f.resolve(to)) }
func (f subFS) Remove(name string) error            { return f.fs.Remove(f.resolve(name)) }
func (f subFS) List(dir string) ([]string, error)   { return f.fs.List(f.resolve(dir)) }
func (f subFS) MkdirAll(dir string) error           { return f.fs.MkdirAll(f.resolve(dir)) }
func (f subFS) SyncDir(dir string) error            { return f.fs.SyncDir(f.resolve(dir)) }

// Path returns the operating system's path of a file, for a library that opens files
// itself. ok is false if d is not based on [Dir]. The caller must respect [ReadOnly].
func Path(d FS, name string) (osPath string, ok bool) {
	switch d := d.(type) {
	case dirFS:
		osPath, err := d.path(name)
		return osPath, err == nil
	case subFS:
		return Path(d.fs, d.resolve(name))
	case noSync:
		return Path(d.FS, name)
	case readOnly:
		return Path(d.FS, name)
	}
	return "", false
}
