package run

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/agent/run/internal/copycheck"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/restoreroom"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/store/dirstore"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Archiving the later extents takes long, or the clock is set back meanwhile.
func TestFirstCopyOfLongRunIsReadAgain(t *testing.T) {
	const later = 100 + store.MaxConcurrentPuts // the first that is not copied together with extent 100
	for _, shift := range []time.Duration{time.Hour, -time.Hour} {
		s := newExtentFixture(t, fakemq.Manager{Name: "QM1", First: 100, Current: later + 1, Restart: later + 1, Media: 100})
		s.run(connect.Plan, "fast-startup")
		var offset atomic.Int64
		s.hook.before = func(op string, id recovery.SegmentID) {
			if op == opSave && id.Name == mq.ExtentName(later) {
				s.corruptExtentCopy(100)
				offset.Store(int64(shift))
			}
		}
		opts := s.options(connect.Apply, "fast-startup")
		opts.Now = func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
		_, err := Run(t.Context(), opts)
		s.must(err)
		s.checkExtents(100, later+1)
	}
}

// withDecoyStores adds an external and an empty store on each side of "vault".
func (s *extentFixture) withDecoyStores(opts Options) Options {
	s.t.Helper()
	for _, prefix := range []string{"a-", "z-"} {
		empty, err := dirstore.New(dirstore.Config{Name: prefix + "new", Path: filepath.Join(s.t.TempDir(), "new"), SameFilesystem: true})
		s.must(err)
		opts.Backends[prefix+"new"] = empty
		opts.Backends[prefix+"external"] = store.NewExternal(prefix + "external")
	}
	return opts
}

func TestStoreAmongOthers(t *testing.T) {
	s := newOneExtentFixture(t, "", false)
	s.apply("fast-startup")
	ctx := t.Context()
	env := s.withDecoyStores(s.options(connect.Apply, "saved")).Env

	pruner, _ := s.store.Pruner()
	s.must(pruner.Mark(ctx, env.StoredCopies(ctx, s.target)[0].Copy, s.now()))
	decisions, err := prune.Run(ctx, prune.Options{Env: env, Target: s.target})
	if err != nil || len(decisions) != 1 || decisions[0].Step != prune.Unmark {
		t.Errorf("the needed copy keeps its mark: %v, %v", decisions, err)
	}

	qmid := s.manager().ID
	s.changeManager(func(m *fakemq.Manager) { m.ID = "QM1_2020-01-01_00.00.00" })
	s.must(s.saveDocument(env, "another"))
	s.changeManager(func(m *fakemq.Manager) { m.ID = qmid })
	s.must(s.saveDocument(env, "first"))
	s.must(s.saveDocument(env, "second"))
	documents := s.store.(store.Catalog).Documents()
	pruner, _ = documents.Pruner()
	for entry, err := range documents.Entries(ctx, "QM1") {
		s.must(err)
		s.must(pruner.Mark(ctx, entry.Copy, s.now()))
	}
	marked := len(documents.Retired(ctx, "QM1"))
	s.must(env.UnmarkDocuments(ctx, s.target, []string{"a-external", "a-new", "vault", "z-new"}))
	if left := len(documents.Retired(ctx, "QM1")); marked != 3 || left != 1 {
		t.Errorf("%d of %d documents keep their marks, want only that of the namesake", left, marked)
	}

	s.must(os.RemoveAll(s.storeDir))
	if _, err := (AgentState{Ledger: s.ledger, Stores: env.Backends}).Query(ctx, mq.Query{Language: mq.Store, QueueManager: "QM1"}); err == nil {
		t.Error("a plan is not told of the missing store")
	}
	if _, err := restore.Run(ctx, restore.Options{Env: env, Target: s.target, Segments: []string{"S0000100.LOG"}}); !errors.Is(err, store.ErrMissing) {
		t.Errorf("restore without the store: %v", err)
	}
	if _, err := prune.Retire(ctx, prune.Options{Env: env, Target: s.target}); !errors.Is(err, store.ErrMissing) {
		t.Errorf("retirement without the store: %v", err)
	}
	if err := s.saveDocument(env, "third"); !errors.Is(err, store.ErrMissing) {
		t.Errorf("document without the store: %v", err)
	}
}

