package run

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/journal"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// alertOnlyPlugin plans one alert and ignores the log.
type alertOnlyPlugin struct{ journalAdapter }

func (alertOnlyPlugin) Describe() sdk.Description {
	d := journal.Plugin{Version: "1"}.Describe()
	d.Actions = []sdk.Kind{sdk.KindAlert}
	return d
}

func (alertOnlyPlugin) PlanRanges(context.Context, sdk.Request, mq.Querier, func(string)) (sdk.Plan, error) {
	return sdk.Plan{Actions: []sdk.Action{{ID: "do", Kind: sdk.KindAlert, QueueManager: "ORDERS", Object: "reports", Reason: "they are old"}}}, nil
}

func (alertOnlyPlugin) Confirms() bool { return false }

// The first run on a target is a dry run. The second must apply even if the plugin never
// reads the log, because the agent observes the target itself.
func TestApplyWithPluginThatIgnoresLog(t *testing.T) {
	fixture := newJournalFixture(t, 2)
	fixture.plugin = alertOnlyPlugin{}
	first := fixture.run(connect.Apply, "unsaved").Targets[0]
	if !hasFinding(first, finding.FirstRun) || first.Observed == "" {
		t.Fatalf("the first run, observed at %q: %v", first.Observed, first.Findings)
	}
	second := fixture.run(connect.Apply, "unsaved").Targets[0]
	if len(second.Actions) != 1 || second.Actions[0].Outcome != "done" || second.Actions[0].Evidence != "logged" {
		t.Errorf("the second run: %v\n%s", second.Findings, formatActions(second))
	}
}

// A plugin can ask to plan again after its actions have run. In this second round it
// receives the results of the first, and its action IDs get the prefix "2:". A dry run
// has only one round. The plugin's command, whose action ID is "do", records media
// images, which makes more receivers eligible for deletion.
func TestPluginCanRequestSecondRound(t *testing.T) {
	fixture := newDeletableFixture(t)
	fixture.advanceHours(20)
	plugin := newCommandPlugin(recordImages)
	plugin.replan = true
	fixture.plugin = plugin
	fixture.run(connect.Plan, "unsaved")
	if len(*plugin.requests) != 1 {
		t.Fatalf("the dry run planned %d times, want 1", len(*plugin.requests))
	}
	before := fixture.receivers()
	*plugin.requests = nil
	rec := fixture.run(connect.Apply, "unsaved")
	target := rec.Targets[0]
	if rec.Run.Outcome != record.Done || len(*plugin.requests) != 2 {
		t.Fatalf("%s after %d plans: %v", rec.Run.Outcome, len(*plugin.requests), target.Findings)
	}
	second := (*plugin.requests)[1]
	if second.Round != 2 || len(second.PreviousResults) == 0 || second.PreviousResults[0].Action != "do" || second.PreviousResults[0].State != sdk.Done {
		t.Errorf("the second request: %+v", second)
	}
	secondRoundDeletes := 0
	ids := map[string]bool{}
	for _, a := range target.Actions {
		if ids[a.ID] {
			t.Errorf("duplicate action ID %s", a.ID)
		}
		ids[a.ID] = true
		if strings.HasPrefix(a.ID, "2:delete") {
			secondRoundDeletes++
		}
	}
	if secondRoundDeletes == 0 || len(fixture.receivers()) != len(before)-target.ReadBack.Deleted {
		t.Errorf("the second round deleted nothing:\n%s", formatActions(target))
	}
}

// A delete limit applies to the deletes of all rounds of a run together.
func TestLimitsSpanRounds(t *testing.T) {
	for _, limit := range []string{"max_deletes = 3", "max_percent = 70"} {
		t.Run(limit, func(t *testing.T) {
			fixture := newDeletableFixture(t)
			fixture.advanceHours(40)
			fixture.policyText = strings.Replace(fixture.policyText, `unsaved  = "delete"`, fmt.Sprintf("unsaved  = \"delete\"\n    limits {\n      %s\n    }", limit), 1)
			plugin := newCommandPlugin(recordImages)
			plugin.replan = true
			fixture.plugin = plugin
			before := len(fixture.receivers())
			rec := fixture.run(connect.Apply, "unsaved")
			deleted := rec.Targets[0].ReadBack.Deleted
			maxDeleted := map[string]int{"max_deletes = 3": 3, "max_percent = 70": before * 70 / 100}[limit]
			if deleted == 0 || deleted > maxDeleted {
				t.Errorf("%d of %d receivers deleted, want between 1 and %d; outcomes %s", deleted, before, maxDeleted, actionOutcomes(rec))
			}
		})
	}
}

// alwaysReplanPlugin asks for another round in every plan.
type alwaysReplanPlugin struct{ commandPlugin }

