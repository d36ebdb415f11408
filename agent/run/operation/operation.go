// Package operation provides what a run, a restore and a prune have in common: their
// environment, leases that are renewed in the background, the checks that the ledger can
// be trusted, and the comparison of segments with their copies.
package operation

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/progress"
)

// Env is the environment of one run, restore or prune.
type Env struct {
	ID   string // the operation's run ID in the ledger
	Host string // the host that this process runs on
	User string // the account of this process
	By   string // describes the host and process, for display

	// Gate connects to the targets. In plan mode it provides no writer.
	Gate connect.Gate
	// ConnectsForEachQuery makes Observe keep no connection open between two queries.
	ConnectsForEachQuery bool
	// Simulated names the targets that are simulated.
	Simulated []string
	// EstateOf returns the directory of a simulated target's estate, or "". It may be nil.
	EstateOf func(mq.Target) string
	// Machines names, for every configured target that is not read from a transcript, the
	// machine that has its log. Targets on one machine take turns with steps that need much space.
	Machines map[string]string
	// LoginFindings returns what the latest login to a target has shown about that login itself. It may be nil.
	LoginFindings func(mq.Target) []finding.Finding
	// OtherTargets may be nil. No target then counts as the standby of another.
	OtherTargets OtherTargets
	// SameLogs must be the one that answers the gate's queries about the history. It may be nil.
	SameLogs *SameLogs

	// Ledger may be nil; each operation documents whether it needs one.
	Ledger *ledger.Ledger
	// LeaseDuration is how long a lease lasts without renewal. The default is DefaultLeaseDuration.
	LeaseDuration time.Duration

	Stores     map[string]connect.Store // the settings that commands need, by store name
	Backends   map[string]store.Store   // the stores, by name
	ReadsStore StoreFilter
	// StoreUsers returns the targets that have segments in a store, or will have. It may be nil.
	StoreUsers func(ctx context.Context, store string) []string
	// StateStore has the documents of tasks without a store. It may be nil.
	StateStore *store.Documents
	// StateDir has the cache for the manifests of buckets. It may be empty.
	StateDir string

	Log          *slog.Logger
	Now          func() time.Time
	Clock        func(context.Context, mq.Target) (time.Time, error) // see AgentTime; may be nil
	ShowProgress progress.Func                                       // may be nil
}

