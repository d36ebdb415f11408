package runmqsc

import (
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// connection is a row of DISPLAY CONN.
type connection struct {
	qmgr.Connection
	manager  string
	isSystem bool
}

// systemConnections are the queue manager's internal connections, so CONN(*) is never
// empty while it runs.
var systemConnections = []struct{ program, description string }{
	{"amqzmuc0", "IBM MQ Logger and checkpoint"}, {"amqzmur0", "IBM MQ Restartable services"}, {"amqfqpub", "IBM MQ Publish Subscribe"},
	{"amqpcsea", "IBM MQ Command Server"}, {"runmqchi", "IBM MQ Channel Initiator"}, {"runmqsc", "IBM MQ Command Processor"},
}

// connectionAttributes are the attributes of DISPLAY CONN TYPE(CONN), in the order of 8.0
// and later.
var connectionAttributes = []attribute[connection]{
	attr("CONN", func(c connection) string { return c.ID }),
	// 414D5143 is "AMQC" in hexadecimal; the padded queue manager name follows.
	attr("EXTCONN", func(c connection) string { return "414D5143" + fmt.Sprintf("%X", fmt.Sprintf("%-12.12s", c.manager)) }),
	attr("TYPE", constant[connection]("CONN")),
	attr("PID", formatNumber(func(c connection) int64 { return int64(c.PID) })),
	attr("TID", formatNumber(func(c connection) int64 { return int64(c.TID) })),
	attr("APPLDESC", connectionDescription),
	attr("APPLTAG", func(c connection) string { return c.Application }),
	attr("APPLTYPE", func(c connection) string { return choose(c.isSystem && c.Application != "runmqsc", "SYSTEM", "USER") }),
	attr("ASTATE", constant[connection]("NONE")),
	attr("CHANNEL", constant[connection]("")),
	attr("CONNAME", constant[connection]("")),
	attr("CONNOPTS", constant[connection]("MQCNO_SHARED_BINDING")),
	attr("USERID", func(c connection) string { return c.User }),
	attr("UOWLOG", func(c connection) string { return c.UOWLog }),
	attr("UOWSTDA", func(c connection) string { return formatTime(c.Since, dateLayout) }),
	attr("UOWSTTI", func(c connection) string { return formatTime(c.Since, timeLayout) }),
	attr("UOWLOGDA", func(c connection) string { return formatTime(c.UOWLogTime, dateLayout) }),
	attr("UOWLOGTI", func(c connection) string { return formatTime(c.UOWLogTime, timeLayout) }),
	attr("URTYPE", func(c connection) string { return choose(c.URType == "", "QMGR", c.URType) }),
	attr("EXTURID", func(c connection) string { return formatExternalURID(c.XID) }),
	attr("QMURID", func(c connection) string { return choose(c.QMURID == "", "0.0", c.QMURID) }),
	attr("UOWSTATE", func(c connection) string { return choose(c.UnitState == "", "NONE", c.UnitState) }),
}

// displayConnections implements DISPLAY CONN(name) TYPE(CONN), which shows the unit of
// work that holds back the restart point.
func (e *executor) displayConnections(command mqsc.Command) (string, error) {
	attributes := availableAt(e.level, connectionAttributes)
	q, err := displaySyntax{takesName: true, isAttribute: hasAttribute(attributes), options: []string{"TYPE"}}.parse(command)
	if err != nil {
		return "", err
	}
	if kind, index, present := paramValue(command, "TYPE"); present && kind != "CONN" && kind != "ALL" && kind != "*" {
		return "", &syntaxError{index}
	}
	matches := func(c connection) bool { return objects.MatchName(q.name, c.ID) }
	shown := formatMatching(e, q, "AMQ8276", attributes, e.connections(), matches, "CONN", "EXTCONN", "TYPE")
	if shown == "" {
		return "", &commandError{e.formatMessage("AMQ8461", amqerr.Inserts{C1: q.name})}
	}
	return shown, nil
}

// connections returns the system and application connections.
func (e *executor) connections() []connection {
	var all []connection
	name := e.manager.Name()
	sum := crc32.ChecksumIEEE([]byte(name))
	for i, system := range systemConnections {
		all = append(all, connection{manager: name, isSystem: true, Connection: qmgr.Connection{
			ID: fmt.Sprintf("%08XFFFF%04X", sum, i+1), Application: system.program, User: "mqm",
			PID: int(2000 + sum%20000 + uint32(i)), TID: 1,
		}})
	}
	for _, c := range e.manager.Connections() {
		all = append(all, connection{Connection: c, manager: name})
	}
	return all
}

func connectionDescription(c connection) string {
	for _, system := range systemConnections {
		if c.isSystem && system.program == c.Application {
			return system.description
		}
	}
	return ""
}

// formatExternalURID returns EXTURID, which is empty for a local unit of work.
func formatExternalURID(xid []byte) string {
	if len(xid) == 0 {
		return "XA_FORMATID[] XA_GTRID[] XA_BQUAL[]"
	}
	return "XA_FORMATID[00000001] XA_GTRID[" + strings.ToUpper(hex.EncodeToString(xid)) + "] XA_BQUAL[]"
}

// choose returns value if cond is true, and otherwise the third argument.
func choose(cond bool, value, otherwise string) string {
	if cond {
		return value
	}
	return otherwise
}

// queueStatusAttributes are the attributes of DISPLAY QSTATUS TYPE(QUEUE).
var queueStatusAttributes = []attribute[qmgr.QueueStatus]{
	attr("QUEUE", func(s qmgr.QueueStatus) string { return s.Name }),
	attr("TYPE", constant[qmgr.QueueStatus]("QUEUE")),
	attr("CURDEPTH", func(s qmgr.QueueStatus) string { return strconv.Itoa(s.Current) }),
	attrSince(9, 1, 5, "CURFSIZE", formatNumber(func(s qmgr.QueueStatus) int64 { return max(1, megabytes(s.FileBytes)) })),
	attrSince(9, 1, 5, "CURMAXFS", formatNumber(func(s qmgr.QueueStatus) int64 { return s.MaxFile })),
	attr("IPPROCS", func(s qmgr.QueueStatus) string { return strconv.Itoa(s.Getting) }),
	attr("LGETDATE", constant[qmgr.QueueStatus]("")),
	attr("LGETTIME", constant[qmgr.QueueStatus]("")),
	attr("LPUTDATE", constant[qmgr.QueueStatus]("")),
	attr("LPUTTIME", constant[qmgr.QueueStatus]("")),
	attr("MEDIALOG", func(s qmgr.QueueStatus) string { return s.MediaLog }),
	attr("MONQ", constant[qmgr.QueueStatus]("OFF")),
	attr("MSGAGE", constant[qmgr.QueueStatus]("")),
	attr("OPPROCS", func(s qmgr.QueueStatus) string { return strconv.Itoa(s.Putting) }),
	attr("QTIME", constant[qmgr.QueueStatus](" , ")),
	attr("UNCOM", func(s qmgr.QueueStatus) string { return choose(s.Uncommitted > 0, "YES", "NO") }),
}

// displayQueueStatus implements DISPLAY QSTATUS(name). A generic name skips damaged
// queues; naming one causes AMQ8149.
func (e *executor) displayQueueStatus(command mqsc.Command) (string, error) {
	attributes := availableAt(e.level, queueStatusAttributes)
	q, err := displaySyntax{takesName: true, isAttribute: hasAttribute(attributes), options: []string{"TYPE"}}.parse(command)
	if err != nil {
		return "", err
	}
	if kind, index, present := paramValue(command, "TYPE"); present && kind != "QUEUE" {
		return "", &syntaxError{index}
	}
	for _, s := range e.manager.QueueStatus() {
		if s.Name == q.name && s.Damaged {
			return "", &commandError{e.formatMessage("AMQ8149", amqerr.Inserts{}) + damagedLine("QUEUE", q.name)}
		}
	}
	matches := func(s qmgr.QueueStatus) bool { return !s.Damaged && objects.MatchName(q.name, s.Name) }
	shown := formatMatching(e, q, "AMQ8450", attributes, e.manager.QueueStatus(), matches, "QUEUE", "TYPE", "CURDEPTH")
	if shown == "" {
		return "", &commandError{e.formatMessage("AMQ8147", amqerr.Inserts{C1: q.name})}
	}
	return shown, nil
}
