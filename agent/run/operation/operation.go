// Package operation provides what a run, a restore and a prune have in common: their
// environment, leases that are renewed in the background, the checks that the ledger can
// be trusted, and the comparison of segments with their copies.
package operation

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/progress"
)

// Env is the environment of one run, restore or prune.
type Env struct {
	ID   string // the operation's run ID in the ledger
	Host string // the host that this process runs on
	By   string // describes the host and process, for display

	// Gate connects to the targets. In plan mode it provides no writer.
	Gate connect.Gate
	// Simulated names the targets that are simulated.
	Simulated []string

	// Ledger may be nil; each operation documents whether it needs one.
	Ledger *ledger.Ledger
	// LeaseDuration defaults to DefaultLeaseDuration.
	LeaseDuration time.Duration

	Stores   map[string]connect.Store // the settings that commands need, by store name
	Backends map[string]store.Store   // the stores, by name

	Log          *slog.Logger
	Now          func() time.Time
	Clock        func(context.Context, mq.Target) (time.Time, error) // see AgentTime; may be nil
	ShowProgress progress.Func                                       // may be nil
}

// AgentTime returns the time by which holds expire, grace periods end and verifications
// age. It is the time on this machine or, for a simulated target, the estate's. It is
// never the target's own clock, which can jump.
func (e Env) AgentTime(ctx context.Context, target mq.Target) (time.Time, error) {
	if e.Clock == nil {
		return e.Now(), nil
	}
	return e.Clock(ctx, target)
}

// Owner returns the name under which the operation takes leases and changes holds.
func (e Env) Owner() string { return cmp.Or(e.By, e.Host, "mqhk") }

// The outcomes of an operation, and of a task on a target.
const (
	Planned     = "planned"     // a dry run completed
	Applied     = "done"        // all actions succeeded
	Partial     = "partial"     // some actions did not succeed, or a finding is critical
	Failed      = "failed"      // a plugin or a connection failed
	Interrupted = "interrupted" // a signal or a timeout stopped the operation
	Skipped     = "skipped"     // all tasks were locked by other agents
)

// ConnectionError reports that a target could not be reached.
type ConnectionError struct{ Err error }

func (e *ConnectionError) Error() string { return e.Err.Error() }

func (e *ConnectionError) Unwrap() error { return e.Err }

// ErrNoLedger means that an operation that must be recorded has no ledger.
var ErrNoLedger = errors.New("a ledger is required")

// Observe opens a read-only connection to a target and calls do with an empty query
// cache.
func (e Env) Observe(ctx context.Context, target mq.Target, do func(*querycache.Cache)) error {
	reader, err := e.Gate.Reader(ctx, target)
	if err != nil {
		return &ConnectionError{err}
	}
	defer func() {
		if err := reader.Close(); err != nil {
			e.Log.Warn("closing the connection", "target", target.String(), "err", err)
		}
	}()
	do(querycache.New(reader))
	return nil
}

// LogSpace returns the size and free space of the file system or ASP of a target's log.
func (e Env) LogSpace(ctx context.Context, target mq.Target) (space observe.PoolSpace, err error) {
	driver, ok := drivers.For(target).(platform.SpaceReader)
	if !ok {
		return space, errors.ErrUnsupported
	}
	connectErr := e.Observe(ctx, target, func(cache *querycache.Cache) { space, err = driver.LogSpace(ctx, cache.View(), target) })
	return space, errors.Join(connectErr, err)
}

// ManualPolicy is the policy name in the record of a command such as restore.
const ManualPolicy = "by hand"

// NewRecord returns the initial record of a restore or prune that an operator started on
// one target. The argument task, such as "prune", is used as both the task name and the
// mode. The record has no observation time, so the operation does not satisfy the rule
// that the first run on a target is a dry run (see [ledger.Ledger.HasObserved]).
func (e Env) NewRecord(target mq.Target, task string) record.Record {
	unknown := record.Scenario{Ready: recovery.ReadinessUnknown.String()}
	t := record.Target{
		Name: target.Name, Platform: string(target.Platform), Policy: ManualPolicy, Task: task,
		Recovery: record.Recovery{Needs: []record.Point{}, Readiness: record.Readiness{Restart: unknown, MediaRecovery: unknown, StartupDamage: unknown}},
		Segments: []record.Segment{}, Objects: []record.Object{}, Actions: []record.Action{},
		Findings: []finding.Finding{}, Unanswered: []string{},
	}
	return record.Record{Schema: record.Schema, Targets: []record.Target{t}, Run: record.Run{
		ID: e.ID, Mode: task, Host: e.Host, Started: e.Now().Format(time.RFC3339), Outcome: ledger.Unfinished,
		Simulated: e.Simulated, Plugins: []record.Plugin{},
	}}
}
