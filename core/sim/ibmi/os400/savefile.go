package os400

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// A save file is the IBM i archive format; it holds the saved objects of one library. The
// simulator stores it as QSYS.LIB/LIBRARY.LIB/NAME.SAVF. An empty save file has zero
// length. Otherwise it consists of a header line with the length and CRC-32C of the index
// ("%08x %08x\n"), the index as JSON, and the receiver files concatenated.

// saveIndex is the table of contents of a save file.
type saveIndex struct {
	Library string
	Time    time.Time
	Objects []saveEntry
}

// saveEntry describes a receiver or journal in a save file.
type saveEntry struct {
	Receiver *receiver `json:",omitempty"`
	Journal  *journal  `json:",omitempty"`
	Last     Number    `json:",omitzero"` // number of the journal's attached receiver
	Size     int64     `json:",omitzero"` // bytes of data
}

func (e *saveEntry) name() string {
	if e.Journal != nil {
		return e.Journal.Name
	}
	return e.Receiver.Name
}

const (
	saveHeaderSize = 18       // length of the header line in bytes
	maxIndexSize   = 64 << 20 // far more than any real save needs
)

// PadToRecords rounds size up to whole records of a real save file, which have 528 bytes.
// A save file that is padded to that size is valid too.
func PadToRecords(size int64) int64 { return (size + 527) / 528 * 528 }

func (index *saveIndex) encode() ([]byte, error) {
	text, err := json.Marshal(index)
	if err != nil {
		return nil, err
	}
	return append(fmt.Appendf(nil, "%08x %08x\n", len(text), crc32.Checksum(text, castagnoli)), text...), nil
}

var errBadSaveFile = errors.New("not a save file, or damaged")

// readIndex returns the index of a save file and the offset of the first object. An empty
// file has an empty index.
func readIndex(f io.ReaderAt, size int64) (saveIndex, int64, error) {
	var index saveIndex
	if size == 0 {
		return index, 0, nil
	}
	head := make([]byte, saveHeaderSize)
	if _, err := f.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return index, 0, err
	}
	var length int64
	var sum uint32
	// The shortest JSON index, "{}", has two bytes.
	if _, err := fmt.Sscanf(string(head), "%08x %08x\n", &length, &sum); err != nil || length < 2 || length > min(maxIndexSize, size) {
		return index, 0, errBadSaveFile
	}
	text := make([]byte, length)
	if _, err := f.ReadAt(text, saveHeaderSize); err != nil && !errors.Is(err, io.EOF) {
		return index, 0, err
	}
	if crc32.Checksum(text, castagnoli) != sum || json.Unmarshal(text, &index) != nil {
		return saveIndex{}, 0, errBadSaveFile
	}
	end := saveHeaderSize + length
	for _, entry := range index.Objects {
		// An entry must describe either a receiver or a journal, but not both.
		if entry.Size < 0 || entry.Size > size || (entry.Receiver == nil) == (entry.Journal == nil) {
			return saveIndex{}, 0, errBadSaveFile
		}
		end += entry.Size
	}
	if size != end && size != PadToRecords(end) {
		return saveIndex{}, 0, errBadSaveFile
	}
	return index, saveHeaderSize + length, nil
}

// CreateSaveFile implements CRTSAVF. It fails with CPF7010 if the file exists.
func (s *System) CreateSaveFile(id ID) error {
	if err := s.checkLocation(id); err != nil {
		return fmt.Errorf("creating save file %s: %w", id, err)
	}
	f, err := s.Disk().Create(objectFile(id, "SAVF"))
	if errors.Is(err, fs.ErrExist) {
		err = Escape("CPF7010", id, "FILE")
	}
	if err == nil {
		err = errors.Join(f.Close(), s.opts.Disk.SyncDir(libraryDir(id.Library)))
	}
	if err != nil {
		return fmt.Errorf("creating save file %s: %w", id, err)
	}
	return nil
}

// DeleteSaveFile implements DLTF. It fails with CPF2105 if the file does not exist.
func (s *System) DeleteSaveFile(id ID) error {
	err := s.privilegedDisk().Remove(objectFile(id, "SAVF"))
	if errors.Is(err, fs.ErrNotExist) {
		err = Escape("CPF2105", id, "FILE")
	}
	if err == nil {
		err = s.opts.Disk.SyncDir(libraryDir(id.Library))
	}
	if err != nil {
		return fmt.Errorf("deleting save file %s: %w", id, err)
	}
	return nil
}

// SaveFile describes a save file. It fails with CPF9801 if the file does not exist and
// CPF3782 if it is damaged or not a save file.
func (s *System) SaveFile(id ID) (SaveFile, error) {
	f, err := s.openSaveFile(id)
	if err != nil {
		return SaveFile{}, fmt.Errorf("reading save file %s: %w", id, err)
	}
	view := SaveFile{ID: id, Library: f.Library, Time: f.Time.In(s.Now().Location()), Size: f.size}
	for _, entry := range f.Objects {
		object := SavedObject{Name: entry.name(), Type: "*JRN", Size: entry.Size}
		if entry.Receiver != nil {
			r := s.receiverView(s.state(), *entry.Receiver, nil)
			object.Type, object.Receiver = "*JRNRCV", &r
		}
		view.Objects = append(view.Objects, object)
	}
	return view, f.Close()
}

