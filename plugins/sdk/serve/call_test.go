package serve

import (
	"context"
	"io"
	"testing"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

type fixedPlan sdk.Plan

func (fixedPlan) Describe() sdk.Description { return sdk.Description{} }

func (p fixedPlan) Plan(context.Context, sdk.Request, sdk.Host) (sdk.Plan, error) {
	return sdk.Plan(p), nil
}

// A host that has not asked for ranges would ignore them, and see a log without segments.
func TestRangesAreSentOnlyOnRequest(t *testing.T) {
	var plan fixedPlan
	plan.Decision.Managers = []recovery.ManagerDecision{{Verdicts: make([]recovery.Verdict, 1)}}
	for _, accepts := range []bool{false, true} {
		reply, err := newServer(plan, io.Discard).call(t.Context(), &wire.Message{Method: "Plan", AcceptsRanges: accepts}, nil)
		if err != nil {
			t.Fatal(err)
		}
		isWhole := len(reply.Plan.Decision.Managers[0].Verdicts) == 1
		if isWhole == accepts || (reply.Ranges != nil) != accepts {
			t.Errorf("the host accepts ranges: %v; got %+v and %+v", accepts, reply.Plan, reply.Ranges)
		}
	}
}
