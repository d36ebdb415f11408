package mq_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
)

func parseSelections(text string) []mq.Selection {
	return mq.Query{Language: mq.History, Text: text}.Selections()
}

// allSelectors is the text of a HISTORY query that uses every selector. It asks for
// samples, the measurements that earlier runs recorded. Each word after "samples" has the
// form kind:selector[:argument]. For example, "smds-used:of:APPSTR1/QMA1" selects the
// samples of kind smds-used for structure APPSTR1 and member QMA1, which are stored in
// the fields Library and Segment. See [mq.Selector].
const allSelectors = "samples smds-used:largest smds-extents:before:2026-05-28T00:00:00Z structure-used:all smds-used:of:APPSTR1/QMA1 backup-size:of:APPSTR1/"

// SamplesQuery formats selections, and Query.Selections parses them back regardless of
// case. A malformed query, or a query in another language, has no selections.
func TestSamplesQuery(t *testing.T) {
	want := []mq.Selection{
		{Kind: "smds-used", Selector: mq.SelectLargest},
		{Kind: "smds-extents", Selector: mq.SelectBefore, Before: time.Date(2026, 5, 28, 2, 0, 0, 0, time.FixedZone("", 7200))},
		{Kind: "structure-used", Selector: mq.SelectAll},
		{Kind: "smds-used", Selector: mq.SelectSeries, Library: "APPSTR1", Segment: "QMA1"},
		{Kind: "backup-size", Selector: mq.SelectSeries, Library: "APPSTR1"},
	}
	if got := mq.SamplesQuery(want...); got != allSelectors {
		t.Errorf("SamplesQuery = %q", got)
	}
	for _, text := range []string{allSelectors, strings.ToLower(allSelectors), classify.Fold(allSelectors)} {
		if diff := cmp.Diff(want, parseSelections(text)); diff != "" {
			t.Errorf("%s: %s", text, diff)
		}
	}
	for _, text := range []string{"", "segments", "samples", "samples a", "samples :all", "samples a:all:b", "samples a:of:B", "samples a:before:noon", "samples a:all b:some"} {
		if got := parseSelections(text); got != nil {
			t.Errorf("malformed query %q has the selections %v, want none", text, got)
		}
	}
	if got := (mq.Query{Language: mq.Hold, Text: allSelectors}).Selections(); got != nil {
		t.Errorf("a HOLD query has the selections %v, want none", got)
	}
}

// FuzzSelections checks that parsed selections survive a round trip.
func FuzzSelections(f *testing.F) {
	f.Add(allSelectors)
	f.Fuzz(func(t *testing.T, text string) {
		read := parseSelections(text)
		if diff := cmp.Diff(read, parseSelections(mq.SamplesQuery(read...))); diff != "" {
			t.Error(diff)
		}
	})
}
