// Package shell quotes commands that an administrator is told to run.
//
// Names read from a system can contain any character. A newline would start a second
// command, an escape sequence could hide text, and an invisible character would be lost
// when the command is copied. Words that contain such characters are rejected.
package shell

import (
	"runtime"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// needsQuotes reports whether a word with this character must be quoted.
func needsQuotes(c rune) bool {
	isAlphanumeric := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
	return !isAlphanumeric && !strings.ContainsRune("_./:=,@%+-", c)
}

// specialInDoubleQuotes holds the characters that the shell or its history expansion
// interprets inside double quotes.
const specialInDoubleQuotes = "\"$`\\!"

// plainWindowsPath matches paths that mean the same in double quotes to a POSIX shell,
// PowerShell and Command Prompt, which has no single quotes.
var plainWindowsPath = lazyregexp.New(`^[\pL\w .:()~-]+(\\[\pL\w .()~-]+)+$`)

// Printable reports whether text is valid UTF-8 without control, invisible or
// bidirectional formatting characters. U+FFFD is rejected too, because it hides the
// original bytes.
func Printable(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool {
		return r == unicode.ReplacementChar || !plaintext.IsVisible(r)
	})
}

// Word quotes a word for a POSIX shell if necessary. It returns "" and false if the word
// is not [Printable].
func Word(word string) (string, bool) {
	switch {
	case !Printable(word):
		return "", false
	case word != "" && !strings.ContainsFunc(word, needsQuotes):
		return word, true
	case strings.Contains(word, "'") && !strings.ContainsAny(word, specialInDoubleQuotes),
		runtime.GOOS == "windows" && plainWindowsPath.MatchString(word):
		return `"` + word + `"`, true
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'", true
}

// Line quotes and joins words. It returns "" and false if any is not [Printable].
func Line(words ...string) (string, bool) {
	line := make([]string, len(words))
	for i, word := range words {
		quoted, ok := Word(word)
		if !ok {
			return "", false
		}
		line[i] = quoted
	}
	return strings.Join(line, " "), true
}

// powerShellQuotes matches the characters that end a single-quoted PowerShell
// string, which include the typographic quotes.
var powerShellQuotes = lazyregexp.New(`['\x{2018}-\x{201B}]`)

// PowerShellString quotes a [Printable] text as a PowerShell string literal.
func PowerShellString(text string) string {
	return "'" + powerShellQuotes.ReplaceAllString(text, "$0$0") + "'"
}
