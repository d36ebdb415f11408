package transcript

import (
	"strings"
	"unicode"
)

// nameFinder finds the names that [Anonymise] must replace in text, ignoring case. These
// are the "known names". It is a trie of upper-case names. Every name matches as a whole
// word, that is, between non-alphanumeric characters. A name of five or more characters
// also matches inside a longer word.
type nameFinder struct {
	next  map[rune]*nameFinder
	match matchMode // how the name that ends at this node matches; noMatch if none ends here
}

// matchMode says where a name may match.
type matchMode uint8

const (
	noMatch       matchMode = iota
	matchWord               // only between word boundaries
	matchAnywhere           // also inside a longer word
)

// minEmbeddedLength is the minimum length of a name that matches inside longer words.
// Shorter names occur too often by chance.
const minEmbeddedLength = 5

// add inserts an upper-case name. A name without letters is ignored, since it would match
// numbers. If isFragment is true, name is only part of a name (SIEMENS of TO.SIEMENS) and
// matches only as a whole word.
func (f *nameFinder) add(name string, isFragment bool) {
	if !strings.ContainsFunc(name, unicode.IsLetter) {
		return
	}
	node := f
	length := 0
	for _, r := range name {
		if node.next == nil {
			node.next = map[rune]*nameFinder{}
		}
		if node.next[r] == nil {
			node.next[r] = &nameFinder{}
		}
		node = node.next[r]
		length++
	}
	mode := matchWord
	if length >= minEmbeddedLength && !isFragment {
		mode = matchAnywhere
	}
	node.match = max(node.match, mode)
}

// span is a part of a text: a known name, a segment name, or other text.
type span struct {
	text string
	kind spanKind
}

type spanKind uint8

const (
	otherText spanKind = iota
	knownName
	segmentSpan
)

// split divides text into spans, preferring the longest match at each position. The end
// of a segment name counts as a word boundary, because IBM i messages contain fixed-width
// fields with no blanks between them: "AMQA000037AB" is the receiver AMQA000037 followed
// by the word AB.
func (f *nameFinder) split(text string) []span {
	runes := []rune(text)
	upper := []rune(strings.ToUpper(text))
	var out []span
	emitted := 0    // end of the text that is already in out
	segmentEnd := 0 // end of the latest segment name, or the start of the text
	emit := func(from, to int, kind spanKind) {
		if from < to {
			out = append(out, span{string(runes[from:to]), kind})
		}
	}
	for i := 0; i < len(upper); {
		atWordStart := i == segmentEnd || !isWordRune(upper[i-1])
		length := f.longestMatch(upper, i, atWordStart)
		kind := knownName
		if segmentLen := segmentNameLength(upper[i:]); atWordStart && segmentLen >= length && segmentLen > 0 {
			length = segmentLen
			kind = segmentSpan
			segmentEnd = i + segmentLen
		}
		if length == 0 {
			i++
			continue
		}
		emit(emitted, i, otherText)
		emit(i, i+length, kind)
		i += length
		emitted = i
	}
	emit(emitted, len(runes), otherText)
	return out
}

// longestMatch returns the length of the longest name at text[from:], or 0.
func (f *nameFinder) longestMatch(text []rune, from int, atWordStart bool) int {
	found := 0
	node := f
	for i := from; i < len(text); i++ {
		node = node.next[text[i]]
		if node == nil {
			break
		}
		isWholeWord := atWordStart && (i+1 == len(text) || !isWordRune(text[i+1]))
		if node.match == matchAnywhere || node.match == matchWord && isWholeWord {
			found = i + 1 - from
		}
	}
	return found
}

// containsName reports whether text contains a known name.
func (f *nameFinder) containsName(text string) bool {
	for _, part := range f.split(text) {
		if part.kind == knownName {
			return true
		}
	}
	return false
}

func isWordRune(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

// segmentNameLength returns the length of the receiver or extent name at the start of
// upper-case text, or 0. Ten asterisks may stand in for a receiver name (IBM Docs "Queue
// manager journals on IBM i").
func segmentNameLength(text []rune) int {
	for _, form := range []string{"AMQ?000000", "S0000000.LOG", "R0000000.LOG", "**********"} {
		if hasForm(text, []rune(form)) {
			return len(form)
		}
	}
	return 0
}

// hasForm reports whether text starts with form, in which ? matches a letter and 0 a
// digit.
func hasForm(text, form []rune) bool {
	if len(text) < len(form) {
		return false
	}
	for i, f := range form {
		switch r := text[i]; f {
		case '?':
			if r < 'A' || r > 'Z' {
				return false
			}
		case '0':
			if r < '0' || r > '9' {
				return false
			}
		default:
			if r != f {
				return false
			}
		}
	}
	return true
}
