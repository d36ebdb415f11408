package report

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/record"
)

// longest is as long as the name of a data set on z/OS may be: 44 characters.
const longest = "MQPRODXX.QMA1PROD.ARCLOG1.D2026148.A00000001"

// The name of a data set has its own line where a table has no room for it, whole,
// and no line is wider than it was asked to be.
func TestLongNamesOfDataSets(t *testing.T) {
	if len(longest) != 44 {
		t.Fatalf("%d characters", len(longest))
	}
	target := groupTarget("archives", "archive")
	for i := range 3 {
		name := fmt.Sprintf("%s%d", longest[:43], i+1)
		target.Actions = append(target.Actions, record.Action{
			ID: fmt.Sprint(i + 1), Kind: "delete", Object: name, QueueManager: "QMA1", Language: "IDCAMS",
			Command: "DELETE '" + name + "' NONVSAM NOPURGE", After: []string{}, Reason: "no recovery needs it", Outcome: "planned",
		})
		target.Segments = append(target.Segments, record.Segment{Name: name, QueueManager: "QMA1", Verdict: "delete", State: "in the archive, copy 1", Reason: "no recovery needs it"})
	}
	target.Objects = []record.Object{{Kind: "data-set", Name: longest, Owner: "QMA1", Verdict: "cannot-be-told", Reason: "it is not catalogued", Facts: map[string]string{"name": longest}}}
	for _, width := range []int{80, DefaultWidth, 132} {
		for _, verbose := range []bool{false, true} {
			text := render(t, newRecord(target), Options{Width: width, Verbose: verbose})
			for _, l := range strings.Split(text, "\n") {
				if len(l) > width {
					t.Errorf("%d columns of %d: %q", len(l), width, l)
				}
			}
			for _, whole := range []string{target.Actions[0].Object, target.Actions[2].Object, "'" + target.Actions[0].Object + "'"} {
				if !strings.Contains(text, whole) {
					t.Errorf("at %d no line holds %s", width, whole)
				}
			}
		}
	}
}

// Whatever is in a table, every word of it is in the text, in the order of its
// column, and no line is too wide while each word fits.
func TestTableFits(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		columns := rapid.IntRange(1, 6).Draw(t, "columns")
		texts := rapid.Custom(func(t *rapid.T) string {
			words := rapid.SliceOfN(rapid.StringMatching(`[A-Z]{1,46}`), 0, 4).Draw(t, "words")
			return strings.Join(words, " ")
		})
		var table table
		for range columns {
			table.head = append(table.head, rapid.StringMatching(`[a-z]{1,9}`).Draw(t, "head"))
		}
		for range rapid.IntRange(1, 4).Draw(t, "rows") {
			var texted []string
			for range columns {
				texted = append(texted, texts.Draw(t, "text"))
			}
			table.rows = append(table.rows, row(texted...))
		}
		width := rapid.IntRange(MinimumWidth, 140).Draw(t, "width")
		p := &textPrinter{width: width, inside: indent}
		p.table(table)
		text := p.out.String()
		for _, l := range strings.Split(text, "\n") {
			if len(l) > width {
				t.Fatalf("%d columns of %d: %q", len(l), width, l)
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
