package benchmarks

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/ffst"
	"github.com/mqhk/mqhk/internal/testutil/netproxy"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const diagnosticsConfig = `
policy "unlimited" {
  mode = "apply"
  task "diagnostics" "files" {
    targets = ["multiplatforms/*"]
  }
}
queue_manager "QM1" {
  platform = "multiplatforms"
`

func newFDCHost(tb testing.TB, rtt time.Duration, count int) *distantHost {
	tb.Helper()
	h := newDistantHost(tb, rtt, 8192, 0, 0)
	config := diagnosticsConfig + sshtest.Block(h.endpoint, fmt.Sprintf("bin = %q\ndata = %q", h.host.Bin, h.host.Root)) + "}\n"
	h.must(os.WriteFile(filepath.Join(h.dir, "site.hcl"), []byte(config), 0o600))
	h.createFDCs(count)
	return h
}

func (h *distantHost) errorsDir() string { return filepath.Join(h.host.Root, "errors") }

// createFDCs creates old files of one probe. Their headers are as long as real ones.
func (h *distantHost) createFDCs(count int) {
	h.must(os.MkdirAll(h.errorsDir(), 0o700))
	var description, body strings.Builder
	for i := range 30 {
		fmt.Fprintf(&description, "Value%d:%s ", i, strings.Repeat(fmt.Sprintf("%08x", uint32(i)*2654435761), 4))
	}
	for i := range 400 {
		fmt.Fprintf(&body, "-} xcsFunction%d rc=OK\n", i)
	}
	for n := range count {
		record := ffst.Record{
			ID: "XC130003", Component: "xehExceptionHandler", Product: "IBM MQ",
			Time: time.Now().AddDate(-1, 0, 0).Add(time.Duration(n) * time.Minute), Process: 10000 + n, Description: description.String(),
		}
		path := filepath.Join(h.errorsDir(), fmt.Sprintf("AMQ%d.0.FDC", record.Process))
		h.must(errors.Join(os.WriteFile(path, []byte(record.String()+body.String()), 0o600), os.Chtimes(path, record.Time, record.Time)))
	}
	// A file that is not on the disk yet is deleted much faster.
	h.must(exec.Command("sync", "-f", h.errorsDir()).Run())
}

func TestFDCFilesAreFilteredOnHostAndReadOnce(t *testing.T) {
	testrun.Integration(t)
	h := newFDCHost(t, 0, 2)
	record := ffst.Record{ID: "XC130003"}.String()
	content := record + strings.Repeat("-} xcsFunction rc=OK\n", 400_000) + strings.ReplaceAll(record, "XC130003", "HL083114")
	h.must(os.WriteFile(filepath.Join(h.errorsDir(), "AMQ7.0.FDC"), []byte(content), 0o600))
	before := fmt.Sprint(harness.SnapshotDir(t, h.errorsDir()))
	for range 2 {
		if report, _ := h.mqhk("run"); !strings.Contains(report, "probe HL083114") {
			t.Errorf("the last record is not reported:\n%s", report)
		}
	}
	if reads := strings.Count(strings.Join(h.server.Commands(), "\n"), "AMQ7.0.FDC"); reads != 1 {
		t.Errorf("the file was read %d times", reads)
	}
	if received := h.proxy.Stats().Bytes[netproxy.ToClient]; received > 100_000 {
		t.Errorf("%d bytes were received for a file of %d", received, len(content))
	}
	if fmt.Sprint(harness.SnapshotDir(t, h.errorsDir())) != before {
		t.Error("a dry run changed the directory")
	}
}

// BenchmarkPlanFDCOverSSH compares plans for 10,000 and for 100 FDC files. The goal is at most
// 10 "extra-trips".
//
// The proxy's count, "turns", includes SSH window adjustments that cause no delay. "trips"
// is therefore the time that the plan loses when a round trip takes a second longer.
func BenchmarkPlanFDCOverSSH(b *testing.B) {
	plan := func(rtt time.Duration, count int) (float64, netproxy.Stats) {
		h := newFDCHost(b, rtt, count)
		var report string
		elapsed := harness.Timed(func() { report, _ = h.mqhk("plan", "--format", "json") })
		if strings.Count(report, `"name": "AMQ`) < count-1 || !strings.Contains(report, "XC130003") {
			b.Fatalf("the plan lacks files or their probe:\n%.3000s", report)
		}
		return elapsed.Seconds(), h.proxy.Stats()
	}
	for b.Loop() {
		plan(0, 2) // the first plan of a process is slower
		var trips []float64
		for _, count := range testrun.Size([]int{2, 4}, []int{100, 10_000}) {
			seconds, stats := plan(benchmarkRTT(), count)
			slower, _ := plan(benchmarkRTT()+testrun.Size(0, time.Second), count)
			trips = append(trips, slower-seconds)
			b.ReportMetric(slower-seconds, fmt.Sprintf("trips-%d", count))
			b.ReportMetric(float64(stats.RoundTrips), fmt.Sprintf("turns-%d", count))
			b.ReportMetric(seconds, fmt.Sprintf("s-%d", count))
			b.ReportMetric(float64(stats.Bytes[netproxy.ToClient])/float64(count), fmt.Sprintf("wire-B/file-%d", count))
		}
		b.ReportMetric(trips[1]-trips[0], "extra-trips")
	}
	b.ReportMetric(0, "ns/op")
}

// BenchmarkDeleteFDCOverSSH compares deleting 10,000 FDC files with one "ssh find -delete".
// The goal is a ratio of at most 3.
//
// "ratio" covers the action with its checks and the ledger. Its baseline includes the login,
// and that of "open-ratio" does not. "whole-ratio" covers all of "mqhk run --apply".
func BenchmarkDeleteFDCOverSSH(b *testing.B) {
	const socket = "-oControlPath=control"
	count := testrun.Size(4, 10_000)
	for b.Loop() {
		h := newFDCHost(b, benchmarkRTT(), count)
		h.mqhk("run") // the first run on a target is a dry run
		var log string
		apply := harness.Timed(func() { _, log = h.mqhk("run", "--apply", "--log-level", "info", "--log-format", "json") })
		if left, err := os.ReadDir(h.errorsDir()); len(left) != 1 {
			b.Fatalf("%d files remain (error: %v), want only the first", len(left), err)
		}
		find := func() time.Duration {
			h.createFDCs(count)
			command := "find '" + h.errorsDir() + "' -name '*.FDC' -mtime +60 -delete"
			return harness.Timed(func() { h.openSSH("ssh", "", socket, h.endpoint.Host, command) })
		}
		action, baseline := actionsDuration(b, log, 1), find()
		h.openSSH("ssh", "", socket, "-oControlMaster=yes", "-oControlPersist=60", h.endpoint.Host, "true")
		b.ReportMetric(action.Seconds()/find().Seconds(), "open-ratio")
		h.openSSH("ssh", "", socket, "-Oexit", h.endpoint.Host)
		reportAgainstBaseline(b, action, baseline)
		b.ReportMetric(apply.Seconds(), "whole-s")
		b.ReportMetric(apply.Seconds()/baseline.Seconds(), "whole-ratio")
	}
}
