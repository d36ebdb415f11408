package sim_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// BenchmarkTenNights simulates ten days of a busy queue manager: a million persistent
// messages, all forced to disk in the temporary directory.
//
//	go test ./core/sim -run xxx -bench TenNights -benchtime 1x
func BenchmarkTenNights(b *testing.B) {
	p, err := workload.BundledProfile("busy")
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		b.StopTimer()
		e, err := sim.Create(b.Context(), filepath.Join(b.TempDir(), "estate"), sim.Settings{Zone: "Europe/Berlin", Start: time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC)})
		if err != nil {
			b.Fatal(err)
		}
		if err := e.Add(b.Context(), sim.IBMi{Name: "BUSY"}); err != nil {
			b.Fatal(err)
		}
		if err := e.SetWorkload("BUSY", p, 1); err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
		results, err := e.Advance(b.Context(), testrun.Size(time.Hour, 240*time.Hour), nil)
		if err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(float64(results[0].Report.Persistent), "persistent")
		b.ReportMetric(float64(results[0].Report.Units), "units")
		if err := e.Close(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
}
