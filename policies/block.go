package policies

import (
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// block is an HCL block that has been checked against its declaration in language.go.
type block struct {
	BlockType
	labels   []string
	labelsAt []Position
	at       Position // of the header
	args     map[string]setting
	blocks   []*block
	body     string // as written; only of a target block
	// inherited is set for a block of a bundled policy that the extending policy does not
	// mention.
	inherited bool
}

// open reads raw and the blocks in it. It reports everything that breaks the declaration,
// except for missing arguments, which extends may supply; see [reader.require]. It returns
// nil if the labels are wrong.
func (r *reader) open(raw *hclsyntax.Block) *block {
	b := &block{BlockType: declaredBlock(raw.Type), labels: raw.Labels, args: map[string]setting{}}
	header := raw.TypeRange
	for _, label := range raw.LabelRanges {
		b.labelsAt = append(b.labelsAt, r.source.pos(label))
		header.End = label.End
	}
	b.at = r.source.pos(header)
	if b.Name == "target" {
		b.body = r.source.pos(raw.Body.Range()).text()
	}
	if len(b.labels) != len(strings.Fields(b.Labels)) {
		r.diags.add(b.at, "wrong number of labels", "write %s { ... }", strings.TrimSpace(b.Name+" "+b.Labels))
		return nil
	}
	for name, attribute := range raw.Body.Attributes {
		if field, declared := b.field(name); declared || b.hasSettings {
			b.args[name] = r.readArgument(b, field, attribute)
		} else if removed := removedArguments[b.Name]; removed.Name == name {
			b.args[name] = r.readArgument(b, removed, attribute)
		}
	}
	for _, nested := range r.knownBlocks(b.BlockType, raw.Body) {
		inner := r.open(nested)
		if inner == nil {
			continue
		}
		if first := b.single(inner.Name); first != nil && !inner.repeats {
			r.diags.add(inner.at, "duplicate "+inner.Name+" block", "the first is at %s", first.at)
			continue
		}
		b.blocks = append(b.blocks, inner)
	}
	return b
}

// readArgument reads an argument of b. field is zero if another package declares it.
func (r *reader) readArgument(b *block, field schema.Field, attribute *hclsyntax.Attribute) setting {
	isWebhookURL := b.Name == "notify" && field.Name == "url" // may or may not be a secret
	var inputs []Inputs
	if r.config != nil { // nil for a lock file or a single block
		inputs = append(inputs, r.config.Inputs)
	}
	if r.config != nil && b.Name == "store" {
		inputs = append(inputs, r.config.StoreInputs)
	}
	v := evaluator{
		addSecretFile: r.addSecretFile, inputs: inputs, source: r.source, diags: r.diags, hint: syntaxHint(field),
		allowSecrets: field.Name == "" || field.Secret || isWebhookURL,
		skipSecrets:  b.Name == "notify" && !r.checks.ChannelSecrets,
	}.readValue(attribute.Expr)
	if err := checkSecret(v.secret, b.Name, attribute.Name); err != nil {
		r.diags.add(v.at, "cannot read secret", "%v", err)
		v = value{kind: invalidValue, at: v.at}
	}
	if r.config != nil && v.kind == stringValue && namesFile(attribute.Name) && b.Name != "config" { // a plugin's files may be on the target
		r.addInput(v)
		if attribute.Name == "key_file" {
			r.addSecretFile(v.text)
		}
	}
	s := setting{name: attribute.Name, namePos: r.source.pos(attribute.NameRange), value: v}
	if b.Name != "config" {
		r.checkDuration(s)
	}
	if field.Name != "" {
		field.Secret = field.Secret || isWebhookURL && v.kind == secretValue
		s.converted = convert(v, field, r.diags)
	}
	return s
}

// knownBlocks returns the blocks in body that t allows. It reports the other blocks and
// unknown arguments, except after a syntax error, when they may belong to another block.
func (r *reader) knownBlocks(t BlockType, body *hclsyntax.Body) (known []*hclsyntax.Block) {
	var diags Diagnostics
	for name, attribute := range body.Attributes {
		_, declared := t.field(name)
		switch at := r.source.pos(attribute.NameRange); {
		case declared || t.hasSettings:
		case slices.Contains(t.contains, name) && !slices.Contains(fieldNames(t.Fields), name+"s"):
			diags.add(at, "not an argument", "%s is a block: write it without an equals sign", name)
		default:
			diags.add(at, "unknown argument", "%s has no argument %q; %s", t.Name, name, suggest(name, fieldNames(t.Fields)))
		}
	}
	for _, inner := range body.Blocks {
		_, isArgument := t.field(inner.Type)
		switch at := r.source.pos(inner.TypeRange); {
		case slices.Contains(t.contains, inner.Type):
			known = append(known, inner)
		case isArgument:
			diags.add(at, "not a block", "%s is an argument: write %s = ...", inner.Type, inner.Type)
		default:
			diags.add(at, "unknown block", "%s has no block %q; %s", t.Name, inner.Type, suggest(inner.Type, t.contains))
		}
	}
	if !r.source.hasSyntaxError {
		*r.diags = append(*r.diags, diags...)
	}
	return known
}

// require reports the absent arguments of b that are declared as required or are named.
func (r *reader) require(b *block, names ...string) {
	for _, f := range b.Fields {
		if (f.Required || slices.Contains(names, f.Name)) && !b.has(f.Name) {
			r.reportMissing(b.at, "missing "+f.Name, describeField(f))
		}
	}
}

// reportMissing reports something absent, unless the parser may have skipped it.
func (r *reader) reportMissing(at Position, summary, detail string) {
	if !r.source.hasSyntaxError {
		r.diags.add(at, summary, "%s", detail)
	}
}

// check reports a string argument, or each element of a list, for which problem returns a
// text. A list must also have elements, and no duplicates.
func (r *reader) check(b *block, name, summary string, problem func(string) string) {
	v := b.args[name].value
	values := v.list
	if v.kind == stringValue && b.valid(name) {
		values = []value{v}
	} else if v.kind == listValue && len(values) == 0 {
		r.diags.add(v.at, "empty list", "%s needs at least one element", name)
	}
	for i, element := range values {
		if element.kind != stringValue {
			continue // already reported
		}
		if text := problem(element.text); text != "" {
			r.diags.add(element.at, summary, "%s", text)
		} else if slices.ContainsFunc(values[:i], func(earlier value) bool { return earlier.text == element.text }) {
			r.diags.add(element.at, "duplicate element", "%q is already listed", element.text)
		}
	}
}

// label returns a label that must be a plain name, and its position.
func (r *reader) label(b *block, i int) (string, Position) {
	if problem := checkName(b.labels[i]); problem != "" {
		r.diags.add(b.labelsAt[i], "invalid name", "%s", problem)
	}
	return b.labels[i], b.labelsAt[i]
}

// has reports whether the argument is present, and valid whether it has no error either.
func (b *block) has(name string) bool   { return b.args[name].name != "" }
func (b *block) valid(name string) bool { return b.args[name].converted != nil }

// pos returns the position of an argument's value, or else that of the header.
func (b *block) pos(name string) Position {
	if b.has(name) {
		return b.args[name].value.at
	}
	return b.at
}

// get returns a valid argument, or else its declared default, which may be nil.
func (b *block) get(name string) any {
	if b.valid(name) {
		return b.args[name].converted
	}
	field, _ := b.field(name)
	return field.Default
}

func (b *block) text(name string) string {
	text, _ := b.get(name).(string)
	return text
}

func (b *block) isEnabled() bool {
	enabled, _ := b.get("enabled").(bool)
	return enabled
}

func (b *block) list(name string) []string {
	list, _ := b.get(name).([]string)
	return list
}

// path returns a file name, resolved against the directory of the configuration file.
// The working directory must not matter, or whoever chooses it could choose the plugins.
func (b *block) path(name string) string {
	path := b.text(name)
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(b.at.source.dir(), path)
}

// decode sets each field of *target that has an hcl tag to the argument of that name. The
// caller sets the fields whose type needs parsing.
func (b *block) decode(target any) { b.decodeWith(target, b.get) }

// decodePresent is like decode, but leaves the fields of absent arguments unchanged.
func (b *block) decodePresent(target any) {
	b.decodeWith(target, func(name string) any { return b.args[name].converted })
}

func (b *block) decodeWith(target any, get func(name string) any) {
	s := reflect.ValueOf(target).Elem()
	for _, f := range reflect.VisibleFields(s.Type()) {
		name := f.Tag.Get("hcl")
		v := reflect.ValueOf(get(name))
		if f.Type == reflect.TypeFor[Secret]() && b.valid(name) {
			v = reflect.ValueOf(b.args[name].value.asSecret())
		}
		if v.IsValid() && v.CanConvert(f.Type) {
			s.FieldByIndex(f.Index).Set(v.Convert(f.Type))
		}
	}
}

// settings returns the arguments that another package declares.
func (b *block) settings() Settings {
	s := Settings{block: b.BlockType, at: b.at}
	for _, name := range slices.Sorted(maps.Keys(b.args)) {
		if _, declared := b.field(name); !declared {
			s.arguments = append(s.arguments, b.args[name])
		}
	}
	return s
}

// all returns the nested blocks of a type, in file order.
func (b *block) all(kind string) []*block {
	return slices.DeleteFunc(slices.Clone(b.blocks), func(inner *block) bool { return inner.Name != kind })
}

// single returns the first nested block of a type, or nil.
func (b *block) single(kind string) *block {
	found, _ := findFirst(b.blocks, func(inner *block) bool { return inner.Name == kind })
	return found
}
