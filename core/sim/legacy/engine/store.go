package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// store manages the directory with the object files (see objectfile.go) and the control
// file (see controlfile.go). Each MQ object, such as a queue, has one file, which is a
// sequence of batches. A batch holds the committed changes since the previous batch. To
// harden an object is to write such a batch.
type store struct {
	disk   fsys.FS
	dir    string
	layout FileLayout
	noSync bool // never sync to disk; see Options.NoSync
	// unsyncedDirs holds the subdirectories that need a sync.
	unsyncedDirs map[string]bool
}

func newStore(opts Options) store {
	s := store{disk: opts.Disk, dir: opts.Dir, layout: opts.Files, noSync: opts.NoSync, unsyncedDirs: map[string]bool{}}
	if s.layout == nil {
		s.layout = flatLayout{}
	}
	return s
}

// path returns the path of name on the disk.
func (s *store) path(name string) string { return path.Join(".", s.dir, name) }

// harden writes the committed changes of an object to its file, making the file current
// up to upTo. The log must be durable up to that position. harden appends one batch of
// changes or, if the file is mostly obsolete, replaces the file; a replacement is durable
// after the next syncDirs. If it returns [errFileChanged], the file was not touched.
func (s *store) harden(o *object, upTo wal.LSN) error {
	if err := s.checkFileEnd(o); err != nil {
		return fmt.Errorf("hardening %s: %w", o.ref, err)
	}
	changes := batch{hardened: upTo, id: o.id, nextSequence: o.nextSequence}
	var liveBytes int64
	for m := range o.committed {
		liveBytes += int64(len(m.Body)) + 16 // approximate overhead per message
		if !m.inFile {
			changes.added = append(changes.added, m.Message)
		}
	}
	isNew := o.file.hardened == 0 // no file has been written yet
	mostlyObsolete := o.file.size > compactThreshold && o.file.size > 2*liveBytes
	rewrite := isNew || o.needsRewrite || mostlyObsolete
	if rewrite {
		changes.added = nil
		for m := range o.committed {
			changes.added = append(changes.added, m.Message)
		}
	} else {
		changes.removed = o.removedFromFile
	}
	// Include the object's name and attributes if the file is rewritten or they have
	// changed.
	if changes.hasDefinition = rewrite || o.attrsDirty; changes.hasDefinition {
		changes.ref, changes.attrs = o.ref, o.attrs
	}
	var err error
	if rewrite {
		o.file, err = s.rewriteObjectFile(o.ref, o.file, &changes)
	} else {
		o.file, err = s.appendBatch(o.ref, o.file, &changes)
	}
	if err != nil {
		return fmt.Errorf("hardening %s: %w", o.ref, err)
	}
	for m := range o.committed {
		m.inFile = true
	}
	o.removedFromFile, o.dirty, o.attrsDirty, o.needsRewrite = nil, false, false, false
	return nil
}

// rewriteObjectFile replaces an object's file with one that has a single batch. It
// returns the new state of the file, or the old state on error.
func (s *store) rewriteObjectFile(ref Ref, state fileState, changes *batch) (fileState, error) {
	b := changes.encode(append([]byte(objectFileMagic), make([]byte, batchHeaderSize)...))
	if len(b) > maxBatchSize {
		return state, errors.New("the queue is too long for a file")
	}
	sum := fillBatchHeader(b[len(objectFileMagic):], 0) // 0: there is no previous batch whose checksum could seed this one
	if err := s.writeFile(s.objectFileName(ref), b); err != nil {
		return state, err
	}
	return fileState{hardened: changes.hardened, size: int64(len(b)), checksum: sum, lastOffset: int64(len(objectFileMagic))}, nil
}

// appendBatch appends a batch to an object's file, after removing the remains of any
// partly written batch. It returns the new state of the file, or the old state on error.
func (s *store) appendBatch(ref Ref, state fileState, changes *batch) (fileState, error) {
	b := changes.encode(make([]byte, batchHeaderSize))
	if len(b) > maxBatchSize {
		return state, errors.New("the changes of the queue are too long for a file")
	}
	sum := fillBatchHeader(b, state.checksum)
	f, err := s.disk.OpenWrite(s.path(s.objectFileName(ref)))
	if err != nil {
		return state, err
	}
	err = f.Truncate(state.size)
	if err == nil {
		_, err = f.WriteAt(b, state.size)
	}
	if err == nil && !s.noSync {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return state, err
	}
	return fileState{hardened: changes.hardened, size: state.size + int64(len(b)), checksum: sum, lastOffset: state.size}, nil
}

// writeFile atomically replaces a file. The rename is durable after the next syncDirs.
func (s *store) writeFile(name string, content []byte) error {
	if dir := s.dedicatedDir(name); dir != "" {
		if err := s.disk.MkdirAll(s.path(dir)); err != nil {
			return err
		}
	}
	s.markUnsynced(name)
	if s.noSync {
		return fsys.ReplaceNoSync(s.disk, s.path(name), content)
	}
	return fsys.ReplaceNoSyncDir(s.disk, s.path(name), content)
}

