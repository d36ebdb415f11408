package sim_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	simibmi "github.com/mqhk/mqhk/core/sim/ibmi"
	"github.com/mqhk/mqhk/core/sim/workload"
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
		if err := e.Add(b.Context(), sim.IBMi{Spec: simibmi.Spec{Name: "BUSY"}}); err != nil {
			b.Fatal(err)
		}
		if err := e.SetWorkload("BUSY", p, 1); err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
		results, err := e.Advance(b.Context(), 240*time.Hour, nil)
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

const (
	// backlogSize is the number of receivers in a journal that was never cleaned up.
	backlogSize = 10_000
)

// BenchmarkDeleteTenThousand deletes 10,000 receivers with DLTJRNRCV, oldest first.
// For comparison it also times two other
// things: the find program deleting the same files on the same file system, and reading
// the journal to make a retention decision. Metrics are medians over all iterations.
//
//	go test ./core/sim -run xxx -bench DeleteTenThousand -benchtime 5x
func BenchmarkDeleteTenThousand(b *testing.B) {
	template := filepath.Join(b.TempDir(), "template")
	createBacklog(b, template, backlogSize)
	var findTimes, deleteTimes, perReceiver, decideTimes, openTimes []time.Duration
	for b.Loop() {
		b.StopTimer()
		dir := b.TempDir()
		estate, files := filepath.Join(dir, "estate"), filepath.Join(dir, "files")
		runProgram(b, "cp", "-a", template, estate)
		runProgram(b, "cp", "-a", filepath.Join(template, "systems/SYS1/QSYS.LIB/QMORDERS.LIB"), files)
		runProgram(b, "sync", "-f", dir)
		findTimes = append(findTimes, timed(func() { runProgram(b, "find", files, "-type", "f", "-delete") }))
		decideTimes = append(decideTimes, timed(func() { readAndDecide(b, estate) }))
		runProgram(b, "sync", "-f", dir)
		var e *sim.Estate
		openTimes = append(openTimes, timed(func() {
			var err error
			e, err = sim.Open(b.Context(), estate)
			must(b, err)
		}))
		b.StartTimer()
		deleteTimes = append(deleteTimes, timed(func() { deleteOldest(b, e, backlogSize) }))
		b.StopTimer()
		must(b, e.Close(b.Context()))
		perReceiver = append(perReceiver, deleteTimes[len(deleteTimes)-1]/backlogSize)
		must(b, os.RemoveAll(dir))
		b.StartTimer()
	}
	b.ReportMetric(medianMillis(findTimes), "find-ms")
	b.ReportMetric(medianMillis(deleteTimes), "delete-ms")
	b.ReportMetric(medianMillis(perReceiver)*1000, "us/receiver")
	b.ReportMetric(medianMillis(decideTimes), "facts-ms")
	b.ReportMetric(medianMillis(openTimes), "open-ms")
	b.ReportMetric(medianMillis(deleteTimes)/medianMillis(findTimes), "delete/find")
	b.ReportMetric(0, "ns/op")
}

// deleteOldest deletes the n oldest receivers of ORDERS.
func deleteOldest(tb testing.TB, e *sim.Estate, n int) {
	job := e.NewJob()
	for i := range n {
		text := fmt.Sprintf("DLTJRNRCV JRNRCV(QMORDERS/AMQA%06d) DLTOPT(*IGNINQMSG)", i)
		_, err := e.CL(tb.Context(), "ORDERS", job, text)
		must(tb, err)
	}
}

// readAndDecide reads the journal of ORDERS and makes a retention decision, as a plan
// does.
func readAndDecide(tb testing.TB, dir string) {
	e, err := sim.OpenReadOnly(tb.Context(), dir)
	must(tb, err)
	journal, err := ibmi.ReadJournal(tb.Context(), estateQuerier{e}, e.Targets()[0])
	must(tb, err)
	recovery.Decide([]recovery.Inventory{journal.Inventory}, recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved})
	must(tb, e.Close(tb.Context()))
}

func runProgram(tb testing.TB, name string, args ...string) {
	tb.Helper()
	if out, err := exec.CommandContext(tb.Context(), name, args...).CombinedOutput(); err != nil {
		tb.Fatalf("%s: %v: %s", name, err, out)
	}
}

func timed(do func()) time.Duration {
	begin := time.Now()
	do()
	return time.Since(begin)
}

func medianMillis(all []time.Duration) float64 {
	sorted := slices.Sorted(slices.Values(all))
	return float64(sorted[len(sorted)/2]) / float64(time.Millisecond)
}
