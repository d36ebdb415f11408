package transcript

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"regexp"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
)

// This file anonymises queries and the structured parts of responses: attributes, ini
// and JSON settings, paths and CSV tables. To "rewrite" text is to replace the names in
// it by pseudonyms. See [anonymiser] for the term "known name", and [strictness] for the
// levels lenient, strict and personal.

var (
	// structuredValue matches the structured parts of MQ output and files: an attribute
	// with its value (which may contain one pair of parentheses, as in CONNAME), a JSON
	// field, a quoted word or a version number.
	structuredValue = regexp.MustCompile(`([A-Za-z][A-Za-z0-9_]*)\(((?:'[^']*'|[^()']|\([^()]*\))*)\)` +
		`|"([A-Za-z_]+)"(\s*:\s*)"([^"]*)"` +
		`|'([^'\s]+)'` +
		`|(?i:\b(?:version|release|level|vrmf)[ \t:]+)[0-9]+(?:\.[0-9]+){1,3}\b`)
	iniStanza  = regexp.MustCompile(`^\s*([A-Za-z]+):\s*$`)
	iniComment = regexp.MustCompile(`^\s*[#;]`)
	iniSetting = regexp.MustCompile(`^(\s*)([A-Za-z]+)(\s*=\s*)(.*)$`)
	// valueWordPattern matches one name in a value.
	valueWordPattern = regexp.MustCompile(`[^\s,()']+`)
	// sqlCondition matches a COLUMN='value' condition of an SQL query.
	sqlCondition = regexp.MustCompile(`([A-Za-z0-9_]+)(\s*=\s*')((?:[^']|'')*)(')`)
	// managerID matches a QMID: a queue manager's name and creation time.
	managerID = regexp.MustCompile(`^([A-Za-z0-9._/%]{1,48})(_[0-9]{4}-[0-9]{2}-[0-9]{2}_[0-9]{2}\.[0-9]{2}\.[0-9]{2})$`)
	notBlank  = regexp.MustCompile(`\S+`)
)

// rewriteOutputLine rewrites a line of MQ output or of an MQ file. Values are rewritten
// according to their attribute; in the surrounding prose only known names are replaced.
func (s *anonymiser) rewriteOutputLine(line string) string {
	if iniComment.MatchString(line) {
		return s.rewriteFreeText(line, personal)
	}
	if m := iniStanza.FindStringSubmatch(line); len(m) > 1 && attributeNames[strings.ToUpper(m[1])] {
		return line
	}
	if m := iniSetting.FindStringSubmatch(line); m != nil {
		return m[1] + s.rewriteAttributeName(m[2]) + m[3] + s.rewriteSetting(m[2], m[4])
	}
	return s.rewriteStructuredValues(line, func(between string) string { return s.rewriteFreeText(between, lenient) })
}

// rewriteAttributeName keeps the name of an MQ attribute. In any other attribute name, it
// replaces the known names.
func (s *anonymiser) rewriteAttributeName(word string) string {
	if attributeNames[strings.ToUpper(word)] {
		return word
	}
	return s.rewriteKnownNames(word)
}

// rewriteStructuredValues rewrites the parts of a line that match structuredValue, and
// applies rewriteBetween to the text between them.
func (s *anonymiser) rewriteStructuredValues(line string, rewriteBetween func(string) string) string {
	var out strings.Builder
	end := 0
	for _, m := range structuredValue.FindAllStringSubmatchIndex(line, -1) {
		group := func(n int) string {
			if m[2*n] < 0 {
				return ""
			}
			return line[m[2*n]:m[2*n+1]]
		}
		out.WriteString(rewriteBetween(line[end:m[0]]))
		end = m[1]
		// The groups of structuredValue are 1 and 2 for an attribute, 3 to 5 for a JSON
		// field and 6 for a quoted word. Group n starts at m[2*n].
		switch {
		case m[2] >= 0:
			out.WriteString(s.rewriteAttributeName(group(1)) + "(" + s.rewriteValue(group(1), group(2)) + ")")
		case m[6] >= 0:
			out.WriteString(`"` + s.rewriteAttributeName(group(3)) + `"` + group(4) + `"` + s.rewriteSetting(group(3), group(5)) + `"`)
		case m[12] >= 0:
			out.WriteString("'" + s.rewriteValue("", group(6)) + "'")
		default:
			out.WriteString(line[m[0]:m[1]])
		}
	}
	out.WriteString(rewriteBetween(line[end:]))
	return out.String()
}

