package multisim

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
	"github.com/mqhk/mqhk/core/sim/variant"
)

var errLogFull = errors.New("the log is full")

func isFull(err error) bool { return errors.Is(err, errLogFull) || errors.Is(err, syscall.ENOSPC) }

// The log space that IBM documents for changes to objects, in bytes.
const defineCost, alterCost, deleteCost = 1500, 1024, 300

// defaultObjects is about how many objects crtmqm defines. The definition of the queue
// manager object takes their log space, because most of them are not simulated.
const defaultObjects = 80

// cost returns the log space that IBM MQ would use for a record.
func (m *Manager) cost(r *engine.Record) int64 {
	overhead := &m.host.overhead
	switch r.Kind {
	case engine.Put:
		return overhead.PutBytes(int64(len(r.Body)))
	case engine.Get:
		return overhead.Get
	case engine.Prepare, engine.Commit:
		return overhead.Commit
	case engine.Backout:
		return overhead.Backout + overhead.BackoutEach*int64(r.Sequence)
	case engine.Define:
		if r.Ref.Kind == engine.QueueManager {
			return defaultObjects * defineCost
		}
		return defineCost
	case engine.Alter:
		return alterCost
	case engine.Delete, engine.Clear:
		return deleteCost
	case engine.Image:
		return overhead.ImageBytes(int64(len(r.Body)))
	case engine.Checkpoint:
		return overhead.CheckpointBytes(int64(r.Sequence))
	default:
		return 0
	}
}

func (p platform) Admit(kind engine.RecordKind, queue *engine.Object, put *engine.Message) error {
	var size int64
	var err error
	if kind == engine.Put {
		err = mqscsim.CheckPut(queue, len(put.Body))
		if put.Persistent {
			size = p.host.overhead.PutBytes(int64(len(put.Body)))
		}
	} else {
		err = mqscsim.CheckGet(queue)
		if queue.Len() > 0 {
			size = p.host.overhead.Get
		}
	}
	if err == nil {
		err = p.checkpointIfDue()
	}
	if err != nil || size == 0 {
		return err
	}
	return p.makeRoom(size, true)
}

// checkpointIfDue takes a checkpoint if the engine asks for one, or if a new extent leaves
// less than half of the log free.
func (m *Manager) checkpointIfDue() error {
	filling := m.state.Run.NewExtent && m.active() > m.capacity()/2 && m.checkpointFrees()
	m.state.Run.NewExtent = false
	if filling || m.engine.CheckpointDue() {
		return m.engine.Checkpoint()
	}
	return nil
}

// margin is kept free for commits, backouts and checkpoints.
const margin = 32 << 10

func (m *Manager) capacity() int64 {
	return int64(m.settings.Primary+m.settings.Secondary)*m.extentBytes() - margin
}

// active returns the bytes from the start of the oldest extent that a restart needs to the
// end of the log.
func (m *Manager) active() int64 {
	current := m.engine.Log().Current()
	return int64(current.Number-m.control.Restart.Segment)*m.extentBytes() + current.Used()
}

// oldestUnit returns the unit of work with the oldest log record, or nil.
func (m *Manager) oldestUnit() (oldest *engine.Unit) {
	for _, u := range m.engine.Units() {
		if u.First.LSN != 0 && (oldest == nil || u.First.LSN < oldest.First.LSN) {
			oldest = u
		}
	}
	return oldest
}

// checkpointFrees reports whether a checkpoint would move the restart point to a later
// extent.
func (m *Manager) checkpointFrees() bool {
	if u := m.oldestUnit(); u != nil {
		return u.First.Segment > m.control.Restart.Segment
	}
	return m.engine.Log().Current().Number > m.control.Restart.Segment
}

// makeRoom ensures that size bytes can be logged, by checkpoints and, if rollBack is set,
// by rolling back the oldest units of work.
func (m *Manager) makeRoom(size int64, rollBack bool) error {
	if m.Suspended() {
		return engine.ErrStopped
	}
	run := &m.state.Run
	for {
		logFull := m.active()+size > m.capacity() || rollBack && m.rollsBackEarly(size)
		diskFull := !m.diskHasRoom(size)
		var err error
		switch {
		case !logFull && !diskFull:
			if run.Full {
				m.log(msg("AMQ7464", m.name))
			}
			run.Full = false
			run.Refused = false
			return nil
		case m.checkpointFrees():
			err = m.engine.Checkpoint()
		case logFull:
			err = m.rollBackOldest(rollBack && size <= m.capacity())
		default:
			if !run.Refused {
				m.log(msg("AMQ6708", m.host.abs(m.logDir)+"/active/", m.name))
			}
			run.Refused = true
			err = fmt.Errorf("AMQ6708, reason 2102: the log file system is full: %w", syscall.ENOSPC)
		}
		if err != nil {
			return err
		}
	}
}

