package engine

import (
	"maps"
	"sync"
)

// ApplicationTable maps unit of work IDs to application names. The log does not record
// the names, but an operator needs them to find the application whose open unit of work
// keeps old log segments in use. The table is safe for concurrent use and never calls the
// engine.
type ApplicationTable struct {
	mu    sync.Mutex
	names map[uint64]string
}

// NewApplicationTable returns a table with a copy of saved, which may be nil.
func NewApplicationTable(saved map[uint64]string) *ApplicationTable {
	t := &ApplicationTable{names: map[uint64]string{}}
	maps.Copy(t.names, saved)
	return t
}

// Add records the application of a unit of work.
func (t *ApplicationTable) Add(unit uint64, application string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.names[unit] = application
}

// Remove removes a unit of work.
func (t *ApplicationTable) Remove(unit uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.names, unit)
}

// Name returns the application of a unit of work, or "" if it is unknown.
func (t *ApplicationTable) Name(unit uint64) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.names[unit]
}

// Names returns a copy of the table's contents.
func (t *ApplicationTable) Names() map[uint64]string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.names)
}

// Retain removes all units of work except the given ones.
func (t *ApplicationTable) Retain(units []UnitInfo) {
	keep := make(map[uint64]bool, len(units))
	for _, u := range units {
		keep[u.ID] = true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.names, func(unit uint64, _ string) bool { return !keep[unit] })
}
