package run

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/multidriver"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/store/dirstore"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/archive"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// extentPolicies are the policies that tests on an extentFixture run by name. The
// "unsaved" setting says what happens to an extent without a copy: it is either deleted
// as it is or saved to the store first.
//
// The first three policies all have the conservative strategy. "conservative" has no
// store, "unsaved" has one but makes no copies, and "saved" makes copies. The other two
// make copies and are named after their strategies.
const extentPolicies = `
store "vault" {
  kind = "directory"
  path = "vault"
}
policy "conservative" {
  mode = "apply"
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
    unsaved  = "delete"
  }
}
policy "unsaved" {
  mode = "apply"
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
    store    = "vault"
    unsaved  = "delete"
  }
}
policy "saved" {
  mode = "apply"
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
    store    = "vault"
    unsaved  = "save"
  }
}
policy "fast-startup" {
  mode = "apply"
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "fast-startup"
    store    = "vault"
    unsaved  = "save"
  }
}
policy "aggressive" {
  mode = "apply"
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "aggressive"
    store    = "vault"
    unsaved  = "save"
  }
}
`

// extentFixture is the test fixture for MQ on Multiplatforms: a fake host with one queue
// manager, a store and a ledger, all using real files. It embeds journalFixture only for
// the fields and helpers that all platforms share.
//
// A recovery point is the oldest extent that a recovery reads. There is one for a restart
// (the field Restart) and one for the media recovery of damaged objects (Media).
type extentFixture struct {
	*journalFixture
	host     *fakemq.Host
	logDir   string
	stateDir string
	hook     hookDialer // lets a test intercept the writer's operations
	// clockOffset is a time.Duration that is added to the agent's clock.
	clockOffset atomic.Int64
}

// managerWithOlderRestartPoint returns a queue manager with extents 100 to 130 whose
// restart point (112) is older than its media recovery point (120).
func managerWithOlderRestartPoint() fakemq.Manager {
	return fakemq.Manager{Name: "QM1", First: 100, Current: 130, Restart: 112, Media: 120}
}

// managerWithOlderMediaPoint returns a queue manager with extents 100 to 120 whose media
// recovery point (108) is older than its restart point (115).
func managerWithOlderMediaPoint() fakemq.Manager {
	return fakemq.Manager{Name: "QM1", First: 100, Current: 120, Restart: 115, Media: 108}
}

// newExtentFixture returns a fixture for the queue manager m. Its extents have 8192 bytes
// unless m sets another size.
func newExtentFixture(t *testing.T, m fakemq.Manager) *extentFixture {
	t.Helper()
	fixture := &extentFixture{journalFixture: &journalFixture{t: t, policyText: extentPolicies, target: mq.Target{Name: m.Name, Platform: mq.Multiplatforms}}}
	fixture.now = func() time.Time { return time.Now().Add(time.Duration(fixture.clockOffset.Load())) }
	var err error
	fixture.host, err = fakemq.New(filepath.Join(t.TempDir(), "with blanks")) // paths with spaces must work
	fixture.must(err)
	if m.Bytes == 0 {
		m.Bytes = 8192
	}
	m, err = fixture.host.Create(m)
	fixture.must(err)
	fixture.logDir = m.ActiveDir()
	fixture.storeDir = filepath.Join(t.TempDir(), "vault")
	fixture.store, err = dirstore.New(dirstore.Config{Name: "vault", Path: fixture.storeDir, SameFilesystem: true})
	fixture.must(err)

	fixture.stateDir = newStateDir(t)
	fixture.openLedger()
	t.Cleanup(func() { _ = fixture.ledger.Close() })
	fixture.plugin = archiveAdapter{archive.Plugin{Version: "1"}}
	return fixture
}

func (s *extentFixture) openLedger() {
	s.t.Helper()
	var err error
	s.ledger, err = ledger.Open(s.t.Context(), s.stateDir, ledger.Options{Clock: s.now})
	s.must(err)
}

