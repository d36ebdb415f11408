package demo

import (
	"context"
	"fmt"
	"strings"
)

// linuxManager is the name of the Linux queue manager. It runs on a second simulated
// system, which shares its clock with the IBM i system.
const linuxManager = "PAYMENTS"

// linuxConfiguration is the walkthrough's configuration for Linux. It is separate from
// the IBM i configuration because the bundled policies all use the store name "vault",
// and the two platforms need different kinds of store.
const linuxConfiguration = `# The demo's Linux configuration. It uses the bundled policies; see
# mqhk policy list

queue_manager "PAYMENTS" {
  platform = "multiplatforms"
  zone     = "Europe/Berlin"

  connection "sim" {
    estate = "../estate"
  }
}

# Extents are compressed and copied to a directory, each with a manifest.
store "vault" {
  kind = "directory"
  path = "../shelf"

  # Do not use on a real system: a disk failure would destroy the copies too.
  same_filesystem = true
}
`

// withLinuxConfig adds the walkthrough's Linux configuration and state directories to a
// command line.
func (s *session) withLinuxConfig(args ...string) []string {
	return append(args, "--config", s.workDir.path(linuxConfigDir), "--state", s.workDir.path(stateDir))
}

// controlArgs returns the mqhk arguments that run an MQ control command, such as strmqm.
func (s *session) controlArgs(argv ...string) []string {
	return s.simArgs(append([]string{"control", "--"}, argv...)...)
}

// createLinux creates the Linux queue manager on the morning after the last IBM i crash,
// which was on night s.nights+1 of the walkthrough. It runs the workload until the next
// night. On the way it records media images (rcdmqimg) at 13:00 and opens two units of
// work at 21:00.
func (s *session) createLinux(ctx context.Context) error {
	if err := s.printSection("A second queue manager, on Linux, with a linear log"); err != nil {
		return err
	}
	initArgs := s.simArgs("init", linuxManager, "--platform", "multiplatforms", "--pages", demoSize.pages, "--primaries", "40")
	if _, err := s.runAndShow(ctx, exitSuccess, firstLine, initArgs...); err != nil {
		return err
	}
	for _, args := range [][]string{
		s.simArgs("workload", linuxManager, demoSize.profile, "--seed", fmt.Sprint(s.seed)),
		s.simArgs("advance", "--until", demoTime(s.nights+1, 13)),
		s.controlArgs("rcdmqimg", "-m", linuxManager, "-t", "all", "*"),
	} {
		if _, err := s.runAndShow(ctx, exitSuccess, firstAndLastLine, args...); err != nil {
			return err
		}
	}
	if err := s.openUnits(ctx, linuxManager, s.nights+1, 21); err != nil {
		return err
	}
	if err := s.advanceTo(ctx, nightTime(s.nights+2)); err != nil {
		return err
	}
	return s.workDir.write(linuxConfiguration, linuxConfigDir, "linux.hcl")
}

// applyFastStartup applies the policy "fast-startup", which keeps the extents (log files)
// that a restart needs and moves the others to the store. It then crashes and restarts
// the queue manager.
func (s *session) applyFastStartup(ctx context.Context) error {
	if err := s.printSection("Policy fast-startup on Linux: apply, crash and restart"); err != nil {
		return err
	}
	if err := s.showComparison(ctx, "linux-three-policies.txt", s.withLinuxConfig("plan")); err != nil {
		return err
	}
	args := s.withLinuxConfig("run", "--policy", "fast-startup", "--apply")
	if err := s.showFirstRun(ctx, "linux-first-run", args); err != nil {
		return err
	}
	if err := s.apply(ctx, "linux-fast-startup", args); err != nil {
		return err
	}
	before, err := s.crash(ctx, linuxManager, s.nights+2)
	if err != nil {
		return err
	}
	if _, err := s.runAndShow(ctx, exitSuccess, abridged, s.controlArgs("strmqm", linuxManager)...); err != nil {
		return fmt.Errorf("policy fast-startup guarantees a restart without a restore: %w", err)
	}
	return s.verifyRestart(ctx, linuxManager, before)
}

// recoverLinuxQueue damages a queue and shows that re-creating it (rcrmqobj) fails until
// the required extents have been restored from the store.
func (s *session) recoverLinuxQueue(ctx context.Context) error {
	if err := s.printSection("Media recovery on Linux"); err != nil {
		return err
	}
	queue := demoSize.queue
	before, err := s.takeSnapshot(ctx, linuxManager)
	if err != nil {
		return err
	}
	if _, err := s.runAndShow(ctx, exitSuccess, abridged, s.simArgs("fault", linuxManager, "damage", queue)...); err != nil {
		return err
	}
	recreate := s.controlArgs("rcrmqobj", "-m", linuxManager, "-t", "qlocal", queue)
	failed, err := s.runAndShow(ctx, exitExtentMissing, abridged, recreate...)
	if err != nil {
		return err
	}
	if !strings.Contains(failed.stderr, "AMQ6767") {
		return fmt.Errorf("expected rcrmqobj to fail with AMQ6767 for missing extents, got: %s", failed.stderr)
	}
	if err := s.explain("As the report predicted, the extents must be restored first."); err != nil {
		return err
	}
	if _, err := s.runAndShow(ctx, exitSuccess, abridged, s.withLinuxConfig("archive", "restore", linuxManager, "--for", "media")...); err != nil {
		return err
	}
	if _, err := s.runAndShow(ctx, exitSuccess, abridged, recreate...); err != nil {
		return fmt.Errorf("policy fast-startup guarantees media recovery after archive restore: %w", err)
	}
	return s.verifyAndPrint(ctx, linuxManager, before, "the damage", "media recovery")
}

// The exit codes that the walkthrough expects from its commands.
const (
	exitSuccess       = 0
	exitExtentMissing = 66 // from rcrmqobj, when a required extent is missing
)
