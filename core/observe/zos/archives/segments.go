package archives

import (
	"cmp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
)

// memberLog holds the segments and required ranges of one member's log, from the oldest
// byte in its BSDS to the end.
type memberLog struct {
	member *zos.Member
	logMap *logmap.Map // nil if the BSDS was not read
	width  bsds.Width  // of its RBAs

	segments []recovery.Segment
	dataSets []DataSet           // parallel to segments
	maxEnds  []recovery.Position // highest Segment.To up to each index
	ranges   []logRange          // distinct ranges of all log data sets
	oldest   recovery.Position   // first byte of the oldest log data set

	needs        []recovery.RequiredRange
	findings     []finding.Finding
	uncatalogued []bsds.Log
}

func (l *memberLog) addFinding(code finding.Code, format string, args ...any) {
	if f := finding.ForTarget(l.member.Name, code, format, args...); !slices.Contains(l.findings, f) {
		l.findings = append(l.findings, f)
	}
}

// buildSegments lists the archive data sets in log order, with copies adjacent and gaps
// in between. The active logs form one final, current segment, because they are never
// deleted.
//
// A missing or unverified archive is omitted if active logs cover its range: it can be
// neither deleted nor reported as lost.
func (l *memberLog) buildSegments() {
	archives := l.archiveLogs()
	actives := l.activeLogs()
	sorted := make([]*archiveLog, len(archives))
	for i := range archives {
		sorted[i] = &archives[i]
	}
	slices.SortStableFunc(sorted, func(a, b *archiveLog) int {
		return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.copy, b.copy))
	})
	l.segments = make([]recovery.Segment, 0, len(archives)+2)
	l.dataSets = make([]DataSet, 0, len(archives)+2)
	activeCovered := activeSpans(actives)
	covered := readableSpans(sorted, activeCovered)
	l.ranges = logRanges(sorted, actives)
	if len(l.ranges) > 0 {
		l.oldest = l.ranges[0].from
	}
	next := l.oldest // first byte after the segments so far
	for i, p := range sorted {
		if p.from > next {
			l.addGaps(activeCovered, next, p.from-1)
		}
		next = max(next, nextPosition(p.to))
		if p.state == logmap.Missing && p.log.Catalogued != bsds.No {
			l.uncatalogued = append(l.uncatalogued, p.log)
		}
		if p.state == logmap.Readable || hasReadableCopy(sorted, i) || !covered.covers(p.from, p.to) {
			l.addArchive(p)
		}
	}
	l.addActiveLogs(actives, activeCovered, next)
	l.pairCopies()
	l.maxEnds = make([]recovery.Position, len(l.segments))
	var top recovery.Position
	for i := range l.segments {
		top = max(top, l.segments[i].To)
		l.maxEnds[i] = top
	}
}

// hasReadableCopy reports whether the other copy of sorted[i] is readable.
func hasReadableCopy(sorted []*archiveLog, i int) bool {
	p := sorted[i]
	for j := max(i-1, 0); j < len(sorted) && j <= i+1; j++ {
		if q := sorted[j]; j != i && q.from == p.from && q.to == p.to && q.state == logmap.Readable {
			return true
		}
	}
	return false
}

// nextPosition returns p+1, saturating at the maximum.
func nextPosition(p recovery.Position) recovery.Position {
	if p == ^recovery.Position(0) {
		return p
	}
	return p + 1
}

// addGaps adds absent segments for the parts of [from, to] that no active log covers.
func (l *memberLog) addGaps(active spans, from, to recovery.Position) {
	for _, gap := range active.missing(from, to) {
		log := bsds.Log{Start: l.rba(gap.from), End: l.rba(gap.to)}
		l.segments = append(l.segments, recovery.Segment{
			ID: recovery.SegmentID{QueueManager: l.member.Name, Name: "RBA " + log.Start.String() + " to " + log.End.String()}, From: gap.from, To: gap.to, State: recovery.Absent,
		})
		l.dataSets = append(l.dataSets, DataSet{Log: log, Other: -1})
	}
}

