package ledger

import (
	"fmt"
	"maps"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// Whatever happens to the segments of a log, the history has the day since which each has been
// unneeded without a break. A time that is too early would let min_age delete too soon.
func TestUnneededSinceFollowsAnyLog(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	targets := 0
	rapid.Check(t, func(rt *rapid.T) {
		targets++
		target := fmt.Sprint("QM", targets)
		since := map[recovery.Segment]int{} // by the ID and the time of opening
		for day := 1; day <= 3; day++ {
			obs := Observation{Target: target, At: firstNight.AddDate(0, 0, day-firstNight.Day()), NeededFrom: 2, Segments: []recovery.Segment{}}
			next := map[recovery.Segment]int{}
			want := map[string]int{}
			for _, id := range []recovery.SegmentID{{Library: "X", Name: "A"}, {Library: "X", Name: "B"}, {Library: "Y", Name: "A"}} {
				key := recovery.Segment{ID: id, Opened: rapid.SampledFrom([]string{"1", "1", "2"}).Draw(rt, "opened")}
				segment := key
				switch rapid.IntRange(0, 5).Draw(rt, "state") {
				case 3:
					continue
				case 4:
					segment.State = recovery.Absent
				case 5:
					segment.To = obs.NeededFrom
				default:
					next[key] = day
					if earlier, ok := since[key]; ok {
						next[key] = earlier
					}
					want[id.String()] = next[key]
				}
				obs.Segments = append(obs.Segments, segment)
			}
			since = next
			must(t, l.RecordObservation(t.Context(), obs))

			response, err := l.Query(t.Context(), mq.Query{Language: mq.History, QueueManager: target, Text: agentstate.SegmentsQuery})
			must(t, err)
			got := map[string]int{}
			for row, err := range agentstate.DecodeHistory(response.Body) {
				must(t, err)
				got[row.Library+"/"+row.Segment] = row.At.Day()
			}
			if !maps.Equal(got, want) {
				rt.Fatalf("day %d: got %v, want %v", day, got, want)
			}
		}
	})
}
