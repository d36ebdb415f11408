package bsds

import (
	"strings"
	"time"
)

// ArchiveName is the name of a data set that MQ writes in an offload, that is, when it archives an
// active log. Each offload writes the archive log, such as MQ.ARC1.D2026148.T0130000.A0000007, and a
// copy of the BSDS, whose name has B in place of the last A (IBM's SupportPac MS15).
type ArchiveName struct {
	Prefix     string // MQ.ARC1: the parameter ARCPFX1 or ARCPFX2
	Date       string // 2026148 with TSTAMP(EXT), 26148 with TSTAMP(YES), and empty with TSTAMP(NO)
	Number     int    // 7: it counts the offloads of a queue manager
	IsBSDSCopy bool
}

// ParseArchiveName returns the parts of a name in upper case, or false if it has another form.
func ParseArchiveName(name string) (ArchiveName, bool) {
	rest, last := cutLastQualifier(name)
	if rest == "" || !isLetterAndDigits(last, "AB", 7) {
		return ArchiveName{}, false
	}
	parsed := ArchiveName{Prefix: rest, IsBSDSCopy: last[0] == 'B'}
	for _, digit := range last[1:] {
		parsed.Number = 10*parsed.Number + int(digit-'0')
	}
	rest, clock := cutLastQualifier(rest)
	rest, date := cutLastQualifier(rest)
	const dateLetters = "DE" // IBM's examples have both
	isDate := isLetterAndDigits(date, dateLetters, 5) || isLetterAndDigits(date, dateLetters, 7)
	if rest != "" && isDate && isLetterAndDigits(clock, "T", 7) {
		parsed.Prefix = rest
		parsed.Date = date[1:]
	}
	return parsed, true
}

func cutLastQualifier(name string) (rest, last string) {
	dot := strings.LastIndexByte(name, '.')
	return name[:max(dot, 0)], name[dot+1:]
}

func isLetterAndDigits(qualifier, letters string, digits int) bool {
	return len(qualifier) == 1+digits && strings.IndexByte(letters, qualifier[0]) >= 0 && strings.Trim(qualifier[1:], "0123456789") == ""
}

// Timestamp returns the value of the parameter TSTAMP that produces such a name.
func (n ArchiveName) Timestamp() string {
	switch len(n.Date) {
	case 0:
		return "NO"
	case len("26148"):
		return "YES"
	}
	return "EXT"
}

// Day returns the date in the name, or the zero time if it has no valid one.
func (n ArchiveName) Day() time.Time {
	layout := "2006002"
	if n.Timestamp() == "YES" {
		layout = "06002"
	}
	day, _ := time.Parse(layout, n.Date)
	return day
}

// CopyName returns the name of the BSDS copy that MQ writes with an archive log. A name of another
// form is returned unchanged.
func CopyName(archiveLog string) string { return withLetter(archiveLog, "B") }

// LogName reverses [CopyName].
func LogName(bsdsCopy string) string { return withLetter(bsdsCopy, "A") }

func withLetter(name, letter string) string {
	rest, last := cutLastQualifier(name)
	if rest == "" || !isLetterAndDigits(last, "AB", 7) {
		return name
	}
	return rest + "." + letter + last[1:]
}
