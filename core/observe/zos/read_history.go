package zos

import (
	"context"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// The kinds of samples that concern groups (HISTORY, KIND). LIBRARY holds the
// structure, SEGMENT the owner of the data set, POSITION the value.
const (
	UsedBlocks    = "smds-used"      // data blocks that hold messages
	TotalBlocks   = "smds-total"     // data blocks
	AllocatedSize = "smds-allocated" // bytes, as the catalog says
	ExtentCount   = "smds-extents"
	StructureUsed = "structure-used" // per cent
	BackupSize    = "backup-size"    // MB
)

// ReadSamples asks for parts of what earlier runs saw of a group, each time that it is
// ranged over, and gives them in no order; a transcript gives all that it has. What goes
// wrong is added to Open.
func (g *Group) ReadSamples(ctx context.Context, asker mq.Asker, parts ...mq.Selection) iter.Seq[Sample] {
	return func(yield func(Sample) bool) {
		if len(parts) == 0 {
			return
		}
		r := newReader(ctx, asker, mq.Target{Name: g.Name})
		r.group.Open = g.Open
		r.samples(mq.SamplesQuestion(parts...))(yield)
		g.Open = r.group.Open
	}
}

// readHistory reads all that earlier runs saw of the group: for months of many data
// sets millions of rows.
func (r *reader) readHistory() {
	r.group.History = slices.SortedStableFunc(r.samples(observe.SegmentsQuestion), func(a, b Sample) int { return a.At.Compare(b.At) })
}

// samples puts a question to HISTORY and gives the rows of its answer.
func (r *reader) samples(question string) iter.Seq[Sample] {
	t := r.hostAnswer(mq.History, r.target.Name, question, "AT", "KIND", "SEGMENT")
	return func(yield func(Sample) bool) {
		if t == nil {
			return
		}
		var at time.Time
		read := "" // what at was read from: the rows of one run have it in common
		for line, cells := range t.Cells("AT", "KIND", "LIBRARY", "SEGMENT", "POSITION") {
			if cells[0] != read || read == "" {
				var err error
				if at, err = time.Parse(time.RFC3339Nano, cells[0]); err != nil {
					r.open(finding.FactsUnreadable, "history in line %d: %q is no time with an offset", line, cells[0])
					read = ""
					continue
				}
				read = cells[0]
			}
			if !yield(Sample{
				At: at, Kind: r.kept(strings.ToLower(cells[1])), Structure: r.kept(strings.ToUpper(cells[2])),
				Owner: r.kept(strings.ToUpper(cells[3])), Value: numberOf(cells[4]),
			}) {
				return
			}
		}
	}
}

// Series gives the samples of one kind of a structure, or of the data set that a
// member owns, oldest first.
func (g *Group) Series(kind, structure, owner string) []Sample {
	var found []Sample
	for _, s := range g.History {
		if s.Kind == kind && s.Structure == structure && s.Owner == owner && s.Value.Known {
			found = append(found, s)
		}
	}
	return found
}
