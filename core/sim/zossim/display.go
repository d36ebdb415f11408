package zossim

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
	"github.com/mqhk/mqhk/core/sim/internal/zosoutput"
)

// Sizes of the administration structure, which IBM MQ uses internally.
const (
	adminEntriesPerMember = 1000
	adminBaseKB           = 5376
	adminKBPerMember      = 768
)

// memberDisplays are the DISPLAY commands for what a snapshot does not hold.
var memberDisplays = mqscsim.Table[*member]{
	"DISPLAY QUEUE":    {Module: mqscsim.ObjectModule, Run: (*member).displayQueues},
	"DISPLAY QLOCAL":   {Module: mqscsim.ObjectModule, Run: (*member).displayQueues},
	"DISPLAY QSTATUS":  {Module: mqscsim.ObjectModule, Run: (*member).displayQueues},
	"DISPLAY CHANNEL":  {Module: mqscsim.ObjectModule, Run: (*member).displayNothing},
	"DISPLAY CHSTATUS": {Module: mqscsim.ObjectModule, Run: (*member).displayNothing},
	"DISPLAY CLUSQMGR": {Module: mqscsim.ObjectModule, Run: (*member).displayNothing},
	"DISPLAY QALIAS":   {Module: mqscsim.ObjectModule, Run: (*member).displayNothing},
	"DISPLAY QCLUSTER": {Module: mqscsim.ObjectModule, Run: (*member).displayNothing},
	"DISPLAY QMODEL":   {Module: mqscsim.ObjectModule, Run: (*member).displayNothing},
	"DISPLAY QREMOTE":  {Module: mqscsim.ObjectModule, Run: (*member).displayNothing},
	"DISPLAY ARCHIVE":  {Module: "CSQJC001", Run: (*member).displayArchive},
	"DISPLAY QMGR":     {Module: "CSQMDRTS", Run: (*member).displayManager},
}

// display answers a DISPLAY command, mostly from a snapshot of the group.
func (m *member) display(snapshot *zos.Group, cmd mqsc.Command) (zosoutput.Reply, error) {
	c := &mqscsim.Call{Command: cmd}
	if _, known := memberDisplays[c.Key()]; known {
		return zosoutput.Run(memberDisplays, m, c, m.Name, m.prefix(), m.group.Spec.IsGroup())
	}
	if m.noDB2() && slices.Contains([]string{"GROUP", "CFSTRUCT", "CFSTATUS", "SMDS"}, c.Object()) {
		return zosoutput.Rejected(m.Name, m.prefix(), mqscsim.ObjectModule, cmd, mqscsim.Errorf("CSQM294I", "CSQMDRTC CANNOT GET INFORMATION FROM DB2")), nil
	}
	observed := &snapshot.Members[slices.Index(m.group.Members, m)]
	if c.Object() == "USAGE" && m.log.bsdsErr == nil { // not in every snapshot, because it searches the BSDS
		observed.Usage = m.log.usage()
	}
	reply := zosoutput.Display(snapshot, observed, cmd)
	if !reply.OK {
		return reply, nil
	}
	report, err := m.db2Report(c)
	reply.Lines = slices.Insert(reply.Lines, len(reply.Lines)-1, report...) // before the completion message
	return reply, err
}

// displayManager always shows the few attributes that are simulated, in the layout of the
// IBM topic "Examples of commands and their replies".
func (m *member) displayManager(c *mqscsim.Call) error {
	attributes := m.attributes()
	c.Allow(append(attributes.Names(), "QMNAME", "ALL")...)
	m.addReply(c, "CSQM409I", "%s", strings.Join(attributes.Cells(), " "))
	return nil
}