// rollsBackEarly implements [variant.EarlyRollback].
func (m *Manager) rollsBackEarly(size int64) bool {
	if !m.host.variants.Has(variant.EarlyRollback) {
		return false
	}
	u := m.oldestUnit()
	return u != nil && !u.Prepared && m.active()+size > m.capacity()/10*8
}

// diskHasRoom reports whether the extents for size more bytes exist or can be created.
func (m *Manager) diskHasRoom(size int64) bool {
	disk := &m.host.quota
	current := m.engine.Log().Current()
	if disk.Size == 0 {
		return true
	}
	needed := (current.Used() + size + margin) / m.extentBytes()
	if needed == 0 {
		return true
	}
	needed -= int64(len(m.reusable()))
	for next := current.Number + 1; m.linear() && m.exists(m.activeFile(m.extentName(next))); next++ {
		needed--
	}
	if !m.linear() {
		needed -= int64(max(m.settings.Primary, len(m.ring))) - int64(current.Number-m.control.Restart.Segment+1)
	}
	// Only ask: the files are counted once they exist.
	bytes := needed * m.fileBytes()
	return needed <= 0 || disk.Take(bytes) == nil && disk.Take(-bytes) == nil
}

// longRunningAge is the age from which a unit of work is blamed for a full log. IBM does not
// document it.
const longRunningAge = time.Minute

// Rollback describes a unit of work that the queue manager has rolled back to release log space.
type Rollback struct {
	Application string
	Began, At   time.Time // the unit's first log record, and the rollback
	// ImagesSince is when rcdmqimg began, if it was running.
	ImagesSince time.Time `json:",omitzero"`
}

const maxRollbacks = 1000

// Rollbacks returns the latest rollbacks, oldest first. Tests compare them with what mqhk reports.
func (m *Manager) Rollbacks() []Rollback { return m.state.Rollbacks }

// rollBackOldest reports a full log and, if allowed, rolls back the oldest unit of work. It
// fails if that unit is in doubt, because rolling back another would free nothing.
func (m *Manager) rollBackOldest(allowed bool) error {
	u := m.oldestUnit()
	run := &m.state.Run
	if !run.Full {
		cause := "AMQ7466"
		if u != nil && m.host.now().Sub(u.First.Time) >= longRunningAge {
			cause = "AMQ7465"
		}
		m.log(msg("AMQ7463", m.name), msg(cause, m.name))
		if u != nil {
			m.log(msg("AMQ7486", fmt.Sprintf("0.%d", u.ID)), msg("AMQ7487", u.Application))
		}
	}
	run.Full = true
	if allowed && u != nil && !u.Prepared {
		m.log(msg("AMQ7469", m.name))
		rollback := Rollback{Application: u.Application, Began: u.First.Time, At: m.host.now(), ImagesSince: m.imagesSince}
		m.state.Rollbacks = append(m.state.Rollbacks[max(len(m.state.Rollbacks)+1-maxRollbacks, 0):], rollback)
		return u.Backout()
	}
	if !run.Refused {
		m.logFailure(probeLogFull, msg("AMQ6709", m.name))
	}
	run.Refused = true
	return fmt.Errorf("AMQ7463, reason 2102: %w", errLogFull)
}

// logDiskUsage reports the use of a limited file system if it has changed by five
// percentage points.
func (m *Manager) logDiskUsage() {
	size, free, limited := m.host.DiskSpace()
	if !limited {
		return
	}
	percent := 100 * float64(size-free) / float64(size)
	last := &m.state.Run.DiskUsed
	if change := int64(percent) - *last; max(change, -change) >= 5 {
		*last = int64(percent)
		for _, dir := range []string{m.dataDir, m.logDir} {
			m.log(msg("AMQ5782", m.host.abs(dir)).with(fmt.Sprintf("%.2f", percent), free>>20))
		}
	}
}
