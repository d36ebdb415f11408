package mqsc

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// runmqscResponse is the output of runmqsc for three commands, of which the last finds no
// object.
const runmqscResponse = `5724-H72 (C) Copyright IBM Corp. 1994, 2024.
Starting MQSC for queue manager QM1.


     1 : DISPLAY CHSTATUS(*) ALL
AMQ8417I: Display Channel Status details.
   CHANNEL(TO.QM2)                         CHLTYPE(SDR)
   CONNAME(10.0.0.42(1414))                CURRENT
   RQMNAME(QM2)                            STATUS(RUNNING)
   SUBSTATE( )                             XMITQ(QM2)
     2 : DISPLAY QLOCAL(A) +
       : DESCR
AMQ8409I: Display Queue details.
   QUEUE(A)                                TYPE(QLOCAL)
   DESCR('Orders (EU) - don''t purge')  
     3 : DIS QLOCAL(NONE)
AMQ8147E: IBM MQ object NONE not found.
3 MQSC commands read.
No commands have a syntax error.
One valid MQSC command could not be processed.
`

// consoleResponse is a z/OS response with two objects.
const consoleResponse = `CSQN205I   COUNT=       4, RETURN=00000000, REASON=00000000
CSQM293I !QMA1 CSQMDRTC 2 CFSTATUS FOUND MATCHING REQUEST CRITERIA
CSQM201I !QMA1 CSQMDRTC DIS CFSTATUS DETAILS 284
CFSTATUS(APLC4)
TYPE(BACKUP)
QMNAME(M60A)
BKUPTIME(15.56.15)
LOGS( M60A,
QMA1 )
FAILTIME( )
END CFSTATUS DETAILS
CSQM201I !QMA1 CSQMDRTC DIS CFSTATUS DETAILS 285
CFSTATUS(APLC5)
TYPE(BACKUP)
END CFSTATUS DETAILS
CSQ9022I !QMA1 CSQMDRTC ' DIS CFSTATUS' NORMAL COMPLETION
`

