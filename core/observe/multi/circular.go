package multi

import (
	"strconv"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// checkCircular reads the usage of a circular log and reports missing primary
// files. Nothing is deleted from such a log, so missing data is not critical.
func (g *extentGatherer) checkCircular() {
	g.readUse()
	path, _ := g.logDirectory()
	g.facts.Log.Directory = mqini.ActiveFolder(path)
	g.checkPrimaryFiles()
	g.readFileSystem()
	if len(g.doubts) > 0 { // a missing clock alone does not matter here
		g.noteUnlooked()
	}
}

// maxLogFiles is the limit on LogPrimaryFiles plus LogSecondaryFiles.
const maxLogFiles = 511

func (g *extentGatherer) checkPrimaryFiles() {
	log := g.facts.Log
	body, ok := g.Try(mq.LogDir, log.Directory)
	files, err := observe.ParseListing(body)
	if !ok || err != nil || log.Primary == 0 {
		g.doubt("whether all primary log files exist (LOGDIR %s, LOGPRIM or LogPrimaryFiles)", log.Directory)
		return
	}
	present, highest := make(map[int]bool), 1 // a log has at least two primary files
	for _, f := range files {
		if kind, number, named := log.named(f.Name); named && kind == mq.LogExtent {
			present[number], highest = f.Bytes > 0, max(highest, number)
		}
	}
	expected := min(log.Primary, maxLogFiles)
	if value, _ := g.status.tells("LOGPRIM"); value != strconv.Itoa(log.Primary) {
		// The value is from qm.ini and may not be in effect yet.
		expected = min(expected, highest+1)
	}
	var missing []Extent
	for number := range expected {
		if !present[number] {
			missing = append(missing, Extent{Name: mq.ExtentName(number)})
		}
	}
	if len(missing) == expected && len(present) >= expected {
		// Numbering from 0 is unconfirmed for a log that migmqlog made circular.
		g.doubt("whether all primary log files exist: their numbers do not start at %s", mq.ExtentName(0))
	} else if len(missing) > 0 {
		g.AddFinding(finding.LogFileMissing, "the circular log has %d primary files; missing or empty in %s: %s", log.Primary, log.Directory, namesOf(missing))
	}
}
