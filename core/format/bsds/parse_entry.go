package bsds

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// pendingEntry is a log entry that is being parsed. Depending on the release, an entry
// takes one or several lines: RBAs first, then times and LRSNs in either order, with
// attributes beside any of them. Values are therefore recognized by their format.
//
// For example:
//
//	START RBA/LRSN/TIME   END RBA/LRSN/TIME     DATE     LTIME
//	00000003C000          000000048FFF          2026.028 08:02
//	E4B190000000          E4B1A0000000                   DSN=QMA2.ARCLOG1.A0000006
//	2026.028 06:00:10.0   2026.028 07:01:19.4            VOL=ARC001 CATALOGUED=YES
//
// This entry has four log positions, called addresses here: the start and end [RBA] (byte
// address) and the start and end [LRSN] (timestamp). The LRSNs are optional, and look
// just like RBAs. The entry also has a start and end time, a creation time (DATE and
// LTIME), a name (DSN) and attributes. A value is "labelled" if it is printed as
// NAME=value. testdata has a sample of each layout.
type pendingEntry struct {
	log          Log
	addresses    [allAddresses]string // indexed by startRBAIndex and the following constants
	addressCount int                  // number of addresses read so far
	hasName      bool                 // the data set name has been read
	// addressesBeforeName is the number of addresses that preceded the data set name, and
	// nameLine is the number of the line that has the name.
	addressesBeforeName int
	nameLine            int
	shifted             bool        // the entry's RBAs were first mistaken for the LRSNs of the previous entry; see split
	times               []time.Time // start and end time, as far as they have been read
	pendingDate         string      // a date whose time has not been read yet
	// beforeLRSNs holds log.Created and len(times) as they were before the third address,
	// so that split can tell which values came after it.
	beforeLRSNs struct {
		created   time.Time
		timeCount int
	}
}

// Indexes in pendingEntry.addresses, in the order in which the addresses are printed.
const (
	startRBAIndex = iota
	endRBAIndex
	startLRSNIndex
	endLRSNIndex
)

// The number of addresses in a complete entry.
const (
	rbasOnly     = 2 // without LRSNs
	allAddresses = 4 // with LRSNs
)

var (
	// prosePattern matches a line of only words, which is a remark on the table.
	prosePattern = lazyregexp.New(`^[* ]*[A-Z]{2,}([ ,:.]+[A-Z]+)+[* .]*$`)
	// emptyTableLine matches a line such as "NONE" or "NO ARCHIVE DATA SETS DEFINED".
	emptyTableLine = lazyregexp.New(`^[* ]*(NONE|EMPTY|(THERE ARE )?NO [A-Z ]+)[* .]*$`)
	// spacedEquals and negatedKeyword match values that contain blanks, such as "DSN = A"
	// and "NOT REUSABLE". parseLogLine joins them into one word.
	spacedEquals   = lazyregexp.New(`\s*=\s*`)
	negatedKeyword = lazyregexp.New(`\bNOT[ -](REUSABLE|CATALOGU?ED)\b`)
)

// bareLabels may precede their value without an equals sign, as in "STATUS REUSABLE".
var bareLabels = map[string]bool{"STARTRBA": true, "ENDRBA": true, "STARTLRSN": true, "STRTLRSN": true, "ENDLRSN": true, "STATUS": true}

// addressIndex maps a label to an index in pendingEntry.addresses.
var addressIndex = map[string]int{
	"STARTRBA": startRBAIndex, "ENDRBA": endRBAIndex,
	"STARTLRSN": startLRSNIndex, "STRTLRSN": startLRSNIndex, "ENDLRSN": endLRSNIndex,
}

