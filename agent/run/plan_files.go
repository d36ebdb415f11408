package run

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/storekind"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// SharedHost lists the targets that share MQ's errors and trace directories, and their
// tasks, in the same order for each of those targets. Jobs share it, and must not change it.
type SharedHost struct {
	Targets []mq.Target
	Tasks   []HostTask
}

// HostTask is a task on one target of a [SharedHost].
type HostTask struct {
	policies.Task
	Policy, Target string
	Mode           policies.Mode // of its schedule, if it has one
	MayApply       bool          // see [MayApply]
	IsSelected     bool          // this command or agent runs it
	IsBinding      bool          // it is in the configuration or in mode apply, so other tasks must keep what it keeps
}

// fileOwner returns the first target on the job's host for which the same work is done.
func (r *runner) fileOwner(j job) string {
	mode := policies.Plan
	if r.isApply() {
		mode = policies.Apply
	}
	for _, t := range j.host.Tasks {
		isSameMode := t.MayApply == j.mayApply()
		if r.Key != "" { // the agent runs only scheduled tasks
			isSameMode = t.Mode == mode
		}
		if j.saved == nil && t.IsSelected && isSameMode && slices.Equal(t.Directories, j.task.Directories) {
			return t.Target
		}
	}
	return j.target.Name
}

// namedStore returns the store of the job's task, or else that of another task for the
// same files, which must not lose its copies.
func (j job) namedStore() string {
	if j.task.Store != "" {
		return j.task.Store
	}
	for _, t := range j.host.Tasks {
		if t.IsBinding && t.Store != "" {
			return t.Store
		}
	}
	return ""
}

// documentStore returns the job's store, or "" if that cannot store documents.
func (r *runner) documentStore(j job) string {
	if settings, ok := r.Stores[j.namedStore()]; ok && !storekind.Of(settings.Kind).IsExternal {
		return j.namedStore()
	}
	return ""
}

