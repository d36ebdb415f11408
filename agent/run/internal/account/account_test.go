package account

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const segmentBytes = 10

// decisionOf reads segments such as "a:delete b:keep". A name may begin with a queue manager, as in
// "QM2/a". A verdict may end with a reason, as in "delete=in-store". A segment with the verdict archived or
// lost is absent, and one whose name ends with "~" is migrated.
func decisionOf(text string) recovery.Decision {
	var decision recovery.Decision
	for word := range strings.FieldsSeq(text) {
		name, verdictText, _ := strings.Cut(word, ":")
		kind, reason, _ := strings.Cut(verdictText, "=")
		id := idOf(strings.TrimSuffix(name, "~"))
		if n := len(decision.Managers); n == 0 || decision.Managers[n-1].Inventory.QueueManager != id.QueueManager {
			decision.Managers = append(decision.Managers, recovery.ManagerDecision{Inventory: recovery.Inventory{QueueManager: id.QueueManager}})
		}
		m := &decision.Managers[len(decision.Managers)-1]
		position := recovery.Position(len(m.Verdicts) + 1)
		s := recovery.Segment{ID: id, From: position, To: position, Bytes: segmentBytes, State: recovery.Online, Migrated: strings.HasSuffix(name, "~")}
		verdict := recovery.Verdict{Kind: recovery.ParseVerdictKind(kind), Reason: recovery.Reason(reason)}
		if verdict.Kind == recovery.Archived || verdict.Kind == recovery.Lost {
			s.State = recovery.Absent
			s.Bytes = 0
		}
		m.Inventory.Segments = append(m.Inventory.Segments, s)
		m.Verdicts = append(m.Verdicts, verdict)
	}
	return decision
}

func idOf(name string) recovery.SegmentID {
	if manager, segment, ok := strings.Cut(name, "/"); ok {
		return recovery.SegmentID{QueueManager: manager, Name: segment}
	}
	return recovery.SegmentID{QueueManager: "QM1", Name: name}
}

// roundOf returns a round with the segments of [decisionOf], and with actions such as
// "archive:a:done delete:a:failed".
func roundOf(segments, actions string, remover recovery.Remover) Round {
	plan := sdk.Plan{Decision: decisionOf(segments)}
	for i := range plan.Decision.Managers {
		plan.Decision.Managers[i].Inventory.Remover = remover
	}
	outcomes := perform.Outcomes{}
	for word := range strings.FieldsSeq(actions) {
		parts := strings.Split(word, ":")
		plan.Actions = append(plan.Actions, sdk.Action{ID: word, Kind: sdk.Kind(parts[0]), Segment: idOf(parts[1]), Object: parts[1]})
		if state := sdk.State(parts[2]); state != sdk.Planned {
			outcomes[word] = perform.Outcome{{Result: perform.Result{Result: sdk.Result{State: state}}, Count: 1}}
		}
	}
	round := NewRound(guard.Task{}, guard.Result{Plan: plan}, nil)
	if len(outcomes) > 0 {
		round.Outcomes = outcomes
	}
	return round
}

func applyOf(rounds ...Round) Task {
	noCommands := func(sdk.Action, bool) ([]sdk.Command, error) { return nil, nil }
	return Task{IsApply: true, Commands: noCommands, Rounds: rounds}
}

