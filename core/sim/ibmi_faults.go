package sim

import (
	"context"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmisim"
)

// ibmiFaults lists the faults of IBM i. Each entry is a [FaultKind]: name, arguments,
// description and the function that injects the fault.
func ibmiFaults() []FaultKind {
	return []FaultKind{
		{"crash", nil, "the queue manager crashes; journal entries that were not forced are lost", crashManager},
		{"ipl", nil, "the system fails and restarts with new receivers and sequence numbers from 1", onIBMi(restartSystem)},
		{"damage", []string{"OBJECT"}, "the file of a queue, of the queue manager object (*MQM) or of the catalogue (*CTLG) is destroyed (AMQ7472, MQRC 2101)", onIBMi(damageIBMiObject)},
		{"lose-receiver", []string{"RECEIVER"}, "a receiver is deleted even if it is needed (AMQ7432 when it is read)", onReceiver(loseReceiver)},
		{"flip-byte", []string{"RECEIVER", "OFFSET"}, "one byte of a receiver's file is corrupted on disk", onReceiver(flipReceiverByte)},
		{"damage-receiver", []string{"RECEIVER"}, "the system marks a receiver as damaged (CPF8136)", onReceiver(damageReceiver)},
		{"lock", []string{"RECEIVER", "[JOB]"}, "a job has a lock on a receiver, such as a save or a reader of the journal", onReceiver(lockReceiver)},
		{"unlock", []string{"RECEIVER", "[JOB]"}, "the job releases the lock", onReceiver(unlockReceiver)},
		{"remote", []string{"STATE", "[ENTRIES]"}, "remote journals become active or inactive and lag by ENTRIES entries", onIBMi(setRemoteJournals)},
		{"exit-veto", []string{"on|off"}, "an exit program rejects every receiver deletion", onIBMi(setExitVeto)},
		{"duplicate-segment-name", nil, "the name of the next receiver is taken (CPI70E3 at the next change)", onIBMi(takeNextReceiverName)},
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

// onIBMi adapts a function that injects a fault and describes it. It saves the state that
// the function has changed.
func onIBMi(inject func(m *ibmisim.Manager, args []string) (string, error)) faultFunc {
	return func(_ context.Context, target *faultTarget, args []string) (string, error) {
		m, err := target.estate.IBMiManager(target.manager.Name())
		if err != nil {
			return "", err
		}
		result, err := inject(m, args)
		if err != nil {
			return "", err
		}
		return result, m.System().Save()
	}
}

// onReceiver is like onIBMi for a fault whose first argument names a receiver. The function
// gets the other arguments, and the receiver's name replaces %s in its description.
func onReceiver(inject func(m *ibmisim.Manager, r *ibmisim.Receiver, args []string) (string, error)) faultFunc {
	return onIBMi(func(m *ibmisim.Manager, args []string) (string, error) {
		r, err := m.Receiver(strings.TrimPrefix(strings.ToUpper(args[0]), m.Library+"/"))
		if err != nil {
			return "", err
		}
		result, err := inject(m, r, args[1:])
		return strings.Replace(result, "%s", m.Library+"/"+r.Name, 1), err
	})
}

func restartSystem(m *ibmisim.Manager, _ []string) (string, error) {
	return "system " + m.System().Name + " was restarted", m.System().IPL()
}

func damageIBMiObject(m *ibmisim.Manager, args []string) (string, error) {
	return args[0] + " is damaged", m.Damage(args[0])
}

// stoppedDataDir returns the real path of the queue manager's IFS directory. It fails if
// the queue manager is running, because its files would then change.
func stoppedDataDir(m *ibmisim.Manager) (string, error) {
	if m.State == ibmisim.Running {
		return "", fmt.Errorf("%s is running: end it first (ENDMQM)", m.Name)
	}
	return filepath.Join(m.System().Dir, m.DataDir()), nil
}

func backUpIFS(m *ibmisim.Manager, args []string) (string, error) {
	dir, err := stoppedDataDir(m)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("data of %s is copied to %s", m.Name, args[0]), copyTree(dir, filepath.Join(args[0], "data"))
}

func restoreIFS(m *ibmisim.Manager, args []string) (string, error) {
	if args[1] != "data" {
		return "", fmt.Errorf("%w: only data can be restored, not %q; restore receivers with RSTOBJ", ErrUsage, args[1])
	}
	dir, err := stoppedDataDir(m)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("data of %s restored from %s", m.Name, args[0]), replaceTree(filepath.Join(args[0], "data"), dir)
}

func loseReceiver(m *ibmisim.Manager, r *ibmisim.Receiver, _ []string) (string, error) {
	return "%s is deleted", m.RemoveReceiver(r)
}

func flipReceiverByte(m *ibmisim.Manager, r *ibmisim.Receiver, args []string) (string, error) {
	offset, err := parseCount("OFFSET", args[0])
	if err != nil {
		return "", err
	}
	if offset >= uint64(r.Size) {
		return "", fmt.Errorf("%w: %s has only %d bytes", ErrUsage, r.Name, r.Size)
	}
	return "byte " + args[0] + " of %s is corrupted", flipByte(m.System().Disk, m.FileOf(r), offset)
}

func damageReceiver(m *ibmisim.Manager, r *ibmisim.Receiver, _ []string) (string, error) {
	return "%s is damaged", m.DamageReceiver(r)
}

// lockHolder returns the job that the lock or unlock fault names, or a default.
func lockHolder(args []string) string {
	if len(args) > 0 {
		return args[0]
	}
	return "000000/QSECOFR/CDCREADER"
}

func lockReceiver(_ *ibmisim.Manager, r *ibmisim.Receiver, args []string) (string, error) {
	if !slices.Contains(r.LockedBy, lockHolder(args)) {
		r.LockedBy = append(r.LockedBy, lockHolder(args))
	}
	return lockHolder(args) + " holds a lock on %s", nil
}

func unlockReceiver(_ *ibmisim.Manager, r *ibmisim.Receiver, args []string) (string, error) {
	r.LockedBy = slices.DeleteFunc(r.LockedBy, func(job string) bool { return job == lockHolder(args) })
	return lockHolder(args) + " holds no lock on %s", nil
}

func setRemoteJournals(m *ibmisim.Manager, args []string) (string, error) {
	state := strings.ToLower(args[0])
	behind, err := parseCount("ENTRIES", append(args, "0")[1])
	switch {
	case err != nil:
		return "", err
	case state != "active" && state != "inactive":
		return "", fmt.Errorf("%w: STATE %q is neither active nor inactive", ErrUsage, args[0])
	case len(m.Remotes) == 0:
		return "", fmt.Errorf("%s/%s has no remote journal; add one with ADDMQMJRN", m.Library, ibmisim.Journal)
	}
	for _, r := range m.Remotes {
		m.SetRemote(r, state == "active", behind)
	}
	return fmt.Sprintf("%d remote journals are %s, %d entries behind", len(m.Remotes), state, behind), nil
}

func setExitVeto(m *ibmisim.Manager, args []string) (string, error) {
	if args[0] != "on" && args[0] != "off" {
		return "", fmt.Errorf("%w: %q is neither on nor off", ErrUsage, args[0])
	}
	s := m.System()
	s.Exits = slices.DeleteFunc(s.Exits, func(program string) bool { return program == ibmisim.VetoProgram })
	if args[0] == "off" {
		return ibmisim.VetoProgram + " is no longer called", nil
	}
	s.Exits = append(s.Exits, ibmisim.VetoProgram)
	return ibmisim.VetoProgram + " rejects every deletion", nil
}

func takeNextReceiverName(m *ibmisim.Manager, _ []string) (string, error) {
	r, err := m.TakeNextName()
	return m.Library + "/" + r.Name + " already exists", err
}

func setSequence(m *ibmisim.Manager, args []string) (string, error) {
	n, err := parseCount("NUMBER", args[0])
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("the next entry of %s/%s has the number %d", m.Library, ibmisim.Journal, n), m.SetSequence(n)
}

func limitASP(m *ibmisim.Manager, args []string) (string, error) {
	s := m.System()
	if args[0] == "none" {
		s.SetCapacity(0)
		return "the ASP has no limit", nil
	}
	free, err := parseCount("FREE", args[0])
	if err != nil {
		return "", err
	}
	// Half of the int64 range is left for the space that is in use.
	if free > math.MaxInt64/2/1024 {
		return "", fmt.Errorf("%w: FREE %d KB is too large", ErrUsage, free)
	}
	s.SetCapacity(s.Used() + int64(free)*1024)
	return fmt.Sprintf("the ASP has %d KB, of which %d are free", s.Capacity/1024, free), nil
}
