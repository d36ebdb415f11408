package schedule

import (
	"fmt"
	"time"
)

// historySize is the number of runs per entry that are recognized after the clock is set
// back: three years of nightly runs, or 17 hours at one per minute.
const historySize = 1024

// runHistory records the scheduled times of an entry's latest runs. When the clock is set
// back, times recur and are treated like a repeated DST hour: a fixed-hour schedule does
// not run again, and an elapsed-time schedule runs again under a new key. (The cron
// library does not run at all until the clock has caught up; see its issue 480.)
type runHistory struct {
	counts map[int64]int // number of runs by Unix time
	order  []int64       // oldest first
}

func (m *runHistory) add(at time.Time) {
	if m.counts == nil {
		m.counts = make(map[int64]int)
	}
	second := at.Unix()
	if m.counts[second]++; m.counts[second] > 1 {
		return
	}
	if m.order = append(m.order, second); len(m.order) > historySize {
		delete(m.counts, m.order[0])
		m.order = m.order[1:]
	}
}

// resolve returns the occurrence unchanged if it has not run yet. Otherwise it adds a
// repeat count to the key and reports whether the occurrence should run again.
func (m *runHistory) resolve(f Occurrence, repeats bool) (Occurrence, bool) {
	times := m.counts[f.At.Unix()]
	if times == 0 {
		return f, true
	}
	f.Key = fmt.Sprintf("%s#%d", f.Key, times+1)
	return f, repeats
}