func (s *extentFixture) saveDocument(env operation.Env, name string) error {
	document := operation.Document{Target: s.target, Store: "vault", Name: name, QMID: s.manager().ID}
	_, err := env.SaveDocument(s.t.Context(), document, func(add func(sdk.File, io.Reader) error) error {
		return add(sdk.File{Name: "a", Bytes: int64(len(name)), Modified: s.now()}, strings.NewReader(name))
	})
	return err
}

func TestEachTaskReportsDamagedCopy(t *testing.T) {
	s := newOneExtentFixture(t, "", true)
	s.corruptExtentCopy(100)
	r := newRunner(s.options(connect.Plan, "saved"))
	j := r.jobs()[0]
	inApply := r.copyChecker(j)
	inApply.Gate = connect.NewGate(connect.Apply, nil) // it selects all needed copies, however recently they were read
	overdue := inApply.ToRead(t.Context(), s.takeSnapshot(), r.StoredCopies(t.Context(), s.target))
	results := []result{{}, {job: j, copies: overdue}, {job: j, copies: overdue}, {copies: &copycheck.Needed{}}}
	r.readOverdueCopies(t.Context(), results)
	for i, res := range results {
		res.record = account.Build(res.facts)
		if hasFinding(res.record, finding.CopyDamaged) != (res.copies == overdue) {
			t.Errorf("task %d: %v", i, res.record.Findings)
		}
	}
}

func TestEachStoreReportsUntrustedCopies(t *testing.T) {
	s := newOneExtentFixture(t, "", true)
	r := newRunner(s.options(connect.Plan, "saved"))
	entry := r.StoredCopies(t.Context(), s.target)[0]
	for _, name := range []string{"attic", "vault"} {
		entry.Copy.Store = name
		r.Backends[name] = listedStore{entries: []store.Entry{entry, {Copy: entry.Copy, Unauthenticated: true}, {Copy: entry.Copy, Problem: store.ErrAltered}}}
	}
	if got := r.copyChecker(r.jobs()[0]).Findings(t.Context(), s.takeSnapshot()); len(got) != 4 {
		t.Errorf("got %v, want two findings for each store", got)
	}
}

func TestRestoreOfSeveralArgumentsAndGaps(t *testing.T) {
	s := newArchivedExtentFixture(t)
	sums := s.extentChecksums(100, 114)
	for _, n := range []int{100, 101, 103, 104, 106, 109, 111, 116, 118} {
		s.must(os.Remove(s.extentPath(n)))
	}
	check := func(want string, names ...string) {
		t.Helper()
		results, err := s.restoreFor(connect.Apply, anyRecovery, names...)
		if got := formatRestored(results); got != want || (err != nil) != (want == "") {
			t.Errorf("%v: got %q, %v; want %q", names, got, err, want)
		}
	}
	check("118 failed, 116 failed, 111 done, 109 done")
	check("", "S0000106.LOG", "S0000099.LOG", "S0000100.LOG")
	s.changeManager(func(m *fakemq.Manager) { m.ID = "QM1_2026-05-11_11.11.11" })
	s.storeCopy(s.takeSnapshot(), "later", 102, []byte("of the new log"))
	check("", "S0000106.LOG@"+sums[100])
	s.must(os.Remove(s.extentPath(102)))
	check("104 done, 103 done, 102 done, 101 done, 100 done", "S0000100.LOG@"+sums[100]+"..S0000102.LOG", "S0000103.LOG@"+sums[103]+"..S0000104.LOG")
	if s.extentChecksums(102, 102)[102] != sums[102] {
		t.Error("the range has an extent of another log")
	}
}

// On a clone, each wanted extent is judged, not only the newest.
func TestRestoreAfterDivergence(t *testing.T) {
	s := newArchivedExtentFixture(t)
	s.storeCopy(s.takeSnapshot(), "of a clone", 115, make([]byte, 8192))
	sum := s.extentChecksums(110, 110)[110]
	s.must(os.Remove(s.extentPath(110)))
	for _, names := range [][]string{nil, {"S0000110.LOG..S0000112.LOG"}} {
		if _, err := s.restoreFor(connect.Apply, anyRecovery, names...); !errors.Is(err, restore.ErrOtherLog) {
			t.Errorf("%v: got %v", names, err)
		}
	}
	if results, err := s.restoreFor(connect.Apply, anyRecovery, "S0000110.LOG@"+sum, "S0000111.LOG"); formatRestored(results) != "111 skipped, 110 done" {
		t.Errorf("by checksum: got %v, %v", results, err)
	}
}

