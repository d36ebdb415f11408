package report

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// load returns one of the records in testdata, which are JSON reports of examples/*.mqt.
func load(tb testing.TB, name string) (rec record.Record) {
	tb.Helper()
	data, err := os.ReadFile("testdata/" + name + ".json")
	if err == nil {
		err = json.Unmarshal(data, &rec)
	}
	if err != nil {
		tb.Fatal(err)
	}
	return rec
}

func render(t rapid.TB, rec record.Record, options Options) string {
	var out strings.Builder
	if err := Write(&out, rec, options); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// fleet returns a dry run on four targets, one in each state and one with a fuller disk.
func fleet(t *testing.T) record.Record {
	t.Helper()
	rec := load(t, "qm1")
	healthy, fuller := rec.Targets[0], rec.Targets[0]
	healthy.Name, healthy.Findings, healthy.Reclaim = "HEALTHY", nil, nil
	fuller.Name, fuller.Reclaim, fuller.Totals.BytesFreed = "QM2", nil, 1<<30
	fuller.Findings = []finding.Finding{{Code: finding.DiskFilling, Severity: finding.Warning, Message: "nearly full", Measurement: finding.Measurement{Value: 94, Unit: finding.Percent}}}
	rec.Targets[0].Reclaim = nil
	rec.Targets = slices.Concat([]record.Target{healthy, rec.Targets[0], fuller}, load(t, "receivers-lost").Targets)
	return rec
}

// failedApply returns an apply that deleted one extent, and does not know about the next.
func failedApply(t *testing.T) record.Record {
	t.Helper()
	rec := load(t, "qm1")
	rec.DryRun, rec.Run.Mode, rec.Run.Outcome, rec.Targets[0].Reclaim = false, "apply", "partial", nil
	actions := rec.Targets[0].Actions
	for i := range actions {
		actions[i].Outcome = sdk.Skipped
	}
	actions[0].Outcome, actions[1].Outcome, actions[1].Evidence = sdk.Done, sdk.Unknown, "the connection was lost"

	task := &rec.Targets[0]
	for i, s := range task.Segments {
		task.Segments[i].Result = record.Kept
		if s.Verdict == "delete" {
			task.Segments[i].Result = record.NotDeleted
		}
	}
	task.Segments[0].Result = record.Deleted
	task.Segments[1].Result = record.ResultUnknown
	task.LogBefore = task.Totals.BytesKept + task.Totals.BytesFreed
	freed := task.Segments[0].Bytes
	task.Totals = record.Totals{Segments: 17, Delete: 1, Keep: 12, Defer: 4, NotDeleted: 4, BytesFreed: freed, BytesKept: task.LogBefore - freed}
	rec.SumTotals()
	return rec
}

func TestGolden(t *testing.T) {
	for name, text := range map[string]string{
		"fleet.txt":        render(t, fleet(t), Options{Invocation: Invocation{Command: "plan"}}),
		"failed-apply.txt": render(t, failedApply(t), Options{Verbose: true}),
		"orders.txt":       render(t, load(t, "orders"), Options{}),
		"fleet.md":         render(t, fleet(t), Options{Format: Markdown}),
		"qm1.md":           render(t, load(t, "qm1"), Options{Format: Markdown, Verbose: true}),
		"qsg1-narrow.txt":  render(t, load(t, "qsg1"), Options{Verbose: true, Width: MinimumWidth}),
	} {
		file := "testdata/" + name + ".golden"
		if *update {
			if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(file)
		if diff := cmp.Diff(string(want), text); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got; -update rewrites it):\n%s", name, err, diff)
		}
	}
}

// A task that a note has stopped before it had a plan is no evidence that its target is ok.
func TestStoppedTaskIsNotOK(t *testing.T) {
	rec := load(t, "qm1")
	rec.DryRun = false
	rec.Targets = []record.Target{{Name: "QM1", Findings: []finding.Finding{finding.New(finding.StoppedOnRequest, "the run stopped")}}}
	for format, want := range map[Format]string{Text: "QM1 was not checked", JSON: `"state": "unknown"`} {
		if text := render(t, rec, Options{Format: format}); !strings.Contains(text, want) {
			t.Errorf("%s report lacks %q:\n%s", format, want, text)
		}
	}
}

