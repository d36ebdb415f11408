package runbook

import (
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
)

// Method is the way in which data reaches the alternative site.
type Method string

// The recovery methods. Only Logs uses the CSQJU004 prints.
const (
	Logs     Method = "logs"      // page set copies and archive logs
	FastCopy Method = "fast-copy" // copies made during SUSPEND QMGR LOG
	Mirror   Method = "mirror"    // synchronous disk mirroring
)

// Input describes a recovery set. A zero value means unknown: [Build] then skips the
// checks that need it, and lists them in [Runbook.Unchecked].
type Input struct {
	Group        string // empty for a single queue manager
	Method       Method // default Logs
	Members      []Member
	GroupMembers []string // names of all members, to detect a missing one
	BackupMember string   // runs BACKUP CFSTRUCT; default the first member
	Structures   []Structure

	// DB2Group and DB2Subsystem are the data-sharing group and subsystem in QSGDATA.
	DB2Group, DB2Subsystem string

	TableCopied time.Time // when the copy of CSQ.ADMIN_B_STRBACKUP was taken
	Pruned      time.Time // when archive logs that this copy may need were deleted
	Disaster    time.Time // when the primary site was lost; the current time if it still runs
	Site        Site
}

// Member is a queue manager.
type Member struct {
	Name   string // default: the name in Print
	Prefix string // command prefix; default "+" and the name

	Print  bsds.Report // of an archived or a live BSDS
	Source string      // where Print came from, such as a file name
	// Live is true if Print is known to show a live BSDS. Otherwise a full active log
	// that has no archive log in Print is taken to be the newest archive log.
	Live bool

	BSDS []string // names of the one or two BSDSs; default: derived from Print
	// NewestArchive is the newest archive log at the alternative site: copy 1, then
	// optionally copy 2. It is needed if Print does not list it and its name cannot be
	// derived. If Print lists it, newer archive logs are ignored.
	NewestArchive []Archive
	Missing       []string // archive logs and archived BSDSs known to be unavailable
	PageSets      []PageSet
	// PageSetBackup applies to the page sets that have no Backup, or that are unknown.
	PageSetBackup Backup
}

// Archive is an archive log data set. Unit, and Volume if archive logs are cataloged,
// default to those of the previous archive log.
type Archive struct {
	DataSet, Volume, Unit string
}

// PageSet is a page set and its copy.
type PageSet struct {
	DataSet string
	Copy    string // default: DataSet and ".COPY"
	Pages   int64  // size in 4 KB pages
	Backup  Backup
}

// Structure is a CF application structure.
type Structure struct {
	Name          string // without the group name
	Recoverable   bool   // RECOVER(YES)
	NeverBackedUp bool
	Backup        Backup // the backup that the copy of CSQ.ADMIN_B_STRBACKUP names
	DSGroup       string // DSGROUP, if the structure has shared message data sets
	SMDSBytes     int64  // size of the largest of them
}

// Backup is the position of a page set copy or structure backup in the log. Every field
// is optional.
type Backup struct {
	Member string // structures only: the member whose log holds the backup
	// Start is BKUPSRBA, or the restart RBA that DISPLAY USAGE showed before a page set
	// was copied. End is BKUPERBA, or the end of the log after the copy.
	Start, End bsds.RBA
	StartLRSN  bsds.LRSN // structures only: the oldest LRSN needed, from DISPLAY USAGE
	EndLRSN    bsds.LRSN
	At         time.Time // when the backup ended
}

// Site holds the settings of the alternative site that go into jobs.
type Site struct {
	Library    string // qualifiers before SCSQAUTH; default MQM
	DB2Library string // qualifiers before SDSNLOAD; default DSN
	JobCard    string // parameters of the JOB statement
	Volume     string // for new data sets; empty if SMS chooses
	DataClass  string // for page sets and SMDS, which need extended addressability above 4 GB
}
