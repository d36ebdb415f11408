// Package schema describes and validates the configuration of a plugin.
//
// A plugin declares its settings as a [Schema]. The host validates the policy file
// against it, reports errors with file, line and column, and passes the plugin a [Value]
// with typed settings and defaults applied.
package schema

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Kind is the type of one setting.
type Kind uint8

// Setting kinds and their Go types. In a policy file, a Duration ("90m", "7d") or a Size
// ("16MiB") is a string with a unit; a bare number is an error.
const (
	String   Kind = iota + 1 // string
	Bool                     // bool
	Int                      // int64
	Duration                 // time.Duration
	Size                     // int64, bytes
	Strings                  // []string
)

var kindNames = [...]string{"", "string", "bool", "number", "duration", "size", "list of strings"}

// String returns the name of the kind as used in messages.
func (k Kind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return fmt.Sprintf("kind %d", k)
}

// Field describes one setting.
type Field struct {
	Name     string   `json:"name,omitzero"` // as written in the file: lower case with underscores
	Doc      string   `json:"doc,omitzero"`  // one sentence for mqhk plugin describe
	Kind     Kind     `json:"kind,omitzero"`
	Required bool     `json:"required,omitzero"` // the policy must set it
	Default  any      `json:"default,omitzero"`  // must have the Go type of Kind; nil means the zero value
	Min      int64    `json:"min,omitzero"`      // with Max, the inclusive bounds of an Int, Size (bytes) or Duration (nanoseconds); both 0 means unbounded
	Max      int64    `json:"max,omitzero"`
	OneOf    []string `json:"one_of,omitzero"` // allowed values of a String or an element of Strings; empty allows any
	Secret   bool     `json:"secret,omitzero"` // the value is never displayed
}

// Schema describes all settings of one plugin.
type Schema struct {
	Doc    string  `json:"doc,omitzero"`
	Fields []Field `json:"fields,omitzero"`
}

// Field returns the setting with the given name.
func (s Schema) Field(name string) (Field, bool) {
	for _, f := range s.Fields {
		if f.Name == name {
			return f, true
		}
	}
	return Field{}, false
}

// Value is a configuration that has been validated against a schema.
//
// Its getters panic if the schema has no such setting or the setting has another kind.
// That is a bug in the plugin, and returning zero would silently produce a wrong plan.
// The zero Value has no schema, and its getters return zero values.
type Value struct {
	settings map[string]any
	kinds    map[string]Kind // every setting of the schema; nil if there is no schema
}

// String returns a String setting.
func (v Value) String(name string) string { return get[string](v, name, String) }

// Bool returns a Bool setting.
func (v Value) Bool(name string) bool { return get[bool](v, name, Bool) }

// Int returns an Int setting, or a Size setting in bytes.
func (v Value) Int(name string) int64 { return get[int64](v, name, Int, Size) }

// Duration returns a Duration setting.
func (v Value) Duration(name string) time.Duration { return get[time.Duration](v, name, Duration) }

// Strings returns a Strings setting.
func (v Value) Strings(name string) []string { return get[[]string](v, name, Strings) }

// Settings returns all settings by name. The caller must not modify the map.
func (v Value) Settings() map[string]any { return v.settings }

// Lenient returns a Value whose getters return zero for an unknown setting instead of
// panicking. It lets the host read settings of different schemas with the same code.
func (v Value) Lenient() Value { return Value{settings: v.settings} }

// get returns the setting with the given name. It panics if v has a schema in which the
// setting is missing or does not have one of the given kinds.
func get[T any](v Value, name string, kinds ...Kind) T {
	if v.kinds != nil {
		switch kind, ok := v.kinds[name]; {
		case !ok:
			panic(fmt.Sprintf("setting %q is read as a %s but is not in the schema", name, kinds[0]))
		case !slices.Contains(kinds, kind):
			panic(fmt.Sprintf("setting %q is read as a %s but the schema declares a %s", name, kinds[0], kind))
		}
	}
	value, _ := v.settings[name].(T)
	return value
}

// Problem is the error for one invalid setting.
type Problem struct {
	Name string // name of the setting
	Text string
}

func (p *Problem) Error() string { return p.Name + ": " + p.Text }

// New validates settings against s and applies defaults. Each value must have the Go type
// of its [Kind]. The error joins one [*Problem] for each invalid setting.
func New(s Schema, settings map[string]any) (Value, error) {
	var problems []error
	values := make(map[string]any, len(s.Fields))
	kinds := make(map[string]Kind, len(s.Fields))
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if _, ok := s.Field(name); !ok {
			problems = append(problems, &Problem{name, "unknown setting"})
		}
	}
	for _, f := range s.Fields {
		kinds[f.Name] = f.Kind
		value, isSet := settings[f.Name]
		switch {
		case isSet:
			if problem := f.Check(value); problem != "" {
				problems = append(problems, &Problem{f.Name, problem})
				continue
			}
			values[f.Name] = value
		case f.Required:
			problems = append(problems, &Problem{f.Name, "must be set"})
		case f.Default != nil:
			values[f.Name] = f.Default
		}
	}
	return Value{values, kinds}, errors.Join(problems...)
}

// Check returns the reason why value is not valid for the setting, or "" if it is valid.
func (f Field) Check(value any) string {
	switch v := value.(type) {
	case string:
		if f.Kind == String {
			return f.oneOfProblem(v)
		}
	case bool:
		if f.Kind == Bool {
			return ""
		}
	case int64:
		if f.Kind == Int || f.Kind == Size {
			return f.rangeProblem(v, func(n int64) string { return fmt.Sprint(n) })
		}
	case time.Duration:
		if f.Kind == Duration {
			return f.rangeProblem(int64(v), func(n int64) string { return time.Duration(n).String() })
		}
	case []string:
		if f.Kind == Strings {
			for _, s := range v {
				if problem := f.oneOfProblem(s); problem != "" {
					return problem
				}
			}
			return ""
		}
	}
	return fmt.Sprintf("must be a %s", f.Kind)
}

func (f Field) oneOfProblem(s string) string {
	if len(f.OneOf) > 0 && !slices.Contains(f.OneOf, s) {
		return fmt.Sprintf("%q is not one of %s", s, strings.Join(f.OneOf, ", "))
	}
	return ""
}

func (f Field) rangeProblem(n int64, format func(int64) string) string {
	if (f.Min != 0 || f.Max != 0) && (n < f.Min || n > f.Max) {
		return fmt.Sprintf("%s is not between %s and %s", format(n), format(f.Min), format(f.Max))
	}
	return ""
}
