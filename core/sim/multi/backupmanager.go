package multi

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/internal/fsys"
)

// A backup queue manager is IBM MQ's cold standby for disaster recovery. It is a copy of
// another queue manager, the primary. The administrator keeps it up to date by copying the
// primary's filled log extents to it and running strmqm -r.

// backupFile marks a queue manager as a backup queue manager. The file is in the data
// directory, so replacing that directory with a copy of the primary's removes the mark.
const backupFile = "sim-backup"

// The possible contents of backupFile.
const (
	stateBackup    = "backup"
	stateActivated = "activated"
)

// backupState returns the content of backupFile, or "" for an ordinary queue manager.
func (h *Host) backupState(m *qmgr.Manager) (string, error) {
	content, err := fsys.ReadAll(h.disk, path.Join(m.DataDir(), backupFile))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return strings.TrimSpace(string(content)), err
}

func (h *Host) setBackupState(m *qmgr.Manager, state string) error {
	return h.replaceFile(path.Join(m.DataDir(), backupFile), []byte(state+"\n"))
}

// runBackupManager implements strmqm -r and strmqm -a. With -r it reads the copied log
// and marks the queue manager as a backup, which prevents it from starting. With -a it
// activates the backup, which can then start but can no longer be updated.
//
// Unlike a real backup queue manager, the simulated one does not apply the log to its
// data until it starts, so all copied extents must be kept. Once started, both have the
// same state.
func (inv *invocation) runBackupManager(m *qmgr.Manager) int {
	state, err := inv.backupState(m)
	switch {
	case err != nil:
		return inv.reportError(err)
	case m.State() == qmgr.Running:
		return inv.fail(exitRunning, "AMQ7005", amqerr.Inserts{})
	case inv.flags.has("a"):
		return inv.activate(m, state)
	case state == stateActivated:
		fmt.Fprintf(&inv.stderr, "Queue manager '%s' has been activated and can no longer be updated.\n", m.Name())
		return exitUnexpected
	}
	settings := m.LogSettings()
	if settings.Kind != extents.Linear || settings.Management == extents.Automatic {
		fmt.Fprintln(&inv.stderr, "A backup queue manager requires a linear log without automatic log management.")
		return exitUnexpected
	}
	records, err := inv.countLogRecords(m, settings)
	if err != nil {
		defer fmt.Fprintf(&inv.stderr, "   %v\n", err)
		return inv.fail(exitLogNotAvailable, "AMQ7017", amqerr.Inserts{})
	}
	if err := inv.setBackupState(m, stateBackup); err != nil {
		return inv.reportError(err)
	}
	inv.printMessage("AMQ7229", amqerr.Inserts{A1: records, C1: m.Name()})
	inv.printMessage("AMQ7230", amqerr.Inserts{C1: m.Name()})
	return exitOK
}

// activate implements strmqm -a.
func (inv *invocation) activate(m *qmgr.Manager, state string) int {
	if state != stateBackup {
		fmt.Fprintf(&inv.stderr, "Queue manager '%s' is not a backup queue manager.\n", m.Name())
		return exitUnexpected
	}
	if err := inv.setBackupState(m, stateActivated); err != nil {
		return inv.reportError(err)
	}
	inv.printLine("Queue manager '%s' activated.", m.Name())
	return exitOK
}

// countLogRecords reads the log from the restart point to its end, as a restart would,
// and returns the number of records.
func (inv *invocation) countLogRecords(m *qmgr.Manager, settings extents.Settings) (records int64, err error) {
	log, err := extents.Open(fsys.ReadOnly(inv.disk), m.LogDir(), settings)
	if err != nil {
		return 0, err
	}
	restart, _ := log.RecoveryPoints()
	for _, err := range engine.Entries(inv.ctx, log.Open, log.Segments(), restart, 0) {
		if err != nil {
			return records, err
		}
		records++
	}
	return records, nil
}
