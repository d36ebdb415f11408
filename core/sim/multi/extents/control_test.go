package extents

import (
	"bytes"
	"errors"
	"io/fs"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// These tests cover the log control file, amqhlctl.lfh, and the creation and opening of a
// log. The control file has two slots, each with a copy of the log's state. An LSN (log
// sequence number) is a position in the log.
//
// See fixture_test.go for the helpers. The numbers passed to linearSettings and
// circularSettings are the counts of primary and secondary files.

func TestControlFileRoundTrip(t *testing.T) {
	settings := linearSettings(Archive, 3, 2)
	settings.Began = time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC)
	fx := newFixture(t, settings)
	fx.fillExtents(t, 4)
	must(t, fx.log.MarkArchivedUpTo("S0000001.LOG"))
	l, err := Open(fx.disk, logDir, settings)
	must(t, err)
	if !bytes.Equal(l.state.encode(), fx.log.state.encode()) {
		t.Errorf("state read from the control file:\n%+v\nwant the state that was written:\n%+v", l.state, fx.log.state)
	}
	if s := l.Status(fx.writer.End()); !s.Started.Equal(settings.Began) || s.StartedLSN != wal.First {
		t.Errorf("log start = %v at LSN %v, want the creation time and the first LSN", s.Started, s.StartedLSN)
	}
}

// Open rejects a control file that is missing, is torn (partly written) or belongs to
// another log.
func TestUnusableControlFile(t *testing.T) {
	for name, tc := range map[string]struct {
		damage func(t *testing.T, fx *fixture)
		want   error
	}{
		"file is missing":       {func(t *testing.T, fx *fixture) { must(t, fx.disk.Remove(fx.log.file.name)) }, fs.ErrNotExist},
		"file is empty":         {func(_ *testing.T, fx *fixture) { writeControlFile(fx, nil) }, ErrTorn},
		"file holds only zeros": {func(_ *testing.T, fx *fixture) { writeControlFile(fx, make([]byte, 2*minSlotSize)) }, ErrTorn},
		"both slots are corrupt": {func(t *testing.T, fx *fixture) {
			b := readControlFile(t, fx)
			b[slotHeaderSize+20]++
			b[minSlotSize+slotHeaderSize+20]++
			writeControlFile(fx, b)
		}, ErrTorn},
		"file belongs to another log": {func(t *testing.T, fx *fixture) {
			other := newFixture(t, fx.settings)
			other.fillExtents(t, 2)
			writeControlFile(fx, readControlFile(t, other))
		}, ErrForeign},
	} {
		t.Run(name, func(t *testing.T) {
			fx := newFixture(t, linearSettings(Manual, 3, 2))
			fx.fillExtents(t, 2)
			tc.damage(t, fx)
			_, err := Open(fx.disk, logDir, fx.settings)
			var controlErr *ControlError
			if !errors.As(err, &controlErr) || controlErr.Name != logDir+"/amqhlctl.lfh" || !errors.Is(err, tc.want) {
				t.Errorf("Open returned %v, want a ControlError that wraps %v", err, tc.want)
			}
		})
	}
}

func writeControlFile(fx *fixture, content []byte) {
	fx.disk.(*crashtest.Disk).Put(fx.log.file.name, content)
}

func readControlFile(t *testing.T, fx *fixture) []byte {
	t.Helper()
	b, err := fx.disk.(*crashtest.Disk).Contents(fx.log.file.name)
	must(t, err)
	return b
}

// The two slots are written in turn. If the newer slot is torn (partly written), the log
// uses the state in the other and finds the newer extents by scanning its directory.
func TestOneSlotTorn(t *testing.T) {
	fx := newFixture(t, linearSettings(Manual, 3, 2))
	fx.fillExtents(t, 3)
	b := readControlFile(t, fx)
	b[int64(fx.log.file.newestSlot)*fx.log.file.slotSize+slotHeaderSize+3]++ // corrupt the newer slot
	writeControlFile(fx, b)
	must(t, fx.reopen())
	fx.wantExtentList(t, "S0000000", "S0000001", "S0000002", "S0000003")
}

func TestOpenDoesNotWrite(t *testing.T) {
	fx := newFixture(t, linearSettings(Automatic, 3, 2))
	fx.fillExtents(t, 3)
	d := fx.disk.(*crashtest.Disk)
	d.Fault(func(op crashtest.Op) error {
		if op.Kind != crashtest.Open && op.Kind != crashtest.Read {
			t.Errorf("Open modified the disk: %s %s", op.Kind, op.Name)
		}
		return nil
	})
	_, err := Open(d, logDir, linearSettings(Automatic, 5, 3))
	must(t, err)
}

func TestCreateOverExistingLog(t *testing.T) {
	fx := newFixture(t, circularSettings(3, 2))
	if _, err := Create(fx.disk, logDir, fx.settings); !errors.Is(err, fs.ErrExist) {
		t.Errorf("second Create returned %v, want fs.ErrExist", err)
	}
}

