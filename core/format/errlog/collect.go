package errlog

import (
	"cmp"
	"errors"
	"hash/maphash"
	"slices"
)

// maxSeenRecords limits the number of record hashes kept for duplicate detection.
const maxSeenRecords = 1 << 16

// collector accumulates the results from the error logs of one queue manager.
type collector struct {
	manager string
	series  []*series
	seed    maphash.Seed
	result  Marks

	starting bool // the current file has shown a log replay and no AMQ8003 or damage since
}

// noticeKey identifies the messages that are counted as one notice.
type noticeKey struct{ id, subject string }

// noticeTally counts one notice within a series.
type noticeTally struct {
	count  int
	newest newestTracker
}

func newCollector(manager string) *collector {
	return &collector{manager: manager, seed: maphash.MakeSeed()}
}

func (c *collector) readFile(file File) error {
	name := splitName(file.Name)
	ser := c.seriesFor(name)
	ser.files[name.number] = file.Name
	c.starting = false
	for r, err := range Scan(file.Log) {
		if err == nil {
			at := position{-name.number, r.Offset}
			c.addRecord(file, ser, &candidate{FileRecord: FileRecord{file.Name, r}, series: ser, pos: at})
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
	c.starting = false
	number := splitName(file.Name).number
	at := position{-number, damage.Offset}
	if damage.Kind == Unfinished {
		ser.unfinished[number] = at
	} else {
		ser.damages[number] = at
	}
	c.result.Damages++
	if len(c.result.Damage) < maxListed {
		c.result.Damage = append(c.result.Damage, FileDamage{file.Name, damage})
	}
	return nil
}

func (c *collector) addRecord(file File, ser *series, s *candidate) {
	ownership := s.owner(c.manager)
	ser.learnDateOrder(s.Record)
	if ownership == ownerOther || ownership == ownerUnknown && file.Shared {
		c.result.Foreign++
		return
	}
	c.result.Records++
	ser.newest[Other].addSimple(s)
	m := catalogueByID[s.ID]
	switch m.meaning {
	case Other:
	case RestartPoint, MediaPoint:
		c.addMark(ser, s, m.meaning, ownership)
	case Created, Starting, Started, Ended:
		s.afterReplay = m.meaning == Started && c.starting
		c.starting = m.meaning == Starting
		ser.newest[m.meaning].add(s)
	case LogStatistics:
		ser.newest[m.meaning].add(s)
	default:
		c.addNotice(ser, s, m)
	}
}

// addMark records a message that names a recovery point.
func (c *collector) addMark(ser *series, s *candidate, meaning Meaning, ownership owner) {
	extent, err := s.Extent()
	if ownership == ownerUnknown {
		err = errors.Join(errors.New(s.ID+" does not name the queue manager"), err)
	}
	if err == nil {
		s.extent = extent
		ser.newest[meaning].add(s)
		return
	}
	ser.rejected[meaning].add(s)
	c.result.Rejects++
	if len(c.result.Rejected) < maxListed {
		c.result.Rejected = append(c.result.Rejected, Rejected{s.FileRecord, err})
	}
}

// addNotice counts a message that is reported to the administrator.
func (c *collector) addNotice(ser *series, s *candidate, m catalogueEntry) {
	if c.isDuplicate(ser, s) {
		return
	}
	key := noticeKey{id: s.ID}
	if m.subject != nil && len(ser.notices) < maxListed {
		key.subject = m.subject(s.Record)
	}
	n := ser.notices[key]
	if n == nil {
		n = new(noticeTally)
		ser.notices[key] = n
	}
	n.count++
	n.newest.add(s)
}

// isDuplicate reports whether the series already had this record, which happens if the
// log rotates between reading two files.
func (c *collector) isDuplicate(ser *series, s *candidate) bool {
	var h maphash.Hash
	h.SetSeed(c.seed)
	for _, part := range []string{s.ID, s.Date, s.Time.String(), s.Process, s.Text} {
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

// marks builds the result.
func (c *collector) marks() Marks {
	// Sort so that ties do not depend on the order in which the files were passed.
	slices.SortFunc(c.series, func(a, b *series) int { return cmp.Compare(a.name.withNumber(0), b.name.withNumber(0)) })
	m := &c.result
	m.Complete = len(c.series) > 0
	for _, ser := range c.series {
		m.Gaps = append(m.Gaps, ser.gaps()...)
		_, unfinished := ser.unfinished[ser.newestFileNumber()]
		m.Unfinished = m.Unfinished || unfinished
		m.Complete = m.Complete && !ser.mayHaveDiscarded()
	}
	m.Restart, m.Media = c.newestMark(RestartPoint), c.newestMark(MediaPoint)
	m.Newest = c.newest(Other)
	m.Created, m.Started, m.Ended = c.newest(Created), c.newest(Started), c.newest(Ended)
	if s := c.newest(LogStatistics); s != nil {
		if n, found := s.statistics(); found {
			m.Statistics = &Statistics{n[0], n[1], n[2], *s}
		}
	}
	c.mergeNotices(m)
	return *m
}

// mergeNotices combines the notices of all series. The same message appears once in each
// series, so the count is the maximum, not the sum.
func (c *collector) mergeNotices(m *Marks) {
	counts := make(map[noticeKey]int)
	candidates := make(map[noticeKey][]candidate)
	for _, ser := range c.series {
		for key, n := range ser.notices {
			counts[key] = max(counts[key], n.count)
			candidates[key] = append(candidates[key], n.newest.candidates()...)
		}
	}
	for key, list := range candidates {
		newest := newestOf(list).FileRecord
		meaning := newest.Meaning()
		if percent, found := newest.percent(); meaning == FileSystemUse && found {
			m.FileSystems = append(m.FileSystems, FileSystem{key.subject, percent, newest})
			continue
		}
		m.Notices = append(m.Notices, Notice{meaning, newest, counts[key]})
	}
	slices.SortFunc(m.FileSystems, func(a, b FileSystem) int { return cmp.Compare(a.Path, b.Path) })
	slices.SortFunc(m.Notices, func(a, b Notice) int {
		return cmp.Or(cmp.Compare(a.Newest.ID, b.Newest.ID), cmp.Compare(a.Newest.Text, b.Newest.Text))
	})
}
