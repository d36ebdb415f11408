package bsds

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Parse parses the CSQJU004 report of one bootstrap data set (BSDS). It returns an
// [*Error] if the report is truncated, has unrecognized text in a log table, or is not such
// a report. Sections may come in any order, and unknown sections are skipped.
func Parse(body []byte) (Report, error) {
	p := parser{seenTables: map[string]bool{}, interned: map[string]string{}}
	p.isComplete = bytes.Contains(body, []byte("CSQJ200I")) || bytes.Contains(body, []byte("CHECKPOINT QUEUE"))
	for line := range strings.SplitSeq(string(body), "\n") { // normalizeLine replaces invalid UTF-8
		p.lineNumber++
		if strings.TrimSpace(line) != "" {
			p.lastNonBlank = p.lineNumber
		}
		if err := p.parseLine(normalizeLine(line)); err != nil {
			return Report{}, err
		}
	}
	if err := p.finish(); err != nil {
		return Report{}, err
	}
	return p.report, nil
}

// parser holds the state of [Parse] between lines. The sections of a report are the
// header, the log tables (one each for the active and the archive logs of copy 1 and copy
// 2), the conditional restart records and the checkpoint queue.
//
// A report is printer output, so a line may start with an ASA control character (0, 1, +
// or -) that tells the printer how to advance the paper.
type parser struct {
	report     Report
	lineNumber int  // from 1
	isComplete bool // the input has a line that follows the log tables

	section    section
	table      string          // heading of the current table
	seenTables map[string]bool // table headings seen so far

	logs         *[]Log        // destination for the current table's entries
	mayHaveLRSNs bool          // the column headings name LRSNs, or there are no column headings
	sawShifted   bool          // two addresses that were first read as an entry's LRSNs were the next entry's RBAs; see [pendingEntry.split]
	sawLRSNs     bool          // the table has an entry with LRSNs
	entry        *pendingEntry // the table entry that is being read, which may span several lines; nil between entries
	proseLine    int           // line number of a sentence of plain text that interrupted the table, or 0; a repeated table heading resumes the table
	tablesEnded  bool          // another section or a message of the utility follows the last table
	lastNonBlank int           // number of the last line that was not blank

	entryBuf pendingEntry // reused storage for entry
	words    []string     // reused storage for the words of a line
	// one shared copy of each string that recurs in the entries
	interned map[string]string
}

// section is a section of the report.
type section uint8

const (
	sectionHeader section = iota
	sectionLogs
	sectionRestarts
	sectionCheckpoints
	sectionOther // unknown or irrelevant
)

var (
	// tableHeading matches the heading of a log table, such as "ARCHIVE LOG COPY 1 DATA
	// SETS". It is repeated on continuation pages.
	tableHeading = lazyregexp.New(`\b(ACTIVE|ARCHIVE) LOG COPY ([12]) DATA SETS?\b`)
	// pageHeading matches "PAGE 2".
	pageHeading = lazyregexp.New(`\bPAGE:? +[0-9]+\b`)
	// columnHeading matches "START RBA/TIME  END RBA/TIME".
	columnHeading = lazyregexp.New(`^(START ?RBA|START +(RBA|LRSN|TIME))\b.*\bEND ?(RBA|LRSN|TIME)\b`)
	// utilityMessage matches the ID of a message of CSQJU004 itself, such as CSQJ200I for
	// successful completion.
	utilityMessage = lazyregexp.New(`^CSQ[A-Z0-9][0-9]{3}[ADEISTW]\b`)
)

// sectionHeadings lists the headings of the sections other than the log tables. The
// HISTORY headings come from Db2, which shares its log manager with MQ.
var sectionHeadings = []struct {
	heading string
	section section
}{
	{"CONDITIONAL RESTART CONTROL RECORD", sectionRestarts},
	{"CHECKPOINT QUEUE", sectionCheckpoints},
	{"QUIESCE HISTORY", sectionOther},
	{"ARCHIVE LOG COMMAND HISTORY", sectionOther},
	{"BACKUP SYSTEM UTILITY HISTORY", sectionOther},
}

// sectionStartedBy returns the section that a line starts, if any.
func sectionStartedBy(text string) (section, bool) {
	// This quick test rules out most lines: every heading contains one of these words.
	if !strings.Contains(text, " HISTORY") && !strings.Contains(text, "CHECKPOINT ") && !strings.Contains(text, "CONDITIONAL ") {
		return 0, false
	}
	for _, candidate := range sectionHeadings {
		if strings.Contains(text, candidate.heading) {
			return candidate.section, true
		}
	}
	return 0, false
}