// A failed Create removes its files.
func TestCreateOnFullDisk(t *testing.T) {
	d := crashtest.New()
	d.Limit(20000) // bytes: enough for only one of the three primary files
	if _, err := Create(d, logDir, circularSettings(3, 2)); err == nil {
		t.Fatal("Create succeeded on a full disk")
	}
	if names, err := d.List(logDir + "/active"); err != nil || len(names) != 0 {
		t.Errorf("leftover files: %v, %v", names, err)
	}
}

func TestInvalidSettings(t *testing.T) {
	for _, s := range []Settings{
		{}, {Kind: "REPLICATED"}, {Kind: Linear, Management: "Some"}, {Kind: Circular, Primary: 1}, {Kind: Circular, Primary: 510, Secondary: 2},
	} {
		if _, err := Create(crashtest.New(), logDir, s); !errors.Is(err, ErrSettings) {
			t.Errorf("Create(%+v) returned %v, want ErrSettings", s, err)
		}
	}
	// Open ignores a changed log type and extent size.
	fx := newFixture(t, circularSettings(3, 2))
	l, err := Open(fx.disk, logDir, Settings{Kind: Linear, FilePages: 77, Limits: tinyLimits})
	must(t, err)
	if s := l.Settings(); s.Kind != Circular || s.FilePages != 1 {
		t.Errorf("settings after Open = %+v, want the original circular log with one page per file", s)
	}
}

// An extent file is two pages larger than LogFilePages. A page has 4096 bytes.
func TestExtentFileSize(t *testing.T) {
	for pages, want := range map[int]int{64: 270336, 1024: 4202496} {
		d := crashtest.New()
		_, err := Create(d, logDir, Settings{Kind: Circular, Primary: 2, Secondary: 1, FilePages: pages})
		must(t, err)
		b, err := d.Contents(logDir + "/active/S0000001.LOG")
		if err != nil || len(b) != want {
			t.Errorf("%d pages: %d bytes, %v; want %d", pages, len(b), err, want)
		}
	}
}

// Any control file content is either rejected as torn (partly written) or decodes to a
// state that encodes to the same bytes.
func FuzzControlFile(f *testing.F) {
	fx := newFixture(f, linearSettings(Archive, 3, 2))
	fx.fillExtents(f, 3)
	content, err := fx.disk.(*crashtest.Disk).Contents(fx.log.file.name)
	must(f, err)
	f.Add(content)
	f.Add(content[:5000])
	f.Add(make([]byte, 2*minSlotSize))
	f.Fuzz(func(t *testing.T, b []byte) {
		var file controlFile
		c, err := file.decode(b)
		if err != nil {
			if !errors.Is(err, ErrTorn) {
				t.Errorf("error does not wrap ErrTorn: %v", err)
			}
			return
		}
		if state := c.encode(); !bytes.Contains(b, state) {
			t.Errorf("decoded %+v, which is not in the input", c)
		}
	})
}

// Any state that decodes also encodes to the same bytes.
func FuzzDecodeControl(f *testing.F) {
	fx := newFixture(f, linearSettings(Archive, 3, 2))
	fx.fillExtents(f, 3)
	f.Add(fx.log.state.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if state, err := decodeControl(b); err == nil && !bytes.Equal(state.encode(), b) {
			t.Errorf("decoded %+v from % x", state, b)
		}
	})
}

// After a failed sync of the control file, the previous state stays valid and the next
// write succeeds.
func TestControlFileSyncFails(t *testing.T) {
	fx := newFixture(t, linearSettings(Automatic, 3, 9))
	fx.fillExtents(t, 2)
	d := fx.disk.(*crashtest.Disk)
	for range 3 {
		failed := false
		d.Fault(func(op crashtest.Op) error {
			if op.Kind == crashtest.Sync && op.Name == fx.log.file.name && !failed {
				failed = true
				return syscall.EIO
			}
			return nil
		})
		if err := fx.rotate(); !errors.Is(err, syscall.EIO) {
			t.Fatalf("rotate with a failing sync returned %v, want EIO", err)
		}
		d.Fault(nil)
		must(t, fx.rotate())
		must(t, fx.writeRecord(100))
	}
	d.Crash()
	must(t, fx.reopen())
	checkListedExtents(t, fx.log)
}

func TestExtentOfLSN(t *testing.T) {
	fx := newFixture(t, linearSettings(Manual, 3, 2))
	if fx.log.Oldest() != "S0000000.LOG" || fx.log.Current() != "S0000000.LOG" {
		t.Errorf("oldest extent %s, current extent %s; want S0000000.LOG for both", fx.log.Oldest(), fx.log.Current())
	}
	fx.fillExtents(t, 2)
	segments := fx.log.Segments()
	for _, tc := range []struct {
		lsn  wal.LSN
		want string
		ok   bool
	}{
		{lsn: 0, ok: false}, // before the first extent
		{segments[0].Start, "S0000000.LOG", true},
		{segments[1].Start - wal.Align, "S0000000.LOG", true}, // the last position in the first extent
		{segments[1].Start, "S0000001.LOG", true},
		{fx.writer.End(), "S0000002.LOG", true},
	} {
		if got, ok := fx.log.Extent(tc.lsn); got != tc.want || ok != tc.ok {
			t.Errorf("Extent(%s) = %s, %v; want %s, %v", tc.lsn, got, ok, tc.want, tc.ok)
		}
	}
}
