package demo

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/history"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/simcmd"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/cfbackup"
	"github.com/mqhk/mqhk/plugins/configbackup"
	"github.com/mqhk/mqhk/plugins/diagnostics"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/smdsexpand"
)

const (
	nights        = 3
	runTimeLayout = "Mon 15:04"
)

// runAgent runs the agent on the simulated clock and prints a line for each run.
func (s *session) runAgent(ctx context.Context) error {
	zone, err := time.LoadLocation(demoZone)
	if err != nil {
		return err
	}
	title := fmt.Sprintf("1. The agent runs its schedule for %d nights of simulated time", nights)
	if err := s.Print(heading(title) + formatRunLine("Time", "Target", "Plugin", "Result")); err != nil {
		return err
	}
	simulation := simcmd.AgentSimulation{App: s.silentApp(), Estate: s.estate, Until: localTime(nights, 10, zone), OnRun: s.printRun}
	simulation.SkipRechecks = true // they would only repeat lines
	for day := range nights {
		at := localTime(day, 23, zone)
		simulation.Jobs = append(simulation.Jobs, simcmd.ExternalJob{At: at, Run: func(ctx context.Context) error {
			if err := s.run(ctx, []string{"note", "pageset-backup", demoGroup, "--config", s.path(configDir), "--state", s.path(stateDir)}); err != nil {
				return err
			}
			return s.Print(formatRunLine(at.Format(runTimeLayout), demoGroup, "-", "a site job backs up the page sets (mqhk note pageset-backup)"))
		}})
	}
	changed := localTime(nights-1, 15, zone)
	simulation.Jobs = slices.Insert(simulation.Jobs, nights-1, simcmd.ExternalJob{At: changed, Run: func(ctx context.Context) error {
		if err := s.run(ctx, s.simArgs("mqsc", linuxManager, "ALTER QLOCAL(ARCHIVE) MAXDEPTH(90000)")); err != nil {
			return err
		}
		return s.Print(formatRunLine(changed.Format(runTimeLayout), linuxManager, "-", "an administrator alters a queue"))
	}})
	return simulation.Run(ctx)
}

func formatRunLine(when, target, plugin, result string) string {
	return fmt.Sprintf("  %-9s  %-8s  %-12s  %s\n", when, target, plugin, result)
}

// printRun prints the result of a run and saves its report.
func (s *session) printRun(scheduled daemon.ScheduledRun, record record.Record) error {
	name := scheduled.At.Format("2006-01-02-1504-") + scheduled.Task.Policy.Tasks[0].Name + ".txt"
	var fullReport strings.Builder
	if err := report.Write(&fullReport, record, report.Options{Format: report.Text, Verbose: true}); err != nil {
		return err
	}
	if err := s.write(fullReport.String(), reportsDir, name); err != nil {
		return err
	}
	if err := CheckRun(record); err != nil {
		return fmt.Errorf("%w; see %s", err, s.path(reportsDir, name))
	}
	t := record.Targets[0]
	return s.Print(formatRunLine(scheduled.At.Format(runTimeLayout), t.Name, t.Plugin, describeRun(record)))
}

// CheckRun returns an error unless a run on one target completed all its actions
// without a critical finding, or was the mandatory first dry run.
func CheckRun(record record.Record) error {
	if len(record.Targets) != 1 {
		return fmt.Errorf("the run covered %d targets instead of one", len(record.Targets))
	}
	t := record.Targets[0]
	if t.Error != "" {
		return fmt.Errorf("%s: %s", t.Name, t.Error)
	}
	if finding.Has(t.Findings, finding.FirstRun) {
		return nil
	}
	for _, f := range t.Findings {
		// A full data set is tolerated, because the random workload can fill one between
		// two runs.
		if f.Severity == finding.Critical && f.Code != finding.DataSetFull {
			return fmt.Errorf("%s: %s: %s", t.Name, f.Code, f.Message)
		}
	}
	for _, a := range t.Actions {
		if a.Outcome != sdk.Done {
			return fmt.Errorf("%s: %s %s: %s: %s", t.Name, a.Kind, a.Object, a.Outcome, a.Evidence)
		}
	}
	return nil
}

