package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// CopyFilter selects archived copies of segments in the stores.
type CopyFilter struct {
	Source           // where the patterns in Targets are looked up
	Targets []string // name patterns; if empty, all queue managers that have copies in the stores
	Store   string   // name of a store; if empty, all stores
}

// CopyList is a list of copies, oldest first.
type CopyList struct {
	Copies    []Copy   `json:"copies"`
	Documents []Copy   `json:"documents"` // the versions of documents
	Problems  []string `json:"problems"`  // missing stores or copies, and unreadable manifests

	Damaged    bool `json:"-"` // there are problems, or a verification found a damaged copy
	Incomplete bool `json:"-"` // a verification could not check a copy

	alarms []ledger.Alarm // the first failure of each store and target
}

// Copy is the copy of a segment, or a version of a document, in a store.
type Copy struct {
	Store string `json:"store"`
	store.Manifest
	Problem         string    `json:"problem,omitempty"`         // empty if the copy is intact
	DeleteAfter     time.Time `json:"delete_after,omitzero"`     // if a prune has marked the copy, the end of its grace period
	Unauthenticated bool      `json:"unauthenticated,omitempty"` // it awaits adoption

	problem     error // from the listing
	isConfirmed bool
	stored      recovery.Copy
	catalog     verifier
	target      string // the label that selected the copy, or else the name of its queue manager
}

// verifier is a [store.Catalog] or [store.Documents].
type verifier interface {
	Name() string
	Verify(context.Context, recovery.Copy) error
	Adopt(context.Context, recovery.Copy) error
	CheckExists(ctx context.Context, queueManager string) error
}

func newCopy(catalog verifier, e store.Entry, target string) Copy {
	c := Copy{
		Store: catalog.Name(), Manifest: e.Manifest, DeleteAfter: e.DeleteAfter, Unauthenticated: e.Unauthenticated,
		problem: e.Problem, isConfirmed: e.Confirmed, stored: e.Copy, catalog: catalog, target: target,
	}
	if e.Problem != nil {
		c.Problem = e.Problem.Error()
	}
	return c
}

// The commands under which failures are recorded as alarms.
const (
	verifyCommand = "archive verify"
	pruneCommand  = "archive prune"
)

func (l *CopyList) addAlarm(storeName, target string, err error) {
	if !slices.ContainsFunc(l.alarms, func(a ledger.Alarm) bool { return a.Target == target && a.Store == storeName }) {
		l.alarms = append(l.alarms, ledger.Alarm{Command: verifyCommand, Target: target, Store: storeName, Error: err.Error()})
	}
}

func (l *CopyList) addProblem(storeName, target string, err error) {
	if err != nil {
		l.Problems, l.Damaged = append(l.Problems, err.Error()), true
		l.addAlarm(storeName, target, err)
	}
}

// openStores starts an operation that reads the stores. It needs no target.
func (s *Service) openStores(ctx context.Context, filter CopyFilter, flags openFlags) (sess *Session, err error) {
	if len(filter.Targets) > 0 {
		sess, err = s.open(ctx, filter.selecting(filter.Targets...), flags)
	} else if sess, err = s.open(ctx, Selection{}, flags|noTargets); err == nil {
		sess.targets.list = []mq.Target{{}} // the zero target selects all copies
	}
	if err != nil || filter.Store == stateStoreName {
		return sess, err
	}
	if err := sess.checkStoreName(filter.Store); err != nil {
		sess.close()
		return nil, err
	}
	return sess, nil
}

// checkStoreName returns an error unless name is empty or a configured store.
func (s *Session) checkStoreName(name string) error {
	if _, ok := s.state.Stores[name]; ok || name == "" {
		return nil
	}
	return InvalidErrorf("--store %q cannot be used: %v", name, cmp.Or(s.Config.OmittedStore, errors.New("it is not in the configuration")))
}

// catalogs returns the stores that can be listed: all, or only the named one.
func (s *Session) catalogs(only string) (list []store.Catalog) {
	for _, name := range slices.Sorted(maps.Keys(s.state.Stores)) {
		if catalog, ok := s.state.Stores[name].(store.Catalog); ok && (only == "" || name == only) {
			list = append(list, catalog)
		}
	}
	return list
}

