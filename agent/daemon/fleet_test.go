package daemon

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// fleetFixture is a ledger and a clock for a Fleet whose targets have the task night/logs,
// which runs at 02:00 with a timeout of one hour.
type fleetFixture struct {
	tb     testing.TB
	ledger *ledger.Ledger
	now    time.Time
	runs   int
}

func newFleetFixture(tb testing.TB) *fleetFixture {
	tb.Helper()
	x := &fleetFixture{tb: tb, now: time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)}
	l, err := ledger.Open(tb.Context(), filepath.Join(tb.TempDir(), "ledger"), ledger.Options{Clock: func() time.Time { return x.now }})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { l.Close() })
	x.ledger = l
	return x
}

func (x *fleetFixture) start(mode policies.Mode, names ...string) *Fleet {
	f := NewFleet(x.ledger, func() time.Time { return x.now })
	x.configure(f, mode, names...)
	return f
}

func (x *fleetFixture) configure(f *Fleet, mode policies.Mode, names ...string) {
	x.tb.Helper()
	var targets []mq.Target
	for _, name := range names {
		targets = append(targets, mq.Target{Name: name, Platform: mq.IBMi})
	}
	tasks, err := Tasks([]policies.Policy{{
		Name: "night", Schedule: &policies.Schedule{Cron: "0 2 * * *", Timezone: "UTC", Mode: mode, Timeout: time.Hour},
		Tasks: []policies.Task{{Name: "logs", Targets: []string{"ibmi/*"}}},
	}}, targets)
	if err != nil {
		x.tb.Fatal(err)
	}
	f.Configure(targets, tasks)
}

// run records a run that takes a minute.
func (x *fleetFixture) run(mode string, targets ...record.Target) {
	x.tb.Helper()
	x.runs++
	rec := record.Record{Schema: record.Schema, DryRun: mode == "plan", Targets: targets, Run: record.Run{
		ID: fmt.Sprint("run-", x.runs), Mode: mode, Started: x.now.Format(time.RFC3339), Finished: x.now.Add(time.Minute).Format(time.RFC3339),
	}}
	for i := range targets {
		targets[i].Policy, targets[i].Task, targets[i].Observed = "night", "logs", rec.Run.Started
	}
	x.now = x.now.Add(time.Minute)
	if err := x.ledger.BeginRun(x.tb.Context(), rec); err != nil {
		x.tb.Fatal(err)
	}
	if err := x.ledger.FinishRun(x.tb.Context(), rec); err != nil {
		x.tb.Fatal(err)
	}
}

func (x *fleetFixture) page(f *Fleet, q FleetQuery) FleetPage {
	x.tb.Helper()
	page, err := f.Page(x.tb.Context(), q)
	if err != nil {
		x.tb.Fatal(err)
	}
	return page
}

func (x *fleetFixture) expect(f *Fleet, q FleetQuery, want string) {
	x.tb.Helper()
	var got []string
	for _, t := range x.page(f, q).Targets {
		got = append(got, t.Name+":"+string(t.Health))
	}
	if strings.Join(got, " ") != want {
		x.tb.Errorf("%+v: got %s, want %s", q, got, want)
	}
}

func withFinding(name string, severity finding.Severity) record.Target {
	return record.Target{Name: name, Findings: []finding.Finding{{Severity: finding.Info, Message: "note"}, {Severity: severity, Message: "worst"}}}
}

func TestFleetOrderAndPaging(t *testing.T) {
	x := newFleetFixture(t)
	f := x.start(policies.Plan, "A", "B", "C1", "C2", "E")
	x.expect(f, FleetQuery{Limit: 2}, "A:never-run B:never-run")
	x.run("plan", record.Target{Name: "A"}, withFinding("C1", finding.Warning), withFinding("C2", finding.Critical))
	x.run("plan", record.Target{Name: "E", Error: "no connection"}, record.Target{Name: "REMOVED", Error: "gone"})
	x.run("prune", record.Target{Name: "A", Error: "not a run of the task"})

	x.expect(f, FleetQuery{}, "E:failed C2:critical C1:warning B:never-run A:ok")
	x.expect(f, FleetQuery{Offset: 1, Limit: 2}, "C2:critical C1:warning")
	x.expect(f, FleetQuery{Offset: 9}, "")
	x.expect(f, FleetQuery{Name: "c", Offset: 1}, "C1:warning")
	x.expect(f, FleetQuery{Health: HealthOK}, "A:ok")
	page := x.page(f, FleetQuery{Name: "c"})
	want := FleetTotals{Targets: 5, Tasks: 5, Findings: FindingCounts{1, 1, 2}, Health: map[Health]int{"failed": 1, "critical": 1, "overdue": 0, "warning": 1, "never-run": 1, "ok": 1}}
	if diff := cmp.Diff(want, page.Totals); diff != "" || page.Matched != 2 || page.Targets[0].Problem != "worst" {
		t.Errorf("matched %d, first %+v, totals:\n%s", page.Matched, page.Targets[0], diff)
	}

	x.configure(f, policies.Plan, "A", "REMOVED")
	x.expect(f, FleetQuery{}, "REMOVED:failed A:ok")
}

