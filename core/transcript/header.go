package transcript

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/mqhk/mqhk/core/mq"
)

// headerPrefix begins every header line.
const headerPrefix = ">>>"

// header is a parsed header line: its entry and, for a block, the source of its body.
type header struct {
	entry  entry
	attach string // file next to the transcript that holds the body; empty if the body follows
	base64 bool
}

var (
	// headerComment matches a comment: a # with white space on both sides.
	headerComment = regexp.MustCompile(`[ \t]#([ \t].*)?$`)
	// headerBase64 and headerAttach match the end of a block's header. A name in quotes
	// or parentheses is part of the query: A = 'B' is an SQL condition, not a file.
	headerBase64 = regexp.MustCompile(`(^|[ \t])BASE64$`)
	headerAttach = regexp.MustCompile(`(^|[ \t])=[ \t]+([^\s'"()=,;]+)$`)
)

// parseHeader parses a header line without its prefix.
func parseHeader(line string) (header, error) {
	if at := headerComment.FindStringIndex(line); at != nil {
		line = line[:at[0]]
	}
	if at := strings.IndexFunc(line, isControl); at >= 0 {
		return header{}, fmt.Errorf("%q contains a control character", strings.TrimSpace(line))
	}
	word, rest := cutWord(line)
	switch word {
	case "":
		return header{}, errors.New("empty header")
	case "CLOCK", "QMGR", "QSG", "ZONE", "MEMBER":
		directive, err := parseDirective(word, strings.Fields(rest))
		return header{entry: directive}, err
	case "ERROR":
		language, rest := cutWord(rest)
		return parseBlock(language, rest, true)
	default:
		return parseBlock(word, rest, false)
	}
}

// isControl reports whether r is a control or format character other than tab. Headers
// must not contain these.
func isControl(r rune) bool {
	return r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Cf, r))
}

func cutWord(line string) (word, rest string) {
	line = strings.TrimLeft(line, " \t")
	if at := strings.IndexAny(line, " \t"); at >= 0 {
		return line[:at], line[at:]
	}
	return line, ""
}

// parseBlock reads "QM: text [= NAME] [BASE64]" after the language.
func parseBlock(language, rest string, failed bool) (header, error) {
	b := &block{language: mq.Language(language), failed: failed}
	if !b.language.Known() {
		return header{}, fmt.Errorf("%q is neither a language nor a directive", language)
	}
	h := header{entry: b}
	rest = strings.TrimSpace(rest)
	if at := headerBase64.FindStringIndex(rest); at != nil {
		h.base64, rest = true, strings.TrimSpace(rest[:at[0]])
	}
	if at := headerAttach.FindStringSubmatchIndex(rest); at != nil {
		h.attach, rest = rest[at[4]:at[5]], strings.TrimSpace(rest[:at[0]])
		if err := checkAttachmentName(h.attach); err != nil {
			return header{}, err
		}
	}
	manager, text, _ := strings.Cut(rest, ":")
	b.manager, b.text = strings.TrimSpace(manager), strings.TrimSpace(text)
	if err := checkManagerName(b.manager); err != nil {
		return header{}, err
	}
	if headerBase64.MatchString(b.text) || headerAttach.MatchString(b.text) {
		return header{}, fmt.Errorf("header of %q has extra text after \"= NAME BASE64\"", b.text)
	}
	if b.text == "" && !isQueryOptional(b.language) {
		return header{}, fmt.Errorf("%s %s has no query: add it after a colon", language, b.manager)
	}
	return h, nil
}

// isQueryOptional reports whether a header may omit the query, as for agent state and
// unsolicited messages.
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

// parseDirective parses the arguments of a directive.
func parseDirective(word string, args []string) (entry, error) {
	usage := map[string]string{
		"CLOCK":  "CLOCK [QM] 2026-05-28T02:00:00+02:00",
		"QMGR":   "QMGR NAME ibmi|multiplatforms|zos",
		"QSG":    "QSG NAME zos",
		"ZONE":   "ZONE QM Area/City",
		"MEMBER": "MEMBER QM QSG active|ended",
	}[word]
	switch {
	case word == "CLOCK" && len(args) == 1:
		return parseClock("", args[0])
	case word == "CLOCK" && len(args) == 2:
		return parseClock(args[0], args[1])
	case (word == "QMGR" || word == "QSG") && len(args) == 2:
		return parseTarget(word, args[0], args[1])
	case word == "ZONE" && len(args) == 2:
		return parseZone(args[0], args[1])
	case word == "MEMBER" && len(args) == 3 && (args[2] == "active" || args[2] == "ended"):
		return &member{manager: args[0], group: args[1], active: args[2] == "active"}, checkManagerName(args[0])
	}
	return nil, fmt.Errorf("invalid %s directive; the syntax is %s", word, usage)
}

