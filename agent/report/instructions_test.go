package report

import (
	"slices"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
)

// A report shows the block for an edit, also from a record of version 0.6.0, which has it in the remedy.
func TestInstructionsOfOldAndNewRecords(t *testing.T) {
	const block = "target \"QM1\" {\n  mode = \"apply\"\n}"
	edit := finding.Set("mode", "apply")
	want := finding.Instructions{{Text: block, IsCode: true}}
	f := finding.New(finding.ModePlan, "in mode plan").WithRemedy("Make the edit below.").WithEdit(edit)
	old := f
	old.Remedy += "\n" + block
	for name, plan := range map[string]record.Target{
		"0.6.0":   {Findings: []finding.Finding{old}},
		"present": {Findings: []finding.Finding{f}, Edits: []record.EditInstructions{{Edit: edit, Instructions: want}}},
	} {
		got := remediesOf(plan.Findings[0], []record.Target{plan})
		if len(got) != 1 || got[0].sentences != f.Remedy || !slices.Equal(got[0].instructions, want) {
			t.Errorf("%s: got the remedies %q", name, got)
		}
	}
}
