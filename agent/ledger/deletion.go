package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// The values of Deletion.Kind.
const (
	DeletedSegment = "segment" // on the target
	DeletedFile    = "file"    // any other file on the target
	DeletedCopy    = "copy"    // in a store: the copy of a segment, or a version of a document
)

// PruneMode is the mode of a run that deletes copies. Its record lists them; it has no intents.
const PruneMode = "prune"

// RetireMode is like [PruneMode] for a run that marks or deletes the copies of a retired target.
const RetireMode = "retire"

// MarkVerdict is the verdict of a copy that such a run marks for deletion.
const MarkVerdict = "mark"

// Deletion is an object that mqhk deleted, or may have deleted.
type Deletion struct {
	Time    time.Time `json:"time"` // when its batch began, by the agent's clock
	Target  string    `json:"target"`
	Kind    string    `json:"kind"`
	Object  string    `json:"object"`
	Store   string    `json:"store"`   // from which a copy was deleted
	Bytes   *int64    `json:"bytes"`   // nil if it was not recorded
	Outcome sdk.State `json:"outcome"` // done or unknown
	*DeletionCause
	// CopyStore and CopyName say where mqhk had a copy of the object; they are empty if it
	// had none. CopyDeleted is set if mqhk has since deleted that too.
	CopyStore   string    `json:"copy_store"`
	CopyName    string    `json:"copy_name"`
	CopyDeleted time.Time `json:"copy_deleted,omitzero"`
	Run         string    `json:"run"`
}

// DeletionCause says who deleted an object, and why. Deletions share it, because a year has very many.
type DeletionCause struct {
	User   string `json:"user"`
	Host   string `json:"host"`
	Policy string `json:"policy"`
	Task   string `json:"task"`
	Reason string `json:"reason"`
}

// setReason leaves the other deletions with the same cause unchanged.
func (d *Deletion) setReason(reason string) {
	if reason != d.Reason {
		cause := *d.DeletionCause
		cause.Reason = reason
		d.DeletionCause = &cause
	}
}

// DeletionList is the result of [Ledger.Deletions].
type DeletionList struct {
	Deletions []*Deletion `json:"deletions"` // oldest first
	// RecordedSince is when the ledger was created, or the time before which it has expired.
	RecordedSince time.Time `json:"recorded_since"`
}

// SegmentDetails is what an intent records about a segment before it is deleted.
type SegmentDetails struct {
	Bytes int64  `json:"bytes,omitempty"`
	Store string `json:"store,omitempty"` // that has a verified copy
}

// Deletions returns the deletions that match the target and the period of filter, including
// those of runs that were killed. It returns an *IntegrityError if a row that it reads was changed.
func (l *Ledger) Deletions(ctx context.Context, filter Filter) (DeletionList, error) {
	list, err := l.deletions(ctx, filter)
	if err != nil {
		return DeletionList{}, fmt.Errorf("reading the deletions: %w", err)
	}
	// Only now, because a later deletion can be that of a copy.
	list.Deletions = slices.DeleteFunc(list.Deletions, func(d *Deletion) bool {
		return d.Time.Before(filter.Since) || !filter.Until.IsZero() && !d.Time.Before(filter.Until)
	})
	return list, nil
}

// HasRemovedSegments reports whether a run has set out to delete a segment of the target, or to report
// one as archived.
func (l *Ledger) HasRemovedSegments(ctx context.Context, target string) (bool, error) {
	errFound := errors.New("found")
	err := forEachRow(ctx, l.db, func(rows *sql.Rows) error {
		var text []byte
		if err := rows.Scan(&text); err != nil {
			return err
		}
		var intent intentBody
		if err := json.Unmarshal(text, &intent); err != nil {
			return err
		}
		if slices.ContainsFunc(intent.Actions, func(a sdk.Action) bool { return a.Kind == sdk.KindDelete || a.Kind == sdk.KindMarkArchived }) {
			return errFound
		}
		return nil
	}, "SELECT body FROM audit_log WHERE kind = ? AND target = ? ORDER BY seq DESC", kindIntent, target)
	if errors.Is(err, errFound) {
		return true, nil
	}
	return false, err
}

