package sim

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path"
	"path/filepath"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/engine"
)

// multiFaults lists the faults of Multiplatforms. Each entry is a [FaultKind]: name,
// arguments, description and the function that injects the fault.
func multiFaults() []FaultKind {
	return []FaultKind{
		{"crash", nil, "the queue manager crashes; log records that were not forced are lost", crashManager},
		{"damage", []string{"OBJECT"}, "a queue, or the queue manager object (*QMGR), is damaged (AMQ7472, MQRC 2101)", onMulti(damageMultiObject)},
		{"lose-file", []string{"PATH"}, "a file is removed; PATH is its real path or starts with var/mqm", onMulti(loseFile)},
		{"lose-extent", []string{"EXTENT"}, "a log extent is removed even if it is needed (AMQ7017 at restart, AMQ6767 in media recovery)", onMulti(loseExtent)},
		{"flip-byte", []string{"FILE", "OFFSET"}, "one byte of an extent, or of a file given by its path, is corrupted on disk", onMulti(flipFileByte)},
		{"file-system", []string{"FREE"}, "limits free space in the file system to FREE KB (AMQ6708 when full); none removes the limit", onMulti(limitFileSystem)},
		{"data-disk", []string{"PERCENT"}, "DISPLAY QMSTATUS shows a separate data disk that is this full (DATFSUSE)", onMulti(fillDataDisk)},
		{"quorum", []string{"COUNT"}, "DISPLAY QMSTATUS shows this many of three Native HA instances in sync (QUORUM)", onMulti(setQuorum)},
		{"backup", []string{"DIR"}, "data and log of the stopped queue manager are copied to a new directory", onMulti(backUp)},
		{"restore", []string{"DIR", "[data|log]"}, "data, log or both are replaced with such a backup", onMulti(restoreBackup)},
		{"incomplete-dump", []string{"on|off"}, "dmpmqcfg omits objects, and still exits with 0", onMulti(setIncompleteDump)},
		{"clock-back", []string{"DURATION"}, "the system's clock is set back", setClockBack},
		{"clock-forward", []string{"DURATION"}, "the system's clock is set forward", setClockForward},
		{"open-unit", []string{"QUEUE", "[prepared]"}, "an application puts a message and leaves its unit of work open or in doubt", openUnit},
		{"end-unit", []string{"NUMBER", "commit|backout"}, "the application ends that unit of work", endUnit},
	}
}

// onMulti adapts a Multiplatforms fault to [faultFunc].
func onMulti(inject func(multiManager, []string) (string, error)) faultFunc {
	return func(_ context.Context, target *faultTarget, args []string) (string, error) {
		m, _ := target.manager.(multiManager) // faults are looked up by platform
		return inject(m, args)
	}
}

func damageMultiObject(m multiManager, args []string) (string, error) {
	ref := engine.Ref{Kind: engine.Queue, Name: args[0]}
	if strings.EqualFold(args[0], "*QMGR") {
		ref = engine.Ref{Kind: engine.QueueManager, Name: m.Name()}
	}
	return args[0] + " is damaged", m.Damage(ref)
}

// resolveFile returns the name on the system's disk of an extent, or of a path that is
// absolute or relative to the system's directory.
func (m multiManager) resolveFile(name string) (string, error) {
	if _, _, err := mq.ParseExtent(name); err == nil {
		name = m.LogStatus().Path + strings.ToUpper(name)
	}
	if !filepath.IsAbs(name) {
		return path.Clean(filepath.ToSlash(name)), nil
	}
	name, err := m.host.Resolve(name)
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrUsage, err)
	}
	return name, nil
}

func loseFile(m multiManager, args []string) (string, error) {
	name, err := m.resolveFile(args[0])
	if err != nil {
		return "", err
	}
	return args[0] + " is deleted", m.host.disk.Remove(name)
}

func loseExtent(m multiManager, args []string) (string, error) {
	if _, _, err := mq.ParseExtent(args[0]); err != nil {
		return "", fmt.Errorf("%w: %w", ErrUsage, err)
	}
	return loseFile(m, args)
}

