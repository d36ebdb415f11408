package errlog

import (
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// series is a log with its rotated files: AMQERR01.LOG to AMQERR03.LOG, or the three
// .json files beside them. When file 01 is full, 02 becomes 03 and 01 becomes 02. Records
// of one series can be ordered by position; records of different series only by time.
//
// The int keys of the maps are file numbers. "Damage" is an unreadable part of a file;
// see [Damage].
type series struct {
	name       fileName         // the parts of the name that all files share; its number is 0
	files      map[int]string   // names of the files that were read
	nonEmpty   map[int]bool     // files that contain at least one record or damage
	unfinished map[int]position // where a file's last record starts, if it is incomplete
	damages    map[int]position // where a file's last damage is, not counting such a record

	// newest tracks the newest record of each kind of message, such as "restart point"
	// or "log full". It is indexed by [Meaning], which enumerates those kinds.
	newest [numMeanings]newestTracker
	// rejected does the same for recovery point messages that were left out of newest,
	// because they do not name the queue manager or do not name exactly one extent.
	rejected [numMeanings]newestTracker

	// notices counts the messages that are reported to the administrator; see [Notice].
	notices map[noticeKey]*noticeTally
	seen    map[uint64]bool // hashes of those messages, to count a duplicate only once

	// These fields record what is known about the date format; see dateorder.go.
	excludedOrders map[string][numDateOrders]bool // by date separator
	lastDate       string                         // the date that learnDateOrder saw last
}

const oldestFileNumber = 3

// fileName is a log file name split around its rotation number: AMQERR02.LOG has the
// prefix AMQERR, the number 2 and the extension .LOG. A file without a rotation number
// has number 0 and forms its own series.
type fileName struct {
	prefix, extension string
	number            int
}

var rotatedName = lazyregexp.New(`^(?i:(.*)0([1-3])(\.(?:log|json)))$`)

func splitName(name string) fileName {
	parts := rotatedName.FindStringSubmatch(strings.ReplaceAll(name, `\`, "/"))
	if parts == nil {
		return fileName{prefix: name}
	}
	number, _ := strconv.Atoi(parts[2]) // the pattern allows only one digit
	return fileName{parts[1], parts[3], number}
}

// withNumber returns the name of another file in the series.
func (n fileName) withNumber(number int) string {
	return n.prefix + "0" + strconv.Itoa(number) + n.extension
}

// seriesFor returns the series of a file, creating it if necessary.
func (c *collector) seriesFor(name fileName) *series {
	name.number = 0
	for _, ser := range c.series {
		if ser.name == name {
			return ser
		}
	}
	ser := &series{
		name: name, files: make(map[int]string), nonEmpty: make(map[int]bool),
		unfinished: make(map[int]position), damages: make(map[int]position),
		notices: make(map[noticeKey]*noticeTally), seen: make(map[uint64]bool), excludedOrders: make(map[string][numDateOrders]bool),
	}
	c.series = append(c.series, ser)
	return ser
}

func (ser *series) newestFileNumber() int {
	for number := range oldestFileNumber + 1 {
		if _, ok := ser.files[number]; ok {
			return number
		}
	}
	return 0
}

// missingFiles returns the names of files that were not read, but must exist because an
// older file does.
func (ser *series) missingFiles() []string {
	if _, unnumbered := ser.files[0]; unnumbered {
		return nil
	}
	var names []string
	oldest := oldestFileNumber
	for ser.files[oldest] == "" {
		oldest--
	}
	for number := 1; number < oldest; number++ {
		if ser.files[number] == "" {
			names = append(names, ser.name.withNumber(number))
		}
	}
	return names
}

// mayHaveDiscarded reports whether rotation may have discarded records: the oldest file
// is in use, or the file has no rotation number.
func (ser *series) mayHaveDiscarded() bool {
	if _, unnumbered := ser.files[0]; unnumbered {
		return true
	}
	return ser.nonEmpty[oldestFileNumber]
}

// position is the position of a record in a series.
type position struct {
	file   int // negated file number, so that larger is newer
	offset int64
}

func (p position) after(q position) bool {
	return p.file > q.file || p.file == q.file && p.offset > q.offset
}

// isDamagedAfter reports whether there is damage after a position. An unfinished record
// at the end of the newest file does not count, because it may still be being written.
func (ser *series) isDamagedAfter(pos position) bool {
	for _, damage := range ser.damages {
		if damage.after(pos) {
			return true
		}
	}
	for number, start := range ser.unfinished {
		if number != ser.newestFileNumber() && start.after(pos) {
			return true
		}
	}
	return false
}
