package transcript

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
)

// Warnings lists what is allowed in the file and nearly surely a slip: a line
// that looks like a header and is none, questions about a queue manager
// that the file does not declare, which nobody will ask, and displays of a group
// that its plans pass over. Each begins with
// file:line, in the order of the file. A transcript that was recorded has
// none.
func (t *Transcript) Warnings() []string { return slices.Clone(t.warnings) }

// nearlyMark is a mark with a blank in it or before it, or one of two signs.
var nearlyMark = regexp.MustCompile(`^[ \t]*>[ \t]*>[ \t]*>?[ \t]*([A-Za-z][A-Za-z0-9]*)`)

// directives are the words that begin a header beside the languages.
var directives = []string{"CLOCK", "QMGR", "QSG", "ZONE", "MEMBER", "ERROR"}

// doubtLine warns of a line that is none of a header, if it looks like one.
// It stays what it is: only the mark at the beginning of a line makes a
// header, so that any text can be a body.
func (p *parser) doubtLine(line int, text []byte) {
	for len(text) > 0 && (text[0] == ' ' || text[0] == '\t') {
		text = text[1:]
	}
	if len(text) == 0 || text[0] != '>' {
		return
	}
	found := nearlyMark.FindSubmatch(text)
	if found == nil {
		return
	}
	word := strings.ToUpper(string(found[1]))
	if slices.Contains(directives, word) || mq.Language(word).Known() {
		p.warn(line, fmt.Sprintf("this is no header: a header begins with %s at the start of the line, as in %s %s", mark, mark, word))
	}
}

// doubtNames warns, once for each name, of blocks and clocks that speak of a
// name that no line declares. Queue managers' names are compared as they are
// written (IBM Docs, "Rules for naming IBM MQ objects": case matters).
func (p *parser) doubtNames(declared []string) {
	seen := map[string]bool{}
	for i, e := range p.entries {
		name := ""
		switch e := e.(type) {
		case *block:
			name = e.manager
		case *clock:
			name = e.manager
		}
		if name == "" || seen[name] || slices.Contains(declared, name) {
			continue
		}
		seen[name] = true
		p.warn(p.at[i], fmt.Sprintf("%s is declared by no QMGR, QSG or MEMBER line: no plan looks at what is said of it%s", name, meant(name, declared)))
	}
}

// ofStructures is a display of the structures of a group, or of what needs its logs,
// as [classify.Spelling] has it, with the name that it is of.
var ofStructures = regexp.MustCompile(`^DISPLAY (?:CFSTRUCT|CFSTATUS|SMDSCONN|SMDS|USAGE)\b(?:\(([^)]*)\))?`)

// doubtStructures warns of such blocks, and of prints, that the plans of a group pass
// over: they ask for all structures, and for each fact once.
func (p *parser) doubtStructures() {
	first := map[place]*block{}
	for i, e := range p.entries {
		b, ok := e.(*block)
		if !ok || !slices.Contains([]mq.Language{mq.MQSC, mq.Job, mq.IDCAMS, mq.DB2}, b.language) {
			continue
		}
		at := b.place()
		switch found := ofStructures.FindStringSubmatch(at.text); {
		case found == nil && b.language == mq.MQSC:
		case len(found) > 1 && strings.Trim(found[1], "'*") != "":
			p.warn(p.at[i], fmt.Sprintf("the bundled plugins ask for (*) and pass this block over; with the header %s it answers them", classify.VerbObject(b.language, b.text)))
		case first[at] == nil:
			first[at] = b
		case !sameAnswer(first[at], b):
			p.warn(p.at[i], "this question has another answer above, and a plan reads that one alone")
		}
	}
}

func (p *parser) warn(line int, text string) {
	p.doubts = append(p.doubts, doubt{line, text})
}

// doubt is a warning before it has its words.
type doubt struct {
	line int
	text string
}

// warnings gives the doubts in the order of the file.
func (p *parser) warnings() []string {
	slices.SortStableFunc(p.doubts, func(a, b doubt) int { return a.line - b.line })
	var list []string
	for _, d := range p.doubts {
		list = append(list, visible(fmt.Sprintf("%s:%d: %s", p.file, d.line, d.text)))
	}
	return list
}
