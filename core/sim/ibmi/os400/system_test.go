package os400

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

var (
	library  = "QMTEST"
	jrn      = ID{library, "AMQAJRN"}
	savf     = ID{"QGPL", "SAVED"}
	batchJob = Job{Name: "123456/MQHK/CLEANER", User: "MQHK", Inquiries: ReplyRequired}
)

func rcv(name string) ID { return ID{library, name} }

// fixture is a system under test with its disk and clock.
type fixture struct {
	t    *testing.T
	disk *crashtest.Disk
	now  time.Time
	opts Options
	sys  *System
	w    *writer
}

func newFixture(t *testing.T, spec JournalSpec, settings Settings) *fixture {
	t.Helper()
	b := &fixture{t: t, disk: crashtest.New(), now: time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)}
	b.opts = Options{Disk: b.disk, Now: func() time.Time {
		b.now = b.now.Add(7 * time.Millisecond)
		return b.now
	}, Exits: map[string]ExitProgram{}}
	settings.Name = "SYS1"
	sys, err := Create(b.opts, settings)
	b.must(err)
	b.sys = sys
	b.must(sys.CreateLibrary(library))
	if spec.ID == (ID{}) {
		spec.ID = jrn
	}
	if spec.First == (ID{}) {
		spec.First = rcv("AMQA000000")
	}
	if spec.Threshold == 0 {
		spec.Threshold = 64
	}
	b.must(sys.CreateJournal(spec))
	return b
}

func (b *fixture) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// wantEscape checks that err is the escape message id.
func (b *fixture) wantEscape(err error, id string) {
	b.t.Helper()
	var e *Error
	if !errors.As(err, &e) || e.ID != id {
		b.t.Fatalf("got %v, want %s", err, id)
	}
}

// reopen stops the writer and reloads the system from disk.
func (b *fixture) reopen() {
	b.t.Helper()
	b.stop()
	sys, err := Open(b.opts)
	b.must(err)
	b.sys = sys
}

func (b *fixture) stop() {
	b.t.Helper()
	if b.w != nil {
		b.must(b.w.close())
		b.w = nil
	}
}

// start opens a writer on the journal.
func (b *fixture) start() *writer {
	b.t.Helper()
	w := &writer{sys: b.sys}
	b.must(w.open())
	b.w = w
	return w
}

// switchReceiver runs CHGJRN JRNRCV(*GEN).
func (b *fixture) switchReceiver() {
	b.t.Helper()
	b.must(b.sys.ChangeJournal(b.t.Context(), jrn, Change{Receiver: "*GEN"}))
}

// fill creates n detached receivers with two entries each and writes one entry to the
// attached receiver.
func (b *fixture) fill(n int) {
	b.t.Helper()
	if b.w == nil {
		b.start()
	}
	for range n {
		b.must(b.w.put("one"))
		b.must(b.w.put("two"))
		b.now = b.now.Add(time.Minute)
		b.switchReceiver()
	}
	b.must(b.w.put("newest"))
}

// directory summarizes each receiver as its number and the first letter of its status:
// "000000O 000001A".
func (b *fixture) directory() string {
	var all []string
	for _, r := range b.sys.Receivers(jrn) {
		all = append(all, strings.TrimPrefix(r.Name, "AMQA")+string(r.Status[:1]))
	}
	return strings.Join(all, " ")
}

func (b *fixture) wantDirectory(want string) {
	b.t.Helper()
	if got := b.directory(); got != want {
		b.t.Fatalf("directory %s, want %s", got, want)
	}
	if err := b.sys.state().check(); err != nil {
		b.t.Fatal(err)
	}
}

func (b *fixture) receiver(name string) Receiver {
	b.t.Helper()
	r, err := b.sys.Receiver(rcv(name))
	b.must(err)
	return r
}

func (b *fixture) delete(name string, o DeleteOptions) error {
	return b.sys.DeleteReceiver(b.t.Context(), batchJob, rcv(name), o)
}

// countMessages returns the number of messages with the given ID on a queue.
func (b *fixture) countMessages(queue ID, id string) int {
	b.t.Helper()
	all, err := b.sys.Messages(queue)
	b.must(err)
	n := 0
	for _, m := range all {
		if m.ID == id {
			n++
		}
	}
	return n
}

// writer is a minimal Writer, in place of a queue manager.
type writer struct {
	sys         *System
	log         *Log
	w           *wal.Writer
	needsRotate bool
	before      atomic.Int64 // record count of w at the start of the attached receiver; negative if earlier writers added entries
}

func (w *writer) Entries() uint64 {
	if w.w == nil {
		return uint64(-w.before.Load())
	}
	return uint64(max(0, int64(w.w.Counts().Records)-w.before.Load()))
}

