package multisim

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/sim/quota"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/fsys"
)

const (
	hostFile        = "sim-host.json"
	dataRoot        = "var/mqm"
	mqsIni          = dataRoot + "/mqs.ini"
	installation    = "Installation1"
	installationDir = "opt/mqm"
)

// Modes are the permissions of MQ's files and directories: only user and group mqm have
// access, and new files inherit the directory's group.
var Modes = fsys.Modes{File: 0o660, Dir: fs.ModeSetgid | 0o770}

// Options connect a host to its estate.
type Options struct {
	// Disk holds all files of the host, and Root is its absolute path, with slashes.
	Disk fsys.FS
	Root string
	// Now returns the time in the host's time zone.
	Now func() time.Time
	// NameInUse reports whether another system has a queue manager with a name.
	NameInUse func(string) bool
	Variants  variant.Set
	// Pass, if set, lets time pass during a long command, so that applications go on working.
	Pass func(time.Duration) error
}

// Settings describe a host.
type Settings struct {
	Name string
	// Release is the installed release of IBM MQ. The default is 9.4.0.0.
	Release string
	// FileSystem is the size of /var/mqm in bytes, or 0 for no limit.
	FileSystem int64
}

// Host is a simulated machine with its queue managers. It is not safe for concurrent use.
type Host struct {
	disk      fsys.FS
	root      string
	now       func() time.Time
	pass      func(time.Duration) error
	nameInUse func(string) bool
	variants  variant.Set
	state     Settings
	release   release
	overhead  sizing.Overhead
	quota     quota.Disk
	managers  []*Manager     // in the order of mqs.ini
	anyRoot   *regexp.Regexp // see readIni
}

func newHost(opts Options, settings Settings) (_ *Host, err error) {
	h := &Host{disk: opts.Disk, root: opts.Root, now: opts.Now, pass: opts.Pass, nameInUse: opts.NameInUse, variants: opts.Variants, state: settings}
	if h.variants.Has(variant.ExtentBeginsWithZeros) {
		h.disk = movedHeaderFS{h.disk}
	}
	h.quota = quota.Disk{Dir: h.DataRoot(), Size: settings.FileSystem}
	h.release, err = parseRelease(cmp.Or(settings.Release, "9.4.0.0"))
	h.overhead = sizing.OverheadOf(h.release.String())
	return h, err
}

// Create creates a host without queue managers on an empty disk.
func Create(opts Options, settings Settings) (*Host, error) {
	h, err := newHost(opts, settings)
	if err != nil {
		return nil, err
	}
	err = h.makeDirs(dataRoot, "qmgrs", "log", "errors", "trace", "exits", "exits64", "sockets")
	return h, errors.Join(err, h.write(mqsIni, h.initialMQSIni()), h.writeJSON(hostFile, settings))
}

// Open opens a host and the queue managers in its mqs.ini. It changes only the paths in the
// configuration files, if the host was moved and its disk is writable.
func Open(opts Options) (*Host, error) {
	var settings Settings
	if err := readJSON(opts.Disk, hostFile, &settings); err != nil {
		return nil, err
	}
	h, err := newHost(opts, settings)
	if err != nil {
		return nil, err
	}
	_, ini, err := h.readIni(mqsIni)
	if err != nil {
		return nil, err
	}
	for _, entry := range mqini.Managers(ini) {
		dataDir, _ := entry.DataDir()
		dir, err := h.Resolve(dataDir)
		if err != nil || entry.Name == "" {
			return nil, fmt.Errorf("%s, line %d: the stanza needs a name and a directory below %s", h.abs(mqsIni), entry.Line, h.root)
		}
		m := &Manager{host: h, name: entry.Name, dataDir: dir}
		m.Reopen()
		h.managers = append(h.managers, m)
	}
	return h, nil
}

// Managers returns the queue managers whose files can be read.
func (h *Host) Managers() []*Manager {
	return slices.DeleteFunc(slices.Clone(h.managers), func(m *Manager) bool { return m.unreadable != nil })
}

// Unreadable returns the reason for each queue manager whose files cannot be read.
func (h *Host) Unreadable() map[string]error {
	reasons := map[string]error{}
	for _, m := range h.managers {
		if m.unreadable != nil {
			reasons[m.name] = m.unreadable
		}
	}
	return reasons
}

