package harness

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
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
  recovery_window = "0s"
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

// NewAgentDir creates a directory with an estate (simulated systems), a configuration
// with an hourly schedule, and a ledger. The most recent scheduled run was due half an
// hour ago. The ledger's newest entry is three hours older than that, so an agent that
// starts finds three missed runs.
func NewAgentDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	lastDue := time.Now().UTC().Truncate(time.Minute).Add(-30 * time.Minute)
	var out bytes.Buffer
	if code := Execute([]string{"sim", "init", "ORDERS", "--estate", filepath.Join(dir, "estate"), "--no-sync"}, &out, &out); code != 0 {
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
	if err := RecordScheduledRun(t.Context(), l, earlier); err != nil {
		t.Fatal(err)
	}
	return dir
}

// agentProcess is mqhk agent running in a child process.
type agentProcess struct {
	*exec.Cmd
	log *bufio.Scanner
}

// StartAgents starts n agents in the directory home. They share one log stream, so
// WaitForLog on any of them sees the records of all.
func StartAgents(t *testing.T, home string, n int) []*agentProcess {
	t.Helper()
	return StartAgentsWithFlags(t, home, n, "--state", filepath.Join(home, "state"))
}

func StartAgentsWithFlags(t *testing.T, home string, n int, flags ...string) []*agentProcess {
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
		cmd.Dir = home
		cmd.Stderr = w
		cmd.Env = append(os.Environ(), EnvRunAsMqhk+"=1", "TMPDIR="+filepath.Join(home, "tmp"))
		testrun.Start(t, cmd)
		agents = append(agents, &agentProcess{cmd, log})
	}
	return agents
}

// WaitForLog returns the next log record that has one of the messages.
func (p *agentProcess) WaitForLog(t *testing.T, messages ...string) map[string]any {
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

// Stop sends SIGTERM, as systemd does, and checks that the agent exits with status 0.
func (p *agentProcess) Stop(t *testing.T) {
	t.Helper()
	if err := p.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	p.WaitForLog(t, "agent stopped")
	if err := p.Wait(); err != nil {
		t.Errorf("exit after SIGTERM: %v", err)
	}
}