// displayQueues runs DISPLAY QUEUE, QLOCAL and QSTATUS for the queues that m can see.
func (m *member) displayQueues(c *mqscsim.Call) error {
	queues := sortedValues(m.Queues)
	for _, s := range m.group.sortedStructures() {
		queues = append(queues, slices.DeleteFunc(sortedValues(s.Queues), func(q *queue) bool { return !q.definedInDB2() })...)
	}
	schema := mqscsim.Schema{Selectors: []string{"TYPE", "QSGDISP", "CFSTRUCT"}, Always: []string{"TYPE", "QSGDISP"}}
	nameAttribute := "QUEUE"
	typeValue := "QLOCAL"
	fixed := append(mqscsim.Object{"DESCR", "", "GET", "ENABLED", "MAXMSGL", "4194304", "PUT", "ENABLED", "USAGE", "NORMAL"},
		mqscsim.UnsimulatedQueueAttributes...)
	if c.Object() == "QSTATUS" {
		nameAttribute = "QSTATUS"
		typeValue = "QUEUE"
		fixed = mqscsim.Object{"LGETDATE", "", "LGETTIME", "", "LPUTDATE", "", "LPUTTIME", "", "MONQ", "OFF", "MSGAGE", "", "QTIME", ","}
		schema.Groups = mqscsim.QueueStatusGroups
	}
	describe := func(name, disposition, structure, depth, maxDepth string) mqscsim.Object {
		object := mqscsim.Object{nameAttribute, name, "TYPE", typeValue, "QSGDISP", disposition, "CFSTRUCT", structure, "CURDEPTH", depth}
		if nameAttribute == "QUEUE" {
			object = append(object, "MAXDEPTH", maxDepth)
		}
		return slices.Concat(object, mqscsim.Object{"IPPROCS", "0", "OPPROCS", "0"}, fixed)
	}
	var objects []mqscsim.Object
	for _, q := range queues {
		disposition := "QMGR"
		depth := strconv.Itoa(q.depth())
		if q.structure != nil {
			disposition = "SHARED"
			if q.structure.failed() {
				depth = ""
			}
		}
		objects = append(objects, describe(q.Name, disposition, q.structureName(), depth, strconv.Itoa(q.maxDepth())))
	}
	schema.Attributes = describe("", "", "", "", "").Names()
	c.PrintDetails(m.prefix(), schema.Select(c, objects))
	return nil
}

// displayNothing answers for a type of object that is not simulated.
func (m *member) displayNothing(c *mqscsim.Call) error {
	c.Pattern(c.Object())
	c.PrintDetails(m.prefix(), nil)
	return nil
}

// snapshot returns the state that DISPLAY commands show.
func (g *Group) snapshot() *zos.Group {
	snapshot := &zos.Group{}
	for _, m := range g.Members {
		snapshot.Members = append(snapshot.Members, m.snapshot())
	}
	if !g.Spec.IsGroup() {
		return snapshot
	}
	snapshot.Name = g.Spec.Name
	entries := adminEntriesPerMember * len(g.Members)
	used := len(g.Members) + len(g.Units)
	snapshot.Admin = zos.Structure{
		Name: zos.AdminStructure, Type: "ADMIN", Status: zos.Active, OffloadUse: "NONE", Connections: g.connections(zos.AdminStructure, false /* failed */),
		SizeMaxKB: numberOf(adminBaseKB + adminKBPerMember*len(g.Members)), SizeUsed: numberOf(min(100, used*100/entries)), EntriesMax: numberOf(entries), EntriesUsed: numberOf(used),
	}
	if !g.adminComplete() {
		snapshot.Admin.Status = zos.Failed
	}
	for _, s := range g.sortedStructures() {
		snapshot.Structures = append(snapshot.Structures, s.snapshot())
		for _, d := range s.DataSets {
			snapshot.DataSets = append(snapshot.DataSets, d.snapshot())
		}
	}
	return snapshot
}

func (m *member) snapshot() zos.Member {
	g := m.group
	observed := zos.Member{
		Name:          m.Name,
		Number:        numberOf(m.number()),
		Prefix:        m.prefix(),
		Status:        m.Status,
		Version:       "940",
		DB2:           DB2Subsystem,
		DB2Connection: "ACTIVE",
	}
	switch {
	case !m.active():
		observed.DB2Connection = "INACTIVE"
		return observed
	case m.noDB2():
		observed.DB2Connection = "PENDING"
	}
	observed.System = zos.Parameters{"LOGLOAD": strconv.Itoa(logLoad), "STATIME": strconv.Itoa(int(statisticsInterval.Minutes()))}
	if g.Spec.IsGroup() {
		observed.System["QSGNAME"] = g.Spec.Name
		observed.System["DSGNAME"] = DB2DataSharingGroup
		observed.System["DB2NAME"] = DB2Subsystem
	}
	const pageSetPages = 25600 // nominal: a simulated page set never fills
	observed.PageSets = []zos.PageSet{{ID: 0, Pages: numberOf(pageSetPages)}}
	if n := len(m.units()); n > 0 {
		observed.Applications = []zos.Application{{Type: "BATCH", Name: "MQHKSIM", Count: n}}
	}
	if m.log.bsdsErr == nil {
		observed.Log = m.log.status()
	}
	return observed
}

