package report

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/fixture"
)

func TestJSONRoundTrip(t *testing.T) {
	for name, build := range goldenRecords {
		want := build()
		Normalize(&want)
		var got record.Record
		if err := json.Unmarshal([]byte(render(t, build(), Options{Format: JSON})), &got); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s changed in a round trip (-want +got):\n%s", name, diff)
		}
	}
}

// Empty lists are encoded as [], not null, and the characters <, > and & are not escaped.
// Only the two recovery points may be null.
func TestJSONNoNullsOrHTMLEscapes(t *testing.T) {
	r := record.Record{Targets: []record.Target{{
		Name: "A<B>&C", Objects: []record.Object{{}}, Actions: []record.Action{{}},
	}}}
	text := render(t, r, Options{Format: JSON})
	for _, l := range strings.Split(text, "\n") {
		isNullable := strings.Contains(l, `"restart": null`) || strings.Contains(l, `"media": null`)
		if strings.Contains(l, "null") && !isNullable {
			t.Errorf("unexpected null in line %q", l)
		}
	}
	if !strings.Contains(text, `"A<B>&C"`) || !strings.Contains(text, `"schema": "mqhk.report/v1"`) {
		t.Errorf("want the unescaped target name and the schema in:\n%s", text)
	}
}

// Two runs over the same observations differ only in the "run" object.
func TestJSONDiffersOnlyInRun(t *testing.T) {
	a, b := fixture.ThreePolicies(), fixture.ThreePolicies()
	b.Run = record.Run{ID: "another"}
	jsonA, jsonB := render(t, a, Options{Format: JSON}), render(t, b, Options{Format: JSON})
	withoutRun := func(text string) string {
		before, rest, _ := strings.Cut(text, `  "run": {`)
		_, after, _ := strings.Cut(rest, "\n  },\n")
		return before + after
	}
	if jsonA == jsonB || withoutRun(jsonA) != withoutRun(jsonB) {
		t.Error("records that differ in run only should give JSON that differs in run only")
	}
}

func TestJSONEscapesControlCharacters(t *testing.T) {
	name := "A\u009b31m\u202eB\x7f\U000e0041"
	text := render(t, record.Record{Targets: []record.Target{{Name: name}}}, Options{Format: JSON})
	if !strings.Contains(text, `A\u009b31m\u202eB\u007f\udb40\udc41`) {
		t.Errorf("the control characters in the name are not escaped:\n%s", text)
	}
	var decoded record.Record
	if err := json.Unmarshal([]byte(text), &decoded); err != nil || decoded.Targets[0].Name != name {
		t.Errorf("decoded name %q, error %v; want %q", decoded.Targets[0].Name, err, name)
	}
}

func TestWriteDoesNotModifyRecord(t *testing.T) {
	for name, build := range goldenRecords {
		r, want := build(), build()
		for _, f := range []Format{Text, JSON, Markdown, Script} {
			render(t, r, Options{Format: f})
		}
		if !reflect.DeepEqual(r, want) {
			t.Errorf("%s was changed: %s", name, cmp.Diff(want, r))
		}
	}
}
