package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor/metrics"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// metricValue returns the value of a series in Prometheus text, or NaN if it is absent.
func metricValue(text, series string) float64 {
	_, rest, _ := strings.Cut(text, "\n"+series+" ")
	number, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(number, 64)
	if err != nil {
		return math.NaN()
	}
	return value
}

// The metrics agree with the reports of runs on all three simulated platforms.
func TestMetricsOfSimulatedRuns(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	f := &fixture{t: t, home: t.TempDir()}
	mqhk(t, "init", "--simulator", "--estate", f.path("estate"), "--config", f.path("mqhk.d"))
	f.must(os.Rename(f.path("mqhk.d", service.SimulatorStateDirName), f.path("state")))
	policy, err := os.ReadFile(f.path("mqhk.d", "policy.hcl"))
	f.must(err)
	writeFile(t, f.path("mqhk.d", "policy.hcl"), strings.Replace(string(policy), `mode = "plan"`, `mode = "apply"`, 1))
	f.mqhk("sim", "fault", "ORDERS", "asp", "10000")
	f.mqhk("sim", "fault", "PAYMENTS", "file-system", "10000")
	a := newTestApp()
	a.ConfigPath, a.StateDir = f.path("mqhk.d"), f.path("state")
	f.must(daemon.With(t.Context(), a.Service(), service.Selection{}, func(d *daemon.Daemon) error {
		var text string
		run := func(args ...string) (rec record.Record) {
			f.must(json.Unmarshal([]byte(f.mqhk(append(args, "--format", "json")...)), &rec))
			// A scrape does not wait long for the ledger, and the machine may be busy.
			f.must(d.Status(t.Context()).Err)
			response := httptest.NewRecorder()
			metrics.Handler(d).ServeHTTP(response, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil))
			text = response.Body.String()
			return rec
		}
		expect := func(series string, want float64) {
			t.Helper()
			if got := metricValue(text, series); got != want {
				t.Errorf("%s is %v, want %v", series, got, want)
			}
		}
		finished := func(rec record.Record) float64 {
			at, err := time.Parse(time.RFC3339, rec.Run.Finished)
			f.must(err)
			return float64(at.Unix())
		}
		const (
			orders    = `{target="ORDERS",task="nightly/receivers"}`
			payments  = `{target="PAYMENTS",task="nightly/extents"}`
			structure = `{structure="APP1",target="QSG1",task="nightly/structures"}`
		)

		dryRun := run("run")
		expect("mqhk_last_success_timestamp_seconds"+orders, 0)
		expect("mqhk_cf_backup_timestamp_seconds"+structure, finished(dryRun)-(9*60+4)) // the age of the estate's backup
		expect(`mqhk_smds_extents_left{structure="APP1",target="QSG1",task="nightly/data-sets"}`, 254)
		usedBefore := map[string]float64{}
		for _, labels := range []string{orders, payments} {
			usedBefore[labels] = metricValue(text, "mqhk_log_filesystem_used_ratio"+labels)
		}

		apply := run("run", "--apply")
		expect("mqhk_cf_backup_timestamp_seconds"+structure, finished(apply))
		for _, result := range apply.Targets {
			labels := fmt.Sprintf(`{target=%q,task="nightly/%s"}`, result.Name, result.Task)
			expect("mqhk_last_success_timestamp_seconds"+labels, finished(apply))
			if before, ok := usedBefore[labels]; ok {
				expect("mqhk_freed_bytes_total"+labels, float64(result.ReadBack.BytesFreed))
				expect("mqhk_log_size_bytes"+labels, float64(result.ReadBack.Bytes))
				if after := metricValue(text, "mqhk_log_filesystem_used_ratio"+labels); !(0 < after && after < before && before < 1) {
					t.Errorf("%s: freeing %d bytes changed the used ratio from %v to %v", labels, result.ReadBack.BytesFreed, before, after)
				}
			}
		}
		return nil
	}))
}

// "mqhk status" follows an agent through a failed reload and its stop.
func TestStatusShowsAgent(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	f := newFixture(t, "least", 1)
	writeFile(t, f.path("mqhk.d", "scheduled.hcl"), scheduledPolicy)
	waitForStatus := func(wantStatus int, wantText string) {
		t.Helper()
		eventually(t, time.Minute, func() string {
			if status, out := f.tryMqhk("status", "--fail-on", "critical"); status != wantStatus || !strings.Contains(out, wantText) {
				return fmt.Sprintf("exit status %d, want %d and %q in:\n%s", status, wantStatus, wantText, out)
			}
			return ""
		})
	}
	f.expect(0, "no agent is running", "status")
	p := f.startAgent("--metrics-file", f.path("mqhk.prom"))
	waitForStatus(0, "): running, ")
	f.expect(0, fmt.Sprintf(`"pid": %d,`, p.Process.Pid), "status", "--format", "json")

	writeFile(t, f.path("mqhk.d", "added.hcl"), "typo {")
	f.must(p.Process.Signal(syscall.SIGHUP))
	waitForStatus(4, "a running agent deletes nothing")
	// The monitor may have a valid configuration of its own, for example on another host.
	eventually(t, time.Minute, func() string {
		var out strings.Builder
		if execute([]string{"status", "--config", f.path("mqhk.d", "site.hcl"), "--state", f.path("state")}, &out, &out) != 3 || !strings.Contains(out.String(), "config-invalid") {
			return out.String()
		}
		return ""
	})

	p.stop(t)
	f.must(os.Remove(f.path("mqhk.d", "added.hcl")))
	waitForStatus(0, "): stopped, ")
	text, err := os.ReadFile(f.path("mqhk.prom"))
	if err != nil || !strings.Contains(string(text), "mqhk_targets") {
		t.Errorf("the metrics file is incomplete (error %v):\n%s", err, text)
	}

	l, err := ledger.Open(t.Context(), f.path("state", service.LedgerDirName), ledger.Options{Clock: func() time.Time { return time.Now().Add(-time.Hour) }})
	f.must(err)
	f.must(errors.Join(l.Heartbeat(t.Context(), ledger.Agent{ID: "killed", Host: "mq2", PID: 7, State: ledger.AgentRunning}), l.Close()))
	waitForStatus(3, "CRITICAL agent-lost: agent 7 on mq2 ")
}

// A scheduled run that fails before it is claimed still shows in "mqhk status".
func TestStatusShowsEarlyFailure(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	f := newFixture(t, "least", 1)
	writeFile(t, f.path("mqhk.d", "scheduled.hcl"), scheduledPolicy)
	a := newTestApp()
	a.ConfigPath, a.StateDir = f.path("mqhk.d"), f.path("state")
	f.must(daemon.With(t.Context(), a.Service(), service.Selection{}, func(d *daemon.Daemon) error {
		ctx, cancel := context.WithTimeoutCause(t.Context(), 0, errors.New("too slow"))
		defer cancel()
		if _, err := d.Run(ctx, daemon.ScheduledRun{Task: &d.Tasks()[0], Target: d.Tasks()[0].Targets[0], Key: "tonight"}); err == nil {
			t.Error("the run succeeded")
		}
		return nil
	}))
	f.expect(3, "aborted: too slow", "status", "--fail-on", "critical")
}
