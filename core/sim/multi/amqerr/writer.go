package amqerr

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
	"github.com/mqhk/mqhk/internal/fsys"
)

// layout is the format of the records in the text log. The constants are named after
// typical releases: 7.0, 7.5 and 9.1.
type layout uint8

const (
	layout70 layout = iota // one header line
	layout75               // adds host, installation, release and queue manager
	layout91               // adds UTC time and inserts
)

// dateLayout is the format of the date and time in a record's first line. It depends on
// the locale; the simulator uses en_US.
const dateLayout = "01/02/2006 03:04:05 PM"

// Settings configure an error log and hold the values common to all its records.
type Settings struct {
	Release mqversion.Level
	// JSON writes AMQERR01.json in addition to the text log. OnlyJSON writes it instead
	// of the text log. A real queue manager gets these settings from the
	// DiagnosticMessages stanza of qm.ini.
	JSON, OnlyJSON bool
	// Prefix starts the file names. The default is AMQERR.
	Prefix string
	// Size is the maximum size of one file in bytes (ErrorLogSize in qm.ini). The default
	// depends on the release.
	Size   int64
	NoSync bool // do not sync the directory after a rotation

	Host, Installation, InstallationPath string
	QueueManager, QMID                   string
	// User is the user that runs the queue manager. The default is mqm.
	User string
}

// Message is a message to write. Its severity and texts come from the catalog.
type Message struct {
	ID string
	// At is the time of the message, in the host's time zone. The first line of a record
	// shows it in that zone.
	At time.Time
	Inserts
	// Process is the ID of the queue manager's first process. The record shows this ID
	// plus a fixed offset for the program that writes the message.
	Process int

	origin origin // the program that writes the message
}

// Writer writes the error logs of a queue manager or a system. It keeps no file open, so
// a deleted log is re-created. It is safe for concurrent use.
type Writer struct {
	disk     fsys.FS
	dir      string
	settings Settings

	mu   sync.Mutex
	last time.Time // time of the last record; keeps sequence numbers unique
}

// Limits and defaults of ErrorLogSize; see the IBM topic "QMErrorLog stanza".
const (
	minSize        = 32768
	maxSize        = 2147483648
	oldDefaultSize = 2 << 20  // before 9.0.4
	defaultSize    = 32 << 20 // from 9.0.4
)

// ErrSize means that ErrorLogSize is out of range.
var ErrSize = errors.New("ErrorLogSize must be between 32768 and 2147483648")

// Open returns a writer for the error logs in dir, creating the directory and the three
// files of each format if necessary. A record that a crash left incomplete is kept, and
// the next record is appended after it.
func Open(d fsys.FS, dir string, s Settings) (*Writer, error) {
	s, err := s.withDefaults()
	if err != nil {
		return nil, err
	}
	w := &Writer{disk: d, dir: dir, settings: s}
	if err := d.MkdirAll(dir); err != nil {
		return nil, fmt.Errorf("creating the error log directory: %w", err)
	}
	for _, ext := range w.extensions() {
		for n := 1; n <= fileCount; n++ {
			if err := w.ensureFile(n, ext); err != nil {
				return nil, err
			}
		}
	}
	return w, nil
}

func (s Settings) withDefaults() (Settings, error) {
	if s.Size == 0 {
		s.Size = defaultSize
		if !s.Release.AtLeast(9, 0, 4) {
			s.Size = oldDefaultSize
		}
	}
	if s.Size < minSize || s.Size > maxSize {
		return s, fmt.Errorf("%w: %d", ErrSize, s.Size)
	}
	if s.Prefix == "" {
		s.Prefix = "AMQERR"
	}
	if s.User == "" {
		s.User = "mqm"
	}
	return s, nil
}

// layoutOf returns the layout that a release uses. The release in which each layout first
// appeared has not been verified.
func layoutOf(level mqversion.Level) layout {
	switch {
	case level.AtLeast(9, 0, 0):
		return layout91
	case level.AtLeast(7, 1, 0):
		return layout75
	}
	return layout70
}

// fileCount is the number of files per format. File 01 is the newest.
const fileCount = 3

const (
	textExt = ".LOG"
	jsonExt = ".json"
)

func (w *Writer) extensions() []string {
	switch {
	case w.settings.OnlyJSON:
		return []string{jsonExt}
	case w.settings.JSON:
		return []string{textExt, jsonExt}
	}
	return []string{textExt}
}

func (w *Writer) fileName(n int, ext string) string {
	return path.Join(w.dir, fmt.Sprintf("%s%02d%s", w.settings.Prefix, n, ext))
}

// ensureFile creates an empty file if it does not exist.
func (w *Writer) ensureFile(n int, ext string) error {
	f, err := w.disk.Create(w.fileName(n, ext))
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		return fmt.Errorf("creating an error log: %w", err)
	}
	return nil
}

// Write appends m to the text log, the JSON log or both. Like a real queue manager it
// does not sync, so a system crash can lose the last records or leave them incomplete.
func (w *Writer) Write(m Message) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	m.normalize()
	var err error
	for _, ext := range w.extensions() {
		format := w.settings.formatText
		if ext == jsonExt {
			format = func(m Message) []byte { return w.settings.formatJSON(m, w.nextSequenceTime(m.At)) }
		}
		err = errors.Join(err, w.appendRecord(ext, format(m)))
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", m.ID, err)
	}
	return nil
}

// nextSequenceTime returns the time from which the sequence number of a JSON record is
// made. That is the given time, moved forward if necessary so that it is later than that
// of every previous record.
func (w *Writer) nextSequenceTime(at time.Time) time.Time {
	if !at.After(w.last) {
		at = w.last.Add(1)
	}
	w.last = at
	return at
}

// appendRecord appends a record to the newest file, rotating first if it would not fit.
func (w *Writer) appendRecord(ext string, record []byte) (err error) {
	f, size, err := w.openNewest(ext)
	if err != nil {
		return err
	}
	if size > 0 && size+int64(len(record)) > w.settings.Size {
		if err := errors.Join(f.Close(), w.rotate(ext)); err != nil {
			return err
		}
		if f, size, err = w.openNewest(ext); err != nil {
			return err
		}
	}
	_, err = f.WriteAt(record, size)
	return errors.Join(err, f.Close())
}

// openNewest opens or creates the newest file, AMQERR01, and returns it with its size.
func (w *Writer) openNewest(ext string) (fsys.File, int64, error) {
	name := w.fileName(1, ext)
	f, err := w.disk.OpenWrite(name)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = w.disk.Create(name)
	}
	if err != nil {
		return nil, 0, err
	}
	size, err := f.Size()
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, size, nil
}

// rotate renames 02 to 03 and 01 to 02, discarding the oldest file. A crash in between
// leaves one file missing, which the next Open creates.
func (w *Writer) rotate(ext string) error {
	for n := fileCount - 1; n >= 1; n-- {
		err := w.disk.Rename(w.fileName(n, ext), w.fileName(n+1, ext))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("rotating: %w", err)
		}
	}
	if w.settings.NoSync {
		return w.ensureFile(1, ext)
	}
	return errors.Join(w.ensureFile(1, ext), w.disk.SyncDir(w.dir))
}
