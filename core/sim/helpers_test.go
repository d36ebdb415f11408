package sim_test

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	"github.com/mqhk/mqhk/core/sim/workload"
)

// newIBMiEstate creates an estate (a directory of simulated systems) with one IBM i queue
// manager, named ORDERS by default. It closes the estate and returns its directory. start
// is the time at which the simulated clock starts, in the zone Europe/Berlin.
func newIBMiEstate(t *testing.T, spec ibmisim.Spec, start string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "estate")
	zone, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	startTime, err := time.ParseInLocation(time.DateTime, start, zone)
	if err != nil {
		t.Fatal(err)
	}
	e, err := sim.Create(t.Context(), dir, sim.Settings{Zone: "Europe/Berlin", Start: startTime, NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	if spec.Name == "" {
		spec.Name = "ORDERS"
	}
	if spec.Threshold == 0 {
		spec.Threshold = 512 // the size in KB at which a new receiver is attached
	}
	if err := e.Add(t.Context(), sim.IBMi{Spec: spec}); err != nil {
		t.Fatal(err)
	}
	if err := e.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	return dir
}

// withEstate opens an estate, calls fn and closes the estate.
func withEstate(t *testing.T, dir string, fn func(*sim.Estate)) {
	t.Helper()
	e, err := sim.Open(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	fn(e)
	if err := e.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// officeProfile returns the bundled workload profile "office".
func officeProfile(t *testing.T) workload.Profile {
	t.Helper()
	p, err := workload.BundledProfile("office")
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func advance(t *testing.T, e *sim.Estate, by time.Duration) []sim.WorkloadResult {
	t.Helper()
	results, err := e.Advance(t.Context(), by, nil)
	if err != nil {
		t.Fatal(err)
	}
	return results
}

// countdownContext is canceled after a number of calls to Err.
type countdownContext struct {
	context.Context

	remaining int
}

func (c *countdownContext) Err() error {
	if c.remaining--; c.remaining < 0 {
		return context.Canceled
	}
	return nil
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// ibmiManager returns an IBM i queue manager that is known to exist.
func ibmiManager(e *sim.Estate, name string) *ibmisim.Manager {
	m, _ := e.IBMiManager(name)
	return m
}
