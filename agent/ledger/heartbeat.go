package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
)

// HeartbeatInterval is how often a running agent calls [Ledger.Heartbeat]. Only a test changes it.
var HeartbeatInterval = 30 * time.Second

// HeartbeatTimeout returns the age of the last heartbeat at which an agent counts as lost.
func HeartbeatTimeout() time.Duration { return 4 * HeartbeatInterval }

// agentRetention is how long an agent that no longer runs is listed.
const agentRetention = 7 * 24 * time.Hour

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
	LastSeen    time.Time `json:"last_seen"`              // not counting an outage of the database; see [Ledger.Heartbeat]
	AgeSeconds  int64     `json:"age_seconds"`            // since LastSeen
	ConfigError string    `json:"config_error,omitempty"` // why its last reload failed

	// IsOutdated is set for a lost agent that still has a heartbeat, but makes no runs, because a
	// newer mqhk has migrated the ledger.
	IsOutdated bool `json:"-"`

	Config AgentConfig `json:"-"`
	// Unattended lists the targets that no running agent has, and that this one was the last to have.
	Unattended []string `json:"-"`
}

// AgentConfig is what the other agents need to know of an agent's configuration.
type AgentConfig struct {
	Targets   []string    `json:"targets"`             // that it runs and watches
	Retention []Retention `json:"retention,omitempty"` // only in a shared ledger
}

// storedAgentConfig is the body of a row of the table agent_config.
type storedAgentConfig struct {
	AgentConfig
	LedgerVersion int `json:"ledger_version"` // the newest that the agent knows
}

// Retention is the rules by which an agent keeps the log of some targets.
type Retention struct {
	Targets   []string `json:"targets"`
	Settings  []string `json:"settings"`   // such as "recovery_window = 16d", sorted
	IsSettled bool     `json:"is_settled"` // it has had them for longer than a change takes to reach all hosts
}

// isDisjoint reports whether two agents are known to have no target in common, as with --target.
func (c AgentConfig) isDisjoint(other AgentConfig) bool {
	isCommon := func(target string) bool { return slices.Contains(other.Targets, target) }
	return len(c.Targets) > 0 && len(other.Targets) > 0 && !slices.ContainsFunc(c.Targets, isCommon)
}

// IsRunning reports whether the agent has a recent heartbeat.
func (a Agent) IsRunning() bool { return a.State == AgentRunning }

// Heartbeat records that an agent is running or, if its State is AgentStopped, that it has
// stopped. The ledger sets the times. Heartbeats are not part of the audit log.
//
// For a shared ledger it also updates the head file, so that this host notices if a restore
// of the database loses rows that other hosts wrote.
func (l *Ledger) Heartbeat(ctx context.Context, a Agent) error {
	err := l.update(ctx, "recording the agent's heartbeat", func(w *writeTx) error {
		if err := w.excuseOutage(a.ID); err != nil {
			return err
		}
		_, forgotten, err := l.readAgents(w.ctx, w.tx, w.leaseNow)
		if err != nil {
			return err
		}
		if err := w.deleteAgents(forgotten); err != nil {
			return err
		}
		return w.putAgent(a)
	})
	if err != nil || !l.shared {
		return err
	}
	return l.shareHead(ctx)
}

// excuseOutage keeps an outage of the ledger from counting against the agents. If the agent with
// this ID has been running while no agent recorded a heartbeat, then the ledger was unavailable.
// The heartbeats move forward by that time, so that each agent has as long as usual to record its
// next one.
func (w *writeTx) excuseOutage(id string) error {
	var newest int64
	err := w.tx.QueryRowContext(w.ctx, "SELECT coalesce(max(last_seen), 0) FROM agent WHERE EXISTS (SELECT 1 FROM agent WHERE id = ?)", id).Scan(&newest)
	if err != nil || newest == 0 {
		return err
	}
	outage := w.leaseNow.Sub(fromNanos(newest)) - HeartbeatInterval
	if outage < HeartbeatInterval || !w.ledger.shared {
		return nil
	}
	// An agent that was silent before may have been reported already, and one with a successor has ended.
	_, err = w.exec(`UPDATE agent SET last_seen = last_seen + ? WHERE state = ? AND last_seen >= ?
		AND NOT EXISTS (SELECT 1 FROM agent o WHERE o.host = agent.host AND o.started > agent.last_seen)`,
		int64(outage), AgentRunning, newest-int64(HeartbeatTimeout()-HeartbeatInterval))
	return err
}

func (w *writeTx) putAgent(a Agent) error {
	now := toNanos(w.leaseNow)
	_, err := w.exec(`INSERT INTO agent (id, host, pid, version, state, started, last_seen, config_error) VALUES (?, ?, ?, ?, ?, ?, ?, ?)
		ON CONFLICT (id) DO UPDATE SET state = excluded.state, last_seen = excluded.last_seen, config_error = excluded.config_error`,
		a.ID, a.Host, a.PID, a.Version, a.State, now, now, a.ConfigError)
	if err != nil {
		return err
	}
	body, err := json.Marshal(storedAgentConfig{a.Config, newestVersion()})
	if err != nil {
		return err
	}
	_, err = w.exec(`INSERT INTO agent_config (id, body) VALUES (?, ?)
		ON CONFLICT (id) DO UPDATE SET body = excluded.body WHERE agent_config.body <> excluded.body`, a.ID, string(body))
	return err
}

