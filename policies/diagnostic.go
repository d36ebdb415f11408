package policies

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"github.com/mqhk/mqhk/internal/columns"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// Diagnostic is an error or warning in a file.
type Diagnostic struct {
	Warning      bool // false for an error
	File         string
	Line, Column int    // 1-based; 0 for the whole file
	Summary      string // short description of the problem
	Detail       string // explanation or fix; may be empty
	Source       string // the source line, if available

	before string // part of Source before the problem
	marked string // part of Source that has the problem; it is underlined with carets (^)

	isMisreading bool // see misreading.go
}

// String formats the diagnostic on one line.
func (d Diagnostic) String() string {
	at := Position{File: d.File, Line: d.Line, Column: d.Column}
	return at.String() + ": " + unless(!d.Warning, "warning: ") + d.Summary + unless(d.Detail == "", ": %s", d.Detail)
}

// Diagnostics lists the problems in a configuration, ordered by file and line.
// [Diagnostics.Write] prints them all.
type Diagnostics []Diagnostic

// Error returns the first error and the number of further errors.
func (diags Diagnostics) Error() string {
	errors := slices.DeleteFunc(slices.Clone(diags), func(d Diagnostic) bool { return d.Warning })
	if len(errors) == 0 {
		return "no errors"
	}
	return errors[0].String() + unless(len(errors) == 1, " (and %d more)", len(errors)-1)
}

// err returns the sorted diagnostics as an error, or nil if there are only warnings or
// none.
func (diags Diagnostics) err() error {
	if slices.ContainsFunc(diags, func(d Diagnostic) bool { return !d.Warning }) {
		return diags.sorted()
	}
	return nil
}

