package commands

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/policies"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// A scheduled run uses the configuration files as they are when it starts, and deletes
// nothing if they are invalid at that time.
func TestAgentRunsUseCurrentConfiguration(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	f := harness.NewSite(t, "least", 1)
	file, added := f.Path("policy.hcl"), f.Path("mqhk.d", "added.hcl")
	harness.WriteFile(t, file, harness.ScheduledPolicy)
	a := mqhktest.NewApp()
	a.ConfigPath, a.StateDir = f.Path("mqhk.d"), f.Path("state")
	whilePlanning := func() {}
	a.Log = slog.New(slog.NewTextHandler(new(strings.Builder), &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: func(_ []string, attr slog.Attr) slog.Attr {
		if attr.Equal(slog.String(slog.MessageKey, "planning")) {
			whilePlanning()
		}
		return attr
	}}))
	f.Must(daemon.With(t.Context(), a.Service(), service.Selection{Policies: []string{file}}, func(d *daemon.Daemon) error {
		before, task := len(f.Receivers()), d.Tasks()[0] // task is the scheduler's copy
		runTask := func(scenario string, wantDeletes, wantSuspended bool) {
			t.Helper()
			record, err := d.Run(t.Context(), daemon.ScheduledRun{Task: &task, Target: task.Targets[0], Key: scenario})
			f.Must(err)
			findings := record.Targets[0].Findings
			suspended := slices.ContainsFunc(findings, func(f finding.Finding) bool { return f.Code == finding.RunStopped })
			if after := len(f.Receivers()); suspended != wantSuspended || (after < before) != wantDeletes {
				t.Fatalf("%s: %d of %d receivers left; findings: %v", scenario, after, before, findings)
			}
		}

		harness.WriteFile(t, added, "typo {")
		runTask("invalid file added", false, true)

		f.Must(os.Remove(added))
		harness.WriteFile(t, file, strings.Replace(harness.ScheduledPolicy, `"apply"`, `"plan"`, 1))
		d.Reload(t.Context())
		runTask("mode changed to plan", false, false)

		harness.WriteFile(t, file, harness.ScheduledPolicy)
		d.Reload(t.Context())
		task.Settings.Mode = policies.Plan
		runTask("due before the mode changed to apply", false, false)

		task.Settings.Mode = policies.Apply
		harness.WriteFile(t, file, strings.Replace(harness.ScheduledPolicy, "schedule {", "schedule {\nblackout {\nfrom = \"1990-01-01\"\nto = \"2999-01-01\"\n}", 1))
		d.Reload(t.Context())
		dueBeforeWindow := daemon.ScheduledRun{Task: &task, Target: task.Targets[0], Key: "retry", At: time.Date(1988, time.February, 29, 2, 0, 0, 0, time.UTC)}
		if _, err := d.Run(t.Context(), dueBeforeWindow); err == nil || !strings.Contains(err.Error(), "blackout") {
			t.Fatalf("a retry in a new blackout returned %v", err)
		}

		harness.WriteFile(t, file, harness.ScheduledPolicy)
		d.Reload(t.Context())
		whilePlanning = func() {
			harness.WriteFile(t, added, "typo {")
			d.Reload(t.Context())
		}
		runTask("invalid file added during the run", true, false)
		if d.ConfigError() == nil {
			t.Error("the configuration was not reloaded during the run")
		}
		return nil
	}))
}

// The agent process reloads on SIGHUP and when a file changes, and tells systemd.
func TestAgentReloads(t *testing.T) {
	testrun.Integration(t)
	socket := fmt.Sprintf("@mqhk-test-%d", os.Getpid()) // abstract, as systemd's may be
	systemd, err := net.ListenPacket("unixgram", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	f := harness.NewSite(t, "least", 1)
	expectNotification := func(want string) {
		t.Helper()
		f.Must(systemd.SetDeadline(time.Now().Add(time.Minute)))
		buf := make([]byte, 200)
		if n, _, err := systemd.ReadFrom(buf); err != nil || string(buf[:n]) != want {
			t.Fatalf("systemd received %q (error %v), want %q", buf[:n], err, want)
		}
	}
	const reloaded, failed = "configuration reloaded", "configuration reload failed; the previous schedules continue with deletions suspended"
	file := f.Path("mqhk.d", "scheduled.hcl")
	harness.WriteFile(t, file, harness.ScheduledPolicy)
	p := f.StartAgent()
	p.WaitForLog(t, "agent started")
	expectNotification("READY=1")

	f.Must(p.Process.Signal(syscall.SIGHUP))
	p.WaitForLog(t, reloaded)
	expectNotification("STATUS=")

	harness.WriteFile(t, file, strings.Replace(harness.ScheduledPolicy, "strategy", "stratgy", 1))
	if record := p.WaitForLog(t, failed); !strings.Contains(record["err"].(string), "scheduled.hcl:") {
		t.Errorf("the error does not name the file: %v", record)
	}
	expectNotification("STATUS=The configuration is invalid; deletions are suspended")

	harness.WriteFile(t, file, strings.Replace(harness.ScheduledPolicy, "0 2 29", "0 3 29", 1))
	if record := p.WaitForLog(t, "task scheduled"); record["cron"] != "0 3 29 2 *" {
		t.Errorf("the new schedule is not in use: %v", record)
	}
	expectNotification("STATUS=")

	// A file that the configuration names counts too.
	key := f.Path("mqhk.d", "offsite.key")
	oldKey := newKey(t)
	harness.WriteFile(t, key, oldKey)
	harness.WriteFile(t, f.Path("mqhk.d", "offsite.hcl"), "store \"offsite\" {\n kind = \"directory\"\n path = \"../offsite\"\n encryption_identity = file(\"offsite.key\")\n}\n")
	expectNotification("STATUS=")
	harness.WriteFile(t, key, newKey(t))
	expectNotification("STATUS=The configuration is invalid; deletions are suspended")
	harness.WriteFile(t, key, newKey(t)+oldKey)
	expectNotification("STATUS=")
	p.Stop(t)
}

func newKey(t *testing.T) string {
	t.Helper()
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	return identity.String() + "\n"
}
