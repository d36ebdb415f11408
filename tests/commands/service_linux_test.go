package commands

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// The agent reports to systemd's watchdog, also while it can do no work.
func TestAgentReportsToWatchdog(t *testing.T) {
	testrun.Integration(t)
	socket := fmt.Sprintf("@mqhk-watchdog-%d", os.Getpid())
	systemd, err := net.ListenPacket("unixgram", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	t.Setenv("WATCHDOG_USEC", "200000")
	f := harness.NewSite(t, "least", 1)
	f.Must(systemd.SetDeadline(time.Now().Add(time.Minute)))
	for _, policy := range []string{harness.ScheduledPolicy, "typo {"} {
		harness.WriteFile(t, f.Path("mqhk.d", "scheduled.hcl"), policy)
		p := f.StartAgent()
		for _, want := range []string{"READY=1", "WATCHDOG=1", "WATCHDOG=1", "WATCHDOG=1"} {
			buf := make([]byte, 200)
			for n := 0; string(buf[:n]) != want; {
				n, _, err = systemd.ReadFrom(buf)
				if err != nil {
					t.Fatalf("systemd has not received %s: %v", want, err)
				}
			}
		}
		p.Stop(t)
	}
}

// An agent whose port is in use works and warns. The warning ends when the agent stops, or gets the port.
func TestAgentWaitsForPort(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	address := other.Addr().String()
	f := harness.NewSite(t, "least", 1)
	harness.WriteFile(t, f.Path("mqhk.d", "scheduled.hcl"), harness.ScheduledPolicy)
	awaitStatus := func(wantStatus int, wantText string) {
		t.Helper()
		testrun.Eventually(t, func() string {
			if status, out := f.Try("status", "--format", "nagios"); status != wantStatus || !strings.Contains(out, wantText) {
				return fmt.Sprintf("exit status %d, want %d and %q in:\n%s", status, wantStatus, wantText, out)
			}
			return ""
		})
	}
	const warning = 1
	inUse := "--listen " + address + ": bind: address already in use"

	p := f.StartAgent("--listen", address)
	p.WaitForLog(t, "agent started")
	awaitStatus(warning, inUse)
	p.Stop(t)
	awaitStatus(0, "MQHK OK")

	p = f.StartAgent("--listen", address)
	awaitStatus(warning, inUse)
	f.Must(other.Close())
	awaitStatus(0, "MQHK OK")
	response, err := http.Get("http://" + address + "/livez")
	f.Must(err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Errorf("/livez answers %s", response.Status)
	}
	p.Stop(t)
}
