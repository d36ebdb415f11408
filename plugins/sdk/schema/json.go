package schema

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// MarshalText implements encoding.TextMarshaler.
func (k Kind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (k *Kind) UnmarshalText(text []byte) error {
	i := slices.Index(kindNames[:], string(text))
	if i < 0 {
		return fmt.Errorf("unknown kind of setting %q", text)
	}
	*k = Kind(i)
	return nil
}

// UnmarshalJSON gives the default the Go type of the field's kind.
func (f *Field) UnmarshalJSON(data []byte) error {
	type plain Field
	field := struct {
		*plain
		Default json.RawMessage `json:"default"`
	}{plain: (*plain)(f)}
	err := json.Unmarshal(data, &field)
	if err == nil && field.Default != nil {
		f.Default, err = f.Decode(field.Default)
	}
	return err
}

// Decode converts a JSON value to the Go type of the field's kind.
func (f Field) Decode(data []byte) (any, error) {
	switch f.Kind {
	case String:
		return decode[string](f, data)
	case Bool:
		return decode[bool](f, data)
	case Int, Size:
		return decode[int64](f, data)
	case Duration:
		return decode[time.Duration](f, data)
	case Strings:
		return decode[[]string](f, data)
	}
	return nil, &Problem{f.Name, "has no kind"}
}

func decode[T any](f Field, data []byte) (any, error) {
	var value T
	if json.Unmarshal(data, &value) != nil {
		return nil, &Problem{f.Name, "must be a " + f.Kind.String()}
	}
	return value, nil
}
