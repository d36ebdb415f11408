package zos

import (
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	facts "github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zos/output"
)

// adminEntries is the size of the administration structure per member.
const adminEntries = 1000

// display answers a DISPLAY command from a snapshot of the group.
func (m *member) display(snapshot *facts.Group, cmd mqsc.Command) output.Reply {
	switch object := cmd.Object(); {
	case object == "QUEUE" || object == "QLOCAL" || object == "QSTATUS":
		return m.reply(output.Objects(m.prefix(), cmd, m.queueObjects(object)))
	case m.DB2Down && slices.Contains([]string{"GROUP", "CFSTRUCT", "CFSTATUS", "SMDS"}, object):
		return m.rejectionReply(cmd, "CSQMDRTC", reject("CSQM294I", "CSQMDRTC CANNOT GET INFORMATION FROM DB2"))
	}
	return m.reply(output.Display(snapshot, &snapshot.Members[m.number()-1], cmd))
}

func (m *member) queueObjects(object string) [][]string {
	queues := sortedValues(m.Queues)
	for _, s := range m.group.sortedStructures() {
		queues = append(queues, sortedValues(s.Queues)...)
	}
	name, kind := "QUEUE", "QLOCAL"
	if object == "QSTATUS" {
		name, kind = object, "QUEUE"
	}
	var objects [][]string
	for _, q := range queues {
		disposition, depth := "QMGR", strconv.Itoa(q.depth())
		if q.structure != nil {
			disposition = "SHARED"
			if q.structure.failed() {
				depth = ""
			}
		}
		objects = append(objects, []string{name, q.Name, "TYPE", kind, "QSGDISP", disposition, "CFSTRUCT", q.structureName(), "CURDEPTH", depth})
	}
	return objects
}

// snapshot returns the state that DISPLAY commands show.
func (g *Group) snapshot() *facts.Group {
	snapshot := &facts.Group{}
	for _, m := range g.Members {
		snapshot.Members = append(snapshot.Members, m.snapshot())
	}
	if !g.Spec.IsGroup() {
		return snapshot
	}
	snapshot.Name = g.Spec.Name
	entries, used := adminEntries*len(g.Members), len(g.Members)+len(g.Units)
	snapshot.Admin = facts.Structure{
		Name: facts.AdminStructure, Type: "ADMIN", Status: facts.Active, OffloadUse: "NONE", Connections: g.connections(facts.AdminStructure, false),
		SizeMaxKB: numberOf(5376 + 768*len(g.Members)), SizeUsed: numberOf(min(100, used*100/entries)), EntriesMax: numberOf(entries), EntriesUsed: numberOf(used),
	}
	for _, s := range g.sortedStructures() {
		snapshot.Structures = append(snapshot.Structures, s.snapshot())
		for _, d := range s.DataSets {
			snapshot.DataSets = append(snapshot.DataSets, d.snapshot())
		}
	}
	return snapshot
}

func (m *member) snapshot() facts.Member {
	g := m.group
	f := facts.Member{Name: m.Name, Number: numberOf(m.number()), Prefix: m.prefix(), Status: m.Status, Version: "940", DB2: "DB2P", DB2Connection: "ACTIVE"}
	switch {
	case !m.active():
		f.DB2Connection = "INACTIVE"
		return f
	case m.DB2Down:
		f.DB2Connection = "PENDING"
	}
	f.Archive = facts.Parameters{
		"ARCRETN": strconv.Itoa(g.Spec.Retention), "ARCPFX1": m.archivePrefix(1), "ARCPFX2": m.archivePrefix(2),
		"CATALOG": "YES", "UNIT": archiveUnit, "TSTAMP": "EXT", "ARCWTOR": "NO",
	}
	f.System = facts.Parameters{"LOGLOAD": strconv.Itoa(logLoad), "STATIME": strconv.Itoa(int(statisticsInterval.Minutes()))}
	if g.Spec.IsGroup() {
		f.System["QSGNAME"] = g.Spec.Name
	}
	if n := len(m.units()); n > 0 {
		f.Applications = []facts.Application{{Type: "BATCH", Name: "MQHKSIM", Count: n}}
	}
	if m.log.bsdsErr == nil {
		f.Log, f.Usage = m.log.status(), m.log.usage()
	}
	return f
}

