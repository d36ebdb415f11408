package multisim

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/internal/wal"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
	"github.com/mqhk/mqhk/core/sim/variant"
)

// The states of a queue manager, as dspmq shows them.
const (
	running           = "Running"
	quiescing         = "Quiescing"
	endedNormally     = "Ended normally"
	endedImmediately  = "Ended immediately"
	endedPreemptively = "Ended preemptively"
	endedUnexpectedly = "Ended unexpectedly"
)

// Manager is a queue manager on a [Host], whether it is running or has ended.
type Manager struct {
	host            *Host
	name            string
	dataDir, logDir string // on the host's disk
	unreadable      error  // why its files cannot be read
	settings        LogSettings
	services        []mqini.MessageService // its error logs
	state           state
	engine          *engine.Engine // nil unless it is running or suspended

	control controlFile
	// ring maps the file numbers of a circular log to the segments that they hold.
	ring map[int]uint64

	lastLogged     time.Time // time of the last JSON record
	imagesSince    time.Time // when the rcdmqimg that is in progress began
	defaultObjects int       // number of objects that Create defined
}

// state is the content of sim.json.
type state struct {
	State string
	QMID  string
	LogID wal.ID
	// Started is the time of the last start, and ReplayedFrom is where it began to read.
	Started      time.Time
	ReplayedFrom engine.Point
	Run          counters
	Status       map[string]string `json:",omitempty"` // see SetStatus

	IncompleteDump bool       `json:",omitempty"`
	Rollbacks      []Rollback `json:",omitempty"`
}

// counters begin anew with each start.
type counters struct {
	Checkpoints int
	// Demand holds the number of extents that a restart needed before each of the last
	// three checkpoints.
	Demand [3]int
	// Created, Reused and Deleted count extents since the last checkpoint.
	Created, Reused, Deleted int
	// NewExtent is set until the free space was checked after a change of extent.
	NewExtent bool
	// Full and Refused are set while the error log says that the log is full, and that a
	// call has failed for that reason.
	Full, Refused bool
	// DiskUsed is the last percentage that AMQ5782 reported.
	DiskUsed int64
}

// Spec describes a new queue manager.
type Spec struct {
	Name string
	Log  LogSettings
	// JSON also writes the error log as AMQERR01.json.
	JSON bool

	dataParent, logParent string            // crtmqm -md and -ld
	attributes            map[string]string // of the queue manager object
}

var (
	// ErrInvalidName is returned for a name that crtmqm does not accept.
	ErrInvalidName = errors.New("not a valid queue manager name")

	errAccess = errors.New("the queue manager cannot access the file")
)

// dataDirs must exist for a start, so a backup that omits empty directories is unusable.
var dataDirs = []string{
	"@ipcc", "@qmpersist", "authinfo", "channel", "clntconn", "comminfo", "errors", "listener", "namelist", "plugcomp",
	"procdef", "qmanager", "queues", "services", "shmem", "ssl", "startprm", "subscription", "topic",
}

// Create creates a stopped queue manager, as crtmqm does.
func (h *Host) Create(spec Spec) (*Manager, error) {
	if !mqscsim.ValidName(spec.Name) {
		return nil, fmt.Errorf("%w: %q", ErrInvalidName, spec.Name)
	}
	if h.lookup(spec.Name) != nil || h.nameInUse(spec.Name) {
		return nil, fmt.Errorf("queue manager %s: %w", spec.Name, fs.ErrExist)
	}
	_, ini, err := h.readIni(mqsIni)
	if err != nil {
		return nil, err
	}
	m := &Manager{host: h, name: spec.Name, settings: h.withDefaults(spec.Log, ini)}
	if err := h.checkSettings(m.settings); err != nil {
		return nil, err
	}
	dataParent := cmp.Or(spec.dataParent, dataRoot+"/qmgrs")
	logParent := cmp.Or(spec.logParent, dataRoot+"/log")
	// Never take over a directory: append .000, .001 and so on until the name is free.
	suffix := ""
	for n := 0; n == 0 || m.exists(m.dataDir) || m.exists(m.logDir) && !h.variants.Has(variant.DeleteKeepsOtherFiles); n++ {
		m.dataDir = dataParent + "/" + mqini.MangledName(m.name) + suffix
		m.logDir = logParent + "/" + path.Base(m.dataDir)
		suffix = fmt.Sprintf(".%03d", n)
	}
	if err := m.create(spec); err != nil {
		return nil, errors.Join(fmt.Errorf("creating queue manager %s: %w", m.name, err), m.removeFiles())
	}
	h.managers = append(h.managers, m)
	return m, nil
}

