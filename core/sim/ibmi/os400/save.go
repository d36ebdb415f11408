package os400

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/humanize"
)

// SaveReceivers is [System.SaveObjects] with OBJTYPE(*JRNRCV).
func (s *System) SaveReceivers(library string, names []string, file ID, opts SaveOptions) (int, error) {
	return s.SaveObjects(library, names, ObjectTypes{Receivers: true}, file, opts)
}

// SaveObjects implements SAVOBJ (save object): it copies objects to a save file, the IBM
// i archive format, and returns the number of objects saved. Names may be patterns; see
// [MatchGeneric]. Saving a journal saves its attributes, not its receivers.
//
// A detached receiver gets the status SAVED. With opts.Free, its data is deleted after
// the save and its status is FREED. The attached receiver stays ATTACHED, and its copy is
// PARTIAL when restored.
//
// It fails with CPA4067 if the save file has data and opts.Clear is not set, and CPF3770
// if no object matches. CPF3771 reports partial success: some receivers were not saved
// because they are damaged or freed, or were not freed because they are locked.
func (s *System) SaveObjects(library string, names []string, types ObjectTypes, file ID, opts SaveOptions) (int, error) {
	n, err := s.saveObjects(library, names, types, file, opts)
	if err != nil {
		return n, fmt.Errorf("saving objects of %s to %s: %w", library, file, err)
	}
	return n, nil
}

func (s *System) saveObjects(library string, names []string, types ObjectTypes, file ID, opts SaveOptions) (int, error) {
	if err := s.checkSaveTarget(file, opts.Clear); err != nil {
		return 0, err
	}
	save := &saver{sys: s, index: saveIndex{Library: library, Time: s.nowTruncated()}}
	defer save.close()
	save.collect(s.state(), names, types)
	if len(save.index.Objects) == 0 {
		return 0, Escape("CPF3770", ID{Name: library})
	}
	if err := save.write(file); err != nil {
		return 0, err
	}
	if err := s.update(func(st *state) error { save.markSaved(st, opts); return nil }); err != nil {
		return 0, err
	}
	if len(save.skipped) > 0 {
		n := len(save.index.Objects)
		return n, Escape("CPF3771", ID{}, humanize.Count(n, "object"), library, len(save.skipped), summarizeNames(save.skipped))
	}
	return len(save.index.Objects), nil
}

// checkSaveTarget checks that the save file exists and may be written.
func (s *System) checkSaveTarget(file ID, overwrite bool) error {
	f, err := s.openSaveFile(file)
	if errors.Is(err, errBadSaveFile) && overwrite {
		return nil
	}
	if err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	if f.size > 0 && !overwrite {
		return Escape("CPA4067", file)
	}
	return nil
}

// saver is a save in progress. It opens all receivers first, so that a concurrent
// deletion does not affect it.
type saver struct {
	sys     *System
	index   saveIndex
	sources []wal.Source
	skipped []string // receivers that were not saved or not freed
}

// collect selects the objects to save and opens the receivers among them. It ignores
// remote journals and receivers that were never attached. Of a journal, it saves only the
// attributes and the number of the attached receiver.
func (sa *saver) collect(st *state, names []string, types ObjectTypes) {
	wanted := func(id ID) bool {
		return id.Library == sa.index.Library && slices.ContainsFunc(names, func(p string) bool { return MatchGeneric(p, id.Name) })
	}
	for _, j := range sortedValues(st.journals) {
		if types.Journals && !j.Remote && wanted(j.ID) {
			attachedNumber := st.receivers.get(j.Attached).Number
			j.Remotes, j.Directory, j.Pending = nil, nil, pendingReceiver{}
			sa.index.Objects = append(sa.index.Objects, saveEntry{Journal: &j, Last: attachedNumber})
		}
	}
	for r := range st.receivers.all() {
		if types.Receivers && r.Status != Empty && wanted(r.ID) {
			sa.add(r)
		}
	}
}

// add opens a receiver and adds it to the save, or lists it as skipped if it cannot be
// read.
func (sa *saver) add(r receiver) {
	src, err := sa.sys.openReceiver(sa.sys.FileOf(r.ID))
	if errors.Is(err, fs.ErrNotExist) && r.Start == 0 && r.Status != Freed {
		src, err = emptySource{}, nil // no file: the receiver was detached before any writer used it
	}
	var size int64
	if err == nil {
		size, err = src.Size()
	}
	if err != nil {
		sa.skipped = append(sa.skipped, r.Name)
		return
	}
	sa.sources = append(sa.sources, src)
	sa.index.Objects = append(sa.index.Objects, saveEntry{Receiver: &r, Size: size})
}

// emptySource is the content of a receiver that was never started and so has no file.
type emptySource struct{}

func (emptySource) ReadAt([]byte, int64) (int, error) { return 0, io.EOF }
func (emptySource) Size() (int64, error)              { return 0, nil }
func (emptySource) Close() error                      { return nil }

func (sa *saver) close() {
	for _, src := range sa.sources {
		_ = src.Close() // read-only
	}
}

// write atomically and durably replaces the save file.
func (sa *saver) write(file ID) error {
	s, name := sa.sys, objectFile(file, "SAVF")
	if err := s.removeFile(name + ".new"); err != nil {
		return err
	}
	head, err := sa.index.encode()
	if err != nil {
		return err
	}
	f, err := s.Disk().Create(name + ".new")
	if err != nil {
		return err
	}
	_, err = f.WriteAt(head, 0)
	offset := int64(len(head))
	journals := len(sa.index.Objects) - len(sa.sources) // journals come first and have no data
	for i := 0; i < len(sa.sources) && err == nil; i++ {
		size := sa.index.Objects[journals+i].Size
		err = copyTo(f, offset, io.NewSectionReader(sa.sources[i], 0, size))
		offset += size
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, s.removeFile(name+".new"))
	}
	if err := s.privilegedDisk().Rename(name+".new", name); err != nil {
		return err
	}
	return s.opts.Disk.SyncDir(libraryDir(file.Library))
}

// markSaved updates the status and save time of the saved receivers.
func (sa *saver) markSaved(st *state, opts SaveOptions) {
	for _, object := range sa.index.Objects {
		if object.Receiver == nil {
			continue
		}
		r, ok := st.receivers.find(object.Receiver.ID)
		if !ok || r.Start != object.Receiver.Start || !r.Attach.Equal(object.Receiver.Attach) {
			continue // deleted, or replaced by another receiver, during the save
		}
		detached := object.Receiver.Status == Online || object.Receiver.Status == Saved
		free := opts.Free && detached && len(st.locks[r.ID]) == 0
		if opts.Free && detached && !free {
			sa.skipped = append(sa.skipped, r.Name)
		}
		if opts.NoHistory && !free {
			continue
		}
		r.Save = sa.index.Time
		if detached {
			r.Status = Saved
		}
		if free {
			r.Status, r.Size = Freed, 0
			// Reclaim lists the files that are still to be removed from the disk.
			st.Reclaim = append(st.Reclaim, sa.sys.FileOf(r.ID))
		}
		st.receivers.put(r)
	}
}
