package transcript

import (
	"bytes"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/encoding/charmap"

	"github.com/mqhk/mqhk/core/mq"
)

// Field offsets in AMQJRNINF: the receiver has 10 characters, the library 10 and the time
// 17.
const (
	libraryOffset = 10
	timeOffset    = 20
	userSpaceSize = 37
)

// receiver keeps a blank-padded receiver name, except for known names inside it.
func (s *scrubber) receiver(field string) string {
	name := strings.TrimRight(field, " ")
	return s.segment(name) + field[len(name):]
}

// userSpace rewrites an AMQJRNINF user space in EBCDIC or, if written by hand, ASCII. The
// library is replaced, the receiver and time are kept, and any trailing data is zeroed
// or, if it is text, masked.
func (s *scrubber) userSpace(body []byte) ([]byte, error) {
	if len(body) < userSpaceSize {
		return nil, errors.New("shorter than the 37 characters of AMQJRNINF, so the library in it cannot be found")
	}
	out := bytes.Clone(body)
	decode, encode := func(b byte) byte { return b }, func(b byte) byte { return b }
	if isEBCDIC(body[timeOffset:userSpaceSize]) || isEBCDIC(body[:libraryOffset]) {
		decode, encode = fromEBCDIC, toEBCDIC
	}
	for _, field := range []struct {
		from, to int
		rewrite  func(string) string
	}{{0, libraryOffset, s.receiver}, {libraryOffset, timeOffset, s.name}, {timeOffset, userSpaceSize, maskLetters}} {
		text := make([]byte, field.to-field.from)
		for i := range text {
			if text[i] = decode(body[field.from+i]); text[i] < ' ' || text[i] > '~' {
				return nil, errors.New("a name in it is not readable")
			}
		}
		renamed := field.rewrite(string(text))
		if len(renamed) != len(text) {
			return nil, errors.New("a name in it is not readable")
		}
		for i := range text {
			out[field.from+i] = encode(renamed[i])
		}
	}
	switch trailer := out[userSpaceSize:]; {
	case isPlainText(body):
		copy(trailer, mask(string(trailer)))
	case len(bytes.Trim(trailer, "\r\n")) > 0:
		clear(trailer)
	}
	return out, nil
}

// maskLetters keeps only the digits of a time field. Any letters overflowed from a name
// that is too long.
func maskLetters(field string) string {
	return strings.Map(func(r rune) rune {
		if isLetter(r) {
			return 'X'
		}
		return r
	}, field)
}

// isEBCDIC reports whether field is EBCDIC: it has a byte above 0x7f or consists of
// EBCDIC asterisks.
func isEBCDIC(field []byte) bool {
	for _, b := range field {
		if b >= 0x80 || b == 0x5c && bytes.Count(field, []byte{0x5c}) == len(field) {
			return true
		}
	}
	return false
}

// toEBCDIC converts to CCSID 37. Of the characters in names, only $, # and @ differ
// between EBCDIC CCSIDs.
func toEBCDIC(b byte) byte {
	code, _ := charmap.CodePage037.EncodeRune(rune(b)) // pseudonyms are always encodable
	return code
}

// fromEBCDIC converts from CCSID 37. It returns 0 for a non-ASCII character.
func fromEBCDIC(b byte) byte {
	if r := charmap.CodePage037.DecodeByte(b); r <= unicode.MaxASCII {
		return byte(r)
	}
	return 0
}

// otherProductLog matches the vendor-named files by which a plan recognises a Db2 or
// Domino log directory.
var otherProductLog = regexp.MustCompile(`(?i)^(SQLOG[A-Z]{3}(\.G?LFH)?(\.[0-9]+)?|SQLLPATH\.TAG|NLOGCTRL\.LFH|S[0-9]{7}\.TXN)$`)

// fileMode matches a mode in ls format.
var fileMode = regexp.MustCompile(`^[-a-zD][-rwxsStTlL]{9}[+.@]?$`)

