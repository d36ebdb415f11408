package qmgr

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/wal"
)

// logSpace tracks the log space that operations in progress have reserved. Each operation
// reserves its estimated size (see costs.go) before it writes to the log. Some space is
// never given to operations (see minFreeSpace), so that every unit of work can be
// committed or backed out and the checkpoint that frees the log still fits.
type logSpace struct {
	mu       sync.Mutex
	reserved int64 // bytes
	// fullLogged is set when AMQ7463 (log full) is written to the error log. It is cleared
	// when space is available again, which AMQ7464 reports.
	fullLogged bool
	// rejectionLogged is set when the error log reports that an operation was rejected
	// for lack of space (AMQ6709 or AMQ6767). It is cleared together with fullLogged.
	rejectionLogged bool
}

func (s *logSpace) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reserved, s.fullLogged, s.rejectionLogged = 0, false, false
}

// releaseSpace releases a reservation.
func (m *Manager) releaseSpace(size int64) {
	m.logSpace.mu.Lock()
	defer m.logSpace.mu.Unlock()
	m.logSpace.reserved -= size
}

// reserveSpace reserves size bytes of log space, freeing space if necessary: first by a
// checkpoint, then by rolling back the oldest unit of work. If neither helps, it fails
// with MQ reason code 2102, ResourceProblem (and AMQ6708 if the file system is full).
// Commits and backouts pass a size of 0, because minFreeSpace covers them.
func (m *Manager) reserveSpace(ctx context.Context, e *engine.Engine, size int64) error {
	if size == 0 {
		return nil
	}
	for {
		ok, wasFull := m.tryReserveSpace(e, size)
		if ok {
			if wasFull {
				return m.logMessage("AMQ7464", Inserts{C1: m.name}) // the log is no longer full
			}
			return nil
		}
		if err := m.reclaimSpace(ctx, e, size); err != nil {
			return err
		}
	}
}

// tryReserveSpace reserves size bytes if they are available. wasFull reports whether this
// is the first successful reservation since the log was reported as full.
func (m *Manager) tryReserveSpace(e *engine.Engine, size int64) (ok, wasFull bool) {
	m.logSpace.mu.Lock()
	defer m.logSpace.mu.Unlock()
	if m.availableSpace(e) < size {
		return false, false
	}
	m.logSpace.reserved += size
	wasFull, m.logSpace.fullLogged, m.logSpace.rejectionLogged = m.logSpace.fullLogged, false, false
	return true, wasFull
}

// availableSpace returns the bytes that can still be reserved. The caller must hold
// logSpace.mu.
func (m *Manager) availableSpace(e *engine.Engine) int64 {
	return m.logOwner.freeSpace(e) - m.minFreeSpace(e) - m.logSpace.reserved
}

// freeSpace returns the bytes that can still be written to the log.
func (owner *logOwner) freeSpace(e *engine.Engine) int64 {
	return owner.log.FreeSpace(wal.LSN(owner.restartLSN.Load()), e.Position())
}

// isDiskLimited reports whether the file system limits the log, instead of the number of
// extents in qm.ini.
func (owner *logOwner) isDiskLimited() bool {
	return owner.log.LimitedByDisk(wal.LSN(owner.restartLSN.Load()))
}

// logCapacity returns the record capacity of all primary and secondary extents.
func (m *Manager) logCapacity() int64 {
	return int64(m.currentConfig().log.Primary+m.currentConfig().log.Secondary) * m.extentBytes()
}

// safetyMargin covers space that cannot be predicted: gaps at the end of extents, and a
// record for each object that a checkpoint finds damaged.
const safetyMargin = 32 << 10

// decisionBytes is the size of the log record that holds the commit decision of a
// two-phase commit.
const decisionBytes = 2048

