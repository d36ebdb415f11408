package report

// tone is the emphasis of a text. It selects the colour in text output.
type tone uint8

const (
	toneNormal tone = iota
	toneGood
	toneWarning
	toneError
	toneDim
)

// cell is a piece of text with a tone: a table cell, a paragraph or a line of a list. The
// text is not escaped yet; the renderers escape it.
type cell struct {
	text string
	tone tone
}

func plain(text string) cell             { return cell{text: text} }
func styled(tone tone, text string) cell { return cell{text: text, tone: tone} }

// row returns a table row of plain cells.
func row(texts ...string) (cells []cell) {
	for _, text := range texts {
		cells = append(cells, plain(text))
	}
	return cells
}

// document is the content of a report, independent of the output format. Each block has
// one of the types below. [renderText] and [renderMarkdown] convert a document to output.
type document struct{ blocks []any }

// Block types of a document.
type (
	heading struct { // level 1 for a target, 2 for a section of it
		level int
		text  string
	}
	paragraph    struct{ cell }
	line         struct{ cell }        // a paragraph that is not wrapped
	command      struct{ text string } // a line to copy into a shell
	sectionBreak struct{}              // a blank line that also ends the current section
	list         struct{ items [][]cell }
	table        struct {
		header       []string // empty for a table of names and values
		rows         [][]cell
		rightAligned []int // indexes of numeric columns
		flexible     []int // columns that share the remaining width; by default the last
		noWrap       bool  // one line per row, however wide
		compact      bool  // the header is in upper case, and has no line under it
	}
	figure       struct{ lines []string } // preformatted and already escaped
	propertyList struct {                 // the attributes of one object
		title      string
		properties []property
	}
)

type property struct{ name, value string }

func (d *document) addHeading(level int, text string) {
	d.blocks = append(d.blocks, heading{level, text})
}
func (d *document) addParagraph(c cell)      { d.blocks = append(d.blocks, paragraph{c}) }
func (d *document) addFigure(lines []string) { d.blocks = append(d.blocks, figure{lines}) }

func (d *document) addLine(c cell)         { d.blocks = append(d.blocks, line{c}) }
func (d *document) addCommand(text string) { d.blocks = append(d.blocks, command{text}) }
func (d *document) addBreak()              { d.blocks = append(d.blocks, sectionBreak{}) }

// addTable adds a table unless it has no rows.
func (d *document) addTable(t table) {
	if len(t.rows) > 0 {
		d.blocks = append(d.blocks, t)
	}
}

// addList adds a list unless it is empty. Each item has one or more lines.
func (d *document) addList(items [][]cell) {
	if len(items) > 0 {
		d.blocks = append(d.blocks, list{items})
	}
}

// addProperties adds a property list unless it is empty.
func (d *document) addProperties(props propertyList) {
	if len(props.properties) > 0 {
		d.blocks = append(d.blocks, props)
	}
}

// toneIf returns yes if condition is true, and no otherwise.
func toneIf(condition bool, yes, no tone) tone {
	if condition {
		return yes
	}
	return no
}
