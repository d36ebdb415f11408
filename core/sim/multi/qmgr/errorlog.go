package qmgr

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/logformat"
	"github.com/mqhk/mqhk/core/wal"
)

// Inserts holds the variable parts of a message: A1 and A2 are numbers, C1 to C3 are
// text.
type Inserts = amqerr.Inserts

// errorLog writes messages to the queue manager's error log, which cannot be disabled,
// and to the additional logs ("message services") that DiagnosticMessages stanzas in
// qm.ini define. It opens the files on the first write, so that status queries create no
// files.
type errorLog struct {
	manager  *Manager
	mu       sync.Mutex
	services []*messageService // nil until opened
}

// messageService is one destination for messages. It writes the messages that its stanza
// in qm.ini allows.
type messageService struct {
	mqini.MessageService

	writer      *amqerr.Writer
	lastWritten map[string]time.Time // when each message listed in SuppressMessage was last written, by number ("7234" for AMQ7234)
}

func (l *errorLog) write(msg amqerr.Message) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.open(); err != nil {
		return err
	}
	var errs error
	for _, s := range l.services {
		if s.admit(msg) {
			errs = errors.Join(errs, s.writer.Write(msg))
		}
	}
	return errs
}

// open opens the message services unless they are already open. It skips the services
// that do not write to files on the simulated disk.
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

// hideableMessages lists the numbers of the messages that qm.ini can keep out of the
// queue manager's own error log, with SuppressMessage or ExcludeMessage in the QMErrorLog
// stanza. A real queue manager can hide more messages than these, but none about
// recovery.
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

// admit reports whether msg is to be written and, if necessary, records that it was: a
// message listed in SuppressMessage is written at most once per SuppressInterval.
func (s *messageService) admit(msg amqerr.Message) bool {
	number := msg.ID[len("AMQ"):]
	// The filter omits the Suppress list, because Hides would treat those messages as
	// always hidden.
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

// logMessage writes a message to the error log. It does not call the engine, so it is
// safe to call while the engine's lock is held. If the file system is full, the message
// is dropped instead of failing the operation.
func (m *Manager) logMessage(id string, inserts Inserts) error {
	err := m.errlog.write(amqerr.Message{ID: id, At: m.site.Now(), Inserts: inserts, Process: m.managerPID()})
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

// LSN formats a log position as MQ does: four decimal 16-bit words, such as
// <0:0:8:65136>.
func LSN(lsn wal.LSN) string { return logformat.LSN(lsn) }

// formatTime formats t for use in a message.
func formatTime(t time.Time) string { return t.Format("Mon Jan 2 15:04:05 2006") }
