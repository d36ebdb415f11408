package zossim

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const (
	catalogName = "UCAT.MQ"
	device3390  = "3010200F" // the catalog's device type code for an IBM 3390 disk
	device3590  = "78048083" // and for a 3590 tape drive
)

var (
	// archiveDataSet matches the name of an archive log, such as
	// MQ.QMA1.ARC1.D2026148.T0130000.A0000007, or of the copy of the bootstrap data set
	// (BSDS) that is saved with it, which has B in place of the last A. It captures the
	// member, the time stamp if there is one, and the number.
	archiveDataSet = lazyregexp.New(`^MQ\.([A-Z0-9]+)\.ARC[12]\.(?:(D(?:\d{5}|\d{7})\.T\d{7})\.)?[AB](\d{7})$`)

	// deleteStatement matches, for example, DELETE 'NAME' NONVSAM PURGE. It captures the
	// name and the option PURGE or NOPURGE. PURGE deletes a data set before it has expired.
	deleteStatement = lazyregexp.New(`^DEL(?:ETE)? +'?([^' ]+)'?(?: +NONVSAM)?(?: +(NOPURGE|PURGE))?$`)
	// migrateStatement matches, for example, HMIGRATE 'NAME' WAIT, and captures the name.
	migrateStatement = lazyregexp.New(`^HMIGRATE +'([^' ]+)'(?: +WAIT)?$`)
)

// Catalog returns the catalog entries of the group's data sets.
//
// The catalog has two kinds of entry here. An archive log is a plain sequential data set,
// which IDCAMS calls non-VSAM. A shared message data set (SMDS), which holds the large
// messages of shared queues, is a VSAM data set, which IDCAMS calls a cluster.
func (g *Group) Catalog() (idcams.Listing, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.catalog()
}

// catalog lists the archive logs and shared message data sets. It is derived from the
// files that exist, so a file that is removed by hand also disappears from the catalog.
func (g *Group) catalog() (idcams.Listing, error) {
	var listing idcams.Listing
	onDisk, err := g.disk.List(dasdDir)
	if err != nil {
		return listing, err
	}
	migrated, err := g.disk.List(migratedDir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return listing, err
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(onDisk, migrated)))) {
		if entry, ok := g.archiveEntry(name); ok {
			if _, found := slices.BinarySearch(onDisk, name); !found {
				entry.Volumes[0].Serial = "MIGRAT" // the volume that z/OS shows for a migrated data set
			}
			listing.NonVSAM = append(listing.NonVSAM, entry)
		}
	}
	for _, structure := range g.sortedStructures() {
		for _, dataSet := range structure.DataSets {
			if _, found := slices.BinarySearch(onDisk, dataSet.name()); found {
				listing.Clusters = append(listing.Clusters, dataSet.catalogEntry())
			}
		}
	}
	return listing, nil
}

// archiveEntry derives the catalog entry of an archive data set from its name. It returns
// false if the data set is not catalogued.
func (g *Group) archiveEntry(name string) (idcams.NonVSAM, bool) {
	match := archiveDataSet.FindStringSubmatch(name)
	if match == nil {
		return idcams.NonVSAM{}, false
	}
	owner := g.member(match[1])
	if owner == nil { // CSQ5PQSG has removed it
		owner = &member{group: g, log: &memberLog{}}
	}
	number, _ := strconv.Atoi(match[3]) // it has only digits
	storage := owner.archiveStorage(number)
	created, err := owner.archiveCreation(number, match[2])
	entry := idcams.NonVSAM{
		Name: name, Catalog: catalogName, Creation: created, Expiration: idcams.Expiration{Known: true},
		Volumes: []idcams.Volume{{Serial: storage.volume, Device: storage.device, Sequence: catalogNumber(0)}},
	}
	if storage.retention > 0 {
		entry.Expiration.Day = created.AddDate(0, 0, storage.retention)
	}
	return entry, err == nil && storage.isCatalogued
}

// catalogEntry returns the catalog entry of a shared message data set.
func (s *smds) catalogEntry() idcams.Cluster {
	size := catalogNumber(s.Tracks * trackSize)
	c := idcams.Cluster{
		Name: s.name(), Data: s.name() + ".DATA", Catalog: catalogName, Linear: idcams.Yes, Extended: idcams.Yes, Addressable: idcams.Yes,
		Creation: s.structure.group.wallClock(s.structure.group.Created).Time, Expiration: idcams.Expiration{Known: true}, // never expires
		Classes:   idcams.Classes{Storage: "SCMQ", Management: "MCMQ", Data: "DCEXT"},
		SpaceType: "TRACK", Primary: catalogNumber(s.Primary), Secondary: catalogNumber(s.Secondary), Extents: catalogNumber(int64(s.extentCount())),
		CISize: catalogNumber(pageSize), Allocated: size, Used: size, ShareRegions: 2, ShareSystems: 3,
	}
	if s.ConstraintRemoval { // this data class lifts the limit of 255 extents
		c.Classes.Data = "DCECR"
	}
	// s.Extents has the number of extents (here: separately allocated disk areas) on each
	// volume. A volume that has none yet is a "candidate" without a serial number.
	for i, extents := range s.Extents {
		volume := idcams.Volume{Serial: fmt.Sprintf("MQS%03d", i+1), Device: device3390}
		v := idcams.ClusterVolume{Volume: volume, Flag: "PRIME", Extents: catalogNumber(int64(extents)), Allocated: size, Used: size}
		if extents == 0 {
			v.Serial = "*"
			v.Flag = "CANDIDATE"
			v.Allocated = catalogNumber(0)
			v.Used = catalogNumber(0)
		}
		c.Volumes = append(c.Volumes, v)
	}
	return c
}

