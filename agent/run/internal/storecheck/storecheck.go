// Package storecheck decides whether the store of a task can take copies of segments, and has room for them.
package storecheck

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/storekind"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Checker checks the store of one task on one target.
type Checker struct {
	operation.Env
	Task guard.Task
	// Copying is what the earlier rounds of an apply have shown.
	Copying perform.Copying
}

func (c Checker) migrates() bool { return c.Task.Driver.Traits().Migrates }

// IsExternal reports whether the site's own software makes the copies.
func (c Checker) IsExternal() bool { return storekind.Of(c.Stores[c.Task.Store].Kind).IsExternal }

// PlanFindings returns the problems of the store to which a plan archives.
func (c Checker) PlanFindings(ctx context.Context, plan sdk.Plan) []finding.Finding {
	return c.Findings(ctx, c.localLogPath(plan))
}

// localLogPath returns the local path of the log that a plan archives, or "" if the log
// is remote or nothing is archived.
func (c Checker) localLogPath(plan sdk.Plan) string {
	for _, a := range plan.Actions {
		if a.Kind == sdk.KindArchive {
			return c.Gate.LocalLogPath(c.Task.Target, a.Object)
		}
	}
	return ""
}

// Findings returns the problems of the task's store. logPath is the local path of the
// log, or "".
func (c Checker) Findings(ctx context.Context, logPath string) []finding.Finding {
	name := c.Task.Store
	settings, ok := c.Stores[name]
	oneFinding := func(code finding.Code, format string, args ...any) []finding.Finding {
		return []finding.Finding{finding.ForTarget(c.Task.Target.Name, code, format, args...).About(name)}
	}
	noStore := func(format string, args ...any) []finding.Finding {
		return []finding.Finding{oneFinding(finding.StoreUnusable, format, args...)[0].WithEdit(finding.AnyStore)}
	}
	switch {
	case c.migrates():
		return nil
	case name == "":
		return noStore("the task names no store; an apply would archive nothing, and delete only segments that need no copy")
	case !ok:
		return noStore("store %s is not configured; an apply would archive nothing, and delete only segments that need no copy", name)
	case c.LacksEncryption(name):
		return []finding.Finding{c.EncryptionFinding(name)}
	case c.Task.Driver.Traits().UsesSaveFiles && settings.Library == "":
		return oneFinding(finding.StoreUnusable, "store %s names no library for save files, which are needed to read a receiver; set \"library\" in its block", name)
	}
	var err error
	if backend, ok := c.Backends[name].(store.Local); ok {
		err = stall.Do(ctx, "checking store "+name, func(context.Context) error { return backend.CheckLog(logPath) })
	}
	switch {
	case errors.Is(err, stall.ErrHung): // the listing reports it
	case err != nil:
		return oneFinding(finding.StoreUnusable, "store %s is unusable: %v; an apply would archive nothing, and delete only segments that need no copy", name, err)
	case c.IsOnLogDisk(logPath):
		return oneFinding(finding.StoreSameFilesystem,
			"store %s is on the file system of the log (same_filesystem = true), so one failure could destroy both", name)
	}
	return nil
}

// IsOnLogDisk reports whether the task's store is known to be on the file system of a local log.
func (c Checker) IsOnLogDisk(logPath string) bool {
	local, ok := c.Backends[c.Task.Store].(store.Local)
	if !ok || logPath == "" {
		return false
	}
	shares, _ := local.SharesFilesystem(logPath) // the watch reports a disk that cannot be measured
	return shares
}

// DeletesAwaitingArchive returns the number and size of the segments whose delete action
// depends, directly or indirectly, on an archive action.
func DeletesAwaitingArchive(plan sdk.Plan) (segments int, bytes int64) {
	sizes := make(map[recovery.SegmentID]int64)
	for _, manager := range plan.Decision.Managers {
		for _, s := range manager.Inventory.Segments {
			sizes[s.ID] = s.Bytes
		}
	}
	blocked := make(map[string]bool)
	for a := range sdk.Singles(plan.Actions) {
		if a.Kind != sdk.KindArchive && !slices.ContainsFunc(a.DependsOn, func(id string) bool { return blocked[id] }) {
			continue
		}
		blocked[a.ID] = true
		if a.Kind == sdk.KindDelete {
			segments++
			bytes += sizes[a.Segment]
		}
	}
	return segments, bytes
}

