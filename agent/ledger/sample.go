package ledger

import (
	"cmp"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
)

// A run on z/OS measures: how full a shared message data set is, and how many
// extents it has. The forecasts of later runs need that, so the facts of a
// record's objects that are listed here are kept: all of the last two days, and
// of each day before that one: 63 structures of 32 members are 2016 data sets, and
// nobody forecasts by minutes of a month ago. It is the one nearest to noon UTC:
// samples at the same hour show growth without the wave of the day, where the
// largest of each day would lie above what is forecast (core/forecast,
// TestCoverage). Of what is only looked at for its worst it is the smallest.
var measures = map[measured]series{
	{"data-set", "used_blocks"}:   {kind: "smds-used"},
	{"data-set", "data_blocks"}:   {kind: "smds-total"},
	{"data-set", "hi_a_rba"}:      {kind: "smds-allocated"},
	{"data-set", "extents"}:       {kind: "smds-extents"},
	{"data-set", "lowest_free"}:   {kind: "smds-lowest-free", low: true}, // below zero, so many waited (case 47)
	{"structure", "size_used"}:    {kind: "structure-used"},
	{"structure", "entries_used"}: {kind: "structure-entries"},
	{"structure", "backup_size"}:  {kind: "backup-size"},
	{"member", "log_switches"}:    {kind: "log-switches"},
	{"member", "archives"}:        {kind: "archives"},
}

// series is a kind of samples. Where low is set the smallest of a day is kept, not
// the one nearest to noon.
type series struct {
	kind string
	low  bool
}

// measured is a fact of a kind of objects.
type measured struct{ kind, fact string }

// sampledSince is the first version of the schema that keeps samples.
const sampledSince = 2

const (
	keptWhole = 48 * time.Hour       // for which every sample is kept
	keptDays  = 400 * 24 * time.Hour // for which one of a day is
)

// sample is one measurement as HISTORY gives it: library is the structure,
// segment the owner of its data set, or the member.
type sample struct {
	series
	library, segment string
	value            int64
}

// samplesOf gives what a target's record measured, each series once.
func samplesOf(t record.Target) []sample {
	if t.Platform != string(mq.ZOS) {
		return nil
	}
	var list []sample
	seen := map[sample]bool{}
	for _, o := range t.Objects {
		for fact, text := range o.Facts {
			of, ok := measures[measured{o.Kind, fact}]
			value, err := strconv.ParseInt(text, 10, 64)
			if !ok || err != nil {
				continue
			}
			s := sample{series: of, library: cmp.Or(o.Facts["structure"], o.Name), segment: o.Owner}
			if o.Kind == "member" {
				s.library, s.segment = "", o.Name
			}
			if !seen[s] {
				seen[s] = true
				s.value = value
				list = append(list, s)
			}
		}
	}
	return list
}

// measure keeps what a record measured, and thins what was kept before.
func (c *change) measure(record record.Record) error {
	done := map[string]bool{}
	for _, t := range record.Targets {
		at := observed(t)
		list := samplesOf(t)
		if at == 0 || len(list) == 0 {
			continue
		}
		if err := c.keepSamples(t.Name, at, list); err != nil {
			return err
		}
		if !done[t.Name] {
			done[t.Name] = true
			if err := c.thin(t.Name, at); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *change) keepSamples(target string, at int64, list []sample) error {
	whole, err := c.tx.PrepareContext(c.ctx, "INSERT OR REPLACE INTO sample (target, kind, library, segment, at, value) VALUES (?, ?, ?, ?, ?, ?)")
	if err != nil {
		return err
	}
	defer whole.Close()
	day, err := c.tx.PrepareContext(c.ctx, `INSERT INTO sample_day (target, kind, library, segment, day, at, value) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)
		ON CONFLICT DO UPDATE SET at = excluded.at, value = excluded.value
		WHERE CASE WHEN ?8 THEN excluded.value < value ELSE excluded.at = at OR abs(excluded.at - ?9) < abs(at - ?9) END`)
	if err != nil {
		return err
	}
	defer day.Close()
	const length = int64(24 * time.Hour)
	noon := at/length*length + length/2
	for _, s := range list {
		if _, err := whole.ExecContext(c.ctx, target, s.kind, s.library, s.segment, at, s.value); err != nil {
			return err
		}
		if _, err := day.ExecContext(c.ctx, target, s.kind, s.library, s.segment, at/length, at, s.value, s.low, noon); err != nil {
			return err
		}
	}
	return nil
}

// thin lets go what is older than is kept, as seen from the newest observation.
func (c *change) thin(target string, at int64) error {
	if _, err := c.exec("DELETE FROM sample WHERE target = ? AND at < ?", target, at-int64(keptWhole)); err != nil {
		return err
	}
	_, err := c.exec("DELETE FROM sample_day WHERE target = ? AND at < ?", target, at-int64(keptDays))
	return err
}
