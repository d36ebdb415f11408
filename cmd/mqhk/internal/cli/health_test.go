package cli

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/monitor/metrics"
	"github.com/mqhk/mqhk/agent/monitor/notify"
	"github.com/mqhk/mqhk/agent/monitor/web"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/archive"
)

const healthSite = `
queue_manager "QM1" {
  platform = "multiplatforms"
  connection "local" {}
}
policy "nightly" {
  schedule { cron = "0 2 * * *" }
  task "archive" "logs" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
  }
}
notify "chat" {
  kind = "webhook"
  url  = %q
}
`

// resultFeed is a daemon whose results the test supplies.
type resultFeed struct {
	*daemon.Daemon
	send func(daemon.Result)
}

func (f *resultFeed) OnResult(send func(daemon.Result)) { f.send = send }

func TestHealthIsTheSameEverywhere(t *testing.T) {
	disk := finding.New(finding.DiskFilling, "the file system is filling")
	var unmet record.Target
	unmet.Recovery.Guarantee.Restart, unmet.Recovery.Readiness.Restart.State = "immediate", "restore-first"
	for name, test := range map[string]struct {
		target record.Target
		want   monitor.State
	}{
		"ok":              {record.Target{}, monitor.OK},
		"filling disk":    {record.Target{Findings: []finding.Finding{disk}}, monitor.Warning},
		"full disk":       {record.Target{Findings: []finding.Finding{disk.WithSeverity(finding.Critical)}}, monitor.Critical},
		"missing data":    {record.Target{Unanswered: []string{"DISPLAY QMSTATUS"}}, monitor.Warning},
		"unmet guarantee": {unmet, monitor.Critical},
	} {
		t.Run(name, func(t *testing.T) {
			target, now := test.target, time.Now().Format(time.RFC3339)
			target.Name, target.Platform, target.Policy, target.Task = "QM1", "multiplatforms", "nightly", "logs"
			checkHealth(t, test.want, record.Record{
				Schema: record.Schema, DryRun: true, Targets: []record.Target{target},
				Run: record.Run{ID: "run-1", Mode: "plan", Outcome: "planned", Started: now, Finished: now},
			})
		})
	}
}

// checkHealth records a run on QM1, and checks that everything shows the wanted state.
func checkHealth(t *testing.T, want monitor.State, rec record.Record) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	contains := func(name, got, part string) {
		t.Helper()
		if !strings.Contains(got, part) {
			t.Errorf("%s: want %q in:\n%s", name, part, got)
		}
	}
	messages := make(chan string, 10)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		messages <- string(body)
	}))
	defer hook.Close()
	ctx := t.Context()
	svc := &service.Service{
		ConfigPath: t.TempDir(), StateDir: filepath.Join(t.TempDir(), "state"), Log: slog.New(slog.DiscardHandler),
		Builtins: service.Builtins{archive.Name: {Plugin: archive.Plugin{Version: "test"}}},
	}
	check(os.WriteFile(filepath.Join(svc.ConfigPath, "site.hcl"), fmt.Appendf(nil, healthSite, hook.URL), 0o600))
	check(daemon.With(ctx, svc, service.Selection{}, func(d *daemon.Daemon) error {
		check(d.Ledger().BeginRun(ctx, rec))
		check(d.Ledger().FinishRun(ctx, rec))
		for path, format := range map[string]string{"/api/v1/targets/QM1": `"health":%q`, "/metrics": "mqhk_targets{health=%q} 1"} {
			w := httptest.NewRecorder()
			web.NewHandler(ctx, d, metrics.Handler(d)).ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
			contains(path, strings.ReplaceAll(w.Body.String(), `": `, `":`), fmt.Sprintf(format, want))
		}
		tasks, err := daemon.Tasks(d.Policies(), []mq.Target{d.Config().Targets[0].Target})
		check(err)
		feed := &resultFeed{Daemon: d}
		defer notify.Start(ctx, feed, svc.Log)() // stopping delivers the pending messages
		feed.send(daemon.Result{Scheduled: daemon.ScheduledRun{Task: tasks[0]}, Record: rec})
		return nil
	}))
	if notified := len(messages) > 0 && strings.Contains(<-messages, "CRITICAL"); notified != (want == monitor.Critical) {
		t.Errorf("notified: %t", notified)
	}

	var text strings.Builder
	check(report.Write(&text, rec, report.Options{Format: report.Text}))
	for _, limit := range []monitor.State{monitor.Warning, monitor.Critical} {
		threshold, err := service.ParseThreshold(string(limit))
		check(err)
		status, err := svc.Status(ctx, service.Selection{}, service.StatusLimits{FailOn: threshold})
		check(err)
		for command, failed := range map[string]bool{
			"plan":   planExitError(rec, planOptions{failOn: string(limit)}) != nil,
			"run":    runExitError(rec, string(limit)) != nil,
			"status": len(status.Reasons) > 0,
		} {
			if failed != (want.Compare(limit) <= 0) {
				t.Errorf("%s --fail-on %s: failed is %t", command, limit, failed)
			}
		}
		if strings.Contains(text.String(), strings.ToUpper(string(limit))) != (want == limit) {
			t.Errorf("the report does not show the state %s:\n%s", want, &text)
		}
	}
}
