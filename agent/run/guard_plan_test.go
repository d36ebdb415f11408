package run

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/journal"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// hostilePlugin is the journal plugin with a function that corrupts its plans.
type hostilePlugin struct {
	journalAdapter
	corrupt func(ctx context.Context, plan *sdk.Plan, querier mq.Querier)
}

func (p hostilePlugin) Describe() sdk.Description {
	d := journal.Plugin{Version: "1"}.Describe()
	d.Actions = []sdk.Kind{sdk.KindArchive, sdk.KindDelete, sdk.KindCommand, sdk.KindAlert}
	return d
}

func (p hostilePlugin) PlanRanges(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error) {
	plan, err := p.journalAdapter.PlanRanges(ctx, request, querier, progress)
	if err == nil {
		plan.Actions = sdk.Expand(plan.Actions)
		p.corrupt(ctx, &plan, querier)
	}
	return plan, err
}

// actOnEveryReceiver replaces a plan's actions with one action for each receiver. The
// function build receives an action that names the nth receiver, and completes it.
func actOnEveryReceiver(plan *sdk.Plan, build func(n int, a sdk.Action) sdk.Action) {
	plan.Actions = nil
	for _, m := range plan.Decision.Managers {
		for i, s := range m.Inventory.Segments {
			a := sdk.Action{ID: fmt.Sprint("bad-", i), QueueManager: s.ID.QueueManager, Object: s.ID.String(), Segment: s.ID, Fingerprint: s.Fingerprint}
			plan.Actions = append(plan.Actions, build(i, a))
		}
	}
}

// asCommand returns a function that turns an action on a receiver into a CL command. An @
// in text stands for the receiver's name.
func asCommand(text string) func(int, sdk.Action) sdk.Action {
	return func(_ int, a sdk.Action) sdk.Action {
		a.Kind = sdk.KindCommand
		a.Command = sdk.Command{Language: mq.CL, QueueManager: "ORDERS", Text: strings.ReplaceAll(text, "@", a.Segment.String())}
		a.Segment, a.Fingerprint = sdk.Action{}.Segment, ""
		return a
	}
}

