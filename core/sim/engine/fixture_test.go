package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

var testLogID = wal.ID{7, 7, 7}

// managerRef names the queue manager object.
var managerRef = Ref{"queue-manager", "QM"}

// fakePlatform is a Platform, which tells the engine which log segments exist and
// receives its recovery points. It keeps its segment list in memory, so the list survives
// every simulated crash. A segment whose Start is 0 has been reserved but not written
// yet.
type fakePlatform struct {
	disk        fsys.FS
	segmentSize int64

	mu           sync.Mutex
	segments     []wal.Segment
	segmentCount int
	now          time.Time
	opened       []string // segments opened for reading, in order

	// published holds the recovery points last passed to CheckpointCompleted or
	// ImageRecorded.
	published RecoveryPoints
	images    []Ref // objects passed to ImageRecorded, in order

	noNextSegment   bool              // makes NextSegment fail with ErrNoNextSegment
	growthIncrement int64             // bytes by which a full new segment grows; 0 for a fixed size
	recordsBefore   map[string]uint64 // record counts passed to SegmentStarted, by segment name
}

func newFakePlatform(d fsys.FS, segmentSize int64) *fakePlatform {
	return &fakePlatform{disk: d, segmentSize: segmentSize, now: time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)}
}

func (p *fakePlatform) Now() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.now = p.now.Add(time.Millisecond)
	return p.now
}

func (p *fakePlatform) Segments() []wal.Segment {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.segments)
}

func (p *fakePlatform) Open(name string) (wal.Source, error) {
	p.mu.Lock()
	p.opened = append(p.opened, name)
	p.mu.Unlock()
	return p.disk.Open(name)
}

func (p *fakePlatform) NextSegment(context.Context) (wal.Layout, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.segments); n == 0 || p.segments[n-1].Start != 0 {
		if p.noNextSegment {
			return wal.Layout{}, fmt.Errorf("journal QMTEST/AMQAJRN: %w", ErrNoNextSegment)
		}
		p.segments = append(p.segments, wal.Segment{Name: fmt.Sprintf("log/S%07d.LOG", p.segmentCount)})
		p.segmentCount++
	}
	return wal.Layout{Name: p.segments[len(p.segments)-1].Name, Size: p.segmentSize, Grow: p.growthIncrement}, nil
}

func (p *fakePlatform) SegmentStarted(segment wal.Segment, records uint64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := &p.segments[len(p.segments)-1]
	if last.Name != segment.Name {
		return fmt.Errorf("segment %s was begun, %s was expected", segment.Name, last.Name)
	}
	last.Start = segment.Start
	if p.recordsBefore == nil {
		p.recordsBefore = map[string]uint64{}
	}
	p.recordsBefore[segment.Name] = records
	return nil
}

func (p *fakePlatform) CheckpointCompleted(points RecoveryPoints) { p.published = points }

func (p *fakePlatform) ImageRecorded(object Ref, points RecoveryPoints) {
	p.published = points
	p.images = append(p.images, object)
}

// fixture is a queue manager under test with its simulated disk and its platform. The log
// is in the directory "log" and all other files are in "qm". The helper methods fail the
// test on an unexpected error.
type fixture struct {
	t        *testing.T
	disk     *crashtest.Disk
	platform *fakePlatform
	opts     Options
	engine   *Engine
}

func newFixture(t *testing.T, segmentSize int64) *fixture {
	t.Helper()
	return newFixtureWith(t, segmentSize, func(*Options) {})
}

