package mqsc

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// utilityListing is the output of the z/OS batch utility CSQUTIL for one DISPLAY command,
// without the column of printer control characters. It follows published output of
// V9.2.5: replies start in column 1 and the utility's own lines in column 2.
const utilityListing = ` CSQU000I CSQUTIL IBM MQ for z/OS V9.2.5
 CSQU001I CSQUTIL Queue Manager Utility - 2026-05-28 02:00:00
  COMMAND DDNAME(CMDS)
 CSQU127I  Executing COMMAND using input from CMDS data set
 CSQU120I  Connecting to QSG1
 CSQU121I  Connected to queue manager QMA1
 CSQU055I  Target queue manager is QMA1
  DISPLAY CFSTATUS(*) +
    TYPE(BACKUP)
CSQN205I   COUNT=       5, RETURN=00000000, REASON=00000000
CSQM293I !QMA1 CSQMDRTC 1 CFSTATUS FOUND MATCHING REQUEST CRITERIA
CSQM201I !QMA1 CSQMDRTC DIS CFSTATUS DETAILS
CFSTATUS(APPSTR1)
TYPE(BACKUP)
LOGS( QMBK,QMA1 )
END CFSTATUS DETAILS
CSQ9022I !QMA1 CSQMDRTC ' DIS CFSTATUS' NORMAL COMPLETION
 CSQU057I  1 commands read
 CSQU058I  1 commands issued and responses received, 0 failed
 CSQU143I  1 COMMAND statements attempted
 CSQU144I  1  statements executed successfully
 CSQU148I CSQUTIL Utility completed, return code=0
`

// withControlChars returns a listing as it is stored in a file: each line starts with a
// printer control character (see controlChars in csqutil.go) and is padded with blanks.
// The first line starts a page.
func withControlChars(text string) string {
	var b strings.Builder
	for i, line := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
		control := " "
		if i == 0 {
			control = "1"
		}
		b.WriteString(control + line + strings.Repeat(" ", max(0, 120-len(line))) + "\n")
	}
	return b.String()
}

// Page headings, control characters and echoed statements do not affect the objects. See
// formatReplies in replies_test.go for the notation of want.
func TestUtilityOutput(t *testing.T) {
	want := []string{"/!QMA1: CSQM201I CFSTATUS=APPSTR1 TYPE=BACKUP LOGS=QMBK,QMA1"}
	page := "1CSQU000I CSQUTIL IBM MQ for z/OS V9.2.5                PAGE  2\n-\n"
	asFile := withControlChars(utilityListing)
	for name, body := range map[string]string{
		"listing":                          utilityListing,
		"file":                             asFile,
		"carriage returns":                 strings.ReplaceAll(asFile, "\n", "\r\n"),
		"upper case":                       strings.ToUpper(utilityListing),
		"page break inside the response":   strings.Replace(asFile, " TYPE(BACKUP)  ", page+" TYPE(BACKUP)  ", 1),
		"two empty lines":                  strings.Replace(asFile, " CSQM201I", "-CSQM201I", 1),
		"line printed twice for bold type": strings.Replace(asFile, " TYPE(BACKUP)  ", " TYPE(BACKUP)\n+TYPE(BACKUP)  ", 1),
		"a comment":                        strings.Replace(utilityListing, "  DISPLAY", "* BACKUP STATUS -\n  DISPLAY", 1),
		"asterisk before a message":        strings.Replace(utilityListing, "CSQM201I", "*CSQM201I", 1),
		"abbreviated verb":                 strings.Replace(utilityListing, "  DISPLAY", "  dis", 1),
		"other page heading":               strings.Replace(asFile, "1 CSQU000I", "1 z/OS 28 MAY 2026 PAGE 1\n0 CSQU000I", 1),
	} {
		t.Run(name, func(t *testing.T) {
			got, err := ParseReplies([]byte(body))
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, formatReplies(got)); diff != "" {
				t.Error(diff)
			}
			if fault := got.Fault(); fault != "" || !got.Utility.Ended || len(got.Sets) != 1 {
				t.Errorf("got fault %q, %+v, %d sets; want no fault, a completion message and one set", fault, got.Utility, len(got.Sets))
			}
		})
	}
}

// Responses that do not come from CSQUTIL are left unchanged.
func TestNonUtilityOutput(t *testing.T) {
	for _, body := range []string{scopedResponse, logReport, consoleResponse, "CSQM201I X DIS QUEUE DETAILS\nQUEUE(CSQU000I)\nDESCR(CSQU148I RETURN CODE=12)\nEND QUEUE DETAILS\n"} {
		if got, utility := stripUtilityOutput([]byte(body)); string(got) != body || utility.Printed {
			t.Errorf("input was treated as CSQUTIL output: %+v\n%s", utility, got)
		}
	}
}

