package run

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// This file checks during planning whether the task's store can take the copies. It
// adjusts the plan if the store is unusable, or if it is external, which means that the
// operator's own backup software makes the copies.

// localLogPath returns the local path of the log that a plan archives, or "" if the log
// is remote or nothing is archived.
func (r *runner) localLogPath(j job, plan plugins.Plan) string {
	for _, a := range plan.Actions {
		if a.Kind == plugins.KindArchive {
			return r.Gate.LocalLogPath(j.target, a.Object)
		}
	}
	return ""
}

// storeFindings returns the problems of the job's store. logPath is the local path of the
// log, or "".
func (r *runner) storeFindings(j job, logPath string) []finding.Finding {
	name := j.task.Store
	settings, ok := r.Stores[name]
	oneFinding := func(code finding.Code, format string, args ...any) []finding.Finding {
		return []finding.Finding{finding.ForTarget(j.target.Name, code, format, args...)}
	}
	switch {
	case j.info().Migrates:
		return nil // z/OS itself moves archive logs off disk, so no store is needed
	case name == "":
		return oneFinding(finding.StoreNotConfigured, "the task names no store; an apply would archive nothing, and delete only segments that need no copy")
	case !ok:
		return oneFinding(finding.StoreNotConfigured, "store %s is not configured; an apply would archive nothing, and delete only segments that need no copy", name)
	case j.info().SaveFiles && settings.Library == "":
		return oneFinding(finding.StoreUnsuitable, "store %s names no library for save files, which are needed to read a receiver", name)
	}
	switch err := r.checkStore(name, logPath); {
	case err != nil:
		return oneFinding(finding.StoreUnsuitable, "store %s is unusable: %v; an apply would archive nothing, and delete only segments that need no copy", name, err)
	case settings.OnDisk:
		return oneFinding(finding.StoreSameFilesystem, "store %s may be on the file system of the log (same_filesystem = true), so one failure could destroy both", name)
	}
	return nil
}

// checkStore returns an error if it is known in advance that the named store would reject
// copies of the log at logPath.
func (r *runner) checkStore(name, logPath string) error {
	if backend, ok := r.Backends[name].(store.Local); ok {
		return backend.CheckLog(logPath)
	}
	return nil
}

// lacksStore reports whether the job has no usable store.
func (r *runner) lacksStore(j job, plan plugins.Plan) bool {
	return slices.ContainsFunc(r.storeFindings(j, r.localLogPath(j, plan)), func(f finding.Finding) bool {
		return f.Code == finding.StoreNotConfigured || f.Code == finding.StoreUnsuitable
	})
}

// skipArchivesWithoutStore skips the plan's archive actions if there is no usable store,
// and returns the other actions. The findings give the reason.
func (a *applier) skipArchivesWithoutStore(plan plugins.Plan) []plugins.Action {
	if !a.lacksStore(a.job, plan) {
		return plan.Actions
	}
	var others []plugins.Action
	for _, action := range plan.Actions {
		if action.Kind == plugins.KindArchive {
			a.setResult(action, plugins.Skipped, "no usable store")
		} else {
			others = append(others, action)
		}
	}
	return others
}

// deletesAwaitingArchive returns the number and size of the segments whose delete action
// depends, directly or indirectly, on an archive action.
func deletesAwaitingArchive(plan plugins.Plan) (segments int, bytes int64) {
	sizes := make(map[recovery.SegmentID]int64)
	for _, manager := range plan.Decision.Managers {
		for _, s := range manager.Inventory.Segments {
			sizes[s.ID] = s.Bytes
		}
	}
	blocked := make(map[string]bool)
	for _, a := range plan.Actions {
		if a.Kind != plugins.KindArchive && !slices.ContainsFunc(a.DependsOn, func(id string) bool { return blocked[id] }) {
			continue
		}
		blocked[a.ID] = true
		if a.Kind == plugins.KindDelete {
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

// retainForExternalStore changes a plan so that the segments that it would archive are
// retained until the operator's backup has saved them. It removes the actions on those
// segments, and all actions that depend on a removed action.
func retainForExternalStore(j job, plan *plugins.Plan) {
	retained := make(map[recovery.SegmentID]bool)
	for m := range plan.Decision.Managers {
		retainUnsavedSegments(j.task.Store, &plan.Decision.Managers[m], retained)
	}
	if len(retained) == 0 {
		return
	}
	dropped := make(map[string]bool)
	plan.Actions = slices.DeleteFunc(plan.Actions, func(a plugins.Action) bool {
		if retained[a.Segment] || slices.ContainsFunc(a.DependsOn, func(id string) bool { return dropped[id] }) {
			dropped[a.ID] = true
			return true
		}
		return false
	})
	plan.Findings = append(plan.Findings, finding.New(finding.NotSaved, "%s: %s are retained until the site has saved them and all older ones, because store %s is external",
		j.target.Name, j.target.Platform.CountSegments(len(retained)), j.task.Store))
}

// retainUnsavedSegments changes the verdict ArchiveDelete to HoldBack, which keeps a
// segment for now. If segments must be deleted oldest first, it also holds back the
// deletes of all newer segments. It adds all these segments to retained.
func retainUnsavedSegments(store string, manager *recovery.ManagerDecision, retained map[recovery.SegmentID]bool) {
	var firstRetained recovery.SegmentID
	manager.Verdicts = slices.Clone(manager.Verdicts)
	for i := range manager.Verdicts {
		v, id := &manager.Verdicts[i], manager.Inventory.Segments[i].ID
		switch {
		case v.Kind == recovery.ArchiveDelete:
			*v = recovery.Verdict{Kind: recovery.HoldBack, Reason: string(finding.NotSaved), Why: fmt.Sprintf("store %s is external: waiting for the site to save it", store)}
			retained[id] = true
			if firstRetained.Name == "" {
				firstRetained = id
			}
		case v.Kind.Deletes() && manager.Inventory.Ordered && firstRetained.Name != "":
			*v = recovery.Verdict{Kind: recovery.HoldBack, Reason: "behind", Why: "waiting for " + firstRetained.String() + ": segments are deleted oldest first"}
			retained[id] = true
		}
	}
	// Outlook says which recoveries are possible after the plan. All required segments now
	// stay on the system, so compute it again with the zero rule, which deletes nothing.
	if firstRetained.Name != "" {
		manager.Outlook = recovery.Decide([]recovery.Inventory{manager.Inventory}, recovery.RetentionRule{}).Managers[0].Outlook
	}
}