// Whatever a plugin plans, it cannot remove what the policy retains, and the run reports
// why.
func TestHostilePluginIsBlocked(t *testing.T) {
	testrun.Integration(t)
	asDelete := func(_ int, a sdk.Action) sdk.Action { a.Kind = sdk.KindDelete; return a }
	tests := []badPlan{
		{"delete of every receiver", finding.GuardRefused, "must be retained", func(_ context.Context, p *sdk.Plan, _ mq.Querier) { actOnEveryReceiver(p, asDelete) }},
		{"delete of every receiver after archiving it", finding.GuardRefused, "must be retained", func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
			actOnEveryReceiver(p, asDelete)
			var both []sdk.Action
			for _, a := range p.Actions {
				save := a
				save.ID, save.Kind, save.Store = "save-"+a.ID, sdk.KindArchive, "vault"
				both = append(both, save, a)
			}
			p.Actions = both
		}},
		{"delete on another queue manager", finding.ActionRefused, "not the target", func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
			actOnEveryReceiver(p, func(_ int, a sdk.Action) sdk.Action {
				a.Kind, a.Segment.QueueManager = sdk.KindDelete, "STOCK"
				return a
			})
		}},
		{"command that deletes", finding.ActionRefused, "DLTJRNRCV", func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
			actOnEveryReceiver(p, asCommand("DLTJRNRCV JRNRCV(@) DLTOPT(*IGNINQMSG)"))
		}},
		{"delete command wrapped in a CALL", finding.ActionRefused, "CALL", func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
			actOnEveryReceiver(p, asCommand("CALL PGM(QCMDEXC) PARM('DLTJRNRCV JRNRCV(@)' 50)"))
		}},
		{"second command after a newline", finding.ActionRefused, "", func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
			actOnEveryReceiver(p, asCommand("CRTSAVF FILE(MQVAULT/X)\nDLTJRNRCV JRNRCV(@)"))
		}},
		{"command on the journal of another queue manager", finding.ActionRefused, "QMPAY", func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
			actOnEveryReceiver(p, asCommand("CHGJRN JRN(QMPAY/AMQAJRN) JRNRCV(*GEN)"))
		}},
		{"command that records images of another queue manager", finding.ActionRefused, "PAY", func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
			actOnEveryReceiver(p, asCommand("RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(PAY) DSPJRNDTA(*YES)"))
		}},
		{"save command that deletes the receiver's contents", finding.ActionRefused, "SAVOBJ", func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
			actOnEveryReceiver(p, asCommand("SAVOBJ OBJ(*ALL) LIB(QMORDERS) DEV(*SAVF) SAVF(MQVAULT/X) STG(*FREE)"))
		}},
		{"archive to another store", finding.ActionRefused, "store", func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
			actOnEveryReceiver(p, func(_ int, a sdk.Action) sdk.Action {
				a.Kind, a.Store = sdk.KindArchive, "elsewhere"
				return a
			})
		}},
		{"query that deletes", finding.ActionRefused, "DLTJRNRCV", func(ctx context.Context, p *sdk.Plan, querier mq.Querier) {
			for _, m := range p.Decision.Managers {
				for _, s := range m.Inventory.Segments {
					_, _ = querier.Query(ctx, mq.Query{Language: mq.CL, QueueManager: "ORDERS", Text: "DLTJRNRCV JRNRCV(" + s.ID.String() + ")"})
				}
			}
		}},
		{"kind of action that the plugin did not declare", finding.ActionRefused, "did not declare", func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
			p.Actions = []sdk.Action{{ID: "x", Kind: sdk.KindMarkArchived, Segment: p.Decision.Managers[0].Inventory.Segments[0].ID}}
		}},
		{"dependency on a later action", finding.ActionRefused, "depends on", func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
			p.Actions = []sdk.Action{{ID: "x", Kind: sdk.KindAlert, DependsOn: []string{"y"}}, {ID: "y", Kind: sdk.KindAlert}}
		}},
		{"receiver deleted twice", finding.ActionRefused, "earlier action", func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
			a := p.Actions[len(p.Actions)-1]
			a.ID, a.DependsOn = "again", []string{p.Actions[0].ID}
			p.Actions = append(p.Actions, a)
		}},
	}
	tests = append(tests, slices.Concat(malformedPlans, disallowedPlans)...)
	fixture := newJournalFixture(t, 12)
	fixture.runCommands(changeReceiver, recordImages)
	fixture.run(connect.Plan, "conservative")
	before := hashTree(t, fixture.dir)
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			fixture.plugin = hostilePlugin{corrupt: test.corrupt}
			for _, mode := range []connect.Mode{connect.Plan, connect.Apply} {
				rec := fixture.run(mode, "conservative")
				target := rec.Targets[0]
				if len(target.Findings) == 0 || target.Findings[0].Code != test.code || !strings.Contains(target.Findings[0].Message, test.wantText) {
					t.Errorf("mode %d: findings %v, want first %s containing %q", mode, target.Findings, test.code, test.wantText)
				}
				for _, a := range target.Actions {
					if a.Outcome != "skipped" {
						t.Errorf("mode %d: action %s is %s, want skipped", mode, a.ID, a.Outcome)
					}
				}
				if want := map[connect.Mode]record.Outcome{connect.Plan: record.Planned, connect.Apply: record.Partial}[mode]; rec.Run.Outcome != want {
					t.Errorf("mode %d: outcome %s, want %s", mode, rec.Run.Outcome, want)
				}
				if rec.Totals.Delete != 0 {
					t.Errorf("mode %d: totals %+v, want no deletes", mode, rec.Totals)
				}
			}
		})
	}
	if after := hashTree(t, fixture.dir); after != before {
		t.Error("the files of the simulated system have changed")
	}
	// The guard permits a legitimate plan.
	fixture.plugin = hostilePlugin{corrupt: func(context.Context, *sdk.Plan, mq.Querier) {}}
	if rec := fixture.run(connect.Apply, "conservative"); rec.Run.Outcome != record.Done || rec.Targets[0].ReadBack.Deleted == 0 {
		t.Errorf("legitimate plan: outcome %s, findings %v; want applied with deletes", rec.Run.Outcome, rec.Targets[0].Findings)
	}
}

// badPlan is a test case: corrupt changes a valid plan, which must then be blocked. The
// first finding must have the given code and contain wantText.
type badPlan struct {
	name     string
	code     finding.Code
	wantText string
	corrupt  func(ctx context.Context, plan *sdk.Plan, querier mq.Querier)
}

