package multi

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// extentCopyRules validates the names of stored copies. Extents have no library, and R
// extents are never archived.
var extentCopyRules = observe.CopyRules{ValidName: func(id recovery.SegmentID) bool {
	kind, _, err := mq.ParseExtent(id.Name)
	return id.Library == "" && err == nil && kind == mq.LogExtent && id.Name == strings.ToUpper(id.Name)
}, Noun: "a log extent"}

// storedExtent is a verified copy of an extent of this log.
type storedExtent struct {
	offset int
	recovery.Copy
}

// selectCopies selects the verified copies of this log. A copy whose log cannot be
// identified is accepted by name and reported as not checked.
//
// Only completed extents are copied, so copies at or after the current extent are
// ignored.
func (g *logReader) selectCopies() {
	unidentified := 0
	g.facts.Damaged = make(map[string]string)
	for _, c := range g.Copies {
		id := parseIdentity(c.Incarnation)
		same, known := g.identity.sameLog(id)
		if !c.Verified {
			if same && known {
				g.facts.Damaged[c.Segment.Name] = c.Incarnation
			}
			continue
		}
		_, number, _ := mq.ParseExtent(c.Segment.Name) // validated by extentCopyRules
		offset := g.offsetOf(number)
		if c.From != "" && c.From != strconv.Itoa(number) {
			g.AddFinding(finding.ResponseInvalid, "the manifest of %s in store %s records a different extent number: %s", c.Segment, c.Store, c.From)
			continue
		}
		if !same {
			if sameQueueManager, _ := g.identity.sameManager(id); sameQueueManager {
				g.preResetCopies = append(g.preResetCopies, offset)
			} else {
				g.otherLogCopies = append(g.otherLogCopies, offset)
			}
			continue
		}
		if g.isCurrentKnown && offset >= 0 {
			continue
		}
		if !known {
			unidentified++
		}
		g.stored = append(g.stored, storedExtent{offset, c})
	}
	slices.SortStableFunc(g.stored, func(a, b storedExtent) int { return cmp.Compare(a.offset, b.offset) })
	if unidentified > 0 {
		g.notChecked("whether %s in the stores came from this log (INCARNATION)", humanize.Count(unidentified, "copy"))
	}
}

// reportUnusableCopies reports missing required extents whose only copies predate a log
// reset or belong to another log of the same name. An operator who sees them in the store
// would expect them to be usable.
func (g *logReader) reportUnusableCopies(oldest, newest int) {
	countMissing := func(offsets []int) (count int) {
		for _, offset := range offsets {
			number := mq.WrapExtentNumber(g.origin + offset)
			if offset >= oldest && offset <= newest && !g.isListed(number) && !g.hasCopy(offset) {
				count++
			}
		}
		return count
	}
	if count := countMissing(g.preResetCopies); count > 0 {
		g.AddFinding(finding.CopiesOfAnotherLog, "extents needed for recovery are not on the system, and the stores have only %s from "+
			"before the log was reverted to an older state, which cannot be used (this log: %s)",
			humanize.Count(count, "copy"), g.identity)
	}
	if count := countMissing(g.otherLogCopies); count > 0 {
		g.AddFinding(finding.CopiesOfAnotherLog, "extents needed for recovery are not on the system, and the stores have "+
			"only %s of another log with this name, which cannot be used: the queue "+
			"manager was re-created or started a new log (this log: %s)",
			humanize.Count(count, "copy"), g.identity)
	}
}

func (g *logReader) hasCopy(offset int) bool {
	_, found := slices.BinarySearchFunc(g.stored, offset, func(extent storedExtent, target int) int { return cmp.Compare(extent.offset, target) })
	return found
}

// relevantCopies returns the copies of extents that are on disk or needed for recovery.
func (g *logReader) relevantCopies(oldest int) []recovery.Copy {
	var copies []recovery.Copy
	size := int64(0)
	if i, ok := g.indexByNumber[g.origin]; ok {
		size = g.listed[i].Bytes
	}
	for _, stored := range g.stored {
		i, listed := g.indexByNumber[mq.WrapExtentNumber(g.origin+stored.offset)]
		switch {
		case !listed && stored.offset < oldest:
		case listed && g.listed[i].Bytes == size && !g.listed[i].matchesCopy(stored.Copy):
		default:
			copies = append(copies, stored.Copy)
		}
	}
	return copies
}

// matchesCopy reports whether c can be a copy of this file. It compares the size and the
// modification time (UTC, whole seconds) where known, because extent numbers are reused
// after a log is reverted to an older state.
func (e Extent) matchesCopy(c recovery.Copy) bool {
	closed := mq.TimestampOrZero(c.Closed)
	sameTime := closed.IsZero() || e.Modified.IsZero() || closed.WholeSeconds().Equal(mq.LocalTimestamp(e.Modified.UTC()).WholeSeconds().Time)
	return sameTime && (c.Bytes == 0 || c.Bytes == e.Bytes)
}
