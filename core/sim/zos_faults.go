package sim

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/fsys"
)

// zosFaults lists the faults of z/OS. Each entry is a [FaultKind]: name, arguments,
// description and the function that injects the fault. A fault that affects one member of
// a queue-sharing group affects all members if it is injected into the group.
//
// A structure is a coupling facility structure, which holds the group's shared queues.
// Its large messages are stored in shared message data sets (SMDS).
func zosFaults() []FaultKind {
	structure := []string{"STRUCTURE"}
	return []FaultKind{
		{"crash", nil, "the member, or every member, ends abnormally; START QMGR restarts it", crashManager},
		{"fail-structure", structure, "the structure loses its content (CSQE035E, reason 2373); CSQ_ADMIN is rebuilt",
			onZOS("Structure %s has failed", (*zossim.Group).FailStructure)},
		{"lose-connectivity", structure, "the member loses its link to the structure and ends, unless CFCONLOS is TOLERATE", setConnectivity(false)},
		{"restore-connectivity", structure, "the link works again", setConnectivity(true)},
		{"stop-offload", nil, "log offload hangs, so the active logs fill up (CSQJ110E, CSQJ111A)",
			onZOS("Log offload on %s is stopped", func(g *zossim.Group, name string) error { return g.SetOffload(name, false) })},
		{"start-offload", nil, "log offload continues",
			onZOS("Log offload on %s is running", func(g *zossim.Group, name string) error { return g.SetOffload(name, true) })},
		{"offline-page-set", nil, "a page set without queues goes offline, and needs the log from now on (CSQI005I)",
			onZOS("A page set of %s is offline", func(g *zossim.Group, name string) error { return g.SetPageSetOnline(name, false) })},
		{"online-page-set", nil, "that page set is online again, unless some of that log is missing",
			onZOS("The page sets of %s are online", func(g *zossim.Group, name string) error { return g.SetPageSetOnline(name, true) })},
		{"stop-db2", nil, "Db2 is unavailable, so BACKUP and RECOVER CFSTRUCT fail (00C50006)",
			onZOS("Db2 is unavailable to %s", func(g *zossim.Group, name string) error { return g.SetDB2(name, false) })},
		{"start-db2", nil, "Db2 is available again",
			onZOS("Db2 is available to %s", func(g *zossim.Group, name string) error { return g.SetDB2(name, true) })},
		{"delete-db2-row", []string{"MROWID"}, "Db2 loses a segment of a large message; a get then fails the structure (reason 2373)",
			onZOS("Row %s is deleted from CSQ.ADMIN_B_MESSAGES", (*zossim.Group).DeleteDB2Row)},
		{"delete-queue-row", []string{"QUEUE"}, "Db2 loses the definition of a shared queue; CSQ5PQSG VERIFY QSG reports it (CSQU578E)",
			onZOS("The definition of %s is deleted from CSQ.OBJ_B_QUEUE", (*zossim.Group).DeleteQueueRow)},
		{"hang-backups", nil, "backups are accepted but do not finish until the member is restarted",
			onZOS("Backups on %s hang until it is restarted", (*zossim.Group).HangBackups)},
		{"fill-volumes", structure, "the structure's shared message data sets cannot expand (CSQE218E)",
			onZOS("The SMDS volumes of %s are full", (*zossim.Group).FillVolumes)},
		{"add-volume", structure, "each of these data sets gets another volume with free space",
			onZOS("Each SMDS of %s has another volume", (*zossim.Group).AddVolume)},
		{"backup", []string{"DIR"}, "the page sets are copied to a new directory; the backup of an active member is fuzzy", backUpPageSets},
		{"restore", []string{"DIR", "data"}, "the page sets of the stopped member are replaced with such a backup; the logs stay", restorePageSets},
		{"copy-page-sets", nil, "takes a fuzzy backup of each page set, as <page set>.COPY",
			onZOS("The page sets of %s are copied", (*zossim.Group).CopyPageSets)},
		{"copy-db2", nil, "copies the group's Db2 tables, including CSQ.ADMIN_B_STRBACKUP",
			onZOS("The Db2 tables of %s are copied", func(g *zossim.Group, _ string) error { return g.CopyDB2() })},
		{"slow-volumes", structure, "I/O to these data sets takes ten times as long; see mqhk sim smf",
			onZOS("The SMDS volumes of %s are slow", func(g *zossim.Group, name string) error { return g.SetVolumesSlow(name, true) })},
		{"fast-volumes", structure, "I/O to these data sets has its normal speed again",
			onZOS("The SMDS volumes of %s have their normal speed", func(g *zossim.Group, name string) error { return g.SetVolumesSlow(name, false) })},
		{"restore-db2", nil, "at an alternative site, restores Db2 from that copy",
			onZOS("The Db2 tables of %s are restored", func(g *zossim.Group, _ string) error { return g.RestoreDB2() })},
		{"restore-strbackup", nil, "then restores the table CSQ.ADMIN_B_STRBACKUP",
			onZOS("The structure backups of %s are known again", func(g *zossim.Group, _ string) error { return g.RestoreBackupTable() })},
		{"spike", []string{"QUEUE", "COUNT", "KB"}, "an application puts persistent messages all at once, until reason 2192", putSpike},
		{"drain", []string{"QUEUE"}, "an application gets all messages", drainQueue},
		{"open-unit", []string{"QUEUE", "[prepared]"}, "an application puts a message and leaves its unit of work open or in doubt", openUnit},
		{"end-unit", []string{"NUMBER", "commit|backout"}, "the application ends that unit of work", endUnit},
	}
}