func (l *memberLog) status() facts.Log {
	waiting := 0
	for i, a := range l.bsds.Active {
		if !a.reusable() && (i != l.bsds.Current || l.LogFull) {
			waiting++
		}
	}
	status := facts.Log{
		Known: true, ToOffload: numberOf(bsds.Copies * waiting), Total: numberOf(bsds.Copies * len(l.bsds.Active)), Offload: "AVAILABLE",
		Latest: rbaOf(l.EndRBA), StartedAt: l.group.wallClock(l.StartedAt), StartedRBA: rbaOf(l.StartedRBA),
		Parameters: facts.Parameters{
			"MAXARCH": strconv.Itoa(l.group.Spec.MaxArchives), "OFFLOAD": "YES", "TWOACTV": "YES", "TWOARCH": "YES", "TWOBSDS": "YES",
		},
	}
	if waiting > 0 {
		status.Offload = "BUSY, allocating archive data set"
	}
	for c := 1; c <= bsds.Copies; c++ {
		status.Copies = append(status.Copies, facts.LogCopy{Copy: c, Full: facts.KnownNumber(l.percentFull()), DataSet: l.activeName(c, l.bsds.Current)})
	}
	return status
}

// usage returns the report of DISPLAY USAGE TYPE(DATASET).
func (l *memberLog) usage() facts.LogUsage {
	firstDataSet := func(ranges []locatedRange, err error) string {
		if err != nil {
			return ""
		}
		return ranges[0].dataSets[0]
	}
	need := func(rba uint64) facts.OldestRBA {
		return facts.OldestRBA{Printed: true, From: rbaOf(rba), DataSet: firstDataSet(l.rangesFromRBA(rba))}
	}
	u := facts.LogUsage{Known: true, Restart: rbaOf(l.RestartRBA), RestartOffline: rbaOf(l.RestartRBA), HasOffline: true, PageSets: need(l.RestartRBA)}
	if rba, ok := l.oldestUnitRBA(); ok {
		u.Unit = need(rba)
	}
	var oldest []uint64
	for _, s := range l.group.Structures {
		if s.Recover {
			oldest = append(oldest, s.recoveryLRSN())
		}
	}
	if len(oldest) > 0 {
		lrsn := slices.Min(oldest)
		u.Structures = facts.OldestLRSN{Printed: true, From: lrsnOf(lrsn), DataSet: firstDataSet(l.rangesFromLRSN(lrsn))}
	}
	return u
}

func (g *Group) connections(structure string, failed bool) []facts.StructureConnection {
	var all []facts.StructureConnection
	for _, m := range g.Members {
		c := facts.StructureConnection{Structure: structure, Member: m.Name, Image: "SYSA", Status: facts.Active}
		if failed || !m.active() {
			c.Status = facts.Failed
		}
		all = append(all, c)
	}
	return all
}

func (s *structure) status() facts.Status {
	switch {
	case s.failed():
		return facts.Failed
	case s.Task != nil:
		return facts.InBackup
	}
	return facts.Active
}

func (s *structure) snapshot() facts.Structure {
	g := s.group
	f := facts.Structure{
		Name: s.Name, Type: "APPL", Status: s.status(), FailedAt: g.wallClock(s.FailedAt), OffloadUse: s.offloadUse(),
		SizeMaxKB: facts.KnownNumber(g.Spec.StructureSize >> 10), SizeUsed: facts.KnownNumber(s.percentUsed()),
		EntriesMax: facts.KnownNumber(s.maxEntries()), EntriesUsed: facts.KnownNumber(s.entries), Connections: g.connections(s.Name, s.failed()),
		Defined: facts.Definition{Known: true, Level: numberOf(s.Level), Recover: flagOf(s.Recover), Recauto: flagOf(s.RecAuto), Offload: "NONE"},
	}
	switch d := &f.Defined; s.Level {
	case largeMessageCFLevel:
		d.Offload = "DB2"
	case maxCFLevel:
		d.Conlos, d.Offload, d.DSGroup = s.ConLoss, s.Offload, s.DSGroup
		d.DSBlock, d.DSBufs, d.DSExpand = facts.KnownNumber(s.DSBlock), numberOf(s.DSBufs), flagOf(s.DSExpand)
		for i, rule := range s.Rules {
			d.Rules[i] = facts.OffloadRule{Size: facts.KnownNumber(rule.Size), Threshold: facts.KnownNumber(rule.Threshold)}
		}
	}
	f.Backup = facts.Backup{Known: s.Recover, Status: f.Status, FailedAt: f.FailedAt, SizeMB: numberOf(0), Start: rbaOf(0), End: rbaOf(0)}
	if b := s.Backup; b != nil {
		f.Backup.QueueManager, f.Backup.EndedAt, f.Backup.SizeMB = b.Member, g.wallClock(b.Ended), facts.KnownNumber(b.Bytes>>20)
		f.Backup.Start, f.Backup.End, f.Backup.Logs = rbaOf(b.Start), rbaOf(b.End), g.Spec.QueueManagers()
	} else if f.Status == facts.Active {
		f.Backup.Status = facts.None
	}
	return f
}

