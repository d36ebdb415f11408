package record

import "github.com/mqhk/mqhk/core/finding"

// EditInstructions say how to make an edit, with the configuration as it was at the time of the run.
type EditInstructions struct {
	Edit         finding.Edit         `json:"edit"` // as in the findings that advise it
	Instructions finding.Instructions `json:"instructions"`
}

// WithInstructions returns a finding of t as it is to be shown, and the instructions for its edit, if any.
func (t Target) WithInstructions(f finding.Finding) (finding.Finding, finding.Instructions) {
	for _, e := range t.Edits {
		if e.Edit == f.Edit {
			return f, e.Instructions
		}
	}
	return f.CutOldInstructions()
}
