package ledger

import (
	"context"
	"database/sql"
	"fmt"
	"time"
)

const (
	// HeartbeatInterval is how often a running agent calls [Ledger.Heartbeat].
	HeartbeatInterval = 30 * time.Second
	// heartbeatTimeout is the age of the last heartbeat at which an agent counts as lost.
	heartbeatTimeout = 4 * HeartbeatInterval
	// agentRetention is how long an agent that no longer runs is listed.
	agentRetention = 7 * 24 * time.Hour
)

// States of an agent.
const (
	AgentRunning = "running"
	AgentStopped = "stopped" // it recorded its own stop
	AgentLost    = "lost"    // it was killed, hangs or cannot write to the ledger
)

// Agent is an agent process that uses the ledger. Times are by the clock that also
// expires leases, so the clocks of the hosts need not agree.
type Agent struct {
	ID          string    `json:"-"` // unique to the process
	Host        string    `json:"host"`
	PID         int       `json:"pid"`
	Version     string    `json:"version"`
	State       string    `json:"state"`
	Started     time.Time `json:"started"`
	LastSeen    time.Time `json:"last_seen"`
	AgeSeconds  int64     `json:"age_seconds"`            // since LastSeen
	ConfigError string    `json:"config_error,omitempty"` // why its last reload failed
}

// Heartbeat records that an agent is running or, if its State is AgentStopped, that it has
// stopped. The ledger sets the times. Heartbeats are not part of the audit log.
//
// For a shared ledger it also updates the head file, so that this host notices if a restore
// of the database loses rows that other hosts wrote.
func (l *Ledger) Heartbeat(ctx context.Context, a Agent) error {
	err := l.update(ctx, "recording the agent's heartbeat", func(w *writeTx) error {
		now := toNanos(w.leaseNow)
		_, err := w.exec(`INSERT INTO agent (id, host, pid, version, state, started, last_seen, config_error) VALUES (?, ?, ?, ?, ?, ?, ?, ?)
			ON CONFLICT (id) DO UPDATE SET state = excluded.state, last_seen = excluded.last_seen, config_error = excluded.config_error`,
			a.ID, a.Host, a.PID, a.Version, a.State, now, now, a.ConfigError)
		if err != nil {
			return err
		}
		// Forget old agents, and those that ended on this host before this one started.
		_, err = w.exec(`DELETE FROM agent WHERE last_seen < ?
			OR host = ? AND id <> ? AND (state = ? OR last_seen < ?) AND last_seen <= (SELECT started FROM agent WHERE id = ?)`,
			now-int64(agentRetention), a.Host, a.ID, AgentStopped, now-int64(heartbeatTimeout), a.ID)
		return err
	})
	if err != nil || !l.shared {
		return err
	}
	return l.shareHead(ctx)
}

// Agents returns the agents that have run in the last seven days and were not replaced by
// another on the same host, sorted by host.
func (l *Ledger) Agents(ctx context.Context) ([]Agent, error) {
	now, err := l.leaseTime(ctx, l.db, l.clock())
	if err != nil {
		return nil, fmt.Errorf("reading the agents: %w", err)
	}
	scan := func(rows *sql.Rows) (Agent, error) {
		var a Agent
		var started, seen int64
		err := rows.Scan(&a.ID, &a.Host, &a.PID, &a.Version, &a.State, &started, &seen, &a.ConfigError)
		a.Started = fromNanos(started)
		a.LastSeen = fromNanos(seen)
		age := max(now.Sub(a.LastSeen), 0)
		a.AgeSeconds = int64(age / time.Second)
		if a.State == AgentRunning && age > heartbeatTimeout {
			a.State = AgentLost
		}
		return a, err
	}
	agents, err := queryAll(ctx, l.db, scan, `SELECT id, host, pid, version, state, started, last_seen, config_error FROM agent
		WHERE last_seen >= ? ORDER BY host, started, id`, toNanos(now.Add(-agentRetention)))
	if err != nil {
		return nil, fmt.Errorf("reading the agents: %w", err)
	}
	return agents, nil
}
