// Package cfbackup implements the plugin that backs up the coupling facility structures
// of a queue-sharing group. BACKUP CFSTRUCT writes the persistent messages of a structure,
// its image, to the log of one member. RECOVER CFSTRUCT restores the image and replays
// what all members have logged since. Package core/observe/zos defines the other terms.
//
// The plugin checks whether RECOVER CFSTRUCT would succeed now (readiness.go), plans the
// backups that fit into a member's active logs (schedule.go), and confirms them
// (confirm.go). It never plans RECOVER CFSTRUCT.
package cfbackup

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Name is the plugin's name in policies.
const Name = "cfbackup"

// Plugin is the cfbackup plugin. The zero value is ready to use.
type Plugin struct{ Version string }

var (
	_ sdk.Plugin    = Plugin{}
	_ sdk.Checker   = Plugin{}
	_ sdk.Confirmer = Plugin{}
)

// Describe implements [sdk.Plugin].
func (p Plugin) Describe() sdk.Description {
	return sdk.Description{
		Name:      Name,
		Version:   p.Version,
		Doc:       "Backs up the structures of a queue-sharing group and checks whether they could be recovered now.",
		Platforms: []mq.Platform{mq.ZOS},
		Languages: []mq.Language{mq.MQSC, mq.Job, mq.IDCAMS, mq.DB2, mq.Syslog, mq.Note},
		Actions:   []sdk.Kind{sdk.KindCommand},
		Schema:    configSchema(),
		BacksUp:   true,

		ReportsRecovery: true,
	}
}

const requiredData = zos.Structures | zos.Backups | zos.Connections | zos.DataSets | zos.Logs | zos.Archives | zos.Usage |
	zos.BSDS | zos.ArchiveCatalog | zos.Repository | zos.Messages | zos.Notes | zos.Applications | zos.FailureData

// Plan implements [sdk.Plugin]. The plan for a stand-alone queue manager is empty, because
// it has no structures.
func (Plugin) Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	if !request.Target.Group {
		return sdk.Plan{Decision: recovery.Decision{Rule: request.Retention}}, ctx.Err()
	}
	host.Progress("reading the group " + request.Target.Name)
	if member := request.Config.String(sdk.SettingBackupQueueManager); member != "" {
		request.Target.Backup = strings.ToUpper(member)
	}
	group, err := zos.Read(ctx, host, request.Target, requiredData)
	if err != nil {
		return sdk.Plan{}, err
	}
	pl := newPlanner(&group, request)
	plan := sdk.Plan{
		Decision: recovery.Decision{Rule: request.Retention},
		Objects:  pl.objects(),
		Gauges:   gauges,
		Actions:  pl.actions(),
		Findings: slices.Concat(group.Findings, group.Failures(), pl.findings()),
	}
	host.Progress("planned")
	return plan, ctx.Err()
}

// planner holds an observed group and the decisions about it.
type planner struct {
	group  *zos.Group
	target mq.Target
	config schema.Value
	round  int
	logs   *logmap.Group

	readiness  map[string]readiness // by name; omits structures that are not recoverable or unused
	members    []candidate          // the backup member, then the fallbacks
	structures []structurePlan      // those to back up first, the most urgent first
}

func newPlanner(group *zos.Group, request sdk.Request) *planner {
	pl := &planner{group: group, target: request.Target, config: request.Config, round: request.Round, logs: logmap.NewGroup(group)}
	pl.checkReadiness()
	pl.findCandidates()
	pl.schedule()
	return pl
}

// age returns the least age of one of MQ's local timestamps, which decides about alarms. It returns
// false if the current time is unknown or the timestamp is in the future.
func (pl *planner) age(s mq.Timestamp) (time.Duration, bool) {
	earliest, latest := pl.group.Bounds(s)
	if age, ok := pl.since(latest); ok {
		return age, true
	}
	return pl.since(earliest)
}

// greatestAge is like age, but takes the earlier reading of a time in the repeated hour. It decides
// whether a backup is due.
func (pl *planner) greatestAge(s mq.Timestamp) (time.Duration, bool) {
	earliest, _ := pl.group.Bounds(s)
	return pl.since(earliest)
}

func (pl *planner) since(t time.Time) (time.Duration, bool) {
	const maxClockSkew = 2 * time.Minute
	if t.IsZero() {
		return 0, false
	}
	age := pl.group.Observed.Sub(t)
	return max(age, 0), age >= -maxClockSkew
}
