package daemon

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/policies"
)

// maxExcludedRuns ends the search for a run outside the blackout windows. It exceeds the
// number of minutes in a week, after which recurring windows repeat.
const maxExcludedRuns = 20_000

// Upcoming is like [schedule.Entry.Upcoming], but omits the runs that the blackout windows
// of s prevent.
func Upcoming(entry schedule.Entry, s policies.Schedule, from time.Time, count int) []schedule.Due {
	var list []schedule.Due
	for excluded := 0; len(list) < count && excluded < maxExcludedRuns; {
		next := entry.Upcoming(from, 1)
		if len(next) == 0 {
			break
		}
		from = next[0].Start.Add(time.Nanosecond)
		window, prevented := s.BlackoutAt(next[0].Occurrence.At, next[0].Start)
		if !prevented {
			list, excluded = append(list, next[0]), 0
			continue
		}
		excluded++
		// Skip most of a fixed window, which may last for years. The margin allows for an
		// end that is in a repeated hour.
		if nearEnd := window.End().Add(-2 * time.Hour); !window.Recurs() && nearEnd.After(from) {
			from = nearEnd
		}
	}
	return list
}

// skipInBlackout reports whether a job's scheduled time or the present time is in a blackout
// window, and if so records the job as missed. A triggered run is simply dropped.
func (h *handler) skipInBlackout(ctx context.Context, j *job) bool {
	window, inBlackout := h.task(j.id().task).Schedule.BlackoutAt(j.batch.At, h.Clock.Now())
	if !inBlackout {
		return false
	}
	h.Log.Log(ctx, j.batch.routineLevel(), "run skipped: blackout window", append(j.logAttrs(), "window", window.String())...)
	h.mu.Lock()
	j.batch.outcomes["blackout"]++
	h.mu.Unlock()
	if j.batch.Trigger == "" {
		h.recordJobsMissed(ctx, []*job{j}, "blackout "+window.String())
	}
	return true
}
