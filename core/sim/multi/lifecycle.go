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

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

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

// strmqm starts a queue manager and prints its restart messages.
func strmqm(c *invocation) int {
	name, ok := c.optionalOperand()
	if !ok || len(c.flags.present("a", "r", "c")) > 1 {
		return c.usageError("strmqm accepts one queue manager name and only one of -a, -c and -r")
	}
	verbosity := cmp.Or(c.flags.value("d"), "all")
	if !slices.Contains([]string{"none", "minimal", "all"}, verbosity) {
		return c.usageError("invalid -d %s: use none, minimal or all", verbosity)
	}
	if verbosity == "none" {
		defer c.stdout.Reset()
	}
	m, code := c.queueManager(name, "AMQ8118", exitNoManager)
	switch {
	case m == nil:
		return code
	case len(c.flags.present("a", "r")) > 0:
		return c.runBackupManager(m)
	}
	if code := c.checkCanStart(m); code != exitOK {
		return code
	}
	c.printLine("%s queue manager '%s' starting.", c.product(), m.Name())
	c.printLine("The queue manager is associated with installation '%s'.", installation)
	restarted, err := m.Start(c.ctx)
	if err != nil {
		return c.reportStartError(m, err)
	}
	if err := c.setQuiescing(m.Name(), false); err != nil {
		fmt.Fprintln(&c.stderr, err)
	}
	if verbosity == "all" {
		c.printRestartSummary(m, restarted)
	}
	c.printMessage("AMQ8003", amqerr.Inserts{C1: m.Name(), C2: c.level.String()})
	if c.flags.has("c") {
		return c.recreateDefaultObjects(m)
	}
	return exitOK
}

// checkCanStart rejects a quiescing queue manager and a backup queue manager that has not
// been activated.
func (i *invocation) checkCanStart(m *qmgr.Manager) int {
	if m.State() == qmgr.Running && slices.Contains(i.state.Quiescing, m.Name()) {
		fmt.Fprintf(&i.stderr, "%s queue manager '%s' is ending.\n", i.product(), m.Name())
		return exitStopping
	}
	if state, err := i.backupState(m); err != nil || state == stateBackup {
		fmt.Fprintf(&i.stderr, "Queue manager '%s' is a backup queue manager that was not activated (strmqm -a).\n", m.Name())
		return exitUnexpected
	}
	return exitOK
}

func (i *invocation) printRestartSummary(m *qmgr.Manager, restarted engine.RestartReport) {
	units := len(restarted.BackedOut) + len(restarted.InDoubt)
	i.printMessage("AMQ7229", amqerr.Inserts{A1: int64(restarted.Records), C1: m.Name()})
	i.printMessage("AMQ7230", amqerr.Inserts{C1: m.Name()})
	i.printMessage("AMQ7231", amqerr.Inserts{A1: int64(restarted.Undone), C1: m.Name()})
	i.printMessage("AMQ7232", amqerr.Inserts{C1: m.Name()})
	if units > 0 {
		i.printMessage("AMQ7233", amqerr.Inserts{A1: int64(len(restarted.BackedOut)), A2: int64(units), C1: m.Name()})
	}
}

// recreateDefaultObjects implements strmqm -c: it creates or replaces the default objects
// and ends the queue manager.
func (i *invocation) recreateDefaultObjects(m *qmgr.Manager) int {
	i.printLine("Creating or replacing default objects for queue manager '%s'.", m.Name())
	created, replaced, failed := 0, 0, 0
	for _, def := range objects.System(i.level) {
		count := &replaced
		o, err := m.Object(def.Ref)
		switch {
		case errors.Is(err, engine.ErrNoObject):
			count, err = &created, m.DefineObject(i.ctx, def.Ref, def.Attributes)
		case err == nil && o.Damaged:
			if err = m.DeleteObject(i.ctx, def.Ref, true); err == nil {
				err = m.DefineObject(i.ctx, def.Ref, def.Attributes)
			}
		case err == nil:
			err = m.AlterObject(i.ctx, def.Ref, def.Attributes)
		}
		if err != nil {
			fmt.Fprintf(&i.stderr, "%s: %v\n", def.Ref, err)
			count = &failed
		}
		*count++
	}
	i.printLine("Default objects statistics : %d created. %d replaced. %d failed.", created, replaced, failed)
	if err := m.End(i.ctx, qmgr.EndOptions{Immediate: true}); err != nil {
		return i.reportError(err)
	}
	i.printMessage("AMQ8004", amqerr.Inserts{C1: m.Name()})
	return exitOK
}

