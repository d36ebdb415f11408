package qmgr

import (
	"context"
	"errors"
	"fmt"
	"path"
	"syscall"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/logformat"
)

// Start starts the queue manager as the command strmqm does. It replays the log from the
// restart point (the oldest record that restart needs), recreates essential damaged
// objects if the log allows, backs out open units of work and takes a checkpoint. It then
// writes to the error log which extents restart and media recovery need.
//
// If the log cannot be opened or does not reach back to the restart point, Start returns
// an [*Error] with ID AMQ7017; a new call succeeds once the extents are restored. Start
// returns an [*engine.FileError] for a missing file or directory, [ErrAccess] for a wrong
// owner or mode, and [ErrRunning] if the queue manager is running or suspended (saved to
// disk between two simulator commands).
func (m *Manager) Start(ctx context.Context) (engine.RestartReport, error) {
	m.lifecycleMu.Lock()
	defer m.lifecycleMu.Unlock()
	if m.engine != nil || m.currentState().Suspended {
		return engine.RestartReport{}, fmt.Errorf("starting queue manager %s: %w", m.name, ErrRunning)
	}
	restartReport, err := m.start(ctx)
	if err != nil {
		return restartReport, fmt.Errorf("starting queue manager %s: %w", m.name, err)
	}
	return restartReport, nil
}

func (m *Manager) start(ctx context.Context) (engine.RestartReport, error) {
	if err := m.reloadConfig(); err != nil {
		return engine.RestartReport{}, err
	}
	if err := m.checkAccess(); err != nil {
		return engine.RestartReport{}, err
	}
	owner, e, restartReport, err := m.startEngine(ctx)
	if err != nil {
		return restartReport, m.reportStartFailure(err)
	}
	if err := m.finishStart(ctx, owner, e, restartReport); err != nil {
		return restartReport, errors.Join(err, e.Crash(), m.saveEndState(EndedUnexpectedly))
	}
	return restartReport, nil
}

// maxExtraExtents is the number of extents that a start may use beyond the limit in
// qm.ini.
const maxExtraExtents = 16

// startEngine opens the log and starts the engine, the platform-independent part of the
// queue manager. It returns the [logOwner], which gives the engine access to the extents,
// and the restart report of the first attempt.
//
// An in-doubt unit of work can keep the log full, and only a running queue manager can
// resolve that unit. Yet every start and end writes a little more to the log. So while
// less than minFreeSpace is free, startEngine retries with one more extent than before,
// beyond the limit in qm.ini. This is specific to the simulator; MQ has other mechanisms.
func (m *Manager) startEngine(ctx context.Context) (owner *logOwner, e *engine.Engine, firstAttempt engine.RestartReport, err error) {
	maxExtra := maxExtraExtents
	for extra := 0; ; extra++ {
		if owner, err = m.openLog(extra); extra > 0 && errors.Is(err, extents.ErrSettings) {
			maxExtra = extra - 1 // the MQ release does not allow more extents
			owner, err = m.openLog(maxExtra)
		}
		if err != nil {
			return nil, nil, firstAttempt, err
		}
		owner.quiet = true // keep the recovery points out of the error log until finishStart
		var restartReport engine.RestartReport
		e, restartReport, err = engine.Start(ctx, owner, m.engineOptions())
		if extra == 0 || e == nil {
			firstAttempt = restartReport // later attempts have nothing left to recover
		}
		switch {
		case extra >= maxExtra, err != nil && !errors.Is(err, extents.ErrFull):
			// No more extents are allowed, or the error is not a full log.
			return owner, e, firstAttempt, err
		case err == nil && owner.freeSpace(e) >= m.minFreeSpace(e), err == nil && owner.isDiskLimited():
			// There is enough free space, or the disk has no room for another extent.
			return owner, e, firstAttempt, nil
		case err == nil:
			// The engine started with too little free space. Stop it and try again.
			if err := e.Crash(); err != nil {
				return nil, nil, firstAttempt, err
			}
		}
	}
}

// reloadConfig reads qm.ini again, because the extent counts may have changed.
func (m *Manager) reloadConfig() error {
	c, err := m.site.loadConfig(m.dataDir)
	if err != nil {
		return err
	}
	m.config.Store(&c)
	m.errlog.reset()
	return nil
}

