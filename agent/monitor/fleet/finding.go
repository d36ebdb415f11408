package fleet

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/repeat"
)

// Finding is a finding and its origin.
type Finding struct {
	Target string `json:"target,omitempty"`
	Task   string `json:"task,omitempty"`
	Run    string `json:"run,omitempty"` // ID of the run that reported it
	// Observed is when that run made the message, by the clock of [Target.Now]. A recheck that finds
	// the same problem is not recorded, so this may be hours before [Target.Observed].
	Observed time.Time `json:"observed,omitzero"`
	finding.Finding
	// Instructions continue the remedy, for example with the target block for the edit.
	Instructions finding.Instructions `json:"-"`
	NeedsApply   bool                 `json:"needs_apply,omitempty"` // a dry run cannot end it
	// Related are its copies from other tasks, and its effects; see [Group].
	Related Findings `json:"related,omitempty"`

	checkedBy         string // the scheduled task whose run can end it, if any
	countsForRecovery bool   // see [monitor.Found]
	isOfOtherTask     bool   // likewise
}

// Findings is a list whose JSON has the instructions of each finding in its "remedy".
type Findings []Finding

// MarshalJSONTo implements [json.MarshalerTo].
func (list Findings) MarshalJSONTo(encoder *jsontext.Encoder) error {
	printed := slices.Clone([]Finding(list))
	for i, f := range printed {
		printed[i].Remedy = f.FullRemedy()
	}
	return json.MarshalEncode(encoder, printed)
}

// Group returns one finding for each cause on each target, with the others in Related.
func Group(findings []Finding) []Finding {
	causes := []Finding{}
	for _, ofTarget := range repeat.Group(findings, func(f Finding) string { return f.Target }) {
		for _, problem := range monitor.GroupByCause(ofTarget, func(f Finding) finding.Finding { return f.Finding }) {
			cause := problem[0]
			cause.Related = problem[1:]
			causes = append(causes, cause)
		}
	}
	return causes
}

// Ungroup reverses [Group].
func Ungroup(causes ...Finding) []Finding {
	var findings []Finding
	for _, cause := range causes {
		related := cause.Related
		cause.Related = nil
		findings = append(findings, cause)
		findings = append(findings, related...)
	}
	return findings
}

// addUnlessReported adds findings that are not about one target, unless a run has reported them for one.
func (s *Status) addUnlessReported(findings []finding.Finding) {
	for _, f := range findings {
		isReported := func(t *Target) bool {
			return slices.ContainsFunc(Ungroup(t.Findings...), func(other Finding) bool { return other.Subject() == f.Subject() })
		}
		if !slices.ContainsFunc(s.Targets, isReported) {
			s.Add(f)
		}
	}
}

// MostBlocked returns the most that f or a related finding blocks; see [finding.Finding.Blocked].
func (f Finding) MostBlocked() string {
	most := ""
	for _, related := range Ungroup(f) {
		if related.isOfOtherTask {
			continue
		}
		if related.BlocksAllLog() {
			return related.Blocked()
		}
		most = cmp.Or(most, related.Blocked())
	}
	return most
}

// Tasks lists the tasks that have reported f itself.
func (f Finding) Tasks() string {
	copies := slices.DeleteFunc(Ungroup(f), func(other Finding) bool { return other.Task == "" || other.Message != f.Message })
	return strings.Join(repeat.Distinct(copies, func(f Finding) string { return f.Task }), ", ")
}

// Effects returns the related findings without repeated messages.
func (f Finding) Effects() []Finding {
	var effects []Finding
	for _, copies := range repeat.Group(Ungroup(f), Finding.Line)[1:] {
		effects = append(effects, copies[0])
	}
	return effects
}

// EffectSummary returns one line for each code among the effects.
func (f Finding) EffectSummary() []string {
	var lines []string
	for _, alike := range repeat.Group(f.Effects(), func(f Finding) finding.Code { return f.Code }) {
		line := alike[0].Line()
		if len(alike) > 1 {
			line += fmt.Sprintf(" (and %d more)", len(alike)-1)
		}
		lines = append(lines, line)
	}
	return lines
}

// FullRemedy returns the remedy and its instructions as plain text.
func (f Finding) FullRemedy() string { return f.Instructions.After(f.Remedy) }

// Line returns the code and the message.
func (f Finding) Line() string {
	return string(f.Code) + ": " + f.Text(f.Target)
}
