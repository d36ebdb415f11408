package policies

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/textfile"
)

// maxFileSize is the size limit of a policy file in bytes.
const maxFileSize = 1 << 20

// untrustedFile is the summary for a file that another user can change. That user could make
// mqhk run any command, or delete any log.
const untrustedFile = "file is not trusted"

// source is the text of one file, without a byte order mark and with LF line endings.
type source struct {
	name           string
	text           []byte
	hasSyntaxError bool // the parser may have skipped part of the file
}

// readSource reads a policy file. It rejects devices and pipes before opening them, since
// reading from them might block forever.
func readSource(name string) (*source, *Diagnostic) {
	fail := func(format string, args ...any) (*source, *Diagnostic) {
		return nil, &Diagnostic{File: name, Summary: "cannot read file", Detail: fmt.Sprintf(format, args...)}
	}
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return fail("%v", err)
	case !info.Mode().IsRegular():
		return fail("%s is not a regular file", name)
	case info.Size() > maxFileSize:
		return fail("it has more than %d bytes", maxFileSize)
	}
	if err := acl.CheckWriters(name); err != nil {
		return nil, &Diagnostic{File: name, Summary: untrustedFile, Detail: err.Error()}
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return fail("%v", err)
	}
	return newSource(name, text)
}

// newSource validates and normalises text. The encoding and CRLF that Windows
// editors write must not affect a policy or its digest.
func newSource(name string, text []byte) (*source, *Diagnostic) {
	text = bytes.ReplaceAll(textfile.Decode(text), []byte("\r\n"), []byte("\n"))
	if bytes.Contains(text, []byte("\r")) && !bytes.Contains(text, []byte("\n")) { // a comment would hide all that follows
		return nil, &Diagnostic{File: name, Line: 1, Column: 1, Summary: "the lines of this file end with CR", Detail: "save it with LF or CRLF line endings"}
	}
	for i, line := range bytes.Split(text, []byte("\n")) {
		if !utf8.Valid(line) || bytes.Contains(line, []byte{0}) { // as in UTF-16 without a byte order mark
			return nil, &Diagnostic{File: name, Line: i + 1, Column: 1, Summary: "this file is not UTF-8", Detail: "save it as UTF-8"}
		}
	}
	return &source{name: name, text: text}, nil
}

// dir returns the directory against which relative paths are resolved.
func (s *source) dir() string { return filepath.Dir(s.name) }

// pos converts a parser range to a Position.
func (s *source) pos(r hcl.Range) Position {
	p := Position{File: s.name, Line: r.Start.Line, Column: r.Start.Column, source: s}
	p.from = min(max(r.Start.Byte, 0), len(s.text))
	p.to = min(max(r.End.Byte, p.from), len(s.text))
	return p
}

// Position is a location in a file. Line and Column are 1-based, or 0 for the whole file.
type Position struct {
	File         string
	Line, Column int

	source   *source
	from, to int // byte offsets of the range in source.text
}

// String returns file:line:column.
func (p Position) String() string {
	if p.Line == 0 {
		return p.File
	}
	return fmt.Sprintf("%s:%d:%d", p.File, p.Line, p.Column)
}

// text returns the part of the file that p marks.
func (p Position) text() string { return string(p.source.text[p.from:p.to]) }

func (p Position) withoutColumn() string { return fmt.Sprintf("%s:%d", p.File, p.Line) }

// hidden replaces text in a diagnostic that may be a secret.
const hidden = "(hidden)"

// secretLike matches a line that may contain a secret that was written into the file: the
// value of an argument with a name such as db_password, a call of env or file, a URL (which
// may contain a password or token), or an age key. The two groups together are the text
// before it.
var secretLike = lazyregexp.New(`(?i)^(.*?)(?:` +
	`((?:^|\{)\s*[\w-]*(?:pass|word|pwd|secret|token|credential|key|identity|url)[\w-]*\s*[=:]\s*)\S|` +
	`\b(?:env|file)\(|"?\w+://|"?AGE-SECRET-KEY-)`)

// ageSecretKey matches an age key in a message, which may quote any value.
var ageSecretKey = lazyregexp.New(`(?i)AGE-SECRET-KEY-[\w-]+`)

