package service

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/mq"
)

// An entry is a hold or a note in the ledger.

// openForEntry opens the target of a hold or note, and returns the agent's time for it.
func (s *Service) openForEntry(ctx context.Context, source Source, name string) (*Session, time.Time, error) {
	sess, err := s.open(ctx, source.selecting(name), emergency|oneTarget)
	if err != nil {
		return nil, time.Time{}, err
	}
	now, err := sess.targets.now(ctx, sess.target)
	return sess, now, err
}

// openFromLedger returns a session without a connection, or nil unless an earlier run has
// observed the target.
func (s *Service) openFromLedger(ctx context.Context, source Source, name string) *Session {
	if s.CheckConfigUser() != nil { // the caller has the same error
		return nil
	}
	scoped := *s
	scoped.ignoreSimulatorState = source.Transcript != ""
	if l := scoped.openOptionalLedger(ctx); l != nil {
		defer s.CloseLedger(l)
		if known, _ := l.HasObserved(ctx, name); known {
			return &Session{Service: &scoped, target: mq.Target{Name: name}}
		}
	}
	return nil
}

// warnIfLedgerBroken warns that a list of holds or notes may lack some.
func (s *Session) warnIfLedgerBroken(ctx context.Context) {
	if err := s.state.Ledger.VerifyIncrementally(ctx); err != nil {
		s.Log.Warn("this list may be incomplete", "err", err)
	}
}

// instances are the targets that may have entries of the holds and notes of one target.
type instances struct {
	target  string
	sameLog []string
	// unproved are the other instances. A standby adopts holds and notes from the first day, but is
	// known to have the same log only after a failover.
	unproved []string
}

func readInstances(ctx context.Context, l *ledger.Ledger, target string) (instances, error) {
	watch, err := l.Watch(ctx, target)
	if err != nil {
		return instances{}, err
	}
	sameLog, err := l.SameLog(ctx, target)
	if err != nil {
		return instances{}, err
	}
	unproved := slices.DeleteFunc(watch.OtherInstances(), func(name string) bool { return slices.Contains(sameLog, name) })
	return instances{target, sameLog, unproved}, nil
}

func (i instances) withLog() []string { return append([]string{i.target}, i.sameLog...) }

func (i instances) names() []string { return append(i.withLog(), i.unproved...) }

// readEach returns the holds or notes that are recorded under each of the names. It calls read for
// one target at a time, so that the entries of different targets are not merged.
func readEach[E any](ctx context.Context, names []string, read func(context.Context, string, ...string) ([]E, error)) ([]E, error) {
	var all []E
	for _, name := range names {
		entries, err := read(ctx, name)
		if err != nil {
			return nil, err
		}
		all = append(all, entries...)
	}
	return all, nil
}

// share writes the ledger's holds and notes to the file beside the target's log, where
// other ledgers find them.
func (s *Session) share(ctx context.Context, l *ledger.Ledger) (isShared bool, _ error) {
	if len(s.targets.list) == 0 {
		return false, errors.New("the target is not configured")
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	return s.sidecarEnv(connect.Apply, l).ShareEntries(ctx, s.target)
}

func (s *Session) sidecarEnv(mode connect.Mode, l *ledger.Ledger) operation.Env {
	return operation.Env{Gate: s.gate(mode, s.state), Ledger: l, Log: slog.New(slog.DiscardHandler), Clock: s.targets.now}
}

// shareEnd writes the file beside the log after a hold or note has ended, through any configured
// target with that log. A failure only keeps more log.
//
// An unproved instance that has the same file obeys the end from then on. So it adopts its file at
// once, and its entry is no longer listed. A clone has a file of its own, and keeps its entry.
func (s *Service) shareEnd(ctx context.Context, source Source, l *ledger.Ledger, all instances) {
	var shareErr error
	for _, name := range all.withLog() {
		sess, _, err := s.openForEntry(ctx, source, name)
		if err != nil {
			continue
		}
		_, shareErr = sess.share(ctx, l)
		if shareErr == nil {
			break
		}
	}
	if shareErr != nil {
		s.Log.Warn("hosts with another ledger keep honouring the entry until the next apply here", "target", all.target, "err", shareErr)
		return
	}
	for _, name := range all.unproved {
		sess, _, err := s.openForEntry(ctx, source, name)
		if err != nil {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, queryTimeout)
		sess.sidecarEnv(connect.Plan, l).FetchAndAdoptSidecar(ctx, sess.target)
		cancel()
	}
}
