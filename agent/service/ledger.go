package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/history"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// LedgerDirName is the name of the ledger's subdirectory in the state directory. The
// ledger has its own directory so that it can have mode 0700, whatever else the state
// directory contains.
const LedgerDirName = "ledger"

// findLedger returns the ledger's directory and the options in the ledger block. It fails
// instead of selecting SQLite if the ledger block cannot be read, because no agent would see
// a hold in the wrong ledger.
func (s *Service) findLedger() (dir string, options ledger.Options, err error) {
	if err := s.CheckConfigUser(); err != nil {
		return "", options, err
	}
	dir, err = s.stateDir()
	if err == nil {
		err = s.checkLedgerSwitch()
	}
	if path, found := s.FindConfig(); found && err == nil {
		block, err := policies.LoadLedger(path)
		if err != nil {
			return "", options, InvalidErrorf("cannot tell which ledger to use: %w", err)
		}
		options = ledger.Options{URL: block.URL.Reveal(), Retention: block.Retention}
	}
	return filepath.Join(dir, LedgerDirName), options, err
}

// LedgerLocation returns the ledger's directory or database, for messages.
func (s *Service) LedgerLocation() string {
	dir, options, _ := s.findLedger() // opening the ledger reports the error
	return ledger.Location(dir, options.URL)
}

// wrongLedgerHint names the setting that selected the ledger.
func (s *Service) wrongLedgerHint() string {
	if _, options, _ := s.findLedger(); options.URL != "" {
		return `is "url" in the ledger block right?`
	}
	return "is --state right?"
}

// OpenLedger opens the ledger for writing and creates it if necessary.
func (s *Service) OpenLedger(ctx context.Context) (*ledger.Ledger, error) {
	if s.hasEstate && s.usesPackageState() { // a simulated target may have the name of a real one
		return nil, InvalidErrorf("a simulation must not be recorded in the agent's ledger in %s; name a separate state directory with --state", s.Package.State)
	}
	dir, options, err := s.findLedger()
	if err != nil {
		return nil, err
	}
	for _, f := range s.networkLedgerFindings() { // a site with only cron may never look at the status
		s.Log.Warn("the ledger is not on a local disk", "err", f.Message, "remedy", f.Remedy)
	}
	l, err := ledger.Open(ctx, dir, options)
	return l, ClassifyLedgerError(err)
}

// openLedgerReadOnly opens the ledger for reading. It returns nil if there is none.
func (s *Service) openLedgerReadOnly(ctx context.Context) (*ledger.Ledger, error) {
	dir, options, err := s.findLedger()
	if err != nil {
		return nil, err
	}
	l, err := ledger.OpenReadOnly(ctx, dir, options)
	if errors.Is(err, ledger.ErrNotExist) {
		return nil, nil
	}
	return l, ClassifyLedgerError(err)
}

// openOptionalLedger opens the ledger read-only for an operation that can work
// without it. It returns nil if there is none or it is unreadable.
func (s *Service) openOptionalLedger(ctx context.Context) *ledger.Ledger {
	l, err := s.openLedgerReadOnly(ctx)
	if err != nil {
		s.Log.Warn("continuing without the ledger", "err", err)
	}
	return l
}

// CloseLedger closes l, which may be nil. An error is only logged, because all
// writes are already durable.
func (s *Service) CloseLedger(l *ledger.Ledger) {
	if l == nil {
		return
	}
	if err := l.Close(); err != nil {
		s.Log.Warn("closing the ledger", "err", err)
	}
}

func (s *Service) noLedgerError() error {
	return failedError(fmt.Errorf("%w: %s (%s)", ledger.ErrNotExist, s.LedgerLocation(), s.wrongLedgerHint()))
}

// readLedger calls read with the ledger open for reading. The ledger must exist.
func readLedger[T any](ctx context.Context, s *Service, read func(*ledger.Ledger) (T, error)) (result T, err error) {
	l, err := s.openLedgerReadOnly(ctx)
	if err != nil {
		return result, err
	}
	if l == nil {
		return result, s.noLedgerError()
	}
	defer s.CloseLedger(l)
	result, err = read(l)
	return result, ClassifyLedgerError(err)
}

// updateLedger calls update with the ledger open for writing. It never creates one.
func (s *Service) updateLedger(ctx context.Context, update func(*ledger.Ledger) error) error {
	l, err := s.openLedgerReadOnly(ctx)
	if l == nil && err == nil {
		return s.noLedgerError()
	}
	s.CloseLedger(l)
	l, err = s.OpenLedger(ctx)
	if err != nil {
		return err
	}
	defer s.CloseLedger(l)
	return ClassifyLedgerError(update(l))
}

// VerifyLedger reads the whole ledger and checks that it has not been modified.
func (s *Service) VerifyLedger(ctx context.Context) (ledger.Head, error) {
	return readLedger(ctx, s, func(l *ledger.Ledger) (ledger.Head, error) { return l.Verify(ctx) })
}

// ImportLedger copies the active holds and notes from this host's SQLite ledger to PostgreSQL.
func (s *Service) ImportLedger(ctx context.Context) (imported int, err error) {
	dir, options, err := s.findLedger()
	if err != nil {
		return 0, err
	}
	if options.URL == "" {
		return 0, InvalidErrorf("the configuration has no ledger block with a url; add one that names the PostgreSQL database")
	}
	imported, err = ledger.Import(ctx, dir, options)
	return imported, ClassifyLedgerError(err)
}

