package restore

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Task is stored in the ledger as both the task name and the mode of a restore.
const Task = operation.RestoreTask

// copyObjectKind is the Kind of the objects in a restore's record. Each object is a
// stored copy that may be restored, and its Owner is the name of the store.
const copyObjectKind = "copy"

// newRecord returns the ledger record of a restore that is about to start. It has an
// object for each stored copy of the wanted segments, and an action for each element of
// results.
func (r *restorer) newRecord(wanted []storedSegment, results []Result) record.Record {
	rec := r.NewRecord(r.Target, Task)
	t := &rec.Targets[0]
	for _, seg := range wanted {
		for _, c := range seg.copies {
			t.Objects = append(t.Objects, record.Object{
				Kind: copyObjectKind, Name: seg.id().String(), Owner: c.Store, Verdict: "restore", Reason: "requested by " + r.Owner(),
				Attributes: map[string]string{"opened": c.Opened, "closed": c.Closed, "sha256": c.SHA256},
			})
		}
	}
	for i, result := range results {
		action := record.Action{
			ID: fmt.Sprintf("restore-%d", i+1), Kind: sdk.KindCommand, Object: result.Name(), QueueManager: result.Segment.QueueManager,
			After: []string{}, Reason: "requested by " + r.Owner(), Outcome: result.State, Evidence: result.Evidence,
		}
		// On IBM i the statements create a save file, restore from it, and delete it.
		if len(result.Statements) > 1 {
			action.Language, action.Prepare, action.Command = "CL", result.Statements[:1], result.Statements[1]
		}
		t.Actions = append(t.Actions, action)
	}
	return rec
}

// finishRecord stores the outcome of each result, and of the whole restore, in rec.
func finishRecord(rec *record.Record, results []Result, now time.Time) {
	for i, result := range results {
		action := &rec.Targets[0].Actions[i]
		action.Outcome, action.Evidence = result.State, result.Evidence
	}
	rec.Run.Outcome = restoreOutcome(results)
	rec.Run.Finished = now.Format(time.RFC3339)
}

// restoreOutcome returns the overall outcome. A segment that was already on the system
// counts as restored.
func restoreOutcome(results []Result) string {
	done, failed := 0, 0
	for _, result := range results {
		switch result.State {
		case sdk.Done:
			done++
		case sdk.Failed:
			failed++
		}
	}
	switch {
	case failed == 0:
		return operation.Applied
	case done > 0:
		return operation.Partial
	}
	return operation.Failed
}

// cleanUpInterrupted closes the records of earlier restores that crashed, and deletes
// their temporary files, which would block this restore. The caller must hold the
// target's lease, which guarantees that none of those restores is still running.
func (r *restorer) cleanUpInterrupted(ctx context.Context, writer connect.Writer) error {
	runs, err := r.Ledger.Runs(ctx, ledger.Filter{Target: r.Target.Name, Task: Task, Outcome: ledger.Unfinished})
	if err != nil {
		return err
	}
	for _, run := range runs {
		rec, err := r.Ledger.Run(ctx, run.ID)
		if err != nil {
			return err
		}
		if err := r.cleanUpRun(ctx, writer, rec); err != nil {
			return err
		}
	}
	return nil
}

// cleanUpRun deletes the temporary files of one interrupted restore and closes its
// record. It deletes only files whose names mqhk derives from the segments in the record.
func (r *restorer) cleanUpRun(ctx context.Context, writer connect.Writer, rec record.Record) error {
	for i := range rec.Targets {
		t := &rec.Targets[i]
		for _, o := range t.Objects {
			library, name, qualified := strings.Cut(o.Name, "/")
			if !qualified {
				library, name = "", o.Name
			}
			settings, configured := r.Stores[o.Owner]
			if o.Kind != copyObjectKind || !configured {
				continue
			}
			id := recovery.SegmentID{QueueManager: r.Target.ManagerName(), Library: library, Name: name}
			if err := writer.Discard(ctx, id, settings); err != nil {
				r.warnings.Add("cannot delete a temporary file of an interrupted restore", err, "run", rec.Run.ID, "segment", o.Name)
			}
		}
		for k := range t.Actions {
			if a := &t.Actions[k]; a.Outcome == sdk.Planned {
				a.Outcome, a.Evidence = sdk.Unknown, "the restore was interrupted; check the list of segments to see whether it exists"
			}
		}
	}
	rec.Run.Outcome, rec.Run.Finished = operation.Interrupted, r.Now().Format(time.RFC3339)
	return r.Ledger.FinishRun(context.WithoutCancel(ctx), rec)
}
