package smdsexpand

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// This file tests how far a shared message data set on z/OS can grow. Each expansion
// takes one or more extents. Here an extent is a contiguous area on a disk volume, not a
// log file. The z/OS catalog has an entry with each data set's current allocation, and
// the headroom is the number of extents and bytes that it can still get.

// growthOf converts the catalog's secondary quantity to bytes, rounded up to whole
// tracks. A track has 49152 bytes and a cylinder 737280. A quantity in records cannot be
// converted.
func TestGrowthOf(t *testing.T) {
	number := func(value int64) idcams.Number { return idcams.Number{Value: value, Known: true} }
	tests := []struct {
		kind      string
		secondary idcams.Number
		want      sizing.Growth
		known     bool
	}{
		{"CYLINDER", number(100), sizing.Growth{Unit: sizing.Cylinder, Secondary: 100 * 737280}, true},
		{"CYLINDER", number(0), sizing.Growth{Unit: sizing.Cylinder, Secondary: 0}, true},
		{"TRACK", number(3), sizing.Growth{Unit: sizing.Track, Secondary: 3 * 49152}, true},
		{"MEGABYTE", number(1), sizing.Growth{Unit: sizing.Track, Secondary: 22 * 49152}, true},
		{"KILOBYTE", number(1), sizing.Growth{Unit: sizing.Track, Secondary: 49152}, true},
		{"RECORD", number(0), sizing.Growth{Unit: sizing.Track, Secondary: 0}, true},
		{"RECORD", number(10), sizing.Growth{Unit: sizing.Track, Secondary: 0}, false},
		{"CYLINDER", idcams.Number{}, sizing.Growth{Unit: sizing.Track, Secondary: 0}, false},
		{"CYLINDER", number(-1), sizing.Growth{Unit: sizing.Track, Secondary: 0}, false},
	}
	for _, test := range tests {
		got, known := growthOf(&idcams.Cluster{SpaceType: test.kind, Secondary: test.secondary})
		if got != test.want || known != test.known {
			t.Errorf("growthOf(%s, %v) = %+v, %v; want %+v, %v", test.kind, test.secondary, got, known, test.want, test.known)
		}
	}
	if _, known := growthOf(nil); known {
		t.Error("growth is known without a catalog entry")
	}
}

func defaultConfig(tb testing.TB) config {
	tb.Helper()
	value, err := schema.New(configSchema(), nil)
	if err != nil {
		tb.Fatal(err)
	}
	return configOf(value)
}

// entryOnVolumes returns a catalog entry with the given number of extents on each volume.
// 0 stands for a candidate volume, which the data set may use but has not used yet.
func entryOnVolumes(extents ...int64) *idcams.Cluster {
	c := &idcams.Cluster{Extents: idcams.Number{Known: true}}
	for _, n := range extents {
		c.Extents.Value += n
		c.Volumes = append(c.Volumes, idcams.Volume{Extents: idcams.Number{Value: n, Known: n > 0}})
	}
	return c
}

// entryWithExtents returns a catalog entry that lists no volumes.
func entryWithExtents(extents int64) *idcams.Cluster {
	return &idcams.Cluster{Extents: idcams.Number{Value: extents, Known: true}}
}

// z/OS allows a data set 255 extents in total and 123 per volume. With the option "extent
// constraint removal", it allows 123 on each of 59 volumes, or 7257. Only the last used
// volume and the unused ones can take more extents.
//
// An expansion takes from 1 to 5 extents, and the last 4 extents are reserved for an
// expansion that takes several. So minExpansions is left/5, and maxExpansions is left-4.
func TestHeadroom(t *testing.T) {
	withConstraintRemoval := func(c *idcams.Cluster, answer idcams.YesNo) *idcams.Cluster { c.ConstraintRemoval = answer; return c }
	// Case names start with the number of extents in use, where it matters.
	tests := []struct {
		name                         string
		entry                        *idcams.Cluster
		options                      allocationOptions
		left, maxExtents             int64
		minExpansions, maxExpansions int64
	}{
		{"250 of 255", entryOnVolumes(123, 123, 4), allocationOptions{}, 5, 255, 1, 1},
		{"250, catalog lists no volumes", entryWithExtents(250), allocationOptions{}, 5, 255, 1, 1},
		{"250, constraint removed", entryOnVolumes(123, 123, 4), allocationOptions{constraintRemoved: true, volumes: 59}, 7007, 7257, 1401, 7003},
		{"250, constraint removed, three volumes", entryOnVolumes(123, 123, 4), allocationOptions{constraintRemoved: true}, 119, 369, 23, 115},
		{"300, constraint not known to be removed", entryOnVolumes(123, 123, 54), allocationOptions{volumes: 59}, 0, 255, 0, 0},
		{"300, constraint removed in the catalog", withConstraintRemoval(entryOnVolumes(123, 123, 54), idcams.Yes), allocationOptions{volumes: 59}, 6957, 7257, 1391, 6953},
		{"one volume", entryOnVolumes(11), allocationOptions{}, 112, 123, 22, 108},
		{"one volume, full", entryOnVolumes(123), allocationOptions{}, 0, 123, 0, 0},
		{"one volume, full, and a candidate", entryOnVolumes(123, 0), allocationOptions{}, 123, 246, 24, 119},
		{"two volumes, the first ran out of space at 20 extents", entryOnVolumes(20, 10), allocationOptions{}, 113, 143, 22, 109},
		{"volumes configured", entryOnVolumes(11), allocationOptions{volumes: 4}, 244, 255, 48, 240},
		{"volumes above the maximum", entryOnVolumes(11), allocationOptions{constraintRemoved: true, volumes: 1000}, 7246, 7257, 1449, 7242},
		{"123, catalog lists no volumes", entryWithExtents(123), allocationOptions{}, 0, 123, 0, 0},
		{"124, catalog lists no volumes", entryWithExtents(124), allocationOptions{}, 122, 246, 24, 118},
		{"251: the last four are reserved", entryOnVolumes(123, 123, 5), allocationOptions{}, 4, 255, 0, 0},
		{"246 on two full volumes, with a third configured", entryOnVolumes(123, 123), allocationOptions{volumes: 3}, 9, 255, 1, 5},
	}
	defaults := defaultConfig(t).limits
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got := defaults.headroomOf(test.entry, test.options)
			if !got.known || got.left != test.left || got.maxExtents != test.maxExtents || got.minExpansions(defaults) != test.minExpansions || got.maxExpansions(defaults) != test.maxExpansions {
				t.Errorf("%d left of %d for %d to %d expansions, want %d of %d for %d to %d (%s)",
					got.left, got.maxExtents, got.minExpansions(defaults), got.maxExpansions(defaults), test.left, test.maxExtents, test.minExpansions, test.maxExpansions, got.extentLimitText)
			}
		})
	}
	if defaults.headroomOf(nil, allocationOptions{}).known || defaults.headroomOf(&idcams.Cluster{}, allocationOptions{}).known {
		t.Error("headroom is known without an extent count")
	}
}

