package archive

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// These tests plan against the transcripts in testdata (see fixture_test.go).

// Indexes in plantest.Bundled, which holds a plan request for each bundled policy.
const (
	conservativePolicy = 0
	fastStartupPolicy  = 1
)

const (
	minute = time.Minute
	day    = 24 * time.Hour
)

// The plugin's description must be complete, and the schema of its settings must apply
// the documented defaults and reject invalid values.
func TestDescribe(t *testing.T) {
	d := Plugin{Version: "1.2.3"}.Describe()
	if d.Name != Name || d.Version != "1.2.3" || !strings.HasSuffix(d.Doc, ".") || !slices.Equal(d.Platforms, []mq.Platform{mq.Multiplatforms, mq.ZOS}) {
		t.Errorf("description: %+v", d)
	}
	for _, language := range d.Languages {
		if !language.Known() {
			t.Errorf("Describe lists the unknown language %s", language)
		}
	}
	for _, f := range d.Schema.Fields {
		if f.Name == "" || !strings.HasSuffix(f.Doc, ".") || f.Default == nil || f.Kind != schema.Bool && f.Min >= f.Max {
			t.Errorf("setting lacks a name, documentation, default or range: %+v", f)
		}
	}
	config, err := schema.New(d.Schema, nil)
	if err != nil || config.Int("lag_warning_segments") != 20 || config.Duration("lag_warning_age") != 7*day || config.Int("disk_warning_percent") != 80 ||
		config.Bool("record_images") || config.Int("images_when_behind") != 2 {
		t.Errorf("unexpected default settings %+v, error %v", config.Settings(), err)
	}
	for _, invalid := range []map[string]any{{"lag_warning_segments": int64(0)}, {"lag_warning_age": minute - 1}, {"keep": int64(3)}, {"lag_warning_segments": "20"},
		{"disk_warning_percent": int64(101)}, {"images_when_behind": int64(0)}} {
		if _, err := schema.New(d.Schema, invalid); err == nil {
			t.Errorf("the invalid settings %v were accepted", invalid)
		}
	}
}

// recordingHost records the languages of its queries and checks that each command is
// read-only.
type recordingHost struct {
	plantest.Host
	t         *testing.T
	languages map[mq.Language]bool
}

func (h recordingHost) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	h.languages[q.Language] = true
	if q.Language == mq.MQSC || q.Language == mq.CTL {
		if class, _, err := classify.Classify(q.Language, q.Text); class != classify.Display || err != nil {
			h.t.Errorf("query %s is classified as %s, %v", q, class, err)
		}
	}
	return h.Host.Query(ctx, q)
}

// The plugin host rejects queries that are not read-only or whose language Describe does
// not list, so Plan must send no such query. Describe must also list the kind of every
// planned action.
func TestPlanStaysWithinDescription(t *testing.T) {
	for _, file := range []string{"images.mqt", "media_lag.mqt", "awaiting_archive.mqt", "log_type_missing.mqt"} {
		tr := openTestdata(t, file)
		config, err := schema.New(Plugin{}.Describe().Schema, map[string]any{"lag_warning_segments": int64(1), "record_images": true})
		if err != nil {
			t.Fatal(err)
		}
		host := recordingHost{plantest.NewHost(tr.Player()), t, map[mq.Language]bool{}}
		request := plantest.Bundled[fastStartupPolicy]
		request.Target, request.Config, request.Round = tr.Targets()[0], config, 1
		plan, err := Plugin{}.Plan(t.Context(), request, host)
		if err != nil {
			t.Fatal(err)
		}
		d := Plugin{}.Describe()
		for language := range host.languages {
			if !slices.Contains(d.Languages, language) {
				t.Errorf("query language %s is not listed by Describe", language)
			}
		}
		for _, a := range plan.Actions {
			if !slices.Contains(d.Actions, a.Kind) {
				t.Errorf("action kind %s is not listed by Describe", a.Kind)
			}
		}
	}
}