// markUnsynced records that the directory containing name needs a sync.
func (s *store) markUnsynced(name string) {
	if dir := path.Dir(name); dir != "." {
		s.unsyncedDirs[dir] = true
	}
}

// syncDirs syncs the store's directory and its modified subdirectories.
func (s *store) syncDirs() error {
	if s.noSync {
		return nil
	}
	for _, dir := range slices.Sorted(maps.Keys(s.unsyncedDirs)) {
		// A removed directory needs no sync.
		if err := s.disk.SyncDir(s.path(dir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		delete(s.unsyncedDirs, dir)
	}
	return s.disk.SyncDir(s.path("."))
}

// remove removes a file if it exists.
func (s *store) remove(name string) error {
	err := s.disk.Remove(s.path(name))
	switch {
	case err == nil:
		s.markUnsynced(name)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return nil
}

// removeUnknownFiles cleans up a [flatLayout] directory: it removes the files of
// nonexistent objects, temporary files, and the memory files in which [Engine.Suspend]
// saves messages.
func (s *store) removeUnknownFiles(wanted map[string]bool) error {
	names, err := s.disk.List(s.path("."))
	if err != nil {
		return fmt.Errorf("listing stale files: %w", err)
	}
	for _, name := range names {
		if isTempFile(name) || strings.HasSuffix(name, objectSuffix) && !wanted[name] {
			if err := s.remove(name); err != nil {
				return fmt.Errorf("removing file %s: %w", name, err)
			}
		}
	}
	return nil
}

func isTempFile(name string) bool {
	return strings.HasSuffix(name, fsys.TempSuffix) || strings.HasSuffix(name, memorySuffix)
}

// removeObjectFiles removes the file of a deleted object and its temporary files. If the
// file had a directory of its own and that is now empty, the directory is removed too.
func (s *store) removeObjectFiles(ref Ref) error {
	name := s.objectFileName(ref)
	if err := errors.Join(s.removeTempFiles(name), s.remove(name)); err != nil {
		return fmt.Errorf("removing the file of %s: %w", ref, err)
	}
	if dir := s.dedicatedDir(name); dir != "" && s.disk.Remove(s.path(dir)) == nil {
		delete(s.unsyncedDirs, dir)
		s.markUnsynced(dir)
	}
	return nil
}

// removeTempFiles removes the files that a crash may leave next to name.
func (s *store) removeTempFiles(name string) error {
	return errors.Join(s.remove(name+fsys.TempSuffix), s.remove(name+memorySuffix), s.remove(name+memorySuffix+fsys.TempSuffix))
}

// FileLayout names the files of a queue manager. Names are slash-separated and relative
// to [Options.Dir].
type FileLayout interface {
	// Object returns the name of an object's file, which must be unique among existing
	// objects. If the file has a directory of its own, the engine creates and removes it.
	Object(ref Ref) string
	// Control returns the name of the control file.
	Control() string
	// Dirs returns the directories that must exist at startup. [Create] creates them.
	Dirs() []string
}

// flatLayout is the default layout, with all files in one directory.
type flatLayout struct{}

const objectSuffix = ".obj"

func (flatLayout) Control() string { return controlFileName }

func (flatLayout) Dirs() []string { return nil }

// Object returns a portable file name, such as "queue-APP.IN.obj". Lower-case letters and
// special characters are hex-encoded ("a" becomes "%61"), so that names stay distinct on
// case-insensitive file systems.
func (flatLayout) Object(r Ref) string {
	var b strings.Builder
	b.WriteString(string(r.Kind))
	b.WriteByte('-')
	for _, c := range []byte(r.Name) {
		if c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02x", c)
		}
	}
	b.WriteString(objectSuffix)
	return b.String()
}

func (s *store) objectFileName(ref Ref) string { return s.layout.Object(ref) }

func (s *store) memoryFileName(ref Ref) string { return s.layout.Object(ref) + memorySuffix }

func (s *store) createDirs() error {
	for _, dir := range append([]string{"."}, s.layout.Dirs()...) {
		if err := s.disk.MkdirAll(s.path(dir)); err != nil {
			return err
		}
	}
	return nil
}

// checkDirs returns an error if a required directory is missing.
func (s *store) checkDirs() error {
	for _, dir := range s.layout.Dirs() {
		if _, err := s.disk.List(s.path(dir)); err != nil {
			return &FileError{Name: s.path(dir), Err: err}
		}
	}
	return nil
}

// dedicatedDir returns the directory of a file if the file has that directory to itself,
// or "" if the directory is shared with other objects.
func (s *store) dedicatedDir(name string) string {
	dir := path.Dir(name)
	if dir == "." {
		return ""
	}
	for _, shared := range s.layout.Dirs() {
		if path.Clean(shared) == dir {
			return ""
		}
	}
	return dir
}
