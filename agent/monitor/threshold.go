package monitor

import (
	"fmt"

	"github.com/mqhk/mqhk/agent/record"
)

// Threshold is a value of --fail-on.
type Threshold string

// ParseThreshold parses "warning", "critical" or "never".
func ParseThreshold(text string) (Threshold, error) {
	if state := State(text); state != Warning && state != Critical && text != "never" {
		return "", fmt.Errorf("--fail-on %q is not one of warning, critical, never", text)
	}
	return Threshold(text), nil
}

// Includes reports whether a state counts as a failure. The state unknown is no better than a warning.
func (t Threshold) Includes(state State) bool {
	if state == Unknown {
		state = Warning
	}
	return t != "never" && state.Compare(State(t)) <= 0
}

// ReachedBy reports whether the health of a target in a run counts as a failure.
func (t Threshold) ReachedBy(rec record.Record) bool {
	return len(rec.Targets) > 0 && t.Includes(OfTasks(rec.DryRun, rec.Targets...).State)
}