// line returns the source line at p, the text of that line before p, and the text that p
// covers on that line. The value of an argument that looks like a secret is hidden.
func (p Position) line() (line, before, marked string) {
	if p.source == nil {
		return "", "", ""
	}
	text := p.source.text
	start := bytes.LastIndexByte(text[:p.from], '\n') + 1
	end := len(text)
	if i := bytes.IndexByte(text[p.from:], '\n'); i >= 0 {
		end = p.from + i
	}
	line = string(text[start:end])
	before = string(text[start:p.from])
	marked = string(text[p.from:min(p.to, end)])
	if match := secretLike.FindStringSubmatch(line); match != nil {
		shown := match[1] + match[2]
		line = shown + hidden
		if len(before) >= len(shown) {
			before = shown
			marked = hidden
		} else if len(before)+len(marked) > len(shown) {
			marked = line[len(before):]
		}
	}
	return line, before, marked
}

// maxNesting limits the depth of brackets, because the parser recurses on them. A policy
// needs four levels.
const maxNesting = 32

// maxOperators is the number of operators (such as !, - and ?) above which a file is
// rejected without parsing, because the parser recurses on them too. Policies may not use
// operators at all, so this rejects no valid file.
const maxOperators = 1000

// parse parses s. After a syntax error it still returns the partial tree, so that one
// error does not hide the others. A duplicate argument, or a mistaken backslash in a valid
// string, is reported but does not set s.hasSyntaxError, because the parser skips nothing.
func parse(s *source) (body *hclsyntax.Body, diags Diagnostics) {
	defer func() {
		// A panic in the third-party parser on untrusted input must not crash the agent.
		if r := recover(); r != nil {
			body = nil
			diags.add(Position{File: s.name}, "cannot read file", "the parser failed: %v", r)
		}
	}()
	tokens, _ := hclsyntax.LexConfig(s.text, s.name, hcl.InitialPos) // the parser reports the same errors
	diags = checkNesting(s, tokens)
	if len(diags) > 0 {
		return nil, diags
	}
	diags, unterminated := checkBackslashes(s, tokens)
	if unterminated { // the parser would report every later line
		s.hasSyntaxError = true
		return nil, diags
	}
	file, problems := hclsyntax.ParseConfig(s.text, s.name, hcl.InitialPos)
	for _, problem := range problems {
		if problem.Summary != "Invalid escape sequence" || !reportsLine(diags, problem.Subject) {
			diags = append(diags, s.syntaxError(problem))
		}
		s.hasSyntaxError = s.hasSyntaxError || problem.Summary != "Attribute redefined"
	}
	if file == nil {
		return nil, diags
	}
	return file.Body.(*hclsyntax.Body), diags
}

// checkNesting rejects input that would make the parser overflow the stack; a Go program
// cannot recover from that. The parser recurses on brackets, operators and template
// directives.
func checkNesting(s *source, tokens hclsyntax.Tokens) (diags Diagnostics) {
	depth := 0
	operators := 0
	for _, token := range tokens {
		switch token.Type {
		case hclsyntax.TokenOBrace, hclsyntax.TokenOBrack, hclsyntax.TokenOParen, hclsyntax.TokenTemplateInterp:
			depth++
		case hclsyntax.TokenCBrace, hclsyntax.TokenCBrack, hclsyntax.TokenCParen, hclsyntax.TokenTemplateSeqEnd:
			depth = max(depth-1, 0)
		case hclsyntax.TokenBang, hclsyntax.TokenMinus, hclsyntax.TokenQuestion, hclsyntax.TokenTemplateControl:
			operators++
		}
		if depth > maxNesting || operators > maxOperators {
			diags.add(s.pos(token.Range), "nested too deeply", "too many nested brackets or operators for a policy file")
			return diags
		}
	}
	return diags
}

// syntaxError converts a diagnostic of the HCL parser to a [Diagnostic].
func (s *source) syntaxError(problem *hcl.Diagnostic) Diagnostic {
	at := Position{File: s.name, Line: 1, Column: 1, source: s}
	if problem.Subject != nil {
		at = s.pos(*problem.Subject)
	}
	summary := strings.ToLower(problem.Summary)
	if problem.Summary == "Attribute redefined" {
		summary = "argument set twice"
	}
	return newDiagnostic(at, summary, problem.Detail)
}