// isDecoration reports whether a line carries no data: a horizontal line, the border of a
// box, a lone ASA control character, a page heading or the second line of the column
// headings.
func isDecoration(text string) bool {
	return decorationChars.matchesAll(text) || text == "0" || text == "1" || text == "+" || text == "DATA SET INFORMATION" ||
		strings.Contains(text, "PAGE") && pageHeading.MatchString(text)
}

// normalizeLine converts a line to upper case and removes its ASA control character and
// surrounding blanks.
func normalizeLine(line string) string {
	if !upperText.matchesAll(line) {
		line = printerControls.trim(strings.ToUpper(line))
	}
	if hasControlChar(line) {
		line = line[1:]
	}
	return strings.TrimSpace(line)
}

// hasControlChar reports whether a line starts with an ASA control character. A leading 0
// or 1 can also be the first digit of an address, date or time. For example, an RBA has
// 12 or 16 digits, so "000000049000" has no control character but "0000000049000" has
// one.
func hasControlChar(line string) bool {
	if line == "" || !strings.ContainsRune("01+-", rune(line[0])) {
		return false
	}
	word, _, _ := strings.Cut(line, " ")
	if isAddress(word) || isDate(word) || isTime(word) {
		return false
	}
	rest := word[1:]
	// It is a control character if it stands alone, or is followed by text that cannot be
	// a hexadecimal number (as in "0ACTIVE"), or by a complete address or date.
	return rest == "" || strings.ContainsAny(rest, "GHIJKLMNOPQRSTUVWXYZ*(=") ||
		isAddress(rest) || isDate(rest)
}

// parseLine parses one line. A report can have 100,000 lines, so a regular expression is
// only tried after a cheap string test has matched.
func (p *parser) parseLine(text string) error {
	if first, _, _ := strings.Cut(text, " "); p.section == sectionLogs && isAddress(first) { // no heading starts like that
		return p.parseLogLine(text)
	}
	if strings.Contains(text, " LOG COPY ") {
		if match := tableHeading.FindStringSubmatch(text); match != nil {
			return p.openTable(match[0], match[1] == "ARCHIVE", match[2] == "2")
		}
	}
	if strings.HasPrefix(text, "CSQ") {
		if id := utilityMessage.FindString(text); id != "" {
			return p.handleMessage(id)
		}
	}
	if isDecoration(text) {
		return nil
	}
	if next, ok := sectionStartedBy(text); ok {
		p.tablesEnded = true
		return p.startSection(next)
	}
	switch {
	case text[0] == '*' || strings.Contains(text, "LOG MAP OF"):
		return p.parseHeaderLine(text)
	case p.section == sectionLogs:
		return p.parseLogLine(text)
	case p.section == sectionRestarts:
		return p.parseRestartLine(text)
	case p.section == sectionCheckpoints:
		return p.parseCheckpointLine(text)
	case p.section == sectionOther && (strings.Contains(text, "DSN=") || strings.Contains(text, "STARTRBA=")):
		return p.errorAtLine("data set listed outside the log tables")
	}
	return p.parseHeaderLine(text)
}

// openTable starts a log table, or resumes it on a continuation page.
func (p *parser) openTable(heading string, archived, isCopy2 bool) error {
	if p.table == heading && (p.section == sectionLogs || p.proseLine > 0) {
		p.section = sectionLogs
		p.proseLine = 0
		return nil
	}
	if p.seenTables[heading] {
		return p.faultAtLine("duplicate table " + heading + ": the input contains reports of two BSDSs")
	}
	if err := p.startSection(sectionLogs); err != nil {
		return err
	}
	p.table = heading
	p.seenTables[heading] = true
	p.mayHaveLRSNs = true
	p.sawShifted = false
	p.sawLRSNs = false
	p.tablesEnded = false
	copies := &p.report.Active
	if archived {
		copies = &p.report.Archive
	}
	p.logs = &copies[0]
	if isCopy2 {
		p.logs = &copies[1]
	}
	return nil
}

// startSection completes the pending table entry, if any, and enters another section.
func (p *parser) startSection(to section) error {
	if err := p.flushEntry(); err != nil {
		return err
	}
	p.section = to
	p.proseLine = 0
	return nil
}

