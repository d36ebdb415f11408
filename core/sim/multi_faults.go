package sim

import (
	"context"
	"fmt"
	"math"
	"path"
	"path/filepath"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/internal/fsys"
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
		{"backup", []string{"DIR"}, "data and log of the stopped queue manager are copied to a new directory", onMulti(backUp)},
		{"restore", []string{"DIR", "[data|log]"}, "data, log or both are replaced with such a backup", onMulti(restoreBackup)},
		{"clock-back", []string{"DURATION"}, "the system's clock is set back", setClockBack},
		{"clock-forward", []string{"DURATION"}, "the system's clock is set forward", setClockForward},
		{"open-unit", []string{"QUEUE", "[prepared]"}, "an application puts a message and leaves its unit of work open or in doubt", openUnit},
		{"end-unit", []string{"NUMBER", "commit|backout"}, "the application ends that unit of work", endUnit},
	}
}

// multiFaultTarget is a [faultTarget] on Multiplatforms.
type multiFaultTarget struct {
	backend multiBackend
	disk    fsys.FS // the system's disk
	root    string  // the directory of disk on the real machine
	manager *qmgr.Manager
}

// onMulti adapts a Multiplatforms fault to [faultFunc].
func onMulti(inject func(context.Context, *multiFaultTarget, []string) (string, error)) faultFunc {
	return func(ctx context.Context, target *faultTarget, args []string) (string, error) {
		m, ok := target.manager.(multiManager)
		if !ok {
			return "", fmt.Errorf("%w: %s is not on Multiplatforms", ErrUsage, target.manager.Name())
		}
		opts, _ := target.estate.multiOptions(systemState{Name: target.system.name})
		return inject(ctx, &multiFaultTarget{m.backend, opts.Disk, opts.Root, m.Manager}, args)
	}
}

// queueManagerObject is the argument that selects the queue manager object.
const queueManagerObject = "*QMGR"

func damageMultiObject(ctx context.Context, target *multiFaultTarget, args []string) (string, error) {
	ref := engine.Ref{Kind: engine.Queue, Name: args[0]}
	if strings.EqualFold(args[0], queueManagerObject) {
		ref = engine.Ref{Kind: objects.QueueManager, Name: target.manager.Name()}
	}
	return args[0] + " is damaged", target.manager.Damage(ctx, ref)
}

// resolveFile converts a fault's file argument to a name on t.disk. The argument is an
// extent name, a path relative to the system's directory, or an absolute path inside that
// directory.
func (t *multiFaultTarget) resolveFile(name string) (string, error) {
	if _, _, err := mq.ParseExtent(name); err == nil {
		return t.extentPath(name), nil
	}
	name = filepath.ToSlash(name)
	if !path.IsAbs(name) {
		return path.Clean(name), nil
	}
	rel, ok := strings.CutPrefix(path.Clean(name), path.Clean(t.root)+"/")
	if !ok {
		return "", fmt.Errorf("%w: %s is outside the system's directory %s", ErrUsage, name, t.root)
	}
	return rel, nil
}

func (t *multiFaultTarget) extentPath(name string) string {
	return path.Join(t.manager.LogDir(), "active", strings.ToUpper(name))
}

func loseFile(_ context.Context, target *multiFaultTarget, args []string) (string, error) {
	name, err := target.resolveFile(args[0])
	if err != nil {
		return "", err
	}
	return name + " is deleted", target.disk.Remove(name)
}

func loseExtent(_ context.Context, target *multiFaultTarget, args []string) (string, error) {
	if _, _, err := mq.ParseExtent(args[0]); err != nil {
		return "", fmt.Errorf("%w: %w", ErrUsage, err)
	}
	return args[0] + " is deleted", target.disk.Remove(target.extentPath(args[0]))
}

func flipFileByte(_ context.Context, target *multiFaultTarget, args []string) (string, error) {
	name, err := target.resolveFile(args[0])
	if err != nil {
		return "", err
	}
	offset, err := parseCount("OFFSET", args[1])
	if err == nil {
		err = flipByte(target.disk, name, offset)
	}
	if err != nil {
		return "", fmt.Errorf("byte %d of %s: %w", offset, name, err)
	}
	return fmt.Sprintf("byte %d of %s is corrupted", offset, name), nil
}

func limitFileSystem(_ context.Context, target *multiFaultTarget, args []string) (string, error) {
	if args[0] == "none" {
		return "the file system has no limit", target.backend.SetFreeSpace(-1)
	}
	free, err := parseCount("FREE", args[0])
	if err != nil {
		return "", err
	}
	// Leave half of the int64 range for the space already in use.
	if free > math.MaxInt64/2048 {
		return "", fmt.Errorf("%w: FREE %d KB is too large", ErrUsage, free)
	}
	return fmt.Sprintf("%d KB are free in the file system", free), target.backend.SetFreeSpace(int64(free) * 1024)
}

// checkStopped returns an error if the queue manager is running, because a consistent
// backup or restore requires that its files do not change.
func (t *multiFaultTarget) checkStopped() error {
	if state := t.manager.State(); state == qmgr.Running {
		return fmt.Errorf("%s is %s: end it first (endmqm -w)", t.manager.Name(), state)
	}
	return nil
}

// backupDirs returns the directories that a backup covers, keyed by "data" and "log".
func (t *multiFaultTarget) backupDirs() map[string]string {
	realPath := func(name string) string { return filepath.Join(filepath.FromSlash(t.root), filepath.FromSlash(name)) }
	return map[string]string{"data": realPath(t.manager.DataDir()), "log": realPath(t.manager.LogDir())}
}

func backUp(_ context.Context, target *multiFaultTarget, args []string) (string, error) {
	if err := target.checkStopped(); err != nil {
		return "", err
	}
	for part, dir := range target.backupDirs() {
		if err := copyTree(dir, filepath.Join(args[0], part)); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("data and log of %s are copied to %s", target.manager.Name(), args[0]), nil
}

func restoreBackup(_ context.Context, target *multiFaultTarget, args []string) (string, error) {
	parts := target.backupDirs()
	restored := "data and log of " + target.manager.Name()
	if len(args) > 1 {
		dir, ok := parts[args[1]]
		if !ok {
			return "", fmt.Errorf("%w: %q is neither data nor log", ErrUsage, args[1])
		}
		parts, restored = map[string]string{args[1]: dir}, args[1]+" of "+target.manager.Name()
	}
	if err := target.checkStopped(); err != nil {
		return "", err
	}
	for part, dir := range parts {
		if err := replaceTree(filepath.Join(args[0], part), dir); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%s restored from %s", restored, args[0]), target.backend.Reopen(target.manager.Name())
}
