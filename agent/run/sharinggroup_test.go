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
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// All tasks of a run share the responses of a queue-sharing group. A query is sent again
// only if a task has changed the group in between. Only the policy "backup" has actions, and
// it runs before the task for archive logs.
func TestGroupIsObservedOncePerRun(t *testing.T) {
	fixture := newGroupFixture(t, 0)
	// runAndCount runs policies. It returns how often the most frequent query was sent,
	// and how often the print log map utility (CSQJU004) ran for QM01.
	runAndCount := func(mode connect.Mode, policyNames ...string) (maxRepeats, printLogMapRuns int) {
		clear(fixture.queries)
		fixture.run(mode, policyNames...)
		for q, n := range fixture.queries {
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
	fixture.runMQSC("DISPLAY GROUP") // the backups are then no longer fresh
	if _, printLogMapRuns := runAndCount(connect.Apply, "report", "backup"); printLogMapRuns != 2 {
		t.Errorf("apply with backups: CSQJU004 ran %d times, want once before and once after them", printLogMapRuns)
	}
}

// Two BACKUP CFSTRUCT commands hang, so their outcome is unknown. They are not sent again
// while they are running, even long after their timeout. Once the member has restarted,
// the backups are taken.
func TestStuckBackupIsNotRepeated(t *testing.T) {
	testrun.Integration(t)
	fixture := newGroupFixture(t, 0)
	fixture.injectFault("QMBK", "hang-backups")
	start := fixture.readGroup().Observed
	if got := countOutcomes(fixture.run(connect.Apply, "backup").Targets[0]); got != "[unknown:2]" {
		t.Fatalf("outcomes %s, want 2 unknown", got)
	}
	if waited := fixture.readGroup().Observed.Sub(start); waited < time.Hour || waited > time.Hour+3*time.Minute {
		t.Errorf("two timeouts of 30 minutes took %s of simulated time", waited)
	}
	// The hanging commands have left open intents in the ledger. The policy "report" may
	// not send backup commands, so its plugin smdsexpand is not asked to confirm them.
	if text := findingText(fixture.run(connect.Apply, "report").Targets[0], finding.OutcomeUnknown); text != "" {
		t.Errorf("smdsexpand was asked to confirm a backup: %s", text)
	}

	opts := fixture.options(connect.Apply, "backup")
	opts.Now = func() time.Time { return time.Now().Add(24 * time.Hour) } // long after the timeout
	rec, err := Run(t.Context(), opts)
	fixture.must(err)
	open, err := fixture.ledger.OpenIntents(t.Context(), "QSG1")
	fixture.must(err)
	if later := rec.Targets[0]; len(open) != 2 || len(later.Actions) != 0 || findingText(later, finding.OutcomeUnknown) == "" {
		t.Errorf("%d open intents, outcomes %s, findings %v", len(open), countOutcomes(later), later.Findings)
	}

	fixture.injectFault("QMBK", "crash")
	fixture.withOpenEstate(func(e *sim.Estate) {
		_, err := e.Console(t.Context(), "QMBK", []byte("START QMGR"))
		fixture.must(err)
	})
	got := countOutcomes(fixture.run(connect.Apply, "backup").Targets[0])
	if open, err = fixture.ledger.OpenIntents(t.Context(), "QSG1"); got != "[done:2]" || len(open) != 0 || err != nil {
		t.Errorf("after the restart: outcomes %s, %d open intents, %v", got, len(open), err)
	}
}

// A saved plan contains two BACKUP CFSTRUCT commands that hang. Another backup, taken
// between planning and applying, must not be mistaken for their result. A second saved
// plan with the same commands is rejected while they hang.
func TestSavedBackupIsConfirmedByItsOwnResult(t *testing.T) {
	testrun.Integration(t)
	fixture := newGroupFixture(t, 0)
	apply := func(saved planfile.Plan) record.Target {
		opts := fixture.options(connect.Apply, "backup")
		opts.SavedPlan = &saved
		rec, err := Run(t.Context(), opts)
		fixture.must(err)
		return rec.Targets[0]
	}
	_, saved, err := PlanToSave(t.Context(), fixture.options(connect.Plan, "backup"))
	fixture.must(err)
	fixture.runMQSC("BACKUP CFSTRUCT(*) CMDSCOPE(QMBK)")
	opts := fixture.options(connect.Plan, "backup")
	opts.Host = "elsewhere" // gives the plan another ID
	_, second, err := PlanToSave(t.Context(), opts)
	fixture.must(err)
	fixture.injectFault("QMBK", "hang-backups")
	if got := countOutcomes(apply(saved)); got != "[unknown:2]" {
		t.Errorf("outcomes %s, want 2 unknown", got)
	}
	if got := apply(second).Error; !strings.Contains(got, string(planfile.CommandOutdated)) {
		t.Errorf("applying the second plan while the backups hang: error %q, want CommandOutdated", got)
	}
}

// mqhk keeps no copies of z/OS logs, so restore and prune refuse a queue-sharing group.
func TestGroupHasNoStores(t *testing.T) {
	target := mq.Target{Name: "QSG1", Platform: mq.ZOS, Group: true}
	_, restoreErr := restore.Run(t.Context(), restore.Options{Target: target})
	_, pruneErr := prune.Run(t.Context(), prune.Options{Target: target})
	if !errors.Is(restoreErr, connect.ErrNoStores) || !errors.Is(pruneErr, connect.ErrNoStores) {
		t.Errorf("restore error %v, prune error %v; want ErrNoStores for both", restoreErr, pruneErr)
	}
}