// options returns the options of one run, with a new connection.
func (s *extentFixture) options(mode connect.Mode, policy string) Options {
	s.t.Helper()
	opts := s.journalFixture.options(mode, policy)
	dialer := multidriver.Dial(local.New(local.Settings{Bin: s.host.Bin, DataRoot: s.host.Root, Timeout: time.Minute}))
	// Starting the fake MQ commands as processes is slow, so only the nightly tests do it.
	if !testrun.Nightly() {
		dialer = multidriver.Dial(fakeCommands{s.host})
	}
	if s.wrapDialer != nil {
		dialer = s.wrapDialer(dialer)
	}
	backends := map[string]store.Store{"vault": s.store}
	opts.Stores = map[string]connect.Store{"vault": {Kind: "directory"}}
	opts.Gate = connect.NewGate(mode, map[string]connect.Dialer{s.target.Name: connect.WithAgentState(&s.hook, AgentState{Ledger: s.ledger, Stores: backends})})
	opts.Simulated = nil
	s.hook.Dialer = dialer
	return opts
}

// run runs a policy and fails the test on an error.
func (s *extentFixture) run(mode connect.Mode, policy string) record.Record {
	s.t.Helper()
	rec, err := Run(s.t.Context(), s.options(mode, policy))
	s.must(err)
	return rec
}

// apply applies a policy and returns the target's record. The first run on a target never
// applies, so apply does a dry run first if the ledger does not know the target yet.
func (s *extentFixture) apply(policy string) record.Target {
	s.t.Helper()
	known, err := s.ledger.HasObserved(s.t.Context(), s.target.Name)
	s.must(err)
	if !known {
		s.run(connect.Plan, policy)
	}
	return s.run(connect.Apply, policy).Targets[0]
}

// checkActions checks that a record has no error or critical finding, and that its
// actions, formatted by extentOutcomes, equal want.
func (s *extentFixture) checkActions(target record.Target, want string) {
	s.t.Helper()
	if target.Error != "" || hasCriticalFinding(target) {
		s.t.Errorf("error %q, findings %v", target.Error, target.Findings)
	}
	if got := extentOutcomes(target); got != want {
		s.t.Errorf("actions\n%s\nwant\n%s", got, want)
	}
}

// extentOutcomes formats each action as its kind, extent number and outcome, for example
// "delete 100 done, delete 101 done".
func extentOutcomes(t record.Target) string {
	var list []string
	for _, a := range t.Actions {
		name := filepath.Base(a.Object)
		if _, number, err := mq.ParseExtent(name); err == nil {
			name = strings.TrimLeft(name[1:8], "0") // S0000100.LOG becomes 100
			if number == 0 {
				name = "0"
			}
		}
		list = append(list, string(a.Kind)+" "+name+" "+string(a.Outcome))
	}
	return strings.Join(list, ", ")
}

// forExtents expands the templates for each extent in an inclusive range, replacing N
// with its number. For example, forExtents(100, 101, "delete N done") returns "delete 100
// done, delete 101 done".
func forExtents(from, to int, templates ...string) string {
	var list []string
	for n := from; n <= to; n++ {
		for _, template := range templates {
			list = append(list, strings.ReplaceAll(template, "N", strings.TrimLeft(mq.ExtentName(n)[1:8], "0")))
		}
	}
	return strings.Join(list, ", ")
}

// changeManager modifies the fake queue manager.
func (s *extentFixture) changeManager(f func(*fakemq.Manager)) {
	s.t.Helper()
	s.must(s.host.Change(s.target.Name, f))
}

// manager returns the current state of the fake queue manager.
func (s *extentFixture) manager() fakemq.Manager {
	s.t.Helper()
	m, err := s.host.Manager(s.target.Name)
	s.must(err)
	return m
}

func (s *extentFixture) extentPath(number int) string {
	return filepath.Join(s.logDir, mq.ExtentName(number))
}