// status returns the report of DISPLAY LOG.
func (l *memberLog) status() zos.Log {
	// Count the active logs that wait to be offloaded, that is, copied to an archive log.
	// The current one counts only if it is full.
	waiting := 0
	for i, a := range l.bsds.Active {
		if !a.reusable() && (i != l.bsds.Current || l.LogFull) {
			waiting++
		}
	}
	status := zos.Log{
		Known: true, ToOffload: numberOf(bsds.Copies * waiting), Total: numberOf(bsds.Copies * len(l.bsds.Active)), Offload: "AVAILABLE",
		Latest: rbaOf(l.EndRBA), StartedAt: l.group.wallClock(l.StartedAt), StartedRBA: rbaOf(l.StartedRBA),
		Parameters: zos.Parameters{
			"MAXARCH": strconv.Itoa(l.group.Spec.MaxArchives), "OFFLOAD": "YES", "TWOACTV": "YES", "TWOARCH": "YES", "TWOBSDS": "YES",
		},
	}
	if waiting > 0 {
		status.Offload = "BUSY, allocating archive data set"
	}
	for c := 1; c <= bsds.Copies; c++ {
		status.Copies = append(status.Copies, zos.LogCopy{Copy: c, Full: zos.KnownNumber(l.percentFull()), DataSet: l.activeName(c, l.bsds.Current)})
	}
	return status
}

// usage returns the report of DISPLAY USAGE TYPE(DATASET): the oldest log positions that
// a restart or a recovery needs.
func (l *memberLog) usage() zos.LogUsage {
	firstDataSet := func(ranges []locatedRange, err error) string {
		if err != nil {
			return ""
		}
		return ranges[0].dataSets[0]
	}
	oldestRequired := func(rba uint64) zos.OldestRBA {
		return zos.OldestRBA{Printed: true, From: rbaOf(rba), DataSet: firstDataSet(l.rangesFromRBA(rba))}
	}
	restartOffline := l.RestartRBA
	if l.OfflineRBA != 0 {
		restartOffline = min(restartOffline, l.OfflineRBA)
	}
	u := zos.LogUsage{
		Known:          true,
		Restart:        rbaOf(l.RestartRBA),
		RestartOffline: rbaOf(restartOffline),
		HasOffline:     true,
		PageSets:       oldestRequired(l.RestartRBA),
	}
	if rba, ok := l.oldestUnitRBA(); ok {
		u.Unit = oldestRequired(rba)
	}
	var recoveryLRSNs []uint64
	for _, s := range l.group.Structures {
		if s.Recover {
			recoveryLRSNs = append(recoveryLRSNs, s.recoveryLRSN())
		}
	}
	if len(recoveryLRSNs) > 0 {
		lrsn := slices.Min(recoveryLRSNs)
		u.Structures = zos.OldestLRSN{Printed: true, From: lrsnOf(lrsn), DataSet: firstDataSet(l.rangesFromLRSN(lrsn))}
	}
	return u
}

// connections returns each member's connection to the named structure. failed says
// whether the structure has failed.
func (g *Group) connections(structure string, failed bool) []zos.StructureConnection {
	var all []zos.StructureConnection
	for _, m := range g.Members {
		c := zos.StructureConnection{Structure: structure, Member: m.Name, Image: "SYSA", Status: zos.Active}
		if failed || !m.active() || !m.reaches(structure) {
			c.Status = zos.Failed
		}
		all = append(all, c)
	}
	return all
}

func (s *structure) status() zos.Status {
	switch {
	case s.failed():
		return zos.Failed
	case s.Task != nil: // a backup is in progress
		return zos.InBackup
	}
	return zos.Active
}

