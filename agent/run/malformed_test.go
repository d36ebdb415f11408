package run

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
)

// badPlan corrupts a plan, which must then be blocked with a finding.
type badPlan struct {
	name    string
	code    finding.Code
	text    string
	corrupt func(ctx context.Context, plan *plugins.Plan, asker mq.Asker)
}

// harmlessCommand is valid in a well-formed action.
var harmlessCommand = plugins.Command{Language: mq.CL, QueueManager: "ORDERS", Text: recordImages}

// prependAction returns a bad plan that has one extra action at the start.
func prependAction(name, want string, a plugins.Action) badPlan {
	return badPlan{name, finding.ActionRefused, want, func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
		p.Actions = append([]plugins.Action{a}, p.Actions...)
	}}
}

// changeEachAction returns a bad plan in which every action is modified.
func changeEachAction(name, want string, change func(a *plugins.Action)) badPlan {
	return badPlan{name, finding.ActionRefused, want, func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
		for i := range p.Actions {
			change(&p.Actions[i])
		}
	}}
}

// malformedPlans contain actions that are harmless but invalid.
var malformedPlans = []badPlan{
	prependAction("no ID", "has no ID", plugins.Action{Kind: plugins.KindCommand, QueueManager: "ORDERS", Command: harmlessCommand}),
	{"duplicate ID", finding.ActionRefused, "another action has the same ID", func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
		p.Actions = append(p.Actions, plugins.Action{ID: p.Actions[0].ID, Kind: plugins.KindAlert})
	}},
	prependAction("negative timeout", "timeout is negative", plugins.Action{ID: "x", Kind: plugins.KindCommand, QueueManager: "ORDERS", Command: harmlessCommand, Within: -time.Second}),
	prependAction("more than a day", "exceeds the maximum of 24h0m0s", plugins.Action{ID: "x", Kind: plugins.KindCommand, QueueManager: "ORDERS", Command: harmlessCommand, Within: 24*time.Hour + 1}),
	prependAction("a command with the wrong queue manager", `labelled "STOCK"`, plugins.Action{ID: "x", Kind: plugins.KindCommand, QueueManager: "STOCK", Command: harmlessCommand}),
	prependAction("a custom action with the wrong queue manager", `labelled "STOCK"`, plugins.Action{ID: "x", Kind: plugins.KindCustom, QueueManager: "STOCK"}),
	prependAction("an alert with the wrong queue manager", `labelled "STOCK"`, plugins.Action{ID: "x", Kind: plugins.KindAlert, QueueManager: "STOCK"}),
	prependAction("an alert with a command", "must not have a command", plugins.Action{ID: "x", Kind: plugins.KindAlert, QueueManager: "ORDERS", Command: harmlessCommand}),
	changeEachAction("a delete with the wrong queue manager", `labelled "STOCK"`, func(a *plugins.Action) { a.QueueManager = "STOCK" }),
	prependAction("a command for another queue manager", `is for "STOCK"`, plugins.Action{ID: "x", Kind: plugins.KindCommand, QueueManager: "ORDERS",
		Command: plugins.Command{Language: mq.CL, QueueManager: "STOCK", Text: recordImages}}),
	prependAction("a custom command for another queue manager", `is for "STOCK"`, plugins.Action{ID: "x", Kind: plugins.KindCustom, QueueManager: "ORDERS",
		Command: plugins.Command{Language: mq.CL, QueueManager: "STOCK", Text: recordImages}}),
	prependAction("a display as a command", "must be a change", plugins.Action{ID: "x", Kind: plugins.KindCommand, QueueManager: "ORDERS",
		Command: plugins.Command{Language: mq.MQSC, QueueManager: "ORDERS", Text: "DISPLAY QMSTATUS"}}),
	prependAction("an unknown kind", "did not declare", plugins.Action{ID: "x", Kind: "perhaps"}),
	changeEachAction("a delete with a command", "must not have a command", func(a *plugins.Action) { a.Command = harmlessCommand }),
	changeEachAction("an archive of another queue manager's segment", "not the target", func(a *plugins.Action) {
		a.Kind, a.Store, a.Segment.QueueManager = plugins.KindArchive, "vault", "STOCK"
	}),
	changeEachAction("an archive with a command", "must not have a command", func(a *plugins.Action) {
		a.Kind, a.Store, a.Command = plugins.KindArchive, "vault", harmlessCommand
	}),
	{"a delete that contradicts its verdict", finding.ActionRefused, "own verdict retains", func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
		for m := range p.Decision.Managers {
			for i := range p.Decision.Managers[m].Verdicts {
				p.Decision.Managers[m].Verdicts[i].Kind = 0 // keep
			}
		}
	}},
}
