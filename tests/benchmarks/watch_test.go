//go:build linux

package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/policies"
)

// BenchmarkWatch measures what one round of watches costs the agent. The targets respond from
// memory, so the cost of a connection and of runmqsc is not included. In the case "changed",
// every watch is written to the ledger.
func BenchmarkWatch(b *testing.B) {
	for _, targets := range testrun.Size([]int{2}, []int{100, 10_000}) {
		host := new(statusHost)
		a := mqhktest.NewApp()
		a.ConfigPath, a.StateDir = writeLocalFleet(b, targets), b.TempDir()
		s := a.Service()
		s.WrapDialer = func(connect.Dialer) connect.Dialer { return host }
		err := daemon.With(b.Context(), s, service.Selection{}, func(d *daemon.Daemon) error {
			watchAll(b, d)
			for _, name := range []string{"unchanged", "changed"} {
				b.Run(fmt.Sprintf("targets=%d/%s", targets, name), func(b *testing.B) {
					host.queries.Store(0)
					start := ownCPUTime(b)
					for b.Loop() {
						if name == "changed" {
							host.usedPercent = (host.usedPercent + 1) % 50
						}
						watchAll(b, d)
					}
					watches := float64(b.N * targets)
					b.ReportMetric(float64(host.queries.Load())/watches, "queries/target")
					b.ReportMetric(float64((ownCPUTime(b)-start).Microseconds())/watches, "cpu-µs/target")
				})
			}
			return nil
		})
		if err != nil {
			b.Fatal(err)
		}
	}
}

func watchAll(b *testing.B, d *daemon.Daemon) {
	b.Helper()
	var watches errgroup.Group
	watches.SetLimit(32)
	for _, target := range d.Config().Targets {
		watches.Go(func() error {
			watch, err := d.Watch(b.Context(), target.Target, policies.DefaultWatchInterval)
			if watch.Disks.LogSpace() == nil {
				return errors.Join(err, fmt.Errorf("the watch is %+v", watch))
			}
			return err
		})
	}
	if err := watches.Wait(); err != nil {
		b.Fatal(err)
	}
}

func writeLocalFleet(b *testing.B, targets int) string {
	b.Helper()
	dir := b.TempDir()
	config := []byte(`policy "nightly" { extends = "conservative" }` + "\n")
	for i := range targets {
		config = fmt.Appendf(config, "queue_manager \"QM%d\" {\n  platform = \"multiplatforms\"\n  connection \"local\" {}\n}\n", i)
		if i%1000 == 999 || i == targets-1 { // a file may have at most 1 MiB
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".hcl")), config, 0o600); err != nil {
				b.Fatal(err)
			}
			config = nil
		}
	}
	return dir
}

func ownCPUTime(b *testing.B) time.Duration {
	b.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// statusHost responds to DISPLAY QMSTATUS for any queue manager, and to nothing else.
type statusHost struct {
	connect.Dialer
	usedPercent int
	queries     atomic.Int64
}

func (h *statusHost) Reader(context.Context) (connect.Reader, error) { return h, nil }

func (h *statusHost) Close() error { return nil }

func (h *statusHost) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	h.queries.Add(1)
	if q.Text != "DISPLAY QMSTATUS ALL" {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	body := fmt.Appendf(nil, `AMQ8705I: Display Queue Manager Status Details.
   QMNAME(%[1]s)                           TYPE(QMGR)
   STATUS(RUNNING)                         CURRLOG(S0000009.LOG)
   LOGFSSZ(20480)                          LOGFSUSE(%[2]d)
   LOGPATH(/var/mqm/log/%[1]s/active/)     LOGTYPE(LINEAR)
   MEDIALOG(S0000005.LOG)                  RECLOG(S0000009.LOG)
`, q.QueueManager, h.usedPercent)
	return mq.Response{Body: body}, nil
}
