package archives

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
)

// RequiredData selects the data that [Build] needs.
const RequiredData = zos.Structures | zos.Backups | zos.Logs | zos.Archives | zos.Usage | zos.BSDS | zos.ArchiveCatalog | zos.Repository | zos.Notes | zos.Holds | zos.Owners

// Rules determine for which page set backups the log is retained. A page set holds a
// member's private queues. After a page set is restored from a backup, its recovery reads
// the log from the time of that backup.
type Rules struct {
	// Generations is the number of page set backups that the installation keeps per
	// member. 0 means every backup that an operator has recorded with "mqhk note" and not
	// yet marked as no longer kept.
	Generations int
	// Spare retains the log for one more backup, as a safety margin. If Generations is 0,
	// the spare is the newest backup that is marked as no longer kept.
	Spare bool
	// HasWindow is set if a recovery window protects the backups, so that notes are optional.
	HasWindow bool
}

// MaxBackups returns the number of page set backups per member to retain log for, or 0
// for all.
func (r Rules) MaxBackups() int {
	if r.Generations > 0 && r.Spare {
		return r.Generations + 1
	}
	return r.Generations
}

// Facts describes the archive logs of a group. See package zos for IBM's terms, such as
// BSDS and structure.
type Facts struct {
	Logs []Log // one per member that has ever been started, sorted by name
	// Blocking holds the findings that block deletion on all members, such as a
	// structure without a usable backup or an unread BSDS.
	Blocking []finding.Finding
}

// Log describes the archive logs of one member.
type Log struct {
	Member string
	Map    *logmap.Map // nil if the BSDS was not read
	// Inventory is the input to core/recovery. Inventory.Findings includes Facts.Blocking
	// and the findings about this member. There are no segments if the BSDS was not read.
	Inventory recovery.Inventory
	// DataSets[i] describes Inventory.Segments[i]. An archive data set that is not known
	// to be readable is omitted from both if active logs still cover its range.
	DataSets []DataSet
	// Extras describes the remaining segments. Like Strays, it is empty unless every member's BSDS
	// was read.
	Extras []Extra
	// Strays are named like archive logs or BSDS copies and belong to no BSDS entry, but cannot be
	// the member's old ones: they are too new, or have a prefix that its BSDS does not show. MQ does
	// not read them and mqhk does not touch them.
	Strays []idcams.NonVSAM
	// Uncatalogued lists the archive logs that were catalogued, and no longer are.
	Uncatalogued []bsds.Log
	// Needs lists the ranges on which the site relies, oldest first, each from its exact RBA.
	// Inventory.Required keeps more: whole data sets, holds, and the margins around page set
	// backups. Losing those is no reason for an alarm.
	Needs []recovery.RequiredRange

	unconfigured bool // see zos.Member.Unconfigured
}

// DataSet returns the description of Inventory.Segments[i].
func (log *Log) DataSet(i int) *DataSet {
	if extra := log.Extra(i); extra != nil {
		return &extra.DataSet
	}
	return &log.DataSets[i]
}

// Extra returns Inventory.Segments[i] as an extra, or nil if it is part of the log.
func (log *Log) Extra(i int) *Extra {
	if i < len(log.DataSets) {
		return nil
	}
	return &log.Extras[i-len(log.DataSets)]
}

// DataSet is an archive data set, with all its volumes and its catalog entry. A DataSet
// can also stand for the active logs or for a gap in the log. Then only Log is set, and a
// gap has no data set name.
type DataSet struct {
	*bsds.Log                 // may be shared with the BSDS, and must not be changed
	Copy      int             // 1 or 2; 0 for the active logs or a gap
	OtherCopy int             // index of a readable other copy of the same range, or -1
	Entry     *idcams.NonVSAM // nil if not catalogued or not looked up
	Tape      idcams.YesNo
	Migrated  bool // moved to secondary storage by DFSMShsm
	Expires   idcams.Expiration
	// Needed reports whether the data set is kept for a recovery, perhaps only as a margin. If
	// Inventory.Findings is not empty, a data set may be needed even though Needed is false.
	Needed bool
}

// Build returns the archive log inventories of a group. It performs no I/O. Missing data
// becomes a finding that blocks the deletion of all logs it might affect.
//
// The inventories permit only the strategy [recovery.Conservative]. The other strategies
// move required logs to a store, and mqhk has no store for z/OS logs.
func Build(g *zos.Group, rules Rules) Facts {
	b := newBuilder(g, rules)
	b.addStructureRanges()
	return b.build()
}

// BuildAfterBackups is like [Build], as if all structures had just been backed up, so that they need
// none of the log. It is only for a preview: its inventories must never permit a deletion.
func BuildAfterBackups(g *zos.Group, rules Rules) Facts { return newBuilder(g, rules).build() }

