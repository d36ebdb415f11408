package benchmarks

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/agent/platform/multidriver"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/netproxy"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

func benchmarkRTT() time.Duration { return testrun.Size(time.Millisecond, 50*time.Millisecond) }

// distantHost is a fake queue manager behind a real sshd and a proxy that adds latency. Each
// benchmark that uses it reports a "ratio" to a baseline that it measures through the same proxy.
//
//	go test ./tests/benchmarks -run '^$' -bench OverSSH -benchtime 1x
type distantHost struct {
	tb       testing.TB
	dir      string
	host     *fakemq.Host
	logDir   string
	server   *sshtest.Server
	proxy    *netproxy.Proxy
	endpoint ssh.Endpoint // of the proxy
}

// newDistantHost creates a log with four required extents, and before them those from
// number first to backlog-1.
func newDistantHost(tb testing.TB, rtt time.Duration, size int64, first, backlog int) *distantHost {
	tb.Helper()
	h := &distantHost{tb: tb, dir: tb.TempDir(), server: sshtest.Start(tb, sshtest.Options{})}
	h.proxy = netproxy.Start(tb, h.server.Addr(), rtt)
	h.endpoint = h.server.Via(h.proxy.Port())
	var err error
	h.host, err = fakemq.New(filepath.Join(h.dir, "host"))
	h.must(err)
	m, err := h.host.Create(fakemq.Manager{Name: "QM1", Bytes: size, First: first, Current: backlog + 3, Restart: backlog, Media: backlog})
	h.must(err)
	h.logDir = m.ActiveDir()
	config := unlimitedExtentPolicy(`strategy = "conservative"`) + "queue_manager \"QM1\" {\nplatform = \"multiplatforms\"\n"
	config += sshtest.Block(h.endpoint, fmt.Sprintf("bin = %q\ndata = %q", h.host.Bin, h.host.Root)) + "}\n"
	h.must(os.WriteFile(filepath.Join(h.dir, "site.hcl"), []byte(config), 0o600))
	return h
}

func (h *distantHost) must(err error) {
	h.tb.Helper()
	if err != nil {
		h.tb.Fatal(err)
	}
}

// mqhk runs a command with the policy "unlimited", which deletes without limits.
func (h *distantHost) mqhk(args ...string) (report, log string) {
	h.tb.Helper()
	args = append(args, "--config", h.dir, "--state", filepath.Join(h.dir, "state"), "--policy", "unlimited", "--fail-on", "never")
	var output, stderr bytes.Buffer
	if status := harness.Execute(args, &output, &stderr); status != 0 {
		h.tb.Fatalf("mqhk %s: exit %d: %s%s", strings.Join(args, " "), status, &output, &stderr)
	}
	return output.String(), stderr.String()
}

// openSSH runs ssh or sftp with the options that lead through the proxy.
func (h *distantHost) openSSH(name, stdin string, args ...string) {
	h.tb.Helper()
	e := h.endpoint
	options := []string{
		"-F", "none", "-i", e.KeyFile, "-oIdentitiesOnly=yes", "-oBatchMode=yes", "-oUser=" + e.User,
		fmt.Sprintf("-oPort=%d", e.Port), "-oUserKnownHostsFile=" + e.KnownHosts,
	}
	c := exec.Command(program.Require(h.tb, name), slices.Concat(options, args)...)
	c.Dir, c.Stdin = h.dir, strings.NewReader(stdin)
	if output, err := c.CombinedOutput(); err != nil {
		h.tb.Fatalf("%s %q: %v\n%s", name, args, err, output)
	}
}

// checkExtentCount fails unless dir has the given number of extents.
func (h *distantHost) checkExtentCount(dir string, want int) {
	h.tb.Helper()
	if found, err := filepath.Glob(filepath.Join(dir, "S*.LOG")); len(found) != want {
		h.tb.Fatalf("%s has %d extents (error: %v), want %d", dir, len(found), err, want)
	}
}

// planOverSSH plans the deletion of backlog extents.
func planOverSSH(tb testing.TB, rtt time.Duration, backlog int) (*distantHost, time.Duration) {
	tb.Helper()
	h := newDistantHost(tb, rtt, 8192, 0, backlog)
	var report string
	elapsed := harness.Timed(func() { report, _ = h.mqhk("plan", "--format", "json") })
	if got := strings.Count(report, `"kind": "delete"`); got != backlog {
		tb.Fatalf("the plan has %d deletes, want %d:\n%.3000s", got, backlog, report)
	}
	return h, elapsed
}

func TestSSHCommandsOfPlanDoNotDependOnExtents(t *testing.T) {
	testrun.Integration(t)
	few, _ := planOverSSH(t, 0, 10)
	many, _ := planOverSSH(t, 0, 400)
	if a, b := few.server.Commands(), many.server.Commands(); len(a) != len(b) || len(a) == 0 {
		t.Errorf("%d commands for 10 extents, %d for 400:\n%.5000s", len(a), len(b), strings.Join(b, "\n"))
	}
}