func TestFleetDryRunIsNoSuccessInApplyMode(t *testing.T) {
	x := newFleetFixture(t)
	f := x.start(policies.Apply, "A", "B")
	x.run("apply", record.Target{Name: "A"}, record.Target{Name: "B", Error: "disk failure"})
	applied := x.now
	x.now = x.now.Add(24 * time.Hour)
	x.run("plan", record.Target{Name: "A"}, record.Target{Name: "B"})
	x.expect(f, FleetQuery{}, "B:failed A:ok")
	if targets := x.page(f, FleetQuery{}).Targets; !targets[0].LastSuccess.IsZero() || !targets[1].LastSuccess.Equal(applied) {
		t.Errorf("last success: B %s, A %s; want never and %s", targets[0].LastSuccess, targets[1].LastSuccess, applied)
	}
	x.now = x.now.Add(time.Hour)
	x.expect(f, FleetQuery{}, "B:failed A:overdue")
	x.run("apply", record.Target{Name: "A"}, record.Target{Name: "B"})
	x.expect(f, FleetQuery{}, "A:ok B:ok")
}

func TestFleetInterruptedRunHidesNoProblem(t *testing.T) {
	x := newFleetFixture(t)
	f := x.start(policies.Plan, "A", "B")
	x.run("plan", withFinding("A", finding.Critical), record.Target{Name: "B", Error: "no connection"})
	x.expect(f, FleetQuery{}, "B:failed A:critical")
	for _, name := range []string{"A", "B"} {
		x.run("plan", record.Target{Name: name, Error: "interrupted", Failure: run.FailedInterrupted})
	}
	x.expect(f, FleetQuery{}, "B:failed A:critical")
	if n := f.RunCounts()[RunKind{"night/logs", run.Interrupted}]; n != 2 {
		t.Errorf("counted %d interrupted runs, want 2", n)
	}
}

func TestFleetFailedRunKeepsFindings(t *testing.T) {
	x := newFleetFixture(t)
	f := x.start(policies.Plan, "A")
	for i, target := range []record.Target{withFinding("A", finding.Critical), {Name: "A", Error: "no connection"}, {Name: "A"}} {
		x.run("plan", target)
		for _, fleet := range []*Fleet{f, x.start(policies.Plan, "A")} {
			if got, want := x.page(fleet, FleetQuery{}).Totals.Findings.Critical, []int{1, 1, 0}[i]; got != want {
				t.Errorf("after run %d: %d critical findings, want %d", x.runs, got, want)
			}
		}
	}
}

func TestFleetNeverRunBecomesOverdueDespiteReloads(t *testing.T) {
	x := newFleetFixture(t)
	f := x.start(policies.Apply, "A")
	x.now = x.now.Add(26 * time.Hour)
	x.configure(f, policies.Apply, "A", "NEW")
	x.expect(f, FleetQuery{}, "A:overdue NEW:never-run")
}

// A new agent reads only some of the runs, and must arrive at the same state as one that
// has followed them all.
func TestFleetSurvivesRestart(t *testing.T) {
	x := newFleetFixture(t)
	followed := x.start(policies.Apply, "A")
	x.page(followed, FleetQuery{})
	measured := withFinding("A", finding.Critical)
	measured.Objects = []record.Object{{Kind: "structure", Name: "APP1", Attributes: map[string]string{"backup_age_seconds": "7200"}}}
	failed := record.Target{Name: "A", Error: "no connection"}
	for _, step := range []struct {
		mode   string
		target record.Target
	}{{"apply", record.Target{Name: "A"}}, {"apply", record.Target{Name: "A"}}, {"apply", measured}, {"apply", failed}, {"plan", failed}, {"plan", record.Target{Name: "A"}}} {
		x.run(step.mode, step.target)
		restarted := x.start(policies.Apply, "A")
		if diff := cmp.Diff(x.page(followed, FleetQuery{}), x.page(restarted, FleetQuery{})); diff != "" {
			t.Fatalf("after run %d:\n%s", x.runs, diff)
		}
		if counts := restarted.RunCounts(); len(counts) > 0 {
			t.Errorf("runs before the start were counted: %v", counts)
		}
		if x.runs == 5 && len(x.page(restarted, FleetQuery{}).Targets[0].Tasks[0].CFBackups) != 1 {
			t.Error("a failed run discarded the time of the last backup")
		}
	}
}

func TestFleetKeepsStateWithoutLedger(t *testing.T) {
	x := newFleetFixture(t)
	f := x.start(policies.Plan, "A")
	x.run("plan", record.Target{Name: "A"})
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if page, err := f.Page(canceled, FleetQuery{}); err == nil || page.Loaded {
		t.Errorf("before the first read: %+v, %v", page, err)
	}
	x.expect(f, FleetQuery{}, "A:ok")
	x.ledger.Close()
	if page, err := f.Page(t.Context(), FleetQuery{}); err == nil || !page.Loaded || page.Targets[0].Health != HealthOK {
		t.Errorf("after closing the ledger: %+v, %v", page, err)
	}
}

func BenchmarkFleet(b *testing.B) {
	for _, count := range []int{100, 10000} {
		x := newFleetFixture(b)
		var names []string
		for i := range count {
			names = append(names, fmt.Sprintf("QM%05d", i))
			x.run("plan", withFinding(names[i], finding.Severity(i%3)))
		}
		b.Run(fmt.Sprint("load/", count), func(b *testing.B) {
			for b.Loop() {
				x.page(x.start(policies.Plan, names...), FleetQuery{Limit: 100})
			}
		})
		f := x.start(policies.Plan, names...)
		x.page(f, FleetQuery{})
		b.Run(fmt.Sprint("page/", count), func(b *testing.B) {
			for b.Loop() {
				x.page(f, FleetQuery{Limit: 100})
			}
		})
	}
}
