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

func TestControlFileRoundTrip(t *testing.T) {
	set := linear(Archive, 3, 2)
	set.Began = time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC)
	r := newFixture(t, set)
	r.fill(t, 4)
	must(t, r.log.ArchivedUpTo("S0000001.LOG"))
	l, err := Open(r.disk, dir, set)
	must(t, err)
	if !bytes.Equal(l.state.encode(), r.log.state.encode()) {
		t.Errorf("read\n%+v, written\n%+v", l.state, r.log.state)
	}
	if s := l.Status(r.w.End()); !s.Started.Equal(set.Began) || s.StartedLSN != wal.First {
		t.Errorf("logging started at %v, %v", s.Started, s.StartedLSN)
	}
}

// Open rejects a missing, torn or foreign control file.
func TestUnusableControlFile(t *testing.T) {
	for name, c := range map[string]struct {
		damage func(t *testing.T, r *fixture)
		want   error
	}{
		"missing": {func(t *testing.T, r *fixture) { must(t, r.disk.Remove(r.log.file.name)) }, fs.ErrNotExist},
		"empty":   {func(_ *testing.T, r *fixture) { writeControlFile(r, nil) }, ErrTorn},
		"zeros":   {func(_ *testing.T, r *fixture) { writeControlFile(r, make([]byte, 2*minSlotSize)) }, ErrTorn},
		"both states are torn": {func(t *testing.T, r *fixture) {
			b := readControlFile(t, r)
			b[slotHeaderSize+20]++
			b[minSlotSize+slotHeaderSize+20]++
			writeControlFile(r, b)
		}, ErrTorn},
		"foreign": {func(t *testing.T, r *fixture) {
			other := newFixture(t, r.set)
			other.fill(t, 2)
			writeControlFile(r, readControlFile(t, other))
		}, ErrForeign},
	} {
		t.Run(name, func(t *testing.T) {
			r := newFixture(t, linear(Manual, 3, 2))
			r.fill(t, 2)
			c.damage(t, r)
			_, err := Open(r.disk, dir, r.set)
			var control *ControlError
			if !errors.As(err, &control) || control.Name != dir+"/amqhlctl.lfh" || !errors.Is(err, c.want) {
				t.Errorf("%v, want %v", err, c.want)
			}
		})
	}
}

func writeControlFile(r *fixture, content []byte) {
	r.disk.(*crashtest.Disk).Put(r.log.file.name, content)
}

func readControlFile(t *testing.T, r *fixture) []byte {
	t.Helper()
	b, err := r.disk.(*crashtest.Disk).Contents(r.log.file.name)
	must(t, err)
	return b
}

// If the newest slot is torn, the previous state is used and the newer extents are found
// by scanning.
func TestOneSlotTorn(t *testing.T) {
	r := newFixture(t, linear(Manual, 3, 2))
	r.fill(t, 3)
	b := readControlFile(t, r)
	b[int64(r.log.file.newest)*r.log.file.slotSize+slotHeaderSize+3]++
	writeControlFile(r, b)
	must(t, r.reopen())
	r.wantListed(t, "S0000000", "S0000001", "S0000002", "S0000003")
}

func TestOpenDoesNotWrite(t *testing.T) {
	r := newFixture(t, linear(Automatic, 3, 2))
	r.fill(t, 3)
	d := r.disk.(*crashtest.Disk)
	d.Fault(func(op crashtest.Op) error {
		if op.Kind != crashtest.Open && op.Kind != crashtest.Read {
			t.Errorf("%s %s", op.Kind, op.Name)
		}
		return nil
	})
	_, err := Open(d, dir, linear(Automatic, 5, 3))
	must(t, err)
}

func TestCreateOverExistingLog(t *testing.T) {
	r := newFixture(t, circular(3, 2))
	if _, err := Create(r.disk, dir, r.set); !errors.Is(err, fs.ErrExist) {
		t.Errorf("second Create: %v", err)
	}
}

