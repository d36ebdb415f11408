package run

import (
	"context"
	"database/sql"
	"errors"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// failedCall makes one kind of call to the store or the target fail while it is active.
type failedCall struct {
	name     string
	err      error
	isActive atomic.Bool
}

// or returns the injected error if the named call is to fail, and otherwise err.
func (f *failedCall) or(name string, err error) error {
	if f.isActive.Load() && name == f.name {
		return f.err
	}
	return err
}

func (f *failedCall) wrap(name string, content io.ReadCloser) io.ReadCloser {
	var reader io.Reader = content
	if err := f.or("read "+name, nil); err != nil {
		reader = io.MultiReader(io.LimitReader(content, 5000), iotest.ErrReader(err))
	}
	return failedContent{reader, func() error { return f.or("close "+name, content.Close()) }}
}

type failedContent struct {
	io.Reader
	onClose func() error
}

func (c failedContent) Close() error { return c.onClose() }

type failedStore struct {
	store.Catalog
	fault *failedCall
}

func (s failedStore) Verify(ctx context.Context, c recovery.Copy) error {
	return s.fault.or("verify", s.Catalog.Verify(ctx, c))
}

func (s failedStore) Put(ctx context.Context, segment recovery.Segment, m store.Metadata, content io.Reader) (recovery.Copy, error) {
	c, err := s.Catalog.Put(ctx, segment, m, content)
	return c, s.fault.or("put", err)
}

func (s failedStore) Open(ctx context.Context, c recovery.Copy) (io.ReadCloser, error) {
	if err := s.fault.or("open copy", nil); err != nil {
		return nil, err
	}
	content, err := s.Catalog.Open(ctx, c)
	return s.fault.wrap("copy", content), err
}

func (s failedStore) ReadLog(ctx context.Context, dst io.Writer, content io.Reader, logPath string) error {
	return s.fault.or("read at rate", s.Catalog.ReadLog(ctx, dst, content, logPath))
}

func (s failedStore) Pruner() (store.Pruner, bool) {
	pruner, ok := s.Catalog.Pruner()
	return failedPruner{pruner, s.fault}, ok
}

type failedPruner struct {
	store.Pruner
	fault *failedCall
}

func (p failedPruner) Unmark(ctx context.Context, c recovery.Copy) error {
	return p.fault.or("unmark", p.Pruner.Unmark(ctx, c))
}

func (p failedPruner) Entries(ctx context.Context, queueManager string) iter.Seq2[store.Entry, error] {
	if err := p.fault.or("list", nil); err != nil {
		return func(yield func(store.Entry, error) bool) { yield(store.Entry{}, err) }
	}
	return p.Pruner.Entries(ctx, queueManager)
}

type failedDialer struct {
	connect.Dialer
	fault *failedCall
}

func (d failedDialer) Reader(ctx context.Context) (connect.Reader, error) {
	if err := d.fault.or("connect", nil); err != nil {
		return nil, err
	}
	return d.Dialer.Reader(ctx)
}

func (d failedDialer) Writer(ctx context.Context) (connect.Writer, error) {
	if err := d.fault.or("open writer", nil); err != nil {
		return nil, err
	}
	writer, err := d.Dialer.Writer(ctx)
	return failedWriter{writer, d.fault}, err
}

type failedWriter struct {
	connect.Writer
	fault *failedCall
}

func (w failedWriter) Save(ctx context.Context, id recovery.SegmentID, s connect.Store) (connect.Content, error) {
	if err := w.fault.or("open extent", nil); err != nil {
		return connect.Content{}, err
	}
	content, err := w.Writer.Save(ctx, id, s)
	content.ReadCloser = w.fault.wrap("extent", content.ReadCloser)
	return content, err
}

func (w failedWriter) Sync(ctx context.Context) error { return w.fault.or("sync", w.Writer.Sync(ctx)) }

func (w failedWriter) Close() error { return w.fault.or("close writer", w.Writer.Close()) }

// newOneExtentFixture returns a fixture in which "fast-startup" archives and removes extent 100,
// which media recovery needs.
func newOneExtentFixture(t *testing.T, management string, hasCopy bool) *extentFixture {
	t.Helper()
	s := newExtentFixture(t, fakemq.Manager{Name: "QM1", Management: management, First: 100, Current: 101, Restart: 101, Media: 100})
	runID := s.run(connect.Plan, "fast-startup").Run.ID
	if hasCopy {
		content, err := os.ReadFile(s.extentPath(100))
		s.must(err)
		s.storeCopy(s.takeSnapshot(), runID, 100, content)
	}
	return s
}

// A check that could not run has not passed, whatever the kind of its error.
func TestFailedCallIsNoSuccess(t *testing.T) {
	testrun.Integration(t)
	applies := func(s *extentFixture) bool { return applyOutcome(s.apply("fast-startup")) == record.Done }
	removes := func(s *extentFixture) bool {
		return applies(s) || len(s.extentNumbers()) < 2 || len(s.manager().SetLogs) > 0
	}
	restores := func(s *extentFixture) bool {
		results, err := s.restoreFor(connect.Apply, anyRecovery)
		return err == nil && !slices.ContainsFunc(results, func(r restore.Result) bool { return r.State == sdk.Failed })
	}
	plans := func(s *extentFixture) bool {
		return !hasCriticalFinding(s.run(connect.Plan, "fast-startup").Targets[0])
	}
	prunes := func(s *extentFixture) bool {
		_, err := s.prune(connect.Apply)
		return err == nil
	}
	comparison := []string{"open extent", "read extent", "close extent", "connect", "open writer"}
	tests := []struct {
		name, management  string
		noCopy, isDeleted bool
		from              string // the operation that starts the fault; by default, it is there at once
		calls             []string
		succeeds          func(*extentFixture) bool
	}{
		{name: "archive", noCopy: true, calls: append([]string{"put"}, comparison...), succeeds: removes},
		{name: "delete", from: opOpen, calls: append([]string{"verify", "unmark"}, comparison...), succeeds: removes},
		{name: "mark as archived", management: "Archive", calls: []string{"verify", "unmark", "read extent"}, succeeds: removes},
		{name: "after a delete", from: opRemove, calls: []string{"sync", "connect", "close writer"}, succeeds: applies},
		{name: "weekly apply", isDeleted: true, calls: []string{"verify"}, succeeds: applies},
		{name: "weekly dry run", isDeleted: true, calls: []string{"open copy", "read copy", "close copy"}, succeeds: plans},
		{name: "restore", isDeleted: true, calls: []string{"open copy", "read copy", "close copy", "close writer"}, succeeds: restores},
		{name: "restore of an existing extent", calls: comparison, succeeds: restores},
		{name: "prune", calls: []string{"list", "connect"}, succeeds: prunes},
	}
	// The first error is lost if only some kinds count, and the second if one is excepted.
	errs := []error{errors.New("injected"), errors.Join(context.DeadlineExceeded, context.Canceled, fs.ErrNotExist, fs.ErrPermission,
		io.ErrUnexpectedEOF, errors.ErrUnsupported, connect.ErrUnreachable, connect.ErrNotSent, store.ErrBusy, store.ErrMissing, store.ErrNoKey)}
	for _, test := range tests {
		try := func(t *testing.T, fault *failedCall) bool {
			s := newOneExtentFixture(t, test.management, !test.noCopy)
			if test.isDeleted {
				s.must(os.Remove(s.extentPath(100)))
				s.clockOffset.Store(int64(2 * 7 * 24 * time.Hour))
			}
			s.store = failedStore{s.store.(store.Catalog), fault}
			s.wrapDialer = func(d connect.Dialer) connect.Dialer { return failedDialer{d, fault} }
			fault.isActive.Store(test.from == "")
			s.hook.before = func(op string, _ recovery.SegmentID) { fault.isActive.CompareAndSwap(false, op == test.from) }
			return test.succeeds(s)
		}
		t.Run(test.name, func(t *testing.T) {
			if !try(t, &failedCall{}) {
				t.Fatal("it fails without a fault")
			}
			for _, call := range test.calls {
				for _, err := range errs {
					if try(t, &failedCall{name: call, err: err}) {
						t.Errorf("it succeeds although %q fails with %q", call, err)
					}
				}
			}
		})
	}
}

// A recovery reads the extent and not its copy, so an extent that cannot be read is damaged.
// Without a connection, nothing is known about it.
func TestFailedComparisonOfNeededExtent(t *testing.T) {
	testrun.Integration(t)
	for call, want := range map[string]finding.Code{
		"open extent":  finding.SegmentDamaged,
		"read extent":  finding.SegmentDamaged,
		"close extent": finding.SegmentDamaged,
		"read at rate": finding.SegmentDamaged,
		"open writer":  finding.NotChecked,
	} {
		s := newOneExtentFixture(t, "", true)
		reports := func() bool {
			findings := s.apply("saved").Findings
			return slices.ContainsFunc(findings, func(f finding.Finding) bool { return f.Code == want })
		}
		s.clockOffset.Store(int64(2 * 7 * 24 * time.Hour))
		fault := &failedCall{name: call, err: errors.New("injected")}
		s.store = failedStore{s.store.(store.Catalog), fault}
		s.wrapDialer = func(d connect.Dialer) connect.Dialer { return failedDialer{d, fault} }
		fault.isActive.Store(true)
		for i := range 2 {
			if !reports() {
				t.Errorf("%q fails, but apply %d does not report %s", call, i+1, want)
			}
		}
		fault.isActive.Store(false)
		if reports() {
			t.Errorf("%s remains although %q works again", want, call)
		}
	}
}

// breakTable makes every use of a table of the ledger fail.
func (s *extentFixture) breakTable(name string) {
	s.t.Helper()
	db, err := sql.Open("sqlite", filepath.Join(s.stateDir, ledger.FileName)+"?_pragma=busy_timeout(60000)")
	s.must(err)
	defer db.Close()
	_, err = db.ExecContext(s.t.Context(), "ALTER TABLE "+name+" RENAME TO broken")
	s.must(err)
}

func TestLedgerFailsDuringApply(t *testing.T) {
	testrun.Integration(t)
	for op, tables := range map[string][]string{
		opOpen: {"log_location", "recovery_point", "open_intent", "audit_log", "lease"},
		opSync: {"recovery_point", "open_intent", "run"},
	} {
		for _, table := range tables {
			s := newOneExtentFixture(t, "", true)
			breakTable := sync.OnceFunc(func() { s.breakTable(table) })
			s.hook.before = func(current string, _ recovery.SegmentID) {
				if current == op {
					breakTable()
				}
			}
			opts := s.options(connect.Apply, "fast-startup")
			opts.Machines = map[string]string{"QM1": "here"}
			rec, err := Run(t.Context(), opts)
			if err == nil && rec.Run.Outcome == record.Done || op == opOpen && len(s.extentNumbers()) < 2 {
				t.Errorf("%s fails from %s: outcome %s, extents %v", table, op, rec.Run.Outcome, s.extentNumbers())
			}
		}
	}
}

func TestLedgerErrorDoesNotHideUnmountedStore(t *testing.T) {
	for _, table := range []string{"used_store", "watch"} {
		s := newOneExtentFixture(t, "", false)
		s.apply("fast-startup")
		s.must(os.RemoveAll(s.storeDir))
		s.breakTable(table)
		if s.options(connect.Apply, "saved").CheckMounted(t.Context(), "vault", mq.Target{Name: "QM2"}) == nil {
			t.Errorf("without %s, the store counts as mounted", table)
		}
	}
}

// overtakenStore calls overtake just after it has found that the whole store is missing.
type overtakenStore struct {
	store.Catalog
	overtake func()
}

func (s overtakenStore) CheckExists(ctx context.Context, queueManager string) error {
	err := s.Catalog.CheckExists(ctx, queueManager)
	if queueManager == "" && err != nil {
		s.overtake()
	}
	return err
}

// The first copies of two targets are written at the same time, and one of them creates the store.
func TestNewStoreIsNotMistakenForUnmounted(t *testing.T) {
	s := newOneExtentFixture(t, "", false)
	env := s.options(connect.Apply, "saved").Env
	env.Backends = map[string]store.Store{
		"vault": overtakenStore{Catalog: env.Backends["vault"].(store.Catalog), overtake: func() { s.apply("fast-startup") }},
	}
	if err := env.CheckMounted(t.Context(), "vault", mq.Target{Name: "QM2"}); err != nil {
		t.Error(err)
	}
}

// Each job that waits for room is tried again, whatever became of those before it, and reports
// its own failure.
func TestRetryForRoomReportsFailures(t *testing.T) {
	s := newOneExtentFixture(t, "", false)
	r := newRunner(s.options(connect.Apply, "saved"))
	var results []result
	for i, cause := range []error{io.EOF, &ledger.LeaseHeldError{}, io.EOF, io.EOF} {
		lease, err := r.AcquireLease(t.Context(), ledger.ScheduledRun{Target: "QM1", Task: "abcd"[i:]})
		s.must(err)
		lease.StopRenewing()
		j := job{target: s.target, lease: lease, pluginErr: cause}
		facts := account.Task{Rounds: make([]account.Round, 1)}
		results = append(results, result{job: j, facts: facts, shared: &targetState{}, lacksRoom: int64(i + 1)})
	}
	results[0].record = record.Target{Error: "earlier", Failure: record.FailedOther}
	results = append(results, result{record: record.Target{Name: "QM2", ReadBack: &record.ReadBack{}, Totals: record.Totals{BytesFreed: 1}}})
	r.retryForRoom(t.Context(), results)
	for i, want := range []string{"earlier", "", "EOF", "EOF"} {
		if got := results[i].record; got.Error != want || (got.Failure == "") != (want == "") {
			t.Errorf("job %d: error %q of kind %q, want %q", i, got.Error, got.Failure, want)
		}
	}
}

// listedStore lists an unreadable manifest, and then its entries.
type listedStore struct {
	store.Catalog
	entries []store.Entry
}

func (s listedStore) From(string) store.Catalog { return s }

func (s listedStore) Entries(context.Context, string) iter.Seq2[store.Entry, error] {
	return func(yield func(store.Entry, error) bool) {
		more := yield(store.Entry{}, store.ErrBadManifest)
		for _, entry := range s.entries {
			more = more && yield(entry, nil)
		}
	}
}

// fail makes the fixture's later connections fail in the named call.
func (s *extentFixture) fail(call string) {
	fault := &failedCall{name: call, err: errors.New("injected")}
	fault.isActive.Store(true)
	s.wrapDialer = func(d connect.Dialer) connect.Dialer { return failedDialer{d, fault} }
}

func TestUnobservedSegmentIsNotGone(t *testing.T) {
	s := newOneExtentFixture(t, "", false)
	segment := s.takeSnapshot().Inventories[0].Segments[0]
	s.fail("connect")
	env := s.options(connect.Apply, "saved").Env
	action := sdk.Action{ID: "a", Kind: sdk.KindDelete, QueueManager: "QM1", Segment: segment.ID, Fingerprint: segment.Fingerprint}
	lease, err := env.LockTarget(t.Context(), "QM1", operation.ApplyTask, "saved")
	s.must(err)
	s.must(s.ledger.RecordIntent(t.Context(), lease.Lease, []sdk.Action{action}))
	env.ReleaseLease(t.Context(), lease, record.Interrupted)
	s.apply("saved")
	if s.countOpenIntents() != 1 {
		t.Error("an interrupted delete got an outcome")
	}
}

// A divergence gives up the copies, so an error must not count as a sign of one.
func TestErrorIsNoDivergence(t *testing.T) {
	for name, fault := range map[string]func(*extentFixture){
		"none":    func(*extentFixture) {},
		"sidecar": func(s *extentFixture) { s.fail("connect") },
		"ledger":  func(s *extentFixture) { s.breakTable("run") },
	} {
		s := newOneExtentFixture(t, "", false)
		s.storeCopy(s.takeSnapshot(), "of a clone", 100, make([]byte, 8192))
		snap := s.takeSnapshot()
		fault(s)
		env := s.options(connect.Apply, "saved").Env
		writer, err := env.Gate.Writer(t.Context(), s.target, drivers.For(s.target))
		s.must(err)
		if got := env.CompareLog(t.Context(), writer, s.target, snap); len(got.Extents) != 1 || got.Diverged != (name == "none") {
			t.Errorf("%s: got %+v", name, got)
		}
		s.must(writer.Close())
	}
}

func TestUnresolvedLogDirectory(t *testing.T) {
	s := newOneExtentFixture(t, "", false)
	env := s.options(connect.Plan, "saved").Env
	env.Machines = map[string]string{"QM1": "here"}
	snap := s.takeSnapshot()
	snap.RealDirectory.Path = ""
	snap.ResolveErr = fs.ErrPermission
	findings, err := env.CheckLocation(t.Context(), s.target, snap)
	if why := snapshot.Discontinuity(snap.Baseline(), snap); len(findings) == 0 || why == "" {
		t.Errorf("findings %v, error %v, discontinuity %q", findings, err, why)
	}
}

func TestOperationsReportLedgerErrors(t *testing.T) {
	s := newOneExtentFixture(t, "", true)
	s.changeManager(func(m *fakemq.Manager) { m.Media = 101 })
	env := s.options(connect.Apply, "saved").Env
	unrecordable := new(record.Record{Targets: make([]record.Target, 1)}) // it has no ID
	if _, err := prune.Run(t.Context(), prune.Options{Env: env, Target: s.target, Record: unrecordable}); err == nil || len(s.manifestsOf(100)) == 0 {
		t.Errorf("a prune without a record: %v", err)
	}
	s.breakTable("audit_log")
	if s.saveDocument(env, "first") == nil {
		t.Error("a document counts as saved without a record")
	}
	if _, watch, err := env.Watch(t.Context(), s.target, true); err == nil {
		watch.Stop()
		t.Error("a watch starts without the holds")
	}
	env.Gate = connect.NewGate(connect.Apply, map[string]connect.Dialer{"QM1": s.hook.Dialer}) // shows the sidecar
	if env.WriteSidecar(t.Context(), s.target, nil) == nil {
		t.Error("the sidecar is written without the holds")
	}
}

type failedQuerier struct{}

func (failedQuerier) Query(context.Context, mq.Query) (mq.Response, error) {
	return mq.Response{}, fs.ErrPermission
}

func TestFileChecksThatCannotRun(t *testing.T) {
	ctx := t.Context()
	cache := querycache.New(failedQuerier{})
	j := testJob()
	if checkListedDirectory(ctx, cache, j.target, "/a/b") == nil {
		t.Error("an unreadable directory is accepted")
	}
	var files fileScope
	files.add(ctx, j, cache, sdk.Directory{Kind: sdk.ErrorsDirectory, Path: "/a/errors"})
	if len(files.findings) == 0 {
		t.Error("an unreadable directory is not reported")
	}

	r := newRunner(newOneExtentFixture(t, "", false).options(connect.Plan, "saved"))
	j.kinds = []sdk.Kind{sdk.KindSaveDocument}
	query := mq.Query{Language: mq.MQSC, QueueManager: "ORDERS", Text: "DISPLAY QMGR"}
	plan := sdk.Plan{Actions: []sdk.Action{{Kind: sdk.KindAlert}, {Kind: sdk.KindSaveDocument, Files: []sdk.File{{Name: "a"}, {Name: "b", Query: query}}}}}
	if _, err := r.completeFileActions(ctx, j, files, &plan, cache); err == nil {
		t.Error("a document is planned without its content")
	}
	defer r.stopPlugins()
	r.Plugins = inProcessStarter{failedPlugin{}}
	jobs, err := r.prepareJobs(ctx)
	if err != nil {
		t.Fatal(err)
	}
	j.task = jobs[0].task
	j.host.Tasks = []HostTask{{}, {Task: j.task, IsBinding: true}}
	plan.Actions = []sdk.Action{{Kind: sdk.KindDeleteFile}}
	if _, err := r.completeFileActions(ctx, j, files, &plan, cache); err == nil {
		t.Error("files are deleted without asking another task")
	}
}

type failedPlugin struct{ archiveAdapter }

func (failedPlugin) PlanRanges(context.Context, sdk.Request, mq.Querier, func(string)) (sdk.Plan, error) {
	return sdk.Plan{}, errors.New("injected")
}

func TestRecheckSurvivesTimeout(t *testing.T) {
	fixture := newJournalFixture(t, 1)
	fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
		faulty := newFaultyDialer(d)
		faulty.beforeQuery = func(int, mq.Query) error { return &mq.TimeoutError{} }
		return new(connect.Budget).Limit(faulty, mq.Target{})
	}
	rec, err := Recheck(t.Context(), fixture.options(connect.Plan, "conservative"), func(record.Record) bool { return true })
	if err != nil || rec.IsSuccess(rec.Targets[0]) {
		t.Errorf("got %+v, %v; want a failed task", rec, err)
	}
}
