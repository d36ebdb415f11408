package runmqsc

import (
	"encoding/hex"
	"fmt"
	"hash/crc32"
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

// connectionAttributes are the attributes of DISPLAY CONN TYPE(CONN), in the order that
// MQ 8.0 and later print them. See display.go for attr and constant. The attributes whose
// names contain UOW or UR describe the connection's unit of work.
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

// displayConnections implements DISPLAY CONN(name) TYPE(CONN). Administrators use it to
// find an old unit of work that keeps the restart point of the log from advancing.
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
	// AMQ8276 introduces each connection. The last three attributes are shown even if
	// they were not requested.
	shown := formatMatching(e, q, "AMQ8276", attributes, e.connections(), matches, "CONN", "EXTCONN", "TYPE")
	if shown == "" {
		return "", &commandError{e.formatMessage("AMQ8461", amqerr.Inserts{C1: q.name})} // "not found"
	}
	return shown, nil
}

// connections returns the system and application connections.
func (e *executor) connections() []connection {
	var all []connection
	name := e.manager.Name()
	// The checksum of the name gives stable IDs that differ between queue managers.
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

// formatExternalURID returns the value of EXTURID, the ID that an external transaction
// manager gave to a unit of work. Its parts are empty for a local unit of work.
func formatExternalURID(xid []byte) string {
	if len(xid) == 0 {
		return "XA_FORMATID[] XA_GTRID[] XA_BQUAL[]"
	}
	return "XA_FORMATID[00000001] XA_GTRID[" + strings.ToUpper(hex.EncodeToString(xid)) + "] XA_BQUAL[]"
}