// parseLogLine parses a line of a log table: the column headings, a remark or a part of
// an entry.
func (p *parser) parseLogLine(text string) error {
	hasEquals := strings.Contains(text, "=")
	if !hasEquals && strings.HasPrefix(text, "START") && columnHeading.MatchString(text) {
		p.mayHaveLRSNs = strings.Contains(text, "LRSN")
		return nil
	}
	// Db2's print log map utility, DSNJU004, prints these words in place of the RBAs of
	// an unused active log.
	if rest, unused := strings.CutPrefix(text, "EMPTY DATA SET"); unused && hasEquals {
		if err := p.flushEntry(); err != nil {
			return err
		}
		p.ensureEntry().log.Status = New
		text = rest
	}
	if hasEquals && (strings.Contains(text, " =") || strings.Contains(text, "= ")) {
		text = spacedEquals.ReplaceAllString(text, "=")
	}
	if strings.Contains(text, "NOT") {
		text = negatedKeyword.ReplaceAllString(text, "NOT$1")
	}
	p.words = wordSeparators.appendFields(text, p.words[:0])
	words := p.words
	// A line of plain words, without values, ends the table.
	if !hasEquals && !digits.matchesAny(text) && !slices.ContainsFunc(words, isKeyword) {
		switch {
		case emptyTableLine.MatchString(text):
			err := p.startSection(sectionOther)
			if len(*p.logs) > 0 { // the table is not empty, so this may be part of "EMPTY DATA SET"
				p.proseLine = p.lineNumber
			}
			return err
		case prosePattern.MatchString(text):
			err := p.startSection(sectionOther)
			p.proseLine = p.lineNumber
			return err
		}
	}
	return p.parseWords(words, hasEquals && (strings.Contains(text, "DSN=") || strings.Contains(text, "DSNAME=")))
}

// parseWords parses the words of a line in a log table. lineHasName tells whether the
// line contains a data set name.
func (p *parser) parseWords(words []string, lineHasName bool) error {
	label := ""
	for _, word := range words {
		word = strings.Trim(word, "/") // separates the RBA, time and LRSN of a column
		name, value, found := strings.Cut(word, "=")
		switch {
		case found:
			label = name
			word = value
		case word != "" && !digits[word[0]] && bareLabels[word]:
			label = word
			continue
		}
		if err := p.parseWord(label, word, lineHasName); err != nil {
			return err
		}
		label = ""
	}
	return nil
}

func isKeyword(word string) bool { return bareLabels[word] || keywordSetters[word] != nil }

// parseWord parses one value. label is empty if the value has none.
func (p *parser) parseWord(label, value string, lineHasName bool) error {
	switch {
	case label != "":
		if index, ok := addressIndex[label]; ok {
			return p.addLabelledAddress(index, value)
		}
		return p.parseAttribute(label, value)
	case isAddress(value):
		return p.addAddress(value, lineHasName)
	case isPlaceholder(value):
		return nil
	case p.entry == nil:
		return p.errorAtLine(strconv.Quote(value) + " is outside a log entry")
	case isDate(value):
		p.entry.addDate(value)
		return nil
	case isTime(value):
		p.entry.addTime(value)
		return nil
	}
	if set := keywordSetters[value]; set != nil {
		set(&p.entry.log)
		return nil
	}
	return p.errorAtLine("unexpected " + strconv.Quote(value) + " in a log entry")
}

// addLabelledAddress stores a labelled address. A second STARTRBA starts the next entry.
func (p *parser) addLabelledAddress(index int, value string) error {
	if isPlaceholder(value) {
		return nil
	}
	if !isAddress(value) {
		return p.errorAtLine(strconv.Quote(value) + " is not a valid RBA or LRSN")
	}
	if index == startRBAIndex && p.entry != nil && p.entry.addresses[startRBAIndex] != "" {
		if err := p.flushEntry(); err != nil {
			return err
		}
	}
	e := p.ensureEntry()
	if e.addresses[index] != "" {
		return p.errorAtLine("duplicate RBA or LRSN in one entry")
	}
	e.addresses[index] = value
	e.addressCount++
	return nil
}

