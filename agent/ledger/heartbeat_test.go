package ledger

import (
	"strings"
	"testing"
	"time"
)

// agentSite has agents whose host is the first letter of their ID.
type agentSite struct {
	*testing.T
	ledger  *Ledger
	advance func(time.Duration)
}

func newAgentSite(t *testing.T) agentSite {
	clock := newClock()
	return agentSite{t, mustOpen(t, stateDir(t), Options{Clock: clock.Now}), clock.Advance}
}

func (s agentSite) beat(id, state string, targets ...string) {
	s.Helper()
	s.advance(time.Second)
	must(s.T, s.ledger.Heartbeat(s.Context(), Agent{ID: id, Host: id[:1], State: state, Config: AgentConfig{Targets: targets}}))
}

// run lets only one agent record heartbeats for a while.
func (s agentSite) run(id string, d time.Duration, targets ...string) {
	s.Helper()
	for range d / HeartbeatInterval {
		s.advance(HeartbeatInterval - time.Second)
		s.beat(id, AgentRunning, targets...)
	}
}

func (s agentSite) expect(want string) {
	s.Helper()
	agents, err := s.ledger.Agents(s.Context())
	must(s.T, err)
	var got []string
	for _, a := range agents {
		got = append(got, strings.Join(append([]string{a.ID, a.State}, a.Unattended...), ":"))
	}
	if strings.Join(got, " ") != want {
		s.Fatalf("got %s, want %s", got, want)
	}
}

func TestAgentsOfOneHost(t *testing.T) {
	s := newAgentSite(t)
	s.beat("a1", AgentRunning, "QM1", "QM2")
	s.beat("a2", AgentRunning, "QM2")
	s.beat("a1", AgentRunning, "QM1", "QM2")
	s.expect("a1:running a2:running")
	s.run("a2", 3*time.Minute, "QM2") // a1 ran beside a2, so a2 does not replace it
	s.expect("a1:lost:QM1 a2:running")

	s.beat("a2", AgentStopped, "QM2")
	s.expect("a1:lost:QM1 a2:stopped:QM2")
	s.beat("a3", AgentRunning, "QM3")
	s.expect("a1:lost:QM1 a2:stopped:QM2 a3:running")
	s.beat("a3", AgentRunning, "QM2")
	s.expect("a3:running")

	s.beat("a3", AgentRunning)
	s.beat("b1", AgentRunning)
	s.run("b1", 3*time.Minute)
	if s.ledger.shared {
		s.expect("a3:lost b1:running")
	} else {
		s.expect("b1:running") // the same machine under a new name
	}
	s.advance(agentRetention + time.Second)
	s.expect("")
}

func TestAgentsOfSeveralHosts(t *testing.T) {
	s := newAgentSite(t)
	if !s.ledger.shared {
		t.Skip("needs a shared ledger")
	}
	s.beat("a1", AgentRunning, "QM1")
	s.beat("b1", AgentRunning, "QM2")
	s.beat("c1", AgentRunning, "QM2", "QM3")
	s.beat("d1", AgentRunning)
	s.run("b1", 3*time.Minute, "QM2")
	s.beat("a1", AgentRunning, "QM1")
	s.beat("d1", AgentRunning)
	s.beat("d2", AgentRunning) // d1 was killed
	s.expect("a1:running b1:running c1:lost:QM3 d1:running d2:running")

	s.advance(time.Hour) // the database is down
	s.beat("b1", AgentRunning, "QM2")
	s.expect("a1:running b1:running c1:lost:QM3 d2:running")
	s.run("b1", time.Minute, "QM2")
	s.expect("a1:running b1:running c1:lost:QM3 d2:running")
	s.run("b1", time.Minute, "QM2")
	s.expect("a1:lost:QM1 b1:running c1:lost:QM3 d2:lost")

	s.advance(agentRetention)
	s.beat("b1", AgentRunning, "QM2", "QM1")
	s.expect("b1:running c1:lost:QM3")
	for _, host := range []string{"b", "c"} {
		_, err := s.ledger.RetireAgents(t.Context(), host)
		must(t, err)
	}
	s.expect("b1:running")
}
