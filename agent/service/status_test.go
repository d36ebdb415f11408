package service

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/policies"
)

func TestFormatAge(t *testing.T) {
	for d, want := range map[time.Duration]string{
		-time.Second: "0s", 5 * time.Second: "5s", 125 * time.Second: "2m5s", 3*time.Hour + 59*time.Minute: "3h59m", 50 * time.Hour: "2d2h",
	} {
		if got := FormatAge(d); got != want {
			t.Errorf("FormatAge(%s) = %s, want %s", d, got, want)
		}
	}
}

// The status of a task names its last run (5), its last successful run (4) and its last
// successful apply (2). Run 3 belongs to another policy.
func TestTaskStatusUsesLatestRuns(t *testing.T) {
	now := time.Date(2026, 5, 28, 12, 0, 0, 0, time.UTC)
	summary := func(id string, ago time.Duration, dryRun, succeeded bool, policy string) ledger.Summary {
		return ledger.Summary{ID: id, DryRun: dryRun, Started: now.Add(-ago), Finished: now.Add(-ago + time.Minute), Outcome: "done",
			Targets: []ledger.TargetSummary{{Target: "ORDERS", Task: "receivers", Policy: policy, Succeeded: succeeded}}}
	}
	const dryRun, apply = true, false
	const succeeded, failed = true, false
	runs := []ledger.Summary{
		summary("5", time.Hour, apply, failed, "night"),
		summary("4", 2*time.Hour, dryRun, succeeded, "night"),
		summary("3", 3*time.Hour, apply, succeeded, "other"),
		summary("2", 26*time.Hour, apply, succeeded, "night"),
		summary("1", 50*time.Hour, apply, succeeded, "night"),
	}
	got := newTaskStatus(runs, "ORDERS", "night", "receivers", now)
	if got.Last.Run != "5" || got.LastSuccess.Run != "4" || got.LastApply.Run != "2" || got.LastApply.Age != "1d2h" {
		t.Errorf("last run %+v, last success %+v, last apply %+v; want runs 5, 4 and 2", got.Last, got.LastSuccess, got.LastApply)
	}
	if got := newTaskStatus(runs, "PAY", "night", "receivers", now); got.Last != nil || got.LastSuccess != nil {
		t.Errorf("status of PAY, which has no runs: %+v", got)
	}
}

// Only the runs missed since the last run that took place are reported. Here the run of
// 26 May takes place, and those of 25, 27 and 28 May are missed.
func TestMissedRuns(t *testing.T) {
	now := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	l, err := ledger.Open(t.Context(), filepath.Join(t.TempDir(), "ledger"), ledger.Options{Clock: func() time.Time { return now }})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	newScheduledRun := func(key string) ledger.ScheduledRun {
		now = now.Add(time.Hour)
		return ledger.ScheduledRun{Target: "ORDERS", Task: "night/receivers", Policy: "night", Key: key, Holder: "a test", TTL: time.Minute}
	}
	recordMissed := func(key string) error {
		return l.RecordMissed(t.Context(), newScheduledRun(key), "nothing was running")
	}
	if err := recordMissed("2026-05-25T02:00"); err != nil {
		t.Fatal(err)
	}
	lease, err := l.Claim(t.Context(), newScheduledRun("2026-05-26T02:00"))
	if err = errors.Join(err, lease.Release(t.Context(), "done"), recordMissed("2026-05-27T02:00"), recordMissed("2026-05-28T02:00")); err != nil {
		t.Fatal(err)
	}
	got, err := missedRuns(t.Context(), l, "ORDERS", "night/receivers", &policies.Schedule{Cron: "0 2 * * *", Timezone: "Europe/Berlin"})
	want := []MissedRun{
		{"2026-05-28T02:00", time.Date(2026, 5, 28, 0, 0, 0, 0, time.UTC), "nothing was running"},
		{"2026-05-27T02:00", time.Date(2026, 5, 27, 0, 0, 0, 0, time.UTC), "nothing was running"},
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("missed %v, %v; want %v", got, err, want)
	}
}
