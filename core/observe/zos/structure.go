package zos

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
)

// Structures that every group has. The administration structure cannot be backed up; the
// system structure is backed up like an application structure.
const (
	AdminStructure  = "CSQ_ADMIN"
	SystemStructure = "CSQSYSAPPL"
)

// minRecoverableLevel is the lowest CFLEVEL that supports RECOVER(YES).
const minRecoverableLevel = 3

// Structure is a coupling facility structure, which holds shared queues of the group. To
// save space, a structure can move ("offload") messages to Db2 or to shared message data
// sets (SMDS); see [DataSet].
type Structure struct {
	Name string

	Defined Definition
	Status  Status // CFSTATUS TYPE(SUMMARY)
	Type    string // APPL or ADMIN

	SizeMaxKB   Number
	SizeUsed    Number // percent
	EntriesMax  Number
	EntriesUsed Number
	OffloadUse  string // where offloaded messages may be: NONE, SMDS, DB2, BOTH
	FailedAt    mq.Timestamp

	Backup      Backup
	Connections []StructureConnection
}

// Recoverable reports whether the structure can be backed up: it has RECOVER(YES) and
// CFLEVEL 3 or higher, and is not the administration structure. known is false if the
// definition is incomplete.
func (s Structure) Recoverable() (recoverable, known bool) {
	switch level := s.Defined.Level; {
	case s.Name == AdminStructure, s.Defined.Recover == No, level.Known && level.Value < minRecoverableLevel:
		return false, true
	case s.Defined.Recover == Yes && level.Known:
		return true, true
	default:
		return false, false
	}
}

// IsInBackup reports whether a backup of the structure is running.
func (s Structure) IsInBackup() bool { return s.Status == InBackup || s.Backup.Status == InBackup }

// IsUnused reports whether a structure is only a definition, and so has nothing to recover: it
// is not allocated, and nothing shows that it ever was. A structure is allocated when a member
// first opens one of its queues, or backs it up.
func (g *Group) IsUnused(s *Structure) bool {
	hasConnected := func(c StructureConnection) bool { return c.Status != None }
	isBackupRow := func(row BackupRow) bool { return row.Structure == s.Name && row.End.Known() && !row.End.Zero() }
	return s.Status == NotFound && s.FailedAt.IsZero() && !slices.ContainsFunc(s.Connections, hasConnected) &&
		s.Backup.Status == None && len(s.Backup.Logs) == 0 && !slices.ContainsFunc(g.Repository, isBackupRow)
}

// Offloads reports whether the definition or status shows that the structure uses shared
// message data sets.
func (s Structure) Offloads() bool {
	return s.Defined.DSGroup != "" || s.Defined.Offload == "SMDS" || s.OffloadUse == "SMDS" || s.OffloadUse == "BOTH"
}

// Definition is a structure's definition, from DISPLAY CFSTRUCT.
type Definition struct {
	Known    bool   // the definition was reported
	Level    Number // CFLEVEL, the functional level
	Recover  Flag   // RECOVER: the structure can be backed up and recovered
	Recauto  Flag   // RECAUTO: a failed structure is recovered automatically
	Conlos   string // CFCONLOS, the action when the connection is lost: ASQMGR, TERMINATE, TOLERATE
	Offload  string // where messages are offloaded to: SMDS, DB2, NONE
	Rules    [3]OffloadRule
	DSGroup  string // name pattern of the data sets, in which * stands for the owner
	DSBlock  Number // block size of the data sets in bytes
	DSBufs   Number // number of buffers per data set
	DSExpand Flag   // whether a data set expands when it is nearly full
}

// OffloadRule is one of OFFLD1SZ/TH to OFFLD3SZ/TH: once the structure is Threshold
// percent full, messages of at least Size bytes are offloaded. A size of 64 KB or a
// threshold of 100 disables the rule.
type OffloadRule struct{ Size, Threshold Number }

