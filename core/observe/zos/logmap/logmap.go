// Package logmap calculates which log data sets a recovery on z/OS reads and whether they
// still exist. The archive and cfbackup plugins both use it, so the logs that archive
// retains are the logs that cfbackup verifies. A log position is an RBA, a byte address in
// the log of one member (queue manager), or an LRSN, a timestamp common to all members.
//
// The package compares a member's log inventory (BSDS) with the z/OS catalog of data
// sets, because neither is sufficient alone: MQ does not remove the BSDS entry of a
// deleted archive log (IBM topic q022400_), and an archive log written with CATALOG(NO)
// has no catalog entry.
//
// MQ reports a structure backup by its RBA, but a recovery reads the logs of all members
// from an LRSN. The BSDS relates the two: it has the first and last RBA and LRSN of each
// data set. The "current" backup of a structure is its newest one.
//
// For two positions, a.Before(b) is false if either is unknown or they differ in width (6
// or 8 bytes). So !a.Before(b) means that a is at or after b, or that they cannot be
// compared.
package logmap

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// State says whether log data can be read.
type State uint8

// The values of State.
const (
	Unknown State = iota
	Missing
	Readable
)

// Map is the BSDS of one queue manager combined with its catalog entries. It is not
// safe for concurrent use.
type Map struct {
	Member *zos.Member
	BSDS   *bsds.Report

	entries    map[string]int  // data set name to index in Member.Archives.NonVSAM
	diskUnits  map[string]bool // the units on which archive logs are catalogued despite CATALOG(NO)
	missing    map[string]bool // names that the catalog reported as not found
	readable   *bsds.Report    // the BSDS with only the data sets known to be readable; built on first use
	notMissing *bsds.Report    // the BSDS without the data sets known to be missing; built on first use

	verified *bsds.Report // like readable, but without the data sets that are only assumed to exist

	fromLRSN map[bsds.LRSN]Availability // the backups of most structures start in the same data set
}

// New returns the map of a member whose BSDS was read.
func New(member *zos.Member) *Map {
	m := &Map{Member: member, BSDS: member.BSDS, entries: make(map[string]int, len(member.Archives.NonVSAM)), missing: map[string]bool{}, diskUnits: map[string]bool{}}
	m.fromLRSN = map[bsds.LRSN]Availability{}
	for i := range member.Archives.NonVSAM {
		m.entries[strings.ToUpper(member.Archives.NonVSAM[i].Name)] = i
	}
	for _, name := range member.Archives.Missing {
		m.missing[strings.ToUpper(name)] = true
	}
	for _, logs := range m.BSDS.Archive {
		for i := range logs {
			if logs[i].Catalogued != bsds.No {
				continue
			}
			if entry := m.Entry(logs[i].DataSet); entry != nil && entry.OnTape() == idcams.No {
				m.diskUnits[logs[i].Unit] = true
			}
		}
	}
	return m
}

// Entry returns the catalog entry of an archive log, or nil.
func (m *Map) Entry(dataSet string) *idcams.NonVSAM {
	if i, ok := m.entries[strings.ToUpper(dataSet)]; ok {
		return &m.Member.Archives.NonVSAM[i]
	}
	return nil
}

// ActiveLogState returns the state of an active log. The status STOPPED means that the
// log had an error (IBM topic csqsaw0369).
func ActiveLogState(log *bsds.Log) State {
	if log.Status == bsds.Stopped {
		return Missing
	}
	return Readable
}

// ArchiveLogState returns the state of an archive log according to the catalog, or else the BSDS.
func (m *Map) ArchiveLogState(log *bsds.Log) State {
	switch entry := m.Entry(log.DataSet); {
	case IsRecreated(entry, log):
		return Unknown
	case entry != nil, m.IsUncheckable(log):
		return Readable
	case m.missing[strings.ToUpper(log.DataSet)]:
		return Missing
	}
	return Unknown
}

