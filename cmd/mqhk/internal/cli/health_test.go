package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/metrics"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/notify"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/agent/web"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

const healthRunID = "20260528T000001.114Z-3fa2b1"

const healthSite = `
queue_manager "QM1" {
  platform = "multiplatforms"
  connection "local" {}
}
policy "nightly" {
  mode = "apply"

  recovery_window = "0s"
  schedule {
    cron = "0 2 * * *"
  }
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

// recordScheduledRun records that an agent has completed a run.
func recordScheduledRun(ctx context.Context, l *ledger.Ledger, r ledger.ScheduledRun) error {
	r.Holder, r.TTL = "test", time.Minute
	lease, err := l.Claim(ctx, r)
	if err != nil {
		return err
	}
	return lease.Release(ctx, record.Planned)
}

var allReady = record.Readiness{
	Restart:       record.Scenario{State: "immediate"},
	MediaRecovery: record.Scenario{State: "immediate"},
	StartupDamage: record.Scenario{State: "immediate"},
}

// healthCase is the history of the task nightly/logs on QM1, and the health that follows from it.
type healthCase struct {
	result record.Target // of an apply
	age    time.Duration // of the ledger's entries
	// after adds to the ledger. The report of the apply cannot show that.
	after func(*ledger.Ledger, record.Record) error
	state monitor.State
	code  finding.Code
}

func TestHealthIsTheSameEverywhere(t *testing.T) {
	ctx := t.Context()
	disk := finding.New(finding.DiskFilling, "the file system is filling")
	full, failed := record.Target{Findings: []finding.Finding{disk.WithUsage(100)}}, record.Target{Error: "no route to host"}
	var unmet record.Target
	unmet.Recovery.Guarantee.Restart, unmet.Recovery.Readiness.Restart.State = "immediate", "restore-first"
	claim := ledger.ScheduledRun{Target: "QM1", Task: "nightly/logs", Key: "tonight", Holder: "killed", TTL: time.Minute}
	scheduled := func(l *ledger.Ledger, _ record.Record) error { return recordScheduledRun(ctx, l, claim) }
	killed := func(l *ledger.Ledger, _ record.Record) error {
		_, err := l.Claim(ctx, claim)
		return err
	}
	alarm := func(l *ledger.Ledger, _ record.Record) error {
		return l.ReplaceAlarms(ctx, nil, []ledger.Alarm{{Command: "archive verify", Target: "QM1", Error: "damaged"}})
	}
	nothing := func(*ledger.Ledger, record.Record) error { return nil }
	then := func(mode string, ending record.Ending) func(*ledger.Ledger, record.Record) error {
		return func(l *ledger.Ledger, rec record.Record) error {
			rec.DryRun, rec.Run.ID, rec.Run.Mode = mode == "plan", "run-2", mode
			rec.Targets = []record.Target{{Name: "QM1", Policy: "nightly", Task: "logs"}}
			rec.Targets[0].End(ending)
			rec.Conclude()
			rec.Targets[0].Recovery.Readiness = allReady
			return errors.Join(l.BeginRun(ctx, rec), l.FinishRun(ctx, rec))
		}
	}
	for name, test := range map[string]healthCase{
		"ok":              {state: monitor.OK},
		"filling disk":    {result: record.Target{Findings: []finding.Finding{disk}}, state: monitor.Warning, code: finding.DiskFilling},
		"full disk":       {result: full, state: monitor.Critical, code: finding.DiskFilling},
		"missing data":    {result: record.Target{Unanswered: []string{"DISPLAY QMSTATUS"}}, state: monitor.Warning, code: finding.NotChecked},
		"unmet guarantee": {result: unmet, state: monitor.Critical, code: finding.GuaranteeViolated},
		"failed task":     {result: failed, state: monitor.Critical, code: finding.TaskFailed},
		"failed action":   {result: record.Target{Actions: []record.Action{{Kind: "delete", Outcome: "failed"}}}, state: monitor.Critical, code: finding.ActionFailed},
		"on schedule":     {age: time.Hour, after: scheduled, state: monitor.OK},
		"overdue":         {age: 27 * time.Hour, after: scheduled, state: monitor.Critical, code: finding.RunOverdue},
		"no agent":        {age: 27 * time.Hour, after: nothing, state: monitor.Warning, code: finding.NoEvidence},
		"killed run":      {age: time.Hour, after: killed, state: monitor.Critical, code: finding.TaskFailed},
		"failed verify":   {after: alarm, state: monitor.Critical, code: finding.TaskFailed},
		"later apply":     {result: failed, after: then("apply", record.Ending{}), state: monitor.OK},
		"later dry run":   {result: failed, after: then("plan", record.Ending{}), state: monitor.OK},
		"needs an apply":  {result: record.Target{Error: "timeout", Failure: record.FailedOther}, after: then("plan", record.Ending{}), state: monitor.Critical, code: finding.TaskFailed},
		"later interrupt": {result: full, after: then("apply", record.Ending{CutShortBy: record.BySignal, Error: "interrupted"}), state: monitor.Critical, code: finding.DiskFilling},
	} {
		t.Run(name, test.check)
	}
}

func (c healthCase) check(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	shows := func(name, got, stateFormat string) {
		t.Helper()
		if state := fmt.Sprintf(stateFormat, c.state); !regexp.MustCompile("(?i)"+state).MatchString(got) || !strings.Contains(got, string(c.code)) {
			t.Errorf("%s: want %s and %q in:\n%s", name, state, c.code, got)
		}
	}
	messages := make(chan string, 10)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		messages <- string(body)
	}))
	defer hook.Close()
	a, ctx, at := newTestApp(), t.Context(), time.Now().Add(-c.age)
	a.ConfigPath, a.StateDir = t.TempDir(), t.TempDir()
	must(os.WriteFile(filepath.Join(a.ConfigPath, "site.hcl"), fmt.Appendf(nil, healthSite, hook.URL), 0o600))
	command := func(args ...string) (int, string) {
		var out strings.Builder
		code := execute(append(args, "--config", a.ConfigPath, "--state", a.StateDir), &out, &out)
		return code, out.String()
	}

	c.result.Name, c.result.Platform, c.result.Policy, c.result.Task = "QM1", "multiplatforms", "nightly", "logs"
	c.result.Recovery.Readiness = cmp.Or(c.result.Recovery.Readiness, allReady)
	rec := record.Record{Schema: record.Schema, Targets: []record.Target{c.result}, Run: record.Run{
		ID: healthRunID, Mode: "apply", Outcome: record.Done, Started: at.Format(time.RFC3339), Finished: at.Format(time.RFC3339),
	}}
	l, err := ledger.Open(ctx, filepath.Join(a.StateDir, service.LedgerDirName), ledger.Options{Clock: func() time.Time { return at }})
	must(err)
	defer l.Close()
	must(l.UpdateWatch(ctx, "QM1", func(w *record.Watch) {
		*w = record.Watch{Target: "QM1", At: at, Disks: disk.List{disk.Disk{Name: "/var/mqm/log"}.As(disk.Log)}}
	}))
	must(errors.Join(l.BeginRun(ctx, rec), l.FinishRun(ctx, rec)))
	if c.after != nil {
		must(c.after(l, rec))
	} else {
		_, text := command("history", healthRunID, "--format", "json")
		shows("report", text, `"state": %q`)
	}

	must(daemon.With(ctx, a.Service(), service.Selection{}, func(d *daemon.Daemon) error {
		for path, format := range map[string]string{"/targets/QM1": `</h1> <span[^>]*>%s<`, "/api/v1/fleet": `%q: 1`, "/metrics": "mqhk_targets{state=%q} 1"} {
			w := httptest.NewRecorder()
			web.NewHandler(ctx, d, metrics.Handler(d)).ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
			shows(path, w.Body.String(), format)
		}
		notify.Start(ctx, d, d.Log)() // stopping delivers the pending messages
		return nil
	}))
	if close(messages); len(messages) > 0 || c.state.Compare(monitor.Warning) <= 0 {
		shows("notification", testrun.Receive(t, messages), `"title":"mqhk: (\d+ )?%s\b`)
	}
	code, text := command("status", "--format", "nagios")
	shows("nagios", text, `^MQHK %s: `)
	if code != nagiosExitCodes[c.state] {
		t.Errorf("status --format nagios exits with %d", code)
	}
	for _, limit := range []monitor.State{monitor.Warning, monitor.Critical} {
		code, text := command("status", "--fail-on", string(limit))
		shows("status", text, `QM1 +%s `)
		fails := map[string]bool{"status": code != 0}
		if c.after == nil {
			fails["plan"], fails["run"] = planExitError(rec, planOptions{failOn: string(limit)}) != nil, runExitCode(rec, monitor.Threshold(limit)) != 0
		}
		for name, failed := range fails {
			if failed != (c.state.Compare(limit) <= 0) {
				t.Errorf("%s --fail-on %s: failed is %t", name, limit, failed)
			}
		}
	}
}
