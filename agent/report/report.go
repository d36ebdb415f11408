// Package report renders the record of a run as terminal text, JSON, Markdown or HTML for
// a change ticket, or a script of commands for an operator to submit.
//
// A "plan" is a [record.Target]: the result of one task on one target. Text, Markdown and
// HTML are rendered from the same [document] blocks.
//
// Text from target systems, files and plugins is not trusted. The renderers, not the code
// that builds the document, replace its terminal escapes, carriage returns and bidirectional
// controls by escape sequences, so that they have no effect but remain visible.
package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// Format is an output format.
type Format string

// Output formats, by their names on the command line.
const (
	Text     Format = "text"     // plain ASCII, optionally coloured
	JSON     Format = "json"     // the record itself, schema mqhk.report/v1
	Markdown Format = "markdown" // for a change ticket
	HTML     Format = "html"     // likewise, as one self-contained page with charts
	Script   Format = "script"   // commands for an operator to submit on IBM i or z/OS
)

// ParseFormat parses a format name, ignoring case.
func ParseFormat(name string) (Format, error) {
	switch f := Format(strings.ToLower(name)); f {
	case Text, JSON, Markdown, HTML, Script:
		return f, nil
	default:
		return "", fmt.Errorf("unknown format %q: use one of text, json, markdown, html, script", name)
	}
}

// Widths of text output, in columns. The minimum is the width of an IBM i (5250) or z/OS
// (3270) terminal.
const (
	DefaultWidth = 100
	MinimumWidth = 80
)

// ManualLocation is said once in an output that cites pages of the manual; see [CitesManual].
const ManualLocation = "The package installs the pages docs/... of the manual in /usr/share/doc/mqhk/docs."

// CitesManual reports whether text names a page of the manual, such as docs/disk-full.md.
func CitesManual(text string) bool { return strings.Contains(text, " docs/") }

// Options control how a record is rendered. The zero value selects a summary as
// uncoloured text, [DefaultWidth] columns wide.
type Options struct {
	Format     Format
	Verbose    bool // add all findings, and the details of each task
	Colour     bool // use terminal colours (text only)
	Width      int  // in columns; 0 means DefaultWidth; raised to MinimumWidth if lower
	Invocation Invocation
	Links      []Link // HTML only: the pages that lead to the report, outermost first
}

// Link is a link to another page.
type Link struct{ Text, URL string }

func (o Options) width() int {
	if o.Width == 0 {
		return DefaultWidth
	}
	return max(o.Width, MinimumWidth)
}

// Write renders rec to w without modifying it.
func Write(w io.Writer, rec record.Record, options Options) error {
	var text string
	switch options.Format {
	case Text, "":
		text = renderText(buildDocument(newOverview(rec, options.Invocation), options), options)
	case Markdown:
		text = renderMarkdown(buildDocument(newOverview(rec, options.Invocation), options))
	case HTML:
		page, err := renderHTML(newOverview(rec, options.Invocation), options, maxHTMLSize)
		if err != nil {
			return fmt.Errorf("writing the report of run %s as HTML: %w", plaintext.EscapeUTF8(rec.Run.ID), err)
		}
		text = page
	case Script:
		if err := checkHasScript(rec); err != nil {
			return err
		}
		text = renderScript(rec, banner(rec).Text)
	case JSON:
		encoded, err := encodeJSON(rec)
		if err != nil {
			return fmt.Errorf("writing the record of run %s as JSON: %w", plaintext.EscapeUTF8(rec.Run.ID), err)
		}
		text = encoded
	default:
		return fmt.Errorf("writing report: unknown format %q: use one of text, json, markdown, html, script", options.Format)
	}
	if _, err := io.WriteString(w, text); err != nil {
		return fmt.Errorf("writing the report of run %s as %s: %w", plaintext.EscapeUTF8(rec.Run.ID), options.Format, err)
	}
	return nil
}

func segmentNoun(platform string) string { return mq.Platform(platform).SegmentNoun() }
