package demo

import (
	"context"
	"errors"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/simcmd"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/core/sim/zossim"
)

// The simulated systems.
const (
	ibmiManager      = "ORDERS"
	linuxManager     = "PAYMENTS"
	demoGroup        = "QSG1"
	demoBackupMember = "QMBK"
	demoStructure    = zossim.DefaultStructure
	demoZone         = "Europe/Berlin"
	workloadSeed     = 1
)

// localTime returns the given hour of a day of the simulation, which starts on day 0.
func localTime(day, hour int, zone *time.Location) time.Time {
	return time.Date(2026, time.January, 5+day, hour, 0, 0, 0, zone)
}

// CreateEstate creates the demo's three systems in the new directory estate, with a day
// of history after which each has log that is eligible for deletion. It notes a page set
// backup in the ledger of the configuration in config, and returns the targets.
func CreateEstate(ctx context.Context, shared *cliutil.App, execute ExecuteFunc, estate, config string) ([]mq.Target, error) {
	shared.ExtendGrace(extraShutdownGrace)
	s := &session{App: shared, execute: execute, estate: estate}
	// As at a real site, a structure backup is smaller than one active log, and the BSDS
	// lists weeks of archive logs.
	groupFlags := []string{"--log-size", "512KiB", "--active-logs", "12", "--maxarch", "200", "--dsblock", "32KiB", "--page-set-backups", "2"}
	if err := s.createEstate(ctx, "UTC", time.Hour, groupFlags...); err != nil {
		return nil, err
	}
	// Without images and backups, the recovery points would be at the start of the log.
	err := s.run(ctx,
		s.simArgs("advance", "20h"),
		s.simArgs("cl", ibmiManager, "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)",
			"RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)"),
		s.simArgs("control", "--", "rcdmqimg", "-m", linuxManager, "-t", "all", "*"),
	)
	if err != nil {
		return nil, err
	}
	svc := shared.Service() // the command would fail, because the new ledger has no run
	svc.ConfigPath = config
	backup := platform.Note{QueueManager: demoGroup, Kind: agentstate.PageSetBackup, Text: simcmd.BackupJobNote}
	if _, err := svc.AddNote(ctx, service.Source{Estate: estate}, platform.NoteRequest{Note: backup}); err != nil {
		return nil, err
	}
	err = s.run(ctx,
		s.simArgs("advance", "4h"),
		s.simArgs("mqsc", demoBackupMember, "BACKUP CFSTRUCT(*)"),
		s.simArgs("advance", "10m"),
	)
	if err != nil {
		return nil, err
	}
	var targets []mq.Target
	err = simcmd.Update(ctx, s.App, s.estate, func(e *sim.Estate) error {
		targets = e.Targets()
		return nil
	})
	return targets, err
}

// createEstate creates the three simulated systems and starts their workloads. groupFlags
// are further flags of sim init for the queue-sharing group.
func (s *session) createEstate(ctx context.Context, zone string, backlog time.Duration, groupFlags ...string) error {
	// Use --no-sync: no step depends on the simulated systems surviving a power failure,
	// and their 10,000 syncs would take most of the time. mqhk's own ledger and stores
	// are still synced.
	err := s.run(ctx,
		s.simArgs("init", ibmiManager, "--zone", zone, "--start", localTime(0, 6, time.UTC).Format("2006-01-02T15:04:05"), "--threshold", "512KiB", "--asp", "64MiB", "--no-sync"),
		s.simArgs("cl", ibmiManager, "CRTLIB LIB(MQVAULT)"),
		s.simArgs("init", linuxManager, "--platform", "multiplatforms", "--pages", "128", "--primaries", "10", "--secondaries", "10", "--file-system", "64MiB"),
		append(s.simArgs("init", demoGroup, "--platform", "zos", "--members", "QM01,QM02", "--backup-member", demoBackupMember), groupFlags...),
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
	profile.Long = workload.LongUnits{} // no long-running units of work
	return simcmd.Update(ctx, s.App, s.estate, func(e *sim.Estate) error {
		for i, name := range []string{ibmiManager, linuxManager} {
			if err := e.SetWorkload(name, profile, workloadSeed+uint64(i)); err != nil {
				return err
			}
		}
		return errors.Join(e.AddOldDiagnostics(linuxManager), startGroupWorkload(e, backlog))
	})
}

// startGroupWorkload starts a workload of large messages of which 2 MB a day wait
// for the time backlog, on average.
func startGroupWorkload(e *sim.Estate, backlog time.Duration) error {
	profile, err := workload.BundledProfile("documents")
	if err != nil {
		return err
	}
	profile.Messages.Persistent = 100 // per day
	// Send three quarters of the messages to the first queue. Those on the second queue
	// form the backlog.
	profile.Queues[0].Share = 3
	profile.Queues[1].Share = 1
	profile.Queues[1].MeanWait = workload.Duration(backlog)
	profile.Sizes.Max = 90_000 // bytes per message
	profile.UnitSize.Max = 1   // messages per unit of work
	return e.SetWorkload(demoGroup, profile, workloadSeed)
}
