package report

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
)

// "mqhk plan --need SIZE" reports how that much space could be freed, as a list of
// steps. Each step deletes more segments, and is named after what it gives up: the
// first gives up nothing, and a later one gives up media recovery without a restore.
// The section starts with a sentence that says which step, if any, frees enough.
func TestReclaimSummary(t *testing.T) {
	// step returns a step that deletes the given number of segments. givesUp is its name
	// in the JSON record. sufficient is how many of those segments, oldest first, free the
	// requested space, or 0 if even all of them do not.
	step := func(givesUp string, segments, sufficient int) record.ReclaimStep {
		return record.ReclaimStep{
			Cost: givesUp, First: "S0000100.LOG", Last: "S0000111.LOG", Segments: segments, SegmentsToDelete: sufficient,
			Bytes:      1 << 20, // freed by this step
			TotalBytes: 2 << 20, // freed by this step and the earlier ones
		}
	}
	for _, test := range []struct {
		reclaim record.Reclaim // Met is set if the requested space can be freed
		want    string
	}{
		{ // The report shows the step that gives up "nothing" under the name "none".
			record.Reclaim{Met: true, Steps: []record.ReclaimStep{step("nothing", 12, 12)}},
			`Step "none" frees enough space.`,
		},
		{ // It shows the step that gives up "media-recovery" under the name "media recovery".
			record.Reclaim{Met: true, Steps: []record.ReclaimStep{step("nothing", 4, 0), step("media-recovery", 12, 3)}},
			`Step "media recovery" frees enough space: it covers 12 extents, of which the oldest 3 would suffice.`,
		},
		{
			record.Reclaim{Steps: []record.ReclaimStep{step("nothing", 12, 0)}},
			"NOT ENOUGH: all steps together free 2.0 MiB (2097152 bytes).",
		},
		{record.Reclaim{}, "NOT ENOUGH: all steps together free 0 bytes."},
		{
			record.Reclaim{Blocked: "deletion blocked: QM1: no media point"},
			"DELETION BLOCKED for every step: QM1: no media point",
		},
	} {
		reclaim, want := test.reclaim, test.want
		reclaim.Bytes = 20 << 30 // the requested space
		target := record.Target{Name: "QM1", Platform: "multiplatforms", Reclaim: &reclaim}
		var d document
		addReclaim(&d, target)
		for _, output := range []string{renderText(d, Options{Detail: Details}), strings.ReplaceAll(renderMarkdown(d), "*", "")} {
			if !strings.Contains(output, "Options to free 20.0 GiB") || !strings.Contains(strings.Join(strings.Fields(output), " "), want) {
				t.Errorf("%q is not in\n%s", want, output)
			}
		}
	}
	var d document
	addReclaim(&d, record.Target{Name: "QM1"})
	if len(d.blocks) > 0 {
		t.Errorf("no space was requested, but the section was added: %+v", d.blocks)
	}
}