// A data set is limited to 4 GB unless it has extended addressability (EXT-ADDR in the
// catalog), which allows 16 TB. A data set that is already larger must have that option,
// whatever its catalog entry shows.
func TestSizeLimit(t *testing.T) {
	sized := func(allocated int64, answer idcams.YesNo) *idcams.Cluster {
		c := entryOnVolumes(1)
		c.Allocated, c.Addressable = idcams.Number{Value: allocated, Known: true}, answer
		return c
	}
	tests := []struct {
		name  string
		entry *idcams.Cluster
		want  int64
	}{
		{"the catalog does not show the option", sized(1<<30, idcams.Unknown), 4 << 30},
		{"without extended addressability", sized(1<<30, idcams.No), 4 << 30},
		{"with extended addressability", sized(1<<30, idcams.Yes), 16 << 40},
		{"option not shown, but already over 4 GB", sized(5<<30, idcams.Unknown), 16 << 40},
	}
	for _, test := range tests {
		if got := defaultConfig(t).limits.headroomOf(test.entry, allocationOptions{}).maxBytes; got != test.want {
			t.Errorf("%s: size limit %d, want %d", test.name, got, test.want)
		}
	}
}

// The headroom is consistent, and it never increases when an allocation option is
// unknown.
func TestMissingDataNeverAddsHeadroom(t *testing.T) {
	defaults := defaultConfig(t).limits
	rapid.Check(t, func(t *rapid.T) {
		volumes := rapid.SliceOfN(rapid.Int64Range(1, 123), 1, 59).Draw(t, "volumes")
		candidates := rapid.IntRange(0, 5).Draw(t, "candidates")
		entry := entryOnVolumes(append(volumes, make([]int64, candidates)...)...)
		options := allocationOptions{constraintRemoved: rapid.Bool().Draw(t, "removed"), volumes: rapid.Int64Range(0, 59).Draw(t, "configured volumes")}
		got := defaults.headroomOf(entry, options)
		if got.left < 0 || got.minExpansions(defaults) > got.maxExpansions(defaults) || got.maxExpansions(defaults) > got.left {
			t.Fatalf("inconsistent headroom %+v: %d to %d expansions", got, got.minExpansions(defaults), got.maxExpansions(defaults))
		}
		for name, withLessData := range map[string]headroom{
			"constraint removal unknown": defaults.headroomOf(entry, allocationOptions{volumes: options.volumes}),
			"volume count unknown":       defaults.headroomOf(entry, allocationOptions{constraintRemoved: options.constraintRemoved}),
		} {
			if withLessData.left > got.left {
				t.Fatalf("%s: %d extents left, but only %d with complete data", name, withLessData.left, got.left)
			}
		}
		if got.left > 0 && got.extents+got.left > defaults.maxExtentsPerVolume*defaults.maxVolumes {
			t.Fatalf("headroom exceeds the limit of all volumes: %+v", got)
		}
	})
}

// The settings replace the default limits. With 20 extents per volume and 15 on the last
// volume, 5 are left. None is reserved (extents_kept) and an expansion takes at most 2
// (extents_at_once), so 2 to 5 expansions are possible.
func TestConfiguredLimits(t *testing.T) {
	value, err := schema.New(configSchema(), map[string]any{"extents": int64(100), "extents_on_volume": int64(20), "extents_kept": int64(0), "extents_at_once": int64(2)})
	if err != nil {
		t.Fatal(err)
	}
	l := configOf(value).limits
	got := l.headroomOf(entryOnVolumes(20, 20, 20, 15), allocationOptions{})
	if got.left != 5 || got.minExpansions(l) != 2 || got.maxExpansions(l) != 5 || !strings.Contains(got.extentLimitText, "20 per volume") {
		t.Errorf("headroom: %+v", got)
	}
}
