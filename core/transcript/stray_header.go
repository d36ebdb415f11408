package transcript

import (
	"bytes"
	"slices"
	"strings"
	"unicode"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// directives lists the keywords of the headers that have no body.
var directives = []string{"CLOCK", "QMGR", "QSG", "ZONE", "MEMBER"}

// chevrons lists ">", and what web pages, word processors and input methods make of it.
var chevrons = []string{">", "&gt;", "»", "＞"}

// isStrayHeader reports whether a line that does not begin with the header prefix was probably
// meant as a header. As text, it would add its block to the body above, and a plan would not know
// that a hold is missing. There are two forms:
//
//   - The prefix is indented or mistyped, as in " >>> HOLD QM1" and ">> hold QM1".
//   - A valid header follows other text, as when a file without a final newline is joined to another.
func isStrayHeader(line []byte) bool {
	if !slices.ContainsFunc(chevrons, func(c string) bool { return bytes.Contains(line, []byte(c)) }) {
		return false
	}
	text := asSeen(string(line))
	rest := strings.TrimLeft(text, "> ")
	count := strings.Count(text[:len(text)-len(rest)], ">")
	if count >= 2 && beginsWithKeyword(rest) || count == 1 && isValidHeader(rest) {
		return true
	}
	_, last, hasPrefix := strings.CutLast(text, headerPrefix)
	return hasPrefix && isValidHeader(last)
}

// asSeen returns a line as its author sees it: without invisible characters, and with one kind
// of space and of chevron.
func asSeen(line string) string {
	for _, c := range chevrons {
		line = strings.ReplaceAll(line, c, ">")
	}
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case !plaintext.IsVisible(r):
			return -1
		}
		return r
	}, line)
}

// beginsWithKeyword accepts any letter case, and the plural. ERROR alone is no keyword, because
// the output of programs has such lines.
func beginsWithKeyword(text string) bool {
	word, rest := cutWord(strings.ToUpper(text))
	if word == "ERROR" {
		word, _ = cutWord(rest)
	}
	word = strings.TrimSuffix(word, ":")
	isKeyword := func(word string) bool { return slices.Contains(directives, word) || mq.Language(word).Known() }
	return isKeyword(word) || isKeyword(strings.TrimSuffix(word, "S"))
}

func isValidHeader(text string) bool {
	_, err := parseHeader(text)
	return err == nil
}

// describeStrayHeader quotes the line, which shows its invisible characters, and says what to do.
func describeStrayHeader(line []byte, isInBody bool) string {
	quoted := plaintext.Truncate(strings.TrimRight(string(line), " "), 80)
	problem := `"` + quoted + `" looks like a header, but would not be read as one; begin a line with ` + headerPrefix + ", with nothing before it"
	switch {
	case bytes.Contains(line, []byte{0}):
		return "not UTF-8: save the file as UTF-8" // UTF-16 without a byte order mark
	case isInBody:
		return problem + `. If this line is a part of the response, put \ before it`
	}
	return problem + ". If this line is a comment, put # before it"
}
