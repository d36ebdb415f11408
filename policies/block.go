package policies

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// block reads one HCL block. Each method that reads an argument or a nested block records
// its name as known. [block.finish] then reports all other names in the block as unknown.
type block struct {
	kind   string // block type for messages, such as "task" or "schedule"
	labels []string
	at     Position // position of the header
	body   *hclsyntax.Body
	source *source
	// diags collects the diagnostics of the whole configuration.
	diags       *Diagnostics
	knownArgs   []string // argument names requested so far
	knownBlocks []string // block types requested so far
	// unknownHint, if set, is shown for an unknown name in place of the list of known ones.
	unknownHint string
	skipSecrets bool // see evaluator
}

// openBlock starts reading b, which must have one label for each of labelNames. Otherwise
// it reports an error and returns nil.
func openBlock(s *source, b *hclsyntax.Block, diags *Diagnostics, labelNames ...string) *block {
	header := b.TypeRange
	if len(b.LabelRanges) > 0 {
		header.End = b.LabelRanges[len(b.LabelRanges)-1].End
	}
	opened := &block{kind: b.Type, labels: b.Labels, at: s.pos(header), body: b.Body, source: s, diags: diags}
	if len(b.Labels) == len(labelNames) {
		return opened
	}
	if len(labelNames) == 0 {
		diags.add(opened.at, "unexpected label", "%s takes no label", b.Type)
	} else {
		diags.add(opened.at, "wrong number of labels", "write %s \"%s\" { ... }", b.Type, strings.Join(labelNames, `" "`))
	}
	return nil
}

// labelPos returns the position of label i of raw.
func (b *block) labelPos(raw *hclsyntax.Block, i int) Position {
	return b.source.pos(raw.LabelRanges[i])
}

// argument reads an argument of the given kind. It returns false if the argument is
// absent or, after reporting an error, if it has another kind.
func (b *block) argument(name string, want valueKind) (value, bool) {
	b.lookupField(name)
	attribute, ok := b.body.Attributes[name]
	if !ok {
		return value{}, false
	}
	v := evaluator{source: b.source, hint: hintFor(name, want), diags: b.diags}.readValue(attribute.Expr)
	if v.kind != invalidValue && v.kind != want {
		b.diags.add(v.at, "wrong type", "%s must be a %s, not a %s", name, want, v.kind)
	}
	return v, v.kind == want
}

// hintFor returns the advice to show when the named argument has invalid syntax, such as
// "NAME must be true or false". It returns "" for a string.
func hintFor(name string, want valueKind) string {
	switch want {
	case numberValue:
		return name + " must be a number, for example " + name + " = 3"
	case boolValue:
		return name + " must be true or false"
	case listValue:
		return name + ` must be a list of strings: ` + name + ` = ["..."]`
	default:
		return ""
	}
}

// has reports whether the argument is present.
func (b *block) has(name string) bool {
	_, ok := b.body.Attributes[name]
	return ok
}

// hasKind reports whether the argument is present and of the given kind.
func (b *block) hasKind(name string, kind valueKind) bool {
	attribute, ok := b.body.Attributes[name]
	if !ok {
		return false
	}
	var ignored Diagnostics
	return evaluator{source: b.source, diags: &ignored}.readValue(attribute.Expr).kind == kind
}

// require reports an error if the argument is absent.
func (b *block) require(name, detail string) {
	if !b.has(name) {
		b.reportMissing(b.at, "missing "+name, detail)
	}
}

// reportMissing reports a missing argument or block, unless the file has syntax errors:
// the parser may then have skipped it.
func (b *block) reportMissing(at Position, summary, detail string) {
	if !b.source.hasSyntaxError {
		b.diags.add(at, summary, "%s", detail)
	}
}

// pos returns the position of an argument's value, or of the block header if the argument
// is absent.
func (b *block) pos(name string) Position {
	if attribute, ok := b.body.Attributes[name]; ok {
		return b.source.pos(attribute.Expr.Range())
	}
	return b.at
}

// argPositions returns the position of every argument's value.
func (b *block) argPositions() map[string]Position {
	positions := make(map[string]Position, len(b.body.Attributes))
	for name := range b.body.Attributes {
		positions[name] = b.pos(name)
	}
	return positions
}

// text reads a string. It returns "" if the argument is absent.
func (b *block) text(name string) string {
	v, _ := b.argument(name, stringValue)
	return v.text
}

