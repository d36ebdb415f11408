package service

import (
	"cmp"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// A ListedTarget describes one target, as "mqhk target list" shows it.
type ListedTarget struct {
	Name         string      `json:"name"`
	QueueManager string      `json:"queue_manager,omitempty"` // if Name is a label
	Platform     mq.Platform `json:"platform"`
	Connection   string      `json:"connection"`     // its kind
	Host         string      `json:"host,omitempty"` // absent if the connection names none
	Policies     []string    `json:"policies"`       // the site's own that have a task for it
	// Mode is as in the status. It is absent if no task of those policies matches.
	Mode       policies.Mode `json:"mode,omitempty"`
	IsExcluded bool          `json:"excluded,omitempty"` // see [policies.LeavesAlone]
	// WindowSeconds is the recovery window that binds the target. It is absent if no policy states one.
	WindowSeconds *int64 `json:"recovery_window_seconds,omitempty"`
	DefinedAt     string `json:"defined_at"`
}

// ListTargets describes the configured targets that match the patterns, or all of them. It opens no
// connection and no ledger.
func (s *Service) ListTargets(patterns []string) ([]ListedTarget, error) {
	config, err := s.LoadConfig()
	if err != nil {
		return nil, err
	}
	var all []mq.Target
	for _, t := range config.Targets {
		if t.Connection != nil { // otherwise its members are the targets
			all = append(all, t.Target)
		}
	}
	if len(all) == 0 && len(patterns) > 0 {
		return nil, InvalidError(s.noTargetsError())
	}
	selected, err := selectTargets(all, patterns)
	if err != nil {
		return nil, InvalidError(err)
	}
	isSelected := map[string]bool{}
	for _, t := range selected {
		isSelected[t.Name] = true
	}
	listed := []ListedTarget{}
	for _, t := range config.Targets {
		if !isSelected[t.Name] {
			continue
		}
		ofTarget := &policies.Configuration{Policies: policies.For(config.Policies, t.Name)} // there may be a variant for each target
		own := SitePolicies(ofTarget)
		entry := ListedTarget{
			Name: t.Name, QueueManager: t.Manager, Platform: t.Platform, Connection: t.Connection.Kind, Host: t.Connection.Host(),
			Policies: []string{}, Mode: fleet.ModeOn(t.Target, own), IsExcluded: policies.LeavesAlone(own, t.Target), DefinedAt: t.At.String(),
		}
		for _, p := range own {
			if len(tasksOn(t.Target, p)) > 0 {
				entry.Policies = append(entry.Policies, p.Name)
			}
		}
		sess := Session{Config: ofTarget}
		if window, isStated := sess.configuredWindow(t.Target); isStated {
			entry.WindowSeconds = new(int64(window / time.Second))
		}
		listed = append(listed, entry)
	}
	slices.SortStableFunc(listed, func(a, b ListedTarget) int { return cmp.Compare(a.Name, b.Name) })
	return listed, nil
}
