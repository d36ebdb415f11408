package run

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
)

// alwaysReplanPlugin asks for another round in every plan.
type alwaysReplanPlugin struct{ commandPlugin }

func (p alwaysReplanPlugin) Plan(ctx context.Context, request plugins.Request, asker mq.Asker, progress func(string)) (plugins.Plan, error) {
	plan, err := p.commandPlugin.Plan(ctx, request, asker, progress)
	plan.Again = true
	plan.Actions = append(plan.Actions, plugins.Action{ID: "once more", Kind: plugins.KindAlert, Object: "ORDERS"})
	return plan, err
}

func TestRoundsAreLimited(t *testing.T) {
	s := newReadySite(t)
	plugin := alwaysReplanPlugin{newCommandPlugin(recordImages)}
	s.plugin = plugin
	rec := s.run(connect.Apply, "unsaved")
	if got := len(*plugin.requests); got != maxRounds || rec.Run.Outcome != Applied {
		t.Errorf("%d plans, %s", got, rec.Run.Outcome)
	}
	var ids []string
	for _, a := range rec.Targets[0].Actions {
		if strings.HasSuffix(a.ID, "once more") {
			ids = append(ids, a.ID+" "+a.Outcome)
		}
	}
	if got := strings.Join(ids, ", "); got != "once more done, 2:once more done, 3:once more done" {
		t.Error(got)
	}
	for i, request := range *plugin.requests {
		if request.Round != i+1 {
			t.Errorf("plan %d is of round %d", i+1, request.Round)
		}
	}
}

// max_percent applies to the whole run, relative to the segments at its start, even if
// each round alone is within it.
func TestPercentLimitSpansRounds(t *testing.T) {
	apply := func(limit int) (initial, first, total int) {
		s := newJournalSite(t, 30)
		s.cl(changeReceiver, recordImages) // the first round deletes the receivers so far
		for range 12 {
			s.cl(changeReceiver) // the second deletes these, after the images
		}
		s.run(connect.Plan, "unsaved")
		if limit > 0 {
			s.policyText = strings.Replace(s.policyText, `unsaved  = "delete"`, fmt.Sprintf("unsaved  = \"delete\"\n    limits {\n      max_percent = %d\n    }", limit), 1)
		}
		plugin := newCommandPlugin(recordImages)
		plugin.again = true
		s.plugin = plugin
		initial = len(s.receivers())
		rec := s.run(connect.Apply, "unsaved")
		for _, a := range rec.Targets[0].Actions {
			if a.Kind == string(plugins.KindDelete) && a.Outcome == string(plugins.Done) && !strings.HasPrefix(a.ID, "2:") {
				first++
			}
		}
		return initial, first, initial - len(s.receivers())
	}
	initial, first, total := apply(0)
	rest := initial - first
	limit := max(first*100/initial, (total-first)*100/rest) + 2
	if limit*initial >= total*100 {
		t.Fatalf("of %d receivers, %d and then %d of %d were deleted: no limit separates one round from the whole run", initial, first, total-first, rest)
	}
	if _, early, got := apply(limit); early != first || got != initial*limit/100 {
		t.Errorf("limit of %d percent: %d and then %d of %d were deleted, want %d in total", limit, early, got-early, initial, initial*limit/100)
	}
}
