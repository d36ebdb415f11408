package disk

import (
	"slices"
	"time"
)

const (
	day = 24 * time.Hour
	// historyHours are seven days and the hour that has begun.
	historyHours = 7*24 + 1
	// minHistory counts as a day of measurements. The second nightly run may start early.
	minHistory = 20 * time.Hour
	// A day is exceptional if it has more than exceptionalFactor times the growth of any other day.
	exceptionalFactor = 2
)

// History is the growth of a disk in each hour of the last seven days.
type History struct {
	Start time.Time `json:"start"` // the first measurement
	End   time.Time `json:"end"`   // the last measurement
	Hours []int64   `json:"hours"` // in bytes, oldest first; the last is the hour of End
}

// Add returns h with a measurement that has found so many more bytes in use than the one before.
// The bytes are spread evenly over the time between the two.
func (h History) Add(at time.Time, bytes int64) History {
	// The agent and a run may store their measurements out of order. That must not end a critical forecast.
	if at.Before(h.End) && h.End.Sub(at) < time.Hour {
		at = h.End
	}
	elapsed := at.Sub(h.End)
	if len(h.Hours) == 0 || elapsed < 0 {
		return History{Start: at, End: at, Hours: []int64{0}}
	}
	newHours := int(at.Truncate(time.Hour).Sub(h.End.Truncate(time.Hour)) / time.Hour)
	hours := slices.Concat(h.Hours, make([]int64, min(newHours, historyHours)))
	hours = hours[max(len(hours)-historyHours, 0):]
	if elapsed == 0 {
		hours[len(hours)-1] += bytes
	}
	end := at
	begin := at.Truncate(time.Hour)
	for i := len(hours) - 1; i >= 0 && end.After(h.End); i-- {
		part := min(end.Sub(begin), end.Sub(h.End))
		hours[i] += int64(float64(bytes) * part.Seconds() / elapsed.Seconds())
		end = begin
		begin = begin.Add(-time.Hour)
	}
	return History{Start: h.Start, End: at, Hours: hours}
}

func (h History) coversDay() bool { return h.End.Sub(h.Start) >= minHistory }

// coversWorkingDay reports whether the measurements are longer than a long weekend.
func (h History) coversWorkingDay() bool { return h.End.Sub(h.Start) >= 4*day }

// growthSince returns the growth from the hour of the given time on. An hour in which the usage fell counts as 0.
func (h History) growthSince(at time.Time) int64 {
	var total int64
	hour := h.End.Truncate(time.Hour)
	for _, bytes := range slices.Backward(h.Hours) {
		if hour.Before(at.Truncate(time.Hour)) {
			break
		}
		total += max(bytes, 0)
		hour = hour.Add(-time.Hour)
	}
	return total
}

// surgePerHour returns the present growth in an hour if the last 24 hours have had more than twice the
// growth of any day before them. Otherwise it returns 0.
func (h History) surgePerHour() int64 {
	if !h.coversWorkingDay() {
		return 0
	}
	n := len(h.Hours)
	earlier := History{End: h.End.Add(-day), Hours: h.Hours[:n-24]}
	if float64(h.growthSince(earlier.End.Add(time.Hour))) <= exceptionalFactor*earlier.busiestDay().total() {
		return 0
	}
	return max(h.Hours[n-2], h.Hours[n-1], 0) // the last hour has only begun
}

// busiestDay returns the 24 consecutive hours with the most growth. An hour in which the usage fell
// counts as 0, because deleting old log does not make a day less busy.
func (h History) busiestDay() dayProfile {
	busiest, _ := h.findBusiestDay()
	return busiest
}

// findBusiestDay returns the busiest day, and the index in h.Hours of the hour after it.
func (h History) findBusiestDay() (busiest dayProfile, end int) {
	var latest dayProfile
	first := h.End.Add(-time.Duration(len(h.Hours)-1) * time.Hour)
	for i, bytes := range h.Hours {
		latest[(first.UTC().Hour()+i)%len(latest)] = float64(max(bytes, 0))
		if latest.total() > busiest.total() {
			busiest = latest
			end = i + 1
		}
	}
	return busiest, end
}

// dayWithoutBatch returns the second busiest day, and whether the busiest was a batch that is over: it is
// exceptional, also in comparison with the last 24 hours. In the first days it may be the only working day.
func (h History) dayWithoutBatch() (ordinary dayProfile, hadBatch bool) {
	if !h.coversWorkingDay() {
		return dayProfile{}, false
	}
	busiest, end := h.findBusiestDay()
	others := History{End: h.End, Hours: slices.Clone(h.Hours)}
	clear(others.Hours[max(end-24, 0):end])
	ordinary = others.busiestDay()
	lastDay := float64(h.growthSince(h.End.Add(time.Hour - day)))
	return ordinary, busiest.total() > exceptionalFactor*max(ordinary.total(), lastDay)
}

// dayProfile is the growth of a disk in bytes, by the hour of the day in UTC.
type dayProfile [24]float64

func evenDay(bytes int64) dayProfile {
	var p dayProfile
	for hour := range p {
		p[hour] = float64(bytes) / float64(len(p))
	}
	return p
}

func (p dayProfile) total() float64 {
	var total float64
	for _, bytes := range p {
		total += bytes
	}
	return total
}

// within returns the growth in the hours that a period touches.
func (p dayProfile) within(from time.Time, period time.Duration) int64 {
	var total float64
	for at := from.UTC().Truncate(time.Hour); at.Before(from.Add(period)); at = at.Add(time.Hour) {
		total += p[at.Hour()]
	}
	return int64(total)
}

// atMost returns p, scaled down if its total exceeds the limit.
func (p dayProfile) atMost(limit int64) dayProfile {
	total := p.total()
	if total <= float64(limit) {
		return p
	}
	for hour := range p {
		p[hour] *= float64(limit) / total
	}
	return p
}