func newFixtureWith(t *testing.T, segmentSize int64, configure func(*Options)) *fixture {
	t.Helper()
	d := crashtest.New()
	f := &fixture{t: t, disk: d, platform: newFakePlatform(d, segmentSize)}
	f.opts = Options{Disk: d, Dir: "qm", Essential: func(r Ref) bool { return r.Kind == "queue-manager" }}
	configure(&f.opts)
	e, err := Create(t.Context(), f.platform, f.opts, testLogID)
	f.must(err)
	f.engine = e
	return f
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// crash simulates a power failure: all data that was not synced is lost.
func (f *fixture) crash() {
	f.t.Helper()
	f.disk.Crash()
	_ = f.engine.Crash() // may fail, because the disk crash has invalidated its open files
}

// start starts the queue manager and, on success, replaces f.engine. Afterwards
// f.platform.opened lists the segments that the start read.
func (f *fixture) start() (RestartReport, error) {
	f.platform.opened = nil
	e, report, err := Start(f.t.Context(), f.platform, f.opts)
	if err == nil {
		f.engine = e
	}
	return report, err
}

// restart crashes the queue manager and starts it again.
func (f *fixture) restart() RestartReport {
	f.t.Helper()
	f.crash()
	report, err := f.start()
	f.must(err)
	return report
}

// define defines queues, each with its name as its DESCR attribute.
func (f *fixture) define(names ...string) {
	f.t.Helper()
	for _, name := range names {
		f.must(f.engine.Define(f.t.Context(), Ref{Queue, name}, map[string]string{"DESCR": name}))
	}
}

// put puts persistent messages outside a unit of work.
func (f *fixture) put(queue string, bodies ...string) {
	f.t.Helper()
	for _, body := range bodies {
		_, err := f.engine.Put(f.t.Context(), queue, Message{Persistent: true, Body: []byte(body)})
		f.must(err)
	}
}

func (f *fixture) begin() *Unit {
	f.t.Helper()
	u, err := f.engine.Begin()
	f.must(err)
	return u
}

// putInUnit puts a persistent message in the unit of work u.
func (f *fixture) putInUnit(u *Unit, queue, body string) {
	f.t.Helper()
	_, err := u.Put(f.t.Context(), queue, Message{Persistent: true, Body: []byte(body)})
	f.must(err)
}

// getInUnit gets a message in the unit of work u and checks that its body is want.
func (f *fixture) getInUnit(u *Unit, queue, want string) {
	f.t.Helper()
	m, err := u.Get(f.t.Context(), queue)
	f.must(err)
	if string(m.Body) != want {
		f.t.Fatalf("Get returned %q, want %q", m.Body, want)
	}
}

// bodies returns the bodies of the available messages on a queue.
func (f *fixture) bodies(queue string) []string {
	f.t.Helper()
	var all []string
	f.must(f.engine.Browse(queue, func(m Message) bool {
		all = append(all, string(m.Body))
		return true
	}))
	return all
}

// wantMessages checks that exactly the messages with these bodies are available on the
// queue, in this order. Called without bodies, it checks that no message is available.
func (f *fixture) wantMessages(queue string, bodies ...string) {
	f.t.Helper()
	if got := f.bodies(queue); !slices.Equal(got, bodies) {
		f.t.Fatalf("messages on queue %s = %q, want %q", queue, got, bodies)
	}
}

// segmentAt returns the name of the segment that contains the log position (LSN) at.
func (f *fixture) segmentAt(at wal.LSN) string {
	f.t.Helper()
	name := ""
	for _, seg := range f.platform.segments {
		if seg.Start != 0 && seg.Start <= at {
			name = seg.Name
		}
	}
	return name
}

// removeFile removes a file and returns a function that restores it.
func (f *fixture) removeFile(name string) (restore func()) {
	f.t.Helper()
	content, err := f.disk.Contents(name)
	f.must(err)
	f.must(f.disk.Remove(name))
	f.must(f.disk.SyncDir("log"))
	return func() { f.disk.Put(name, content) }
}

// multiplatformsLayout is a file layout like that of MQ for Multiplatforms, with a directory for
// each queue.
type multiplatformsLayout struct{}

func (multiplatformsLayout) Object(r Ref) string {
	if r.Kind == Queue {
		return "queues/" + r.Name + "/q"
	}
	return string(r.Kind) + "/" + r.Name
}

func (multiplatformsLayout) Control() string { return "checkpoint.fil" }

func (multiplatformsLayout) Dirs() []string {
	return []string{"queues", "channel", "queue-manager", "errors"}
}

// multiplatformsCosts is the log overhead in bytes of each operation, from IBM's table for MQ for
// Multiplatforms.
var multiplatformsCosts = Costs{
	Put: 750, Get: 260, Commit: 750, Backout: 1000, BackoutEach: 12, Define: 1500, Delete: 300, Alter: 1024,
	Image: 800, Checkpoint: 750, CheckpointUnit: 200, Part: 300, ImagePart: 300,
}

// useMultiplatformsLogFormat selects the log format of MQ for Multiplatforms: its
// overhead for each operation, the sizes at which it splits messages and media images,
// and the fields for log dumps.
func useMultiplatformsLogFormat(o *Options) {
	o.Costs, o.PartSize, o.ImagePartSize, o.Detail = &multiplatformsCosts, 15_700, 260_000, true
}

// newMultiplatformsFixture returns a queue manager with the log costs, part sizes and file layout
// of Multiplatforms.
func newMultiplatformsFixture(t *testing.T, segmentSize int64) *fixture {
	t.Helper()
	return newFixtureWith(t, segmentSize, func(o *Options) {
		useMultiplatformsLogFormat(o)
		o.Files = multiplatformsLayout{}
	})
}

// newMultiSegmentFixture returns a queue manager whose log has several segments before
// and after its last checkpoint. Queues A and B have six messages each.
func newMultiSegmentFixture(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t, 16<<10)
	f.define("A", "B")
	for range 3 {
		f.put("A", strings.Repeat("a", 6000), strings.Repeat("b", 6000))
	}
	_, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	for range 3 {
		f.put("B", strings.Repeat("c", 6000), strings.Repeat("d", 6000))
	}
	return f
}

// resume resumes the suspended queue manager and, on success, replaces f.engine.
func (f *fixture) resume() error {
	e, err := Resume(f.t.Context(), f.platform, f.opts)
	if err == nil {
		f.engine = e
	}
	return err
}

// putNonPersistent puts a non-persistent message in u, or outside a unit of work if u is
// nil.
func (f *fixture) putNonPersistent(u *Unit, queue, body string) {
	f.t.Helper()
	put := f.engine.Put
	if u != nil {
		put = u.Put
	}
	_, err := put(f.t.Context(), queue, Message{Body: []byte(body)})
	f.must(err)
}

// modifyFile lets modify change the content of a file in place.
func (f *fixture) modifyFile(name string, modify func([]byte)) {
	f.t.Helper()
	b, err := f.disk.Contents(name)
	f.must(err)
	modify(b)
	f.disk.Put(name, b)
}

// failAfter returns a fault that lets n disk operations succeed and fails all later ones.
func failAfter(n int) func(crashtest.Op) error {
	return func(crashtest.Op) error {
		if n--; n < 0 {
			return errors.New("the power failed")
		}
		return nil
	}
}
