package sim

import (
	"context"
	"fmt"
	"math"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
)

// vetoProgram is an exit program that rejects every deletion. defaultLockJob holds the
// lock if the lock fault names no job.
const (
	vetoProgram    = "QGPL/VETO"
	defaultLockJob = "000000/QSECOFR/CDCREADER"
)

// ibmiFaultTarget is a [faultTarget] on IBM i.
type ibmiFaultTarget struct {
	*ibmiSystem
	estate  *Estate
	name    string // of the system
	manager *qmgr.Manager
}

// onIBMi adapts an IBM i fault to [faultFunc].
func onIBMi(do func(context.Context, *ibmiFaultTarget, []string) (string, error)) faultFunc {
	return func(ctx context.Context, v *faultTarget, args []string) (string, error) {
		m, ok := v.manager.(ibmiManager)
		if !ok {
			return "", fmt.Errorf("%w: %s is not on IBM i", ErrUsage, v.manager.Name())
		}
		return do(ctx, &ibmiFaultTarget{m.system, v.estate, v.system.name, m.Manager}, args)
	}
}

// receiver resolves a receiver name. The library defaults to the queue manager's.
func (v *ibmiFaultTarget) receiver(name string) os400.ID {
	if library, receiver, ok := strings.Cut(strings.ToUpper(name), "/"); ok {
		return os400.ID{Library: library, Name: receiver}
	}
	return os400.ID{Library: v.manager.Library(), Name: strings.ToUpper(name)}
}

func ibmiFaults() []FaultKind {
	return []FaultKind{
		{"crash", nil, "the queue manager crashes; journal entries that were not forced are lost", crash},
		{"ipl", nil, "the system fails and restarts with new receivers and sequence numbers from 1", onIBMi(ipl)},
		{"damage", []string{"OBJECT"}, "the file of a queue, of the queue manager object (*MQM) or of the catalogue (*CTLG) is destroyed (AMQ7472, MQRC 2101)", onIBMi(damage)},
		{"lose-receiver", []string{"RECEIVER"}, "a receiver is deleted even if it is needed (AMQ7432 when it is read)", onIBMi(loseReceiver)},
		{"flip-byte", []string{"RECEIVER", "OFFSET"}, "one byte of a receiver's file is corrupted on disk", onIBMi(flipReceiver)},
		{"damage-receiver", []string{"RECEIVER"}, "the system marks a receiver as damaged (CPF8136)", onIBMi(damageReceiver)},
		{"lock", []string{"RECEIVER", "[JOB]"}, "a job holds a lock on a receiver, such as a save or a reader of the journal", onIBMi(lockReceiver)},
		{"unlock", []string{"RECEIVER", "[JOB]"}, "the job releases the lock", onIBMi(unlockReceiver)},
		{"remote", []string{"STATE", "[ENTRIES]"}, "remote journals become active or inactive and lag by ENTRIES entries", onIBMi(setRemoteJournals)},
		{"exit-veto", []string{"on|off"}, "an exit program rejects every receiver deletion", onIBMi(exitVeto)},
		{"name-clash", nil, "the name of the next receiver is taken (CPI70E3 at the next change)", onIBMi(nameClash)},
		{"sequence", []string{"NUMBER"}, "sets the next sequence number; journaling stops at the maximum (CPA7090)", onIBMi(setSequence)},
		{"asp", []string{"FREE"}, "limits free space in the ASP to FREE KB (CPA7090 when full); none removes the limit", onIBMi(limitASP)},
		{"clock-back", []string{"DURATION"}, "the system's clock is set back", clockBack},
		{"clock-forward", []string{"DURATION"}, "the system's clock is set forward", clockForward},
		{"open-unit", []string{"QUEUE", "[prepared]"}, "an application puts a message and leaves its unit of work open or in doubt", openUnit},
		{"end-unit", []string{"NUMBER", "commit|backout"}, "the application ends that unit of work", endUnit},
	}
}

func ipl(ctx context.Context, v *ibmiFaultTarget, _ []string) (string, error) {
	_, err := v.machine.Run(ctx, v.estate.Job(), "PWRDWNSYS OPTION(*IMMED) RESTART(*YES)")
	return "system " + v.name + " was restarted", err
}

