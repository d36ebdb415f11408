package cfbackup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// candidate is a member that is configured to take backups.
type candidate struct {
	name             string
	problem          string     // why it cannot take backups, or ""
	free             int64      // bytes of free active log space
	freeAfterOffload zos.Number // likewise, once its full active logs have been archived
	isOffloading     bool       // full active logs wait to be archived
	isUnrecognised   bool       // its free space is unknown because of an unrecognised reply
	isDedicated      bool       // it is known to have no applications, so a full log makes only the backup wait
}

func (pl *planner) findCandidates() {
	for _, name := range append([]string{pl.target.Backup}, pl.config.Strings("fallback_queue_managers")...) {
		name = strings.ToUpper(name)
		if _, isListed := pl.candidate(name); name == "" || isListed {
			continue
		}
		c := candidate{name: name, problem: "DISPLAY GROUP does not list it"}
		if m, ok := pl.group.Member(name); ok {
			c.problem = whyNoBackups(m)
			c.free = freeLogSpace(m).Value
			c.freeAfterOffload = freeLogSpaceAfterOffload(*m)
			c.isUnrecognised = m.Status == zos.MemberActive && !freeLogSpace(m).Known && pl.group.Unrecognised.Has(zos.Logs|zos.Archives|zos.BSDS)
			c.isOffloading = m.Log.ToOffload.Value > 0
			c.isDedicated = isDedicated(m)
		}
		pl.members = append(pl.members, c)
	}
}

func (pl *planner) candidate(name string) (candidate, bool) {
	i := slices.IndexFunc(pl.members, func(c candidate) bool { return c.name == name })
	if i < 0 {
		return candidate{}, false
	}
	return pl.members[i], true
}

// isDedicated reports whether no application is connected to a member. That is known only for
// the backup member.
func isDedicated(m *zos.Member) bool { return m.ApplicationsKnown && len(m.Applications) == 0 }

// whyNoBackups returns why a member cannot take backups, or "". Missing data counts as a
// reason, because a backup that fills all active logs would stop the member.
func whyNoBackups(m *zos.Member) string {
	switch reason := whyLogUnusable(m); {
	case reason != "":
		return reason
	case m.DB2Connection == "PENDING":
		return "its Db2 connection is PENDING (Db2 is stopped, or SUSPEND QMGR FACILITY(DB2) is in effect)"
	case m.DB2Connection != db2Active && m.DB2Connection != "": // without Db2, a backup fails harmlessly
		return "its Db2 connection is " + m.DB2Connection
	case !freeLogSpace(m).Known:
		return "its free active log space is unknown"
	case m.Log.IsOffloadBehind() && !isDedicated(m):
		return "its offload is behind, and applications may need the active logs that are left"
	}
	return ""
}

// whyNoArchiveLog returns why ARCHIVE LOG may not be sent to a member, or "". The command gives up
// the rest of the current active log, which only an offload can make usable again.
func whyNoArchiveLog(m *zos.Member) string {
	if reason := whyLogUnusable(m); reason != "" {
		return reason
	}
	if m.Log.IsOffloadBehind() {
		return "its offload is behind, and ARCHIVE LOG would use up another active log"
	}
	return ""
}

// whyLogUnusable returns why neither BACKUP CFSTRUCT nor ARCHIVE LOG may be sent to a
// member, or "".
func whyLogUnusable(m *zos.Member) string {
	switch log := m.Log; {
	case m.Unconfigured:
		return `it is missing from "members"`
	case m.Status != zos.MemberActive:
		return fmt.Sprintf("its status is %s", m.Status)
	case m.CommandServer == zos.No: // if this is unknown, a response to DISPLAY LOG proves that it works
		return "its command server is not responding"
	case !log.Known || !log.ToOffload.Known || !log.Total.Known:
		return "the state of its log is unknown"
	case log.Suspended == zos.Yes:
		return "its log is suspended (SUSPEND QMGR LOG)"
	case freeLogs(m) <= 0:
		return fmt.Sprintf("%d of %d active logs are not archived yet", log.ToOffload.Value, log.Total.Value)
	}
	return ""
}