// LastWatch returns the last watch of a target, or the zero value if there is none. It is for estimates,
// which are then only rougher.
func (e Env) LastWatch(ctx context.Context, target string) record.Watch {
	if e.Ledger == nil {
		return record.Watch{}
	}
	watch, _ := e.Ledger.Watch(ctx, target) // the check of the ledger reports damage
	return watch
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

// WithPromises returns the target with a RecoveryWindow that covers the promises in the ledger, and is not 0 if
// a good backup is noted. An observation of z/OS would otherwise read neither these nor the backup points.
func (e Env) WithPromises(ctx context.Context, target mq.Target) (mq.Target, error) {
	if !drivers.TraitsOf(target.Platform).ReadsLogOnDemand {
		return target, nil
	}
	longest, err := e.Ledger.LongestPromise(ctx, target.Name)
	target.RecoveryWindow = max(target.RecoveryWindow, longest)
	if err != nil || target.RecoveryWindow > 0 {
		return target, err
	}
	_, hasBackup, err := e.Ledger.LastBackup(ctx, target.Name, ledger.Sidecar{})
	if hasBackup {
		target.RecoveryWindow = time.Second
	}
	return target, err
}

// Owner returns the name under which the operation takes leases and changes holds.
func (e Env) Owner() string { return cmp.Or(e.By, e.Host, "mqhk") }

// ConnectionError reports that a target could not be reached.
type ConnectionError struct{ Err error }

func (e *ConnectionError) Error() string { return e.Err.Error() }

func (e *ConnectionError) Unwrap() error { return e.Err }

// ErrNoLedger means that an operation that must be recorded has no ledger.
var ErrNoLedger = errors.New("a ledger is required")

// ObserveTimeout limits an observation that is made between actions.
const ObserveTimeout = 10 * time.Minute

// Observe opens a read-only connection to a target and calls do with an empty query
// cache. It returns the error of do, or a [*ConnectionError]. After the latter, discard what do
// has concluded: the connection may have been lost halfway.
func (e Env) Observe(ctx context.Context, target mq.Target, do func(*querycache.Cache) error) (err error) {
	if e.ConnectsForEachQuery {
		return do(querycache.New(connectingQuerier{e.Gate, target}))
	}
	reader, err := e.Gate.Reader(ctx, target)
	if err != nil {
		return &ConnectionError{err}
	}
	defer func() {
		switch closeErr := reader.Close(); {
		case errors.Is(closeErr, connect.ErrUnreachable):
			err = &ConnectionError{fmt.Errorf("target %s: connecting: %w", target, closeErr)} // as the gate words it, so that reports group both
		case closeErr != nil:
			e.Log.Warn("closing the connection", "target", target.String(), "err", closeErr)
		}
	}()
	return do(querycache.New(reader))
}

// connectingQuerier opens a connection for each query.
type connectingQuerier struct {
	gate   connect.Gate
	target mq.Target
}

func (c connectingQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	reader, err := c.gate.Reader(ctx, c.target)
	if err != nil {
		return mq.Response{}, &ConnectionError{err}
	}
	defer reader.Close()
	return reader.Query(ctx, q)
}

// Snapshot observes the target's log over a new connection.
func (e Env) Snapshot(ctx context.Context, target mq.Target, retention platform.Retention) (snap snapshot.Snapshot, err error) {
	err = e.Observe(ctx, target, func(cache *querycache.Cache) (err error) {
		snap, err = snapshot.Take(ctx, cache.View(), target, retention)
		if err == nil {
			snap.ReadStartTime(ctx, cache.Latest(), target)
		}
		return err
	})
	return snap, err
}

// LogSpace returns the size and free space of the file system or ASP of a target's log.
func (e Env) LogSpace(ctx context.Context, target mq.Target) (space disk.Space, err error) {
	driver, ok := drivers.For(target).(platform.SpaceReader)
	if !ok {
		return space, errors.ErrUnsupported
	}
	err = e.Observe(ctx, target, func(cache *querycache.Cache) (err error) {
		space, err = driver.LogSpace(ctx, cache.View(), target)
		return err
	})
	return space, err
}

// Disks measures the disks of a target. It returns nil if the target cannot be reached.
func (e Env) Disks(ctx context.Context, target mq.Target) (disks disk.List) {
	driver, ok := drivers.For(target).(platform.SpaceReader)
	if !ok {
		return nil
	}
	err := e.Observe(ctx, target, func(cache *querycache.Cache) error {
		disks = driver.Disks(ctx, cache.View(), target)
		return nil
	})
	if err != nil {
		return nil
	}
	return disks
}

// NewRecord returns the initial record of a restore or prune that an operator started on
// one target. The argument task, such as "prune", is used as both the task name and the
// mode. The record has no observation time, so the operation does not satisfy the rule
// that the first run on a target is a dry run (see [ledger.Ledger.HasObserved]).
func (e Env) NewRecord(target mq.Target, task string) record.Record {
	unknown := record.Scenario{State: recovery.ReadinessUnknown.String()}
	t := record.Target{
		Name: target.Name, Platform: string(target.Platform), Policy: record.ManualPolicy, Task: task,
		Recovery: record.Recovery{Points: []record.Point{}, Readiness: record.Readiness{Restart: unknown, MediaRecovery: unknown, StartupDamage: unknown}},
		Segments: []record.Segment{}, Objects: []record.Object{}, Actions: []record.Action{},
		Findings: []finding.Finding{}, Unanswered: []string{},
	}
	return record.Record{Schema: record.Schema, Targets: []record.Target{t}, Run: record.Run{
		ID: e.ID, Mode: task, Host: e.Host, User: e.User, Started: e.Now().Format(time.RFC3339), Outcome: record.Unfinished,
		Simulated: e.Simulated, Plugins: []record.Plugin{},
	}}
}

// verifiedFor is how long a [LedgerCheck] relies on a successful verification. It is short,
// because a run may wait for hours while the database is restored from a backup.
const verifiedFor = 5 * time.Second

// LedgerCheck checks whether the ledger can be trusted. Once it has found the ledger
// damaged, it does not verify it again, so use a new LedgerCheck for each operation. The
// zero value is ready to use.
type LedgerCheck struct {
	mu         sync.Mutex
	damage     error     // wraps a *ledger.IntegrityError
	verifiedAt time.Time // end of the last successful verification
}

// Findings returns a finding if the ledger is damaged, because it may then lack holds and
// notes. It skips a target whose holds and notes do not come from the ledger, such as a
// transcript.
func (c *LedgerCheck) Findings(ctx context.Context, e Env, target mq.Target) ([]finding.Finding, error) {
	if !e.Gate.HasAgentState(target) || e.Ledger == nil {
		return nil, nil
	}
	err := c.verify(ctx, e)
	if errors.As(err, new(*ledger.IntegrityError)) {
		return []finding.Finding{finding.New(finding.LedgerBroken, "%s: %v", target.Name, err)}, nil
	}
	return nil, err
}

func (c *LedgerCheck) verify(ctx context.Context, e Env) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.damage != nil || time.Since(c.verifiedAt) < verifiedFor {
		return c.damage
	}
	err := e.Ledger.VerifyIncrementally(ctx)
	if err == nil {
		c.verifiedAt = time.Now()
	} else if errors.As(err, new(*ledger.IntegrityError)) {
		c.damage = err
	}
	return err
}