// ListCopies lists copies with the result of their last verification.
func (s *Service) ListCopies(ctx context.Context, filter CopyFilter) (CopyList, error) {
	sess, err := s.openStores(ctx, filter, optionalLedger)
	if err != nil {
		return CopyList{}, err
	}
	defer sess.close()
	list := sess.listCopies(ctx, filter.Store)
	sess.addDocuments(ctx, &list, filter.Store)
	return list, ctx.Err()
}

// listCopies lists the targets' copies. A missing store is a problem if the ledger shows
// that it has been used.
func (s *Session) listCopies(ctx context.Context, only string) CopyList {
	list := CopyList{Copies: []Copy{}, Documents: []Copy{}, Problems: []string{}}
	for _, catalog := range s.catalogs(only) {
		listed := make(map[string]bool) // targets of the same name have one list of copies
		for _, target := range s.targets.list {
			list.addProblem(catalog.Name(), target.Name, s.state.CheckStore(ctx, catalog.Name(), target))
			if listed[target.ManagerName()] {
				continue
			}
			listed[target.ManagerName()] = true
			for e, err := range catalog.Entries(ctx, target.ManagerName()) {
				if err != nil {
					list.addProblem(catalog.Name(), target.Name, err)
					continue
				}
				list.Copies = append(list.Copies, newCopy(catalog, e, cmp.Or(target.Name, e.Manifest.QueueManager)))
			}
		}
	}
	sortOldestFirst(list.Copies)
	return list
}

// sortOldestFirst sorts receivers by attach time, and extents by number, which may wrap
// around. Different logs are ordered by the time of their first copy.
func sortOldestFirst(copies []Copy) {
	logOf := func(c Copy) string { return c.QueueManager + " " + c.Incarnation }
	first := make(map[string]Copy)
	for _, c := range copies {
		if other, ok := first[logOf(c)]; !ok || c.Created.Before(other.Created) {
			first[logOf(c)] = c
		}
	}
	offset := func(c Copy) int {
		_, base, _ := mq.ParseExtent(first[logOf(c)].Segment) // both are 0 for receivers
		_, number, _ := mq.ParseExtent(c.Segment)
		return mq.ExtentDistance(base, number)
	}
	slices.SortStableFunc(copies, func(x, y Copy) int {
		if x.Opened != "" || y.Opened != "" {
			return cmp.Compare(x.Opened, y.Opened)
		}
		byLog := cmp.Or(first[logOf(x)].Created.Compare(first[logOf(y)].Created), cmp.Compare(logOf(x), logOf(y)))
		return cmp.Or(byLog, cmp.Compare(offset(x), offset(y)), x.Created.Compare(y.Created))
	})
}

// VerifyCopies reads each copy in full and compares it with its manifest. Failures appear in
// [Service.Status] until a later verification succeeds.
func (s *Service) VerifyCopies(ctx context.Context, filter CopyFilter) (CopyList, error) {
	sess, err := s.openStores(ctx, filter, optionalLedger)
	if err != nil {
		return CopyList{}, err
	}
	defer sess.close()
	list := sess.listCopies(ctx, filter.Store)
	for _, catalog := range sess.catalogs(filter.Store) {
		switch err := catalog.CheckExists(ctx, ""); {
		case err == nil || list.hasAlarm(catalog):
		case operation.CheckDocuments(ctx, sess.state.Ledger, catalog.Documents(), sess.targets.list[0]) != nil: // verify reports it
		case sess.state.Ledger == nil || filter.Store != "":
			list.addProblem(catalog.Name(), sess.targets.list[0].Name, err)
		default: // the first copy creates the directory, so a new installation has none
			s.Log.Warn("store not verified: the ledger records no copy in it", "store", catalog.Name(), "err", err)
		}
	}
	return sess.verify(ctx, list, filter.Store, s.updateAlarms)
}

