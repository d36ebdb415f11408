package operation

import (
	"context"
	"errors"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Change is a group of actions that change a target or a store. An apply, a restore and a prune
// perform all their actions through [Change.Perform]. Only their housekeeping does not need it:
// writing the sidecar file, removing a mark, and discarding a temporary file.
type Change struct {
	Journal Journal
	// Act performs the actions. It returns a result for each, in their order, even with an error.
	Act func(context.Context) ([]sdk.Result, error)
	// Verify makes sure that the results will hold after a power failure, as by syncing a
	// directory. It is nil if Act has done that.
	Verify func(context.Context) error
}

// Journal keeps the intent and the outcomes of one [Change] in the ledger.
type Journal interface {
	// RecordIntent durably lists the actions.
	RecordIntent(context.Context) error
	// RecordOutcomes stores the results and the error of [Change.Act].
	RecordOutcomes(ctx context.Context, results []sdk.Result, actErr error) error
}

// Perform records the intent, acts, verifies, and records the outcomes. It returns no results
// if nothing was attempted.
//
// No action starts before its intent is durable, and no outcome is recorded before it is
// verified. If the process ends in between, for example because the power fails, the intent
// stays open. A later run then finds the outcomes by observing, and repeats nothing blindly.
func (c Change) Perform(ctx context.Context) ([]sdk.Result, error) {
	if err := c.Journal.RecordIntent(ctx); err != nil {
		return nil, err
	}
	results, actErr := c.Act(ctx)

	ctx = context.WithoutCancel(ctx) // what was done is recorded even if the run is canceled
	if c.Verify != nil {
		if err := c.Verify(ctx); err != nil {
			return results, errors.Join(actErr, err)
		}
	}
	recordErr := c.Journal.RecordOutcomes(ctx, results, actErr)
	return results, errors.Join(actErr, recordErr)
}

// IntentJournal is the [Journal] of an apply, which has many changes. Each adds rows to the
// audit log under the lease on the target.
type IntentJournal struct {
	Ledger  *ledger.Ledger
	Lease   *Lease
	Actions []sdk.Action
	// Segments describes the segment of each action if the actions are deletes, which share
	// intents. It is empty for other actions.
	Segments []ledger.SegmentDetails
	StartID  string // see [ledger.Intent]
}

// RecordIntent implements [Journal].
func (j IntentJournal) RecordIntent(ctx context.Context) error {
	perIntent := 1
	if len(j.Segments) > 0 {
		perIntent = ledger.MaxBatch
	}
	var intents []ledger.Intent
	for from := 0; from < len(j.Actions); from += perIntent {
		to := min(from+perIntent, len(j.Actions))
		intent := ledger.Intent{Actions: j.Actions[from:to], StartID: j.StartID}
		if len(j.Segments) > 0 {
			intent.Segments = j.Segments[from:to]
		}
		intents = append(intents, intent)
	}
	return j.Ledger.RecordIntents(ctx, j.Lease.Lease, intents)
}

// RecordOutcomes implements [Journal].
func (j IntentJournal) RecordOutcomes(ctx context.Context, results []sdk.Result, _ error) error {
	for i := range results {
		results[i].Action = j.Actions[i].ID
	}
	return j.Ledger.RecordOutcomes(ctx, j.Lease.Lease, results)
}

// RunJournal is the [Journal] of a restore or a prune, which is one change. The intent is the
// unfinished record of the operation, which has one target and lists the actions.
type RunJournal struct {
	Env    Env
	Record *record.Record
	Lease  *Lease // of the task, if an agent has scheduled it
}

// RecordIntent implements [Journal].
func (j RunJournal) RecordIntent(ctx context.Context) error {
	return j.Env.Ledger.BeginRun(ctx, *j.Record)
}

// RecordOutcomes implements [Journal]. It completes j.Record.
func (j RunJournal) RecordOutcomes(ctx context.Context, results []sdk.Result, actErr error) error {
	target := &j.Record.Targets[0]
	for i, result := range results {
		target.Actions[i].Outcome = result.State
		target.Actions[i].Evidence = result.Evidence
	}
	j.Record.Run.Outcome = OutcomeOf(results)
	if actErr != nil {
		j.Record.Run.Outcome = record.Failed
		target.Error = actErr.Error()
		target.Failure = record.FailedOther
	}
	if target.CutShortBy != "" {
		j.Record.Conclude()
	}
	j.Record.Run.Finished = j.Env.Now().Format(time.RFC3339)
	return j.Env.FinishRun(ctx, j.Record, j.Lease)
}

// OutcomeOf returns the outcome of a restore or prune that ended without an error. A skipped
// action is no failure, because there was nothing to do or an operator stopped it.
func OutcomeOf(results []sdk.Result) record.Outcome {
	count := map[sdk.State]int{}
	for _, result := range results {
		count[result.State]++
	}
	switch {
	case count[sdk.Failed] == 0:
		return record.Done
	case count[sdk.Done] > 0:
		return record.Partial
	}
	return record.Failed
}