func (p alwaysReplanPlugin) PlanRanges(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error) {
	plan, err := p.commandPlugin.PlanRanges(ctx, request, querier, progress)
	plan.Replan = true
	plan.Actions = append(plan.Actions, sdk.Action{ID: "once more", Kind: sdk.KindAlert, Object: "ORDERS"})
	return plan, err
}

func TestRoundsAreLimited(t *testing.T) {
	fixture := newDeletableFixture(t)
	plugin := alwaysReplanPlugin{newCommandPlugin(recordImages)}
	fixture.plugin = plugin
	rec := fixture.run(connect.Apply, "unsaved")
	if got := len(*plugin.requests); got != maxRounds || rec.Run.Outcome != record.Done {
		t.Errorf("%d plans and outcome %s, want maxRounds plans and applied", got, rec.Run.Outcome)
	}
	var ids []string
	for _, a := range rec.Targets[0].Actions {
		if strings.HasSuffix(a.ID, "once more") {
			ids = append(ids, a.ID+" "+string(a.Outcome))
		}
	}
	if got := strings.Join(ids, ", "); got != "once more done, 2:once more done, 3:once more done, 4:once more done, 5:once more done, 6:once more done" {
		t.Errorf("alerts: %s; want one done in each round", got)
	}
	for i, request := range *plugin.requests {
		if request.Round != i+1 {
			t.Errorf("request %d has Round = %d", i+1, request.Round)
		}
	}
}

// max_percent applies to the whole run, and is relative to the number of segments at its
// start. The limit takes effect even if each round alone stays within it.
func TestPercentLimitSpansRounds(t *testing.T) {
	// applyWithLimit applies with max_percent set, unless limit is 0. It returns the
	// number of receivers at the start, deleted in the first round, and deleted in total.
	applyWithLimit := func(limit int) (initial, firstRound, total int) {
		fixture := newJournalFixture(t, 12)
		fixture.runCommands(changeReceiver, recordImages) // the first round deletes the receivers that exist now
		for range 12 {
			fixture.runCommands(changeReceiver) // the second round deletes these, after the plugin has recorded new images
		}
		fixture.run(connect.Plan, "unsaved")
		if limit > 0 {
			fixture.policyText = strings.Replace(fixture.policyText, `unsaved  = "delete"`, fmt.Sprintf("unsaved  = \"delete\"\n    limits {\n      max_percent = %d\n    }", limit), 1)
		}
		plugin := newCommandPlugin(recordImages)
		plugin.replan = true
		fixture.plugin = plugin
		initial = len(fixture.receivers())
		rec := fixture.run(connect.Apply, "unsaved")
		for _, a := range rec.Targets[0].Actions {
			if a.Kind == sdk.KindDelete && a.Outcome == sdk.Done && !strings.HasPrefix(a.ID, "2:") {
				firstRound++
			}
		}
		return initial, firstRound, initial - len(fixture.receivers())
	}
	initial, firstRound, total := applyWithLimit(0)
	afterFirstRound := initial - firstRound
	// Choose a limit slightly above the percentage that either round deletes on its own.
	limit := max(firstRound*100/initial, (total-firstRound)*100/afterFirstRound) + 2
	if limit*initial >= total*100 {
		t.Fatalf("of %d receivers, %d and then %d of %d were deleted: no limit separates one round from the whole run", initial, firstRound, total-firstRound, afterFirstRound)
	}
	if _, gotFirstRound, got := applyWithLimit(limit); gotFirstRound != firstRound || got != initial*limit/100 {
		t.Errorf("limit of %d percent: %d and then %d of %d were deleted, want %d in total", limit, gotFirstRound, got-gotFirstRound, initial, initial*limit/100)
	}
}

// A configuration change after planning stops the run before it deletes.
func TestConfigChangedDuringRun(t *testing.T) {
	fixture := newDeletableFixture(t)
	before := len(fixture.receivers())
	opts := fixture.options(connect.Apply, "unsaved")
	checks := 0
	opts.CheckConfig = func() error {
		if checks++; checks == 1 { // right after planning
			return nil
		}
		return errors.New("the configuration files have changed")
	}
	rec, err := Run(t.Context(), opts)
	fixture.must(err)
	if after := len(fixture.receivers()); !hasFinding(rec.Targets[0], finding.RunStopped) || after != before {
		t.Errorf("%d of %d receivers left; findings: %v", after, before, rec.Targets[0].Findings)
	}
}

// While a job waits for its turn, the others use or free space.
func TestJobObservesAgainAfterItsTurn(t *testing.T) {
	r := newRunner(newOneExtentFixture(t, "", false).options(connect.Apply, "saved"))
	shared := &targetState{responses: querycache.New(nil)}
	task := &lockedTask{runner: r, result: &result{job: r.jobs()[0]}, shared: shared, performer: perform.New(perform.Config{})}
	if err := task.takeTurn(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.ReleaseLease(t.Context(), task.turn, record.Done)
	if shared.responses != nil {
		t.Error("the next plan would use the earlier responses")
	}
}
