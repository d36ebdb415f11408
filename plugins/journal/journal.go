// Package journal implements the plugin that prunes the journal receivers of IBM i queue
// managers.
//
// The plugin only plans: core/observe/ibmi reads the journal, core/recovery decides which
// receivers to keep, and this package turns the verdicts into ordered actions and adds
// findings. If the task sets record_images, it also plans media images, which advance the
// media recovery point, and confirms them afterwards.
package journal

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Name is the plugin's name in policies.
const Name = "journal"

// Plugin is the journal plugin. The zero value is ready to use.
type Plugin struct{ Version string }

var (
	_ sdk.Plugin    = Plugin{}
	_ sdk.Confirmer = Plugin{}
)

// Describe implements [sdk.Plugin].
func (p Plugin) Describe() sdk.Description {
	return sdk.Description{
		Name:      Name,
		Version:   p.Version,
		Doc:       "Deletes IBM i journal receivers that are no longer needed for recovery.",
		Platforms: []mq.Platform{mq.IBMi},
		Languages: []mq.Language{mq.SQL, mq.UsrSpc, mq.File, mq.MQSC, mq.Space, mq.Store, mq.Hold, mq.Note, mq.History},
		Actions:   []sdk.Kind{sdk.KindCommand, sdk.KindArchive, sdk.KindDelete},
		Schema:    configSchema(),
	}
}

// Plan reads the target's journal and plans which receivers to archive and delete.
// Media images come last. A run calls Plan again after them, for the deletes that they made possible.
func (p Plugin) Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	host.Progress("reading the journal of " + request.Target.Name)
	state, err := ibmi.ReadJournal(ctx, host, request.Target)
	if err != nil {
		return sdk.Plan{}, err
	}
	host.Log().Debug("journal read", "receivers", len(state.Receivers), "open", len(state.Inventory.Findings))
	state.Inventory.Findings = slices.Concat(state.Inventory.Findings, journalFindings(state, request))
	decision := recovery.Decide([]recovery.Inventory{state.Inventory}, request.Retention)
	if state.Inventory.IsStandby() {
		return sdk.Plan{Decision: decision, Findings: state.Inventory.Findings}, nil
	}
	allowForNightlySave(state, decision)
	plan, explainsLag := newStepPlanner(ctx, state, decision, request, host).Plan(ctx)
	images := imagePlan{explainsLag: explainsLag, isRecorded: finding.Has(plan.Findings, finding.ImagesPlanned)}
	lagFindings := recoveryPointFindings(ctx, state, decision.Managers[0], images, request, host)
	if explainsLag {
		lagFindings = terms.AdviseOnLag(lagFindings, plan.Findings)
	}
	plan.Findings = slices.Concat(state.Inventory.Findings, lagFindings, plan.Findings)
	host.Progress("planned")
	return plan, ctx.Err()
}

// deleteActions returns the actions that archive and delete the eligible receivers.
func deleteActions(manager recovery.ManagerDecision, request sdk.Request) []sdk.Action {
	return recoverypoint.ActionBuilder{Store: request.Store, Object: recovery.SegmentID.String}.DeleteActions(manager)
}

// terms holds the IBM i terminology for messages that all platforms share.
var terms = recoverypoint.Terms{
	Segment:      "receiver",
	Current:      "the attached receiver",
	RestartPoint: "startup recovery point",
	Storage:      "auxiliary storage pool",
}

// configSchema describes a task's config block.
func configSchema() schema.Schema {
	const minImageLag = 2 // the lowest valid value of images_when_behind
	return schema.Schema{
		Doc: "Thresholds for findings, and recording of media images. These settings do not change which receivers are retained.",
		Fields: slices.Concat(
			terms.LagFields("Report a recovery point whose journal entry is older than this. "+
				"If the task records images, the age counts from the time when the entry's receiver was detached. "+
				"A point that is only one receiver behind is not reported if the plan includes images."),
			// The agent evaluates this setting. 90 is the default storage threshold of IBM i.
			terms.DiskFields(90),
			terms.ImageFields("Attach a new receiver and record media images of all objects (CHGJRN, RCDMQMIMG), then plan again.", minImageLag)),
	}
}
