package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// ErrUnreadable is returned for a queue manager whose files cannot be read. Such a queue
// manager stays listed, so that an operator can restore it and a plan does not silently
// skip it.
var ErrUnreadable = errors.New("its files cannot be read")

// stateUnreadable is the state shown for a queue manager whose files cannot be read.
const stateUnreadable = "not readable"

// unreadableManager is a queue manager whose files cannot be read.
type unreadableManager struct {
	name   string
	system *system
	cause  error
}

func (e *Estate) unreadableManagers() []unreadableManager {
	var all []unreadableManager
	for _, s := range e.systems {
		causes := s.readErrors()
		for _, name := range slices.Sorted(maps.Keys(causes)) {
			all = append(all, unreadableManager{name, s, causes[name]})
		}
	}
	return all
}

func (e *Estate) findUnreadable(name string) (unreadableManager, bool) {
	for _, m := range e.unreadableManagers() {
		if m.name == name {
			return m, true
		}
	}
	return unreadableManager{}, false
}

func (m unreadableManager) err() error {
	return fmt.Errorf("queue manager %s on system %s: %w: %w", m.name, m.system.name, ErrUnreadable, m.cause)
}

func (e *Estate) unreadableStatus(m unreadableManager) ManagerStatus {
	st := ManagerStatus{
		Name: m.name, Platform: e.platformOf(m.system), System: m.system.name, Clock: m.system.clock.Now(),
		State: stateUnreadable, Problem: m.cause.Error(),
	}
	if w := e.workloads[m.name]; w != nil {
		st.Workload = w.Profile().Name
	}
	return st
}

// unreadableTarget returns the target for an unreadable queue manager. Each query to it
// fails, and the plan reports that.
func (e *Estate) unreadableTarget(m unreadableManager) mq.Target {
	return mq.Target{Name: m.name, Platform: e.platformOf(m.system)}
}

// pauseUnreadable pauses the workloads of a system's unreadable queue managers.
func (e *Estate) pauseUnreadable(s *system, until time.Time, results *workloadResults) {
	for name, cause := range s.readErrors() {
		if w := e.workloads[name]; w != nil {
			w.Pause(until)
			results.get(name).Stopped = unreadableManager{name, s, cause}.err().Error()
		}
	}
}
