package prune

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/format/qmconfig"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// The task names and modes of a retirement, and of its reversal, in the ledger.
const (
	RetireTask   = ledger.RetireMode
	UnretireTask = "unretire"
)

// ErrExists is wrapped by the error of [CheckDeleted] if the queue manager has not been deleted.
var ErrExists = errors.New("it needs its copies")

// CheckDeleted returns nil if the target's host confirms that the queue manager was deleted. A
// stopped one needs its copies as much as a running one.
func CheckDeleted(ctx context.Context, querier mq.Querier, target mq.Target) error {
	condition, err := drivers.For(target).Condition(ctx, querier, target, observe.ConditionRequest{})
	switch {
	case err != nil:
		return err
	case record.IsRunning(condition.Findings):
		return fmt.Errorf("%s still answers, so %w", target.Name, ErrExists)
	case !condition.Deleted:
		return fmt.Errorf("%s is stopped but still exists, so %w", target.Name, ErrExists)
	}
	return nil
}

// IsRetiredPruneDue reports whether a scheduled prune on this host should call [RunRetired] for a
// retired target, whose clock shows now.
func IsRetiredPruneDue(env operation.Env, watch record.Watch, now time.Time) bool {
	if env.Ledger.IsShared() && watch.Retired.Host != env.Host { // another host may have other stores
		return false
	}
	return !watch.Retired.NextPrune.IsZero() && !now.Before(watch.Retired.NextPrune)
}

// ErrStillNeeded means that the copies of a target must not be given up.
var ErrStillNeeded = errors.New("its copies may still be needed")

// Retire marks the copies and documents of a queue manager that no longer exists, and records
// the retirement. It deletes nothing; see [RunRetired].
//
// The caller checks that a configured target is gone. The error wraps [ErrStillNeeded] if the
// ledger or this machine shows that it is not, or if it has a hold or a noted backup that no other
// instance keeps.
func Retire(ctx context.Context, opts Options) ([]Decision, error) {
	return opts.changeRetired(ctx, RetireTask, func(ctx context.Context, watch *record.Watch, now time.Time) ([]Decision, error) {
		if watch.Retired == nil || watch.Retired.KeepsCopies {
			watch.Retired = &record.Retirement{At: now}
		}
		return opts.decideRetired(ctx, *watch, now, Mark)
	})
}

// RunRetired is [Run] for a retired target. It deletes the copies whose grace period has ended,
// but marks none: a mark is missing only if someone needs the copy.
func RunRetired(ctx context.Context, opts Options) ([]Decision, error) {
	return opts.changeRetired(ctx, Task, func(ctx context.Context, watch *record.Watch, now time.Time) ([]Decision, error) {
		if watch.Retired == nil || watch.Retired.KeepsCopies {
			return nil, fmt.Errorf("%w; if the queue manager was deleted, run mqhk target retire %s", ErrStillNeeded, opts.Target.Name)
		}
		return opts.decideRetired(ctx, *watch, now, Delete)
	})
}

// Unretire ends a retirement, and removes the marks from the copies that remain.
func Unretire(ctx context.Context, opts Options) ([]Decision, error) {
	return keepCopies(ctx, opts, UnretireTask, nil)
}

// RetireKeepingCopies retires a target whose queue manager may live on.
func RetireKeepingCopies(ctx context.Context, opts Options) ([]Decision, error) {
	return keepCopies(ctx, opts, RetireTask, &record.Retirement{KeepsCopies: true})
}

func keepCopies(ctx context.Context, opts Options, task string, retirement *record.Retirement) ([]Decision, error) {
	return opts.changeRetired(ctx, task, func(ctx context.Context, watch *record.Watch, _ time.Time) ([]Decision, error) {
		watch.Retired = retirement
		copies, err := opts.storedCopies(ctx, "")
		if err != nil { // a store that is down must not keep the deletion scheduled
			opts.Log.Warn("the copies will not be deleted, but may still be listed as marked", "target", opts.Target.Name, "err", err)
		}
		var decisions []Decision
		for _, c := range copies {
			if !c.isOwn {
				continue
			}
			d := c.decision("it is kept on request")
			if !c.DeleteAfter.IsZero() && c.pruner != nil {
				d.Step = Unmark
			}
			decisions = append(decisions, d)
		}
		return decisions, nil
	})
}

// decideFunc returns the steps for a target's copies. It may change the retirement in watch.
type decideFunc func(ctx context.Context, watch *record.Watch, now time.Time) ([]Decision, error)