// sorted returns a copy of the diagnostics, ordered by file, line and column, without
// duplicates.
func (diags Diagnostics) sorted() Diagnostics {
	ordered := slices.SortedStableFunc(slices.Values(diags), func(a, b Diagnostic) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
	return slices.CompactFunc(ordered, func(a, b Diagnostic) bool { return a.String() == b.String() })
}

// within returns the diagnostics that lie on the lines of r.
func (diags Diagnostics) within(r hcl.Range) Diagnostics {
	return slices.DeleteFunc(slices.Clone(diags), func(d Diagnostic) bool {
		return d.File != r.Filename || d.Line < r.Start.Line || d.Line > r.End.Line
	})
}

// add appends an error. format and args give its Detail.
func (diags *Diagnostics) add(at Position, summary, format string, args ...any) {
	*diags = append(*diags, newDiagnostic(at, summary, fmt.Sprintf(format, args...)))
}

// warn is like add, but appends a warning.
func (diags *Diagnostics) warn(at Position, summary, format string, args ...any) {
	d := newDiagnostic(at, summary, fmt.Sprintf(format, args...))
	d.Warning = true
	*diags = append(*diags, d)
}

// reword replaces the text of the diagnostics at a position.
func (diags Diagnostics) reword(at Position, summary, detail string) {
	for i, d := range diags {
		if d.File == at.File && d.Line == at.Line && d.Column == at.Column {
			diags[i] = newDiagnostic(at, summary, detail)
		}
	}
}

// unless returns "" if ok is set, and otherwise the formatted text.
func unless(ok bool, format string, args ...any) string {
	if ok {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

// newDiagnostic returns an error with the source line at the given position.
func newDiagnostic(at Position, summary, detail string) Diagnostic {
	d := Diagnostic{File: at.File, Line: at.Line, Column: at.Column,
		Summary: ageSecretKey.ReplaceAllString(summary, hidden), Detail: ageSecretKey.ReplaceAllString(detail, hidden)}
	d.Source, d.before, d.marked = at.line()
	return d
}

// ANSI escape sequences.
const (
	red, yellow, bold, reset = "\x1b[1;31m", "\x1b[1;33m", "\x1b[1m", "\x1b[0m"
)

// maxLineWidth is the number of characters shown of a source line.
const maxLineWidth = 160

// Write prints every diagnostic with its source line and a caret, in colour if requested.
func (diags Diagnostics) Write(w io.Writer, colour bool) error {
	texts := mapSlice(diags.sorted(), func(d Diagnostic) string { return d.render(colour) })
	if _, err := io.WriteString(w, strings.Join(texts, "\n")); err != nil {
		return fmt.Errorf("write diagnostics: %w", err)
	}
	return nil
}

// render formats one diagnostic:
//
//	error: missing unit
//	  orders.hcl:12:15
//	   12 |     timeout = 30
//	      |               ^^
//	  a duration must be a string with a unit
func (d Diagnostic) render(colour bool) string {
	paint := func(code, text string) string {
		if !colour {
			return text
		}
		return code + text + reset
	}
	var b strings.Builder
	severity := "error"
	code := red
	if d.Warning {
		severity = "warning"
		code = yellow
	}
	fmt.Fprintf(&b, "%s %s\n", paint(code, severity+":"), paint(bold, plaintext.EscapeUTF8(d.Summary)))
	fmt.Fprintf(&b, "  %s\n", Position{File: plaintext.EscapeUTF8(d.File), Line: d.Line, Column: d.Column})
	if d.Source != "" {
		fmt.Fprintf(&b, "%5d | %s\n", d.Line, plaintext.Truncate(plaintext.EscapeUTF8(d.Source), maxLineWidth))
		if pad, caret := d.caret(); len(pad)+len(caret) <= maxLineWidth {
			fmt.Fprintf(&b, "      | %s%s\n", pad, paint(code, caret))
		}
	}
	if d.Detail != "" {
		fmt.Fprintf(&b, "  %s\n", plaintext.EscapeUTF8(d.Detail))
	}
	return b.String()
}

// caret returns the padding and the carets (^) that underline the problem in the source
// line. There is at least one caret.
func (d Diagnostic) caret() (pad, marks string) {
	before := columns.Width(plaintext.EscapeUTF8(d.before))
	marked := columns.Width(plaintext.EscapeUTF8(d.marked))
	return strings.Repeat(" ", before), strings.Repeat("^", max(marked, 1))
}

// PluginDiagnostic is a problem that a plugin found in a task's settings, other than a
// violation of the schema. Path names the setting, or is empty for the whole task. A
// plugins.Diagnostic can be converted to this type.
type PluginDiagnostic struct{ Path, Text string }

// LocateDiagnostics maps each plugin diagnostic to a position in the policy file. Path
// names a setting of the config block ("hosts", "config.hosts", or "hosts[2]" for the
// third element) or else a task argument ("strategy"). A setting that is absent from the
// file is reported at the header of its block.
func LocateDiagnostics(t Task, diagnostics []PluginDiagnostic) Diagnostics {
	var diags Diagnostics
	for _, d := range diagnostics {
		text := strings.TrimPrefix(d.Path+": "+d.Text, ": ")
		if t.inheritedFrom != "" {
			text += fmt.Sprintf(" (in task %q; see mqhk policy show %s --source)", t.Name, t.inheritedFrom)
		}
		diags.add(t.locate(d.Path), "plugin "+t.Plugin+" rejected the configuration", "%s", text)
	}
	return diags.sorted()
}

// locate returns the position of the setting or argument that path names; see
// [LocateDiagnostics].
func (t Task) locate(path string) Position {
	if path == "" {
		return t.At
	}
	if t.inheritedFrom != "" { // its config block is in a bundled file
		return cmp.Or(t.args[path].value.at, t.At)
	}
	inner := strings.TrimPrefix(path, "config.")
	name, index, indexed := strings.Cut(inner, "[")
	if configSetting, ok := t.Config.find(name); ok {
		v := configSetting.value
		i, err := strconv.Atoi(strings.TrimSuffix(index, "]"))
		if indexed && err == nil && i >= 0 && i < len(v.list) {
			return v.list[i].at
		}
		return v.at
	}
	return cmp.Or(t.args[path].value.at, t.Config.at, t.At)
}