func (l *Ledger) deletions(ctx context.Context, filter Filter) (DeletionList, error) {
	list := DeletionList{Deletions: []*Deletion{}}
	expired, err := lastExpiry(ctx, l.db)
	if err != nil {
		return list, err
	}
	list.RecordedSince, err = l.recordedSince(ctx, expired)
	if err != nil {
		return list, err
	}
	runs, err := queryAll(ctx, l.db, scanRun, "SELECT "+runColumns+` FROM run r
		WHERE r.dry_run = ? AND (r.finish_seq = 0 OR r.finished >= ?) ORDER BY r.begin_seq`, false, toNanos(filter.Since.Truncate(time.Second)))
	if err != nil || len(runs) == 0 {
		return list, err
	}
	byRun, err := l.deletionsByRun(ctx, runs, filter.Target, max(runs[0].beginSeq-1, expired.Through))
	if err != nil {
		return list, err
	}
	for _, deletions := range byRun {
		list.Deletions = append(list.Deletions, deletions...)
	}
	linkDeletedCopies(list.Deletions)
	slices.SortStableFunc(list.Deletions, func(a, b *Deletion) int { return a.Time.Compare(b.Time) })
	return list, nil
}

// deletionsByRun returns the deletions of each run. It verifies and reads all rows that follow the row after.
//
// An action takes several times the memory of its deletion. So the actions of a run are converted at the
// run's last row, unless a later run may still find out what became of one.
func (l *Ledger) deletionsByRun(ctx context.Context, runs []runRow, target string, after int64) ([][]*Deletion, error) {
	last, err := l.LastSeq(ctx)
	if err != nil {
		return nil, err
	}
	trail := newAuditTrail(target)
	byRun := make([][]*Deletion, len(runs))
	isConverted := make([]bool, len(runs))
	for i, run := range runs {
		if run.finishSeq > after && run.finishSeq <= last {
			if err := walkChain(ctx, l.db, after, run.finishSeq, trail.add); err != nil {
				return nil, err
			}
			after = run.finishSeq
		}
		if run.finishSeq == 0 || trail.hasOpenActions(run.id) {
			continue
		}
		byRun[i], err = l.takeDeletions(ctx, trail, run)
		if err != nil {
			return nil, err
		}
		isConverted[i] = true
	}
	if err := walkChain(ctx, l.db, after, last, trail.add); err != nil {
		return nil, err
	}
	for i, run := range runs {
		if isConverted[i] && len(trail.byRun[run.id]) == 0 {
			continue
		}
		deletions, err := l.takeDeletions(ctx, trail, run)
		if err != nil {
			return nil, err
		}
		byRun[i] = append(byRun[i], deletions...)
	}
	return byRun, nil
}

// takeDeletions returns the deletions of a run, and removes its actions from the trail.
func (l *Ledger) takeDeletions(ctx context.Context, trail *auditTrail, run runRow) ([]*Deletion, error) {
	if run.mode != PruneMode && len(trail.byRun[run.id]) == 0 {
		return nil, nil
	}
	decode := decodeTaskNames
	if run.mode == PruneMode || slices.ContainsFunc(trail.byRun[run.id], (*intendedAction).needsRecord) {
		decode = decodeRecord
	}
	rec, err := l.readRun(ctx, run.id, decode)
	if err != nil {
		return nil, err
	}
	if trail.target != "" {
		rec = rec.Only(trail.target)
	}
	deletions := trail.deletionsOf(rec)
	delete(trail.byRun, run.id)
	return deletions, nil
}

func (l *Ledger) recordedSince(ctx context.Context, last expiry) (time.Time, error) {
	if last.Through > 0 {
		return last.Before, nil
	}
	var created row
	err := l.db.QueryRowContext(ctx, "SELECT at FROM audit_log WHERE seq = 1").Scan(&created.At)
	return created.timestamp(), err
}

// intendedAction is an action of an intent, with what later rows say about it.
type intendedAction struct {
	sdk.Action
	at           time.Time
	target, task string // the task as POLICY/TASK
	state        sdk.State
	settledBy    string // the run that recorded the state
	details      SegmentDetails
	saved        SavedDocument // by this action or, for a delete-file action, by one that it depends on
}

// needsRecord reports whether only the record of the run has some facts about what a deleted.
func (a *intendedAction) needsRecord() bool { return a.Kind == sdk.KindDeleteFile || a.lacksSize() }

