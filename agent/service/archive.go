package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// CopyFilter selects archived copies of segments in the stores.
type CopyFilter struct {
	Source           // where the patterns in Targets are looked up
	Targets []string // name patterns; if empty, all queue managers that have copies in the stores
	Store   string   // name of a store; if empty, all that the targets read
}

// openStores starts an operation that reads the stores. It needs no target.
func (s *Service) openStores(ctx context.Context, filter CopyFilter, flags openFlags) (sess *Session, err error) {
	if len(filter.Targets) > 0 {
		sess, err = s.open(ctx, filter.selecting(filter.Targets...), flags)
	} else {
		sess, err = s.open(ctx, Selection{}, flags|noTargets)
		if err == nil {
			sess.targets.list = []mq.Target{{}} // the zero target selects all copies
		}
	}
	if err != nil {
		return sess, err
	}
	if filter.Store == storeadmin.StateStoreName {
		sess.namedStore = filter.Store
		return sess, nil
	}
	if err := sess.selectStore(filter.Store); err != nil {
		sess.close()
		return nil, err
	}
	return sess, nil
}

// stores returns the session's stores and ledger, for its targets.
func (s *Session) stores() storeadmin.Stores {
	return storeadmin.Stores{
		ByName: s.state.Stores, Reads: s.readsAnythingIn, State: s.state.StateStore, BackupStores: s.backupStores,
		Ledger: s.state.Ledger, Targets: s.targets.list, Log: s.Log, Progress: s.Hooks.Progress,
	}
}

func (s *Session) backupStores(targetName string) []string {
	target, ok := s.Config.Target(targetName)
	if !ok {
		return nil
	}
	var names []string
	for _, task := range tasksOn(target.Target, SitePolicies(s.Config)...) {
		if task.BacksUp() {
			names = append(names, task.Store)
		}
	}
	return names
}

// StoreNames returns the names of the stores that can be listed, including the state store.
func (s *Session) StoreNames() []string { return s.stores().Names() }

// StoreContents lists a store. It needs the ledger, and does not connect to the target.
func (s *Session) StoreContents(ctx context.Context, storeName, targetName string) storeadmin.Contents {
	target := mq.Target{Name: targetName}
	if i := slices.IndexFunc(s.targets.all, func(t mq.Target) bool { return t.Name == targetName }); i >= 0 {
		target = s.targets.all[i]
	}
	ctx = store.Remember(ctx, store.CacheConfig{StateDir: s.dirForCache(s.state.Ledger)}) // the dashboard asks again and again
	return s.stores().Contents(ctx, storeName, target)
}

// selectStore takes the value of --store, which must be empty or name a configured store.
func (s *Session) selectStore(name string) error {
	s.namedStore = name
	if _, ok := s.state.Stores[name]; ok || name == "" {
		return nil
	}
	if omitted := s.Config.OmittedStore; omitted != nil {
		return InvalidErrorf("--store %q cannot be used: %v", name, omitted)
	}
	return InvalidErrorf("--store %q cannot be used: it is not in the configuration", name)
}

// ListCopies lists copies with the result of their last verification.
func (s *Service) ListCopies(ctx context.Context, filter CopyFilter) (storeadmin.CopyList, error) {
	sess, err := s.openStores(ctx, filter, optionalLedger)
	if err != nil {
		return storeadmin.CopyList{}, err
	}
	defer sess.close()
	list := sess.stores().List(ctx, filter.Store)
	return list, ctx.Err()
}

// VerifyCopies reads each copy in full and compares it with its manifest. Failures appear in
// [Service.Status] until a later verification succeeds.
func (s *Service) VerifyCopies(ctx context.Context, filter CopyFilter) (storeadmin.CopyList, error) {
	sess, err := s.openStores(ctx, filter, optionalLedger)
	if err != nil {
		return storeadmin.CopyList{}, err
	}
	defer sess.close()
	list, err := sess.stores().VerifyOnRequest(sess.forVerification(ctx), filter.Store)
	if err == nil {
		s.recordResult(ctx, sess.verificationResult(list, filter.Store))
	}
	return list, err
}

// VerifyCopies is like [Service.VerifyCopies] for a scheduled run.
func (s *Session) VerifyCopies(ctx context.Context, only string) (storeadmin.CopyList, error) {
	list, err := s.stores().Verify(s.forVerification(ctx), only)
	if err == nil {
		s.recordResult(ctx, s.verificationResult(list, only))
	}
	return list, err
}

// forVerification lets a verification use the cached manifests of a bucket, and discard them if it refuses a copy.
func (s *Session) forVerification(ctx context.Context) context.Context {
	return store.Remember(ctx, store.CacheConfig{StateDir: s.dirForCache(s.state.Ledger), IsWritable: true, ReadsCopies: true})
}

