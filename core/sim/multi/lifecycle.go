package multi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"syscall"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// lifecycleCommands are the control commands that create, start, end and delete a queue
// manager. In the lists of flags, a trailing = marks a flag that takes a value. The
// ignored flags are accepted without effect, and the unsupported ones are rejected.
var lifecycleCommands = map[string]command{
	"crtmqm": {
		usage:     "crtmqm [-z] [-q] [-c Text] [-d DefXmitQ] [-h MaxHandles] [-t TrigInt] [-x MaxUMsgs] [-u DeadQ] [-g Group] [-oa group | user] [-lc | -ll | -lla | -lln] [-lf Pages] [-lp Files] [-ls Files] [-ld LogPath] [-md DataPath] QMgrName",
		supported: []string{"z", "q", "c=", "d=", "u=", "h=", "t=", "x=", "lc", "ll", "lla", "lln", "lf=", "lp=", "ls=", "ld=", "md="},
		usageCode: exitBadParameter, run: crtmqm, ignored: []string{"g=", "oa="}, unsupported: []string{"lr=", "p="},
	},
	"strmqm": {
		usage:     "strmqm [-a | -c | -r] [-ns] [-z] [-d none | minimal | all] [QMgrName]",
		supported: []string{"a", "c", "r", "z", "d="}, usageCode: exitBadParameter, run: strmqm,
		ignored: []string{"ns"}, unsupported: []string{"x", "e=", "f"},
	},
	"endmqm": {
		usage:     "endmqm [-z] [-c | -w | -i | -p] [-r] QMgrName",
		supported: []string{"z", "c", "w", "i", "p"}, usageCode: exitBadParameter, run: endmqm,
		ignored: []string{"r"}, unsupported: []string{"s", "x", "t=", "tp="},
	},
	"dltmqm": {usage: "dltmqm [-z] QMgrName", supported: []string{"z"}, usageCode: exitBadParameter, run: dltmqm},
}

// strmqm starts a queue manager and prints its restart messages. The flags -r and -a are
// for a backup queue manager, a standby that replays the log of another: -r replays, and
// -a activates it. The flag -c recreates the default objects, and -d sets the verbosity.
func strmqm(inv *invocation) int {
	name, ok := inv.optionalOperand()
	if !ok || len(inv.flags.present("a", "r", "c")) > 1 {
		return inv.usageError("strmqm accepts one queue manager name and only one of -a, -c and -r")
	}
	verbosity := cmp.Or(inv.flags.value("d"), "all")
	if !slices.Contains([]string{"none", "minimal", "all"}, verbosity) {
		return inv.usageError("invalid -d %s: use none, minimal or all", verbosity)
	}
	if verbosity == "none" {
		defer inv.stdout.Reset() // discard the output
	}
	m, code := inv.queueManager(name, "AMQ8118", exitNoManager)
	switch {
	case m == nil:
		return code
	case len(inv.flags.present("a", "r")) > 0:
		return inv.runBackupManager(m)
	}
	if code := inv.checkCanStart(m); code != exitOK {
		return code
	}
	inv.printLine("%s queue manager '%s' starting.", inv.product(), m.Name())
	inv.printLine("The queue manager is associated with installation '%s'.", installation)
	restarted, err := m.Start(inv.ctx)
	if err != nil {
		return inv.reportStartError(m, err)
	}
	if err := inv.setQuiescing(m.Name(), false); err != nil {
		fmt.Fprintln(&inv.stderr, err)
	}
	if verbosity == "all" {
		inv.printRestartSummary(m, restarted)
	}
	inv.printMessage("AMQ8003", amqerr.Inserts{C1: m.Name(), C2: inv.level.String()})
	if inv.flags.has("c") {
		return inv.recreateDefaultObjects(m)
	}
	return exitOK
}

// checkCanStart rejects a queue manager that is quiescing (waiting for its units of work
// before it ends), and a backup queue manager that has not been activated.
func (inv *invocation) checkCanStart(m *qmgr.Manager) int {
	if m.State() == qmgr.Running && slices.Contains(inv.state.Quiescing, m.Name()) {
		fmt.Fprintf(&inv.stderr, "%s queue manager '%s' is ending.\n", inv.product(), m.Name())
		return exitStopping
	}
	if state, err := inv.backupState(m); err != nil || state == stateBackup {
		fmt.Fprintf(&inv.stderr, "Queue manager '%s' is a backup queue manager that was not activated (strmqm -a).\n", m.Name())
		return exitUnexpected
	}
	return exitOK
}

