package demo

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/workload"
	simzos "github.com/mqhk/mqhk/core/sim/zos"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file holds the z/OS parts of the demo. A queue-sharing group is a set of queue
// managers (members) that keep shared queues in a structure. Large messages go to each
// member's shared message data set (SMDS). RECOVER CFSTRUCT rebuilds a failed structure
// from its backup and the members' logs.

// The demo's queue-sharing group, the member that takes its backups, the structure that
// the demo fails, the workload profile, and the command that recovers the structure.
const (
	demoGroup               = "QSG1"
	demoBackupMember        = "QMBK"
	demoStructure           = simzos.DefaultStructure
	demoGroupProfile        = "documents"
	recoverStructureCommand = "RECOVER CFSTRUCT(" + demoStructure + ")"
)

// initGroupArgs returns the mqhk arguments that create the queue-sharing group.
func (s *session) initGroupArgs(flags ...string) []string {
	return append(s.simArgs("init", demoGroup, "--platform", "zos", "--members", "QM01,QM02", "--backup-member", demoBackupMember), flags...)
}

// startGroupWorkload starts a workload of large messages whose backlog grows by
// 2 MB on the first day and levels off at about 10 MB.
func startGroupWorkload(e *sim.Estate, seed uint64) error {
	profile, err := workload.BundledProfile(demoGroupProfile)
	if err != nil {
		return err
	}
	profile.Messages.Persistent = 100 // per day
	// Send three quarters of the messages to the first queue. Those on the second queue
	// wait for days and form the backlog.
	profile.Queues[0].Share, profile.Queues[1].Share = 3, 1
	profile.Queues[1].MeanWait = workload.Duration(120 * time.Hour)
	profile.Sizes.Max, profile.UnitSize.Max = 90_000, 1 // bytes per message; messages per unit of work
	return e.SetWorkload(demoGroup, profile, seed)
}

// describeBackups summarizes a run of the cfbackup plugin, which backs up structures.
func describeBackups(t record.Target) string {
	var structures, members []string
	for _, a := range t.Actions {
		if strings.HasPrefix(a.Command, "BACKUP CFSTRUCT") {
			structures, members = append(structures, a.Object), append(members, a.QueueManager)
		}
	}
	if len(structures) == 0 {
		return "no backup was taken; see the report"
	}
	slices.Sort(structures)
	return fmt.Sprintf("backed up structures %s on %s", strings.Join(structures, " and "), strings.Join(slices.Compact(members), " and "))
}

// describeDataSets summarizes a run of the smdsexpand plugin in one line. It describes
// the fullest SMDS or, if the run changed any, the fullest of the changed ones.
func describeDataSets(t record.Target) string {
	text, highestPercent := "no shared message data sets", -1
	hasCommands := slices.ContainsFunc(t.Actions, func(a record.Action) bool { return a.Kind == string(sdk.KindCommand) })
	for _, o := range t.Objects {
		usedPercent, err := strconv.Atoi(o.Attributes["used_percent"])
		actionIndex := slices.IndexFunc(t.Actions, func(a record.Action) bool {
			return a.Kind == string(sdk.KindCommand) && a.Object == o.Name+"/"+o.Owner
		})
		// Skip a data set that is not the fullest so far, or that the run left unchanged
		// while it changed others.
		if err != nil || usedPercent <= highestPercent || hasCommands && actionIndex < 0 {
			continue
		}
		highestPercent, text = usedPercent, fmt.Sprintf("SMDS of %s is %d%% full", o.Owner, usedPercent)
		if extents, _ := strconv.Atoi(o.Attributes["extents"]); extents > 1 {
			text += fmt.Sprintf(" and has grown to %d extents", extents)
		}
		if hasCommands {
			command := t.Actions[actionIndex].Command
			text += "; set " + command[strings.LastIndex(command, " ")+1:] // the last word is the new setting, such as DSEXPAND(YES)
		}
	}
	if hasFinding(t, finding.DataSetFull) {
		text += "; alert: an SMDS was full"
	}
	return text
}

// runZOSWalkthrough creates the group, lets mqhk back up its structures, and then fails
// and recovers one structure.
func (s *session) runZOSWalkthrough(ctx context.Context) error {
	if err := s.printSection("A queue-sharing group on z/OS: structure backup and recovery"); err != nil {
		return err
	}
	if _, err := s.runAndShow(ctx, 0, firstLine, s.initGroupArgs("--configure", "--config", s.workDir.path(zosConfigDir))...); err != nil {
		return err
	}
	for _, step := range []struct {
		args        []string
		wantStatus  int
		filter      outputFilter
		explanation string
	}{
		{s.simArgs("workload", demoGroup, demoGroupProfile, "--seed", fmt.Sprint(s.seed)), 0, abridged, ""},
		{s.simArgs("advance", "3h"), 0, firstLine, ""},
		{s.withZOSConfig("note", "pageset-backup", demoGroup), 0, silent, ""},
		{s.withZOSConfig("run", "--policy", "conservative"), cliutil.ExitCritical, unabridged, "The dry run reports that the structures have never been backed up."},
		{s.withZOSConfig("run", "--policy", "conservative", "--apply"), 0, firstLine, "The structures were backed up on the dedicated member."},
		{s.simArgs("mqsc", "QM01", "DISPLAY CFSTATUS("+demoStructure+") TYPE(BACKUP)"), 0, unabridged, ""},
		{s.simArgs("advance", "1h"), 0, firstLine, ""},
	} {
		_, err := s.runAndShow(ctx, step.wantStatus, step.filter, step.args...)
		if err == nil && step.explanation != "" {
			err = s.explain("%s", step.explanation)
		}
		if err != nil {
			return err
		}
	}
	before, err := s.takeSnapshot(ctx, demoGroup)
	if err != nil {
		return err
	}
	for _, args := range [][]string{s.simArgs("fault", demoGroup, "fail-structure", demoStructure), s.simArgs("mqsc", demoBackupMember, recoverStructureCommand)} {
		if _, err := s.runAndShow(ctx, 0, abridged, args...); err != nil {
			return err
		}
	}
	return s.verifyAndPrint(ctx, demoGroup, before, "the failure", "RECOVER")
}

// withZOSConfig adds the walkthrough's z/OS configuration and state directories to a
// command line.
func (s *session) withZOSConfig(args ...string) []string {
	return slices.Concat(args, []string{"--config", s.workDir.path(zosConfigDir), "--state", s.workDir.path(stateDir)})
}
