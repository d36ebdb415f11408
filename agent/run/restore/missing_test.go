package restore

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// appendMissing groups the required segments that are missing. Consecutive extents
// (S0000100.LOG and so on) are reported as one range, also where the extent numbers wrap
// around. Receivers (AMQA000002 and so on) are reported individually.
func TestMissingRanges(t *testing.T) {
	// absent returns an inventory entry for missing segments that cover the log positions
	// from to to, inclusive. An extent takes one position, so absent("S0000100.LOG", 1,
	// 10) stands for the ten extents from S0000100.LOG on.
	absent := func(name string, first, last int) recovery.Segment {
		return recovery.Segment{ID: recovery.SegmentID{QueueManager: "QM1", Name: name}, From: recovery.Position(first), To: recovery.Position(last), State: recovery.Absent}
	}
	for name, test := range map[string]struct {
		newestFirst []recovery.Segment
		// want lists each result as "NAME: WORD", where WORD is the first word of its
		// evidence: the number of extents for a range, or "required," for a single
		// segment.
		want string
	}{
		"eleven extents":                    {[]recovery.Segment{absent("S0000110.LOG", 11, 11), absent("S0000100.LOG", 1, 10)}, "S0000100.LOG .. S0000110.LOG: 11"},
		"two extents":                       {[]recovery.Segment{absent("S0000101.LOG", 2, 2), absent("S0000100.LOG", 1, 1)}, "S0000100.LOG .. S0000101.LOG: 2"},
		"one extent":                        {[]recovery.Segment{absent("S0000100.LOG", 1, 1)}, "S0000100.LOG: required,"},
		"extent numbers wrap":               {[]recovery.Segment{absent("S0000001.LOG", 4, 4), absent("S9999998.LOG", 1, 3)}, "S9999998.LOG .. S0000001.LOG: 4"},
		"an extent between them has a copy": {[]recovery.Segment{absent("S0000104.LOG", 5, 5), absent("S0000102.LOG", 3, 3), absent("S0000100.LOG", 1, 2)}, "S0000104.LOG: required,; S0000100.LOG .. S0000102.LOG: 3"},
		"receivers":                         {[]recovery.Segment{absent("AMQA000005", 50, 60), absent("AMQA000002", 20, 30)}, "AMQA000005: required,; AMQA000002: required,"},
		"none":                              {nil, ""},
	} {
		var list []missingRange
		for _, s := range test.newestFirst {
			list = appendMissing(list, s)
		}
		var got []string
		for _, m := range list {
			result := m.result()
			if result.State != sdk.Failed {
				t.Errorf("%s: state = %s, want failed", name, result.State)
			}
			got = append(got, result.Name()+": "+strings.Fields(result.Evidence)[0])
		}
		if text := strings.Join(got, "; "); text != test.want {
			t.Errorf("%s: got %s, want %s", name, text, test.want)
		}
	}
}
