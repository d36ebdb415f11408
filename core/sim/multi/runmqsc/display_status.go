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

// statusAttributes are the attributes of DISPLAY QMSTATUS, in the order of 9.4.2. The
// release that introduced each is unverified, except for ARCHLOG.
var statusAttributes = []attribute[qmgr.Status]{
	always("QMNAME", func(s qmgr.Status) string { return s.Name }),
	since(9, 2, 0, "TYPE", constant[qmgr.Status]("QMGR")),
	always("STATUS", constant[qmgr.Status]("RUNNING")),
	since(9, 0, 2, "ARCHLOG", func(s qmgr.Status) string { return s.Log.Archived }),
	since(9, 0, 2, "ARCHSZ", ifArchiving(func(s qmgr.Status) int64 { return s.Log.ArchiveSize })),
	since(9, 1, 4, "AUTOCLUS", constant[qmgr.Status]("NONE")),
	always("CHINIT", constant[qmgr.Status]("RUNNING")),
	since(9, 3, 2, "CHKPTCNT", number(func(s qmgr.Status) int64 { return s.Checkpoints })),
	since(9, 3, 2, "CHKPTOPS", number(func(s qmgr.Status) int64 { return s.CheckpointOperations })),
	since(9, 3, 2, "CHKPTSZ", number(func(s qmgr.Status) int64 { return megabytes(s.CheckpointBytes) })),
	always("CMDSERV", constant[qmgr.Status]("RUNNING")),
	always("CONNS", number(func(s qmgr.Status) int64 { return int64(s.Connections + len(systemConnections)) })),
	always("CURRLOG", func(s qmgr.Status) string { return s.CurrLog }),
	since(9, 3, 2, "DATFSSZ", constant[qmgr.Status](sharedFS)),
	since(9, 3, 2, "DATFSUSE", constant[qmgr.Status](sharedFS)),
	since(9, 3, 2, "DATPATH", func(s qmgr.Status) string { return s.DataPath }),
	since(9, 3, 2, "DISKLSN", func(s qmgr.Status) string { return logformat.LSN(s.DiskLSN) }),
	since(9, 4, 0, "GRPLSN", constant[qmgr.Status]("")),
	since(9, 4, 0, "GRPNAME", constant[qmgr.Status]("")),
	since(9, 4, 0, "GRPROLE", constant[qmgr.Status]("NOTCONFIG")),
	since(9, 3, 2, "HOSTNAME", func(s qmgr.Status) string { return s.Host }),
	since(9, 3, 0, "INSTANCE", constant[qmgr.Status]("")),
	since(7, 1, 0, "INSTDESC", constant[qmgr.Status]("")),
	since(7, 1, 0, "INSTNAME", func(s qmgr.Status) string { return s.Installation }),
	since(7, 1, 0, "INSTPATH", func(s qmgr.Status) string { return s.InstallationPath }),
	since(8, 0, 0, "LDAPCONN", constant[qmgr.Status]("INACTIVE")),
	since(9, 3, 2, "LOGEXTSZ", number(func(s qmgr.Status) int64 { return 4 * int64(s.Log.FilePages+2) })),
	since(9, 3, 2, "LOGFSSZ", ifSeparateFS(func(s qmgr.Status) int64 { return megabytes(s.Log.SystemSize) })),
	since(9, 3, 2, "LOGFSUSE", ifSeparateFS(func(s qmgr.Status) int64 { return percent(s.Log.SystemUsed, s.Log.SystemSize) })),
	since(9, 0, 2, "LOGINUSE", number(func(s qmgr.Status) int64 { return int64(s.Log.InUse) })),
	since(7, 0, 1, "LOGPATH", func(s qmgr.Status) string { return s.LogPath }),
	since(9, 3, 2, "LOGPRIM", number(func(s qmgr.Status) int64 { return int64(s.Log.Primary) })),
	since(9, 3, 2, "LOGSEC", number(func(s qmgr.Status) int64 { return int64(s.Log.Secondary) })),
	since(9, 3, 2, "LOGSTRDA", func(s qmgr.Status) string { return formatTime(s.LogStartTime, dateLayout) }),
	since(9, 3, 2, "LOGSTRL", func(s qmgr.Status) string { return logformat.LSN(s.LogStart) }),
	since(9, 3, 2, "LOGSTRTI", func(s qmgr.Status) string { return formatTime(s.LogStartTime, "15:04:05") }),
	since(9, 3, 2, "LOGTYPE", func(s qmgr.Status) string { return string(s.Log.Kind) }),
	since(9, 0, 2, "LOGUTIL", number(func(s qmgr.Status) int64 { return int64(s.Log.Utilised) })),
	always("MEDIALOG", func(s qmgr.Status) string { return s.MediaLog }),
	since(9, 0, 2, "MEDIASZ", ifLinear(func(s qmgr.Status) int64 { return s.Log.MediaSize })),
	since(9, 3, 2, "QMFSSZ", number(func(s qmgr.Status) int64 { return megabytes(s.DataSize) })),
	since(9, 3, 2, "QMFSUSE", number(func(s qmgr.Status) int64 { return percent(s.DataUsed, s.DataSize) })),
	since(9, 4, 0, "QUORUM", constant[qmgr.Status]("")),
	always("RECLOG", func(s qmgr.Status) string { return s.RecLog }),
	since(9, 0, 2, "RECSZ", ifLinear(func(s qmgr.Status) int64 { return s.Log.RestartSize })),
	since(9, 0, 2, "REUSESZ", number(func(s qmgr.Status) int64 { return s.Log.ReuseSize })),
	since(7, 0, 1, "STANDBY", constant[qmgr.Status]("NOPERMIT")),
	since(7, 0, 1, "STARTDA", func(s qmgr.Status) string { return formatTime(s.Started, dateLayout) }),
	since(7, 0, 1, "STARTTI", func(s qmgr.Status) string { return formatTime(s.Started, timeLayout) }),
	since(9, 1, 4, "UNICLUS", constant[qmgr.Status]("")),
}

