package demo

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	simcli "github.com/mqhk/mqhk/cmd/mqhk/internal/cli/sim"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/cfbackup"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/smdsexpand"
)

//go:embed demo.hcl
var overviewConfiguration string

// overviewQueue is the queue that the overview damages and recovers. The workload never
// leaves it empty.
const overviewQueue = "ARCHIVE"

// runOverview runs the default demo: the agent runs every plugin on schedule, then each
// system fails and is recovered.
func (s *session) runOverview(ctx context.Context) error {
	for _, step := range []func(context.Context) error{s.createSystems, s.runAgent, s.recoverSystems} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// createSystems creates the simulated systems, their workloads and the configuration.
func (s *session) createSystems(ctx context.Context) error {
	err := s.Print(`mqhk demo: log housekeeping on three simulated IBM MQ systems

  ORDERS    IBM i   queue manager with journal receivers
  PAYMENTS  Linux   queue manager with a linear log
  QSG1      z/OS    queue-sharing group: applications on QM01 and QM02, backups on QMBK

The logs are real files. If mqhk deletes one that is needed, recovery fails.
`)
	if err != nil {
		return err
	}
	groupFlags := []string{"--log-size", "1MiB", "--active-logs", "20", "--dsblock", "32KiB", "--smds-primary", "2560KiB", "--smds-secondary", "1MiB"}
	if err := s.createEstate(ctx, demoZone, groupFlags...); err != nil {
		return err
	}
	// The smdsexpand plugin will turn expansion back on.
	if _, err := s.runQuietly(ctx, s.simArgs("mqsc", "QM01", "ALTER CFSTRUCT("+demoStructure+") DSEXPAND(NO)")...); err != nil {
		return err
	}
	return s.workDir.write(overviewConfiguration, configDir, "demo.hcl")
}

// runAgent runs the agent on the simulated clock and prints a line for each run.
func (s *session) runAgent(ctx context.Context) error {
	if err := s.printSection(fmt.Sprintf("The agent runs its schedule for %d nights of simulated time", s.nights)); err != nil {
		return err
	}
	zone, err := time.LoadLocation(demoZone)
	if err != nil {
		return err
	}
	until, err := simcli.ParseLocalTime(demoTime(s.nights, 10), zone)
	if err != nil {
		return err
	}
	if err := s.Print(formatRunLine("Time", "Target", "Plugin", "Result")); err != nil {
		return err
	}
	simulation := simcli.AgentSimulation{App: s.silentApp(), Estate: s.estate, Until: until, OnRun: s.printRun}
	for day := range s.nights {
		backupTime, err := simcli.ParseLocalTime(demoTime(day, 23), zone)
		if err != nil {
			return err
		}
		simulation.Jobs = append(simulation.Jobs, simcli.ExternalJob{At: backupTime, Run: func(ctx context.Context) error {
			if _, err := s.runQuietly(ctx, s.withConfig("note", "pageset-backup", demoGroup)...); err != nil {
				return err
			}
			return s.Print(formatRunLine(backupTime.Format(runTimeLayout), demoGroup, "-", "a site job backs up the page sets (mqhk note pageset-backup)"))
		}})
	}
	return simulation.Run(ctx)
}

const runTimeLayout = "Mon 15:04"

func formatRunLine(when, target, plugin, result string) string {
	return fmt.Sprintf("  %-9s  %-8s  %-10s  %s\n", when, target, plugin, result)
}

// printRun prints the result of a run and saves its report.
func (s *session) printRun(scheduled daemon.ScheduledRun, record record.Record) error {
	name := scheduled.At.Format("2006-01-02-1504-") + scheduled.Task.Policy.Tasks[0].Name + ".txt"
	var fullReport strings.Builder
	if err := report.Write(&fullReport, record, report.Options{Format: report.Text, Detail: report.Details}); err != nil {
		return err
	}
	if err := s.workDir.write(fullReport.String(), reportsDir, name); err != nil {
		return err
	}
	if err := CheckRun(record); err != nil {
		return fmt.Errorf("%w; see %s", err, s.workDir.path(reportsDir, name))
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
	if hasFinding(t, finding.FirstRun) {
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
		if a.Outcome != string(sdk.Done) {
			return fmt.Errorf("%s: %s %s: %s: %s", t.Name, a.Kind, a.Object, a.Outcome, a.Evidence)
		}
	}
	return nil
}

func hasFinding(t record.Target, code finding.Code) bool {
	return slices.ContainsFunc(t.Findings, func(f finding.Finding) bool { return f.Code == code })
}

// describeRun summarizes a run that passed [CheckRun] in one line.
func describeRun(record record.Record) string {
	t := record.Targets[0]
	if hasFinding(t, finding.FirstRun) {
		return "dry run: the first run on a target changes nothing"
	}
	switch t.Plugin {
	case cfbackup.Name:
		return describeBackups(t)
	case smdsexpand.Name:
		return describeDataSets(t)
	}
	totals := daemon.Summarize(record)
	noun := mq.Platform(t.Platform).SegmentNoun()
	kept := t.Totals.Segments
	// ReadBack holds the totals that were observed after the actions.
	if t.ReadBack != nil {
		kept = t.ReadBack.Segments
	}
	switch {
	case totals.CompletedDeletes == 0:
		return "nothing is eligible for deletion yet"
	case mq.Platform(t.Platform) == mq.ZOS:
		return fmt.Sprintf("deleted %s (%s) that no recovery needs", formatCount(totals.CompletedDeletes, "archive log"), formatMiB(totals.BytesFreed))
	case totals.Archived == totals.CompletedDeletes:
		return fmt.Sprintf("saved and deleted %s (%s); kept %d", formatCount(totals.CompletedDeletes, noun), formatMiB(totals.BytesFreed), kept)
	default:
		return fmt.Sprintf("deleted %s (%s); kept %d", formatCount(totals.CompletedDeletes, noun), formatMiB(totals.BytesFreed), kept)
	}
}

func formatMiB(n int64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }

// drill is a failure of one system and the description of its recovery.
type drill struct {
	target, title string
	failure       simcli.Failure
	needsRestore  string // the IBM message ID with which the first attempt must fail, if any
	steps         []string
}

// drills returns one drill per system.
func drills() []drill {
	return []drill{
		{ibmiManager, "(IBM i): queue " + overviewQueue + " is damaged", simcli.Damage(mq.IBMi, ibmiManager, overviewQueue), "",
			[]string{"RCRMQMOBJ re-creates it from the receivers that were kept"}},
		{linuxManager, "(Linux): queue " + overviewQueue + " is damaged", simcli.Damage(mq.Multiplatforms, linuxManager, overviewQueue), "AMQ6767",
			[]string{"rcrmqobj fails with AMQ6767: the policy moved older extents to the store", "mqhk archive restore brings them back", "rcrmqobj re-creates the queue"}},
		{demoGroup, "(z/OS): structure " + demoStructure + " fails and loses its shared queues", simcli.FailStructure(demoGroup, demoBackupMember, demoStructure), "",
			[]string{"RECOVER CFSTRUCT rebuilds it from the last backup and the logs of all members"}},
	}
}

// recoverSystems causes a failure on each system, recovers, and compares the messages.
func (s *session) recoverSystems(ctx context.Context) error {
	if err := s.printSection("Each system fails and is recovered"); err != nil {
		return err
	}
	for i, d := range drills() {
		// A blank line separates the drills.
		if err := s.Print(strings.Repeat("\n", min(i, 1)) + "  " + d.target + " " + d.title + "\n"); err != nil {
			return err
		}
		if err := s.runDrill(ctx, d); err != nil {
			return fmt.Errorf("recovering %s: %w", d.target, err)
		}
	}
	return nil
}

// runDrill causes the failure, recovers and verifies that no message was lost.
func (s *session) runDrill(ctx context.Context, d drill) error {
	result, err := d.failure.Run(ctx, s.silentApp(), s.estate)
	switch {
	case err != nil:
		return err
	case result.Err != nil:
		return result.Err
	case d.needsRestore == "" && result.FirstErr != nil:
		return fmt.Errorf("the recovery needed a restore: %w", result.FirstErr)
	case !strings.Contains(fmt.Sprint(result.FirstErr), d.needsRestore):
		return fmt.Errorf("the first attempt did not fail with %s", d.needsRestore)
	}
	if err := s.verifyRecovery(ctx, d.target, result.Before, "the recovery"); err != nil {
		return err
	}
	return s.Print(fmt.Sprintf("    %s\n    Verified: all %s persistent messages are back, with the same order and content\n",
		strings.Join(d.steps, "\n    "), humanize.Comma(result.Before.MessageCount())))
}

// silentApp returns an App for the overview's configuration that logs nothing.
func (s *session) silentApp() *cliutil.App {
	app := cliutil.NewApp(s.Build, s.Stdout, s.Stderr)
	app.ConfigPath, app.StateDir = s.workDir.path(configDir), s.workDir.path(stateDir)
	return app
}

// printOverviewSummary prints the result and where to find more.
func (s *session) printOverviewSummary() error {
	return s.Print(fmt.Sprintf(`
All recoveries were verified. The demo took %s.

  Policy        %s
  Full reports  %s
  Run history   %s
  Step by step  mqhk demo --verbose
`, s.elapsed(), s.workDir.path(configDir, "demo.hcl"), s.workDir.path(reportsDir), commandLine([]string{"history", "--state", s.workDir.path(stateDir)})))
}

func (s *session) elapsed() string {
	return formatCount(int(time.Since(s.started).Round(time.Second).Seconds()), "second")
}
