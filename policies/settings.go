package policies

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"slices"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Settings holds the undecoded arguments of a config, connection or store block, whose
// schema another package defines. Decode them with [DecodeConfig]. The zero value is
// empty.
type Settings struct {
	block     BlockType // config, connection or store
	at        Position
	arguments []setting // sorted by name
}

// setting is one argument of a block.
type setting struct {
	name      string
	namePos   Position
	value     value
	converted any  // in the Go type of its declaration; nil if it is invalid or not declared here
	inherited bool // from a bundled policy
}

// source returns the argument as it is written, with single spaces around the equals sign.
func (s setting) source() string { return s.name + " = " + s.value.at.text() }

// Dir returns the directory against which relative paths in the settings are resolved.
func (s Settings) Dir() string { return filepath.Dir(s.at.File) }

// Get returns a setting as a string, int64, bool, []string or [Secret], or nil if it is
// absent.
func (s Settings) Get(name string) any {
	argument, _ := s.find(name)
	return argument.value.native()
}

// Override returns s with a setting from other, and true, if the user wrote it there.
func (s Settings) Override(other Settings, name string) (Settings, bool) {
	argument, ok := other.find(name)
	if !ok || argument.inherited {
		return s, false
	}
	s.arguments = append(slices.DeleteFunc(slices.Clone(s.arguments), func(a setting) bool { return a.name == name }), argument)
	slices.SortFunc(s.arguments, func(a, b setting) int { return cmp.Compare(a.name, b.name) })
	return s, true
}

func (s Settings) find(name string) (setting, bool) {
	return findFirst(s.arguments, func(a setting) bool { return a.name == name })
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
	start := hcl.Range{Start: hcl.InitialPos, End: hcl.InitialPos}
	raw := &hclsyntax.Block{Type: "config", TypeRange: start, Body: body}
	settings := (&reader{source: s, diags: &diags}).open(raw).settings()
	settings.block.Name = blockType
	return settings, diags.err()
}

// DecodeConfig decodes settings against their schema. A config block uses the plugin's
// schema; a connection or store block uses the schema of its kind. The error is a
// [Diagnostics] listing every problem; the value is valid only if the error is nil.
//
// A Secret field accepts only env("...") or file("..."), and no other field accepts them.
// The result holds secrets as plain strings and must not be printed.
func DecodeConfig(s Settings, fields schema.Schema) (schema.Value, error) {
	var diags Diagnostics
	v, _ := decodeSettings(s, fields, &diags)
	return v, diags.err()
}

// decodeSettings is like [DecodeConfig], but adds the problems to diags.
func decodeSettings(s Settings, fields schema.Schema, diags *Diagnostics) (_ schema.Value, valid bool) {
	values := map[string]any{}
	valid = true
	for _, argument := range s.arguments {
		if f, ok := fields.Field(argument.name); ok {
			values[f.Name] = convert(argument.value, f, diags)
		} else {
			diags.add(argument.namePos, "unknown setting", "%s has no setting %q; %s",
				s.block.Name, argument.name, suggest(argument.name, fieldNames(slices.Concat(s.block.Fields, fields.Fields))))
		}
		valid = valid && values[argument.name] != nil
	}
	for _, f := range fields.Fields {
		if _, present := values[f.Name]; f.Required && !present {
			diags.add(s.at, "missing "+f.Name, "required in %s: %s", s.block.Name, describeField(f))
			valid = false
		}
	}
	if !valid {
		return schema.Value{}, false
	}
	v, err := schema.New(fields, values)
	if err != nil {
		diags.add(s.at, "invalid settings", "%v", err)
	}
	return v.Lenient(), err == nil
}

// convert returns v in the Go type of its field. It returns nil after reporting a problem.
func convert(v value, f schema.Field, diags *Diagnostics) any {
	fail := func(summary, format string, args ...any) any {
		diags.add(v.at, summary, format, args...)
		return nil
	}
	converted := v.native()
	switch {
	case v.kind == invalidValue: // already reported
		return nil
	case f.Secret && v.kind != secretValue:
		return fail("wrong type", `%s is a secret and must not be written in the file: use env("NAME") or file("path")`, f.Name)
	case f.Secret:
		return v.secret.Reveal()
	case v.kind == secretValue:
		return fail("wrong type", "%s is shown in plans and reports, so it cannot be a secret", f.Name)
	case f.Kind == schema.Duration || f.Kind == schema.Size:
		var err error
		if f.Kind == schema.Duration {
			converted, err = ParseDuration(v.text)
		} else {
			converted, err = ParseSize(v.text)
		}
		if v.kind != stringValue || errors.Is(err, errMissingUnit) {
			return fail("missing unit", "%s", syntaxHint(f))
		} else if err != nil {
			return fail("invalid "+f.Kind.String(), "%v", err)
		}
	case (schema.Field{Kind: f.Kind}).Check(converted) != "":
		return fail("wrong type", "%s must be a %s, not a %s", f.Name, f.Kind, v.kind)
	}
	if f.Check(converted) == "" {
		return converted
	}
	if len(f.OneOf) == 0 {
		return fail("out of range", "%s must be between %s and %s", f.Name, formatBound(f.Kind, f.Min), formatBound(f.Kind, f.Max))
	}
	v, _ = findFirst(append(slices.Clone(v.list), v), func(v value) bool { return !slices.Contains(f.OneOf, v.text) })
	return fail("invalid value for "+f.Name, "%q is not valid; %s", v.text, suggest(v.text, f.OneOf))
}

func formatBound(kind schema.Kind, n int64) string {
	if kind == schema.Duration {
		return humanize.Duration(time.Duration(n))
	}
	return strings.Trim(FormatValue(kind, n), `"`)
}

// syntaxHint says how to write a value of f. It returns "" for a plain string.
func syntaxHint(f schema.Field) string {
	switch {
	case f.Secret || f.Name == "url":
		return fmt.Sprintf(`write %s = env("NAME") or %[1]s = file("path")`, f.Name)
	case f.Kind == schema.String:
		return ""
	case f.Kind == schema.Duration:
		return `a duration must be a string with a unit: write "30s", "30m", "30h" or "30d"`
	case f.Kind == schema.Size:
		return `a size must be a string with a unit: write "16MiB" or "16MB"`
	case f.Kind == schema.Bool:
		return f.Name + " must be true or false"
	case f.Name == "":
		return "write a string in quotes, or a number in digits"
	}
	return fmt.Sprintf("%s must be a %s", f.Name, f.Kind)
}

func describeField(f schema.Field) string {
	if len(f.OneOf) > 0 {
		return "write one of " + quoteAll(f.OneOf)
	}
	return cmp.Or(f.Doc, "a "+f.Kind.String())
}
