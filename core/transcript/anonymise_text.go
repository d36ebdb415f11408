package transcript

import (
	"net/netip"
	"regexp"
	"strings"
	"unicode"
)

// strictness selects how free text is treated, apart from the known names (those
// collected in the first pass), which are always replaced.
type strictness uint8

const (
	lenient  strictness = iota // MQ's own prose: unknown words are kept
	strict                     // program-generated text: unknown words are masked
	personal                   // text written by people: numbers other than times are masked too
)

var (
	// textToken matches a token of free text: a timestamp, a URL, or a word with the
	// punctuation used in names, paths and addresses.
	textToken = regexp.MustCompile(`[0-9]{4}-[0-9]{2}-[0-9]{2} [0-9]{2}[.:][0-9]{2}[.:][0-9]{2}([.,][0-9]+)?|[A-Za-z][A-Za-z0-9+.-]*://[^\s"'<>()` + "`" + `]+|[\pL\pN_.$#@%!&/\\*:+~-]+`)
	// numberTimeOrMessageID matches words that cannot be names.
	numberTimeOrMessageID = regexp.MustCompile(`^([^\pL]*|[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]+(Z|[+-][0-9:]+)?|AMQ[0-9]{4,5}[A-Z]?|CSQ[A-Z0-9][0-9]{3}[A-Z]?|SQL[0-9]{4,5}[A-Z]?|SQLSTATE[0-9]{5}|(CP[A-Z]|MCH)[0-9A-F]{4})$`)
	// wordRun matches an alphanumeric word.
	wordRun = regexp.MustCompile(`[\pL\pN]+`)
	// trailingTimestamp matches a word that ends in a timestamp. The substitution data of
	// an IBM i message has fixed-width fields, so no blank separates a ten-character
	// library name from the time that follows it.
	trailingTimestamp = regexp.MustCompile(`^(.*[^0-9])([0-9]{13,})$`)
	// segmentNameForm matches an IBM i object name or a data set name.
	segmentNameForm = regexp.MustCompile(`^[A-Za-z0-9_#$@.*]{1,44}$`)
	// innerPart matches the text between path and port separators.
	innerPart = regexp.MustCompile(`[^/\\:]+`)
)

func isLetter(r rune) bool { return unicode.IsLetter(r) }

// rewriteName returns the pseudonym of a name, or collects the name in the first pass. An
// IBM-supplied name is kept, except for known names inside it.
func (s *scrubber) rewriteName(name string) string {
	bare := strings.TrimSpace(name)
	folded := strings.ToUpper(bare)
	switch {
	case folded == "" || ibmSupplied[folded]:
		return name
	case s.pseudonyms.isExempt(folded):
		return s.rewriteKnownNames(name)
	case s.pseudonyms.zos && dataSetForm.MatchString(bare):
		return strings.Replace(name, bare, s.rewriteDataSet(bare), 1)
	case s.collecting:
		s.pseudonyms.collect(folded)
		return name
	}
	pseudonym, _ := s.pseudonyms.pseudonym(bare)
	return strings.Replace(name, bare, pseudonym, 1)
}

// rewriteIfName rewrites a word that may or may not be a name. Numbers, times, words in
// vocabulary and single characters are kept unless they are known names; any other word
// is passed to rewriteName.
func (s *scrubber) rewriteIfName(word string) string {
	bare := strings.TrimSpace(word)
	if pseudonym, known := s.pseudonyms.pseudonym(bare); known {
		return strings.Replace(word, bare, pseudonym, 1)
	}
	if ipv4.MatchString(bare) {
		return s.rewriteName(word)
	}
	if len([]rune(bare)) < 2 || s.pseudonyms.zos && isLogPositionOrSize(bare) || numberTimeOrMessageID.MatchString(bare) || vocabulary[strings.ToUpper(bare)] {
		return word
	}
	return s.rewriteName(word)
}

// rewriteKnownNames replaces only the known names in text.
func (s *scrubber) rewriteKnownNames(text string) string {
	if s.collecting {
		return text
	}
	return s.pseudonyms.replaceKnownNames(text)
}

// rewriteSegment rewrites the name of a receiver, extent or archive log. The name is
// kept, except for known names inside it. The library in LIBRARY/RECEIVER is replaced.
func (s *scrubber) rewriteSegment(text string) string {
	nameStart := strings.LastIndexByte(text, '/') + 1
	qualifier, name := text[:nameStart], text[nameStart:]
	if !segmentNameForm.MatchString(strings.TrimSpace(name)) {
		return s.rewriteFreeText(text, strict)
	}
	if s.collecting {
		s.pseudonyms.segments[strings.ToUpper(strings.TrimSpace(name))] = true
	}
	return innerPart.ReplaceAllStringFunc(qualifier, s.rewriteName) + s.rewriteKnownNames(name)
}

