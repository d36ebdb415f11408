package smdsexpand

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins"
)

// No reported number may make planning fail, loop forever or request too many buffers.
func TestImplausibleNumbers(t *testing.T) {
	c := defaultConfig(t)
	c.alterBuffers = true
	value := rapid.OneOf(rapid.Int64Range(-10, 300), rapid.Int64(), rapid.Just(int64(256<<10)), rapid.Just(int64(1911767040)))
	rapid.Check(t, func(t *rapid.T) {
		number := func(label string) zos.Number {
			return zos.Number{Value: value.Draw(t, label), Known: rapid.Bool().Draw(t, label+" known")}
		}
		catalogNumber := func(label string) idcams.Number { return idcams.Number(number(label)) }
		d := zos.DataSet{
			Structure: "APPSTR1", Owner: "QMA1",
			Usage:   zos.SpaceUsage{Known: true, Total: number("total"), Data: number("data"), Used: number("used"), Part: number("part")},
			Buffers: zos.BufferUsage{Known: true, BlockBytes: number("block"), Total: number("buffers"), LowestFree: number("lowest"), WaitRate: number("waits")},
			Catalog: &idcams.Cluster{
				Extents: catalogNumber("extents"), Primary: catalogNumber("primary"), Secondary: catalogNumber("secondary"), Allocated: catalogNumber("allocated"),
				SpaceType: rapid.SampledFrom([]string{"CYLINDER", "TRACK", "MEGABYTE", "KILOBYTE", "RECORD", ""}).Draw(t, "unit"),
				Volumes:   []idcams.Volume{{Extents: catalogNumber("on the first")}, {Extents: catalogNumber("on the second")}},
			},
		}
		g := &zos.Group{
			Name: "QSG1", Observed: now, Members: []zos.Member{{Name: "QMA1", Status: zos.MemberActive}}, DataSets: []zos.DataSet{d},
			Structures: []zos.Structure{{Name: "APPSTR1", SizeUsed: number("fill"), EntriesUsed: number("entries"), EntriesMax: number("most entries")}},
			History:    hourlySamples("QMA1", 60, func(h int) int64 { return value.Draw(t, "sample") }),
		}
		state := newGroupState(t.Context(), g, &sampleCache{series: seriesOf(slices.Values(g.History)), group: g, isComplete: true}, c)
		_, _ = findings(g, state, c), objects(state, c)
		if err := plugins.CheckPictures(charts(t.Context(), g, state, c)); err != nil {
			t.Fatal(err)
		}
		for _, s := range state.dataSets {
			if e, ok := s.pool.resize(c.bufferStorage); ok && e.buffers > max(maxBuffers, s.pool.buffers.Value) {
				t.Fatalf("%+v", e)
			}
		}
	})
}