// VerifyCopies is like [Service.VerifyCopies] for a scheduled run.
func (s *Session) VerifyCopies(ctx context.Context, only string) (CopyList, error) {
	return s.verify(ctx, s.listCopies(ctx, only), only, s.replaceAlarms)
}

func (l *CopyList) hasAlarm(catalog store.Catalog) bool {
	return slices.ContainsFunc(l.alarms, func(a ledger.Alarm) bool { return a.Store == catalog.Name() })
}

// verify verifies the listed copies and the documents, and passes the resulting alarms to save.
func (s *Session) verify(ctx context.Context, list CopyList, only string, save func(context.Context, alarmUpdate)) (CopyList, error) {
	s.addMissingCopies(ctx, &list, only)
	s.addDocuments(ctx, &list, only) // afterwards, so that their problems hide no missing segment
	s.warnOfUnauthenticated(list)
	var total int64
	for _, c := range slices.Concat(list.Copies, list.Documents) {
		total += c.Bytes
	}
	meter := s.Hooks.Progress.Start("verifying", total, progress.Bytes)
	defer meter.Finish()
	list.Copies = list.verify(ctx, list.Copies, meter)
	list.Documents = list.verify(ctx, list.Documents, meter)
	if ctx.Err() == nil {
		save(ctx, alarmUpdate{raised: list.alarms, verifications: s.verifications(list), wasRechecked: func(old ledger.Alarm) bool {
			return old.Command == verifyCommand && (only == "" || old.Store == only) &&
				slices.ContainsFunc(s.targets.list, func(t mq.Target) bool { return t.Name == "" || t.Name == old.Target })
		}})
	}
	return list, ctx.Err()
}

// verify returns the copies that still exist, with their results, and records failures in l.
func (l *CopyList) verify(ctx context.Context, copies []Copy, meter *progress.Meter) []Copy {
	checked := copies[:0]
	for _, c := range copies {
		err := c.catalog.Verify(ctx, c.stored)
		meter.Add(c.Bytes)
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil:
			c.Problem, c.Damage = "", nil
		case errors.Is(err, store.ErrNotFound) && c.catalog.CheckExists(ctx, c.QueueManager) == nil:
			continue // pruned or replaced since it was listed
		default:
			damaged := errors.Is(err, store.ErrDamaged) || errors.Is(err, store.ErrBadManifest) || errors.Is(err, store.ErrUntrusted)
			l.Damaged, l.Incomplete = l.Damaged || damaged, l.Incomplete || !damaged
			c.Problem = err.Error()
			l.addAlarm(c.Store, c.target, err)
		}
		checked = append(checked, c)
	}
	return checked
}

// addMissingCopies looks in the ledger for copies that were removed with their manifests.
// It reports only those that a recovery needs: an operator may remove a damaged copy, and
// the alarm must end when it no longer matters.
func (s *Session) addMissingCopies(ctx context.Context, list *CopyList, only string) {
	checked := make(map[string]bool)
	for _, catalog := range s.catalogs(only) {
		if s.state.Ledger == nil || list.hasAlarm(catalog) {
			continue
		}
		for _, selected := range s.targets.list {
			targets, err := s.state.Ledger.ArchivedTargets(ctx, catalog.Name(), selected.Name)
			list.addProblem(catalog.Name(), selected.Name, err)
			for _, target := range targets {
				if !checked[target.Name] {
					checked[target.Name] = true
					list.addProblem(catalog.Name(), target.Name, s.checkNeededCopies(ctx, target))
				}
			}
		}
	}
}