// directoryLine rewrites a "name size [mtime owner mode]" line of a LOGDIR response. A
// name or owner with blanks is quoted as in Go.
func (s *scrubber) directoryLine(line string) string {
	var out strings.Builder
	for field := 0; line != ""; field++ {
		blanks := line[:len(line)-len(strings.TrimLeft(line, " \t"))]
		out.WriteString(blanks)
		word, rest := cutField(line[len(blanks):])
		line = rest
		switch field {
		case 0:
			word = rewriteQuoted(word, s.fileName)
		case 3:
			word = rewriteQuoted(word, s.owner)
		default: // only numbers, times and modes belong here
			if !harmless.MatchString(word) && !fileMode.MatchString(word) {
				word = s.freeText(word, strict)
			}
		}
		out.WriteString(word)
	}
	return out.String()
}

// cutField splits the first, possibly quoted, field from line.
func cutField(line string) (field, rest string) {
	field, err := strconv.QuotedPrefix(line)
	if err != nil {
		field = line[:len(line)-len(strings.TrimLeftFunc(line, func(r rune) bool { return r != ' ' && r != '\t' }))]
	}
	return field, line[len(field):]
}

// rewriteQuoted applies rewrite to a field, inside its quotes if it has any.
func rewriteQuoted(field string, rewrite func(string) string) string {
	inside, err := strconv.Unquote(field)
	if err != nil {
		return rewrite(field)
	}
	return strconv.Quote(rewrite(inside))
}

// fileName rewrites the name of a file in a log directory.
func (s *scrubber) fileName(name string) string {
	if otherProductLog.MatchString(name) {
		return s.knownNames(name)
	}
	return s.path(name)
}

// owner rewrites user, or user:group.
func (s *scrubber) owner(owner string) string {
	user, group, hasGroup := strings.Cut(owner, ":")
	if !hasGroup {
		return s.maybeName(user)
	}
	return s.maybeName(user) + ":" + s.maybeName(group)
}

// idField matches a user or group in the output of id, such as 999(mqm).
var idField = regexp.MustCompile(`([0-9]+)\(([^()]*)\)`)

// idLine rewrites a line of output from id.
func (s *scrubber) idLine(line string) string {
	var out strings.Builder
	end := 0
	for _, m := range idField.FindAllStringSubmatchIndex(line, -1) {
		out.WriteString(s.freeText(line[end:m[0]], lenient))
		out.WriteString(line[m[0]:m[4]] + s.name(line[m[4]:m[5]]) + ")")
		end = m[1]
	}
	out.WriteString(s.freeText(line[end:], lenient))
	return out.String()
}

// controlCommand rewrites a control command, keeping its name and flags.
func (s *scrubber) controlCommand(text string) string {
	verb, rest := cutWord(text)
	return s.keywords(verb) + notBlank.ReplaceAllStringFunc(rest, func(word string) string {
		if strings.HasPrefix(word, "-") {
			return word
		}
		return s.keywords(word)
	})
}

var (
	// dataSetForm matches a data set name, including the generic form with an asterisk
	// for the owner (DSGROUP of DEFINE CFSTRUCT).
	dataSetForm = regexp.MustCompile(`^[A-Z@#$][A-Z0-9@#$-]{0,7}(\.([A-Z@#$][A-Z0-9@#$-]{0,7}|\*))+$`)
	// plainQualifier matches qualifiers that only describe a data set's purpose: log
	// copies, archive numbers and times, page sets.
	plainQualifier = regexp.MustCompile(`^(\*|LOGCOPY[12]|ARCLOG[12]|ARC[12]|BSDS[0-9]{0,2}|DS[0-9]{2,3}|SMDS|DATA|PSID[0-9]{2}|[ABDT][0-9]{5,7})$`)
	// logPosition matches an RBA or LRSN.
	logPosition = regexp.MustCompile(`^[0-9A-F]*[0-9][0-9A-F]*[0-9][0-9A-F]*$`)

	sizeValue = regexp.MustCompile(`^[0-9]+[KMG]$`)

	// listcatField matches a LISTCAT field: label, dashes, value.
	listcatField = regexp.MustCompile(`([A-Z][A-Z0-9/]*(?:-[A-Z0-9]+)*)( ?-{2,} ?)([^\s-]\S*)`)
	// hardcopySystem matches the start of a hardcopy log line and captures the system and
	// job.
	hardcopySystem = regexp.MustCompile(`^( ?[NMWXO][A-Z]? +[0-9A-F]{7,8} +)([A-Z0-9@#$]{1,8})( +[0-9]{5,7} [0-9:.]{11} +)([A-Z0-9@#$]{1,8})( +[0-9A-F]{8} )`)
	// groupRow matches a row of DISPLAY GROUP.
	groupRow    = regexp.MustCompile(`^([A-Z0-9@#$]{1,4} +[0-9]{1,3} +\S{1,8} +(?:ACTIVE|INACTIVE|FAILED|CREATED|UNKNOWN) +[0-9]{3,4} +)([A-Z0-9@#$]{1,4})\b`)
	volumeField = regexp.MustCompile(`\b((?:COPY[12])?VOL(?:UME|SER)?=)([A-Z0-9@#$]{1,6})\b`)
	// xcfName, xcfCF and xcfRow match the names in the output of D XCF,STR.
	xcfName = regexp.MustCompile(`(STRNAME ?[=:] ?)([A-Z0-9@#$_]+)`)
	xcfCF   = regexp.MustCompile(`(CFNAME *: )(\S+)`)
	xcfRow  = regexp.MustCompile(`^( *)CSQE(\S{4})(\S{4})(\S{0,4})( +[0-9A-F]{1,3} +[0-9A-F]{8} +)(\S+)( +)(\S+)`)
)

