package perform_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/internal/secondopinion"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/ibmidriver"
	"github.com/mqhk/mqhk/agent/platform/multidriver"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/store/dirstore"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/multisim"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// site is a simulated queue manager whose log has three parts of several segments each: log that
// nothing needs, log that only a media recovery needs, and log from the restart point on.
type site struct {
	t      *testing.T
	target mq.Target
	env    operation.Env
	// restart and media are the indexes of the recovery points in segments, before any delete.
	segments       []recovery.SegmentID
	restart, media int
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newSite(t *testing.T, p mq.Platform) *site {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "estate")
	createEstate(t, dir, p)
	stateDir := filepath.Join(t.TempDir(), "state")
	must(t, os.Mkdir(stateDir, 0o700))
	l, err := ledger.Open(t.Context(), stateDir, ledger.Options{})
	must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	vault, err := dirstore.New(dirstore.Config{Name: "vault", Path: filepath.Join(t.TempDir(), "vault"), SameFilesystem: true})
	must(t, err)

	transport := simconn.NewEstates().Transport(dir, "ORDERS")
	dialer := multidriver.Dial(transport)
	if p == mq.IBMi {
		dialer = ibmidriver.Dial(transport)
	}
	backends := map[string]store.Store{"vault": vault}
	dialer = connect.WithAgentState(dialer, run.AgentState{Ledger: l, Stores: backends})
	s := &site{t: t, target: mq.Target{Name: "ORDERS", Platform: p, Zone: "UTC"}}
	s.env = operation.Env{
		ID: "run", Host: "here", Ledger: l, Backends: backends, Log: slog.New(slog.DiscardHandler), Now: time.Now,
		Gate:   connect.NewGate(connect.Apply, map[string]connect.Dialer{"ORDERS": dialer}),
		Stores: map[string]connect.Store{"vault": {Kind: "directory", Library: "MQVAULT"}},
	}

	inventory := s.observe().Inventories[0]
	for i, segment := range inventory.Segments {
		s.segments = append(s.segments, segment.ID)
		for _, r := range inventory.Required {
			if r.Name == segment.ID.Name && r.Kind == recovery.Restart {
				s.restart = i
			}
			if r.Name == segment.ID.Name && r.Kind == recovery.Media {
				s.media = i
			}
		}
	}
	if len(inventory.Findings) > 0 {
		t.Fatalf("the site is not healthy: %v", inventory.Findings)
	}
	if s.media < 3 || s.restart < s.media+3 {
		t.Fatalf("the recovery points are in segments %d and %d, which is too close for the test", s.media, s.restart)
	}
	return s
}

func createEstate(t *testing.T, dir string, p mq.Platform) {
	t.Helper()
	ctx := t.Context()
	estate, err := sim.Create(ctx, dir, sim.Settings{Zone: "UTC", Start: time.Date(2026, 6, 1, 8, 0, 0, 0, time.UTC), NoSync: true})
	must(t, err)
	var spec sim.Spec = sim.IBMi{Name: "ORDERS", Threshold: 64}
	if p == mq.Multiplatforms {
		log := multisim.LogSettings{Type: mqini.Linear, Management: mqini.Manual, Primary: 3, Secondary: 2, FilePages: 64}
		spec = sim.Multi{Name: "ORDERS", Log: log}
	}
	must(t, estate.Add(ctx, spec))
	profile, err := workload.BundledProfile("office")
	must(t, err)
	profile.Messages.Persistent = 700
	must(t, estate.SetWorkload("ORDERS", profile, 7))
	_, err = estate.Advance(ctx, 6*time.Hour, nil)
	must(t, err)
	if p == mq.Multiplatforms {
		_, err = estate.Control(ctx, "ORDERS", []string{"rcdmqimg", "-m", "ORDERS", "-l", "-t", "all", "*"}, nil)
		must(t, err)
	} else {
		for _, command := range []string{"CRTLIB LIB(MQVAULT)", "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS)"} {
			_, err = estate.CL(ctx, "ORDERS", estate.NewJob(), command)
			must(t, err)
		}
	}
	_, err = estate.Advance(ctx, 20*time.Hour, nil)
	must(t, err)
	if p == mq.Multiplatforms { // a unit of work keeps the restart point before the current extent
		_, err = estate.InjectFault(ctx, "ORDERS", "open-unit", "SYSTEM.DEFAULT.LOCAL.QUEUE")
		must(t, err)
		_, err = estate.Advance(ctx, 3*time.Hour, nil)
		must(t, err)
	}
	must(t, estate.Close(ctx))
}

// observe returns a correct snapshot.
func (s *site) observe() snapshot.Snapshot {
	s.t.Helper()
	snap, err := s.env.Snapshot(s.t.Context(), s.target, platform.Retention{})
	must(s.t, err)
	return snap
}

// A fault makes a snapshot wrong, as a mistake in the parsers or in the rule would.
type fault func(*snapshot.Snapshot)