func (m *Manager) create(spec Spec) error {
	h := m.host
	m.state = state{State: endedNormally, QMID: m.name + h.now().Format("_2006-01-02_15.04.05")}
	_, _ = rand.Read(m.state.LogID[:]) // never fails
	if err := h.makeDirs(m.dataDir, dataDirs...); err != nil {
		return err
	}
	if err := m.createLog(); err != nil {
		return err
	}
	e, err := engine.Create(m.options(), m.state.LogID)
	if err != nil {
		return err
	}
	defer e.Crash()
	if err := mqscsim.DefineDefaults(e, m.name); err != nil {
		return err
	}
	m.defaultObjects = len(e.Objects()) - 1
	if o, _ := e.Object(m.ref()); len(spec.attributes) > 0 {
		maps.Copy(spec.attributes, o.Attributes)
		if err := e.Alter(m.ref(), spec.attributes); err != nil {
			return err
		}
	}
	if err := e.End(); err != nil {
		return err
	}
	if err := m.saveState(); err != nil {
		return err
	}
	if err := h.write(m.dataDir+"/qm.ini", m.initialQMIni(spec.JSON)); err != nil {
		return err
	}
	return h.editMQSIni(func(_, _ string) bool { return false }, m.stanza())
}

func (m *Manager) exists(name string) bool {
	_, err := os.Lstat(m.host.abs(name))
	return err == nil
}

func (m *Manager) removeFiles() error {
	// os.RemoveAll would not respect a read-only disk.
	err := m.host.disk.MkdirAll(m.dataDir)
	log := []string{m.logDir}
	if m.host.variants.Has(variant.DeleteKeepsOtherFiles) && m.exists(m.logDir+"/mqhk.json") {
		log = []string{m.logDir + "/active", m.logDir + "/amqhlctl.lfh"}
	}
	for _, name := range append(log, m.dataDir, m.options().MemoryFile) {
		if err == nil && name != "" {
			err = os.RemoveAll(m.host.abs(name))
		}
	}
	return err
}

// Reopen reads the files of a queue manager that is not running, for example after they
// were restored. One that was running and cannot be loaded has crashed.
func (m *Manager) Reopen() {
	*m = Manager{host: m.host, name: m.name, dataDir: m.dataDir}
	m.unreadable = m.readQMIni()
	stateErr := readJSON(m.host.disk, m.dataDir+"/sim.json", &m.state)
	if m.unreadable == nil {
		m.unreadable = stateErr
	}
	logErr := m.openLog() // reported by the next start
	if m.unreadable != nil || m.state.State != running && m.state.State != quiescing {
		return
	}
	if logErr == nil {
		m.engine, _ = engine.Load(m.options())
	}
	if m.engine == nil {
		m.state.State = endedUnexpectedly
	}
}

func (m *Manager) saveState() error { return m.host.writeJSON(m.dataDir+"/sim.json", m.state) }

func (m *Manager) options() engine.Options {
	return engine.Options{
		Platform: platform{m}, Disk: m.host.disk, Cost: m.cost, ObjectFile: m.objectFile,
		CheckpointFile: m.dataDir + "/amqalchk.fil", MemoryFile: "memory/" + mqini.MangledName(m.name),
		Recoverable: func(e *engine.Engine, o *engine.Object) bool {
			manager, _ := e.Object(m.ref()) // nil until it is defined
			return m.linear() && mqscsim.Recoverable(o, manager)
		},
	}
}

func (m *Manager) objectFile(ref engine.Ref) string {
	switch ref.Kind {
	case engine.QueueManager:
		return m.dataDir + "/qmanager/QMANAGER"
	case engine.Queue:
		return m.dataDir + "/queues/" + mqini.MangledName(ref.Name) + "/q"
	case mqscsim.AuthInfo:
		return m.dataDir + "/authinfo/" + mqini.MangledName(ref.Name)
	}
	return m.dataDir + "/procdef/" + mqini.MangledName(ref.Name)
}

func (m *Manager) ref() engine.Ref { return engine.Ref{Kind: engine.QueueManager, Name: m.name} }

// Name returns the name of the queue manager.
func (m *Manager) Name() string { return m.name }