// printRestartSummary prints how many log records the restart read and how many units of
// work it resolved. In the inserts, A1 and A2 are numbers and C1 is a string.
func (inv *invocation) printRestartSummary(m *qmgr.Manager, restarted engine.RestartReport) {
	unfinishedUnits := len(restarted.BackedOut) + len(restarted.InDoubt)
	inv.printMessage("AMQ7229", amqerr.Inserts{A1: int64(restarted.Records), C1: m.Name()})
	inv.printMessage("AMQ7230", amqerr.Inserts{C1: m.Name()})
	inv.printMessage("AMQ7231", amqerr.Inserts{A1: int64(restarted.UnfinishedRecords), C1: m.Name()})
	inv.printMessage("AMQ7232", amqerr.Inserts{C1: m.Name()})
	if unfinishedUnits > 0 {
		inv.printMessage("AMQ7233", amqerr.Inserts{A1: int64(len(restarted.BackedOut)), A2: int64(unfinishedUnits), C1: m.Name()})
	}
}

// recreateDefaultObjects implements strmqm -c: it creates or replaces the default objects
// and ends the queue manager.
func (inv *invocation) recreateDefaultObjects(m *qmgr.Manager) int {
	inv.printLine("Creating or replacing default objects for queue manager '%s'.", m.Name())
	created, replaced, failed := 0, 0, 0
	for _, def := range objects.System(inv.level) {
		counter := &replaced
		o, err := m.Object(def.Ref)
		switch {
		case errors.Is(err, engine.ErrNoObject):
			counter, err = &created, m.DefineObject(inv.ctx, def.Ref, def.Attributes)
		case err == nil && o.Damaged:
			if err = m.DeleteObject(inv.ctx, def.Ref, true /* purge */); err == nil {
				err = m.DefineObject(inv.ctx, def.Ref, def.Attributes)
			}
		case err == nil:
			err = m.AlterObject(inv.ctx, def.Ref, def.Attributes)
		}
		if err != nil {
			fmt.Fprintf(&inv.stderr, "%s: %v\n", def.Ref, err)
			counter = &failed
		}
		*counter++
	}
	inv.printLine("Default objects statistics : %d created. %d replaced. %d failed.", created, replaced, failed)
	if err := m.End(inv.ctx, qmgr.EndOptions{Immediate: true}); err != nil {
		return inv.reportError(err)
	}
	inv.printMessage("AMQ8004", amqerr.Inserts{C1: m.Name()})
	return exitOK
}

// reportStartError prints why a queue manager did not start and returns the exit code.
func (inv *invocation) reportStartError(m *qmgr.Manager, err error) int {
	var mqErr *qmgr.Error
	var missing *engine.FileError
	switch {
	case errors.As(err, &mqErr) && (mqErr.ID == "AMQ7017" || mqErr.ID == "AMQ6767"): // the log or one of its files is not available
		defer fmt.Fprintf(&inv.stderr, "   %v\n", mqErr.Err) // after the message, print the cause, which names the file
		return inv.fail(exitLogNotAvailable, mqErr.ID, mqErr.Inserts)
	case errors.As(err, &missing):
		return inv.fail(exitUnexpected, "AMQ7018", amqerr.Inserts{C1: inv.absPath(path.Join(m.DataDir(), missing.Name))})
	case errors.Is(err, engine.ErrNotRecoverable), errors.Is(err, engine.ErrDamaged):
		return inv.fail(exitObjectDamaged, "AMQ7084", amqerr.Inserts{C1: m.Name(), C2: "qmgr"})
	case errors.Is(err, fs.ErrNotExist): // qm.ini is missing
		return inv.fail(exitUnexpected, "AMQ7018", amqerr.Inserts{C1: m.DataPath()})
	}
	return inv.reportError(err)
}

