package os400

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

var (
	library      = "QMTEST"
	testJournal  = ID{library, "AMQAJRN"}
	testSaveFile = ID{"QGPL", "SAVED"}
	batchJob     = Job{Name: "123456/MQHK/CLEANER", User: "MQHK", Inquiries: ReplyRequired}
)

func receiverID(name string) ID { return ID{library, name} }

// fixture is a system under test with its disk and clock.
type fixture struct {
	t      *testing.T
	disk   *crashtest.Disk
	now    time.Time
	opts   Options
	sys    *System
	writer *fakeWriter
}

// newFixture creates a system with one journal. Unless spec says otherwise, the journal
// is testJournal, its first receiver is AMQA000000 and the receiver threshold is 64 KB.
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
		spec.ID = testJournal
	}
	if spec.First == (ID{}) {
		spec.First = receiverID("AMQA000000")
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

// wantEscape checks that err is an escape message (an IBM i error) with the given message
// ID.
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
	fx.stopWriter()
	sys, err := Open(fx.opts)
	fx.must(err)
	fx.sys = sys
}

func (fx *fixture) stopWriter() {
	fx.t.Helper()
	if fx.writer != nil {
		fx.must(fx.writer.close())
		fx.writer = nil
	}
}

// startWriter opens a writer on the journal.
func (fx *fixture) startWriter() *fakeWriter {
	fx.t.Helper()
	w := &fakeWriter{sys: fx.sys}
	fx.must(w.open())
	fx.writer = w
	return w
}

// switchReceiver attaches a new receiver with a generated name, like CHGJRN JRNRCV(*GEN).
func (fx *fixture) switchReceiver() {
	fx.t.Helper()
	fx.must(fx.sys.ChangeJournal(fx.t.Context(), testJournal, Change{Receiver: "*GEN"}))
}

// writeReceivers creates n detached receivers with two entries each and writes one entry
// to the attached receiver.
func (fx *fixture) writeReceivers(n int) {
	fx.t.Helper()
	if fx.writer == nil {
		fx.startWriter()
	}
	for range n {
		fx.must(fx.writer.put("one"))
		fx.must(fx.writer.put("two"))
		fx.now = fx.now.Add(time.Minute)
		fx.switchReceiver()
	}
	fx.must(fx.writer.put("newest"))
}

// directory returns the journal's receiver directory as one string, oldest receiver
// first. Each item is the receiver's name without the AMQA prefix, a colon and its
// status: "000000:ONLINE 000001:ATTACHED".
func (fx *fixture) directory() string {
	var all []string
	for _, r := range fx.sys.Receivers(testJournal) {
		all = append(all, strings.TrimPrefix(r.Name, "AMQA")+":"+string(r.Status))
	}
	return strings.Join(all, " ")
}

// wantDirectory checks the receiver directory, in the notation of [fixture.directory],
// and the consistency of the system's state.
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
	r, err := fx.sys.Receiver(receiverID(name))
	fx.must(err)
	return r
}

func (fx *fixture) delete(name string, o DeleteOptions) error {
	return fx.sys.DeleteReceiver(fx.t.Context(), batchJob, receiverID(name), o)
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

// fakeWriter is a minimal Writer, in place of a queue manager.
type fakeWriter struct {
	sys *System
	log *Log
	wal *wal.Writer
	// mustSwitchReceiver is set if the next receiver was reserved but never written to.
	mustSwitchReceiver bool
	// recordsAtAttach is subtracted from wal's record count to get the number of entries
	// in the attached receiver. It is negative if the receiver already had entries when
	// wal was opened.
	recordsAtAttach atomic.Int64
}

// Entries returns the number of entries in the attached receiver.
func (w *fakeWriter) Entries() uint64 {
	if w.wal == nil {
		return uint64(-w.recordsAtAttach.Load())
	}
	return uint64(max(0, int64(w.wal.Counts().Records)-w.recordsAtAttach.Load()))
}

func (w *fakeWriter) Change(ctx context.Context) error { return w.rotate(ctx) }

// open opens the journal. It creates the log (package wal) if no receiver has been
// written to yet, and otherwise resumes the existing log. A segment whose Start is 0 has
// not been written to.
func (w *fakeWriter) open() (err error) {
	if w.log, err = w.sys.OpenJournal(testJournal, w); err != nil {
		return err
	}
	chain := w.log.Segments()
	if len(chain) == 1 && chain[0].Start == 0 {
		layout, err := w.log.NextSegment(context.Background())
		if err != nil {
			return err
		}
		// The first receiver may have been written to without the journal recording it,
		// so check the file.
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

func (w *fakeWriter) create(layout wal.Layout) (err error) {
	if w.wal, err = wal.Create(w.sys.Disk(), layout, wal.ID{4} /* any log ID */, 0, wal.Options{}); err != nil {
		return err
	}
	seg, _ := w.wal.Current()
	return w.log.RecordStart(seg, 0)
}

// resume reads to the end of the last receiver that was written to, and continues writing
// there.
func (w *fakeWriter) resume(chain []wal.Segment) error {
	start := chain[len(chain)-1].Start
	if start == 0 {
		start = chain[len(chain)-2].Start
	}
	r, err := wal.NewReader(w.log.Open, chain, wal.ReadOptions{Durable: start})
	if err == nil {
		err = r.Seek(start)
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
	w.mustSwitchReceiver = tail.Unstarted != ""
	if w.wal, err = wal.Resume(w.sys.Disk(), tail, wal.Options{}); err != nil {
		return err
	}
	seg, _ := w.wal.Current()
	// An earlier writer began to write to this receiver but did not record its start.
	if last := chain[len(chain)-1]; last.Start == 0 && last.Name == seg.Name {
		if err := w.log.RecordStart(seg, 0); err != nil {
			return err
		}
	}
	id, _ := parseReceiverFile(seg.Name)
	entries, err := w.sys.CountEntries(id)
	w.recordsAtAttach.Store(-int64(entries))
	return err
}

// rotate switches to the next receiver.
func (w *fakeWriter) rotate(ctx context.Context) error {
	layout, err := w.log.NextSegment(ctx)
	if err != nil {
		return err
	}
	if err := w.wal.Rotate(ctx, layout); err != nil {
		return err
	}
	w.mustSwitchReceiver = false
	w.recordsAtAttach.Store(int64(w.wal.Counts().Records))
	seg, _ := w.wal.Current()
	return w.log.RecordStart(seg, w.wal.Counts().Records)
}

// put durably writes an entry. It first switches to a new receiver if the attached one
// has reached its size threshold.
func (w *fakeWriter) put(text string) error {
	_, used := w.wal.Current()
	if w.mustSwitchReceiver || used >= w.log.Threshold() {
		if err := w.rotate(context.Background()); err != nil && !errors.Is(err, ErrSuspended) {
			return err
		}
	}
	_, err := w.wal.Commit(context.Background(), []byte(text))
	return err
}

func (w *fakeWriter) close() error {
	n := w.Entries()
	return errors.Join(w.wal.Close(), w.log.Close(n))
}

// countReadable returns the number of entries readable from the oldest receiver on.
func (w *fakeWriter) countReadable() (int, error) {
	r, err := wal.NewReader(w.log.Open, w.log.Segments(), wal.ReadOptions{Until: w.wal.Durable()})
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