func TestSecondTargetAppearsDuringApply(t *testing.T) {
	s := newOneExtentFixture(t, "", true)
	s.hook.before = func(string, recovery.SegmentID) {
		location, err := s.ledger.LogLocation(t.Context(), "QM1")
		s.must(err)
		location.Target = "TWIN"
		s.must(s.ledger.RecordLogLocation(t.Context(), location))
	}
	opts := s.options(connect.Apply, "fast-startup")
	opts.Machines = map[string]string{"QM1": "here", "TWIN": "here"}
	_, err := Run(t.Context(), opts)
	s.must(err)
	s.checkExtents(100, 101)
}

func TestNamesakeAmongOtherTargets(t *testing.T) {
	s := newOneExtentFixture(t, "", false)
	s.apply("fast-startup")
	env := s.options(connect.Plan, "saved").Env
	env.Machines = map[string]string{"QM1": "", "A": "", "B": "", "C": ""}
	snap := s.takeSnapshot()
	for name, incarnation := range map[string]string{"QM1": "qmid=1", "A": "qmid=2", "B": snap.Inventories[0].Incarnation, "C": "qmid=3"} {
		s.must(s.ledger.RecordLogLocation(t.Context(), ledger.LogLocation{Target: name, Path: "/" + name, RealPath: "/" + name, Incarnation: incarnation}))
	}
	if findings, err := env.CheckLocation(t.Context(), s.target, snap); len(findings) == 0 {
		t.Errorf("QM1 may take the QMID of B: %v", err)
	}
	env.ID = s.manifestsOf(100)[0].Run
	s.must(s.saveDocument(env, "first"))
	decisions, err := prune.Retire(t.Context(), prune.Options{Env: env, Target: s.target})
	if len(decisions) != 2 || slices.ContainsFunc(decisions, func(d prune.Decision) bool { return !strings.HasPrefix(d.Reason, "target B") }) {
		t.Errorf("the retirement ignores B: %v, %v", decisions, err)
	}
	for _, kind := range []ledger.NoteKind{ledger.Saved, ledger.DataBackup, ledger.Saved} {
		s.addNote(kind, 100)
	}
	if _, err := prune.Retire(t.Context(), prune.Options{Env: env, Target: s.target}); !errors.Is(err, prune.ErrStillNeeded) {
		t.Errorf("the retirement ignores the backup: %v", err)
	}
}

// One dependency that is dropped is enough to keep an action from running.
func TestEachDependencyCounts(t *testing.T) {
	segment := recovery.SegmentID{Name: "kept"}
	actions := []sdk.Action{
		{ID: "a"}, {ID: "b", Kind: sdk.KindDelete, Segment: segment}, {ID: "c"},
		{ID: "d", DependsOn: []string{"a", "b", "c"}}, {ID: "e", DependsOn: []string{"d"}},
	}
	for name, drop := range map[string]func(*sdk.Plan){
		"file is kept": func(p *sdk.Plan) {
			p.Actions[1] = sdk.Action{ID: "b", Kind: sdk.KindDeleteFile, Files: []sdk.File{{Name: "kept"}}}
			restrictFileDeletes(p, nil)
		},
		"an older segment is not saved": func(p *sdk.Plan) {
			p.Decision.Managers = []recovery.ManagerDecision{{}, {
				Inventory: recovery.Inventory{Ordered: true, Segments: []recovery.Segment{{ID: recovery.SegmentID{Name: "older"}}, {ID: segment}}},
				Verdicts:  []recovery.Verdict{{Kind: recovery.ArchiveDelete}, {Kind: recovery.Delete}},
			}}
			r := runner{Stores: map[string]connect.Store{"": {Kind: "external"}}}
			r.storeChecker(testJob()).RetainUncopied(p)
		},
	} {
		plan := sdk.Plan{Actions: slices.Clone(actions)}
		drop(&plan)
		if len(plan.Actions) != 2 {
			t.Errorf("%s: %d actions remain, want a and c", name, len(plan.Actions))
		}
	}
}

