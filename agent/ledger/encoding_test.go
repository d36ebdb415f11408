package ledger

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/record"
)

func TestRecordIsWrittenAsPackageJSONWould(t *testing.T) {
	full := record.Target{
		Name: "QM1", Totals: record.Totals{Segments: 2},
		Segments: []record.Segment{{Name: "a"}, {Name: "}\n"}},
		Actions:  []record.Action{{ID: "1", DependsOn: []string{}}, {ID: "2", Files: []record.File{{Name: "f"}}}},
	}
	empty := record.Target{Segments: []record.Segment{}, Actions: []record.Action{}}
	for _, targets := range [][]record.Target{nil, {}, {full, empty, {}}} {
		rec := record.Record{Schema: record.Schema, Targets: targets, Totals: full.Totals}
		var got bytes.Buffer
		if err := writeRecord(&got, rec); err != nil {
			t.Fatal(err)
		}
		want, err := json.Marshal(storedRecord{rec, newestVersion()})
		if err != nil {
			t.Fatal(err)
		}
		var gotValue, wantValue any
		if json.Unmarshal(got.Bytes(), &gotValue) != nil || json.Unmarshal(want, &wantValue) != nil {
			t.Fatalf("invalid JSON: %s", &got)
		}
		// Only the order of the keys may differ. The length shows a key that is written twice.
		if diff := cmp.Diff(wantValue, gotValue); diff != "" || got.Len() != len(want)+len("\n") {
			t.Errorf("got %s\nwant %s\n%s", &got, want, diff)
		}
	}
}
