package smdsexpand

import (
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/forecast"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// This file forecasts the usage of data sets and structures from the samples that earlier
// runs recorded (see samples.go).

// maxForecasts limits the number of forecasts in one plan; only the data sets with the
// highest peak usage get one. A group can have two thousand data sets, most of them
// nearly empty.
const maxForecasts = 100

// outlook is a usage forecast, or the reason why there is none.
type outlook struct {
	hasForecast  bool
	forecast     forecast.Forecast
	reason       string // why there is no forecast
	lacksHistory bool   // the reason is that earlier runs recorded too few samples
}

// forecastPoints returns the samples followed by the current value.
func forecastPoints(samples []sample, current zos.Number, now time.Time) []forecast.Point {
	points := make([]forecast.Point, 0, len(samples)+1)
	for _, sample := range samples {
		points = append(points, forecast.Point{At: sample.at, Value: float64(sample.value)})
	}
	if current.Known && !now.IsZero() {
		points = append(points, forecast.Point{At: now, Value: float64(current.Value)})
	}
	return points
}

// forecastDataSet forecasts the number of used blocks in a data set, up to horizon after
// now. The forecast has no ceiling, since the data set can expand.
func (s seriesMap) forecastDataSet(d zos.DataSet, now time.Time, horizon time.Duration) outlook {
	samples := s.forDataSet(zos.UsedBlocks, d)
	if len(samples) == 0 {
		return outlook{reason: "too little history: no samples from earlier runs", lacksHistory: true}
	}
	return newOutlook(forecastPoints(samples, d.Usage.Used, now), horizon, forecast.Options{})
}

// forecastStructure forecasts a structure's usage in percent.
func (s seriesMap) forecastStructure(structure zos.Structure, now time.Time, horizon time.Duration) outlook {
	samples := s[seriesKey{zos.StructureUsed, structure.Name, ""}]
	if len(samples) == 0 {
		return outlook{reason: "no samples from earlier runs"}
	}
	return newOutlook(forecastPoints(samples, structure.SizeUsed, now), horizon, forecast.Options{Ceiling: 100})
}

func newOutlook(history []forecast.Point, horizon time.Duration, options forecast.Options) outlook {
	result, err := forecast.Predict(history, leadTimes(horizon), options)
	if tooLittle := new(forecast.ShortHistoryError); errors.As(err, &tooLittle) {
		return outlook{reason: err.Error(), lacksHistory: true}
	}
	if err != nil {
		return outlook{reason: err.Error()}
	}
	return outlook{hasForecast: true, forecast: result}
}

// leadTimes returns the times ahead for which a forecast predicts a value: 6 hours, 1 day
// and 2 days, as far as they are shorter than horizon, and then horizon itself. There are
// few because each prediction is expensive to compute.
func leadTimes(horizon time.Duration) []time.Duration {
	var list []time.Duration
	for _, lead := range []time.Duration{6 * time.Hour, day, 2 * day} {
		if lead < horizon {
			list = append(list, lead)
		}
	}
	return append(list, horizon)
}

// upperBound returns the highest usage that the forecast considers likely at any of its
// lead times, or 0 if there is no forecast.
func (o outlook) upperBound() int64 {
	high := 0.0
	for _, step := range o.forecast.Steps {
		high = max(high, step.High)
	}
	return int64(high)
}

// String describes the prediction that is furthest ahead, or says why there is no
// forecast.
func (o outlook) String() string {
	if !o.hasForecast {
		return o.reason
	}
	last := o.forecast.Steps[len(o.forecast.Steps)-1]
	text := fmt.Sprintf("%.0f to %.0f blocks at %s (%s; 80%% prediction interval", last.Low, last.High, last.At.Format(time.RFC3339), o.forecast.Method)
	// Trials counts the backtests: predictions made from earlier samples and compared
	// with later ones.
	if last.Trials == 0 {
		text += "; the history is too short to validate a forecast this far ahead"
	}
	return text + ")"
}
