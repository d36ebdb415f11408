package multiagent

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/internal/testutil/pgtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// expectStatus checks that the output of mqhk status matches each pattern, or does not if that begins with "!".
func (s *site) expectStatus(patterns ...string) {
	s.t.Helper()
	output := s.mqhk(s.t.TempDir(), "status --fail-on never", true, "")
	for _, pattern := range patterns {
		pattern, isNegated := strings.CutPrefix(pattern, "!")
		if regexp.MustCompile(pattern).MatchString(output) == isNegated {
			s.t.Errorf("matches %q: got %t, want %t:\n%s", pattern, isNegated, !isNegated, output)
		}
	}
}

// ageHeartbeats makes the agents of the hosts that match an SQL pattern three minutes older.
func (s *site) ageHeartbeats(hosts string) {
	pgtest.Exec(s.t, s.server.URL, fmt.Sprintf("UPDATE agent SET last_seen = last_seen - %[1]d, started = started - %[1]d WHERE host LIKE '%s'", 3*time.Minute, hosts))
}

func TestLostAgent(t *testing.T) {
	testrun.Integration(t)
	s := newSite(t, 1)
	state := t.TempDir()
	s.mqhk(state, "run", true, "QM0")
	l, err := ledger.Open(t.Context(), t.TempDir()+"/ledger", ledger.Options{URL: s.server.URL})
	must(t, err)
	defer l.Close()
	startAgent(t, s.config).expect("ready")
	testrun.Until(t, "the agent has a heartbeat", func() bool {
		agents, _ := l.Agents(t.Context())
		return len(agents) > 0
	})
	beat := func(state string, targets ...string) {
		must(t, l.Heartbeat(t.Context(), ledger.Agent{ID: "other", Host: "mq2", PID: 7, State: state, Config: ledger.AgentConfig{Targets: targets}}))
	}

	lease, err := l.Claim(t.Context(), ledger.ScheduledRun{Target: "QM0", Task: operation.ApplyTask, Holder: "mq2", TTL: time.Hour})
	must(t, err)
	must(t, l.RecordIntents(t.Context(), lease, []ledger.Intent{{Actions: []sdk.Action{{ID: "1", Kind: sdk.KindArchive, Object: "S0000000.LOG"}}}}))
	s.expectStatus("QM0 in progress: archive S0000000.LOG", "!unresolved")
	must(t, lease.Abandon(t.Context(), "interrupted"))
	s.expectStatus("QM0 unresolved: archive S0000000.LOG", "!in progress")

	beat(ledger.AgentRunning, "QM0")
	s.ageHeartbeats("mq2")
	s.expectStatus("WARNING agent-lost: agent 7 on mq2 has had no heartbeat", "mqhk agent retire mq2", "!CRITICAL")
	beat(ledger.AgentRunning, "QM0", "REMOTE")
	s.expectStatus("!agent-lost")
	s.ageHeartbeats("mq2")
	s.expectStatus("CRITICAL agent-lost: .* no other agent looks after REMOTE\n", "REMOTE +CRITICAL .* agent-lost", "!QM0 +CRITICAL")

	beat(ledger.AgentStopped, "QM0")
	s.ageHeartbeats("mq2")
	s.expectStatus("!agent-lost")
	beat(ledger.AgentStopped, "QM0", "REMOTE")
	s.expectStatus("!agent-lost") // it may be restarting
	s.ageHeartbeats("mq2")
	s.expectStatus("CRITICAL agent-lost: agent 7 on mq2 was stopped at .* REMOTE\n")

	// The host is down in a planned stop, which ends or has begun too late.
	stopWith := func(from, to time.Duration) {
		now := time.Now().UTC()
		stop := fmt.Sprintf("planned_stop {\nfrom = %q\nto = %q\ntimezone = \"UTC\"\n}\n", now.Add(from).Format("15:04"), now.Add(to).Format("15:04"))
		text, err := os.ReadFile(filepath.Join(s.config, "site.hcl"))
		must(t, err)
		remote := regexp.MustCompile(`(?s)(another-host.example" }\n).*?(}\n\nqueue_manager)`)
		harness.WriteFile(t, filepath.Join(s.config, "site.hcl"), remote.ReplaceAllString(string(text), "${1}"+stop+"${2}"))
	}
	stopWith(-time.Hour, time.Hour)
	s.expectStatus("!agent-lost")
	stopWith(-time.Hour, -time.Minute)
	s.expectStatus("CRITICAL agent-lost")
	stopWith(-time.Minute, time.Hour)
	s.expectStatus("CRITICAL agent-lost")

	hostname, err := os.Hostname()
	must(t, err)
	s.mqhk(state, "agent retire "+hostname, false, "Stop a running agent first")
	s.mqhk(state, "agent retire mq2", true, "no agent looks after REMOTE")
	s.expectStatus("!agent-lost", "!mq2")

	// The database comes back after an outage, and the first heartbeat follows a moment later.
	beat(ledger.AgentRunning, "REMOTE")
	s.ageHeartbeats("%")
	back := make(chan error)
	go func() {
		time.Sleep(time.Second)
		back <- l.Heartbeat(t.Context(), ledger.Agent{ID: "other", State: ledger.AgentRunning})
	}()
	s.expectStatus("!agent-lost")
	must(t, testrun.Receive(t, back))
}
