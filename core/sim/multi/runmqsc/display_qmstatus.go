package runmqsc

import (
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/logformat"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// logGroup lists the attributes that the keyword LOG selects.
var logGroup = []string{
	"ARCHLOG", "ARCHSZ", "CURRLOG", "DISKLSN", "LOGEXTSZ", "LOGFSSZ", "LOGFSUSE", "LOGINUSE", "LOGPATH", "LOGPRIM", "LOGSEC",
	"LOGSTRDA", "LOGSTRL", "LOGSTRTI", "LOGTYPE", "LOGUTIL", "MEDIALOG", "MEDIASZ", "RECLOG", "RECSZ", "REUSESZ",
}

// statusAttributes are the attributes of DISPLAY QMSTATUS, in the order that MQ 9.4.2
// prints them. See display.go for attr, attrSince and constant. The three numbers passed
// to attrSince are the release that introduced the attribute; only that of ARCHLOG has
// been verified.
var statusAttributes = []attribute[qmgr.Status]{
	attr("QMNAME", func(s qmgr.Status) string { return s.Name }),
	attrSince(9, 2, 0, "TYPE", constant[qmgr.Status]("QMGR")),
	attr("STATUS", constant[qmgr.Status]("RUNNING")),
	attrSince(9, 0, 2, "ARCHLOG", func(s qmgr.Status) string { return s.Log.Archived }),
	attrSince(9, 0, 2, "ARCHSZ", ifArchiving(func(s qmgr.Status) int64 { return s.Log.ArchiveSize })),
	attrSince(9, 1, 4, "AUTOCLUS", constant[qmgr.Status]("NONE")),
	attr("CHINIT", constant[qmgr.Status]("RUNNING")),
	attrSince(9, 3, 2, "CHKPTCNT", formatNumber(func(s qmgr.Status) int64 { return s.Checkpoints })),
	attrSince(9, 3, 2, "CHKPTOPS", formatNumber(func(s qmgr.Status) int64 { return s.CheckpointOperations })),
	attrSince(9, 3, 2, "CHKPTSZ", formatNumber(func(s qmgr.Status) int64 { return megabytes(s.CheckpointBytes) })),
	attr("CMDSERV", constant[qmgr.Status]("RUNNING")),
	attr("CONNS", formatNumber(func(s qmgr.Status) int64 { return int64(s.Connections + len(systemConnections)) })),
	attr("CURRLOG", func(s qmgr.Status) string { return s.CurrLog }),
	attrSince(9, 3, 2, "DATFSSZ", constant[qmgr.Status](sharedFS)),
	attrSince(9, 3, 2, "DATFSUSE", constant[qmgr.Status](sharedFS)),
	attrSince(9, 3, 2, "DATPATH", func(s qmgr.Status) string { return s.DataPath }),
	attrSince(9, 3, 2, "DISKLSN", func(s qmgr.Status) string { return logformat.LSN(s.DiskLSN) }),
	attrSince(9, 4, 0, "GRPLSN", constant[qmgr.Status]("")),
	attrSince(9, 4, 0, "GRPNAME", constant[qmgr.Status]("")),
	attrSince(9, 4, 0, "GRPROLE", constant[qmgr.Status]("NOTCONFIG")),
	attrSince(9, 3, 2, "HOSTNAME", func(s qmgr.Status) string { return s.Host }),
	attrSince(9, 3, 0, "INSTANCE", constant[qmgr.Status]("")),
	attrSince(7, 1, 0, "INSTDESC", constant[qmgr.Status]("")),
	attrSince(7, 1, 0, "INSTNAME", func(s qmgr.Status) string { return s.Installation }),
	attrSince(7, 1, 0, "INSTPATH", func(s qmgr.Status) string { return s.InstallationPath }),
	attrSince(8, 0, 0, "LDAPCONN", constant[qmgr.Status]("INACTIVE")),
	// LOGEXTSZ is in KiB. An extent consists of 4 KiB pages, including two header pages.
	attrSince(9, 3, 2, "LOGEXTSZ", formatNumber(func(s qmgr.Status) int64 { return 4 * int64(s.Log.FilePages+2) })),
	attrSince(9, 3, 2, "LOGFSSZ", ifSeparateFS(func(s qmgr.Status) int64 { return megabytes(s.Log.SystemSize) })),
	attrSince(9, 3, 2, "LOGFSUSE", ifSeparateFS(func(s qmgr.Status) int64 { return percent(s.Log.SystemUsed, s.Log.SystemSize) })),
	attrSince(9, 0, 2, "LOGINUSE", formatNumber(func(s qmgr.Status) int64 { return int64(s.Log.InUse) })),
	attrSince(7, 0, 1, "LOGPATH", func(s qmgr.Status) string { return s.LogPath }),
	attrSince(9, 3, 2, "LOGPRIM", formatNumber(func(s qmgr.Status) int64 { return int64(s.Log.Primary) })),
	attrSince(9, 3, 2, "LOGSEC", formatNumber(func(s qmgr.Status) int64 { return int64(s.Log.Secondary) })),
	attrSince(9, 3, 2, "LOGSTRDA", func(s qmgr.Status) string { return formatTime(s.LogStartTime, dateLayout) }),
	attrSince(9, 3, 2, "LOGSTRL", func(s qmgr.Status) string { return logformat.LSN(s.LogStart) }),
	attrSince(9, 3, 2, "LOGSTRTI", func(s qmgr.Status) string { return formatTime(s.LogStartTime, "15:04:05") }),
	attrSince(9, 3, 2, "LOGTYPE", func(s qmgr.Status) string { return string(s.Log.Kind) }),
	attrSince(9, 0, 2, "LOGUTIL", formatNumber(func(s qmgr.Status) int64 { return int64(s.Log.Utilised) })),
	attr("MEDIALOG", func(s qmgr.Status) string { return s.MediaLog }),
	attrSince(9, 0, 2, "MEDIASZ", ifLinear(func(s qmgr.Status) int64 { return s.Log.MediaSize })),
	attrSince(9, 3, 2, "QMFSSZ", formatNumber(func(s qmgr.Status) int64 { return megabytes(s.DataSize) })),
	attrSince(9, 3, 2, "QMFSUSE", formatNumber(func(s qmgr.Status) int64 { return percent(s.DataUsed, s.DataSize) })),
	attrSince(9, 4, 0, "QUORUM", constant[qmgr.Status]("")),
	attr("RECLOG", func(s qmgr.Status) string { return s.RecLog }),
	attrSince(9, 0, 2, "RECSZ", ifLinear(func(s qmgr.Status) int64 { return s.Log.RestartSize })),
	attrSince(9, 0, 2, "REUSESZ", formatNumber(func(s qmgr.Status) int64 { return s.Log.ReuseSize })),
	attrSince(7, 0, 1, "STANDBY", constant[qmgr.Status]("NOPERMIT")),
	attrSince(7, 0, 1, "STARTDA", func(s qmgr.Status) string { return formatTime(s.Started, dateLayout) }),
	attrSince(7, 0, 1, "STARTTI", func(s qmgr.Status) string { return formatTime(s.Started, timeLayout) }),
	attrSince(9, 1, 4, "UNICLUS", constant[qmgr.Status]("")),
}

// displayStatus implements DISPLAY QMSTATUS. Values that do not apply are printed blank,
// as in MEDIALOG( ).
func (e *executor) displayStatus(command mqsc.Command) (string, error) {
	attributes := availableAt(e.level, statusAttributes)
	isAttribute := hasAttribute(attributes)
	logAttributes := make([]string, 0, len(logGroup))
	for _, name := range logGroup {
		if isAttribute(name) {
			logAttributes = append(logAttributes, name)
		}
	}
	syntax := displaySyntax{isAttribute: isAttribute, noWhere: true, groups: map[string][]string{"LOG": logAttributes}}
	if isAttribute("TYPE") {
		syntax.options = []string{"TYPE"}
	}
	request, err := syntax.parse(command)
	if err != nil {
		return "", err
	}
	// TYPE(QMGR) is the only type that the simulator supports.
	if statusType, index, _ := paramValue(command, "TYPE"); request.options["TYPE"] != "" && statusType != "QMGR" {
		return "", &syntaxError{index}
	}
	return e.formatMessage("AMQ8705", amqerr.Inserts{}) + request.format(cells(attributes, e.manager.Status()), "QMNAME", "TYPE", "STATUS"), nil
}

// MQSC date and time formats.
const (
	dateLayout = "2006-01-02"
	timeLayout = "15.04.05"
)

// formatTime formats t, or returns "" for the zero time.
func formatTime(t time.Time, layout string) string {
	if t.IsZero() {
		return ""
	}
	return t.Format(layout)
}

// formatNumber converts a function that returns a number to one that returns its decimal
// text.
func formatNumber[T any](value func(T) int64) func(T) string {
	return func(item T) string { return strconv.FormatInt(value(item), 10) }
}

// ifLinear is like formatNumber, but blank unless the log is linear.
func ifLinear(value func(qmgr.Status) int64) func(qmgr.Status) string {
	return func(s qmgr.Status) string {
		if s.Log.Kind != extents.Linear {
			return ""
		}
		return formatNumber(value)(s)
	}
}

// ifArchiving is like formatNumber, but blank unless LogManagement=Archive.
func ifArchiving(value func(qmgr.Status) int64) func(qmgr.Status) string {
	return func(s qmgr.Status) string {
		if s.Log.Management != extents.Archive {
			return ""
		}
		return formatNumber(value)(s)
	}
}

// sharedFS is shown instead of the size or usage of a file system that is the same as the
// queue manager's. The word is derived from IBM's constant MQFS_SHARED and has not been
// verified. In the simulator, queue data is always on the queue manager's file system.
const sharedFS = "SHARED"

// ifSeparateFS is like formatNumber, but yields sharedFS unless the log has its own file
// system.
func ifSeparateFS(value func(qmgr.Status) int64) func(qmgr.Status) string {
	return func(s qmgr.Status) string {
		if s.Log.SystemSize == 0 {
			return sharedFS
		}
		return formatNumber(value)(s)
	}
}

// megabytes converts bytes to MiB, rounding up.
func megabytes(bytes int64) int64 { return (bytes + 1<<20 - 1) >> 20 }

func percent(part, total int64) int64 {
	if total <= 0 {
		return 0
	}
	return 100 * part / total
}
