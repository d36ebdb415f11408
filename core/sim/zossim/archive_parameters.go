package zossim

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
	"github.com/mqhk/mqhk/core/sim/internal/zosoutput"
)

const (
	diskUnit, tapeUnit = "SYSDA", "TAPE" // generic device names
	maxRetention       = 9999
)

// archiveChange records a SET ARCHIVE command. An archive log keeps the parameters with which
// it was written.
type archiveChange struct {
	At       time.Time
	Offloads int            // the number of archive logs that were written before
	Set      zos.Parameters // all values that then replaced the initial ones
}

// initialArchiveParameters returns the defaults in IBM's topic "Using CSQ6ARVP". Only the
// prefixes differ, because the members of a group cannot share CSQARC1 and CSQARC2.
func (m *member) initialArchiveParameters() zos.Parameters {
	return zos.Parameters{
		"ARCPFX1": m.archivePrefix(1), "ARCPFX2": m.archivePrefix(2), "TSTAMP": "NO",
		"UNIT": tapeUnit, "CATALOG": "NO", "ARCRETN": strconv.Itoa(maxRetention), "ARCWTOR": "YES",
		"ALCUNIT": "BLK", "BLKSIZE": "28672", "PRIQTY": "25715", "SECQTY": "540",
	}
}

// archiveChangeFor returns the change that applies to the archive log with the given number.
// The first is that of a site that archives to disk, as if it were in the member's CSQINP2.
func (m *member) archiveChangeFor(number int) archiveChange {
	for _, change := range slices.Backward(m.ArchiveChanges) {
		if change.Offloads < number {
			return change
		}
	}
	spec := m.group.Spec
	return archiveChange{At: m.group.Created, Set: zos.Parameters{
		"TSTAMP": "EXT", "UNIT": diskUnit, "CATALOG": "YES", "ARCRETN": strconv.Itoa(spec.Retention), "ARCWTOR": "NO",
		"BLKSIZE": strconv.Itoa(2 * pageSize), "PRIQTY": strconv.FormatInt((spec.LogSize/pageSize+1)/2, 10),
	}}
}

// archiveParameters returns the parameters of the archive log with the given number.
func (m *member) archiveParameters(number int) zos.Parameters {
	parameters := m.initialArchiveParameters()
	maps.Copy(parameters, m.archiveChangeFor(number).Set)
	return parameters
}

func (m *member) nextArchiveNumber() int { return m.log.bsds.Offloads + 1 }

func (m *member) displayArchive(c *mqscsim.Call) error {
	return zosoutput.ParameterReport(c, m.prefix(), m.initialArchiveParameters(), m.archiveChangeFor(m.nextArchiveNumber()).Set)
}

var archiveKeywords = []string{"DEFAULT", "UNIT", "CATALOG", "ARCRETN", "TSTAMP"}

// setArchive runs SET ARCHIVE. Its keyword DEFAULT restores the initial values.
func (m *member) setArchive(c *mqscsim.Call) error {
	c.RequireNoName()
	set := zos.Parameters{}
	if !c.Option("DEFAULT") {
		maps.Copy(set, m.archiveChangeFor(m.nextArchiveNumber()).Set)
	}
	choose := func(keyword string, choices ...string) {
		if c.Has(keyword) {
			set[keyword] = c.Choice(keyword, "", choices...)
		}
	}
	choose("UNIT", diskUnit, tapeUnit)
	choose("CATALOG", "YES", "NO")
	choose("TSTAMP", "NO", "YES", "EXT")
	if c.Has("ARCRETN") {
		set["ARCRETN"] = strconv.Itoa(c.Number("ARCRETN", 0, 0, maxRetention))
	}
	if c.Err != nil {
		return c.Err
	}
	m.ArchiveChanges = append(m.ArchiveChanges, archiveChange{At: m.group.now(), Offloads: m.log.bsds.Offloads, Set: set})
	return nil
}

// archiveStorage says where an archive log was written, and for how long.
type archiveStorage struct {
	unit, volume, device string
	isCatalogued         bool
	retention            int // in days
}

func (m *member) archiveStorage(number int) archiveStorage {
	parameters := m.archiveParameters(number)
	retention := int(parameters.Number("ARCRETN").Value)
	if parameters["UNIT"] == tapeUnit {
		return archiveStorage{tapeUnit, "MQT001", device3590, parameters["CATALOG"] == "YES", retention}
	}
	return archiveStorage{diskUnit, "MQA001", device3390, true, retention} // even with CATALOG(NO)
}

// archiveStamp returns what TSTAMP adds to the name of an archive log: the year, the day of
// the year, and the time to a tenth of a second.
func (m *member) archiveStamp(number int) string {
	layouts := map[string]string{"YES": "D06002.T150405", "EXT": "D2006002.T150405"}
	layout, ok := layouts[m.archiveParameters(number)["TSTAMP"]]
	if !ok {
		return ""
	}
	return m.group.now().Format(layout) + "0"
}

// archiveCreation returns the day on which an archive log was written. If neither its time
// stamp nor the BSDS has that day, it returns the earliest possible one.
func (m *member) archiveCreation(number int, stamp string) (time.Time, error) {
	if stamp != "" {
		date, _, _ := strings.Cut(stamp, ".")
		if len(date) == len("D06002") {
			return time.Parse("D06002", date)
		}
		return time.Parse("D2006002", date)
	}
	at := m.archiveChangeFor(number).At
	if i := slices.IndexFunc(m.log.bsds.Archives, func(a archiveLog) bool { return a.Number == number }); i >= 0 {
		listed := m.log.bsds.Archives[i]
		at = lrsnTime(cmp.Or(listed.OffloadLRSN, listed.EndLRSN))
	}
	return m.group.wallClock(at).Truncate(24 * time.Hour), nil
}