// ZOSResponse.Fault reports truncated output and errors of the utility itself. A command
// that failed sets Failed instead.
func TestUtilityFaults(t *testing.T) {
	refused := strings.NewReplacer(
		"RETURN=00000000, REASON=00000000", "RETURN=00000020, REASON=FFFFFFFF",
		utilityListing[strings.Index(utilityListing, "CSQM293I"):strings.Index(utilityListing, "CSQ9022I")], "CSQ9016E !QMA1 ' DISPLAY' command request not authorized\n",
		"CSQ9022I !QMA1 CSQMDRTC ' DIS CFSTATUS' NORMAL", "CSQ9023E !QMA1 CSQ9SCND 'DISPLAY CFSTATUS' ABNORMAL",
		"code=0", "code=8",
	).Replace(utilityListing)
	head := utilityListing[:strings.Index(utilityListing, " CSQU121I")]
	for name, test := range map[string]struct {
		body, fault   string
		failed, empty bool
	}{
		"a command was refused": {body: refused, failed: true},
		"code 8 without a reason": {body: strings.Replace(utilityListing, "code=0", "code=8", 1),
			fault: "CSQUTIL ended with return code 8"},
		"truncated inside the response": {body: utilityListing[:strings.Index(utilityListing, "TYPE(BACKUP)\nLOGS")],
			fault: "CSQUTIL output is truncated: no completion message"},
		"truncated before the response": {body: head, empty: true,
			fault: "CSQUTIL output is truncated: no completion message"},
		"no queue manager": {body: head + " CSQU009E  MQCONN for QSG1 failed. MQCC=2 MQRC=2059\n CSQU147I CSQUTIL Utility terminated, return code=12\n", empty: true,
			fault: "CSQUTIL: CSQU009E MQCONN for QSG1 failed. MQCC=2 MQRC=2059; CSQU147I CSQUTIL Utility terminated, return code=12"},
		"in another language": {body: strings.Replace(utilityListing, "Utility completed, return code=0", "kanryou, modoshi =12", 1),
			fault: "CSQUTIL ended with return code 12"},
		"empty output": {empty: true},
		"only blanks":  {body: "    \n\n", empty: true},
	} {
		t.Run(name, func(t *testing.T) {
			for _, body := range []string{test.body, withControlChars(test.body)} {
				got, err := ParseReplies([]byte(body))
				if err != nil {
					t.Fatal(err)
				}
				if got.Fault() != test.fault || got.Failed != test.failed || got.Empty() != test.empty {
					t.Errorf("got fault %q, failed %v, empty %v; want %q, %v, %v for\n%s",
						got.Fault(), got.Failed, got.Empty(), test.fault, test.failed, test.empty, body)
				}
			}
		})
	}
}

// Errors have line numbers relative to the whole output.
func TestTruncatedUtilityOutput(t *testing.T) {
	body := withControlChars(strings.Replace(utilityListing, "LOGS( QMBK,QMA1 )", "LOGS( QMBK,", 1))
	_, err := ParseReplies([]byte(body))
	var syntaxErr *Error
	if want := strings.Count(body[:strings.Index(body, "LOGS(")], "\n") + 1; !errors.As(err, &syntaxErr) || syntaxErr.Line != want {
		t.Errorf("got error %v, want a syntax error in line %d", err, want)
	}
}

// Table rows keep their first column, even if it looks like a control character.
func TestUtilityTables(t *testing.T) {
	report := "CSQJ370I !QMA1 LOG status report ...\nCopy %Full DSName\n1     68   MQM2.LOGCOPY1.DS01\n2     68   MQM2.LOGCOPY2.DS01\n" +
		"Latest RBA=0000000012390ADD\nOffload task is AVAILABLE\nFull logs to offload - 0 of 8\n"
	inListing := func(response string) string {
		return utilityListing[:strings.Index(utilityListing, "CSQM293I")] + response + utilityListing[strings.Index(utilityListing, "CSQ9022I"):]
	}
	for _, body := range []string{inListing(report), withControlChars(inListing(report))} {
		got, err := ParseReplies([]byte(body))
		if err != nil {
			t.Fatal(err)
		}
		message, ok := got.Replies[len(got.Replies)-1].Message("CSQJ370I")
		want := []LogCopy{{"1", "68", "MQM2.LOGCOPY1.DS01"}, {"2", "68", "MQM2.LOGCOPY2.DS01"}}
		if diff := cmp.Diff(want, message.LogStatus().Copies); !ok || diff != "" {
			t.Errorf("CSQJ370I found: %v; log copies (-want +got):\n%s", ok, diff)
		}
	}
}

// Stripping preserves line numbers and adds no text.
func TestStripUtilityOutputKeepsLines(t *testing.T) {
	line := rapid.SampledFrom(append(strings.Split(utilityListing, "\n"), "0CSQU000I X", "+CSQN205I", "1", "*", "DISPLAY A -", "CSQU148I =8", "", "\r"))
	rapid.Check(t, func(t *rapid.T) {
		lines := rapid.SliceOf(line).Draw(t, "lines")
		body := strings.Join(lines, "\n")
		got, _ := stripUtilityOutput([]byte(body))
		stripped := strings.Split(string(got), "\n")
		lines = strings.Split(body, "\n")
		if len(stripped) != len(lines) {
			t.Fatalf("%d lines became %d", len(lines), len(stripped))
		}
		for i, line := range stripped {
			if !strings.Contains(lines[i], line) {
				t.Fatalf("%q became %q", lines[i], line)
			}
		}
	})
}
