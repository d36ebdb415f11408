package policies

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const singleBackslash = "single backslash in a string"

const backslashHint = `a backslash starts an escape sequence, such as \t for a tab: ` +
	`double it ("C:\\mq\\logs") or use forward slashes ("C:/mq/logs")`

// These patterns apply to the source text between the quotes.
var (
	// escapeSequence matches a backslash and the character or code point after it.
	escapeSequence = lazyregexp.New(`\\(?:u[[:xdigit:]]{4}|U[[:xdigit:]]{8}|.|$)`)
	validEscape    = lazyregexp.New(`^\\(?:[nrt"\\]|[uU].+)$`)
	// windowsPath matches a string that starts like C:\, .\, ..\ or \\server\.
	windowsPath = lazyregexp.New(`^(?:[A-Za-z]:[\\/]|\.\.?\\|\\\\[\w.-]+\\)`)
	// relativePath matches a string such as logs\new, which may also be meant as two lines.
	relativePath = lazyregexp.New(`^\S*\w\\[nrt]\w\S*$`)
)

// checkBackslashes reports the quoted strings with a backslash that should be doubled.
// unterminated is set if such a backslash escapes the closing quote, as in "C:\mq\".
//
// HCL itself rejects "C:\mq" with a message about escape sequences, and accepts
// "C:\temp\new" as a string with a tab and a newline.
func checkBackslashes(s *source, tokens hclsyntax.Tokens) (diags Diagnostics, unterminated bool) {
	for i, token := range tokens {
		if token.Type != hclsyntax.TokenOQuote {
			continue
		}
		// The lexer splits a string at $ and %. The last token is always TokenEOF.
		end := i + 1
		for tokens[end].Type == hclsyntax.TokenQuotedLit {
			end++
		}
		between := hcl.Range{Start: token.Range.End, End: tokens[end-1].Range.End}
		at := s.pos(between)
		text := string(s.text[at.from:at.to])
		escapes := slices.DeleteFunc(escapeSequence.FindAllString(text, -1), func(e string) bool { return e == `\\` })
		endsLine := tokens[end].Type == hclsyntax.TokenQuotedNewline || tokens[end].Type == hclsyntax.TokenEOF
		switch {
		case len(escapes) == 0:
		case endsLine && escapes[len(escapes)-1] == `\"`:
			// Later tokens are unreliable, because the lexer is still inside the string.
			diags.add(at, "backslash before the closing quote", "%s", backslashHint)
			return diags, true
		case !slices.ContainsFunc(escapes, func(e string) bool { return e != `\"` }): // only escaped quotes
		case windowsPath.MatchString(text) || slices.ContainsFunc(escapes, func(e string) bool { return !validEscape.MatchString(e) }):
			diags.add(at, singleBackslash, "%s", backslashHint)
		case relativePath.MatchString(text):
			diags.warn(at, singleBackslash, "%s", backslashHint)
		}
	}
	return diags, false
}

// reportsLine reports whether diags has an error on the line where subject starts.
func reportsLine(diags Diagnostics, subject *hcl.Range) bool {
	return subject != nil && slices.ContainsFunc(diags, func(d Diagnostic) bool { return !d.Warning && d.Line == subject.Start.Line })
}

// hasBackslashError reports whether diags rejects a string within the lines of r.
func hasBackslashError(diags Diagnostics, r hcl.Range) bool {
	return slices.ContainsFunc(diags, func(d Diagnostic) bool {
		return !d.Warning && d.Summary == singleBackslash && r.Start.Line <= d.Line && d.Line <= r.End.Line
	})
}
