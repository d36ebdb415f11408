package smdsexpand

import (
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/humanize"
)

// check sets the data set's findings, at most one for each code.
func (d *dataSet) check() {
	d.checkAccess()
	d.checkExpansions()
	d.checkSpace()
	d.checkBuffers()
	// core/observe/zos reports an active owner that does not respond.
	m, isMember := d.group.Member(d.Owner)
	switch {
	case d.Status == zos.NotFound: // its owner has never used it, and it need not exist
	case !d.Usage.Known && isMember && m.Status.Down(): // only its owner adds messages to it
		d.add(d.newFinding(finding.CheckSkipped, "its usage is unknown, because only an active owner reports it").WithRemedy("No action needed."))
	case !d.Usage.Known && (!isMember || m.Status != zos.MemberActive):
		d.add(d.newFinding(finding.NotChecked, "its usage is unknown, because only an active owner reports it").WithRemedy("Start %s.", d.Owner))
	case d.NotCatalogued || d.Catalog != nil && !d.headroom.known:
		d.add(d.newFinding(finding.NotChecked, "the catalog does not show the extents of %s", d.Name).
			WithRemedy("Collect LISTCAT ENTRIES(%s) ALL on a system where it is catalogued.", d.Name))
	}
}

func (d *dataSet) newFinding(code finding.Code, format string, args ...any) finding.Finding {
	return finding.ForTarget(d.group.Name, code, "%s: %s", d.key(), fmt.Sprintf(format, args...)).About(d.key())
}

func (d *dataSet) add(f finding.Finding) { d.findings = append(d.findings, f) }

func (d *dataSet) checkAccess() {
	var unusable []string
	for _, c := range d.Connections {
		if c.IsUnusable() {
			unusable = append(unusable, fmt.Sprintf("STATUS(%s) AVAIL(%s) on %s", c.Status, c.Available, c.Member))
		}
	}
	switch {
	case d.Status == zos.Failed || d.Status == zos.InRecover || d.Access == "SUSPENDED":
		d.add(d.newFinding(finding.StructureFailed, "the data set has STATUS(%s) ACCESS(%s)", d.Status, d.Access).
			WithRemedy("Issue `RECOVER CFSTRUCT(%s) TYPE(NORMAL)`, unless a recovery is running. It discards nonpersistent messages.", d.Structure))
	case d.Access == "DISABLED":
		d.add(d.newFinding(finding.DataSetUnavailable, "ACCESS(DISABLED)").
			WithRemedy("When the data set is ready, issue `RESET SMDS(%s) CFSTRUCT(%s) ACCESS(ENABLED)`.", d.Owner, d.Structure))
	case len(unusable) > 0:
		d.add(d.newFinding(finding.DataSetUnavailable, "%s", strings.Join(unusable, ", ")).
			WithRemedy("Remove the cause (see CSQE222E), then issue `START SMDSCONN(%s) CFSTRUCT(%s)` on those members.", d.Owner, d.Structure))
	}
}

func (d *dataSet) checkExpansions() {
	switch {
	case d.expansion.ID != "":
		d.add(d.withExtentsLeft(d.newFinding(finding.DataSetExpanded, "it expanded %s", d.expansion.When())))
	case d.previousExtents.Known && d.headroom.extents > d.previousExtents.Value: // messages can be suppressed
		d.add(d.withExtentsLeft(d.newFinding(finding.DataSetExpanded, "it has grown from %d to %d extents since the last run",
			d.previousExtents.Value, d.headroom.extents)))
	}
	status, hasFailed := d.space().ExpansionFinding()
	switch e := d.failure; {
	case hasFailed:
		d.add(status)
	case e.ID != "" && (e.At.IsZero() || !d.expansion.At.IsAfter(e.At, d.group.Zone())):
		f := d.newFinding(finding.ExpansionFailed, "an expansion failed %s (%s)", e.When(), e.ID).WithRemedy("%s", d.growthRemedy())
		// The failure set DSEXPAND(NO) on the data set, so YES is an operator's repair.
		if d.expandStatus == "NORMAL" && d.DSExpand == zos.Yes {
			f = f.WithSeverity(finding.Warning).WithRemedy("Expansion is enabled again. Check that its volumes have space.")
		}
		d.add(f)
	}
}

func (d *dataSet) withExtentsLeft(f finding.Finding) finding.Finding {
	if !d.headroom.known {
		return f
	}
	f.Message += fmt.Sprintf("; it uses %d of %d extents", d.headroom.extents, d.headroom.extents+d.headroom.left)
	return f.WithMeasurement(float64(d.headroom.left), finding.Count)
}

