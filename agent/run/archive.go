package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// archive copies a segment to the task's store. It succeeds once the copy is durable,
// verified and has a manifest.
func (a *applier) archive(ctx context.Context, action plugins.Action) plugins.Result {
	failed := func(format string, args ...any) plugins.Result {
		return plugins.Result{State: plugins.Failed, Evidence: fmt.Sprintf(format, args...)}
	}
	backend, ok := a.Keepers[action.Store]
	if !ok {
		return failed("store %q is not configured", action.Store)
	}
	segment, ok := a.guard.snapshot.Segment(action.Segment)
	if !ok || segment.Fingerprint != action.Fingerprint {
		return failed("%s is not the segment that was planned", action.Segment)
	}
	if err := a.lease.Check(ctx); err != nil {
		return failed("not saved: %v", err)
	}
	step, cancel := context.WithTimeout(context.WithoutCancel(ctx), cmp.Or(action.Within, archiveTimeout))
	defer cancel()
	content, err := a.writer.Save(step, action.Segment, a.Stores[action.Store])
	if err != nil {
		return failed("%v", err)
	}
	if content.Fingerprint != "" && content.Fingerprint != action.Fingerprint {
		return failed("%s is not the segment that was planned: its fingerprint is now %s%s", action.Segment, content.Fingerprint, closeErrorSuffix(content))
	}
	facts := a.manifestFacts(action.Segment)
	facts.Bytes, facts.Origin, facts.Log = content.Bytes, content.Origin, content.Log
	if content.SaveFile {
		facts.Form = store.SaveFile
	}
	stored, err := backend.Put(step, segment, facts, content)
	if err = errors.Join(err, content.Close()); err != nil {
		return failed("%v", err)
	}
	return plugins.Result{State: plugins.Done, Evidence: ledger.ArchiveEvidence(stored)}
}

// closeErrorSuffix closes c and returns any error as a suffix for a message.
func closeErrorSuffix(c io.Closer) string {
	if err := c.Close(); err != nil {
		return "; " + err.Error()
	}
	return ""
}

// maxParallelArchives is the number of segments copied at the same time. The store has
// one compression worker per core; a second copy keeps them busy while the first waits
// for the disk.
const maxParallelArchives = 2

// canRunInParallel reports whether an action archives a segment that is a file. On IBM i,
// saves are commands of a single job and run sequentially.
func (a *applier) canRunInParallel(action plugins.Action) bool {
	return action.Kind == plugins.KindArchive && a.guard.snapshot.Directory != ""
}

// archiveParallel archives several segments at the same time. It records all intents
// first and all results afterwards.
func (a *applier) archiveParallel(ctx context.Context, actions []plugins.Action) error {
	switch len(actions) {
	case 0:
		return nil
	case 1:
		return a.performOne(ctx, actions[0])
	}
	for i, action := range actions {
		if err := a.recordIntent(ctx, []plugins.Action{action}); err != nil {
			a.skipRemaining(actions[i:], err.Error())
			actions = actions[:i]
			return errors.Join(err, a.recordArchives(ctx, actions, make([]plugins.Result, len(actions))))
		}
	}
	results := make([]plugins.Result, len(actions))
	var wg sync.WaitGroup
	for i, action := range actions {
		wg.Go(func() { results[i] = a.archive(ctx, action) })
	}
	wg.Wait()
	return a.recordArchives(ctx, actions, results)
}

// recordArchives records the results of archive actions. A result without a state means
// that the action was not started.
func (a *applier) recordArchives(ctx context.Context, actions []plugins.Action, results []plugins.Result) error {
	a.guard.invalidate()
	for i, action := range actions {
		r := &results[i]
		r.Action = action.ID
		if r.State == "" {
			r.State, r.Evidence = plugins.Skipped, "not attempted"
		}
		a.noteVerified(action.Segment, r.State)
		a.setResult(action, r.State, r.Evidence)
	}
	if len(actions) == 0 {
		return nil
	}
	return a.Ledger.Seen(context.WithoutCancel(ctx), a.lease.Lease, results)
}

// manifestFacts returns the observed metadata of a segment for its manifest.
func (a *applier) manifestFacts(id recovery.SegmentID) store.Facts {
	facts := a.guard.snapshot.Segments[id].Facts
	facts.Run = a.ID
	for _, inv := range a.guard.snapshot.Inventories {
		facts.Marks = append(facts.Marks, store.MarksOf(inv.Needs)...)
	}
	return facts
}
