package report

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/fixture"
	"github.com/mqhk/mqhk/core/finding"
)

// healthyFleet returns a dry run on n targets, QM00 and so on. Each deletes two receivers.
func healthyFleet(n int) record.Record {
	var targets []record.Target
	for i := range n {
		target := fixture.Figure1().Targets[0]
		target.Name, target.Findings, target.Unanswered = fmt.Sprintf("QM%02d", i), nil, nil
		targets = append(targets, target)
	}
	return fixture.NewRecord(targets...)
}

func summaryLines(t *testing.T, rec record.Record) []string {
	t.Helper()
	return strings.Split(strings.TrimSpace(render(t, rec, Options{Invocation: Invocation{Command: "plan"}})), "\n")
}

// words returns the words of a line separated by single spaces.
func words(line string) string { return strings.Join(strings.Fields(line), " ") }

func addFinding(target *record.Target, code finding.Code, text string) {
	target.Findings = append(target.Findings, finding.ForTarget(target.Name, code, "%s", text))
}

func TestHealthyFleetSummary(t *testing.T) {
	lines := summaryLines(t, healthyFleet(25))
	if len(lines) > 50 {
		t.Errorf("the summary has %d lines, want at most 50", len(lines))
	}
	if !strings.HasPrefix(lines[0], "DRY RUN: would delete 50 receivers (") || !strings.HasSuffix(lines[0], "25 targets: 25 ok.") {
		t.Errorf("first line: %q", lines[0])
	}
}

// A nearly full disk is only a warning, but it must not be hidden by many other warnings,
// even those with the same code.
func TestWorstTargetFirst(t *testing.T) {
	rec := healthyFleet(25)
	for i := range 20 {
		addFinding(&rec.Targets[i], finding.NotSaved, "a receiver is held")
		addFinding(&rec.Targets[i], finding.DiskFilling, fmt.Sprintf("the file system of /log%d is 85%% full", i))
	}
	addFinding(&rec.Targets[22], finding.DiskFilling, "the file system of /log is 98% full")
	addFinding(&rec.Targets[23], finding.NoResponse, "no response")
	rec.Targets[24].Error, rec.Targets[24].Failure = "no route to host", "connection"

	lines := summaryLines(t, rec)
	if want := "25 targets: 1 failed, 1 critical, 21 with warnings, 2 ok."; !strings.HasSuffix(lines[0], want) {
		t.Errorf("first line %q, want it to end with %q", lines[0], want)
	}
	var order []string
	for _, l := range lines[3:7] {
		order = append(order, strings.Fields(l)[0])
	}
	if diff := cmp.Diff([]string{"QM24", "QM23", "QM22", "QM00"}, order); diff != "" {
		t.Errorf("first rows (-want +got):\n%s", diff)
	}
	text := words(strings.Join(lines, " "))
	for _, want := range []string{
		"disk-filling (98%)",
		"WARNING disk-filling: QM22: the file system of /log is 98% full",
		"and 18 more",
		"WARNING not-saved: QM00, QM01, QM02 and 17 more: a receiver is held",
		"FAILED task-failed: QM24: CONNECTION FAILED: no route to host",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the summary lacks %q:\n%s", want, strings.Join(lines, "\n"))
		}
	}
}

// The table of an apply counts what was done, not what was planned, and each distinct error
// is reported once, however often it occurred.
func TestApplySummary(t *testing.T) {
	rec := fixture.LongChain()
	rec.DryRun = false
	actions := rec.Targets[0].Actions
	for i := range actions {
		actions[i].Outcome, actions[i].Evidence = "failed", fmt.Sprintf("CPF7022 for %s", actions[i].Object)
	}
	actions[0].Outcome, actions[0].Evidence, actions[500].Evidence = "done", "", "CPF9803"
	lines := summaryLines(t, rec)
	if got := strings.Fields(lines[3])[1:3]; !slices.Equal(got, []string{"FAILED", "1"}) {
		t.Errorf("row %q, want status FAILED and 1 deleted", lines[3])
	}
	text := words(strings.Join(lines, " "))
	for _, want := range []string{"955 delete actions failed", "CPF7022", "CPF9803", "AMQA000000 1 98.0 MiB deleted", "AMQA000001 .. AMQA000956 956 91.5 GiB NOT deleted"} {
		if strings.Count(text, want) != 1 {
			t.Errorf("want %q once:\n%s", want, strings.Join(lines, "\n"))
		}
	}
	if details := render(t, rec, Options{Detail: Details}); strings.Count(details, "CPF7022") != 2 {
		t.Errorf("want the repeated error once in the summary and once in the details:\n%s", details)
	}
}