// addActiveLogs adds the active logs after the newest archive as the last segment. An
// active log that is STOPPED in every copy is unreadable and leaves a gap.
func (l *memberLog) addActiveLogs(actives []*bsds.Log, active spans, next recovery.Position) {
	if len(actives) == 0 {
		return
	}
	newest := slices.MaxFunc(actives, func(a, b *bsds.Log) int { return cmp.Compare(a.Start.Value(), b.Start.Value()) })
	start, end := position(newest.Start), position(newest.End)
	if next < start {
		before := len(l.segments)
		l.addGaps(active, next, start-1)
		if len(l.segments) > before {
			next = nextPosition(l.segments[len(l.segments)-1].To)
		}
	}
	switch {
	case next > end: // the newest active log is already archived, so the current one is unknown
	case !active.covers(start, end):
		l.addGaps(active, max(next, start), end)
	default:
		l.segments = append(l.segments, recovery.Segment{
			ID: l.segmentID(newest.DataSet), From: next, To: end, State: recovery.Current, Opened: formatStartTime(newest), Bytes: l.bytesWritten(next, end),
		})
		l.dataSets = append(l.dataSets, DataSet{Log: *newest, Other: -1})
	}
}

// bytesWritten returns the number of bytes written in the current range, or 0 if unknown.
func (l *memberLog) bytesWritten(from, to recovery.Position) int64 {
	end := l.logMap.Print.HighestWritten
	if latest := l.member.Log.Latest; end.Before(latest) {
		end = latest
	}
	if end.Width() != l.width || position(end) < from {
		return 0
	}
	return size(from, min(position(end), to))
}

// pairCopies sets DataSet.Other and reports duplicate ranges within a copy.
func (l *memberLog) pairCopies() {
	for i := range l.dataSets {
		if i > 0 && l.dataSets[i].Copy > 0 && l.dataSets[i].Copy == l.dataSets[i-1].Copy && l.segments[i].From == l.segments[i-1].From && l.segments[i].To == l.segments[i-1].To {
			l.addFinding(finding.DuplicateArchiveName, "%s and %s both belong to copy %d and hold the same log range", l.segments[i-1].ID.Name, l.segments[i].ID.Name, l.dataSets[i].Copy)
		}
		for j := i - 1; j <= i+1; j += 2 {
			if j < 0 || j >= len(l.dataSets) || l.dataSets[j].Copy == 0 || l.dataSets[i].Copy == 0 {
				continue
			}
			a, b := &l.segments[i], &l.segments[j]
			if a.From == b.From && a.To == b.To && b.State.Readable() {
				l.dataSets[i].Other = j
			}
		}
	}
}

// firstStartingAt returns the index of the first segment that starts at or after from.
func (l *memberLog) firstStartingAt(from recovery.Position) int {
	return sort.Search(len(l.segments), func(i int) bool { return l.segments[i].From >= from })
}

func (l *memberLog) segmentID(name string) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: l.member.Name, Name: strings.ToUpper(name)}
}

func (l *memberLog) rba(p recovery.Position) bsds.RBA {
	rba, _ := bsds.NewRBA(uint64(p), l.width) // p comes from, or is next to, an RBA of this width
	return rba
}

func position(rba bsds.RBA) recovery.Position { return recovery.Position(rba.Value()) }

func size(from, to recovery.Position) int64 { return int64(min(to-from, 1<<62)) + 1 } //nolint:gosec // bounded

// archiveLog is an archive data set in the BSDS, with all its volumes merged.
type archiveLog struct {
	log      bsds.Log
	copy     int
	from, to recovery.Position
	state    logmap.State
	entry    *idcams.NonVSAM
}

// archiveLogs returns the archive data sets of both copies in BSDS order. The BSDS has
// one entry per volume.
func (l *memberLog) archiveLogs() []archiveLog {
	inventory := l.logMap.Print
	count := len(inventory.Archive[0]) + len(inventory.Archive[1])
	archives := make([]archiveLog, 0, count)
	indexByName := make(map[string]int, count)
	for c := range bsds.Copies {
		for i := range inventory.Archive[c] {
			log := &inventory.Archive[c][i]
			if !l.validateRange(log) {
				continue
			}
			name := strings.ToUpper(log.DataSet)
			index, seen := indexByName[name]
			if seen {
				l.addVolume(&archives[index], log, c+1)
				continue
			}
			indexByName[name] = len(archives)
			p := archiveLog{
				log: *log, copy: c + 1, from: position(log.Start), to: position(log.End), state: l.logMap.Archive(log), entry: l.logMap.Entry(log.DataSet),
			}
			if logmap.Recreated(p.entry, log) {
				l.addFinding(finding.NotChecked, "the catalog shows that %s was created on %s, after the log that "+
					"the BSDS records for it: it may hold a different log", log.DataSet, p.entry.Creation.Format(time.DateOnly))
			}
			archives = append(archives, p)
		}
	}
	return archives
}