// minFreeSpace returns the log space that must stay free: enough to commit or back out
// every unit of work and to take two checkpoints.
func (m *Manager) minFreeSpace(e *engine.Engine) int64 {
	costs := m.costs
	units := e.Units()
	var commitOrBackoutBytes int64
	for _, u := range units {
		commitOrBackoutBytes += int64(max(costs.Commit, costs.Backout+costs.BackoutEach*u.Changes)) + wal.Align
		if len(u.XID) > 0 { // part of a global transaction
			commitOrBackoutBytes += int64(2*costs.Commit) + decisionBytes // the prepare and decision records of a two-phase commit
		}
	}
	checkpointBytes := int64(costs.Checkpoint + costs.CheckpointUnit*len(units))
	return commitOrBackoutBytes + 2*checkpointBytes + safetyMargin
}

// hasSpace reports whether size bytes can be reserved.
func (m *Manager) hasSpace(e *engine.Engine, size int64) bool {
	m.logSpace.mu.Lock()
	defer m.logSpace.mu.Unlock()
	return m.availableSpace(e) >= size
}

// reclaimSpace frees part of the log, or returns why it cannot.
func (m *Manager) reclaimSpace(ctx context.Context, e *engine.Engine, size int64) error {
	m.checkpointMu.Lock()
	defer m.checkpointMu.Unlock()
	if m.hasSpace(e, size) {
		return nil // another goroutine freed space
	}
	if size > m.logCapacity()-safetyMargin {
		// The operation can never fit, so a rollback would not help.
		return m.logFullError(extents.ErrFull)
	}
	if m.logOwner.isDiskLimited() && !m.checkpointWouldFree(e) {
		if occupiedErr := m.logOwner.log.OccupiedErr(); occupiedErr != nil { // another file has the next extent's name
			return m.logFullError(occupiedErr)
		}
		return m.logFullError(fmt.Errorf("the log file system is full: %w", syscall.ENOSPC))
	}
	if m.checkpointWouldFree(e) {
		return m.translateError(e, m.checkpoint(ctx, e))
	}
	if err := m.rollBackOldest(ctx, e); err != nil {
		return err
	}
	return m.translateError(e, m.checkpoint(ctx, e))
}

// checkpointWouldFree reports whether a checkpoint would free log space, by moving the
// oldest record that restart needs to a later extent.
func (m *Manager) checkpointWouldFree(e *engine.Engine) bool {
	oldest := e.Position()
	for _, u := range e.Units() {
		if u.First.LSN != 0 { // 0 if the unit has not written a log record
			oldest = min(oldest, u.First.LSN)
		}
	}
	before, _ := m.logOwner.log.Extent(wal.LSN(m.logOwner.restartLSN.Load()))
	after, _ := m.logOwner.log.Extent(oldest)
	return before != after
}

// rollBackOldest rolls back the unit of work with the oldest log record. It fails if that
// unit is prepared: a prepared unit cannot be rolled back, and rolling back another unit
// would free nothing.
func (m *Manager) rollBackOldest(ctx context.Context, e *engine.Engine) error {
	var oldest *engine.UnitInfo
	for _, u := range e.Units() {
		if u.First.LSN != 0 && (oldest == nil || u.First.LSN < oldest.First.LSN) {
			oldest = &u
		}
	}
	if err := m.reportLogFull(oldest); err != nil {
		return err
	}
	if oldest == nil || oldest.Prepared {
		return m.noLogSpaceError(extents.ErrFull)
	}
	if err := e.BackoutByManager(ctx, oldest.ID); err != nil && !errors.Is(err, engine.ErrUnitEnded) {
		return m.translateError(e, err)
	}
	return m.logMessage("AMQ7469", Inserts{C1: m.name}) // transactions were rolled back to release log space
}

// longRunningAge is the age at which a unit of work is blamed for a full log (AMQ7465).
// Below it, the log is reported as too small (AMQ7466). IBM does not document the
// threshold.
const longRunningAge = time.Minute

