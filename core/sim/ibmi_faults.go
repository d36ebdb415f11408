package sim

import (
	"context"
	"fmt"
	"math"
	"path/filepath"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
)

const (
	// vetoProgram is an exit program that rejects every receiver deletion.
	vetoProgram = "QGPL/VETO"
	// defaultLockJob is the job that holds the lock if the "lock" fault names no job.
	defaultLockJob = "000000/QSECOFR/CDCREADER"
)

// ibmiFaultTarget is the IBM i queue manager, with its system, into which a fault is
// injected. A fault is a failure that the simulator causes on request, such as a crash.
type ibmiFaultTarget struct {
	*ibmiBackend // provides the fields operatingSystem and machine

	estate     *Estate
	systemName string
	manager    *qmgr.Manager
}

// onIBMi adapts a function that injects an IBM i fault to [faultFunc]. Such a function
// receives the fault's arguments, and returns a sentence that describes what it did.
func onIBMi(inject func(context.Context, *ibmiFaultTarget, []string) (string, error)) faultFunc {
	return func(ctx context.Context, target *faultTarget, args []string) (string, error) {
		m, ok := target.manager.(ibmiManager)
		if !ok {
			return "", fmt.Errorf("%w: %s is not on IBM i", ErrUsage, target.manager.Name())
		}
		return inject(ctx, &ibmiFaultTarget{m.backend, target.estate, target.system.name, m.Manager}, args)
	}
}

// receiver resolves a receiver name. The library defaults to the queue manager's.
func (t *ibmiFaultTarget) receiver(name string) os400.ID {
	if library, receiver, ok := strings.Cut(strings.ToUpper(name), "/"); ok {
		return os400.ID{Library: library, Name: receiver}
	}
	return os400.ID{Library: t.manager.Library(), Name: strings.ToUpper(name)}
}

// ibmiFaults lists the faults of IBM i. Each entry is a [FaultKind]: name, arguments,
// description and the function that injects the fault.
func ibmiFaults() []FaultKind {
	return []FaultKind{
		{"crash", nil, "the queue manager crashes; journal entries that were not forced are lost", crashManager},
		{"ipl", nil, "the system fails and restarts with new receivers and sequence numbers from 1", onIBMi(restartSystem)},
		{"damage", []string{"OBJECT"}, "the file of a queue, of the queue manager object (*MQM) or of the catalogue (*CTLG) is destroyed (AMQ7472, MQRC 2101)", onIBMi(damageIBMiObject)},
		{"lose-receiver", []string{"RECEIVER"}, "a receiver is deleted even if it is needed (AMQ7432 when it is read)", onIBMi(loseReceiver)},
		{"flip-byte", []string{"RECEIVER", "OFFSET"}, "one byte of a receiver's file is corrupted on disk", onIBMi(flipReceiverByte)},
		{"damage-receiver", []string{"RECEIVER"}, "the system marks a receiver as damaged (CPF8136)", onIBMi(damageReceiver)},
		{"lock", []string{"RECEIVER", "[JOB]"}, "a job holds a lock on a receiver, such as a save or a reader of the journal", onIBMi(lockReceiver)},
		{"unlock", []string{"RECEIVER", "[JOB]"}, "the job releases the lock", onIBMi(unlockReceiver)},
		{"remote", []string{"STATE", "[ENTRIES]"}, "remote journals become active or inactive and lag by ENTRIES entries", onIBMi(setRemoteJournals)},
		{"exit-veto", []string{"on|off"}, "an exit program rejects every receiver deletion", onIBMi(setExitVeto)},
		{"name-clash", nil, "the name of the next receiver is taken (CPI70E3 at the next change)", onIBMi(takeNextReceiverName)},
		{"sequence", []string{"NUMBER"}, "sets the next sequence number; journaling stops at the maximum (CPA7090)", onIBMi(setSequence)},
		{"asp", []string{"FREE"}, "limits free space in the ASP to FREE KB (CPA7090 when full); none removes the limit", onIBMi(limitASP)},
		{"backup", []string{"DIR"}, "the IFS directory of the stopped queue manager is copied to a new directory", onIBMi(backUpIFS)},
		{"restore", []string{"DIR", "data"}, "the IFS directory is replaced with such a backup; the journal stays", onIBMi(restoreIFS)},
		{"clock-back", []string{"DURATION"}, "the system's clock is set back", setClockBack},
		{"clock-forward", []string{"DURATION"}, "the system's clock is set forward", setClockForward},
		{"open-unit", []string{"QUEUE", "[prepared]"}, "an application puts a message and leaves its unit of work open or in doubt", openUnit},
		{"end-unit", []string{"NUMBER", "commit|backout"}, "the application ends that unit of work", endUnit},
	}
}