// handleMessage handles a message of the utility. An error message invalidates the
// report, except CSQJ401E (record not found) after the log tables: it is printed for a
// BSDS that has never had a conditional restart. CSQJ200I reports success and ends the
// current section.
func (p *parser) handleMessage(id string) error {
	p.tablesEnded = true
	if id == "CSQJ401E" && p.section != sectionHeader {
		if p.section == sectionLogs || p.proseLine > 0 {
			return p.startSection(sectionOther)
		}
		return nil
	}
	if !strings.HasSuffix(id, "I") || id == "CSQJ201I" { // UTILITY PROCESSING WAS UNSUCCESSFUL
		return p.faultAtLine(id + ": the utility failed")
	}
	if id == "CSQJ200I" && p.section != sectionHeader {
		return p.startSection(sectionOther)
	}
	return nil
}

// finish checks that the report is complete: it does not end inside a log table and has
// the tables that every BSDS has.
func (p *parser) finish() error {
	// The report ends in a table, or directly after a sentence that interrupted one.
	if p.section == sectionLogs || p.proseLine > 0 && p.proseLine == p.lastNonBlank {
		return p.faultAtLine("report is truncated in table " + p.table)
	}
	if err := p.flushEntry(); err != nil {
		return err
	}
	for _, heading := range []string{"ACTIVE LOG COPY 1 DATA SETS", "ARCHIVE LOG COPY 1 DATA SETS"} {
		if !p.seenTables[heading] && !p.seenTables[strings.TrimSuffix(heading, "S")] {
			return p.errorAtLine("missing table " + heading)
		}
	}
	if !p.tablesEnded && len(p.seenTables) < 2*Copies {
		p.report.CutOffLine = p.lastNonBlank
	}
	return p.checkWidths()
}

// checkWidths rejects RBAs of different widths (6 and 8 bytes), and likewise LRSNs,
// because they cannot come from one BSDS.
func (p *parser) checkWidths() error {
	rbaWidth := p.report.HighestWritten.width
	lrsnWidth := Width(0)
	for ref := range p.report.entryRefs {
		log := ref.log
		for _, width := range []Width{log.Start.width, log.End.width} {
			if rbaWidth == 0 {
				rbaWidth = width
			}
			if width != rbaWidth {
				return &Error{Line: log.Line, Text: fmt.Sprintf("RBA has %d bytes, but others have %d", width, rbaWidth)}
			}
		}
		for _, width := range []Width{log.StartLRSN.width, log.EndLRSN.width} {
			if lrsnWidth == 0 {
				lrsnWidth = width
			}
			if width != 0 && width != lrsnWidth {
				return &Error{Line: log.Line, Text: fmt.Sprintf("LRSN has %d bytes, but others have %d", width, lrsnWidth)}
			}
		}
	}
	return nil
}

func (p *parser) errorAtLine(text string) error {
	return &Error{Line: p.lineNumber, Text: text, IsLayout: p.isComplete}
}

// faultAtLine returns an error that no other layout would explain.
func (p *parser) faultAtLine(text string) error { return &Error{Line: p.lineNumber, Text: text} }

// titleLine matches the line that names the BSDS, such as "LOG MAP OF BSDS DATA SET COPY
// 1, DSN=QMA1.BSDS01".
var titleLine = lazyregexp.New(`\bLOG MAP OF (?:THE )?BSDS DATA SET\b.*\bDSN ?= ?(\S+)`)

// headerField describes how to recognize and store one value of the report header. The
// setters keep the first occurrence, because the report for a queue-sharing group names
// every member, starting with the owner of the BSDS.
type headerField struct {
	pattern *lazyregexp.Regexp
	set     func(report *Report, match []string) error
}

// separator matches the text between a label and its value.
const separator = `[ :=-]*`

