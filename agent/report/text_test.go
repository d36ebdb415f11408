package report

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/fixture"
)

// longDataSetName has the maximum length on z/OS, 44 characters.
const longDataSetName = "MQPRODXX.QMA1PROD.ARCLOG1.D2026148.A00000001"

// Data set names are printed unbroken, even if they do not fit in a table.
func TestLongDataSetNames(t *testing.T) {
	if len(longDataSetName) != 44 {
		t.Fatalf("longDataSetName has %d characters, want 44", len(longDataSetName))
	}
	target := fixture.GroupTarget("archives", "archive")
	for i := range 3 {
		name := fmt.Sprintf("%s%d", longDataSetName[:43], i+1)
		target.Actions = append(target.Actions, record.Action{
			ID: fmt.Sprint(i + 1), Kind: "delete", Object: name, QueueManager: "QMA1", Language: "IDCAMS",
			Command: "DELETE '" + name + "' NONVSAM NOPURGE", After: []string{}, Reason: "no recovery needs it", Outcome: "planned",
		})
		target.Segments = append(target.Segments, record.Segment{Name: name, QueueManager: "QMA1", Verdict: "delete", State: "in the archive, copy 1", Reason: "no recovery needs it"})
	}
	target.Objects = []record.Object{{Kind: "data-set", Name: longDataSetName, Owner: "QMA1", Verdict: "cannot-be-told", Reason: "it is not catalogued", Attributes: map[string]string{"name": longDataSetName}}}
	for _, width := range []int{80, DefaultWidth, 132} {
		for _, detail := range []Detail{Details, EverySegment} {
			text := render(t, fixture.NewRecord(target), Options{Width: width, Detail: detail})
			for _, l := range strings.Split(text, "\n") {
				if len(l) > width {
					t.Errorf("line has %d columns, limit is %d: %q", len(l), width, l)
				}
			}
			for _, name := range []string{target.Actions[0].Object, target.Actions[2].Object, "'" + target.Actions[0].Object + "'"} {
				if !strings.Contains(text, name) {
					t.Errorf("width %d: no line contains %s", width, name)
				}
			}
		}
	}
}

// A printed table contains every word of its cells, and fits the line width if each
// single word does. The cells are upper case and the headers lower case, so that the test
// can tell them apart.
func TestTableFits(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		columns := rapid.IntRange(1, 6).Draw(t, "columns")
		texts := rapid.Custom(func(t *rapid.T) string {
			words := rapid.SliceOfN(rapid.StringMatching(`[A-Z]{1,46}`), 0, 4).Draw(t, "words")
			return strings.Join(words, " ")
		})
		var table table
		for range columns {
			table.header = append(table.header, rapid.StringMatching(`[a-z]{1,9}`).Draw(t, "head"))
		}
		for range rapid.IntRange(1, 4).Draw(t, "rows") {
			var cellTexts []string
			for range columns {
				cellTexts = append(cellTexts, texts.Draw(t, "text"))
			}
			table.rows = append(table.rows, row(cellTexts...))
		}
		width := rapid.IntRange(MinimumWidth, 140).Draw(t, "width")
		p := &textPrinter{width: width, prefix: indent}
		p.printTable(table)
		text := p.out.String()
		for _, l := range strings.Split(text, "\n") {
			if len(l) > width {
				t.Fatalf("line has %d columns, limit is %d: %q", len(l), width, l)
			}
		}
		var want []string
		for _, cells := range table.rows {
			for _, c := range cells {
				want = append(want, strings.Fields(c.text)...)
			}
		}
		var got []string
		for _, word := range strings.Fields(text) {
			if strings.ToUpper(word) == word && strings.Trim(word, "-") != "" {
				got = append(got, word)
			}
		}
		slices.Sort(want)
		slices.Sort(got)
		if !slices.Equal(want, got) {
			t.Fatalf("the words are %q, want %q in\n%s", got, want, text)
		}
	})
}

// Short properties are printed in two columns. A long value is wrapped, and a word that
// does not fit beside its name is printed below the name.
func TestPropertyList(t *testing.T) {
	p := &textPrinter{width: 50}
	p.printProperties(propertyList{title: "data-set APPSTR1 of QMA1", properties: []property{
		{"access", "ENABLED"},
		{"buffers", "100"},
		{"forecast", "too little history: no earlier run saw it"},
		{"name", "MQPROD01.QMA1.APPSTR1.SHAREDQ.MESSAGE.SMDS01"},
		{"status", "ACTIVE"},
	}})
	const want = `data-set APPSTR1 of QMA1
  access    ENABLED       status    ACTIVE
  buffers   100
  forecast  too little history: no earlier run saw
            it
  name
    MQPROD01.QMA1.APPSTR1.SHAREDQ.MESSAGE.SMDS01
`
	if diff := cmp.Diff(want, p.out.String()); diff != "" {
		t.Errorf("property list (-want +got):\n%s", diff)
	}
}
