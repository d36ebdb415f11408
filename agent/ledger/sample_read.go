package ledger

import (
	"context"
	"database/sql"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// The queries of samples have the target as ?1 and the kind as ?2.
var (
	everySample = listed("target = ?1")
	picked      = map[mq.Pick]string{
		mq.PickAll:     listed("target = ?1 AND kind = ?2"),
		mq.PickOf:      listed("target = ?1 AND kind = ?2 AND library = ?3 AND segment = ?4"),
		mq.PickLargest: oneOfEach("at, kind, library, segment, max(value) AS value", "target = ?1 AND kind = ?2"),
		mq.PickBefore:  oneOfEach("max(at) AS at, kind, library, segment, value", "target = ?1 AND kind = ?2 AND at < ?3"),
	}
)

// listed writes the query of all samples that meet a condition, oldest first. The one of
// a day is not given again while it is among those that are all kept.
func listed(where string) string {
	return `SELECT at, kind, library, segment, value FROM sample WHERE ` + where + `
		UNION ALL SELECT at, kind, library, segment, value FROM sample_day d WHERE ` + where + `
		AND NOT EXISTS (SELECT 1 FROM sample WHERE (target, kind, library, segment, at) = (d.target, d.kind, d.library, d.segment, d.at))
		ORDER BY at, kind, library, segment`
}

// oneOfEach writes the query of one sample of each series: beside max() SQLite gives the
// other columns of the same row ("Bare columns in an aggregate query"). Each table is
// read by itself, in the order of its key, so that only what comes of that is sorted.
func oneOfEach(columns, where string) string {
	of := func(from string) string { return "SELECT " + columns + " FROM " + from + " GROUP BY library, segment" }
	return of("(" + of("sample WHERE "+where) + " UNION ALL " + of("sample_day WHERE "+where) + ")")
}

// selectedLines gives the rows of each selection, one selection after the other, and
// of one that is named again nothing more.
func (l *Ledger) selectedLines(ctx context.Context, target string, parts []mq.Selection) ([][]string, error) {
	var lines [][]string
	given := map[string]bool{}
	for _, s := range parts {
		if given[s.String()] {
			continue
		}
		given[s.String()] = true
		args := []any{target, s.Kind}
		switch s.Pick {
		case mq.PickOf:
			args = append(args, s.Library, s.Segment)
		case mq.PickBefore:
			args = append(args, s.Before.Sub(time.Unix(0, 0)).Nanoseconds()) // which ends at 2262, and does not wrap
		case mq.PickAll, mq.PickLargest:
		}
		more, err := l.sampleLines(ctx, picked[s.Pick], args...)
		if err != nil {
			return nil, err
		}
		lines = append(lines, more...)
	}
	return lines, nil
}

// sampleLines gives the samples that a query finds, as HISTORY has them.
func (l *Ledger) sampleLines(ctx context.Context, query string, args ...any) ([][]string, error) {
	if l.readOnly && l.version < sampledSince {
		return nil, nil
	}
	scan := func(found *sql.Rows) ([]string, error) {
		var at, value int64
		line := make([]string, len(historyColumns))
		err := found.Scan(&at, &line[1], &line[2], &line[3], &value)
		line[0], line[4] = stamp(moment(at)), strconv.FormatInt(value, 10)
		return line, err
	}
	return rows(ctx, l.db, scan, query, args...)
}
