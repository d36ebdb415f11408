package zossim

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/internal/fsys"
)

const maxCheckpoints = 100

// bsdsContent is the content of a BSDS. One entry describes both copies of a log data
// set.
type bsdsContent struct {
	Member      string
	Active      []activeLog
	Current     int // index in Active of the log that is being written
	Archives    []archiveLog
	Offloads    int    // sequence number of the newest archive log
	HighestRBA  uint64 // the log is durable at least up to this RBA
	Checkpoints []checkpoint
	LRSN        uint64 // the group's LRSN when the BSDS was written

	Restarts []restartRecord `json:",omitempty"` // oldest first
	Utility  uint64          `json:",omitempty"` // the LRSN at which CSQJU003 last ran
}

// logRange is the part of the log that one data set holds: the RBAs from Start up to, but
// not including, End. In the current active log, End and EndLRSN are still 0.
type logRange struct {
	Start, End         uint64
	StartLRSN, EndLRSN uint64
	// Cut is the RBA from which a conditional restart discarded the records, or 0. The log
	// continues at End.
	Cut uint64 `json:",omitempty"`
}

// logNames holds the data set names of both copies of a log. A copy that the BSDS does not
// list has an empty name.
type logNames [bsds.Copies]string

type activeLog struct {
	logRange
	Names     logNames
	Offloaded bool // the content has been copied to an archive log
}

func (a activeLog) used() bool     { return a.StartLRSN != 0 }
func (a activeLog) open() bool     { return a.used() && a.End == 0 }
func (a activeLog) reusable() bool { return !a.used() || a.Offloaded }

type archiveLog struct {
	logRange
	Number int
	Stamp  string // the date and time parts of the data set name; see archiveStamp
	// OffloadLRSN is the time of the offload. It is 0 in an entry from CSQJU003.
	OffloadLRSN uint64 `json:",omitzero"`
	// Names replaces the names that Number and Stamp give. Only CSQJU003 sets it.
	Names logNames `json:",omitzero"`
}

// checkpoint holds the RBA range and the LRSN of a checkpoint record, and the restart RBA
// that it set.
type checkpoint struct{ Start, End, LRSN, Restart uint64 }

// bsdsName returns the data set name of a BSDS. Here and in the following methods,
// copyNumber is 1 or 2.

func (m *member) bsdsName(copyNumber int) string {
	return fmt.Sprintf("MQ.%s.BSDS%02d", m.Name, copyNumber)
}

// defaultActiveNames returns the names that an active log has unless CSQJU003 replaced it.
func (m *member) defaultActiveNames(index int) (names logNames) {
	for c := range names {
		names[c] = fmt.Sprintf("MQ.%s.LOGCOPY%d.DS%02d", m.Name, c+1, index+1)
	}
	return names
}

func (l *memberLog) activeName(copyNumber, index int) string {
	return l.bsds.Active[index].Names[copyNumber-1]
}

func (m *member) archivePrefix(copyNumber int) string {
	return fmt.Sprintf("MQ.%s.ARC%d", m.Name, copyNumber)
}

// archiveName returns the name of an archive log (letter A) or of the BSDS copy written
// with it (letter B).
func (m *member) archiveName(copyNumber int, a archiveLog, letter byte) string {
	prefix := m.archivePrefix(copyNumber)
	if a.Stamp != "" {
		prefix += "." + a.Stamp
	}
	return fmt.Sprintf("%s.%c%07d", prefix, letter, a.Number)
}

func (m *member) archiveNames(a archiveLog) logNames {
	if a.Names != (logNames{}) {
		return a.Names
	}
	return logNames{m.archiveName(1, a, 'A'), m.archiveName(2, a, 'A')}
}

var errNotBSDS = errors.New("it is empty or holds no BSDS of this group")

// readBSDS reads a data set that holds the BSDS of any member.
func (g *Group) readBSDS(dataSet string) (*memberLog, error) {
	content, err := dataSetContent(g.disk, dataSet)
	if err != nil {
		return nil, err
	}
	l := &memberLog{}
	err = json.Unmarshal(content, &l.bsds)
	owner, _, _ := strings.Cut(strings.TrimPrefix(dataSet, "MQ."), ".")
	l.member = g.member(cmp.Or(l.bsds.Member, owner))
	b := &l.bsds
	if err != nil || l.member == nil || b.LRSN == 0 || b.Current < 0 || b.Current >= max(1, len(b.Active)) {
		return nil, fmt.Errorf("data set %s: %w", dataSet, errNotBSDS)
	}
	b.Member = l.Name
	for i := range b.Active {
		if b.Active[i].Names == (logNames{}) {
			b.Active[i].Names = l.defaultActiveNames(i)
		}
	}
	return l, nil
}