// CheckStore returns an error wrapping store.ErrMissing if the ledger shows that segments
// or documents were saved in the named store and their directory is gone. The zero target
// selects all targets. A store that was never used need not exist.
func CheckStore(ctx context.Context, l *ledger.Ledger, backends map[string]store.Store, name string, target mq.Target) error {
	catalog, ok := backends[name].(store.Catalog)
	// There is nothing to check if the store cannot be inspected, there is no ledger, or
	// the queue manager's directory exists.
	if !ok || l == nil || target.Name != "" && catalog.CheckExists(ctx, target.ManagerName()) == nil {
		return nil
	}
	targets, err := l.ArchivedTargets(ctx, name, target.Name)
	if err != nil {
		return err
	}
	for _, archived := range targets {
		if err := catalog.CheckExists(ctx, archived.ManagerName()); err != nil {
			return err
		}
	}
	return CheckDocuments(ctx, l, catalog.Documents(), target)
}

// CheckMounted returns an error wrapping store.ErrMissing if the named store is empty although
// this host has used it for any target. The first copy of a new target would otherwise fill
// the mount point, and be hidden by the next mount.
func (e Env) CheckMounted(ctx context.Context, name string, target mq.Target) error {
	catalog, ok := e.Backends[name].(store.Catalog)
	if !ok || e.Ledger == nil {
		return nil
	}
	missingErr := catalog.CheckExists(ctx, target.ManagerName())
	if !errors.Is(missingErr, store.ErrMissing) {
		return missingErr
	}
	// Read the ledger before the store. Another target may be writing the store's first copy,
	// which creates the directory before the ledger records its use.
	isUsed, err := e.hasUsedStore(ctx, name)
	if err != nil || !isUsed {
		return err
	}
	if err := catalog.CheckExists(ctx, ""); !errors.Is(err, store.ErrMissing) {
		return err
	}
	return missingErr
}

