package prune

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
)

// The task names and modes of a retirement, and of its reversal, in the ledger.
const (
	RetireTask   = "retire"
	UnretireTask = "unretire"
)

// ErrStillNeeded means that the copies of a target must not be given up.
var ErrStillNeeded = errors.New("its copies may still be needed")

// Retire marks the copies and documents of a queue manager that no longer exists, and records
// the retirement. It deletes nothing; see [RunRetired].
//
// The caller checks that a configured target is gone. The error wraps [ErrStillNeeded] if the
// ledger or this machine shows that it is not, or if it has a hold or a noted backup.
func Retire(ctx context.Context, opts Options) ([]Decision, error) {
	return opts.changeRetired(ctx, RetireTask, func(ctx context.Context, watch *record.Watch, now time.Time) ([]Decision, error) {
		if watch.Retired == nil || watch.Retired.At.IsZero() {
			watch.Retired = &record.Retirement{At: now}
		}
		return opts.decideRetired(ctx, *watch, now, Mark)
	})
}

// RunRetired is [Run] for a retired target. It deletes the copies whose grace period has ended,
// but marks none: a mark is missing only if someone needs the copy.
func RunRetired(ctx context.Context, opts Options) ([]Decision, error) {
	return opts.changeRetired(ctx, Task, func(ctx context.Context, watch *record.Watch, now time.Time) ([]Decision, error) {
		if watch.Retired == nil || watch.Retired.At.IsZero() {
			return nil, fmt.Errorf("%w; if the queue manager was deleted, run mqhk target retire %s", ErrStillNeeded, opts.Target.Name)
		}
		return opts.decideRetired(ctx, *watch, now, Delete)
	})
}

// Unretire ends a retirement, and removes the marks from the copies that remain. With
// keepRetired, the target is retired instead, but keeps its copies.
func Unretire(ctx context.Context, opts Options, keepRetired bool) ([]Decision, error) {
	task := UnretireTask
	if keepRetired {
		task = RetireTask
	}
	return opts.changeRetired(ctx, task, func(ctx context.Context, watch *record.Watch, _ time.Time) ([]Decision, error) {
		watch.Retired = nil
		if keepRetired {
			watch.Retired = &record.Retirement{}
		}
		copies, err := opts.storedCopies(ctx)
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
		p.Record.Targets[0].Policy = cmp.Or(p.Policy, operation.ManualPolicy)
		p.addActions(decisions)
		if task != Task || hasChanges(decisions) {
			err = p.performAll(ctx, lease, decisions, now)
		}
		if watch.Retired != nil {
			watch.Retired.Host = p.Host
			watch.Retired.NextPrune = nextPrune(decisions)
		}
		return decisions, errors.Join(err, p.Ledger.RecordWatch(context.WithoutCancel(ctx), watch))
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
	if err := p.checkEntries(ctx, now); err != nil {
		return nil, err
	}
	copies, err := p.storedCopies(ctx)
	if err != nil {
		return nil, err
	}
	var decisions []Decision
	versioning := map[string]store.Versioning{} // by store
	for _, c := range copies {
		d := c.decideRetired(watch.Retired.At, now, step)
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
	slices.SortStableFunc(decisions, func(a, b Decision) int {
		return cmp.Or(strings.Compare(a.Copy.Store, b.Copy.Store), strings.Compare(a.Reason, b.Reason))
	})
	if !slices.ContainsFunc(decisions, func(d Decision) bool { return d.Step != Keep }) {
		return decisions, nil
	}
	return decisions, p.checkGone(ctx, watch, now)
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
		return c.decision(fmt.Sprintf("it is kept for inspection: %v", c.Problem))
	case !c.isOwn:
		return c.decision("it was made for another target, or with another ledger")
	case c.user != "":
		return c.decision(c.user + " has the same QMID and may need it")
	case c.pruner == nil:
		return c.decision("the site's archive product must expire it")
	case c.Unauthenticated:
		return c.decision("it is not authenticated; " + store.AdoptionAdvice(c.Copy.Store))
	case !isMarked && step == Delete:
		return c.decision("it has no mark, so another host may need it; if not, retire the target again")
	}
	d := c.decision("the queue manager is retired")
	if !isMarked {
		d.Step = Mark
		d.DeleteAfter = c.Manifest.MarkTime(now).Add(c.pruner.GracePeriod())
		return d
	}
	// A mark from an earlier retirement must not shorten this one.
	d.DeleteAfter = retired.Add(c.pruner.GracePeriod())
	if c.DeleteAfter.After(d.DeleteAfter) {
		d.DeleteAfter = c.DeleteAfter
	}
	d.Step = Wait
	if step == Delete && !now.Before(d.DeleteAfter) {
		d.Step = Delete
	}
	return d
}

// checkEntries returns an error if a hold or a note asks for the target's log.
func (p *Options) checkEntries(ctx context.Context, now time.Time) error {
	if err := p.Ledger.VerifyIncrementally(ctx); err != nil { // a hold could be missing
		return err
	}
	name := p.Target.Name
	holds, err := p.Ledger.Holds(ctx, name)
	if err != nil {
		return err
	}
	if active := ledger.Unexpired(holds, now); len(active) > 0 {
		return fmt.Errorf("%w: it has hold %d (%s); if that is over, run mqhk hold lift %[2]d", ErrStillNeeded, active[0].ID, active[0].Reason)
	}
	notes, err := p.Ledger.Notes(ctx, name)
	if err != nil {
		return err
	}
	for _, n := range slices.Backward(notes) {
		if n.Kind == ledger.DataBackup || n.Kind == ledger.Replayed {
			return fmt.Errorf("%w: note %d (%s) keeps its log; if that backup will never be used, run mqhk note end %s %[2]d --older",
				ErrStillNeeded, n.ID, n.Kind, name)
		}
	}
	return nil
}

// checkGone looks for the signs of a queue manager that need no connection. A target whose
// configuration file was lost looks retired too.
func (p *Options) checkGone(ctx context.Context, watch record.Watch, now time.Time) error {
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
	files, _ := os.ReadDir(location.RealPath) // dltmqm removes the directory
	for _, file := range files {
		if _, _, err := mq.ParseExtent(file.Name()); err == nil {
			return fmt.Errorf("%w: its log still exists in %s; delete the queue manager first or, if it lives on, retire it with --keep-copies",
				ErrStillNeeded, location.RealPath)
		}
	}
	return nil
}