// extentNumbers returns the numbers of the Snnnnnnn.LOG files, sorted by name.
func (s *extentFixture) extentNumbers() []int {
	s.t.Helper()
	var numbers []int
	for _, name := range s.fileNames() {
		if kind, number, err := mq.ParseExtent(name); err == nil && kind == mq.LogExtent {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// fileNames lists the log directory.
func (s *extentFixture) fileNames() []string {
	s.t.Helper()
	m := s.manager()
	names, err := m.Extents()
	s.must(err)
	return names
}

// checkExtents checks that exactly the extents in an inclusive range exist.
func (s *extentFixture) checkExtents(from, to int) {
	s.t.Helper()
	var want []int
	for n := from; n <= to; n++ {
		want = append(want, n)
	}
	if got := s.extentNumbers(); !slices.Equal(got, want) {
		s.t.Errorf("extents %v exist, want %d to %d", got, from, to)
	}
}

// extentChecksums returns the checksums of the existing extents in a range, by number.
func (s *extentFixture) extentChecksums(from, to int) map[int]string {
	s.t.Helper()
	all := map[int]string{}
	for n := from; n <= to; n++ {
		body, err := os.ReadFile(s.extentPath(n))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		s.must(err)
		sum := sha256.Sum256(body)
		all[n] = hex.EncodeToString(sum[:])
	}
	return all
}

// archiveAdapter runs the archive plugin in the test process. It has the methods that a
// run expects of a plugin process.
type archiveAdapter struct{ archive.Plugin }

func (archiveAdapter) SHA256() string { return "00" }

func (archiveAdapter) Stop() error { return nil }

func (archiveAdapter) Confirms() bool { return true }

func (archiveAdapter) Check(context.Context, sdk.Request) ([]sdk.Diagnostic, error) {
	return nil, nil
}

func (a archiveAdapter) PlanRanges(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error) {
	return a.Plugin.Plan(ctx, request, testHost{querier, progress})
}

func (a archiveAdapter) Confirm(ctx context.Context, action sdk.Action, querier mq.Querier, progress func(string)) (sdk.Result, error) {
	return a.Plugin.Confirm(ctx, action, testHost{querier, progress})
}

// fakeCommands runs the fake MQ commands in the test process, which saves
// thousands of process starts.
type fakeCommands struct{ host *fakemq.Host }

func (fakeCommands) IsLocal() bool { return true }

func (f fakeCommands) OpenHost(context.Context, connect.Mode) (connect.Host, error) {
	return connect.Host{Exec: f, Files: local.FS{}, DataRoot: f.host.Root, Now: time.Now, Close: func() error { return nil }}, nil
}

func (f fakeCommands) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	if ctx.Err() != nil {
		return connect.ExecResult{}, context.Cause(ctx)
	}
	var stdout, stderr bytes.Buffer
	code, ok := fakemq.Run(f.host.Bin, argv, stdin, &stdout, &stderr)
	if !ok {
		return connect.ExecResult{}, fmt.Errorf("%w: no fake command %s", connect.ErrNotSent, argv[0])
	}
	return connect.ExecResult{Stdout: stdout.Bytes(), Stderr: stderr.Bytes(), ExitCode: code}, nil
}

// takeSnapshot observes the queue manager as a run would.
func (s *extentFixture) takeSnapshot() snapshot.Snapshot {
	s.t.Helper()
	r := newRunner(s.options(connect.Plan, "saved"))
	snap, err := r.Snapshot(s.t.Context(), s.target, platform.Retention{})
	s.must(err)
	return snap
}

// storeCopy puts content into the store as the copy of an extent, and attributes the copy
// to the given run.
func (s *extentFixture) storeCopy(snap snapshot.Snapshot, runID string, number int, content []byte) {
	s.t.Helper()
	segment, ok := snap.Segment(recovery.SegmentID{QueueManager: "QM1", Name: mq.ExtentName(number)})
	if !ok {
		s.t.Fatalf("extent %d does not exist", number)
	}
	metadata := snap.Info(segment.ID).Metadata
	metadata.Bytes, metadata.Run = int64(len(content)), runID
	_, err := s.store.Put(s.t.Context(), segment, metadata, bytes.NewReader(content))
	s.must(err)
}

// newArchivedExtentFixture returns a fixture for managerWithOlderMediaPoint in which the
// extents before the restart point (100 to 114) already have copies in the store.
func newArchivedExtentFixture(t *testing.T) *extentFixture {
	t.Helper()
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	runID := fixture.run(connect.Plan, "fast-startup").Run.ID
	snap := fixture.takeSnapshot()
	for n := 100; n < 115; n++ {
		body, err := os.ReadFile(fixture.extentPath(n))
		fixture.must(err)
		fixture.storeCopy(snap, runID, n, body)
	}
	return fixture
}

// checkRetained checks that a run did not fully succeed, that its messages contain want,
// and that every extent from first to 120 still exists. It assumes
// managerWithOlderMediaPoint, whose newest extent is 120.
func (s *extentFixture) checkRetained(target record.Target, first int, want string) {
	s.t.Helper()
	if !strings.Contains(allMessages(target), want) || applyOutcome(target) == record.Done {
		s.t.Errorf("messages do not contain %q: %s", want, allMessages(target))
	}
	if got := s.extentChecksums(first, 120); len(got) != 120-first+1 {
		s.t.Errorf("%d extents remain from %d onwards", len(got), first)
	}
}

// editQMIni replaces text in the queue manager's configuration file, qm.ini.
func (s *extentFixture) editQMIni(old, replacement string) {
	s.t.Helper()
	file := filepath.Join(s.manager().Data, "qm.ini")
	body, err := os.ReadFile(file)
	s.must(err)
	if !strings.Contains(string(body), old) {
		s.t.Fatalf("qm.ini has no %q", old)
	}
	s.must(os.WriteFile(file, []byte(strings.Replace(string(body), old, replacement, 1)), 0o660))
}

// scratchDir returns a directory outside the log but on the same file system.
func (s *extentFixture) scratchDir() string { return filepath.Dir(s.host.Root) }

// copyChecksums verifies the copies and returns their checksums by name.
func (s *extentFixture) copyChecksums() map[string]string {
	s.t.Helper()
	all := map[string]string{}
	for c, err := range s.store.List(s.t.Context(), s.target.Name) {
		s.must(err)
		if c.Verified {
			s.must(s.store.Verify(s.t.Context(), c))
			all[c.Segment.Name] = c.SHA256
		}
	}
	return all
}

// manifestsByName returns the store's manifests by extent name.
func (s *extentFixture) manifestsByName() map[string]store.Manifest {
	s.t.Helper()
	all := map[string]store.Manifest{}
	for e, err := range s.store.(store.Catalog).Entries(s.t.Context(), s.target.Name) {
		s.must(err)
		if e.Problem != nil {
			s.t.Errorf("copy of %s: %v", e.Manifest.Segment, e.Problem)
		}
		all[e.Manifest.Segment] = e.Manifest
	}
	return all
}

// manifestsOf returns the manifests of all copies of one extent.
func (s *extentFixture) manifestsOf(number int) []store.Manifest {
	s.t.Helper()
	var results []store.Manifest
	for e, err := range s.store.(store.Catalog).Entries(s.t.Context(), s.target.Name) {
		if s.must(err); e.Manifest.Segment == mq.ExtentName(number) {
			results = append(results, e.Manifest)
		}
	}
	return results
}

// copyPath returns the path of an extent's copy in the store.
func (s *extentFixture) copyPath(number int) string {
	s.t.Helper()
	// The name of the copy contains that of the extent without ".LOG". The .json file
	// beside it is its manifest.
	files, err := filepath.Glob(filepath.Join(s.storeDir, "QM1.qm", "*"+mq.ExtentName(number)[:8]+"*"))
	s.must(err)
	files = slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, ".json") })
	if len(files) != 1 {
		s.t.Fatalf("copies of %d: %v", number, files)
	}
	return files[0]
}

// corruptExtentCopy changes one bit near the start of an extent's copy.
func (s *extentFixture) corruptExtentCopy(number int) {
	s.t.Helper()
	file := s.copyPath(number)
	content, err := os.ReadFile(file)
	s.must(err)
	content[len(content)/6] ^= 0x40
	s.must(os.WriteFile(file, content, 0o600))
}