// flag reads a boolean. It returns false if the argument is absent.
func (b *block) flag(name string) bool {
	v, _ := b.argument(name, boolValue)
	return v.flag
}

// enum reads a string that must be one of the declared values; the first is the
// default. For any other value it reports an error and returns "".
func (b *block) enum(name string) string {
	choices := b.lookupField(name).OneOf
	v, ok := b.argument(name, stringValue)
	switch {
	case !b.has(name):
		return choices[0]
	case !ok:
		return ""
	case !slices.Contains(choices, v.text):
		b.diags.add(v.at, "unknown "+name, "%q is not valid; %s", v.text, suggest(v.text, choices))
		return ""
	}
	return v.text
}

// count reads an integer within the declared bounds.
func (b *block) count(name string) int {
	field := b.lookupField(name)
	low, high := field.Min, field.Max
	v, ok := b.argument(name, numberValue)
	if ok && (v.number < low || v.number > high) {
		b.diags.add(v.at, "out of range", "%s must be between %d and %d", name, low, high)
		return 0
	}
	return int(v.number)
}

// duration reads a duration such as "30m", within the declared bounds. A number
// without a unit is an error. It returns the declared default if the argument is absent.
func (b *block) duration(name string) time.Duration {
	field := b.lookupField(name)
	fallback, _ := field.Default.(time.Duration)
	low, high := time.Duration(field.Min), time.Duration(field.Max)
	if !b.has(name) {
		return fallback
	}
	v := evaluator{source: b.source, hint: durationHint, diags: b.diags}.readValue(b.body.Attributes[name].Expr)
	d, problem, detail := v.asDuration()
	if problem != "" {
		b.diags.add(v.at, problem, "%s", detail)
		return fallback
	}
	if v.kind == stringValue && (d < low || d > high) {
		b.diags.add(v.at, "out of range", "%s must be between %s and %s", name, formatDuration(low), formatDuration(high))
		return fallback
	}
	return d
}

// list reads a list of strings.
func (b *block) list(name string) []value {
	v, _ := b.argument(name, listValue)
	return v.list
}

// blocks returns the nested blocks of a type, in file order.
func (b *block) blocks(kind string) []*hclsyntax.Block {
	b.knownBlocks = append(b.knownBlocks, declaredBlock(kind).Name)
	var found []*hclsyntax.Block
	for _, inner := range b.body.Blocks {
		if inner.Type == kind {
			found = append(found, inner)
		}
	}
	return found
}

// single returns the first nested block of a type, or nil, and reports any duplicates.
func (b *block) single(kind string) *hclsyntax.Block {
	found := b.blocks(kind)
	if len(found) == 0 {
		return nil
	}
	for _, duplicate := range found[1:] {
		b.diags.add(b.source.pos(duplicate.TypeRange), "duplicate "+kind+" block", "the first is at %s", b.source.pos(found[0].TypeRange))
	}
	return found[0]
}

// finish reports every argument and nested block that was not read. It does nothing after
// a syntax error, because the parser may then have put them in the wrong block.
func (b *block) finish() {
	if b.source.hasSyntaxError {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(b.body.Attributes)) {
		if slices.Contains(b.knownArgs, name) {
			continue
		}
		at := b.source.pos(b.body.Attributes[name].NameRange)
		if slices.Contains(b.knownBlocks, name) {
			b.diags.add(at, "not an argument", "%s is a block: write it without an equals sign", name)
			continue
		}
		b.diags.add(at, "unknown argument", "%s has no argument %q; %s", b.kind, name, b.suggest(name, b.knownArgs))
	}
	for _, inner := range b.body.Blocks {
		if slices.Contains(b.knownBlocks, inner.Type) {
			continue
		}
		at := b.source.pos(inner.TypeRange)
		if slices.Contains(b.knownArgs, inner.Type) {
			b.diags.add(at, "not a block", "%s is an argument: write %s = ...", inner.Type, inner.Type)
			continue
		}
		b.diags.add(at, "unknown block", "%s has no block %q; %s", b.kind, inner.Type, b.suggest(inner.Type, b.knownBlocks))
	}
}

// suggest returns the advice for an unknown argument or block.
func (b *block) suggest(name string, known []string) string {
	if _, isTypo := closestWord(name, known); !isTypo && b.unknownHint != "" {
		return b.unknownHint
	}
	return suggest(name, known)
}
