package report

import (
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"html/template"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/internal/humanize"
)

// maxHTMLSize is the size in bytes above which an HTML report leaves out details of
// targets. Mail and ticket systems commonly reject attachments of 10 MB.
const maxHTMLSize = 9_500_000

var (
	//go:embed html/*.tmpl
	templateFiles embed.FS
	//go:embed html/report.css
	styleSheet string
	//go:embed html/report.js
	pageScript string
)

// htmlTemplates is parsed on first use, because every plugin process loads this package.
var htmlTemplates = sync.OnceValue(ParseTemplates)

// ParseTemplates returns a new copy of the templates of the HTML report, to which the
// dashboard adds its pages.
func ParseTemplates() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"styleSheet":     func() template.CSS { return template.CSS(styleSheet) },
		"script":         func() template.JS { return template.JS(pageScript) },
		"securityPolicy": SecurityPolicy,
	}).ParseFS(templateFiles, "html/*.tmpl"))
}

// StyleSheet returns the CSS of the HTML report.
func StyleSheet() string { return styleSheet }

// SecurityPolicy returns the Content-Security-Policy of the HTML report, which allows only
// the page's own style sheet and script. It also forbids style attributes, so the templates
// have none.
func SecurityPolicy() string {
	hash := func(asset string) string {
		sum := sha256.Sum256([]byte(EscapeLines(asset))) // as executeTemplate writes it
		return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
	}
	return "default-src 'none'; style-src " + hash(styleSheet) + "; script-src " + hash(pageScript) + "; base-uri 'none'; form-action 'none'"
}

// executeTemplate renders one template. html/template escapes markup. Control characters,
// including those that change the text direction, are escaped in the result, so that no
// field can be missed.
func executeTemplate(name string, data any) (template.HTML, error) {
	var out strings.Builder
	if err := htmlTemplates().ExecuteTemplate(&out, name, data); err != nil {
		return "", err
	}
	return template.HTML(EscapeLines(out.String())), nil
}

// renderHTML renders a record as a self-contained page of at most maxSize bytes, unless
// the summary alone is larger.
func renderHTML(rec record.Record, options Options, maxSize int) (string, error) {
	page, targets := newHTMLPage(rec, options)
	frame, err := executeTemplate("page", page)
	if err != nil {
		return "", err
	}
	const sizeNoteRoom = 1000
	complete, err := page.addSections(targets, maxSize-len(frame)-sizeNoteRoom)
	if err != nil {
		return "", err
	}
	page.explainOmissions(complete, targets)
	html, err := executeTemplate("page", page)
	return string(html), err
}

// addSections renders the sections of the targets, which are ordered worst first, in at
// most room bytes. It first gives each target its charts, and then adds the detailed
// tables for as long as they fit. It returns the number of complete sections.
func (p *htmlPage) addSections(targets []*htmlTarget, room int) (complete int, err error) {
	p.Sections = make([]template.HTML, len(targets))
	for _, withDetails := range []bool{false, true} {
		for i, target := range targets {
			if withDetails && target.Omitted {
				continue
			}
			section, err := executeTemplate("target", target.section(withDetails))
			if err != nil {
				return 0, err
			}
			growth := len(section) - len(p.Sections[i])
			switch {
			case growth > room && withDetails:
				return complete, nil
			case growth > room:
				target.Omitted = true
				continue
			case withDetails:
				complete++
			}
			p.Sections[i], room = section, room-growth
		}
	}
	return complete, nil
}

// explainOmissions states on the page which details were left out.
func (p *htmlPage) explainOmissions(complete int, targets []*htmlTarget) {
	if complete == len(targets) {
		return
	}
	omitted := 0
	for _, target := range targets {
		if target.Omitted {
			omitted++
		}
	}
	p.SizeNote = fmt.Sprintf("To keep this file under 10 MB, detailed tables are included for %s of %s, worst first.", humanize.Comma(complete), humanize.Count(len(targets), "target"))
	if omitted > 0 {
		p.SizeNote += " The charts of " + humanize.Count(omitted, "target") + " are also left out."
	}
	p.SizeNote += " For all details, use --format json, or plan fewer targets with --target."
}

// htmlCell is a [cell] for the templates, which can read only exported fields.
type htmlCell struct {
	Text, Class string
	Meter       string // width of a bar next to the text, such as "91%"
}

func newHTMLCell(c cell) htmlCell {
	classes := [...]string{toneGood: "good", toneWarning: "warn", toneError: "bad", toneDim: "dim"}
	return htmlCell{Text: c.text, Class: classes[c.tone]}
}

func newHTMLCells(cells []cell) []htmlCell {
	result := make([]htmlCell, len(cells))
	for i, c := range cells {
		result[i] = newHTMLCell(c)
	}
	return result
}

// htmlBlock is a block of a [document] for the templates. One of its fields is set.
type htmlBlock struct {
	Heading    string
	Paragraph  *htmlCell
	List       [][]htmlCell
	Table      *htmlTable
	Properties *htmlTable
	Figure     string
}

type htmlTable struct {
	Caption string
	Header  []htmlCell // empty for a table of names and values
	Rows    [][]htmlCell
}

// newHTMLBlocks converts the blocks of a document. It leaves out the top-level headings,
// which the templates supply, and the notes that the page shows once at its end.
func newHTMLBlocks(d document) (blocks []htmlBlock) {
	for _, block := range d.blocks {
		switch b := block.(type) {
		case heading:
			if b.level > 1 {
				blocks = append(blocks, htmlBlock{Heading: b.text})
			}
		case paragraph:
			if b.text != sizesNote && b.text != recoveryKindsNote {
				blocks = append(blocks, htmlBlock{Paragraph: new(newHTMLCell(b.cell))})
			}
		case list:
			var items [][]htmlCell
			for _, item := range b.items {
				items = append(items, newHTMLCells(item))
			}
			blocks = append(blocks, htmlBlock{List: items})
		case table:
			blocks = append(blocks, htmlBlock{Table: newHTMLTable(b)})
		case propertyList:
			t := &htmlTable{Caption: b.title}
			for _, p := range b.properties {
				t.Rows = append(t.Rows, []htmlCell{{Text: p.name}, {Text: p.value}})
			}
			blocks = append(blocks, htmlBlock{Properties: t})
		case figure:
			blocks = append(blocks, htmlBlock{Figure: strings.Join(b.lines, "\n")})
		}
	}
	return blocks
}

func newHTMLTable(t table) *htmlTable {
	convert := func(cells []cell) []htmlCell {
		result := newHTMLCells(cells)
		for _, i := range t.rightAligned {
			if i < len(result) {
				result[i].Class = strings.TrimSpace(result[i].Class + " num")
			}
		}
		return result
	}
	result := &htmlTable{Header: convert(row(t.header...))}
	for _, cells := range t.rows {
		result.Rows = append(result.Rows, convert(cells))
	}
	return result
}