func TestSavedPlanOfSeveralTargetsAndMembers(t *testing.T) {
	var jobs []job
	var saved planfile.Plan
	for _, name := range []string{"A", "B", "C"} {
		j := testJob()
		j.target.Name = name
		jobs = append(jobs, j)
		checked := guard.Result{Plan: sdk.Plan{Actions: make([]sdk.Action, 1), Decision: recovery.Decision{Managers: make([]recovery.ManagerDecision, 2)}}}
		if name == "A" {
			checked = checked.Block(finding.Finding{})
		}
		if task := savedTask(j, record.Plugin{}, checked, record.Target{Name: name, Policy: j.policy.Name, Task: j.task.Name}); task != nil {
			saved.Tasks = append(saved.Tasks, *task)
		}
	}
	r := newRunner(Options{SavedPlan: &saved})
	selected, err := r.selectSavedJobs(jobs)
	if len(selected) != 2 {
		t.Fatalf("%d jobs, %v", len(selected), err)
	}
	for _, j := range selected {
		if j.target.Name != j.saved.Target || len(j.saved.Logs) != 2 {
			t.Errorf("%s has the task %+v", j.target.Name, *j.saved)
		}
	}
}

func TestOneTaskPreventsRetry(t *testing.T) {
	unreachable := record.Target{Failure: record.FailedConnection, Actions: []record.Action{{Outcome: sdk.Planned}, {Outcome: sdk.Skipped}}}
	attempted := record.Target{Failure: record.FailedConnection, Actions: []record.Action{{Outcome: sdk.Skipped}, {Outcome: sdk.Unknown}}}
	rejected := record.Target{Failure: failureKind(&operation.ConnectionError{Err: connect.ErrAuthentication})}
	for i, task := range []record.Target{unreachable, attempted, rejected} {
		if got := Retryable(record.Record{Targets: []record.Target{unreachable, task, unreachable}}, nil); got != (i == 0) {
			t.Errorf("case %d: got %t", i, got)
		}
	}
}

func TestLockedTargetHidesNoOther(t *testing.T) {
	s := newOneExtentFixture(t, "", false)
	r := newRunner(s.options(connect.Apply, "saved"))
	lease, err := r.AcquireLease(t.Context(), ledger.ScheduledRun{Target: "QM1", Task: operation.RestoreTask})
	s.must(err)
	_, err = r.LockTarget(t.Context(), "QM1", operation.ApplyTask, "saved")
	results := []result{{job: job{lease: lease}, record: record.Target{Failure: failureKind(err)}}, {record: record.Target{Error: "down"}}, {record: record.Target{Error: "full"}}}
	if rest, skipped := r.skipLockedTargets(t.Context(), results); len(rest) != 2 || len(skipped) != 1 {
		t.Errorf("%d jobs remain and %d are skipped, want 2 and 1", len(rest), len(skipped))
	}
}

// A store is missing if the directory of any queue manager that has used it is.
func TestEachUserOfStoreCounts(t *testing.T) {
	var s *extentFixture
	byName := map[string]*extentFixture{}
	for _, name := range []string{"QM1", "QM2", "QM3"} {
		next := newExtentFixture(t, fakemq.Manager{Name: name, First: 100, Current: 101, Restart: 101, Media: 100})
		if s != nil {
			next.must(next.ledger.Close())
			next.ledger = s.ledger
			next.store = s.store
			next.storeDir = s.storeDir
		}
		s = next
		byName[name] = s
		s.apply("fast-startup")
	}
	env := s.options(connect.Apply, "saved").Env
	s.must(operation.CheckStore(t.Context(), s.ledger, env.Backends, "vault", mq.Target{}))
	s.must(os.RemoveAll(filepath.Join(s.storeDir, "QM2.qm")))
	if err := operation.CheckStore(t.Context(), s.ledger, env.Backends, "vault", mq.Target{}); !errors.Is(err, store.ErrMissing) {
		t.Errorf("got %v", err)
	}
	if err := byName["QM2"].saveDocument(env, "first"); !errors.Is(err, store.ErrMissing) {
		t.Errorf("saving a document: %v", err)
	}
}

func TestHoldOfAnyNeighborCounts(t *testing.T) {
	s := newOneExtentFixture(t, "", false)
	r := newRunner(s.options(connect.Apply, "saved"))
	j := job{host: SharedHost{Targets: []mq.Target{{Name: "A"}, {Name: "B"}, {Name: "C"}}}}
	watched, watch, err := r.Watch(t.Context(), s.target, true, j.host.Targets...)
	s.must(err)
	defer watch.Stop()
	_, err = s.ledger.AddHold(t.Context(), ledger.Hold{Target: "B", Reason: "audit", By: "ann"})
	s.must(err)
	watch.Check(watched)
	if operation.StopRequested(watched) == nil {
		t.Error("a running apply goes on")
	}
	save := sdk.Action{ID: "save", Kind: sdk.KindSaveDocument, Files: []sdk.File{{Name: "a"}}, Keep: sdk.Keep{Versions: 1}}
	plan := sdk.Plan{Actions: []sdk.Action{save, save, {Kind: sdk.KindDeleteFile, Files: []sdk.File{{Name: "b"}, {Name: "c"}}}}}
	s.must(r.checkFileDeletes(t.Context(), j, fileScope{}, &plan, querycache.New(failedQuerier{})))
	if slices.ContainsFunc(plan.Actions, func(a sdk.Action) bool { return isFileDelete(a) || a.Keep.Versions > 0 }) {
		t.Errorf("the plan deletes files or versions: %+v", plan.Actions)
	}
}

