package cli

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// agentConfig is a configuration with an hourly task. The %d stands for the minute of the
// hour at which the task runs.
const agentConfig = `queue_manager "ORDERS" {
  platform = "ibmi"
  connection "sim" {
    estate = "../estate"
  }
}
policy "nightly" {
  schedule {
    cron     = "%d * * * *"
    timezone = "UTC"
  }
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
  }
}
`

// newAgentDir creates a directory with an estate (simulated systems), a configuration
// with an hourly schedule, and a ledger. The most recent scheduled run was due half an
// hour ago. The ledger's newest entry is three hours older than that, so an agent that
// starts finds three missed runs.
func newAgentDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	lastDue := time.Now().UTC().Truncate(time.Minute).Add(-30 * time.Minute)
	var out bytes.Buffer
	if code := execute([]string{"sim", "init", "ORDERS", "--estate", filepath.Join(dir, "estate"), "--no-sync"}, &out, &out); code != 0 {
		t.Fatalf("sim init: %d: %s", code, &out)
	}
	for _, subdir := range []string{"mqhk.d", "tmp"} {
		if err := os.Mkdir(filepath.Join(dir, subdir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "mqhk.d", "site.hcl"), fmt.Appendf(nil, agentConfig, lastDue.Minute()), 0o600); err != nil {
		t.Fatal(err)
	}
	lastRecorded := lastDue.Add(-3 * time.Hour)
	l, err := ledger.Open(t.Context(), filepath.Join(dir, "state", service.LedgerDirName), ledger.Options{Clock: func() time.Time { return lastRecorded }})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	earlier := ledger.ScheduledRun{Target: "ORDERS", Task: "nightly/receivers", Policy: "nightly", Key: lastRecorded.Format(time.RFC3339)}
	if err := recordScheduledRun(t.Context(), l, earlier); err != nil {
		t.Fatal(err)
	}
	return dir
}

// agentProcess is mqhk agent running in a child process.
type agentProcess struct {
	*exec.Cmd
	log *bufio.Scanner
}

// startAgents starts n agents in the directory home. They share one log stream, so
// waitForLog on any of them sees the records of all.
func startAgents(t *testing.T, home string, n int) []*agentProcess {
	t.Helper()
	return startAgentsWithFlags(t, home, n, "--state", filepath.Join(home, "state"))
}

func startAgentsWithFlags(t *testing.T, home string, n int, flags ...string) []*agentProcess {
	t.Helper()
	stderr, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	t.Cleanup(func() { _ = stderr.Close() })
	log := bufio.NewScanner(stderr)
	var agents []*agentProcess
	for range n {
		cmd := exec.Command(os.Args[0], append([]string{"agent", "--log-format", "json"}, flags...)...)
		cmd.Dir, cmd.Stderr = home, w
		cmd.Env = append(os.Environ(), envRunAsMqhk+"=1", "TMPDIR="+filepath.Join(home, "tmp"))
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		watchdog := time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() })
		t.Cleanup(func() {
			watchdog.Stop()
			_ = cmd.Process.Kill() // normally it has already exited
		})
		agents = append(agents, &agentProcess{cmd, log})
	}
	return agents
}

// waitForLog returns the next log record that has one of the messages.
func (p *agentProcess) waitForLog(t *testing.T, messages ...string) map[string]any {
	t.Helper()
	var seen []string
	for p.log.Scan() {
		record := map[string]any{}
		if err := json.Unmarshal(p.log.Bytes(), &record); err != nil {
			t.Fatalf("%v in %s", err, p.log.Text())
		}
		for _, message := range messages {
			if record["msg"] == message {
				return record
			}
		}
		seen = append(seen, p.log.Text())
	}
	t.Fatalf("the agent exited without logging %q:\n%s", messages, strings.Join(seen, "\n"))
	return nil
}

// stop sends SIGTERM, as systemd does, and checks that the agent exits with status 0.
func (p *agentProcess) stop(t *testing.T) {
	t.Helper()
	if err := p.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	p.waitForLog(t, "agent stopped")
	if err := p.Wait(); err != nil {
		t.Errorf("exit after SIGTERM: %v", err)
	}
}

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
	// The next run is due about half an hour from now; see newAgentDir.
	earliest := time.Now().Add(29 * time.Minute)
	home := newAgentDir(t)
	latest := time.Now().Add(30 * time.Minute)
	daemon := startAgents(t, home, 1)[0]
	next, _ := daemon.waitForLog(t, "task scheduled")["next_utc"].(string)
	if at, err := time.Parse(time.RFC3339, next); err != nil || at.Before(earliest) || at.After(latest) {
		t.Errorf("next run at %q (parse error: %v), want one in about 30 minutes", next, err)
	}
	daemon.waitForLog(t, "agent started")
	record := daemon.waitForLog(t, "run completed", "run failed")
	for key, want := range map[string]string{"msg": "run completed", "policy": "nightly", "target": "ORDERS", "task": "receivers", "plugin": "journal", "mode": "plan", "outcome": "planned"} {
		if record[key] != want {
			t.Errorf("%s=%v, want %s", key, record[key], want)
		}
	}
	if record["late"] == nil {
		t.Errorf("the run is not logged as late: %v", record)
	}
	for deadline := time.Now().Add(time.Minute); childPIDs(t, daemon.Process.Pid) != ""; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("child processes are still running after the run")
		}
	}
	var out bytes.Buffer
	if code := execute([]string{"sim", "advance", "1m", "--estate", filepath.Join(home, "estate")}, &out, &out); code != 0 || strings.Contains(out.String(), "waiting") {
		t.Errorf("the estate is still locked between runs: exit %d: %s", code, &out)
	}
	daemon.stop(t)
	if left, err := os.ReadDir(filepath.Join(home, "tmp")); err != nil || len(left) > 0 {
		t.Errorf("temporary files left behind: %v, %v", left, err)
	}
}

// Two agents start together on one ledger, and only one performs the missed run. The test
// counts only completed runs, because the other agent logs no skipped run if it reads the
// ledger after the run has ended.
func TestTwoAgentsCatchUpOnce(t *testing.T) {
	home := newAgentDir(t)
	agents := startAgents(t, home, 2)
	count := map[any]int{}
	countNextMessage := func() { count[agents[0].waitForLog(t, "agent started", "run completed", "agent stopped")["msg"]]++ }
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
	if code := execute([]string{"init", "--simulator", "--config", config, "--estate", filepath.Join(home, "estate")}, &out, &out); code != 0 {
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
		if err := errors.Join(recordScheduledRun(t.Context(), l, earlier), l.Close()); err != nil {
			t.Fatal(err)
		}
		daemon := startAgentsWithFlags(t, home, 1)[0]
		defer daemon.stop(t)
		for { // other tasks may be due too
			if record := daemon.waitForLog(t, "run completed", "run failed"); record["task"] == task {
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
	if code := execute([]string{"run", "--config", config, "--target", "PAYMENTS"}, &out, &out); code != 0 {
		t.Fatalf("run: %d: %s", code, &out)
	}
	oldest := filepath.Join(home, "estate", "systems", "*", "var", "mqm", "log", "PAYMENTS", "active", "S0000000.LOG")
	existed, _ := filepath.Glob(oldest)
	record := runAgent("PAYMENTS", "extents")
	if remains, _ := filepath.Glob(oldest); record["mode"] != "apply" || len(existed) != 1 || len(remains) != 0 {
		t.Errorf("the oldest extent was %q and is %q after the run %v", existed, remains, record)
	}
}