// reportStartFailure converts a start error to an MQ error and writes it to the error
// log. The message is AMQ7017 if the log is unavailable, AMQ6767 if an extent needed for
// media recovery is unavailable, and AMQ7472 if the queue manager object cannot be
// recreated. Errors unrelated to the log are returned unchanged.
func (m *Manager) reportStartFailure(err error) error {
	var logErr *engine.LogError
	var controlErr *extents.ControlError
	var mqErr *Error
	switch {
	case errors.As(err, &logErr) && logErr.Purpose == engine.ForMediaRecovery:
		mqErr = m.missingExtentError(logErr, err)
	case errors.As(err, &logErr), errors.As(err, &controlErr), errors.Is(err, extents.ErrForeign):
		mqErr = &Error{ID: "AMQ7017", Err: err}
	case errors.Is(err, engine.ErrNotRecoverable):
		mqErr = &Error{ID: "AMQ7472", Inserts: objectInserts(m.managerRef()), Err: err}
	case isLogFull(err):
		return m.logFullError(err)
	default:
		return err
	}
	err = errors.Join(mqErr, m.logMessage(mqErr.ID, mqErr.Inserts)) // logging fails only on a disk error
	if mqErr.ID == "AMQ7017" {
		err = errors.Join(err, m.writeFDC(probeLogNotAvailable, mqErr.Inserts))
	}
	return err
}

// missingExtentError returns AMQ6767 for an extent that media recovery needs.
func (m *Manager) missingExtentError(logErr *engine.LogError, err error) *Error {
	return &Error{ID: "AMQ6767", Inserts: Inserts{C1: extentNameOf(logErr.Segment), C2: m.name}, Err: err}
}

// extentNameOf returns the extent name in a segment path, or "" for an empty path.
func extentNameOf(segment string) string {
	if segment == "" {
		return ""
	}
	return path.Base(segment)
}

// finishStart completes a start once the engine is running. It resets the manager's
// in-memory state, saves the state Running, resolves the in-doubt transactions that this
// queue manager coordinates, and writes the startup messages to the error log. After an
// error, m has no engine.
func (m *Manager) finishStart(ctx context.Context, owner *logOwner, e *engine.Engine, restartReport engine.RestartReport) error {
	m.engine, m.logOwner = e, owner
	m.mustEnd.Store(false)
	m.operations.Store(0)
	m.logSpace.reset()
	m.resetUnits(restartReport.InDoubt)
	m.cacheAttributes(e)
	err := m.logReplay(owner, restartReport)
	// Only a stopped engine fails the start. Other errors, such as a full log, are
	// ignored, because the next change to a channel updates the channel table again.
	if tableErr := m.updateChannelTable(ctx, e); errors.Is(tableErr, engine.ErrStopped) {
		err = errors.Join(err, tableErr)
	}
	if err == nil {
		err = m.reportStartupDamage(e, restartReport)
	}
	if err == nil {
		err = e.LogNote(ctx, noteStarted, nil)
	}
	if err == nil {
		err = m.updateState(func(state *savedState) {
			state.State, state.Started = Running, m.site.Now()
			state.LogStart, state.LogStartTime = uint64(restartReport.From.LSN), restartReport.From.Time
		})
	}
	if err == nil {
		err = errors.Join(m.resolveInternal(ctx, e), ignoreDiskFull(m.ensureReserveFile()))
	}
	if err == nil {
		// MQ writes the recovery points (AMQ7467 and AMQ7468) before it reports the start
		// (AMQ8003); see docs/evidence.md.
		owner.quiet = false
		err = errors.Join(owner.publish(), m.logStarted(), owner.takeError())
		owner.eventPending.Store(false)
		m.putLoggerEvent(ctx, e)
	}
	if err != nil {
		m.engine, m.logOwner = nil, nil
	}
	return err
}

// The kinds of informational log record (see [engine.Engine.LogNote]) that mark a start and
// an end of the queue manager.
const (
	noteStarted = logformat.Started
	noteStopped = logformat.Stopped
)

// logReplay writes the messages that describe restart recovery to the error log. In
// [Inserts], A1 and A2 are a message's numbers, and C1 to C3 its texts.
func (m *Manager) logReplay(owner *logOwner, restartReport engine.RestartReport) error {
	from := owner.pointAt(restartReport.From)
	units := len(restartReport.BackedOut) + len(restartReport.InDoubt)
	return errors.Join(
		m.logMessage("AMQ7374", Inserts{A2: int64(from.LSN), C1: LSN(from.LSN), C2: formatTime(m.localTime(from.Time)), C3: from.Extent}),
		m.logMessage("AMQ7229", Inserts{A1: int64(restartReport.Records), C1: m.name}),
		m.logMessage("AMQ7230", Inserts{C1: m.name}),
		m.logMessage("AMQ7231", Inserts{A1: int64(restartReport.UnfinishedRecords), C1: m.name}),
		m.logMessage("AMQ7232", Inserts{C1: m.name}),
		m.logMessage("AMQ7233", Inserts{A1: int64(len(restartReport.BackedOut)), A2: int64(units), C1: m.name}),
	)
}

// logStarted writes AMQ8003 (queue manager started) and the file system usage to the
// error log.
func (m *Manager) logStarted() error {
	return errors.Join(
		m.logMessage("AMQ8003", Inserts{C1: m.name, C2: m.level.String()}),
		m.logDiskUsage(evenIfUnchanged),
	)
}

