package report

import (
	"errors"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/fixture"
	"github.com/mqhk/mqhk/core/finding"
)

func checkPageContains(t *testing.T, page string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(page, text) {
			t.Errorf("the page does not contain %q", text)
		}
	}
}

// checkLinks checks that every link leads to an element of the page.
func checkLinks(t *testing.T, page string) {
	t.Helper()
	anchors := map[string]bool{}
	for _, id := range regexp.MustCompile(` id="([^"]*)"`).FindAllStringSubmatch(page, -1) {
		anchors["#"+id[1]] = true
	}
	for _, link := range regexp.MustCompile(` href="([^"]*)"`).FindAllStringSubmatch(page, -1) {
		if !anchors[link[1]] {
			t.Fatalf("the link to %s leads nowhere", link[1])
		}
	}
}

func TestHTMLContent(t *testing.T) {
	want := map[string][]string{
		"figure1":      {">DRY RUN<", "Nothing was changed on any system.", "<b>media recovery</b>", "<b>restart</b>", ">cutoff<", "DLTJRNRCV"},
		"sidebyside":   {"3 policies side by side", "<b>conservative</b>", "<b>aggressive</b>", "depending on the policy"},
		"lost":         {">CRITICAL<", `class="bad">NO`, "required but missing", "What to do:"},
		"pluginfailed": {">FAILED<"},
		"applied":      {">APPLY<", ">Space freed<"},
		"noroom":       {"Options to free"},
		"qsg1":         {"log required for recovery", "prediction interval", "full at 4000"},
		"notargets":    {"No targets"},
	}
	for name, build := range goldenRecords {
		t.Run(name, func(t *testing.T) {
			page := render(t, build(), Options{Format: HTML})
			checkPageContains(t, page, want[name]...)
			checkLinks(t, page)
		})
	}
}

func TestHTMLBackupAgesAndDataSets(t *testing.T) {
	checkPageContains(t, render(t, fixture.Fleet(5), Options{Format: HTML}),
		`<rect width="25%" height="100%"/></svg>30 min`, `<rect width="100%" height="100%"/></svg>2 h`, "</svg>60%", "</svg>11 of 123")
}

func TestHTMLPrune(t *testing.T) {
	rec := fixture.NewRecord(record.Target{Name: "QM1", Task: "prune", Actions: []record.Action{
		{Kind: "delete", Object: "S0000001.LOG", Outcome: "done"},
		{Kind: "delete", Object: "S0000002.LOG", Outcome: "failed", Evidence: "permission denied"},
	}})
	rec.DryRun, rec.Run.Mode = false, "prune"
	page := render(t, rec, Options{Format: HTML})
	checkPageContains(t, page, "Deleted 1 of 2 archived copies from the store.", "S0000001.LOG", "permission denied")
	if strings.Contains(page, "Recoverable") {
		t.Error("the page assesses recovery, which a prune does not observe")
	}
	checkLinks(t, page)
}

func TestComparePlans(t *testing.T) {
	before := fixture.Archived().Targets[0]
	before.Findings = []finding.Finding{finding.New(finding.ChainLong, "The chain is long.")}
	for name, test := range map[string]struct {
		change func(*record.Target)
		want   []string
	}{
		"only the text of a finding": {func(p *record.Target) { p.Findings[0].Message = "The chain is longer." }, nil},
		"the log moved on": {
			func(p *record.Target) {
				p.Findings = nil
				p.Segments[7].State = "absent"
				p.Segments = append(p.Segments, record.Segment{Name: "AMQA000057"}, record.Segment{Name: "AMQA000058"})
				p.Recovery.Restart.Segment = "AMQA000057"
				p.Totals.BytesKept += 100 << 20
			},
			[]string{"Status: WARNING → ok", "No longer reported: chain-long", "Restart point: AMQA000053 → AMQA000057",
				"Receivers: 2 added, 1 gone", "Log size when planned: 588.3 MiB → 688.3 MiB"},
		},
		"a failure resolves nothing and removes no segments": {
			func(p *record.Target) { *p = record.Target{Policy: p.Policy, Error: "timeout"} },
			[]string{"Status: WARNING → FAILED", "Recoverable: after restore → unknown", "New: task-failed"},
		},
	} {
		now := fixture.Archived().Targets[0]
		now.Findings = slices.Clone(before.Findings)
		test.change(&now)
		var got []string
		for _, c := range comparePlans(pastPlan{Target: before, dryRun: true}, pastPlan{Target: now, dryRun: true}) {
			got = append(got, c.text)
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s:\n%s", name, diff)
		}
	}
}