func (h *Host) lookup(name string) *Manager {
	for _, m := range h.managers {
		if m.name == name {
			return m
		}
	}
	return nil
}

// Tick runs the periodic work that is due.
func (h *Host) Tick() (err error) {
	h.quota.Recount()
	for _, m := range h.managers {
		err = errors.Join(err, m.tick())
	}
	return err
}

// Suspend saves the running queue managers, so that the next process can resume them.
func (h *Host) Suspend() (err error) {
	for _, m := range h.managers {
		if m.Running() && !m.Suspended() {
			err = errors.Join(err, m.engine.Suspend(), m.saveState())
		}
	}
	return err
}

// DiskSpace returns the size and the free bytes of the file system, if it is limited. It is
// safe for concurrent use.
func (h *Host) DiskSpace() (size, free int64, limited bool) {
	if h.quota.Size == 0 {
		return 0, 0, false
	}
	return h.quota.Size, h.quota.Free(), true
}

// IsOnDisk reports whether a file of a host, such as var/mqm/log, takes space on its file system.
func IsOnDisk(name string) bool { return strings.HasPrefix(name+"/", dataRoot+"/") }

// ReadDisk returns the file system of the host in a directory, without opening the host.
func ReadDisk(root string) (*quota.Disk, error) {
	var settings Settings
	if err := readJSON(fsys.Dir(root), hostFile, &settings); err != nil {
		return nil, err
	}
	return &quota.Disk{Dir: filepath.Join(root, dataRoot), Size: settings.FileSystem}, nil
}

// SetFreeSpace resizes the file system so that free bytes remain. A negative value removes
// the limit.
func (h *Host) SetFreeSpace(free int64) error {
	h.quota.Size = 0
	if free >= 0 {
		h.quota.Size = h.quota.Used() + free
	}
	h.state.FileSystem = h.quota.Size
	return h.writeJSON(hostFile, h.state)
}

// DataRoot returns the absolute path of the directory that contains mqs.ini.
func (h *Host) DataRoot() string { return h.abs(dataRoot) }

func (h *Host) abs(name string) string { return filepath.FromSlash(h.root + "/" + name) }

// Resolve converts an absolute path to a name on the host's disk.
func (h *Host) Resolve(abs string) (string, error) {
	name, ok := strings.CutPrefix(filepath.ToSlash(filepath.Clean(abs)), h.root+"/")
	if !ok {
		return "", fmt.Errorf("%s is outside the system's directory %s", abs, h.root)
	}
	return name, nil
}

func (h *Host) makeDirs(parent string, names ...string) error {
	for _, name := range names {
		if err := h.disk.MkdirAll(parent + "/" + name); err != nil {
			return err
		}
	}
	return nil
}

func (h *Host) write(name, text string) error { return fsys.Replace(h.disk, name, []byte(text)) }

func (h *Host) writeJSON(name string, value any) error {
	content, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return fsys.Replace(h.disk, name, append(content, '\n'))
}

func readJSON(d fsys.FS, name string, value any) error {
	content, err := fsys.ReadAll(d, name)
	if err == nil {
		err = json.Unmarshal(content, value)
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", name, err)
	}
	return nil
}

// release holds the version, release, modification and fix of IBM MQ.
type release [4]int

func parseRelease(text string) (r release, _ error) {
	parts := strings.Split(text, ".")
	for i, part := range parts {
		n, err := strconv.ParseUint(part, 10, 8)
		if err != nil || len(parts) < 2 || len(parts) > len(r) {
			return r, fmt.Errorf("invalid IBM MQ version %q: want V.R, V.R.M or V.R.M.F", text)
		}
		r[i] = int(n)
	}
	return r, nil
}

func (r release) String() string { return fmt.Sprintf("%d.%d.%d.%d", r[0], r[1], r[2], r[3]) }

// commandLevel returns CMDLEVEL, such as 932 for 9.3.2.
func (r release) commandLevel() int { return r[0]*100 + r[1]*10 + min(r[2], 9) }

func (r release) since(commandLevel int) bool { return r.commandLevel() >= commandLevel }

func (r release) product() string {
	if r.since(900) {
		return "IBM MQ"
	}
	return "WebSphere MQ"
}
