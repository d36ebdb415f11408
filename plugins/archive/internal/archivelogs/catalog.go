package archivelogs

import (
	"fmt"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
)

// catalogFindings reports differences between a member's bootstrap data set (BSDS), which
// lists its archive logs, and the z/OS catalog, which lists the data sets that exist. MQ
// reads only data sets listed in the BSDS, and mqhk does not touch any others.
func (p *planner) catalogFindings(log *archives.Log) []finding.Finding {
	found := p.uncataloguedFindings(log)
	// Strays are data sets in the catalog that are named like archive logs but are in no
	// BSDS.
	if n := len(log.Strays); n > 0 {
		found = append(found, p.newFinding(finding.ForeignFiles, "%s: %s catalogued under its archive prefixes but not in any "+
			"BSDS of the group; MQ and mqhk ignore such data sets",
			log.Member, dataSetsAre(n, log.Strays[0].Name, log.Strays[n-1].Name)).
			About(log.Member).WithMeasurement(float64(n), finding.Count).WithSeverity(finding.Info))
	}
	return found
}

// uncataloguedFindings reports archive data sets that are in the BSDS but not in the
// catalog, and so cannot be read. Each holds a range of the log, of which a second data
// set may hold another copy. The finding is critical only if a recovery needs the range
// and no readable copy is left.
func (p *planner) uncataloguedFindings(log *archives.Log) []finding.Finding {
	if len(log.Uncatalogued) == 0 {
		return nil
	}
	indexByName := make(map[string]int, len(log.DataSets))
	for i := range log.DataSets {
		indexByName[log.DataSets[i].DataSet] = i
	}
	var lost, oneCopyLeft, onlyInActiveLog, unneeded []string
	for _, entry := range log.Uncatalogued {
		// log.DataSets omits an unreadable data set if the active logs still hold its range.
		i, inDataSets := indexByName[entry.DataSet]
		switch {
		case !inDataSets && recovery.Position(entry.End.Value()) >= log.NeededFrom:
			onlyInActiveLog = append(onlyInActiveLog, entry.DataSet)
		case !inDataSets || !log.DataSets[i].Needed:
			unneeded = append(unneeded, entry.DataSet)
		// OtherCopy is the index of a readable other copy, or -1.
		case log.DataSets[i].OtherCopy >= 0:
			oneCopyLeft = append(oneCopyLeft, entry.DataSet)
		default:
			lost = append(lost, entry.DataSet)
		}
	}
	var found []finding.Finding
	add := func(severity finding.Severity, names []string, consequence, remedy string) {
		if n := len(names); n > 0 {
			found = append(found, p.findingWithSeverity(severity, finding.SegmentAtRisk, "%s: %s in the BSDS but not catalogued: %s", log.Member, dataSetsAre(n, names[0], names[n-1]), consequence).
				About(log.Member).WithRemedy("%s", remedy))
		}
	}
	const restore = "Restore and catalog them, or else back up the structures and page sets now. " +
		"If no run in `mqhk history --target {target}` deleted them, find out what did. See docs/will-not-start.md#zos."
	add(finding.Critical, lost, "this range is needed for recovery and has no other readable copy", restore)
	add(finding.Warning, oneCopyLeft, "this range is needed for recovery and has only one copy left", restore)
	add(finding.Warning, onlyInActiveLog, "this range exists only in active log data sets, which will be overwritten", restore)
	add(finding.Info, unneeded, "this range is not needed for recovery", "No action needed. The BSDS still lists an archive log after it is deleted.")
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
