package ledger

import (
	"slices"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
)

func TestPreviousRuns(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	newRun := func(id, mode string, targets ...string) record.Record {
		rec := testRecord(id, newClock().Now())
		plan := rec.Targets[0]
		rec.Run.Mode, rec.Targets = mode, nil
		for _, plan.Name = range targets {
			rec.Targets = append(rec.Targets, plan)
		}
		return rec
	}
	otherTask := newRun("other-task", "apply", "A")
	otherTask.Targets[0].Task = "reports"
	for _, rec := range []record.Record{
		newRun("1", "plan", "A", "B", "C"), newRun("2", "apply", "A", "X"), newRun("3", "apply", "A", "B"),
		newRun("restore", "restore", "A"), otherTask,
	} {
		must(t, l.BeginRun(t.Context(), rec))
		must(t, l.FinishRun(t.Context(), rec))
	}
	must(t, l.BeginRun(t.Context(), newRun("unfinished", "apply", "A")))

	for id, want := range map[string][]string{
		"not recorded": {"3 A", "3 B", "1 C"},
		"3":            {"2 A", "1 B", "1 C"},
		"1":            nil,
	} {
		runs, err := l.PreviousRuns(t.Context(), newRun(id, "plan", "A", "B", "C", "NEW"))
		must(t, err)
		var got []string
		for _, run := range runs {
			for _, target := range run.Targets {
				got = append(got, run.Run.ID+" "+target.Name)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("before run %q: got %q, want %q", id, got, want)
		}
	}
}