// freeLogs returns the number of active logs that are neither current nor waiting to be
// archived. IBM does not document whether DISPLAY LOG counts both copies of the log, so
// the total is capped at one copy, and all waiting logs are assumed to belong to it.
func freeLogs(m *zos.Member) int64 {
	total := m.Log.Total.Value
	if m.BSDS != nil && len(m.BSDS.Active[0]) > 0 {
		total = min(total, int64(len(m.BSDS.Active[0])))
	}
	if m.EstimatedLogs.Count != 0 {
		total = m.EstimatedLogs.Count
	}
	return total - 1 - m.Log.ToOffload.Value
}

// freeLogSpace returns the bytes that a member can write before an active log must be
// archived, less half a log as a reserve.
func freeLogSpace(m *zos.Member) zos.Number {
	const maxLogs = 1000
	log := m.Log
	size := activeLogSize(m)
	if !log.Known || !log.ToOffload.Known || len(log.Copies) == 0 || size == 0 || log.Total.Value < 1 || log.Total.Value > maxLogs {
		return zos.Number{}
	}
	var percentFull int64
	for _, c := range log.Copies {
		if !c.Full.Known {
			return zos.Number{}
		}
		percentFull = max(percentFull, c.Full.Value)
	}
	restOfCurrent := max(100-percentFull, 0) * (size / 100)
	return zos.KnownNumber(max(max(freeLogs(m), 0)*size+restOfCurrent-size/2, 0))
}

// freeLogSpaceAfterOffload is like [freeLogSpace], for the time when no active log waits to be archived.
func freeLogSpaceAfterOffload(m zos.Member) zos.Number {
	m.Log.ToOffload.Value = 0
	return freeLogSpace(&m)
}

// maxBytes bounds the sizes that are accepted from MQ, so that sums cannot overflow.
const maxBytes = 1 << 50

// activeLogSize returns the size of a member's smallest active log in bytes, or 0 if it is
// unknown. The BSDS shows no size for unused logs.
func activeLogSize(m *zos.Member) (logSize int64) {
	if m.BSDS == nil {
		return m.EstimatedLogs.Bytes
	}
	for _, active := range m.BSDS.Active[0] {
		if active.Status == bsds.New || active.Start.Zero() && active.End.Zero() {
			continue
		}
		if order, ok := active.Start.Compare(active.End); !ok || order > 0 {
			continue // the range is invalid
		}
		if active.Truncated {
			continue // it was closed before it was full, so its range is less than its size
		}
		if bytes := int64(min(active.End.Value()-active.Start.Value(), maxBytes)) + 1; logSize == 0 || bytes < logSize { //nolint:gosec // bounded
			logSize = bytes
		}
	}
	return logSize
}

// hasLostConnection reports whether a member's connection to an intact structure has failed.
// The status NONE is no obstacle: a member connects when it first uses a structure.
func hasLostConnection(s zos.Structure, member string) bool {
	return s.Status != zos.Failed && s.Status != zos.InRecover &&
		slices.ContainsFunc(s.Connections, func(c zos.StructureConnection) bool { return c.Member == member && c.Status == zos.Failed })
}

const connectivityRemedy = "Restore the link to the coupling facility (D CF), or rebuild the structure in one that the member can reach."

// whyUnreadable returns why a member cannot read all shared message data sets of a
// structure, or "". Its backup would fail with reason 00C50D00.
func (pl *planner) whyUnreadable(s zos.Structure, member string) string {
	for _, d := range pl.dataSets(s) {
		if d.Access != "" && d.Access != "ENABLED" || d.Status == zos.Failed || d.Status == zos.InRecover {
			return fmt.Sprintf("the data set of %s has STATUS(%s) ACCESS(%s)", d.Owner, d.Status, d.Access)
		}
		for _, c := range d.Connections {
			if c.Member == member && c.IsUnusable() {
				return fmt.Sprintf("%s cannot read the data set of %s: STATUS(%s) AVAIL(%s)", member, d.Owner, c.Status, c.Available)
			}
		}
	}
	return ""
}
