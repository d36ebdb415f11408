package zos

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
)

// MemberStatus is a member's state as DISPLAY GROUP prints it.
type MemberStatus string

// Member states. MemberUnknown is used if DISPLAY GROUP omits the member or its state.
const (
	MemberActive   MemberStatus = "ACTIVE"
	MemberInactive MemberStatus = "INACTIVE" // ended normally
	MemberFailed   MemberStatus = "FAILED"   // ended abnormally
	MemberCreated  MemberStatus = "CREATED"  // never started
	MemberUnknown  MemberStatus = "UNKNOWN"
)

// Member is a queue manager of the group. Its bootstrap data set (BSDS) lists its log
// data sets. An RBA is a byte position in one member's log, and an LRSN is a time stamp
// that orders the log records of all members. See the package documentation for more of
// IBM's terms.
type Member struct {
	Name          string
	Number        Number // member number in the group
	Prefix        string // command prefix, which identifies the member in console commands and messages
	Status        MemberStatus
	Version       string // as printed: 600, 940
	DB2           string // name of the Db2 subsystem
	DB2Connection string // ACTIVE, PENDING, ...

	// Unconfigured marks a member that the group has but the target does not name. Its log is
	// read like any other, because a structure recovery needs it, but no action may address it.
	Unconfigured bool

	// ShouldRun marks a member that was seen running and is no spare; see [mq.Target].
	ShouldRun bool
	// UnknownStatus is what DISPLAY GROUP has printed, if Status is MemberUnknown.
	UnknownStatus string

	// CommandServer says whether the member's command server works. It is Yes if the
	// member responded to a command that another member routed to it (CMDSCOPE), and No
	// if it refused or stayed silent while other members responded.
	CommandServer Flag

	Log     Log
	Archive Parameters // DISPLAY ARCHIVE
	System  Parameters // DISPLAY SYSTEM
	Usage   LogUsage
	BSDS    *bsds.Report // nil if missing or incomplete
	// EstimatedLogs is set instead of BSDS if that was not read; see [Applications].
	EstimatedLogs ActiveLogEstimate

	PageSets []PageSet // empty if unknown
	// Offline holds the recovery RBA of each page set that CSQI010I or CSQI005I reports as
	// offline, by ID. Online lists those that plain DISPLAY USAGE, if it was sent, shows in use.
	Offline map[string]Position
	Online  []string

	// Archives holds the catalog entries of the member's archive data sets: all entries
	// under the prefixes in Searched, and any others that the BSDS names.
	Archives    idcams.Listing
	Searched    []string // archive name prefixes under which the catalog was completely listed
	HasArchives bool     // every archive data set in the BSDS was looked up in the catalog
	// LogsError says why the query for the BSDS or for Archives failed. It is empty if the
	// transcript or the connection does not have the data at all.
	LogsError string
	BSDSError string // why the output of CSQJU004 is invalid

	Connections []StructureConnection // its connections to structures, from DISPLAY CFSTATUS TYPE(CONNECT)

	// Applications lists the connected applications if ApplicationsKnown is true. Only the
	// member that is configured to take the structure backups is queried.
	Applications      []Application
	ApplicationsKnown bool
}

// PageSet is a row of DISPLAY USAGE TYPE(PAGESET), which shows no data set names.
type PageSet struct {
	ID    int64
	Pages Number // size in 4 KB pages
}

// ActiveLogEstimate is an estimate of one copy of a member's active logs. The zero value
// means that there is none.
type ActiveLogEstimate struct {
	Count int64
	Bytes int64 // of each data set
}

// ArchiveRetention returns ARCRETN, the retention period of new archive data sets in
// days.
func (m Member) ArchiveRetention() Number { return m.Archive.Number("ARCRETN") }

// ArchivePrefixes returns the prefixes of new archive data sets (ARCPFX1, ARCPFX2), if
// known.
func (m Member) ArchivePrefixes() []string { return archivePrefixes(m.Archive) }

// ArchiveCapacity returns MAXARCH, the number of archive data sets per copy that the BSDS
// records.
func (m Member) ArchiveCapacity() Number { return m.Log.Parameters.Number("MAXARCH") }

// Position is a relative byte address (RBA) in one member's log. RBAs of different
// members are not comparable.
type Position = bsds.RBA