func damage(ctx context.Context, v *ibmiFaultTarget, args []string) (string, error) {
	return args[0] + " is damaged", v.manager.Damage(ctx, args[0])
}

func loseReceiver(_ context.Context, v *ibmiFaultTarget, args []string) (string, error) {
	id := v.receiver(args[0])
	return id.String() + " is deleted", v.os.Remove(id)
}

func flipReceiver(_ context.Context, v *ibmiFaultTarget, args []string) (string, error) {
	id := v.receiver(args[0])
	offset, err := parseCount("OFFSET", args[1])
	if err == nil {
		err = flipByte(v.os.Disk(), v.os.FileOf(id), offset)
	}
	if err != nil {
		return "", fmt.Errorf("byte %d of %s: %w", offset, id, err)
	}
	return fmt.Sprintf("byte %d of %s is corrupted", offset, id), nil
}

func damageReceiver(_ context.Context, v *ibmiFaultTarget, args []string) (string, error) {
	id := v.receiver(args[0])
	return id.String() + " is damaged", v.os.MarkDamaged(id)
}

func lockJob(args []string) string {
	if len(args) > 1 {
		return args[1]
	}
	return defaultLockJob
}

func lockReceiver(_ context.Context, v *ibmiFaultTarget, args []string) (string, error) {
	id := v.receiver(args[0])
	return fmt.Sprintf("%s holds a lock on %s", lockJob(args), id), v.os.Lock(id, lockJob(args))
}

func unlockReceiver(_ context.Context, v *ibmiFaultTarget, args []string) (string, error) {
	id := v.receiver(args[0])
	return fmt.Sprintf("%s holds no lock on %s", lockJob(args), id), v.os.Unlock(id, lockJob(args))
}

func setRemoteJournals(_ context.Context, v *ibmiFaultTarget, args []string) (string, error) {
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
	journal, err := v.os.Journal(v.manager.Journal())
	if err != nil {
		return "", err
	}
	if len(journal.Remotes) == 0 {
		return "", fmt.Errorf("%s has no remote journal; add one with ADDMQMJRN", journal.ID)
	}
	for _, r := range journal.Remotes {
		if err := v.os.SetRemote(journal.ID, r.ID, isActive, behind); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%d remote journals are %s, %d entries behind", len(journal.Remotes), strings.ToLower(args[0]), behind), nil
}

func exitVeto(_ context.Context, v *ibmiFaultTarget, args []string) (string, error) {
	switch args[0] {
	case "on":
		return vetoProgram + " rejects every deletion", v.os.AddExit(vetoProgram)
	case "off":
		return vetoProgram + " is no longer called", v.os.RemoveExit(vetoProgram)
	default:
		return "", fmt.Errorf("%w: %q is neither on nor off", ErrUsage, args[0])
	}
}

func nameClash(_ context.Context, v *ibmiFaultTarget, _ []string) (string, error) {
	journal, err := v.os.Journal(v.manager.Journal())
	if err != nil {
		return "", err
	}
	taken := v.os.NextName(journal.Attached)
	return taken.String() + " already exists", v.os.CreateReceiver(taken, journal.Threshold)
}

func setSequence(_ context.Context, v *ibmiFaultTarget, args []string) (string, error) {
	n, err := parseCount("NUMBER", args[0])
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("the next entry of %s has the number %d", v.manager.Journal(), n), v.os.SetSequence(v.manager.Journal(), n)
}

func limitASP(_ context.Context, v *ibmiFaultTarget, args []string) (string, error) {
	if args[0] == "none" {
		return "the ASP has no limit", v.os.SetCapacity(0)
	}
	free, err := parseCount("FREE", args[0])
	if err != nil {
		return "", err
	}
	if free > math.MaxInt64/2048 {
		return "", fmt.Errorf("%w: FREE %d KB is too large", ErrUsage, free)
	}
	capacity := v.os.Storage().Used + int64(free)*1024
	return fmt.Sprintf("the ASP has %d KB, of which %d are free", capacity/1024, free), v.os.SetCapacity(max(1, capacity))
}