// catalogNameFields lists the LISTCAT fields that hold an unqualified name.
var catalogNameFields = wordSet(`VOLSER STORAGECLASS MANAGEMENTCLASS DATACLASS DATASET-OWNER`)

// isAmount reports whether word is an RBA or LRSN of 12 or 16 hexadecimal digits, or a
// size with a suffix, as in DSBLOCK(256K).
func isAmount(word string) bool {
	return (len(word) == 12 || len(word) == 16) && logPosition.MatchString(word) || sizeValue.MatchString(word)
}

// groupNames returns the names of the queue-sharing groups, and whether any target is on
// z/OS.
func (t *Transcript) groupNames() (names []string, zos bool) {
	for _, e := range t.entries {
		if declared, ok := e.(*target); ok {
			zos = zos || declared.platform == mq.ZOS
			if declared.group {
				names = append(names, strings.ToUpper(declared.name))
			}
		}
	}
	return names, zos
}

// dataSet rewrites a data set name one qualifier at a time, which preserves shared
// prefixes and generic names.
func (s *scrubber) dataSet(name string) string {
	parts := strings.Split(name, ".")
	for i, part := range parts {
		parts[i] = s.qualifier(part)
	}
	return strings.Join(parts, ".")
}

// qualifier rewrites one qualifier. A queue manager or group name inside it gets its
// usual pseudonym.
func (s *scrubber) qualifier(part string) string {
	switch {
	case part == "" || plainQualifier.MatchString(part) || ibmSupplied[part] || !strings.ContainsFunc(part, isLetter):
		return part
	case s.lexicon.managers[part]:
		return s.name(part)
	}
	for _, manager := range s.lexicon.byLength {
		if before, after, found := strings.Cut(part, manager); found {
			return s.qualifier(before) + s.name(manager) + s.qualifier(after)
		}
	}
	if s.collecting {
		s.lexicon.collectQualifier(part)
		return part
	}
	if pseudonym := s.lexicon.pseudonyms[part]; pseudonym != "" {
		return pseudonym
	}
	return s.lexicon.qualifierPseudonyms[part]
}

// collectQualifier collects a qualifier. A long one is replaced everywhere; a short one,
// such as DATA, only in data set names, because it is too often an ordinary word.
func (l *lexicon) collectQualifier(part string) {
	if len(part) >= minEmbeddedLength && !vocabulary[part] && !l.isKept(part) {
		l.fragments[part] = true
		return
	}
	l.qualifiers[part] = true
}

// assignQualifiers assigns pseudonyms to the short qualifiers.
func (l *lexicon) assignQualifiers() {
	taken := map[string]bool{}
	parts := make([]string, 0, len(l.qualifiers))
	for part := range l.qualifiers {
		parts = append(parts, part)
	}
	slices.Sort(parts)
	for _, part := range parts {
		for attempt := range uint32(maxAttempts) {
			pseudonym := l.generate(part, attempt)
			free := !taken[pseudonym] && !l.names[pseudonym] && !l.taken[pseudonym] && !l.qualifiers[pseudonym] && !plainQualifier.MatchString(pseudonym)
			if l.qualifierPseudonyms[part] = pseudonym; free {
				break
			}
		}
		taken[l.qualifierPseudonyms[part]] = true
	}
}

