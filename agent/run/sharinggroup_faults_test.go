package run

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/cfbackup"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// faultySystem takes the place of z/OSMF. It runs no command that changes something.
type faultySystem struct {
	connect.SubmitTransport
	unreachable mq.Language  // queries in this language fail
	submit      func() error // returns the error of each command
	cancelErr   error
	cancels     int
}

func (s *faultySystem) Reader(ctx context.Context) (connect.Reader, error) {
	reader, err := s.SubmitTransport.Reader(ctx)
	return unreachableReader{reader, s.unreachable}, err
}

func (s *faultySystem) OpenSubmitter(context.Context) (connect.Submitter, error) { return s, nil }
func (s *faultySystem) CancelJobs(context.Context) error                         { s.cancels++; return s.cancelErr }
func (s *faultySystem) Close() error                                             { return nil }

func (s *faultySystem) Submit(context.Context, sdk.Command) (mq.Response, error) {
	return mq.Response{}, s.submit()
}

type unreachableReader struct {
	connect.Reader
	unreachable mq.Language
}

func (r unreachableReader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language == r.unreachable {
		return mq.Response{}, errors.New("connection refused")
	}
	return r.Reader.Query(ctx, q)
}

func TestLostConnectionIsNotLostData(t *testing.T) {
	t.Parallel()
	fixture := newGroupFixture(t, 0)
	for _, language := range []mq.Language{mq.Job, mq.IDCAMS} { // the BSDS, the catalog
		fixture.system = &faultySystem{unreachable: language}
		got := fixture.run(connect.Plan, "delete").Targets[0]
		if outlook := got.Recovery.Readiness; outlook.MediaRecovery.State != "unknown" || outlook.Restart.State == "impossible" || len(got.Actions) > 0 {
			t.Errorf("%s: outlook %+v, %d actions", language, outlook, len(got.Actions))
		}
		for i, f := range got.Findings {
			if (i == 0 || f.Severity == finding.Critical) && (f.Code != finding.NoResponse || !strings.Contains(f.Message, "connection refused")) {
				t.Errorf("%s: finding %d is %+v", language, i, f)
			}
		}
	}
}

// The first run leaves a job in the input queue. Its intent stays open until the job has
// been canceled.
func TestQueuedJobIsCanceled(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"delete", "migrate"} {
		fixture := newGroupFixture(t, 0)
		system := &faultySystem{submit: func() error { return &connect.TimeoutError{Err: context.DeadlineExceeded} }}
		fixture.system = system
		fixture.run(connect.Apply, policy)
		system.submit = func() error { return connect.ErrNotSent }
		for i, cancelErr := range []error{errors.New("job JOB00042 may still run"), nil} {
			system.cancelErr = cancelErr
			text := findingText(fixture.run(connect.Apply, policy).Targets[0], finding.OutcomeUnknown)
			open, err := fixture.ledger.OpenIntents(t.Context(), "QSG1")
			fixture.must(err)
			if mayRun := cancelErr != nil; system.cancels != i+1 || strings.Contains(text, "JOB00042") != mayRun || len(open) > 0 != mayRun {
				t.Errorf("%s, cancel error %v: %d cancels, %d open intents, finding %q", policy, cancelErr, system.cancels, len(open), text)
			}
		}
	}
}

// After its commands, a task observes again. A finding is resolved only if that look was complete.
func TestMissingDataResolvesNothing(t *testing.T) {
	testrun.Integration(t)
	for _, code := range []finding.Code{finding.CheckSkipped, finding.NoResponse, finding.NotChecked, finding.ResponseInvalid} {
		fixture := newGroupFixture(t, 0)
		next := sdk.Plan{
			Findings: []finding.Finding{finding.New(finding.BackupLate, "late").WithSeverity(finding.Critical)},
			Actions:  []sdk.Action{{ID: "1", Kind: sdk.KindCommand, Command: sdk.Command{Language: mq.MQSC, QueueManager: "QMBK", Text: "BACKUP CFSTRUCT(APP1) CMDSCOPE(QMBK)"}}},
		}
		opts := fixture.options(connect.Apply, "backup")
		opts.Plugins = inProcessStarter{unconfirmedPlugin{groupPlugin{plugin: cfbackup.Plugin{}, editPlan: func(plan *sdk.Plan) {
			*plan = next
			next = sdk.Plan{Findings: []finding.Finding{finding.New(code, "later").WithSeverity(finding.Warning)}}
		}}}}
		rec, err := Run(t.Context(), opts)
		fixture.must(err)
		if got := rec.Targets[0]; hasCriticalFinding(got) == (code == finding.CheckSkipped) {
			t.Errorf("after %s: %s", code, allMessages(got))
		}
	}
}