func TestParseResponse(t *testing.T) {
	tests := map[string]struct {
		body string
		want []string // the expected objects, in the notation of formatObjects
		ids  string   // the expected message IDs, separated by blanks
	}{
		"runmqsc": {runmqscResponse, []string{
			"AMQ8417I CHANNEL=TO.QM2 CHLTYPE=SDR CONNAME=10.0.0.42(1414) CURRENT RQMNAME=QM2 STATUS=RUNNING SUBSTATE= XMITQ=QM2",
			"AMQ8409I QUEUE=A TYPE=QLOCAL DESCR=Orders (EU) - don't purge",
		}, "AMQ8417I AMQ8409I AMQ8147E"},
		"console": {consoleResponse, []string{
			"CSQM201I CFSTATUS=APLC4 TYPE=BACKUP QMNAME=M60A BKUPTIME=15.56.15 LOGS=M60A,QMA1 FAILTIME=",
			"CSQM201I CFSTATUS=APLC5 TYPE=BACKUP",
		}, "CSQN205I CSQM293I CSQM201I CSQM201I CSQ9022I"},
		"console log": {"N 4000000 SYSA 26148 02:00:01.10 STC00123 00000090  CSQM201I !QMA1 CSQMDRTC DIS SMDS DETAILS 284\n" +
			"D 284 00000090  SMDS(QMA1)\nD 284 00000090  CFSTRUCT(APPL1)\nE 284 00000090  END SMDS DETAILS\n",
			[]string{"CSQM201I SMDS=QMA1 CFSTRUCT=APPL1"}, "CSQM201I"},
		"command server": {"CSQM416I !MQ21 CHANNEL(A) CHLTYPE(SDR) CURRENT\nCSQM416I !MQ21 CHANNEL(B) CHLTYPE(SDR)\n",
			[]string{"CSQM416I CHANNEL=A CHLTYPE=SDR CURRENT", "CSQM416I CHANNEL=B CHLTYPE=SDR"}, "CSQM416I CSQM416I"},
		"MQ 7.x without severity letters": {"AMQ8409: Display Queue details.\r\n   QUEUE(A)\r\n   CURDEPTH(0)\r\n",
			[]string{"AMQ8409 QUEUE=A CURDEPTH=0"}, "AMQ8409"},
		"two messages on one line": {"AMQ8408I: Display Queue Manager details.   QMNAME(QM1)      PLATFORM(UNIX)  AMQ8409I: Display Queue details.   QUEUE(A)",
			[]string{"AMQ8408I QMNAME=QM1 PLATFORM=UNIX", "AMQ8409I QUEUE=A"}, "AMQ8408I AMQ8409I"},
		"two objects on one line":              {"QUEUE(A) CURDEPTH(1) QUEUE(B) CURDEPTH(2)", []string{" QUEUE=A CURDEPTH=1", " QUEUE=B CURDEPTH=2"}, ""},
		"attributes without a message":         {"QMNAME(QM1)  LOGTYPE(LINEAR)\nMEDIALOG(S0000104.LOG)", []string{" QMNAME=QM1 LOGTYPE=LINEAR MEDIALOG=S0000104.LOG"}, ""},
		"name without a value on its own line": {"CHANNEL(A)\nCURRENT\nSTATUS(RUNNING)", []string{" CHANNEL=A CURRENT STATUS=RUNNING"}, ""},
		"connection with two handles": {"AMQ8276I: Display Connection details.\n   CONN(1)     TYPE(HANDLE)\n \n   OBJNAME(A)   OBJTYPE(QUEUE)\n\n   OBJNAME(B)  OBJTYPE(QUEUE)",
			[]string{"AMQ8276I CONN=1 TYPE=HANDLE OBJNAME=A OBJTYPE=QUEUE OBJNAME=B OBJTYPE=QUEUE"}, "AMQ8276I"},
		"wrapped value":                      {"QMNAME(QM1)\n   LOGPATH(/var/mqm/log/\n      QM1/active/)  LOGPRIM(3)", []string{" QMNAME=QM1 LOGPATH=/var/mqm/log/QM1/active/ LOGPRIM=3"}, ""},
		"value starts with an apostrophe":    {"QUEUE(A) DESCR('tis) CURDEPTH(1)", []string{" QUEUE=A DESCR='tis CURDEPTH=1"}, ""},
		"parentheses inside quotes":          {"QUEUE(A) DESCR('a) b (') CURDEPTH(1)", []string{" QUEUE=A DESCR=a) b ( CURDEPTH=1"}, ""},
		"syntax error":                       {"AMQ8405I: Syntax error detected at or near end of command segment below:-\nDISPLAY QLOCAL(X) FOO\n\nAMQ8427I: Valid syntax for the MQSC command:\n   QLOCAL(X) ALL\n", nil, "AMQ8405I AMQ8427I"},
		"not found, z/OS":                    {"CSQM297I !QMA1 CSQMDRTC NO CFSTATUS FOUND MATCHING REQUEST CRITERIA\n", nil, "CSQM297I"},
		"attributes mentioned in a sentence": {"CSQE241I !QMA1 SMDS(QMA1) CFSTRUCT(APPL1) NOW HAS STATUS(FAILED)\nFOO(BAR) is none\nsee AMQ7467I: text", nil, "CSQE241I"},
		"empty response":                     {"", nil, ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			response, err := ParseResponse([]byte(test.body))
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, formatObjects(response)); diff != "" {
				t.Error(diff)
			}
			var ids []string
			for _, message := range response.Messages {
				ids = append(ids, message.ID)
			}
			if got := strings.Join(ids, " "); got != test.ids {
				t.Errorf("messages %s, want %s", got, test.ids)
			}
		})
	}
}

// formatObjects formats each object as its message ID followed by NAME=value for each
// attribute, or NAME for a bare one.
func formatObjects(response Response) []string {
	var lines []string
	for _, object := range response.Objects {
		line := object.Message
		for _, attribute := range object.Attributes {
			line += " " + attribute.Name
			if !attribute.Bare {
				line += "=" + attribute.Value
			}
		}
		lines = append(lines, line)
	}
	return lines
}