// hasUsedStore reports whether this host has saved a segment or a document in the named store.
func (e Env) hasUsedStore(ctx context.Context, name string) (bool, error) {
	withSegments, err := e.Ledger.ArchivedTargets(ctx, name, "")
	if err != nil {
		return false, err
	}
	withDocuments, err := e.Ledger.DocumentTargets(ctx, name, "")
	if err != nil {
		return false, err
	}
	for _, user := range slices.Concat(withSegments, withDocuments) {
		watch, err := e.Ledger.Watch(ctx, user.Name)
		if err != nil {
			return false, err
		}
		if !e.Ledger.IsShared() || watch.Host == e.Host { // another host may have its own directory
			return true, nil
		}
	}
	return false, nil
}

// errNoSidecar means that the connection has no sidecar file, as on z/OS or in a transcript.
var errNoSidecar = errors.New("the connection cannot read files")

// ReadSidecar reads the file beside the log of a queue manager. The result is empty if
// there is no such file.
func ReadSidecar(ctx context.Context, target mq.Querier, queueManager string) (ledger.Sidecar, error) {
	sidecar, _, err := readSidecar(ctx, target, queueManager)
	if errors.Is(err, errNoSidecar) {
		err = nil
	}
	return sidecar, err
}

func readSidecar(ctx context.Context, target mq.Querier, queueManager string) (sidecar ledger.Sidecar, content []byte, err error) {
	response, err := target.Query(ctx, mq.Query{Language: mq.Sidecar, QueueManager: queueManager, Text: connect.SidecarName})
	if errors.As(err, new(*mq.NoResponseError)) || errors.As(err, new(*mq.RefusedError)) {
		return sidecar, nil, errNoSidecar
	} else if err != nil {
		return sidecar, nil, fmt.Errorf("cannot read the holds and notes of other ledgers: %w", err)
	}
	sidecar, err = ledger.ParseSidecar(response.Body)
	if errors.As(err, new(*ledger.NewerSidecarError)) {
		return ledger.Sidecar{}, nil, fmt.Errorf("a newer mqhk has written the file %s beside the log (%w); "+
			"upgrade mqhk on this host, and keep the file, because it protects log", connect.SidecarName, err)
	}
	if err != nil {
		return ledger.Sidecar{}, nil, fmt.Errorf("the file %s beside the log is damaged (%.200s); check that this ledger has all holds and notes, then delete the file", connect.SidecarName, err.Error())
	}
	return sidecar, response.Body, nil
}

// fetchSidecar is like readSidecar, over a new connection.
func (e Env) fetchSidecar(ctx context.Context, target mq.Target) (sidecar ledger.Sidecar, content []byte, err error) {
	if !drivers.TraitsOf(target.Platform).HasFiles {
		return sidecar, nil, errNoSidecar
	}
	err = e.Observe(ctx, target, func(cache *querycache.Cache) (err error) {
		sidecar, content, err = readSidecar(ctx, cache.Source(), target.ManagerName())
		if err == nil { // the file is merged with the entries of those targets
			e.SameLogs.Find(ctx, cache.Source(), target)
		}
		return err
	})
	return sidecar, content, err
}

// AdoptSidecar copies the holds and notes of other ledgers into this one, so that they can
// be listed and ended here. An observation honours them either way, and reports a damaged
// ledger, so an error is only logged.
func (e Env) AdoptSidecar(ctx context.Context, target mq.Target, sidecar ledger.Sidecar) {
	if e.Ledger == nil || len(sidecar.Holds)+len(sidecar.Notes)+len(sidecar.Ended) == 0 {
		return
	}
	ctx = context.WithoutCancel(ctx)
	sameLog, err := e.SameLog(ctx, target.Name)
	if err == nil {
		err = e.Ledger.Adopt(ctx, target.Name, sidecar, sameLog...)
	}
	if err != nil {
		e.Log.Debug("cannot adopt the holds and notes of other ledgers", "target", target.Name, "err", err)
	}
}

