package smdsexpand

import (
	"cmp"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

const (
	day = 24 * time.Hour

	fewExtents      = 10 // remaining extents from which it is reported
	rareWaitPercent = 1  // share of the requests that may wait for a buffer without a warning
)

// Console messages of a data set's owner. CSQE219I, with which other members notice an
// expansion, is ignored: it also appears when nothing was added (APAR PI81042).
const (
	msgExpanded        = "CSQE217I"
	msgExpansionFailed = "CSQE218E"
	msgMaxExtents      = "CSQE215I"
	msgFull            = "CSQE239I"
)

// shortOfStorageMessages say that a queue manager is short, or critically short, of the storage
// above the bar, which holds the buffers.
var shortOfStorageMessages = []string{"CSQY224", "CSQY225"}

// dataSet is an observed data set with the values that are derived from it.
type dataSet struct {
	zos.DataSet
	group *zos.Group

	blockSize, size  zos.Number // in bytes
	percentUsed      zos.Number
	buffers          zos.Number // DSBUFS as defined now; the statistics may be older
	maxBufferStorage int64      // for all data sets of the owner together
	spareStorage     int64      // the part of it that is left for more buffers of this data set
	isShortOfStorage bool       // the owner has said so in the last day
	expands          zos.Flag   // DSEXPAND
	expandStatus     string     // the worst EXPANDST that a member reports
	headroom         headroom

	// The newest messages of the last day. ID is empty if there is none.
	expansion, failure, full zos.Event

	previousExtents zos.Number // as the last run recorded them
	history         []point    // used blocks, oldest first, ending with the current value
	forecast        []point    // used blocks now and at the horizon; nil without enough history

	findings []finding.Finding
}

// key identifies the data set in findings and actions.
func (d *dataSet) key() string { return d.Structure + "/" + d.Owner }

func newDataSets(g *zos.Group, config schema.Value) []*dataSet {
	var list []*dataSet
	byKey := map[string]*dataSet{}
	for _, observed := range g.DataSets {
		d := newDataSet(g, observed, config)
		list = append(list, d)
		byKey[d.key()] = d
	}
	for _, e := range g.Events {
		d := byKey[e.Structure+"/"+e.Owner]
		if d == nil || e.Member != e.Owner || !isRecent(g, e) {
			continue
		}
		var newest *zos.Event
		switch pages := e.Number("PAGES"); {
		case e.ID == msgExpanded && (!pages.Known || pages.Value > 0):
			newest = &d.expansion
		case e.ID == msgExpansionFailed || e.ID == msgMaxExtents:
			newest = &d.failure
		case e.ID == msgFull:
			newest = &d.full
		default:
			continue
		}
		if e.At.IsZero() || !newest.At.IsAfter(e.At, g.Zone()) {
			*newest = e
		}
	}
	shareBufferStorage(g, list)
	return list
}

// isRecent reports whether a message may be of the last day.
func isRecent(g *zos.Group, e zos.Event) bool {
	_, latest := g.Bounds(e.At)
	return latest.IsZero() || g.Observed.Sub(latest) <= day
}

// shareBufferStorage decides how much storage each data set may take for more buffers. The buffers
// of all structures are in the owner's address space, so they share one limit.
func shareBufferStorage(g *zos.Group, dataSets []*dataSet) {
	isShort := map[string]bool{}
	for _, e := range g.EventsOf(shortOfStorageMessages...) {
		if isRecent(g, e) {
			isShort[e.Member] = true
		}
	}
	used := map[string]int64{}
	for _, d := range dataSets {
		used[d.Owner] += d.bytes(d.buffers).Value
	}
	for _, d := range dataSets {
		d.isShortOfStorage = isShort[d.Owner]
		if d.isShortOfStorage {
			continue
		}
		d.spareStorage = max(d.maxBufferStorage-used[d.Owner], 0)
		if buffers, ok := d.recommendBuffers(); ok {
			used[d.Owner] += (buffers - d.buffers.Value) * d.blockSize.Value
		}
	}
}

func newDataSet(g *zos.Group, observed zos.DataSet, config schema.Value) *dataSet {
	d := &dataSet{
		DataSet: observed, group: g, maxBufferStorage: config.Int("max_buffer_storage"),
		blockSize: observed.Buffers.BlockBytes, buffers: observed.Buffers.Total, percentUsed: observed.UsedPercent(),
	}
	if s, ok := g.Structure(d.Structure); ok {
		d.expands = s.Expands(observed)
		if s.Defined.DSBlock != (zos.Number{}) {
			d.blockSize = s.Defined.DSBlock
		}
		if buffers := s.Buffers(observed); buffers != (zos.Number{}) {
			d.buffers = buffers
		}
	}
	d.size = d.bytes(d.Usage.Total)
	if c := d.Catalog; c != nil {
		if c.Allocated.Value > 0 && c.Allocated.Value <= maxPlausibleSize {
			d.size = zos.KnownNumber(c.Allocated.Value)
		}
		d.headroom = headroomOf(c, slices.Contains(config.Strings("extent_constraint_removal_classes"), c.Classes.Data), config.Int("dynamic_volume_count"))
	}
	for _, c := range d.Connections {
		if d.expandStatus == "" || c.Expansion == "MAXIMUM" || c.Expansion == "FAILED" && d.expandStatus != "MAXIMUM" {
			d.expandStatus = c.Expansion
		}
	}
	return d
}

// bytes returns the size of a number of blocks. An implausible result is unknown.
func (d *dataSet) bytes(blocks zos.Number) zos.Number {
	if !blocks.Known || blocks.Value < 0 || d.blockSize.Value <= 0 || blocks.Value > maxPlausibleSize/d.blockSize.Value {
		return zos.Number{}
	}
	return zos.KnownNumber(blocks.Value * d.blockSize.Value)
}

// recommendBuffers returns a DSBUFS with one more buffer for each request that waited at
// the busiest moment, as far as the limits allow. It returns false if there is no shortage.
func (d *dataSet) recommendBuffers() (int64, bool) {
	waiting := -d.Buffers.LowestFree.Value
	wanted := cmp.Or(d.Buffers.Total.Value, d.buffers.Value) + waiting
	if !d.buffers.Known || d.blockSize.Value <= 0 || waiting <= 0 || wanted <= d.buffers.Value {
		return 0, false
	}
	affordable := d.buffers.Value + d.spareStorage/d.blockSize.Value
	return max(d.buffers.Value, min(wanted, sizing.MaxBuffers, affordable)), true
}
