package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// maxPositions is how many past positions of each recovery point (the place in the log at
// which a restart or a media recovery starts) a HISTORY response lists. It is enough for
// over a year of nightly runs.
const maxPositions = 500

// Query implements mq.Querier. Plugins read the ledger through the same interface as a queue
// manager; see package agentstate. It answers NOTE and HISTORY queries, and returns an
// *mq.NoResponseError for any other. For HOLD, see [HoldsResponse].
func (l *Ledger) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language != mq.Note || classify.Fold(q.Text) != classify.Fold(agentstate.NotesQuery) {
		return l.HistoryResponse(ctx, q, Sidecar{}, time.Time{})
	}
	notes, err := l.notesForPlans(ctx, q.QueueManager)
	if err != nil {
		return mq.Response{}, fmt.Errorf("answering %s: %w", q, err)
	}
	return NotesResponse(notes), nil
}

// HoldsResponse returns the response to a HOLD query. The holds must be [Unexpired]. Their
// ends are left out, because a reader would compare them with the target's clock.
func HoldsResponse(holds []Hold) mq.Response {
	list := make([]agentstate.Hold, len(holds))
	for i, h := range holds {
		list[i] = agentstate.Hold{ID: formatID(h.ID, h.By), Since: h.Since.UTC(), Library: h.Library, Segment: h.Segment, Reason: h.Reason}
	}
	return mq.Response{Body: agentstate.EncodeHolds(list)}
}

// NotesResponse returns the response to a NOTE query. The last good backup is in the history instead.
func NotesResponse(notes []Note) mq.Response {
	notes = slices.DeleteFunc(slices.Clone(notes), Note.isBackupDone)
	list := make([]agentstate.Note, len(notes))
	for i, n := range notes {
		list[i] = agentstate.Note{
			ID: formatID(n.ID, n.By), At: n.At.UTC(), Kind: string(n.Kind),
			Library: n.Library, Segment: n.Segment, Position: n.Position, Text: n.Text,
		}
	}
	return mq.Response{Body: agentstate.EncodeNotes(list)}
}

// formatID names an entry that is only in another ledger by its author.
func formatID(id int64, by string) string {
	if id == 0 {
		return "by " + by
	}
	return strconv.FormatInt(id, 10)
}

// notesForPlans returns the active notes. If some are of z/OS page set backups, it adds the
// most recent page set backup before them, although its note has ended (see [Ledger.EndNote]).
// A plugin may keep the logs for that backup too, in case the newer ones are unusable.
func (l *Ledger) notesForPlans(ctx context.Context, target string) ([]Note, error) {
	notes, err := l.Notes(ctx, target)
	if err != nil {
		return nil, err
	}
	notes = slices.DeleteFunc(notes, Note.IsGiveUp)
	oldest := slices.IndexFunc(notes, func(n Note) bool { return n.Kind == PageSetBackup })
	if oldest < 0 {
		return notes, nil
	}
	all, err := l.AllNotes(ctx, target)
	if err != nil {
		return nil, err
	}
	for _, n := range slices.Backward(all) {
		if n.Kind == PageSetBackup && n.ID < notes[oldest].ID {
			n.Kind = agentstate.EndedPageSetBackup
			return append(notes, n), nil
		}
	}
	return notes, nil
}

// HistoryResponse returns the response to a HISTORY query: the lineage and the recovery points
// in the sidecar file, and then the ledger's observations. The ledger may be nil. If it fails,
// the response still has those of the file. now is the agent's time, or zero to leave it out.
//
// sameLog names the other targets that have the log of the query's target. The response then also has
// their backup points, known segments and recovery points.
func (l *Ledger) HistoryResponse(ctx context.Context, q mq.Query, sidecar Sidecar, now time.Time, sameLog ...string) (mq.Response, error) {
	var recorded []agentstate.Observation
	var err error
	if l != nil {
		recorded, err = l.history(ctx, q, sidecar, sameLog)
	}
	history := append(sidecar.history(), recorded...)
	if agentstate.IsAboutLog(q) {
		promises, promisesErr := l.promiseHistory(ctx, q.QueueManager, sidecar, now, sameLog)
		history = append(history, promises...)
		losses, lossErr := l.lossHistory(ctx, history, sidecar, now, append([]string{q.QueueManager}, sameLog...))
		backup, backupErr := l.lastBackupHistory(ctx, q.QueueManager, sidecar, now, sameLog)
		history = slices.Concat(history, losses, backup)
		err = errors.Join(err, promisesErr, lossErr, backupErr)
	}
	if !sidecar.ReleasedBefore.IsZero() {
		history = append(history, agentstate.Observation{At: sidecar.ReleasedBefore.UTC(), Kind: agentstate.ReleasedKind})
	}
	if !now.IsZero() {
		history = append(history, agentstate.Observation{At: now.UTC(), Kind: agentstate.ClockKind})
	}
	return mq.Response{Body: agentstate.EncodeHistory(slices.Values(history))}, err
}