// endmqm ends a queue manager. In a controlled shutdown the queue manager quiesces: it
// keeps running until its open units of work are complete. That is the default (-c); with
// -w the command also waits for the end. An immediate (-i) or pre-emptive (-p) shutdown
// does not quiesce.
func endmqm(inv *invocation) int {
	name, ok := inv.optionalOperand()
	modes := inv.flags.present("c", "w", "i", "p")
	if !ok || name == "" || len(modes) > 1 {
		return inv.usageError("endmqm requires a queue manager name and accepts only one of -c, -w, -i and -p")
	}
	m, code := inv.queueManager(name, "AMQ8118", exitNoManager)
	if m == nil {
		return code
	}
	if m.State() != qmgr.Running {
		return inv.fail(exitNotAvailable, "AMQ8146", amqerr.Inserts{C1: name})
	}
	opts := qmgr.EndOptions{Immediate: inv.flags.has("i"), Preemptive: inv.flags.has("p")}
	wait, quiesce := inv.flags.has("w"), !opts.Immediate && !opts.Preemptive
	switch {
	case wait:
		inv.printLine("Waiting for queue manager '%s' to end.", name)
	case quiesce:
		inv.printLine("Quiesce request accepted. The queue manager will stop when all outstanding work is complete.")
	default:
		inv.printLine("%s queue manager '%s' ending.", inv.product(), name)
	}
	err := m.End(inv.ctx, opts)
	switch {
	case errors.Is(err, qmgr.ErrOpenUnits):
		return inv.startQuiescing(m, wait)
	case err != nil:
		return inv.reportError(err)
	}
	if err := inv.setQuiescing(name, false); err != nil {
		fmt.Fprintln(&inv.stderr, err)
	}
	if !quiesce || wait {
		inv.printMessage("AMQ8004", amqerr.Inserts{C1: name})
	}
	return exitOK
}

// startQuiescing marks m to end when its units of work are complete. wait is true for
// endmqm -w, which then fails: a command cannot wait, because simulated time does not
// advance while it runs.
func (inv *invocation) startQuiescing(m *qmgr.Manager, wait bool) int {
	if err := inv.setQuiescing(m.Name(), true); err != nil {
		return inv.reportError(err)
	}
	if wait {
		fmt.Fprintf(&inv.stderr, "%s queue manager '%s' is still ending: units of work are open.\n", inv.product(), m.Name())
		return exitStopping
	}
	return exitOK
}

// endQuiesced ends the quiescing queue managers that have no open units of work.
func (h *Host) endQuiesced(ctx context.Context) error {
	var errs error
	for _, name := range slices.Clone(h.state.Quiescing) {
		m := h.Manager(name)
		if m != nil && m.Engine() != nil { // running
			err := m.End(ctx, qmgr.EndOptions{})
			if errors.Is(err, qmgr.ErrOpenUnits) {
				continue
			}
			errs = errors.Join(errs, err)
		}
		if m == nil || !m.Suspended() { // a suspended one is only saved to disk, and has not ended yet
			errs = errors.Join(errs, h.setQuiescing(name, false))
		}
	}
	return errs
}

// dltmqm deletes a stopped queue manager: first its entry in mqs.ini, the list of the
// host's queue managers, then its log and data. It also deletes a queue manager whose
// files cannot be read.
func dltmqm(inv *invocation) int {
	name, ok := inv.optionalOperand()
	if !ok || name == "" {
		return inv.usageError("dltmqm requires a queue manager name")
	}
	if unreadable := inv.findUnreadable(name); unreadable != nil {
		return inv.deleteUnreadable(unreadable)
	}
	m, code := inv.queueManager(name, "AMQ8118", exitNoManager)
	if m == nil {
		return code
	}
	if m.State() == qmgr.Running {
		return inv.fail(exitRunning, "AMQ7005", amqerr.Inserts{})
	}
	if err := inv.removeFromIni(name); err != nil {
		return inv.reportError(err)
	}
	inv.managers = slices.DeleteFunc(inv.managers, func(other *qmgr.Manager) bool { return other == m })
	if err := errors.Join(inv.removeTree(m.LogDir()), inv.removeTree(m.DataDir())); err != nil {
		fmt.Fprintln(&inv.stderr, err)
		return exitDirNotRemoved
	}
	inv.printMessage("AMQ8002", amqerr.Inserts{C1: name})
	return exitOK
}

func (h *Host) removeFromIni(name string) error {
	ini, err := h.readIni()
	if err == nil {
		ini, err = ini.removeManager(name)
	}
	if err != nil {
		return err
	}
	return h.replaceFile(mqsIni, ini.content)
}

// removeTree removes a directory and its contents.
func (h *Host) removeTree(name string) error {
	names, err := h.disk.List(name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		names = nil
	} else if err != nil {
		return err
	}
	for _, n := range names {
		if err := h.removeTree(path.Join(name, n)); err != nil {
			return err
		}
	}
	if err := h.disk.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