// No format says that nothing was changed unless the record proves it.
func TestBannerDoesNotTrustTheMode(t *testing.T) {
	marked, unfinished := failedApply(t), failedApply(t)
	marked.DryRun, unfinished.Run.Outcome = true, "unfinished"
	marked.Targets[0].Platform = "ibmi" // a dry run on Multiplatforms has no script
	for want, rec := range map[string]record.Record{"NOT A DRY RUN": marked, "UNFINISHED": unfinished, "this run changed systems": failedApply(t)} {
		for _, format := range []Format{Text, Markdown, HTML, Script} {
			if text := render(t, rec, Options{Format: format}); !strings.Contains(text, want) || strings.Contains(text, "nothing was changed") {
				t.Errorf("%s report does not say only %q:\n%s", format, want, text)
			}
		}
	}
}

func TestRoutineNotices(t *testing.T) {
	routine := finding.New(finding.DeletionSkipped, "the notice")
	for name, test := range map[string]struct {
		finding.Finding
		isShown bool
	}{
		"routine":            {routine, false},
		"standby":            {finding.New(finding.Standby, "the notice"), false},
		"warning":            {routine.WithSeverity(finding.Warning), true},
		"asks for an action": {routine.WithRemedy("Make a new plan."), true},
		"hold":               {finding.New(finding.OnHold, "the notice"), true},
	} {
		rec := fleet(t)
		rec.Targets[0].Findings = []finding.Finding{test.Finding}
		if text := render(t, rec, Options{}); strings.Contains(text, "the notice") != test.isShown {
			t.Errorf("%s: want shown=%t:\n%s", name, test.isShown, text)
		}
	}
}

// A site with one target does not read the same notice every night either.
func TestRoutineNoticeOfOneTarget(t *testing.T) {
	rec := load(t, "qm1")
	rec.Targets[0].Findings = []finding.Finding{finding.New(finding.DeletionSkipped, "the notice")}
	if text := render(t, rec, Options{}); strings.Contains(text, "the notice") {
		t.Errorf("a report of all targets has the notice:\n%s", text)
	}
	if text := render(t, rec, Options{Invocation: Invocation{Targets: []string{"QM1"}}}); !strings.Contains(text, "the notice") {
		t.Errorf("the report of a named target lacks the notice:\n%s", text)
	}
}

func TestEqualChangesShareASection(t *testing.T) {
	var rec record.Record
	rec.DryRun = true
	for _, name := range []string{"QM1", "IDLE", "QM2"} {
		plan := record.Target{Name: name, Platform: "multiplatforms", Policy: "nightly", Task: "configuration"}
		if name != "IDLE" {
			plan.Actions = []record.Action{{Kind: sdk.KindSaveDocument, Object: "configuration", Outcome: sdk.Planned}}
		}
		rec.Targets = append(rec.Targets, plan)
	}
	for format, heading := range map[Format]string{Markdown: "## QM1, QM2 (Multiplatforms)", HTML: "<h3>QM1, QM2</h3>"} {
		if text := render(t, rec, Options{Format: format}); !strings.Contains(text, heading) || strings.Count(text, "Task configuration") != 1 {
			t.Errorf("want one section, %q:\n%s", heading, text)
		}
	}
}

func TestRecoverableCount(t *testing.T) {
	rec := fleet(t)
	rec.Targets[0].Findings = []finding.Finding{finding.New(finding.CircularLog, "the log is circular")}
	rec.Run.Skipped = []record.Skipped{{Target: "LOCKED"}}
	// ORDERS has lost a receiver, and nothing is known about LOCKED.
	if figure, note := newOverview(rec, Invocation{}).countRecoverable(); figure != "2 of 4" || note != "1 circular log not counted" {
		t.Errorf("got %q, %q", figure, note)
	}
}

func TestHTMLSizeLimit(t *testing.T) {
	rec := fleet(t)
	limit := len(render(t, rec, Options{Format: HTML, Verbose: true})) - 1
	page, err := renderHTML(newOverview(rec, Invocation{}), Options{Verbose: true}, limit)
	if err != nil || len(page) > limit || !strings.Contains(page, "the last 1 of the targets") || strings.Contains(page, `"#t4"`) || !strings.Contains(page, `id="t3"`) {
		t.Errorf("want at most %d bytes, without the section of the last target or a link to it; got %d, error %v", limit, len(page), err)
	}
}