func TestSegmentsOfApply(t *testing.T) {
	type round struct{ segments, actions string }
	for _, test := range []struct {
		name     string
		rounds   []round
		remover  recovery.Remover
		change   func(*Task)
		segments string // the results; "!" follows if the copy is needed
		totals   record.Totals
	}{
		{
			name: "each round deletes",
			rounds: []round{
				{"a:delete b:keep c:keep", "delete:a:done command:images:done"},
				{"b:delete c:keep d:keep", "delete:b:done"},
				{"c:keep d:keep", ""},
			},
			segments: "a:deleted b:deleted c:kept d:kept",
			totals:   record.Totals{Segments: 4, Delete: 2, Keep: 2, BytesFreed: 20, BytesKept: 20},
		},
		{
			name:     "deletes that do not succeed",
			rounds:   []round{{"a:delete b:delete c:delete d:delete e:defer", "delete:a:unknown delete:b:failed delete:c:skipped delete:d:planned"}},
			segments: "a:unknown b:not-deleted c:not-deleted d:not-deleted e:kept",
			totals:   record.Totals{Segments: 5, Defer: 5, NotDeleted: 4, BytesKept: 50},
		},
		{
			name:     "a deleted segment is still listed",
			rounds:   []round{{"a:delete b:delete", "delete:a:done delete:b:done"}},
			change:   func(t *Task) { t.StillListed = []recovery.SegmentID{idOf("b")} },
			segments: "a:deleted b:not-deleted",
			totals:   record.Totals{Segments: 2, Delete: 1, Defer: 1, NotDeleted: 1, BytesFreed: 10, BytesKept: 10},
		},
		{
			name: "the copy and the delete are in different rounds",
			rounds: []round{
				{"a:archive b:archive c:archive", "archive:a:done archive:b:done archive:c:failed"},
				{"a:delete=in-store b:keep c:keep", "delete:a:done"},
			},
			segments: "a:archived+deleted! b:archived c:kept",
			totals:   record.Totals{Segments: 3, Delete: 1, Archive: 2, Keep: 2, BytesFreed: 10, BytesKept: 20},
		},
		{
			name: "the images end the need for some copies",
			rounds: []round{
				{"a:archived b:delete=in-store c:delete=in-store d:keep", "delete:b:done delete:c:done command:images:done"},
				{"c:archived d:keep", ""},
			},
			segments: "b:deleted c:deleted! d:kept",
			totals:   record.Totals{Segments: 3, Delete: 2, Keep: 1, BytesFreed: 20, BytesKept: 10},
		},
		{
			name:     "a deleted segment turns out to be lost",
			rounds:   []round{{"a:delete=in-store b:keep", "delete:a:done"}, {"a:lost b:keep", ""}},
			segments: "a:deleted! b:kept",
			totals:   record.Totals{Segments: 2, Delete: 1, Keep: 1, Lost: 1, BytesKept: 10},
		},
		{
			name:   "a copy fails verification",
			rounds: []round{{"a:archived b:archived c:keep", ""}},
			change: func(t *Task) {
				t.Verification = &Verification{HasCopy: func(id recovery.SegmentID) bool { return id.Name == "a" }}
			},
			segments: "a:absent b:absent c:kept",
			totals:   record.Totals{Segments: 1, Keep: 1, Archived: 1, Lost: 1, BytesKept: 10},
		},
		{
			name:     "MQ removes extents between the rounds",
			rounds:   []round{{"a:keep b:keep", "command:images:done"}, {"b:keep c:keep", ""}},
			remover:  recovery.ByManager,
			segments: "a:removed-by-mq b:kept c:kept",
			totals:   record.Totals{Segments: 3, RemovedByMQ: 1, Keep: 2, BytesKept: 20},
		},
		{
			name:    "MQ removes an extent after the last round",
			rounds:  []round{{"a:archive b:keep", "archive:a:done mark-archived:a:done"}},
			remover: recovery.ByManagerOnceArchived,
			change: func(t *Task) {
				after := decisionOf("b:keep").Managers[0].Inventory
				after.Remover = recovery.ByManagerOnceArchived
				t.ReadBack = new(NewReadBack(mq.Target{}, record.Guarantee{}, []recovery.Inventory{after}))
			},
			segments: "a:archived+removed-by-mq b:kept",
			totals:   record.Totals{Segments: 2, RemovedByMQ: 1, Archive: 1, Keep: 1, BytesKept: 10},
		},
		{
			name:     "a later round cannot list the log",
			rounds:   []round{{"a:keep", "command:images:done"}, {"", ""}},
			remover:  recovery.ByManager,
			segments: "a:kept",
			totals:   record.Totals{Segments: 1, Keep: 1, BytesKept: 10},
		},
		{
			name:     "migrated logs take no space",
			rounds:   []round{{"a~:delete b~:keep c:archive d:keep", "delete:a:done archive:c:done"}},
			change:   func(t *Task) { t.Migrates = true },
			segments: "a:deleted b:kept c:migrated d:kept",
			totals:   record.Totals{Segments: 4, Delete: 1, Archive: 1, Keep: 3, BytesKept: 10, Migrated: 2, BytesMigrated: 20},
		},
		{
			name: "the logs of each member stay together",
			rounds: []round{
				{"QM1/a:delete QM1/b:keep QM2/x:delete QM2/y:keep", "delete:QM1/a:done delete:QM2/x:done"},
				{"QM1/b:keep QM1/c:keep QM2/y:keep", ""},
			},
			segments: "a:deleted b:kept c:kept x:deleted y:kept",
			totals:   record.Totals{Segments: 5, Delete: 2, Keep: 3, BytesFreed: 20, BytesKept: 30},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			task := applyOf()
			for _, r := range test.rounds {
				task.Rounds = append(task.Rounds, roundOf(r.segments, r.actions, test.remover))
			}
			if test.change != nil {
				test.change(&task)
			}
			rec := Build(task)
			var got []string
			for _, s := range rec.Segments {
				got = append(got, s.Name+":"+string(s.Result))
				if s.CopyIsNeeded {
					got[len(got)-1] += "!"
				}
			}
			if text := strings.Join(got, " "); text != test.segments {
				t.Errorf("got  %s\nwant %s", text, test.segments)
			}
			if rec.Totals != test.totals {
				t.Errorf("got  %+v\nwant %+v", rec.Totals, test.totals)
			}
			if again := Build(task); !reflect.DeepEqual(again, rec) {
				t.Error("Build has changed the task")
			}
		})
	}
}