func TestDryRunDoesNotResolveFailedActions(t *testing.T) {
	before, now := fixture.Archived().Targets[0], fixture.Archived().Targets[0]
	before.Actions[0].Outcome = "failed"
	got := comparePlans(pastPlan{Target: before}, pastPlan{Target: now, dryRun: true})
	if want := []cell{styled(toneWarning, "The previous apply did not complete all its actions")}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestHTMLPreviousRun(t *testing.T) {
	page := func(rec record.Record, previous Previous) string {
		return render(t, rec, Options{Format: HTML, Previous: previous})
	}
	// Each policy is compared with its own earlier plan.
	checkPageContains(t, page(fixture.ThreePolicies(), Previous{Runs: []record.Record{fixture.ThreePolicies()}}), "0 of 3 tasks changed.")
	checkPageContains(t, page(fixture.Fleet(3), Previous{Runs: []record.Record{fixture.Fleet(1)}}), "no earlier run of 2 other tasks")
	checkPageContains(t, page(fixture.Fleet(1), Previous{Err: errors.New("file is not a database")}), "could not be read: file is not a database")
}

// payload would run a script and load an image if it were not escaped. It also reverses
// the text direction, and is too long for a narrow screen.
var payload = `"'></title></svg></script><img src=http://127.0.0.1:1/ onerror=alert(1)>` + "\u202e" + strings.Repeat("W", 80)

// injectedRecord returns a record in which payload is appended to every string, except to
// the fields that select which tables and charts are shown.
func injectedRecord() record.Record {
	var inject func(v reflect.Value)
	inject = func(v reflect.Value) {
		switch v.Kind() {
		case reflect.String:
			if !strings.HasSuffix(v.String(), payload) { // targets share some of their data
				v.SetString(v.String() + payload)
			}
		case reflect.Pointer:
			inject(v.Elem())
		case reflect.Slice:
			for i := range v.Len() {
				inject(v.Index(i))
			}
		case reflect.Map:
			for key, value := range v.Seq2() {
				v.SetMapIndex(key, reflect.ValueOf(value.String()+payload))
			}
		case reflect.Struct:
			for field, value := range v.Fields() {
				if !slices.Contains([]string{"Kind", "Plugin", "At", "From", "To"}, field.Name) && (field.Name != "Error" || !value.IsZero()) {
					inject(value)
				}
			}
		default:
		}
	}
	rec := fixture.NewRecord(slices.Concat(fixture.Fleet(5).Targets, fixture.ThreePolicies().Targets, fixture.NotEnoughSpace().Targets, fixture.PluginFailed().Targets)...)
	inject(reflect.ValueOf(&rec))
	return rec
}

func TestHTMLEscapesEveryField(t *testing.T) {
	earlier := injectedRecord()
	earlier.Targets[0].Recovery.Restart = nil
	page := render(t, injectedRecord(), Options{Format: HTML, Previous: Previous{Runs: []record.Record{earlier}}})
	if strings.Contains(page, "<img") || strings.Contains(page, "\u202e") {
		t.Error("the page contains unescaped text")
	}
	checkPageContains(t, page, `onerror=alert(1)&gt;\u202e`, "Restart point: unknown", `class="graph"`, `class="lanes"`)
}

func TestHTMLOfThousandTargets(t *testing.T) {
	rec := fixture.Fleet(1000)
	page := render(t, rec, Options{Format: HTML, Previous: Previous{Runs: []record.Record{withoutSegments(rec)}}})
	if len(page) >= 10_000_000 {
		t.Errorf("the page has %d bytes", len(page))
	}
	sections := strings.Split(page, `class="card target"`)[1:]
	if len(sections) != 1000 {
		t.Fatalf("%d targets have a section", len(sections))
	}
	for i, section := range sections {
		if !strings.Contains(section, "<figure") || strings.Contains(section, ">CRITICAL<") && !strings.Contains(section, "<details") {
			t.Fatalf("target %d has no chart, or is critical and has no details", i+1)
		}
	}
	checkPageContains(t, page, "100 not recoverable", "Details are left out", "To keep this file under 10 MB")
}

// withoutSegments returns an earlier run that differs from rec for every target.
func withoutSegments(rec record.Record) record.Record {
	rec.Targets = slices.Clone(rec.Targets)
	for i := range rec.Targets {
		rec.Targets[i].Segments, rec.Targets[i].Totals, rec.Targets[i].Recovery.Restart = nil, record.Totals{}, nil
	}
	return rec
}

// If there is no room even for the charts, every target still has its row.
func TestHTMLOmitsSections(t *testing.T) {
	const limit = 80_000
	page, err := renderHTML(fixture.Fleet(30), Options{}, limit)
	if err != nil {
		t.Fatal(err)
	}
	if rows := strings.Count(page, `<th scope="row">`); len(page) > limit || rows != 30 {
		t.Errorf("the page has %d bytes and %d rows", len(page), rows)
	}
	checkPageContains(t, page, "are also left out", `id="t1"`)
	checkLinks(t, page)
}

func BenchmarkThousandTargets(b *testing.B) {
	rec := fixture.Fleet(1000)
	for _, format := range []Format{JSON, Text, HTML} {
		b.Run(string(format), func(b *testing.B) {
			options := Options{Format: format, Previous: Previous{Runs: []record.Record{withoutSegments(rec)}}}
			var out strings.Builder
			for b.Loop() {
				out.Reset()
				if err := Write(&out, rec, options); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(out.Len())/1e6, "MB")
		})
	}
}