// rewriteValue rewrites an attribute's value. Any word that is not a number, a time or an
// MQ keyword is treated as a name.
func (s *anonymiser) rewriteValue(attribute, value string) string {
	attribute = strings.ToUpper(attribute)
	// Known names come first, because a name with a slash would be mistaken for a path.
	if pseudonym, known := s.pseudonyms.pseudonym(value); known && !enumeratedAttributes[attribute] {
		return pseudonym
	}
	if id := managerID.FindStringSubmatch(value); id != nil {
		return s.rewriteName(id[1]) + id[2]
	}
	switch {
	case textAttributes[attribute]:
		return s.rewriteFreeText(value, personal)
	case segmentAttributes[attribute]:
		return valueWordPattern.ReplaceAllStringFunc(value, s.rewriteSegment)
	case versionAttributes[attribute] && !strings.ContainsFunc(value, isLetter):
		return value
	case strings.Contains(value, "://"):
		return s.rewriteFreeText(value, strict)
	case strings.ContainsAny(value, `/\`) && strings.ContainsFunc(value, isLetter) && !numberTimeOrMessageID.MatchString(value):
		return s.rewritePath(value)
	}
	return valueWordPattern.ReplaceAllStringFunc(value, func(word string) string {
		upper := strings.ToUpper(word)
		if enumeratedAttributes[attribute] && vocabulary[upper] {
			return word
		}
		return s.rewriteValueWord(word)
	})
}

// rewriteValueWord rewrites one word of a value, which may be an address with a port.
func (s *anonymiser) rewriteValueWord(word string) string {
	host, port, _ := strings.Cut(word, ":")
	switch {
	case ipv4.MatchString(host):
		return s.rewriteName(host) + word[len(host):]
	case port != "" && numberTimeOrMessageID.MatchString(port) && !strings.Contains(port, ":"):
		return s.rewriteIfName(host) + word[len(host):]
	case productProgram.MatchString(strings.ToUpper(word)):
		return s.rewriteKnownNames(word)
	}
	if ip, ok := s.rewriteIPv6(word); ok {
		return ip
	}
	return s.rewriteIfName(word)
}

// rewriteSetting rewrites the value of an ini key or JSON field. A single word is treated
// like an attribute's value, and longer text like a line of MQ output.
func (s *anonymiser) rewriteSetting(key, value string) string {
	trimmed := strings.TrimSpace(value)
	switch {
	case versionAttributes[strings.ToUpper(key)]:
		return s.rewriteValue(key, value)
	case strings.HasPrefix(trimmed, "/") || strings.Contains(value, `:\`):
		return s.rewritePath(value)
	case namedField.MatchString(key), notBlank.FindString(value) == trimmed && !strings.ContainsAny(value, "()'"):
		return s.rewriteValue("", value)
	}
	return s.rewriteStructuredValues(value, func(between string) string { return s.rewriteFreeText(between, lenient) })
}

var pathPart = regexp.MustCompile(`[^/\\,'"]+`)

// rewritePath rewrites the components of a path. It keeps standard directories, and the
// suffixes such as .LIB that give the object type in IBM i paths.
func (s *anonymiser) rewritePath(path string) string {
	return pathPart.ReplaceAllStringFunc(path, func(part string) string {
		if standardPathParts[strings.ToUpper(strings.TrimSpace(part))] {
			return part
		}
		for _, kind := range []string{".LIB", ".USRSPC", ".JRNRCV", ".JRN", ".MSGQ"} {
			if base, ok := strings.CutSuffix(part, kind); ok {
				return s.rewriteName(base) + kind
			}
		}
		return s.rewriteIfName(part)
	})
}

// rewriteQuery rewrites the text of a query according to its language.
func (s *anonymiser) rewriteQuery(b *block) string {
	switch b.language {
	case mq.SQL, mq.DB2:
		return s.rewriteSQLQuery(b.language, b.text)
	case mq.UsrSpc:
		return pathOrHostPart.ReplaceAllStringFunc(b.text, s.rewriteName)
	case mq.LogDir, mq.File, mq.Space:
		return s.rewritePath(b.text)
	}
	if b.language.ServedByAgent() {
		if b.hasStandardAgentQuery() {
			return b.text
		}
		return s.rewriteFreeText(b.text, strict)
	}
	if b.language == mq.CTL {
		return s.rewriteControlCommand(b.text)
	}
	if b.language == mq.MVS {
		return s.rewriteXCFLine(b.text)
	}
	verb, rest := cutWord(b.text)
	return s.rewriteStructuredValues(verb, s.rewriteCommandWords) + s.rewriteStructuredValues(rest, s.rewriteCommandWords)
}

// rewriteSQLQuery rewrites a query for an SQL service. IBM's service names are kept; in
// any other text, known names are replaced.
func (s *anonymiser) rewriteSQLQuery(language mq.Language, text string) string {
	if _, _, err := classify.Classify(language, text); err != nil {
		text = s.rewriteFreeText(text, lenient)
	}
	return sqlCondition.ReplaceAllStringFunc(text, func(c string) string {
		m := sqlCondition.FindStringSubmatch(c)
		return m[1] + m[2] + s.rewriteCell(columnKindOf(m[1]), m[3]) + m[4]
	})
}

// rewriteCommandWords rewrites the words of a command, except its keywords.
func (s *anonymiser) rewriteCommandWords(text string) string {
	return notBlank.ReplaceAllStringFunc(text, func(word string) string {
		if attributeNames[strings.ToUpper(word)] {
			return word
		}
		return s.rewriteFreeText(word, lenient)
	})
}

// columnKind selects how a column's cells are anonymised.
type columnKind uint8

const (
	plainColumn    columnKind = iota // numbers, times and known values; any other word is treated as a name
	nameColumn                       // one name
	segmentColumn                    // a segment name
	textColumn                       // program-generated text
	personalColumn                   // text written by people
	jobColumn                        // 123456/USER/JOB
	programColumn                    // a program name; the names of MQ's own programs are kept
	digestColumn                     // hexadecimal digits
	identityColumn                   // key=value pairs that identify a log; see rewriteLogIdentity
)

// columnKinds classifies columns by their full name.
var columnKinds = map[string]columnKind{
	"JOURNAL_RECEIVER_NAME": segmentColumn, "ATTACHED_JOURNAL_RECEIVER_NAME": segmentColumn,
	"PREVIOUS_JOURNAL_RECEIVER": segmentColumn, "NEXT_JOURNAL_RECEIVER": segmentColumn, "SEGMENT": segmentColumn,
	"LIBRARY": nameColumn, "QUEUE_MANAGER": nameColumn, "STORE": nameColumn, "INCARNATION": identityColumn,
	"JOURNAL_NAME": nameColumn, "SOURCE_JOURNAL": nameColumn, "REMOTE_JOURNAL": nameColumn,
	"REMOTE_DATABASE_NAME": nameColumn, "RDB_NAME": nameColumn, "DEVICE_DESCRIPTION_NAME": nameColumn,
	"MESSAGE_QUEUE": nameColumn, "MESSAGE_QUEUE_NAME": nameColumn,
	"HOST_NAME": nameColumn, "USER_NAME": nameColumn, "AUTHORIZATION_NAME": nameColumn, "JOURNAL_ASPGRP": nameColumn,
	"FROM_JOB": jobColumn, "JOB_NAME": jobColumn,
	"MESSAGE_TOKENS": textColumn, "REASON": personalColumn, "TEXT": personalColumn, "JOURNAL_TEXT": personalColumn, "DESCRIPTIVE_TEXT": personalColumn,
	"FROM_PROGRAM": programColumn, "SHA256": digestColumn, "MESSAGE_KEY": digestColumn, "ASSOCIATED_MESSAGE_KEY": digestColumn,
}

// columnSuffixes classifies the remaining columns by suffix.
var columnSuffixes = []struct {
	suffix string
	kind   columnKind
}{
	{"_LIBRARY", nameColumn}, {"_SYSTEM", nameColumn}, {"_USER", nameColumn}, {"_ASP_NAME", nameColumn},
	{"_ASP_GROUP", nameColumn}, {"_TEXT", textColumn},
}

func columnKindOf(name string) columnKind {
	name = strings.ToUpper(strings.TrimSpace(name))
	if kind, ok := columnKinds[name]; ok {
		return kind
	}
	for _, s := range columnSuffixes {
		if strings.HasSuffix(name, s.suffix) {
			return s.kind
		}
	}
	return plainColumn
}

// rewriteTable rewrites a CSV response cell by cell. The first line names the columns.
func (s *anonymiser) rewriteTable(body []byte) ([]byte, error) {
	if len(bytes.TrimSpace(body)) == 0 {
		return body, nil
	}
	r := csv.NewReader(bytes.NewReader(body))
	r.FieldsPerRecord = -1
	rows, err := r.ReadAll()
	if err != nil {
		return nil, fmt.Errorf("not CSV, so names in it cannot be found: %w", err)
	}
	kinds := make([]columnKind, len(rows[0]))
	for i, name := range rows[0] {
		kinds[i] = columnKindOf(name)
		if kinds[i] == plainColumn && !columnNames[strings.ToUpper(strings.TrimSpace(name))] {
			rows[0][i] = s.rewriteFreeText(name, lenient)
		}
	}
	for _, row := range rows[1:] {
		for i := range row {
			kind := plainColumn
			if i < len(kinds) {
				kind = kinds[i]
			}
			row[i] = s.rewriteCell(kind, row[i])
		}
	}
	var out bytes.Buffer
	w := csv.NewWriter(&out)
	if err := w.WriteAll(rows); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// digest matches a hexadecimal hash or message key.
var digest = regexp.MustCompile(`^(0[xX])?[0-9A-Fa-f]*[0-9][0-9A-Fa-f]*$`)

func (s *anonymiser) rewriteCell(kind columnKind, cell string) string {
	switch kind {
	case nameColumn:
		return s.rewriteName(cell)
	case segmentColumn:
		return s.rewriteSegment(cell)
	case personalColumn:
		return s.rewriteUserText(cell)
	case textColumn:
		return s.rewriteFreeText(cell, strict)
	case digestColumn:
		if len(cell) >= 8 && digest.MatchString(cell) {
			return s.rewriteKnownNames(cell)
		}
	case identityColumn:
		return s.rewriteLogIdentity(cell)
	case programColumn:
		return s.rewriteProgram(cell)
	case jobColumn:
		parts := strings.Split(cell, "/")
		for i := range parts {
			if !numberTimeOrMessageID.MatchString(parts[i]) {
				parts[i] = s.rewriteProgram(parts[i])
			}
		}
		return strings.Join(parts, "/")
	}
	return s.rewritePlainCell(cell)
}

// rewriteLogIdentity rewrites an INCARNATION cell: the key=value pairs that distinguish a
// log from an earlier log of the same name. The result still matches the anonymised QMID
// and LOGPATH attributes. Keys and times are kept.
func (s *anonymiser) rewriteLogIdentity(cell string) string {
	parts := strings.Split(cell, "; ")
	for i, part := range parts {
		switch key, value, _ := strings.Cut(part, "="); key {
		case "qmid", "log":
			parts[i] = key + "=" + s.rewriteValue(key, value)
		case "begun", "since", "life":
			parts[i] = key + "=" + s.rewriteFreeText(value, strict)
		default:
			parts[i] = s.rewritePlainCell(part)
		}
	}
	return strings.Join(parts, "; ")
}

// rewriteProgram rewrites a program or job name. The names of MQ's own programs are kept.
func (s *anonymiser) rewriteProgram(name string) string {
	if productProgram.MatchString(strings.ToUpper(strings.TrimSpace(name))) {
		return s.rewriteKnownNames(name)
	}
	return s.rewriteName(name)
}

// rewritePlainCell rewrites a cell that should hold a number, time or state. Any other
// word is treated as a name.
func (s *anonymiser) rewritePlainCell(cell string) string {
	trimmed := strings.TrimSpace(cell)
	switch {
	case trimmed == "" || vocabulary[strings.ToUpper(trimmed)]:
		return cell
	case strings.ContainsAny(trimmed, " \t\n\r/\\:@"):
		return s.rewriteFreeText(cell, strict)
	}
	return s.rewriteIfName(cell)
}
