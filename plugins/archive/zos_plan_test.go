package archive

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/plugintest"
)

// groupExample is the transcript of the README.
const groupExample = "../../examples/qsg1.mqt"

// groupText is the example, in which QMA1 keeps its archives as long as the others
// do, and with texts in it replaced: pairs of old and new.
func groupText(tb testing.TB, pairs ...string) string {
	tb.Helper()
	text, err := os.ReadFile(groupExample)
	if err != nil {
		tb.Fatal(err)
	}
	whole := strings.ReplaceAll(string(text), "\r\n", "\n")
	pairs = append([]string{"EXPIRATION------2026.148", "EXPIRATION------2026.161", "EXPIRATION------2026.149", "EXPIRATION------2026.161"}, pairs...)
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(whole, pairs[i]) {
			tb.Fatalf("the example has no %q", pairs[i])
		}
		whole = strings.ReplaceAll(whole, pairs[i], pairs[i+1])
	}
	return whole
}

// endless takes the expiration dates out of the example.
var endless = []string{"EXPIRATION------2026.161", "EXPIRATION------0000.000", "EXPIRATION------2026.162", "EXPIRATION------0000.000"}

// planText plans a transcript of a group.
func planText(t *testing.T, text string, strategy recovery.Strategy) plugins.Plan {
	t.Helper()
	script := parse(t, text)
	request := groupRequest(t, strategy, nil)
	request.Target = script.Targets()[0]
	plan, err := Plugin{}.Plan(t.Context(), request, played{script.Player()})
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// The example of the README: each member has one range that nobody needs; it has to
// be kept for two weeks. Without that it goes.
func TestGroupExample(t *testing.T) {
	plan := planText(t, groupText(t), recovery.Conservative)
	if len(plan.Actions) > 0 || !strings.Contains(textOf(plan, finding.ArchivesStay), "6 (1.5 GiB) may not be deleted yet") {
		t.Errorf("%s\n%v", actedOn(plan), plan.Findings)
	}
	plan = planText(t, groupText(t, endless...), recovery.Conservative)
	if got := actedOn(plan); got != "2:1" || len(plan.Actions) != 3 || plan.Objects[0].Verdict != "may go" || plan.Objects[0].Facts["in_this_run"] != "3 data sets, 768.0 MiB" {
		t.Errorf("%s\n%v\n%v", got, plan.Findings, plan.Objects[0])
	}
	// As it is printed QMA1's archives may go today, and its page set copy needs them.
	plan = planText(t, groupText(t, "EXPIRATION------2026.161", "EXPIRATION------2026.148"), recovery.Conservative)
	if worst(plan, finding.ArchiveExpiresEarly) != "critical" || len(plan.Actions) > 0 {
		t.Errorf("%v", plan.Findings)
	}
	plan = planText(t, groupText(t), recovery.FastStartup)
	if len(plan.Actions) != 3 || plan.Actions[0].Kind != plugins.KindArchive || plan.Objects[0].Verdict != "may be moved" {
		t.Errorf("%+v", plan.Actions)
	}
}

// Each question is asked once, is a display, and is in a language that Describe
// names; what is not answered lets nothing go.
func TestGroupQuestions(t *testing.T) {
	free := groupText(t, endless...)
	script := parse(t, free)
	request := groupRequest(t, recovery.Conservative, nil)
	request.Target = script.Targets()[0]
	host := countingHost{played{script.Player()}, map[mq.Question]int{}}
	if plan, err := (Plugin{}).Plan(t.Context(), request, host); err != nil || len(plan.Actions) != 3 {
		t.Fatalf("%+v, %v", plan.Actions, err)
	}
	d := Plugin{}.Describe()
	for q, n := range host.count {
		if n != 1 || !slices.Contains(d.Languages, q.Language) {
			t.Errorf("%d times: %s", n, q)
		}
		if class, _, err := classify.Classify(q.Language, q.Text); q.Language == mq.MQSC && (class != classify.Display || err != nil) {
			t.Errorf("%s is %s, %v", q, class, err)
		}
	}
	for _, head := range []string{
		"MQSC QSG1: DISPLAY GROUP", "MQSC QSG1: DISPLAY CFSTRUCT(*) ALL", "MQSC QSG1: DISPLAY CFSTATUS(*) TYPE(SUMMARY)", "MQSC QSG1: DISPLAY CFSTATUS(*) TYPE(BACKUP)",
		"MQSC QSG1: DISPLAY USAGE TYPE(DATASET)", "JOB QMA2: CSQJU004", "NOTE QMBK: notes",
	} {
		if plan := planText(t, strings.Replace(free, ">>> "+head, ">>> ERROR "+head, 1), recovery.Aggressive); len(plan.Actions) > 0 {
			t.Errorf("without %s: %s", head, actedOn(plan))
		}
	}
}

// countingHost counts questions.
type countingHost struct {
	played
	count map[mq.Question]int
}

func (h countingHost) Ask(ctx context.Context, q mq.Question) (mq.Answer, error) {
	h.count[q]++
	return h.played.Ask(ctx, q)
}

// On a group too the plugin keeps what every plugin has to.
func TestGroupConform(t *testing.T) {
	plugintest.Conform(t, Plugin{Version: "1"}, plugintest.Options{
		Rounds:     testrun.Pick(1, 5),
		Transcript: parse(t, groupText(t, endless...)), Tree: t.TempDir(),
	})
}

// The same facts give the same plan, whatever else holds, and every layout does.
func TestGroupLayouts(t *testing.T) {
	g := zostest.Group(zostest.Size{Members: 3, Structures: 4})
	zostest.NotePageSets(&g, 4)
	each(&g, func(e *idcams.NonVSAM) { e.Expiration = idcams.Expiration{Known: true} })
	want := actedOn(planGroup(t, &g, groupRequest(t, recovery.Conservative, nil)))
	for _, layout := range zostest.Layouts() {
		if got := actedOn(planText(t, string(zostest.Transcript(g, layout)), recovery.Conservative)); got != want || want == "" {
			t.Errorf("%s: %s, want %s", layout, got, want)
		}
	}
}

// drawGroup draws a group whose archives are on disk, on tape, migrated, retained
// or gone, with a clock or without.
func drawGroup(rt *rapid.T) *zos.Group {
	g := zostest.Group(zostest.Size{Members: 3, Archives: 10})
	newest := rapid.IntRange(0, 4).Draw(rt, "noted")
	for older := range rapid.IntRange(1, 3).Draw(rt, "copies") {
		zostest.NotePageSets(&g, newest+older)
	}
	today := time.Date(2026, time.May, 28, 0, 0, 0, 0, time.UTC)
	gone := map[string]bool{}
	each(&g, func(e *idcams.NonVSAM) {
		e.Expiration = idcams.Expiration{Known: true}
		switch rapid.IntRange(0, 20).Draw(rt, "what") {
		case 0:
			e.Volumes = []idcams.Volume{{Serial: "T00017", Device: "78048083"}}
		case 1:
			e.Volumes = []idcams.Volume{{Serial: "MIGRAT", Device: "78048083"}}
		case 2:
			e.Volumes = nil
		case 3:
			e.Expiration.Day = today.AddDate(0, 0, rapid.IntRange(-2, 40).Draw(rt, "expires"))
		case 4:
			e.Expiration = idcams.Expiration{Known: true, Never: true}
		case 5:
			e.Expiration = idcams.Expiration{}
		case 6:
			gone[e.Name] = rapid.IntRange(0, 3).Draw(rt, "gone") == 0
		}
	})
	uncatalogue(&g, gone)
	return &g
}

// In no plan do both copies of a range go, nor anything on tape or retained, nor
// what the verdicts keep, nor what a recovery needs; with a critical finding nothing
// goes. And something does.
func TestGroupNeverLetsTooMuchGo(t *testing.T) {
	acted, rounds := 0, 0
	rapid.Check(t, func(rt *rapid.T) {
		rounds++
		g := drawGroup(rt)
		strategy := rapid.SampledFrom([]recovery.Strategy{recovery.NoStrategy, recovery.Conservative, recovery.FastStartup, recovery.Aggressive}).Draw(rt, "strategy")
		request := groupRequest(t, strategy, map[string]any{
			generationsSetting: int64(rapid.IntRange(0, 2).Draw(rt, "generations")), copySetting: int64(rapid.IntRange(0, 2).Draw(rt, "copy")),
		})
		request.Promise.Margin = rapid.IntRange(0, 2).Draw(rt, "margin")
		request.Promise.MaxDeletes = rapid.IntRange(0, 3).Draw(rt, "most")
		facts := archives.Of(g, rulesOf(request))
		plan := planOfGroup(g, facts, request)
		if slices.ContainsFunc(slices.Concat(plan.Findings, plan.Decision.Findings), func(f finding.Finding) bool { return f.Severity == finding.Critical }) && len(plan.Actions) > 0 {
			rt.Fatalf("%d actions with %v", len(plan.Actions), plan.Findings)
		}
		acted += len(plan.Actions)
		checkActions(rt, g, facts, plan, strategy)
	})
	if acted*4 < rounds {
		t.Errorf("%d actions in %d rounds: the draws test too little", acted, rounds)
	}
}

func checkActions(rt *rapid.T, g *zos.Group, facts archives.Facts, plan plugins.Plan, strategy recovery.Strategy) {
	type piece struct {
		member string
		from   bsds.RBA
	}
	going, copies := map[piece]bool{}, map[int]bool{}
	for _, a := range plan.Actions {
		if (a.Kind == plugins.KindArchive) != (strategy == recovery.FastStartup) || a.Kind != plugins.KindArchive && a.Kind != plugins.KindDelete {
			rt.Fatalf("%s under %s", a.Kind, strategy)
		}
		log := slices.IndexFunc(facts.Logs, func(l archives.Log) bool { return l.Member == a.Segment.QueueManager })
		at := slices.IndexFunc(facts.Logs[log].DataSets, func(d archives.DataSet) bool { return d.DataSet == a.Segment.Name })
		d := facts.Logs[log].DataSets[at]
		kind := plan.Decision.Managers[log].Verdicts[at].Kind
		onTape := d.Entry == nil || !d.Entry.Migrated() && d.Entry.OnTape() != idcams.No
		retained := d.Entry == nil || !d.Entry.Expiration.Known || d.Entry.Expiration.Never || d.Entry.Expiration.Day.After(g.Now.Time)
		switch p := (piece{a.Segment.QueueManager, d.Start}); {
		case going[p]:
			rt.Fatalf("both copies of %s go", d.DataSet)
		case d.Needed:
			rt.Fatalf("%s is needed and goes", d.DataSet)
		case onTape:
			rt.Fatalf("%s may be on tape and goes", d.DataSet)
		case retained && a.Kind == plugins.KindDelete:
			rt.Fatalf("%s is retained and goes", d.DataSet)
		case kind != recovery.Delete && kind != recovery.Archive:
			rt.Fatalf("%s goes by an action and is kept by its verdict", d.DataSet)
		default:
			going[p], copies[d.Copy] = true, true
		}
	}
	if len(copies) > 1 {
		rt.Fatal("a run is of both copies")
	}
}

// BenchmarkPlanGroup plans the largest group that is asked for, from its facts.
func BenchmarkPlanGroup(b *testing.B) {
	g := zostest.Group(zostest.Size{Members: 32, Structures: 63, Archives: 1000, LogSize: 32 << 10})
	zostest.NotePageSets(&g, 40)
	each(&g, func(e *idcams.NonVSAM) { e.Expiration = idcams.Expiration{Known: true} })
	request := groupRequest(b, recovery.Conservative, nil)
	request.Promise.MaxDeletes = 500
	b.ReportAllocs()
	for b.Loop() {
		if plan := planGroup(b, &g, request); len(plan.Actions) != 32*500 {
			b.Fatal(len(plan.Actions), plan.Findings)
		}
	}
}
