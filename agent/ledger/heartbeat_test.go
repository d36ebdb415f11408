package ledger

import (
	"strings"
	"testing"
	"time"
)

func TestHeartbeats(t *testing.T) {
	clock := newClock()
	l := mustOpen(t, stateDir(t), Options{Clock: clock.Now})
	beat := func(id, host, state string) {
		t.Helper()
		clock.Advance(time.Second)
		must(t, l.Heartbeat(t.Context(), Agent{ID: id, Host: host, State: state}))
	}
	expect := func(want string) {
		t.Helper()
		agents, err := l.Agents(t.Context())
		must(t, err)
		var got []string
		for _, a := range agents {
			got = append(got, a.ID+":"+a.State)
		}
		if strings.Join(got, " ") != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
	beat("a1", "a", AgentRunning)
	beat("a2", "a", AgentRunning)
	beat("b1", "b", AgentRunning)
	beat("c1", "c", AgentStopped)
	beat("a1", "a", AgentRunning)
	expect("a1:running a2:running b1:running c1:stopped")

	beat("b2", "b", AgentRunning) // b1 was killed and restarted
	clock.Advance(heartbeatTimeout)
	beat("a2", "a", AgentRunning) // a1 ran beside a2, so a2 does not replace it
	beat("b2", "b", AgentRunning)
	expect("a1:lost a2:running b2:running c1:stopped")

	beat("c2", "c", AgentRunning)
	expect("a1:lost a2:running b2:running c2:running")
	clock.Advance(agentRetention + time.Second)
	expect("")
}
