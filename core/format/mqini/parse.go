package mqini

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"github.com/mqhk/mqhk/internal/textfile"
)

// Parse parses a configuration file or the output of dspmqinf. Both consist of stanzas: a
// header such as "Log:" followed by Name=Value attributes. Parse accepts any line ending
// and indentation, in UTF-8, UTF-16 with a byte order mark, or ISO 8859-1. Lines that
// start with # or ; are comments.
func Parse(body []byte) File {
	p := parser{firstLines: map[string]int{}}
	for i, line := range decodeLines(body) {
		p.lineNumber = i + 1
		p.parseLine(strings.TrimSpace(line))
	}
	if p.current != nil {
		p.current.End = p.lineNumber
	}
	return p.file
}

type parser struct {
	file       File
	current    *Stanza        // last element of file.Stanzas
	firstLines map[string]int // of the attributes of current, by name in lower case
	lineNumber int
}

func (p *parser) parseLine(text string) {
	switch {
	case text == "", text[0] == '#', text[0] == ';':
		return
	case strings.ContainsFunc(text, isControl):
		p.addProblem("unexpected control character")
		return
	case isAddmqinf(text):
		p.parseAddmqinf(text)
		return
	}
	name, value, found := strings.Cut(text, "=")
	if !found {
		p.parseHeader(text)
		return
	}
	p.addAttribute(strings.TrimSpace(name), strings.TrimSpace(value))
}

// parseHeader starts a stanza. Text after the name is reported as a problem but does not
// invalidate the stanza, because an example in IBM's documentation has such text.
func (p *parser) parseHeader(text string) {
	name, rest, hasColon := strings.Cut(text, ":")
	name = strings.TrimRight(name, " \t")
	if !hasColon || !isName(name) || name[0] == '_' || strings.ContainsAny(name, ".-") {
		p.addProblem("expected a stanza or attribute")
		return
	}
	p.startStanza(name)
	if rest != "" {
		p.addProblem("unexpected text after stanza name " + name)
	}
}

// isName reports whether text can be the name of an attribute, such as LogPath. A regular
// expression would be slow on a host with hundreds of queue managers, each of which reads mqs.ini.
func isName(text string) bool {
	for i := range len(text) {
		switch c := text[i]; {
		case 'A' <= c && c <= 'Z', 'a' <= c && c <= 'z', c == '_':
		case i > 0 && ('0' <= c && c <= '9' || c == '.' || c == '-'):
		default:
			return false
		}
	}
	return text != ""
}

func (p *parser) startStanza(name string) {
	if p.current != nil {
		p.current.End = p.lineNumber - 1
	}
	p.file.Stanzas = append(p.file.Stanzas, Stanza{Name: name, Line: p.lineNumber, End: p.lineNumber})
	p.current = &p.file.Stanzas[len(p.file.Stanzas)-1]
	clear(p.firstLines)
}

func (p *parser) addAttribute(name, value string) {
	switch {
	case !isName(name):
		p.addProblem("invalid attribute name")
		return
	case p.current == nil:
		p.addProblem("attribute " + name + " is outside a stanza")
		return
	}
	key := strings.ToLower(name)
	if first, ok := p.firstLines[key]; ok {
		p.addProblem(fmt.Sprintf("duplicate %s in stanza %s, first on line %d", name, p.current.Name, first))
	} else {
		p.firstLines[key] = p.lineNumber
	}
	p.current.Attributes = append(p.current.Attributes, Attribute{name, unquote(value), p.lineNumber})
}

func (p *parser) addProblem(text string) {
	p.file.Problems = append(p.file.Problems, Problem{p.lineNumber, text})
}

// unquote removes a pair of single or double quotes that encloses the whole value. It
// leaves a value such as "a" "b" unchanged.
func unquote(value string) string {
	if n := len(value); n >= 2 && (value[0] == '"' || value[0] == '\'') && value[n-1] == value[0] && strings.Count(value, value[:1]) == 2 {
		return value[1 : n-1]
	}
	return value
}

func isControl(c rune) bool { return c < ' ' && c != '\t' || c == 0x7f }

// isAddmqinf reports whether a line is the addmqinf command that dspmqinf -o command
// prints, with or without a path.
func isAddmqinf(text string) bool {
	const program = `\addmqinf.exe`
	word, _, _ := strings.Cut(text, " ")
	return word == "addmqinf" || strings.HasSuffix(word, "/addmqinf") || strings.EqualFold(word[max(0, len(word)-len(program)):], program)
}

// parseAddmqinf parses "addmqinf -s QueueManager -v Name=Value ..." as the stanza that
// this command would add to mqs.ini. Unlike the stanza format of dspmqinf, the command
// never includes InstallationName (IBM topic "dspmqinf", parameter -o command).
func (p *parser) parseAddmqinf(text string) {
	words, closed := splitWords(text)
	if !closed {
		p.addProblem("unterminated quote")
		return
	}
	stanzaName := "QueueManager" // default without -s
	var values []string
	for i := 1; i < len(words); i++ {
		flag := words[i]
		i++
		if (flag != "-s" && flag != "-v") || i == len(words) {
			p.addProblem("unknown or incomplete addmqinf parameter")
			return
		}
		if flag == "-s" {
			stanzaName = words[i]
		} else {
			values = append(values, words[i])
		}
	}
	if !isName(stanzaName) {
		p.addProblem("invalid stanza name after -s")
		return
	}
	p.startStanza(stanzaName)
	for _, word := range values {
		name, value, found := strings.Cut(word, "=")
		if !found {
			p.addProblem("expected Name=Value after -v")
			continue
		}
		p.addAttribute(strings.TrimSpace(name), strings.TrimSpace(value))
	}
}

// splitWords splits a command line into unquoted words and reports whether all quotes are
// closed. A backslash is an ordinary character, as in Windows paths.
func splitWords(text string) (words []string, closed bool) {
	var quote rune
	var word strings.Builder
	inWord := false
	endWord := func() {
		if inWord {
			words = append(words, word.String())
		}
		word.Reset()
		inWord = false
	}
	for _, c := range text {
		switch {
		case quote == 0 && unicode.IsSpace(c):
			endWord()
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
			inWord = true
		case c == quote:
			quote = 0
		default:
			word.WriteRune(c)
			inWord = true
		}
	}
	endWord()
	return words, quote == 0
}

// decodeLines splits a file into UTF-8 lines. A line that is not valid UTF-8 is decoded
// as ISO 8859-1. A wrong guess is harmless, because MQ names and keywords are ASCII.
func decodeLines(body []byte) []string {
	text := string(textfile.Decode(body))
	text = strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if !utf8.ValidString(line) {
			lines[i], _ = charmap.ISO8859_1.NewDecoder().String(line) // every byte is valid
		}
	}
	return lines
}
