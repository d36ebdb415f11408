package multi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/quota"
	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Options configure how a host runs.
type Options struct {
	// Disk holds all files of the host. Names are relative to Root.
	Disk fsys.FS
	// Root is the real directory of Disk. If it is empty, paths look like those on a real
	// host and file ownership is not checked.
	Root string
	// Now returns the current time in the host's time zone. The default is time.Now.
	Now func() time.Time
	// NoSync skips fsync calls.
	NoSync bool
}

// Settings describe a new host.
type Settings struct {
	// Name is the host name. The default is localhost.
	Name string
	// Release is the installed release of IBM MQ, as version.release.modification.fix.
	// The default is 9.4.0.0.
	Release string
	// Zone is the time zone, as Area/City.
	Zone string
	// FileSystem is the size of the file system in bytes, or 0 for no limit.
	FileSystem int64
}

// Paths on the host's disk, and the name of its IBM MQ installation. All queue managers
// write to the one file system at dataDir.
const (
	dataDir      = "var/mqm"
	mqsIni       = dataDir + "/mqs.ini"
	installation = "Installation1"
)

// Host is a simulated machine with its queue managers. It is not safe for concurrent use.
type Host struct {
	opts       Options
	disk       *quota.Disk
	level      mqversion.Level // the parsed Settings.Release
	state      hostState
	managers   []*qmgr.Manager
	unreadable []unreadableManager // queue managers in mqs.ini that could not be opened
	// NameInUse, if not nil, reports whether a queue manager on another host has the
	// name. Set it before using the host.
	NameInUse func(name string) bool
}

// Modes are the permissions of IBM MQ's files and directories: only user and group mqm
// have access, and new files inherit the directory's group.
var Modes = fsys.Modes{File: 0o660, Dir: fs.ModeSetgid | 0o770}

// ErrNameInUse means that a queue manager on another host has the name.
var ErrNameInUse = errors.New("name is used by a queue manager on another host")

// Create creates a host without queue managers on an empty disk.
func Create(opts Options, settings Settings) (*Host, error) {
	h := newHost(opts, hostState{Format: hostFormat, Settings: settings.withDefaults(), Root: opts.Root})
	err := h.parseRelease()
	for _, dir := range []string{"qmgrs", "log", "errors", "trace", "exits", "exits64", "sockets"} {
		if err == nil {
			err = h.disk.MkdirAll(path.Join(dataDir, dir))
		}
	}
	if err == nil {
		err = h.replaceFile(mqsIni, h.initialIni())
	}
	if err == nil {
		err = h.saveState()
	}
	if err != nil {
		return nil, fmt.Errorf("creating host %s: %w", h.state.Name, err)
	}
	return h, nil
}

func (s Settings) withDefaults() Settings {
	if s.Name == "" {
		s.Name = "localhost"
	}
	if s.Release == "" {
		s.Release = "9.4.0.0"
	}
	return s
}

// Open opens an existing host and the queue managers in its mqs.ini. It writes only if
// the host's directory was moved, to update the absolute paths in the configuration
// files. On a read-only disk these updates are applied in memory.
func Open(opts Options) (*Host, error) {
	h := newHost(opts, hostState{})
	if err := h.open(); err != nil {
		return nil, fmt.Errorf("opening the host in %s: %w", opts.Root, err)
	}
	return h, nil
}

func (h *Host) open() error {
	if err := h.readState(); err != nil {
		return err
	}
	h.disk.Resize(h.state.FileSystem)
	if err := h.parseRelease(); err != nil {
		return err
	}
	if roots := h.previousRoots(); len(roots) > 0 {
		if err := h.relocate(); err != nil {
			return fmt.Errorf("updating paths after a move from %s: %w", roots[0], err)
		}
	}
	dirs, err := h.managerDirs()
	if err != nil {
		return err
	}
	for _, entry := range dirs {
		if m, err := qmgr.Open(h.site(), entry.name, entry.dir); err == nil {
			h.managers = append(h.managers, m)
		} else { // the queue manager's files cannot be read, but may be restored later
			h.unreadable = append(h.unreadable, unreadableManager{entry, err})
		}
	}
	return nil
}

func newHost(opts Options, state hostState) *Host {
	if opts.Now == nil {
		opts.Now = time.Now
	}
	h := &Host{opts: opts, state: state}
	h.disk = h.withQuota(opts.Disk)
	return h
}

// withQuota applies the host's size limit to d. The simulator's own files do not count
// toward the limit, so that the simulator can save its state when the file system is
// full.
func (h *Host) withQuota(d fsys.FS) *quota.Disk {
	limited := quota.New(d, dataDir, h.state.FileSystem)
	limited.Exclude(qmgr.IsSimulatorFile)
	return limited
}

// parseRelease sets h.level from the release in the host's settings.
func (h *Host) parseRelease() (err error) {
	h.level, err = mqversion.Parse(h.state.Release)
	return err
}

// site returns the environment that the host provides to its queue managers: disk, clock,
// release and names.
func (h *Host) site() qmgr.Site {
	s := qmgr.Site{
		Disk: h.disk, Root: h.opts.Root, Data: dataDir, Now: h.opts.Now, Release: h.level.String(),
		NoSync: h.opts.NoSync, Host: h.state.Name, Installation: installation,
	}
	// An in-memory disk has no owners or permissions to check.
	if _, err := os.Stat(filepath.Join(filepath.FromSlash(h.opts.Root), hostFile)); h.opts.Root != "" && err == nil {
		s.Stat = qmgr.StatBelow(h.opts.Root)
	}
	return s
}

// Managers returns the queue managers in order of creation.
func (h *Host) Managers() []*qmgr.Manager { return h.managers }