// checkNeededCopies returns an error if no store has a copy that the target needs.
func (s *Session) checkNeededCopies(ctx context.Context, target mq.Target) error {
	missing, err := neededCopies(ctx, s.state.Ledger, target.Name)
	if err != nil || len(missing) == 0 {
		return err
	}
	all := s.Only(target).listCopies(ctx, "")
	if all.Damaged {
		return nil // reported when that store is verified
	}
	log, err := s.state.Ledger.LogLocation(ctx, target.Name)
	if err != nil {
		return err
	}
	for _, c := range all.Copies {
		// The extents of an earlier queue manager of this name do not count.
		if same, _ := drivers.SameLog(mq.Multiplatforms, log.Incarnation, c.Incarnation, c.Segment); same || log.Path == "" {
			delete(missing, c.ID().String())
		}
	}
	stillNeeded, err := neededCopies(ctx, s.state.Ledger, target.Name) // a prune may have run meanwhile
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(missing)), func(name string) bool { return !stillNeeded[name] })
	if err != nil || len(names) == 0 {
		return err
	}
	if len(names) > 3 {
		names = append(names[:3], fmt.Sprintf("and %d more", len(names)-3))
	}
	return fmt.Errorf("%s: no store has a copy of %s, which a recovery needs according to the last run; restore the content and "+
		"manifest files from a backup of the store, or record new media images and run again", target.Name, strings.Join(names, ", "))
}

// recentRuns is how many runs are searched for the last one that observed the log.
const recentRuns = 200

// neededCopies returns the segments that the last run left needed and off the system,
// except those that were pruned since.
func neededCopies(ctx context.Context, l *ledger.Ledger, target string) (map[string]bool, error) {
	runs, err := l.Runs(ctx, ledger.Filter{Target: target, Limit: recentRuns})
	if err != nil {
		return nil, err
	}
	needed, pruned := make(map[string]bool), make(map[string]bool)
	hasSegments := func(t ledger.TargetSummary) bool { return t.Target == target && t.Totals.Segments > 0 }
	for _, summary := range runs {
		isPrune := summary.Mode == prune.Task && !summary.DryRun
		if !isPrune && !slices.ContainsFunc(summary.Targets, hasSegments) {
			continue
		}
		rec, err := l.Run(ctx, summary.ID)
		if err != nil {
			return nil, err
		}
		if isPrune {
			for _, action := range rec.Targets[0].Actions {
				pruned[action.Object] = true
			}
		} else if len(rec.Run.Transcripts) == 0 {
			for _, t := range rec.Only(target).Targets {
				addNeededCopies(needed, t)
			}
			break
		}
	}
	maps.DeleteFunc(needed, func(name string, _ bool) bool { return pruned[name] })
	return needed, nil
}

