package multi

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// unreadableManager is a queue manager in mqs.ini whose files cannot be read, for example
// because its directory is missing.
type unreadableManager struct {
	managerDir
	err error
}

func (h *Host) findUnreadable(name string) *unreadableManager {
	for i := range h.unreadable {
		if h.unreadable[i].name == name {
			return &h.unreadable[i]
		}
	}
	return nil
}

// Unreadable returns the queue managers in mqs.ini whose files cannot be read, with the
// errors. After restoring the files, call [Host.Reopen].
func (h *Host) Unreadable() map[string]error {
	errs := map[string]error{}
	for _, unreadable := range h.unreadable {
		errs[unreadable.name] = unreadable.err
	}
	return errs
}

// Reopen rereads a stopped queue manager, for example after its files were restored.
func (h *Host) Reopen(name string) error {
	for i, manager := range h.managers {
		if manager.Name() != name {
			continue
		}
		if manager.Engine() != nil {
			return fmt.Errorf("reopening queue manager %s: %w", name, qmgr.ErrRunning)
		}
		reopened, err := qmgr.Open(h.site(), name, manager.DataDir())
		if err == nil {
			h.managers[i] = reopened
		}
		return err
	}
	if unreadable := h.findUnreadable(name); unreadable != nil {
		reopened, err := qmgr.Open(h.site(), name, unreadable.dir)
		if err != nil {
			return err
		}
		h.managers = append(h.managers, reopened)
		h.unreadable = slices.DeleteFunc(h.unreadable, func(other unreadableManager) bool { return other.name == name })
		return nil
	}
	return fmt.Errorf("%w: %s", errNoManager, name)
}

var errNoManager = errors.New("no such queue manager on this host")

// reportUnreadable prints why a queue manager cannot be read, and returns the command's
// exit code.
func (inv *invocation) reportUnreadable(unreadable *unreadableManager) int {
	code := inv.fail(exitUnexpected, "AMQ7018", amqerr.Inserts{C1: inv.absPath(unreadable.dir)})
	fmt.Fprintf(&inv.stderr, "   %v\n", unreadable.err)
	return code
}

// deleteUnreadable deletes the mqs.ini stanza and the remaining data of an unreadable
// queue manager. The log is not deleted, because its location is recorded only in the
// unreadable files.
func (inv *invocation) deleteUnreadable(unreadable *unreadableManager) int {
	err := inv.removeFromIni(unreadable.name)
	if err == nil {
		err = inv.removeTree(unreadable.dir)
	}
	if err != nil {
		return inv.reportError(err)
	}
	fmt.Fprintf(&inv.stderr, "The log location of queue manager '%s' is unknown; check %s.\n", unreadable.name, inv.absPath(path.Join(dataDir, "log")))
	inv.printMessage("AMQ8002", amqerr.Inserts{C1: unreadable.name})
	inv.unreadable = slices.DeleteFunc(inv.unreadable, func(other unreadableManager) bool { return other.name == unreadable.name })
	return exitOK
}
