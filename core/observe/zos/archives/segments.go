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
	logMap *logmap.Map // the BSDS combined with the z/OS catalog; nil if the BSDS was not read
	width  bsds.Width  // size of the RBAs in the BSDS: 6 or 8 bytes

	segments []recovery.Segment
	dataSets []DataSet           // dataSets[i] describes segments[i]
	maxEnds  []recovery.Position // maxEnds[i] is the highest To in segments[:i+1], for binary search
	ranges   []logRange          // distinct ranges of all log data sets
	oldest   recovery.Position   // first byte of the oldest log data set

	required     []recovery.RequiredRange
	needs        []recovery.RequiredRange // see Log.Needs
	findings     []finding.Finding
	uncatalogued []bsds.Log // archive logs that are in the BSDS but missing from the catalog
}

func (l *memberLog) addFinding(code finding.Code, format string, args ...any) {
	l.report(finding.New(code, format, args...))
}

// report is like addFinding, for a finding that has its own remedy.
func (l *memberLog) report(f finding.Finding) {
	f = f.For(l.member.Name).About(l.member.Name)
	if !slices.Contains(l.findings, f) {
		l.findings = append(l.findings, f)
	}
}

// reportUnknownNeed keeps the member's whole log, because the site has not said how much of it is
// needed. That is no alarm while the member is stopped, because its log does not grow.
func (l *memberLog) reportUnknownNeed(f finding.Finding) {
	if l.member.Status.Down() {
		f.Severity = finding.Info
	}
	l.report(f)
}

// buildSegments fills l.segments with the archive data sets in log order. The two copies
// of a range are adjacent, and each gap is an Absent segment. The active logs form one
// final, current segment, because they are never deleted.
//
// An archive that is missing, or whose state is unknown, is left out if it has no
// readable other copy but other readable logs, usually the active ones, hold its range.
// There is nothing to delete, and no data is lost.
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
	readableActive := activeSpans(actives)
	readable := readableSpans(sorted, readableActive)
	l.ranges = logRanges(sorted, actives)
	if len(l.ranges) > 0 {
		l.oldest = l.ranges[0].from
	}
	next := l.oldest // first byte after the segments so far
	for i, archive := range sorted {
		if archive.from > next {
			l.addGaps(readableActive, next, archive.from-1)
		}
		next = max(next, nextPosition(archive.to))
		if archive.state == logmap.Missing {
			l.uncatalogued = append(l.uncatalogued, *archive.log)
		}
		if archive.state == logmap.Readable || hasReadableCopy(sorted, i) || !readable.covers(archive.from, archive.to) {
			l.addArchive(archive)
		}
	}
	l.addActiveLogs(actives, readableActive, next)
	l.pairCopies()
	l.maxEnds = make([]recovery.Position, len(l.segments))
	var maxEnd recovery.Position
	for i := range l.segments {
		maxEnd = max(maxEnd, l.segments[i].To)
		l.maxEnds[i] = maxEnd
	}
}

// noOtherCopy is the DataSet.OtherCopy of a data set that has no readable other copy.
const noOtherCopy = -1

