package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// noResult is the evidence of an action of an unfinished run that has no outcome.
const noResult = "no result is recorded: it may have been performed, or be in progress"

// RunSoFar is like [Ledger.Run], but the record of an unfinished run also has the actions
// that the run has announced, each with its latest outcome. A later run may have
// determined that outcome.
func (l *Ledger) RunSoFar(ctx context.Context, id string) (record.Record, error) {
	rec, err := l.Run(ctx, id)
	if err != nil || rec.Run.Outcome != record.Unfinished || rec.DryRun {
		return rec, err
	}
	for i := range rec.Targets {
		t := &rec.Targets[i]
		// A restore or prune lists its actions in the record with which it begins.
		for k := range t.Actions {
			if a := &t.Actions[k]; a.Outcome == sdk.Planned {
				a.Outcome = sdk.Unknown
				a.Evidence = noResult
			}
		}
		if err := l.addIntendedActions(ctx, id, t); err != nil {
			return record.Record{}, fmt.Errorf("reading the actions of run %s on %s: %w", id, t.Name, err)
		}
	}
	return rec, nil
}

// addIntendedActions appends the actions of the intents that a run recorded for t's task.
func (l *Ledger) addIntendedActions(ctx context.Context, run string, t *record.Target) error {
	rows, err := queryAll(ctx, l.db, scanRow, "SELECT "+rowColumns+` FROM audit_log WHERE kind = ? AND target = ? AND run = ?
		AND seq > (SELECT begin_seq FROM run WHERE id = ?) ORDER BY seq`, kindIntent, t.Name, run, run)
	if err != nil {
		return err
	}
	open := make(map[int64]int) // positions in t.Actions, by intent ID
	for _, r := range rows {
		var intent intentBody
		if err := json.Unmarshal(r.Body, &intent); err != nil {
			return fmt.Errorf("audit log row %d: %w", r.Seq, err)
		}
		if intent.Task != t.Policy+"/"+t.Task {
			continue
		}
		for i, a := range intent.Actions {
			open[intentID(r.Seq, i)] = len(t.Actions)
			t.Actions = append(t.Actions, record.Action{
				ID: a.ID, Kind: a.Kind, Object: a.Object, QueueManager: a.QueueManager,
				Language: string(a.Command.Language), Command: a.Command.Text, DependsOn: append([]string{}, a.DependsOn...),
				Reason: a.Reason, Outcome: sdk.Unknown, Evidence: noResult, Directory: a.Directory, Files: record.Files(a),
			})
		}
	}
	if len(open) == 0 {
		return nil
	}
	errAllFinal := errors.New("all outcomes are final") // ends the scan, which could cover years
	err = forEachRow(ctx, l.db, func(rows *sql.Rows) error {
		_, outcomes, err := scanOutcomes(rows)
		if err != nil {
			return err
		}
		for _, o := range outcomes {
			if i, ok := open[o.Intent]; ok {
				t.Actions[i].Outcome = o.State
				t.Actions[i].Evidence = o.Evidence
			}
			if isFinal(o.State) {
				delete(open, o.Intent)
			}
		}
		if len(open) == 0 {
			return errAllFinal
		}
		return nil
	}, "SELECT "+rowColumns+" FROM audit_log WHERE kind = ? AND target = ? AND seq > ? ORDER BY seq", kindOutcome, t.Name, rows[0].Seq)
	if errors.Is(err, errAllFinal) {
		return nil
	}
	return err
}
