package ledger

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
)

// This file stores samples, which are measurements of z/OS objects from which forecasts
// are made. A metric is one measured attribute, such as the used blocks of a shared
// message data set (SMDS). A series consists of the samples of one metric for one object.
// The objects are data sets, coupling facility structures, and the members of a
// queue-sharing group.
//
// The table "sample" keeps every sample for two days. The table "sample_day" keeps only
// one sample per series and day, for the two weeks that forecasts read. This limits the size of the ledger: a
// group with 63 structures and 32 members has 2016 data sets. The daily sample is the one
// nearest to noon UTC. A fixed hour shows growth without the daily cycle, whereas daily
// maxima would bias the forecast upwards.

// sampledMetrics maps the object attributes that are sampled to their metrics.
var sampledMetrics = map[metricKey]metric{
	{"data-set", "used_blocks"}:   {kind: "smds-used"},
	{"data-set", "data_blocks"}:   {kind: "smds-total"},
	{"data-set", "hi_a_rba"}:      {kind: "smds-allocated"}, // the highest allocated byte address
	{"data-set", "extents"}:       {kind: "smds-extents"},
	{"data-set", "lowest_free"}:   {kind: "smds-lowest-free", keepMin: true}, // fewest free buffers; negative if tasks had to wait for one
	{"structure", "size_used"}:    {kind: "structure-used"},
	{"structure", "entries_used"}: {kind: "structure-entries"},
	{"structure", "backup_size"}:  {kind: "backup-size"},
	{"member", "log_switches"}:    {kind: "log-switches"},
	{"member", "archives"}:        {kind: "archives"},
}

// metric describes a measured attribute. kind is its name in the ledger. If keepMin is
// set, the daily sample is the day's minimum instead of the sample nearest to noon.
type metric struct {
	kind    string
	keepMin bool
}

// metricKey is a kind of object and the name of one of its attributes, as in
// record.Object.
type metricKey struct{ kind, attribute string }

const (
	sampleRetention      = 48 * time.Hour
	dailySampleRetention = 15 * 24 * time.Hour
)

// sample is one measurement. Plugins read samples with a HISTORY query (see
// [Ledger.Query]), whose columns were designed for log segments. The fields library and
// segment are named after those columns, but here they identify the measured object:
//
//	object     library              segment
//	structure  its name             its owner, if any
//	data set   its structure's name the member that owns it
//	member     empty                its name
type sample struct {
	metric
	library, segment string
	value            int64
}

// samplesOf extracts at most one sample per series from a target's record.
func samplesOf(t record.Target) []sample {
	if mq.Platform(t.Platform) != mq.ZOS {
		return nil
	}
	var list []sample
	seenSeries := map[sample]bool{}
	for _, o := range t.Objects {
		for attribute, text := range o.Attributes {
			sampled, ok := sampledMetrics[metricKey{o.Kind, attribute}]
			value, err := strconv.ParseInt(text, 10, 64)
			if !ok || err != nil {
				continue
			}
			s := sample{metric: sampled, library: cmp.Or(o.Attributes["structure"], o.Name), segment: o.Owner}
			if o.Kind == "member" {
				s.library, s.segment = "", o.Name
			}
			if !seenSeries[s] { // s has no value yet, so it identifies the series
				seenSeries[s] = true
				s.value = value
				list = append(list, s)
			}
		}
	}
	return list
}

// recordSamples stores the samples in a record and deletes expired ones.
func (w *writeTx) recordSamples(rec record.Record) error {
	// A record can have several tasks for one target, whose samples expire only once.
	alreadyExpired := map[string]bool{}
	for _, t := range rec.Targets {
		at := observedNanos(t)
		list := samplesOf(t)
		if at == 0 || len(list) == 0 {
			continue
		}
		if err := w.insertSamples(t.Name, at, list); err != nil {
			return err
		}
		if !alreadyExpired[t.Name] {
			alreadyExpired[t.Name] = true
			if err := w.expireSamples(t.Name, at); err != nil {
				return err
			}
		}
	}
	return nil
}