// changeRetired calls decide. In an apply, it does so under the target's lease, and then
// records the watch and performs the steps.
func (p *Options) changeRetired(ctx context.Context, task string, decide decideFunc) ([]Decision, error) {
	if p.Ledger == nil {
		return nil, operation.ErrNoLedger
	}
	now, err := p.AgentTime(ctx, p.Target)
	if err != nil {
		return nil, err
	}
	read := func(ctx context.Context) (record.Watch, []Decision, error) {
		watch, err := p.Ledger.Watch(ctx, p.Target.Name)
		if err != nil {
			return watch, nil, err
		}
		decisions, err := decide(ctx, &watch, now)
		if err != nil {
			return watch, nil, fmt.Errorf("%s: %w", p.Target.Name, err)
		}
		slices.SortStableFunc(decisions, func(a, b Decision) int {
			return cmp.Or(strings.Compare(a.Copy.Store, b.Copy.Store), cmp.Compare(a.Step, b.Step), strings.Compare(a.Reason, b.Reason))
		})
		return watch, append([]Decision{}, decisions...), nil
	}
	if p.Gate.Mode() != connect.Apply {
		_, decisions, err := read(ctx)
		return decisions, err
	}
	decisions, err := p.underLease(ctx, task, func(ctx context.Context, lease *operation.Lease) ([]Decision, error) {
		watch, decisions, err := read(ctx)
		if err != nil {
			return nil, err
		}
		p.Record = new(p.NewRecord(p.Target, task))
		p.Record.Targets[0].Policy = cmp.Or(p.Policy, record.ManualPolicy)
		p.addActions(decisions)
		if task != Task || hasChanges(decisions) {
			err = p.performAll(ctx, lease, decisions, now)
		}
		if watch.Retired != nil {
			watch.Retired.Host = p.Host
			watch.Retired.NextPrune = nextPrune(decisions)
		}
		recordErr := p.Ledger.UpdateWatch(context.WithoutCancel(ctx), p.Target.Name, func(stored *record.Watch) {
			if task != Task || stored.Retired != nil { // an agent may have ended it meanwhile
				stored.Retired = watch.Retired
				stored.WasRetired = time.Time{}
			}
		})
		return decisions, errors.Join(err, recordErr)
	})
	if decisions == nil && err == nil {
		return nil, fmt.Errorf("%s: stopped for a hold, a note or a restore; repeat the command", p.Target.Name)
	}
	return decisions, err
}

// nextPrune returns the earliest end of a grace period among the remaining copies, or the zero time.
func nextPrune(decisions []Decision) time.Time {
	var next time.Time
	for _, d := range decisions {
		remains := d.Step == Wait || d.Step == Mark || d.Step == Delete && !d.Done
		if remains && (next.IsZero() || d.DeleteAfter.Before(next)) {
			next = d.DeleteAfter
		}
	}
	return next
}

// decideRetired returns a decision for each copy. The only step that changes anything is the
// given one, Mark or Delete.
func (p *Options) decideRetired(ctx context.Context, watch record.Watch, now time.Time, step Step) ([]Decision, error) {
	entries, err := p.keepingEntries(ctx, p.Target.Name, now)
	if err != nil {
		return nil, err
	}
	keeper, err := p.leaveToInstances(ctx, watch, &entries, now)
	if err != nil {
		return nil, err
	}
	if err := checkHolds(entries.Holds); err != nil {
		return nil, err
	}
	if err := checkNotes(entries.Notes, keeper); err != nil {
		return nil, err
	}
	copies, err := p.storedCopies(ctx, "")
	if err != nil {
		return nil, err
	}
	if keeper != "" { // its holds and notes may need any of the copies
		for i := range copies {
			copies[i].user = "target " + keeper
		}
	}
	decisions, err := p.decideStored(ctx, copies, watch.Retired.At, now, step)
	if err != nil || !slices.ContainsFunc(decisions, func(d Decision) bool { return d.Step != Keep }) {
		return decisions, err
	}
	return decisions, p.checkNoTrace(ctx, watch, now)
}

// decidePredecessor returns the steps for the marked copies of a retired queue manager whose
// target now reports another QMID. Notes do not keep them: a retirement requires that there
// are none, so they are about the new log.
func (p *Options) decidePredecessor(ctx context.Context, now time.Time) ([]Decision, error) {
	if p.Ledger == nil {
		return nil, nil
	}
	watch, err := p.Ledger.Watch(ctx, p.Target.Name)
	if err != nil {
		return nil, err
	}
	retired := watch.WasRetired
	if watch.Retired != nil { // no watch has seen the new one yet
		retired = watch.Retired.At
	}
	if retired.IsZero() || watch.Estate != p.AbsoluteEstate(p.Target) { // a trial with --estate has another QMID too
		return nil, nil
	}
	qmid := p.ReadQMID(ctx, p.Target)
	if qmid == "" {
		return nil, nil
	}
	copies, err := p.storedCopies(ctx, qmid)
	if err != nil {
		return nil, err
	}
	copies = slices.DeleteFunc(copies, func(c storedCopy) bool { return !c.isOwn || c.DeleteAfter.IsZero() })
	if len(copies) == 0 {
		return nil, nil
	}
	entries, err := p.keepingEntries(ctx, p.Target.Name, now)
	if err != nil {
		return nil, err
	}
	if err := checkHolds(entries.Holds); err != nil {
		return nil, err
	}
	return p.decideStored(ctx, copies, retired, now, Delete)
}

