package rehearse

import (
	"context"
	"fmt"
	"regexp"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/simcmd"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/multisim"
	"github.com/mqhk/mqhk/core/sim/zossim"
)

// The simulated target, its members on z/OS, and two queues of the workload.
const (
	targetName   = "SIM"
	member1      = "QM01"
	member2      = "QM02"
	backupMember = "QMBK"
	deepQueue    = "ARCHIVE" // never empty
	busyQueue    = "ORDERS.IN"
)

// model describes the simulated system of one platform.
type model struct {
	title          string
	segmentBytes   int64
	segmentsPerDay int64   // without --like
	logPerMessage  float64 // bytes logged for the put and get of an average message, as measured
	backlogDays    float64 // depth of deepQueue, in days of messages
	block          string  // the start of the target's block in the configuration
	// logFiles matches the paths of the files in the estate that count as disk use.
	logFiles *regexp.Regexp
	failures []simcmd.Failure
	create   func(ctx context.Context, e *sim.Estate, segmentBytes int64) error
	// job is the site's own work that moves the recovery points. It runs at 01:00.
	job       func(context.Context, *trial) error
	jobNights int // interval
	jobText   string
}

var models = map[mq.Platform]model{
	mq.IBMi: {
		title: "queue manager on IBM i", segmentBytes: 2 << 20, segmentsPerDay: 2, logPerMessage: 400, backlogDays: 0.1,
		block:    fmt.Sprintf("queue_manager %q {\nplatform = %q", targetName, mq.IBMi),
		logFiles: regexp.MustCompile(`\.JRNRCV$`),
		failures: []simcmd.Failure{simcmd.Damage(mq.IBMi, targetName, deepQueue), simcmd.Crash(mq.IBMi, targetName, "")},
		create:   createIBMi, job: backUpIBMi, jobNights: 7, jobText: "A weekly job outside mqhk records media images and saves the receivers.",
	},
	mq.Multiplatforms: {
		title: "queue manager on Linux", segmentBytes: 2 << 20, segmentsPerDay: 2, logPerMessage: 1700, backlogDays: 0.1,
		block:    fmt.Sprintf("queue_manager %q {\nplatform = %q", targetName, mq.Multiplatforms),
		logFiles: regexp.MustCompile(`/[SR]\d{7}\.LOG$`),
		failures: []simcmd.Failure{simcmd.Damage(mq.Multiplatforms, targetName, deepQueue), simcmd.Crash(mq.Multiplatforms, targetName, "")},
		create:   createLinux, job: recordImages, jobNights: 7, jobText: "A weekly job outside mqhk records media images.",
	},
	mq.ZOS: {
		title: "queue-sharing group on z/OS", segmentBytes: 256 << 10, segmentsPerDay: 4, logPerMessage: 515, backlogDays: 0.02,
		block: fmt.Sprintf("sharing_group %q {\nmembers = [%q, %q, %q]\nbackup_queue_manager = %[4]q", targetName, member1, member2, backupMember),
		// The active logs are left out: their size is fixed.
		logFiles: regexp.MustCompile(`/dasd/MQ\.\w+\.ARC[12]\.`),
		failures: []simcmd.Failure{simcmd.FailStructure(targetName, backupMember, zossim.DefaultStructure), simcmd.Crash(mq.ZOS, targetName, member1)},
		create:   createGroup, job: notePageSetBackup, jobNights: 1, jobText: "A nightly job outside mqhk notes a page set backup and ends the earlier notes.",
	},
}

// migratedFiles matches the paths of the archive logs that were migrated on z/OS.
var migratedFiles = regexp.MustCompile(`/migrated/`)

// storeLibrary is the IBM i library that holds save files while they are copied to a store.
const storeLibrary = "MQVAULT"

func createIBMi(ctx context.Context, e *sim.Estate, segmentBytes int64) error {
	var spec sim.IBMi
	spec.Name = targetName
	spec.Threshold = segmentBytes >> 10
	if err := e.Add(ctx, spec); err != nil {
		return err
	}
	return runCL(ctx, e, "CRTLIB LIB("+storeLibrary+")", "CRTSAVF FILE(QGPL/WEEKLY)")
}

func backUpIBMi(ctx context.Context, t *trial) error {
	return t.update(ctx, func(e *sim.Estate) error {
		return runCL(ctx, e, "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME("+targetName+") DSPJRNDTA(*YES)",
			"SAVOBJ OBJ(AMQA*) LIB(QM"+targetName+") DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(QGPL/WEEKLY) CLEAR(*ALL)")
	})
}

func runCL(ctx context.Context, e *sim.Estate, commands ...string) error {
	for _, text := range commands {
		if _, err := e.CL(ctx, targetName, e.NewJob(), text); err != nil {
			return fmt.Errorf("%s: %w", text, err)
		}
	}
	return nil
}

func createLinux(ctx context.Context, e *sim.Estate, segmentBytes int64) error {
	var spec sim.Multi
	// The secondary extents leave room for units of work that stay open for over a day.
	spec.Name = targetName
	spec.Log = multisim.LogSettings{Type: mqini.Linear, FilePages: int(segmentBytes >> 12), Primary: 3, Secondary: 200}
	return e.Add(ctx, spec)
}

func recordImages(ctx context.Context, t *trial) error {
	return t.update(ctx, func(e *sim.Estate) error {
		return simcmd.CheckCommand(e.Control(ctx, targetName, []string{"rcdmqimg", "-m", targetName, "-t", "all", "*"}, nil))
	})
}

func createGroup(ctx context.Context, e *sim.Estate, segmentBytes int64) error {
	spec := zossim.Spec{Name: targetName, Members: []string{member1, member2}, BackupMember: backupMember, LogSize: segmentBytes, MaxArchives: 1000}
	if err := e.Add(ctx, sim.ZOS{Spec: spec}); err != nil {
		return err
	}
	return simcmd.CheckCommand(e.Console(ctx, backupMember, []byte("BACKUP CFSTRUCT(*)")))
}

func notePageSetBackup(ctx context.Context, t *trial) error {
	if t.result.WindowSeconds > 0 { // it needs no notes
		return nil
	}
	svc := t.app.Service()
	earlier, err := svc.Notes(ctx, service.Source{}, nil)
	if err != nil {
		return err
	}
	backup := platform.Note{QueueManager: targetName, Kind: string(ledger.PageSetBackup)}
	if _, err := svc.AddNote(ctx, service.Source{}, platform.NoteRequest{Note: backup}); err != nil {
		return err
	}
	for _, note := range earlier {
		if _, err := svc.EndNote(ctx, service.Source{}, targetName, note.ID, false /* older */, ""); err != nil {
			return err
		}
	}
	return nil
}
