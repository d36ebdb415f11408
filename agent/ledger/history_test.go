package ledger

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/record"
)

// firstNight is the start time of the first of the nightly runs in the tests.
var firstNight = time.Date(2026, 5, 1, 2, 0, 0, 0, time.UTC)

// ledgerWithRuns returns a ledger with n nightly runs, whose IDs are run-0, run-1 and so
// on. change, if not nil, is called with the number and the record of each run before the
// run is stored.
func ledgerWithRuns(t *testing.T, n int, change func(int, *record.Record)) *Ledger {
	t.Helper()
	l := mustOpen(t, stateDir(t), Options{})
	for i := range n {
		r := testRecord(fmt.Sprintf("run-%d", i), firstNight.AddDate(0, 0, i))
		if change != nil {
			change(i, &r)
		}
		addRun(t, l, r)
	}
	return l
}

// runIDs returns the run numbers separated by spaces: "2 1" for run-2 and run-1.
func runIDs(list []Summary) string {
	var all []string
	for _, s := range list {
		all = append(all, strings.TrimPrefix(s.ID, "run-"))
	}
	return strings.Join(all, " ")
}

// The record and the summary of a run are read back unchanged, both while the run is in
// progress and after it has finished.
func TestRecordRoundTrip(t *testing.T) {
	ctx := context.Background()
	l := mustOpen(t, stateDir(t), Options{})
	begun := testRecord("1", firstNight)
	begun.Run.Finished, begun.Run.Outcome, begun.Targets = "", "", nil
	must(t, l.BeginRun(ctx, begun))
	if got, err := l.Run(ctx, "1"); err != nil || !cmp.Equal(got, begun) {
		t.Errorf("record of an unfinished run: %+v, %v", got, err)
	}
	list, err := l.Runs(ctx, Filter{})
	must(t, err)
	if len(list) != 1 || list[0].Outcome != record.Unfinished || !list[0].Finished.IsZero() {
		t.Errorf("summary of an unfinished run: %+v", list)
	}
	if observed, err := l.HasObserved(ctx, "ORDERS"); err != nil || observed {
		t.Errorf("HasObserved = %v, %v before any observation", observed, err)
	}
	r := testRecord("1", firstNight)
	r.SumTotals()
	must(t, l.FinishRun(ctx, r))
	got, err := l.Run(ctx, "1")
	must(t, err)
	if diff := cmp.Diff(r, got); diff != "" {
		t.Errorf("record (-want +got):\n%s", diff)
	}
	want := []Summary{{
		ID: "1", Mode: "apply", Started: firstNight, Finished: firstNight.Add(time.Minute), Outcome: "done", Host: "host1",
		Targets: []TargetSummary{{Target: "ORDERS", Task: "receivers", Policy: "conservative", Observed: firstNight, Succeeded: true, Totals: r.Targets[0].Totals}},
	}}
	list, err = l.Runs(ctx, Filter{})
	must(t, err)
	if diff := cmp.Diff(want, list); diff != "" {
		t.Errorf("summary (-want +got):\n%s", diff)
	}
}

// Runs that are unknown, repeated or invalid are rejected with an error that says why.
func TestRunErrors(t *testing.T) {
	ctx := context.Background()
	l := mustOpen(t, stateDir(t), Options{})
	r := testRecord("1", firstNight)
	if err := l.FinishRun(ctx, r); !errors.Is(err, ErrNoRun) {
		t.Errorf("finishing an unknown run: got %v, want ErrNoRun", err)
	}
	must(t, l.BeginRun(ctx, r))
	if err := l.BeginRun(ctx, r); !errors.Is(err, ErrRunExists) {
		t.Errorf("beginning a run twice: got %v, want ErrRunExists", err)
	}
	must(t, l.FinishRun(ctx, r))
	if err := l.FinishRun(ctx, r); !errors.Is(err, ErrRunFinished) {
		t.Errorf("finishing a run twice: got %v, want ErrRunFinished", err)
	}
	if _, err := l.Run(ctx, "2"); !errors.Is(err, ErrNoRun) {
		t.Errorf("reading an unknown run: got %v, want ErrNoRun", err)
	}
	for wantText, change := range map[string]func(*record.Record){
		"ID is missing":       func(r *record.Record) { r.Run.ID = "" },
		"schema is":           func(r *record.Record) { r.Schema = "other/v9" },
		"invalid start time":  func(r *record.Record) { r.Run.Started = "yesterday" },
		"invalid finish time": func(r *record.Record) { r.Run.Finished = "soon" },
	} {
		bad := testRecord("2", firstNight)
		change(&bad)
		if err := l.BeginRun(ctx, bad); err == nil || !strings.Contains(err.Error(), wantText) {
			t.Errorf("got error %v, want %q", err, wantText)
		}
	}
	bad := testRecord("2", firstNight)
	must(t, l.BeginRun(ctx, bad))
	bad.Run.Finished = ""
	if err := l.FinishRun(ctx, bad); err == nil || !strings.Contains(err.Error(), "no finish time") {
		t.Errorf("without a finish time: %v", err)
	}
}

