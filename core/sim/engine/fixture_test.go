package engine

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

var testID = wal.ID{7, 7, 7}

// fakePlatform is a Platform whose segment list survives every crash.
type fakePlatform struct {
	disk fsys.FS
	size int64

	mu            sync.Mutex
	segments      []wal.Segment
	segmentCount  int
	now           time.Time
	opened        []string // segments opened for reading, in order
	published     Marks
	images        []Ref
	noNextSegment bool
	grow          int64             // growth increment of new segments
	recordsBefore map[string]uint64 // as passed to SegmentStarted, by segment
}

func newFakePlatform(d fsys.FS, size int64) *fakePlatform {
	return &fakePlatform{disk: d, size: size, now: time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)}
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

func (p *fakePlatform) Next(context.Context) (wal.Layout, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.segments); n == 0 || p.segments[n-1].Start != 0 {
		if p.noNextSegment {
			return wal.Layout{}, fmt.Errorf("journal QMTEST/AMQAJRN: %w", ErrStay)
		}
		p.segments = append(p.segments, wal.Segment{Name: fmt.Sprintf("log/S%07d.LOG", p.segmentCount)})
		p.segmentCount++
	}
	return wal.Layout{Name: p.segments[len(p.segments)-1].Name, Size: p.size, Grow: p.grow}, nil
}

func (p *fakePlatform) Begun(s wal.Segment, records uint64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := &p.segments[len(p.segments)-1]
	if last.Name != s.Name {
		return fmt.Errorf("segment %s was begun, %s was expected", s.Name, last.Name)
	}
	last.Start = s.Start
	if p.recordsBefore == nil {
		p.recordsBefore = map[string]uint64{}
	}
	p.recordsBefore[s.Name] = records
	return nil
}

func (p *fakePlatform) Checkpointed(m Marks) { p.published = m }

func (p *fakePlatform) Imaged(object Ref, m Marks) {
	p.published = m
	p.images = append(p.images, object)
}

// fixture is a queue manager under test with its disk and platform.
type fixture struct {
	t        *testing.T
	disk     *crashtest.Disk
	platform *fakePlatform
	opts     Options
	e        *Engine
}

func newFixture(t *testing.T, size int64) *fixture {
	t.Helper()
	return newFixtureWith(t, size, func(*Options) {})
}

func newFixtureWith(t *testing.T, size int64, configure func(*Options)) *fixture {
	t.Helper()
	d := crashtest.New()
	s := &fixture{t: t, disk: d, platform: newFakePlatform(d, size)}
	s.opts = Options{Disk: d, Folder: "qm", Essential: func(r Ref) bool { return r.Kind == "queue-manager" }}
	configure(&s.opts)
	e, err := Create(t.Context(), s.platform, s.opts, testID)
	s.must(err)
	s.e = e
	return s
}

func (s *fixture) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *fixture) crash() {
	s.t.Helper()
	s.disk.Crash()
	_ = s.e.Crash() // its files are already invalid
}

func (s *fixture) start() (Restarted, error) {
	s.platform.opened = nil
	e, report, err := Start(s.t.Context(), s.platform, s.opts)
	if err == nil {
		s.e = e
	}
	return report, err
}

func (s *fixture) restart() Restarted {
	s.t.Helper()
	s.crash()
	report, err := s.start()
	s.must(err)
	return report
}

func (s *fixture) define(names ...string) {
	s.t.Helper()
	for _, name := range names {
		s.must(s.e.Define(s.t.Context(), Ref{Queue, name}, map[string]string{"DESCR": name}))
	}
}

func (s *fixture) put(queue string, bodies ...string) {
	s.t.Helper()
	for _, body := range bodies {
		_, err := s.e.Put(s.t.Context(), queue, Message{Persistent: true, Body: []byte(body)})
		s.must(err)
	}
}

func (s *fixture) begin() *Unit {
	s.t.Helper()
	u, err := s.e.Begin()
	s.must(err)
	return u
}

func (s *fixture) unitPut(u *Unit, queue, body string) {
	s.t.Helper()
	_, err := u.Put(s.t.Context(), queue, Message{Persistent: true, Body: []byte(body)})
	s.must(err)
}

func (s *fixture) unitGet(u *Unit, queue, want string) {
	s.t.Helper()
	m, err := u.Get(s.t.Context(), queue)
	s.must(err)
	if string(m.Body) != want {
		s.t.Fatalf("got %q, want %q", m.Body, want)
	}
}

// bodies returns the bodies of the available messages on a queue.
func (s *fixture) bodies(queue string) []string {
	s.t.Helper()
	var all []string
	s.must(s.e.Browse(queue, func(m Message) bool {
		all = append(all, string(m.Body))
		return true
	}))
	return all
}

func (s *fixture) wantMessages(queue string, bodies ...string) {
	s.t.Helper()
	if got := s.bodies(queue); !slices.Equal(got, bodies) {
		s.t.Fatalf("on %s: %q, want %q", queue, got, bodies)
	}
}

// segmentAt returns the name of the segment containing an LSN.
func (s *fixture) segmentAt(at wal.LSN) string {
	s.t.Helper()
	name := ""
	for _, seg := range s.platform.segments {
		if seg.Start != 0 && seg.Start <= at {
			name = seg.Name
		}
	}
	return name
}

// removeFile removes a file and returns a function that restores it.
func (s *fixture) removeFile(name string) (restore func()) {
	s.t.Helper()
	content, err := s.disk.Contents(name)
	s.must(err)
	s.must(s.disk.Remove(name))
	s.must(s.disk.SyncDir("log"))
	return func() { s.disk.Put(name, content) }
}