// Log is the report of DISPLAY LOG.
type Log struct {
	Known      bool // the status report, CSQJ370I, was read
	Parameters Parameters
	Copies     []LogCopy
	ToOffload  Number       // full active logs that are not archived yet
	Total      Number       // number of active logs
	Offload    string       // state of the archiving task: AVAILABLE, BUSY, ALLOCATING ARCHIVE, ...
	Suspended  Flag         // logging was suspended with SUSPEND QMGR LOG
	Latest     Position     // newest RBA written
	StartedAt  mq.Timestamp // time of the last restart
	StartedRBA Position     // RBA from which the last restart read the log
}

// LogCopy is one copy of the current active log. With dual logging, a member writes every
// record to two copies.
type LogCopy struct {
	Copy    int    // 1 or 2
	Full    Number // how full the data set is, in percent
	DataSet string // empty if the copy is inactive
}

// LogUsage is the report of DISPLAY USAGE TYPE(DATASET), which shows the oldest log
// positions that a member needs.
type LogUsage struct {
	Known          bool       // the report, CSQI070I, was read
	Restart        Position   // for a restart as configured (CSQI024I)
	RestartOffline Position   // like Restart, but including offline page sets (CSQI025I)
	HasOffline     bool       // CSQI025I was printed
	Unit           OldestRBA  // oldest active unit of work
	PageSets       OldestRBA  // recovery of the current page sets; their backups may need older log
	Structures     OldestLRSN // oldest current backup of any structure of the group
}

// OldestRBA is the oldest RBA that a member needs for one purpose, and the log data set
// that holds it.
type OldestRBA struct {
	From    Position
	DataSet string
	Printed bool // the report has a row for this purpose; if so, a zero From means that no log is needed
}

// OldestLRSN is like OldestRBA for an LRSN, which applies to the logs of all members.
type OldestLRSN struct {
	From    bsds.LRSN
	DataSet string
	Printed bool
}

// StructureConnection is a member's connection to a structure.
type StructureConnection struct {
	Structure, Member string
	Image             string // the z/OS image (SYSNAME)
	Status            Status
	FailedAt          mq.Timestamp
}

// OldestRequiredRBA returns the oldest RBA in the output of DISPLAY USAGE, and all its
// RBAs as text. To recover from a page set backup, MQ needs the log from the restart RBA
// at the time of the backup, or from any older RBA that was shown at that time.
func (m *Member) OldestRequiredRBA() (oldest Position, values string, err error) {
	usage := m.Usage
	if !usage.Known || !usage.Restart.Known() {
		return oldest, "", errors.New("DISPLAY USAGE TYPE(DATASET) does not show the restart RBA (CSQI024I)")
	}
	type namedRBA struct {
		name    string
		rba     Position
		isShown bool
	}
	candidates := []namedRBA{
		{name: "restart", rba: usage.Restart, isShown: true},
		{name: "offline", rba: usage.RestartOffline, isShown: usage.HasOffline}, // restart RBA including offline page sets
		{name: "pagesets", rba: usage.PageSets.From, isShown: usage.PageSets.Printed},
		{name: "unit", rba: usage.Unit.From, isShown: usage.Unit.Printed}, // oldest unit of work
	}
	for _, id := range slices.Sorted(maps.Keys(m.Offline)) {
		candidates = append(candidates, namedRBA{name: "offline", rba: m.Offline[id], isShown: true})
	}
	var parts []string
	for _, candidate := range candidates {
		if candidate.isShown && !candidate.rba.Known() {
			return oldest, "", fmt.Errorf("DISPLAY USAGE shows an unreadable RBA (%s)", candidate.name)
		}
		if !candidate.rba.Known() || candidate.rba.Zero() {
			continue
		}
		parts = append(parts, candidate.name+"="+candidate.rba.String())
		if !oldest.Known() {
			oldest = candidate.rba
			continue
		}
		switch order, ok := candidate.rba.Compare(oldest); {
		case !ok:
			return oldest, "", fmt.Errorf("the RBAs %s and %s differ in width", oldest, candidate.rba)
		case order < 0:
			oldest = candidate.rba
		}
	}
	if !oldest.Known() {
		return oldest, "", errors.New("the restart RBA is zero")
	}
	return oldest, strings.Join(parts, " "), nil
}

// SkipsOffload reports whether DISPLAY LOG shows OFFLOAD(NO). MQ then overwrites each active log
// without copying it to an archive log.
func (m *Member) SkipsOffload() bool { return m.Log.Parameters["OFFLOAD"] == "NO" }