func (w *writeTx) deleteAgents(agents []Agent) error {
	for _, a := range agents {
		if _, err := w.exec("DELETE FROM agent WHERE id = ?", a.ID); err != nil {
			return err
		}
	}
	_, err := w.exec("DELETE FROM agent_config WHERE id NOT IN (SELECT id FROM agent)")
	return err
}

// RetireAgents forgets the agents of a host that are not running, and returns them.
func (l *Ledger) RetireAgents(ctx context.Context, host string) (retired []Agent, err error) {
	err = l.update(ctx, "retiring the agent on "+host, func(w *writeTx) error {
		agents, forgotten, err := l.readAgents(w.ctx, w.tx, w.leaseNow)
		if err != nil {
			return err
		}
		retired = slices.DeleteFunc(agents, func(a Agent) bool { return a.Host != host || a.IsRunning() })
		return w.deleteAgents(append(forgotten, retired...))
	})
	return retired, err
}

// Agents returns the agents, sorted by host. One that no longer runs is listed until another with
// one of its targets has started on its host, or for seven days. In a shared ledger, it also stays
// while it has unattended targets.
func (l *Ledger) Agents(ctx context.Context) ([]Agent, error) {
	now, err := l.leaseTime(ctx, l.db, l.clock())
	if err != nil {
		return nil, fmt.Errorf("reading the agents: %w", err)
	}
	agents, _, err := l.readAgents(ctx, l.state, now)
	if err != nil {
		return nil, fmt.Errorf("reading the agents: %w", err)
	}
	return agents, nil
}

// readAgents returns the result of [Ledger.Agents], and the agents that are no longer listed.
func (l *Ledger) readAgents(ctx context.Context, q querier, now time.Time) (listed, forgotten []Agent, err error) {
	all, err := l.queryAgents(ctx, q, now)
	if err != nil {
		return nil, nil, err
	}
	var current []Agent
	for _, a := range all {
		replaces := func(other Agent) bool {
			isSameHost := other.Host == a.Host || !l.shared // a container may get a new name at each start
			return isSameHost && other.Started.After(a.LastSeen) && !a.Config.isDisjoint(other.Config)
		}
		if !a.IsRunning() && slices.ContainsFunc(all, replaces) {
			forgotten = append(forgotten, a)
		} else {
			current = append(current, a)
		}
	}
	for _, a := range withUnattended(current) {
		if now.Sub(a.LastSeen) > agentRetention && (len(a.Unattended) == 0 || !l.shared) {
			forgotten = append(forgotten, a)
		} else {
			listed = append(listed, a)
		}
	}
	return listed, forgotten, nil
}

func (l *Ledger) queryAgents(ctx context.Context, q querier, now time.Time) ([]Agent, error) {
	const configSQL = "coalesce((SELECT body FROM agent_config c WHERE c.id = agent.id), '{}')"
	scan := func(rows *sql.Rows) (Agent, error) {
		var a Agent
		var started, seen int64
		var config []byte
		err := rows.Scan(&a.ID, &a.Host, &a.PID, &a.Version, &a.State, &started, &seen, &a.ConfigError, &config)
		stored := storedAgentConfig{LedgerVersion: sqlite.FirstVersion}
		_ = json.Unmarshal(config, &stored) // the agent's next heartbeat replaces a damaged one
		a.Config = stored.AgentConfig
		a.Started = fromNanos(started)
		a.LastSeen = fromNanos(seen)
		age := max(now.Sub(a.LastSeen), 0)
		a.AgeSeconds = int64(age / time.Second)
		if a.IsRunning() && age > HeartbeatTimeout() {
			a.State = AgentLost
		}
		if a.IsRunning() && stored.LedgerVersion < l.version {
			a.State = AgentLost
			a.IsOutdated = true
		}
		return a, err
	}
	return queryAll(ctx, q, scan, "SELECT id, host, pid, version, state, started, last_seen, config_error, "+configSQL+" FROM agent ORDER BY host, started, id")
}

// withUnattended sets [Agent.Unattended].
func withUnattended(agents []Agent) []Agent {
	lastAgent := map[string]Agent{} // by target; a running one if there is any
	for _, a := range agents {
		for _, target := range a.Config.Targets {
			last := lastAgent[target]
			if !last.IsRunning() && (a.IsRunning() || a.LastSeen.After(last.LastSeen)) {
				lastAgent[target] = a
			}
		}
	}
	for i, a := range agents {
		for _, target := range a.Config.Targets {
			if !a.IsRunning() && lastAgent[target].ID == a.ID {
				agents[i].Unattended = append(agents[i].Unattended, target)
			}
		}
	}
	return agents
}