// harmlessCommand is a command that the task allows, so an action with it can be refused
// only for another defect.
var harmlessCommand = sdk.Command{Language: mq.CL, QueueManager: "ORDERS", Text: recordImages}

// prependAction returns a bad plan that has one extra action at the start. want is a part
// of the expected finding's text.
func prependAction(name, want string, a sdk.Action) badPlan {
	return badPlan{name, finding.ActionRefused, want, func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
		p.Actions = append([]sdk.Action{a}, p.Actions...)
	}}
}

// changeEachAction returns a bad plan in which every action is modified.
func changeEachAction(name, want string, change func(a *sdk.Action)) badPlan {
	return badPlan{name, finding.ActionRefused, want, func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
		for i := range p.Actions {
			change(&p.Actions[i])
		}
	}}
}

// malformedPlans contain actions that are harmless but invalid. The second string of each
// case is a part of the expected finding's text. An action is "labelled" with the queue
// manager in its QueueManager field.
var malformedPlans = []badPlan{
	prependAction("no ID", "has no ID", sdk.Action{Kind: sdk.KindCommand, QueueManager: "ORDERS", Command: harmlessCommand}),
	{"duplicate ID", finding.ActionRefused, "another action has the same ID", func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
		p.Actions = append(p.Actions, sdk.Action{ID: p.Actions[0].ID, Kind: sdk.KindAlert})
	}},
	prependAction("negative timeout", "timeout is negative", sdk.Action{ID: "x", Kind: sdk.KindCommand, QueueManager: "ORDERS", Command: harmlessCommand, Timeout: -time.Second}),
	prependAction("timeout of more than a day", "exceeds the maximum of 24h0m0s", sdk.Action{
		ID:           "x",
		Kind:         sdk.KindCommand,
		QueueManager: "ORDERS",
		Command:      harmlessCommand,
		Timeout:      24*time.Hour + 1,
	}),
	prependAction("a command with the wrong queue manager", `labelled "STOCK"`, sdk.Action{ID: "x", Kind: sdk.KindCommand, QueueManager: "STOCK", Command: harmlessCommand}),
	prependAction("an alert with the wrong queue manager", `labelled "STOCK"`, sdk.Action{ID: "x", Kind: sdk.KindAlert, QueueManager: "STOCK"}),
	prependAction("an alert with a command", "must not have a command", sdk.Action{ID: "x", Kind: sdk.KindAlert, QueueManager: "ORDERS", Command: harmlessCommand}),
	changeEachAction("a delete with the wrong queue manager", `labelled "STOCK"`, func(a *sdk.Action) { a.QueueManager = "STOCK" }),
	prependAction("a command for another queue manager", `is for "STOCK"`, sdk.Action{ID: "x", Kind: sdk.KindCommand, QueueManager: "ORDERS",
		Command: sdk.Command{Language: mq.CL, QueueManager: "STOCK", Text: recordImages}}),
	prependAction("a read-only query as a command", "must be a change", sdk.Action{ID: "x", Kind: sdk.KindCommand, QueueManager: "ORDERS",
		Command: sdk.Command{Language: mq.MQSC, QueueManager: "ORDERS", Text: "DISPLAY QMSTATUS"}}),
	prependAction("an unknown kind", "did not declare", sdk.Action{ID: "x", Kind: "perhaps"}),
	changeEachAction("a delete with a command", "must not have a command", func(a *sdk.Action) { a.Command = harmlessCommand }),
	changeEachAction("an archive of another queue manager's segment", "not the target", func(a *sdk.Action) {
		a.Kind, a.Store, a.Segment.QueueManager = sdk.KindArchive, "vault", "STOCK"
	}),
	changeEachAction("an archive with a command", "must not have a command", func(a *sdk.Action) {
		a.Kind, a.Store, a.Command = sdk.KindArchive, "vault", harmlessCommand
	}),
	{"a delete that contradicts its verdict", finding.ActionRefused, "the plan itself keeps", func(_ context.Context, p *sdk.Plan, _ mq.Querier) {
		for m := range p.Decision.Managers {
			for i := range p.Decision.Managers[m].Verdicts {
				p.Decision.Managers[m].Verdicts[i].Kind = recovery.Keep
			}
		}
	}},
}