// rewriteFreeText replaces known names, addresses and absolute paths by pseudonyms, and
// keeps segment names and times.
func (s *scrubber) rewriteFreeText(text string, level strictness) string {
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

// noteTag matches the key=value tags, such as log positions, that "mqhk note" appends to
// the text of a queue-sharing group's notes. Plans read these tags, so they must not be
// masked.
var noteTag = regexp.MustCompile(`\b(?:(?:restart|offline|pagesets|unit|copied|lrsn)=[0-9A-F]{12}(?:[0-9A-F]{4})?\b|qsg=(\S{1,4})$)`)

// rewriteUserText rewrites text written by a person, and keeps its note tags.
func (s *scrubber) rewriteUserText(text string) string {
	var out strings.Builder
	end := 0
	for _, match := range noteTag.FindAllStringSubmatchIndex(text, -1) {
		tag := text[match[0]:match[1]]
		if group := match[2]; group >= 0 {
			tag = text[match[0]:group] + s.rewriteName(text[group:match[1]])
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
func (s *scrubber) rewriteToken(token string, level strictness) string {
	bare := strings.TrimRight(token, ".:,;!-")
	tail := token[len(bare):]
	if strings.Contains(bare, "://") {
		return s.rewriteURL(bare) + tail
	}
	if pseudonym, known := s.pseudonyms.pseudonym(bare); known {
		return pseudonym + tail
	}
	if ip, ok := s.rewriteIPv6(bare); ok {
		return ip + tail
	}
	switch {
	case numberTimeOrMessageID.MatchString(bare):
		return s.rewriteNumber(bare, level) + tail
	case emailAddress.MatchString(bare):
		return s.rewriteName(bare) + tail
	case absolutePath.MatchString(bare):
		return s.rewritePath(bare) + tail
	}
	return innerPart.ReplaceAllStringFunc(bare, func(part string) string { return s.rewriteWord(part, level) }) + tail
}

// rewriteNumber rewrites a time, a message ID or text without letters.
func (s *scrubber) rewriteNumber(text string, level strictness) string {
	letters := strings.ContainsFunc(text, isLetter)
	if level == personal && !letters && !timestamp.MatchString(text) && !timeOfDay.MatchString(text) {
		return mask(text)
	}
	if letters {
		return text
	}
	return s.rewriteIPv4Addresses(text)
}

// rewriteWord rewrites a word, after splitting off a leading segment name or a trailing
// timestamp that adjoins it without a blank.
func (s *scrubber) rewriteWord(word string, level strictness) string {
	if length := segmentNameLength([]rune(strings.ToUpper(word))); length > 0 && length < len(word) && isWordRune(rune(word[length])) {
		return word[:length] + s.rewriteWord(word[length:], level)
	}
	if m := trailingTimestamp.FindStringSubmatch(word); m != nil {
		return s.rewriteWord(m[1], level) + m[2]
	}
	return s.rewriteBareWord(word, level)
}

// rewriteBareWord rewrites a word with no adjacent fixed-width field.
func (s *scrubber) rewriteBareWord(word string, level strictness) string {
	bare := strings.TrimRight(word, ".!-")
	tail := word[len(bare):]
	if pseudonym, known := s.pseudonyms.pseudonym(bare); known {
		return pseudonym + tail
	}
	folded := strings.ToUpper(bare)
	switch {
	case numberTimeOrMessageID.MatchString(bare):
		return s.rewriteNumber(bare, level) + tail
	case ibmSupplied[folded], vocabulary[folded]:
		return word
	case isDottedName(bare):
		return s.rewriteName(bare) + tail
	case s.pseudonyms.isExempt(folded), s.pseudonyms.segments[folded], level == lenient:
		return s.rewriteKnownNames(bare) + tail
	case s.collecting:
		return word
	}
	return s.maskUnknown(bare, level) + tail
}

// maskUnknown replaces known names in a word and masks the rest, except for segment
// names, vocabulary words, IBM-supplied names and (unless level is personal) numbers.
func (s *scrubber) maskUnknown(word string, level strictness) string {
	var out strings.Builder
	for _, part := range s.pseudonyms.finder.split(word) {
		switch part.kind {
		case knownName:
			pseudonym, _ := s.pseudonyms.pseudonym(part.text)
			out.WriteString(pseudonym)
		case segmentSpan:
			out.WriteString(part.text)
		default:
			out.WriteString(wordRun.ReplaceAllStringFunc(part.text, func(run string) string {
				folded := strings.ToUpper(run)
				number := !strings.ContainsFunc(run, isLetter)
				if vocabulary[folded] || ibmSupplied[folded] || s.pseudonyms.segments[folded] || number && level != personal {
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
	if len(hidden) == len(word) && strings.HasSuffix(word, journalMark) {
		return hidden[:len(hidden)-len(journalMark)] + journalMark
	}
	return hidden
}

var (
	// ipv4 matches an IPv4 address. Leading zeros are excluded, because they indicate a
	// time.
	ipv4 = regexp.MustCompile(`^(0|[1-9][0-9]{0,2})(\.(0|[1-9][0-9]{0,2})){3}$`)
	// numberRun matches text that may contain an IPv4 address.
	numberRun = regexp.MustCompile(`[0-9][0-9.]*`)
	// timestamp matches a date with an optional time, which is never an address.
	timestamp = regexp.MustCompile(`^[0-9]{4}-[0-9]{2}-[0-9]{2}([-T ][0-9:.,]+)?$`)
	// timeOfDay matches a time without a date.
	timeOfDay = regexp.MustCompile(`^[0-9]{1,2}[.:][0-9]{2}([.:][0-9]{2}([.,][0-9]+)?)?$`)
	// dotted matches a word containing a dot, such as a host, queue or file name.
	dotted = regexp.MustCompile(`[\pL\pN_-]\.[\pL\pN_-]`)
	// dottedNonName matches dotted words that are not names: versions, amounts and
	// abbreviations.
	dottedNonName = regexp.MustCompile(`^(?i:[vmqr]{0,3}[0-9]+(\.[0-9]+)*[a-z]?|[0-9]+\.[0-9]+([kmgt]i?b|[mun]?s|h|d)|i\.e|e\.g|a\.m|p\.m)$`)
	// emailAddress matches a word containing an e-mail address.
	emailAddress = regexp.MustCompile(`[\pL\pN]@[\pL\pN]`)
	// absolutePath matches the start of a Unix, Windows or UNC absolute path.
	absolutePath = regexp.MustCompile(`^([A-Za-z]:[\\/]|/[\pL\pN_.~-]|\\\\)`)
)

// commonSchemes are URL schemes that reveal nothing about a site.
var commonSchemes = wordSet(`TCP TLS SSL HTTP HTTPS FTP FTPS SFTP SSH LDAP LDAPS FILE AMQP AMQPS MQTT JDBC DB2 NFS SMB WSS WS`)

// rewriteURL rewrites a URL. A common scheme is kept; all other parts are treated as
// possible names.
func (s *scrubber) rewriteURL(text string) string {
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
var urlComponent = regexp.MustCompile(`\[[^\]]*\]|[^/?&=;:,\[\]]+`)

// rewriteURLPart rewrites one word of a URL.
func (s *scrubber) rewriteURLPart(part string) string {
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
// false if text is not one.
func (s *scrubber) rewriteIPv6(text string) (string, bool) {
	bare, rest := text, ""
	if i := strings.IndexAny(text, "/%"); i >= 0 {
		bare, rest = text[:i], text[i:]
	}
	ip, err := netip.ParseAddr(bare)
	if err != nil || !ip.Is6() || ip.IsUnspecified() {
		return text, false
	}
	if zone, ok := strings.CutPrefix(rest, "%"); ok {
		rest = "%" + s.rewriteIfName(zone)
	}
	return s.rewriteName(bare) + rest, true
}

// rewriteIPv4Addresses rewrites the IPv4 addresses in a word without letters.
func (s *scrubber) rewriteIPv4Addresses(word string) string {
	if timestamp.MatchString(word) {
		return word
	}
	return numberRun.ReplaceAllStringFunc(word, func(run string) string {
		bare := strings.TrimRight(run, ".")
		if !ipv4.MatchString(bare) {
			return run
		}
		return s.rewriteName(bare) + run[len(bare):]
	})
}

// isDottedName reports whether a word with dots is treated as a single name.
func isDottedName(word string) bool {
	folded := strings.ToUpper(word)
	first, _, _ := strings.Cut(folded, ".")
	return dotted.MatchString(word) && strings.ContainsFunc(word, isLetter) && !dottedNonName.MatchString(word) &&
		!standardPathParts[folded] && !ibmSupplied[first] && !ibmSuppliedForm.MatchString(folded)
}