// headerFields recognizes lines such as:
//
//	LOG MAP OF THE BSDS DATA SET BELONGING TO MEMBER 'QMA2' OF GROUP 'QSG1'
//	BSDS VERSION 1
//	SYSTEM TIMESTAMP - DATE=2002.022 LTIME=13:39:00.00
//	HIGHEST RBA WRITTEN 000000062FFF 2002.022 12:39:00.0
var headerFields = []headerField{
	{titleLine, func(p *Report, value []string) error { return setName(&p.DataSet, value[1]) }},
	{lazyregexp.New(`BELONGING TO (?:MEMBER|QUEUE MANAGER|QMGR) '([^']*)'`), func(p *Report, value []string) error { return setName(&p.Member, value[1]) }},
	{lazyregexp.New(`OF (?:GROUP|QSG|QUEUE[- ]SHARING GROUP) '([^']*)'`), func(p *Report, value []string) error { return setName(&p.Group, value[1]) }},
	{lazyregexp.New(`^BSDS VERSION` + separator + `([12])\b`), func(p *Report, value []string) error { return setNumber(&p.Version, value[1]) }},
	{lazyregexp.New(`\bTIME\(RAW\)`), func(p *Report, _ []string) error { p.Raw = true; return nil }},
	{lazyregexp.New(`\b(?:QSG|GROUP) NAME` + separator + `([A-Z0-9@#$]{1,8})\b`), func(p *Report, value []string) error { return setName(&p.Group, value[1]) }},
	{lazyregexp.New(`\b(?:QMGR|MEMBER|QUEUE MANAGER) NAME` + separator + `([A-Z0-9@#$]{1,8})\b`), func(p *Report, value []string) error { return setName(&p.Member, value[1]) }},
	{lazyregexp.New(`\b(?:QMGR|MEMBER) (?:NUMBER|ID)` + separator + `([0-9]{1,3})\b`), func(p *Report, value []string) error { return setNumber(&p.Number, value[1]) }},
	{lazyregexp.New(`\bSYSTEM TIMESTAMP` + localTimestamp), func(p *Report, value []string) error { return setTimestamp(&p.System, value[1], value[2]) }},
	{lazyregexp.New(`\bUTILITY TIMESTAMP` + localTimestamp), func(p *Report, value []string) error { return setTimestamp(&p.Utility, value[1], value[2]) }},
	{lazyregexp.New(`\bHIGHEST RBA WRITTEN` + separator + `([0-9A-F]+)(?: +(\S+) +(\S+))?`), setHighestWritten},
	{lazyregexp.New(`\bHIGHEST RBA OFFLOADED` + separator + `([0-9A-F]+)`), func(p *Report, value []string) error { return setRBA(&p.HighestOffloaded, value[1]) }},
}

// localTimestamp matches a local date and time, with or without labels: "DATE=2002.022
// LTIME=13:39:00.00" or "2002.022 13:39:00.00".
const localTimestamp = separator + `(?:DATE` + separator + `)?([0-9.-]+) +(?:L?TIME` + separator + `)?([0-9:.]+)`

// parseHeaderLine extracts the header fields in a line, if there are any.
func (p *parser) parseHeaderLine(text string) error {
	for _, field := range headerFields {
		match := field.pattern.FindStringSubmatch(text)
		if match == nil {
			continue
		}
		if field.pattern == titleLine && p.report.DataSet != "" && p.report.DataSet != match[1] {
			return p.faultAtLine("the input contains a report of a second BSDS, " + match[1])
		}
		if err := field.set(&p.report, match); err != nil {
			return p.errorAtLine(err.Error())
		}
	}
	if p.report.NameLine == 0 && (p.report.Group != "" || p.report.Member != "") {
		p.report.NameLine = p.lineNumber
	}
	return nil
}

// setHighestWritten stores the RBA in match[1] and, if present, the date and time in
// match[2] and match[3].
func setHighestWritten(report *Report, match []string) error {
	if err := setRBA(&report.HighestWritten, match[1]); err != nil || match[2] == "" {
		return err
	}
	return setTimestamp(&report.WrittenAt, match[2], match[3])
}

// setName keeps the first name, ignoring placeholders such as "NO NAME" and "........".
// It copies the name, so that the report does not keep the input in memory.
func setName(dst *string, text string) error {
	if *dst == "" && text != "NO NAME" && strings.Trim(text, ". ") != "" {
		*dst = strings.Clone(strings.TrimSpace(text))
	}
	return nil
}

func setNumber(dst *int, text string) error {
	if *dst == 0 {
		*dst, _ = strconv.Atoi(text) // the pattern allows only a few digits
	}
	return nil
}

func setRBA(dst *RBA, text string) error {
	if dst.Known() {
		return nil
	}
	rba, err := ParseRBA(text)
	if err == nil {
		*dst = rba
	}
	return err
}

// setTimestamp ignores an invalid timestamp, because no decision depends on it.
func setTimestamp(dst *time.Time, date, clock string) error {
	if at, ok := parseTimestamp(date, clock); ok && dst.IsZero() {
		*dst = at
	}
	return nil
}

