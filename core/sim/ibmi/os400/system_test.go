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
	fx := &fixture{t: t, disk: crashtest.New(), now: time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)}
	fx.opts = Options{Disk: fx.disk, Now: func() time.Time {
		fx.now = fx.now.Add(7 * time.Millisecond)
		return fx.now
	}, Exits: map[string]ExitProgram{}}
	settings.Name = "SYS1"
	sys, err := Create(fx.opts, settings)
	fx.must(err)
	fx.sys = sys
	fx.must(sys.CreateLibrary(library))
	if spec.ID == (ID{}) {
		spec.ID = jrn
	}
	if spec.First == (ID{}) {
		spec.First = rcv("AMQA000000")
	}
	if spec.Threshold == 0 {
		spec.Threshold = 64
	}
	fx.must(sys.CreateJournal(spec))
	return fx
}

func (fx *fixture) must(err error) {
	fx.t.Helper()
	if err != nil {
		fx.t.Fatal(err)
	}
}

// wantEscape checks that err is the escape message id.
func (fx *fixture) wantEscape(err error, id string) {
	fx.t.Helper()
	var e *Error
	if !errors.As(err, &e) || e.ID != id {
		fx.t.Fatalf("got %v, want %s", err, id)
	}
}

// reopen stops the writer and reloads the system from disk.
func (fx *fixture) reopen() {
	fx.t.Helper()
	fx.stop()
	sys, err := Open(fx.opts)
	fx.must(err)
	fx.sys = sys
}

func (fx *fixture) stop() {
	fx.t.Helper()
	if fx.w != nil {
		fx.must(fx.w.close())
		fx.w = nil
	}
}

// start opens a writer on the journal.
func (fx *fixture) start() *writer {
	fx.t.Helper()
	w := &writer{sys: fx.sys}
	fx.must(w.open())
	fx.w = w
	return w
}

// switchReceiver runs CHGJRN JRNRCV(*GEN).
func (fx *fixture) switchReceiver() {
	fx.t.Helper()
	fx.must(fx.sys.ChangeJournal(fx.t.Context(), jrn, Change{Receiver: "*GEN"}))
}

// fill creates n detached receivers with two entries each and writes one entry to the
// attached receiver.
func (fx *fixture) fill(n int) {
	fx.t.Helper()
	if fx.w == nil {
		fx.start()
	}
	for range n {
		fx.must(fx.w.put("one"))
		fx.must(fx.w.put("two"))
		fx.now = fx.now.Add(time.Minute)
		fx.switchReceiver()
	}
	fx.must(fx.w.put("newest"))
}

// directory summarizes each receiver as its number and the first letter of its status:
// "000000O 000001A".
func (fx *fixture) directory() string {
	var all []string
	for _, r := range fx.sys.Receivers(jrn) {
		all = append(all, strings.TrimPrefix(r.Name, "AMQA")+string(r.Status[:1]))
	}
	return strings.Join(all, " ")
}

func (fx *fixture) wantDirectory(want string) {
	fx.t.Helper()
	if got := fx.directory(); got != want {
		fx.t.Fatalf("directory %s, want %s", got, want)
	}
	if err := fx.sys.state().check(); err != nil {
		fx.t.Fatal(err)
	}
}

func (fx *fixture) receiver(name string) Receiver {
	fx.t.Helper()
	r, err := fx.sys.Receiver(rcv(name))
	fx.must(err)
	return r
}

func (fx *fixture) delete(name string, o DeleteOptions) error {
	return fx.sys.DeleteReceiver(fx.t.Context(), batchJob, rcv(name), o)
}

// countMessages returns the number of messages with the given ID on a queue.
func (fx *fixture) countMessages(queue ID, id string) int {
	fx.t.Helper()
	all, err := fx.sys.Messages(queue)
	fx.must(err)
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
	fx := newFixture(t, JournalSpec{}, Settings{Capacity: 0})
	if _, err := Create(fx.opts, Settings{Name: "SYS1"}); err == nil {
		t.Error("second Create succeeded")
	}
	fx.wantEscape(fx.sys.CreateLibrary(library), "CPF2111")
	fx.wantEscape(fx.sys.CreateJournal(JournalSpec{ID: jrn, First: rcv("X"), Threshold: 1}), "CPF7010")
	fx.wantEscape(fx.sys.CreateReceiver(ID{"NOLIB", "A"}, 1), "CPF9810")
	fx.fill(3)
	id := ID{library, "AMQJRNINF"}
	fx.must(fx.sys.PutSpace(id, []byte("AMQA000000")))
	fx.must(fx.sys.WriteFile("/QIBM/UserData/mqm/mqs.ini", []byte("x")))
	before := fx.sys.Receivers(jrn)
	fx.reopen()
	if diff := cmp.Diff(before, fx.sys.Receivers(jrn)); diff != "" {
		t.Error(diff)
	}
	got, err := fx.sys.Space(id)
	if err != nil || string(got) != "AMQA000000" {
		t.Errorf("user space %q, %v", got, err)
	}
	if got, err := fx.sys.ReadFile("/QIBM/UserData/mqm/mqs.ini"); err != nil || string(got) != "x" {
		t.Errorf("stream file %q, %v", got, err)
	}
	_, err = fx.sys.Space(ID{library, "NONE"})
	fx.wantEscape(err, "CPF9801")
}