func (p *Options) decideStored(ctx context.Context, copies []storedCopy, retired, now time.Time, step Step) ([]Decision, error) {
	held, err := p.heldTarget(ctx, now)
	if err != nil {
		return nil, err
	}
	var decisions []Decision
	versioning := map[string]store.Versioning{} // by store
	for _, c := range copies {
		d := c.decideRetired(retired, now, step)
		if d.Step == Delete && c.unidentified != "" {
			d.Step = Wait
			d.Reason = c.unidentifiedReason()
		}
		if d.Step == Delete && c.isOfHost() && held != "" {
			d.Step = Wait
			d.Reason = "it may have files of " + held + ", which has a hold"
		}
		if d.Step == Delete && p.Store != "" && p.Store != d.Copy.Store {
			d.Step = Wait
		}
		if d.Step == Delete {
			if _, ok := versioning[d.Copy.Store]; !ok {
				versioning[d.Copy.Store] = c.pruner.Versioning(ctx)
			}
			d.Versioning = versioning[d.Copy.Store]
		}
		decisions = append(decisions, d)
	}
	return decisions, nil
}

func (c storedCopy) decision(reason string) Decision {
	d := Decision{Copy: c.Copy, Step: Keep, Reason: reason, store: c.pruner}
	if c.Manifest.Document != nil {
		d.Document = c.Manifest.Document.String()
	}
	return d
}

func (c storedCopy) decideRetired(retired, now time.Time, step Step) Decision {
	isMarked := !c.DeleteAfter.IsZero()
	switch {
	case !c.IsTrusted:
		d := c.decision(fmt.Sprintf("it is kept for inspection: %v", c.Problem))
		d.Cause = store.CauseOf(c.Copy.Store, c.Problem)
		return d
	case !c.isOwn:
		return c.decision("it was made for another target, or with another ledger")
	case c.user != "":
		return c.decision(c.user + " has the same QMID and may need it")
	case c.pruner == nil:
		return c.decision("the site's archive product must expire it")
	case c.Unauthenticated:
		return c.decision("it is not authenticated; " + store.AdoptionAdvice(c.Copy.Store))
	case !isMarked && c.unidentified != "":
		return c.decision(c.unidentifiedReason() + ", and then repeat the retirement")
	case !isMarked && step == Delete:
		return c.decision("it has no mark, so another host may need it; if not, retire the target again")
	}
	d := c.decision("the queue manager is retired")
	grace := c.pruner.GracePeriod()
	deadlines := []time.Time{c.DeleteAfter, retired.Add(grace)} // the mark may be from an earlier retirement
	if !isMarked {
		deadlines[0] = c.Manifest.MarkTime(now).Add(grace)
	}
	if c.isOfHost() {
		d.Reason += ", and the files of its host are kept for a year"
		deadlines = append(deadlines, c.Manifest.Created.AddDate(1, 0, 0))
	}
	d.DeleteAfter = slices.MaxFunc(deadlines, time.Time.Compare)
	switch {
	case !isMarked:
		d.Step = Mark
	case step == Delete && !now.Before(d.DeleteAfter):
		d.Step = Delete
	default:
		d.Step = Wait
	}
	return d
}

func (c storedCopy) unidentifiedReason() string {
	return "target " + c.unidentified + " may be the same queue manager; run that target until it has saved something"
}

// isOfHost reports whether a document may be about other queue managers too. The first target of
// a host saves the diagnostic files of all.
func (c storedCopy) isOfHost() bool {
	return c.Manifest.Document != nil && c.Manifest.Document.Name != qmconfig.Document
}

// heldTarget returns any target that has a hold, or "". Which of them shared the host of a retired
// one is no longer known.
func (p *Options) heldTarget(ctx context.Context, now time.Time) (string, error) {
	watches, err := p.Ledger.Watches(ctx)
	if err != nil {
		return "", err
	}
	for _, name := range slices.Sorted(maps.Keys(watches)) {
		holds, err := p.Ledger.Holds(ctx, name)
		if err != nil {
			return "", err
		}
		if len(ledger.Unexpired(holds, now)) > 0 {
			return name, nil
		}
	}
	return "", nil
}

