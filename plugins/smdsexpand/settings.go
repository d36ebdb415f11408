package smdsexpand

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

const day = 24 * time.Hour

// configSchema describes a task's config block. The settings use these z/OS terms:
//   - A shared message data set (SMDS) holds message data for one structure of a
//     queue-sharing group, and belongs to one queue manager, its owner.
//   - A data set expands by adding extents, contiguous areas on a disk volume. They are
//     unrelated to log extents. DSEXPAND(YES) allows a data set to expand.
//   - Extent constraint removal allows more extents, and extended addressability a size
//     above 4 GB. An SMS data class is a named set of such options.
//   - An offload rule moves message data to the data sets once the structure is filled to
//     a given percentage.
//   - DSBUFS is the number of buffers for a data set, and DSBLOCK the size of each.
func configSchema() schema.Schema {
	return schema.Schema{
		Doc:    "Growth limits of shared message data sets, thresholds for findings, and the commands that a run may issue.",
		Fields: slices.Concat(limitFields(), thresholdFields(), actionFields()),
	}
}

// intField returns an integer setting. The three numbers in its calls are the default,
// the minimum and the maximum.
func intField(name string, defaultValue, minValue, maxValue int64, doc string) schema.Field {
	return schema.Field{Name: name, Kind: schema.Int, Default: defaultValue, Min: minValue, Max: maxValue, Doc: doc}
}

// sizeField is like intField for a size in bytes.
func sizeField(name string, defaultValue, minValue, maxValue int64, doc string) schema.Field {
	return schema.Field{Name: name, Kind: schema.Size, Default: defaultValue, Min: minValue, Max: maxValue, Doc: doc}
}

// limitFields returns the settings for the limits that z/OS puts on a data set's growth;
// see [limits].
func limitFields() []schema.Field {
	return []schema.Field{
		intField("extents", idcams.MaxExtents, 1, 100000, "Maximum extents per data set without extent constraint removal."),
		intField("extents_on_volume", idcams.MaxExtentsPerVolume, 1, 100000, "Maximum extents of a data set on one volume."),
		intField("volumes_at_most", sizing.MaxVolumes, 1, 1000, "Maximum volumes per data set. With extent constraint removal, this limits its extents."),
		intField("extents_kept", 4, 0, 1000, "Number of final extents that the system reserves for an expansion that needs several extents."),
		intField("extents_at_once", 5, 1, 1000, "Maximum extents that one expansion can take."),
		{Name: "constraint_removed", Kind: schema.Strings, Default: []string{},
			Doc: "SMS data classes with extent constraint removal, which the catalog " +
				"does not show. The lower limit is assumed for other classes."},
		intField("volumes", 0, 0, 1000, "Number of volumes that each data set can use, for example through a dynamic "+
			"volume count. 0 uses the volumes in its catalog entry, including candidates."),
		sizeField("largest", sizing.MaxSize, 1<<20, 1<<50, "Maximum data set size without extended addressability."),
		sizeField("largest_extended", sizing.MaxExtendedSize, 1<<20, 1<<50, "Maximum data set size with extended addressability."),
	}
}

// thresholdFields returns the settings that control which findings and charts are
// produced.
func thresholdFields() []schema.Field {
	return []schema.Field{
		intField("full_percent", 80, 1, 100, "Report a data set whose usage has reached this percentage."),
		intField("few_extents", 10, 0, 100000, "Report a data set with this many extents left, or fewer."),
		intField("offload_near", 5, 0, 100, "Report a structure whose usage is within this many percentage points of its next offload rule."),
		{Name: "recent", Kind: schema.Duration, Default: day, Min: int64(time.Hour), Max: int64(366 * day),
			Doc: "How long a successful or failed expansion is reported after its message."},
		{Name: "horizon", Kind: schema.Duration, Default: 7 * day, Min: int64(6 * time.Hour), Max: int64(60 * day),
			Doc: "How far ahead usage is forecast."},
		sizeField("expect", 0, 0, 1<<50, "Size of the messages that each data set must hold at an expected peak. 0 uses only the forecast."),
		sizeField("backup_data", 10<<30, 1<<20, 1<<60, "Advise more frequent backups if the data sets of a structure hold this much."),
		intField("pictures", 6, 0, 100, "Number of data sets for which usage and extents are charted, most severe findings first."),
	}
}

