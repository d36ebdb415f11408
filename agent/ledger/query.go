package ledger

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/csv"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// These are the columns of the CSV responses to the HOLD, NOTE and HISTORY queries; see
// [Ledger.Query] and docs/transcript.md.
var (
	holdColumns    = []string{"ID", "SINCE", "UNTIL", "LIBRARY", "SEGMENT", "REASON"}
	noteColumns    = []string{"ID", "AT", "KIND", "LIBRARY", "SEGMENT", "POSITION", "TEXT"}
	historyColumns = []string{"AT", "KIND", "LIBRARY", "SEGMENT", "POSITION", "LINEAGE"}
)

// maxPositions is how many past positions of each recovery point (the place in the log at
// which a restart or a media recovery starts) a HISTORY response lists. It is enough for
// over a year of nightly runs.
const maxPositions = 500

// Query implements mq.Querier. Plugins read the ledger through the same interface as a
// queue manager, using query languages of mqhk's own (for HOLD, see [HoldsResponse]): NOTE lists
// notes, and HISTORY lists earlier observations. A HISTORY query asks either for all of
// them, or only for selected samples (measured values; see [mq.Query.Selections]). The
// response is CSV with a header row. Any other query returns an *mq.NoResponseError.
func (l *Ledger) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	var columns []string
	var lines [][]string
	var err error
	switch text, selections := classify.Fold(q.Text), q.Selections(); {
	case q.Language == mq.Note && text == classify.Fold(observe.NotesQuery):
		columns = noteColumns
		lines, err = l.noteLines(ctx, q.QueueManager)
	case q.Language == mq.History && text == classify.Fold(observe.SegmentsQuery):
		columns = historyColumns
		if lines, err = l.historyLines(ctx, q.QueueManager); err == nil {
			var samples [][]string
			samples, err = l.sampleLines(ctx, allSamplesQuery, q.QueueManager)
			lines = append(lines, samples...)
		}
	case len(selections) > 0:
		columns = historyColumns
		lines, err = l.selectedLines(ctx, q.QueueManager, selections)
	default:
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	if err != nil {
		return mq.Response{}, fmt.Errorf("answering %s: %w", q, err)
	}
	return csvResponse(columns, lines)
}

func csvResponse(columns []string, lines [][]string) (mq.Response, error) {
	var body bytes.Buffer
	err := csv.NewWriter(&body).WriteAll(append([][]string{columns}, lines...))
	return mq.Response{Body: body.Bytes()}, err
}

// HoldsResponse returns the response to a HOLD query. The holds must be [Unexpired]. The
// column UNTIL is empty, because a reader would compare it with the target's clock.
func HoldsResponse(holds []Hold) (mq.Response, error) {
	lines := make([][]string, len(holds))
	for i, h := range holds {
		lines[i] = []string{formatID(h.ID, h.By), formatTime(h.Since), "", h.Library, h.Segment, h.Reason}
	}
	return csvResponse(holdColumns, lines)
}

// noteLines returns a CSV row for each active note.
//
// If there are active notes of z/OS page set backups, it adds one more row: the most
// recent page set backup before them, although its note has ended (see [Ledger.EndNote]).
// That row has "-ended" appended to its kind. A plugin may keep the logs for that older
// backup too, in case the newer backups are unusable.
func (l *Ledger) noteLines(ctx context.Context, target string) ([][]string, error) {
	notes, err := l.Notes(ctx, target)
	if oldest := slices.IndexFunc(notes, func(n Note) bool { return n.Kind == PageSetBackup }); err == nil && oldest >= 0 {
		var all []Note
		all, err = l.AllNotes(ctx, target)
		for _, n := range slices.Backward(all) {
			if n.Kind == PageSetBackup && n.ID < notes[oldest].ID {
				n.Kind += "-ended"
				notes = append(notes, n)
				break
			}
		}
	}
	return formatNotes(notes), err
}

// NotesResponse returns the response to a NOTE query.
func NotesResponse(notes []Note) (mq.Response, error) {
	return csvResponse(noteColumns, formatNotes(notes))
}

func formatNotes(notes []Note) [][]string {
	lines := make([][]string, len(notes))
	for i, n := range notes {
		lines[i] = []string{formatID(n.ID, n.By), formatTime(n.At), string(n.Kind), n.Library, n.Segment, n.Position, n.Text}
	}
	return lines
}

// formatID names an entry that is only in another ledger by its author.
func formatID(id int64, by string) string {
	if id == 0 {
		return "by " + by
	}
	return strconv.FormatInt(id, 10)
}

// AddToHistory adds the lineage and the recovery points to the body of a HISTORY response,
// which may be empty.
func (s Sidecar) AddToHistory(body []byte) (mq.Response, error) {
	lines := [][]string{{"", observe.LineageKind, "", "", "", s.Lineage}}
	for _, kind := range slices.Sorted(maps.Keys(s.Points)) {
		lines = append(lines, []string{formatTime(s.PointsAt), kind, "", s.Points[kind], "", s.Lineage})
	}
	response, err := csvResponse(historyColumns, lines)
	_, rows, _ := bytes.Cut(body, []byte("\n"))
	response.Body = append(response.Body, rows...)
	return response, err
}

// historyLines returns CSV rows, oldest first, with two kinds of earlier observation: the
// segments that runs found to be no longer needed for recovery (table unneeded_segment), and
// the latest maxPositions positions of each recovery point (table recovery_point).
func (l *Ledger) historyLines(ctx context.Context, target string) ([][]string, error) {
	scan := func(rows *sql.Rows) ([]string, error) {
		var at int64
		line := make([]string, len(historyColumns))
		err := rows.Scan(&at, &line[1], &line[2], &line[3], &line[4], &line[5])
		line[0] = formatTime(fromNanos(at))
		return line, err
	}
	return queryAll(ctx, l.db, scan, `SELECT at, kind, library, segment, position, lineage FROM (
			SELECT at, 'unneeded' AS kind, library, segment, '' AS position, '' AS lineage, 0 AS id FROM unneeded_segment WHERE target = ?1
			UNION ALL
			SELECT at, kind, library, segment, position, lineage, id FROM recovery_point WHERE target = ?1
		) AS history ORDER BY at, id, library, segment`, target)
}

// formatTime formats a time for a response. The zero time is an empty cell.
func formatTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}
