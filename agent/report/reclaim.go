package report

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// addReclaim adds the section that answers a request to free a given amount of space
// (mqhk plan --need). The section lists steps, each of which deletes more of the log at a
// higher cost to recovery; see [record.Reclaim].
func addReclaim(d *document, target record.Target) {
	reclaim := target.Reclaim
	if reclaim == nil {
		return
	}
	d.addHeading(2, fmt.Sprintf("Options to free %s on %s (policy %s), lowest recovery impact first", humanize.Bytes(reclaim.Bytes), target.Name, target.Policy))
	d.addParagraph(reclaimSummary(*reclaim, target))
	d.addTable(reclaimStepsTable(*reclaim, target))
	d.addList(reclaimStepDetails(*reclaim))
	d.addTable(retainedTable(*reclaim, target))
	var hints [][]cell
	for _, hint := range reclaim.Hints {
		hints = append(hints, []cell{plain("Pinned: " + hint)})
	}
	d.addList(hints)
	d.addParagraph(styled(toneDim, "This section is advice only: the actions in this report follow the "+
		"current policy. Each step includes the steps before it."))
}

// reclaimSummary states which step, if any, frees enough space.
func reclaimSummary(reclaim record.Reclaim, target record.Target) cell {
	if reclaim.Blocked != "" {
		return styled(toneError, "DELETION BLOCKED for every step: "+strings.TrimPrefix(reclaim.Blocked, recovery.BlockedPrefix))
	}
	for _, step := range reclaim.Steps {
		if step.SegmentsToDelete == 0 { // this step does not reach the requested amount
			continue
		}
		text := fmt.Sprintf("Step %q frees enough space", label(step.Cost))
		if step.SegmentsToDelete < step.Segments {
			text += fmt.Sprintf(": it covers %s, of which the oldest %d would suffice", humanize.Count(step.Segments, segmentNoun(target.Platform)), step.SegmentsToDelete)
		}
		return styled(toneIf(step.Cost == "nothing", toneGood, toneWarning), text+".")
	}
	total := int64(0)
	for _, step := range reclaim.Steps {
		total = step.TotalBytes // cumulative, so the last step has the total
	}
	return styled(toneError, fmt.Sprintf("NOT ENOUGH: all steps together free %s.", exactSize(total)))
}

// stepOutlook names the most basic recovery that could not start at once after a step.
func stepOutlook(o record.Readiness) cell {
	restart, media := readinessCell(o.Restart.Ready), readinessCell(o.MediaRecovery.Ready)
	switch {
	case restart.tone == toneGood && media.tone == toneGood:
		return styled(toneGood, "no restore needed")
	case restart.tone == toneGood || media.tone == toneError && restart.tone != toneError:
		return styled(media.tone, "media recovery: "+media.text)
	default:
		return styled(restart.tone, "restart: "+restart.text)
	}
}

// reclaimStepsTable has one row per step.
func reclaimStepsTable(reclaim record.Reclaim, target record.Target) table {
	t := table{header: []string{"impact", humanize.Plural(segmentNoun(target.Platform)), "count", "to archive", "frees", "total", "outlook"}, rightAligned: []int{2, 3, 4, 5}}
	for _, step := range reclaim.Steps {
		t.rows = append(t.rows, []cell{
			plain(label(step.Cost)), plain(formatRange(trimLibrary(step.First, target), trimLibrary(step.Last, target))), plain(strconv.Itoa(step.Segments)), plain(strconv.Itoa(step.Save)),
			plain(humanize.Bytes(step.Bytes)), plain(humanize.Bytes(step.TotalBytes)), stepOutlook(step.Readiness),
		})
	}
	return t
}

// reclaimStepDetails lists the impact, unmet prerequisites and instructions of each step.
func reclaimStepDetails(reclaim record.Reclaim) [][]cell {
	var items [][]cell
	for _, step := range reclaim.Steps {
		item := []cell{plain(label(step.Cost) + ": " + step.Explanation)}
		if step.Store != "" {
			item = append(item, plain("Archived to store "+step.Store+"."))
		}
		for _, missing := range step.Missing {
			item = append(item, styled(toneError, "Prerequisite not met: "+missing))
		}
		items = append(items, append(item, plain("How: "+step.Instructions)))
	}
	return items
}

// retainedTable lists the segments that no step frees, with the reasons.
func retainedTable(reclaim record.Reclaim, target record.Target) table {
	t := table{header: []string{"retained", "count", "size", "reason"}, rightAligned: []int{1, 2}}
	for _, retained := range reclaim.Retained {
		reason := formatReason(retained.Reason, retained.Explanation)
		if retained.Hint != "" {
			reason += "; " + retained.Hint
		}
		t.rows = append(t.rows, row(formatRange(trimLibrary(retained.First, target), trimLibrary(retained.Last, target)), strconv.Itoa(retained.Segments), segmentSize(retained.Bytes), reason))
	}
	return t
}

// trimLibrary removes the IBM i library from a name of the form LIBRARY/NAME if all of
// the target's segments are in that library.
func trimLibrary(name string, target record.Target) string {
	if library := commonLibrary(target); library != "" {
		return strings.TrimPrefix(name, library+"/")
	}
	return name
}