func (a *intendedAction) lacksSize() bool { return a.Kind == sdk.KindDelete && a.details.Bytes == 0 }

// segmentKey tells a segment from others of the same name.
type segmentKey struct {
	target      string
	id          recovery.SegmentID
	fingerprint string
}

// auditTrail collects, from consecutive rows of the audit log, the actions that delete.
type auditTrail struct {
	target   string // if set, other targets are ignored
	byRun    map[string][]*intendedAction
	open     map[int64]*intendedAction    // by intent ID
	saves    map[string][]*intendedAction // the save-document actions, by run and target
	archived map[segmentKey]string        // the names of stores
	decoded  []sdk.Action                 // of the latest intent; the next one reuses the memory
}

func newAuditTrail(target string) *auditTrail {
	return &auditTrail{
		target:   target,
		byRun:    map[string][]*intendedAction{},
		open:     map[int64]*intendedAction{},
		saves:    map[string][]*intendedAction{},
		archived: map[segmentKey]string{},
	}
}

func (t *auditTrail) add(r row) error {
	if t.target != "" && r.Target != t.target {
		return nil
	}
	var err error
	switch r.Kind {
	case kindIntent:
		err = t.addIntent(r)
	case kindOutcome:
		err = t.addOutcomes(r)
	case kindDocument:
		if saves := t.saves[r.Run+" "+r.Target]; len(saves) > 0 {
			err = json.Unmarshal(r.Body, &saves[len(saves)-1].saved)
		}
	}
	if err != nil {
		return fmt.Errorf("audit log row %d: %w", r.Seq, err)
	}
	return nil
}

func (t *auditTrail) addIntent(r row) error {
	clear(t.decoded) // otherwise package json would keep the old value of a field that is omitted
	intent := intentBody{Actions: t.decoded[:0]}
	if err := json.Unmarshal(r.Body, &intent); err != nil {
		return err
	}
	t.decoded = intent.Actions
	savesKey := r.Run + " " + r.Target
	for i, action := range intent.Actions {
		a := &intendedAction{Action: action, at: r.timestamp(), target: r.Target, task: intent.Task}
		t.open[intentID(r.Seq, i)] = a
		switch a.Kind {
		case sdk.KindDelete:
			if i < len(intent.Segments) {
				a.details = intent.Segments[i]
			}
			// The intent may not know a copy that its run has only just made.
			if a.details.Store == "" {
				a.details.Store = t.archived[segmentKey{a.target, a.Segment, a.Fingerprint}]
			}
		case sdk.KindDeleteFile:
			for _, save := range t.saves[savesKey] {
				if save.task == a.task && slices.Contains(a.DependsOn, save.ID) {
					a.saved = save.saved
				}
			}
		case sdk.KindSaveDocument:
			t.saves[savesKey] = append(t.saves[savesKey], a)
		default:
			continue
		}
		t.byRun[r.Run] = append(t.byRun[r.Run], a)
	}
	return nil
}

func (t *auditTrail) addOutcomes(r row) error {
	outcomes, err := decodeOutcomes(r.Body)
	if err != nil {
		return err
	}
	for _, o := range outcomes {
		a, ok := t.open[o.Intent]
		if !ok {
			continue
		}
		a.state = o.State
		a.settledBy = r.Run
		if a.Kind == sdk.KindArchive && o.Store != "" {
			t.archived[segmentKey{a.target, a.Segment, a.Fingerprint}] = o.Store
		}
		completeOldSave(a, o)
		if isFinal(o.State) {
			delete(t.open, o.Intent)
		}
	}
	return nil
}

func (t *auditTrail) hasOpenActions(run string) bool {
	return slices.ContainsFunc(t.byRun[run], func(a *intendedAction) bool { return !isFinal(a.state) })
}

