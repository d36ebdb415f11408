package demo

import (
	"context"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/workload"
)

// CreateEstate creates the demo's three systems in the new directory estate, with a day
// of history after which each has log that is eligible for deletion. It notes a page set
// backup in the ledger of the configuration in config, and returns the targets.
func CreateEstate(ctx context.Context, shared *cliutil.App, execute ExecuteFunc, estate, config string) ([]mq.Target, error) {
	shared.ExtendGrace(extraShutdownGrace)
	s := &session{app: &app{shared, execute}, options: options{seed: 1}, estate: estate}
	if err := s.createEstate(ctx, "UTC", "--log-size", "512KiB", "--active-logs", "30"); err != nil {
		return nil, err
	}
	// These are a site's own nightly jobs. Without them, the recovery points stay at the
	// start of the log.
	err := s.runAllQuietly(ctx,
		s.simArgs("advance", "20h"),
		s.clArgs(changeReceivers, recordImages, "CRTSAVF FILE(QGPL/INITIAL)",
			"SAVOBJ OBJ(AMQA*) LIB(QM"+ibmiManager+") DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(QGPL/INITIAL)"),
		s.controlArgs("rcdmqimg", "-m", linuxManager, "-t", "all", "*"),
		s.simArgs("mqsc", linuxManager, "ALTER QMGR IMGSCHED(AUTO) IMGINTVL(720)"), // so that later days have extents to delete too
		[]string{"note", "pageset-backup", demoGroup, "--estate", estate, "--config", config},
		s.simArgs("advance", "4h"),
		s.simArgs("mqsc", demoBackupMember, "BACKUP CFSTRUCT(*)"),
		s.simArgs("advance", "10m"),
	)
	if err != nil {
		return nil, err
	}
	var targets []mq.Target
	err = s.updateEstate(ctx, func(e *sim.Estate) error {
		targets = e.Targets()
		return nil
	})
	return targets, err
}

// createEstate creates the three simulated systems and starts their workloads. groupFlags
// are further flags of sim init for the queue-sharing group.
func (s *session) createEstate(ctx context.Context, zone string, groupFlags ...string) error {
	// Use --no-sync: no step depends on the simulated systems surviving a power failure,
	// and their 10,000 syncs would take most of the time. mqhk's own ledger and stores
	// are still synced.
	err := s.runAllQuietly(ctx,
		s.simArgs("init", ibmiManager, "--zone", zone, "--start", demoTime(0, 6), "--threshold", "512KiB", "--no-sync"),
		s.clArgs("CRTLIB LIB(MQVAULT)"),
		s.simArgs("init", linuxManager, "--platform", "multiplatforms", "--pages", "128", "--primaries", "10", "--secondaries", "10"),
		s.initGroupArgs(groupFlags...),
	)
	if err != nil {
		return err
	}
	profile, err := workload.BundledProfile("deep")
	if err != nil {
		return err
	}
	profile.Messages = workload.Messages{Persistent: 1200, NonPersistent: 100}
	profile.Queues[0].MinDepth = 500
	profile.Long = workload.LongUnits{} // no long-running units of work; only the walkthrough shows those
	return s.updateEstate(ctx, func(e *sim.Estate) error {
		for i, name := range []string{ibmiManager, linuxManager} {
			if err := e.SetWorkload(name, profile, s.seed+uint64(i)); err != nil {
				return err
			}
		}
		return startGroupWorkload(e, s.seed)
	})
}
