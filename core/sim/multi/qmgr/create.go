package qmgr

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"

	"github.com/mqhk/mqhk/core/logsize"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/logformat"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// Create creates a queue manager as the command crtmqm does: its directories, the log
// with its primary extents, the queue manager object, the SYSTEM objects and qm.ini. It
// does not start the queue manager, and the caller must add it to mqs.ini. If Create
// fails, there is no qm.ini and the files created so far are left for inspection.
func Create(ctx context.Context, site Site, spec Spec) (*Manager, error) {
	m, err := create(ctx, site, spec)
	if err != nil {
		return nil, fmt.Errorf("creating queue manager %s: %w", spec.Name, err)
	}
	return m, nil
}

func create(ctx context.Context, site Site, spec Spec) (*Manager, error) {
	if err := checkName(spec.Name); err != nil {
		return nil, err
	}
	m, err := newManager(site, spec.Name, "") // chooseDirs sets the data directory
	if err != nil {
		return nil, err
	}
	if err := m.chooseDirs(&spec); err != nil {
		return nil, err
	}
	const onWindows = false // the simulator has the limits of AIX and Linux
	spec.Log.Limits, spec.Log.Began = logsize.LimitsOf(m.level.String(), onWindows), m.site.Now()
	if err := m.disk().MkdirAll(m.dataDir); err != nil {
		return nil, err
	}
	log, err := extents.Create(m.disk(), m.currentConfig().logDir, spec.Log)
	if err != nil {
		return nil, err
	}
	spec.Log = log.Settings()
	ini := m.initialINI(spec)
	c, err := m.site.parseConfig(ini)
	if err != nil {
		return nil, err
	}
	c.log = spec.Log
	m.config.Store(&c)
	if err := m.createObjects(ctx, log, spec); err != nil {
		return nil, err
	}
	m.state = savedState{Format: stateFormat, State: EndedNormally, Owner: m.dataDirOwner(), Root: m.site.Root}
	// updateState saves m.state after calling the function, so this writes the initial
	// state file.
	if err := m.updateState(func(*savedState) {}); err != nil {
		return nil, err
	}
	return m, m.replaceFile(m.path(configFile), ini)
}

// chooseDirs sets the data and log directories, using defaults where spec has none.
func (m *Manager) chooseDirs(spec *Spec) error {
	isTaken := func(dirName string) bool {
		return m.fileExists(path.Join(m.site.Data, "qmgrs", dirName, configFile)) ||
			m.fileExists(path.Join(m.site.Data, "log", dirName, extents.ControlName))
	}
	dirName, err := DirectoryFor(spec.Name, isTaken)
	// The default name is needed only if spec leaves a directory unset.
	if err != nil && (spec.DataDir == "" || spec.LogDir == "") {
		return err
	}
	if m.dataDir = spec.DataDir; m.dataDir == "" {
		m.dataDir = path.Join(m.site.Data, "qmgrs", dirName)
	}
	logDir := spec.LogDir
	if logDir == "" {
		logDir = path.Join(m.site.Data, "log", dirName)
	}
	m.config.Store(&config{logDir: logDir})
	if m.fileExists(m.path(configFile)) {
		return fmt.Errorf("%w: %s", ErrExists, m.site.Path(m.path(configFile)))
	}
	return nil
}

// fileExists reports whether a file exists. If that cannot be determined, it returns
// true.
func (m *Manager) fileExists(name string) bool {
	f, err := m.disk().Open(name)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	_ = f.Close() // opened read-only
	return true
}

// createObjects defines the queue manager object and the SYSTEM objects in the new log.
// To do so it runs the engine (package engine, which keeps objects and messages) and ends
// it again. The definitions serve as the first media images.
func (m *Manager) createObjects(ctx context.Context, log *extents.Log, spec Spec) error {
	owner := m.newLogOwner(log)
	owner.quiet = true // crtmqm writes no error log messages
	now := m.site.Now()
	attributes := map[string]string{
		"QMID":   m.name + "_" + now.Format("2006-01-02_15.04.05"),
		"CRDATE": now.Format("2006-01-02"), "CRTIME": now.Format("15.04.05"),
	}
	maps.Copy(attributes, spec.Attributes)
	if spec.DeadQ != "" {
		attributes["DEADQ"] = spec.DeadQ
	}
	m.attributes.Store(&attributes)
	e, err := engine.Create(ctx, owner, m.engineOptions(), log.ID())
	if err != nil {
		return err
	}
	builtin := []objects.Definition{
		{Ref: m.managerRef(), Attributes: attributes}, {Ref: catalogue}, {Ref: syncFile},
	}
	for _, def := range append(builtin, objects.System(m.level)...) {
		if err == nil {
			err = e.Define(ctx, def.Ref, def.Attributes)
		}
	}
	if err == nil {
		err = m.updateChannelTable(ctx, e)
	}
	if err != nil {
		return errors.Join(err, e.Crash())
	}
	return errors.Join(e.End(ctx), owner.takeError())
}

// The object catalogue, the channel synchronization file and the client channel
// definition table. Each exists once per queue manager, and MQ's commands treat these
// files as objects.
var (
	catalogue    = engine.Ref{Kind: objects.Catalogue, Name: "QMQMOBJCAT"}
	syncFile     = engine.Ref{Kind: objects.SyncFile, Name: "AMQRSYNA.DAT"}
	channelTable = engine.Ref{Kind: objects.ClientChannelTable, Name: "AMQCLCHL.TAB"}
)

// managerRef returns the reference to the queue manager object.
func (m *Manager) managerRef() engine.Ref {
	return engine.Ref{Kind: objects.QueueManager, Name: m.name}
}

func (m *Manager) engineOptions() engine.Options {
	return engine.Options{
		Disk: m.disk(), Dir: m.dataDir, Files: fileLayout{}, NoSync: m.site.NoSync,
		Costs: &m.costs, PartSize: m.messagePartSize(), ImagePartSize: m.imagePartSize(), Detail: true,
		Essential:   func(r engine.Ref) bool { return r == m.managerRef() },
		Recoverable: m.isRecoverable, Manager: m.managerRef(),
		Rules: m.rules,
	}
}

// Spec holds the arguments of crtmqm, the command that creates a queue manager.
type Spec struct {
	// Name is the queue manager name: 1 to 48 letters, digits and . / _ %.
	Name string
	// Log holds the log type, management and sizes (-lc, -ll, -lla, -lln, -lp, -ls and
	// -lf).
	Log extents.Settings
	// DataDir and LogDir are directories on the disk. By default they are below
	// [Site.Data] and named by [DirectoryFor].
	DataDir, LogDir string
	// DeadQ is the dead-letter queue (-u).
	DeadQ string
	// Attributes holds further queue manager attributes (-c and -d).
	Attributes map[string]string
	// JSON adds a DiagnosticMessages stanza that writes AMQERR01.json.
	JSON bool
	// ErrorLogSize is written to the QMErrorLog stanza, in bytes. Zero selects the
	// default of the release.
	ErrorLogSize int64
	// Resources are the XAResourceManager stanzas.
	Resources []Resource
}

// Resource is an XAResourceManager stanza of qm.ini.
type Resource = logformat.Resource
