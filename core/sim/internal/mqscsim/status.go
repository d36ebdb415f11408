package mqscsim

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/variant"
)

// logGroup lists the attributes that DISPLAY QMSTATUS LOG shows.
var logGroup = []string{
	"ARCHLOG", "ARCHSZ", "CURRLOG", "DISKLSN", "LOGEXTSZ", "LOGFSSZ", "LOGFSUSE", "LOGINUSE", "LOGPATH", "LOGPRIM", "LOGSEC",
	"LOGSTRDA", "LOGSTRL", "LOGSTRTI", "LOGTYPE", "LOGUTIL", "MEDIALOG", "MEDIASZ", "RECLOG", "RECSZ", "REUSESZ",
}

func (m *Manager) displayStatus(c *Call) error {
	status := m.Status()
	if m.level() < 920 {
		status = status.pick(slices.DeleteFunc(status.Names(), func(name string) bool { return name == "TYPE" }))
	}
	c.Choice("TYPE", "", "QMGR")
	schema := Schema{Unnamed: true, Selectors: []string{"TYPE"}, Always: []string{"TYPE", "STATUS"}, Groups: map[string][]string{"LOG": logGroup}}
	m.show(c, "AMQ8705I: Display Queue Manager Status Details.", schema, status, []Object{status})
	return c.Err
}

// segment names the segment of a point, or returns "" for the zero point.
func (m *Manager) segment(p engine.Point) string {
	if p.LSN == 0 {
		return ""
	}
	return m.SegmentName(p.Segment)
}

// QueueStatusGroups are the keywords of DISPLAY QSTATUS that request several attributes.
var QueueStatusGroups = map[string][]string{"MONITOR": {"LGETDATE", "LGETTIME", "LPUTDATE", "LPUTTIME", "MONQ", "MSGAGE", "QTIME"}}

// displayQueueStatus omits damaged queues, unless the command names one.
func (m *Manager) displayQueueStatus(c *Call) error {
	if c.Choice("TYPE", "", "QUEUE", "HANDLE") == "HANDLE" { // not simulated
		return Errorf("AMQ8565E", "Queue Status not found.")
	}
	var queues []Object
	for _, o := range queueClass.objects(m) {
		if !o.Damaged {
			queues = append(queues, m.queueStatus(o))
		} else if o.Name == c.Name() {
			return queueClass.damaged(o.Name)
		}
	}
	schema := Schema{Selectors: []string{"TYPE"}, Always: []string{"TYPE", "CURDEPTH"}, Groups: QueueStatusGroups}
	if !m.show(c, "AMQ8450I: Display queue status details.", schema, m.queueStatus(&engine.Object{}), queues) {
		c.Fail(notFound(c.Name()))
	}
	return c.Err
}

func (m *Manager) queueStatus(o *engine.Object) Object {
	const maxFileMB = "2088960" // MQ's default
	counts := count(o)
	fileMB := max(1, (max(o.FileBytes, counts.Bytes)+1<<20-1)>>20)
	return Object{
		"QUEUE", o.Name, "TYPE", "QUEUE", "CURDEPTH", strconv.Itoa(counts.Current),
		"CURFSIZE", strconv.FormatInt(fileMB, 10), "CURMAXFS", maxFileMB, "IPPROCS", "0",
		"LGETDATE", "", "LGETTIME", "", "LPUTDATE", "", "LPUTTIME", "", "MEDIALOG", m.segment(o.Image),
		"MONQ", "OFF", "MSGAGE", "", "OPPROCS", m.openForOutput(o), "QTIME", " , ", "UNCOM", yesNo(counts.Uncommitted > 0),
	}
}

// openForOutput returns OPPROCS of a queue.
func (m *Manager) openForOutput(queue *engine.Object) string {
	users := 0
	for _, u := range m.Engine.Units() {
		if slices.Contains(u.Queues, queue.Name) {
			users++
		}
	}
	return strconv.Itoa(users)
}

// program is what has connected to the queue manager.
type program struct{ name, description, kind, user string }

