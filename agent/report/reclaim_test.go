package report

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
)

// The section on freeing space (mqhk plan --need) starts with a sentence that says which
// step, if any, frees enough. The keys of the table are the expected sentences.
func TestReclaimSummary(t *testing.T) {
	// step returns a step that covers the given number of segments. enough is how many of
	// them must be deleted to free the requested space, or 0 if the step does not free
	// enough. cost is what the step gives up; "rebuild" is shown as "media recovery".
	step := func(cost string, segments, enough int) record.ReclaimStep {
		return record.ReclaimStep{Cost: cost, First: "S0000100.LOG", Last: "S0000111.LOG", Segments: segments, Enough: enough, Bytes: 1 << 20, TotalBytes: 2 << 20}
	}
	for want, reclaim := range map[string]record.Reclaim{
		"Step \"none\" frees enough space.": {Met: true, Steps: []record.ReclaimStep{step("nothing", 12, 12)}},
		"Step \"media recovery\" frees enough space: it covers 12 extents, of which the oldest 3 would suffice.": {Met: true, Steps: []record.ReclaimStep{step("nothing", 4, 0), step("rebuild", 12, 3)}},
		"NOT ENOUGH: all steps together free 2.0 MiB (2097152 bytes).":                                           {Steps: []record.ReclaimStep{step("nothing", 12, 0)}},
		"NOT ENOUGH: all steps together free 0 bytes.":                                                           {},
		"DELETION BLOCKED for every step: QM1: no media point":                                                   {Blocked: "deletion blocked: QM1: no media point"},
	} {
		reclaim.Bytes = 20 << 30
		target := record.Target{Name: "QM1", Platform: "multiplatforms", Reclaim: &reclaim}
		var d document
		addReclaim(&d, target)
		for _, output := range []string{renderText(d, Options{}), strings.ReplaceAll(renderMarkdown(d), "*", "")} {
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