// checkSpace reports the most urgent lack of space, now or according to the forecast.
func (d *dataSet) checkSpace() {
	percent := d.percentUsed
	usage, lacksRoom := d.space().UsageFinding()
	addUsage := func(f finding.Finding) {
		if percent.Known {
			f = f.WithMeasurement(float64(percent.Value), finding.Percent)
		}
		d.add(f)
	}
	forecast := d.bytes(d.forecastBlocks())
	forecastDate := d.group.Observed.Add(horizon).Format(time.DateOnly)
	largest := d.guaranteedSize()
	needed := sizing.SizeToHold(forecast.Value)
	mustGrow := forecast.Known && d.size.Known && needed > d.size.Value

	hasDrained := percent.Known && percent.Value < sizing.ExpandPercent
	if d.full.ID != "" && hasDrained {
		addUsage(d.newFinding(finding.DataSetFull, "it became full %s (CSQE239I); now %d%% is in use", d.full.When(), percent.Value).
			WithSeverity(finding.Warning).WithRemedy("Find out what filled it, and enlarge it before the next peak."))
	}
	switch {
	case lacksRoom:
		d.add(usage)
	case d.full.ID != "" && !hasDrained:
		addUsage(d.newFinding(finding.DataSetFull, "it became full %s (CSQE239I)", d.full.When()))
	case mustGrow && largest.Known && needed > largest.Value:
		addUsage(d.newFinding(finding.DataSetCapacityLow, "the forecast needs %s by %s, but it may not grow beyond %s",
			humanize.Bytes(needed), forecastDate, humanize.Bytes(largest.Value)).WithRemedy("%s", d.growthRemedy()))
	case d.headroom.known && d.headroom.left <= fewExtents:
		d.add(d.withExtentsLeft(d.newFinding(finding.DataSetCapacityLow, "it has %s left", humanize.Count(d.headroom.left, "extent"))).WithRemedy("%s", zos.ExpansionMaximum.Remedy(d.Structure, d.Owner)))
	case percent.Value >= zos.FillingPercent:
		addUsage(d.newFinding(finding.DataSetFilling, "%d%% is in use; it expands at %d%%", percent.Value, sizing.ExpandPercent))
	case mustGrow:
		addUsage(d.newFinding(finding.DataSetFilling, "the forecast needs %s by %s, so it will expand", humanize.Bytes(needed), forecastDate))
	}
}

func (d *dataSet) space() zos.DataSetSpace {
	return zos.DataSetSpace{
		Group: d.group.Name, Structure: d.Structure, Owner: d.Owner,
		UsedPercent: d.percentUsed.Value, Obstacle: d.whyCannotExpand(), Remedy: d.growthRemedy(),
	}
}

// growthRemedy says how to let the data set grow further. The console and the catalog can show more than its status.
func (d *dataSet) growthRemedy() string {
	obstacle := zos.ObstacleOf(d.expandStatus, d.expands)
	switch {
	case obstacle == zos.ExpansionMaximum || d.failure.ID == msgMaxExtents || d.headroom.isExhausted():
		obstacle = zos.ExpansionMaximum
	case d.failure.ID != "":
		obstacle = zos.ExpansionFailed
	}
	return obstacle.Remedy(d.Structure, d.Owner)
}

func (d *dataSet) checkBuffers() {
	if buffers, isShort := d.recommendBuffers(); isShort {
		remedy := "Issue `" + d.alterCommand("DSBUFS", buffers) + "`."
		switch {
		case d.isShortOfStorage:
			remedy = "Add no buffers yet: " + d.Owner + " has recently been short of storage (CSQY224I, CSQY225E). Ask your z/OS system programmer to check its MEMLIMIT."
		case buffers == d.buffers.Value:
			remedy = "More buffers would exceed MQ's limit, or the storage that the task allows for all structures of " + d.Owner + ". " +
				"Ask your z/OS system programmer."
		}
		f := d.newFinding(finding.BuffersMisconfigured, "%s", d.describeWaits()).
			WithMeasurement(float64(-d.Buffers.LowestFree.Value), finding.Count).WithRemedy("%s", remedy)
		// One wait sets the lowest number of free buffers. Only the wait rate shows that waits go on.
		if rate := d.Buffers.WaitRate; rate.Known && rate.Value <= rareWaitPercent {
			f.Severity = finding.Info
		}
		d.add(f)
	} else if storage := d.bytes(d.buffers).Value; storage > d.maxBufferStorage {
		d.add(d.newFinding(finding.BuffersMisconfigured, "DSBUFS(%d) uses %s, more than max_buffer_storage", d.buffers.Value, humanize.Bytes(storage)).
			WithMeasurement(float64(storage), finding.Bytes).
			WithRemedy("Lower DSBUFS. Or check that real storage backs the buffers, and then raise the limit with the edit below.").
			WithEdit(finding.Set("config.max_buffer_storage", fmt.Sprintf("%dMiB", storage>>20+1))))
	}
}

func (d *dataSet) describeWaits() string {
	return fmt.Sprintf("%s waited for a buffer at the same time", humanize.Count(-d.Buffers.LowestFree.Value, "request"))
}