// hasReadableCopy reports whether the other copy of sorted[i] is readable.
func hasReadableCopy(sorted []*archiveLog, i int) bool {
	archive := sorted[i]
	for j := max(i-1, 0); j < len(sorted) && j <= i+1; j++ {
		if other := sorted[j]; j != i && other.from == archive.from && other.to == archive.to && other.state == logmap.Readable {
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
		log := &bsds.Log{Start: l.rba(gap.from), End: l.rba(gap.to)}
		l.segments = append(l.segments, recovery.Segment{
			ID: recovery.SegmentID{QueueManager: l.member.Name, Name: "RBA " + log.Start.String() + " to " + log.End.String()}, From: gap.from, To: gap.to, State: recovery.Absent,
		})
		l.dataSets = append(l.dataSets, DataSet{Log: log, OtherCopy: noOtherCopy})
	}
}

// addActiveLogs adds the active logs after the newest archive as the last segment.
// readable holds the ranges of the readable active logs, and next is the first position
// after the existing segments. An active log that is STOPPED in every copy is unreadable
// and leaves a gap.
func (l *memberLog) addActiveLogs(actives []*bsds.Log, readable spans, next recovery.Position) {
	if len(actives) == 0 {
		return
	}
	newest := slices.MaxFunc(actives, func(a, b *bsds.Log) int { return cmp.Compare(a.Start.Value(), b.Start.Value()) })
	start, end := position(newest.Start), position(newest.End)
	if next < start {
		before := len(l.segments)
		l.addGaps(readable, next, start-1)
		if len(l.segments) > before {
			next = nextPosition(l.segments[len(l.segments)-1].To)
		}
	}
	switch {
	case next > end: // the newest active log is already archived, so the current one is unknown
	case !readable.covers(start, end):
		l.addGaps(readable, max(next, start), end)
	default:
		l.segments = append(l.segments, recovery.Segment{
			ID: l.segmentID(newest.DataSet), From: next, To: end, State: recovery.Current, Opened: formatStartTime(newest), Bytes: l.bytesWritten(next, end),
		})
		l.dataSets = append(l.dataSets, DataSet{Log: newest, OtherCopy: noOtherCopy})
	}
}

// bytesWritten returns the number of bytes written so far in [from, to], the range of the
// current segment, or 0 if that is unknown.
func (l *memberLog) bytesWritten(from, to recovery.Position) int64 {
	end := l.logMap.BSDS.HighestWritten
	if latest := l.member.Log.Latest; end.Before(latest) {
		end = latest
	}
	if end.Width() != l.width || position(end) < from {
		return 0
	}
	return rangeSize(from, min(position(end), to))
}

// pairCopies links each data set to its readable other copy (DataSet.OtherCopy). It adds
// a finding if two data sets with the same range are both copy 1 or both copy 2.
func (l *memberLog) pairCopies() {
	for i := range l.dataSets {
		sameRangeAsPrevious := i > 0 && l.segments[i].From == l.segments[i-1].From && l.segments[i].To == l.segments[i-1].To
		if sameRangeAsPrevious && l.dataSets[i].Copy > 0 && l.dataSets[i].Copy == l.dataSets[i-1].Copy {
			l.addFinding(finding.DuplicateSegmentName, "%s and %s both belong to copy %d and contain the same log range",
				l.segments[i-1].ID.Name, l.segments[i].ID.Name, l.dataSets[i].Copy)
		}
		// The other copy is the previous or the next segment. Gaps and the active logs, whose
		// Copy is 0, have none.
		for _, j := range [...]int{i - 1, i + 1} {
			if j < 0 || j >= len(l.dataSets) || l.dataSets[j].Copy == 0 || l.dataSets[i].Copy == 0 {
				continue
			}
			a, b := &l.segments[i], &l.segments[j]
			if a.From == b.From && a.To == b.To && b.State.Readable() {
				l.dataSets[i].OtherCopy = j
			}
		}
	}
}

// firstStartingAtOrAfter returns the index of the first segment that starts at or after
// from.
func (l *memberLog) firstStartingAtOrAfter(from recovery.Position) int {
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

// rangeSize returns the number of bytes in [from, to].
func rangeSize(from, to recovery.Position) int64 { return int64(min(to-from, 1<<62)) + 1 } //nolint:gosec // min prevents overflow

// archiveLog is an archive data set in the BSDS. A data set can span several volumes
// (tapes or disks), and the BSDS has an entry for each; archiveLog combines them.
type archiveLog struct {
	log          *bsds.Log
	copy         int // 1 or 2
	from, to     recovery.Position
	state        logmap.State
	catalogEntry *idcams.NonVSAM // its entry in the z/OS catalog; nil if there is none
}

// archiveLogs returns the archive data sets of both copies in BSDS order.
func (l *memberLog) archiveLogs() []archiveLog {
	inventory := l.logMap.BSDS
	count := len(inventory.Archive[0]) + len(inventory.Archive[1])
	archives := make([]archiveLog, 0, count)
	indexByName := make(map[string]int, count)
	for copyIndex := range bsds.Copies {
		for i := range inventory.Archive[copyIndex] {
			log := &inventory.Archive[copyIndex][i]
			if !l.validateRange(log) {
				continue
			}
			name := strings.ToUpper(log.DataSet)
			index, seen := indexByName[name]
			if seen {
				l.addVolume(&archives[index], log, copyIndex+1)
				continue
			}
			indexByName[name] = len(archives)
			archive := archiveLog{
				log: log, copy: copyIndex + 1, from: position(log.Start), to: position(log.End), state: l.logMap.ArchiveLogState(log), catalogEntry: l.logMap.Entry(log.DataSet),
			}
			if logmap.IsRecreated(archive.catalogEntry, log) {
				l.addFinding(finding.NotChecked, "the catalog shows that %s was created on %s, after the log that "+
					"the BSDS records for it: it may contain a different log", log.DataSet, archive.catalogEntry.Creation.Format(time.DateOnly))
			}
			archives = append(archives, archive)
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
		l.addFinding(finding.RecoveryPointInvalid, "the RBAs of %s in the BSDS have %d bytes, but others have %d", log.DataSet, log.Start.Width(), l.width)
	case comparison > 0:
		l.addFinding(finding.ResponseInvalid, "the RBA range of %s ends before it begins", log.DataSet)
	default:
		return true
	}
	return false
}

// addVolume merges the BSDS entry of another volume into an archive log. The volume's
// range must adjoin or overlap the range of the volumes merged so far.
func (l *memberLog) addVolume(archive *archiveLog, log *bsds.Log, copyNum int) {
	from, to := position(log.Start), position(log.End)
	if archive.copy != copyNum || from > nextPosition(archive.to) || nextPosition(to) < archive.from {
		l.addFinding(finding.ResponseInvalid, "%s appears twice in the BSDS with ranges that cannot belong to one data set", log.DataSet)
	}
	merged := *archive.log // the BSDS keeps its own entry
	if from < archive.from {
		archive.from = from
		merged.Start = log.Start
		merged.StartLRSN = log.StartLRSN
		merged.StartTime = log.StartTime
	}
	if to > archive.to {
		archive.to = to
		merged.End = log.End
		merged.EndLRSN = log.EndLRSN
		merged.EndTime = log.EndTime
	}
	if log.Volume != "" && !strings.Contains(merged.Volume, log.Volume) {
		merged.Volume = strings.TrimPrefix(merged.Volume+","+log.Volume, ",")
	}
	archive.log = &merged
}

// addArchive adds a segment for an archive data set. An archive log is itself the saved
// copy of an active log, so it needs no further copy before deletion.
func (l *memberLog) addArchive(archive *archiveLog) {
	s := recovery.Segment{
		ID:          l.segmentID(archive.log.DataSet),
		From:        archive.from,
		To:          archive.to,
		Opened:      formatStartTime(archive.log),
		Fingerprint: archive.fingerprint(),
	}
	dataSet := DataSet{Log: archive.log, Copy: archive.copy, OtherCopy: noOtherCopy, Entry: archive.catalogEntry}
	switch archive.state {
	case logmap.Readable:
		s.State = recovery.Saved
		s.Bytes = rangeSize(archive.from, archive.to)
	case logmap.Missing:
		s.State = recovery.Absent
	}
	if archive.catalogEntry != nil {
		dataSet.Tape = archive.catalogEntry.OnTape()
		dataSet.Migrated = archive.catalogEntry.Migrated()
		s.Migrated = dataSet.Migrated && s.State != recovery.Absent
		dataSet.Expires = archive.catalogEntry.Expiration
	}
	l.segments = append(l.segments, s)
	l.dataSets = append(l.dataSets, dataSet)
}

// fingerprint returns the attributes that must be unchanged when the data set is deleted:
// its range, creation time and volumes.
func (l *archiveLog) fingerprint() string {
	const capacity, hexadecimal = 80, 16
	text := make([]byte, 0, capacity)
	text = strconv.AppendUint(text, uint64(l.from), hexadecimal)
	text = append(text, '-')
	text = strconv.AppendUint(text, uint64(l.to), hexadecimal)
	if !l.log.Created.IsZero() {
		text = l.log.Created.AppendFormat(append(text, ' '), "2006-01-02T15:04")
	}
	if l.catalogEntry != nil {
		text = appendCatalogFingerprint(text, l.catalogEntry)
	} else if l.log.Volume != "" {
		text = append(append(text, ' '), l.log.Volume...)
	}
	return string(text)
}

func appendCatalogFingerprint(text []byte, entry *idcams.NonVSAM) []byte {
	text = entry.Creation.AppendFormat(append(text, " catalogued "...), time.DateOnly)
	for _, v := range entry.Volumes {
		text = append(append(text, ' '), v.Serial...)
	}
	return text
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
	for copyIndex := range bsds.Copies {
		for i := range l.logMap.BSDS.Active[copyIndex] {
			log := &l.logMap.BSDS.Active[copyIndex][i]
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