// SaveFiles returns the readable save files in a library, sorted by name.
func (s *System) SaveFiles(library string) []SaveFile {
	names, err := s.opts.Disk.List(libraryDir(library))
	if err != nil {
		return nil // there is no such library
	}
	var all []SaveFile
	for _, name := range names {
		if path.Ext(name) != ".SAVF" {
			continue
		}
		if f, err := s.SaveFile(ID{library, strings.TrimSuffix(name, ".SAVF")}); err == nil {
			all = append(all, f)
		}
	}
	return all
}

// saveFileReader is a save file opened for reading.
type saveFileReader struct {
	saveIndex
	wal.Source
	dataOffset int64 // offset of the first object
	size       int64
}

func (s *System) openSaveFile(id ID) (*saveFileReader, error) {
	if id.check() != nil {
		return nil, notFound(id, "FILE")
	}
	f, err := s.opts.Disk.Open(objectFile(id, "SAVF"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, notFound(id, "FILE")
	}
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	reader := &saveFileReader{Source: f, size: size}
	if err == nil {
		reader.saveIndex, reader.dataOffset, err = readIndex(f, size)
	}
	if errors.Is(err, errBadSaveFile) {
		escape := Escape("CPF3782", id)
		escape.Err = err
		err = escape
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return reader, nil
}

// section returns the data of object i.
func (f *saveFileReader) section(i int) *io.SectionReader {
	offset := f.dataOffset
	for _, entry := range f.Objects[:i] {
		offset += entry.Size
	}
	return io.NewSectionReader(f, offset, f.Objects[i].Size)
}

// find returns the positions in f.Objects of the matching objects, in the order in which
// they are restored. Journals come first, so that restored receivers can be added to
// their journal's receiver directory (its list of receivers). Receivers follow from
// newest to oldest, so that each can be linked to the next newer one.
func (f *saveFileReader) find(names []string, types ObjectTypes) []int {
	var journals, receivers []int
	for i, entry := range f.Objects {
		switch wanted := slices.ContainsFunc(names, func(p string) bool { return MatchGeneric(p, entry.name()) }); {
		case wanted && types.Journals && entry.Journal != nil:
			journals = append(journals, i)
		case wanted && types.Receivers && entry.Receiver != nil:
			receivers = append(receivers, i)
		}
	}
	slices.SortStableFunc(receivers, func(a, b int) int { return -compareSaved(f.Objects[a].Receiver, f.Objects[b].Receiver) })
	return append(journals, receivers...)
}

// compareSaved orders two receivers of one save file by the numbers that they had in
// their journal's receiver directory at the time of the save. Receivers that were in no
// directory have no number and come first.
func compareSaved(a, b *receiver) int {
	if a.Number == (Number{}) && b.Number == (Number{}) {
		return compareAge(a, b)
	}
	return a.Number.compare(b.Number)
}

// copyTo copies src to f at offset off.
func copyTo(f fsys.File, off int64, src io.Reader) error {
	_, err := io.CopyBuffer(io.NewOffsetWriter(f, off), onlyReader{src}, make([]byte, 1<<20))
	return err
}

// onlyReader hides WriteTo, so that io.CopyBuffer uses the buffer.
type onlyReader struct{ io.Reader }

// FetchSaveFile returns the raw content and length of a save file, like a binary FTP get.
// Later changes to the file do not affect the reader. It fails with CPF9801 if the file
// does not exist and CPF3782 if it is damaged or not a save file.
func (s *System) FetchSaveFile(id ID) (io.ReadCloser, int64, error) {
	f, err := s.openSaveFile(id)
	if err != nil {
		return nil, 0, fmt.Errorf("fetching save file %s: %w", id, err)
	}
	return readCloser{io.NewSectionReader(f, 0, f.size), f}, f.size, nil
}

type readCloser struct {
	io.Reader
	io.Closer
}

// SendSaveFile atomically and durably replaces the content of a save file, like a binary
// FTP put. The content is not validated until it is read. It fails with CPF9801 if the
// file has not been created with CRTSAVF.
func (s *System) SendSaveFile(id ID, content io.Reader) error {
	if err := s.sendSaveFile(id, content); err != nil {
		return fmt.Errorf("sending save file %s: %w", id, err)
	}
	return nil
}

func (s *System) sendSaveFile(id ID, content io.Reader) error {
	f, err := s.openSaveFile(id)
	switch {
	case err == nil:
		err = f.Close()
	case errors.Is(err, errBadSaveFile):
		err = nil // the old content does not matter
	}
	if err != nil {
		return err
	}
	name := objectFile(id, "SAVF")
	if err := s.writeNew(name+".new", content); err != nil {
		return err
	}
	if err := s.privilegedDisk().Rename(name+".new", name); err != nil {
		return err
	}
	return s.opts.Disk.SyncDir(libraryDir(id.Library))
}

// writeNew writes and syncs a file, replacing one left by a crash. On failure it removes
// the file.
func (s *System) writeNew(name string, content io.Reader) error {
	if err := s.removeFile(name); err != nil {
		return err
	}
	f, err := s.Disk().Create(name)
	if err != nil {
		return err
	}
	err = copyTo(f, 0, content)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, s.removeFile(name))
	}
	return nil
}
