package smdsexpand

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk/plugintest"
)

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
				Volumes:   []idcams.ClusterVolume{{Extents: catalogNumber("on the first")}, {Extents: catalogNumber("on the second")}},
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