var hostileFragments = []string{"\x1b[2J", "\r\n", "\u202e", "\u009b1m", "|", "`", "```", "[a](b)", "<script>", `"><img onerror=a>`, "\xff", "\u2028", "é", "- ", "\x00"}

// corrupt calls replace for every string in v, including map values.
func corrupt(v reflect.Value, replace func(string) string) {
	switch v.Kind() {
	case reflect.String:
		if v.CanSet() {
			v.SetString(replace(v.String()))
		}
	case reflect.Pointer:
		if !v.IsNil() {
			corrupt(v.Elem(), replace)
		}
	case reflect.Struct:
		for _, field := range v.Fields() {
			corrupt(field, replace)
		}
	case reflect.Slice:
		for i := range v.Len() {
			corrupt(v.Index(i), replace)
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			v.SetMapIndex(key, reflect.ValueOf(replace(v.MapIndex(key).String())))
		}
	default:
	}
}

// hostile loads a record and appends text to every nth string in it.
func hostile(t *testing.T, name string, n int, text string) record.Record {
	t.Helper()
	rec, count := load(t, name), 0
	corrupt(reflect.ValueOf(&rec), func(s string) string {
		if count++; count%n == 0 {
			return s + text
		}
		return s
	})
	return rec
}

// withoutCodeBlocks removes the fenced blocks of a Markdown text. As in CommonMark, a block ends at
// a fence that is at least as long as its first, or with the list item that it is in.
func withoutCodeBlocks(markdown string) string {
	var prose strings.Builder
	var indent, fence string
	for line := range strings.Lines(markdown) {
		if opening := openingFence.FindStringSubmatch(line); fence == "" && opening != nil {
			indent, fence = opening[1], opening[2]
			continue
		}
		text := strings.TrimSpace(line)
		switch {
		case fence == "" || text != "" && !strings.HasPrefix(line, indent):
			fence = ""
			prose.WriteString(line)
		case strings.HasPrefix(text, fence) && strings.Trim(text, "`") == "":
			fence = ""
		}
	}
	return prose.String()
}

var openingFence = regexp.MustCompile("^( *)(```+)text\n")

// Text from a target or a plugin cannot control a terminal or become markup.
func TestHostileText(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		text := strings.Join(rapid.SliceOfN(rapid.SampledFrom(hostileFragments), 1, 5).Draw(rt, "fragments"), "")
		rec := hostile(t, rapid.SampledFrom([]string{"qm1", "receivers-lost", "qsg1"}).Draw(rt, "record"), rapid.IntRange(1, 7).Draw(rt, "n"), text)
		options := rapid.SampledFrom([]Options{{}, {Verbose: true}, {Format: Markdown}, {Format: HTML}, {Format: Markdown, Verbose: true}, {Format: HTML, Verbose: true}, {Format: JSON}}).Draw(rt, "options")
		out := render(rt, rec, options)
		if i := strings.IndexFunc(out, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }); i >= 0 {
			rt.Fatalf("unprintable character in %q", out[i:min(i+40, len(out))])
		}
		if options.Format == Markdown {
			out = withoutCodeBlocks(out) + "<script>" // HTML has one of its own
		}
		isMarkup := options.Format == Markdown || options.Format == HTML
		if isMarkup && (strings.Count(out, "<script>") != 1 || strings.Contains(out, "<img")) || options.Format == Markdown && strings.Contains(out, "[a](") {
			rt.Fatalf("markup was injected:\n%s", out)
		}
	})
}

// BenchmarkThousandTargets renders a run in which every tenth target is a queue-sharing group.
func BenchmarkThousandTargets(b *testing.B) {
	rec := load(b, "qm1")
	manager := rec.Targets
	group := load(b, "qsg1").Targets
	rec.Targets = nil
	for n := range testrun.Size(10, 1000) {
		tasks := manager
		if n%10 == 0 {
			tasks = group
		}
		for _, task := range tasks {
			task.Name = fmt.Sprintf("Q%03d", n)
			rec.Targets = append(rec.Targets, task)
		}
	}
	for _, format := range []Format{JSON, Text, HTML} {
		b.Run(string(format), func(b *testing.B) {
			var size int
			for b.Loop() {
				size = len(render(b, rec, Options{Format: format}))
			}
			b.ReportMetric(float64(size)/1e6, "MB")
		})
	}
}
