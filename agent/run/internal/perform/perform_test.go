package perform

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/logtest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

var baseJournal = logtest.Journal{From: 1, To: 9, Restart: 6, Media: 3}

func snapshotOf(inv recovery.Inventory) snapshot.Snapshot {
	return snapshot.New(platform.Snapshot{Inventories: []recovery.Inventory{inv}})
}

// fixture is a performer without a writer, so any change to the target panics. Its snapshots show
// log, or fail with observeErr.
type fixture struct {
	*Performer
	round      *observedLog
	now        time.Time
	log        snapshot.Snapshot
	observeErr error
	snapshots  int
}

func newFixture() *fixture {
	f := &fixture{now: time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC), log: snapshotOf(baseJournal.Inventory())}
	target := mq.Target{Name: "ORDERS", Platform: mq.IBMi}
	task := guard.Task{Target: target, Driver: drivers.For(target), Constraints: make([]guard.Constraint, 1)}
	env := operation.Env{ID: "run", Log: slog.New(slog.DiscardHandler), Now: func() time.Time { return f.now }, Backends: map[string]store.Store{"vault": nil}}
	f.Performer = New(Config{Env: env, Task: task, Removed: new(guard.Tally)})
	f.target.snapshot = func(context.Context) (snapshot.Snapshot, error) {
		f.snapshots++
		return f.log, f.observeErr
	}
	f.round = f.observer.follow(guard.Check(task, guard.Proposal{Snapshot: f.log}, guard.Tally{}).Approved)
	return f
}

// A new snapshot is taken after an action, after a minute, and if the clock was set back, which
// makes the age of the old one unknown.
func TestSnapshotIsRenewed(t *testing.T) {
	for _, test := range []struct {
		elapsed    time.Duration
		hasChanged bool
		want       int
	}{
		{0, false, 1}, {MaxSnapshotAge - time.Second, false, 1}, {MaxSnapshotAge, false, 2},
		{0, true, 2}, {-time.Second, false, 2}, {-time.Hour, false, 2},
	} {
		f := newFixture()
		for i, want := range []int{1, test.want, test.want} {
			if _, err := f.round.current(t.Context()); err != nil || f.snapshots != want {
				t.Errorf("%+v: %d snapshots after call %d, want %d: %v", test, f.snapshots, i+1, want, err)
			}
			if i > 0 {
				continue
			}
			f.now = f.now.Add(test.elapsed)
			if test.hasChanged {
				f.round.noteChange()
			}
		}
	}
}