// A value without its closing parenthesis is an error. want is "line:column: message".
func TestTruncatedResponse(t *testing.T) {
	tests := map[string]struct{ body, want string }{
		"at the end":               {"AMQ8705I: Status.\n   QMNAME(QM1)      RECLOG(S00001", "2:21: unterminated value"},
		"before the next message":  {"CSQM201I !QMA1 DIS X\nLOGS(QMA1,\nCSQ9022I !QMA1 OK", "2:1: unterminated value"},
		"before another attribute": {"QMNAME(QM1\n  RECLOG(S0000001.LOG)\n", "1:1: unterminated value"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			_, err := ParseResponse([]byte(test.body))
			var syntaxErr *Error
			if !errors.As(err, &syntaxErr) || err.Error() != test.want {
				t.Errorf("got error %v, want %s", err, test.want)
			}
		})
	}
}

func TestResponseAccessors(t *testing.T) {
	response, err := ParseResponse([]byte(runmqscResponse + consoleResponse))
	if err != nil {
		t.Fatal(err)
	}
	channel, backup := response.Objects[0], response.Objects[2]
	if value, ok := channel.Get("substate"); !ok || value != "" {
		t.Errorf("SUBSTATE( ) is %q, %v; want an empty value", value, ok)
	}
	if value, ok := channel.Get("CURRENT"); !ok || value != "" {
		t.Errorf("CURRENT is %q, %v; want an empty value", value, ok)
	}
	if value, ok := channel.Get("BATCHES"); ok {
		t.Errorf("BATCHES is %q, want no such attribute", value)
	}
	if diff := cmp.Diff([]string{"M60A", "QMA1"}, backup.List("LOGS")); diff != "" || len(backup.List("FAILTIME")) != 0 {
		t.Error(diff)
	}
	if message, ok := response.Message("AMQ8147"); !ok || message.Text != "IBM MQ object NONE not found." || !response.NotFound() || response.SyntaxError() {
		t.Errorf("Message(AMQ8147) = %v, %v; want the not-found message and no syntax error", message, ok)
	}
}

// The lines of a report are kept as text in Message.Lines, even if they look like
// attributes.
func TestMessageLines(t *testing.T) {
	body := "CSQI070I +CSQ1 Data set usage ...\nData set  RBA/LRSN          DSName\nLog, oldest for page set recovery  000000056000  CSQ1.LOG(1) \n" +
		"FULL(2) OF(8)\nEnd of data set report\nCSQ9022I +CSQ1 CSQIDUSE ' DISPLAY USAGE' NORMAL COMPLETION\n"
	response, err := ParseResponse([]byte(body))
	if err != nil || len(response.Objects) != 0 {
		t.Fatalf("ParseResponse = %v, %v; want no objects", response, err)
	}
	report, _ := response.Message("CSQI070I")
	want := []string{"Data set  RBA/LRSN          DSName", "Log, oldest for page set recovery  000000056000  CSQ1.LOG(1)", "FULL(2) OF(8)", "End of data set report"}
	if diff := cmp.Diff(want, report.Lines); diff != "" || report.Text != "+CSQ1 Data set usage ..." {
		t.Errorf("wrong text or lines: text %q, lines (-want +got):\n%s", report.Text, diff)
	}
}

// Errors have a position, every object has attributes, and every message has an ID and a
// one-line text.
func FuzzParseResponse(f *testing.F) {
	for _, seed := range []string{runmqscResponse, consoleResponse, "QUEUE(A) DESCR('a) b (') CURDEPTH(1)\nFOO( )", "AMQ8405I: x\nDIS Q(", "E 284 0090  SMDS(A\n) B(C)"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		response, err := ParseResponse(body)
		if err != nil {
			var syntaxErr *Error
			if !errors.As(err, &syntaxErr) || syntaxErr.Line < 1 || syntaxErr.Column < 1 {
				t.Fatalf("error has no position: %v", err)
			}
		}
		for _, object := range response.Objects {
			if len(object.Attributes) == 0 {
				t.Fatal("an object without attributes")
			}
		}
		for _, message := range response.Messages {
			if message.ID == "" || strings.Contains(message.Text, "\n") {
				t.Fatalf("message %v has no ID or has a line break in its text", message)
			}
		}
	})
}

func TestResponseWithTooManyParts(t *testing.T) {
	for _, line := range []string{"AMQ8409I:\n", "QUEUE()\n", "DESCR()\n"} {
		if _, err := ParseResponse([]byte("QUEUE(A)\n" + strings.Repeat(line, maxParts))); err == nil {
			t.Errorf("%q: no error", line)
		}
	}
}