// Runs returns the runs that match a filter, newest first. The even-numbered runs are on
// ORDERS and the odd-numbered runs on PAYROLL.
func TestRunsFilter(t *testing.T) {
	l := ledgerWithRuns(t, 6, func(i int, r *record.Record) {
		if i == 2 {
			r.Run.Outcome = "failed"
		}
		if i%2 == 1 {
			r.Targets[0].Name = "PAYROLL"
		}
		if i == 5 {
			r.Targets[0].Task = "structures"
		}
	})
	for _, test := range []struct {
		filter Filter
		want   string // run numbers; see runIDs
	}{
		{Filter{}, "5 4 3 2 1 0"},
		{Filter{Limit: 2}, "5 4"},
		{Filter{Target: "ORDERS"}, "4 2 0"},
		{Filter{Target: "ORDERS", Limit: 1}, "4"},
		{Filter{Before: "run-3", Limit: 2}, "2 1"},
		{Filter{Target: "ORDERS", Before: "run-4"}, "2 0"},
		{Filter{Task: "structures"}, "5"},
		{Filter{Target: "ORDERS", Task: "structures"}, ""},
		{Filter{Outcome: "failed"}, "2"},
		{Filter{Since: firstNight.AddDate(0, 0, 4)}, "5 4"},
		{Filter{Until: firstNight.AddDate(0, 0, 1)}, "0"},
		{Filter{Target: "' OR true --"}, ""},
	} {
		list, err := l.Runs(context.Background(), test.filter)
		must(t, err)
		if got := runIDs(list); got != test.want {
			t.Errorf("filter %+v: got runs %q, want %q", test.filter, got, test.want)
		}
	}
}

// A target counts as observed only if a run on it has an observation time and no error.
func TestHasObserved(t *testing.T) {
	l := ledgerWithRuns(t, 3, func(i int, r *record.Record) {
		switch i {
		case 0:
			r.Targets[0].Name, r.Targets[0].Error = "BROKEN", "the plugin ended"
		case 1:
			r.Targets[0].Name, r.Targets[0].Observed = "SILENT", ""
		}
	})
	for target, want := range map[string]bool{"ORDERS": true, "BROKEN": false, "SILENT": false, "NEVER": false} {
		if got, err := l.HasObserved(context.Background(), target); err != nil || got != want {
			t.Errorf("HasObserved(%s) = %v, %v; want %v", target, got, err, want)
		}
	}
}

// decodeRecord never panics, and a record that it accepts can be encoded and decoded
// again.
func FuzzDecodeRecord(f *testing.F) {
	body, err := json.Marshal(testRecord("1", firstNight))
	must(f, err)
	f.Add(body, true)
	f.Add([]byte(`{"schema":"mqhk.report/v1","targets":[{"findings":[{"severity":"grave"}]}]}`), true)
	f.Add([]byte{0x1f, 0x8b, 8}, false) // a truncated gzip header
	f.Fuzz(func(t *testing.T, body []byte, shouldCompress bool) {
		if shouldCompress {
			var err error
			body, err = compress(body)
			must(t, err)
		}
		r, err := decodeRecord(body)
		if err != nil {
			return
		}
		reencoded, err := encodeRecord(r.Record)
		must(t, err)
		if _, err := decodeRecord(reencoded); err != nil {
			t.Error(err)
		}
	})
}
