package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// DefaultHeld is how long what was restored is held at most, by the target's
// clock.
const DefaultHeld = 7 * 24 * time.Hour

// RestoreOrder says which segments come back from the stores. Of the order it
// takes the gate, the ledger, the stores and who it is; a gate that only plans
// makes it a dry run. The ledger may be nil, read-only or damaged.
type RestoreOrder struct {
	Order
	Target mq.Target
	// Segments are NAME, LIBRARY/NAME, or a range A..B of what is in store,
	// in the order in which the segments were written.
	Segments []string
	// Needed asks for all that some recovery reads and that is not on the
	// system, beside or in place of Segments.
	Needed bool
	// For narrows Needed to one recovery: recovery.Restart or recovery.Media;
	// none: whatever any of them reads.
	For recovery.NeedKind
	// Store is the only one to take copies from; empty: any.
	Store string
	// Until ends the hold on what was restored, if no clean start does so
	// before; zero: DefaultHeld after now, on the target's clock.
	Until time.Time
}

// Restored is one segment and what became of it.
type Restored struct {
	Segment    recovery.SegmentID
	Last       recovery.SegmentID // the newest of several extents that are nowhere; zero: it is one segment
	Copy       recovery.Copy      // that it came, or would come, from
	Statements []string           // what is sent; the copy goes into the save file after the first
	Path       string             // of the file that mqhk writes; empty: none
	// State is planned in a dry run, else done, failed or skipped: it is on
	// the system already, or a newer one failed.
	State    plugins.State
	Evidence string
}

// Restore brings segments back from the stores, newest first, each from a copy
// that is verified while it is read, and holds them. It is what a person asks
// for by name: nothing restores by itself.
//
// What became of each is in the list, also where the error says that it was
// broken off. Errors are ErrNoCopy, ErrNoRange, ErrPointsUnknown, ErrOtherLog,
// store.ErrMissing, connect.ErrNotHere, *ledger.Held, and those of the connection
// and the context. Other ledger errors are logged and never stop a restore.
func Restore(ctx context.Context, o RestoreOrder) ([]Restored, error) {
	if drivers.For(o.Target).Info().Migrates {
		return nil, fmt.Errorf("restoring on %s: %w", o.Target, connect.ErrNoStores)
	}
	o.Lease = cmp.Or(o.Lease, defaultLease)
	o.By = cmp.Or(o.By, o.Host, "mqhk")
	r := &restorer{planner: newPlanner(o.Order), order: o}
	if o.Gate.Mode() != connect.Apply {
		return r.list(ctx)
	}
	var lease *claim // keeps applies off the target
	var held *ledger.Held
	r.tryLedger(func() (err error) {
		lease, err = r.claimed(ctx, ledger.Firing{Target: o.Target.Name, Task: ApplyTask, Policy: restoring})
		if errors.As(err, &held) {
			return nil
		}
		return err
	})
	if held != nil {
		return nil, fmt.Errorf("restoring on %s: %w", o.Target, held)
	}
	list, err := r.restoreAll(ctx)
	outcome := restoreOutcome(list)
	if err != nil {
		outcome = Failed
	}
	if lease != nil {
		r.release(ctx, lease, outcome)
	}
	return list, err
}

// tryLedger runs a ledger update and warns about the first one that fails. Later
// updates are still tried, so that a temporary error does not prevent the hold.
func (r *restorer) tryLedger(update func() error) {
	err := errors.New("the ledger is not available")
	if r.Ledger != nil {
		err = update()
	}
	if err != nil && !r.unrecorded {
		r.unrecorded = true
		r.Log.Warn("this restore is not recorded and its segments may not be held; once the ledger works again, run mqhk hold before the next apply",
			"target", r.order.Target.Name, "err", err)
	}
}

// restorer is a restore on its way.
type restorer struct {
	*planner
	order RestoreOrder
	hold  int64 // that keeps what was restored so far; 0: none yet

	unrecorded bool // a ledger update failed
}

// list gives what would be restored.
func (r *restorer) list(ctx context.Context) ([]Restored, error) {
	seen, wanted, list, err := r.choose(ctx)
	if err != nil {
		return nil, err
	}
	for _, k := range wanted {
		list = append(list, r.intended(seen, k))
	}
	return list, nil
}

