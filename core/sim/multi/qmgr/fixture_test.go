package qmgr

import (
	"context"
	"errors"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// tester is what *testing.T and *rapid.T have in common.
type tester interface {
	Helper()
	Fatal(...any)
	Fatalf(string, ...any)
	Errorf(string, ...any)
	Logf(string, ...any)
}

// clock is a fake clock that advances one millisecond on each read.
type clock struct {
	mu  sync.Mutex
	now time.Time
}

func newClock() *clock {
	return &clock{now: time.Date(2026, 7, 14, 22, 0, 0, 0, time.FixedZone("CEST", 7200))}
}

func (c *clock) read() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(time.Millisecond)
	return c.now
}

func (c *clock) advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

// fixture is a simulated system with one queue manager.
type fixture struct {
	tester
	ctx       context.Context
	clock     *clock
	site      Site
	m         *Manager
	crashDisk *crashtest.Disk // nil when using real files
	root      string          // set when using real files
}

// smallLog returns log settings with extents of 256 KiB, to keep tests fast.
func smallLog(kind extents.Kind, management extents.Management) extents.Settings {
	return extents.Settings{Kind: kind, Management: management, Primary: 3, Secondary: 2, FilePages: 64}
}

// newDiskFixture creates a queue manager on real files.
func newDiskFixture(t *testing.T, spec Spec) *fixture {
	t.Helper()
	root := t.TempDir()
	s := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: root}
	s.site = siteAt(root, s.clock, "")
	s.create(spec)
	t.Cleanup(func() { s.close() })
	return s
}

// newMemoryFixture creates a queue manager on an in-memory disk, which is much faster
// than real files.
func newMemoryFixture(t *testing.T, spec Spec) *fixture {
	t.Helper()
	s := newCrashFixture(t.Context(), t, spec)
	t.Cleanup(s.close)
	return s
}

// newCrashFixture is like newMemoryFixture, but the caller must call close.
func newCrashFixture(ctx context.Context, t tester, spec Spec) *fixture {
	t.Helper()
	d := crashtest.New()
	s := &fixture{tester: t, ctx: ctx, clock: newClock(), crashDisk: d}
	s.site = Site{Disk: d, Now: s.clock.read, Host: "lnx1"}
	s.create(spec)
	return s
}

func (s *fixture) create(spec Spec) {
	s.Helper()
	if spec.Name == "" {
		spec.Name = "QM1"
	}
	m, err := Create(s.ctx, s.site, spec)
	s.must(err)
	s.m = m
}

func (s *fixture) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *fixture) wantError(err, want error) {
	s.Helper()
	if !errors.Is(err, want) {
		s.Fatalf("got error %v, want %v", err, want)
	}
}

func (s *fixture) wantReason(err error, want int) {
	s.Helper()
	if Reason(err) != want {
		s.Fatalf("error %v has reason %d, want %d", err, Reason(err), want)
	}
}

func (s *fixture) wantMessageID(err error, id string) {
	s.Helper()
	var e *Error
	if !errors.As(err, &e) || e.ID != id {
		s.Fatalf("error %v, want %s", err, id)
	}
}

func (s *fixture) start() engine.Restarted {
	s.Helper()
	done, err := s.m.Start(s.ctx)
	s.must(err)
	return done
}

func (s *fixture) end() {
	s.Helper()
	s.must(s.m.End(s.ctx, EndOptions{Immediate: true}))
}

// close stops the queue manager if it is still running.
func (s *fixture) close() {
	if s.m != nil && s.m.Engine() != nil {
		_ = s.m.Crash()
	}
}

// reopen opens the queue manager again, as a new process would.
func (s *fixture) reopen() {
	s.Helper()
	m, err := Open(s.site, s.m.Name(), s.m.DataDir())
	s.must(err)
	s.m = m
}

func (s *fixture) define(queues ...string) {
	s.Helper()
	for _, q := range queues {
		s.must(s.m.Define(s.ctx, q))
	}
}

func (s *fixture) put(queue string, bodies ...string) {
	s.Helper()
	for _, body := range bodies {
		_, err := s.m.Put(s.ctx, queue, persistent(body))
		s.must(err)
	}
}

// bodies returns the messages on a queue without removing them.
func (s *fixture) bodies(queue string) []string {
	s.Helper()
	all := []string{}
	s.must(s.m.Browse(queue, func(msg engine.Message) bool {
		all = append(all, string(msg.Body))
		return true
	}))
	return all
}

