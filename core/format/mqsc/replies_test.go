package mqsc

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// scopedResponse is the command server's response to a command with CMDSCOPE(*), which
// runs on all members of a queue-sharing group. It has four reply sets, each starting
// with CSQN205I. The members QMA1 and QMA2 reply.
const scopedResponse = `CSQN205I   COUNT=       3, RETURN=00000000, REASON=00000004
CSQN137I !QMA1 CSQNDISP 'DISPLAY SMDSCONN' accepted for CMDSCOPE(*), sent to 3
CSQ9022I !QMA1 CSQNDISP ' DISPLAY SMDSCONN' NORMAL COMPLETION
CSQN205I   COUNT=       4, RETURN=00000000, REASON=00000004
CSQN121I !QMA1 CSQNRQST 'DISPLAY SMDSCONN' command responses from QMA1
CSQM201I !QMA1 CSQMDRTC DIS SMDSCONN DETAILS
SMDSCONN(QMA1)
CFSTRUCT(APPSTR1)
STATUS(OPEN)
END SMDSCONN DETAILS
CSQ9022I !QMA1 CSQMDRTC ' DIS SMDSCONN' NORMAL COMPLETION
CSQN205I   COUNT=       4, RETURN=00000000, REASON=00000004
CSQN121I !QMA1 CSQNRQST 'DISPLAY SMDSCONN' command responses from QMA2
CSQM201I !QMA2 CSQMDRTC DIS SMDSCONN DETAILS
SMDSCONN(QMA1)
CFSTRUCT(APPSTR1)
STATUS(ALLOCFAIL)
END SMDSCONN DETAILS
CSQ9022I !QMA2 CSQMDRTC ' DIS SMDSCONN' NORMAL COMPLETION
CSQN205I   COUNT=       2, RETURN=00000000, REASON=00000000
CSQN122I !QMA1 CSQNRQST 'DISPLAY SMDSCONN' command for CMDSCOPE(*) normal completion
`

// formatReplies formats every object as "QMGR/PREFIX: " (queue manager name and command
// prefix), followed by the text from formatObjects in response_test.go.
func formatReplies(response ZOSResponse) []string {
	var lines []string
	for _, reply := range response.Replies {
		for _, line := range formatObjects(reply.Response) {
			lines = append(lines, fmt.Sprintf("%s/%s: %s", reply.QueueManager, reply.Prefix, line))
		}
	}
	return lines
}