func addNeededCopies(needed map[string]bool, t record.Target) {
	deleted := make(map[string]bool)
	for _, a := range t.Actions {
		if a.Kind == sdk.KindDelete && a.Outcome == sdk.Done {
			deleted[a.Object[strings.LastIndexAny(a.Object, `/\`)+1:]] = true // without the directory or library
		}
	}
	for _, s := range t.Segments {
		name := recovery.SegmentID{QueueManager: s.QueueManager, Library: s.Library, Name: s.Name}.String()
		verdict := recovery.ParseVerdictKind(s.Verdict)
		wasAbsent := verdict == recovery.Archived || verdict == recovery.Lost || s.Reason == string(finding.StoreUnreadable) && s.State == recovery.Absent.String()
		if wasAbsent || deleted[s.Name] && (s.Reason == "in-store" || s.Reason == "needed-save-first") {
			needed[name] = true
		}
	}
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
	return sess, sess.checkStoreName(storeName)
}

// Prune finds the copies that no recovery requires, in the named store or in all. With apply
// it marks or removes them. It may return decisions together with an error.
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
	mode, open := connect.Plan, s.openLedgerReadOnly
	if apply {
		mode, open = connect.Apply, s.OpenLedger
	}
	if sess.state.Ledger, err = open(ctx); err != nil {
		return nil, err
	}
	defer sess.close()
	decisions, err := prune.Run(ctx, prune.Options{Env: sess.RunOptions(mode).Env(), Target: sess.target, Store: storeName})
	if apply && !errors.As(err, new(*ledger.LeaseHeldError)) && !errors.Is(err, prune.ErrNotApplicable) {
		command := pruneCommand
		if storeName != "" { // success says nothing about the other stores
			command += " --store " + storeName
		}
		sess.replaceAlarms(ctx, commandAlarms(command, sess.target.Name, err))
	}
	if errors.Is(err, prune.ErrRangesUnknown) {
		return nil, &Error{Critical, err}
	}
	return append([]prune.Decision{}, decisions...), ClassifyLedgerError(err)
}

// Prune is like [Service.Prune] for a scheduled run, which has options.Record. It raises no
// alarm, because the record shows a failure.
func (s *Session) Prune(ctx context.Context, options prune.Options) error {
	if !options.Record.DryRun {
		s.pruneAllRetired(ctx, options)
	}
	watch, err := s.state.Ledger.Watch(ctx, options.Target.Name)
	if err != nil || watch.Retired != nil { // without recovery points, all its copies would be unmarked
		return err
	}
	_, err = prune.Run(ctx, options)
	if errors.Is(err, prune.ErrNotApplicable) {
		return nil
	}
	if err == nil && (options.Store == "" || len(options.Backends) == 1) && !options.Record.DryRun {
		s.replaceAlarms(ctx, commandAlarms(pruneCommand, options.Target.Name, nil))
	}
	return err
}

func (s *Session) replaceAlarms(ctx context.Context, update alarmUpdate) {
	if err := update.record(context.WithoutCancel(ctx), s.state.Ledger); err != nil {
		s.Log.Warn("cannot record this result; mqhk status will not show it", "err", err)
	}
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

	// Document (NAME or NAME@VERSION) and To (a local directory) are for [Service.RestoreDocument].
	Document, To string
}

// Restore copies segments from the stores back to the target, and places a hold on them
// so that the next run does not delete them again. It works even if the ledger is damaged
// or unrelated parts of the configuration are invalid. It may return results together
// with an error.
func (s *Service) Restore(ctx context.Context, r RestoreRequest) ([]restore.Result, error) {
	options := restore.Options{Needed: r.Needed || r.For != "", For: recovery.ParseRangeKind(r.For), Store: r.Store}
	switch {
	case options.Needed == (len(r.Segments) > 0), r.Needed && r.For != "":
		return nil, InvalidErrorf("specify what to restore with exactly one of: segment names, --needed, --for restart or --for media")
	case r.For != "" && options.For != recovery.Restart && options.For != recovery.Media:
		return nil, InvalidErrorf("--for %q is not one of restart, media", r.For)
	}
	sess, err := s.openForChange(ctx, r.Source, r.Target, r.Store, emergency)
	if err != nil {
		return nil, err
	}
	defer sess.close()
	for _, text := range r.Segments {
		segments, err := drivers.For(sess.target).ParseRange(text)
		if err != nil {
			return nil, InvalidError(err)
		}
		options.Segments = append(options.Segments, segments)
	}
	now, err := sess.targets.now(ctx, sess.target)
	if err != nil {
		return nil, err
	}
	if options.Until, err = parseUntil(r.Until, now); err != nil {
		return nil, err
	}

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
	options.Env, options.Target, options.OmittedStore = sess.RunOptions(mode).Env(), sess.target, sess.Config.OmittedStore
	results, err := restore.Run(ctx, options)
	if errors.Is(err, restore.ErrNoCopy) || errors.Is(err, restore.ErrNoRange) {
		return results, InvalidError(err)
	}
	// After these errors, no later restore would clear the alarm.
	isNotNeeded := errors.Is(err, restore.ErrStandby) || errors.Is(err, restore.ErrReverted)
	if !r.DryRun && options.LedgerErr == nil && !isNotNeeded {
		command := strings.Join(append([]string{"archive restore"}, options.Segments...), " ")
		if r.For != "" {
			command += " --for " + r.For
		}
		failure := err
		if i := slices.IndexFunc(results, func(r restore.Result) bool { return r.State == sdk.Failed }); i >= 0 && err == nil {
			failure = fmt.Errorf("%s: %s", results[i].Name(), results[i].Evidence)
		}
		sess.replaceAlarms(ctx, commandAlarms(command, sess.target.Name, failure))
	}
	return results, ClassifyLedgerError(err)
}
