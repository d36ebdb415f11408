// Package cfbackup implements the plugin that backs up the coupling facility structures
// of a queue-sharing group. From the data that core/observe/zos collects, it determines
//
//   - whether RECOVER CFSTRUCT would succeed now, and if not, why (readiness.go);
//   - which structures to back up, on which member, and whether that member's active logs
//     have space for the images (schedule.go, member.go, size.go);
//   - whether a backup has completed (confirm.go), which the command's acceptance
//     (CSQ9022I) does not show.
//
// The plugin never plans RECOVER CFSTRUCT. It only reports the logs and time that a
// recovery would need.
package cfbackup

import (
	"context"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// Name is the plugin's name in policies.
const Name = "cfbackup"

// Plugin is the cfbackup plugin. The zero value is ready to use.
type Plugin struct{ Version string }

var (
	_ plugins.Plugin    = Plugin{}
	_ plugins.Checker   = Plugin{}
	_ plugins.Confirmer = Plugin{}
)

// Describe implements [plugins.Plugin].
func (p Plugin) Describe() plugins.Description {
	return plugins.Description{
		Name:      Name,
		Version:   p.Version,
		Doc:       "Backs up the structures of a queue-sharing group and checks whether they could be recovered now.",
		Platforms: []mq.Platform{mq.ZOS},
		Languages: []mq.Language{mq.MQSC, mq.Job, mq.IDCAMS, mq.DB2, mq.Syslog, mq.Note},
		Actions:   []plugins.Kind{plugins.KindCommand},
		Schema:    configSchema(),
	}
}

// requiredData selects what Plan reads from the group.
const requiredData = zos.Structures | zos.Backups | zos.Connections | zos.DataSets | zos.Logs | zos.Archives | zos.Usage |
	zos.BSDS | zos.ArchiveCatalog | zos.Repository | zos.Messages | zos.Notes | zos.Applications | zos.FailureFacts

// Plan reads the group, checks whether each structure could be recovered now, and plans
// the backups. The plan for a stand-alone queue manager is empty, because it has no
// structures.
func (p Plugin) Plan(ctx context.Context, request plugins.Request, host plugins.Host) (plugins.Plan, error) {
	if !request.Target.Group {
		return plugins.Plan{Decision: recovery.Decision{Promise: request.Promise}}, ctx.Err()
	}
	host.Progress(0, 0, "reading the group "+request.Target.Name)
	target := request.Target
	target.Backup = backupMember(request) // so that its connected applications are queried
	group, err := zos.Read(ctx, host, target, requiredData)
	if err != nil {
		return plugins.Plan{}, err
	}
	host.Log().Debug("group read", "members", len(group.Members), "structures", len(group.Structures), "open", len(group.Open))
	pl := newPlanner(&group, request)
	sched := pl.buildSchedule()
	plan := plugins.Plan{
		Decision: recovery.Decision{Promise: request.Promise},
		Objects:  pl.objects(sched),
		Actions:  pl.actions(sched),
		Pictures: pl.charts(),
	}
	plan.Findings = append(plan.Findings, group.Open...)
	plan.Findings = append(plan.Findings, group.Failures()...)
	plan.Findings = append(plan.Findings, pl.findings(sched)...)
	host.Progress(1, 1, "planned")
	return plan, ctx.Err()
}