// EndOptions holds the options of endmqm. The zero value is a controlled end (-c or -w).
// Where MQ would wait for open units of work, [Manager.End] returns [ErrOpenUnits].
type EndOptions struct {
	// Immediate (-i) backs out open units of work.
	Immediate bool
	// Preemptive (-p) takes no checkpoint and records no images.
	Preemptive bool
}

// End ends the queue manager as the command endmqm does. With a linear log it first
// records images of processes, non-local queues and empty local queues. It then takes a
// checkpoint. If the images or open units of work cause an error, the queue manager keeps
// running. After any later error it is left as after a crash.
func (m *Manager) End(ctx context.Context, opts EndOptions) error {
	m.lifecycleMu.Lock()
	defer m.lifecycleMu.Unlock()
	if m.engine == nil {
		return fmt.Errorf("ending queue manager %s: %w", m.name, ErrNotRunning)
	}
	if err := m.end(ctx, opts); err != nil {
		return fmt.Errorf("ending queue manager %s: %w", m.name, err)
	}
	return nil
}

func (m *Manager) end(ctx context.Context, opts EndOptions) error {
	e := m.engine
	if opts.Preemptive {
		return m.endPreemptively(ctx)
	}
	state, mode := EndedNormally, "Quiesce"
	if opts.Immediate {
		state, mode = EndedImmediately, "Immediate"
	} else if err := checkNoOpenUnits(e); err != nil {
		return err
	}
	// A newly damaged object, or a log with no space for the images, does not prevent the
	// end.
	if err := m.recordShutdownImages(ctx, e); err != nil && errors.Is(err, engine.ErrStopped) {
		return err
	}
	// A file system with no space for the last checkpoint does not prevent the end
	// either: all committed work is in the log, and the next start replays it.
	err := ignoreDiskFull(e.LogNote(ctx, noteStopped, []byte(mode)))
	err = errors.Join(err, ignoreDiskFull(e.End(ctx)), ignoreDiskFull(m.logOwner.takeError()))
	m.engine, m.logOwner = nil, nil
	if err != nil {
		return errors.Join(err, m.saveEndState(EndedUnexpectedly))
	}
	return errors.Join(m.saveEndState(state), m.logMessage("AMQ8004", Inserts{C1: m.name}))
}

// checkNoOpenUnits returns [ErrOpenUnits] if a controlled end would have to wait.
func checkNoOpenUnits(e *engine.Engine) error {
	for _, u := range e.Units() {
		if !u.Prepared && u.Changes > 0 {
			return fmt.Errorf("unit of work %d: %w", u.ID, ErrOpenUnits)
		}
	}
	return nil
}

// Crash ends the queue manager as if its processes were killed: log records that were not
// forced are lost. It also works on a suspended queue manager.
func (m *Manager) Crash() error {
	m.lifecycleMu.Lock()
	defer m.lifecycleMu.Unlock()
	var err error
	switch {
	case m.engine != nil:
		err = m.engine.Crash()
		m.engine, m.logOwner = nil, nil
	case !m.currentState().Suspended:
		return fmt.Errorf("crashing queue manager %s: %w", m.name, ErrNotRunning)
	}
	if err := errors.Join(err, m.saveEndState(EndedUnexpectedly)); err != nil {
		return fmt.Errorf("crashing queue manager %s: %w", m.name, err)
	}
	return nil
}

// saveEndState saves how the queue manager ended. If the disk is full, it deletes the
// reserve file, which exists only to hold space for this purpose, and tries again.
func (m *Manager) saveEndState(state State) error {
	m.suspendedSnapshot = nil
	ended := func(s *savedState) { s.State, s.Suspended = state, false }
	err := m.updateState(ended)
	if errors.Is(err, syscall.ENOSPC) && m.disk().Remove(m.path(reserveFile)) == nil {
		return m.updateState(ended)
	}
	return err
}

// endIfDamaged ends the queue manager pre-emptively if the queue manager object is
// damaged. It is called after each operation, with no lock held.
func (m *Manager) endIfDamaged(ctx context.Context) {
	if !m.mustEnd.Load() {
		return
	}
	m.lifecycleMu.Lock()
	defer m.lifecycleMu.Unlock()
	if m.engine != nil && m.mustEnd.Load() {
		_ = m.endPreemptively(ctx) // the queue manager ends even on error; the next start reports any problem
	}
}

// endPreemptively writes the log to disk and stops the queue manager without a
// checkpoint.
func (m *Manager) endPreemptively(ctx context.Context) error {
	e := m.engine
	err := e.LogNote(ctx, noteStopped, []byte("Preemptive"))
	if err == nil {
		err = e.Force(ctx, 0) // 0 means up to the latest record
	}
	err = errors.Join(err, e.Crash())
	m.engine, m.logOwner = nil, nil
	return errors.Join(err, m.saveEndState(EndedPreemptively), m.logMessage("AMQ8004", Inserts{C1: m.name}))
}
