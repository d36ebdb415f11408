package transcript

import (
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// headerPrefix begins every header line.
const headerPrefix = ">>>"

// header is a parsed header line. It starts either a directive, which has no body, or a
// block, which is a query followed by its response (the body).
type header struct {
	// the *block or the directive that the line starts
	entry      entry
	attachment string // name of the file next to the transcript that holds the body; empty if the body follows the header
	// the body is BASE64-encoded
	isBase64 bool
}

var (
	// headerComment matches a trailing comment: a # with white space before it and either
	// white space or the end of the line after it. The # in a name such as LIB#1 does not
	// start a comment.
	headerComment = lazyregexp.New(`[ \t]#([ \t].*)?$`)
	// headerBase64 and headerAttachment match the optional suffixes of a block's header,
	// "BASE64" and "= NAME", where NAME is the file that holds the body. NAME has no
	// quotes or parentheses, so that an SQL condition such as A = 'B' stays part of the
	// query.
	headerBase64     = lazyregexp.New(`(^|[ \t])BASE64$`)
	headerAttachment = lazyregexp.New(`(^|[ \t])=[ \t]+([^\s'"()=,;]+)$`)
)

// parseHeader parses a header line without its prefix. The line is a directive such as
// "QMGR QM1 ibmi", or starts a block, as in "MQSC QM1: DISPLAY QMSTATUS". The keyword
// ERROR before a block marks a failed query.
func parseHeader(line string) (header, error) {
	if match := headerComment.FindStringIndex(line); match != nil {
		line = line[:match[0]]
	}
	if i := strings.IndexFunc(line, isControl); i >= 0 {
		return header{}, fmt.Errorf("%q contains a control character", strings.TrimSpace(line))
	}
	keyword, rest := cutWord(line)
	switch keyword {
	case "":
		return header{}, errors.New("empty header")
	case "CLOCK", "QMGR", "QSG", "ZONE", "MEMBER":
		directive, err := parseDirective(keyword, strings.Fields(rest))
		return header{entry: directive}, err
	case "ERROR":
		language, rest := cutWord(rest)
		return parseBlockHeader(&block{language: mq.Language(language), failed: true}, rest)
	default:
		return parseBlockHeader(&block{language: mq.Language(keyword)}, rest)
	}
}

// isControl reports whether r is a control or format character other than tab. Headers
// must not contain these.
func isControl(r rune) bool {
	return r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Cf, r))
}

// cutWord splits line after its first word.
func cutWord(line string) (word, rest string) {
	line = strings.TrimLeft(line, " \t")
	if i := strings.IndexAny(line, " \t"); i >= 0 {
		return line[:i], line[i:]
	}
	return line, ""
}

// parseBlockHeader parses the rest of a block's header, "QM: query [= NAME] [BASE64]",
// and stores the queue manager and the query in b.
func parseBlockHeader(b *block, rest string) (header, error) {
	if !b.language.Known() {
		return header{}, fmt.Errorf("%q is neither a language nor a directive", b.language)
	}
	h := header{entry: b}
	rest = strings.TrimSpace(rest)
	if match := headerBase64.FindStringIndex(rest); match != nil {
		h.isBase64 = true
		rest = strings.TrimSpace(rest[:match[0]])
	}
	if match := headerAttachment.FindStringSubmatch(rest); match != nil {
		suffix := match[0]
		name := match[2]
		h.attachment = name
		rest = strings.TrimSpace(strings.TrimSuffix(rest, suffix))
		if err := checkAttachmentName(h.attachment); err != nil {
			return header{}, err
		}
	}
	manager, text, _ := strings.Cut(rest, ":")
	b.manager = strings.TrimSpace(manager)
	b.text = strings.TrimSpace(text)
	if err := checkManagerName(b.manager); err != nil {
		return header{}, err
	}
	// A suffix remains if one is repeated or they are in the wrong order.
	if headerBase64.MatchString(b.text) || headerAttachment.MatchString(b.text) {
		return header{}, fmt.Errorf("header of %q has extra text after \"= NAME BASE64\"", b.text)
	}
	if b.text == "" && !isQueryOptional(b.language) {
		return header{}, fmt.Errorf("%s %s has no query: add it after a colon", b.language, b.manager)
	}
	return h, nil
}

// isQueryOptional reports whether a header may omit the query. This is allowed for the
// agent's own data, such as holds, and for the system log.
func isQueryOptional(language mq.Language) bool {
	return language.ServedByAgent() || language == mq.Syslog
}