// State returns the state as dspmq shows it.
func (m *Manager) State() string { return m.state.State }

// Running reports whether the queue manager is running, which includes being suspended.
func (m *Manager) Running() bool { return m.engine != nil }

// Suspended reports whether the queue manager is waiting for [Manager.Resume].
func (m *Manager) Suspended() bool { return m.engine != nil && m.engine.Log() == nil }

// Engine returns the engine of a running queue manager, or nil.
func (m *Manager) Engine() *engine.Engine { return m.engine }

// Dirs returns the absolute paths of the data directory and the log directory.
func (m *Manager) Dirs() (data, log string) { return m.host.abs(m.dataDir), m.host.abs(m.logDir) }

// Resume continues a suspended queue manager. After an error it has crashed.
func (m *Manager) Resume() error {
	known := m.damaged()
	if err := m.engine.Resume(); err != nil {
		return errors.Join(fmt.Errorf("resuming queue manager %s: %w", m.name, err), m.Crash())
	}
	return m.reportDamage(slices.DeleteFunc(m.damaged(), func(ref engine.Ref) bool { return slices.Contains(known, ref) })...)
}

// Start starts the queue manager, as strmqm does.
func (m *Manager) Start() error {
	_, err := m.start()
	return err
}

// start returns the messages that strmqm prints.
func (m *Manager) start() ([]message, error) {
	h := m.host
	if m.Running() {
		return nil, h.fail(exitRunning, msg("AMQ7005"))
	}
	if err := m.readQMIni(); err != nil {
		return nil, h.failBecause(exitUnexpected, msg("AMQ7018", h.abs(m.dataDir)), err)
	}
	if err := m.checkFiles(); err != nil {
		return nil, err
	}
	if err := m.openLog(); err != nil {
		return nil, m.startFailure(err)
	}
	if err := h.checkSettings(m.settings); err != nil {
		return nil, err
	}
	m.state.Run = counters{}
	e, restart, err := engine.Start(m.options())
	if err != nil {
		return nil, m.startFailure(err)
	}
	m.engine = e
	m.state.State = running
	m.state.Started = h.now()
	m.state.ReplayedFrom = restart.From
	if err := m.recordStart(); err != nil {
		return nil, errors.Join(err, m.Crash())
	}
	if err := m.deleteTemporaryQueues(); err != nil {
		return nil, errors.Join(err, m.Crash())
	}

	from := restart.From
	unfinished := slices.Concat(restart.BackedOut, restart.InDoubt)
	changes := 0
	for _, u := range unfinished {
		changes += u.Changes
	}
	replay := []message{
		msg("AMQ7229", m.name).with(restart.Records, 0), msg("AMQ7230", m.name), msg("AMQ7231", m.name).with(changes, 0),
		msg("AMQ7232", m.name), msg("AMQ7233", m.name).with(len(restart.BackedOut), len(unfinished)),
	}
	m.log(msg("AMQ7374", formatLSN(from.LSN), m.local(from.Time).Format("Mon Jan 2 15:04:05 2006"), m.extentName(from.Segment)).with(0, from.LSN))
	m.log(replay...)
	for _, ref := range restart.Recovered {
		m.log(objectMessage("AMQ7472", ref), objectMessage("AMQ7081", ref))
	}
	err = m.reportDamage(m.damaged()...)
	// MQ reports the recovery points before the start; see docs/development/evidence.md.
	m.publish(e.Status().RecoveryPoints)
	started := msg("AMQ8003", m.name, h.release.String())
	m.log(started)
	m.logDiskUsage()
	if len(unfinished) == 0 {
		replay = replay[:len(replay)-1]
	}
	return append(replay, started), err
}

// recordStart writes the start to the log and to the stored state.
func (m *Manager) recordStart() error {
	if err := m.forceNote(noteStarted, ""); err != nil {
		return err
	}
	return m.saveState()
}

// forceNote logs a note and forces the log. Earlier records are forced even if the note
// cannot be written.
func (m *Manager) forceNote(name, text string) error {
	noteErr := m.engine.Note(name, text)
	forceErr := m.engine.Force()
	if noteErr != nil {
		return noteErr
	}
	return forceErr
}

