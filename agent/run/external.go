package run

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// externalStore is the kind of store that the site manages. mqhk copies nothing, and
// retains a segment until the system reports it as saved.
const externalStore = "external"

// holdForExternalStore removes from a plan the segments that it would archive, and the
// actions that depend on them. They wait until the site has saved them.
func holdForExternalStore(j job, plan *plugins.Plan) {
	held := make(map[recovery.SegmentID]bool)
	for m := range plan.Decision.Managers {
		holdUnsavedSegments(j.task.Store, &plan.Decision.Managers[m], held)
	}
	if len(held) == 0 {
		return
	}
	dropped := make(map[string]bool)
	plan.Actions = slices.DeleteFunc(plan.Actions, func(a plugins.Action) bool {
		if held[a.Segment] || slices.ContainsFunc(a.After, func(id string) bool { return dropped[id] }) {
			dropped[a.ID] = true
			return true
		}
		return false
	})
	plan.Findings = append(plan.Findings, finding.New(finding.NotSaved, "%s: %s are retained until the site has saved them and all older ones, because store %s is external",
		j.target.Name, j.target.Platform.Pieces(len(held)), j.task.Store))
}

func holdUnsavedSegments(store string, m *recovery.ManagerDecision, held map[recovery.SegmentID]bool) {
	var first recovery.SegmentID
	m.Verdicts = slices.Clone(m.Verdicts)
	for i := range m.Verdicts {
		v, id := &m.Verdicts[i], m.Inventory.Segments[i].ID
		switch {
		case v.Kind == recovery.ArchiveDelete:
			*v = recovery.Verdict{Kind: recovery.HoldBack, Reason: string(finding.NotSaved), Why: fmt.Sprintf("store %s is external: waiting for the site to save it", store)}
			held[id] = true
			if first.Name == "" {
				first = id
			}
		case v.Kind.Goes() && m.Inventory.Ordered && first.Name != "":
			*v = recovery.Verdict{Kind: recovery.HoldBack, Reason: "behind", Why: "waiting for " + first.String() + ": segments are deleted oldest first"}
			held[id] = true
		}
	}
	if first.Name != "" { // all required segments now stay on the system
		m.Outlook = recovery.Decide([]recovery.Inventory{m.Inventory}, recovery.Promise{}).Managers[0].Outlook
	}
}