// choose observes the target and finds what is wanted. What is needed and in
// no store stands in the list as failed.
func (r *restorer) choose(ctx context.Context) (look, []stored, []Restored, error) {
	seen, err := r.observe(ctx)
	if err != nil {
		return seen, nil, nil, err
	}
	if why := seen.NotLocal; why != "" {
		return seen, nil, nil, fmt.Errorf("restoring on %s: %w: %s", r.order.Target, connect.ErrNotHere, why)
	}
	ofAnyLog := ordered(copiesIn(ctx, r.Keepers, r.order.Store, r.order.Target.Name, r.Log), seen)
	all, err := restorableExtents(ofAnyLog, seen, r.order.Segments)
	if err != nil {
		return seen, nil, nil, err
	}
	wanted, err := named(all, r.order.Segments)
	missingStore := r.missingStore(ctx)
	if errors.Is(err, ErrNoCopy) {
		err = cmp.Or(missingStore, err)
	}
	if err != nil {
		return seen, nil, nil, err
	}
	list := rangeGaps(all, seen, r.order.Segments)
	if !r.order.Needed {
		return seen, wanted, list, nil
	}
	if !r.hasRecoveryPoints(seen) {
		return seen, nil, nil, cmp.Or(missingStore, fmt.Errorf("restoring on %s: %w", r.order.Target, ErrPointsUnknown))
	}
	missing, nowhere := needed(all, seen, r.order.For)
	for _, l := range nowhere {
		one := l.restored()
		one.Evidence += l.otherLogHint(ofAnyLog)
		if missingStore != nil {
			one.Evidence = "needed and not on the system; " + missingStore.Error()
		}
		list = append(list, one)
	}
	return seen, merged(all, wanted, missing), list, nil
}

// intended says what is sent for one segment, or why nothing is.
func (r *restorer) intended(seen look, k stored) Restored {
	one := Restored{Segment: k.id(), Copy: k.copies[0], State: plugins.Planned}
	if s, there := seen.segment(k.id()); there && s.State.Readable() {
		one.State, one.Evidence = plugins.Skipped, "it is on the system already, "+s.State.String()
		if p, known := seen.Segments[k.id()]; !known || !p.CopiedBy(one.Copy) {
			one.State, one.Evidence = plugins.Failed, fmt.Sprintf("another of that name is on the system%s; the copy is of %s", since(s.Opened), k.which())
		}
		return one
	}
	commands, err := drivers.For(r.order.Target).RestoreCommands(k.id(), r.Stores[one.Copy.Store])
	if err != nil {
		one.State, one.Evidence = plugins.Failed, err.Error()
	}
	for _, c := range commands {
		one.Statements = append(one.Statements, c.Text)
	}
	if seen.Directory != "" {
		one.Path = mq.JoinPath(seen.Directory, k.id().Name)
	}
	return one
}

// restoreAll restores the selected segments and records that if the ledger works.
func (r *restorer) restoreAll(ctx context.Context) (list []Restored, err error) {
	writer, err := r.Gate.Writer(ctx, r.order.Target, drivers.For(r.order.Target))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, writer.Close()) }()
	seen, wanted, list, err := r.choose(ctx)
	if err == nil {
		err = r.checkLogContent(ctx, writer, seen, wanted)
	}
	if err != nil {
		return list, err
	}
	if !r.unrecorded { // only with the lease
		r.tryLedger(func() error { return r.tidyUp(ctx, writer) })
	}
	list = append(list, r.damagedOnSystem(ctx, writer, seen)...)
	if len(wanted) == 0 {
		return list, nil
	}
	for _, k := range wanted {
		one := r.intended(seen, k)
		if one.State == plugins.Skipped && seen.Directory != "" {
			one.State, one.Evidence = r.compareExtent(ctx, writer, one.Copy)
		}
		list = append(list, one)
	}
	record := r.begun(wanted, list)
	r.tryLedger(func() error { return r.Ledger.Begin(ctx, record) })
	// Hold the whole log first, in case this process dies halfway.
	r.tryLedger(func() error { return r.keep(ctx, seen, recovery.SegmentID{QueueManager: r.order.Target.Name}) })
	err = r.bringBack(ctx, writer, wanted, list[len(list)-len(wanted):])
	ctx = context.WithoutCancel(ctx)
	if err == nil {
		r.tryLedger(func() error { return r.holdRestored(ctx, seen, list) })
	}
	ended(&record, list, r.Now())
	r.tryLedger(func() error { return r.Ledger.Finish(ctx, record) })
	return list, err
}

// compareExtent decides the outcome for an extent that is already in the log
// directory: skipped if it is identical to the copy, otherwise failed.
func (r *restorer) compareExtent(ctx context.Context, writer connect.Writer, c recovery.Copy) (state plugins.State, evidence string) {
	switch err := r.sameAsCopy(ctx, writer, c); {
	case errors.Is(err, errOther):
		return plugins.Failed, "the file exists and differs from the copy; if it is damaged, move it out of the log directory and restore again"
	case err != nil:
		return plugins.Failed, "the file exists and cannot be compared with the copy: " + err.Error()
	}
	return plugins.Skipped, "it is on the system already, identical to the copy"
}

