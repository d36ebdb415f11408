package transcript

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// split finds the added names in any letter case and recognises segment names. Names
// without letters, such as 4711, are never matched.
func TestNameFinderSplit(t *testing.T) {
	const wholeName, fragment = false, true
	f := &nameFinder{}
	for _, name := range []string{"ACMEBANK", "ACMEBANK.IN", "AB", "QMACMEBANK", "4711", "10.1.2.3"} {
		f.add(name, wholeName)
	}
	// A fragment of a name matches only as a whole word.
	f.add("SIEMENS", fragment)
	markers := map[spanKind]struct{ left, right string }{knownName: {"<", ">"}, segmentSpan: {"[", "]"}}
	// In the expected text, <...> marks a known name and [...] a segment name.
	for text, want := range map[string]string{
		"acmebank":             "<acmebank>",
		"ACMEBANK.IN":          "<ACMEBANK.IN>",
		"ACMEBANK.OUT":         "<ACMEBANK>.OUT",
		"xAcmeBank2":           "x<AcmeBank>2",
		"AB-cab_ab ABC":        "<AB>-cab_<ab> ABC",
		"to.siemens siemens2":  "to.<siemens> siemens2",
		"4711 10.1.2.3":        "4711 10.1.2.3",
		"AMQA000037QMACMEBANK": "[AMQA000037]<QMACMEBANK>",
		"AMQA000037AB":         "[AMQA000037]<AB>",
		"**********AB":         "[**********]<AB>",
		"S0000112.LOG.":        "[S0000112.LOG].",
		"\u00fcACMEBANK\u00fc": "\u00fc<ACMEBANK>\u00fc",
		"":                     "",
	} {
		var got strings.Builder
		for _, part := range f.split(text) {
			got.WriteString(markers[part.kind].left + part.text + markers[part.kind].right)
		}
		if got.String() != want {
			t.Errorf("%q was split as %s, want %s", text, got.String(), want)
		}
	}
}

func TestNameFinderSplitIsLossless(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := &nameFinder{}
		for _, name := range rapid.SliceOf(rapid.StringMatching(`[AB.]{1,6}`)).Draw(t, "names") {
			f.add(name, rapid.Bool().Draw(t, "is fragment"))
		}
		text := rapid.OneOf(rapid.StringMatching(`[aAbB .]{0,20}`), rapid.String()).Draw(t, "text")
		var got strings.Builder
		for _, part := range f.split(text) {
			got.WriteString(part.text)
		}
		if diff := cmp.Diff(strings.ToValidUTF8(text, "\ufffd"), got.String()); diff != "" {
			t.Fatal(diff)
		}
	})
}