// IsUncheckable reports whether an archive log was never catalogued. That is IBM's default,
// CATALOG(NO), for tapes: MQ finds them by the volume in the BSDS, so they count as readable.
// An archive log on disk is catalogued even then (CSQJ072E).
func (m *Map) IsUncheckable(log *bsds.Log) bool {
	return log.Catalogued == bsds.No && !m.diskUnits[log.Unit] && m.Entry(log.DataSet) == nil
}

// UncheckableFinding says that a recovery depends on archive logs of the member for which
// [Map.IsUncheckable] is true. The text is the same for every task, so that a report shows it once.
func (m *Map) UncheckableFinding() finding.Finding {
	f := finding.New(finding.CheckSkipped, "%s: archive logs that were written with CATALOG(NO) count as readable, "+
		"because the BSDS lists their volumes; mqhk cannot see whether they still exist", m.Member.Name)
	return f.About(finding.Recovery).
		WithRemedy("Check that your tape management system keeps them for ARCRETN days, or catalog new ones: SET ARCHIVE CATALOG(YES).")
}

// IsInActiveLogs reports whether readable active logs still hold all of an archive log.
func (m *Map) IsInActiveLogs(log *bsds.Log) bool {
	for _, actives := range m.BSDS.Active {
		for i := range actives {
			active := &actives[i]
			if ActiveLogState(active) == Readable && active.Start.Before(active.End) && !log.Start.Before(active.Start) && !active.End.Before(log.End) {
				return true
			}
		}
	}
	return false
}

// IsRecreated reports whether a catalog entry, which may be nil, is newer than the log of
// that name in the BSDS. In that case the name was reused or the data set is a copy.
//
// An offload can be stuck for days, so the time of the log's last record is not enough. The BSDS
// also has the time of the offload, or of the NEWLOG that listed the log (IBM topic q022440_).
func IsRecreated(entry *idcams.NonVSAM, log *bsds.Log) bool {
	const tolerance = 48 * time.Hour // the BSDS has GMT, the catalog local dates
	if entry == nil || log.EndTime.IsZero() {
		return false
	}
	earliest := entry.Creation.Add(-tolerance)
	return earliest.After(log.EndTime) && earliest.After(log.Created)
}

// IsUnwritten reports whether an RBA is beyond the end of the log. The ranges in the BSDS
// cannot show that, because the range of the current active log includes its unused
// space.
func (m *Map) IsUnwritten(rba bsds.RBA) bool {
	return m.Member.Log.Latest.Before(rba) && (!m.BSDS.HighestWritten.Known() || m.BSDS.HighestWritten.Before(rba))
}

// Filter returns the BSDS with only the log data sets for which keep returns true.
// The result shares memory with m.BSDS, and must not be changed.
func (m *Map) Filter(keep func(State, *bsds.Log) bool) *bsds.Report {
	filtered := *m.BSDS
	for copyIndex := range bsds.Copies {
		filtered.Active[copyIndex] = filterLogs(m.BSDS.Active[copyIndex], func(log *bsds.Log) bool { return keep(ActiveLogState(log), log) })
		filtered.Archive[copyIndex] = filterLogs(m.BSDS.Archive[copyIndex], func(log *bsds.Log) bool { return keep(m.ArchiveLogState(log), log) })
	}
	return &filtered
}

// filterLogs copies logs only if it leaves one out, which in a healthy group it does not.
func filterLogs(logs []bsds.Log, keep func(*bsds.Log) bool) []bsds.Log {
	count := 0
	for count < len(logs) && keep(&logs[count]) {
		count++
	}
	kept := slices.Clip(logs[:count])
	for i := count + 1; i < len(logs); i++ {
		if keep(&logs[i]) {
			kept = append(kept, logs[i])
		}
	}
	return kept
}

// Availability says whether a log range can be read. Its Coverage, which locates the
// range in the BSDS, is zero if the range could not be located.
type Availability struct {
	bsds.Coverage
	State  State
	Reason string // empty if State is Readable
	// IsAssumed is set if the range is Readable only with archive logs that mqhk cannot look for; see [Map.IsUncheckable].
	IsAssumed bool
}

func unavailable(state State, format string, args ...any) Availability {
	return Availability{State: state, Reason: fmt.Sprintf(format, args...)}
}