// addAddress stores an unlabelled address. The address starts a new entry if the current
// entry has all the addresses that it can have, or if the line has a data set name and
// the current entry already got its name from an earlier line.
func (p *parser) addAddress(value string, lineHasName bool) error {
	if e := p.entry; e != nil && (e.addressCount == allAddresses || e.addressCount == rbasOnly && !p.mayHaveLRSNs || lineHasName && e.hasName && e.nameLine < p.lineNumber) {
		if err := p.flushEntry(); err != nil {
			return err
		}
	}
	e := p.ensureEntry()
	if e.addresses[e.addressCount] != "" {
		return p.errorAtLine("entry mixes labelled and unlabelled addresses")
	}
	if e.addressCount == rbasOnly {
		e.saveStateBeforeLRSNs()
	}
	e.addresses[e.addressCount] = value
	e.addressCount++
	return nil
}

// ensureEntry returns the pending entry, starting one if necessary.
func (p *parser) ensureEntry() *pendingEntry {
	if p.entry == nil {
		p.entryBuf = pendingEntry{log: Log{Line: p.lineNumber}, times: p.entryBuf.times[:0]}
		p.entry = &p.entryBuf
	}
	return p.entry
}

// attributeSetters handle the NAME=value attributes of a log data set. A setter returns
// false if the value is invalid. Other attributes, such as the password, are ignored.
var attributeSetters = map[string]func(e *pendingEntry, value string) bool{
	"STATUS":     func(e *pendingEntry, value string) bool { return e.parseStatus(value) },
	"VOL":        func(e *pendingEntry, value string) bool { e.log.Volume = value; return true },
	"VOLUME":     func(e *pendingEntry, value string) bool { e.log.Volume = value; return true },
	"COPY1VOL":   func(e *pendingEntry, value string) bool { e.log.Volume = value; return true },
	"COPY2VOL":   func(e *pendingEntry, value string) bool { e.log.Volume = value; return true },
	"UNIT":       func(e *pendingEntry, value string) bool { e.log.Unit = value; return true },
	"CATALOGUED": func(e *pendingEntry, value string) bool { return e.parseCatalogued(value) },
	"CATALOGED":  func(e *pendingEntry, value string) bool { return e.parseCatalogued(value) },
	"CATALOG":    func(e *pendingEntry, value string) bool { return e.parseCatalogued(value) },
	"CATLG":      func(e *pendingEntry, value string) bool { return e.parseCatalogued(value) },
	"DATE":       func(e *pendingEntry, value string) bool { e.addDate(value); return true },
	"LTIME":      func(e *pendingEntry, value string) bool { e.setCreated(value); return true },
}

// keywordSetters handle keywords that appear without a label.
var keywordSetters = map[string]func(*Log){
	"NEW":           func(log *Log) { log.setStatus(New) },
	"REUSABLE":      func(log *Log) { log.setStatus(Reusable) },
	"NOTREUSABLE":   func(log *Log) { log.setStatus(NotReusable) },
	"STOPPED":       func(log *Log) { log.Status = Stopped },
	"TRUNCATED":     func(log *Log) { log.Truncated = true },
	"CATALOGUED":    func(log *Log) { log.Catalogued = Yes },
	"CATALOGED":     func(log *Log) { log.Catalogued = Yes },
	"NOTCATALOGUED": func(log *Log) { log.Catalogued = No },
	"NOTCATALOGED":  func(log *Log) { log.Catalogued = No },
}

// setStatus sets the status. The report may print several statuses for one log: STOPPED
// overrides all others, and "NEW, REUSABLE" means NEW.
func (l *Log) setStatus(status Status) {
	if l.Status != Stopped && (l.Status != New || status != Reusable) {
		l.Status = status
	}
}

func (p *parser) parseAttribute(label, value string) error {
	if label == "DSN" || label == "DSNAME" {
		return p.parseName(value)
	}
	set := attributeSetters[label]
	// Volumes and units repeat in many entries, so share one copy of each string.
	if label == "VOL" || label == "UNIT" || label == "VOLUME" || strings.HasPrefix(label, "COPY") {
		value = p.intern(value)
	}
	if set == nil || isPlaceholder(value) {
		return nil
	}
	if p.entry == nil {
		return p.errorAtLine(label + " is outside a log entry")
	}
	if !set(p.entry, value) {
		return p.errorAtLine("unknown " + label + " value " + strconv.Quote(value))
	}
	return nil
}