// BenchmarkPlanOverSSH compares the round trips of plans for 5,000 and for 10 extents.
// The goal is a ratio of about 1; the proxy's count varies a little between runs.
func BenchmarkPlanOverSSH(b *testing.B) {
	for b.Loop() {
		var roundTrips []float64
		for _, backlog := range []int{10, testrun.Size(20, 5000)} {
			h, elapsed := planOverSSH(b, benchmarkRTT(), backlog)
			roundTrips = append(roundTrips, float64(h.proxy.Stats().RoundTrips))
			b.ReportMetric(roundTrips[len(roundTrips)-1], fmt.Sprintf("trips-%d", backlog))
			b.ReportMetric(float64(len(h.server.Commands())), fmt.Sprintf("commands-%d", backlog))
			b.ReportMetric(elapsed.Seconds(), fmt.Sprintf("s-%d", backlog))
		}
		b.ReportMetric(roundTrips[1]/roundTrips[0], "ratio")
	}
	b.ReportMetric(0, "ns/op")
}

// BenchmarkDeleteOverSSH compares deleting 500 extents with one "ssh rm" per file on an
// open ControlMaster connection. The goal is a ratio of at most 0.1.
//
// "ratio" covers the deletion guard's new snapshot and checks, the ledger, the deletes and
// the sync. "whole-ratio" covers all of "mqhk run --apply", including login, planning and
// the final snapshot.
func BenchmarkDeleteOverSSH(b *testing.B) {
	count := testrun.Size(2, 500)
	for b.Loop() {
		h := newDistantHost(b, benchmarkRTT(), extentBytes, count, count)
		createExtents(b, h.logDir, count)
		h.mqhk("run") // the first run on a target is a dry run
		before := len(h.server.Commands())
		var log string
		apply := harness.Timed(func() { _, log = h.mqhk("run", "--apply", "--log-level", "info", "--log-format", "json") })
		h.checkExtentCount(h.logDir, 4)
		b.ReportMetric(float64(len(h.server.Commands())-before), "commands")

		createExtents(b, h.logDir, count)
		const socket = "-oControlPath=control"
		h.openSSH("ssh", "", socket, "-oControlMaster=yes", "-oControlPersist=60", h.endpoint.Host, "true")
		connections := h.proxy.Stats().Connections
		baseline := harness.Timed(func() {
			for n := range count {
				h.openSSH("ssh", "", socket, h.endpoint.Host, "rm '"+filepath.Join(h.logDir, mq.ExtentName(n))+"'")
			}
		})
		h.openSSH("ssh", "", socket, "-Oexit", h.endpoint.Host)
		h.checkExtentCount(h.logDir, 4)
		if h.proxy.Stats().Connections != connections {
			b.Fatal("ssh did not use the ControlMaster connection")
		}
		reportAgainstBaseline(b, actionsDuration(b, log, count), baseline)
		b.ReportMetric(apply.Seconds(), "whole-s")
		b.ReportMetric(apply.Seconds()/baseline.Seconds(), "whole-ratio")
	}
}

// BenchmarkFetchOverSSH compares copying 20 extents of 16 MiB to local files, one after
// another, with one sftp process that gets them all. Both times include the login. The
// goal is a ratio of at most 1.5.
func BenchmarkFetchOverSSH(b *testing.B) {
	count := testrun.Size(1, 20)
	for b.Loop() {
		h := newDistantHost(b, benchmarkRTT(), extentBytes, 0, count)
		ours, theirs := b.TempDir(), b.TempDir()
		fetch := harness.Timed(func() {
			client := new(ssh.Pool).Client(ssh.Settings{Endpoint: h.endpoint})
			writer, err := multidriver.Dial(client.Host(ssh.HostSettings{Bin: h.host.Bin, DataRoot: h.host.Root})).Writer(b.Context())
			h.must(err)
			for n := range count {
				content, err := writer.Save(b.Context(), recovery.SegmentID{QueueManager: "QM1", Name: mq.ExtentName(n)}, connect.Store{})
				h.must(err)
				file, err := os.Create(filepath.Join(ours, mq.ExtentName(n)))
				h.must(err)
				_, err = io.Copy(file, content)
				h.must(errors.Join(err, file.Close(), content.Close()))
			}
			h.must(writer.Close())
		})
		var script strings.Builder
		for n := range count {
			fmt.Fprintf(&script, "get %q %q\n", filepath.Join(h.logDir, mq.ExtentName(n)), theirs)
		}
		baseline := harness.Timed(func() { h.openSSH("sftp", script.String(), "-b", "-", h.endpoint.Host) })
		h.checkExtentCount(theirs, count)
		reportAgainstBaseline(b, fetch, baseline)
	}
}

func reportAgainstBaseline(b *testing.B, mqhk, baseline time.Duration) {
	b.Helper()
	b.ReportMetric(mqhk.Seconds(), "mqhk-s")
	b.ReportMetric(baseline.Seconds(), "baseline-s")
	b.ReportMetric(mqhk.Seconds()/baseline.Seconds(), "ratio")
	b.ReportMetric(0, "ns/op")
}
