// Package smdsexpand implements the plugin that monitors the shared message data sets
// (SMDS) of queue-sharing groups. These files hold the messages that are too large for a
// coupling facility structure. Each member of the group owns one data set per structure.
// The plugin reports their usage, remaining growth, buffers and offload rules. It gets
// its data from core/observe/zos and its forecasts from core/forecast.
//
// A data set expands by adding extents (contiguous areas on disk). It never shrinks and
// its number of extents is limited, and after a failed expansion large messages can no
// longer be put. Every expansion is therefore a finding, and a failed one is critical.
// Findings include the command that fixes them. If the task allows it, the plugin plans
// two of these commands itself: raising the number of buffers (DSBUFS) and turning on
// automatic expansion (DSEXPAND).
//
// To keep the load on the group low, each query is sent once, and DISPLAY USAGE is
// restricted to TYPE(SMDS).
package smdsexpand

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Name is the plugin's name in policies.
const Name = "smdsexpand"

// Plugin is the smdsexpand plugin. The zero value is ready to use.
type Plugin struct{ Version string }

var (
	_ sdk.Plugin    = Plugin{}
	_ sdk.Checker   = Plugin{}
	_ sdk.Confirmer = Plugin{}
)

// requiredData selects what Plan reads from the group. It omits the samples, which are
// measurements from earlier runs; [sampleCache] loads those separately.
const requiredData = zos.Structures | zos.Backups | zos.DataSets | zos.Catalog | zos.FailureData

// Describe implements [sdk.Plugin].
func (p Plugin) Describe() sdk.Description {
	return sdk.Description{
		Name:      Name,
		Version:   p.Version,
		Doc:       "Monitors the usage and growth of shared message data sets, and advises what to do before one is full.",
		Platforms: []mq.Platform{mq.ZOS},
		Languages: []mq.Language{mq.MQSC, mq.IDCAMS, mq.Syslog, mq.History},
		Actions:   []sdk.Kind{sdk.KindCommand},
		Schema:    configSchema(),
	}
}

// Plan reports the state of each data set of a group. The plan for a stand-alone queue
// manager is empty, because it has no shared message data sets.
func (p Plugin) Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	if !request.Target.Group {
		return sdk.Plan{Decision: recovery.Decision{Rule: request.Retention}}, ctx.Err()
	}
	host.Progress(0, 0, "reading the data sets of "+request.Target.Name)
	group, err := zos.Read(ctx, host, request.Target, requiredData)
	if err != nil {
		return sdk.Plan{}, err
	}
	host.Log().Debug("group read", "data_sets", len(group.DataSets), "open", len(group.Findings))
	settings := configOf(request.Config)
	state := newGroupState(ctx, &group, loadSamples(ctx, host, &group), settings)
	found := findings(&group, state, settings)
	chartList := charts(ctx, &group, state, settings) // loads samples, which may add to group.Findings
	plan := sdk.Plan{
		Decision: emptyDecision(&group, request),
		Objects:  objects(state, settings),
		Actions:  planActions(&group, state.dataSets, settings),
		Findings: slices.Concat(group.Findings, group.Failures(), found),
		Charts:   chartList,
	}
	host.Progress(1, 1, "planned")
	return plan, ctx.Err()
}

// emptyDecision returns a decision that records only the observation time, because this
// plugin deletes no logs.
func emptyDecision(g *zos.Group, request sdk.Request) recovery.Decision {
	inventory := recovery.Inventory{QueueManager: g.Name, Observed: g.Observed}
	return recovery.Decision{Rule: request.Retention, Managers: []recovery.ManagerDecision{{Inventory: inventory}}}
}