// CheckRange returns the availability of the log between two RBAs. Either copy of a data
// set is sufficient.
func (m *Map) CheckRange(from, to bsds.RBA) Availability {
	a := m.checkCoverage(from, to)
	switch {
	case !a.Range.From.Known(): // the range was not located, and a.Reason says why
	case m.BSDS.Find(to) == bsds.Ahead: // beyond the last log that the BSDS lists
		a.State = Unknown
		a.Reason = "it ends after the last log in the BSDS; run CSQJU004 again"
	case m.IsUnwritten(to):
		a.State = Unknown
		a.Reason = fmt.Sprintf("it ends after the latest RBA of DISPLAY LOG, %s", m.Member.Log.Latest)
	}
	return a
}

// CheckFromRBA returns the availability of the log from an RBA to its end.
func (m *Map) CheckFromRBA(from bsds.RBA) Availability {
	end := m.BSDS.HighestWritten
	if newest, _, ok := m.BSDS.Newest(); ok && (!end.Known() || end.Before(newest.Log.End)) {
		end = newest.Log.End
	}
	if end.Width() == bsds.Width8 {
		from = from.Wide() // converting a BSDS to 8-byte RBAs does not change their values
	}
	switch m.BSDS.Find(from) {
	case bsds.Dropped: // older than all logs in the BSDS
		return unavailable(Missing, "the BSDS begins later")
	case bsds.UnknownLocation, bsds.Ahead:
		return unavailable(Unknown, "RBA %s is not in the BSDS", from)
	}
	if end.Before(from) {
		end = from
	}
	a := m.checkCoverage(from, end)
	if latest := m.Member.Log.Latest; a.State == Readable && latest.Known() && (m.BSDS.Find(latest) == bsds.Ahead || latest.Width() != end.Width()) {
		a.State = Unknown
		a.Reason = fmt.Sprintf("the log extends to %s, but the BSDS listing ends earlier or has RBAs of another width", latest)
	}
	return a
}

// checkCoverage checks that the BSDS lists data sets for the whole range and that the
// catalog shows them as readable.
func (m *Map) checkCoverage(from, to bsds.RBA) Availability {
	cover, ok := m.BSDS.Cover(from, to)
	if !ok {
		return unavailable(Unknown, "the range cannot be compared with the BSDS")
	}
	if len(cover.Gaps) > 0 {
		return Availability{Coverage: cover, State: Missing, Reason: fmt.Sprintf("the BSDS has no log data set for %s to %s", cover.Gaps[0].From, cover.Gaps[0].To)}
	}
	if m.readable == nil {
		m.readable = m.Filter(func(state State, _ *bsds.Log) bool { return state == Readable })
		m.notMissing = m.Filter(func(state State, _ *bsds.Log) bool { return state != Missing })
		m.verified = m.Filter(func(state State, log *bsds.Log) bool { return state == Readable && !m.IsUncheckable(log) })
	}
	// The range is Missing if it has a gap even when the data sets in an unknown state are
	// counted as readable. It is Unknown if it has a gap only without them.
	if rest, _ := m.notMissing.Cover(from, to); len(rest.Gaps) > 0 {
		gap := rest.Gaps[0]
		return Availability{Coverage: cover, State: Missing, Reason: fmt.Sprintf("%s to %s is in %s, which is not catalogued", gap.From, gap.To, m.dataSetsAt(gap.From))}
	}
	if rest, _ := m.readable.Cover(from, to); len(rest.Gaps) > 0 {
		return Availability{Coverage: cover, State: Unknown, Reason: fmt.Sprintf("the catalog does not show whether %s can be read", m.dataSetsAt(rest.Gaps[0].From))}
	}
	rest, _ := m.verified.Cover(from, to)
	return Availability{Coverage: cover, State: Readable, IsAssumed: len(rest.Gaps) > 0}
}

// dataSetsAt lists the data sets that contain an RBA.
func (m *Map) dataSetsAt(rba bsds.RBA) string {
	var names []string
	for _, place := range m.BSDS.Containing(rba) {
		names = append(names, place.Log.DataSet)
	}
	return strings.Join(names, " and ")
}