func restartSystem(ctx context.Context, target *ibmiFaultTarget, _ []string) (string, error) {
	_, err := target.machine.Run(ctx, target.estate.NewJob(), "PWRDWNSYS OPTION(*IMMED) RESTART(*YES)")
	return "system " + target.systemName + " was restarted", err
}

func damageIBMiObject(ctx context.Context, target *ibmiFaultTarget, args []string) (string, error) {
	return args[0] + " is damaged", target.manager.Damage(ctx, args[0])
}

// stoppedDataDir returns the real path of the queue manager's IFS directory. It fails if
// the queue manager is running, because its files would then change.
func (t *ibmiFaultTarget) stoppedDataDir() (string, error) {
	if t.manager.Status().State == string(qmgr.Running) {
		return "", fmt.Errorf("%s is running: end it first (ENDMQM)", t.manager.Name())
	}
	return filepath.Join(t.estate.systemDir(t.systemName), os400.Path(t.manager.DataDir())), nil
}

func backUpIFS(_ context.Context, target *ibmiFaultTarget, args []string) (string, error) {
	dir, err := target.stoppedDataDir()
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("data of %s is copied to %s", target.manager.Name(), args[0]), copyTree(dir, filepath.Join(args[0], "data"))
}

func restoreIFS(_ context.Context, target *ibmiFaultTarget, args []string) (string, error) {
	if args[1] != "data" {
		return "", fmt.Errorf("%w: only data can be restored, not %q; restore receivers with RSTOBJ", ErrUsage, args[1])
	}
	dir, err := target.stoppedDataDir()
	if err != nil {
		return "", err
	}
	if err := replaceTree(filepath.Join(args[0], "data"), dir); err != nil {
		return "", err
	}
	return fmt.Sprintf("data of %s restored from %s", target.manager.Name(), args[0]), target.machine.Reopen(target.manager.Name())
}

func loseReceiver(_ context.Context, target *ibmiFaultTarget, args []string) (string, error) {
	id := target.receiver(args[0])
	return id.String() + " is deleted", target.operatingSystem.Remove(id)
}

func flipReceiverByte(_ context.Context, target *ibmiFaultTarget, args []string) (string, error) {
	id := target.receiver(args[0])
	offset, err := parseCount("OFFSET", args[1])
	if err == nil {
		err = flipByte(target.operatingSystem.Disk(), target.operatingSystem.FileOf(id), offset)
	}
	if err != nil {
		return "", fmt.Errorf("byte %d of %s: %w", offset, id, err)
	}
	return fmt.Sprintf("byte %d of %s is corrupted", offset, id), nil
}

func damageReceiver(_ context.Context, target *ibmiFaultTarget, args []string) (string, error) {
	id := target.receiver(args[0])
	return id.String() + " is damaged", target.operatingSystem.MarkDamaged(id)
}

// lockHolder returns the job that the arguments of the lock or unlock fault name, or the
// default job.
func lockHolder(args []string) string {
	if len(args) > 1 {
		return args[1]
	}
	return defaultLockJob
}

