package demo

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	simcli "github.com/mqhk/mqhk/cmd/mqhk/internal/cli/sim"
	"github.com/mqhk/mqhk/core/sim"
)

// This file holds the IBM i part of the walkthrough and the steps that all parts share.
// On IBM i the log is a journal, whose files are called receivers, and commands are
// written in CL (control language). A media image is a copy of a queue in the log, from
// which a damaged queue can be re-created. The estate is the directory of the simulated
// systems.
//
// Most steps call runAndShow, which prints an mqhk command and runs it. Its arguments are
// the expected exit status, how much of the output to show (such as firstLine, abridged
// or silent), and the command line.

// The IBM i queue manager and its journal, the Monday on which the demo starts, and the
// demo's time zone.
const (
	ibmiManager   = "ORDERS"
	demoJournal   = "QMORDERS/AMQAJRN"
	demoStartDate = "2026-01-05"
	demoZone      = "Europe/Berlin"
)

// IBM i (CL) commands used in the walkthrough.
const (
	changeReceivers = "CHGJRN JRN(" + demoJournal + ") JRNRCV(*GEN)"                                   // starts a new journal receiver
	recordImages    = "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(" + ibmiManager + ") DSPJRNDTA(*YES)" // writes a copy of every object to the journal
	startManager    = "STRMQM MQMNAME(" + ibmiManager + ")"
)

// ibmiConfiguration is the walkthrough's configuration for IBM i. It uses the bundled
// policies.
const ibmiConfiguration = `# The demo's IBM i configuration. It uses the bundled policies; see
# mqhk policy list

queue_manager "ORDERS" {
  platform = "ibmi"
  zone     = "Europe/Berlin"

  connection "sim" {
    estate = "../estate"
  }
}

# Receivers are saved to save files in a library, then copied to a directory.
store "vault" {
  kind    = "savf"
  library = "MQVAULT"
  path    = "../vault"

  # Do not use on a real system: a disk failure would destroy the copies too.
  same_filesystem = true
}
`