// keepingEntries returns the holds and notes that keep the log of the named target.
func (p *Options) keepingEntries(ctx context.Context, name string, now time.Time) (ledger.Sidecar, error) {
	if err := p.Ledger.VerifyIncrementally(ctx); err != nil { // a hold could be missing
		return ledger.Sidecar{}, err
	}
	entries, err := p.MergeSidecar(ctx, name, ledger.Sidecar{})
	entries.Holds = ledger.Unexpired(entries.Holds, now)
	entries.Notes = slices.DeleteFunc(entries.Notes, func(n ledger.Note) bool { return n.Kind != ledger.DataBackup && n.Kind != ledger.Replayed })
	return entries, err
}

// leaveToInstances removes from entries the holds and notes that another instance obeys, unless that
// instance is retired too. To end them for the retirement would end them for that instance. It returns
// such an instance, or "" if it has removed nothing.
func (p *Options) leaveToInstances(ctx context.Context, watch record.Watch, entries *ledger.Sidecar, now time.Time) (string, error) {
	keeper := ""
	for _, name := range watch.OtherInstances() {
		other, err := p.Ledger.Watch(ctx, name)
		if err != nil {
			return "", err
		}
		if other.Retired != nil {
			continue
		}
		obeyed, err := p.keepingEntries(ctx, name, now)
		if err != nil {
			return "", err
		}
		before := len(entries.Holds) + len(entries.Notes)
		entries.Holds = slices.DeleteFunc(entries.Holds, func(h ledger.Hold) bool { return slices.ContainsFunc(obeyed.Holds, h.IsSame) })
		entries.Notes = slices.DeleteFunc(entries.Notes, func(n ledger.Note) bool { return slices.ContainsFunc(obeyed.Notes, n.IsSame) })
		if len(entries.Holds)+len(entries.Notes) < before {
			keeper = name
		}
	}
	return keeper, nil
}

// checkHolds returns an error if there is a hold.
func checkHolds(holds []ledger.Hold) error {
	if len(holds) == 0 {
		return nil
	}
	return fmt.Errorf("%w: it has hold %d (%s); if that is over, run mqhk hold lift %[2]d", ErrStillNeeded, holds[0].ID, holds[0].Reason)
}

// checkNotes returns an error if there is a note. keeper is from [Options.leaveToInstances].
func checkNotes(notes []ledger.Note, keeper string) error {
	if len(notes) == 0 {
		return nil
	}
	n := notes[len(notes)-1]
	command := fmt.Sprintf("mqhk note end %s %d", n.Target, n.ID)
	if keeper == "" { // otherwise it may rely on an older note
		command += " --older"
	}
	return fmt.Errorf("%w: note %d (%s) keeps its log; if that backup will never be used, run %s", ErrStillNeeded, n.ID, n.Kind, command)
}

// checkNoTrace looks for the signs of a queue manager that need no connection. A target whose
// configuration file was lost looks retired too.
func (p *Options) checkNoTrace(ctx context.Context, watch record.Watch, now time.Time) error {
	if p.Ledger.IsShared() && watch.Host != p.Host && watch.IsRunning() && now.Sub(watch.At) < 48*time.Hour {
		return fmt.Errorf("%w: host %s found it running at %s; retire it there", ErrStillNeeded, watch.Host, watch.At.Format(time.RFC3339))
	}
	location, err := p.Ledger.LogLocation(ctx, p.Target.Name)
	if err != nil {
		return err
	}
	if location.Machine != p.Host {
		return nil
	}
	if isReused, err := p.isReused(ctx, location, watch.Retired.At); err != nil || isReused {
		return err
	}
	files, err := os.ReadDir(location.RealPath)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // dltmqm removes the directory
		p.Log.Warn("cannot check that the log is gone", "target", p.Target.Name, "err", err)
	}
	for _, file := range files {
		if _, _, err := mq.ParseExtent(file.Name()); err == nil {
			return fmt.Errorf("%w: its log still exists in %s; delete the queue manager first or, if it lives on, retire it with --keep-copies",
				ErrStillNeeded, location.RealPath)
		}
	}
	return nil
}

// isReused reports whether, since the retirement, a queue manager with another label and QMID
// has been found running in the same log directory.
func (p *Options) isReused(ctx context.Context, location ledger.LogLocation, retired time.Time) (bool, error) {
	others, err := p.Ledger.LogLocationsAt(ctx, location.RealPath)
	if err != nil {
		return false, err
	}
	for _, other := range others {
		watch, err := p.Ledger.Watch(ctx, other.Target)
		if err != nil {
			return false, err
		}
		match := drivers.StoredComparer().SameManager(location.Incarnation, other.Incarnation)
		if match == recovery.Different && other.Machine == location.Machine && watch.IsRunning() && watch.At.After(retired) {
			return true, nil
		}
	}
	return false, nil
}