// checkFiles finds the mistakes of a restore: missing directories and wrong modes. It
// compares the modes, because root could open the files anyway.
func (m *Manager) checkFiles() error {
	h := m.host
	for _, dir := range dataDirs {
		if !m.exists(m.dataDir + "/" + dir) {
			return h.fail(exitUnexpected, msg("AMQ7018", h.abs(m.dataDir+"/"+dir)))
		}
	}
	check := func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return nil //nolint:nilerr // the start reports a missing file, if it needs it
		}
		required := fs.FileMode(0o600)
		if entry.IsDir() {
			required = 0o700
		} else if base := entry.Name(); base != "q" && base != "QMANAGER" && !strings.HasPrefix(base, "amq") && path.Ext(base) != ".LOG" {
			return nil // not one of MQ's files
		}
		if info, err := entry.Info(); err == nil && info.Mode().Perm()&required != required {
			return fmt.Errorf("%w: %s has permissions %04o", errAccess, name, info.Mode().Perm())
		}
		return nil
	}
	if err := filepath.WalkDir(h.abs(m.logDir), check); err != nil {
		return err
	}
	return filepath.WalkDir(h.abs(m.dataDir), check)
}

// startFailure logs why a start failed, and returns the failure of strmqm.
func (m *Manager) startFailure(err error) error {
	h := m.host
	var recovery *engine.RecoveryError
	switch isRecovery := errors.As(err, &recovery); {
	case errors.Is(err, engine.ErrCheckpointFile):
		return h.failBecause(exitUnexpected, msg("AMQ7018", h.abs(m.options().CheckpointFile)), err)
	case errors.Is(err, engine.ErrNotRecoverable):
		m.log(objectMessage("AMQ7472", m.ref()))
		return h.fail(exitObjectDamaged, objectMessage("AMQ7084", m.ref()))
	case isRecovery && recovery.Object != engine.Ref{}:
		return h.failBecause(exitLogNotAvailable, m.logMissingExtent(recovery), err)
	case isRecovery, errors.Is(err, errControlFile):
		m.logFailure(probeLogNotAvailable, msg("AMQ7017"))
		return h.failBecause(exitLogNotAvailable, msg("AMQ7017"), err)
	}
	return err
}

// The names of the log records for a start and an end.
const noteStarted, noteStopped = "started", "stopped"

// quiesce ends the queue manager as soon as it has no open unit of work.
func (m *Manager) quiesce() error {
	if slices.ContainsFunc(m.engine.Units(), func(u *engine.Unit) bool { return !u.Prepared && len(u.Queues) > 0 }) {
		m.state.State = quiescing
		return nil
	}
	return m.end(endedNormally)
}

// end stops the queue manager in one of the states "Ended ...". Unless it is preemptive, it
// records images of processes and empty queues, and takes a checkpoint.
func (m *Manager) end(how string) error {
	e := m.engine
	if m.Suspended() {
		return engine.ErrStopped
	}
	for _, o := range e.Objects() {
		if how != endedPreemptively && o.Kind != engine.QueueManager && o.Len() == 0 {
			_ = e.RecordImage(o.Ref) // refused for objects that are damaged or have no images
		}
	}
	mode := map[string]string{endedNormally: "Quiesce", endedImmediately: "Immediate", endedPreemptively: "Preemptive"}[how]
	err := m.forceNote(noteStopped, mode)
	if err == nil && how != endedPreemptively {
		err = e.End()
	}
	if err != nil {
		return errors.Join(err, m.Crash())
	}
	m.log(msg("AMQ8004", m.name))
	return m.stop(how)
}

// Crash ends the queue manager as if its processes were killed.
func (m *Manager) Crash() error {
	if !m.Running() {
		return fmt.Errorf("%s: %w", m.name, engine.ErrStopped)
	}
	return m.stop(endedUnexpectedly)
}

func (m *Manager) stop(how string) error {
	m.engine.Crash()
	m.engine = nil
	m.state.State = how
	return m.saveState()
}

// tick takes a checkpoint, records automatic images and completes a quiesce, if due.
func (m *Manager) tick() error {
	if !m.Running() || m.Suspended() {
		return nil
	}
	err := m.checkpointIfDue()
	imagesErr := m.recordDueImages()
	if err == nil {
		err = imagesErr
	}
	if err != nil {
		return fmt.Errorf("queue manager %s: %w", m.name, err)
	}
	if m.state.State == quiescing {
		return m.quiesce()
	}
	return nil
}

func (m *Manager) local(t time.Time) time.Time { return t.In(m.host.now().Location()) }