func TestEachRecoveryNeedsRoom(t *testing.T) {
	s := newOneExtentFixture(t, "", true)
	s.must(os.Remove(s.extentPath(100)))
	stored := record.Scenario{InStore: 1, First: "S0000100.LOG"}
	got := record.Readiness{MediaRecovery: stored, StartupDamage: stored}
	_, got = restoreroom.Check("QM1", got, s.takeSnapshot(), nil, func() (disk.Space, error) { return disk.Space{Size: 1}, nil })
	if got.MediaRecovery.State != "impossible" || got.StartupDamage.State != "impossible" {
		t.Errorf("got %+v", got)
	}
}

func TestEachStepOfSavedPlanMustFit(t *testing.T) {
	plan := sdk.Plan{Space: &sdk.SpacePlan{}, Actions: slices.Repeat([]sdk.Action{{Kind: sdk.KindArchive}, {Kind: sdk.KindDelete}}, 2)}
	plan.Space.Decision.ArchiveRest.Segments = 1
	for fitting := range 3 {
		plan.Space.Decision.Archive.Segments = fitting
		if why := noLongerFits(plan); (why == "") != (fitting == 2) {
			t.Errorf("%d of 2 copies fit: %q", fitting, why)
		}
	}
}

func TestEachUsedStoreIsRecorded(t *testing.T) {
	r := runner{StoreAccess: []record.Store{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
	snap := snapshotOf(recovery.Inventory{}, recovery.Inventory{Copies: []recovery.Copy{{Store: "b"}, {Store: "c"}}})
	if got := r.storesOf(testJob(), snap, guard.Result{}); len(got) != 2 {
		t.Errorf("got %v", got)
	}
}

func TestReadBackOfEachMember(t *testing.T) {
	for _, member := range []string{"QM01", "QMBK"} {
		g := newGroupFixture(t, 0)
		for _, name := range g.cataloguedLogs() {
			if strings.Contains(name, member) {
				g.removeDataSet(name)
			}
		}
		snap, err := g.options(connect.Apply, "backup").Snapshot(t.Context(), g.target, platform.Retention{})
		g.must(err)
		got := account.NewReadBack(g.target, record.Guarantee{MediaRecovery: "immediate"}, snap.Inventories)
		if !finding.Has(got.Findings, finding.GuaranteeViolated) {
			t.Errorf("%s has lost its logs: %+v", member, got)
		}
	}
}

func TestEachEndedHoldIsReported(t *testing.T) {
	s := newOneExtentFixture(t, "", false)
	for _, reason := range []string{"first", "second"} {
		_, err := s.ledger.AddHold(t.Context(), ledger.Hold{Target: "QM1", Reason: reason, By: "ann"})
		s.must(err)
	}
	sidecar, err := s.ledger.Merge(t.Context(), "QM1", ledger.Sidecar{})
	s.must(err)
	other := newOneExtentFixture(t, "", false).ledger
	s.must(other.Adopt(t.Context(), "QM1", sidecar))
	holds, err := other.Holds(t.Context(), "QM1")
	s.must(err)
	for _, h := range holds {
		s.must(other.LiftHold(t.Context(), h.ID, "bob"))
	}
	sidecar, err = other.Merge(t.Context(), "QM1", sidecar)
	s.must(err)
	results := []result{{record: record.Target{Name: "A"}}, {record: record.Target{Name: "QM1"}}}
	newRunner(s.options(connect.Plan, "saved")).warnOfEndings(t.Context(), s.target, sidecar, results)
	if got := findingText(results[1].record, finding.EndedElsewhere); !strings.Contains(got, "first") || !strings.Contains(got, "second") {
		t.Errorf("got %q", got)
	}
}