// onZOS returns a fault that calls inject with the fault's first argument or, if there is
// none, with the name of the member or group. resultFormat describes the effect; its %s
// is that same name.
func onZOS(resultFormat string, inject func(g *zossim.Group, name string) error) faultFunc {
	return func(_ context.Context, target *faultTarget, args []string) (string, error) {
		name := target.manager.Name()
		group := target.estate.Group(name)
		if len(args) > 0 {
			name = args[0]
		}
		err := inject(group, name)
		if errors.Is(err, zossim.ErrInvalid) {
			err = fmt.Errorf("%w: %w", ErrUsage, err)
		}
		return fmt.Sprintf(resultFormat, name), err
	}
}

func backUpPageSets(_ context.Context, target *faultTarget, args []string) (string, error) {
	name := target.manager.Name()
	dir := filepath.Clean(args[0])
	if err := os.MkdirAll(filepath.Dir(dir), 0o700); err != nil {
		return "", err
	}
	if err := os.Mkdir(dir, 0o700); err != nil { // never overwrite a backup
		return "", err
	}
	err := target.estate.Group(name).BackUpPageSets(name, fsys.Dir(dir))
	return fmt.Sprintf("The page sets of %s are copied to %s", name, dir), err
}

func restorePageSets(_ context.Context, target *faultTarget, args []string) (string, error) {
	if args[1] != "data" {
		return "", fmt.Errorf("%w: only data can be restored, not %q", ErrUsage, args[1])
	}
	name := target.manager.Name()
	err := target.estate.Group(name).RestorePageSets(name, fsys.Dir(args[0]))
	return fmt.Sprintf("The page sets of %s are restored from %s", name, args[0]), err
}

// setConnectivity returns a fault that cuts or restores the link to the structure args[0].
func setConnectivity(connected bool) faultFunc {
	return func(ctx context.Context, target *faultTarget, args []string) (string, error) {
		name := target.manager.Name()
		format := " has lost connectivity to %s"
		if connected {
			format = " has connectivity to %s"
		}
		result, err := onZOS(name+format, func(g *zossim.Group, structure string) error { return g.SetConnectivity(name, structure, connected) })(ctx, target, args)
		state, _ := target.manager.state()
		return result + " and is " + state, err
	}
}

// putSpike puts args[1] persistent messages of args[2] KB each to the queue args[0]. It
// stops early if the storage is full.
func putSpike(ctx context.Context, target *faultTarget, args []string) (string, error) {
	const maxKB = 100 << 10
	count, countErr := parseCount("COUNT", args[1])
	kb, err := parseCount("KB", args[2])
	if err := errors.Join(countErr, err); err != nil {
		return "", err
	}
	if kb > maxKB {
		return "", fmt.Errorf("%w: a message has at most %d KB", ErrUsage, maxKB)
	}
	msg := engine.Message{Persistent: true, Body: make([]byte, kb<<10)}
	copy(msg.Body, workload.Marker)
	qm := target.manager.connect(target.system.clock.Now)
	n, err := repeatInUnit(ctx, qm, count, zossim.ErrMediumFull, func(u workload.Unit) error { return u.Put(ctx, args[0], msg) })
	result := fmt.Sprintf("Put %d of %d messages to %s", n, count, args[0])
	if n < count {
		result += "; the next put failed with " + zossim.ErrMediumFull.Error()
	}
	return result, err
}

func drainQueue(ctx context.Context, target *faultTarget, args []string) (string, error) {
	n, err := repeatInUnit(ctx, target.manager.connect(target.system.clock.Now), math.MaxUint64, engine.ErrNoMessage, func(u workload.Unit) error {
		_, err := u.Get(ctx, args[0])
		return err
	})
	return fmt.Sprintf("Got %d messages from %s", n, args[0]), err
}

// repeatInUnit runs op in one unit of work, limit times or until op returns stopErr, and
// then commits. It returns the number of successful calls.
func repeatInUnit(ctx context.Context, qm workload.QueueManager, limit uint64, stopErr error, op func(workload.Unit) error) (uint64, error) {
	u, err := qm.Begin(faultApplication)
	if err != nil {
		return 0, err
	}
	var n uint64
	for ; n < limit; n++ {
		err = errors.Join(ctx.Err(), op(u))
		if err != nil {
			break
		}
	}
	if err == nil || errors.Is(err, stopErr) {
		err = u.Commit(ctx)
	}
	if err != nil {
		if backoutErr := u.Backout(ctx); !errors.Is(backoutErr, engine.ErrUnitEnded) { // a structure failure ends the unit
			err = errors.Join(err, backoutErr)
		}
		return 0, err
	}
	return n, nil
}
