package zos

import (
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// Group is the observed state of a queue-sharing group: z/OS queue managers (members)
// that share queues, which are held in coupling facility structures. Data that was not
// queried, not returned or invalid is marked as unknown; it never appears as 0 or NO. See
// the package documentation for more of IBM's terms.
type Group struct {
	Name string
	// Standalone marks a queue manager outside any queue-sharing group. It is the only
	// member, under the same name, and there are no structures.
	Standalone bool
	Observed   time.Time    // time of the latest response, by the group's clock; zero if unknown
	Now        mq.Timestamp // Observed as local time, for comparison with local timestamps

	Members    []Member    // sorted by name
	Admin      Structure   // CSQ_ADMIN, which cannot be backed up
	Structures []Structure // all other structures, sorted by name
	DataSets   []DataSet   // shared message data sets, sorted by structure and owner

	Repository    []BackupRow             // rows of the Db2 table of structure backups; see BackupRow
	HasRepository bool                    // the Db2 table was read; it may be empty
	Allocated     []Allocation            // structures as reported by z/OS itself (XCF)
	Events        []Event                 // messages that the members wrote to their system logs, in that order
	Notes         []agentstate.Note       // operators' notes ("mqhk note") on the group and its members
	Holds         []agentstate.Hold       // active holds on the group and its members
	BackupPoints  recovery.BackupHistory  // of all members, not yet located; read with the holds
	Known         []recovery.KnownSegment // of all members
	History       []Sample                // samples from earlier runs, oldest first

	DeletedLogs      map[string]DeletedLog // by name
	OtherPrefixUsers map[string][]string   // the other targets that have archive logs under a prefix

	// Findings holds the findings about missing or invalid data.
	Findings []finding.Finding
	// Unanswered lists the queries that got no response, formatted for reports.
	Unanswered []string
	// Unrecognised has the kinds of data that a reply lacked. One of Findings warns of that, and
	// of its consequences.
	Unrecognised DataKinds
	// Unsupported lists the languages that the target's connections do not serve.
	Unsupported []mq.Language
}

// DeletedLog is an archive log that the ledger shows as deleted by mqhk.
type DeletedLog struct {
	Member string
	At     time.Time
}

// CanQuery reports whether the target's connections serve a language that [Read] used. If
// not, a finding with the code [finding.CheckSkipped] names the checks that depend on it.
func (g *Group) CanQuery(language mq.Language) bool { return !slices.Contains(g.Unsupported, language) }

// Member returns the member with the given name.
func (g *Group) Member(name string) (*Member, bool) {
	for i := range g.Members {
		if g.Members[i].Name == name {
			return &g.Members[i], true
		}
	}
	return nil, false
}

// Structure returns the structure with the given name.
func (g *Group) Structure(name string) (*Structure, bool) {
	for i := range g.Structures {
		if g.Structures[i].Name == name {
			return &g.Structures[i], true
		}
	}
	return nil, false
}

// DataSet returns the shared message data set that a member owns for a structure.
func (g *Group) DataSet(structure, owner string) (*DataSet, bool) {
	for i := range g.DataSets {
		if g.DataSets[i].Structure == structure && g.DataSets[i].Owner == owner {
			return &g.DataSets[i], true
		}
	}
	return nil, false
}

// DataKinds is a set of flags that selects the data that [Read] collects. The members and
// their states are always collected.
type DataKinds uint32

// Kinds of data. BSDS and Messages take one query per member; each of the others takes a
// few queries to the group.
const (
	Structures     DataKinds = 1 << iota // DISPLAY CFSTRUCT and DISPLAY CFSTATUS TYPE(SUMMARY)
	Backups                              // DISPLAY CFSTATUS TYPE(BACKUP)
	Connections                          // DISPLAY CFSTATUS TYPE(CONNECT)
	DataSets                             // definitions, status, connections and usage of shared message data sets
	Catalog                              // catalog entries (LISTCAT) of the shared message data sets
	Logs                                 // DISPLAY LOG
	Archives                             // DISPLAY ARCHIVE
	Systems                              // DISPLAY SYSTEM
	Usage                                // DISPLAY USAGE TYPE(DATASET)
	BSDS                                 // each member's list of its logs (bootstrap data set), as printed by CSQJU004
	ArchiveCatalog                       // catalog entries of each member's archive data sets; requires Archives and BSDS
	Repository                           // the Db2 table CSQ.ADMIN_B_STRBACKUP
	Allocations                          // the console command D XCF,STR for each structure; see Allocation
	Messages                             // the system log of each member
	Notes                                // the agent's notes on the group and on each member
	Holds                                // the agent's holds on the group and on each member
	History                              // the agent's samples of the group from earlier runs
	Applications                         // for planning backups: DISPLAY CONN of the backup member, and estimates for a BSDS that cannot be read
	Owners                               // what the ledger knows about the owners of catalogued data sets that no BSDS lists

	Everything DataKinds = 1<<iota - 1

	// PageSets selects DISPLAY USAGE TYPE(PAGESET). No plan needs it, so it is not part of
	// Everything.
	PageSets = Everything + 1
	// Members stands for DISPLAY GROUP in [Group.Unrecognised]. It is always read.
	Members = PageSets << 1
)

// Has reports whether k includes any of the kinds.
func (k DataKinds) Has(kinds DataKinds) bool { return k&kinds != 0 }

// Number is an optional integer. The zero value means unknown.
type Number struct {
	Value int64
	Known bool
}

// KnownNumber returns a Number with the given value.
func KnownNumber(value int64) Number { return Number{value, true} }

// Flag is an optional YES or NO. The zero value means unknown.
type Flag uint8

// Flag values.
const (
	FlagUnknown Flag = iota
	No
	Yes
)

// String returns "YES", "NO", or "" if the flag is unknown.
func (f Flag) String() string { return [...]string{"", "NO", "YES"}[min(f, Yes)] }

func parseFlag(text string) Flag {
	switch strings.ToUpper(strings.TrimSpace(text)) {
	case "YES", "Y":
		return Yes
	case "NO", "N":
		return No
	default:
		return FlagUnknown
	}
}

// Parameters holds the parameters of a DISPLAY LOG, ARCHIVE or SYSTEM report by
// upper-case name. A value from a SET command overrides the initial value. The map is nil
// if the report was not read.
type Parameters map[string]string

// Number returns the named parameter as a number.
func (p Parameters) Number(name string) Number { return parseNumber(p[name]) }

// Flag returns the named parameter as a flag.
func (p Parameters) Flag(name string) Flag { return parseFlag(p[name]) }

// Status is the upper-case status of a structure, connection, backup or shared message
// data set. It is empty if it was not reported; [Unknown] is a status that MQ itself
// reports.
type Status string

// Status values of DISPLAY CFSTATUS. The last three apply only to data sets.
const (
	Active    Status = "ACTIVE"
	Failed    Status = "FAILED"
	NotFound  Status = "NOTFOUND" // defined, but not allocated
	InBackup  Status = "INBACKUP"
	InRecover Status = "INRECOVER"
	None      Status = "NONE" // a connection was never made, or a backup never taken
	Unknown   Status = "UNKNOWN"
	New       Status = "NEW"
	Empty     Status = "EMPTY"
	Recovered Status = "RECOVERED"
)

// parseStatus normalizes a status. IBM's documentation and programmable command format
// (PCF) write some statuses with a space or an underscore.
func parseStatus(text string) Status {
	text = strings.ToUpper(strings.TrimSpace(text))
	if strings.ContainsAny(text, " _") {
		text = strings.NewReplacer(" ", "", "_", "").Replace(text)
	}
	return Status(text)
}

// BackupRow is a row of CSQ.ADMIN_B_STRBACKUP, the Db2 table in which RECOVER CFSTRUCT
// looks up backups. Start and End refer to the log of QueueManager.
type BackupRow struct {
	Structure, QueueManager string
	Start, End              Position // where the backup begins and ends
	At                      mq.Timestamp
	Line                    int // line in the response, starting at 1
}

// Allocation describes a structure as reported by the z/OS console command D
// XCF,STR,STRNAME=.
type Allocation struct {
	Name        string // prefixed with the group name
	Status      string // ALLOCATED, NOT ALLOCATED, as printed
	SizeKB      Number // actual size in the coupling facility
	PolicyKB    Number // maximum size in the coupling facility resource management (CFRM) policy
	Duplexed    Flag
	Facility    string   // name of the coupling facility
	Connections []string // names of the connections to the structure
}

// Sample is a measurement that the agent recorded in an earlier run.
type Sample struct {
	At        time.Time
	Kind      string // such as smds-used
	Structure string
	Owner     string // data set owner; empty for a sample of the structure
	Value     Number
}