// The ledger's record of a killed run has no actions. That must not read as "no changes".
func TestUnfinishedRun(t *testing.T) {
	rec := fixture.NewRecord(record.Target{Name: "QM1", Platform: "multiplatforms", Policy: "p", Task: "extents"})
	rec.DryRun, rec.Run.Mode, rec.Run.Outcome = false, "apply", ledger.Unfinished
	for _, format := range []Format{Text, Markdown, HTML} {
		text := render(t, rec, Options{Format: format})
		if !strings.Contains(text, "may have changed systems") || !strings.Contains(text, "FAILED") || strings.Contains(text, "othing was changed") || strings.Contains(text, "DELETED") {
			t.Errorf("%s report:\n%s", format, text)
		}
	}
}

// The warning must be in the file that is reviewed and submitted, not only in the log.
func TestOldTranscript(t *testing.T) {
	rec := healthyFleet(1)
	rec.Run.Transcripts, rec.Targets[0].Observed = []string{"QM00"}, "2026-05-28T02:00:00+02:00"
	for started, want := range map[string]bool{"2026-05-28T23:00:00Z": false, "2026-05-29T01:00:00Z": true} {
		rec.Run.Started = started
		for _, format := range []Format{Text, Markdown, HTML, Script} {
			if got := strings.Contains(render(t, rec, Options{Format: format}), "OLD DATA"); got != want {
				t.Errorf("started %s, %s: warning shown: %t, want %t", started, format, got, want)
			}
		}
	}
}

// A prune deletes copies in a store, not segments on the target.
func TestPruneReport(t *testing.T) {
	rec := fixture.Figure1()
	rec.DryRun, rec.Run.Mode, rec.Targets[0].Actions[0].Outcome = false, "prune", "done"
	if got, want := summaryLines(t, rec)[0], "PRUNE: Deleted 1 of 2 archived copies from the store."; got != want {
		t.Errorf("first line %q, want %q", got, want)
	}
}

// A dry run does not promise deletions that an apply would skip.
func TestDeletionsWithoutOptIn(t *testing.T) {
	rec := healthyFleet(1)
	addFinding(&rec.Targets[0], finding.OptInRequired, "add an allow line")
	if got, want := words(summaryLines(t, rec)[3]), "QM00 ok 0 of 2 0 - yes"; got != want {
		t.Errorf("row %q, want %q", got, want)
	}
	rec.Run.Transcripts = []string{"QM00"}
	if got, want := words(summaryLines(t, rec)[3]), "QM00 ok 2 0 196.1 MiB yes"; got != want {
		t.Errorf("row for a transcript %q, want %q", got, want)
	}
}

func TestRecoverability(t *testing.T) {
	withMedia := func(ready string) record.Target {
		target := fixture.Figure1().Targets[0]
		target.Recovery.Readiness.MediaRecovery.Ready = ready
		return target
	}
	structures := func(verdict string) record.Target {
		return record.Target{Plugin: "cfbackup", NoLog: true, Objects: []record.Object{{Kind: "recovery", Verdict: verdict}}}
	}
	thirdParty := structures("yes")
	thirdParty.Plugin = "other"
	noStore := withMedia("restore-first")
	addFinding(&noStore, finding.StoreUnusable, "no store")
	stopped := withMedia("immediate")
	addFinding(&stopped, finding.NoResponse, "not running")
	worseAfterApply := withMedia("immediate")
	worseAfterApply.ReadBack = &record.ReadBack{Readiness: withMedia("impossible").Recovery.Readiness}
	for name, test := range map[string]struct {
		plans []record.Target
		want  string
	}{
		"immediate":               {[]record.Target{withMedia("immediate")}, "yes"},
		"restore-first":           {[]record.Target{withMedia("restore-first")}, "after restore"},
		"impossible":              {[]record.Target{withMedia("impossible")}, "NO"},
		"no recovery point":       {[]record.Target{withMedia("unknown")}, "unknown"},
		"observed after an apply": {[]record.Target{worseAfterApply}, "NO"},
		"task failed":             {[]record.Target{{Error: "timeout"}}, "unknown"},
		"third-party claim":       {[]record.Target{thirdParty}, "-"},
		"nothing can be archived": {[]record.Target{noStore}, "yes"},
		"critical finding":        {[]record.Target{stopped}, "unknown"},
		"not assessed":            {[]record.Target{{NoLog: true}}, "-"},
		"structures unknown":      {[]record.Target{structures("not known")}, "unknown"},
		"worst of two tasks":      {[]record.Target{structures("no"), withMedia("immediate")}, "NO"},
	} {
		for i := range test.plans {
			test.plans[i].Name, test.plans[i].Platform = "Q", "zos"
		}
		o := newOverview(record.Record{Targets: test.plans})
		if len(o.rows) != 1 || o.rows[0].recoverable.cell().text != test.want {
			t.Errorf("%s: rows %+v, want one with %q", name, o.rows, test.want)
		}
	}
}