// runWalkthrough runs the step-by-step demo that --verbose selects.
func (s *session) runWalkthrough(ctx context.Context) error {
	steps := []func(context.Context) error{
		s.printIntroduction, s.createIBMi, s.simulateNights, s.comparePolicies, s.applyConservative, s.simulateNextDay, s.applyAggressive,
		s.createLinux, s.applyFastStartup, s.recoverLinuxQueue, s.runZOSWalkthrough,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// updateEstate calls update with the demo's estate open.
func (s *session) updateEstate(ctx context.Context, update func(*sim.Estate) error) error {
	return simcli.Update(ctx, s.App, s.estate, update)
}

// simArgs returns the arguments of an mqhk sim command on the demo's estate.
func (s *session) simArgs(args ...string) []string {
	return append([]string{"sim", "--estate", s.estate}, args...)
}

// clArgs returns the mqhk arguments that run CL commands on the IBM i queue manager.
func (s *session) clArgs(commands ...string) []string {
	return s.simArgs(append([]string{"cl", ibmiManager}, commands...)...)
}

// withConfig adds the demo's configuration and state directories to a command line.
func (s *session) withConfig(args ...string) []string {
	return append(args, "--config", s.workDir.path(configDir), "--state", s.workDir.path(stateDir))
}

// nightTime returns 02:00 on night n, when housekeeping runs.
func nightTime(n int) string { return demoTime(n, 2) }

// demoTime returns the local time at the given hour, n days after the start.
func demoTime(n, hour int) string {
	day, err := time.Parse(time.DateOnly, demoStartDate)
	if err != nil {
		panic(err) // demoStartDate is a valid constant
	}
	return day.AddDate(0, 0, n).Add(time.Duration(hour) * time.Hour).Format("2006-01-02T15:04:05")
}

func (s *session) printIntroduction(context.Context) error {
	return s.Print(fmt.Sprintf(`mqhk demo: a walkthrough on three simulated systems

  IBM i   three policies compared, two crashes and two restarts
  Linux   a linear log, a crash and a media recovery
  z/OS    a structure backup and RECOVER CFSTRUCT in a queue-sharing group

Seed %d, %d nights, in directory %s.
You can type each command after $ yourself. It affects only this directory.
`, s.seed, s.nights, s.dir))
}

// createIBMi creates the IBM i queue manager, its workload and the configuration.
func (s *session) createIBMi(ctx context.Context) error {
	if err := s.printSection("A queue manager on IBM i"); err != nil {
		return err
	}
	initArgs := s.simArgs("init", ibmiManager, "--zone", demoZone, "--start", demoTime(0, 6), "--threshold", demoSize.threshold)
	if s.noSync {
		initArgs = append(initArgs, "--no-sync")
	}
	if _, err := s.runAndShow(ctx, 0, firstLine, initArgs...); err != nil {
		return err
	}
	if _, err := s.runAndShow(ctx, 0, abridged, s.simArgs("workload", ibmiManager, demoSize.profile, "--seed", fmt.Sprint(s.seed))...); err != nil {
		return err
	}
	if _, err := s.runAndShow(ctx, 0, abridged, s.clArgs("CRTLIB LIB(MQVAULT)")...); err != nil {
		return err
	}
	if err := s.workDir.write(ibmiConfiguration, configDir, "demo.hcl"); err != nil {
		return err
	}
	return s.explain(`The configuration is in %s. It defines this queue manager and a
store for receivers: a library of save files, which are copied to a directory.

WARNING: the store is on the same disk as the log (same_filesystem = true).
That is acceptable only in a demo: a disk failure would destroy both.`, s.workDir.path(configDir, "demo.hcl"))
}

// simulateNights runs the nightly jobs that an IBM i installation would have without
// mqhk. The jobs start a new receiver every night and record media images every second
// night, after which recovery no longer needs the older receivers. The last images are
// recorded on the second-to-last night. On the last night all receivers are saved.
func (s *session) simulateNights(ctx context.Context) error {
	if err := s.printSection(fmt.Sprintf("Normal operation for %d nights, with site jobs at 02:00", s.nights)); err != nil {
		return err
	}
	for n := 1; n <= s.nights; n++ {
		commands := []string{changeReceivers}
		if (s.nights-n)%2 == 1 {
			commands = append(commands, recordImages)
		}
		if n == s.nights {
			if err := s.openAfternoonUnits(ctx, n-1); err != nil {
				return err
			}
			commands = append(commands, "CRTSAVF FILE(QGPL/WEEKLY)", "SAVOBJ OBJ(AMQA*) LIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(QGPL/WEEKLY)")
		}
		if err := s.advanceTo(ctx, nightTime(n)); err != nil {
			return err
		}
		if _, err := s.runAndShow(ctx, 0, abridged, s.clArgs(commands...)...); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) advanceTo(ctx context.Context, when string) error {
	_, err := s.runAndShow(ctx, 0, abridged, s.simArgs("advance", "--until", when)...)
	return err
}

// openAfternoonUnits opens two units of work (transactions) at 15:00 on the IBM i queue
// manager. While they are open, a restart needs the log from that time onwards.
func (s *session) openAfternoonUnits(ctx context.Context, day int) error {
	return s.openUnits(ctx, ibmiManager, day, 15)
}

// openUnits advances to the given hour and leaves one unit of work open and one in doubt
// (prepared, but neither committed nor backed out).
func (s *session) openUnits(ctx context.Context, manager string, day, hour int) error {
	if err := s.advanceTo(ctx, demoTime(day, hour)); err != nil {
		return err
	}
	if _, err := s.runAndShow(ctx, 0, abridged, s.simArgs("fault", manager, "open-unit", "ORDERS.IN")...); err != nil {
		return err
	}
	_, err := s.runAndShow(ctx, 0, abridged, s.simArgs("fault", manager, "open-unit", "ORDERS.OUT", "prepared")...)
	return err
}

func (s *session) comparePolicies(ctx context.Context) error {
	if err := s.printSection("The three bundled policies compared"); err != nil {
		return err
	}
	if err := s.savePlans(ctx); err != nil {
		return err
	}
	return s.explain(`Full report, with the reason for every receiver: %s
(also as .html, .json and .md). conservative.cl has the CL commands for a manual run.`, s.workDir.path(reportsDir, "three-policies.txt"))
}

// printWalkthroughSummary lists the demo's files and commands to try next.
func (s *session) printWalkthroughSummary() error {
	if err := s.printSection("Files and commands to explore"); err != nil {
		return err
	}
	estateDescription := "the running queue managers; every commit was synced to disk"
	if s.noSync {
		estateDescription = "the running queue managers; not synced to disk (--no-sync)"
	}
	var b strings.Builder
	for _, line := range []struct{ dir, description string }{
		{estateDir, estateDescription},
		{receiverStoreDir, "the saved receivers, each with a manifest"},
		{extentStoreDir, "the saved extents"},
		{reportsDir, "the reports of the plans and runs"},
		{stateDir, "the ledger of intents, results and observations"},
		{configDir, "the IBM i configuration; add your own policies here"},
		{linuxConfigDir, "the Linux configuration"},
		{zosConfigDir, "the z/OS configuration"},
	} {
		fmt.Fprintf(&b, "%-24s %s\n", s.workDir.path(line.dir), line.description)
	}
	b.WriteString("\n")
	for _, args := range [][]string{
		s.withConfig("plan"), s.withConfig("history"), s.withConfig("status"), s.withConfig("archive", "list", ibmiManager),
		s.withLinuxConfig("plan"), s.simArgs("mqsc", linuxManager, "DISPLAY QMSTATUS LOG"), s.simArgs("status"),
	} {
		fmt.Fprintf(&b, "  %s\n", commandLine(args))
	}
	fmt.Fprintf(&b, "\nAll recoveries were verified. The demo took %s.\n", s.elapsed())
	return s.Print("\n" + b.String())
}

// applyConservative applies the policy "conservative", which guarantees restart and media
// recovery without restoring any receiver from the store, and tests both.
func (s *session) applyConservative(ctx context.Context) error {
	if err := s.printSection("Policy conservative: apply, crash and restart"); err != nil {
		return err
	}
	args := s.withConfig("run", "--policy", "conservative", "--apply")
	if err := s.showFirstRun(ctx, "first-run", args); err != nil {
		return err
	}
	if err := s.apply(ctx, "conservative", args); err != nil {
		return err
	}
	before, err := s.crash(ctx, ibmiManager, s.nights)
	if err != nil {
		return err
	}
	if _, err := s.runAndShow(ctx, 0, abridged, s.clArgs(startManager)...); err != nil {
		return fmt.Errorf("policy conservative guarantees a restart without a restore: %w", err)
	}
	if err := s.verifyRestart(ctx, ibmiManager, before); err != nil {
		return err
	}
	return s.recoverIBMiQueue(ctx)
}

// showFirstRun shows that the first apply on a target deletes nothing, because there is
// no earlier observation to compare with. It saves the report under name.
func (s *session) showFirstRun(ctx context.Context, name string, args []string) error {
	if _, err := s.runAndShow(ctx, cliutil.ExitCritical, silent, args...); err != nil {
		return err
	}
	record, err := s.saveLastRun(ctx, name)
	if err != nil {
		return err
	}
	f, err := firstRunFinding(record)
	if err != nil {
		return err
	}
	return s.explain("Nothing was deleted, as the exit status shows. %s: %s.", f.Code, report.Printable(f.Message))
}

// apply runs the command line args, which applies a policy, and saves the report under
// name.
func (s *session) apply(ctx context.Context, name string, args []string) error {
	if _, err := s.runAndShow(ctx, 0, silent, args...); err != nil {
		return err
	}
	record, err := s.saveLastRun(ctx, name)
	if err != nil {
		return err
	}
	if err := checkApplied(record); err != nil {
		return err
	}
	return s.explain("%s\nFull report: %s", summarizeApply(record), s.workDir.path(reportsDir, name+".txt"))
}

// crash advances to 10:00 on the given day, counted from the start of the demo, and
// crashes the queue manager. It returns a snapshot of the messages and units of work from
// just before the crash.
func (s *session) crash(ctx context.Context, manager string, day int) (simcli.Snapshot, error) {
	if err := s.advanceTo(ctx, demoTime(day, 10)); err != nil {
		return simcli.Snapshot{}, err
	}
	before, err := s.takeSnapshot(ctx, manager)
	if err != nil {
		return before, err
	}
	if len(before.Open) == 0 || len(before.InDoubt) == 0 {
		return before, errNoUnitsOfWork
	}
	_, err = s.runAndShow(ctx, 0, abridged, s.simArgs("fault", manager, "crash")...)
	return before, err
}

// verifyRestart verifies the messages and units of work after a restart.
func (s *session) verifyRestart(ctx context.Context, manager string, before simcli.Snapshot) error {
	if err := s.verifyAndPrint(ctx, manager, before, "the crash", "the restart"); err != nil {
		return err
	}
	return s.Print(fmt.Sprintf("Unit of work IDs: %s backed out (not committed); %s still in doubt.\n",
		simcli.FormatUnits(before.Open), simcli.FormatUnits(before.InDoubt)))
}

// recoverIBMiQueue damages a queue (demoSize.queue) and re-creates it from its media
// image (RCRMQMOBJ).
func (s *session) recoverIBMiQueue(ctx context.Context) error {
	before, err := s.takeSnapshot(ctx, ibmiManager)
	if err != nil {
		return err
	}
	if _, err := s.runAndShow(ctx, 0, abridged, s.simArgs("fault", ibmiManager, "damage", demoSize.queue)...); err != nil {
		return err
	}
	if _, err := s.runAndShow(ctx, 0, abridged, s.clArgs("RCRMQMOBJ OBJ("+demoSize.queue+") OBJTYPE(*LCLQ) MQMNAME("+ibmiManager+")")...); err != nil {
		return fmt.Errorf("policy conservative guarantees media recovery without a restore: %w", err)
	}
	return s.verifyAndPrint(ctx, ibmiManager, before, "the damage", "media recovery")
}

// simulateNextDay commits the in-doubt units of work and advances to the next night.
func (s *session) simulateNextDay(ctx context.Context) error {
	if err := s.printSection("Another day"); err != nil {
		return err
	}
	before, err := s.takeSnapshot(ctx, ibmiManager)
	if err != nil {
		return err
	}
	for _, number := range before.InDoubt {
		if _, err := s.runAndShow(ctx, 0, abridged, s.clArgs("RSVMQMTRN TRANNUM('0,"+number+"') MQMNAME("+ibmiManager+") RESOLVE(*COMMIT)")...); err != nil {
			return err
		}
	}
	after, err := s.takeSnapshot(ctx, ibmiManager)
	if err != nil {
		return err
	}
	if after.MessageCount() <= before.MessageCount() || len(after.InDoubt) > 0 {
		return fmt.Errorf("committing the in-doubt units of work failed: %d messages before, %d after", before.MessageCount(), after.MessageCount())
	}
	if err := s.openAfternoonUnits(ctx, s.nights); err != nil {
		return err
	}
	if err := s.advanceTo(ctx, nightTime(s.nights+1)); err != nil {
		return err
	}
	_, err = s.runAndShow(ctx, 0, abridged, s.clArgs(changeReceivers)...)
	return err
}

// applyAggressive applies the policy "aggressive", which keeps the fewest receivers on
// the system. After a crash, the queue manager starts only once receivers have been
// restored from the store.
func (s *session) applyAggressive(ctx context.Context) error {
	if err := s.printSection("Policy aggressive: apply, crash, restore and restart"); err != nil {
		return err
	}
	if err := s.apply(ctx, "aggressive", s.withConfig("run", "--policy", "aggressive", "--apply")); err != nil {
		return err
	}
	before, err := s.crash(ctx, ibmiManager, s.nights+1)
	if err != nil {
		return err
	}
	failed, err := s.runAndShow(ctx, cliutil.ExitFailed, abridged, s.clArgs(startManager)...)
	if err != nil {
		return err
	}
	if !strings.Contains(failed.stderr, "AMQ7432") {
		return fmt.Errorf("expected STRMQM to fail with AMQ7432 for missing receivers, got: %s", failed.stderr)
	}
	if err := s.explain("As the report predicted, the receivers must be restored first. The queue " +
		"manager\nreports the missing entry, and the store has its receiver."); err != nil {
		return err
	}
	if _, err := s.runAndShow(ctx, 0, abridged, s.withConfig("archive", "restore", ibmiManager, "--needed")...); err != nil {
		return err
	}
	if _, err := s.runAndShow(ctx, 0, abridged, s.clArgs(startManager)...); err != nil {
		return fmt.Errorf("policy aggressive guarantees a restart after archive restore: %w", err)
	}
	return s.verifyRestart(ctx, ibmiManager, before)
}

// errNoUnitsOfWork means that a crash would not test the recovery of units of work.
var errNoUnitsOfWork = errors.New("the crash test needs both an open and an in-doubt unit of work")
