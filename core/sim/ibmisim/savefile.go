package ibmisim

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/internal/humanize"
)

// saveIndex is the first line of a save file, where it follows its checksum. The files of
// the receivers come after it, oldest first. A save file without data has no bytes.
type saveIndex struct {
	Library   string
	Time      time.Time
	Receivers []Receiver
}

func formatIndex(text []byte) []byte {
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE(text), text)
}

// PadToRecords rounds a size up to whole records of a real save file. A save file that is
// padded to that size stays valid.
func PadToRecords(size int64) int64 {
	const recordSize = 528
	return (size + recordSize - 1) / recordSize * recordSize
}

// readIndex returns the index of a save file, or false if the file is damaged or of
// another type.
func readIndex(f *io.SectionReader) (saveIndex, bool) {
	var index saveIndex
	line, _ := bufio.NewReader(f).ReadBytes('\n') // a short line has a wrong checksum
	_, text, _ := bytes.Cut(bytes.TrimSuffix(line, []byte("\n")), []byte(" "))
	if !bytes.Equal(line, formatIndex(text)) || json.Unmarshal(text, &index) != nil {
		return index, false
	}
	end := int64(len(line))
	for i, r := range index.Receivers {
		if r.Size < 0 || !aName.pattern.MatchString(r.Name) {
			return index, false
		}
		index.Receivers[i].offset = end
		end += r.Size
	}
	return index, f.Size() == end || f.Size() == PadToRecords(end)
}

// SaveFile is a save file that is open for reading. Later commands do not affect it.
type SaveFile struct {
	*io.SectionReader
	io.Closer
}

// OpenSaveFile opens a save file, like a binary FTP get.
func (s *System) OpenSaveFile(library, name string) (SaveFile, error) {
	f, err := s.Disk.Open(object{library, name, "FILE"}.file())
	if errors.Is(err, fs.ErrNotExist) {
		missing := escape("CPF9801", name, library, "FILE")
		missing.cause = err
		return SaveFile{}, missing
	}
	if err != nil {
		return SaveFile{}, err
	}
	size, err := f.Size()
	if err != nil {
		return SaveFile{}, errors.Join(err, f.Close())
	}
	return SaveFile{io.NewSectionReader(f, 0, size), f}, nil
}

// WriteSaveFile replaces the content of an existing save file, like a binary FTP put. Only
// a restore checks the content.
func (s *System) WriteSaveFile(library, name string, content io.Reader) error {
	file := object{library, name, "FILE"}
	if err := s.access(DefaultUser, file, 0); err != nil {
		return err
	}
	return s.copyToFile(file.file(), content)
}

func createSaveFile(c *call) error {
	file := c.object("FILE", "FILE")
	if err := c.access(c.job.User, libraryObject(file.library), autRead|autAdd|autExecute); err != nil {
		return err
	}
	if c.exists(file) {
		c.tell("CPF5813", file.name, file.library)
		return escape("CPF7302", file.name, file.library)
	}
	if err := c.WriteFile(file.file(), nil); err != nil {
		return err
	}
	if c.job.User != DefaultUser {
		c.setAuthority(file, c.job.User, autAll)
	}
	c.tell("CPC7301", file)
	return nil
}

func deleteSaveFile(c *call) error {
	file := c.object("FILE", "FILE")
	if !c.exists(file) {
		return escape("CPF2105", file.name, file.library, file.kind)
	}
	if err := c.authorizeDelete(file, autOperate|autExist); err != nil {
		return err
	}
	if err := c.Disk.Remove(file.file()); err != nil {
		return err
	}
	if c.Grants[grantKey(file)] != nil {
		delete(c.Grants, grantKey(file))
		c.changed = true
	}
	c.tell("CPC2191", file, file.kind)
	return nil
}

