package errlog

import (
	"cmp"
	"errors"
	"hash/maphash"
	"slices"
)

// This file builds the result of [Watermarks] from the records of all error logs.
//
//   - A mark is a recovery point that a message reports; see [Mark].
//   - A notice is a message of interest to the administrator; see [Notice].
//   - Damage is an unreadable part of a log; see [Damage].

// maxSeenRecords limits the number of record hashes kept for duplicate detection.
const maxSeenRecords = 1 << 16

// collector accumulates the results from the error logs of one queue manager. It groups
// the files into series: a log together with its rotated copies (see series.go).
type collector struct {
	queueManager string
	series       []*series
	seed         maphash.Seed
	result       Marks

	inReplay bool // inReplay is set while the current file has shown the log replay messages of a start, but not yet the "started" message (AMQ8003) or any damage.
}

// noticeKey identifies the messages that are counted as one notice.
type noticeKey struct{ id, subject string }

// noticeTally counts one notice within a series.
type noticeTally struct {
	count  int
	newest newestTracker
}

func newCollector(manager string) *collector {
	return &collector{queueManager: manager, seed: maphash.MakeSeed()}
}

// readFile adds the records and damage of one file. It returns only read errors.
func (c *collector) readFile(file File) error {
	name := splitName(file.Name)
	ser := c.seriesFor(name)
	ser.files[name.number] = file.Name
	c.inReplay = false
	for r, err := range Scan(file.Log) {
		if err == nil {
			pos := position{-name.number, r.Offset}
			c.addRecord(file, ser, &candidate{FileRecord: FileRecord{file.Name, r}, series: ser, pos: pos})
		} else if err := c.addDamage(file, ser, err); err != nil {
			return err
		}
		ser.nonEmpty[name.number] = true
	}
	return nil
}

// addDamage records err if it is a *Damage, and returns it otherwise.
func (c *collector) addDamage(file File, ser *series, err error) error {
	var damage *Damage
	if !errors.As(err, &damage) {
		return err
	}
	c.inReplay = false
	number := splitName(file.Name).number
	pos := position{-number, damage.Offset}
	if damage.Kind == Unfinished {
		ser.unfinished[number] = pos
	} else {
		ser.damages[number] = pos
	}
	c.result.DamageCount++
	if len(c.result.Damage) < maxListed {
		c.result.Damage = append(c.result.Damage, FileDamage{file.Name, damage})
	}
	return nil
}

func (c *collector) addRecord(file File, ser *series, record *candidate) {
	ownership := record.owner(c.queueManager)
	ser.learnDateOrder(record.Record)
	if ownership == ownerOther || ownership == ownerUnknown && file.Shared {
		c.result.SkippedRecords++
		return
	}
	c.result.Records++
	// The tracker for Other follows the newest record of any kind.
	ser.newest[Other].addWithoutAlternatives(record)
	entry := catalogueByID[record.ID]
	switch entry.meaning {
	case Other:
	case RestartPoint, MediaPoint:
		c.addMark(ser, record, entry.meaning, ownership)
	case Created, Starting, Started, Ended:
		record.afterReplay = entry.meaning == Started && c.inReplay
		c.inReplay = entry.meaning == Starting
		ser.newest[entry.meaning].add(record)
	case LogStatistics:
		ser.newest[entry.meaning].add(record)
	default:
		c.addNotice(ser, record, entry)
	}
}

// addMark records a message that names a recovery point. The message is rejected if it
// does not name the queue manager or does not name exactly one extent.
func (c *collector) addMark(ser *series, record *candidate, meaning Meaning, ownership owner) {
	extent, err := record.Extent()
	if ownership == ownerUnknown {
		err = errors.Join(errors.New(record.ID+" does not name the queue manager"), err)
	}
	if err == nil {
		record.extent = extent
		ser.newest[meaning].add(record)
		return
	}
	ser.rejected[meaning].add(record)
	c.result.RejectedCount++
	if len(c.result.Rejected) < maxListed {
		c.result.Rejected = append(c.result.Rejected, Rejected{record.FileRecord, err})
	}
}

// addNotice counts a message that is reported to the administrator.
func (c *collector) addNotice(ser *series, record *candidate, entry catalogueEntry) {
	if c.isDuplicate(ser, record) {
		return
	}
	key := noticeKey{id: record.ID}
	if entry.subject != nil && len(ser.notices) < maxListed {
		key.subject = entry.subject(record.Record)
	}
	tally := ser.notices[key]
	if tally == nil {
		tally = new(noticeTally)
		ser.notices[key] = tally
	}
	tally.count++
	tally.newest.add(record)
}

// isDuplicate reports whether the series already has this record, and remembers the
// record if not. A record is read twice if the log rotates between the reads of two
// files.
func (c *collector) isDuplicate(ser *series, record *candidate) bool {
	var h maphash.Hash
	h.SetSeed(c.seed)
	for _, part := range []string{record.ID, record.Date, record.Time.String(), record.Process, record.Text} {
		h.WriteString(part)
		h.WriteByte(0)
	}
	sum := h.Sum64()
	if ser.seen[sum] {
		return true
	}
	if len(ser.seen) < maxSeenRecords {
		ser.seen[sum] = true
	}
	return false
}

// buildMarks combines all series into the result.
func (c *collector) buildMarks() Marks {
	// Sort so that ties do not depend on the order in which the files were passed.
	slices.SortFunc(c.series, func(a, b *series) int { return cmp.Compare(a.name.withNumber(0), b.name.withNumber(0)) })
	marks := &c.result
	marks.Complete = len(c.series) > 0
	for _, ser := range c.series {
		marks.MissingFiles = append(marks.MissingFiles, ser.missingFiles()...)
		_, unfinished := ser.unfinished[ser.newestFileNumber()]
		marks.Unfinished = marks.Unfinished || unfinished
		marks.Complete = marks.Complete && !ser.mayHaveDiscarded()
	}
	marks.Restart, marks.Media = c.newestMark(RestartPoint), c.newestMark(MediaPoint)
	marks.Newest = c.newest(Other)
	marks.Created, marks.Started, marks.Ended = c.newest(Created), c.newest(Started), c.newest(Ended)
	if record := c.newest(LogStatistics); record != nil {
		if counts, found := record.statistics(); found {
			marks.Statistics = &Statistics{counts[0], counts[1], counts[2], *record}
		}
	}
	c.mergeNotices(marks)
	return *marks
}

// mergeNotices combines the notices of all series. MQ may write the same message to each
// series, for example as text and as JSON, so the count is the maximum, not the sum.
func (c *collector) mergeNotices(marks *Marks) {
	counts := make(map[noticeKey]int)
	candidates := make(map[noticeKey][]candidate)
	for _, ser := range c.series {
		for key, tally := range ser.notices {
			counts[key] = max(counts[key], tally.count)
			candidates[key] = append(candidates[key], tally.newest.candidates()...)
		}
	}
	for key, list := range candidates {
		newest := newestOf(list).FileRecord
		meaning := newest.Meaning()
		if percent, found := newest.percent(); meaning == FileSystemUse && found {
			marks.FileSystems = append(marks.FileSystems, FileSystem{key.subject, percent, newest})
			continue
		}
		marks.Notices = append(marks.Notices, Notice{meaning, newest, counts[key]})
	}
	slices.SortFunc(marks.FileSystems, func(a, b FileSystem) int { return cmp.Compare(a.Path, b.Path) })
	slices.SortFunc(marks.Notices, func(a, b Notice) int {
		return cmp.Or(cmp.Compare(a.Newest.ID, b.Newest.ID), cmp.Compare(a.Newest.Text, b.Newest.Text))
	})
}