type unconfirmedPlugin struct{ groupPlugin }

func (unconfirmedPlugin) Confirms() bool { return false }

// A migration can take long, so the next is checked on a new snapshot.
func TestMigrationNeedsRecentSnapshot(t *testing.T) {
	t.Parallel()
	fixture := newGroupFixture(t, 0)
	var offset atomic.Int64
	submitted := 0
	fixture.system = &faultySystem{}
	fixture.system.submit = func() error {
		submitted++
		offset.Add(int64(perform.MaxSnapshotAge))
		fixture.system.unreachable = mq.IDCAMS
		return nil
	}
	opts := fixture.options(connect.Apply, "migrate")
	opts.Now = func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
	rec, err := Run(t.Context(), opts)
	fixture.must(err)
	if planned := len(rec.Targets[0].Actions); submitted != 1 || planned < 2 {
		t.Errorf("%d of %d migrations were submitted, although the catalog could not be read after the first", submitted, planned)
	}
}

func (g *groupFixture) claimLease(task string) (release func()) {
	lease, err := g.ledger.Claim(g.t.Context(), ledger.ScheduledRun{Target: "QSG1", Task: task, Holder: "another", TTL: time.Hour})
	g.must(err)
	return func() { g.must(lease.Release(g.t.Context(), record.Done)) }
}

// A backup cancels the job that a failed clean-up has left, but no job while a clean-up runs.
func TestBackupCancelsOnlyAbandonedJobs(t *testing.T) {
	t.Parallel()
	fixture := newGroupFixture(t, 0)
	fixture.system = &faultySystem{submit: func() error { return &connect.TimeoutError{} }}
	fixture.run(connect.Apply, "delete")
	release := fixture.claimLease(operation.ApplyTask)
	opts := fixture.options(connect.Apply, "backup")
	opts.Plugins = inProcessStarter{unconfirmedPlugin{groupPlugin{plugin: cfbackup.Plugin{}}}}
	for wantCancels := range 2 {
		opts.ID += "a"
		rec, err := Run(t.Context(), opts)
		fixture.must(err)
		if len(rec.Targets) != 1 || fixture.system.cancels != wantCancels {
			t.Errorf("%d tasks and %d cancels, want 1 and %d", len(rec.Targets), fixture.system.cancels, wantCancels)
		}
		if wantCancels == 0 {
			release()
		}
	}
}

// The job that an earlier clean-up has left is canceled first, because it could start during the wait.
func TestCleanUpWaitsForBackup(t *testing.T) {
	t.Parallel()
	fixture := newGroupFixture(t, 0)
	submitted := 0
	fixture.system = &faultySystem{submit: func() error {
		submitted++
		return &connect.TimeoutError{}
	}}
	fixture.run(connect.Apply, "delete")
	release := fixture.claimLease(operation.CommandTask)
	polls := 0
	opts := fixture.options(connect.Apply, "delete")
	opts.After = func(time.Duration) <-chan time.Time {
		if submitted != 1 || fixture.system.cancels != 1 {
			t.Errorf("during the backup: %d jobs and %d cancels, want 1 and 1", submitted, fixture.system.cancels)
		}
		polls++
		if polls == 3 {
			release()
		}
		return time.After(0)
	}
	_, err := Run(t.Context(), opts)
	fixture.must(err)
	if polls != 3 || submitted != 2 {
		t.Errorf("%d polls and %d jobs, want 3 and 2", polls, submitted)
	}
}

// Other targets can keep a run busy for hours, even if the group has no clean-up.
func TestBackupLeaseEndsWithItsTask(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	fixture := newGroupFixture(t, 0)
	for _, mode := range []connect.Mode{connect.Plan, connect.Apply} {
		if released := fixture.run(mode, "backup").Run.Released; len(released) != 1 || released[0].Task != "backup/structures" {
			t.Errorf("mode %v: got %+v", mode, released)
		}
	}
}