func (s *fixture) wantQueue(queue string, want ...string) {
	s.Helper()
	if got := s.bodies(queue); !slices.Equal(got, want) {
		s.Fatalf("%s holds %d messages %.80q, want %d %.80q", queue, len(got), got, len(want), want)
	}
}

func persistent(body string) engine.Message {
	return engine.Message{Persistent: true, Body: []byte(body)}
}

func payload(n int) string { return strings.Repeat("x", n) }

// loggedIDs returns the message IDs in the error log, skipping the first from entries.
func (s *fixture) loggedIDs(from int) []string {
	s.Helper()
	ids := []string{}
	for _, line := range s.errorLog() {
		ids = append(ids, line[:7])
	}
	return ids[min(from, len(ids)):]
}

var messagePattern = regexp.MustCompile(`(?m)^AMQ\d{4}[IWEST]?: .*(\n.+)*`)

// errorLog returns the messages in AMQERR01.LOG, each joined into one line.
func (s *fixture) errorLog() []string {
	s.Helper()
	content, err := fsys.ReadAll(s.site.Disk, s.m.path("errors/AMQERR01.LOG"))
	s.must(err)
	var all []string
	for _, m := range messagePattern.FindAllString(string(content), -1) {
		all = append(all, strings.Join(strings.Fields(m), " "))
	}
	return all
}

// watermarks returns the extents named by the last AMQ7467 and AMQ7468.
func (s *fixture) watermarks() (restart, media string) {
	s.Helper()
	for _, line := range slices.Backward(s.errorLog()) {
		name := extentNamePattern.FindString(line)
		switch {
		case strings.HasPrefix(line, "AMQ7467") && restart == "":
			restart = name
		case strings.HasPrefix(line, "AMQ7468") && media == "":
			media = name
		}
	}
	return restart, media
}

var extentNamePattern = regexp.MustCompile(`S\d{7}\.LOG`)

// dataPath returns the real path of a file in the data directory.
func (s *fixture) dataPath(name string) string { return filepath.Join(s.root, s.m.path(name)) }

// extentPath returns the real path of an extent.
func (s *fixture) extentPath(name string) string {
	return filepath.Join(s.root, s.m.LogDir(), "active", name)
}

// extentNames lists the extent directory.
func (s *fixture) extentNames() []string {
	s.Helper()
	names, err := s.site.Disk.List(path.Join(s.m.LogDir(), "active"))
	s.must(err)
	return names
}

// copyTree copies a directory recursively, as a backup would.
func copyTree(t *testing.T, from, to string) {
	t.Helper()
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
	// A backup must preserve permissions, which CopyFS does not.
	err := filepath.WalkDir(from, func(name string, entry os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, name)
		if err != nil {
			return err
		}
		return os.Chmod(filepath.Join(to, rel), info.Mode().Perm())
	})
	if err != nil {
		t.Fatal(err)
	}
}

// restoreTree replaces a directory with a backup.
func restoreTree(t *testing.T, backup, to string) {
	t.Helper()
	if err := os.RemoveAll(to); err != nil {
		t.Fatal(err)
	}
	copyTree(t, backup, to)
}

// failAfter returns a fault that cuts the power after n modifying operations. It clears
// *done when it does.
func failAfter(n int, count *int, done *bool) func(crashtest.Op) error {
	return func(op crashtest.Op) error {
		if op.Kind == crashtest.Open || op.Kind == crashtest.Read {
			return nil
		}
		if *count++; *count > n {
			*done = false
			return crashtest.ErrPower
		}
		return nil
	}
}

// siteAt returns a site on real files below root.
func siteAt(root string, c *clock, release string) Site {
	return Site{Disk: fsys.NoSync(fsys.At(root)), Root: root, Now: c.read, NoSync: true, Stat: StatBelow(root), Host: "lnx1", Release: release}
}

// editINI edits the qm.ini of an ended queue manager.
func (s *fixture) editINI(change func(string) string) {
	s.Helper()
	content, err := fsys.ReadAll(s.site.Disk, s.m.path(configFile))
	s.must(err)
	s.must(fsys.Replace(s.site.Disk, s.m.path(configFile), []byte(change(string(content)))))
}

// fill writes about n extents of 256 KiB and leaves no messages behind.
func (s *fixture) fill(n int) {
	s.Helper()
	for range 26 * n {
		s.put("FILL", payload(9_000))
		_, err := s.m.Get(s.ctx, "FILL")
		s.must(err)
	}
}

// startWithMessage returns a running queue manager whose queue Q holds one message.
func startWithMessage(t *testing.T, kind extents.Kind) *fixture {
	s := newDiskFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
	s.start()
	s.define("Q")
	s.put("Q", "kept")
	return s
}