// initZOS records the queue manager and group names that may occur inside z/OS names.
func (l *lexicon) initZOS(t *Transcript) {
	if l.groups, l.zos = t.groupNames(); !l.zos {
		return
	}
	for manager := range t.managers() {
		l.managers[manager] = true
		l.byLength = append(l.byLength, manager)
	}
	slices.SortFunc(l.byLength, func(a, b string) int {
		if len(a) != len(b) {
			return len(b) - len(a)
		}
		return strings.Compare(a, b)
	})
}

// listcat rewrites a line of LISTCAT output, in which dashes join each label to its
// value.
func (s *scrubber) listcat(line string) string {
	var out strings.Builder
	end := 0
	for _, m := range listcatField.FindAllStringSubmatchIndex(line, -1) {
		out.WriteString(s.freeText(line[end:m[0]], lenient))
		label, value := line[m[2]:m[3]], line[m[6]:m[7]]
		switch {
		case value == "(NULL)":
		case dataSetForm.MatchString(value):
			value = s.dataSet(value)
		case catalogNameFields[label]:
			value = s.maybeName(value)
		}
		out.WriteString(line[m[2]:m[6]] + value)
		end = m[7]
	}
	out.WriteString(s.freeText(line[end:], lenient))
	return out.String()
}

// zosLine rewrites the names that z/OS output identifies only by position, then treats
// the line like any other output.
func (s *scrubber) zosLine(line string) string {
	if m := hardcopySystem.FindStringSubmatch(line); m != nil {
		line = m[1] + s.maybeName(m[2]) + m[3] + s.job(m[4]) + m[5] + line[len(m[0]):]
	}
	if m := groupRow.FindStringSubmatch(line); m != nil {
		line = m[1] + s.maybeName(m[2]) + line[len(m[0]):]
	}
	line = volumeField.ReplaceAllStringFunc(line, func(text string) string {
		label, serial, _ := strings.Cut(text, "=")
		return label + "=" + s.maybeName(serial)
	})
	line = s.xcfLine(line)
	return s.rewriteOutputLine(line)
}

// job rewrites a job name, but keeps a job number.
func (s *scrubber) job(name string) string {
	if bare := strings.TrimLeft(name, "STCJOBU"); strings.Trim(bare, "0123456789") == "" {
		return name
	}
	return s.maybeName(name)
}

// xcfLine rewrites coupling facility output. Structure names begin with the group name;
// connector names consist of the group, the queue manager and a number.
func (s *scrubber) xcfLine(line string) string {
	line = xcfName.ReplaceAllStringFunc(line, func(text string) string {
		m := xcfName.FindStringSubmatch(text)
		return m[1] + s.xcfStructure(m[2])
	})
	line = xcfCF.ReplaceAllStringFunc(line, func(text string) string {
		m := xcfCF.FindStringSubmatch(text)
		return m[1] + s.maybeName(m[2])
	})
	m := xcfRow.FindStringSubmatch(line)
	if m == nil {
		return line
	}
	return m[1] + "CSQE" + s.paddedName(m[2]) + s.paddedName(m[3]) + m[4] + m[5] + s.maybeName(m[6]) + m[7] + s.maybeName(m[8]) + line[len(m[0]):]
}

// xcfStructure rewrites a structure name in its coupling facility form.
func (s *scrubber) xcfStructure(name string) string {
	for _, group := range s.lexicon.groups {
		const groupWidth = 4
		prefix := group + strings.Repeat("@", max(0, groupWidth-len(group)))
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			return s.paddedName(prefix) + s.name(rest)
		}
	}
	return s.maybeName(name)
}

// paddedName rewrites a name that is padded with @.
func (s *scrubber) paddedName(name string) string {
	bare := strings.TrimRight(name, "@")
	return s.name(bare) + name[len(bare):]
}
