package archive

import (
	"os"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
)

// examplePath is the transcript used in the README.
const examplePath = "../../examples/qm1.mqt"

// Under each of the three bundled policies (conservative, fast-startup and aggressive),
// the example must give the results that its comments and the README describe. Verdicts
// name extents by the last three digits of their number, which wraps from 9999999 to 0:
// "997-008 keep" means S9999997.LOG to S0000008.LOG. codes lists the codes of the
// expected findings.
func TestExample(t *testing.T) {
	tr, err := transcript.Open(examplePath)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range [3]struct{ verdicts, codes string }{
		{"992-996 delete, 997-008 keep", "foreign-files"},
		{"992-002 archive+delete, 003-008 keep", "foreign-files"},
		{"992-002 archive+delete, 003-008 keep", "foreign-files"},
	} {
		plan := planTranscript(t, tr, plantest.Bundled[i], nil)
		if got := plantest.Verdicts(plan); got != want.verdicts {
			t.Errorf("%s\n got %s\nwant %s", plantest.Bundled[i].Retention.Strategy, got, want.verdicts)
		}
		if got := plantest.Codes(plan); !sameWords(got, want.codes) {
			t.Errorf("%s: findings %s, want %s", plantest.Bundled[i].Retention.Strategy, got, want.codes)
		}
	}
}

// sameWords reports whether two space-separated lists are equal, ignoring order.
func sameWords(a, b string) bool {
	for word := range strings.FieldsSeq(a) {
		if !strings.Contains(" "+b+" ", " "+word+" ") {
			return false
		}
	}
	return len(strings.Fields(a)) == len(strings.Fields(b))
}

// The comments in the example suggest edits that a reader can try. Under the conservative
// policy, each edit must give the described verdicts and finding code. See TestExample
// for the notation.
func TestExampleVariations(t *testing.T) {
	text, err := os.ReadFile(examplePath)
	if err != nil {
		t.Fatal(err)
	}
	original := string(text)
	// The transcript has the queue manager's status twice: before and after the listing
	// of the log directory, which includes the file amqhlctl.lfh.
	_, afterListing, _ := strings.Cut(original, "amqhlctl.lfh")
	conservative := plantest.Bundled[0]
	for name, test := range map[string]struct{ text, verdicts, code string }{
		// The trailing "A", of ARCHLOG, limits this edit to the queue manager's status.
		"media recovery point advances": {strings.ReplaceAll(original, "MEDIALOG(S9999997.LOG)                  A",
			"MEDIALOG(S0000001.LOG)                  A"), "992-000 delete, 001-008 keep", ""},
		"an extent is missing":              {removeLine(original, "S9999998.LOG 16785408"), "992-996 defer, 997 keep, 998 lost, 999-008 keep", "segment-missing"},
		"LogManagement is Archive":          {strings.ReplaceAll(original, "LogManagement=Manual\nS", "LogManagement=Archive\nS"), "992-008 keep", "deletion-skipped"},
		"the log type is contradictory":     {strings.ReplaceAll(original, "LogType=LINEAR", "LogType=CIRCULAR"), "992-996 defer, 997-008 keep", "log-not-identified"},
		"qm.ini is missing":                 {removeBetween(original, ">>> FILE QM1: /var/mqm/qmgrs", "# It runs"), "992-996 defer, 997-008 keep", "log-not-identified"},
		"restart recovery point moves back": {strings.Replace(original, afterListing, strings.Replace(afterListing, "RECLOG(S0000003.LOG)", "RECLOG(S9999996.LOG)", 1), 1), "992-996 defer, 997-008 keep", "recovery-point-went-back"},
	} {
		tr, err := transcript.Parse(name, strings.NewReader(test.text), nil)
		if err != nil {
			t.Fatal(err)
		}
		plan := planTranscript(t, tr, conservative, nil)
		if got := plantest.Verdicts(plan); got != test.verdicts || !strings.Contains(plantest.Codes(plan), test.code) {
			t.Errorf("%s: %s (%s), want %s (%s)", name, got, plantest.Codes(plan), test.verdicts, test.code)
		}
	}
}

// removeLine removes the first line that starts with prefix.
func removeLine(text, prefix string) string {
	before, rest, _ := strings.Cut(text, "\n"+prefix)
	_, after, _ := strings.Cut(rest, "\n")
	return before + "\n" + after
}

// removeBetween removes the text from first up to, but not including, last.
func removeBetween(text, first, last string) string {
	before, rest, _ := strings.Cut(text, first)
	_, after, _ := strings.Cut(rest, last)
	return before + last + after
}