func (w *writer) Change(ctx context.Context) error { return w.rotate(ctx) }

func (w *writer) open() (err error) {
	if w.log, err = w.sys.OpenJournal(jrn, w); err != nil {
		return err
	}
	chain := w.log.Segments()
	if len(chain) == 1 && chain[0].Start == 0 {
		layout, err := w.log.Next(context.Background())
		if err != nil {
			return err
		}
		seg, err := wal.Inspect(w.log.Open, layout.Name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if seg.Start == 0 {
			return w.create(layout)
		}
	}
	return w.resume(chain)
}

func (w *writer) create(layout wal.Layout) (err error) {
	if w.w, err = wal.Create(w.sys.Disk(), layout, wal.ID{4}, 0, wal.Options{}); err != nil {
		return err
	}
	seg, _ := w.w.Current()
	return w.log.Begun(seg, 0)
}

func (w *writer) resume(chain []wal.Segment) error {
	at := chain[len(chain)-1].Start
	if at == 0 {
		at = chain[len(chain)-2].Start
	}
	r, err := wal.NewReader(w.log.Open, chain, wal.ReadOptions{Durable: at})
	if err == nil {
		err = r.Seek(at)
	}
	if err != nil {
		return err
	}
	for err == nil {
		_, err = r.Next()
	}
	if !errors.Is(err, io.EOF) {
		return err
	}
	tail, _ := r.Tail()
	w.needsRotate = tail.Unbegun != ""
	if w.w, err = wal.Resume(w.sys.Disk(), tail, wal.Options{}); err != nil {
		return err
	}
	seg, _ := w.w.Current()
	if last := chain[len(chain)-1]; last.Start == 0 && last.Name == seg.Name {
		if err := w.log.Begun(seg, 0); err != nil {
			return err
		}
	}
	id, _ := parseReceiverFile(seg.Name)
	entries, err := w.sys.CountEntries(id)
	w.before.Store(-int64(entries))
	return err
}

func (w *writer) rotate(ctx context.Context) error {
	layout, err := w.log.Next(ctx)
	if err != nil {
		return err
	}
	if err := w.w.Rotate(ctx, layout); err != nil {
		return err
	}
	w.needsRotate = false
	w.before.Store(int64(w.w.Counts().Records))
	seg, _ := w.w.Current()
	return w.log.Begun(seg, w.w.Counts().Records)
}

// put durably writes an entry, switching receivers first if the threshold is reached.
func (w *writer) put(text string) error {
	_, used := w.w.Current()
	if w.needsRotate || used >= w.log.Threshold() {
		if err := w.rotate(context.Background()); err != nil && !errors.Is(err, ErrSuspended) {
			return err
		}
	}
	_, err := w.w.Commit(context.Background(), []byte(text))
	return err
}

func (w *writer) close() error {
	n := w.Entries()
	return errors.Join(w.w.Close(), w.log.Close(n))
}

// read returns the number of entries readable from the oldest receiver on.
func (w *writer) read() (int, error) {
	r, err := wal.NewReader(w.log.Open, w.log.Segments(), wal.ReadOptions{Until: w.w.Durable()})
	if err != nil {
		return 0, err
	}
	for n := 0; ; n++ {
		if _, err := r.Next(); errors.Is(err, io.EOF) {
			return n, nil
		} else if err != nil {
			return n, err
		}
	}
}

func TestCreateAndOpen(t *testing.T) {
	b := newFixture(t, JournalSpec{}, Settings{Capacity: 0})
	if _, err := Create(b.opts, Settings{Name: "SYS1"}); err == nil {
		t.Error("second Create succeeded")
	}
	b.wantEscape(b.sys.CreateLibrary(library), "CPF2111")
	b.wantEscape(b.sys.CreateJournal(JournalSpec{ID: jrn, First: rcv("X"), Threshold: 1}), "CPF7010")
	b.wantEscape(b.sys.CreateReceiver(ID{"NOLIB", "A"}, 1), "CPF9810")
	b.fill(3)
	id := ID{library, "AMQJRNINF"}
	b.must(b.sys.PutSpace(id, []byte("AMQA000000")))
	b.must(b.sys.WriteFile("/QIBM/UserData/mqm/mqs.ini", []byte("x")))
	before := b.sys.Receivers(jrn)
	b.reopen()
	if diff := cmp.Diff(before, b.sys.Receivers(jrn)); diff != "" {
		t.Error(diff)
	}
	got, err := b.sys.Space(id)
	if err != nil || string(got) != "AMQA000000" {
		t.Errorf("user space %q, %v", got, err)
	}
	if got, err := b.sys.ReadFile("/QIBM/UserData/mqm/mqs.ini"); err != nil || string(got) != "x" {
		t.Errorf("stream file %q, %v", got, err)
	}
	_, err = b.sys.Space(ID{library, "NONE"})
	b.wantEscape(err, "CPF9801")
}

func TestNamesAreChecked(t *testing.T) {
	for _, name := range []string{"", "sys1", "1SYS", "TOOLONGNAME", "A.B", "A/B", "../X"} {
		if CheckSystemName(name) == nil {
			t.Errorf("system name %q was accepted", name)
		}
	}
	b := newFixture(t, JournalSpec{}, Settings{})
	for _, name := range []string{"", "..", "a", "A/B", "ELEVENCHARS"} {
		if b.sys.CreateLibrary(name) == nil {
			t.Errorf("library name %q was accepted", name)
		}
	}
	b.must(b.sys.CreateLibrary("QMSATURN.Q"))
}

func TestReadOnly(t *testing.T) {
	b := newFixture(t, JournalSpec{}, Settings{})
	b.fill(2)
	b.stop()
	opts := b.opts
	opts.Disk = fsys.ReadOnly(b.disk)
	sys, err := Open(opts)
	b.must(err)
	if len(sys.Receivers(jrn)) != 3 {
		t.Error("wrong number of receivers")
	}
	if err := sys.CreateLibrary("NEW"); !errors.Is(err, fsys.ErrReadOnly) {
		t.Errorf("got %v", err)
	}
	if _, err := sys.Send(operatorQueue, Message{}); !errors.Is(err, fsys.ErrReadOnly) {
		t.Errorf("got %v", err)
	}
}

func TestFullASP(t *testing.T) {
	b := newFixture(t, JournalSpec{}, Settings{})
	b.fill(1)
	before := b.sys.Storage()
	if before.Total != 0 || before.Used < 2*73728 {
		t.Errorf("%+v", before)
	}
	b.must(b.sys.SetCapacity(before.Used + 30_000))
	b.must(b.w.put("there is room in the receiver"))
	if err := b.w.put(string(make([]byte, 100_000))); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got %v", err)
	}
	err := b.sys.ChangeJournal(t.Context(), jrn, Change{Receiver: "*GEN"})
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got %v", err)
	}
	b.wantDirectory("000000O 000001A")
	b.must(b.w.put("it goes on"))
	if err := b.sys.WriteFile("/tmp/file", make([]byte, 40_000)); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v", err)
	}
	if _, err := b.sys.ReadFile("/tmp/file"); err == nil {
		t.Error("the failed write created the file")
	}
	b.must(b.sys.CreateSaveFile(savf))
	if _, err := b.sys.SaveReceivers(library, []string{"*ALL"}, savf, SaveOptions{}); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v", err)
	}
	if _, err := b.sys.Send(operatorQueue, Message{ID: "CPF0907"}); err != nil {
		t.Error(err) // system files are exempt from the limit
	}
	b.must(b.delete("AMQA000000", ignoreInquiry))
	b.switchReceiver() // succeeds now that space is free
	b.wantDirectory("000001O 000002A")
	after := b.sys.Storage()
	if after.Free < 0 || after.Free+after.Used < after.Total {
		t.Errorf("%+v", after)
	}
	b.reopen()
	b.wantDirectory("000001O 000002A")
	if b.sys.Settings().Capacity != after.Total || b.sys.Storage().Total != after.Total {
		t.Error("capacity was lost on reopening")
	}
	b.must(b.sys.SetCapacity(0))
	b.start()
	b.must(b.w.put(string(make([]byte, 100_000))))
}

func TestTrackedUsageMatchesDisk(t *testing.T) {
	b := newFixture(t, JournalSpec{}, Settings{Capacity: 10 << 20})
	b.fill(3)
	b.must(b.sys.WriteFile("/a/b", make([]byte, 1000)))
	b.must(b.sys.WriteFile("/a/b", make([]byte, 500)))
	b.must(b.delete("AMQA000000", ignoreInquiry))
	d := b.sys.Disk()
	f, err := d.Create("a/c")
	b.must(err)
	_, err = f.WriteAt(make([]byte, 300), 100)
	b.must(err)
	b.must(f.Truncate(200))
	b.must(f.Truncate(250))
	b.must(f.Close())
	b.must(fsys.Replace(d, "a/d", make([]byte, 77)))
	b.must(d.Rename("a/d", "a/c"))
	b.must(d.Remove("a/c"))
	if err := d.Remove("a/none"); err == nil {
		t.Error("removing a missing file succeeded")
	}
	free, _ := b.sys.asp.CachedFree(".")
	tracked := b.sys.asp.Size() - free
	if counted := b.sys.Storage().Used; counted != tracked {
		t.Errorf("tracked %d bytes, disk has %d", tracked, counted)
	}
}
