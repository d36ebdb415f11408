package run

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// storeChecker decides whether the store of a job can take copies, and has room for them.
type storeChecker struct{ operation.Env }

func (o Options) storeChecker() storeChecker { return storeChecker{o.Env} }

// localLogPath returns the local path of the log that a plan archives, or "" if the log
// is remote or nothing is archived.
func (sc storeChecker) localLogPath(j job, plan sdk.Plan) string {
	for _, a := range plan.Actions {
		if a.Kind == sdk.KindArchive {
			return sc.Gate.LocalLogPath(j.target, a.Object)
		}
	}
	return ""
}

// storeFindings returns the problems of the job's store. logPath is the local path of the
// log, or "".
func (sc storeChecker) storeFindings(ctx context.Context, j job, logPath string) []finding.Finding {
	name := j.task.Store
	settings, ok := sc.Stores[name]
	oneFinding := func(code finding.Code, format string, args ...any) []finding.Finding {
		return []finding.Finding{finding.ForTarget(j.target.Name, code, format, args...).About(name)}
	}
	switch {
	case j.traits().Migrates:
		return nil
	case name == "":
		return oneFinding(finding.StoreUnusable, "the task names no store; an apply would archive nothing, and delete only segments that need no copy")
	case !ok:
		return oneFinding(finding.StoreUnusable, "store %s is not configured; an apply would archive nothing, and delete only segments that need no copy", name)
	case j.traits().UsesSaveFiles && settings.Library == "":
		return oneFinding(finding.StoreUnusable, "store %s names no library for save files, which are needed to read a receiver; set \"library\" in its block", name)
	}
	var err error
	if backend, ok := sc.Backends[name].(store.Local); ok {
		err = stall.Do(ctx, "checking store "+name, func(context.Context) error { return backend.CheckLog(logPath) })
	}
	switch {
	case errors.Is(err, stall.ErrHung): // the listing reports it
	case err != nil:
		return oneFinding(finding.StoreUnusable, "store %s is unusable: %v; an apply would archive nothing, and delete only segments that need no copy", name, err)
	case settings.OnDisk && !slices.Contains(sc.Simulated, j.target.Name):
		return oneFinding(finding.StoreSameFilesystem,
			"store %s may be on the file system of the log (same_filesystem = true), so one failure could destroy both", name)
	}
	return nil
}

// lacksStore reports whether the job has no usable store.
func (sc storeChecker) lacksStore(ctx context.Context, j job, plan sdk.Plan) bool {
	return slices.ContainsFunc(sc.storeFindings(ctx, j, sc.localLogPath(j, plan)), func(f finding.Finding) bool {
		return f.Code == finding.StoreUnusable
	})
}

// deletesAwaitingArchive returns the number and size of the segments whose delete action
// depends, directly or indirectly, on an archive action.
func deletesAwaitingArchive(plan sdk.Plan) (segments int, bytes int64) {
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

// externalStore is the kind of store whose copies are made by the operator's own backup
// software. mqhk copies nothing, and retains a segment until the system reports it as
// saved.
const externalStore = "external"

// retainUncopied changes a plan so that it retains segments instead of archiving them: all
// of them if the store is external or a copy has failed, and those that a note needs if there is
// no store. It removes the actions on those segments, and all that depend on a removed action.
func (sc storeChecker) retainUncopied(j job, plan *sdk.Plan) {
	settings, hasStore := sc.Stores[j.task.Store]
	hasFailed := j.copying != perform.CopiesWork
	if j.traits().Migrates || hasStore && settings.Kind != externalStore && !hasFailed {
		return
	}
	retained := make(map[recovery.SegmentID]bool)
	waiting := recovery.Verdict{Kind: recovery.Defer, Reason: string(finding.NotSaved), Explanation: "waiting for a copy in store " + j.task.Store}
	for _, a := range plan.Actions {
		if hasFailed && isArchive(a) {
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
				why := fmt.Sprintf("store %s is external: waiting for the site to save it", j.task.Store)
				return recovery.Verdict{Kind: recovery.Defer, Reason: string(finding.NotSaved), Explanation: why}, true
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
			j.target.Name, j.target.Platform.CountSegments(len(retained)), j.task.Store).About(j.task.Store))
	}
}

// noteVerdict returns a verdict that keeps a segment, if a note needs it.
func noteVerdict(inv recovery.Inventory, s recovery.Segment) (recovery.Verdict, bool) {
	for _, required := range inv.Required {
		if (required.Kind == recovery.DataBackup || required.Kind == recovery.Replay) && required.From <= s.To {
			return recovery.Verdict{
				Kind:        recovery.Keep,
				Reason:      "needed-" + required.Kind.String(),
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
			*v = recovery.Verdict{Kind: recovery.Defer, Reason: "behind", Explanation: "waiting for " + firstRetained.String() + ": segments are deleted oldest first"}
			retained[id] = true
		}
	}
	// Recoverability says which recoveries are possible after the plan. All required segments now
	// stay on the system, so compute it again with the zero rule, which deletes nothing.
	if firstRetained.Name != "" {
		manager.Recoverability = recovery.Decide([]recovery.Inventory{manager.Inventory}, recovery.RetentionRule{}).Managers[0].Recoverability
	}
}
