package qmgr

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Inserts holds the variable parts of a message: A1 and A2 are numbers, C1 to C3 are
// text.
type Inserts = amqerr.Inserts

// errorLog writes messages to the queue manager's error log, which cannot be disabled,
// and to the services in DiagnosticMessages stanzas. It opens the files on the first
// write, so that status queries create none.
type errorLog struct {
	manager  *Manager
	mu       sync.Mutex
	services []*messageService // nil until opened
}

// messageService writes the messages that its stanza allows.
type messageService struct {
	mqini.MessageService

	writer      *amqerr.Writer
	lastWritten map[string]time.Time // last write of each suppressed message
}

func (l *errorLog) write(msg amqerr.Message) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.open(); err != nil {
		return err
	}
	var errs error
	for _, s := range l.services {
		if s.allows(msg) {
			errs = errors.Join(errs, s.writer.Write(msg))
		}
	}
	return errs
}

// open opens the services unless they are open. It skips those that do not write to files
// on the system's disk.
func (l *errorLog) open() error {
	if l.services != nil {
		return nil
	}
	m := l.manager
	var services []*messageService
	for i, config := range m.currentConfig().services {
		files, ok := config.Files(m.DataPath(), m.site.Path(m.site.Data))
		if !ok || len(files) == 0 {
			continue
		}
		dir, ok := m.site.diskName(path.Dir(files[0]))
		if !ok {
			continue
		}
		w, err := amqerr.Open(m.disk(), dir, amqerr.Settings{
			Release: m.level, OnlyJSON: config.JSON, Prefix: config.FilePrefix, Size: config.FileSize.Value, NoSync: m.site.NoSync,
			Host: m.site.Host, Installation: m.site.Installation, InstallationPath: m.site.installationPath(),
			QueueManager: m.name, QMID: m.attribute("QMID"),
		})
		if err != nil {
			return err
		}
		// The first service is the queue manager's own error log.
		if i == 0 {
			config = restrictToHideable(config)
		}
		services = append(services, &messageService{config, w, map[string]time.Time{}})
	}
	l.services = services
	return nil
}

// hideableMessages lists the messages that SuppressMessage and ExcludeMessage in the
// QMErrorLog stanza can hide. The list is incomplete, but no recovery message can be
// hidden.
var hideableMessages = []string{"7163", "7234", "8245", "9001", "9002", "9202"}

// restrictToHideable removes the messages that cannot be hidden from the exclude and
// suppress lists.
func restrictToHideable(config mqini.MessageService) mqini.MessageService {
	notHideable := func(number string) bool { return !slices.Contains(hideableMessages, number) }
	config.Exclude, config.Suppress = slices.DeleteFunc(slices.Clone(config.Exclude), notHideable), slices.DeleteFunc(slices.Clone(config.Suppress), notHideable)
	return config
}

// defaultSuppressSeconds is the default SuppressInterval. It has not been checked against
// IBM's documentation.
const defaultSuppressSeconds = 30

// allows reports whether msg should be written, and records the time if it is subject to
// suppression.
func (s *messageService) allows(msg amqerr.Message) bool {
	number := msg.ID[len("AMQ"):]
	filter := mqini.MessageService{Stanza: s.Stanza, Exclude: s.Exclude, Severities: s.Severities}
	if _, hidden := filter.Hides(msg.ID + string(rune(amqerr.Lookup(msg.ID).Severity))); hidden {
		return false
	}
	if !slices.Contains(s.Suppress, number) {
		return true
	}
	interval := defaultSuppressSeconds * time.Second
	if s.SuppressInterval.Known() {
		interval = time.Duration(s.SuppressInterval.Value) * time.Second
	}
	last, logged := s.lastWritten[number]
	if logged && msg.At.Sub(last) < interval {
		return false
	}
	s.lastWritten[number] = msg.At
	return true
}

// reset makes the next write reopen the services, because qm.ini may have changed.
func (l *errorLog) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.services = nil
}

// logMessage writes a message to the error log. It does not call the engine, so the
// engine may be locked. If the file system is full, the message is dropped instead of
// failing the operation.
func (m *Manager) logMessage(id string, inserts Inserts) error {
	err := m.errlog.write(amqerr.Message{ID: id, At: m.site.Now(), Inserts: inserts, Process: m.pid(0)})
	if err := ignoreDiskFull(err); err != nil {
		return fmt.Errorf("queue manager %s: %w", m.name, err)
	}
	return nil
}

// ignoreDiskFull returns nil for ENOSPC. It is used for writes that are not essential.
func ignoreDiskFull(err error) error {
	if errors.Is(err, syscall.ENOSPC) {
		return nil
	}
	return err
}

// probe identifies a failure for which MQ writes a first failure symptom report (an FDC
// file) in the system-wide errors directory.
type probe struct {
	id        string
	component string
	program   string
	majorCode string
	message   string // message ID
}

// Probes for log failures. Not all component names have been checked against IBM's
// documentation.
var (
	probeLogFull         = probe{"HL010004", "hlgReserveLogSpace", "amqzlaa0", "hrcE_LOG_FULL", "AMQ6709"}
	probeLogNotAvailable = probe{"ZX146001", "zxcStartQueueManager", "amqzxma0", "lpiRC_LOG_NOT_AVAILABLE", "AMQ7017"}
)