func lockReceiver(_ context.Context, target *ibmiFaultTarget, args []string) (string, error) {
	id := target.receiver(args[0])
	return fmt.Sprintf("%s holds a lock on %s", lockHolder(args), id), target.operatingSystem.Lock(id, lockHolder(args))
}

func unlockReceiver(_ context.Context, target *ibmiFaultTarget, args []string) (string, error) {
	id := target.receiver(args[0])
	return fmt.Sprintf("%s holds no lock on %s", lockHolder(args), id), target.operatingSystem.Unlock(id, lockHolder(args))
}

func setRemoteJournals(_ context.Context, target *ibmiFaultTarget, args []string) (string, error) {
	states := map[string]bool{"active": true, "inactive": false}
	isActive, ok := states[strings.ToLower(args[0])]
	if !ok {
		return "", fmt.Errorf("%w: STATE %q is neither active nor inactive", ErrUsage, args[0])
	}
	var behind uint64
	if len(args) > 1 {
		var err error
		if behind, err = parseCount("ENTRIES", args[1]); err != nil {
			return "", err
		}
	}
	journal, err := target.operatingSystem.Journal(target.manager.Journal())
	if err != nil {
		return "", err
	}
	if len(journal.Remotes) == 0 {
		return "", fmt.Errorf("%s has no remote journal; add one with ADDMQMJRN", journal.ID)
	}
	for _, r := range journal.Remotes {
		if err := target.operatingSystem.SetRemote(journal.ID, r.ID, isActive, behind); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%d remote journals are %s, %d entries behind", len(journal.Remotes), strings.ToLower(args[0]), behind), nil
}

func setExitVeto(_ context.Context, target *ibmiFaultTarget, args []string) (string, error) {
	switch args[0] {
	case "on":
		return vetoProgram + " rejects every deletion", target.operatingSystem.AddExit(vetoProgram)
	case "off":
		return vetoProgram + " is no longer called", target.operatingSystem.RemoveExit(vetoProgram)
	default:
		return "", fmt.Errorf("%w: %q is neither on nor off", ErrUsage, args[0])
	}
}

// takeNextReceiverName creates a receiver with the name that the system would generate
// next, so that the next receiver change fails.
func takeNextReceiverName(_ context.Context, target *ibmiFaultTarget, _ []string) (string, error) {
	journal, err := target.operatingSystem.Journal(target.manager.Journal())
	if err != nil {
		return "", err
	}
	taken := target.operatingSystem.NextName(journal.Attached)
	return taken.String() + " already exists", target.operatingSystem.CreateReceiver(taken, journal.Threshold)
}

func setSequence(_ context.Context, target *ibmiFaultTarget, args []string) (string, error) {
	n, err := parseCount("NUMBER", args[0])
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("the next entry of %s has the number %d", target.manager.Journal(), n), target.operatingSystem.SetSequence(target.manager.Journal(), n)
}

// limitASP limits the free space in the auxiliary storage pool (ASP), the disk space of
// an IBM i system, to args[0] KB.
func limitASP(_ context.Context, target *ibmiFaultTarget, args []string) (string, error) {
	if args[0] == "none" {
		return "the ASP has no limit", target.operatingSystem.SetCapacity(0)
	}
	free, err := parseCount("FREE", args[0])
	if err != nil {
		return "", err
	}
	// The limit in bytes may take half of the int64 range. The other half is left for the
	// space already in use.
	const maxFreeKB = math.MaxInt64 / 2 / 1024
	if free > maxFreeKB {
		return "", fmt.Errorf("%w: FREE %d KB is too large", ErrUsage, free)
	}
	capacity := target.operatingSystem.Storage().Used + int64(free)*1024
	// A capacity of 0 would mean no limit.
	return fmt.Sprintf("the ASP has %d KB, of which %d are free", capacity/1024, free), target.operatingSystem.SetCapacity(max(1, capacity))
}
