package policies

import (
	"fmt"
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// StoreOperation is an operation on the copies in the stores. It is named after its
// subcommand of mqhk archive.
type StoreOperation string

// The operations that can be scheduled.
const (
	VerifyStore StoreOperation = "verify"
	PruneStore  StoreOperation = "prune"
)

// StoreTask schedules an operation on the archived copies of a policy's targets.
type StoreTask struct {
	Operation StoreOperation
	Store     string // empty for all stores
	Schedule  Schedule
	// where the task is defined, for diagnostics
	At Position
}

// Name returns the name of the task in logs and in the ledger, such as "store-verify" or
// "store-prune-vault".
func (t StoreTask) Name() string {
	if t.Store == "" {
		return "store-" + string(t.Operation)
	}
	return "store-" + string(t.Operation) + "-" + t.Store
}

// AsTask returns the name, targets and schedule of a store task of p as a Task, which has
// no plugin. Its targets are those of p's tasks, except those for z/OS, which uses no stores.
func (p Policy) AsTask(s StoreTask) Task {
	task := Task{Name: s.Name(), Store: s.Store, Schedule: &s.Schedule, At: s.At}
	for _, t := range p.Tasks {
		if !t.isZOSOnly() {
			task.Targets = append(task.Targets, narrowTargets([]string{"ibmi/*", "multiplatforms/*"}, t.Targets)...)
		}
	}
	slices.Sort(task.Targets)
	task.Targets = slices.Compact(task.Targets)
	return task
}

// AllTasks returns the tasks of p, followed by its store tasks; see [Policy.AsTask].
func (p Policy) AllTasks() []Task {
	all := slices.Clone(p.Tasks)
	for _, t := range p.StoreTasks {
		all = append(all, p.AsTask(t))
	}
	return all
}

// readStoreTasks reads the store_task blocks of a policy whose tasks have been read.
func (r *reader) readStoreTasks(policy *block, p *Policy) {
	for _, raw := range policy.blocks("store_task") {
		t, ok := r.readStoreTask(raw)
		switch {
		case !ok:
		case slices.ContainsFunc(p.StoreTasks, func(other StoreTask) bool { return other.Name() == t.Name() }),
			slices.ContainsFunc(p.Tasks, func(other Task) bool { return other.Name == t.Name() }):
			r.diags.add(t.At, "task defined twice", "this policy already has a task %q", t.Name())
		case len(p.Tasks) > 0 && len(p.AsTask(t).Targets) == 0:
			r.diags.add(t.At, "store_task not supported on z/OS", "this policy has only z/OS targets, whose tasks use no store; remove store_task")
		default:
			p.StoreTasks = append(p.StoreTasks, t)
		}
	}
}

// readStoreTask reads a store_task block. It returns false if the block is unusable.
func (r *reader) readStoreTask(raw *hclsyntax.Block) (StoreTask, bool) {
	b := openBlock(r.source, raw, r.diags, "operation")
	if b == nil {
		return StoreTask{}, false
	}
	defer b.finish()
	t := StoreTask{Operation: StoreOperation(b.labels[0]), Store: r.readStoreName(b), At: b.labelPos(raw, 0)}
	if known := []string{string(VerifyStore), string(PruneStore)}; !slices.Contains(known, b.labels[0]) {
		r.diags.add(t.At, fmt.Sprintf("unknown operation %q", t.Operation), "%s", suggest(b.labels[0], known))
	}
	rawSchedule := b.single("schedule")
	if rawSchedule == nil {
		b.reportMissing(b.at, "missing schedule block", `write schedule { cron = "0 4 * * 0" }; a store_task does not use the schedule of its policy`)
		return t, false
	}
	s := r.readSchedule(rawSchedule)
	if s == nil {
		return t, false
	}
	if s.Trigger != nil {
		r.diags.add(s.Trigger.At, "misplaced trigger", "a store_task frees no space for the log; move the trigger to the schedule of the policy or of a task")
	}
	if t.Operation == VerifyStore && s.Mode == Apply {
		r.diags.warn(s.At, "argument has no effect", "verification deletes nothing; remove mode")
		s.Mode = Plan
	}
	t.Schedule = *s
	return t, true
}

// describe explains what the task does and when.
func (t StoreTask) describe() string {
	stores := "all stores"
	if t.Store != "" {
		stores = fmt.Sprintf("store %q", t.Store)
	}
	action := "reads each copy in " + stores + " and compares it with its manifest"
	if t.Operation == PruneStore {
		action = "finds the copies in " + stores + " that no recovery needs; in mode apply it marks them, and DELETES them after the grace period"
	}
	return fmt.Sprintf("Task %q %s. It covers the targets of this policy, except on z/OS.\n%s\n", t.Name(), action, t.Schedule.describe())
}
