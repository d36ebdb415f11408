package ledger

import (
	"context"
	"database/sql"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/mq"
)

// A sample is a measurement for a forecast or a chart. A series consists of the samples of
// one kind for one object, such as the used blocks of a shared message data set (SMDS).
//
// The table "sample" keeps every sample for two days. The table "sample_day" keeps only
// one sample per series and day, for the two weeks that forecasts read. This limits the size of the ledger: a
// group with 63 structures and 32 members has 2016 data sets. The daily sample is the one
// nearest to noon UTC. A fixed hour shows growth without the daily cycle, whereas daily
// maxima would bias the forecast upwards.

// The trends of the log, for [Ledger.Trends]. The others are the gauges of plugins.
const (
	DiskUsed = "disk-used" // bytes in the file system or ASP of the log, before or after the run, whichever is more
	LogSize  = "log-size"  // bytes, likewise
)

// trendPrefix and the name of a trend make up the kind of its samples.
const trendPrefix = "trend-"

// metric describes a measured attribute. kind is its name in the ledger. If peak is set, a
// sample is the maximum of all owners, and the daily sample is the day's maximum.
type metric struct {
	kind string
	peak bool
}

const (
	sampleRetention      = 48 * time.Hour
	dailySampleRetention = 15 * 24 * time.Hour
)

// series identifies the samples of one metric for one object. The columns of a HISTORY query
// (see [Ledger.Query]) were designed for log segments: library is here the name of the
// object, and segment its owner. Both are empty for a metric of the whole target.
type series struct {
	metric
	library, segment string
}

// samplesOf extracts the samples from a target's record.
func samplesOf(t record.Target) map[series]int64 {
	samples := map[series]int64{}
	keepLargest := func(s series, value int64) {
		if other, ok := samples[s]; !ok || value > other {
			samples[s] = value
		}
	}
	if after, _ := t.LogSize(); after > 0 {
		samples[trendSeries(LogSize, "")] = max(t.LogBefore, after)
	}
	if t.LogSpace != nil {
		after := t.LogSpace.Used()
		samples[trendSeries(DiskUsed, "")] = max(t.UsedBefore, after)
	}
	for _, g := range t.Gauges {
		hasTrend := g.Trend.Name != "" && g.Trend.Name != DiskUsed && g.Trend.Name != LogSize
		for o, value := range t.Values(g) {
			if g.History != "" {
				keepLargest(series{metric{kind: g.History}, o.Name, o.Owner}, value)
			}
			if hasTrend {
				keepLargest(trendSeries(g.Trend.Name, o.Name), value)
			}
		}
	}
	return samples
}

func trendSeries(name, object string) series {
	return series{kind: trendPrefix + name, peak: true, library: object}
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
// one or, for a metric with peak, larger.
func (w *writeTx) insertSamples(target string, at int64, samples map[series]int64) error {
	const nanosPerDay = int64(24 * time.Hour)
	var recent, nearestNoon, largest [][]any
	for s, value := range samples {
		recent = append(recent, []any{target, s.kind, s.library, s.segment, at, value})
		daily := []any{target, s.kind, s.library, s.segment, at / nanosPerDay, at, value}
		if s.peak {
			largest = append(largest, daily)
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
	// A second task of the same run must not replace the peak with what the first has left.
	err := w.insertAll(`INSERT INTO sample (target, kind, library, segment, at, value) VALUES %s
		ON CONFLICT (target, kind, library, segment, at) DO UPDATE SET value = excluded.value
		WHERE excluded.value > sample.value OR sample.kind NOT IN ('`+trendPrefix+DiskUsed+`', '`+trendPrefix+LogSize+`')`, recent)
	if err != nil {
		return err
	}
	if err := w.insertAll(upsertDaily+"excluded.value > d.value", largest); err != nil {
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

// allSamplesQuery selects the samples for forecasts of the target in parameter ?1.
var allSamplesQuery = listQuery("target = ?1 AND kind NOT LIKE '" + trendPrefix + "%'")

// Sample is one measurement.
type Sample struct {
	At     time.Time // by the target's clock
	Object string    // empty if it is about the whole target
	Value  int64
}

// Trends returns the samples of one of a target's trends, oldest first.
func (l *Ledger) Trends(ctx context.Context, target, name string) ([]Sample, error) {
	scan := func(rows *sql.Rows) (s Sample, err error) {
		var at int64
		var unused string
		err = rows.Scan(&at, &unused, &s.Object, &unused, &s.Value)
		s.At = fromNanos(at).UTC()
		return s, err
	}
	return queryAll(ctx, l.db, scan, listQuery("target = ?1 AND kind = ?2"), target, trendPrefix+name)
}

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

// selectedSamples returns the samples of each selection in order, and skips duplicate selections.
func (l *Ledger) selectedSamples(ctx context.Context, target string, selections []mq.Selection) ([]agentstate.Observation, error) {
	var samples []agentstate.Observation
	seen := map[string]bool{}
	for _, s := range selections {
		if seen[s.String()] {
			continue
		}
		seen[s.String()] = true
		const metric = "target = ?1 AND kind = ?2"
		var query string
		args := []any{target, s.Kind}
		switch s.Selector {
		case mq.SelectAll:
			query = listQuery(metric)
		case mq.SelectSeries:
			query = listQuery(metric + " AND library = ?3 AND segment = ?4")
			args = append(args, s.Library, s.Segment)
		case mq.SelectLargest:
			query = l.perSeriesQuery("value", metric)
		case mq.SelectBefore:
			query = l.perSeriesQuery("at", metric+" AND at < ?3")
			args = append(args, s.Before.Sub(time.Unix(0, 0)).Nanoseconds()) // Sub saturates instead of overflowing
		}
		more, err := l.querySamples(ctx, query, args...)
		if err != nil {
			return nil, err
		}
		samples = append(samples, more...)
	}
	return samples, nil
}

// querySamples runs a query for the columns at, kind, library, segment and value.
func (l *Ledger) querySamples(ctx context.Context, query string, args ...any) ([]agentstate.Observation, error) {
	scan := func(rows *sql.Rows) (agentstate.Observation, error) {
		var o agentstate.Observation
		var at, value int64
		err := rows.Scan(&at, &o.Kind, &o.Library, &o.Segment, &value)
		o.At = fromNanos(at).UTC()
		o.Position = strconv.FormatInt(value, 10)
		return o, err
	}
	return queryAll(ctx, l.db, scan, query, args...)
}