// lossHistory returns the rows that the loss of a log adds to its history.
func (l *Ledger) lossHistory(ctx context.Context, history []agentstate.Observation, sidecar Sidecar, now time.Time, targets []string) ([]agentstate.Observation, error) {
	own, err := l.Loss(ctx, targets...)
	loss := own.Merge(sidecar.Loss, now)
	rows := agentstate.FromLoss(loss)
	var known []recovery.KnownSegment
	for _, row := range history {
		if k, ok := row.KnownSegment(); ok {
			known = append(known, k)
		}
	}
	for _, k := range loss.AddUnreadableTo(known)[len(known):] {
		rows = append(rows, agentstate.FromKnownSegment(k))
	}
	written, stampErr := l.WrittenAfter(ctx, sidecar.Stamp, targets...)
	if !written.IsZero() {
		rows = append(rows, agentstate.Observation{At: written, Kind: agentstate.OlderFileKind})
	}
	return rows, errors.Join(err, stampErr)
}

func (s Sidecar) history() []agentstate.Observation {
	if s.Lineage == "" {
		return nil
	}
	history := []agentstate.Observation{{Kind: agentstate.LineageKind, Lineage: s.Lineage}}
	for _, kind := range slices.Sorted(maps.Keys(s.Points)) {
		history = append(history, agentstate.Observation{At: s.PointsAt.UTC(), Kind: kind, Segment: s.Points[kind], Lineage: s.Lineage})
	}
	return history
}

// history returns all observations, or only the samples that q selects.
func (l *Ledger) history(ctx context.Context, q mq.Query, sidecar Sidecar, sameLog []string) ([]agentstate.Observation, error) {
	var history []agentstate.Observation
	var err error
	switch selections := q.Selections(); {
	case q.Language == mq.History && classify.Fold(q.Text) == classify.Fold(agentstate.SegmentsQuery):
		history, err = l.wholeHistory(ctx, q.QueueManager, sidecar, sameLog)
	case q.Language == mq.History && q.Text == agentstate.BackupPointsQuery:
		history, err = l.logHistory(ctx, q.QueueManager, sidecar, sameLog)
	case q.Language == mq.History && q.Text == agentstate.DeletedLogsQuery:
		history, err = l.deletedLogs(ctx, q.QueueManager)
	case q.Language == mq.History && q.Text == agentstate.OtherPrefixesQuery:
		history, err = l.otherPrefixes(ctx, q.QueueManager)
	case len(selections) > 0:
		history, err = l.selectedSamples(ctx, q.QueueManager, selections)
	default:
		return nil, &mq.NoResponseError{Query: q}
	}
	if err != nil {
		return nil, fmt.Errorf("answering %s: %w", q, err)
	}
	return history, nil
}

// wholeHistory returns the backup points, the known segments, the latest
// maxPositions positions of each recovery point, oldest first, and the samples.
func (l *Ledger) wholeHistory(ctx context.Context, target string, sidecar Sidecar, sameLog []string) ([]agentstate.Observation, error) {
	backups, err := l.logHistory(ctx, target, sidecar, sameLog)
	if err != nil {
		return nil, err
	}
	points, err := mergeHistories(ctx, target, sameLog, l.recoveryPoints)
	if err != nil {
		return nil, err
	}
	samples, err := l.querySamples(ctx, allSamplesQuery, target)
	return slices.Concat(backups, points, samples), err
}

// logHistory returns the backup points and the known segments of a target's log.
func (l *Ledger) logHistory(ctx context.Context, target string, sidecar Sidecar, sameLog []string) ([]agentstate.Observation, error) {
	history, err := mergeHistories(ctx, target, sameLog, l.backupPoints)
	if err != nil {
		return nil, err
	}
	known, err := l.knownSegmentsOfLog(ctx, target, sidecar, sameLog)
	for _, k := range known {
		history = append(history, agentstate.FromKnownSegment(k))
	}
	return history, err
}

// mergeHistories returns the rows that read returns for a target, and adds those that only the other
// targets with its log have. Each run records its rows for all of them, so they differ only at the
// first failover to a target, or if a target made runs before it was known to have the same log.
func mergeHistories(ctx context.Context, target string, sameLog []string,
	read func(context.Context, string) ([]agentstate.Observation, error),
) ([]agentstate.Observation, error) {
	history, err := read(ctx, target)
	if err != nil {
		return nil, err
	}
	for _, name := range sameLog {
		rows, err := read(ctx, name)
		if err != nil {
			return nil, err
		}
		rows = slices.DeleteFunc(rows, func(o agentstate.Observation) bool { return slices.Contains(history, o) })
		mustSort := len(history) > 0 && len(rows) > 0 // otherwise the recorded order stays, even if a clock went back
		history = append(history, rows...)
		if mustSort {
			slices.SortStableFunc(history, func(a, b agentstate.Observation) int { return a.At.Compare(b.At) })
		}
	}
	return history, nil
}

// recoveryPoints returns the recorded positions of a target's recovery points, oldest first.
func (l *Ledger) recoveryPoints(ctx context.Context, target string) ([]agentstate.Observation, error) {
	scan := func(rows *sql.Rows) (agentstate.Observation, error) {
		var o agentstate.Observation
		var at int64
		err := rows.Scan(&at, &o.Kind, &o.Library, &o.Segment, &o.Position, &o.Lineage)
		o.At = fromNanos(at)
		return o, err
	}
	return queryAll(ctx, l.db, scan, "SELECT at, kind, library, segment, position, lineage FROM recovery_point WHERE target = ? ORDER BY at, id", target)
}
