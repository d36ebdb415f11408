package policies

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Settings holds the undecoded arguments of a config, connection or store block, whose
// schema another package defines. Decode them with [DecodeConfig]. The zero value is
// empty.
type Settings struct {
	blockType string // "config", "connection" or "store", for messages
	at        Position
	dir       string
	arguments []setting // sorted by name
}

// setting is one argument of a [Settings].
type setting struct {
	name    string
	namePos Position
	value   value
}

// remainingSettings returns the arguments of the block that have not been read yet, and
// adds them to b.knownArgs so that they are not reported as unknown. They may contain
// secrets.
func (b *block) remainingSettings(blockType string) Settings {
	s := Settings{blockType: blockType, at: b.at, dir: b.source.dir()}
	// The hint is shown for a value that cannot be read. It cannot name the expected
	// type, because the schema is not known yet.
	const hint = "write a string in quotes, or a number in digits"
	eval := evaluator{source: b.source, allowSecrets: true, hint: hint, diags: b.diags}
	for _, name := range slices.Sorted(maps.Keys(b.body.Attributes)) {
		if slices.Contains(b.knownArgs, name) {
			continue
		}
		attribute := b.body.Attributes[name]
		s.arguments = append(s.arguments, setting{
			name:    name,
			namePos: b.source.pos(attribute.NameRange),
			value:   eval.readValue(attribute.Expr),
		})
	}
	for _, argument := range s.arguments {
		b.knownArgs = append(b.knownArgs, argument.name)
	}
	return s
}

// At returns the position of the block.
func (s Settings) At() Position { return s.at }

// Dir returns the directory against which relative paths in the settings are resolved.
func (s Settings) Dir() string { return s.dir }

// Names returns the sorted names of the settings.
func (s Settings) Names() []string {
	names := make([]string, len(s.arguments))
	for i, argument := range s.arguments {
		names[i] = argument.name
	}
	return names
}

// Get returns a setting as a string, int64, bool, []string or [Secret], or nil if it is
// absent.
func (s Settings) Get(name string) any {
	argument, ok := s.find(name)
	if !ok {
		return nil
	}
	switch v := argument.value; v.kind {
	case stringValue:
		return v.text
	case numberValue:
		return v.number
	case boolValue:
		return v.flag
	case listValue:
		return v.strings()
	case secretValue:
		return v.secret
	default:
		return nil
	}
}

func (s Settings) find(name string) (setting, bool) {
	for _, argument := range s.arguments {
		if argument.name == name {
			return argument, true
		}
	}
	return setting{}, false
}

// strings returns the elements of a list.
func (v value) strings() []string {
	elements := make([]string, len(v.list))
	for i, element := range v.list {
		elements[i] = element.text
	}
	return elements
}

// ReadSettings reads a file that contains only the body of a config block, for use with
// [DecodeConfig]. The error is a [Diagnostics].
func ReadSettings(name string) (Settings, error) {
	s, problem := readSource(name)
	if problem != nil {
		return Settings{}, Diagnostics{*problem}
	}
	return parseSettings(s, "config")
}

// ParseConnection reads the body of a connection block that was built from a command line.
// Relative paths in it refer to the working directory. The error is a [Diagnostics].
func ParseConnection(kind, body string) (*Connection, error) {
	s, problem := newSource("command line", []byte(body))
	if problem != nil {
		return nil, Diagnostics{*problem}
	}
	settings, err := parseSettings(s, "connection")
	return &Connection{Kind: kind, Settings: settings, At: Position{File: s.name}}, err
}

func parseSettings(s *source, blockType string) (Settings, error) {
	body, diags := parse(s)
	if body == nil {
		return Settings{}, diags.err()
	}
	b := &block{kind: "a settings file", body: body, source: s, diags: &diags}
	b.at = Position{File: s.name, Line: 1, Column: 1, source: s}
	settings := b.remainingSettings(blockType)
	b.finish()
	return settings, diags.err()
}

// DecodeConfig decodes settings against their schema. A config block uses the plugin's
// schema; a connection or store block uses the schema of its kind. The error is a
// [Diagnostics] listing every problem; the value is valid only if the error is nil.
//
// A Secret field accepts only env("...") or file("..."), and no other field accepts them.
// The result holds secrets as plain strings and must not be printed.
func DecodeConfig(s Settings, fields schema.Schema) (schema.Value, error) {
	v, problems := decodeSettings(s, fields)
	return v, problems.err()
}

