package report

import (
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/columns"
	"github.com/mqhk/mqhk/internal/shell"
)

// statementBlocker returns the reason why a statement is unsafe in a script, or "". A
// script is submitted as a whole, so a statement must be a single command on one line,
// with no open quote, parenthesis or comment that would swallow the next line. mqhk never
// generates such text, but an object name or a plugin could introduce it.
func statementBlocker(language mq.Language, text string) string {
	if text == "" || !shell.Printable(text) || strings.TrimSpace(text) != text {
		return "the command is empty or contains non-printable characters."
	}
	unquoted, balanced := stripQuoted(text)
	if !balanced {
		return "the command has an unbalanced quote or parenthesis."
	}
	problem := ""
	switch language {
	case mq.CL, mq.IDCAMS, mq.TSO:
		if strings.HasPrefix(unquoted, "/*") || strings.Contains(unquoted, " /*") || strings.Contains(unquoted, "*/") {
			problem = "comment"
		}
	case mq.MQSC:
		if strings.Contains(unquoted, ";") || strings.HasPrefix(unquoted, "*") {
			problem = "second command or a comment"
		}
	case "":
		return "the command's language is not specified."
	default:
		return string(language) + " commands cannot be submitted from a file."
	}
	if problem == "" && strings.ContainsAny(text[len(text)-1:], "+-") {
		problem = "continuation character"
	}
	if problem != "" {
		return "the command contains a " + problem + "."
	}
	return ""
}

// stripQuoted removes the text between apostrophes and reports whether apostrophes and
// parentheses are balanced. An escaped (doubled) apostrophe needs no special case: it
// closes the string and reopens it at once.
func stripQuoted(text string) (unquoted string, balanced bool) {
	var out strings.Builder
	quoted := false
	depth := 0
	for _, r := range text {
		switch {
		case r == '\'':
			quoted = !quoted
			out.WriteRune('\'')
			continue
		case quoted:
			continue
		case r == '(':
			depth++
		case r == ')':
			depth--
		}
		if depth < 0 {
			return out.String(), false
		}
		out.WriteRune(r)
	}
	return out.String(), !quoted && depth == 0
}

// clWidth is the maximum length of a line of CL, the IBM i control language. A source
// file member has 80 columns of data, of which the editor SEU shows 71.
const clWidth = 70

// foldCL breaks a long CL statement into lines between its parameters. Each line but the
// last ends in " +". The + makes CL discard the leading spaces of the next line, so the
// space before it separates the parameters.
func foldCL(text string) string { return foldAt(text, clWidth) }

// foldAt breaks a CL or MQSC statement between parameters into lines of at most width
// columns. A longer parameter is not split.
func foldAt(text string, width int) string {
	if len(text) <= width {
		return text
	}
	layout := columns.Layout{Width: width, Indent: "    ", Continuation: " +"}
	return strings.Join(layout.Fill(splitParameters(text)), "\n")
}

// splitParameters splits a statement at blanks outside quotes and parentheses.
func splitParameters(text string) []string {
	var result []string
	var current strings.Builder
	quoted := false
	depth := 0
	for _, r := range text {
		switch {
		case r == '\'':
			quoted = !quoted
		case quoted:
		case r == '(':
			depth++
		case r == ')':
			depth--
		case r == ' ' && depth == 0:
			if current.Len() > 0 {
				result = append(result, current.String())
				current.Reset()
			}
			continue
		}
		current.WriteRune(r)
	}
	if current.Len() > 0 {
		result = append(result, current.String())
	}
	return result
}