// reportLogFull writes AMQ7463 (log full) and its cause to the error log, once each time
// the log fills. oldest is the oldest unit of work, or nil if there is none.
func (m *Manager) reportLogFull(oldest *engine.UnitInfo) error {
	m.logSpace.mu.Lock()
	logged := m.logSpace.fullLogged
	m.logSpace.fullLogged = true
	m.logSpace.mu.Unlock()
	if logged {
		return nil
	}
	inserts, causeID := Inserts{C1: m.name}, "AMQ7466"
	if oldest != nil && m.site.Now().Sub(oldest.First.Time) >= longRunningAge {
		causeID = "AMQ7465"
	}
	err := errors.Join(m.logMessage("AMQ7463", inserts), m.logMessage(causeID, inserts))
	// AMQ7486 names the oldest unit of work, and AMQ7487 its application.
	if oldest != nil {
		err = errors.Join(err,
			m.logMessage("AMQ7486", Inserts{C1: fmt.Sprintf("0.%d", oldest.ID)}), m.logMessage("AMQ7487", Inserts{C1: m.applications.Name(oldest.ID)}))
	}
	return err
}

// isLogFull reports whether err means that the log cannot accept more records.
func isLogFull(err error) bool {
	return errors.Is(err, extents.ErrFull) || errors.Is(err, extents.ErrOccupied) || errors.Is(err, syscall.ENOSPC)
}

// logFullError returns the MQ error for a log that cannot accept records, and writes it
// to the error log. The message is AMQ6708 if the file system is full, AMQ6767 if a
// foreign file (one that the log did not create) has the name of the next extent, and
// AMQ7463 otherwise.
func (m *Manager) logFullError(err error) error {
	var occupied *extents.OccupiedError
	if errors.As(err, &occupied) {
		return m.extentNameOccupiedError(occupied, err)
	}
	if errors.Is(err, syscall.ENOSPC) {
		inserts := Inserts{C1: m.LogPath(), C2: m.name}
		mqErr := &Error{ID: "AMQ6708", Reason: ResourceProblem, Inserts: inserts, Err: err}
		// Log only the first rejection. Each write to a full disk recounts all its files,
		// which is too slow to do for every put of a workload.
		if m.swapRejectionLogged() {
			return mqErr
		}
		return errors.Join(mqErr, m.logMessage("AMQ6708", inserts))
	}
	return errors.Join(m.noLogSpaceError(err), m.reportLogFull(nil))
}

// extentNameOccupiedError returns the error for a foreign file that has the name of the
// next extent, and writes it to the error log once. MQ's behaviour is not documented; the
// simulator treats this case like a full file system.
func (m *Manager) extentNameOccupiedError(occupied *extents.OccupiedError, err error) error {
	inserts := Inserts{C1: m.site.Path(occupied.Name), C2: m.name}
	mqErr := &Error{ID: "AMQ6767", Reason: ResourceProblem, Inserts: inserts, Err: err}
	// Log the error only if it has not been logged since the log filled.
	if !m.swapRejectionLogged() {
		return errors.Join(mqErr, m.logMessage(mqErr.ID, inserts))
	}
	return mqErr
}

// swapRejectionLogged sets rejectionLogged and returns its previous value.
func (m *Manager) swapRejectionLogged() bool {
	m.logSpace.mu.Lock()
	defer m.logSpace.mu.Unlock()
	logged := m.logSpace.rejectionLogged
	m.logSpace.rejectionLogged = true
	return logged
}

// noLogSpaceError returns the error for an operation for which no log space can be freed.
// The first time, it also writes AMQ6709 and a failure report (see fdc.go).
func (m *Manager) noLogSpaceError(err error) error {
	mqErr := &Error{ID: "AMQ7463", Reason: ResourceProblem, Inserts: Inserts{C1: m.name}, Err: err}
	if m.swapRejectionLogged() {
		return mqErr
	}
	return errors.Join(mqErr, m.logMessage("AMQ6709", mqErr.Inserts), m.writeFDC(probeLogFull, mqErr.Inserts))
}
