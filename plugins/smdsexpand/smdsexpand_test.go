package smdsexpand

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk/plugintest"
)

// countingQuerier counts the queries that it forwards.
type countingQuerier struct {
	mq.Querier
	mu    sync.Mutex
	count map[mq.Query]int
}

func (c *countingQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	c.mu.Lock()
	c.count[q]++
	c.mu.Unlock()
	return c.Querier.Query(ctx, q)
}

// To limit load, each query is sent once, DISPLAY USAGE is restricted to TYPE(SMDS), and
// there are only two queries per structure.
func TestQueriesAreSentOnce(t *testing.T) {
	querier, target := replay(t, exampleText(t))
	counter := &countingQuerier{Querier: querier, count: map[mq.Query]int{}}
	planTarget(t, counter, target, nil)
	languages := Plugin{}.Describe().Languages
	var texts []string
	for q, times := range counter.count {
		if times != 1 {
			t.Errorf("sent %d times: %s", times, q)
		}
		if !slices.Contains(languages, q.Language) {
			t.Errorf("the language of %s is not listed by Describe", q)
		}
		if q.Language == mq.MQSC {
			texts = append(texts, q.QueueManager+" "+q.Text)
		}
	}
	slices.Sort(texts)
	want := []string{
		"QSG1 DISPLAY CFSTATUS(*) TYPE(SMDS)", "QSG1 DISPLAY CFSTATUS(*) TYPE(SUMMARY)",
		"QSG1 DISPLAY CFSTRUCT(*) ALL", "QSG1 DISPLAY GROUP",
		"QSG1 DISPLAY LOG CMDSCOPE(*)",
		"QSG1 DISPLAY SMDS(*) CFSTRUCT(APPSTR1) ALL", "QSG1 DISPLAY SMDS(*) CFSTRUCT(CSQSYSAPPL) ALL",
		"QSG1 DISPLAY SMDSCONN(*) CFSTRUCT(APPSTR1) CMDSCOPE(*)", "QSG1 DISPLAY SMDSCONN(*) CFSTRUCT(CSQSYSAPPL) CMDSCOPE(*)",
		"QSG1 DISPLAY USAGE TYPE(SMDS) CMDSCOPE(*)",
	}
	if diff := cmp.Diff(want, texts); diff != "" {
		t.Error(diff)
	}
}

// The plan must be the same for every layout in which the simulated z/OS commands and
// utilities can print their output.
func TestPlanIsIndependentOfOutputLayout(t *testing.T) {
	g := zostest.Group(zostest.Size{Members: 3, Structures: 3, Days: 6})
	first := planText(t, string(zostest.Transcript(g, zostest.CommandServer)), nil)
	if len(first.Objects) != 12 {
		t.Fatalf("%d objects, want 12: 9 data sets and 3 structures", len(first.Objects))
	}
	for _, layout := range zostest.Layouts() {
		plan := planText(t, string(zostest.Transcript(g, layout)), nil)
		if diff := cmp.Diff(first.Objects, plan.Objects); diff != "" {
			t.Errorf("%s: %s", layout, diff)
		}
		if diff := cmp.Diff(first.Findings, plan.Findings); diff != "" {
			t.Errorf("%s: %s", layout, diff)
		}
	}
}

func TestConformance(t *testing.T) {
	tr, err := transcript.Parse("qsg1.mqt", strings.NewReader(exampleText(t)), nil)
	if err != nil {
		t.Fatal(err)
	}
	plugintest.Conform(t, Plugin{Version: "1"}, plugintest.Options{
		Rounds:     testrun.Pick(1, 5),
		Transcript: tr,
		Settings:   map[string]any{"alter_buffers": true},
	})
}

// Whatever numbers the target reports, planning must not fail, loop forever or request
// too many buffers.
func TestImplausibleNumbers(t *testing.T) {
	config := newRequest(t, mq.Target{}, nil).Config
	value := rapid.OneOf(rapid.Int64Range(-10, 300), rapid.Int64(), rapid.Just(int64(256<<10)), rapid.Just(int64(1911767040)))
	rapid.Check(t, func(t *rapid.T) {
		number := func(label string) zos.Number {
			return zos.Number{Value: value.Draw(t, label), Known: rapid.Bool().Draw(t, label+" known")}
		}
		catalogNumber := func(label string) idcams.Number { return idcams.Number(number(label)) }
		d := zos.DataSet{
			Structure: "APPSTR1", Owner: "QMA1",
			Usage:   zos.SpaceUsage{Known: true, Total: number("total"), Data: number("data"), Used: number("used"), UsedPercent: number("used percent")},
			Buffers: zos.BufferUsage{Known: true, BlockBytes: number("block"), Total: number("buffers"), LowestFree: number("lowest"), WaitRate: number("waits")},
			Catalog: &idcams.Cluster{
				Extents: catalogNumber("extents"), Primary: catalogNumber("primary"), Secondary: catalogNumber("secondary"), Allocated: catalogNumber("allocated"),
				SpaceType: rapid.SampledFrom([]string{"CYLINDER", "TRACK", "MEGABYTE", "KILOBYTE", "RECORD", ""}).Draw(t, "unit"),
				Volumes:   []idcams.Volume{{Extents: catalogNumber("on the first")}, {Extents: catalogNumber("on the second")}},
			},
		}
		g := &zos.Group{
			Name: "QSG1", Members: []zos.Member{{Name: "QMA1", Status: zos.MemberActive}}, DataSets: []zos.DataSet{d},
			Structures: []zos.Structure{{Name: "APPSTR1", SizeUsed: number("size used"), EntriesUsed: number("entries"), EntriesMax: number("max entries")}},
		}
		s := newDataSets(g, config)[0]
		s.forecast = []point{{}, {value: float64(value.Draw(t, "forecast"))}}
		s.check()
		_, _ = s.object(), structureObject(g.Structures[0])
		if buffers, _ := s.recommendBuffers(); buffers > max(sizing.MaxBuffers, s.buffers.Value) {
			t.Fatalf("too many buffers requested: %d", buffers)
		}
	})
}