// deletionsOf returns the deletions of a run.
func (t *auditTrail) deletionsOf(rec record.Record) []*Deletion {
	run := rec.Run
	byTarget := map[string][]*intendedAction{}
	for _, a := range t.byRun[run.ID] {
		byTarget[a.target] = append(byTarget[a.target], a)
	}
	var list []*Deletion
	for _, task := range rec.Targets {
		cause := &DeletionCause{User: run.User, Host: run.Host, Policy: task.Policy, Task: task.Task}
		common := Deletion{Target: task.Name, Outcome: sdk.Done, DeletionCause: cause, Run: run.ID}
		if run.Mode == PruneMode {
			started, _ := time.Parse(time.RFC3339, run.Started) // BeginRun has checked it
			common.Time = started.UTC()
			list = append(list, prunedCopies(common, task)...)
		}
		completeOldDeletes(byTarget[task.Name], task)
		for _, a := range byTarget[task.Name] {
			if a.task != task.Policy+"/"+task.Task {
				continue
			}
			common.Time = a.at.Truncate(time.Second)
			common.setReason(a.Reason)
			switch a.Kind {
			case sdk.KindDelete:
				list = append(list, deletedSegment(common, a)...)
			case sdk.KindDeleteFile:
				list = append(list, deletedFiles(common, a, task)...)
			default:
				list = append(list, expiredVersions(common, a.saved)...)
			}
		}
	}
	return list
}

// knownSize returns nil for 0, because no segment or copy is empty.
func knownSize(bytes int64) *int64 {
	if bytes == 0 {
		return nil
	}
	return &bytes
}

func deletedSegment(d Deletion, a *intendedAction) []*Deletion {
	if !isFinal(a.state) {
		d.Outcome = sdk.Unknown
	} else if a.state != sdk.Done {
		return nil
	}
	if a.state == sdk.Done && a.settledBy != d.Run {
		d.setReason(d.Reason + "; the run recorded no result, but run " + a.settledBy + " found it gone")
	}
	d.Kind = DeletedSegment
	d.Object = a.Segment.String()
	d.Bytes = knownSize(a.details.Bytes)
	if a.details.Store != "" {
		d.CopyStore = a.details.Store
		d.CopyName = a.Segment.String()
	}
	return []*Deletion{&d}
}

// deletedFiles needs the run's final record, which says which files were skipped. An action
// that failed or was stopped may have deleted any of the others.
func deletedFiles(d Deletion, a *intendedAction, task record.Target) []*Deletion {
	files := record.Files(a.Action)
	i := slices.IndexFunc(task.Actions, func(recorded record.Action) bool { return recorded.ID == a.ID })
	if i >= 0 {
		files = task.Actions[i].Files
	}
	if i < 0 || a.state != sdk.Done {
		d.Outcome = sdk.Unknown
	}
	d.Kind = DeletedFile
	d.CopyStore = a.saved.Store
	d.CopyName = a.saved.Version
	var list []*Deletion
	for _, f := range files {
		if f.Skipped == "" {
			d.Object = mq.JoinPath(a.Directory, f.Name)
			d.Bytes = new(f.Bytes)
			list = append(list, new(d))
		}
	}
	return list
}

func expiredVersions(d Deletion, saved SavedDocument) []*Deletion {
	d.Kind = DeletedCopy
	d.Store = saved.Store
	d.setReason("expired when " + saved.Version + " was saved")
	var list []*Deletion
	for _, version := range saved.Expired {
		d.Object = version.Name
		d.Bytes = knownSize(version.Bytes)
		list = append(list, new(d))
	}
	return list
}

func prunedCopies(common Deletion, task record.Target) []*Deletion {
	var list []*Deletion
	for _, a := range task.Actions {
		common.setReason(a.Reason)
		d := common
		if a.Outcome == sdk.Unknown || a.Outcome == sdk.Planned { // planned, if the run has not finished
			d.Outcome = sdk.Unknown
		} else if a.Outcome != sdk.Done {
			continue
		}
		d.Kind = DeletedCopy
		d.Store = a.Store
		d.Object = a.Object
		d.Bytes = knownSize(a.Bytes)
		list = append(list, new(d))
	}
	return list
}

// linkDeletedCopies sets CopyDeleted in a list that is in the order of the runs.
func linkDeletedCopies(list []*Deletion) {
	type copyKey struct{ target, store, name string }
	deleted := map[copyKey]time.Time{}
	for _, d := range slices.Backward(list) {
		if d.Kind == DeletedCopy && d.Outcome == sdk.Done {
			deleted[copyKey{d.Target, d.Store, d.Object}] = d.Time
		}
		d.CopyDeleted = deleted[copyKey{d.Target, d.CopyStore, d.CopyName}]
	}
}
