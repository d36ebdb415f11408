package qmgr

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/wal"
)

// State is a queue manager's status as shown by DSPMQM.
type State string

// Queue manager states. Each simulator command is a separate process, and between
// commands a running queue manager is suspended, that is, saved to disk (see
// [Manager.Suspend]). It is still shown as Running.
const (
	Running State = "RUNNING"
	Ended   State = "ENDED NORMALLY"
	Crashed State = "ENDED UNEXPECTEDLY"
)

// savedState is the content of sim.json, the simulator's file in the queue manager's
// directory. It holds the state that neither package os400 nor package engine stores, and
// no message bodies.
type savedState struct {
	Format int // see stateVersion
	Spec
	Directory string
	State     State
	Suspended bool
	Created   time.Time
	Started   time.Time // time of the last start
	Points    Points    // the recovery points as last reported in the messages AMQ7460 and AMQ7462
	// ChangeDue is set if the checkpoint that follows an automatic receiver change has
	// not been taken yet.
	ChangeDue bool `json:",omitempty"`
	// Receivers lists the receivers that recovery needed when Points was last set, so
	// that the error message AMQ7432 can name a needed receiver even after it was
	// deleted.
	Receivers []receiverStart
	// Applications maps the number of each open unit of work to its application name.
	Applications map[uint64]string
	// Queues and Transactions are snapshots that serve queries while the queue manager is
	// suspended.
	Queues       []Queue       `json:",omitempty"`
	Transactions []Transaction `json:",omitempty"`
}

// stateVersion is the format version of sim.json.
const stateVersion = 1

// receiverStart is a receiver's name and the log position of its first entry.
type receiverStart struct {
	Name  string
	Start wal.LSN
}

// statePath returns the path of sim.json.
func statePath(directory string) string { return managersDir + "/" + directory + "/sim.json" }

// parseState parses and validates sim.json.
func parseState(content []byte) (savedState, error) {
	var saved savedState
	if err := json.Unmarshal(content, &saved); err != nil {
		return savedState{}, err
	}
	if saved.Format != stateVersion {
		return savedState{}, fmt.Errorf("unsupported format %d; this program reads format %d", saved.Format, stateVersion)
	}
	if err := checkName(saved.Name); err != nil {
		return savedState{}, err
	}
	switch saved.State {
	case Running, Ended, Crashed:
	default:
		return savedState{}, fmt.Errorf("invalid queue manager state %q", saved.State)
	}
	if saved.Suspended && saved.State != Running {
		return savedState{}, fmt.Errorf("queue manager is suspended but its state is %s", saved.State)
	}
	// Letter is the x in the journal name AMQxJRN.
	if saved.Library == "" || len(saved.Library) > maxObjectNameLength || saved.Directory == "" || saved.Letter < 'A' || saved.Letter > 'Z' {
		return savedState{}, fmt.Errorf("invalid library %q, directory %q or journal letter %q", saved.Library, saved.Directory, saved.Letter)
	}
	return saved, nil
}

// readState reads sim.json from a queue manager's directory.
func readState(sys *os400.System, directory string) (savedState, error) {
	content, err := sys.ReadFile(statePath(directory))
	var saved savedState
	if err == nil {
		saved, err = parseState(content)
	}
	if err != nil {
		return savedState{}, fmt.Errorf("reading %s: %w", statePath(directory), err)
	}
	return saved, nil
}

// state returns the saved state. Its maps and slices are shared and must not be modified.
func (m *Manager) state() savedState {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.saved
}

// updateState applies update and writes sim.json atomically and durably. On failure the
// state is unchanged.
func (m *Manager) updateState(update func(*savedState)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	saved := m.saved
	update(&saved)
	saved.Applications = m.applications.Names()
	content, err := json.MarshalIndent(&saved, "", "  ")
	if err == nil {
		err = m.sys.WriteFile(statePath(saved.Directory), append(content, '\n'))
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", statePath(saved.Directory), err)
	}
	m.saved = saved
	return nil
}
