package transcript

import (
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// This file anonymises the responses that only MQ for Multiplatforms has: directory
// listings and the output of commands. To "rewrite" text is to replace the names in it by
// pseudonyms; see [anonymiser]. In free text, unknown words are masked with x at the
// level strict, and kept at the level lenient.

// otherProductLog matches the fixed file names that Db2 and Domino use in their log
// directories, such as SQLOGCTL.LFH.1 and S0000001.TXN. These names are kept, because a
// plan uses them to detect that a directory belongs to another product.
var otherProductLog = lazyregexp.New(`(?i)^(SQLOG[A-Z]{3}(\.G?LFH)?(\.[0-9]+)?|SQLLPATH\.TAG|NLOGCTRL\.LFH|S[0-9]{7}\.TXN)$`)

// fileMode matches a mode in ls format, such as drwxrws---.
var fileMode = lazyregexp.New(`^[-a-zD][-rwxsStTlL]{9}[+.@]?$`)

// rewriteDirectoryLine rewrites a "name size [mtime owner mode]" line of a log directory
// listing (a LOGDIR response). A name or owner that contains blanks is quoted like a Go
// string.
func (s *anonymiser) rewriteDirectoryLine(line string) string {
	var out strings.Builder
	for field := 0; line != ""; field++ {
		blanks := line[:len(line)-len(strings.TrimLeft(line, " \t"))]
		out.WriteString(blanks)
		word, rest := cutField(line[len(blanks):])
		line = rest
		switch field {
		case 0: // name
			word = rewriteQuoted(word, s.rewriteFileName)
		case 3: // owner
			word = rewriteQuoted(word, s.rewriteOwner)
		default: // only numbers, times and modes belong here
			if !numberTimeOrMessageID.MatchString(word) && !fileMode.MatchString(word) {
				word = s.rewriteFreeText(word, strict)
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

// rewriteFileName rewrites the name of a file in a log directory.
func (s *anonymiser) rewriteFileName(name string) string {
	if otherProductLog.MatchString(name) {
		return s.rewriteKnownNames(name)
	}
	return s.rewritePath(name)
}

// rewriteOwner rewrites a file's owner, given as "user" or "user:group".
func (s *anonymiser) rewriteOwner(owner string) string {
	user, group, hasGroup := strings.Cut(owner, ":")
	if !hasGroup {
		return s.rewriteIfName(user)
	}
	return s.rewriteIfName(user) + ":" + s.rewriteIfName(group)
}

// idField matches a user or group in the output of id, such as 999(mqm).
var idField = lazyregexp.New(`([0-9]+)\(([^()]*)\)`)

// rewriteIDLine rewrites the user and group names in a line of output from the id
// command.
func (s *anonymiser) rewriteIDLine(line string) string {
	var out strings.Builder
	end := 0
	for _, match := range idField.FindAllStringSubmatchIndex(line, -1) {
		fieldStart, nameStart, nameEnd := match[0], match[4], match[5]
		out.WriteString(s.rewriteFreeText(line[end:fieldStart], lenient))
		out.WriteString(line[fieldStart:nameStart] + s.rewriteName(line[nameStart:nameEnd]) + ")")
		end = match[1]
	}
	out.WriteString(s.rewriteFreeText(line[end:], lenient))
	return out.String()
}

// rewriteControlCommand rewrites the arguments of an MQ control command such as dspmq.
// The command name and flags are kept.
func (s *anonymiser) rewriteControlCommand(text string) string {
	verb, rest := cutWord(text)
	return s.rewriteCommandWords(verb) + notBlank.ReplaceAllStringFunc(rest, func(word string) string {
		if strings.HasPrefix(word, "-") {
			return word
		}
		return s.rewriteCommandWords(word)
	})
}