// RetainUncopied changes a plan so that it retains segments instead of archiving them: all
// of them if the store is external or a copy has failed, and those that a note needs if there is
// no store. It removes the actions on those segments, and all that depend on a removed action.
func (c Checker) RetainUncopied(plan *sdk.Plan) {
	settings, hasStore := c.Stores[c.Task.Store]
	hasFailed := c.Copying != perform.CopiesWork
	if c.migrates() || hasStore && !storekind.Of(settings.Kind).IsExternal && !hasFailed {
		return
	}
	retained := make(map[recovery.SegmentID]bool)
	waiting := recovery.Verdict{Kind: recovery.Defer, Reason: recovery.Reason(finding.NotSaved), Explanation: "waiting for a copy in store " + c.Task.Store}
	for _, a := range plan.Actions {
		if hasFailed && a.Kind == sdk.KindArchive {
			retained[a.Segment] = true
		}
	}
	for m := range plan.Decision.Managers {
		manager := &plan.Decision.Managers[m]
		retainSegments(manager, retained, func(s recovery.Segment) (recovery.Verdict, bool) {
			if hasFailed {
				return waiting, true
			}
			if hasStore {
				why := fmt.Sprintf("store %s is external: waiting for the site to save it", c.Task.Store)
				return recovery.Verdict{Kind: recovery.Defer, Reason: recovery.Reason(finding.NotSaved), Explanation: why}, true
			}
			return noteVerdict(manager.Inventory, s)
		})
		for i, v := range manager.Verdicts {
			if v.Kind == recovery.Archive && retained[manager.Inventory.Segments[i].ID] {
				manager.Verdicts[i] = waiting
			}
		}
	}
	if len(retained) == 0 {
		return
	}
	dropped := make(map[string]bool)
	plan.Actions = slices.DeleteFunc(sdk.Expand(plan.Actions), func(a sdk.Action) bool {
		if retained[a.Segment] || slices.ContainsFunc(a.DependsOn, func(id string) bool { return dropped[id] }) {
			dropped[a.ID] = true
			return true
		}
		return false
	})
	if hasStore && !hasFailed {
		plan.Findings = append(plan.Findings, finding.New(finding.NotSaved, "%s: %s are retained until the site has saved them and all older ones, because store %s is external",
			c.Task.Target.Name, c.Task.Target.Platform.CountSegments(len(retained)), c.Task.Store).About(c.Task.Store).
			WithRemedy("Save them with the product that the store stands for. On Multiplatforms, that job must record each extent with mqhk note saved."))
	}
}

// noteVerdict returns a verdict that keeps a segment, if a note needs it.
func noteVerdict(inv recovery.Inventory, s recovery.Segment) (recovery.Verdict, bool) {
	for _, required := range inv.Required {
		if (required.Kind == recovery.DataBackup || required.Kind == recovery.Replay) && required.From <= s.To {
			return recovery.Verdict{
				Kind:        recovery.Keep,
				Reason:      required.Kind.Reason(),
				Explanation: "needed by " + required.Source + ", and there is no store for a copy",
			}, true
		}
	}
	return recovery.Verdict{}, false
}

// retainSegments replaces the verdict ArchiveDelete with the one that retain returns, if
// any. If segments must be deleted oldest first, it also holds back the deletes of all
// newer segments. It adds all these segments to retained.
func retainSegments(manager *recovery.ManagerDecision, retained map[recovery.SegmentID]bool, retain func(recovery.Segment) (recovery.Verdict, bool)) {
	var firstRetained recovery.SegmentID
	manager.Verdicts = slices.Clone(manager.Verdicts)
	for i := range manager.Verdicts {
		v := &manager.Verdicts[i]
		id := manager.Inventory.Segments[i].ID
		if !v.Kind.Deletes() {
			continue
		}
		switch verdict, ok := retain(manager.Inventory.Segments[i]); {
		case v.Kind == recovery.ArchiveDelete && ok:
			*v = verdict
			retained[id] = true
			if firstRetained.Name == "" {
				firstRetained = id
			}
		case manager.Inventory.Ordered && firstRetained.Name != "":
			*v = recovery.Verdict{Kind: recovery.Defer, Reason: recovery.ReasonBehind, Explanation: "waiting for " + firstRetained.String() + ": segments are deleted oldest first"}
			retained[id] = true
		}
	}
	// Recoverability says which recoveries are possible after the plan. All required segments now
	// stay on the system, so compute it again with the zero rule, which deletes nothing.
	if firstRetained.Name != "" {
		manager.Recoverability = recovery.Decide([]recovery.Inventory{manager.Inventory}, recovery.RetentionRule{}).Managers[0].Recoverability
	}
}
