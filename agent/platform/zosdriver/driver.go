// Package zosdriver is the platform driver for queue-sharing groups and stand-alone
// queue managers on z/OS. Its segments are archive log data sets.
//
// A log position is an RBA (relative byte address) in the log of one member of a group. An
// LRSN (log record sequence number) orders the log records of all members. Page sets are a
// member's data files.
package zosdriver

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/secondopinion"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// Driver implements [platform.Driver] and [platform.Tracker].
type Driver struct{ platform.OpaqueComparer }

var _ platform.Tracker = Driver{}

var optIns = map[sdk.Kind]string{
	sdk.KindDelete:  policies.AllowDeleteArchiveLogs,
	sdk.KindArchive: policies.AllowMigrateArchiveLogs,
}

var movesPoints = []classify.Verb{"BACKUP CFSTRUCT", "ARCHIVE LOG"}

// Traits implements [platform.Driver].
func (Driver) Traits() platform.Traits {
	return platform.Traits{
		Migrates:           true,
		QueuesJobs:         true,
		OptIns:             optIns,
		ReadsLogOnDemand:   true,
		StablePositions:    true,
		ShippedLogsAreKept: true,
		MovesPoints:        movesPoints,
	}
}

// Condition implements [platform.Driver].
func (Driver) Condition(ctx context.Context, querier mq.Querier, target mq.Target, request observe.ConditionRequest) (observe.Condition, error) {
	return zos.ReadCondition(ctx, querier, target, request)
}

// Observe reads the archive logs of all members of a queue-sharing group, or of a
// stand-alone queue manager.
func (Driver) Observe(ctx context.Context, querier mq.Querier, target mq.Target, retention platform.Retention) (platform.Snapshot, error) {
	group, err := zos.Read(ctx, querier, target, archives.RequiredData|zos.FailureData)
	if err != nil {
		return platform.Snapshot{}, err
	}
	logs := newGroupLogs(&group, archives.Build)
	dataSets := map[recovery.SegmentID]*archives.DataSet{}
	snapshot := platform.Snapshot{Decider: logs.decide, AfterBackups: newGroupLogs(&group, archives.BuildAfterBackups).decideOneRun}
	snapshot.SecondOpinion = secondopinion.ZOS()
	snapshot.Info = func(id recovery.SegmentID) platform.SegmentInfo {
		d := dataSets[id]
		if d == nil {
			return platform.SegmentInfo{}
		}
		return platform.SegmentInfo{LogCopy: d.Copy, Migrated: d.Migrated}
	}
	for _, log := range logs.facts(retention).Logs {
		snapshot.Inventories = append(snapshot.Inventories, log.Inventory)
		for i := range log.Inventory.Segments {
			dataSets[log.Inventory.Segments[i].ID] = log.DataSet(i)
		}
	}
	return snapshot, nil
}

// groupLogs holds one observation of a group and evaluates it for several tasks. The log
// ranges that a task requires depend on its strategy and on the number of page set
// backups that it keeps, so the results are cached for each combination.
type groupLogs struct {
	group *zos.Group
	build func(*zos.Group, archives.Rules) archives.Facts
	cache map[archives.Rules]archives.Facts
}

func newGroupLogs(group *zos.Group, build func(*zos.Group, archives.Rules) archives.Facts) *groupLogs {
	return &groupLogs{group: group, build: build, cache: map[archives.Rules]archives.Facts{}}
}

// facts returns each member's archive logs, with the log ranges that the task requires.
func (g *groupLogs) facts(retention platform.Retention) archives.Facts {
	rules := archives.RulesFor(retention.Rule, retention.Generations)
	facts, ok := g.cache[rules]
	if !ok {
		facts = g.build(g.group, rules)
		g.cache[rules] = facts
	}
	return facts
}

// decide returns a verdict for each archive log under a task's retention. If task.Migrate
// is set, the verdicts say which logs may be migrated (moved to secondary storage);
// otherwise, which may be deleted. In the second case, a strategy that only migrates
// archive logs permits no deletion.
func (g *groupLogs) decide(retention platform.Retention) recovery.Decision {
	if retention.Migrate {
		return g.facts(retention).Decide(g.group, retention.Rule, archives.Migrate)
	}
	decision := g.facts(retention).Decide(g.group, retention.Rule, archives.Delete)
	if archives.OperationFor(retention.Rule.Strategy) == archives.Delete {
		return decision
	}
	for _, m := range decision.Managers {
		for i, verdict := range m.Verdicts {
			if verdict.Kind.Deletes() {
				m.Verdicts[i] = recovery.Verdict{Kind: recovery.Keep, Reason: verdict.Reason, Explanation: "this strategy migrates archive logs and does not delete them"}
			}
		}
	}
	return decision
}

