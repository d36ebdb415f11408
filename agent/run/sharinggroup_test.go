package run

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
)

func TestGroupIsObservedOncePerRun(t *testing.T) {
	g := newGroupFixture(t, 0)
	// runAndCount runs policies. It returns how often the most frequent query was sent,
	// and how often the print log map utility (CSQJU004) ran for QM01.
	runAndCount := func(mode connect.Mode, names ...string) (maxRepeats, printLogMapRuns int) {
		clear(g.queries)
		g.run(mode, names...)
		for q, n := range g.queries {
			maxRepeats = max(maxRepeats, n)
			if q.Language == mq.Job && q.QueueManager == "QM01" {
				printLogMapRuns = n
			}
		}
		return maxRepeats, printLogMapRuns
	}
	if maxRepeats, printLogMapRuns := runAndCount(connect.Plan, "report", "backup"); maxRepeats != 1 || printLogMapRuns != 1 {
		t.Errorf("dry run: a query was sent %d times, CSQJU004 ran %d times; want 1 and 1", maxRepeats, printLogMapRuns)
	}
	if maxRepeats, printLogMapRuns := runAndCount(connect.Apply, "report"); maxRepeats != 1 || printLogMapRuns != 1 {
		t.Errorf("apply without actions: a query was sent %d times, CSQJU004 ran %d times; want 1 and 1", maxRepeats, printLogMapRuns)
	}
	if _, printLogMapRuns := runAndCount(connect.Apply, "report", "backup"); printLogMapRuns != 1 {
		t.Errorf("backups last: CSQJU004 ran %d times, want 1", printLogMapRuns)
	}
	if _, printLogMapRuns := runAndCount(connect.Apply, "backup", "report"); printLogMapRuns != 2 {
		t.Errorf("backups first: CSQJU004 ran %d times, want once before and once after them", printLogMapRuns)
	}
}

func TestStuckBackupIsNotRepeated(t *testing.T) {
	skipSequentialIfShort(t)
	g := newGroupFixture(t, 0)
	g.injectFault("QMBK", "hang-backups")
	start := g.readGroup().Observed
	if got := countOutcomes(g.run(connect.Apply, "backup").Targets[0]); got != "[unknown:2]" {
		t.Fatalf("outcomes %s", got)
	}
	if waited := g.readGroup().Observed.Sub(start); waited < time.Hour || waited > time.Hour+3*time.Minute {
		t.Errorf("two timeouts of 30 minutes took %s of simulated time", waited)
	}
	if text := findingText(g.run(connect.Apply, "report").Targets[0], finding.OutcomeUnknown); text != "" {
		t.Errorf("smdsexpand was asked to confirm a backup: %s", text)
	}

	opts := g.options(connect.Apply, "backup")
	opts.Now = func() time.Time { return time.Now().Add(24 * time.Hour) } // long after the timeout
	rec, err := Run(t.Context(), opts)
	g.must(err)
	open, err := g.ledger.OpenIntents(t.Context(), "QSG1")
	g.must(err)
	if later := rec.Targets[0]; len(open) != 2 || len(later.Actions) != 0 || findingText(later, finding.OutcomeUnknown) == "" {
		t.Errorf("%d open intents, outcomes %s, findings %v", len(open), countOutcomes(later), later.Findings)
	}

	g.injectFault("QMBK", "crash")
	g.withOpenEstate(func(e *sim.Estate) {
		_, err := e.Console(t.Context(), "QMBK", []byte("START QMGR"))
		g.must(err)
	})
	got := countOutcomes(g.run(connect.Apply, "backup").Targets[0])
	if open, err = g.ledger.OpenIntents(t.Context(), "QSG1"); got != "[done:2]" || len(open) != 0 || err != nil {
		t.Errorf("after the restart: outcomes %s, %d open intents, %v", got, len(open), err)
	}
}

// A saved plan contains a BACKUP CFSTRUCT command that hangs. Another backup, taken
// between planning and applying, must not be mistaken for its result.
func TestSavedBackupIsConfirmedByItsOwnResult(t *testing.T) {
	skipSequentialIfShort(t)
	g := newGroupFixture(t, 0)
	apply := func(saved planfile.Plan) record.Target {
		opts := g.options(connect.Apply, "backup")
		opts.SavedPlan = &saved
		rec, err := Run(t.Context(), opts)
		g.must(err)
		return rec.Targets[0]
	}
	_, saved, err := PlanToSave(t.Context(), g.options(connect.Plan, "backup"))
	g.must(err)
	g.console("BACKUP CFSTRUCT(*) CMDSCOPE(QMBK)")
	opts := g.options(connect.Plan, "backup")
	opts.Host = "elsewhere" // gives the plan another ID
	_, second, err := PlanToSave(t.Context(), opts)
	g.must(err)
	g.injectFault("QMBK", "hang-backups")
	if got := countOutcomes(apply(saved)); got != "[unknown:2]" {
		t.Errorf("outcomes %s", got)
	}
	if got := apply(second).Error; !strings.Contains(got, string(planfile.CommandOutdated)) {
		t.Errorf("a saved backup of a structure that is being backed up: %q", got)
	}
}

func TestGroupHasNoStores(t *testing.T) {
	target := mq.Target{Name: "QSG1", Platform: mq.ZOS, Group: true}
	_, restoreErr := restore.Run(t.Context(), restore.Options{Target: target})
	_, pruneErr := prune.Run(t.Context(), prune.Options{Target: target})
	if !errors.Is(restoreErr, connect.ErrNoStores) || !errors.Is(pruneErr, connect.ErrNoStores) {
		t.Errorf("restore: %v; prune: %v", restoreErr, pruneErr)
	}
}