// reportStartError prints why a queue manager did not start and returns the exit code.
func (i *invocation) reportStartError(m *qmgr.Manager, err error) int {
	var mqErr *qmgr.Error
	var missing *engine.FileError
	switch {
	case errors.As(err, &mqErr) && (mqErr.ID == "AMQ7017" || mqErr.ID == "AMQ6767"):
		defer fmt.Fprintf(&i.stderr, "   %v\n", mqErr.Err) // names the file
		return i.fail(exitLogNotAvailable, mqErr.ID, mqErr.Inserts)
	case errors.As(err, &missing):
		return i.fail(exitUnexpected, "AMQ7018", amqerr.Inserts{C1: i.absPath(path.Join(m.DataDir(), missing.Name))})
	case errors.Is(err, engine.ErrNotRecoverable), errors.Is(err, engine.ErrDamaged):
		return i.fail(exitObjectDamaged, "AMQ7084", amqerr.Inserts{C1: m.Name(), C2: "qmgr"})
	case errors.Is(err, fs.ErrNotExist): // qm.ini
		return i.fail(exitUnexpected, "AMQ7018", amqerr.Inserts{C1: m.DataPath()})
	}
	return i.reportError(err)
}

// endmqm ends a queue manager. In a controlled shutdown the queue manager quiesces until
// its open units of work are complete.
func endmqm(c *invocation) int {
	name, ok := c.optionalOperand()
	modes := c.flags.present("c", "w", "i", "p")
	if !ok || name == "" || len(modes) > 1 {
		return c.usageError("endmqm requires a queue manager name and accepts only one of -c, -w, -i and -p")
	}
	m, code := c.queueManager(name, "AMQ8118", exitNoManager)
	if m == nil {
		return code
	}
	if m.State() != qmgr.Running {
		return c.fail(exitNotAvailable, "AMQ8146", amqerr.Inserts{C1: name})
	}
	opts := qmgr.EndOptions{Immediate: c.flags.has("i"), Preemptive: c.flags.has("p")}
	wait, quiesce := c.flags.has("w"), !opts.Immediate && !opts.Preemptive
	switch {
	case wait:
		c.printLine("Waiting for queue manager '%s' to end.", name)
	case quiesce:
		c.printLine("Quiesce request accepted. The queue manager will stop when all outstanding work is complete.")
	default:
		c.printLine("%s queue manager '%s' ending.", c.product(), name)
	}
	err := m.End(c.ctx, opts)
	switch {
	case errors.Is(err, qmgr.ErrOpenUnits):
		return c.startQuiescing(m, wait)
	case err != nil:
		return c.reportError(err)
	}
	if err := c.setQuiescing(name, false); err != nil {
		fmt.Fprintln(&c.stderr, err)
	}
	if !quiesce || wait {
		c.printMessage("AMQ8004", amqerr.Inserts{C1: name})
	}
	return exitOK
}

// startQuiescing marks m to end when its units of work are complete. A command cannot
// wait for that, because simulated time stands still while it runs.
func (i *invocation) startQuiescing(m *qmgr.Manager, wait bool) int {
	if err := i.setQuiescing(m.Name(), true); err != nil {
		return i.reportError(err)
	}
	if wait {
		fmt.Fprintf(&i.stderr, "%s queue manager '%s' is still ending: units of work are open.\n", i.product(), m.Name())
		return exitStopping
	}
	return exitOK
}

// endQuiesced ends the quiescing queue managers that have no open units of work.
func (h *Host) endQuiesced(ctx context.Context) error {
	var errs error
	for _, name := range slices.Clone(h.state.Quiescing) {
		m := h.Manager(name)
		if m != nil && m.Engine() != nil {
			err := m.End(ctx, qmgr.EndOptions{})
			if errors.Is(err, qmgr.ErrOpenUnits) {
				continue
			}
			errs = errors.Join(errs, err)
		}
		if m == nil || !m.Suspended() {
			errs = errors.Join(errs, h.setQuiescing(name, false))
		}
	}
	return errs
}

// dltmqm deletes a stopped queue manager: first its mqs.ini stanza, then its log and
// data.
func dltmqm(c *invocation) int {
	name, ok := c.optionalOperand()
	if !ok || name == "" {
		return c.usageError("dltmqm requires a queue manager name")
	}
	if unreadable := c.findUnreadable(name); unreadable != nil {
		return c.deleteUnreadable(unreadable)
	}
	m, code := c.queueManager(name, "AMQ8118", exitNoManager)
	if m == nil {
		return code
	}
	if m.State() == qmgr.Running {
		return c.fail(exitRunning, "AMQ7005", amqerr.Inserts{})
	}
	if err := c.removeFromIni(name); err != nil {
		return c.reportError(err)
	}
	c.managers = slices.DeleteFunc(c.managers, func(other *qmgr.Manager) bool { return other == m })
	if err := errors.Join(c.removeTree(m.LogDir()), c.removeTree(m.DataDir())); err != nil {
		fmt.Fprintln(&c.stderr, err)
		return exitDirNotRemoved
	}
	c.printMessage("AMQ8002", amqerr.Inserts{C1: name})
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

// isDiskOrLogFull reports whether err means that the disk or the log is full.
func isDiskOrLogFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, extents.ErrFull)
}