// insertSamples stores samples taken at the given time, in Unix nanoseconds. Each sample
// also becomes the daily sample of its series if it is nearer to noon than the existing
// one or, for a metric with keepMin, smaller.
func (w *writeTx) insertSamples(target string, at int64, list []sample) error {
	const nanosPerDay = int64(24 * time.Hour)
	var recent, nearestNoon, smallest [][]any
	for _, s := range list {
		recent = append(recent, []any{target, s.kind, s.library, s.segment, at, s.value})
		daily := []any{target, s.kind, s.library, s.segment, at / nanosPerDay, at, s.value}
		if s.keepMin {
			smallest = append(smallest, daily)
		} else {
			nearestNoon = append(nearestNoon, daily)
		}
	}
	// "excluded" is the row being inserted.
	const upsertDaily = `INSERT INTO sample_day AS d (target, kind, library, segment, day, at, value) VALUES %s
		ON CONFLICT (target, kind, library, segment, day) DO UPDATE SET at = excluded.at, value = excluded.value WHERE `
	fromNoon := func(table string) string {
		return fmt.Sprintf("abs(%s.at - d.day * %d - %d)", table, nanosPerDay, nanosPerDay/2)
	}
	err := w.insertAll(`INSERT INTO sample (target, kind, library, segment, at, value) VALUES %s
		ON CONFLICT (target, kind, library, segment, at) DO UPDATE SET value = excluded.value`, recent)
	if err != nil {
		return err
	}
	if err := w.insertAll(upsertDaily+"excluded.value < d.value", smallest); err != nil {
		return err
	}
	return w.insertAll(upsertDaily+"excluded.at = d.at OR "+fromNoon("excluded")+" < "+fromNoon("d"), nearestNoon)
}

// expireSamples deletes samples that are past their retention at the observation time.
func (w *writeTx) expireSamples(target string, at int64) error {
	if _, err := w.exec("DELETE FROM sample WHERE target = ? AND at < ?", target, at-int64(sampleRetention)); err != nil {
		return err
	}
	_, err := w.exec("DELETE FROM sample_day WHERE target = ? AND at < ?", target, at-int64(dailySampleRetention))
	return err
}

// allSamplesQuery selects all samples of the target in parameter ?1.
var allSamplesQuery = listQuery("target = ?1")

// listQuery returns a query for the samples that match where, oldest first. It omits
// daily samples that are also still in the sample table.
func listQuery(where string) string {
	return `SELECT at, kind, library, segment, value FROM sample WHERE ` + where + `
		UNION ALL SELECT at, kind, library, segment, value FROM sample_day d WHERE ` + where + `
		AND NOT EXISTS (SELECT 1 FROM sample WHERE (target, kind, library, segment, at) = (d.target, d.kind, d.library, d.segment, d.at))
		ORDER BY at, kind, library, segment`
}

// perSeriesQuery returns a query for one sample per series: the one that matches where and
// has the highest value in column, which is "at" or "value".
func (l *Ledger) perSeriesQuery(column, where string) string {
	const columns = "at, kind, library, segment, value"
	aggregate := func(from string) string {
		if l.shared {
			return "(SELECT DISTINCT ON (library, segment) " + columns + " FROM " + from + " ORDER BY library, segment, " + column + " DESC, at)"
		}
		// With max(), SQLite takes the other columns from the same row ("Bare columns in
		// an aggregate query").
		return "SELECT " + strings.Replace(columns, column, "max("+column+") AS "+column, 1) + " FROM " + from + " GROUP BY library, segment"
	}
	// Each table is aggregated separately in key order, so that only the results need sorting.
	return aggregate("(" + aggregate("sample WHERE "+where) + " UNION ALL " + aggregate("sample_day WHERE "+where) + ") AS samples")
}

// selectedLines returns the CSV rows for a HISTORY query that selects a subset of the
// samples. It lists the samples of each selection in order, and skips duplicate
// selections.
func (l *Ledger) selectedLines(ctx context.Context, target string, selections []mq.Selection) ([][]string, error) {
	var lines [][]string
	seen := map[string]bool{}
	for _, s := range selections {
		if seen[s.String()] {
			continue
		}
		seen[s.String()] = true
		const metric = "target = ?1 AND kind = ?2"
		query, args := "", []any{target, s.Kind}
		switch s.Selector {
		case mq.SelectAll:
			query = listQuery(metric)
		case mq.SelectSeries:
			query, args = listQuery(metric+" AND library = ?3 AND segment = ?4"), append(args, s.Library, s.Segment)
		case mq.SelectLargest:
			query = l.perSeriesQuery("value", metric)
		case mq.SelectBefore:
			query = l.perSeriesQuery("at", metric+" AND at < ?3")
			args = append(args, s.Before.Sub(time.Unix(0, 0)).Nanoseconds()) // Sub saturates instead of overflowing
		}
		more, err := l.sampleLines(ctx, query, args...)
		if err != nil {
			return nil, err
		}
		lines = append(lines, more...)
	}
	return lines, nil
}

// sampleLines runs a sample query and formats the result as HISTORY rows, in the order of
// historyColumns.
func (l *Ledger) sampleLines(ctx context.Context, query string, args ...any) ([][]string, error) {
	scan := func(rows *sql.Rows) ([]string, error) {
		var at, value int64
		var kind, library, segment string
		err := rows.Scan(&at, &kind, &library, &segment, &value)
		return []string{formatTime(fromNanos(at)), kind, library, segment, strconv.FormatInt(value, 10), ""}, err
	}
	return queryAll(ctx, l.db, scan, query, args...)
}
