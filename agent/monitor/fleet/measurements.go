package fleet

import (
	"cmp"
	"encoding/json"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Measurements are the values that a run observed.
type Measurements struct {
	LogBytes      int64       `json:"log_bytes"`                   // size of the log segments on the system after the run
	LogSegments   int         `json:"log_segments"`                // 0 if the task does not manage the log
	MigratedBytes int64       `json:"log_migrated_bytes,omitzero"` // z/OS archive logs that have been migrated; they are not in LogBytes
	LogSpace      *disk.Space `json:"log_space,omitempty"`
	Readings      []Reading   `json:"-"` // see MarshalJSON
}

// Reading holds the values of one of a plugin's metrics, by the name of the object.
type Reading struct {
	Metric sdk.Metric
	Values map[string]int64
	Times  map[string]time.Time // instead of Values, for an age: when it was 0
	// ByOwner is set instead of Values if the metric has an owner label. Its first key is the owner.
	ByOwner map[string]map[string]float64
}

// MarshalJSON gives each reading a key of its own, unless that key is taken.
func (m Measurements) MarshalJSON() ([]byte, error) {
	type fields Measurements // without this method
	text, err := json.Marshal(fields(m))
	if err != nil {
		return nil, err
	}
	readings := map[string]any{}
	for _, r := range m.Readings {
		switch key := cmp.Or(r.Metric.StatusKey, r.Metric.Name); {
		case key == "log_bytes" || key == "log_segments" || key == "log_migrated_bytes" || key == "log_space":
		case len(r.Times) > 0:
			readings[key] = r.Times
		case len(r.ByOwner) > 0:
			readings[key] = r.ByOwner
		default:
			readings[key] = r.Values
		}
	}
	if len(readings) == 0 {
		return text, nil
	}
	more, err := json.Marshal(readings)
	if err != nil {
		return nil, err
	}
	text[len(text)-1] = ',' // joins the two objects
	return append(text, more[1:]...), nil
}

func newMeasurements(t record.Target, observed time.Time) Measurements {
	m := Measurements{LogSpace: t.LogSpace, MigratedBytes: t.Totals.BytesMigrated}
	m.LogBytes, m.LogSegments = t.LogSize()
	for _, g := range t.Gauges {
		if g.Metric.Name == "" {
			continue
		}
		r := Reading{Metric: g.Metric}
		switch {
		case g.Unit == sdk.UnitAge:
			r.Times = eventTimes(t, g, observed)
		case g.Metric.OwnerLabel != "":
			r.ByOwner = valuesByOwner(t, g)
		default:
			r.Values = valuesByName(t, g)
		}
		if len(r.Values)+len(r.Times)+len(r.ByOwner) > 0 {
			m.Readings = append(m.Readings, r)
		}
	}
	return m
}

func valuesByName(t record.Target, g sdk.Gauge) map[string]int64 {
	values := map[string]int64{}
	for o, value := range t.Values(g) {
		other, isRepeated := values[o.Name]
		switch {
		case !isRepeated:
			values[o.Name] = value
		case g.Metric.Lowest:
			values[o.Name] = min(value, other)
		default:
			values[o.Name] = max(value, other)
		}
	}
	return values
}

func valuesByOwner(t record.Target, g sdk.Gauge) map[string]map[string]float64 {
	owners := map[string]map[string]float64{}
	for _, o := range t.Objects {
		value, err := strconv.ParseFloat(o.Attributes[g.Attribute], 64)
		if o.Kind != g.Kind || err != nil || math.IsNaN(value) || math.IsInf(value, 0) { // JSON has neither
			continue
		}
		if owners[o.Owner] == nil {
			owners[o.Owner] = map[string]float64{}
		}
		if other, isRepeated := owners[o.Owner][o.Name]; !isRepeated || value < other == g.Metric.Lowest {
			owners[o.Owner][o.Name] = value
		}
	}
	return owners
}

// eventTimes returns the times from which the ages of a gauge count.
func eventTimes(t record.Target, g sdk.Gauge, observed time.Time) map[string]time.Time {
	times := map[string]time.Time{}
	for name, age := range valuesByName(t, g) {
		times[name] = observed.Add(-time.Duration(age) * time.Second)
	}
	for _, a := range t.Actions { // the objects were observed before the actions
		if g.Metric.ResetBy != "" && a.Outcome == sdk.Done && strings.HasPrefix(a.Command, g.Metric.ResetBy) {
			times[a.Object] = observed
		}
	}
	return times
}