// validateRange reports whether a log data set has a valid RBA range, and adds a finding
// if not. All RBAs in a BSDS must have the same width.
func (l *memberLog) validateRange(log *bsds.Log) bool {
	if l.width == 0 {
		l.width = log.Start.Width()
	}
	switch comparison, ok := log.Start.Compare(log.End); {
	case !log.Start.Known() || !log.End.Known():
		l.addFinding(finding.ResponseInvalid, "the BSDS has no RBA range for %s", log.DataSet)
	case !ok || log.Start.Width() != l.width:
		l.addFinding(finding.PositionsNotComparable, "the RBAs of %s in the BSDS have %d bytes, but others have %d", log.DataSet, log.Start.Width(), l.width)
	case comparison > 0:
		l.addFinding(finding.ResponseInvalid, "the RBA range of %s ends before it begins", log.DataSet)
	default:
		return true
	}
	return false
}

// addVolume merges another volume into an archive log. Its range must adjoin or overlap
// the others.
func (l *memberLog) addVolume(p *archiveLog, log *bsds.Log, copyNum int) {
	from, to := position(log.Start), position(log.End)
	if p.copy != copyNum || from > nextPosition(p.to) || nextPosition(to) < p.from {
		l.addFinding(finding.ResponseInvalid, "%s appears twice in the BSDS with ranges that cannot belong to one data set", log.DataSet)
	}
	if from < p.from {
		p.from, p.log.Start, p.log.StartLRSN, p.log.StartTime = from, log.Start, log.StartLRSN, log.StartTime
	}
	if to > p.to {
		p.to, p.log.End, p.log.EndLRSN, p.log.EndTime = to, log.End, log.EndLRSN, log.EndTime
	}
	if log.Volume != "" && !strings.Contains(p.log.Volume, log.Volume) {
		p.log.Volume = strings.TrimPrefix(p.log.Volume+","+log.Volume, ",")
	}
}

// addArchive adds a segment for an archive data set. An archive log is itself the saved
// copy of an active log, so it needs no further copy before deletion.
func (l *memberLog) addArchive(p *archiveLog) {
	s := recovery.Segment{ID: l.segmentID(p.log.DataSet), From: p.from, To: p.to, Opened: formatStartTime(&p.log), Fingerprint: p.fingerprint()}
	set := DataSet{Log: p.log, Copy: p.copy, Other: -1, Entry: p.entry}
	switch p.state {
	case logmap.Readable:
		s.State, s.Bytes = recovery.Saved, size(p.from, p.to)
	case logmap.Missing:
		s.State = recovery.Absent
	}
	if p.entry != nil {
		set.Tape, set.Migrated, set.Expires = p.entry.OnTape(), p.entry.Migrated(), p.entry.Expiration
	}
	l.segments = append(l.segments, s)
	l.dataSets = append(l.dataSets, set)
}

// fingerprint returns the attributes that must be unchanged when the data set is deleted:
// its range, creation time and volumes.
func (p *archiveLog) fingerprint() string {
	const capacity, hexadecimal = 80, 16
	text := make([]byte, 0, capacity)
	text = strconv.AppendUint(text, uint64(p.from), hexadecimal)
	text = append(text, '-')
	text = strconv.AppendUint(text, uint64(p.to), hexadecimal)
	if !p.log.Created.IsZero() {
		text = p.log.Created.AppendFormat(append(text, ' '), "2006-01-02T15:04")
	}
	if p.entry != nil {
		text = p.entry.Creation.AppendFormat(append(text, " catalogued "...), time.DateOnly)
		for _, v := range p.entry.Volumes {
			text = append(append(text, ' '), v.Serial...)
		}
	} else if p.log.Volume != "" {
		text = append(append(text, ' '), p.log.Volume...)
	}
	return string(text)
}

// formatStartTime returns the start time of a log data set, or "" if it is unknown.
func formatStartTime(log *bsds.Log) string {
	if log.StartTime.IsZero() {
		return ""
	}
	return log.StartTime.Format(time.RFC3339)
}

// activeLogs returns the active logs of both copies that have been written to.
func (l *memberLog) activeLogs() []*bsds.Log {
	var actives []*bsds.Log
	for c := range bsds.Copies {
		for i := range l.logMap.Print.Active[c] {
			log := &l.logMap.Print.Active[c][i]
			if log.Status == bsds.New || log.Start.Zero() && log.End.Zero() {
				continue
			}
			if l.validateRange(log) {
				actives = append(actives, log)
			}
		}
	}
	return actives
}
