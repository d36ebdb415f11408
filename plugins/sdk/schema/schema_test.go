package schema

import (
	"fmt"
	"testing"
	"time"
)

// A getter returns the setting's value, and panics for a misspelled name or a setting of
// another kind. Returning zero instead could make a plugin act on a threshold of 0.
func TestGettersCheckSchema(t *testing.T) {
	value, err := New(Schema{Fields: []Field{
		{Name: "word", Kind: String, Default: "x"},
		{Name: "on", Kind: Bool, Default: true},
		{Name: "percent", Kind: Int, Default: int64(80)},
		{Name: "age", Kind: Duration, Default: time.Hour},
		{Name: "room", Kind: Size, Default: int64(1024)},
		{Name: "names", Kind: Strings, Default: []string{"a"}},
		{Name: "unset", Kind: Int},
	}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name string
		get  func(Value) any
		want string // the value, or the panic message
	}{
		{"word", func(v Value) any { return v.String("word") }, "x"},
		{"on", func(v Value) any { return v.Bool("on") }, "true"},
		{"percent", func(v Value) any { return v.Int("percent") }, "80"},
		{"age", func(v Value) any { return v.Duration("age") }, "1h0m0s"},
		{"room", func(v Value) any { return v.Int("room") }, "1024"},
		{"names", func(v Value) any { return v.Strings("names") }, "[a]"},
		{"not set", func(v Value) any { return v.Int("unset") }, "0"},
		{"misspelled", func(v Value) any { return v.Int("percnt") }, `setting "percnt" is read as a number but is not in the schema`},
		{"another kind", func(v Value) any { return v.String("percent") }, `setting "percent" is read as a string but the schema declares a number`},
		{"not set, another kind", func(v Value) any { return v.Bool("unset") }, `setting "unset" is read as a bool but the schema declares a number`},
		{"a size as a duration", func(v Value) any { return v.Duration("room") }, `setting "room" is read as a duration but the schema declares a size`},
		{"a list as a string", func(v Value) any { return v.String("names") }, `setting "names" is read as a string but the schema declares a list of strings`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := valueOrPanic(value, tt.get); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

// A getter panics for an unknown setting if the schema is empty. The zero Value has no
// schema at all, and its getters return zero.
func TestGettersWithoutSettings(t *testing.T) {
	get := func(v Value) any { return v.Int("percent") }
	empty, err := New(Schema{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := valueOrPanic(empty, get), `setting "percent" is read as a number but is not in the schema`; got != want {
		t.Errorf("an empty schema: %s, want %s", got, want)
	}
	if got := valueOrPanic(Value{}, get); got != "0" {
		t.Errorf("the zero Value: got %s, want 0", got)
	}
}

// valueOrPanic returns the result of get as text, or the panic message if get panics.
func valueOrPanic(v Value, get func(Value) any) (text string) {
	defer func() {
		if value := recover(); value != nil {
			text = fmt.Sprint(value)
		}
	}()
	return fmt.Sprint(get(v))
}
