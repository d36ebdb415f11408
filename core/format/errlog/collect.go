package errlog

import (
	"cmp"
	"errors"
	"hash/maphash"
	"slices"
)

// maxSeenRecords limits the number of record hashes kept for duplicate detection.
const maxSeenRecords = 1 << 16

// collector accumulates the results from the error logs of one queue manager. It groups
// the files into series. A series is a log together with its rotated copies, such as
// AMQERR01.LOG to AMQERR03.LOG (see series.go).
//
// Files arrive in any order, and a date such as 01/02/2018 may become clear only from
// later records. For each kind of message, a newestTracker therefore keeps the records
// that could be the newest, called candidates. buildMarks chooses among them at the end.
type collector struct {
	queueManager string
	series       []*series
	// for the hashes in isDuplicate
	seed   maphash.Seed
	result Marks

	// inReplay is set while the collector reads the messages of a queue manager start:
	// from the first message about replaying the log until "started" (AMQ8003). Damage
	// or the beginning of another file resets it.
	inReplay bool
}

// noticeKey identifies the messages that are counted as one notice: those with the same
// message ID and subject. The subject is the object or path that the message is about; it
// is empty for message IDs that are not counted per subject.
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
			pos := position{file: -name.number, offset: r.Offset} // negated, because file 01 is the newest
			c.addRecord(file, ser, &candidate{File: file.Name, Record: r, series: ser, pos: pos})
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
	pos := position{file: -number, offset: damage.Offset}
	if damage.Kind == Unfinished { // the file ends inside a record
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

// addRecord adds a record according to the meaning of its message ID. It skips the
// records of other queue managers. In a log that several queue managers share, it also
// skips records that name none.
func (c *collector) addRecord(file File, ser *series, record *candidate) {
	ownership := record.owner(c.queueManager)
	ser.learnDateOrder(record.Record)
	if ownership == ownerOther || ownership == ownerUnknown && file.Shared {
		c.result.SkippedRecords++
		return
	}
	c.result.Records++
	// Other is the meaning of irrelevant messages, which need no tracker. Its slot is
	// used for the newest record of any kind instead.
	ser.newest[Other].addWithoutAlternatives(record)
	entry := catalogueByID[record.ID]
	switch entry.meaning {
	case Other, ObjectRecreated: // not relevant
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
	if entry.subject != nil && len(ser.notices) < maxListed { // beyond this limit, all subjects are counted together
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
	marks.Restart = c.newestMark(RestartPoint)
	marks.Media = c.newestMark(MediaPoint)
	marks.Newest = c.newest(Other) // of any kind; see addRecord
	marks.Created = c.newest(Created)
	marks.Started = c.newest(Started)
	marks.Ended = c.newest(Ended)
	if record := c.newest(LogStatistics); record != nil {
		if counts, found := record.statistics(); found {
			marks.Statistics = &Statistics{Created: counts[0], Reused: counts[1], Deleted: counts[2], Source: *record}
		}
	}
	c.mergeNotices(marks)
	return *marks
}

// mergeNotices combines the notices of all series. MQ may write the same message to each
// series, for example as text and as JSON, so the count is the maximum, not the sum. A
// message about how full a file system is goes to marks.FileSystems instead of
// marks.Notices.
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
			marks.FileSystems = append(marks.FileSystems, FileSystem{Path: key.subject, Percent: percent, Source: newest})
			continue
		}
		marks.Notices = append(marks.Notices, Notice{Meaning: meaning, Newest: newest, Count: counts[key]})
	}
	slices.SortFunc(marks.FileSystems, func(a, b FileSystem) int { return cmp.Compare(a.Path, b.Path) })
	slices.SortFunc(marks.Notices, func(a, b Notice) int {
		return cmp.Or(cmp.Compare(a.Newest.ID, b.Newest.ID), cmp.Compare(a.Newest.Text, b.Newest.Text))
	})
}
