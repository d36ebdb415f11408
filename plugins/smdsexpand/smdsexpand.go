// Package smdsexpand looks after the shared message data sets of queue-sharing
// groups on z/OS: how full each is, how far it can still grow, whether there are
// enough buffers, and which offload rules fill it. It only plans: core/observe/zos
// learns the facts, core/forecast says where they go.
//
// A data set never shrinks, and its extents are few: an expansion should be an
// exception, and one that fails stops the puts of large messages. So each
// expansion is a finding, and each failed one is critical. Advice comes with its
// command. A run gives two of these itself where its task says so: more buffers,
// and expansion again after a person has removed the cause of a failure.
//
// Looking must be no load: each fact is asked for once, and of DISPLAY USAGE only
// the type SMDS.
package smdsexpand

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// Name is the plugin as tasks name it.
const Name = "smdsexpand"

// Plugin is the plugin for shared message data sets. The zero value is ready.
type Plugin struct{ Version string }

var (
	_ plugins.Plugin    = Plugin{}
	_ plugins.Checker   = Plugin{}
	_ plugins.Confirmer = Plugin{}
)

// wanted are the facts that a plan needs, beside the history (memory).
const wanted = zos.Structures | zos.Backups | zos.DataSets | zos.Catalog | zos.FailureFacts

// Describe says what the plugin needs and what it may plan.
func (p Plugin) Describe() plugins.Description {
	return plugins.Description{
		Name:      Name,
		Version:   p.Version,
		Doc:       "Watches how the shared message data sets of queue-sharing groups fill and grow, and says what to do before one is full.",
		Platforms: []mq.Platform{mq.ZOS},
		Languages: []mq.Language{mq.MQSC, mq.IDCAMS, mq.Syslog, mq.History},
		Actions:   []plugins.Kind{plugins.KindCommand},
		Schema:    settings(),
	}
}

// Plan reports the state of each data set of a group. The plan for a stand-alone queue
// manager is empty, because it has no shared message data sets.
func (p Plugin) Plan(ctx context.Context, request plugins.Request, host plugins.Host) (plugins.Plan, error) {
	if !request.Target.Group {
		return plugins.Plan{Decision: recovery.Decision{Promise: request.Promise}}, ctx.Err()
	}
	host.Progress(0, 0, "reading the data sets of "+request.Target.Name)
	group, err := zos.Read(ctx, host, request.Target, wanted)
	if err != nil {
		return plugins.Plan{}, err
	}
	host.Log().Debug("group read", "data_sets", len(group.DataSets), "open", len(group.Open))
	c := configOf(request.Config)
	v := viewOf(ctx, &group, remember(ctx, host, &group), c)
	found := findings(&group, v, c)
	drawn := pictures(ctx, &group, v, c) // which may add to what is open
	plan := plugins.Plan{
		Decision: decision(&group, request),
		Objects:  objects(v, c),
		Actions:  actions(&group, v.dataSets, c),
		Findings: slices.Concat(group.Open, group.Failures(), found),
		Pictures: drawn,
	}
	host.Progress(1, 1, "planned")
	return plan, ctx.Err()
}

// decision says of the group when it was observed. There are no log pieces to
// decide on.
func decision(g *zos.Group, request plugins.Request) recovery.Decision {
	inventory := recovery.Inventory{QueueManager: g.Name, Observed: g.Observed}
	return recovery.Decision{Promise: request.Promise, Managers: []recovery.ManagerDecision{{Inventory: inventory}}}
}
