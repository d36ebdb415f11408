package qmgr

import (
	"context"
	"errors"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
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
	manager   *Manager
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
	fx := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: root}
	fx.site = siteAt(root, fx.clock, "")
	fx.create(spec)
	t.Cleanup(func() { fx.close() })
	return fx
}

// newMemoryFixture creates a queue manager on an in-memory disk, which is much faster
// than real files.
func newMemoryFixture(t *testing.T, spec Spec) *fixture {
	t.Helper()
	fx := newUnmanagedFixture(t.Context(), t, spec)
	t.Cleanup(fx.close)
	return fx
}

// newUnmanagedFixture is like newMemoryFixture, but the caller must call close.
func newUnmanagedFixture(ctx context.Context, t tester, spec Spec) *fixture {
	t.Helper()
	d := crashtest.New()
	fx := &fixture{tester: t, ctx: ctx, clock: newClock(), crashDisk: d}
	fx.site = Site{Disk: d, Now: fx.clock.read, Host: "lnx1"}
	fx.create(spec)
	return fx
}

func (fx *fixture) create(spec Spec) {
	fx.Helper()
	if spec.Name == "" {
		spec.Name = "QM1"
	}
	m, err := Create(fx.ctx, fx.site, spec)
	fx.must(err)
	fx.manager = m
}

func (fx *fixture) must(err error) {
	fx.Helper()
	if err != nil {
		fx.Fatal(err)
	}
}

func (fx *fixture) wantError(err, want error) {
	fx.Helper()
	if !errors.Is(err, want) {
		fx.Fatalf("got error %v, want %v", err, want)
	}
}

func (fx *fixture) wantReason(err error, want int) {
	fx.Helper()
	if Reason(err) != want {
		fx.Fatalf("error %v has reason %d, want %d", err, Reason(err), want)
	}
}

func (fx *fixture) wantMessageID(err error, id string) {
	fx.Helper()
	var e *Error
	if !errors.As(err, &e) || e.ID != id {
		fx.Fatalf("error %v, want %s", err, id)
	}
}

func (fx *fixture) start() engine.RestartReport {
	fx.Helper()
	restarted, err := fx.manager.Start(fx.ctx)
	fx.must(err)
	return restarted
}

func (fx *fixture) end() {
	fx.Helper()
	fx.must(fx.manager.End(fx.ctx, EndOptions{Immediate: true}))
}

// close stops the queue manager if it is still running.
func (fx *fixture) close() {
	if fx.manager != nil && fx.manager.Engine() != nil {
		_ = fx.manager.Crash()
	}
}

// reopen opens the queue manager again, as a new process would.
func (fx *fixture) reopen() {
	fx.Helper()
	m, err := Open(fx.site, fx.manager.Name(), fx.manager.DataDir())
	fx.must(err)
	fx.manager = m
}

func (fx *fixture) define(queues ...string) {
	fx.Helper()
	for _, q := range queues {
		fx.must(fx.manager.Define(fx.ctx, q))
	}
}

func (fx *fixture) put(queue string, bodies ...string) {
	fx.Helper()
	for _, body := range bodies {
		_, err := fx.manager.Put(fx.ctx, queue, persistent(body))
		fx.must(err)
	}
}

// bodies returns the messages on a queue without removing them.
func (fx *fixture) bodies(queue string) []string {
	fx.Helper()
	all := []string{}
	fx.must(fx.manager.Browse(queue, func(msg engine.Message) bool {
		all = append(all, string(msg.Body))
		return true
	}))
	return all
}

func (fx *fixture) wantQueue(queue string, want ...string) {
	fx.Helper()
	if got := fx.bodies(queue); !slices.Equal(got, want) {
		fx.Fatalf("%s holds %d messages %.80q, want %d %.80q", queue, len(got), got, len(want), want)
	}
}

func persistent(body string) engine.Message {
	return engine.Message{Persistent: true, Body: []byte(body)}
}

// payload returns a message body of n bytes.
func payload(n int) string { return strings.Repeat("x", n) }

// Values of the purge argument of DeleteObject.
const (
	withPurge = true
	noPurge   = false
)

// Values of the commit argument of Resolve.
const (
	resolveByCommit  = true
	resolveByBackout = false
)

// loggedIDs returns the IDs of the messages in the error log without their severity
// letters, such as "AMQ7467". It leaves out the first skip messages.
func (fx *fixture) loggedIDs(skip int) []string {
	fx.Helper()
	ids := []string{}
	for _, line := range fx.errorLog() {
		ids = append(ids, line[:len("AMQnnnn")])
	}
	return ids[min(skip, len(ids)):]
}