// Manager returns the named queue manager, or nil.
func (h *Host) Manager(name string) *qmgr.Manager {
	for _, m := range h.managers {
		if m.Name() == name {
			return m
		}
	}
	return nil
}

// Name returns the host name.
func (h *Host) Name() string { return h.state.Name }

// DataRoot returns the absolute path of the directory that contains mqs.ini.
func (h *Host) DataRoot() string { return h.absPath(dataDir) }

// absPath converts a name relative to the root of the disk to an absolute path.
func (h *Host) absPath(name string) string { return h.opts.Root + "/" + name }

// replaceFile atomically replaces the content of a file.
func (h *Host) replaceFile(name string, content []byte) error {
	if h.opts.NoSync {
		return fsys.ReplaceNoSync(h.disk, name, content)
	}
	return fsys.Replace(h.disk, name, content)
}

// Create creates a queue manager, like crtmqm, and leaves it stopped. Unset log settings
// come from the LogDefaults stanza of mqs.ini.
func (h *Host) Create(ctx context.Context, spec qmgr.Spec) (*qmgr.Manager, error) {
	return h.create(ctx, spec, parentDirs{})
}

func (h *Host) create(ctx context.Context, spec qmgr.Spec, parents parentDirs) (*qmgr.Manager, error) {
	switch {
	case h.Manager(spec.Name) != nil || h.findUnreadable(spec.Name) != nil:
		return nil, fmt.Errorf("creating queue manager %s: %w", spec.Name, qmgr.ErrExists)
	case h.NameInUse != nil && h.NameInUse(spec.Name):
		return nil, fmt.Errorf("creating queue manager %s: %w", spec.Name, ErrNameInUse)
	}
	ini, err := h.readIni()
	if err != nil {
		return nil, err
	}
	ini.applyLogDefaults(&spec.Log)
	if err := h.chooseDirs(&spec, parents, ini); err != nil {
		return nil, fmt.Errorf("creating queue manager %s: %w", spec.Name, err)
	}
	m, err := qmgr.Create(ctx, h.site(), spec)
	if err == nil {
		err = h.replaceFile(mqsIni, ini.appendStanza(h.formatStanza(m)))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("creating queue manager %s: %w", spec.Name, err), h.removeTree(spec.LogDir), h.removeTree(spec.DataDir))
	}
	h.managers = append(h.managers, m)
	return m, nil
}

// DiskSpace returns the size and free bytes of the file system, if it is limited.
func (h *Host) DiskSpace() (size, free int64, limited bool) {
	size, used, limited := h.disk.Space(dataDir)
	return size, max(0, size-used), limited
}

// SetFreeSpace resizes the file system so that free bytes remain. A negative value
// removes the limit.
func (h *Host) SetFreeSpace(free int64) error {
	size := int64(0) // 0 means no limit
	if free >= 0 {
		size = max(1, h.disk.Used()+free)
	}
	h.disk.Resize(size)
	h.state.FileSystem = size
	return h.saveState()
}

// Tick runs the periodic work that is due on each running queue manager. It then ends
// each quiescing queue manager (one that was asked to shut down) that has no more open
// units of work. An error in one queue manager does not stop the others.
func (h *Host) Tick(ctx context.Context) error {
	var errs error
	for _, m := range h.managers {
		errs = errors.Join(errs, m.Tick(ctx))
	}
	return errors.Join(errs, h.endQuiesced(ctx))
}

// Suspend saves the state of the running queue managers so that they can be resumed.
func (h *Host) Suspend(ctx context.Context) error {
	var errs error
	for _, m := range h.managers {
		if m.Engine() != nil {
			errs = errors.Join(errs, m.Suspend(ctx))
		}
	}
	return errs
}

// hostFile is the simulator's own file for the host state that does not belong in
// mqs.ini.
const hostFile = "sim-host.json"

// hostFormat is the format version of hostFile.
const hostFormat = 1

// hostState is the content of hostFile.
type hostState struct {
	Format int
	Settings
	// Root is the host's directory when its configuration files were last written.
	Root string
	// Earlier lists the directories that the host was in before Root, newest first.
	Earlier []string `json:",omitempty"`
	// Quiescing lists the queue managers that end when their units of work are complete.
	Quiescing []string `json:",omitempty"`
}

func parseHostState(content []byte) (hostState, error) {
	var s hostState
	if err := json.Unmarshal(content, &s); err != nil {
		return hostState{}, err
	}
	switch {
	case s.Format != hostFormat:
		return hostState{}, fmt.Errorf("unsupported format %d, expected %d", s.Format, hostFormat)
	case s.FileSystem < 0:
		return hostState{}, fmt.Errorf("invalid file system size %d", s.FileSystem)
	}
	return s, nil
}

func (h *Host) readState() error {
	content, err := fsys.ReadAll(h.disk, hostFile)
	if err == nil {
		h.state, err = parseHostState(content)
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", hostFile, err)
	}
	return nil
}

func (h *Host) saveState() error {
	content, err := json.MarshalIndent(h.state, "", " ")
	if err == nil {
		err = h.replaceFile(hostFile, append(content, '\n'))
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", hostFile, err)
	}
	return nil
}

// setQuiescing records whether a queue manager is quiescing.
func (h *Host) setQuiescing(name string, quiescing bool) error {
	names := slices.DeleteFunc(slices.Clone(h.state.Quiescing), func(n string) bool { return n == name })
	if quiescing {
		names = append(names, name)
	}
	if slices.Equal(names, h.state.Quiescing) {
		return nil
	}
	h.state.Quiescing = names
	return h.saveState()
}
