// Package plaintext makes untrusted text safe to show: it escapes and truncates it.
//
// Invalid bytes are always escaped, as \xff. So are control characters and invisible characters, as
// \x1b, \u202e or \U000e0001. The functions differ in what they do with letters outside ASCII.
package plaintext

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Escape returns text as one line for standard output. In a UTF-8 locale, it is [EscapeUTF8]. In
// other locales, letters outside ASCII are escaped too, except in a command between backquotes,
// which must still work when it is pasted.
func Escape(text string) string {
	if isPrintableASCII(text) || isUTF8Locale() {
		return EscapeUTF8(text)
	}
	parts := strings.Split(text, "`")
	for i, part := range parts {
		isCommand := i%2 == 1 && i < len(parts)-1
		if isCommand {
			parts[i] = EscapeUTF8(part)
		} else {
			parts[i] = EscapeASCII(part)
		}
	}
	return strings.Join(parts, "`")
}

// EscapeUTF8 returns text as one line that keeps its letters. Tabs and line breaks become spaces.
// It is for text that is stored or sent, whose reader does not share the locale of this process.
func EscapeUTF8(text string) string { return escape(text, IsVisible, goNotation) }

// EscapeASCII returns text as one line of ASCII, for scripts that are converted to EBCDIC.
func EscapeASCII(text string) string { return escape(text, isASCII, goNotation) }

// EscapeLines is like [EscapeUTF8], but keeps line breaks, and indents by four spaces for a tab.
func EscapeLines(text string) string {
	return escape(strings.ReplaceAll(text, "\t", "    "), isVisibleOrNewline, goNotation)
}

// EscapeJSON escapes the invisible characters that encoding/json leaves in its output, such as
// those that change the text direction. They occur only in strings, so no decoded value changes.
func EscapeJSON(encoded string) string { return escape(encoded, isVisibleOrNewline, jsonNotation) }

// IsVisible reports whether r is the ASCII space or a character that can be seen. Unicode counts
// some characters that show nothing as letters, marks or symbols.
func IsVisible(r rune) bool {
	if r < utf8.RuneSelf {
		return isASCII(r)
	}
	const blankBraille = '\u2800'
	return unicode.IsPrint(r) && r != blankBraille &&
		!unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector)
}

func isASCII(r rune) bool { return ' ' <= r && r <= '~' }

func isVisibleOrNewline(r rune) bool { return r == '\n' || IsVisible(r) }

func isPrintableASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return !isASCII(r) })
}

// escape writes the characters that keep rejects in the given notation.
func escape(text string, keep func(rune) bool, notation func(rune) string) string {
	var out strings.Builder
	copied := 0 // the part of text that is in out
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRuneInString(text[i:])
		isInvalid := r == utf8.RuneError && size == 1
		if isInvalid {
			r = rune(text[i])
		}
		if isInvalid || !keep(r) {
			out.WriteString(text[copied:i])
			out.WriteString(notation(r))
			copied = i + size
		}
		i += size
	}
	if copied == 0 {
		return text
	}
	out.WriteString(text[copied:])
	return out.String()
}

func goNotation(r rune) string {
	switch {
	case r == '\n' || r == '\r' || r == '\t':
		return " "
	case r <= 0xff:
		return fmt.Sprintf(`\x%02x`, r)
	case r <= 0xffff:
		return fmt.Sprintf(`\u%04x`, r)
	}
	return fmt.Sprintf(`\U%08x`, r)
}

func jsonNotation(r rune) string {
	if r <= 0xffff {
		return fmt.Sprintf(`\u%04x`, r)
	}
	high, low := utf16.EncodeRune(r)
	return fmt.Sprintf(`\u%04x\u%04x`, high, low)
}
