package report

import (
	"maps"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// reportZone returns the time zone in which a report shows times: the UTC offset of the
// targets' clocks if all have the same, and otherwise UTC. Its name has the form "UTC" or
// "UTC+02:00".
func reportZone(rec record.Record) *time.Location {
	zone := time.UTC
	offsets := map[int]bool{}
	for _, target := range rec.Targets {
		if observed, err := time.Parse(time.RFC3339, target.Observed); err == nil {
			_, offset := observed.Zone()
			offsets[offset] = true
			if offset != 0 {
				zone = time.FixedZone(observed.Format("UTC-07:00"), offset)
			}
		}
	}
	if len(offsets) > 1 {
		return time.UTC
	}
	return zone
}

var timestampPattern = lazyregexp.New(`\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)`)

// convertTimes converts the RFC 3339 times in rec to zone, including those in sentences.
// Names and commands are not changed, nor are times without an offset, which are quoted
// from IBM MQ. rec must have been passed to [Normalize], which copies its slices.
func convertTimes(rec *record.Record, zone *time.Location) {
	convert := func(texts ...*string) {
		for _, text := range texts {
			if !strings.Contains(*text, "T") { // much faster than the pattern
				continue
			}
			*text = timestampPattern.ReplaceAllStringFunc(*text, func(stamp string) string {
				if t, err := time.Parse(time.RFC3339, stamp); err == nil {
					return t.In(zone).Format(time.RFC3339Nano)
				}
				return stamp
			})
		}
	}
	convert(&rec.Run.Started, &rec.Run.Finished, &rec.Run.Key)
	for i := range rec.Run.Skipped {
		convert(&rec.Run.Skipped[i].Reason)
	}
	for i := range rec.Targets {
		convertTargetTimes(&rec.Targets[i], convert)
	}
}

func convertTargetTimes(t *record.Target, convert func(...*string)) {
	convert(&t.Observed, &t.Error)
	for _, point := range []**record.Point{&t.Recovery.Restart, &t.Recovery.Media} {
		if *point != nil {
			*point = new(**point)
			convert(&(*point).Position, &(*point).Source)
		}
	}
	for i := range t.Recovery.Needs {
		convert(&t.Recovery.Needs[i].Position, &t.Recovery.Needs[i].Source)
	}
	for i := range t.Segments {
		convert(&t.Segments[i].Opened, &t.Segments[i].Explanation)
	}
	for i := range t.Actions {
		convert(&t.Actions[i].Reason, &t.Actions[i].Evidence)
	}
	for i := range t.Findings {
		convert(&t.Findings[i].Message)
	}
	for i := range t.Objects {
		object := &t.Objects[i]
		convert(&object.Reason)
		object.Attributes = maps.Clone(object.Attributes)
		for name, value := range object.Attributes {
			convert(&value)
			object.Attributes[name] = value
		}
	}
	if t.ReadBack != nil {
		t.ReadBack = new(*t.ReadBack)
		convert(&t.ReadBack.Observed)
	}
	if t.Reclaim != nil {
		for i := range t.Reclaim.Hints {
			convert(&t.Reclaim.Hints[i])
		}
	}
}