// fdcWidth is the number of columns between the borders of a report.
const fdcWidth = 77

// writeFDC appends a report to AMQnnnnn.0.FDC, where nnnnn is the process ID.
func (m *Manager) writeFDC(p probe, inserts Inserts) error {
	dir := path.Join(m.site.Data, "errors")
	name := path.Join(dir, fmt.Sprintf("AMQ%05d.0.FDC", m.pid(0)))
	err := m.disk().MkdirAll(dir)
	var existing []byte
	if err == nil {
		existing, err = fsys.ReadAll(m.disk(), name)
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = m.replaceFile(name, append(existing, m.formatFDC(p, inserts, strings.Count(string(existing), "Probe Id"))...))
	}
	if err == nil {
		err = m.logSystemMessage(dir, "AMQ6184", Inserts{C1: m.name})
	}
	if err := ignoreDiskFull(err); err != nil {
		return fmt.Errorf("writing %s: %w", name, err)
	}
	return nil
}

// logSystemMessage writes a message to the system-wide error log in dir.
func (m *Manager) logSystemMessage(dir, id string, inserts Inserts) error {
	w, err := amqerr.Open(m.disk(), dir, amqerr.Settings{
		Release: m.level, NoSync: m.site.NoSync, Host: m.site.Host,
		Installation: m.site.Installation, InstallationPath: m.site.installationPath(),
	})
	if err != nil {
		return err
	}
	return w.Write(amqerr.Message{ID: id, At: m.site.Now(), Inserts: inserts, Process: m.pid(0)})
}

// formatFDC returns the text of a report. The layout has not been checked against a real
// report.
func (m *Manager) formatFDC(p probe, inserts Inserts, sequence int) string {
	lines := []string{"", m.level.Product() + " First Failure Symptom Report", strings.Repeat("=", len(m.level.Product())+29), ""}
	for _, field := range [][2]string{
		{"Date/Time", m.site.Now().Format("Mon January 02 2006 15:04:05 MST")},
		{"Host Name", m.site.Host}, {"PIDS", "5724H7251"}, {"LVLS", m.level.String()}, {"Vendor", "IBM"},
		{"Installation Path", m.site.installationPath()}, {"Installation Name", m.site.Installation},
		{"Probe Id", p.id}, {"Application Name", "MQM"}, {"Component", p.component}, {"Program Name", p.program},
		{"Process", fmt.Sprint(m.pid(0))}, {"QueueManager", m.name},
		{"Major Errorcode", p.majorCode}, {"Minor Errorcode", "OK"}, {"Probe Type", "MSG" + p.message}, {"Probe Severity", "2"},
		{"Probe Description", amqerr.Format(m.level, p.message, inserts)}, {"FDCSequenceNumber", fmt.Sprint(sequence)},
	} {
		lines = append(lines, fmt.Sprintf("%-17s :- %s", field[0], field[1]))
	}
	var b strings.Builder
	edge := "+" + strings.Repeat("-", fdcWidth) + "+\n"
	b.WriteString(edge)
	for _, line := range append(lines, "") {
		fmt.Fprintf(&b, "| %-*s|\n", fdcWidth-1, line)
	}
	b.WriteString(edge + "\n")
	return b.String()
}

// spaceReporter is a disk that can report the size of a file system.
type spaceReporter interface {
	Space(name string) (size, used int64, limited bool)
}

// The reserve file is deleted to make space for saving the end state when the file system
// is full.
const (
	reserveFile  = "sim-reserve"
	reserveBytes = 16 << 10
)

func (m *Manager) ensureReserveFile() error {
	if f, err := m.disk().Open(m.path(reserveFile)); err == nil {
		return f.Close()
	}
	return m.replaceFile(m.path(reserveFile), make([]byte, reserveBytes))
}

// diskUsage returns the total and used bytes of the file system that holds name, or zeros
// if unknown.
func (m *Manager) diskUsage(name string) (size, used int64) {
	if d, ok := m.disk().(spaceReporter); ok {
		if size, used, ok := d.Space(name); ok {
			return size, used
		}
	}
	return 0, 0
}

// logDiskUsage writes AMQ5782 for the data and log file systems if always is set or their
// usage has changed by five percentage points.
func (m *Manager) logDiskUsage(always bool) error {
	var errs error
	for _, dir := range []string{m.dataDir, m.currentConfig().logDir} {
		size, used := m.diskUsage(dir)
		if size == 0 {
			continue
		}
		percent := int(used * 100 / size)
		if last, ok := m.currentState().LoggedUsage[dir]; ok && !always && max(last-percent, percent-last) < 5 {
			continue
		}
		errs = errors.Join(errs,
			m.logMessage("AMQ5782", Inserts{
				A1: int64(percent), Percent: float64(used) * 100 / float64(size),
				A2: max(0, size-used) >> 20, C1: m.site.Path(dir),
			}),
			ignoreDiskFull(m.updateState(func(state *savedState) { state.LoggedUsage = withEntry(state.LoggedUsage, dir, percent) })))
	}
	return errs
}

// withEntry returns a copy of a map with one entry set.
func withEntry(entries map[string]int, name string, value int) map[string]int {
	next := map[string]int{name: value}
	for n, v := range entries {
		if n != name {
			next[n] = v
		}
	}
	return next
}
