// Package cfbackup looks after the backups of coupling facility structures of a
// queue-sharing group. It only plans: core/observe/zos learns the facts, and this
// package says from them
//
//   - whether RECOVER CFSTRUCT would work right now, and why not (readiness.go):
//     that is what a backup is for;
//   - which structures are backed up next, on which member, and whether its log
//     has room for the images (choice.go, place.go, size.go);
//   - what became of a backup (confirm.go): that BACKUP CFSTRUCT was accepted
//     (CSQ9022I) says nothing of it.
//
// RECOVER CFSTRUCT itself is never planned. What it would read and cost is told.
package cfbackup

import (
	"context"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// Name is the plugin as tasks name it.
const Name = "cfbackup"

// Plugin is the cfbackup plugin. The zero value is ready.
type Plugin struct{ Version string }

var (
	_ plugins.Plugin    = Plugin{}
	_ plugins.Checker   = Plugin{}
	_ plugins.Confirmer = Plugin{}
)

// Describe says what the plugin needs and what it may plan.
func (p Plugin) Describe() plugins.Description {
	return plugins.Description{
		Name:      Name,
		Version:   p.Version,
		Doc:       "Says whether the structures of a queue-sharing group could be recovered now, and backs them up.",
		Platforms: []mq.Platform{mq.ZOS},
		Languages: []mq.Language{mq.MQSC, mq.Job, mq.IDCAMS, mq.DB2, mq.Syslog, mq.Note},
		Actions:   []plugins.Kind{plugins.KindCommand},
		Schema:    settings(),
	}
}

// wanted are the facts that a plan is made from.
const wanted = zos.Structures | zos.Backups | zos.Connections | zos.DataSets | zos.Logs | zos.Archives | zos.Usage |
	zos.BSDS | zos.ArchiveCatalog | zos.Repository | zos.Messages | zos.Notes | zos.Applications | zos.FailureFacts

// Plan reads the group, says of each structure whether it could be recovered now,
// and orders the backups. A single queue manager has no structures.
func (p Plugin) Plan(ctx context.Context, request plugins.Request, host plugins.Host) (plugins.Plan, error) {
	if !request.Target.Group {
		return plugins.Plan{Decision: recovery.Decision{Promise: request.Promise}}, ctx.Err()
	}
	host.Progress(0, 0, "reading the group "+request.Target.Name)
	target := request.Target
	target.Backup = takerOf(request) // who it is asks for its applications
	group, err := zos.Read(ctx, host, target, wanted)
	if err != nil {
		return plugins.Plan{}, err
	}
	host.Log().Debug("group read", "members", len(group.Members), "structures", len(group.Structures), "open", len(group.Open))
	v := newView(&group, request)
	choice := v.choose()
	plan := plugins.Plan{
		Decision: recovery.Decision{Promise: request.Promise},
		Objects:  v.objects(choice),
		Actions:  v.actions(choice),
		Pictures: v.pictures(),
	}
	plan.Findings = append(plan.Findings, group.Open...)
	plan.Findings = append(plan.Findings, group.Failures()...)
	plan.Findings = append(plan.Findings, v.findings(choice)...)
	host.Progress(1, 1, "planned")
	return plan, ctx.Err()
}