// parseName sets the data set name. If the pending entry already has a name, the new name
// starts the next entry; see [pendingEntry.split].
func (p *parser) parseName(value string) error {
	value = strings.Trim(value, "'")
	if !isDataSetName(value) {
		return p.errorAtLine(strconv.Quote(value) + " is not a valid data set name")
	}
	if e := p.entry; e != nil && e.hasName {
		next := e.split(p.lineNumber)
		p.sawShifted = p.sawShifted || next.shifted
		if err := p.flushEntry(); err != nil {
			return err
		}
		p.entry = next
	}
	e := p.ensureEntry()
	e.log.DataSet = strings.Clone(value)
	e.hasName = true
	e.addressesBeforeName = e.addressCount
	e.nameLine = p.lineNumber
	return nil
}

// saveStateBeforeLRSNs records the entry's state before its third address, so that split
// can undo what is read from there on.
func (e *pendingEntry) saveStateBeforeLRSNs() {
	if e.pendingDate != "" {
		e.setCreated("00:00")
	}
	e.beforeLRSNs.created = e.log.Created
	e.beforeLRSNs.timeCount = len(e.times)
	e.log.Created = time.Time{}
}

// split returns the entry that follows e. The name of that entry has just been read.
//
// Some layouts print the name on the line below the RBAs:
//
//	000000049000  000000055FFF
//	                            DSN=QMA1.LOGCOPY1.DS01
//	000000056000  000000062FFF
//	                            DSN=QMA1.LOGCOPY1.DS02
//
// If the headings of such a table announce LRSNs but e has none, the third line has been
// mistaken for the LRSNs of e. split then moves everything from the third address on to
// the new entry and marks that entry as shifted.
func (e *pendingEntry) split(line int) *pendingEntry {
	next := &pendingEntry{log: Log{Line: line}}
	// The mistake is only possible if the name of e came after exactly two addresses, on
	// a later line, and e now has four addresses.
	if e.addressesBeforeName != rbasOnly || e.addressCount != allAddresses || e.nameLine == e.log.Line {
		return next
	}
	next.shifted = true
	next.addresses[startRBAIndex] = e.addresses[startLRSNIndex]
	next.addresses[endRBAIndex] = e.addresses[endLRSNIndex]
	e.addresses[startLRSNIndex] = ""
	e.addresses[endLRSNIndex] = ""
	next.addressCount = rbasOnly
	e.addressCount = rbasOnly
	next.pendingDate = e.pendingDate
	e.pendingDate = ""
	next.log.Created = e.log.Created
	e.log.Created = time.Time{}
	next.times = e.times[e.beforeLRSNs.timeCount:]
	e.times = e.times[:e.beforeLRSNs.timeCount]
	return next
}

// parseStatus handles STATUS=value. Any keyword is valid, except those about cataloguing.
func (e *pendingEntry) parseStatus(value string) bool {
	set := keywordSetters[value]
	if set == nil || strings.Contains(value, "CATALOG") {
		return false
	}
	set(&e.log)
	return true
}

func (e *pendingEntry) parseCatalogued(value string) bool {
	switch value {
	case "YES", "Y":
		e.log.Catalogued = Yes
	case "NO", "N":
		e.log.Catalogued = No
	default:
		return false
	}
	return true
}

// addDate stores a date until its time is read. If the previous date is still waiting for
// a time, it is the creation date, whose time is on the next line. It is recorded with
// the time 00:00, which setCreated replaces later.
func (e *pendingEntry) addDate(value string) {
	if e.pendingDate != "" {
		e.setCreated("00:00")
	}
	e.pendingDate = value
}

// addTime stores a time. A time with seconds is a start or end time; one without is the
// creation time.
func (e *pendingEntry) addTime(value string) {
	if strings.Count(value, ":") == 1 {
		e.setCreated(value)
		return
	}
	if at, ok := parseTimestamp(e.pendingDate, value); ok {
		e.times = append(e.times, at)
	}
	e.pendingDate = ""
}

