package multisim

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/internal/wal"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/core/sizing"
)

// controlFile is the content of amqhlctl.lfh.
type controlFile struct {
	LogID wal.ID
	// Type, FilePages and First are fixed when the log is created, whatever qm.ini says.
	Type             mqini.LogType
	FilePages, First int
	// Restart is the restart point of the last checkpoint.
	Restart wal.Position
	// Oldest is the first segment of a linear log that has not been released, that is,
	// deleted or kept for reuse. Archived lists the later ones that are marked as archived.
	Oldest   uint64
	Archived []uint64
}

var errControlFile = errors.New("the log control file is not usable")

// platform implements [engine.Platform].
type platform struct{ *Manager }

func (p platform) Now() time.Time { return p.host.now() }

func (m *Manager) linear() bool { return m.settings.Type == mqini.Linear }

// fileBytes returns the size of an extent's file, which has two more pages.
func (m *Manager) fileBytes() int64 { return m.extentBytes() + wal.HeaderSize }

// extentBytes returns the capacity of an extent.
func (m *Manager) extentBytes() int64 { return int64(m.settings.FilePages) * sizing.PageSize }

func (m *Manager) activeFile(name string) string { return m.logDir + "/active/" + name }

func (m *Manager) saveControl() error { return m.host.writeJSON(m.logDir+"/amqhlctl.lfh", m.control) }

// extentName returns the name of a segment of a linear log, or "" for a circular log.
func (m *Manager) extentName(segment uint64) string {
	if !m.linear() {
		return ""
	}
	return mq.ExtentName(mq.WrapExtentNumber(m.control.First + int(segment)))
}

// segmentOf returns the segment of a linear log that has an extent number and is closest to
// a given segment. It is negative if the log began later.
func (m *Manager) segmentOf(number int, near uint64) int64 {
	return int64(near) + int64(mq.ExtentDistance(mq.WrapExtentNumber(m.control.First+int(near)), number))
}

func reuseName(extent string) string { return string(mq.ReuseExtent) + extent[1:] }

