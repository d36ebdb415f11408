package transcript

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// Warnings returns likely mistakes in the transcript file that are not errors: responses of
// undeclared queue managers, and responses that the plan for a
// queue-sharing group would ignore. The warnings are in file order and begin with
// file:line. A transcript made by a [Recorder] has no warnings.
func (t *Transcript) Warnings() []string { return slices.Clone(t.warnings) }

// warnUndeclared warns once of each queue manager name that a query block or a CLOCK line
// uses, but that is not among the declared names. Names are case-sensitive (IBM Docs
// "Rules for naming IBM MQ objects").
func (p *parser) warnUndeclared(declared []string) {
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
		p.warn(p.headerLines[i], fmt.Sprintf("%s is not declared by a QMGR, QSG or MEMBER line, so plans ignore its data%s", name, suggestName(name, declared)))
	}
}

// structureDisplay matches a command that displays a group's structures or log usage, as
// normalised by [classify.Canonical], and captures the object name. In "DISPLAY
// CFSTATUS(APP1)" it captures APP1.
var structureDisplay = lazyregexp.New(`^DISPLAY (?:CFSTRUCT|CFSTATUS|SMDSCONN|SMDS|USAGE)\b(?:\(([^)]*)\))?`)

// warnIgnoredGroupBlocks warns of blocks (queries with their responses) that a plan for a
// queue-sharing group would never read. Such a plan queries all coupling facility
// structures together with (*), so it ignores a block for a single structure. It also
// sends each query only once, so it ignores a second response.
func (p *parser) warnIgnoredGroupBlocks() {
	first := map[queryKey]*block{}
	for i, e := range p.entries {
		b, ok := e.(*block)
		if !ok || !slices.Contains([]mq.Language{mq.MQSC, mq.Job, mq.IDCAMS, mq.DB2}, b.language) {
			continue
		}
		key := b.key()
		switch found := structureDisplay.FindStringSubmatch(key.text); {
		case found == nil && b.language == mq.MQSC: // other MQSC queries are not checked
		case len(found) > 1 && strings.Trim(found[1], "'*") != "": // the query names a structure instead of *
			p.warn(p.headerLines[i], fmt.Sprintf("the bundled plugins query (*) and ignore this block; change the header to %s",
				classify.VerbObject(b.language, b.text)))
		case first[key] == nil:
			first[key] = b
		case !sameResponse(first[key], b):
			p.warn(p.headerLines[i], "this query has a different response above, and plans use only the response above")
		}
	}
}

func (p *parser) warn(line int, text string) {
	p.lineWarnings = append(p.lineWarnings, lineWarning{line, text})
}

type lineWarning struct {
	line int
	text string
}

// warnings returns the formatted warnings in file order.
func (p *parser) warnings() []string {
	slices.SortStableFunc(p.lineWarnings, func(a, b lineWarning) int { return a.line - b.line })
	var list []string
	for _, w := range p.lineWarnings {
		list = append(list, plaintext.EscapeUTF8(fmt.Sprintf("%s:%d: %s", p.file, w.line, w.text)))
	}
	return list
}