func (b *builder) build() Facts {
	g := b.group
	for _, l := range b.members {
		l.requireOfflinePageSets()
		// A stopped member cannot report with DISPLAY USAGE which log it needs.
		if l.logMap != nil && l.isStopped() {
			l.requireRestartWhileStopped(g)
			continue
		}
		if l.member.Usage.Known && l.member.Usage.Restart.Known() || !b.isBlockedBy(zos.Usage) {
			l.addUsageRanges()
		}
	}
	b.addNotes()
	b.addHolds()
	facts := Facts{Blocking: b.blocking, Logs: make([]Log, len(b.members))}
	for i, l := range b.members {
		facts.Logs[i] = l.result(g, b.blocking)
	}
	b.addExtras(facts.Logs)
	for i := range facts.Logs {
		facts.Logs[i].followHeldLogs(g)
	}
	return facts
}

// builder holds the state of one call to Build.
type builder struct {
	group    *zos.Group
	rules    Rules
	logMaps  *logmap.Group
	members  []*memberLog
	byName   map[string]*memberLog
	blocking []finding.Finding
}

func newBuilder(g *zos.Group, rules Rules) *builder {
	b := &builder{group: g, rules: rules, logMaps: logmap.NewGroup(g), byName: make(map[string]*memberLog, len(g.Members))}
	b.blocking = blockingFindings(logmap.BlockingFindings(g), g.Failures())
	for i := range g.Members {
		m := &g.Members[i]
		l := &memberLog{member: m}
		b.byName[m.Name] = l
		switch {
		case m.LogsError != "":
			b.blockAll(finding.NoResponse, "", "cannot list the archive logs: %s", m.LogsError)
		case m.BSDS == nil && !b.isBlockedBy(zos.BSDS):
			b.blockAll(finding.ListIncomplete, m.Name, "the BSDS of %s was not read", m.Name)
		}
		if m.BSDS != nil {
			l.logMap = b.logMaps.Members[m.Name]
			l.buildSegments()
		}
		// A BSDS also dates the structure backups, from which all members' logs are needed.
		b.blocking = append(b.blocking, blockingFindings(l.findings)...)
		l.findings = slices.DeleteFunc(l.findings, func(f finding.Finding) bool { return f.BlocksDeletion })

		hasNoLogYet := m.Status == zos.MemberCreated && m.BSDS != nil && len(l.segments) == 0
		if !hasNoLogYet {
			b.members = append(b.members, l)
		}
	}
	return b
}

// isBlockedBy reports whether an unrecognised reply explains why data is missing. Deletion is
// then blocked already, and another finding would only distract from the cause.
func (b *builder) isBlockedBy(kinds zos.DataKinds) bool {
	return b.group.Unrecognised.Has(kinds) && finding.Has(b.blocking, finding.ResponseInvalid)
}

// blockAll adds a finding that blocks deletion on all members.
func (b *builder) blockAll(code finding.Code, object, format string, args ...any) {
	if f := finding.ForTarget(b.group.Name, code, format, args...).About(object); !slices.Contains(b.blocking, f) {
		b.blocking = append(b.blocking, f)
	}
}

// result returns the member's Log. blocking holds the findings that apply to the whole
// group.
func (l *memberLog) result(g *zos.Group, blocking []finding.Finding) Log {
	log := Log{Member: l.member.Name, Map: l.logMap, DataSets: l.dataSets, Uncatalogued: l.uncatalogued, unconfigured: l.member.Unconfigured}
	log.Inventory = recovery.Inventory{
		QueueManager: l.member.Name, Incarnation: l.incarnation(g), Observed: g.Observed, WeakestStrategy: recovery.Conservative,
		SegmentKind: recovery.LogDataSets, Segments: l.segments, Required: l.required, Findings: slices.Concat(blocking, l.findings),
		Backups: l.backupHistory(g),
	}
	for _, k := range g.Known {
		if k.Library == l.member.Name {
			log.Inventory.Known = append(log.Inventory.Known, k)
		}
	}
	firstNeeded := len(l.segments)
	for _, required := range l.required {
		if required.Kind != recovery.Hold {
			firstNeeded = min(firstNeeded, l.firstStartingAtOrAfter(required.From))
		}
	}
	log.Needs = slices.SortedStableFunc(slices.Values(l.needs), func(a, b recovery.RequiredRange) int { return cmp.Compare(a.From, b.From) })
	for i := firstNeeded; i < len(l.dataSets); i++ {
		l.dataSets[i].Needed = l.dataSets[i].Copy > 0 // archive data sets only, not gaps or the active logs
	}
	return log
}

func (l *memberLog) isStopped() bool { return l.member.Status.Down() && !l.member.Usage.Known }

// incarnation identifies the log that the positions refer to. The result changes if the
// BSDS is replaced, or converted to 8-byte RBAs by the CSQJUCNV utility.
func (l *memberLog) incarnation(g *zos.Group) string {
	if l.logMap == nil {
		return ""
	}
	name := l.member.Name
	if !g.Standalone {
		name += " of " + g.Name
	}
	return fmt.Sprintf("%s, BSDS %s version %d", name, l.logMap.BSDS.DataSet, l.logMap.BSDS.Version)
}