// ownPrograms are always connected to a queue manager on Multiplatforms.
var ownPrograms = []program{
	{"amqzmuc0", "IBM MQ Logger and checkpoint", "SYSTEM", "mqm"},
	{"amqzmur0", "IBM MQ Restartable services", "SYSTEM", "mqm"},
	{"amqfqpub", "IBM MQ Publish Subscribe", "SYSTEM", "mqm"},
	{"amqpcsea", "IBM MQ Command Server", "SYSTEM", "mqm"},
	{"runmqchi", "IBM MQ Channel Initiator", "SYSTEM", "mqm"},
	{"runmqsc", "IBM MQ Command Processor", "USER", "mqm"},
}

// Connections returns the value of CONNS in DISPLAY QMSTATUS.
func (m *Manager) Connections() int { return len(m.connections()) }

func (m *Manager) connections() []Object {
	var all []Object
	for i, p := range ownPrograms {
		if !m.IBMi {
			all = append(all, m.connection(0xFFFF0001+uint64(i), p, engine.UnitInfo{}))
		}
	}
	for _, u := range m.Engine.Units() {
		all = append(all, m.connection(u.ID, program{name: u.Application, kind: "USER", user: "app"}, u.UnitInfo))
	}
	return all
}

// connection returns the attributes of DISPLAY CONN TYPE(CONN), in the order of MQ 8.0 and
// later. Those with UOW or UR in their names describe the unit of work u, which may be zero.
func (m *Manager) connection(number uint64, p program, u engine.UnitInfo) Object {
	state := "NONE"
	coordinator := "QMGR"
	xid := "XA_FORMATID[] XA_GTRID[] XA_BQUAL[]"
	switch {
	case u.Prepared:
		state = "PREPARED"
		coordinator = "XA"
		xid = fmt.Sprintf("XA_FORMATID[00000001] XA_GTRID[%X] XA_BQUAL[]", u.XID)
	case len(u.Queues) > 0:
		state = "ACTIVE"
	}
	// The checksum gives stable numbers that differ between queue managers.
	sum := uint64(crc32.ChecksumIEEE([]byte(m.Name)))
	started := u.Started.In(m.Now.Location())
	logged := u.First.Time.In(m.Now.Location())
	if m.Variants.Has(variant.UnitTimesInUTC) {
		started = started.UTC()
		logged = logged.UTC()
	}
	conn := Object{
		"CONN", fmt.Sprintf("%08X%08X", sum, number), "EXTCONN", fmt.Sprintf("%X", fmt.Sprintf("AMQC%-12.12s", m.Name)), "TYPE", "CONN",
		"PID", strconv.FormatUint(2000+(sum+number)%20000, 10), "TID", "1", "APPLDESC", p.description, "APPLTAG", p.name, "APPLTYPE", p.kind,
		"ASTATE", "NONE", "CHANNEL", "", "CONNAME", "", "CONNOPTS", "MQCNO_SHARED_BINDING", "USERID", p.user,
		"UOWLOG", m.segment(u.First), "UOWSTDA", Date(started), "UOWSTTI", Time(started), "UOWLOGDA", Date(logged), "UOWLOGTI", Time(logged),
		"URTYPE", coordinator, "EXTURID", xid, "QMURID", fmt.Sprintf("0.%d", u.ID), "UOWSTATE", state,
	}
	if m.IBMi {
		conn[1] = fmt.Sprintf("%016X", number)
		return conn.pick([]string{"TYPE", "APPLTAG", "UOWLOG", "UOWLOGDA", "UOWLOGTI", "UOWSTATE", "UOWSTDA", "UOWSTTI"})
	}
	return conn
}

func (m *Manager) displayConnections(c *Call) error {
	c.Choice("TYPE", "", "CONN", "ALL", "*")
	schema := Schema{Selectors: []string{"TYPE"}, Always: []string{"EXTCONN", "TYPE"}}
	if !m.show(c, "AMQ8276I: Display Connection details.", schema, m.connection(0, program{}, engine.UnitInfo{}), m.connections()) {
		c.Fail(Errorf("AMQ8461I", "Connection identifier %s not found.", c.Name()))
	}
	return c.Err
}

// displayNothing answers for a type of object that is not simulated, as a queue manager without
// such objects does. It accepts any attributes.
func displayNothing(_ *Manager, c *Call) error {
	name := c.Pattern(c.Object())
	switch {
	case c.Err != nil:
		return c.Err
	case c.Object() == "CHSTATUS":
		return Errorf("AMQ8420I", "Channel Status not found.")
	}
	return notFound(name)
}
