package run

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// Task is the task name and the mode of a restore in the ledger.
const RestoreTask = "restore"

// copyObject is the kind of the objects in a restore's record: the candidate copies, each
// with its store.
const copyObject = "copy"

// newRecord returns the record of the planned restore. It has no observation time,
// because a restore must not count as the target's first run (see Ledger.Known).
func (r *restorer) newRecord(wanted []storedSegment, list []Restored) record.Record {
	t := record.Target{
		Name: r.opts.Target.Name, Platform: string(r.opts.Target.Platform), Policy: "by hand", Task: RestoreTask,
		Recovery: record.Recovery{Needs: []record.Point{}, Outlook: unknownOutlook()},
		Segments: []record.Segment{}, Objects: []record.Object{}, Actions: []record.Action{},
		Findings: []finding.Finding{}, Unanswered: []string{}, Pictures: []record.Picture{},
	}
	for _, k := range wanted {
		for _, c := range k.copies {
			t.Objects = append(t.Objects, record.Object{
				Kind: copyObject, Name: k.id().String(), Owner: c.Store, Verdict: "restore", Reason: "requested by " + r.By,
				Facts: map[string]string{"opened": c.Opened, "closed": c.Closed, "sha256": c.SHA256},
			})
		}
	}
	for i, result := range list {
		step := record.Action{
			ID: fmt.Sprintf("restore-%d", i+1), Kind: string(plugins.KindCommand), Object: result.Name(), QueueManager: result.Segment.QueueManager,
			After: []string{}, Reason: "requested by " + r.By, Outcome: string(result.State), Evidence: result.Evidence,
		}
		if n := len(result.Statements); n > 1 && r.opts.Target.Platform == mq.IBMi { // create the save file, restore, delete the save file
			step.Language, step.Prepare, step.Command = "CL", result.Statements[:1], result.Statements[1]
		}
		t.Actions = append(t.Actions, step)
	}
	return record.Record{Schema: record.Schema, Targets: []record.Target{t}, Run: record.Run{
		ID: r.ID, Mode: RestoreTask, Host: r.Host, Started: r.Now().Format(time.RFC3339), Outcome: ledger.Unfinished,
		Simulated: r.Simulated, Plugins: []record.Plugin{},
	}}
}

func finishRestoreRecord(rec *record.Record, list []Restored, now time.Time) {
	for i, result := range list {
		step := &rec.Targets[0].Actions[i]
		step.Outcome, step.Evidence = string(result.State), result.Evidence
	}
	rec.Run.Outcome = restoreOutcome(list)
	rec.Run.Finished = now.Format(time.RFC3339)
}

// restoreOutcome returns the overall outcome. A segment that was already on the system
// counts as restored.
func restoreOutcome(list []Restored) string {
	done, failed := 0, 0
	for _, result := range list {
		switch result.State {
		case plugins.Done:
			done++
		case plugins.Failed:
			failed++
		}
	}
	switch {
	case failed == 0:
		return Applied
	case done > 0:
		return InPart
	}
	return Failed
}

// cleanUpInterrupted closes the records of restores that crashed and deletes their
// temporary files, which would block this one. None of them can still be running, because
// this restore holds their lease.
func (r *restorer) cleanUpInterrupted(ctx context.Context, writer connect.Writer) error {
	runs, err := r.Ledger.Runs(ctx, ledger.Filter{Target: r.opts.Target.Name, Task: RestoreTask, Outcome: ledger.Unfinished})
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

// cleanUpRun deletes the temporary files of one restore and closes its record. Only the
// files that mqhk names after the segments are deleted.
func (r *restorer) cleanUpRun(ctx context.Context, writer connect.Writer, rec record.Record) error {
	for i := range rec.Targets {
		t := &rec.Targets[i]
		for _, o := range t.Objects {
			library, name, qualified := strings.Cut(o.Name, "/")
			if !qualified {
				library, name = "", o.Name
			}
			settings, configured := r.Stores[o.Owner]
			if o.Kind != copyObject || !configured {
				continue
			}
			id := recovery.SegmentID{QueueManager: t.Name, Library: library, Name: name}
			if err := writer.Discard(ctx, id, settings); err != nil {
				r.Log.Warn("cannot delete a temporary file of an interrupted restore", "run", rec.Run.ID, "segment", o.Name, "err", err)
			}
		}
		for k := range t.Actions {
			if a := &t.Actions[k]; a.Outcome == string(plugins.Planned) {
				a.Outcome, a.Evidence = string(plugins.Unknown), "the restore was interrupted; check the list of segments to see whether it exists"
			}
		}
	}
	rec.Run.Outcome, rec.Run.Finished = Interrupted, r.Now().Format(time.RFC3339)
	return r.Ledger.Finish(context.WithoutCancel(ctx), rec)
}