// documentStores returns the stores in which the jobs save documents.
func (r *runner) documentStores(jobs []job) []string {
	var names []string
	for _, j := range jobs {
		if name := r.documentStore(j); slices.Contains(j.kinds, sdk.KindSaveDocument) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func isFileDelete(a sdk.Action) bool { return a.Kind == sdk.KindDeleteFile }

// completeFileActions binds the actions of a valid plan to their directories, and removes
// the files that must be kept. It returns the responses that the plan's documents consist of.
// These come from the cache, so the host saves exactly what the plugin has checked.
func (r *runner) completeFileActions(ctx context.Context, j job, files fileScope, plan *sdk.Plan, cache *querycache.Cache) (map[mq.Query]mq.Response, error) {
	if len(plan.Actions) == 0 {
		return nil, nil
	}
	plan.Actions = sdk.Expand(plan.Actions)                    // some may be removed
	if r.storeChecker(j).LacksEncryption(r.documentStore(j)) { // the round reports it
		removeFiles(plan, pathsOf(*plan, sdk.KindSaveDocument))
	}
	responses := map[mq.Query]mq.Response{}
	for i, a := range plan.Actions {
		if !guard.IsFileAction(a.Kind) {
			continue
		}
		plan.Actions[i].Fingerprint = files.inodes[a.Directory]
		if isFileDelete(a) {
			plan.Actions[i].Object = a.Directory
		}
		for _, f := range a.Files {
			if !guard.IsResponse(f) {
				continue
			}
			response, err := j.pluginQuerier(cache.View()).Query(ctx, f.Query)
			if err != nil {
				return nil, fmt.Errorf("reading %s for the document %s: %w", f.Name, a.Object, err)
			}
			responses[f.Query] = response
		}
	}
	if err := r.honourOtherTasks(ctx, j, plan, cache); err != nil {
		return nil, err
	}
	return responses, r.checkFileDeletes(ctx, j, files, plan, cache)
}

// honourOtherTasks plans with the settings of each other task for the same directories, and
// keeps the files that any of them keeps.
func (r *runner) honourOtherTasks(ctx context.Context, j job, plan *sdk.Plan, cache *querycache.Cache) error {
	for _, t := range j.host.Tasks {
		if !t.IsBinding || !slices.ContainsFunc(plan.Actions, isFileDelete) {
			continue
		}
		other := *plan
		request := j.request
		_, err := r.callPlugin(ctx, j, func(p Plugin) (err error) {
			request.Config, err = policies.DecodeConfig(t.Config, p.Describe().Schema)
			if err == nil && !reflect.DeepEqual(request.Config, j.request.Config) {
				other, err = r.callPlan(ctx, p, j, request, cache.View())
			}
			return err
		})
		if err != nil {
			return err
		}
		if kept := restrictFileDeletes(plan, pathsOf(other, sdk.KindDeleteFile)); kept > 0 {
			plan.Findings = append(plan.Findings, finding.ForTarget(j.target.Name, finding.DeletionSkipped,
				"task %s/%s of %s keeps %s of this host; a file is deleted only when no task of the host keeps it",
				t.Policy, t.Name, t.Target, humanize.Count(kept, "more file")))
		}
	}
	return nil
}

// A clock is in doubt if it is this far ahead of the agent's, or of the previous run.
const (
	maxClockLead = 24 * time.Hour
	maxRunGap    = 180 * 24 * time.Hour
)

// checkFileDeletes removes all deletes from the plan if there is a hold, or if the holds, the
// clock or the store are in doubt. A hold also keeps the old versions of documents.
func (r *runner) checkFileDeletes(ctx context.Context, j job, files fileScope, plan *sdk.Plan, cache *querycache.Cache) error {
	now, err := r.AgentTime(ctx, j.target)
	if err != nil {
		return err
	}
	held, holdsErr := r.heldTarget(ctx, j, files.dataDir, cache, now)
	if held != "" || holdsErr != nil {
		for i := range plan.Actions {
			plan.Actions[i].Keep = sdk.Keep{}
		}
	}
	if !slices.ContainsFunc(plan.Actions, isFileDelete) {
		return nil
	}
	var reason finding.Finding
	store, hasStore := r.Stores[j.namedStore()]
	clock := files.observed
	previous := j.request.PreviousRun
	switch {
	case holdsErr != nil:
		reason = finding.New(finding.NoResponse, "the holds are unknown: %v", holdsErr)
	case held != "":
		reason = finding.New(finding.OnHold, "%s has a hold", held)
	case clock.Sub(now) > maxClockLead, !previous.IsZero() && clock.Sub(previous) > maxRunGap:
		reason = finding.New(finding.NotChecked, "the target's clock, %s, is far ahead of this machine's or of the previous run", clock.Format(time.RFC3339)).
			WithRemedy("Correct the clock before the next run, or add a hold. If it is right, the next run continues.")
	case j.namedStore() != "" && !hasStore:
		reason = finding.New(finding.StoreUnusable, "store %s is not configured", j.namedStore()).About(j.namedStore()).WithEdit(finding.AnyStore)
	case storekind.Of(store.Kind).IsExternal:
		plan.Findings = append(plan.Findings, finding.ForTarget(j.target.Name, finding.CheckSkipped,
			"store %s is external, so files are deleted without a copy by mqhk", j.namedStore()).
			WithRemedy("Include these directories in your backups, or give the task a store with the edit below.").WithEdit(finding.AnyStore))
		return nil
	default:
		return nil
	}
	kept := restrictFileDeletes(plan, nil)
	reason.Message = fmt.Sprintf("%s: keeping %s, because %s", j.target.Name, humanize.Count(kept, "old file"), reason.Message)
	plan.Findings = append(plan.Findings, reason)
	return nil
}

// heldTarget returns the name of a queue manager on the job's host that has a hold, or "". A
// hold on some segments counts too: it marks an incident, for which the files are evidence.
func (r *runner) heldTarget(ctx context.Context, j job, dataDir string, cache *querycache.Cache, now time.Time) (string, error) {
	for _, t := range j.hostManagers(ctx, dataDir, cache) {
		// The file has the holds of other ledgers. It may be on a disk that another host has mounted.
		sidecar, err := operation.ReadSidecar(ctx, cache.Source(), t.ManagerName())
		if err != nil && (t.Name == j.target.Name || errors.As(err, new(*ledger.NewerSidecarError))) {
			if snap, _ := snapshot.Take(ctx, cache.View(), t, platform.Retention{}); !snap.IsStandby() {
				return "", err
			}
		}
		sidecar, err = r.MergeSidecar(ctx, t.Name, sidecar)
		if err != nil || len(ledger.Unexpired(sidecar.Holds, now)) > 0 {
			return t.Name, err
		}
	}
	return "", nil
}

// hostManagers returns the queue managers that share the job's directories. mqs.ini also has
// those that are reached in another way, or by another agent.
func (j job) hostManagers(ctx context.Context, dataDir string, cache *querycache.Cache) []mq.Target {
	if len(j.host.Targets) == 0 {
		return []mq.Target{j.target}
	}
	all := slices.Clone(j.host.Targets)
	response, _ := cache.View().Query(ctx, mq.Query{Language: mq.File, QueueManager: j.target.ManagerName(), Text: mq.JoinPath(dataDir, "mqs.ini")})
	for _, m := range mqini.Managers(mqini.Parse(response.Body)) {
		if !slices.ContainsFunc(all, func(t mq.Target) bool { return t.ManagerName() == m.Name }) {
			all = append(all, mq.Target{Name: "queue manager " + m.Name, Manager: m.Name}) // not a label in this ledger
		}
	}
	return all
}

// pathsOf returns the files that the plan's actions of one kind name.
func pathsOf(plan sdk.Plan, kind sdk.Kind) map[string]bool {
	paths := map[string]bool{}
	for _, a := range plan.Actions {
		for _, f := range a.Files {
			if a.Kind == kind {
				paths[mq.JoinPath(a.Directory, f.Name)] = true
			}
		}
	}
	return paths
}

// keepProtectedFiles takes the files that no action may name out of a plan. A correct plugin can
// name one, because its directories have such files, like AMQERR01.LOG. In any other directory
// the file stays in the plan, and the guard refuses that.
func keepProtectedFiles(j job, files fileScope, plan *sdk.Plan) {
	protected := map[string]bool{}
	for _, a := range plan.Actions {
		_, isPermitted := files.inodes[a.Directory]
		for _, f := range a.Files {
			if isPermitted && guard.IsProtected(f) && sdk.CheckFileName(f.Name) == nil {
				protected[mq.JoinPath(a.Directory, f.Name)] = true
			}
		}
	}
	if len(protected) == 0 {
		return
	}
	removeFiles(plan, protected)
	f := finding.ForTarget(j.target.Name, finding.DeletionSkipped, "keeping %s that plugin %s names, such as %s, because mqhk never deletes or saves "+
		"a log, queue, error log, key or configuration file", humanize.Count(len(protected), "file"), j.task.Plugin, slices.Min(slices.Collect(maps.Keys(protected))))
	plan.Findings = append(plan.Findings, f)
}

// restrictFileDeletes keeps all files but the permitted paths, and returns how many it took out of
// the plan. They are not saved either, because every run would repeat that.
func restrictFileDeletes(plan *sdk.Plan, permitted map[string]bool) int {
	kept := pathsOf(*plan, sdk.KindDeleteFile)
	for path := range permitted {
		delete(kept, path)
	}
	removeFiles(plan, kept)
	return len(kept)
}

// removeFiles takes paths out of a plan. An action without files is removed, with those that
// depend on it.
func removeFiles(plan *sdk.Plan, kept map[string]bool) {
	dropped := map[string]bool{}
	for i, a := range plan.Actions {
		plan.Actions[i].Files = slices.DeleteFunc(slices.Clone(a.Files), func(f sdk.File) bool { return kept[mq.JoinPath(a.Directory, f.Name)] })
		dropped[a.ID] = guard.IsFileAction(a.Kind) && len(plan.Actions[i].Files) == 0 || slices.ContainsFunc(a.DependsOn, func(id string) bool { return dropped[id] })
	}
	plan.Actions = slices.DeleteFunc(plan.Actions, func(a sdk.Action) bool { return dropped[a.ID] })
}
