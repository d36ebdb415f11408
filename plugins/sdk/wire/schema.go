package wire

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// errNoValue is the error of decodeValue. Like the error of encodeValue, its text has no
// subject, because callers put the setting's name before it: "setting x has no value of a
// known type".
var errNoValue = errors.New("has no value of a known type")

// encodeValue encodes the value of a setting. Each schema.Kind is represented by one of
// the Go types below.
func encodeValue(value any) (*Value, error) {
	switch v := value.(type) {
	case string:
		return &Value{Value: &Value_StringValue{StringValue: v}}, nil
	case bool:
		return &Value{Value: &Value_BoolValue{BoolValue: v}}, nil
	case int64:
		return &Value{Value: &Value_IntValue{IntValue: v}}, nil
	case time.Duration:
		return &Value{Value: &Value_DurationNanos{DurationNanos: int64(v)}}, nil
	case []string:
		return &Value{Value: &Value_ListValue{ListValue: &StringList{Values: v}}}, nil
	default:
		return nil, fmt.Errorf("has unsupported type %T", value)
	}
}

func decodeValue(value *Value) (any, error) {
	switch v := value.GetValue().(type) {
	case *Value_StringValue:
		return v.StringValue, nil
	case *Value_BoolValue:
		return v.BoolValue, nil
	case *Value_IntValue:
		return v.IntValue, nil
	case *Value_DurationNanos:
		return time.Duration(v.DurationNanos), nil
	case *Value_ListValue:
		return v.ListValue.GetValues(), nil
	default:
		return nil, errNoValue
	}
}

// encodeSettings encodes a configuration, sorted by name.
func encodeSettings(config schema.Value) ([]*Setting, error) {
	settings := config.Settings()
	out := make([]*Setting, 0, len(settings))
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		value, err := encodeValue(settings[name])
		if err != nil {
			return nil, fmt.Errorf("setting %s %w", name, err)
		}
		out = append(out, &Setting{Name: name, Value: value})
	}
	return out, nil
}

// decodeSettings decodes a configuration and validates it again, because the plugin
// relies on the schema and cannot assume that the sender checked it.
func decodeSettings(s schema.Schema, settings []*Setting) (schema.Value, error) {
	values := make(map[string]any, len(settings))
	for _, setting := range settings {
		value, err := decodeValue(setting.GetValue())
		if err != nil {
			return schema.Value{}, fmt.Errorf("setting %s %w", setting.GetName(), err)
		}
		if _, duplicate := values[setting.GetName()]; duplicate {
			return schema.Value{}, fmt.Errorf("duplicate setting %s", setting.GetName())
		}
		values[setting.GetName()] = value
	}
	config, err := schema.New(s, values)
	if err != nil {
		return schema.Value{}, fmt.Errorf("configuration does not match the plugin's schema: %w", err)
	}
	return config, nil
}

func encodeSchema(s schema.Schema) (*Schema, error) {
	out := &Schema{Doc: s.Doc}
	for _, f := range s.Fields {
		field := &Field{
			Name: f.Name, Doc: f.Doc, Kind: Field_Kind(f.Kind), Required: f.Required,
			Min: f.Min, Max: f.Max, OneOf: f.OneOf, Secret: f.Secret,
		}
		if f.Default != nil {
			value, err := encodeValue(f.Default)
			if err != nil {
				return nil, fmt.Errorf("default of setting %s %w", f.Name, err)
			}
			field.Default = value
		}
		out.Fields = append(out.Fields, field)
	}
	return out, nil
}

func decodeSchema(s *Schema) (schema.Schema, error) {
	out := schema.Schema{Doc: s.GetDoc()}
	for _, f := range s.GetFields() {
		field := schema.Field{
			Name: f.GetName(), Doc: f.GetDoc(), Kind: decodeEnum[schema.Kind](f.GetKind()), Required: f.GetRequired(),
			Min: f.GetMin(), Max: f.GetMax(), OneOf: f.GetOneOf(), Secret: f.GetSecret(),
		}
		if f.GetDefault() != nil {
			value, err := decodeValue(f.GetDefault())
			if err != nil {
				return schema.Schema{}, fmt.Errorf("default of setting %s %w", f.GetName(), err)
			}
			field.Default = value
		}
		out.Fields = append(out.Fields, field)
	}
	return out, nil
}
