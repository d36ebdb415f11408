package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/storekind"
	"github.com/mqhk/mqhk/policies"
)

// Receipt tells the operator what was recorded in which ledger, and warns if it may not have
// the intended effect.
type Receipt struct {
	Hold     Hold          `json:"hold,omitzero"`
	Lifted   []ledger.Hold `json:"lifted,omitempty"`
	Notes    []ledger.Note `json:"notes,omitempty"`
	Ledger   string        `json:"ledger"` // directory or database
	Warnings []string      `json:"warnings,omitempty"`
	// UsableSince has, for each target of a give-up, the time after which a backup must have been started
	// to stay usable. It lacks a target whose recovery window is "0s", or for which mqhk cannot tell.
	UsableSince map[string]time.Time `json:"usable_since,omitempty"`
	// IsUnchanged is set if a backup was not noted, because the note in Notes has no earlier start.
	IsUnchanged bool `json:"unchanged,omitempty"`
	// Unprotected says why the log that the entry needs can be lost although it was recorded.
	Unprotected string `json:"unprotected,omitempty"`
	// Unreached says why no run on the target may ever see the entry.
	Unreached string `json:"unreached,omitempty"`
}

// warnOfRemainder warns that instance still has a hold or note that has just been ended on target.
// That happens if the two targets are not yet known to have the same log.
func (r *Receipt) warnOfRemainder(kind string, id int64, instance, target string) {
	r.warnf("%s still has this %s, with the ID %d, because mqhk does not know whether %[1]s has the same log as %[4]s; if it has, end that %[2]s too",
		instance, kind, id, target)
}

func (r *Receipt) warnf(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

// confirm shares a hold or note that is already recorded, so an unreachable target cannot
// delay or undo it. headErr is the error, if any, from updating the head file.
func (s *Session) confirm(ctx context.Context, headErr error) Receipt {
	r := Receipt{Ledger: s.LedgerLocation()}
	if errors.As(headErr, new(*ledger.IntegrityError)) {
		r.warnf("deletion is blocked until you have added all missing holds and notes and run mqhk history accept: %v", errors.Unwrap(headErr))
	} else if headErr != nil {
		r.warnf("%v", headErr)
	}
	isShared, err := s.share(ctx, s.state.Ledger)
	if err != nil {
		r.warnf("%s", operation.NotShared(err))
	}
	switch hasRun, err := s.state.Ledger.HasObserved(ctx, s.target.Name); {
	case hasRun:
	case err != nil:
		r.warnf("%v", err)
	case isShared || s.selection.Transcript != "":
		r.warnf("this ledger has no run on %s: %s", s.target.Name, s.wrongLedgerHint())
	default:
		r.Unreached = s.explainUnreached()
	}
	return r
}

func (s *Session) explainUnreached() string {
	noFile := connect.SidecarName + " beside the log does not have it"
	if s.target.Platform == mq.ZOS {
		noFile = "z/OS has no " + connect.SidecarName + " to pass it on"
	}
	return fmt.Sprintf("the ledger in %s has no run on %s, and %s, so the runs that use another ledger ignore it; %s "+
		"If so, `mqhk run --target %[2]s` makes the first run. If not, repeat this command with the agent's ledger",
		s.LedgerLocation(), s.target.Name, noFile, s.wrongLedgerHint())
}

// checkLog warns, with advice, if the optional segment of a hold or note does not exist. With
// retainsLog it also checks that the queue manager will not remove the segments itself.
func (s *Session) checkLog(ctx context.Context, r *Receipt, segment, advice string, retainsLog bool) {
	var checker platform.ProtectionChecker
	if retainsLog && s.target.Platform != "" { // it is empty if only the ledger knows the target
		checker, _ = drivers.For(s.target).(platform.ProtectionChecker)
	}
	checksProtection := checker != nil
	// Held log may be lost before the next run, so the ledger learns now what there is. It must not
	// learn what a running apply is just deleting. On z/OS, the list is not worth jobs of its own.
	recordsHeldLog := r.Hold.ID != 0 && s.target.Platform != "" && s.state.Ledger.CheckUnclaimed(ctx, s.target.Name, operation.ApplyTask) == nil
	if segment == "" && !checksProtection && (!recordsHeldLog || drivers.TraitsOf(s.target.Platform).ReadsLogOnDemand) {
		return
	}
	name := s.target.Name
	snapshot, err := s.observe(ctx)
	inventory := mergeInventories(snapshot)
	if err == nil && inventory.IsCircular() {
		r.warnf("this protects nothing in the log of %s, because that log is circular: MQ overwrites its files", name)
		if r.Hold.ID != 0 {
			r.warnf("the hold keeps only the FDC and trace files of the host")
		}
		return
	}
	if err == nil && len(inventory.Segments) == 0 {
		err = errors.New("it listed no segments")
	}
	switch {
	case segment == "":
	case err != nil:
		r.warnf("cannot check whether %s lists %s: %v", name, segment, err)
	case !hasSegment(inventory, segment):
		r.warnf("%s is not listed by %s: %s", segment, name, advice)
	}
	if err == nil && recordsHeldLog {
		for _, inv := range snapshot.Inventories {
			_ = s.state.Ledger.RecordKnownSegments(ctx, name, inv) // otherwise the next run does
		}
	}
	if checksProtection && err == nil {
		protection := checker.CheckProtection(ctx, protectionSource{s, snapshot.Directory}, s.target, inventory)
		r.Warnings = append(r.Warnings, protection.Warnings...)
		r.Unprotected = protection.Unprotected
	}
}

// protectionSource implements [platform.ProtectionSource].
type protectionSource struct {
	*Session
	logDirectory string
}

func (s protectionSource) CopyingRule() (recovery.RetentionRule, error) {
	task, ok := s.copyingTask()
	if !ok {
		return recovery.RetentionRule{}, platform.ErrNoCopyingTask
	}
	if local, ok := s.state.Stores[task.Store].(store.Local); ok {
		logPath := s.gate(connect.Plan, s.state).LocalLogPath(s.target, s.logDirectory)
		if err := local.CheckLog(logPath); err != nil {
			return recovery.RetentionRule{}, fmt.Errorf("store %s is unusable: %w", task.Store, err)
		}
	}
	return task.RetentionRule(), nil
}

// copyingTask returns a task in mode apply that can copy the log of the session's target.
func (s *Session) copyingTask() (policies.Task, bool) {
	for _, policy := range SitePolicies(s.Config) {
		for _, task := range tasksOn(s.target, policy) {
			info, hasStore := s.storeInfos[task.Store]
			mayArchive := task.Allow.Has(policies.Capability{Kind: policies.AllowArchive})
			if policy.ModeOf(task) == policies.Apply && mayArchive && hasStore && !storekind.Of(info.Kind).IsExternal {
				return task, true
			}
		}
	}
	return policies.Task{}, false
}

// hasSegment reports whether NAME or LIBRARY/NAME is on the target or in a store.
func hasSegment(inventory recovery.Inventory, name string) bool {
	return slices.ContainsFunc(inventory.Segments, func(s recovery.Segment) bool {
		isCopy := func(c recovery.Copy) bool { return c.Segment == s.ID }
		return (name == s.ID.Name || name == s.ID.String()) && (s.State != recovery.Absent || slices.ContainsFunc(inventory.Copies, isCopy))
	})
}
