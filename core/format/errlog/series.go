package errlog

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// series is a log with its rotated files: AMQERR01.LOG to AMQERR03.LOG, or the three
// .json files beside them. When file 01 is full, 02 becomes 03 and 01 becomes 02. Records
// of one series can be ordered by position; records of different series only by time.
//
// The int keys of the maps are file numbers. "Damage" is an unreadable part of a file;
// see [Damage].
type series struct {
	name  fileName       // with number 0
	files map[int]string // names by file number
	// files that have at least one record or damage
	nonEmpty   map[int]bool
	unfinished map[int]position // start of a file's unfinished last record
	damages    map[int]position // last damage in each file, other than an unfinished record
	// newest usable records, by [Meaning]
	newest [numMeanings]newestTracker
	// newest recovery point messages that cannot be used
	rejected [numMeanings]newestTracker
	// counts of the messages for the administrator; see [Notice]
	notices        map[noticeKey]*noticeTally
	seen           map[uint64]bool                // hashes of notices, for duplicate detection
	excludedOrders map[string][numDateOrders]bool // orders of day, month and year that were ruled out, by date separator
	// date that learnDateOrder saw last
	lastDate string
}

const oldestFileNumber = 3

// fileName is a log file name split around its rotation number. A file without one has
// number 0 and forms its own series.
type fileName struct {
	prefix, extension string
	number            int
}

var rotatedName = regexp.MustCompile(`^(?i:(.*)0([1-3])(\.(?:log|json)))$`)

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
	for number, end := range ser.unfinished {
		if number != ser.newestFileNumber() && end.after(pos) {
			return true
		}
	}
	return false
}

// maxDateSeparators limits the number of date formats tracked per series.
const maxDateSeparators = 16

// maxZoneOffset is slightly more than the largest time zone offset.
const maxZoneOffset = 15 * time.Hour

// learnDateOrder helps to read dates such as 01/02/2018, whose order of day and month
// depends on the locale. It rules out the orders in which the record's date is invalid or
// contradicts the record's UTC time.
func (ser *series) learnDateOrder(r Record) {
	day, _, _ := strings.Cut(r.Date, " ")
	if r.Date == "" || day == ser.lastDate {
		return
	}
	ser.lastDate = day
	candidates := parseDate(r.Date)
	if candidates == (dateCandidates{}) {
		return
	}
	separator := dateSeparator(r.Date)
	excluded, known := ser.excludedOrders[separator]
	if !known && len(ser.excludedOrders) == maxDateSeparators {
		return
	}
	for order, at := range candidates {
		excluded[order] = excluded[order] || at.IsZero() || r.Clock == UTC && at.Sub(r.Time).Abs() > maxZoneOffset
	}
	ser.excludedOrders[separator] = excluded
}

// dateSeparator returns the text between the first two numbers of a date.
func dateSeparator(date string) string {
	_, gaps, _ := splitDate(date)
	return gaps[1]
}

// resolveLocalDate parses a local date in the orders that the series has not ruled out.
func (ser *series) resolveLocalDate(date string) (time.Time, Clock) {
	candidates := parseDate(date)
	for order, excluded := range ser.excludedOrders[dateSeparator(date)] {
		if excluded {
			candidates[order] = time.Time{}
		}
	}
	at, clock := candidates.unique()
	if clock == NoClock && parseDate(date) != (dateCandidates{}) {
		clock = Ambiguous // every order was ruled out, so the locale must have changed
	}
	return at, clock
}
