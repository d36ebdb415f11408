// Package chart lays out the charts of the HTML report and the dashboard. The templates
// "graph" and "lanes" of package report draw the layouts as SVG, and escape their text.
package chart

import (
	"math"
	"strconv"
	"time"
)

// Percent is a position or length as a percentage of a chart's width or height. An SVG
// image with such coordinates fits any page width without scaling its text.
type Percent float64

func (p Percent) String() string {
	return strconv.FormatFloat(math.Round(float64(p)*100)/100, 'f', -1, 64) + "%"
}

// InRightHalf reports whether a label at p has more room on its left than on its right.
func (p Percent) InRightHalf() bool { return p > 50 }

// PercentOf returns part as a percentage of whole, limited to the range from 0 to 100.
func PercentOf(part, whole float64) Percent {
	if fraction := part / whole; fraction > 0 { // false for NaN
		return Percent(100 * min(fraction, 1))
	}
	return 0
}

// Tick is a labelled position on an axis.
type Tick struct {
	At    Percent
	Label string
}

const labelLayout = "2006-01-02 15:04 -07:00"

// timeAxis is the period that a chart shows. Labels are in the zone of from.
type timeAxis struct{ from, to time.Time }

func (a timeAxis) position(t time.Time) Percent {
	return PercentOf(float64(t.Unix()-a.from.Unix()), float64(a.to.Unix()-a.from.Unix()))
}

func (a timeAxis) label(t time.Time) string {
	return t.In(a.from.Location()).Format(labelLayout)
}

// ticks returns at most five ticks at round times, leaving out those so close to an end
// that their label would not fit.
func (a timeAxis) ticks() (ticks []Tick) {
	const day = 24 * time.Hour
	span := a.to.Sub(a.from)
	step := (span / 5).Truncate(day) + day
	layout := "Jan 2"
	for _, minutes := range []int{1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720} {
		if round := time.Duration(minutes) * time.Minute; span/5 < round {
			step = round
			layout = "15:04"
			break
		}
	}
	midnight := time.Date(a.from.Year(), a.from.Month(), a.from.Day(), 0, 0, 0, 0, a.from.Location())
	for at := midnight.Add(a.from.Sub(midnight).Truncate(step)); at.Before(a.to) && len(ticks) < 5; at = at.Add(step) {
		if x := a.position(at); x > 5 && x < 95 {
			ticks = append(ticks, Tick{x, at.Format(layout)})
		}
	}
	return ticks
}