func TestNextCommand(t *testing.T) {
	oneInTrouble := healthyFleet(2)
	addFinding(&oneInTrouble.Targets[1], finding.NoResponse, "no response")
	unreachable := healthyFleet(1)
	unreachable.Targets[0].Error, unreachable.Targets[0].Failure = "timeout", "connection"
	unreachable.Targets[0].Actions = nil
	fromTranscript := healthyFleet(1)
	fromTranscript.Run.Transcripts = []string{"QM00"}
	firstRun := healthyFleet(1)
	firstRun.DryRun = false
	addFinding(&firstRun.Targets[0], finding.FirstRun, "first run")
	plan := Invocation{Command: "plan"}
	for name, test := range map[string]struct {
		rec  record.Record
		inv  Invocation
		want []string
	}{
		"same selection": {healthyFleet(1), Invocation{Command: "plan", Policies: []string{"my policy.hcl"}, Targets: []string{"QM*"}, Estate: "e", Global: []string{"--state", "s"}},
			[]string{"mqhk run --policy 'my policy.hcl' --target 'QM*' --estate e --apply --state s"}},
		"saved plan":   {healthyFleet(1), Invocation{Command: "plan", SavedPlan: "p"}, []string{"mqhk run --plan p --apply"}},
		"transcript":   {fromTranscript, Invocation{Command: "plan", Transcript: "t"}, []string{"mqhk plan --transcript t --format script"}},
		"alternatives": {fixture.ThreePolicies(), plan, []string{"mqhk plan --policy " + fixture.ThreePolicies().Targets[0].Policy}},
		"fleet":        {oneInTrouble, plan, []string{"mqhk plan --target QM01", "mqhk run --apply"}},
		"recorded":     {oneInTrouble, Invocation{Command: "history"}, []string{"mqhk history " + oneInTrouble.Run.ID + " --target QM01"}},
		"first run":    {firstRun, Invocation{Command: "run"}, []string{"mqhk plan"}},
		"critical":     {fixture.Lost(), plan, []string{"mqhk plan --verbose"}},
		"unreachable":  {unreachable, plan, []string{"mqhk target check QM00"}},
	} {
		var got []string
		for l := range strings.Lines(render(t, test.rec, Options{Invocation: test.inv})) {
			if command, ok := strings.CutPrefix(l, "Next: "); ok {
				command, _, _ = strings.Cut(command, "  #")
				got = append(got, command)
			}
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestOneTimeZone(t *testing.T) {
	rec := healthyFleet(2)
	rec.Run.Started = "2026-05-28T00:00:01Z"
	addFinding(&rec.Targets[0], finding.NotSaved, "since 2026-05-27T12:00:00-05:00")
	for _, test := range []struct {
		secondObserved string
		want           []string
	}{
		{"2026-05-28T02:00:00+02:00", []string{"2026-05-28T02:00:01+02:00", "since 2026-05-27T19:00:00+02:00"}},
		{"2026-05-28T09:00:00+09:00", []string{"2026-05-28T00:00:00Z", "2026-05-28T00:00:01Z", "since 2026-05-27T17:00:00Z"}},
	} {
		rec.Targets[0].Observed, rec.Targets[1].Observed = "2026-05-28T02:00:00+02:00", test.secondObserved
		before := render(t, rec, Options{Format: JSON})
		text := words(render(t, rec, Options{Detail: EverySegment}))
		offsets := map[string]bool{}
		for _, match := range timestampPattern.FindAllStringSubmatch(text, -1) {
			offsets[match[2]] = true
		}
		if len(offsets) != 1 {
			t.Errorf("the report uses the offsets %v", offsets)
		}
		for _, want := range test.want {
			if !strings.Contains(text, want) {
				t.Errorf("the report lacks %q", want)
			}
		}
		if render(t, rec, Options{Format: JSON}) != before {
			t.Error("rendering modified the record")
		}
	}
}