// Backup describes the last successful backup, from DISPLAY CFSTATUS TYPE(BACKUP). A
// backup is written to the log of the member that takes it. A failed backup leaves these
// values unchanged. A backup is identified by QueueManager, Start and End, never by
// EndedAt.
type Backup struct {
	Known        bool // the status was reported
	Status       Status
	QueueManager string       // member that took the backup; Start and End refer to its log
	EndedAt      mq.Timestamp // local, to the second
	SizeMB       Number       // rounded down; 0 means less than 1 MB
	Start, End   Position
	Logs         []string // members whose logs a recovery reads
	FailedAt     mq.Timestamp
}

// Taken reports whether the structure has ever been backed up.
func (b Backup) Taken() bool {
	return b.Known && b.Status != None && b.QueueManager != "" && b.End.Known() && !b.End.Zero()
}

// Needs reports whether a recovery from the backup reads a member's log.
func (b Backup) Needs(member string) bool {
	return member == b.QueueManager || slices.Contains(b.Logs, member)
}

// DataSet is the shared message data set of one structure that one member owns.
type DataSet struct {
	Structure, Owner string

	// Name is the structure's DSGROUP with the owner's name substituted. It is empty if
	// unknown.
	Name     string
	DSBufs   Number // if unknown (DEFAULT), the structure's value applies
	DSExpand Flag   // if unknown (DEFAULT), the structure's value applies
	Status   Status
	Access   string // ENABLED, SUSPENDED, DISABLED

	Usage   SpaceUsage
	Buffers BufferUsage

	Connections []DataSetConnection // from the members that responded

	Catalog       *idcams.Cluster // nil if unknown or not catalogued
	NotCatalogued bool            // the catalog reported that it has no such entry
}

// Buffers returns the number of buffers (DSBUFS) that applies to a data set of the
// structure.
func (s Structure) Buffers(d DataSet) Number {
	if d.DSBufs.Known {
		return d.DSBufs
	}
	return s.Defined.DSBufs
}

// Expands returns the DSEXPAND setting that applies to a data set of the structure.
func (s Structure) Expands(d DataSet) Flag {
	if d.DSExpand != FlagUnknown {
		return d.DSExpand
	}
	return s.Defined.DSExpand
}

// SpaceUsage is the data set's row in CSQE280I, the space report of DISPLAY USAGE
// TYPE(SMDS).
type SpaceUsage struct {
	Known       bool
	Messages    Number // offloaded messages
	Total       Number // logical blocks, including the space map
	Data        Number // logical blocks, excluding the space map
	Used        Number // blocks that hold messages
	UsedPercent Number
}

// BufferUsage is the data set's row in CSQE285I, the buffer report of DISPLAY USAGE
// TYPE(SMDS). It covers the current statistics interval.
type BufferUsage struct {
	Known      bool
	BlockBytes Number
	Total      Number
	InUse      Number
	Saved      Number // free buffers whose data can be reused
	Empty      Number
	ReadsSaved Number // percent
	LowestFree Number // if negative, the number of requests that waited for a buffer
	WaitRate   Number // percent
}

// DataSetConnection is a member's connection to a data set (DISPLAY SMDSCONN). Each
// member reports only its own connections.
type DataSetConnection struct {
	Member    string // the connected member
	OpenMode  string // NONE, READONLY, UPDATE, RECOVERY
	Status    string // CLOSED, OPEN, ALLOCFAIL, ...
	Available string // NORMAL, ERROR, STOPPED
	Expansion string // NORMAL, FAILED, MAXIMUM
}

// dataSetName substitutes the owner for the single asterisk in a DSGROUP name (see DEFINE
// CFSTRUCT). It returns "" if that is not possible.
func dataSetName(dsGroup, owner string) string {
	if strings.Count(dsGroup, "*") != 1 || owner == "" {
		return ""
	}
	return strings.Replace(dsGroup, "*", owner, 1)
}

// IsUnusable reports whether messages cannot be read or written through the connection. A
// CLOSED connection is usable: it is opened on demand.
func (c DataSetConnection) IsUnusable() bool {
	return dataSetOpenStatus.isFault(c.Status) || dataSetAvailability.isFault(c.Available)
}