func (s *structure) snapshot() zos.Structure {
	g := s.group
	observed := zos.Structure{
		Name: s.Name, Type: "APPL", Status: s.status(), FailedAt: g.wallClock(s.FailedAt), OffloadUse: s.offloadUse(),
		SizeMaxKB: zos.KnownNumber(g.Spec.StructureSize >> 10), SizeUsed: zos.KnownNumber(s.percentUsed()),
		EntriesMax: zos.KnownNumber(s.maxEntries()), EntriesUsed: zos.KnownNumber(s.entries), Connections: g.connections(s.Name, s.failed()),
		Defined: zos.Definition{Known: true, Level: numberOf(s.Level), Recover: flagOf(s.Recover), Recauto: flagOf(s.RecAuto), Offload: "NONE"},
	}
	// The structure's level (CFLEVEL) decides where messages that do not fit can be
	// stored: at level 4 in Db2, and at level 5 as its definition says.
	switch d := &observed.Defined; s.Level {
	case largeMessageCFLevel:
		d.Offload = "DB2"
	case maxCFLevel:
		d.Conlos = s.ConLoss
		d.Offload = s.Offload
		d.DSGroup = s.DSGroup
		d.DSBlock = zos.KnownNumber(s.DSBlock)
		d.DSBufs = numberOf(s.DSBufs)
		d.DSExpand = flagOf(s.DSExpand)
		for i, rule := range s.Rules {
			d.Rules[i] = zos.OffloadRule{Size: zos.KnownNumber(rule.Size), Threshold: zos.KnownNumber(rule.Threshold)}
		}
	}
	observed.Backup = zos.Backup{Known: s.Recover, Status: observed.Status, FailedAt: observed.FailedAt, SizeMB: numberOf(0), Start: rbaOf(0), End: rbaOf(0)}
	if b := s.Backup; b != nil {
		observed.Backup.QueueManager = b.Member
		observed.Backup.EndedAt = g.wallClock(b.Ended)
		observed.Backup.SizeMB = zos.KnownNumber(b.Bytes >> 20)
		observed.Backup.Start = rbaOf(b.Start)
		observed.Backup.End = rbaOf(b.End)
		observed.Backup.Logs = g.Spec.QueueManagers()
	} else if observed.Status == zos.Active {
		observed.Backup.Status = zos.None
	}
	return observed
}

// offloadUse returns the OFFLDUSE attribute, which says where message bodies are
// currently stored outside the structure.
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

func (s *smds) snapshot() zos.DataSet {
	pool := &s.Buffers
	buffers := s.bufferCount()
	// Saved buffers still hold data from an earlier request. lowestFree is the fewest
	// buffers that were ever free.
	saved := min(len(pool.Saved), buffers)
	lowestFree := buffers
	if pool.Requests > 0 {
		lowestFree = pool.LowestFree
	}
	observed := zos.DataSet{
		Structure: s.structure.Name, Owner: s.Owner, Status: zos.Active, Access: "ENABLED",
		DSBufs: zos.Number{Value: int64(s.DSBufs), Known: s.DSBufs > 0},
		Usage: zos.SpaceUsage{
			Known: s.availableTo(s.owner()), Messages: numberOf(s.messages), Total: numberOf(len(s.refCounts)), Data: numberOf(s.dataBlocks()),
			Used: numberOf(s.usedBlocks), UsedPercent: numberOf(s.percentUsed()),
		},
		Buffers: zos.BufferUsage{
			Known: true, BlockBytes: zos.KnownNumber(s.structure.DSBlock), Total: numberOf(buffers), InUse: numberOf(0), Saved: numberOf(saved), Empty: numberOf(buffers - saved),
			ReadsSaved: numberOf(pool.ReadsSaved * 100 / max(pool.Reads, 1)), LowestFree: numberOf(lowestFree),
			WaitRate: numberOf((pool.Waits*100 + max(pool.Requests, 1) - 1) / max(pool.Requests, 1)), // rounded up, so that any wait shows
		},
	}
	if s.DSExpand != "" {
		observed.DSExpand = flagOf(s.DSExpand == "YES")
	}
	if s.failed() {
		observed.Status = zos.Failed
		observed.Access = "SUSPENDED"
	}
	if s.Disabled {
		observed.Access = "DISABLED"
	}
	for _, m := range s.structure.group.Members {
		observed.Connections = append(observed.Connections, s.connection(m))
	}
	return observed
}

// connection returns a member's connection to the data set. Only the owner opens it for
// writing.
func (s *smds) connection(m *member) zos.DataSetConnection {
	c := zos.DataSetConnection{Member: m.Name, OpenMode: "NONE", Status: "CLOSED", Available: "NORMAL", Expansion: "NORMAL"}
	switch {
	case !s.connectedTo(m):
		c.Available = "STOPPED"
	case s.Disabled:
		c.Status = "NOTENABLED"
	case s.failed():
		c.Status = "DATAFAIL"
		c.Available = "ERROR"
	case s.structure.failed(): // the connection stays closed
	case m.Name == s.Owner:
		c.OpenMode = "UPDATE"
		c.Status = "OPEN"
	default:
		c.OpenMode = "READONLY"
		c.Status = "OPEN"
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

func numberOf(n int) zos.Number { return zos.KnownNumber(int64(n)) }

func flagOf(yes bool) zos.Flag {
	if yes {
		return zos.Yes
	}
	return zos.No
}
