// Package smdsexpand implements the plugin that monitors the shared message data sets
// (SMDS) of a queue-sharing group. They hold the messages that are too large for a coupling
// facility structure. Each member owns one data set for each structure.
//
// A data set expands when it is 90% full, by adding extents: here, contiguous areas on a
// volume. It never shrinks, its extents are limited, and after a failed expansion MQ sets
// DSEXPAND(NO). The plugin reports usage, remaining growth and buffer shortages. If the
// task allows it, it raises DSBUFS and sets DSEXPAND(YES).
package smdsexpand

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Name is the plugin's name in policies.
const Name = "smdsexpand"

// Plugin is the smdsexpand plugin. The zero value is ready to use.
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
		Doc:       "Monitors the usage and growth of shared message data sets, and advises what to do before one is full.",
		Platforms: []mq.Platform{mq.ZOS},
		Languages: []mq.Language{mq.MQSC, mq.IDCAMS, mq.Syslog, mq.History},
		Actions:   []sdk.Kind{sdk.KindCommand},
		Schema:    configSchema(),
	}
}

func configSchema() schema.Schema {
	return schema.Schema{
		Doc: "Growth limits that the catalog does not show, and the commands that a run may issue.",
		Fields: []schema.Field{
			{Name: "extent_constraint_removal_classes", Kind: schema.Strings, Default: []string{},
				Doc: "SMS data classes with extent constraint removal. Other data sets are limited to 255 extents."},
			{Name: "dynamic_volume_count", Kind: schema.Int, Default: int64(0), Min: 0, Max: sizing.MaxVolumes,
				Doc: "Number of volumes that each data set can use, if that is more than its catalog entry lists."},
			{Name: "max_buffer_storage", Kind: schema.Size, Default: int64(512 << 20), Min: 1 << 20, Max: maxPlausibleSize,
				Doc: "DSBUFS is raised only while the buffers of a queue manager (DSBUFS times DSBLOCK, added up over all structures) fit in this size."},
			{Name: "alter_buffers", Kind: schema.Bool, Default: false,
				Doc: "Raise DSBUFS by the number of requests that waited at the same time. If false, the command is only shown."},
			{Name: "alter_expand", Kind: schema.Bool, Default: false,
				Doc: "Set DSEXPAND(YES) on a data set that is at least 80% full, unless an expansion has failed."},
		},
	}
}

const requiredData = zos.Structures | zos.DataSets | zos.Catalog | zos.FailureData

// Plan implements [sdk.Plugin]. The plan for a stand-alone queue manager is empty, because
// it has no shared message data sets.
func (Plugin) Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	if !request.Target.Group {
		return sdk.Plan{Decision: recovery.Decision{Rule: request.Retention}}, ctx.Err()
	}
	host.Progress("reading the data sets of " + request.Target.Name)
	group, err := zos.Read(ctx, host, request.Target, requiredData)
	if err != nil {
		return sdk.Plan{}, err
	}
	dataSets := newDataSets(&group, request.Config)
	loadHistory(ctx, host, &group, dataSets)
	// The plugin deletes no logs, so its decision records only the time of observation.
	inventory := recovery.Inventory{QueueManager: group.Name, Observed: group.Observed}
	plan := sdk.Plan{
		Decision: recovery.Decision{Rule: request.Retention, Managers: []recovery.ManagerDecision{{Inventory: inventory}}},
		Actions:  planActions(&group, dataSets, request.Config),
		Findings: slices.Concat(group.Findings, group.Failures()),
		Charts:   charts(dataSets),
		Gauges:   gauges,
	}
	for _, d := range dataSets {
		d.check()
		plan.Findings = append(plan.Findings, d.findings...)
		plan.Objects = append(plan.Objects, d.object())
	}
	for _, s := range group.Structures {
		if s.Offloads() {
			plan.Objects = append(plan.Objects, structureObject(s))
		}
	}
	if len(plan.Objects) == 0 { // an empty inventory alone would look like a log that could not be read
		plan.Decision.Managers = nil
	}
	host.Progress("planned")
	return plan, ctx.Err()
}