// saveReceivers implements SAVOBJ. The attached receiver stays attached, and its copy is
// partial.
func saveReceivers(c *call) error {
	file := c.object("SAVF", "FILE")
	library := c.arg("LIB")
	if err := c.access(c.job.User, file, autUse|autAdd); err != nil {
		return err
	}
	if err := c.authorize(c.job.User, object{library, c.arg("OBJ"), "JRNRCV"}, autExist); err != nil {
		return err
	}
	m := c.managerIn(library)
	switch {
	case c.fileSize(file.file()) > 0 && c.has("CLEAR", "*NONE"):
		return escape("CPA4067", file.name, file.library)
	case m == nil:
		return escape("CPF3770", library)
	}
	if err := m.flush(); err != nil {
		return err
	}
	var saved []*Receiver
	var skipped []string
	for _, r := range m.selectReceivers(c.list("OBJ")...) {
		if r.Damaged || r.Status == Freed {
			skipped = append(skipped, r.Name)
		} else if r.Status != Empty {
			saved = append(saved, r)
		}
	}
	if len(saved) == 0 {
		return escape("CPF3770", library)
	}
	if err := c.replaceFile(file.file(), func(w io.Writer) error { return m.writeSave(w, saved) }); err != nil {
		return err
	}
	for _, r := range saved {
		isComplete := r.Status == Online || r.Status == Saved
		free := isComplete && c.has("STG", "*FREE")
		if free && len(r.LockedBy) > 0 {
			skipped = append(skipped, r.Name)
			free = false
		}
		if free || c.has("UPDHST", "*YES") || c.Variants.Has(variant.IBMiSaveSetsStatus) {
			r.Save = c.second()
			c.changed = true
			if isComplete {
				r.Status = Saved
			}
		}
		if free {
			r.Status = Freed
			r.Size = 0
			if err := c.WriteFile(m.FileOf(r), nil); err != nil {
				return err
			}
		}
	}
	if len(skipped) > 0 {
		return escape("CPF3771", humanize.Count(len(saved), "object"), library, len(skipped), summarize(skipped))
	}
	c.tell("CPC3722", humanize.Count(len(saved), "object"))
	return nil
}

func (m *Manager) writeSave(w io.Writer, receivers []*Receiver) error {
	index := saveIndex{Library: m.Library, Time: m.system.second()}
	for _, r := range receivers {
		saved := *r
		saved.Size = m.system.fileSize(m.FileOf(r))
		index.Receivers = append(index.Receivers, saved)
	}
	text, err := json.Marshal(index)
	if err != nil {
		return err
	}
	if _, err := w.Write(formatIndex(text)); err != nil {
		return err
	}
	for _, r := range index.Receivers {
		f, err := m.system.Disk.Open(m.FileOf(&r))
		if err != nil {
			return err
		}
		_, err = io.Copy(w, io.NewSectionReader(f, 0, r.Size))
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// summarize formats the first few names for a message.
func summarize(names []string) string {
	const maxNames = 5
	if rest := len(names) - maxNames; rest > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames], ", "), rest)
	}
	return strings.Join(names, ", ")
}

// restoreReceivers implements RSTOBJ. It restores newest first, so that each receiver can
// join the chain of its successor.
func restoreReceivers(c *call) error {
	file := c.object("SAVF", "FILE")
	library := c.arg("SAVLIB")
	user := c.job.User
	if err := c.access(user, file, autUse); err != nil {
		return err
	}
	if err := c.access(user, libraryObject(library), autRead|autAdd|autExecute); err != nil {
		return err
	}
	owner := object{"QSYS", DefaultUser, "USRPRF"}
	if err := c.authorize(user, owner, autAdd); err != nil {
		return err
	}
	f, err := c.OpenSaveFile(file.library, file.name)
	if err != nil {
		return err
	}
	defer f.Close()
	index, isValid := readIndex(f.SectionReader)
	selected := slices.DeleteFunc(index.Receivers, func(r Receiver) bool { return !matchesAny(c.list("OBJ"), r.Name) })
	m := c.managerIn(library)
	switch {
	case f.Size() == 0:
		return escape("CPF3707", file.name, file.library)
	case !isValid:
		return escape("CPF3782", file.name, file.library)
	case len(selected) == 0 || index.Library != library || m == nil:
		return escape("CPF3770", library)
	case !c.has("RSTLIB", "*SAVLIB") && !c.has("RSTLIB", library):
		return escape("CPF707F", selected[0].Name, c.arg("RSTLIB"), library)
	}
	var skipped []string
	for _, r := range slices.Backward(selected) {
		r.Save = index.Time
		r.Restore = c.second()
		if old := m.Deleted[r.Segment]; old != nil && old.Damaged { // commands take no time here, but a repair follows its cause
			r.Restore = r.Restore.Add(time.Second)
		}
		r.Status = Status(ifElse(r.Status == Attached || r.Status == Partial, string(Partial), string(Saved)))
		existing, _ := m.Receiver(r.Name)
		if existing != nil && !r.canReplace(existing) {
			skipped = append(skipped, r.Name)
			continue
		}
		if err := c.copyToFile(m.FileOf(&r), io.NewSectionReader(f, r.offset, r.Size)); err != nil {
			return err
		}
		m.addRestored(&r, existing)
	}
	restored := humanize.Count(len(selected)-len(skipped), "object")
	if len(skipped) > 0 {
		return escape("CPF3773", restored, len(skipped), library, summarize(skipped))
	}
	c.tell("CPC3703", restored)
	return nil
}

// canReplace reports whether r is a copy of the existing receiver, and has more entries.
func (r *Receiver) canReplace(existing *Receiver) bool {
	isCopy := r.Segment == existing.Segment && r.Attach.Equal(existing.Attach)
	return isCopy && (existing.Status == Freed || existing.Status == Partial && r.Status == Saved)
}
