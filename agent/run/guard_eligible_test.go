package run

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/transcript"
)

// Eligible reports whether a segment may be deleted, and its reason names the policy that
// retains the segment, if any does. In the transcript basic.mqt, receiver AMQA000006 is
// no longer needed, AMQA000008 is needed for recovery and AMQA000010 is attached.
func TestEligible(t *testing.T) {
	conservative := Constraint{Policy: "once", Rule: recovery.RetentionRule{Strategy: recovery.Conservative}}
	keepNine := Constraint{Policy: "nine", Rule: recovery.RetentionRule{Strategy: recovery.Conservative, KeepNewest: 9}}
	tests := []struct {
		segment     string
		constraints []Constraint
		eligible    bool
		why         string // prefix of the reason
	}{
		{"AMQA000006", []Constraint{conservative}, true, "not needed for recovery"},
		{"LIBA/AMQA000006", []Constraint{conservative}, true, "not needed for recovery"},
		{"AMQA000010", []Constraint{conservative}, false, "policy once: currently being written"},
		{"AMQA000008", []Constraint{conservative}, false, "policy once: needed by the "},
		{"AMQA000006", []Constraint{conservative, keepNine}, false, "policy nine: one of the 9 newest"},
		{"AMQA000006", nil, false, "no policy applies to it"},
		{"AMQA000099", []Constraint{conservative}, false, "it is not in the list of segments"},
		{"LIBZ/AMQA000006", []Constraint{conservative}, false, "it is not in the list of segments"},
	}
	recorded, err := transcript.Open(filepath.Join("..", "..", "plugins", "journal", "testdata", "basic.mqt"))
	if err != nil {
		t.Fatal(err)
	}
	target := recorded.Targets()[0]
	for _, test := range tests {
		gate := connect.NewGate(connect.Plan, map[string]connect.Dialer{target.Name: connect.Replay(recorded)})
		result, err := Eligible(t.Context(), operation.Env{Gate: gate}, target, test.constraints, test.segment, 0)
		if err != nil {
			t.Fatal(err)
		}
		if result.Eligible != test.eligible || !strings.HasPrefix(result.Reason, test.why) || result.Target != "QM1" || result.Segment != test.segment || result.Observed.IsZero() {
			t.Errorf("Eligible(%s) under %v = %+v", test.segment, test.constraints, result)
		}
	}
}