// withVerdicts returns the fault of a rule that gives the first n segments a verdict, whatever needs them.
func withVerdicts(n int, kind recovery.VerdictKind) fault {
	return func(snap *snapshot.Snapshot) {
		inventories := snap.Inventories
		snap.Decider = func(r platform.Retention) recovery.Decision {
			decision := recovery.Decide(inventories, r.Rule)
			for i, segment := range inventories[0].Segments {
				verdict := recovery.Verdict{Kind: recovery.Keep}
				if i < n && segment.State != recovery.Absent {
					verdict = recovery.Verdict{Kind: kind, Explanation: "a wrong reason"}
				}
				if verdict.Kind == recovery.ArchiveDelete && snap.HasCopy(segment.ID) {
					verdict.Kind = recovery.Delete
				}
				decision.Managers[0].Verdicts[i] = verdict
			}
			return decision
		}
	}
}

// apply plans from snapshots with the fault, has the guard check the plan on such snapshots too, and
// performs it. It returns the error of the performer.
func (s *site) apply(strategy recovery.Strategy, f fault, kinds ...sdk.Kind) error {
	t := s.t
	t.Helper()
	observe := func(context.Context) (snapshot.Snapshot, error) {
		snap := s.observe()
		f(&snap)
		return snap, nil
	}
	task := guard.Task{
		Strategy: strategy, Store: "vault", Allow: policies.Capabilities{{Kind: policies.AllowArchive}, {Kind: policies.AllowDelete}},
		Target: s.target, Driver: drivers.For(s.target), Declared: []sdk.Kind{sdk.KindArchive, sdk.KindDelete},
		Constraints: []guard.Constraint{{Rule: recovery.RetentionRule{Strategy: strategy, Unsaved: recovery.DeleteUnsaved}}},
	}
	snap, _ := observe(t.Context())
	plan := sdk.Plan{Decision: snap.Decide(task.Constraints[0].Retention())}
	for _, kind := range kinds {
		for i, segment := range snap.Inventories[0].Segments {
			verdict := plan.Decision.Managers[0].Verdicts[i].Kind
			object := filepath.Join(snap.Directory, segment.ID.Name)
			action := sdk.Action{ID: fmt.Sprint(kind, i), Kind: kind, Object: object, Segment: segment.ID, Fingerprint: segment.Fingerprint}
			if kind == sdk.KindArchive {
				action.Store = "vault"
			}
			if verdict == recovery.ArchiveDelete || verdict == recovery.Delete && kind == sdk.KindDelete {
				plan.Actions = append(plan.Actions, action)
			}
		}
	}
	checked := guard.Check(task, guard.Proposal{Plan: plan, Snapshot: snap}, guard.Tally{})
	if checked.IsBlocked() {
		t.Fatalf("the guard must not see the fault, but it refuses: %v", checked.Refusals)
	}

	ctx, lock, err := s.env.Lock(t.Context(), s.target, operation.ApplyTask, "test", true)
	must(t, err)
	defer lock.Unlock(ctx, record.Done)
	performer := perform.New(perform.Config{Env: s.env, Task: task, Lock: lock, Removed: new(guard.Tally), Started: time.Now()})
	defer performer.Disconnect()
	performer.SetObserver(observe)
	ready := func(context.Context, snapshot.Snapshot, connect.Writer) error { return nil }
	_, err = performer.Perform(ctx, perform.Round{Approved: checked.Approved, Ready: ready})
	return err
}

// check fails unless exactly the first n segments are gone. If the plan had more, err must be the
// second opinion's refusal of the next segment.
func (s *site) check(err error, n, planned int) {
	s.t.Helper()
	snap := s.observe()
	for i, id := range s.segments {
		if _, exists := snap.Segment(id); exists != (i >= n) {
			s.t.Fatalf("%s exists: %v; want the first %d segments deleted; the error was: %v", id, exists, n, err)
		}
	}
	if n == planned {
		must(s.t, err)
		return
	}
	stop, ok := errors.AsType[*guard.StopError](err)
	if !ok || stop.Object != finding.SecondOpinion || stop.Severity != finding.Critical {
		s.t.Fatalf("got %v, want a critical refusal by the second opinion", err)
	}
	if !strings.Contains(stop.Remedy, "bug in mqhk") { // the names are in order, so no delete by hand is safe
		s.t.Errorf("the remedy is %q, want a bug report", stop.Remedy)
	}
	for _, want := range []string{s.segments[n].Name, "a wrong reason", "The second opinion refuses"} {
		if !strings.Contains(stop.Message, want) {
			s.t.Errorf("%q does not contain %q", stop.Message, want)
		}
	}
}

func forEachPlatform(t *testing.T, test func(*testing.T, mq.Platform)) {
	for _, p := range []mq.Platform{mq.Multiplatforms, mq.IBMi} {
		t.Run(string(p), func(t *testing.T) {
			t.Parallel()
			test(t, p)
		})
	}
}

