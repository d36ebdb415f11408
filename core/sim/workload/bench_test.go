package workload

import (
	"context"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// nopManager is a queue manager that does nothing, so that only the workload is measured.
// It also serves as its own unit of work.
type nopManager struct{ number uint64 }

func (n *nopManager) Now() time.Time                                    { return monday }
func (n *nopManager) Define(context.Context, string) error              { return nil }
func (n *nopManager) Depth(string) (int, error)                         { return 0, nil }
func (n *nopManager) Put(context.Context, string, engine.Message) error { return nil }
func (n *nopManager) Get(context.Context, string) (engine.Message, error) {
	return engine.Message{}, nil
}
func (n *nopManager) Begin(string) (Unit, error)            { n.number++; return n, nil }
func (n *nopManager) Unit(uint64) (Unit, error)             { return n, nil }
func (n *nopManager) Force(context.Context) error           { return nil }
func (n *nopManager) Number() uint64                        { return n.number }
func (n *nopManager) Commit(context.Context) error          { return nil }
func (n *nopManager) CommitAsync(context.Context) error     { return nil }
func (n *nopManager) Backout(context.Context) error         { return nil }
func (n *nopManager) Prepare(context.Context, []byte) error { return nil }

// BenchmarkTenBusyNights runs the "busy" profile for ten days, which puts and gets about
// a million persistent messages.
func BenchmarkTenBusyNights(b *testing.B) {
	profile := mustProfile(b, "busy")
	b.ReportAllocs()
	for b.Loop() {
		state := New(profile, 1, monday)
		qm := &nopManager{}
		report, err := state.Run(b.Context(), qm, monday.AddDate(0, 0, 10), func(time.Time) error { return nil })
		if err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(float64(report.Persistent), "persistent")
	}
}