// displayStatus implements DISPLAY QMSTATUS. Values that do not apply are printed blank,
// as in MEDIALOG( ).
func (p *executor) displayStatus(command mqsc.Command) (string, error) {
	all := availableAt(p.level, statusAttributes)
	known := hasAttribute(all)
	group := make([]string, 0, len(logGroup))
	for _, name := range logGroup {
		if known(name) {
			group = append(group, name)
		}
	}
	syntax := displaySyntax{isAttribute: known, noWhere: true, groups: map[string][]string{"LOG": group}}
	if known("TYPE") {
		syntax.options = []string{"TYPE"}
	}
	q, err := syntax.parse(command)
	if err != nil {
		return "", err
	}
	if kind, at, _ := paramValue(command, "TYPE"); q.options["TYPE"] != "" && kind != "QMGR" {
		return "", &syntaxError{at}
	}
	return p.message("AMQ8705", amqerr.Inserts{}) + q.format(cells(all, p.m.Status()), "QMNAME", "TYPE", "STATUS"), nil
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

func number[T any](value func(T) int64) func(T) string {
	return func(item T) string { return strconv.FormatInt(value(item), 10) }
}

// ifLinear is like number, but blank unless the log is linear.
func ifLinear(value func(qmgr.Status) int64) func(qmgr.Status) string {
	return func(s qmgr.Status) string {
		if s.Log.Kind != extents.Linear {
			return ""
		}
		return number(value)(s)
	}
}

// ifArchiving is like number, but blank unless LogManagement=Archive.
func ifArchiving(value func(qmgr.Status) int64) func(qmgr.Status) string {
	return func(s qmgr.Status) string {
		if s.Log.Management != extents.Archive {
			return ""
		}
		return number(value)(s)
	}
}

// sharedFS is shown for a file system that is the same as the queue manager's
// (MQFS_SHARED, unverified). Queue data always shares it.
const sharedFS = "SHARED"

// ifSeparateFS is like number, but yields sharedFS unless the log has its own file
// system.
func ifSeparateFS(value func(qmgr.Status) int64) func(qmgr.Status) string {
	return func(s qmgr.Status) string {
		if s.Log.SystemSize == 0 {
			return sharedFS
		}
		return number(value)(s)
	}
}

func megabytes(bytes int64) int64 { return (bytes + 1<<20 - 1) >> 20 }

func percent(part, total int64) int64 {
	if total <= 0 {
		return 0
	}
	return 100 * part / total
}
