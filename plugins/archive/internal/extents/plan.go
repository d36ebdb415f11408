package extents

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// terms holds the words that package recoverypoint, which is shared with IBM i, uses for
// Multiplatforms in its findings and in the descriptions of its settings.
var terms = recoverypoint.Terms{
	Segment:      "extent",
	Current:      "the current extent",
	RestartPoint: "restart recovery point",
	Storage:      "log file system",
}

// Plan plans the archiving and deletion of one queue manager's log extents, and then media
// images. A run calls it again after the images, for the deletes that they made possible.
func Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	host.Progress("reading the log of " + request.Target.Name)
	facts, err := multi.ReadExtents(ctx, host, request.Target)
	if err != nil {
		return sdk.Plan{}, err
	}
	host.Log().Debug("log read", "extents", len(facts.Extents), "reuse", len(facts.Reuse), "open", len(facts.Inventory.Findings))
	facts.Inventory.Findings = append(facts.Inventory.Findings, logFindings(ctx, host, facts, request)...)
	if facts.Log.NotRunningReason == "" && !finding.Has(facts.Inventory.Findings, finding.ObjectDamaged) {
		facts.Inventory.Findings = append(facts.Inventory.Findings, observe.CheckListedQueues(ctx, host, request.Target)...)
	}
	decision := recovery.Decide([]recovery.Inventory{facts.Inventory}, request.Retention)
	if facts.Inventory.IsStandby() {
		return sdk.Plan{Decision: decision, Findings: facts.Inventory.Findings}, nil
	}
	manager := decision.Managers[0]
	p := planner{facts: facts, manager: manager, request: request, host: host}
	plan, explainsLag := p.stepPlanner(decision).Plan(ctx)
	p.imagesOnSchedule = explainsLag
	lagFindings := p.lagFindings(ctx)
	if explainsLag {
		lagFindings = terms.AdviseOnLag(lagFindings, plan.Findings)
	}
	plan.Findings = slices.Concat(facts.Inventory.Findings, p.removerFindings(), lagFindings, p.archiveGapFindings(), plan.Findings, p.imageFailureFindings())
	host.Progress("planned")
	return plan, ctx.Err()
}

// planner holds the observed log and the retention decision for one plan.
type planner struct {
	facts multi.ExtentFacts
	// manager is the retention decision for the target's queue manager.
	manager recovery.ManagerDecision
	request sdk.Request
	host    sdk.Host

	imagesOnSchedule bool // see [recoverypoint.Planner.Plan]
}

// Fields returns the task settings that apply to Multiplatforms.
func Fields() []schema.Field {
	const notMovingDoc = "Report a recovery point that stays in one extent for longer than this. The media recovery point of a log younger than this is not reported."
	const minImagesWhenBehind = 1 // lowest valid value of the setting images_when_behind
	return slices.Concat(
		terms.LagFields(notMovingDoc),
		terms.DiskFields(80),
		terms.ImageFields("Record media images of all objects (rcdmqimg), then plan again.", minImagesWhenBehind))
}