// setCreated sets the creation time from a time of day and the pending date, or from the
// date of the creation time that was set earlier.
func (e *pendingEntry) setCreated(timeOfDay string) {
	date := e.pendingDate
	earlier := e.log.Created
	if earlier.IsZero() {
		earlier = e.beforeLRSNs.created
	}
	if date == "" && !earlier.IsZero() {
		date = earlier.Format(time.DateOnly)
	}
	if at, ok := parseTimestamp(date, timeOfDay); ok {
		e.log.Created = at.Truncate(time.Minute)
	}
	e.pendingDate = ""
}

// flushEntry validates the pending entry and appends it to the current table.
func (p *parser) flushEntry() error {
	e := p.entry
	if e == nil {
		return nil
	}
	p.entry = nil
	problem := e.finish()
	p.sawLRSNs = p.sawLRSNs || e.log.StartLRSN.Known() || e.log.EndLRSN.Known()
	switch {
	case problem != "":
	case e.shifted && e.log.Status == New:
		problem = "entry " + e.log.DataSet + " has status NEW but also an RBA range"
	case p.sawShifted && p.sawLRSNs:
		problem = "ambiguous layout: addresses could be the LRSNs of one data set or the RBAs of the next"
	}
	if problem != "" {
		return &Error{Line: e.log.Line, Text: problem, IsLayout: p.isComplete && !e.log.End.Before(e.log.Start)}
	}
	*p.logs = append(*p.logs, e.log)
	return nil
}

// finish fills in e.log from the collected values. It returns a description of what is
// wrong with the entry, or "" if the entry is valid.
func (e *pendingEntry) finish() string {
	if e.pendingDate != "" {
		e.setCreated("00:00")
	}
	log := &e.log
	if log.Created.IsZero() {
		log.Created = e.beforeLRSNs.created
	}
	for i, dst := range []*address{&log.Start.address, &log.End.address, &log.StartLRSN.address, &log.EndLRSN.address} {
		if e.addresses[i] != "" {
			*dst, _ = parseAddress("", e.addresses[i]) // already checked by isAddress
		}
	}
	log.StartLRSN = log.StartLRSN.unpadded()
	log.EndLRSN = log.EndLRSN.unpadded()
	if log.StartLRSN.width == Width6 && (log.EndLRSN.Zero() || log.EndLRSN.IsOpenEnd()) {
		log.EndLRSN.address = address{log.EndLRSN.value & Width6.maxValue(), Width6}
	}
	if len(e.times) > 0 {
		log.StartTime = e.times[0]
	}
	if len(e.times) > 1 {
		log.EndTime = e.times[1]
	}
	if log.Truncated && log.Status == "" {
		log.Status = Truncated
	}
	return log.problem()
}

// problem describes a missing or contradictory value, or returns "".
func (l Log) problem() string {
	switch order, ok := l.Start.Compare(l.End); {
	case l.DataSet == "":
		return "entry has no data set name"
	case l.Start.Known() != l.End.Known() || !l.Start.Known() && l.Status != New:
		return "entry " + l.DataSet + " is missing an RBA"
	case l.Start.Known() && !ok:
		return "the RBAs of " + l.DataSet + " have different widths"
	case l.Start.Known() && order > 0:
		return "the log in " + l.DataSet + " ends before it begins"
	}
	switch order, ok := l.StartLRSN.Compare(l.EndLRSN); {
	case l.StartLRSN.Known() && l.EndLRSN.Known() && !ok:
		return "the LRSNs of " + l.DataSet + " have different widths"
	case ok && order > 0 && !l.EndLRSN.Zero():
		return "the log in " + l.DataSet + " ends before it begins"
	}
	return ""
}

// isDataSetName reports whether name consists of dot-separated qualifiers of up to 8
// characters and is at most 44 characters long.
func isDataSetName(name string) bool {
	if len(name) > 44 {
		return false
	}
	for qualifier := range strings.SplitSeq(name, ".") {
		if qualifier == "" || len(qualifier) > 8 || !qualifierChars.matchesAll(qualifier) || invalidQualifierStart[qualifier[0]] {
			return false
		}
	}
	return true
}