// loadBSDS reads the first readable copy of the BSDS. It sets l.bsdsErr if neither copy
// is readable.
func (l *memberLog) loadBSDS() {
	for c := 1; c <= bsds.Copies; c++ {
		if read, err := l.group.readBSDS(l.bsdsName(c)); err == nil && read.member == l.member {
			l.bsds = read.bsds
			l.bsdsErr = nil
			l.EndRBA = max(l.EndRBA, l.bsds.HighestRBA)
			l.DurableRBA = max(l.DurableRBA, l.bsds.HighestRBA)
			return
		}
	}
	l.bsdsErr = fmt.Errorf("neither %s nor %s is readable", l.bsdsName(1), l.bsdsName(2))
}

func (l *memberLog) saveBSDS() error {
	l.bsds.Member = l.Name
	l.bsds.LRSN = l.group.LRSN
	content, err := json.Marshal(&l.bsds)
	for c := 1; c <= bsds.Copies && err == nil; c++ {
		err = fsys.Replace(l.group.disk, dataSetPath(l.bsdsName(c)), content)
	}
	return err
}

// locatedRange is a range of the log with the data sets that should hold it,
// active logs first.
type locatedRange struct {
	logRange
	dataSets []string
}

func (n logNames) listed() []string {
	return slices.DeleteFunc(n[:], func(name string) bool { return name == "" })
}

// ranges returns all ranges that the BSDS lists, oldest first.
func (l *memberLog) ranges() []locatedRange {
	var all []locatedRange
	for _, a := range l.bsds.Active {
		if a.used() {
			all = append(all, locatedRange{a.logRange, a.Names.listed()})
		}
	}
	activeCount := len(all)
	for _, a := range l.bsds.Archives {
		i := slices.IndexFunc(all[:activeCount], func(r locatedRange) bool { return r.Start == a.Start })
		if i < 0 {
			i = len(all)
			all = append(all, locatedRange{logRange: a.logRange})
		}
		all[i].dataSets = append(all[i].dataSets, l.archiveNames(a).listed()...)
	}
	slices.SortFunc(all, func(a, b locatedRange) int { return cmp.Compare(a.Start, b.Start) })
	return all
}

var (
	errNotInBSDS = errors.New("is older than every log data set in the BSDS")
	errBeyondLog = errors.New("is beyond the end of the log")
)

// rangesFromRBA returns the range that contains rba and all later ranges. The last range,
// that of the current active log, has no End yet.
func (l *memberLog) rangesFromRBA(rba uint64) ([]locatedRange, error) {
	if l.bsdsErr != nil {
		return nil, l.bsdsErr
	}
	all := l.ranges()
	i := slices.IndexFunc(all, func(r locatedRange) bool { return r.End == 0 || rba < r.End })
	switch {
	case i < 0:
		return nil, fmt.Errorf("RBA %016X %w", rba, errBeyondLog)
	case rba < all[0].Start:
		return nil, fmt.Errorf("RBA %016X %w", rba, errNotInBSDS)
	}
	return all[i:], nil
}

// rangesFromLRSN returns the ranges that hold all records from lrsn on.
func (l *memberLog) rangesFromLRSN(lrsn uint64) ([]locatedRange, error) {
	if l.bsdsErr != nil {
		return nil, l.bsdsErr
	}
	all := l.ranges()
	i := slices.IndexFunc(all, func(r locatedRange) bool { return r.End == 0 || lrsn <= r.EndLRSN })
	switch {
	case i < 0:
		return nil, fmt.Errorf("LRSN %012X %w", lrsn, errBeyondLog)
	// A first range that starts at RBA 0 is the beginning of the log, so nothing older is
	// missing.
	case all[0].Start != 0 && lrsn < all[0].StartLRSN:
		return nil, fmt.Errorf("LRSN %012X %w", lrsn, errNotInBSDS)
	// CSQJU003 deleted the data set before all[i], or added it without LRSNs.
	case i > 0 && lrsn < all[i].StartLRSN && (all[i-1].End != all[i].Start || all[i-1].EndLRSN == 0):
		return nil, fmt.Errorf("LRSN %012X is in no log data set in the BSDS", lrsn)
	}
	return all[i:], nil
}