func TestNamesAreChecked(t *testing.T) {
	for _, name := range []string{"", "sys1", "1SYS", "TOOLONGNAME", "A.B", "A/B", "../X"} {
		if CheckSystemName(name) == nil {
			t.Errorf("system name %q was accepted", name)
		}
	}
	fx := newFixture(t, JournalSpec{}, Settings{})
	for _, name := range []string{"", "..", "a", "A/B", "ELEVENCHARS"} {
		if fx.sys.CreateLibrary(name) == nil {
			t.Errorf("library name %q was accepted", name)
		}
	}
	fx.must(fx.sys.CreateLibrary("QMSATURN.Q"))
}

func TestReadOnly(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.fill(2)
	fx.stop()
	opts := fx.opts
	opts.Disk = fsys.ReadOnly(fx.disk)
	sys, err := Open(opts)
	fx.must(err)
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
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.fill(1)
	before := fx.sys.Storage()
	if before.Total != 0 || before.Used < 2*73728 {
		t.Errorf("%+v", before)
	}
	fx.must(fx.sys.SetCapacity(before.Used + 30_000))
	fx.must(fx.w.put("there is room in the receiver"))
	if err := fx.w.put(string(make([]byte, 100_000))); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got %v", err)
	}
	err := fx.sys.ChangeJournal(t.Context(), jrn, Change{Receiver: "*GEN"})
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got %v", err)
	}
	fx.wantDirectory("000000O 000001A")
	fx.must(fx.w.put("it goes on"))
	if err := fx.sys.WriteFile("/tmp/file", make([]byte, 40_000)); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v", err)
	}
	if _, err := fx.sys.ReadFile("/tmp/file"); err == nil {
		t.Error("the failed write created the file")
	}
	fx.must(fx.sys.CreateSaveFile(savf))
	if _, err := fx.sys.SaveReceivers(library, []string{"*ALL"}, savf, SaveOptions{}); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v", err)
	}
	if _, err := fx.sys.Send(operatorQueue, Message{ID: "CPF0907"}); err != nil {
		t.Error(err) // system files are exempt from the limit
	}
	fx.must(fx.delete("AMQA000000", ignoreInquiry))
	fx.switchReceiver() // succeeds now that space is free
	fx.wantDirectory("000001O 000002A")
	after := fx.sys.Storage()
	if after.Free < 0 || after.Free+after.Used < after.Total {
		t.Errorf("%+v", after)
	}
	fx.reopen()
	fx.wantDirectory("000001O 000002A")
	if fx.sys.Settings().Capacity != after.Total || fx.sys.Storage().Total != after.Total {
		t.Error("capacity was lost on reopening")
	}
	fx.must(fx.sys.SetCapacity(0))
	fx.start()
	fx.must(fx.w.put(string(make([]byte, 100_000))))
}

func TestTrackedUsageMatchesDisk(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{Capacity: 10 << 20})
	fx.fill(3)
	fx.must(fx.sys.WriteFile("/a/b", make([]byte, 1000)))
	fx.must(fx.sys.WriteFile("/a/b", make([]byte, 500)))
	fx.must(fx.delete("AMQA000000", ignoreInquiry))
	d := fx.sys.Disk()
	f, err := d.Create("a/c")
	fx.must(err)
	_, err = f.WriteAt(make([]byte, 300), 100)
	fx.must(err)
	fx.must(f.Truncate(200))
	fx.must(f.Truncate(250))
	fx.must(f.Close())
	fx.must(fsys.Replace(d, "a/d", make([]byte, 77)))
	fx.must(d.Rename("a/d", "a/c"))
	fx.must(d.Remove("a/c"))
	if err := d.Remove("a/none"); err == nil {
		t.Error("removing a missing file succeeded")
	}
	free, _ := fx.sys.asp.CachedFree(".")
	tracked := fx.sys.asp.Size() - free
	if counted := fx.sys.Storage().Used; counted != tracked {
		t.Errorf("tracked %d bytes, disk has %d", tracked, counted)
	}
}