// actionFields returns the settings that allow a run to issue commands.
func actionFields() []schema.Field {
	return []schema.Field{
		sizeField("buffer_storage", 512<<20, 1<<20, 1<<50, "Maximum buffer storage per queue manager and structure (DSBUFS times DSBLOCK)."),
		{Name: "alter_buffers", Kind: schema.Bool, Default: false,
			Doc: "Raise DSBUFS by the number of requests that waited at the same " +
				"time (ALTER SMDS). If false, the command is only shown."},
		{Name: "alter_expand", Kind: schema.Bool, Default: false,
			Doc: "Set DSEXPAND(YES) on a data set that has DSEXPAND(NO) and has reached " +
				"full_percent. After a failed expansion, use expand_again instead."},
		{Name: "expand_again", Kind: schema.Strings, Default: []string{},
			Doc: "Data sets, as STRUCTURE/OWNER, on which to set DSEXPAND(YES) again. " +
				"List a data set after removing the cause of its failed expansion."},
	}
}

// config holds a task's settings. The comments give the setting names, which
// [configSchema] documents.
type config struct {
	limits            limits
	constraintRemoved []string      // constraint_removed: SMS data classes that allow more extents
	volumes           int64         // volumes: volumes that a data set can use; 0 to use the catalog
	fullPercent       int64         // full_percent: usage at which a data set is reported
	fewExtents        int64         // few_extents: remaining extents at which a data set is reported
	offloadNear       int64         // offload_near: distance from an offload rule, in percentage points
	recentWindow      time.Duration // recent: how long an expansion is reported
	horizon           time.Duration // horizon: how far ahead usage is forecast
	expectedPeakBytes int64         // expect
	backupAdviceBytes int64         // backup_data
	charts            int64         // pictures: number of data sets that get charts
	bufferStorage     int64         // buffer_storage: limit in bytes
	alterBuffers      bool          // alter_buffers: a run may raise DSBUFS
	alterExpand       bool          // alter_expand: a run may set DSEXPAND(YES)
	expandAgain       []string      // expand_again: data sets, in the form of dataSetKey
}

func configOf(v schema.Value) config {
	return config{
		limits: limits{
			maxExtents: v.Int("extents"), maxExtentsPerVolume: v.Int("extents_on_volume"), maxVolumes: v.Int("volumes_at_most"),
			reservedExtents: v.Int("extents_kept"), maxExtentsPerExpansion: v.Int("extents_at_once"),
			maxBytes: v.Int("largest"), maxBytesExtended: v.Int("largest_extended"),
		},
		constraintRemoved: v.Strings("constraint_removed"), volumes: v.Int("volumes"),
		fullPercent: v.Int("full_percent"), fewExtents: v.Int("few_extents"), offloadNear: v.Int("offload_near"),
		recentWindow: v.Duration("recent"), horizon: v.Duration("horizon"), expectedPeakBytes: v.Int("expect"), backupAdviceBytes: v.Int("backup_data"),
		charts: v.Int("pictures"), bufferStorage: v.Int("buffer_storage"), alterBuffers: v.Bool("alter_buffers"), expandAgain: v.Strings("expand_again"),
		alterExpand: v.Bool("alter_expand"),
	}
}

// allocationOptionsOf returns what the settings say about how d can grow: whether its
// data class has extent constraint removal, and how many volumes it can use.
func (c config) allocationOptionsOf(d zos.DataSet) allocationOptions {
	return allocationOptions{constraintRemoved: d.Catalog != nil && slices.Contains(c.constraintRemoved, d.Catalog.Classes.Data), volumes: c.volumes}
}

func (c config) isListedInExpandAgain(d zos.DataSet) bool {
	return slices.Contains(c.expandAgain, dataSetKey(d))
}

// dataSetKey identifies a data set as STRUCTURE/OWNER, where OWNER is the queue manager
// that writes to it.
func dataSetKey(d zos.DataSet) string { return d.Structure + "/" + d.Owner }

// Check implements [sdk.Checker]. It validates what the schema cannot: the data set
// names in expand_again, and limits that contradict each other.
func (p Plugin) Check(_ context.Context, request sdk.Request) []sdk.Diagnostic {
	var diagnostics []sdk.Diagnostic
	add := func(path, format string, args ...any) {
		diagnostics = append(diagnostics, sdk.Diagnostic{Path: path, Text: fmt.Sprintf(format, args...)})
	}
	c := configOf(request.Config)
	for _, name := range c.expandAgain {
		structure, owner, ok := strings.Cut(name, "/")
		if !ok || !mqName.MatchString(structure) || !mqName.MatchString(owner) {
			add("expand_again", "%q is not STRUCTURE/OWNER, such as APPSTR1/QMA1", name)
		}
	}
	if c.limits.maxBytesExtended < c.limits.maxBytes {
		add("largest_extended", "must not be less than largest")
	}
	if c.volumes > c.limits.maxVolumes {
		add("volumes", "must not exceed volumes_at_most")
	}
	return diagnostics
}