// messagePattern matches a message in the error log, from an ID such as "AMQ7467I: " to
// the next empty line.
var messagePattern = regexp.MustCompile(`(?m)^AMQ\d{4}[IWEST]?: .*(\n.+)*`)

// errorLog returns the messages in AMQERR01.LOG, each joined into one line.
func (fx *fixture) errorLog() []string {
	fx.Helper()
	content, err := fsys.ReadAll(fx.site.Disk, fx.manager.path("errors/AMQERR01.LOG"))
	fx.must(err)
	var all []string
	for _, m := range messagePattern.FindAllString(string(content), -1) {
		all = append(all, strings.Join(strings.Fields(m), " "))
	}
	return all
}

// loggedRecoveryPoints returns the extents named by the last AMQ7467 (restart) and
// AMQ7468 (media recovery).
func (fx *fixture) loggedRecoveryPoints() (restart, media string) {
	fx.Helper()
	for _, line := range slices.Backward(fx.errorLog()) {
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
func (fx *fixture) dataPath(name string) string { return filepath.Join(fx.root, fx.manager.path(name)) }

// extentPath returns the real path of an extent.
func (fx *fixture) extentPath(name string) string {
	return filepath.Join(fx.root, fx.manager.LogDir(), "active", name)
}

// extentNames lists the extent directory.
func (fx *fixture) extentNames() []string {
	fx.Helper()
	names, err := fx.site.Disk.List(path.Join(fx.manager.LogDir(), "active"))
	fx.must(err)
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

// failAfter returns a function for crashtest.Disk.Fault that allows n modifying
// operations and then simulates a power failure. The function counts the modifying
// operations in *count, and sets *completed to false when the power fails.
func failAfter(n int, count *int, completed *bool) func(crashtest.Op) error {
	return func(op crashtest.Op) error {
		if op.Kind == crashtest.Open || op.Kind == crashtest.Read {
			return nil
		}
		if *count++; *count > n {
			*completed = false
			return crashtest.ErrPower
		}
		return nil
	}
}

// siteAt returns a Site (the disk, clock and MQ installation that a queue manager runs
// on) that uses real files below root. An empty release selects the default release.
func siteAt(root string, c *clock, release string) Site {
	return Site{Disk: fsys.NoSync(fsys.Dir(root)), Root: root, Now: c.read, NoSync: true, Stat: StatBelow(root), Host: "lnx1", Release: release}
}

// editINI edits the qm.ini of an ended queue manager.
func (fx *fixture) editINI(change func(string) string) {
	fx.Helper()
	content, err := fsys.ReadAll(fx.site.Disk, fx.manager.path(configFile))
	fx.must(err)
	fx.must(fsys.Replace(fx.site.Disk, fx.manager.path(configFile), []byte(change(string(content)))))
}

// advanceLog writes about n extents of 256 KiB by putting and getting messages on the
// queue FILL, which must exist.
func (fx *fixture) advanceLog(n int) {
	fx.Helper()
	const messagesPerExtent, messageSize = 26, 9_000
	for range messagesPerExtent * n {
		fx.put("FILL", payload(messageSize))
		_, err := fx.manager.Get(fx.ctx, "FILL")
		fx.must(err)
	}
}

// startWithMessage returns a running queue manager whose queue Q holds the message
// "kept".
func startWithMessage(t *testing.T, kind extents.Kind) *fixture {
	fx := newDiskFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
	fx.start()
	fx.define("Q")
	fx.put("Q", "kept")
	return fx
}

// logKinds lists both log types, for tests that apply to both. Even a linear log can
// become full, because it limits the number of extents that restart recovery may need.
var logKinds = []extents.Kind{extents.Circular, extents.Linear}

func queueRef(name string) engine.Ref { return engine.Ref{Kind: engine.Queue, Name: name} }

// withAttributes returns a copy of attributes with the given name-value pairs set.
func withAttributes(attributes map[string]string, changes ...string) map[string]string {
	all := maps.Clone(attributes)
	if all == nil {
		all = map[string]string{}
	}
	for i := 0; i < len(changes); i += 2 {
		all[changes[i]] = changes[i+1]
	}
	return all
}

// alterManager returns a function that sets one attribute of the queue manager.
func alterManager(name, value string) func(*fixture) {
	return func(fx *fixture) {
		fx.Helper()
		fx.must(fx.manager.AlterManager(fx.ctx, withAttributes(fx.manager.Attributes(), name, value)))
	}
}
