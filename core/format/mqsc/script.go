package mqsc

import (
	"errors"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"github.com/mqhk/mqhk/internal/textfile"
)

// Statement is a command in a script. Line and Column are the position of its verb, and
// Last is the number of its last line. All three are 1-based.
type Statement struct {
	Command
	Line, Column, Last int
}

// CommandAfterEnd is the text of the [*Error] for a command that follows END.
const CommandAfterEnd = "unexpected command after END"

// exitCommands end runmqsc. Only END is documented.
var exitCommands = []string{"END", "EXIT", "QUIT"}

// controlCommands are operating system commands. With some -o options, dmpmqcfg (IBM's
// configuration dump tool) writes them instead of MQSC.
var controlCommands = []string{"SETMQAUT", "GRTMQMAUT"}

// Script iterates over the commands in dmpmqcfg output or a runmqsc input file. An
// invalid command yields an [*Error] and a Statement with only its position, and
// iteration continues. END is not yielded and ends the script; a command after it yields
// a final error.
//
// Each line may be UTF-8 or Windows-1252 (a superset of ISO 8859-1), and the file may
// start with a byte order mark. A duplicate keyword is an error, as in MQ. Verbs are not
// validated.
func Script(body []byte) iter.Seq2[Statement, error] {
	return func(yield func(Statement, error) bool) {
		ended := false
		for _, line := range joinLines(decodeScript(body), true /* script */) {
			if !line.yieldStatements(&ended, yield) {
				return
			}
		}
	}
}

// yieldStatements yields the commands in a logical line (a line joined with its
// continuation lines) and reports whether to continue. It sets *ended when it reads END.
func (l logicalLine) yieldStatements(ended *bool, yield func(Statement, error) bool) bool {
	parser := &commandParser{logicalLine: l, script: true}
	for parser.next() || l.err != nil {
		start := parser.pos
		statement := parser.statementAt(start)
		command, err := parser.parseCommand()
		var syntaxErr *Error
		switch {
		case *ended:
			parser.pos = start
			yield(statement, parser.errorHere(CommandAfterEnd))
			return false
		case l.err != nil:
			return yield(statement, l.err)
		case slices.Contains(controlCommands, parser.verbAt(start)):
			parser.pos = start
			syntaxErr = parser.errorHere(parser.verbAt(start) + " is a control command, not MQSC; check the -o option of dmpmqcfg")
		case errors.As(err, &syntaxErr): // syntaxErr is reported below
		case slices.Contains(exitCommands, command.Verb) && len(command.Params) == 0:
			*ended = true
			continue
		default:
			syntaxErr = parser.checkDuplicates(command, start)
		}
		if syntaxErr != nil {
			parser.skipCommand(start)
			if !yield(statement, syntaxErr) {
				return false
			}
			continue
		}
		statement.Command = command
		if !yield(statement, nil) {
			return false
		}
	}
	return true
}

// statementAt returns an empty statement positioned at start.
func (p *commandParser) statementAt(start int) Statement {
	at := p.end
	if start < len(p.positions) {
		at = p.positions[start]
	}
	return Statement{Line: at.line, Column: at.column, Last: p.end.line}
}

// verbAt returns the upper-case word at start without moving the parser.
func (p *commandParser) verbAt(start int) string {
	saved := p.pos
	defer func() { p.pos = saved }()
	p.pos = start
	word, err := p.parseKeyword()
	if err != nil {
		return ""
	}
	return word
}

// checkDuplicates returns an error if a keyword is repeated.
func (p *commandParser) checkDuplicates(command Command, start int) *Error {
	seen := map[string]bool{}
	for _, param := range command.Params {
		if seen[param.Keyword] {
			p.pos = start
			return p.errorHere("duplicate keyword " + param.Keyword)
		}
		seen[param.Keyword] = true
	}
	return nil
}

// skipCommand skips an invalid command, up to the next unquoted semicolon or the end of
// the line.
func (p *commandParser) skipCommand(start int) {
	quoted := false
	for p.pos = start; p.pos < len(p.text) && (quoted || p.text[p.pos] != ';'); p.pos++ {
		quoted = quoted != (p.text[p.pos] == '\'') // each apostrophe opens or closes a quoted string
	}
}

// decodeScript converts a script to UTF-8, decoding invalid lines as Windows-1252. It
// removes the byte order mark and trailing Ctrl-Z that Windows editors write.
func decodeScript(body []byte) string {
	text := string(textfile.Decode(body))
	text = strings.TrimSuffix(text, "\x1a")
	if utf8.ValidString(text) {
		return text
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if !utf8.ValidString(line) {
			lines[i], _ = charmap.Windows1252.NewDecoder().String(line) // undefined bytes become U+FFFD
		}
	}
	return strings.Join(lines, "\n")
}
