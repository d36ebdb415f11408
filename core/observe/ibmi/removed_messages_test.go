package ibmi

import (
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/recovery"
)

// withMemoryOf returns a copy of s whose history has what an earlier run has learned.
func (s *fakeSystem) withMemoryOf(earlier JournalState) *fakeSystem {
	var rows []agentstate.Observation
	for _, k := range earlier.Inventory.KnownToRecord() {
		rows = append(rows, agentstate.FromKnownSegment(k))
	}
	return s.with("history", string(agentstate.EncodeHistory(slices.Values(rows))))
}

func TestFindingsOutlastTheirMessages(t *testing.T) {
	// Each event is played by making what the first run has remembered older than the system.
	events := map[string]func(*recovery.KnownSegment){
		"new entries":  func(k *recovery.KnownSegment) { k.LastEntry-- },
		"new receiver": func(k *recovery.KnownSegment) { k.Segment = "AMQA000009" },
		"new images":   func(k *recovery.KnownSegment) { k.SentAt = "2026-05-26 19:00:00" },
	}
	for _, test := range []struct {
		id, kind, code string
		endedBy        []string
	}{
		{"CPI70E3", "INFORMATIONAL", "duplicate-segment-name", []string{"new receiver"}},
		{"CPA7090", "INQUIRY", "log-full", []string{"new entries", "new receiver", "new images"}},
		{"CPF7091", "INFORMATIONAL", "log-full", []string{"new entries", "new receiver", "new images"}},
		{"CPF8135", "INFORMATIONAL", "log-error", []string{"new images"}},
	} {
		row := "QSYS,QSYSOPR," + test.id + "," + test.kind + ",2026-05-27-19.00.00.000000,0A,,,Journal AMQAJRN in LIBA.,\n"
		withMessage := fullSystem().with("operator", operatorHeader+row)
		cleared := fullSystem().with("operator", operatorHeader)
		state := withMessage.read(t)
		for i, s := range []*fakeSystem{withMessage, cleared, cleared.failing("operator", "CPF9802"), cleared} {
			state = s.withMemoryOf(state).read(t)
			if got := findingCodes(state); got != test.code || len(state.Inventory.Known) != 1 {
				t.Fatalf("%s, run %d: findings %q, want %q; remembered: %v", test.id, i+2, got, test.code, state.Inventory.Known)
			}
		}
		remembered := state.Inventory.Known[0]
		for name, play := range events {
			state.Inventory.Known[0] = remembered
			play(&state.Inventory.Known[0])
			later := cleared.withMemoryOf(state).read(t)
			hasEnded := findingCodes(later) == "" && len(later.Inventory.Known) == 0
			if hasEnded != slices.Contains(test.endedBy, name) {
				t.Errorf("%s after %s: findings %q; remembered: %v", test.id, name, findingCodes(later), later.Inventory.Known)
			}
		}
	}
}
