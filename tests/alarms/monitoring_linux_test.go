package alarms

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/metrics"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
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
	f := &harness.Site{T: t, Home: t.TempDir()}
	harness.Run(t, "init", "--simulator", "--estate", f.Path("estate"), "--config", f.Path("mqhk.d"))
	f.Must(os.Rename(f.Path("mqhk.d", service.SimulatorStateDirName), f.Path("state")))
	policy, err := os.ReadFile(f.Path("mqhk.d", "policy.hcl"))
	f.Must(err)
	harness.WriteFile(t, f.Path("mqhk.d", "policy.hcl"), strings.Replace(string(policy), `mode = "plan"`, `mode = "apply"`, 1))
	f.Run("sim", "fault", "ORDERS", "asp", "10000")
	f.Run("sim", "fault", "PAYMENTS", "file-system", "10000")
	a := mqhktest.NewApp()
	a.ConfigPath, a.StateDir = f.Path("mqhk.d"), f.Path("state")
	f.Must(daemon.With(t.Context(), a.Service(), service.Selection{}, func(d *daemon.Daemon) error {
		var text string
		run := func(args ...string) (rec record.Record) {
			f.Must(json.Unmarshal([]byte(f.Run(append(args, "--format", "json")...)), &rec))
			// A scrape does not wait long for the ledger, and the machine may be busy.
			f.Must(d.Status(t.Context()).Err)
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
		finished := func(rec record.Record, target, task string) float64 {
			i := slices.IndexFunc(rec.Targets, func(result record.Target) bool { return result.Name == target && result.Task == task })
			at, err := time.Parse(time.RFC3339, rec.Run.EndOf(rec.Targets[i], 0).Time)
			f.Must(err)
			return float64(at.Unix())
		}
		const (
			orders    = `{target="ORDERS",task="nightly/receivers"}`
			payments  = `{target="PAYMENTS",task="nightly/extents"}`
			structure = `{structure="APP1",target="QSG1",task="nightly/structures"}`
		)

		dryRun := run("run")
		expect("mqhk_last_success_timestamp_seconds"+orders, 0)
		expect("mqhk_cf_backup_timestamp_seconds"+structure, finished(dryRun, "QSG1", "structures")-(9*60+4)) // the age of the estate's backup
		expect(`mqhk_smds_extents_left{structure="APP1",target="QSG1",task="nightly/data-sets"}`, 254)
		usedBefore := map[string]float64{}
		for _, labels := range []string{orders, payments} {
			usedBefore[labels] = metricValue(text, "mqhk_log_filesystem_used_ratio"+labels)
		}

		apply := run("run", "--apply")
		expect("mqhk_cf_backup_timestamp_seconds"+structure, finished(apply, "QSG1", "structures"))
		for _, result := range apply.Targets {
			labels := fmt.Sprintf(`{target=%q,task="nightly/%s"}`, result.Name, result.Task)
			expect("mqhk_last_success_timestamp_seconds"+labels, finished(apply, result.Name, result.Task))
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
	f := harness.NewSite(t, "least", 1)
	harness.WriteFile(t, f.Path("mqhk.d", "scheduled.hcl"), harness.ScheduledPolicy)
	waitForStatus := func(wantStatus int, wantText string) {
		t.Helper()
		testrun.Eventually(t, func() string {
			if status, out := f.Try("status", "--fail-on", "critical"); status != wantStatus || !strings.Contains(out, wantText) {
				return fmt.Sprintf("exit status %d, want %d and %q in:\n%s", status, wantStatus, wantText, out)
			}
			return ""
		})
	}
	f.Expect(0, "no agent is running", "status")
	p := f.StartAgent("--metrics-file", f.Path("mqhk.prom"))
	waitForStatus(0, "): running, ")
	f.Expect(0, fmt.Sprintf(`"pid": %d,`, p.Process.Pid), "status", "--format", "json")

	harness.WriteFile(t, f.Path("mqhk.d", "added.hcl"), "typo {")
	f.Must(p.Process.Signal(syscall.SIGHUP))
	waitForStatus(4, "a running agent deletes nothing")
	// The monitor may have a valid configuration of its own, for example on another host.
	testrun.Eventually(t, func() string {
		var out strings.Builder
		if harness.Execute([]string{"status", "--config", f.Path("mqhk.d", "site.hcl"), "--state", f.Path("state")}, &out, &out) != 3 || !strings.Contains(out.String(), "config-invalid") {
			return out.String()
		}
		return ""
	})

	p.Stop(t)
	f.Must(os.Remove(f.Path("mqhk.d", "added.hcl")))
	waitForStatus(0, "): stopped, ")
	text, err := os.ReadFile(f.Path("mqhk.prom"))
	if err != nil || !strings.Contains(string(text), "mqhk_targets") {
		t.Errorf("the metrics file is incomplete (error %v):\n%s", err, text)
	}

	l, err := ledger.Open(t.Context(), f.Path("state", service.LedgerDirName), ledger.Options{Clock: func() time.Time { return time.Now().Add(-time.Hour) }})
	f.Must(err)
	host, err := os.Hostname()
	f.Must(err)
	f.Expect(0, "is retired", "agent", "retire", host) // it has started later, and would replace the killed one
	f.Must(errors.Join(l.Heartbeat(t.Context(), ledger.Agent{ID: "killed", Host: "mq2", PID: 7, State: ledger.AgentRunning}), l.Close()))
	waitForStatus(3, "CRITICAL agent-lost: agent 7 on mq2 ")
}

// A scheduled run that fails before it is claimed still shows in "mqhk status".
func TestStatusShowsEarlyFailure(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	f := harness.NewSite(t, "least", 1)
	harness.WriteFile(t, f.Path("mqhk.d", "scheduled.hcl"), harness.ScheduledPolicy)
	a := mqhktest.NewApp()
	a.ConfigPath, a.StateDir = f.Path("mqhk.d"), f.Path("state")
	f.Must(daemon.With(t.Context(), a.Service(), service.Selection{}, func(d *daemon.Daemon) error {
		ctx, cancel := context.WithTimeoutCause(t.Context(), 0, errors.New("too slow"))
		defer cancel()
		if _, err := d.Run(ctx, daemon.ScheduledRun{Task: &d.Tasks()[0], Target: d.Tasks()[0].Targets[0], Key: "tonight"}); err == nil {
			t.Error("the run succeeded")
		}
		return nil
	}))
	f.Expect(3, "receivers: too slow", "status", "--fail-on", "critical")
}