// parseTimestamp parses a date (2026-01-28 or 2026.028) and a time (10:16:57.81 or
// 10:16).
func parseTimestamp(date, clock string) (time.Time, bool) {
	layout := time.RFC3339 // package time parses it much faster than others
	if strings.Contains(date, ".") {
		layout = "2006.002T15:04:05Z"
	}
	suffix := "Z"
	if strings.Count(clock, ":") == 1 {
		suffix = ":00Z"
	}
	at, err := time.Parse(layout, date+"T"+clock+suffix)
	return at, err == nil
}

var (
	// newRestart matches "CRCR IDENTIFIER 0001", which starts a conditional restart control
	// record.
	newRestart = lazyregexp.New(`\bCRCR IDENTIFIER\b`)
	// restartState matches "CRCR ACTIVE" and "CRCR NOT ACTIVE". Group 1 is "NOT " or empty.
	restartState = lazyregexp.New(`\bCRCR (NOT )?ACTIVE\b|\bACTIVE CRCR\b`)
	// restartEnd matches "ENDRBA 000000056000", and likewise ENDLRSN.
	restartEnd = lazyregexp.New(`\bEND ?(RBA|LRSN)` + separator + `([0-9A-F]+)\b`)
	// checkpointRBA matches "BEGIN CHECKPOINT RBA 000000055E2E", and likewise END.
	checkpointRBA = lazyregexp.New(`\b(BEGIN|START|END) ?(?:CHECKPOINT )?RBA` + separator + `([0-9A-F]+)\b`)
	// checkpointTimePattern matches "2026.028 07:42:24" (groups 1 and 2) or
	// "07:42:24 JANUARY 28, 2026" (groups 3 and 4).
	checkpointTimePattern = lazyregexp.New(`\b([0-9]{4}(?:\.[0-9]{3}|-[0-9]{2}-[0-9]{2})) +([0-9:.]+)|\b([0-9]{2}:[0-9]{2}:[0-9]{2}) +([A-Z]+ +[0-9]{1,2}, +[0-9]{4})`)
)

// parseRestartLine parses a line of the conditional restart control records (CRCR); see
// [Restart].
func (p *parser) parseRestartLine(text string) error {
	records := &p.report.Restarts
	// The first record may lack its identifier line.
	if newRestart.MatchString(text) || len(*records) == 0 && (restartState.MatchString(text) || restartEnd.MatchString(text)) {
		*records = append(*records, Restart{})
	}
	if len(*records) == 0 {
		return nil
	}
	record := &(*records)[len(*records)-1]
	if match := restartState.FindStringSubmatch(text); match != nil {
		record.Active = Yes
		if match[1] != "" {
			record.Active = No
		}
	}
	for _, match := range restartEnd.FindAllStringSubmatch(text, 2) {
		var err error
		if match[1] == "RBA" {
			record.EndRBA, err = ParseRBA(match[2])
		} else {
			record.EndLRSN, err = ParseLRSN(match[2])
		}
		if err != nil {
			return p.errorAtLine(err.Error())
		}
	}
	return nil
}

// parseCheckpointLine parses a line of the checkpoint queue. A checkpoint has a time, a
// start RBA and an end RBA, in any order. A value that the latest checkpoint already has,
// such as a second time, therefore starts the next checkpoint.
func (p *parser) parseCheckpointLine(text string) error {
	queue := &p.report.Checkpoints
	checkpointToFill := func(isSet func(Checkpoint) bool) *Checkpoint {
		if n := len(*queue); n == 0 || isSet((*queue)[n-1]) {
			*queue = append(*queue, Checkpoint{})
		}
		return &(*queue)[len(*queue)-1]
	}
	var match []string
	if strings.Contains(text, ":") {
		match = checkpointTimePattern.FindStringSubmatch(text)
	}
	if match != nil {
		at, ok := parseTimestamp(match[1], match[2])
		if match[3] != "" {
			var err error
			at, err = time.Parse("15:04:05 January 2, 2006", match[3]+" "+strings.Join(strings.Fields(match[4]), " "))
			ok = err == nil
		}
		if ok {
			checkpointToFill(func(c Checkpoint) bool { return !c.At.IsZero() }).At = at
		}
	}
	if !strings.Contains(text, "RBA") {
		return nil
	}
	for _, match := range checkpointRBA.FindAllStringSubmatch(text, 2) {
		rba, err := ParseRBA(match[2])
		switch {
		case err != nil:
			return p.errorAtLine(err.Error())
		case match[1] == "END":
			checkpointToFill(func(c Checkpoint) bool { return c.End.Known() }).End = rba
		default:
			checkpointToFill(func(c Checkpoint) bool { return c.Start.Known() }).Start = rba
		}
	}
	return nil
}
