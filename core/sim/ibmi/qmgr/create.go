package qmgr

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/wal"
)

// Default and limits, in KB, of THRESHOLD: the size at which a journal receiver is
// replaced with a new one. The real command CRTMQM requires at least 100000; the
// simulator accepts less, to allow small test journals.
const (
	defaultThreshold = 100_000
	minThreshold     = 64
	maxThreshold     = 1_000_000_000
)

// systemQueues are the simulated subset of the default local queues.
var systemQueues = []string{
	"SYSTEM.DEFAULT.LOCAL.QUEUE", "SYSTEM.DEAD.LETTER.QUEUE",
	"SYSTEM.ADMIN.COMMAND.QUEUE", "SYSTEM.ADMIN.LOGGER.EVENT", "SYSTEM.ADMIN.QMGR.EVENT",
	"SYSTEM.ADMIN.PERFM.EVENT", "SYSTEM.AUTH.DATA.QUEUE", "SYSTEM.CHANNEL.INITQ",
	"SYSTEM.CHANNEL.SYNCQ", "SYSTEM.PENDING.DATA.QUEUE",
}

// Two objects that every queue manager has besides its queues: the object that holds the
// queue manager's own attributes, and the catalogue that lists all objects.
const (
	kindManager   engine.Kind = "queue-manager"
	kindCatalogue engine.Kind = "catalogue"

	catalogueName = "QMQMOBJCAT"
)

// Create creates a queue manager as the command CRTMQM does: its library, journal, first
// receiver, message queue QMQMMSG, SYSTEM queues and qm.ini file. It registers the queue
// manager by adding a stanza (section) to mqs.ini, the system's registry of queue
// managers. The queue manager is not started, so the user space AMQJRNINF, the object in
// which it stores its recovery points, does not exist yet. Errors wrap [ErrName],
// [ErrExists] or an *os400.Error.
//
// The mqs.ini stanza is written last, so a partly created queue manager is not
// registered. Its files are left for inspection.
func Create(ctx context.Context, sys *os400.System, spec Spec) (*Manager, error) {
	m, err := create(ctx, sys, spec)
	if err != nil {
		return nil, fmt.Errorf("creating queue manager %s: %w", spec.Name, err)
	}
	return m, nil
}

func create(ctx context.Context, sys *os400.System, spec Spec) (*Manager, error) {
	m, err := newManager(sys, spec)
	if err != nil {
		return nil, err
	}
	// Write the state file sim.json first, so that the directory of an interrupted create
	// is not reused.
	m.saved = savedState{Format: stateVersion, Spec: m.spec, Directory: m.directory, State: Ended, Created: sys.Now()}
	if err := m.updateState(func(*savedState) {}); err != nil { // saves the state unchanged
		return nil, err
	}
	if err := m.createSystemObjects(); err != nil {
		return nil, err
	}
	if err := m.createMQObjects(ctx); err != nil {
		return nil, m.toEscape(err) // an escape message is the IBM i form of an error
	}
	if err := sys.WriteFile(m.path("qm.ini"), m.qmIni()); err != nil {
		return nil, err
	}
	return m, register(sys, registryEntry{m.spec.Name, m.spec.Library, m.directory}, m.spec.Default)
}

