package transcript

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
)

// journalPlan reads the IBM i journal from transcript, decides which receivers are
// eligible for deletion, and returns both results as text for comparison.
func journalPlan(t *testing.T, transcript *Transcript) string {
	t.Helper()
	target := transcript.Targets()[0]
	got, err := ibmi.ReadJournal(t.Context(), transcript.Player(), target)
	if err != nil {
		t.Fatal(err)
	}
	if len(got.Inventory.Segments) == 0 || len(got.Inventory.Required) == 0 {
		t.Fatalf("nothing to plan: %+v", got.Inventory.Findings)
	}
	decision := recovery.Decide([]recovery.Inventory{got.Inventory}, recovery.RetentionRule{Strategy: recovery.Conservative})
	return fmt.Sprintf("%+v\n%+v", got.Inventory, decision)
}

// holdReason matches the reason of hold 7 in the test transcripts. Anonymise masks that
// text, so it is removed before plans are compared.
var holdReason = regexp.MustCompile(`hold 7 [^})]*`)

// An anonymised IBM i transcript yields the same plan as the original, apart from names.
func TestAnonymisePreservesJournalPlan(t *testing.T) {
	for _, path := range []string{"testdata/orders.mqt", "../collector/testdata/orders.mqt", "../../examples/orders.mqt"} {
		original, err := Open(path)
		if err != nil {
			t.Fatal(err)
		}
		anonymised := mustAnonymise(t, original)
		got := strings.ReplaceAll(journalPlan(t, anonymised), anonymised.Targets()[0].Name, original.Targets()[0].Name)
		if diff := cmp.Diff(holdReason.ReplaceAllString(journalPlan(t, original), ""), holdReason.ReplaceAllString(got, "")); diff != "" {
			t.Errorf("%s: %s", path, diff)
		}
	}
}

// A recording of the queries for a plan, once written and parsed, yields the same plan.
func TestRecordingReproducesPlan(t *testing.T) {
	original := openOrders(t)
	r := NewRecorder(original.Player(), original.Targets())
	if _, err := ibmi.ReadJournal(t.Context(), r, original.Targets()[0]); err != nil {
		t.Fatal(err)
	}
	reparsed, err := Parse("again", strings.NewReader(canonicalText(t, r.Transcript())), nil)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(journalPlan(t, original), journalPlan(t, reparsed)); diff != "" {
		t.Error(diff)
	}
}