func TestDryRunHasNoResults(t *testing.T) {
	task := applyOf(roundOf("a~:delete b:delete c:archive+delete d:keep", "delete:b:planned", recovery.ByHousekeeper))
	task.IsApply = false
	rec := Build(task)
	want := record.Totals{Segments: 4, Delete: 3, Archive: 1, Keep: 1, BytesFreed: 20, BytesKept: 10, Migrated: 1, BytesMigrated: 10}
	if rec.Totals != want || slices.ContainsFunc(rec.Segments, func(s record.Segment) bool { return s.Result != "" }) {
		t.Errorf("got %+v, %+v", rec.Totals, rec.Segments)
	}
}

// After a failed copy, the next round plans the skipped work again.
func TestSkippedActionsAreReplaced(t *testing.T) {
	task := applyOf(roundOf("a:archive+delete", "archive:a:failed delete:a:skipped command:images:skipped", recovery.ByHousekeeper))
	if task.WouldRepeatAction(perform.CopyFailed) || !task.WouldRepeatAction(perform.CopiesWork) {
		t.Error("only a round without copies may follow")
	}
	if got := len(task.Results(perform.CopyFailed)); got != 1 {
		t.Errorf("the plugin gets %d results, want only that of the copy", got)
	}
	if got := len(Build(task).Actions); got != 3 {
		t.Errorf("without a next round, the record has %d actions, want all", got)
	}
	next := roundOf("a:defer", "command:images:done", recovery.ByHousekeeper)
	next.Copying = perform.CopyFailed
	task.Rounds = append(task.Rounds, next)
	if got := len(Build(task).Actions); got != 2 {
		t.Errorf("the record has %d actions, want the copy and the later command", got)
	}
}

