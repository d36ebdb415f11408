package report

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/record"
)

// For any list of segments, the ranges that the report shows must cover every segment
// once and in order. The segments of a range share their verdict, reason and queue
// manager, and no two neighbouring ranges could be merged.
func TestRangesCoverEachSegmentOnce(t *testing.T) {
	words := rapid.SampledFrom([]string{"keep", "delete", "defer"})
	segment := rapid.Custom(func(t *rapid.T) record.Segment {
		return record.Segment{
			Name:         rapid.StringMatching(`AMQA[0-9]{6}`).Draw(t, "name"),
			QueueManager: rapid.SampledFrom([]string{"QMA1", "QMA2"}).Draw(t, "queue manager"),
			Verdict:      words.Draw(t, "verdict"), Reason: words.Draw(t, "reason"), State: words.Draw(t, "state"),
			Bytes: int64(rapid.IntRange(0, 1<<30).Draw(t, "bytes")),
		}
	})
	rapid.Check(t, func(t *rapid.T) {
		segments := rapid.SliceOf(segment).Draw(t, "segments")
		next, rangeBytes, segmentBytes := 0, int64(0), int64(0)
		ranges := segmentRanges(segments)
		for i, r := range ranges {
			for _, s := range segments[next : next+r.Count] {
				if s.Verdict != r.Verdict || s.Reason != r.Reason || s.QueueManager != r.QueueManager {
					t.Fatalf("range %+v contains segment %+v", r, s)
				}
				segmentBytes += s.Bytes
			}
			if i > 0 && inSameRange(segments[next-1], segments[next]) {
				t.Fatalf("ranges %d and %d should be merged", i-1, i)
			}
			rangeBytes, next = rangeBytes+r.Bytes, next+r.Count
		}
		if next != len(segments) || rangeBytes != segmentBytes {
			t.Fatalf("%d of %d segments and %d of %d bytes are in ranges", next, len(segments), rangeBytes, segmentBytes)
		}
	})
}

// A range counts its segments by state, in the order in which the states first appear.
func TestRangeStates(t *testing.T) {
	ranges := segmentRanges([]record.Segment{{Name: "A", State: "saved"}, {Name: "B", State: "online"}, {Name: "C", State: "saved"}})
	if len(ranges) != 1 || ranges[0].States != "2 saved, 1 online" || ranges[0].Name() != "A .. C" {
		t.Errorf("got %+v, want one range A .. C with 2 saved, 1 online", ranges)
	}
}
