package sim

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/multisim"
	"github.com/mqhk/mqhk/core/sim/zossim"
)

// Status describes an estate for display.
type Status struct {
	Dir           string          `json:"dir"`
	Time          time.Time       `json:"time"`
	Zone          string          `json:"zone"`
	NoSync        bool            `json:"no_sync"`
	QueueManagers []ManagerStatus `json:"queue_managers"`
}

// ManagerStatus describes a queue manager and its log.
type ManagerStatus struct {
	Name     string      `json:"name"`
	Platform mq.Platform `json:"platform"`
	System   string      `json:"system"`
	Clock    time.Time   `json:"clock"` // the system's clock, including its offset
	State    string      `json:"state"`
	// Problem is the reason why the queue manager's files cannot be read, if any.
	Problem string `json:"problem,omitempty"`
	*JournalStatus
	// Log is set on Multiplatforms.
	Log *multisim.LogStatus `json:"log,omitempty"`
	// ZOS describes a queue-sharing group or a z/OS queue manager.
	ZOS *zossim.Status `json:"zos,omitempty"`
	// Bytes is the size of the log.
	Bytes int64 `json:"bytes"`
	// Free is the system's free disk space in bytes, or nil if it is unlimited.
	Free *int64 `json:"free,omitempty"`

	// Work counts the queues, messages and units of work. It is nil unless the queue
	// manager is running.
	Work *WorkStatus `json:"work,omitempty"`
	// Waiting lists the IBM i jobs that wait for an operator's reply.
	Waiting []string `json:"waiting,omitempty"`
	// Workload is the name of the workload profile, if any.
	Workload string `json:"workload,omitempty"`
}

// JournalStatus describes the journal of an IBM i queue manager.
type JournalStatus struct {
	Journal string `json:"journal"`
	// Attached names the receiver that is being written; Receivers counts all receivers.
	Attached  string `json:"attached"`
	Receivers int    `json:"receivers"`
	// Unsaved counts the receivers that have not been saved since they were detached.
	Unsaved int `json:"unsaved"`
	// Startup and Media are the points from which restart recovery and media recovery
	// begin, as the queue manager last reported them.
	Startup RecoveryPoint `json:"startup"`
	Media   RecoveryPoint `json:"media"`
}

// WorkStatus counts the queues, messages and units of work of a queue manager.
type WorkStatus struct {
	Queues      int `json:"queues"`
	Messages    int `json:"messages"`
	Damaged     int `json:"damaged"` // number of damaged queues
	UnitsOfWork int `json:"units_of_work"`
	// Oldest is the start of the oldest logged unit of work, or zero if there is none.
	OldestUnitOfWork time.Time `json:"oldest_unit_of_work,omitzero"`
}

func (w *WorkStatus) addQueue(depth int, isDamaged bool) {
	w.Queues++
	w.Messages += depth
	if isDamaged {
		w.Damaged++
	}
}

// addUnit counts a unit of work. started is zero if it has no log record yet.
func (w *WorkStatus) addUnit(started time.Time) {
	w.UnitsOfWork++
	if !started.IsZero() && (w.OldestUnitOfWork.IsZero() || started.Before(w.OldestUnitOfWork)) {
		w.OldestUnitOfWork = started
	}
}

// RecoveryPoint is the oldest journal entry that a recovery needs, given by its receiver
// and time. Receiver is ten asterisks if the receiver is no longer on the system.
type RecoveryPoint struct {
	Receiver string    `json:"receiver"`
	Time     time.Time `json:"time,omitzero"`
}

// Status returns the status of the estate and its queue managers.
func (e *Estate) Status() Status {
	st := Status{Dir: e.dir, Time: e.Now(), Zone: e.state.Zone, NoSync: e.state.NoSync}
	for _, s := range e.systems {
		for _, m := range s.managers() {
			if isTarget(m) {
				st.QueueManagers = append(st.QueueManagers, e.managerStatus(s, m))
			}
		}
	}
	for _, unreadable := range e.unreadableManagers() {
		st.QueueManagers = append(st.QueueManagers, e.unreadableStatus(unreadable))
	}
	return st
}

// isTarget reports whether m is a target itself. A member of a queue-sharing group is
// not.
func isTarget(m manager) bool { return m.target().Name == m.Name() }

func (e *Estate) managerStatus(s *system, m manager) ManagerStatus {
	st := ManagerStatus{Name: m.Name(), Platform: m.target().Platform, System: s.name, Clock: s.clock.Now()}
	st.State, _ = m.state()
	m.fillStatus(&st)
	if w := e.workloads[m.Name()]; w != nil {
		st.Workload = w.Profile().Name
	}
	return st
}

// Targets returns the queue managers and queue-sharing groups as targets for a policy.
// Those whose files cannot be read come last.
func (e *Estate) Targets() []mq.Target {
	var all []mq.Target
	for _, s := range e.systems {
		for _, m := range s.managers() {
			if isTarget(m) {
				all = append(all, m.target())
			}
		}
	}
	for _, unreadable := range e.unreadableManagers() {
		all = append(all, e.unreadableTarget(unreadable))
	}
	for i := range all {
		all[i].Zone = e.state.Zone
	}
	return all
}

// Neighbors returns the names of the queue managers on the system of the named one.
func (e *Estate) Neighbors(queueManager string) []string {
	names := map[*system][]string{}
	for _, m := range e.unreadableManagers() {
		names[m.system] = append(names[m.system], m.name)
	}
	for _, s := range e.systems {
		for _, m := range s.managers() {
			names[s] = append(names[s], m.target().Name)
		}
		if slices.Contains(names[s], queueManager) {
			return names[s]
		}
	}
	return nil
}

// QueueManager is a summary of a queue manager that is cheaper than its [ManagerStatus].
type QueueManager struct {
	Name     string
	Platform mq.Platform
	Clock    time.Time // the system's clock, including its offset
	State    string    // in the platform's own words
	Running  bool
}

// QueueManagers returns the queue managers whose files can be read. It lists the members
// of a queue-sharing group, but not the group.
func (e *Estate) QueueManagers() []QueueManager {
	var all []QueueManager
	for _, s := range e.systems {
		for _, m := range s.managers() {
			if t := m.target(); !t.Group || t.Name != m.Name() {
				state, running := m.state()
				all = append(all, QueueManager{Name: m.Name(), Platform: t.Platform, Clock: s.clock.Now(), State: state, Running: running})
			}
		}
	}
	return all
}