// A log whose type (linear or circular) is unknown gives exactly one finding about that,
// and no actions.
func TestUnknownLogTypeReportedOnce(t *testing.T) {
	plan := planTranscript(t, openTestdata(t, "log_type_missing.mqt"), plantest.Bundled[conservativePolicy], nil)
	count := 0
	for _, f := range append(slices.Clone(plan.Decision.Findings), plan.Findings...) {
		if f.Code == finding.LogNotIdentified {
			count++
		}
	}
	if count != 1 || len(plan.Actions) > 0 {
		t.Errorf("the finding was reported %d times, with %d actions; want once and none", count, len(plan.Actions))
	}
}

// Cancellation gives an error, never a partial plan.
func TestPlanIsCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	tr := openTestdata(t, "number_wrap.mqt")
	request := plantest.Bundled[conservativePolicy]
	request.Target = tr.Targets()[0]
	if plan, err := (Plugin{}).Plan(ctx, request, plantest.NewHost(tr.Player())); err == nil {
		t.Errorf("cancelled Plan returned no error: %+v", plan)
	}
}

// Extent numbers wrap from 9999999 to 0. The log in number_wrap.mqt has nine extents,
// starting at 9999995. It must give the same actions as the same log renumbered to start
// at 500.
func TestSamePlanWhenExtentNumbersWrap(t *testing.T) {
	wrappedActions := plantest.Actions(planTranscript(t, openTestdata(t, "number_wrap.mqt"), plantest.Bundled[fastStartupPolicy], nil))
	text := readTestdata(t, "number_wrap.mqt")
	var renumberedLines []string
	for line := range strings.Lines(text) {
		for n := range 9 {
			old, renumbered := mq.ExtentName(9999995+n), mq.ExtentName(500+n)
			line = strings.ReplaceAll(line, old, renumbered)
		}
		renumberedLines = append(renumberedLines, line)
	}
	renumberedActions := plantest.Actions(planTranscript(t, plantest.Parse(t, strings.Join(renumberedLines, "")), plantest.Bundled[fastStartupPolicy], nil))
	var numberReplacements []string
	for n := range 9 {
		numberReplacements = append(numberReplacements, " "+shortNumber(9999995+n), " "+shortNumber(500+n))
	}
	if got := strings.NewReplacer(numberReplacements...).Replace(wrappedActions); got != renumberedActions || renumberedActions == "" {
		t.Errorf("\n wrapped, then renumbered: %s\n log starting at 500: %s", got, renumberedActions)
	}
}

// The findings must not depend on extent numbers, even if a recovery point is in extent
// 0. The test adds a random offset to every extent number in a transcript, plans, maps
// the extent names in the findings back, and compares them with the findings for offset
// 0.
func TestSameFindingsWhenExtentNumbersWrap(t *testing.T) {
	// first and last are the lowest and highest extent numbers in the transcript.
	const first, last = 100, 130
	text := readTestdata(t, "long_unit_of_work.mqt")
	shifted := func(offset int) *transcript.Transcript {
		var names []string
		for n := first; n <= last; n++ {
			names = append(names, mq.ExtentName(n), mq.ExtentName(n+offset))
		}
		return plantest.Parse(t, strings.NewReplacer(names...).Replace(text))
	}
	findings := func(offset int) (list []string) {
		var originalNames []string
		for n := first; n <= last; n++ {
			originalNames = append(originalNames, mq.ExtentName(n+offset), mq.ExtentName(n))
		}
		for _, f := range planTranscript(t, shifted(offset), plantest.Bundled[conservativePolicy], nil).Findings {
			list = append(list, string(f.Code)+" "+strings.NewReplacer(originalNames...).Replace(f.Message))
		}
		return list
	}
	want := findings(0)
	if len(want) == 0 {
		t.Fatal("the scenario has no findings to compare")
	}
	rapid.Check(t, func(rt *rapid.T) {
		// The first range of offsets puts the wrap from 9999999 to 0 inside the log.
		offset := rapid.OneOf(rapid.IntRange(10_000_000-last, 10_000_000-first), rapid.IntRange(0, 9_999_999)).Draw(rt, "shift")
		if got := findings(offset); !slices.Equal(got, want) {
			rt.Fatalf("%s\nwant %s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	})
}

// shortNumber returns the last three digits of an extent number, which is how
// [plantest.Actions] names an extent.
func shortNumber(number int) string { return mq.ExtentName(number)[len("S0000"):len("S0000123")] }
