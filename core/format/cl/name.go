package cl

import (
	"fmt"
	"strings"
)

// isNameChar reports whether c may follow the first character of an unquoted name.
func isNameChar(c rune) bool {
	return isNameStart(c) || '0' <= c && c <= '9' || c == '_' || c == '.' || 'a' <= c && c <= 'z'
}

func isNameStart(c rune) bool {
	return 'A' <= c && c <= 'Z' || c == '$' || c == '#' || c == '@'
}

// isWordChar reports whether c may appear outside quotes in a name, special value,
// variable, number or operator. A semicolon, for example, may not.
func isWordChar(c rune) bool { return isNameChar(c) || strings.ContainsRune("*/&%:+-=<>|,", c) }

// isWord reports whether the parser would read text as a single word (an unquoted value),
// unchanged.
func isWord(text string) bool {
	// A word has no lower case outside double quotes, only printable non-blank ASCII
	// inside them, and no /* that would open a comment.
	quoted := false
	for i, c := range text {
		switch {
		case c == '"':
			quoted = !quoted
		case quoted && (c <= ' ' || c > '~'), !quoted && (!isWordChar(c) || 'a' <= c && c <= 'z'):
			return false
		case c == '*' && strings.HasSuffix(text[:i], "/") && !isQualifiedSpecialValue(text[:i-1], text[i+1:]):
			return false
		}
	}
	return text != "" && !quoted
}

// isQualifiedSpecialValue reports whether the characters /* between the texts before and
// after belong to a qualified special value, as in LIB/*ALL, rather than open a comment.
func isQualifiedSpecialValue(before, after string) bool {
	if before == "" || after == "" {
		return false
	}
	last := rune(before[len(before)-1])
	return (isNameChar(last) || last == '"') && isNameChar(rune(after[0]))
}

// CheckName returns an error unless name is a valid IBM i object name: 1 to 10
// characters, starting with an upper-case letter, $, # or @, followed by those or digits,
// underscores or periods (MQ creates libraries such as QMSATURN.Q). A name in double
// quotes has 1 to 8 characters from a wider set (CL, "Object naming rules").
func CheckName(name string) error {
	if inner, ok := unquoteName(name); ok {
		return checkQuotedName(name, inner)
	}
	if name == "" || len(name) > 10 {
		return fmt.Errorf("invalid object name %q: must have 1 to 10 characters", name)
	}
	for i, c := range name {
		if i == 0 && !isNameStart(c) {
			return fmt.Errorf("invalid object name %q: must begin with an upper-case letter, $, # or @", name)
		}
		if !isNameChar(c) || 'a' <= c && c <= 'z' {
			return fmt.Errorf("invalid object name %q: %q is not allowed", name, c)
		}
	}
	return nil
}

func unquoteName(name string) (string, bool) {
	if len(name) < 2 || name[0] != '"' || name[len(name)-1] != '"' {
		return "", false
	}
	return name[1 : len(name)-1], true
}

func checkQuotedName(name, inner string) error {
	if inner == "" || len(inner) > 8 {
		return fmt.Errorf("invalid object name %q: must have 1 to 8 characters inside the double quotes", name)
	}
	for _, c := range inner {
		if c <= ' ' || c > '~' || strings.ContainsRune("*?'\"&()", c) {
			return fmt.Errorf("invalid object name %q: %q is not allowed", name, c)
		}
	}
	return nil
}

// normalizeName removes unnecessary double quotes: "QSYS" and QSYS are the same object.
func normalizeName(name string) string {
	if inner, ok := unquoteName(name); ok && CheckName(inner) == nil {
		return inner
	}
	return name
}

// checkQueueManager returns an error unless name has 1 to 48 characters, each of them a
// letter, digit, period, slash, underscore or percent sign.
func checkQueueManager(name string) error {
	if name == "" || len(name) > 48 {
		return fmt.Errorf("invalid queue manager name %q: must have 1 to 48 characters", name)
	}
	for _, c := range name {
		if !('A' <= c && c <= 'Z' || 'a' <= c && c <= 'z' || '0' <= c && c <= '9' || strings.ContainsRune("./_%", c)) {
			return fmt.Errorf("invalid queue manager name %q: %q is not allowed", name, c)
		}
	}
	return nil
}

// isKeyword reports whether text is a parameter keyword or a special value without its
// asterisk: 1 to 10 upper-case letters and digits, starting with a letter.
func isKeyword(text string) bool {
	for i, c := range text {
		if !('A' <= c && c <= 'Z' || i > 0 && '0' <= c && c <= '9') {
			return false
		}
	}
	return text != "" && len(text) <= 10
}

// upperASCII converts ASCII letters to upper case, as CL does outside quotes.
func upperASCII(c rune) rune {
	if 'a' <= c && c <= 'z' {
		return c - 'a' + 'A'
	}
	return c
}