// checkManagerName validates the name of a queue manager or sharing group.
func checkManagerName(name string) error {
	switch {
	case name == "":
		return errors.New("header names no queue manager")
	case strings.ContainsAny(name, " \t:") || len(name) > 48:
		return fmt.Errorf("invalid queue manager name %q: must be one word of at most 48 characters, without a colon", name)
	}
	return nil
}

// checkAttachmentName requires a body file to be in the transcript's directory.
// Transcripts are untrusted and must not read other files.
func checkAttachmentName(name string) error {
	if name == "." || name == ".." || strings.ContainsAny(name, `/\:`) {
		return fmt.Errorf("%q is not a plain file name: a body file must be in the transcript's directory", name)
	}
	return nil
}

// parseDirective parses the arguments of a directive: a header without a body that
// declares a time, a target, a time zone or a group member.
func parseDirective(keyword string, args []string) (entry, error) {
	usage := map[string]string{
		"CLOCK":  "CLOCK [QM] 2026-05-28T02:00:00+02:00",
		"QMGR":   "QMGR NAME ibmi|multiplatforms|zos",
		"QSG":    "QSG NAME zos",
		"ZONE":   "ZONE QM Area/City",
		"MEMBER": "MEMBER QM QSG active|ended [backup]",
	}[keyword]
	switch {
	case keyword == "CLOCK" && len(args) == 1:
		return parseClock("", args[0])
	case keyword == "CLOCK" && len(args) == 2:
		return parseClock(args[0], args[1])
	case (keyword == "QMGR" || keyword == "QSG") && len(args) == 2:
		return parseTarget(keyword, args[0], args[1])
	case keyword == "ZONE" && len(args) == 2:
		return parseZone(args[0], args[1])
	case keyword == "MEMBER" && (len(args) == 3 || len(args) == 4 && args[3] == "backup") && (args[2] == "active" || args[2] == "ended"):
		return &member{manager: args[0], group: args[1], active: args[2] == "active", backup: len(args) == 4}, checkManagerName(args[0])
	}
	return nil, fmt.Errorf("invalid %s directive; the syntax is %s", keyword, usage)
}

// parseClock parses a time. The UTC offset is required, so that the file means the same
// on every machine.
func parseClock(manager, text string) (entry, error) {
	at, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return nil, fmt.Errorf("%q is not a time: %s", text, describeClockError(text, err))
	}
	return &clock{manager: manager, t: withFixedZone(at)}, nil
}

// describeClockError explains an invalid time. It avoids the time package's message,
// whose layout string looks like a real time and confuses readers.
func describeClockError(text string, err error) string {
	const hint = "write date, T, time and the offset from UTC, as in 2026-05-28T02:00:00+02:00"
	if _, localErr := time.Parse("2006-01-02T15:04:05.999999999", text); localErr == nil {
		return "the offset from UTC is missing; " + hint
	}
	var parseErr *time.ParseError
	if errors.As(err, &parseErr) && parseErr.Message != "" {
		return strings.TrimPrefix(parseErr.Message, ": ") + "; " + hint
	}
	return hint
}

// withFixedZone returns at with the same offset in a fixed zone. An offset with seconds
// cannot be written in a transcript, so such a time is converted to UTC.
func withFixedZone(at time.Time) time.Time {
	_, offset := at.Zone()
	if offset == 0 || offset%60 != 0 {
		return at.UTC()
	}
	return at.In(time.FixedZone("", offset))
}

// parseTarget parses a QMGR or QSG directive.
func parseTarget(keyword, name, platform string) (entry, error) {
	p, err := mq.ParsePlatform(platform)
	if err != nil {
		return nil, err
	}
	if keyword == "QSG" && p != mq.ZOS {
		return nil, fmt.Errorf("a queue-sharing group must have the platform zos, not %s", p)
	}
	return &target{name: name, platform: p, group: keyword == "QSG"}, checkManagerName(name)
}

// parseZone parses a ZONE directive.
func parseZone(name, location string) (entry, error) {
	if location == "Local" {
		return nil, errors.New("zone Local differs between machines: write Area/City")
	}
	if _, err := time.LoadLocation(location); err != nil {
		return nil, fmt.Errorf("zone of %s: %w", name, err)
	}
	return &zone{name: name, location: location}, checkManagerName(name)
}
