package transcript

import (
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

var (
	// structuredValue matches the structured parts of MQ output and files.
	structuredValue = lazyregexp.New(`([A-Za-z][A-Za-z0-9_]*)\(((?:'[^']*'|[^()']|\([^()]*\))*)\)` + // QMNAME(QM1) or CONNAME(host(1414))
		`|"([A-Za-z_]+)"(\s*:\s*)"([^"]*)"` + // "host": "lnx1"
		`|'([^'\s]+)'` + // 'APP.IN'
		`|(?i:\b(?:version|release|level|vrmf)[ \t:]+)[0-9]+(?:\.[0-9]+){1,3}\b`) // Version: 9.3.0.15
	iniStanza  = lazyregexp.New(`^\s*([A-Za-z]+):\s*$`) // QueueManager:
	iniComment = lazyregexp.New(`^\s*[#;]`)
	iniSetting = lazyregexp.New(`^(\s*)([A-Za-z]+)(\s*=\s*)(.*)$`) // Name=QM1
	// valueWordPattern matches one name in a value.
	valueWordPattern = lazyregexp.New(`[^\s,()']+`)
	// sqlCondition matches a COLUMN='value' condition of an SQL query.
	sqlCondition = lazyregexp.New(`([A-Za-z0-9_]+)(\s*=\s*')((?:[^']|'')*)(')`)
	// managerID matches a QMID: a queue manager's name and creation time, such as
	// QM1_2024-03-01_10.15.00.
	managerID = lazyregexp.New(`^([A-Za-z0-9._/%]{1,48})(_[0-9]{4}-[0-9]{2}-[0-9]{2}_[0-9]{2}\.[0-9]{2}\.[0-9]{2})$`)
	notBlank  = lazyregexp.New(`\S+`)
)

// The submatches of structuredValue.
const (
	attributeNameGroup = 1 + iota
	attributeValueGroup
	jsonKeyGroup
	jsonColonGroup
	jsonValueGroup
	quotedWordGroup
)

// rewriteOutputLine rewrites a line of MQ output or of an MQ file. Values are rewritten
// according to their attribute; in the surrounding prose only known names are replaced.
func (s *anonymiser) rewriteOutputLine(line string) string {
	if iniComment.MatchString(line) {
		return s.rewriteComment(line)
	}
	if m := iniStanza.FindStringSubmatch(line); len(m) > 1 && attributeNames[strings.ToUpper(m[1])] {
		return line
	}
	if m := iniSetting.FindStringSubmatch(line); m != nil {
		indent, key, equals, value := m[1], m[2], m[3], m[4]
		return indent + s.rewriteAttributeName(key) + equals + s.rewriteSetting(key, value)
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
		matched := func(n int) bool { return m[2*n] >= 0 }
		group := func(n int) string { return line[m[2*n]:m[2*n+1]] }
		out.WriteString(rewriteBetween(line[end:m[0]]))
		end = m[1]
		switch {
		case matched(attributeNameGroup):
			name, value := group(attributeNameGroup), group(attributeValueGroup)
			out.WriteString(s.rewriteAttributeName(name) + "(" + s.rewriteValue(name, value) + ")")
		case matched(jsonKeyGroup):
			key, value := group(jsonKeyGroup), group(jsonValueGroup)
			out.WriteString(`"` + s.rewriteAttributeName(key) + `"` + group(jsonColonGroup) + `"` + s.rewriteSetting(key, value) + `"`)
		case matched(quotedWordGroup):
			out.WriteString("'" + s.rewriteValue("", group(quotedWordGroup)) + "'")
		default: // a version number, which must not be mistaken for an IP address
			out.WriteString(line[m[0]:m[1]])
		}
	}
	out.WriteString(rewriteBetween(line[end:]))
	return out.String()
}

// rewriteValue rewrites an attribute's value. Any word that is not a number, a time or an
// MQ keyword is treated as a name. attribute is empty if the value belongs to none.
func (s *anonymiser) rewriteValue(attribute, value string) string {
	attribute = strings.ToUpper(attribute)
	// A version looks like an IP address, and may have been collected as one from other text.
	if versionAttributes[attribute] && ipv4.MatchString(value) {
		return value
	}
	// Known names come next, because a name with a slash would be mistaken for a path.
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
	case strings.Contains(value, "://"): // a URL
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

// rewriteValueWord rewrites one word of a value, which may be an address with a port,
// such as lnx1:1414. The port is kept.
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
	isSingleWord := notBlank.FindString(value) == trimmed && !strings.ContainsAny(value, "()'")
	switch {
	case versionAttributes[strings.ToUpper(key)]:
		return s.rewriteValue(key, value)
	case strings.HasPrefix(trimmed, "/") || strings.Contains(value, `:\`):
		return s.rewritePath(value)
	case keyOfNameValue.MatchString(key), isSingleWord:
		return s.rewriteValue("", value)
	}
	return s.rewriteStructuredValues(value, func(between string) string { return s.rewriteFreeText(between, lenient) })
}

// pathPart matches one component of a Unix or Windows path.
var pathPart = lazyregexp.New(`[^/\\,'"]+`)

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

var diskDetail = lazyregexp.New(`^(?:inodes [0-9]+ [0-9]+|read-only|read-write)$`)

// rewriteDiskLine rewrites a line of the response for several disks. The name of a file system
// may contain that of its server.
func (s *anonymiser) rewriteDiskLine(line string) string {
	if line == "error "+mq.NoDirectory || diskDetail.MatchString(line) {
		return line
	}
	if reason, isError := strings.CutPrefix(line, "error "); isError {
		return "error " + s.rewriteFreeText(reason, strict)
	}
	fileSystem, directory, _ := strings.Cut(line, mq.SpaceSeparator)
	rewrite := func(word string) string {
		if server, export, isRemote := strings.Cut(word, ":/"); isRemote {
			return s.rewriteValueWord(strings.Trim(server, "[]")) + ":/" + s.rewritePath(export)
		}
		return pathPart.ReplaceAllStringFunc(word, s.rewriteValueWord)
	}
	return notBlank.ReplaceAllStringFunc(fileSystem, rewrite) + mq.SpaceSeparator + s.rewritePath(directory)
}

// rewriteQuery rewrites the query of a transcript block according to its language.
func (s *anonymiser) rewriteQuery(b *block) string {
	switch b.language {
	case mq.SQL, mq.DB2:
		return s.rewriteSQLQuery(b.language, b.text)
	case mq.UsrSpc:
		return pathOrHostPart.ReplaceAllStringFunc(b.text, s.rewriteName)
	case mq.LogDir, mq.Zeroed, mq.Heads, mq.DirID, mq.File:
		return s.rewritePath(b.text)
	case mq.Space:
		paths := strings.Split(b.text, mq.SpaceSeparator)
		for i, path := range paths {
			paths[i] = s.rewritePath(path)
		}
		return strings.Join(paths, mq.SpaceSeparator)
	}
	// The agent itself responds to these queries, for example with its holds and notes.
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

// rewriteSQLQuery rewrites the values in the conditions of an SQL query. If the
// classifier accepts the query, the rest of it consists of IBM's names and is kept.
// Otherwise the known names in the rest are replaced too.
func (s *anonymiser) rewriteSQLQuery(language mq.Language, text string) string {
	if _, _, err := classify.Classify(language, text); err != nil {
		text = s.rewriteFreeText(text, lenient)
	}
	return sqlCondition.ReplaceAllStringFunc(text, func(c string) string {
		m := sqlCondition.FindStringSubmatch(c)
		column, opening, value, closing := m[1], m[2], m[3], m[4]
		return column + opening + s.rewriteCell(columnKindOf(column), value) + closing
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