// parseClock parses a time. The UTC offset is required, so that the file means the same
// on every machine.
func parseClock(manager, text string) (entry, error) {
	at, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return nil, fmt.Errorf("%q is not a time: %s", text, describeClockError(text, err))
	}
	return &clock{manager: manager, at: withFixedZone(at)}, nil
}

// describeClockError explains an invalid time. It avoids the time package's message,
// whose layout string looks like a real time and confuses readers.
func describeClockError(text string, err error) string {
	const form = "write date, T, time and the offset from UTC, as in 2026-05-28T02:00:00+02:00"
	if _, localErr := time.Parse("2006-01-02T15:04:05.999999999", text); localErr == nil {
		return "the offset from UTC is missing; " + form
	}
	var parseErr *time.ParseError
	if errors.As(err, &parseErr) && parseErr.Message != "" {
		return strings.TrimPrefix(parseErr.Message, ": ") + "; " + form
	}
	return form
}

// withFixedZone returns at with the same offset in a fixed zone. An offset with seconds
// cannot be written and becomes UTC.
func withFixedZone(at time.Time) time.Time {
	_, offset := at.Zone()
	if offset == 0 || offset%60 != 0 {
		return at.UTC()
	}
	return at.In(time.FixedZone("", offset))
}

func parseTarget(word, name, platform string) (entry, error) {
	p, err := mq.ParsePlatform(platform)
	if err != nil {
		return nil, err
	}
	if word == "QSG" && p != mq.ZOS {
		return nil, fmt.Errorf("a queue-sharing group must be on zos, not on %s", p)
	}
	return &target{name: name, platform: p, group: word == "QSG"}, checkManagerName(name)
}

func parseZone(name, area string) (entry, error) {
	if area == "Local" {
		return nil, errors.New("zone Local differs between machines: write Area/City")
	}
	if _, err := time.LoadLocation(area); err != nil {
		return nil, fmt.Errorf("zone of %s: %w", name, err)
	}
	return &zone{name: name, area: area}, checkManagerName(name)
}

// base64Width is the line length of written BASE64 bodies, as in MIME.
const base64Width = 76

// decodeBase64 decodes a body with lines of any length. An empty body is an error,
// because the file may have been truncated after the header.
func decodeBase64(text []byte) ([]byte, error) {
	encoded := strings.Join(strings.Fields(string(text)), "")
	if encoded == "" {
		return nil, errors.New("empty; the file may be truncated")
	}
	body, err := base64.StdEncoding.Strict().DecodeString(encoded)
	if err != nil {
		return nil, fmt.Errorf("the file may be truncated: %w", err)
	}
	return body, nil
}

// isPlainText reports whether body round-trips as lines: UTF-8, no carriage returns, and
// a final newline.
func isPlainText(body []byte) bool {
	return len(body) == 0 || utf8.Valid(body) && !bytes.ContainsRune(body, '\r') && bytes.HasSuffix(body, []byte("\n"))
}

// escapeBody prefixes a backslash to each line that begins with the header prefix or a
// backslash.
func escapeBody(body []byte) []byte {
	var out bytes.Buffer
	for line := range bytes.Lines(body) {
		if bytes.HasPrefix(line, []byte(headerPrefix)) || bytes.HasPrefix(line, []byte(`\`)) {
			out.WriteByte('\\')
		}
		out.Write(line)
	}
	return out.Bytes()
}

// encodeBase64 encodes body as lines of BASE64.
func encodeBase64(body []byte) []byte {
	encoded := base64.StdEncoding.EncodeToString(body)
	var out bytes.Buffer
	for len(encoded) > base64Width {
		out.WriteString(encoded[:base64Width])
		out.WriteByte('\n')
		encoded = encoded[base64Width:]
	}
	out.WriteString(encoded)
	out.WriteByte('\n')
	return out.Bytes()
}