// A failed Create removes its files.
func TestCreateOnFullDisk(t *testing.T) {
	d := crashtest.New()
	d.Limit(20000)
	if _, err := Create(d, dir, circular(3, 2)); err == nil {
		t.Fatal("Create succeeded on a full disk")
	}
	if names, err := d.List(dir + "/active"); err != nil || len(names) != 0 {
		t.Errorf("leftover files: %v, %v", names, err)
	}
}

func TestInvalidSettings(t *testing.T) {
	for _, s := range []Settings{
		{}, {Kind: "REPLICATED"}, {Kind: Linear, Management: "Some"}, {Kind: Circular, Primary: 1}, {Kind: Circular, Primary: 510, Secondary: 2},
	} {
		if _, err := Create(crashtest.New(), dir, s); !errors.Is(err, ErrSettings) {
			t.Errorf("%+v: %v", s, err)
		}
	}
	// Open ignores a changed log type and extent size.
	r := newFixture(t, circular(3, 2))
	l, err := Open(r.disk, dir, Settings{Kind: Linear, FilePages: 77, Limits: tinyLimits})
	must(t, err)
	if s := l.Settings(); s.Kind != Circular || s.FilePages != 1 {
		t.Errorf("%+v", s)
	}
}

// An extent file is two pages larger than LogFilePages.
func TestFileLength(t *testing.T) {
	for pages, want := range map[int]int{64: 270336, 1024: 4202496} {
		d := crashtest.New()
		_, err := Create(d, dir, Settings{Kind: Circular, Primary: 2, Secondary: 1, FilePages: pages})
		must(t, err)
		b, err := d.Contents(dir + "/active/S0000001.LOG")
		if err != nil || len(b) != want {
			t.Errorf("%d pages: %d bytes, %v; want %d", pages, len(b), err, want)
		}
	}
}

// Any content is either rejected as torn or decodes to a state that encodes to the same
// bytes.
func FuzzControlFile(f *testing.F) {
	r := newFixture(f, linear(Archive, 3, 2))
	r.fill(f, 3)
	content, err := r.disk.(*crashtest.Disk).Contents(r.log.file.name)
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
func FuzzControl(f *testing.F) {
	r := newFixture(f, linear(Archive, 3, 2))
	r.fill(f, 3)
	f.Add(r.log.state.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := decodeControl(b); err == nil && !bytes.Equal(c.encode(), b) {
			t.Errorf("decoded %+v from % x", c, b)
		}
	})
}

// After a failed sync of the control file, the previous state stays valid and the next
// write succeeds.
func TestControlFileSyncFails(t *testing.T) {
	r := newFixture(t, linear(Automatic, 3, 9))
	r.fill(t, 2)
	d := r.disk.(*crashtest.Disk)
	for range 3 {
		failed := false
		d.Fault(func(op crashtest.Op) error {
			if op.Kind == crashtest.Sync && op.Name == r.log.file.name && !failed {
				failed = true
				return syscall.EIO
			}
			return nil
		})
		if err := r.rotate(); !errors.Is(err, syscall.EIO) {
			t.Fatalf("a failed sync: %v", err)
		}
		d.Fault(nil)
		must(t, r.rotate())
		must(t, r.put(100))
	}
	d.Crash()
	must(t, r.reopen())
	checkListedExtents(t, r.log)
}

func TestExtentOfLSN(t *testing.T) {
	r := newFixture(t, linear(Manual, 3, 2))
	if r.log.Oldest() != "S0000000.LOG" || r.log.Current() != "S0000000.LOG" {
		t.Errorf("oldest %s, current %s", r.log.Oldest(), r.log.Current())
	}
	r.fill(t, 2)
	segments := r.log.Segments()
	for _, c := range []struct {
		at   wal.LSN
		want string
		ok   bool
	}{
		{0, "", false},
		{segments[0].Start, "S0000000.LOG", true},
		{segments[1].Start - wal.Align, "S0000000.LOG", true},
		{segments[1].Start, "S0000001.LOG", true},
		{r.w.End(), "S0000002.LOG", true},
	} {
		if got, ok := r.log.Extent(c.at); got != c.want || ok != c.ok {
			t.Errorf("%s: %s, %v; want %s, %v", c.at, got, ok, c.want, c.ok)
		}
	}
}