// describeRun summarizes a run that passed [CheckRun] in one line.
func describeRun(record record.Record) string {
	t := record.Targets[0]
	if finding.Has(t.Findings, finding.FirstRun) {
		return "dry run: the first run on a target changes nothing"
	}
	switch t.Plugin {
	case cfbackup.Name:
		return describeBackups(t)
	case smdsexpand.Name:
		return describeDataSets(t)
	case diagnostics.Name:
		if count, _ := t.CountFiles(sdk.KindDeleteFile, sdk.Done); count > 0 {
			return fmt.Sprintf("saved and deleted %s; kept the first FDC of each probe", humanize.Count(count, "old file"))
		}
		return "no FDC or trace file is old enough to delete"
	case configbackup.Name:
		last := t.Objects[len(t.Objects)-1] // a change, if there is one
		if last.Kind == "change" {
			return "saved a change to " + last.Name + ": " + last.Reason
		}
		return last.Reason
	}
	totals := history.CountActions(record)
	noun := mq.Platform(t.Platform).SegmentNoun()
	_, kept := t.LogSize()
	switch {
	case totals.DeletedSegments() == 0:
		return "nothing is eligible for deletion yet"
	case mq.Platform(t.Platform) == mq.ZOS:
		return fmt.Sprintf("deleted %s (%s) with their BSDS copies", humanize.Count(countDeletedLogs(t), "archive log"), formatMiB(totals.BytesFreed))
	case totals.Archived == totals.DeletedSegments():
		return fmt.Sprintf("saved and deleted %s (%s); kept %d", humanize.Count(totals.DeletedSegments(), noun), formatMiB(totals.BytesFreed), kept)
	default:
		return fmt.Sprintf("deleted %s (%s); kept %d", humanize.Count(totals.DeletedSegments(), noun), formatMiB(totals.BytesFreed), kept)
	}
}

func countDeletedLogs(t record.Target) (count int) {
	for _, s := range t.Segments {
		if s.Result.IsDeleted() && s.State != recovery.BSDSCopy.String() {
			count++
		}
	}
	return count
}

func formatMiB(n int64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }

// describeBackups summarizes a run of the cfbackup plugin, which backs up structures.
func describeBackups(t record.Target) string {
	var structures, members []string
	for _, a := range t.Actions {
		if strings.HasPrefix(a.Command, "BACKUP CFSTRUCT") {
			structures = append(structures, a.Object)
			members = append(members, a.QueueManager)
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
	text := "no shared message data sets"
	highestPercent := -1
	hasCommands := slices.ContainsFunc(t.Actions, func(a record.Action) bool { return a.Kind == sdk.KindCommand })
	for _, o := range t.Objects {
		usedPercent, err := strconv.Atoi(o.Attributes["used_percent"])
		actionIndex := slices.IndexFunc(t.Actions, func(a record.Action) bool {
			return a.Kind == sdk.KindCommand && a.Object == o.Name+"/"+o.Owner
		})
		// Skip a data set that is not the fullest so far, or that the run left unchanged
		// while it changed others.
		if err != nil || usedPercent <= highestPercent || hasCommands && actionIndex < 0 {
			continue
		}
		highestPercent = usedPercent
		text = fmt.Sprintf("SMDS of %s is %d%% full", o.Owner, usedPercent)
		if extents, _ := strconv.Atoi(o.Attributes["extents"]); extents > 1 {
			text += fmt.Sprintf(" and has grown to %d extents", extents)
		}
		if hasCommands {
			command := t.Actions[actionIndex].Command
			text += "; set " + command[strings.LastIndex(command, " ")+1:] // the last word is the new setting, such as DSEXPAND(YES)
		}
	}
	if finding.Has(t.Findings, finding.DataSetFull) {
		text += "; alarm: an SMDS was full"
	}
	return text
}