func (s *structure) offloadUse() string {
	inSMDS := slices.ContainsFunc(s.DataSets, func(d *smds) bool { return d.messages > 0 })
	switch {
	case inSMDS && s.inDB2 > 0:
		return "BOTH"
	case inSMDS:
		return "SMDS"
	case s.inDB2 > 0:
		return "DB2"
	}
	return "NONE"
}

func (s *smds) snapshot() facts.DataSet {
	p, buffers := &s.Buffers, s.bufferCount()
	saved, lowestFree := min(len(p.Saved), buffers), buffers
	if p.Requests > 0 {
		lowestFree = p.LowestFree
	}
	f := facts.DataSet{
		Structure: s.structure.Name, Owner: s.Owner, Status: facts.Active, Access: "ENABLED",
		DSBufs: facts.Number{Value: int64(s.DSBufs), Known: s.DSBufs > 0},
		Usage: facts.SpaceUsage{
			Known: s.availableTo(s.owner()), Messages: numberOf(s.messages), Total: numberOf(len(s.refs)), Data: numberOf(s.dataBlocks()),
			Used: numberOf(s.usedBlocks), UsedPercent: numberOf(s.percentUsed()),
		},
		Buffers: facts.BufferUsage{
			Known: true, BlockBytes: facts.KnownNumber(s.structure.DSBlock), Total: numberOf(buffers), InUse: numberOf(0), Saved: numberOf(saved), Empty: numberOf(buffers - saved),
			ReadsSaved: numberOf(p.ReadsSaved * 100 / max(p.Reads, 1)), LowestFree: numberOf(lowestFree),
			WaitRate: numberOf((p.Waits*100 + max(p.Requests, 1) - 1) / max(p.Requests, 1)), // rounded up, so that any wait shows
		},
	}
	if s.DSExpand != "" {
		f.DSExpand = flagOf(s.DSExpand == "YES")
	}
	if s.failed() {
		f.Status, f.Access = facts.Failed, "SUSPENDED"
	}
	if s.Disabled {
		f.Access = "DISABLED"
	}
	for _, m := range s.structure.group.Members {
		f.Connections = append(f.Connections, s.connection(m))
	}
	return f
}

func (s *smds) connection(m *member) facts.DataSetConnection {
	c := facts.DataSetConnection{Member: m.Name, OpenMode: "NONE", Status: "CLOSED", Available: "NORMAL", Expansion: "NORMAL"}
	switch {
	case !s.connectedTo(m):
		c.Available = "STOPPED"
	case s.Disabled:
		c.Status = "NOTENABLED"
	case s.failed():
		c.Status, c.Available = "DATAFAIL", "ERROR"
	case s.structure.failed():
	case m.Name == s.Owner:
		c.OpenMode, c.Status = "UPDATE", "OPEN"
	default:
		c.OpenMode, c.Status = "READONLY", "OPEN"
	}
	if m.Name == s.Owner && s.ExpansionError != "" {
		c.Expansion = s.ExpansionError
	}
	return c
}

// wallClock returns t in the group's time zone.
func (g *Group) wallClock(t time.Time) mq.Timestamp {
	return mq.LocalTimestamp(t.In(g.now().Location()))
}

func numberOf(n int) facts.Number { return facts.KnownNumber(int64(n)) }

func flagOf(yes bool) facts.Flag {
	if yes {
		return facts.Yes
	}
	return facts.No
}