// The rule deletes up to a point before, at or after each recovery point, with or without copies.
func TestWrongVerdictsDeleteNoNeededLog(t *testing.T) {
	testrun.Integration(t)
	forEachPlatform(t, func(t *testing.T, p mq.Platform) {
		points := newSite(t, p)
		for _, strategy := range []recovery.Strategy{recovery.Conservative, recovery.FastStartup, recovery.Aggressive} {
			for _, kind := range []recovery.VerdictKind{recovery.Delete, recovery.ArchiveDelete} {
				for _, planned := range []int{points.media, points.media + 1, points.restart, points.restart + 1} {
					t.Run(fmt.Sprint(strategy, " ", kind, " ", planned), func(t *testing.T) {
						s := newSite(t, p)
						limit := s.media
						if kind == recovery.ArchiveDelete && strategy != recovery.Conservative {
							limit = s.restart
							if p == mq.IBMi { // aggressive moves the receivers for a restart to the store too
								limit = planned
							}
						}
						err := s.apply(strategy, withVerdicts(planned, kind), sdk.KindArchive, sdk.KindDelete)
						s.check(err, min(planned, limit), planned)
					})
				}
			}
		}
	})
}

// A copy from an earlier run covers a segment only once it has been read back, even if the rule
// does not know that the segment is needed.
func TestCopyOfEarlierRunIsReadBack(t *testing.T) {
	forEachPlatform(t, func(t *testing.T, p mq.Platform) {
		s := newSite(t, p)
		planned := s.media + 2
		must(t, s.apply(recovery.FastStartup, withVerdicts(planned, recovery.ArchiveDelete), sdk.KindArchive))
		damaged, _ := s.observe().VerifiedCopy(s.segments[s.media+1])
		s.env.Backends["vault"] = damagedStore{s.env.Backends["vault"], damaged.Segment}

		err := s.apply(recovery.FastStartup, withVerdicts(planned, recovery.Delete), sdk.KindDelete)
		if stop, ok := errors.AsType[*guard.StopError](err); !ok || stop.Code != finding.CopyDamaged {
			t.Errorf("got %v, want a finding about the damaged copy", err)
		}
		s.check(nil, s.media+1, s.media+1)
	})
}

// damagedStore is a store in which the copy of one segment cannot be read back.
type damagedStore struct {
	store.Store
	damaged recovery.SegmentID
}

func (d damagedStore) Verify(ctx context.Context, c recovery.Copy) error {
	if c.Segment == d.damaged {
		return errors.New("the checksum differs")
	}
	return d.Store.Verify(ctx, c)
}

// With ten asterisks in AMQJRNINF, even a receiver that the rule finds unneeded goes only with a copy.
func TestAsterisksRequireCopies(t *testing.T) {
	s := newSite(t, mq.IBMi)
	must(t, s.apply(recovery.FastStartup, withVerdicts(2, recovery.ArchiveDelete), sdk.KindArchive))
	err := s.apply(recovery.FastStartup, func(snap *snapshot.Snapshot) {
		withVerdicts(3, recovery.Delete)(snap)
		snap.SecondOpinion = secondopinion.IBMi([]byte("**********QMORDERS  20260601140535123"))
	}, sdk.KindDelete)
	s.check(err, 2, 3)
}

// The rule overlooks a hold. One that has expired by the agent's clock for the target keeps nothing.
func TestWrongVerdictsDeleteNoHeldLog(t *testing.T) {
	agentTime := time.Date(2040, 1, 1, 0, 0, 0, 0, time.UTC)
	forEachPlatform(t, func(t *testing.T, p mq.Platform) {
		for _, test := range []struct {
			first       int // the index of the hold's segment; -1 for none
			until       time.Time
			wantDeleted int
		}{{-1, time.Time{}, 0}, {2, time.Time{}, 2}, {1, agentTime.Add(time.Second), 1}, {-1, agentTime, 3}} {
			s := newSite(t, p)
			s.env.Clock = func(context.Context, mq.Target) (time.Time, error) { return agentTime, nil }
			hold := ledger.Hold{Target: "ORDERS", Reason: "a support case", Since: agentTime.Add(-time.Hour), Until: test.until}
			if test.first >= 0 {
				hold.Segment = s.segments[test.first].Name
			}
			_, err := s.env.Ledger.AddHold(t.Context(), hold)
			must(t, err)
			err = s.apply(recovery.Conservative, withVerdicts(3, recovery.Delete), sdk.KindDelete)
			s.check(err, test.wantDeleted, 3)
		}
	})
}

// A hold that is added between the guard's last snapshot and the delete is no bug to report.
func TestNewHoldIsRequestToStop(t *testing.T) {
	s := newSite(t, mq.Multiplatforms)
	snapshots := 0
	err := s.apply(recovery.Conservative, func(*snapshot.Snapshot) {
		snapshots++
		if snapshots == 2 { // the first is that of the plan
			_, err := s.env.Ledger.AddHold(t.Context(), ledger.Hold{Target: "ORDERS", Reason: "a support case"})
			must(t, err)
		}
	}, sdk.KindDelete)
	if _, ok := errors.AsType[*operation.StopRequest](err); !ok {
		t.Errorf("got %v, want a request to stop", err)
	}
	s.check(nil, 0, 0)
}
