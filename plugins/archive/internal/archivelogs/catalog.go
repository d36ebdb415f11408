package archivelogs

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
)

// catalogFindings reports differences between a member's bootstrap data set (BSDS), which
// lists its archive logs, and the z/OS catalog, which lists the data sets that exist. See
// also unlistedFindings.
func (p *planner) catalogFindings(log *archives.Log, needs needs, estimate bsdsLifetime) []finding.Finding {
	found := p.uncataloguedFindings(log, needs, estimate)

	windowFrom := p.windowFrom(log)
	isUnchecked := func(d archives.DataSet) bool {
		_, isReliedOn := needs.longestFor(d.Log)
		isReliedOn = isReliedOn || recovery.Position(d.End.Value()) >= windowFrom
		hasCheckedCopy := d.OtherCopy >= 0 && !log.Map.IsUncheckable(log.DataSets[d.OtherCopy].Log)
		return (d.Needed || isReliedOn && d.Copy > 0) && log.Map.IsUncheckable(d.Log) && !hasCheckedCopy
	}
	if slices.ContainsFunc(log.DataSets, isUnchecked) {
		found = append(found, p.aboutGroup(log.Map.UncheckableFinding()))
	}
	return found
}

// uncataloguedFindings reports archive data sets that are in the BSDS but not in the
// catalog, and so cannot be read. Each holds a range of the log, of which a second data
// set may hold another copy. The finding is critical only if a recovery needs the range
// and no readable copy is left.
func (p *planner) uncataloguedFindings(log *archives.Log, needs needs, estimate bsdsLifetime) []finding.Finding {
	if len(log.Uncatalogued) == 0 {
		return nil
	}
	indexByName := make(map[string]int, len(log.DataSets))
	for i := range log.DataSets {
		indexByName[log.DataSets[i].DataSet] = i
	}
	perHour := estimate.PerHour
	if log.Map.Member.Status.Down() {
		perHour = 0
	}
	var lost, oneCopyLeft, onlyInActiveLog, unneeded []string
	for _, entry := range log.Uncatalogued {
		// log.DataSets omits an unreadable data set if the active logs still hold its range.
		i, inDataSets := indexByName[entry.DataSet]
		n, isReliedOn := needs.longestFor(&entry)
		switch {
		// OtherCopy is the index of a readable other copy, or -1.
		case inDataSets && log.DataSets[i].Needed && log.DataSets[i].OtherCopy < 0:
			lost = append(lost, entry.DataSet)
		case !isReliedOn, untilActiveLogReused(log.Map.BSDS, recovery.Position(entry.Start.Value()), perHour) >= n.remaining:
			unneeded = append(unneeded, entry.DataSet)
		case inDataSets:
			oneCopyLeft = append(oneCopyLeft, entry.DataSet)
		default:
			onlyInActiveLog = append(onlyInActiveLog, entry.DataSet)
		}
	}
	var found []finding.Finding
	add := func(severity finding.Severity, names []string, consequence, remedy string) {
		if n := len(names); n > 0 {
			found = append(found, p.newFinding(finding.SegmentAtRisk, "%s: %s in the BSDS but not catalogued: %s",
				log.Member, dataSetsAre(n, names[0], names[n-1]), consequence).
				About(log.Member).WithSeverity(severity).WithRemedy("%s", remedy))
		}
	}
	const restore = "Restore and catalog them, or else back up the structures and page sets now. " +
		"If no run in `mqhk history --target {target}` deleted them, find out what did. See docs/will-not-start.md#zos."
	add(finding.Critical, lost, "this range is needed for recovery and has no other readable copy", restore)
	add(finding.Warning, oneCopyLeft, "this range is needed for recovery and has only one copy left", restore)
	add(finding.Warning, onlyInActiveLog, "this range exists only in active log data sets, which will be overwritten while it is needed", restore)
	consequence := "no recovery depends on them"
	if p.request.Retention.RecoveryWindow > 0 {
		consequence = "no usable backup depends on them"
	}
	if slices.ContainsFunc(log.Inventory.Findings, func(f finding.Finding) bool { return f.BlocksDeletion }) {
		consequence = "no known recovery depends on them, but not all needs of this log are known"
	}
	add(finding.Info, unneeded, consequence, "No action needed. The BSDS still lists an archive log after it is deleted.")
	return found
}

// dataSetsAre returns the subject and verb of a sentence about n data sets, such as "A
// is" or "3 data sets, A to C, are".
func dataSetsAre(n int, first, last string) string {
	if n == 1 {
		return first + " is"
	}
	return fmt.Sprintf("%d data sets, %s to %s, are", n, first, last)
}