// decodeSettings is like [DecodeConfig], but returns the problems as a list.
func decodeSettings(s Settings, fields schema.Schema) (schema.Value, Diagnostics) {
	var diags Diagnostics
	names := make([]string, len(fields.Fields))
	for i, f := range fields.Fields {
		names[i] = f.Name
	}
	for _, argument := range s.arguments {
		if !slices.Contains(names, argument.name) {
			diags.add(argument.namePos, "unknown setting", "%s has no setting %q; %s", s.blockType, argument.name, suggest(argument.name, names))
		}
	}
	values := map[string]any{}
	for _, f := range fields.Fields {
		argument, present := s.find(f.Name)
		if !present {
			if f.Required {
				diags.add(s.at, "missing "+f.Name, "required in %s: %s", s.blockType, describeField(f))
			}
			continue
		}
		if converted, ok := convertSetting(argument, f, &diags); ok {
			values[f.Name] = converted
		}
	}
	if len(diags) > 0 {
		return schema.Value{}, diags
	}
	v, err := schema.New(fields, values)
	if err != nil { // each field passed, but the schema may have further rules
		diags.add(s.at, "invalid settings", "%v", err)
	}
	// With Lenient, reading a setting that is not in the schema returns zero instead of
	// panicking.
	return v.Lenient(), diags
}

// convertSetting converts a setting to the Go type of its field and validates it. It
// reports any problem in diags and then returns false.
func convertSetting(argument setting, f schema.Field, diags *Diagnostics) (any, bool) {
	v := argument.value
	if v.kind == invalidValue {
		// The problem was reported when the value was read.
		return nil, false
	}
	if problem := checkSecret(v, f); problem != "" {
		diags.add(v.at, "wrong type", "%s", problem)
		return nil, false
	}
	converted, conversionErr := toFieldType(v, f)
	if conversionErr.summary != "" {
		diags.add(v.at, conversionErr.summary, "%s", conversionErr.detail)
		return nil, false
	}
	if text := checkField(f, converted); text != "" {
		diags.add(v.at, "out of range", "%s: %s", f.Name, text)
		return nil, false
	}
	return converted, true
}

// checkSecret returns a problem if a secret field has a plain value or another field has
// a secret value. Otherwise it returns "".
func checkSecret(v value, f schema.Field) string {
	switch {
	case f.Secret && v.kind != secretValue:
		return fmt.Sprintf(`%s is a secret and must not be written in the file: use env("NAME") or file("path")`, f.Name)
	case !f.Secret && v.kind == secretValue:
		return fmt.Sprintf("%s is shown in plans and reports, so it cannot be a secret", f.Name)
	}
	return ""
}

// toFieldType converts v to the Go type of the field's kind.
func toFieldType(v value, f schema.Field) (any, valueError) {
	mismatch := valueError{"wrong type", fmt.Sprintf("%s must be a %s, not a %s", f.Name, f.Kind, v.kind)}
	requireKind := func(kind valueKind, converted any) (any, valueError) {
		if v.kind != kind {
			return nil, mismatch
		}
		return converted, valueError{}
	}
	switch f.Kind {
	case schema.String:
		if v.kind == secretValue {
			return v.secret.Reveal(), valueError{}
		}
		return requireKind(stringValue, v.text)
	case schema.Bool:
		return requireKind(boolValue, v.flag)
	case schema.Int:
		return requireKind(numberValue, v.number)
	case schema.Strings:
		return requireKind(listValue, v.strings())
	case schema.Duration:
		d, problem, detail := v.asDuration()
		return d, valueError{problem, detail}
	case schema.Size:
		n, problem, detail := v.asSize()
		return n, valueError{problem, detail}
	}
	return nil, mismatch
}

// checkField returns why a value breaks the field's rules, or "". Duration bounds are
// reported in policy syntax, such as "between 30s and 10m".
func checkField(f schema.Field, converted any) string {
	if d, ok := converted.(time.Duration); ok && (f.Min != 0 || f.Max != 0) {
		if int64(d) < f.Min || int64(d) > f.Max {
			return fmt.Sprintf("%s is not between %s and %s", formatDuration(d),
				formatDuration(time.Duration(f.Min)), formatDuration(time.Duration(f.Max)))
		}
	}
	if f.Secret {
		return "" // the field's error message would reveal the secret
	}
	return f.Check(converted)
}

func describeField(f schema.Field) string {
	text := fmt.Sprintf("a %s", f.Kind)
	if f.Doc != "" {
		text += ", " + f.Doc
	}
	return text
}