func TestFindingsOfApply(t *testing.T) {
	warning := finding.Finding{Code: finding.ChainLong, Severity: finding.Warning, Message: "first"}
	repeated := finding.Finding{Code: finding.ChainLong, Severity: finding.Warning, Message: "second"}
	other := finding.Finding{Code: finding.BackupLate, Severity: finding.Warning, Message: "other"}
	remark := finding.Finding{Code: finding.LimitReached, Severity: finding.Info, Message: "remark"}
	ofApply := finding.Finding{Code: finding.OutcomeUnknown, Severity: finding.Critical, Message: "of an apply"}
	marked := finding.Finding{Code: finding.CopyMarked, Severity: finding.Warning, Message: "marked"}
	damage := finding.Finding{Code: finding.SegmentUnreadable, Severity: finding.Critical, Message: "damage", BlocksDeletion: true}
	store := finding.Finding{Code: finding.StoreUnusable, Severity: finding.Warning, Message: "store"}
	noImages := finding.Finding{Code: finding.ImagesNotRecorded, Severity: finding.Warning, Message: "no images"}
	forecast := finding.New(finding.SegmentAtRisk, "forecast").WithMeasurement(1043, finding.Count)
	plan := func(findings ...finding.Finding) *Round {
		round := roundOf("a:delete", "delete:a:done", recovery.ByHousekeeper)
		round.Findings = findings
		return &round
	}
	withGap := func(round *Round) *Round {
		round.Unanswered = []string{"DISPLAY QMSTATUS"}
		return round
	}
	withStore := func(round *Round) *Round {
		round.ActionFindings = []finding.Finding{store}
		return round
	}
	withCommand := func(round *Round) *Round {
		findings := round.Findings
		*round = roundOf("a:keep", "command:images:failed", recovery.ByHousekeeper)
		round.Findings = findings
		return round
	}
	for _, test := range []struct {
		name   string
		rounds []*Round
		final  *Round
		want   string
	}{
		{"a later round has checked it", []*Round{plan(warning, remark), plan()}, nil, ""},
		{"a later round repeats it", []*Round{plan(warning), plan(repeated)}, nil, "second"},
		{"a later round lacks data", []*Round{plan(warning, remark), withGap(plan())}, nil, "first"},
		{"two later rounds lack that data", []*Round{plan(warning), withGap(plan()), withGap(plan())}, nil, "first"},
		{"the data was always missing", []*Round{withGap(plan(warning)), withGap(plan())}, nil, ""},
		{"no plan can check it", []*Round{plan(ofApply, marked), plan()}, plan(), "of an apply, marked"},
		{"damage is still named", []*Round{plan(damage), plan(), plan()}, nil, "damage (resolved by this run)"},
		{"the store is checked only for a copy", []*Round{withStore(plan()), plan()}, plan(), "store"},
		{"the store is reported once", []*Round{withStore(plan()), withStore(plan())}, nil, "store"},
		{"nothing has checked the last actions", []*Round{plan(warning)}, nil, "first"},
		{"the last actions have resolved it", []*Round{plan(warning, remark)}, plan(), "first (resolved by this run), remark"},
		{"the final plan repeats it", []*Round{plan(warning)}, plan(repeated), "first"},
		{"the final plan finds it worse", []*Round{plan(warning)}, plan(repeated.WithSeverity(finding.Critical)), "second"},
		{"the final plan repeats it after a command", []*Round{withCommand(plan(warning))}, plan(repeated), "second"},
		{"the images would fit now", []*Round{plan(noImages)}, plan(), "no images"},
		{"the last backups were a little smaller", []*Round{withCommand(plan(forecast))}, plan(), "forecast"},
		{"the final plan lacks data", []*Round{plan(warning)}, withGap(plan()), "first"},
		{"the final plan has more deletes", []*Round{plan(warning)}, plan(repeated, other), "first"},
		{"the final plan judges a command", []*Round{withCommand(plan())}, plan(other, remark), "other, remark"},
	} {
		t.Run(test.name, func(t *testing.T) {
			task := applyOf()
			for _, round := range test.rounds {
				task.Rounds = append(task.Rounds, *round)
			}
			task.FinalPlan = test.final
			var got []string
			for _, f := range Build(task).Findings {
				got = append(got, f.Message)
				if strings.Contains(f.Message, "resolved") && (f.Severity != finding.Info || f.BlocksDeletion) {
					t.Errorf("%+v is still an alarm", f)
				}
			}
			if text := strings.Join(got, ", "); text != test.want {
				t.Errorf("got %q, want %q", text, test.want)
			}
		})
	}
}

func TestFinalPlanIsMadeOnlyAfterChanges(t *testing.T) {
	warning := []finding.Finding{{Code: finding.ChainLong, Severity: finding.Warning}}
	for _, test := range []struct {
		actions  string
		findings []finding.Finding
		want     bool
	}{
		{"delete:a:done", warning, true},
		{"delete:a:done", nil, false},
		{"delete:a:done", []finding.Finding{{Code: finding.OutcomeUnknown, Severity: finding.Critical}}, false},
		{"delete:a:failed", warning, false},
		{"alert:a:done", warning, false},
		{"command:images:failed", nil, true},
		{"command:images:skipped", nil, false},
	} {
		round := roundOf("a:delete", test.actions, recovery.ByHousekeeper)
		round.Findings = test.findings
		if got := applyOf(round).NeedsFinalPlan(true); got != test.want {
			t.Errorf("%s with %v: got %t", test.actions, test.findings, got)
		}
	}
}
