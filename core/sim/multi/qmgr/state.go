package qmgr

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/fsys"
)

// State is the status of a queue manager, as the command dspmq shows it.
type State string

// Queue manager states. A suspended queue manager, which the simulator has saved to disk
// between two commands (see [Manager.Suspend]), is shown as running.
const (
	Running           State = "Running"
	EndedNormally     State = "Ended normally"
	EndedImmediately  State = "Ended immediately"
	EndedUnexpectedly State = "Ended unexpectedly"
	EndedPreemptively State = "Ended preemptively"
)

// Simulator files in the data directory: the saved state, and the snapshot of a suspended
// queue manager.
const (
	stateFile          = "sim.json"
	suspendedStateFile = "sim-suspended.json"
)

// savedState is the content of sim.json: state that is in neither qm.ini nor the engine.
// If the file is missing, the queue manager is treated as crashed.
type savedState struct {
	Format    int // always stateFormat
	State     State
	Suspended bool      // see [Manager.Suspend]
	Started   time.Time // time of the last start
	// LogStart and LogStartTime are the log position and the time of the record at which
	// the last start began to replay the log.
	LogStart     uint64
	LogStartTime time.Time
	// Owner is the user who owns the queue manager's files. The queue manager cannot use
	// files that belong to another user.
	Owner fileOwner
	// Root is the simulated host's real directory (Site.Root) at the time when Owner was
	// recorded.
	Root string
	// Applications names the application of each open unit of work.
	Applications map[uint64]string `json:",omitempty"`
	// Globals holds the global (XA) units of work of a suspended queue manager, by
	// number.
	Globals map[uint64]*globalUnit `json:",omitempty"`
	// Operations counts the persistent puts and gets between the last checkpoint and the
	// suspension.
	Operations int64 `json:",omitempty"`
	// ExtraExtents is the number of extents that a suspended queue manager may use beyond
	// the limit in qm.ini. The JSON keys of ExtraExtents and LoggedUsage are former field
	// names, kept so that existing files can be read.
	ExtraExtents int `json:"Beyond,omitempty"`
	// LoggedUsage holds, for each file system, the percentage of used space that was last
	// written to the error log (message AMQ5782I).
	LoggedUsage map[string]int `json:"ToldUsed,omitempty"`
}

// fileOwner is the user and group of a file.
type fileOwner struct {
	User, Group uint32
	Known       bool // false if no owner has been recorded
}

// stateFormat is the format version of sim.json.
const stateFormat = 1

// parseState parses and validates the content of sim.json.
func parseState(content []byte) (savedState, error) {
	var state savedState
	if err := json.Unmarshal(content, &state); err != nil {
		return savedState{}, err
	}
	if state.Format != stateFormat {
		return savedState{}, fmt.Errorf("unsupported format %d, want %d", state.Format, stateFormat)
	}
	switch state.State {
	case Running, EndedNormally, EndedImmediately, EndedUnexpectedly, EndedPreemptively:
	default:
		return savedState{}, fmt.Errorf("invalid queue manager state %q", state.State)
	}
	if state.Suspended && state.State != Running {
		return savedState{}, fmt.Errorf("suspended queue manager has state %q", state.State)
	}
	return state, nil
}

// readState reads sim.json. A missing file yields the state of a crashed queue manager.
func readState(d fsys.FS, name string) (savedState, error) {
	content, err := fsys.ReadAll(d, name)
	if errors.Is(err, fs.ErrNotExist) {
		return savedState{Format: stateFormat, State: EndedUnexpectedly}, nil
	}
	var state savedState
	if err == nil {
		state, err = parseState(content)
	}
	if err != nil {
		return savedState{}, fmt.Errorf("reading %s: %w", name, err)
	}
	return state, nil
}

// currentState returns a shallow copy of the saved state. The caller may read its maps
// without the lock, because updates replace them instead of modifying them.
func (m *Manager) currentState() savedState {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state
}

// updateState applies update to the state and saves it atomically. If saving fails, the
// state is unchanged.
func (m *Manager) updateState(update func(*savedState)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	state := m.state
	update(&state)
	state.Applications, state.Globals = m.applications.Names(), maps.Clone(m.globals)
	if err := m.saveJSON(stateFile, &state); err != nil {
		return err
	}
	m.state = state
	return nil
}

// saveJSON writes value to a file in the data directory.
func (m *Manager) saveJSON(name string, value any) error {
	content, err := json.MarshalIndent(value, "", " ")
	if err == nil {
		err = m.replaceFile(m.path(name), append(content, '\n'))
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", m.path(name), err)
	}
	return nil
}

// replaceFile replaces a file atomically.
func (m *Manager) replaceFile(name string, content []byte) error {
	if m.site.NoSync {
		return fsys.ReplaceNoSync(m.site.Disk, name, content)
	}
	return fsys.Replace(m.site.Disk, name, content)
}

// IsSimulatorFile reports whether a file in the data directory holds simulator state and
// would not exist on a real queue manager.
func IsSimulatorFile(name string) bool {
	base := strings.TrimSuffix(path.Base(name), fsys.TempSuffix)
	// The engine saves a suspended queue manager in the file "suspended" and in *.mem
	// files.
	return base == stateFile || base == "suspended" || strings.HasPrefix(base, "sim-") || strings.HasSuffix(base, ".mem")
}