// newManager validates spec, fills in its defaults and chooses an unused directory name.
// It also creates mqs.ini if the system has none yet.
func newManager(sys *os400.System, spec Spec) (*Manager, error) {
	if err := checkName(spec.Name); err != nil {
		return nil, err
	}
	managers, stanzas, err := readRegistry(sys)
	if err == nil && len(stanzas) == 0 {
		err = createRegistry(sys)
	}
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(managers, func(e registryEntry) bool { return e.name == spec.Name }) {
		return nil, ErrExists
	}
	if spec.Threshold == 0 {
		spec.Threshold = defaultThreshold
	}
	if spec.Threshold < minThreshold || spec.Threshold > maxThreshold {
		return nil, fmt.Errorf("THRESHOLD(%d) is not between %d and %d", spec.Threshold, minThreshold, maxThreshold)
	}
	if spec.Letter == 0 {
		spec.Letter = 'A'
	}
	if spec.Letter < 'A' || spec.Letter > 'Z' {
		return nil, fmt.Errorf("journal letter %q is not A to Z", spec.Letter)
	}
	if spec.FirstReceiver == "" {
		spec.FirstReceiver = "AMQ" + string(spec.Letter) + "000000"
	}
	if digits, ok := strings.CutPrefix(spec.FirstReceiver, "AMQ"+string(spec.Letter)); !ok || len(digits) != 6 || strings.Trim(digits, "0123456789") != "" {
		return nil, fmt.Errorf("first receiver %q must be AMQ%c followed by six digits", spec.FirstReceiver, spec.Letter)
	}
	if spec.Library == "" {
		spec.Library = libraryFor(spec.Name, sys.HasLibrary)
	}
	// The function reports whether a directory name is already taken.
	directory := directoryFor(spec.Name, func(d string) bool {
		_, err := sys.ReadFile(statePath(d))
		return !errors.Is(err, fs.ErrNotExist) ||
			slices.ContainsFunc(managers, func(e registryEntry) bool { return strings.EqualFold(e.directory, d) })
	})
	return &Manager{sys: sys, spec: spec, directory: directory, applications: engine.NewApplicationTable(nil)}, nil
}

// createSystemObjects creates the library, message queue and journal.
func (m *Manager) createSystemObjects() error {
	if err := m.sys.CreateLibrary(m.spec.Library); err != nil {
		return err
	}
	if err := m.sys.CreateQueue(m.MessageQueue()); err != nil {
		return err
	}
	return m.sys.CreateJournal(os400.JournalSpec{
		ID:         m.Journal(),
		First:      os400.ID{Library: m.spec.Library, Name: m.spec.FirstReceiver},
		Threshold:  m.spec.Threshold,
		SizeOption: m.spec.SizeOption,
	})
}

// createMQObjects starts a new log, defines the queue manager object, catalogue and
// SYSTEM queues in it, and ends the engine.
func (m *Manager) createMQObjects(ctx context.Context) error {
	writer, err := m.openJournal()
	if err != nil {
		return err
	}
	var id wal.ID
	_, _ = rand.Read(id[:]) // never fails
	e, err := engine.Create(ctx, writer, m.engineOptions(writer), id)
	if err != nil {
		return errors.Join(err, writer.log.Close(0)) // no journal entries were written
	}
	writer.engine.Store(e)
	for _, ref := range initialObjects(m.spec.Name) {
		if err := e.Define(ctx, ref, nil); err != nil {
			return errors.Join(err, e.Crash(), writer.log.Close(writer.Entries()))
		}
	}
	return errors.Join(e.End(ctx), writer.log.Close(writer.Entries()))
}

func initialObjects(name string) []engine.Ref {
	refs := []engine.Ref{{Kind: kindManager, Name: name}, {Kind: kindCatalogue, Name: catalogueName}}
	for _, queue := range systemQueues {
		refs = append(refs, engine.Ref{Kind: engine.Queue, Name: queue})
	}
	return refs
}

func (m *Manager) engineOptions(writer *journalWriter) engine.Options {
	return engine.Options{
		Disk:      m.sys.Disk(),
		Dir:       os400.Path(m.path("objects")),
		Threshold: writer.log.Threshold(),
		Essential: func(r engine.Ref) bool { return r.Kind == kindManager || r.Kind == kindCatalogue },
		NoSync:    m.spec.NoSync,
	}
}

// DataDir returns the queue manager's directory in the IFS.
func (m *Manager) DataDir() string { return managersDir + "/" + m.directory }

// path returns the path of a file in the queue manager's directory.
func (m *Manager) path(name string) string { return m.DataDir() + "/" + name }

// qmIni returns qm.ini as CRTMQM writes it. Start does not read it: the journal stores
// the receiver settings, and new receivers inherit them.
func (m *Manager) qmIni() []byte {
	return formatIni([]stanza{{"Log", []setting{
		{"LogPath", m.spec.Library},
		{"LogReceiverSize", strconv.FormatInt(m.spec.Threshold, 10)},
	}}})
}
