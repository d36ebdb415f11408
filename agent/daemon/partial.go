package daemon

import (
	"context"
	"errors"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/service"
)

// isUnwritableLedger reports whether a daemon with valid files cannot open its ledger, because the
// migration or the disk does not allow it. It then waits as for a correction of the files.
func isUnwritableLedger(err error) bool {
	return errors.Is(err, ledger.ErrNotMigrated) || errors.Is(err, ledger.ErrFull)
}

// logNoWork says why the daemon has only a partial configuration.
func (d *Daemon) logNoWork(err error) {
	if isUnwritableLedger(err) {
		d.service.Log.Error("the ledger cannot be written; no task runs until it can", "err", err)
		return
	}
	d.service.Log.Error("the configuration is invalid; no task runs until it is corrected", "err", err)
}

// loadPartial returns what takes the place of the previous configuration, as long as the daemon has
// had no valid one. It has no tasks. d.reloadMu must be held, unless the daemon is being set up.
func (d *Daemon) loadPartial(ctx context.Context, loadErr error) *loadedConfig {
	sess := d.service.NewPartialSession(d.selection)
	// A further mistake in the files takes nothing away, as with a valid previous configuration.
	if previous := d.loaded.Load(); previous != nil && !sess.Includes(previous.Session) {
		return &loadedConfig{Session: previous.Session, err: loadErr}
	}
	loaded := &loadedConfig{Session: sess, err: loadErr}
	if d.ledger != nil {
		sess.AttachLedger(d.ledger)
		d.fleet.Configure(d.fleetConfig(loaded))
		return loaded
	}
	l, err := sess.OpenAgentLedger(ctx)
	if err != nil {
		if message := err.Error(); message != d.ledgerProblem {
			d.ledgerProblem = message
			d.service.Log.Error("continuing without the ledger, so no target is watched", "err", err)
		}
		return loaded
	}
	d.adoptLedger(l, sess)
	d.setLedger(l, loaded)
	return loaded
}

// beginWork prepares the first valid configuration after a partial one, as if the daemon were
// starting: it selects the ledger, and reads which runs the tasks have missed.
func (d *Daemon) beginWork(ctx context.Context, loaded *loadedConfig) error {
	l := d.ledger
	isOtherLedger := l == nil || !isSameLedger(d.ledgerBlock, loaded.Config.Ledger)
	if isOtherLedger {
		opened, err := loaded.OpenAgentLedger(ctx)
		if err != nil {
			return err
		}
		l = opened
	}
	tasks, err := withHistory(ctx, loaded.tasks, l, d.Clock.Now())
	if err != nil {
		if isOtherLedger {
			d.service.CloseLedger(l)
		}
		return err
	}
	loaded.tasks = tasks
	if isOtherLedger {
		d.beat(ctx, ledger.AgentStopped) // otherwise the ledger that it leaves would list it as lost
		d.adoptLedger(l, loaded.Session)
	}
	d.setLedger(l, loaded)
	return nil
}

// adoptLedger notes a ledger that was opened for sess. It stays open until the daemon ends,
// because a watch or a request may still be using it when another takes its place.
func (d *Daemon) adoptLedger(l *ledger.Ledger, sess *service.Session) {
	d.opened = append(d.opened, l)
	d.ledgerBlock = sess.Config.Ledger
}

// setLedger makes l the daemon's ledger. The fleet is new, because it has interpreted the runs by
// the policies that it had when it read them.
func (d *Daemon) setLedger(l *ledger.Ledger, loaded *loadedConfig) {
	loaded.AttachLedger(l)
	d.ledgerMu.Lock()
	defer d.ledgerMu.Unlock()
	d.ledger = l
	d.Scheduler.Ledger = l
	d.fleet = fleet.New(l, d.fleetConfig(loaded))
}
