// Package cfbackup implements the plugin that backs up the coupling facility structures
// of a queue-sharing group. A structure holds the messages of shared queues. BACKUP
// CFSTRUCT copies its persistent messages to the log of one member (queue manager) of the
// group; this copy is called the image. RECOVER CFSTRUCT restores the image and then
// replays what the members have logged since.
//
// From the data that core/observe/zos collects, the plugin determines
//
//   - whether RECOVER CFSTRUCT would succeed now, and if not, why (readiness.go);
//   - which structures to back up, on which member, and whether that member's active logs
//     have space for the images (schedule.go, member.go, size.go);
//   - whether a backup has completed (confirm.go). MQ's reply to the command (CSQ9022I)
//     only shows that the command was accepted.
//
// The plugin never plans RECOVER CFSTRUCT. It only reports the logs and time that a
// recovery would need.
package cfbackup

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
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
	}
}

// requiredData selects what Plan reads from the group.
const requiredData = zos.Structures | zos.Backups | zos.Connections | zos.DataSets | zos.Logs | zos.Archives | zos.Usage |
	zos.BSDS | zos.ArchiveCatalog | zos.Repository | zos.Messages | zos.Notes | zos.Applications | zos.FailureData

// Plan reads the group, checks whether each structure could be recovered now, and plans
// the backups. The plan for a stand-alone queue manager is empty, because it has no
// structures.
func (p Plugin) Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	if !request.Target.Group {
		return sdk.Plan{Decision: recovery.Decision{Rule: request.Retention}}, ctx.Err()
	}
	host.Progress(0, 0, "reading the group "+request.Target.Name)
	target := request.Target
	target.Backup = backupMember(request) // zos.Read also lists the applications that are connected to the backup member, the member on which the backups are to run.
	group, err := zos.Read(ctx, host, target, requiredData)
	if err != nil {
		return sdk.Plan{}, err
	}
	host.Log().Debug("group read", "members", len(group.Members), "structures", len(group.Structures), "open", len(group.Findings))
	pl := newPlanner(&group, request)
	sched := pl.buildSchedule()
	plan := sdk.Plan{
		Decision: recovery.Decision{Rule: request.Retention},
		Objects:  pl.objects(sched),
		Actions:  pl.actions(sched),
		Charts:   pl.charts(),
	}
	plan.Findings = append(plan.Findings, group.Findings...)
	plan.Findings = append(plan.Findings, group.Failures()...)
	plan.Findings = append(plan.Findings, pl.findings(sched)...)
	host.Progress(1, 1, "planned")
	return plan, ctx.Err()
}

// planner holds the observed group and the request for one plan.
type planner struct {
	group   *zos.Group
	request sdk.Request
	clock   clock
	// readiness holds, by structure name, whether a recovery would succeed now. It omits
	// structures that are defined as not recoverable.
	readiness map[string]readiness
}

func newPlanner(group *zos.Group, request sdk.Request) planner {
	pl := planner{group: group, request: request, clock: newClock(group.Observed, request.Target.Zone), readiness: map[string]readiness{}}
	checker := newReadinessChecker(group, pl.clock, checkOptions{
		interval:     request.Config.Duration("interval"),
		stuckAfter:   request.Config.Duration("stuck_after"),
		recoveryRate: request.Config.Int("recovery_rate"),
	})
	for _, s := range group.Structures {
		if isRecoverable, known := s.Recoverable(); isRecoverable || !known {
			pl.readiness[s.Name] = checker.check(s)
		}
	}
	return pl
}

// clock converts the local timestamps that MQ prints. It holds the time at which the
// group was observed and the group's time zone. All members of a group use the same
// clock.
type clock struct {
	now  time.Time // zero if unknown
	zone *time.Location
}

// newClock returns a clock for the named time zone. If the name is empty or invalid, the
// clock uses the location of now.
func newClock(now time.Time, zone string) clock {
	c := clock{now, now.Location()}
	if zone != "" {
		if found, err := time.LoadLocation(zone); err == nil {
			c.zone = found
		}
	}
	return c
}

// toTime converts a local timestamp to a time, or zero if that is not possible.
func (c clock) toTime(s mq.Timestamp) time.Time {
	if c.now.IsZero() {
		return time.Time{}
	}
	return zos.StampTime(s, c.zone)
}

// maxClockSkew is the tolerated difference between the group's clock and the clock that
// recorded the observation time.
const maxClockSkew = 2 * time.Minute

// age returns the age of a local timestamp. It returns false if the observation time is
// unknown or the timestamp is in the future.
func (c clock) age(s mq.Timestamp) (time.Duration, bool) {
	t := c.toTime(s)
	if t.IsZero() {
		return 0, false
	}
	age := c.now.Sub(t)
	return max(age, 0), age >= -maxClockSkew
}

// toTimestamp converts a time to the group's local time.
func (c clock) toTimestamp(at time.Time) mq.Timestamp { return mq.LocalTimestamp(at.In(c.zone)) }
