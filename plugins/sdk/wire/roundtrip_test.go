package wire

import (
	gocmp "cmp"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// These tests encode random values, marshal and unmarshal the messages, and require that
// decoding gives the original values. The functions whose names start with "any", such as
// anyText, return generators of random values.

// wireEqual ignores the differences that encoding introduces: empty versus nil slices,
// and the names of time zones.
var wireEqual = cmp.Options{
	cmpopts.EquateEmpty(),
	cmp.Comparer(func(a, b schema.Value) bool { return cmp.Equal(a.Settings(), b.Settings(), cmpopts.EquateEmpty()) }),
	cmp.Comparer(func(a, b time.Time) bool {
		_, offsetA := a.Zone()
		_, offsetB := b.Zone()
		return a.Equal(b) && offsetA == offsetB
	}),
}

// roundTrip marshals and unmarshals a message.
func roundTrip[M proto.Message](t interface{ Fatal(...any) }, message M) M {
	bytes, err := proto.Marshal(message)
	if err != nil {
		t.Fatal(err)
	}
	fresh := message.ProtoReflect().New().Interface()
	if err := proto.Unmarshal(bytes, fresh); err != nil {
		t.Fatal(err)
	}
	return fresh.(M)
}

// anyText generates empty, repeated, long and invalid UTF-8 strings.
func anyText() *rapid.Generator[string] {
	return rapid.OneOf(
		rapid.SampledFrom([]string{"", "QM1", "AMQA000008", "needed for restart", "\xff\xfe\x00 stray", strings.Repeat("x", 3000)}),
		rapid.String(),
		rapid.Map(rapid.SliceOf(rapid.Byte()), func(b []byte) string { return string(b) }),
	)
}

func anyTime() *rapid.Generator[time.Time] {
	return rapid.Custom(func(t *rapid.T) time.Time {
		if rapid.Bool().Draw(t, "zero") {
			return time.Time{}
		}
		zone := time.FixedZone("", rapid.IntRange(-14*3600, 14*3600).Draw(t, "offset"))
		return time.Unix(rapid.Int64Range(-1<<40, 1<<40).Draw(t, "seconds"), rapid.Int64Range(0, 999999999).Draw(t, "nanos")).In(zone)
	})
}

// anyValue generates values of T by reflection, so that new fields are covered
// automatically.
func anyValue[T any]() *rapid.Generator[T] {
	return rapid.MakeCustom[T](rapid.MakeConfig{
		Types: map[reflect.Type]*rapid.Generator[any]{
			reflect.TypeFor[time.Time]():     anyTime().AsAny(),
			reflect.TypeFor[schema.Value]():  rapid.Map(anyConfiguredSchema(), func(s configuredSchema) schema.Value { return s.value }).AsAny(),
			reflect.TypeFor[schema.Schema](): rapid.Map(anyConfiguredSchema(), func(s configuredSchema) schema.Schema { return s.schema }).AsAny(),
		},
		Kinds: map[reflect.Kind]*rapid.Generator[any]{reflect.String: anyText().AsAny()},
	})
}

// configuredSchema is a schema together with a configuration that is valid for it.
type configuredSchema struct {
	schema schema.Schema
	value  schema.Value
}

func anyConfiguredSchema() *rapid.Generator[configuredSchema] {
	return rapid.Custom(func(t *rapid.T) configuredSchema {
		result := configuredSchema{schema: schema.Schema{Doc: anyText().Draw(t, "doc")}}
		values := map[string]any{}
		for i := range rapid.IntRange(0, 8).Draw(t, "fields") {
			field := schema.Field{
				Name: fmt.Sprintf("setting_%d", i), Doc: anyText().Draw(t, "doc"),
				Kind:   schema.Kind(rapid.IntRange(int(schema.String), int(schema.Strings)).Draw(t, "kind")),
				Secret: rapid.Bool().Draw(t, "secret"),
			}
			if rapid.Bool().Draw(t, "has default") {
				field.Default = drawSettingValue(t, field.Kind)
			}
			if rapid.Bool().Draw(t, "is set") {
				values[field.Name] = drawSettingValue(t, field.Kind)
				field.Required = rapid.Bool().Draw(t, "required")
			}
			result.schema.Fields = append(result.schema.Fields, field)
		}
		var err error
		if result.value, err = schema.New(result.schema, values); err != nil {
			t.Fatal(err)
		}
		return result
	})
}

func drawSettingValue(t *rapid.T, kind schema.Kind) any {
	switch kind {
	case schema.String:
		return anyText().Draw(t, "text")
	case schema.Bool:
		return rapid.Bool().Draw(t, "flag")
	case schema.Duration:
		return time.Duration(rapid.Int64().Draw(t, "duration"))
	case schema.Strings:
		return rapid.SliceOf(anyText()).Draw(t, "texts")
	default:
		return rapid.Int64().Draw(t, "number")
	}
}

// encodeParts returns the messages into which EncodePlan splits plan.
func encodeParts(t interface{ Fatal(...any) }, plan sdk.Plan) []*PlanPart {
	var parts []*PlanPart
	err := EncodePlan(plan, func(p *PlanPart) error {
		parts = append(parts, p)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return parts
}

func decodeParts(parts []*PlanPart) (sdk.Plan, error) {
	var decoder PlanDecoder
	for _, part := range parts {
		if err := decoder.Add(part); err != nil {
			return sdk.Plan{}, err
		}
	}
	return decoder.Plan()
}

func TestPlanRoundTrip(t *testing.T) {
	testrun.Checks(t, 15, 300)
	rapid.Check(t, func(t *rapid.T) {
		plan := anyValue[sdk.Plan]().Draw(t, "plan")
		parts := encodeParts(t, plan)
		for i, part := range parts {
			parts[i] = roundTrip(t, part)
		}
		got, err := decodeParts(parts)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(plan, got, wireEqual); diff != "" {
			t.Fatal(diff)
		}
	})
}

// No part of a plan may exceed PartSize. The test multiplies the actions of a random
// plan, so that it needs several parts, and makes their IDs distinct.
func TestPartSizeLimit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		plan := anyValue[sdk.Plan]().Draw(t, "plan")
		for len(plan.Actions) > 0 && len(plan.Actions) < 200 {
			plan.Actions = append(plan.Actions, plan.Actions...)
		}
		for i := range plan.Actions {
			plan.Actions[i].ID += fmt.Sprint(i)
		}
		for _, part := range encodeParts(t, plan) {
			if size := proto.Size(part); size > PartSize {
				t.Fatalf("a part has %d bytes", size)
			}
		}
	})
}

func TestDescriptionRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := anyValue[sdk.Description]().Draw(t, "description")
		message, err := EncodeDescription(want)
		if err != nil {
			t.Fatal(err)
		}
		got, err := DecodeDescription(roundTrip(t, message))
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got, wireEqual); diff != "" {
			t.Fatal(diff)
		}
	})
}

func TestRequestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		config := anyConfiguredSchema().Draw(t, "config")
		want := anyValue[sdk.Request]().Draw(t, "request")
		want.Config, want.Target.Manager = config.value, "" // a plugin is not told the label
		message, err := EncodeRequest(want)
		if err != nil {
			t.Fatal(err)
		}
		got, err := DecodeRequest(config.schema, roundTrip(t, message))
		if err != nil {
			t.Fatal(err)
		}
		// The results of the previous round are not part of the request message; they are
		// sent in messages of their own.
		for _, part := range EncodeResults(want.PreviousResults) {
			for _, r := range roundTrip(t, part).GetResults() {
				got.PreviousResults = append(got.PreviousResults, DecodeResult(r))
			}
		}
		if diff := cmp.Diff(want, got, wireEqual); diff != "" {
			t.Fatal(diff)
		}
	})
}

func TestActionRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := anyValue[sdk.Action]().Draw(t, "action")
		stringTable, message := EncodeAction(want)
		start := roundTrip(t, &Start{Strings: stringTable, Action: message})
		got, err := DecodeAction(start.GetStrings(), start.GetAction())
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got, wireEqual); diff != "" {
			t.Fatal(diff)
		}
	})
}

func TestDiagnosticsRoundTrip(t *testing.T) {
	want := []sdk.Diagnostic{{Path: "config.record_images", Text: "needs a store"}, {}}
	if diff := cmp.Diff(want, DecodeDiagnostics(roundTrip(t, EncodeDiagnostics(want)))); diff != "" {
		t.Fatal(diff)
	}
}

// Enums are converted by number, so each protobuf name must match the Go value with that
// number. Otherwise plugins in other languages would misread them.
func TestEnumNamesMatch(t *testing.T) {
	tables := []struct {
		prefix string
		names  map[int32]string
		goName func(int32) string
	}{
		{"STATE_", Segment_State_name, func(n int32) string { return recovery.State(n).String() }},
		{"KIND_", RequiredRange_Kind_name, func(n int32) string { return recovery.RangeKind(n).String() }},
		{"KIND_", Verdict_Kind_name, func(n int32) string { return recovery.VerdictKind(n).String() }},
		{"READINESS_", Recovery_Readiness_name, func(n int32) string { return recovery.Readiness(n).String() }},
		{"SEVERITY_", Finding_Severity_name, func(n int32) string { return finding.Severity(n).String() }},
		{"STRATEGY_", RetentionRule_Strategy_name, func(n int32) string { return gocmp.Or(recovery.Strategy(n).String(), "none") }},
		{"UNSAVED_", RetentionRule_Unsaved_name, func(n int32) string { return recovery.Unsaved(n).String() }},
	}
	normalize := strings.NewReplacer("_", " ", "-", " ", "+", " ")
	for _, table := range tables {
		for number, name := range table.names {
			got := normalize.Replace(strings.ToLower(strings.TrimPrefix(name, table.prefix)))
			if want := normalize.Replace(table.goName(number)); got != want {
				t.Errorf("protobuf value %s has number %d, but the Go value with that number is %q", name, number, want)
			}
		}
	}
}