// FetchAndAdoptSidecar is [Env.AdoptSidecar] for the file as it is now. It does nothing if the file
// cannot be read, which the next observation reports.
func (e Env) FetchAndAdoptSidecar(ctx context.Context, target mq.Target) {
	sidecar, _, _ := e.fetchSidecar(ctx, target)
	e.AdoptSidecar(ctx, target, sidecar)
}

// WriteSidecar brings the file beside the target's log up to date with the ledger. It also
// applies update, unless that is nil. It needs a gate in apply mode, and does nothing on
// z/OS or for a transcript.
func (e Env) WriteSidecar(ctx context.Context, target mq.Target, update func(*ledger.Sidecar)) error {
	if err := e.writeSidecar(ctx, target, update); !errors.Is(err, errNoSidecar) {
		return err
	}
	return nil
}

// ShareEntries is [Env.WriteSidecar] for a new hold or note. It also reports whether the file has the entry.
func (e Env) ShareEntries(ctx context.Context, target mq.Target) (isShared bool, _ error) {
	err := e.writeSidecar(ctx, target, nil)
	if errors.Is(err, errNoSidecar) {
		return false, nil
	}
	return err == nil, err
}

func (e Env) writeSidecar(ctx context.Context, target mq.Target, update func(*ledger.Sidecar)) error {
	sidecar, old, err := e.fetchSidecar(ctx, target)
	if err != nil {
		return err
	}
	sameLog, err := e.SameLog(ctx, target.Name)
	if err != nil {
		return err
	}
	targets := append([]string{target.Name}, sameLog...)
	newer, err := e.Ledger.WrittenAfter(ctx, sidecar.Stamp, targets...)
	if err == nil && !newer.IsZero() { // another command may have written the file just now
		sidecar, old, err = e.fetchSidecar(ctx, target)
	}
	if err != nil {
		return err
	}
	showsRestore := sidecar.Stamp.IsOlderThan(newer)
	// On IBM i, restoring the data brings back an older file. The hold that precedes such
	// a recovery saves the entries here, and lifting it writes them again.
	e.AdoptSidecar(ctx, target, sidecar)
	loss, err := e.Ledger.Loss(ctx, targets...)
	if err != nil {
		return err
	}
	sidecar.Loss = sidecar.Loss.Merge(loss, time.Time{})
	if update != nil {
		update(&sidecar)
	}
	sidecar, err = e.MergeSidecar(ctx, target.Name, sidecar)
	if err != nil {
		return err
	}
	now, err := e.AgentTime(ctx, target)
	if err != nil {
		return err
	}
	content, err := sidecar.Encode(now)
	if err != nil || bytes.Equal(content, old) || old == nil && ledger.IsEmptySidecar(content) {
		return err
	}
	// A file that shows a restore of the log keeps its stamp, until an apply has recorded that restore.
	isStamped := sidecar.Lineage != "" && (!showsRestore || sidecar.Stamp == ledger.Stamp{})
	if isStamped {
		sidecar.Stamp = sidecar.Stamp.Next(now)
	}
	content, err = sidecar.Encode(now)
	if err != nil {
		return err
	}
	writer, err := e.Gate.Writer(ctx, target, drivers.For(target))
	if err != nil {
		return err
	}
	if err := errors.Join(writer.WriteSidecar(ctx, target.ManagerName(), content), writer.Close()); err != nil {
		return err
	}
	if isStamped && e.Ledger != nil {
		if err := e.Ledger.RecordStamp(context.WithoutCancel(ctx), target.Name, sidecar.Stamp); err != nil {
			e.Log.Debug("cannot record the stamp of the file beside the log", "target", target.Name, "err", err) // the run reports the ledger
		}
	}
	return nil
}

// NotShared returns the warning for an error from [Env.WriteSidecar].
func NotShared(err error) string {
	return fmt.Sprintf("%s beside the log is not up to date, so another instance, or a host with another ledger, may ignore holds and notes until an apply here succeeds in writing it: %v", connect.SidecarName, err)
}