// logMap returns the BSDS as the print log map utility (CSQJU004) reports it.
func (l *memberLog) logMap() bsds.Report {
	g := l.group
	report := bsds.Report{
		DataSet: l.bsdsName(1), Version: 2, Member: l.Name, System: g.wallClock(lrsnTime(l.bsds.LRSN)).Time,
		HighestWritten: rbaOf(l.EndRBA), WrittenAt: lrsnTime(max(l.LastLRSN, l.bsds.LRSN)), HighestOffloaded: rbaOf(0),
	}
	if g.Spec.IsGroup() {
		report.Group = g.Spec.Name
		report.Number = l.number()
	}
	for c := range bsds.Copies {
		for _, a := range l.bsds.Active {
			if a.Names[c] == "" {
				continue
			}
			entry := l.logMapEntry(a.Names[c], a.logRange)
			entry.Created = g.wallClock(g.Created).Time
			entry.Status = bsds.NotReusable
			// The log was switched before it was full.
			entry.Truncated = a.End != 0 && a.End-a.Start < uint64(g.Spec.LogSize)
			switch {
			case !a.used():
				entry.Status = bsds.New
			case a.Offloaded:
				entry.Status = bsds.Reusable
			}
			report.Active[c] = append(report.Active[c], entry)
		}
		for _, a := range l.bsds.Archives {
			entry := l.logMapEntry(l.archiveNames(a)[c], a.logRange)
			if entry.DataSet == "" {
				continue
			}
			created := cmp.Or(a.OffloadLRSN, a.EndLRSN, l.bsds.Utility)
			entry.Created = g.wallClock(lrsnTime(created)).Time
			storage := l.archiveStorage(a.Number)
			entry.Volume = storage.volume
			entry.Unit = storage.unit
			entry.Catalogued = bsds.No
			if storage.isCatalogued {
				entry.Catalogued = bsds.Yes
			}
			report.Archive[c] = append(report.Archive[c], entry)
			report.HighestOffloaded = entry.End
		}
	}
	if l.bsds.Utility != 0 {
		report.Utility = g.wallClock(lrsnTime(l.bsds.Utility)).Time
	}
	for _, r := range l.bsds.Restarts {
		report.Restarts = append(report.Restarts, r.report())
	}
	for _, c := range slices.Backward(l.bsds.Checkpoints) {
		report.Checkpoints = append(report.Checkpoints, bsds.Checkpoint{Start: rbaOf(c.Start), End: rbaOf(c.End), At: lrsnTime(c.LRSN)})
	}
	return report
}

// logMapEntry describes one log data set as CSQJU004 does: its end RBA is inclusive, the
// current active log ends at its capacity, and an unused log has zero RBAs.
func (l *memberLog) logMapEntry(dataSet string, r logRange) bsds.Log {
	if r.StartLRSN == 0 { // unused, or added by CSQJU003 without LRSNs
		return bsds.Log{DataSet: dataSet, Start: rbaOf(r.Start), End: rbaOf(max(r.End, 1) - 1)}
	}
	end := cmp.Or(r.End, r.Start+uint64(l.group.Spec.LogSize))
	entry := bsds.Log{DataSet: dataSet, Start: rbaOf(r.Start), End: rbaOf(end - 1), StartTime: lrsnTime(r.StartLRSN)}
	if r.End != 0 {
		entry.EndTime = lrsnTime(r.EndLRSN)
	}
	if l.group.Spec.IsGroup() {
		entry.StartLRSN = lrsnOf(r.StartLRSN)
		if r.End != 0 {
			entry.EndLRSN = lrsnOf(r.EndLRSN)
		}
	}
	return entry
}

func rbaOf(n uint64) bsds.RBA {
	rba, _ := bsds.NewRBA(n, bsds.Width8) // every uint64 fits
	return rba
}

func lrsnOf(n uint64) bsds.LRSN {
	lrsn, _ := bsds.NewLRSN(n&maxLRSN, bsds.Width6) // the mask makes it fit
	return lrsn
}
