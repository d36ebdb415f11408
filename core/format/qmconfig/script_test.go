package qmconfig

import (
	_ "embed"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/format/mqsc"
)

//go:embed testdata/objects.mqsc
var sample string

func parseDump(t *testing.T, dump string) Configuration {
	t.Helper()
	c := Configuration{}
	if _, err := c.addDump("QM1", []byte(dump)); err != nil {
		t.Fatal(err)
	}
	return c
}

func oneLine(dump string) string {
	return regexp.MustCompile(`\+\n(\*.*\n)* *`).ReplaceAllString(dump, "")
}

func TestScript(t *testing.T) {
	for layout, dump := range map[string]string{
		"mqsc": sample, "1line": oneLine(sample), "CRLF": strings.ReplaceAll(sample, "\n", "\r\n"), "ALTDATE": strings.ReplaceAll(sample, "05-20", "06-01"),
	} {
		c := parseDump(t, dump)
		if changes := Compare(parseDump(t, sample), c); len(changes) > 0 {
			t.Errorf("%s: got changes %v", layout, changes)
		}
		for _, test := range []struct {
			selector, types, text string
			generic               int
		}{
			{"", "QMGR QLOCAL QALIAS CHANNEL CHANNEL CHLAUTH CHLAUTH AUTHREC AUTHREC AUTHREC AUTHREC AUTHREC", "", 0},
			{"PAY.IN", "QLOCAL CHANNEL CHANNEL CHLAUTH AUTHREC AUTHREC", "", 2},
			{"qlocal('PAY.IN')", "QLOCAL AUTHREC", "DESCR('don''t (ever; set PASSWORD(''***'') +')", 1},
			{"CHANNEL(PAY.IN)", "CHANNEL CHANNEL CHLAUTH AUTHREC", "AUTHADD(DSP)", 1},
			{"CHANNEL(PAY.IN) CHLTYPE(CLNTCONN)", "CHANNEL", "CONNAME('a(1414),b(1414)')", 1},
			{"pay.in", "QALIAS", "", 0},
			{"PAY.**", "AUTHREC", "BROWSE", 0},
			{"QMGR", "QMGR AUTHREC", "SELF", 0},
			{"PAY", "", "", 0},
		} {
			script, err := c.Script([]byte(dump), test.selector)
			var types []string
			for statement, err := range mqsc.Script([]byte(script.MQSC)) {
				if err != nil {
					t.Error(err)
				}
				types = append(types, statement.Command.Object())
			}
			if err != nil || strings.Join(types, " ") != test.types || !strings.Contains(script.MQSC, test.text) || strings.Count(script.MQSC, "* SET") != test.generic {
				t.Errorf("%s: want %+v, got %v and\n%s", layout, test, err, script.MQSC)
			}
			isReported := strings.Contains(strings.Join(script.Masked, ","), "PASSWORD")
			if strings.Contains(script.MQSC, "********") || isReported != strings.Contains(test.types, "CHANNEL") {
				t.Errorf("%s, %q: masked are %v in\n%s", layout, test.selector, script.Masked, script.MQSC)
			}
		}
	}
}

func TestScriptKeepsOrRefusesText(t *testing.T) {
	for text, isKept := range map[string]bool{
		"M\u00fcller": true, "M\xfcller": true, "a\tb": true,
		"\x1b[2J": false, "\u009b": false, "\u202e": false, "\nDELETE QLOCAL(X)\n": false,
	} {
		dump := strings.Replace(sample, "ever", text, 1)
		script, err := parseDump(t, dump).Script([]byte(dump), "PAY.IN")
		if (err == nil) != isKept || strings.Contains(script.MQSC, text) != isKept {
			t.Errorf("%q: got %v and %q", text, err, script.MQSC)
		}
	}
}

func TestValueCannotAddCommand(t *testing.T) {
	dump := strings.Replace(sample, "DEFINE QALIAS", "DEFINE QLOCAL('X') DESCR(')\nALTER QMGR CHLAUTH(DISABLED)\nSET X ') REPLACE\nDEFINE QALIAS", 1)
	for _, selector := range []string{"", "QMGR"} {
		if script, err := parseDump(t, dump).Script([]byte(dump), selector); err == nil {
			t.Errorf("%q: got\n%s", selector, script.MQSC)
		}
	}
}

func TestGenericProfiles(t *testing.T) {
	for profile, want := range map[string]bool{
		"**": true, "AB.**": true, "**.CD": true, "AB.**.CD": true, "AB.CD.**": true, "AB.*": true, "AB.?D": true, "AB.CD*": true,
		"*": false, "AB.*.CD": false, "A.**": false, "**.D": false, "AB.CD?": false,
	} {
		if matchesGeneric("AUTHREC", profile, "AB.CD") != want {
			t.Errorf("%s: want %v", profile, want)
		}
	}
}

func TestRemovedObjectsComeFirst(t *testing.T) {
	changes := Compare(parseDump(t, sample), parseDump(t, strings.Replace(sample, "QLOCAL('PAY", "QLOCAL('A", 1)))
	if len(changes) != 2 || changes[0].Verdict != Removed {
		t.Errorf("got %v", changes)
	}
}