// verificationResult returns the result of a verification of all stores, or of only one.
func (s *Session) verificationResult(list storeadmin.CopyList, only string) commandResult {
	targets := s.targets.list
	if targets[0].Name == "" {
		targets = nil
		for _, t := range s.Config.Targets {
			targets = append(targets, t.Target)
		}
	}
	return commandResult{targets: s.targets.list, checked: monitor.Verified(only), alarms: list.Alarms, verifications: list.Verifications(targets)}
}

// openForChange starts a prune or a restore.
func (s *Service) openForChange(ctx context.Context, source Source, target, storeName string, flags openFlags) (*Session, error) {
	sess, err := s.open(ctx, source.selecting(target), flags|thisHost|oneTarget)
	if err != nil {
		return nil, err
	}
	if sess.IsTranscript(sess.target) {
		return nil, InvalidErrorf("%s is a recorded transcript and cannot be changed", sess.target)
	}
	return sess, sess.selectStore(storeName)
}

// Prune finds the copies that no recovery requires, in the named store or in all of the target's.
// With apply it marks or removes them. It may return decisions together with an error.
func (s *Service) Prune(ctx context.Context, source Source, target, storeName string, apply bool) ([]prune.Decision, error) {
	if source == (Source{}) {
		decisions, err := s.pruneRetired(ctx, withoutPlatform(target), storeName, apply)
		if !errors.Is(err, errNotRetired) {
			return decisions, err
		}
	}
	sess, err := s.openForChange(ctx, source, target, storeName, 0)
	if err != nil {
		return nil, err
	}
	mode := connect.Plan
	open := s.openLedgerReadOnly
	if apply {
		mode = connect.Apply
		open = s.OpenLedger
	}
	l, err := open(ctx)
	if err != nil {
		return nil, err
	}
	sess.state.Ledger = l
	defer sess.close()
	decisions, err := prune.Run(ctx, prune.Options{
		Env: sess.RunOptions(mode).Env, Target: sess.target, Store: storeName,
		ReadsAnything: sess.readsAnythingIn, SameName: sess.sameName(sess.target), Suspension: sess.pruneSuspension(ctx, sess.target),
	})
	switch {
	case !apply, errors.As(err, new(*ledger.LeaseHeldError)):
	case err == nil, errors.Is(err, prune.ErrNotApplicable): // after a failover, no alarm may wait for a prune of the standby
		sess.recordPrune(ctx, sess.target, storeName, nil)
		sess.recordCommandPrune(ctx, storeName)
	default:
		sess.recordPrune(ctx, sess.target, storeName, err)
	}
	if errors.Is(err, prune.ErrRangesUnknown) {
		return nil, &Error{Critical, err}
	}
	return append([]prune.Decision{}, decisions...), ClassifyLedgerError(err)
}

// RestoreRequest is the input of [Service.Restore]. Exactly one of Segments, Needed
// and For must be set.
type RestoreRequest struct {
	Source
	Target   string
	Segments []string // segment names, or ranges such as S0000105.LOG..S0000109.LOG
	Needed   bool     // restore all missing segments that any recovery requires
	For      string   // "restart" or "media": restore the missing segments that this recovery requires
	Store    string   // the store to restore from; empty means all stores
	Until    string   // when the hold on the restored segments ends: a duration such as 7d, or an RFC 3339 time
	DryRun   bool
	// Unauthenticated also accepts copies that neither a key nor the ledger confirms.
	Unauthenticated bool

	To       string // a directory on this machine that gets the files instead of the target
	Document string // NAME or NAME@VERSION, for [Service.RestoreDocument]
}

