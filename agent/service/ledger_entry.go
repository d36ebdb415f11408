package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// An "entry" is a hold or a note, which an operator records in the ledger. This file has
// the code that holds.go and notes.go share: finding the target of an entry, and warning
// about likely mistakes in it.

// entryQueryTimeout limits the queries that are made for a hold or note.
const entryQueryTimeout = 20 * time.Second

// entryTarget is the target of an operator's entry in the ledger: a hold or a note.
type entryTarget struct {
	mq.Target
	now     time.Time       // by the agent's clock
	driver  platform.Driver // nil if only the target's name is known
	targets targetSet
	stores  map[string]store.Store
}

// resolveEntryTarget finds the one target that name selects. It works even if unrelated
// parts of the configuration are invalid.
func (s *Service) resolveEntryTarget(ctx context.Context, source Source, name string) (entryTarget, error) {
	config := s.loadEmergencyConfig()
	var target entryTarget
	var err error
	if target.targets, err = s.resolveTargets(ctx, config, source, []string{name}); err != nil {
		return target, err
	}
	if target.Target, err = target.targets.single(name); err != nil {
		return target, err
	}
	if target.stores, err = newStores(config, false /* noRateLimit */); err != nil {
		return target, err
	}
	target.driver = drivers.For(target.Target)
	target.now, err = target.targets.now(ctx, target.Target)
	return target, err
}

// queryTarget calls read with a read-only connection to target.
func queryTarget(ctx context.Context, targets targetSet, target mq.Target, read func(context.Context, mq.Querier) error) error {
	timeout := entryQueryTimeout
	if target.Platform == mq.ZOS { // reading the log takes several batch jobs
		timeout = 3 * time.Minute
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	reader, err := connect.NewGate(connect.Plan, targets.dialers()).Reader(ctx, target)
	if err != nil {
		return err
	}
	return errors.Join(read(ctx, reader), reader.Close())
}

// readInventory observes the target's log. For a queue-sharing group, it returns an
// inventory in which only Segments is set, to the segments of all members.
func (t entryTarget) readInventory(ctx context.Context, l *ledger.Ledger) (recovery.Inventory, error) {
	var snapshot platform.Snapshot
	targets := t.targets.withAgentState(run.AgentState{Ledger: l, Stores: t.stores})
	err := queryTarget(ctx, targets, t.Target, func(ctx context.Context, querier mq.Querier) (err error) {
		snapshot, err = t.driver.Observe(ctx, querier, t.Target, platform.Retention{})
		return err
	})
	if len(snapshot.Inventories) == 1 {
		return snapshot.Inventories[0], err
	}
	var merged recovery.Inventory
	for _, inventory := range snapshot.Inventories {
		merged.Segments = append(merged.Segments, inventory.Segments...)
	}
	return merged, err
}

// share writes the ledger's holds and notes to the file beside the target's log, where
// other ledgers find them.
func (t entryTarget) share(ctx context.Context, l *ledger.Ledger) error {
	if t.driver == nil {
		return errors.New("the target is not configured")
	}
	ctx, cancel := context.WithTimeout(ctx, entryQueryTimeout)
	defer cancel()
	env := operation.Env{Gate: connect.NewGate(connect.Apply, t.targets.dialers()), Ledger: l, Log: slog.New(slog.DiscardHandler), Clock: t.targets.now}
	return env.WriteSidecar(ctx, t.Target, nil)
}

// shareEnd is like [entryTarget.share], for an entry that was just ended. If that fails,
// other ledgers only keep more log until the next apply.
func (s *Service) shareEnd(ctx context.Context, l *ledger.Ledger, target entryTarget) {
	if err := target.share(ctx, l); err != nil {
		s.Log.Warn("hosts with another ledger keep honouring the entry until the next apply here", "target", target.Name, "err", err)
	}
}

// Receipt tells the operator in which ledger a hold or note was recorded, and warns if
// the entry may not have the intended effect.
type Receipt struct {
	Ledger   string   `json:"ledger"` // directory or database
	Warnings []string `json:"warnings"`
}

// entryCheck selects the checks to make after a hold or note has been recorded.
type entryCheck struct {
	segment         string // if not empty, warn if this segment is neither on the target nor in a store
	adviceIfMissing string // advice to add to that warning
	retainsLog      bool   // the entry is meant to keep segments; warn if the queue manager removes them itself
}

// checkEntry checks a recorded hold or note for likely mistakes and returns them as
// warnings: the wrong state directory, a mistyped segment name, or a queue manager that
// removes segments itself. It is called after the entry has been written to the ledger,
// so an unreachable target cannot delay or undo the entry. headErr is the error, if
// any, from updating the head file afterwards.
func (t entryTarget) checkEntry(ctx context.Context, l *ledger.Ledger, ledgerDir string, headErr error, check entryCheck) Receipt {
	receipt := Receipt{Ledger: ledgerDir, Warnings: []string{}}
	warnf := func(format string, args ...any) {
		receipt.Warnings = append(receipt.Warnings, fmt.Sprintf(format, args...))
	}
	if errors.As(headErr, new(*ledger.IntegrityError)) {
		warnf("deletion is blocked until you have added all missing holds and notes and run mqhk history accept: %v", errors.Unwrap(headErr))
	} else if headErr != nil {
		warnf("%v", headErr)
	}
	if err := t.share(ctx, l); err != nil {
		warnf("%s", operation.NotShared(err))
	}
	switch known, err := l.HasObserved(ctx, t.Name); {
	case err != nil:
		warnf("%v", err)
	case !known:
		warnf("this ledger has no run on %s: %s", t.Name, wrongLedgerHint(ledgerDir))
	}
	mayRemoveSegments := t.Platform == mq.Multiplatforms
	if check.segment == "" && (!check.retainsLog || !mayRemoveSegments) {
		return receipt
	}

	inventory, err := t.readInventory(ctx, l)
	if err == nil && len(inventory.Segments) == 0 {
		err = errors.New("it listed no segments")
	}
	switch {
	case check.segment == "":
	case err != nil:
		warnf("cannot check whether %s lists %s: %v", t.Name, check.segment, err)
	case !hasSegment(inventory, check.segment):
		warnf("%s is not listed by %s: %s", check.segment, t.Name, check.adviceIfMissing)
	}
	if check.retainsLog && err == nil && inventory.Remover != recovery.ByHousekeeper {
		condition := "(LogManagement=Automatic, or a REPLICATED log)"
		if inventory.Remover == recovery.ByManagerOnceArchived {
			condition = "once they are marked as archived (LogManagement=Archive)"
		}
		warnf("%s removes extents itself %s and ignores holds and notes: the required extents survive only in a store, "+
			"which the archive task of %s must name; mqhk plan reports extents without a copy (%s)", t.Name, condition, t.Name, finding.SegmentAtRisk)
	}
	return receipt
}

// hasSegment reports whether a segment, given as NAME or LIBRARY/NAME, is on the target
// or in a store. The inventory also lists segments that recovery requires but that exist
// in neither place; those do not count.
func hasSegment(inventory recovery.Inventory, segment string) bool {
	library, name, qualified := strings.Cut(segment, "/")
	if !qualified {
		library, name = "", segment
	}
	return slices.ContainsFunc(inventory.Segments, func(s recovery.Segment) bool {
		isCopy := func(c recovery.Copy) bool { return c.Segment == s.ID }
		return s.ID.Name == name && (library == "" || s.ID.Library == library) &&
			(s.State != recovery.Absent || slices.ContainsFunc(inventory.Copies, isCopy))
	})
}