// AcceptLedger records that the operator accepts the ledger in its current state, after it
// was lost, moved or restored from a copy. It writes nothing if the ledger is consistent.
func (s *Service) AcceptLedger(ctx context.Context, reason string) (accepted bool, err error) {
	err = s.updateLedger(ctx, func(l *ledger.Ledger) error {
		_, err := l.Verify(ctx)
		accepted = errors.As(err, new(*ledger.IntegrityError))
		if !accepted {
			return err
		}
		return l.Accept(ctx, CurrentUser(), reason)
	})
	return accepted, err
}

// History returns the recorded runs that match filter, or nil if there is no ledger.
// filter.Target may have the form platform/name.
func (s *Service) History(ctx context.Context, filter ledger.Filter) ([]history.Run, error) {
	filter.Target = withoutPlatform(filter.Target)
	runs, err := readLedger(ctx, s, func(l *ledger.Ledger) ([]history.Run, error) { return history.Runs(ctx, l, filter) })
	if errors.Is(err, ledger.ErrNotExist) {
		return nil, nil
	}
	if len(runs) == 0 {
		s.warnIfUnknown(ctx, filter.Target)
	}
	return runs, err
}

// HistoryListing is like [Service.History], for people; see [history.List]. Without a ledger, it has nil rows.
func (s *Service) HistoryListing(ctx context.Context, filter ledger.Filter, view history.View) (history.Listing, error) {
	filter.Target = withoutPlatform(filter.Target)
	list, err := readLedger(ctx, s, func(l *ledger.Ledger) (history.Listing, error) { return history.List(ctx, l, filter, view) })
	if errors.Is(err, ledger.ErrNotExist) {
		return history.Listing{}, nil
	}
	if len(list.Rows)+list.Idle == 0 {
		s.warnIfUnknown(ctx, filter.Target)
	}
	return list, err
}

// HistoryTargets returns the names of the targets that patterns select. Besides the configured
// targets, these may be targets that only the ledger still knows. A pattern that matches nothing is an error.
func (s *Service) HistoryTargets(ctx context.Context, patterns []string) ([]string, error) {
	var all []mq.Target
	if path, found := s.FindConfig(); found { // the history is also needed while the configuration is invalid
		for _, t := range policies.LoadPartial(s.Checks(), path).Targets {
			all = append(all, t.Target)
		}
	}
	former, err := readLedger(ctx, s, func(l *ledger.Ledger) ([]mq.Target, error) { return formerTargets(ctx, l, all) })
	if err != nil && !errors.Is(err, ledger.ErrNotExist) {
		return nil, err
	}
	all = append(all, former...)
	var names []string
	for _, pattern := range patterns {
		matched := matchTargets(all, pattern)
		if len(matched) == 0 {
			return nil, InvalidErrorf("no such run or target: %w", &UnknownTargetError{pattern, all})
		}
		for _, t := range matched {
			names = appendNew(names, t.Name)
		}
	}
	return names, nil
}

// formerTargets returns the targets that have runs in l but are not configured, each with the
// platform of its latest run.
func formerTargets(ctx context.Context, l *ledger.Ledger, configured []mq.Target) ([]mq.Target, error) {
	names, err := l.TargetsWithRuns(ctx)
	if err != nil {
		return nil, err
	}
	var former []mq.Target
	for _, name := range names {
		if name == "" || slices.ContainsFunc(configured, func(t mq.Target) bool { return t.Name == name }) {
			continue
		}
		runs, err := l.Runs(ctx, ledger.Filter{Target: name, Limit: 1})
		if err != nil {
			return nil, err
		}
		target := mq.Target{Name: name}
		for _, latest := range runs {
			rec, _ := l.Run(ctx, latest.ID) // without a record, only the name matches
			for _, t := range rec.Only(name).Targets {
				target.Platform = mq.Platform(t.Platform)
			}
		}
		former = append(former, target)
	}
	return former, nil
}

// Deletions returns what was deleted from the target and in the period of filter. An empty
// list is evidence, so a missing or damaged ledger and an unknown target are errors.
func (s *Service) Deletions(ctx context.Context, filter ledger.Filter) (ledger.DeletionList, error) {
	filter.Target = withoutPlatform(filter.Target)
	return readLedger(ctx, s, func(l *ledger.Ledger) (ledger.DeletionList, error) {
		if err := l.VerifyIncrementally(ctx); err != nil {
			return ledger.DeletionList{}, err
		}
		runs, err := l.Runs(ctx, ledger.Filter{Target: filter.Target, Limit: 1})
		if err != nil {
			return ledger.DeletionList{}, err
		}
		if filter.Target != "" && len(runs) == 0 {
			return ledger.DeletionList{}, InvalidErrorf("the ledger in %s has no target %q; %s", l.Location(), filter.Target,
				cmp.Or(suggestRecordedTarget(ctx, l, filter.Target), "mqhk history lists the targets"))
		}
		return l.Deletions(ctx, filter)
	})
}

// withoutPlatform returns the name that the ledger has for a target such as ibmi/ORDERS.
func withoutPlatform(target string) string {
	prefix, name, ok := strings.Cut(target, "/")
	if parsed, err := mq.ParsePlatform(prefix); ok && err == nil && string(parsed) == prefix {
		return name
	}
	return target
}

// appendNew appends item unless list contains it.
func appendNew(list []string, item string) []string {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}

// RunRecord returns the full record of a run.
func (s *Service) RunRecord(ctx context.Context, id string) (record.Record, error) {
	return readLedger(ctx, s, func(l *ledger.Ledger) (record.Record, error) { return l.RunSoFar(ctx, id) })
}