// Restore copies segments from the stores back to the target, and places a hold on them
// so that the next run does not delete them again. It works even if the ledger is damaged
// or unrelated parts of the configuration are invalid. It may return results together
// with an error. With r.To, it writes the segments to that directory instead, and places no hold.
func (s *Service) Restore(ctx context.Context, r RestoreRequest) ([]restore.Result, error) {
	options := restore.Options{Needed: r.Needed || r.For != "", For: recovery.ParseRangeKind(r.For), Store: r.Store}
	switch {
	case options.Needed == (len(r.Segments) > 0), r.Needed && r.For != "":
		return nil, InvalidErrorf("specify what to restore with exactly one of: segment names, --needed, --for restart or --for media")
	case r.For != "" && options.For != recovery.Restart && options.For != recovery.Media:
		return nil, InvalidErrorf("--for %q is not one of restart, media", r.For)
	case r.To != "":
		return s.exportSegments(ctx, r, options)
	}
	sess, err := s.openForChange(ctx, r.Source, r.Target, r.Store, emergency)
	if err != nil {
		return nil, err
	}
	defer sess.close()
	sess.readsAllStores = r.Store == "" // the policies and the ledger may be lost or damaged
	options.Segments, err = parseRanges(sess.target, r.Segments)
	if err != nil {
		return nil, err
	}
	now, err := sess.targets.now(ctx, sess.target)
	if err != nil {
		return nil, err
	}
	until, err := parseUntil(r.Until, now)
	if err != nil {
		return nil, err
	}
	options.Until = until

	mode := connect.Plan
	if r.DryRun {
		sess.state.Ledger = s.openOptionalLedger(ctx)
	} else {
		mode = connect.Apply
		callHook(s.Hooks.BeforeApply)
		sess.state.Ledger, options.LedgerErr = s.OpenLedger(ctx)
	}
	if options.LedgerErr != nil && !errors.Is(options.LedgerErr, ledger.ErrUnreachable) { // do not wait for a second timeout
		sess.state.Ledger, _ = s.openLedgerReadOnly(ctx) // the restore warns with the first error
	}
	sess.acceptUnauthenticated(ctx, sess.target.Name, r.Unauthenticated)
	options.Env = sess.RunOptions(mode).Env
	options.Target = sess.target
	options.OmittedStore = sess.Config.OmittedStore
	results, err := restore.Run(options.RememberCopiesForRestore(ctx), options)
	if errors.Is(err, restore.ErrNoCopy) || errors.Is(err, restore.ErrNoRange) {
		return results, InvalidError(err)
	}
	// After these errors, no later restore would clear the alarm.
	isNotNeeded := errors.Is(err, restore.ErrStandby) || errors.Is(err, restore.ErrReverted)
	if !r.DryRun && options.LedgerErr == nil && !isNotNeeded {
		sess.recordRestore(ctx, options, results, err)
	}
	return results, ClassifyLedgerError(err)
}

func parseRanges(target mq.Target, texts []string) ([]string, error) {
	var ranges []string
	for _, text := range texts {
		segments, err := drivers.For(target).ParseRange(text)
		if err != nil {
			return nil, InvalidError(err)
		}
		ranges = append(ranges, segments)
	}
	return ranges, nil
}

// exportSegments writes segments to the directory r.To. It records nothing, because the target does not change.
func (s *Service) exportSegments(ctx context.Context, r RestoreRequest, options restore.Options) ([]restore.Result, error) {
	if r.Until != "" {
		return nil, InvalidErrorf("--until cannot be used with --to, which places no hold")
	}
	var sess *Session
	var err error
	if options.Needed {
		sess, err = s.openForChange(ctx, r.Source, r.Target, r.Store, emergency|optionalLedger)
	} else {
		sess, err = s.openStores(ctx, CopyFilter{Store: r.Store}, emergency|optionalLedger)
	}
	if err != nil {
		return nil, err
	}
	defer sess.close()
	sess.readsAllStores = r.Store == ""
	options.Target = sess.target
	if !options.Needed {
		options.Target = sess.targetOfSegments(withoutPlatform(r.Target), r.Segments[0])
	}
	options.Segments, err = parseRanges(options.Target, r.Segments)
	if err != nil {
		return nil, err
	}
	sess.acceptUnauthenticated(ctx, options.Target.Name, r.Unauthenticated)
	options.Env = sess.RunOptions(connect.Plan).Env
	options.OmittedStore = sess.Config.OmittedStore

	results, err := restore.Export(options.RememberCopiesForRestore(ctx), options, r.To, r.DryRun)
	if errors.Is(err, restore.ErrNoCopy) || errors.Is(err, restore.ErrNoRange) || errors.Is(err, restore.ErrBadDirectory) {
		return results, InvalidError(err)
	}
	return results, failedError(err)
}

// targetOfSegments returns the target with a name. If the configuration has none, as on a spare host, the
// name is that of a queue manager, and the name of one of its segments shows the platform.
func (s *Session) targetOfSegments(name, segment string) mq.Target {
	if configured, ok := s.Config.Target(name); ok {
		return configured.Target
	}
	if strings.Contains(strings.ToUpper(segment), ".LOG") {
		return mq.Target{Name: name, Platform: mq.Multiplatforms}
	}
	return mq.Target{Name: name, Platform: mq.IBMi}
}

func (s *Session) recordRestore(ctx context.Context, options restore.Options, results []restore.Result, failure error) {
	alarm := ledger.Alarm{Command: ledger.RestoreCommand, Store: options.Store}
	var segments []string
	for _, r := range results {
		segments = append(segments, r.Segment.Name)
		if r.State == sdk.Failed && failure == nil {
			alarm.Segment = r.Segment.Name
			failure = fmt.Errorf("%s: %s", r.Name(), r.Evidence)
		}
	}
	isAll := options.Needed && options.For != recovery.Restart
	s.recordResult(ctx, s.changeResult(ctx, options.Target, monitor.Restored(segments, isAll), alarm, failure))
}
