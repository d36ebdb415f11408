package zos

import (
	"fmt"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// actions returns the delete or migrate actions, member by member and oldest first. All
// of them concern the same log copy.
func (p *planner) actions() []plugins.Action {
	var actions []plugins.Action
	for log, m := range p.decision.Managers {
		for i, verdict := range m.Verdicts {
			kind := plugins.KindDelete
			switch {
			case verdict.Kind == recovery.Archive && verdict.Reason == reasonMove:
				kind = plugins.KindArchive
			case verdict.Kind != recovery.Delete:
				continue
			}
			segment := m.Inventory.Segments[i]
			action := plugins.Action{
				ID: fmt.Sprintf("%s-%d", kind, len(actions)+1), QueueManager: segment.ID.QueueManager, Kind: kind,
				Object: segment.ID.Name, Segment: segment.ID, Fingerprint: segment.Fingerprint, Reason: verdict.Why,
			}
			if kind == plugins.KindArchive {
				action.Store = p.request.Store
			}
			if p.facts.Logs[log].DataSets[i].Migrated {
				action.Items = []string{plugins.ItemMigrated}
			}
			actions = append(actions, action)
		}
	}
	return actions
}
