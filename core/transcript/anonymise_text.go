package transcript

import (
	"net/netip"
	"strings"
	"unicode"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// strictness selects which other words of free text are masked. Known names are replaced
// at every level.
type strictness uint8

const (
	lenient  strictness = iota // sentences of MQ messages: unknown words are kept
	strict                     // program-generated text: unknown words are masked
	personal                   // text written by people: unknown words and numbers other than times are masked
)

var (
	// textToken matches a token of free text: a timestamp, a URL, or a word with the
	// punctuation used in names, paths and addresses.
	textToken = lazyregexp.New(`[0-9]{4}-[0-9]{2}-[0-9]{2} [0-9]{2}[.:][0-9]{2}[.:][0-9]{2}([.,][0-9]+)?|[A-Za-z][A-Za-z0-9+.-]*://[^\s"'<>()` + "`" + `]+|[\pL\pN_.$#@%!&/\\*:+~-]+`)
	// numberTimeOrMessageID matches words that cannot be names: text without letters, a
	// time such as 2026-05-28T02:00:00Z, or a message ID such as AMQ7460I, CSQJ322I,
	// SQL0204 or CPF7022.
	numberTimeOrMessageID = lazyregexp.New(`^([^\pL]*|[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]+(Z|[+-][0-9:]+)?|AMQ[0-9]{4,5}[A-Z]?|CSQ[A-Z0-9][0-9]{3}[A-Z]?|SQL[0-9]{4,5}[A-Z]?|SQLSTATE[0-9]{5}|(CP[A-Z]|MCH)[0-9A-F]{4})$`)
	// alphanumericWord matches a sequence of letters and digits.
	alphanumericWord = lazyregexp.New(`[\pL\pN]+`)
	// trailingTimestamp matches a word that ends in a timestamp, such as
	// QMSATURN.Q20260527140535123. The values in an IBM i message have fixed-width
	// fields, so no blank separates a ten-character library name from the time that
	// follows it.
	trailingTimestamp = lazyregexp.New(`^(.*[^0-9])([0-9]{13,})$`)
	// segmentNameForm matches an IBM i object name or a data set name.
	segmentNameForm = lazyregexp.New(`^[A-Za-z0-9_#$@.*]{1,44}$`)
	// pathOrHostPart matches the text between slashes, backslashes and colons.
	pathOrHostPart = lazyregexp.New(`[^/\\:]+`)
)

func isLetter(r rune) bool { return unicode.IsLetter(r) }

// rewriteName returns the pseudonym of a name, or collects the name in the first pass. An
// IBM-supplied name is kept, except for known names inside it.
func (s *anonymiser) rewriteName(name string) string {
	trimmed := strings.TrimSpace(name)
	upper := strings.ToUpper(trimmed)
	switch {
	case upper == "" || ibmSupplied[upper]:
		return name
	case s.pseudonyms.isExempt(upper):
		return s.rewriteKnownNames(name)
	case s.pseudonyms.zos && dataSetForm.MatchString(trimmed):
		return strings.Replace(name, trimmed, s.rewriteDataSet(trimmed), 1)
	case s.collecting:
		s.pseudonyms.collect(upper)
		return name
	}
	pseudonym, _ := s.pseudonyms.pseudonym(trimmed)
	return strings.Replace(name, trimmed, pseudonym, 1)
}

// rewriteIfName rewrites a word that may or may not be a name. Numbers, times, words in
// [vocabulary] and single characters are kept unless they are known names. Any other word
// is passed to rewriteName.
func (s *anonymiser) rewriteIfName(word string) string {
	trimmed := strings.TrimSpace(word)
	if pseudonym, known := s.pseudonyms.pseudonym(trimmed); known {
		return strings.Replace(word, trimmed, pseudonym, 1)
	}
	if ipv4.MatchString(trimmed) {
		return s.rewriteName(word)
	}
	if len([]rune(trimmed)) < 2 || s.pseudonyms.zos && isLogPositionOrSize(trimmed) ||
		numberTimeOrMessageID.MatchString(trimmed) || vocabulary[strings.ToUpper(trimmed)] {
		return word
	}
	return s.rewriteName(word)
}

// rewriteKnownNames replaces only the known names in text.
func (s *anonymiser) rewriteKnownNames(text string) string {
	if s.collecting {
		return text
	}
	return s.pseudonyms.replaceKnownNames(text)
}

// rewriteSegment rewrites the name of a receiver, extent or archive log. The name is
// kept, except for known names inside it. The library in LIBRARY/RECEIVER is replaced.
func (s *anonymiser) rewriteSegment(text string) string {
	nameStart := strings.LastIndexByte(text, '/') + 1
	qualifier, name := text[:nameStart], text[nameStart:]
	if !segmentNameForm.MatchString(strings.TrimSpace(name)) {
		return s.rewriteFreeText(text, strict)
	}
	if s.collecting {
		s.pseudonyms.segments[strings.ToUpper(strings.TrimSpace(name))] = true
	}
	return pathOrHostPart.ReplaceAllStringFunc(qualifier, s.rewriteName) + s.rewriteKnownNames(name)
}

// rewriteFreeText replaces known names, addresses and absolute paths by pseudonyms, and
// keeps segment names and times.
func (s *anonymiser) rewriteFreeText(text string, level strictness) string {
	return textToken.ReplaceAllStringFunc(text, func(token string) string {
		key := tokenKey{token, level}
		rewritten, ok := s.tokenCache[key]
		if !ok {
			rewritten = s.rewriteToken(token, level)
			s.tokenCache[key] = rewritten
		}
		return rewritten
	})
}

// noteTag matches the key=value tags that "mqhk note" appends to the text of a
// queue-sharing group's notes: log positions such as restart=000000050000, and the group
// name, as in qsg=QSG1. Plans read these tags, so they must not be masked.
var noteTag = lazyregexp.New(`\b(?:(?:restart|offline|pagesets|unit|copied|lrsn)=[0-9A-F]{12}(?:[0-9A-F]{4})?\b|qsg=(\S{1,4})$)`)

// rewriteUserText rewrites text written by a person, and keeps its note tags.
func (s *anonymiser) rewriteUserText(text string) string {
	var out strings.Builder
	end := 0
	for _, match := range noteTag.FindAllStringSubmatchIndex(text, -1) {
		tag := text[match[0]:match[1]]
		// The submatch is the group name in a qsg= tag, which needs a pseudonym.
		if groupNameStart := match[2]; groupNameStart >= 0 {
			tag = text[match[0]:groupNameStart] + s.rewriteName(text[groupNameStart:match[1]])
		}
		out.WriteString(s.rewriteFreeText(text[end:match[0]], personal) + tag)
		end = match[1]
	}
	return out.String() + s.rewriteFreeText(text[end:], personal)
}

// tokenKey is the key of the token cache.
type tokenKey struct {
	text  string
	level strictness
}

// rewriteToken rewrites one token of free text.
func (s *anonymiser) rewriteToken(token string, level strictness) string {
	trimmed := strings.TrimRight(token, ".:,;!-")
	punctuation := token[len(trimmed):]
	if strings.Contains(trimmed, "://") {
		return s.rewriteURL(trimmed) + punctuation
	}
	if pseudonym, known := s.pseudonyms.pseudonym(trimmed); known {
		return pseudonym + punctuation
	}
	if ip, ok := s.rewriteIPv6(trimmed); ok {
		return ip + punctuation
	}
	switch {
	case numberTimeOrMessageID.MatchString(trimmed):
		return s.rewriteNumber(trimmed, level) + punctuation
	case emailAddress.MatchString(trimmed):
		return s.rewriteName(trimmed) + punctuation
	case absolutePath.MatchString(trimmed):
		return s.rewritePath(trimmed) + punctuation
	}
	return pathOrHostPart.ReplaceAllStringFunc(trimmed, func(part string) string { return s.rewriteWord(part, level) }) + punctuation
}

// rewriteNumber rewrites a time, a message ID or text without letters. These are kept,
// except for IPv4 addresses and, at the level personal, numbers that are not times.
func (s *anonymiser) rewriteNumber(text string, level strictness) string {
	hasLetters := strings.ContainsFunc(text, isLetter)
	if level == personal && !hasLetters && !timestamp.MatchString(text) && !timeOfDay.MatchString(text) {
		return mask(text)
	}
	if hasLetters {
		return text
	}
	return s.rewriteIPv4Addresses(text)
}

// rewriteWord rewrites a word, after splitting off a leading segment name or a trailing
// timestamp that adjoins it without a blank. For example, AMQA000008QMORDERS consists of
// a receiver name and a library name.
func (s *anonymiser) rewriteWord(word string, level strictness) string {
	if length := segmentNameLength([]rune(strings.ToUpper(word))); length > 0 && length < len(word) && isWordRune(rune(word[length])) {
		return word[:length] + s.rewriteWord(word[length:], level)
	}
	if m := trailingTimestamp.FindStringSubmatch(word); m != nil {
		return s.rewriteWord(m[1], level) + m[2]
	}
	return s.rewriteSingleWord(word, level)
}

// rewriteSingleWord rewrites a word from which rewriteWord has split any segment name or
// timestamp.
func (s *anonymiser) rewriteSingleWord(word string, level strictness) string {
	trimmed := strings.TrimRight(word, ".!-")
	punctuation := word[len(trimmed):]
	if pseudonym, known := s.pseudonyms.pseudonym(trimmed); known {
		return pseudonym + punctuation
	}
	upper := strings.ToUpper(trimmed)
	switch {
	case numberTimeOrMessageID.MatchString(trimmed):
		return s.rewriteNumber(trimmed, level) + punctuation
	case ibmSupplied[upper], vocabulary[upper]:
		return word
	case isDottedName(trimmed):
		return s.rewriteName(trimmed) + punctuation
	case s.pseudonyms.isExempt(upper), s.pseudonyms.segments[upper], level == lenient:
		return s.rewriteKnownNames(trimmed) + punctuation
	case s.collecting:
		return word
	}
	return s.maskUnknown(trimmed, level) + punctuation
}

// maskUnknown replaces known names in a word and masks the rest, except for segment
// names, vocabulary words, IBM-supplied names and (unless level is personal) numbers.
func (s *anonymiser) maskUnknown(word string, level strictness) string {
	var out strings.Builder
	for _, part := range s.pseudonyms.finder.split(word) {
		switch part.kind {
		case knownName:
			pseudonym, _ := s.pseudonyms.pseudonym(part.text)
			out.WriteString(pseudonym)
		case segmentSpan:
			out.WriteString(part.text)
		default:
			out.WriteString(alphanumericWord.ReplaceAllStringFunc(part.text, func(run string) string {
				upper := strings.ToUpper(run)
				isNumber := !strings.ContainsFunc(run, isLetter)
				if vocabulary[upper] || ibmSupplied[upper] || s.pseudonyms.segments[upper] || isNumber && level != personal {
					return run
				}
				return mask(run)
			}))
		}
	}
	return out.String()
}

// mask replaces letters with x and digits with 0. It keeps the width, because fixed-width
// fields may follow, and the suffix JRN, which identifies a journal name.
func mask(word string) string {
	hidden := strings.Map(func(r rune) rune {
		switch {
		case unicode.IsLetter(r):
			return 'x'
		case unicode.IsDigit(r):
			return '0'
		}
		return r
	}, word)
	if len(hidden) == len(word) && strings.HasSuffix(word, journalNamePart) {
		return hidden[:len(hidden)-len(journalNamePart)] + journalNamePart
	}
	return hidden
}

var (
	// ipv4 matches an IPv4 address. Leading zeros are excluded, because they indicate a
	// time such as 14.05.35.123.
	ipv4 = lazyregexp.New(`^(0|[1-9][0-9]{0,2})(\.(0|[1-9][0-9]{0,2})){3}$`)
	// numberRun matches text that may contain an IPv4 address.
	numberRun = lazyregexp.New(`[0-9][0-9.]*`)
	// timestamp matches a date with an optional time, which is never an address.
	timestamp = lazyregexp.New(`^[0-9]{4}-[0-9]{2}-[0-9]{2}([-T ][0-9:.,]+)?$`)
	// timeOfDay matches a time without a date.
	timeOfDay = lazyregexp.New(`^[0-9]{1,2}[.:][0-9]{2}([.:][0-9]{2}([.,][0-9]+)?)?$`)
	// dotted matches a word containing a dot, such as a host, queue or file name.
	dotted = lazyregexp.New(`[\pL\pN_-]\.[\pL\pN_-]`)
	// dottedNonName matches dotted words that are not names: versions (9.1.0.0), amounts
	// (1.5GiB, 0.3s) and abbreviations (e.g).
	dottedNonName = lazyregexp.New(`^(?i:[vmqr]{0,3}[0-9]+(\.[0-9]+)*[a-z]?|[0-9]+\.[0-9]+([kmgt]i?b|[mun]?s|h|d)|i\.e|e\.g|a\.m|p\.m)$`)
	// emailAddress matches a word containing an e-mail address.
	emailAddress = lazyregexp.New(`[\pL\pN]@[\pL\pN]`)
	// absolutePath matches the start of a Unix, Windows or UNC absolute path.
	absolutePath = lazyregexp.New(`^([A-Za-z]:[\\/]|/[\pL\pN_.~-]|\\\\)`)
)

// commonSchemes are URL schemes that reveal nothing about an organisation.
var commonSchemes = wordSet(`TCP TLS SSL HTTP HTTPS FTP FTPS SFTP SSH LDAP LDAPS FILE AMQP AMQPS MQTT JDBC DB2 NFS SMB WSS WS`)

// rewriteURL rewrites a URL. A common scheme is kept; all other parts are treated as
// possible names.
func (s *anonymiser) rewriteURL(text string) string {
	scheme, rest, _ := strings.Cut(text, "://")
	for part := range strings.SplitSeq(scheme, ":") {
		if !commonSchemes[strings.ToUpper(part)] {
			scheme = s.rewriteIfName(scheme)
			break
		}
	}
	return scheme + "://" + urlComponent.ReplaceAllStringFunc(rest, s.rewriteURLPart)
}

// urlComponent matches one word of a URL, or an IPv6 address in brackets.
var urlComponent = lazyregexp.New(`\[[^\]]*\]|[^/?&=;:,\[\]]+`)

// rewriteURLPart rewrites one word of a URL.
func (s *anonymiser) rewriteURLPart(part string) string {
	if inner, ok := strings.CutPrefix(part, "["); ok {
		ip, _ := s.rewriteIPv6(strings.TrimSuffix(inner, "]"))
		return "[" + ip + "]"
	}
	if standardPathParts[strings.ToUpper(part)] {
		return part
	}
	return s.rewriteIfName(part)
}

// rewriteIPv6 rewrites an IPv6 address with an optional zone or prefix length. It returns
// false if text is not such an address.
func (s *anonymiser) rewriteIPv6(text string) (string, bool) {
	address, rest := text, ""
	if i := strings.IndexAny(text, "/%"); i >= 0 {
		address, rest = text[:i], text[i:]
	}
	ip, err := netip.ParseAddr(address)
	if err != nil || !ip.Is6() || ip.IsUnspecified() {
		return text, false
	}
	if zone, ok := strings.CutPrefix(rest, "%"); ok {
		rest = "%" + s.rewriteIfName(zone)
	}
	return s.rewriteName(address) + rest, true
}

// rewriteIPv4Addresses rewrites the IPv4 addresses in a word without letters.
func (s *anonymiser) rewriteIPv4Addresses(word string) string {
	if timestamp.MatchString(word) {
		return word
	}
	return numberRun.ReplaceAllStringFunc(word, func(run string) string {
		trimmed := strings.TrimRight(run, ".")
		if !ipv4.MatchString(trimmed) {
			return run
		}
		return s.rewriteName(trimmed) + run[len(trimmed):]
	})
}

// isDottedName reports whether a word with dots, such as APP.ORDERS or mq1.example.com,
// is treated as a single name. Versions, standard file names and names that IBM supplies
// are not.
func isDottedName(word string) bool {
	upper := strings.ToUpper(word)
	first, _, _ := strings.Cut(upper, ".")
	return dotted.MatchString(word) && strings.ContainsFunc(word, isLetter) && !dottedNonName.MatchString(word) &&
		!standardPathParts[upper] && !ibmSupplied[first] && !ibmSuppliedForm.MatchString(upper)
}
