package daemon

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
)

// rolloutTime is how long agents may have different rules while a change reaches all hosts.
const rolloutTime = 10 * time.Minute

// retentionRules are the rules that this agent shows to the others in its heartbeat.
type retentionRules struct {
	config   *loadedConfig
	byTarget map[string]datedSettings
}

type datedSettings struct {
	settings []string
	since    time.Time
}

// update follows a reload. A partial configuration has no rules.
func (r *retentionRules) update(l *ledger.Ledger, loaded *loadedConfig, now time.Time) {
	if r.config == loaded || loaded.Config.IsPartial || !l.IsShared() {
		return
	}
	byTarget := map[string]datedSettings{}
	for _, target := range loaded.Targets() {
		rules, isKnown := r.byTarget[target.Name]
		if settings := loaded.RetentionSettings(target); !isKnown || !slices.Equal(settings, rules.settings) {
			rules = datedSettings{settings, now}
		}
		byTarget[target.Name] = rules
	}
	*r = retentionRules{loaded, byTarget}
}

// summary returns the rules with one entry for all targets that are alike.
func (r *retentionRules) summary(now time.Time) []ledger.Retention {
	if r.config == nil {
		return nil
	}
	var all []ledger.Retention
	for _, target := range r.config.Targets() {
		rules := r.byTarget[target.Name]
		isSettled := now.Sub(rules.since) > rolloutTime
		i := slices.IndexFunc(all, func(other ledger.Retention) bool {
			return other.IsSettled == isSettled && slices.Equal(other.Settings, rules.settings)
		})
		if i < 0 {
			i = len(all)
			all = append(all, ledger.Retention{Settings: rules.settings, IsSettled: isSettled})
		}
		all[i].Targets = append(all[i].Targets, target.Name)
	}
	return all
}
