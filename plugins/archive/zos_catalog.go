package archive

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
)

// catalogFindings tells where BSDS and catalog do not agree. MQ reads what its BSDS
// has, and nothing else; so what the catalog alone has is left alone.
func (v *groupView) catalogFindings(log *archives.Log) []finding.Finding {
	found := v.missing(log)
	if n := len(log.Strays); n > 0 {
		found = append(found, v.say(finding.ArchiveNotInBSDS, "%s: %s of its prefixes in no BSDS of the group: MQ does not read them, and mqhk leaves them alone",
			log.Member, these(n, log.Strays[0].Name, log.Strays[n-1].Name)))
	}
	return found
}

// missing tells which data sets of the BSDS the catalog does not have. As long as
// the other copy can be read a recovery works; of a piece that is needed and whole
// nowhere it does not.
func (v *groupView) missing(log *archives.Log) []finding.Finding {
	if len(log.Uncatalogued) == 0 {
		return nil
	}
	at := make(map[string]int, len(log.DataSets))
	for i := range log.DataSets {
		at[log.DataSets[i].DataSet] = i
	}
	var lost, single, active, old []string
	for _, entry := range log.Uncatalogued {
		i, listed := at[entry.DataSet]
		switch {
		case !listed && !unneeded(log, entry): // its records are still in an active log
			active = append(active, entry.DataSet)
		case !listed || !log.DataSets[i].Needed:
			old = append(old, entry.DataSet)
		case log.DataSets[i].Other >= 0:
			single = append(single, entry.DataSet)
		default:
			lost = append(lost, entry.DataSet)
		}
	}
	var found []finding.Finding
	add := func(severity finding.Severity, names []string, rest string) {
		if n := len(names); n > 0 {
			found = append(found, v.weighed(severity, finding.ArchiveNotCatalogued, "%s: %s in the BSDS and not catalogued: %s", log.Member, these(n, names[0], names[n-1]), rest))
		}
	}
	add(finding.Critical, lost, "a recovery needs this log, and no other copy of it can be read")
	add(finding.Warning, single, "a recovery needs this log, of which one copy is left")
	add(finding.Warning, active, "this log is in active log data sets alone, which will be written again")
	add(finding.Info, old, "no recovery needs this log")
	return found
}

// unneeded reports whether another data set holds the range of entry, and no recovery
// needs it.
func unneeded(log *archives.Log, entry bsds.Log) bool {
	i := slices.IndexFunc(log.DataSets, func(d archives.DataSet) bool { return d.Start == entry.Start && d.End == entry.End })
	return i >= 0 && !log.DataSets[i].Needed
}

// these names data sets with their verb, so that the first and the last can be
// found.
func these(n int, first, last string) string {
	if n == 1 {
		return first + " is"
	}
	return fmt.Sprintf("%d data sets, %s to %s, are", n, first, last)
}
