package commands

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// childPIDs returns the child processes of all threads of pid. See proc_pid_task(5).
func childPIDs(t *testing.T, pid int) string {
	t.Helper()
	lists, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	if err != nil {
		t.Fatal(err)
	}
	var all string
	for _, list := range lists {
		children, _ := os.ReadFile(list) // the thread may be gone
		all += string(children)
	}
	return all
}

// An agent that was down catches up on its three missed runs with a single run, which
// starts a real plugin process. Afterwards no plugin is running and the estate is
// unlocked. SIGTERM stops the agent cleanly and leaves no temporary files.
func TestAgentCatchesUpAndStops(t *testing.T) {
	// The next run is due about half an hour from now; see NewAgentDir.
	earliest := time.Now().Add(29 * time.Minute)
	home := harness.NewAgentDir(t)
	latest := time.Now().Add(30 * time.Minute)
	daemon := harness.StartAgents(t, home, 1)[0]
	next, _ := daemon.WaitForLog(t, "task scheduled")["next_utc"].(string)
	if at, err := time.Parse(time.RFC3339, next); err != nil || at.Before(earliest) || at.After(latest) {
		t.Errorf("next run at %q (parse error: %v), want one in about 30 minutes", next, err)
	}
	daemon.WaitForLog(t, "agent started")
	record := daemon.WaitForLog(t, "run completed", "run failed")
	for key, want := range map[string]string{"msg": "run completed", "policy": "nightly", "target": "ORDERS", "task": "receivers", "plugin": "journal", "mode": "plan", "outcome": "planned"} {
		if record[key] != want {
			t.Errorf("%s=%v, want %s", key, record[key], want)
		}
	}
	if record["late"] == nil {
		t.Errorf("the run is not logged as late: %v", record)
	}
	testrun.Until(t, "the child processes have ended", func() bool { return childPIDs(t, daemon.Process.Pid) == "" })
	var out bytes.Buffer
	if code := harness.Execute([]string{"sim", "advance", "1m", "--estate", filepath.Join(home, "estate")}, &out, &out); code != 0 || strings.Contains(out.String(), "waiting") {
		t.Errorf("the estate is still locked between runs: exit %d: %s", code, &out)
	}
	daemon.Stop(t)
	if left, err := os.ReadDir(filepath.Join(home, "tmp")); err != nil || len(left) > 0 {
		t.Errorf("temporary files left behind: %v, %v", left, err)
	}
}

// Two agents start together on one ledger, and only one performs the missed run. The test
// counts only completed runs, because the other agent logs no skipped run if it reads the
// ledger after the run has ended.
func TestTwoAgentsCatchUpOnce(t *testing.T) {
	home := harness.NewAgentDir(t)
	agents := harness.StartAgents(t, home, 2)
	count := map[any]int{}
	countNextMessage := func() { count[agents[0].WaitForLog(t, "agent started", "run completed", "agent stopped")["msg"]]++ }
	for count["agent started"] < 2 || count["run completed"] == 0 {
		countNextMessage()
	}
	for _, daemon := range agents {
		if err := daemon.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
	}
	for count["agent stopped"] < 2 {
		countNextMessage()
	}
	for _, daemon := range agents {
		if err := daemon.Wait(); err != nil {
			t.Errorf("exit after SIGTERM: %v", err)
		}
	}
	if n := count["run completed"]; n != 1 {
		t.Errorf("%d agents performed the missed run, want 1", n)
	}
	l, err := ledger.OpenReadOnly(context.Background(), filepath.Join(home, "state", service.LedgerDirName), ledger.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	runs, err := l.ScheduledRuns(t.Context(), "ORDERS", "nightly/receivers", 1)
	if err != nil || len(runs) != 1 || runs[0].Attempts != 1 || runs[0].State != ledger.StateDone {
		t.Errorf("scheduled runs in the ledger: %+v, %v; want one, done at the first attempt", runs, err)
	}
}

// After mqhk init --simulator, the agent needs no flags and performs dry runs. Changing
// one word of the policy makes it delete.
func TestAgentAfterInit(t *testing.T) {
	testrun.Integration(t)
	home := t.TempDir()
	config := filepath.Join(home, "mqhk.d")
	var out bytes.Buffer
	if code := harness.Execute([]string{"init", "--simulator", "--config", config, "--estate", filepath.Join(home, "estate")}, &out, &out); code != 0 {
		t.Fatalf("init: %d: %s", code, &out)
	}
	if err := os.Mkdir(filepath.Join(home, "tmp"), 0o700); err != nil {
		t.Fatal(err)
	}
	policyFile := filepath.Join(config, "policy.hcl")
	editPolicy := func(pattern, replacement string) {
		policy, err := os.ReadFile(policyFile)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(policyFile, regexp.MustCompile(pattern).ReplaceAll(policy, []byte(replacement)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	// The agent catches up only on a recent run, so move the schedule to an hour ago.
	editPolicy(`"0 4 `, time.Now().UTC().Add(-time.Hour).Format(`"04 15 `))
	editPolicy(`timezone = ".*"`, `timezone = "UTC"`)
	// runAgent records that a task last ran days ago, so that the agent runs it at once,
	// and returns the log record of that run.
	runAgent := func(target, task string) map[string]any {
		last := time.Now().UTC().Add(-72 * time.Hour).Truncate(time.Minute)
		dir := filepath.Join(config, service.SimulatorStateDirName, service.LedgerDirName)
		l, err := ledger.Open(t.Context(), dir, ledger.Options{Clock: func() time.Time { return last }})
		if err != nil {
			t.Fatal(err)
		}
		earlier := ledger.ScheduledRun{Target: target, Task: "nightly/" + task, Policy: "nightly", Key: last.Format(time.RFC3339)}
		if err := errors.Join(harness.RecordScheduledRun(t.Context(), l, earlier), l.Close()); err != nil {
			t.Fatal(err)
		}
		daemon := harness.StartAgentsWithFlags(t, home, 1)[0]
		defer daemon.Stop(t)
		for { // other tasks may be due too
			if record := daemon.WaitForLog(t, "run completed", "run failed"); record["task"] == task {
				return record
			}
		}
	}
	receivers := func() int {
		t.Helper()
		files, err := filepath.Glob(filepath.Join(home, "estate", "systems", "*", "QSYS.LIB", "QMORDERS.LIB", "AMQA0*"))
		if err != nil || len(files) == 0 {
			t.Fatalf("no receivers: %v", err)
		}
		return len(files)
	}

	before := receivers()
	if record := runAgent("ORDERS", "receivers"); record["mode"] != "plan" || record["outcome"] != "planned" || receivers() != before {
		t.Errorf("%d of %d receivers remain after the dry run %v", receivers(), before, record)
	}

	editPolicy(`mode = "plan"`, `mode = "apply"`)
	// The first run on a target is always a dry run.
	if code := harness.Execute([]string{"run", "--config", config, "--target", "PAYMENTS"}, &out, &out); code != 0 {
		t.Fatalf("run: %d: %s", code, &out)
	}
	oldest := filepath.Join(home, "estate", "systems", "*", "var", "mqm", "log", "PAYMENTS", "active", "S0000000.LOG")
	existed, _ := filepath.Glob(oldest)
	record := runAgent("PAYMENTS", "extents")
	if remains, _ := filepath.Glob(oldest); record["mode"] != "apply" || len(existed) != 1 || len(remains) != 0 {
		t.Errorf("the oldest extent was %q and is %q after the run %v", existed, remains, record)
	}
}