// listExtents returns the numbers of one kind of file in the log directory.
func (m *Manager) listExtents(kind mq.ExtentKind) []int {
	names, _ := m.host.disk.List(m.logDir + "/active") // a start reports a missing directory
	var numbers []int
	for _, name := range names {
		if other, number, err := mq.ParseExtent(name); err == nil && other == kind {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// reusable returns the numbers of the files that the queue manager keeps for reuse.
func (m *Manager) reusable() []int {
	if !m.preparesForReuse() {
		return nil
	}
	return m.listExtents(mq.ReuseExtent)
}

// preparesForReuse reports whether the queue manager keeps its next extents under R names.
func (m *Manager) preparesForReuse() bool {
	return m.linear() && (m.settings.Management != mqini.Manual || m.host.variants.Has(variant.ReuseUnderManual))
}

// createExtent creates an empty extent. The caller accounts for its space.
func (m *Manager) createExtent(name string) error {
	f, err := m.host.disk.Create(m.activeFile(name))
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(m.fileBytes()), f.Close())
}

// createLog creates the control file and the primary extents.
func (m *Manager) createLog() error {
	s := m.settings
	h := m.host
	m.control = controlFile{LogID: m.state.LogID, Type: s.Type, FilePages: s.FilePages, First: s.First}
	m.ring = map[int]uint64{}
	size := m.fileBytes()
	if err := h.quota.Take(int64(s.Primary) * size); err != nil {
		return err
	}
	if err := h.makeDirs(m.logDir, "active"); err != nil {
		return err
	}
	for i := range s.Primary {
		name := mq.ExtentName(mq.WrapExtentNumber(s.First + i))
		if !m.linear() {
			name = mq.ExtentName(m.firstRingFile() + i)
		} else if i > 0 && m.preparesForReuse() {
			name = reuseName(name)
		}
		if err := m.createExtent(name); err != nil {
			return err
		}
	}
	return m.saveControl()
}

// openLog reads the control file, and finds out which segments a circular log holds.
func (m *Manager) openLog() error {
	var control controlFile
	if err := readJSON(m.host.disk, m.logDir+"/amqhlctl.lfh", &control); err != nil {
		return fmt.Errorf("%w: %w", errControlFile, err)
	}
	if control.LogID != m.state.LogID {
		return fmt.Errorf("%w: %s/amqhlctl.lfh belongs to another log", errControlFile, m.host.abs(m.logDir))
	}
	m.control = control
	m.settings.Type = control.Type
	m.settings.FilePages = control.FilePages
	m.ring = map[int]uint64{}
	if m.linear() {
		return nil
	}
	m.settings.Management = ""
	for _, file := range m.listExtents(mq.LogExtent) {
		if h, err := wal.ReadHeader(m.host.disk, m.activeFile(mq.ExtentName(file))); err == nil && h.ID == control.LogID {
			m.ring[file] = h.Number
		}
	}
	return nil
}

func (p platform) SegmentFile(segment uint64) string {
	if p.linear() {
		return p.activeFile(p.extentName(segment))
	}
	for file, held := range p.ring {
		if held == segment {
			return p.activeFile(mq.ExtentName(file))
		}
	}
	return p.activeFile("S???????.LOG") // the file that held the segment is gone
}

func (p platform) NextSegment(segment uint64) (name string, size int64, err error) {
	if !p.linear() {
		p.ring[p.nextRingFile(segment)] = segment
	}
	name = p.SegmentFile(segment)
	run := &p.state.Run
	if h, err := wal.ReadHeader(p.host.disk, name); p.linear() && err == nil && h.Used() > 0 {
		return "", 0, fmt.Errorf("the next extent %s already holds records; move it away", p.host.abs(name))
	}
	if !p.exists(name) {
		if waiting := p.reusable(); len(waiting) > 0 {
			run.Reused++
			err = p.reuse(p.activeFile(reuseName(mq.ExtentName(waiting[0]))), name)
		} else {
			run.Created++
			p.host.quota.Recount()
		}
	}
	if segment > 0 {
		run.NewExtent = true
	}
	return name, p.extentBytes(), err
}

// reuse renames a file. It empties the file first, so that a crash cannot leave old records
// under the new name.
func (m *Manager) reuse(from, to string) error {
	f, err := m.host.disk.OpenWrite(from)
	if err != nil {
		return err
	}
	if err := errors.Join(f.Truncate(0), f.Sync(), f.Close()); err != nil {
		return err
	}
	return m.host.disk.Rename(from, to)
}

// nextRingFile returns the file of a circular log for a new segment: the primary file that
// was used longest ago or, if a restart needs that, a secondary file.
func (m *Manager) nextRingFile(segment uint64) int {
	for file, held := range m.ring {
		if held == segment { // left by a crash
			return file
		}
	}
	first := m.firstRingFile()
	oldest := first
	for file := first; file < first+m.settings.Primary; file++ {
		if held, used := m.ring[file]; !used {
			return file
		} else if held < m.ring[oldest] {
			oldest = file
		}
	}
	file := oldest
	for next := first + m.settings.Primary; m.ringNeeds(file); next++ {
		file = next
	}
	return file
}

func (m *Manager) ringNeeds(file int) bool {
	held, used := m.ring[file]
	return used && held >= m.control.Restart.Segment
}

var _ wal.CloseObserver = platform{}

// SegmentClosed gives the extent the simulated time, because mqhk compares its modification
// time with other times of the system.
func (p platform) SegmentClosed(segment uint64) {
	_ = os.Chtimes(p.host.abs(p.SegmentFile(segment)), time.Time{}, p.Now()) // it may have been deleted
}

func (p platform) Checkpointed(points engine.RecoveryPoints) {
	run := &p.state.Run
	run.Checkpoints++
	run.Demand = [3]int{int(points.Checkpoint.Segment-p.control.Restart.Segment) + 1, run.Demand[0], run.Demand[1]}
	p.changeCompletedExtents(p.control.Restart.Segment, points.Restart.Segment)
	p.control.Restart = points.Restart.Position
	_ = p.release(points) // the next checkpoint tries again

	if p.Running() { // a start publishes the points later
		p.publish(points)
		p.logDiskUsage()
	}
}

// release saves the control file and removes the extents that no recovery needs, as far as
// the log management allows.
func (m *Manager) release(points engine.RecoveryPoints) error {
	c := &m.control
	management := m.settings.Management
	defer m.host.quota.Recount()
	if !m.linear() {
		if err := m.saveControl(); err != nil {
			return err
		}
		return m.removeExtents(m.spareFiles(slices.Max(m.state.Run.Demand[:])))
	}
	if management == mqini.Manual && m.preparesForReuse() && len(m.reusable()) == 0 && m.host.quota.Take(m.fileBytes()) == nil {
		if err := m.createExtent(reuseName(m.extentName(points.Restart.Segment + 1))); err != nil {
			return err
		}
	}
	// Release the oldest extent first, so that no gap appears.
	var err error
	for ; c.Oldest < min(points.Restart.Segment, points.Media.Segment); c.Oldest++ {
		name := m.extentName(c.Oldest)
		if !m.exists(m.activeFile(name)) {
			continue
		}
		if management == mqini.Manual || management == mqini.Archive && !slices.Contains(c.Archived, c.Oldest) {
			break
		}
		if len(m.reusable()) < m.settings.Primary-1 {
			err = m.host.disk.Rename(m.activeFile(name), m.activeFile(reuseName(name)))
		} else {
			err = m.removeExtents([]string{name})
		}
		if err != nil {
			break
		}
	}
	c.Archived = slices.DeleteFunc(c.Archived, func(segment uint64) bool { return segment < c.Oldest })
	return errors.Join(err, m.saveControl())
}

// spareFiles returns the files that can be deleted: those of a linear log that wait for
// reuse, or the unneeded secondary files of a circular log beyond the first keep files.
func (m *Manager) spareFiles(keep int) []string {
	var names []string
	for _, number := range m.reusable() {
		names = append(names, reuseName(mq.ExtentName(number)))
	}
	for file := range m.ring {
		if file >= m.firstRingFile()+max(keep, m.settings.Primary) && !m.ringNeeds(file) {
			names = append(names, mq.ExtentName(file))
		}
	}
	slices.Sort(names)
	return names
}

func (m *Manager) removeExtents(names []string) error {
	for _, name := range names {
		if err := m.host.disk.Remove(m.activeFile(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		_, file, _ := mq.ParseExtent(name)
		delete(m.ring, file)
		m.state.Run.Deleted++
	}
	return nil
}

// pointMessages name the oldest extents that restart and media recovery need.
func (m *Manager) pointMessages(points engine.RecoveryPoints) []message {
	return []message{msg("AMQ7467", m.name, m.extentName(points.Restart.Segment)), msg("AMQ7468", m.name, m.extentName(points.Media.Segment))}
}

// publish writes the recovery points of a linear log to the error log.
func (m *Manager) publish(points engine.RecoveryPoints) {
	if !m.linear() {
		return
	}
	m.log(m.pointMessages(points)...)
	run := &m.state.Run
	if m.settings.Management != mqini.Manual {
		m.log(msg("AMQ7490", fmt.Sprint(run.Deleted)).with(run.Created, run.Reused))
	}
	run.Created = 0
	run.Reused = 0
	run.Deleted = 0
}