func flipFileByte(m multiManager, args []string) (string, error) {
	name, err := m.resolveFile(args[0])
	if err != nil {
		return "", err
	}
	offset, err := parseCount("OFFSET", args[1])
	if err != nil {
		return "", err
	}
	if err := flipByte(m.host.disk, name, offset); err != nil {
		return "", fmt.Errorf("byte %d of %s: %w", offset, name, err)
	}
	return fmt.Sprintf("byte %d of %s is corrupted", offset, name), nil
}

func limitFileSystem(m multiManager, args []string) (string, error) {
	if args[0] == "none" {
		return "the file system has no limit", m.host.SetFreeSpace(-1)
	}
	free, err := parseCount("FREE", args[0])
	if err != nil {
		return "", err
	}
	// Leave half of the int64 range for the space already in use.
	if free > math.MaxInt64/2048 {
		return "", fmt.Errorf("%w: FREE %d KB is too large", ErrUsage, free)
	}
	return fmt.Sprintf("%d KB are free in the file system", free), m.host.SetFreeSpace(int64(free) * 1024)
}

func fillDataDisk(m multiManager, args []string) (string, error) {
	if percent, err := parseCount("PERCENT", args[0]); err != nil || percent > 100 {
		return "", fmt.Errorf("%w: PERCENT must be 0 to 100", ErrUsage)
	}
	if err := m.SetStatus("DATFSSZ", "2048"); err != nil {
		return "", err
	}
	if err := m.SetStatus("DATFSUSE", args[0]); err != nil {
		return "", err
	}
	return "the data disk is " + args[0] + "% full", nil
}

func setQuorum(m multiManager, args []string) (string, error) {
	if count, err := parseCount("COUNT", args[0]); err != nil || count > 3 {
		return "", fmt.Errorf("%w: COUNT must be 0 to 3", ErrUsage)
	}
	return args[0] + " of 3 instances are in sync", m.SetStatus("QUORUM", args[0]+"/3")
}

func setIncompleteDump(m multiManager, args []string) (string, error) {
	result, ok := map[string]string{"on": "dmpmqcfg omits objects", "off": "dmpmqcfg prints all objects"}[args[0]]
	if !ok {
		return "", fmt.Errorf("%w: %q is neither on nor off", ErrUsage, args[0])
	}
	return result, m.SetIncompleteDump(args[0] == "on")
}

// eachDir calls do for the data directory, the log directory or, if only is empty, both. The
// queue manager must be stopped, so that its files do not change.
func (m multiManager) eachDir(only string, do func(part, dir string) error) error {
	if m.Running() {
		return fmt.Errorf("%s is %s: end it first (endmqm -w)", m.Name(), m.State())
	}
	data, log := m.Dirs()
	for part, dir := range map[string]string{"data": data, "log": log} {
		if only == "" || only == part {
			if err := do(part, filepath.FromSlash(dir)); err != nil {
				return err
			}
		}
	}
	return nil
}

func backUp(m multiManager, args []string) (string, error) {
	err := m.eachDir("", func(part, dir string) error { return copyTree(dir, filepath.Join(args[0], part)) })
	return fmt.Sprintf("data and log of %s are copied to %s", m.Name(), args[0]), err
}

func restoreBackup(m multiManager, args []string) (string, error) {
	only := strings.Join(args[1:], "")
	if only != "" && only != "data" && only != "log" {
		return "", fmt.Errorf("%w: %q is neither data nor log", ErrUsage, only)
	}
	if err := m.eachDir(only, func(part, dir string) error { return replaceTree(filepath.Join(args[0], part), dir) }); err != nil {
		return "", err
	}
	m.Reopen()
	return fmt.Sprintf("%s of %s restored from %s", cmp.Or(only, "data and log"), m.Name(), args[0]), m.host.Unreadable()[m.Name()]
}