// After a snapshot has failed, or has shown another log, nothing is decided on the one before.
func TestFailedSnapshotStopsRound(t *testing.T) {
	recreated := baseJournal.Inventory()
	recreated.Incarnation = "QMORDERS/OTHER"
	for want, change := range map[string]func(*fixture){
		"the connection broke":               func(f *fixture) { f.observeErr = errors.New("the connection broke") },
		"the identity of ORDERS has changed": func(f *fixture) { f.log = snapshotOf(recreated) },
	} {
		f := newFixture()
		if _, err := f.round.current(t.Context()); err != nil {
			t.Fatal(err)
		}
		change(f)
		nextRound := f.observer.follow(guard.Check(f.target.Task, guard.Proposal{Snapshot: f.log}, guard.Tally{}).Approved)
		for i, source := range []checkerSource{f.round.refresh, f.round.cached, f.round.recent, nextRound.current} {
			checker, err := source(t.Context())
			if stop, ok := errors.AsType[*guard.StopError](err); checker != nil || !ok || stop.Code != finding.RunStopped || !strings.Contains(stop.Message, want) {
				t.Errorf("call %d: got %v, want a stop because %s", i+1, err, want)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := f.round.current(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("with a canceled context: %v", err)
		}
	}
}

// The state of a round changes while the recovery points move forward, and must then not move back.
func TestLogIsComparedWithLatestSnapshot(t *testing.T) {
	f := newFixture()
	first := f.log
	f.log = snapshotOf(logtest.Journal{From: 1, To: 9, Restart: 8, Media: 5}.Inventory())
	if _, err := f.round.refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	f.log = first
	if _, err := f.round.refresh(t.Context()); err == nil {
		t.Error("the recovery points may move back")
	}
}

func TestUnobservedSegmentIsNotGone(t *testing.T) {
	f := newFixture()
	gone := guard.Removal{ID: logtest.ReceiverID(99)}
	incomplete := snapshotOf(recovery.Inventory{Findings: []finding.Finding{{BlocksDeletion: true, Message: "no listing"}}})
	foreign := f.log
	foreign.Foreign = map[string]bool{gone.ID.Name: true}
	if !isMarkedArchived(f.log, gone.ID) || isMarkedArchived(incomplete, gone.ID) || isMarkedArchived(foreign, gone.ID) {
		t.Error("only a segment that is known to be gone counts as marked")
	}
	f.observeErr = errors.New("the connection broke")
	if results := f.segments.observeOutcomes(t.Context(), f.round, []guard.Removal{gone}, "", false); results[0].State != sdk.Unknown {
		t.Errorf("unconfirmed delete: %+v", results)
	}
}

func TestArchiveRejectsChangedOrUnknownSegment(t *testing.T) {
	f := newFixture()
	first := f.log.Inventories[0].Segments[0]
	for _, action := range []sdk.Action{
		{Segment: first.ID, Fingerprint: first.Fingerprint + " and again", Store: "vault"},
		{Segment: logtest.ReceiverID(999), Store: "vault"},
	} {
		if got := f.segments.archiveOne(t.Context(), f.log, action, 0, nil); got.State != sdk.Failed || !strings.Contains(got.Evidence, "not the segment that was planned") {
			t.Errorf("got %+v", got)
		}
	}
}

// A process can be suspended between an intent and its action, so the lease is checked again
// before a command or an archive action.
func TestActionsRequireLease(t *testing.T) {
	f := newFixture()
	l, err := ledger.Open(t.Context(), filepath.Join(t.TempDir(), "state"), ledger.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	f.target.Env.Ledger = l
	lease, err := f.target.Env.LockTarget(t.Context(), "ORDERS", operation.ApplyTask, "policy")
	if err != nil {
		t.Fatal(err)
	}
	f.target.Env.ReleaseLease(t.Context(), lease, record.Done)
	f.target.Lock = &operation.Lock{Lease: lease}

	first := f.log.Inventories[0].Segments[0]
	command, err := f.commands.sendAndConfirm(t.Context(), sentCommand{})
	if err != nil {
		t.Fatal(err)
	}
	for _, got := range []Result{
		command,
		f.segments.archiveOne(t.Context(), f.log, sdk.Action{Segment: first.ID, Fingerprint: first.Fingerprint, Store: "vault"}, 0, nil),
	} {
		if got.State != sdk.Failed || !strings.Contains(got.Evidence, ledger.ErrLeaseLost.Error()) {
			t.Errorf("got %+v", got)
		}
	}
}

// A new receiver may have the name of a deleted one, but not its fingerprint.
func TestReadBackIgnoresReusedName(t *testing.T) {
	f := newFixture()
	first := f.log.Inventories[0].Segments[0]
	for fingerprint, want := range map[string]int{first.Fingerprint: 0, first.Fingerprint + " and again": 1} {
		f.segments.deleted = []sdk.Action{{Segment: first.ID, Fingerprint: fingerprint}}
		got, err := f.ReadBack(t.Context())
		if err != nil || len(got.StillListed) != 1-want {
			t.Errorf("fingerprint %q: got %+v, %v", fingerprint, got, err)
		}
	}
}

func TestEachDependencyCounts(t *testing.T) {
	actions := []sdk.Action{{ID: "a"}, {ID: "b"}, {ID: "c"}, {ID: "d", DependsOn: []string{"a", "b", "c"}}, {ID: "e", DependsOn: []string{"withheld"}}}
	s := newSchedule(newFixture().target, actions)
	s.add(0, resultf(sdk.Done, "done"))
	s.add(2, resultf(sdk.Done, "done"))
	if s.isReady(3) || !s.isReady(3, 1) || s.isReady(4) {
		t.Error("an action is ready only if all its dependencies have succeeded, or are assumed to")
	}
	s.add(1, resultf(sdk.Unknown, "timeout"))
	if s.isReady(3, 1) || s.state(guard.Step{Action: 3}) != sdk.Skipped {
		t.Errorf("after a failure: %+v", s.outcomes[3])
	}
}

// A range is deleted in batches, and its results are kept as ranges too. An action can depend on any
// of its deletes.
func TestScheduleOfRange(t *testing.T) {
	const count = deletesPerSync + 10
	actions := []sdk.Action{
		{ID: "delete-1", Kind: sdk.KindDelete, Range: make([]sdk.RangeMember, count)},
		{ID: "images", Kind: sdk.KindCommand, DependsOn: []string{"delete-1030"}},
		{ID: "early", Kind: sdk.KindCommand, DependsOn: []string{"delete-1024"}},
	}
	s := newSchedule(newFixture().target, actions)
	for _, step := range s.readyDeletes(0, 2) {
		s.add(step.Action, resultf(sdk.Done, "done"))
	}
	rest := s.readyDeletes(0, 2)
	if len(rest) != 10 || rest[0].Offset != deletesPerSync || s.isReady(1) || !s.isPending(1) {
		t.Fatalf("the second batch is %v, and the command has the outcome %v", rest, s.outcomes[1])
	}
	s.add(0, resultf(sdk.Failed, "refused"))
	s.skip(0, notAttempted("stopped"))
	if s.isReady(1) || s.isPending(1) || !s.isReady(2) || len(s.outcomes[0]) != 3 {
		t.Errorf("outcomes %v", s.outcomes)
	}
	for offset, want := range map[int]sdk.State{0: sdk.Done, deletesPerSync - 1: sdk.Done, deletesPerSync: sdk.Failed, count - 1: sdk.Skipped, count: ""} {
		if got, _ := s.outcomes[0].At(offset); got.State != want {
			t.Errorf("delete %d is %q, want %q", offset, got.State, want)
		}
	}
}

// The read-back looks for exactly the segments of a range that were deleted.
func TestDonePartsOfRange(t *testing.T) {
	action := sdk.Action{ID: "delete-1", Segment: recovery.SegmentID{Name: "a"}, Fingerprint: "A"}
	for name := range strings.FieldsSeq("a b c d e f") {
		action.Range = append(action.Range, sdk.RangeMember{Name: name, Fingerprint: strings.ToUpper(name)})
	}
	done := resultf(sdk.Done, "done")
	outcome := Outcome{{done, 1}, {resultf(sdk.Unknown, "timeout"), 2}, {done, 2}, {notAttempted("stopped"), 1}}
	var got []string
	for part := range sdk.Singles(outcome.done(action)) {
		got = append(got, part.Segment.Name+part.Fingerprint)
	}
	if want := "aA dD eE"; strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

// fakeWriter notes what it is asked to discard.
type fakeWriter struct {
	connect.Writer
	discarded []recovery.SegmentID
}

func (w *fakeWriter) Discard(_ context.Context, id recovery.SegmentID, _ connect.Store) error {
	w.discarded = append(w.discarded, id)
	return nil
}

func TestQueuedJobIsCanceledAmongOtherIntents(t *testing.T) {
	f := newFixture()
	writer := new(fakeWriter)
	f.target.writer = writer
	f.target.Task.Driver = drivers.For(mq.Target{Platform: mq.ZOS})
	open := []sdk.Action{{Kind: sdk.KindCommand}, {Kind: sdk.KindDelete, Segment: logtest.ReceiverID(1)}, {Kind: sdk.KindCommand}}
	if err := f.segments.cancelQueuedJobs(t.Context(), open); err != nil || len(writer.discarded) != 1 {
		t.Errorf("discarded %v, %v", writer.discarded, err)
	}
}

func TestJobSizeFollowsSpeed(t *testing.T) {
	now := time.Now()
	s := newSegments(&target{})
	s.Env.Now = func() time.Time { return now }
	for _, job := range []struct{ size, seconds, wantNext int }{
		{3, 90, 6}, {6, 90, 12}, {12, 91, 24}, {24, 92, 48}, {48, 95, 50}, // a long wait for an initiator
		{1, 8, 50},               // the last log of a member
		{50, 758, 4}, {4, 68, 4}, // 15 seconds for each data set
		{4, 300, 1}, {1, 300, 2}, {2, 300, 4}, {4, 300, 8}, // the wait has become longer
	} {
		s.resizeJobs(job.size, now.Add(-time.Duration(job.seconds)*time.Second))
		if s.jobSize != job.wantNext {
			t.Errorf("after %+v: got %d", job, s.jobSize)
		}
	}
}

func TestJobLastsWhileLeaseIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, renewedFor := range []time.Duration{7 * time.Minute, 2 * time.Hour} {
			start := time.Now()
			ctx, cancel := leasedContext(t.Context(), time.Hour, func() time.Duration { return min(2*time.Minute, renewedFor-time.Since(start)) })
			<-ctx.Done()
			cancel()
			if got := time.Since(start); got != min(renewedFor, time.Hour) {
				t.Errorf("with a lease for %s, the job ended after %s", renewedFor, got)
			}
		}
	})
}

func TestStoppedRunDoesNotLeaveJobQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		run, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		ctx, cancel := leasedContext(run, time.Hour, func() time.Duration { return 2 * time.Minute })
		defer cancel()
		<-ctx.Done()
		if got := time.Since(start); got != 4*time.Minute {
			t.Errorf("the job ended after %s, want 4m", got)
		}
	})
}