func TestParseReplies(t *testing.T) {
	bothMembers := []string{
		"QMA1/!QMA1: CSQM201I SMDSCONN=QMA1 CFSTRUCT=APPSTR1 STATUS=OPEN",
		"QMA2/!QMA2: CSQM201I SMDSCONN=QMA1 CFSTRUCT=APPSTR1 STATUS=ALLOCFAIL",
	}
	// The console adds a connect ID, here 284, to the first line of a multiline message.
	// The console log also adds a prefix to each line and has no CSQN205I.
	console := strings.NewReplacer("DETAILS\nSMDSCONN", "DETAILS 284\nSMDSCONN").Replace(scopedResponse)
	consoleLog := strings.Builder{}
	for line := range strings.Lines(console) {
		switch {
		case strings.HasPrefix(line, "CSQN205I"):
		case strings.HasPrefix(line, "CSQ"):
			consoleLog.WriteString("N 4000000 SYSA     26148 02:00:01.10 STC00123 00000090  " + line)
		case strings.HasPrefix(line, "END"):
			consoleLog.WriteString("E                                         284 00000090  " + line)
		default:
			consoleLog.WriteString("D                                         284 00000090  " + line)
		}
	}
	unscoped := "CSQM201I M60A CSQMDRTC DIS CFSTATUS DETAILS 284\nCFSTATUS(APLC4)\nTYPE(BACKUP)\nEND CFSTATUS DETAILS\nCSQ9022I M60A CSQMDRTC ' DIS CFSTATUS' NORMAL COMPLETION\n"
	tests := map[string]struct {
		body string
		want []string
		// number of CSQN205I headers
		sets int
		// queue managers the command was sent to; -1 if not reported
		sentTo       int
		unresponsive string
		failed       bool
		// the response announces further reply sets
		more bool
	}{
		"command server":            {body: scopedResponse, want: bothMembers, sets: 4, sentTo: 3},
		"console":                   {body: console, want: bothMembers, sets: 4, sentTo: 3},
		"console log":               {body: consoleLog.String(), want: bothMembers, sentTo: 3},
		"upper case":                {body: strings.ToUpper(scopedResponse), want: bothMembers, sets: 4, sentTo: 3},
		"carriage returns":          {body: strings.ReplaceAll(scopedResponse, "\n", "\r\n"), want: bothMembers, sets: 4, sentTo: 3},
		"asterisk before a message": {body: strings.Replace(scopedResponse, "CSQM201I !QMA2", "*CSQM201I !QMA2", 1), want: bothMembers, sets: 4, sentTo: 3},
		"one queue manager":         {body: unscoped, want: []string{"/M60A: CSQM201I CFSTATUS=APLC4 TYPE=BACKUP"}, sentTo: -1},
		"members identified by prefix": {body: unscoped + strings.ReplaceAll(unscoped, "M60A", "M60B"), want: []string{
			"/M60A: CSQM201I CFSTATUS=APLC4 TYPE=BACKUP", "/M60B: CSQM201I CFSTATUS=APLC4 TYPE=BACKUP",
		}, sentTo: -1},
		"no prefix":             {body: strings.ReplaceAll(unscoped, "M60A ", ""), want: []string{"/: CSQM201I CFSTATUS=APLC4 TYPE=BACKUP"}, sentTo: -1},
		"truncated after a set": {body: scopedResponse[:strings.Index(scopedResponse, "CSQN205I   COUNT=       2")], want: bothMembers, sets: 3, sentTo: 3, more: true},
		"member is not active": {body: "CSQN205I   COUNT=       2, RETURN=00000000, REASON=00000000\n" +
			"CSQN132E !QMA1 CSQNRQST CMDSCOPE(QMBK) not allowed, not active, sent to QMBK\n", sets: 1, sentTo: -1, unresponsive: "QMBK"},
		"command failed": {body: "CSQN205I   COUNT=       4, RETURN=0000000C, REASON=00000008\nCSQM090E +CSQ1 CSQMUQLC FAILURE REASON CODE X'00D44002'\n" +
			"CSQ9023E +CSQ1 CSQMUQLC ' DISPLAY QUEUE' ABNORMAL COMPLETION\n", sets: 1, sentTo: -1, failed: true},
		"empty response": {sentTo: -1},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got, err := ParseReplies([]byte(test.body))
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, formatReplies(got)); diff != "" {
				t.Error(diff)
			}
			if len(got.Sets) != test.sets || got.SentTo != test.sentTo || got.Failed != test.failed || got.More != test.more {
				t.Errorf("got %d sets, sent to %d, failed %v, more %v; want %d, %d, %v, %v",
					len(got.Sets), got.SentTo, got.Failed, got.More, test.sets, test.sentTo, test.failed, test.more)
			}
			if unresponsive := strings.Join(got.Unresponsive, " "); unresponsive != test.unresponsive {
				t.Errorf("unresponsive %q, want %q", unresponsive, test.unresponsive)
			}
		})
	}
}

// The error for a truncated value has the line number in the whole response, not in the
// single reply.
func TestTruncatedReplies(t *testing.T) {
	body := strings.Replace(scopedResponse, "STATUS(ALLOCFAIL)", "STATUS(ALLOC", 1)
	_, err := ParseReplies([]byte(body))
	var syntaxErr *Error
	if want := strings.Count(body[:strings.Index(body, "STATUS(ALLOC")], "\n") + 1; !errors.As(err, &syntaxErr) || syntaxErr.Line != want {
		t.Errorf("got error %v, want a syntax error in line %d", err, want)
	}
}

// Errors have a valid line number, adjacent replies come from different queue managers,
// and none of the report parsers panics.
func FuzzParseReplies(f *testing.F) {
	for _, seed := range []string{scopedResponse, logReport, consoleResponse, utilityListing, withControlChars(utilityListing), "CSQN121I X from \nQUEUE(A", "E 284 0090  SMDS(A\n) B(C)"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		response, err := ParseReplies(body)
		if lines := strings.Count(string(body), "\n") + 1; err != nil {
			var syntaxErr *Error
			if !errors.As(err, &syntaxErr) || syntaxErr.Line < 1 || syntaxErr.Line > lines {
				t.Fatalf("error has no position: %v", err)
			}
		}
		// The results of Fault and of the report parsers are ignored: they only must not
		// panic.
		response.Fault()
		for i, reply := range response.Replies {
			if i > 0 && reply.QueueManager == response.Replies[i-1].QueueManager && reply.Prefix == response.Replies[i-1].Prefix {
				t.Fatalf("replies %d and %d are from the same queue manager", i-1, i)
			}
			for _, message := range reply.Messages {
				message.Settings()
				message.LogStatus()
				_, _ = message.DataSetRows()
				message.RestartRBA()
				if table, ok := message.ReadTable(); ok {
					for _, row := range table.Rows {
						table.Get(row, "STATUS")
					}
				}
			}
		}
	})
}