func catalogNumber(n int64) idcams.Number { return idcams.Number{Value: n, Known: true} }

// deleteDataSet runs an IDCAMS DELETE statement and returns the job output. As on z/OS,
// the statement neither checks whether a recovery needs the archive log nor updates the
// bootstrap data set (BSDS), which lists the logs.
func (g *Group) deleteDataSet(statement string) ([]string, error) {
	jobOutput := func(conditionCode int, lines ...string) []string {
		return append(append([]string{"  " + statement}, lines...),
			fmt.Sprintf("IDC0001I FUNCTION COMPLETED, HIGHEST CONDITION CODE WAS %d", conditionCode),
			fmt.Sprintf("IDC0002I IDCAMS PROCESSING COMPLETE. MAXIMUM CONDITION CODE WAS %d", conditionCode))
	}
	match := deleteStatement.FindStringSubmatch(statement)
	if match == nil {
		return jobOutput(12, "IDC3202I ABOVE TEXT BYPASSED UNTIL NEXT COMMAND. CONDITION CODE IS 12"), nil
	}
	name := match[1]
	purge := match[2] == "PURGE"
	notDeleted := "IDC0551I ** ENTRY " + name + " NOT DELETED"
	entry, _ := g.archiveEntry(name)
	dir := g.locateArchive(name)
	switch {
	case dir == "":
		return jobOutput(8, "IDC3012I ENTRY "+name+" NOT FOUND", "IDC3009I ** VSAM CATALOG RETURN CODE IS 8 - REASON CODE IS IGG0CLEG-42", notDeleted), nil
	case !purge && g.wallClock(g.now()).Before(entry.Expiration.Day): // not expired yet
		return jobOutput(8, "IDC3009I ** VSAM CATALOG RETURN CODE IS 84 - REASON CODE IS IGG0CLFO-0", notDeleted), nil
	}
	if err := errors.Join(g.disk.Remove(dir+"/"+name), g.disk.SyncDir(dir)); err != nil {
		return nil, err
	}
	return jobOutput(0, "IDC0550I ENTRY (A) "+name+" DELETED"), nil
}

// migrateDataSet runs the command HMIGRATE and returns its output. It also succeeds for a
// data set that is already migrated.
func (g *Group) migrateDataSet(statement string) ([]string, error) {
	match := migrateStatement.FindStringSubmatch(statement)
	if match == nil {
		return []string{"IKJ56712I INVALID KEYWORD, " + statement}, nil
	}
	name := match[1]
	switch g.locateArchive(name) {
	case "":
		return []string{"ARC1001I " + name + " MIGRATE FAILED, RC=0002, REAS=0000", "ARC1202I ERROR LOCATING CATALOG ENTRY FOR DATA SET"}, nil
	case dasdDir:
		if entry, _ := g.archiveEntry(name); entry.Volumes[0].Device == device3590 {
			return []string{"ARC1001I " + name + " MIGRATE FAILED, RC=0045, REAS=0000", "ARC1245I DATA SET NOT ELIGIBLE FOR MIGRATION"}, nil
		}
		if err := errors.Join(g.disk.Rename(dataSetPath(name), migratedDir+"/"+name), g.disk.SyncDir(migratedDir), g.disk.SyncDir(dasdDir)); err != nil {
			return nil, err
		}
	}
	return []string{"ARC1000I " + name + " MIGRATE PROCESSING ENDED"}, nil
}

// locateArchive returns the directory that holds an archive data set: dasdDir (on disk),
// migratedDir, or "" if the catalog has no such data set.
func (g *Group) locateArchive(name string) string {
	if _, ok := g.archiveEntry(name); !ok {
		return ""
	}
	for _, dir := range []string{dasdDir, migratedDir} {
		if f, err := g.disk.Open(dir + "/" + name); err == nil {
			_ = f.Close() // read-only
			return dir
		}
	}
	return ""
}

// normalize converts a statement to upper case with single spaces.
func normalize(statement string) string {
	return strings.ToUpper(strings.Join(strings.Fields(statement), " "))
}