// damagedOnSystem returns the needed extents that are in the log directory but
// differ from their copies.
func (r *restorer) damagedOnSystem(ctx context.Context, writer connect.Writer, seen look) []Restored {
	if !r.order.Needed || seen.Directory == "" {
		return nil
	}
	var list []Restored
	inv := onlyFor(seen.Inventories, r.order.For)[0]
	for _, s := range inv.Segments {
		needed := slices.ContainsFunc(inv.Needs, func(n recovery.Need) bool { return n.Kind != recovery.Hold && n.From <= s.To })
		if !needed || s.State == recovery.Absent {
			continue
		}
		if c, ok := seen.copyOf(s.ID); ok {
			if state, evidence := r.compareExtent(ctx, writer, c); state == plugins.Failed {
				list = append(list, Restored{Segment: s.ID, Copy: c, State: state, Evidence: evidence})
			}
		}
	}
	return list
}

// bringBack restores one segment after the other. After a failure the rest is not
// tried: an older receiver joins the chain in front of a newer one. The error
// is that of the context.
func (r *restorer) bringBack(ctx context.Context, writer connect.Writer, wanted []stored, list []Restored) error {
	stop := ""
	for i := range list {
		one := &list[i]
		if one.State == plugins.Planned && stop != "" {
			one.State, one.Evidence = plugins.Skipped, stop
			continue
		}
		if one.State == plugins.Planned {
			if err := r.restore(ctx, writer, wanted[i], one); err != nil {
				return err
			}
		}
		if one.State == plugins.Failed {
			stop = one.Segment.String() + " before it was not restored"
		}
	}
	return nil
}

// restore brings one segment back.
func (r *restorer) restore(ctx context.Context, writer connect.Writer, k stored, one *Restored) error {
	if ctx.Err() != nil {
		one.State, one.Evidence = plugins.Skipped, "not attempted"
		return context.Cause(ctx)
	}
	copied, err := r.fromAny(ctx, writer, k)
	one.Copy, one.State = copied, plugins.Done
	one.Evidence = fmt.Sprintf("from store %s, SHA-256 %s", copied.Store, copied.SHA256)
	if err != nil {
		one.State, one.Evidence = plugins.Failed, err.Error()
	}
	return nil
}

// holdRestored keeps the log from the oldest restored segment on, in place of
// all of it; where nothing was restored nothing is held any more.
func (r *restorer) holdRestored(ctx context.Context, seen look, list []Restored) error {
	for i := len(list) - 1; i >= 0; i-- { // they are restored newest first
		if list[i].State == plugins.Done {
			return r.keep(ctx, seen, list[i].Segment)
		}
	}
	return r.Ledger.LiftHold(ctx, r.hold, r.By)
}

// fromAny restores from the first copy that is whole. One that is not is
// marked as damaged in its store.
func (r *restorer) fromAny(ctx context.Context, writer connect.Writer, k stored) (recovery.Copy, error) {
	var problems []error
	for _, c := range k.copies {
		damaged, err := r.from(ctx, writer, c)
		if err == nil {
			return c, nil
		}
		problems = append(problems, fmt.Errorf("store %s: %w", c.Store, err))
		if !damaged && !errors.Is(err, connect.ErrNoLibrary) {
			break
		}
	}
	return k.copies[0], errors.Join(problems...)
}

// from restores one copy, and tells whether it was the copy that was bad.
func (r *restorer) from(ctx context.Context, writer connect.Writer, c recovery.Copy) (damaged bool, err error) {
	keeper := r.Keepers[c.Store]
	content, err := keeper.Open(ctx, c)
	if err != nil {
		return true, err
	}
	read := &watched{Reader: content}
	_, err = writer.Restore(ctx, c, r.Stores[c.Store], read)
	err = errors.Join(err, content.Close())
	damaged = errors.Is(read.err, store.ErrDamaged) || errors.Is(err, store.ErrDamaged)
	if damaged {
		if why := keeper.Verify(ctx, c); why != nil {
			r.Log.Warn("the copy is damaged", "store", c.Store, "segment", c.Segment.String(), "err", why)
		}
	}
	return damaged, err
}

// watched remembers why reading ended, whatever a writer makes of it.
type watched struct {
	io.Reader
	err error
}

func (w *watched) Read(b []byte) (n int, err error) {
	n, err = w.Reader.Read(b)
	if err != nil && err != io.EOF {
		w.err = err
	}
	return n, err
}

// keep holds the target's log from a segment on, or all of it where it has no
// name, and lifts the hold that this restore had before.
func (r *restorer) keep(ctx context.Context, seen look, id recovery.SegmentID) error {
	now := r.Now()
	for _, inv := range seen.Inventories {
		if inv.QueueManager == id.QueueManager && !inv.Observed.IsZero() {
			now = inv.Observed
		}
	}
	until := r.order.Until
	if until.IsZero() {
		until = now.Add(DefaultHeld)
	}
	hold, err := r.Ledger.AddHold(ctx, ledger.Hold{
		Target: r.order.Target.Name, Since: now, Until: until, UntilStart: true,
		Library: id.Library, Segment: id.Name, Reason: "restored", By: r.By,
	})
	if err != nil {
		return err
	}
	before := r.hold
	r.hold = hold.ID
	if before == 0 {
		return nil
	}
	return r.Ledger.LiftHold(ctx, before, r.By)
}
