package benchmarks

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/agent/platform/multidriver"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// distantRestore restores extents newest first. They are too small to wait for SSH's window.
type distantRestore struct {
	*distantHost
	writer connect.Writer
	next   int
}

const smallExtent = 8192

// startRestore restores one extent, for which the writer also looks for the log. At most count more may follow.
func startRestore(tb testing.TB, rtt time.Duration, isStopped bool, count int) *distantRestore {
	tb.Helper()
	h := newDistantHost(tb, rtt, smallExtent, count+1, count+1)
	h.must(h.host.Change("QM1", func(m *fakemq.Manager) { m.Ended = isStopped }))
	client := new(ssh.Pool).Client(ssh.Settings{Endpoint: h.endpoint})
	writer, err := multidriver.Dial(client.Host(ssh.HostSettings{Bin: h.host.Bin, DataRoot: h.host.Root})).Writer(tb.Context())
	h.must(err)
	tb.Cleanup(func() { h.must(writer.Close()) })
	r := &distantRestore{h, writer, count}
	h.must(r.restoreNext())
	return r
}

func (r *distantRestore) restoreNext() error {
	copied := recovery.Copy{Segment: recovery.SegmentID{QueueManager: "QM1", Name: mq.ExtentName(r.next)}, Bytes: smallExtent}
	r.next--
	_, err := r.writer.Restore(r.tb.Context(), copied, connect.Store{}, bytes.NewReader(bytes.Repeat([]byte{1}, smallExtent)))
	return err
}

func forRunningAndStopped[T interface{ Run(string, func(T)) bool }](tb T, run func(tb T, isStopped bool)) {
	tb.Run("running", func(tb T) { run(tb, false) })
	tb.Run("stopped", func(tb T) { run(tb, true) })
}

// One command checks and one writes. The checks are new for each extent, so a failover ends the restore.
func TestRestoreOverSSHChecksInOneCommand(t *testing.T) {
	testrun.Integration(t)
	forRunningAndStopped(t, func(t *testing.T, isStopped bool) {
		r := startRestore(t, 0, isStopped, 3)
		r.must(r.restoreNext())
		before := len(r.server.Commands())
		r.must(r.restoreNext())
		if commands := r.server.Commands()[before:]; len(commands) != 2 {
			t.Errorf("an extent takes %d commands, want 2: %q", len(commands), commands)
		}

		r.must(r.host.Change("QM1", func(m *fakemq.Manager) { m.Status, m.Ended = "Running elsewhere", true }))
		if err := r.restoreNext(); !errors.Is(err, connect.ErrNotLocal) {
			t.Errorf("after a failover: got %v, want ErrNotLocal", err)
		}
		if files, err := os.ReadDir(r.logDir); len(files) != 4+3 {
			t.Errorf("%s has %v (error: %v), want three restored extents", filepath.Base(r.logDir), files, err)
		}
	})
}

// BenchmarkRestoreOverSSH reports the round trips for each extent of a restore. That is the time that the extent
// loses on a slow network, against the round-trip time. The goal is a ratio of at most 4.
func BenchmarkRestoreOverSSH(b *testing.B) {
	count := testrun.Size(1, 20)
	rtt := testrun.Size(time.Millisecond, 250*time.Millisecond)
	forRunningAndStopped(b, func(b *testing.B, isStopped bool) {
		b.Helper()
		restore := func(rtt time.Duration) time.Duration {
			r := startRestore(b, rtt, isStopped, count)
			return harness.Timed(func() {
				for range count {
					r.must(r.restoreNext())
				}
			})
		}
		for b.Loop() {
			lost := restore(rtt) - restore(0)
			b.ReportMetric(lost.Seconds()/rtt.Seconds()/float64(count), "ratio")
		}
		b.ReportMetric(0, "ns/op")
	})
}