// decideOneRun returns what one run of a task removes; see [platform.Snapshot.AfterBackups].
func (g *groupLogs) decideOneRun(retentions []platform.Retention, deleteCopy int) recovery.Decision {
	own := retentions[0]
	own.Migrate = archives.OperationFor(own.Rule.Strategy) == archives.Migrate
	decision := g.decide(own)
	maxDeletes := own.Rule.MaxDeletes
	var others []recovery.Decision
	for _, other := range retentions[1:] {
		other.Migrate = own.Migrate
		others = append(others, g.decide(other))
		if limit := other.Rule.MaxDeletes; limit > 0 && (maxDeletes == 0 || limit < maxDeletes) {
			maxDeletes = limit
		}
	}
	g.facts(own).LimitToOneRun(&decision, deleteCopy, maxDeletes)

	guard := recovery.GuardFor(append(others, decision)...)
	for _, m := range decision.Managers {
		for i, s := range m.Inventory.Segments {
			switch {
			case !m.Verdicts[i].Kind.Deletes():
			case guard.Allow(s.ID, s.Fingerprint) != nil:
				m.Verdicts[i].Kind = recovery.Defer
			case own.Migrate:
				m.Verdicts[i].Kind = recovery.Archive
			}
		}
	}
	return decision
}

// Commands returns the command that deletes an archive log (IDCAMS DELETE), or that has
// the storage manager migrate it (HMIGRATE).
func (Driver) Commands(action sdk.Action, _ bool, _ connect.Store) ([]sdk.Command, error) {
	var c sdk.Command
	var err error
	switch action.Kind {
	case sdk.KindDelete:
		c, err = deleteDataSetCommand(action.Segment, slices.Contains(action.Items, sdk.ItemMigrated))
	case sdk.KindArchive:
		c, err = migrateDataSetCommand(action.Segment)
	default:
		err = fmt.Errorf("%s %s: z/OS has no command for this action", action.Kind, action.Object)
	}
	if err != nil {
		return nil, err
	}
	return []sdk.Command{c}, nil
}

// RestoreCommands always fails, because mqhk does not copy z/OS archive logs to its
// stores.
func (Driver) RestoreCommands(id recovery.SegmentID, _ connect.Store) ([]sdk.Command, error) {
	return nil, fmt.Errorf("restoring %s: %w", id, connect.ErrNoStores)
}

// InProgress reports whether the coupling facility structure that a BACKUP CFSTRUCT
// command names is still being backed up. It cannot tell for other commands.
func (Driver) InProgress(ctx context.Context, querier mq.Querier, target mq.Target, c sdk.Command) (running, known bool) {
	command, err := mqsc.ParseCommand(c.Text)
	if err != nil || !strings.EqualFold(command.Verb, "BACKUP") {
		return false, false
	}
	names, _ := command.Get("CFSTRUCT")
	group, err := zos.Read(ctx, querier, target, zos.Structures|zos.Backups)
	if err != nil || len(names) != 1 {
		return false, false
	}
	s, ok := group.Structure(strings.ToUpper(names[0]))
	if !ok || !s.Backup.Known || s.Status == "" {
		return false, false
	}
	return s.IsInBackup(), true
}

// CheckScope returns an error unless the command is an MQSC command that will run only on
// c.QueueManager. A CMDSCOPE parameter forwards a command to the members that it names,
// so it must not name any other. A command that writes to a member's log must name that
// member, because a connection to the group can reach any member.
func (Driver) CheckScope(target mq.Target, _ string, c sdk.Command) error {
	if c.Language != mq.MQSC {
		return fmt.Errorf("only MQSC commands can be sent to z/OS, not %s", c.Language)
	}
	command, err := mqsc.ParseCommand(c.Text)
	if err != nil {
		return err
	}
	scope := ""
	if values, isSet := command.Get("CMDSCOPE"); isSet {
		scope = strings.TrimSpace(strings.Join(values, ","))
	}
	switch {
	case scope == "*":
		return fmt.Errorf("%s %s: CMDSCOPE(*) sends it to every member", command.Verb, command.Object())
	case scope != "" && !target.Owns(scope):
		return fmt.Errorf("%s %s: CMDSCOPE(%s) names a queue manager outside %s", command.Verb, command.Object(), scope, target.Name)
	case scope != "" && scope != c.QueueManager:
		return fmt.Errorf("%s %s: CMDSCOPE(%s) does not match the command's queue manager %s", command.Verb, command.Object(), scope, c.QueueManager)
	case scope == "" && target.Group && c.QueueManager == target.Name && writesLog(command):
		return fmt.Errorf("%s %s: CMDSCOPE must name the member of %s that runs it", command.Verb, command.Object(), target.Name)
	}
	return nil
}

// writesLog reports whether a command fills (BACKUP CFSTRUCT) or switches (ARCHIVE LOG,
// abbreviated ARC) the log of the member that runs it.
func writesLog(c mqsc.Command) bool {
	verb := strings.ToUpper(c.Verb)
	return verb == "BACKUP" || strings.HasPrefix(verb, "ARC")
}

// ParseSegment converts a data set name to upper case.
func (Driver) ParseSegment(name string) (string, error) { return strings.ToUpper(name), nil }

// ParseRange converts a data set name, or a range of names A..B, to upper case.
func (Driver) ParseRange(text string) (string, error) { return strings.ToUpper(text), nil }
